//! Pays a personal share or a premium: from the own account, from quotas in the beneficiary's order, and the
//! rest in cash.
//!
//! A payment takes four steps. The first two change nothing, and only they can refuse:
//!
//! 1. [`check_spend`] checks the patient, the institution and the invoice, and returns a [`Charge`].
//! 2. [`plan`] finds the money, and returns a [`Plan`]. Each donor's part of it is a leg.
//! 3. [`pay`] takes the money from the account and the quotas.
//! 4. [`book`] posts the obligations between areas, updates the statistics, and stores the payment.
//!
//! This file defines no transaction type. `Settle`, `PayPremium` and `ReviseBill` pay with it at once.
//! `AuthoriseSpend` and `ConfirmSpend` take the steps in two requests.

use super::{RuleResult, ensure, invoice, post, refunding, tally};
use crate::command::{InstitutionKind, InsuranceStatus, Invoice, Spend};
use crate::decision::{Event, LegPaid, Legs, Refusal, Skipped};
use crate::id::{Area, HoldId, MedType, PaymentId, Person};
use crate::level;
use crate::money::{Fen, Sum};
use crate::stamp::Day;
use crate::state::{
    HeldLeg, Leg, OwnPart, Payee, PaymentNo, PaymentRecord, PersonNo, PersonRecord, RelationNo,
    RelationRecord, State, Use,
};
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use smallvec::SmallVec;

/// An amount to be paid.
pub(crate) struct Charge {
    /// The person who is treated or insured.
    pub beneficiary: PersonNo,
    /// The institution, or the premium.
    pub payee: Payee,
    /// The payee's area.
    pub area: Area,
    /// The purpose of the money.
    pub usage: Use,
    /// The personal share.
    pub amount: Fen,
    /// False if the own account must not be used.
    pub use_own_account: bool,
    /// The only relation that may pay, if its donor pays the bill.
    pub only_relation: Option<RelationNo>,
    /// True if the payment is to be refused when something would be left for cash.
    pub all_or_nothing: bool,
    /// True if the quotas pay before the own account, whatever the policy says.
    pub quota_first: bool,
    /// The invoice, for the institution's own bookkeeping.
    pub invoice: Option<Box<Invoice>>,
    /// A payment that is refunded just before this one, so that the quotas have its money again.
    pub replaces: Option<PaymentNo>,
}

/// The parts of a payment, before any money is taken.
pub(crate) struct Plan {
    /// The part from the own account.
    pub own: Fen,
    /// The area that keeps the own account, or the person's area if there is no account.
    pub own_area: Area,
    /// True if the own account pays before the quotas.
    pub own_first: bool,
    /// The donors' parts, in the order of deduction.
    pub parts: SmallVec<PlannedLeg, 2>,
    /// The part that is left for cash.
    pub cash: Fen,
    /// Relations with money that were skipped while something was left to pay.
    pub skipped: Vec<Skipped>,
    /// The reason for which the own account was skipped while something was left to pay.
    pub own_skipped: Option<Refusal>,
}

/// A donor's part of a planned payment.
pub(crate) struct PlannedLeg {
    pub relation: RelationNo,
    donor: PersonNo,
    area: Area,
    pub amount: Fen,
}

/// Checks that a personal share can be paid at the institution, and returns its bill.
pub(crate) fn check_spend(state: &State, spend: &Spend) -> RuleResult<Charge> {
    let Spend { institution, med_type, amount, .. } = *spend;
    let treated = spend.invoice.as_ref().and_then(|invoice| invoice.treated_on);

    ensure(treated.is_none_or(|day| day <= state.now.day()), Refusal::DateInFuture)?;
    let institution_record = state.institutions.get(institution).ok_or(Refusal::InstitutionUnknown)?;
    ensure(!amount.is_zero(), Refusal::AmountZero)?;
    let beneficiary = require_patient(state, spend.beneficiary, treated)?;
    ensure(institution_record.wallet_open, Refusal::InstitutionClosed)?;
    ensure(institution_record.suspended.is_none(), Refusal::InstitutionSuspended)?;
    ensure(state.is_same_person(spend.credential.holder, spend.beneficiary), Refusal::CredentialNotOwn)?;
    invoice::ensure_unpaid(state, spend)?;

    Ok(Charge {
        beneficiary,
        payee: Payee::Institution(institution, med_type),
        area: state.effective_area(institution_record.area),
        usage: usage(institution_record.kind, med_type),
        amount,
        use_own_account: spend.use_own_account,
        only_relation: None,
        all_or_nothing: spend.all_or_nothing,
        quota_first: spend.quota_first,
        invoice: spend.invoice.clone(),
        replaces: None,
    })
}

