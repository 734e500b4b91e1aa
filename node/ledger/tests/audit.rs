//! Tests of the audit. Each damages a correct state in one place, and the audit must name the
//! broken invariant.

use crate::stage::{Stage, names::person};
use ledger::audit::Invariant::{self, *};
use ledger::command::{DirectLimits, Insurance, InsuranceStatus, Premium};
use ledger::decision::ReleaseCause;
use ledger::state::{
    Account, ApplicationRecord, ApplicationState, Booked, BookingRecord, CaseRecord, CaseState, Destination,
    Direct, DirectAidSweep, HoldRecord, HoldState, MergerRecord, MoveRecord, ObligationRecord, OfferRecord,
    OfferState, OptionalDetails, Payee, PaymentRecord, PersonRecord, RefundRecord, RelationRecord,
    RelationState, Use,
};
use ledger::{
    ApplicationId, Area, Audit, CaseId, Fen, HoldId, Month, OfferId, PaymentId, Province, RefundId,
    RelationId, Stamp, State, Sum, audit,
};
use std::convert::identity;
use std::sync::LazyLock;

/// A ledger with a bit of everything: payments of all kinds, refunds, holds, offers, premiums, a
/// transfer in progress, a closed month that was advanced and partly paid, bookings, moves and applications.
static CONSISTENT: LazyLock<Stage> = LazyLock::new(|| {
    let mut stage = Stage::new();
    let commands = "at 2026-02-10 08:00
        world
        insure B resident zhengzhou 0
        insure D1 employee suzhou 30000
        insure D2 employee hefei 30000
        insure D3 employee suzhou 5000
        insure M employee suzhou 4000
        relate R1 D1 B parent 10000
        relate R2 D2 B parent 5000
        set-quota relation=R2 amount=100 expiry=+90d
        adjust-prepayment province=32 size=900000
        fund-prepayment province=32 amount=3000
        settle as=P0 beneficiary=B institution=pharmacy amount=4000
        at 2026-03-02 08:00
        close-period month=2026-02
        confirm-clearing month=2026-02 payer=suzhou payee=zhengzhou amount=4000 by=32
        confirm-clearing month=2026-02 payer=suzhou payee=zhengzhou amount=4000 by=41
        pay-clearing month=2026-02 payer=suzhou payee=zhengzhou amount=2500
        propose-relation as=R3 donor=D2 beneficiary=D1 kinship=sibling
        settle as=P beneficiary=B institution=pharmacy amount=16000
        settle as=Q beneficiary=D1 institution=hospital amount=700 bill=B7
        refund as=F payment=P amount=7000
        relate R4 D3 B parent 2000
        authorise-spend as=H beneficiary=B institution=hospital amount=500
        authorise-spend as=H0 beneficiary=D1 institution=hospital amount=50
        confirm-spend hold=H0 amount=30
        pay-premium as=Y beneficiary=B premium=resident year=2026 amount=300
        insure W employee suzhou 5000
        settle as=V beneficiary=W institution=hospital amount=900
        set-insurance-status person=W status=stopped
        apply-transfer as=U person=W to=hefei
        accept-transfer case=U
        send-transfer case=U
        refund payment=V amount=60
        receive-transfer case=U
        complete-transfer as=E case=U
        set-policy effective=now offers=yes
        set-quota as=O relation=R4 amount=400
        set-insurance-status person=M status=stopped
        apply-transfer as=T person=M to=zhengzhou
        accept-transfer case=T
        send-transfer case=T
        activate-rules level=5
        insure K employee luoyang 0
        book-credit as=K1 person=K amount=900 kind=opening-balance reference=K-1
        move-within-province as=K2 person=K to=zhengzhou
        debit-account as=K3 person=K amount=200 reason=correction reference=K-3
        move-within-province as=K4 person=K to=luoyang
        relate R5 K D3 sibling 0
        set-account-keeping province=41 outside=yes
        set-quota as=A relation=R5 amount=70
        set-quota as=A0 relation=R5 amount=80
        fund-application as=K5 application=A0 reference=K-5";
    for line in commands.lines().map(str::trim) {
        stage.run(&[line]).unwrap_or_else(|error| panic!("{line}: {error}"));
    }
    stage
});

