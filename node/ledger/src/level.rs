//! The rule levels, and what each one brings.
//!
//! All nodes must decide alike, but they are upgraded one after the other. A change of the rules therefore
//! belongs to a level. A new program keeps deciding by the old rules until
//! [`ActivateRules`](crate::rules::ActivateRules) puts that level into force, at the same log index on all
//! nodes. The old rules stay in the code, because an old log must always give the same answers.
//!
//! Each change has a constant here, whose value is the level that brings it:
//!
//! ```
//! use ledger::{State, level};
//!
//! let state = State::new();
//! let has_bookings = state.rule_level() >= level::BOOKINGS;
//! assert!(!has_bookings);
//! ```
//!
//! The values are part of the rules, and never change after a release.

/// The level of a state before genesis.
pub const BEFORE_GENESIS: u16 = 0;

/// The first rules, with which every ledger begins.
pub const GENESIS: u16 = 1;

/// The highest level that this program knows. The first change of a rule after a release raises it.
pub const LATEST: u16 = 10;

// Level 2.

/// The field `signature` of a transaction no longer identifies the request, and nodes leave it out of the
/// log.
pub const IGNORED_SIGNATURES: u16 = 2;

// Level 3.

/// Undoing a refund of direct aid needs only the money, whatever the donor's limits and status are now (rule
/// `reversal-of-refund`).
pub const UNCONDITIONAL_DIRECT_UNDO: u16 = 3;

/// An undone refund of direct aid counts against the limit of the month of its payment (rule `direct-month`).
pub const DIRECT_LIMIT_BY_PAYMENT_MONTH: u16 = 3;

/// An expired hold blocks no transfer, move or enrolment, because these release it first (rule
/// `hold-blocks-moves`).
pub const EXPIRED_HOLDS_RELEASED_FIRST: u16 = 3;

/// Direct aid continues while the donor's insurance is stopped or in arrears (rule `direct-aid`).
pub const DIRECT_AID_WHILE_STOPPED: u16 = 3;

/// A payment names a donor of direct aid who has reached a limit (rule `payment-reasons`). The records of
/// payments and holds keep the skipped relations.
pub const SKIPPED_DONORS: u16 = 3;

/// Quota of the first wallet can be imported while the areas are closed (rule `quota-first-wallet`).
pub const IMPORT_WITHOUT_OPENING: u16 = 3;

// Level 4.

/// A file number may be an official one, such as `豫医保异〔2026〕3号` (rule `correction-case-number`).
pub const OFFICIAL_FILE_NUMBERS: u16 = 4;

/// The parts in checkpoints are compressed. No rule depends on this.
pub const PAGED_CHECKPOINTS: u16 = 4;

// Level 5.

/// Credits and debits can be booked under a reference, which counts once (rules `account-credit` and
/// `account-debit`).
pub const BOOKINGS: u16 = 5;

/// A province's accounts can be externally held, and it can fund quotas and applications from its book (rules
/// `outside-changeover`, `outside-application` and `outside-spending`).
pub const EXTERNAL_ACCOUNTS: u16 = 5;

/// An agency can act for the persons whom it insures and import their relations, and the national agency can
/// enrol anybody (rules `person-enrolment` and `rights-counter`).
pub const AGENCY_COUNTERS: u16 = 5;

/// The ledger records the areas that a person has left (rule `report-areas`).
pub const MOVE_HISTORY: u16 = 5;

/// A person can get a new id, and events name the current one (rule `correction-id`).
pub const ID_REPLACEMENT: u16 = 5;

/// A death has a day, the own account pays the last bills, and a false death can be revoked (rule
/// `death-last-bills`).
pub const DEATH_DATES: u16 = 5;

/// The payee's agency can recover a payment (rule `correction-recovery`).
pub const RECOVERIES: u16 = 5;

/// A premium is for this year, the next, or one with a tariff. The insured person can refund it only before
/// its year begins (rules `premium-once` and `premium-refund`).
pub const PREMIUM_YEARS: u16 = 5;

/// No money leaves the ledger for a suspended party, and a suspension records who has imposed it (rules
/// `suspension-authority`, `suspension-person` and `suspension-institution`).
pub const SUSPENSION_BLOCKS_MONEY: u16 = 5;

/// A termination records its reason, which a payout for emigration checks (rule `account-payout`).
pub const TERMINATION_REASONS: u16 = 5;

