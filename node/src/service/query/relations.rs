//! Queries for the relations and balances of a person.

use super::pages::{cut, make_token, page_rows, read_token};
use super::{Answered, QueryCall, absent, bad};
use ::ledger::query::history::{ended_as_beneficiary, ended_as_donor};
use ::ledger::query::relations::{given, proposed};
use ::ledger::state::{CaseState, PersonNo, RelationNo, State};
use ::ledger::{Fen, Person, RelationId};
use proto::status;
use proto::v1::{self as pb, Side};

/// The position in a list of relations. Active relations come first, then pending proposals.
type Place = (bool, RelationId);

impl QueryCall<'_> {
    pub async fn get_balances(&self, asked: pb::GetBalancesRequest) -> Answered<pb::GetBalancesResponse> {
        let person = wire::person_from_proto("person", &asked.person).map_err(bad)?;
        let (state, header) = self.state(asked.consistency).await?;
        let person = self.seen(&state, person)?;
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
        asked: pb::ListRelationsRequest,
    ) -> Answered<pb::ListRelationsResponse> {
        let person = wire::person_from_proto("person", &asked.person).map_err(bad)?;
        let filter =
            format!("{} {} {}", if asked.ended { "ended" } else { "relations" }, asked.person, asked.side);
        let from: Option<Place> = read_token(&filter, &asked.page_token)?;
        let most = page_rows(asked.page_size);
        let (state, header) = self.state(asked.consistency).await?;
        if asked.side() == Side::Unspecified {
            return Err(status::bad_field("side", "must be SIDE_DONOR or SIDE_BENEFICIARY"));
        }
        let person = match self.seen(&state, person) {
            Ok(person) => person,
            // A person who is not enrolled cannot be a donor, so the list is empty.
            Err(_) if asked.side() == Side::Donor => {
                return Ok(pb::ListRelationsResponse { header, ..Default::default() });
            }
            Err(absent) => return Err(absent),
        };
        if asked.ended {
            let ended = if asked.side() == Side::Donor { ended_as_donor } else { ended_as_beneficiary };
            let after = from.and_then(|(_, relation)| state.relations.find(relation));
            let place = |last| -> Place { (false, state.relations.key(last)) };
            let (found, next_page_token) = cut(ended(&state, person, after, most + 1), most, &filter, place);
            let relations = found.into_iter().map(|one| wire::relation_to_proto(&state, one)).collect();
            return Ok(pb::ListRelationsResponse { header, relations, next_page_token });
        }
        // One relation more than the page holds shows that there is another page.
        let mut found: Vec<(bool, RelationNo)> = match asked.side() {
            Side::Donor => {
                let from = from.and_then(|(_, relation)| state.relations.find(relation));
                given(&state, person, from).map(|relation| (false, relation)).take(most + 1).collect()
            }
            Side::Beneficiary | Side::Unspecified => receiving(&state, person, from, most + 1),
        };
        let mut next_page_token = String::new();
        if found.len() > most {
            let (pending, next) = found.pop().expect("more than the page holds");
            let next: Place = (pending, state.relations.key(next));
            next_page_token = make_token(&filter, &next);
        }
        let relations =
            found.iter().map(|(_, relation)| wire::relation_to_proto(&state, *relation)).collect();
        Ok(pb::ListRelationsResponse { header, relations, next_page_token })
    }

    /// Finds a person whom the viewer may see.
    pub fn seen(&self, state: &State, person: Person) -> Answered<PersonNo> {
        let found = state.find_person(person).filter(|person| self.shows(state, *person));
        found.ok_or_else(|| absent("the person is not enrolled"))
    }
}

/// Returns a beneficiary's active relations in their order of use, then the pending proposals, from
/// a position on.
fn receiving(
    state: &State,
    beneficiary: PersonNo,
    from: Option<Place>,
    most: usize,
) -> Vec<(bool, RelationNo)> {
    let (pending, from) = match from {
        Some((pending, relation)) => (pending, state.relations.find(relation)),
        None => (false, None),
    };
    let donors = &state.persons[beneficiary].donors;
    let active = match from {
        _ if pending => &[],
        None => &donors[..],
        // The relation ended meanwhile, so the rest of the active ones was already shown.
        Some(from) => {
            donors.iter().position(|donor| *donor == from).map_or(&[][..], |place| &donors[place..])
        }
    };
    let proposed = proposed(state, beneficiary, from.filter(|_| pending)).map(|relation| (true, relation));
    active.iter().map(|relation| (false, *relation)).chain(proposed).take(most).collect()
}
