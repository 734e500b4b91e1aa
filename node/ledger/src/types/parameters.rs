//! The parameters of the scheme.

use crate::id::Position;
use crate::level;
use crate::limits::{
    MAX_DONORS, MAX_HOLD_MS, MAX_LAST_BILL_DAYS, MAX_PREPAYMENT_MONTHS, MAX_PREPAYMENT_PERCENT,
    MAX_PROPOSAL_DAYS, MAX_REQUEST_AHEAD_MS, MAX_REQUEST_WINDOW_MS, MAX_TRANSFER_DAYS, MIN_REQUEST_WINDOW_MS,
    MINUTES_PER_DAY,
};
use crate::money::Fen;
use core::ops::RangeInclusive;
use serde::{Deserialize, Serialize};

/// The parameters that the national agency sets, with a date from which they apply. [`limits`](crate::limits)
/// has their ranges.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Policy {
    /// Time for which a request id is remembered, in milliseconds. Default: 24 h.
    pub request_window_ms: u64,
    /// Time that a request id may be ahead of ledger time, in milliseconds. Default: 1 h.
    pub request_ahead_ms: u64,
    /// Days after which a proposal lapses. Default: 30.
    pub proposal_days: u16,
    /// The most donors of one beneficiary. Default: 256.
    pub donors_max: u16,
    /// True if the own account pays before the quotas. Default: true.
    pub own_account_first: bool,
    /// Time for which authorised spending is held, in milliseconds. Default: 30 min.
    pub hold_ms: u64,
    /// True if a quota is an offer until the beneficiary accepts it. Default: false. Offers are deprecated:
    /// only the pilot of 2024 has them.
    pub offers: bool,
    /// The minute of the day at which offers return to their donors. Default: 360, which is 06:00.
    pub offer_return_minute: u16,
    /// True if a donor may have only one open offer. Default: false; pilot: true.
    pub one_offer_at_a_time: bool,
    /// Number of times that a donor may set or raise quotas on one day, or 0 for no limit.
    /// Default: 0; pilot: 3.
    pub raises_per_day: u16,
    /// The largest amount that a donor may add to a quota at once, or 0 for no limit. Default:
    /// 0; pilot: 2,000 yuan.
    pub raise_max: Fen,
    /// The minute of the day from which quotas cannot be set or raised. Default: 0; pilot:
    /// 1320, which is 22:00.
    pub closed_from_minute: u16,
    /// The minute of the day from which quotas can be set again. If it equals `closed_from_minute`, they can
    /// be set at any time. Default: 0; pilot: 360, which is 06:00.
    pub closed_until_minute: u16,
    /// True if donors whose insurance is stopped may still set quotas. Default: false.
    pub stopped_may_offer: bool,
    /// True if a change from resident to employee insurance ends the relations. Default: true.
    pub change_releases: bool,
    /// Days in which a payment can be refunded, or 0 for no limit. Default: 0.
    pub refund_days: u16,
    /// True if a clearing line can be paid only after both sides have confirmed it. Default: true.
    pub confirm_before_payment: bool,
    /// True if donors are skipped once the running month has used up their province's
    /// prepayment fund. Default: false.
    pub hard_stop: bool,
    /// The recommended size of a fund, in percent of an average month. Default: 200.
    pub prepayment_percent: u16,
    /// Number of closed months in that average. Default: 12.
    pub prepayment_months: u8,
    /// The yellow mark: usage of a fund in percent. Default: 70.
    pub yellow_percent: u16,
    /// The red mark: usage of a fund in percent. Default: 90.
    pub red_percent: u16,
    /// Working days in which the old agency should send the balance of a transfer. Default: 10.
    pub source_days: u8,
    /// Working days in which a transfer should be completed. Default: 15.
    pub transfer_days: u8,
    /// True if a donor binds a relative alone: the relation begins without an answer, and both
    /// wallets open by themselves. A relative who has closed the wallet cannot be bound. Default:
    /// false; since October 2026: true.
    pub donor_binds_alone: bool,
    /// True if a quota stays until its relation ends: it can only be raised. Default: false; since
    /// October 2026: true.
    pub quotas_are_final: bool,
    /// Days after the day of a death in which the own account pays for earlier treatment, from
    /// `level::DEATH_DATES` on. None stands for 30.
    #[serde(with = "crate::codec::later")]
    pub last_bill_days: Option<u16>,
}

