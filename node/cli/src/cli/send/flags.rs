//! A command for each transaction type, with a flag for each field. Converts between the flags and the
//! message's JSON.

use super::kept::kept_fields;
use super::transaction_types::{Choice, Field, Form, TRANSACTION_TYPES, TransactionType};
use crate::cli::submit;
use crate::cli_error::CliError;
use crate::scheme;
use clap::builder::{NonEmptyStringValueParser, PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Command, FromArgMatches, Subcommand};
use program::i18n::{chinese, chinese_value, is_chinese, translate};
use proto::Text;
use serde_json::{Value, json};
use spreadsheet::yuan;

/// Stands for the cluster's current time.
const NOW_KEYWORD: &str = "now";
/// The flag that empties fields of a setting.
const CLEAR_FLAG: &str = "clear";

/// The transaction types with a command. `gongji scheme key` replaces `set_person_keys`.
pub fn offered_transaction_types() -> impl Iterator<Item = &'static TransactionType> {
    TRANSACTION_TYPES.iter().filter(|transaction_type| transaction_type.name != "set_person_keys")
}

/// The fields that `--clear` accepts. A boolean is set to `false` instead.
fn clearable_fields(transaction_type: &TransactionType) -> impl Iterator<Item = &Field> {
    kept_fields(transaction_type).filter(|field| !matches!(field.form, Form::Bool))
}

/// A transaction type with the values of its fields.
#[derive(Clone, Debug)]
pub struct Call {
    pub transaction_type: &'static TransactionType,
    /// The message as proto3 JSON. A cleared field is null.
    pub fields: Value,
}

impl Subcommand for Call {
    fn augment_subcommands(send: Command) -> Command {
        // Other commands do not wait for the descriptors to be read.
        send.defer(|send| send.subcommands(offered_transaction_types().map(command)))
    }

    fn augment_subcommands_for_update(send: Command) -> Command {
        Call::augment_subcommands(send)
    }

    fn has_subcommand(name: &str) -> bool {
        offered_transaction_types().any(|transaction_type| transaction_type.command == name)
    }
}

impl FromArgMatches for Call {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Call, clap::Error> {
        let no_transaction_type = || clap::Error::new(ErrorKind::MissingSubcommand);
        let (name, matches) = matches.subcommand().ok_or_else(no_transaction_type)?;
        let transaction_type = offered_transaction_types()
            .find(|transaction_type| transaction_type.command == name)
            .ok_or_else(no_transaction_type)?;
        let mut call = Call { transaction_type, fields: json!({}) };
        for field in &transaction_type.fields {
            if let Some(value) = given_value(field, matches) {
                call.set(field, value);
            }
        }
        for field in clearable_fields(transaction_type) {
            if matches.get_many::<String>(CLEAR_FLAG).into_iter().flatten().any(|flag| *flag == field.flag) {
                if call.names(field) {
                    let message = tr!("--{} is both given and cleared", field.flag);
                    return Err(clap::Error::raw(ErrorKind::ArgumentConflict, message));
                }
                call.set(field, Value::Null);
            }
        }
        Ok(call)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Call::from_arg_matches(matches)?;
        Ok(())
    }
}

fn given_value(field: &Field, matches: &ArgMatches) -> Option<Value> {
    if matches!(field.form, Form::Presence) {
        return matches.get_flag(&field.flag).then(|| json!({}));
    }
    let mut values = matches.get_many::<Value>(&field.flag)?.cloned();
    if field.is_list { Some(values.collect()) } else { values.next() }
}

impl Call {
    /// The transaction, without a request id and a caller.
    pub fn to_json(&self) -> Value {
        json!({ self.transaction_type.name.as_str(): self.message() })
    }

    /// The message without its cleared fields.
    pub fn message(&self) -> Value {
        without_nulls(&self.fields)
    }

    /// True if a field has a value, or is cleared.
    pub fn names(&self, field: &Field) -> bool {
        field.path.iter().try_fold(&self.fields, |message, name| message.get(name)).is_some()
    }

    /// Sets a field, if the transaction type has it and it has no value yet.
    pub fn set_default(&mut self, name: &str, value: &str) {
        if self.transaction_type.fields.iter().any(|field| field.path == [name])
            && self.fields[name].is_null()
        {
            self.fields[name] = value.into();
        }
    }

