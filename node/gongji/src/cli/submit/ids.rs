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
mod names;

pub use names::{LineKey, Names};

use super::lines::{self, Unnamed};
use crate::cli_error::{CliError, Exit};
use crate::files::{failed, folder_of, sync_folder, with_ending};
use client::{Caller, Client, Outcome, Reason, Refused, RequestId};
use names::{Seed, VERSION};
use node::platform::clock::time_of_day;
use proto::v1::ServerInfoResponse;
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet};
use std::fs::{File, TryLockError};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::{Instant, SystemTime};
use tokio::sync::mpsc;

/// The known state of a line.
#[derive(Debug)]
pub enum Known {
    /// The outcome when the file was sent before.
    Ended(Outcome),
    /// The line must be sent with this id.
    Open(RequestId),
}

/// The request ids for the lines of a file.
#[derive(Debug)]
pub struct Ids {
    path: PathBuf,
    /// The file `FILE.ids`. It is locked, so that two programs cannot create different seeds for
    /// the same file.
    file: File,
    ledger: String,
    /// The cluster's time at a certain moment. Seeds use it, so that a wrong clock of this machine
    /// does no harm.
    time: (SystemTime, Instant),
    /// The seeds for this ledger, the oldest one first.
    seeds: Vec<Seed>,
    /// The number of seeds from earlier runs.
    old: usize,
    /// The short names of the lines that were done.
    done: HashSet<String>,
    /// The outcomes of ids from earlier seeds, as far as the journal was read.
    ended: HashMap<(RequestId, Option<Caller>), Outcome>,
    /// The last log index of the journal that was read.
    read: u64,
}

impl Ids {
    /// Opens or creates `FILE.ids`. `info` is a node's answer about itself.
    ///
    /// # Errors
    /// Nothing may be sent if one of these happens: the file has only some of the lines that were
    /// done, `FILE.ids` cannot be read, written or locked, or the journal cannot be read.
    pub async fn begin(file: &Path, client: &Client, info: &ServerInfoResponse) -> Result<Ids, CliError> {
        let index = info.applied_index;
        let time = info.time.and_then(|time| SystemTime::try_from(time).ok());
        let mut ids = Ids::open(file, &info.ledger, index, time.unwrap_or_else(time_of_day))?;
        ids.check_lines(file).await?;
        if ids.seeds.len() > 1 {
            // Only the journal has the outcomes of the older seeds' ids.
            ids.read_journal(client, index).await?;
        }
        Ok(ids)
    }

