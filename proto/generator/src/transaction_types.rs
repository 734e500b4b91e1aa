//! Generates the code for each transaction type and each event: the SDK's implementations, and the
//! conversions in `node/wire`.

use super::{concat_map, message};
use heck::ToSnakeCase;
use prost_reflect::{DescriptorPool, MessageDescriptor};

/// The message for a `ProposeRelation` of the ledger that also enrols persons. It is separate because adding
/// fields to the released message would break the Rust programs that construct it.
const ENROL_AND_PROPOSE_MESSAGE: &str = "EnrolAndPropose";

/// The transaction types whose messages differ from the ledger's types. `node/wire/src/calls.rs` converts
/// them.
const MANUAL_CONVERSIONS: [&str; 15] = [
    "ProposeRelation",
    ENROL_AND_PROPOSE_MESSAGE,
    "BookCredit",
    "FundQuota",
    "SetCalendar",
    "SetInsuranceStatus",
    "ActivateRules",
    "SetDirectLimits",
    "SetQuota",
    "SetTariff",
    "Settle",
    "AuthoriseSpend",
    "PayPremium",
    "ReviseBill",
    "ReportExport",
];

/// The messages of a oneof.
fn oneof_messages(api: &DescriptorPool, name: &str, oneof: &str) -> Vec<MessageDescriptor> {
    let oneof = message(api, name).oneofs().find(|found| found.name() == oneof).expect("a oneof");
    oneof.fields().filter_map(|field| field.kind().as_message().cloned()).collect()
}

