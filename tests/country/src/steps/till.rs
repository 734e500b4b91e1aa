//! A till settles, cancels and reverses, by the rules that `docs/alternatives/gateway-sandbox.md` gives to
//! vendors.

use crate::applications::read_answers;
use crate::country::Country;
use crate::expected::relation::total;
use crate::money::{Fen, text, yuan};
use crate::parties::bill::Bill;
use crate::parties::hospital::Message;
use crate::parties::platform::{self, Conduct, PHARMACY, REVERSAL, TREATMENTS, Treatment};
use crate::parties::rows::Row;
use crate::story::AIDED_SETTLEMENT;
use rand::seq::{IndexedRandom, IteratorRandom};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

/// The share of the messages with which a platform has trouble.
const TROUBLE_PROBABILITY: f64 = 0.35;
/// The longest time for which a till repeats a reversal. It only ends a test that hangs.
const REVERSAL_TIMEOUT: Duration = Duration::from_secs(120);
/// The words with which a refusal says that the aid has gone back all the same, so that the till must take
/// cash.
const TAKE_CASH: &str = "此部分应收现金";
pub const RECOVERED_CANCELLED: &str = "a hospital cancels a recovered bill";
pub const LOST_BILL_HELD: &str = "the cancellation of a bill that a restore has lost is held";
const PURPOSES: [&str; 3] = ["settlement", "cancellation", "reversal"];

pub fn troubles() -> impl Iterator<Item = String> {
    PURPOSES.into_iter().flat_map(|purpose| Conduct::TROUBLES.map(|conduct| trouble_kind(purpose, conduct)))
}

fn trouble_kind(purpose: &str, conduct: Conduct) -> String {
    format!("at a {purpose}, the platform {conduct:?}")
}

pub async fn settle(country: &mut Country) -> Option<()> {
    let (patient, _) = country.pick_patient()?;
    settle_for(country, patient).await
}

/// The tills go on working while something else is under way, which then is the subject again.
pub async fn work_meanwhile(country: &mut Country, patient: Option<usize>) {
    let subject = country.story.subject.clone();
    match patient {
        Some(patient) => settle_for(country, patient).await,
        None => settle(country).await,
    };
    cancel(country).await;
    country.story.subject = subject;
}

pub async fn settle_for(country: &mut Country, patient: usize) -> Option<()> {
    let behind_gateways =
        (0..country.hospitals.len()).filter(|index| country.hospitals[*index].gateways.is_some());
    let hospital = behind_gateways.choose(&mut country.rng)?;
    settle_at(country, patient, hospital, &Conduct::TROUBLES).await
}

pub async fn settle_at(
    country: &mut Country,
    patient: usize,
    hospital: usize,
    troubles: &[Conduct],
) -> Option<()> {
    let person = country.people[patient].clone();
    let Treatment { settle, class, .. } = *country.hospitals[hospital].treatments.choose(&mut country.rng)?;
    let data = json!({
        "psn_no": platform::psn_no(patient), "mdtrt_cert_type": "02", "mdtrt_cert_no": person.number,
        "insutype": person.insurance.insutype(), "med_type": class, "medfee_sumamt": yuan(country.amount(300)),
        "mdtrt_id": format!("V{}", country.next_serial()), "chrg_bchno": "1",
        "acct_used_flag": if country.chance(0.5) { "1" } else { "0" },
        "family_aid_percent": *[0, 0, 0, 0, 0, 30, 60, 100].choose(&mut country.rng)?,
    });
    let input = if class == PHARMACY.class { json!({"druginfo": data}) } else { json!({"data": data}) };
    let message = country.message(country.hospitals[hospital].code(), settle, input);

    let province = country.province(country.hospitals[hospital].area).code;
    let bill = Bill::new(platform::setl_id(&message.msgid), patient, Some(hospital), province);
    country.story.subject = country.subject_of(&bill);
    country.bills.push(bill.clone());
    country.tell(format!("{} comes to {} with the bill {}", person.id, message.code, bill.number));
    read_answers(country).await;
    country.ledger.let_nodes_catch_up().await;
    let settled = transact(country, &bill, "settlement", message, troubles).await;
    if settled.is_none() && country.province(province).calls_ledger() {
        country.note_abandoned_bill(patient);
    }
    settled.map(drop)
}

