//! The audit trail of a node: everything that operators did with it, and the results. It also records which reader
//! has accessed whose records.
//!
//! The data directory has a file for each day, `trail/2026-12-21.jsonl`, with one JSON object per
//! line. Each line has the hash of the line before it, even across days. So a line that was
//! changed, removed or inserted breaks the chain, and `gongji trail` finds the place.
//!
//! Lines at the end can be cut off unnoticed. To exclude that, collect the log of the process,
//! which has the same lines, except for the accesses.

use client::proof::tree::sha256;
use parking_lot::Mutex;
use platform::clock;
use platform::fault::Fault;
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use time::OffsetDateTime;

/// The number of days that are kept. The law asks for six months.
const RETENTION_DAYS: usize = 200;
/// The hash before the very first line.
const FIRST_HASH: &str = "";
/// The period in which a reader's accesses to the same records count as one, in milliseconds.
const ACCESS_PERIOD_MS: u64 = 10 * 60_000;
/// The maximum number of accesses of one reader that are named in such a period, so that a program that reads all persons does not
/// fill the disk.
const MAX_NAMED_ACCESSES: usize = 1_000;

/// The administration log of a node.
#[derive(Debug)]
pub struct AdminLog {
    folder: PathBuf,
    end: Mutex<ChainEnd>,
    accesses: Mutex<Accesses>,
}

/// The records that each reader has accessed in one period.
#[derive(Debug, Default)]
struct Accesses {
    period: u64,
    by_reader: HashMap<String, HashSet<String>>,
    unwritten: Vec<PendingAccess>,
}

/// An access whose line is still to be written.
#[derive(Debug)]
struct PendingAccess {
    who: String,
    what: String,
}

impl Accesses {
    /// Counts an access. Returns its description, if it needs a line.
    fn count(&mut self, period: u64, who: &str, subject: &str) -> Option<String> {
        if self.period != period {
            self.period = period;
            self.by_reader = HashMap::new();
        }
        let seen = self.by_reader.entry(who.to_owned()).or_default();
        if seen.len() > MAX_NAMED_ACCESSES || !seen.insert(subject.to_owned()) {
            return None;
        }
        if seen.len() > MAX_NAMED_ACCESSES {
            return Some(format!(
                "look at more than {MAX_NAMED_ACCESSES} records; the others of these ten minutes are not named"
            ));
        }
        Some(format!("look at {subject}"))
    }
}

#[derive(Debug)]
struct ChainEnd {
    /// The hash of the last line.
    hash: String,
    current: Option<DayFile>,
}

/// The open file of one day.
#[derive(Debug)]
struct DayFile {
    day: String,
    file: File,
}

impl AdminLog {
    /// Opens the log in a data directory, and continues it. If it cannot be read, the node runs
    /// without it and logs an error.
    pub fn open(data_dir: &Path) -> AdminLog {
        let folder = data_dir.join("trail");
        let hash =
            fs::create_dir_all(&folder).and_then(|()| recover_last_hash(&folder)).unwrap_or_else(|error| {
                tracing::error!(%error, folder = %folder.display(), "the admin log cannot be read");
                FIRST_HASH.into()
            });
        AdminLog { folder, end: Mutex::new(ChainEnd { hash, current: None }), accesses: Mutex::default() }
    }

    /// Records an action and its outcome. If that fails, the action is only in the log of the process.
    pub fn record(&self, who: &str, what: &str, outcome: &str) {
        tracing::info!(who, what, outcome, "administration");
        self.write_or_log_error(who, what, outcome);
    }

    /// Notes that a reader is shown records, such as those of `person UUID`. It touches no file, so the ledger may be
    /// locked meanwhile. [`AdminLog::write_accesses`] must follow.
    pub fn note_access(&self, who: &str, subject: &str) {
        let mut accesses = self.accesses.lock();
        let period = clock::now().0 / ACCESS_PERIOD_MS;
        if let Some(what) = accesses.count(period, who, subject) {
            accesses.unwritten.push(PendingAccess { who: who.to_owned(), what });
        }
    }

    /// Writes the accesses that were noted. The lines are not synced.
    pub fn write_accesses(&self) {
        let unwritten = std::mem::take(&mut self.accesses.lock().unwritten);
        for PendingAccess { who, what } in unwritten {
            self.write_or_log_error(&who, &what, "shown");
        }
    }

    fn write_or_log_error(&self, who: &str, what: &str, outcome: &str) {
        if let Err(error) = self.write(who, what, outcome) {
            tracing::error!(%error, folder = %self.folder.display(), "the admin log cannot be written");
        }
    }

    fn write(&self, who: &str, what: &str, outcome: &str) -> std::io::Result<()> {
        let now = OffsetDateTime::from(clock::time_of_day());
        let day = format!("{:04}-{:02}-{:02}", now.year(), u8::from(now.month()), now.day());
        let at = format!("{day}T{:02}:{:02}:{:02}Z", now.hour(), now.minute(), now.second());

        let mut end = self.end.lock();
        if end.current.as_ref().is_none_or(|current| current.day < day) {
            end.current = Some(self.open_day(day)?);
            self.remove_expired_days()?;
        }

        let line =
            json!({ "at": at, "who": who, "what": what, "outcome": outcome, "before": end.hash }).to_string();
        if let Some(current) = &mut end.current {
            current.file.write_all(format!("{line}\n").as_bytes())?;
        }
        end.hash = hash_of(line.as_bytes());
        Ok(())
    }

