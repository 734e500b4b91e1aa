//! Pays a personal share or a premium: from the own account, from quotas in the beneficiary's
//! order, and the rest in cash.

use super::{RuleResult, ensure, invoice, post, tally};
use crate::command::{InstitutionKind, InsuranceStatus, Invoice, Spend};
use crate::decision::{Event, LegPaid, Legs, Refusal, Skipped};
use crate::id::{Area, HoldId, MedType, PaymentId, Person};
use crate::money::{Fen, Sum};
use crate::stamp::Day;
use crate::state::{
    HeldLeg, Leg, OwnPart, Payee, PaymentRecord, PersonNo, PersonRecord, RelationNo, RelationRecord, State,
    Use,
};
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use smallvec::SmallVec;

/// An amount to be paid.
pub(crate) struct Bill {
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
    /// True if the payment is to be refused when something would be left for cash.
    pub all_or_nothing: bool,
    /// True if the quotas pay before the own account, whatever the policy says.
    pub quota_first: bool,
    /// The facts for the institution's own books.
    pub invoice: Option<Box<Invoice>>,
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
    pub parts: SmallVec<[PlannedLeg; 2]>,
    /// The part that is left for cash.
    pub cash: Fen,
    /// Relations with money that were skipped while something was left to pay.
    pub skipped: Vec<Skipped>,
    /// The reason for which the own account was passed over while something was left to pay.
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
pub(crate) fn check_spend(state: &State, spend: &Spend) -> RuleResult<Bill> {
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
    Ok(Bill {
        beneficiary,
        payee: Payee::Institution(institution, med_type),
        area: state.effective_area(institution_record.area),
        usage: usage(institution_record.kind, med_type),
        amount,
        use_own_account: spend.use_own_account,
        all_or_nothing: spend.all_or_nothing,
        quota_first: spend.quota_first,
        invoice: spend.invoice.clone(),
    })
}

/// The purpose of a payment at this kind of institution for this kind of service. Unknown kinds of
/// service are `Other` (rule 4.44).
pub(crate) fn usage(kind: InstitutionKind, med_type: MedType) -> Use {
    match (kind, med_type.class()) {
        (InstitutionKind::Hospital, 11..=14 | 21..=28 | 51 | 52) => Use::Institution,
        (InstitutionKind::Pharmacy, 41) => Use::Pharmacy,
        (InstitutionKind::Hospital | InstitutionKind::Pharmacy, _) => Use::Other,
    }
}

/// The person's number, if the person may spend.
pub(crate) fn require_spender(state: &State, person: Person) -> RuleResult<PersonNo> {
    let person = state.person(person)?;
    state.persons[person].why_cannot_act().map_or(Ok(person), Err)
}

/// The patient's number, if the patient may spend, or has died lately and was treated by then (rule 5g.9).
fn require_patient(state: &State, person: Person, treated: Option<Day>) -> RuleResult<PersonNo> {
    let person = state.person(person)?;
    let record = &state.persons[person];
    let Some(refusal) = record.why_cannot_act() else { return Ok(person) };
    let (death, treated) = record.life().death.zip(treated).ok_or(refusal)?;
    let last = Day(death.day.0.saturating_add(state.policy.days_for_last_bills().into()));
    ensure(
        treated <= death.day && state.now.day() <= last && death.before != InsuranceStatus::Terminated,
        refusal,
    )?;
    ensure(record.wallet_active, Refusal::WalletInactive)?;
    ensure(record.suspended.is_none(), Refusal::PersonSuspended)?;
    Ok(person)
}

/// Finds money for the bill. If there is none, the plan is to pay everything in cash (rule 5b.24).
pub(crate) fn plan(state: &State, bill: &Bill) -> RuleResult<Plan> {
    let beneficiary = &state.persons[bill.beneficiary];
    let is_outside = bill.use_own_account && state.is_outside(bill.beneficiary);
    let spendable = match &beneficiary.account {
        Some(account) if bill.use_own_account && !is_outside && beneficiary.can_use_own_account() => {
            account.available
        }
        Some(_) | None => Fen::ZERO,
    };
    let own_first = state.policy.own_account_first && !bill.quota_first;
    let mut remaining = bill.amount;
    let mut plan = Plan {
        own: Fen::ZERO,
        own_area: state.account_area(bill.beneficiary),
        own_first,
        parts: SmallVec::new(),
        cash: Fen::ZERO,
        skipped: Vec::new(),
        own_skipped: None,
    };
    if own_first {
        plan.own = take(&mut remaining, spendable);
    }
    // The quotas of the dead have ended, even if a tick has yet to release them.
    let shortfalls = match beneficiary.status {
        InsuranceStatus::Deceased => Shortfalls::new(),
        _ => plan_legs(state, bill, &mut plan, &mut remaining),
    };
    if !own_first {
        plan.own = take(&mut remaining, spendable);
    }
    plan.cash = remaining;
    if !remaining.is_zero() && state.rule_level() >= 5 {
        let named = |(relation, reason)| Skipped { relation: state.relations.key(relation), reason };
        plan.skipped.extend(shortfalls.into_iter().map(named));
    }
    let is_frozen =
        bill.use_own_account && beneficiary.account.is_some() && !beneficiary.can_use_own_account();
    let frozen = (is_frozen && state.rule_level() >= 5).then_some(Refusal::AccountFrozen);
    let barred = is_outside.then_some(Refusal::AccountOutside).or(frozen);
    plan.own_skipped = barred.filter(|_| own_first || !remaining.is_zero());
    ensure(plan.cash.is_zero() || !bill.all_or_nothing, Refusal::NotCovered)?;
    Ok(plan)
}

/// Relations that could not give enough, with the reasons. They are named if cash is left (rule 5g.15).
type Shortfalls = SmallVec<[(RelationNo, Refusal); 4]>;

/// Finds the parts that the quotas pay, in the beneficiary's order. Notes relations that have money
/// but are skipped. If the payee's area is closed, all donors of other provinces are skipped.
fn plan_legs(state: &State, bill: &Bill, plan: &mut Plan, remaining: &mut Fen) -> Shortfalls {
    let beneficiary = &state.persons[bill.beneficiary];
    let home = state.home_area(bill.beneficiary);
    let mut shortfalls = Shortfalls::new();
    for relation in &beneficiary.donors {
        if remaining.is_zero() {
            break;
        }
        let record = &state.relations[*relation];
        let donor = &state.persons[record.donor];
        let area = state.effective_area(donor.paying_area());
        let spendable = spendable(state, record);
        let amount = spendable.min(*remaining);
        let is_direct = record.direct.is_some();
        // From level 3 on, a donor of direct aid is named who has reached a limit.
        if spendable.is_zero() && !(is_direct && state.rule_level() >= 3) {
            shortfalls.extend(why_quota_empty(state, record).map(|reason| (*relation, reason)));
            continue;
        }
        let reason = match why_cannot_pay(state, record) {
            Some(reason) => Some(reason),
            None if spendable.is_zero() => Some(why_direct_exhausted(state, donor, Fen::ZERO)),
            None if !state.is_open_between(area, bill.area) => Some(Refusal::AreaClosed),
            None if !is_direct && !terms_allow(state, bill, home, area) => Some(Refusal::QuotaClosed),
            None if !fund_covers(state, plan, area, bill.area, amount) => Some(Refusal::FundExceeded),
            None => None,
        };
        if let Some(reason) = reason {
            plan.skipped.push(Skipped { relation: state.relations.key(*relation), reason });
            continue;
        }
        take(remaining, amount);
        plan.parts.push(PlannedLeg { relation: *relation, donor: record.donor, area, amount });
        if is_direct && !remaining.is_zero() {
            shortfalls.push((*relation, why_direct_exhausted(state, donor, amount)));
        }
    }
    shortfalls
}

/// The reason for which a quota has nothing to give. There is none if the donor has given nothing, or taken it back.
pub(crate) fn why_quota_empty(state: &State, relation: &RelationRecord) -> Option<Refusal> {
    match relation.is_expired(state.now) {
        true => Some(Refusal::QuotaExpired),
        false => (!relation.limit.is_zero()).then_some(Refusal::QuotaUsedUp),
    }
}

/// The most that a relation can pay now: its unused quota, or what direct aid allows.
pub(super) fn spendable(state: &State, relation: &RelationRecord) -> Fen {
    let Some(direct) = &relation.direct else { return relation.spendable(state.now) };
    let donor = &state.persons[relation.donor];
    let floor = state.area_terms(donor.paying_area()).floor;
    direct.spendable(state.month, donor, floor).min(relation.headroom())
}

/// The reason for which direct aid can give no more than this part, although the donor may pay.
fn why_direct_exhausted(state: &State, donor: &PersonRecord, part: Fen) -> Refusal {
    let available = donor.account.and_then(|account| account.available.checked_sub(part)).unwrap_or_default();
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
        return donor.why_cannot_pay();
    }
    let is_allowed = state.allows_direct(relation.donor, relation.beneficiary);
    let not_allowed = (!is_allowed).then_some(Refusal::DirectNotAllowed);
    // Before level 3, direct aid ended while the donor could not set a quota (rule 5e.4).
    let not_giving = if state.rule_level() < 3 { donor.why_cannot_give(&state.policy) } else { None };
    let outside = state.is_outside(relation.donor).then_some(Refusal::AccountOutside);
    not_giving.or(donor.why_cannot_pay()).or(outside).or(not_allowed)
}