    /// The time fields whose value is "now".
    pub fn fields_set_to_now(&self) -> Vec<&'static Field> {
        self.transaction_type
            .fields
            .iter()
            .filter(|field| matches!(field.form, Form::Time) && self.value_of(field) == NOW_KEYWORD)
            .collect()
    }

    pub fn set(&mut self, field: &Field, value: Value) {
        *field.path.iter().fold(&mut self.fields, |message, name| &mut message[name]) = value;
    }

    pub fn value_of(&self, field: &Field) -> &Value {
        field.path.iter().fold(&self.fields, |message, name| &message[name])
    }

    /// The command-line arguments for this call: the command and its flags.
    pub fn to_arguments(&self) -> Vec<String> {
        let mut words = vec![self.transaction_type.command.clone()];
        for field in &self.transaction_type.fields {
            let flag = format!("--{}", field.flag);
            match self.value_of(field) {
                Value::Null if self.names(field) => {
                    words.extend([format!("--{CLEAR_FLAG}"), field.flag.clone()])
                }
                Value::Null => {}
                // A nested message is implied by its fields' flags.
                Value::Object(inner) if !inner.is_empty() => {}
                Value::Object(_) | Value::Bool(true) => words.push(flag),
                value => match format_value(field, value) {
                    text if text.starts_with('-') => words.push(format!("{flag}={text}")),
                    text => words.extend([flag, text]),
                },
            }
        }
        words
    }

    /// The usage error for an invalid field such as `settle.amount`. It names the field's flag.
    pub fn bad_field(&self, path: &str, problem: &Text) -> CliError {
        let within_transaction_type = path
            .split_once('.')
            .filter(|(transaction_type, _)| *transaction_type == self.transaction_type.name);
        // The element of a list has its index in brackets.
        let wanted = within_transaction_type.and_then(|(_, rest)| rest.split('[').next());
        let is_meant = |field: &&Field| {
            let is_within = |length| Some(field.path[..length].join(".").as_str()) == wanted;
            (1..=field.path.len()).any(is_within) || wanted.is_some() && field.oneof.as_deref() == wanted
        };
        let meant: Vec<&Field> = self.transaction_type.fields.iter().filter(is_meant).collect();
        let flags: Vec<String> = meant.iter().map(|field| format!("--{}", field.flag)).collect();

        let message = if meant.is_empty() {
            let name = if path.starts_with("caller") { "--caller" } else { path };
            tr!("{field}: {}", name, translate(problem))
        } else if meant.iter().all(|field| self.value_of(field).is_null()) {
            tr!("{flags} is missing", flags.join(" | "))
        } else {
            tr!("{field}: {}", flags.join(" | "), translate(problem))
        };
        CliError::usage(message).next(format!("gongji send {} --help", self.transaction_type.command))
    }
}

fn without_nulls(value: &Value) -> Value {
    let Value::Object(fields) = value else { return value.clone() };
    let present = fields.iter().filter(|(_, value)| !value.is_null());
    present.map(|(name, value)| (name.clone(), without_nulls(value))).collect()
}

/// A value of JSON as it is written after its flag.
pub fn format_value(field: &Field, value: &Value) -> String {
    match (value, &field.form) {
        (Value::Array(items), _) => {
            items.iter().map(|item| format_value(field, item)).collect::<Vec<_>>().join(",")
        }
        (Value::String(name), Form::Enum(choices)) => {
            choices.iter().find(|choice| choice.name == *name).map_or(name, |choice| &choice.short).clone()
        }
        (Value::String(text), _) => text.clone(),
        _ => value.to_string(),
    }
}

/// Builds the command of a transaction type, in the user's language.
fn command(transaction_type: &'static TransactionType) -> Command {
    let mut command = Command::new(transaction_type.command.as_str())
        .about(transaction_type.summary.trim_end_matches('.'))
        .before_help(&transaction_type.description)
        .help_template("{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}")
        .hide(transaction_type.is_deprecated)
        .args(transaction_type.fields.iter().map(argument));
    let clearable: Vec<&str> = clearable_fields(transaction_type).map(|field| field.flag.as_str()).collect();
    if !clearable.is_empty() {
        let clear = Arg::new(CLEAR_FLAG).long(CLEAR_FLAG).value_name("FIELD").help(clear_help());
        let fields = PossibleValuesParser::new(clearable);
        command = command.arg(clear.action(ArgAction::Append).value_delimiter(',').value_parser(fields));
    }
    if transaction_type.name != transaction_type.command {
        command = command.alias(transaction_type.name.as_str());
    }
    if let Some(example) = example(transaction_type) {
        command = command.after_help(program::help::examples_section([example.as_str()]));
    }
    if !is_chinese() {
        return command;
    }

    // The API has no Chinese comments, but a Chinese name for each transaction type, field and value.
    let name = chinese(&transaction_type.name).unwrap_or(&transaction_type.summary);
    program::help::localize(command).about(name).before_help(name).mut_args(|argument| {
        let field = transaction_type.fields.iter().find(|field| argument.get_id() == field.flag.as_str());
        let other_help = if argument.get_id() == CLEAR_FLAG { clear_help() } else { String::new() };
        argument.help(field.map_or(other_help, chinese_help))
    })
}

