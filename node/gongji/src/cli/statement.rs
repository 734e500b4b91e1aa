//! `gongji statement`: writes a province's monthly statement, compares two statements, and submits
//! what was marked in one.

mod submit;

use crate::cli_error::{CliError, Exit};
use crate::language::half;
use crate::provinces;
use crate::remote::connect::Nodes;
use crate::remote::scope::ScopeArgs;
use crate::remote::statement::build;
use crate::show::{self, Output};
use crate::statement::diff::{self, Diff, DiffLine, PageKind};
use crate::statement::{Report, facts, words};
use crate::yuan;
use comfy_table::Cell;
use ledger::Month;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};

/// The commands of `gongji statement`.
#[derive(Debug, clap::Subcommand)]
pub enum StatementCommand {
    /// Writes the statement of a closed month for a province or an area, as a workbook and as csv files
    Build {
        /// The month, such as 2026-10
        #[arg(value_name = "YYYY-MM", value_parser = month)]
        month: Month,
        #[command(flatten)]
        scope: ScopeArgs,
        /// The folder for the files; created if it does not exist
        #[arg(long, value_name = "DIR", default_value = ".")]
        out: PathBuf,
        /// Write a preliminary statement of a month that is not closed; every page says so
        #[arg(long)]
        open: bool,
        #[command(flatten)]
        nodes: Nodes,
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Compares a statement with another copy of it, or with the statement of another province
    Diff {
        /// Our details csv, our summary csv, or the folder of our statement
        ours: PathBuf,
        /// Their file or folder, of the same province or of another one
        theirs: PathBuf,
        /// The most differences that are listed per page; all are counted
        #[arg(long, value_name = "N", default_value_t = 1_000)]
        most: usize,
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Confirms, disputes and pays the lines that were marked in a statement
    Submit(submit::SubmitMarks),
}

/// Reads a month such as `2026-10` or `2026年10月`.
pub fn month(text: &str) -> Result<Month, String> {
    let text = crate::text::month(text).unwrap_or_else(|| text.to_owned());
    node::wire::month_from_proto("month", &text).map_err(|bad| bad.problem)
}

pub async fn run(command: StatementCommand) -> Result<Exit, CliError> {
    match command {
        StatementCommand::Build { month, scope, out, open, nodes, output } => {
            let owner =
                facts::Owner::of_code(&scope.scope(&nodes)?.0).expect("a scope is a province or an area");
            let (facts, report) = build(&nodes, month, owner, open, &out).await?;
            match output {
                Output::Json => show::line(built_json(&facts, &report, &out)),
                Output::Table => show::line(built(&facts, &report, &out)),
            }
            check(&report)
        }
        StatementCommand::Diff { ours, theirs, most, output } => {
            let found = diff::diff(&ours, &theirs, most)?;
            match output {
                Output::Json => {
                    show::line(json!({ "pages": found.iter().map(diff_json).collect::<Vec<_>>() }))
                }
                Output::Table => show::line(found.iter().map(differences).collect::<Vec<_>>().join("\n\n")),
            }
            Ok(if found.iter().all(Diff::is_equal) { Exit::Done } else { Exit::Differs })
        }
        StatementCommand::Submit(args) => submit::run(args).await,
    }
}

/// Refuses a statement whose sums do not agree.
fn check(report: &Report) -> Result<Exit, CliError> {
    if report.agrees() {
        return Ok(Exit::Done);
    }
    let mut problem = CliError::new(Exit::Differs, tr!("sums of the statement do not agree"))
        .next("gongji audit, and the check page of the statement");
    for item in report.items.iter().filter(|item| item.agrees() == Some(false)) {
        let should = item.should.as_deref().unwrap_or_default();
        problem.why.push(tr!("{}: {}, should be {should}", item.name, item.found, should));
    }
    Err(problem)
}

/// Describes the written files.
fn built(facts: &facts::Facts, report: &Report, dir: &Path) -> String {
    let status = match &facts.closed {
        Some(closed) => {
            let (day, time) = facts::clock(closed.at);
            let at = format!("{day} {time}");
            tr!("closed {at} +08:00", at)
        }
        None => tr!("PRELIMINARY: the month is open"),
    };
    let (payable, receivable) = report.across;
    let reach =
        report.tally.reach.map_or_else(String::new, |(first, last)| tr!(", {first} to {last}", first, last));
    let compared = report.items.iter().filter(|item| item.agrees().is_some()).count();
    let agree = report.items.iter().filter(|item| item.agrees() == Some(true)).count();
    let whose = format!("{} {} ({})", facts.month(), facts.owner.name(), facts.owner);
    let mut lines = vec![tr!("{whose}: {status}, read at index {}", whose, status, facts.read.0)];
    let [net, payable, receivable] = [receivable - payable, payable, receivable].map(yuan::grouped);
    match facts.owner.area {
        Some(_) => lines.push(tr!(" payable {} 元   receivable {} 元   net {} 元", payable, receivable, net)),
        None => lines.extend([
            tr!(
                " payable {} 元   receivable {} 元   net {} 元   {} areas of other provinces",
                payable,
                receivable,
                net,
                report.counterparties
            ),
            tr!(" between areas of the province {} 元", yuan::grouped(report.inside)),
        ]),
    }
    lines.push(tr!(" {} movements{reach}", report.tally.rows, reach));
    lines.push(tr!(" {agree} of {compared} checks agree", agree, compared));
    for file in &report.files {
        lines.push(tr!(
            "wrote {} ({} bytes, sha-256 {})",
            dir.join(&file.name).display(),
            file.bytes,
            file.sha256
        ));
    }
    for (old, new) in &report.kept {
        lines.push(tr!("{} may have somebody's changes, so it is kept as {}", old.display(), new.display()));
    }
    lines.join("\n")
}

fn built_json(facts: &facts::Facts, report: &Report, dir: &Path) -> Value {
    let (payable, receivable) = report.across;
    let (digest, digest_index) = &facts.state;
    json!({
        "month": facts.month(),
        "province": facts.owner.province.to_string(),
        "area": facts.owner.area.map(|area| area.to_string()),
        "closed": facts.closed.is_some(),
        "read_from_index": facts.read.0.to_string(),
        "read_to_index": facts.read.1.to_string(),
        "state_digest": digest,
        "state_digest_index": digest_index.to_string(),
        "period_digest": facts.closed.as_ref().map(|closed| &closed.digest),
        "payable": yuan::text(payable),
        "receivable": yuan::text(receivable),
        "net": yuan::text(receivable - payable),
        "inside": yuan::text(report.inside),
        "counterparties": report.counterparties,
        "movements": report.tally.rows.to_string(),
        "agrees": report.agrees(),
        "checks": report.items.iter().filter_map(|item| {
            item.agrees().map(|agrees| json!({
                "name": item.name, "found": item.found, "should_be": item.should, "agrees": agrees,
            }))
        }).collect::<Vec<_>>(),
        "kept": report.kept.iter().map(|(_, path)| path.display().to_string()).collect::<Vec<_>>(),
        "files": report.files.iter().map(|file| json!({
            "path": dir.join(&file.name).display().to_string(),
            "bytes": file.bytes.to_string(),
            "sha256": file.sha256,
        })).collect::<Vec<_>>(),
    })
}

/// Describes a comparison.
fn differences(diff: &Diff) -> String {
    let page = match diff.page {
        PageKind::Summary => tr!("summary"),
        PageKind::Details => tr!("details"),
    };
    let whose = |copy: &diff::Copy| {
        let diff::StatementId { month, preliminary, .. } = &copy.identity;
        let month = month.as_deref().unwrap_or_default();
        let province = copy.identity.owner().map(|owner| format!(" {owner} {}", owner.name()));
        let open = if *preliminary { tr!(", PRELIMINARY") } else { String::new() };
        format!("{month}{}{open} ({})", province.unwrap_or_default(), copy.path.display())
    };
    let mut lines = vec![tr!("{page}: ours {}, theirs {}", page, whose(&diff.ours), whose(&diff.theirs))];
    if let Some((one, other)) = diff.between {
        let ours = diff.ours.passed_over;
        let theirs = diff.theirs.passed_over;
        lines.push(match one.area.or(other.area) {
            Some(_) => {
                tr!("rows that concern both only; {ours} of ours and {theirs} of theirs do not", ours, theirs)
            }
            None => tr!(
                "rows between the two provinces only; {ours} of ours and {theirs} of theirs are with others",
                ours,
                theirs
            ),
        });
    }
    if !diff.lines.is_empty() {
        let heads = ["row", "what", "payer", "", "payee", "", "use", "ours", "theirs", "difference"];
        let mut table = show::table(&heads);
        for line in &diff.lines {
            let difference = line.ours.unwrap_or_default() - line.theirs.unwrap_or_default();
            table.add_row(vec![
                Cell::new(&line.row),
                Cell::new(what(line)),
                Cell::new(line.payer),
                Cell::new(area(line.payer)),
                Cell::new(line.payee),
                Cell::new(area(line.payee)),
                Cell::new(
                    line.usage.map_or_else(|| tr!("all"), |usage| half(words::usage(usage)).to_owned()),
                ),
                show::number(diff::amount(line.ours)),
                show::number(diff::amount(line.theirs)),
                show::number(yuan::grouped(difference)),
            ]);
        }
        lines.push(show::text(&table));
    }
    let all = diff.only_ours.rows + diff.only_theirs.rows + diff.different.rows;
    let unlisted = all - diff.lines.len() as u64;
    if unlisted > 0 {
        lines.push(tr!("and {unlisted} more: --most {all} lists all", unlisted, all));
    }
    let sum = |copy: &diff::Copy| tr!("{} rows, {} 元", copy.rows, yuan::grouped(copy.fen));
    let count = |count: &diff::Count| format!("{} ({} 元)", count.rows, yuan::grouped(count.fen));
    lines.push(tr!(
        "ours {}; theirs {}; difference {} 元",
        sum(&diff.ours),
        sum(&diff.theirs),
        yuan::grouped(diff.ours.fen - diff.theirs.fen)
    ));
    lines.push(match diff.is_equal() {
        true => tr!("equal"),
        false => tr!(
            "only ours {}, only theirs {}, different {}",
            count(&diff.only_ours),
            count(&diff.only_theirs),
            count(&diff.different)
        ),
    });
    lines.join("\n")
}

/// Describes the difference in a row.
fn what(line: &DiffLine) -> String {
    match (line.ours, line.theirs) {
        (Some(_), None) => tr!("only ours"),
        (None, _) => tr!("only theirs"),
        (Some(ours), Some(theirs)) => {
            let mut differences: Vec<String> = Vec::new();
            if ours != theirs {
                differences.push(tr!("amount"));
            }
            differences.extend(
                line.also.iter().map(|(column, _, theirs)| tr!("{column} (theirs {theirs})", column, theirs)),
            );
            differences.join(&tr!(", "))
        }
    }
}

fn diff_json(diff: &Diff) -> Value {
    let copy = |copy: &diff::Copy| {
        json!({
            "path": copy.path.display().to_string(),
            "month": copy.identity.month,
            "province": copy.identity.province.map(|province| province.to_string()),
            "preliminary": copy.identity.preliminary,
            "rows": copy.rows.to_string(),
            "amount": yuan::text(copy.fen),
            "passed_over": copy.passed_over.to_string(),
        })
    };
    let count =
        |count: &diff::Count| json!({ "rows": count.rows.to_string(), "amount": yuan::text(count.fen) });
    let line = |line: &DiffLine| {
        json!({
            "row": line.row,
            "payer": line.payer.to_string(),
            "payee": line.payee.to_string(),
            "use": line.usage.map(usage),
            "ours": line.ours.map(yuan::text),
            "theirs": line.theirs.map(yuan::text),
            "also": line.also.iter().map(|(column, ours, theirs)| {
                json!({ "column": column, "ours": ours, "theirs": theirs })
            }).collect::<Vec<_>>(),
        })
    };
    json!({
        "page": diff.page.name(),
        "equal": diff.is_equal(),
        "ours": copy(&diff.ours),
        "theirs": copy(&diff.theirs),
        "only_ours": count(&diff.only_ours),
        "only_theirs": count(&diff.only_theirs),
        "different": count(&diff.different),
        "differences": diff.lines.iter().map(line).collect::<Vec<_>>(),
    })
}

fn area(area: ledger::Area) -> &'static str {
    provinces::area_name(&area.to_string()).unwrap_or_default()
}

/// The English name of a use.
fn usage(usage: ledger::state::Use) -> &'static str {
    words::usage(usage).split_once(' ').map_or("", |(_, english)| english)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden::golden;
    use crate::statement::diff::{Copy, Count, StatementId};
    use ledger::state::Use;
    use ledger::{Area, Province};

