//! The record of a load, in a file beside the table: a line for its beginning, one for each finished batch, and one
//! for its end. It has no person's data.

use super::row::LoadTally;
use crate::cli_error::{CliError, Exit};
use crate::files::{failed, replace, with_ending};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

/// The version of the file. It also stands for the size and the number of the batches that are under way.
const VERSION: u32 = 1;
const END: &str = "\"end\"\n";

/// The first line.
#[derive(Debug, Deserialize, Serialize)]
pub struct Beginning {
    version: u32,
    /// The fingerprint of the table and of the key for persons.
    file: String,
    cluster: String,
    scope: String,
    /// A log index before all transactions of the load.
    index: u64,
    /// The lines that an earlier load of the same file has rejected. Only these are sent. So nothing comes back that
    /// has ended since, such as a relation.
    pub only: Option<Vec<u64>>,
}

impl Beginning {
    pub fn new(file: String, cluster: String, scope: String, index: u64) -> Beginning {
        Beginning { version: VERSION, file, cluster, scope, index, only: None }
    }

    /// The reason why an earlier load cannot go on as this one.
    fn differs_from(&self, earlier: &Beginning) -> Option<String> {
        if self.file != earlier.file {
            Some(tr!("the file or the key for persons has changed since"))
        } else if self.cluster != earlier.cluster {
            Some(tr!("it was sent to another cluster"))
        } else {
            (self.scope != earlier.scope).then(|| tr!("it was sent for {}", earlier.scope))
        }
    }
}

/// The line of a finished batch.
#[derive(Debug, Default, Deserialize, Serialize)]
pub struct FinishedBatch {
    /// The counts of all rows so far.
    pub tally: LoadTally,
    /// A log index before all transactions of the rows below.
    pub index: u64,
    /// The rejected lines of this batch, with their reasons.
    pub rejects: Vec<(u64, String)>,
}

pub struct LoadProgress {
    path: PathBuf,
    file: File,
    pub beginning: Beginning,
    pub tally: LoadTally,
    /// A log index before all transactions of the unfinished rows.
    pub index: u64,
    /// True if an earlier run may have sent some of the unfinished rows.
    pub is_resumed: bool,
}

impl LoadProgress {
    /// Goes on with an unfinished load of a table, or begins a new one. `obstacle` prevents only a new one.
    pub fn open(
        table: &Path,
        kind: &str,
        mut now: Beginning,
        restart: bool,
        obstacle: Option<CliError>,
    ) -> Result<LoadProgress, CliError> {
        let path = with_ending(table, &format!(".{kind}.load"));
        if !restart && path.exists() {
            let (mut record, earlier) = LoadRecord::open(&path)?;
            let mut last = FinishedBatch { index: earlier.index, ..Default::default() };
            let mut rejected = Vec::new();
            while let Some(batch) = record.batch()? {
                rejected.extend(batch.rejects.iter().map(|(line, _)| *line));
                last = batch;
            }
            match (now.differs_from(&earlier), record.has_ended) {
                (None, true) => {
                    let count = rejected.len();
                    let text = tr!(
                        "this file was loaded before: only its {count} rejected rows are tried again",
                        count
                    );
                    eprintln!("{text}");
                    now.only = Some(rejected);
                }
                (Some(_), true) => {}
                (None, false) => {
                    eprintln!("{}", tr!("going on with an earlier load, after {} rows", last.tally.rows()));
                    return LoadProgress::at(path, record.bytes, earlier, &last, true);
                }
                (Some(why), false) => {
                    let what =
                        tr!("an earlier load of {} is not finished; nothing was sent", table.display());
                    return Err(CliError::new(Exit::Differs, what).because(why).next(restart_hint()));
                }
            }
        }
        obstacle.map_or(Ok(()), Err)?;
        let line = line(&now);
        replace(&path, &line)?;
        let last = FinishedBatch { index: now.index, ..Default::default() };
        LoadProgress::at(path, line.len() as u64, now, &last, false)
    }

