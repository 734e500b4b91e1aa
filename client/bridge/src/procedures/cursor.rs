//! The cursor: the database row that records how far the feed is booked.
//!
//! Every transaction that writes begins with [`Cursor::lock`] and ends with [`Cursor::commit`]. The lock
//! serializes the transactions of all bridges, so each sees what the previous one has done.

use super::database::{Connection, Parameter, Row, no_tables};
use super::plan::Phase;
use crate::error::{BridgeError, Exit, Result, unreadable};
use crate::keeping::millis;
use crate::ledger::LedgerStatus;
use crate::settings::Dialect;
use proto::text;

/// The version of the tables, and of `gongji_call`.
pub const VERSION: i64 = 2;

#[derive(Clone, Debug)]
pub struct Cursor {
    /// The id of the ledger's cluster. Indexes mean nothing in another one.
    pub cluster: String,
    /// The id of the ledger, which a restore keeps. It is empty if it is not known.
    pub ledger: String,
    pub phase: Phase,
    /// The time of the changeover that was taken over, in milliseconds since 1970.
    pub outside_since: i64,
    /// The index at which the accounts were taken over or corrected.
    pub taken_index: i64,
    /// The index of the last correction. Events up to it are recorded, but the book has their effects
    /// already.
    pub corrected_index: i64,
    /// All entries before this one are booked.
    pub next_index: i64,
    /// The number of transactions before this one.
    commits: i64,
    /// The number of references that this transaction has given out.
    references: i64,
}

/// The time of the last changeover, in milliseconds, as the cursor stores it.
pub fn last_changeover_ms(status: &LedgerStatus) -> i64 {
    millis(status.since()).cast_signed()
}

impl Cursor {
    const SELECT: &str = "SELECT version, province, cluster, state, taken_index, next_index, commits, ledger, \
         outside_since, corrected_index FROM gongji_cursor WHERE id = 1";

    /// Fails if the tables belong to another province. Returns their version.
    pub async fn check_province(database: &mut Connection, province: &str) -> Result<i64> {
        let sql = "SELECT version, province FROM gongji_cursor WHERE id = 1";
        version_of(&database.query(sql, &[]).await?.pop().ok_or_else(no_tables)?, province)
    }

    pub async fn read(database: &mut Connection, province: &str) -> Result<Cursor> {
        // Older tables lack some of the columns.
        check_version(Cursor::check_province(database, province).await?)?;
        Ok(Cursor::select(database, province, Cursor::SELECT).await?.0)
    }

    /// Begins a transaction, and waits for the lock on the row.
    pub async fn lock(database: &mut Connection, province: &str) -> Result<Cursor> {
        let (cursor, version) = Cursor::lock_any_version(database, province).await?;
        check_version(version).map(|()| cursor)
    }

    /// Like `lock`, but also accepts tables of an older version that already have this version's columns.
    /// Returns their version, too.
    pub async fn lock_any_version(database: &mut Connection, province: &str) -> Result<(Cursor, i64)> {
        database.begin().await?;
        let found = Cursor::select(database, province, &format!("{} FOR UPDATE", Cursor::SELECT)).await?;
        if database.dialect() == Dialect::Mysql {
            // `commit` overwrites this state, so it persists only if a procedure commits early. PostgreSQL
            // forbids that.
            let sql = "UPDATE gongji_cursor SET state = ? WHERE id = 1";
            database.query(sql, &[Parameter::Text(Phase::PartlyBooked.word())]).await?;
        }
        Ok(found)
    }

    async fn select(database: &mut Connection, province: &str, sql: &str) -> Result<(Cursor, i64)> {
        let row = database.query(sql, &[]).await?.pop().ok_or_else(no_tables)?;
        let version = version_of(&row, province)?;
        let cursor = Cursor {
            cluster: row.text(2),
            phase: Phase::of(&row.text(3))?,
            taken_index: row.number(4)?,
            next_index: row.number(5)?,
            commits: row.number(6)?,
            ledger: row.text(7),
            outside_since: row.number(8)?,
            corrected_index: row.number(9)?,
            references: 0,
        };
        Ok((cursor, version))
    }

    /// Ends the transaction. It always changes the row, so everything that it has read is on disk afterwards.
    pub async fn commit(&self, database: &mut Connection) -> Result<()> {
        let sql = "UPDATE gongji_cursor SET cluster = ?, ledger = ?, state = ?, version = ?, outside_since = ?, \
             taken_index = ?, corrected_index = ?, next_index = ?, commits = commits + 1 WHERE id = 1";
        let texts = [self.cluster.as_str(), &self.ledger, self.phase.word()].map(Parameter::Text);
        let numbers = [VERSION, self.outside_since, self.taken_index, self.corrected_index, self.next_index];
        database.query(sql, &[&texts[..], &numbers.map(Parameter::Number)].concat()).await?;
        database.commit().await
    }