/// True if a quota may pay this bill under the terms of the beneficiary's `home_area`. Inside one province,
/// quotas pay at every institution (rules 5c.5 and 5c.6).
fn terms_allow(state: &State, bill: &Bill, home: Area, donor: Area) -> bool {
    let terms = state.area_terms(home);
    let province = home.province();
    match bill.payee {
        Payee::Premium(..) => terms.pays_premiums,
        Payee::Institution(..) if [bill.area, donor].iter().all(|area| area.province() == province) => true,
        Payee::Institution(..) if bill.area == home => terms.pays_here,
        Payee::Institution(..) => terms.pays_elsewhere,
    }
}

/// True if the prepayment fund of the donor's province can bear this part. The running month and
/// the parts already planned count against it. A province without a fund has no limit (rule 4.37).
fn fund_covers(state: &State, plan: &Plan, area: Area, payee: Area, amount: Fen) -> bool {
    let province = area.province();
    if !state.policy.hard_stop || province == payee.province() {
        return true;
    }
    let Some(fund) = state.funds.get(province).filter(|fund| !fund.size.is_zero()) else { return true };
    let month = state.month;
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
        owed = owed.plus_sum(post::positive(net + amount)).saturating_sub(post::positive(net));
    }
    owed <= Sum::ZERO.plus(fund.size)
}

