//! The audit log of a node: everything that operators did with it, and the results. It also records which
//! reader has accessed whose records.
//!
//! The data directory has a file for each day, `trail/2026-12-21.jsonl`, with one JSON object per
//! line. Each line has the hash of the line before it, even across days. So a line that was
//! changed, removed or inserted breaks the chain, and `gongji trail` finds the place.
//!
//! The node signs the last line from time to time, so that a chain that was written anew or cut off is
//! noticed, too: see `signed_end`.

mod looks;
mod signed_end;

pub use looks::AccessKind;
pub(crate) use signed_end::SECRET_FILE;
pub use signed_end::{SignedEnd, end_files, latest_end_file};

use client::proof::tree::{TreeHash, sha256};
use host::clock;
use host::fault::Fault;
use looks::AccessesInPeriod;
use parking_lot::Mutex;
use serde_json::{Value, json};
use signed_end::{ENDS_FOLDER, EarlierEndCheck, check_earlier_end, read_secret};
use state::files;
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use time::OffsetDateTime;

/// The folder of the audit log in the data directory.
const FOLDER: &str = "trail";
/// The number of days that are kept. The law asks for six months.
const RETENTION_DAYS: usize = 200;
/// The action that a node records with its first signature after a start.
const FIRST_SIGNATURE_ACTION: &str = "sign the trail";

/// The audit log of a node.
#[derive(Debug)]
pub struct AuditLog {
    data_dir: PathBuf,
    folder: PathBuf,
    end: Mutex<ChainEnd>,
    looks: Mutex<AccessesInPeriod>,
    unwritten: Mutex<Vec<PendingAccess>>,
    /// The hash of the last line that was signed since the start. It is locked while the node signs.
    signed: Mutex<Option<TreeHash>>,
}

/// An access whose line is still to be written.
#[derive(Debug)]
struct PendingAccess {
    who: String,
    what: String,
}

#[derive(Debug)]
struct ChainEnd {
    /// The hash of the last line. None before the very first one.
    hash: Option<TreeHash>,
    current: Option<DayFile>,
}

/// The open file of one day.
#[derive(Debug)]
struct DayFile {
    day: String,
    file: File,
    lines: u64,
}

/// The last line of the audit log.
struct LastLine {
    day: String,
    number: u64,
    hash: TreeHash,
}

impl AuditLog {
    /// Opens the log in a data directory, and continues it. If it cannot be read, the node runs
    /// without it and logs an error.
    pub fn open(data_dir: &Path) -> AuditLog {
        let folder = data_dir.join(FOLDER);
        let hash =
            fs::create_dir_all(&folder).and_then(|()| recover_last_hash(&folder)).unwrap_or_else(|error| {
                tracing::error!(%error, folder = %folder.display(), "the admin log cannot be read");
                None
            });
        AuditLog {
            data_dir: data_dir.to_owned(),
            folder,
            end: Mutex::new(ChainEnd { hash, current: None }),
            looks: Mutex::default(),
            unwritten: Mutex::default(),
            signed: Mutex::default(),
        }
    }

    /// Records an action and its outcome. If that fails, the action is only in the log of the process.
    pub fn record(&self, who: &str, what: &str, outcome: &str) {
        tracing::info!(who, what, outcome, "administration");
        self.write_or_log_error(who, what, outcome);
    }

    /// Notes that a reader is shown records, such as those of `person UUID`. It does no I/O, so it may be
    /// called under the ledger's lock. [`AuditLog::write_accesses`] must follow.
    pub fn note_access(&self, who: &str, kind: AccessKind, subject: &str) {
        let mut looks = self.looks.lock();
        if let Some(what) = looks.count(clock::now().0 / looks::ACCESS_DEDUP_PERIOD_MS, who, kind, subject) {
            self.unwritten.lock().push(PendingAccess { who: who.to_owned(), what });
        }
    }

    /// Records a forbidden method or transaction type, once in ten minutes for each certificate.
    pub fn record_forbidden(&self, who: &str, attempt: &str) {
        let line = self.looks.lock().count(
            clock::now().0 / looks::ACCESS_DEDUP_PERIOD_MS,
            who,
            AccessKind::Forbidden,
            attempt,
        );
        if let Some(what) = line {
            self.write_or_log_error(who, &what, "forbidden");
        }
    }

    /// Writes the accesses that were noted. The lines are synced with the next signature.
    pub fn write_accesses(&self) {
        let unwritten = std::mem::take(&mut *self.unwritten.lock());
        for PendingAccess { who, what } in unwritten {
            self.write_or_log_error(&who, &what, "shown");
        }
    }

