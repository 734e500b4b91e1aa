//! `gongji catch-up`, and the nodes' refusal of a report that is too early.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, bind, populate, yuan};
use crate::program::Secured;
use client::Caller;
use std::time::Duration;

const REPORT: [&str; 4] = ["send", "report-caught-up", "--province", "32"];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_province_reports_only_when_its_book_agrees() {
    let old = Secured::new().await;
    let cluster = &old.cluster;
    populate(cluster, yuan("200.00")).await;
    bind(cluster, yuan("200.00")).await;
    let jiangsu = cluster.acting_as(Caller::province("32"));
    cluster.done(jiangsu.set_account_keeping("32", cluster.now() + Duration::from_secs(5), true)).await;
    cluster.later(Duration::from_secs(6));
    old.run("32", &["catch-up"]).await.failed(9, "never restored");
    old.save().await;

    let new = old.restore().await;
    let hospital = new.cluster.acting_as(Caller::institution(HOSPITAL));
    let index = new.cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("10.00"))).await.index.to_string();
    let book = new.path("book.csv");
    let catch_up = async |frozen: &str, as_of: &str| {
        std::fs::write(&book, format!("person,amount,spent\n{DAUGHTER},{frozen},-190\n")).expect("written");
        new.run("32", &["catch-up", "--book", &book, "--as-of", as_of]).await
    };
    new.run("32", &["catch-up"]).await.failed(8, "has not caught up yet");
    catch_up("190", "1").await.failed(8, "from before the restore");
    let differing = catch_up("200", &index).await;
    assert!(differing.code == 8 && differing.out.contains("[ ] book"), "{differing:?}");
    let by_hand = new.run("32", &REPORT).await;
    assert!(by_hand.code != 0 && by_hand.err.contains("gongji catch-up"), "{by_hand:?}");
    new.run("certs", &["status"]).await.done("after the restore: 32, 41");

    for _ in 0..2 {
        catch_up("190", &index).await.done("province 32 has caught up");
    }
    new.run("certs", &["status"]).await.done("after the restore: 41;");

    new.cluster.later(Duration::from_secs(1));
    new.run("32", &[&REPORT[..], &["--withdrawn"]].concat()).await.done("done at");
    assert!(new.run("32", &["catch-up"]).await.out.contains("[ ] book"));
    new.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_checklist_names_a_hospital_until_somebody_answers_for_the_bills() {
    let old = Secured::new().await;
    populate(&old.cluster, yuan("200.00")).await;
    old.save().await;
    let new = old.restore().await;
    new.issue("bridge", "bridge/41");

    let open = new.run("bridge", &["catch-up"]).await;
    assert!(open.code == 8 && open.out.contains(HOSPITAL), "{open:?}");
    new.run("bridge", &["catch-up", "--done", "bill"]).await.failed(2, "--done takes");
    new.run("bridge", &["catch-up", "--done", "bills"]).await.done("province 41 has caught up");
    new.run("41", &["send", "report-caught-up", "--province", "41", "--withdrawn"]).await.done("done at");
    new.run("bridge", &["catch-up"]).await.failed(8, "has not caught up yet");
    new.cluster.node.shutdown().await;
}
