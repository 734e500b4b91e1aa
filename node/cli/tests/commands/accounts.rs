//! `gongji accounts`, with a province's certificate.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, bind, populate, yuan};
use crate::program::Secured;
use client::{Caller, DebitReason, Insurance, Kinship};
use serde_json::{Value, json};
use std::fs;
use std::time::Duration;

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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_book_that_has_spent_too_much_differs_although_it_has_frozen_the_right_amount() {
    let secured = Secured::new().await;
    let cluster = &secured.cluster;
    populate(cluster, yuan("0.01")).await;
    let jiangsu = cluster.acting_as(Caller::province("32"));
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    cluster.done(jiangsu.debit_available(DAUGHTER, DebitReason::Correction, "TH-1")).await;
    cluster.done(jiangsu.set_account_keeping("32", cluster.now() + Duration::from_secs(30), true)).await;
    cluster.later(Duration::from_secs(60));
    let bound = cluster.done(jiangsu.import_relation(DAUGHTER, FATHER, Kinship::Parent, "2025-03-01")).await;
    cluster.done(jiangsu.fund_quota(bound.relation().expect("a relation"), yuan("200.00"), "DJ-1")).await;
    let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("98.60"))).await;
    let index = cluster.index().to_string();

    // The ledger goes on with a refund.
    cluster.done(hospital.refund(&paid.settled().expect("a payment").payment).only(yuan("8.60"))).await;
    let book = secured.path("book.csv");
    let compare = ["accounts", "compare", "--theirs", &book];
    let compare_then = [&compare[..], &["--as-of", &index]].concat();

    fs::write(&book, format!("person,amount\n{DAUGHTER},101.40\n")).expect("written");
    secured.run("32", &compare_then).await.failed(2, "the file has no column spent");
    fs::write(&book, format!("person,amount,spent\n{DAUGHTER},101.40,98.60\n")).expect("written");
    let output = secured.run("32", &compare_then).await.done("the books agree");
    assert!(!output.err.contains("only frozen money"), "{output:?}");
    let output = secured.run("320500", &compare_then).await.done("the books agree");
    assert!(output.err.contains("only frozen money was compared"), "{output:?}");

    let stranger = DAUGHTER.replace("6f", "7f");
    fs::write(&book, format!("person,amount,spent\n{DAUGHTER},110,188.60\n{stranger},0,-1\n"))
        .expect("written");
    let output = secured.run("32", &compare).await;
    let lines: Vec<_> = output.out.lines().take(2).collect();
    let expected = [
        format!("line 2: other amount spent: {DAUGHTER}, book 188.60, ledger 90.00"),
        format!("line 3: other amount spent: {stranger}, book -1.00, ledger 0.00"),
    ];
    assert!(output.code == 8 && lines == expected, "{output:?}");
    let foreign = ["accounts", "compare", "--province", "32", "--theirs", &book];
    secured.run("41", &foreign).await.failed(7, "");
    secured.cluster.node.shutdown().await;
}
