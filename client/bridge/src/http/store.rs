//! The bridge's embedded store: the ledger's accounts, the targets that the book has not reached, and the
//! work queue.
//!
//! Everything in it can be rebuilt from the ledger and the book. So no call waits for a commit, and a file
//! that is damaged, or has another format, is replaced by an empty one.

use super::account::{LedgerAccount, Target};
use super::parties::Reported;
use super::version::Position;
use crate::error::{BridgeError, Exit, Result};
use program::require_owner;
use proto::text;
use redb::{Database, DatabaseError, ReadableTable, StorageError, Table, TableDefinition, WriteTransaction};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::fs::{self, DirBuilder};
use std::io;
use std::ops::Bound;
use std::os::unix::fs::DirBuilderExt;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};

/// The format of the values. It enters their checksums. Raise it with every change of a stored type, except
/// for a new last field of [`Record`] whose default is a zero byte: see [`ADDED_FIELD_DEFAULTS`].
const FORMAT: u32 = 2;
const FILE: &str = "store.redb";
const CACHE_BYTES: usize = 64 << 20;
const PAGE_ACCOUNTS: usize = 1_000;

type PositionKey = (u64, u32, u32, u32);

const STATE: TableDefinition<(), &[u8]> = TableDefinition::new("state");
const ACCOUNTS: TableDefinition<&str, &[u8]> = TableDefinition::new("accounts");
const TARGETS: TableDefinition<(&str, PositionKey), &[u8]> = TableDefinition::new("targets");
/// The donor of each open application.
const DONORS: TableDefinition<&str, &str> = TableDefinition::new("donors");
/// Each id that was freed, with the person who has lost it.
const FORMER_HOLDERS: TableDefinition<(&str, &str), ()> = TableDefinition::new("losers");
/// The accounts that have work, by lane and time.
const SCHEDULE: TableDefinition<(u8, u64, &str), ()> = TableDefinition::new("schedule");

/// A queue of accounts that have work. Each gets its own share of the connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lane {
    /// A donor waits for an answer.
    Application,
    /// The last job has met an obstacle.
    Retry,
    /// The feed has changed the account.
    Posting,
    /// The account is read again, in case the book has lost something.
    Check,
}

/// The place of an account in the work queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Due {
    pub lane: Lane,
    /// The time from which the work is due, by the ledger's clock.
    pub time_ms: u64,
}

/// The kind of the obstacle that the last job of an account has met.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trouble {
    Delayed,
    Refused,
}

/// The first version that the bridge has seen in a person's account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FirstVersion {
    pub owner: String,
    /// The time at which it was seen, by the ledger's clock.
    pub seen_ms: u64,
}

/// The operator's consent, given through `take-over`, to charge a person's past payments to a new account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdjustmentConsent {
    /// The operator has seen this amount.
    Shown(i64),
    Approved,
}

/// All that the bridge keeps about a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    pub account: LedgerAccount,
    /// The number of the last event, so that a job can tell whether any has come meanwhile.
    pub revision: u64,
    /// The index of the last list that had the account.
    pub listed_index: u64,
    /// True if the person has ever applied. A call for that application may still be on its way.
    pub has_applied: bool,
    pub reported: Option<Reported>,
    pub first_version: Option<FirstVersion>,
    pub due: Option<Due>,
    pub trouble: Option<Trouble>,
    /// The number of jobs in a row that have met an obstacle.
    pub failures: u32,
    pub adjustment: Option<AdjustmentConsent>,
    /// The area of each open application, by its id.
    pub areas: BTreeMap<String, String>,
    /// The office of each open application, if that office was merged into the application's area.
    pub offices: BTreeMap<String, String>,
    /// The account's office and area, while it has a quota that was funded without an application and that
    /// the book has not checked.
    pub unchecked_in: Vec<String>,
}

/// Totals over all accounts. Each field counts accounts, except `total` and the open `applications`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub with_money: i64,
    /// The money that the ledger holds of them, in fen.
    pub total: i64,
    pub applications: i64,
    pub debits: i64,
    pub checks: i64,
    pub delayed: i64,
    pub refused: i64,
    pub uncovered: i64,
}

impl Counts {
    /// Adds a record, or removes it with a sign of -1.
    fn add(&mut self, record: &Record, sign: i64) {
        let account = &record.account;
        self.with_money += sign * i64::from(account.has_money());
        self.total += sign * account.total;
        self.applications += sign * account.applications.len() as i64;
        self.debits += sign * i64::from(account.freed_index.is_some());
        self.checks += sign * i64::from(record.due.is_some_and(|due| due.lane == Lane::Check));
        self.delayed += sign * i64::from(record.trouble == Some(Trouble::Delayed));
        self.refused += sign * i64::from(record.trouble == Some(Trouble::Refused));
        self.uncovered += sign * i64::from(account.is_uncovered);
    }
}

