//! People get their insurances. The ledger hears of them only by bindings and exports.

use super::{accounts, exports};
use crate::country::Country;
use crate::money::Fen;
use crate::parties::people::{Insurance, Person, Status};
use crate::parties::register::Entry;
use rand::seq::IndexedRandom;
use serde_json::json;

/// The number of families, to one of which everybody belongs.
pub const FAMILIES: usize = 3;
const OPENING_BALANCE: Fen = 600_000;

/// Somebody is insured in any area. Returns the person's index.
pub fn add_person(country: &mut Country, family: usize, number: String, insurance: Insurance) -> usize {
    let areas: Vec<&str> = country.provinces.iter().flat_map(|province| province.areas).collect();
    let area = *areas.choose(&mut country.rng).expect("an area");
    let index = country.people.len();
    country.people.push(Person::new(family, number, insurance, area));
    insure(country, index, insurance, area);
    index
}

/// A province begins an insurance, in its register and in its book.
pub fn insure(country: &mut Country, index: usize, insurance: Insurance, area: &'static str) {
    // No one area insures a person twice, and nobody pays two resident premiums.
    for register in country.provinces.iter_mut().map(|province| &mut province.register) {
        if insurance == Insurance::Resident
            || register.at_home.get(&index).is_some_and(|second| second.area == area)
        {
            register.end_at_home(index);
        }
    }
    country.province_mut(area).register.enter(index, Entry { insurance, area, status: Status::Normal });
    country.tell(format!("{area} insures person {index} as {insurance:?}"));
    if let Some(systems) = &country.province(area).systems
        && insurance == Insurance::Employee
    {
        let mut book = systems.book.lock();
        book.open_in(index, &country.people[index].id, area);
        book.credit(index, OPENING_BALANCE);
    }
}

/// A province ends the insurance that a person has, and closes the account.
pub fn end_insurance(country: &mut Country, index: usize, status: Status) {
    let entry = country.insurance_of(index).expect("an insurance");
    country.tell(format!("{} has person {index} as {status:?}", entry.area));
    let province = country.province_mut(entry.area);
    province.register.enter(index, Entry { status, ..entry });
    if let Some(systems) = &province.systems {
        systems.book.lock().close(index);
    }
}

/// A person who has no relation yet is enrolled from a file, and opens the wallet.
pub async fn enrol(country: &mut Country, index: usize) {
    exports::load_newcomer(country, index).await;
    let person = country.people[index].clone();
    country.demand(&person.app(), "activate_wallet", json!({"person": person.id})).await;
}

/// An empty account in the ledger gets its first money.
pub async fn pay_opening_balance(country: &mut Country, index: usize) {
    if country.is_inside(index) && country.balance_inside(index) == 0 {
        accounts::credit(country, index, OPENING_BALANCE).await;
    }
}
