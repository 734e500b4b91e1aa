//! Opens the files that a crash has left, and checks that they hold everything that was promised.

use crate::replay::content_digest;
use crate::storage::crash_host::{FaultFreeHost, Promises, SavedVote};
use crate::storage::driver::{self, NODE, Storage, apply, log_settings, ready, state_settings};
use crate::storage::script::Script;
use node::host;
use node::host::fault::Fault;
use node::offline::data_dir::{DataDir, ExpectedDirState};
use node::raft::log::LogStore;
use node::state::{State, StateSettings};
use openraft::storage::RaftLogStorage;
use openraft::{EntryPayload, RaftLogReader};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::Path;
use std::sync::Arc;

/// A storage that has kept all of its promises.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CheckedStorage {
    /// Repairs that opening it has reported.
    pub notes: Vec<String>,
    /// The last index of the log.
    pub last: u64,
    /// The applied index of the state.
    pub applied: u64,
}

/// A storage that has broken a promise.
#[derive(Clone, Debug)]
pub enum CheckError {
    /// It reports the damage: it does not open, or an operation fails.
    Reported {
        /// The damaged file or folder that it names, or an earlier repair.
        place: String,
        /// The whole message.
        message: String,
    },
    /// It returns wrong data without an error.
    Silent(String),
}

impl CheckError {
    fn fault(fault: &Fault) -> CheckError {
        match fault {
            Fault::Corrupt { place, .. } => {
                CheckError::Reported { place: place.clone(), message: fault.to_string() }
            }
            Fault::WrongDirectory { path, .. } => {
                CheckError::Reported { place: path.display().to_string(), message: fault.to_string() }
            }
            _ => CheckError::Silent(format!("damage is reported as another fault: {fault}")),
        }
    }
}

/// An error of a state that was repaired. Its place is the reported repair.
fn repaired(state: &State, message: String) -> CheckError {
    CheckError::Reported { place: state.recovery_notes().join("; "), message }
}

fn silent<T>(what: String) -> Result<T, CheckError> {
    Err(CheckError::Silent(what))
}

/// Opens a storage as a node does.
pub fn open(path: &Path) -> Result<Storage, Fault> {
    let dir = DataDir::open_for_node(path, NODE, ExpectedDirState::New)?;
    let state = State::open(path, StateSettings { cluster: dir.cluster(), ..state_settings() })?;
    let log = LogStore::open(&path.join("log"), NODE, log_settings())?;
    Ok(Storage { dir, state, log })
}

/// Checks a storage against its promises. With `is_intact`, the state's files are undamaged, so the
/// state must be at its checkpoint.
pub fn check(
    script: &Script,
    path: &Path,
    promises: &Promises,
    is_intact: bool,
) -> Result<CheckedStorage, CheckError> {
    let _host = host::enter(Arc::new(FaultFreeHost::default()));
    let storage = open(path).map_err(|fault| CheckError::fault(&fault))?;
    let fault = storage.state.fault();
    // Records and keys are read on demand, and a reader that meets corrupt data unwinds.
    let checked = catch_unwind(AssertUnwindSafe(|| check_open(script, path, promises, is_intact, storage)));
    checked.unwrap_or_else(|panic| match &*fault.borrow() {
        Some(fault) => Err(CheckError::fault(fault)),
        None => resume_unwind(panic),
    })
}

fn check_open(
    script: &Script,
    path: &Path,
    promises: &Promises,
    is_intact: bool,
    storage: Storage,
) -> Result<CheckedStorage, CheckError> {
    let Storage { dir: _dir, state, mut log } = storage;
    let notes = state.recovery_notes();
    if let Some(note) = notes.iter().find(|note| is_intact && note.contains("is damaged (")) {
        return silent(format!("a crash is reported as damage: {note}"));
    }

    let last_index = check_log(script, path, promises, &mut log)?;
    let applied = state.applied();
    let index = applied.index();
    // A node checks this too before it starts.
    if index > 0 && !log.has_voted() {
        let place = path.join("log").display().to_string();
        return Err(CheckError::Reported {
            place,
            message: "the state is ahead of a log without a vote".into(),
        });
    }
    if index < log.purged_index() {
        let what = format!("the log begins after {}, the state is at {index}", log.purged_index());
        return if is_intact { silent(what) } else { Err(repaired(&state, what)) };
    }
    if index > promises.applied {
        return silent(format!("the state is at {index}, nothing was applied after {}", promises.applied));
    }
    if is_intact && index < promises.checkpoint {
        return silent(format!("the state is at {index}, a checkpoint ended at {}", promises.checkpoint));
    }

    check_state(script, &state)?;
    let snapshot = state.current_snapshot().map_err(|fault| CheckError::fault(&fault))?;
    let whole_file = snapshot
        .map(|snapshot| snapshot.write_single_file(&snapshot.path.with_extension("whole.tmp")))
        .transpose();
    whole_file.map_err(|fault| CheckError::fault(&fault))?;

    for next in index + 1..=last_index {
        apply(script, &state, next).map_err(|fault| CheckError::fault(&fault))?;
    }
    check_state(script, &state)?;
    match state.check_disk(&|_| true) {
        Ok(Some(reread)) if reread.different == 0 => {}
        Ok(_) => return silent("the state on disk is not the one in memory".into()),
        Err(fault) => return Err(CheckError::fault(&fault)),
    }
    check_journal(script, promises, &state, state.applied().index())?;
    Ok(CheckedStorage { notes, last: last_index, applied: index })
}

