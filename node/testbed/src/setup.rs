//! Creates a country in a cluster.

use crate::history::{Expect, History, OpId};
use crate::{Error, poll};
use client::{BATCH_MAX, Client, Outcome, Reason};
use country::{Ask, Family, Plan};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

/// The first distance of an area's opening date from now. It doubles with every try, because the
/// ledger refuses a date that has passed.
const OPENS_IN: Duration = Duration::from_millis(300);
const OPENING_TRIES: u32 = 8;

/// The time that the clocks of the cluster show.
fn now(history: Option<&History>) -> SystemTime {
    history.map_or_else(SystemTime::now, History::now)
}

/// Submits requests in batches until every outcome is known. All must be done, or refused for one of these reasons. A
/// history keeps the calls.
///
/// # Errors
/// The cluster does not answer, or refuses for another reason.
pub async fn submit(
    client: &Client,
    history: Option<&History>,
    asks: Vec<Ask>,
    fine: &'static [Reason],
) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(asks.len());
    for part in asks.chunks(BATCH_MAX) {
        let history = history.cloned().unwrap_or_default();
        let expect = if fine.is_empty() { Expect::Done } else { Expect::Either(fine) };
        let ops: Vec<OpId> =
            part.iter().map(|ask| history.begin(history.with_id(ask.clone()), expect)).collect();
        outcomes.extend(history.settle(client, &ops).await?);
    }
    let is_fine = |outcome: &Outcome| match outcome {
        Outcome::Done(_) => true,
        Outcome::Refused(refused) => fine.contains(&refused.reason),
        Outcome::Reversed { .. } | Outcome::Unknown(_) => false,
    };
    match outcomes.iter().find(|outcome| !is_fine(outcome)) {
        Some(other) => Err(Error::NotDone(other.clone())),
        None => Ok(outcomes),
    }
}

/// Registers areas with a hospital and a pharmacy each, and opens them. Areas that exist are used.
///
/// # Errors
/// The cluster does not answer, or refuses.
pub async fn register(
    client: &Client,
    history: Option<&History>,
    areas: &[&'static str],
) -> Result<(), Error> {
    let registered = areas.iter().flat_map(|area| country::register(area)).collect();
    submit(client, history, registered, &[Reason::AreaExists]).await?;
    let mut closed = areas.to_vec();
    for attempt in 0..OPENING_TRIES {
        let from = now(history) + OPENS_IN * (1 << attempt);
        let opened = closed.iter().map(|area| country::open(area, from));
        // An area that was opened as often as possible is open.
        let fine = &[Reason::EffectiveInPast, Reason::OpeningsFull];
        let outcomes = submit(client, history, opened.collect(), fine).await?;
        let is_late = |outcome: &Outcome| matches!(outcome, Outcome::Refused(refused) if refused.reason == Reason::EffectiveInPast);
        closed = closed
            .into_iter()
            .zip(&outcomes)
            .filter(|(_, outcome)| is_late(outcome))
            .map(|(area, _)| area)
            .collect();
        if closed.is_empty() {
            // A leader's clock may be a little behind.
            let opened = from + Duration::from_millis(50);
            poll(2 * OPENS_IN * (1 << OPENING_TRIES), async || (now(history) > opened).then_some(())).await;
            return Ok(());
        }
    }
    Err(Error::TooLate {
        what: "an opening date that had not passed",
        limit: OPENS_IN * (1 << OPENING_TRIES),
    })
}

/// The number of transactions that create so many families.
pub const TRANSACTIONS_PER_FAMILY: usize = 8;

/// Creates families in open areas: enrols them, credits their accounts, and binds them.
///
/// # Errors
/// The cluster does not answer, or refuses.
pub async fn settle_families(
    client: &Client,
    history: Option<&History>,
    plan: &Plan,
) -> Result<Arc<[Family]>, Error> {
    let now = now(history);
    let mut families = plan.families();
    for part in families.chunks_mut(BATCH_MAX / TRANSACTIONS_PER_FAMILY) {
        let enrolled = part.iter().flat_map(|family| family.enrol(plan.credit, now)).collect();
        submit(client, history, enrolled, &[]).await?;
        let proposed = submit(client, history, part.iter().map(Family::propose).collect(), &[]).await?;
        for (family, outcome) in part.iter_mut().zip(proposed) {
            let receipt = outcome.done().ok();
            family.relation =
                receipt.as_ref().and_then(|receipt| receipt.relation()).unwrap_or_default().into();
        }
        let accepted = part.iter().flat_map(|family| family.accept(plan.quota)).collect();
        submit(client, history, accepted, &[]).await?;
    }
    Ok(families.into())
}
