//! The history of a person: money given to relatives, payments, bookings and applications.

use super::pages::{cut, page_rows, read_token};
use super::{Answered, QueryCall, bad};
use ::ledger::query::history::{aid, applications, bookings, grants, payments};
use ::ledger::state::{BookingName, BookingNo, GrantNo, PaymentNo};
use ::ledger::{PaymentId, Position};
use proto::status;
use proto::v1::{self as pb, Side};

impl QueryCall<'_> {
    pub async fn list_payments(&self, asked: pb::ListPaymentsRequest) -> Answered<pb::ListPaymentsResponse> {
        let person = wire::person_from_proto("person", &asked.person).map_err(bad)?;
        let filter = format!("payments {} {}", asked.person, asked.side);
        let after: Option<PaymentId> = read_token(&filter, &asked.page_token)?;
        let most = page_rows(asked.page_size);
        if asked.side() == Side::Unspecified {
            return Err(status::bad_field("side", "must be SIDE_DONOR or SIDE_BENEFICIARY"));
        }
        let (state, header) = self.state(asked.consistency).await?;
        let person = self.seen(&state, person)?;
        let found: Vec<PaymentNo> = match asked.side() {
            Side::Donor => aid(&state, person, after).take(most + 1).collect(),
            Side::Beneficiary | Side::Unspecified => payments(&state, person, after).take(most + 1).collect(),
        };
        let (found, next_page_token) = cut(found, most, &filter, |last| state.payments.key(last));
        Ok(pb::ListPaymentsResponse {
            header,
            payments: found.iter().map(|payment| self.payment(&state, *payment)).collect(),
            next_page_token,
        })
    }

    pub async fn list_grants(&self, asked: pb::ListGrantsRequest) -> Answered<pb::ListGrantsResponse> {
        let person = wire::person_from_proto("person", &asked.person).map_err(bad)?;
        let filter = format!("grants {}", asked.person);
        let after: Option<Position> = read_token(&filter, &asked.page_token)?;
        let most = page_rows(asked.page_size);
        let (state, header) = self.state(asked.consistency).await?;
        let person = self.seen(&state, person)?;
        let found: Vec<GrantNo> = grants(&state, person, after).take(most + 1).collect();
        let (found, next_page_token) = cut(found, most, &filter, |last| state.grants.key(last));
        Ok(pb::ListGrantsResponse {
            header,
            grants: found.iter().map(|grant| wire::grant_to_proto(&state, *grant)).collect(),
            next_page_token,
        })
    }

    pub async fn list_bookings(&self, asked: pb::ListBookingsRequest) -> Answered<pb::ListBookingsResponse> {
        let person = wire::person_from_proto("person", &asked.person).map_err(bad)?;
        let filter = format!("bookings {}", asked.person);
        let after = read_token(&filter, &asked.page_token)?;
        let most = page_rows(asked.page_size);
        let (state, header) = self.state(asked.consistency).await?;
        let found = bookings(&state, self.seen(&state, person)?, after, most + 1);
        let (found, next_page_token) = cut(found, most, &filter, |last| last);
        let written = |booking: BookingNo| {
            let (area, name) = state.bookings.key(booking);
            let reference = match name {
                BookingName::Reference(reference) => Some(reference),
                BookingName::Position(_) => None,
            };
            wire::booking_to_proto(&state, area, reference, &state.bookings[booking])
        };
        Ok(pb::ListBookingsResponse {
            header,
            bookings: found.into_iter().map(written).collect(),
            next_page_token,
        })
    }

    pub async fn list_applications(
        &self,
        asked: pb::ListApplicationsRequest,
    ) -> Answered<pb::ListApplicationsResponse> {
        let person = wire::person_from_proto("person", &asked.person).map_err(bad)?;
        let filter = format!("applications {}", asked.person);
        let after = read_token(&filter, &asked.page_token)?;
        let most = page_rows(asked.page_size);
        let (state, header) = self.state(asked.consistency).await?;
        let found = applications(&state, self.seen(&state, person)?, after, most + 1);
        let (found, next_page_token) = cut(found, most, &filter, |last| last);
        let applications = found.into_iter().map(|one| wire::application_to_proto(&state, one)).collect();
        Ok(pb::ListApplicationsResponse { header, applications, next_page_token })
    }
}
