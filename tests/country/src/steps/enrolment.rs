//! New people are enrolled, and get their first money.

use super::accounts;
use crate::country::Country;
use crate::parties::people::{Insurance, Person, id_of};
use rand::seq::IndexedRandom;
use serde_json::json;

/// The number of families, to one of which everybody belongs.
pub const FAMILIES: usize = 3;

/// Somebody with a new card, in any area.
pub fn new_person(country: &mut Country, family: usize, insurance: Insurance) -> Person {
    let areas: Vec<&str> = country.provinces.iter().flat_map(|province| province.areas).collect();
    let area = *areas.choose(&mut country.rng).expect("an area");
    let number = country.card_number();
    let account_area = (insurance == Insurance::Employee).then_some(area);
    Person { family, id: id_of(&number), number, insurance, area, account_area, is_alive: true }
}

/// Enrols a person. Returns the person's index.
pub async fn enrol(country: &mut Country, person: Person) -> usize {
    let index = country.people.len();
    country.people.push(person.clone());
    let fields = json!({"person": person.id, "insurance": person.insurance.name(), "area": person.area});
    country.demand(&person.agency(), "enrol_person", fields).await;
    country.demand(&person.app(), "activate_wallet", json!({"person": person.id})).await;
    index
}

pub async fn pay_opening_balance(country: &mut Country, index: usize) {
    if country.people[index].account_area.is_some() {
        let balance = 500_000 + country.amount(5_000);
        accounts::credit(country, index, balance).await;
    }
}
