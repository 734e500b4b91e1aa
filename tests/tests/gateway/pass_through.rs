//! Messages that cannot involve aid pass through to the platform. An amount that cannot be read is reported.

use super::books::{Hospital, Row};
use super::hospital::{HOSPITAL, outstanding_aid};
use super::national::fen;
use super::send;
use serde_json::{Value, json};
use tests::harness::run;

/// The number of incidents of a kind. Other tests of the process may raise it, too.
pub fn incidents(kind: &str) -> u64 {
    let (_, count) = gateway::incident_counts().into_iter().find(|(name, _)| *name == kind).expect("a kind");
    count
}

fn warning(answer: &Value) -> &str {
    answer["warn_msg"].as_str().unwrap_or_default()
}

#[test]
fn odd_and_old_messages_reach_the_platform() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let before = incidents("unexamined");
        let old =
            json!({"psn_no": "PSN1", "omsgid": format!("{HOSPITAL}202001011015300001"), "oinfno": "2208"});
        let inputs = [
            ("2207", json!("c2VjcmV0")),
            ("2208", json!("c2VjcmV0")),
            ("2601", json!("c2VjcmV0")),
            ("2208", json!({"data": {}})),
            ("2208", json!({"data": {"setl_id": "结算 1"}})),
            ("2601", json!({"data": old})),
        ];
        for (number, (infno, input)) in inputs.into_iter().enumerate() {
            let message = json!({"infno": infno, "msgid": hospital.msgid(), "fixmedins_code": HOSPITAL, "input": input});
            let answer = send(&hospital.gateway, &message.to_string()).await;
            assert_eq!(hospital.platform.books.lock().arrived, number + 1, "{message} {answer}");
        }
        let answer = send(&hospital.gateway, r#"{"infno":"9001","msgid":"1"}"#).await;
        assert!(answer.contains("sign_no") && incidents("unexamined") >= before + 5, "{answer}");
    });
}

#[test]
fn without_the_ledger_settlements_without_aid_are_undone() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let aided = hospital.settle("TEST-ID-1", "390", "11").await;
        hospital.platform.books.lock().cash = Some("0");
        let own = hospital.settle("TEST-ID-2", "310", "11").await;
        hospital.platform.books.lock().cash = None;
        hospital.cluster.kill(0);
        hospital.cancel(&own).await;
        let lost = hospital.msgid();
        let fee = json!({"psn_no": "PSN3", "medfee_sumamt": 30});
        hospital.platform.books.lock().loses_next_answer = true;
        assert!(hospital.send_as("2207", &lost, &fee).await.is_null());
        let reversed =
            hospital.send("2601", &json!({"psn_no": "PSN3", "omsgid": lost, "oinfno": "2207"})).await;
        assert_eq!(reversed["infcode"], 0, "{reversed}");
        // The till would pay out the aid in cash.
        let before = incidents("cancellation_waits");
        let waits = hospital.send("2208", &aided.cancellation_data()).await;
        assert!(incidents("cancellation_waits") > before);
        assert!(waits["err_msg"].as_str().is_some_and(|text| text.contains("本次未办理")), "{waits}");
        let stand: Vec<bool> =
            hospital.platform.books.lock().settlements.iter().map(|settlement| settlement.stands()).collect();
        assert_eq!(stand, [true, false, false]);
    });
}

#[test]
fn aid_needs_no_right_clock() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        for year in [2020, 2099] {
            let msgid = format!("{HOSPITAL}{year}01011015300001");
            let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 20});
            assert_eq!(Row::of(&hospital.send_as("2207", &msgid, &fee).await).aid(), 900);
            hospital
                .send("2601", &json!({"psn_no": "PSNTEST-ID-1", "omsgid": msgid, "oinfno": "2207"}))
                .await;
            assert_eq!(outstanding_aid(&hospital.client, &msgid).await, 0);
        }
    });
}

#[test]
fn an_amount_is_read_or_reported() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let before = incidents("amount_unreadable");
        let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 10});
        hospital.platform.books.lock().spelling = Some([r#""acct_pay":0.50"#, r#""acct_pay":".50""#]);
        let paid = Row::of(&hospital.send("2207", &fee).await);
        assert_eq!(
            ["acct_pay", "acct_mulaid_pay", "psn_cash_pay"].map(|name| fen(&paid.0[name])),
            [500, 450, 0]
        );

        hospital.platform.books.lock().spelling = Some([r#""acct_pay":0.50"#, r#""acct_pay":"0,50""#]);
        let answer = hospital.send("2207", &fee).await;
        assert!(warning(&answer).contains("acct_pay") && Row::of(&answer).aid() == 0, "{answer}");
        assert_eq!(outstanding_aid(&hospital.client, Row::of(&answer).text("setl_id")).await, 0);

        hospital.platform.books.lock().spelling = Some(["-4.50", r#""-4,50""#]);
        let answer = hospital.send("2208", &paid.cancellation_data()).await;
        assert!(warning(&answer).contains("4.50 元是共济支付"), "{answer}");
        assert_eq!(fen(&Row::of(&answer).0["acct_pay"]), -50, "the aid is not returned twice");
        assert!(incidents("amount_unreadable") >= before + 2);
    });
}
