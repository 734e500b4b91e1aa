//! Makes a draft of what a clerk has typed: checks the role and the fields, reads the basis, and does a dry
//! run.

use crate::basis::{self, PARALLEL_QUERIES, Record};
use crate::error::{Error, Result};
use crate::identity_number;
use crate::item::{Item, State, Step};
use crate::staff::Clerk;
use crate::transaction_types::Rule;
use crate::{particulars, results};
use client::trust::Office;
use client::{Caller, Client, Outcome, Read, Reason, RequestId};
use futures::{StreamExt, TryStreamExt, stream};
use program::tr;
use proto::v1::transaction::Call;
use proto::v1::{self as pb};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::SystemTime;
use uuid::Uuid;
use wire::json::JsonCodec;

/// The most transactions in an item. A province with 22 areas then needs six items to confirm and pay a
/// month.
pub const MAX_STEPS: usize = 5_000;
const MAX_NOTE_CHARS: usize = 200;

/// The request for a new item.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Typed {
    transactions: Vec<Value>,
    note: Option<String>,
    #[serde(default)]
    references: BTreeMap<String, String>,
    /// True if the desk has made the transactions. Only then can they be the rows of a payment run.
    #[serde(skip)]
    is_made_by_desk: bool,
}

impl Typed {
    pub fn made_by_desk(calls: impl Iterator<Item = Call>) -> Typed {
        let codec = JsonCodec::of("Transaction");
        let to_json = |call| codec.write_compact(&pb::Transaction { call: Some(call), ..Default::default() });
        let transactions = calls.map(to_json).collect();
        Typed { transactions, note: None, references: BTreeMap::new(), is_made_by_desk: true }
    }
}

/// A transaction that is well-formed, and that its maker may prepare.
struct CheckedTransaction {
    /// It is in canonical form, with its caller, and without a request id.
    message: pb::Transaction,
    rule: Rule,
    caller: Office,
}

/// Checks a request, and makes an item of it. It has neither a basis nor dry runs yet.
pub fn parse(maker: &Clerk, typed: Typed) -> Result<Item> {
    if !(1..=MAX_STEPS).contains(&typed.transactions.len()) {
        let text = || tr!("an item has between 1 and {} transactions", MAX_STEPS);
        return Err(Error::bad_request("ITEM_SIZE", text).at("transactions"));
    }
    let in_step = |(step, json)| check_transaction(maker, json).map_err(|error| error.in_step(step));
    let checked: Vec<CheckedTransaction> =
        typed.transactions.iter().enumerate().map(in_step).collect::<Result<_>>()?;
    if !typed.is_made_by_desk && checked.iter().any(|step| is_of_payment_run(step.message.call.as_ref())) {
        return Err(not_offered());
    }
    let subjects: BTreeSet<String> = checked.iter().map(|step| step.rule.subject.clone()).collect();
    if subjects.len() < checked.len() || !belong_together(&checked) {
        let text = || {
            tr!(
                "only different steps of one month's clearing, the recoveries of one case, or a death and its day, make one item"
            )
        };
        return Err(Error::bad_request("ITEM_MIXED", text).at("transactions"));
    }

    let CheckedTransaction { rule, caller, .. } = &checked[0];
    Ok(Item {
        id: Uuid::now_v7(),
        state: State::Draft,
        needs_approval: rule.needs_approval,
        role: maker.require_any(rule.roles)?,
        office: maker.office,
        caller: *caller,
        maker: maker.into(),
        made_at: SystemTime::now(),
        note: check_note(typed.note)?,
        check: None,
        released_at: None,
        outdated_by: None,
        is_given_up: false,
        month: rule.month.clone(),
        subjects,
        basis: Vec::new(),
        steps: checked.iter().map(CheckedTransaction::to_step).collect(),
        drafted_at_index: None,
        masks: BTreeMap::new(),
        references: typed.references.into_iter().map(check_reference).collect::<Result<_>>()?,
        same_references: BTreeMap::new(),
        concern: None,
        particulars: None,
        application: None,
        lost_at: None,
    })
}

fn check_reference((province, text): (String, String)) -> Result<(String, String)> {
    wire::province_from_proto("references", &province)
        .map_err(|error| Error::malformed(&error.field, &error.problem))?;
    let text = check_note(Some(text)).map_err(|error| error.at(&format!("reference-{province}")))?;
    Ok((province, text.unwrap_or_default()))
}