/// The purpose of a payment at this kind of institution for this kind of service. Unknown kinds of
/// service are `Other` (rule `report-lines`).
pub(crate) fn usage(kind: InstitutionKind, med_type: MedType) -> Use {
    // The national classes of services: outpatient, inpatient and deferred care, and medicine from a
    // pharmacy.
    match (kind, med_type.class()) {
        (InstitutionKind::Hospital, 11..=14 | 21..=28 | 51 | 52) => Use::Institution,
        (InstitutionKind::Pharmacy, 41) => Use::Pharmacy,
        (InstitutionKind::Hospital | InstitutionKind::Pharmacy, _) => Use::Other,
    }
}

/// The person's number, if the person may spend.
pub(crate) fn require_spender(state: &State, person: Person) -> RuleResult<PersonNo> {
    let person = state.require_person(person)?;
    match state.as_beneficiary(&state.persons[person]).why_cannot_act() {
        Some(refusal) => Err(refusal),
        None => Ok(person),
    }
}

/// The patient's number, if the patient may spend, or if this is one of the last bills of a deceased patient
/// (rule `death-last-bills`).
fn require_patient(state: &State, person: Person, treated: Option<Day>) -> RuleResult<PersonNo> {
    let person = state.require_person(person)?;
    let record = &state.persons[person];
    let Some(refusal) = state.as_beneficiary(record).why_cannot_act() else { return Ok(person) };

    // A last bill is for treatment up to the day of the death, and arrives soon after it.
    let Some(death) = record.life().death else { return Err(refusal) };
    let was_treated_alive = treated.is_some_and(|day| day <= death.day);
    let last_day = Day(death.day.0.saturating_add(state.policy.days_for_last_bills().into()));
    let was_insured = death.before != InsuranceStatus::Terminated;
    ensure(was_treated_alive && state.now.day() <= last_day && was_insured, refusal)?;
    ensure(record.wallet_active, Refusal::WalletInactive)?;
    ensure(state.suspensions(record).person.is_none(), Refusal::PersonSuspended)?;
    Ok(person)
}

/// Finds money for the bill. If there is none, the plan is to pay everything in cash (rule `payment-cash`).
pub(crate) fn plan(state: &State, bill: &Charge) -> RuleResult<Plan> {
    let own_account = own_account(state, bill);
    let own_first = state.policy.own_account_first && !bill.quota_first;
    let mut plan = Plan {
        own: Fen::ZERO,
        own_area: state.account_area(bill.beneficiary),
        own_first,
        parts: SmallVec::new(),
        cash: Fen::ZERO,
        skipped: Vec::new(),
        own_skipped: None,
    };

    let mut remaining = bill.amount;
    if own_first {
        plan.own = take(&mut remaining, own_account.spendable);
    }
    // The quotas of a deceased person have ended, even if a tick has yet to release them.
    let shortfalls = match state.persons[bill.beneficiary].status {
        InsuranceStatus::Deceased => RelationShortfalls::new(),
        _ => plan_legs(state, bill, &mut plan, &mut remaining),
    };
    if !own_first {
        plan.own = take(&mut remaining, own_account.spendable);
    }
    plan.cash = remaining;

    // Explain which sources have not paid although they were needed.
    let leaves_cash = !plan.cash.is_zero();
    if leaves_cash && state.rule_level() >= level::SHORTFALL_REASONS {
        for RelationShortfall { relation, reason } in shortfalls {
            plan.skipped.push(Skipped { relation: state.relations.key(relation), reason });
        }
    }
    if own_first || leaves_cash {
        plan.own_skipped = own_account.skipped;
    }

    ensure(!leaves_cash || !bill.all_or_nothing, Refusal::NotCovered)?;
    Ok(plan)
}

/// The beneficiary's own account as a source of money for a bill.
#[derive(Default)]
pub(super) struct OwnAccount {
    pub spendable: Fen,
    /// The reason for which it pays nothing, although the bill asks for it.
    skipped: Option<Refusal>,
}

