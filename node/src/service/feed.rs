//! Sends each event to everybody whom it concerns, whoever caused it (rule 5g.7).
//!
//! The ledger says whom an event concerns. Here it is decided if the reader is among them, and everything is left out
//! that a query would hide from this reader.

use super::fault_status;
use super::follow::{self, Telling, transactions_of};
use super::visibility::Viewer;
use crate::listener::Origin;
use crate::shared::Shared;
use ::ledger::query::feed::{self, Concerned, FeedParty, Occasion, PartyRole};
use ::ledger::{Answer, Caller, Outcome, Stamp, Transaction};
use futures::stream::BoxStream;
use prost::Message;
use proto::v1::{self as pb, event::Kind};
use state::{JournalPage, JournalRecord, State};
use std::sync::Arc;
use tonic::{Request, Status};

/// The most bytes of the events in one message.
const MESSAGE_BYTES: usize = 1_000_000;
/// The transactions that are looked at in one step. No entry is applied meanwhile, and their records may be on disk.
const STEP: usize = 64;

/// Sends the events from an index on to a client.
pub(super) fn feed(
    shared: &Arc<Shared>,
    request: &Request<pb::FeedRequest>,
) -> Result<BoxStream<'static, Result<pb::FeedResponse, Status>>, Status> {
    let origin = Origin::of(request.extensions());
    let viewer = Viewer::of(request)?;
    viewer.record_look(shared, "the feed");
    follow::open(shared, origin, request.get_ref().from_index, Feed(viewer))
}

/// The feed of one reader.
struct Feed(Viewer);

impl Telling for Feed {
    type Message = pb::FeedResponse;

    const TELLS_NEXT: bool = true;

    fn heartbeat(committed: u64, next: u64) -> pb::FeedResponse {
        pb::FeedResponse { events: Vec::new(), next, committed, more: false }
    }

    fn page(&self, state: &State, page: &JournalPage) -> Result<Vec<pb::FeedResponse>, Status> {
        let mut events = Vec::new();
        for record in &page.entries {
            each_decision(state, record, |ledger, decided| {
                events.extend(decided.told(ledger, &self.0)?.events);
                Ok(())
            })?;
        }
        Ok(messages(events, page.covered, page.next, MESSAGE_BYTES))
    }
}

/// Divides the events before `next` into messages of at most so many bytes.
fn messages(events: Vec<pb::FeedEvent>, committed: u64, next: u64, most: usize) -> Vec<pb::FeedResponse> {
    let mut messages = Vec::new();
    let mut open = Vec::<pb::FeedEvent>::new();
    let mut bytes = 0;
    for event in events {
        // Each event has a tag and a length, too.
        let length = event.encoded_len() + 4;
        if let Some(last) = open.last().filter(|_| bytes + length > most) {
            let next = event.index;
            let more = last.index == event.index;
            messages.push(pb::FeedResponse { events: std::mem::take(&mut open), next, committed, more });
            bytes = 0;
        }
        bytes += length;
        open.push(event);
    }
    messages.push(pb::FeedResponse { events: open, next, committed, more: false });
    messages
}

/// A transaction of the journal with its answer.
pub(super) struct Decided<'a> {
    pub transaction: &'a Transaction,
    pub answer: &'a Answer,
    at: Stamp,
}

/// Visits the decisions of an entry. Answers that only repeat an earlier decision are left out.
pub(super) fn each_decision(
    state: &State,
    record: &JournalRecord,
    mut visit: impl FnMut(&::ledger::State, Decided<'_>) -> Result<(), Status>,
) -> Result<(), Status> {
    let times = feed::times(&record.answers, Stamp(record.stamp));
    let all = transactions_of(record)?.transactions.iter().zip(&record.answers).zip(times);
    let all = all.map(|((transaction, answer), at)| Decided { transaction, answer, at });
    let mut first = all.filter(|decided| !decided.answer.repeated).peekable();
    while first.peek().is_some() {
        let reader = state.reader().map_err(fault_status)?;
        first.by_ref().take(STEP).try_for_each(|decided| visit(&reader, decided))?;
    }
    Ok(())
}

/// The part of a decision that a reader may know.
#[derive(Default)]
pub(super) struct Told {
    pub events: Vec<pb::FeedEvent>,
    /// True if the reader may know who asked for what, and not only the consequences.
    pub with_cause: bool,
}

impl Decided<'_> {
    /// The events that concern a reader. A refusal has none.
    pub(super) fn told(&self, state: &::ledger::State, viewer: &Viewer) -> Result<Told, Status> {
        let Outcome::Done(events) = &self.answer.outcome else { return Ok(Told::default()) };
        let position = self.answer.position;
        let caller = self.transaction.caller;
        let occasion = Occasion { position, at: self.at, caller };
        let all = feed::concerned(state, occasion, events);
        let all =
            all.ok_or_else(|| Status::data_loss(format!("decision {position} names an unknown record")))?;
        let sight = Sight { state, viewer };
        let with_cause = caller == Caller::Node
            || viewer.follows(state, &caller)
            || all.get(feed::main_event(events)).is_some_and(|main| sight.gets(main));
        let theirs = events.iter().zip(&all).enumerate().filter(|(_, (_, concerned))| sight.gets(concerned));
        let events = theirs.map(|(number, (event, concerned))| {
            let mut event = wire::feed_event_to_proto(&occasion, number, event, concerned);
            event.caller = with_cause.then(|| wire::caller_to_proto(caller));
            sight.fit(event, concerned)
        });
        Ok(Told { events: events.collect(), with_cause })
    }
}

