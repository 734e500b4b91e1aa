//! The feed: the parties of each event, and its postings to their accounts (rule `report-areas`).
//!
//! An event names only a relation or a payment, and the records tell which persons belong to it. Only fields
//! that never change are read from them. So the result is the same on every node, however much later it is
//! computed.

#[cfg(test)]
mod tests;

use crate::command::{Caller, Party};
use crate::decision::{Answer, Event, LegRefunded, Outcome};
use crate::id::{
    Area, CaseId, HoldId, Institution, PaymentId, Person, Position, Province, RefundId, RelationId,
};
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{Areas, Destination, Payee, PaymentRecord, PersonNo, RelationNo, State};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The part that a person has in an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartyRole {
    /// The event is about the person's own insurance, wallet or account.
    Owner,
    /// The person gives money.
    Donor,
    /// The person is given money, or is paid for.
    Beneficiary,
}

/// A person whom an event concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FeedParty {
    /// The person, by the id of that moment.
    pub person: Person,
    /// The person's part.
    pub role: PartyRole,
    /// The person's areas at that moment.
    pub areas: Areas,
    /// Like `areas`, but ignoring mergers.
    pub offices: Areas,
    /// The relation in which a donor gives.
    pub relation: Option<RelationId>,
}

/// The effect of a posting on an account. Its total is what is available, reserved and held.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PostingKind {
    /// A credit raised the total.
    Credited,
    /// A province's funding raised the total.
    Funded,
    /// A refund raised the total.
    GivenBack,
    /// The balance of a transfer arrived or came back, or a payout came back. That raised the total.
    Received,
    /// A payment or an undone refund lowered the total.
    Spent,
    /// A debit lowered the total.
    Debited,
    /// A payout lowered the total.
    PaidOut,
    /// The balance of a transfer left, and lowered the total.
    Sent,
    /// Money became available again, or is no longer retained. The total stayed.
    Freed,
}

/// A movement of money in one account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Posting {
    /// The account's owner.
    pub person: Person,
    /// The area that kept the account.
    pub area: Area,
    /// The effect.
    pub kind: PostingKind,
    /// The amount, which is not zero.
    pub amount: Fen,
    /// The relation whose money moved.
    pub relation: Option<RelationId>,
    /// True if the account was externally held.
    pub outside: bool,
}

/// Everybody whom an event concerns, and the money that it has moved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EventAudience {
    /// The persons. Their areas are concerned, too.
    pub parties: Vec<FeedParty>,
    /// The institution.
    pub institution: Option<Institution>,
    /// Other parties, such as the areas of a transfer, or the provinces of a clearing line.
    pub others: Vec<Caller>,
    /// True for settings of the scheme, which concern all provinces and areas.
    pub is_setting: bool,
    /// The postings, in the order in which the money moved.
    pub postings: Vec<Posting>,
}

/// A set of provinces.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Provinces(u64);

impl Provinces {
    /// All of them.
    pub const ALL: Provinces = Provinces(u64::MAX);

    /// The province to which a caller belongs, if any.
    pub fn of(caller: Caller) -> Provinces {
        let province = match caller {
            Caller::Province(province) => Some(province),
            Caller::Agency(area) => Some(area.province()),
            Caller::Institution(code) => code.province(),
            Caller::National | Caller::Auditor | Caller::Person(_) | Caller::Node => None,
        };
        province.map(Provinces::from).unwrap_or_default()
    }

    /// The provinces that are in either set.
    #[must_use]
    pub fn union(self, other: Provinces) -> Provinces {
        Provinces(self.0 | other.0)
    }

    /// True if a province is in both sets.
    pub fn intersects(self, other: Provinces) -> bool {
        self.0 & other.0 != 0
    }
}

impl From<Province> for Provinces {
    fn from(province: Province) -> Provinces {
        Provinces(1 << (province.code() - Province::ALL[0]))
    }
}

