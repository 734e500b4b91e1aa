//! Describes the results of queries: the report, a day's reconciliation, and a month's positions and funds.

use super::Stage;
use super::names::{Result, area, day, institution, month, person, province};
use super::print::{acted_by, area_name, date_time, lowercase, month_name, person_name, record_name};
use ledger::query::book;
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
    ("bills", 1),
    ("book", 1),
    ("debts", 1),
    ("feed", 1),
    ("lowered", 1),
    ("money", 1),
    ("movements", 1),
    ("history", 1),
    ("payees", 2),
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
            let insurance = area_name(areas.insurance);
            let account = area_name(areas.account);
            writeln!(out, "{who} before {before}: insured in {insurance}, account in {account}")
                .expect("text");
            Ok(())
        }
        ["bills", who] => super::bills::of_person(stage, who, out),
        ["debts", of] => super::bills::debts(stage, of, out),
        ["payees", area, of] => super::bills::payees(stage, area, of, out),
        ["lowered", recovery] => super::bills::lowered(stage, recovery, out),
        ["money", of] => super::bills::money(stage, of, out),
        ["book", of] => book_accounts(stage, of, out),
        ["feed", of] => feed(stage, of, out),
        ["movements", of] => movements(stage, of, out),
        ["report", until] => statistics_report(stage, until, out),
        ["reconcile", who, date] => reconciliation(stage, who, date, out),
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
        ["usage", of, month_text] => {
            let province = province(of)?;
            let month = month(month_text)?;
            let usage = fund_usage(&stage.state, month, province);
            let recommended = recommended_fund(&stage.state, province);
            let percent = usage.percent.map_or("no fund".to_string(), |percent| format!("{percent} percent"));
            write!(
                out,
                "{of} uses {} for {month_text}, {percent}, {}",
                usage.used.get(),
                lowercase(usage.level)
            )
            .expect("text");
            let size = recommended.size.get();
            let months = recommended.months;
            writeln!(out, "; recommended {size} after {months} months").expect("text");
            Ok(())
        }
        _ => Err("no such view".to_string()),
    }
}

/// What the own book of a province must show.
fn book_accounts(stage: &Stage, of: &str, out: &mut String) -> Result<()> {
    let province = province(of)?;
    let keeper = if book::is_externally_held(&stage.state, province) { "outside" } else { "in the ledger" };
    writeln!(out, "accounts of {of} are kept {keeper}").expect("text");
    for row in book::page(&stage.state, province, 0, usize::MAX).rows {
        let mut line = person_name(row.person);
        line.extend(row.former_ids.iter().map(|id| format!(" or {}", person_name(*id))));
        line +=
            &format!(": total {}, available {}, spent {}", row.total.get(), row.available.get(), row.spent);
        line.extend(
            row.applications.iter().map(|open| format!(", {} open", record_name(stage, open.application.0))),
        );
        writeln!(out, "{line}{}", if row.uncovered { ", uncovered" } else { "" }).expect("text");
    }
    Ok(())
}

/// The parties and the postings of each event of a transaction.
fn feed(stage: &Stage, of: &str, out: &mut String) -> Result<()> {
    let (context, events) = stage.done.get(&stage.position(of)?).ok_or("nothing was done under this name")?;
    for event in concerned(&stage.state, *context, events).ok_or("a record is missing")? {
        let parties = event
            .parties
            .iter()
            .map(|party| format!("{} in {}", person_name(party.person), area_name(party.areas.account)));
        let postings = event.postings.iter().map(|posting| {
            let kind = lowercase(posting.kind);
            let outside = if posting.outside { " outside" } else { "" };
            format!(
                "; {kind} {} for {} in {}{outside}",
                posting.amount.get(),
                person_name(posting.person),
                area_name(posting.area)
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

fn movements(stage: &Stage, of: &str, out: &mut String) -> Result<()> {
    let all = PageLimits { transactions: usize::MAX, rows: usize::MAX };
    for row in page(&stage.state, month(of)?, None, None, all).rows {
        let id = record_name(stage, row.position);
        let kind = lowercase(row.kind);
        writeln!(out, "{of} {id} {kind}: {} owes {} {}", area_name(row.payer), area_name(row.payee), row.fen)
            .expect("text");
    }
    Ok(())
}

fn statistics_report(stage: &Stage, until: &str, out: &mut String) -> Result<()> {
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
    writeln!(out, "until {}", month_name(report.until)).expect("text");
    let write_line = |name: &str, line: &ReportLine, out: &mut String| {
        let sum = line.sum;
        let growth = line.growth;
        writeln!(out, "{name}: {} for {} (+{} for {})", sum.count, sum.fen, growth.count, growth.fen)
            .expect("text");
    };
    for (name, line) in &lines {
        write_line(name, line, out);
    }
    for (province, line) in &report.provinces {
        write_line(&province.to_string(), line, out);
    }
    let top = |provinces: &[ledger::Province]| {
        let codes: Vec<String> = provinces.iter().map(|province| province.to_string()).collect();
        codes.join(" ")
    };
    let count = top(&report.top_by_count);
    let amount = top(&report.top_by_amount);
    writeln!(out, "top by count: {count}; by amount: {amount}").expect("text");
    if !report.lacks_direct_aid_of.is_empty() {
        writeln!(out, "without the direct aid of {}", top(&report.lacks_direct_aid_of)).expect("text");
    }
    Ok(())
}

/// Prints a person's whole history. It reads one item at a time, which tests the paging.
fn history(stage: &Stage, who: &str, out: &mut String) -> Result<()> {
    let state = &stage.state;
    let person = state.find_person(person(who)).ok_or("nobody has this name")?;
    let mut after = None;
    while let Some(grant) = history::grants(state, person, after).next() {
        let at = state.grants.key(grant);
        let record = &state.grants[grant];
        let relation = record_name(stage, state.relations.key(record.relation).0);
        let agency = acted_by("added", record.agency);
        writeln!(out, "{who} gave {} for {relation}, {}{agency}", record.amount.get(), date_time(record.at))
            .expect("text");
        after = Some(at);
    }
    let mut after = None;
    while let Some(payment) = history::aid(state, person, after).next() {
        let id = state.payments.key(payment);
        writeln!(out, "{who} paid a part of {}", record_name(stage, id.0)).expect("text");
        after = Some(id);
    }
    let mut after = None;
    while let Some(payment) = history::payments(state, person, after).next() {
        let id = state.payments.key(payment);
        let left = state.payments[payment].unrefunded().get();
        writeln!(out, "{who} was treated: {}, {left} after refunds", record_name(stage, id.0)).expect("text");
        after = Some(id);
    }
    Ok(())
}

fn reconciliation(stage: &Stage, who: &str, date: &str, out: &mut String) -> Result<()> {
    let reconciler = match (institution(who), area(who)) {
        (Ok(institution), _) => Reconciler::Institution(institution),
        (Err(_), area) => Reconciler::Area(area?),
    };
    let parts = |parts: &Parts| {
        format!("{} = own {} + aid {} + cash {}", parts.amount, parts.own, parts.aid, parts.cash)
    };
    // Pages have two rows. The totals must not depend on this.
    let totals = reconcile(&stage.state, reconciler, day(date)?, 2, |row| {
        let what = row.refund.map_or("settled".to_string(), |refund| {
            let transaction_type = if row.group.refund { "refunded" } else { "paid again" };
            format!("{transaction_type} by {}", record_name(stage, refund.0))
        });
        let reference = super::show::invoice(row.invoice.as_ref());
        writeln!(out, "{} {what}: {}{reference}", record_name(stage, row.payment.0), parts(&row.parts))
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