/// An institution can move or get a successor, and areas can merge (rules `area-merger`, `institution-move`
/// and `institution-successor`).
pub const REORGANISATIONS: u16 = 5;

/// Payouts, payments of clearing lines, payments into a fund and imported quota can be corrected by an
/// opposite entry (rules `correction-payout`, `correction-import`, `correction-clearing` and
/// `correction-fund`).
pub const CORRECTIONS: u16 = 5;

/// A donor who cannot set a quota can neither begin a relation nor raise a limit of direct aid (rules
/// `relation-conditions` and `direct-limits`).
pub const DONOR_STATUS_CHECKS: u16 = 5;

/// A refund is undone from the donor's account if the relation has ended or the quota has expired (rule
/// `reversal-of-refund`).
pub const UNDO_AFTER_QUOTA_ENDED: u16 = 5;

/// A payment that leaves cash names the donors who could give no more. It also names a frozen own account
/// (rule `payment-reasons`).
pub const SHORTFALL_REASONS: u16 = 5;

/// The usage of daily and monthly limits is kept for other periods, in case ledger time is set back (rule
/// `time-set-back`).
pub const LIMIT_USAGE_HISTORY: u16 = 5;

/// The ledger tracks the cancellations that a platform decides (rule `reversal-cancellation`).
pub const CANCELLATIONS: u16 = 5;

/// An invoice can carry the class and the day of the institution's own books.
pub const BOOKKEEPING_FIELDS: u16 = 5;

/// A relation records its end, and stays in the history of both parties.
pub const RELATION_HISTORY: u16 = 5;

/// A payment links to its refunds.
pub const REFUND_HISTORY: u16 = 5;

// Level 6.

/// A province can say that its book does not cover the quotas of an account, which then stop paying (rule
/// `outside-coverage`).
pub const UNCOVERED_QUOTAS: u16 = 6;

/// A tick is due at the date of each changeover, so that ledger time passes it in an idle ledger, too (rule
/// `outside-changeover`).
pub const CHANGEOVER_TICKS: u16 = 6;

/// Direct aid ends when its province's accounts become externally held (rule `outside-direct-aid`).
pub const CHANGEOVER_ENDS_DIRECT_AID: u16 = 6;

/// A binding enrols the parties whom the ledger does not know, until their province says otherwise (rules
/// `relation-enrolment` and `person-provisional`).
pub const PROVISIONAL_ENROLMENT: u16 = 6;

/// The refusal of a new relation says which party is unknown (rule `relation-enrolment`).
pub const UNKNOWN_PARTY_HINTS: u16 = 6;

/// A donor pays a relative's premium from the own quota, and the insuring agency pays one at its counter
/// (rule `premium-payers`).
pub const PREMIUMS_FOR_RELATIVES: u16 = 6;

/// A person reverses a premium only while the insured could refund it (rule `premium-refund`).
pub const PREMIUM_REVERSAL_LIMIT: u16 = 6;

/// An account left in a former area blocks no enrolment, and can be transferred to its owner's area (rules
/// `person-one-insurance` and `transfer-left-account`).
pub const LEFT_ACCOUNTS: u16 = 6;

/// A succession can be withdrawn, and ends when the old code accepts the wallet again (rule
/// `institution-succession-end`).
pub const SUCCESSIONS_END: u16 = 6;

/// An agency can take back any unused quota, and not only that of the first wallet (rule
/// `correction-import`).
pub const QUOTA_RECALLS: u16 = 6;

/// The request to recall the payment of a clearing line can be withdrawn (rule `correction-clearing`).
pub const RECALL_WITHDRAWALS: u16 = 6;

/// A new registration corrects a kind that contradicts the institution's code (rule
/// `institution-registration`).
pub const KIND_CORRECTIONS: u16 = 6;

/// A recall leaves enough in a prepayment fund for the province's debts, and usage counts against its balance
/// (rules `correction-fund` and `fund-usage`).
pub const FUND_GUARANTEE: u16 = 6;

/// A suspension prevents debits, imports and higher limits of direct aid (rule `suspension-person`).
pub const SUSPENSION_BLOCKS_AGENCIES: u16 = 6;

/// A bill cannot be paid again after a recovery. Nor can a cancelled bill, under a successor institution's
/// code or after another cancellation has used its number (rule `payment-bill-once`).
pub const BILLS_STAY_TAKEN: u16 = 6;

/// A quota that a tick has released takes no money back, even after ledger time was set back (rule
/// `time-set-back`).
pub const SWEPT_QUOTAS_STAY_EMPTY: u16 = 6;

