//! Sends each event to everybody whom it concerns, whoever caused it (rule `report-areas`).
//!
//! The ledger says whom an event concerns. This module checks if the viewer is among them, and redacts
//! everything that a query would hide from that viewer. `redaction` has what a donor sees of a bill.

use super::authorization::Viewer;
use super::fault_status;
use super::redaction::{BillParties, Disclosure, reveals_bill};
use super::subscription::{self, StreamEncoder};
use crate::listener::Origin;
use crate::service::shared::NodeContext;
use ::ledger::query::feed::{self, EventAudience, EventContext, FeedParty, PartyRole, Provinces};
use ::ledger::state::RelationNo;
use ::ledger::{Caller, Event, Outcome, Position, Stamp};
use futures::stream::BoxStream;
use prost::Message;
use proto::v1::{self as pb, event::Kind};
use state::{Decision, JournalPage, JournalRecord, State};
use std::sync::Arc;
use tonic::{Request, Status};

/// The maximum size of the events in one message.
const MAX_MESSAGE_BYTES: usize = 1_000_000;
/// The bytes that protobuf adds to each event, for its tag and its length.
const EVENT_OVERHEAD_BYTES: usize = 4;

/// Sends the events from an index on to a client.
pub(super) fn feed(
    shared: &Arc<NodeContext>,
    request: &Request<pb::FeedRequest>,
) -> Result<BoxStream<'static, Result<pb::FeedResponse, Status>>, Status> {
    let origin = Origin::of(request.extensions());
    let viewer = Viewer::of(request)?;
    viewer.write_access_now(shared, "the feed");
    let pb::FeedRequest { from_index, last_entry } = request.get_ref().clone();
    subscription::open(shared, origin, from_index, last_entry, FeedEncoder { viewer })
}

struct FeedEncoder {
    viewer: Viewer,
}

impl StreamEncoder for FeedEncoder {
    type Message = pb::FeedResponse;

    const PAGES_REPORT_PROGRESS: bool = true;

    fn provinces(&self) -> Option<Provinces> {
        self.viewer.identity().provinces()
    }

    fn heartbeat(committed: u64, next: u64) -> pb::FeedResponse {
        pb::FeedResponse { next, committed, ..Default::default() }
    }

    fn encode_page(&self, state: &State, page: &JournalPage) -> Result<Vec<pb::FeedResponse>, Status> {
        let mut events = Vec::new();
        for record in &page.entries {
            let visible = map_decisions(state, record, self.provinces(), |ledger, decision| {
                visible_events(decision, ledger, &self.viewer)
            })?;
            events.extend(visible.into_iter().flat_map(|visible| visible.events));
        }
        if self.viewer.identity().is_loader() {
            events = events.into_iter().filter_map(only_postings).collect();
        }
        let mut messages = split_into_messages(events, page.covered, page.next, MAX_MESSAGE_BYTES);
        if let Some((message, entry)) = messages.last_mut().zip(page.entries.last()) {
            message.last_entry = entry.batch.mark(entry.index);
        }
        Ok(messages)
    }
}

/// Reduces an event to what reconciling a book needs: its postings, and a debit's reference, which identifies
/// the bridge's debits. None if no money has moved.
fn only_postings(event: pb::FeedEvent) -> Option<pb::FeedEvent> {
    let pb::FeedEvent { id, index, at, event, postings, .. } = event;
    let event = event.filter(|event| matches!(event.kind, Some(Kind::AccountDebited(_))));
    (!postings.is_empty()).then(|| pb::FeedEvent { id, index, at, event, postings, ..Default::default() })
}

/// Splits the events before `next` into messages of at most `max_bytes`.
fn split_into_messages(
    events: Vec<pb::FeedEvent>,
    committed: u64,
    next: u64,
    max_bytes: usize,
) -> Vec<pb::FeedResponse> {
    let mut messages = Vec::new();
    let mut pending = Vec::<pb::FeedEvent>::new();
    let mut bytes = 0;
    for event in events {
        let length = event.encoded_len() + EVENT_OVERHEAD_BYTES;
        if let Some(last) = pending.last()
            && bytes + length > max_bytes
        {
            let next = event.index;
            let more = last.index == event.index;
            let events = std::mem::take(&mut pending);
            messages.push(pb::FeedResponse { events, more, ..FeedEncoder::heartbeat(committed, next) });
            bytes = 0;
        }
        bytes += length;
        pending.push(event);
    }
    messages.push(pb::FeedResponse { events: pending, ..FeedEncoder::heartbeat(committed, next) });
    messages
}

