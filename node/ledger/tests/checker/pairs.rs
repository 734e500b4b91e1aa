//! The relations that a transaction has touched, and the transaction types that can follow one another on a
//! relation.

use crate::model::Model;
use crate::random::TransactionType;
use ledger::command::Party;
use ledger::decision::{LegPaid, LegRefunded, ReleaseCause};
use ledger::rules::*;
use ledger::{Call, Event, Person, RelationId};

/// The transaction type as which a call counts in pairs. Those of later levels do to a relation what an older
/// one does, or count as none.
pub fn equivalent_transaction_type(call: &Call) -> TransactionType {
    match call {
        Call::BookCredit(_) | Call::DebitAccount(_) => TransactionType::CreditAccount,
        Call::FundQuota(FundQuota { imported: true, .. }) => TransactionType::ImportQuota,
        Call::FundQuota(_) | Call::FundApplication(_) => TransactionType::SetQuota,
        Call::Recover(_) => TransactionType::Refund,
        Call::RecallImport(_) => TransactionType::ReduceQuota,
        Call::ImportRelation(_)
        | Call::DeclineApplication(_)
        | Call::ReplaceId(_)
        | Call::FreeId(_)
        | Call::UndoJoin(_)
        | Call::SetCoverage(_)
        | Call::ReviseBill(_)
        | Call::WithdrawRecovery(_)
        | Call::TrackCancellation(_) => TransactionType::Plain,
        _ => TransactionType::of(call),
    }
}

/// The relations that a transaction has changed, or whose parties it has changed.
pub fn touched_relations(model: &Model, call: &Call, events: &[Event]) -> Vec<RelationId> {
    let mut found: Vec<RelationId> = vec![];
    let moves = matches!(call, Call::EnrolPerson(_) | Call::MoveWithinProvince(_) | Call::ApplyTransfer(_));
    // A move may release an expired hold that has other donors, too. That does not count for their relations.
    for event in events.iter().filter(|event| !(moves && matches!(event, Event::HoldReleased { .. }))) {
        collect_relations(event, &mut found);
    }
    // The relations that end because a binding moves a party are those of an enrolment, and count there.
    if matches!(call, Call::ProposeRelation(_))
        && let Some(last) =
            events.iter().rposition(|event| matches!(event, Event::EnrolledProvisionally { .. }))
    {
        found.clear();
        events[last..].iter().for_each(|event| collect_relations(event, &mut found));
    }
    // Direct aid that a changeover has ended may go at any point of its life, so that counts for no pair.
    for event in events {
        if let Event::RelationReleased { relation, cause: ReleaseCause::Changeover, .. } = event {
            found.retain(|other| other != relation);
        }
    }
    if let Some(person) = person(model, call).map(|id| model.leads_to(id)) {
        // The transfer of an account that was left behind does not concern the aid that its owner receives.
        let only_gives = model.rule_level >= ledger::level::INSURER_TABLE
            && matches!(
                call,
                Call::ApplyTransfer(_)
                    | Call::AcceptTransfer(_)
                    | Call::SendTransfer(_)
                    | Call::ReceiveTransfer(_)
                    | Call::CompleteTransfer(_)
                    | Call::AbandonTransfer(_)
                    | Call::FailTransfer(_)
            );
        let relations = model.relations.iter().rev().filter(|(_, relation)| {
            relation.donor == person || relation.beneficiary == person && !only_gives
        });
        found.extend(relations.take(12).map(|(id, _)| *id));
    }
    if let Call::SetPriority(SetPriority { beneficiary, .. }) = call {
        let donors = model.donors(model.leads_to(*beneficiary)).into_iter();
        found.extend(donors.filter(|id| model.is_active(&model.relations[id])));
    }
    found.sort();
    found.dedup();
    found
}

fn collect_relations(event: &Event, found: &mut Vec<RelationId>) {
    let mut paid = |legs: &[LegPaid]| found.extend(legs.iter().map(|leg| leg.relation));
    match event {
        Event::SpendAuthorised { legs, .. } | Event::Settled { legs, .. } => paid(legs),
        Event::HoldReleased { legs, .. }
        | Event::Refunded { legs, .. }
        | Event::RefundUndone { legs, .. } => {
            let legs: &[LegRefunded] = legs;
            found.extend(legs.iter().map(|leg| leg.relation));
        }
        Event::RelationProposed { relation, .. }
        | Event::RelationAccepted { relation, .. }
        | Event::RelationDeclined { relation }
        | Event::ProposalLapsed { relation }
        | Event::QuotaSet { relation, .. }
        | Event::OfferMade { relation, .. }
        | Event::OfferAccepted { relation, .. }
        | Event::OfferDeclined { relation, .. }
        | Event::OfferReturned { relation, .. }
        | Event::QuotaExpired { relation, .. }
        | Event::QuotaReduced { relation, .. }
        | Event::QuotaImported { relation, .. }
        | Event::DirectLimitsSet { relation }
        | Event::RelationReleased { relation, .. } => found.push(*relation),
        _ => {}
    }
}

