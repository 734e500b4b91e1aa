//! Creates the fixture in a cluster: open areas, their institutions, and families with quotas.

use crate::history::{ExpectedAnswer, History, OpId};
use crate::{Error, poll};
use client::{BATCH_MAX, Client, Outcome, Reason};
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use workload::{Family, Plan, Request};

/// How far in the future the first attempt opens an area. It doubles with every attempt, because the ledger
/// refuses a time that has passed.
const FIRST_OPENING_DELAY: Duration = Duration::from_millis(300);
const MAX_OPENING_ATTEMPTS: u32 = 8;

/// The time that the clocks of the cluster show.
fn now(history: Option<&History>) -> SystemTime {
    history.map_or_else(SystemTime::now, History::now)
}

/// Submits requests in batches until every outcome is known. Each must succeed, or be refused for one of the
/// `allowed_refusals`. The calls are recorded in `history`, if given.
///
/// # Errors
/// The cluster does not answer, or refuses for another reason.
pub async fn submit(
    client: &Client,
    history: Option<&History>,
    requests: Vec<Request>,
    allowed_refusals: &'static [Reason],
) -> Result<Vec<Outcome>, Error> {
    let mut outcomes = Vec::with_capacity(requests.len());
    for chunk in requests.chunks(BATCH_MAX) {
        let history = history.cloned().unwrap_or_default();
        let expect = if allowed_refusals.is_empty() {
            ExpectedAnswer::Done
        } else {
            ExpectedAnswer::Either(allowed_refusals)
        };
        let ops: Vec<OpId> = chunk
            .iter()
            .map(|request| history.begin(history.timestamped_transaction(request.clone()), expect))
            .collect();
        outcomes.extend(history.resolve(client, &ops).await?);
    }
    let is_allowed = |outcome: &Outcome| match outcome {
        Outcome::Done(_) => true,
        Outcome::Refused(refused) => allowed_refusals.contains(&refused.reason),
        Outcome::Reversed { .. } | Outcome::Unknown(_) => false,
    };
    match outcomes.iter().find(|outcome| !is_allowed(outcome)) {
        Some(other) => Err(Error::NotDone(other.clone())),
        None => Ok(outcomes),
    }
}

/// Registers areas with a hospital and a pharmacy each, and opens them. Existing areas are reused. Accounts
/// are kept in the ledger, unless the province has already chosen where to keep them.
///
/// # Errors
/// The cluster does not answer, or refuses.
pub async fn register(
    client: &Client,
    history: Option<&History>,
    areas: &[&'static str],
) -> Result<(), Error> {
    let registered = areas.iter().flat_map(|area| workload::register(area)).collect();
    submit(client, history, registered, &[Reason::AreaExists]).await?;
    let choices = areas.iter().map(|area| workload::keep_in_ledger(&area[..2])).collect();
    submit(client, history, choices, &[Reason::EffectiveInPast]).await?;
    let mut closed = areas.to_vec();
    for attempt in 0..MAX_OPENING_ATTEMPTS {
        let from = now(history) + FIRST_OPENING_DELAY * (1 << attempt);
        let opened = closed.iter().map(|area| workload::open(area, from));
        // `OpeningsFull` means that earlier setups have opened the area already.
        let allowed_refusals = &[Reason::EffectiveInPast, Reason::OpeningsFull];
        let outcomes = submit(client, history, opened.collect(), allowed_refusals).await?;
        let is_late = |outcome: &Outcome| matches!(outcome, Outcome::Refused(refused) if refused.reason == Reason::EffectiveInPast);
        closed = closed
            .into_iter()
            .zip(&outcomes)
            .filter(|(_, outcome)| is_late(outcome))
            .map(|(area, _)| area)
            .collect();
        if closed.is_empty() {
            // The leader's clock may lag a little.
            let opened = from + Duration::from_millis(50);
            poll(2 * FIRST_OPENING_DELAY * (1 << MAX_OPENING_ATTEMPTS), async || {
                (now(history) > opened).then_some(())
            })
            .await;
            return Ok(());
        }
    }
    Err(Error::Timeout {
        what: "an opening date that had not passed",
        limit: FIRST_OPENING_DELAY * (1 << MAX_OPENING_ATTEMPTS),
    })
}

/// Lets the provinces of these areas hold their accounts externally, unless they have chosen before.
///
/// # Errors
/// The cluster does not answer, or refuses.
pub async fn hold_externally(client: &Client, areas: &[&str]) -> Result<(), Error> {
    let choices = areas.iter().map(|area| workload::hold_externally(&area[..2])).collect();
    submit(client, None, choices, &[Reason::EffectiveInPast]).await.map(drop)
}

/// The maximum number of transactions needed to create one family.
const TRANSACTIONS_PER_FAMILY: usize = 8;

/// Creates families in open areas: enrols them, credits their accounts, and binds them.
///
/// # Errors
/// The cluster does not answer, or refuses.
pub async fn create_families(
    client: &Client,
    history: Option<&History>,
    plan: &Plan,
) -> Result<Arc<[Family]>, Error> {
    let now = now(history);
    create(client, history, plan, |family| family.enrol(plan.credit, now), |family| family.accept(plan.quota))
        .await
}

/// Creates families whose accounts are held externally: enrols them, binds them, and funds their quotas.
///
/// # Errors
/// The cluster does not answer, or refuses.
pub async fn create_funded_families(client: &Client, plan: &Plan) -> Result<Arc<[Family]>, Error> {
    create(client, None, plan, Family::enrol_without_credit, |family| family.accept_and_fund(plan.quota))
        .await
}

/// Creates families. `enrol` gives a family's requests before its relation is proposed, and `accept` those
/// after.
///
/// # Errors
/// The cluster does not answer, or refuses.
pub async fn create(
    client: &Client,
    history: Option<&History>,
    plan: &Plan,
    enrol: impl Fn(&Family) -> Vec<Request>,
    accept: impl Fn(&Family) -> [Request; 2],
) -> Result<Arc<[Family]>, Error> {
    let mut families = plan.families();
    for chunk in families.chunks_mut(BATCH_MAX / TRANSACTIONS_PER_FAMILY) {
        let enrolled = chunk.iter().flat_map(&enrol).collect();
        submit(client, history, enrolled, &[]).await?;
        let proposed = submit(client, history, chunk.iter().map(Family::propose).collect(), &[]).await?;
        for (family, outcome) in chunk.iter_mut().zip(proposed) {
            let success = outcome.done().ok();
            family.relation =
                success.as_ref().and_then(|success| success.relation()).unwrap_or_default().into();
        }
        let accepted = chunk.iter().flat_map(&accept).collect();
        // Under the policy of October 2026, the donor's proposal activates the relation at once, so accepting
        // it is refused.
        submit(client, history, accepted, &[Reason::RelationNotPending]).await?;
    }
    Ok(families.into())
}
