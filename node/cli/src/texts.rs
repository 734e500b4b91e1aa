//! Tests that every text of `gongji` and `gongji-bridge` has a Chinese translation, and that no translation
//! is unused.

use crate::cli;
use crate::config::keys::KEYS;
use clap::Command;
use node::host::cause;
use node::wire::json::POOL;
use program::i18n::{PARTS, chinese, in_chinese};
use prost_reflect::{Kind, MessageDescriptor};
use proto::template::{literals, placeholders};
use proto::v1::Reason;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The messages that `query`, `verify`, `reconcile` and `feed` print field by field.
const PRINTED_MESSAGE_TYPES: &str = "Person Balances Relation Payment Grant Institution Policy PolicyVersion Province Area TariffVersion Calendar \
    Offer Application Booking Hold RefundRecord Case Period Fund Obligation ClearingLine ProvincePosition Result Decision ReconcileRow \
    FeedEvent Spendable AidPart Restore PersonKeys BillRecord BillRow RelationMoney Disbursement";
/// The sections of the catalogue whose texts do not appear verbatim in the workspace's sources.
const EXTERNAL_CATALOGUE_PARTS: [&str; 3] = ["clap", "system", "values"];
/// Shell commands begin with these, and are not translated.
const COMMAND_PREFIXES: &str = "gongji systemctl sudo openssl chronyc getent mkdir fuser chmod ping dmesg iostat df ls ss cp cat head ulimit";

fn workspace() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The non-test sources of the workspace crates whose manifest satisfies `is_wanted`.
fn sources_of_crates(is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
    let manifest =
        |folder: &str| fs::read_to_string(workspace().join(folder).join("Cargo.toml")).expect("a manifest");
    let root: toml::Table = toml::from_str(&manifest("")).expect("TOML");
    let members =
        root["workspace"]["members"].as_array().expect("a list").iter().filter_map(toml::Value::as_str);
    let members = members.filter(|member| !member.starts_with("tests") && is_wanted(&manifest(member)));
    members.flat_map(|member| sources(&format!("{member}/src"))).collect()
}

/// The sources of all crates that write texts for people.
fn translated_sources() -> Vec<String> {
    sources_of_crates(has_translations)
}

fn has_translations(manifest: &str) -> bool {
    manifest.contains("\nprogram = ") || manifest.contains("name = \"program\"")
}

/// All Rust files of a folder of the workspace, without their tests.
fn sources(folder: &str) -> Vec<String> {
    sources_without(folder, &["tests", "texts"])
}

/// All Rust files of a folder, without the files and folders that have one of these names.
fn sources_without(folder: &str, names: &[&str]) -> Vec<String> {
    let root = workspace();
    let mut texts = Vec::new();
    let mut folders = vec![root.join(folder)];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder").map(|entry| entry.expect("an entry").path()) {
            if entry.file_stem().is_some_and(|stem| names.iter().any(|name| stem == *name)) {
                continue;
            }
            if entry.is_dir() {
                folders.push(entry);
            } else if entry.extension().is_some_and(|ending| ending == "rs") {
                let text = fs::read_to_string(&entry).expect("a source");
                texts.push(text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default().to_owned());
            }
        }
    }
    texts
}

/// Parses the Rust string literal at the start of `text`.
fn leading_string(text: &str) -> Option<String> {
    let mut letters = text.trim_start().strip_prefix('"')?.chars().peekable();
    let mut found = String::new();
    loop {
        match letters.next()? {
            '"' => return Some(found),
            '\\' => match letters.next()? {
                'n' => found.push('\n'),
                '\n' => while letters.next_if(|letter| letter.is_whitespace()).is_some() {},
                letter => found.push(letter),
            },
            letter => found.push(letter),
        }
    }
}

/// The arguments of a call after the first. `call` begins just after the opening parenthesis.
fn call_arguments(call: &str) -> Vec<&str> {
    let mut found = Vec::new();
    let mut start = 0;
    let mut depth = 0;
    let mut quoted = false;
    for (offset, letter) in call.char_indices() {
        match letter {
            '"' if !call[..offset].ends_with('\\') => quoted = !quoted,
            _ if quoted => {}
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' if depth > 0 => depth -= 1,
            ',' | ')' if depth == 0 => {
                found.push(call[start..offset].trim());
                start = offset + 1;
                if letter == ')' {
                    break;
                }
            }
            _ => {}
        }
    }
    found.into_iter().skip(1).filter(|value| !value.is_empty()).collect()
}