/// Checks the note of a maker or a checker. An empty one is none.
pub fn check_note(note: Option<String>) -> Result<Option<String>> {
    let Some(note) = note.as_deref().map(str::trim).filter(|note| !note.is_empty()) else { return Ok(None) };
    if note.chars().count() > MAX_NOTE_CHARS {
        let text = || tr!("a note has at most {} characters", MAX_NOTE_CHARS);
        return Err(Error::bad_request("NOTE_TOO_LONG", text).at("note"));
    }
    identity_number::refuse_number_in_text(note).map_err(|error| error.at("note"))?;
    Ok(Some(note.to_owned()))
}

fn check_transaction(maker: &Clerk, json: &Value) -> Result<CheckedTransaction> {
    let fields: Vec<&Value> = json.as_object().into_iter().flat_map(|object| object.values()).collect();
    let [transaction_type] = fields[..] else {
        let text = || tr!("a transaction has one type, and neither a caller nor a request id");
        return Err(Error::bad_request("MALFORMED", text).at("transactions"));
    };
    identity_number::refuse_number_in_fields(transaction_type, "")?;
    let typed: pb::Transaction = JsonCodec::of("Transaction")
        .read(&json.to_string())
        .map_err(|error| Error::malformed(&error.field, &error.problem))?;

    let rule = rule_of(&typed)?;
    maker.require_any(rule.roles)?;
    let caller = rule.caller(maker.office).ok_or_else(wrong_office)?;
    let message = canonical(typed, caller)?;
    // An id may be typed in capitals, so the subject comes from the canonical form.
    Ok(CheckedTransaction { rule: rule_of(&message)?, message, caller })
}

fn rule_of(message: &pb::Transaction) -> Result<Rule> {
    message.call.as_ref().and_then(Rule::of).ok_or_else(not_offered)
}

fn not_offered() -> Error {
    Error::forbidden("VERB_NOT_OFFERED", || tr!("the desk does not offer this transaction"))
}

fn is_of_payment_run(call: Option<&Call>) -> bool {
    matches!(call, Some(Call::OrderDisbursement(_) | Call::ReportDisbursement(_)))
}

/// The error for work that the office of a person cannot do.
pub fn wrong_office() -> Error {
    Error::forbidden("WRONG_OFFICE", || tr!("this is the work of another office"))
}

/// Adds the caller, and writes the transaction as the ledger will record it.
fn canonical(typed: pb::Transaction, office: Office) -> Result<pb::Transaction> {
    let caller = match office {
        Office::National => Caller::National,
        Office::Province(_) => Caller::province(office.to_string()),
        Office::Area(_) => Caller::agency(office.to_string()),
    };
    let request_id = RequestId::fresh().to_string();
    let whole = pb::Transaction { request_id, caller: Some((&caller).into()), ..typed };
    let read = wire::transaction_from_proto(&whole)
        .map_err(|error| Error::malformed(&error.field, &error.problem))?;
    check_limits(&read.call)?;
    Ok(pb::Transaction { request_id: String::new(), ..wire::transaction_to_proto(&read) })
}

/// Checks the ranges of parameters here, because the ledger's refusal would not name the field.
fn check_limits(call: &ledger::Call) -> Result<()> {
    let fault = match call {
        ledger::Call::SetPolicy(payload) => {
            payload.policy.out_of_range().map(|(name, limits)| (format!("policy.{name}"), limits))
        }
        ledger::Call::SetAccountKeeping(payload) => {
            let limits = 1..=u64::from(ledger::limits::MAX_APPLICATION_SECONDS);
            let wrong = payload.application_seconds.filter(|seconds| !limits.contains(&u64::from(*seconds)));
            wrong.map(|_| ("application_seconds".to_owned(), limits))
        }
        _ => None,
    };
    fault.map_or(Ok(()), |(field, limits)| Err(Error::out_of_range(&field, limits)))
}