/// Refunded money is retained in the ledger while the refund may still be undone (rules `retention-time` and
/// `retention-unanswered`).
pub const RETENTION: u16 = 6;

/// A refund that went to the balance of a transfer can be undone from there (rule `reversal-of-refund`).
pub const UNDO_IN_TRANSIT: u16 = 6;

/// A wrong id can be freed, and a join can be undone (rules `correction-wrong-id` and
/// `correction-wrong-join`).
pub const ID_CORRECTIONS: u16 = 6;

/// A join never ends an insurance that is in force (rule `correction-join`).
pub const JOIN_KEEPS_INSURANCE: u16 = 6;

/// A person's request is remembered under all ids of the person (rule `request-once`).
pub const REQUESTS_FOLLOW_IDS: u16 = 6;

/// A frozen status outlasts a change of the kind of insurance (rule `person-change-of-insurance`).
pub const FREEZE_OUTLASTS_CHANGE: u16 = 6;

/// Log entries have the senders of their transactions, and the ledger records them (rule `request-sender`).
pub const SENDERS: u16 = 6;

/// Ending a relation marks the donor's record as changed, even if the return of the whole quota is delayed.
/// This affects only the digest.
pub const RELEASE_MARKS_DONOR_CHANGED: u16 = 6;

// Level 7.

/// One table says who may replace a person's insurance, and money in the old area prevents no enrolment
/// (rules `person-insurer` and `person-one-insurance`).
pub const INSURER_TABLE: u16 = 7;

/// A frozen insurance is not terminated (rule `person-termination`).
pub const FREEZE_BLOCKS_TERMINATION: u16 = 7;

/// The transfer of an account that was left behind does not affect the aid that its owner receives, and its
/// failure allows no payout (rule `transfer-left-account`).
pub const ACCOUNT_TRANSFER_KEEPS_AID: u16 = 7;

/// A donor pays a premium in full or not at all (rule `premium-payers`).
pub const DONOR_PAYS_WHOLE_PREMIUM: u16 = 7;

/// Money returns to a province's book only once a changeover has begun (rule `account-debit`).
pub const RETURN_NEEDS_BOOK: u16 = 7;

/// A calendar may have past days, and holidays on weekends (rule `time-working-days`).
pub const PUBLISHED_CALENDARS: u16 = 7;

/// The name of a cancellation does not block a bill with the same number (rule `payment-bill-once`).
pub const CANCELLATION_CLAIMS_NO_BILL: u16 = 7;

/// The ledger records revocations, the need for sender signatures, and removed nodes (rule
/// `request-restrictions`).
pub const ACCESS_RESTRICTIONS: u16 = 7;

// Level 8.

/// The issuer of a bill states in numbered revisions how much of it relatives should pay (rules
/// `bill-revision`, `bill-change` and `premium-bill`).
pub const BILL_REVISIONS: u16 = 8;

/// The app pays no premium while the insurance is provisional (rule `premium-bill`).
pub const PREMIUM_NEEDS_INSURER: u16 = 8;

/// Money that is recovered from an institution returns to the donor's balance, and the institution can no
/// longer cancel or raise that bill (rule `correction-recovery`).
pub const RECOVERIES_STAND: u16 = 8;

/// An insurance of higher rank replaces one of lower rank, a gap between jobs ends no relation, and the
/// national agency decides disputed deaths (rules `person-order` and `person-between-jobs`).
pub const INSURANCE_ORDER: u16 = 8;

/// Only the owner and the office that keeps an account can give aid from it, and that office can suspend the
/// account (rule `rights-keeper`).
pub const ONLY_KEEPERS_GIVE: u16 = 8;

/// Staff cannot claim that a book has frozen money (rule `outside-staff`).
pub const STAFF_DO_NOT_FUND: u16 = 8;

/// A merged area keeps its office, and a merger that would stop aid is refused (rules `area-merger` and
/// `area-office`).
pub const MERGERS_KEEP_OFFICES: u16 = 8;

/// The ledger notes the time of each office's last export (rule `person-export`).
pub const EXPORT_REPORTS: u16 = 8;

/// Quota that is recalled from an uncovered account is not retained (rule `retention-time`).
pub const UNCOVERED_RECALLS: u16 = 8;

// Level 9.

/// The ledger notes when each rule level was put into force.
pub const ACTIVATIONS: u16 = 9;