    /// Opens the file of a day. If the clock has gone back, the newest file is still the current one.
    fn open_day(&self, day: String) -> std::io::Result<DayFile> {
        let newest = day_files(&self.folder)?.pop();
        let day = match newest.as_ref().and_then(|path| path.file_stem()?.to_str()) {
            Some(newest) if newest > day.as_str() => newest.to_owned(),
            _ => day,
        };
        let path = self.folder.join(format!("{day}.jsonl"));
        let file = OpenOptions::new().append(true).create(true).open(path)?;
        Ok(DayFile { day, file })
    }

    fn remove_expired_days(&self) -> std::io::Result<()> {
        let days = day_files(&self.folder)?;
        let expired = days.len().saturating_sub(RETENTION_DAYS);
        days[..expired].iter().try_for_each(fs::remove_file)
    }
}

fn hash_of(line: &[u8]) -> String {
    hex::encode(sha256(line))
}

/// Removes a last line that a power failure has cut off. Returns the hash of the last complete line.
fn recover_last_hash(folder: &Path) -> std::io::Result<String> {
    for day in day_files(folder)?.into_iter().rev() {
        let bytes = fs::read(&day)?;
        let end = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        if end < bytes.len() {
            OpenOptions::new().write(true).open(&day)?.set_len(end as u64)?;
        }
        if let Some(last) = bytes[..end].split(|byte| *byte == b'\n').rfind(|line| !line.is_empty()) {
            return Ok(hash_of(last));
        }
    }
    Ok(FIRST_HASH.into())
}

/// The files of the days, the oldest first.
fn day_files(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    let days = fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
    let mut days = days.collect::<std::io::Result<Vec<_>>>()?;
    days.retain(|path| path.extension().is_some_and(|end| end == "jsonl"));
    days.sort();
    Ok(days)
}

/// Reads the log in a data directory. Returns its lines, and the first place at which the chain is broken.
/// Fails if a file cannot be read.
pub fn read(data_dir: &Path) -> Result<(Vec<String>, Option<String>), Fault> {
    let folder = data_dir.join("trail");
    let failed = |source| Fault::io("read the admin log", &folder, source);
    let mut lines = Vec::new();
    let mut broken = None;
    let mut previous_hash = None;
    for day in day_files(&folder).map_err(failed)? {
        let text = fs::read(&day).map_err(failed)?;
        for (number, line) in String::from_utf8_lossy(&text).lines().enumerate() {
            // A line that is not JSON breaks the chain.
            let parsed = serde_json::from_str::<Value>(line).ok();
            let claimed_hash = parsed.as_ref().and_then(|line| line.get("before")?.as_str());
            // Older days may have been deleted, so the hash in the first line cannot be checked.
            let is_chained = claimed_hash.is_some()
                && (previous_hash.is_none() || claimed_hash == previous_hash.as_deref());
            if !is_chained && broken.is_none() {
                broken = Some(format!("{}, line {}", day.display(), number + 1));
            }
            previous_hash = Some(hash_of(line.as_bytes()));
            lines.push(line.to_owned());
        }
    }
    Ok((lines, broken))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_access_has_one_line_in_a_period_and_a_flood_of_them_has_few() {
        let mut accesses = Accesses::default();
        assert_eq!(accesses.count(1, "auditor", "person 1").as_deref(), Some("look at person 1"));
        assert_eq!(accesses.count(1, "auditor", "person 1"), None);
        let flood = (0..3 * MAX_NAMED_ACCESSES)
            .filter_map(|number| accesses.count(1, "national", &format!("person {number}")));
        let flood: Vec<String> = flood.collect();
        assert!(flood.len() == MAX_NAMED_ACCESSES + 1 && flood[MAX_NAMED_ACCESSES].contains("not named"));
        assert!(accesses.count(1, "auditor", "person 2").is_some(), "the flood of one hides no other");
        assert!(
            accesses.count(2, "auditor", "person 1").is_some()
                && accesses.count(2, "national", "person 1").is_some()
        );
    }

    #[test]
    fn a_line_that_is_changed_removed_or_inserted_is_found() {
        let dir = tempfile::tempdir().expect("a folder");
        // Each restart of the node continues the log.
        for run in 0..3 {
            let log = AdminLog::open(dir.path());
            for what in ["start", "remove node/41000001", "stop"] {
                log.record("operator/32/zhang.wei", what, &format!("life {run}"));
            }
        }
        let (lines, broken) = read(dir.path()).expect("it is read");
        assert_eq!((lines.len(), broken), (9, None));
        let day = day_files(&dir.path().join("trail")).expect("days").pop().expect("today");
        let rewritten = |lines: &[String]| {
            fs::write(&day, lines.join("\n") + "\n").expect("written");
            let (_, broken) = read(dir.path()).expect("it is read");
            broken
        };
        let mut changed = lines.clone();
        changed[4] = changed[4].replace("41000001", "11000001");
        assert!(rewritten(&changed).is_some_and(|place| place.ends_with("line 6")), "the next line tells");
        let mut removed = lines.clone();
        removed.remove(3);
        assert!(rewritten(&removed).is_some_and(|place| place.ends_with("line 4")));
        let mut inserted = lines.clone();
        inserted.insert(2, lines[1].clone());
        assert!(rewritten(&inserted).is_some_and(|place| place.ends_with("line 3")));
        assert_eq!(rewritten(&lines), None);
        // A line that was cut off by a power failure does not break the chain.
        fs::write(&day, lines.join("\n") + "\n{\"at\":").expect("written");
        AdminLog::open(dir.path()).record("node/1", "start", "");
        let (lines, broken) = read(dir.path()).expect("it is read");
        assert_eq!((lines.len(), broken), (10, None));
    }
}
