//! Money enters and leaves personal accounts without the help of relatives.

use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::expected::Refusals;
use crate::money::{Fen, yuan};
use serde_json::json;

/// Credits an account wherever it is kept.
pub async fn credit(country: &mut Country, index: usize, amount: Fen) {
    let person = country.people[index].clone();
    let area = person.account_area.expect("an account");
    if let Some(systems) = &country.province(area).systems {
        systems.book.lock().credit(index, amount);
        return country.tell(format!("the book of {area} credits {} to {}", yuan(amount), person.id));
    }
    let fields = json!({"person": person.id, "amount": yuan(amount), "reference": country.case_number()});
    country.demand(&Role::Agency(area), "book_credit", fields).await;
    country.province_mut(area).book(index, amount);
}

pub async fn contribute(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_person(|person| person.account_area.is_some())?;
    let amount = country.amount(3_000);
    credit(country, index, amount).await;
    Some(())
}

/// A platform pays from its own book. Now and then, it takes all that is not frozen.
pub async fn spend_at_home(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_person(|person| person.account_area.is_some())?;
    let at_most = if country.chance(0.15) { Fen::MAX } else { country.amount(500) };
    let taken = country.province(person.account_area?).systems.as_ref()?.book.lock().pay(index, at_most);
    country.tell(format!("{} spends {} at home", person.id, yuan(taken)));
    Some(())
}

/// A clerk credits the wrong account in the ledger, and debits it again.
pub async fn credit_by_mistake(country: &mut Country) -> Option<()> {
    let inside = country.provinces.iter().find(|province| province.systems.is_none())?.areas;
    let (index, person) =
        country.pick_person(|person| person.account_area.is_some_and(|area| inside.contains(&area)))?;
    let area = person.account_area?;
    let amount = country.amount(3_000);
    credit(country, index, amount).await;
    let fields = json!({
        "person": person.id, "amount": yuan(amount), "reason": "DEBIT_REASON_CORRECTION",
        "reference": country.case_number(),
    });
    // The credit takes the place of a retained refund that the owner has spent.
    let refusals = Refusals::default().possible(country.may_retain(index), "BALANCE_EXCEEDED");
    country.ask(&Role::Agency(area), "debit_account", fields, refusals).await?;
    country.province_mut(area).book(index, -amount);
    Some(())
}
