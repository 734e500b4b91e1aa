//! Relations between donors and beneficiaries, with their quotas and offers.

use super::{GrantNo, OfferNo, PersonNo, PersonRecord, RefundNo, RelationNo, State, limit_usage};
use crate::codec;
use crate::command::{Caller, DirectLimits, Expiry, Kinship};
use crate::decision::{Refusal, ReleaseCause};
use crate::id::Position;
use crate::level;
use crate::money::{Fen, Sum};
use crate::stamp::{Day, Month, Stamp};
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use thin_vec::ThinVec;

/// The state of a relation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RelationState {
    /// One party has proposed the relation, and the other one has not answered.
    Proposed {
        /// True if the donor proposed it.
        by_donor: bool,
        /// The proposal cannot be answered from this moment on.
        lapses: Stamp,
    },
    /// Both parties have agreed.
    Active,
    /// The proposal was declined or withdrawn, or it lapsed.
    Closed,
    /// The relation has ended.
    Released {
        /// The reason.
        cause: ReleaseCause,
    },
}

/// A mutual-aid relation and its quota. `limit` is always `used`, `held` and `unused` together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RelationRecord {
    /// The donor.
    pub donor: PersonNo,
    /// The beneficiary.
    pub beneficiary: PersonNo,
    /// Kinship of the beneficiary to the donor.
    pub kinship: Kinship,
    /// The state of the relation.
    pub state: RelationState,
    /// The relation's number among all accepted ones, from 1, or 0 before that.
    pub sequence: u64,
    /// The whole quota.
    pub limit: Fen,
    /// The part that was spent.
    pub used: Fen,
    /// The part that is held for authorised spending. It is frozen in the donor's account.
    pub held: Fen,
    /// The part that is left. It is frozen in the donor's account.
    pub unused: Fen,
    /// The quota that was imported from wallet 1.0 (历史额度), if any.
    pub imported: Option<Fen>,
    /// Imported quota pays first, until this much of the limit is used or held.
    pub historic_until: Fen,
    /// The quota is unusable from this moment on. The value stays after the quota has expired,
    /// until it is set again.
    pub expires: Option<Stamp>,
    /// True once a tick has released the expired quota.
    pub swept: bool,
    /// Open offers. Their money is frozen in the donor's account, in addition to the limit.
    #[serde(deserialize_with = "codec::list")]
    pub offers: ThinVec<OfferNo>,
    /// Quota that returned to the donor without being spent, or zero for direct aid. All that was granted is
    /// in the limit or here.
    pub returned: Sum,
    /// The moment at which the quota was last set or raised, or an offer was accepted. From
    /// `level::IMPORT_WITHOUT_OPENING` on, quota that was imported does not count.
    pub raised: Option<Stamp>,
    /// Set for direct aid. There is no quota then: `limit` is all that was spent or is held.
    pub direct: Option<Box<Direct>>,
    /// Set once an agency has acted for a party.
    #[serde(with = "codec::later")]
    pub counter: Option<Box<Counter>>,
    /// Set once it is released or closed, from `level::RELATION_HISTORY` on.
    #[serde(with = "codec::later")]
    pub end: Option<Box<End>>,
    /// Set once money has gone to the donor from `level::QUOTA_BOUNDS_UNDOING` on. See
    /// [`State::reclaimable`].
    #[serde(with = "codec::later")]
    pub reclaimable: Option<Box<Sum>>,
}

/// The moment at which a relation or a proposal has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct End {
    /// The position of the transaction.
    pub position: Position,
    /// Ledger time.
    pub at: Stamp,
    /// The unused quota whose return was delayed, from `level::RELATION_MONEY` on.
    #[serde(with = "codec::later")]
    pub delayed: Option<Fen>,
}

/// The agencies that have acted for the parties of a relation at their service counters (rule
/// `rights-counter`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counter {
    /// The day on which an imported relation began in the books of its province.
    pub since: Option<Day>,
    /// The agency that proposed or imported it.
    pub proposed: Option<Caller>,
    /// The agency that accepted it.
    pub accepted: Option<Caller>,
    /// The agency that ended or declined it.
    pub ended: Option<Caller>,
}

