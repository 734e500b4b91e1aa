//! A setting is replaced as a whole, so its item rests on all its versions.

use super::ledger::Ledger;
use crate::family::SUZHOU;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_item_shows_what_it_replaces_and_fails_once_that_has_changed() {
    let ledger = Ledger::new().await;
    let desk = ledger.desk("32").await;
    let [maker, chief] = ["finance", "chief"].map(|login| desk.browser(login));
    let send = async |day: &str, flag: &str| {
        ledger
            .secured
            .run("32", &["send", "set-area-terms", "--area", SUZHOU, "--effective", day, flag])
            .await
            .done("")
            .err
    };
    assert_eq!(send("2099-03-01", "--terms-floor=2000").await, "--terms-floor: 0.00 → 2000.00\n");
    send("2099-05-01", "--terms-returns-late").await;

    let terms = json!({"floor": "2000.00", "pays_premiums": false});
    let april =
        json!({"set_area_terms": {"area": SUZHOU, "effective": "2099-04-01T00:00:00+08:00", "terms": terms}});
    let item = maker.prepare(april.clone()).await;
    let replacement = &item["replacement"];
    let mut expected = replacement["before"]["terms"].clone();
    assert_eq!(std::mem::replace(&mut expected["pays_premiums"], false.into()), true);
    assert_eq!(replacement["after"]["terms"], expected);
    assert_eq!(replacement["later"][0]["terms"]["returns_late"], true);

    send("2099-05-15", "--terms-floor=3000").await;
    chief.finish("approve", &item).await.in_state("outdated");
    chief.finish("approve", &maker.prepare(april).await).await.in_state("done");

    // The versions that were scheduled before it do not bring the old value back.
    let found = maker.post("/desk/settings/set_area_terms", json!({"area": SUZHOU})).await.ok();
    let last =
        &found["versions"].as_array().and_then(|versions| versions.last()).expect("a version")["terms"];
    assert_eq!(
        json!([last["floor"], last["returns_late"], last["pays_premiums"]]),
        json!(["3000.00", true, false])
    );
}
