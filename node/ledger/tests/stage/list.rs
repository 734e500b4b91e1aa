//! Describes all records of a table.

use super::Stage;
use super::print::{area_name, cause, date_time, lowercase, month_name, person_name, record_name};
use ledger::decision::CaseStep;
use ledger::state::{CaseState, HoldState, ObligationRecord, OfferState, RelationState, Use};
use ledger::{Day, Stamp};
use std::collections::BTreeMap;
use std::fmt::Write;

/// The commands of this module.
pub const LISTS: &[&str] =
    &["owed", "lines", "funds", "periods", "tallies", "usages", "waiting", "premiums", "remembered"];

pub fn list(stage: &Stage, what: &str, out: &mut String) {
    let lines = match what {
        "owed" => obligations(stage),
        "lines" => clearing_lines(stage),
        "funds" => funds(stage),
        "periods" => periods(stage),
        "tallies" => tallies(stage),
        "usages" => usages(stage),
        "premiums" => premiums(stage),
        "remembered" => vec![format!("{} answers remembered", stage.state.requests.len())],
        _ => deadlines(stage),
    };
    for line in &lines {
        writeln!(out, "{line}").expect("strings take text");
    }
    if lines.is_empty() {
        writeln!(out, "nothing").expect("strings take text");
    }
}

fn obligations(stage: &Stage) -> Vec<String> {
    let pairs: BTreeMap<_, _> = stage.state.obligations.iter().collect();
    let debts = pairs
        .into_iter()
        .flat_map(|(pair, debts)| Use::ALL.into_iter().zip(debts).map(move |debt| (pair, debt)));
    let debts = debts.filter(|(_, (_, record))| **record != ObligationRecord::default());
    let line = |(&(month, payer, payee), (usage, record)): (&_, (Use, &ObligationRecord))| {
        let charged = record.charged.get();
        let refunded = record.refunded.get();
        let pair = format!("{} owes {}", area_name(payer), area_name(payee));
        format!("{} {pair} ({usage:?}): {charged} - {refunded}", month_name(month))
    };
    debts.map(line).collect()
}

fn clearing_lines(stage: &Stage) -> Vec<String> {
    let line = |(&(month, payer, payee), record): (&_, &ledger::state::ClearingRecord)| {
        let amount = record.amount.get();
        let paid = record.paid.get();
        let advanced = record.advanced.get();
        let mut line =
            format!("{} {} owes {}: {amount}", month_name(month), area_name(payer), area_name(payee));
        line += &format!(", advanced {advanced}, paid {paid}, refilled {}", record.refilled.get());
        for (confirmed, side) in [(record.payer_confirmed, "payer"), (record.payee_confirmed, "payee")] {
            if confirmed {
                line += &format!(", confirmed by {side}");
            }
        }
        for (_, province, reason, file) in &record.disputes {
            line += &format!(", disputed by {province} for {} ({})", lowercase(reason), file.as_str());
        }
        line
    };
    stage.state.lines.iter().map(|(key, record)| line((&key, &record))).collect()
}

fn funds(stage: &Stage) -> Vec<String> {
    let funds = stage.state.funds.iter().map(|(province, record)| {
        let size = record.size.get();
        let balance = record.balance.get();
        let drawn = record.drawn.get();
        let funded = record.funded.get();
        let returned = record.returned.get();
        format!(
            "fund of {province}: size {size}, balance {balance}, drawn {drawn}, in {funded}, back {returned}"
        )
    });
    funds.collect()
}

fn periods(stage: &Stage) -> Vec<String> {
    let periods = stage.state.periods.iter().map(|(month, record)| {
        let state = if record.closed.is_some() { "closed" } else { "being closed" };
        let lines = record.lines;
        let total = record.total.get();
        let mut line = format!("{} {state}: {} obligations", month_name(*month), record.obligations);
        line += &format!(", {lines} lines, {total}");
        for (province, owes, owed) in &record.provinces {
            line += &format!(", {province} owes {} and is owed {}", owes.get(), owed.get());
        }
        line
    });
    periods.collect()
}