/// Direct aid, without a quota.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Direct {
    /// The donor's limits.
    pub limits: DirectLimits,
    /// The month in which the beneficiary last paid with this aid.
    pub month: Month,
    /// The amount that was spent or held in that month, less refunds.
    pub spent: Fen,
    /// The amounts of other months that are not closed, from `level::LIMIT_USAGE_HISTORY` on.
    #[serde(with = "codec::later")]
    pub others: Option<Vec<(Month, Fen)>>,
    /// One entry for each month with a payment or a change of the limits, from `level::LIMITS_BOUND_UNDOING`
    /// on. Closed months are kept.
    #[serde(with = "codec::later")]
    pub bounds: Option<Vec<MonthlyLimitUsage>>,
}

/// The figures that limit how much direct aid of a month can be charged again by undoing refunds (rule
/// `direct-month`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MonthlyLimitUsage {
    /// The month.
    pub month: Month,
    /// The highest monthly limit in that month, or `Fen::MAX` for no limit.
    pub highest: Fen,
    /// The amount that was spent or held in it, less refunds.
    pub spent: Fen,
}

impl Direct {
    /// The amount that was spent or held in a month, as far as it is known.
    pub fn spent_in(&self, month: Month) -> Fen {
        limit_usage::usage_in(month, (self.month, self.spent), self.others.as_deref().unwrap_or_default())
    }

    /// The amount that was spent or held in a month, if the usage of that month is still recorded.
    fn spent_in_mut(&mut self, month: Month) -> Option<&mut Fen> {
        if self.month == month {
            return Some(&mut self.spent);
        }
        let (_, spent) = self.others.iter_mut().flatten().find(|(other, _)| *other == month)?;
        Some(spent)
    }

    /// Records that the current monthly limit applies in a month.
    pub(crate) fn note_limit(&mut self, month: Month) {
        let limit = self.limits.month_max.unwrap_or(Fen::MAX);
        let new = MonthlyLimitUsage { month, highest: limit, spent: self.spent_in(month) };
        match self.limit_usage_mut(month) {
            Some(bound) => bound.highest = bound.highest.max(limit),
            None => self.bounds.get_or_insert_default().push(new),
        }
    }

    fn limit_usage_mut(&mut self, month: Month) -> Option<&mut MonthlyLimitUsage> {
        self.bounds.iter_mut().flatten().find(|bound| bound.month == month)
    }

    /// How much can still be charged to a month by undoing refunds.
    pub(crate) fn undo_headroom_in(&self, month: Month) -> Fen {
        let bound = self.bounds.iter().flatten().find(|bound| bound.month == month);
        bound.map_or(Fen::MAX, |bound| bound.highest.saturating_sub(bound.spent))
    }

    fn change_limit_usage(&mut self, month: Month, change: impl FnOnce(Fen) -> Fen) {
        if let Some(bound) = self.limit_usage_mut(month) {
            bound.spent = change(bound.spent);
        }
    }

    /// Changes the usage of a month, wherever it is recorded.
    fn change_spent(&mut self, month: Month, change: impl Fn(Fen) -> Fen) {
        if let Some(spent) = self.spent_in_mut(month) {
            *spent = change(*spent);
        }
        self.change_limit_usage(month, change);
    }

    /// Makes `month` the current month. The usage of the previous one is kept, unless that month is closed.
    pub(crate) fn switch_to_month(&mut self, month: Month, first_open_month: Month) {
        if self.month != month {
            let spent = self.spent_in(month);
            let mut others = self.others.take().unwrap_or_default();
            limit_usage::switch_period(&mut others, (self.month, self.spent), month, |other| {
                other >= first_open_month
            });
            self.month = month;
            self.spent = spent;
            self.others = if others.is_empty() { None } else { Some(others) };
        }
    }

    /// The largest amount that another payment in this month can take from the donor's `available` money. The
    /// `floor` must stay there, and the `promised` part of the limit stays unused.
    pub(crate) fn spendable(&self, month: Month, available: Fen, floor: Fen, promised: Fen) -> Fen {
        let spent = self.spent_in(month).checked_add(promised).unwrap_or(Fen::MAX);
        let left_of = |limit: Option<Fen>, less| limit.map_or(Fen::MAX, |limit| limit.saturating_sub(less));
        available
            .saturating_sub(floor)
            .min(left_of(self.limits.payment_max, Fen::ZERO))
            .min(left_of(self.limits.month_max, spent))
    }
}