    /// Opens the file behind its last whole line.
    fn at(
        path: PathBuf,
        bytes: u64,
        beginning: Beginning,
        last: &FinishedBatch,
        is_resumed: bool,
    ) -> Result<LoadProgress, CliError> {
        let file =
            File::options().append(true).open(&path).and_then(|file| file.set_len(bytes).map(|()| file));
        let file = file.map_err(|why| failed("write", &path, &why))?;
        Ok(LoadProgress { path, file, beginning, tally: last.tally, index: last.index, is_resumed })
    }

    pub fn add(&mut self, batch: &FinishedBatch) -> Result<(), CliError> {
        self.append(&line(batch))?;
        self.tally = batch.tally;
        self.index = batch.index;
        Ok(())
    }

    pub fn finish(&mut self) -> Result<(), CliError> {
        self.append(END)
    }

    fn append(&mut self, line: &str) -> Result<(), CliError> {
        let written = self.file.write_all(line.as_bytes()).and_then(|()| self.file.sync_data());
        written.map_err(|why| failed("write", &self.path, &why))
    }

    /// Reads the reasons of the rejected rows.
    pub fn reasons(&self) -> Result<Reasons, CliError> {
        Ok(Reasons { record: LoadRecord::open(&self.path)?.0, next: VecDeque::new(), is_read: false })
    }
}

fn line(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("it has numbers and texts") + "\n"
}

fn restart_hint() -> String {
    tr!("--restart begins at the first row; rows that the ledger has are not loaded twice")
}

/// Reads the file, a line at a time.
struct LoadRecord {
    path: PathBuf,
    file: BufReader<File>,
    /// The length of the whole lines that were read.
    bytes: u64,
    has_ended: bool,
}

impl LoadRecord {
    fn open(path: &Path) -> Result<(LoadRecord, Beginning), CliError> {
        let file = BufReader::new(File::open(path).map_err(|why| failed("read", path, &why))?);
        let mut record = LoadRecord { path: path.to_owned(), file, bytes: 0, has_ended: false };
        let first = serde_json::from_slice::<Beginning>(&record.line()?.unwrap_or_default()).ok();
        let first = first.filter(|first| first.version == VERSION).ok_or_else(|| record.damaged())?;
        Ok((record, first))
    }

    /// The next line. One without its end was cut off by a crash, and does not count.
    fn line(&mut self) -> Result<Option<Vec<u8>>, CliError> {
        let mut line = Vec::new();
        self.file.read_until(b'\n', &mut line).map_err(|why| failed("read", &self.path, &why))?;
        let line = Some(line).filter(|line| line.ends_with(b"\n"));
        self.bytes += line.as_ref().map_or(0, |line| line.len() as u64);
        Ok(line)
    }

    fn batch(&mut self) -> Result<Option<FinishedBatch>, CliError> {
        let Some(line) = self.line()? else { return Ok(None) };
        self.has_ended = line == END.as_bytes();
        if self.has_ended {
            return Ok(None);
        }
        serde_json::from_slice(&line).map(Some).map_err(|_| self.damaged())
    }

    fn damaged(&self) -> CliError {
        CliError::new(Exit::Differs, tr!("cannot read {}", self.path.display()))
            .because(tr!("it is damaged, or another version has written it"))
            .next(restart_hint())
    }
}

/// The reasons of the rejected rows, in their order.
pub struct Reasons {
    record: LoadRecord,
    next: VecDeque<(u64, String)>,
    /// True once the file has no further batch.
    is_read: bool,
}

impl Reasons {
    /// The reason of a line, if it was rejected. Each line is asked for, in order.
    pub fn of(&mut self, line: u64) -> Result<Option<String>, CliError> {
        while self.next.is_empty() && !self.is_read {
            match self.record.batch()? {
                Some(batch) => self.next = batch.rejects.into(),
                None => self.is_read = true,
            }
        }
        let is_next = self.next.front().is_some_and(|(rejected, _)| *rejected == line);
        Ok(is_next.then(|| self.next.pop_front()).flatten().map(|(_, reason)| reason))
    }
}
