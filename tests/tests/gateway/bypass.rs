//! No cancellation gets past the ledger unnoticed: by a redirect, in a form that only others read, or at the
//! platform itself.

use super::books::{Hospital, Row};
use super::hospital::{HOSPITAL, gateway_for, message, outstanding_aid};
use super::pass_through::{echo, incidents, warning};
use super::platform::listen;
use super::{send, unsigned};
use axum::Router;
use axum::body::{Bytes, to_bytes};
use axum::http::header::{CONTENT_LENGTH, HOST, LOCATION};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::Response;
use axum::routing::post;
use client::Caller;
use gateway::Gateway;
use serde_json::{Value, json};
use tests::harness::run;

async fn post_to(gateway: &Gateway, path: &str, message: &str) -> Response {
    let mut head = unsigned();
    head.uri = path.parse().expect("a path");
    gateway.answer(&head, message.to_owned().into()).await
}

async fn json_of(answer: Response) -> Value {
    serde_json::from_slice(&to_bytes(answer.into_body(), 1 << 20).await.expect("a body")).expect("JSON")
}

/// A gateway whose platform has moved to `/v2`, at another host or at its own.
async fn redirected(hospital: &Hospital, status: u16, host: Option<&'static str>) -> Gateway {
    let platform = hospital.platform.clone();
    let routes = Router::new().route("/v2", post(async move |body: Bytes| platform.decide(&body).await));
    let routes = routes.fallback(async move |headers: HeaderMap| {
        let host = host.unwrap_or(headers[HOST].to_str().expect("a name"));
        (StatusCode::from_u16(status).expect("a status"), [(LOCATION, format!("http://{host}/v2"))])
    });
    gateway_for(&hospital.client, &listen(routes).await)
}

#[test]
fn a_redirect_within_the_platform_leads_through_the_gateway() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let gateway = redirected(&hospital, 307, None).await;
        let paid = hospital.settle("TEST-ID-1", "390", "11").await;
        let aid = async || outstanding_aid(&hospital.client, paid.text("setl_id")).await;
        let msgid = hospital.msgid();
        let reversal = json!({"psn_no": "PSNTEST-ID-1", "omsgid": msgid, "oinfno": "2208"});
        for (sent, before, after) in [
            (message("2208", &msgid, &paid.cancellation_data()), 900, 0),
            (message("2601", &hospital.msgid(), &reversal), 0, 900),
        ] {
            assert_eq!(post_to(&gateway, "/", &sent).await.headers()[LOCATION], "/v2");
            assert_eq!(aid().await, before, "the hospital need not follow");
            assert_eq!(json_of(post_to(&gateway, "/v2", &sent).await).await["infcode"], 0);
            assert_eq!(aid().await, after);
        }
    });
}

#[test]
fn no_redirect_lets_a_till_pay_aid_out_in_cash() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let other = Some("platform.invalid");
        for (status, host, is_known) in [(308, other, true), (302, other, false), (303, None, false)] {
            let gateway = redirected(&hospital, status, host).await;
            let paid = hospital.settle("TEST-ID-1", "390", "11").await;
            let answer =
                post_to(&gateway, "/", &message("2208", &hospital.msgid(), &paid.cancellation_data())).await;
            assert!(!answer.headers().contains_key(LOCATION), "{status}");
            if is_known {
                assert_eq!(json_of(answer).await["infcode"], -1);
                assert_eq!(outstanding_aid(&hospital.client, paid.text("setl_id")).await, 900);
            } else {
                assert_eq!(answer.status(), StatusCode::GATEWAY_TIMEOUT);
            }
            assert_eq!(
                post_to(&gateway, "/", "token=1").await.status(),
                status,
                "other requests keep passing"
            );
        }
    });
}

