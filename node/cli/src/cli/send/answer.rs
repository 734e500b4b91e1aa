//! The outcome of a transaction in words for people.

use crate::cli_error::{CliError, Exit};
use crate::{json, show};
use client::v1::event::Kind;
use client::v1::{Event, LegPaid, Reason, Skipped};
use client::{Outcome, Refused, Success};
use comfy_table::Cell;

/// The events of a transaction that was done, and its place in the ledger.
pub fn done(success: &Success, caller: &str, is_dry_run: bool) -> String {
    let mut lines: Vec<String> = success.events.iter().map(|event| describe(event, is_dry_run)).collect();
    let position = format!("{}-{}", success.index, success.place);
    if is_dry_run {
        lines.push(tr!("dry run, nothing was changed: it would be done for {caller}", caller));
    } else if success.repeated {
        lines.push(tr!("done earlier at {position} for {caller}, and not done again", position, caller));
    } else {
        lines.push(tr!(
            "done at {position} for {caller}, request id {id}",
            position,
            caller,
            success.request_id
        ));
    }
    lines.join("\n")
}

fn describe(event: &Event, is_dry_run: bool) -> String {
    let record = || show::record(&json::to_json_with_defaults(event));
    match &event.kind {
        Some(Kind::Settled(paid)) => {
            let heading = if is_dry_run { tr!("would pay") } else { tr!("payment {id}", paid.payment) };
            let own_skipped = paid.own_skipped.map(|_| paid.own_skipped());
            format!(
                "{heading}\n{}",
                payers_table(&paid.own, own_skipped, &paid.legs, &paid.skipped, &paid.cash)
            )
        }
        Some(Kind::SpendAuthorised(held)) => {
            let until = show::format_value("expires_at", &json::to_json_with_defaults(held)["expires_at"]);
            let heading =
                if is_dry_run { tr!("would hold") } else { tr!("hold {id}, until {time}", held.hold, until) };
            let own_skipped = held.own_skipped.map(|_| held.own_skipped());
            format!(
                "{heading}\n{}",
                payers_table(&held.own, own_skipped, &held.legs, &held.skipped, &held.cash)
            )
        }
        Some(Kind::ApplicationMade(_)) => {
            format!(
                "{}\n{}",
                record(),
                tr!("nothing can be spent until the donor's province has funded the application")
            )
        }
        _ => record(),
    }
}

/// A table of who pays which part of a bill, and of those who were skipped.
fn payers_table(
    own: &str,
    own_skipped: Option<Reason>,
    legs: &[LegPaid],
    skipped: &[Skipped],
    cash: &str,
) -> String {
    let mut table = show::bare_table();
    let mut add = |payer: String, amount: &str, remark: &str| {
        table.add_row([Cell::new(format!(" {payer}")), show::number(amount), Cell::new(remark)]);
    };
    add(tr!("own account"), own, own_skipped.map(program::i18n::reason).unwrap_or_default());
    for leg in legs {
        add(donor_label(&leg.relation), &leg.amount, &tr!("unused quota: {amount}", leg.unused));
    }
    for skipped in skipped {
        add(donor_label(&skipped.relation), "0.00", program::i18n::reason(skipped.reason()));
    }
    let remark = if cash == "0.00" { String::new() } else { tr!("not covered: still to be paid") };
    add(tr!("in cash"), cash, &remark);
    show::render(&table)
}

fn donor_label(relation: &str) -> String {
    tr!("donor of relation {relation}", relation)
}

/// The error for a refusal: its reason, what would have been possible, and the advice of the catalogue.
pub fn refused(refused: &Refused, caller: &str, is_dry_run: bool) -> CliError {
    let reason = program::i18n::reason(refused.reason);
    let name = refused.text().name;
    let message = if is_dry_run {
        tr!("would be refused: {reason} ({name})", reason, name)
    } else {
        tr!("refused: {reason} ({name})", reason, name)
    };
    let mut error = CliError::new(Exit::Refused, message).next(program::i18n::hint(refused.reason));
    if let Some(hint) = refused.hint.as_deref() {
        error = error.because(show::record(&json::to_json_without_defaults(hint)));
    }
    if refused.reason == Reason::NotPermitted {
        error = error.because(tr!("the caller was {caller}; --caller names another one", caller));
    }
    if let Some(Outcome::Done(first)) = refused.first.as_deref() {
        let position = format!("{}-{}", first.index, first.place);
        error =
            error.because(tr!("the first transaction with this request id was done at {position}", position));
    }
    error
}

/// The error for a transaction that was done in an earlier attempt, and has no effect any more.
pub fn reversed(by: &str) -> CliError {
    CliError::new(Exit::Refused, tr!("it was done earlier, and reversed at {position}", by))
}

/// The error for an unknown outcome. Its next step must be the line that asks again.
pub fn unknown(exit: Exit) -> CliError {
    CliError::new(exit, tr!("the outcome is unknown: the transaction may have been done"))
        .because(tr!("do not repeat your command, which could do it twice. The line below asks again, and does it at most once"))
}
