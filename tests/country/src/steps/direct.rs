//! Payments whose payees call the ledger themselves: the bills of a hospital without a platform, and
//! premiums.

use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::ledger::{Done, Role};
use crate::expected::Refusals;
use crate::expected::relation::{Leg, total};
use crate::money::{Fen, fen, sum, text, yuan};
use crate::parties::bill::Bill;
use crate::parties::people::{Insurance, Status};
use serde_json::{Value, json};

/// The tariff of all areas.
pub const PREMIUM: Fen = 40_000;

/// Opens a bill on which nothing is owed yet.
pub fn new_bill(country: &mut Country, patient: usize, hospital: Option<usize>) -> Bill {
    let area = hospital.map_or(country.people[patient].area, |hospital| country.hospitals[hospital].area);
    let number = format!("B{}", country.next_serial());
    let province = country.province(area).code;
    let bill = Bill::new(number, patient, hospital, province);
    country.story.subject = country.subject_of(&bill);
    country.bills.push(bill.clone());
    bill
}

/// Checks that a payment or a hold has taken what the own account and the grants allow, and books it.
fn book_payment(country: &mut Country, bill: &Bill, fields: &Value, event: &Value) {
    let share = fen(&fields["amount"]);
    let own = fen(&event["own"]);
    let is_quota_first = fields["quota_first"] == true;
    let legs = country.due_legs(bill.patient, if is_quota_first { share } else { share - own });
    let for_own = if is_quota_first { share - total(&legs) } else { share };
    let available = country.available_inside(bill.patient);
    let due = for_own.min(*available.start())..=for_own.min(*available.end());
    country.ensure(due.contains(&own), &format!("the own account must pay {due:?} fen of {event}"));
    book_legs(country, bill, legs, event);
    book_own(country, bill, own);
}

fn book_legs(country: &mut Country, bill: &Bill, legs: Vec<Leg>, event: &Value) {
    country.ensure(
        sum(&event["legs"], "amount") == total(&legs),
        &format!("the grants allow {legs:?} for {event}"),
    );
    country.note_payment(&bill.number, legs);
    country.bill_mut(&bill.number).payment = event["payment"].as_str().map(String::from);
}

fn book_own(country: &mut Country, bill: &Bill, amount: Fen) {
    country.note_spent(bill.patient, amount);
    let bill = country.bill_mut(&bill.number);
    bill.own += amount;
    let told =
        format!("{} has {} of aid, and {} of the own account", bill.number, yuan(bill.aid), yuan(bill.own));
    country.tell(told);
}

/// Books what an answer says about money that has gone back, or was taken again.
pub fn book(country: &mut Country, bill: &Bill, done: &Done) {
    for (name, sign) in [("refunded", -1), ("refund_undone", 1)] {
        let Some(event) = done.find(name) else { continue };
        let aid = country.bill_mut(&bill.number).aid + sign * sum(&event["legs"], "amount");
        country.note_aid(&bill.number, aid);
        book_own(country, bill, sign * fen(&event["own"]));
    }
}

/// A patient comes to the hospital. Returns the bill, the hospital's role and the fields of the payment.
async fn visit(country: &mut Country, patient: usize) -> Option<(Bill, Role, Value)> {
    let hospital = country.hospitals.iter().position(|hospital| hospital.gateways.is_none())?;
    let bill = new_bill(country, patient, Some(hospital));
    country.bill_mut(&bill.number).code = country.hospitals[hospital].code().to_owned();
    read_answers(country).await;
    let fields = json!({
        "beneficiary": country.people[patient].id, "amount": yuan(country.amount(200)), "quota_first": country.chance(0.5),
        "institution": country.hospitals[hospital].code(), "bill": bill.number, "reference": bill.number,
    });
    Some((bill, country.hospitals[hospital].role(), fields))
}

pub async fn settle(country: &mut Country) -> Option<()> {
    let (patient, _) = country.pick_patient()?;
    settle_for(country, patient).await
}

pub async fn settle_for(country: &mut Country, patient: usize) -> Option<()> {
    let person = country.people[patient].clone();
    let (bill, role, fields) = visit(country, patient).await?;
    let done = country.ask(&role, "settle", fields.clone(), Refusals::of(person.why_no_patient())).await?;
    book_payment(country, &bill, &fields, done.event("settled"));
    Some(())
}

