//! Generates code from the API, and checks that the committed files are up to date.
//!
//! The files are plain Rust and are committed, so that grep, rustfmt and editors find every method. This
//! program needs none of them, so it runs even while the other crates do not compile.

mod access;
mod messages;
mod queries;
mod tables;
mod transaction_types;

use prost_reflect::{DescriptorPool, MessageDescriptor};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

const GENERATED_HEADER: &str =
    "// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.\n\n";

/// The main files of the API. Their imports are compiled, too.
const PROTO_FILES: &[&str] =
    &["gongji/v1/ledger.proto", "gongji/v1/query.proto", "gongji/v1/cluster.proto", "gongji/v1/peer.proto"];

#[test]
fn the_generated_files_follow_from_the_api() -> Result<(), Box<dyn Error>> {
    let mut compiler = protox::Compiler::new([path("proto")])?;
    compiler.include_imports(true).include_source_info(true).open_files(PROTO_FILES)?;
    // These bytes keep the custom options, which prost's own types would drop.
    let descriptors = compiler.encode_file_descriptor_set();
    let api = DescriptorPool::decode(descriptors.as_slice())?;
    let messages::Generated { v1, encoded } = messages::generate(compiler.file_descriptor_set())?;

    let with_header = |code: String| format!("{GENERATED_HEADER}{}\n", code.trim_end()).into_bytes();
    let included = [
        ("proto/rust/generated/descriptors.bin", descriptors),
        ("proto/rust/generated/v1.rs", with_header(v1)),
        ("proto/rust/generated/encoded.rs", with_header(encoded)),
        ("proto/rust/generated/catalogue.rs", with_header(tables::catalogue(&api)?)),
        ("proto/rust/generated/lists.rs", with_header(tables::lists(&api)?)),
        ("proto/rust/generated/chinese.rs", with_header(tables::chinese(&api)?)),
    ];
    for (name, bytes) in included {
        if fs::read(path(name)).unwrap_or_default() != bytes {
            update_generated_file(name, &bytes);
        }
    }

    let modules = [
        ("client/rust/src/call/transaction_types.rs", transaction_types::generate_sdk_impls(&api)),
        ("client/rust/src/query/records.rs", queries::generate_sdk_record_methods(&api)),
        ("client/rust/src/query/pages/lists.rs", queries::generate_sdk_list_methods(&api)),
        ("node/cli/src/cli/query/records.rs", queries::generate_cli_commands(&api)),
        ("node/src/service/query/methods.rs", queries::service(&api)),
        ("node/src/trust/access/methods.rs", access::table(&api)),
        ("node/wire/src/calls/transaction_types.rs", transaction_types::calls(&api)),
        ("node/wire/src/events/kinds.rs", transaction_types::events(&api)),
        ("node/wire/src/invoice/books.rs", transaction_types::books(&api)),
    ];
    for (name, code) in modules {
        let code = format!("{GENERATED_HEADER}{code}");
        if strip_formatting(&fs::read_to_string(path(name)).unwrap_or_default()) != strip_formatting(&code) {
            update_generated_file(name, code.as_bytes());
            let formatted = Command::new("rustfmt").args(["--edition", "2024"]).arg(path(name)).status();
            assert!(formatted.expect("rustfmt is installed").success(), "{name} is not Rust");
        }
    }
    Ok(())
}

/// A path in the workspace.
fn path(name: &str) -> PathBuf {
    // Copies of the workspace may share this binary, so the folder is read at run time.
    Path::new(&env::var_os("CARGO_MANIFEST_DIR").expect("cargo runs the test")).join("../..").join(name)
}

/// Rewrites a file that is out of date, missing or unreadable. Panics unless `UPDATE_GOLDENFILES` is set.
fn update_generated_file(name: &str, bytes: &[u8]) {
    assert!(env::var_os("UPDATE_GOLDENFILES").is_some(), "{name} is out of date: run scripts/golden.sh");
    fs::write(path(name), bytes).expect("the file is writable");
}

/// Code without the characters that rustfmt adds and removes, so that the check needs no rustfmt.
fn strip_formatting(code: &str) -> String {
    code.chars().filter(|character| !character.is_whitespace() && !",{}".contains(*character)).collect()
}

/// Concatenates the code for each item.
fn concat_map<T>(items: impl IntoIterator<Item = T>, code: impl Fn(T) -> String) -> String {
    items.into_iter().map(code).collect()
}

fn message(api: &DescriptorPool, name: &str) -> MessageDescriptor {
    api.get_message_by_name(&format!("gongji.v1.{name}")).unwrap_or_else(|| panic!("no message {name}"))
}