/// The audit of the correct state after a change.
fn audit_after(change: impl FnOnce(&mut State)) -> Audit {
    let mut state = CONSISTENT.state.clone();
    change(&mut state);
    audit(&state)
}

/// Damages the correct state in one place. The audit must name this invariant.
#[track_caller]
fn assert_detected(invariant: Invariant, change: impl FnOnce(&mut State)) {
    let found = audit_after(change);
    assert!(
        found.findings.iter().any(|finding| finding.invariant == invariant),
        "{invariant:?} holds:\n{found}"
    );
}

macro_rules! records {
    ($($name:ident $id:ident in $table:ident: $record:ty,)*) => {$(
        /// The record with this name on the stage.
        fn $name<'a>(state: &'a mut State, name: &str) -> &'a mut $record {
            let no = state.$table.find($id(CONSISTENT.named[name])).expect("the record is there");
            &mut state.$table[no]
        }
    )*};
}

records! {
    relation RelationId in relations: RelationRecord,
    offer OfferId in offers: OfferRecord,
    hold HoldId in holds: HoldRecord,
    payment PaymentId in payments: PaymentRecord,
    refund RefundId in refunds: RefundRecord,
    case CaseId in cases: CaseRecord,
    application ApplicationId in applications: ApplicationRecord,
    moved identity in moves: MoveRecord,
}

/// The booking that the transaction with this name has made.
fn booking<'a>(state: &'a mut State, name: &str) -> &'a mut BookingRecord {
    let no = state.bookings.numbers().find(|no| state.bookings[*no].position == CONSISTENT.named[name]);
    &mut state.bookings[no.expect("it was booked")]
}

fn insured<'a>(state: &'a mut State, name: &str) -> &'a mut PersonRecord {
    let no = state.persons.find(person(name)).expect("enrolled");
    &mut state.persons[no]
}

/// The account of D1, who is a donor.
fn account(state: &mut State) -> &mut Account {
    insured(state, "D1").account.as_mut().expect("310")
}

/// The debt of Suzhou to Zhengzhou for payments at pharmacies.
fn debt(state: &mut State, month: u8) -> &mut ObligationRecord {
    &mut state.obligations.get_or_default(line(month))[Use::Pharmacy as usize - 1]
}

fn line(month: u8) -> (Month, Area, Area) {
    (Month { year: 2026, month }, area(320_500), area(410_100))
}

fn area(code: u32) -> Area {
    Area::new(code).expect("an area")
}

fn fen(amount: u64) -> Fen {
    Fen::new(amount).expect("an amount")
}

#[test]
fn a_sound_state_is_clean_and_everything_was_counted() {
    let audit = audit_after(|_| {});
    assert!(audit.is_clean(), "{audit}");
    for (invariant, number) in &audit.checks {
        assert!(*number > 0, "nothing was checked for {invariant:?}:\n{audit}");
    }
    assert!(ledger::audit(&State::new()).is_clean());
}

#[test]
fn money_from_nowhere_is_found() {
    assert_detected(Conservation, |state| account(state).available = fen(20_000));
    assert_detected(Conservation, |state| account(state).credited = fen(30_001));
    assert_detected(Conservation, |state| account(state).paid_out = fen(1));
    assert_detected(Reserved, |state| account(state).reserved = fen(9));
    assert_detected(Reserved, |state| account(state).held = fen(9));
    assert_detected(Reserved, |state| account(state).offers += 1);
    assert_detected(Reserved, |state| insured(state, "D1").holds += 1);
    assert_detected(OwnSpend, |state| insured(state, "D1").account = None);
    assert_detected(OnePair, |state| insured(state, "D1").insurance = Insurance::Resident);
}

#[test]
fn a_bill_that_is_paid_twice_or_not_known_as_paid_is_found() {
    assert_detected(OneEffect, |state| payment(state, "V").invoice = payment(state, "Q").invoice.clone());
    assert_detected(OneEffect, |state| {
        let bill = state.invoices.numbers().next().expect("a bill");
        state.invoices[bill].billed = None;
    });
}