    /// A text that no other call of this method returns, in any transaction that commits.
    pub fn new_serial(&mut self) -> String {
        self.references += 1;
        format!("{}-{}", self.commits, self.references)
    }

    /// A reference for a call that no event names.
    pub fn new_reference(&mut self, prefix: &str, index: i64) -> String {
        format!("{prefix}:{index}:{}", self.new_serial())
    }

    /// The log index that `gongji_accounts` reflects.
    pub fn reflected_index(&self) -> i64 {
        (self.next_index - 1).max(self.taken_index)
    }

    /// Records the cluster and the ledger to which the tables belong.
    pub fn join(&mut self, status: &LedgerStatus) {
        self.cluster.clone_from(&status.cluster);
        self.ledger.clone_from(&status.ledger);
    }

    /// True if the tables belong to this ledger, in whichever cluster. A ledger has the id of its first
    /// cluster.
    pub fn has_ledger_of(&self, status: &LedgerStatus) -> bool {
        self.cluster == status.cluster || self.cluster == status.ledger || self.ledger == status.ledger
    }

    /// True if the cluster of `status` is a later restore of the tables' ledger. The ids of restored clusters
    /// begin with a timestamp.
    pub fn is_succeeded_by(&self, status: &LedgerStatus) -> bool {
        let is_restored = status.cluster != status.ledger;
        self.has_ledger_of(status)
            && is_restored
            && (self.cluster == status.ledger || self.cluster < status.cluster)
    }

    /// Fails unless the accounts are taken over.
    pub fn check_phase(&self) -> Result<()> {
        let wrong_state = |what| BridgeError::new(Exit::WrongState, what);
        Err(match self.phase {
            Phase::PartlyBooked => partly_booked(),
            Phase::New => {
                wrong_state(text!("the accounts were not taken over yet")).next("gongji-bridge take-over")
            }
            Phase::HandedBack => wrong_state(text!("the accounts were handed back to the ledger"))
                .next("systemctl disable --now gongji-bridge"),
            Phase::Following | Phase::Leaving | Phase::Inside => return Ok(()),
        })
    }

    /// Fails unless the bridge may book the feed of this cluster.
    pub fn check_cluster(&self, cluster: &str) -> Result<()> {
        self.check_phase()?;
        if self.cluster == cluster {
            return Ok(());
        }
        let what = text!("the nodes belong to another cluster than the tables do");
        Err(BridgeError::new(Exit::WrongState, what).next(text!(
            "correct ledger.nodes, or see \"Recover\" in docs/alternatives/bridge-procedures.md"
        )))
    }

    /// Fails unless the bridge can go on with this cluster, maybe after a restore. The cursor must have been
    /// read first.
    pub fn check_ledger(&self, status: &LedgerStatus) -> Result<()> {
        self.check_cluster(if self.is_succeeded_by(status) { &self.cluster } else { &status.cluster })?;
        if self.reflected_index() <= status.index {
            return Ok(());
        }
        let what = text!(
            "the tables are at index {}, but the ledger ends at {}",
            self.reflected_index(),
            status.index
        );
        Err(BridgeError::new(Exit::WrongState, what)
            .next(text!("see \"Recover\" in docs/alternatives/bridge-procedures.md")))
    }
}

fn version_of(row: &Row, province: &str) -> Result<i64> {
    let version = row.number(0)?;
    if version > VERSION {
        return Err(unreadable(text!("the version of the bridge's tables")));
    }
    if row.text(1) != province {
        let what = text!("the tables belong to province {}, not to {province}", row.text(1), province);
        return Err(BridgeError::new(Exit::WrongState, what)
            .next(text!("correct `province` or [database] in the settings")));
    }
    Ok(version)
}

fn check_version(version: i64) -> Result<()> {
    if version == VERSION {
        return Ok(());
    }
    let what = text!("the tables and the routine gongji_call are those of an earlier version");
    Err(BridgeError::new(Exit::WrongState, what).next("gongji-bridge init"))
}

/// The error of tables in the state [`Phase::PartlyBooked`].
pub fn partly_booked() -> BridgeError {
    BridgeError::new(
        Exit::Usage,
        text!("a procedure has ended the transaction with a commit, so a part of its calls is booked"),
    )
    .next(text!(
        "remove COMMIT and DDL from the procedures, then see \"A procedure has committed\" in docs/alternatives/bridge-procedures.md"
    ))
}
