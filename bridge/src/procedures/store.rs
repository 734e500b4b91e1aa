//! The bridge's tables, and the calls of the province's procedures.
//!
//! Every transaction that writes begins with [`Cursor::lock`] and ends with [`Cursor::commit`]. The lock serializes the
//! transactions of all bridges, so each sees what the previous one has done.

use super::database::Column::{Json, Number, Time, Word};
use super::database::{Connection, Parameter, Table, no_tables};
use super::plan::{Account, Application, Call, Phase, Plan, Stage};
use crate::call::{Action, fen, funding_reference, reason_of, reason_word};
use crate::error::{BridgeError, Exit, Result, unreadable};
use crate::settings::Dialect;
use client::v1::{DeclineReason, FeedEvent};
use language::message;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

/// The version of the tables.
const VERSION: i64 = 1;
/// The limit of calls in one round trip, unless one person has more.
const MAX_BATCH_CALLS: usize = 1_000;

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
    ],
};

/// Creates the tables that are missing, and the example book if it is wanted.
pub async fn create(database: &mut Connection, province: &str, example_book: bool) -> Result<()> {
    let (tables, book) = match database.dialect() {
        Dialect::Postgresql => (
            include_str!("../../sql/postgresql/tables.sql"),
            include_str!("../../sql/postgresql/example-book.sql"),
        ),
        Dialect::Mysql => {
            (include_str!("../../sql/mysql/tables.sql"), include_str!("../../sql/mysql/example-book.sql"))
        }
    };
    database.script(tables).await?;
    if database.query("SELECT id FROM gongji_cursor", &[]).await?.is_empty() {
        let sql = "INSERT INTO gongji_cursor VALUES (1, ?, ?, '', 'new', 0, 0, 0)";
        database.query(sql, &[Parameter::Number(VERSION), Parameter::Text(province)]).await?;
    }
    Cursor::read(database, province).await?;
    if example_book {
        // The example must never replace the procedures of a real book.
        let sql = match database.dialect() {
            Dialect::Postgresql => {
                "SELECT count(*) FROM pg_proc WHERE proname IN ('gongji_freeze', 'gongji_spend', 'gongji_give_back', \
                 'gongji_unfreeze') AND pg_function_is_visible(oid) AND prosrc NOT LIKE '%book_answer%'"
            }
            Dialect::Mysql => {
                "SELECT COUNT(*) FROM information_schema.routines WHERE routine_name IN ('gongji_freeze', 'gongji_spend', \
                 'gongji_give_back', 'gongji_unfreeze') AND routine_schema = DATABASE() \
                 AND COALESCE(routine_definition, '') NOT LIKE '%book_reason%'"
            }
        };
        if database.row(sql, &[]).await?.number(0)? > 0 {
            let error = BridgeError::new(
                Exit::WrongState,
                message!("the database has procedures of its own, which the example would replace"),
            );
            return Err(error.next(message!("try the example in another database")));
        }
        database.script(book).await?;
    }
    Ok(())
}

/// The row that says how far the tables and the book are.
#[derive(Clone, Debug)]
pub struct Cursor {
    /// The id of the ledger's cluster. Indexes mean nothing in another one.
    pub cluster: String,
    pub phase: Phase,
    /// The index at which the accounts were taken over.
    pub taken_index: i64,
    /// All entries before this one are booked.
    pub next_index: i64,
}

impl Cursor {
    const SELECT: &str =
        "SELECT version, province, cluster, state, taken_index, next_index FROM gongji_cursor WHERE id = 1";

    pub async fn read(database: &mut Connection, province: &str) -> Result<Cursor> {
        Cursor::select(database, province, Cursor::SELECT).await
    }

    /// Begins a transaction, and waits for the lock on the row.
    pub async fn lock(database: &mut Connection, province: &str) -> Result<Cursor> {
        database.begin().await?;
        let cursor = Cursor::select(database, province, &format!("{} FOR UPDATE", Cursor::SELECT)).await?;
        if database.dialect() == Dialect::Mysql {
            // `commit` replaces this state. So others see it only if a procedure commits, which PostgreSQL forbids.
            let sql = "UPDATE gongji_cursor SET state = ? WHERE id = 1";
            database.query(sql, &[Parameter::Text(Phase::PartlyBooked.word())]).await?;
        }
        Ok(cursor)
    }

