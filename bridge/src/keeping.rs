//! The ledger's side of a changeover: waits for its date, and ends the quotas of a province that leaves.

use crate::error::{BridgeError, Exit, Result, mask};
use crate::ledger::{Ledger, LedgerStatus, ledger_error};
use client::v1::{Relation, RelationState};
use client::{Outcome, Reason, Side};
use i18n::message;
use std::time::Duration;
use tokio::time::sleep;

/// The tick interval of a command. It is shorter than that of the service, because somebody waits.
pub const TICK_INTERVAL: Duration = Duration::from_millis(100);
/// The limit of persons whose relations are ended at the same time.
pub const MAX_CONCURRENT_RELEASES: usize = 64;
/// The longest sleep while waiting for the date of a changeover, which may be moved meanwhile.
const MAX_CHANGEOVER_SLEEP: Duration = Duration::from_secs(10);

/// Where the accounts of the province are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccountKeeping {
    /// In the ledger.
    Inside,
    /// In the province's own book.
    Outside,
}

/// Waits until the accounts are kept as wanted. Fails if no such change is scheduled.
pub async fn wait_for_keeping(ledger: &Ledger, keeping: AccountKeeping) -> Result<LedgerStatus> {
    let outside = keeping == AccountKeeping::Outside;
    let wanted = if outside { "outside" } else { "inside" };
    let mut has_logged = false;
    loop {
        let status = ledger.status().await?;
        if status.is_outside() == outside {
            return Ok(status);
        }
        let Some(until) = status.until() else {
            let province = &ledger.province;
            let what = if outside {
                message!("the accounts of province {} are not outside the ledger", province)
            } else {
                message!("the accounts of province {} are not inside the ledger", province)
            };
            let next = message!(
                "send set_account_keeping with outside = {outside}, as docs/bridge.md shows",
                outside
            );
            return Err(BridgeError::new(Exit::WrongState, what).next(next));
        };
        let remaining = until.duration_since(status.time).unwrap_or_default();
        if !has_logged {
            has_logged = true;
            tracing::info!("the accounts will be {wanted} in {} s; waiting", remaining.as_secs() + 1);
        }
        sleep(remaining.clamp(TICK_INTERVAL, MAX_CHANGEOVER_SLEEP)).await;
    }
}

/// Ends the relations in which a person gives quota. Returns their number.
pub async fn release(ledger: &Ledger, donor: &str) -> Result<usize> {
    let client = &ledger.client;
    let mut released = 0;
    let relations = client.relations(donor, Side::Donor).all().await.map_err(ledger_error)?;
    let has_quota =
        |relation: &&Relation| relation.state() == RelationState::Active && relation.direct.is_none();
    for relation in relations.iter().filter(has_quota) {
        match client.release_relation(&relation.relation).send().await.map_err(ledger_error)? {
            Outcome::Done(_) => released += 1,
            Outcome::Refused(refused) if refused.reason == Reason::RelationNotActive => {}
            // Its money stays in the tables, so the command says that it has not finished.
            other => tracing::warn!(
                relation = relation.relation,
                "not ended: {:?}",
                other.done().err().map(|error| mask(&error))
            ),
        }
    }
    Ok(released)
}
