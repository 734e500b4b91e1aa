//! Every decision names its sender, and agencies and auditors can ask for it.

use crate::http::{Http, read};
use crate::nation::{HOSPITAL, NODE, Nation, PERSON, connect};
use crate::support::stop;
use client::{Caller, Client, Error, InstitutionKind, Insurance, RequestId};
use node::Node;
use proto::status::reason_of;
use proto::v1::query_client::QueryClient;
use proto::v1::{self as pb, Reason};
use rustls::version::TLS13;
use serde_json::{Value, json};

const SUZHOU: &str = "agency/320500";

/// Three nodes, with Suzhou, Nanjing and a hospital in Suzhou.
async fn formed(nation: &Nation) -> Vec<Node> {
    let settings = [NODE, 41_000_001, 44_000_001].map(|node| nation.settings_of(node, &node.to_string()));
    let nodes = nation.formed_of(settings.into()).await;
    let national = nation.client(&nodes[0], &["national"]).acting_as(Caller::National);
    for area in ["320500", "320100"] {
        national.register_area(area).send().await.expect("allowed").done().expect("done");
    }
    let province = nation.client(&nodes[0], &["province/32"]).acting_as(Caller::province("32"));
    let register = province.register_institution(HOSPITAL, InstitutionKind::Hospital, "320500", true);
    register.send().await.expect("allowed").done().expect("done");
    nodes
}

/// Posts a transaction over HTTP with a new certificate. Returns the status, and the answer.
async fn post(
    nation: &Nation,
    node: &Node,
    name: &str,
    headers: &[(&str, &str)],
    mut body: Value,
) -> (u16, Value) {
    let folder = nation.certificate("poster", &[name]);
    let stream = connect(nation, node.api_address(), &TLS13, Some(&folder)).await.expect("a connection");
    body["request_id"] = RequestId::fresh().to_string().into();
    read(Http::over(stream).await.request("POST", "/v1/transactions", headers, body.to_string()).await).await
}

fn id_of(answer: &Value) -> String {
    format!("{}-{}", answer["result"]["index"].as_str().expect("decided"), answer["result"]["place"])
}