    fn copy(province: u8, rows: u64, fen: i128) -> Copy {
        let identity = StatementId {
            month: Some("2026-10".into()),
            province: Province::new(province),
            area: None,
            preliminary: province == 51,
        };
        let path = PathBuf::from(format!("gongji-2026-10-{province}-details.csv"));
        Copy { path, identity, rows, fen, passed_over: u64::from(province) }
    }

    #[test]
    fn differences_are_printed_in_the_order_of_rows() {
        let area = |code| Area::new(code).expect("an area");
        let line = |row: &str, ours, theirs| DiffLine {
            row: row.into(),
            payer: area(440_100),
            payee: area(510_100),
            usage: Some(Use::Pharmacy),
            ours,
            theirs,
            also: Vec::new(),
        };
        let also = vec![("payee", "510100".to_owned(), "510300".to_owned())];
        let mut diff = Diff {
            page: PageKind::Details,
            ours: copy(44, 4, 8_841_000),
            theirs: copy(51, 4, 8_839_800),
            between: facts::Owner::of_code("44").zip(facts::Owner::of_code("51")),
            only_ours: Count { rows: 1, fen: 1_200 },
            only_theirs: Count { rows: 2, fen: -40 },
            different: Count { rows: 2, fen: 1_001 },
            lines: vec![
                line("9-0-0", Some(1_200), None),
                line("10-0-0", Some(1_234_501), Some(1_233_500)),
                DiffLine { also, ..line("10-0-1", Some(50), Some(50)) },
                line("11-3-0", None, Some(-20)),
            ],
        };
        let shown = differences(&diff);
        golden("cli/golden/statement-diff.txt", &shown);
        assert!(shown.contains("and 1 more: --most 5 lists all"), "{shown}");
        let json = diff_json(&diff);
        assert_eq!(json["differences"][2]["also"][0]["theirs"], "510300");
        assert!(json["theirs"]["preliminary"] == true && json["equal"] == false, "{json}");
        diff.lines = Vec::new();
        diff.between = None;
        (diff.only_ours, diff.only_theirs, diff.different) = Default::default();
        assert!(differences(&diff).ends_with("difference 12.00 元\nequal"));
    }
}
