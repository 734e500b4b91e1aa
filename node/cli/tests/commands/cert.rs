//! `gongji cert`.

use crate::program::gongji;
use crate::single_node::{NODE, settings};
use client::trust::Keyring;
use node::{Node, Settings};
use std::fs;

/// Follows the steps in `docs/operator/certificates.md`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_certificate_is_requested_signed_shown_and_used() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = |name: &str| dir.path().join(name).display().to_string();
    let run = async |words: &[&str]| gongji([&["cert"], words].concat()).await.done("").out;
    run(&["ca", "--out", &path("ca")]).await;
    let requested = run(&["request", "node/32000001", "--out", &path("node")]).await;
    let signed = run(&["sign", &path("node/node.csr"), "node/32000001", "--ca", &path("ca")]).await;
    let fingerprint =
        |text: &str| text.lines().find(|line| line.starts_with("fingerprint")).map(str::to_owned);
    assert!(
        fingerprint(&requested).is_some() && fingerprint(&requested) == fingerprint(&signed),
        "{requested}{signed}"
    );
    fs::copy(path("ca/ca.crt"), path("node/ca.crt")).expect("copied");
    let shown = run(&["show", &path("node")]).await;
    assert!(shown.contains("node/32000001") && shown.contains("364 days"), "{shown}");
    let keyring = Some(Keyring::open(path("node")).expect("a keyring"));
    let node = Node::start(Settings { keyring, ..settings(NODE, &dir.path().join("data")) }).await;
    node.expect("it starts").shutdown().await;
}

#[tokio::test]
async fn signing_says_what_a_name_allows_and_which_names_allow_less() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = |name: &str| dir.path().join(name).display().to_string();
    let run = async |words: &[&str]| gongji([&["cert"], words].concat()).await.done("");
    run(&["ca", "--out", &path("ca")]).await;
    run(&["request", "staff/320500/li.na", "--out", &path("own")]).await;
    let request = path("own/staff-320500-li.na.csr");
    let sign = async |name: &str| run(&["sign", &request, name, "--ca", &path("ca")]).await;

    let broad = sign("province/32").await;
    assert!(broad.err.contains("of its institutions"), "{}", broad.err);
    assert!(broad.err.contains("gateway/32 bridge/32 loader/32 staff/32/PERSON reader/32"), "{}", broad.err);
    let narrow = sign("staff/320500/li.na").await;
    assert!(narrow.err.contains("none of an institution") && !narrow.err.contains("less"), "{}", narrow.err);
    assert_eq!(narrow.out, broad.out);
    assert_eq!(narrow.out.lines().next(), Some(path("own/staff-320500-li.na.crt").as_str()));
}

#[tokio::test]
async fn without_an_authority_the_error_names_its_flag() {
    let dir = tempfile::tempdir().expect("a folder");
    let missing = dir.path().join("ca").display().to_string();
    gongji(["cert", "sign", "auditor.csr", "auditor", "--ca", &missing]).await.failed(10, "try: --ca DIR");
    gongji(["cert", "revoke", "auditor", "--ca", &missing]).await.failed(10, "try: --ca DIR");
}

#[tokio::test]
async fn a_damaged_key_is_not_told_to_stay() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = |name: &str| dir.path().join(name).display().to_string();
    let run = async |words: &[&str]| gongji([&["cert"], words].concat()).await;
    run(&["ca", "--out", &path("ca")]).await.done("");
    run(&["request", "auditor", "--out", &path("own")]).await.done("");
    run(&["sign", &path("own/auditor.csr"), "auditor", "--ca", &path("ca")]).await.done("");
    fs::copy(path("ca/ca.crt"), path("own/ca.crt")).expect("copied");
    let [key, other] =
        ["own/auditor.key", "ca/ca.key"].map(|name| fs::read_to_string(path(name)).expect("a key"));
    for (text, cause, step) in [
        (key[..key.len() / 2].to_owned(), "damaged or cut off", "a good copy of this key"),
        (key.replacen("\nM", "\nA", 1), "it is damaged, or not a key", "a good copy of this key"),
        (key.replace("PRIVATE", "ENCRYPTED PRIVATE"), "with a password", "a good copy of this key"),
        (other, "does not fit auditor.crt", "issued for this key"),
    ] {
        fs::write(path("own/auditor.key"), text).expect("written");
        let stderr = run(&["show", &path("own")]).await.err;
        assert!(stderr.contains(cause) && stderr.contains(step) && !stderr.contains("can stay"), "{stderr}");
        let stderr = run(&["show", &path("own"), "--lang", "zh"]).await.err;
        assert!(stderr.contains("auditor.key") && !stderr.contains(cause), "{stderr}");
    }
}
