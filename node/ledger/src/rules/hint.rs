//! Computes the hint that comes with a refusal: the nearest request that would have been accepted, or the
//! records that prevent this one.
//!
//! This file defines no transaction type. It runs after a transaction of any type was refused.

use super::candidate::CandidateParty;
use super::{
    AcceptOffer, AuthoriseSpend, BookCredit, Call, ClosePeriod, ConfirmClearing, ConfirmSpend, DebitAccount,
    FundApplication, FundPrepayment, FundQuota, ImportQuota, ImportRelation, PayClearing, PayPremium, Payout,
    ProposeRelation, RecallImport, Recover, ReduceQuota, Refund, ReversePayment, SetQuota, Settle, booking,
    invoice, pay, pay_premium, recall_clearing, recall_import, recall_prepayment, recover, release,
    retention, set_quota,
};
use crate::command::{Caller, PayoutReason, Tariff};
use crate::decision::{Hint, Refusal, UnknownParty};
use crate::id::{Position, RelationId};
use crate::level;
use crate::limits::MAX_RELATIONS_FOR_HINT;
use crate::money::{Fen, Sum};
use crate::stamp::Stamp;
use crate::state::{PersonNo, RecordNo, RelationRecord, State};
use alloc::vec;
use alloc::vec::Vec;