impl Policy {
    /// The national parameters of 2026: no caps, no closed hours and no offers (rule `pilot-caps`).
    pub const NATIONAL_2026: Policy = Policy {
        request_window_ms: crate::stamp::DAY_MS,
        request_ahead_ms: crate::stamp::HOUR_MS,
        proposal_days: 30,
        donors_max: 256,
        own_account_first: true,
        hold_ms: 30 * crate::stamp::MINUTE_MS,
        offers: false,
        offer_return_minute: 360,
        one_offer_at_a_time: false,
        raises_per_day: 0,
        raise_max: Fen::ZERO,
        closed_from_minute: 0,
        closed_until_minute: 0,
        stopped_may_offer: false,
        change_releases: true,
        refund_days: 0,
        confirm_before_payment: true,
        hard_stop: false,
        prepayment_percent: 200,
        prepayment_months: 12,
        yellow_percent: 70,
        red_percent: 90,
        source_days: 10,
        transfer_days: 15,
        donor_binds_alone: false,
        quotas_are_final: false,
        last_bill_days: None,
    };

    /// The parameters of the wallet's pilot. Quotas are offers: one at a time, three a day, up
    /// to 2,000 yuan each, and none from 22:00 to 06:00.
    pub const PILOT_2024: Policy = Policy {
        offers: true,
        one_offer_at_a_time: true,
        raises_per_day: 3,
        raise_max: Fen::whole_yuan(2_000),
        closed_from_minute: 1_320,
        closed_until_minute: 360,
        ..Policy::NATIONAL_2026
    };

    /// The parameters of the second wallet (医保钱包 2.0), in force since 16 October 2026.
    pub const OCTOBER_2026: Policy =
        Policy { donor_binds_alone: true, quotas_are_final: true, ..Policy::NATIONAL_2026 };
}

impl Default for Policy {
    fn default() -> Policy {
        Policy::NATIONAL_2026
    }
}

impl Policy {
    /// The value of [`Policy::last_bill_days`] if none is set.
    const DEFAULT_LAST_BILL_DAYS: u16 = 30;

    /// True if every parameter is within its limits.
    pub fn is_in_range(&self) -> bool {
        self.out_of_range().is_none()
    }

    /// The first parameter that is not within its limits, by its name, and these limits.
    pub fn out_of_range(&self) -> Option<(&'static str, RangeInclusive<u64>)> {
        fn check<T: Into<u64>>(
            name: &str,
            value: T,
            least: T,
            most: T,
        ) -> Option<(&str, RangeInclusive<u64>)> {
            let limits = least.into()..=most.into();
            (!limits.contains(&value.into())).then_some((name, limits))
        }
        let minute = |name, value| check(name, value, 0, MINUTES_PER_DAY - 1);
        let faults = [
            check("request_window_ms", self.request_window_ms, MIN_REQUEST_WINDOW_MS, MAX_REQUEST_WINDOW_MS),
            check("request_ahead_ms", self.request_ahead_ms, 0, MAX_REQUEST_AHEAD_MS),
            check("proposal_days", self.proposal_days, 1, MAX_PROPOSAL_DAYS),
            check("donors_max", self.donors_max, 1, MAX_DONORS),
            check("hold_ms", self.hold_ms, 1, MAX_HOLD_MS),
            minute("offer_return_minute", self.offer_return_minute),
            minute("closed_from_minute", self.closed_from_minute),
            minute("closed_until_minute", self.closed_until_minute),
            check("prepayment_percent", self.prepayment_percent, 1, MAX_PREPAYMENT_PERCENT),
            check("prepayment_months", self.prepayment_months, 1, MAX_PREPAYMENT_MONTHS),
            check("red_percent", self.red_percent, 1, u16::MAX),
            check("yellow_percent", self.yellow_percent, 1, self.red_percent),
            check("transfer_days", self.transfer_days, 1, MAX_TRANSFER_DAYS),
            check("source_days", self.source_days, 1, self.transfer_days),
            check("last_bill_days", self.days_for_last_bills(), 0, MAX_LAST_BILL_DAYS),
        ];
        faults.into_iter().flatten().next()
    }

