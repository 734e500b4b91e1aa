//! The clerk's ways back. She takes the steps that belong to the mistaken transaction type, and then restores
//! the persons and the relations that still differ from the wanted state.

use super::copy::{Attempt, Blocked, LedgerCopy, file};
use super::persons::{self, insurer, is_externally_held, keeper};
use super::relations::{self, Pair};
use super::{facts, ids, settings};
use crate::random::world;
use ledger::command::{DebitReason, Expiry, Party, Termination};
use ledger::rules::*;
use ledger::state::{InstitutionRecord, Payee, RelationNo, RelationState};
use ledger::{Area, Caller, Event, Fen, Month, Outcome, PaymentId, Person, Province, RelationId, State};

/// Corrects a mistake, so that the ledger comes as near to the wanted state as it can.
pub fn correct(mistake: &Transaction, events: &[Event], wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    settings::correct(mistake.caller, &mistake.call, wanted, ledger)?;
    ids::correct(mistake.caller, events, wanted, ledger)?;
    correct_person(mistake, events, wanted, ledger)?;
    correct_institution(mistake, wanted, ledger)?;
    correct_suspension(mistake, wanted, ledger)?;
    correct_payment(mistake, events, ledger)?;
    correct_clearing(mistake, wanted, ledger)?;

    let everybody: Vec<Person> = facts::persons(wanted).map(|person| wanted.current_id(person)).collect();
    for &person in &everybody {
        persons::Correction { person, wanted, ledger }.restore_insurance()?;
    }
    relations::decline_request(events, ledger)?;
    relations::restore(wanted, ledger)?;
    return_funding(events, ledger)?;
    repeat_request(&mistake.call, wanted, ledger)?;
    for &person in &everybody {
        persons::Correction { person, wanted, ledger }.restore_wallet()?;
    }
    Ok(())
}

fn correct_person(
    mistake: &Transaction,
    events: &[Event],
    wanted: &State,
    ledger: &mut LedgerCopy,
) -> Attempt {
    let state = &ledger.state;
    match (&mistake.call, events.last()) {
        (&Call::EnrolPerson(EnrolPerson { person, .. }), _) if wanted.find_person(person).is_none() => {
            ledger.send(insurer(state, person), TerminateInsurance { person, reason: Termination::Other })?;
        }
        (&Call::MoveWithinProvince(MoveWithinProvince { person, .. }), _) => {
            let Caller::Agency(to) = insurer(wanted, person) else { unreachable!("an insurer is an agency") };
            if insurer(state, person) != Caller::Agency(to) {
                ledger.send(insurer(state, person), MoveWithinProvince { person, to })?;
            }
        }
        (
            &(Call::CreditAccount(CreditAccount { person, amount, .. })
            | Call::BookCredit(BookCredit { person, amount, .. })
            | Call::ReturnPayout(ReturnPayout { person, amount, .. })),
            _,
        ) => {
            if persons::record(state, person)
                .transfer
                .is_some_and(|case| !state.cases[case].balance.is_zero())
            {
                return Err(Blocked::Unless("not-in-transit"));
            }
            let reference = ledger.new_reference("GZ");
            let debit =
                DebitAccount { person, amount: Some(amount), reason: DebitReason::Correction, reference };
            ledger.send(keeper(state, person), debit)?;
        }
        // The money of an account that is kept outside has only gone back to its own book.
        (Call::DebitAccount(_), Some(&Event::AccountDebited { person, amount, .. }))
            if !is_externally_held(state, person) =>
        {
            persons::credit(ledger, person, amount)?;
        }
        (Call::Payout(_), Some(&Event::PaidOut { person, amount, .. })) => {
            ledger.send(keeper(state, person), ReturnPayout { person, amount, file: file() })?;
        }
        (&Call::SetCoverage(SetCoverage { person, covered }), _) if is_externally_held(state, person) => {
            ledger.send(keeper(state, person), SetCoverage { person, covered: !covered })?;
        }
        _ => {}
    }
    Ok(())
}

/// Debits the money of a mistaken funding, which is available again by now, as a bridge would.
fn return_funding(events: &[Event], ledger: &mut LedgerCopy) -> Attempt {
    let Some(&Event::QuotaFunded { donor, amount, .. }) = events.first() else { return Ok(()) };
    let reference = ledger.new_reference("gongji:GZ");
    let debit =
        DebitAccount { person: donor, amount: Some(amount), reason: DebitReason::Returned, reference };
    ledger.send(keeper(&ledger.state, donor), debit).map(drop)
}

