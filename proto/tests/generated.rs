//! Writes the code that follows from the API, and checks that the committed files are up to date.
//!
//! The files are plain Rust and stand in the repository, so that grep, rustfmt and editors find every method. This
//! program needs none of them, so it runs even while the other crates do not compile.

mod queries;
mod verbs;

use prost_reflect::{DescriptorPool, MessageDescriptor};
use std::path::Path;
use std::process::Command;
use std::{env, fs};

const HEAD: &str =
    "// Generated from the API by proto/tests/generated.rs. `scripts/golden.sh` writes it again.\n\n";

#[test]
fn the_generated_files_follow_from_the_api() {
    let api = DescriptorPool::decode(proto::DESCRIPTORS).expect("our own descriptors");
    let files = [
        ("client/src/call/verbs.rs", verbs::sdk(&api)),
        ("client/src/query/records.rs", queries::sdk_records(&api)),
        ("client/src/query/pages/lists.rs", queries::sdk_lists(&api)),
        ("node/gongji/src/cli/query/records.rs", queries::commands(&api)),
        ("node/src/service/query/methods.rs", queries::service(&api)),
        ("node/wire/src/calls/verbs.rs", verbs::calls(&api)),
        ("node/wire/src/events/kinds.rs", verbs::events(&api)),
        ("node/wire/src/invoice/books.rs", verbs::books(&api)),
    ];
    for (name, code) in files {
        let (path, code) =
            (Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(name), format!("{HEAD}{code}"));
        if unformatted(&fs::read_to_string(&path).unwrap_or_default()) == unformatted(&code) {
            continue;
        }
        assert!(env::var_os("UPDATE_GOLDENFILES").is_some(), "{name} is out of date: run scripts/golden.sh");
        fs::write(&path, code).expect("the file is writable");
        let formatted = Command::new("rustfmt").args(["--edition", "2024"]).arg(&path).status();
        assert!(formatted.expect("rustfmt is installed").success(), "{name} is not Rust");
    }
}

/// Code without the signs that rustfmt adds and removes. So the check needs no rustfmt.
fn unformatted(code: &str) -> String {
    code.chars().filter(|sign| !sign.is_whitespace() && !",{}".contains(*sign)).collect()
}

/// The code for each item, one behind the other.
fn each<T>(items: impl IntoIterator<Item = T>, code: impl Fn(T) -> String) -> String {
    items.into_iter().map(code).collect()
}

fn message(api: &DescriptorPool, name: &str) -> MessageDescriptor {
    api.get_message_by_name(&format!("gongji.v1.{name}")).unwrap_or_else(|| panic!("no message {name}"))
}

/// `GetOffer` becomes `get_offer`.
fn snake_case(name: &str) -> String {
    let before = |letter: char| letter.is_uppercase().then_some('_');
    let letters = name.chars().flat_map(|letter| before(letter).into_iter().chain(letter.to_lowercase()));
    letters.skip(1).collect()
}
