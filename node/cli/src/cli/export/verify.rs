//! `gongji ledger verify`: checks the signatures of the senders in an export, without any network.

use super::line::{ExportLine, malformed, read, verify_export_by_caller};
use crate::cli_error::{CliError, Exit};
use crate::json;
use client::Caller;
use client::proof::tree::TreeHash;
use client::proof::{check_seal, may_sign_call, transaction_hash};
use client::trust::{Authorities, Holder, ledger_of};
use node::wire::json::Malformed;
use program::i18n::translate;
use prost_types::Timestamp;
use proto::Text;
use proto::v1;
use std::collections::{BTreeMap, HashSet};
use std::path::Path;
use std::time::SystemTime;

/// The most transactions without a valid signature that are listed.
const MAX_LISTED_PROBLEMS: usize = 20;

struct SignedMessage {
    signer: Holder,
    hashes: HashSet<TreeHash>,
}

#[derive(Default)]
struct Report {
    transactions: u64,
    /// The number of transactions that each system has signed.
    by_signer: BTreeMap<String, u64>,
    /// The transactions without a valid signature, and the problems.
    problems: Vec<String>,
    unsigned: u64,
}

/// Verifies the sender signatures in an export.
struct Verifier {
    authorities: Authorities,
    ledger: String,
    /// The log index of the last line.
    index: String,
    /// The signed messages from which that log entry was built.
    messages: Vec<SignedMessage>,
    /// True for the genesis entry, which the nodes have sent themselves.
    is_genesis: bool,
    report: Report,
}

impl Verifier {
    fn open(folder: &Path) -> Result<Verifier, CliError> {
        let authorities = Authorities::open(folder)?;
        let path = folder.join("ca.crt");
        let ledger = std::fs::read_to_string(&path).map_err(|error| Text::of(&error));
        let ledger = ledger.and_then(|pem| ledger_of(&pem)).map_err(|error| {
            CliError::usage(tr!("{} names no ledger", path.display())).because(translate(&error))
        })?;
        let index = String::new();
        let messages = Vec::new();
        let report = Report::default();
        Ok(Verifier { authorities, ledger, index, messages, is_genesis: false, report })
    }

    fn check(&mut self, line: ExportLine) -> Result<(), Malformed> {
        if self.index != line.index {
            self.is_genesis = line.transaction.get("genesis").is_some() && line.outcome == "OUTCOME_DONE";
            self.index = line.index;
            self.messages = Vec::new();
        }
        let time = line.stamp.parse::<Timestamp>().ok();
        let time = time.and_then(|time| SystemTime::try_from(time).ok()).ok_or_else(|| malformed("stamp"))?;
        let place = format!("{}-{}", self.index, line.place);
        for seal in &line.seals {
            let seal: v1::Seal = json::read(&seal.to_string())?;
            let hashes = seal.hashes.as_chunks::<32>().0;
            match check_seal(&seal, hashes, &self.authorities, &self.ledger, time) {
                Ok(signer) => {
                    self.messages.push(SignedMessage { signer, hashes: hashes.iter().copied().collect() });
                }
                Err(refused) => self.report.problems.push(tr!(
                    "{place}: a signature is refused: {refused}",
                    place,
                    refused
                )),
            }
        }
        let transaction: v1::Transaction = json::read(&line.transaction.to_string())?;
        let caller =
            Caller::from_proto(transaction.caller.clone()).ok_or_else(|| malformed("transaction.caller"))?;
        if caller == Caller::Node || self.is_genesis {
            return Ok(());
        }
        self.report.transactions += 1;
        let hash = transaction_hash(&transaction);
        let message = self.messages.iter().find(|message| message.hashes.contains(&hash));
        let call = transaction.call.as_ref().ok_or_else(|| malformed("transaction"))?;
        match message {
            Some(SignedMessage { signer, .. }) if may_sign_call(&signer.names, &caller, call) => {
                *self.report.by_signer.entry(signer.names[0].to_string()).or_default() += 1;
            }
            unsigned => {
                self.report.unsigned += 1;
                self.report.problems.push(match unsigned.map(|message| &message.signer.names[0]) {
                    Some(name) => tr!("{place}: signed by {name}, who may not send it", place, name),
                    None => tr!("{place}: not signed by its sender", place),
                });
            }
        }
        self.report.problems.truncate(MAX_LISTED_PROBLEMS);
        Ok(())
    }
}

pub fn run(file: &Path, certs: &Path) -> Result<Exit, CliError> {
    let mut verifier = Verifier::open(certs)?;
    verify_export_by_caller(file)?;
    read(file, |line| verifier.check(line))?;
    let Report { transactions, by_signer, problems, unsigned } = verifier.report;
    for (signer, count) in &by_signer {
        println!("{count:>12}  {}", tr!("signed by {signer}", signer));
    }
    if problems.is_empty() {
        println!("{transactions:>12}  {}", tr!("transactions, all signed by their senders"));
        return Ok(Exit::Done);
    }
    let message = tr!(
        "{unsigned} of {transactions} transactions have no valid signature of their sender",
        unsigned,
        transactions
    );
    Err(CliError::new(Exit::Differs, message).because(problems.join("\n")))
}
