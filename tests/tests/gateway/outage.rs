//! Treatment does not wait for aid: if the ledger cannot pay, the platform's answer goes through.

use super::books::{Hospital, Row};
use super::hospital::{HOSPITAL, enrol, gateway_for, message, msgid, settings, started};
use super::national::National;
use super::platform::{Platform, closed_port};
use super::{send, start_ledger};
use client::Client;
use serde_json::{Value, json};
use testbed::setup::register;
use tests::cluster::{Cluster, Options};
use tests::harness::{rng, run};
use tokio::net::TcpListener;

/// Settles and reverses a bill. The ledger cannot pay a part of it.
async fn assert_stays_cash(client: &Client) {
    let gateway = gateway_for(client, &Platform::default().serve().await);
    let paid = msgid(1);
    let fee = json!({"mdtrt_cert_no": "TEST-ID-1", "medfee_sumamt": 120});
    let answer = send(&gateway, &message("2207", &paid, &fee)).await;
    assert!(answer.contains(r#""psn_cash_pay":60"#) && answer.contains("共济账本暂时无法连接"), "{answer}");
    let original = json!({"omsgid": paid, "oinfno": "2207"});
    let reversed = send(&gateway, &message("2601", &msgid(2), &original)).await;
    assert!(reversed.contains(r#""infcode":0"#), "{reversed}");
}

#[test]
fn without_the_ledger_a_share_stays_cash() {
    run(async |_| {
        let (closed_address, _socket) = closed_port();
        assert_stays_cash(&Client::connect_lazy([closed_address]).expect("an address")).await;
        // Connections are made, but nobody answers.
        let silent = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = format!("http://{}", silent.local_addr().expect("an address"));
        assert_stays_cash(&Client::connect_lazy([address]).expect("an address")).await;
    });
}

#[test]
fn without_a_quorum_a_share_stays_cash() {
    run(async |_| {
        let mut cluster = Cluster::start(Options { voters: 3, ..Options::default() }).await;
        let client = cluster.client(0);
        register(&client, None, &["320500", "410100", "110000"]).await.expect("registered");
        enrol(&client, "TEST-ID-1").await;
        cluster.kill(1);
        cluster.kill(2);
        assert_stays_cash(&client).await;
    });
}

#[test]
fn a_platform_that_cannot_be_reached_has_done_nothing() {
    run(async |_| {
        let (_cluster, client) = start_ledger().await;
        let (closed_address, _socket) = closed_port();
        let gateway = gateway_for(&client, &closed_address);
        let fee = json!({"mdtrt_cert_no": "TEST-ID-1", "medfee_sumamt": 120});
        let answer = send(&gateway, &message("2207", &msgid(1), &fee)).await;
        assert!(answer.contains(r#""infcode":-1"#) && answer.contains("本次未办理"), "{answer}");
    });
}

/// The ledger has refunded first, and has undone that.
#[test]
fn a_cancellation_that_failed_can_be_sent_again() {
    run(async |seed| {
        let (_cluster, client) = start_ledger().await;
        let platform = National::new(rng(seed, 1), 0.0);
        let gateway = gateway_for(&client, &platform.serve().await);
        enrol(&client, "TEST-ID-1").await;
        let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 40, "mdtrt_id": "V1"});
        let paid: Value =
            serde_json::from_str(&send(&gateway, &message("2207", &msgid(1), &fee)).await).expect("JSON");
        let cancel = json!({"psn_no": "PSNTEST-ID-1", "setl_id": paid["output"]["setlinfo"]["setl_id"]});
        let (closed_address, _socket) = closed_port();
        let unreachable = gateway_for(&client, &closed_address);
        let id = msgid(2);
        let failed = send(&unreachable, &message("2208", &id, &cancel)).await;
        assert!(failed.contains("本次未办理"), "{failed}");
        let cancelled = send(&gateway, &message("2208", &id, &cancel)).await;
        assert!(cancelled.contains(r#""acct_mulaid_pay":-18.00"#), "{cancelled}");
    });
}

/// The windows of a hospital may count their messages from 1 each.
#[test]
fn two_patients_with_one_id_have_two_payments() {
    run(async |seed| {
        let (_cluster, client) = start_ledger().await;
        let platform = National::new(rng(seed, 1), 0.0);
        let gateway = gateway_for(&client, &platform.serve().await);
        let patients = ["TEST-ID-1", "TEST-ID-2"];
        let bill = |patient: &str| json!({"psn_no": format!("PSN{patient}"), "medfee_sumamt": 40});
        let shared = msgid(1);
        for patient in patients {
            enrol(&client, patient).await;
            let answer = send(&gateway, &message("2207", &shared, &bill(patient))).await;
            assert!(answer.contains(r#""acct_mulaid_pay":18.00"#), "{answer}");
        }
        let reversal = json!({"psn_no": "PSNTEST-ID-2", "omsgid": shared, "oinfno": "2207"});
        let reversed = send(&gateway, &message("2601", &msgid(2), &reversal)).await;
        assert!(reversed.contains(r#""infcode":0"#), "{reversed}");
        let left = client.find_payment(HOSPITAL, &shared).await.expect("an answer").value;
        let refunded: Vec<&str> = left.iter().map(|payment| payment.refunded.as_str()).collect();
        assert_eq!(refunded, ["18.00", "0.00"], "the newest first: only the second patient's is reversed");
        // A platform finds the settlement by `omsgid`, whatever `oinfno` says.
        let reversal = json!({"psn_no": "PSNTEST-ID-1", "omsgid": shared, "oinfno": "2304"});
        send(&gateway, &message("2601", &msgid(3), &reversal)).await;
        let left = client.find_payment(HOSPITAL, &shared).await.expect("an answer").value;
        assert!(left.iter().all(|payment| payment.refunded == "18.00"), "{left:?}");
    });
}

#[test]
fn without_a_quorum_a_patient_without_donors_notices_nothing() {
    run(async |seed| {
        let mut cluster = Cluster::start(Options { voters: 3, ..Options::default() }).await;
        let own = (cluster.leader().await + 1) % 3;
        let client = cluster.client_of(own);
        register(&client, None, &["320500", "410100", "110000"]).await.expect("registered");
        enrol(&client, "TEST-ID-1").await;
        let gateway = gateway_for(&client, &National::new(rng(seed, 1), 0.0).serve().await);
        let ask = async |infno, msgid: &str, data: &Value| -> Value {
            serde_json::from_str(&send(&gateway, &message(infno, msgid, data)).await).expect("JSON")
        };
        let aided =
            Row::of(&ask("2207", &msgid(1), &json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 40})).await);
        assert!(aided.aid() > 0);
        cluster.kill((own + 1) % 3);
        cluster.kill((own + 2) % 3);

        let fee = json!({"psn_no": "PSNTEST-ID-9", "medfee_sumamt": 40});
        let settled = ask("2207", &msgid(2), &fee).await;
        let cancelled = ask("2208", &msgid(3), &Row::of(&settled).cancellation_data()).await;
        let lost = msgid(4);
        ask("2207", &lost, &fee).await;
        let reversed =
            ask("2601", &msgid(5), &json!({"psn_no": "PSNTEST-ID-9", "omsgid": lost, "oinfno": "2207"}))
                .await;
        for answer in [settled, cancelled, reversed] {
            assert!(answer["infcode"] == 0 && answer["warn_msg"].is_null(), "{answer}");
        }
        assert_eq!(ask("2208", &msgid(6), &aided.cancellation_data()).await["infcode"], -1);
    });
}

/// The ledger does not know what it lacks. Otherwise, the till would pay out the aid in cash.
#[test]
fn a_reload_holds_and_releases_single_bills() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let held = hospital.settle("TEST-ID-1", "390", "11").await;
        let other = hospital.settle("TEST-ID-9", "390", "11").await;
        let (_restored, client) = start_ledger().await;
        let upstream = hospital.platform.serve().await;
        hospital.gateway = started(&client, &settings(&upstream, ""));
        let setting = format!("hold_cancellations = ['{}']", held.text("setl_id"));
        hospital.gateway.reload(|| Ok(settings(&upstream, &setting)));
        let answer = hospital.send("2208", &held.cancellation_data()).await.to_string();
        assert!(answer.contains("尚未补记"), "{answer}");
        hospital.cancel(&other).await;
        hospital.gateway.reload(|| Ok(settings(&upstream, "")));
        hospital.cancel(&held).await;
    });
}

/// The platform would otherwise drop the bill, and the hospital could settle the visit anew.
#[test]
fn a_recovered_settlement_is_cancelled_or_reversed_without_cash() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        // In part, and in full.
        for (amount, way) in
            [Some("1.00"), None].into_iter().flat_map(|amount| [0, 1, 2].map(|way| (amount, way)))
        {
            let amount = amount.map(String::from);
            let original = hospital.msgid();
            let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 40});
            let settled = send(&hospital.gateway, &message("2207", &original, &fee)).await;
            let row = Row::of(&serde_json::from_str(&settled).expect("JSON"));
            let found =
                hospital.client.find_payment(&original[..12], row.text("setl_id")).await.expect("answered");
            let payment = &found.value[0];
            let recover =
                client::v1::Recover { payment: payment.payment.clone(), file: "ZH-1".into(), amount };
            let agency = hospital.client.acting_as(client::Caller::agency(&payment.area));
            agency.call(recover).send().await.expect("answered").done().expect("recovered");

            let reversal = json!({"psn_no": "PSNTEST-ID-1", "omsgid": original, "oinfno": "2207"});
            // This one leads to another request id. The payment is found by its reference, as it is after a
            // day.
            let by_reference = json!({"psn_no": "PSNTEST-ID-1", "omsgid": original, "oinfno": "2304"});
            let (infno, data) =
                &[("2208", row.cancellation_data()), ("2601", reversal), ("2601", by_reference)][way];
            let msgid = hospital.msgid();
            let answer = send(&hospital.gateway, &message(infno, &msgid, data)).await;
            assert!(
                answer.contains(r#""infcode":0"#) || way == 2 && !answer.contains("追回"),
                "{infno}: {answer}"
            );
            if way == 0 {
                let cancellation = Row::of(&serde_json::from_str(&answer).expect("JSON"));
                assert_eq!(cancellation.aid().abs(), row.aid(), "{answer}");

                // The settlement stands again, with all its aid. The till must not take cash for what was
                // recovered.
                let reversal = json!({"psn_no": "PSNTEST-ID-1", "omsgid": msgid, "oinfno": "2208"});
                let answer = send(&hospital.gateway, &message("2601", &hospital.msgid(), &reversal)).await;
                assert!(answer.contains(r#""infcode":0"#) && !answer.contains("现金"), "{answer}");
                hospital.cancel(&row).await;
            }
            assert_eq!(super::hospital::outstanding_aid(&hospital.client, row.text("setl_id")).await, 0);
        }
    });
}
