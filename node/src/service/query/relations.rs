//! Queries for the relations and balances of a person.

use super::pagination::{make_token, page_rows, read_token, truncate_page};
use super::{Answered, NO_SUCH_PERSON_MESSAGE, QueryCall, invalid_field, not_found};
use crate::service::authorization::Checked;
use ::ledger::query::history::{ended_as_beneficiary, ended_as_donor};
use ::ledger::query::relations::{given, money, proposed};
use ::ledger::state::{CaseState, PersonNo, RelationNo, State};
use ::ledger::{Fen, Person, RelationId};
use proto::status;
use proto::v1::{self as pb, Side};
use serde::{Deserialize, Serialize};
use state::miss::overlap;

/// The cursor in a list whose order never changes: a donor's relations, or ended ones.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct FixedOrderCursor {
    /// Always false. It keeps tokens valid between nodes of two versions.
    is_pending: bool,
    relation: RelationId,
}

/// The cursor in a beneficiary's list: the active relations in their order of use, then the proposals.
///
/// Between two pages, relations may end or be reordered, and proposals may become active. No position in such
/// a list is stable, so the cursor records what was already listed.
#[derive(Default, Serialize, Deserialize)]
struct BeneficiaryCursor {
    /// The listed relations that are still active. The limit on a beneficiary's donors bounds their number.
    active: Vec<RelationNo>,
    /// The last listed proposal. All older relations were listed, too.
    last_proposal: Option<RelationNo>,
}

impl QueryCall<'_> {
    pub async fn get_relation(
        &self,
        request: pb::GetRelationRequest,
    ) -> Answered<Checked<pb::GetRelationResponse>> {
        let id = wire::relation_from_proto("relation", &request.relation).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let relation = state.relations.find(id).and_then(|relation| self.authorize_read(&state, relation));
        let relation = relation
            .ok_or_else(|| not_found("there is no such relation, or this certificate may not see it"))?;
        Ok(relation.map(|relation| pb::GetRelationResponse {
            header,
            relation: Some(wire::relation_to_proto(&state, relation)),
            money: Some(wire::relation_money_to_proto(money(&state, relation))),
        }))
    }

    pub async fn get_balances(
        &self,
        request: pb::GetBalancesRequest,
    ) -> Answered<Checked<pb::GetBalancesResponse>> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let checked = self.find_visible_person(&state, person)?;
        let person = *checked;
        let active = |relation: RelationNo| {
            let record = &state.relations[relation];
            record.is_active().then_some(record)
        };
        let given = given(&state, person, None).filter_map(active);
        let received = state.persons[person].donors.iter().copied().filter_map(active);
        let case = state.persons[person].transfer.map(|case| &state.cases[case]);
        let in_transit =
            case.filter(|case| case.state == CaseState::Sent).map_or(Fen::ZERO, |case| case.balance);
        let balances = wire::balances_to_proto(&state, person, given, received, in_transit);
        Ok(checked.with_covered_answer(pb::GetBalancesResponse { header, balances: Some(balances) }))
    }

    pub async fn list_relations(
        &self,
        request: pb::ListRelationsRequest,
    ) -> Answered<Checked<pb::ListRelationsResponse>> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let filter = format!(
            "{} {} {}",
            if request.ended { "ended" } else { "relations" },
            request.person,
            request.side
        );
        let limit = page_rows(request.page_size);
        let (state, header) = self.read_state(request.consistency).await?;
        if request.side() == Side::Unspecified {
            return Err(status::bad_field("side", "must be SIDE_DONOR or SIDE_BENEFICIARY"));
        }
        let checked = match self.find_visible_person(&state, person) {
            Ok(person) => person,
            // An unknown person has no relations, so the list is empty. A hidden person gets the same answer.
            Err(_) if request.side() == Side::Donor || self.viewer.is_unenrolled_app_user(&state, person) => {
                return Ok(Checked::unrestricted(pb::ListRelationsResponse { header, ..Default::default() }));
            }
            Err(status) => return Err(status),
        };

        let person = *checked;
        let token = &request.page_token;
        let cursor_at =
            |relation| FixedOrderCursor { is_pending: false, relation: state.relations.key(relation) };
        let relation_at = |cursor: FixedOrderCursor| state.relations.find(cursor.relation);
        let (found, next_page_token) = if request.ended {
            let ended = if request.side() == Side::Donor { ended_as_donor } else { ended_as_beneficiary };
            let after = read_token(&filter, token)?.and_then(relation_at);
            truncate_page(ended(&state, person, after, limit + 1), limit, &filter, cursor_at)
        } else if request.side() == Side::Donor {
            let mut rest = given(&state, person, read_token(&filter, token)?.and_then(relation_at));
            let found = rest.by_ref().take(limit).collect();
            (found, rest.next().map_or_else(String::new, |next| make_token(&filter, &cursor_at(next))))
        } else {
            // Version 0.4.0 uses another cursor for this list, so the filter differs to make it refuse these
            // tokens.
            let filter = format!("{filter} listed");
            let listed = read_token(&filter, token)?.unwrap_or_default();
            let (found, next) = page_of_beneficiary(&state, person, listed, limit);
            (found, next.map_or_else(String::new, |next| make_token(&filter, &next)))
        };
        let relations = overlap(found, |relation| wire::relation_to_proto(&state, relation));
        Ok(checked.with_covered_answer(pb::ListRelationsResponse { header, relations, next_page_token }))
    }

    /// Finds a person whom the viewer may see.
    pub fn find_visible_person(&self, state: &State, person: Person) -> Answered<Checked<PersonNo>> {
        let found = state.find_person(person).and_then(|person| self.authorize_read(state, person));
        found.ok_or_else(|| not_found(NO_SUCH_PERSON_MESSAGE))
    }
}

/// Returns the next relations of a beneficiary, and the cursor for the rest if there are more.
fn page_of_beneficiary(
    state: &State,
    beneficiary: PersonNo,
    mut listed: BeneficiaryCursor,
    limit: usize,
) -> (Vec<RelationNo>, Option<BeneficiaryCursor>) {
    let donors = &state.persons[beneficiary].donors;
    listed.active = donors.iter().copied().filter(|relation| listed.active.contains(relation)).collect();
    let all = donors.iter().copied().chain(proposed(state, beneficiary, listed.last_proposal));
    let rest =
        all.filter(|relation| Some(*relation) > listed.last_proposal && !listed.active.contains(relation));
    let mut found: Vec<RelationNo> = rest.take(limit + 1).collect();
    if found.len() <= limit {
        return (found, None);
    }

    found.truncate(limit);
    for &relation in &found {
        if donors.contains(&relation) {
            listed.active.push(relation);
        } else {
            listed.last_proposal = Some(relation);
        }
    }
    (found, Some(listed))
}
