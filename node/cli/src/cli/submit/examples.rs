//! `gongji submit --example`: an example line for each transaction type.

use super::lines::needs_request_id;
use crate::cli_error::CliError;
use client::RequestId;
use node::wire::json::POOL;
use program::spelling::nearest;
use serde_json::{Map, Value, json};
use std::borrow::Cow;

const EXAMPLES: &str = include_str!("examples.jsonl");

/// The transaction type of an example line: the key after the caller.
fn transaction_type(line: &str) -> &str {
    line.split("},\"").nth(1).and_then(|rest| rest.split('"').next()).unwrap_or_default()
}

/// The example of one transaction type, or all examples for "all".
pub fn example(wanted: &str) -> Result<Cow<'static, str>, CliError> {
    if wanted == "all" {
        return Ok(EXAMPLES.trim_end().into());
    }
    if let Some(line) = EXAMPLES.lines().find(|line| transaction_type(line) == wanted) {
        return Ok(line.into());
    }
    if let Some(line) = generated_example(wanted) {
        return Ok(line.into());
    }

    let mut error = CliError::usage(tr!("there is no transaction type {wanted:?}", wanted));
    if let Some(suggestion) = nearest(wanted, EXAMPLES.lines().map(transaction_type)) {
        error = error.because(tr!("did you mean {right}?", suggestion));
    }
    Err(error.next("gongji submit --example all"))
}

/// An example with a new request id, if `submit` demands one for it.
pub fn with_request_id(line: &str) -> String {
    if crate::json::read(line).is_ok_and(|transaction| needs_request_id(&transaction)) {
        line.replacen('{', &format!(r#"{{"request_id":"{}","#, RequestId::fresh()), 1)
    } else {
        line.to_owned()
    }
}

/// Builds an example for a transaction type that `EXAMPLES` lacks, with field values from the other examples.
fn generated_example(wanted: &str) -> Option<String> {
    let call = POOL.get_message_by_name("gongji.v1.Transaction")?.get_field_by_name(wanted)?;
    call.containing_oneof().filter(|oneof| oneof.name() == "call")?;
    let example_value = |name: &str| {
        let text = EXAMPLES.split_once(&format!("\"{name}\":"))?.1;
        serde_json::Deserializer::from_str(text).into_iter::<Value>().next()?.ok()
    };
    let kind = call.kind();
    let fields = kind
        .as_message()?
        .fields()
        .map(|field| (field.name().to_owned(), example_value(field.name()).unwrap_or(Value::Null)));
    let fields: Map<String, Value> = fields.collect();
    Some(json!({"caller": {"national": {}}, wanted: fields}).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::v1;

    #[test]
    fn every_transaction_type_of_clients_has_an_example() {
        let transaction =
            node::wire::json::POOL.get_message_by_name("gongji.v1.Transaction").expect("the message");
        let calls = transaction.oneofs().find(|oneof| oneof.name() == "call").expect("the calls");
        let mut transaction_types: Vec<String> = calls.fields().map(|call| call.name().to_owned()).collect();
        // These are for the cluster itself.
        transaction_types.retain(|transaction_type| {
            !["genesis", "tick", "set_restrictions"].contains(&transaction_type.as_str())
        });
        for transaction_type in transaction_types {
            let line =
                example(&transaction_type).unwrap_or_else(|error| panic!("submit/examples.jsonl: {error}"));
            let read = crate::json::read::<v1::Transaction>(&line);
            assert!(read.is_ok() && !line.contains(":null"), "{line}: {read:?}");
        }
        let generated = generated_example("settle").expect("a transaction type");
        assert!(
            crate::json::read::<v1::Transaction>(&generated).is_ok_and(|read| read.call.is_some()),
            "{generated}"
        );
        assert!(example("setle").expect_err("no transaction type").why[0].contains("settle"));
    }
}
