//! `gongji accounts`, with a province's certificate.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, bind, populate, yuan};
use crate::program::Secured;
use client::{Caller, Insurance};
use serde_json::{Value, json};
use std::fs;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_book_is_compared_as_of_its_index_and_every_difference_is_named() {
    let secured = Secured::new().await;
    let cluster = &secured.cluster;
    populate(cluster, yuan("500.00")).await;
    bind(cluster, yuan("200.00")).await;
    let index = cluster.index().to_string();
    let list = secured.run("32", &["accounts", "list"]).await.done("");
    let head = "person,area,available,reserved,held,total,credited,debited";
    assert_eq!(list.out, format!("{head}\n{DAUGHTER},320500,300.00,200.00,0.00,500.00,500.00,0.00\n"));
    secured.run("41", &["accounts", "list", "--province", "32"]).await.failed(7, "");

    // The ledger goes on: a payment in Henan, a refund, and a new account.
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("98.60"))).await;
    cluster.done(hospital.refund(&paid.settled().expect("a payment").payment).only(yuan("8.60"))).await;
    let new = DAUGHTER.replace("6f", "7f");
    let stranger = DAUGHTER.replace("6f", "8f");
    cluster.done(suzhou.enrol_person(&new, Insurance::Employee, SUZHOU)).await;
    cluster.done(suzhou.credit_account(&new, yuan("7.00"), "2026-10")).await;
    secured.run("320500", &["accounts", "sum"]).await.done("417.00").done("as of index");

    let book = secured.path("book.csv");
    fs::write(&book, format!("person,amount\n{DAUGHTER},500\n")).expect("written");
    let compare = ["accounts", "compare", "--theirs", &book];
    secured.run("32", &[&compare[..], &["--as-of", &index]].concat()).await.done("the books agree");
    secured.run("32", &[&compare[..], &["--as-of", "999999"]].concat()).await.failed(2, "not decided yet");

    fs::write(&book, format!("person,amount\n{DAUGHTER},500\n{stranger},3\n{DAUGHTER},410\nTEST-1,1\n"))
        .expect("written");
    let output = secured.run("32", &[&compare[..], &["-o", "json"]].concat()).await;
    let mut lines: Vec<Value> =
        output.out.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let sums = lines.pop().expect("the sums")["sums"].clone();
    let named = lines.iter().map(|line| json!([line["difference"], line["line"], line["ledger"]]));
    let expected = json!([
        ["unreadable", 5, null],
        ["other_amount", 2, "410.00"],
        ["twice", 4, "410.00"],
        ["not_in_book", null, "7.00"],
        ["not_in_ledger", 3, null]
    ]);
    assert_eq!((output.code, named.collect::<Value>()), (8, expected), "{output:?}");
    assert_eq!((&sums["book"]["amount"], &sums["book_minus_ledger"]), (&json!("914.00"), &json!("497.00")));
    let output = secured.run("32", &compare).await;
    assert!(
        output.out.contains(&format!("line 2: other amount: {DAUGHTER}, book 500.00, ledger 410.00")),
        "{output:?}"
    );
    secured.cluster.node.shutdown().await;
}