/// No money enters a province's accounts until it has chosen between the ledger and its own book (rule
/// `outside-choice`).
pub const KEEPING_IS_CHOSEN: u16 = 9;

/// The ledger knows the fingerprints of the pseudonymisation keys (rule `person-key`).
pub const PERSON_KEYS: u16 = 9;

/// The ledger knows which provinces have caught up after a restore, and which bills it has lost (rules
/// `restore-catch-up` and `restore-lost-bill`).
pub const RESTORE_CATCH_UP: u16 = 9;

/// The ledger knows the file of each export, and refuses one that a newer export has replaced (rule
/// `person-export`).
pub const EXPORT_DIGESTS: u16 = 9;

/// The ledger notes the time at which a person's areas change, so that a load can tell an outdated row.
pub const MOVE_TIMES: u16 = 9;

/// Undoing a refund takes no more than its relation was granted, and after a week must meet the conditions of
/// a new payment. A bill that has revisions can be raised only by a revision (rules `reversal-within-quota`,
/// `reversal-after-a-week` and `bill-revision`).
pub const QUOTA_BOUNDS_UNDOING: u16 = 9;

/// A recovery blocks only new aid, and never takes cash. Revisions state the aid before recoveries (rule
/// `correction-recovery`).
pub const RECOVERIES_ARE_DEDUCTED: u16 = 9;

/// The event of an ended relation reports separately the money that returns at once and the money that stays
/// frozen (rule `quota-return`).
pub const RELEASE_NAMES_RETAINED: u16 = 9;

/// A premium paid in the app must equal the tariff, and an insurer's bills cannot exceed it (rules
/// `premium-app` and `premium-bill`).
pub const TARIFFS_BIND: u16 = 9;

/// A gap between jobs keeps the relations of beneficiaries too, and lasts three months (rule
/// `person-between-jobs`).
pub const GAPS_KEEP_RELATIONS: u16 = 9;

/// A new job in the same province is a move (rule `move-new-job`).
pub const NEW_JOB_IS_A_MOVE: u16 = 9;

/// An office that only keeps an account suspends the account, not its owner (rule `suspension-account`).
pub const KEEPER_STOPS_ACCOUNT: u16 = 9;

// Level 10.

/// The ledger notes the exports of every table, and those that have failed (rule `person-export`).
pub const EXPORT_TABLES: u16 = 10;

/// A binding moves nobody who has a relation. Between jobs, an insurer may bill a person's resident premium
/// (rules `relation-enrolment` and `person-between-jobs`).
pub const BINDINGS_KEEP_RELATIONS: u16 = 10;

/// A stopped resident insurance that continues in the same province is a move (rule `move-new-job`).
pub const RESIDENTS_MOVE: u16 = 10;

/// Every new premium needs a tariff with an amount (rule `premium-kinds`).
pub const PREMIUMS_NEED_TARIFF: u16 = 10;

/// A move does not turn a person's suspension from below level 9 into the account's (rule
/// `suspension-account`).
pub const SUSPENSIONS_KEEP_KIND: u16 = 10;

/// Undoing a refund never raises a month's direct aid above that month's highest limit (rule `direct-month`).
pub const LIMITS_BOUND_UNDOING: u16 = 10;

/// A recovery of any age can be withdrawn. The area owes the institution what cannot be taken from the donors
/// again (rule `correction-withdrawal`).
pub const WITHDRAWALS: u16 = 10;

/// The ledger records why a revision that asked for more aid did not get it (rule `payment-reasons`).
pub const REVISION_REASONS: u16 = 10;

/// The end of a relation notes how much of its quota returns late (rule `quota-money`).
pub const RELATION_MONEY: u16 = 10;

/// Programs report that they have repeated their work after a restore, and gateways that sums agree (rules
/// `restore-programs` and `restore-sums`).
pub const RESTORE_CHECKLISTS: u16 = 10;

/// A cancellation that becomes unanswered again does not reserve money that was spent in the meantime (rule
/// `retention-unanswered`).
pub const CANCELLATION_SKIPS_SPENT_MONEY: u16 = 10;

/// Staff can set a quota or allow direct aid only through a desk, which enforces two-person approval.
pub const STAFF_AID_NEEDS_DESK: u16 = 10;

/// The ledger records what areas pay their institutions, and knows the names of institutions (rules
/// `disbursement-order`, `disbursement-claim` and `institution-name`).
pub const PAYMENT_RUNS: u16 = 10;