fn tallies(stage: &Stage) -> Vec<String> {
    let tallies: BTreeMap<_, _> = stage.state.tallies.iter().collect();
    let tallies =
        tallies.into_iter().map(|((month, donor_province, beneficiary_province, scope, usage), record)| {
            let paid = record.paid.get();
            let refunded = record.refunded.get();
            let count = record.count;
            let refund_count = record.count_back;
            let row = format!(
                "{} {donor_province} for {beneficiary_province}, {scope:?}, {usage:?}",
                month_name(*month)
            );
            format!("{row}: {paid} - {refunded}, count {count} - {refund_count}")
        });
    tallies.collect()
}

fn usages(stage: &Stage) -> Vec<String> {
    let usages = stage.state.usages.iter();
    usages
        .map(|((month, province), owed)| {
            format!("{} {province} owes other provinces {}", month_name(*month), owed.get())
        })
        .collect()
}

fn premiums(stage: &Stage) -> Vec<String> {
    let paid = stage.state.premiums.iter().map(|((person, premium, year), payment)| {
        let payment = record_name(stage, stage.state.payments.key(payment).0);
        ((stage.state.persons.key(person), premium, year), payment)
    });
    let paid: BTreeMap<_, _> = paid.collect();
    let line = |((person, premium, year), payment)| {
        format!("{} {} of {year} paid by {payment}", person_name(person), premium as u16)
    };
    paid.into_iter().map(line).collect()
}

/// Everything that has a deadline, by kind and time.
fn deadlines(stage: &Stage) -> Vec<String> {
    let state = &stage.state;
    let lapsing = state.relations.iter().filter_map(|(id, record)| match record.state {
        RelationState::Proposed { lapses, .. } => Some((lapses, id.0, "lapses")),
        _ => None,
    });
    let expiring = state.relations.iter().filter(|(_, record)| record.is_active() && !record.swept);
    let expiring = expiring.filter_map(|(id, record)| Some((record.expires?, id.0, "expires")));
    let returning = state.offers.iter().filter(|(_, record)| record.state == OfferState::Open);
    let returning = returning.map(|(id, record)| (record.returns, id.0, "returns"));
    let resolving = state.holds.iter().filter(|(_, record)| record.state == HoldState::Held);
    let resolving = resolving.map(|(id, record)| (record.expires, id.0, "runs out"));
    let mut lines = vec![];
    let mut add = |mut times: Vec<(Stamp, ledger::Position, &str)>| {
        times.sort();
        lines.extend(
            times
                .iter()
                .map(|(at, id, what)| format!("{} {what} {}", record_name(stage, *id), date_time(*at))),
        );
    };
    add(lapsing.collect());
    add(expiring.collect());
    add(returning.collect());
    add(resolving.collect());
    let releasing = state.persons.iter().filter_map(|(person, record)| Some((*person, record.releasing?)));
    for (person, release_cause) in releasing.collect::<BTreeMap<_, _>>() {
        lines.push(format!("{}'s relations are released {}", person_name(person), cause(release_cause)));
    }
    let mut due = BTreeMap::new();
    for (id, record) in state.cases.iter() {
        let sending = record.state == CaseState::Accepted;
        let running = sending || matches!(record.state, CaseState::Sent | CaseState::Received);
        let [sent_late, late] = record.overdue;
        let mut note = |day: Option<Day>, waits: bool, step: CaseStep| {
            if let Some(day) = day.filter(|_| waits) {
                due.entry((day.next().start(), *id)).or_insert(step);
            }
        };
        note(record.source_due, sending && !sent_late, CaseStep::Send);
        note(record.due, running && !late, CaseStep::Complete);
    }
    lines.extend(due.into_iter().map(|((at, id), step)| {
        format!("{} overdue to {} {}", record_name(stage, id.0), lowercase(step), date_time(at))
    }));
    lines
}
