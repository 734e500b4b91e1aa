//! The certificate of a loader loads and compares, and does nothing else. `docs/reference/rights.md` has all
//! its transaction types and methods.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, populate, yuan};
use crate::program::{CommandOutput, Secured};
use client::{Caller, DebitReason, InsuranceStatus, Side};
use std::fs;
use std::time::Duration;

/// The exit code for a certificate that lacks a right.
const NOT_ALLOWED: i32 = 7;

impl Secured {
    /// A family whose accounts the ledger keeps, and a loader's certificate in the folder `loader`.
    async fn with_loader(office: &str) -> Secured {
        let secured = Secured::new().await;
        populate(&secured.cluster, yuan("0.01")).await;
        secured.issue("loader", &format!("loader/{office}"));
        secured
    }

    /// Runs a command of the loader, with the path of a new file as its last word.
    async fn with_table(&self, words: &[&str], table: &str) -> CommandOutput {
        let file = self.path(&format!("{}.csv", self.cluster.index()));
        fs::write(&file, table).expect("written");
        self.run("loader", &[words, &[&file]].concat()).await
    }
}

fn binding(donor: &str) -> String {
    format!("donor,beneficiary,kinship,since,quota\n{donor},{FATHER},parent,2025-03-01,200.00\n")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_loader_loads_every_table_and_compares_the_book() {
    for office in ["32", SUZHOU] {
        let secured = Secured::with_loader(office).await;
        let client = &secured.cluster.client;
        let son = DAUGHTER.replace("6f", "7f");
        let persons = format!("person,insurance,area\n{son},310,{SUZHOU}\n");
        secured.with_table(&["load", "persons"], &persons).await.done("");
        secured.with_table(&["load", "balances"], &format!("person,balance\n{son},500.00\n")).await.done("");
        secured.with_table(&["load", "bindings"], &binding(&son)).await.done("");
        if office == "32" {
            let institutions = format!("institution,area\nH32050000009,{SUZHOU}\n");
            secured.with_table(&["load", "institutions"], &institutions).await.done("");
            client.institution("H32050000009").await.expect("an institution");
        }
        secured.run("loader", &["accounts", "list"]).await.done(&format!("{son},{SUZHOU},300.00,200.00"));
        secured.run("loader", &["accounts", "sum"]).await.done("500.01");
        let book = format!("person,amount\n{son},500.00\n{DAUGHTER},0.01\n");
        secured.with_table(&["accounts", "compare", "--theirs"], &book).await.done("the books agree");

        let stopped = format!("person,status\n{son},stopped\n");
        secured.with_table(&["load", "persons", "--update"], &stopped).await.done("");
        assert_eq!(client.person(&son).await.expect("a person").value.status(), InsuranceStatus::Stopped);
        let failure = ["send", "report-export", "--written-at", "now", "--table", "book", "--failed"];
        secured.run("loader", &failure).await.done("");
        secured.run("loader", &["status"]).await.done("FAILED");
        secured.cluster.node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_loader_funds_imported_quotas_and_compares_an_earlier_book() {
    let secured = Secured::with_loader("32").await;
    let cluster = &secured.cluster;
    let jiangsu = cluster.acting_as(Caller::province("32"));
    cluster.done(jiangsu.debit_available(DAUGHTER, DebitReason::Correction, "TH-1")).await;
    cluster.done(jiangsu.set_account_keeping("32", cluster.now() + Duration::from_secs(30), true)).await;
    cluster.later(Duration::from_secs(60));
    // Any transaction moves ledger time past the changeover.
    cluster.done(cluster.national().register_area("321000")).await;
    secured.with_table(&["load", "bindings"], &binding(DAUGHTER)).await.done("");
    let relations = cluster.client.relations(DAUGHTER, Side::Donor).all().await.expect("a list");
    assert_eq!(relations[0].unused, "200.00");

    // Only the bridge says that the book has frozen the quota.
    let covered = ["send", "set-coverage", "--person", DAUGHTER, "--covered", "true"];
    secured.run("loader", &covered).await.failed(NOT_ALLOWED, "");
    secured.run("32", &covered).await.done("");
    let index = cluster.index().to_string();
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("98.60"))).await;
    let book = format!("person,amount,spent\n{DAUGHTER},200.00,0.00\n");
    let compare_then = ["accounts", "compare", "--as-of", &index, "--theirs"];
    secured.with_table(&compare_then, &book).await.done("the books agree");
    assert_eq!(secured.with_table(&["accounts", "compare", "--theirs"], &book).await.code, 8);

    let payment = &paid.settled().expect("a payment").payment;
    for words in [
        &["query", "payment", payment][..],
        &["accounts", "list", "--province", "41"],
        &["send", "set-quota", "--relation", &relations[0].relation, "--amount", "1.00"],
        &[
            "send",
            "fund-quota",
            "--relation",
            &relations[0].relation,
            "--amount",
            "1.00",
            "--reference",
            "DJ-2",
        ],
        &["send", "register-death", "--person", FATHER, "--caller", "province:41"],
    ] {
        secured.run("loader", words).await.failed(NOT_ALLOWED, "");
    }
    secured.cluster.node.shutdown().await;
}
