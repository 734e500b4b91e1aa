//! Finds the steps of an item that a restore of the ledger has undone, and prepares the item to be sent
//! again.

use crate::basis::found;
use crate::error::Result;
use crate::item::{Item, State};
use crate::results::{self, is_refusal};
use client::Client;
use proto::v1::{self, ApplicationState, Side};
use serde_json::Value;
use spreadsheet::yuan;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{SystemTime, UNIX_EPOCH};

/// The parts of the log that one or more restores have lost.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    parts: Vec<Range<u64>>,
    /// Nothing that was decided before this time is lost.
    pub after: SystemTime,
}

/// What has become of an application for quota, of which a restore may have lost the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Funding {
    /// The item has no such application, or its state in the ledger matches the item.
    Unchanged,
    Open,
    /// Nobody has answered it in time, because the ledger was down or the bridge was not back yet.
    Lapsed,
    Declined,
}

impl Loss {
    pub fn of(losses: &[v1::Loss]) -> Loss {
        let after = losses.iter().filter_map(|loss| SystemTime::try_from(loss.lost_after?).ok()).min();
        let parts = losses.iter().map(|loss| loss.from_index..loss.resumed_index).collect();
        Loss { parts, after: after.unwrap_or(UNIX_EPOCH) }
    }

    pub fn is_empty(&self) -> bool {
        self.parts.is_empty()
    }

    fn has_index(&self, index: u64) -> bool {
        self.parts.iter().any(|part| part.contains(&index))
    }

    fn has_result(&self, result: &Value) -> bool {
        !is_refusal(result) && results::position(result).is_some_and(|(index, _)| self.has_index(index))
    }

    /// True for the id of a record that was made in a lost part.
    fn has_id(&self, id: &str) -> bool {
        index_of(id).is_some_and(|index| self.has_index(index))
    }

    /// True for the id of a record that was kept, and made before a lost part.
    pub fn is_kept_before_loss(&self, id: &str) -> bool {
        !self.has_id(id) && index_of(id).is_some_and(|index| self.parts.iter().any(|part| index < part.start))
    }

    /// True if an item counts as done, and the ledger lacks a step of it.
    pub fn has_undone(&self, item: &Item) -> bool {
        matches!(item.state, State::Done | State::PartlyDone | State::Applied)
            && item.steps.iter().filter_map(|step| step.result.as_ref()).any(|result| self.has_result(result))
    }

    /// Takes the lost results out of an item. Unless it is divisible, the steps after a lost one are sent
    /// again, too.
    pub fn mark(&self, item: &mut Item) {
        let is_divisible = item.is_divisible();
        // The answer to an application is lost, or it has lapsed.
        let mut follows_loss = item.application_id().is_some();
        for step in &mut item.steps {
            let is_lost = follows_loss || step.result.as_ref().is_some_and(|result| self.has_result(result));
            follows_loss = is_lost && !is_divisible;
            if is_lost {
                step.lost_result = step.result.take();
            }
        }
        item.state = State::Lost;
        item.application = None;
    }

    /// Asks about the application of an item whose own decision the ledger has.
    pub async fn funding(&self, client: &Client, item: &Item) -> Result<Funding> {
        let is_relied_on = matches!(item.state, State::Done | State::Applied);
        let Some(id) = item.application_id().filter(|_| is_relied_on) else { return Ok(Funding::Unchanged) };
        let Some(application) = found(client.on_behalf_of(&item.maker_name()).application(id).await)? else {
            return Ok(Funding::Unchanged);
        };
        let lapses_at = application.lapses_at.and_then(|time| SystemTime::try_from(time).ok());
        Ok(match application.state() {
            _ if item.state == State::Applied && lapses_at < Some(self.after) => Funding::Unchanged,
            ApplicationState::Open => Funding::Open,
            ApplicationState::Lapsed => Funding::Lapsed,
            ApplicationState::Declined => Funding::Declined,
            ApplicationState::Funded | ApplicationState::Unspecified => Funding::Unchanged,
        })
    }

