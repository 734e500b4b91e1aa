//! Downloads: the statement and the payment order of a closed month.

use crate::error::{Error, Result};
use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use client::Client;
use i18n::{half, in_english, tr};
use ledger::Month;
use statement::Report;
use statement::check::CheckItem;
use statement::data::Owner;
use statement::read::{self, BuildError, Dues, OpenMonth};
use std::fmt::Display;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::io::AsyncReadExt;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;
use uuid::Uuid;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

/// The most statements that are written at once. Further ones wait, so that the counters keep their processor time.
const MAX_CONCURRENT: usize = 2;
/// The size of the pieces in which a file is sent.
const CHUNK_BYTES: usize = 64 << 10;

/// The place in which statements are written.
pub struct Statements {
    dir: PathBuf,
    permits: Arc<Semaphore>,
    /// The sums for institutions that are known. A restore may close a month again, and then its period differs.
    due: parking_lot::Mutex<Vec<(Owner, proto::v1::Period, Dues)>>,
}

/// The files that can be downloaded.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Workbook,
    Order,
    /// The workbook and the csv files.
    Archive,
}

/// What somebody has asked for.
pub struct Job {
    /// Names that person to the nodes.
    pub client: Client,
    pub month: Month,
    pub owner: Owner,
    pub kind: Kind,
}

/// A file that is open, and is in no folder any more.
pub struct Download {
    pub name: String,
    file: File,
    bytes: u64,
}

/// A folder that is removed when it is dropped.
struct Scratch(PathBuf);

impl Drop for Scratch {
    fn drop(&mut self) {
        remove(&self.0);
    }
}

fn remove(dir: &Path) {
    if let Err(error) = fs::remove_dir_all(dir)
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!(folder = %dir.display(), why = %error, "temporary files cannot be removed");
    }
}

impl Statements {
    /// Removes what a desk that was killed has left behind. No other desk may use `data_dir`.
    pub fn new(data_dir: &Path) -> Statements {
        let dir = data_dir.join("statements");
        remove(&dir);
        Statements { dir, permits: Arc::new(Semaphore::new(MAX_CONCURRENT)), due: Default::default() }
    }

    /// The total of the page of payees, without premiums. It takes a scan of the month, so it is kept.
    pub async fn due_to_institutions(&self, client: &Client, month: Month, owner: Owner) -> Result<Dues> {
        let period = client.period(wire::format_month(month)).await?.value;
        if let Some((.., due)) = self.due.lock().iter().find(|known| known.0 == owner && known.1 == period) {
            return Ok(*due);
        }
        let _permit = self.permits.acquire().await.map_err(|_| Error::bug())?;
        let due =
            read::due_to_institutions(client, month, owner).await.map_err(|error| refusal(month, error))?;
        self.due.lock().push((owner, period, due));
        Ok(due)
    }

    /// Writes a file on a thread of its own. That thread owns the folder, so it is removed even if the browser has left.
    pub async fn write(&self, job: Job) -> Result<Download> {
        let permit = self.permits.clone().acquire_owned().await.map_err(|_| Error::bug())?;
        let dir = self.dir.join(Uuid::now_v7().to_string());
        let task = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            let scratch = Scratch(dir);
            job.run(&scratch.0)
        });
        task.await.map_err(|_| Error::bug())?
    }
}

impl Kind {
    /// The kind that the last part of an address names.
    pub fn of(file: &str) -> Option<Kind> {
        match file {
            "statement.xlsx" => Some(Kind::Workbook),
            "order.xlsx" => Some(Kind::Order),
            "files.zip" => Some(Kind::Archive),
            _ => None,
        }
    }

    fn media_type(self) -> &'static str {
        match self {
            Kind::Workbook | Kind::Order => {
                "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
            }
            Kind::Archive => "application/zip",
        }
    }
}

impl Job {
    /// Blocks until the file is written. The whole statement is checked also for the payment order, which moves money.
    fn run(&self, dir: &Path) -> Result<Download> {
        let building = read::build(&self.client, self.month, self.owner, OpenMonth::Refuse, dir);
        let (data, report) =
            Handle::current().block_on(building).map_err(|error| refusal(self.month, error))?;
        require_agreement(&report)?;
        let stem = data.file_stem();
        let name = match self.kind {
            Kind::Workbook => format!("{stem}.xlsx"),
            Kind::Order => statement::write_order(&data, dir).map_err(|error| unwritten(error.summary()))?,
            Kind::Archive => write_archive(dir, &stem, &report).map_err(unwritten)?,
        };
        let file = File::open(dir.join(&name)).map_err(unwritten)?;
        let bytes = file.metadata().map_err(unwritten)?.len();
        Ok(Download { name, file, bytes })
    }
}

