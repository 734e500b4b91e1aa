//! Reads and writes the rows of the bridge's tables.

use super::account::{Account, Call, Coverage, IdState, Obstacle};
use super::database::Column::{Json, Number, Time, Word};
use super::database::{Connection, Parameter, Table};
use super::plan::{Application, Plan, Share, Stage};
use crate::call::{Action, fen, reason_name, reason_of};
use crate::error::{BridgeError, Exit, Result, unreadable};
use client::v1::FeedEvent;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use proto::text;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

const EVENTS: Table = Table {
    name: "gongji_events",
    columns: &[
        ("log_index", Number),
        ("place", Number),
        ("number", Number),
        ("decided_at", Time),
        ("kind", Word),
        ("institution", Word),
        ("body", Json),
    ],
};
const POSTINGS: Table = Table {
    name: "gongji_postings",
    columns: &[
        ("log_index", Number),
        ("place", Number),
        ("number", Number),
        ("line", Number),
        ("person", Word),
        ("area", Word),
        ("kind", Word),
        ("amount", Number),
        ("relation", Word),
        ("outside", Number),
    ],
};
const APPLICATIONS: Table = Table {
    name: "gongji_applications",
    columns: &[
        ("application", Word),
        ("person", Word),
        ("relation", Word),
        ("amount", Number),
        ("log_index", Number),
        ("state", Word),
        ("reason", Word),
    ],
};
const ACCOUNTS: Table = Table {
    name: "gongji_accounts",
    columns: &[
        ("person", Word),
        ("amount", Number),
        ("not_frozen", Number),
        ("pending", Number),
        ("debit_index", Number),
        ("listed_index", Number),
        ("waiting", Number),
        ("spent", Number),
        ("opening", Number),
        ("coverage", Word),
        ("id_state", Word),
        ("freed_index", Number),
    ],
};
const WAITING: Table = Table {
    name: "gongji_waiting",
    columns: &[
        ("person", Word),
        ("place", Number),
        ("action", Word),
        ("amount", Number),
        ("reference", Word),
        ("answer", Word),
        ("joined_id", Word),
    ],
};
const JOINS: Table = Table {
    name: "gongji_joins",
    columns: &[("person", Word), ("amount", Number), ("spent", Number), ("opening", Number)],
};

static EVENT: LazyLock<MessageDescriptor> = LazyLock::new(|| {
    let pool = DescriptorPool::decode(proto::DESCRIPTORS)
        .expect("the descriptors that were built into the program are valid");
    pool.get_message_by_name("gongji.v1.FeedEvent").expect("the descriptors contain FeedEvent")
});

/// An event as `gongji_events` stores it.
struct EncodedEvent {
    kind: String,
    /// The event as JSON, with the names of the HTTP API.
    body: String,
}

fn encode(event: &FeedEvent) -> Result<EncodedEvent> {
    let mut message = DynamicMessage::new(EVENT.clone());
    message.transcode_from(event).map_err(|_| unreadable(text!("an event")))?;
    let mut kind = String::new();
    if let Some(inner) = message.get_field_by_name("event")
        && let Some((field, _)) = inner.as_message().and_then(|inner| inner.fields().next())
    {
        field.name().clone_into(&mut kind);
    }

    let mut json = serde_json::Serializer::new(Vec::new());
    let options = SerializeOptions::new().use_proto_field_name(true);
    message.serialize_with_options(&mut json, &options).map_err(|_| unreadable(text!("an event")))?;
    Ok(EncodedEvent { kind, body: String::from_utf8(json.into_inner()).expect("JSON is UTF-8") })
}

/// Reads the `body` of a row of `gongji_events`.
pub fn decode(body: &str) -> Result<FeedEvent> {
    let message = DynamicMessage::deserialize(EVENT.clone(), &mut serde_json::Deserializer::from_str(body));
    message.ok().and_then(|message| message.transcode_to().ok()).ok_or_else(|| unreadable(text!("an event")))
}

/// Adds events with their postings.
pub async fn record(database: &mut Connection, events: &[FeedEvent]) -> Result<()> {
    let mut rows = Vec::new();
    let mut postings = Vec::new();
    for event in events {
        let id: Vec<i64> = event.id.split('-').map_while(|part| part.parse().ok()).collect();
        let [index, place, number] = id[..] else { return Err(unreadable(text!("the id of an event"))) };
        let at = event.at.map_or(0, |at| at.seconds * 1_000 + i64::from(at.nanos) / 1_000_000);
        let EncodedEvent { kind, body } = encode(event)?;
        rows.push(json!([index, place, number, at, kind, event.institution, body]));
        for (line, posting) in event.postings.iter().enumerate() {
            let kind = posting.kind().as_str_name().trim_start_matches("POSTING_KIND_");
            let person = &posting.person;
            let amount = fen(&posting.amount)?;
            let outside = u8::from(posting.outside);
            postings.push(json!([
                index,
                place,
                number,
                line,
                person,
                posting.area,
                kind,
                amount,
                posting.relation,
                outside
            ]));
        }
    }
    EVENTS.insert(database, rows).await?;
    POSTINGS.insert(database, postings).await
}

