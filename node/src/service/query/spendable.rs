//! The query for the money that would pay a person's bill.

use super::{Answered, NO_SUCH_PERSON_MESSAGE, QueryCall, invalid_field, not_found};
use crate::service::authorization::Checked;
use crate::service::fault_status;
use ::ledger::State;
use ::ledger::query::relations::given;
use ::ledger::query::sources::{Obstacle, Source, spendable};
use ::ledger::state::{PersonNo, RelationNo};
use proto::v1 as pb;

/// The maximum number of a donor's relations that are examined. The state is locked meanwhile.
const MAX_EXAMINED_RELATIONS: usize = 32;

impl QueryCall<'_> {
    pub async fn get_spendable(
        &self,
        request: pb::GetSpendableRequest,
    ) -> Answered<Checked<pb::GetSpendableResponse>> {
        let id = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let institution = match request.institution.as_str() {
            "" => None,
            code => Some(wire::institution_from_proto("institution", code).map_err(invalid_field)?),
        };
        let now = self.shared.consensus.now().await;
        // A dry run blocks the state for a moment, so authorization comes first.
        let checked = self.find_visible_person(&self.read_state(request.consistency).await?.0, id)?;
        let query = |state: &State| {
            let person = state.find_person(id).filter(|person| self.viewer.may_see(state, *person))?;
            let own = wire::spendable_to_proto(state, person, &spendable(state, person, institution));
            Some(pb::Spendable { given: sources_as_donor(state, person), ..own })
        };
        let (index, found) = self
            .shared
            .state
            .with_dry_run(self.attempt, now, |entry| query(entry.state()))
            .map_err(fault_status)?;
        let found =
            found.ok_or_else(|| tonic::Status::internal("the query has met a bug in this version"))?;
        let spendable = Some(found.ok_or_else(|| not_found(NO_SUCH_PERSON_MESSAGE))?);
        let header = pb::ReplyHeader { index, ..self.shared.reply_header(&self.reader()?) };
        Ok(checked.with_covered_answer(pb::GetSpendableResponse { header: Some(header), spendable }))
    }
}

/// For each active relation of a donor: what it would pay of a bill in the beneficiary's area, or why it
/// would not pay.
fn sources_as_donor(state: &State, donor: PersonNo) -> Vec<pb::Source> {
    let source = |relation: RelationNo| {
        let bill = spendable(state, state.owner(state.relations[relation].beneficiary), None);
        let source = bill.sources.into_iter().find(|source| source.relation == Some(relation))?;
        let obstacle = source.obstacle.or(bill.refusal.map(Obstacle::Rule));
        Some(wire::source_to_proto(state, Source { obstacle, ..source }))
    };
    let active = given(state, donor, None).filter(|relation| state.relations[*relation].is_active());
    active.take(MAX_EXAMINED_RELATIONS).filter_map(source).collect()
}
