//! Describes records, with the names of the stage.

use super::Stage;
use super::names::{Result, person};
use super::print::{
    acted_by, area_name, cause, date, date_time, institution_name, lowercase, month_name,
    own_account_skipped, person_name, record_name, skipped_relations, words,
};
use ledger::command::{InsuranceStatus, Invoice};
use ledger::state::{
    ApplicationRecord, ApplicationState, CaseRecord, Destination, HoldRecord, HoldState, OfferRecord, Payee,
    PaymentNo, PaymentRecord, PersonRecord, RefundPart, RefundRecord, RelationNo, RelationRecord,
    RelationState,
};
use ledger::{ApplicationId, CaseId, HoldId, OfferId, PaymentId, RefundId, RelationId};
use std::fmt::Write;

pub fn show(stage: &Stage, what: &str, out: &mut String) -> Result<()> {
    let state = &stage.state;
    let line = match stage.position(what) {
        Ok(at) => None
            .or_else(|| state.relations.get(RelationId(at)).map(|record| relation(stage, record)))
            .or_else(|| state.offers.get(OfferId(at)).map(|record| offer(stage, record)))
            .or_else(|| state.applications.get(ApplicationId(at)).map(|record| application(stage, record)))
            .or_else(|| state.holds.get(HoldId(at)).map(|record| hold(stage, record)))
            .or_else(|| state.payments.get(PaymentId(at)).map(|record| payment(stage, record)))
            .or_else(|| state.refunds.get(RefundId(at)).map(|record| refund(stage, record)))
            .or_else(|| state.cases.get(CaseId(at)).map(|record| case(stage, record))),
        Err(_) => state.find_person(person(what)).map(|person| insured_person(stage, &state.persons[person])),
    };
    writeln!(out, "{what}: {}", line.ok_or_else(|| format!("nothing is called `{what}`"))?)
        .expect("strings take text");
    Ok(())
}

fn insured_person(stage: &Stage, record: &PersonRecord) -> String {
    let mut line =
        format!("{} in {}", record.insurance as u16, area_name(stage.state.effective_area(record.area)));
    let mut add = |text: String| line += &format!(", {text}");
    if record.status != InsuranceStatus::Normal {
        add(lowercase(record.status));
    }
    if let Some(death) = record.life().death {
        add(format!("since {}", date(death.day)));
    }
    if record.is_provisional() {
        add("provisional".to_string());
    }
    if stage.state.is_uncovered(record) {
        add("uncovered".to_string());
    }
    if record.retired {
        add("retired".to_string());
    }
    if let Some(account) = &record.account {
        if stage.state.effective_area(account.area) != stage.state.effective_area(record.area) {
            add(format!("account in {}", area_name(account.area)));
        }
        add(format!("available {}, reserved {}", account.available.get(), account.reserved.get()));
        let debited = account.debited.unwrap_or_default();
        for (what, amount) in [("held", account.held), ("paid out", account.paid_out), ("debited", debited)] {
            if !amount.is_zero() {
                add(format!("{what} {}", amount.get()));
            }
        }
        if account.offers > 0 {
            add(format!("{} offers open", account.offers));
        }
    }
    if record.holds > 0 {
        add(format!("party to {} holds", record.holds));
    }
    if let Some(suspension) = &record.suspended {
        add(format!("suspended for {} ({})", lowercase(suspension.reason), suspension.file.as_str()));
    }
    if let Some(case) = record.transfer {
        add(format!("transfer {}", record_name(stage, stage.state.cases.key(case).0)));
    }
    if let Some(case) = record.failed_transfer {
        add(format!("failed transfer {}", record_name(stage, stage.state.cases.key(case).0)));
    }
    if let Some(release_cause) = record.releasing {
        add(format!("releasing {}", cause(release_cause)));
    }
    if !record.donors.is_empty() {
        let donors: Vec<String> = record.donors.iter().map(|donor| relation_name(stage, *donor)).collect();
        add(format!("donors {}", donors.join(" ")));
    }
    line
}

/// Describes the facts for the institution's books: `, reference A1, bill 7`.
pub fn invoice(invoice: Option<&Invoice>) -> String {
    // No value has a comma. The text keeps the order of the fields.
    let facts = serde_json::to_string(&invoice).expect("texts and numbers").replace('"', "");
    let facts = facts.trim_matches(['{', '}']).split(',').filter_map(|fact| fact.split_once(':'));
    facts.filter(|(_, fact)| *fact != "null").map(|(what, fact)| format!(", {what} {fact}")).collect()
}

/// The name of a relation.
fn relation_name(stage: &Stage, relation: RelationNo) -> String {
    record_name(stage, stage.state.relations.key(relation).0)
}

/// The name of a payment.
fn payment_name(stage: &Stage, payment: PaymentNo) -> String {
    record_name(stage, stage.state.payments.key(payment).0)
}

fn relation(stage: &Stage, record: &RelationRecord) -> String {
    let state = match record.state {
        RelationState::Proposed { .. } => "proposed".to_string(),
        RelationState::Active => "active".to_string(),
        RelationState::Closed => "closed".to_string(),
        RelationState::Released { cause: release_cause } => format!("released {}", cause(release_cause)),
    };
    let limit = record.limit.get();
    let used = record.used.get();
    let unused = record.unused.get();
    let held = if record.held.is_zero() { String::new() } else { format!(" + held {}", record.held.get()) };
    let mut line = format!("{state}, limit {limit} = used {used}{held} + unused {unused}");
    if !record.historic().is_zero() {
        line += &format!(", {} of it from the first wallet", record.historic().get());
    }
    if let Some(direct) = &record.direct {
        line += &format!(", direct, {} in {}", direct.spent.get(), month_name(direct.month));
    }
    if let Some(expires) = record.expires {
        line += &format!(", expires {}", date_time(expires));
    }
    if !record.offers.is_empty() {
        let offers = record.offers.iter().map(|offer| record_name(stage, stage.state.offers.key(*offer).0));
        let offers: Vec<String> = offers.collect();
        line += &format!(", offers {}", offers.join(" "));
    }
    if let Some(counter) = &record.counter {
        line += &counter.since.map_or(String::new(), |since| format!(", since {}", date(since)));
        for (what, agency) in
            [("proposed", counter.proposed), ("accepted", counter.accepted), ("ended", counter.ended)]
        {
            line += &acted_by(what, agency);
        }
    }
    line
}