pub(super) fn own_account(state: &State, bill: &Charge) -> OwnAccount {
    let beneficiary = &state.persons[bill.beneficiary];
    if beneficiary.account.is_none() || !bill.use_own_account {
        return OwnAccount::default();
    }
    if state.is_externally_held(bill.beneficiary) {
        return OwnAccount { spendable: Fen::ZERO, skipped: Some(Refusal::AccountOutside) };
    }
    if beneficiary.transfer.is_some() {
        return OwnAccount { spendable: Fen::ZERO, skipped: Some(Refusal::CaseOpen) };
    }
    // A suspended patient was already refused, so this suspension is the account's.
    if beneficiary.is_suspended() {
        return OwnAccount { spendable: Fen::ZERO, skipped: Some(Refusal::PersonSuspended) };
    }
    if !beneficiary.can_use_own_account() {
        let is_named = state.rule_level() >= level::SHORTFALL_REASONS;
        return OwnAccount { spendable: Fen::ZERO, skipped: is_named.then_some(Refusal::AccountFrozen) };
    }
    OwnAccount { spendable: beneficiary.spendable_balance(state.now), skipped: None }
}

/// A relation that could not give enough. The answer names it only if cash is left (rule `payment-reasons`).
struct RelationShortfall {
    relation: RelationNo,
    reason: Refusal,
}

type RelationShortfalls = SmallVec<RelationShortfall, 4>;

/// Plans the legs, in the beneficiary's order of deduction. Relations that have money but may not pay go to
/// [`Plan::skipped`]. If the payee's area is closed, every relation with a donor of another province is
/// skipped.
fn plan_legs(state: &State, bill: &Charge, plan: &mut Plan, remaining: &mut Fen) -> RelationShortfalls {
    let home = state.home_area(bill.beneficiary);
    let mut shortfalls = RelationShortfalls::new();
    for &relation in &state.persons[bill.beneficiary].donors {
        if remaining.is_zero() {
            break;
        }
        if bill.only_relation.is_some_and(|only| only != relation) {
            continue;
        }
        let record = &state.relations[relation];
        let donor = &state.persons[record.donor];
        let area = state.effective_area(donor.paying_area());
        let mut spendable = spendable(state, relation);
        if let Some(replaced) = bill.replaces {
            let returning = refunding::refundable_to_quota(state, replaced, relation);
            spendable = spendable.checked_add(returning).expect("no more than the quota has had");
        }
        let amount = spendable.min(*remaining);
        let is_direct = record.direct.is_some();

        // An empty quota is a shortfall. Direct aid that has reached a limit counts as skipped instead.
        let is_skipped_if_empty = is_direct && state.rule_level() >= level::SKIPPED_DONORS;
        if spendable.is_zero() && !is_skipped_if_empty {
            if let Some(reason) = why_quota_empty(state, record) {
                shortfalls.push(RelationShortfall { relation, reason });
            }
            continue;
        }

        let reason = match why_cannot_pay(state, record) {
            Some(reason) => Some(reason),
            None if spendable.is_zero() => Some(why_direct_exhausted(state, donor, Fen::ZERO)),
            None if !state.is_open_between(area, bill.area) => Some(Refusal::AreaClosed),
            None if !is_direct && !quota_terms_allow(state, bill, home, area) => Some(Refusal::QuotaClosed),
            None if !prepayment_fund_covers(state, plan, area, bill.area, amount) => {
                Some(Refusal::FundExceeded)
            }
            None => None,
        };
        if let Some(reason) = reason {
            plan.skipped.push(Skipped { relation: state.relations.key(relation), reason });
            continue;
        }

        take(remaining, amount);
        plan.parts.push(PlannedLeg { relation, donor: record.donor, area, amount });
        if is_direct && !remaining.is_zero() {
            shortfalls
                .push(RelationShortfall { relation, reason: why_direct_exhausted(state, donor, amount) });
        }
    }
    shortfalls
}

/// The reason for which a quota has nothing to spend. There is none if the donor has given nothing, or has
/// taken it all back.
pub(crate) fn why_quota_empty(state: &State, relation: &RelationRecord) -> Option<Refusal> {
    if relation.is_expired(state.now) {
        Some(Refusal::QuotaExpired)
    } else if !relation.unused.is_zero() {
        Some(Refusal::MoneyRetained)
    } else if relation.limit.is_zero() {
        None
    } else {
        Some(Refusal::QuotaUsedUp)
    }
}

/// The largest amount that a relation can pay now: its unused quota, or what direct aid allows.
pub(super) fn spendable(state: &State, relation: RelationNo) -> Fen {
    let record = &state.relations[relation];
    let Some(direct) = &record.direct else {
        return if record.is_expired(state.now) { Fen::ZERO } else { state.unclaimed_quota(relation, None) };
    };
    let donor = &state.persons[record.donor];
    let floor = state.area_terms(donor.paying_area()).floor;
    let promised = state.direct_aid_awaiting_platform(relation, state.month, None);
    direct.spendable(state.month, donor.spendable_balance(state.now), floor, promised).min(record.headroom())
}

