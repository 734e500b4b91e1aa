//! Reads the tables that offices hand in, and loads the persons, balances, bindings and institutions of a
//! province's book into the ledger. [`kinds`] declares each table, and [`Table`] reads it from a csv file or
//! a workbook.
//!
//! ```no_run
//! use load::{Agency, LoadOptions, PersonRow, Silent, Table, TableOptions, kinds};
//! use std::future::pending;
//! use std::path::Path;
//!
//! async fn load_persons(agency: Agency) -> Result<(), Box<dyn std::error::Error>> {
//!     let table = Table::open(Path::new("persons.csv"), &kinds::PERSONS, TableOptions::for_lookups(None), &Silent)?;
//!     let report = load::run::<PersonRow>(&table, agency, &LoadOptions::default(), &Silent, pending()).await?;
//!     assert_eq!(report.tally.rejected.rows, 0);
//!     Ok(())
//! }
//! ```
//!
//! A load reads its file three times. [`Table::open`] checks all of it before anything is sent. [`run`] then
//! sends it a batch at a time, and notes each finished batch in a progress file. Last, it copies the rejected
//! rows to a file of their own.
//!
//! Every row is idempotent without a request id: the ledger itself refuses a second enrolment, a second use
//! of a reference, and a second relation. So a row may be sent again at any time, from any file.
//!
//! A load adds what the ledger lacks. An [`update`] also changes the persons that it has.

// Every module uses `tr!`.
#[macro_use]
extern crate program;

mod age;
mod agency;
mod balances;
mod bindings;
mod institutions;
pub mod kinds;
pub mod list;
mod observer;
mod output;
mod persons;
mod progress;
mod row;
mod scope;
mod send;
pub mod sorter;
mod stops;
mod table;
pub mod update;

pub use agency::{Agency, ClusterClock};
pub use balances::BalanceRow;
pub use bindings::BindingRow;
pub use institutions::InstitutionRow;
pub use observer::{Observer, PassProgress, Silent};
pub use output::write_ids;
pub use persons::PersonRow;
pub use row::{LoadRow, LoadTally, ReadRow, RowSum, Verdict};
pub use scope::Scope;
pub use table::{Rows, Table, TableOptions};

use age::Export;
use identity::PersonKey;
use program::{CliError, Exit};
use progress::{LoadHeader, LoadProgress};
use std::path::{Path, PathBuf};

/// The choices for a load.
#[derive(Clone, Debug, Default)]
pub struct LoadOptions {
    /// A new file for the rejected rows. Without one, they are written beside the table.
    pub rejects: Option<PathBuf>,
    /// True if the progress of earlier loads of the file is forgotten.
    pub restart: bool,
    /// True if an opening balance may be booked to an account that has had other credits.
    pub allow_credited: bool,
    /// The most institutions that the file may stop, if the user has confirmed a number.
    pub max_ended: Option<u64>,
}

/// The result of a load or of a dry run.
#[derive(Clone, Debug)]
pub struct LoadReport {
    pub tally: LoadTally,
    /// The file with the rejected rows, if there are any.
    pub rejects: Option<PathBuf>,
    /// The reason why the file does not count as an export.
    pub not_counted: Option<String>,
}

/// Loads a file that was checked, or resumes an unfinished load of it. Stops sending when `interrupted`
/// completes.
///
/// # Errors
/// The load has not finished. Another call resumes it, and does nothing twice.
pub async fn run<R: LoadRow>(
    table: &Table,
    mut agency: Agency,
    options: &LoadOptions,
    observer: &dyn Observer,
    interrupted: impl Future<Output = ()>,
) -> Result<LoadReport, CliError> {
    agency.allow_credited = options.allow_credited;
    agency.max_ended = options.max_ended;
    Export { file: table, table: R::TABLE, agency: &agency }.check_age(false).await?;
    R::prepare(&mut agency, table).await?;

    let fingerprint =
        format!("{} {}", table.hash()?, table.key().map(PersonKey::fingerprint).unwrap_or_default());
    let header = LoadHeader::new(fingerprint, &agency);
    let mut progress = LoadProgress::open(&table.path, R::NAME, header, options, observer)?;
    let sent = tokio::select! {
    sent = send::send_all::<R>(table, &agency, &mut progress, observer) => sent,
    () = interrupted => Err(CliError::new(Exit::Interrupted, tr!("the load was interrupted"))),
    };
    sent.map_err(|error| explain_unfinished(error, progress.tally.rows(), table.count()))?;

    let mut rejects = None;
    if progress.tally.rejected.rows > 0 {
        let mut reasons = progress.reasons()?;
        rejects = output::write_rejects(table, options.rejects.as_deref(), observer, |rows| {
            reasons.take(rows.line())
        })?;
    }
    let not_counted =
        Export { file: table, table: R::TABLE, agency: &agency }.report(progress.tally.rejected.rows).await?;
    progress.finish()?;
    Ok(LoadReport { tally: progress.tally, rejects, not_counted })
}

/// Sends nothing, and writes the rows that cannot be read to `rejects`. The other rows count as loaded.
pub fn dry_run<R: ReadRow>(
    table: &Table,
    rejects: Option<&Path>,
    observer: &dyn Observer,
) -> Result<LoadReport, CliError> {
    let mut tally = LoadTally::default();
    let rejects = output::write_rejects(table, rejects, observer, |rows| {
        let row = rows.parse(R::read);
        let verdict = match &row {
            Ok(Some(_)) => Verdict::Loaded,
            Ok(None) => Verdict::Skipped,
            Err(reason) => Verdict::Rejected(reason.clone()),
        };
        tally.count(&verdict, rows.amount().unwrap_or_default());
        Ok(row.err())
    })?;
    Ok(LoadReport { tally, rejects, not_counted: None })
}

/// Adds to an error how far the load has come, and how to resume it.
fn explain_unfinished(error: CliError, done: u64, count: u64) -> CliError {
    let error = error.because(tr!(
        "{done} of {count} rows are finished, and some of the next ones may be done",
        done,
        count
    ));
    let resume = tr!("the same command goes on there, and does nothing twice");
    if error.next.is_empty() { error.next(resume) } else { error.because(resume) }
}