    fn open(file: &Path, ledger: &str, index: u64, time: SystemTime) -> Result<Ids, CliError> {
        // A symbolic link counts as the same file.
        let file = file.canonicalize().unwrap_or_else(|_| file.to_path_buf());
        let path = with_ending(&file, ".ids");
        let place = path.display().to_string();
        let is_there = path.exists();
        let cannot = |step: &str, why: &io::Error| {
            let note =
                tr!("request ids are kept there, so that no line is ever booked twice; nothing was sent");
            let mut problem = failed(step, &path, why).because(note);
            problem.exit = Exit::InputOutput.code();
            let file = file.display();
            problem.next(if is_there {
                tr!("make {place} writable for this user; without it, all lines would be booked again", place)
            } else {
                tr!("copy {file} to a folder that can be written, and from now on send only the copy", file)
            })
        };
        let opened = File::options().create(true).read(true).append(true).open(&path);
        let mut record = opened.map_err(|why| cannot("write", &why))?;
        match record.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                let what = tr!("{} is being sent by another gongji submit", file.display());
                return Err(CliError::usage(what).next(tr!("wait for it: fuser -v {place}", place)));
            }
            Err(TryLockError::Error(why)) => return Err(cannot("lock", &why)),
        }
        let mut text = String::new();
        record.read_to_string(&mut text).map_err(|why| cannot("read", &why))?;
        // An incomplete line was never synced, so no transaction was sent with it.
        let whole = text.rfind('\n').map_or(0, |end| end + 1);
        record.set_len(whole as u64).map_err(|why| cannot("write", &why))?;
        let mut seeds = Vec::new();
        let mut done = HashSet::new();
        for (number, line) in (1..).zip(text[..whole].lines()) {
            let line: Value = serde_json::from_str(line).unwrap_or_default();
            match (Seed::read(&line), line["done"].as_array()) {
                (Some(seed), _) if line["version"] == VERSION => seeds.push(seed),
                (None, Some(names)) if line["version"] == VERSION => {
                    if line["ledger"] == ledger {
                        done.extend(names.iter().filter_map(Value::as_str).map(String::from));
                    }
                }
                _ => {
                    let why = tr!("line {number} is not understood; nothing was sent", number);
                    return Err(CliError::usage(tr!("cannot read {place}", place))
                        .because(why)
                        .next(tr!("head {place}; a newer gongji may have written it", place)));
                }
            }
        }
        seeds.retain(|seed| seed.ledger == ledger);
        let old = seeds.len();
        let read = seeds.first().map_or(index, |seed| seed.index);
        let ledger = ledger.to_owned();
        let time = (time, Instant::now());
        let ended = HashMap::new();
        let mut ids = Ids { path, file: record, ledger, time, seeds, old, done, ended, read };
        if old == 0 {
            ids.renew(index)?;
        }
        Ok(ids)
    }

    /// Refuses a file that has some of the lines that were done, but not all of them. Those lines
    /// may be old ones, or new ones with the same content.
    async fn check_lines(&self, file: &Path) -> Result<(), CliError> {
        if self.done.is_empty() {
            return Ok(());
        }
        let input = File::open(file).map_err(|why| failed("read", file, &why))?;
        let (sender, mut lines) = mpsc::channel(1_000);
        let reading = tokio::task::spawn_blocking(move || lines::read(input, Unnamed::Named, &sender));
        let mut here = 0;
        while let Some(line) = lines.recv().await {
            let name = line.read.ok().and_then(|request| request.name);
            here += usize::from(name.is_some_and(|name| self.done.contains(&name.short())));
        }
        reading.await.expect("the reader does not panic").map_err(|why| failed("read", file, &why))?;
        let gone = self.done.len() - here;
        if here == 0 || gone == 0 {
            return Ok(());
        }
        let what = tr!("{} was sent before, with other lines", file.display());
        Err(CliError::usage(what)
            .because(tr!(
                "{here} lines that were done then are in it, and {gone} are not; nothing was sent",
                here,
                gone
            ))
            .next(tr!(
                "if it is a new file, give it a new name; if not, put back the lines that are missing"
            )))
    }

    /// Stores the names of lines that were done.
    pub fn keep_done<'a>(&mut self, names: impl Iterator<Item = &'a LineKey>) {
        let new: Vec<String> =
            names.map(LineKey::short).filter(|name| self.done.insert(name.clone())).collect();
        if !new.is_empty() {
            let line = json!({ "version": VERSION, "ledger": self.ledger, "done": new });
            let end = self.file.metadata().map(|found| found.len());
            // Errors are ignored and nothing is synced, because only `check_lines` uses these names.
            if self.file.write_all(format!("{line}\n").as_bytes()).is_err()
                && let Ok(end) = end
            {
                // If the incomplete line cannot be removed, the next run reports it and sends nothing.
                self.file.set_len(end).ok();
            }
        }
    }

    /// Creates and stores a new seed.
    fn renew(&mut self, index: u64) -> Result<(), CliError> {
        let (time, since) = self.time;
        let seed = RequestId::at(time + since.elapsed()).uuid();
        let seed = Seed { ledger: self.ledger.clone(), seed, index };
        let kept = self.file.write_all(seed.line().as_bytes()).and_then(|()| self.file.sync_all());
        let kept = kept.and_then(|()| sync_folder(folder_of(&self.path)));
        kept.map_err(|why| {
            failed("write", &self.path, &why).because(tr!("the lines that it is for were not sent"))
        })?;
        self.seeds.push(seed);
        Ok(())
    }

    /// True if the file was sent to this ledger before.
    pub fn is_known(&self) -> bool {
        self.old > 0
    }

    /// The known state of a line.
    pub fn find(&self, name: &LineKey) -> Known {
        let mut open = None;
        // Only ids of the last seed are still accepted.
        for seed in &self.seeds {
            let mut refused = 0;
            while let Some(outcome) = self.ended.get(&(seed.id(name, refused), name.caller.clone())) {
                match outcome {
                    Outcome::Refused(no) if !is_given_up(no) => refused += 1,
                    outcome => return Known::Ended(outcome.clone()),
                }
            }
            open = Some(seed.id(name, refused));
        }
        Known::Open(open.expect("there is a seed"))
    }

    /// True if a refused line must be sent again with another id. Its old id has expired, or was
    /// refused in an earlier run.
    ///
    /// # Errors
    /// The journal cannot be read, so the line's outcome is unknown.
    pub async fn goes_on(
        &mut self,
        client: &Client,
        name: &LineKey,
        refused: &Refused,
    ) -> Result<bool, CliError> {
        // If an id of this run has expired, this machine's clock is behind.
        if !self.is_old(refused.request_id) {
            return Ok(false);
        }
        if refused.reason == Reason::RequestExpired {
            // An expired id is never decided later, so the journal up to the refusal has everything.
            self.read_journal(client, refused.index).await?;
            if self.seeds.len() == self.old {
                self.renew(refused.index)?;
            }
            return Ok(true);
        }
        let before = refused.repeated && refused.is_final() && !is_given_up(refused);
        if before {
            self.note(name.caller.as_ref(), Outcome::Refused(refused.clone()));
        }
        Ok(before)
    }

    fn is_old(&self, request: RequestId) -> bool {
        self.seeds[..self.old].iter().any(|seed| seed.has_made(request))
    }
}

