//! Compiles the protos with protox, so that no protoc is needed.
//!
//! The results are the Rust types and services, the encoded descriptors, the error catalogue, a table of the
//! lists in requests, and lists of names. The descriptors keep comments and custom options, which prost's
//! own types would drop.

use prost_build::{Service, ServiceGenerator};
use prost_reflect::{DescriptorPool, DynamicMessage, Kind, MessageDescriptor, MethodDescriptor, Value};
use std::error::Error;
use std::fmt::Write as _;
use std::path::PathBuf;
use std::{env, fs};

/// The main files. Their imports are compiled, too.
const FILES: &[&str] =
    &["gongji/v1/ledger.proto", "gongji/v1/query.proto", "gongji/v1/cluster.proto", "gongji/v1/peer.proto"];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=gongji");
    let out = PathBuf::from(env::var("OUT_DIR")?);

    let mut compiler = protox::Compiler::new(["."])?;
    compiler.include_imports(true).include_source_info(true).open_files(FILES)?;
    let bytes = compiler.encode_file_descriptor_set();
    fs::write(out.join("descriptors.bin"), &bytes)?;
    let pool = DescriptorPool::decode(bytes.as_slice())?;
    fs::write(out.join("catalogue.rs"), catalogue(&pool)?)?;
    fs::write(out.join("lists.rs"), lists(&pool)?)?;
    fs::write(out.join("names.rs"), lists_of_names(&pool)?)?;
    fs::write(out.join("chinese.rs"), chinese(&pool)?)?;

    let services = Services {
        encoded: (counted().build_client(false).service_generator(), out.join("encoded.rs")),
        counted: counted().service_generator(),
        query: counted().generate_default_stubs(true).service_generator(),
        checked: tonic_prost_build::configure().codec_path("crate::checked::Checked").service_generator(),
    };
    let mut messages = prost_build::Config::new();
    messages
        .bytes(["."])
        // The table of lists is found by the name of the request.
        .enable_type_names()
        .service_generator(Box::new(services))
        .compile_fds(compiler.file_descriptor_set())?;
    Ok(())
}

fn counted() -> tonic_prost_build::Builder {
    tonic_prost_build::configure().codec_path("crate::counted::Counted")
}

/// Selects the codecs: limited lists for the services for clients, and checksums for messages
/// between nodes.
struct Services {
    /// The server of `Ledger` a second time, for the module `encoded`, and its file.
    encoded: (Box<dyn ServiceGenerator>, PathBuf),
    counted: Box<dyn ServiceGenerator>,
    /// Servers of tests answer a few queries only. The node has an answer for each method in `queries`.
    query: Box<dyn ServiceGenerator>,
    checked: Box<dyn ServiceGenerator>,
}

impl ServiceGenerator for Services {
    fn generate(&mut self, service: Service, code: &mut String) {
        if service.proto_name == "Ledger" {
            let ((generator, path), mut server) = (&mut self.encoded, String::new());
            generator.generate(service.clone(), &mut server);
            generator.finalize(&mut server);
            fs::write(path, server).expect("cargo has made the folder");
        }
        match service.proto_name.as_str() {
            "Peer" => self.checked.generate(service, code),
            "Query" => self.query.generate(service, code),
            _ => self.counted.generate(service, code),
        }
    }
}

/// Writes the error catalogue as the elements of a Rust array, in the order of the proto.
fn catalogue(pool: &DescriptorPool) -> Result<String, Box<dyn Error>> {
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
            string(&text, "zh")?,
            string(&text, "en")?,
            string(&text, "hint_zh")?,
            string(&text, "hint_en")?,
            field(&text, "grpc_code")?.as_i32().ok_or("grpc_code is not an int32")?,
            field(&text, "retryable")?.as_bool().ok_or("retryable is not a bool")?,
        )?;
    }
    code.push(']');
    Ok(code)
}

