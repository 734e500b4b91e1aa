//! The progress file of a load, which lies beside the table. It has a line for the header, one for each
//! finished batch, and one for the end. It holds no personal data.

use crate::LoadOptions;
use crate::agency::Agency;
use crate::observer::Observer;
use crate::output::file_exists_error;
use crate::row::LoadTally;
use program::files::{io_error, replace, with_suffix};
use program::{CliError, Exit};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};

/// The version of the file. It must also change with the size of a batch, and with the number of batches in
/// flight.
const VERSION: u32 = 1;
const END_LINE: &str = "\"end\"\n";

/// The first line.
#[derive(Debug, Deserialize, Serialize)]
pub struct LoadHeader {
    version: u32,
    /// The fingerprint of the table and of the key for persons.
    file: String,
    cluster: String,
    scope: String,
    /// A log index before all transactions of the load.
    index: u64,
    /// The lines that an earlier, finished load of the same file has rejected. Only these are sent, so that
    /// nothing comes back that has ended since, such as a relation.
    pub only: Option<Vec<u64>>,
}

impl LoadHeader {
    /// The header for a new load. `file` is the fingerprint of the table and the key.
    pub fn new(file: String, agency: &Agency) -> LoadHeader {
        LoadHeader {
            version: VERSION,
            file,
            cluster: agency.cluster.clone(),
            scope: agency.scope.code.clone(),
            index: agency.last_index(),
            only: None,
        }
    }

    /// The reason why this load cannot resume an earlier one.
    fn resume_mismatch(&self, earlier: &LoadHeader) -> Option<String> {
        if self.file != earlier.file {
            Some(tr!("the file or the pseudonymisation key has changed since"))
        } else if self.cluster != earlier.cluster {
            Some(tr!("it was sent to another cluster"))
        } else if self.scope != earlier.scope {
            Some(tr!("it was sent for {}", earlier.scope))
        } else {
            None
        }
    }
}

/// The line of a finished batch.
#[derive(Debug, Default, Deserialize, Serialize)]
pub struct FinishedBatch {
    /// The counts of all rows so far.
    pub tally: LoadTally,
    /// A log index that precedes all transactions of later batches.
    pub index: u64,
    /// The rejected lines of this batch, with their reasons.
    pub rejects: Vec<(u64, String)>,
}

/// The open progress file, and the state that it records.
pub struct LoadProgress {
    path: PathBuf,
    file: File,
    pub header: LoadHeader,
    pub tally: LoadTally,
    /// A log index before all transactions of the unfinished rows.
    pub index: u64,
    /// True if an earlier run may have sent some of the unfinished rows.
    pub is_resumed: bool,
}

impl LoadProgress {
    /// Resumes an unfinished load of a table, or begins a new one with this header.
    pub fn open(
        table: &Path,
        kind: &str,
        mut header: LoadHeader,
        options: &LoadOptions,
        observer: &dyn Observer,
    ) -> Result<LoadProgress, CliError> {
        let path = with_suffix(table, &format!(".{kind}.load"));
        if !options.restart && path.exists() {
            let (mut reader, earlier) = ProgressReader::open(&path)?;
            let mut last = FinishedBatch { index: earlier.index, ..Default::default() };
            let mut rejected = Vec::new();
            while let Some(batch) = reader.batch()? {
                rejected.extend(batch.rejects.iter().map(|(line, _)| *line));
                last = batch;
            }

            let difference = header.resume_mismatch(&earlier);
            if !reader.has_ended {
                if let Some(cause) = difference {
                    let message =
                        tr!("an earlier load of {} is not finished; nothing was sent", table.display());
                    return Err(CliError::new(Exit::Differs, message).because(cause).next(restart_hint()));
                }
                observer.notice(&tr!("going on with an earlier load, after {} rows", last.tally.rows()));
                let progress = LoadProgress::open_at(path, reader.bytes, earlier, &last)?;
                return Ok(LoadProgress { is_resumed: true, ..progress });
            }
            if difference.is_none() {
                let count = rejected.len();
                observer.notice(&tr!(
                    "this file was loaded before: only its {count} rejected rows are tried again",
                    count
                ));
                header.only = Some(rejected);
            }
        }

        // A resumed load may find the file of rejects that it has written itself. A new one needs a free
        // name.
        if let Some(rejects) = &options.rejects
            && rejects.exists()
        {
            return Err(file_exists_error(rejects));
        }
        let line = json_line(&header);
        replace(&path, &line)?;
        let last = FinishedBatch { index: header.index, ..Default::default() };
        LoadProgress::open_at(path, line.len() as u64, header, &last)
    }

