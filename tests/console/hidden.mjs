// What the API returns and no page of the console shows, by the reason for it. fields.test.mjs compares these lists with what
// the pages read. `Leg.area,amount` stands for two fields. The fields inside a hidden field or path need no entry.

export const HIDDEN_PATHS = {
  'They serve programs that send transactions or follow the log.': '/v1/request-id /v1/receipts/{request_id} /v1/watch /v1/feed /v1/events',
  'A proof is saved as a file, and checked from that file.': '/v1/proofs/{index}/{place} /v1/head',
  'The page of a person has these records from its lists.':
    '/v1/persons/{person}/balances /v1/persons/{person}/payments /v1/applications/{application} /v1/areas/{area}/bookings/{reference}',
  'Only the policy of the pilot has offers. A relation says how many wait.': '/v1/offers/{offer}',
  'They are settings of the scheme, for `gongji query`. The pages show their effect as reasons.': `/v1/provinces/{province}/institutions
    /v1/provinces/{province} /v1/areas/{area} /v1/areas/{area}/tariffs/{premium}/{year} /v1/calendars/{year}`,
  'They are whole books, which commands write into files and compare.': `/v1/institutions/{institution}/days/{day}
    /v1/areas/{area}/days/{day} /v1/months/{month}/movements /v1/statistics/{until} /v1/areas/{area}/accounts
    /v1/provinces/{province}/accounts /v1/provinces/{province}/book-accounts`,
  'They serve gateways, loads and operators.': '/v1/person-keys /v1/restore',
  'Supervisors read it at the desk.': '/v1/months/{month}/aid /v1/months/{month}/lowered-bills',
  'The desk reads them for finance.': `/v1/months/{month}/payment-runs /v1/months/{month}/payee-accounts
    /v1/months/{month}/disbursements /v1/months/{month}/reductions`,
  'Auditors ask for senders with `gongji query decisions`.': '/v1/decisions /v1/decisions/{decision}',
};

export const HIDDEN_FIELDS = {
  'A page names one log index and the time of the node, and not those of each answer.': `ReplyHeader.node,ledger_time,restored_at,lost_after
    GetPersonResponse.header GetRelationResponse.header GetRefundResponse.header GetCaseResponse.header GetPolicyResponse.header
    GetInstitutionResponse.header GetFundResponse.header GetPeriodResponse.header ListBillsResponse.header ListRelationsResponse.header
    ListGrantsResponse.header ListApplicationsResponse.header ListBookingsResponse.header ListPositionsResponse.header
    ListClearingResponse.header ListObligationsResponse.header`,
  'The page has asked by it, or is about it.': `Spendable.person Booking.person Case.case,person Fund.province,month
    ClearingLine.month Obligation.month`,

  'Operators read the setting with `gongji cluster autopilot`. The pages show its warning.': 'StatusResponse.autopilot',

  // Persons and payments.
  'The sources, their frozen sums and their rows say the same.': 'Person.donors,holds Account.offers Relation.sequence Grant.relation,state',
  'The list of what was added to quotas has these times.': 'Account.raised_on,raises Relation.raised_at',
  "They are read only if the reader may not see the relative's record.": 'Relation.donor_area,beneficiary_area',
  'The desk names a clerk with it.': 'Grant.decision',
  'Retained money is a part of other sums, so the page names only the day on which it is free.': 'RetainedMoney.relation,amount',
  "The relation's own record, and its money, say the same.": 'RelationMoney.unused Relation.limit,used,held,returned BillPayer.relation',
  'The pages name the area into which an office was merged. `gongji query person` has the office.': 'Person.office Account.office',
  'With them, `gongji reenter` decides whether a restore has lost a bill.': 'FindPaymentResponse.lost_after,may_be_lost',
  'With it, `gongji load conflicts` tells an outdated row.': 'Person.moved_at',
  'A page takes only the name of an institution.': 'Institution.institution,kind,area,wallet_open,suspension,successor,predecessors',
  'A clerk asks what a bill is now, and not how often it was changed.': 'BillRecord.revision',
  'Its reference finds a booking.': 'Booking.area,position',
  'The use, the reasons for cash and the steps of the payment say the same.':
    'Payment.premium,own_skipped,reason_text,reinstated RefundRecord.partial RefundPart.quota',
  'They serve the programs of institutions. The payment shows them only as recorded.': 'Payment.request_id,booked_as',
  'They are shown once the hold has become a payment.': 'Hold.own_first,skipped,own_skipped,reason_text HeldLeg.relation,donor',
  "A payment names its donors by their kinship. The list of a donor's bills has her part.": 'Leg.donor',
  'A hospital may not learn which relative it was.': 'Skipped.relation',
  'It is the text for the app. A page has its own word for the reason.': 'Application.reason_text',
  'A page takes the explanation in its own language, and no advice.': 'ReasonText.en,hint_zh,hint_en',
  'The callers that pages name are agencies, and one without a code is the nation.': 'CallerAnswer.national,institution,person,auditor,node',
  'The counter needs the state, the amount and the deadline. `gongji query case` has the steps.':
    'Case.applied_at,accepted_at,source_due,ended_at,waiting',
  'The ledger applies the policy, and the pages show the outcome. `gongji query policy` has the parameters.': `GetPolicyResponse.versions
    PolicyAnswer.request_window_ms,request_ahead_ms,proposal_days,donors_max,own_account_first,hold_ms,offers,offer_return_minute
    PolicyAnswer.one_offer_at_a_time,raises_per_day,raise_max,closed_from_minute,closed_until_minute,stopped_may_offer
    PolicyAnswer.change_releases,refund_days,confirm_before_payment,hard_stop,prepayment_percent,prepayment_months,yellow_percent
    PolicyAnswer.red_percent,source_days,transfer_days,donor_binds_alone,quotas_are_final`,

  // Clearing.
  'The page only asks whether the closing has begun.': 'GetPeriodResponse.period',
  'The page adds up the lines, as the signed sheets do.':
    'ProvincePosition.province,is_owed,net ClearingLine.refilled,outstanding Obligation.charged,refunded',
  'The page has the balance and its use in percent. `gongji query fund` has the rest.':
    'Fund.drawn,funded,returned,used,recommended,recommended_months',
  'The flow shows amounts.': 'Flow.payments',

  // Nodes.
  'With them, `gongji status` translates `trouble`. A page has its own words for the warnings.': 'NodeStatus.notes',
  'They serve the libraries.': 'ServerInfoResponse.version,batch_max,message_bytes_max,instance,ledger,applied_index,witness_key,rule_level',
  'It concerns the founding of a cluster, and `gongji status` names the command that is missing.': 'StatusResponse.scheme_not_started',
  'Operators get them from `gongji status`. The pages show the warnings and the fitness that follow from them.': `Margin.unfit
    StatusResponse.cluster,term,ledger,rule_level,provinces_without_fund,catching_up,exports Member.node,peer_address
    NodeStatus.term,committed_index,leader,changing,ledger_ahead_ms,known_rule_level,applied_a_minute,commit,left_behind
    NodeStatus.scrubbed_percent,scrubbed_at,repairs`,
};

