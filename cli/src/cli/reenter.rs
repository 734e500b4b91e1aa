//! `gongji reenter`: enters the payments and cancellations again that a restored ledger has lost.

mod checks;

use super::family_aid;
use crate::cli_error::{CliError, Exit};
use crate::person_key::read_key;
use checks::{
    FirstFile, check_age, check_flags, check_kept_bills, check_key, check_whole, never_restored,
    reported_too_early,
};
use client::trust::Purpose;
use client::{Caller, Client, NotDone, Reason, Yuan};
use gateway::reentry::{Difference, Doubt, Hold, Interruption, Report, TillRow, last_restore, reenter};
use gateway::{IdentityDocument, KeyStatus, OddNumbers, PersonKey, check, ids};
use ledger::Stamp;
use operator::connect::{Nodes, connect};
use operator::show::{self, Output};
use serde_json::json;
use spreadsheet::text::{self, BEIJING, parse_day};
use spreadsheet::{TableInput, TableReader, read_file, yuan};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const COLUMNS: &[&str] = &[
    "fixmedins_code",
    "setl_id",
    "init_setl_id",
    "vali_flag",
    "medins_setl_id",
    "psn_no",
    "psn_cert_type",
    "certno",
    "acct_mulaid_pay",
    "insutype",
    "clr_type",
    "clr_optins",
    "setl_time",
    "exported_at",
];