/// Converts the decisions of an entry. See [`State::map_decisions`].
pub(super) fn map_decisions<T>(
    state: &State,
    record: &JournalRecord,
    provinces: Option<Provinces>,
    convert: impl FnMut(&::ledger::State, &Decision<'_>) -> Result<T, Status>,
) -> Result<Vec<T>, Status> {
    state.map_decisions(record, provinces, convert).map_err(fault_status)?.into_iter().collect()
}

/// The part of a decision that a viewer may know.
#[derive(Default)]
pub(super) struct VisibleEvents {
    pub events: Vec<pb::FeedEvent>,
    /// True if the viewer may know the caller and what was asked, and not only the consequences.
    pub shows_cause: bool,
    /// True if the transaction is about a bill that the viewer may not see in full.
    pub hides_bill: bool,
}

/// Returns the events that concern a viewer. A refusal has none.
pub(super) fn visible_events(
    decision: &Decision<'_>,
    state: &::ledger::State,
    viewer: &Viewer,
) -> Result<VisibleEvents, Status> {
    let Outcome::Done(events) = &decision.answer.outcome else { return Ok(VisibleEvents::default()) };
    let context @ EventContext { position, at, caller } = decision.context;
    let audiences = feed::concerned(state, context, events);
    let audiences =
        audiences.ok_or_else(|| Status::data_loss(format!("decision {position} names an unknown record")))?;

    let visibility = Visibility { state, viewer, position, at };
    let shows_cause = caller == Caller::Node
        || viewer.may_watch(state, &caller, position)
        || audiences.get(feed::main_event_index(events)).is_some_and(|main| visibility.receives(main));

    let mut visible = Vec::new();
    let mut hides_bill = false;
    for (number, (event, concerned)) in events.iter().zip(&audiences).enumerate() {
        if !visibility.receives(concerned) {
            hides_bill |= reveals_bill(event);
            continue;
        }
        let mut message = wire::feed_event_to_proto(&context, number, event, concerned);
        message.caller = shows_cause.then(|| wire::caller_to_proto(caller));
        let message = visibility.redact(message, concerned);
        match visibility.disclosure(events, number, concerned) {
            Disclosure::Whole => visible.push(message),
            Disclosure::Parts(parts) => {
                hides_bill |= reveals_bill(event);
                visible.extend(parts.event(event, message));
            }
        }
    }
    Ok(VisibleEvents { events: visible, shows_cause, hides_bill })
}

/// Decides what a viewer may see of an event. It uses the areas that the persons had at the time of the
/// event.
struct Visibility<'a> {
    state: &'a ::ledger::State,
    viewer: &'a Viewer,
    position: Position,
    at: Stamp,
}

