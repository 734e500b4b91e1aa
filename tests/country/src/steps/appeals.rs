//! A hospital appeals against a recovery, and wins: within days, or after the month is closed and paid.

use super::direct;
use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::money::{fen, text, yuan};
use crate::parties::bill::Bill;
use serde_json::json;

pub const REVERSED: &str = "a withdrawal reverses a recovery";
pub const OWED_AFTER_CLOSING: &str = "an appeal after a closed month leaves the area with a debt";

/// The agency recovers a hospital's bill or a part of it, and the hospital appeals.
pub async fn lodge(country: &mut Country) -> Option<()> {
    let bill = country.pick_bill(|_, bill| bill.hospital.is_some() && bill.aid > 1 && !bill.is_recovered)?;
    let is_of_till = country.hospitals[bill.hospital?].gateways.is_some();
    let part = (is_of_till && country.chance(0.5)).then_some(bill.aid / 2);
    let (_, done) = direct::recover_bill(country, &bill, part).await?;
    let recovered = country.bill_mut(&bill.number);
    recovered.appeal =
        Some((text(&done.event("refunded")["refund"]).to_owned(), bill.owed() - recovered.owed()));
    Some(())
}

pub async fn win_soon(country: &mut Country) -> Option<()> {
    let bill = country.pick_bill(|_, bill| bill.appeal.is_some())?;
    win(country, &bill).await;
    Some(())
}

/// All open appeals are won. The months of their recoveries are paid.
pub async fn win_all(country: &mut Country) {
    let open: Vec<Bill> = country.bills.iter().filter(|bill| bill.appeal.is_some()).cloned().collect();
    for bill in open {
        country.story.begin_step();
        country.story.subject = country.subject_of(&bill);
        win(country, &bill).await;
        if country.bill_mut(&bill.number).debt > 0 {
            country.story.counts.add(OWED_AFTER_CLOSING);
        }
    }
}

/// The hospital gets the whole sum back, from the accounts or from the area.
async fn win(country: &mut Country, bill: &Bill) {
    let (recovery, amount) = country.bill_mut(&bill.number).appeal.take().expect("an appeal");
    read_answers(country).await;
    let fields = json!({"recovery": recovery, "file": country.case_number()});
    let done = country.demand(&Role::Province(bill.province), "withdraw_recovery", fields).await;
    direct::book(country, bill, &done);
    let is_reversed = done.find("refund_undone").is_some();
    if is_reversed {
        country.story.counts.add(REVERSED);
    }
    let won = country.bill_mut(&bill.number);
    won.debt = fen(&done.event("debt_set")["debt"]);
    won.is_recovered = !is_reversed;
    let back = won.owed() + won.debt - bill.owed();
    country.ensure(back == amount, &format!("the hospital has {} of {} back", yuan(back), yuan(amount)));
}
