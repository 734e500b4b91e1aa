//! Sends the transactions of a released item until each has a final result.
//!
//! Their request ids are in the store, so they may be sent any number of times, also by a later process. A
//! transaction that may have reached the ledger stays unknown until the ledger reports its result.

use crate::item::{Item, State};
use crate::results::{self, is_refusal};
use crate::versions;
use client::{Client, Outcome, Prepared, Reason};
use proto::v1 as pb;
use serde_json::Value;
use std::collections::HashMap;
use std::time::{Duration, SystemTime};
use tokio::time::sleep;

const MIN_BACKOFF: Duration = Duration::from_millis(250);
const MAX_BACKOFF: Duration = Duration::from_secs(15);
/// How much ledger time may be behind the desk's clock, for the search for a decision.
const CLOCK_MARGIN: Duration = Duration::from_secs(86_400);

/// What one attempt has shown about a transaction.
#[derive(Debug, PartialEq)]
enum Verdict {
    Final(Box<pb::Result>),
    /// It has not left the desk.
    NotSent,
    /// It may have been done, or may still be.
    Unknown,
    /// The request id has expired. The transaction cannot be applied any more, but an earlier attempt may
    /// have been.
    Expired,
}

/// The sending of one item.
pub struct Delivery {
    client: Client,
    sender: Client,
    /// The item, with the results that have arrived.
    item: Item,
    /// True if an earlier attempt may have reached the ledger.
    may_have_reached: bool,
    /// True until the first attempt, because the item's basis was checked just before it.
    is_reviewed: bool,
}

impl Delivery {
    /// `is_first` is true only in the request that has released the item, when no earlier attempt can exist.
    pub fn new(client: &Client, item: Item, is_first: bool) -> Delivery {
        let mut sender = client.on_behalf_of(&item.sender());
        if let Some(check) = &item.check {
            sender = sender.approved_by(&check.checker.login);
        }
        Delivery { client: client.clone(), sender, item, may_have_reached: !is_first, is_reviewed: is_first }
    }

    /// Returns the item when nothing is left to try.
    pub async fn run(mut self) -> Item {
        let mut backoff = MIN_BACKOFF;
        loop {
            let due = self.due_steps();
            if due.is_empty() {
                self.item.state = outcome(&self.item);
                return self.item;
            }
            let unsendable = match self.has_setting_changed().await {
                Ok(false) => self.attempt(&due).await,
                Ok(true) => due.clone(),
                Err(_) => Vec::new(),
            };
            if !unsendable.is_empty()
                && unsendable == self.due_steps()
                && self.find_recorded_decisions(&unsendable).await.is_ok()
            {
                self.item.is_given_up = unsendable.iter().any(|step| self.item.steps[*step].result.is_none());
                if self.item.is_given_up {
                    return self.item;
                }
            }
            if self.due_steps() == due {
                tracing::warn!(item = %self.item.id, "the outcome of an item is not known yet");
                sleep(backoff).await;
                backoff = (backoff * 2).min(MAX_BACKOFF);
            }
        }
    }

    /// True if somebody else has changed the setting that the item replaces since its review. An attempt
    /// would undo that.
    async fn has_setting_changed(&mut self) -> crate::error::Result<bool> {
        let is_reviewed = std::mem::take(&mut self.is_reviewed);
        let seen = self.item.basis.first().and_then(Value::as_array).filter(|_| !is_reviewed);
        let (Some(setting), Some(seen)) = (self.item.setting(), seen) else { return Ok(false) };
        let present = setting.read(&self.client.on_behalf_of(&self.item.maker_name())).await?;
        let own = self.item.steps.iter().filter_map(|step| setting.complete(step.call().1));
        Ok(versions::has_foreign_version(&present, seen, &own.collect::<Vec<_>>()))
    }

    /// The steps to send now. Those of a clearing or a recovery case are sent together. Any other step waits
    /// until all earlier ones have succeeded.
    fn due_steps(&self) -> Vec<usize> {
        let steps = &self.item.steps;
        let unanswered = (0..steps.len()).filter(|step| steps[*step].result.is_none());
        if self.item.is_divisible() {
            unanswered.collect()
        } else if steps.iter().filter_map(|step| step.result.as_ref()).any(is_refusal) {
            Vec::new()
        } else {
            unanswered.take(1).collect()
        }
    }

    /// Sends some steps, and notes their final results. Returns the steps whose ids have expired.
    async fn attempt(&mut self, steps: &[usize]) -> Vec<usize> {
        let batch: Vec<Prepared> = steps.iter().map(|step| self.item.steps[*step].prepared()).collect();
        let answers = match &batch[..] {
            [single] => vec![self.sender.submit(single).await],
            batch => self.sender.submit_batch(batch).await,
        };
        let may_have_reached = self.may_have_reached;
        let mut expired = Vec::new();
        for (step, answer) in steps.iter().zip(answers) {
            if let Err(error) = &answer {
                tracing::warn!(item = %self.item.id, why = %error, "a transaction is not sent");
            }
            match judge(answer, may_have_reached) {
                Verdict::Final(result) => self.item.steps[*step].result = Some(results::to_json(&result)),
                Verdict::NotSent => {}
                Verdict::Unknown => self.may_have_reached = true,
                Verdict::Expired => {
                    self.may_have_reached = true;
                    expired.push(*step);
                }
            }
        }
        expired
    }

