//! Writes `docs/openapi.json` from the routes and the descriptors of the API, and checks that it is current.

use super::limits::FieldLimits;
use super::{FEED_PAGE_PATH, REQUEST_ID_PATH, applications, feed_method, operations, paths};
use super::{OPENAPI_DOCUMENT, to_v2_path};
use prost_reflect::{
    EnumDescriptor, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, MethodDescriptor,
};
use proto::v1::Reason;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::{env, fs};

const OPENAPI_FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/openapi.json");
const DESCRIPTION: &str = "Submits transactions to the ledger and reads it, with JSON. docs/developer/http.md shows the first steps, and docs/developer/app.md those of the app. \
    Every connection needs a client certificate. Status 200 means that the answer is final, also if it is a refusal. \
    After any other status, or without an answer, send the same transaction again with the same request id: it is \
    never done twice. Later versions add fields and enum values to answers: ignore what you do not know.";
const FEED_PAGE_DESCRIPTION: &str = "The next events of `Feed`, as one answer. It comes at once, also without events. Ask again with its \
    `next` as `from_index`: at once if that is not above `committed`, and otherwise after a pause.";
const PENDING: &str = "The transaction has made an application (event `application_made`), and no quota is set. The \
    donor's province funds or declines it: see GetApplication. In a forecast, this says nothing about the donor's balance.";

