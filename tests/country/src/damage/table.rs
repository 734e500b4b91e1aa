//! The kinds of files, and what must follow from each kind of loss.

use super::files::Files;
use Outcome::{Complete, Refused, Reported};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use testbed::server::Exit;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The program runs, and has all its data.
    Complete,
    /// It does not start, and names the file and the remedy.
    Refused,
    /// It runs without some data. Its log says so, or for the audit log, `gongji trail`.
    Reported,
}

const LOSSES: [&str; 4] = ["deleted", "emptied", "cut", "older"];

/// A path, in which a star stands for a number or a hash, and the outcome of each of the [`LOSSES`].
type Row = (&'static str, [Outcome; 4]);

/// A ledger of this size has such a file only if a gap of its journal was filled late.
const FEED_INDEX: &str = "feed/*";

pub const DESK: &[Row] = &[("items.redb", [Refused, Refused, Refused, Reported]), ("CHANGES", [Complete; 4])];

pub const BRIDGE: &[Row] = &[("store.redb", [Complete; 4])];

/// After the next run of the backup service.
pub const BACKUPS: &[Row] = &[
    ("*.backup", [Complete; 4]),
    ("*.changes", [Complete; 4]),
    ("*.checked", [Complete; 4]),
    ("*.log", [Complete; 4]),
    ("*.schedule", [Complete; 4]),
];

pub const NODE: &[Row] = &[
    ("VERSION", [Refused; 4]),
    ("journal/*.seg", [Refused; 4]),
    // The older one names a segment that was pruned since.
    ("journal/MARK", [Complete, Complete, Complete, Refused]),
    // A folder without a file may be a disk that is not mounted.
    ("log/r-*.wal", [Refused, Complete, Complete, Complete]),
    ("trail/*.jsonl", [Reported; 4]),
    ("LOCK", [Complete; 4]),
    ("MEMBERS", [Complete; 4]),
    ("SYNCED", [Complete; 4]),
    ("VOTE", [Complete; 4]),
    ("backfill/*.seg", [Complete; 4]),
    (FEED_INDEX, [Complete; 4]),
    ("last-archive", [Complete; 4]),
    ("last-backup", [Complete; 4]),
    ("log/LOCK", [Complete; 4]),
    ("revoked/*.crl", [Complete; 4]),
    ("sm/CURRENT", [Complete; 4]),
    ("sm/gen-*/index/conf", [Complete; 4]),
    ("sm/gen-*/index/db", [Complete; 4]),
    ("sm/gen-*/keys/*.keys", [Complete; 4]),
    ("sm/gen-*/keys/*.owner", [Complete; 4]),
    ("sm/gen-*/keys/*.runs", [Complete; 4]),
    ("sm/gen-*/pages/*", [Complete; 4]),
    ("sm/gen-*/parts/*", [Complete; 4]),
    ("snap/*.pages/LIST", [Complete; 4]),
    ("snap/*.pages/pages/*", [Complete; 4]),
    ("snap/*.pages/parts/*", [Complete; 4]),
    ("trail-ends/latest.end", [Complete; 4]),
    ("tree/*", [Complete; 4]),
    ("tree/signed", [Complete; 4]),
    ("witness.key", [Complete; 4]),
];

/// The loss of one file.
pub struct Case {
    name: String,
    loss: &'static str,
    /// None if it is deleted.
    content: Option<Vec<u8>>,
    expected: Outcome,
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((before, after)) = pattern.split_once('*') else { return pattern == name };
    let Some(rest) = name.strip_prefix(before) else { return false };
    let number = rest.bytes().take_while(|byte| byte.is_ascii_hexdigit() || b"-_".contains(byte));
    (1..=number.count()).any(|length| matches(after, &rest[length..]))
}

impl Case {
    /// Every loss that changes a file. Each file must have a row, and each row a file.
    pub fn all(table: &[Row], intact: &Files, older: &Files) -> Vec<Case> {
        let mut unused: BTreeSet<&str> = table.iter().map(|(pattern, _)| *pattern).collect();
        unused.remove(FEED_INDEX);
        let mut cases = Vec::new();
        for (name, bytes) in &intact.0 {
            let row = table.iter().find(|(pattern, _)| matches(pattern, name));
            let (pattern, outcomes) = row.unwrap_or_else(|| panic!("the table has no row for {name}"));
            unused.remove(pattern);
            let older = older.0.get(name).unwrap_or(bytes);
            let contents = [None, Some(&bytes[..0]), Some(&bytes[..bytes.len() / 2]), Some(older)];
            for ((loss, content), expected) in LOSSES.into_iter().zip(contents).zip(*outcomes) {
                if content != Some(bytes) {
                    cases.push(Case { name: name.clone(), loss, content: content.map(Vec::from), expected });
                }
            }
        }
        assert!(unused.is_empty(), "no file is like {unused:?}");
        cases
    }

    pub fn apply(&self, dir: &Path) {
        eprintln!("{}: {}", self.name, self.loss);
        let path = dir.join(&self.name);
        self.content
            .as_ref()
            .map_or_else(|| fs::remove_file(&path), |bytes| fs::write(&path, bytes))
            .expect("changed");
    }

    /// Judges the last words of a program. A file that does not fit the others of its folder may be named by
    /// that.
    pub fn refusal(&self, exit: &Exit) -> Result<Outcome, String> {
        let name = self.name.split('/').next().expect("a name");
        let error = exit.stderr.rsplit_once("error: ").map_or("", |(_, error)| error);
        let is_clear = exit.code > Some(1) && error.contains(name) && error.contains("try:");
        if is_clear { Ok(Refused) } else { Err(format!("an unclear end with {exit}")) }
    }

    /// Describes an outcome that the table does not have.
    pub fn judge(&self, outcome: Result<Outcome, String>) -> Option<String> {
        let Case { name, loss, expected, .. } = self;
        // The log still has the entries after the checkpoint, which may be more than half of a segment.
        let is_replayed = name.ends_with(".seg") && *loss == "cut" && outcome == Ok(Complete);
        (outcome != Ok(*expected) && !is_replayed)
            .then(|| format!("{name}, {loss}: {outcome:?} instead of {expected:?}"))
            .inspect(|wrong| eprintln!("{wrong}"))
    }
}
