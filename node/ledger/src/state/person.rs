//! Insured persons and their accounts.

use super::life::EMPTY_LIFE;
use super::{
    Areas, CaseNo, GrantNo, MoveNo, OptionalDetails, PaymentNo, RelationNo, Suspension, limit_usage,
};
use crate::codec;
use crate::command::{Insurance, InsuranceStatus, Policy};
use crate::decision::{Refusal, ReleaseCause};
use crate::id::Area;
use crate::money::Fen;
use crate::stamp::{Day, Month};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

/// An insured person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PersonRecord {
    /// The kind of insurance.
    pub insurance: Insurance,
    /// The area of insurance. After a merger it counts as another one: see
    /// [`State::home`](super::State::home_area).
    pub area: Area,
    /// The status of the insurance.
    pub status: InsuranceStatus,
    /// True for retired persons.
    pub retired: bool,
    /// True while the wallet is active.
    pub wallet_active: bool,
    /// True once the owner has closed the wallet, until the owner opens it again.
    pub wallet_closed: bool,
    /// Set while a supervisor has suspended the person.
    pub suspended: Option<Box<Suspension>>,
    /// The open transfer to another province.
    pub transfer: Option<CaseNo>,
    /// A transfer that failed. Until the person is insured again, the balance may be paid out for it.
    pub failed_transfer: Option<CaseNo>,
    /// Set while ticks are still releasing the person's relations. None of these can be used any more.
    pub releasing: Option<ReleaseCause>,
    /// The number of open holds of which the person is the beneficiary or a donor. Each leg counts.
    pub holds: u32,
    /// The personal account, if the person ever had insurance 310.
    pub account: Option<Account>,
    /// The beneficiary's active relations, in the order of deduction.
    #[serde(deserialize_with = "codec::list")]
    pub donors: SmallVec<RelationNo, 4>,
    /// The heads of the person's histories.
    pub last: Last,
    /// The last change of the person's areas, from `level::MOVE_HISTORY` on.
    #[serde(with = "codec::later")]
    pub moved: Option<MoveNo>,
    /// Later ids, the day of a death, and other optional details.
    #[serde(with = "codec::later")]
    pub life: Option<Box<OptionalDetails>>,
}

/// The heads of a person's histories. Each history is a linked list, in which a record names the previous
/// one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Last {
    /// The last payment for this person.
    pub payment: Option<PaymentNo>,
    /// The last payment with this person's money for somebody else.
    pub aid: Option<PaymentNo>,
    /// The last money that this person added to a quota.
    pub grant: Option<GrantNo>,
}

impl PersonRecord {
    /// A person who is enrolled for the first time. Employee insurance comes with a personal account.
    pub(crate) fn new(insurance: Insurance, area: Area) -> PersonRecord {
        PersonRecord {
            insurance,
            area,
            status: InsuranceStatus::Normal,
            retired: false,
            wallet_active: false,
            wallet_closed: false,
            suspended: None,
            transfer: None,
            failed_transfer: None,
            releasing: None,
            holds: 0,
            account: (insurance == Insurance::Employee).then(|| Account::empty(area)),
            donors: SmallVec::new(),
            last: Last::default(),
            moved: None,
            life: None,
        }
    }

    /// The area whose money this person spends. It keeps the account, or insures the person if
    /// there is no account.
    pub fn paying_area(&self) -> Area {
        self.account.as_ref().map_or(self.area, |account| account.area)
    }

    /// The areas that insure the person and keep the account.
    pub fn areas(&self) -> Areas {
        Areas { insurance: self.area, account: self.paying_area() }
    }

    /// The account of a person who is known to have one.
    pub(crate) fn account_mut(&mut self) -> &mut Account {
        self.account.as_mut().expect("a donor is insured with 310 and has an account")
    }

    /// The reason for which the person has no usable insurance now. If there are several, the first one.
    pub(crate) fn why_not_insured(&self) -> Option<Refusal> {
        match self.status {
            InsuranceStatus::Deceased => Some(Refusal::PersonDeceased),
            InsuranceStatus::Terminated => Some(Refusal::InsuranceTerminated),
            _ if self.transfer.is_some() => Some(Refusal::CaseOpen),
            _ => self.releasing.map(|_| Refusal::ReleaseUnderWay),
        }
    }

    /// The reason for which the person may not spend, propose, accept or offer.
    pub(crate) fn why_cannot_act(&self) -> Option<Refusal> {
        let wallet = (!self.wallet_active).then_some(Refusal::WalletInactive);
        self.why_not_insured().or(wallet).or(self.why_barred())
    }

    /// The reason for which the person may not act even if the wallet were active. A binding by the donor
    /// alone checks this, because it opens the wallets.
    pub(crate) fn why_barred(&self) -> Option<Refusal> {
        self.why_not_insured().or(self.is_suspended().then_some(Refusal::PersonSuspended))
    }