impl State {
    /// True if refunded or released money can return to a quota (rule `refund-destination`). After ledger
    /// time was set back, a quota that a tick has released may look unexpired. No tick would release its
    /// money again.
    pub(crate) fn accepts_refunds(&self, relation: RelationNo) -> bool {
        let record = &self.relations[relation];
        let is_swept = record.swept && self.rule_level() >= level::SWEPT_QUOTAS_STAY_EMPTY;
        record.is_usable(&self.persons[record.donor], &self.persons[record.beneficiary])
            && !record.is_expired(self.now)
            && !is_swept
            && record.direct.is_none()
    }

    /// Notes the monthly limit of direct aid for this month, before a payment, and before and after a change.
    pub(crate) fn record_direct_limit(&mut self, relation: RelationNo) {
        let month = self.month;
        if self.rule_level() >= level::LIMITS_BOUND_UNDOING
            && let Some(direct) = &mut self.relations[relation].direct
        {
            direct.note_limit(month);
        }
    }

    /// The direct aid of a month whose cancellations are still unanswered, leaving out the refund `except`.
    /// It still counts against the monthly limit.
    pub(crate) fn direct_aid_awaiting_platform(
        &self,
        relation: RelationNo,
        month: Month,
        except: Option<RefundNo>,
    ) -> Fen {
        if self.rule_level() < level::LIMITS_BOUND_UNDOING {
            return Fen::ZERO;
        }
        let waiting =
            self.persons[self.owner(self.relations[relation].donor)].unanswered_retentions(except, self.now);
        let own = waiting.filter(|part| {
            part.relation == Some(relation)
                && self.payments[self.refunds[part.refund].payment].authorised.month() == month
        });
        own.fold(Fen::ZERO, |sum, part| sum.checked_add(part.in_account).unwrap_or(Fen::MAX))
    }

    /// The most that undoing refunds may take from the donor's account: what the relation was granted, and
    /// has neither paid nor kept in its quota (rule `reversal-within-quota`). Until the relation tracks this
    /// sum, only retained money counts.
    pub(crate) fn reclaimable(&self, relation: RelationNo) -> Sum {
        let record = &self.relations[relation];
        record.reclaimable.as_deref().copied().unwrap_or_else(|| {
            let retentions = self.persons[self.owner(record.donor)].retentions(self.now);
            let own = retentions.filter(|retention| retention.relation == Some(relation));
            own.fold(Sum::ZERO, |sum, retention| sum.plus(retention.in_account))
        })
    }

    /// Records that a relation's money returns to the donor without the donor having taken it back. Call this
    /// before retaining the money.
    pub(crate) fn add_reclaimable(&mut self, relation: RelationNo, amount: Fen) {
        self.change_reclaimable(relation, amount, |sum| sum.plus(amount));
    }

    /// Records that undoing a refund takes reclaimable money. Call this before ending its retention.
    pub(crate) fn reclaim(&mut self, relation: RelationNo, amount: Fen) {
        self.change_reclaimable(relation, amount, |sum| sum.saturating_sub(amount.into()));
    }

    fn change_reclaimable(&mut self, relation: RelationNo, amount: Fen, change: impl FnOnce(Sum) -> Sum) {
        let has_quota = self.relations[relation].direct.is_none();
        if self.rule_level() >= level::QUOTA_BOUNDS_UNDOING && has_quota && !amount.is_zero() {
            self.relations[relation].reclaimable = Some(Box::new(change(self.reclaimable(relation))));
        }
    }
}

impl RelationRecord {
    /// True for an active relation. `RelationRecord::is_usable` also looks at its parties.
    pub fn is_active(&self) -> bool {
        self.state == RelationState::Active
    }

    /// True if the relation is active and no tick is about to end it. `donor` and `beneficiary` are its
    /// parties. If the relations of either are being released, this one counts as ended.
    pub(crate) fn is_usable(&self, donor: &PersonRecord, beneficiary: &PersonRecord) -> bool {
        self.is_active() && donor.releasing.is_none() && beneficiary.releasing.is_none()
    }

    /// True for a proposal that can still be answered. A lapsed one cannot, even before a tick
    /// closes it (rule `time-expiry`).
    pub fn is_pending(&self, now: Stamp) -> bool {
        matches!(self.state, RelationState::Proposed { lapses, .. } if now < lapses)
    }

