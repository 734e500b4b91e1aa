//! A claim (3203) reaches the platform without its aid, or not at all. The area pays that aid by the
//! statement.

use super::books::Hospital;
use super::hospital::{HOSPITAL, settings, started};
use super::national::day;
use super::platform::listen;
use super::send;
use axum::Router;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::sync::Arc;
use tests::harness::run;

const WITH_AID: &str = "10.00";
const WITHOUT_AID: &str = "1.00";
const NO_CLAIM: [&str; 0] = [];
const UNLISTED: &str = "pass_unlisted = true\n[institution.H41010000002]\nsignature = 'none'";

/// What has become of a claim.
struct Sent {
    /// The `acct_pay` of each message that the platform has got.
    arrived: Vec<Value>,
    /// The refusal that the hospital has got.
    refusal: String,
}

impl Hospital {
    /// Sends a claim with these fields through a new gateway. The platform refuses every message if it
    /// `is_busy`.
    async fn claim(&self, more_settings: &str, mut claim: Value, is_busy: bool) -> Sent {
        let arrived = Arc::new(Mutex::new(Vec::new()));
        let claims = arrived.clone();
        let platform = Router::new().fallback(async move |claim: String| {
            let claim: Value = serde_json::from_str(&claim).expect("JSON");
            claims.lock().push(claim["input"]["data"]["acct_pay"].clone());
            json!({"infcode": if is_busy { -1 } else { 0 }}).to_string()
        });
        let gateway = started(&self.client, &settings(&listen(platform).await, more_settings));
        claim["infno"] = "3203".into();
        claim["msgid"] = self.msgid().into();
        let answer: Value = serde_json::from_str(&send(&gateway, &claim.to_string()).await).expect("JSON");
        let arrived = arrived.lock().clone();
        assert_eq!(answer["infcode"] == 0, !is_busy && !arrived.is_empty(), "{answer}");
        Sent { arrived, refusal: answer["err_msg"].as_str().unwrap_or_default().to_owned() }
    }
}

fn of_days(first: &str, last: &str, cainfo: &str) -> Value {
    json!({"cainfo": cainfo, "input": {"data": {"begndate": first, "enddate": last, "acct_pay": WITH_AID}}})
}

#[test]
fn no_setting_and_no_refusal_lets_the_aid_stay_in_a_claim() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let row = hospital.settle("TEST-ID-1", "390", "11").await;
        let section = |setting: &str| format!("[institution.{HOSPITAL}]\nsignature = 'none'\n{setting}");
        let signed = section("input_unsigned = false");
        for (settings, cainfo, is_busy, expected, words) in [
            (section(""), "c2lnbmVk", false, &[WITHOUT_AID][..], ""),
            (section(""), "c2lnbmVk", true, &[WITHOUT_AID], "input_unsigned = false"),
            (signed.clone(), "", false, &[WITHOUT_AID], ""),
            (signed.clone(), "c2lnbmVk", false, &[], "9.00 元共济支付"),
            (UNLISTED.into(), "", false, &[], "未配置本机构"),
        ] {
            let sent = hospital.claim(&settings, of_days(&day(40), row.day(), cainfo), is_busy).await;
            assert_eq!(sent.arrived, expected, "{settings} {cainfo}");
            assert!(sent.refusal.contains(words), "{}", sent.refusal);
        }
        for settings in [&signed, UNLISTED] {
            let without_aid = hospital.claim(settings, of_days(&day(9), &day(5), "c2lnbmVk"), false).await;
            assert_eq!(without_aid.arrived, [WITH_AID], "{settings}");
        }
    });
}

#[test]
fn a_claim_waits_while_its_aid_is_not_known() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let encrypted = json!({"input": "c2VjcmV0"});
        assert_eq!(hospital.claim("", encrypted.clone(), false).await.arrived.len(), 1, "it has had no aid");
        let row = hospital.settle("TEST-ID-1", "390", "11").await;
        let claim = of_days(row.day(), row.day(), "");
        for unreadable in [encrypted, of_days("", "", "")] {
            assert_eq!(hospital.claim("", unreadable, false).await.arrived, NO_CLAIM);
        }

        let lost = hospital.msgid();
        hospital.platform.books.lock().loses_next_answer = true;
        hospital.send_as("2208", &lost, &row.cancellation_data()).await;
        assert!(hospital.claim("", claim.clone(), false).await.refusal.contains("撤销结果未知"));
        hospital.send("2601", &json!({"psn_no": "PSNTEST-ID-1", "omsgid": lost, "oinfno": "2208"})).await;
        assert_eq!(hospital.claim("", claim.clone(), false).await.arrived, [WITHOUT_AID]);

        hospital.platform.books.lock().spelling = Some(["clr_type", "class"]);
        hospital.settle("TEST-ID-1", "390", "51").await;
        let mut of_class = claim.clone();
        of_class["input"]["data"]["clr_type"] = "99".into();
        assert_eq!(hospital.claim("", of_class, false).await.arrived, NO_CLAIM);

        hospital.cluster.kill(0);
        let sent = hospital.claim("", claim, false).await;
        assert!(sent.arrived.is_empty() && sent.refusal.contains("请稍后重试"), "{}", sent.refusal);
    });
}