/// The templates of all `tr!` and `text!` calls. Asserts that each call's arguments match its
/// placeholders, in order.
fn templates() -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for text in sources_of_crates(|_| true) {
        let marks = text.match_indices("tr!(").chain(text.match_indices("text!("));
        let marks = marks.filter(|(offset, _)| !text[..*offset].ends_with(char::is_alphabetic));
        for call in marks.map(|(offset, mark)| &text[offset + mark.len()..]) {
            let Some(template) = leading_string(call) else { continue };
            let names: Vec<&str> = placeholders(&template).map(|placeholder| placeholder.name).collect();
            let values = call_arguments(call);
            let is_in_place = |(name, value): (&&str, &&str)| name == value || !names.contains(value);
            let fit = names.len() == values.len() && names.iter().zip(&values).all(is_in_place);
            assert!(fit, "{template:?} needs one value for each pair of braces, in their order: {values:?}");
            let has_known_formats =
                placeholders(&template).all(|placeholder| ["", "?", ".1"].contains(&placeholder.format));
            assert!(has_known_formats, "{template:?}: no such format");
            found.insert(template);
        }
    }
    found
}

/// The headings of tables, which are arrays of strings.
fn headings() -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    for text in translated_sources() {
        for mark in ["show::table(&[", "headings = [", "pub const AMOUNT_COLUMNS: [&str; 4] = ["] {
            for list in text.split(mark).skip(1).filter_map(|rest| rest.split(']').next()) {
                found.extend(
                    list.split(',')
                        .filter_map(leading_string)
                        .filter(|head| head.chars().any(char::is_alphabetic)),
                );
            }
        }
    }
    found
}

/// The texts of a command and of all commands below it.
fn collect_help_texts(command: &Command, found: &mut BTreeSet<String>) {
    let texts = [
        command.get_about(),
        command.get_long_about(),
        command.get_after_help(),
        command.get_after_long_help(),
    ];
    let arguments = command.get_arguments().filter(|argument| !argument.is_hide_set());
    let texts =
        texts.into_iter().chain(arguments.map(clap::Arg::get_help)).flatten().map(ToString::to_string);
    // Skip the help of settings, to which the default and the variable are appended. `KEYS` has the bare
    // text.
    found.extend(texts.filter(|text| !KEYS.iter().any(|key| text.starts_with(key.help))));
    command.get_subcommands().for_each(|command| collect_help_texts(command, found));
}

/// The help of `gongji-bridge`: the doc comments of its arguments.
fn bridge_help() -> impl Iterator<Item = String> {
    let source = include_str!("../../../client/bridge/src/arguments.rs");
    source.lines().filter_map(|line| line.trim_start().strip_prefix("/// ")).map(str::to_owned)
}

/// The names of all fields of [`PRINTED_MESSAGE_TYPES`], and those values of their enumerations that are no
/// reasons.
fn fields() -> BTreeSet<String> {
    let message = |name: &str| POOL.get_message_by_name(&format!("gongji.v1.{name}")).expect("a message");
    let mut open: Vec<MessageDescriptor> = PRINTED_MESSAGE_TYPES.split(' ').map(message).collect();
    let mut seen = BTreeSet::new();
    let mut names = BTreeSet::new();
    let mut values = BTreeSet::new();
    while let Some(message) = open.pop() {
        // A `Text` is translated, and never printed field by field.
        let is_printed = message.full_name().starts_with("gongji.") && message.name() != "Text";
        if !seen.insert(message.full_name().to_owned()) || !is_printed {
            continue;
        }
        for field in message.fields() {
            names.insert(field.name().to_owned());
            match field.kind() {
                Kind::Message(inner) => open.push(inner),
                Kind::Enum(inner) => values.extend(inner.values().map(|value| value.name().to_owned())),
                _ => {}
            }
        }
    }
    values.retain(|value| !value.ends_with("_UNSPECIFIED") && Reason::from_str_name(value).is_none());
    names.extend(values);
    names
}

/// Replaces each placeholder with `{}`, for comparisons.
fn strip_placeholder_names(text: &str) -> String {
    literals(text).collect::<Vec<_>>().join("{}")
}