/// The reason for which direct aid can give no more than this part, although the donor may pay.
fn why_direct_exhausted(state: &State, donor: &PersonRecord, part: Fen) -> Refusal {
    let available = donor.spendable_balance(state.now).checked_sub(part).unwrap_or_default();
    if available.is_zero() {
        Refusal::BalanceExceeded
    } else if available <= state.area_terms(donor.paying_area()).floor {
        Refusal::BelowFloor
    } else {
        Refusal::DirectLimitReached
    }
}

/// The reason for which the donor of a relation cannot pay now.
pub(super) fn why_cannot_pay(state: &State, relation: &RelationRecord) -> Option<Refusal> {
    let donor = &state.persons[relation.donor];
    if relation.direct.is_none() {
        return donor.why_cannot_pay().or(state.is_uncovered(donor).then_some(Refusal::QuotaUncovered));
    }

    // Under the first rules, direct aid pauses while the donor could not set a quota (rule
    // `earlier-direct-aid`).
    if state.rule_level() < level::DIRECT_AID_WHILE_STOPPED
        && let Some(refusal) = donor.why_cannot_give(&state.policy)
    {
        return Some(refusal);
    }
    if let Some(refusal) = donor.why_cannot_pay() {
        return Some(refusal);
    }
    if state.is_externally_held(relation.donor) {
        return Some(Refusal::AccountOutside);
    }
    if !state.allows_direct_aid(donor, &state.persons[relation.beneficiary]) {
        return Some(Refusal::DirectNotAllowed);
    }
    None
}

/// True if a quota may pay this bill under the terms of the beneficiary's `home`. Inside one province,
/// quotas pay at every institution (rules `payment-quota-terms` and `premium-payment`).
fn quota_terms_allow(state: &State, bill: &Charge, home: Area, donor: Area) -> bool {
    let terms = state.area_terms(home);
    let province = home.province();
    match bill.payee {
        Payee::Premium(..) => terms.pays_premiums,
        Payee::Institution(..) if [bill.area, donor].iter().all(|area| area.province() == province) => true,
        Payee::Institution(..) if bill.area == home => terms.pays_here,
        Payee::Institution(..) => terms.pays_elsewhere,
    }
}

/// True if the prepayment fund of the donor's province covers this part. The running month and the parts
/// already planned count against it. A province without a fund has no limit (rule `fund-hard-stop`).
fn prepayment_fund_covers(state: &State, plan: &Plan, area: Area, payee: Area, amount: Fen) -> bool {
    let province = area.province();
    if !state.policy.hard_stop || province == payee.province() {
        return true;
    }
    let month = state.month;
    let Some(capacity) = state.fund_capacity(month, province) else { return true };

    let mut owed = state.usages.get((month, province)).copied().unwrap_or(Sum::ZERO);
    // The debt changes by the net amount between each pair of areas. If the payee's area owes
    // the payer's something, the payment first reduces that debt.
    let mut planned: BTreeMap<Area, i128> = BTreeMap::new();
    let parts = plan.parts.iter().map(|part| (part.area, part.amount));
    for (area, amount) in parts.chain([(plan.own_area, plan.own), (area, amount)]) {
        if area.province() == province {
            *planned.entry(area).or_default() += i128::from(amount.get());
        }
    }

    for (area, amount) in planned {
        let net = post::net(state, month, area, payee);
        owed =
            owed.plus_sum(post::positive_or_zero(net + amount)).saturating_sub(post::positive_or_zero(net));
    }
    owed <= Sum::from(capacity)
}

/// Takes as much of the remaining amount as is spendable, and returns that part.
pub(super) fn take(remaining: &mut Fen, spendable: Fen) -> Fen {
    let part = spendable.min(*remaining);
    *remaining = remaining.checked_sub(part).expect("a part never exceeds the remaining amount");
    part
}

/// Freezes a leg of direct aid in the donor's account, so that it can be paid or held like a quota. A leg of
/// a quota is frozen already.
fn freeze_direct_aid(state: &mut State, relation: RelationNo, donor: PersonNo, amount: Fen) {
    if state.relations[relation].direct.is_none() {
        return;
    }
    let month = state.month;
    if state.rule_level() >= level::LIMIT_USAGE_HISTORY {
        let first_open_month = state.ledger_mut().clearing;
        if let Some(direct) = &mut state.relations[relation].direct {
            direct.switch_to_month(month, first_open_month);
        }
    }
    state.record_direct_limit(relation);
    state.relations[relation].draw_direct(amount, month);
    state.persons[donor].account_mut().freeze(amount);
}