/// The person whose status or account a call changes.
fn person(model: &Model, call: &Call) -> Option<Person> {
    match call {
        Call::CreditAccount(CreditAccount { person, .. })
        | Call::BookCredit(BookCredit { person, .. })
        | Call::DebitAccount(DebitAccount { person, .. })
        | Call::ActivateWallet(ActivateWallet { person })
        | Call::DeactivateWallet(DeactivateWallet { person })
        | Call::EnrolPerson(EnrolPerson { person, .. })
        | Call::SetInsuranceStatus(SetInsuranceStatus { person, .. })
        | Call::SetRetired(SetRetired { person, .. })
        | Call::TerminateInsurance(TerminateInsurance { person, .. })
        | Call::RegisterDeath(RegisterDeath { person })
        | Call::Payout(Payout { person, .. })
        | Call::MoveWithinProvince(MoveWithinProvince { person, .. })
        | Call::ApplyTransfer(ApplyTransfer { person, .. })
        | Call::Suspend(Suspend { party: Party::Person(person), .. })
        | Call::LiftSuspension(LiftSuspension { party: Party::Person(person), .. }) => Some(*person),
        Call::AcceptTransfer(AcceptTransfer { case })
        | Call::SendTransfer(SendTransfer { case })
        | Call::ReceiveTransfer(ReceiveTransfer { case })
        | Call::CompleteTransfer(CompleteTransfer { case })
        | Call::AbandonTransfer(AbandonTransfer { case })
        | Call::FailTransfer(FailTransfer { case }) => {
            model.cases.get(case).map(|case| model.current_id(case.person))
        }
        _ => None,
    }
}

// The states of a relation, one bit each.
const PROPOSED: u8 = 1;
const FRESH: u8 = 2; // accepted, and never given a quota
const FUNDED: u8 = 4;
const RELEASED: u8 = 8;
const CLOSED: u8 = 16;
const UNDRAWN: u8 = 32; // accepted for direct aid, and nothing was spent yet
const DIRECT: u8 = 64;
const ANY: u8 = 127;

/// The states that a relation can have before and after a transaction type, each as a set of the bits above.
struct Transition {
    before: u8,
    after: u8,
}

/// The transition of a transaction type, or none if the transaction type touches no relation.
fn transition(transaction_type: TransactionType) -> Option<Transition> {
    use TransactionType::*;
    let over = RELEASED | CLOSED;
    let alive = FRESH | FUNDED | UNDRAWN | DIRECT;
    let spent = FUNDED | DIRECT | RELEASED;
    let (before, after) = match transaction_type {
        Genesis | RegisterProvince | RegisterArea | SetAreaOpen | SetPolicy | RegisterInstitution
        | SetTariff | SetCalendar | ClosePeriod | ConfirmClearing | DisputeClearing | PayClearing
        | FundPrepayment | AdjustPrepayment | SetTimeBack | SetAreaTerms | SetProvinceTerms
        | ActivateRules | SetAccountKeeping | SetRestrictions | ReportExport | Plain => return None,
        SetPersonKeys | ReportCaughtUp | ReportLostBill | ReportRepeated | ReportSums => return None,
        OrderDisbursement | ReportDisbursement | AdjustDisbursement | NameInstitution => return None,
        DateDeath | RevokeDeath | MoveInstitution | ReplaceInstitution | MergeArea | ReturnPayout
        | RecallClearing | ConfirmRecall | RecallPrepayment => return None,
        // These count as their equivalent transaction types.
        BookCredit | DebitAccount | FundApplication | DeclineApplication | FundQuota | ImportRelation
        | ReplaceId | FreeId | UndoJoin | Recover | RecallImport | TrackCancellation | SetCoverage
        | ReviseBill | WithdrawRecovery => {
            return None;
        }
        // A lapsed proposal is closed when the new one comes. A donor may bind alone.
        ProposeRelation => (PROPOSED, PROPOSED | CLOSED | FRESH | UNDRAWN),
        AcceptRelation => (PROPOSED, FRESH | UNDRAWN),
        DeclineRelation => (PROPOSED, CLOSED),
        SetQuota | ImportQuota => (FRESH | FUNDED, FUNDED),
        SetPriority => (alive, alive),
        AcceptOffer | DeclineOffer | ReduceQuota => (FUNDED, FUNDED),
        SetDirectLimits => (UNDRAWN | DIRECT, UNDRAWN | DIRECT),
        Settle | AuthoriseSpend | PayPremium => (FUNDED | UNDRAWN | DIRECT, FUNDED | DIRECT),
        ConfirmSpend | VoidSpend | Refund | Reverse | ReversePayment => (spent, spent),
        ReleaseRelation => (alive, RELEASED),
        Tick => (PROPOSED | spent, CLOSED | spent),
        CreditAccount | SetInsuranceStatus | SetRetired | Payout | Suspend | LiftSuspension | EnrolPerson
        | MoveWithinProvince | ActivateWallet | DeactivateWallet => (ANY, ANY),
        // If there are many, some proposals wait until a tick drops them.
        TerminateInsurance | RegisterDeath | ApplyTransfer => (ANY, over | PROPOSED),
        AcceptTransfer | AbandonTransfer => (over | PROPOSED, over | PROPOSED),
        SendTransfer => (over | PROPOSED, over),
        ReceiveTransfer | CompleteTransfer | FailTransfer => (over, over),
    };
    Some(Transition { before, after })
}

