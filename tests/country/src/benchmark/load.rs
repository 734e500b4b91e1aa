//! An open loop: each settlement is sent when it is due, whether or not earlier ones are answered.

use super::plan::{MAX_HOSPITAL_MESSAGES, Plan};
use super::population::{Population, person, share};
use crate::calendar::Clock;
use crate::deployment::ledger::ANSWER_TIMEOUT;
use crate::money::yuan;
use crate::parties::hospital::Message;
use crate::parties::people::Insurance;
use crate::parties::platform::{self, OUTPATIENT};
use crate::parties::rows::Row;
use futures::{StreamExt, stream};
use serde_json::{Value, json};
use std::time::{Duration, Instant};
use tests::harness::wait_for;

/// A settlement as its till has seen it.
pub struct Settlement {
    /// None for a patient without a donor.
    pub family: Option<usize>,
    pub row: Row,
    /// Its times count from here, so that a sender that falls behind hides no delay.
    pub due: Instant,
    pub answered_at: Instant,
}

/// Sends all settlements of a plan, for one family after the other. Returns them in the order in which they were due.
pub async fn send(plan: Plan, population: &Population, clock: &Clock) -> Vec<Settlement> {
    let started = Instant::now();
    let when_due = stream::iter(0..plan.settlements()).then(|number| async move {
        let due = started + Duration::from_secs_f64(number as f64 / plan.rate as f64);
        tokio::time::sleep_until(due.into()).await;
        (number, due)
    });
    let answers = when_due.map(|(number, due)| settle(plan, population, clock, number, due));
    let mut settlements: Vec<Settlement> = answers.buffer_unordered(usize::MAX).collect().await;
    settlements.sort_by_key(|settlement| settlement.due);
    settlements
}

async fn settle(
    plan: Plan,
    population: &Population,
    clock: &Clock,
    number: usize,
    due: Instant,
) -> Settlement {
    let families = population.families.len();
    let aided_before = plan.aided_among(number);
    let is_aided = plan.aided_among(number + 1) > aided_before;
    let turn = if is_aided { aided_before } else { number - aided_before };
    let family = turn % families;
    let round = turn / families;
    let hospital = &population.hospitals[population.families[family].hospital];
    let patient_number = if is_aided { family } else { families + turn };
    let patient = person(patient_number, Insurance::Resident, hospital.area);
    // The fund pays half of the fee.
    let data = json!({
        "psn_no": platform::psn_no(patient_number), "mdtrt_cert_type": "02", "mdtrt_cert_no": patient.number,
        "insutype": patient.insurance.insutype(), "med_type": OUTPATIENT.class, "medfee_sumamt": yuan(2 * share(round)),
        "mdtrt_id": format!("V{number}"), "chrg_bchno": "1", "acct_used_flag": "0",
    });
    // Patients with a donor count upwards, and the others downwards.
    let visit = turn / population.hospitals.len();
    let serial = format!("{:04}", if is_aided { visit } else { MAX_HOSPITAL_MESSAGES - 1 - visit });
    let message = Message::new(clock, hospital.code(), &serial, OUTPATIENT.settle, json!({"data": data}));

    let body = wait_for(ANSWER_TIMEOUT, &message.msgid, || hospital.send(clock, &message)).await;
    let answered_at = Instant::now();
    let answer: Value = serde_json::from_slice(&body).expect("JSON");
    assert_eq!(answer["infcode"], 0, "the machine may be too slow for this rate: {answer}");
    let row = Row::from_setlinfo(&answer["output"]["setlinfo"], hospital.code(), None);
    Settlement { family: is_aided.then_some(family), row, due, answered_at }
}