/** Fields that pages show, but read from a copy of their message, where no read is recorded. The keys name the modules. */
export const COPIED = {
  'clearing.js': 'ProvinceLine.lines,payer_confirmed,payee_confirmed,disputed',
};

/** @type {{[enumeration: string]: {group: string, except?: string[]}}} The groups of texts that have the words for values. */
export const WORDS = {
  ApplicationState: { group: 'application' },
  BillState: { group: 'bills' },
  BookingKind: { group: 'booking' },
  CaseState: { group: 'transfer' },
  CreditKindAnswer: { group: 'booking' },
  DebitReasonAnswer: { group: 'booking' },
  DeclineReasonAnswer: { group: 'declined' },
  DisputeReasonAnswer: { group: 'dispute' },
  Fitness: { group: 'fitness', except: ['FITNESS_FIT'] },
  HoldState: { group: 'hold', except: ['HOLD_STATE_CONFIRMED'] },
  InsuranceAnswer: { group: 'insurance' },
  InsuranceStatusAnswer: { group: 'insured' },
  KinshipAnswer: { group: 'kin' },
  ObstacleKind: { group: 'obstacle', except: ['OBSTACLE_KIND_RULE'] },
  PaymentStateAnswer: { group: 'daily' },
  PremiumAnswer: { group: 'bills' },
  RelationState: { group: 'relation', except: ['RELATION_STATE_ACTIVE'] },
  ReleaseCause: { group: 'cause' },
  SuspensionReasonAnswer: { group: 'suspension' },
  Use: { group: 'use' },
  Warning: { group: 'warning' },
};

/** The enumerations that need no such group, with the reason. */
export const UNWORDED = {
  Reason: 'The node sends its words in both languages.',
  CaseStep: 'The page only says that a step is overdue.',
  ClearingStage: 'It chooses the steps of a payment.',
  FundLevel: 'It chooses a colour.',
  Role: 'It is one of the facts from which the state of a node follows.',
};
