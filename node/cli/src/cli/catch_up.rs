//! `gongji catch-up`: shows a province's checklist after a restore, compares its book, and reports to the
//! ledger once every step is done.
//!
//! The ledger keeps the checklist, and the nodes refuse an early report. So the command is safe to run at any
//! time, anywhere.

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, RESPONSE_TIMEOUT, connect};
use crate::remote::scope::ScopeArgs;
use crate::show::{self, format_stamp};
use client::trust::Purpose;
use client::v1::{Checklist, ExportTable, ProgramReport, ReportExport, ReportRepeated, Restore};
use client::{Client, NotDone, Outcome};
use ledger::query::catch_up::BILLS_PROGRAM_NAME;
use load::Scope;
use node::host::clock::time_of_day;
use std::path::{Path, PathBuf};
use tokio::process::Command;

const BRIDGE_SETTINGS_PATH: &str = "/etc/gongji/bridge.toml";
/// The most institutions that a line names.
const MAX_LISTED_INSTITUTIONS: usize = 10;

#[derive(Debug, clap::Args)]
pub struct CatchUpArgs {
    /// The settings of the bridge, with which the book is compared [default: /etc/gongji/bridge.toml]
    #[arg(long, value_name = "FILE", env = "GONGJI_BRIDGE_CONFIG")]
    bridge: Option<PathBuf>,
    /// Compare this export of a book with procedures instead, as `gongji-bridge balances` writes it
    #[arg(long, value_name = "FILE", requires = "as_of")]
    book: Option<PathBuf>,
    /// The log index that `gongji-bridge balances` has printed for it
    #[arg(long, value_name = "INDEX", requires = "book")]
    as_of: Option<u64>,
    /// Give your word for a line that no program will tick off: bills, or the name of a program that is gone
    #[arg(long, value_name = "NAME")]
    done: Vec<String>,
    #[command(flatten)]
    scope: ScopeArgs,
    #[command(flatten)]
    nodes: Nodes,
}

pub async fn run(args: CatchUpArgs) -> Result<Exit, CliError> {
    let scope = args.scope.scope(&args.nodes)?;
    if !scope.is_province() {
        return Err(CliError::usage(tr!("only a whole province catches up"))
            .next(format!("--province {}", scope.province())));
    }
    connect(&args.nodes, Purpose::Caller(scope.caller())).await?;
    let client = args.nodes.client()?.acting_as(scope.caller()).within(RESPONSE_TIMEOUT);
    let province = &scope.code;
    let (restore, checklist) = read(&client, province).await?;
    let restored_at = restore.restored_at.and_then(|time| node::wire::stamp_from_proto("", &time).ok());
    show::line(tr!("the ledger was restored at {}", restored_at.map(format_stamp).unwrap_or_default()));
    if !restore.catching_up.contains(province) {
        client.province(province).await?;
        show::line(tr!("province {province} has caught up", province));
        return Ok(Exit::Done);
    }
    if restore.losses.is_empty() {
        show::warning(tr!(
            "the restored ledger was below rule level 10, so the clerks repeat their own work: docs/province/catch-up.md"
        ));
    }

    for name in &args.done {
        mark_step_done(&client, &scope, &restore, &checklist, name).await?;
    }
    let (_, mut checklist) = read(&client, province).await?;
    let is_book_next = checklist.has_bills && checklist.programs.iter().all(|program| program.has_repeated);
    let mut has_failed = false;
    if is_book_next && checklist.awaits_book {
        has_failed = compare_book(&args, &client, &scope, &restore).await? == Some(false);
        (_, checklist) = read(&client, province).await?;
    }
    if !print(&checklist, province, is_book_next, has_failed) {
        let late = client.provinces_without_bills().await?;
        if !late.is_empty() && checklist.programs.iter().any(|program| !program.has_repeated) {
            show::line(tr!(
                "programs hold releases, deaths and stops back for the bills of these provinces: {}",
                late.join(", ")
            ));
        }
        return Err(CliError::new(Exit::Differs, tr!("province {province} has not caught up yet", province))
            .next(tr!("do what the open lines say, and run this command again")));
    }
    ensure_done(client.report_caught_up(province).send().await?)?;
    show::line(tr!("province {province} has caught up", province));
    Ok(Exit::Done)
}

async fn read(client: &Client, province: &str) -> Result<(Restore, Checklist), CliError> {
    let Some(mut restore) = client.restore_in(province).await?.value else {
        return Err(CliError::new(Exit::WrongCluster, tr!("this ledger was never restored"))
            .because(tr!("these nodes may belong to the old cluster"))
            .next(tr!("give --addr the address of a node of the restored cluster")));
    };
    let checklist = restore.checklist.take().ok_or_else(|| {
        CliError::new(Exit::Refused, tr!("the ledger keeps no checklist below rule level 10"))
            .next(tr!("see \"Below rule level 10\" in docs/province/catch-up.md"))
    })?;
    Ok((restore, checklist))
}

fn ensure_done(outcome: Outcome) -> Result<(), CliError> {
    match outcome.done() {
        Ok(_) => Ok(()),
        Err(NotDone::Refused(refused)) => {
            Err(CliError::new(Exit::Refused, program::i18n::reason(refused.reason)))
        }
        Err(_) => Err(CliError::new(Exit::Unknown, tr!("the outcome is unknown"))
            .next(tr!("run the command again: it goes on"))),
    }
}

