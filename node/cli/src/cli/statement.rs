//! `gongji statement`: writes a province's monthly statement, compares two statements, and submits
//! what was marked in one.

mod submit;

use crate::cli_error::{CliError, Exit};
use crate::connect::Nodes;
use crate::remote::scope::ScopeArgs;
use crate::remote::statement::{OpenMonthPolicy, build};
use crate::show::{self, Output};
use comfy_table::Cell;
use ledger::Month;
use program::i18n::half;
use serde_json::{Value, json};
use spreadsheet::yuan;
use statement::data::{CrossBorder, LocalTime, Owner, Span, StatementData};
use statement::diff::{self, ColumnDifference, Diff, Difference, PageKind};
use statement::{Report, words};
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
    Submit(submit::SubmitMarksArgs),
}

/// Reads a month such as `2026-10` or `2026年10月`.
pub fn month(text: &str) -> Result<Month, String> {
    let text = spreadsheet::text::parse_month(text).unwrap_or_else(|| text.to_owned());
    node::wire::month_from_proto("month", &text).map_err(|error| error.problem.into())
}

pub async fn run(command: StatementCommand) -> Result<Exit, CliError> {
    match command {
        StatementCommand::Build { month, scope, out, open, nodes, output } => {
            let owner =
                Owner::from_code(&scope.scope(&nodes)?.code).expect("a scope is a province or an area");
            let open_month = if open { OpenMonthPolicy::Allow } else { OpenMonthPolicy::Refuse };
            let (data, report) = build(&nodes, month, owner, open_month, &out).await?;
            match output {
                Output::Json => show::line(statement_json(&data, &report, &out)),
                Output::Table => show::line(describe_statement(&data, &report, &out)),
            }
            check(&report)
        }
        StatementCommand::Diff { ours, theirs, most, output } => {
            let diffs = diff::diff(&ours, &theirs, most)?;
            match output {
                Output::Json => {
                    show::line(json!({ "pages": diffs.iter().map(diff_json).collect::<Vec<_>>() }))
                }
                Output::Table => show::line(diffs.iter().map(describe_diff).collect::<Vec<_>>().join("\n\n")),
            }
            Ok(if diffs.iter().all(Diff::is_equal) { Exit::Done } else { Exit::Differs })
        }
        StatementCommand::Submit(args) => submit::run(args).await,
    }
}

/// Refuses a statement whose sums do not agree.
fn check(report: &Report) -> Result<Exit, CliError> {
    if report.agrees() {
        return Ok(Exit::Done);
    }
    let mut error = CliError::new(Exit::Differs, tr!("sums of the statement do not agree"))
        .next("gongji audit, and the check page of the statement");
    for item in report.items.iter().filter(|item| item.agrees() == Some(false)) {
        let expected = item.expected.as_deref().unwrap_or_default();
        error.why.push(tr!("{}: {}, should be {should}", item.name, item.found, expected));
    }
    Err(error)
}

fn describe_statement(data: &StatementData, report: &Report, dir: &Path) -> String {
    let status = match &data.closed {
        Some(closed) => tr!("closed {at} +08:00", LocalTime::of(closed.at)),
        None => tr!("PRELIMINARY: the month is open"),
    };
    let CrossBorder { payable, receivable } = report.across;
    let range = report
        .totals
        .range
        .map_or_else(String::new, |Span { first, last }| tr!(", {first} to {last}", first, last));
    let compared = report.items.iter().filter(|item| item.agrees().is_some()).count();
    let agree = report.items.iter().filter(|item| item.agrees() == Some(true)).count();
    let title = format!("{} {} ({})", data.month(), data.owner.name(), data.owner);
    let mut lines = vec![tr!("{whose}: {status}, read at index {}", title, status, data.read_indexes.first)];
    let net = yuan::format_grouped(report.across.net());
    let payable = yuan::format_grouped(payable);
    let receivable = yuan::format_grouped(receivable);
    match data.owner.area {
        Some(_) => lines.push(tr!(" payable {} 元   receivable {} 元   net {} 元", payable, receivable, net)),
        None => lines.extend([
            tr!(
                " payable {} 元   receivable {} 元   net {} 元   {} areas of other provinces",
                payable,
                receivable,
                net,
                report.counterparties
            ),
            tr!(" between areas of the province {} 元", yuan::format_grouped(report.inside)),
        ]),
    }
    lines.push(tr!(" {} movements{reach}", report.totals.rows, range));
    lines.push(tr!(" {agree} of {compared} checks agree", agree, compared));
    for file in &report.files {
        lines.push(tr!(
            "wrote {} ({} bytes, sha-256 {})",
            dir.join(&file.name).display(),
            file.bytes,
            file.sha256
        ));
    }
    for moved in &report.moved_aside {
        lines.push(tr!(
            "{} may have somebody's changes, so it is kept as {}",
            moved.from.display(),
            moved.to.display()
        ));
    }
    lines.join("\n")
}

