//! Later ids, and persons who were enrolled twice. The model knows everybody by the first id, so it
//! translates each request when it arrives, and each event when it leaves.

use super::relations::MAX_RELEASES_PER_STEP;
use super::retention::Retained;
use super::wrong_ids::UndoneJoin;
use super::{Model, Pocket, Reasons, RelationPhase, RuleResult, level};
use ledger::command::{InsuranceStatus, Party, Termination};
use ledger::decision::ReleaseCause;
use ledger::rules::*;
use ledger::state::{Death, LostId};
use ledger::{Call, Caller, Day, Event, Fen, Person, Position, Refusal, Transaction};

/// The most changes of id and joined records of one person.
pub(super) const MAX_ID_CHANGES: usize = 32;

/// The facts that few persons have, such as former ids and a death.
#[derive(Clone, Default)]
pub struct LifeFacts {
    /// True after a move from level 9 on.
    pub has_moved_at_level_9: bool,
    pub ids: Vec<(Position, Person)>,
    pub joined: Vec<Person>,
    pub joined_to: Option<(Position, Person)>,
    pub termination: Option<Termination>,
    pub death: Option<Death>,
    pub uncovered: Option<Position>,
    pub provisional: Option<Position>,
    /// The days before the last one with a raise, as far as the ledger keeps their counts.
    pub days: Vec<Day>,
    pub retained: Vec<Retained>,
    /// The id of the enrolment, if the model knows the person by a stand-in.
    pub enrolled_as: Option<Person>,
    /// True if the id by which the model knows the person may lead elsewhere.
    pub is_key_freed: bool,
    pub lost: Vec<LostId>,
    pub undone_joins: Vec<UndoneJoin>,
    pub gap_since: Option<ledger::Stamp>,
    pub account_stop: Option<ledger::state::Suspension>,
}

/// Replaces each person that a caller and a call name, except for the ids that `ReplaceId` and `FreeId` give
/// and take.
pub fn map_persons(caller: &mut Caller, call: &mut Call, replace: impl Fn(Person) -> Person) {
    let mut named: Vec<&mut Person> = match call {
        Call::EnrolPerson(EnrolPerson { person, .. })
        | Call::CreditAccount(CreditAccount { person, .. })
        | Call::BookCredit(BookCredit { person, .. })
        | Call::DebitAccount(DebitAccount { person, .. })
        | Call::ActivateWallet(ActivateWallet { person })
        | Call::DeactivateWallet(DeactivateWallet { person })
        | Call::SetPriority(SetPriority { beneficiary: person, .. })
        | Call::ReviseBill(ReviseBill { beneficiary: person, .. })
        | Call::PayPremium(PayPremium { beneficiary: person, .. })
        | Call::SetInsuranceStatus(SetInsuranceStatus { person, .. })
        | Call::SetRetired(SetRetired { person, .. })
        | Call::SetCoverage(SetCoverage { person, .. })
        | Call::TerminateInsurance(TerminateInsurance { person, .. })
        | Call::RegisterDeath(RegisterDeath { person })
        | Call::DateDeath(DateDeath { person, .. })
        | Call::RevokeDeath(RevokeDeath { person, .. })
        | Call::Payout(Payout { person, .. })
        | Call::ReturnPayout(ReturnPayout { person, .. })
        | Call::MoveWithinProvince(MoveWithinProvince { person, .. })
        | Call::ApplyTransfer(ApplyTransfer { person, .. })
        | Call::ReplaceId(ReplaceId { person, .. })
        | Call::UndoJoin(UndoJoin { person, .. })
        | Call::Suspend(Suspend { party: Party::Person(person), .. })
        | Call::LiftSuspension(LiftSuspension { party: Party::Person(person), .. }) => vec![person],
        Call::ProposeRelation(ProposeRelation { donor, beneficiary, .. })
        | Call::ImportRelation(ImportRelation { donor, beneficiary, .. }) => vec![donor, beneficiary],
        Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)) => {
            vec![&mut spend.beneficiary, &mut spend.credential.holder]
        }
        _ => vec![],
    };
    if let Caller::Person(person) = caller {
        named.push(person);
    }
    for person in named {
        *person = replace(*person);
    }
}

impl Model {
    /// The first id of the record that stands for this one. An unknown id stays.
    pub fn first_id(&self, id: Person) -> Person {
        self.persons
            .get(&id)
            .and_then(|insured| insured.life.joined_to)
            .map_or(id, |(_, other)| self.first_id(other))
    }

    /// The id that a person has now.
    pub fn current_id(&self, id: Person) -> Person {
        let id = self.first_id(id);
        if self.persons.contains_key(&id) { *self.ids_given(id).last().expect("the first one") } else { id }
    }

    pub(super) fn with_first_ids(&self, transaction: &Transaction) -> (Caller, Call) {
        let mut caller = transaction.caller;
        let mut call = transaction.call.clone();
        let keys = self.keys(transaction);
        map_persons(&mut caller, &mut call, |id| keys[&id]);
        (caller, call)
    }