/// Makes a request again that was answered by mistake, if it would still be waiting.
fn repeat_request(mistake: &Call, wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    let now = ledger.now();
    match *mistake {
        Call::AcceptRelation(AcceptRelation { relation })
        | Call::DeclineRelation(DeclineRelation { relation }) => {
            let record = wanted.relations.get(relation).expect("a proposal");
            let RelationState::Proposed { by_donor, .. } = record.state else { return Ok(()) };
            if by_donor && wanted.policy.donor_binds_alone {
                return Err(Blocked::Unless("would-wait"));
            }
            let Pair { donor, beneficiary } = Pair::of(wanted, record);
            let proposal = ProposeRelation {
                donor,
                beneficiary,
                kinship: record.kinship,
                direct: record.direct.as_ref().map(|direct| direct.limits),
                donor_enrolment: None,
                beneficiary_enrolment: None,
            };
            ledger.send(Caller::Person(if by_donor { donor } else { beneficiary }), proposal).map(drop)
        }
        Call::AcceptOffer(AcceptOffer { offer }) | Call::DeclineOffer(DeclineOffer { offer }) => {
            let record = wanted.offers.get(offer).expect("an offer");
            if record.returns <= now {
                return Ok(());
            }
            ask_for_quota(wanted, ledger, record.relation, record.amount, record.expiry)
        }
        Call::FundApplication(FundApplication { application, .. })
        | Call::DeclineApplication(DeclineApplication { application, .. }) => {
            let record = wanted.applications.get(application).expect("an application");
            if !record.is_open(now) {
                return Ok(());
            }
            ask_for_quota(wanted, ledger, record.relation, record.amount, record.expiry)
        }
        _ => Ok(()),
    }
}

fn ask_for_quota(
    wanted: &State,
    ledger: &mut LedgerCopy,
    relation: RelationNo,
    amount: Fen,
    expiry: Expiry,
) -> Attempt {
    let donor = Pair::of(wanted, &wanted.relations[relation]).donor;
    if !wanted.policy.offers && !is_externally_held(wanted, donor) {
        return Err(Blocked::Unless("would-wait"));
    }
    let is_possible =
        !wanted.policy.quotas_are_final && matches!(expiry, Expiry::At(at) if at > ledger.now());
    let expiry = if is_possible { expiry } else { Expiry::Never };
    ledger
        .send(insurer(wanted, donor), SetQuota { relation: wanted.relations.key(relation), amount, expiry })
        .map(drop)
}

fn correct_institution(mistake: &Transaction, wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    let province = mistake.caller;
    match mistake.call {
        Call::RegisterInstitution(ref registration)
            if wanted.institutions.get(registration.institution).is_none() =>
        {
            ledger.send(
                province,
                RegisterInstitution {
                    kind: world::kind(registration.institution),
                    wallet_open: false,
                    ..*registration
                },
            )?;
        }
        Call::RegisterInstitution(RegisterInstitution { institution, .. })
        | Call::ReplaceInstitution(ReplaceInstitution { institution, .. }) => {
            let record = |state: &State| state.institutions.get(institution).expect("an institution").clone();
            let right = record(wanted);
            if record(&ledger.state).successor() != right.successor() {
                let successor = right.successor().unwrap_or(institution);
                ledger.send(province, ReplaceInstitution { institution, successor, file: file() })?;
            }
            let found = record(&ledger.state);
            if found.wallet_open != right.wallet_open {
                let kind = found.kind;
                let InstitutionRecord { area, wallet_open, .. } = right;
                ledger.send(province, RegisterInstitution { institution, kind, area, wallet_open })?;
            }
        }
        Call::MoveInstitution(MoveInstitution { institution, area: mistaken, .. }) => {
            let area = wanted.institutions.get(institution).expect("an institution").area;
            if wanted.effective_area(area) != wanted.effective_area(mistaken) {
                ledger.send(province, MoveInstitution { institution, area, file: file() })?;
            }
        }
        _ => {}
    }
    Ok(())
}

fn correct_suspension(mistake: &Transaction, wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    match mistake.call {
        Call::Suspend(Suspend { party, .. }) => {
            ledger.send(mistake.caller, LiftSuspension { party, file: file() })?;
        }
        Call::LiftSuspension(LiftSuspension { party, .. }) => {
            let (suspension, area) = match party {
                Party::Person(person) => {
                    let record = persons::record(wanted, person);
                    (record.suspended.as_deref(), record.area)
                }
                Party::Institution(code) => {
                    let record = wanted.institutions.get(code).expect("an institution");
                    (record.suspended.as_ref(), record.area)
                }
            };
            let suspension = suspension.expect("a suspension");
            let again = Suspend { party, reason: suspension.reason, file: suspension.file };
            // A province cannot suspend a person who has left it.
            let by = suspension
                .by
                .filter(|by| {
                    *by == Caller::Province(area.province())
                        || matches!(ledger.probe(ledger.now(), *by, again.clone()), Outcome::Done(_))
                })
                .unwrap_or(Caller::National);
            ledger.send(by, again)?;
        }
        _ => {}
    }
    Ok(())
}

