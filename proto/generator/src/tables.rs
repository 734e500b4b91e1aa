//! Generates tables from the API: the error catalogue, the lists in requests, and the Chinese names.

use prost_reflect::{DescriptorPool, DynamicMessage, Kind, MessageDescriptor, Value};
use std::error::Error;
use std::fmt::Write as _;

/// Writes the error catalogue as the elements of a Rust array, in the order of the proto.
pub fn catalogue(pool: &DescriptorPool) -> Result<String, Box<dyn Error>> {
    let reasons = pool.get_enum_by_name("gongji.v1.Reason").ok_or("no enum Reason")?;
    let option = pool.get_extension_by_name("gongji.v1.reason_text").ok_or("no option reason_text")?;
    let mut code = String::from("&[\n");
    // `values` is sorted by number, but the order in the file is the order of precedence.
    let in_order = reasons.enum_descriptor_proto().value.iter().map(|value| value.name());
    for value in
        in_order.filter_map(|name| reasons.get_value_by_name(name)).filter(|value| value.number() != 0)
    {
        let options = value.options();
        let text = match options.get_extension(&option).into_owned() {
            Value::Message(text) if options.has_extension(&option) => text,
            _ => return Err(format!("{} has no reason_text", value.name()).into()),
        };
        writeln!(
            code,
            "ReasonText {{ name: {:?}, number: {}, zh: {:?}, en: {:?}, hint_zh: {:?}, hint_en: {:?}, \
             grpc_code: {}, retryable: {} }},",
            value.name(),
            value.number(),
            option_text(&text, "zh")?,
            option_text(&text, "en")?,
            option_text(&text, "hint_zh")?,
            option_text(&text, "hint_en")?,
            option_field(&text, "grpc_code")?.as_i32().ok_or("grpc_code is not an int32")?,
            option_field(&text, "retryable")?.as_bool().ok_or("retryable is not a bool")?,
        )?;
    }
    code.push(']');
    Ok(code)
}

/// Writes the messages that have lists, directly or in inner messages, as the elements of a Rust array.
pub fn lists(pool: &DescriptorPool) -> Result<String, Box<dyn Error>> {
    let methods = pool.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    let requests: Vec<MessageDescriptor> = methods.map(|method| method.input()).collect();

    // Find all messages that can occur in a request.
    let mut found: Vec<MessageDescriptor> = Vec::new();
    let mut pending = requests.clone();
    while let Some(message) = pending.pop() {
        if !found.contains(&message) {
            pending.extend(message.fields().filter_map(|field| field.kind().as_message().cloned()));
            found.push(message);
        }
    }

    // Keep those that have a list, or contain a message that is kept. Each round finds one more.
    let mut with_lists: Vec<MessageDescriptor> = Vec::new();
    loop {
        let is_review_file = |message: &MessageDescriptor| {
            message.fields().any(|field| {
                field.is_list() || field.kind().as_message().is_some_and(|inner| with_lists.contains(inner))
            })
        };
        let next =
            found.iter().find(|message| !with_lists.contains(message) && is_review_file(message)).cloned();
        match next {
            Some(message) => with_lists.push(message),
            None => break,
        }
    }

    let mut code = String::from("&[\n");
    for message in &with_lists {
        let is_request = requests.contains(message);
        writeln!(code, "ListMessage {{ name: {:?}, is_request: {is_request}, fields: &[", message.name())?;
        for field in message.fields() {
            let inner = field
                .kind()
                .as_message()
                .and_then(|inner| with_lists.iter().position(|other| other == inner));
            if field.is_list() && !matches!(field.kind(), Kind::Message(_) | Kind::String | Kind::Bytes) {
                return Err(format!("{}: lists of numbers are not counted yet", field.full_name()).into());
            }
            if field.is_list() || inner.is_some() {
                let number = field.number();
                let name = field.name();
                let is_list = field.is_list();
                writeln!(
                    code,
                    "Field {{ number: {number}, name: {name:?}, is_list: {is_list}, inner: {inner:?} }},"
                )?;
            }
        }
        writeln!(code, "] }},")?;
    }
    code.push(']');
    Ok(code)
}

/// Writes the Chinese names of fields and values as the elements of a Rust array. Fails if a name is
/// translated twice.
pub fn chinese(pool: &DescriptorPool) -> Result<String, Box<dyn Error>> {
    let extension = |name: &str| pool.get_extension_by_name(name).ok_or(format!("no option {name}"));
    let of_field = extension("gongji.v1.zh")?;
    let of_value = extension("gongji.v1.word_zh")?;
    let fields = pool.all_messages().flat_map(|message| message.fields().collect::<Vec<_>>());
    let fields = fields.filter(|field| field.options().has_extension(&of_field));
    let fields =
        fields.map(|field| (field.name().to_owned(), field.options().get_extension(&of_field).into_owned()));
    let values = pool.all_enums().flat_map(|list| list.values().collect::<Vec<_>>());
    let values = values.filter(|value| value.options().has_extension(&of_value));
    let values =
        values.map(|value| (value.name().to_owned(), value.options().get_extension(&of_value).into_owned()));
    let mut code = String::from("&[\n");
    let mut seen = Vec::new();
    for (name, chinese) in fields.chain(values) {
        if seen.contains(&name) {
            return Err(format!("the Chinese name of {name} stands twice").into());
        }
        writeln!(code, "({name:?}, {:?}),", chinese.as_str().ok_or("not a text")?)?;
        seen.push(name);
    }
    code.push(']');
    Ok(code)
}

/// Returns a field of an option by its name.
fn option_field(text: &DynamicMessage, name: &str) -> Result<Value, Box<dyn Error>> {
    Ok(text.get_field_by_name(name).ok_or_else(|| format!("reason_text has no field {name}"))?.into_owned())
}

/// Returns a text of an option. An empty text is an error.
fn option_text(text: &DynamicMessage, name: &str) -> Result<String, Box<dyn Error>> {
    match option_field(text, name)?.as_str() {
        Some(found) if !found.is_empty() => Ok(found.to_owned()),
        _ => Err(format!("a reason_text has no {name}").into()),
    }
}
