//! Writes lists of accounts, and the entries of accounts that have a reference.

use super::super::enums::{of_credit_kind, of_debit_reason};
use super::super::stamp_to_proto;
use super::super::text::{format_person, of_area, of_position, of_reference, of_sum, of_yuan};
use ledger::query::accounts::AccountSums;
use ledger::state::{Account, Booked, BookingRecord};
use ledger::{Area, Person, Reference, State};
use proto::v1 as pb;

/// An account in a list.
pub fn account_row_to_proto(person: Person, account: &Account) -> pb::AccountRow {
    pb::AccountRow {
        person: format_person(person),
        area: of_area(account.area),
        available: of_yuan(account.available),
        reserved: of_yuan(account.reserved),
        held: of_yuan(account.held),
        credited: of_yuan(account.credited),
        debited: of_yuan(account.debited.unwrap_or_default()),
    }
}

/// The sums of a list of accounts.
pub fn account_sums_to_proto(sums: &AccountSums) -> pb::AccountTotals {
    pb::AccountTotals {
        count: sums.count,
        available: of_sum(sums.available),
        reserved: of_sum(sums.reserved),
        held: of_sum(sums.held),
        credited: of_sum(sums.credited),
        debited: of_sum(sums.debited),
    }
}

/// An entry of an account in an area. Money that the ledger has returned by itself has no reference.
pub fn booking_to_proto(
    state: &State,
    area: Area,
    reference: Option<Reference>,
    record: &BookingRecord,
) -> pb::Booking {
    let (kind, credit_kind, debit_reason) = match record.booked {
        Booked::Credit(kind) => (pb::BookingKind::Credit, of_credit_kind(kind), 0),
        Booked::Funding => (pb::BookingKind::Funding, 0, 0),
        Booked::Debit(reason) => (pb::BookingKind::Debit, 0, of_debit_reason(reason)),
    };
    pb::Booking {
        area: of_area(area),
        reference: of_reference(reference),
        person: format_person(state.current_id(record.person)),
        kind: kind as i32,
        credit_kind,
        debit_reason,
        amount: of_yuan(record.amount),
        position: of_position(record.position),
        at: Some(stamp_to_proto(record.at)),
    }
}
