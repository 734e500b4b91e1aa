//! The app's calls over HTTP, with its own certificate, for a donor whose account is kept outside.

use crate::family::{DAUGHTER, FATHER, bind, yuan};
use crate::feed::Fixture;
use crate::http::{Http, read};
use crate::nation::connect;
use client::{Caller, DeclineReason};
use rustls::version::TLS13;
use serde_json::{Value, json};

const HERS: (&str, &str) = ("gongji-person", DAUGHTER);

/// Returns a ledger in which the daughter has bound her father, the app's connection, and their relation.
async fn bound() -> (Fixture, Http, String) {
    let scene = Fixture::new().await;
    bind(&scene.cluster, yuan("100.00")).await;
    scene.hold_externally().await;
    let folder = scene.nation.certificate("app", &["platform"]);
    let stream = connect(&scene.nation, scene.cluster.node.api_address(), &TLS13, Some(&folder)).await;
    let mut app = Http::over(stream.expect("a connection")).await;
    let list = hers(&mut app, &format!("/v2/persons/{DAUGHTER}/relations?side=SIDE_DONOR")).await;
    let relation = list["relations"][0]["relation"].as_str().expect("a relation").to_owned();
    (scene, app, relation)
}

async fn hers(app: &mut Http, path: &str) -> Value {
    let (code, answer) = read(app.request("GET", path, &[HERS], "").await).await;
    assert_eq!(code, 200, "{path}: {answer}");
    answer
}

fn set_quota(scene: &Fixture, relation: &str) -> Value {
    let id = scene.cluster.id().to_string();
    json!({"request_id": id, "caller": {"person": DAUGHTER}, "set_quota": {"relation": relation, "amount": "400.00"}})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_app_is_told_to_name_its_person() {
    let (scene, mut app, relation) = bound().await;
    let paths = [
        format!("/v1/persons/{DAUGHTER}/balances"),
        format!("/v2/persons/{DAUGHTER}/balances"),
        format!("/v2/persons/{DAUGHTER}/relations?side=SIDE_DONOR"),
        format!("/v2/relations/{relation}"),
        // The error does not tell whether a record exists.
        "/v2/relations/1-7".to_owned(),
    ];
    for path in paths {
        let (code, answer) = app.get(&path).await;
        let field = &answer["error"]["details"][1]["fieldViolations"][0]["field"];
        assert_eq!((code, field), (400, &json!("gongji-person")), "{path}: {answer}");
    }
    let his = format!("/v2/persons/{FATHER}/balances");
    assert_eq!(read(app.request("GET", &his, &[HERS], "").await).await.0, 404);
    assert_eq!(app.get("/v2/policy").await.0, 200);
    assert_eq!(app.get("/v2/events").await.0, 200);
    scene.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_lists_of_a_new_user_are_empty_and_only_for_her() {
    const NEW_USER: &str = "6f9619ff-8b86-4011-b42d-000000000077";
    let (scene, mut app, _) = bound().await;
    for list in
        ["relations?side=SIDE_BENEFICIARY", "payments?side=SIDE_DONOR", "grants", "bookings", "applications"]
    {
        let path = format!("/v2/persons/{NEW_USER}/{list}");
        assert_eq!(
            read(app.request("GET", &path, &[("gongji-person", NEW_USER)], "").await).await.0,
            200,
            "{list}"
        );
        assert_eq!(read(app.request("GET", &path, &[HERS], "").await).await.0, 404, "{list}");
    }
    scene.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_application_is_pending_below_both_prefixes() {
    let (scene, mut app, relation) = bound().await;
    let transaction = set_quota(&scene, &relation);
    for call in ["transactions:forecast", "transactions"] {
        let current = app.post(&format!("/v2/{call}"), &[], &transaction).await.1["result"].take();
        assert_eq!(current["outcome"], "OUTCOME_PENDING", "{call}");
        assert_eq!(current["events"][0]["application_made"]["amount"], "400.00");
        let first = app.post(&format!("/v1/{call}"), &[], &transaction).await.1["result"].take();
        assert_eq!(first["outcome"], "OUTCOME_PENDING");
        assert_eq!(first["events"][0]["application_made"]["amount"], "400.00");
    }
    let batch = app.post("/v2/transactions:batch", &[], &json!({"transactions": [transaction]})).await.1;
    let result = &batch["results"][0];
    assert_eq!(result["outcome"], "OUTCOME_PENDING");

    let application = result["events"][0]["application_made"]["application"].as_str().expect("an id");
    let jiangsu = scene.cluster.acting_as(Caller::province("32"));
    scene.cluster.done(jiangsu.decline_application(application, DeclineReason::AccountBlocked)).await;
    let current = hers(&mut app, &format!("/v2/applications/{application}")).await;
    assert_eq!(current["application"]["reason_text"]["zh"], "个人账户已止付");
    scene.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_pages_of_the_feed_have_each_event_once() {
    let (scene, mut app, relation) = bound().await;
    let mut next = hers(&mut app, "/v2/events").await["next"].take();
    for _ in 0..3 {
        let result =
            app.post("/v2/transactions", &[], &set_quota(&scene, &relation)).await.1["result"].take();
        let index = result["index"].as_str().and_then(|index| index.parse::<u64>().ok()).expect("an index");
        let mut made = Vec::new();
        while let Some(from) =
            next.as_str().filter(|from| from.parse::<u64>().is_ok_and(|from| from <= index))
        {
            let mut page = hers(&mut app, &format!("/v2/events?from_index={from}")).await;
            let events = page["events"].as_array().expect("a list");
            made.extend(events.iter().map(|event| event["event"].clone()));
            next = page["next"].take();
        }
        assert_eq!(Value::from(made), result["events"]);
    }
    let (code, answer) = app.get("/v2/events?from_index=1000000000").await;
    assert_eq!((code, &answer["error"]["reason"]), (400, &json!("REASON_INDEX_IN_FUTURE")));
    scene.cluster.node.shutdown().await;
}
