//! Writes and reads the lines of an export: one for each decided transaction, and the check line at the end.

use crate::cli_error::{CliError, Exit};
use crate::json;
use crate::show::format_stamp;
use client::{Caller, Decision, Entry, Outcome, Refused, v1};
use ledger::Stamp;
use node::wire::json::Malformed;
use program::i18n::translate;
use ring::digest::{Context, SHA256};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::fmt;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::time::UNIX_EPOCH;

/// A decided transaction.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct ExportLine {
    pub index: String,
    pub place: u32,
    pub stamp: String,
    /// In the form that `gongji query receipt --caller` accepts.
    pub caller: String,
    /// Absent in an export by party, if the reader may know only the events.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub transaction: Value,
    pub outcome: String,
    /// Only for a transaction that was done.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub events: Option<Vec<Value>>,
    /// The name of the reason for a refusal, or its number if this version does not know it.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub reason: Value,
    /// Absent below rule level 6, and if the reader may not know it.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub sender: Value,
    /// The signatures of the senders. The first line of a log entry has them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub seals: Vec<Value>,
    /// Set only in the last line of a file, which has no other field.
    #[serde(skip_serializing)]
    pub check: Option<CheckLine>,
}

/// The transactions that an export has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum Selection {
    #[default]
    Caller,
    Party,
}

/// The check line, which describes the lines above it.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct CheckLine {
    pub cluster: String,
    pub from: String,
    pub until: String,
    pub lines: String,
    /// Exports without this field are by caller.
    #[serde(default)]
    pub by: Selection,
    /// The digest of the state at `until`. Empty if it is not known.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub digest: String,
    /// The hash of the lines above.
    pub sha256: String,
}

impl fmt::Display for CheckLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", json!({ "check": self }))
    }
}

/// Formats the decisions of an entry, one per line. `sender` returns the sender of a place.
pub fn lines<'a>(
    entry: &Entry,
    by: Selection,
    sender: impl Fn(u32) -> Option<&'a v1::Sender>,
) -> Result<String, CliError> {
    let ms = entry.time.duration_since(UNIX_EPOCH).map_or(0, |time| time.as_millis());
    let stamp = format_stamp(Stamp(u64::try_from(ms).unwrap_or(u64::MAX)));
    let mut text = String::new();
    for (place, decision) in entry.decisions.iter().enumerate() {
        let line = line(decision, by).ok_or_else(|| missing_request_error(entry.index, place))?;
        let seals = if place == 0 {
            entry.seals.iter().map(json::to_json_without_defaults).collect()
        } else {
            Vec::new()
        };
        let sender = sender(line.place).map(json::to_json_without_defaults).unwrap_or_default();
        text += &format!("{}\n", json!(ExportLine { stamp: stamp.clone(), sender, seals, ..line }));
    }
    Ok(text)
}

/// Describes a decision. Returns none if the node has left out a part of it.
fn line(decision: &Decision, by: Selection) -> Option<ExportLine> {
    let transaction = match &decision.transaction {
        Some(transaction) => json::to_json_without_defaults(transaction),
        // An export by party has only the events of node transactions.
        None if by == Selection::Party && decision.caller == Caller::Node => Value::Null,
        None => return None,
    };
    let line = ExportLine { caller: format_caller(&decision.caller), transaction, ..ExportLine::default() };
    Some(match &decision.outcome {
        Outcome::Done(success) | Outcome::Reversed { success, .. } => ExportLine {
            index: success.index.to_string(),
            place: success.place,
            outcome: "OUTCOME_DONE".into(),
            events: Some(success.events.iter().map(json::to_json_without_defaults).collect()),
            ..line
        },
        Outcome::Refused(refused) => ExportLine {
            index: refused.index.to_string(),
            place: refused.place,
            outcome: "OUTCOME_REFUSED".into(),
            reason: reason(refused),
            ..line
        },
        Outcome::Unknown(_) => return None,
    })
}

fn missing_request_error(index: u64, place: usize) -> CliError {
    CliError::new(
        Exit::WrongCluster,
        tr!("the node does not send the request of {index}-{place}", index, place),
    )
    .because(tr!("it is of an older version"))
    .next(tr!("gongji status, and --addr with a node of this version"))
}

fn reason(refused: &Refused) -> Value {
    match refused.reason {
        client::Reason::Unspecified => json!(refused.number),
        reason => json!(reason.as_str_name()),
    }
}

pub fn format_caller(caller: &Caller) -> String {
    match caller {
        Caller::National => "national".into(),
        Caller::Province(code) => format!("province:{code}"),
        Caller::Agency(code) => format!("agency:{code}"),
        Caller::Institution(code) => format!("institution:{code}"),
        Caller::Person(id) => format!("person:{id}"),
        Caller::Auditor => "auditor".into(),
        Caller::Node => "node".into(),
    }
}

/// The reason why a line cannot be processed.
pub enum LineError {
    /// The line is not from an export.
    Malformed(Malformed),
    /// The line is well-formed, but processing it has failed.
    Other(CliError),
}

impl From<Malformed> for LineError {
    fn from(malformed: Malformed) -> LineError {
        LineError::Malformed(malformed)
    }
}

impl From<CliError> for LineError {
    fn from(error: CliError) -> LineError {
        LineError::Other(error)
    }
}

/// A field that is missing or malformed.
pub fn malformed(field: &str) -> Malformed {
    Malformed { field: field.into(), problem: proto::text!("is missing or malformed") }
}

