//! People move, are suspended, and die.

use super::{accounts, till};
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::money::{Fen, fen, yuan};
use crate::parties::people::{Insurance, Person};
use rand::seq::IteratorRandom;
use serde_json::json;

pub const BALANCE_TRANSFERRED: &str = "a transfer takes a balance from the ledger into a book";

pub async fn move_within_province(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    let to = country.province(person.area).areas.into_iter().find(|area| *area != person.area)?;
    country.ask(&person.agency(), "move_within_province", json!({"person": person.id, "to": to})).await?;
    let moved = &mut country.people[index];
    moved.area = to;
    if person.account_area == Some(person.area) {
        moved.account_area = Some(to);
    }
    Some(())
}

/// An employee takes a job in another province. If the transfer is refused or fails, the old insurance goes on.
pub async fn transfer(country: &mut Country) -> Option<()> {
    let has_account_here = |person: &Person| person.account_area == Some(person.area);
    let (index, person) =
        country.pick_person(|person| person.insurance == Insurance::Employee && has_account_here(person))?;
    let to = area_elsewhere(country, &person);
    let status = |status: &str| json!({"person": person.id, "status": status});
    country.demand(&person.agency(), "set_insurance_status", status("INSURANCE_STATUS_STOPPED")).await;
    if transfer_account(country, index, to).await.is_none() {
        country.demand(&person.agency(), "set_insurance_status", status("INSURANCE_STATUS_NORMAL")).await;
        return None;
    }
    country.people[index].area = to;
    accounts::credit(country, index, first_credit(index)).await;
    Some(())
}

/// The first contribution in a new area. No two persons get the same: a bridge waits while the untouched accounts of two
/// strangers who have shared an id look alike.
fn first_credit(person: usize) -> Fen {
    300_000 + Fen::try_from(person).expect("few persons")
}

/// An area of another province than that of a person's insurance.
fn area_elsewhere(country: &mut Country, person: &Person) -> &'static str {
    let elsewhere = country.provinces.iter().filter(|province| !province.areas.contains(&person.area));
    elsewhere.flat_map(|province| province.areas).choose(&mut country.rng).expect("another province")
}

/// An insurance is terminated, and the person is insured in another province without a transfer.
pub async fn start_anew_elsewhere(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|person| person.insurance == Insurance::Employee)?;
    let to = area_elsewhere(country, &person);
    let insurance = if country.chance(0.8) { Insurance::Employee } else { Insurance::Resident };
    let termination = json!({"person": person.id, "reason": "TERMINATION_OTHER"});
    country.demand(&person.agency(), "terminate_insurance", termination).await;
    country.end_relations(index);
    accounts::open_in_book(country, index, to);

    let enrolment = |insurance: Insurance, area| json!({"person": person.id, "insurance": insurance.name(), "area": area});
    if country.ask(&Role::Agency(to), "enrol_person", enrolment(insurance, to)).await.is_none() {
        country.demand(&person.agency(), "enrol_person", enrolment(person.insurance, person.area)).await;
        return None;
    }
    let record = country.read(&person.app(), &format!("/v1/persons/{}", person.id)).await;
    let has_come_along = record["person"]["account"]["area"] == to;
    let account_area = if has_come_along { Some(to) } else { person.account_area };
    country.people[index] = Person { insurance, area: to, account_area, ..person };
    accounts::credit(country, index, first_credit(index)).await;
    Some(())
}

pub async fn fetch_left_account(country: &mut Country) -> Option<()> {
    let (index, person) =
        country.pick_person(|person| person.account_area.is_some_and(|area| area != person.area))?;
    transfer_account(country, index, person.area).await
}

async fn transfer_account(country: &mut Country, index: usize, to: &'static str) -> Option<()> {
    let person = country.people[index].clone();
    let from = person.account_area?;
    let applied =
        country.ask(&person.app(), "apply_transfer", json!({"person": person.id, "to": to})).await?;
    country.end_relations(index);
    let case = json!({"case": applied.event("transfer_applied")["case"]});
    country.demand(&Role::Agency(to), "accept_transfer", case.clone()).await;
    let Some(sent) = country.ask(&Role::Agency(from), "send_transfer", case.clone()).await else {
        country.demand(&person.app(), "abandon_transfer", case).await;
        return None;
    };
    country.province_mut(from).book(index, -fen(&sent.event("transfer_sent")["amount"]));
    if country.chance(0.15) {
        let failed = country.demand(&Role::Agency(to), "fail_transfer", case).await;
        country.province_mut(from).book(index, fen(&failed.event("transfer_failed")["returned"]));
        return None;
    }

    accounts::open_in_book(country, index, to);
    let received = country.demand(&Role::Agency(to), "receive_transfer", case.clone()).await;
    let amount = fen(&received.event("transfer_received")["amount"]);
    country.province_mut(to).book(index, amount);
    country.demand(&Role::Agency(to), "complete_transfer", case).await;
    country.people[index].account_area = Some(to);
    if amount > 0 {
        country.story.counts.add(BALANCE_TRANSFERRED);
    }
    Some(())
}

/// Registers a death, and pays out the estate. Returns what the ledger has paid out.
async fn register_death(country: &mut Country, index: usize, person: &Person) -> Fen {
    country.demand(&person.agency(), "register_death", json!({"person": person.id})).await;
    country.end_relations(index);
    let Some(area) = person.account_area.filter(|area| country.province(area).systems.is_none()) else {
        return 0;
    };
    let estate = json!({"person": person.id, "reason": "PAYOUT_REASON_ESTATE"});
    let paid = country.ask(&Role::Agency(area), "payout", estate).await;
    let paid = paid.map_or(0, |paid| fen(&paid.event("paid_out")["amount"]));
    country.province_mut(area).book(index, -paid);
    paid
}

pub async fn die(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    register_death(country, index, &person).await;
    country.people[index].is_alive = false;
    Some(())
}

/// A clerk registers the death of the wrong person. The province revokes it, and the heirs return the estate.
pub async fn register_death_by_mistake(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    let estate = register_death(country, index, &person).await;
    tokio::time::sleep(country.reaction_time()).await;
    let province = Role::Province(country.province(person.area).code);
    country
        .demand(&province, "revoke_death", json!({"person": person.id, "file": country.case_number()}))
        .await;
    if let Some(area) = person.account_area.filter(|_| estate > 0) {
        let fields = json!({"person": person.id, "amount": yuan(estate), "file": country.case_number()});
        country.demand(&Role::Agency(area), "return_payout", fields).await;
        country.province_mut(area).book(index, estate);
    }
    Some(())
}

/// A province suspends a person while the tills go on working.
pub async fn suspend_for_a_while(country: &mut Country) -> Option<()> {
    let (_, person) = country.pick_person(|_| true)?;
    let province = Role::Province(country.province(person.area).code);
    let party = json!({"person": person.id});
    let fields = json!({"party": party, "reason": "SUSPENSION_REASON_OTHER", "file": country.case_number()});
    country.demand(&province, "suspend", fields).await;
    till::work_meanwhile(country, None).await;
    country
        .demand(&province, "lift_suspension", json!({"party": party, "file": country.case_number()}))
        .await;
    Some(())
}
