//! Ids that are freed, and joins that are undone. The model knows a person by the first id. If an earlier
//! person is known by that one, it takes a stand-in.

use super::ids::{MAX_ID_CHANGES, map_persons};
use super::{Model, Pocket, Reasons, RuleResult, level};
use ledger::decision::ProvinceSpent;
use ledger::rules::{FreeId, ReplaceId, UndoJoin};
use ledger::state::{Booked, LostId};
use ledger::{Caller, Event, Person, Position, Refusal, RequestId, Sum, Transaction};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

const STAND_IN_STEP: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;

#[derive(Clone, Copy)]
pub struct UndoneJoin {
    pub absorbed: Person,
    pub survivor: Person,
    pub joined: Position,
    pub undone: Position,
}

impl Model {
    /// The record that has an id now.
    fn holder(&self, id: Person) -> Option<Person> {
        match (self.holders.get(&id).and_then(|holders| holders.last()), self.persons.get(&id)) {
            (Some((_, holder)), _) => *holder,
            (None, Some(insured)) if !insured.life.is_key_freed => Some(id),
            (None, _) => self.aliases.get(&id).copied(),
        }
    }

    /// The person to whom an id of a request leads. For an unknown one, it is the key that an enrolment would
    /// give.
    pub fn leads_to(&self, id: Person) -> Person {
        self.key_beside(id, &BTreeMap::new())
    }

    /// The same for each id of a transaction. Two unknown ids never get the same key.
    pub(super) fn keys(&self, transaction: &Transaction) -> BTreeMap<Person, Person> {
        let keys = RefCell::new(BTreeMap::new());
        map_persons(&mut { transaction.caller }, &mut transaction.call.clone(), |id| {
            let key = self.key_beside(id, &keys.borrow());
            *keys.borrow_mut().entry(id).or_insert(key)
        });
        keys.into_inner()
    }

    fn key_beside(&self, id: Person, given: &BTreeMap<Person, Person>) -> Person {
        if let Some(holder) = self.holder(id) {
            return self.first_id(holder);
        }
        let mut key = id;
        while self.persons.contains_key(&key)
            || self.aliases.contains_key(&key)
            || given.values().any(|other| *other == key)
        {
            key = Person(u128::from_be_bytes(key.0).wrapping_add(STAND_IN_STEP).to_be_bytes());
        }
        key
    }

    /// The freed ids that a transaction names, by the keys that stand in for them.
    pub(super) fn stand_ins(&self, transaction: &Transaction) -> BTreeMap<Person, Person> {
        let freed =
            self.keys(transaction).into_iter().filter(|(id, key)| self.holder(*id).is_none() && key != id);
        freed.map(|(id, key)| (key, id)).collect()
    }

    /// Gives freed ids to the persons whom a transaction has enrolled under them.
    pub(super) fn name_newcomers(&mut self, stand_ins: BTreeMap<Person, Person>) {
        for (key, id) in stand_ins {
            if let Some(insured) = self.persons.get_mut(&key) {
                insured.life.enrolled_as = Some(id);
                insured.life.is_key_freed = true;
                self.give_id(id, key);
            }
        }
    }

    pub(super) fn give_id(&mut self, id: Person, record: Person) {
        match self.holders.get_mut(&id).and_then(|holders| holders.last_mut()) {
            Some((_, holder)) => *holder = Some(record),
            None => drop(self.aliases.insert(id, record)),
        }
    }

    fn take_id(&mut self, at: Position, id: Person) {
        if let Some(holder) = self.holder(id) {
            self.insured_mut(holder).life.is_key_freed |= holder == id;
            self.aliases.entry(id).or_insert(holder);
            self.holders.entry(id).or_default().push((at, None));
        }
    }

    /// The ids that one record has got, the oldest first.
    pub(super) fn ids_given(&self, record: Person) -> Vec<Person> {
        let life = &self.insured(record).life;
        [life.enrolled_as.unwrap_or(record)].into_iter().chain(life.ids.iter().map(|(_, id)| *id)).collect()
    }

    /// The records that stand behind one, and itself.
    pub(super) fn records(&self, person: Person) -> Vec<Person> {
        [person].into_iter().chain(self.insured(person).life.joined.iter().copied()).collect()
    }

    /// The key under which a request is remembered: that of its caller, or else the first one under any id
    /// that the same person has had.
    pub(super) fn request_key(&self, request: RequestId, caller: Caller) -> (RequestId, Caller) {
        let own = (request, caller);
        let Caller::Person(id) = caller else { return own };
        if self.rule_level < level::REQUESTS_FOLLOW_IDS || self.remembers(&own) || self.holder(id).is_none() {
            return own;
        }
        let ids = self.records(self.leads_to(id)).into_iter().flat_map(|record| self.ids_given(record));
        let keys = ids.map(|id| (request, Caller::Person(id))).filter(|key| self.remembers(key));
        keys.min_by_key(|key| (self.remembered[key].first.position, *key)).unwrap_or(own)
    }

    pub(super) fn free_id(&mut self, at: Position, caller: &Caller, params: &FreeId) -> RuleResult {
        let &FreeId { id, new_id, file } = params;
        self.holder(id).ok_or(Refusal::PersonUnknown)?;
        let person = self.leads_to(id);
        let current = self.current_id(person);
        let mut reasons = Reasons::new();
        reasons.add_if(self.holders.get(&id).map_or(0, Vec::len) >= MAX_ID_CHANGES, Refusal::IdsFull);
        reasons.add_if(new_id.unwrap_or(current) == id, Refusal::IdInUse);
        reasons.check()?;
        let mut events = match new_id {
            Some(new_id) if new_id != current => {
                self.replace_id(at, caller, &ReplaceId { person, new_id, file })?
            }
            _ => vec![],
        };
        self.take_id(at, id);
        self.insured_mut(self.first_id(person)).life.lost.push(LostId {
            position: at,
            id,
            join_undone: false,
        });
        events.push(Event::IdFreed { person: self.current_id(person), id, file });
        Ok(events)
    }

