//! Checks the project's rules for its source code. Each test is named after its rule.

mod imports;
mod outcomes;
mod scripts;

use imports::Module;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("the tests lie in the workspace")
        .to_path_buf()
}

/// All files with this extension below a folder of the workspace.
fn files(folder: &str, ending: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut folders = vec![root().join(folder)];
    while let Some(folder) = folders.pop() {
        for entry in
            fs::read_dir(&folder).unwrap_or_else(|problem| panic!("read {}: {problem}", folder.display()))
        {
            let path = entry.expect("a folder's entry").path();
            if path.is_dir() {
                if !path.ends_with("target") {
                    folders.push(path);
                }
            } else if path.extension().is_some_and(|found| found == ending) {
                found.push(path);
            }
        }
    }
    assert!(!found.is_empty(), "no .{ending} files under {folder}: has the layout changed?");
    found
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|problem| panic!("read {}: {problem}", path.display()))
}

/// A line of code without its comment.
fn code(line: &str) -> &str {
    line.split("//").next().unwrap_or_default()
}

/// Source files of the node and of its program whose code contains a word.
fn sources_naming(word: &str) -> Vec<String> {
    let crates =
        "client/load client/spreadsheet client/statement node node/cli node/host node/state node/wire";
    crates.split(' ').flat_map(|folder| naming(&format!("{folder}/src"), word)).collect()
}

/// Files whose code contains a word.
fn naming(folder: &str, word: &str) -> Vec<String> {
    let names = |path: &PathBuf| read(path).lines().any(|line| code(line).contains(word));
    let short = |path: PathBuf| path.strip_prefix(root()).expect("under the root").display().to_string();
    let mut found: Vec<String> = files(folder, "rs").into_iter().filter(names).map(short).collect();
    found.sort();
    found
}

fn dependencies(manifest: &str) -> Vec<String> {
    let text = read(&root().join(manifest));
    let section = text.split("[dependencies]").nth(1).unwrap_or_default();
    let lines = section.lines().take_while(|line| !line.starts_with('['));
    lines.filter_map(|line| line.split_once('=')).map(|(name, _)| name.trim().to_string()).collect()
}

#[test]
fn the_contract_depends_on_data_crates_only() {
    let data = [
        "bincode",
        "blake3",
        "hashbrown",
        "once_cell",
        "serde",
        "smallvec",
        "tables",
        "thin-vec",
        "xxhash-rust",
    ];
    for folder in ["node/ledger", "node/tables"] {
        assert!(
            read(&root().join(folder).join("src/lib.rs")).contains("#![no_std]"),
            "{folder} must be #![no_std]"
        );
        for name in dependencies(&format!("{folder}/Cargo.toml")) {
            assert!(data.contains(&&*name), "{folder} needs {name}: data crates only, each with its reason");
        }
        for word in ["f32", "f64", "HashMap", "HashSet", "extern crate std"] {
            let mut found = naming(&format!("{folder}/src"), word);
            // The traits of serde name floats. These files refuse them.
            found.retain(|path| !(word.starts_with('f') && path.starts_with("node/tables/src/codec/")));
            assert_eq!(found, Vec::<String>::new(), "`{word}` in the contract");
        }
    }
}

#[test]
fn each_external_crate_is_used_in_one_place() {
    assert_eq!(sources_naming("sled::"), ["node/state/src/store.rs"]);
    assert_eq!(naming("node", "bincode::"), ["node/tables/src/codec.rs", "node/tables/src/codec/tests.rs"]);
    // The tests of the second file sign lists as other programs do.
    assert_eq!(sources_naming("rcgen::"), ["node/src/trust/issue.rs", "node/src/trust/revocation_set.rs"]);
    assert_eq!(sources_naming("rustls::"), ["node/src/listener/connection.rs", "node/src/listener/tls.rs"]);
    for path in sources_naming("openraft::") {
        assert!(path.starts_with("node/src/raft/"), "openraft in {path}");
    }
    for path in
        sources_naming("SystemTime::now").into_iter().chain(naming("client/rust/src", "SystemTime::now"))
    {
        assert!(path == "node/host/src/clock.rs" || path.starts_with("client/"), "{path} reads the clock");
    }
}

