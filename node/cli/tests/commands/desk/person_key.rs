//! A desk turns no identity number into an id under a key that the ledger does not have.

use super::ledger::Ledger;
use super::process::PERSON_KEY;
use crate::program::run;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_notices_that_the_key_has_changed_and_does_not_start_with_the_old_one() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    let clerk = desk.browser("li");
    let identify = async || clerk.post("/desk/identify", json!({"number": "TEST-ID-1"})).await;
    ledger.secured.record_keys(&[PERSON_KEY, "the-next-key"]).await;
    identify().await.ok();
    ledger.secured.record_keys(&["the-next-key"]).await;
    let answer = identify().await;

    desk.kill();
    run(desk.command().into()).await.failed(8, "the pseudonymisation key is not the ledger's");
    answer.refused(409, "WRONG_PERSON_KEY");
}
