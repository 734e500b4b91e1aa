//! `gongji query overview`: the page of a person, who is found by an identity number.

use crate::family::{DAUGHTER, HOSPITAL, SUZHOU, ZHENGZHOU, populate, yuan};
use crate::person::write_key;
use crate::program::{Secured, gongji};
use client::{Caller, Insurance, InsuranceStatus, Kinship};
use gateway::PersonKey;
use std::fs::{self, File};
use tokio::process::Command;

const NUMBER: &str = "11010519491231002X";
const KEY: &str = "made-up-key";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clerk_finds_a_person_by_the_identity_number_and_learns_why_he_paid_cash() {
    let secured = Secured::new().await;
    let cluster = &secured.cluster;
    let father = PersonKey::new(KEY).person("01", NUMBER);
    populate(cluster, yuan("5000.00")).await;
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    cluster
        .done(cluster.acting_as(Caller::agency(ZHENGZHOU)).enrol_person(
            &father,
            Insurance::Resident,
            ZHENGZHOU,
        ))
        .await;
    let bound = cluster.done(suzhou.import_relation(DAUGHTER, &father, Kinship::Parent, "2025-03-01")).await;
    let relation = bound.relation().expect("a relation");
    cluster.done(suzhou.set_quota(relation, yuan("2000.00"))).await;
    cluster.done(hospital.settle(&father, HOSPITAL, yuan("512.00"))).await;
    secured
        .run("41", &["query", "overview", &father])
        .await
        .done("1488.00 yuan would pay a bill in 410100 now");
    cluster.done(suzhou.set_insurance_status(DAUGHTER, InsuranceStatus::Frozen)).await;
    cluster.done(hospital.settle(&father, HOSPITAL, yuan("80.00"))).await;

    write_key(secured.path("key"), KEY);
    secured.record_keys(&[KEY]).await;
    fs::write(secured.path("number"), format!("{}\r\n", NUMBER.to_lowercase())).expect("written");
    let mut command = Command::new(env!("CARGO_BIN_EXE_gongji"));
    command.args(["--lang", "zh", "query", "overview", "--person-key", &secured.path("key")]);
    command.args(["--certs", &secured.path("41"), "--addr", &cluster.node.api_address().to_string()]);
    let output =
        command.stdin(File::open(secured.path("number")).expect("a file")).output().await.expect("it runs");
    let page = String::from_utf8(output.stdout).expect("UTF-8");
    let cash = page.lines().find(|line| line.contains(" 80.00")).unwrap_or_default();
    assert!(page.contains("可用 0.00 元") && page.contains(&father) && cash.contains("冻结"), "{page}");
    let (audit_log, _) = node::health::audit_log::read(&secured.dir.path().join("node")).expect("a trail");
    assert!(
        audit_log.concat().contains(&father) && !audit_log.concat().contains(&NUMBER[..17]),
        "{audit_log:?}"
    );

    cluster.done(suzhou.release_relation(relation)).await;
    secured.run("320500", &["query", "overview", DAUGHTER]).await.done("Paid for relatives").done(" 512.00");
    let history =
        secured.run("320500", &["query", "history", DAUGHTER, "--side", "donor"]).await.done(" 512.00");
    assert!(!history.out.contains("cash"), "only her part: {}", history.out);
    secured
        .run("41", &["query", "relations", &father])
        .await
        .done("Relations that have ended")
        .done(relation);
    secured.cluster.node.shutdown().await;
}

#[tokio::test]
async fn an_identity_number_in_the_place_of_an_id_is_refused_before_a_node_is_asked() {
    for what in ["overview", "person", "balances", "relations", "bills", "history", "grants"] {
        let output = gongji(["query", what, NUMBER, "--addr", "not-an-address"]).await;
        assert!(!output.err.contains(NUMBER), "{output:?}");
        output.failed(2, "gongji query overview --person-key");
    }
}
