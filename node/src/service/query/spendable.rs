//! The query for the money that would pay a person's bill.

use super::{Answered, QueryCall, absent, bad};
use crate::service::fault_status;
use ::ledger::State;
use ::ledger::query::sources::spendable;
use proto::v1 as pb;

impl QueryCall<'_> {
    pub async fn get_spendable(
        &self,
        request: pb::GetSpendableRequest,
    ) -> Answered<pb::GetSpendableResponse> {
        let id = wire::person_from_proto("person", &request.person).map_err(bad)?;
        let institution = Some(request.institution.as_str()).filter(|code| !code.is_empty());
        let institution = institution.map(|code| wire::institution_from_proto("institution", code));
        let institution = institution.transpose().map_err(bad)?;
        let now = self.shared.consensus.now().await;
        // A preview stops the ledger for a moment, so it is made only for those who may have it.
        {
            let (state, _) = self.state(request.consistency).await?;
            self.find_visible_person(&state, id)?;
        }
        let query = |state: &State| {
            let person = state.find_person(id).filter(|person| self.viewer.may_see(state, *person))?;
            Some(wire::spendable_to_proto(state, person, &spendable(state, person, institution)))
        };
        let (index, found) = self.shared.state.preview(now, query).map_err(fault_status)?;
        let spendable = Some(found.ok_or_else(|| absent("the person is not enrolled"))?);
        let header = pb::ReplyHeader { index, ..self.shared.reply_header(&self.shared.reader()?) };
        Ok(pb::GetSpendableResponse { header: Some(header), spendable })
    }
}