/// Whether an operator has agreed that the bridge updates this book to match the ledger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum TakeOver {
    /// The store is new, so the versions in the book must show whether a take-over has happened.
    #[default]
    Unknown,
    /// The ledger has kept the accounts, and may hold money that the book has, too.
    Needed,
    Done,
}

/// The facts that hold for all accounts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    pub province: String,
    /// The id of the ledger, which a restore does not change. It is empty before the first list.
    pub ledger: String,
    /// The cluster that has sent the last list.
    pub cluster: String,
    pub is_externally_held: bool,
    pub take_over: TakeOver,
    /// The stored accounts reflect all entries before this index. None while they must be listed again.
    pub next_index: Option<u64>,
    /// The last revision that any record has got.
    pub revision: u64,
    /// The person after whom the round of checks goes on.
    pub checked_person: String,
    /// The number of rounds of checks that go at full speed.
    pub fast_rounds: u8,
    /// The person of the last call that the book has done. A restored book is most likely to lack that call.
    pub last_booked: Option<String>,
    pub counts: Counts,
    /// True if `take-over` has shown sums, and the service has not run since. After it has run, an equal sum
    /// may belong to another account.
    pub has_just_shown: bool,
    /// The time of the changeover that was in force at the last list. Zero in stores of earlier versions.
    pub changeover_ms: u64,
    /// A copy of `next_index` that keeps its value while the accounts must be listed again.
    pub unread_index: u64,
    /// Identifies the last entry of the feed, by which the nodes tell whether they still have it. Empty after
    /// a list.
    pub last_entry: String,
}

/// The store, with its open transaction.
pub struct Store {
    /// It is declared before the database, because it must end first.
    transaction: Option<WriteTransaction>,
    database: Database,
    /// None for a temporary store.
    path: Option<PathBuf>,
    pub state: State,
}

fn store_error(error: impl Into<redb::Error>) -> BridgeError {
    let error: redb::Error = error.into();
    BridgeError::new(Exit::InputOutput, text!("store: {}", error))
        .next(text!("make room in the folder of book.store, or empty it: the bridge fills it again"))
}

fn checksum(key: &str, bytes: &[u8]) -> [u8; 4] {
    let mut hasher = crc32fast::Hasher::new_with_initial(FORMAT);
    hasher.update(key.as_bytes());
    hasher.update(bytes);
    hasher.finalize().to_le_bytes()
}

/// The bytes of a value, with a checksum. redb checks its own only when it opens a file.
fn encode(key: &str, value: &impl Serialize) -> Vec<u8> {
    let mut bytes = bincode::serde::encode_to_vec(value, bincode::config::standard())
        .expect("the stored types have only sequences of a known length");
    bytes.extend(checksum(key, &bytes));
    bytes
}

/// The defaults of the last fields of [`Record`] and [`State`], which earlier versions have not written.
const ADDED_FIELD_DEFAULTS: [u8; 4] = [0; 4];

/// Reads a value. If it is damaged, the file is deleted, so that the next start lists the accounts again.
fn decode<T: DeserializeOwned>(path: Option<&Path>, key: &str, bytes: &[u8]) -> Result<T> {
    if let Some((bytes, sum)) = bytes.split_last_chunk()
        && checksum(key, bytes) == *sum
        && let Ok((value, _)) = bincode::serde::decode_from_slice(
            &[bytes, &ADDED_FIELD_DEFAULTS].concat(),
            bincode::config::standard(),
        )
    {
        return Ok(value);
    }
    path.map_or(Ok(()), fs::remove_file).map_err(store_error)?;
    let error = BridgeError::new(Exit::InputOutput, text!("the store was damaged, and is deleted"));
    Err(error.next(text!("start the bridge again")))
}

fn position_key(position: Position) -> PositionKey {
    (position.index, position.place, position.number, position.line)
}

fn open_database(path: &Path) -> std::result::Result<Database, DatabaseError> {
    Database::builder().set_cache_size(CACHE_BYTES).set_check_integrity_on_open(true).create(path)
}