async fn listed(client: &Client, request: pb::ListDecisionsRequest) -> Result<Vec<String>, Option<Reason>> {
    let page = QueryClient::new(client.channel()).list_decisions(request).await;
    let page = page.map_err(|status| reason_of(&status))?.into_inner();
    Ok(page.decisions.into_iter().map(|decision| decision.decision).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clerk_who_acts_as_a_hospital_is_named_at_every_node() {
    let nation = Nation::new();
    let nodes = formed(&nation).await;
    let settle = json!({"beneficiary": PERSON, "institution": HOSPITAL, "amount": "15000.00"});
    let settle = json!({"caller": {"institution": HOSPITAL}, "settle": settle});
    let staff = [("gongji-staff", "c07"), ("gongji-approver", "c12")];
    // Two of the nodes forward to the leader.
    let mut ids = Vec::new();
    for node in &nodes {
        ids.insert(0, id_of(&post(&nation, node, SUZHOU, &staff, settle.clone()).await.1));
    }

    let mut serials = Vec::new();
    for (node, id) in nodes.iter().zip(&ids) {
        let auditor = nation.client(node, &["auditor"]);
        let decision = auditor.decision_record(id).await.expect("it is recorded").value;
        assert_eq!((decision.verb.as_str(), decision.outcome()), ("settle", pb::Outcome::Refused));
        assert!(decision.transaction.is_some());
        let sender = decision.sender.expect("a sender");
        assert_eq!([&sender.name, &sender.staff, &sender.approver], [SUZHOU, "c07", "c12"]);
        let by_serial =
            pb::ListDecisionsRequest { serial: sender.serial.to_uppercase(), ..Default::default() };
        assert_eq!(listed(&auditor, by_serial).await, Ok(vec![id.clone()]));
        serials.push(sender.serial);
    }
    assert!(serials[0] != serials[1] && !serials[0].is_empty());

    let by_staff = |staff: &str| pb::ListDecisionsRequest { staff: staff.into(), ..Default::default() };
    let hospital = format!("institution/{HOSPITAL}");
    for (name, expected) in [
        ("national", Ok(ids.clone())),
        ("province/32", Ok(ids.clone())),
        (SUZHOU, Ok(ids.clone())),
        ("agency/320100", Ok(Vec::new())),
        ("province/41", Ok(Vec::new())),
        (&hospital, Err(())),
        ("platform", Err(())),
    ] {
        let client = nation.client(&nodes[1], &[name]);
        for staff in ["c07", "c12"] {
            assert_eq!(listed(&client, by_staff(staff)).await.map_err(drop), expected, "{name}");
        }
        let sees = expected.is_ok_and(|ids| !ids.is_empty());
        assert_eq!(client.decision_record(&ids[0]).await.is_ok(), sees, "{name}");

        let mut watch = client.watch(1).with_transactions();
        let mut named = 0;
        let last = ids[0].split('-').next().and_then(|index| index.parse().ok()).expect("an index");
        while watch.next_until(last).await.expect("entries").is_some() {
            named += usize::from(watch.sender(0).is_some_and(|sender| sender.staff == "c07"));
        }
        assert_eq!(named, if sees { 3 } else { 0 }, "{name}");
    }

    for (name, header, value) in [
        (hospital.as_str(), "gongji-staff", "c07"),
        (SUZHOU, "gongji-staff", "11010519491231002X"),
        (SUZHOU, "gongji-staff", ""),
        (SUZHOU, "gongji-approver", "c07"),
    ] {
        let headers = [(header, value), ("gongji-staff", "c07")];
        let (status, answer) = post(&nation, &nodes[0], name, &headers, settle.clone()).await;
        assert_eq!(status, 400, "{answer}");
        assert!(answer.to_string().contains(header) && !answer.to_string().contains("1949"), "{answer}");
    }
    stop(nodes).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_agency_concerned_learns_the_sender_and_pages_lose_nothing() {
    let nation = Nation::new();
    let nodes = formed(&nation).await;
    let national = nation.client(&nodes[2], &["national"]).acting_as(Caller::National);
    let enrol = |number: u32| {
        national
            .enrol_person(format!("0193f5a0-0000-7000-8000-{number:012}"), Insurance::Employee, "320500")
            .prepare()
    };
    // The leader splits so long a message into several entries.
    let batch: Vec<_> = (1..=3_000).map(enrol).collect();
    let mut ids = Vec::new();
    for outcome in national.submit_batch(&batch).await {
        let success = outcome.expect("allowed").done().expect("done");
        ids.push((success.index, success.place));
    }
    ids.sort_unstable();
    let ids: Vec<String> = ids.iter().rev().map(|(index, place)| format!("{index}-{place}")).collect();
    // Repeated requests are no decisions.
    assert!(national.submit_batch(&batch[..9]).await.iter().all(Result::is_ok));

    let rows = national.decisions("national").page_size(700).all().await.expect("all pages");
    let enrolments = rows.iter().filter(|row| row.verb == "enrol_person");
    assert!(enrolments.map(|row| &row.decision).eq(&ids));

    let seen = nation.client(&nodes[0], &[SUZHOU]).decision_record(&ids[5]).await.expect("its person").value;
    assert_eq!(seen.sender.expect("a sender").name, "national");
    assert_eq!(seen.transaction, None, "Suzhou may not watch the nation");
    let nanjing = nation.client(&nodes[0], &["agency/320100"]);
    let error = |result: Result<_, Error>| result.map(drop).expect_err("not shown").to_string();
    assert_eq!(
        error(nanjing.decision_record(&ids[5]).await),
        error(nanjing.decision_record("999999-0").await)
    );
    stop(nodes).await;
}
