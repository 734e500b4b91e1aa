//! `gongji platform check`: a conformance test of how a province's platform sends its bills.
//!
//! A real node holds the `test_ledger`, with one family for each of the `cases`. The platform reaches it
//! through a proxy (`line`) that poses as three nodes. The proxy parses each `call` and its `reply`, injects
//! the `faults` of the patient's case, and records everything in `notes`. At the end, `judge` compares the
//! notes and the ledger with an `export` of the platform's bills.

mod call;
mod cases;
mod export;
mod faults;
mod judge;
mod keys;
mod line;
mod notes;
mod reply;
mod restores;
mod server;
mod steps;
mod test_ledger;

use crate::bench;
use crate::cli_error::{CliError, Exit};
use crate::demo::local;
use crate::show;
use crate::temp_dir::TempDir;
use anyhow::Result;
use cases::Case;
use judge::Verdict;
use line::FaultProxy;
use node::host::clock;
use spreadsheet::sheet::PlainCsvWriter;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use test_ledger::{TestHospital, TestLedger};
use tokio::sync::mpsc;

/// The commands of `gongji platform`.
#[derive(Debug, clap::Subcommand)]
pub enum PlatformCommand {
    /// Starts a ledger with test patients, and judges the bills that you send for them
    #[command(after_help = CHECK_HELP)]
    Check(CheckArgs),
}

const CHECK_HELP: &str = "\
Play the printed cases through your platform. Then type the name of an export of its bills, with these columns:
  setl_id  the number of the bill
  certno   the patient's identity number
  share    what relatives and cash pay together, in yuan; 0 after a cancellation
  aid      the part of it that relatives pay
  unsent   yes or no

The command ends with 0 once all cases are right, and with 8 if its input ends before.";

#[derive(Debug, clap::Args)]
pub struct CheckArgs {
    /// The hospital at which you play the cases
    #[arg(long, value_name = "CODE", default_value = "H41010000001", value_parser = TestHospital::of)]
    institution: TestHospital,
    /// The addresses of your own node and of two others, separated by commas. Missing ones get the next ports
    #[arg(long, value_name = "IP:PORT", default_value = "127.0.0.1:7701", value_delimiter = ',')]
    listen: Vec<SocketAddr>,
    /// The folder for the certificate, the key, the cases and the report. Later checks use the same
    /// certificate
    #[arg(long, value_name = "DIR", default_value = "platform-check")]
    dir: PathBuf,
}

/// Runs the command.
pub async fn run(PlatformCommand::Check(args): PlatformCommand) -> Result<Exit> {
    bench::unless_interrupted(async { Ok(check(&args).await?) }).await
}

async fn check(args: &CheckArgs) -> Result<Exit, CliError> {
    let (listeners, addresses): (Vec<_>, Vec<_>) = server::listen(&args.listen).await?.into_iter().unzip();
    // The report of an earlier check must not pass for this one's.
    local::write(&args.dir, "report.txt", &(tr!("NOT PASSED: no export was handed in") + "\n"))?;
    local::write(&args.dir, "cases.csv", &cases_as_csv())?;
    let scratch = TempDir::new("gongji-check", &[std::env::temp_dir(), args.dir.clone()])?;
    let ledger =
        TestLedger::start(&args.dir, scratch.path(), &args.institution, addresses.iter().map(SocketAddr::ip))
            .await?;
    let certs = ledger.platform_certs.clone();
    let (failures, mut failed) = mpsc::unbounded_channel();
    let line = FaultProxy::new(ledger, failures)?;
    server::spawn(listeners, scratch.path(), &line)?;
    print_instructions(args, &addresses, &certs);

    let mut typed = stdin_lines();
    loop {
        show::line(tr!("Type the name of the export, when you have played the cases:"));
        let name = tokio::select! {
            name = typed.recv() => name,
            Some(failure) = failed.recv() => return Err(failure),
        };
        let Some(name) = name else {
            return Err(CliError::new(Exit::Differs, tr!("the platform has not passed the check"))
                .next(tr!("correct it, delete the test patients' bills and rows, and check again")));
        };
        let export = Path::new(name.trim());
        match export::read(export) {
            Err(error) => eprintln!("{error}"),
            Ok(bills) => {
                if report(args, export, &line.judge(&bills).await?)? {
                    return Ok(Exit::Done);
                }
            }
        }
    }
}

/// The non-empty lines of stdin. A separate thread reads them, so that a blocked read cannot delay the
/// program's exit.
fn stdin_lines() -> mpsc::UnboundedReceiver<String> {
    let (sender, receiver) = mpsc::unbounded_channel();
    let lines = || std::io::stdin().lines().map_while(Result::ok).filter(|line| !line.trim().is_empty());
    std::thread::spawn(move || lines().try_for_each(|line| sender.send(line)));
    receiver
}

fn cases_as_csv() -> String {
    let mut csv = PlainCsvWriter::new(Vec::new());
    let written = csv.write_row(&["case", "certno", "steps", "script"]).and_then(|()| {
        for &case in Case::ALL {
            let script: Vec<String> = case.plan().steps.iter().map(|step| step.script()).collect();
            csv.write_row(&[case.name(), &case.certno(), &describe_steps(case), &script.join("; ")])?;
        }
        csv.finish()
    });
    String::from_utf8(written.expect("memory takes all bytes")).expect("all cells are text")
}

fn describe_steps(case: Case) -> String {
    case.plan().steps.iter().map(|step| step.sentence()).collect::<Vec<_>>().join(" ")
}

fn print_instructions(args: &CheckArgs, addresses: &[SocketAddr], certs: &Path) {
    let addresses = addresses.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",");
    let TestHospital { institution, area } = &args.institution;
    show::line(tr!("A test ledger is running. Set up a platform that has no bills of these patients:"));
    show::line(format!("\nexport GONGJI_ADDR={addresses}\nexport GONGJI_CERTS={}", certs.display()));
    show::line(format!("export GONGJI_PERSON_KEY={}\n", args.dir.join(keys::KEY_FILE).display()));
    show::line(tr!(
        "The patients are invented residents of {area}, without money of their own. Play these cases at {institution}:",
        area,
        institution
    ));
    for &case in Case::ALL {
        show::line(format!("  {:17} {}  {}", case.name(), case.certno(), describe_steps(case)));
    }
    show::line("");
}

/// Prints the verdicts, and writes them into the report. Returns true if all cases are right.
fn report(args: &CheckArgs, export: &Path, verdicts: &[(Case, Verdict)]) -> Result<bool, CliError> {
    let right = verdicts.iter().filter(|(_, verdict)| *verdict == Verdict::Right).count();
    let has_passed = right == verdicts.len();
    let mut lines = vec![tr!(
        "Check of a platform at {institution}, by gongji {version}, at {time}, with {file}",
        args.institution.institution,
        env!("CARGO_PKG_VERSION"),
        show::format_stamp(clock::now()),
        export.display()
    )];
    lines.extend(verdicts.iter().map(|(case, verdict)| format!("  {:17} {verdict}", case.name())));
    lines.extend(
        judge::first_mistake(verdicts)
            .map(|(case, mistake)| tr!("Correct this first, in {case}: {mistake}", case.name(), mistake)),
    );
    lines.push(match has_passed {
        true => tr!("PASSED: all {} cases are right", right),
        false => tr!("NOT PASSED: {right} of {count} cases are right", right, verdicts.len()),
    });
    let text = lines.join("\n") + "\n";
    let path = local::write(&args.dir, "report.txt", &text)?;
    show::line(text + &tr!("The report is in {}", path.display()));
    Ok(has_passed)
}
