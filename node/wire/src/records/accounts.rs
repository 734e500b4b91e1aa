//! Writes lists of accounts, and bookings.

use crate::enums::{write_credit_kind, write_debit_reason};
use crate::stamp_to_proto;
use crate::text::{
    format_application, format_area, format_person, format_position, format_reference, format_signed_yuan,
    format_sum, format_yuan,
};
use ledger::query::accounts::AccountSums;
use ledger::query::book::BookAccount;
use ledger::state::{Account, Booked, BookingRecord};
use ledger::{Area, Person, Reference, State};
use proto::v1 as pb;

/// An account in a list.
pub fn account_row_to_proto(person: Person, account: &Account) -> pb::AccountRow {
    pb::AccountRow {
        person: format_person(person),
        area: format_area(account.area),
        available: format_yuan(account.available),
        reserved: format_yuan(account.reserved),
        held: format_yuan(account.held),
        credited: format_yuan(account.credited),
        debited: format_yuan(account.debited.unwrap_or_default()),
    }
}

/// The sums of a list of accounts.
pub fn account_sums_to_proto(sums: &AccountSums) -> pb::AccountTotals {
    pb::AccountTotals {
        count: sums.count,
        available: format_sum(sums.available),
        reserved: format_sum(sums.reserved),
        held: format_sum(sums.held),
        credited: format_sum(sums.credited),
        debited: format_sum(sums.debited),
        insured: sums.insured,
    }
}

/// An account, with the amounts that the province's own book must show for it.
pub fn book_account_to_proto(account: &BookAccount) -> pb::BookAccount {
    let applications = account.applications.iter().map(|open| pb::OpenApplication {
        application: format_application(open.application),
        amount: format_yuan(open.amount),
        lapses_at: Some(stamp_to_proto(open.lapses)),
        area: format_area(open.area),
        office: crate::text::format_office(open.office, open.area),
    });
    let freed_ids = account.freed_ids.iter().map(|lost| pb::FreedId {
        id: format_person(lost.id),
        index: lost.position.index,
        join_undone: lost.join_undone,
    });
    pb::BookAccount {
        person: format_person(account.person),
        former_ids: account.former_ids.iter().copied().map(format_person).collect(),
        total: format_sum(account.total),
        available: format_yuan(account.available),
        spent: format_signed_yuan(account.spent),
        applications: applications.collect(),
        uncovered: account.uncovered,
        area: account.areas.map(|[_, pool]| format_area(pool)).unwrap_or_default(),
        office: account
            .areas
            .map(|[office, pool]| crate::text::format_office(office, pool))
            .unwrap_or_default(),
        freed_ids: freed_ids.collect(),
    }
}

/// A booking of an account in an area. `reference` is none for money that the ledger has returned
/// automatically.
pub fn booking_to_proto(
    state: &State,
    area: Area,
    reference: Option<Reference>,
    record: &BookingRecord,
) -> pb::Booking {
    let (kind, credit_kind, debit_reason) = match record.booked {
        Booked::Credit(kind) => (pb::BookingKind::Credit, write_credit_kind(kind), 0),
        Booked::Funding => (pb::BookingKind::Funding, 0, 0),
        Booked::Debit(reason) => (pb::BookingKind::Debit, 0, write_debit_reason(reason)),
    };
    pb::Booking {
        area: format_area(area),
        reference: format_reference(reference),
        person: format_person(state.current_id(record.person)),
        kind: kind as i32,
        credit_kind,
        debit_reason,
        amount: format_yuan(record.amount),
        position: format_position(record.position),
        at: Some(stamp_to_proto(record.at)),
    }
}