    /// True for an active relation, and for a proposal that can still be answered.
    pub(crate) fn is_live(&self, now: Stamp) -> bool {
        self.is_active() || self.is_pending(now)
    }

    /// True if the quota has expired. It is unusable from that moment, even before a tick
    /// releases it (rule `time-expiry`).
    pub fn is_expired(&self, now: Stamp) -> bool {
        self.expires.is_some_and(|expires| expires <= now)
    }

    /// Records the agency that acts for a party in the field that `step` selects. Nothing is recorded if a
    /// person acts.
    pub(crate) fn record_agency(&mut self, caller: &Caller, step: fn(&mut Counter) -> &mut Option<Caller>) {
        if let Some(agency) = caller.agency() {
            *step(self.counter.get_or_insert_default()) = Some(agency);
        }
    }

    /// Gives a direct relation a temporary quota, which is about to be spent or held. Other relations do not
    /// change.
    pub(crate) fn draw_direct(&mut self, amount: Fen, month: Month) {
        if self.direct.is_some() {
            self.count_direct_use(amount, month);
            self.limit = self
                .limit
                .checked_add(amount)
                .expect("a plan never takes more than a direct relation can pay");
            self.unused = amount;
        }
    }

    /// Counts direct aid against the monthly limit, and makes `month` the current month.
    pub(crate) fn count_direct_use(&mut self, amount: Fen, month: Month) {
        let Some(direct) = &mut self.direct else { return };
        let before = if direct.month == month { direct.spent } else { Fen::ZERO };
        direct.month = month;
        direct.spent = before.checked_add(amount).unwrap_or(Fen::MAX);
        direct.change_limit_usage(month, |spent| spent.checked_add(amount).unwrap_or(Fen::MAX));
    }

    /// Counts direct aid against the limit of the month of its payment again, after a refund was undone.
    pub(crate) fn recount_direct_use(&mut self, amount: Fen, month: Month) {
        if let Some(direct) = &mut self.direct {
            direct.change_spent(month, |spent| spent.checked_add(amount).unwrap_or(Fen::MAX));
        }
    }

    /// Frees the monthly limit of direct aid again, after a payment of that month was refunded or a hold has
    /// ended.
    pub(crate) fn uncount_direct_use(&mut self, amount: Fen, month: Month) {
        if let Some(direct) = &mut self.direct {
            direct.change_spent(month, |spent| spent.saturating_sub(amount));
        }
    }

    // Nothing below can overflow, because the parts of the limit never exceed it.

    /// The refusal if this much more would exceed the largest amount. This can happen although
    /// the donor has the money. Refunds to the account still count as used (rule `refund-destination`), and
    /// their money can be frozen again.
    pub(crate) fn why_cannot_add(&self, more: Fen) -> Option<Refusal> {
        (more > self.headroom()).then_some(Refusal::AmountOverflow)
    }

    fn used_or_held(&self) -> Fen {
        self.used.checked_add(self.held).expect("the parts of a quota never exceed its limit")
    }

    /// The unused quota that was imported from wallet 1.0. It pays first.
    pub fn historic(&self) -> Fen {
        self.historic_until.saturating_sub(self.used_or_held())
    }

    /// Marks an amount of the unused quota as imported from wallet 1.0.
    pub(crate) fn import(&mut self, amount: Fen) {
        self.imported = Some(amount);
        self.historic_until =
            self.used_or_held().checked_add(amount).expect("the parts of a quota never exceed its limit");
    }

    /// Removes unused quota, imported quota first. Once the whole import is removed, the relation can import
    /// again.
    pub(crate) fn recall(&mut self, amount: Fen) {
        let historic = amount.min(self.historic());
        self.imported =
            self.imported.map(|imported| imported.saturating_sub(historic)).filter(|left| !left.is_zero());
        self.historic_until = self.historic_until.saturating_sub(historic);
        self.release(amount);
    }

    fn take_unused(&mut self, amount: Fen) {
        self.unused =
            self.unused.checked_sub(amount).expect("the rule has checked that the amount is unused");
    }

    /// Puts quota back that was used or held.
    fn add_unused(&mut self, amount: Fen) {
        self.unused = self.unused.checked_add(amount).expect("the parts of a quota never exceed its limit");
        self.clamp_imported_quota();
    }