    /// The record that was joined to a person last, with the position of that join.
    pub fn last_joined(&self, person: Person) -> Option<(Position, Person)> {
        let joins = self.persons.iter().filter_map(|(id, insured)| Some((insured.life.joined_to?, *id)));
        joins.filter(|((_, survivor), _)| *survivor == person).map(|((at, _), id)| (at, id)).max()
    }

    pub(super) fn undo_join(&mut self, at: Position, params: &UndoJoin) -> RuleResult {
        let &UndoJoin { person: survivor, file } = params;
        self.persons.get(&survivor).ok_or(Refusal::PersonUnknown)?;
        let (joined, absorbed) = self.last_joined(survivor).ok_or(Refusal::StatusUnchanged)?;
        let returning = self.records(absorbed);
        let former = self.current_id(survivor);
        let other = *self.ids_given(absorbed).last().expect("the first one");
        let earlier = self.insured(survivor).life.ids.iter().filter(|(given, _)| *given < joined).count();
        let leaves = former == other || returning.contains(&self.holder(former).expect("it is current"));
        let person = if leaves { self.ids_given(survivor)[earlier] } else { former };
        let mut reasons = Reasons::new();
        for id in [person, other] {
            reasons
                .add_if(self.holder(id).is_some() && self.leads_to(id) != survivor, Refusal::PersonEnrolled);
        }
        reasons.add_if(self.retained(survivor).any(|retained| retained.unanswered), Refusal::MoneyRetained);
        reasons.check()?;

        self.insured_mut(absorbed).life.joined_to = None;
        self.insured_mut(survivor).life.joined.retain(|record| !returning.contains(record));
        for (record, id) in [(survivor, person), (absorbed, other)] {
            self.insured_mut(record).life.undone_joins.push(UndoneJoin {
                absorbed,
                survivor,
                joined,
                undone: at,
            });
            if self.holder(id).is_none() || self.leads_to(id) != record {
                self.take_id(at, id);
                self.give_id(id, record);
            }
            if self.current_id(record) != id {
                self.insured_mut(record).life.ids.push((at, id));
            }
        }
        self.return_history(survivor, absorbed);

        let ids = returning.iter().flat_map(|record| self.ids_given(*record));
        let leads_back =
            |id: &Person| *id != other && self.holder(*id).is_some() && self.leads_to(*id) == absorbed;
        let other_former_ids = Vec::from_iter(ids.filter(leads_back).collect::<BTreeSet<_>>());
        for id in [other].iter().chain(&other_former_ids) {
            self.insured_mut(survivor).life.lost.push(LostId { position: at, id: *id, join_undone: true });
        }
        let other_spent = self.spent_in_books(&returning);
        let mut events = vec![Event::JoinUndone { person, other, other_former_ids, other_spent, file }];
        if person != former {
            events.insert(0, Event::IdReplaced { person, former, joined: false, file });
        }
        Ok(events)
    }

    /// Moves the debits of a returning record back to it, and the credits that explain them and its payments.
    fn return_history(&mut self, survivor: Person, absorbed: Person) {
        let returning = self.records(absorbed);
        let bookings = self
            .bookings
            .iter()
            .map(|(_, booking)| booking)
            .filter(|booking| returning.contains(&booking.person));
        let debits = bookings.filter(|booking| matches!(booking.booked, Booked::Debit(_)));
        let debited: u64 = debits.map(|booking| booking.amount).sum();
        let payer = |pocket: &Pocket| match pocket {
            Pocket::Spent(payment, None) => Some(self.payments[payment].beneficiary),
            Pocket::Spent(_, Some(relation)) => Some(self.relations[relation].donor),
            _ => None,
        };
        let paid =
            self.pockets.iter().filter(|(pocket, _)| payer(pocket).is_some_and(|id| returning.contains(&id)));
        let spent: u64 = paid.map(|(_, amount)| amount).sum();
        self.move_money(debited, Pocket::Debited(survivor), Pocket::Debited(absorbed));
        self.move_money(debited + spent, Pocket::Income(absorbed), Pocket::Income(survivor));
    }

    /// What the provinces' books have spent for some records whose account is empty.
    fn spent_in_books(&self, records: &[Person]) -> Vec<ProvinceSpent> {
        let mut books: BTreeMap<_, (u128, u128)> = BTreeMap::new();
        for (at, booking) in self.bookings.iter().filter(|(_, booking)| records.contains(&booking.person)) {
            let (funded, debited) = books.entry(booking.area.province()).or_default();
            match booking.booked {
                Booked::Funding => *funded += u128::from(booking.amount),
                Booked::Debit(_) if self.is_in_book(*at, booking) => *debited += u128::from(booking.amount),
                _ => {}
            }
        }
        let spent = books.into_iter().filter(|(_, (funded, debited))| funded != debited);
        spent
            .map(|(province, (funded, debited))| ProvinceSpent {
                province,
                funded: Sum::new(funded),
                debited: Sum::new(debited),
            })
            .collect()
    }
}
