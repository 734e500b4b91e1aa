//! The ids in the samples.

use ledger::command::{AreaTerms, Invoice, ProvinceTerms};
use ledger::{
    Area, CaseId, Fen, FileNumber, HoldId, Institution, OfferId, PaymentId, Person, Position, Province,
    Reference, RefundId, RelationId, RequestId, Stamp, Sum,
};

pub const AT: Stamp = Stamp(1_772_323_200_000);
pub const DONOR: Person = Person([0xd0; 16]);
pub const BENEFICIARY: Person = Person([0xb0; 16]);
pub const RELATION: RelationId = RelationId(Position { index: 258, offset: 3 });
pub const PAYMENT: PaymentId = PaymentId(Position { index: 259, offset: 0 });
pub const OFFER: OfferId = OfferId(Position { index: 260, offset: 1 });
pub const HOLD: HoldId = HoldId(Position { index: 261, offset: 2 });
pub const REFUND: RefundId = RefundId(Position { index: 262, offset: 4 });
pub const CASE: CaseId = CaseId(Position { index: 263, offset: 5 });
pub const REQUEST: RequestId = RequestId([1, 2, 3, 4, 5, 6, 0x77, 8, 9, 10, 11, 12, 13, 14, 15, 16]);

pub fn fen(amount: u64) -> Fen {
    Fen::new(amount).expect("an amount")
}

pub fn sum(amount: u64) -> Sum {
    Sum::new(u128::from(amount))
}

pub fn area(code: u32) -> Area {
    Area::new(code).expect("an area")
}

pub fn province(code: u8) -> Province {
    Province::new(code).expect("a province")
}

pub fn hospital() -> Institution {
    Institution::new("H41010000001").expect("an institution")
}

pub fn file() -> FileNumber {
    FileNumber::new("A-1").expect("a number")
}

#[allow(clippy::needless_update, reason = "an invoice may get more facts")]
pub fn invoice() -> Invoice {
    Invoice {
        reference: Reference::new("B-1"),
        bill: Reference::new("H1/2026-10.7_a:b"),
        total: Some(fen(30_000)),
        fund: Some(fen(18_000)),
        ..Invoice::default()
    }
}

pub fn area_terms() -> AreaTerms {
    AreaTerms {
        floor: fen(200_000),
        pays_here: true,
        pays_elsewhere: false,
        pays_premiums: true,
        returns_late: true,
    }
}

pub fn province_terms() -> ProvinceTerms {
    ProvinceTerms { raises_per_day: Some(2), raise_max: Some(fen(50_000)), direct_aid: true }
}
