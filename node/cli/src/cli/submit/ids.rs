//! Chooses request ids for the lines of a file that have none. A line gets the same id each time
//! the file is sent, so nothing is booked twice.
//!
//! The id is derived from the line's transaction and a random seed. The seed is stored beside the file, in
//! `FILE.ids`, before the first line is sent. Equal lines are separate transactions with their own ids.
//!
//! If a file is sent again, the ledger returns the outcomes of the lines that were done. Refused
//! lines are sent with another id, because a refused id stays refused.
//!
//! The ledger accepts an id only for a day. After that, the journal shows the outcome of each line,
//! and lines that were not done get ids from a new seed.
//!
//! `FILE.ids` also lists the lines that were done. If a file has only some of them, it may be a new
//! file with an old name, so it is not sent.

mod journal;

use super::keys::{LineKey, Seed, VERSION};
use super::lines::{self, MissingIdPolicy};
use crate::cli_error::{CliError, Exit};
use client::{Caller, Client, Outcome, Reason, Refused, RequestId};
use load::ClusterClock;
use program::files::{folder_of, io_error, sync_folder, with_suffix};
use proto::v1::ServerInfoResponse;
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};
use std::fs::{File, TryLockError};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use tokio::sync::mpsc;

/// The known state of a line.
#[derive(Debug)]
pub enum LineState {
    /// The outcome when the file was sent before.
    Decided(Outcome),
    /// The line must be sent with this id.
    Pending(RequestId),
}

/// A request id with its caller. Each caller has request ids of its own.
#[derive(Debug, PartialEq, Eq, Hash)]
struct CallerRequest {
    request_id: RequestId,
    caller: Option<Caller>,
}

/// The request ids for the lines of a file.
#[derive(Debug)]
pub struct RequestIds {
    path: PathBuf,
    /// The file `FILE.ids`. It is locked, so that two programs cannot create different seeds for
    /// the same file.
    file: File,
    ledger: String,
    /// Seeds carry the cluster's time, so that a wrong clock of this machine does no harm.
    clock: ClusterClock,
    /// The seeds for this ledger, the oldest one first.
    seeds: Vec<Seed>,
    /// The number of seeds from earlier runs.
    earlier_seeds: usize,
    /// `LineKey::short` of each line that was done. They reveal another file of the same name.
    done: HashSet<String>,
    /// The outcomes of ids from earlier seeds, as far as the journal was read.
    outcomes: HashMap<CallerRequest, Outcome>,
    /// The last log index of the journal that was read.
    journal_index: u64,
}

impl RequestIds {
    /// Opens or creates `FILE.ids`. `info` is the answer of a node that has the ledger.
    ///
    /// # Errors
    /// Nothing may be sent if one of these happens: the file has only some of the lines that were
    /// done, `FILE.ids` cannot be read, written or locked, or the journal cannot be read.
    pub async fn begin(
        file: &Path,
        client: &Client,
        info: &ServerInfoResponse,
    ) -> Result<RequestIds, CliError> {
        let index = info.applied_index;
        let mut ids = RequestIds::open(file, &info.ledger, index, ClusterClock::of(info))?;
        ids.check_lines(file).await?;
        if let [_, .., newest] = &ids.seeds[..] {
            // Only the journal has the outcomes of the older seeds' ids. `index` may come from a lagging
            // node.
            ids.read_journal(client, index.max(newest.index)).await?;
        }
        Ok(ids)
    }

    fn open(file: &Path, ledger: &str, index: u64, clock: ClusterClock) -> Result<RequestIds, CliError> {
        // A symbolic link counts as the same file.
        let file = file.canonicalize().unwrap_or_else(|_| file.to_path_buf());
        let path = with_suffix(&file, ".ids");
        let (ids_file, text) = lock_and_read(&file, &path)?;

        let mut ids = RequestIds {
            path,
            file: ids_file,
            ledger: ledger.to_owned(),
            clock,
            seeds: Vec::new(),
            earlier_seeds: 0,
            done: HashSet::new(),
            outcomes: HashMap::new(),
            journal_index: index,
        };
        for (number, line) in (1..).zip(text.lines()) {
            ids.add_stored_line(number, line)?;
        }
        ids.earlier_seeds = ids.seeds.len();
        match ids.seeds.first() {
            Some(oldest) => ids.journal_index = oldest.index,
            None => ids.add_seed(index)?,
        }
        Ok(ids)
    }

