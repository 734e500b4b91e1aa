//! The tables of `docs/reference/rights.md`. They are found by sending every transaction type and every
//! method to a node, with every kind of certificate. `UPDATE_GOLDENFILES=1` writes them.

use crate::fuzz::{all_methods, call_method};
use crate::nation::{HOSPITAL, Nation, PERSON};
use crate::support::TIMEOUT;
use bytes::Bytes;
use client::RequestId;
use node::wire::json::{JsonCodec, POOL};
use proto::status::reason_of;
use proto::v1::ledger_client::LedgerClient;
use proto::v1::{self as pb, Reason};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use tonic::transport::Channel;

/// One name of each kind. The node belongs to province 32.
const NAMES: [&str; 21] = [
    "national",
    "staff/national/li.na",
    "auditor",
    "province/32",
    "staff/32/li.na",
    "reader/32",
    "gateway/32",
    "bridge/32",
    "loader/32",
    "desk/32",
    "desk/national",
    "agency/320500",
    "staff/320500/li.na",
    "reader/320500",
    "loader/320500",
    "institution/H32050000001",
    "platform",
    "operator",
    "operator/32",
    "operator/41",
    "node/41000001",
];
const MARKER: &str = "<!-- scripts/golden.sh writes the rest of this page. -->\n";

/// The names that may use each transaction type or method, by their positions in `NAMES`.
type Table = BTreeMap<String, Vec<usize>>;

/// The words around the tables.
struct Page {
    path: &'static str,
    transaction_types: &'static str,
    methods: &'static str,
    comma: &'static str,
}

const PAGES: [Page; 2] = [
    Page {
        path: "docs/reference/rights.md",
        transaction_types: "## Transactions\n\n| transactions | may be sent by |",
        methods: "## Methods\n\n| methods | may be called by |",
        comma: ", ",
    },
    Page {
        path: "docs/zh/reference/rights.md",
        transaction_types: "## 交易\n\n| 交易 | 可以提交的名称 |",
        methods: "## 方法\n\n| 方法 | 可以调用的名称 |",
        comma: "、",
    },
];

