//! `gongji trail`: a trail that was written anew or cut off is noticed.

use crate::program::{Secured, gongji, text, wait_until};
use client::proof::tree::sha256;
use node::health::audit_log::{self, SignedEnd};
use serde_json::Value;
use std::fs;

/// These lines with a whole chain of hashes, as a forger would write them.
fn chained(lines: &[String]) -> String {
    let mut before = String::new();
    let chain = |line: &String| {
        let mut line: Value = serde_json::from_str(line).expect("JSON");
        line["before"] = before.clone().into();
        before = hex::encode(sha256(line.to_string().as_bytes()));
        format!("{line}\n")
    };
    lines.iter().map(chain).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_audit_log_that_was_written_anew_or_cut_off_does_not_fit_its_signed_end() {
    let secured = Secured::new().await;
    let data = secured.dir.path().join("node");
    let [witnesses, kept] = ["witnesses", "kept.end"].map(|name| secured.path(name));
    let end_file = audit_log::latest_end_file(&data);
    wait_until("a running node signs", async || end_file.exists()).await;
    secured.run("32", &["witnesses", "--out", &witnesses]).await.done("");
    secured.cluster.node.shutdown().await;
    fs::copy(&end_file, &kept).expect("copied");
    let audit_log = async |more: &[&str]| gongji([&["trail", text(&data)], more].concat()).await;
    for more in [&[][..], &["--witnesses", &witnesses, "--end", &kept]] {
        let output = audit_log(more).await.done("in good order");
        assert!(output.err.contains("has signed the audit log up to line"), "{output:?}");
    }

    // The lines of all days go into the last file, in case the test runs at midnight.
    let signed = fs::read_to_string(&end_file).expect("a file");
    let end = SignedEnd::parse(&signed).expect("a signed end");
    let (lines, _) = audit_log::read(&data).expect("a trail");
    let rewrite = |lines: &[String], end_text: Option<&str>| {
        for folder in ["trail", "trail-ends"].map(|name| data.join(name)) {
            fs::remove_dir_all(&folder).and_then(|()| fs::create_dir(&folder)).expect("it is empty");
        }
        fs::write(data.join(format!("trail/{}.jsonl", end.day)), chained(lines)).expect("written");
        if let Some(end_text) = end_text {
            fs::write(&end_file, end_text).expect("written");
        }
    };
    let cut_off = &lines[..lines.len() - 1];
    for forged in [&lines[1..], cut_off] {
        rewrite(forged, Some(&signed));
        audit_log(&[]).await.failed(8, "written anew or cut off");
    }
    rewrite(cut_off, None);
    audit_log(&[]).await.failed(8, "no signed end");

    // A trail without any signature is that of an earlier version, unless the auditor knows better.
    rewrite(&lines[..1], None);
    assert!(audit_log(&[]).await.done("start").err.contains("no signed end"));
    audit_log(&["--witnesses", &witnesses]).await.failed(8, "no signed end");
    audit_log(&["--end", &kept]).await.failed(8, "written anew or cut off");

    // Another key signs a forged trail.
    let key = end.read_public_key(&data).expect("it is read").expect("a key");
    let (origin, _) = key.name().rsplit_once('/').expect("the ledger and the node");
    let root = sha256(chained(&lines[..1]).trim_end().as_bytes());
    let head = client::proof::TreeHead { origin: format!("{}/trail/{}", key.name(), end.day), size: 1, root };
    let signature = client::proof::WitnessSecret::new(origin, end.node, &[9; 32]).sign(&head, 0);
    rewrite(&lines[..1], Some(&client::proof::SignedHead { head, signatures: vec![signature] }.to_string()));
    audit_log(&[]).await.failed(8, "is not signed with the key of node");
    fs::remove_file(data.join("witness.key")).expect("removed");
    audit_log(&[]).await.failed(8, "cannot be checked");
    fs::write(data.join("witness.key"), [9; 32]).expect("written");
    audit_log(&["--witnesses", &witnesses]).await.failed(8, "is not signed with the key of node");
}
