//! Counts the outcomes of lines, and formats their results.

use crate::cli_error::Exit;
use crate::json;
use client::v1::Reason;
use client::{Error, Outcome, Refused, RequestId};
use program::i18n::{hint, reason, translate};
use proto::Text;
use serde_json::{Map, Value, json};

/// The most refusals that are explained on stderr. The results list all.
const MAX_EXPLAINED_REFUSALS: usize = 100;
/// The start of a node's error text when the certificate may not send the transaction.
const FORBIDDEN_CALLER_PREFIX: &str = "is not yours";

/// The numbers of lines by their outcomes.
#[derive(Debug, Default)]
pub struct OutcomeCounts {
    /// True for a dry run, which changes nothing.
    is_dry_run: bool,
    done: usize,
    reversed: usize,
    refused: usize,
    malformed: usize,
    /// The lines that the certificate may not send. A node returns them as malformed.
    forbidden: usize,
    unknown: usize,
    not_sent: usize,
    /// True if the certificate did not allow something.
    denied: bool,
    /// The number of done lines that had been done before.
    pub repeated: usize,
}

/// Builds a refusal without details.
pub fn refusal(request_id: RequestId, reason: Reason, index: u64, place: u32) -> Refused {
    Refused {
        request_id,
        reason,
        number: reason as i32,
        index,
        place,
        repeated: false,
        first: None,
        reversed_by: None,
        hint: None,
    }
}

impl OutcomeCounts {
    pub fn new(is_dry_run: bool) -> OutcomeCounts {
        OutcomeCounts { is_dry_run, ..OutcomeCounts::default() }
    }

    pub fn total(&self) -> usize {
        self.done
            + self.reversed
            + self.refused
            + self.malformed
            + self.forbidden
            + self.unknown
            + self.not_sent
    }

    /// Counts the outcome of a line, and formats its result.
    pub fn count(
        &mut self,
        number: usize,
        request: RequestId,
        result: Result<Outcome, Error>,
    ) -> Map<String, Value> {
        match &result {
            Ok(Outcome::Reversed { .. }) => self.reversed += 1,
            Ok(Outcome::Done(success)) => {
                self.done += 1;
                self.repeated += usize::from(success.repeated);
            }
            Ok(Outcome::Refused(refused)) => {
                self.refused += 1;
                if self.refused <= MAX_EXPLAINED_REFUSALS {
                    eprintln!("{}", self.explain(number, refused.reason));
                }
            }
            Ok(Outcome::Unknown(_)) => self.unknown += 1,
            Err(Error::Malformed { field, problem }) => {
                return self.malformed(number, Some(request), field, problem);
            }
            Err(error) => {
                self.not_sent += 1;
                self.denied |= matches!(why_not_sent(error), Reason::MethodNotYours | Reason::CallerNotYours);
            }
        }
        result_object(number, Some(request), outcome_fields(&result))
    }

    fn explain(&self, number: usize, refusal: Reason) -> String {
        let reason = reason(refusal);
        let hint = hint(refusal);
        if self.is_dry_run {
            tr!("line {number}: would be refused: {reason}. {hint}", number, reason, hint)
        } else {
            tr!("line {number}: refused: {reason}. {hint}", number, reason, hint)
        }
    }

    /// Counts a malformed line, tells people about it, and formats its result.
    pub fn malformed(
        &mut self,
        number: usize,
        request: Option<RequestId>,
        field: &str,
        error: &Text,
    ) -> Map<String, Value> {
        if field == "caller" && error.starts_with(FORBIDDEN_CALLER_PREFIX) {
            self.forbidden += 1;
        } else {
            self.malformed += 1;
        }
        let fields = malformed_fields(field, error);
        let error = translate(error);
        let problem = if field.is_empty() { error } else { tr!("{field}: {}", field, error) };
        eprintln!("{}", tr!("line {number}: {problem}", number, problem));
        result_object(number, request, fields)
    }