fn in_workspace(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

fn read(path: &str) -> String {
    fs::read_to_string(in_workspace(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// A transaction without its caller, for each transaction type of clients, by the label of its row. The
/// fields are those of `gongji submit --example`.
fn examples() -> BTreeMap<String, Value> {
    let lines = read("node/cli/src/cli/submit/examples.jsonl");
    let lines: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    let value_of = |field: &str| {
        let mut calls = lines.iter().filter_map(Value::as_object).flat_map(Map::values);
        calls.find_map(|call| call.get(field)).cloned().unwrap_or_default()
    };
    let transaction = POOL.get_message_by_name("gongji.v1.Transaction").expect("the message");
    let calls = transaction.oneofs().find(|oneof| oneof.name() == "call").expect("the calls");
    let mut examples = BTreeMap::new();
    for call in calls.fields().filter(|call| !["genesis", "tick", "set_restrictions"].contains(&call.name()))
    {
        let transaction_type = call.name();
        let fields = lines.iter().find_map(|line| line.get(transaction_type)).cloned().unwrap_or_else(|| {
            let kind = call.kind();
            let fields = kind.as_message().expect("a message").fields();
            fields.map(|field| (field.name().to_owned(), value_of(field.name()))).collect()
        });
        examples.insert(format!("`{transaction_type}`"), json!({transaction_type: fields}));
    }

    // These are the only rights that depend on a field.
    let mut coverage = examples.remove("`set_coverage`").expect("an example");
    for covered in [false, true] {
        coverage["set_coverage"]["covered"] = covered.into();
        examples.insert(format!("`set_coverage` (`{covered}`)"), coverage.clone());
    }
    let mut returned = examples["`debit_account`"].clone();
    returned["debit_account"]["reason"] = "DEBIT_REASON_RETURNED".into();
    examples.insert("`debit_account` (`DEBIT_REASON_RETURNED`)".into(), returned);
    let mut credit = examples.remove("`book_credit`").expect("an example");
    for (label, kind) in
        [("", "CREDIT_KIND_INTEREST"), (" (`CREDIT_KIND_OPENING_BALANCE`)", "CREDIT_KIND_OPENING_BALANCE")]
    {
        credit["book_credit"]["kind"] = kind.into();
        examples.insert(format!("`book_credit`{label}"), credit.clone());
    }
    let mut comparison = examples["`report_export`"].clone();
    comparison["report_export"]["table"] = "EXPORT_TABLE_BOOK".into();
    examples.insert("`report_export` (`EXPORT_TABLE_BOOK`)".into(), comparison);
    let mut funding = examples.remove("`fund_quota`").expect("an example");
    for (label, imported) in [("", false), (" (`imported`)", true)] {
        funding["fund_quota"]["imported"] = imported.into();
        examples.insert(format!("`fund_quota`{label}"), funding.clone());
    }
    examples
}

/// The example, once for each kind of caller that the rule book's table admits. Each has expired, so that
/// none changes the ledger.
fn attempts(example: &Value, rule_book: &str) -> Vec<pb::Transaction> {
    let callers = [
        json!({"national": {}}),
        json!({"province": "32"}),
        json!({"agency": "320500"}),
        json!({"institution": HOSPITAL}),
        json!({"person": PERSON}),
    ];
    let attempts = callers.map(|caller| {
        let mut transaction = example.clone();
        transaction["caller"] = caller;
        transaction["request_id"] = RequestId::fresh().to_string().into();
        transaction["not_after"] = "2020-01-01T00:00:00Z".into();
        let read = JsonCodec::of("Transaction").read::<pb::Transaction>(&transaction.to_string());
        read.unwrap_or_else(|error| panic!("{transaction}: {error:?}"))
    });

    let transaction_type =
        node::wire::transaction_from_proto(&attempts[0]).expect("a valid example").call.name();
    let rows = rule_book.lines().map(|line| line.split('|').skip(1).map(str::trim).collect::<Vec<_>>());
    let is_transaction_type =
        |cell: &str| cell.replace(['`', '_'], "").eq_ignore_ascii_case(transaction_type);
    let row = rows.into_iter().find(|cells| cells.first().is_some_and(|first| is_transaction_type(first)));
    let row =
        row.unwrap_or_else(|| panic!("docs/rules/rights.md lacks {transaction_type}: run scripts/golden.sh"));
    attempts.into_iter().zip(&row[1..]).filter(|(_, cell)| !cell.is_empty()).map(|(sent, _)| sent).collect()
}

/// For each transaction, true if the node lets it through to the rules.
async fn admitted(channel: &Channel, transactions: Vec<pb::Transaction>) -> Vec<bool> {
    let count = transactions.len();
    let request = pb::SubmitBatchRequest { transactions, seal: None };
    let answer =
        tokio::time::timeout(TIMEOUT, LedgerClient::new(channel.clone()).submit_batch(request)).await;
    let results = match answer.expect("in time") {
        Ok(answer) => answer.into_inner().results,
        Err(status) if reason_of(&status) == Some(Reason::MethodNotYours) => return vec![false; count],
        Err(status) => panic!("{status:?}"),
    };
    let is_admitted = |result: &pb::Result| {
        let is_foreign =
            result.problem.starts_with("is not yours") || result.problem.contains("through the desk");
        assert!(is_foreign || result.outcome() == pb::Outcome::Refused, "{result:?}");
        !is_foreign
    };
    results.iter().map(is_admitted).collect()
}

async fn find_transaction_types(channels: &[Channel]) -> Table {
    let rule_book = read("docs/rules/rights.md");
    let (_, rule_book) = rule_book.split_once(MARKER).expect("the rule book's table");
    let mut labels = Vec::new();
    let mut transactions = Vec::new();
    let mut table = Table::new();
    for (label, example) in examples() {
        transactions.extend(attempts(&example, rule_book));
        labels.resize(transactions.len(), label.clone());
        table.insert(label, Vec::new());
    }

    for (name, channel) in channels.iter().enumerate() {
        let admitted = admitted(channel, transactions.clone()).await;
        for (label, _) in labels.iter().zip(admitted).filter(|(_, is_admitted)| *is_admitted) {
            let names = table.get_mut(label).expect("each label has a row");
            names.push(name);
            names.dedup();
        }
    }
    table
}

async fn find_methods(channels: &[Channel]) -> Table {
    let mut table = Table::new();
    for method in all_methods() {
        let mut names = Vec::new();
        for (name, channel) in channels.iter().enumerate() {
            let result = tokio::time::timeout(TIMEOUT, call_method(channel, &method, Bytes::new())).await;
            let refusal = result.expect("in time").err().and_then(|status| reason_of(&status));
            if refusal != Some(Reason::MethodNotYours) {
                names.push(name);
            }
        }
        table.insert(format!("`{}`", method.path.trim_start_matches("/gongji.v1.")), names);
    }
    table
}

/// Writes a table, with one row for all that is open to the same names.
fn markdown(heading: &str, table: &Table, comma: &str) -> String {
    let mut groups: BTreeMap<&[usize], Vec<&str>> = BTreeMap::new();
    for (label, names) in table {
        assert!(!names.is_empty(), "{label} is open to nobody");
        groups.entry(names).or_default().push(label);
    }
    let kind = |name: &usize| {
        let name = NAMES[*name].replace("li.na", "…").replace(HOSPITAL, "…").replace("41000001", "…");
        format!("`{name}`")
    };
    let rows = groups.iter().map(|(names, labels)| {
        format!("| {} | {} |\n", labels.join(comma), names.iter().map(kind).collect::<Vec<_>>().join(comma))
    });
    format!("\n{heading}\n|---|---|\n{}", rows.collect::<String>())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_manual_has_the_rights_that_a_node_grants() {
    let nation = Nation::new();
    let node = nation.formed().await;
    nation.register_hospital(&node).await;
    let channels = NAMES.map(|name| nation.client(&node, &[name]).channel());
    let transaction_types = find_transaction_types(&channels).await;
    let methods = find_methods(&channels).await;
    node.shutdown().await;

    for page in PAGES {
        let tables = markdown(page.transaction_types, &transaction_types, page.comma)
            + &markdown(page.methods, &methods, page.comma);
        let text = read(page.path);
        let (by_hand, generated) = text.split_once(MARKER).expect("the marker before the tables");
        if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
            fs::write(in_workspace(page.path), format!("{by_hand}{MARKER}{tables}")).expect("written");
            continue;
        }
        let first_difference = generated.lines().zip(tables.lines()).find(|(old, new)| old != new);
        assert!(
            generated == tables,
            "{}: if this is meant, run scripts/golden.sh: {first_difference:?}",
            page.path
        );
    }
}
