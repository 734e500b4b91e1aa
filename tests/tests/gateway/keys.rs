//! A gateway whose pseudonymisation key the ledger does not have stays in service, and says what it cannot
//! do.

use super::books::{Hospital, Row};
use super::hospital::{gateway_for, message};
use super::pass_through::warning;
use super::send;
use client::Caller;
use client::v1::SetPersonKeys;
use gateway::PersonKey;
use serde_json::{Value, json};
use std::sync::Arc;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::poll;
use tests::harness::run;
use tokio::net::TcpListener;

#[test]
fn with_another_key_bills_pass_in_cash_until_the_ledger_has_the_key() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let gateway = Arc::new(gateway_for(&hospital.client, &hospital.platform.serve().await));
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address").to_string();
        tokio::spawn(gateway.clone().serve_with(listener, None, Box::pin(std::future::pending())));
        let ask = async |infno: &str, data: &Value| -> Value {
            serde_json::from_str(&send(&gateway, &message(infno, &hospital.msgid(), data)).await)
                .expect("JSON")
        };
        let record = async |key: &str| {
            let keys = SetPersonKeys { fingerprints: vec![PersonKey::new(key).fingerprint()] };
            let recorded = hospital.client.acting_as(Caller::National).call(keys).send().await;
            recorded.expect("an answer").done().expect("it is recorded");
        };
        let wait_for = async |gauge: &str| {
            let shows = async || {
                String::from_utf8_lossy(&super::metrics(&address).await).contains(gauge).then_some(())
            };
            poll(CONVERGE_TIMEOUT, shows).await.expect(gauge);
        };
        let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 20});

        wait_for("\ngongji_gateway_person_key_unchecked 1").await;
        let aided = Row::of(&ask("2207", &fee).await);
        assert_eq!(aided.aid(), 900);

        // The first bill comes before the gateway's next check.
        record("another key").await;
        assert!(warning(&ask("2207", &fee).await).contains("人员密钥"));
        let metrics = super::metrics(&hospital.cluster.nodes[0].console).await;
        let metrics = String::from_utf8_lossy(&metrics);
        let count = metrics.lines().find_map(|line| line.strip_prefix("gongji_wrong_person_keys_total "));
        assert!(count.is_some_and(|count| count != "0"), "{metrics}");
        wait_for("\ngongji_gateway_person_key_foreign 1").await;
        for infno in ["2206", "2207"] {
            let answer = ask(infno, &fee).await;
            assert!(Row::of(&answer).aid() == 0 && warning(&answer).contains("人员密钥"), "{answer}");
        }
        let in_cash = hospital.settle("TEST-NOBODY", "390", "11").await;
        assert_eq!(ask("2208", &in_cash.cancellation_data()).await["infcode"], 0);
        assert_eq!(ask("2208", &aided.cancellation_data()).await["infcode"], -1);

        record("sandbox").await;
        wait_for("\ngongji_gateway_person_key_foreign 0").await;
        assert_eq!(Row::of(&ask("2207", &fee).await).aid(), 900);
        assert_eq!(Row::of(&ask("2208", &aided.cancellation_data()).await).aid(), -900);
    });
}