/// The example of `gongji submit --example` as a command.
fn example(transaction_type: &'static TransactionType) -> Option<String> {
    let mut transaction: Value = serde_json::from_str(&submit::example(&transaction_type.name).ok()?).ok()?;
    let call = Call { transaction_type, fields: transaction[&transaction_type.name].take() };
    Some(format!("gongji send {}", call.to_arguments().join(" ")))
}

fn chinese_help(field: &Field) -> String {
    let names: Vec<&str> = field.path.iter().map(|name| chinese(name).unwrap_or(name)).collect();
    let describe =
        |choice: &Choice| format!("{} {}", choice.short, chinese_value(&choice.name).unwrap_or_default());
    let note = match &field.form {
        Form::Amount => tr!("in yuan"),
        Form::Time => time_note(),
        Form::Bool => tr!("possible values: {}", ["true", "false"].join(&tr!(", "))),
        Form::Enum(choices) => {
            tr!("possible values: {}", choices.iter().map(describe).collect::<Vec<_>>().join(&tr!(", ")))
        }
        _ if field.is_list => list_note(),
        Form::Text | Form::Number | Form::Presence => return names.join(" / "),
    };
    names.join(" / ") + &tr!(" [{}]", note)
}

fn time_note() -> String {
    tr!(
        "a day such as 2027-01-01, a time such as 2027-01-01T09:00:00+08:00, now, or soon for one minute from now"
    )
}

fn clear_help() -> String {
    tr!("Empty these fields, given by the names of their flags. A field that you leave out keeps its value")
}

fn list_note() -> String {
    tr!("several, separated by commas")
}

/// The flag of a field. Its parser returns the value as proto3 JSON.
fn argument(field: &'static Field) -> Arg {
    let comment = field.comment.trim_end_matches('.');
    let mut argument = Arg::new(field.flag.as_str()).long(field.flag.as_str()).help(comment);
    if let Some(oneof) = &field.oneof {
        argument = argument.group(oneof.as_str());
    }
    if field.is_list {
        let help = format!("{comment} [{}]", list_note());
        argument = argument.action(ArgAction::Append).value_delimiter(',').help(help);
    }
    match &field.form {
        // An empty text may be a variable of the shell that was not set. It must not pass for a field that is
        // left out.
        Form::Text => {
            argument.value_name("TEXT").value_parser(NonEmptyStringValueParser::new().map(Value::from))
        }
        Form::Amount => argument.value_name("YUAN").value_parser(amount).allow_negative_numbers(true),
        Form::Number => argument.value_name("NUMBER").value_parser(clap::value_parser!(u64).map(Value::from)),
        Form::Time => {
            argument.value_name("TIME").value_parser(time).help(format!("{comment} [{}]", time_note()))
        }
        Form::Bool => argument.value_name("BOOL").num_args(0..=1).default_missing_value("true").value_parser(
            PossibleValuesParser::new(["true", "false"]).map(|text| Value::from(text == "true")),
        ),
        Form::Enum(choices) => argument.value_name("NAME").value_parser(choice_parser(choices)),
        Form::Presence => argument.action(ArgAction::SetTrue),
    }
}

/// Reads a value of an enum by its short name, or by its name in the API.
fn choice_parser(choices: &'static [Choice]) -> impl TypedValueParser<Value = Value> {
    let values =
        choices.iter().map(|choice| PossibleValue::new(choice.short.as_str()).alias(choice.name.as_str()));
    PossibleValuesParser::new(values).map(move |given| {
        let by_short_name = choices.iter().find(|choice| choice.short == given);
        Value::from(by_short_name.map_or(given, |choice| choice.name.clone()))
    })
}

fn amount(text: &str) -> Result<Value, String> {
    let fen = yuan::parse(text).filter(|fen| *fen >= 0);
    fen.map(|fen| yuan::text(fen).into()).ok_or_else(|| tr!("write an amount in yuan, such as 20 or 98.60"))
}

fn time(text: &str) -> Result<Value, String> {
    // Protobuf's parser would take a day, or a time without a zone, for UTC.
    let has_zone = text.split_once('T').is_some_and(|(_, time)| time.contains(['Z', '+', '-']));
    if text == NOW_KEYWORD || has_zone && text.parse::<prost_types::Timestamp>().is_ok() {
        return Ok(text.into());
    }
    scheme::date_or_soon(text).map(Value::from).map_err(|_| tr!("write {}", time_note()))
}
