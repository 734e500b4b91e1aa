//! Messages that cannot involve aid pass through to the platform. An amount that cannot be read is reported.

use super::books::{Hospital, Row};
use super::hospital::{HOSPITAL, gateway_for, outstanding_aid, settings, started};
use super::messages::folder;
use super::national::fen;
use super::platform::listen;
use super::send;
use axum::Router;
use axum::body::{Bytes, to_bytes};
use axum::http::{Method, Request};
use gateway::Gateway;
use serde_json::{Value, json};
use tests::harness::run;

/// The number of a gateway's incidents of a kind.
pub fn incidents(gateway: &Gateway, kind: &str) -> u64 {
    let (_, count) = gateway.incidents().into_iter().find(|(name, _)| *name == kind).expect("a kind");
    count
}

pub fn warning(answer: &Value) -> &str {
    answer["warn_msg"].as_str().unwrap_or_default()
}

#[test]
fn odd_and_old_messages_reach_the_platform() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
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
        assert!(answer.contains("sign_no"), "{answer}");
        assert_eq!(incidents(&hospital.gateway, "unexamined"), 5);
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
        let waits = hospital.send("2208", &aided.cancellation_data()).await;
        assert_eq!(incidents(&hospital.gateway, "cancellation_waits"), 1);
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
        assert_eq!(incidents(&hospital.gateway, "amount_unreadable"), 2);
    });
}

/// A platform that answers with the method and the body of each request.
pub async fn echo() -> String {
    listen(
        Router::new()
            .fallback(async |method: Method, body: Bytes| [method.as_str().as_bytes(), &body].concat()),
    )
    .await
}

#[test]
fn other_requests_pass_unchanged_for_those_who_may_pass() {
    run(async |_| {
        let (_cluster, client) = super::start_ledger().await;
        let section = format!(
            "[institution.{HOSPITAL}]\nsignature = 'tif'\nsecret_file = {:?}",
            folder().join("pharmacy.key")
        );
        let upstream = echo().await;
        let closed = started(&client, &settings(&upstream, &section));
        let open = started(&client, &settings(&upstream, &format!("pass_unlisted = true\n{section}")));
        let requests: [(&str, &[u8]); 4] = [
            ("GET", b""),
            ("PUT", b"grant_type=password"),
            ("POST", br#"{"encData":"AB"}"#),
            ("POST", b"--cut\r\n\r\n{\"infno\":\"9101\",\"fsUploadIn\":{}}\r\n--cut\r\n\xff\xff"),
        ];
        for (method, body) in requests {
            let (head, ()) =
                Request::builder().method(method).uri("/file?id=1").body(()).expect("a request").into_parts();
            let refusal =
                to_bytes(closed.answer(&head, body.into()).await.into_body(), 1 << 20).await.expect("a body");
            assert!(String::from_utf8_lossy(&refusal).contains(r#""infcode":-1"#));
            let answer =
                to_bytes(open.answer(&head, body.into()).await.into_body(), 1 << 20).await.expect("a body");
            assert_eq!(answer, [method.as_bytes(), body].concat());
        }
        assert_eq!([&closed, &open].map(|gateway| incidents(gateway, "books_uncertain")), [0, 1]);
        assert!(
            send(&open, "{'infno':'2208'}").await.contains("报文不正确"),
            "a lenient platform would cancel"
        );
    });
}

#[test]
fn a_claim_loses_only_the_aid_of_its_agency() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let row = hospital.settle("TEST-ID-1", "390", "11").await;
        let gateway = gateway_for(&hospital.client, &echo().await);
        let own = row.text("clr_optins");
        for (agency, left) in [(own, "1.00"), ("419900", "10.00")] {
            let data = json!({"clr_optins": agency, "begndate": row.day(), "enddate": row.day(), "acct_pay": "10.00"});
            let claim =
                json!({"infno": "3203", "msgid": hospital.msgid(), "cainfo": "", "input": {"data": data}});
            let arrived = send(&gateway, &claim.to_string()).await;
            assert!(arrived.contains(&format!(r#""acct_pay":"{left}""#)), "{arrived}");
        }
    });
}
