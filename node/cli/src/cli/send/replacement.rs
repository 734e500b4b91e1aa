//! A transaction replaces a setting as a whole. This module fills in the fields that a command has not named,
//! so that they keep their values.

use super::flags::{Call, format_value};
use super::kept::kept_fields;
use super::transaction_types::{Field, TransactionType};
use crate::cli_error::{CliError, Exit};
use client::{Client, Error};
use desk::versions::{Setting, start, time_in};
use serde_json::{Value, json};

/// Transaction types that only set a boolean, with its flag, which must be given.
const REQUIRED_BOOL_FLAGS: [(&str, &str); 2] = [("set_retired", "retired"), ("set_coverage", "covered")];

/// Returns the call with all fields of its setting, and lists the changes on the standard error.
///
/// # Errors
/// The present values cannot be read, a choice is left open, or a version for a later date would undo the
/// change.
pub async fn complete(client: &Client, mut call: Call) -> Result<Call, CliError> {
    if let Some((_, flag)) = REQUIRED_BOOL_FLAGS
        .iter()
        .find(|(transaction_type, _)| *transaction_type == call.transaction_type.name)
    {
        require_bool_flag(&call, flag)?;
    }
    let unread = |error: Error| {
        CliError::from(error).because(tr!("the present setting cannot be read, so nothing was sent"))
    };
    let Some(setting) = Setting::of(&call.transaction_type.name, &call.fields) else {
        if let Some(before) = read_record(client, &call).await.map_err(unread)? {
            keep_current_values(&mut call, &before);
            show(&changes(call.transaction_type, &before, &call.fields));
        }
        return Ok(call);
    };

    let versions = setting.read(client).await.map_err(unread)?;
    let compare = |call: &Call| {
        setting
            .replacement(&call.message(), &versions)
            .expect("the fields were checked, and a version is in force")
    };
    let mut before = compare(&call).before;
    if call.transaction_type.name == "set_account_keeping" && start(&before).is_none() {
        require_bool_flag(&call, "outside")?;
    }
    // A new opening does not inherit the end date of a past one.
    if has_ended(&before, &call.fields) {
        before["until"] = Value::Null;
    }
    keep_current_values(&mut call, &before);

    let replacement = compare(&call);
    let changes = changes(call.transaction_type, &before, &replacement.after);
    // Of several versions for one date, the last one counts.
    let next = replacement.later.chunk_by(|left, right| start(left) == start(right)).next();
    if let Some(next) = next.and_then(<[Value]>::last).filter(|next| !has_ended(&replacement.after, next)) {
        check_not_undone(&changes, next)?;
    }
    show(&changes);
    Ok(call)
}

fn require_bool_flag(call: &Call, flag: &str) -> Result<(), CliError> {
    if !call.fields[flag].is_null() {
        return Ok(());
    }
    Err(CliError::usage(tr!("{flags} is missing", format!("--{flag}")))
        .next(format!("--{flag} true | --{flag} false")))
}

/// Reads the record's current values that the call replaces. None if there are none.
async fn read_record(client: &Client, call: &Call) -> Result<Option<Value>, Error> {
    let text = |name: &str| call.fields[name].as_str().unwrap_or_default();
    Ok(match call.transaction_type.name.as_str() {
        "enrol_person" => match client.person(text("person")).await {
            Err(Error::Absent { .. }) => None,
            found => Some(json!({"retired": found?.value.retired})),
        },
        "register_institution" => match client.institution(text("institution")).await {
            Err(Error::Absent { .. }) => Some(json!({"wallet_open": false})),
            found => Some(json!({"wallet_open": found?.value.wallet_open})),
        },
        "set_direct_limits" => {
            let direct = client.relation(text("relation")).await?.value.direct;
            let limits = direct.and_then(|direct| direct.limits).unwrap_or_default();
            Some(json!({"limits": {"payment_max": limits.payment_max, "month_max": limits.month_max}}))
        }
        _ => None,
    })
}

/// True if `version` has an end date (`until`) that is not after the start of `other`.
fn has_ended(version: &Value, other: &Value) -> bool {
    time_in(version, "until").is_some_and(|until| Some(until) <= start(other))
}

fn keep_current_values(call: &mut Call, before: &Value) {
    for field in kept_fields(call.transaction_type) {
        if !call.names(field) {
            call.set(field, value_in(before, field));
        }
    }
}

/// The value of a field in a version. It is null if it is empty.
fn value_in(version: &Value, field: &Field) -> Value {
    let value = field.path.iter().fold(version, |message, name| &message[name]);
    if *value == json!([]) || *value == "" { Value::Null } else { value.clone() }
}

/// A field that gets another value.
struct Change {
    field: &'static Field,
    old: Value,
    new: Value,
}

fn changes(transaction_type: &'static TransactionType, before: &Value, after: &Value) -> Vec<Change> {
    let fields = transaction_type
        .fields
        .iter()
        .filter(|field| field.oneof.is_some())
        .chain(kept_fields(transaction_type));
    let all = fields.map(|field| Change { field, old: value_in(before, field), new: value_in(after, field) });
    all.filter(|change| change.old != change.new).collect()
}

/// Fails if the next scheduled version still has the old value of a changed field, and so would undo the
/// change.
fn check_not_undone(changes: &[Change], next: &Value) -> Result<(), CliError> {
    let is_undone =
        |change: &&Change| change.field.oneof.is_none() && value_in(next, change.field) == change.old;
    let Some(Change { field, old, .. }) = changes.iter().find(is_undone) else { return Ok(()) };
    let date_flag = if next.get("from").is_some() { "from" } else { "effective" };
    let time = next[date_flag].as_str().unwrap_or_default();
    let message = tr!(
        "the version that is scheduled for {time} would set --{flag} back to {old}; nothing was sent",
        time,
        field.flag,
        describe(field, old)
    );
    Err(CliError::new(Exit::Differs, message).next(tr!(
        "send the same change with --{flag} {time} first, and then this command again",
        date_flag,
        time
    )))
}

/// Lists the changes on stderr, because scripts read the result from stdout.
fn show(changes: &[Change]) {
    for Change { field, old, new } in changes {
        eprintln!("--{}: {} → {}", field.flag, describe(field, old), describe(field, new));
    }
}

fn describe(field: &Field, value: &Value) -> String {
    match value {
        Value::Null => "–".into(),
        Value::Object(_) => "true".into(),
        value => format_value(field, value),
    }
}