    /// The exit code for the worst outcome.
    pub fn exit(&self) -> Exit {
        match self {
            OutcomeCounts { unknown: 1.., .. } => Exit::Unknown,
            OutcomeCounts { denied: true, .. } => Exit::NotAllowed,
            OutcomeCounts { not_sent: 1.., .. } => Exit::Unreachable,
            OutcomeCounts { malformed: 1.., .. } | OutcomeCounts { forbidden: 1.., .. } => Exit::Usage,
            OutcomeCounts { refused: 1.., .. } | OutcomeCounts { reversed: 1.., .. } => Exit::Refused,
            _ => Exit::Done,
        }
    }
}

impl std::fmt::Display for OutcomeCounts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let OutcomeCounts { done, reversed, refused, malformed, forbidden, unknown, not_sent, .. } = self;
        let tally = if self.is_dry_run {
            tr!(
                "dry run, nothing was changed; {done} would be done, {refused} refused, {malformed} malformed, {unknown} unknown",
                done,
                refused,
                malformed,
                unknown
            )
        } else {
            tr!(
                "{done} done, {refused} refused, {malformed} malformed, {unknown} unknown",
                done,
                refused,
                malformed,
                unknown
            )
        };
        f.write_str(&tally)?;
        if *forbidden > 0 {
            f.write_str(&tr!(", {forbidden} not allowed for this certificate", forbidden))?;
        }
        if *reversed > 0 {
            f.write_str(&tr!(", {reversed} done earlier and reversed since", reversed))?;
        }
        if *not_sent > 0 {
            f.write_str(&tr!(", {not_sent} not sent", not_sent))?;
        }
        Ok(())
    }
}

/// The result of a single transaction: its request id, and the fields of its outcome.
pub fn result_to_json(request: RequestId, result: &Result<Outcome, Error>) -> Map<String, Value> {
    let mut object = Map::from_iter([("request_id".into(), json!(request.to_string()))]);
    object.extend(outcome_fields(result).as_object().cloned().unwrap_or_default());
    object
}

/// Marks a result as that of a dry run, which has no position in the log.
pub fn mark_as_dry_run(result: &mut Map<String, Value>) {
    result.insert("forecast".into(), json!(true));
    for field in ["index", "place", "repeated"] {
        result.remove(field);
    }
}

fn outcome_fields(result: &Result<Outcome, Error>) -> Value {
    match result {
        Ok(Outcome::Reversed { success, by }) => json!({
            "outcome": "OUTCOME_REVERSED", "index": success.index.to_string(), "place": success.place,
            "repeated": success.repeated, "reversed_by": by,
        }),
        // As in gRPC, an application for quota is reported as done, with its event. Only the HTTP API reports
        // OUTCOME_PENDING.
        Ok(Outcome::Done(success)) => {
            let events: Vec<Value> = success.events.iter().map(json::to_json_without_defaults).collect();
            json!({
                "outcome": "OUTCOME_DONE", "index": success.index.to_string(), "place": success.place,
                "repeated": success.repeated, "events": events,
            })
        }
        Ok(Outcome::Refused(refused)) => {
            let text = refused.text();
            let mut fields = json!({
                "outcome": "OUTCOME_REFUSED", "reason": text.name, "index": refused.index.to_string(),
                "place": refused.place, "repeated": refused.repeated, "text": text.en, "hint": text.hint_en,
            });
            if let Some(hint) = refused.hint.as_deref() {
                fields["possible"] = json::to_json_without_defaults(hint);
            }
            if let Some(first) = refused.first.as_deref() {
                fields["first"] = first_outcome_to_json(first);
            }
            fields
        }
        Ok(Outcome::Unknown(_)) => json!({
            "outcome": "OUTCOME_UNKNOWN", "reason": Reason::OutcomeUnknown.as_str_name(),
            "problem": "it may or may not have been done: send it again with this request_id",
        }),
        Err(Error::Malformed { field, problem }) => malformed_fields(field, problem),
        Err(error) => {
            let reason = why_not_sent(error);
            json!({ "outcome": "NOT_SENT", "reason": reason.as_str_name(), "problem": error.to_string() })
        }
    }
}