/// Verifies an export, and returns its check line. Refuses an export by party, which lacks the complete
/// transactions.
pub fn verify_export_by_caller(path: &Path) -> Result<CheckLine, CliError> {
    let check = read(path, |_| Ok::<_, Malformed>(()))?;
    if check.by == Selection::Party {
        return Err(CliError::usage(tr!("{} is an export by party", path.display()))
            .because(tr!("it has only parts of the transactions of others, and not their signatures"))
            .next("gongji ledger export --by caller"));
    }
    Ok(check)
}

/// Calls `visit` for each transaction of a file, in order. Returns the check line, after verifying its line
/// count and hash.
pub fn read<E: Into<LineError>>(
    path: &Path,
    mut visit: impl FnMut(ExportLine) -> Result<(), E>,
) -> Result<CheckLine, CliError> {
    let file = File::open(path);
    let path = path.display();
    let read_error = |cause: &dyn std::fmt::Display| {
        CliError::new(Exit::InputOutput, tr!("cannot read {path}", path)).because(cause)
    };
    let mut file = BufReader::new(file.map_err(|error| read_error(&error))?);
    let mut text = String::new();
    let mut number = 0_u64;
    let mut hash = Context::new(&SHA256);
    let check = loop {
        text.clear();
        if file.read_line(&mut text).map_err(|error| read_error(&error))? == 0 {
            break None;
        }
        number += 1;
        let not_an_export = |cause: String| {
            CliError::new(Exit::Differs, tr!("{path}, line {number} is not from an export", path, number))
                .because(cause)
        };
        let line: ExportLine =
            serde_json::from_str(&text).map_err(|error| not_an_export(error.to_string()))?;
        if line.check.is_some() {
            break line.check;
        }
        visit(line).map_err(|error| match error.into() {
            LineError::Malformed(cause) => {
                not_an_export(format!("{} {}", cause.field, translate(&cause.problem)))
            }
            LineError::Other(error) => error,
        })?;
        hash.update(text.as_bytes());
    };
    // No hash covers a line after the check line, such as one of a second export.
    let is_at_end = file.lines().all(|line| line.is_ok_and(|line| line.trim().is_empty()));
    let check = check.filter(|_| is_at_end);
    let hash = hex::encode(hash.finish().as_ref());
    check.filter(|check| check.sha256 == hash && check.lines == (number - 1).to_string()).ok_or_else(|| {
        let message = tr!("{path} was changed or cut off: its last line does not fit", path);
        CliError::new(Exit::Differs, message).next("gongji ledger export")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::submit::refusal;
    use client::{Reason, RequestId, Success};
    use std::time::Duration;

    #[test]
    fn what_was_asked_and_what_came_of_it_are_published() {
        let request_id = RequestId::fresh();
        let transaction = v1::Transaction {
            request_id: request_id.to_string(),
            caller: Some(v1::Caller { who: Some(v1::caller::Who::National(v1::National {})) }),
            call: Some(v1::transaction::Call::RegisterArea(v1::RegisterArea { area: "320500".into() })),
            ..Default::default()
        };
        let event = v1::event::Kind::AreaRegistered(v1::AreaRegistered { area: "320500".into() });
        let events = vec![v1::Event { kind: Some(event) }];
        let done = Outcome::Done(Success { request_id, index: 7, place: 0, repeated: false, events });
        let refused = Outcome::Refused(refusal(request_id, Reason::AreaExists, 7, 1));
        let decision = |outcome, transaction| Decision { caller: Caller::National, outcome, transaction };
        let mut entry = Entry {
            index: 7,
            // This is the last millisecond of 2 October in +08:00.
            time: UNIX_EPOCH + Duration::from_millis(1_790_956_799_999),
            decisions: vec![decision(done, Some(transaction.clone())), decision(refused, Some(transaction))],
            seals: Vec::new(),
        };
        let text = lines(&entry, Selection::Caller, |_| None).expect("whole");
        let read: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
        let [first, second] = &read[..] else { panic!("{text}") };
        assert_eq!(first["index"], "7");
        assert_eq!(first["caller"], "national");
        assert_eq!(first["transaction"]["register_area"]["area"], "320500");
        assert_eq!(first["transaction"]["request_id"], json!(request_id.to_string()));
        assert_eq!(first["outcome"], "OUTCOME_DONE");
        assert_eq!(first["events"][0]["area_registered"]["area"], "320500");
        assert_eq!((&second["place"], &second["reason"]), (&json!(1), &json!("REASON_AREA_EXISTS")));
        assert_eq!(second.get("events"), None);
        assert_eq!(first["stamp"], "2026-10-02T23:59:59.999+08:00");

        entry.seals.push(v1::Seal::default());
        let check = CheckLine { digest: "d1".into(), ..CheckLine::default() };
        let sender = v1::Sender {
            name: "national".into(),
            serial: "1f".into(),
            staff: "a".into(),
            approver: "b".into(),
        };
        let text = lines(&entry, Selection::Caller, |_| Some(&sender)).expect("whole") + &check.to_string();
        let read = text.lines().map(|line| serde_json::from_str(line).expect("JSON"));
        published::check("export", crate::published_names::fields(read));

        entry.decisions[1].transaction = None;
        assert!(lines(&entry, Selection::Caller, |_| None).expect_err("not whole").what.contains("7-1"));
    }

    #[test]
    fn the_check_line_has_no_digest_that_is_not_known() {
        let text = r#"{"check":{"cluster":"c","from":"1","until":"9","lines":"12","sha256":"ab"}}"#;
        let line: ExportLine = serde_json::from_str(text).expect("a check line");
        let named = text.replace(r#","sha256""#, r#","by":"caller","sha256""#);
        assert_eq!(
            line.check.expect("it is one").to_string().trim_end(),
            named,
            "older exports are by caller"
        );
    }
}