/// Several tills settle for one patient at the same time, at different nodes. The log says which came first.
pub async fn settle_at_once(country: &mut Country) -> Option<()> {
    let (_, relation) = country.pick_relation()?;
    let mut visits = Vec::new();
    for _ in 0..3 {
        visits.push(visit(country, relation.beneficiary).await?);
    }
    let sent = visits.iter().map(|(_, role, fields)| country.ledger.submit(role, "settle", fields));
    let results = futures::future::try_join_all(sent).await;
    country.ensure(results.is_ok(), &format!("a valid bill has the answer {results:?}"));
    let mut settled: Vec<_> = results.ok()?.into_iter().zip(visits).collect();
    settled.sort_by_key(|(done, _)| done.position());
    for (done, (bill, _, fields)) in settled {
        book_payment(country, &bill, &fields, done.event("settled"));
    }
    Some(())
}

/// The hospital holds money, and confirms a part of it or voids the hold. Another bill comes in between, and
/// a relation may end.
pub async fn hold(country: &mut Country) -> Option<()> {
    let (patient, person) = country.pick_patient()?;
    let (bill, role, fields) = visit(country, patient).await?;
    let held =
        country.ask(&role, "authorise_spend", fields.clone(), Refusals::of(person.why_no_patient())).await?;
    let held = held.event("spend_authorised");
    book_payment(country, &bill, &fields, held);
    let bill = country.bill_mut(&bill.number).clone();
    super::till::settle_for(country, patient).await;
    country.story.subject = country.subject_of(&bill);
    if let Some(leg) = bill.legs.first().filter(|_| country.chance(0.5)) {
        super::families::release(country, leg.relation).await;
    }

    let amount = if country.chance(0.7) { fen(&fields["amount"]) * 3 / 4 } else { 0 };
    if amount > 0 {
        let done = country
            .demand(&role, "confirm_spend", json!({"hold": held["hold"], "amount": yuan(amount)}))
            .await;
        country.bill_mut(&bill.number).payment = Some(text(&done.event("settled")["payment"]).to_owned());
    } else {
        country.demand(&role, "void_spend", json!({"hold": held["hold"]})).await;
    }
    let before_aid = if fields["quota_first"] == true { 0 } else { bill.own };
    let aid = (amount - before_aid).clamp(0, bill.aid);
    country.note_aid(&bill.number, aid);
    book_own(country, &bill, bill.own.min(amount - aid) - bill.own);
    Some(())
}

/// Chooses a bill of the hospital on which the ledger owes something.
async fn pick_paid(country: &mut Country) -> Option<(Bill, Role)> {
    let bill =
        country.pick_bill(|_, bill| bill.hospital.is_some() && bill.payment.is_some() && bill.owed() > 0)?;
    read_answers(country).await;
    let role = country.hospitals[bill.hospital?].role();
    Some((bill, role))
}

pub async fn refund(country: &mut Country) -> Option<()> {
    let (bill, role) = pick_paid(country).await?;
    let part = country.chance(0.6).then(|| yuan((bill.owed() + 1) / 2));
    let done = country.demand(&role, "refund", json!({"payment": bill.payment, "amount": part})).await;
    book(country, &bill, &done);
    Some(())
}

pub async fn refund_by_mistake(country: &mut Country) -> Option<()> {
    let (bill, role) = pick_paid(country).await?;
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
    let (bill, role) = pick_paid(country).await?;
    let refusals =
        Refusals::default().certain(role != Role::Institution(bill.code.clone()), "REFERENCE_UNKNOWN");
    let done = country.ask(&role, "reverse_payment", json!({"reference": bill.number}), refusals).await?;
    book(country, &bill, &done);
    Some(())
}

pub async fn pay_premium(country: &mut Country) -> Option<()> {
    let (patient, person) = country.pick_person(|person| person.insurance == Insurance::Resident)?;
    pay_premium_as(country, patient, &person.app(), None).await
}

pub async fn pay_premium_at_counter(country: &mut Country) -> Option<()> {
    let (patient, person) = country.pick_person(|person| person.insurance == Insurance::Resident)?;
    pay_premium_as(country, patient, &person.agency(), None).await
}

pub async fn pay_premium_as_donor(country: &mut Country) -> Option<()> {
    let (index, relation) = country.pick_relation()?;
    pay_premium_as(country, relation.beneficiary, &country.people[relation.donor].app(), Some(index)).await
}

