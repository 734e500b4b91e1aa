//! Sums under a `cainfo` reach the platform without the aid, unless the platform checks that signature.

use super::books::Hospital;
use super::hospital::{HOSPITAL, settings, started};
use super::pass_through::warning;
use super::platform::listen;
use super::send;
use axum::Router;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::sync::Arc;
use tests::harness::run;

const WITH_AID: &str = "10.00";
const WITHOUT_AID: &str = "1.00";

#[test]
fn the_settings_of_every_release_get_a_claim_through() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let row = hospital.settle("TEST-ID-1", "390", "11").await;
        for (setting, cainfo, accepted, expected) in [
            ("", "c2lnbmVk", WITHOUT_AID, &[WITHOUT_AID][..]),
            ("", "c2lnbmVk", WITH_AID, &[WITHOUT_AID, WITH_AID]),
            ("", "", WITH_AID, &[WITHOUT_AID]),
            ("input_unsigned = true", "c2lnbmVk", WITH_AID, &[WITHOUT_AID]),
            ("input_unsigned = false", "c2lnbmVk", WITH_AID, &[WITH_AID]),
        ] {
            let arrived = Arc::new(Mutex::new(Vec::new()));
            let claims = arrived.clone();
            let platform = Router::new().fallback(async move |claim: String| {
                let claim: Value = serde_json::from_str(&claim).expect("JSON");
                let amount = &claim["input"]["data"]["acct_pay"];
                claims.lock().push(amount.clone());
                json!({"infcode": if amount == accepted { 0 } else { -1 }}).to_string()
            });
            let section = format!("[institution.{HOSPITAL}]\nsignature = 'none'\n{setting}");
            let gateway = started(&hospital.client, &settings(&listen(platform).await, &section));
            let data = json!({"begndate": row.day(), "enddate": row.day(), "acct_pay": WITH_AID});
            let claim = json!({"infno": "3203", "msgid": hospital.msgid(), "cainfo": cainfo, "input": {"data": data}});
            let answer: Value =
                serde_json::from_str(&send(&gateway, &claim.to_string()).await).expect("JSON");

            assert_eq!(*arrived.lock(), expected, "{setting:?} {cainfo:?}: {answer}");
            assert_eq!(answer["infcode"] == 0, expected.contains(&accepted), "{answer}");
            assert_eq!(warning(&answer).contains("input_unsigned"), expected.contains(&WITH_AID), "{answer}");
        }
    });
}
