//! `gongji feed`, with a province's certificate.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, bind, populate, yuan};
use crate::program::{Secured, spawn, wait_until};
use client::Caller;
use std::fs;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_gets_every_event_once_through_a_kill() {
    let secured = Secured::new().await;
    let cluster = &secured.cluster;
    populate(cluster, yuan("500.00")).await;
    bind(cluster, yuan("200.00")).await;
    let pay = async |amount| {
        cluster
            .done(cluster.acting_as(Caller::institution(HOSPITAL)).settle(FATHER, HOSPITAL, yuan(amount)))
            .await
    };
    let file = secured.path("feed.csv");
    let address = cluster.node.api_address().to_string();
    let certs = secured.path("32");
    let read = || fs::read_to_string(&file).unwrap_or_default();
    let feed = ["feed", "-o", "csv", "--out", &file];
    secured.run("32", &feed).await.done("");

    let mut following = spawn(&[&feed[..], &["--follow", "--addr", &address, "--certs", &certs]].concat());
    pay("98.60").await;
    wait_until("the payment is in the file", async || {
        read().contains(&format!("{DAUGHTER},320500,spent,98.60"))
    })
    .await;
    secured.run("32", &feed).await.failed(2, "another gongji feed");
    following.kill().await.expect("killed");
    fs::write(&file, read() + "17-0-0,half a ro").expect("written");
    pay("1.40").await;
    secured.run("32", &feed).await.done("");
    assert_eq!(read(), secured.run("32", &["feed", "-o", "csv"]).await.done("spent,1.40").out);

    let last = pay("2.00").await.index.to_string();
    let event = secured.run("32", &["feed", "--from", &last]).await.json(0);
    assert_eq!(event["postings"][0]["kind"], "POSTING_KIND_SPENT", "{event}");
    secured.run("41", &feed).await.failed(8, "another cluster or certificate");
    fs::write(&file, "notes").expect("written");
    secured.run("32", &feed).await.failed(8, "changed, moved or cut off");
    fs::remove_file(format!("{file}.cursor")).expect("removed");
    secured.run("32", &feed).await.failed(2, "already exists");
    assert_eq!(read(), "notes");
    secured.cluster.node.shutdown().await;
}