fn malformed_fields(field: &str, problem: &str) -> Value {
    json!({
        "outcome": "OUTCOME_MALFORMED", "reason": Reason::InvalidArgument.as_str_name(), "field": field,
        "problem": problem,
    })
}

fn why_not_sent(error: &Error) -> Reason {
    match error {
        Error::Rejected { reason: Some(reason), .. } => *reason,
        _ => Reason::NoLeader,
    }
}

fn result_object(number: usize, request: Option<RequestId>, fields: Value) -> Map<String, Value> {
    let request = request.map(|request| request.to_string()).unwrap_or_default();
    let mut object = Map::from_iter([("line".into(), json!(number)), ("request_id".into(), json!(request))]);
    object.extend(fields.as_object().cloned().unwrap_or_default());
    object
}

/// Describes the first transaction with a reused request id.
fn first_outcome_to_json(first: &Outcome) -> Value {
    let place = |index: u64, place: u32| format!("{index}-{place}");
    match first {
        Outcome::Done(success) => {
            json!({ "outcome": "OUTCOME_DONE", "at": place(success.index, success.place) })
        }
        Outcome::Reversed { success, by } => json!({
            "outcome": "OUTCOME_REVERSED", "at": place(success.index, success.place), "reversed_by": by,
        }),
        Outcome::Refused(refused) => json!({
            "outcome": "OUTCOME_REFUSED", "at": place(refused.index, refused.place), "reason": refused.text().name,
        }),
        Outcome::Unknown(_) => Value::Null,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::Success;

    #[test]
    fn the_fields_of_results_are_published() {
        let request_id = RequestId::fresh();
        let success = Success { request_id, index: 7, place: 0, repeated: true, events: Vec::new() };
        let reversed = Outcome::Reversed { success: success.clone(), by: "9-0".into() };
        let refused = |first| {
            let first = Some(Box::new(first));
            let hint = Some(Box::default());
            Outcome::Refused(Refused { first, hint, ..refusal(request_id, Reason::RequestReused, 8, 0) })
        };
        let mut counts = OutcomeCounts::default();
        let results = [
            Ok(refused(refused(reversed.clone()))),
            Ok(refused(reversed.clone())),
            Ok(reversed),
            Ok(Outcome::Done(success)),
            Ok(Outcome::Unknown(request_id)),
            Err(Error::Malformed { field: "amount".into(), problem: "is missing".into() }),
            Err(Error::NotSent { cause: "no network".into() }),
        ];
        let results = results.map(|result| Value::Object(counts.count(1, request_id, result)));
        published::check("results", crate::published_names::fields(results));
    }

    #[test]
    fn a_line_that_the_certificate_may_not_send_is_not_called_malformed() {
        let mut counts = OutcomeCounts::default();
        let result = counts.malformed(
            1,
            None,
            "caller",
            &"is not yours: agency/320500 may not send for this caller".into(),
        );
        let tally = "0 done, 0 refused, 0 malformed, 0 unknown, 1 not allowed for this certificate";
        assert_eq!(counts.to_string(), tally);
        assert_eq!((counts.total(), counts.exit()), (1, Exit::Usage));
        assert_eq!(result["outcome"], "OUTCOME_MALFORMED", "programs rely on it");
    }

    #[test]
    fn the_worst_line_gives_the_exit_code() {
        let counts = |done, refused, malformed, unknown| OutcomeCounts {
            done,
            refused,
            malformed,
            unknown,
            ..OutcomeCounts::default()
        };
        assert_eq!(counts(3, 0, 0, 0).exit(), Exit::Done);
        assert_eq!(counts(3, 1, 0, 0).exit(), Exit::Refused);
        assert_eq!(counts(0, 1, 1, 0).exit(), Exit::Usage);
        assert_eq!(counts(0, 0, 1, 1).exit(), Exit::Unknown);
    }
}
