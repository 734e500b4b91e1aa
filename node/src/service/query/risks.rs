//! The query behind the risk report. It examines each person once, and keeps nothing between two persons.

mod evidence;
mod rules;

use super::pagination::{make_token, page_rows, read_token};
use super::{Answered, QueryCall, invalid_field};
use crate::service::{fault_status, task_status};
use evidence::Review;
use proto::status;
use proto::v1::{self as pb, Reason};
use state::miss::retry_blocking;

/// The persons who are examined under one read lock.
const PERSONS_PER_STEP: usize = 64;
/// The persons who are examined in one call.
const PERSONS_PER_PAGE: usize = 20_000;
/// The most rows of a page, so that it fits into a message with all evidence.
const MAX_ROWS: usize = 200;

impl QueryCall<'_> {
    pub async fn list_risks(&self, request: pb::ListRisksRequest) -> Answered<pb::ListRisksResponse> {
        let month = wire::month_from_proto("month", &request.month).map_err(invalid_field)?;
        if !self.viewer.identity().sees_senders() {
            return Err(status::status(Reason::CallerNotYours, "risks are shown to agencies and auditors"));
        }
        let filter = format!("risks {}", request.month);
        let first = read_token::<u32>(&filter, &request.page_token)?.unwrap_or(0) as usize;
        let limit = page_rows(request.page_size).min(MAX_ROWS);
        let (persons, header) = {
            let (state, header) = self.read_state(request.consistency).await?;
            (state.persons.len(), header)
        };
        self.note_access(&format!("the risks of {}", request.month));

        let shared = self.shared.clone();
        let viewer = self.viewer.clone();
        let page = host::blocking(move || {
            let end = persons.min(first + PERSONS_PER_PAGE);
            let mut next = first;
            let mut risks = Vec::new();
            while next < end && risks.len() < limit {
                retry_blocking(|| -> Answered<()> {
                    let state = shared.state.reader().map_err(fault_status)?;
                    let review = Review::new(&state, &viewer, month);
                    for (person, ..) in state.persons.within(next..end.min(next + PERSONS_PER_STEP)) {
                        let risk = review.as_ref().and_then(|review| review.examine(person));
                        next += 1;
                        if let Some(risk) = risk {
                            // Evidence takes a while to collect, so entries get their turn after it.
                            risks.push(risk);
                            break;
                        }
                    }
                    Ok(())
                })?;
            }
            let next_page_token =
                if next < persons { make_token(&filter, &(next as u32)) } else { String::new() };
            Ok(pb::ListRisksResponse { header, risks, next_page_token })
        });
        page.await.map_err(task_status)?
    }
}