/// Possible pairs that a run may miss. A closed wallet opens by itself only under policies without offers. So
/// the policy must change while an offer waits. An enrolment passes an open hold only if it confirms a
/// provisional one.
pub const RARE: [(TransactionType, TransactionType); 3] = [
    (TransactionType::DeactivateWallet, TransactionType::AcceptOffer),
    (TransactionType::EnrolPerson, TransactionType::ConfirmSpend),
    (TransactionType::EnrolPerson, TransactionType::VoidSpend),
];

/// True if the second transaction type can be the next one on a relation after the first.
pub fn is_possible(first: TransactionType, second: TransactionType) -> bool {
    use TransactionType::*;
    let Some(Transition { after, .. }) = transition(first) else { return false };
    let Some(Transition { before, .. }) = transition(second) else { return false };
    let steps =
        [AcceptTransfer, SendTransfer, ReceiveTransfer, CompleteTransfer, AbandonTransfer, FailTransfer];
    let late = [ReceiveTransfer, CompleteTransfer, FailTransfer];
    let ends =
        [TerminateInsurance, RegisterDeath, ApplyTransfer, AcceptTransfer, AbandonTransfer, SendTransfer];
    let resolves = [ConfirmSpend, VoidSpend];
    let by_free_parties = [ProposeRelation, AcceptRelation, AcceptOffer, Settle, AuthoriseSpend, PayPremium];
    let never = match (first, second) {
        // Proposals end with the insurance, so nobody can accept them any more.
        (_, ProposeRelation | AcceptRelation) if ends.contains(&first) => true,
        // Persons who move have no open hold.
        (MoveWithinProvince | ApplyTransfer, _) if resolves.contains(&second) => true,
        (_, ConfirmSpend | VoidSpend) if steps.contains(&first) => true,
        // A transfer begins with the end of all relations, so its other steps do not follow on them directly.
        (ReleaseRelation | ConfirmSpend | VoidSpend | ProposeRelation, _) if steps.contains(&second) => true,
        (DeclineRelation | Tick, _) if late.contains(&second) => true,
        // Once the balance is sent, there is nothing left to release or to answer.
        (SendTransfer, Tick | DeclineRelation) => true,
        (_, Tick) if late.contains(&first) => true,
        // A party whom the proposal has enrolled has no wallet yet.
        (ProposeRelation, ActivateWallet) => false,
        // A suspended party can agree to nothing and spend nothing. A closed wallet may open with
        // another relation, but nobody opens an active one.
        (Suspend, _) if by_free_parties.contains(&second) => true,
        (_, LiftSuspension | ActivateWallet) if by_free_parties.contains(&first) => true,
        (SetQuota, ActivateWallet) => true,
        // Quota is imported only once.
        (ImportQuota, ImportQuota) => true,
        _ => false,
    };
    after & before != 0 && !never
}
