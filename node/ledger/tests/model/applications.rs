//! Applications, and quotas that a province funds from its own book.

use super::rights::office;
use super::terms::kept_in;
use super::{Model, Pocket, Reasons, RuleResult, fen};
use ledger::command::{DeclineReason, Expiry};
use ledger::rules::FundQuota;
use ledger::state::{ApplicationState, Booked};
use ledger::{ApplicationId, Caller, Event, Position, Reference, Refusal, RelationId, Stamp};

/// The most applications of one relation that wait.
const WAITING: usize = 16;

#[derive(Clone, Copy)]
pub struct Application {
    pub relation: RelationId,
    pub amount: u64,
    pub expiry: Expiry,
    pub made: Stamp,
    pub lapses: Stamp,
    pub state: ApplicationState,
    pub agency: Option<Caller>,
}

impl Model {
    /// True if the province can still answer.
    pub fn awaits_answer(&self, application: &Application) -> bool {
        application.state == ApplicationState::Open && self.now < application.lapses
    }

    /// Turns a donor's request for quota into an application, unless there is a reason against it.
    pub(super) fn apply_for(
        &mut self,
        at: Position,
        caller: &Caller,
        mut reasons: Reasons,
        (relation, amount, expiry): (RelationId, u64, Expiry),
    ) -> RuleResult {
        let waiting = self.applications.values().filter(|one| one.relation == relation);
        let waiting = waiting.filter(|one| self.awaits_answer(one)).count();
        reasons.when(waiting >= WAITING, Refusal::ApplicationsFull);
        reasons.end()?;
        let now = self.now;
        let donor = self.bonds[&relation].donor;
        let mut events = self.lapse(|one| one.relation == relation && one.lapses <= now);
        let area = kept_in(self.human(donor));
        let seconds = self.own_book(area).expect("the account is kept outside").application_seconds;
        let lapses = Stamp(now.0 + 1_000 * u64::from(seconds));
        let application = ApplicationId(at);
        let state = ApplicationState::Open;
        let agency = office(caller);
        let record = Application { relation, amount, expiry, made: now, lapses, state, agency };
        self.applications.insert(application, record);
        events.push(Event::ApplicationMade {
            application,
            relation,
            donor,
            area,
            amount: fen(amount),
            lapses,
        });
        Ok(events)
    }

    /// Lets open applications lapse, the oldest first.
    pub(super) fn lapse(&mut self, chosen: impl Fn(&Application) -> bool) -> Vec<Event> {
        let mut events = vec![];
        for (id, one) in &mut self.applications {
            if one.state == ApplicationState::Open && chosen(one) {
                one.state = ApplicationState::Lapsed;
                events.push(Event::ApplicationLapsed { application: *id, relation: one.relation });
            }
        }
        events
    }

    /// Lets late applications lapse in the order of their times, in a tick.
    pub(super) fn sweep_applications(&mut self) -> Vec<Event> {
        let open = self.applications.values().filter(|one| one.state == ApplicationState::Open);
        let mut times: Vec<Stamp> = open.map(|one| one.lapses).filter(|time| *time <= self.now).collect();
        times.sort();
        times.into_iter().flat_map(|time| self.lapse(|one| one.lapses == time)).collect()
    }

    fn answerable(&self, id: ApplicationId) -> Result<(Reasons, Application), Refusal> {
        let application = *self.applications.get(&id).ok_or(Refusal::ApplicationUnknown)?;
        let mut reasons = Reasons::new();
        reasons.when(!self.awaits_answer(&application), Refusal::ApplicationNotOpen);
        Ok((reasons, application))
    }

    pub(super) fn decline_application(&mut self, id: ApplicationId, reason: DeclineReason) -> RuleResult {
        let (reasons, Application { relation, .. }) = self.answerable(id)?;
        reasons.end()?;
        self.applications.get_mut(&id).expect("known").state = ApplicationState::Declined(reason);
        Ok(vec![Event::ApplicationDeclined { application: id, relation, reason }])
    }

    /// The donor has asked within the hours, so they do not count again.
    pub(super) fn fund_application(
        &mut self,
        at: Position,
        id: ApplicationId,
        name: Reference,
    ) -> RuleResult {
        let (mut reasons, Application { relation, amount, expiry, .. }) = self.answerable(id)?;
        self.against_raise(&mut reasons, relation, amount, expiry);
        reasons.when(matches!(expiry, Expiry::At(end) if end <= self.now), Refusal::QuotaExpired);
        let funded = self.fund(at, reasons, Some(id), (relation, amount, name))?;
        self.applications.get_mut(&id).expect("known").state = ApplicationState::Funded;
        Ok(vec![funded, self.freeze(at, relation, amount, expiry)])
    }

    pub(super) fn fund_quota(&mut self, at: Position, wish: &FundQuota) -> RuleResult {
        let &FundQuota { relation, amount, reference, expiry, imported } = wish;
        let amount = amount.get();
        let reasons = match imported {
            true => self.against_import(relation, amount)?,
            false => self.against_request(relation, amount, expiry)?,
        };
        let funded = self.fund(at, reasons, None, (relation, amount, reference))?;
        let frozen = match imported {
            true => self.take_over(relation, amount),
            false => self.freeze(at, relation, amount, expiry),
        };
        Ok(vec![funded, frozen])
    }

    /// Credits the money that the province has frozen, unless there is a reason against it.
    fn fund(
        &mut self,
        at: Position,
        mut reasons: Reasons,
        application: Option<ApplicationId>,
        (relation, amount, reference): (RelationId, u64, Reference),
    ) -> Result<Event, Refusal> {
        let donor = self.bonds[&relation].donor;
        reasons.when(!self.is_outside(donor), Refusal::AccountInside);
        reasons.when(self.booked_as(donor, reference).is_some(), Refusal::ReferenceUsed);
        reasons.when(amount > self.pocket(Pocket::Income(donor)), Refusal::AmountOverflow);
        reasons.end()?;
        self.shift(amount, Pocket::Income(donor), Pocket::Available(donor));
        let area = self.enter(at, donor, Booked::Funding, amount, Some(reference));
        Ok(Event::QuotaFunded { application, relation, donor, area, amount: fen(amount), reference })
    }
}
