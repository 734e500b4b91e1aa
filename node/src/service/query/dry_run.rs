//! The query for the result that a transaction would have.
//!
//! A dry run of a huge bill reveals a balance, and so does the hint of a refusal. Dry runs are not in the
//! journal, so the audit log records each as an access to the persons involved.

use super::{Answered, QueryCall};
use crate::health::audit_log::AccessKind;
use crate::propose::screening::WOULD_PANIC_MESSAGE;
use crate::service::authorization::{AccessControlled, Checked, authorize_transaction};
use crate::service::{fault_status, parse_client_transaction};
use ::ledger::state::PersonNo;
use ::ledger::{Answer, Caller, Event, Institution, Outcome, Position, Refusal, State};
use host::clock;
use proto::status;
use proto::v1 as pb;
use serde_json::Value;
use std::sync::LazyLock;
use wire::json::JsonCodec;

static TRANSACTION: LazyLock<JsonCodec> = LazyLock::new(|| JsonCodec::of("Transaction"));

impl QueryCall<'_> {
    pub async fn forecast(&self, request: pb::ForecastRequest) -> Answered<Checked<pb::ForecastResponse>> {
        let mut message =
            request.transaction.ok_or_else(|| status::bad_field("transaction", "is missing"))?;
        let now = self.shared.consensus.now().await;
        if message.request_id.is_empty() {
            message.request_id = wire::request_id_to_proto(clock::request_id(now));
        }
        let transaction = parse_client_transaction(&message)
            .map_err(|error| status::bad_field(&format!("transaction.{}", error.field), error.problem))?;
        let checked = authorize_transaction(self.shared, self.viewer.identity(), &transaction).await?;
        self.wait_until_fresh(request.consistency.as_ref()).await?;
        let outcome = self.shared.state.dry_run(self.attempt, now, &transaction).map_err(fault_status)?;
        let outcome = outcome.ok_or_else(|| status::bad_field("transaction.call", WOULD_PANIC_MESSAGE))?;

        let fields = TRANSACTION.write_compact(&message);
        let reader = self.reader()?;
        let mut persons = Vec::new();
        add_named_persons(&reader, "", &fields, &mut persons);
        if let Outcome::Done(events) = &outcome {
            persons.extend(events.iter().flat_map(|event| payers(&reader, event)));
        }
        let occasion = match transaction.caller {
            // A gateway sends dry runs for many institutions.
            Caller::Institution(code) => format!("a forecast for {}", code.as_str()),
            _ => "a forecast".to_owned(),
        };
        let ids = persons.into_iter().map(|person| wire::format_person(reader.current_id(person)));
        self.buffer_access_to_persons(AccessKind::Forecast, ids, &occasion);

        if let (Outcome::Refused(Refusal::InstitutionUnknown, _), Caller::Institution(code)) =
            (&outcome, transaction.caller)
        {
            self.count_unknown_institution(code);
        }

        // A dry run has no position in the log.
        let answer = Answer::new(Position { index: 0, offset: 0 }, outcome);
        let result = wire::answer_to_proto(transaction.request, &answer);
        Ok(checked.with_covered_answer(pb::ForecastResponse {
            header: Some(self.shared.reply_header(&reader)),
            result: Some(result),
        }))
    }

    /// Counts an unregistered institution, whose patients pay cash without a trace in the journal.
    fn count_unknown_institution(&self, institution: Institution) {
        let Some(province) = institution.province() else { return };
        *self.shared.counters.unknown_institutions.lock().entry(province.code()).or_default() += 1;
        let institution = institution.as_str();
        tracing::warn!(institution, "patients pay cash at an institution that is not registered");
    }
}

/// Adds the persons that a field of a transaction refers to, by their ids or through one of their records. It
/// matches on field names, so that it covers every transaction type.
fn add_named_persons(state: &State, field: &str, value: &Value, persons: &mut Vec<PersonNo>) {
    match value {
        Value::Object(fields) => {
            for (field, value) in fields {
                add_named_persons(state, field, value, persons);
            }
        }
        Value::String(id) => persons.extend(named_persons(state, field, id).unwrap_or_default()),
        // Arrays hold only days, or relations whose beneficiary is in another field.
        Value::Array(_) | Value::Null | Value::Bool(_) | Value::Number(_) => {}
    }
}

fn named_persons(state: &State, field: &str, id: &str) -> Option<Vec<PersonNo>> {
    Some(match field {
        "relation" => persons_of(state, state.relations.find(wire::relation_from_proto(field, id).ok()?)),
        "offer" => persons_of(state, state.offers.find(wire::offer_from_proto(field, id).ok()?)),
        "application" => {
            persons_of(state, state.applications.find(wire::application_from_proto(field, id).ok()?))
        }
        "payment" => persons_of(state, state.payments.find(wire::payment_from_proto(field, id).ok()?)),
        "hold" => persons_of(state, state.holds.find(wire::hold_from_proto(field, id).ok()?)),
        "case" => persons_of(state, state.cases.find(wire::case_from_proto(field, id).ok()?)),
        _ => persons_of(state, state.find_person(wire::person_from_proto(field, id).ok()?)),
    })
}

/// The persons whose money an event would move, although the transaction may not name them.
fn payers(state: &State, event: &Event) -> Vec<PersonNo> {
    match event {
        Event::Settled { legs, .. } | Event::SpendAuthorised { legs, .. } => {
            let relations = legs.iter().filter_map(|leg| state.relations.find(leg.relation));
            relations.map(|relation| state.relations[relation].donor).collect()
        }
        Event::Refunded { payment, .. } | Event::RefundUndone { payment, .. } => {
            persons_of(state, state.payments.find(*payment))
        }
        Event::HoldReleased { hold, .. } => persons_of(state, state.holds.find(*hold)),
        Event::RelationReleased { relation, .. } => persons_of(state, state.relations.find(*relation)),
        _ => Vec::new(),
    }
}

fn persons_of(state: &State, record: Option<impl AccessControlled>) -> Vec<PersonNo> {
    let parties = record.and_then(|record| record.parties(state));
    parties.iter().flat_map(|parties| parties.persons()).collect()
}