fn statement_json(data: &StatementData, report: &Report, dir: &Path) -> Value {
    let CrossBorder { payable, receivable } = report.across;

    json!({
        "month": data.month(),
        "province": data.owner.province.to_string(),
        "area": data.owner.area.map(|area| area.to_string()),
        "closed": data.closed.is_some(),
        "read_from_index": data.read_indexes.first.to_string(),
        "read_to_index": data.read_indexes.last.to_string(),
        "state_digest": data.state_digest.hex,
        "state_digest_index": data.state_digest.index.to_string(),
        "period_digest": data.closed.as_ref().map(|closed| &closed.digest),
        "payable": yuan::text(payable),
        "receivable": yuan::text(receivable),
        "net": yuan::text(report.across.net()),
        "inside": yuan::text(report.inside),
        "counterparties": report.counterparties,
        "movements": report.totals.rows.to_string(),
        "agrees": report.agrees(),
        "checks": report.items.iter().filter_map(|item| {
            item.agrees().map(|agrees| json!({
                "name": item.name, "found": item.found, "should_be": item.expected, "agrees": agrees,
            }))
        }).collect::<Vec<_>>(),
        "kept": report.moved_aside.iter().map(|moved| moved.to.display().to_string()).collect::<Vec<_>>(),
        "files": report.files.iter().map(|file| json!({
            "path": dir.join(&file.name).display().to_string(),
            "bytes": file.bytes.to_string(),
            "sha256": file.sha256,
        })).collect::<Vec<_>>(),
    })
}