    /// Syncs the audit log and signs its last line, unless that is signed already. `origin` names the ledger.
    /// Returns false while the node has no key. This blocks on the disk, but does not block writers.
    pub(crate) fn sign_end(&self, origin: &str, node: u64) -> Result<bool, Fault> {
        let mut signed = self.signed.lock();
        let Some(secret) = read_secret(&self.data_dir, origin, node)? else { return Ok(false) };
        let now = clock::time_of_day().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_secs());
        let sign_last_line = |signed: &mut Option<TreeHash>| {
            let Some(LastLine { day, number, hash }) = self.last_line() else { return Ok(()) };
            if *signed == Some(hash) {
                return Ok(());
            }
            // A signed line must survive a power failure, or its loss would look like a forgery.
            let path = day_file(&self.folder, &day);
            sync(&path).map_err(|error| Fault::io("write file", &path, error))?;
            let text = SignedEnd::sign(&secret, &day, number, hash, now);
            files::make_dir(&self.data_dir.join(ENDS_FOLDER))?;
            files::replace(&latest_end_file(&self.data_dir), text.as_bytes())?;
            tracing::info!(day, line = number, sha256 = hex::encode(hash), "the admin log is signed");
            *signed = Some(hash);
            Ok::<(), Fault>(())
        };

        if signed.is_none() {
            let outcome = match check_earlier_end(&self.data_dir, now)? {
                EarlierEndCheck::Fits => "it has the end that was signed before",
                EarlierEndCheck::Missing => "it had no signed end",
                EarlierEndCheck::Contradicts => "it lacks the end that was signed before",
            };
            // The next line says that there is a signed end, so there must be one first.
            sign_last_line(&mut signed)?;
            self.record(&format!("node/{node}"), FIRST_SIGNATURE_ACTION, outcome);
        }
        sign_last_line(&mut signed)?;
        Ok(true)
    }

    fn last_line(&self) -> Option<LastLine> {
        let end = self.end.lock();
        let current = end.current.as_ref().filter(|current| current.lines > 0)?;
        Some(LastLine { day: current.day.clone(), number: current.lines, hash: end.hash? })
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

        let before = end.hash.map(hex::encode).unwrap_or_default();
        let line =
            json!({ "at": at, "who": who, "what": what, "outcome": outcome, "before": before }).to_string();
        if let Some(current) = &mut end.current {
            current.file.write_all(format!("{line}\n").as_bytes())?;
            current.lines += 1;
        }
        end.hash = Some(sha256(line.as_bytes()));
        Ok(())
    }

    /// Opens the file of a day. If the clock has gone back, the newest file is still the current one.
    fn open_day(&self, day: String) -> std::io::Result<DayFile> {
        let newest = day_files(&self.folder)?.pop();
        let day = match newest.as_ref().and_then(|path| path.file_stem()?.to_str()) {
            Some(newest) if newest > day.as_str() => newest.to_owned(),
            _ => day,
        };
        let path = day_file(&self.folder, &day);
        // Sync the previous day's file, because signing syncs only the current one.
        if let Some(earlier) = newest.filter(|newest| *newest != path) {
            sync(&earlier)?;
        }
        let earlier_lines = if path.exists() { read_before_append(&path)? } else { Vec::new() };
        let lines = earlier_lines.iter().filter(|byte| **byte == b'\n').count() as u64;
        let file = OpenOptions::new().append(true).create(true).open(&path)?;
        Ok(DayFile { day, file, lines })
    }

    fn remove_expired_days(&self) -> std::io::Result<()> {
        let days = day_files(&self.folder)?;
        let expired = days.len().saturating_sub(RETENTION_DAYS);
        days[..expired].iter().try_for_each(fs::remove_file)
    }
}

fn day_file(folder: &Path, day: &str) -> PathBuf {
    folder.join(format!("{day}.jsonl"))
}

fn sync(path: &Path) -> std::io::Result<()> {
    host::sync_data(&File::open(path)?, path)
}

/// Reads a day's file before appending to it. A file with unreadable sectors is kept as evidence, and
/// replaced by a copy whose hash chain breaks at the lost lines.
fn read_before_append(day: &Path) -> std::io::Result<Vec<u8>> {
    let salvaged = files::salvage(day)?;
    if salvaged.has_lost_bytes {
        let evidence = day.with_extension(format!("unreadable-{}", clock::now().0));
        tracing::error!(kept = %evidence.display(), "the disk has lost lines of the admin log");
        fs::hard_link(day, &evidence).ok();
        files::replace(day, &salvaged.bytes).map_err(std::io::Error::other)?;
    }
    Ok(salvaged.bytes)
}