#[test]
fn a_form_that_only_the_others_read_is_withheld_or_reported() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let platform = hospital.platform.clone();
        let routes = Router::new().fallback(async move |body: Bytes| match hex::decode(&body) {
            Ok(message) => platform.decide(&message).await,
            Err(_) => hex::encode(platform.decide(&body).await).into(),
        });
        let gateway = gateway_for(&hospital.client, &listen(routes).await);
        let cancellation = async || {
            let paid = hospital.settle("TEST-ID-1", "390", "11").await;
            message("2208", &hospital.msgid(), &paid.cancellation_data())
        };
        assert_eq!(post_to(&gateway, "/", &cancellation().await).await.status(), StatusCode::GATEWAY_TIMEOUT);

        let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 20});
        for sent in [message("2207", &hospital.msgid(), &fee), hex::encode(cancellation().await)] {
            let before = incidents(&gateway, "unexamined");
            assert_eq!(post_to(&gateway, "/", &sent).await.status(), StatusCode::OK);
            assert_eq!(incidents(&gateway, "unexamined"), before + 1, "{sent}");
        }
    });
}

#[test]
fn a_cancellation_at_the_platform_itself_is_reported_until_its_aid_is_back() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let paid = hospital.settle("TEST-ID-1", "390", "11").await;
        let info = json!({"setl_id": paid.text("setl_id"), "refd_setl_flag": "1", "cash_payamt": 9});
        let shown = json!({"infcode": 0, "output": {"setlinfo": info}}).to_string();
        let gateway =
            gateway_for(&hospital.client, &listen(Router::new().fallback(async move || shown)).await);
        let query = async || -> Value {
            let answer = send(&gateway, &message("5203", &hospital.msgid(), &paid.cancellation_data())).await;
            serde_json::from_str(&answer).expect("JSON")
        };

        let answer = query().await;
        assert!(warning(&answer).contains("尚未退回") && Row::of(&answer).aid() == 900, "{answer}");
        assert_eq!(incidents(&gateway, "aid_astray"), 1);

        // The remedy of the manual.
        let payment = hospital
            .client
            .find_payment(HOSPITAL, paid.text("setl_id"))
            .await
            .expect("a list")
            .value
            .remove(0);
        let refund = hospital.client.acting_as(Caller::institution(HOSPITAL)).refund(payment.payment);
        refund.send().await.expect("an answer").done().expect("refunded");
        assert_eq!(warning(&query().await), "");
        let claim = json!({"begndate": paid.day(), "enddate": paid.day(), "acct_pay": "10.00"});
        let arrived =
            send(&gateway_for(&hospital.client, &echo().await), &message("3203", &hospital.msgid(), &claim))
                .await;
        assert!(arrived.contains(r#""acct_pay":"10.00""#), "the aid is still subtracted: {arrived}");
    });
}

#[test]
fn lengths_without_a_body_pass() {
    run(async |_| {
        let (_cluster, client) = super::start_ledger().await;
        let strict = post(async |headers: HeaderMap| {
            if headers.contains_key(CONTENT_LENGTH) { StatusCode::OK } else { StatusCode::LENGTH_REQUIRED }
        });
        let routes = Router::new().route("/", strict.get(async || "a file"));
        let gateway = gateway_for(&client, &listen(routes).await);
        let mut head = unsigned();
        head.headers.insert(CONTENT_LENGTH, 0.into());
        assert_eq!(gateway.answer(&head, Bytes::new()).await.status(), StatusCode::OK);
        head.method = Method::HEAD;
        assert_eq!(gateway.answer(&head, Bytes::new()).await.headers()[CONTENT_LENGTH], "6");
    });
}

#[test]
fn a_cancellation_whose_input_is_a_string_returns_the_aid() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let paid = hospital.settle("TEST-ID-1", "390", "11").await;
        let plain = message("2208", &hospital.msgid(), &paid.cancellation_data());
        let mut quoted: Value = serde_json::from_str(&plain).expect("JSON");
        quoted["input"] = quoted["input"].to_string().into();
        let platform = hospital.platform.clone();
        let routes = Router::new().fallback(async move || platform.decide(plain.as_bytes()).await);
        let gateway = gateway_for(&hospital.client, &listen(routes).await);
        assert_eq!(Row::of(&json_of(post_to(&gateway, "/", &quoted.to_string()).await).await).aid(), -900);
        assert_eq!(outstanding_aid(&hospital.client, paid.text("setl_id")).await, 0);
    });
}