/// The fields of a message, as Rust has them: a oneof is one field.
fn fields(message: &MessageDescriptor) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    for field in message.fields() {
        let oneof = field.containing_oneof().filter(|oneof| !oneof.is_synthetic());
        let name = oneof.as_ref().map_or(field.name(), |oneof| oneof.name()).to_owned();
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// Generates the SDK's `TransactionType` implementation for each transaction type.
pub fn generate_sdk_impls(api: &DescriptorPool) -> String {
    let transaction_types = concat_map(oneof_messages(api, "Transaction", "call"), |transaction_type| {
        let name = transaction_type.name();
        format!(
            "impl TransactionType for pb::{name} {{ fn into_call(self) -> PbCall {{ PbCall::{name}(self) }} }}\n\n"
        )
    });
    format!("use super::{{PbCall, TransactionType, pb}};\n\n{transaction_types}")
}

/// Generates the conversions of each transaction type to the ledger's type and back.
pub fn calls(api: &DescriptorPool) -> String {
    let transaction_types = oneof_messages(api, "Transaction", "call");
    let names = || transaction_types.iter().map(MessageDescriptor::name);
    let reads = concat_map(names(), |name| {
        let transaction_type = if name == ENROL_AND_PROPOSE_MESSAGE { "ProposeRelation" } else { name };
        format!(
            "PbCall::{name}(message) => ({:?}, Read::read(message).map(Call::{transaction_type})),\n",
            name.to_snake_case()
        )
    });
    let ledger_names = || names().filter(|name| *name != ENROL_AND_PROPOSE_MESSAGE);
    let writes = concat_map(ledger_names(), |name| match name {
        "ProposeRelation" => "Call::ProposeRelation(payload) => write_proposal(payload),\n".to_owned(),
        _ => format!("Call::{name}(payload) => PbCall::{name}(payload.write()),\n"),
    });
    let conversions = concat_map(
        transaction_types
            .iter()
            .filter(|transaction_type| !MANUAL_CONVERSIONS.contains(&transaction_type.name())),
        |transaction_type| {
            format!("    {} {{ {} }}\n", transaction_type.name(), fields(transaction_type).join(", "))
        },
    );
    let random = concat_map(ledger_names(), |name| format!("Call::{name}(Random::random(source)),\n"));
    format!(
        "use super::*;
        #[cfg(test)]
        use crate::tests::values::{{Random, RandomSource}};

        /// Reads the payload of a transaction.
        pub fn call_from_proto(call: &PbCall) -> Result<Call, BadField> {{
            let (name, result) = match call {{ {reads} }};
            result.map_err(|error| error.within(name))
        }}

        /// Writes the payload of a transaction.
        pub fn call_to_proto(call: &Call) -> PbCall {{ match call {{ {writes} }} }}

        conversions! {{\n{conversions}}}

        /// A random call of each transaction type.
        #[cfg(test)]
        pub fn random_calls(source: &mut RandomSource) -> Vec<Call> {{ vec![{random}] }}"
    )
}

/// Converts each event to its message. Only `Settled` has another form there, and is written by hand.
pub fn events(api: &DescriptorPool) -> String {
    let mut events = oneof_messages(api, "Event", "kind");
    events.retain(|event| event.name() != "Settled");
    // The ledger has the shorter names for moments: `expires` for `expires_at`.
    let ledger_name = |field: &str| field.strip_suffix("_at").unwrap_or(field).to_owned();
    let writes = concat_map(&events, |event| {
        let name = event.name();
        let patterns = concat_map(fields(event), |field| ledger_name(&field) + ",");
        let values = concat_map(fields(event), |field| format!("{field}: {}.write(),", ledger_name(&field)));
        format!("Event::{name} {{ {patterns} }} => Kind::{name}(pb::{name} {{ {values} }}),\n")
    });
    let random = concat_map(&events, |event| {
        let values =
            concat_map(fields(event), |field| format!("{}: Random::random(source),", ledger_name(&field)));
        format!("Event::{} {{ {values} }},\n", event.name())
    });
    format!(
        "use super::{{Event, Kind, Write, pb, settled}};
        #[cfg(test)]
        use crate::tests::values::{{Random, RandomSource}};

        /// Writes an event.
        pub fn kind(event: &Event) -> Kind {{
            match event {{ Event::Settled {{ .. }} => Kind::Settled(settled(event)), {writes} }}
        }}

        /// A random event of each kind but `Settled`.
        #[cfg(test)]
        pub fn random_events(source: &mut RandomSource) -> Vec<Event> {{ vec![{random}] }}"
    )
}

/// Generates the code that reads and writes the invoice fields of each message that has a bill.
pub fn books(api: &DescriptorPool) -> String {
    let option = api.get_extension_by_name("gongji.v1.books").expect("the option books");
    let settle = message(api, "Settle");
    let invoice_fields = settle.fields().filter(|field| field.options().has_extension(&option));
    let invoice_fields: Vec<String> = invoice_fields.map(|field| field.name().to_owned()).collect();
    let has = |message: &MessageDescriptor, name: &str| message.get_field_by_name(name).is_some();
    let books = concat_map(
        api.all_messages().filter(|message| has(message, "reference") && has(message, "bill")),
        |message| {
            let present: Vec<&String> = invoice_fields.iter().filter(|field| has(&message, field)).collect();
            let reads =
                concat_map(&present, |field| format!("{field}: read_field({field:?}, &self.{field})?,"));
            let writes = concat_map(&present, |field| format!("self.{field} = invoice.{field}.write();"));
            format!(
                "impl HasInvoice for pb::{} {{
                fn invoice(&self) -> Result<Option<Box<Invoice>>, BadField> {{
                    Ok(non_empty(Invoice {{ {reads} ..Invoice::default() }}))
                }}

                fn with_invoice(mut self, invoice: Option<&Invoice>) -> Self {{
                    if let Some(invoice) = invoice {{ {writes} }}
                    self
                }}
            }}\n\n",
                message.name()
            )
        },
    );
    format!(
        "#![allow(clippy::needless_update, reason = \"some messages have only some fields of an invoice\")]

        use super::{{BadField, HasInvoice, Invoice, Write, non_empty, pb, read_field}};

        {books}
        #[cfg(test)]
        crate::tests::values::random_structs! {{ Invoice {{ {} }} }}",
        invoice_fields.join(", ")
    )
}