#[test]
fn the_top_level_has_six_folders() {
    let listed = Command::new("git").args(["ls-files"]).current_dir(root()).output().expect("git runs");
    let listed = String::from_utf8_lossy(&listed.stdout);
    let folders = listed.lines().filter_map(|path| Some(path.split_once('/')?.0));
    let allowed = ["client", "docs", "node", "proto", "scripts", "tests"];
    let others: BTreeSet<&str> =
        folders.filter(|name| !name.starts_with('.') && !allowed.contains(name)).collect();
    assert!(others.is_empty(), "{others:?}");
}

#[test]
fn imports_run_from_node_to_client_to_proto() {
    // ARCHITECTURE.md has the reasons.
    let is_exception = |from: &str, to: &str| {
        ["client/desk", "client/load", "client/statement"].contains(&from)
            && ["node/ledger", "node/wire"].contains(&to)
    };
    let layer =
        |folder: &str| ["proto", "client", "node", "tests"].iter().position(|top| folder.starts_with(top));
    let workspace = read(&root().join("Cargo.toml"));
    let folder_of = |name: &str| {
        let line = workspace.lines().find(|line| line.starts_with(&format!("{name} = ")))?;
        line.split("path = \"").nth(1)?.split('"').next()
    };
    let mut checked = 0;
    for from in source_folders() {
        let from = from.trim_end_matches("/src");
        for to in dependencies(&format!("{from}/Cargo.toml")).iter().filter_map(|name| folder_of(name)) {
            assert!(layer(to) <= layer(from) || is_exception(from, to), "{from} must not import {to}");
            checked += 1;
        }
    }
    assert!(checked > 50, "only {checked} imports were found");
}

#[test]
fn crates_know_only_what_lies_below_them() {
    let knows =
        |folder: &str, name: &str| dependencies(&format!("{folder}/Cargo.toml")).contains(&name.into());
    assert!(!knows("node/ledger", "proto"), "the ledger must not know proto");
    assert!(!knows("node", "clap"), "the library must not know the command line");
    for folder in source_folders().iter().map(|folder| folder.trim_end_matches("/src")) {
        for name in ["bridge", "desk", "gateway"] {
            assert!(folder == "node/cli" || !knows(folder, name), "{folder} must not know {name}");
        }
    }
}

#[test]
fn the_first_build_has_no_drivers_for_databases() {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["tree", "--locked", "--edges", "no-dev", "--prefix", "none"]).current_dir(root());
    let tree = String::from_utf8(cargo.output().expect("cargo runs").stdout).expect("text");
    let has = |name: &str| tree.lines().any(|line| line.starts_with(name));
    assert!(has("bridge ") && !has("tokio-postgres") && !has("mysql"), "{tree}");
}

#[test]
fn nothing_that_is_shipped_has_features_for_tests() {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args("tree --locked -p gongji -p bridge -p gongji-client --edges no-dev".split(' '));
    let output = cargo.args(["--format", "{p} {f}"]).current_dir(root()).output().expect("cargo runs");
    let tree = String::from_utf8(output.stdout).expect("text");
    assert!(tree.contains("tokio v") && !tree.contains("test-util"), "{tree}");
}

/// The source folders of all crates.
fn source_folders() -> Vec<String> {
    let manifest = read(&root().join("Cargo.toml"));
    let members = manifest.lines().find_map(|line| line.strip_prefix("members = ")).expect("members");
    members.split('"').skip(1).step_by(2).map(|member| format!("{member}/src")).collect()
}

