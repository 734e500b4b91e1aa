//! A hospital's message, which a gateway passes to the province's mock platform.

use super::load::{Answer, Visit};
use super::plan::MAX_HOSPITAL_MESSAGES;
use super::population::{Population, person};
use crate::calendar::Clock;
use crate::deployment::ledger::ANSWER_TIMEOUT;
use crate::money::yuan;
use crate::parties::hospital::Message;
use crate::parties::people::Insurance;
use crate::parties::platform::{self, OUTPATIENT};
use crate::parties::rows::Row;
use serde_json::{Value, json};
use tests::harness::wait_for;

pub async fn settle(population: &Population, clock: &Clock, visit: Visit) -> Answer {
    let hospital = &population.hospitals[visit.hospital];
    let patient = person(visit.patient, Insurance::Resident, hospital.area);
    // The fund pays half of the fee.
    let data = json!({
        "psn_no": platform::psn_no(visit.patient), "mdtrt_cert_type": "02", "mdtrt_cert_no": patient.number,
        "insutype": patient.insurance.insutype(), "med_type": OUTPATIENT.class, "medfee_sumamt": yuan(2 * visit.share),
        "mdtrt_id": format!("V{}", visit.number), "chrg_bchno": "1", "acct_used_flag": "0",
    });
    // Patients with a donor count upwards, and the others downwards.
    let count = visit.turn / population.hospitals.len();
    let serial = if visit.family.is_some() { count } else { MAX_HOSPITAL_MESSAGES - 1 - count };
    let serial = format!("{serial:04}");
    let message = Message::new(clock, hospital.code(), &serial, OUTPATIENT.settle, json!({"data": data}));

    let body = wait_for(ANSWER_TIMEOUT, &message.msgid, || hospital.send(clock, &message)).await;
    let answer: Value = serde_json::from_slice(&body).expect("JSON");
    assert_eq!(answer["infcode"], 0, "the machine may be too slow for this rate: {answer}");
    let row = Row::from_setlinfo(&answer["output"]["setlinfo"], hospital.code(), None);
    Answer { bill: row.setl_id, aid: row.aid }
}
