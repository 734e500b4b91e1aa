// The page in English. zh.js has the same keys.
import { en as first } from './first-en.js';

export const en = {
  ...first,
  person: {
    first: '{total} yuan can be spent now',
    suspended: 'Payments are suspended', stopped: 'The account is stopped, but donors go on paying',
    'suspended.more': 'Since {since} for {reason}, case {file}.', 'suspended.by': 'Imposed by {office}.',
    former: 'Former id', 'former.asked': 'That is a former id. These are the records under the present one.',
    releasing: 'The relations are being ended ({cause}), and none of them pays.',
    payments: 'Own bills', more: 'Earlier ones',
    another: 'Find another person', id: "Person's id", insured: 'Insured in',
    insurance: 'Insurance', retired: ', retired', provisional: ', not confirmed by the agency', status: 'Status', wallet: 'Wallet', open: 'Open',
    closed: 'Not open', reserved: 'Kept for relatives', held: 'Held',
    quotas: 'Quotas', uncovered: 'Stopped, because the province has not frozen enough',
  },
  family: {
    '': 'Family', ended: 'Ended relations', none: 'No relative is bound', proposed: 'A proposal waits',
    elsewhere: 'insured elsewhere', turn: 'number {number} to pay',
    to: 'Gives to a {kin}', 'to.many': 'Gives to {count} relatives', from: 'Gets from a {kin}', 'from.many': 'Gets from {count} relatives',
    granted: 'Given', paid: 'Spent', returned: 'Returned', left: 'Left',
  },

  // 资金流
  flow: {
    now: 'Last minute', year: 'This year', period: 'Period', first: '{when}: {total} crossed provinces',
    of: '{when}: {name} paid {paid} and got {got}', none: '{when}: nothing crossed provinces',
    'none.of': '{when}: nothing to or from {name}', today: '{count} {count:payment|payments} today so far. ',
    most: 'The largest flow is from {from} to {to}.', between: 'Payments between provinces',
    grid: 'A small square is a pair: rows pay, columns receive', beat: '; lit when they pay',
    key:
      'Wide ends pay, pointed ends receive. Filled provinces pay more than they get; the larger, the more. Choose one to see only its own.',
    yuan: '{when}, yuan', month: 'This month so far', report: "This year's report",
  },

  // 清算
  months: {
    all: 'Months', first: 'For {when}, {name} owes {owes} and is owed {gets}',
    open: 'Not closed yet; figures still change.',
    clearing: '{total} between all provinces, of which the payers still owe {left}.',
    cleared: '{total} between all provinces, all of it paid.',
    recalled: '{total} between all provinces, all of it paid, but a recall waits.', closing: '{when} is being closed',
    'closing.more': 'Its figures will be here in some seconds.',
    matrix: 'What 32 provinces owe one another; arrows move, Enter opens', read: 'Rows pay, columns receive',
    shade: 'Stronger colour, more yuan', list: 'As a table of {count} pairs', pair: 'Payer → payee',
    home: '{name} and the others', owes: 'Owes', gets: 'Is owed', remarks: 'Disputes and recalls',
    todo: '{count} {count:thing|things} for {name} to do', most: 'Largest payables', to: 'To {name}',
    from: 'From {name}', statement: 'Statement', files: 'Writes {file} and csv files',
  },
  line: {
    open: 'Open', none: 'Nothing owed', paid: 'Paid', due: 'To be paid', unconfirmed: 'To be confirmed',
    disputed: 'Disputed', recall: 'Recall waits',
  },
  progress: {
    payer: 'Paid {paid}, outstanding {outstanding}',
    'payer.fund': 'Paid {paid}, outstanding {outstanding}: {toPayee} to the payee, {toFund} back to the fund',
    payee: 'Received {received}, awaited {toPayee}',
    'payee.fund': 'Advanced by the fund {advanced}, received {received}, awaited {toPayee}',
    recall: '{from} asks to recall {amount}. It counts as paid until {to} confirms that.',
  },
  city: {
    closed: 'The month is closed. The province confirms and pays its lines.', home: '{name} and the other areas',
    other: 'Other area', unpaid: 'Outstanding', awaited: 'Awaited',
  },
  fund: { '': 'Prepayment fund', balance: 'Balance', of: '{balance} of {size}', used: 'Used by this month',
    none: 'The province has none, so no fund limits its payments.' },
  pair: {
    first: '{from} owes {to} {amount} for {when}', none: 'Nothing was owed in this month.',
    paid: 'Both confirmed; paid.', due: 'Both confirmed; {from} has yet to pay.',
    unconfirmed: 'Not all of it is confirmed yet.', disputed: 'Disputed: compare the details first.',
    recall: '{from} asks to recall a payment; {to} has yet to confirm that.', side: '{name}: {words}', back: '← All',
    owes: '{from} owes {to}', disputes: '{count} {count:line was|lines were} disputed', net: 'Net',
    pays: '{name} owes ', even: 'Both are equal', uses: 'What {name} owes, by use',
  },
  step: { closed: 'Closing', confirmed: '{name} confirms', paid: 'Payment' },
  use: {
    INSTITUTION: 'Hospitals and clinics', PHARMACY: 'Pharmacies', RESIDENT_PREMIUM: "Residents' premiums",
    CARE_PREMIUM: 'Care premiums', OTHER: 'Other services',
  },

  // 结算查询
  lookup: {
    payment: 'Find a payment',
    'payment.more': 'See who paid it, what was refunded, and how far its clearing has come.',
    'payment.missing': '{text} was not found',
    forms: 'Enter what the receipt has: the id of a payment, refund or hold, a reference or bill, an institution, or an amount.',
    latest: 'Latest payments', older: 'Older ones', 'of.text': 'Payments with {value}', 'of.institution': 'Payments to {value}',
    'of.amount': 'Payments of {value} yuan', 'of.more': 'The newest first. Choose one to see what became of it.',
    people: 'People who paid recently', person: 'Find a person',
    'person.more': 'See what can be spent now, and where it comes from.',
    'person.missing': 'The ledger has no such person', again: 'Check the id, and try again.',
    freed: 'Check the id, and try again. An id that was freed no longer leads to its former holder.', find: 'Find',
  },
  // The places in which a payment was not found.
  seek: {
    all: 'Looked at the personal share of all payments. ',
    shares: 'Looked at the personal share of the latest {count} payments. ',
    sums: 'Looked at the other sums of the latest {count} payments. ',
    asked: 'Looked at the references and bills of {count} {count:institution|institutions} with payments lately. ',
    add: 'For another institution, write its code first: H41010000001 {text}.',
    bills: ' If the amount of a bill has changed, search for it on the page of the patient.',
    institution: '{institution} has no such reference, bill or amount. Check them, and try again.',
  },
  payment: {
    aid: '{amount} yuan, {part} paid by their {donor} in {city}',
    family: '{amount} yuan, {part} paid by {count} relatives', own: '{amount} yuan, {part} from their own account',
    all: 'all of it', some: '{part} of it', cash: '{amount} yuan, all of it in cash',
    reversed: '{amount} yuan, reversed', several: '{count} payments',
    'several.more': 'All have the reference {reference}. Choose one.', another: 'Find another payment',
    payment: 'Payment', institution: "Institution's code", use: 'For', reference: 'Reference', bill: 'Bill',
    total: 'Whole fee', fund: 'Paid by the fund', check: 'Receipt',
    med_type: 'Kind of treatment', treated_on: 'Treated on', booked_on: 'Booked on', outside: 'Paid by other means',
    rest: '{amount} yuan paid by other means. The rest: {rest}',
    'rest.more': "The province's platform usually pays the first part from the own account, and has its details.",
    patient: 'Person', 'patient.open': 'Open',
  },
  // A bill that was sent as revisions.
  revised: {
    aid: 'Relatives pay {aid} yuan of this bill', none: 'Relatives pay nothing of this bill',
    recovered: 'Aid of {aid} yuan, of which {recovered} were recovered', of: '{place}, bill {number}.',
    zero: 'The bill no longer asks for aid',
    'zero.more': 'The bill was cancelled, or the till got no answer in time and went on without aid. Only the payee knows which.',
    whole: 'The bill now asks for {asked} yuan, and the aid covers all of that',
    short: 'The bill now asks for {asked} yuan, and the aid does not cover {unaided} of that',
    asks: 'The bill now asks for {asked} yuan', replaced: 'The bill was settled anew. Open the new payment',
    unexplained: 'The reason was not recorded.',
    till: 'Only changes of the aid are listed below. The payee knows other changes of the bill, and how any rest was paid.',
    paid: 'Aid of {amount} yuan', changed: 'The aid is now {amount} yuan', asked: '{amount} asked for', leg: '{amount} from a {donor}',
    back: '{amount} back to a {donor}', again: '{amount} from a {donor} again', replaces: 'Settled anew',
    then: 'Aid did not cover {cash} at that time', lowered: '{amount} of the aid went back', gap: '; ',
  },
  // The list of a person's bills.
  bills: {
    amount: 'Amount now', recovered: 'Recovered', own: '{amount} own account', part: 'pays {amount} now', debt: 'the area owes {amount}',
    why: 'Why a part was left to pay', SETTLED: 'Settled', RECOVERED: 'Has a recovery', CANCELLED: 'Cancelled',
    PREMIUM_RESIDENT: "residents' premium of {year}", PREMIUM_CARE: 'care premium of {year}',
    find: 'Find by amount', none: 'No bill has {amount} yuan', odd: 'Enter an amount, such as 700 or 700.50',
    failed: 'The search has failed. Try again',
  },
  // A payment of which the reader sees only what donors have paid.
  partial: {
    '': "Donors' part", paid: '{amount} yuan were paid for a relative', obstacles: 'What stood in the way of the quota',
    more: "Only the part of your donors is shown. The patient's agency has the whole bill and its receipt.",
  },
  // Why a relative did not pay, as in proto/gongji/v1/reason.proto.
  passed: {
    ACCOUNT_OUTSIDE: "The account pays through the province's own system",
    ACCOUNT_FROZEN: 'The account is frozen', AREA_CLOSED: 'An area is not open for aid between provinces',
    BALANCE_EXCEEDED: 'The account is empty', BELOW_FLOOR: 'The account has only what its area requires',
    CASE_OPEN: 'The insurance is being transferred', DIRECT_LIMIT_REACHED: 'The limits of the aid are used up',
    DIRECT_NOT_ALLOWED: 'The province does not allow direct aid', DONOR_NOT_ELIGIBLE: 'They have no employee insurance',
    FUND_EXCEEDED: "Their province's prepayment fund is used up", INSURANCE_STOPPED: 'The insurance is stopped',
    IN_ARREARS: 'The insurance is in arrears', INSURANCE_TERMINATED: 'The insurance has ended',
    QUOTA_EXPIRED: 'The quota has expired', QUOTA_USED_UP: 'The quota is used up',
    PERSON_DECEASED: 'They have died', PERSON_SUSPENDED: 'They are suspended',
    QUOTA_CLOSED: "The patient's area does not let quotas pay here", RELEASE_UNDER_WAY: 'The relation is ending',
    QUOTA_UNCOVERED: 'Their province has not frozen enough for the quota',
    WALLET_INACTIVE: 'The wallet is not active', MONEY_RETAINED: 'A cancellation waits for its answer',
  },
  occasion: {
    INSTITUTION: 'For treatment at a hospital or clinic in {area}', PHARMACY: 'At a pharmacy in {area}',
    RESIDENT_PREMIUM: "The residents' premium of {year}, paid to {area}",
    CARE_PREMIUM: 'The care premium of {year}, paid to {area}', OTHER: 'For a service in {area}',
    back: '. Since then: {back}.',
  },
  part: {
    own: 'Own account', quota: 'Quota from a {donor}', direct: 'Account of a {donor}', cash: 'Cash',
    counter: 'At the counter', refunded: ', {amount} went back', back: '{amount} refunded',
    recovered: '{amount} recovered', reversed: 'Reversed',
  },
  life: {
    '': 'What happened', hold: 'Money held', paid: 'Paid', order: '{parts}', then: ', then ',
    refund: '{amount} refunded', reversed: 'Reversed: it has no effect any more',
    open: 'To be cleared when {month} is closed', clearing: 'Counted in the clearing of {month}',
    owes: '{payer} owes {payee} {amount} yuan', confirmed: 'Both provinces confirmed',
    unconfirmed: 'Both provinces have yet to confirm', due: '{payer} has yet to pay',
    settled: '{payer} has paid for {month}', next: 'Next',
  },
  hold: {
    HELD: '{amount} yuan are held, not paid yet', until: 'The institution must confirm by {until}, or it goes back.',
    VOIDED: 'The hold was released', ended: '{amount} yuan went back; nothing was paid.',
    TIMED_OUT: 'The hold has expired',
  },

  // 个人查询
  kin: {
    UNSPECIFIED: 'relative', SPOUSE: 'spouse', PARENT: 'parent', CHILD: 'child', SIBLING: 'sibling',
    PATERNAL_GRANDPARENT: 'paternal grandparent', MATERNAL_GRANDPARENT: 'maternal grandparent', SONS_CHILD: "son's child",
    DAUGHTERS_CHILD: "daughter's child",
  },
  quota: {
    held: '{amount} held', direct: 'No quota',
    historic: '{amount} of what is left was set before this ledger began',
    frozen: '{amount} yuan are still frozen, and return to the donor by {time}',
    until: 'valid until {time}',
    month: '{amount} this month', payment_max: 'at most {amount} a payment', month_max: 'at most {amount} a month',
    applications: '{count} {count:application waits|applications wait} for the province, and {count:is|are} no quota yet',
    offers: '{count} {count:offer waits|offers wait} for the beneficiary',
    now: '{amount} can be spent now',
  },
  insurance: { EMPLOYEE: "Employees'", RESIDENT: "Residents'" },
  insured: {
    NORMAL: 'Insured', STOPPED: 'Stopped', ARREARS: 'In arrears', FROZEN: 'Frozen', TERMINATED: 'Terminated',
    DECEASED: 'Deceased',
  },
  column: {
    time: 'Time', place: 'Where', institution: 'Institution', amount: 'Amount',
    province: 'Province', role: 'Role', lag: 'Lag', version: 'Version',
  },

  // 节点
  node: {
    well: '{name} is healthy', 'well.more': 'Nothing to do now.', old: '{name} is healthy, with an older version',
    'old.more':
      'It runs {version}, the newest node {newest}. Put the new program in place and restart; payments go on.',
    trouble: '{name} serves, and has a notice', 'trouble.more': '{trouble}',
    behind: '{name} is {lag} entries behind and catching up',
    'behind.soon': '{name} is {lag} entries behind, about {minutes} min',
    'behind.more': 'Payments do not wait for it. If it lasts an hour, check its link and disk.',
    down: '{name} does not answer', unfit: '{name} runs, but is unfit',
    'down.more': 'On its machine, check its state, then run systemctl restart gongji. It catches up by itself.',
    fault: '{name} has stopped serving',
    'fault.more': 'It is stopping, or has found a fault in itself. Its log has the reason. {trouble}',
    differs: "{name}'s state is not that of most provinces",
    'differs.more': 'Keep its files: it may alone have some acknowledged payments.', none: 'There is no such node',
    'none.more': 'The cluster has {count} nodes, all of them below.', next: 'Next', log: 'Log',
    kept: 'Kept from {index}', snapshot: 'Snapshot {index}', checkpoint: 'Checkpoint {index}',
    applied: 'Applied {index}', lag: 'Behind the leader', entries: '{shown} {count:entry|entries}', id: 'Node id',
    api: 'Address', clock: 'Clock', started: 'Up for', days: '{days} {days:day|days}', today: 'less than a day',
  },

  // 查验
  proof: {
    '': 'Is a receipt true?',
    more: 'A receipt file (.tlog-proof) has the signatures of the provinces, and needs no trust in a node.',
    signed: 'Choose a file, and check its signatures', paper: 'On paper only',
    compare: 'Find the payment, and compare the amounts',
  },

  // The payments of a day.
  daily: {
    '': 'List by day and state', of: 'Payments of {day}', day: 'Day', all: 'All states', show: 'Show', save: 'Save as csv',
    none: 'There is no such payment on this day.', share: 'Personal share', aid: 'Mutual aid', refunded: 'Refunded',
    recovered: 'Of which recovered', reconcile: 'To reconcile',
    PAID: 'Paid', PARTLY_REFUNDED: 'Partly refunded', REFUNDED: 'Fully refunded', REVERSED: 'Reversed',
  },
  refund: {
    undone: 'A refund of {amount} was reversed', less: 'After refunds, {payer} owes {payee} {amount} yuan less',
    missing: 'Earlier refunds are not listed',
    'missing.more': 'They count in the months in which they were made. The amounts below leave them out.',
    recovered: '{amount} recovered by {office}, case {file}', unrecovered: 'The recovery of {amount} was reversed, case {file}',
    void: ' (reversed since)',
    withdrawal: 'The recovery of {amount} was withdrawn, case {file}', retaken: 'withdrawn (case {file}), and the money was taken again',
    kept: 'withdrawn (case {file}): the money is not taken again, and the area bears it',
    debt: 'A recovery was withdrawn, so the area owes the institution {amount} yuan.',
    account: " (in the donor's account)", transit: ' (in a balance that is being transferred)',
  },
  cancellation: {
    confirmed: 'The platform has cancelled the settlement', unanswered: "A cancellation waits for the platform's answer",
    reversed: 'A cancellation was reversed', failed: 'A cancellation had no effect', number: "the platform's id {number}",
  },
  dispute: {
    '': 'Disputed by {name} on {day}: {reason}, case {file}', SUM_DIFFERS: 'the sum differs',
    SETTLEMENT_UNKNOWN: 'a settlement is unknown', COUNTED_TWICE: 'counted twice', OTHER: 'another reason',
  },
  // The page of a person.
  overview: {
    in: 'For a bill of an institution in {area}.', at: 'For a bill of {institution} in {area}.',
    refused: 'No bill can be paid now. {why}',
    place: 'For a bill of this institution', code: 'Enter the 12 characters of its code',
    identity: 'Do not enter identity numbers here: the ledger has none. gongji query overview finds the id for a number.',
    short: 'This is a short form: enter the whole id', available: 'Available in the account', returning: 'Of that, returns on {day}',
    retained: 'Recent refunds', 'retained.until': 'Included above, and free by {day}',
    credited: 'All credits', debited: 'All debits', paid_out: 'All payouts', relation: 'relation',
    unused: '{amount} yuan left', cash: 'Why {cash} was paid in cash',
    unpaid: 'There are none yet.', aid: 'Paid for relatives',
    grants: 'Added to quotas',
    stopped: 'It cannot pay now. {why}',
  },
  // The own account, above all one that its province keeps.
  own: {
    'outside.more': "{province}'s own system has the balance.", aid: '{total} yuan can be spent now',
    balance: 'Balance', unknown: "In {province}'s own system",
    returns: 'To be unfrozen',
    area: 'Account kept in',
    bookings: 'Changes of the money for relatives', used_up: 'The own account is used up',
    unused: 'The own account has no part in this payment',
    payments: 'Bills with aid',
  },
  deceased: {
    '': 'Registered as deceased', dated: 'Registered as deceased; died on {day}', heirs: 'The balance belongs to the heirs.',
    no_account: 'They have no account of their own, and quotas pay no more.',
    bills: 'Bills for treatment up to the death are paid from the own account until {last}, unless the insurance was frozen or '
      + 'terminated. The rest belongs to the heirs.',
    late: 'The time for their last bills ended on {last}.', other: 'The relative is registered as deceased',
    revoked: 'That registration was revoked, which does not restore this relation',
    unseen: "The death was the relative's, unless one of this person was revoked since. A relation stays ended in either case",
  },
  suspension: { IMPERSONATION: "the use of another person's credential", FALSE_SETTLEMENT: 'a false settlement', OTHER: 'another reason' },
  transfer: {
    '': 'Transfer {id} from {from} to {to}: {state}.', unseen: 'The insurance has the transfer {id}.', balance: 'It moves {amount} yuan.',
    due: 'It is due on {due}.', overdue: 'A step is overdue, and the whole is due on {due}.', APPLIED: 'applied for', ACCEPTED: 'accepted',
    SENT: 'the balance is on its way', RECEIVED: 'the balance has arrived', COMPLETED: 'completed', ABANDONED: 'abandoned', FAILED: 'failed',
  },
  party: { donor: 'donor', beneficiary: 'beneficiary' },
  agency: { area: "{name}'s agency", province: "{name}'s provincial agency", national: 'the national agency' },
  acted: {
    '': 'at {office}', proposed: 'proposed at {office}', accepted: 'accepted at {office}', ended: 'ended at {office}',
    imported: 'since {since}, imported by {office}',
  },
  obstacle: {
    '': '{who}: {why}', NO_OWN_MONEY: 'The own account has no money left, or was not chosen', NO_QUOTA: 'There is no quota to pay from',
    NOT_ACCEPTED: 'The relation was not accepted', ENDED: 'The relation ended on {day} ({cause})',
    NO_RELATION: 'No relative gives money', INSTITUTION_UNKNOWN: 'The institution is not registered',
    INSTITUTION_CLOSED: 'The institution does not accept the wallet', INSTITUTION_SUSPENDED: 'The institution is suspended',
    skipped: 'Relatives who were passed over', ask: "The patient's agency can tell of other reasons.",
  },
  relation: {
    PROPOSED: 'Waits for the {who} until {time}', CLOSED: 'Closed on {day}, never accepted', RELEASED: 'Ended on {day} ({cause})',
  },
  cause: {
    DONOR: 'by the donor', BENEFICIARY: 'by the beneficiary', TRANSFER: 'a party transferred the insurance',
    TERMINATION: "a party's insurance ended", DEATH: 'a death was registered', INSURANCE_CHANGE: 'a party changed the kind of insurance',
    CHANGEOVER: 'the province now keeps the accounts itself',
  },
  application: {
    '': 'Quota that was applied for, and is not in force', OPEN: 'Waits for the province', FUNDED: 'In force', DECLINED: 'Declined: {reason}', LAPSED: 'Lapsed',
    id: 'application {id}, relation {relation}', lapses: 'it lapses unless it is confirmed by {time}',
  },
  declined: {
    BALANCE_EXCEEDED: 'the balance is too low', BELOW_FLOOR: 'too little would stay in the account',
    ACCOUNT_UNKNOWN: 'there is no such account', ACCOUNT_BLOCKED: 'the account is blocked', OTHER: 'another reason',
  },
  booking: {
    '': 'Credits and debits (credits without a reference are only in the total)', CREDIT: 'Credit: {why}',
    FUNDING: 'Frozen by the province for a quota', DEBIT: 'Debit: {why}', CONTRIBUTION: 'contribution',
    OPENING_BALANCE: 'opening balance', INTEREST: 'interest', CORRECTION: 'correction',
    SPENT_AT_HOME: "spent through the province's platform", RETURNED: 'returned to the personal account',
  },
};