impl EventAudience {
    /// The provinces of all offices and institutions that the event concerns. Mergers, moves and successions
    /// stay within a province, so none of them changes this set later.
    pub fn provinces(&self) -> Provinces {
        if self.is_setting {
            return Provinces::ALL;
        }
        let areas = self.parties.iter().flat_map(|party| [party.areas.insurance, party.areas.account]);
        let callers = areas.map(Caller::Agency).chain(self.institution.map(Caller::Institution));
        callers
            .chain(self.others.iter().copied())
            .map(Provinces::of)
            .fold(Provinces::default(), Provinces::union)
    }
}

/// The position, the time and the caller of a transaction that was done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EventContext {
    /// Its position in the log.
    pub position: Position,
    /// Ledger time.
    pub at: Stamp,
    /// Its caller.
    pub caller: Caller,
}

/// The ledger time of each transaction in an entry. `end` is the time after the entry: time may be set back
/// within it.
pub fn times(answers: &[Answer], end: Stamp) -> Vec<Stamp> {
    let mut times = alloc::vec![end; answers.len()];
    let mut at = end;
    for (time, answer) in times.iter_mut().zip(answers).rev() {
        *time = at;
        if let Outcome::Done(events) = &answer.outcome
            && let [Event::TimeSetBack { from, .. }] = events[..]
            && !answer.repeated
        {
            at = from;
        }
    }
    times
}

/// The index of the event that says what the caller asked for. The other events are its consequences. They
/// may concern persons who must not learn of their cause, such as a relative's death.
pub fn main_event_index(events: &[Event]) -> usize {
    let funded = events.iter().position(|event| matches!(event, Event::QuotaFunded { .. }));
    let may_follow =
        |event: &Event| matches!(event, Event::ApplicationLapsed { .. } | Event::CoverageSet { .. });
    let last = || events.iter().rposition(|event| !may_follow(event));
    funded.or_else(last).unwrap_or(0)
}

/// The parties and the postings of each event of a transaction. None if the state lacks a record that the
/// events name.
pub fn concerned(state: &State, context: EventContext, events: &[Event]) -> Option<Vec<EventAudience>> {
    let mut all: Vec<EventAudience> = Vec::with_capacity(events.len());
    for event in events {
        let follows_move = matches!(
            event,
            Event::EnrolledProvisionally { .. }
                | Event::RelationProposed { .. }
                | Event::WalletActivated { .. }
                | Event::RelationAccepted { .. }
        );
        let mut resolver = AudienceResolver { state, context, follows_move, found: EventAudience::default() };
        resolver.add_event(event, all.last())?;
        all.push(resolver.found);
    }
    Some(all)
}

/// Finds the parties and the postings of one event.
struct AudienceResolver<'a> {
    state: &'a State,
    context: EventContext,
    /// True if the event uses the parties' areas after the transaction, because a binding may have moved
    /// them.
    follows_move: bool,
    found: EventAudience,
}

/// The person and the two areas of a transfer.
struct TransferParties {
    owner: FeedParty,
    from: Area,
    to: Area,
}

