//! The node of each province hangs, and is then lost and replaced as `docs/operator/replace-node.md` says.
//! The province's tills go on, and no bill may miss its aid.

use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::deployment::processes::Processes;
use crate::expected::relation::total;
use crate::judge;
use crate::parties::platform::Conduct;
use crate::steps::{direct, families, quotas, till};
use futures::FutureExt;
use rand::seq::IteratorRandom;
use rustix::process::Signal;
use std::cell::Cell;
use std::time::{Duration, Instant};

/// The time that the national operator takes to react. No node may begin to trust its empty ledger meanwhile.
const OPERATOR_DELAY: Duration = Duration::from_secs(11);
/// The pause between two patients.
const PATIENT_INTERVAL: Duration = Duration::from_millis(300);
/// The number of bills that must get aid in each phase.
const AIDED_BILLS: usize = 3;
/// The number of patients among whom they must be.
const MAX_PATIENTS: usize = 100;

pub async fn trouble_each_node(country: &mut Country, processes: &mut Processes) {
    let provinces: Vec<&str> = country.provinces.iter().map(|province| province.code).collect();
    for province in provinces {
        hang(country, processes, province).await;
        replace(country, processes, province).await;
    }
}

async fn hang(country: &mut Country, processes: &Processes, province: &str) {
    processes.signal(province, Signal::STOP);
    country.ledger.hanging = Some(processes.address_of(province));
    country.tell(format!("the node of province {province} hangs"));
    // The cluster is healthy once it has a leader.
    country.read(&Role::Nation, "/v1/policy").await;
    country.disturbed_until = None;
    demand_aid(country, province).await;

    processes.signal(province, Signal::CONT);
    country.ledger.hanging = None;
    country.tell("the node goes on".into());
    country.ledger.silent.lock().take();
    judge::compare_books(country).await;
}

async fn replace(country: &mut Country, processes: &mut Processes, province: &str) {
    let replace = processes.start_successor(&country.ledger, province).await;
    country.tell(format!("the node of province {province} is lost, and its successor is empty"));
    judge::compare_books(country).await;

    let started = Instant::now();
    while started.elapsed() < OPERATOR_DELAY {
        serve_patient(country, Some(province)).await;
    }
    demand_aid(country, province).await;

    let clock = country.clock.clone();
    let is_replaced = Cell::new(false);
    let tills = async {
        while !is_replaced.get() {
            serve_patient(country, Some(province)).await;
        }
    };
    tokio::join!(replace.run(&clock).map(|_| is_replaced.set(true)), tills);
    country.tell("the successor has replaced the lost node".into());
    demand_aid(country, province).await;
    judge::compare_books(country).await;
}

/// Serves patients until some have got aid in a province.
async fn demand_aid(country: &mut Country, province: &str) {
    let earlier = country.bills.len();
    for _ in 0..MAX_PATIENTS {
        serve_patient(country, Some(province)).await;
        if country.bills[earlier..].iter().filter(|bill| bill.had_aid).count() >= AIDED_BILLS {
            return;
        }
    }
    panic!("too few bills in province {province} had aid");
}

/// Settles a bill of somebody who has a quota, in this province or in any, or else lets a donor grant one.
/// The till checks the aid to the fen.
pub async fn serve_patient(country: &mut Country, province: Option<&str>) {
    country.story.begin_step();
    if let Some((patient, _)) =
        country.pick_living(|country, person| total(&country.due_legs(person, 100)) > 0)
    {
        match province {
            Some(province) => settle_in(country, patient, province).await,
            None => till::settle_for(country, patient).await,
        };
    } else if quotas::set(country).await.is_none() {
        families::bind(country).await;
    }
    tokio::time::sleep(PATIENT_INTERVAL).await;
}

async fn settle_in(country: &mut Country, patient: usize, province: &str) -> Option<()> {
    let hospitals =
        country.hospitals.iter().enumerate().filter(|(_, found)| found.area.starts_with(province));
    let (index, hospital) = hospitals.choose(&mut country.rng)?;
    if hospital.gateways.is_none() {
        return direct::settle_for(country, patient).await;
    }
    let settled = till::settle_at(country, patient, index, &Conduct::TROUBLES).await;
    country.run_timer().await;
    settled
}