    async fn select(database: &mut Connection, province: &str, sql: &str) -> Result<Cursor> {
        let row = database.query(sql, &[]).await?.pop().ok_or_else(no_tables)?;
        if row.number(0)? != VERSION {
            return Err(unreadable(message!("the version of the bridge's tables")));
        }
        if row.text(1) != province {
            let what = message!("the tables belong to province {}, not to {province}", row.text(1), province);
            return Err(BridgeError::new(Exit::WrongState, what)
                .next(message!("correct `province` or [database] in the settings")));
        }
        let phase = Phase::of(&row.text(3))?;
        Ok(Cursor { cluster: row.text(2), phase, taken_index: row.number(4)?, next_index: row.number(5)? })
    }

    /// Ends the transaction. It always changes the row, so everything that it has read is on disk afterwards.
    pub async fn commit(&self, database: &mut Connection) -> Result<()> {
        let sql = "UPDATE gongji_cursor SET cluster = ?, state = ?, taken_index = ?, next_index = ?, commits = commits + 1 \
             WHERE id = 1";
        let cluster = Parameter::Text(&self.cluster);
        let phase = Parameter::Text(self.phase.word());
        let taken = Parameter::Number(self.taken_index);
        let next = Parameter::Number(self.next_index);
        database.query(sql, &[cluster, phase, taken, next]).await?;
        database.commit().await
    }

    /// Fails unless the bridge may follow the feed of this cluster.
    pub fn check_usable(&self, cluster: &str) -> Result<()> {
        let wrong_state = |what| BridgeError::new(Exit::WrongState, what);
        Err(match self.phase {
            Phase::PartlyBooked => partly_booked(),
            Phase::New => {
                wrong_state(message!("the accounts were not taken over yet")).next("gongji-bridge take-over")
            }
            Phase::HandedBack => wrong_state(message!("the accounts were handed back to the ledger"))
                .next("systemctl disable --now gongji-bridge"),
            _ if self.cluster != cluster => wrong_state(message!(
                "the nodes belong to another cluster than the tables do"
            ))
            .next(message!(
                "correct ledger.nodes; if the ledger was restored, see \"Recover\" in docs/bridge.md"
            )),
            _ => return Ok(()),
        })
    }

    /// The index at which `gongji_accounts` is true.
    pub fn as_of(&self) -> i64 {
        (self.next_index - 1).max(self.taken_index)
    }
}

/// The error of tables in the state [`Phase::PartlyBooked`].
pub fn partly_booked() -> BridgeError {
    BridgeError::new(
        Exit::Usage,
        message!("a procedure has ended the transaction with a commit, so a part of its calls is booked"),
    )
    .next(message!(
        "remove COMMIT and DDL from the procedures, then see \"A procedure has committed\" in docs/bridge.md"
    ))
}

/// An event as `gongji_events` stores it.
struct EncodedEvent {
    kind: String,
    /// The event as JSON, with the names of the HTTP API.
    body: String,
}

fn encode(event: &FeedEvent) -> Result<EncodedEvent> {
    static EVENT: LazyLock<MessageDescriptor> = LazyLock::new(|| {
        let pool = DescriptorPool::decode(proto::DESCRIPTORS)
            .expect("the descriptors that were built into the program are valid");
        pool.get_message_by_name("gongji.v1.FeedEvent").expect("the descriptors contain FeedEvent")
    });
    let mut message = DynamicMessage::new(EVENT.clone());
    message.transcode_from(event).map_err(|_| unreadable(message!("an event")))?;
    let mut kind = String::new();
    if let Some(inner) = message.get_field_by_name("event")
        && let Some((field, _)) = inner.as_message().and_then(|inner| inner.fields().next())
    {
        field.name().clone_into(&mut kind);
    }

    let mut json = serde_json::Serializer::new(Vec::new());
    let options = SerializeOptions::new().use_proto_field_name(true);
    message.serialize_with_options(&mut json, &options).map_err(|_| unreadable(message!("an event")))?;
    Ok(EncodedEvent { kind, body: String::from_utf8(json.into_inner()).expect("JSON is UTF-8") })
}