/// Writes the messages that have lists, directly or in inner messages, as the elements of a Rust
/// array.
fn lists(pool: &DescriptorPool) -> Result<String, Box<dyn Error>> {
    let methods = pool.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    let requests: Vec<MessageDescriptor> = methods.map(|method| method.input()).collect();
    let mut found: Vec<MessageDescriptor> = Vec::new();
    let mut open = requests.clone();
    while let Some(message) = open.pop() {
        if !found.contains(&message) {
            open.extend(message.fields().filter_map(|field| field.kind().as_message().cloned()));
            found.push(message);
        }
    }
    // A message counts if it has a list or a message that counts. Each round finds one more level.
    let mut holding: Vec<MessageDescriptor> = Vec::new();
    loop {
        let holds = |message: &MessageDescriptor| {
            message.fields().any(|field| {
                field.is_list() || field.kind().as_message().is_some_and(|inner| holding.contains(inner))
            })
        };
        let next = found.iter().find(|message| !holding.contains(message) && holds(message)).cloned();
        match next {
            Some(message) => holding.push(message),
            None => break,
        }
    }
    let mut code = String::from("&[\n");
    for message in &holding {
        let is_request = requests.contains(message);
        writeln!(code, "ListMessage {{ name: {:?}, is_request: {is_request}, fields: &[", message.name())?;
        for field in message.fields() {
            let inner = field.kind().as_message().and_then(|inner| holding.iter().position(|it| it == inner));
            if field.is_list() && !matches!(field.kind(), Kind::Message(_) | Kind::String | Kind::Bytes) {
                return Err(format!("{}: lists of numbers are not counted yet", field.full_name()).into());
            }
            if field.is_list() || inner.is_some() {
                let (number, name, is_list) = (field.number(), field.name(), field.is_list());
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

/// Writes macros that give the verbs, the events, the facts for the books and the queries to another one, so that
/// code for all of them need not list them again.
fn lists_of_names(pool: &DescriptorPool) -> Result<String, Box<dyn Error>> {
    let variants = |message: &str, oneof: &str| -> Result<Vec<MessageDescriptor>, String> {
        let message = pool.get_message_by_name(&format!("gongji.v1.{message}")).ok_or("no such message")?;
        let oneof = message.oneofs().find(|found| found.name() == oneof).ok_or("no such oneof")?;
        Ok(oneof.fields().filter_map(|field| field.kind().as_message().cloned()).collect())
    };
    // The ledger has the shorter names for moments: `expires` for `expires_at`.
    let own = |field: &str| format!("{field}: {}", field.strip_suffix("_at").unwrap_or(field));
    let verbs = variants("Transaction", "call")?;
    let names: Vec<&str> = verbs.iter().map(MessageDescriptor::name).collect();
    let fields: Vec<String> = verbs.iter().map(|verb| with_fields(verb, str::to_owned)).collect();
    let events: Vec<String> =
        variants("Event", "kind")?.iter().map(|event| with_fields(event, own)).collect();
    let option = pool.get_extension_by_name("gongji.v1.books").ok_or("no option books")?;
    let settle = verbs.iter().find(|verb| verb.name() == "Settle").ok_or("no message Settle")?;
    let facts = settle.fields().filter(|field| field.options().has_extension(&option));
    let facts: Vec<String> = facts.map(|field| field.name().to_owned()).collect();
    let books: Vec<String> = pool
        .all_messages()
        .filter(|message| ["reference", "bill"].iter().all(|name| message.get_field_by_name(name).is_some()))
        .map(|message| {
            let has = |name: &&String| message.get_field_by_name(name).is_some();
            format!(
                "{} {{ {} }}",
                message.name(),
                facts.iter().filter(has).cloned().collect::<Vec<_>>().join(" ")
            )
        })
        .collect();
    let [queries, records, lists] = queries(pool)?;
    let macros = [
        ("each_verb", "the names of all verbs: `Genesis RegisterProvince …`", names.join(" ")),
        ("verb_fields", "all verbs with their fields: `SetRetired { person retired } …`", fields.join(" ")),
        (
            "event_fields",
            "all events with their fields, and the names of these in the ledger: `OfferMade { returns_at: returns … } …`",
            events.join(" "),
        ),
        ("books", "all messages with facts for the books of an institution", books.join(" ")),
        (
            "queries",
            "all queries, and then those that return streams: `{ get_offer(GetOfferRequest) -> … } { … }`",
            queries,
        ),
        (
            "records",
            "the queries that find a record by its id, with their names in `gongji query` and in the SDK, and their texts: \
             `Refund refund_record … get_refund(GetRefundRequest { refund … }) -> …`",
            records,
        ),
        (
            "lists",
            "the queries for lists that come in pages: \
             `relations … list_relations(ListRelationsRequest { person } { side: Side }) -> …`",
            lists,
        ),
    ];
    let macros = macros.map(|(name, what, list)| {
        format!(
            "/// Gives another macro {what}.\n#[macro_export]\nmacro_rules! {name} {{ ($to:ident) => {{ $to! {{ {list} }} }}; }}\n"
        )
    });
    Ok(macros.concat())
}

/// The lists of queries for the macros `queries`, `records` and `lists`.
fn queries(pool: &DescriptorPool) -> Result<[String; 3], Box<dyn Error>> {
    let option = |name: &str| pool.get_extension_by_name(name).ok_or(format!("no option {name}"));
    let (argument, help) = (option("gongji.v1.argument")?, option("gongji.v1.help")?);
    let service = pool.get_service_by_name("gongji.v1.Query").ok_or("no service Query")?;
    let [mut queries, mut streams, mut records, mut lists] = [const { String::new() }; 4];
    for method in service.methods() {
        let (input, output, options) = (method.input(), method.output(), method.options());
        let (call, question, answer) = (snake_case(method.name()), input.name(), output.name());
        let same_kind = if method.is_server_streaming() { &mut streams } else { &mut queries };
        write!(same_kind, "{call}({question}) -> {answer} ")?;
        // The id that is asked for comes first in a request, and the header first in an answer.
        let id = input.fields().find(|field| field.kind() == Kind::String);
        let part = output.fields().find(|field| field.name() != "header");
        let (id, part, record) = match (id, part.map(|part| (part.kind(), part))) {
            (Some(id), Some((Kind::Message(record), part))) => (id, part, record),
            _ if options.has_extension(&argument) => {
                return Err(format!("{call} finds no record by a text").into());
            }
            _ => continue,
        };
        let (id, part, record, text) = (id.name(), part.name(), record.name(), comment(&method));
        if options.has_extension(&argument) {
            let (argument, help) = (options.get_extension(&argument), options.get_extension(&help));
            let help = help.as_str().filter(|help| !help.is_empty()).unwrap_or(text.trim_end_matches('.'));
            let (command, name) = (method.name().trim_start_matches("Get"), snake_case(record));
            let argument = argument.as_str().ok_or("not a text")?;
            write!(records, "{command} {name} {help:?} {call}({question} {{ {id} {argument:?} }}) ")?;
            write!(records, "-> {answer} {{ {part}: {record} }} ")?;
        }
        if input.get_field_by_name("page_token").is_some() {
            let words = input
                .fields()
                .filter_map(|field| Some(format!("{}: {}", field.name(), field.kind().as_enum()?.name())));
            let (name, words) = (call.trim_start_matches("list_"), words.collect::<String>());
            write!(
                lists,
                "{name} {text:?} {call}({question} {{ {id} }} {{ {words} }}) -> {part}: {record} "
            )?;
        }
    }
    Ok([format!("{{ {queries} }} {{ {streams} }}"), records, lists])
}

/// The comment of a method, on one line.
fn comment(method: &MethodDescriptor) -> String {
    let file = method.parent_service().parent_file();
    let info = file.file_descriptor_proto().source_code_info.as_ref();
    let place = info.and_then(|info| info.location.iter().find(|location| location.path == method.path()));
    let text = place.and_then(|place| place.leading_comments.as_deref()).unwrap_or_default();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// `GetOffer` becomes `get_offer`.
fn snake_case(name: &str) -> String {
    let before = |letter: char| letter.is_uppercase().then_some('_');
    let letters = name.chars().flat_map(|letter| before(letter).into_iter().chain(letter.to_lowercase()));
    letters.skip(1).collect()
}

/// Writes the Chinese names of fields and values as the elements of a Rust array. Each name has one.
fn chinese(pool: &DescriptorPool) -> Result<String, Box<dyn Error>> {
    let extension = |name: &str| pool.get_extension_by_name(name).ok_or(format!("no option {name}"));
    let (of_field, of_value) = (extension("gongji.v1.zh")?, extension("gongji.v1.word_zh")?);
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

/// A message with its fields, as Rust has them: a oneof is one field.
fn with_fields(message: &MessageDescriptor, write: impl Fn(&str) -> String) -> String {
    let mut names: Vec<String> = Vec::new();
    for field in message.fields() {
        let oneof = field.containing_oneof().filter(|oneof| !oneof.is_synthetic());
        let name = write(oneof.as_ref().map_or(field.name(), |oneof| oneof.name()));
        if !names.contains(&name) {
            names.push(name);
        }
    }
    format!("{} {{ {} }}", message.name(), names.join(" "))
}

/// Returns a field of an option by its name.
fn field(text: &DynamicMessage, name: &str) -> Result<Value, Box<dyn Error>> {
    Ok(text.get_field_by_name(name).ok_or_else(|| format!("reason_text has no field {name}"))?.into_owned())
}

/// Returns a text of an option. An empty text is an error.
fn string(text: &DynamicMessage, name: &str) -> Result<String, Box<dyn Error>> {
    match field(text, name)?.as_str() {
        Some(found) if !found.is_empty() => Ok(found.to_owned()),
        _ => Err(format!("a reason_text has no {name}").into()),
    }
}