/// Holds the legs, which stay frozen in the donors' accounts. Returns them for the record and for the event.
pub(super) fn hold_legs(state: &mut State, parts: &[PlannedLeg]) -> (Vec<HeldLeg>, Legs<LegPaid>) {
    let mut legs = Vec::with_capacity(parts.len());
    let mut held = Legs::with_capacity(parts.len());
    for &PlannedLeg { relation, donor, amount, .. } in parts {
        freeze_direct_aid(state, relation, donor, amount);
        let record = &mut state.relations[relation];
        record.hold(amount);
        let unused = record.unused;
        held.push(LegPaid { relation: state.relations.key(relation), amount, unused });
        state.persons[donor].holds += 1;
        legs.push(HeldLeg { relation, amount });
    }
    (legs, held)
}

/// Takes the planned money and books the payment.
pub(super) fn pay(state: &mut State, bill: Charge, plan: Plan) -> Event {
    let Plan { own, own_area, own_first, parts, cash, skipped, own_skipped } = plan;
    let beneficiary = &state.persons[bill.beneficiary];
    let insurance = beneficiary.insurance;
    let home = state.effective_area(beneficiary.area);

    if !own.is_zero() {
        state.persons[bill.beneficiary].account_mut().spend(own);
    }
    let mut legs = SmallVec::with_capacity(parts.len());
    let mut paid = Legs::with_capacity(parts.len());
    for PlannedLeg { relation, donor, area, amount } in parts {
        freeze_direct_aid(state, relation, donor, amount);
        let record = &mut state.relations[relation];
        record.spend(amount);
        let unused = record.unused;
        paid.push(LegPaid { relation: state.relations.key(relation), amount, unused });
        state.persons[donor].account_mut().spend_frozen(amount);
        legs.push(Leg::new(relation, area, amount));
    }

    let record = PaymentRecord {
        beneficiary: bill.beneficiary,
        insurance,
        home,
        payee: bill.payee,
        area: bill.area,
        at: state.now,
        authorised: state.now,
        usage: bill.usage,
        amount: bill.amount,
        own: OwnPart { area: own_area, amount: own, refunded: Fen::ZERO },
        legs,
        cash,
        cash_refunded: Fen::ZERO,
        own_first,
        reinstated: false,
        reversed: false,
        invoice: bill.invoice,
        previous: None,
        skipped: skipped_for_record(state, &skipped),
        own_skipped,
        cancellations: None,
        last_refund: None,
    };
    book(state, record, None, paid, skipped)
}

/// The skipped relations for the record of a payment or a hold. Under the first rules, only the answer names
/// them.
pub(super) fn skipped_for_record(state: &State, skipped: &[Skipped]) -> Option<Box<[Skipped]>> {
    if state.rule_level() < level::SKIPPED_DONORS || skipped.is_empty() {
        return None;
    }
    Some(skipped.into())
}

/// Books a payment whose money was taken: debts between areas, statistics, and the record.
pub(super) fn book(
    state: &mut State,
    mut record: PaymentRecord,
    hold: Option<HoldId>,
    paid: Legs<LegPaid>,
    skipped: Vec<Skipped>,
) -> Event {
    let payment = PaymentId(state.position);

    // The own account is money of the area that keeps it, so it counts too (rule `clearing-obligations`).
    post::charge(state, record.own.area, record.area, record.usage, record.own.amount);
    for leg in &record.legs {
        post::charge(state, leg.area, record.area, record.usage, leg.amount);
    }
    tally::count_payment(state, &record);

    let premium = match record.payee {
        Payee::Premium(premium, year) => Some((premium, year)),
        Payee::Institution(..) => None,
    };
    let own = record.own.amount;
    let cash = record.cash;
    let own_skipped = record.own_skipped;
    let payee = record.payee;
    let invoice = record.invoice.as_deref().copied();

    // Link the payment into the histories of the beneficiary and the donors.
    let number = state.payments.next_number();
    record.previous = state.persons[record.beneficiary].last.payment.replace(number);
    for leg in &mut record.legs {
        let donor = state.relations[leg.relation].donor;
        leg.previous = state.persons[donor].last.aid.replace(number);
    }

    state.add_payment(record);
    if let (Payee::Institution(institution, _), Some(invoice)) = (payee, invoice) {
        invoice::record_payment(state, institution, &invoice, number);
    }
    Event::Settled { payment, hold, premium, own, legs: paid, cash, skipped, own_skipped }
}
