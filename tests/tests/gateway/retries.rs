//! Hospitals retry messages, also at a gateway that knows nothing of the first attempt.

use super::hospital::{HOSPITAL, enrol, gateway_for, message, msgid, outstanding_aid, settings, started};
use super::messages::folder;
use super::platform::Platform;
use super::{send, signed, start_ledger};
use client::Client;
use gateway::signature::XCa;
use serde_json::{Value, json};
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::poll;
use tests::cluster::Cluster;
use tests::harness::run;

/// A platform, a ledger, and a patient with a quota.
pub struct Deployment {
    cluster: Cluster,
    pub client: Client,
    pub platform: Platform,
    pub upstream: String,
}

impl Deployment {
    pub async fn start() -> Deployment {
        let (cluster, client) = start_ledger().await;
        enrol(&client, "TEST-ID-1").await;
        let platform = Platform::default();
        Deployment { cluster, client, upstream: platform.serve().await, platform }
    }

    pub async fn send(&self, infno: &str, msgid: &str, data: Value) -> String {
        send(&gateway_for(&self.client, &self.upstream), &message(infno, msgid, &data)).await
    }

    /// Settles 40 yuan, of which the platform pays half. Returns true if the ledger has paid the rest.
    pub async fn settle(&self, msgid: &str, patient: &str, visit: &str) -> bool {
        let fee = json!({"mdtrt_cert_no": patient, "medfee_sumamt": 40, "mdtrt_id": visit});
        let answer = self.send("2207", msgid, fee).await;
        let is_aided = answer.contains(r#""acct_mulaid_pay":20.00"#);
        assert!(is_aided || answer.contains(r#""psn_cash_pay":20"#), "{answer}");
        is_aided
    }
}

/// Otherwise, the hospital would take the aid in cash, too.
#[test]
fn a_repeated_settlement_shows_the_aid_that_was_paid() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let first = msgid(1);
        let second = msgid(2);
        assert!(deployment.settle(&first, "TEST-ID-1", "M1").await);
        assert!(deployment.settle(&first, "", "M1").await, "this gateway does not know the patient");
        assert!(deployment.settle(&first, "TEST-ID-2", "M1").await, "the patient has another certificate");
        assert!(deployment.settle(&second, "TEST-ID-1", "M1").await, "the platform has settled it before");
    });
}

/// The ledger refunds first. If the platform has not heard of the cancellation, and refuses it later, the
/// hospital must know that the aid has gone.
#[test]
fn a_refused_cancellation_tells_that_the_aid_has_gone_back() {
    run(async |_| {
        let deployment = Deployment::start().await;
        // The platform does not cancel visits with this number.
        assert!(deployment.settle(&msgid(1), "TEST-ID-1", "M7").await);
        let cancel = msgid(2);
        let data = json!({"setl_id": "M7"});
        let wrong = gateway_for(&deployment.client, &format!("{}/lost", deployment.upstream));
        assert_eq!(send(&wrong, &message("2208", &cancel, &data)).await, "", "the outcome is unknown");
        for msgid in [cancel, msgid(3)] {
            let refused = deployment.send("2208", &msgid, data.clone()).await;
            assert!(refused.contains("共济支付 20.00 元已退回"), "{refused}");
            assert!(refused.contains("不要为此收取现金"), "a reversal brings the aid back: {refused}");
        }
    });
}

/// The platform can cancel what the ledger has never seen.
#[test]
fn a_hospital_without_mutual_aid_can_cancel() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let gateway = gateway_for(&deployment.client, &deployment.upstream);
        let fee = json!({"mdtrt_cert_no": "TEST-ID-1", "medfee_sumamt": 40, "mdtrt_id": "M1"});
        for (infno, number, data) in [("2207", 1, fee), ("2208", 2, json!({"setl_id": "M1"}))] {
            let message = message(infno, &msgid(number), &data).replace(HOSPITAL, "H41010000009");
            let answer = send(&gateway, &message).await;
            assert!(answer.contains(r#""infcode":0"#), "{infno}: {answer}");
        }
    });
}

#[test]
fn a_reversal_needs_no_right_clock() {
    run(async |_| {
        let deployment = Deployment::start().await;
        for (number, year) in [(1, "2020"), (2, "2099")] {
            let paid = msgid(number);
            assert!(deployment.settle(&paid, "TEST-ID-1", "").await);
            let reversal = format!("{HOSPITAL}{year}01011015300001");
            let answer = deployment.send("2601", &reversal, json!({"omsgid": paid, "oinfno": "2207"})).await;
            assert!(answer.contains(r#""infcode":0"#), "{year}: {answer}");
            assert_eq!(outstanding_aid(&deployment.client, &paid).await, 0);
        }
    });
}

/// While no node can be reached, shares stay cash. Aid that was paid before goes back then. Aid that is paid
/// when the hospital asks once more stands.
#[test]
fn the_ledger_agrees_with_the_last_answer() {
    run(async |_| {
        let mut deployment = Deployment::start().await;
        let later = msgid(1);
        let before = msgid(2);
        assert!(deployment.settle(&before, "TEST-ID-1", "M2").await);
        deployment.cluster.kill(0);
        // Each of them takes five seconds. The last one lets the others wait for their next attempt.
        for (msgid, visit) in [(&later, "M1"), (&before, "M2"), (&msgid(3), "M3")] {
            assert!(!deployment.settle(msgid, "TEST-ID-1", visit).await);
        }
        deployment.cluster.start_node(0).await;
        let is_aided = deployment.settle(&later, "TEST-ID-1", "M1").await;
        let is_refunded = async || (outstanding_aid(&deployment.client, &before).await == 0).then_some(());
        poll(CONVERGE_TIMEOUT, is_refunded).await.expect("the aid goes back");
        assert_eq!(outstanding_aid(&deployment.client, &later).await, if is_aided { 2_000 } else { 0 });
    });
}

/// Signatures that the settings do not name are those of the platform.
#[test]
fn a_gateway_without_keys_leaves_signatures_to_the_platform() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let body = message("2207", &msgid(1), &json!({"medfee_sumamt": 40}));
        let head = signed(&XCa, "the secret of the platform", body.as_bytes());
        let open = format!("[institution.{HOSPITAL}]\nsignature = 'none'");
        let key = folder().join("pharmacy.key");
        let closed =
            format!("[institution.{HOSPITAL}]\nsignature = 'x-ca'\nsecret_file = '{}'", key.display());
        for (institutions, status) in [("", 200), (open.as_str(), 200), (closed.as_str(), 401)] {
            let gateway = started(&deployment.client, &settings(&deployment.upstream, institutions));
            let answer = gateway.answer(&head, body.clone().into()).await;
            assert_eq!(answer.status().as_u16(), status, "{institutions}");
        }
    });
}
