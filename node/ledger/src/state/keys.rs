//! Declares the types that are keys of tables and of indexes, and encodes them so that their bytes sort like
//! their values.

use super::BookingKey;
use super::clearing::{Scope, Use};
use crate::id::{
    ApplicationId, Area, CaseId, HoldId, Institution, OfferId, PaymentId, Person, Position, Province,
    Reference, RefundId, RelationId,
};
use crate::sender::SenderKey;
use crate::stamp::{Month, Stamp};
use tables::{Key, KeyBuffer, SortableKey};

impl Key for Institution {}
impl Key for super::Issuer {}
impl Key for Person {}
impl Key for Month {}
impl Key for Area {}
impl Key for Province {}
impl Key for Scope {}
impl Key for Use {}
impl Key for BookingKey {}
impl Key for SenderKey {}

impl Key for Reference {
    const HEAP_BYTES: usize = 64;
}

impl Key for Position {
    const LOG_POSITION: Option<fn(Position) -> [u8; 10]> = Some(sort_key);
}

/// The bytes of a position that sort like it.
fn sort_key(position: Position) -> [u8; 10] {
    let mut bytes = [0; 10];
    bytes[..8].copy_from_slice(&position.index.to_be_bytes());
    bytes[8..].copy_from_slice(&position.offset.to_be_bytes());
    bytes
}

/// Declares ids that are log positions as keys, each with the usual heap size of its table's records in
/// bytes.
macro_rules! positions {
    ($($id:ty: $heap_bytes:literal,)*) => {$(
        impl Key for $id {
            const LOG_POSITION: Option<fn($id) -> [u8; 10]> = Some(|id| sort_key(id.0));
            const HEAP_BYTES: usize = $heap_bytes;
        }
    )*};
}

positions! {
    RelationId: 0,
    OfferId: 0,
    ApplicationId: 0,
    HoldId: 160,
    CaseId: 0,
    PaymentId: 144,
    RefundId: 64,
}

impl SortableKey for Stamp {
    fn write(self, to: KeyBuffer) -> KeyBuffer {
        to.append(&self.0.to_be_bytes())
    }

    fn read(from: &mut KeyBuffer) -> Stamp {
        Stamp(u64::from_be_bytes(from.take()))
    }
}

impl SortableKey for Person {
    fn write(self, to: KeyBuffer) -> KeyBuffer {
        to.append(&self.0)
    }

    fn read(from: &mut KeyBuffer) -> Person {
        Person(from.take())
    }
}

impl SortableKey for Month {
    fn write(self, to: KeyBuffer) -> KeyBuffer {
        to.append(&self.year.to_be_bytes()).append(&[self.month])
    }

    fn read(from: &mut KeyBuffer) -> Month {
        let year = u16::from_be_bytes(from.take());
        let [month] = from.take();
        Month { year, month }
    }
}

impl SortableKey for Province {
    fn write(self, to: KeyBuffer) -> KeyBuffer {
        to.append(&[self.code()])
    }

    fn read(from: &mut KeyBuffer) -> Province {
        let [code] = from.take();
        Province::new(code).expect("a stored key holds a valid province code")
    }
}

impl SortableKey for Area {
    fn write(self, to: KeyBuffer) -> KeyBuffer {
        to.append(&self.code().to_be_bytes())
    }

    fn read(from: &mut KeyBuffer) -> Area {
        Area::try_from(u32::from_be_bytes(from.take())).expect("a stored key holds a valid area code")
    }
}
