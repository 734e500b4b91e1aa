//! `gongji statement submit`: confirms, disputes and pays the lines that somebody has marked in a
//! statement.

mod totals;

use super::super::submit;
use crate::cli_error::{CliError, Exit, exit_of, told};
use crate::language;
use crate::language::relayed::FIELD;
use crate::remote::connect::Nodes;
use crate::show::{self, Output};
use crate::statement::facts::ClearingLine;
use crate::statement::marks::{self, Mark, MarkedLine, MarkedLines};
use crate::statement::words;
use crate::yuan;
use client::v1::cluster_client::ClusterClient;
use client::v1::transaction::Call;
use client::v1::{self, Transaction};
use client::{Caller, Client, Error, Outcome, Prepared, Reason, RequestId};
use comfy_table::Cell;
use futures::{StreamExt, TryStreamExt, stream};
use node::platform::clock::time_of_day;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::path::PathBuf;
use std::time::SystemTime;
use totals::Sums;

/// The number of lines that are checked at once.
const AT_ONCE: usize = 16;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct SubmitMarks {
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
    Open,
    /// The ledger has it already.
    Before,
    /// It was done now.
    Done,
    /// It cannot be done, for this reason.
    Refused(String),
    /// The reply was lost.
    Unknown,
}

pub async fn run(args: SubmitMarks) -> Result<Exit, CliError> {
    let marked = marks::read(&args.file)?;
    let code = marked.code();
    let place = args.file.display();
    if let Some(approved) = args.approve.as_deref().filter(|approved| *approved != code) {
        let what = tr!("the marks in {place} are not those with the code {approved}", place, approved);
        let problem = CliError::new(Exit::Differs, what).because(tr!("nothing was sent"));
        return Err(problem.next(tr!("gongji statement submit {place}, and compare the list again", place)));
    }
    let caller = Caller::province(marked.province.to_string());
    let client = args.nodes.client()?.acting_as(caller.clone());
    let (mut states, sums) = check(&client, &marked).await?;
    let refused =
        |states: &[MarkState]| states.iter().filter(|state| matches!(state, MarkState::Refused(_))).count();
    let sends = args.approve.is_some() && refused(&states) == 0;
    if sends {
        let open: Vec<usize> = (0..states.len()).filter(|place| states[*place] == MarkState::Open).collect();
        let lines = open.iter().map(|place| &marked.lines[*place]);
        let transactions = lines.map(|line| (transaction(&marked, line, &caller), cause(line))).collect();
        let results = submit::send(&args.nodes, &args.file, transactions).await?;
        for (place, result) in open.into_iter().zip(results) {
            states[place] = state(result, MarkState::Done)?;
        }
    }
    match args.output {
        Output::Json => show::line(marks_json(&marked, &states, &sums, sends)),
        Output::Table => show::line(marks_table(&marked, &states, &sums)),
    }
    let unknown = states.iter().filter(|state| **state == MarkState::Unknown).count();
    if unknown > 0 {
        let what = tr!("the outcome of {unknown} lines is unknown", unknown);
        let next = tr!("the same command again: nothing is done twice");
        return Err(CliError::new(Exit::Unknown, what).next(next));
    }
    let refused = refused(&states);
    if refused > 0 {
        let what = tr!("{refused} of {} marked lines are refused", refused, states.len());
        let problem = CliError::new(Exit::Refused, what);
        let problem = if sends { problem } else { problem.because(tr!("nothing was sent")) };
        let next = tr!("correct the marks, or build the statement again if the ledger has changed");
        return Err(problem.next(next));
    }
    if states.contains(&MarkState::Open) && args.output == Output::Table {
        show::line(tr!(
            "Nothing was sent. The second person compares this list with the signed statement, then:"
        ));
        show::line(format!("  gongji statement submit {place} --approve {code}"));
    }
    Ok(Exit::Done)
}

/// Compares the marked lines with the ledger. Returns the state and the amounts of each.
async fn check(client: &Client, marked: &MarkedLines) -> Result<(Vec<MarkState>, Vec<Sums>), CliError> {
    let province = &*marked.province.to_string();
    let lines = client.clearing(&*marked.month).province(province).page_size(1_000).all().await;
    let lines =
        lines.map_err(unanswered).map_err(|problem| match problem.exit == Exit::NotAllowed.code() {
            true => problem.because(tr!(
                "marks are submitted with the certificate of the province {province}",
                province
            )),
            false => problem,
        })?;
    let lines =
        lines.iter().filter_map(|line| ClearingLine::read(line).map(|read| ((read.payer, read.payee), line)));
    let lines: HashMap<_, &v1::ClearingLine> = lines.collect();
    // This machine's clock may be wrong.
    let info = ClusterClient::new(client.channel()).server_info(v1::ServerInfoRequest {}).await;
    let time = info.ok().and_then(|info| SystemTime::try_from(info.into_inner().time?).ok());
    let time = time.unwrap_or_else(time_of_day);
    let found = |line: &MarkedLine| lines.get(&(line.payer, line.payee)).copied();
    let advanced =
        |line: &MarkedLine| found(line).and_then(ClearingLine::read).map_or(0, |line| line.advanced);
    let sums = marked.lines.iter().map(|line| Sums::of(line, advanced(line))).collect();
    let states = marked.lines.iter().map(|line| {
        let found = found(line);
        async move {
            match compare(line, found, province) {
                MarkState::Open => {}
                state => return Ok(state),
            }
            let caller = client.caller().expect("the client has one");
            let asked = Transaction {
                request_id: RequestId::at(time).to_string(),
                ..transaction(marked, line, caller)
            };
            let forecast = match Prepared::new(&asked) {
                Ok(prepared) => client.forecast(&prepared).await.map(|read| read.value),
                Err(error) => Err(error),
            };
            state(forecast, MarkState::Open)
        }
    });
    Ok((stream::iter(states).buffered(AT_ONCE).try_collect().await?, sums))
}