/// Fails if the feed cannot be recorded from an index on.
pub async fn check_no_events_from(database: &mut Connection, next: i64) -> Result<()> {
    let sql = "SELECT log_index FROM gongji_events WHERE log_index >= ? LIMIT 1";
    if database.query(sql, &[Parameter::Number(next)]).await?.is_empty() {
        return Ok(());
    }
    let what = text!("gongji_events has events from index {next} on already", next);
    Err(BridgeError::new(Exit::WrongState, what)
        .next(text!("if the ledger has lost them, move these rows out of gongji_events and gongji_postings")))
}

async fn read_applications(database: &mut Connection, ids: &[&str]) -> Result<BTreeMap<String, Application>> {
    let mut applications = BTreeMap::new();
    for row in APPLICATIONS.get(database, ids).await? {
        let application = Application {
            person: row.text(1),
            relation: row.text(2),
            amount: row.number(3)?,
            index: row.number(4)?,
            stage: Stage::of(&row.text(5))?,
            reason: reason_of(&row.text(6)),
        };
        applications.insert(row.text(0), application);
    }
    Ok(applications)
}

/// The applications that have not ended in the tables, by donor.
pub async fn unended_applications(database: &mut Connection) -> Result<BTreeMap<String, Vec<String>>> {
    // Two queries, so that PostgreSQL can use a partial index for each.
    let sql = "SELECT person, application FROM gongji_applications WHERE state IN ('frozen', 'declining') \
         UNION ALL SELECT person, application FROM gongji_applications WHERE state IN ('waiting', 'late')";
    let mut unended: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for row in database.query(sql, &[]).await? {
        unended.entry(row.text(0)).or_default().push(row.text(1));
    }
    Ok(unended)
}

/// An account that a transaction has changed.
pub struct AccountChange<'a> {
    pub person: &'a String,
    pub previous: &'a Account,
    pub current: &'a Account,
}

/// The work of one transaction: a plan, with its rows as they were read.
#[derive(Debug, Default)]
pub struct Batch {
    pub plan: Plan,
    before: BTreeMap<String, Account>,
}

impl Batch {
    /// Reads applications, and the accounts of their donors and of some more persons, with their waiting
    /// calls.
    pub async fn load(database: &mut Connection, applications: &[&str], persons: &[&str]) -> Result<Batch> {
        let mut plan =
            Plan { applications: read_applications(database, applications).await?, ..Plan::default() };
        let donors = plan.applications.values().map(|application| application.person.as_str());
        let persons: BTreeSet<&str> = donors.chain(persons.iter().copied()).collect();
        let rows = ACCOUNTS.get(database, &Vec::from_iter(persons)).await?;
        let mut waiting = Vec::new();
        for row in &rows {
            let account = Account {
                amount: row.number(1)?,
                not_frozen: row.number(2)?,
                pending: row.number(3)?,
                debit_index: row.number(4)?,
                listed_index: row.number(5)?,
                spent: row.number(7)?,
                opening: row.number(8)?,
                coverage: Coverage::of(&row.text(9))?,
                id_state: IdState::of(&row.text(10))?,
                freed_index: row.number(11)?,
                calls: Vec::new(),
            };
            plan.accounts.insert(row.text(0), account);
            if row.number(6)? > 0 {
                waiting.push(row.0[0].as_str());
            }
        }
        let mut calls = WAITING.get(database, &waiting).await?;
        calls.sort_by_cached_key(|row| row.number(1).ok());
        for row in calls {
            let action = Action::of(&row.text(2))?;
            let obstacle = Obstacle::of(&row.text(5));
            let call =
                Call { obstacle, joined_id: row.text(6), ..Call::new(action, row.number(3)?, &row.text(4)) };
            plan.account(&row.text(0)).calls.push(call);
        }
        let calls = plan.accounts.values().flat_map(|account| &account.calls);
        let waiting_applications: Vec<&str> = calls.filter_map(Call::application).collect();
        plan.applications.extend(read_applications(database, &waiting_applications).await?);
        Ok(Batch { before: plan.accounts.clone(), plan })
    }