fn belong_together(steps: &[CheckedTransaction]) -> bool {
    let calls: Vec<&Call> = steps.iter().filter_map(|step| step.message.call.as_ref()).collect();
    match calls[..] {
        [_] => true,
        [first, ..] if is_of_payment_run(Some(first)) => true,
        [Call::Recover(first), ..] => {
            calls.iter().all(|call| matches!(call, Call::Recover(other) if other.file == first.file))
        }
        [Call::RegisterDeath(death), Call::DateDeath(date)] => death.person == date.person,
        _ => steps.iter().all(|step| step.rule.is_about_line() && step.rule.month == steps[0].rule.month),
    }
}

impl CheckedTransaction {
    fn to_step(&self) -> Step {
        let transaction = JsonCodec::of("Transaction").write_compact(&self.message);
        Step { transaction, forecast: None, promise: None, request_id: None, result: None, lost_result: None }
    }
}

/// Adds the basis, the dry runs and the particulars to a new item.
pub async fn complete(client: &Client, maker: &Clerk, item: &mut Item) -> Result<()> {
    item.basis = read_basis(client, item).await?;
    // A city's clerk prepares this in the province's name, so the ledger cannot check that the person is the
    // city's.
    if item.caller != item.office && item.basis.iter().any(|person| person["area"] != item.office.to_string())
    {
        return Err(wrong_office());
    }

    add_later_version_steps(maker, item)?;
    dry_run_all(&client.on_behalf_of(&item.sender()), item).await?;
    item.particulars = Some(particulars::read(&client.on_behalf_of(&item.maker_name()), item).await?);
    Ok(())
}

/// Adds a step for each scheduled version of a setting that would undo the item's change.
fn add_later_version_steps(maker: &Clerk, item: &mut Item) -> Result<()> {
    let (Some(setting), Some(replacement)) = (item.setting(), item.replacement()) else { return Ok(()) };
    let transaction_type = item.steps[0].call().0.to_owned();
    for version in setting.later_versions_to_update(&replacement) {
        item.steps.push(check_transaction(maker, &json!({&transaction_type: version}))?.to_step());
        item.basis.push(item.basis[0].clone());
    }
    Ok(())
}

/// Repeats the dry run of each step of an item, and stores the results.
pub async fn dry_run_all(sender: &Client, item: &mut Item) -> Result<()> {
    let forecasts = stream::iter(0..item.steps.len()).map(|step| forecast(sender, &item.steps[step]));
    let forecasts: Vec<Read<Outcome>> = forecasts.buffered(PARALLEL_QUERIES).try_collect().await?;
    item.drafted_at_index = forecasts.iter().map(|forecast| forecast.index).max();
    for (place, (step, Read { value: forecast, .. })) in item.steps.iter_mut().zip(forecasts).enumerate() {
        // The dry run of the date of death does not see the step that registers the death, so ignore this
        // refusal.
        if place > 0
            && matches!(&forecast, Outcome::Refused(refused) if refused.reason == Reason::NotDeceased)
        {
            continue;
        }
        step.promise = basis::promise(&forecast);
        let result = pb::Result { request_id: String::new(), ..results::to_proto(forecast) };
        step.forecast = Some(results::to_json(&result));
    }
    Ok(())
}

/// The steps whose basis or promised effects have changed since the draft. Unless the item is divisible, a
/// change affects all steps.
pub async fn changed_steps(client: &Client, item: &Item) -> Result<Vec<usize>> {
    let all = 0..item.steps.len();
    let sender = client.on_behalf_of(&item.sender());
    for step in item.steps.iter().filter(|step| step.promise.is_some()) {
        if basis::promise(&forecast(&sender, step).await?.value) != step.promise {
            return Ok(all.collect());
        }
    }
    let basis = read_basis(client, item).await?;
    let has_changed = |step: &usize| match item.is_divisible() {
        true => basis.get(*step) != item.basis.get(*step) || item.steps[*step].result.is_some(),
        false => basis != item.basis,
    };
    Ok(all.filter(has_changed).collect())
}

/// Reads the basis with the maker's rights, also for an approver, who may see more and so would find
/// differences.
async fn read_basis(client: &Client, item: &Item) -> Result<Vec<Value>> {
    let mut records: Vec<Record> = Vec::new();
    for step in &item.steps {
        records.extend(rule_of(&step.message())?.rests_on);
    }
    basis::read(&client.on_behalf_of(&item.maker_name()), item.office, &records).await
}

async fn forecast(sender: &Client, step: &Step) -> Result<Read<Outcome>> {
    Ok(sender.forecast(&step.prepared()).await?)
}