#[test]
fn a_damaged_booking_or_debit_is_found() {
    fn debited(state: &mut State) -> &mut Account {
        insured(state, "K").account.as_mut().expect("310")
    }
    assert_detected(Conservation, |state| debited(state).debited = None);
    // The account still adds up, but no booking shows the debit.
    assert_detected(Conservation, |state| {
        debited(state).debited = Some(fen(201));
        debited(state).available = fen(699);
    });
    assert_detected(Conservation, |state| booking(state, "K3").amount = fen(199));
    assert_detected(Conservation, |state| booking(state, "K3").booked = Booked::Funding);
    assert_detected(Conservation, |state| booking(state, "K1").amount = fen(901));
    assert_detected(Conservation, |state| booking(state, "K5").amount = fen(81));
    assert_detected(Attributable, |state| booking(state, "K1").amount = Fen::ZERO);
    assert_detected(Attributable, |state| booking(state, "K1").at = Stamp(9));
    assert_detected(Attributable, |state| booking(state, "K1").person = relation(state, "R1").donor);
    assert_detected(Attributable, |state| booking(state, "K3").position = CONSISTENT.named["K1"]);
}

#[test]
fn a_damaged_application_is_found() {
    assert_detected(OneEffect, |state| {
        application(state, "A").relation =
            state.relations.find(RelationId(CONSISTENT.named["R3"])).expect("proposed")
    });
    assert_detected(Attributable, |state| application(state, "A").amount = Fen::ZERO);
    assert_detected(Attributable, |state| application(state, "A0").made = Stamp(9));
    assert_detected(Attributable, |state| application(state, "A0").lapses = Stamp(9));
}

#[test]
fn a_damaged_move_is_found() {
    assert_detected(OneEffect, |state| moved(state, "K4").previous = None);
    assert_detected(OneEffect, |state| moved(state, "K2").person = relation(state, "R1").donor);
    assert_detected(OneEffect, |state| insured(state, "K").moved = moved(state, "K4").previous);
    assert_detected(OneEffect, |state| insured(state, "K").moved = None);
    assert_detected(Attributable, |state| moved(state, "K2").left.account = area(320_500));
    // A history that runs in a circle must not keep the audit from ending.
    assert_detected(OneEffect, |state| moved(state, "K2").previous = insured(state, "K").moved);
}

#[test]
fn a_relation_that_does_not_add_up_is_found() {
    assert_detected(Limit, |state| relation(state, "R1").limit = fen(1));
    assert_detected(Limit, |state| relation(state, "R1").raised = None);
    assert_detected(Limit, |state| {
        let record = relation(state, "R1");
        record.used = fen(8_000);
        record.limit = record.used.checked_add(record.unused).expect("small");
    });
    assert_detected(OnePair, |state| {
        relation(state, "R1").state = RelationState::Released { cause: ReleaseCause::Donor };
    });
    assert_detected(OnePair, |state| relation(state, "R1").sequence = 77);
    assert_detected(OnePair, |state| {
        let record = relation(state, "R1");
        record.beneficiary = record.donor;
    });
    assert_detected(Conservation, |state| relation(state, "R1").donor = relation(state, "R2").donor);
    assert_detected(Openness, |state| relation(state, "R1").raised = Some(Stamp(5)));
    assert_detected(OnePair, |state| _ = insured(state, "B").donors.pop());
    assert_detected(OnePair, |state| {
        let donors = &mut insured(state, "B").donors;
        donors.push(donors[0]);
    });
}