    /// Looks for some steps among the decisions that the ledger has recorded under the sender's name.
    async fn find_recorded_decisions(&mut self, steps: &[usize]) -> Result<(), client::Error> {
        let request_id = |step: &usize| Some((self.item.steps[*step].request_id.clone()?, *step));
        let wanted: HashMap<String, usize> = steps.iter().filter_map(request_id).collect();
        let earliest = self.item.made_at - CLOCK_MARGIN;
        let is_earlier = |decision: &pb::DecisionRecord| {
            decision.at.and_then(|at| SystemTime::try_from(at).ok()).is_some_and(|at| at < earliest)
        };
        let mut pages = self.sender.decisions(self.item.sender().to_string());
        while let Some(page) = pages.next().await? {
            for result in page.value.iter().filter_map(recorded_result) {
                if let Some(step) = wanted.get(&result.request_id) {
                    self.item.steps[*step].result = Some(results::to_json(&result));
                }
            }
            if page.value.iter().any(is_earlier) {
                break;
            }
        }
        Ok(())
    }
}

/// Judges the answer to one attempt. `may_have_reached` is about the attempts before it.
fn judge(answer: Result<Outcome, client::Error>, may_have_reached: bool) -> Verdict {
    match answer {
        Ok(Outcome::Unknown(_)) => Verdict::Unknown,
        Ok(Outcome::Refused(client::Refused { first: Some(first), .. })) => judge(Ok(*first), true),
        Ok(Outcome::Refused(refused)) if refused.reason == Reason::RequestExpired => Verdict::Expired,
        Ok(Outcome::Refused(refused)) if !refused.is_final() => Verdict::Unknown,
        Ok(outcome) => Verdict::Final(Box::new(results::to_proto(outcome))),
        // An error is about this attempt alone.
        Err(_) if may_have_reached => Verdict::Unknown,
        Err(client::Error::Malformed { field, problem }) => Verdict::Final(Box::new(pb::Result {
            field,
            problem: problem.into(),
            ..results::refusal(Reason::InvalidArgument)
        })),
        Err(client::Error::Rejected { reason: Some(reason), .. }) => {
            Verdict::Final(Box::new(results::refusal(reason)))
        }
        Err(_) => Verdict::NotSent,
    }
}

/// The result of a recorded decision, without its events. None for a refusal that is not final, because
/// another copy of the request may have succeeded.
pub fn recorded_result(decision: &pb::DecisionRecord) -> Option<pb::Result> {
    let not_final =
        [Reason::RequestExpired, Reason::RequestTooEarly, Reason::NotBegun, Reason::RequestReused];
    if not_final.contains(&decision.reason()) {
        return None;
    }
    let position = wire::position_from_proto("decision", &decision.decision).ok()?;
    Some(pb::Result {
        request_id: decision.transaction.as_ref()?.request_id.clone(),
        outcome: decision.outcome,
        reason: decision.reason,
        index: position.index,
        place: position.offset.into(),
        ..pb::Result::default()
    })
}

/// The state of an item that has nothing left to send.
pub fn outcome(item: &Item) -> State {
    let results = item.steps.iter().filter_map(|step| step.result.as_ref());
    match results.filter(|result| !is_refusal(result)).count() {
        0 => State::Refused,
        _ if item.application_id().is_some() => State::Applied,
        done if done == item.steps.len() => State::Done,
        _ => State::PartlyDone,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::{clerk, death};
    use client::{Refused, RequestId};

    fn refusal(reason: Reason) -> Refused {
        Refused {
            request_id: RequestId::fresh(),
            reason,
            number: reason.into(),
            index: 7,
            place: 0,
            repeated: false,
            first: None,
            reversed_by: None,
            hint: None,
        }
    }

    #[test]
    fn only_the_ledger_can_end_an_unknown_outcome() {
        let not_sent = || Err(client::Error::NotSent { cause: "".into() });
        let forbidden = || {
            let reason = Some(Reason::CallerNotYours);
            Err(client::Error::Rejected { code: tonic::Code::PermissionDenied, reason, message: "".into() })
        };
        let refused = |reason| Ok(Outcome::Refused(refusal(reason)));
        assert_eq!(judge(not_sent(), false), Verdict::NotSent);
        assert!(matches!(judge(forbidden(), false), Verdict::Final(_)));
        for answer in [not_sent(), forbidden(), refused(Reason::RequestTooEarly), refused(Reason::NotBegun)] {
            assert_eq!(judge(answer, true), Verdict::Unknown);
        }
        assert_eq!(judge(refused(Reason::RequestExpired), true), Verdict::Expired);

        let first = Some(Box::new(Outcome::Refused(refusal(Reason::BalanceExceeded))));
        let remembered =
            judge(Ok(Outcome::Refused(Refused { first, ..refusal(Reason::RequestExpired) })), true);
        assert!(matches!(remembered, Verdict::Final(result) if result.reason() == Reason::BalanceExceeded));
    }

    #[tokio::test]
    async fn the_day_of_a_death_is_sent_only_after_the_death_was_done() {
        let client = Client::connect_lazy(["http://127.0.0.1:1"]).expect("an address");
        let done = || {
            Some(results::to_json(&pb::Result { outcome: pb::Outcome::Done.into(), ..Default::default() }))
        };
        let refused = || Some(results::to_json(&results::refusal(Reason::PersonDeceased)));
        for (results, due, state) in [
            ([None, None], vec![0], None),
            ([done(), None], vec![1], None),
            ([refused(), None], vec![], Some(State::Refused)),
            ([done(), refused()], vec![], Some(State::PartlyDone)),
            ([done(), done()], vec![], Some(State::Done)),
        ] {
            let mut item = death(&clerk("li"), Duration::ZERO);
            item.steps.iter_mut().zip(results).for_each(|(step, result)| step.result = result);
            let delivery = Delivery::new(&client, item, true);
            assert_eq!(delivery.due_steps(), due);
            if let Some(state) = state {
                assert_eq!(delivery.run().await.state, state);
            }
        }
    }
}
