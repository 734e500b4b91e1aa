//! Finds out whether a province's book has funded a quota. Until then, the item has the state `Applied`.
//!
//! The desk asks the ledger on demand, and stores the answer, so that a printed slip never changes
//! afterwards.

use crate::error::Result;
use crate::item::{Item, State};
use crate::store::Store;
use client::Client;
use futures::future::join_all;
use proto::v1::ApplicationState;
use std::sync::Arc;
use std::time::Duration;
use wire::json::JsonCodec;

/// A short timeout, so that items can be shown while the ledger does not answer.
const DEADLINE: Duration = Duration::from_secs(2);

/// The same items, with the answers that have come for their applications.
pub async fn with_answers(client: &Client, store: &Arc<Store>, items: Vec<Item>) -> Result<Vec<Item>> {
    let client = client.within(DEADLINE);
    join_all(items.into_iter().map(|item| with_funding_answer(&client, store, item)))
        .await
        .into_iter()
        .collect()
}

async fn with_funding_answer(client: &Client, store: &Arc<Store>, item: Item) -> Result<Item> {
    let Some(id) = (item.state == State::Applied).then(|| item.application_id()).flatten() else {
        return Ok(item);
    };
    let Ok(found) = client.on_behalf_of(&item.maker_name()).application(id).await else { return Ok(item) };
    let state = match found.value.state() {
        ApplicationState::Funded => State::Done,
        ApplicationState::Declined | ApplicationState::Lapsed => State::Declined,
        ApplicationState::Open | ApplicationState::Unspecified => return Ok(item),
    };
    let application = Some(JsonCodec::of("Application").write(&found.value));
    let answer = move |item: &mut Item| (item.state, item.application) = (state, application);
    Ok(store.update(item.id, |item| item.state == State::Applied, answer).await?.item)
}
