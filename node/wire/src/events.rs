//! Writes the events of a transaction. An event has the same fields in a message as in the ledger.

mod kinds;

use super::BadField;
use super::text::of_relation;
use super::twin::{Read, Write, writes};
use ledger::decision::{LegPaid, LegRefunded, Skipped};
use ledger::{Event, Refusal};
use proto::v1::{self as pb, event::Kind};

/// Writes an event.
pub fn event_to_proto(event: &Event) -> pb::Event {
    pb::Event { kind: Some(kinds::kind(event)) }
}

/// A random event of each kind.
#[cfg(test)]
pub(super) fn random_events(from: &mut crate::tests::values::Chance) -> Vec<Event> {
    use crate::tests::values::Random;
    let (payment, hold) = Random::random(from);
    let (premium, own) = Random::random(from);
    let (legs, cash) = Random::random(from);
    let skipped = Random::random(from);
    let mut events = kinds::random_events(from);
    events.push(Event::Settled {
        payment,
        hold,
        premium,
        own,
        legs,
        cash,
        skipped,
        own_skipped: Random::random(from),
    });
    events
}

/// Writes the only event that has another form in messages.
fn settled(event: &Event) -> pb::Settled {
    let Event::Settled { payment, hold, premium, own, legs, cash, skipped, own_skipped } = event else {
        unreachable!("only settlements come here")
    };
    pb::Settled {
        payment: payment.write(),
        own: own.write(),
        legs: legs.write(),
        cash: cash.write(),
        skipped: skipped.write(),
        own_skipped: own_skipped.write(),
        hold: hold.write(),
        premium: premium.map(|(premium, _)| premium.write()).unwrap_or_default(),
        premium_year: premium.map(|(_, year)| year.into()).unwrap_or_default(),
    }
}

writes! {
    LegPaid { relation, amount, unused }
    LegRefunded { relation, amount, to_quota }
}

impl Write<Option<i32>> for Option<Refusal> {
    fn write(&self) -> Option<i32> {
        self.map(|reason| i32::from(reason.number()))
    }
}

impl Write<pb::Skipped> for Skipped {
    fn write(&self) -> pb::Skipped {
        pb::Skipped { relation: of_relation(self.relation), reason: i32::from(self.reason.number()) }
    }
}

/// Writes the relations that a payment has passed over.
pub(super) fn skipped_to_proto(skipped: &Option<Box<[Skipped]>>) -> Vec<pb::Skipped> {
    skipped.iter().flatten().map(Write::write).collect()
}

/// Reads them.
pub(super) fn skipped_from_proto(skipped: &[pb::Skipped]) -> Result<Option<Box<[Skipped]>>, BadField> {
    let one = |one: &pb::Skipped| {
        let reason = u16::try_from(one.reason).ok().and_then(|number| Refusal::try_from(number).ok());
        Ok(Skipped { relation: Read::read(&one.relation)?, reason: reason.ok_or("has an unknown reason")? })
    };
    let skipped: Result<Vec<Skipped>, BadField> = skipped.iter().map(one).collect();
    skipped
        .map(|skipped| (!skipped.is_empty()).then(|| skipped.into()))
        .map_err(|error| error.within("skipped"))
}
