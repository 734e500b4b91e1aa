//! Compares the bank references of an item with those of earlier ones.

use crate::error::{Error, Result};
use crate::item::{Item, State, Step, search_key};
use crate::results::is_refusal;
use crate::store::{Search, Store};
use axum::http::StatusCode;
use program::tr;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Refuses a reference that has marked the same line before, because its transfer would count twice. One
/// transfer may pay several lines, so any other reuse is only returned, with the id of the earlier item.
pub async fn check(store: &Arc<Store>, item: &Item) -> Result<BTreeMap<String, String>> {
    let references: BTreeSet<&String> =
        item.steps.iter().filter_map(|step| item.reference_of(step)).collect();
    let mut reused = BTreeMap::new();
    for reference in references {
        let key = search_key(reference);
        let earlier = store.search_all(Search { term: Some(key.clone()), ..Search::default() }).await?;
        refuse_second_mark(item, &earlier, &key)?;
        let has_used = |other: &&Item| {
            matches!(other.state, State::Waiting | State::Unknown | State::Done | State::PartlyDone)
                && !marks(other, &key).is_empty()
        };
        reused.extend(earlier.iter().find(has_used).map(|other| (reference.clone(), other.id.to_string())));
    }
    Ok(reused)
}

fn refuse_second_mark(item: &Item, earlier: &[Item], key: &str) -> Result<()> {
    let lines: BTreeSet<[&str; 3]> = marks(item, key).into_iter().map(line_of).collect();
    for other in earlier {
        for step in marks(other, key) {
            let is_done = step.result.as_ref().is_some_and(|result| !is_refusal(result));
            let line = line_of(step);
            if is_done && lines.contains(&line) {
                let [_, _, payee] = line;
                let field = format!("reference-{}", payee.get(..2).unwrap_or_default());
                let text = || {
                    tr!("this bank reference has marked the same line before. Give that of the new transfer")
                };
                return Err(Error::new(StatusCode::CONFLICT, "REFERENCE_USED", text)
                    .at(&field)
                    .because_of(other.id));
            }
        }
    }
    Ok(())
}

/// The steps that mark a payment with a reference, as `search_key` writes it.
fn marks<'a>(item: &'a Item, key: &str) -> Vec<&'a Step> {
    let has_reference = |step: &&Step| item.reference_of(step).is_some_and(|own| search_key(own) == key);
    item.steps.iter().filter(has_reference).collect()
}

/// The month, the payer and the payee.
fn line_of(step: &Step) -> [&str; 3] {
    let (_, fields) = step.call();
    ["month", "payer", "payee"].map(|name| fields[name].as_str().unwrap_or_default())
}