/// Removes a last line that a power failure has cut off. Returns the hash of the last complete line.
fn recover_last_hash(folder: &Path) -> std::io::Result<Option<TreeHash>> {
    for day in day_files(folder)?.into_iter().rev() {
        let bytes = read_before_append(&day)?;
        let end = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        if end < bytes.len() {
            OpenOptions::new().write(true).open(&day)?.set_len(end as u64)?;
        }
        if let Some(last) = bytes[..end].split(|byte| *byte == b'\n').rfind(|line| !line.is_empty()) {
            return Ok(Some(sha256(last)));
        }
    }
    Ok(None)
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
    let folder = data_dir.join(FOLDER);
    let failed = |source| Fault::io("read the audit log", &folder, source);
    let mut lines = Vec::new();
    let mut broken = None;
    let mut previous_hash = None;
    for day in day_files(&folder).map_err(failed)? {
        let text = files::salvage(&day).map_err(failed)?.bytes;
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
            previous_hash = Some(hex::encode(sha256(line.as_bytes())));
            lines.push(line.to_owned());
        }
    }
    Ok((lines, broken))
}

/// True if a line says that the node has signed the audit log.
pub fn mentions_signature(line: &str) -> bool {
    line.contains(FIRST_SIGNATURE_ACTION)
        && serde_json::from_str::<Value>(line).is_ok_and(|line| line["what"] == FIRST_SIGNATURE_ACTION)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGIN: &str = "gongji/test";
    const NODE: u64 = 32_000_001;

    /// One run of a node, which ends with a signature. Returns what it has found of the earlier one.
    fn run_and_sign(dir: &Path) -> String {
        let log = AuditLog::open(dir);
        log.record("node/32000001", "start", "");
        assert!(log.sign_end(ORIGIN, NODE).expect("it signs"));
        let (lines, _) = read(dir).expect("it is read");
        let last = lines.last().filter(|line| mentions_signature(line)).expect("the signature has a line");
        serde_json::from_str::<Value>(last).expect("JSON")["outcome"].as_str().expect("text").to_owned()
    }

    fn latest_end(dir: &Path) -> SignedEnd {
        SignedEnd::parse(&fs::read_to_string(latest_end_file(dir)).expect("a file")).expect("a signed end")
    }

    #[test]
    fn a_restart_does_not_vouch_for_an_audit_log_that_was_cut_off() {
        let dir = tempfile::tempdir().expect("a folder");
        let dir = dir.path();
        assert!(!AuditLog::open(dir).sign_end(ORIGIN, NODE).expect("no fault"), "there is no key yet");
        fs::write(dir.join(SECRET_FILE), [7; 32]).expect("written");
        assert_eq!(run_and_sign(dir), "it had no signed end");
        assert_eq!(run_and_sign(dir), "it has the end that was signed before");
        let end = latest_end(dir);
        let key = end.read_public_key(dir).expect("it is read");
        assert!(end.is_in(dir).expect("it is read") && end.is_signed_by(key.as_slice()));
        let other_key = client::proof::WitnessSecret::new(ORIGIN, NODE, &[8; 32]);
        assert!(!end.is_signed_by(&[other_key.key().clone()]));

        fs::write(day_file(&dir.join(FOLDER), &end.day), "").expect("written");
        assert!(!end.is_in(dir).expect("it is read"));
        assert_eq!(run_and_sign(dir), "it lacks the end that was signed before");
        let kept = end_files(dir).expect("a list");
        assert_eq!((kept.len(), fs::read_to_string(&kept[0]).expect("a file")), (2, end.to_string()));
        assert!(latest_end(dir).is_in(dir).expect("it is read"));
    }

    #[test]
    fn a_line_that_is_changed_removed_or_inserted_is_found() {
        let dir = tempfile::tempdir().expect("a folder");
        // Each restart of the node continues the log.
        for run in 0..3 {
            let log = AuditLog::open(dir.path());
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
        AuditLog::open(dir.path()).record("node/1", "start", "");
        let (lines, broken) = read(dir.path()).expect("it is read");
        assert_eq!((lines.len(), broken), (10, None));
    }
}