/// The source texts of a crate by module, and the path of each module's file.
fn modules(folder: &str) -> (BTreeMap<Module, String>, BTreeMap<Module, String>) {
    let base = root().join(folder);
    let mut paths = files(folder, "rs");
    // Beside a library, `main.rs` is a crate of its own.
    paths.retain(|path| !path.ends_with("src/main.rs") || !base.join("lib.rs").exists());
    let module = |path: &PathBuf| {
        let path = path.strip_prefix(&base).expect("in the folder").with_extension("");
        let mut module: Module = path.iter().map(|part| part.to_string_lossy().into_owned()).collect();
        module.pop_if(|last| ["lib", "main", "mod"].contains(&last.as_str()));
        module
    };
    let short = |path: &PathBuf| path.strip_prefix(root()).expect("under the root").display().to_string();
    (
        paths.iter().map(|path| (module(path), read(path))).collect(),
        paths.iter().map(|path| (module(path), short(path))).collect(),
    )
}

#[test]
fn files_do_not_import_each_other_in_a_circle() {
    for folder in source_folders() {
        let (texts, paths) = modules(&folder);
        let imports = imports::imports(&texts);
        assert!(texts.len() < 5 || imports.values().any(|all| all.len() > 1), "no imports in {folder}");
        if let Some(circle) = imports::circle(&imports) {
            let files: Vec<&str> = circle.into_iter().map(|module| paths[module].as_str()).collect();
            panic!(
                "{}\nEach of these files imports the next one. Move an item that closes the circle to the file that it \
                 belongs to, or to a new one. Only the root file of a folder and the files below it may import each other.",
                files.join("\n  -> ")
            );
        }
    }
}

#[test]
fn no_folder_of_the_node_imports_one_above_it() {
    let layers = [
        "server",
        "console",
        "service",
        "tasks",
        "peers",
        "autopilot",
        "notary",
        "offline",
        "listener",
        "propose",
        "read",
        "pipeline",
        "raft",
        "trust",
        "health",
    ];
    let layer = |name: &String| {
        let place = layers.iter().position(|layer| layer == name);
        place.unwrap_or_else(|| {
            panic!("move node/src/{name} into a folder, or give it a layer here and in lib.rs")
        })
    };
    let (texts, paths) = modules("node/src");
    for (module, imported) in imports::imports(&texts) {
        let Some(own) = module.first().map(layer) else { continue };
        let above = imported.iter().find(|other| other.first().is_some_and(|name| layer(name) < own));
        assert!(above.is_none(), "{} imports {above:?}, which lies above it", paths[&module]);
    }
}

/// A method needs no import, so one that is added from another layer would hide a dependency from the check
/// above.
#[test]
fn the_types_of_the_node_have_their_methods_in_their_own_layer() {
    let (texts, paths) = modules("node/src");
    let name = |rest: &str| rest.split(|letter: char| !letter.is_alphanumeric()).next().map(str::to_owned);
    let mut checked = 0;
    for (module, text) in &texts {
        let blocks = text.lines().filter(|line| !line.contains(" for "));
        let blocks = blocks.filter_map(|line| {
            line.strip_prefix("impl ").or_else(|| line.strip_prefix("impl<")?.split("> ").nth(1))
        });
        for own in blocks.filter_map(name) {
            let defines = |text: &String| {
                let definitions = ["struct ", "enum "].into_iter().flat_map(|word| text.split(word).skip(1));
                definitions.filter_map(name).any(|defined| defined == own)
            };
            let is_in_layer =
                texts.iter().any(|(other, text)| other.first() == module.first() && defines(text));
            assert!(is_in_layer, "{} adds methods to {own}, which another layer defines", paths[module]);
            checked += 1;
        }
    }
    assert!(checked > 50, "only {checked} blocks were found");
    assert_eq!(naming("node/src", "impl NodeContext"), ["node/src/service/shared.rs"]);
}

#[test]
fn a_running_node_waits_for_no_disk_with_a_reader() {
    assert_eq!(naming("node/src", "offline_reader"), ["node/src/offline/backup.rs"]);
}