fn correct_payment(mistake: &Transaction, events: &[Event], ledger: &mut LedgerCopy) -> Attempt {
    let recover = |ledger: &mut LedgerCopy, payment, amount| {
        let paid = ledger.state.payments.get(payment).expect("a payment").area;
        let agency = Caller::Agency(ledger.state.effective_area(paid));
        ledger.send(agency, Recover { payment, amount, file: file() }).map(drop)
    };
    let is_reversed =
        |events: &[Event]| events.iter().any(|event| matches!(event, Event::RefundUndone { .. }));
    if let (Call::Recover(_), &[Event::Refunded { refund: recovery, .. }, ..]) = (&mistake.call, events) {
        let events = ledger.send(mistake.caller, WithdrawRecovery { recovery, file: file() })?;
        return if is_reversed(&events) { Ok(()) } else { Err(Blocked::Unless("still-there")) };
    }
    if matches!(mistake.call, Call::WithdrawRecovery(_)) && !is_reversed(events) {
        return Err(Blocked::Unless("was-reversed"));
    }
    events.iter().try_for_each(|event| match *event {
        Event::Settled { payment, .. } => recover(ledger, payment, None),
        Event::RefundUndone { payment, amount, .. } => recover(ledger, payment, Some(amount)),
        Event::Refunded { payment, amount, own, cash, ref legs, .. } => {
            let legs = legs.iter().rev().map(|leg| (leg.relation, leg.amount)).collect();
            pay_premium_again(ledger, payment, amount, Parts { own, cash, legs })
        }
        _ => Ok(()),
    })
}

/// The sources of a payment.
#[derive(PartialEq, Eq)]
struct Parts {
    own: Fen,
    cash: Fen,
    legs: Vec<(RelationId, Fen)>,
}

/// Pays a premium that was reversed by mistake, if the same sources would pay.
fn pay_premium_again(ledger: &mut LedgerCopy, payment: PaymentId, amount: Fen, reversed: Parts) -> Attempt {
    let record = ledger.state.payments.get(payment).expect("a payment");
    let Payee::Premium(premium, year) = record.payee else { panic!("an agency pays only premiums") };
    let beneficiary = ledger.state.current_id(record.beneficiary);
    let agency = insurer(&ledger.state, beneficiary);
    let is_same_area = ledger.state.home_area(ledger.state.owner(record.beneficiary))
        == ledger.state.effective_area(record.area);
    let again = PayPremium {
        beneficiary,
        premium,
        year,
        amount,
        use_own_account: !reversed.own.is_zero(),
        all_or_nothing: false,
        quota_first: !record.own_first,
        invoice: None,
    };
    if let Outcome::Done(events) = ledger.probe(ledger.now(), agency, again.clone())
        && let Some(&Event::Settled { own, cash, ref legs, .. }) = events.last()
        && reversed
            == (Parts { own, cash, legs: legs.iter().map(|leg| (leg.relation, leg.amount)).collect() })
        && is_same_area
    {
        return ledger.send(agency, again).map(drop);
    }
    Err(Blocked::Unless("same-sources"))
}

fn correct_clearing(mistake: &Transaction, wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    let province_of = |area: Area| Caller::Province(area.province());
    match mistake.call {
        Call::PayClearing(PayClearing { month, payer, payee, amount }) => {
            ledger.send(province_of(payer), RecallClearing { month, payer, payee, amount, file: file() })?;
            ledger.send(province_of(payee), ConfirmRecall { month, payer, payee, amount })?;
            restore_recall((month, payer, payee), wanted, ledger)
        }
        Call::ConfirmRecall(ConfirmRecall { month, payer, payee, amount }) => {
            ledger.send(province_of(payer), PayClearing { month, payer, payee, amount })?;
            restore_recall((month, payer, payee), wanted, ledger)
        }
        Call::RecallClearing(RecallClearing { month, payer, payee, .. }) => {
            restore_recall((month, payer, payee), wanted, ledger)
        }
        Call::FundPrepayment(FundPrepayment { province, amount }) => ledger
            .send(Caller::Province(province), RecallPrepayment { province, amount, file: file() })
            .map(drop),
        Call::RecallPrepayment(RecallPrepayment { province, .. }) => refill_fund(province, wanted, ledger),
        Call::AdjustPrepayment(AdjustPrepayment { province, .. }) => {
            let size = wanted.funds.get(province).map_or(Fen::ZERO, |fund| fund.size);
            ledger.send(Caller::National, AdjustPrepayment { province, size })?;
            refill_fund(province, wanted, ledger)
        }
        _ => Ok(()),
    }
}

/// Restores the request for a recall that waits on a line, or its absence.
fn restore_recall(line: (Month, Area, Area), wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    let (month, payer, payee) = line;
    let asked = |state: &State| state.lines.get(line).expect("a line").recall.map(|recall| recall.amount);
    if asked(wanted) != asked(&ledger.state) {
        let amount = asked(wanted).unwrap_or(Fen::ZERO);
        ledger.send(
            Caller::Province(payer.province()),
            RecallClearing { month, payer, payee, amount, file: file() },
        )?;
    }
    Ok(())
}

fn refill_fund(province: Province, wanted: &State, ledger: &mut LedgerCopy) -> Attempt {
    let balance = |state: &State| state.funds.get(province).map_or(Fen::ZERO, |fund| fund.balance);
    if let Some(amount) =
        balance(wanted).checked_sub(balance(&ledger.state)).filter(|amount| !amount.is_zero())
    {
        ledger.send(Caller::Province(province), FundPrepayment { province, amount })?;
    }
    Ok(())
}