#[derive(Debug, clap::Args)]
pub struct ReenterArgs {
    /// The rows of the tills, as csv or a workbook; docs/reenter.md lists the columns
    file: PathBuf,
    /// The file with the pseudonymisation key
    #[arg(long, value_name = "FILE")]
    person_key: PathBuf,
    /// The platform pays no family aid of its own, so the file needs no column family_aid_pay
    #[arg(long)]
    no_family_aid: bool,
    /// The time that a restore has printed after MISSING, if another one has followed or ledger time was ahead
    #[arg(long, value_name = "TIME", value_parser = lost_after)]
    lost_after: Option<SystemTime>,
    /// Only list the bills that differ
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    nodes: Nodes,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

fn lost_after(text: &str) -> Result<SystemTime, String> {
    let stamp = backup::parse_time(text).ok_or_else(|| tr!("write a time such as 2027-01-01T09:30:00"))?;
    Ok(UNIX_EPOCH + Duration::from_millis(stamp.0))
}

pub async fn run(args: ReenterArgs) -> Result<Exit, CliError> {
    let key = read_key(&args.person_key)?;
    let TillFile { rows, institutions } =
        read_file(&args.file, |file| read_rows(file, &key, args.no_family_aid))?;
    let province = institutions.keys().next().and_then(|code| ids::province(code)).unwrap_or("NN").to_owned();
    connect(&args.nodes, Purpose::Read).await?;
    let client = args.nodes.client()?;
    let key_status = check_key(&client, &key).await?;
    // Below rule level 9, no province can report.
    let can_report = key_status != KeyStatus::NotRequired;
    let restore = last_restore(&client).await.map_err(explain)?;
    let has_reported =
        can_report && restore.as_ref().is_some_and(|restore| !restore.catching_up.contains(&province));
    // A hospital's first file must be whole. Later files may have single rows.
    let mut first_files = BTreeMap::new();
    let mut was_withdrawn = false;
    for (institution, exported_at) in institutions.iter().filter(|_| restore.is_some()) {
        let Some(restore) = client.restore_for(institution).await?.value else { continue };
        check_age(&restore, *exported_at)?;
        was_withdrawn |= restore.withdrawn_at.is_some();
        if restore.awaits_file {
            first_files.insert(institution.as_str(), FirstFile { restore, exported_at: *exported_at });
        }
    }
    if !args.dry_run {
        if restore.is_none() {
            return Err(never_restored());
        }
        check_flags(&first_files, &rows)?;
        let comparison = reenter(&client, rows.clone(), args.lost_after, true).await.map_err(explain)?;
        check_kept_bills(&comparison, args.no_family_aid)?;
        check_whole(&client, &first_files, &rows).await?;
        if has_reported && comparison.differences.iter().any(|bill| bill.is_unguarded && bill.doubt.is_none())
        {
            return Err(reported_too_early(&province));
        }
    }
    let count = rows.len();
    let report = reenter(&client, rows, args.lost_after, args.dry_run).await.map_err(explain)?;
    if !args.dry_run {
        let in_doubt = report.differences.iter().filter(|bill| bill.doubt.is_some());
        in_doubt.for_each(|bill| _ = first_files.remove(bill.institution.as_str()));
        for institution in first_files.into_keys() {
            note_file(&client, institution).await?;
        }
    }
    if report.entered > 0 && was_withdrawn {
        show::warning(tr!(
            "a claim (3203) from before the report was withdrawn still has this aid in it: let the hospital revoke that claim, and claim again"
        ));
    }
    match args.output {
        Output::Json => print_json(&report),
        _ => print(&report, count, (!has_reported).then_some(&*province), args.dry_run),
    }
    Ok(if report.differences.is_empty() { Exit::Done } else { Exit::Differs })
}

/// Tells the gateways that they need not wait for a hospital's file.
async fn note_file(client: &Client, institution: &str) -> Result<(), CliError> {
    let province = client.institution(institution).await?.value.area.chars().take(2).collect::<String>();
    let outcome =
        client.acting_as(Caller::institution(institution)).report_caught_up(province).send().await?;
    match outcome.done() {
        Ok(_) => Ok(()),
        Err(NotDone::Refused(refused)) if refused.reason == Reason::CallerNotYours => {
            Err(check::not_served(institution))
        }
        Err(_) => Err(explain(Interruption::NoAnswer)),
    }
}

fn explain(interruption: Interruption) -> CliError {
    match interruption {
        Interruption::NoAnswer => CliError::new(Exit::Unknown, tr!("the ledger has not answered"))
            .next(tr!("run the command again: it goes on")),
        Interruption::Restored => {
            CliError::new(Exit::Unknown, tr!("the ledger was restored again during this run"))
                .next(tr!("run the command again: it goes on"))
        }
        Interruption::WrongClock => {
            CliError::new(Exit::Refused, tr!("this machine's clock differs from the ledger's"))
                .because(tr!(
                    "after set-time-back, the ledger also refuses all requests until the time requests_from"
                ))
                .next(tr!("set the clock, and run the command again: it goes on"))
        }
        Interruption::OlderNode => CliError::new(
            Exit::WrongCluster,
            tr!("the node is older than this program, or the certificate is not that of a gateway"),
        )
        .next(tr!("with nodes of an older version, run the gongji of that version")),
        Interruption::NotServed(institution) => check::not_served(&institution),
        Interruption::Rejected(setl_id, why) => {
            CliError::new(Exit::Refused, tr!("the nodes do not take the row of {setl_id}", setl_id))
                .because(why)
                .next(tr!("correct the row, or use the certificate of the province's gateway"))
        }
    }
}

/// The rows with aid, in the order of time.
#[derive(Debug)]
struct TillFile {
    rows: Vec<TillRow>,
    /// The hospitals whose file it is, each with the oldest time of its export. One without aid has a row of 0.
    institutions: BTreeMap<String, Stamp>,
}

fn read_rows(file: impl TableInput, key: &PersonKey, no_family_aid: bool) -> Result<TillFile, String> {
    let mut reader = TableReader::open_export(file, &[COLUMNS, &[COLUMNS, &[family_aid::COLUMN]].concat()])?;
    if !no_family_aid && !reader.has(family_aid::COLUMN) {
        return Err(tr!(
            "the platform may have paid some of this aid itself; add the column family_aid_pay, or --no-family-aid"
        ));
    }
    let mut rows = Vec::new();
    let mut institutions = BTreeMap::new();
    let mut note_export = |(institution, exported_at): (String, Stamp)| {
        let oldest = institutions.entry(institution).or_insert(exported_at);
        *oldest = exported_at.min(*oldest);
    };
    let mut cancelled_without_aid = HashSet::new();
    let mut has_settlements = false;
    let mut has_decimals = false;
    while reader.advance_past_totals("setl_id")? {
        if reader.cell("acct_mulaid_pay")?.trim().is_empty() {
            let why = tr!("it is empty; export the row again, with 0 if it has no aid");
            return Err(tr!("line {line}, column {column:?}: {why}", reader.line(), "acct_mulaid_pay", why));
        }
        has_settlements |= !reader.cell("setl_id")?.is_empty();
        if family_aid::aid_of_ledger(&reader)? != 0 {
            has_decimals |= reader.cell("acct_mulaid_pay")?.contains(['.', '．']);
            let expected = tr!("time such as 2026-10-03 09:15:00");
            let (day, time) = reader.read("setl_time", &expected, parse_time)?;
            let exported_at = reader.read("exported_at", &expected, backup::parse_time)?;
            let row = read_row(&reader, key, day, time)?;
            note_export((row.institution.clone(), exported_at));
            rows.push(row);
        } else {
            cancelled_without_aid.extend(cancelled_bill(&reader));
            sender(&reader).into_iter().for_each(&mut note_export);
        }
    }
    if institutions.is_empty() {
        return Err(tr!(
            "it names no hospital; one without aid sends a row with fixmedins_code, exported_at, and amounts of 0"
        ));
    }
    if rows.is_empty() && has_settlements {
        return Err(tr!(
            "none of its settlements has aid, as in the platform's own rows; export those of the till. A hospital without aid sends one row with amounts of 0, and no setl_id"
        ));
    }
    if !rows.is_empty() && !has_decimals {
        return Err(tr!(
            "all its aid is in whole numbers, which may be fen; write it in yuan with two decimals, as 150.00, and in a workbook as text"
        ));
    }
    for row in rows.iter_mut().filter(|row| row.cancels.is_none() && !row.is_void) {
        row.is_paid_out = cancelled_without_aid.contains(&row.setl_id);
    }
    // Within a second, the order is that of the file, but no cancellation comes before its settlement.
    rows.sort_by_cached_key(|row| (row.day.clone(), row.time.clone()));
    let mut cancellations = HashMap::new();
    for index in 0..rows.len() {
        if let Some(bill) = &rows[index].cancels {
            cancellations.entry(bill.clone()).or_insert(index);
        } else if let Some(earlier) = cancellations.remove(&rows[index].setl_id) {
            rows.swap(earlier, index);
        }
    }
    Ok(TillFile { rows, institutions })
}

/// The hospital that has exported a row without aid, and the time of that.
fn sender(reader: &TableReader<impl TableInput>) -> Option<(String, Stamp)> {
    let institution = reader.id("fixmedins_code").ok().filter(|code| !code.is_empty())?;
    Some((institution, reader.read("exported_at", "", backup::parse_time).ok()?))
}

/// The settlement that a valid row without aid cancels. Nothing is entered from such a row, so it may be incomplete.
fn cancelled_bill(reader: &TableReader<impl TableInput>) -> Option<String> {
    let original = reader.id("init_setl_id").ok()?;
    let is_valid = reader.id("vali_flag").ok()? == "1";
    (is_valid && original != reader.id("setl_id").ok()?).then_some(original)
}

/// Reads a day and a time, and returns those of Beijing. The time has only the parts that are certain.
fn parse_time(text: &str) -> Option<(String, String)> {
    let Some(time) = text::parse_time(text) else {
        // With a word such as PM in it, only the day is certain.
        return Some((parse_day(text.split([' ', 'T']).next()?)?, String::new()));
    };
    let time = BEIJING.to_datetime(time);
    // A spreadsheet leaves out the seconds.
    let format = if time.second() == 0 { "%H:%M" } else { "%H:%M:%S" };
    Some((time.date().to_string(), time.strftime(format).to_string()))
}

fn read_row(
    reader: &TableReader<impl TableInput>,
    key: &PersonKey,
    day: String,
    time: String,
) -> Result<TillRow, String> {
    let problem =
        |column: &str, why: String| tr!("line {line}, column {column:?}: {why}", reader.line(), column, why);
    let required = |column: &str| {
        Some(reader.id(column)?)
            .filter(|id| !id.is_empty())
            .ok_or_else(|| problem(column, tr!("it is empty")))
    };
    let setl_id = required("setl_id")?;
    let aid = family_aid::aid_of_ledger(reader)?;
    let original = if aid < 0 { required("init_setl_id")? } else { reader.id("init_setl_id")? };
    let cancels = Some(original).filter(|original| aid < 0 || !original.is_empty() && *original != setl_id);
    let flag = |text: &str| matches!(text, "0" | "1").then_some(text == "0");
    let is_void = reader.read("vali_flag", &tr!("1 for a valid row, or 0 for a void one"), flag)?;

    let mut person = String::new();
    if cancels.is_none() && !is_void {
        // The reader's own errors would quote the number.
        let number = reader.id("certno").unwrap_or_default();
        let document = IdentityDocument::parse(&required("psn_cert_type")?, &number, OddNumbers::Admit);
        person = key
            .id(&document.map_err(|_| {
                problem("certno", tr!("it is no whole number of a document; keep the column as text"))
            })?)
            .to_string();
    }
    let aid = u64::try_from(aid.abs()).ok().and_then(Yuan::from_fen);
    Ok(TillRow {
        institution: required("fixmedins_code")?,
        msgid: required("medins_setl_id")?,
        psn_no: required("psn_no")?,
        aid: aid
            .ok_or_else(|| reader.invalid_cell_error("acct_mulaid_pay", &tr!("amount such as 1,234.50")))?,
        classes: [reader.id("insutype")?, reader.id("clr_type")?, reader.id("clr_optins")?],
        setl_id,
        cancels,
        is_void,
        is_paid_out: false,
        person,
        day,
        time,
    })
}

/// The name of a doubt for programs, and the words for people.
fn describe(doubt: Doubt) -> (&'static str, String) {
    match doubt {
        Doubt::RowsDiffer => (
            "rows_differ",
            tr!("its rows contradict each other or the ledger's payment, as after a refund in part"),
        ),
        Doubt::PaidOut => (
            "paid_out",
            tr!(
                "the till has cancelled it and paid its aid out in cash, so the hospital books both rows as cash, and gives them vali_flag 0"
            ),
        ),
        Doubt::PaidSince => (
            "paid_since",
            tr!(
                "its row is void, but the restored ledger has paid it; if the till has it no longer, cancel it through the gateway"
            ),
        ),
        Doubt::OtherNumber => (
            "other_number",
            tr!("the ledger has its message under another setl_id; export that column as text"),
        ),
        Doubt::OtherInstitution => (
            "other_institution",
            tr!("its medins_setl_id or the ledger names another institution; check fixmedins_code"),
        ),
        Doubt::OtherPatient => (
            "other_patient",
            tr!(
                "the ledger or another row names another patient; check certno and psn_no, and put the rows of a patient with two documents into two files"
            ),
        ),
        Doubt::SettlementMissing => (
            "settlement_missing",
            tr!(
                "neither the file nor the ledger has the settlement of this cancellation; if the cancellation is valid, no file will pay the bill, and the hospital books both rows as cash"
            ),
        ),
        Doubt::NotLost => (
            "not_lost",
            tr!(
                "the nodes know of no restore that can have lost a payment of that time; if one has printed an earlier time, add --lost-after"
            ),
        ),
        Doubt::Revised => (
            "revised",
            tr!(
                "another file has called the bill void or cancelled, so the hospital books its rows as cash; or its platform keeps it by revisions and sends it again"
            ),
        ),
        Doubt::Reversed => {
            ("reversed", tr!("the till has reversed or cancelled it since; ask for a newer file"))
        }
    }
}

fn print_json(report: &Report) {
    let row = |difference: &Difference| {
        let Difference {
            institution, setl_id, till, ledger, reason, is_refunded, doubt, paid_as, hold, ..
        } = difference;
        let [till, ledger] = [till, ledger].map(|fen| yuan::text(i128::from(*fen)));
        let paid_as =
            paid_as.as_ref().map(|(code, setl_id)| json!({"institution": code, "setl_id": setl_id}));
        let hold = hold.map(|hold| match hold {
            Hold::InLedger => "ledger",
            Hold::InSettings => "hold_cancellations",
        });
        json!({
            "institution": institution, "setl_id": setl_id, "till": till, "ledger": ledger,
            "reason": reason.map(|reason| reason.as_str_name()), "refunded": is_refunded,
            "doubt": doubt.map(|doubt| describe(doubt).0), "paid_as": paid_as, "hold": hold,
        })
    };
    let differences: Vec<_> = report.differences.iter().map(row).collect();
    show::line(json!({"entered": report.entered.to_string(), "differences": differences}));
}

/// Says what people must do about a bill.
fn duty(difference: &Difference, is_dry_run: bool) -> String {
    let &Difference { till, ledger, reason, is_refunded, doubt, .. } = difference;
    let amount = yuan::text(i128::from(till - ledger).abs());
    if let Some(doubt) = doubt {
        tr!("nothing is entered: {}", describe(doubt).1)
    } else if is_dry_run && till == ledger {
        tr!("it is cancelled, and a run without --dry-run would enter both its rows")
    } else if is_dry_run {
        tr!("it differs by {amount} yuan, and a run without --dry-run would try to enter it", amount)
    } else if reason == Some(Reason::PersonUnknown) {
        tr!("the ledger does not know the patient: check certno, and repeat the lost bindings first")
    } else if reason == Some(Reason::QuotaUncovered) {
        tr!(
            "the donor has spent the money of this quota, as after a lost release: her agency reduces the quota to the amount of her lost bills with `gongji send recall-import`, and you run this command again"
        )
    } else if let Some(reason) = reason.filter(|_| till == ledger) {
        tr!(
            "the bill is cancelled and cannot be entered, so the hospital books both rows as cash: {}",
            i18n::reason(reason)
        )
    } else if is_refunded {
        tr!(
            "the ledger has refunded {amount} yuan, so the institution cancels this settlement, and settles the bill anew",
            amount
        )
    } else if till > ledger {
        tr!(
            "the ledger lacks {amount} yuan, which the area of treatment pays to the institution and claims from the patient",
            amount
        )
    } else {
        tr!(
            "the ledger pays {amount} yuan too much, which the area of treatment recovers from the institution",
            amount
        )
    }
}

fn print(report: &Report, rows_with_aid: usize, catching_up: Option<&str>, is_dry_run: bool) {
    for difference in &report.differences {
        let Difference { institution, setl_id, ledger, reason, paid_as, hold, .. } = difference;
        let reason = reason.map(|reason| format!(" ({})", reason.as_str_name())).unwrap_or_default();
        show::line(format!("{institution} {setl_id}: {}{reason}", duty(difference, is_dry_run)));
        if difference.doubt == Some(Doubt::RowsDiffer) && *ledger > 0 {
            let [till, ledger] = [difference.till, *ledger].map(|fen| yuan::text(i128::from(fen)));
            let text = tr!(
                "the till has {till} yuan, and the ledger pays {ledger}; if the till is right, the area of treatment recovers or pays the difference",
                till,
                ledger
            );
            show::line(format!("  {text}"));
        }
        if let Some((code, number)) = paid_as {
            let amount = yuan::text(i128::from(*ledger));
            let text = tr!(
                "the ledger pays {amount} yuan as {code} {number}; do not pay that again",
                amount,
                code,
                number
            );
            show::line(format!("  {text}"));
        }
        let hold = hold.map(|hold| match hold {
            Hold::InLedger => {
                tr!("gateways hold its cancellation until it is entered, or a file gives it vali_flag 0")
            }
            Hold::InSettings => {
                tr!("add it to hold_cancellations of each gateway, until the hospital has booked it as cash")
            }
        });
        hold.iter().for_each(|text| show::line(format!("  {text}")));
    }
    show::line(tr!(
        "rows with aid: {}; rows entered again: {}; bills that differ: {}",
        rows_with_aid,
        report.entered,
        report.differences.len()
    ));
    if let Some(province) = catching_up.filter(|_| !is_dry_run)
        && report
            .differences
            .iter()
            .all(|bill| bill.doubt.is_none() && bill.reason != Some(Reason::PersonUnknown))
    {
        show::line(tr!(
            "next, once the files of all hospitals are in and their rows (3202) agree, with the province's certificate: gongji send report-caught-up --province {province}",
            province
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(rows: &str) -> Result<Vec<TillRow>, String> {
        let table = format!("{}\n{}", COLUMNS.join(","), rows.replace('\n', ",2026/10/4 8:00\n"));
        read_rows(table.as_bytes(), &PersonKey::new("made-up-key"), true).map(|file| file.rows)
    }

    #[test]
    fn rows_with_aid_come_in_the_order_of_time() {
        let rows = read(
            "H1,C1,S1,1,M3,N1,,,-5.00,390,11,410100,2026-10-03 10:00:00\n\
             H1,S1,,1,M2,N1,01,TEST-ID-1,5.00,390,11,410100,2026-10-03 10:00:00\n\
             H1,S9,,1,M9,N2,01,****,0.00,390,11,410100,\n\
             H1,S0,S0,0,M1,N1,,,7,390,11,410100,2026/10/3 9:59\n",
        );
        let rows = rows.expect("rows");
        let rows: Vec<_> =
            rows.iter().map(|row| (&*row.setl_id, row.cancels.as_deref(), row.is_void)).collect();
        assert_eq!(rows, [("S0", None, true), ("S1", None, false), ("C1", Some("S1"), false)]);
    }

    #[test]
    fn a_file_in_fen_or_from_the_platform_is_refused() {
        let with_aid = |setl_id, aid| {
            read(&format!("H1,{setl_id},,1,M,N,01,TEST-ID-1,{aid},390,11,410100,2026-10-03\n"))
        };
        assert!(with_aid("S1", "450").expect_err("it may be 4.50").contains("may be fen"));
        assert!(with_aid("S1", "0.00").expect_err("the till may have aid").contains("platform's own rows"));
        assert!(with_aid("S1", "450.00").is_ok() && with_aid("", "0").is_ok());
    }

    #[test]
    fn an_unclear_row_is_named_without_its_number() {
        for (row, column) in [
            ("S1,,1,M,N,01,4101**1234,5", "certno"),
            ("C1,,1,M,N,,,-5", "init_setl_id"),
            ("S1,,,M,N,,,5", "vali_flag"),
            ("S1,,1,M,N,01,TEST-ID-1,", "acct_mulaid_pay"),
        ] {
            let error = read(&format!("H1,{row},390,11,410100,2026-10-03\n")).expect_err(row);
            assert!(
                error.starts_with("line 2") && error.contains(column) && !error.contains("1234"),
                "{error}"
            );
        }
    }
}