/// A record differs from the indexes that were updated when it changed.
#[test]
fn an_index_that_does_not_fit_its_records_is_found() {
    type Change = fn(&mut State);
    let changes: [(&[&str], Change); 8] = [
        (&["obligations_by_pair"], |state| _ = state.obligations.get_or_default(line(4))),
        (&["relations_by_donor", "proposals_by_beneficiary", "proposals_by_deadline"], |state| {
            relation(state, "R3").state = RelationState::Closed
        }),
        (&["quotas_by_expiry"], |state| relation(state, "R2").expires = Some(Stamp(9))),
        (&["offers_by_return", "offers_by_donor"], |state| offer(state, "O").returns = Stamp(9)),
        (&["applications_by_deadline", "applications_by_relation"], |state| {
            application(state, "A").state = ApplicationState::Lapsed
        }),
        (&["holds_by_expiry"], |state| hold(state, "H").expires = Stamp(9)),
        (&["transfers_by_deadline"], |state| case(state, "T").overdue = [true, true]),
        (&["persons_releasing"], |state| insured(state, "D3").releasing = Some(ReleaseCause::Death)),
    ];
    for (indexes, change) in changes {
        let found = audit_after(change);
        for index in indexes {
            let index_text = format!("{index:?}");
            assert!(found.findings.iter().any(|finding| finding.record == index_text), "{index}:\n{found}");
        }
    }
}

#[test]
fn a_settlement_that_does_not_add_up_is_found() {
    assert_detected(Split, |state| payment(state, "P").cash = fen(999));
    assert_detected(Split, |state| payment(state, "P").legs[0].amount = Fen::ZERO);
    assert_detected(Refunds, |state| payment(state, "P").cash_refunded = fen(1_001));
    assert_detected(Refunds, |state| payment(state, "P").legs[0].refunded = fen(1));
    assert_detected(Conservation, |state| payment(state, "P").legs[1].refunded = fen(1));
    assert_detected(Limit, |state| payment(state, "P").legs[1].amount = fen(1));
    assert_detected(Obligations, |state| payment(state, "P").legs[1].amount = fen(1));
    assert_detected(Uses, |state| payment(state, "P").usage = Use::Institution);
    assert_detected(Attributable, |state| payment(state, "P").at = Stamp(u64::MAX));
    assert_detected(Openness, |state| payment(state, "P").legs[0].area = area(370_100)); // Jinan was never open
    assert_detected(OwnSpend, |state| {
        let other = state.relations.find(RelationId(CONSISTENT.named["R3"])).expect("proposed");
        payment(state, "P").legs[0].relation = other;
    });
    assert_detected(Uses, |state| payment(state, "Y").usage = Use::CarePremium);
    assert_detected(Uses, |state| payment(state, "Y").payee = Payee::Premium(Premium::Resident, 2027));
}

#[test]
fn what_is_held_offered_or_given_back_wrongly_is_found() {
    assert_detected(Split, |state| hold(state, "H").cash = fen(77));
    assert_detected(Limit, |state| hold(state, "H").state = HoldState::Voided);
    assert_detected(Reserved, |state| hold(state, "H").legs.clear());
    assert_detected(Reserved, |state| hold(state, "H0").state = HoldState::Held);
    assert_detected(OneEffect, |state| hold(state, "H0").beneficiary = payment(state, "P").beneficiary);
    assert_detected(OneEffect, |state| offer(state, "O").state = OfferState::Returned);
    assert_detected(Reserved, |state| offer(state, "O").amount = fen(399));
    assert_detected(Attributable, |state| offer(state, "O").made = Stamp(9));
    assert_detected(Refunds, |state| refund(state, "F").amount = fen(1));
    assert_detected(Refunds, |state| refund(state, "F").legs[0].amount = fen(1));
    assert_detected(Limit, |state| refund(state, "F").legs[0].to = Destination::Account(area(320_500)));
    assert_detected(Obligations, |state| refund(state, "F").legs[0].to = Destination::Quota(area(110_000)));
    assert_detected(OneEffect, |state| refund(state, "F").undoes = state.refunds.numbers().next());
    assert_detected(Attributable, |state| refund(state, "F").legs[0].place = 9);
    assert_detected(Refunds, |state| {
        refund(state, "F").payment = state.payments.numbers().next().expect("paid")
    });
}

