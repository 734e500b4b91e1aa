//! Commands refuse a pseudonymisation key that the ledger does not have.

use super::{KEY, PERSONS};
use crate::person::write_key;
use crate::program::{CommandOutput, Secured, command};
use gateway::PersonKey;
use std::fs::{self, File};

const NEW_KEY: &str = "a-key-that-is-too-long-to-be-guessed";

impl Secured {
    /// Runs a command of Jiangsu with a key, and with the number `TEST-1` on its standard input.
    async fn with_key(&self, key: &str, words: &[&str]) -> CommandOutput {
        fs::write(self.path("number"), "TEST-1\n").expect("written");
        let mut command = command(words);
        command.args([
            "--person-key",
            key,
            "--certs",
            "32",
            "--addr",
            &self.cluster.node.api_address().to_string(),
        ]);
        command.current_dir(self.dir.path()).stdin(File::open(self.path("number")).expect("a file"));
        let output = command.output().await.expect("it runs");
        let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).expect("UTF-8"));
        CommandOutput { code: output.status.code().expect("no signal ended it"), out, err }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_from_a_rehearsal_is_refused_before_anything_changes() {
    let secured = Secured::with_employees(1).await;
    write_key(secured.path("rehearsal"), "another-key");
    let table = "certno,insurance,area,status,balance\nTEST-1,310,320500,死亡,5\nTEST-2,310,320500,1,5\n";
    fs::write(secured.path("t.csv"), table).expect("written");
    for words in [
        &["load", "persons", "t.csv", "--ids-out", "ids.csv"][..],
        &["load", "persons", "t.csv", "--update"],
        &["load", "persons", "t.csv", "--update", "--known-only"],
        &["load", "balances", "t.csv"],
        &["accounts", "compare", "--theirs", "t.csv"],
        &["query", "overview"],
    ] {
        secured.with_key("rehearsal", words).await.failed(8, "the pseudonymisation key is not the ledger's");
    }
    let stranger = PersonKey::new("another-key").person("01", "TEST-2");
    assert!(secured.cluster.client.person(stranger).await.is_err());
    assert!(!secured.dir.path().join("ids.csv").exists());
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_ledger_without_a_key_names_the_step() {
    let secured = Secured::new().await;
    write_key(secured.path("key"), KEY);
    secured.load("32", "persons", "p.csv", PERSONS, &[]).await.failed(8, "gongji scheme key FILE");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_keys_work_while_the_key_is_changed() {
    let secured = Secured::with_employees(1).await;
    write_key(secured.path("new"), NEW_KEY);
    let change = async |new: &str| {
        secured
            .with_key(
                "key",
                &["person", "change-key", "--new-key", new, "--province", "32", "--case-number", "K-1"],
            )
            .await
    };
    let update = async |key: &str, status: &str| {
        fs::write(secured.path("e.csv"), format!("certno,status\nTEST-1,{status}\n")).expect("written");
        secured.with_key(key, &["load", "persons", "e.csv", "--update", "--known-only"]).await
    };
    change("key").await.failed(2, "short enough to be guessed");
    change("new").await.failed(8, "gongji scheme key OLD NEW");

    secured.record_keys(&[KEY, NEW_KEY]).await;
    fs::write(secured.path("ids.jsonl"), change("new").await.done("replace_id").out).expect("written");
    secured.run("32", &["submit", "--file", &secured.path("ids.jsonl")]).await.done("OUTCOME_DONE");
    assert_eq!(secured.person("TEST-1").await.person, PersonKey::new(NEW_KEY).person("01", "TEST-1"));
    for (key, status) in [("key", "Stopped"), ("new", "Arrears")] {
        update(key, status).await.done("");
        assert_eq!(secured.facts("TEST-1").await, format!("310 320500 {status}"));
    }

    secured.record_keys(&[NEW_KEY]).await;
    update("key", "normal").await.failed(8, "is not the ledger's");
    update("new", "normal").await.done("");
    secured.cluster.node.shutdown().await;
}