    /// Replaces the ids of lost records in an item by those of their recreated successors. `successors` has
    /// those that this desk has recreated. A relation that was bound again elsewhere is found by its two
    /// persons.
    pub async fn rename(
        &self,
        client: &Client,
        item: &mut Item,
        successors: &BTreeMap<String, String>,
    ) -> Result<()> {
        let named =
            item.steps.iter().filter_map(|step| step.call().1.as_object()).flat_map(|fields| fields.values());
        let lost: Vec<String> =
            named.filter_map(Value::as_str).filter(|id| self.has_id(id)).map(str::to_owned).collect();
        for id in lost {
            let successor = match successors.get(&id) {
                Some(successor) => Some(successor.clone()),
                None => self.find_recreated_relation(client, item, &id).await?,
            };
            let Some(successor) = successor else { continue };
            let fields = item.steps.iter_mut().filter_map(|step| step.transaction.as_object_mut());
            let values =
                fields.flat_map(|parts| parts.values_mut()).filter_map(Value::as_object_mut).flatten();
            values
                .filter(|(_, value)| **value == id)
                .for_each(|(_, value)| *value = successor.as_str().into());
            item.subjects = item.subjects.iter().map(|subject| subject.replace(&id, &successor)).collect();
            if let Some(particulars) = &mut item.particulars
                && let Some(record) = particulars.remove(&id)
            {
                particulars.insert(successor, record);
            }
        }
        Ok(())
    }

    async fn find_recreated_relation(
        &self,
        client: &Client,
        item: &Item,
        id: &str,
    ) -> Result<Option<String>> {
        let record = item.particulars.as_ref().and_then(|particulars| particulars.get(id));
        let party = |role: &str| record.and_then(|record| record[role].as_str());
        let Some((donor, beneficiary)) = party("donor").zip(party("beneficiary")) else { return Ok(None) };
        let maker = client.on_behalf_of(&item.maker_name());
        // The maker's office may see only one of the two.
        for (person, side) in [(donor, Side::Donor), (beneficiary, Side::Beneficiary)] {
            let relations = match maker.relations(person, side).all().await {
                Err(client::Error::Absent { .. }) => continue,
                relations => relations?,
            };
            let is_successor = |found: &v1::Relation| {
                found.donor == donor
                    && found.beneficiary == beneficiary
                    && index_of(&found.relation) > index_of(id)
            };
            if let Some(found) = relations.into_iter().find(is_successor) {
                return Ok(Some(found.relation));
            }
        }
        Ok(None)
    }
}

fn index_of(id: &str) -> Option<u64> {
    wire::position_from_proto("id", id).ok().map(|position| position.index)
}

/// The place of an item's first lost decision, by which items are sent again in their order.
pub fn first_position(item: &Item) -> Option<(u64, u64)> {
    item.steps
        .iter()
        .filter_map(|step| results::position(step.lost_result.as_ref().or(step.result.as_ref())?))
        .min()
}

/// Maps the id of each lost decision of an item to that of its repetition. A record has the id of the
/// decision that created it.
pub fn successors(item: &Item) -> impl Iterator<Item = (String, String)> {
    item.steps.iter().filter_map(|step| {
        let (index, place) = results::position(step.lost_result.as_ref()?)?;
        step.result.as_ref().filter(|result| !is_refusal(result))?;
        Some((format!("{index}-{place}"), step.decision()?))
    })
}

/// How the next step of a lost item would end now, compared with the first time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResendOutcome {
    Same,
    /// It would be refused, or would return quota that a lost bill has spent. That may change once others
    /// have resent their lost transactions.
    Early,
    /// The patient would owe a different amount of cash than the clerk has taken.
    OtherCash,
}

/// Makes a dry run of the next step of a lost item.
pub async fn prospect(client: &Client, item: &Item) -> Result<ResendOutcome> {
    let Some(step) = item.steps.iter().find(|step| step.result.is_none()) else {
        return Ok(ResendOutcome::Same);
    };
    let fresh = crate::item::Step { request_id: None, ..step.clone() };
    let forecast = match client.on_behalf_of(&item.sender()).forecast(&fresh.prepared()).await {
        Err(client::Error::Rejected { .. } | client::Error::Malformed { .. }) => {
            return Ok(ResendOutcome::Early);
        }
        forecast => results::to_json(&results::to_proto(forecast?.value)),
    };
    // A result that was found by a search has no events.
    let has_events = |result: &&Value| result["events"].as_array().is_some_and(|events| !events.is_empty());
    let first =
        step.lost_result.as_ref().filter(has_events).or(step.forecast.as_ref()).unwrap_or(&Value::Null);
    let returned = |result| {
        sum(result, "/relation_released/returned") + sum(result, "/relation_released/retained/amount")
    };
    Ok(if is_refusal(&forecast) || returned(&forecast) > returned(first) {
        ResendOutcome::Early
    } else if sum(&forecast, "/settled/cash") != sum(first, "/settled/cash") {
        ResendOutcome::OtherCash
    } else {
        ResendOutcome::Same
    })
}

/// The sum of an amount over the events of a result, in fen.
fn sum(result: &Value, pointer: &str) -> i128 {
    let events = result["events"].as_array().into_iter().flatten();
    events.filter_map(|event| yuan::parse(event.pointer(pointer)?.as_str()?)).sum()
}