    /// Parses a line of `FILE.ids`: a seed, or keys of lines that were done. Lines for other ledgers are
    /// skipped.
    fn add_stored_line(&mut self, number: usize, line: &str) -> Result<(), CliError> {
        let line: Value = serde_json::from_str(line).unwrap_or_default();
        let is_known_version = line["version"] == VERSION;
        // Version 0.3.0 stored an empty ledger id if the node that it asked had no ledger yet.
        let is_own = line["ledger"] == self.ledger || line["ledger"] == "";
        if is_known_version && let Some(seed) = Seed::read(&line) {
            if is_own {
                self.seeds.push(seed);
            }
        } else if is_known_version && let Some(keys) = line["done"].as_array() {
            if is_own {
                self.done.extend(keys.iter().filter_map(Value::as_str).map(String::from));
            }
        } else {
            let place = self.path.display();
            return Err(CliError::usage(tr!("cannot read {place}", place))
                .because(tr!("line {number} is not understood; nothing was sent", number))
                .next(tr!("head {place}; a newer gongji may have written it", place)));
        }
        Ok(())
    }

    /// Refuses a file that has some of the lines that were done, but not all of them. Those lines
    /// may be old ones, or new ones with the same content.
    async fn check_lines(&self, file: &Path) -> Result<(), CliError> {
        if self.done.is_empty() {
            return Ok(());
        }
        let input = File::open(file).map_err(|error| io_error("read", file, &error))?;
        let (sender, mut lines) = mpsc::channel(client::BATCH_MAX);
        let reading =
            tokio::task::spawn_blocking(move || lines::read(input, MissingIdPolicy::Derive, &sender));
        let mut present = 0;
        while let Some(line) = lines.recv().await {
            let key = line.request.ok().and_then(|request| request.key);
            present += usize::from(key.is_some_and(|key| self.done.contains(&key.short())));
        }
        reading.await.expect("the reader does not panic").map_err(|error| io_error("read", file, &error))?;
        let missing = self.done.len() - present;
        if present == 0 || missing == 0 {
            return Ok(());
        }
        let message = tr!("{} was sent before, with other lines", file.display());
        Err(CliError::usage(message)
            .because(tr!(
                "{here} lines that were done then are in it, and {gone} are not; nothing was sent",
                present,
                missing
            ))
            .next(tr!(
                "if it is a new file, give it a new name; if not, put back the lines that are missing"
            )))
    }

    /// Stores the keys of lines that were done.
    pub fn record_done<'a>(&mut self, keys: impl Iterator<Item = &'a LineKey>) {
        let new: Vec<String> = keys.map(LineKey::short).filter(|key| self.done.insert(key.clone())).collect();
        if !new.is_empty() {
            let line = json!({ "version": VERSION, "ledger": self.ledger, "done": new });
            let end = self.file.metadata().map(|found| found.len());
            // Errors are ignored and nothing is synced, because only `check_lines` uses these keys.
            if self.file.write_all(format!("{line}\n").as_bytes()).is_err()
                && let Ok(end) = end
            {
                // If the incomplete line cannot be removed, the next run reports it and sends nothing.
                self.file.set_len(end).ok();
            }
        }
    }

    fn add_seed(&mut self, index: u64) -> Result<(), CliError> {
        let seed = self.clock.request_id().uuid();
        let seed = Seed { ledger: self.ledger.clone(), seed, index };
        let written = self.file.write_all(seed.line().as_bytes()).and_then(|()| self.file.sync_all());
        let written = written.and_then(|()| sync_folder(folder_of(&self.path)));
        written.map_err(|error| {
            io_error("write", &self.path, &error).because(tr!("the lines that it is for were not sent"))
        })?;
        self.seeds.push(seed);
        Ok(())
    }

    /// True if the file was sent to this ledger before.
    pub fn was_sent_before(&self) -> bool {
        self.earlier_seeds > 0
    }

    /// The state of a line, as far as earlier runs are known.
    pub fn find(&self, key: &LineKey) -> LineState {
        // An id of any seed may have an outcome, but the ledger accepts only the last seed's ids.
        let mut unused_id = None;
        for seed in &self.seeds {
            for refusals in 0.. {
                let request =
                    CallerRequest { request_id: seed.id(key, refusals), caller: key.caller.clone() };
                match self.outcomes.get(&request) {
                    Some(Outcome::Refused(refused)) if !is_withdrawn(refused) => {}
                    Some(outcome) => return LineState::Decided(outcome.clone()),
                    None => {
                        unused_id = Some(request.request_id);
                        break;
                    }
                }
            }
        }
        LineState::Pending(unused_id.expect("a seed exists, so every line has an unused id"))
    }

    /// True if a refused line must be sent again with another id. Its old id has expired, or was
    /// refused in an earlier run.
    ///
    /// # Errors
    /// The journal cannot be read, so the line's outcome is unknown.
    pub async fn needs_new_id(
        &mut self,
        client: &Client,
        key: &LineKey,
        refused: &Refused,
    ) -> Result<bool, CliError> {
        // A refusal of an id from this run stands. If such an id has expired, a clock is wrong, and a new id
        // would not help.
        if !self.is_from_earlier_run(refused.request_id) {
            return Ok(false);
        }
        if refused.reason == Reason::RequestExpired {
            // An expired id is never decided later, so the journal up to the refusal has everything.
            self.read_journal(client, refused.index).await?;
            if self.seeds.len() == self.earlier_seeds {
                self.add_seed(refused.index)?;
            }
            return Ok(true);
        }
        let was_refused_before = refused.repeated && refused.is_final() && !is_withdrawn(refused);
        if was_refused_before {
            self.record_outcome(key.caller.as_ref(), Outcome::Refused(refused.clone()));
        }
        Ok(was_refused_before)
    }

    fn is_from_earlier_run(&self, request: RequestId) -> bool {
        self.seeds[..self.earlier_seeds].iter().any(|seed| seed.is_seed_of(request))
    }
}