/// Takes as much of the rest as is available.
pub(super) fn take(remaining: &mut Fen, spendable: Fen) -> Fen {
    let part = spendable.min(*remaining);
    *remaining = remaining.checked_sub(part).expect("a part is within the rest");
    part
}

/// For direct aid, freezes the part of a payment in the donor's account, as if it were a quota.
fn freeze_direct_aid(state: &mut State, relation: RelationNo, donor: PersonNo, amount: Fen) {
    let month = state.month;
    if state.relations[relation].direct.is_some() {
        let open = (state.rule_level() >= 5).then(|| state.ledger_mut().clearing);
        if let (Some(direct), Some(open)) = (&mut state.relations[relation].direct, open) {
            direct.switch_to_month(month, open);
        }
        state.relations[relation].draw_direct(amount, month);
        state.persons[donor].account_mut().freeze(amount);
    }
}

/// Holds the donors' parts. They stay frozen in the donors' accounts.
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
pub(super) fn pay(state: &mut State, bill: Bill, plan: Plan) -> Event {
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

/// The relations that were passed over, as records keep them. Before level 3, only the answer named them.
pub(super) fn skipped_for_record(state: &State, skipped: &[Skipped]) -> Option<Box<[Skipped]>> {
    (state.rule_level() >= 3 && !skipped.is_empty()).then(|| skipped.into())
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
    // The own account is money of the area that keeps it, so it counts too (rule 5b.1).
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
    let number = state.payments.next_number();
    record.previous = state.persons[record.beneficiary].last.payment.replace(number);
    for leg in &mut record.legs {
        let donor = state.relations[leg.relation].donor;
        leg.previous = state.persons[donor].last.aid.replace(number);
    }
    state.payments.add(payment, record);
    if let (Payee::Institution(institution, _), Some(invoice)) = (payee, invoice) {
        invoice::record_payment(state, institution, &invoice, number);
    }
    Event::Settled { payment, hold, premium, own, legs: paid, cash, skipped, own_skipped }
}
