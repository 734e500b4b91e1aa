//! Writes the events of a transaction. An event has the same fields in a message as in the ledger.

mod kinds;

use super::BadField;
use super::convert::{Read, Write, write_conversions};
use super::text::{format_relation, format_signed_yuan};
use ledger::decision::{LegPaid, LegRefunded, ProvinceSpent, Retained, Skipped};
use ledger::{Event, Refusal};
use proto::v1::{self as pb, event::Kind};

/// Writes an event.
pub fn event_to_proto(event: &Event) -> pb::Event {
    pb::Event { kind: Some(kinds::kind(event)) }
}

/// A random event of each kind.
#[cfg(test)]
pub(super) fn random_events(source: &mut crate::tests::values::RandomSource) -> Vec<Event> {
    use crate::tests::values::Random;
    let mut events = kinds::random_events(source);
    events.push(Event::Settled {
        payment: Random::random(source),
        hold: Random::random(source),
        premium: Random::random(source),
        own: Random::random(source),
        legs: Random::random(source),
        cash: Random::random(source),
        skipped: Random::random(source),
        own_skipped: Random::random(source),
    });
    events
}

/// Writes `Settled`, the only event whose message has different fields than in the ledger.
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

write_conversions! {
    LegPaid { relation, amount, unused }
    LegRefunded { relation, amount, to_quota }
}

impl Write<pb::ProvinceSpent> for ProvinceSpent {
    fn write(&self) -> pb::ProvinceSpent {
        pb::ProvinceSpent { province: self.province.write(), spent: format_signed_yuan(self.fen()) }
    }
}

impl Write<Option<pb::Retained>> for Option<Box<Retained>> {
    fn write(&self) -> Option<pb::Retained> {
        self.as_ref().map(|money| pb::Retained { amount: money.amount.write(), until: money.until.write() })
    }
}

impl Write<Option<i32>> for Option<Refusal> {
    fn write(&self) -> Option<i32> {
        self.map(|reason| i32::from(reason.number()))
    }
}

impl Write<pb::Skipped> for Skipped {
    fn write(&self) -> pb::Skipped {
        pb::Skipped { relation: format_relation(self.relation), reason: i32::from(self.reason.number()) }
    }
}

/// Writes the relations that a payment has skipped.
pub(super) fn skipped_to_proto(skipped: &Option<Box<[Skipped]>>) -> Vec<pb::Skipped> {
    skipped.iter().flatten().map(Write::write).collect()
}

/// Reads the relations that a payment has skipped.
pub(super) fn skipped_from_proto(messages: &[pb::Skipped]) -> Result<Option<Box<[Skipped]>>, BadField> {
    if messages.is_empty() {
        return Ok(None);
    }
    let read = |message: &pb::Skipped| -> Result<Skipped, BadField> {
        let relation = Read::read(&message.relation)?;
        let reason = u16::try_from(message.reason).ok().and_then(|number| Refusal::try_from(number).ok());
        Ok(Skipped { relation, reason: reason.ok_or("has an unknown reason")? })
    };
    let skipped: Result<Box<[Skipped]>, BadField> = messages.iter().map(read).collect();
    skipped.map(Some).map_err(|error| error.within("skipped"))
}
