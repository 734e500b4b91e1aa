//! Two provinces upgrade their nodes, gateways and bridges as `docs/operator/upgrade.md` says, while their
//! hospitals work. `scripts/upgrade.sh` builds the programs for this test.
//!
//! [`site`] runs the programs of a province, [`platform`] stands behind its gateways, and [`till`] is its
//! hospital. [`family`] makes the load, and [`judge`] compares the books at the end.

mod family;
mod judge;
mod platform;
mod site;
mod till;

use crate::nation::{AREAS, Nation};
use crate::{run, until};
use family::{Habit, Load};
use site::{Release, Site};
use std::time::Instant;
use tokio::task::LocalSet;

const VOTERS: usize = 3;
/// The province that upgrades its gateways and its bridge as soon as it may.
const EARLY: usize = 0;
/// The province that keeps its older gateways and its older bridge until the new rules are in force.
const LATE: usize = 1;

struct Country {
    load: Load,
    sites: [Site; 2],
    nation: Nation,
    older: Release,
    newer: Release,
    started: Instant,
}

impl Country {
    /// Goes live with the older programs, and starts the load.
    async fn start(seed: u64) -> Country {
        let older = Release::older();
        let nation = Nation::start(VOTERS).await;
        let key = nation.path().join("person.key").display().to_string();
        older.gongji(&["person", "new-key", "--out", &key], "").await;
        let [one, other] = AREAS.map(|area| Site::start(&nation, area, &key, &older));
        let (one, other) = tokio::join!(one, other);
        let mut sites = [one, other];

        let mut families = Vec::new();
        for (home, away) in [(EARLY, LATE), (LATE, EARLY)] {
            for habit in [Habit::Lasting, Habit::Parting] {
                let number = format!("TEST-ID-{}", families.len());
                let ids = older.gongji(&["person", "ids", "--person-key", &key], &number).await;
                let patient = family::Patient { number, person: ids.trim().to_owned() };
                let rng = tests::harness::rng(seed, families.len() as u64);
                let everybody = &nation.everybody;
                let family =
                    family::Family::enrol(everybody, &sites[home], &sites[away], patient, habit, rng);
                families.push(family.await);
            }
        }
        for site in &mut sites {
            site.take_over(&nation, &older).await;
        }

        let load = Load::start(families);
        let country =
            Country { load, sites, nation, older, newer: Release::newer(), started: Instant::now() };
        country.announce_rules(country.known_level().await);
        country
    }

    async fn known_level(&self) -> u32 {
        self.nation.cluster.status(0).await.expect("the node runs").known_rule_level
    }

    fn announce_rules(&self, level: u32) {
        self.load.set_rule_level(level);
        eprintln!("the rules of level {level} are in force");
    }

    /// Waits until each family with one of these habits has taken each step of its round. No program may end
    /// meanwhile.
    async fn await_rounds(&mut self, what: &str, habits: &[Habit]) {
        eprintln!("{:5.1} s: {what}", self.started.elapsed().as_secs_f64());
        let before = self.load.progress(habits);
        until(what, async || {
            self.sites.iter_mut().for_each(Site::assert_running);
            self.load.progress(habits).iter().zip(&before).all(|(now, before)| now.is_a_round_after(*before))
        })
        .await;
    }

    /// Lets all families work with the programs that run now.
    async fn work(&mut self, what: &str) {
        self.await_rounds(what, &[Habit::Lasting, Habit::Parting]).await;
    }

    /// Restarts one node after the other with a release, the leader last.
    async fn install_nodes(&mut self, release: &Release) {
        let leader = self.nation.cluster.leader().await.expect("a leader");
        self.nation.cluster.settings.program.clone_from(&release.program);
        for node_index in (1..=VOTERS).map(|step| (leader + step) % VOTERS) {
            let exit = self.nation.cluster.terminate(node_index).await;
            assert_eq!(exit.code, Some(0), "{exit}");
            self.nation.cluster.restart(node_index).await.expect("the node starts");
            self.work(&format!("node {node_index} is {}", release.name)).await;
        }
    }

    async fn install_gateway(&mut self, site: usize, gateway: usize, release: &Release) {
        self.sites[site].install_gateway(gateway, release).await;
        self.work(&format!("gateway {gateway} of {} is {}", AREAS[site], release.name)).await;
    }

    /// Stops a bridge, and lets payments pile up that it has not booked.
    async fn stop_bridge(&mut self, site: usize) {
        self.sites[site].stop_bridge().await;
        self.await_rounds(&format!("the bridge of {} is stopped", AREAS[site]), &[Habit::Lasting]).await;
    }

    /// Installs the newer bridge, and goes back before `init`.
    async fn try_bridge(&mut self, site: usize) {
        self.stop_bridge(site).await;
        self.sites[site].assert_uses_only_own_tables(&self.newer, "gongji-bridge init").await;
        self.sites[site].start_bridge(&self.older).await;
        self.work(&format!("the bridge of {} is older again", AREAS[site])).await;
    }

    async fn upgrade_bridge(&mut self, site: usize) {
        self.stop_bridge(site).await;
        self.sites[site].upgrade_tables(&self.newer).await;
        self.sites[site].assert_uses_only_own_tables(&self.older, "upgrade gongji-bridge").await;
        self.sites[site].start_bridge(&self.newer).await;
        self.work(&format!("the bridge of {} is newer", AREAS[site])).await;
    }

    async fn finalize(&mut self) {
        let level = self.known_level().await;
        let key = self.nation.path().join("person.key").display().to_string();
        let said = self.newer.operate(&self.nation, &["upgrade", "finalize", "--person-key", &key]).await;
        assert!(said.contains(&format!("rules of level {level} are in force")), "{said}");
        self.announce_rules(level);
        self.work("the upgrade is finished").await;
    }
}

async fn upgrade(seed: u64) {
    let mut country = Country::start(seed).await;
    let older = country.older.clone();
    let newer = country.newer.clone();
    country.work("all programs are older").await;

    // A gateway may come before the nodes, and a bridge only after them.
    country.install_gateway(EARLY, 0, &newer).await;
    country.install_nodes(&newer).await;
    country.upgrade_bridge(EARLY).await;
    country.try_bridge(LATE).await;

    // Everything goes back, except the bridge whose tables are upgraded. It also starts with older nodes.
    country.install_nodes(&older).await;
    country.sites[EARLY].stop_bridge().await;
    country.sites[EARLY].start_bridge(&newer).await;
    country.install_gateway(EARLY, 0, &older).await;

    country.install_nodes(&newer).await;
    country.install_gateway(EARLY, 0, &newer).await;
    country.finalize().await;

    // Until here, the late province has worked under the new rules with its older gateways and its older
    // bridge.
    country.upgrade_bridge(LATE).await;
    for (site, gateway) in [(EARLY, 1), (LATE, 0), (LATE, 1)] {
        country.install_gateway(site, gateway, &newer).await;
    }

    let families = country.load.stop().await;
    judge::assert_books_agree(&country.nation, &country.sites, &families, &newer).await;
}

#[test]
#[ignore = "needs the programs of two versions: run scripts/upgrade.sh"]
fn nodes_gateways_and_bridges_are_upgraded_under_load_forth_and_back() {
    run(async |seed| LocalSet::new().run_until(upgrade(seed)).await);
}
