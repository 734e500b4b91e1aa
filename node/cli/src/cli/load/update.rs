//! `gongji load persons --update`: shows and sends the differences between an export and the ledger.

use super::report::{Counts, show_load};
use super::{LoadArgs, Options, PreparedTable};
use crate::cli::interrupted;
use crate::cli_error::{CliError, Exit};
use crate::progress::TerminalObserver;
use crate::show::{self, Output};
use comfy_table::Cell;
use load::update::{
    Change, ChangedPerson, ExportRow, UnknownPersonPolicy, Update, UpdateReport, UpdateTally,
};
use load::{RowSum, Table};
use serde_json::{Map, Value, json};
use std::path::{Path, PathBuf};

#[derive(Debug, clap::Args)]
pub struct UpdateArgs {
    /// Make the ledger say what the file says: status, kind of insurance, area, retirement, termination and
    /// death
    #[arg(long)]
    pub update: bool,
    /// With --update: leave out the persons whom no agency has enrolled. With externally held accounts, they
    /// always are
    #[arg(long, requires = "update")]
    known_only: bool,
    /// With --update: list and count the changes, and send nothing
    #[arg(long, requires = "update", conflicts_with = "check")]
    dry_run: bool,
    /// With --update: the most persons whose insurance the file may end or stop
    /// [default: 1 % of the agency's persons in the ledger for ends, 10 % for stops, and at least 10]
    #[arg(long, value_name = "N", requires = "update")]
    max_ended: Option<u64>,
}

pub async fn run(args: &LoadArgs, options: &UpdateArgs, ids_out: Option<PathBuf>) -> Result<Exit, CliError> {
    let PreparedTable { table, agency, _lock } =
        args.prepare::<ExportRow>(&Options { ids_out, ..Options::default() }).await?;
    let Some(agency) = agency else {
        let report = load::dry_run::<ExportRow>(&table, args.rejects.as_deref(), &TerminalObserver)?;
        return Ok(show_load(args, &table, &report));
    };

    // Enrol sparingly: the ledger is shared, and never deletes a person.
    let enrols = agency.needs_all_persons() && !options.known_only;
    let update = Update {
        table: &table,
        agency: &agency,
        unknown: if enrols { UnknownPersonPolicy::Enrol } else { UnknownPersonPolicy::LeaveOut },
        rejects: args.rejects.as_deref(),
        observer: &TerminalObserver,
    };
    let report = tokio::select! {
        biased;
        report = compare_and_send(&update, options, args.output) => report?,
        () = interrupted() => {
            return Err(CliError::new(Exit::Interrupted, tr!("the load was interrupted"))
                .next(tr!("the same command goes on there, and does nothing twice")));
        }
    };
    Ok(if report.tally.rejected > 0 { Exit::Refused } else { Exit::Done })
}

async fn compare_and_send(
    update: &Update<'_>,
    options: &UpdateArgs,
    output: Output,
) -> Result<UpdateReport, CliError> {
    let plan = update.compare().await?;
    let plausible = plan.check(update, options.max_ended).await;
    if options.dry_run {
        let report = update.dry_run(plan, |person| {
            print_person(&person, output);
            Ok(())
        })?;
        if matches!(output, Output::Table) {
            show::line(tr!(
                "{} was only compared with the ledger: nothing was sent",
                update.table.path.display()
            ));
        }
        print_report(&report, update.table, output);
        return plausible.map(|()| report);
    }

    if plan.tally.changed > 0 {
        eprintln!("{}", changes_table(tr!("CHANGES TO SEND"), &plan.tally));
    }
    plausible?;
    let report = update.send(plan).await?;
    print_report(&report, update.table, output);
    Ok(report)
}

fn print_person(person: &ChangedPerson, output: Output) {
    let id = person.person().to_string();
    match output {
        Output::Json => {
            let change = |change: &Change| json!({ "kind": change.kind().key(), "value": change.value() });
            let changes: Vec<Value> = person.changes.iter().map(change).collect();
            show::line(json!({ "line": person.line, "person": id, "changes": changes }));
        }
        Output::Table => {
            let describe = |change: &Change| match change.value() {
                Some(value) => format!("{} {value}", change.kind().label()),
                None => change.kind().label(),
            };
            let changes: Vec<String> = person.changes.iter().map(describe).collect();
            show::line(tr!("line {line}, person {id}: {changes}", person.line, id, changes.join(&tr!("; "))));
        }
    }
}

fn print_report(report: &UpdateReport, table: &Table, output: Output) {
    let tally = &report.tally;
    let lines = [
        ("file", tr!("in the file"), tally.rows()),
        ("changed", tr!("with changes"), tally.changed),
        ("already", tr!("already in the ledger"), tally.unchanged),
        ("left_out", tr!("left out: not in the ledger, or insured elsewhere"), tally.left_out),
        (
            "passed_over",
            tr!("passed over: void, former, lower or supplementary insurance"),
            tally.passed_over,
        ),
        ("rejected", tr!("rejected"), tally.rejected),
    ];
    let counts = Counts {
        table,
        lines: lines.map(|(key, label, rows)| (key, label, RowSum { rows, fen: 0 })).into(),
        partly: tally.partly,
        rejects: report.rejects.as_deref(),
        not_counted: report.not_counted.as_deref(),
    };
    match output {
        Output::Json => {
            let changes: Map<String, Value> =
                tally.changes.iter().map(|(kind, persons)| (kind.key().to_owned(), json!(persons))).collect();
            let mut object = counts.json();
            object["changes"] = changes.into();
            object["conflicts"] = json!(report.conflicts.as_deref().map(Path::to_string_lossy));
            let waiting = report.waiting.as_deref().map(Path::to_string_lossy);
            object["waiting"] = json!({ "rows": tally.waiting, "file": waiting });
            show::line(object);
        }
        Output::Table => {
            if !tally.changes.is_empty() {
                show::line(changes_table(tr!("CHANGES"), tally));
            }
            counts.print();
            if let Some(path) = &report.waiting {
                show::line(tr!(
                    "rows of residents that wait while an employee's relations go on: {count}; {place} says until when",
                    tally.waiting,
                    path.display()
                ));
            }
            if let Some(path) = &report.conflicts {
                show::next_step(tr!(
                    "{} has the conflicts and disputed deaths: an area sends it to its province, and a province to the national agency",
                    path.display()
                ));
            }
        }
    }
}

/// The number of persons for each kind of change.
fn changes_table(heading: String, tally: &UpdateTally) -> String {
    let mut table = show::bare_table();
    table.add_row([Cell::new(heading), show::number(tr!("PERSONS"))]);
    for (kind, persons) in &tally.changes {
        table.add_row([Cell::new(kind.label()), show::number(*persons)]);
    }
    show::render(&table)
}
