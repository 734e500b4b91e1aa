//! `gongji statistics`: prints the official statistical report, in its published layout.

use super::statement::month;
use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::json;
use crate::show::{self, Output};
use client::trust::Purpose;
use comfy_table::Cell;
use ledger::query::statistics::{Figure, Report, ReportLine};
use ledger::{Month, Province};
use node::wire;
use program::i18n::is_chinese;
use proto::v1;
use proto::v1::query_client::QueryClient;
use serde_json::json;
use spreadsheet::yuan;
use statement::words;

/// One 亿. Numbers of at least this size are written in that unit.
const HUNDRED_MILLION: i128 = 100_000_000;
/// One 万. Numbers of at least this size are written in that unit.
const TEN_THOUSAND: i128 = 10_000;
const FEN_PER_YUAN: i128 = 100;

#[derive(Debug, clap::Args)]
pub struct StatisticsArgs {
    /// The last month of the report, such as 2024-10. The report begins in January
    #[arg(long, value_name = "YYYY-MM", value_parser = month)]
    until: Month,
    /// Multiply the figures of a ledger that has only a sample. The report says so
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    scale: u32,
    #[command(flatten)]
    nodes: Nodes,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

pub async fn run(args: StatisticsArgs) -> Result<Exit, CliError> {
    let node = connect(&args.nodes, Purpose::Read).await?;
    let request = v1::GetStatisticsRequest { until: wire::format_month(args.until), consistency: None };
    let reply = QueryClient::new(node.channel.clone()).get_statistics(request).await;
    let reply = reply.map_err(node.call_error("statistics"))?.into_inner();
    let header = reply.header.unwrap_or_default();
    let report = report_from_proto(args.until, &reply.statistics.unwrap_or_default());
    let report = report.ok_or_else(|| node.invalid_response(""))?.scaled(args.scale);
    show::line(match args.output {
        Output::Json => json!({
            "header": json::to_json_with_defaults(&header),
            "scale": args.scale,
            "statistics": json::to_json_with_defaults(&wire::statistics_to_proto(&report)),
        })
        .to_string(),
        Output::Table => {
            format!("{}\n\n{}", render(&report, args.scale), show::origin(header.index, header.node))
        }
    });
    Ok(Exit::Done)
}

/// Reads the report from a node's answer. Returns none if a figure is invalid.
fn report_from_proto(until: Month, statistics: &v1::Statistics) -> Option<Report> {
    let figure = |figure: &Option<v1::Figure>| {
        let figure = figure.as_ref()?;
        Some(Figure { count: i128::from(figure.count), fen: yuan::parse(&figure.amount)? })
    };
    let line = |line: &Option<v1::StatisticsLine>| {
        let line = line.as_ref()?;
        Some(ReportLine { sum: figure(&line.sum)?, growth: figure(&line.growth)? })
    };
    let province = |code: &String| code.parse().ok().and_then(Province::new);
    let provinces = |codes: &[String]| codes.iter().map(province).collect::<Option<Vec<_>>>();
    let by_province =
        statistics.provinces.iter().map(|entry| Some((province(&entry.province)?, line(&entry.line)?)));
    Some(Report {
        until,
        total: line(&statistics.total)?,
        same_area: line(&statistics.same_area)?,
        in_province: line(&statistics.in_province)?,
        cross_province: line(&statistics.cross_province)?,
        institution: line(&statistics.institution)?,
        pharmacy: line(&statistics.pharmacy)?,
        premium: line(&statistics.premium)?,
        other: line(&statistics.other)?,
        residual: line(&statistics.residual)?,
        provinces: by_province.collect::<Option<_>>()?,
        top_by_count: provinces(&statistics.top_by_count)?,
        top_by_amount: provinces(&statistics.top_by_amount)?,
        lacks_direct_aid_of: provinces(&statistics.lacks_direct_aid_of)?,
    })
}

fn render(report: &Report, scale: u32) -> String {
    let Month { year, month } = report.until;
    let mut lines = vec![match month {
        1 => tr!("Mutual aid of personal accounts in {year}, January", year),
        _ => tr!("Mutual aid of personal accounts in {year}, January to {}", year, month_name(month)),
    }];
    if scale > 1 {
        lines.push(tr!("a sample ledger, shown {scale} times as large", scale));
    }
    let ReportLine { sum, growth } = report.total;
    // The published report has the total and its growth in 亿.
    let persons = |figure: Figure| {
        if is_chinese() && sum.count.abs() >= HUNDRED_MILLION {
            format!("{} 亿", figure.count_in_yi())
        } else {
            count(figure)
        }
    };
    let yuan = |figure: Figure| {
        if is_chinese() && sum.fen.abs() >= HUNDRED_MILLION * FEN_PER_YUAN {
            format!("{} 亿", figure.amount_in_yi())
        } else {
            format_amount(figure)
        }
    };
    let mut total = show::bare_table();
    total.add_row([
        Cell::new(tr!("in all")),
        show::number(tr!("{} person-times", persons(sum))),
        show::number(tr!("{} yuan", yuan(sum))),
    ]);
    total.add_row([
        Cell::new(match month {
            1 => tr!("growth in the first month"),
            2 => tr!("growth over January"),
            _ => tr!("growth over January to {}", month_name(month - 1)),
        }),
        show::number(tr!("{} person-times", format_signed(growth.count, persons(growth)))),
        show::number(tr!("{} yuan", format_signed(growth.fen, yuan(growth)))),
    ]);
    lines.extend([String::new(), show::render(&total)]);
    let scopes = [
        (tr!("same pooling area"), report.same_area),
        (tr!("across areas of a province"), report.in_province),
        (tr!("across provinces"), report.cross_province),
    ];
    let uses = [
        (tr!("medical institutions"), report.institution),
        (tr!("retail pharmacies"), report.pharmacy),
        (tr!("premiums"), report.premium),
        (tr!("other services"), report.other),
        (tr!("unclassified (total - uses)"), report.residual),
    ];
    for (heading, rows) in [(tr!("by scope"), &scopes[..]), (tr!("by use"), &uses[..])] {
        lines.extend([String::new(), show::render(&breakdown_table(heading, rows))]);
    }
    let mut top = show::bare_table();
    top.add_row([Cell::new(tr!("top five provinces"))]);
    top.add_row([Cell::new(tr!("by person-times")), Cell::new(province_names(&report.top_by_count))]);
    top.add_row([Cell::new(tr!("by amount")), Cell::new(province_names(&report.top_by_amount))]);
    lines.extend([String::new(), show::render(&top)]);
    if !report.lacks_direct_aid_of.is_empty() {
        let heading = program::i18n::chinese("lacks_direct_aid_of").unwrap_or("without the direct aid of");
        let provinces = format!("{heading}  {}", province_names(&report.lacks_direct_aid_of));
        lines.extend([String::new(), provinces, tr!("These provinces pay direct aid from their own books.")]);
    }
    lines.join("\n")
}

fn breakdown_table(heading: String, rows: &[(String, ReportLine)]) -> comfy_table::Table {
    let mut table = show::bare_table();
    let headings = [tr!("person-times"), tr!("yuan"), tr!("growth"), tr!("growth, yuan")];
    table.add_row(std::iter::once(Cell::new(heading)).chain(headings.map(show::number)));
    for (name, ReportLine { sum, growth }) in rows {
        table.add_row([
            Cell::new(name),
            show::number(count(*sum)),
            show::number(format_amount(*sum)),
            show::number(format_signed(growth.count, count(*growth))),
            show::number(format_signed(growth.fen, format_amount(*growth))),
        ]);
    }
    table
}

/// Formats a count. In Chinese, large ones are in 亿 or 万, as in the published report.
fn count(figure: Figure) -> String {
    match figure.count.abs() {
        HUNDRED_MILLION.. if is_chinese() => format!("{} 亿", figure.count_in_yi()),
        TEN_THOUSAND.. if is_chinese() => format!("{} 万", figure.count_in_wan()),
        _ => yuan::format_grouped(figure.count * FEN_PER_YUAN).trim_end_matches(".00").to_owned(),
    }
}

fn format_amount(figure: Figure) -> String {
    match figure.fen.abs() / FEN_PER_YUAN {
        HUNDRED_MILLION.. if is_chinese() => format!("{} 亿", figure.amount_in_yi()),
        TEN_THOUSAND.. if is_chinese() => format!("{} 万", figure.amount_in_wan()),
        _ => yuan::format_grouped(figure.fen),
    }
}

/// Formats a number, with a plus sign if it is positive.
fn format_signed(value: i128, written: impl std::fmt::Display) -> String {
    if value > 0 { format!("+{written}") } else { written.to_string() }
}

fn province_names(provinces: &[Province]) -> String {
    match provinces {
        [] => "–".to_owned(),
        _ => provinces.iter().copied().map(words::province).collect::<Vec<_>>().join(&tr!(", ")),
    }
}

/// The name of a month: `October`, `10月`.
fn month_name(month: u8) -> String {
    if is_chinese() {
        format!("{month}月")
    } else {
        time::Month::try_from(month).map_or_else(|_| String::new(), |month| month.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::golden::assert_golden;
    use program::i18n::in_chinese;

    fn line(count: i128, yuan: i128, count_grown: i128, yuan_grown: i128) -> ReportLine {
        let figure = |count, yuan| Figure { count, fen: yuan * FEN_PER_YUAN };
        ReportLine { sum: figure(count, yuan), growth: figure(count_grown, yuan_grown) }
    }

    /// The published report for January to October 2024. It did not have the counts for each use.
    fn published() -> Report {
        let provinces = |codes: [u8; 5]| codes.map(|code| Province::new(code).expect("a province")).to_vec();
        Report {
            until: Month { year: 2024, month: 10 },
            total: line(282_762_900, 36_908_000_000, 37_000_000, 6_451_000_000),
            same_area: line(263_000_000, 32_975_000_000, 34_000_000, 5_791_000_000),
            in_province: line(19_762_900, 3_933_000_000, 3_000_000, 660_000_000),
            cross_province: ReportLine::default(),
            institution: line(200_000_000, 30_664_000_000, 26_000_000, 3_400_000_000),
            pharmacy: line(60_000_000, 1_416_000_000, 8_000_000, 250_000_000),
            premium: line(20_000_000, 4_454_000_000, 2_900_000, 2_751_000_000),
            other: line(2_762_900, 374_000_000, 100_000, 50_000_000),
            residual: ReportLine::default(),
            provinces: vec![(
                Province::new(33).expect("Zhejiang"),
                line(70_000_000, 9_000_000_000, -4_000, -1),
            )],
            top_by_count: provinces([33, 32, 44, 11, 31]),
            top_by_amount: provinces([33, 32, 44, 11, 51]),
            lacks_direct_aid_of: Vec::new(),
        }
    }

    #[test]
    fn the_report_of_october_2024_is_printed_as_published() {
        let shown = in_chinese(|| render(&published(), 1));
        assert_golden("cli/golden/statistics-2024-10.txt", &shown);
        // A pilot has a few payments. They are not lost in a large unit.
        let pilot = Report { total: line(1_423, 399_000, 12, 48), ..published() };
        let shown = in_chinese(|| render(&pilot, 1));
        assert!(
            shown.contains("1,423人次") && shown.contains("39.90 万元") && shown.contains("+48.00元"),
            "{shown}"
        );
        let english = render(&published(), 1);
        assert!(english.contains("282,762,900 person-times"), "{english}");
        assert!(english.contains("3,933,000,000.00"), "{english}");
    }

    #[test]
    fn a_report_names_the_provinces_whose_direct_aid_it_lacks() {
        let report = Report { lacks_direct_aid_of: vec![Province::new(32).expect("Jiangsu")], ..published() };
        let shown = render(&report, 1);
        assert!(shown.contains("without the direct aid of  江苏"), "{shown}");
    }

    #[test]
    fn a_sample_says_so_and_a_first_month_has_nothing_before_it() {
        let small = Report { until: Month { year: 2026, month: 1 }, top_by_count: vec![], ..published() };
        let shown = render(&small.scaled(10), 10);
        assert!(shown.contains("a sample ledger, shown 10 times as large"), "{shown}");
        assert!(shown.contains("growth in the first month") && shown.contains("in 2026, January"), "{shown}");
        assert!(shown.contains("by person-times") && shown.contains("–"), "{shown}");
    }

    #[test]
    fn the_response_of_a_node_reads_back() {
        let report = published();
        assert_eq!(
            report_from_proto(report.until, &wire::statistics_to_proto(&report)),
            Some(report.clone())
        );
        let mut torn = wire::statistics_to_proto(&report);
        torn.premium = None;
        assert_eq!(report_from_proto(report.until, &torn), None);
    }
}