/// Adds events with their postings.
pub async fn record(database: &mut Connection, events: &[FeedEvent]) -> Result<()> {
    let mut rows = Vec::new();
    let mut postings = Vec::new();
    for event in events {
        let id: Vec<i64> = event.id.split('-').map_while(|part| part.parse().ok()).collect();
        let [index, place, number] = id[..] else { return Err(unreadable(message!("the id of an event"))) };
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

/// The answer to a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    Done,
    Refused(DeclineReason),
    /// It was not called, because an earlier call for the person was refused.
    Waits,
}

/// What the later calls for a person do if a call is refused. `gongji_call` knows this as `is_binding`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnRefusal {
    /// They are not made, and get [`Answer::Waits`].
    Wait,
    /// They are made all the same.
    Continue,
}

/// A call as `gongji_call` takes it.
pub fn call_row(person: &str, action: Action, amount: i64, reference: &str, on_refusal: OnRefusal) -> Value {
    let is_binding = on_refusal == OnRefusal::Wait;
    json!([person, action.word(), amount, reference, u8::from(is_binding)])
}

/// Calls procedures in one round trip.
pub async fn call(database: &mut Connection, calls: &[Value]) -> Result<Vec<Answer>> {
    let sql = match database.dialect() {
        Dialect::Postgresql => "SELECT gongji_call(?::text::jsonb)",
        Dialect::Mysql => "CALL gongji_call(?)",
    };
    let text = serde_json::to_string(calls).expect("JSON values can always be serialised");
    let answers = database.row(sql, &[Parameter::Text(&text)]).await?.text(0);
    // If there are more answers than calls, the last word contains a comma, and fails as an unknown answer.
    let answers = answers.splitn(calls.len(), ',').zip(calls).map(|(word, call)| match word {
        "OK" => Ok(Answer::Done),
        "WAITS" => Ok(Answer::Waits),
        word => reason_of(word).map(Answer::Refused).ok_or_else(|| {
            let [action, reference] = [1, 3].map(|column| call[column].as_str().unwrap_or_default());
            let what = message!(
                "gongji_{action} has answered {reference} with neither OK nor a known reason",
                action,
                reference
            );
            BridgeError::new(Exit::InputOutput, what).next(message!("docs/bridge.md lists the answers"))
        }),
    });
    answers.collect()
}

/// Lets a transaction that has ended during its calls be tried again. The next one stops at [`Phase::PartlyBooked`] if a
/// part of it was committed.
fn as_deadlock(error: BridgeError) -> BridgeError {
    match error.exit {
        // The driver blames the procedures for nothing else.
        Exit::Usage => BridgeError::new(
            Exit::InputOutput,
            message!("database: {}, or a deadlock has", error.for_user().summary()),
        ),
        _ => error,
    }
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
    /// The procedure of each call that was done.
    pub done: Vec<Action>,
}