    /// The reason for which a donor cannot freeze more money (rule `person-status`).
    pub(crate) fn why_cannot_give(&self, policy: &Policy) -> Option<Refusal> {
        self.why_not_insured().or(match self.status {
            InsuranceStatus::Arrears => Some(Refusal::InArrears),
            InsuranceStatus::Frozen => Some(Refusal::AccountFrozen),
            InsuranceStatus::Stopped if !policy.stopped_may_offer => Some(Refusal::InsuranceStopped),
            _ => None,
        })
    }

    /// The reason for which this donor's quotas are skipped now (rule `payment-skipped-donors`).
    pub(crate) fn why_cannot_pay(&self) -> Option<Refusal> {
        let frozen = (self.status == InsuranceStatus::Frozen).then_some(Refusal::AccountFrozen);
        let resident = (self.insurance != Insurance::Employee).then_some(Refusal::DonorNotEligible);
        self.why_not_insured().or(frozen).or(self.why_cannot_act()).or(resident)
    }

    /// True unless the account is frozen. For a deceased person, whose last bills are still paid, the status
    /// before the death counts (rule `death-last-bills`).
    pub(crate) fn can_use_own_account(&self) -> bool {
        self.life().death.map_or(self.status, |death| death.before) != InsuranceStatus::Frozen
    }

    /// Opens the wallet. Returns false if it was active already.
    pub(crate) fn open_wallet(&mut self) -> bool {
        let was_active = self.wallet_active;
        self.wallet_active = true;
        self.wallet_closed = false;
        !was_active
    }

    /// Decrements the number of open holds.
    pub(crate) fn decrement_open_holds(&mut self) {
        self.holds = self.holds.checked_sub(1).expect("every open hold was counted when it was authorised");
    }

    /// The optional details of the person. They are empty for most persons.
    pub fn life(&self) -> &OptionalDetails {
        self.life.as_deref().unwrap_or(&EMPTY_LIFE)
    }

    /// Changes the optional details. Empty details are not stored.
    pub(crate) fn change_optional_details(&mut self, change: impl FnOnce(&mut OptionalDetails)) {
        let mut life = self.life.take().map(|life| *life).unwrap_or_default();
        change(&mut life);
        self.life = (life != EMPTY_LIFE).then(|| Box::new(life));
    }

    /// True if a binding has enrolled the person, and the insuring province has not confirmed that yet (rule
    /// `person-provisional`).
    pub fn is_provisional(&self) -> bool {
        self.life().provisional.is_some()
    }

    /// Marks a provisional enrolment as confirmed by the insuring province.
    pub(crate) fn confirm_enrolment(&mut self) {
        if self.is_provisional() {
            self.change_optional_details(|life| life.provisional = None);
        }
    }

    /// The status that a deceased person had. It was not recorded below
    /// [`DEATH_DATES`](crate::level::DEATH_DATES), and then counts as stopped.
    pub(crate) fn status_before_death(&self) -> InsuranceStatus {
        self.life().death.map_or(InsuranceStatus::Stopped, |death| death.before)
    }

    /// The number of times that the person has set or raised a quota on this day.
    pub(crate) fn quota_raises_on(&self, day: Day) -> u16 {
        self.account.map_or(0, |account| {
            limit_usage::usage_in(day, (account.raised_on, account.raises), &self.life().raises)
        })
    }

    /// Counts that the person sets or raises a quota today. With a `first_open_month`, the counts of other
    /// days are kept until their month is closed.
    pub(crate) fn count_raise(&mut self, today: Day, first_open_month: Option<Month>) {
        let count = self.quota_raises_on(today).saturating_add(1);
        let account = self.account_mut();
        let previous_day = core::mem::replace(&mut account.raised_on, today);
        let previous_count = core::mem::replace(&mut account.raises, count);

        if let Some(first_open_month) = first_open_month
            && previous_day != today
        {
            let can_recur = |day: Day| day.month() >= first_open_month;
            self.change_optional_details(|life| {
                limit_usage::switch_period(
                    &mut life.raises,
                    (previous_day, previous_count),
                    today,
                    can_recur,
                );
            });
        }
    }
}

/// A personal account (个人账户).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// The area that keeps the account. It is the area of insurance, unless the person was enrolled
    /// elsewhere and has left the account behind.
    pub area: Area,
    /// Money that the owner can spend or freeze.
    pub available: Fen,
    /// Money that is frozen for relations: unused and held quotas, and open offers.
    pub reserved: Fen,
    /// The owner's own money that is held for authorised spending.
    pub held: Fen,
    /// The total of credits.
    pub credited: Fen,
    /// The total that was paid out, and has not come back.
    pub paid_out: Fen,
    /// The last day on which the owner set or raised a quota.
    pub raised_on: Day,
    /// The number of times that this happened on that day, including offers that returned.
    pub raises: u16,
    /// The number of open offers.
    pub offers: u16,
    /// The total of debits, once there was one.
    #[serde(with = "codec::later")]
    pub debited: Option<Fen>,
}