impl<'a> AudienceResolver<'a> {
    /// Adds the parties and the postings of an event. `previous` has those of the event before it.
    fn add_event(&mut self, event: &Event, previous: Option<&EventAudience>) -> Option<()> {
        use PostingKind::{Credited, Debited, Freed, Funded, PaidOut, Received, Sent, Spent};
        match *event {
            Event::LedgerBegun { .. }
            | Event::ProvinceRegistered { .. }
            | Event::AreaRegistered { .. }
            | Event::AreaOpeningSet { .. }
            | Event::PolicySet { .. }
            | Event::TariffSet { .. }
            | Event::CalendarSet { .. }
            | Event::PeriodClosing { .. }
            | Event::PeriodClosed { .. }
            | Event::TimeSetBack { .. }
            | Event::AreaTermsSet { .. }
            | Event::ProvinceTermsSet { .. }
            | Event::RulesActivated { .. }
            | Event::AreaMergerSet { .. }
            | Event::AccountKeepingSet { .. } => self.found.is_setting = true,
            Event::Ticked { .. } => {}
            Event::InstitutionMoved { institution, from, to, .. } => {
                self.found.institution = Some(institution);
                self.add_areas([from, to]);
            }
            Event::InstitutionRegistered { institution, .. }
            | Event::InstitutionReplaced { institution, .. }
            | Event::Suspended { party: Party::Institution(institution), .. }
            | Event::SuspensionLifted { party: Party::Institution(institution), .. } => {
                self.found.institution = Some(institution);
            }

            // Persons and their accounts.
            Event::WalletActivated { person }
            | Event::WalletDeactivated { person }
            | Event::ReleasesUnderWay { person }
            | Event::InsuranceStatusSet { person, .. }
            | Event::RetiredSet { person, .. }
            | Event::InsuranceTerminated { person }
            | Event::DeathRegistered { person }
            | Event::DeathDated { person, .. }
            | Event::DeathRevoked { person, .. }
            | Event::CreditBooked { person, .. }
            | Event::EnrolledProvisionally { person }
            | Event::Suspended { party: Party::Person(person), .. }
            | Event::SuspensionLifted { party: Party::Person(person), .. } => {
                self.add_person(person, PartyRole::Owner)?;
            }
            Event::PrioritySet { beneficiary } => {
                self.add_person(beneficiary, PartyRole::Beneficiary)?;
            }
            Event::IdReplaced { person, former, .. } => {
                let position = self.context.position;
                let left = self.state.areas_before(self.state.person_before(former, position)?, position);
                self.add_moved_person(person, &[left.insurance, left.account])?;
                self.add_former_book_provinces(person)?;
            }
            Event::IdFreed { person, .. } => {
                self.add_moved_person(person, &[])?;
                self.add_former_book_provinces(person)?;
            }
            Event::JoinUndone { person, other, .. } => {
                let after = self.context.position.next();
                for id in [person, other] {
                    self.add_party(self.state.person_before(id, after)?, PartyRole::Owner, None, after);
                    self.add_former_book_provinces(id)?;
                }
            }
            Event::RetentionEnded { person, amount } => {
                let owner = self.add_person(person, PartyRole::Owner)?;
                self.post(owner, Freed, amount);
            }
            Event::CoverageSet { person, area, .. } => {
                self.add_person(person, PartyRole::Owner)?;
                self.add_areas([area]);
            }
            Event::PayoutReturned { person, amount, .. } => {
                let owner = self.add_person(person, PartyRole::Owner)?;
                self.post(owner, Received, amount);
                self.post(owner, Freed, amount);
            }
            Event::PersonEnrolled { person, area, .. } => self.add_moved_person(person, &[area])?,
            Event::PersonMoved { person, from, to } => self.add_moved_person(person, &[from, to])?,
            Event::AccountCredited { person, amount, available } => {
                let owner = self.add_person(person, PartyRole::Owner)?;
                // If less is available, the money went to the balance of a transfer, and not to the account.
                if available >= amount {
                    self.post(owner, Credited, amount);
                }
            }
            Event::AccountDebited { person, amount, .. } => {
                let owner = self.add_person(person, PartyRole::Owner)?;
                self.post(owner, Debited, amount);
            }
            Event::PaidOut { person, amount, .. } => {
                let owner = self.add_person(person, PartyRole::Owner)?;
                self.post(owner, PaidOut, amount);
            }

            // Relations and their quotas.
            Event::RelationProposed { relation, .. }
            | Event::RelationAccepted { relation, .. }
            | Event::RelationDeclined { relation }
            | Event::RelationImported { relation, .. }
            | Event::ProposalLapsed { relation }
            | Event::QuotaSet { relation, .. }
            | Event::QuotaImported { relation, .. }
            | Event::OfferMade { relation, .. }
            | Event::OfferAccepted { relation, .. }
            | Event::ReturnDelayed { relation, .. }
            | Event::ImportRecalled { relation, .. }
            | Event::DirectLimitsSet { relation } => {
                self.add_relation(relation)?;
            }
            Event::OfferDeclined { relation, amount, .. }
            | Event::OfferReturned { relation, amount, .. }
            | Event::QuotaReduced { relation, amount, .. }
            | Event::QuotaExpired { relation, returned: amount } => {
                let donor = self.add_relation(relation)?;
                self.post(donor, Freed, amount);
            }
            Event::RelationReleased { relation, returned, ref retained, .. } => {
                let donor = self.add_relation(relation)?;
                let retained = retained.as_ref().map_or(Fen::ZERO, |retained| retained.amount);
                self.post(donor, Freed, returned.checked_add(retained)?);
            }
            Event::QuotaReturned { donor, amount } => {
                let donor = self.add_person(donor, PartyRole::Donor)?;
                self.post(donor, Freed, amount);
            }

            // Applications are between the donor and the province.
            Event::ApplicationMade { relation, .. } => {
                self.add_donor(self.state.relations.find(relation)?);
            }
            Event::ApplicationDeclined { application, relation, .. }
            | Event::ApplicationLapsed { application, relation } => {
                let donor = self.add_donor(self.state.relations.find(relation)?);
                // A donor with many relations may have left the province before ticks have ended them all.
                let area = self.state.area_applied_to(self.state.applications.find(application)?);
                if area.province() != donor.areas.account.province() {
                    self.add_areas([area]);
                }
            }
            Event::QuotaFunded { relation, amount, .. } => {
                let donor = self.add_donor(self.state.relations.find(relation)?);
                self.post(donor, Funded, amount);
            }

            // Holds, payments and refunds.
            Event::SpendAuthorised { hold, .. } => {
                self.add_hold(hold)?;
            }
            Event::HoldReleased { hold, own, ref legs, .. } => {
                let beneficiary = self.add_hold(hold)?;
                self.post(beneficiary, Freed, own);
                for LegRefunded { relation, amount, .. } in legs.iter().filter(|leg| !leg.to_quota) {
                    let donor = self.found.parties.iter().find(|party| party.relation == Some(*relation));
                    self.post(*donor?, Freed, *amount);
                }
            }
            Event::Settled { payment, .. } => {
                let record = self.add_payment(payment)?;
                // The beneficiary is the first party, and the donor of each leg follows.
                self.post_in_area(self.found.parties[0], record.own.area, Spent, record.own.amount);
                for (index, leg) in record.legs.iter().enumerate() {
                    self.post_in_area(self.found.parties[1 + index], leg.area, Spent, leg.amount);
                }
            }
            Event::Refunded { refund, payment, .. } | Event::RefundUndone { refund, payment, .. } => {
                self.add_refund(refund, payment)?;
            }
            Event::PaymentReversed { payment, .. }
            | Event::Recovered { payment, .. }
            | Event::DebtSet { payment, .. } => {
                self.add_payment(payment)?;
            }
            // The preceding events notify the other parties.
            Event::BillRevised { .. } => match self.context.caller {
                Caller::Institution(institution) => self.found.institution = Some(institution),
                caller => self.found.others.push(caller),
            },
            // The preceding event says what was undone. Without one, only the caller is concerned.
            Event::Reversed { .. } => match (previous, self.context.caller) {
                (Some(undone), _) => self.found = EventAudience { postings: Vec::new(), ..undone.clone() },
                (None, Caller::Institution(institution)) => self.found.institution = Some(institution),
                (None, caller) => self.found.others.push(caller),
            },

            // Transfers to another province.
            Event::TransferApplied { case, .. }
            | Event::TransferAccepted { case, .. }
            | Event::TransferCompleted { case }
            | Event::TransferAbandoned { case }
            | Event::TransferOverdue { case, .. } => {
                self.add_transfer(case, self.context.position)?;
            }
            Event::TransferSent { case, amount } => {
                let TransferParties { owner, from, .. } = self.add_transfer(case, self.context.position)?;
                self.post_in_area(owner, from, Sent, amount);
            }
            Event::TransferReceived { case, amount } => {
                let TransferParties { owner, to, .. } =
                    self.add_transfer(case, self.context.position.next())?;
                self.post_available(owner, to, Received, amount);
            }
            Event::TransferFailed { case, returned } => {
                let TransferParties { owner, from, .. } = self.add_transfer(case, self.context.position)?;
                self.post_available(owner, from, Received, returned);
            }

            // Money between provinces.
            Event::ClearingConfirmed { payer, payee, .. }
            | Event::ClearingDisputed { payer, payee, .. }
            | Event::RecallAsked { payer, payee, .. }
            | Event::ClearingRecalled { payer, payee, .. }
            | Event::ClearingPaid { payer, payee, .. } => {
                self.found.others.extend([payer, payee].map(|area| Caller::Province(area.province())));
            }
            Event::PrepaymentAdvanced { province, .. }
            | Event::PrepaymentAlarm { province, .. }
            | Event::PrepaymentFunded { province, .. }
            | Event::PrepaymentRecalled { province, .. }
            | Event::PrepaymentAdjusted { province, .. } => {
                self.found.others.push(Caller::Province(province))
            }
        }
        Some(())
    }

