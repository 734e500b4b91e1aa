//! People get new ids, for good reasons and by mistake.

use crate::country::Country;
use crate::parties::people::id_of;
use serde_json::json;

/// Lets every book that has an account of a person find it by one more id.
fn add_to_books(country: &Country, person: usize, id: &str) {
    for systems in country.provinces.iter().filter_map(|province| province.systems.as_ref()) {
        let mut book = systems.book.lock();
        if book.accounts.contains_key(&person) {
            book.owners.insert(id.to_owned(), person);
        }
    }
}

pub async fn get_new_card(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|_| true)?;
    let number = format!("TEST-ID-{}", country.next_serial());
    let id = id_of(&number);
    add_to_books(country, index, &id);
    let fields = json!({"person": person.id, "new_id": id, "file": country.case_number()});
    country.demand(&person.agency(), "replace_id", fields).await;
    country.people[index].number = number;
    country.people[index].id = id;
    Some(())
}