fn describe_diff(diff: &Diff) -> String {
    let page = match diff.page {
        PageKind::Summary => tr!("summary"),
        PageKind::Details => tr!("details"),
    };
    let title = |side: &diff::ComparedPage| {
        let diff::StatementId { month, is_preliminary, .. } = &side.identity;
        let month = month.as_deref().unwrap_or_default();
        let province = side.identity.owner().map(|owner| format!(" {owner} {}", owner.name()));
        let open = if *is_preliminary { tr!(", PRELIMINARY") } else { String::new() };
        format!("{month}{}{open} ({})", province.unwrap_or_default(), side.path.display())
    };
    let mut lines = vec![tr!("{page}: ours {}, theirs {}", page, title(&diff.ours), title(&diff.theirs))];
    if let Some(owners) = diff.between {
        let ours = diff.ours.skipped;
        let theirs = diff.theirs.skipped;
        lines.push(match owners.ours.area.or(owners.theirs.area) {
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
    if !diff.differences.is_empty() {
        lines.push(differences_table(&diff.differences));
    }
    let all = diff.only_ours.rows + diff.only_theirs.rows + diff.different.rows;
    let unlisted = all - diff.differences.len() as u64;
    if unlisted > 0 {
        lines.push(tr!("and {unlisted} more: --most {all} lists all", unlisted, all));
    }
    let sum = |side: &diff::ComparedPage| tr!("{} rows, {} 元", side.rows, yuan::format_grouped(side.fen));
    let count = |count: &diff::RowSum| format!("{} ({} 元)", count.rows, yuan::format_grouped(count.fen));
    lines.push(tr!(
        "ours {}; theirs {}; difference {} 元",
        sum(&diff.ours),
        sum(&diff.theirs),
        yuan::format_grouped(diff.ours.fen - diff.theirs.fen)
    ));
    lines.push(if diff.is_equal() {
        tr!("equal")
    } else {
        tr!(
            "only ours {}, only theirs {}, different {}",
            count(&diff.only_ours),
            count(&diff.only_theirs),
            count(&diff.different)
        )
    });
    lines.join("\n")
}

fn differences_table(differences: &[Difference]) -> String {
    let headings = ["row", "what", "payer", "", "payee", "", "use", "ours", "theirs", "difference"];
    let mut table = show::table(&headings);
    for line in differences {
        let usage = line.usage.map_or_else(|| tr!("all"), |usage| half(words::usage(usage)).to_owned());
        let difference = line.ours.unwrap_or_default() - line.theirs.unwrap_or_default();
        table.add_row(vec![
            Cell::new(&line.row),
            Cell::new(describe_difference(line)),
            Cell::new(line.payer),
            Cell::new(area_name(line.payer)),
            Cell::new(line.payee),
            Cell::new(area_name(line.payee)),
            Cell::new(usage),
            show::number(diff::format_amount(line.ours)),
            show::number(diff::format_amount(line.theirs)),
            show::number(yuan::format_grouped(difference)),
        ]);
    }
    show::render(&table)
}

fn describe_difference(line: &Difference) -> String {
    match (line.ours, line.theirs) {
        (Some(_), None) => tr!("only ours"),
        (None, _) => tr!("only theirs"),
        (Some(ours), Some(theirs)) => {
            let mut differences: Vec<String> = Vec::new();
            if ours != theirs {
                differences.push(tr!("amount"));
            }
            for ColumnDifference { column, theirs, .. } in &line.other_columns {
                differences.push(tr!("{column} (theirs {theirs})", column, theirs));
            }
            differences.join(&tr!(", "))
        }
    }
}

fn diff_json(diff: &Diff) -> Value {
    let side = |side: &diff::ComparedPage| {
        json!({
            "path": side.path.display().to_string(),
            "month": side.identity.month,
            "province": side.identity.province.map(|province| province.to_string()),
            "preliminary": side.identity.is_preliminary,
            "rows": side.rows.to_string(),
            "amount": yuan::text(side.fen),
            "passed_over": side.skipped.to_string(),
        })
    };
    let count =
        |count: &diff::RowSum| json!({ "rows": count.rows.to_string(), "amount": yuan::text(count.fen) });
    let line = |line: &Difference| {
        json!({
            "row": line.row,
            "payer": line.payer.to_string(),
            "payee": line.payee.to_string(),
            "use": line.usage.map(use_name),
            "ours": line.ours.map(yuan::text),
            "theirs": line.theirs.map(yuan::text),
            "also": line.other_columns.iter().map(|ColumnDifference { column, ours, theirs }| {
                json!({ "column": column, "ours": ours, "theirs": theirs })
            }).collect::<Vec<_>>(),
        })
    };
    json!({
        "page": diff.page.name(),
        "equal": diff.is_equal(),
        "ours": side(&diff.ours),
        "theirs": side(&diff.theirs),
        "only_ours": count(&diff.only_ours),
        "only_theirs": count(&diff.only_theirs),
        "different": count(&diff.different),
        "differences": diff.differences.iter().map(line).collect::<Vec<_>>(),
    })
}

fn area_name(area: ledger::Area) -> &'static str {
    proto::provinces::area_name(&area.to_string()).unwrap_or_default()
}

fn use_name(usage: ledger::state::Use) -> &'static str {
    words::usage(usage).split_once(' ').map_or("", |(_, english)| english)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden::assert_golden;
    use ledger::state::Use;
    use ledger::{Area, Province};
    use statement::diff::{ComparedPage, RowSum, StatementId};

    fn side(province: u8, rows: u64, fen: i128) -> ComparedPage {
        let identity = StatementId {
            month: Some("2026-10".into()),
            province: Province::new(province),
            area: None,
            is_preliminary: province == 51,
        };
        let path = PathBuf::from(format!("gongji-2026-10-{province}-details.csv"));
        ComparedPage { path, identity, rows, fen, skipped: u64::from(province) }
    }

    #[test]
    fn differences_are_printed_in_the_order_of_rows() {
        let area = |code| Area::new(code).expect("an area");
        let line = |row: &str, ours, theirs| Difference {
            row: row.into(),
            payer: area(440_100),
            payee: area(510_100),
            usage: Some(Use::Pharmacy),
            ours,
            theirs,
            other_columns: Vec::new(),
        };
        let also = vec![ColumnDifference { column: "payee", ours: "510100".into(), theirs: "510300".into() }];
        let mut diff = Diff {
            page: PageKind::Details,
            ours: side(44, 4, 8_841_000),
            theirs: side(51, 4, 8_839_800),
            between: Some(diff::Owners {
                ours: Owner::from_code("44").expect("a province"),
                theirs: Owner::from_code("51").expect("a province"),
            }),
            only_ours: RowSum { rows: 1, fen: 1_200 },
            only_theirs: RowSum { rows: 2, fen: -40 },
            different: RowSum { rows: 2, fen: 1_001 },
            differences: vec![
                line("9-0-0", Some(1_200), None),
                line("10-0-0", Some(1_234_501), Some(1_233_500)),
                Difference { other_columns: also, ..line("10-0-1", Some(50), Some(50)) },
                line("11-3-0", None, Some(-20)),
            ],
        };
        let shown = describe_diff(&diff);
        assert_golden("cli/golden/statement-diff.txt", &shown);
        assert!(shown.contains("and 1 more: --most 5 lists all"), "{shown}");
        let json = diff_json(&diff);
        assert_eq!(json["differences"][2]["also"][0]["theirs"], "510300");
        assert!(json["theirs"]["preliminary"] == true && json["equal"] == false, "{json}");
        diff.differences = Vec::new();
        diff.between = None;
        diff.only_ours = RowSum::default();
        diff.only_theirs = RowSum::default();
        diff.different = RowSum::default();
        assert!(describe_diff(&diff).ends_with("difference 12.00 元\nequal"));
    }
}