    /// Adds a party with the id and the areas that it had before a position.
    fn add_party(
        &mut self,
        person: PersonNo,
        role: PartyRole,
        relation: Option<RelationId>,
        before: Position,
    ) -> FeedParty {
        let person = self.state.surviving_record_before(person, before);
        let moment = if self.follows_move { self.context.position.next() } else { before };
        let offices = self.state.areas_before(person, moment);
        let areas = self.state.effective_areas_in(offices, self.context.at.month());
        let party =
            FeedParty { person: self.state.id_before(person, before), role, areas, offices, relation };
        self.found.parties.push(party);
        party
    }

    fn add_person(&mut self, person: Person, role: PartyRole) -> Option<FeedParty> {
        let position = self.context.position;
        Some(self.add_party(self.state.person_before(person, position)?, role, None, position))
    }

    fn add_donor(&mut self, relation: RelationNo) -> FeedParty {
        let donor = self.state.relations[relation].donor;
        let id = self.state.relations.key(relation);
        self.add_party(donor, PartyRole::Donor, Some(id), self.context.position)
    }

    fn add_beneficiary(&mut self, person: PersonNo) -> FeedParty {
        self.add_party(person, PartyRole::Beneficiary, None, self.context.position)
    }

    /// Adds both parties of a relation, and returns the donor.
    fn add_relation(&mut self, relation: RelationId) -> Option<FeedParty> {
        let relation = self.state.relations.find(relation)?;
        let donor = self.add_donor(relation);
        self.add_beneficiary(self.state.relations[relation].beneficiary);
        Some(donor)
    }