/// Checks that a settlement has the aid that the grants allow. Only a gateway that misses the ledger may give
/// none.
fn check_aid(country: &mut Country, bill: &Bill, row: &Row, answer: &Value) {
    if row.aid == 0 && country.is_disturbed() && answer["warn_msg"].is_string() {
        return;
    }
    let is_closed = country.hospitals[bill.hospital.expect("a hospital")].is_closed
        || country.integrated().outage.is_some();
    let legs = country.due_legs(bill.patient, if is_closed { 0 } else { row.without_aid().cash });
    country.ensure(row.aid == total(&legs), &format!("the grants allow {legs:?}, and the till has {row:?}"));
    country.note_payment(&bill.number, legs);
    if row.aid > 0 {
        country.story.counts.add(AIDED_SETTLEMENT);
    }
}

/// Checks that a refusal is the platform's own, unless the gateway may have missed the ledger.
fn check_refusal(country: &Country, answer: &Value) {
    let is_platforms = text(&answer["err_msg"]).contains(platform::REFUSAL);
    country.ensure(is_platforms || country.is_disturbed(), "the gateway has refused a valid message");
}

pub async fn cancel(country: &mut Country) -> Option<()> {
    cancel_any(country).await.map(drop)
}

/// A cashier cancels the wrong settlement, and reverses that before anything else happens. It must then stand
/// again.
pub async fn cancel_by_mistake(country: &mut Country) -> Option<()> {
    let (bill, row) = cancel_any(country).await?;
    tokio::time::sleep(country.reaction_time()).await;
    let reversed = reverse_row(country, &bill, &row, treatment(&row).cancel, &[]).await;
    assert!(reversed.is_some(), "a cancellation stays:\n{}", country.story.about(&country.story.subject));
    reversed
}

async fn cancel_any(country: &mut Country) -> Option<(Bill, Row)> {
    let (bill, row) = pick_last_row(country, |row| row.cancels.is_none()).await?;
    cancel_row(country, &bill, &row, &Conduct::TROUBLES).await.map(|row| (bill, row))
}

/// The hospital cancels a bill that its agency has recovered, in whole or in part. The donors get the rest
/// back.
pub async fn cancel_recovered(country: &mut Country, bill: &Bill) -> Option<()> {
    let row = country.hospitals[bill.hospital?].rows.iter().rfind(|row| row.bill() == bill.number)?.clone();
    // Unlike the recovery, this refund refills the quotas.
    country.bill_mut(&bill.number).is_recovered = false;
    let cancellation = cancel_row(country, bill, &row, &[]).await;
    country.bill_mut(&bill.number).is_recovered = true;
    country.ensure(cancellation?.aid == -row.aid, "the till must pay out no cash for aid");
    country.story.counts.add(RECOVERED_CANCELLED);
    Some(())
}

/// A patient returns what was bought with aid that a restore has lost. The gateway must hold that, because
/// the platform's answer would show the aid as cash.
pub async fn cancel_lost(country: &mut Country, settlement: &Row) {
    let bill = country.bill_mut(settlement.bill()).clone();
    country.story.subject = country.subject_of(&bill);
    let data =
        json!({"psn_no": settlement.psn_no, "setl_id": settlement.setl_id, "mdtrt_id": settlement.mdtrt_id});
    let code = country.hospitals[bill.hospital.expect("a hospital")].code();
    let message = country.message(code, treatment(settlement).cancel, json!({"data": data}));
    let answer = send(country, &bill, "cancellation", &message, &[]).await;
    country.ensure(
        answer.is_some_and(|answer| answer["infcode"] == -1),
        "the till must pay out no cash for aid",
    );
    country.story.counts.add(LOST_BILL_HELD);
}

/// Cancels a settlement whose aid the ledger has refunded already.
pub async fn cancel_refunded(country: &mut Country, settlement: &Row) {
    let bill = country.bill_mut(settlement.bill()).clone();
    let cancellation = cancel_row(country, &bill, settlement, &[]).await;
    country.ensure(
        cancellation.is_some_and(|row| row.aid == -settlement.aid),
        "the till must pay out no cash for aid",
    );
}

async fn cancel_row(country: &mut Country, bill: &Bill, row: &Row, troubles: &[Conduct]) -> Option<Row> {
    let data = json!({"psn_no": row.psn_no, "setl_id": row.setl_id, "mdtrt_id": row.mdtrt_id});
    let code = country.hospitals[bill.hospital?].code();
    let message = country.message(code, treatment(row).cancel, json!({"data": data}));
    transact(country, bill, "cancellation", message, troubles).await
}

