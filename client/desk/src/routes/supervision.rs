//! The routes that show an office's work, and the risk report.

use super::guard::{Json, malformed_request};
use crate::desk::Desk;
use crate::error::{Error, Result, json_response};
use crate::export::{Export, Format};
use crate::item::{Item, search_key};
use crate::staff::{Clerk, SUPERVISORS};
use crate::store::Search;
use axum::Extension;
use axum::extract::{Path, State};
use axum::response::Response;
use serde::Deserialize;
use serde_json::{Value, json};
use statement::rankings::{RankingKind, Rankings, read_aid};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};
use wire::json::JsonCodec;

const RISK_ROWS: usize = 20;
/// The most payments that a case lists. Once those are recovered, it lists the next ones.
const MAX_CASE_PAYMENTS: usize = 1_000;

/// A search for items. It is posted, so that nothing typed reaches the log of a proxy.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Filter {
    /// The id of an item, a person or a payment, a bank's reference, an institution's code, or a case number
    /// or a part of it.
    term: Option<String>,
    /// The login or the name of the maker or the checker.
    clerk: Option<String>,
    /// Seconds since 1970.
    from: Option<u32>,
    until: Option<u32>,
    before: Option<String>,
}

impl Filter {
    /// The search, and the test for what it finds.
    fn parse(self, viewer: &Clerk) -> Result<(Search, impl Fn(&Item) -> bool + Clone + Send + use<>)> {
        let time = |seconds: u32| UNIX_EPOCH + Duration::from_secs(seconds.into());
        let before = self.before.map(|id| id.parse()).transpose();
        let search = Search {
            term: self.term.as_deref().map(search_key),
            from: self.from.map(time),
            until: self.until.map(time),
            before: before.map_err(|_| malformed_request().at("before"))?,
        };
        let clerk = self.clerk.as_deref().map(search_key);
        let viewer = viewer.clone();
        let is_wanted = move |item: &Item| {
            let signers = [&item.maker].into_iter().chain(item.check.as_ref().map(|check| &check.checker));
            let mut names = signers.flat_map(|signer| [&signer.login, &signer.name]);
            item.is_visible_to(&viewer)
                && clerk.as_ref().is_none_or(|clerk| names.any(|name| search_key(name) == *clerk))
        };
        Ok((search, is_wanted))
    }
}

/// Searches for items. Everybody may search by a term, but only supervisors may list all items.
pub async fn search(
    State(desk): State<Arc<Desk>>,
    Extension(viewer): Extension<Clerk>,
    Json(filter): Json<Filter>,
) -> Result<Response> {
    if filter.term.is_none() {
        viewer.require_any(SUPERVISORS)?;
    }
    let (search, is_wanted) = filter.parse(&viewer)?;
    let page = desk.workflow.store.search(search, is_wanted).await?;
    let items = desk.workflow.with_answers(page.items).await?;
    let items: Value = items.iter().map(|item| item.to_json(&viewer)).collect();
    Ok(json_response(&json!({"items": items, "next": page.next.map(|id| id.to_string())})))
}

/// Answers with a file of all items that a search finds.
pub async fn export(
    State(desk): State<Arc<Desk>>,
    Extension(viewer): Extension<Clerk>,
    Path(format): Path<Format>,
    Json(filter): Json<Filter>,
) -> Result<Response> {
    viewer.require_any(SUPERVISORS)?;
    let (search, is_wanted) = filter.parse(&viewer)?;
    let export = Export { workflow: desk.workflow.clone(), search, is_wanted, office: viewer.office, format };
    let download = desk.downloads.write(move |dir| export.write(dir)).await?;
    tracing::info!(login = viewer.login, file = download.name, "items are exported");
    Ok(download.into_response())
}

pub async fn risks(
    State(desk): State<Arc<Desk>>,
    Extension(viewer): Extension<Clerk>,
    Path(month): Path<String>,
) -> Result<Response> {
    viewer.require_any(SUPERVISORS)?;
    let month = wire::month_from_proto("month", &month).map_err(|_| malformed_request().at("month"))?;
    let _turn = desk.risk_report.lock().await;
    let report = Rankings::read(&desk.client.on_behalf_of(&viewer.ledger_name()), month, RISK_ROWS).await?;
    Ok(json_response(&report.to_json()))
}

/// The payments of one row of a ranking.
pub async fn case(
    State(desk): State<Arc<Desk>>,
    Extension(viewer): Extension<Clerk>,
    Path((month, ranking, name)): Path<(String, String, String)>,
) -> Result<Response> {
    viewer.require_any(SUPERVISORS)?;
    let month = wire::month_from_proto("month", &month).map_err(|_| malformed_request().at("month"))?;
    let ranking =
        RankingKind::ALL.into_iter().find(|known| known.name() == ranking).ok_or_else(Error::not_found)?;
    let mut parts = Vec::new();
    let mut count = 0;
    let mut total = 0;
    let collect = |part: &proto::v1::AidPart, fen| {
        if ranking.row_of(part) == Some(&name) {
            count += 1;
            total += fen;
            parts.extend((count <= MAX_CASE_PAYMENTS).then(|| JsonCodec::of("AidPart").write(part)));
        }
    };
    read_aid(&desk.client.on_behalf_of(&viewer.ledger_name()), month, collect).await?;
    Ok(json_response(&json!({"parts": parts, "count": count, "amount": wire::format_signed_yuan(total)})))
}