/// The refusals of the contract with their numbers, in order.
fn refusals() -> Vec<(String, u16)> {
    let text = read(&root().join("node/ledger/src/types/refusal.rs"));
    let list = text.split("\nrefusals! {").nth(1).expect("the list of refusals");
    let line = |line: &str| {
        let (name, number) = code(line).trim().trim_end_matches(',').split_once(" = ")?;
        Some((name.to_string(), number.parse().ok()?))
    };
    list.lines().filter_map(line).collect()
}

fn screaming(name: &str) -> String {
    let mut out = String::from("REASON");
    for letter in name.chars() {
        if letter.is_ascii_uppercase() {
            out.push('_');
        }
        out.push(letter.to_ascii_uppercase());
    }
    out
}

#[test]
fn every_refusal_stands_in_the_catalogue_with_its_number_and_in_its_order() {
    let refusals = refusals();
    assert!(refusals.len() > 30, "the list of refusals was not found");
    let text = read(&root().join("proto/gongji/v1/reason.proto"));
    let line = |line: &str| {
        let (name, rest) = code(line).trim().split_once(" = ")?;
        let number: u16 = rest.split([' ', ';', '[']).next()?.parse().ok()?;
        (name.starts_with("REASON_") && (1..9_000).contains(&number)).then(|| (name.to_string(), number))
    };
    let catalogue: Vec<(String, u16)> = text.lines().filter_map(line).collect();
    let wanted: Vec<(String, u16)> =
        refusals.into_iter().map(|(name, number)| (screaming(&name), number)).collect();
    assert_eq!(catalogue, wanted);
}

