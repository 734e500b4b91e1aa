//! The history of a person: money given to relatives, payments, bookings and applications.

use super::pagination::{page_rows, read_token, truncate_page};
use super::{Answered, QueryCall, invalid_field};
use crate::service::authorization::Checked;
use ::ledger::query::history::{aid, applications, bookings, grants, payments};
use ::ledger::state::{BookingKey, BookingNo, GrantNo, PaymentNo};
use ::ledger::{PaymentId, Position};
use proto::status;
use proto::v1::{self as pb, Side};
use state::miss::overlap;

impl QueryCall<'_> {
    pub async fn list_payments(
        &self,
        request: pb::ListPaymentsRequest,
    ) -> Answered<Checked<pb::ListPaymentsResponse>> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let filter = format!("payments {} {}", request.person, request.side);
        let after: Option<PaymentId> = read_token(&filter, &request.page_token)?;
        let limit = page_rows(request.page_size);
        if request.side() == Side::Unspecified {
            return Err(status::bad_field("side", "must be SIDE_DONOR or SIDE_BENEFICIARY"));
        }
        let (state, header) = self.read_state(request.consistency).await?;
        if self.viewer.is_unenrolled_app_user(&state, person) {
            return Ok(Checked::unrestricted(pb::ListPaymentsResponse { header, ..Default::default() }));
        }
        let person = match self.find_visible_person(&state, person) {
            Err(_) if request.side() == Side::Beneficiary && self.is_gateway() => {
                let payments = self.payments_for_gateway(&state, person, limit);
                return Ok(payments.map(|payments| pb::ListPaymentsResponse {
                    header,
                    payments,
                    ..Default::default()
                }));
            }
            found => found?,
        };
        let found: Vec<PaymentNo> = match request.side() {
            Side::Donor => aid(&state, *person, after).take(limit + 1).collect(),
            Side::Beneficiary | Side::Unspecified => {
                payments(&state, *person, after).take(limit + 1).collect()
            }
        };
        let (found, next_page_token) = truncate_page(found, limit, &filter, |last| state.payments.key(last));
        Ok(person.with_covered_answer(pb::ListPaymentsResponse {
            header,
            payments: overlap(found, |payment| self.payment_details(&state, payment)),
            next_page_token,
        }))
    }

    pub async fn list_grants(
        &self,
        request: pb::ListGrantsRequest,
    ) -> Answered<Checked<pb::ListGrantsResponse>> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let filter = format!("grants {}", request.person);
        let after: Option<Position> = read_token(&filter, &request.page_token)?;
        let limit = page_rows(request.page_size);
        let (state, header) = self.read_state(request.consistency).await?;
        if self.viewer.is_unenrolled_app_user(&state, person) {
            return Ok(Checked::unrestricted(pb::ListGrantsResponse { header, ..Default::default() }));
        }
        let person = self.find_visible_person(&state, person)?;
        let found: Vec<GrantNo> = grants(&state, *person, after).take(limit + 1).collect();
        let (found, next_page_token) = truncate_page(found, limit, &filter, |last| state.grants.key(last));
        Ok(person.with_covered_answer(pb::ListGrantsResponse {
            header,
            grants: overlap(found, |grant| wire::grant_to_proto(&state, grant)),
            next_page_token,
        }))
    }

    pub async fn list_bookings(
        &self,
        request: pb::ListBookingsRequest,
    ) -> Answered<Checked<pb::ListBookingsResponse>> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let filter = format!("bookings {}", request.person);
        let after = read_token(&filter, &request.page_token)?;
        let limit = page_rows(request.page_size);
        let (state, header) = self.read_state(request.consistency).await?;
        if self.viewer.is_unenrolled_app_user(&state, person) {
            return Ok(Checked::unrestricted(pb::ListBookingsResponse { header, ..Default::default() }));
        }
        let person = self.find_visible_person(&state, person)?;
        let found = bookings(&state, *person, after, limit + 1);
        let (found, next_page_token) = truncate_page(found, limit, &filter, |last| last);
        let to_proto = |booking: BookingNo| {
            let (area, name) = state.bookings.key(booking);
            let reference = match name {
                BookingKey::Reference(reference) => Some(reference),
                BookingKey::Position(_) | BookingKey::Second(_) => None,
            };
            wire::booking_to_proto(&state, area, reference, &state.bookings[booking])
        };
        Ok(person.with_covered_answer(pb::ListBookingsResponse {
            header,
            bookings: found.into_iter().map(to_proto).collect(),
            next_page_token,
        }))
    }

    pub async fn list_applications(
        &self,
        request: pb::ListApplicationsRequest,
    ) -> Answered<Checked<pb::ListApplicationsResponse>> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let filter = format!("applications {}", request.person);
        let after = read_token(&filter, &request.page_token)?;
        let limit = page_rows(request.page_size);
        let (state, header) = self.read_state(request.consistency).await?;
        if self.viewer.is_unenrolled_app_user(&state, person) {
            return Ok(Checked::unrestricted(pb::ListApplicationsResponse { header, ..Default::default() }));
        }
        let person = self.find_visible_person(&state, person)?;
        let found = applications(&state, *person, after, limit + 1);
        let (found, next_page_token) = truncate_page(found, limit, &filter, |last| last);
        let applications = overlap(found, |application| wire::application_to_proto(&state, application));
        Ok(person.with_covered_answer(pb::ListApplicationsResponse { header, applications, next_page_token }))
    }
}
