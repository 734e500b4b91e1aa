//! Describes the results of queries: the report, a day's reconciliation, and a month's positions
//! and funds.

use super::Stage;
use super::names::{Result, area, day, institution, month, person, province};
use super::print::{acted, clock, lower, made, name, place, span_of};
use ledger::query::clearing::{fund_usage, positions, recommended_fund};
use ledger::query::feed::concerned;
use ledger::query::history;
use ledger::query::movements::{PageLimits, page};
use ledger::query::reconcile::{Parts, Reconciler, reconcile};
use ledger::query::statistics::{ReportLine, report};
use std::fmt::Write;

/// The commands of this module, with the number of their arguments.
pub const VIEWS: &[(&str, usize)] = &[
    ("areas", 2),
    ("feed", 1),
    ("movements", 1),
    ("history", 1),
    ("report", 1),
    ("reconcile", 2),
    ("positions", 1),
    ("usage", 2),
];

pub fn view(stage: &Stage, words: &[&str], out: &mut String) -> Result<()> {
    match words {
        ["history", who] => history(stage, who, out),
        ["areas", who, before] => {
            let person = stage.state.find_person(person(who)).ok_or("nobody has this name")?;
            let areas = stage.state.areas_before(person, stage.position(before)?);
            let insurance = place(areas.insurance);
            let account = place(areas.account);
            writeln!(out, "{who} before {before}: insured in {insurance}, account in {account}")
                .expect("text");
            Ok(())
        }
        ["feed", of] => feed(stage, of, out),
        ["movements", of] => moved(stage, of, out),
        ["report", until] => published(stage, until, out),
        ["reconcile", who, date] => reconciled(stage, who, date, out),
        ["positions", of] => {
            let found = positions(&stage.state, month(of)?);
            let state = if found.closed.is_some() { "closed" } else { "so far" };
            for position in &found.provinces {
                let province = position.province;
                let net = position.net();
                let owes = position.owes.get();
                let owed = position.owed.get();
                writeln!(out, "{of} {state}: {province} owes {owes}, is owed {owed}, net {net}")
                    .expect("text");
            }
            let sum: i128 = found.provinces.iter().map(|position| position.net()).sum();
            writeln!(out, "{of} {state}: net of all {sum}").expect("text");
            Ok(())
        }
        ["usage", of, span] => {
            let province = province(of)?;
            let month = month(span)?;
            let usage = fund_usage(&stage.state, month, province);
            let recommended = recommended_fund(&stage.state, province);
            let percent = usage.percent.map_or("no fund".to_string(), |percent| format!("{percent} percent"));
            write!(out, "{of} uses {} for {span}, {percent}, {}", usage.used.get(), lower(usage.level))
                .expect("text");
            let size = recommended.size.get();
            let months = recommended.months;
            writeln!(out, "; recommended {size} after {months} months").expect("text");
            Ok(())
        }
        _ => Err("no such view".to_string()),
    }
}

/// The parties and the postings of each event of a transaction.
fn feed(stage: &Stage, of: &str, out: &mut String) -> Result<()> {
    let (occasion, events) =
        stage.done.get(&stage.position(of)?).ok_or("nothing was done under this name")?;
    for event in concerned(&stage.state, *occasion, events).ok_or("a record is missing")? {
        let parties = event
            .parties
            .iter()
            .map(|party| format!("{} in {}", name(party.person), place(party.areas.account)));
        let postings = event.postings.iter().map(|posting| {
            let kind = lower(posting.kind);
            let outside = if posting.outside { " outside" } else { "" };
            format!(
                "; {kind} {} for {} in {}{outside}",
                posting.amount.get(),
                name(posting.person),
                place(posting.area)
            )
        });
        writeln!(
            out,
            "{of} concerns {}{}",
            parties.collect::<Vec<_>>().join(", "),
            postings.collect::<String>()
        )
        .expect("text");
    }
    Ok(())
}

fn moved(stage: &Stage, of: &str, out: &mut String) -> Result<()> {
    let all = PageLimits { transactions: usize::MAX, rows: usize::MAX };
    for row in page(&stage.state, month(of)?, None, None, all).rows {
        let id = made(stage, row.position);
        let kind = lower(row.kind);
        writeln!(out, "{of} {id} {kind}: {} owes {} {}", place(row.payer), place(row.payee), row.fen)
            .expect("text");
    }
    Ok(())
}