impl Batch {
    /// Reads applications, and the accounts of their donors and of some more persons.
    pub async fn load(database: &mut Connection, applications: &[&str], persons: &[&str]) -> Result<Batch> {
        let mut plan = Plan::default();
        for row in APPLICATIONS.get(database, applications).await? {
            let application = Application {
                person: row.text(1),
                relation: row.text(2),
                amount: row.number(3)?,
                index: row.number(4)?,
                stage: Stage::of(&row.text(5))?,
                reason: reason_of(&row.text(6)),
            };
            plan.applications.insert(row.text(0), application);
        }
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
            let refusal = reason_of(&row.text(5));
            let call = Call { action, amount: row.number(3)?, reference: row.text(4), refusal };
            plan.account(&row.text(0)).calls.push(call);
        }
        Ok(Batch { before: plan.accounts.clone(), plan, done: Vec::new() })
    }

    /// Makes the calls of all accounts, and the freezes of new applications. The calls go in the order of the
    /// persons' ids, which keeps deadlocks rare.
    pub async fn call_book(&mut self, database: &mut Connection) -> Result<()> {
        let mut new_applications: BTreeMap<String, Vec<(&String, &mut Application)>> = BTreeMap::new();
        for (id, application) in
            self.plan.applications.iter_mut().filter(|(_, item)| item.stage == Stage::New)
        {
            self.plan.accounts.entry(application.person.clone()).or_default();
            new_applications.entry(application.person.clone()).or_default().push((id, application));
        }
        let mut accounts = self.plan.accounts.iter_mut();
        loop {
            let mut rows = Vec::new();
            let mut part = Vec::new();
            for (person, account) in accounts.by_ref() {
                account.net_refused_freeze();
                rows.extend(account.calls.iter().map(|item| {
                    call_row(person, item.action, item.amount, &item.reference, OnRefusal::Wait)
                }));
                let mut new = new_applications.remove(person).unwrap_or_default();
                new.sort_by_key(|(_, application)| application.index);
                rows.extend(new.iter().map(|(id, item)| {
                    call_row(person, Action::Freeze, item.amount, &funding_reference(id), OnRefusal::Continue)
                }));
                part.push((account, new));
                if rows.len() >= MAX_BATCH_CALLS {
                    break;
                }
            }
            if rows.is_empty() {
                return Ok(());
            }
            let mut answers = call(database, &rows).await.map_err(as_deadlock)?.into_iter();
            let mut answer =
                || answers.next().ok_or_else(|| unreadable(message!("the answer of gongji_call")));
            for (account, new) in part {
                for item in std::mem::take(&mut account.calls) {
                    match answer()? {
                        Answer::Done => self.done.push(item.action),
                        Answer::Refused(reason) => account.calls.push(Call { refusal: Some(reason), ..item }),
                        Answer::Waits => account.calls.push(item),
                    }
                }
                for (_, application) in new {
                    application.reason = match answer()? {
                        Answer::Done => None,
                        Answer::Refused(reason) => Some(reason),
                        Answer::Waits => Some(DeclineReason::AccountBlocked),
                    };
                    if application.reason.is_some() {
                        application.stage = Stage::Declining;
                    } else {
                        application.stage = Stage::Frozen;
                        account.pending += application.amount;
                        self.done.push(Action::Freeze);
                    }
                }
            }
        }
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

    /// Writes the applications, and the accounts that have changed.
    pub async fn save(&self, database: &mut Connection) -> Result<()> {
        let applications = self.plan.applications.iter().map(|(id, item)| {
            json!([
                id,
                item.person,
                item.relation,
                item.amount,
                item.index,
                item.stage.word(),
                reason_word(item.reason)
            ])
        });
        APPLICATIONS.upsert(database, applications.collect()).await?;

        let mut accounts = Vec::new();
        let mut waited = Vec::new();
        let mut waiting = Vec::new();
        for AccountChange { person, previous, current } in self.changed() {
            let Account { amount, not_frozen, pending, debit_index, listed_index, calls } = current;
            accounts.push(json!([
                person,
                amount,
                not_frozen,
                pending,
                debit_index,
                listed_index,
                calls.len()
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
                    reason_word(item.refusal)
                ])
            }));
        }
        ACCOUNTS.upsert(database, accounts).await?;
        WAITING.delete(database, &waited).await?;
        WAITING.insert(database, waiting).await
    }
}

/// The first column of a statement that takes the last person of the page before.
pub async fn persons(database: &mut Connection, sql: &str, after: &str) -> Result<Vec<String>> {
    Ok(database.query(sql, &[Parameter::Text(after)]).await?.iter().map(|row| row.text(0)).collect())
}

/// The number of accounts for which the book has refused a call, up to 100,000.
pub async fn refused(database: &mut Connection) -> Result<i64> {
    let sql = "SELECT COUNT(*) FROM (SELECT answer FROM gongji_waiting WHERE place = 0 LIMIT 100000) AS oldest \
         WHERE answer <> ''";
    database.row(sql, &[]).await?.number(0)
}
