//! Compares what the clerks were told at their desks with what the desks list, and with what the ledger has
//! recorded.

use crate::country::Country;
use crate::deployment::desk::Clerk;
use crate::money::{items, text};
use serde_json::Value;
use std::collections::BTreeMap;

/// Checks that nothing waits or is unknown in the evening, and that no desk has sent an item that its maker
/// gave up.
pub async fn compare_items(country: &Country) {
    for desk in &country.desks {
        for maker in desk.staff().filter(|clerk| clerk.role != Clerk::APPROVER) {
            let listed = desk.get(maker, "/desk/items?list=mine").await.json();
            for item in items(&listed["items"]) {
                let is_known = country.sent_items.iter().any(|sent| item["id"] == sent.id);
                let states: &[&str] = if is_known {
                    &["done", "applied", "declined", "refused", "partly_done"]
                } else {
                    &["outdated"]
                };
                assert!(states.contains(&text(&item["state"])), "{} is left with {item}", maker.login());
            }
        }
    }
}

/// What the ledger says about a decision that has come through a desk.
#[derive(Debug, PartialEq, Eq)]
struct Attribution {
    name: String,
    serial: String,
    approver: Option<String>,
    transaction_type: String,
    outcome: String,
}

/// Checks that the exported decisions with a desk's certificate are the transactions of the items, one for
/// each.
pub fn compare_decisions(country: &Country, export: &[Value]) {
    let is_of_desk = |line: &&Value| country.desks.iter().any(|desk| line["sender"]["serial"] == desk.serial);
    let is_of_item = |line: &&Value| line["transaction"]["report_repeated"].is_null();
    let mut recorded: BTreeMap<String, &Value> =
        export.iter().filter(is_of_desk).filter(is_of_item).map(|line| (decision_id(line), line)).collect();
    for item in &country.sent_items {
        for result in &item.results {
            let line = recorded.remove(&decision_id(result));
            let line =
                line.unwrap_or_else(|| panic!("item {} has no decision of its own for {result}", item.id));
            let expected = Attribution {
                name: item.team.maker.name(),
                serial: country.desk(item.team.maker).serial.clone(),
                approver: item.team.approver.map(Clerk::login),
                transaction_type: item.transaction_type.clone(),
                outcome: text(&result["outcome"]).into(),
            };
            assert_eq!(attribution(line), expected, "item {}", item.id);
        }
    }
    assert!(recorded.is_empty(), "the desks have sent more than their items: {recorded:?}");
    eprintln!("the ledger names the makers and approvers of {} items", country.sent_items.len());
}

/// The id of the decision in a result or in a line of an export.
pub fn decision_id(decided: &Value) -> String {
    format!("{}-{}", text(&decided["index"]), decided["place"])
}

fn attribution(line: &Value) -> Attribution {
    let sender = &line["sender"];
    let mut keys = line["transaction"].as_object().expect("a transaction").keys();
    Attribution {
        name: text(&sender["name"]).into(),
        serial: text(&sender["serial"]).into(),
        approver: sender["approver"].as_str().filter(|login| !login.is_empty()).map(String::from),
        transaction_type: keys
            .find(|key| !["request_id", "caller"].contains(&key.as_str()))
            .expect("a transaction type")
            .clone(),
        outcome: text(&line["outcome"]).into(),
    }
}
