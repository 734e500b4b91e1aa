//! Random requests for everything in the node's own description, `/openapi.json`. No answer is an internal
//! error, and each has the form that the description promises.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, populate, propose, yuan};
use crate::http::{Http, read};
use crate::single_node::SingleNode;
use client::Caller;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// About ten seconds.
const REQUESTS: usize = 10_000;
/// The media type of the answers that are described.
const DESCRIBED: &str = "application/json";
/// Numbers that `gongji.v1` allows for an answer without a decision.
const BUSY: [u16; 2] = [503, 504];

/// The description of the API, and values that its answers had.
struct Api {
    document: Value,
    rng: StdRng,
    /// Texts by the names of their fields.
    known: BTreeMap<String, Vec<String>>,
}

impl Api {
    /// Follows a reference inside the description.
    fn schema<'a>(&'a self, schema: &'a Value) -> &'a Value {
        let path = schema["$ref"].as_str().and_then(|path| path.strip_prefix('#'));
        path.map_or(schema, |path| self.document.pointer(path).unwrap_or_else(|| panic!("no {path}")))
    }

    /// A value that fits a schema, or sometimes not.
    fn value(&mut self, name: &str, schema: &Value, depth: usize) -> Value {
        let schema = self.schema(schema).clone();
        if self.rng.random_bool(0.02) {
            let wrong = [
                json!(null),
                json!(-1),
                json!("x"),
                json!([]),
                json!({"x": 1}),
                json!("\u{0}共济"),
                json!(1e300),
            ];
            return wrong.choose(&mut self.rng).expect("one of them").clone();
        }
        if let Some(variants) = schema["enum"].as_array() {
            return variants.choose(&mut self.rng).expect("an enum has values").clone();
        }
        match schema["type"].as_str() {
            Some("boolean") => self.rng.random_bool(0.5).into(),
            Some("integer") => [0, 1, 12, 2026, u32::MAX].choose(&mut self.rng).copied().into(),
            Some("array") if depth < 6 => {
                let count = self.rng.random_range(0..3);
                (0..count).map(|_| self.value(name, &schema["items"], depth + 1)).collect()
            }
            Some("array") => json!([]),
            Some("object") => self.object(&schema, depth).into(),
            _ if schema["format"] == "date-time" => "2026-12-31T16:00:00Z".into(),
            _ if schema["contentEncoding"] == "base64" => "AAEC".into(),
            _ if schema["pattern"].as_str().is_some_and(|text| text.ends_with("[0-9]+$")) => {
                self.rng.random_range(0..9_u64).to_string().into()
            }
            _ => self.text(name).into(),
        }
    }

    fn object(&mut self, schema: &Value, depth: usize) -> Map<String, Value> {
        let choices = schema["x-oneof"].as_object().into_iter().flat_map(Map::values);
        let choices: Vec<Vec<Value>> = choices.filter_map(Value::as_array).cloned().collect();
        let chosen: Vec<Value> =
            choices.iter().filter_map(|names| names.choose(&mut self.rng).cloned()).collect();
        let mut object = Map::new();
        for (name, schema) in schema["properties"].as_object().into_iter().flatten() {
            let name = name.as_str();
            let is_chosen = match choices.iter().any(|names| names.iter().any(|other| other == name)) {
                true => chosen.iter().any(|other| other == name),
                false => name != "signature" && name != "seal" && self.rng.random_bool(0.9),
            };
            if is_chosen && depth < 8 {
                object.insert(name.into(), self.value(name, schema, depth + 1));
            }
        }
        object
    }

    /// A text that a field with this name may have.
    fn text(&mut self, name: &str) -> String {
        let known = self.known.get(name.rsplit('.').next().unwrap_or(name));
        if let Some(known) = known.filter(|_| self.rng.random_bool(0.9)) {
            return known.choose(&mut self.rng).expect("no list is empty").clone();
        }
        ["", "1-0", "12.30", "2026-12", "2026-12-22", "32", SUZHOU, DAUGHTER, "a/b?c=%&共"]
            .choose(&mut self.rng)
            .map_or_else(String::new, |text| (*text).to_owned())
    }

    /// Remembers the texts in an answer, for later requests.
    fn learn(&mut self, name: &str, value: &Value) {
        match value {
            Value::Object(fields) => fields.iter().for_each(|(name, value)| self.learn(name, value)),
            Value::Array(values) => values.iter().for_each(|value| self.learn(name, value)),
            Value::String(text) if !text.is_empty() && text.len() < 100 => {
                let known = self.known.entry(name.to_owned()).or_default();
                if known.len() < 50 && !known.contains(text) {
                    known.push(text.clone());
                }
            }
            _ => {}
        }
    }

