//! "No donors" comes only from a node that can know it, and an old answer counts only if there is no better
//! one.

use super::books::{Hospital, Row};
use super::hospital::{enrol, gateway_for};
use super::pass_through::{incidents, warning};
use client::Client;
use gateway::PersonKey;
use serde_json::json;
use std::time::Duration;
use testbed::cluster::{CONVERGE_TIMEOUT, ProxyAddresses};
use testbed::setup::register;
use tests::chaos::proxy::{Callers, Link, LinkEnd, Proxy, Rule};
use tests::cluster::{Cluster, Options};
use tests::harness::{run, wait_for};

/// A patient whose first donor comes during a test.
const PATIENT: &str = "TEST-ID-7";

fn patient_id() -> String {
    PersonKey::new("sandbox").person("01", PATIENT).to_string()
}

/// Gives the hospital a new gateway with these nodes. The first one is the province's own.
async fn connect(hospital: &mut Hospital, nodes: &[usize]) {
    let addresses = nodes.iter().map(|node| format!("http://{}", hospital.cluster.nodes[*node].clients));
    let client = Client::connect_lazy(addresses).expect("addresses");
    hospital.gateway = gateway_for(&client, &hospital.platform.serve().await);
}

#[test]
fn an_empty_node_denies_nobody_however_long_it_waits() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        enrol(&hospital.client, PATIENT).await;
        let cluster = &mut hospital.cluster;
        let empty = cluster.add_node();
        let clock = cluster.path().join("clock");
        cluster.nodes[empty].flags = vec!["--clock-ahead".into(), clock.display().to_string()];
        cluster.start_node(empty).await;
        std::fs::write(clock, "3600000").expect("written");
        wait_for(CONVERGE_TIMEOUT, "an hour on its clock", async || {
            let status = cluster.overview(empty).await?;
            (status.time?.seconds - cluster.status(empty).await?.started_at?.seconds >= 3_600).then_some(())
        })
        .await;

        let answer = cluster.client_of(empty).within(Duration::from_secs(1)).check_donors(patient_id()).await;
        assert!(answer.is_err(), "{answer:?}");
        connect(&mut hospital, &[empty, 0]).await;
        assert_eq!(hospital.settle(PATIENT, "390", "11").await.aid(), 900);
    });
}

#[test]
fn the_answer_of_a_node_that_is_cut_off_counts_only_without_a_current_one() {
    run(async |seed| {
        let mut cluster = Cluster::create(Options { voters: 1, learners: 2, ..Options::default() });
        let proxy = Proxy::new(seed, cluster.processes.clone());
        for index in 0..3 {
            cluster.start_node(index).await;
            let node = &mut cluster.nodes[index];
            let peers = proxy.listen_for(index, &node.peers, Callers::NodesOnly).await;
            node.proxy_addresses = Some(ProxyAddresses { peers, clients: node.clients.clone() });
        }
        cluster.form().await;
        let client = cluster.client_of(0);
        register(&client, None, &["320500", "410100", "110000"]).await.expect("registered");
        let mut hospital = Hospital::at(seed, cluster, client).await;
        hospital.cluster.converged().await;
        for learner in [1, 2] {
            let node = hospital.cluster.client_of(learner);
            node.policy().await.expect("it reaches the leader");
            let link = Link { from: LinkEnd::Node(0), to: LinkEnd::Node(learner) };
            proxy.set(&[link, link.reversed()], Rule::Refuse);
            wait_for(CONVERGE_TIMEOUT, "an old answer", async || {
                node.check_donors(patient_id()).await.ok()?.header.filter(|header| header.age_ms > 2_000)
            })
            .await;
        }

        enrol(&hospital.client, PATIENT).await;
        connect(&mut hospital, &[1, 2, 0]).await;
        assert_eq!(hospital.settle(PATIENT, "390", "11").await.aid(), 900);

        hospital.cluster.kill(0);
        let answer =
            hospital.send("2207", &json!({"psn_no": format!("PSN{PATIENT}"), "medfee_sumamt": 20})).await;
        assert_eq!((Row::of(&answer).aid(), warning(&answer)), (0, ""));
        assert_eq!(incidents(&hospital.gateway, "stale_donor_check"), 1);
        let metrics =
            String::from_utf8(super::metrics(&hospital.cluster.nodes[1].console).await).expect("a text");
        let count = metrics.lines().find_map(|line| line.strip_prefix("gongji_stale_donor_checks_total "));
        assert!(count.is_some_and(|count| count != "0"), "{metrics}");
        let log = std::fs::read_to_string(hospital.cluster.stderr_path(1)).expect("its log");
        assert!(log.contains("new donors may be missed"), "{log}");
    });
}