/// The text of a document without its blocks of code.
fn prose(document: &Path) -> String {
    let mut in_code = false;
    let text = read(document);
    let lines = text.lines().filter(|line| {
        let is_fence = line.trim_start().starts_with("```");
        in_code ^= is_fence;
        !in_code && !is_fence
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// The anchors that GitHub makes of a document's headings.
fn anchors(document: &Path) -> Vec<String> {
    let anchor = |heading: &str| {
        let is_dropped = |letter: char| !letter.is_alphanumeric() && !" -_".contains(letter);
        heading.trim_start_matches('#').trim().to_lowercase().replace(is_dropped, "").replace(' ', "-")
    };
    prose(document).lines().filter(|line| line.starts_with('#')).map(anchor).collect()
}

#[test]
fn help_errors_and_the_api_use_the_terms_of_the_manual() {
    let texts = ["docs/openapi.json", "client/program/src/i18n/zh.toml"].map(|path| root().join(path));
    for path in files("docs", "md").iter().chain(&texts) {
        let words = read(path).to_lowercase().replace(['.', ',', '\''], " ");
        for term in [
            "administration log",
            "whole backup",
            " verb ",
            "the nation ",
            "kept outside",
            "four eyes",
            "dual approval",
        ] {
            assert!(!words.contains(term), "{} says {term:?}", path.display());
        }
    }
}

#[test]
fn comments_are_no_wider_than_the_code_and_use_the_terms_of_the_manual() {
    // In these files, each line of a comment is one text of the help.
    let is_help = |path: &Path| path.ends_with("bridge/src/arguments.rs") || path.ends_with("config/keys.rs");
    let mut found = Vec::new();
    for path in ["client", "node", "proto", "tests"].iter().flat_map(|folder| files(folder, "rs")) {
        let text = read(&path);
        if is_help(&path) || text.starts_with("// Generated") {
            continue;
        }
        let mut in_code = false;
        for line in text.lines().filter(|line| line.trim_start().starts_with("//")) {
            in_code ^= line.contains("```");
            let is_prose = !in_code && !line.contains(" | ");
            let words = line.split(|letter: char| !letter.is_alphabetic() && letter != '`');
            let is_dialect = words.into_iter().any(|word| ["verb", "verbs", "forecasts"].contains(&word));
            if is_prose && (line.chars().count() > 110 || is_dialect) {
                found.push(format!("{}: {line}", path.display()));
            }
        }
    }
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn every_dependency_is_used() {
    let mut unused = Vec::new();
    // Those of the tests also serve files in other folders.
    for folder in source_folders().iter().filter(|folder| !folder.starts_with("tests/")) {
        let folder = folder.trim_end_matches("/src");
        let code: String = files(folder, "rs").iter().map(|path| read(path)).collect();
        let manifest = read(&root().join(folder).join("Cargo.toml"));
        for (name, _) in manifest.lines().filter_map(|line| line.split_once(" = { workspace = true }")) {
            if !["::", ";", " as "].iter().any(|after| {
                code.contains(&(name.replace("rustls-webpki", "webpki").replace('-', "_") + after))
            }) {
                unused.push(format!("{folder}: {name}"));
            }
        }
    }
    assert!(unused.is_empty(), "{unused:#?}");
}

#[test]
fn every_file_named_in_the_documents_exists() {
    let root = root();
    let mut count = 0;
    let mut missing = Vec::new();
    for document in files("", "md") {
        let text = prose(&document);
        let folder = document.parent().expect("a folder");
        let mut check = |path: &str, exists: bool| {
            count += 1;
            if !exists {
                missing.push(format!("{}: {path}", document.display()));
            }
        };
        let links = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        for link in links.filter(|link| !link.is_empty() && !link.contains(':')) {
            let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if path.is_empty() { document.clone() } else { folder.join(path) };
            check(link, target.exists() && (anchor.is_empty() || anchors(&target).contains(&anchor.into())));
        }
        for code in text.split('`').skip(1).step_by(2) {
            let path = code.split(' ').next().unwrap_or_default();
            let is_path = path.contains('/')
                && (path.contains('.') || path.ends_with('/'))
                && path.chars().all(|letter| letter.is_ascii_alphanumeric() || "/._-".contains(letter));
            // Paths that begin with none of our folders are on the reader's machine.
            let first = path.split('/').next().unwrap_or_default();
            let is_ours =
                [root.as_path(), folder].iter().any(|base| !first.is_empty() && base.join(first).exists());
            if is_path && (is_ours || path.ends_with(".rs")) {
                check(path, root.join(path).exists() || folder.join(path).exists());
            }
        }
    }
    assert!(missing.is_empty(), "documents name files that do not exist: {missing:#?}");
    assert!(count > 100, "the documents name only {count} files: has their form changed?");
}

/// Clippy refuses a call of the standard library that is newer than the `rust-version` of its crate.
#[test]
fn crates_and_documents_name_the_same_oldest_rust() {
    let workspace = read(&root().join("Cargo.toml"));
    let oldest = workspace.lines().find_map(|line| line.strip_prefix("rust-version = ")).expect("a version");
    let oldest = format!("Rust {}", oldest.trim_matches('"'));
    for folder in source_folders() {
        let manifest = root().join(folder).with_file_name("Cargo.toml");
        let inherits = read(&manifest).contains("\nrust-version.workspace = true\n");
        assert!(inherits, "{} must inherit rust-version", manifest.display());
    }
    assert!(read(&root().join("README.md")).contains(&oldest), "README.md must name {oldest}");
    for document in files("", "md").into_iter().filter(|document| !document.ends_with("CHANGELOG.md")) {
        let names_another = read(&document).replace(&oldest, "").contains("Rust 1.");
        assert!(!names_another, "{} must name {oldest}", document.display());
    }
}

#[test]
fn chinese_pages_follow_their_english_ones() {
    let printed = Command::new(root().join("scripts/translated.sh")).arg("--print").output();
    let hashed = String::from_utf8(printed.expect("the script runs").stdout).expect("text");
    assert!(hashed.lines().count() > 5, "the translated pages were not found: {hashed}");
    let recorded = read(&root().join("docs/zh/translated.sha256"));
    let changed = hashed.lines().filter(|line| !recorded.contains(line));
    let changed: Vec<&str> = changed.filter_map(|line| line.split(' ').next_back()).collect();
    assert!(
        changed.is_empty(),
        "bring the Chinese of {changed:?} up to date, then run scripts/translated.sh"
    );
}
