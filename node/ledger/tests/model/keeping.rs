//! Accounts that are kept outside, bookings with a reference, and the areas that persons have left.

use super::terms::{MAX_VERSIONS, account_area};
use super::{Model, Pocket, Reasons, RecordedAreas, RuleResult, fen, in_force, level};
use ledger::command::{DebitReason, Keeping};
use ledger::rules::{BookCredit, DebitAccount, SetAccountKeeping};
use ledger::state::{Areas, Booked};
use ledger::{Area, Event, Person, Position, Reference, Refusal, Stamp};

/// The number of a person's last moves whose areas are searched for a used reference.
const MAX_MOVES_FOLLOWED: usize = 16;

const DEFAULT_APPLICATION_SECONDS: u32 = 10 * 60;
const MAX_APPLICATION_SECONDS: u32 = 24 * 3_600;

/// A debit, a funding, or a credit with a reference.
#[derive(Clone, Copy)]
pub struct Booking {
    pub person: Person,
    pub area: Area,
    pub booked: Booked,
    pub amount: u64,
    pub reference: Option<Reference>,
    pub at: Stamp,
}

impl Model {
    pub(super) fn set_keeping(&mut self, set: Position, params: &SetAccountKeeping) -> RuleResult {
        let &SetAccountKeeping { province, effective, outside, application_seconds } = params;
        let is_open = self.has_not_chosen(province);
        let effective = if is_open && effective < self.now { self.now } else { effective };
        let before = self.account_keeping.get(&province).and_then(|versions| in_force(versions, effective));
        let seconds_before =
            before.map_or(DEFAULT_APPLICATION_SECONDS, |keeping| keeping.application_seconds);
        let switches_by_the_way = !outside
            && (is_open || before.is_some_and(|keeping| keeping.outside))
            && application_seconds.unwrap_or(seconds_before) != seconds_before;
        let application_seconds = match application_seconds {
            Some(named) => named,
            None if self.rule_level >= level::KEEPING_IS_CHOSEN => seconds_before,
            None => DEFAULT_APPLICATION_SECONDS,
        };
        let mut reasons = Reasons::new();
        reasons.add_if(effective < self.now, Refusal::EffectiveInPast);
        reasons.add_if(
            self.rule_level >= level::KEEPING_IS_CHOSEN && switches_by_the_way,
            Refusal::KeepingNotChosen,
        );
        reasons.add_if(
            application_seconds == 0 || application_seconds > MAX_APPLICATION_SECONDS,
            Refusal::PolicyOutOfRange,
        );
        reasons.add_if(!self.provinces.contains_key(&province), Refusal::ProvinceUnknown);
        reasons.add_if(
            self.account_keeping.get(&province).map_or(0, Vec::len) >= MAX_VERSIONS,
            Refusal::PoliciesFull,
        );
        reasons.check()?;
        self.account_keeping
            .entry(province)
            .or_default()
            .push((effective, Keeping { outside, application_seconds, set }));
        Ok(vec![Event::AccountKeepingSet { province, effective, outside }])
    }

    /// True if the province must choose who keeps its accounts before they get money.
    pub(super) fn has_not_chosen(&self, province: ledger::Province) -> bool {
        let chosen = self.account_keeping.get(&province).and_then(|versions| in_force(versions, self.now));
        self.rule_level >= level::KEEPING_IS_CHOSEN && chosen.is_none()
    }

    /// The terms of the area's province, if it keeps its accounts outside now.
    pub fn outside_keeping(&self, area: Area) -> Option<Keeping> {
        in_force(self.account_keeping.get(&area.province())?, self.now)
            .copied()
            .filter(|keeping| keeping.outside)
    }

    /// True if the person has an account that is kept outside now.
    pub fn is_externally_held(&self, person: Person) -> bool {
        let account = self.persons.get(&person).and_then(|insured| insured.account);
        account.is_some_and(|area| self.outside_keeping(area).is_some())
    }

    /// The booking that has used a reference: one of the area that keeps the account, or one of this person
    /// in an area of the same province that the account has left, or in which it was before a merger or under
    /// another id.
    pub(super) fn booking_with_reference(&self, person: Person, reference: Reference) -> Option<Position> {
        let person = self.first_id(person);
        let here = account_area(self.insured(person));
        let named = || self.bookings.iter().filter(|(_, booking)| booking.reference == Some(reference));
        let mut known = vec![];
        for id in [person].iter().chain(&self.insured(person).life.joined) {
            let moves = self
                .moves
                .iter()
                .map(|(_, change)| change)
                .rev()
                .filter(|(mover, _)| mover == id)
                .take(MAX_MOVES_FOLLOWED);
            for area in [self.areas_of(*id).account].into_iter().chain(moves.map(|(_, left)| left.account)) {
                known.extend(std::iter::successors(Some(area), |area| {
                    self.mergers.get(area).map(|(pool, _)| *pool)
                }));
            }
        }
        let mut left = known.into_iter().filter(|left| left.province() == here.province());
        let own = |area| {
            named().find(|(_, booking)| booking.area == area && self.first_id(booking.person) == person)
        };
        let found = named().find(|(_, booking)| booking.area == here).or_else(|| left.find_map(own));
        found.map(|(at, _)| *at)
    }

