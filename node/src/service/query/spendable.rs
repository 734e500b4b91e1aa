//! The query for the money that would pay a person's bill.

use super::{Answered, QueryCall, invalid_field, not_found};
use crate::service::fault_status;
use ::ledger::State;
use ::ledger::query::sources::spendable;
use proto::v1 as pb;

impl QueryCall<'_> {
    pub async fn get_spendable(
        &self,
        request: pb::GetSpendableRequest,
    ) -> Answered<pb::GetSpendableResponse> {
        let id = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let institution = match request.institution.as_str() {
            "" => None,
            code => Some(wire::institution_from_proto("institution", code).map_err(invalid_field)?),
        };
        let now = self.shared.consensus.now().await;
        // A preview blocks the state for a moment, so authorization comes first.
        {
            let (state, _) = self.read_state(request.consistency).await?;
            self.find_visible_person(&state, id)?;
        }
        let query = |state: &State| {
            let person = state.find_person(id).filter(|person| self.viewer.may_see(state, *person))?;
            Some(wire::spendable_to_proto(state, person, &spendable(state, person, institution)))
        };
        let (index, found) = self.shared.state.preview(now, query).map_err(fault_status)?;
        let spendable = Some(found.ok_or_else(|| not_found("the person is not enrolled"))?);
        let header = pb::ReplyHeader { index, ..self.shared.reply_header(&self.shared.reader()?) };
        Ok(pb::GetSpendableResponse { header: Some(header), spendable })
    }
}