    fn add_areas(&mut self, areas: impl IntoIterator<Item = Area>) {
        let state = self.state;
        let month = self.context.at.month();
        for area in areas {
            let pool = state.effective_area_in(area, month);
            self.found.others.push(Caller::Agency(pool));
            if area != pool && state.office(area) == area {
                self.found.others.push(Caller::Agency(area));
            }
        }
    }

    /// Adds a person whose areas change with this event. The party has the new ones, and the old ones are
    /// concerned, too.
    fn add_moved_person(&mut self, person: Person, named: &[Area]) -> Option<()> {
        let position = self.context.position;
        let person = self.state.person_before(person, position)?;
        self.add_party(person, PartyRole::Owner, None, position.next());
        let left = self.state.areas_before(person, position);
        self.add_areas([left.insurance, left.account].iter().chain(named).copied());
        Some(())
    }

    /// Adds the provinces with a book of their own that have ever kept an account of a person whose id
    /// changes. Their books still have what was spent, under the former id (rule `outside-book`).
    fn add_former_book_provinces(&mut self, person: Person) -> Option<()> {
        let state = self.state;
        let position = self.context.position;
        let owner = state.person_before(person, position.next())?;
        // Include the records that an undone join separates, because their books have the id too.
        let records = [position.next(), position].into_iter().flat_map(|at| state.records_before(owner, at));
        for area in records.flat_map(|record| state.account_areas_until(record, position)) {
            let mut versions = state.provinces.get(area.province())?.keeping.iter().flatten();
            let has_book = versions.any(|(_, keeping)| keeping.outside && keeping.set < position);
            let province = Caller::Province(area.province());
            if has_book && !self.found.others.contains(&province) {
                self.found.others.push(province);
            }
        }
        Some(())
    }

