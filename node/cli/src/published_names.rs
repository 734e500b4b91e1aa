//! The names that people and scripts rely on, for the list of published names: commands, exit codes,
//! settings, paths of HTTP, and fields of files.

use crate::cli_error::Exit;
use crate::config::keys::{KEYS, ValueKind};
use clap::ValueEnum;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

/// The dotted field names in JSON objects, except those inside API messages, which have their own list.
pub fn fields(objects: impl IntoIterator<Item = Value>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for object in objects {
        for (name, value) in object.as_object().into_iter().flatten() {
            if !["transaction", "possible"].contains(&name.as_str()) {
                names.extend(fields([value.clone()]).iter().map(|inner| format!("{name}.{inner}")));
            }
            names.insert(name.clone());
        }
    }
    names
}

#[test]
fn commands_and_exit_codes_are_published() {
    let mut names = published::command_line(crate::cli::command());
    let codes = Exit::value_variants().iter().map(|exit| format!("exit code {} {exit:?}", exit.code()));
    names.extend(codes.chain([format!("exit code {} ReaderGone", crate::BROKEN_PIPE_EXIT_CODE)]));
    published::check("commands", names);
}

/// The keys of a table in the gateway's settings, taken from the error message for an unknown key.
fn gateway_keys(table: &str, prefix: &str) -> Vec<String> {
    let text = format!("{table}\nno_such_key = 0");
    let error = toml::from_str::<gateway::Settings>(&text).expect_err("no such key").to_string();
    let keys = error.split(", expected").nth(1).unwrap_or_else(|| panic!("{error}"));
    keys.split('`').skip(1).step_by(2).map(|key| format!("gateway {prefix}{key}")).collect()
}

/// The keys of a table in the desk's settings, in the same way.
fn desk_keys(table: &str) -> Vec<String> {
    let (header, prefix) =
        if table.is_empty() { Default::default() } else { (format!("[{table}]"), format!("{table}.")) };
    let error = desk::Settings::parse(&format!("{header}\nzzz = 0")).expect_err("no such key").summary();
    let keys = error.split("the keys are ").nth(1).unwrap_or_else(|| panic!("{error}"));
    keys.split(", ").map(|key| format!("desk {prefix}{key}")).collect()
}

#[test]
fn settings_are_published() {
    let mut names = [
        gateway_keys("", ""),
        gateway_keys("[monitor]", "monitor."),
        gateway_keys("[log]", "log."),
        gateway_keys("[institution.CODE]", "institution.CODE."),
    ]
    .concat();
    names.extend(
        ["", "certificates", "proxy", "monitor", "log", "staff.LOGIN"].into_iter().flat_map(desk_keys),
    );
    for key in KEYS {
        names.push(format!("node {} {}", key.name, key.kind.placeholder()));
        names.push(format!("variable {}", key.variable()));
        if let ValueKind::Choice(words) = key.kind {
            names.extend(words.iter().map(|word| format!("node {} {word}", key.name)));
        }
    }
    published::check("settings", names);
}

fn read(path: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

#[test]
fn paths_and_fields_of_http_are_published() {
    let document: Value = serde_json::from_str(&read("../../docs/openapi.json")).expect("JSON");
    let keys = |object: &Value| -> Vec<String> {
        object.as_object().into_iter().flatten().map(|(key, _)| key.clone()).collect()
    };
    let mut names = Vec::new();
    for path in keys(&document["paths"]) {
        for method in keys(&document["paths"][&path]) {
            let operation = &document["paths"][&path][&method];
            let call = format!("{} {path}", method.to_uppercase());
            let parameters = operation["parameters"].as_array().into_iter().flatten();
            let text = |value: &Value| value.as_str().expect("a text").to_owned();
            names.extend(
                parameters.map(|parameter| {
                    format!("{call} {} {}", text(&parameter["in"]), text(&parameter["name"]))
                }),
            );
            names.push(format!("{call} is {}", text(&operation["operationId"])));
        }
    }
    // A node serves each of these paths below `/v1`, too.
    let first_version: Vec<String> = names.iter().map(|name| name.replacen(" /v2/", " /v1/", 1)).collect();
    names.extend(first_version);
    let schemas = &document["components"]["schemas"];
    for schema in keys(schemas) {
        names.extend(keys(&schemas[&schema]["properties"]).iter().map(|field| format!("{schema}.{field}")));
    }
    published::check("http", names);
}

#[test]
fn columns_of_statements_are_published() {
    let mut names = Vec::new();
    for page in ["check", "details", "provinces", "summary"] {
        let text = read(&format!("../../client/statement/src/golden/gongji-2026-10-32-{page}.csv"));
        let headings = text.trim_start_matches('\u{feff}').lines().next().expect("headings").split(',');
        names.extend(
            (1..)
                .zip(headings)
                .map(|(number, heading)| format!("{page}.csv {number:02} {}", heading.trim_matches('"'))),
        );
    }
    let book = read("../../client/statement/src/golden/gongji-2026-10-32-workbook.txt");
    for sheet in book.split("# ").skip(1) {
        let mut lines = sheet.lines();
        let name = lines.next().expect("a name");
        let headings = lines.nth(2).expect("headings").split(" | ").filter(|heading| !heading.is_empty());
        names.extend(headings.map(|heading| format!("workbook {name} {heading}")));
    }
    published::check("statements", names);
}
