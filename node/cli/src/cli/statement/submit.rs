//! `gongji statement submit`: confirms, disputes and pays the lines that somebody has marked in a statement.

mod totals;

use super::super::submit;
use crate::cli_error::{CliError, Exit, exit_of};
use crate::connect::Nodes;
use crate::show::{self, Output};
use client::v1::cluster_client::ClusterClient;
use client::v1::transaction::Call;
use client::v1::{self, Transaction};
use client::{Caller, Client, Error, Outcome, Prepared, Reason, RequestId};
use comfy_table::Cell;
use futures::{StreamExt, TryStreamExt, stream};
use node::host::clock::time_of_day;
use program::i18n::translate;
use serde_json::{Value, json};
use spreadsheet::yuan;
use statement::data::{ClearingLine, Parties};
use statement::marks::{self, Mark, MarkedLine, MarkedLines};
use statement::words;
use std::collections::HashMap;
use std::path::PathBuf;
use std::time::SystemTime;
use totals::Sums;

const PAGE_ROWS: u32 = 1_000;

const MAX_CONCURRENT_DRY_RUNS: usize = 16;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct SubmitMarksArgs {
    /// The workbook of the statement, with marks in its sheets 清算 and 付款单
    file: PathBuf,
    /// Send the marks that have this code. Without it, the command shows the marks and their code,
    /// and sends nothing
    #[arg(long, value_name = "CODE")]
    approve: Option<String>,
    #[command(flatten)]
    nodes: Nodes,
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

const AFTER_HELP: &str = "\
One person marks the lines in the workbook, and needs no certificate for that. Another person, who has the province's \
certificate, compares the list with the signed statement and approves it by its code. The code changes with every mark, \
amount and number.

A file can be approved again whenever it was interrupted: nothing is done twice. FILE.ids is written beside it.";

/// The state of a marked line.
#[derive(Clone, Debug, PartialEq, Eq)]
enum MarkState {
    /// It can be sent.
    Pending,
    /// The ledger had already applied the mark.
    DoneBefore,
    /// This run has applied the mark.
    Done,
    /// It cannot be done, for this reason.
    Refused(String),
    /// The reply was lost.
    Unknown,
}

pub async fn run(args: SubmitMarksArgs) -> Result<Exit, CliError> {
    let marked = marks::read(&args.file)?;
    let code = marked.code();
    let place = args.file.display();
    if let Some(approved) = args.approve.as_deref().filter(|approved| *approved != code) {
        let message = tr!("the marks in {place} are not those with the code {approved}", place, approved);
        let error = CliError::new(Exit::Differs, message).because(tr!("nothing was sent"));
        return Err(error.next(tr!("gongji statement submit {place}, and compare the list again", place)));
    }
    let client = args.nodes.client()?.acting_as(Caller::province(marked.province.to_string()));
    let (mut states, sums) = compare_with_ledger(&client, &marked).await?;
    let refused =
        |states: &[MarkState]| states.iter().filter(|state| matches!(state, MarkState::Refused(_))).count();
    let will_send = args.approve.is_some() && refused(&states) == 0;
    if will_send {
        send(&args, &client, &marked, &mut states).await?;
    }
    match args.output {
        Output::Json => show::line(marks_json(&marked, &states, &sums, will_send)),
        Output::Table => show::line(marks_table(&marked, &states, &sums)),
    }
    let unknown = states.iter().filter(|state| **state == MarkState::Unknown).count();
    if unknown > 0 {
        let message = tr!("the outcome of {unknown} lines is unknown", unknown);
        let next = tr!("the same command again: nothing is done twice");
        return Err(CliError::new(Exit::Unknown, message).next(next));
    }
    let refused = refused(&states);
    if refused > 0 {
        let message = tr!("{refused} of {} marked lines are refused", refused, states.len());
        let error = CliError::new(Exit::Refused, message);
        let error = if will_send { error } else { error.because(tr!("nothing was sent")) };
        let next = tr!("correct the marks, or build the statement again if the ledger has changed");
        return Err(error.next(next));
    }
    if states.contains(&MarkState::Pending) && args.output == Output::Table {
        show::line(tr!(
            "Nothing was sent. The second person compares this list with the signed statement, then:"
        ));
        show::line(format!("  gongji statement submit {place} --approve {code}"));
    }
    Ok(Exit::Done)
}

/// Sends the pending lines, and updates their states.
///
/// A request id is derived from its line, so the ledger answers an identical payment as a repeat, even if the
/// first one was recalled since. Only the clearing line shows the difference: if it still lacks the payment,
/// the payment is sent again with the next id.
async fn send(
    args: &SubmitMarksArgs,
    client: &Client,
    marked: &MarkedLines,
    states: &mut [MarkState],
) -> Result<(), CliError> {
    let caller = client.caller().expect("the client was created with a caller");
    let mut pending: Vec<usize> =
        (0..states.len()).filter(|index| states[*index] == MarkState::Pending).collect();
    let mut recalls = 0;
    while !pending.is_empty() {
        let lines = pending.iter().map(|index| &marked.lines[*index]);
        let transactions =
            lines.map(|line| (transaction(marked, line, caller), discriminator(line, recalls)));
        let results = submit::send(&args.nodes, &args.file, transactions.collect()).await?;
        for (index, result) in pending.iter().zip(results) {
            states[*index] = state_after(result, MarkState::Done)?;
        }

        pending.retain(|index| {
            marked.lines[*index].mark.is_payment() && states[*index] == MarkState::DoneBefore
        });
        if !pending.is_empty() {
            let (current, _) = compare_with_ledger(client, marked).await?;
            for index in &pending {
                states[*index] = current[*index].clone();
            }
            pending.retain(|index| states[*index] == MarkState::Pending);
        }
        recalls += 1;
    }
    Ok(())
}

/// Compares the marked lines with the ledger. Returns the state and the amounts of each.
async fn compare_with_ledger(
    client: &Client,
    marked: &MarkedLines,
) -> Result<(Vec<MarkState>, Vec<Sums>), CliError> {
    let province = &*marked.province.to_string();
    let lines = client.clearing(&*marked.month).province(province).page_size(PAGE_ROWS).all().await;
    let lines = lines.map_err(|error| {
        let error = call_error(error);
        if error.exit != Exit::NotAllowed.code() {
            return error;
        }
        error.because(tr!("marks are submitted with the certificate of the province {province}", province))
    })?;
    let lines =
        lines.iter().filter_map(|line| ClearingLine::from_proto(line).map(|parsed| (parsed.parties(), line)));
    let lines: HashMap<_, &v1::ClearingLine> = lines.collect();
    // Request ids carry the cluster's time, because this machine's clock may be wrong.
    let info = ClusterClient::new(client.channel()).server_info(v1::ServerInfoRequest {}).await;
    let time = info.ok().and_then(|info| SystemTime::try_from(info.into_inner().time?).ok());
    let time = time.unwrap_or_else(time_of_day);
    let found = |line: &MarkedLine| lines.get(&Parties { payer: line.payer, payee: line.payee }).copied();
    let advanced =
        |line: &MarkedLine| found(line).and_then(ClearingLine::from_proto).map_or(0, |line| line.advanced);
    let sums = marked.lines.iter().map(|line| Sums::of(line, advanced(line))).collect();
    let states = marked.lines.iter().map(|line| {
        let found = found(line);
        async move {
            match compare(line, found, province) {
                MarkState::Pending => {}
                state => return Ok(state),
            }
            let caller = client.caller().expect("the client was created with a caller");
            let request = Transaction {
                request_id: RequestId::at(time).to_string(),
                ..transaction(marked, line, caller)
            };
            let forecast = match Prepared::new(&request) {
                Ok(prepared) => client.forecast(&prepared).await.map(|read| read.value),
                Err(error) => Err(error),
            };
            state_after(forecast, MarkState::Pending)
        }
    });
    Ok((stream::iter(states).buffered(MAX_CONCURRENT_DRY_RUNS).try_collect().await?, sums))
}

fn compare(line: &MarkedLine, found: Option<&v1::ClearingLine>, province: &str) -> MarkState {
    let Some(found) = found else { return MarkState::Refused(tr!("the ledger has no such line")) };
    let fen = |amount: &str| yuan::parse(amount).unwrap_or_default();
    let amount = fen(&found.amount);
    let outstanding = fen(&found.outstanding);
    let differs = |what: String, ours, theirs| {
        let ours = yuan::format_grouped(ours);
        let theirs = yuan::format_grouped(theirs);
        MarkState::Refused(tr!(
            "{what} is {ours} in the workbook and {theirs} in the ledger",
            what,
            ours,
            theirs
        ))
    };
    match line.mark {
        _ if line.amount != amount => differs(tr!("the amount"), line.amount, amount),
        Mark::Pay if outstanding == 0 => MarkState::DoneBefore,
        Mark::PayPart if outstanding == line.outstanding - line.paid => MarkState::DoneBefore,
        Mark::Pay | Mark::PayPart if line.outstanding != outstanding => {
            differs(tr!("the outstanding amount"), line.outstanding, outstanding)
        }
        Mark::Dispute(reason) => {
            let same = |dispute: &v1::Dispute| {
                (&*dispute.province, dispute.reason(), &*dispute.file) == (province, reason, &*line.number)
            };
            if found.disputes.iter().any(same) { MarkState::DoneBefore } else { MarkState::Pending }
        }
        Mark::Confirm | Mark::Pay | Mark::PayPart => MarkState::Pending,
    }
}

/// The transaction for a marked line, without a request id.
fn transaction(marked: &MarkedLines, line: &MarkedLine, caller: &Caller) -> Transaction {
    let month = marked.month.clone();
    let payer = line.payer.to_string();
    let payee = line.payee.to_string();
    let call = match line.mark {
        Mark::Confirm => {
            let amount = yuan::text(line.amount);
            Call::ConfirmClearing(v1::ConfirmClearing { month, payer, payee, amount })
        }
        Mark::Dispute(reason) => {
            let reason = reason.into();
            let file = line.number.clone();
            Call::DisputeClearing(v1::DisputeClearing { month, payer, payee, reason, file })
        }
        Mark::Pay | Mark::PayPart => {
            let amount = yuan::text(line.paid);
            Call::PayClearing(v1::PayClearing { month, payer, payee, amount })
        }
    };
    Transaction { caller: Some(caller.into()), call: Some(call), ..Transaction::default() }
}

/// Extra input for the request id, which distinguishes a payment from an earlier one of the same amount in a
/// workbook of the same name. `recalls` is the number of identical payments that were recalled.
fn discriminator(line: &MarkedLine, recalls: u32) -> String {
    match recalls {
        _ if !line.mark.is_payment() => String::new(),
        0 => format!("{} {}", line.outstanding, line.number),
        _ => format!("{}/{recalls} {}", line.outstanding, line.number),
    }
}

/// The state of a line after an answer of the ledger. `done` is the state after success.
fn state_after(answer: Result<Outcome, Error>, done: MarkState) -> Result<MarkState, CliError> {
    Ok(match answer {
        Ok(Outcome::Done(success)) if success.repeated => MarkState::DoneBefore,
        Ok(Outcome::Done(_)) => done,
        Ok(Outcome::Refused(refused)) if refused.reason == Reason::LineConfirmed => MarkState::DoneBefore,
        Ok(Outcome::Refused(refused)) => {
            let reason = program::i18n::reason(refused.reason);
            let hint = program::i18n::hint(refused.reason);
            MarkState::Refused(tr!("{reason}. {hint}", reason, hint))
        }
        Ok(Outcome::Reversed { by, .. }) => MarkState::Refused(tr!("it was reversed at {by}", by)),
        Ok(Outcome::Unknown(_)) => MarkState::Unknown,
        Err(Error::Malformed { field, problem }) => {
            MarkState::Refused(format!("{field} {}", translate(&problem)))
        }
        Err(error) => return Err(call_error(error)),
    })
}

fn call_error(error: Error) -> CliError {
    match error {
        Error::Rejected { code, reason, .. } => {
            CliError::new(exit_of(reason.unwrap_or_default(), code), translate(&error.text()))
                .next("gongji cert show")
        }
        error => error.into(),
    }
}

impl MarkState {
    fn label(&self) -> String {
        match self {
            MarkState::Pending => tr!("can be sent"),
            MarkState::DoneBefore => tr!("done before"),
            MarkState::Done => tr!("done"),
            MarkState::Refused(cause) => cause.clone(),
            MarkState::Unknown => tr!("unknown"),
        }
    }
}

fn marks_table(marked: &MarkedLines, states: &[MarkState], sums: &[Sums]) -> String {
    let mut table = show::table(&[
        "row",
        "mark",
        "payer",
        "payee",
        "amount",
        "to the payee",
        "to the fund",
        "case or reference",
        "result",
    ]);
    for ((line, state), sums) in marked.lines.iter().zip(states).zip(sums) {
        let [amount, payee, fund] = sums.cells(line.mark);
        let area = |area| format!("{area} {}", words::area_seen_from(area, marked.province));
        table.add_row(vec![
            show::number(line.row),
            Cell::new(line.mark.word()),
            Cell::new(area(line.payer)),
            Cell::new(area(line.payee)),
            amount,
            payee,
            fund,
            Cell::new(&line.number),
            Cell::new(state.label()),
        ]);
    }
    let province = words::province(marked.province);
    let title = format!("{} {province} ({})", marked.month, marked.province);
    let mut text = format!(
        "{}\n{}\n\n{}",
        tr!("{whose}, code {}", title, marked.code()),
        show::render(&table),
        totals::table(marked, sums)
    );
    // The ledger stores no bank reference, so two equal part payments look like one.
    let mut lines = marked.lines.iter().zip(states);
    if lines.any(|(line, state)| line.mark == Mark::PayPart && *state == MarkState::DoneBefore) {
        text += &tr!(
            "\nA part payment of this amount is booked already. Mark a further one in a statement that was built after it."
        );
    }
    text
}

fn marks_json(marked: &MarkedLines, states: &[MarkState], sums: &[Sums], sent: bool) -> Value {
    json!({
        "month": marked.month,
        "province": marked.province.to_string(),
        "code": marked.code(),
        "sent": sent,
        "totals": totals::json(marked, sums),
        "lines": marked.lines.iter().zip(states).zip(sums).map(|((line, state), sums)| json!({
            "row": line.row,
            "mark": line.mark.word(),
            "payer": line.payer.to_string(),
            "payee": line.payee.to_string(),
            "amount": yuan::text(sums.amount),
            "to_payee": yuan::text(sums.to_payee),
            "to_fund": yuan::text(sums.to_fund),
            "number": line.number,
            "result": state.label(),
        })).collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use ledger::Area;

    #[test]
    fn marks_are_compared_with_the_amounts_in_the_ledger() {
        let reason = v1::DisputeReason::SumDiffers;
        let area = |code| Area::new(code).expect("an area");
        let line = |mark| MarkedLine {
            row: 4,
            payer: area(320_500),
            payee: area(410_100),
            amount: 98_000,
            outstanding: 28_000,
            mark,
            paid: 8_000,
            number: "JS-17".into(),
        };
        let dispute =
            v1::Dispute { province: "32".into(), reason: reason.into(), file: "JS-17".into(), at: None };
        let found = |amount: &str, outstanding: &str| v1::ClearingLine {
            amount: amount.into(),
            outstanding: outstanding.into(),
            disputes: vec![dispute.clone()],
            ..v1::ClearingLine::default()
        };
        let other = v1::DisputeReason::Other;
        let marks = [Mark::Confirm, Mark::Pay, Mark::Dispute(reason), Mark::Dispute(other)];
        let states = |found: Option<v1::ClearingLine>| {
            marks.map(|mark| compare(&line(mark), found.as_ref(), "32").label().to_owned())
        };
        let pending = "can be sent";
        let before = "done before";
        assert_eq!(states(Some(found("980.00", "280.00"))), [pending, pending, before, pending]);
        assert_eq!(states(Some(found("980.00", "0.00"))), [pending, before, before, pending]);
        let partly = "the outstanding amount is 280.00 in the workbook and 200.00 in the ledger";
        assert_eq!(states(Some(found("980.00", "200.00"))), [pending, partly, before, pending]);
        let changed = "the amount is 980.00 in the workbook and 1,980.00 in the ledger";
        assert_eq!(states(Some(found("1980.00", "280.00"))), [changed; 4]);
        assert_eq!(states(None), ["the ledger has no such line"; 4]);
        let part = |left: &str| compare(&line(Mark::PayPart), Some(&found("980.00", left)), "32");
        assert_eq!([part("280.00"), part("200.00")], [MarkState::Pending, MarkState::DoneBefore]);
        assert!(matches!(part("0.00"), MarkState::Refused(_)));
        // Another province's dispute is its own.
        assert_eq!(compare(&line(marks[2]), Some(&found("980.00", "280.00")), "41"), MarkState::Pending);
    }
}
