//! The HTTP routes of the desk, and their handlers.

mod guard;
mod items;
mod ledger;
mod payment_runs;
mod statements;
mod supervision;

pub use guard::Peer;

use crate::desk::Desk;
use crate::error::{Error, Result, json_response};
use crate::identity_number::{self, TypedDocument};
use crate::item::Action;
use crate::key_check::{self, KeyFault};
use crate::staff::{Clerk, Role};
use crate::versions::Setting;
use axum::extract::{Path, Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::{from_fn_with_state, map_response};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use guard::Json;
use program::tr;
use serde_json::json;
use std::sync::Arc;

const INDEX: &str = "desk/index.html";

/// All routes. Pages need no sign-in, so that they can explain why a sign-in has failed.
pub fn router(desk: Arc<Desk>) -> Router {
    Router::new()
        .route("/desk/me", get(me))
        .route("/desk/identify", post(identify))
        .route("/desk/transaction-types", get(transaction_types))
        .route("/desk/search", post(supervision::search))
        .route("/desk/export/{format}", post(supervision::export))
        .route("/desk/risks/{month}", get(supervision::risks))
        .route("/desk/risks/{month}/{ranking}/{*name}", get(supervision::case))
        .route("/desk/settings/{transaction_type}", post(versions))
        .route("/desk/payees/{month}", get(payment_runs::payees))
        .route("/desk/payees/{month}/waiting", get(payment_runs::waiting))
        .route("/desk/payees/{month}/run", post(payment_runs::draft_run))
        .route("/desk/payees/{month}/results", post(payment_runs::draft_results))
        .route("/desk/runs/{id}/{format}", get(payment_runs::download_run))
        .route("/desk/items", get(items::list).post(items::draft))
        .route("/desk/items/{id}", get(items::show))
        .route("/desk/items/{id}/forecast", get(items::forecast))
        .route("/desk/items/{id}/{action}", post(items::act))
        .route("/desk/statements/{month}/{file}", get(statements::download))
        .route("/v1/{*path}", get(ledger::pass_on))
        .route_layer(from_fn_with_state(desk.clone(), guard::require_sign_in))
        .fallback(page)
        .layer(from_fn_with_state(desk.clone(), guard::admit))
        .layer(map_response(program::pages::with_security_headers))
        .with_state(desk)
}

async fn page(State(desk): State<Arc<Desk>>, request: Request) -> Response {
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        return Error::not_found().into_response();
    }
    program::pages::serve_file(desk.console_files.as_deref(), INDEX, &request)
}

async fn me(State(desk): State<Arc<Desk>>, Extension(clerk): Extension<Clerk>) -> Response {
    let open = desk.workflow.store.open_items();
    let inbox = open.iter().filter(|item| item.actions_of(&clerk).contains(&Action::Approve));
    let credentials = desk.credentials();
    let has_approver_for = |office| {
        let mut colleagues = credentials.staff.values().filter(|other| other.login != clerk.login);
        colleagues.any(|other| other.has(Role::Approver) && other.office.contains(office))
    };
    json_response(&json!({
        "login": clerk.login,
        "name": clerk.name,
        "office": clerk.office.to_string(),
        "roles": clerk.roles,
        "desk": desk.settings.office.to_string(),
        "has_person_key": desk.person_key.is_some(),
        "has_approver": has_approver_for(clerk.office),
        "has_provincial_approver": has_approver_for(desk.settings.office),
        "inbox": inbox.count(),
        "masks": desk.workflow.cards.masks_of(&clerk.login),
    }))
}

async fn transaction_types(Extension(clerk): Extension<Clerk>) -> Response {
    json_response(&json!({"types": crate::catalogue::to_json(clerk.office)}))
}

/// The versions of the setting that a transaction with these fields would replace.
async fn versions(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Path(transaction_type): Path<String>,
    Json(fields): Json<serde_json::Value>,
) -> Result<Response> {
    identity_number::refuse_number_in_fields(&fields, "")?;
    let setting = Setting::of(&transaction_type, &fields).ok_or_else(Error::not_found)?;
    let versions = setting.read(&desk.client.on_behalf_of(&clerk.ledger_name())).await?;
    Ok(json_response(&json!({"versions": versions})))
}

async fn identify(
    State(desk): State<Arc<Desk>>,
    Extension(clerk): Extension<Clerk>,
    Json(document): Json<TypedDocument>,
) -> Result<Response> {
    let card = identity_number::identify(desk.person_key.as_ref(), &document)?;
    check_key(&desk, &clerk).await?;
    tracing::info!(login = clerk.login, "an identity number is turned into an id");
    desk.workflow.cards.remember(&clerk.login, &card.person, &card.mask);
    Ok(json_response(&json!(card)))
}

/// Fails unless the ledger has the desk's key at this moment. The national agency may have changed the key
/// since the start.
async fn check_key(desk: &Desk, clerk: &Clerk) -> Result<()> {
    let Some(key) = &desk.person_key else { return Ok(()) };
    let client = desk.client.on_behalf_of(&clerk.ledger_name());
    let Some(fault) = key_check::fault_of(key, &client).await? else { return Ok(()) };

    tracing::error!(
        ?fault,
        "the ledger does not have the desk's pseudonymisation key, so identity numbers are refused"
    );
    let text = || match fault {
        KeyFault::NoneRecorded => {
            tr!(
                "the ledger has no pseudonymisation key yet. The national agency must run gongji scheme key FILE"
            )
        }
        KeyFault::Other => {
            tr!(
                "this desk's pseudonymisation key is not the ledger's. Its operators must restart it with the key that is in use"
            )
        }
    };
    Err(Error::new(StatusCode::CONFLICT, "WRONG_PERSON_KEY", text).at("number"))
}
