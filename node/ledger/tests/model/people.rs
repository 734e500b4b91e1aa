//! Persons and their accounts: credits, wallets, payouts, moves and suspensions.

use super::{Model, Pocket, Reasons, RuleResult, fen};
use ledger::command::{Insurance, InsuranceStatus, Party, PayoutReason, SuspensionReason, Termination};
use ledger::state::{CaseState, Suspension};
use ledger::{Area, Caller, CaseId, Event, FileNumber, Institution, Person, Reference, Refusal};

impl Model {
    /// The person's transfer, if its balance was sent and not received.
    pub(super) fn under_way(&self, person: Person) -> Option<CaseId> {
        self.human(person).transfer.filter(|case| self.cases[case].state == CaseState::Sent)
    }

    /// The pocket for money that a person receives.
    pub(super) fn inbox(&self, person: Person) -> Pocket {
        self.under_way(person).map_or(Pocket::Available(person), Pocket::Transit)
    }

    pub(super) fn credit(&mut self, person: Person, amount: u64, name: Option<Reference>) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(amount == 0, Refusal::AmountZero);
        let Some(human) = self.people.get(&person) else { return reasons.stop(Refusal::PersonUnknown) };
        reasons.when(human.account.is_none(), Refusal::AccountMissing);
        reasons.when(name.is_some_and(|name| self.booked_as(person, name).is_some()), Refusal::ReferenceUsed);
        reasons.when(self.is_outside(person), Refusal::AccountOutside);
        reasons.when(amount > self.pocket(Pocket::Income(person)), Refusal::AmountOverflow);
        reasons.end()?;
        self.shift(amount, Pocket::Income(person), self.inbox(person));
        let available = fen(self.available(person));
        Ok(vec![Event::AccountCredited { person, amount: fen(amount), available }])
    }

    pub(super) fn activate(&mut self, person: Person) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(human) = self.people.get(&person) else { return reasons.stop(Refusal::PersonUnknown) };
        reasons.when(human.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.when(human.wallet, Refusal::WalletActive);
        reasons.end()?;
        self.human_mut(person).wallet = true;
        self.human_mut(person).shut = false;
        Ok(vec![Event::WalletActivated { person }])
    }

    pub(super) fn deactivate(&mut self, person: Person) -> RuleResult {
        let mut reasons = Reasons::new();
        let Some(human) = self.people.get(&person) else { return reasons.stop(Refusal::PersonUnknown) };
        reasons.when(human.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        reasons.when(!human.wallet, Refusal::WalletInactive);
        reasons.end()?;
        self.human_mut(person).wallet = false;
        self.human_mut(person).shut = true;
        Ok(vec![Event::WalletDeactivated { person }])
    }

    pub(super) fn payout(&mut self, person: Person, reason: PayoutReason, wish: Option<u64>) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(wish == Some(0), Refusal::AmountZero);
        let Some(human) = self.people.get(&person) else { return reasons.stop(Refusal::PersonUnknown) };
        reasons.when(human.transfer.is_some(), Refusal::CaseOpen);
        let frozen = human.status == InsuranceStatus::Frozen && reason != PayoutReason::Estate;
        reasons.when(frozen, Refusal::AccountFrozen);
        if human.account.is_none() {
            return reasons.stop(Refusal::AccountMissing);
        }
        reasons.when(self.is_outside(person), Refusal::AccountOutside);
        let dead = human.status == InsuranceStatus::Deceased;
        let fits = match reason {
            PayoutReason::Estate => dead,
            PayoutReason::Emigration => {
                human.status == InsuranceStatus::Terminated
                    && human.story.termination.is_none_or(|reason| reason == Termination::Emigration)
            }
            PayoutReason::Resettled => {
                let stays = [InsuranceStatus::Normal, InsuranceStatus::Stopped].contains(&human.status);
                human.retired && stays && human.insurance == Insurance::Employee
            }
            PayoutReason::TransferImpossible => human.failed.is_some() && !dead,
        };
        reasons.when(!fits, Refusal::PayoutNotAllowed);
        reasons.when(self.rule_level >= 5 && human.suspended.is_some(), Refusal::PersonSuspended);
        let available = self.available(person);
        let amount = wish.unwrap_or(available);
        reasons.when(available == 0 || amount > available, Refusal::PayoutExceedsBalance);
        reasons.when(reason == PayoutReason::Estate && amount != available, Refusal::PayoutExceedsBalance);
        reasons.end()?;
        self.shift(amount, Pocket::Available(person), Pocket::PaidOut(person));
        Ok(vec![Event::PaidOut { person, reason, amount: fen(amount) }])
    }

    pub(super) fn relocate(&mut self, person: Person, to: Area) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(!self.areas.contains_key(&to), Refusal::AreaUnknown);
        let Some(human) = self.people.get(&person) else { return reasons.stop(Refusal::PersonUnknown) };
        let from = human.area;
        reasons.insured(human);
        reasons.when(self.is_held(person), Refusal::HoldOpen);
        reasons.when(from == to, Refusal::SameArea);
        reasons.when(from.province() != to.province(), Refusal::OtherProvince);
        reasons.end()?;
        let mut events = self.sweep_holds_of(person);
        events.extend(self.give_late(|_, donor| donor == person));
        let human = self.human_mut(person);
        human.area = to;
        human.filed = (to, if human.account == Some(from) { Some(to) } else { human.filed.1 });
        human.account = human.account.map(|kept| if kept == from { to } else { kept });
        events.push(Event::PersonMoved { person, from, to });
        Ok(events)
    }

    /// The caller who has suspended a party, if that is known.
    pub(super) fn imposer(&self, party: Party) -> Option<Caller> {
        match party {
            Party::Person(person) => self.people.get(&person)?.suspended?.by,
            Party::Institution(shop) => self.shops.get(&shop)?.suspended?.by,
        }
    }

    /// True if an institution is suspended, and gets no money under the rules in force.
    pub(super) fn gets_nothing(&self, shop: Institution) -> bool {
        self.rule_level >= 5 && self.shops.get(&shop).is_some_and(|shop| shop.suspended.is_some())
    }

    /// The suspension of a party.
    fn suspension(&mut self, party: Party) -> Result<&mut Option<Suspension>, Refusal> {
        match party {
            Party::Person(person) => {
                self.people.get_mut(&person).map(|human| &mut human.suspended).ok_or(Refusal::PersonUnknown)
            }
            Party::Institution(shop) => {
                self.shops.get_mut(&shop).map(|shop| &mut shop.suspended).ok_or(Refusal::InstitutionUnknown)
            }
        }
    }

    /// True if the rules in force have this form of a case number. Only plain ones are older than level 4.
    pub fn knows(&self, file: FileNumber) -> bool {
        self.rule_level >= 4 || !file.as_str().ends_with('号')
    }

    pub(super) fn suspend(
        &mut self,
        caller: &Caller,
        party: Party,
        reason: SuspensionReason,
        file: FileNumber,
    ) -> RuleResult {
        let since = self.now;
        let by = (self.rule_level >= 5).then_some(*caller);
        let place = self.suspension(party)?;
        if place.is_some() {
            return Err(Refusal::AlreadySuspended);
        }
        *place = Some(Suspension { reason, file, since, by });
        Ok(vec![Event::Suspended { party }])
    }

    pub(super) fn lift(&mut self, party: Party) -> RuleResult {
        let place = self.suspension(party)?;
        if place.is_none() {
            return Err(Refusal::NotSuspended);
        }
        *place = None;
        Ok(vec![Event::SuspensionLifted { party }])
    }
}
