//! Relatives bind and part, in the app or at a counter.

use super::{enrolment, quotas};
use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::expected::Refusals;
use crate::expected::enrolment::rank;
use crate::expected::relation::Relation;
use crate::money::text;
use crate::parties::people::{Insurance, Status};
use crate::parties::register::Entry;
use rand::seq::IteratorRandom;
use serde_json::json;

pub const MOVED_BY_BINDING: &str = "a binding moves a person";

pub fn is_employee(country: &Country, person: usize) -> bool {
    country.insurance_of(person).is_some_and(|entry| entry.insurance == Insurance::Employee)
}

pub async fn bind(country: &mut Country) -> Option<()> {
    let (donor, _) = country.pick_living(is_employee)?;
    bind_relative(country, donor).await
}

pub async fn bind_relative(country: &mut Country, donor: usize) -> Option<()> {
    let is_bound = |other: usize| {
        let mut active = country.relations.iter().filter(|relation| relation.is_active);
        active.any(|relation| relation.donor == donor && relation.beneficiary == other)
    };
    let family = country.people[donor].family;
    let is_relative = |other: usize| other != donor && country.people[other].family == family;
    let unbound: Vec<usize> = (0..country.people.len())
        .filter(|other| is_relative(*other) && country.insurance_of(*other).is_some() && !is_bound(*other))
        .collect();
    let beneficiary = unbound.into_iter().choose(&mut country.rng)?;
    country.story.subject.family = Some(family);
    propose(country, donor, beneficiary).await
}

/// An employee of a person's family who is not her donor yet binds her, and gives.
pub async fn give_to(country: &mut Country, person: usize) -> Option<()> {
    let (donor, _) = country.pick_living(|country, donor| {
        let mut active = country.relations.iter().filter(|relation| relation.is_active);
        donor != person
            && country.people[donor].family == country.people[person].family
            && is_employee(country, donor)
            && !active.any(|relation| (relation.donor, relation.beneficiary) == (donor, person))
    })?;
    propose(country, donor, person).await
}

/// A donor binds a relative who has just been insured.
pub async fn bind_newcomer(country: &mut Country) -> Option<()> {
    let (donor, giver) = country.pick_living(is_employee)?;
    let newcomer = enrolment::add_person(country, giver.family, country.card_number(), Insurance::Resident);
    propose(country, donor, newcomer).await
}

/// The request names the insurances that both really have. The beneficiary accepts if the policy needs that,
/// and the donor gives the first quota.
pub async fn propose(country: &mut Country, donor: usize, beneficiary: usize) -> Option<()> {
    read_answers(country).await;
    let has_moved = country.insurance_of(donor)?.area != country.people[donor].area;
    let role = if has_moved { country.people[donor].app() } else { country.app_or_counter(donor) };
    let mut fields = json!({"kinship": "KINSHIP_SIBLING"});
    let mut refusals = Refusals::default();
    let mut arrivals = Vec::new();
    for (side, index) in [("donor", donor), ("beneficiary", beneficiary)] {
        let person = &country.people[index];
        let entry = country.insurance_of(index).or_else(|| country.home_of(index))?;
        fields[side] = person.id.clone().into();
        fields[format!("{side}_enrolment")] =
            json!({"insurance": entry.insurance.name(), "area": entry.area});
        let has_left = rank(entry.insurance, entry.status) > rank(person.insurance, person.status)
            && entry.area != person.area;
        if person.status == Status::NotEnrolled
            || has_left && matches!(role, Role::App(_)) && !country.has_relation(index)
        {
            arrivals.push((index, Entry { status: Status::Provisional, ..entry }));
            refusals = refusals.possible(country.may_be_held_back(index), "MONEY_RETAINED");
        } else {
            refusals = refusals
                .certain(person.status == Status::Terminated, "INSURANCE_TERMINATED")
                .certain(index == donor && person.status == Status::Stopped, "INSURANCE_STOPPED")
                .certain(index == donor && person.status == Status::Arrears, "IN_ARREARS")
                .certain(index == donor && person.insurance == Insurance::Resident, "DONOR_NOT_ELIGIBLE");
        }
    }
    let proposed = country.ask(&role, "enrol_and_propose", fields, refusals).await?;

    let relative = country.people[beneficiary].clone();
    for (index, entry) in arrivals {
        if country.people[index].status != Status::NotEnrolled {
            country.story.counts.add(MOVED_BY_BINDING);
        }
        country.note_arrival(index, entry);
    }
    let id = text(&proposed.event("relation_proposed")["relation"]).to_owned();
    if country.has_first_policy() {
        if relative.status == Status::NotEnrolled {
            country.demand(&relative.app(), "activate_wallet", json!({"person": relative.id})).await;
        }
        let role = country.app_or_counter(beneficiary);
        country.demand(&role, "accept_relation", json!({"relation": id})).await;
    }
    country.relations.push(Relation { id, donor, beneficiary, is_active: true, ..Relation::default() });
    enrolment::pay_opening_balance(country, donor).await;
    quotas::raise(country, country.relations.len() - 1).await;
    Some(())
}

pub async fn part(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_relation()?;
    release(country, index).await;
    Some(())
}

/// Either party ends a relation, even while an application for it waits.
pub async fn release(country: &mut Country, index: usize) {
    let relation = country.relations[index].clone();
    let party = if country.chance(0.5) { relation.donor } else { relation.beneficiary };
    let role = country.app_or_counter(party);
    country.demand(&role, "release_relation", json!({"relation": relation.id})).await;
    country.end_relation(index);
}