#[test]
fn a_mark_that_does_not_fit_its_record_is_found() {
    let at = Some(CONSISTENT.named["R1"]);
    assert_detected(OnePair, |state| {
        insured(state, "M").life =
            Some(Box::new(OptionalDetails { provisional: at, ..OptionalDetails::default() }));
    });
    assert_detected(OnePair, |state| {
        let resident = state.persons.numbers().find(|person| state.persons[*person].account.is_none());
        state.persons[resident.expect("a resident")].life =
            Some(Box::new(OptionalDetails { uncovered: at, ..OptionalDetails::default() }));
    });
    assert_detected(NoSurvivors, |state| {
        let limits = DirectLimits::default();
        relation(state, "R5").direct =
            Some(Box::new(Direct { limits, month: state.month, spent: fen(0), others: None, bounds: None }));
        state.provinces.get_or_default(area(410_100).province()).direct_sweep = Some(DirectAidSweep::Done);
    });
}

#[test]
fn an_inconsistent_person_or_transfer_is_found() {
    assert_detected(Cases, |state| insured(state, "M").transfer = None);
    assert_detected(Cases, |state| insured(state, "M").account.as_mut().expect("310").available = fen(4_000));
    assert_detected(Cases, |state| account(state).area = area(410_100));
    assert_detected(NoSurvivors, |state| insured(state, "D1").status = InsuranceStatus::Deceased);
    assert_detected(Cases, |state| case(state, "T").state = CaseState::Completed);
    assert_detected(Cases, |state| case(state, "T").state = CaseState::Received);
    assert_detected(Cases, |state| case(state, "T").due = None);
    assert_detected(Conservation, |state| case(state, "T").balance = fen(3_999));
}

#[test]
fn areas_that_owe_something_else_are_found() {
    let posted = CONSISTENT.named["E"];
    assert_detected(Obligations, |state| debt(state, 3).charged = Sum::ZERO);
    assert_detected(Obligations, |state| debt(state, 3).refunded = Sum::new(1));
    assert_detected(Obligations, |state| {
        let (_, _, amount) = &mut state.portability.get_mut(posted).expect("posted").lines[0];
        *amount = fen(61);
    });
    assert_detected(Obligations, |state| state.portability.get_mut(posted).expect("posted").lines.clear());
    assert_detected(Obligations, |state| state.portability.get_mut(posted).expect("posted").at = Stamp(9));
    assert_detected(Statistics, |state| {
        let tally = state.tallies.numbers().next().expect("a tally");
        state.tallies[tally].count += 1;
    });
    assert_detected(Statistics, |state| {
        let tally = state.tallies.numbers().next().expect("a tally");
        state.tallies[tally].paid = Sum::ZERO;
    });
}

#[test]
fn a_closed_month_that_changed_is_found() {
    let february = line(2).0;
    let jiangsu = Province::new(32).expect("Jiangsu");
    assert_detected(Closed, |state| debt(state, 2).charged = Sum::new(4_001));
    assert_detected(Closed, |state| state.lines.get_or_default(line(2)).amount = Sum::new(4_001));
    assert_detected(Closed, |state| state.lines.get_or_default(line(2)).paid = Sum::new(4_001));
    assert_detected(Closed, |state| state.lines.get_or_default(line(2)).refilled = Sum::new(2_000));
    assert_detected(Positions, |state| state.lines.get_or_default(line(2)).advanced = Sum::new(3_001));
    assert_detected(Closed, |state| state.periods.get_mut(february).expect("closed").lines = 2);
    assert_detected(Closed, |state| {
        state.periods.get_mut(february).expect("closed").digest = Default::default()
    });
    assert_detected(Positions, |state| {
        state.periods.get_mut(february).expect("closed").provinces.truncate(1)
    });
    assert_detected(Positions, |state| state.funds.get_or_default(jiangsu).balance = fen(1));
    assert_detected(Positions, |state| state.usages.set((february, jiangsu), Sum::ZERO));
}

/// Other records still refer to records that were removed.
#[test]
fn a_record_that_is_gone_is_found() {
    macro_rules! gone {
        ($($table:ident: $invariant:ident,)*) => {$(
            let key = CONSISTENT.state.$table.iter().next().expect("a record").0.to_owned();
            assert_detected($invariant, |state| state.$table.remove(key));
        )*};
    }
    gone! {
        areas: Openness,
        premiums: Uses,
        periods: Closed,
        lines: Closed,
        funds: Positions,
        usages: Positions,
        portability: Obligations,
    }
}