impl Visibility<'_> {
    fn reads_for(&self, caller: Caller) -> bool {
        match caller {
            Caller::Person(person) => self.viewer.is_app_for(self.state, person, self.position),
            _ => self.viewer.reads_for(self.state, &caller),
        }
    }

    /// True if the viewer may see the person's own record, with the account.
    fn may_see_party(&self, party: &FeedParty) -> bool {
        self.reads_for(Caller::Person(party.person))
            || self.reads_for(Caller::Agency(party.areas.insurance))
            || self.reads_for(Caller::Agency(party.areas.account))
            || [party.offices.insurance, party.offices.account]
                .into_iter()
                .any(|area| self.state.office(area) == area && self.reads_for(Caller::Agency(area)))
    }

    fn may_read_for_institution(&self, concerned: &EventAudience) -> bool {
        concerned
            .institution
            .iter()
            .flat_map(|code| self.state.succession(*code))
            .any(|successor| self.reads_for(Caller::Institution(successor)))
    }

    /// True if an event concerns the viewer.
    fn receives(&self, concerned: &EventAudience) -> bool {
        let identity = self.viewer.identity();
        identity.may_read_all()
            || concerned.is_setting && (identity.is_province() || identity.is_agency())
            || concerned.parties.iter().any(|party| self.may_see_party(party))
            || concerned.others.iter().any(|other| self.reads_for(*other))
            || self.may_read_for_institution(concerned)
    }

    /// How much the viewer sees of one of a transaction's events.
    fn disclosure(&self, events: &[Event], number: usize, concerned: &EventAudience) -> Disclosure {
        let state = self.state;
        let is_seen_patient =
            |party: &FeedParty| party.role == PartyRole::Beneficiary && self.may_see_party(party);
        if self.viewer.identity().may_read_all()
            || concerned.parties.iter().any(is_seen_patient)
            || self.may_read_for_institution(concerned)
        {
            return Disclosure::Whole;
        }
        let Some(bill) = BillParties::of_event(state, events, number) else { return Disclosure::Whole };
        let reads_area =
            |area| self.reads_for(Caller::Agency(state.effective_area_in(area, self.at.month())));
        let reads_donor = |relation: RelationNo| {
            let id = Some(state.relations.key(relation));
            match concerned.parties.iter().find(|party| party.relation == id) {
                Some(donor) => self.may_see_party(donor),
                // A donor who was skipped is no party of the event.
                None => self.viewer.may_see(state, state.relations[relation].donor),
            }
        };
        bill.disclosure_to_third_party(state, reads_area, reads_donor)
    }

    /// Adds the parties and the postings that the viewer may know, and removes the balances of others.
    fn redact(&self, mut event: pb::FeedEvent, concerned: &EventAudience) -> pb::FeedEvent {
        let visible_parties: Vec<bool> =
            concerned.parties.iter().map(|party| self.may_see_party(party)).collect();
        let parties = || concerned.parties.iter().zip(visible_parties.iter().copied());
        event.parties =
            parties().map(|(party, is_visible)| wire::party_to_proto(party, is_visible)).collect();
        let postings = concerned.postings.iter().filter(|posting| {
            self.reads_for(Caller::Agency(posting.area))
                || parties().any(|(party, is_visible)| is_visible && party.person == posting.person)
        });
        event.postings = postings.map(wire::posting_to_proto).collect();

        let sees = |role| parties().any(|(party, is_visible)| is_visible && party.role == role);
        match event.event.as_mut().and_then(|event| event.kind.as_mut()) {
            Some(
                Kind::QuotaSet(pb::QuotaSet { available, .. })
                | Kind::QuotaReduced(pb::QuotaReduced { available, .. })
                | Kind::QuotaImported(pb::QuotaImported { available, .. })
                | Kind::OfferMade(pb::OfferMade { available, .. }),
            ) if !sees(PartyRole::Donor) => available.clear(),
            // The unused quota is shown only to the relation's two parties, and to the institution, whose
            // result has it anyway.
            Some(
                Kind::Settled(pb::Settled { legs, .. })
                | Kind::SpendAuthorised(pb::SpendAuthorised { legs, .. }),
            ) if !sees(PartyRole::Beneficiary) && !self.may_read_for_institution(concerned) => {
                let donors = parties().filter(|(party, _)| party.role == PartyRole::Donor);
                for (leg, (_, is_visible)) in legs.iter_mut().zip(donors) {
                    if !is_visible {
                        leg.unused.clear();
                    }
                }
            }
            _ => {}
        }
        event
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_fit_and_say_how_far_they_reach() {
        let event = |number: u64| pb::FeedEvent {
            id: "7".repeat(number as usize % 50),
            index: 10 + 2 * number.isqrt(),
            ..Default::default()
        };
        let events: Vec<_> = (0..400).map(event).collect();
        assert_eq!(split_into_messages(Vec::new(), 60, 55, 1), [FeedEncoder::heartbeat(60, 55)]);
        for max_bytes in [1, 200, 1_000, usize::MAX] {
            let messages = split_into_messages(events.clone(), 60, 55, max_bytes);
            let mut sent = Vec::new();
            for message in &messages {
                let bytes: usize = message.events.iter().map(Message::encoded_len).sum();
                assert!(message.events.len() == 1 || bytes <= max_bytes, "{max_bytes}");
                sent.extend(message.events.iter().cloned());
                let following = events.get(sent.len());
                assert_eq!(message.next, following.map_or(55, |event| event.index));
                assert_eq!(message.more, sent.last().is_some_and(|last| last.index == message.next));
            }
            assert_eq!(sent, events);
        }
    }
}
