//! The history of a person: money given to relatives, and payments.

use super::pages::{make_token, page_rows, read_token};
use super::{Answered, QueryCall, bad};
use ::ledger::query::history::{aid, grants, payments};
use ::ledger::state::{GrantNo, PaymentNo};
use ::ledger::{PaymentId, Position};
use proto::status;
use proto::v1::{self as pb, Side};
use serde::Serialize;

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
            payments: found.iter().map(|payment| wire::payment_to_proto(&state, *payment)).collect(),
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
}

/// Cuts a list to one page. If there was more, the token has the key of the page's last record.
fn cut<R: Copy, K: Serialize>(
    mut found: Vec<R>,
    most: usize,
    filter: &str,
    key: impl Fn(R) -> K,
) -> (Vec<R>, String) {
    let is_more = found.len() > most;
    found.truncate(most);
    let last = found.last().filter(|_| is_more);
    let token = last.map(|last| make_token(filter, &key(*last))).unwrap_or_default();
    (found, token)
}
