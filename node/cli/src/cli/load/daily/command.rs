//! Runs the command for one export in a child process, and classifies its result.

use super::export::{Export, is_complete};
use crate::cli_error::{CliError, Exit};
use crate::connect::Nodes;
use client::v1::ExportTable;
use load::Scope;
use program::files::io_error;
use serde::Deserialize;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use tokio::process::Command;

/// The flags that a marker may have. The command itself checks their values.
const MARKER_FLAGS: [&str; 4] = ["--count", "--max-ended", "--allow-odd-numbers", "--as-of"];

/// Exit codes that blame the file: retrying it would fail in the same way.
const BAD_FILE_EXITS: [Exit; 5] = [Exit::Bug, Exit::Usage, Exit::Refused, Exit::NotFound, Exit::Differs];
/// Exit codes that blame the environment, so the file is retried.
const RETRYABLE_EXITS: [Exit; 5] =
    [Exit::Unreachable, Exit::Unknown, Exit::NotAllowed, Exit::WrongCluster, Exit::Interrupted];

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Loaded {
        rows: u64,
        /// The rows that are void, superseded by a later or higher insurance, or about persons not in the
        /// ledger.
        skipped: u64,
        rejected: u64,
    },
    /// The book matches the ledger.
    Agrees,
    /// The export has failed. Its report file says why.
    Failed,
}

/// The part of a load's JSON that the job needs.
#[derive(Deserialize)]
struct Counts {
    file: RowCount,
    rejected: RowCount,
    skipped: Option<RowCount>,
    passed_over: Option<RowCount>,
    left_out: Option<RowCount>,
    not_counted: Option<String>,
}

#[derive(Deserialize)]
struct RowCount {
    rows: u64,
}

/// Runs the command for each export, with the flags that all of them share.
pub struct Loader {
    program: PathBuf,
    flags: Vec<OsString>,
    known_only: bool,
}

/// The command-line flags in a marker file. None if it holds anything but allowed flags and numbers.
fn marker_flags(marker: &Path) -> Option<Vec<String>> {
    let text = program::text::read_unicode(marker).ok()?;
    let words: Vec<String> = text.replace('=', " ").split_whitespace().map(str::to_owned).collect();
    let is_flag = |word: &String| MARKER_FLAGS.contains(&word.as_str());
    // A longer number may be an identity number, which an error message would leak.
    let is_number = |word: &String| word.len() < 15 && word.parse::<u64>().is_ok();
    (words.first().is_none_or(is_flag) && words.iter().all(|word| is_flag(word) || is_number(word)))
        .then_some(words)
}

impl Loader {
    pub fn new(
        nodes: &Nodes,
        scope: &Scope,
        key: Option<&Path>,
        known_only: bool,
    ) -> Result<Loader, CliError> {
        let program =
            std::env::current_exe().map_err(|error| io_error("read", Path::new("gongji"), &error))?;
        let addresses = nodes.addresses.join(",");
        let scope_flag = if scope.is_province() { "--province" } else { "--area" };
        let language = if program::i18n::is_chinese() { "zh" } else { "en" };
        let flags = ["--addr", &addresses, scope_flag, &scope.code, "--lang", language];
        let mut flags = flags.map(OsString::from).to_vec();
        for (flag, path) in [("--certs", nodes.certs.as_deref()), ("--person-key", key)] {
            flags.extend(path.into_iter().flat_map(|path| [flag.into(), path.into()]));
        }
        Ok(Loader { program, flags, known_only })
    }

    /// Loads or compares an export, and writes its report. A bad file is not an `Err`.
    pub async fn load(&self, export: &Export, lock: File) -> Result<Verdict, CliError> {
        let path = export.report();
        let unwritten = |error: io::Error| io_error("write", &path, &error);
        let report = File::create(&path).map_err(unwritten)?;
        let marker = export.marker();
        let fail = |reason: String| {
            eprintln!("{reason}");
            writeln!(&report, "{reason}").map(|()| Verdict::Failed).map_err(unwritten)
        };
        let name = export.name.display();
        if !is_complete(&export.file(), &marker) {
            return fail(tr!("{name} was written after its marker; nothing was sent", name));
        }
        let Some(flags) = marker_flags(&marker) else {
            let allowed = MARKER_FLAGS.join(", ");
            return fail(tr!(
                "the marker of {name} must be readable, and may only have {allowed}; nothing was sent",
                name,
                allowed
            ));
        };

        let output = self.run(export, &flags, lock, &report).await.map_err(unwritten)?;
        // The differences of a book name persons, so they stay out of the log.
        if export.table != ExportTable::Book {
            eprint!("{}", String::from_utf8_lossy(&fs::read(&path).map_err(unwritten)?));
        }
        let among = |exits: &[Exit]| {
            exits.iter().copied().find(|exit| output.status.code() == Some(exit.code().into()))
        };
        let counts =
            among(&[Exit::Done, Exit::Refused]).and_then(|_| serde_json::from_slice(&output.stdout).ok());
        let Some(Counts { file, rejected, skipped, passed_over, left_out, not_counted }) = counts else {
            if export.table == ExportTable::Book && output.status.success() {
                return Ok(Verdict::Agrees);
            }
            if among(&BAD_FILE_EXITS).is_some() {
                return Ok(Verdict::Failed);
            }
            let exit = among(&RETRYABLE_EXITS).unwrap_or(Exit::InputOutput);
            return Err(CliError::new(exit, tr!("{name} is not finished, and waits for the next run", name))
                .because(output.status)
                .next(format!("cat {}", path.display())));
        };
        if let Some(reason) = not_counted {
            return fail(reason);
        }
        let skipped = [skipped, passed_over, left_out].into_iter().flatten().map(|count| count.rows).sum();
        Ok(Verdict::Loaded { rows: file.rows, skipped, rejected: rejected.rows })
    }

    /// Runs the command. Its messages go to the report, and so do the differences of a book.
    async fn run(
        &self,
        export: &Export,
        marker_flags: &[String],
        lock: File,
        report: &File,
    ) -> io::Result<Output> {
        let mut command = Command::new(&self.program);
        command.stdin(lock).stdout(Stdio::piped()).stderr(report.try_clone()?);
        match export.table {
            ExportTable::Book => {
                command.args(["accounts", "compare", "--theirs"]).stdout(report.try_clone()?)
            }
            ExportTable::Institutions => command.args(["load", "institutions", "--output", "json"]),
            _ => command
                .args(["load", "persons", "--update", "--output", "json"])
                .args(self.known_only.then_some("--known-only")),
        };
        command.arg(export.file()).args(&self.flags).args(marker_flags).spawn()?.wait_with_output().await
    }
}
