//! Lists the public items of the SDK, as rustdoc shows them. The messages of the API are published with it.

use std::fs;
use std::path::Path;

/// The ids on a page of rustdoc, up to the traits that every type has.
fn ids(page: &str) -> impl Iterator<Item = String> {
    let own = page.split("id=\"synthetic-implementations\"").next().unwrap_or_default();
    let own = own.split("id=\"implementors\"").next().unwrap_or_default();
    own.split("id=\"").skip(1).filter_map(|rest| rest.split('"').next()).map(|id| {
        let signs = [
            ("%3C", "<"),
            ("%3E", ">"),
            ("%26", "&"),
            ("%5B", "["),
            ("%5D", "]"),
            ("%3A", ":"),
            ("%27", "'"),
        ];
        signs.into_iter().fold(id.to_owned(), |id, (code, sign)| id.replace(code, sign))
    })
}

/// The fields, variants, methods and traits of an item.
fn members(item: &str, page: &str) -> Vec<String> {
    let mut found = vec![item.to_owned()];
    let mut owner = item.to_owned();
    let mut is_trait = false;
    for id in ids(page) {
        // Repeated ids of a page end in a number.
        let id = id.trim_end_matches(|sign: char| sign.is_ascii_digit()).strip_suffix('-').unwrap_or(&id);
        if let Some(header) = id.strip_prefix("impl-") {
            is_trait = header.contains("-for-");
            if is_trait && !header.starts_with("StructuralPartialEq") {
                found.push(format!("{item} impl {}", header.replace("-for-", " for ")));
            }
            // `Call<Settle>` has other methods than `Call<Refund>`.
            let kind = header.find('<').map_or("", |offset| &header[offset..]);
            owner = format!("{item}{kind}");
        } else if let Some((kind, name)) = id.split_once('.').filter(|_| !is_trait) {
            found.push(format!("{owner} {kind} {name}"));
        }
    }
    found
}

#[test]
fn the_items_of_the_sdk_are_published() {
    let target = Path::new(env!("CARGO_TARGET_TMPDIR")).parent().expect("the folder of builds");
    let status = published::cargo()
        // With the features of the program, the libraries are those that clippy has checked.
        .args([
            "doc",
            "--quiet",
            "--lib",
            "--package",
            "client",
            "--package",
            "gongji",
            "--no-deps",
            "--target-dir",
        ])
        .arg(target)
        .status();
    assert!(status.expect("cargo").success(), "cargo doc has failed");
    let folder = target.join("doc/client");
    let read =
        |path: &str| fs::read_to_string(folder.join(path)).unwrap_or_else(|error| panic!("{path}: {error}"));
    let all = read("all.html");
    let links = all.split("<li><a href=\"").skip(1).filter_map(|rest| rest.split('"').next());
    let links = links.filter(|link| link.ends_with(".html") && !link.starts_with("v1/"));
    let names = links.flat_map(|link| {
        let (module, file) = link.rsplit_once('/').unwrap_or_default();
        let file = if module.is_empty() { link } else { file };
        let (kind, name) = file.trim_end_matches(".html").split_once('.').expect("a kind and a name");
        let module = module.replace('/', "::") + if module.is_empty() { "" } else { "::" };
        members(&format!("{kind} {module}{name}"), &read(link))
    });
    published::check("sdk", names);
}