#[test]
fn a_request_with_two_effects_is_found() {
    let mut later = CONSISTENT.clone();
    let before: Vec<_> = later.state.requests.iter().map(|(id, _)| *id).collect();
    assert_detected(OneEffect, |state| {
        let first = state.requests.get(before[0]).expect("remembered").clone();
        state.requests.set(before[1], first);
    });
    // This is the answer to a payment that this state does not have.
    later.run(&["settle beneficiary=B institution=pharmacy amount=1"]).expect("valid commands");
    let (id, settled) =
        later.state.requests.iter().find(|(id, _)| !before.contains(id)).expect("the new one");
    assert_detected(OneEffect, |state| state.requests.set(*id, settled.clone()));
}

#[test]
fn damage_to_corrections_is_found() {
    let mut later = CONSISTENT.clone();
    for line in [
        "insure X employee suzhou 0",
        "replace-id person=X new-id=D1",
        "replace-id person=D2 new-id=E2",
        "register-death person=W",
        "register-institution institution=H41030000009 kind=hospital area=luoyang wallet-open=yes",
        "replace-institution institution=hospital successor=H41030000009 by=41",
        "merge-area area=zhengzhou pool=luoyang month=2026-04",
    ] {
        later.run(&[&format!("quietly {line}")]).unwrap_or_else(|error| panic!("{line}: {error}"));
    }
    assert!(audit(&later.state).is_clean());
    let assert_detected_later = |invariant, change: &dyn Fn(&mut State)| {
        assert_detected(invariant, |state| {
            *state = later.state.clone();
            change(state);
        });
    };
    assert_detected_later(OnePair, &|state| insured(state, "D2").life = None);
    assert_detected_later(OnePair, &|state| insured(state, "D1").life = None);
    assert_detected_later(NoSurvivors, &|state| insured(state, "X").holds = 1);
    assert_detected_later(OnePair, &|state| insured(state, "W").status = InsuranceStatus::Stopped);
    assert_detected_later(OnePair, &|state| {
        let has_successor = |no: &_| state.institutions[*no].successor().is_some();
        let old = state.institutions.numbers().find(has_successor).expect("it was replaced");
        state.institutions[old].lineage = None;
    });
    assert_detected_later(Attributable, &|state| {
        let (area, merger) =
            state.mergers.iter().map(|(area, merger)| (*area, *merger)).next().expect("merged");
        state.mergers.set(area, MergerRecord { pool: area, ..merger });
    });
}

/// Findings show no whole id (rule `person-privacy`).
#[test]
fn persons_print_masked() {
    let found = audit_after(|state| account(state).available = fen(1));
    assert!(!found.is_clean());
    assert!(!found.to_string().contains("4431"), "a person's id in clear:\n{found}"); // "D1"
    assert!(!found.to_string().contains("[68, 49"), "a person's id in clear:\n{found}");
}

#[test]
fn a_debt_must_match_its_bill_and_its_changes() {
    let mut stage = CONSISTENT.clone();
    let commands = [
        "activate-rules level=10",
        "recover as=X payment=P amount=100",
        "wait 8d",
        "withdraw-recovery recovery=X",
    ];
    stage.run(&commands).expect("commands");
    let payment = stage.state.payments.find(PaymentId(stage.named["P"])).expect("a payment");
    let debt = *stage.state.debts.get(payment).expect("a debt");
    let position = *stage.state.debt_changes.iter().next().expect("a change").0;

    let mut unbooked = stage.state.clone();
    unbooked.debt_changes.remove(position);
    stage.state.debts.set(payment, ledger::state::DebtRecord { waived: debt.owed, ..debt });
    for damaged in [unbooked, stage.state] {
        let found = audit(&damaged);
        assert!(found.findings.iter().any(|finding| finding.invariant == OnePair), "{found}");
    }
}
