//! Replays the history that each release has recorded with its own code. Every answer and every digest must
//! be the same, because nodes of two versions apply one log during an upgrade.
//!
//! `scripts/record-history.sh` records a release. A recorded history never changes: if it fails, correct the
//! contract.

mod cases;
mod history;
mod record;

use cases::{Case, cases_of};
use history::History;
use ledger::{Call, level};
use std::collections::{BTreeMap, BTreeSet};

/// The settings that came after the first rule level, with the level that has brought each.
const LATER_SETTINGS: &[(&str, u16)] =
    &[("policy.last_bill_days", level::DEATH_DATES), ("keeping.", level::EXTERNAL_ACCOUNTS)];

/// The histories of all releases in the changelog.
fn histories() -> Vec<History> {
    let headings =
        include_str!("../../../../CHANGELOG.md").lines().filter_map(|line| line.strip_prefix("## "));
    let histories: Vec<History> =
        headings.filter(|version| !version.contains("unreleased")).map(History::read).collect();
    assert!(histories.len() >= 4, "the changelog's releases were not found");
    histories
}

#[test]
fn every_answer_and_digest_of_a_release_stays() {
    let mut differences = Vec::new();
    for history in histories() {
        for log in &history.logs {
            differences.extend(log.replay(&history.version, |_, _, _| {}).err());
        }
    }
    assert!(differences.is_empty(), "{} logs differ:\n{}", differences.len(), differences.join("\n"));
}

#[test]
fn each_history_has_every_level_transaction_type_refusal_and_setting_of_its_release() {
    for history in histories() {
        let mut cases = BTreeSet::new();
        for log in &history.logs {
            log.replay(&history.version, |state, transactions, answers| {
                cases.extend(cases_of(state, transactions, answers));
            })
            .unwrap_or_else(|difference| panic!("{difference}"));
        }
        assert_eq!(missing(&history, &cases), [""; 0], "the history of {} lacks these", history.version);
    }
}

/// What a release has, and its history does not reach. A setting must have been in force with two values.
fn missing(history: &History, cases: &BTreeSet<Case>) -> Vec<String> {
    let catalogue = &history.catalogue;
    let levels = (level::GENESIS..=catalogue.latest_level).map(Case::Level);
    let transaction_types =
        Call::NAMES[..catalogue.transaction_types as usize].iter().map(|payload| Case::Done(payload));
    let refusals = catalogue.refusals.iter().map(|refusal| Case::Refusal(*refusal));
    let unreached = levels.chain(transaction_types).chain(refusals).filter(|case| !cases.contains(case));

    let mut value_counts: BTreeMap<&str, usize> = BTreeMap::new();
    for case in cases {
        if let Case::Setting { name, .. } = case {
            *value_counts.entry(name).or_default() += 1;
        }
    }
    let is_later = |name: &str| {
        LATER_SETTINGS
            .iter()
            .any(|(prefix, level)| name.starts_with(prefix) && *level > catalogue.latest_level)
    };
    value_counts.retain(|name, count| *count < 2 && !is_later(name));
    unreached.map(|case| format!("{case:?}")).chain(value_counts.into_keys().map(str::to_owned)).collect()
}