impl Account {
    // All money in an account was credited to it, and `credited` cannot exceed the largest
    // amount. So nothing that returns to the account can overflow.

    /// Spends available money.
    pub(crate) fn spend(&mut self, amount: Fen) {
        self.available =
            self.available.checked_sub(amount).expect("the rule has checked that the amount is available");
    }

    /// Returns money that was spent.
    pub(crate) fn restore(&mut self, amount: Fen) {
        self.available =
            self.available.checked_add(amount).expect("no part of an account exceeds the sum of its credits");
    }

    /// Freezes money for a relation.
    pub(crate) fn freeze(&mut self, amount: Fen) {
        self.spend(amount);
        self.reserved =
            self.reserved.checked_add(amount).expect("no part of an account exceeds the sum of its credits");
    }

    /// Releases frozen money.
    pub(crate) fn unfreeze(&mut self, amount: Fen) {
        self.spend_frozen(amount);
        self.restore(amount);
    }

    /// Takes all available money, for a transfer to another province.
    pub(crate) fn take_all(&mut self) -> Fen {
        core::mem::take(&mut self.available)
    }

    /// Pays out available money.
    pub(crate) fn pay_out(&mut self, amount: Fen) {
        self.spend(amount);
        self.paid_out =
            self.paid_out.checked_add(amount).expect("no part of an account exceeds the sum of its credits");
    }

    /// Takes available money out of the ledger.
    pub(crate) fn debit(&mut self, amount: Fen) {
        self.spend(amount);
        let debited = self.debited.unwrap_or_default().checked_add(amount);
        self.debited = Some(debited.expect("no part of an account exceeds the sum of its credits"));
    }

    /// Takes back money that was paid out.
    pub(crate) fn return_payout(&mut self, amount: Fen) {
        self.paid_out =
            self.paid_out.checked_sub(amount).expect("the rule has checked that the amount was paid out");
        self.restore(amount);
    }

    /// Adds the totals of a joined account that has no money. The credits of both must fit into one amount.
    pub(crate) fn merge_totals(&mut self, joined: &Account) {
        let sum = |total: Fen, amount| total.checked_add(amount).expect("no more than both were credited");
        self.credited = sum(self.credited, joined.credited);
        self.paid_out = sum(self.paid_out, joined.paid_out);
        if let Some(debited) = joined.debited {
            self.debited = Some(sum(debited, self.debited.unwrap_or_default()));
        }
    }

    /// Subtracts the totals of an account that had been joined to this one, and returns them in an empty
    /// account.
    pub(crate) fn split_totals(&mut self, credited: Fen, debited: Fen) -> Account {
        let less = |total: Fen, amount| total.checked_sub(amount).expect("the join has added these totals");
        let unless_zero = |total: Fen| (!total.is_zero()).then_some(total);
        self.credited = less(self.credited, credited);
        self.debited = unless_zero(less(self.debited.unwrap_or_default(), debited));
        Account { credited, debited: unless_zero(debited), ..Account::empty(self.area) }
    }

    /// True if no money is left.
    pub(crate) fn is_empty(&self) -> bool {
        self.available.is_zero() && self.reserved.is_zero() && self.held.is_zero()
    }

    /// Spends frozen money.
    pub(crate) fn spend_frozen(&mut self, amount: Fen) {
        self.reserved = self.reserved.checked_sub(amount).expect("reserved is the sum of unused quotas");
    }

    /// Holds available money for authorised spending.
    pub(crate) fn hold(&mut self, amount: Fen) {
        self.spend(amount);
        self.held =
            self.held.checked_add(amount).expect("no part of an account exceeds the sum of its credits");
    }

    /// Spends held money.
    pub(crate) fn spend_held(&mut self, amount: Fen) {
        self.held = self.held.checked_sub(amount).expect("held is the sum of the own parts of holds");
    }

    /// Releases held money.
    pub(crate) fn release_held(&mut self, amount: Fen) {
        self.spend_held(amount);
        self.restore(amount);
    }

    /// A new account without money.
    pub(crate) fn empty(area: Area) -> Account {
        Account {
            area,
            available: Fen::ZERO,
            reserved: Fen::ZERO,
            held: Fen::ZERO,
            credited: Fen::ZERO,
            paid_out: Fen::ZERO,
            raised_on: Day(0),
            raises: 0,
            offers: 0,
            debited: None,
        }
    }

    /// Returns money to a quota that had spent it.
    pub(crate) fn restore_frozen(&mut self, amount: Fen) {
        self.reserved =
            self.reserved.checked_add(amount).expect("no part of an account exceeds the sum of its credits");
    }
}
