//! `gongji send`: sends one transaction whose fields are given as flags, and explains its outcome.
//!
//! [`transaction_types`] reads the transaction types and their fields from the API's descriptors, and
//! [`flags`] turns them into commands. So a new transaction type needs no code here. [`caller`] finds the
//! caller, [`replacement`] keeps the other fields of a setting, and [`answer`] describes the outcome.

mod answer;
mod caller;
mod flags;
mod kept;
mod replacement;

use super::{interrupted, submit};
use crate::cli_error::{CliError, Exit};
use crate::connect::{Nodes, connect};
use crate::json;
use crate::remote::effective::EffectiveTime;
use crate::remote::scope;
use crate::show::{self, Output};
use caller::Roles;
use client::trust::Purpose;
use client::{Caller, Error, Keyring, Outcome, Prepared, RequestId, v1};
use flags::Call;
use node::wire::transaction_types;
use serde_json::Value;
use std::time::Duration;
use v1::Reason;

/// Arguments of `send`. The help lists them after the fields of the transaction type.
#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP, next_display_order = 100, subcommand_value_name = "TYPE")]
pub struct SendArgs {
    #[command(subcommand)]
    call: Call,
    /// The caller: national, province:32, agency:320500, institution:H41010000001, person:UUID [default:
    /// follows from your certificate and the fields]
    #[arg(long, value_parser = scope::caller, global = true)]
    caller: Option<v1::Caller>,
    /// The request id of an earlier attempt, so that the transaction is done only once [default: a new one]
    #[arg(long, value_name = "UUID", value_parser = request_id, global = true)]
    request_id: Option<RequestId>,
    /// Change nothing, and show the outcome that the transaction would have now
    #[arg(long = "dry-run", global = true)]
    forecast: bool,
    /// The longest time to wait for the outcome. After that, it is unknown
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = crate::config::value::duration, global = true)]
    deadline: Duration,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table", global = true)]
    output: Output,
    #[command(flatten)]
    nodes: Nodes,
}

const AFTER_HELP: &str = "\
Each run is a new transaction. If its outcome is unknown, the command prints the line that asks again without doing it twice.

Amounts are in yuan: 20 means 20.00. `gongji send TYPE --help` lists the fields of a transaction type.";

fn request_id(text: &str) -> Result<RequestId, String> {
    text.parse().map_err(|_| tr!("is not a UUIDv7"))
}

/// Runs the command.
pub async fn run(args: SendArgs) -> Result<Exit, CliError> {
    let keyring = args.nodes.keyring()?;
    let request_id = args.request_id.unwrap_or_else(RequestId::fresh);
    let named = Caller::from_proto(args.caller.clone());
    let mut call = args.call.clone();
    let now = resolve_now_fields(&mut call, &args.nodes).await?;
    let roles = Roles::of(keyring.as_ref());
    let request = Request::new(call, request_id, named, &roles)?;
    // An earlier attempt may have succeeded even if this one fails, and a new request id would apply it
    // twice.
    let not_sent = |error: CliError| match args.request_id {
        Some(_) if !args.forecast => {
            error.because(tr!("an earlier attempt may have been done: keep --request-id when you try again"))
        }
        _ => error,
    };

    connect(&args.nodes, Purpose::Caller(request.caller.clone())).await.map_err(not_sent)?;
    let client = args.nodes.client()?.within(args.deadline).acting_as(request.caller.clone());
    let whole = replacement::complete(&client, request.call).await.map_err(not_sent)?;
    let request = Request::new(whole, request_id, Some(request.caller), &roles)?;
    let retry_line = request.retry_command(&args, keyring.as_ref());
    let prepared = Prepared::new(&request.transaction)?;
    let mut exit_if_unknown = Exit::Unknown;
    let result = if args.forecast {
        client.forecast(&prepared).await.map(|read| read.value)
    } else {
        tokio::select! {
            // Ctrl-C is caught before anything is sent.
            biased;
            () = interrupted() => {
                exit_if_unknown = Exit::Interrupted;
                Ok(Outcome::Unknown(request_id))
            }
            result = client.submit(&prepared) => result,
        }
    };

    if args.output == Output::Json {
        let mut fields = submit::result_to_json(request_id, &result);
        if args.forecast {
            submit::mark_as_dry_run(&mut fields);
        }
        show::line(Value::Object(fields));
    }
    let caller = caller::format(&request.caller);
    match result {
        Ok(Outcome::Done(success)) => {
            if args.output == Output::Table {
                show::line(answer::done(&success, &caller, args.forecast));
            }
            if success.events.iter().any(is_original_missing) {
                let text = tr!(
                    "nothing was undone: {caller} has sent no request with that id. If another office has, give --caller",
                    caller
                );
                // Only a till reverses requests that may never have arrived. For other callers, it is an
                // error.
                if !matches!(request.caller, Caller::Institution(_)) {
                    return Err(CliError::new(Exit::NotFound, text));
                }
                show::warning(text);
            }
            if let Some(now) = now.filter(|_| !args.forecast) {
                now.wait().await;
            }
            Ok(Exit::Done)
        }
        Ok(Outcome::Reversed { by, .. }) => Err(answer::reversed(&by)),
        Ok(Outcome::Refused(refused)) => {
            let error = answer::refused(&refused, &caller, args.forecast);
            // The ledger does not record these refusals, so a duplicate that is still in flight may succeed.
            let may_be_done_later = matches!(refused.reason, Reason::RequestTooEarly | Reason::NotBegun);
            if may_be_done_later && !args.forecast {
                return Err(error.because(program::i18n::hint(refused.reason)).next(retry_line));
            }
            Err(error)
        }
        Ok(Outcome::Unknown(_)) => Err(answer::unknown(exit_if_unknown).next(retry_line)),
        Err(Error::Malformed { field, problem }) => Err(request.call.bad_field(&field, &problem)),
        Err(error) => Err(not_sent(error.into())),
    }
}

