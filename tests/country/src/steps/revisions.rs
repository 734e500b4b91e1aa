//! What only the platform that calls the ledger does: it works through an outage, refunds in part, and
//! collects premiums.

use super::{direct, till};
use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::expected::relation::total;
use crate::money::{Fen, fen, items};
use crate::parties::bill::Bill;
use crate::parties::people::Insurance;
use crate::parties::platform::Conduct;
use crate::parties::rows::AidRow;
use rand::RngExt;
use rand::seq::SliceRandom;
use serde_json::json;

pub const CASH_IN_OUTAGE: &str = "a till takes cash while a revision with aid is on its way";
pub const PREMIUM_COLLECTED: &str = "a platform collects a premium";
pub const PREMIUM_REFUNDED: &str = "a platform refunds a premium";

fn hospital(country: &Country) -> Option<usize> {
    country.hospitals.iter().position(|hospital| country.province(hospital.area).calls_ledger())
}

/// The ledger stops answering in the middle of a settlement. The till gives up, settles anew and takes cash.
/// The revisions arrive later in any order, before or after those of the timer.
pub async fn outage(country: &mut Country) -> Option<()> {
    read_answers(country).await;
    let (patient, _) = country.pick_living(|country, person| total(&country.due_legs(person, 100)) > 0)?;
    let hospital = hospital(country)?;
    country.integrated().outage = Some(Vec::new());
    till::settle_at(country, patient, hospital, &[Conduct::FallsSilentAfter]).await;
    till::settle_at(country, patient, hospital, &[]).await;

    let mut early = country.integrated().outage.take()?;
    if !early.is_empty() {
        country.story.counts.add(CASH_IN_OUTAGE);
    }
    early.extend(early.clone());
    early.shuffle(&mut country.rng);
    let late = early.split_off(country.rng.random_range(0..=early.len()));
    for arriving in [early, late] {
        for (issuer, fields) in arriving {
            country.demand(&issuer, "revise_bill", fields).await;
        }
        country.run_timer().await;
    }
    country.note_abandoned_bill(patient);
    Some(())
}

/// A patient returns some of the medicine, perhaps during an outage. The cashier may take that back.
pub async fn refund_in_part(country: &mut Country) -> Option<()> {
    let hospital = hospital(country);
    let bill =
        country.pick_bill(|_, bill| bill.hospital == hospital && bill.aid > 1 && !bill.is_recovered)?;
    read_answers(country).await;
    let part = country.rng.random_range(1..bill.aid);
    let outage = country.chance(0.3).then(Vec::new);
    country.integrated().outage = outage;
    add_to_aid(country, &bill, -part).await;
    country.integrated().outage = None;
    country.run_timer().await;
    if country.chance(0.3) && country.can_undo(&bill.number) {
        add_to_aid(country, &bill, part).await;
    }
    Some(())
}

/// The agency recovers a part of a bill, and the hospital cancels the bill during an outage. The timer
/// returns the rest.
pub async fn cancel_recovered(country: &mut Country) -> Option<()> {
    let hospital = hospital(country);
    let bill =
        country.pick_bill(|_, bill| bill.hospital == hospital && bill.aid > 1 && !bill.is_recovered)?;
    let part = country.rng.random_range(1..bill.aid);
    direct::recover_bill(country, &bill, Some(part)).await?;
    country.integrated().outage = Some(Vec::new());
    let cancelled = till::cancel_recovered(country, &bill).await;
    country.integrated().outage = None;
    country.run_timer().await;
    cancelled
}

async fn add_to_aid(country: &mut Country, bill: &Bill, more: Fen) {
    let aid = country.bill_mut(&bill.number).aid + more;
    let changed = country.change_aid(&bill.number, aid).await;
    country.tell(format!("the aid of {} is to be {aid} fen: {changed:?}", bill.number));
    country.ensure(changed.is_ok(), "nothing may prevent that");
    country.change_both_rows(bill.province, &bill.number, |row| {
        row.total += more;
        row.account += more;
        row.aid += more;
    });
    country.note_aid(&bill.number, aid);
}

/// An insurer presents a premium after subsidies. It finds the person in its day's rows, and sometimes
/// refunds it.
pub async fn collect_premium(country: &mut Country) -> Option<()> {
    read_answers(country).await;
    let (patient, person) = country.pick_living(|country, index| {
        let person = &country.people[index];
        country.is_current(index)
            && person.insurance == Insurance::Resident
            && country.province(person.area).systems.is_some()
    })?;
    let bill = direct::new_bill(country, patient, None);
    let year = country.clock.today().year() + country.rng.random_range(0..2);
    let amount = country.amount(100);
    let legs = country.due_legs(patient, amount);
    let standing = country.bills.iter().filter(|other| {
        (other.patient, other.province, other.premium_year) == (patient, bill.province, Some(year))
    });
    let is_within_tariff = standing.map(|other| other.premium).sum::<Fen>() + amount <= direct::PREMIUM;
    let due = if total(&legs) == amount && is_within_tariff { amount } else { 0 };

    let insurer = Role::Insurer(person.area);
    let row = AidRow::new(insurer.clone(), patient, json!({"premium": "PREMIUM_RESIDENT", "year": year}));
    country.ledger.let_nodes_catch_up().await;
    let aid = country.settle_aid(&bill.number, row, amount).await;
    country
        .tell(format!("{} presents {} for {year}, and gets {aid} of {amount} fen", person.area, bill.number));
    country.ensure(aid == due, &format!("the grants allow {legs:?}"));
    if aid == 0 {
        return Some(());
    }
    country.note_payment(&bill.number, legs);
    country.story.counts.add(PREMIUM_COLLECTED);
    let day =
        country.read(&insurer, &format!("/v1/areas/{}/days/{}", bill.province, country.clock.today())).await;
    let row =
        items(&day["rows"]).iter().find(|row| row["bill"] == bill.number).expect("the day has the premium");
    let is_named =
        row["beneficiary"] == person.id && row["premium_year"] == year && fen(&row["standing_aid"]) == amount;
    country.ensure(is_named, &format!("the insurer must learn whose premium this is: {row}"));

    country.bill_mut(&bill.number).payment = row["payment"].as_str().map(String::from);
    if country.chance(0.4) {
        country.change_aid(&bill.number, 0).await.expect("an insurer can refund");
        country.note_aid(&bill.number, 0);
        country.story.counts.add(PREMIUM_REFUNDED);
    } else {
        country.bill_mut(&bill.number).premium_year = Some(year);
        country.bill_mut(&bill.number).premium = amount;
    }
    Some(())
}
