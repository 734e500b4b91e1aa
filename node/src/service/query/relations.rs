//! Queries for the relations and balances of a person.

use super::pagination::{make_token, page_rows, read_token, truncate_page};
use super::{Answered, NO_SUCH_PERSON, QueryCall, invalid_field, not_found};
use ::ledger::query::history::{ended_as_beneficiary, ended_as_donor};
use ::ledger::query::relations::{given, proposed};
use ::ledger::state::{CaseState, PersonNo, RelationNo, State};
use ::ledger::{Fen, Person, RelationId};
use proto::status;
use proto::v1::{self as pb, Side};
use serde::{Deserialize, Serialize};

/// The cursor in a list of relations. Active relations come first, then pending proposals.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Cursor {
    is_pending: bool,
    relation: RelationId,
}

impl QueryCall<'_> {
    pub async fn get_balances(&self, request: pb::GetBalancesRequest) -> Answered<pb::GetBalancesResponse> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let (state, header) = self.read_state(request.consistency).await?;
        let person = self.find_visible_person(&state, person)?;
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
        Ok(pb::GetBalancesResponse { header, balances: Some(balances) })
    }

    pub async fn list_relations(
        &self,
        request: pb::ListRelationsRequest,
    ) -> Answered<pb::ListRelationsResponse> {
        let person = wire::person_from_proto("person", &request.person).map_err(invalid_field)?;
        let filter = format!(
            "{} {} {}",
            if request.ended { "ended" } else { "relations" },
            request.person,
            request.side
        );
        let from: Option<Cursor> = read_token(&filter, &request.page_token)?;
        let limit = page_rows(request.page_size);
        let (state, header) = self.read_state(request.consistency).await?;
        if request.side() == Side::Unspecified {
            return Err(status::bad_field("side", "must be SIDE_DONOR or SIDE_BENEFICIARY"));
        }
        let person = match self.find_visible_person(&state, person) {
            Ok(person) => person,
            // A person who is missing cannot be a donor, so the list is empty. So it is for a hidden one.
            Err(_) if request.side() == Side::Donor => {
                return Ok(pb::ListRelationsResponse { header, ..Default::default() });
            }
            Err(status) => return Err(status),
        };

        if request.ended {
            let ended = if request.side() == Side::Donor { ended_as_donor } else { ended_as_beneficiary };
            let after = from.and_then(|cursor| state.relations.find(cursor.relation));
            let cursor_of = |last| Cursor { is_pending: false, relation: state.relations.key(last) };
            let (found, next_page_token) =
                truncate_page(ended(&state, person, after, limit + 1), limit, &filter, cursor_of);
            let relations =
                found.into_iter().map(|relation| wire::relation_to_proto(&state, relation)).collect();
            return Ok(pb::ListRelationsResponse { header, relations, next_page_token });
        }

        // One relation more than the page holds shows that there is another page.
        let mut found: Vec<ListedRelation> = match request.side() {
            Side::Donor => {
                let from = from.and_then(|cursor| state.relations.find(cursor.relation));
                given(&state, person, from)
                    .map(|relation| ListedRelation { relation, is_pending: false })
                    .take(limit + 1)
                    .collect()
            }
            Side::Beneficiary | Side::Unspecified => {
                relations_of_beneficiary(&state, person, from, limit + 1)
            }
        };
        let mut next_page_token = String::new();
        if found.len() > limit {
            let ListedRelation { relation, is_pending } =
                found.pop().expect("the list is longer than a page");
            let next = Cursor { is_pending, relation: state.relations.key(relation) };
            next_page_token = make_token(&filter, &next);
        }
        let relations = found.iter().map(|listed| wire::relation_to_proto(&state, listed.relation)).collect();
        Ok(pb::ListRelationsResponse { header, relations, next_page_token })
    }

    /// Finds a person whom the viewer may see.
    pub fn find_visible_person(&self, state: &State, person: Person) -> Answered<PersonNo> {
        let found = state.find_person(person).filter(|person| self.authorize_read(state, *person));
        found.ok_or_else(|| not_found(NO_SUCH_PERSON))
    }
}

/// A relation in a list.
struct ListedRelation {
    relation: RelationNo,
    /// True for a proposal, which is not active yet.
    is_pending: bool,
}

/// Returns a beneficiary's active relations in their order of use, then the pending proposals, from
/// a cursor on.
fn relations_of_beneficiary(
    state: &State,
    beneficiary: PersonNo,
    from: Option<Cursor>,
    limit: usize,
) -> Vec<ListedRelation> {
    let (pending, from) = match from {
        Some(Cursor { is_pending, relation }) => (is_pending, state.relations.find(relation)),
        None => (false, None),
    };
    let donors = &state.persons[beneficiary].donors;
    let active = match from {
        _ if pending => &[],
        None => &donors[..],
        // The relation ended meanwhile, so the rest of the active ones was already shown.
        Some(from) => {
            donors.iter().position(|donor| *donor == from).map_or(&[][..], |position| &donors[position..])
        }
    };
    let proposed = proposed(state, beneficiary, from.filter(|_| pending))
        .map(|relation| ListedRelation { relation, is_pending: true });
    active
        .iter()
        .map(|&relation| ListedRelation { relation, is_pending: false })
        .chain(proposed)
        .take(limit)
        .collect()
}