/// Packs all files of a statement, and returns the name of the archive.
fn write_archive(dir: &Path, stem: &str, report: &Report) -> io::Result<String> {
    let name = format!("{stem}.zip");
    let mut archive = ZipWriter::new(File::create(dir.join(&name))?);
    for file in &report.files {
        let options = SimpleFileOptions::default().large_file(file.bytes >= u64::from(u32::MAX));
        archive.start_file(&file.name, options)?;
        io::copy(&mut File::open(dir.join(&file.name))?, &mut archive)?;
    }
    archive.finish()?;
    Ok(name)
}

/// Refuses a statement whose sums do not agree, and names them. Nobody may sign it, or pay by it.
fn require_agreement(report: &Report) -> Result<()> {
    if report.agrees() {
        return Ok(());
    }
    tracing::error!(why = in_english(|| differences(report)), "the sums of a statement do not agree");
    Err(Error::new(StatusCode::CONFLICT, "STATEMENT_DIFFERS", || {
        tr!(
            "sums of the statement do not agree ({causes}). Do not confirm or pay, and tell the operators of the system",
            differences(report)
        )
    }))
}

fn differences(report: &Report) -> String {
    let describe = |item: &CheckItem| {
        let should = item.expected.as_deref().unwrap_or_default();
        tr!("{}: {}, should be {should}", half(item.name), item.found, should)
    };
    let differing = report.items.iter().filter(|item| item.agrees() == Some(false));
    differing.map(describe).collect::<Vec<_>>().join(&tr!("; "))
}

fn refusal(month: Month, error: BuildError) -> Error {
    let month = wire::format_month(month);
    match error {
        BuildError::Open => {
            Error::new(StatusCode::CONFLICT, "MONTH_OPEN", || tr!("{month} is not closed", month))
        }
        BuildError::Closing => {
            Error::new(StatusCode::CONFLICT, "MONTH_CLOSING", || tr!("{month} is being closed", month))
        }
        BuildError::Node(error) => error.into(),
        BuildError::Invalid(cause) => {
            tracing::error!(why = cause, "the answer of a node is not understood");
            Error::new(StatusCode::BAD_GATEWAY, "ANSWER_INVALID", || {
                tr!("the answer of the node is not understood")
            })
        }
        BuildError::File(error) => unwritten(error.summary()),
    }
}

/// The error for a file that cannot be written. Only the log has the cause, which names the desk's folders.
fn unwritten(cause: impl Display) -> Error {
    tracing::error!(why = %cause, "a statement cannot be written");
    let text =
        || tr!("the desk cannot write the file; its disk may be full. Tell the operators of the system");
    Error::new(StatusCode::INTERNAL_SERVER_ERROR, "STATEMENT_UNWRITTEN", text)
}

impl Download {
    /// Sends the file piece by piece. Its length lets the browser notice if it is cut off.
    pub fn into_response(self, kind: Kind) -> Response {
        let chunks = futures::stream::try_unfold(tokio::fs::File::from_std(self.file), |mut file| async {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            let bytes = file.read_buf(&mut chunk).await?;
            io::Result::Ok((bytes > 0).then_some((chunk, file)))
        });
        let headers = [
            (header::CONTENT_TYPE, kind.media_type().to_owned()),
            (header::CONTENT_LENGTH, self.bytes.to_string()),
            (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{}\"", self.name)),
        ];
        (headers, Body::from_stream(chunks)).into_response()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_whose_sums_differ_is_refused_with_the_cause() {
        let report = |found: &str| Report {
            items: vec![CheckItem {
                name: "应付合计 payable",
                found: found.into(),
                expected: Some("650.00".into()),
            }],
            files: Vec::new(),
            moved_aside: Vec::new(),
            across: Default::default(),
            inside: 0,
            counterparties: 0,
            totals: Default::default(),
        };
        assert!(require_agreement(&report("650.00")).is_ok());
        let error = require_agreement(&report("649.00")).expect_err("the sums differ");
        assert!(format!("{error:?}").contains("(payable: 649.00, should be 650.00)"), "{error:?}");
    }

    #[test]
    fn files_of_a_desk_that_was_killed_are_removed() {
        let data_dir = tempfile::tempdir().expect("a folder");
        let left = data_dir.path().join("statements/1");
        fs::create_dir_all(&left).expect("a folder");
        Statements::new(data_dir.path());
        assert!(!left.exists());
    }
}