    /// True if a bridge has made a booking, or the account was kept outside then, by the terms that were
    /// known.
    pub(super) fn is_in_book(&self, position: Position, booking: &Booking) -> bool {
        let terms = self.account_keeping.get(&booking.area.province()).into_iter().flatten();
        let known: Vec<_> = terms.filter(|(_, keeping)| keeping.set < position).copied().collect();
        booking.reference.is_some_and(|reference| reference.as_str().starts_with("gongji:"))
            || in_force(&known, booking.at).is_some_and(|keeping| keeping.outside)
    }

    /// Writes an entry into the book of the area that keeps the account, and returns that area.
    pub(super) fn add_booking(
        &mut self,
        at: Position,
        person: Person,
        booked: Booked,
        amount: u64,
        reference: Option<Reference>,
    ) -> Area {
        let area = account_area(self.insured(person));
        self.bookings.push((at, Booking { person, area, booked, amount, reference, at: self.now }));
        area
    }

    pub(super) fn book_credit(&mut self, at: Position, params: &BookCredit) -> RuleResult {
        let &BookCredit { person, amount, kind, reference, .. } = params;
        let mut events = self.credit(person, amount.get(), Some(reference))?;
        let area = self.add_booking(at, person, Booked::Credit(kind), amount.get(), Some(reference));
        events.push(Event::CreditBooked { person, area, kind, reference });
        Ok(events)
    }

    pub(super) fn debit(&mut self, at: Position, params: &DebitAccount) -> RuleResult {
        let &DebitAccount { person, amount: requested, reason, reference } = params;
        let available = self.removable(person);
        let amount = requested.map_or(available, |requested| requested.get());
        let mut reasons = Reasons::new();
        reasons.add_if(requested == Some(fen(0)), Refusal::AmountZero);
        reasons.add_if(self.insured(person).account.is_none(), Refusal::AccountMissing);
        reasons.add_if(self.booking_with_reference(person, reference).is_some(), Refusal::ReferenceUsed);
        let keeping = self.account_keeping.get(&account_area(self.insured(person)).province());
        let needs_book = self.rule_level >= level::RETURN_NEEDS_BOOK;
        let has_book = keeping
            .into_iter()
            .flatten()
            .any(|(from, keeping)| keeping.outside && (*from <= self.now || !needs_book));
        reasons.add_if(needs_book && reason == DebitReason::Returned && !has_book, Refusal::AccountInside);
        if !(has_book && reason == DebitReason::Returned) {
            self.check_not_suspended(&mut reasons, person);
        }
        reasons.add_if(available == 0 || amount > available, Refusal::BalanceExceeded);
        reasons.check()?;
        Ok(vec![self.book_debit(at, person, amount, reason, Some(reference))])
    }

    /// Leaves the money of an account that is kept outside in its province's book.
    pub(super) fn return_to_province(&mut self, at: Position, person: Person) -> Vec<Event> {
        match self.available(person) {
            amount @ 1.. if self.is_externally_held(person) => {
                vec![self.book_debit(at, person, amount, DebitReason::Returned, None)]
            }
            _ => vec![],
        }
    }

    fn book_debit(
        &mut self,
        at: Position,
        person: Person,
        amount: u64,
        reason: DebitReason,
        reference: Option<Reference>,
    ) -> Event {
        self.move_money(amount, Pocket::Available(person), Pocket::Debited(person));
        let area = self.add_booking(at, person, Booked::Debit(reason), amount, reference);
        let amount = fen(amount);
        let available = fen(self.removable(person));
        Event::AccountDebited { person, area, amount, reason, reference, available }
    }

    pub(super) fn areas_of(&self, person: Person) -> Areas {
        let RecordedAreas { insurance, account } = self.insured(person).recorded_areas;
        Areas { insurance, account: account.unwrap_or(insurance) }
    }

    /// The areas of all persons, if the rules in force remember them.
    pub(super) fn areas_of_everybody(&self) -> Vec<(Person, Areas)> {
        let people = self.persons.keys().filter(|_| self.rule_level >= level::MOVE_HISTORY);
        people.map(|person| (*person, self.areas_of(*person))).collect()
    }

    /// Records a move for everybody whose areas differ from those before the transaction.
    pub(super) fn note_moves(&mut self, at: Position, areas_of_everybody: Vec<(Person, Areas)>) {
        for (person, left) in areas_of_everybody {
            if self.areas_of(person) != left {
                self.moves.push((at, (person, left)));
                self.follow_stop(person, left);
                if self.rule_level >= level::MOVE_TIMES {
                    self.move_times.insert(at, self.now);
                }
            }
        }
    }

    /// The areas of a person before the transaction at this position.
    pub fn areas_before(&self, person: Person, at: Position) -> Areas {
        let next = self.moves.iter().find(|(moved, (mover, _))| *moved >= at && *mover == person);
        next.map_or(self.areas_of(person), |(_, (_, left))| *left)
    }

    /// The person's last move before this position.
    pub(super) fn move_before(&self, at: Position, person: Person) -> Option<Position> {
        self.moves.iter().rfind(|(moved, (mover, _))| *moved < at && *mover == person).map(|(at, _)| *at)
    }
}