/// Handles `--done` for the platform's bills or a program.
async fn mark_step_done(
    client: &Client,
    scope: &Scope,
    restore: &Restore,
    checklist: &Checklist,
    name: &str,
) -> Result<(), CliError> {
    let office = match checklist.programs.iter().find(|program| label(program, &scope.code) == name) {
        Some(program) if program.has_repeated => return Ok(()),
        Some(program) => Some((program.office.clone(), program.program.clone())),
        None if name == BILLS_PROGRAM_NAME && checklist.has_bills => return Ok(()),
        None => (name == BILLS_PROGRAM_NAME).then(|| (scope.code.clone(), BILLS_PROGRAM_NAME.into())),
    };
    let (code, program) = office.ok_or_else(|| {
        CliError::usage(tr!("--done takes bills, or a program on the checklist, and not {}", name))
            .next("gongji catch-up")
    })?;
    let report = ReportRepeated { program, restored_at: restore.restored_at };
    ensure_done(client.acting_as(Scope { code }.caller()).call(report).send().await?)
}

/// Compares the book, and tells the ledger. Returns whether it agrees, or none if this machine has nothing to
/// compare with.
async fn compare_book(
    args: &CatchUpArgs,
    client: &Client,
    scope: &Scope,
    restore: &Restore,
) -> Result<Option<bool>, CliError> {
    let own = std::env::current_exe()
        .map_err(|error| program::files::io_error("read", Path::new("gongji"), &error))?;
    let Some((book, as_of)) = args.book.as_ref().zip(args.as_of) else {
        let settings =
            args.bridge.as_deref().or(Some(Path::new(BRIDGE_SETTINGS_PATH)).filter(|usual| usual.exists()));
        let Some(settings) = settings else { return Ok(None) };
        // The bridge reports the result to the ledger itself.
        let beside = Some(own.with_file_name("gongji-bridge")).filter(|program| program.exists());
        let mut bridge = Command::new(beside.unwrap_or_else(|| "gongji-bridge".into()));
        return run_child_command(bridge.arg("compare").arg("--config").arg(settings)).await.map(Some);
    };
    if as_of < restore.resumed_index {
        return Err(CliError::new(Exit::Differs, tr!("the export of the book is from before the restore"))
            .next("gongji-bridge balances --out FILE"));
    }
    let mut command = Command::new(own);
    command.args(["accounts", "compare", "--province", &scope.code, "--as-of", &as_of.to_string()]);
    command.arg("--theirs").arg(book).args(["--addr", &args.nodes.addresses.join(",")]);
    command.args(args.nodes.certs.iter().flat_map(|certs| ["--certs".as_ref(), certs.as_os_str()]));
    let agrees = run_child_command(&mut command).await?;
    let written_at = Some(time_of_day().into());
    let report = ReportExport { written_at, digest: None, table: ExportTable::Book.into(), failed: !agrees };
    ensure_done(client.call(report).send().await?).map(|()| Some(agrees))
}

/// Runs a command, whose output the user sees.
async fn run_child_command(command: &mut Command) -> Result<bool, CliError> {
    let status =
        command.args(["--lang", if program::i18n::is_chinese() { "zh" } else { "en" }]).status().await;
    let program = Path::new(command.as_std().get_program());
    Ok(status.map_err(|error| program::files::io_error("read", program, &error))?.success())
}

/// The name of a program, with its area unless it is the province's own.
fn label(program: &ProgramReport, province: &str) -> String {
    let ProgramReport { office, program, .. } = program;
    if office == province { program.clone() } else { format!("{office}/{program}") }
}

/// Prints a line for each step, with who must act. Returns true if all are done.
fn print(checklist: &Checklist, province: &str, is_book_next: bool, has_failed: bool) -> bool {
    let mut steps: Vec<(String, Option<String>)> = Vec::new();
    for program in &checklist.programs {
        let duty = if program.program.starts_with("desk") {
            tr!(
                "its operator: it must run, and reach the restored cluster. Its inbox lists the items that still wait"
            )
        } else {
            tr!("its operator: it must run, and reach the restored cluster. It waits for the bills")
        };
        steps.push((label(program, province), (!program.has_repeated).then_some(duty)));
    }
    let mut late = checklist.late_institutions.clone();
    if late.len() > MAX_LISTED_INSTITUTIONS {
        late.splice(MAX_LISTED_INSTITUTIONS.., ["…".to_owned()]);
    }
    let bills = tr!(
        "the platform's team: it sends its bills again, and reports that. Behind a gateway, these hospitals: their sums (3201) of the lost days must agree: {}",
        late.join(", ")
    );
    steps.push((BILLS_PROGRAM_NAME.into(), (!checklist.has_bills).then_some(bills)));
    let book = if !is_book_next {
        tr!("the other steps, after which it is compared")
    } else if has_failed {
        tr!("the book's team: the comparison above has not passed")
    } else {
        tr!("you: run this command on the bridge's host, or give it --bridge or --book")
    };
    steps.push(("book".into(), checklist.awaits_book.then_some(book)));

    let width = steps.iter().map(|(name, _)| name.len()).max().unwrap_or_default();
    for (name, duty) in &steps {
        show::line(match duty {
            None => format!("[x] {name}"),
            Some(duty) => format!("[ ] {name:width$}  {}", tr!("waits for {}", duty)),
        });
    }
    steps.iter().all(|(_, duty)| duty.is_none())
}
