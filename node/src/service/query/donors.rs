//! The query with which a province learns from its own node that a patient has no donors.

use super::{Answered, QueryCall, invalid_field};
use crate::health::audit_log::AccessKind;
use crate::service::authorization::Checked;
use crate::service::person_key;
use ::ledger::query::history::payments;
use proto::v1 as pb;
use std::sync::atomic::Ordering;

impl QueryCall<'_> {
    pub async fn check_donors(
        &self,
        request: pb::CheckDonorsRequest,
    ) -> Answered<Checked<pb::CheckDonorsResponse>> {
        let id = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let (state, header) = self.read_state(Some(self.shared.caught_up())).await?;
        let mut response = pb::CheckDonorsResponse { header, has_no_donors: true, ..Default::default() };
        if let Some(person) = state.find_person(id) {
            self.buffer_access_to_persons(
                AccessKind::Forecast,
                [wire::format_person(state.current_id(person))].into_iter(),
                "a check for donors",
            );
            response.is_enrolled = true;
            response.has_no_donors = state.persons[person].donors.is_empty();
            // A repeated settlement must find its earlier payment, even if the relation has ended since.
            response.may_have_aid =
                !response.has_no_donors || payments(&state, person, None).next().is_some();
        } else if let Some(&[first, second]) = state.person_keys.get(()).map(Vec::as_slice)
            && self.viewer.key == Some(second)
            && first != second
        {
            // The person may have an id under the first key only.
            let message = "while the key is changed, only the first of the two keys finds every person";
            return Err(person_key::refusal(self.shared, second, self.viewer.identity(), message));
        }
        drop(state);

        if let Some(header) = &mut response.header {
            // A leader that has lost its quorum still sends messages, so the age also includes the time
            // without a read index.
            let unconfirmed = self.shared.tasks.health.progress.stalls.lock().read_index.stalled_for();
            header.age_ms = header.age_ms.max(unconfirmed.as_millis() as u64);
            if header.age_ms > proto::MAX_DONOR_CHECK_AGE_MS && response.has_no_donors {
                self.count_stale_answer();
            }
        }
        Ok(Checked::unrestricted(response))
    }

    fn count_stale_answer(&self) {
        self.shared.counters.stale_donor_checks.fetch_add(1, Ordering::Relaxed);
        tracing::warn!("this node has answered \"no donors\" without a leader, so new donors may be missed");
    }
}
