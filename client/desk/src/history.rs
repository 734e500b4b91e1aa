//! The items about a person, under each id that the person has had.

use crate::basis::found;
use crate::error::Result;
use crate::item::{Item, State};
use crate::store::{Search, Store};
use client::Client;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::SystemTime;

/// The items about a person since `from`, newest first. Former ids come from the ledger, if the client may
/// read the person. A wrong id is found through the item that has freed it, and counts only until then,
/// because it is somebody else's afterwards.
pub async fn items_about(
    client: &Client,
    store: &Arc<Store>,
    person: &str,
    from: Option<SystemTime>,
) -> Result<Vec<Item>> {
    let former = found(client.person(person).await)?.map(|record| record.former_ids).unwrap_or_default();
    let mut ids: Vec<_> = former.into_iter().chain([person.to_owned()]).map(|id| (id, None)).collect();
    let mut searched = BTreeSet::new();
    let mut items = BTreeMap::new();
    while let Some((id, until)) = ids.pop() {
        if !searched.insert(id.clone()) {
            continue;
        }
        for item in store.search_all(Search { term: Some(id.clone()), from, until, before: None }).await? {
            ids.extend(id_before(&item, &id).map(|earlier| (earlier, item.released_at)));
            items.insert(item.id, item);
        }
    }
    Ok(items.into_values().rev().collect())
}

/// The id that an item has replaced by this one.
fn id_before(item: &Item, id: &str) -> Option<String> {
    let earlier = match item.steps[0].call() {
        ("replace_id", fields) if fields["new_id"] == id => &fields["person"],
        ("free_id", fields) if fields["new_id"] == id => &fields["id"],
        _ => return None,
    };
    earlier.as_str().filter(|_| item.state == State::Done).map(str::to_owned)
}
