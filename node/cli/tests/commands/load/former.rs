//! Exports that name a person's former document.

use super::{check_reasons, id};
use crate::program::{CommandOutput, Secured};
use serde_json::json;

impl Secured {
    async fn rename(&self, who: &str, rows: &str) -> CommandOutput {
        let table = format!("certno,insurance,area,status,原证件号码\n{rows}");
        self.load(who, "persons", "export.csv", table, &["--update", "--known-only"]).await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newborn_keeps_her_donor_under_her_new_document() {
    let secured = Secured::with_employees(1).await;
    secured.update("41", "TEST-2,390,410100,1,,\n", &[]).await.done("");
    secured.bind("32", "TEST-1", "TEST-2").await;

    let rows = "TEST-3,390,410100,停保,TEST-2\nTEST-4,390,410100,1,TEST-5\n";
    assert_eq!(
        secured.rename("41", rows).await.json(0)["changes"],
        json!({ "id_replaced": 1, "stopped": 1 })
    );
    let baby = secured.person("TEST-3").await;
    assert_eq!((baby.donors.len(), baby.former_ids), (1, vec![id("TEST-2")]));
    assert_eq!(secured.rename("41", rows).await.json(0)["changes"], json!({}));
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_end_of_the_former_record_ends_no_relation() {
    let secured = Secured::with_employees(1).await;
    secured.update("41", "TEST-2,390,410100,1,,\n", &[]).await.done("");
    secured.bind("32", "TEST-1", "TEST-2").await;

    let ended = "TEST-2,390,410100,terminated,\n";
    let both = secured.rename("41", &format!("{ended}TEST-3,390,410100,1,TEST-2\n")).await;
    assert_eq!(both.json(0)["changes"], json!({ "id_replaced": 1 }));
    assert_eq!(secured.rename("41", ended).await.json(3)["changes"], json!({}));
    assert_eq!(secured.person("TEST-3").await.donors.len(), 1);
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slip_in_the_new_row_lets_no_termination_through() {
    let secured = Secured::with_employees(1).await;
    secured.update("41", "TEST-2,390,410100,1,,\n", &[]).await.done("");
    secured.bind("32", "TEST-1", "TEST-2").await;
    let rows = "TEST-2,390,410100,terminated,\n4.10102E+17,390,410100,1,TEST-2\n";
    assert_eq!(secured.rename("41", rows).await.json(3)["changes"], json!({}));
    assert_eq!(secured.person("TEST-2").await.donors.len(), 1);

    for (status, changes) in [("normal", json!({"enrolled": 1})), ("terminated", json!({"stopped": 1}))] {
        let table = format!("cert_type,certno,insurance,area,status\n990201,TEST-Z1,390,410100,{status}\n");
        let report = secured.load("41", "persons", "export.csv", table, &["--update"]).await.json(0);
        assert_eq!(report["changes"], changes, "a birth certificate is followed by another document");
    }
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_doubtful_former_document_is_left_to_the_desk() {
    let secured = Secured::with_employees(1).await;
    let residents = "TEST-2,390,410100,1,,\nTEST-3,390,410100,1,,\nTEST-4,390,410100,1,,\n11010519491231002X,390,410100,1,,\n";
    secured.update("41", residents, &[]).await.done("");
    secured.rename("41", "TEST-5,390,410100,1,TEST-4\n").await.done("");

    for (who, rows, reasons) in [
        ("32", "TEST-8,310,320500,1,TEST-1\n", &["has a personal account"][..]),
        ("32", "TEST-8,390,320500,1,TEST-2\n", &["another agency"]),
        ("41", "TEST-8,390,410100,1,11010519491231002X\n", &["an identity number"]),
        ("41", "TEST-3,390,410100,1,TEST-2\n", &["has a record, too"]),
        ("41", "TEST-8,390,410100,1,TEST-4\n", &["already replaced"]),
        ("41", "TEST-4,390,410100,1,\n", &["free_id"]),
        ("41", "TEST-8,390,410100,死亡,TEST-2\n", &["would end"]),
        ("41", "TEST-8,390,410100,1,Z410000001\n", &["former_cert_type"]),
        ("41", "TEST-8,390,410100,1,TEST-2\nTEST-2,390,410100,1,\n", &["contradict"]),
        ("41", "TEST-8,390,410100,1,TEST-2\nTEST-9,390,410100,1,TEST-2\n", &["contradict", "contradict"]),
    ] {
        let report = secured.rename(who, rows).await.json(3);
        assert_eq!(report["changes"], json!({}), "{rows}");
        check_reasons(&report, reasons);
    }
    secured.cluster.node.shutdown().await;
}
