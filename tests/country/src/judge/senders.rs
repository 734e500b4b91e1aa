//! Checks that every decision names a sender whose job it was, and that a restored cluster knows the same.

use super::desks::{compare_decisions, decision_id};
use crate::country::Country;
use crate::deployment::ledger::Ledger;
use crate::deployment::programs::Invocation;
use crate::money::{items, text};
use serde_json::Value;
use std::collections::BTreeMap;
use tests::program;

/// The sender of each decision, by the decision's id.
type Senders = BTreeMap<String, Value>;

/// Checks all decisions so far, and returns their senders.
pub async fn compare_senders(country: &Country) -> Senders {
    let ledger = &country.ledger;
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("journal.jsonl").display().to_string();
    as_auditor(ledger, &ledger.addresses.join(","), &["ledger", "export", "--out", &file])
        .run(&country.clock)
        .await;
    let export = std::fs::read_to_string(file).expect("the export");
    let lines: Vec<Value> = export.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    // The nodes themselves begin the ledger, in an entry before its rules have senders.
    let genesis = &lines[0]["index"];
    let mut exported = Senders::new();
    for line in lines.iter().filter(|line| line["check"].is_null() && line["index"] != *genesis) {
        let name = line["sender"]["name"].as_str().unwrap_or_else(|| panic!("no sender in {line}"));
        let is_premium = name.starts_with("gateway/") && line["transaction"]["revise_bill"].is_object();
        assert!(is_premium || is_job_of(name, text(&line["caller"])), "the wrong sender in {line}");
        assert!(
            line["sender"]["serial"].is_string() || name.starts_with("node/"),
            "no certificate in {line}"
        );
        exported.insert(decision_id(line), line["sender"].clone());
    }
    compare_decisions(country, &lines);
    exported
}

pub async fn compare_restored_senders(country: &Country, exported: &Senders) {
    let ledger = &country.ledger;
    let mut by_name: BTreeMap<&str, Vec<(&String, &Value)>> = BTreeMap::new();
    for (decision, sender) in exported {
        by_name.entry(text(&sender["name"])).or_default().push((decision, sender));
    }
    for (name, decisions) in by_name {
        let query = ["query", "decisions", "--name", name, "--rows", "1000000", "-o", "json"];
        let listed = as_auditor(ledger, &ledger.addresses[0], &query).run(&country.clock).await;
        let listed: Value = serde_json::from_str(&listed).expect("JSON");
        let listed: BTreeMap<&str, &Value> =
            items(&listed["decisions"]).iter().map(|row| (text(&row["decision"]), &row["sender"])).collect();
        for (decision, sender) in decisions {
            let found = listed.get(decision.as_str());
            let found = found.unwrap_or_else(|| panic!("the restored cluster lacks {decision} of {name}"));
            assert_eq!(
                found["serial"],
                sender["serial"].as_str().unwrap_or_default(),
                "{decision} of {name}"
            );
        }
    }
    eprintln!("the restored cluster knows the senders of {} decisions", exported.len());
}

fn as_auditor(ledger: &Ledger, nodes: &str, words: &[&str]) -> Invocation {
    let certs = ledger.certificates.folder_of("auditor").display().to_string();
    Invocation::new(program::gongji(), &[]).and(words).and(&["--certs", &certs, "--addr", nodes])
}

/// True if the holder of a name has the job of sending for a caller. No clerk and no bridge pays for a
/// hospital.
fn is_job_of(name: &str, caller: &str) -> bool {
    let kinds: &[&str] = match caller.split(':').next() {
        Some("institution") => &["gateway", "institution"],
        Some("person") => &["platform"],
        Some("node") => &["node"],
        _ => &["staff", "bridge", "loader", "agency"],
    };
    name.split('/').next().is_some_and(|kind| kinds.contains(&kind))
}
