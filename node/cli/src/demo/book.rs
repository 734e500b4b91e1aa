//! A mock of Jiangsu's book of personal accounts, with the four calls of `docs/province/bridge-calls.md`. A
//! real province builds its own.
//!
//! It is kept in memory, and opens an account for any person on first use, so that visitors can enrol donors
//! of their own.

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::post;
use bridge::call::{Action, UNKNOWN_PERSON};
use bridge::http::book::Figures;
use node::host::clock::time_of_day;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::SystemTime;

/// The first balance of every account, in fen.
pub const OPENING_BALANCE_FEN: i64 = 5_000 * 100;
const KEPT_ENTRIES: usize = 6;

/// The body of a call.
#[derive(Deserialize)]
struct Call {
    person: String,
    amount: u64,
    reference: String,
    expected_version: String,
    version: String,
}

/// A call that has moved money.
#[derive(Clone)]
pub struct Entry {
    pub at: SystemTime,
    pub person: String,
    pub action: Action,
    pub amount: i64,
    /// The account after the call.
    pub account: Figures,
}

#[derive(Default)]
struct BookState {
    accounts: HashMap<String, Figures>,
    /// The references of the calls that were done.
    references: HashSet<String>,
    /// The newest first.
    entries: VecDeque<Entry>,
}

/// The book. Its clones share the accounts.
#[derive(Clone, Default)]
pub struct Book(Arc<Mutex<BookState>>);

fn new_account() -> Figures {
    Figures { balance: OPENING_BALANCE_FEN, ..Figures::default() }
}

impl Book {
    /// The four calls, for the bridge.
    pub fn routes(&self) -> Router {
        Router::new().route("/{action}", post(answer)).with_state(self.clone())
    }

    pub fn account(&self, person: &str) -> Figures {
        self.0.lock().accounts.get(person).cloned().unwrap_or_else(new_account)
    }

    /// The latest entries, the newest first.
    pub fn entries(&self) -> Vec<Entry> {
        self.0.lock().entries.iter().cloned().collect()
    }

    /// The number of accounts, and the sum of their balances.
    pub fn totals(&self) -> (usize, i64) {
        let accounts = &self.0.lock().accounts;
        (accounts.len(), accounts.values().map(|account| account.balance).sum())
    }

    fn decide(&self, action: Action, call: Call) -> Value {
        if call.person == UNKNOWN_PERSON {
            return json!({"result": "ACCOUNT_UNKNOWN"});
        }
        let BookState { accounts, references, entries } = &mut *self.0.lock();
        let account = accounts.entry(call.person.clone()).or_insert_with(new_account);
        let amount = call.amount.cast_signed();
        let after = account.after(action, amount, &call.version);
        let result = if references.contains(&call.reference) {
            "OK"
        } else if call.expected_version != account.version {
            "VERSION_DIFFERS"
        } else if !(0..=after.balance).contains(&after.frozen) {
            "BALANCE_EXCEEDED"
        } else {
            *account = after.clone();
            references.insert(call.reference);
            if amount > 0 {
                entries.push_front(Entry {
                    at: time_of_day(),
                    person: call.person,
                    action,
                    amount,
                    account: after,
                });
                entries.truncate(KEPT_ENTRIES);
            }
            "OK"
        };
        json!({"result": result, "account": account})
    }
}

async fn answer(
    State(book): State<Book>,
    Path(action): Path<String>,
    body: String,
) -> Result<String, StatusCode> {
    let action = Action::of(&action).map_err(|_| StatusCode::NOT_FOUND)?;
    let call = serde_json::from_str::<Call>(&body).ok().filter(|call| call.amount <= client::Yuan::MAX.fen());
    Ok(book.decide(action, call.ok_or(StatusCode::BAD_REQUEST)?).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_done_once_and_only_with_its_version_and_enough_money() {
        let book = Book::default();
        let decide = |action, amount, reference: &str, expected: &str| {
            let call = Call {
                person: "she".into(),
                amount,
                reference: reference.into(),
                expected_version: expected.into(),
                version: reference.into(),
            };
            book.decide(action, call)["result"].clone()
        };
        assert_eq!(decide(Action::Freeze, 500_001, "a", ""), "BALANCE_EXCEEDED");
        assert_eq!(decide(Action::Freeze, 200, "a", ""), "OK");
        assert_eq!(decide(Action::Freeze, 200, "a", ""), "OK");
        assert_eq!(decide(Action::Spend, 50, "b", ""), "VERSION_DIFFERS");
        assert_eq!(decide(Action::Spend, 201, "b", "a"), "BALANCE_EXCEEDED");
        assert_eq!(decide(Action::Spend, 50, "b", "a"), "OK");
        assert_eq!(
            book.account("she"),
            Figures { balance: 499_950, frozen: 150, spent: 50, version: "b".into(), account_id: None }
        );
        assert_eq!(book.entries().len(), 2);
    }
}