fn published(stage: &Stage, until: &str, out: &mut String) -> Result<()> {
    let report = report(&stage.state, month(until)?);
    let lines = [
        ("total", report.total),
        ("same area", report.same_area),
        ("in the province", report.in_province),
        ("across provinces", report.cross_province),
        ("institutions", report.institution),
        ("pharmacies", report.pharmacy),
        ("premiums", report.premium),
        ("other", report.other),
        ("residual", report.residual),
    ];
    writeln!(out, "until {}", span_of(report.until)).expect("text");
    let say = |name: &str, line: &ReportLine, out: &mut String| {
        let sum = line.sum;
        let growth = line.growth;
        writeln!(out, "{name}: {} for {} (+{} for {})", sum.count, sum.fen, growth.count, growth.fen)
            .expect("text");
    };
    for (name, line) in &lines {
        say(name, line, out);
    }
    for (province, line) in &report.provinces {
        say(&province.to_string(), line, out);
    }
    let top = |provinces: &[ledger::Province]| {
        let codes: Vec<String> = provinces.iter().map(|province| province.to_string()).collect();
        codes.join(" ")
    };
    let count = top(&report.top_by_count);
    let amount = top(&report.top_by_amount);
    writeln!(out, "top by count: {count}; by amount: {amount}").expect("text");
    Ok(())
}

/// Everything in a person's history. Each item is asked for with the one before it.
fn history(stage: &Stage, who: &str, out: &mut String) -> Result<()> {
    let state = &stage.state;
    let person = state.find_person(person(who)).ok_or("nobody has this name")?;
    let mut after = None;
    while let Some(grant) = history::grants(state, person, after).next() {
        let at = state.grants.key(grant);
        let record = &state.grants[grant];
        let relation = made(stage, state.relations.key(record.relation).0);
        let agency = acted("added", record.agency);
        writeln!(out, "{who} gave {} for {relation}, {}{agency}", record.amount.get(), clock(record.at))
            .expect("text");
        after = Some(at);
    }
    let mut after = None;
    while let Some(payment) = history::aid(state, person, after).next() {
        let id = state.payments.key(payment);
        writeln!(out, "{who} paid a part of {}", made(stage, id.0)).expect("text");
        after = Some(id);
    }
    let mut after = None;
    while let Some(payment) = history::payments(state, person, after).next() {
        let id = state.payments.key(payment);
        let left = state.payments[payment].left().get();
        writeln!(out, "{who} was treated: {}, {left} after refunds", made(stage, id.0)).expect("text");
        after = Some(id);
    }
    Ok(())
}

fn reconciled(stage: &Stage, who: &str, date: &str, out: &mut String) -> Result<()> {
    let asker = match (institution(who), area(who)) {
        (Ok(institution), _) => Reconciler::Institution(institution),
        (Err(_), area) => Reconciler::Area(area?),
    };
    let parts = |parts: &Parts| {
        format!("{} = own {} + aid {} + cash {}", parts.amount, parts.own, parts.aid, parts.cash)
    };
    // Pages have two rows. The totals must not depend on this.
    let totals = reconcile(&stage.state, asker, day(date)?, 2, |row| {
        let what = row.refund.map_or("settled".to_string(), |refund| {
            let verb = if row.group.refund { "refunded" } else { "paid again" };
            format!("{verb} by {}", made(stage, refund.0))
        });
        let reference = super::show::invoice(row.invoice.as_ref());
        writeln!(out, "{} {what}: {}{reference}", made(stage, row.payment.0), parts(&row.parts))
            .expect("text");
    });
    for (group, total) in &totals {
        let kind = if group.refund { "refunds" } else { "payments" };
        let insurance = group.insurance as u16;
        let clearing = group.clearing as u16;
        write!(out, "{who} {date}: {insurance}, cleared as {clearing}, {kind}: {} rows, ", total.count)
            .expect("text");
        writeln!(out, "{}", parts(&total.parts)).expect("text");
    }
    if totals.is_empty() {
        writeln!(out, "{who} {date}: nothing").expect("text");
    }
    Ok(())
}
