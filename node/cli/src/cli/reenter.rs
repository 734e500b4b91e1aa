//! `gongji reenter`: re-enters the payments and cancellations that a restored ledger has lost.

mod checks;
mod file;

use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::person_key::read_key;
use crate::show::{self, Output};
use checks::{
    check_export_time, check_key, check_surviving_bills, check_validity_flags, never_restored,
    reported_too_early,
};
use client::trust::Purpose;
use client::{KeyStatus, Reason};
use file::TillFile;
use gateway::reentry::{Difference, Doubt, Hold, Interruption, Report, last_restore, reenter};
use gateway::{check, ids};
use serde_json::json;
use spreadsheet::yuan;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

#[derive(Debug, clap::Args)]
pub struct ReenterArgs {
    /// The rows of the tills, as csv or a workbook; docs/alternatives/reenter.md lists the columns
    file: PathBuf,
    /// The file with the pseudonymisation key
    #[arg(long, value_name = "FILE")]
    person_key: PathBuf,
    /// The platform pays no family aid of its own, so the file needs no column family_aid_pay
    #[arg(long)]
    no_family_aid: bool,
    /// The time that a restore has printed after MISSING, if another one has followed or ledger time was
    /// ahead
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
    let stamp =
        crate::backup::parse_time(text).ok_or_else(|| tr!("write a time such as 2027-01-01T09:30:00"))?;
    Ok(UNIX_EPOCH + Duration::from_millis(stamp.0))
}

pub async fn run(args: ReenterArgs) -> Result<Exit, CliError> {
    let key = read_key(&args.person_key)?;
    let TillFile { rows, institutions } = TillFile::read(&args.file, &key, args.no_family_aid)?;
    let province = institutions.keys().next().and_then(|code| ids::province(code)).unwrap_or("NN").to_owned();
    connect(&args.nodes, Purpose::Read).await?;
    let client = args.nodes.client()?;
    let key_status = check_key(&client, &key).await?;
    // Catch-up reports need rule level 9.
    let can_report = key_status != KeyStatus::NotRequired;
    let restore = last_restore(&client).await.map_err(explain)?;
    let has_reported =
        can_report && restore.as_ref().is_some_and(|restore| !restore.catching_up.contains(&province));
    let mut awaited = BTreeMap::new();
    let mut was_withdrawn = false;
    for (institution, exported_at) in institutions.iter().filter(|_| restore.is_some()) {
        let Some(restore) = client.restore_for(institution).await?.value else { continue };
        check_export_time(&restore, *exported_at)?;
        was_withdrawn |= restore.withdrawn_at.is_some();
        if restore.awaits_file {
            awaited.insert(institution.as_str(), restore.lost_bills);
        }
    }
    if !args.dry_run {
        if restore.is_none() {
            return Err(never_restored());
        }
        check_validity_flags(&awaited, &rows)?;
        let comparison = reenter(&client, rows.clone(), args.lost_after, true).await.map_err(explain)?;
        check_surviving_bills(&comparison, args.no_family_aid)?;
        if has_reported && comparison.differences.iter().any(|bill| bill.is_unguarded && bill.doubt.is_none())
        {
            return Err(reported_too_early(&province));
        }
    }
    let count = rows.len();
    let report = reenter(&client, rows, args.lost_after, args.dry_run).await.map_err(explain)?;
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

/// A doubt's machine-readable name, and its explanation for people.
fn describe_doubt(doubt: Doubt) -> (&'static str, String) {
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
            "doubt": doubt.map(|doubt| describe_doubt(doubt).0), "paid_as": paid_as, "hold": hold,
        })
    };
    let differences: Vec<_> = report.differences.iter().map(row).collect();
    show::line(json!({"entered": report.entered.to_string(), "differences": differences}));
}

/// Says what people must do about a bill.
fn required_action(difference: &Difference, is_dry_run: bool) -> String {
    let &Difference { till, ledger, reason, is_refunded, doubt, .. } = difference;
    let amount = yuan::text(i128::from(till - ledger).abs());
    if let Some(doubt) = doubt {
        tr!("nothing is entered: {}", describe_doubt(doubt).1)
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
            program::i18n::reason(reason)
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
        show::line(format!("{institution} {setl_id}: {}{reason}", required_action(difference, is_dry_run)));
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
            "next: let these hospitals send their sums (3201) of the lost days again, and run gongji catch-up --province {province}",
            province
        ));
    }
}
