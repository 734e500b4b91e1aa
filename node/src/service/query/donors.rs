//! The query with which a province learns from its own node that a patient has no donors.

use super::{Answered, QueryCall, invalid_field};
use crate::health::admin_log::LookKind;
use ::ledger::query::history::payments;
use proto::v1::{self as pb, consistency::Level};
use std::sync::atomic::Ordering;

/// The time after its start in which a node expects to hear from a leader how far behind it is.
const FIRST_CONTACT_MS: u64 = 10_000;

impl QueryCall<'_> {
    pub async fn check_donors(&self, request: pb::CheckDonorsRequest) -> Answered<pb::CheckDonorsResponse> {
        let id = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let (state, header) =
            self.read_state(Some(pb::Consistency { level: Some(self.known_commit()) })).await?;
        let Some(person) = state.find_person(id) else {
            return Ok(pb::CheckDonorsResponse { header, ..Default::default() });
        };
        self.note_persons_in(
            LookKind::Forecast,
            [wire::format_person(state.current_id(person))].into_iter(),
            "a check for donors",
        );
        // A message that is sent again must find its payment, even if the relation has ended since.
        let may_have_aid =
            !state.persons[person].donors.is_empty() || payments(&state, person, None).next().is_some();
        Ok(pb::CheckDonorsResponse { header, may_have_aid, is_enrolled: true })
    }

    /// The consistency with which a node that is catching up does not answer.
    fn known_commit(&self) -> Level {
        let shared = self.shared;
        let has_contact = shared.last_leader_contact_ms.load(Ordering::Relaxed) > 0;
        if has_contact || shared.clock.now().0.abs_diff(shared.started.0) > FIRST_CONTACT_MS {
            Level::AtLeast(shared.consensus.status().committed)
        } else {
            Level::Linearizable(pb::Linearizable {})
        }
    }
}