    /// Opens the file for appending, and cuts it off after `bytes`, where its last whole line ends.
    fn open_at(
        path: PathBuf,
        bytes: u64,
        header: LoadHeader,
        last: &FinishedBatch,
    ) -> Result<LoadProgress, CliError> {
        let file =
            File::options().append(true).open(&path).and_then(|file| file.set_len(bytes).map(|()| file));
        let file = file.map_err(|error| io_error("write", &path, &error))?;
        Ok(LoadProgress { path, file, header, tally: last.tally, index: last.index, is_resumed: false })
    }

    /// Records a finished batch durably.
    pub fn add(&mut self, batch: &FinishedBatch) -> Result<(), CliError> {
        self.append(&json_line(batch))?;
        self.tally = batch.tally;
        self.index = batch.index;
        Ok(())
    }

    pub fn finish(&mut self) -> Result<(), CliError> {
        self.append(END_LINE)
    }

    fn append(&mut self, line: &str) -> Result<(), CliError> {
        let written = self.file.write_all(line.as_bytes()).and_then(|()| self.file.sync_data());
        written.map_err(|error| io_error("write", &self.path, &error))
    }

    /// Reads the reasons of the rejected rows.
    pub fn reasons(&self) -> Result<RejectReasons, CliError> {
        Ok(RejectReasons {
            reader: ProgressReader::open(&self.path)?.0,
            next: VecDeque::new(),
            is_exhausted: false,
        })
    }
}

fn json_line(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("a record of numbers and strings can always be serialised") + "\n"
}

fn restart_hint() -> String {
    tr!("--restart begins at the first row; rows that the ledger has are not loaded twice")
}

struct ProgressReader {
    path: PathBuf,
    file: BufReader<File>,
    /// The length of the whole lines that were read.
    bytes: u64,
    has_ended: bool,
}

impl ProgressReader {
    fn open(path: &Path) -> Result<(ProgressReader, LoadHeader), CliError> {
        let file = BufReader::new(File::open(path).map_err(|error| io_error("read", path, &error))?);
        let mut reader = ProgressReader { path: path.to_owned(), file, bytes: 0, has_ended: false };
        let first = serde_json::from_slice::<LoadHeader>(&reader.line()?.unwrap_or_default()).ok();
        let first = first.filter(|first| first.version == VERSION).ok_or_else(|| reader.damaged())?;
        Ok((reader, first))
    }

    /// The next line. One without its line end was torn by a crash, and does not count.
    fn line(&mut self) -> Result<Option<Vec<u8>>, CliError> {
        let mut line = Vec::new();
        self.file.read_until(b'\n', &mut line).map_err(|error| io_error("read", &self.path, &error))?;
        if !line.ends_with(b"\n") {
            return Ok(None);
        }
        self.bytes += line.len() as u64;
        Ok(Some(line))
    }

    fn batch(&mut self) -> Result<Option<FinishedBatch>, CliError> {
        let Some(line) = self.line()? else { return Ok(None) };
        self.has_ended = line == END_LINE.as_bytes();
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
pub struct RejectReasons {
    reader: ProgressReader,
    next: VecDeque<(u64, String)>,
    /// True once the file has no further batch.
    is_exhausted: bool,
}

impl RejectReasons {
    /// The reason of a line, if it was rejected. The caller must ask for each line, in order.
    pub fn take(&mut self, line: u64) -> Result<Option<String>, CliError> {
        while self.next.is_empty() && !self.is_exhausted {
            match self.reader.batch()? {
                Some(batch) => self.next = batch.rejects.into(),
                None => self.is_exhausted = true,
            }
        }
        if self.next.front().is_some_and(|(rejected, _)| *rejected == line) {
            return Ok(self.next.pop_front().map(|(_, reason)| reason));
        }
        Ok(None)
    }
}