impl Store {
    /// Opens the store in a folder, or creates it.
    pub fn open(folder: &Path) -> Result<Store> {
        let path = folder.join(FILE);
        for place in [folder, &path] {
            require_owner(place)
                .map_err(|error| BridgeError::new(Exit::NotAllowed, error.summary()).next(error.next))?;
        }
        DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(|error| {
            BridgeError::new(Exit::Usage, text!("cannot write {}", folder.display()))
                .because(error)
                .next(text!("correct book.store"))
        })?;
        // redb may panic at a damaged page.
        match catch_unwind(|| open_database(&path)) {
            Ok(Ok(database)) => match Store::begin(database, Some(&path)) {
                Ok(store) => return Ok(store),
                Err(error) => tracing::debug!("{}", error.for_log().summary()),
            },
            Ok(Err(DatabaseError::DatabaseAlreadyOpen)) => {
                let what = text!("another bridge uses the store in {}", folder.display());
                return Err(BridgeError::new(Exit::WrongState, what)
                    .next(text!("stop it, or give each bridge its own book.store")));
            }
            Ok(Err(DatabaseError::Storage(StorageError::Io(error))))
                if error.kind() == io::ErrorKind::PermissionDenied =>
            {
                return Err(store_error(error));
            }
            Ok(Err(_)) | Err(_) => {}
        }

        tracing::warn!("the store cannot be read; beginning with an empty one");
        if path.exists() {
            fs::remove_file(&path).map_err(store_error)?;
        }
        Store::begin(open_database(&path).map_err(store_error)?, Some(&path))
    }

    /// A store for one command, so that the service can run beside it. Its file is unlinked once it is open,
    /// so a kill leaves nothing.
    pub fn temporary() -> Result<Store> {
        let file = tempfile::NamedTempFile::new().map_err(|error| {
            BridgeError::new(Exit::InputOutput, text!("cannot write {}", std::env::temp_dir().display()))
                .because(error)
        })?;
        Store::begin(
            Database::builder().set_cache_size(CACHE_BYTES).create(file.path()).map_err(store_error)?,
            None,
        )
    }

    fn begin(database: Database, path: Option<&Path>) -> Result<Store> {
        let transaction = database.begin_write().map_err(store_error)?;
        let state = match transaction.open_table(STATE).map_err(store_error)?.get(()).map_err(store_error)? {
            Some(bytes) => decode(path, "", bytes.value())?,
            None => State::default(),
        };
        Ok(Store { transaction: Some(transaction), database, path: path.map(Path::to_owned), state })
    }

    /// Writes all changes to the disk.
    pub fn commit(&mut self) -> Result<()> {
        let transaction = self.transaction.take().expect("no store is used after an error");
        let state = encode("", &self.state);
        transaction.open_table(STATE).map_err(store_error)?.insert((), &*state).map_err(store_error)?;
        transaction.commit().map_err(store_error)?;
        self.transaction = Some(self.database.begin_write().map_err(store_error)?);
        Ok(())
    }

    pub fn tables(&mut self) -> Result<Tables<'_>> {
        let transaction = self.transaction.as_ref().expect("no store is used after an error");
        Ok(Tables {
            state: &mut self.state,
            path: self.path.as_deref(),
            accounts: transaction.open_table(ACCOUNTS).map_err(store_error)?,
            targets: transaction.open_table(TARGETS).map_err(store_error)?,
            donors: transaction.open_table(DONORS).map_err(store_error)?,
            losers: transaction.open_table(FORMER_HOLDERS).map_err(store_error)?,
            schedule: transaction.open_table(SCHEDULE).map_err(store_error)?,
        })
    }
}

/// The tables of the open transaction.
pub struct Tables<'a> {
    pub state: &'a mut State,
    path: Option<&'a Path>,
    accounts: Table<'a, &'static str, &'static [u8]>,
    targets: Table<'a, (&'static str, PositionKey), &'static [u8]>,
    donors: Table<'a, &'static str, &'static str>,
    losers: Table<'a, (&'static str, &'static str), ()>,
    schedule: Table<'a, (u8, u64, &'static str), ()>,
}

