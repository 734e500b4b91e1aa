//! The ledger's side of a changeover: waits for its date, decides which task may call the book before and
//! after it, and ends the quotas of a province that leaves.

use crate::error::{BridgeError, Exit, Result, mask};
use crate::ledger::{Ledger, LedgerStatus, ledger_error, time_of};
use client::v1::{PostingKind, Relation, RelationState};
use client::{Error, Outcome, Reason, Side};
use proto::text;
use std::time::{Duration, SystemTime};
use tokio::time::sleep;

/// The tick interval of a command. It is shorter than that of the service, because a user is waiting.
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

/// The purpose for which a bridge follows the feed.
///
/// While the ledger keeps the accounts, its account list tells the book to spend all frozen money. Any client
/// of the province can switch to that state by mistake, so only a hand-back acts on such a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Task {
    /// The long-running service. It waits while the ledger keeps the accounts.
    Service,
    /// `take-over` or `leave`.
    Command,
    HandBack,
}

impl Task {
    /// True if the task may call the book, and false if it must wait. Fails if it must end.
    pub fn may_book(self, ledger: &Ledger, status: &LedgerStatus) -> Result<bool> {
        match (self, status.is_externally_held()) {
            (Task::Service | Task::Command, true) | (Task::HandBack, false) => Ok(true),
            (Task::Service, false) => Ok(false),
            (Task::Command, false) => Err(ledger_keeps_accounts(&ledger.province)),
            (Task::HandBack, true) => Err(BridgeError::new(
                Exit::WrongState,
                text!("the accounts have got another keeper meanwhile"),
            )
            .next(text!("keep the service running: it gives back what the hand-back has taken"))),
        }
    }
}

/// The error that the ledger keeps the accounts. It suggests switching back, or a hand-back.
pub fn ledger_keeps_accounts(province: &str) -> BridgeError {
    BridgeError::new(Exit::WrongState, text!("the ledger keeps the accounts, so the bridge books nothing")).next(
        text!(
            "if that is a mistake: gongji send set-account-keeping --province {} --outside --effective now; otherwise: gongji-bridge hand-back",
            province
        ),
    )
}

/// Milliseconds since 1970.
pub fn millis(time: SystemTime) -> u64 {
    time.duration_since(SystemTime::UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
}

/// True if the changeover at `changeover_ms` is still in the ledger's history, and a later one has made the
/// accounts externally held again.
pub async fn is_externally_held_again(
    ledger: &Ledger,
    status: &LedgerStatus,
    changeover_ms: u64,
) -> Result<bool> {
    if !status.is_externally_held() || millis(status.since()) <= changeover_ms {
        return Ok(false);
    }
    let versions =
        ledger.client.province(&ledger.province).await.map_err(ledger_error)?.value.keeping_versions;
    Ok(versions.iter().any(|version| version.outside && millis(time_of(version.effective)) == changeover_ms))
}

/// False if the feed from index `from` on shows no credit made while the ledger kept the accounts. The book
/// then lacks only payments and refunds. A credit may duplicate a balance that the book already has, so it
/// needs an operator's decision.
pub async fn may_have_credited(ledger: &Ledger, status: &LedgerStatus, mut from: u64) -> Result<bool> {
    let mut feed = ledger.client.feed(Some(from)).skipping_unreachable_nodes();
    while from.cast_signed() <= status.index {
        let page = match (feed.next().await, feed.lost()) {
            (_, Some(lost)) => {
                from = lost.end;
                feed = ledger.client.feed(Some(from)).skipping_unreachable_nodes();
                continue;
            }
            (Err(Error::Compacted { .. }), None) => return Ok(true),
            (page, None) => page.map_err(ledger_error)?,
        };
        let postings = page.events.iter().flat_map(|event| &event.postings);
        let mut own = postings.filter(|posting| posting.area.starts_with(&ledger.province));
        if own.any(|posting| !posting.outside && posting.kind() == PostingKind::Credited) {
            return Ok(true);
        }
        from = page.next;
    }
    Ok(false)
}

/// Waits until the accounts are kept as wanted. Fails if no such change is scheduled.
pub async fn wait_for_keeping(ledger: &Ledger, keeping: AccountKeeping) -> Result<LedgerStatus> {
    let outside = keeping == AccountKeeping::Outside;
    let wanted = if outside { "outside" } else { "inside" };
    let mut has_logged = false;
    loop {
        let status = ledger.status().await?;
        if status.is_externally_held() == outside {
            return Ok(status);
        }
        let Some(until) = status.until() else {
            let province = &ledger.province;
            let what = if outside {
                text!("the accounts of province {} are not outside the ledger", province)
            } else {
                text!("the accounts of province {} are not inside the ledger", province)
            };
            let keeper = if outside { "outside" } else { "ledger" };
            let next =
                format!("gongji scheme keeping {keeper} --province {province} --from now | gongji submit");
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
            // The relation's money stays in the bridge's tables, so the command will report that it has not
            // finished.
            other => tracing::warn!(
                relation = relation.relation,
                "not ended: {:?}",
                other.done().err().map(|error| mask(&error))
            ),
        }
    }
    Ok(released)
}