/// Opens or creates the file of ids at `path`, which belongs to `file`, and locks it. Returns it with its
/// whole lines.
fn lock_and_read(file: &Path, path: &Path) -> Result<(File, String), CliError> {
    let place = path.display();
    let existed = path.exists();
    let ids_error = |step: &str, error: &io::Error| {
        let note = tr!("request ids are kept there, so that no line is ever booked twice; nothing was sent");
        let next = if existed {
            tr!("make {place} writable for this user; without it, all lines would be booked again", place)
        } else {
            tr!(
                "copy {file} to a folder that can be written, and from now on send only the copy",
                file.display()
            )
        };
        CliError { exit: Exit::InputOutput.code(), ..io_error(step, path, error).because(note).next(next) }
    };

    let opened = File::options().create(true).read(true).append(true).open(path);
    let mut ids_file = opened.map_err(|error| ids_error("write", &error))?;
    match ids_file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let message = tr!("{} is being sent by another gongji submit", file.display());
            return Err(CliError::usage(message).next(tr!("wait for it: fuser -v {place}", place)));
        }
        Err(TryLockError::Error(error)) => return Err(ids_error("lock", &error)),
    }

    let mut text = String::new();
    ids_file.read_to_string(&mut text).map_err(|error| ids_error("read", &error))?;
    // A torn last line was never synced, so no transaction was sent with it.
    text.truncate(text.rfind('\n').map_or(0, |end| end + 1));
    ids_file.set_len(text.len() as u64).map_err(|error| ids_error("write", &error))?;
    Ok((ids_file, text))
}

/// True if the request was reversed, so that its line is no longer wanted.
fn is_withdrawn(refused: &Refused) -> bool {
    refused.reason == Reason::ReversedBeforeArrival || refused.reversed_by.is_some()
}

#[cfg(test)]
mod tests {
    use super::super::keys::LineKeys;
    use super::super::refusal;
    use super::*;
    use client::Success;
    use proto::v1::Transaction;
    use proto::v1::transaction::Call;

    fn open(file: &Path, ledger: &str) -> RequestIds {
        RequestIds::open(file, ledger, 5, ClusterClock::of(&ServerInfoResponse::default())).expect("a record")
    }

    /// The id with which a line must be sent.
    fn open_id(ids: &RequestIds, key: &LineKey) -> RequestId {
        match ids.find(key) {
            LineState::Pending(request) => request,
            LineState::Decided(outcome) => panic!("{outcome:?}"),
        }
    }

    fn credit(amount: &str) -> Transaction {
        let credit = proto::v1::CreditAccount { amount: amount.into(), ..Default::default() };
        let caller = Some((&Caller::agency("320500")).into());
        Transaction { caller, call: Some(Call::CreditAccount(credit)), ..Default::default() }
    }