    pub(super) fn use_current_ids(&self, event: &mut Event) {
        use Event::*;
        let named = match event {
            RelationProposed { donor, beneficiary, .. } => vec![donor, beneficiary],
            QuotaReturned { donor, .. } | ApplicationMade { donor, .. } | QuotaFunded { donor, .. } => {
                vec![donor]
            }
            PrioritySet { beneficiary } => vec![beneficiary],
            Suspended { party: Party::Person(person), .. }
            | SuspensionLifted { party: Party::Person(person), .. } => vec![person],
            PersonEnrolled { person, .. } | PersonMoved { person, .. } | TransferApplied { person, .. } => {
                vec![person]
            }
            AccountCredited { person, .. } | CreditBooked { person, .. } | AccountDebited { person, .. } => {
                vec![person]
            }
            PaidOut { person, .. } | PayoutReturned { person, .. } | RetiredSet { person, .. } => {
                vec![person]
            }
            WalletActivated { person } | WalletDeactivated { person } | ReleasesUnderWay { person } => {
                vec![person]
            }
            CoverageSet { person, .. } | RetentionEnded { person, .. } | EnrolledProvisionally { person } => {
                vec![person]
            }
            InsuranceStatusSet { person, .. } | InsuranceTerminated { person } => vec![person],
            DeathRegistered { person } | DeathDated { person, .. } | DeathRevoked { person, .. } => {
                vec![person]
            }
            _ => vec![],
        };
        for person in named {
            *person = self.current_id(*person);
        }
    }

    /// True if nothing would be lost if this record ended.
    pub fn is_idle(&self, id: Person) -> bool {
        let insured = self.insured(id);
        let relations = self.open_relations(id);
        let has_open_relation = relations.iter().any(|id| {
            self.relations[id].phase == RelationPhase::Active || self.is_pending(&self.relations[id])
        });
        let is_busy = insured.transfer.is_some() || insured.releasing.is_some() || self.has_open_hold(id);
        !self.has_money(id) && !is_busy && !has_open_relation && relations.len() <= MAX_RELEASES_PER_STEP
    }

    /// True if a record may be joined to another one: it is idle, and its insurance is not the better one.
    fn can_end_in(&self, absorbed: Person, survivor: Person) -> bool {
        let has = |id, status| self.insured(id).status == status;
        let is_over = |id| !self.insured(id).is_insured();
        let is_better = !is_over(absorbed) && is_over(survivor)
            || !is_over(absorbed)
                && !has(absorbed, InsuranceStatus::Stopped)
                && has(survivor, InsuranceStatus::Stopped);
        self.is_idle(absorbed) && !(is_better && self.rule_level >= level::JOIN_KEEPS_INSURANCE)
    }

    pub(super) fn replace_id(&mut self, at: Position, caller: &Caller, params: &ReplaceId) -> RuleResult {
        let &ReplaceId { person, new_id, file } = params;
        if !self.persons.contains_key(&person) {
            return Err(Refusal::PersonUnknown);
        }
        let former = self.current_id(person);
        let other = self.leads_to(new_id);
        let joined = other != person && self.persons.contains_key(&other);
        let changes = |id| {
            let life = &self.insured(id).life;
            life.ids.len() + life.joined.len() + life.undone_joins.len()
        };
        let mut reasons = Reasons::new();
        reasons.add_if(former == new_id, Refusal::StatusUnchanged);
        reasons.add_if(
            changes(person) + if joined { changes(other) } else { 0 } >= MAX_ID_CHANGES,
            Refusal::IdsFull,
        );
        let mut events = vec![];
        if joined {
            if self.current_id(other) != new_id || *caller != Caller::National && !self.insures(caller, other)
            {
                return Err(Refusal::PersonEnrolled);
            }
            let (absorbed, survivor) =
                if self.can_end_in(other, person) { (other, person) } else { (person, other) };
            let is_dead = |id| self.insured(id).status == InsuranceStatus::Deceased;
            reasons.add_if(is_dead(absorbed) || is_dead(survivor), Refusal::PersonDeceased);
            reasons.add_if(!self.can_end_in(absorbed, survivor), Refusal::BothIdsInUse);
            reasons.add_if(
                self.credited(absorbed) + self.credited(survivor) > Fen::MAX.get(),
                Refusal::AmountOverflow,
            );
            reasons.add_if(self.insured(absorbed).is_suspended(), Refusal::PersonSuspended);
            reasons.check()?;
            events = self.join(at, absorbed, survivor);
        } else {
            reasons.check()?;
            if other != person {
                self.give_id(new_id, person);
            }
        }
        if self.current_id(person) != new_id {
            self.insured_mut(self.first_id(person)).life.ids.push((at, new_id));
        }
        events.push(Event::IdReplaced { person: new_id, former, joined, file });
        Ok(events)
    }

    fn join(&mut self, at: Position, absorbed: Person, survivor: Person) -> Vec<Event> {
        let mut events = self.sweep_holds_of(absorbed);
        events.extend(self.release_all(absorbed, ReleaseCause::InsuranceChange));
        self.move_money(self.credited(absorbed), Pocket::Income(survivor), Pocket::Income(absorbed));
        self.move_all(Pocket::PaidOut(absorbed), Pocket::PaidOut(survivor));
        self.move_all(Pocket::Debited(absorbed), Pocket::Debited(survivor));
        let ended = self.insured_mut(absorbed);
        ended.life.joined_to = Some((at, survivor));
        // The count of the last day with a raise ends with the account. Day 0 stands for none.
        if let Some(&last) = ended.raises.last() {
            ended.raises.retain(|day| *day != last && *day != Day(0));
            ended.raises.push(Day(0));
        }
        let ended = ended.clone();
        let insured = self.insured_mut(survivor);
        insured.life.joined.push(absorbed);
        insured.life.joined.extend(ended.life.joined);
        insured.account = insured.account.or(ended.account);
        insured.recorded_areas.account = insured.recorded_areas.account.or(ended.recorded_areas.account);
        events
    }
}