/// Compares a marked line with the ledger's.
fn compare(line: &MarkedLine, found: Option<&v1::ClearingLine>, province: &str) -> MarkState {
    let Some(found) = found else { return MarkState::Refused(tr!("the ledger has no such line")) };
    let fen = |amount: &str| yuan::parse(amount).unwrap_or_default();
    let amount = fen(&found.amount);
    let outstanding = fen(&found.outstanding);
    let differs = |what: String, ours, theirs| {
        let ours = yuan::grouped(ours);
        let theirs = yuan::grouped(theirs);
        MarkState::Refused(tr!(
            "{what} is {ours} in the workbook and {theirs} in the ledger",
            what,
            ours,
            theirs
        ))
    };
    match line.mark {
        _ if line.amount != amount => differs(tr!("the amount"), line.amount, amount),
        Mark::Pay if outstanding == 0 => MarkState::Before,
        Mark::PayPart if outstanding == line.outstanding - line.paid => MarkState::Before,
        Mark::Pay | Mark::PayPart if line.outstanding != outstanding => {
            differs(tr!("the outstanding amount"), line.outstanding, outstanding)
        }
        Mark::Dispute(reason) => {
            let same = |dispute: &v1::Dispute| {
                (&*dispute.province, dispute.reason(), &*dispute.file) == (province, reason, &*line.number)
            };
            if found.disputes.iter().any(same) { MarkState::Before } else { MarkState::Open }
        }
        Mark::Confirm | Mark::Pay | Mark::PayPart => MarkState::Open,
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

/// Sets a payment apart from one of the same amount, which an earlier statement with the same name may have had.
fn cause(line: &MarkedLine) -> String {
    if line.mark.is_payment() { format!("{} {}", line.outstanding, line.number) } else { String::new() }
}

/// The state of a line after an answer of the ledger. `done` is the state after success.
fn state(answer: Result<Outcome, Error>, done: MarkState) -> Result<MarkState, CliError> {
    Ok(match answer {
        Ok(Outcome::Done(receipt)) if receipt.repeated => MarkState::Before,
        Ok(Outcome::Done(_)) => done,
        Ok(Outcome::Refused(refused)) if refused.reason == Reason::LineConfirmed => MarkState::Before,
        Ok(Outcome::Refused(refused)) => {
            let reason = language::reason(refused.reason);
            let hint = language::hint(refused.reason);
            MarkState::Refused(tr!("{reason}. {hint}", reason, hint))
        }
        Ok(Outcome::Reversed { by, .. }) => MarkState::Refused(tr!("it was reversed at {by}", by)),
        Ok(Outcome::Unknown(_)) => MarkState::Unknown,
        Err(Error::Malformed { field, problem }) => {
            MarkState::Refused(format!("{field} {}", FIELD.translate(&problem)))
        }
        Err(error) => return Err(unanswered(error)),
    })
}

fn unanswered(error: Error) -> CliError {
    match error {
        Error::Rejected { code, reason, .. } => {
            CliError::new(exit_of(reason.unwrap_or_default(), code), told(&error)).next("gongji cert show")
        }
        error => error.into(),
    }
}

impl MarkState {
    fn words(&self) -> String {
        match self {
            MarkState::Open => tr!("can be sent"),
            MarkState::Before => tr!("done before"),
            MarkState::Done => tr!("done"),
            MarkState::Refused(why) => why.clone(),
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
        let area = |area| format!("{area} {}", words::place(area, marked.province));
        table.add_row(vec![
            show::number(line.row),
            Cell::new(line.mark.word()),
            Cell::new(area(line.payer)),
            Cell::new(area(line.payee)),
            amount,
            payee,
            fund,
            Cell::new(&line.number),
            Cell::new(state.words()),
        ]);
    }
    let province = words::province(marked.province);
    let whose = format!("{} {province} ({})", marked.month, marked.province);
    let mut text = format!(
        "{}\n{}\n\n{}",
        tr!("{whose}, code {}", whose, marked.code()),
        show::text(&table),
        totals::table(marked, sums)
    );
    // The ledger keeps no reference of the bank, so it cannot tell two equal parts from one.
    let mut lines = marked.lines.iter().zip(states);
    if lines.any(|(line, state)| line.mark == Mark::PayPart && *state == MarkState::Before) {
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
            "result": state.words(),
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
            marks.map(|mark| compare(&line(mark), found.as_ref(), "32").words().to_owned())
        };
        let open = "can be sent";
        let before = "done before";
        assert_eq!(states(Some(found("980.00", "280.00"))), [open, open, before, open]);
        assert_eq!(states(Some(found("980.00", "0.00"))), [open, before, before, open]);
        let partly = "the outstanding amount is 280.00 in the workbook and 200.00 in the ledger";
        assert_eq!(states(Some(found("980.00", "200.00"))), [open, partly, before, open]);
        let changed = "the amount is 980.00 in the workbook and 1,980.00 in the ledger";
        assert_eq!(states(Some(found("1980.00", "280.00"))), [changed; 4]);
        assert_eq!(states(None), ["the ledger has no such line"; 4]);
        let part = |left: &str| compare(&line(Mark::PayPart), Some(&found("980.00", left)), "32");
        assert_eq!([part("280.00"), part("200.00")], [MarkState::Open, MarkState::Before]);
        assert!(matches!(part("0.00"), MarkState::Refused(_)));
        // Another province's dispute is its own.
        assert_eq!(compare(&line(marks[2]), Some(&found("980.00", "280.00")), "41"), MarkState::Open);
    }
}