    /// Checks that a value fits a schema.
    fn check(&self, schema: &Value, value: &Value) -> Result<(), String> {
        let schema = self.schema(schema);
        let fits = match schema["type"].as_str() {
            Some("object") => value.is_object(),
            Some("array") => value.is_array(),
            Some("string") => value.is_string(),
            Some("boolean") => value.is_boolean(),
            Some("integer") => value.is_u64() || value.is_i64(),
            Some("number") => value.is_number(),
            other => return Err(format!("a schema of type {other:?}")),
        };
        let variants = schema["enum"].as_array();
        if !fits || variants.is_some_and(|variants| !variants.contains(value)) {
            return Err(format!("{value} is no {}", schema["type"]));
        }
        for (name, value) in value.as_object().into_iter().flatten() {
            match schema["properties"].get(name) {
                Some(schema) => self.check(schema, value).map_err(|error| format!("{name}: {error}"))?,
                // The details of errors have the forms of others.
                None if schema.get("properties").is_none() => {}
                None => return Err(format!("{name} is not described")),
            }
        }
        let mut required = schema["required"].as_array().into_iter().flatten();
        if let Some(name) = required.find(|name| value.get(name.as_str().unwrap_or_default()).is_none()) {
            return Err(format!("{name} is missing"));
        }
        value.as_array().into_iter().flatten().try_for_each(|value| self.check(&schema["items"], value))
    }
}

/// Writes a text so that it can stand in an address.
fn escaped(text: &str) -> String {
    percent_encoding::utf8_percent_encode(text, percent_encoding::NON_ALPHANUMERIC).to_string()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn fuzz_http() {
    let seed =
        std::env::var("FUZZ_SEED").map_or_else(|_| fuzz::test_seed(), |seed| seed.parse().expect("a number"));
    println!("replay: FUZZ_SEED={seed} cargo test --workspace --test in_process fuzz_http");
    let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
    let cluster = SingleNode::formed(dir.path()).await;
    populate(&cluster, yuan("500.00")).await;
    propose(&cluster).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("98.60"))).await;
    let payment = paid.settled().expect("a settlement").payment.clone();
    let refund = cluster.done(hospital.refund(&payment)).await;
    let hold = cluster.done(hospital.authorise_spend(FATHER, HOSPITAL, yuan("1.00"))).await;
    let hold = hold.authorised().expect("a hold").hold.clone();
    let mut http = Http::of(&cluster.node).await;
    let document = http.get("/openapi.json").await.1;
    let mut api =
        Api { document: document.clone(), rng: StdRng::seed_from_u64(seed), known: BTreeMap::new() };
    api.learn(
        "",
        &json!({
            "person": [DAUGHTER, FATHER], "donor": DAUGHTER, "beneficiary": FATHER, "institution": HOSPITAL,
            "payment": payment, "refund": format!("{}-{}", refund.index, refund.place), "hold": hold,
        }),
    );
    let paths = document["paths"].as_object().expect("paths");
    let mut tried = BTreeSet::new();
    let mut answered = BTreeSet::new();
    for number in 0..REQUESTS {
        let (path, methods) = paths.iter().nth(api.rng.random_range(0..paths.len())).expect("a path");
        let (method, operation) =
            methods.as_object().and_then(|methods| methods.iter().next()).expect("a method");
        let mut address = path.clone();
        let mut query = String::new();
        for parameter in operation["parameters"].as_array().expect("a list") {
            let name = parameter["name"].as_str().expect("a name");
            let value = api.value(name, &parameter["schema"], 0);
            let text = escaped(&value.as_str().map_or_else(|| value.to_string(), str::to_owned));
            match parameter["in"].as_str() {
                Some("path") => address = address.replace(&format!("{{{name}}}"), &text),
                Some("query") if api.rng.random_bool(0.1) => query += &format!("&{name}={text}"),
                _ => {}
            }
        }
        let mut body = String::new();
        if method == "post" {
            let mut value =
                api.value("", &operation["requestBody"]["content"]["application/json"]["schema"], 0);
            if value.is_object() && api.rng.random_bool(0.9) {
                value["request_id"] = http.get("/v1/request-id").await.1["request_id"].take();
            }
            body = value.to_string();
            if api.rng.random_bool(0.02) {
                body.truncate((0..body.len() / 2).rev().find(|end| body.is_char_boundary(*end)).unwrap_or(0));
            }
        }
        let address = format!("{address}?{}", query.trim_start_matches('&'));
        let request = format!("{method} {address} {body}");
        let response = http.request(&method.to_uppercase(), &address, &[], body).await;
        let code = response.status().as_u16();
        tried.insert(path);
        if response.headers()["content-type"] == "text/event-stream" {
            // It would never end.
            http = Http::of(&cluster.node).await;
            answered.insert(path);
            continue;
        }
        let body_json = read(response).await.1;
        assert!(code < 500 || BUSY.contains(&code), "request {number}: {request}\n{code} {body_json}");
        let described = match code {
            200 => &operation["responses"]["200"],
            _ => api.schema(&operation["responses"]["default"]),
        };
        let fits = api.check(&described["content"][DESCRIBED]["schema"], &body_json);
        assert_eq!(fits, Ok(()), "request {number}: {request}\n{code} {body_json}");
        if code == 200 {
            answered.insert(path);
            api.learn("", &body_json);
        }
    }
    assert_eq!(tried.len(), paths.len(), "all paths");
    let silent: Vec<_> = tried.difference(&answered).collect();
    println!("only errors from {silent:?}");
    assert!(silent.len() < paths.len() / 3, "{silent:?}");
    cluster.node.shutdown().await;
}
