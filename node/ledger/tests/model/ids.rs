//! Later ids, and persons who were enrolled twice. The model knows everybody by the first id, so it translates each
//! request when it arrives, and each event when it leaves.

use super::bonds::RELEASES;
use super::{Model, Phase, Pocket, Reasons, RuleResult};
use ledger::command::{InsuranceStatus, Party, Termination};
use ledger::decision::ReleaseCause;
use ledger::rules::*;
use ledger::state::Death;
use ledger::{Call, Caller, Day, Event, Fen, Person, Position, Refusal, Transaction};

/// The most changes of id and joined records of one person.
const CHANGES: usize = 32;

/// The rare facts of a person.
#[derive(Clone, Default)]
pub struct Story {
    pub ids: Vec<(Position, Person)>,
    pub joined: Vec<Person>,
    pub joined_to: Option<(Position, Person)>,
    pub termination: Option<Termination>,
    pub death: Option<Death>,
    /// The days before the last one with a raise, as far as the ledger keeps their counts.
    pub days: Vec<Day>,
}

/// Replaces each person that a caller and a call name. A new id stays.
pub fn each_person(caller: &mut Caller, call: &mut Call, other: impl Fn(Person) -> Person) {
    let mut named: Vec<&mut Person> = match call {
        Call::EnrolPerson(EnrolPerson { person, .. })
        | Call::CreditAccount(CreditAccount { person, .. })
        | Call::BookCredit(BookCredit { person, .. })
        | Call::DebitAccount(DebitAccount { person, .. })
        | Call::ActivateWallet(ActivateWallet { person })
        | Call::DeactivateWallet(DeactivateWallet { person })
        | Call::SetPriority(SetPriority { beneficiary: person, .. })
        | Call::PayPremium(PayPremium { beneficiary: person, .. })
        | Call::SetInsuranceStatus(SetInsuranceStatus { person, .. })
        | Call::SetRetired(SetRetired { person, .. })
        | Call::TerminateInsurance(TerminateInsurance { person, .. })
        | Call::RegisterDeath(RegisterDeath { person })
        | Call::DateDeath(DateDeath { person, .. })
        | Call::RevokeDeath(RevokeDeath { person, .. })
        | Call::Payout(Payout { person, .. })
        | Call::ReturnPayout(ReturnPayout { person, .. })
        | Call::MoveWithinProvince(MoveWithinProvince { person, .. })
        | Call::ApplyTransfer(ApplyTransfer { person, .. })
        | Call::ReplaceId(ReplaceId { person, .. })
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
        *person = other(*person);
    }
}

impl Model {
    /// The first id of the person to whom an id leads. An unknown id stays.
    pub fn whole(&self, id: Person) -> Person {
        let id = self.aliases.get(&id).copied().unwrap_or(id);
        self.people
            .get(&id)
            .and_then(|human| human.story.joined_to)
            .map_or(id, |(_, other)| self.whole(other))
    }

    /// The id that a person has now.
    pub fn present_id(&self, id: Person) -> Person {
        let id = self.whole(id);
        self.people.get(&id).and_then(|human| human.story.ids.last()).map_or(id, |(_, last)| *last)
    }

    pub(super) fn by_first_ids(&self, asked: &Transaction) -> (Caller, Call) {
        let mut caller = asked.caller;
        let mut call = asked.call.clone();
        each_person(&mut caller, &mut call, |id| self.whole(id));
        (caller, call)
    }

    pub(super) fn name_persons(&self, event: &mut Event) {
        use Event::*;
        let named = match event {
            RelationProposed { donor, beneficiary, .. } => vec![donor, beneficiary],
            QuotaReturned { donor, .. } | ApplicationMade { donor, .. } | QuotaFunded { donor, .. } => {
                vec![donor]
            }
            PrioritySet { beneficiary } => vec![beneficiary],
            Suspended { party: Party::Person(person) }
            | SuspensionLifted { party: Party::Person(person) } => vec![person],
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
            InsuranceStatusSet { person, .. } | InsuranceTerminated { person } => vec![person],
            DeathRegistered { person } | DeathDated { person, .. } | DeathRevoked { person, .. } => {
                vec![person]
            }
            _ => vec![],
        };
        for person in named {
            *person = self.present_id(*person);
        }
    }

    /// True if nothing would be lost if this record ended.
    pub fn is_idle(&self, id: Person) -> bool {
        let human = self.human(id);
        let bonds = self.standing(id);
        let lives =
            bonds.iter().any(|id| self.bonds[id].phase == Phase::Living || self.waits(&self.bonds[id]));
        let is_busy = human.transfer.is_some() || human.releasing.is_some() || self.is_held(id);
        !self.has_money(id) && !is_busy && !lives && bonds.len() <= RELEASES
    }

    pub(super) fn replace_id(&mut self, at: Position, caller: &Caller, wish: &ReplaceId) -> RuleResult {
        let &ReplaceId { person, new_id, file } = wish;
        if !self.people.contains_key(&person) {
            return Err(Refusal::PersonUnknown);
        }
        let former = self.present_id(person);
        let other = self.whole(new_id);
        let joined = other != person && self.people.contains_key(&other);
        let changes = |id| self.human(id).story.ids.len() + self.human(id).story.joined.len();
        let mut reasons = Reasons::new();
        reasons.when(former == new_id, Refusal::StatusUnchanged);
        reasons.when(changes(person) + if joined { changes(other) } else { 0 } >= CHANGES, Refusal::IdsFull);
        let mut events = vec![];
        if joined {
            if self.present_id(other) != new_id || *caller != Caller::National && !self.insures(caller, other)
            {
                return Err(Refusal::PersonEnrolled);
            }
            let (ends, stays) = if self.is_idle(other) { (other, person) } else { (person, other) };
            let is_dead = |id| self.human(id).status == InsuranceStatus::Deceased;
            reasons.when(is_dead(ends) || is_dead(stays), Refusal::PersonDeceased);
            reasons.when(!self.is_idle(ends), Refusal::BothIdsInUse);
            reasons
                .when(self.credited(ends) + self.credited(stays) > Fen::MAX.get(), Refusal::AmountOverflow);
            reasons.when(self.human(ends).suspended.is_some(), Refusal::PersonSuspended);
            reasons.end()?;
            events = self.join(at, ends, stays);
        } else {
            reasons.end()?;
            if other != person {
                self.aliases.insert(new_id, person);
            }
        }
        if self.present_id(person) != new_id {
            self.human_mut(self.whole(person)).story.ids.push((at, new_id));
        }
        events.push(Event::IdReplaced { person: new_id, former, joined, file });
        Ok(events)
    }

    fn join(&mut self, at: Position, ends: Person, stays: Person) -> Vec<Event> {
        let mut events = self.sweep_holds_of(ends);
        events.extend(self.release_all(ends, ReleaseCause::InsuranceChange));
        self.shift(self.credited(ends), Pocket::Income(stays), Pocket::Income(ends));
        self.pour(Pocket::PaidOut(ends), Pocket::PaidOut(stays));
        self.pour(Pocket::Debited(ends), Pocket::Debited(stays));
        let ended = self.human_mut(ends);
        ended.story.joined_to = Some((at, stays));
        let ended = ended.clone();
        let human = self.human_mut(stays);
        human.story.joined.push(ends);
        human.story.joined.extend(ended.story.joined);
        human.account = human.account.or(ended.account);
        human.filed.1 = human.filed.1.or(ended.filed.1);
        events
    }
}