/// The hint for a refusal. The state is the one in which the request was refused.
pub(crate) fn hint(state: &State, caller: &Caller, call: &Call, refusal: Refusal) -> Option<Hint> {
    match (refusal, call) {
        (
            Refusal::BalanceExceeded | Refusal::BelowFloor | Refusal::RaiseTooLarge,
            Call::SetQuota(SetQuota { relation, .. }),
        ) => Some(Hint::AtMost(max_quota_raise(state, *relation)?)),
        (Refusal::BalanceExceeded, Call::ImportQuota(ImportQuota { relation, .. })) => {
            let donor = &state.persons[state.relations.get(*relation)?.donor];
            Some(Hint::AtMost(donor.spendable_balance(state.now)))
        }
        (Refusal::RaiseTooLarge, Call::FundQuota(FundQuota { relation, .. })) => {
            Some(Hint::AtMost(max_quota_raise(state, *relation)?))
        }
        (Refusal::BalanceExceeded, Call::DebitAccount(DebitAccount { person, .. })) => {
            frozen_money_hint(state, state.find_person(*person)?)
        }
        (Refusal::MoneyRetained, _) => {
            retention::retained_until(state, owner_of_retained_money(state, caller, call)?).map(Hint::From)
        }
        (Refusal::ReferenceUsed, _) => used_reference_hint(state, call),
        (Refusal::ClosedHours, Call::SetQuota(_) | Call::FundQuota(_)) => {
            Some(Hint::From(set_quota::next_open_time(&state.policy, state.now)))
        }
        (Refusal::RaisesExhausted, Call::SetQuota(_) | Call::FundQuota(_)) => {
            let tomorrow = state.now.day().next().start();
            Some(Hint::From(set_quota::next_open_time(&state.policy, tomorrow)))
        }
        (
            Refusal::AreaClosed,
            Call::SetQuota(SetQuota { relation, .. })
            | Call::ImportQuota(ImportQuota { relation, .. })
            | Call::FundQuota(FundQuota { relation, .. }),
        ) => Some(Hint::From(next_cross_province_opening(state, state.relations.get(*relation)?)?)),
        (Refusal::AreaClosed, Call::AcceptOffer(AcceptOffer { offer, .. })) => {
            let relation = state.offers.get(*offer)?.relation;
            Some(Hint::From(next_cross_province_opening(state, &state.relations[relation])?))
        }
        (Refusal::QuotaExceeded, Call::ReduceQuota(ReduceQuota { relation, .. })) => {
            Some(Hint::AtMost(state.relations.get(*relation)?.unused))
        }
        (
            Refusal::RelationExists,
            Call::ProposeRelation(ProposeRelation { donor, beneficiary, .. })
            | Call::ImportRelation(ImportRelation { donor, beneficiary, .. }),
        ) => {
            let donor = state.find_person(*donor)?;
            let beneficiary = state.find_person(*beneficiary)?;
            let existing = release::find_relation_between(state, donor, beneficiary)?;
            Some(Hint::Earlier(vec![state.relations.key(existing).0]))
        }
        (Refusal::PersonUnknown, _) if state.rule_level() >= level::UNKNOWN_PARTY_HINTS => {
            unknown_party(state, call).map(Hint::Unknown)
        }
        (Refusal::NotCovered, Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend))) => {
            let bill = pay::Charge { all_or_nothing: false, ..pay::check_spend(state, spend).ok()? };
            shortfall_hint(state, &bill)
        }
        (Refusal::NotCovered, Call::PayPremium(premium)) => {
            let bill = pay::Charge { all_or_nothing: false, ..premium.bill(state, caller).ok()? };
            shortfall_hint(state, &bill)
        }
        (Refusal::NotCovered, Call::ReviseBill(revision)) => shortfall_hint(
            state,
            &pay::Charge { all_or_nothing: false, ..revision.new_charge(state, caller).ok()? },
        ),
        (Refusal::PremiumDiffers, Call::PayPremium(PayPremium { beneficiary, premium, year, .. })) => {
            let area = state.home_area(state.find_person(*beneficiary)?);
            match pay_premium::tariff(state, area, *premium, *year) {
                Tariff::Exactly(amount) if pay_premium::may_pay_below_tariff(state, caller) => {
                    Some(Hint::AtMost(amount))
                }
                Tariff::Exactly(amount) => Some(Hint::Exactly(amount)),
                Tariff::NotOffered | Tariff::AnyAmount => None,
            }
        }
        (Refusal::PremiumPaid, Call::PayPremium(PayPremium { beneficiary, premium, year, .. })) => {
            let paid = state.premium_paid(state.find_person(*beneficiary)?, *premium, *year)?;
            Some(Hint::Earlier(vec![state.payments.key(paid).0]))
        }
        (Refusal::PremiumPaid | Refusal::PremiumDiffers, Call::ReviseBill(revision))
            if state.rule_level() >= level::TARIFFS_BIND =>
        {
            revision.premium_claim(state, caller)?.hint(state)
        }
        (Refusal::PremiumNotOffered, Call::PayPremium(PayPremium { beneficiary, premium, year, .. })) => {
            let area = state.home_area(state.find_person(*beneficiary)?);
            let prices = state.tariffs.get((area, *premium, *year))?;
            let mut later = prices.versions.iter().map(|(from, _)| *from).filter(|from| *from > state.now);
            later.find(|from| prices.in_force(*from) != Some(Tariff::NotOffered)).map(Hint::From)
        }
        (Refusal::BillPaid, Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend))) => {
            Some(Hint::Earlier(vec![invoice::earlier_claim(state, spend)?]))
        }
        (Refusal::ReferenceAmbiguous, Call::ReversePayment(ReversePayment { reference })) => {
            let Caller::Institution(institution) = *caller else { return None };
            let payments = state.invoices.get((institution, *reference))?.payments.iter();
            let paid = payments.filter(|(payment, _)| !state.payments[*payment].unrefunded().is_zero());
            let paid: Vec<Position> = paid.map(|(payment, _)| state.payments.key(*payment).0).collect();
            if paid.is_empty() { None } else { Some(Hint::Earlier(paid)) }
        }
        (Refusal::HoldExceeded, Call::ConfirmSpend(ConfirmSpend { hold, .. })) => {
            Some(Hint::AtMost(state.holds.get(*hold)?.amount))
        }
        (Refusal::RefundExceedsPayment, Call::Refund(Refund { payment, .. })) => {
            let payment = state.payments.find(*payment)?;
            state.payments[payment].unrefunded().checked_add(state.debt_of(payment)).map(Hint::AtMost)
        }
        (Refusal::RefundExceedsPayment, Call::Recover(Recover { payment, .. })) => {
            let record = state.payments.get(*payment)?;
            Some(Hint::AtMost(recover::kind(state, record).refundable(record)))
        }
        (Refusal::PayoutExceedsBalance, Call::Payout(Payout { person, reason, .. })) => {
            let available = state.persons[state.find_person(*person)?].removable_balance(state.now);
            // An estate is paid out as a whole.
            let must_be_paid_in_full = *reason == PayoutReason::Estate && !available.is_zero();
            Some(if must_be_paid_in_full { Hint::Exactly(available) } else { Hint::AtMost(available) })
        }
        (Refusal::LineDiffers, Call::ConfirmClearing(ConfirmClearing { month, payer, payee, .. })) => {
            Some(Hint::Exactly(state.lines.get((*month, *payer, *payee))?.amount.to_fen()?))
        }
        (Refusal::LineExceeded, Call::PayClearing(PayClearing { month, payer, payee, .. })) => {
            Some(Hint::AtMost(state.lines.get((*month, *payer, *payee))?.outstanding().to_fen()?))
        }
        (Refusal::FundExceeded, Call::FundPrepayment(FundPrepayment { province, .. })) => {
            let fund = state.funds.get(*province)?;
            Some(Hint::AtMost(Sum::from(fund.size).saturating_sub(fund.total()).to_fen()?))
        }
        (Refusal::RecallDiffers, Call::ConfirmRecall(request)) => Some(Hint::Exactly(
            state.lines.get((request.month, request.payer, request.payee))?.recall?.amount,
        )),
        (Refusal::CorrectionTooLarge, _) => Some(Hint::AtMost(max_correction_amount(state, call)?)),
        (Refusal::PeriodNotOver, Call::ClosePeriod(ClosePeriod { month })) => {
            Some(Hint::From(month.next().start()))
        }
        _ => None,
    }
}

/// The party of a new relation who is not enrolled, and whose insurance the call does not name.
fn unknown_party(state: &State, call: &Call) -> Option<UnknownParty> {
    let is_unknown = |person| state.find_person(person).is_none();
    let (lacks_donor, lacks_beneficiary) = match call {
        Call::ProposeRelation(proposal) => (
            is_unknown(proposal.donor) && proposal.donor_enrolment.is_none(),
            is_unknown(proposal.beneficiary) && proposal.beneficiary_enrolment.is_none(),
        ),
        Call::ImportRelation(import) => (is_unknown(import.donor), is_unknown(import.beneficiary)),
        _ => return None,
    };
    match (lacks_donor, lacks_beneficiary) {
        (true, true) => Some(UnknownParty::Both),
        (true, false) => Some(UnknownParty::Donor),
        (false, true) => Some(UnknownParty::Beneficiary),
        (false, false) => None,
    }
}

