//! Each file of a node, a bridge, a desk and the backups is deleted, emptied, cut, and replaced by an older
//! copy. [`table`] says what must follow. A file without a row there fails the test.

mod backups;
mod files;
mod node;
mod table;

use crate::calendar::{self, Clock};
use crate::country::Country;
use crate::deployment::desk::Desk;
use crate::deployment::processes::Processes;
use crate::judge;
use crate::replacement::serve_patient;
use crate::steps::founding;
use files::Files;
use futures::future::join_all;
use serde_json::Value;
use std::path::Path;
use table::{Case, Outcome};
use tests::harness;

/// The province whose bridge and desk lose their files.
const PROVINCE: &str = "41";

#[test]
#[ignore = "slow"]
fn no_lost_file_passes_for_an_empty_one() {
    harness::run(async |seed| {
        let folder = tests::corruption::memory_folder();
        let (mut country, mut processes) = found(seed, folder.path()).await;
        let desk_dir = folder.path().join(format!("desk-{PROVINCE}/data"));
        let older_desk = Files::read(&desk_dir);
        let bridge_dir = folder.path().join(format!("province-{PROVINCE}/store"));
        processes.kill_bridge(PROVINCE);
        let older_bridge = Files::read(&bridge_dir);
        processes.start_daemons().await;
        founding::populate(&mut country).await;
        founding::register_code(&mut country, 1, "H41010000099").await;

        let mut wrong = damage_desk(&country, &desk_dir, &older_desk).await;
        wrong.extend(damage_bridge(&mut country, &mut processes, &bridge_dir, &older_bridge).await);
        wrong.extend(backups::damage_backups(&mut country, &processes.cluster.address(0)).await);
        wrong.extend(node::damage_node(&mut country, &mut processes).await);
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    });
}

/// A country on its first working day.
async fn found(seed: u64, folder: &Path) -> (Country, Processes) {
    let clock = Clock::default();
    clock.jump_to(calendar::first_of_next_month(calendar::add_days(clock.today(), 1)));
    let (mut processes, ledger) = Processes::start_with(folder, &clock, &[32_000_001], async |cluster| {
        cluster.kill(0);
        cluster.settings.flags.push("--raft-keep-entries=1".into());
        cluster.restart(0).await.expect("it starts");
    })
    .await;
    let mut country = founding::parties(harness::rng(seed, 0), clock, folder, ledger);
    join_all(country.desks.iter().map(Desk::restart)).await;
    founding::register(&mut country).await;
    for province in &country.provinces {
        processes.install(&country.ledger, &country.ledger.addresses, province, &country.hospitals).await;
    }
    let day = calendar::add_days(country.clock.today(), 1);
    processes.pass_night(&country.ledger, day).await;
    join_all(country.desks.iter().map(Desk::restart)).await;
    country.days.push(day);
    (country, processes)
}

async fn items_of(desk: &Desk) -> Vec<Value> {
    join_all(desk.staff().map(async |clerk| desk.get(clerk, "/desk/items?list=mine").await.json())).await
}

async fn damage_desk(country: &Country, dir: &Path, older: &Files) -> Vec<String> {
    let desk = country.desks.iter().find(|desk| desk.office == PROVINCE).expect("a desk");
    let items = items_of(desk).await;
    desk.kill();
    let intact = Files::read(dir);
    let mut wrong = Vec::new();
    for case in Case::all(table::DESK, &intact, older) {
        case.apply(dir);
        let outcome = match desk.try_restart().await {
            Err(exit) => case.refusal(&exit),
            Ok(()) if items_of(desk).await == items => Ok(Outcome::Complete),
            Ok(()) if desk.log().contains("older copy") => Ok(Outcome::Reported),
            Ok(()) => Err("items are missing".into()),
        };
        wrong.extend(case.judge(outcome));
        desk.kill();
        intact.put_back(dir);
    }
    desk.restart().await;
    wrong
}

/// The bridge has payments to book after each loss, and its book must then agree with all others.
async fn damage_bridge(
    country: &mut Country,
    processes: &mut Processes,
    dir: &Path,
    older: &Files,
) -> Vec<String> {
    let mut wrong = Vec::new();
    for case in Case::all(table::BRIDGE, &Files::read(dir), older) {
        processes.kill_bridge(PROVINCE);
        case.apply(dir);
        processes.start_daemons().await;
        work(country).await;
        wrong.extend(case.judge(Ok(Outcome::Complete)));
    }
    wrong
}

async fn work(country: &mut Country) {
    for _ in 0..3 {
        serve_patient(country, None).await;
    }
    judge::compare_books(country).await;
}
