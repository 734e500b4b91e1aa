//! The bulk query for which of the given persons are enrolled. A province's export has millions who are not.

use super::{Answered, QueryCall, invalid_field};
use crate::service::authorization::Checked;
use ::ledger::State;
use ::ledger::rules::insurer::{CurrentInsurance, Standing, gap_end};
use proto::status;
use proto::v1 as pb;
use state::miss::overlap;

/// The maximum number of persons in a request.
pub(crate) const MAX_PERSONS: usize = 1_000;
/// The persons that are looked up at a time. Payments wait meanwhile.
const PERSONS_PER_STEP: usize = 50;

impl QueryCall<'_> {
    pub async fn find_enrolled(
        &self,
        request: pb::FindEnrolledRequest,
    ) -> Answered<Checked<pb::FindEnrolledResponse>> {
        if request.persons.len() > MAX_PERSONS {
            return Err(status::bad_field("persons", "has more than 1000 persons"));
        }
        let header = self.read_state(request.consistency).await?.1;
        let mut enrolled = Vec::new();
        for ids in request.persons.chunks(PERSONS_PER_STEP) {
            for found in self.shared.read(|state| overlap(ids, |id| self.enrollment_of(state, id))).await? {
                enrolled.extend(found?);
            }
            tokio::task::yield_now().await;
        }
        self.note_access(&format!("whether {} persons are enrolled", request.persons.len()));
        Ok(Checked::unrestricted(pb::FindEnrolledResponse { header, enrolled }))
    }

    fn enrollment_of(&self, state: &State, id: &str) -> Answered<Option<pb::Enrolled>> {
        let person = wire::person_from_proto("persons", id).map_err(invalid_field)?;
        let Some(person) = state.find_person(person) else { return Ok(None) };
        let in_force =
            matches!(Standing::of(&state.persons[person]), Standing::Provisional | Standing::InForce);
        let present = CurrentInsurance::of(state, person);
        let (insurance, status) = wire::insurance_to_proto(present.insurance, present.status);
        let may_know = present.is_between_jobs() || self.viewer.may_see(state, person);
        let is_donor = present.is_donor && may_know;
        let kept_until = gap_end(state, person).filter(|_| may_know).map(wire::stamp_to_proto);
        Ok(Some(pb::Enrolled { person: id.to_owned(), in_force, insurance, status, is_donor, kept_until }))
    }
}
