//! The platform names a patient with a masked or odd number, or with another spelling of the type.

use super::hospital::{gateway_for, message, msgid};
use super::platform::listen;
use super::{send, start_ledger};
use axum::Router;
use client::{Caller, Client};
use gateway::PersonKey;
use serde_json::{Value, json};
use tests::harness::run;

/// A platform that answers each message with its own data, and leaves 20 yuan to pay.
async fn echoing_platform() -> String {
    listen(Router::new().fallback(async |body: String| {
        let message: Value = serde_json::from_str(&body).expect("a message");
        let mut info = message["input"]["data"].clone();
        info["setl_id"] = message["msgid"].clone();
        info["psn_cash_pay"] = json!(20);
        json!({"infcode": 0, "output": {"baseinfo": info, "setlinfo": info}}).to_string()
    }))
    .await
}

/// Enrols a patient with a relative who helps, under the id for a type and a number as they are written.
async fn enrol_as(client: &Client, made_up: &str, kind: &str, number: &str) {
    super::hospital::enrol(client, made_up).await;
    let key = PersonKey::new("sandbox");
    let replace = client::v1::ReplaceId {
        person: key.person("01", made_up),
        new_id: key.person(kind, number),
        file: "K-1".into(),
    };
    let outcome = client.acting_as(Caller::National).call(replace).send().await.expect("an outcome");
    assert!(matches!(outcome, client::Outcome::Done(_)), "{outcome:?}");
}

#[test]
fn a_patient_gets_the_aid_or_a_warning_however_the_platform_names_them() {
    run(async |_| {
        let (_cluster, client) = start_ledger().await;
        enrol_as(&client, "TEST-ID-1", "01", "110105194912310021").await;
        enrol_as(&client, "TEST-ID-2", "1", "11010519491231002X").await;
        let gateway = gateway_for(&client, &echoing_platform().await);
        let named = json!({"psn_no": "P1", "psn_cert_type": "01", "certno": "TEST-ID-1"});
        send(&gateway, &message("1101", &msgid(0), &named)).await;

        let cases = [
            ("P1", "01", "TEST****1", "aid"),
            ("P1", "01", "9F86D081884C7D65", "aid"),
            ("P2", "1", "TEST-ID-1", "aid"),
            ("P3", "01", "110105194912310021", "aid"),
            ("P4", "1", "11010519491231002X", "aid"),
            ("P5", "01", "TEST****1", "warning"),
            ("P6", "01", "110105194912310016", "warning"),
            ("P7", "990201", "T320000001", "cash"),
        ];
        for (count, (psn_no, kind, number, expected)) in (1..).zip(cases) {
            let data = json!({"psn_no": psn_no, "psn_cert_type": kind, "certno": number});
            let answer = send(&gateway, &message("2207", &msgid(count), &data)).await;
            let found =
                match (answer.contains(r#""acct_mulaid_pay":20.00"#), answer.contains("未使用共济账户"))
                {
                    (true, _) => "aid",
                    (false, true) => "warning",
                    (false, false) => "cash",
                };
            assert_eq!(found, expected, "{answer}");
        }
    });
}