#[test]
fn every_text_has_its_chinese_and_the_catalogue_has_no_other() {
    let mut wanted = templates();
    collect_help_texts(&cli::command(), &mut wanted);
    wanted.extend(bridge_help());
    wanted.extend(KEYS.iter().map(|key| key.help.to_owned()));
    wanted.extend(headings());
    wanted.extend(cause::ALL.iter().map(|cause| cause.hint.to_owned()).filter(|hint| hint.contains('{')));
    wanted.extend(fields());
    let missing: Vec<String> = wanted
        .iter()
        .filter(|text| !PARTS.values().any(|texts| texts.contains_key(*text)))
        .map(|text| format!("{text:?} = \"\""))
        .collect();
    assert!(
        missing.is_empty(),
        "client/program/src/i18n/zh.toml lacks these, and the protos those that are names of fields:\n{}",
        missing.join("\n")
    );

    // A text without values may be any string in the source. One with values must be a template.
    let sources = sources_of_crates(|_| true);
    let strings = sources.iter().flat_map(|text| {
        text.match_indices('"').filter_map(move |(offset, _)| leading_string(&text[offset..]))
    });
    let has_values = |text: &str| placeholders(text).any(|placeholder| placeholder.name != "…");
    wanted.extend(strings.filter(|text| !has_values(text)));
    let ours = PARTS.iter().filter(|(part, _)| !EXTERNAL_CATALOGUE_PARTS.contains(&part.as_str()));
    let mut unused: Vec<String> = ours.flat_map(|(_, texts)| texts.keys().cloned()).collect();
    unused.retain(|english| !wanted.contains(english));
    assert!(
        unused.is_empty(),
        "client/program/src/i18n/zh.toml has texts that nobody uses:\n{}",
        unused.join("\n")
    );
}

/// Fills each placeholder of a template with a sample value.
fn with_sample_values(text: &str) -> String {
    strip_placeholder_names(text).replace("{}", "X7")
}

/// True for a letter of a Chinese text.
fn is_chinese(letter: char) -> bool {
    letter >= '\u{3000}'
}

/// True for English words that are no command.
fn is_english(text: &str) -> bool {
    program::i18n::is_english(text)
        && !COMMAND_PREFIXES.split(' ').any(|program| text.trim().split(' ').next() == Some(program))
}

/// True if a Chinese text has English words that are no command, no name and no value.
fn has_english_in_chinese(text: &str) -> bool {
    let is_end = |letter: char| is_chinese(letter) || ";“”|".contains(letter);
    text.contains(is_chinese) && text.split(is_end).any(is_english)
}

#[test]
fn no_english_stands_inside_a_chinese_sentence() {
    assert!(
        has_english_in_chinese("第 2 行 of the file") && !has_english_in_chinese("运行 gongji cert show")
    );
    let catalogue = PARTS.iter().filter(|(part, _)| *part != "api").flat_map(|(_, texts)| texts.values());
    let mixed: Vec<String> = catalogue
        .map(|chinese| strip_placeholder_names(chinese))
        .filter(|text| has_english_in_chinese(text))
        .collect();
    assert!(mixed.is_empty(), "{}", mixed.join("\n"));
}

/// Parses the handbook's glossary: each preferred term, with the synonyms to avoid.
fn parse_glossary(handbook: &str) -> Vec<(&str, Vec<&str>)> {
    let rows = handbook.lines().filter(|line| line.starts_with('|')).skip(2);
    let cells = rows.map(|row| row.split('|').map(str::trim).collect::<Vec<_>>());
    cells.map(|cells| (cells[1], cells[3].split('，').filter(|word| !word.is_empty()).collect())).collect()
}

