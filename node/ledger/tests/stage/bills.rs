//! Describes bills as they stand, the debts for them, and the money of relations.

use super::Stage;
use super::names::{Result, area, month, person};
use super::print::{area_name, date_time, record_name};
use ledger::query::bills::{self, Row};
use ledger::query::movements::{Movement, MovementKind, PageLimits, Sources, page_of};
use ledger::query::sources::Obstacle;
use ledger::query::{disbursements, history, relations};
use ledger::state::{RelationNo, Selection};
use ledger::{RefundId, RelationId};
use std::fmt::Write;

fn describe(stage: &Stage, row: &Row) -> String {
    let state = &stage.state;
    let relation_name = |relation: RelationNo| record_name(stage, state.relations.key(relation).0);
    let name = record_name(stage, state.payments.key(row.payment).0);
    let mut line =
        format!("{name}, revision {}: amount {}, aid {}", row.revision, row.amount.get(), row.aid.get());
    for (what, amount) in [("recovered", row.recovered), ("own", row.own), ("debt", row.debt)] {
        line.extend((!amount.is_zero()).then(|| format!(", {what} {}", amount.get())));
    }
    for part in bills::parts(state, row.payment) {
        line += &format!("; {} pays {}", relation_name(part.relation), part.paying.get());
        line.extend((!part.recovered.is_zero()).then(|| format!(" and got {} back", part.recovered.get())));
    }
    for (relation, obstacle) in bills::obstacles(state, row) {
        let reason = if let Obstacle::Rule(refusal) = obstacle {
            refusal.name().to_owned()
        } else {
            format!("{obstacle:?}")
        };
        line += &relation
            .map_or(format!("; {reason}"), |relation| format!("; {} {reason}", relation_name(relation)));
    }
    line
}

pub fn of_person(stage: &Stage, who: &str, out: &mut String) -> Result<()> {
    let state = &stage.state;
    let person = state.find_person(person(who)).ok_or("nobody has this name")?;
    let own = history::payments(state, person, None)
        .filter(|payment| bills::last_payment(state, *payment) == *payment);
    let aided = history::aid(state, person, None)
        .filter(|payment| bills::is_donors_last_payment(state, *payment, person));
    for payment in own.chain(aided) {
        let row = bills::row(state, bills::last_payment(state, payment));
        writeln!(out, "{who}: {}", describe(stage, &row)).expect("text");
    }
    Ok(())
}

pub fn lowered(stage: &Stage, name: &str, out: &mut String) -> Result<()> {
    let state = &stage.state;
    let recovery = state.refunds.find(RefundId(stage.position(name)?)).ok_or("no refund has this name")?;
    let Some(row) = bills::lowered(state, recovery) else {
        writeln!(out, "{name}: not lowered").expect("text");
        return Ok(());
    };
    writeln!(out, "{name}: lowered to {}", describe(stage, &row)).expect("text");
    for later in bills::later(state, state.refunds[recovery].payment) {
        writeln!(out, "{name}: followed by {}", describe(stage, &bills::row(state, later))).expect("text");
    }
    Ok(())
}

pub fn debts(stage: &Stage, of: &str, out: &mut String) -> Result<()> {
    let all = PageLimits { transactions: usize::MAX, rows: usize::MAX };
    let is_debt = |row: &Movement| row.kind == MovementKind::Debt;
    let rows = page_of(&stage.state, month(of)?, &Selection::All, Sources::Refunds, is_debt, None, all).rows;
    for row in &rows {
        let payment = record_name(stage, row.payment.ok_or("a debt has a payment")?.0);
        let file = row.file.ok_or("a debt has a case number")?;
        writeln!(out, "{of}: {} owes {} for {payment} ({})", area_name(row.payer), row.fen, file.as_str())
            .expect("text");
    }
    if rows.is_empty() {
        writeln!(out, "{of}: no debt has changed").expect("text");
    }
    Ok(())
}

pub fn payees(stage: &Stage, name: &str, of: &str, out: &mut String) -> Result<()> {
    let (state, areas, month) = (&stage.state, [area(name)?], month(of)?);
    writeln!(out, "{name} {of}: {:?}", state.run_state(areas[0], month)).expect("text");
    for ((_, institution), account) in disbursements::accounts(state, &areas, None) {
        writeln!(out, "{}: unpaid {}", institution.as_str(), account.unpaid).expect("text");
    }
    for bill in disbursements::reductions(state, month, &areas, None, usize::MAX).bills {
        let (name, reduced, recovered) =
            (record_name(stage, bill.payment.0), bill.reduced.get(), bill.recovered.get());
        let raised =
            if bill.raised.is_zero() { String::new() } else { format!(", raised {}", bill.raised.get()) };
        writeln!(out, "{name}: reduced {reduced}, recovered {recovered}, waived {}{raised}", bill.waived)
            .expect("text");
    }
    Ok(())
}

pub fn money(stage: &Stage, name: &str, out: &mut String) -> Result<()> {
    let relation =
        stage.state.relations.find(RelationId(stage.position(name)?)).ok_or("no relation has this name")?;
    let relations::Money { granted, paid, returned, unused, held, frozen, frozen_until } =
        relations::money(&stage.state, relation);
    let until = frozen_until.map_or(String::new(), |until| format!(" until {}", date_time(until)));
    let [granted, paid, returned, unused, held, frozen] =
        [granted, paid, returned, unused.into(), held.into(), frozen].map(|sum| sum.get());
    writeln!(out, "{name}: granted {granted} = paid {paid} + returned {returned} + unused {unused} + held {held} + frozen {frozen}{until}")
        .expect("text");
    Ok(())
}
