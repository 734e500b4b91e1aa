//! The routes for items.

use super::guard::{Json, malformed_request};
use crate::desk::Desk;
use crate::draft::{Typed, check_note};
use crate::error::{Error, Result, json_response};
use crate::history;
use crate::item::{Action, Item, ItemId, LOST_SEARCH_TERM, State as ItemState};
use crate::staff::Clerk;
use crate::store::Search;
use crate::workflow::Command;
use axum::Extension;
use axum::extract::{Path, RawQuery, State};
use axum::response::Response;
use program::tr;
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use uuid::Uuid;

/// The maximum age of the items in the list `lost`: those that a restore of the ledger has undone, and that
/// are not done again.
const LOST_LISTED_FOR: Duration = Duration::from_secs(45 * 86_400);

/// The body of an action.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ActionBody {
    note: Option<String>,
}

pub async fn draft(
    State(desk): State<Arc<Desk>>,
    Extension(maker): Extension<Clerk>,
    Json(typed): Json<Typed>,
) -> Result<Response> {
    Ok(json_response(&draft_for_approval(&desk, &maker, typed).await?.to_json(&maker)))
}

/// Makes a draft, unless it needs an approver and the desk has none for it.
pub(super) async fn draft_for_approval(desk: &Desk, maker: &Clerk, typed: Typed) -> Result<Item> {
    let item = desk.workflow.draft(maker, typed).await?;
    if item.needs_approval
        && !desk.credentials().staff.values().any(|clerk| item.permits_action(clerk, Action::Approve))
    {
        let text = || {
            tr!(
                "nobody else at this desk could approve this. Let a colleague prepare it, or ask for another approver"
            )
        };
        return Err(Error::forbidden("NO_APPROVER", text));
    }
    Ok(item)
}

pub async fn show(
    State(desk): State<Arc<Desk>>,
    Extension(viewer): Extension<Clerk>,
    Path(id): Path<String>,
) -> Result<Response> {
    Ok(json_response(&desk.workflow.show(parse_id(&id)?, &viewer).await?.to_json(&viewer)))
}

/// Shows an item with fresh dry runs, for whoever is about to decide on it.
pub async fn forecast(
    State(desk): State<Arc<Desk>>,
    Extension(viewer): Extension<Clerk>,
    Path(id): Path<String>,
) -> Result<Response> {
    let item = desk.workflow.find(parse_id(&id)?, &viewer).await?;
    Ok(json_response(&desk.workflow.dry_run_again(item, &viewer).await?.to_json(&viewer)))
}

pub async fn act(
    State(desk): State<Arc<Desk>>,
    Extension(actor): Extension<Clerk>,
    Path((id, action)): Path<(String, String)>,
    Json(body): Json<ActionBody>,
) -> Result<Response> {
    let command = Command {
        item: parse_id(&id)?,
        action: serde_json::from_value(action.into()).map_err(|_| Error::not_found())?,
        actor: actor.clone(),
        note: check_note(body.note)?,
    };
    // A task of its own finishes the action even if the connection is cut.
    let task = tokio::spawn(async move { desk.workflow.act(command, &desk.credentials().staff).await });
    Ok(json_response(&task.await.map_err(|_| Error::bug())??.to_json(&actor)))
}

pub async fn list(
    State(desk): State<Arc<Desk>>,
    Extension(viewer): Extension<Clerk>,
    RawQuery(query): RawQuery,
) -> Result<Response> {
    let query = query.unwrap_or_default();
    let parameter = |name: &str| query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='));
    let store = &desk.workflow.store;
    let open = |is_wanted: &dyn Fn(&Item) -> bool| -> Vec<Value> {
        let items = store.open_items().into_iter();
        let shown = items.filter(|item| is_wanted(item) && item.is_visible_to(&viewer) && !item.is_too_old());
        shown.map(|item| item.to_json(&viewer)).collect()
    };
    let items = match (parameter("list"), parameter("month")) {
        (Some("inbox"), _) => open(&|item| item.state == ItemState::Waiting),
        (Some("open"), Some(month)) => open(&|item| item.month.as_deref() == Some(month)),
        (Some("mine"), _) => {
            let made = desk.workflow.with_answers(store.made_by(viewer.login.clone()).await?).await?;
            made.iter().map(|item| item.to_json(&viewer)).collect()
        }
        (Some("lost"), _) => {
            let from = SystemTime::now().checked_sub(LOST_LISTED_FOR);
            let mut lost = store
                .search_all(Search { term: Some(LOST_SEARCH_TERM.into()), from, ..Search::default() })
                .await?;
            lost.retain(|item| item.is_visible_to(&viewer));
            let lost = desk.workflow.with_answers(lost).await?;
            lost.iter()
                .filter(|item| item.state != ItemState::Done)
                .map(|item| item.to_json(&viewer))
                .collect()
        }
        (Some("person"), _) => {
            let person = parameter("id").filter(|id| Uuid::try_parse(id).is_ok());
            let person = person.ok_or_else(|| malformed_request().at("id"))?;
            let client = desk.client.on_behalf_of(&viewer.ledger_name());
            let mut items = history::items_about(&client, store, person, None).await?;
            items.retain(|item| item.is_visible_to(&viewer));
            desk.workflow.with_answers(items).await?.iter().map(|item| item.to_json(&viewer)).collect()
        }
        (Some("open"), None) => return Err(malformed_request().at("month")),
        _ => return Err(malformed_request().at("list")),
    };
    Ok(json_response(&json!({"items": items})))
}

pub(super) fn parse_id(text: &str) -> Result<ItemId> {
    text.parse().map_err(|_| Error::not_found())
}
