//! Donors and their counters set quotas.

use super::{accounts, till};
use crate::applications::read_answers;
use crate::calendar;
use crate::country::Country;
use crate::deployment::ledger::{ANSWER_TIMEOUT, Role};
use crate::expected::Refusals;
use crate::expected::relation::{Application, Relation};
use crate::judge;
use crate::money::{Fen, text, yuan};
use crate::parties::people::Status;
use rand::RngExt;
use serde_json::json;
use tests::harness::wait_for;

pub const EXPIRY_SET: &str = "a quota gets an expiry";
pub const UNCOVERED: &str = "a system funds a quota that the book does not freeze";

/// Chooses a relation whose donor knows her quota.
pub async fn pick(country: &mut Country) -> Option<(usize, Relation)> {
    let (index, _) = country.pick_relation()?;
    read_answers(country).await;
    Some((index, country.relations[index].clone()))
}

pub async fn set(country: &mut Country) -> Option<()> {
    let (index, _) = pick(country).await?;
    raise(country, index).await
}

/// Adds quota, now and then more than the account has. The steps of other families go on while an application
/// waits.
pub async fn raise(country: &mut Country, index: usize) -> Option<()> {
    let Relation { id, donor, .. } = country.relations[index].clone();
    let max_yuan = if country.chance(0.05) { 20_000 } else { 700 };
    let amount = country.amount(max_yuan);
    let mut fields = json!({"relation": id, "amount": yuan(amount)});
    let expires = (country.has_first_policy() && country.chance(0.3))
        .then(|| calendar::add_days(country.clock.today(), country.rng.random_range(1..45)));
    match expires {
        Some(day) => fields["expires_at"] = calendar::midnight(day).into(),
        None => fields["never"] = json!({}),
    }

    let area = country.people[donor].account_area.expect("a donor has an account");
    let has_book = country.province(area).systems.is_some();
    let available = if has_book { Fen::MAX..=Fen::MAX } else { country.available_inside(donor) };
    let role = country.app_or_counter(donor);
    let refusals = Refusals::default()
        .certain(matches!(role, Role::Agency(office) if office != area), "ACCOUNT_ELSEWHERE")
        .certain(country.people[donor].status == Status::Arrears, "IN_ARREARS")
        .certain(country.people[donor].status == Status::Stopped, "INSURANCE_STOPPED")
        .certain(amount > *available.end(), "BALANCE_EXCEEDED")
        .possible(amount > *available.start(), "BALANCE_EXCEEDED");
    let done = country.ask(&role, "set_quota", fields, refusals).await?;
    if expires.is_some() {
        country.story.counts.add(EXPIRY_SET);
    }
    if has_book {
        let id = text(&done.event("application_made")["application"]).to_owned();
        country.relations[index].application = Some(Application { id, amount, expires, area });
    } else {
        country.relations[index].grant(amount, expires);
    }
    Some(())
}

pub async fn reduce(country: &mut Country) -> Option<()> {
    let (index, relation) = pick(country).await?;
    let amount = country.amount(200);
    let refusals = Refusals::default()
        .certain(!country.has_first_policy(), "QUOTA_FINAL")
        .certain(!relation.is_open(country.clock.today()), "QUOTA_EXPIRED")
        .certain(amount > relation.unused, "QUOTA_EXCEEDED");
    let fields = json!({"relation": relation.id, "amount": yuan(amount)});
    country.ask(&country.people[relation.donor].app(), "reduce_quota", fields, refusals).await?;
    country.relations[index].reduce(amount);
    Some(())
}

/// An agency's system funds a quota with too large an amount, and takes the excess back. The bridge freezes
/// such money only afterwards, so the book may refuse it, or its owner may be faster.
pub async fn fund_too_much(country: &mut Country) -> Option<()> {
    let (index, relation) = pick(country).await?;
    let donor = country.people[relation.donor].clone();
    let agency = Role::Agency(donor.account_area?);
    let book = country.province(donor.account_area?).systems.as_ref()?.book.clone();
    let meant = country.amount(90);
    let is_refused = book.lock().why_no_quota(relation.donor, donor.account_area).is_some();
    let is_too_much = country.chance(0.5);
    let excess = if is_too_much { 100_000_000 } else { 9 * meant };
    let fields =
        json!({"relation": relation.id, "amount": yuan(meant + excess), "reference": country.case_number()});
    let refusals = Refusals::default()
        .certain(donor.status == Status::Arrears, "IN_ARREARS")
        .certain(donor.status == Status::Stopped, "INSURANCE_STOPPED")
        .certain(!relation.is_open(country.clock.today()), "QUOTA_EXPIRED");
    country.ask(&Role::System(donor.account_area?), "fund_quota", fields, refusals).await?;
    country.relations[index].grant(meant + excess, relation.expires);
    if is_too_much || is_refused {
        let path = format!("/v1/persons/{}", donor.id);
        let is_marked = async || {
            (country.read(&agency, &path).await["person"]["account"]["uncovered"] == true).then_some(())
        };
        wait_for(ANSWER_TIMEOUT, "the mark of an uncovered quota", is_marked).await;
        country.story.counts.add(UNCOVERED);
        country.people[relation.donor].is_uncovered = true;
        till::settle_for(country, relation.beneficiary).await;
        country.people[relation.donor].is_uncovered = false;
    } else {
        book.lock().pay(relation.donor, Fen::MAX);
        tokio::time::sleep(country.reaction_time()).await;
    }

    let excess = if is_refused { meant + excess } else { excess };
    let fields = json!({"relation": relation.id, "amount": yuan(excess), "file": country.case_number()});
    country.demand(&agency, "recall_import", fields).await;
    country.relations[index].reduce(excess);
    // With the next contribution, the quota must pay again.
    accounts::credit(country, relation.donor, 30 * meant).await;
    judge::compare_books(country).await;
    Some(())
}