pub async fn reverse_settlement(country: &mut Country) -> Option<()> {
    let (bill, row) = pick_last_row(country, |row| row.cancels.is_none()).await?;
    reverse_row(country, &bill, &row, treatment(&row).settle, &[Conduct::Refuses]).await
}

pub async fn reverse_cancellation(country: &mut Country) -> Option<()> {
    let (bill, row) = pick_last_row(country, |row| row.cancels.is_some()).await?;
    reverse_row(country, &bill, &row, treatment(&row).cancel, &[Conduct::Refuses]).await
}

/// Reverses a cancellation, and cancels its settlement once more.
pub async fn cancel_anew(country: &mut Country, cancellation: &Row) -> Option<Row> {
    let bill = country.bill_mut(cancellation.bill()).clone();
    reverse_row(country, &bill, cancellation, treatment(cancellation).cancel, &[]).await?;
    let settlement =
        country.hospitals[bill.hospital?].rows.iter().find(|row| row.bill() == bill.number)?.clone();
    cancel_row(country, &bill, &settlement, &[]).await
}

fn treatment(row: &Row) -> Treatment {
    TREATMENTS.into_iter().find(|treatment| treatment.class == row.clr_type).expect("a kind of treatment")
}

/// Chooses a bill by its last row. A hospital leaves a bill alone that its agency has recovered.
async fn pick_last_row(country: &mut Country, fits: fn(&Row) -> bool) -> Option<(Bill, Row)> {
    let last_row = |country: &Country, bill: &Bill| {
        country.hospitals[bill.hospital?].rows.iter().rfind(|row| row.bill() == bill.number).cloned()
    };
    let bill = country.pick_bill(|country, bill| {
        !bill.is_recovered && last_row(country, bill).is_some_and(|row| fits(&row))
    })?;
    read_answers(country).await;
    last_row(country, &bill).map(|row| (bill, row))
}

/// Sends a settlement or a cancellation, and books its answer. If there is none, it reverses the message.
async fn transact(
    country: &mut Country,
    bill: &Bill,
    purpose: &str,
    message: Message,
    troubles: &[Conduct],
) -> Option<Row> {
    let Some(answer) = send(country, bill, purpose, &message, troubles).await else {
        reverse(country, bill, message.infno, &message.msgid, &[]).await;
        return None;
    };
    if answer["infcode"] != 0 {
        check_refusal(country, &answer);
        return None;
    }
    let cancels = (purpose == "cancellation").then(|| bill.number.clone());
    let row = Row::from_setlinfo(&answer["output"]["setlinfo"], &message.code, cancels);
    if row.cancels.is_none() {
        check_aid(country, bill, &row, &answer);
    }
    change_rows(country, bill, |rows| rows.push(row.clone()));
    Some(row)
}

/// Reverses a message whose answer the till has booked.
async fn reverse_row(
    country: &mut Country,
    bill: &Bill,
    row: &Row,
    infno: &str,
    refusals: &[Conduct],
) -> Option<()> {
    let answer = reverse(country, bill, infno, &row.msgid, refusals).await;
    if answer["infcode"] != 0 {
        if row.cancels.is_none() || country.can_undo(&bill.number) {
            check_refusal(country, &answer);
        }
        // The ledger has undone the refund before the platform was asked, and has made it anew.
        if !country.province(bill.province).calls_ledger()
            && row.cancels.is_some()
            && text(&answer["err_msg"]).contains(platform::REFUSAL)
        {
            country.note_aid(&bill.number, -row.aid);
            country.note_aid(&bill.number, 0);
            read_answers(country).await;
        }
        // The aid of a settlement has gone back before the platform is asked.
        if row.cancels.is_none() && text(&answer["err_msg"]).contains(TAKE_CASH) {
            let in_cash = |rows: &mut Vec<Row>| {
                rows.iter_mut().filter(|other| *other == row).for_each(|other| *other = row.without_aid());
            };
            change_rows(country, bill, in_cash);
        }
        return None;
    }
    change_rows(country, bill, |rows| rows.retain(|other| other != row));
    read_answers(country).await;
    Some(())
}

