//! Calls the province's procedures through the routine `gongji_call`, once per transaction.
//!
//! The book's rows stay locked from a call until the commit. So the routine waits only briefly for a lock,
//! and defers the calls that it has not reached after a quarter of a second. It undoes a call that fails, and
//! goes on with the next person.

use super::account::{Account, Call, IdState, Obstacle, Trouble};
use super::cursor::Cursor;
use super::database::{Connection, Parameter};
use super::plan::{Application, Phase, Plan, Stage};
use crate::call::Action;
use crate::error::{Result, mask, unreadable};
use crate::settings::Dialect;
use client::v1::DeclineReason;
use proto::text;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The number of calls from which a transaction takes no further person, and the limit of calls for one
/// person.
const MAX_CALLS: usize = 1_000;
/// The time after which PostgreSQL cancels a call while the transaction holds the rows of other persons.
const BATCHED_CALL_TIMEOUT: Duration = Duration::from_secs(1);

/// The answer to a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    Done,
    /// It has changed nothing. The text is the whole answer, which may name an error.
    NotDone(Obstacle, String),
    /// It was not made, because an earlier call for the person was not done.
    Waits,
    /// It was not made, because the time was up.
    Later,
    /// A deadlock or the procedure has ended the transaction. This is the last answer.
    TransactionEnded,
}

/// What happens to a person's later calls if this call is refused. `gongji_call` names this flag `binding`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnRefusal {
    /// They are not made, and get [`Answer::Waits`].
    Wait,
    /// They are made all the same.
    Continue,
}

/// A call as `gongji_call` takes it.
pub fn row(person: &str, action: Action, amount: i64, reference: &str, on_refusal: OnRefusal) -> Value {
    json!([person, action.word(), amount, reference, u8::from(on_refusal == OnRefusal::Wait)])
}

async fn call_routine(database: &mut Connection, calls: &[Value]) -> Result<String> {
    let sql = match database.dialect() {
        Dialect::Postgresql => "SELECT gongji_call(?::text::jsonb)",
        Dialect::Mysql => "CALL gongji_call(?)",
    };
    let text = serde_json::to_string(calls).expect("JSON values can always be serialised");
    Ok(database.row(sql, &[Parameter::Text(&text)]).await?.text(0))
}

/// The version of `gongji_call`, which is its answer to no calls. The first version has none.
pub async fn routine_version(database: &mut Connection) -> Result<Option<i64>> {
    Ok(call_routine(database, &[]).await?.parse().ok())
}

/// Makes calls in one round trip.
pub async fn send(database: &mut Connection, calls: &[Value]) -> Result<Vec<Answer>> {
    let text = call_routine(database, calls).await?;
    let answer = |words: &str| match words {
        "OK" => Some(Answer::Done),
        "WAITS" => Some(Answer::Waits),
        "LATER" => Some(Answer::Later),
        "ENDED" => Some(Answer::TransactionEnded),
        _ => Obstacle::of(words.split(' ').next()?).map(|obstacle| Answer::NotDone(obstacle, words.into())),
    };
    let answers: Option<Vec<Answer>> = text.split(',').map(answer).collect();
    answers
        .filter(|answers| answers.len() == calls.len() || answers.last() == Some(&Answer::TransactionEnded))
        .ok_or_else(|| unreadable(text!("the answer of gongji_call")))
}

/// Sets a timeout for each further statement of the transaction. MySQL has no such setting.
async fn set_statement_timeout(database: &mut Connection, limit: Duration) -> Result<()> {
    if database.dialect() == Dialect::Postgresql {
        database.script(&format!("SET LOCAL statement_timeout = {}", limit.as_millis())).await?;
    }
    Ok(())
}

/// Declines the applications of an account whose freezes are not done.
fn decline_waiting(
    account: &mut Account,
    applications: &mut BTreeMap<String, Application>,
    reason: DeclineReason,
) {
    for call in account.calls.extract_if(.., |call| call.application().is_some()) {
        if let Some(application) = call.application().and_then(|id| applications.get_mut(id)) {
            application.decline(reason);
        }
    }
}

/// Takes out the calls that need not be made.
pub fn prune(plan: &mut Plan, cursor: &mut Cursor) {
    for account in plan.accounts.values_mut() {
        account.net_refused_freeze(|| cursor.new_reference("gongji:N", cursor.reflected_index()));
        if cursor.phase != Phase::Following {
            decline_waiting(account, &mut plan.applications, DeclineReason::Other);
        }
    }
}

/// Chooses the persons whose calls a transaction makes: the first ones of the candidates, up to a limit.
pub fn choose(plan: &Plan, candidates: &[String], limit: usize) -> Vec<String> {
    let mut chosen = Vec::new();
    let mut calls = 0;
    for person in candidates {
        let account = &plan.accounts[person];
        if account.obstacle() != Some(Obstacle::Trouble(Trouble::Aborted)) {
            chosen.push(person.clone());
            calls += account.calls.len();
        } else if chosen.is_empty() {
            return vec![person.clone()];
        }
        if chosen.len() >= limit || calls >= MAX_CALLS {
            break;
        }
    }
    chosen
}

