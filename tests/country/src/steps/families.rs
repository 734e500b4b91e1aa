//! Relatives bind and part, and donors set their quotas, in the app or at a counter.

use super::enrolment;
use crate::calendar;
use crate::country::Country;
use crate::deployment::ledger::{Done, Role};
use crate::judge;
use crate::money::{text, yuan};
use crate::parties::people::{Insurance, Person, Relation};
use rand::RngExt;
use rand::seq::IteratorRandom;
use serde_json::json;

pub const EXPIRY_SET: &str = "a quota gets an expiry";

/// The person in the app, or the agency at its counter.
fn app_or_counter(country: &mut Country, person: &Person) -> Role {
    if country.chance(0.8) { person.app() } else { person.agency() }
}

pub async fn bind(country: &mut Country) -> Option<()> {
    let (donor, giver) = country.pick_person(|person| person.insurance == Insurance::Employee)?;
    let is_bound = |other: usize| {
        let mut active = country.relations.iter().filter(|relation| relation.is_active);
        active.any(|relation| relation.donor == donor && relation.beneficiary == other)
    };
    let is_relative = |other: &Person| other.family == giver.family && other.is_alive && other.id != giver.id;
    let unbound =
        (0..country.people.len()).filter(|other| is_relative(&country.people[*other]) && !is_bound(*other));
    let beneficiary = unbound.choose(&mut country.rng)?;

    let fields = json!({"donor": giver.id, "beneficiary": country.people[beneficiary].id, "kinship": "KINSHIP_SIBLING"});
    let role = app_or_counter(country, &giver);
    let proposed = country.ask(&role, "propose_relation", fields).await?;
    begin(country, donor, beneficiary, &proposed).await
}

/// A donor binds a relative whom the ledger does not know yet.
pub async fn bind_newcomer(country: &mut Country) -> Option<()> {
    let (donor, giver) = country.pick_person(|person| person.insurance == Insurance::Employee)?;
    let newcomer = enrolment::new_person(country, giver.family, Insurance::Resident);
    let fields = json!({
        "donor": giver.id, "beneficiary": newcomer.id, "kinship": "KINSHIP_SIBLING",
        "beneficiary_enrolment": {"insurance": newcomer.insurance.name(), "area": newcomer.area},
    });
    let role = app_or_counter(country, &giver);
    let proposed = country.ask(&role, "enrol_and_propose", fields).await?;
    country.people.push(newcomer.clone());
    if proposed.find("relation_accepted").is_none() {
        country.demand(&newcomer.app(), "activate_wallet", json!({"person": newcomer.id})).await;
    }
    begin(country, donor, country.people.len() - 1, &proposed).await
}

/// The beneficiary accepts a relation if the policy needs that, and the donor gives its first quota.
async fn begin(country: &mut Country, donor: usize, beneficiary: usize, proposed: &Done) -> Option<()> {
    let id = text(&proposed.event("relation_proposed")["relation"]).to_owned();
    if proposed.find("relation_accepted").is_none() {
        let role = app_or_counter(country, &country.people[beneficiary].clone());
        country.demand(&role, "accept_relation", json!({"relation": id})).await;
    }
    let relation = Relation { id, donor, beneficiary, is_active: true };
    country.relations.push(relation.clone());
    raise(country, &relation).await;
    Some(())
}

pub async fn part(country: &mut Country) -> Option<()> {
    let relation = country.pick_relation()?;
    release(country, &relation.id).await;
    Some(())
}

/// Either party ends a relation.
pub async fn release(country: &mut Country, id: &str) {
    let relation = country.relations.iter_mut().find(|relation| relation.id == id).expect("a relation");
    relation.is_active = false;
    let relation = relation.clone();
    let party = if country.chance(0.5) { relation.donor } else { relation.beneficiary };
    let role = app_or_counter(country, &country.people[party].clone());
    country.demand(&role, "release_relation", json!({"relation": relation.id})).await;
}

pub async fn set_quota(country: &mut Country) -> Option<()> {
    let relation = country.pick_relation()?;
    raise(country, &relation).await
}

/// Adds quota, now and then more than the account has.
async fn raise(country: &mut Country, relation: &Relation) -> Option<()> {
    let max_yuan = if country.chance(0.05) { 20_000 } else { 700 };
    let mut fields = json!({"relation": relation.id, "amount": yuan(country.amount(max_yuan))});
    let today = country.clock.today();
    let expires = calendar::month(today) == calendar::month(country.days[0]) && country.chance(0.3);
    if expires {
        fields["expires_at"] =
            calendar::midnight(calendar::add_days(today, country.rng.random_range(1..45))).into();
    } else {
        fields["never"] = json!({});
    }
    let role = app_or_counter(country, &country.people[relation.donor].clone());
    country.ask(&role, "set_quota", fields).await?;
    if expires {
        country.story.counts.add(EXPIRY_SET);
    }
    Some(())
}

pub async fn reduce_quota(country: &mut Country) -> Option<()> {
    let relation = country.pick_relation()?;
    let fields = json!({"relation": relation.id, "amount": yuan(country.amount(200))});
    country.ask(&country.people[relation.donor].app(), "reduce_quota", fields).await.map(drop)
}

/// A counter funds a quota with too large an amount, and takes the excess back.
pub async fn fund_too_much(country: &mut Country) -> Option<()> {
    let relation = country.pick_relation()?;
    let area = country.people[relation.donor].account_area?;
    let book = country.province(area).systems.as_ref()?.book.clone();
    // The bridge freezes this money afterwards, so the counter sees to it that nothing else takes it first.
    judge::compare_books(country).await;
    let free = book.lock().accounts.get(&relation.donor)?.free();
    let amount = Some(country.amount(900)).filter(|amount| *amount <= free)?;
    let fields = json!({"relation": relation.id, "amount": yuan(amount), "reference": country.case_number()});
    country.ask(&Role::Agency(area), "fund_quota", fields).await?;
    tokio::time::sleep(country.reaction_time()).await;
    let excess =
        json!({"relation": relation.id, "amount": yuan(amount * 9 / 10), "file": country.case_number()});
    country.demand(&Role::Agency(area), "recall_import", excess).await;
    judge::compare_books(country).await;
    Some(())
}