impl Tables<'_> {
    pub fn get(&self, person: &str) -> Result<Option<Record>> {
        let bytes = self.accounts.get(person).map_err(store_error)?;
        bytes.map(|bytes| decode(self.path, person, bytes.value())).transpose()
    }

    /// Stores or removes a record, and updates the counts and the index tables.
    pub fn set(&mut self, person: &str, record: Option<&Record>) -> Result<()> {
        let previous = match record {
            Some(record) => self.accounts.insert(person, &*encode(person, record)),
            None => self.accounts.remove(person),
        };
        let previous: Option<Record> = previous
            .map_err(store_error)?
            .map(|bytes| decode(self.path, person, bytes.value()))
            .transpose()?;

        if let Some(previous) = previous {
            self.state.counts.add(&previous, -1);
            if let Some(due) = previous.due {
                self.schedule.remove((due.lane as u8, due.time_ms, person)).map_err(store_error)?;
            }
            for freed in &previous.account.freed_ids {
                self.losers.remove((&*freed.id, person)).map_err(store_error)?;
            }
            for application in &previous.account.applications {
                if self.donor(&application.id)?.as_deref() == Some(person) {
                    self.donors.remove(&*application.id).map_err(store_error)?;
                }
            }
        }
        let Some(record) = record else { return self.remove_targets(person, Position::end_of(u64::MAX)) };
        self.state.counts.add(record, 1);
        if let Some(due) = record.due {
            self.schedule.insert((due.lane as u8, due.time_ms, person), ()).map_err(store_error)?;
        }
        for freed in &record.account.freed_ids {
            self.losers.insert((&*freed.id, person), ()).map_err(store_error)?;
        }
        for application in &record.account.applications {
            self.donors.insert(&*application.id, person).map_err(store_error)?;
        }
        Ok(())
    }

    /// Some records after a person, in the order of the ids.
    pub fn records_after(&self, person: &str, limit: usize) -> Result<Vec<(String, Record)>> {
        let mut records = Vec::new();
        for row in
            self.accounts.range((Bound::Excluded(person), Bound::Unbounded)).map_err(store_error)?.take(limit)
        {
            let (person, bytes) = row.map_err(store_error)?;
            records.push((person.value().to_owned(), decode(self.path, person.value(), bytes.value())?));
        }
        Ok(records)
    }

    /// The donor of an open application.
    pub fn donor(&self, application: &str) -> Result<Option<String>> {
        Ok(self.donors.get(application).map_err(store_error)?.map(|person| person.value().to_owned()))
    }

    /// The persons who have lost an id.
    pub fn former_holders(&self, id: &str) -> Result<Vec<String>> {
        let mut persons = Vec::new();
        for row in self.losers.range((id, "")..).map_err(store_error)? {
            let (key, _) = row.map_err(store_error)?;
            let (freed_id, person) = key.value();
            if freed_id != id {
                break;
            }
            persons.push(person.to_owned());
        }
        Ok(persons)
    }

    pub fn add_target(&mut self, person: &str, target: &Target) -> Result<()> {
        let key = (person, position_key(target.position));
        self.targets.insert(key, &*encode(person, target)).map(drop).map_err(store_error)
    }

    /// The oldest targets of a person.
    pub fn targets(&self, person: &str, limit: usize) -> Result<Vec<Target>> {
        let range =
            (person, position_key(Position::default()))..=(person, position_key(Position::end_of(u64::MAX)));
        let rows = self.targets.range(range).map_err(store_error)?.take(limit);
        rows.map(|row| decode(self.path, person, row.map_err(store_error)?.1.value())).collect()
    }

    /// Removes the targets of a person up to a position.
    pub fn remove_targets(&mut self, person: &str, last: Position) -> Result<()> {
        let range = (person, position_key(Position::default()))..=(person, position_key(last));
        self.targets.retain_in(range, |_, _| false).map_err(store_error)
    }

    /// Removes the targets of everybody.
    pub fn remove_all_targets(&mut self) -> Result<()> {
        self.targets.retain(|_, _| false).map_err(store_error)
    }

    /// Up to `limit` persons of a lane that are due by `time_ms`, without those for which `skip` is true.
    pub fn due(
        &self,
        lane: Lane,
        time_ms: u64,
        limit: usize,
        skip: impl Fn(&str) -> bool,
    ) -> Result<Vec<String>> {
        let range = (lane as u8, 0, "")..(lane as u8, time_ms.saturating_add(1), "");
        let mut persons = Vec::new();
        for row in self.schedule.range(range).map_err(store_error)? {
            if persons.len() == limit {
                break;
            }
            let (key, _) = row.map_err(store_error)?;
            let (_, _, person) = key.value();
            if !skip(person) {
                persons.push(person.to_owned());
            }
        }
        Ok(persons)
    }

    /// The time of the oldest event that is not booked, ignoring accounts that wait for a retry.
    pub fn oldest_event_ms(&self) -> Result<Option<u64>> {
        let mut times = Vec::new();
        for lane in [Lane::Application as u8, Lane::Posting as u8] {
            let first = self.schedule.range((lane, 0, "")..(lane + 1, 0, "")).map_err(store_error)?.next();
            times.extend(first.transpose().map_err(store_error)?.map(|(key, _)| key.value().1));
        }
        Ok(times.into_iter().min())
    }
}

/// A walk over all records, a page at a time. They may change between two pages.
#[derive(Debug, Default)]
pub struct Scan {
    last_person: String,
}

impl Scan {
    pub fn next(&mut self, store: &mut Store) -> Result<Option<Vec<(String, Record)>>> {
        let page = store.tables()?.records_after(&self.last_person, PAGE_ACCOUNTS)?;
        let Some((last, _)) = page.last() else { return Ok(None) };
        self.last_person.clone_from(last);
        Ok(Some(page))
    }
}