#[test]
fn one_thing_has_one_word() {
    let root = workspace();
    let read = |path: &Path| fs::read_to_string(root.join(path)).expect("a text");
    let handbook = read(Path::new("docs/zh/README.md"));
    let (_, list) = handbook.split_once("## 用语").expect("the list of terms");
    let mut texts = vec![read(Path::new("README.zh.md"))];
    let others = "docs docs/zh proto/gongji/v1 client/web client/web/desk node/src/console \
        node/cli/src/demo/page client/program/src/i18n";
    let readers = "alternatives auditor developer operator province reference rules staff".split(' ');
    let manual = readers.flat_map(|reader| [format!("docs/{reader}"), format!("docs/zh/{reader}")]);
    for folder in others.split(' ').map(String::from).chain(manual) {
        let files =
            fs::read_dir(root.join(folder)).expect("a folder").map(|file| file.expect("a file").path());
        // `target.js` is exempt, because the search must accept synonyms.
        let files = files.filter(|file| file.is_file() && !file.ends_with("target.js"));
        texts.extend(files.map(|file| read(&file).replace(list, "")));
    }
    // Exempt are the headings accepted in imported files, and the gateway, which uses the national
    // interface's terms.
    let sources =
        sources_of_crates(|manifest| has_translations(manifest) && !manifest.contains("name = \"gateway\""));
    texts.extend(sources.into_iter().filter(|text| !text.contains("\nkinds! {")));
    let terms = parse_glossary(list);
    let mut found = Vec::new();
    assert!(terms.iter().any(|(_, others)| !others.is_empty()));
    for (known, others) in terms {
        for other in others {
            let lines = texts.iter().flat_map(|text| text.lines()).filter(|line| line.contains(other));
            found.extend(lines.map(|line| format!("{other} is {known}: {line}")));
        }
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn every_error_can_be_shown_in_chinese() {
    // Each of these precedes a user-facing string, which may be wrapped in `format!`.
    let marks = [
        "CliError::usage(",
        "Exit::Usage, ",
        "Exit::NotFound, ",
        "Exit::Refused, ",
        "Exit::WrongState, ",
        "database_error(",
        ".because(",
        ".next(",
        "eprintln!(",
        "MarkState::Refused(",
    ];
    let mut english = BTreeSet::new();
    for text in translated_sources() {
        let arguments = marks.iter().flat_map(|mark| text.split(mark).skip(1));
        let arguments = arguments.map(|rest| rest.trim_start().strip_prefix("format!(").unwrap_or(rest));
        english.extend(
            arguments
                .filter_map(leading_string)
                .map(|text| with_sample_values(&text))
                .filter(|text| is_english(text)),
        );
    }
    assert!(english.is_empty(), "use tr! for these:\n{}", english.into_iter().collect::<Vec<_>>().join("\n"));
}

#[test]
fn every_problem_of_a_field_can_be_shown_in_chinese() {
    // Every field error begins with one of these words.
    let beginnings = ["is ", "has ", "does ", "looks ", "must ", "names ", "needs "];
    let mut problems = BTreeSet::new();
    for text in sources("node/wire/src") {
        let strings = text.match_indices('"').filter_map(|(offset, _)| leading_string(&text[offset..]));
        problems
            .extend(strings.filter(|text| beginnings.iter().any(|beginning| text.starts_with(beginning))));
    }
    assert!(problems.len() > 30, "{problems:?}");
    problems.retain(|text| in_chinese(|| chinese(text)).is_none());
    assert!(problems.is_empty(), "client/program/src/i18n/zh.toml lacks these: {problems:#?}");
}

#[test]
fn every_message_of_a_node_can_be_shown_in_chinese() {
    let mut messages = BTreeSet::new();
    // This program never sees the messages of the REST API or the peer API.
    for text in sources_without("node/src/service", &["tests", "rest", "peer"]) {
        let given =
            text.split("status::status(").skip(1).filter_map(|call| call_arguments(call).first().copied());
        let arguments =
            given.chain(text.split("let message = ").skip(1)).chain(text.split("let text = ").skip(1));
        let arguments = arguments.map(|rest| rest.trim_start_matches('&'));
        let arguments =
            arguments.map(|rest| rest.trim_start_matches("format!(").trim_start_matches("text!("));
        messages.extend(arguments.filter_map(leading_string).filter(|text| is_english(text)));
    }
    assert!(messages.len() > 15, "{messages:?}");
    messages.retain(|text| in_chinese(|| chinese(text)).is_none());
    assert!(
        messages.is_empty(),
        "the part [message] of client/program/src/i18n/zh.toml lacks these: {messages:#?}"
    );
}

#[test]
fn chinese_has_the_values_of_its_english() {
    let mut seen = BTreeSet::new();
    for (english, chinese) in PARTS.values().flatten() {
        assert!(seen.insert(english), "{english:?} stands twice");
        let names = |text| {
            let mut names: Vec<&str> = placeholders(text).map(|placeholder| placeholder.name).collect();
            names.sort_unstable();
            names
        };
        // In a text without `{`, braces are ordinary characters.
        assert!(!english.contains('{') || names(english) == names(chinese), "{english:?}: {chinese:?}");
        assert!(!chinese.is_empty(), "{english:?}");
        let mut formats = placeholders(chinese).map(|placeholder| placeholder.format);
        assert!(formats.all(|format| ["", "mixed", "clap"].contains(&format)), "{chinese:?}: no such format");
    }
}

#[test]
fn the_console_has_the_same_words_for_values() {
    let console = include_str!("../../../client/web/zh.js");
    for (value, word) in &PARTS["values"] {
        let (_, name) = value.rsplit_once('_').expect("a prefix");
        assert!(console.contains(&format!("{name}: '{word}'")), "{value}");
    }
}