/// The comment of an element in a proto file, on one line.
fn comment(file: &FileDescriptor, path: &[i32]) -> String {
    let info = file.file_descriptor_proto().source_code_info.as_ref().expect("the descriptors have comments");
    let found = info.location.iter().find(|location| location.path == path);
    let text = found.and_then(|found| found.leading_comments.as_deref()).unwrap_or_default();
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The side that writes a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum MessageDirection {
    /// Clients. Their schemas are strict.
    Request,
    /// The ledger. Later versions may add fields and enum values.
    Answer,
}

/// All schemas that were referenced so far.
#[derive(Default)]
struct Schemas {
    messages: BTreeMap<(String, MessageDirection), MessageDescriptor>,
    enums: BTreeMap<(String, MessageDirection), EnumDescriptor>,
    /// The names of the messages and enums that clients send.
    sent: BTreeSet<String>,
    limits: FieldLimits,
}

impl Schemas {
    /// A schema's name. Code generators need it to be unique across both sides.
    fn name(&self, (name, side): &(String, MessageDirection)) -> String {
        let is_second = *side == MessageDirection::Answer && self.sent.contains(name);
        format!("{name}{}", if is_second { "Answer" } else { "" })
    }

    /// The schema of a field's value.
    fn value(&mut self, kind: &Kind, side: MessageDirection) -> Value {
        let key = match kind {
            Kind::Bool => return json!({"type": "boolean"}),
            Kind::Double => return json!({"type": "number"}),
            Kind::Int32 | Kind::Sint32 | Kind::Uint32 => return json!({"type": "integer"}),
            Kind::Uint64 => return json!({"type": "string", "pattern": "^[0-9]+$"}),
            Kind::Int64 | Kind::Sint64 => return json!({"type": "string", "pattern": "^-?[0-9]+$"}),
            Kind::String => return json!({"type": "string"}),
            Kind::Bytes => return json!({"type": "string", "contentEncoding": "base64"}),
            Kind::Message(time) if time.full_name() == "google.protobuf.Timestamp" => {
                return json!({"type": "string", "format": "date-time"});
            }
            // Untyped, to avoid a second schema per transaction type.
            Kind::Message(message) if side == MessageDirection::Answer && message.name() == "Transaction" => {
                return json!({"type": "object", "additionalProperties": true});
            }
            Kind::Enum(enumeration) => {
                let key = (enumeration.name().to_owned(), side);
                self.enums.insert(key.clone(), enumeration.clone());
                key
            }
            Kind::Message(message) => {
                let key = (message.name().to_owned(), side);
                if self.messages.insert(key.clone(), message.clone()).is_none() {
                    message.fields().for_each(|field| drop(self.value(&field.kind(), side)));
                }
                key
            }
            other => panic!("the API has no fields of kind {other:?} yet"),
        };
        json!({"$ref": format!("#/components/schemas/{}", self.name(&key))})
    }

    fn field_schema(&mut self, field: &FieldDescriptor, side: MessageDirection) -> Value {
        let mut value = self.value(&field.kind(), side);
        let mut limits = if side == MessageDirection::Request { self.limits.of(field) } else { Map::new() };
        if field.is_list() {
            extend(&mut value, limits.remove("items"));
            value = json!({"type": "array", "items": value});
        }
        extend(&mut value, Some(limits.into()));
        value["description"] = comment(&field.parent_message().parent_file(), field.path()).into();
        value
    }

    fn message(&mut self, message: &MessageDescriptor, side: MessageDirection) -> Value {
        let mut properties = Map::new();
        for field in message.fields() {
            properties.insert(field.name().into(), self.field_schema(&field, side));
            let has_texts = |enumeration: &EnumDescriptor| match enumeration.name() {
                "Reason" => true,
                "DeclineReason" => side == MessageDirection::Answer,
                _ => false,
            };
            if field.kind().as_enum().is_some_and(has_texts) && !field.is_list() {
                properties.insert("reason_text".into(), json!({"$ref": "#/components/schemas/ReasonText"}));
            }
        }
        let is_required = |field: &FieldDescriptor| match side {
            MessageDirection::Request => self.limits.is_required(field),
            // Older nodes do not send what was added later.
            MessageDirection::Answer => {
                !field.supports_presence() && is_published_as_required(message, field)
            }
        };
        let required: Vec<Value> =
            message.fields().filter(is_required).map(|field| field.name().into()).collect();
        let mut schema = json!({
            "type": "object", "description": comment(&message.parent_file(), message.path()), "properties": properties,
            "additionalProperties": side == MessageDirection::Answer,
        });
        // Generators of clients cannot cope with `oneOf` here.
        for choice in message.oneofs().filter(|choice| !choice.is_synthetic()) {
            let names: Vec<String> = choice.fields().map(|field| field.name().to_owned()).collect();
            schema["x-oneof"][choice.name()] = names.into();
            let text = comment(&message.parent_file(), choice.path());
            schema["description"] =
                format!("{} {text}", schema["description"].as_str().unwrap_or_default()).into();
        }
        if side == MessageDirection::Request && message.name() == "Caller" {
            extend(&mut schema, Some(json!({"minProperties": 1, "maxProperties": 1})));
        }
        if message.name() == "Consistency" {
            schema["maxProperties"] = 1.into();
        }
        if !required.is_empty() {
            schema["required"] = required.into();
        }
        schema
    }

    fn enum_schema(&self, enumeration: &EnumDescriptor, side: MessageDirection) -> Value {
        let accepted =
            self.limits.enum_values(enumeration.name()).filter(|_| side == MessageDirection::Request);
        let is_accepted = |variant: &str| match accepted {
            Some(words) => words.contains(variant),
            None => side == MessageDirection::Answer || !variant.ends_with("_UNSPECIFIED"),
        };
        let variants = || enumeration.values().filter(|variant| is_accepted(variant.name()));
        // `values` is sorted by number, and the comments explain each.
        let about = variants().map(|variant| {
            let text = comment(&enumeration.parent_file(), variant.path());
            format!("{}: {text}", variant.name())
        });
        let description = comment(&enumeration.parent_file(), enumeration.path());
        let more = if side == MessageDirection::Answer { " Later versions may add values." } else { "" };
        let pending =
            (enumeration.name() == "Outcome").then(|| format!("{}: {PENDING}", applications::PENDING));
        let about = about.chain(pending).collect::<Vec<_>>().join("\n");
        let mut schema = json!({"type": "string", "description": format!("{description}{more}\n\n{about}")});
        if side == MessageDirection::Request {
            schema["enum"] = variants().map(|variant| Value::from(variant.name())).collect();
        }
        schema
    }
}

fn extend(schema: &mut Value, more: Option<Value>) {
    let more = more.iter().filter_map(Value::as_object).flatten();
    more.for_each(|(name, value)| schema[name] = value.clone());
}

fn json_content(schema: &Value) -> Value {
    json!({"application/json": {"schema": schema}})
}

/// The parameters in the query: all plain fields that are not in the path, also those of inner messages.
fn collect_query_parameters(
    schemas: &mut Schemas,
    message: &MessageDescriptor,
    prefix: &str,
    path: &str,
    found: &mut Vec<Value>,
) {
    for field in message.fields().filter(|field| !field.is_list()) {
        let name = format!("{prefix}{}", field.name());
        let is_in_path = path.contains(&format!("{{{name}}}"));
        match field.kind() {
            Kind::Message(inner) if inner.fields().len() > 0 && prefix.is_empty() => {
                collect_query_parameters(schemas, &inner, &format!("{name}."), path, found);
            }
            kind => {
                let mut schema = match &kind {
                    Kind::Message(_) => json!({"type": "string", "maxLength": 0}),
                    kind => schemas.value(kind, MessageDirection::Request),
                };
                let limits = schemas.limits.of_parameter(&name);
                match limits.get("pattern").and_then(Value::as_str) {
                    Some(pattern) if kind == Kind::String => {
                        // An empty string means that the parameter is absent, except in the path or in a
                        // oneof.
                        let inner = pattern.trim_start_matches('^').trim_end_matches('$');
                        let is_needed = is_in_path || field.containing_oneof().is_some();
                        let pattern = if is_needed { pattern.into() } else { format!("^({inner})?$") };
                        extend(&mut schema, Some(limits.into()));
                        schema["pattern"] = pattern.into();
                    }
                    pattern if kind == Kind::Uint32 => {
                        extend(&mut schema, Some(json!({"minimum": 0, "maximum": u32::MAX})));
                        // A pattern comes from a similarly named string field.
                        extend(&mut schema, pattern.is_none().then(|| limits.clone().into()));
                    }
                    _ => {}
                }
                // The lists of a person's records have no default for `side`.
                let is_required = is_in_path || name == "side";
                found.push(json!({
                    "name": name, "in": if is_in_path { "path" } else { "query" }, "required": is_required,
                    "description": comment(&message.parent_file(), field.path()), "schema": schema,
                }));
            }
        }
    }
}

fn operation(schemas: &mut Schemas, path: &str, method: &MethodDescriptor, is_post: bool) -> Value {
    let single = method.input().get_field_by_name("transaction").filter(|_| is_post);
    let mut found = Vec::new();
    if !is_post {
        collect_query_parameters(schemas, &method.input(), "", path, &mut found);
    }
    let is_feed_page = path == FEED_PAGE_PATH;
    let is_second = path.contains("/areas/{area}/days") || path.contains("/areas/{area}/accounts");
    let mut id = format!("{}{}", method.name(), if is_second { "OfArea" } else { "" });
    let mut description = comment(&method.parent_service().parent_file(), method.path());
    if is_feed_page {
        id = "ListEvents".into();
        description = FEED_PAGE_DESCRIPTION.into();
    }
    found.extend(operations::headers(&id, method, &schemas.limits));
    // Tools differ in whether this schema is that of the stream or of an event, so it has no type.
    let events = |text: &str| json!({"text/event-stream": {"schema": {"description": text}}});
    let answer = match id.as_str() {
        "Watch" => events("Each event has an Entry as data, and its log index as id."),
        "Feed" => events("Each event has a FeedEvent as data, and its id as id."),
        _ => json_content(&schemas.value(&Kind::Message(method.output()), MessageDirection::Answer)),
    };
    let mut operation = json!({
        "operationId": id,
        "tags": [operations::tag(method)],
        "description": description,
        "parameters": found,
        "responses": {
            "200": {"description": "The answer.", "content": answer},
            "default": {"$ref": "#/components/responses/Error"},
        },
    });
    if is_post {
        let body = single.map_or_else(|| Kind::Message(method.input()), |field| field.kind());
        let content = json_content(&schemas.value(&body, MessageDirection::Request));
        operation["requestBody"] = json!({"required": true, "content": content});
    }
    operation
}

struct Route {
    path: String,
    method: MethodDescriptor,
    is_post: bool,
}

/// All routes, in the order in which the file has them, so that a change shows only what has changed. New
/// ones come last.
fn routes(file: &str) -> Vec<Route> {
    let gets = paths("get").into_iter().map(|(path, method)| Route { path, method, is_post: false });
    let posts = paths("post").into_iter().map(|(path, method)| Route { path, method, is_post: true });
    let feed_page = Route { path: FEED_PAGE_PATH.into(), method: feed_method(), is_post: false };
    let mut routes: Vec<Route> = gets.chain(posts).chain([feed_page]).collect();
    routes.sort_by_key(|Route { path, .. }| {
        file.find(&format!("\"{}\": {{", to_v2_path(path))).unwrap_or(usize::MAX)
    });
    routes
}

/// All schemas of what clients send, and the names that they take.
fn request_schemas(routes: &[Route]) -> Schemas {
    let mut schemas = Schemas { limits: FieldLimits::of_requests(), ..Schemas::default() };
    for Route { path, method, is_post } in routes {
        operation(&mut schemas, path, method, *is_post);
    }
    let names = schemas.messages.keys().chain(schemas.enums.keys());
    schemas.sent =
        names.filter(|(_, side)| *side == MessageDirection::Request).map(|(name, _)| name.clone()).collect();
    schemas
}

fn document(routes: &[Route]) -> Value {
    let mut schemas = request_schemas(routes);
    let mut paths = Map::new();
    for Route { path, method, is_post } in routes {
        let operation = operation(&mut schemas, path, method, *is_post);
        let http_method = if *is_post { "post" } else { "get" };
        paths.insert(to_v2_path(path), json!({http_method: operation}));
    }
    let text = json!({"type": "string"});
    let id = json!({"type": "object", "properties": {"request_id": text}, "required": ["request_id"], "additionalProperties": true});
    let responses = json!({
        "200": {"description": "The request id.", "content": json_content(&id)},
        "default": {"$ref": "#/components/responses/Error"},
    });
    paths.insert(
        to_v2_path(REQUEST_ID_PATH),
        json!({"get": {
            "operationId": "NewRequestId", "tags": ["Transactions"], "description": "Makes a new request id.",
            "parameters": [], "responses": responses,
        }}),
    );
    // No other schema references the data of server-sent events.
    for name in ["gongji.v1.Entry", "gongji.v1.FeedEvent"] {
        let data = super::json::POOL.get_message_by_name(name).expect("the message");
        schemas.value(&Kind::Message(data), MessageDirection::Answer);
    }
    let mut all = Map::new();
    for (key, message) in schemas.messages.clone() {
        all.insert(schemas.name(&key), schemas.message(&message, key.1));
    }
    for (key, enumeration) in &schemas.enums {
        all.insert(schemas.name(key), schemas.enum_schema(enumeration, key.1));
    }
    all.insert(
        "ReasonText".into(),
        json!({
            "type": "object", "description": "The texts of a reason, and what to do, in Chinese and English.",
            "properties": {"zh": text, "en": text, "hint_zh": text, "hint_en": text},
            "required": ["zh", "en", "hint_zh", "hint_en"], "additionalProperties": true,
        }),
    );
    all.insert("Error".into(), json!({
        "type": "object", "description": "An error, as AIP-193 describes it.",
        "properties": {
            "code": {"type": "integer", "description": "The HTTP status."},
            "status": {"type": "string", "description": "The name of the gRPC status."},
            "message": {"type": "string", "description": "The problem, for developers."},
            "reason": {"$ref": "#/components/schemas/Reason"},
            "reason_text": {"$ref": "#/components/schemas/ReasonText"},
            "details": {"type": "array", "items": {"type": "object", "additionalProperties": true}, "description": "google.rpc.ErrorInfo, and google.rpc.BadRequest for a wrong field."},
        },
        "required": ["code", "status", "message"], "additionalProperties": true,
    }));
    let result = json!({"$ref": "#/components/schemas/Result"});
    json!({
        "openapi": "3.1.0",
        "info": {"title": "gongji", "version": env!("CARGO_PKG_VERSION"), "description": DESCRIPTION, "license": {"name": "Apache-2.0", "identifier": "Apache-2.0"}},
        "security": [{"certificate": []}],
        "tags": operations::tags(),
        "paths": paths,
        "components": {
            "securitySchemes": {"certificate": {"type": "mutualTLS"}},
            "responses": {"Error": {
                "description": "There is no final answer. Send a transaction again with the same request id, unless the error names a mistake in it.",
                "content": json_content(&json!({
                    "type": "object", "required": ["error"], "additionalProperties": true,
                    "properties": {
                        "error": {"$ref": "#/components/schemas/Error"},
                        "header": {"$ref": "#/components/schemas/ReplyHeader"},
                        "result": result, "results": {"type": "array", "items": result},
                    },
                })),
            }},
            "schemas": all,
        },
    })
}

/// True if the checked-in `docs/openapi.json` marks this response field as required.
fn is_published_as_required(message: &MessageDescriptor, field: &FieldDescriptor) -> bool {
    static COMMITTED: std::sync::LazyLock<Value> =
        std::sync::LazyLock::new(|| serde_json::from_str(OPENAPI_DOCUMENT).expect("the description is JSON"));
    let required = COMMITTED["components"]["schemas"][message.name()]["required"].as_array();
    required.is_some_and(|required| required.contains(&field.name().into()))
}

#[test]
fn the_description_of_the_routes_is_current() {
    let mut found = fs::read_to_string(OPENAPI_FILE).expect("the description");
    let text = serde_json::to_string_pretty(&document(&routes(&found))).expect("JSON") + "\n";
    if env::var_os("UPDATE_GOLDENFILES").is_some() {
        fs::write(OPENAPI_FILE, &text).expect("written");
        found.clone_from(&text);
    }
    let differs = found.lines().zip(text.lines()).find(|(found, text)| found != text);
    assert!(
        found == text,
        "docs/openapi.json is old: {differs:?}\nUPDATE_GOLDENFILES=1 cargo test --workspace --lib openapi writes it"
    );
    assert!(found.contains(Reason::BalanceExceeded.as_str_name()), "no schemas");
    for header in super::call::METADATA_HEADERS
        .into_iter()
        .chain([super::IDEMPOTENCY_KEY_HEADER, super::LAST_EVENT_ID_HEADER])
    {
        assert!(
            found.to_lowercase().contains(&format!("\"name\": \"{header}\"")),
            "no operation has {header}"
        );
    }
}

#[test]
fn a_required_enum_offers_no_value_that_means_none() {
    let document = document(&routes(""));
    let schemas = document["components"]["schemas"].as_object().expect("the schemas");
    let mut required = Vec::new();
    for (name, schema) in schemas {
        for field in schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str) {
            required.push((format!("{name}.{field}"), &schema["properties"][field]));
        }
    }
    for (path, methods) in document["paths"].as_object().expect("the paths") {
        let parameters = methods["get"]["parameters"].as_array().into_iter().flatten();
        let needed = parameters.filter(|parameter| parameter["required"] == true);
        required.extend(needed.map(|parameter| (path.clone(), &parameter["schema"])));
    }
    let enums = required.iter().filter_map(|(place, schema)| {
        let name = schema["$ref"].as_str()?.rsplit('/').next()?;
        Some((place.as_str(), schemas[name]["enum"].as_array()?))
    });
    let enums: Vec<_> = enums.collect();
    // Another transaction has the same enum in an optional field.
    assert!(enums.iter().any(|(place, _)| *place == "PayPremium.premium"));
    for (place, values) in enums {
        let means_none = |value: &str| value.ends_with("_UNSPECIFIED");
        assert!(!values.iter().filter_map(Value::as_str).any(means_none), "{place} offers {values:?}");
    }
}