/// Pays the premium of this year or the next. Often the payer changes her mind, so that it can be paid again.
/// A donor pays all of it from her `relation`.
async fn pay_premium_as(
    country: &mut Country,
    patient: usize,
    role: &Role,
    relation: Option<usize>,
) -> Option<()> {
    let bill = new_bill(country, patient, None);
    read_answers(country).await;
    let is_for_next_year = country.chance(0.5);
    let year = country.clock.today().year() + i32::from(is_for_next_year);
    let fields = json!({
        "year": year, "amount": yuan(PREMIUM),
        "beneficiary": country.people[patient].id, "premium": "PREMIUM_RESIDENT", "bill": bill.number,
    });
    let is_paid = country.bills.iter().any(|bill| bill.patient == patient && bill.premium_year == Some(year));
    let is_in_app = matches!(role, Role::App(_));
    let lacking = PREMIUM - total(&country.due_legs(patient, PREMIUM));
    let own = country.available_inside(patient);
    let refusals = Refusals::default()
        .certain(is_in_app && relation.is_none() && lacking > *own.end(), "NOT_COVERED")
        .possible(is_in_app && lacking > *own.start(), "NOT_COVERED")
        .certain(country.people[patient].insurance == Insurance::Employee, "PREMIUM_NOT_ELIGIBLE")
        .certain(is_paid, "PREMIUM_PAID")
        .certain(is_in_app && country.people[patient].status == Status::Provisional, "INSURANCE_PROVISIONAL")
        .certain(relation.is_some_and(|index| country.relations[index].unused < PREMIUM), "NOT_COVERED");
    let done = country.ask(role, "pay_premium", fields.clone(), refusals).await?;
    match relation {
        Some(relation) => {
            book_legs(country, &bill, vec![Leg { relation, amount: PREMIUM }], done.event("settled"))
        }
        None if matches!(role, Role::Agency(office) if country.people[patient].account_area != Some(office)) =>
        {
            country.ensure(
                fen(&done.event("settled")["own"]) == 0,
                "a counter has paid from another area's account",
            );
            book_legs(country, &bill, country.due_legs(patient, PREMIUM), done.event("settled"))
        }
        None => book_payment(country, &bill, &fields, done.event("settled")),
    }

    let refusals = Refusals::default().certain(is_in_app && !is_for_next_year, "REFUND_TOO_LATE");
    if country.chance(0.4)
        && let Some(reversed) =
            country.ask(role, "reverse", json!({"original": done.request_id()}), refusals).await
    {
        book(country, &bill, &reversed);
    } else {
        country.bill_mut(&bill.number).premium_year = Some(year);
        country.bill_mut(&bill.number).premium = PREMIUM;
    }
    Some(())
}

/// The province that was paid takes back a payment of any kind, which it finds by the number of its bill.
/// Of a till's bill, it may take only a part.
async fn recover_any(country: &mut Country) -> Option<(Bill, Role, Done)> {
    let bill = country.pick_bill(|_, bill| bill.owed() > 0 && !bill.is_recovered)?;
    let is_of_till = bill.hospital.is_some_and(|hospital| country.hospitals[hospital].gateways.is_some());
    let part = (is_of_till && bill.aid > 1 && country.chance(0.7)).then_some(bill.aid / 2);
    let (role, done) = recover_bill(country, &bill, part).await?;
    Some((bill, role, done))
}

pub async fn recover_bill(country: &mut Country, bill: &Bill, amount: Option<Fen>) -> Option<(Role, Done)> {
    read_answers(country).await;
    let role = Role::Province(bill.province);
    let payment = match &bill.payment {
        Some(payment) => payment.as_str().into(),
        None => {
            let row = country.hospitals[bill.hospital?].rows.iter().find(|row| row.setl_id == bill.number)?;
            let path = format!("/v1/institutions/{}/payments/{}", row.code, bill.number);
            country.read(&role, &path).await["payments"][0]["payment"].take()
        }
    };
    let fields = json!({"payment": payment, "amount": amount.map(yuan), "file": country.case_number()});
    let done = country.demand(&role, "recover", fields).await;
    country.bill_mut(&bill.number).is_recovered = true;
    book(country, bill, &done);
    Some((role, done))
}

pub async fn recover(country: &mut Country) -> Option<()> {
    let (bill, ..) = recover_any(country).await?;
    country.bill_mut(&bill.number).premium_year = None;
    super::till::cancel_recovered(country, &bill).await;
    Some(())
}

pub async fn recover_by_mistake(country: &mut Country) -> Option<()> {
    let (bill, role, done) = recover_any(country).await?;
    take_back(country, &bill, &role, &done).await;
    country.bill_mut(&bill.number).is_recovered = false;
    Some(())
}
