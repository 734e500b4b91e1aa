//! Finds out whether the ledger has already applied an item that the store shows as unsent.
//!
//! A store from a backup lacks the request ids of later approvals. So the maker's decisions are compared with
//! the steps.

use crate::delivery::{outcome, recorded_result};
use crate::error::Result;
use crate::item::{Check, Item, Signer};
use crate::results;
use client::Client;
use proto::v1 as pb;
use std::collections::HashMap;
use std::time::SystemTime;
use wire::json::JsonCodec;

/// The item as the ledger has finished it. None if the ledger has none of its steps.
pub async fn finished(client: &Client, item: &Item) -> Result<Option<Item>> {
    let Some(since) = item.drafted_at_index else { return Ok(None) };
    let name = item.sender().to_string();
    let places: HashMap<String, usize> =
        item.steps.iter().map(|step| step.transaction.to_string()).zip(0..).collect();
    let mut found = item.clone();
    let mut pages = client.on_behalf_of(&item.sender()).decisions(&name);
    'pages: while let Some(page) = pages.next().await? {
        for decision in page.value {
            let position = wire::position_from_proto("decision", &decision.decision);
            if position.is_ok_and(|position| position.index <= since) {
                break 'pages;
            }
            let result = recorded_result(&decision).filter(|result| result.outcome() == pb::Outcome::Done);
            let sender = decision.sender.filter(|sender| sender.name == name);
            let (Some(result), Some(sender), Some(sent)) = (result, sender, decision.transaction) else {
                continue;
            };
            let bare = pb::Transaction { caller: sent.caller, call: sent.call, ..Default::default() };
            let Some(place) = places.get(&JsonCodec::of("Transaction").write_compact(&bare).to_string())
            else {
                continue;
            };

            let at = decision.at.and_then(|at| SystemTime::try_from(at).ok()).unwrap_or(item.made_at);
            let checker = Signer { login: sender.approver, name: String::new() };
            found.steps[*place].result = Some(results::to_json(&result));
            found.check = (!checker.login.is_empty()).then_some(Check { checker, at, note: None });
            found.released_at = Some(at);
        }
    }
    Ok(found.released_at.map(|_| Item { state: outcome(&found), ..found }))
}
