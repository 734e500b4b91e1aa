//! People get new ids, for good reasons and by mistake.

use super::enrolment::{self, FAMILIES};
use super::{exports, till};
use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::parties::book::Book;
use crate::parties::people::{Insurance, id_of};
use parking_lot::MutexGuard;
use rand::RngExt;
use serde_json::{Value, json};

pub const TRUE_OWNER_ENROLLED: &str = "the true owner of a freed number is enrolled";

fn books(country: &Country) -> impl Iterator<Item = MutexGuard<'_, Book>> {
    country.provinces.iter().filter_map(|province| Some(province.systems.as_ref()?.book.lock()))
}

/// Gives a person another card. Every book that has an account of the person finds it by the new id, too.
fn hand_out_card(country: &mut Country, index: usize, number: String) -> String {
    let id = id_of(&number);
    for mut book in books(country).filter(|book| book.accounts.contains_key(&index)) {
        book.owners.insert(id.clone(), index);
    }
    country.tell(format!("{} gets a card with the id {id}", country.people[index].id));
    country.people[index].number = number;
    country.people[index].id.clone_from(&id);
    id
}

/// The insurer changes an id. Money that another area keeps would follow it, so the nation does it then.
async fn change_id(country: &mut Country, index: usize, transaction_type: &str, fields: Value) {
    let person = &country.people[index];
    let is_left = person.account_area.is_some_and(|area| area != person.area);
    let refusals = crate::expected::Refusals::default()
        .certain(is_left && country.balance_inside(index) > 0, "ACCOUNT_ELSEWHERE")
        .possible(is_left, "ACCOUNT_ELSEWHERE");
    if country.ask(&person.agency(), transaction_type, fields.clone(), refusals).await.is_none() {
        country.demand(&Role::Nation, transaction_type, fields).await;
    }
}

pub async fn get_new_card(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    let id = hand_out_card(country, index, country.card_number());
    let fields = json!({"person": person.id, "new_id": id, "file": country.case_number()});
    change_id(country, index, "replace_id", fields).await;
    Some(())
}

/// A child with a donor gets her identity number. The ledger hears of that only by the export.
pub async fn number_newborn(country: &mut Country) -> Option<()> {
    let (index, child) = country.pick_living(|country, index| {
        country.is_current(index)
            && country.people[index].account_area.is_none()
            && country.bridges_gap(index)
    })?;
    hand_out_card(country, index, country.card_number());
    exports::load_new_card(country, index, &child.number).await;
    till::settle_for(country, index).await;
    Some(())
}

/// The number under which a person has been enrolled turns out to be somebody else's.
pub async fn correct_wrong_number(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    let id = hand_out_card(country, index, country.card_number());
    let fields = json!({"id": person.id, "new_id": id, "file": country.case_number()});
    free_number(country, index, person.number, fields).await;
    Some(())
}

/// A clerk gives a person the number of a stranger, and takes it back.
pub async fn mistype_number(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    let number = country.card_number();
    let fields = json!({"person": person.id, "new_id": id_of(&number), "file": country.case_number()});
    change_id(country, index, "replace_id", fields).await;
    till::work_meanwhile(country, Some(index)).await;
    let fields = json!({"id": id_of(&number), "new_id": person.id, "file": country.case_number()});
    free_number(country, index, number, fields).await;
    Some(())
}

/// Frees a number. Before that, each province that has ever insured the person has an account, as the manual
/// demands.
async fn free_number(country: &mut Country, index: usize, number: String, fields: Value) {
    let insurers = country.provinces.iter().filter(|province| {
        province.register.entries.contains_key(&index) || province.register.at_home.contains_key(&index)
    });
    for systems in insurers.filter_map(|province| province.systems.as_ref()) {
        systems.book.lock().open(index, &country.people[index].id);
    }
    change_id(country, index, "free_id", fields).await;
    country.freed_numbers.push(number);
}

/// The books forget the numbers that were freed, and their true owners take part.
pub async fn enrol_true_owners(country: &mut Country) {
    for number in std::mem::take(&mut country.freed_numbers) {
        let id = id_of(&number);
        for mut book in books(country) {
            book.owners.remove(&id);
        }
        let index = enrol_stranger(country, number).await;
        enrolment::pay_opening_balance(country, index).await;
        country.story.counts.add(TRUE_OWNER_ENROLLED);
    }
}

async fn enrol_stranger(country: &mut Country, number: String) -> usize {
    let family = country.rng.random_range(0..FAMILIES);
    let insurance = if country.chance(0.7) { Insurance::Employee } else { Insurance::Resident };
    let index = enrolment::add_person(country, family, number, insurance);
    enrolment::enrol(country, index).await;
    index
}

/// The nation joins a person with a stranger who has just been enrolled, and undoes that.
pub async fn join_strangers(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    read_answers(country).await;
    let other = enrol_stranger(country, country.card_number()).await;
    let mut ids = [person.id, country.people[other].id.clone()];
    let mut active = country.relations.iter().filter(|relation| relation.is_active);
    let is_in_use = active.any(|relation| [relation.donor, relation.beneficiary].contains(&index))
        || country.balance_inside(index) > 0;
    let may_have_money = country.may_retain(index) || *country.frozen(index).end() > 0;
    let is_reversed = country.chance(0.5) && (is_in_use || !may_have_money);
    if is_reversed {
        ids.reverse();
    }
    // The record that continues gets the other's account if it has none, and keeps it, empty, after the
    // undoing.
    let (survivor, absorbed) = if is_reversed && !is_in_use { (other, index) } else { (index, other) };
    country.people[survivor].account_area =
        country.people[survivor].account_area.or(country.people[absorbed].account_area);
    let fields = json!({"person": ids[0], "new_id": ids[1], "file": country.case_number()});
    country.demand(&Role::Nation, "replace_id", fields).await;
    till::settle_for(country, index).await;
    let fields = json!({"person": ids[1], "file": country.case_number()});
    country.demand(&Role::Nation, "undo_join", fields).await;
    enrolment::pay_opening_balance(country, other).await;
    Some(())
}