/// Checks the vote and the entries. Returns the last index whose entry is the script's.
fn check_log(
    script: &Script,
    path: &Path,
    promises: &Promises,
    log: &mut LogStore,
) -> Result<u64, CheckError> {
    let vote = ready(log.read_vote()).expect("it is in memory");
    // Only the term and the candidate are promised. A crash may lose the fact that the vote was committed.
    let vote = vote.map(|vote| (vote.leader_id.term, vote.leader_id.node_id));
    let is_found = |saved: Option<SavedVote>| saved.map(|saved| (saved.term, saved.candidate)) == vote;
    if !is_found(promises.vote) && (vote.is_none() || !is_found(promises.pending_vote)) {
        return silent(format!("the vote is {vote:?}, expected {:?}", promises.vote));
    }

    let state = ready(log.get_log_state()).expect("it is in memory");
    let purged = state.last_purged_log_id.map_or(0, |id| id.index);
    let last = state.last_log_id.map_or(0, |id| id.index);
    if purged > promises.purged {
        return silent(format!("the log is purged up to {purged}, requested was {}", promises.purged));
    }
    if last < promises.synced {
        return silent(format!("the log ends at {last}, but was synced up to {}", promises.synced));
    }

    let entries = match ready(log.try_get_log_entries(purged + 1..=last)) {
        Ok(entries) => entries,
        Err(error) => {
            let place = path.join("log").display().to_string();
            return Err(CheckError::Reported { place, message: error.to_string() });
        }
    };
    if entries.len() as u64 != last - purged {
        return silent(format!("{} entries between {purged} and {last}", entries.len()));
    }
    for (index, entry) in (purged + 1..).zip(entries) {
        let is_expected = index <= promises.written
            && entry.log_id == driver::log_id(driver::term_of(index), index)
            && match (&entry.payload, &script.step(index).batch) {
                (EntryPayload::Normal(batch), Some(expected)) => batch == expected,
                (EntryPayload::Blank, None) => true,
                _ => false,
            };
        if !is_expected {
            let was_truncated = promises.conflict.is_some_and(|from| index >= from);
            if was_truncated && matches!(entry.payload, EntryPayload::Blank) {
                return Ok(index - 1);
            }
            return silent(format!("entry {index} is not what was appended"));
        }
    }
    Ok(last)
}

/// Compares the digest and the records with the script.
fn check_state(script: &Script, state: &State) -> Result<(), CheckError> {
    let reader = state.offline_reader().map_err(|fault| CheckError::fault(&fault))?;
    let applied = reader.applied();
    let step = script.step(reader.applied().index());
    let content = content_digest(&reader);
    if applied.digest != step.digest || content != step.content {
        return silent(format!("the state at {} differs from the reference ledger", applied.index()));
    }
    Ok(())
}

fn check_journal(script: &Script, promises: &Promises, state: &State, end: u64) -> Result<(), CheckError> {
    let mut next = 1;
    while next <= end {
        let page = state.journal_read(next, 20_000).map_err(|fault| CheckError::fault(&fault))?;
        if let Some((from, to)) = page.missing
            && to > promises.installed
        {
            let is_reported = state.recovery_notes().iter().any(|note| note.contains("journal"));
            let what = format!("journal entries {from} to {to} are missing");
            return if is_reported { Err(repaired(state, what)) } else { silent(what) };
        }

        for record in &page.entries {
            let step = script.step(record.index);
            let is_same =
                step.batch.as_ref() == Some(&record.batch) && step.answers[..] == record.answers[..];
            if !is_same {
                return silent(format!("the journal has another entry {}", record.index));
            }
        }

        let indexes: Vec<u64> = page.entries.iter().map(|record| record.index).collect();
        let from = page.missing.map_or(next, |(_, to)| to + 1);
        let expected: Vec<u64> =
            (from..page.next).filter(|index| script.step(*index).batch.is_some()).collect();
        if indexes != expected {
            return silent(format!(
                "the journal has the entries {indexes:?} between {from} and {}",
                page.next
            ));
        }
        if page.next <= next {
            return silent(format!("reading the journal makes no progress at {next}"));
        }
        next = page.next;
    }
    Ok(())
}
