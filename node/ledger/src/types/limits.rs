//! All limits of the ledger. They are part of the rules: a change would change the meaning of existing logs.

use crate::stamp::{DAY_MS, HOUR_MS};

/// Transactions in one log entry. Their offsets have two bytes.
pub const MAX_ENTRY_TRANSACTIONS: usize = 1 << 16;

/// The most request ids that one tick forgets.
pub const REQUESTS_PER_TICK: usize = 10_000;

/// Proposals that lapse in one tick.
pub const PROPOSALS_PER_TICK: usize = 1_000;

/// Quotas that expire in one tick.
pub const QUOTAS_PER_TICK: usize = 1_000;

/// Offers that return in one tick.
pub const OFFERS_PER_TICK: usize = 1_000;

/// Applications that lapse in one tick.
pub const APPLICATIONS_PER_TICK: usize = 1_000;

/// Holds that time out in one tick.
pub const HOLDS_PER_TICK: usize = 1_000;

/// A tick releases no further hold once it has released this many legs of holds.
pub const HELD_LEGS_PER_TICK: usize = 4_096;

/// Overdue steps of transfers that one tick reports.
pub const OVERDUE_STEPS_PER_TICK: usize = 1_000;

/// Relations that one tick examines for direct aid that a changeover has ended.
pub const SWEPT_RELATIONS_PER_TICK: usize = 1_000;

/// Relations and proposals of one person that one transaction or tick ends.
pub const RELEASES_PER_STEP: usize = 256;

/// Obligations that one transaction or tick processes when a month is closed.
pub const OBLIGATIONS_PER_STEP: usize = 4_096;

/// Proposals that wait for one beneficiary. Some rules read all of them.
pub const MAX_PROPOSALS: usize = 256;

/// Open offers of one relation.
pub const MAX_OFFERS: usize = 16;

/// Open offers of one donor. The account counts them in two bytes.
pub const MAX_OFFERS_OF_DONOR: u16 = u16::MAX;

/// Applications of one relation that wait for the donor's province.
pub const MAX_APPLICATIONS: usize = 16;

/// The longest time that an application may wait, in seconds.
pub const MAX_APPLICATION_SECONDS: u32 = 86_400;

/// The most recent moves of a person that the search for a used reference follows.
pub const MAX_MOVES_FOLLOWED: usize = 16;

/// The most changes of a person's id and joined records together.
pub const MAX_ID_CHANGES: usize = 32;

/// Refunds of one payment that are searched for a recovery. The bill of a payment with more is not paid
/// again.
pub const MAX_REFUNDS_EXAMINED: usize = 256;

/// The last closed months whose unpaid lines a prepayment fund guarantees. A recall reads all of these lines.
pub const GUARANTEED_MONTHS: usize = 12;

/// Former codes of one institution.
pub const MAX_PREDECESSORS: usize = 16;

/// The most other months or days for which the usage of a limit is kept, in case ledger time is set back.
pub const MAX_USAGE_PERIODS: usize = 12;

/// The most days after a death in which its last bills may be paid.
pub const MAX_LAST_BILL_DAYS: u16 = 365;

/// The most relations of a donor that the hint for a refused debit examines.
pub const MAX_RELATIONS_FOR_HINT: usize = 256;

/// The most payments that are indexed under one reference. Only the newest ones are kept, so a reference with
/// a full list is refused as ambiguous.
pub const MAX_PAYMENTS_PER_REFERENCE: usize = 16;

/// The most cancellations that a payment records. A new one replaces one that is not in force.
pub const MAX_CANCELLATIONS: usize = 16;

/// Disputes of one clearing line.
pub const MAX_DISPUTES: usize = 16;

/// The longest time for which money can be held, in milliseconds.
pub const MAX_HOLD_MS: u64 = 30 * DAY_MS;

/// Minutes of a day.
pub const MINUTES_PER_DAY: u16 = 1_440;

/// The largest recommended fund, in percent of an average month.
pub const MAX_PREPAYMENT_PERCENT: u16 = 10_000;

/// The most months in the average for a recommended fund.
pub const MAX_PREPAYMENT_MONTHS: u8 = 60;

/// The longest time for which the money of a refund is retained, in milliseconds.
pub const MAX_RETENTION_MS: u64 = 7 * DAY_MS;

/// Refunds whose money one account retains at a time. This limits the work of one payment.
pub const MAX_RETENTIONS: usize = 64;

/// The most reconciliation reports that are kept for an institution, each for a day and a class.
pub const MAX_SUMS_REPORTS: usize = 512;

/// Accounts whose retentions one tick ends.
pub const RETENTIONS_PER_TICK: usize = 1_000;

/// The longest deadline of a transfer, in working days.
pub const MAX_TRANSFER_DAYS: u8 = 100;

/// Holidays of one year, and extra working days of one year.
pub const MAX_CALENDAR_DAYS: usize = 366;

/// Days in which the deadline of a transfer is searched. They contain [`MAX_TRANSFER_DAYS`] working
/// days, unless most weekdays of a year are holidays.
pub const WORKING_DAY_SEARCH_DAYS: usize = 400;

/// Openings of one area. None is removed, because they prove when the area was open.
pub const MAX_OPENINGS: usize = 256;

/// Versions of the policy, of a scope or of a tariff. None is removed.
pub const MAX_SETTING_VERSIONS: usize = 256;

/// The shortest time for which request ids are remembered, in milliseconds.
pub const MIN_REQUEST_WINDOW_MS: u64 = 1_000;

/// The longest time for which request ids are remembered, in milliseconds.
pub const MAX_REQUEST_WINDOW_MS: u64 = 30 * DAY_MS;

/// The furthest that a request id may be ahead of ledger time, in milliseconds.
pub const MAX_REQUEST_AHEAD_MS: u64 = 24 * HOUR_MS;

/// The longest time that a proposal may wait, in days.
pub const MAX_PROPOSAL_DAYS: u16 = 365;

/// The most donors that a policy may allow one beneficiary. This limits the work of one payment.
pub const MAX_DONORS: u16 = 256;

/// Findings that an audit lists. Further ones are only counted.
pub const MAX_FINDINGS: usize = 1_000;

/// The most payments that are not refunded in full for one person, kind of premium and year.
pub const MAX_UNREFUNDED_PREMIUMS: usize = 16;

/// The months for which an employee whose insurance is stopped or in arrears keeps it, and with it her
/// relations.
pub const GAP_MONTHS: u8 = 3;

/// How much older than the newest export a reported one may be, because corrected rows arrive after their
/// export.
pub const MAX_EXPORT_AGE_MS: u64 = 20 * crate::stamp::HOUR_MS;
