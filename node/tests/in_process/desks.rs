//! A desk has exactly the rights of the person on whose behalf it calls, and the ledger records that person.

use crate::nation::{HOSPITAL, Nation, PERSON, name};
use crate::support::stop;
use client::{Caller, Client, Error, Insurance, Reason};
use node::{Node, Settings};
use serde_json::Value;

const CLERK: &str = "staff/320500/li.na";

async fn formed(nation: &Nation, settings: Settings) -> Node {
    let node = nation.formed_of(vec![settings]).await.remove(0);
    nation.register_hospital(&node).await;
    node
}

/// Enrols [`PERSON`] in Suzhou, and returns the id of the decision.
async fn enrol(client: &Client) -> Result<String, Error> {
    let suzhou = client.acting_as(Caller::agency("320500"));
    let outcome = suzhou.enrol_person(PERSON, Insurance::Employee, "320500").send().await?;
    let success = outcome.done().expect("done");
    Ok(format!("{}-{}", success.index, success.place))
}

fn reason(error: Error) -> Option<Reason> {
    match error {
        Error::Rejected { reason, .. } => reason,
        _ => None,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_and_a_look_have_the_name_of_the_clerk() {
    let nation = Nation::new();
    // The desk's own certificate signs for the clerk.
    let node = formed(&nation, Settings { seals_from: Some(0), ..nation.settings() }).await;
    let clerk = nation.client(&node, &["desk/32"]).on_behalf_of(&name(CLERK));
    let decision = enrol(&clerk.approved_by("wang.fang")).await.expect("allowed");
    let response = clerk.get_json(&format!("/v1/persons/{PERSON}")).await.expect("an answer");
    let record: Value = serde_json::from_slice(response.body()).expect("JSON");
    assert_eq!(record["person"]["area"], "320500");

    let auditor = nation.client(&node, &["auditor"]);
    let sender = auditor.decision_record(&decision).await.expect("recorded").value.sender.expect("a sender");
    assert_eq!((sender.name.as_str(), sender.approver.as_str()), (CLERK, "wang.fang"));
    stop(vec![node]).await;
    let (lines, _) = node::health::audit_log::read(&nation.path("data")).expect("a trail");
    let who = format!("{CLERK}, certificate {}", sender.serial);
    assert!(lines.iter().any(|line| line.contains(&who) && line.contains(PERSON)), "{lines:#?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_has_only_the_rights_of_its_clerk() {
    let nation = Nation::new();
    let node = formed(&nation, nation.settings()).await;
    let desk = nation.client(&node, &["desk/32"]);
    enrol(&desk.on_behalf_of(&name(CLERK))).await.expect("allowed");

    let status = async |client: Client| {
        client.get_json(&format!("/v1/persons/{PERSON}")).await.expect("an answer").status().as_u16()
    };
    assert_eq!(status(desk.clone()).await, 403);
    for (person, expected) in [
        ("reader/320500/li.na", 200),
        ("staff/32/li.na", 200),
        ("staff/320100/li.na", 404),
        ("staff/41/li.na", 403),
        ("staff/national/li.na", 403),
        ("province/32", 400),
        ("reader/32", 400),
    ] {
        assert_eq!(status(desk.on_behalf_of(&name(person))).await, expected, "{person}");
    }
    for other in ["gateway/32", "staff/32/li.na", "province/32", "desk/national", "desk/41"] {
        assert_eq!(status(nation.client(&node, &[other]).on_behalf_of(&name(CLERK))).await, 403, "{other}");
    }

    for (person, expected) in
        [("reader/320500/li.na", Reason::MethodNotYours), ("staff/320100/li.na", Reason::CallerNotYours)]
    {
        assert_eq!(enrol(&desk.on_behalf_of(&name(person))).await.map_err(reason), Err(Some(expected)));
    }
    let hospital = desk.on_behalf_of(&name("staff/32/li.na")).acting_as(Caller::institution(HOSPITAL));
    let settled = hospital.settle(PERSON, HOSPITAL, "1.00".parse().expect("an amount")).send().await;
    assert_eq!(settled.map(drop).map_err(reason), Err(Some(Reason::CallerNotYours)));
    stop(vec![node]).await;
}
