//! Payments whose payees call the ledger themselves: the bills of a hospital without a platform, and premiums.

use crate::country::Country;
use crate::deployment::ledger::{Done, Role};
use crate::money::{fen, items, sum, text, yuan};
use crate::parties::bill::Bill;
use crate::parties::people::Insurance;
use serde_json::{Value, json};

/// Opens a bill on which nothing is owed yet.
fn new_bill(country: &mut Country, patient: usize, hospital: Option<usize>) -> Bill {
    let area = hospital.map_or(country.people[patient].area, |hospital| country.hospitals[hospital].area);
    let number = format!("B{}", country.next_serial());
    let province = country.province(area).code;
    let bill = Bill::new(number, patient, hospital, province);
    country.story.subject = country.subject_of(&bill);
    country.bills.push(bill.clone());
    bill
}

/// Books what an answer says about the money of a bill.
fn book(country: &mut Country, bill: &Bill, done: &Done) {
    for (name, sign) in [("settled", 1), ("refunded", -1), ("refund_undone", 1)] {
        let Some(event) = done.find(name) else { continue };
        let bill = country.bill_mut(&bill.number);
        bill.set_aid(bill.aid + sign * sum(&event["legs"], "amount"));
        bill.own += sign * fen(&event["own"]);
        if name == "settled" {
            bill.payment = Some(text(&event["payment"]).to_owned());
        }
        let told = format!(
            "{} has {} of aid, and {} of the own account",
            bill.number,
            yuan(bill.aid),
            yuan(bill.own)
        );
        country.tell(told);
    }
}

/// A patient comes to the hospital. Returns the bill, the hospital's role and the fields of the payment.
fn visit(country: &mut Country) -> Option<(Bill, Role, Value)> {
    let (patient, person) = country.pick_patient()?;
    let hospital = country.hospitals.iter().position(|hospital| hospital.gateways.is_none())?;
    let bill = new_bill(country, patient, Some(hospital));
    let fields = json!({
        "beneficiary": person.id, "amount": yuan(country.amount(200)), "quota_first": country.chance(0.5),
        "institution": country.hospitals[hospital].code(), "bill": bill.number, "reference": bill.number,
    });
    Some((bill, country.hospitals[hospital].role(), fields))
}

pub async fn settle(country: &mut Country) -> Option<()> {
    let (bill, role, fields) = visit(country)?;
    let done = country.ask(&role, "settle", fields).await?;
    book(country, &bill, &done);
    Some(())
}

/// The hospital holds money, and confirms a part of it or voids the hold. A relation may end in between.
pub async fn hold(country: &mut Country) -> Option<()> {
    let (bill, role, fields) = visit(country)?;
    let amount = yuan(fen(&fields["amount"]) * 3 / 4);
    let held = country.ask(&role, "authorise_spend", fields).await?;
    let held = held.event("spend_authorised");
    if let Some(leg) = items(&held["legs"]).first().filter(|_| country.chance(0.5)) {
        super::families::release(country, text(&leg["relation"])).await;
    }
    let done = if country.chance(0.7) {
        country.demand(&role, "confirm_spend", json!({"hold": held["hold"], "amount": amount})).await
    } else {
        country.demand(&role, "void_spend", json!({"hold": held["hold"]})).await
    };
    book(country, &bill, &done);
    Some(())
}

/// Chooses a bill of the hospital on which the ledger owes something.
fn pick_paid(country: &mut Country) -> Option<(Bill, Role)> {
    let bill =
        country.pick_bill(|_, bill| bill.hospital.is_some() && bill.payment.is_some() && bill.owed() > 0)?;
    let role = country.hospitals[bill.hospital?].role();
    Some((bill, role))
}

pub async fn refund(country: &mut Country) -> Option<()> {
    let (bill, role) = pick_paid(country)?;
    let part = country.chance(0.6).then(|| yuan((bill.owed() + 1) / 2));
    let done = country.demand(&role, "refund", json!({"payment": bill.payment, "amount": part})).await;
    book(country, &bill, &done);
    Some(())
}

pub async fn refund_by_mistake(country: &mut Country) -> Option<()> {
    let (bill, role) = pick_paid(country)?;
    let done = country.demand(&role, "refund", json!({"payment": bill.payment})).await;
    book(country, &bill, &done);
    take_back(country, &bill, &role, &done).await;
    Some(())
}

/// The sender of a refund notices the mistake, and reverses it.
async fn take_back(country: &mut Country, bill: &Bill, role: &Role, refund: &Done) {
    tokio::time::sleep(country.reaction_time()).await;
    let done = country.demand(role, "reverse", json!({"original": refund.request_id()})).await;
    book(country, bill, &done);
}

pub async fn reverse(country: &mut Country) -> Option<()> {
    let (bill, role) = pick_paid(country)?;
    let done = country.ask(&role, "reverse_payment", json!({"reference": bill.number})).await?;
    book(country, &bill, &done);
    Some(())
}

pub async fn pay_premium(country: &mut Country) -> Option<()> {
    let (patient, person) = country.pick_person(|person| person.insurance == Insurance::Resident)?;
    pay_premium_as(country, patient, &person.app()).await
}

pub async fn pay_premium_at_counter(country: &mut Country) -> Option<()> {
    let (patient, person) = country.pick_person(|person| person.insurance == Insurance::Resident)?;
    pay_premium_as(country, patient, &person.agency()).await
}

pub async fn pay_premium_as_donor(country: &mut Country) -> Option<()> {
    let relation = country.pick_relation()?;
    pay_premium_as(country, relation.beneficiary, &country.people[relation.donor].app()).await
}

/// Pays the premium of this year or the next. Often the payer changes her mind, so that it can be paid again.
async fn pay_premium_as(country: &mut Country, patient: usize, role: &Role) -> Option<()> {
    let bill = new_bill(country, patient, None);
    let fields = json!({
        "year": country.clock.today().year() + i32::from(country.chance(0.5)), "amount": "400.00",
        "beneficiary": country.people[patient].id, "premium": "PREMIUM_RESIDENT", "bill": bill.number,
    });
    let done = country.ask(role, "pay_premium", fields).await?;
    book(country, &bill, &done);
    if country.chance(0.4)
        && let Some(reversed) = country.ask(role, "reverse", json!({"original": done.request_id()})).await
    {
        book(country, &bill, &reversed);
    }
    Some(())
}

/// The province that was paid takes back a payment of any kind, which it finds by the number of its bill.
async fn recover_any(country: &mut Country) -> Option<(Bill, Role, Done)> {
    let bill = country.pick_bill(|_, bill| bill.owed() > 0)?;
    let role = Role::Province(bill.province);
    let payment = match &bill.payment {
        Some(payment) => payment.as_str().into(),
        None => {
            let row = country.hospitals[bill.hospital?].rows.iter().find(|row| row.setl_id == bill.number)?;
            let path = format!("/v1/institutions/{}/payments/{}", row.code, bill.number);
            country.read(&role, &path).await["payments"][0]["payment"].take()
        }
    };
    let done =
        country.demand(&role, "recover", json!({"payment": payment, "file": country.case_number()})).await;
    book(country, &bill, &done);
    Some((bill, role, done))
}

pub async fn recover(country: &mut Country) -> Option<()> {
    let (bill, ..) = recover_any(country).await?;
    country.bill_mut(&bill.number).is_recovered = true;
    Some(())
}

pub async fn recover_by_mistake(country: &mut Country) -> Option<()> {
    let (bill, role, done) = recover_any(country).await?;
    take_back(country, &bill, &role, &done).await;
    Some(())
}
