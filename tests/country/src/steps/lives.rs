//! People move, are suspended, and die.

use super::enrolment::{end_insurance, insure};
use super::{exports, families, till};
use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::expected::Refusals;
use crate::money::{Fen, fen, yuan};
use crate::parties::people::{Insurance, Person, Status};
use crate::parties::register::Entry;
use crate::story::Subject;
use rand::seq::IteratorRandom;
use serde_json::json;

pub const BALANCE_TRANSFERRED: &str = "a transfer takes a balance from the ledger into a book";

pub async fn move_within_province(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_living(|_, _| true)?;
    let Entry { insurance, area, .. } = country.insurance_of(index)?;
    let to = country.province(area).areas.into_iter().find(|other| *other != area)?;
    insure(country, index, insurance, to);
    Some(())
}

/// An area of another province.
fn area_elsewhere(country: &mut Country, area: &str) -> &'static str {
    let elsewhere = country.provinces.iter().filter(|province| !province.areas.contains(&area));
    elsewhere.flat_map(|province| province.areas).choose(&mut country.rng).expect("another province")
}

/// Somebody is insured in another province, without a transfer.
pub async fn move_away(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_living(|_, _| true)?;
    let to = area_elsewhere(country, country.insurance_of(index)?.area);
    let insurance = if country.chance(0.7) { Insurance::Employee } else { Insurance::Resident };
    change_province(country, index, insurance, to).await?;
    if insurance == Insurance::Employee && country.chance(0.6) && !country.has_new_account() {
        families::bind_relative(country, index).await;
    }
    Some(())
}

/// Somebody takes a job in a province whose book has paid for relatives from a former account.
pub async fn come_back(country: &mut Country) -> Option<()> {
    let former_area = |country: &Country, index: usize| {
        let mut others =
            country.provinces.iter().filter(|province| province.register.in_force(index).is_none());
        others.find_map(|province| {
            let book = province.systems.as_ref()?.book.lock();
            book.accounts.get(&index).filter(|account| account.spent != 0 && account.frozen == 0)?;
            Some(province.areas[index % 2])
        })
    };
    let (index, _) = country.pick_living(|country, index| former_area(country, index).is_some())?;
    change_province(country, index, Insurance::Employee, former_area(country, index)?).await
}

async fn change_province(
    country: &mut Country,
    index: usize,
    insurance: Insurance,
    to: &'static str,
) -> Option<()> {
    read_answers(country).await;
    let from = country.province(country.insurance_of(index)?.area).code;
    let status =
        [Status::Stopped, Status::Terminated, Status::Arrears].into_iter().choose(&mut country.rng)?;
    end_insurance(country, index, status);
    if country.chance(0.6) {
        exports::deliver(country, from).await;
    }
    country.story.subject = Subject::family(country.people[index].family);
    insure(country, index, insurance, to);
    Some(())
}

/// An employee takes a job in another province. If the transfer is abandoned or fails, the old insurance goes
/// on.
pub async fn transfer(country: &mut Country) -> Option<()> {
    let has_account_here = |person: &Person| person.account_area == Some(person.area);
    let (index, person) =
        country.pick_person(|person| person.insurance == Insurance::Employee && has_account_here(person))?;
    read_answers(country).await;
    let to = area_elsewhere(country, person.area);
    let status = |status: &str| json!({"person": person.id, "status": status});
    country.demand(&person.agency(), "set_insurance_status", status("INSURANCE_STATUS_STOPPED")).await;
    country.end_relations(index);
    if transfer_account(country, index, to).await.is_none() {
        country.demand(&person.agency(), "set_insurance_status", status("INSURANCE_STATUS_NORMAL")).await;
        return None;
    }
    country.people[index].area = to;
    end_insurance(country, index, Status::Terminated);
    insure(country, index, Insurance::Employee, to);
    Some(())
}

/// An account follows its owner, whose relatives go on paying meanwhile.
pub async fn fetch_left_account(country: &mut Country) -> Option<()> {
    let (index, person) =
        country.pick_person(|person| person.account_area.is_some_and(|area| area != person.area))?;
    read_answers(country).await;
    country.end_given(index);
    transfer_account(country, index, person.area).await
}

async fn transfer_account(country: &mut Country, index: usize, to: &'static str) -> Option<()> {
    let person = country.people[index].clone();
    let from = person.account_area?;
    let applied =
        country.demand(&person.app(), "apply_transfer", json!({"person": person.id, "to": to})).await;
    let case = json!({"case": applied.event("transfer_applied")["case"]});
    country.demand(&Role::Agency(to), "accept_transfer", case.clone()).await;
    till::work_meanwhile(country, Some(index)).await;
    let refusals = Refusals::default().possible(country.may_retain(index), "MONEY_RETAINED");
    if country.ask(&Role::Agency(from), "send_transfer", case.clone(), refusals).await.is_none() {
        country.demand(&person.app(), "abandon_transfer", case).await;
        return None;
    }
    if country.chance(0.15) {
        country.demand(&Role::Agency(to), "fail_transfer", case).await;
        return None;
    }

    if let Some(systems) = &country.province(to).systems {
        systems.book.lock().open_in(index, &person.id, to);
    }
    country.demand(&Role::Agency(to), "receive_transfer", case.clone()).await;
    let amount = country.balance_inside(index);
    country.province_mut(from).book(index, -amount);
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
    read_answers(country).await;
    country.demand(&person.agency(), "register_death", json!({"person": person.id})).await;
    country.end_relations(index);
    let Some(area) = person.account_area.filter(|area| country.province(area).systems.is_none()) else {
        return 0;
    };
    let estate = json!({"person": person.id, "reason": "PAYOUT_REASON_ESTATE"});
    let refusals = Refusals::default()
        .certain(country.balance_inside(index) == 0, "PAYOUT_EXCEEDS_BALANCE")
        .possible(country.may_retain(index), "PAYOUT_EXCEEDS_BALANCE");
    let paid = country.ask(&Role::Agency(area), "payout", estate, refusals).await;
    let paid = paid.map_or(0, |paid| fen(&paid.event("paid_out")["amount"]));
    country.province_mut(area).book(index, -paid);
    paid
}

pub async fn die(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_living(|_, _| true)?;
    end_insurance(country, index, Status::Deceased);
    country.provinces.iter_mut().for_each(|province| province.register.note_death(index));
    Some(())
}

/// A clerk registers the death of the wrong person. The province revokes it, and the heirs return the estate.
pub async fn register_death_by_mistake(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_person(|_| true)?;
    mistake_death(country, index).await;
    Some(())
}

pub async fn mistake_death(country: &mut Country, index: usize) {
    let person = country.people[index].clone();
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
}

/// A province suspends a person while the tills go on working.
pub async fn suspend_for_a_while(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    read_answers(country).await;
    let province = Role::Province(country.province(person.area).code);
    let party = json!({"person": person.id});
    let fields = json!({"party": party, "reason": "SUSPENSION_REASON_OTHER", "file": country.case_number()});
    country.demand(&province, "suspend", fields).await;
    country.people[index].barred = Some("PERSON_SUSPENDED");
    till::work_meanwhile(country, None).await;
    country.people[index].barred = None;
    country
        .demand(&province, "lift_suspension", json!({"party": party, "file": country.case_number()}))
        .await;
    Some(())
}
