//! Applications, and quotas that a province funds from its own book.

use super::rights::as_agency;
use super::terms::account_area;
use super::{Model, Pocket, Reasons, RuleResult, fen};
use ledger::command::{DeclineReason, Expiry};
use ledger::rules::FundQuota;
use ledger::state::{ApplicationState, Booked};
use ledger::{ApplicationId, Caller, Event, Position, Reference, Refusal, RelationId, Stamp};

/// The most applications of one relation that wait.
const MAX_OPEN_APPLICATIONS: usize = 16;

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
    pub(super) fn apply_for_quota(
        &mut self,
        at: Position,
        caller: &Caller,
        mut reasons: Reasons,
        relation: RelationId,
        amount: u64,
        expiry: Expiry,
    ) -> RuleResult {
        let waiting = self.applications.values().filter(|application| application.relation == relation);
        let waiting = waiting.filter(|application| self.awaits_answer(application)).count();
        reasons.add_if(waiting >= MAX_OPEN_APPLICATIONS, Refusal::ApplicationsFull);
        reasons.check()?;
        let now = self.now;
        let donor = self.relations[&relation].donor;
        let mut events =
            self.lapse(|application| application.relation == relation && application.lapses <= now);
        let area = account_area(self.insured(donor));
        let seconds = self.outside_keeping(area).expect("the account is kept outside").application_seconds;
        let lapses = Stamp(now.0 + 1_000 * u64::from(seconds));
        let application = ApplicationId(at);
        let state = ApplicationState::Open;
        let agency = as_agency(caller);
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
        for (id, application) in &mut self.applications {
            if application.state == ApplicationState::Open && chosen(application) {
                application.state = ApplicationState::Lapsed;
                events.push(Event::ApplicationLapsed { application: *id, relation: application.relation });
            }
        }
        events
    }

    /// Lets expired applications lapse in the order of their deadlines. Ticks call this.
    pub(super) fn sweep_applications(&mut self) -> Vec<Event> {
        let open =
            self.applications.values().filter(|application| application.state == ApplicationState::Open);
        let mut times: Vec<Stamp> =
            open.map(|application| application.lapses).filter(|time| *time <= self.now).collect();
        times.sort();
        times.into_iter().flat_map(|time| self.lapse(|application| application.lapses == time)).collect()
    }

    fn open_application(&self, id: ApplicationId) -> Result<(Reasons, Application), Refusal> {
        let application = *self.applications.get(&id).ok_or(Refusal::ApplicationUnknown)?;
        let mut reasons = Reasons::new();
        reasons.add_if(!self.awaits_answer(&application), Refusal::ApplicationNotOpen);
        Ok((reasons, application))
    }

    pub(super) fn decline_application(&mut self, id: ApplicationId, reason: DeclineReason) -> RuleResult {
        let (reasons, Application { relation, .. }) = self.open_application(id)?;
        reasons.check()?;
        self.applications.get_mut(&id).expect("known").state = ApplicationState::Declined(reason);
        Ok(vec![Event::ApplicationDeclined { application: id, relation, reason }])
    }

    /// Funds an application. The closed hours were checked when the donor applied, and are not checked again.
    pub(super) fn fund_application(
        &mut self,
        at: Position,
        id: ApplicationId,
        reference: Reference,
    ) -> RuleResult {
        let (mut reasons, Application { relation, amount, expiry, .. }) = self.open_application(id)?;
        self.check_raise(&mut reasons, relation, amount, expiry);
        reasons.add_if(matches!(expiry, Expiry::At(end) if end <= self.now), Refusal::QuotaExpired);
        let funded = self.fund(at, reasons, Some(id), relation, amount, reference)?;
        self.applications.get_mut(&id).expect("known").state = ApplicationState::Funded;
        Ok(vec![funded, self.freeze(at, relation, amount, expiry)])
    }

    pub(super) fn fund_quota(&mut self, at: Position, params: &FundQuota) -> RuleResult {
        let &FundQuota { relation, amount, reference, expiry, imported } = params;
        let amount = amount.get();
        let reasons = match imported {
            true => self.check_import(relation, amount)?,
            false => self.check_quota_request(relation, amount, expiry)?,
        };
        let funded = self.fund(at, reasons, None, relation, amount, reference)?;
        let frozen = match imported {
            true => self.freeze_imported(relation, amount),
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
        relation: RelationId,
        amount: u64,
        reference: Reference,
    ) -> Result<Event, Refusal> {
        let donor = self.relations[&relation].donor;
        reasons.add_if(!self.is_externally_held(donor), Refusal::AccountInside);
        reasons.add_if(self.booking_with_reference(donor, reference).is_some(), Refusal::ReferenceUsed);
        reasons.add_if(amount > self.pocket(Pocket::Income(donor)), Refusal::AmountOverflow);
        reasons.check()?;
        self.move_money(amount, Pocket::Income(donor), Pocket::Available(donor));
        let area = self.add_booking(at, donor, Booked::Funding, amount, Some(reference));
        Ok(Event::QuotaFunded { application, relation, donor, area, amount: fen(amount), reference })
    }
}
