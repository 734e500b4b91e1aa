//! Answers and the log as the API shows them, for the checks that all tests share.

use super::Log;
use client::{Decision, Entry, Outcome};
use ledger::{Answer, Transaction};
use node::wire;
use proto::v1;

fn decision(transaction: &Transaction, answer: &Answer) -> v1::Decision {
    v1::Decision {
        transaction: Some(wire::transaction_to_proto(transaction)),
        ..wire::decision_to_proto(transaction.caller, transaction.request, answer)
    }
}

/// An answer as a client sees it.
pub fn outcome(transaction: &Transaction, answer: &Answer) -> Outcome {
    Decision::from_proto(decision(transaction, answer)).expect("a well-formed answer").outcome
}

/// The entries of the log as a watch streams them: without repeated answers, and without entries that have no
/// others. Those that do not decode are left out, because the reference ledger reports them.
pub fn entries(log: &Log) -> Vec<Entry> {
    let entries = log.values().filter_map(|record| {
        let (_, transactions) = record.batch.content().ok()?;
        let decided = transactions.iter().zip(&record.answers).filter(|(_, answer)| !answer.repeated);
        let decisions: Vec<v1::Decision> =
            decided.map(|(transaction, answer)| decision(transaction, answer)).collect();
        let stamp = Some(wire::stamp_to_proto(ledger::Stamp(record.stamp)));
        let entry = v1::Entry { index: record.index, stamp, decisions, ..Default::default() };
        Some(Entry::from_proto(entry).expect("a well-formed entry"))
    });
    entries.filter(|entry| !entry.decisions.is_empty()).collect()
}