    /// Newer versions must derive the same ids, because a file may be sent again after an upgrade.
    #[test]
    fn an_id_is_made_of_its_line_and_its_seed() {
        let seed = r#"{"version":1,"ledger":"c","seed":"019b2a3c-4d5e-7f60-8123-456789abcdef","index":17}"#;
        let read = |line: &str| Seed::read(&serde_json::from_str(line).expect("JSON")).expect("a seed");
        assert_eq!(read(seed).line().trim_end(), seed);
        let seed = read(seed);
        let mut keys = LineKeys::default();
        let ids: Vec<String> =
            ["1.00", "1.00", "2.00"].map(|amount| seed.id(&keys.next(&credit(amount)), 0).to_string()).into();
        assert_eq!(ids[0], "019b2a3c-4d5e-756c-93e4-dcfa03a5f7e1");
        assert_eq!(ids[1], "019b2a3c-4d5e-7ea4-81ea-2f5cc8d0e20c");
        assert_eq!(ids[2], "019b2a3c-4d5e-7b3d-8a37-cba523b4cf36");
        let same = Transaction { request_id: ids[0].clone(), ..credit("1.00") };
        let id = seed.id(&LineKeys::default().next(&same), 0).to_string();
        assert_eq!(id, ids[0], "its own id does not count");
    }

    #[test]
    fn the_seed_is_kept_beside_the_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("day.jsonl");
        let key = LineKeys::default().next(&credit("1.00"));
        let first = open(&file, "one");
        let taken = RequestIds::open(&file, "one", 5, ClusterClock::of(&ServerInfoResponse::default()))
            .expect_err("two at once");
        assert!(taken.what.contains("another gongji submit"), "{taken}");
        let id = open_id(&first, &key);
        drop(first);
        // This is the rest of an unused line after a power failure.
        let record = folder.path().join("day.jsonl.ids");
        let text = std::fs::read_to_string(&record).expect("a record");
        std::fs::write(&record, format!("{text}{{\"vers")).expect("written");
        assert_eq!(open_id(&open(&file, "one"), &key), id);
        assert_ne!(open_id(&open(&file, "other"), &key), id, "another ledger has its own ids");
        assert_eq!(open_id(&open(&file, "one"), &key), id);
        assert_eq!(std::fs::read_to_string(&record).expect("a record").lines().count(), 2);
        std::fs::write(&record, "nonsense\n").expect("written");
        let error = RequestIds::open(&file, "one", 5, ClusterClock::of(&ServerInfoResponse::default()))
            .expect_err("no")
            .to_string();
        assert!(error.contains("line 1 is not understood"), "{error}");
    }

    #[test]
    fn what_was_reversed_since_is_not_sent_again() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("day.jsonl");
        drop(open(&file, "one"));
        let mut ids = open(&file, "one");
        let mut keys = LineKeys::default();
        let [paid, never_came, refused] = ["1.00", "2.00", "3.00"].map(|amount| keys.next(&credit(amount)));
        let done = |request_id, events| {
            Outcome::Done(Success { request_id, index: 9, place: 1, repeated: false, events })
        };
        let reversal = |original: RequestId| {
            let reversed = proto::v1::Reversed { original: original.to_string(), ..Default::default() };
            let kind = Some(proto::v1::event::Kind::Reversed(reversed));
            done(RequestId::fresh(), vec![proto::v1::Event { kind }])
        };
        let no = |request_id| Outcome::Refused(refusal(request_id, Reason::PersonUnknown, 8, 0));
        let agency = Caller::agency("320500");
        let originals = [&paid, &never_came, &refused].map(|key| open_id(&ids, key));
        ids.record_outcome(Some(&agency), done(originals[0], Vec::new()));
        ids.record_outcome(Some(&agency), no(originals[2]));
        assert_ne!(open_id(&ids, &refused), originals[2], "it is tried again with another id");
        // Each caller has its own request ids, so these reversals belong to other requests.
        for original in originals {
            ids.record_outcome(Some(&Caller::National), reversal(original));
        }
        assert!(matches!(ids.find(&paid), LineState::Decided(Outcome::Done(_))));
        assert_eq!(open_id(&ids, &never_came), originals[1]);
        for original in originals {
            ids.record_outcome(Some(&agency), reversal(original));
        }
        let LineState::Decided(Outcome::Refused(given_up)) = ids.find(&refused) else {
            panic!("no longer wanted")
        };
        assert_eq!(given_up.reversed_by.as_deref(), Some("9-1"));
        let LineState::Decided(Outcome::Reversed { by, .. }) = ids.find(&paid) else {
            panic!("done and reversed")
        };
        assert_eq!(by, "9-1");
        let LineState::Decided(Outcome::Refused(refused)) = ids.find(&never_came) else { panic!("kept out") };
        assert_eq!(refused.reason, Reason::ReversedBeforeArrival);
    }
}