/// The results of a transaction's calls, which can be committed.
#[derive(Debug, Default)]
pub struct Made {
    /// The procedure of each call that was done.
    pub done: Vec<Action>,
    /// The persons for whom a call was tried.
    pub reached: BTreeSet<String>,
    /// The reason of each call that has had no answer of the book.
    pub troubles: Vec<Trouble>,
    /// True if calls were left for later.
    pub is_out_of_time: bool,
}

#[derive(Debug)]
pub enum Outcome {
    Made(Made),
    /// The transaction has ended during a call for this person. The plan is void.
    TransactionEnded(String),
}

/// Makes the calls of some persons, and notes the answers in the plan.
pub async fn make(
    database: &mut Connection,
    plan: &mut Plan,
    persons: &[String],
    timeout: Duration,
) -> Result<Outcome> {
    let mut made = Made::default();
    let (freed, persons): (Vec<&String>, Vec<&String>) =
        persons.iter().partition(|person| plan.accounts[*person].id_state == IdState::Freed);
    for person in freed {
        let account = plan.accounts.entry(person.clone()).or_default();
        decline_waiting(account, &mut plan.applications, DeclineReason::AccountBlocked);
        if let Some(first) = account.calls.first_mut() {
            first.obstacle = Some(Obstacle::FreedId);
        }
        made.reached.insert(person.clone());
    }

    let mut rows = Vec::new();
    for person in &persons {
        for call in plan.accounts[*person].calls.iter().take(MAX_CALLS) {
            let on_refusal = if call.application().is_some() { OnRefusal::Continue } else { OnRefusal::Wait };
            rows.push(row(person, call.action, call.amount, &call.reference, on_refusal));
        }
    }
    if rows.is_empty() {
        return Ok(Outcome::Made(made));
    }

    // The server must give up before the bridge does, so that it can say which call it was.
    let limit = if persons.len() == 1 { timeout * 3 / 4 } else { BATCHED_CALL_TIMEOUT.min(timeout / 2) };
    set_statement_timeout(database, limit).await?;
    let mut answers = send(database, &rows).await?.into_iter();
    set_statement_timeout(database, timeout).await?;

    for person in persons {
        let account = plan.accounts.entry(person.clone()).or_default();
        let mut calls = std::mem::take(&mut account.calls).into_iter();
        for (call, answer) in calls.by_ref().take(MAX_CALLS).zip(answers.by_ref()) {
            if answer == Answer::TransactionEnded {
                tracing::warn!(
                    "gongji_{} has ended the transaction at {}, or a deadlock has",
                    call.action.word(),
                    call.reference
                );
                return Ok(Outcome::TransactionEnded(person.clone()));
            }
            if !matches!(answer, Answer::Later | Answer::Waits) && !made.reached.contains(person) {
                made.reached.insert(person.clone());
            }
            let application = call.application().and_then(|id| plan.applications.get_mut(id));
            made.note(account, application, call, answer);
        }
        account.calls.extend(calls);
        if account.is_refused() {
            decline_waiting(account, &mut plan.applications, DeclineReason::AccountBlocked);
        }
    }
    Ok(Outcome::Made(made))
}

impl Made {
    /// Notes the answer to a call. The account gets the call back if it must be made again.
    fn note(
        &mut self,
        account: &mut Account,
        application: Option<&mut Application>,
        call: Call,
        answer: Answer,
    ) {
        match (answer, application) {
            (Answer::Done, application) => {
                self.done.push(call.action);
                if let Some(application) = application {
                    application.stage = Stage::Frozen;
                    account.pending += application.amount;
                }
            }
            (Answer::NotDone(Obstacle::Refused(reason), _), Some(application)) => application.decline(reason),
            (Answer::NotDone(obstacle, words), _) => {
                if let Obstacle::Trouble(trouble) = obstacle {
                    // One line for each kind of trouble is enough for a transaction.
                    if call.obstacle != Some(obstacle) && !self.troubles.contains(&trouble) {
                        tracing::warn!(
                            reference = call.reference,
                            "gongji_{} has failed with {}, and the account's calls wait: see the table gongji_waiting",
                            call.action.word(),
                            mask(&words)
                        );
                    }
                    self.troubles.push(trouble);
                }
                account.calls.push(Call { obstacle: Some(obstacle), ..call });
            }
            (Answer::Later, _) => {
                self.is_out_of_time = true;
                account.calls.push(call);
            }
            (Answer::Waits | Answer::TransactionEnded, _) => {
                account.calls.push(Call { obstacle: None, ..call })
            }
        }
    }
}