    /// Like `load`, and also reads the open applications and the join figures of `ids`, which are about to
    /// change owners.
    pub async fn load_with_ids(
        database: &mut Connection,
        applications: &[&str],
        persons: &[&str],
        ids: &[&str],
    ) -> Result<Batch> {
        if ids.is_empty() {
            return Batch::load(database, applications, persons).await;
        }
        let unended = unended_applications(database).await?;
        let of_ids = ids.iter().filter_map(|id| unended.get(*id)).flatten().map(String::as_str);
        let applications: Vec<&str> = of_ids.chain(applications.iter().copied()).collect();
        let mut batch = Batch::load(database, &applications, &[persons, ids].concat()).await?;
        for row in JOINS.get(database, ids).await? {
            let share = Share { amount: row.number(1)?, spent: row.number(2)?, opening: row.number(3)? };
            batch.plan.shares.insert(row.text(0), Some(share));
        }
        Ok(batch)
    }

    /// True if the account's first call had failed when the batch was loaded.
    pub fn was_troubled(&self, person: &str) -> bool {
        self.before.get(person).is_some_and(Account::is_troubled)
    }

    /// The accounts that have changed.
    pub fn changed(&self) -> impl Iterator<Item = AccountChange<'_>> {
        static EMPTY: LazyLock<Account> = LazyLock::new(Account::default);
        let all = self.plan.accounts.iter().map(|(person, current)| AccountChange {
            person,
            previous: self.before.get(person).unwrap_or(&EMPTY),
            current,
        });
        all.filter(|change| change.current != change.previous)
    }

    /// Writes the applications, the shares, and the accounts that have changed.
    pub async fn save(&self, database: &mut Connection) -> Result<()> {
        let applications = self.plan.applications.iter().map(|(id, item)| {
            json!([
                id,
                item.person,
                item.relation,
                item.amount,
                item.index,
                item.stage.word(),
                reason_name(item.reason)
            ])
        });
        APPLICATIONS.upsert(database, applications.collect()).await?;

        let shares = &self.plan.shares;
        JOINS.delete(database, &Vec::from_iter(shares.keys().map(String::as_str))).await?;
        let joined = shares.iter().filter_map(|(person, share)| {
            share.map(|Share { amount, spent, opening }| json!([person, amount, spent, opening]))
        });
        JOINS.insert(database, joined.collect()).await?;

        let mut accounts = Vec::new();
        let mut waited = Vec::new();
        let mut waiting = Vec::new();
        for AccountChange { person, previous, current } in self.changed() {
            let Account {
                amount,
                not_frozen,
                pending,
                debit_index,
                listed_index,
                spent,
                opening,
                coverage,
                id_state,
                freed_index,
                calls,
            } = current;
            accounts.push(json!([
                person,
                amount,
                not_frozen,
                pending,
                debit_index,
                listed_index,
                calls.len(),
                spent,
                opening,
                coverage.word(),
                id_state.word(),
                freed_index
            ]));
            if !previous.calls.is_empty() {
                waited.push(person.as_str());
            }
            waiting.extend(calls.iter().enumerate().map(|(position, item)| {
                json!([
                    person,
                    position,
                    item.action.word(),
                    item.amount,
                    item.reference,
                    item.obstacle.map_or("", Obstacle::word),
                    item.joined_id
                ])
            }));
        }
        ACCOUNTS.upsert(database, accounts).await?;
        WAITING.delete(database, &waited).await?;
        WAITING.insert(database, waiting).await
    }
}

/// Reads one page of person ids. `sql` takes `after`, the last id of the previous page, as its parameter.
pub async fn persons(database: &mut Connection, sql: &str, after: &str) -> Result<Vec<String>> {
    Ok(database.query(sql, &[Parameter::Text(after)]).await?.iter().map(|row| row.text(0)).collect())
}

/// The numbers of accounts whose calls wait, counted up to 100,000 in all.
#[derive(Clone, Copy, Debug, Default)]
pub struct Waiting {
    pub untried: i64,
    pub troubled: i64,
    pub refused: i64,
}

impl Waiting {
    pub async fn count(database: &mut Connection) -> Result<Waiting> {
        let sql = "SELECT answer, COUNT(*) FROM (SELECT answer FROM gongji_waiting WHERE place = 0 LIMIT 100000) AS oldest \
             GROUP BY answer";
        let mut waiting = Waiting::default();
        for row in database.query(sql, &[]).await? {
            *match Obstacle::of(&row.text(0)) {
                None => &mut waiting.untried,
                Some(Obstacle::Trouble(_)) => &mut waiting.troubled,
                Some(Obstacle::Refused(_) | Obstacle::FreedId) => &mut waiting.refused,
            } += row.number(1)?;
        }
        Ok(waiting)
    }

    pub fn all(self) -> i64 {
        self.untried + self.troubled + self.refused
    }
}
