//! Shows the clearing lines of a month.

use crate::show;
use serde_json::Value;
use spreadsheet::yuan;
use statement::data::ClearingLine;

/// Reads a month such as `2026-10` or `2026年10月`.
pub fn month(text: &str) -> Result<String, String> {
    spreadsheet::text::parse_month(text).ok_or_else(|| tr!("write {}", tr!("month such as 2026-10")))
}

/// Formats the clearing lines with the amounts still due to the payee and to the fund, followed by their
/// disputes and pending recalls.
pub fn table(lines: &[Value]) -> String {
    if lines.is_empty() {
        return tr!("none");
    }
    let mut rows = lines.to_vec();
    let mut disputes = Vec::new();
    for row in &mut rows {
        let fen = |name: &str| row[name].as_str().and_then(yuan::parse).unwrap_or_default();
        let fund = ClearingLine::unreturned_advance(fen("advanced"), fen("paid"));
        let outstanding = fen("outstanding");
        row["to the fund"] = yuan::text(fund).into();
        row["to the payee"] = yuan::text(outstanding - fund).into();
        for mut dispute in row["disputes"].as_array().cloned().unwrap_or_default() {
            dispute["payer"] = row["payer"].clone();
            dispute["payee"] = row["payee"].clone();
            disputes.push(dispute);
        }
    }
    let headings =
        ["payer", "payee", "amount", "payer_confirmed", "payee_confirmed", "advanced", "paid", "outstanding"];
    let mut tables = vec![show::rows(&rows, &[&headings[..], &["to the payee", "to the fund"]].concat())];
    if !disputes.is_empty() {
        let headings = ["payer", "payee", "province", "reason", "file", "at"];
        tables.push(format!("{}\n{}", tr!("Disputes:"), show::rows(&disputes, &headings)));
    }
    rows.retain(|row| row["recall"].is_string());
    if !rows.is_empty() {
        let title = tr!("Recalls that wait for the payee's confirmation, and still count as paid:");
        let headings = ["payer", "payee", "paid", "recall"];
        tables.push(format!("{title}\n{}", show::rows(&rows, &headings)));
    }
    tables.join("\n\n")
}