/// The rights of a reader, by the areas that persons had at the moment of an event.
struct Sight<'a> {
    state: &'a ::ledger::State,
    viewer: &'a Viewer,
}

impl Sight<'_> {
    fn reads_for(&self, caller: Caller) -> bool {
        self.viewer.reads_for(self.state, &caller)
    }

    /// True if the reader may see the person's own record, with the account.
    fn sees(&self, party: &FeedParty) -> bool {
        self.viewer.is_app_for(self.state, party.person)
            || self.reads_for(Caller::Agency(party.areas.insurance))
            || self.reads_for(Caller::Agency(party.areas.account))
    }

    fn is_institution(&self, concerned: &Concerned) -> bool {
        concerned
            .institution
            .iter()
            .flat_map(|code| self.state.heirs(*code))
            .any(|heir| self.reads_for(Caller::Institution(heir)))
    }

    /// True if an event concerns the reader.
    fn gets(&self, concerned: &Concerned) -> bool {
        let identity = self.viewer.identity();
        identity.reads_everything()
            || concerned.is_setting && (identity.is_province() || identity.is_agency())
            || concerned.parties.iter().any(|party| self.sees(party))
            || concerned.others.iter().any(|other| self.reads_for(*other))
            || self.is_institution(concerned)
    }

    /// Adds the parties and the postings that the reader may know, and removes the balances of others.
    fn fit(&self, mut event: pb::FeedEvent, concerned: &Concerned) -> pb::FeedEvent {
        let seen: Vec<bool> = concerned.parties.iter().map(|party| self.sees(party)).collect();
        let parties = || concerned.parties.iter().zip(seen.iter().copied());
        event.parties = parties().map(|(party, is_seen)| wire::party_to_proto(party, is_seen)).collect();
        let postings = concerned.postings.iter().filter(|posting| {
            self.reads_for(Caller::Agency(posting.area))
                || parties().any(|(party, is_seen)| is_seen && party.person == posting.person)
        });
        event.postings = postings.map(wire::posting_to_proto).collect();
        let sees = |role| parties().any(|(party, is_seen)| is_seen && party.role == role);
        match event.event.as_mut().and_then(|event| event.kind.as_mut()) {
            Some(
                Kind::QuotaSet(pb::QuotaSet { available, .. })
                | Kind::QuotaReduced(pb::QuotaReduced { available, .. })
                | Kind::QuotaImported(pb::QuotaImported { available, .. })
                | Kind::OfferMade(pb::OfferMade { available, .. }),
            ) if !sees(PartyRole::Donor) => available.clear(),
            // The rest of a quota is for its two parties. The institution has it in its receipt.
            Some(
                Kind::Settled(pb::Settled { legs, .. })
                | Kind::SpendAuthorised(pb::SpendAuthorised { legs, .. }),
            ) if !sees(PartyRole::Beneficiary) && !self.is_institution(concerned) => {
                let donors = parties().filter(|(party, _)| party.role == PartyRole::Donor);
                let hidden = legs.iter_mut().zip(donors).filter(|(_, (_, is_seen))| !is_seen);
                hidden.for_each(|(leg, _)| leg.unused.clear());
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
        assert_eq!(messages(Vec::new(), 60, 55, 1), [Feed::heartbeat(60, 55)]);
        for most in [1, 200, 1_000, usize::MAX] {
            let messages = messages(events.clone(), 60, 55, most);
            let mut sent = Vec::new();
            for message in &messages {
                let bytes: usize = message.events.iter().map(Message::encoded_len).sum();
                assert!(message.events.len() == 1 || bytes <= most, "{most}");
                sent.extend(message.events.iter().cloned());
                let following = events.get(sent.len());
                assert_eq!(message.next, following.map_or(55, |event| event.index));
                assert_eq!(message.more, sent.last().is_some_and(|last| last.index == message.next));
            }
            assert_eq!(sent, events);
        }
    }
}