fn application(stage: &Stage, record: &ApplicationRecord) -> String {
    let state = match record.state {
        ApplicationState::Declined(reason) => format!("declined ({})", words(reason)),
        state => lowercase(state),
    };
    let amount = record.amount.get();
    let relation = relation_name(stage, record.relation);
    format!(
        "{state}, {amount} for {relation}, until {}{}",
        date_time(record.lapses),
        acted_by("made", record.agency)
    )
}

fn offer(stage: &Stage, record: &OfferRecord) -> String {
    let relation = relation_name(stage, record.relation);
    let returns = date_time(record.returns);
    format!("{} of {} for {relation}, returns {returns}", lowercase(record.state), record.amount.get())
}

fn hold(stage: &Stage, record: &HoldRecord) -> String {
    let state = match record.state {
        HoldState::Held => "held".to_string(),
        HoldState::Confirmed(payment) => format!("confirmed as {}", payment_name(stage, payment)),
        HoldState::Voided => "voided".to_string(),
        HoldState::TimedOut => "timed out".to_string(),
    };
    let at = institution_name(record.institution);
    let amount = record.amount.get();
    let own = record.own.get();
    let mut line = format!("{state}, {amount} at {at} ({:?}), own {own}", record.usage);
    for leg in &record.legs {
        write!(line, ", {} {}", relation_name(stage, leg.relation), leg.amount.get()).expect("text");
    }
    write!(line, ", cash {}, until {}", record.cash.get(), date_time(record.expires)).expect("text");
    line
}

fn payment(stage: &Stage, record: &PaymentRecord) -> String {
    let kind = match record.payee {
        Payee::Institution(..) => format!("{:?}", record.usage),
        Payee::Premium(premium, year) => format!("premium {} of {year}", premium as u16),
    };
    let own = format!("own {}-{}", record.own.amount.get(), record.own.refunded.get());
    let mut line = format!("{} {kind}, {own}", record.amount.get());
    for leg in &record.legs {
        let amount = leg.amount.get();
        let refunded = leg.refunded.get();
        write!(
            line,
            ", {} {amount}-{refunded} of {}",
            relation_name(stage, leg.relation),
            area_name(leg.area)
        )
        .expect("text");
    }
    write!(line, ", cash {}-{}", record.cash.get(), record.cash_refunded.get()).expect("text");
    line += &invoice(record.invoice.as_deref());
    line + &skipped_relations(stage, record.skipped.as_deref().unwrap_or_default())
        + &own_account_skipped(record.own_skipped)
}

fn refund(stage: &Stage, record: &RefundRecord) -> String {
    let paid = payment_name(stage, record.payment);
    let undone = record.undoes.map(|undone| record_name(stage, stage.state.refunds.key(undone).0));
    let transaction_type =
        undone.map_or(format!("refunds {paid}"), |undone| format!("undoes {undone} of {paid}"));
    let mut line = format!("{transaction_type}, {}: cash {}", record.amount.get(), record.cash.get());
    let part = |part: &RefundPart| {
        let where_to = match part.to {
            Destination::Quota(area) => format!("quota in {}", area_name(area)),
            Destination::Account(area) => format!("account in {}", area_name(area)),
            Destination::Transit(case) => {
                format!("balance of {}", record_name(stage, stage.state.cases.key(case).0))
            }
        };
        format!("{} {where_to}", part.amount.get())
    };
    for leg in &record.legs {
        write!(line, ", leg {}: {}", leg.place + 1, part(leg)).expect("text");
    }
    if let Some(own) = &record.own {
        write!(line, ", own: {}", part(own)).expect("text");
    }
    if let Some(recovery) = &record.recovery {
        line += &format!("{} ({})", acted_by("recovered", Some(recovery.by)), recovery.file.as_str());
        line.extend(recovery.withdrawn.map(|file| format!(", withdrawn ({})", file.as_str())));
    }
    if record.undone {
        line += ", undone";
    }
    line
}

fn case(stage: &Stage, record: &CaseRecord) -> String {
    let who = person_name(stage.state.persons.key(record.person));
    let from = area_name(record.from);
    let to = area_name(record.to);
    let mut line =
        format!("{}, {who} from {from} to {to}, under way {}", lowercase(record.state), record.balance.get());
    for (area, usage, amount) in &record.waiting {
        write!(line, ", {} of {} ({usage:?}) to post", amount.get(), area_name(*area)).expect("text");
    }
    for (overdue, step) in record.overdue.iter().zip(["send", "complete"]) {
        if *overdue {
            write!(line, ", overdue to {step}").expect("text");
        }
    }
    line
}

pub fn calendar(stage: &Stage, year: &str, out: &mut String) -> Result<()> {
    let year: u16 = year.parse().map_err(|_| "not a year")?;
    let record = stage.state.calendars.get(year).ok_or_else(|| format!("{year} has no calendar"))?;
    for (what, days) in [("holidays", &record.holidays), ("workdays", &record.workdays)] {
        let days: Vec<String> = days.iter().map(|day| date(*day)).collect();
        writeln!(out, "{year} {what}: {}", days.join(" ")).expect("strings take text");
    }
    Ok(())
}
