//! Writes the statements of all provinces for a month with the program, and compares them. Then it
//! submits marks as a clerk makes them.

use super::export::fen;
use super::months::Balance;
use super::{gongji, text};
use client::{Client, v1};
use ledger::Province;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

/// Sums over all statements.
#[derive(Debug, Default)]
pub struct Totals {
    /// The debts between provinces, in fen.
    pub owed: i128,
    /// Movements that stand in the statements of two provinces.
    pub movements: u64,
}

impl Totals {
    pub fn add(&mut self, other: Totals) {
        self.owed += other.owed;
        self.movements += other.movements;
    }
}

/// Checks the statements of a month. Each must have its province's balance, and those of every two
/// provinces must agree row by row.
pub fn check(
    address: &str,
    month: &str,
    provinces: &[Province],
    balances: &BTreeMap<String, Balance>,
    folder: &Path,
) -> Totals {
    let mut totals = Totals::default();
    let codes: Vec<String> = provinces.iter().map(|province| format!("{:02}", province.code())).collect();
    for (index, code) in codes.iter().enumerate() {
        let out = folder.join(code);
        let build = ["statement", "build", month, "--province", code, "--out", text(&out)];
        // The program compares the sums of a statement with one another, and fails if they differ.
        let built = json(&gongji(&[&build[..], &["--addr", address, "-o", "json"]].concat()));
        let [payable, receivable] = ["payable", "receivable"].map(|sum| fen(string(&built[sum])));
        let balance = balances.get(code).copied().unwrap_or_default();
        assert_eq!(Balance { payable, receivable }, balance, "the statement of {code} for {month}");
        totals.owed += payable;
        for other in &codes[..index] {
            let other = folder.join(other);
            let compared = gongji(&["statement", "diff", text(&out), text(&other), "-o", "json"]);
            for page in json(&compared)["pages"].as_array().expect("pages") {
                if page["page"] == "details" {
                    totals.movements += string(&page["ours"]["rows"]).parse::<u64>().expect("a number");
                }
            }
        }
    }
    totals
}

/// Marks the lines of a province, and submits the marks twice. The second time, nothing is done.
pub async fn mark(address: &str, client: &Client, month: &str, folder: &Path) {
    let lines = async |province: &str| -> Vec<v1::ClearingLine> {
        client.clearing(month).province(province).page_size(1_000).all().await.expect("the lines")
    };
    let first = lines("").await.swap_remove(0);
    let province = &first.payer[..2];
    let mut page = "处理,异议案号或银行流水号,月份,省份,付方统筹区,收方统筹区,清算金额,未付金额\n".to_owned();
    for (index, line) in lines(province).await.iter().enumerate() {
        let mark = if index == 0 { "有异议：其他,T-1" } else { "确认," };
        let v1::ClearingLine { payer, payee, amount, outstanding, .. } = line;
        page += &format!("{mark},{month},{province},{payer},{payee},{amount},{outstanding}\n");
    }
    let file = folder.join("marked.csv");
    std::fs::write(&file, page).expect("written");
    let submit = ["statement", "submit", text(&file), "--addr", address, "-o", "json"];
    let shown = json(&gongji(&submit));
    assert_eq!(shown["sent"], false);
    assert!(
        lines(province).await[0].disputes.iter().all(|dispute| dispute.file != "T-1"),
        "nobody has approved it"
    );
    for _ in 0..2 {
        let sent = json(&gongji(&[&submit[..], &["--approve", string(&shown["code"])]].concat()));
        assert_eq!(sent["sent"], true);
    }
    let lines = lines(province).await;
    assert_eq!(lines[0].disputes.iter().filter(|dispute| dispute.file == "T-1").count(), 1, "{:?}", lines[0]);
    for line in &lines[1..] {
        let confirmed = [(&line.payer, line.payer_confirmed), (&line.payee, line.payee_confirmed)];
        assert!(
            confirmed.iter().all(|(area, confirmed)| !area.starts_with(province) || *confirmed),
            "{line:?}"
        );
    }
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| panic!("{error}: {text}"))
}

fn string(value: &Value) -> &str {
    value.as_str().expect("a text")
}