    /// Caps the unused imported quota at all unused quota, and at the amount that was imported.
    fn clamp_imported_quota(&mut self) {
        let left_of = self.unused.min(self.imported.unwrap_or(Fen::ZERO));
        let until =
            self.used_or_held().checked_add(left_of).expect("the parts of a quota never exceed its limit");
        self.historic_until = self.historic_until.min(until);
    }

    /// Removes unused quota, whose money the caller returns to the donor. Imported quota is removed last.
    pub(crate) fn release(&mut self, amount: Fen) {
        self.take_unused(amount);
        self.reduce_limit(amount);
        self.clamp_imported_quota();
    }

    /// The amount by which the limit can still grow without an overflow.
    pub(crate) fn headroom(&self) -> Fen {
        Fen::MAX.saturating_sub(self.limit)
    }

    /// Spends unused quota.
    pub(crate) fn spend(&mut self, amount: Fen) {
        self.used = self.used.checked_add(amount).expect("the parts of a quota never exceed its limit");
        self.take_unused(amount);
    }

    /// Returns quota that was spent.
    pub(crate) fn restore(&mut self, amount: Fen) {
        self.used = self.used.checked_sub(amount).expect("used holds every leg not refunded");
        self.add_unused(amount);
    }

    /// Lowers the limit by an amount that returns to the donor.
    pub(crate) fn reduce_limit(&mut self, amount: Fen) {
        self.limit = self.limit.checked_sub(amount).expect("limit = used + held + unused");
        if self.direct.is_none() {
            self.returned = self.returned.plus(amount);
        }
    }

    /// Removes all unused quota, and returns its amount. The money belongs to the donor again.
    pub(crate) fn release_unused(&mut self) -> Fen {
        let unused = self.unused;
        self.release(unused);
        unused
    }

    /// Holds unused quota.
    pub(crate) fn hold(&mut self, amount: Fen) {
        self.held = self.held.checked_add(amount).expect("limit = used + held + unused");
        self.take_unused(amount);
    }

    /// Spends held quota.
    pub(crate) fn spend_held(&mut self, amount: Fen) {
        self.held = self.held.checked_sub(amount).expect("held is the sum of the legs held");
        self.used = self.used.checked_add(amount).expect("limit = used + held + unused");
    }

    /// Releases held quota.
    pub(crate) fn release_held(&mut self, amount: Fen) {
        self.held = self.held.checked_sub(amount).expect("held is the sum of the legs held");
        self.add_unused(amount);
    }

    /// Removes held quota. The money belongs to the donor again.
    pub(crate) fn drop_held(&mut self, amount: Fen) {
        self.held = self.held.checked_sub(amount).expect("held is the sum of the legs held");
        self.historic_until = self.historic_until.saturating_sub(amount);
        self.reduce_limit(amount);
    }
}

/// Money that a donor added to a quota (共济记录).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GrantRecord {
    /// The relation.
    pub relation: RelationNo,
    /// The amount.
    pub amount: Fen,
    /// Ledger time.
    pub at: Stamp,
    /// The donor's grant before this one.
    pub previous: Option<GrantNo>,
    /// The agency that added the money, from `level::AGENCY_COUNTERS` on.
    #[serde(with = "codec::later")]
    pub agency: Option<Caller>,
}

/// An offer of a quota that waits for the beneficiary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferRecord {
    /// The relation.
    pub relation: RelationNo,
    /// The amount.
    pub amount: Fen,
    /// The change to the quota's expiry when the offer is accepted.
    pub expiry: Expiry,
    /// The moment at which it was made.
    pub made: Stamp,
    /// From this moment on, the offer cannot be accepted and its money returns.
    pub returns: Stamp,
    /// The state of the offer.
    pub state: OfferState,
}

impl OfferRecord {
    /// True if it can still be answered. An expired offer cannot, even before a tick returns it
    /// (rule `time-expiry`).
    pub(crate) fn is_open(&self, now: Stamp) -> bool {
        self.state == OfferState::Open && now < self.returns
    }
}

/// The state of an offer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[repr(u8)]
pub enum OfferState {
    /// The offer waits for the beneficiary.
    Open = 1,
    /// The offer was accepted and became quota.
    Accepted = 2,
    /// The beneficiary declined it, or the donor withdrew it.
    Declined = 3,
    /// The offer expired without an answer.
    Returned = 4,
    /// The relation ended.
    Released = 5,
}
