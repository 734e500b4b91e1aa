//! The file with a release's history: a [`History`] in the ledger's encoding, compressed with zstd.

use ledger::codec::{decode, encode};
use ledger::{Answer, At, Refusal, Senders, Stamp, State, Transaction, apply_with_senders, level};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

#[derive(Serialize, Deserialize)]
pub struct History {
    pub version: String,
    pub catalogue: Catalogue,
    pub logs: Vec<Log>,
}

/// What a release has, by its own lists.
#[derive(Serialize, Deserialize)]
pub struct Catalogue {
    pub latest_level: u16,
    /// The number of its transaction types. Later ones come after them.
    pub transaction_types: u32,
    pub refusals: Vec<Refusal>,
}

/// The entries of one ledger, from its beginning.
#[derive(Serialize, Deserialize)]
pub struct Log {
    pub name: String,
    /// Each entry with the first bytes of the digest after it. Digests are chained, so a difference shows in
    /// all later ones.
    pub entries: Vec<(Entry, [u8; 4])>,
}

/// A log entry with its answers, in the bytes that the release has encoded.
#[derive(Clone, Serialize, Deserialize)]
pub struct Entry {
    index: u64,
    stamp: Stamp,
    transactions: Vec<u8>,
    /// Empty in a release without senders.
    senders: Vec<u8>,
    answers: Vec<u8>,
}

impl Entry {
    pub fn size(&self) -> usize {
        self.transactions.len() + self.answers.len()
    }
}

fn path_of(version: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../tests/releases/histories/{version}.zst"))
}

impl History {
    pub fn read(version: &str) -> History {
        let file = std::fs::File::open(path_of(version))
            .unwrap_or_else(|error| panic!("scripts/record-history.sh must record {version}: {error}"));
        decode(&zstd::decode_all(file).expect("zstd")).expect("a history")
    }

    pub fn write(&self) {
        let file = std::fs::File::create_new(path_of(&self.version)).expect("a history is recorded once");
        zstd::stream::copy_encode(&encode(self)[..], file, 15).expect("written");
    }
}

impl Log {
    /// Applies the log of a version, and shows each entry with the state after it. Fails at the first
    /// difference.
    pub fn replay(
        &self,
        version: &str,
        mut visit: impl FnMut(&State, &[Transaction], &[Answer]),
    ) -> Result<(), String> {
        let mut state = State::new();
        for (entry, digest) in &self.entries {
            // At its own level, 0.4.0 must be matched without any help.
            let is_older_level = state.rule_level() < level::RELEASE_MARKS_DONOR_CHANGED;
            state.replay_as(if is_older_level { version } else { "" });

            let transactions: Vec<Transaction> = decode(&entry.transactions).expect("released transactions");
            let senders = match &entry.senders[..] {
                [] => Senders::default(),
                bytes => decode(bytes).expect("released senders"),
            };
            let at = At { index: entry.index, stamp: entry.stamp };
            let answers = apply_with_senders(&mut state, at, &transactions, &senders);

            let place =
                || format!("{version}, {}, entry {} at level {}", self.name, at.index, state.rule_level());
            if encode(&answers) != entry.answers {
                let recorded = decode::<Vec<Answer>>(&entry.answers);
                return Err(format!(
                    "{}: {transactions:?}\n  recorded: {recorded:?}\n  actual: {answers:?}",
                    place()
                ));
            }
            if !state.digest.starts_with(digest) {
                let transaction_types: Vec<&str> =
                    transactions.iter().map(|transaction| transaction.call.name()).collect();
                return Err(format!(
                    "{}: {transaction_types:?} give the same answers, but another digest",
                    place()
                ));
            }
            visit(&state, &transactions, &answers);
        }
        Ok(())
    }
}