    /// Adds the parties of a hold, and returns the beneficiary.
    fn add_hold(&mut self, hold: HoldId) -> Option<FeedParty> {
        let record = self.state.holds.get(hold)?;
        self.found.institution = Some(record.institution);
        self.add_areas([record.area]);
        let beneficiary = self.add_beneficiary(record.beneficiary);
        for leg in &record.legs {
            self.add_donor(leg.relation);
        }
        Some(beneficiary)
    }

    /// Adds the beneficiary of a payment, and then the donor of each leg. The areas that paid stay concerned
    /// when their persons have left, because they clear the refunds.
    fn add_payment(&mut self, payment: PaymentId) -> Option<&'a PaymentRecord> {
        let record = self.state.payments.get(payment)?;
        if let Payee::Institution(institution, _) = record.payee {
            self.found.institution = Some(institution);
        }
        self.add_areas([record.area, record.home, record.own.area]);
        self.add_beneficiary(record.beneficiary);
        for leg in &record.legs {
            self.add_donor(leg.relation);
            self.add_areas([leg.area]);
        }
        Some(record)
    }

    /// Adds the parties of a refund or of its undoing, and the postings of its parts.
    fn add_refund(&mut self, refund: RefundId, payment: PaymentId) -> Option<()> {
        self.add_payment(payment)?;
        let record = self.state.refunds.get(refund)?;
        let legs = record.legs.iter().map(|part| (1 + usize::from(part.place), part));
        for (index, part) in legs.chain(record.own.iter().map(|part| (0, part))) {
            let party = *self.found.parties.get(index)?;
            match part.to {
                Destination::Quota(area) | Destination::Account(area) if record.undoes.is_some() => {
                    self.post_in_area(party, area, PostingKind::Spent, part.amount);
                }
                Destination::Quota(area) => {
                    self.post_in_area(party, area, PostingKind::GivenBack, part.amount)
                }
                Destination::Account(area) => {
                    self.post_available(party, area, PostingKind::GivenBack, part.amount);
                }
                // The money reaches an account with the balance of the transfer.
                Destination::Transit(_) => {}
            }
        }
        Some(())
    }

    /// Adds the parties of a transfer, with the person's id and areas as they were before a position.
    fn add_transfer(&mut self, case: CaseId, before: Position) -> Option<TransferParties> {
        let record = self.state.cases.get(case)?;
        self.add_areas([record.from, record.to]);
        let owner = self.add_party(record.person, PartyRole::Owner, None, before);
        Some(TransferParties { owner, from: record.from, to: record.to })
    }

    fn post(&mut self, party: FeedParty, kind: PostingKind, amount: Fen) {
        self.post_in_area(party, party.areas.account, kind, amount);
    }

    fn post_in_area(&mut self, party: FeedParty, area: Area, kind: PostingKind, amount: Fen) {
        if !amount.is_zero() {
            let FeedParty { person, relation, .. } = party;
            let area = self.state.effective_area_in(area, self.context.at.month());
            let outside = self.state.was_externally_held(area, self.context.at, self.context.position);
            self.found.postings.push(Posting { person, area, kind, amount, relation, outside });
        }
    }

    /// Posts money that comes back to an account, and is available there.
    fn post_available(&mut self, party: FeedParty, area: Area, kind: PostingKind, amount: Fen) {
        self.post_in_area(party, area, kind, amount);
        self.post_in_area(party, area, PostingKind::Freed, amount);
    }
}