/// True if the request was reversed, so that its line is no longer wanted.
fn is_given_up(refused: &Refused) -> bool {
    refused.reason == Reason::ReversedBeforeArrival || refused.reversed_by.is_some()
}

#[cfg(test)]
mod tests {
    use super::super::refusal;
    use super::*;
    use client::Receipt;
    use proto::v1::Transaction;
    use proto::v1::transaction::Call;

    fn open(file: &Path, ledger: &str) -> Ids {
        Ids::open(file, ledger, 5, time_of_day()).expect("a record")
    }

    /// The id with which a line must be sent.
    fn open_id(ids: &Ids, name: &LineKey) -> RequestId {
        match ids.find(name) {
            Known::Open(request) => request,
            Known::Ended(outcome) => panic!("{outcome:?}"),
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
        let mut names = Names::default();
        let ids: Vec<String> = ["1.00", "1.00", "2.00"]
            .map(|amount| seed.id(&names.next(&credit(amount)), 0).to_string())
            .into();
        assert_eq!(ids[0], "019b2a3c-4d5e-756c-93e4-dcfa03a5f7e1");
        assert_eq!(ids[1], "019b2a3c-4d5e-7ea4-81ea-2f5cc8d0e20c");
        assert_eq!(ids[2], "019b2a3c-4d5e-7b3d-8a37-cba523b4cf36");
        let same = Transaction { request_id: ids[0].clone(), ..credit("1.00") };
        let id = seed.id(&Names::default().next(&same), 0).to_string();
        assert_eq!(id, ids[0], "its own id does not count");
    }

    #[test]
    fn the_seed_is_kept_beside_the_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("day.jsonl");
        let name = Names::default().next(&credit("1.00"));
        let first = open(&file, "one");
        let taken = Ids::open(&file, "one", 5, time_of_day()).expect_err("two at once");
        assert!(taken.what.contains("another gongji submit"), "{taken}");
        let id = open_id(&first, &name);
        drop(first);
        // This is the rest of an unused line after a power failure.
        let record = folder.path().join("day.jsonl.ids");
        let text = std::fs::read_to_string(&record).expect("a record");
        std::fs::write(&record, format!("{text}{{\"vers")).expect("written");
        assert_eq!(open_id(&open(&file, "one"), &name), id);
        assert_ne!(open_id(&open(&file, "other"), &name), id, "another ledger has its own ids");
        assert_eq!(open_id(&open(&file, "one"), &name), id);
        assert_eq!(std::fs::read_to_string(&record).expect("a record").lines().count(), 2);
        std::fs::write(&record, "nonsense\n").expect("written");
        let problem = Ids::open(&file, "one", 5, time_of_day()).expect_err("no").to_string();
        assert!(problem.contains("line 1 is not understood"), "{problem}");
    }

    #[test]
    fn what_was_reversed_since_is_not_sent_again() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("day.jsonl");
        drop(open(&file, "one"));
        let mut ids = open(&file, "one");
        let mut names = Names::default();
        let [paid, never_came, refused] = ["1.00", "2.00", "3.00"].map(|amount| names.next(&credit(amount)));
        let done = |request_id, events| {
            Outcome::Done(Receipt { request_id, index: 9, place: 1, repeated: false, events })
        };
        let reversal = |original: RequestId| {
            let reversed = proto::v1::Reversed { original: original.to_string(), ..Default::default() };
            let kind = Some(proto::v1::event::Kind::Reversed(reversed));
            done(RequestId::fresh(), vec![proto::v1::Event { kind }])
        };
        let no = |request_id| Outcome::Refused(refusal(request_id, Reason::PersonUnknown, 8, 0));
        let agency = Caller::agency("320500");
        let originals = [&paid, &never_came, &refused].map(|name| open_id(&ids, name));
        ids.note(Some(&agency), done(originals[0], Vec::new()));
        ids.note(Some(&agency), no(originals[2]));
        assert_ne!(open_id(&ids, &refused), originals[2], "it is tried again with another id");
        // Each caller has its own request ids, so these reversals belong to other requests.
        for original in originals {
            ids.note(Some(&Caller::National), reversal(original));
        }
        assert!(matches!(ids.find(&paid), Known::Ended(Outcome::Done(_))));
        assert_eq!(open_id(&ids, &never_came), originals[1]);
        for original in originals {
            ids.note(Some(&agency), reversal(original));
        }
        let Known::Ended(Outcome::Refused(given_up)) = ids.find(&refused) else { panic!("no longer wanted") };
        assert_eq!(given_up.reversed_by.as_deref(), Some("9-1"));
        let Known::Ended(Outcome::Reversed { by, .. }) = ids.find(&paid) else { panic!("done and reversed") };
        assert_eq!(by, "9-1");
        let Known::Ended(Outcome::Refused(refused)) = ids.find(&never_came) else { panic!("kept out") };
        assert_eq!(refused.reason, Reason::ReversedBeforeArrival);
    }
}
