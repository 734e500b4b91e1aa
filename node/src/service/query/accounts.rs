//! Queries for the accounts of an area or a province, and for the booking with a given reference.

mod list;

use super::{Answered, QueryCall, invalid_field, not_found};
use crate::service::authorization::{Checked, Parties};
use ::ledger::query::accounts::{self, AccountSums, Keeper};
use ::ledger::query::book;
use ::ledger::state::BookingKey;
use ::ledger::{Caller, Province, State};
use list::{AccountList, ListChunk};
use proto::status;
use proto::v1::{self as pb, Reason, list_accounts_request};
use tonic::codegen::BoxStream;

/// The number of records read in one step, and the maximum number of rows in a message.
const RECORDS_PER_STEP: usize = 4_096;

impl QueryCall<'_> {
    pub async fn get_booking(
        &self,
        request: pb::GetBookingRequest,
    ) -> Answered<Checked<pb::GetBookingResponse>> {
        let area = wire::area_from_proto("area", &request.area).map_err(invalid_field)?;
        let reference = wire::reference_from_proto("reference", &request.reference).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let absent =
            || not_found("the area has not used this reference, or this certificate may not see its booking");
        let record = state.bookings.get((area, BookingKey::Reference(reference))).ok_or_else(absent)?;
        // An area may see its booking even after the person has moved away.
        let checked = self.viewer.check_parties(&state, &Parties::area(area));
        let checked = checked
            .or_else(|| Some(self.viewer.check(&state, record.person)?.with_covered_answer(())))
            .ok_or_else(absent)?;
        self.buffer_person_access(&state, record.person);
        let booking = Some(wire::booking_to_proto(&state, area, Some(reference), record));
        Ok(checked.with_covered_answer(pb::GetBookingResponse { header, booking }))
    }

    pub async fn list_accounts(
        &self,
        request: pb::ListAccountsRequest,
    ) -> Answered<Checked<BoxStream<pb::ListAccountsResponse>>> {
        let keeper = match &request.keeper {
            Some(list_accounts_request::Keeper::Area(code)) => {
                Keeper::Area(wire::area_from_proto("area", code).map_err(invalid_field)?)
            }
            Some(list_accounts_request::Keeper::Province(code)) => {
                Keeper::Province(wire::province_from_proto("province", code).map_err(invalid_field)?)
            }
            None => return Err(status::bad_field("keeper", "is missing: give area or province")),
        };
        let list = Balances { keeper, totals_only: request.totals_only, sums: AccountSums::default() };
        self.open_list(keeper, request.consistency, list).await
    }

    pub async fn list_book_accounts(
        &self,
        request: pb::ListBookAccountsRequest,
    ) -> Answered<Checked<BoxStream<pb::ListBookAccountsResponse>>> {
        let province = wire::province_from_proto("province", &request.province).map_err(invalid_field)?;
        self.open_list(
            Keeper::Province(province),
            request.consistency,
            BookAccountList { province, outside: false },
        )
        .await
    }

    /// Starts to stream the accounts of an area or a province, if the viewer may read them.
    async fn open_list<L: AccountList>(
        &self,
        keeper: Keeper,
        consistency: Option<pb::Consistency>,
        list: L,
    ) -> Answered<Checked<BoxStream<L::Message>>> {
        self.wait_until_fresh(consistency.as_ref()).await?;
        let checked = self.authorize_account_list(keeper)?;
        self.note_access(&match keeper {
            Keeper::Area(area) => format!("the accounts of {area}"),
            Keeper::Province(province) => format!("the accounts of {province}"),
        });
        Ok(checked.with_covered_answer(list::open(self.shared, self.viewer.origin, list)?))
    }

    /// Refuses a viewer who may not list these accounts. Refuses unknown codes, too, because an empty list
    /// would hide a typing error.
    fn authorize_account_list(&self, keeper: Keeper) -> Answered<Checked> {
        let state = self.reader()?;
        let (caller, is_known, message) = match keeper {
            Keeper::Area(area) => {
                (Caller::Agency(area), state.areas.get(area).is_some(), "the area is not registered")
            }
            Keeper::Province(code) => (
                Caller::Province(code),
                state.provinces.get(code).is_some(),
                "the province is not registered",
            ),
        };
        let Some(checked) = self.viewer.check_caller(&state, &caller) else {
            let message = "accounts are listed for the area that keeps them, its province, the national agency and auditors";
            return Err(status::status(Reason::CallerNotYours, message));
        };
        if is_known { Ok(checked) } else { Err(not_found(message)) }
    }
}

/// The list of an area's or a province's accounts with their balances.
struct Balances {
    keeper: Keeper,
    totals_only: bool,
    sums: AccountSums,
}

impl AccountList for Balances {
    type Row = pb::AccountRow;
    type Message = pb::ListAccountsResponse;

    fn read(&mut self, state: &State, first: usize, rows: &mut Vec<pb::AccountRow>) -> usize {
        let page = accounts::page(state, self.keeper, first, RECORDS_PER_STEP);
        self.sums.insured += page.insured;
        for (person, account) in page.rows {
            self.sums.add(&account);
            if !self.totals_only {
                rows.push(wire::account_row_to_proto(person, &account));
            }
        }
        page.next
    }

    fn message(
        &self,
        ListChunk { header, rows, last }: ListChunk<pb::AccountRow>,
    ) -> pb::ListAccountsResponse {
        let totals = last.then(|| wire::account_sums_to_proto(&self.sums));
        pb::ListAccountsResponse { header, rows, totals, last }
    }
}

/// The accounts as a province's book should have them.
struct BookAccountList {
    province: Province,
    outside: bool,
}

impl AccountList for BookAccountList {
    type Row = pb::BookAccount;
    type Message = pb::ListBookAccountsResponse;

    fn begin(&mut self, state: &State) {
        self.outside = book::is_externally_held(state, self.province);
    }

    fn read(&mut self, state: &State, first: usize, rows: &mut Vec<pb::BookAccount>) -> usize {
        let page = book::page(state, self.province, first, RECORDS_PER_STEP);
        rows.extend(page.rows.iter().map(wire::book_account_to_proto));
        page.next
    }

    fn message(
        &self,
        ListChunk { header, rows, last }: ListChunk<pb::BookAccount>,
    ) -> pb::ListBookAccountsResponse {
        pb::ListBookAccountsResponse { header, rows, outside: self.outside, last }
    }
}
