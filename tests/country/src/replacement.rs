//! A province loses its node, and replaces it as `docs/replace-node.md` says. The tills go on, and no bill may miss its aid.

use crate::country::Country;
use crate::deployment::processes::Processes;
use crate::expected::relation::total;
use crate::judge;
use crate::steps::{families, quotas, till};
use futures::FutureExt;
use std::cell::Cell;
use std::time::{Duration, Instant};

/// The time that the national operator takes to react. No node may begin to trust its empty ledger meanwhile.
const OPERATOR_DELAY: Duration = Duration::from_secs(11);
/// The pause between two patients.
const PATIENT_INTERVAL: Duration = Duration::from_millis(300);
/// The number of patients among whom one must get aid at a hospital of the province.
const MAX_PATIENTS: usize = 100;

/// Replaces the node that the gateways name first.
pub async fn replace_node(country: &mut Country, processes: &mut Processes) {
    let province =
        country.provinces.iter().find(|province| province.systems.is_some() && !province.calls_ledger());
    let province = province.expect("a province has gateways").code;
    let replace = processes.start_successor(&country.ledger, province).await;
    country.tell(format!("the node of province {province} is lost, and its successor is empty"));
    // Other parties would wait for the empty node at every third request.
    let all = country.ledger.addresses.clone();
    country.ledger.addresses.retain(|address| *address != processes.address_of(province));
    judge::compare_books(country).await;
    country.disturbed_until = None;

    let started = Instant::now();
    while started.elapsed() < OPERATOR_DELAY {
        serve_patient(country).await;
    }
    demand_aid(country, province).await;

    let clock = country.clock.clone();
    let is_replaced = Cell::new(false);
    let tills = async {
        while !is_replaced.get() {
            serve_patient(country).await;
        }
    };
    tokio::join!(replace.run(&clock).map(|_| is_replaced.set(true)), tills);
    country.tell("the successor has replaced the lost node".into());
    country.ledger.addresses = all;
    demand_aid(country, province).await;
    judge::compare_books(country).await;
}

/// Serves patients until one has got aid through the gateways of a province.
async fn demand_aid(country: &mut Country, province: &str) {
    let earlier = country.bills.len();
    for _ in 0..MAX_PATIENTS {
        serve_patient(country).await;
        if country.bills[earlier..].iter().any(|bill| bill.province == province && bill.had_aid) {
            return;
        }
    }
    panic!("no bill in province {province} had aid");
}

/// Settles a bill of somebody who has a quota, or else lets a donor grant one. The till checks the aid to the fen.
pub async fn serve_patient(country: &mut Country) {
    country.story.begin_step();
    if let Some((patient, _)) =
        country.pick_living(|country, person| total(&country.due_legs(person, 100)) > 0)
    {
        till::settle_for(country, patient).await;
    } else if quotas::set(country).await.is_none() {
        families::bind(country).await;
    }
    tokio::time::sleep(PATIENT_INTERVAL).await;
}
