//! The rule levels from which the model decides differently. It has its own copy of them, so that a rule
//! which the ledger moves to another level shows as a difference. `docs/rules/earlier.md` describes the
//! levels.

pub const GENESIS: u16 = 1;

pub const IGNORED_SIGNATURES: u16 = 2;

pub const DIRECT_AID_WHILE_STOPPED: u16 = 3;
pub const EXPIRED_HOLDS_RELEASED_FIRST: u16 = 3;
pub const IMPORT_WITHOUT_OPENING: u16 = 3;
pub const SKIPPED_DONORS: u16 = 3;
pub const UNCONDITIONAL_DIRECT_UNDO: u16 = 3;

pub const OFFICIAL_FILE_NUMBERS: u16 = 4;

pub const AGENCY_COUNTERS: u16 = 5;
pub const DEATH_DATES: u16 = 5;
pub const DONOR_STATUS_CHECKS: u16 = 5;
pub const LIMIT_USAGE_HISTORY: u16 = 5;
pub const MOVE_HISTORY: u16 = 5;
pub const PREMIUM_YEARS: u16 = 5;
pub const RELATION_AND_REFUND_HISTORY: u16 = 5;
pub const SHORTFALL_REASONS: u16 = 5;
pub const SUSPENSION_BLOCKS_MONEY: u16 = 5;
pub const TERMINATION_REASONS: u16 = 5;
pub const UNDO_AFTER_QUOTA_ENDED: u16 = 5;

pub const BILLS_STAY_TAKEN: u16 = 6;
pub const CHANGEOVER_ENDS_DIRECT_AID: u16 = 6;
pub const FREEZE_OUTLASTS_CHANGE: u16 = 6;
pub const FUND_GUARANTEE: u16 = 6;
pub const JOIN_KEEPS_INSURANCE: u16 = 6;
pub const KIND_CORRECTIONS: u16 = 6;
pub const LEFT_ACCOUNTS: u16 = 6;
pub const PREMIUMS_FOR_RELATIVES: u16 = 6;
pub const PREMIUM_REVERSAL_LIMIT: u16 = 6;
pub const QUOTA_RECALLS: u16 = 6;
pub const REQUESTS_FOLLOW_IDS: u16 = 6;
pub const RETENTION: u16 = 6;
pub const RECALL_WITHDRAWALS: u16 = 6;
pub const SUCCESSIONS_END: u16 = 6;
pub const SUSPENSION_BLOCKS_AGENCIES: u16 = 6;
pub const SWEPT_QUOTAS_STAY_EMPTY: u16 = 6;
pub const UNDO_IN_TRANSIT: u16 = 6;
pub const UNKNOWN_PARTY_HINTS: u16 = 6;

pub const ACCOUNT_TRANSFER_KEEPS_AID: u16 = 7;
pub const CANCELLATION_CLAIMS_NO_BILL: u16 = 7;
pub const DONOR_PAYS_WHOLE_PREMIUM: u16 = 7;
pub const FREEZE_BLOCKS_TERMINATION: u16 = 7;
pub const INSURER_TABLE: u16 = 7;
pub const PUBLISHED_CALENDARS: u16 = 7;
pub const RETURN_NEEDS_BOOK: u16 = 7;
pub const PREMIUM_NEEDS_INSURER: u16 = 8;
pub const RECOVERIES_STAND: u16 = 8;
pub const INSURANCE_ORDER: u16 = 8;
pub const ONLY_KEEPERS_GIVE: u16 = 8;
pub const MERGERS_KEEP_OFFICES: u16 = 8;
pub const UNCOVERED_RECALLS: u16 = 8;

pub const ACTIVATIONS: u16 = 9;
pub const KEEPING_IS_CHOSEN: u16 = 9;
pub const MOVE_TIMES: u16 = 9;
pub const QUOTA_BOUNDS_UNDOING: u16 = 9;
pub const RECOVERIES_ARE_DEDUCTED: u16 = 9;
pub const RELEASE_NAMES_RETAINED: u16 = 9;
pub const TARIFFS_BIND: u16 = 9;
pub const GAPS_KEEP_RELATIONS: u16 = 9;
pub const NEW_JOB_IS_A_MOVE: u16 = 9;
pub const KEEPER_STOPS_ACCOUNT: u16 = 9;

pub const BINDINGS_KEEP_RELATIONS: u16 = 10;
pub const LIMITS_BOUND_UNDOING: u16 = 10;
pub const PREMIUMS_NEED_TARIFF: u16 = 10;
pub const RELATION_MONEY: u16 = 10;
pub const RESIDENTS_MOVE: u16 = 10;
pub const REVISION_REASONS: u16 = 10;
pub const SUSPENSIONS_KEEP_KIND: u16 = 10;
pub const WITHDRAWALS: u16 = 10;
pub const PAYMENT_RUNS: u16 = 10;