    /// The days after a death in which its last bills are paid (rule `death-last-bills`).
    pub(crate) fn days_for_last_bills(&self) -> u16 {
        self.last_bill_days.unwrap_or(Policy::DEFAULT_LAST_BILL_DAYS)
    }

    /// The lowest rule level at which all nodes can read these parameters.
    pub(crate) fn rule_level(&self) -> u16 {
        if self.last_bill_days.is_some() { level::DEATH_DATES } else { level::GENESIS }
    }

    /// The level of a fund's usage in percent.
    pub fn fund_level(&self, percent: u64) -> FundLevel {
        if percent >= u64::from(self.red_percent) {
            FundLevel::Red
        } else if percent >= u64::from(self.yellow_percent) {
            FundLevel::Yellow
        } else {
            FundLevel::Normal
        }
    }
}

/// The terms that one pooling area sets for quotas, with a date from which they apply (rules `quota-floor`,
/// `payment-quota-terms`, `premium-payment` and `quota-late-return`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AreaTerms {
    /// The amount that a donor's account must keep when money is frozen for a relation
    /// (安全保障基线). The owner may spend it. Default: 0.
    pub floor: Fen,
    /// True if quotas of other provinces pay for the area's insured at its own institutions. Default: true.
    pub pays_here: bool,
    /// True if quotas pay for them in other areas, too. Default: true.
    pub pays_elsewhere: bool,
    /// True if quotas pay their premiums. Default: true.
    pub pays_premiums: bool,
    /// True if the unused quota of an ended relation returns to the donor at the end of the next month, as in
    /// areas with fully funded accounts (实账管理). Default: false.
    pub returns_late: bool,
}

impl Default for AreaTerms {
    fn default() -> AreaTerms {
        AreaTerms {
            floor: Fen::ZERO,
            pays_here: true,
            pays_elsewhere: true,
            pays_premiums: true,
            returns_late: false,
        }
    }
}

/// The terms that one province sets for its donors, with a date from which they apply (rule `quota-caps`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProvinceTerms {
    /// Replaces [`Policy::raises_per_day`].
    pub raises_per_day: Option<u16>,
    /// Replaces [`Policy::raise_max`].
    pub raise_max: Option<Fen>,
    /// True if relatives inside the province may draw on a donor's account directly (家庭共济, rule
    /// `direct-aid`). Default: false.
    pub direct_aid: bool,
}

/// Whether a province's accounts are kept in the ledger, or externally held in its own book (rules
/// `outside-changeover` and `outside-application`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keeping {
    /// True if the province keeps the accounts in its own book. Default: false.
    pub outside: bool,
    /// Seconds after which an application lapses. Default: 600.
    pub application_seconds: u32,
    /// The position of the transaction that set it. It does not apply to earlier ones, whatever their time
    /// is.
    pub set: Position,
}

impl Default for Keeping {
    fn default() -> Keeping {
        Keeping { outside: false, application_seconds: 600, set: Position::default() }
    }
}

/// The level of a fund's usage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FundLevel {
    /// Below the yellow mark, or without a fund.
    Normal,
    /// From the yellow mark on.
    Yellow,
    /// From the red mark on.
    Red,
}
