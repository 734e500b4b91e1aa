//! `gongji debug bundle`.

use crate::program::{Secured, gongji, shutdown, text};
use crate::single_node::{address, form, settings};
use node::Node;
use std::collections::BTreeMap;
use std::path::Path;

fn unzipped(path: &Path) -> BTreeMap<String, String> {
    let mut zip = zip::ZipArchive::new(std::fs::File::open(path).expect("a bundle")).expect("a zip file");
    let names: Vec<String> = zip.file_names().map(|name| name.expect("a name").into()).collect();
    let read = |name: String| {
        let text = std::io::read_to_string(zip.by_name(&name).expect("listed")).expect("a text");
        (name, text)
    };
    names.into_iter().map(read).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bundle_has_every_node_that_answers_and_no_id() {
    const PERSON: &str = "0192f3a4-7b1c-7def-8123-456789abcdef";
    let dir = tempfile::tempdir().expect("a folder");
    let start =
        async |id: u64| Node::start(settings(id, &dir.path().join(id.to_string()))).await.expect("it starts");
    let nodes = [start(11_000_001).await, start(12_000_001).await, start(13_000_001).await];
    form(&nodes).await;
    let [first, second, third] = nodes;
    let api_address = address(&first);
    let silent = third.api_address().to_string();
    third.shutdown().await;
    let log = dir.path().join("stopped.log");
    let out = dir.path().join("bundle.zip");
    std::fs::write(&log, format!("stopped at {PERSON}\n")).expect("written");
    node::health::process::record_log(format!("running with {PERSON}\n").as_bytes());

    let bundle = ["debug", "bundle", "--addr", &api_address, "--out", text(&out), "--log", text(&log)];
    gongji(bundle).await.done("nodes that answered: 2");
    let texts = unzipped(&out);
    for node in ["11000001", "12000001"] {
        assert!(texts[&format!("{node}/metrics.txt")].contains(&format!("node=\"{node}\"")));
        assert!(texts[&format!("{node}/log.txt")].contains("running with <hidden "));
    }
    assert!(texts["status.json"].contains("13000001") && texts["about.txt"].contains(&silent), "{texts:?}");
    assert!(texts["logs/1.txt"].contains("stopped at <hidden "));
    assert!(texts.values().all(|text| !text.contains(PERSON)));
    gongji(bundle).await.failed(2, "already exists");

    // Without any node, the logs are still worth a bundle.
    shutdown([first, second]).await;
    std::fs::remove_file(&out).expect("removed");
    gongji(&bundle[..6]).await.failed(5, "cannot reach");
    gongji(bundle).await.done("nodes that answered: 0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_an_operator_gets_a_bundle() {
    let secured = Secured::new().await;
    let api_address = secured.cluster.node.api_address().to_string();
    let out = secured.path("bundle.zip");
    let with = async |certs: &str| {
        gongji(["debug", "bundle", "--addr", &api_address, "--out", &out, "--certs", &secured.path(certs)])
            .await
    };
    with("H41010000001").await.failed(7, "may not");
    with("32").await.failed(7, "operator");
    with("certs").await.done("nodes that answered: 1");
    assert!(unzipped(Path::new(&out)).keys().any(|name| name.ends_with("/metrics.txt")));
}
