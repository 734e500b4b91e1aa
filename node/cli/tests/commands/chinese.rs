//! The program in Chinese, against a node.

use crate::program::{gongji, start_single_node, text};
use serde_json::Value;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn people_read_chinese_and_programs_read_the_same_as_ever() {
    let (_dir, cluster) = start_single_node().await;
    cluster.gongji(["status", "--lang", "zh"]).await.done("主节点").done("省份");
    let output =
        cluster.gongji(["query", "person", "6f9619ff-8b86-4011-b42d-00c04fc964ff", "--lang", "zh"]).await;
    assert!(
        output.code == 4 && output.err.starts_with("错误：") && output.err.contains("该参保人未登记"),
        "{output:?}"
    );

    let policy = |lang| cluster.gongji(["query", "policy", "-o", "json", "--lang", lang]);
    assert_eq!(policy("zh").await.json(0)["policy"], policy("en").await.json(0)["policy"]);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_example_is_a_transaction_that_the_node_understands() {
    let (dir, cluster) = start_single_node().await;
    let examples = cluster.gongji(["submit", "--example", "all"]).await.out;
    let file = dir.path().join("examples.jsonl");
    std::fs::write(&file, &examples).expect("written");
    let output = cluster.gongji(["submit", "--dry-run", "--file", text(&file)]).await;
    assert_eq!(output.out.lines().count(), examples.lines().count(), "{output:?}");
    for (example, result) in examples.lines().zip(output.out.lines()) {
        let outcome: Value = serde_json::from_str(result).expect("JSON");
        let outcome = outcome["outcome"].as_str();
        assert!(matches!(outcome, Some("OUTCOME_DONE" | "OUTCOME_REFUSED")), "{example}: {result}");
    }
    cluster.node.shutdown().await;
}

#[tokio::test]
async fn an_empty_receipt_or_list_of_witnesses_is_called_empty() {
    let empty = tempfile::NamedTempFile::new().expect("a file");
    let vector = |name: &str| format!("{}/../../tests/vectors/{name}", env!("CARGO_MANIFEST_DIR"));
    let empty = text(empty.path());
    let receipt = vector("receipt.tlog-proof");
    let witnesses = vector("witnesses");
    for (receipt, witnesses, code) in [(empty, &*witnesses, 8), (&*receipt, empty, 2)] {
        gongji(["verify", receipt, "--witnesses", witnesses, "--lang", "zh"])
            .await
            .failed(code, "文件是空的");
    }
}
