//! `gongji ledger import`: creates a new cluster with the ledger of an export.
//!
//! Every transaction is replayed at its original log position and time, so all ids stay the same. Each
//! outcome must match the export.

use super::chain::{self, ChainedExport};
use super::line::{ExportLine, LineError, malformed, read};
use crate::cli::restore::FirstNode;
use crate::cli_error::{CliError, Exit, OfflineError, from_fault};
use crate::json;
use crate::show;
use ledger::{Answer, Outcome, RequestId, Sender, Senders, Stamp, Transaction};
use node::offline::backup::{Restore, create};
use node::state::batch::{Batch, SignedTransactions};
use node::state::{Entry, LogId, State};
use node::wire;
use node::wire::json::Malformed;
use program::require_owner;
use prost_types::Timestamp;
use proto::v1;
use serde_json::{Value, json};
use std::path::PathBuf;

pub fn run(files: &[PathBuf], first: &FirstNode) -> Result<Exit, CliError> {
    require_owner(&first.data_dir)?;
    let exports = chain::check(files)?;
    let last = exports.last().ok_or_else(|| CliError::usage(tr!("there is no export")))?;
    for ChainedExport { file, valid_until, until, .. } in &exports {
        if valid_until < until {
            show::warning(tr!(
                "{file}: the ledger was restored to log index {kept}, so later entries are left out",
                file.display(),
                valid_until
            ));
        }
    }
    let new_cluster = create(&first.founder(), |state| -> Result<LogId, OfflineError> {
        let mut import = Import::new(state);
        for export in &exports {
            read(export.file, |line| import.add_line(line, export.valid_until))?;
        }
        import.decide()?;
        let mut earlier: Vec<Restore> = exports.iter().filter_map(|export| export.restore).collect();
        earlier.dedup();
        Restore::write_earlier_restores(&earlier, &first.data_dir).map_err(from_fault)?;
        // The last entries of an export may have no lines.
        Ok(LogId { index: last.until, ..import.log() })
    })?;
    let last = &last.check;
    show::line(tr!("imported the ledger of cluster {} up to log index {}", last.cluster, new_cluster.index));
    show::line(tr!("  every transaction had the same outcome as in the export"));
    if new_cluster.digest == last.digest {
        show::line(tr!("  the digest is that of the export, too"));
    }
    first.print(&new_cluster);
    Ok(Exit::Done)
}

struct Import<'a> {
    state: &'a State,
    /// The log index of the entry whose lines are being read.
    index: u64,
    stamp: Stamp,
    /// The transactions of that entry.
    transactions: Vec<Transaction>,
    senders: Senders,
    /// Their lines, without the transactions.
    lines: Vec<ExportLine>,
    /// The last successful transaction.
    last_done: Option<Transaction>,
}

impl Import<'_> {
    fn new(state: &State) -> Import<'_> {
        let transactions = Vec::new();
        let lines = Vec::new();
        Import {
            state,
            index: 0,
            stamp: Stamp(0),
            transactions,
            senders: Senders::default(),
            lines,
            last_done: None,
        }
    }

    /// The position of the entry. The first node of the new cluster has a higher term.
    fn log(&self) -> LogId {
        LogId { term: 0, node: 0, index: self.index }
    }

    /// Adds a line, unless its index is after `last`.
    fn add_line(&mut self, mut line: ExportLine, last: u64) -> Result<(), LineError> {
        let index: u64 = line.index.parse().map_err(|_| malformed("index"))?;
        if index > last {
            return Ok(());
        }
        if index != self.index {
            self.decide()?;
            self.index = index;
        }
        let time = line.stamp.parse::<Timestamp>().ok();
        let time = time.and_then(|time| wire::stamp_from_proto("stamp", &time).ok());
        self.stamp = time.ok_or_else(|| malformed("stamp"))?;
        let transaction: v1::Transaction = json::read(&line.transaction.take().to_string())?;
        let transaction = wire::transaction_from_proto(&transaction).map_err(|error| Malformed {
            field: format!("transaction.{}", error.field),
            problem: error.problem,
        })?;
        // An export omits duplicate requests, but they occupied places in the entry. Fill those places with
        // duplicates of the last successful transaction, which have no effect either.
        while self.transactions.len() < line.place as usize {
            self.transactions.push(self.last_done.clone().ok_or_else(|| malformed("place"))?);
            self.senders.push(1, None);
        }
        self.senders.push(1, sender(&line.sender)?);
        if line.outcome == "OUTCOME_DONE" {
            self.last_done = Some(transaction.clone());
        }
        self.transactions.push(transaction);
        self.lines.push(line);
        Ok(())
    }

    /// Decides the transactions of the entry, and compares their outcomes with the export.
    fn decide(&mut self) -> Result<(), CliError> {
        if self.lines.is_empty() {
            return Ok(());
        }
        let mut content = SignedTransactions::from(std::mem::take(&mut self.transactions));
        let senders = std::mem::take(&mut self.senders);
        // Entries written before senders were recorded must keep their old encoding.
        if senders.runs().any(|(_, sender)| sender.is_some()) {
            content.senders = senders;
        }
        let batch = Some(Batch::new(self.stamp, content));
        let answers =
            self.state.apply(Entry { log: self.log(), membership: None, batch }).map_err(from_fault)?;
        for line in std::mem::take(&mut self.lines) {
            let actual = outcome_json(&answers[line.place as usize]);
            let expected = json!({ "outcome": line.outcome, "events": line.events.unwrap_or_default() });
            if !contains_all(&actual, &expected) {
                let message = tr!("this version decides {}-{} in another way", self.index, line.place);
                return Err(CliError::new(Exit::Differs, message)
                    .because(tr!("in the export: {then}", expected))
                    .because(tr!("now: {now}", actual))
                    .next(tr!("use the version that wrote the export")));
            }
        }
        Ok(())
    }
}

fn sender(field: &Value) -> Result<Option<Sender>, Malformed> {
    if field.is_null() {
        return Ok(None);
    }
    let sender = json::read(&field.to_string()).ok().and_then(|sender| wire::sender_from_proto(&sender).ok());
    sender.map(Some).ok_or_else(|| malformed("sender"))
}

/// An outcome in the form of the export. A refusal changes nothing, so its reason does not matter.
fn outcome_json(answer: &Answer) -> Value {
    let result = wire::answer_to_proto(RequestId([0; 16]), answer);
    let outcome = if matches!(answer.outcome, Outcome::Done(_)) { "OUTCOME_DONE" } else { "OUTCOME_REFUSED" };
    json!({ "outcome": outcome, "events": result.events.iter().map(json::to_json_without_defaults).collect::<Vec<_>>() })
}

/// True if everything in `expected` is also in `actual`. Events may have gained fields since the export.
fn contains_all(actual: &Value, expected: &Value) -> bool {
    match (actual, expected) {
        // Exports of early versions name a skipped relation without the reason.
        (Value::Object(actual), Value::String(relation)) => actual.get("relation") == Some(&json!(relation)),
        (Value::Object(actual), Value::Object(expected)) => expected
            .iter()
            .all(|(name, expected)| actual.get(name).is_some_and(|actual| contains_all(actual, expected))),
        (Value::Array(actual), Value::Array(expected)) => {
            actual.len() == expected.len()
                && actual.iter().zip(expected).all(|(actual, expected)| contains_all(actual, expected))
        }
        _ => actual == expected,
    }
}
