//! `gongji load daily`: loads the exports that are put into a folder, and tells the ledger of failures.
//!
//! The [`folder`] holds the whole state of the job, so a run may be killed at any time. Each [`export`] is
//! loaded by the [`command`] that a person would run for it. [`reporter`] is the job's own connection to the
//! ledger.

mod command;
mod export;
mod folder;
mod reporter;

use crate::cli_error::{CliError, Exit};
use crate::connect::Nodes;
use crate::person_key::KeyArgs;
use crate::remote::scope::ScopeArgs;
use crate::show;
use client::v1::ExportTable;
use command::{Loader, Verdict};
use export::Export;
use folder::{Folder, Problem};
use reporter::Reporter;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

const HELP: &str = "\
Put each export into the folder, and then a marker with the same name and .ok at its end. The name begins with its kind:
  persons       is loaded with gongji load persons --update
  institutions  is loaded with gongji load institutions
  book          is compared with gongji accounts compare, after the others

The marker is empty, or has flags for its file: --count, --max-ended, --allow-odd-numbers or --as-of.
Each export moves on to the folder loaded or failed, and its rejected rows to review. docs/province/load.md is the manual.

The exit code is 8 while a file needs you, and otherwise 3 if rows were rejected.";

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub struct DailyArgs {
    /// The folder into which the exports are put
    folder: PathBuf,
    #[command(flatten)]
    key: KeyArgs,
    /// Leave out the persons whom no agency has enrolled, even if the ledger keeps your accounts
    #[arg(long)]
    known_only: bool,
    /// The days for which exports and their rejected rows are kept
    #[arg(long, value_name = "DAYS", default_value_t = 35, value_parser = clap::value_parser!(u16).range(1..))]
    keep: u16,
    /// The time after which a file that no longer changes and has no marker counts as failed
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = crate::config::value::duration)]
    max_wait: Duration,
    #[command(flatten)]
    scope: ScopeArgs,
    #[command(flatten)]
    nodes: Nodes,
}

pub async fn run(args: &DailyArgs) -> Result<Exit, CliError> {
    let folder = Folder::open(&args.folder)?;
    folder.prune(Duration::from_hours(24 * u64::from(args.keep)))?;
    // Move the files to `pending` even during an outage, or the next exports might overwrite them.
    let mut problems = folder.enqueue_exports(args.max_wait)?;
    let scope = args.scope.scope(&args.nodes)?;
    let reporter = Reporter::connect(&args.nodes, &scope).await?;
    let loader = Loader::new(&args.nodes, &scope, args.key.path(), args.known_only)?;
    let result = match reporter.check_key(&args.key).await {
        Ok(()) => load_pending(&folder, &loader, &reporter).await,
        Err(error) => Err(error),
    };

    // Report all failures again on each run, because loading another file clears them in the ledger.
    problems.extend(folder.failures()?);
    problems.iter().for_each(|Problem { text, .. }| eprintln!("{text}"));
    let mut failed: BTreeSet<ExportTable> = problems.iter().map(|problem| problem.table).collect();
    if result.as_ref().is_err_and(|error| !is_transient_error(error)) {
        failed.extend(folder.pending()?.iter().map(|export| export.table));
    }
    for table in failed {
        if let Err(error) = reporter.report_failure(table).await {
            show::warning(&tr!("the ledger was not told of the failure: {}", error.summary()));
        }
    }
    let exit = result?;
    if problems.is_empty() {
        return Ok(exit);
    }
    Err(CliError::new(Exit::Differs, tr!("files that need you: {}", problems.len())).next(tr!(
        "correct each file, or give its marker the flag that the report names. Then put both into {} again, or delete the file",
        args.folder.display()
    )))
}

/// True for an outage or an interruption.
fn is_transient_error(error: &CliError) -> bool {
    [Exit::Unreachable, Exit::Unknown, Exit::Interrupted].map(Exit::code).contains(&error.exit)
}

/// Loads the pending exports, starting with those that a restore has lost. An error that is not the file's
/// fault leaves the rest for the next run.
async fn load_pending(folder: &Folder, loader: &Loader, reporter: &Reporter) -> Result<Exit, CliError> {
    let restore = reporter.restore().await?.value;
    if let Some(restore) = &restore {
        let losses = reporter.unreported_losses(restore);
        folder.requeue_lost(losses)?;
        if folder.has_lost_exports(losses)? && reporter.awaits_bills(restore).await? {
            show::line(tr!(
                "a restore has lost exports. They and the later ones wait for the lost bills, for a day at most"
            ));
            return Ok(Exit::Done);
        }
    }
    let (books, tables): (Vec<_>, Vec<_>) =
        folder.pending()?.into_iter().partition(|export| export.table == ExportTable::Book);
    let exit = load_each(&tables, folder, loader, reporter).await?;
    let has_repeated = match &restore {
        Some(restore) => !folder.has_lost_exports(reporter.unreported_losses(restore))?,
        None => !tables.is_empty(),
    };
    if has_repeated {
        reporter.report_repeated(restore.as_ref()).await?;
    }
    load_each(&books, folder, loader, reporter).await.map(|_| exit)
}

async fn load_each(
    exports: &[Export],
    folder: &Folder,
    loader: &Loader,
    reporter: &Reporter,
) -> Result<Exit, CliError> {
    let mut exit = Exit::Done;
    for export in exports {
        let before = reporter.restore().await?.index;
        let verdict = loader.load(export, folder.share_lock()?).await?;
        // If the ledger is unreachable, a restore may lose this export.
        let after = reporter.restore().await.map_or(u64::MAX, |read| read.index);
        export.record_indexes(before, after, verdict == Verdict::Failed)?;
        let name = export.name.display();
        match verdict {
            Verdict::Failed => {}
            // A load reports its own success, and a comparison does not.
            Verdict::Agrees => {
                reporter.report_book_matches().await?;
                show::line(tr!("{name} agrees with the ledger", name));
            }
            Verdict::Loaded { rows, skipped, rejected } => {
                show::line(tr!(
                    "{name} is loaded; rows: {rows}, skipped: {skipped}, rejected: {rejected}",
                    name,
                    rows,
                    skipped,
                    rejected
                ));
                if rejected > 0 {
                    exit = Exit::Refused;
                }
            }
        }
        for list in folder.move_finished_export(export, verdict == Verdict::Failed)? {
            show::line(tr!("to review: {}", list.display()));
        }
    }
    Ok(exit)
}