fn is_original_missing(event: &proto::v1::Event) -> bool {
    use proto::v1::{Original, event::Kind};
    matches!(&event.kind, Some(Kind::Reversed(reversed)) if reversed.found() == Original::NotArrived)
}

/// Replaces each field value "now" with the cluster's time.
async fn resolve_now_fields(call: &mut Call, nodes: &Nodes) -> Result<Option<EffectiveTime>, CliError> {
    let fields = call.fields_set_to_now();
    if fields.is_empty() {
        return Ok(None);
    }
    let now = EffectiveTime::now(&connect(nodes, Purpose::Read).await?).await?;
    for field in fields {
        call.set(field, prost_types::Timestamp::from(now.time()).to_string().into());
    }
    Ok(Some(now))
}

/// A well-formed transaction, with the parts from which it was made.
#[derive(Debug)]
struct Request {
    call: Call,
    caller: Caller,
    transaction: v1::Transaction,
}

impl Request {
    /// Builds the transaction, and validates it as a node would, so that an identity number typed instead of
    /// a person id is never sent.
    fn new(mut call: Call, id: RequestId, named: Option<Caller>, roles: &Roles) -> Result<Request, CliError> {
        if let Some(Caller::Institution(code)) = named.as_ref().or(roles.only_caller()) {
            call.set_default("institution", code);
        }
        let mut transaction: v1::Transaction = json::read(&call.to_json().to_string())
            .map_err(|bad| call.bad_field(&bad.field, &bad.problem))?;
        transaction.request_id = id.to_string();
        // Any caller will do to check the fields.
        transaction.caller = Some(named.as_ref().unwrap_or(&Caller::National).into());
        let checked = node::wire::transaction_from_proto(&transaction)
            .map_err(|bad| call.bad_field(&bad.field, &bad.problem))?;

        let caller = match named {
            Some(caller) => caller,
            None => roles.caller_of(&call.fields, &checked)?,
        };
        transaction.caller = Some((&caller).into());
        Ok(Request { call, caller, transaction })
    }

    /// The command that sends the same bytes to the same ledger again, from any shell.
    fn retry_command(&self, args: &SendArgs, keyring: Option<&Keyring>) -> String {
        let mut words = vec![super::program_name(), "send".to_owned()];
        words.extend(self.call.to_arguments());
        words.extend(["--caller".to_owned(), caller::format(&self.caller)]);
        words.extend(["--request-id".to_owned(), self.transaction.request_id.clone()]);
        words.extend(["--addr".to_owned(), args.nodes.addresses.join(",")]);
        if let Some(folder) = keyring.map(Keyring::folder) {
            let folder = std::path::absolute(folder).unwrap_or_else(|_| folder.to_owned());
            words.extend(["--certs".to_owned(), folder.display().to_string()]);
        }
        if args.output == Output::Json {
            words.extend(["-o", "json"].map(str::to_owned));
        }
        shlex::try_join(words.iter().map(String::as_str)).expect("arguments of a process have no NUL")
    }
}

#[cfg(test)]
mod tests;