/// Sends 2601 until it is answered.
///
/// Only the first one may meet `refusals`. If a platform refused after it had been silent, nobody could tell
/// whether the original stands, and the manual leaves that to people.
async fn reverse(
    country: &mut Country,
    bill: &Bill,
    infno: &str,
    msgid: &str,
    refusals: &[Conduct],
) -> Value {
    let silences = [Conduct::FallsSilentBefore, Conduct::FallsSilentAfter];
    let mut troubles = [&silences, refusals].concat();
    let data = json!({"psn_no": platform::psn_no(bill.patient), "omsgid": msgid, "oinfno": infno});
    let started = Instant::now();
    loop {
        let code = country.hospitals[bill.hospital.expect("a hospital")].code();
        let message = country.message(code, REVERSAL, json!({"data": data}));
        if let Some(answer) = send(country, bill, "reversal", &message, &troubles).await {
            return answer;
        }
        assert!(
            started.elapsed() < REVERSAL_TIMEOUT,
            "no answer:\n{}",
            country.story.about(&country.story.subject)
        );
        troubles = silences.into();
    }
}

/// Sends a message, with which the platform may have one of these troubles. Returns none if the outcome is
/// unknown.
async fn send(
    country: &mut Country,
    bill: &Bill,
    purpose: &str,
    message: &Message,
    troubles: &[Conduct],
) -> Option<Value> {
    let mut conduct = Conduct::Answers;
    let is_outage = purpose == "settlement" && country.integrated().outage.is_some();
    if !troubles.is_empty() && (is_outage || country.chance(TROUBLE_PROBABILITY)) {
        conduct = *troubles.choose(&mut country.rng).expect("a trouble");
        let latency = country.reaction_time();
        let systems = country.province(bill.province).systems.as_ref().expect("a platform");
        systems.platform.lock().script.insert(message.msgid.clone(), (conduct, latency));
        country.story.counts.add(trouble_kind(purpose, conduct));
    }
    let answer = country.post(&country.hospitals[bill.hospital.expect("a hospital")], message).await;
    let answer: Option<Value> = answer.map(|body| serde_json::from_slice(&body).expect("JSON"));

    let original =
        message.input["data"]["oinfno"].as_str().map(|infno| format!(" ({infno})")).unwrap_or_default();
    let told = answer.as_ref().map_or("no answer".into(), summary);
    let Message { code, infno, .. } = message;
    country.tell(format!(
        "{code} sends the {purpose} {infno}{original} of {}, the platform {conduct:?}: {told}",
        bill.number
    ));
    answer
}

fn summary(answer: &Value) -> String {
    let info = &answer["output"]["setlinfo"];
    let head = ["infcode", "err_msg", "warn_msg"].map(|name| (name, &answer[name]));
    let amounts = ["acct_mulaid_pay", "psn_cash_pay"].map(|name| (name, &info[name]));
    let present = head.into_iter().chain(amounts).filter(|(_, value)| !value.is_null());
    present.map(|(name, value)| format!("{name} {value}")).collect::<Vec<_>>().join(", ")
}

/// Changes the till's book, and with it what the hospital is owed for a bill.
fn change_rows(country: &mut Country, bill: &Bill, change: impl FnOnce(&mut Vec<Row>)) {
    let rows = &mut country.hospitals[bill.hospital.expect("a hospital")].rows;
    change(rows);
    let aid = rows.iter().filter(|row| row.bill() == bill.number).map(|row| row.aid).sum();
    if country.province(bill.province).calls_ledger() && aid > country.bill_mut(&bill.number).aid {
        note_raise(country, &bill.number, aid);
    } else {
        country.note_aid(&bill.number, aid);
    }
}

/// Notes that a bill without aid has got it back: by the undoing of its refund where that is certain to work,
/// and else perhaps from the quotas that the patient has now.
pub fn note_raise(country: &mut Country, number: &str, aid: Fen) {
    if is_undoable(country, number, aid) || country.integrated().bills[number].new_payment.is_none() {
        return country.note_aid(number, aid);
    }
    let patient = country.bill_mut(number).patient;
    let legs = country.due_legs(patient, aid);
    country.ensure(total(&legs) == aid, &format!("the grants allow only {legs:?} for {number}"));
    country.note_payment(number, legs);
    country.bill_mut(number).last_refund.clear();
}

pub fn is_undoable(country: &mut Country, number: &str, aid: Fen) -> bool {
    let refunded: Fen = country.bill_mut(number).last_refund.iter().map(|part| part.amount).sum();
    refunded == aid && country.can_undo(number)
}