/// The person whose retained money has caused a `MoneyRetained` refusal.
fn owner_of_retained_money(state: &State, caller: &Caller, call: &Call) -> Option<PersonNo> {
    match call {
        Call::SendTransfer(transfer) => Some(state.cases.get(transfer.case)?.person),
        Call::EnrolPerson(enrolment) => state.find_person(enrolment.person),
        Call::ProposeRelation(proposal) => {
            let waits_for_donor =
                CandidateParty::find(state, caller, proposal.donor, proposal.donor_enrolment).is_err();
            state.find_person(if waits_for_donor { proposal.donor } else { proposal.beneficiary })
        }
        Call::ReduceQuota(ReduceQuota { relation, .. })
        | Call::RecallImport(RecallImport { relation, .. }) => Some(state.relations.get(*relation)?.donor),
        Call::UndoJoin(undoing) => state.find_person(undoing.person),
        _ => None,
    }
}

fn used_reference_hint(state: &State, call: &Call) -> Option<Hint> {
    let donor_of = |relation| state.relations[relation].donor;
    let (person, reference) = match *call {
        Call::BookCredit(BookCredit { person, reference, .. })
        | Call::DebitAccount(DebitAccount { person, reference, .. }) => {
            (state.find_person(person)?, reference)
        }
        Call::FundQuota(FundQuota { relation, reference, .. }) => {
            (donor_of(state.relations.find(relation)?), reference)
        }
        Call::FundApplication(FundApplication { application, reference }) => {
            (donor_of(state.applications.get(application)?.relation), reference)
        }
        _ => return None,
    };
    Some(Hint::Earlier(vec![booking::find_by_reference(state, person, reference)?]))
}

fn max_correction_amount(state: &State, call: &Call) -> Option<Fen> {
    Some(match call {
        Call::ReturnPayout(request) => state.persons[state.find_person(request.person)?].account?.paid_out,
        Call::RecallImport(request) => {
            recall_import::max_recall(state, state.relations.get(request.relation)?)
        }
        Call::RecallPrepayment(request) => recall_prepayment::max_recall(state, request.province),
        Call::RecallClearing(request) => {
            recall_clearing::max_recall(state, (request.month, request.payer, request.payee))
        }
        Call::ConfirmRecall(request) => {
            recall_clearing::max_recall(state, (request.month, request.payer, request.payee))
        }
        _ => return None,
    })
}

/// The amount that accounts and quotas cannot pay.
fn shortfall_hint(state: &State, bill: &pay::Charge) -> Option<Hint> {
    let pay::Plan { cash, skipped, .. } = pay::plan(state, bill).ok()?;
    Some(Hint::Missing(cash, skipped))
}

/// The money of an account that is available, and the relations for which more is frozen.
fn frozen_money_hint(state: &State, donor: PersonNo) -> Option<Hint> {
    let given = state.relations_by_donor.range((donor, RecordNo::MIN)..=(donor, RecordNo::MAX));
    let holding = given.map(|(_, relation)| relation).take(MAX_RELATIONS_FOR_HINT).filter(|relation| {
        let record = &state.relations[*relation];
        !record.unused.is_zero() || !record.held.is_zero() || !record.offers.is_empty()
    });
    let holding = holding.map(|relation| state.relations.key(relation)).collect();
    Some(Hint::Frozen(state.persons[donor].removable_balance(state.now), holding))
}

fn max_quota_raise(state: &State, relation: RelationId) -> Option<Fen> {
    let donor = &state.persons[state.relations.get(relation)?.donor];
    let account = donor.account?;
    let floor = state.area_terms(account.area).floor;
    let terms = state.province_terms(donor.area.province());
    let policy_max = terms.raise_max.unwrap_or(state.policy.raise_max);
    if state.is_area_externally_held(account.area, state.now) {
        return Some(policy_max); // the balance is not known here
    }
    let free = donor.spendable_balance(state.now).checked_sub(floor).unwrap_or(Fen::ZERO);
    Some(if policy_max.is_zero() { free } else { free.min(policy_max) })
}

/// The first moment at which the areas of donor and beneficiary are open for cross-province aid, as
/// far as it is known.
fn next_cross_province_opening(state: &State, relation: &RelationRecord) -> Option<Stamp> {
    let area = |person: PersonNo| state.areas.get(state.home_area(person));
    let donor_area = area(relation.donor)?;
    let beneficiary_area = area(relation.beneficiary)?;
    let openings = donor_area.openings.iter().chain(&beneficiary_area.openings).map(|(from, _)| *from);
    openings
        .filter(|from| {
            *from > state.now && donor_area.is_open_at(*from) && beneficiary_area.is_open_at(*from)
        })
        .min()
}
