//! A province's own book of personal accounts, with the four calls of `docs/bridge.md`.

use crate::money::{Fen, text};
use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Instant;

#[derive(Clone, Debug, Default)]
pub struct Account {
    pub balance: Fen,
    pub frozen: Fen,
    /// The sum of the province's own entries, in which the ledger has no part.
    pub own_entries: Fen,
    /// The amount and the moment of each `spend`.
    pub spends: Vec<(Fen, Instant)>,
    spent: Fen,
    version: String,
}

impl Account {
    pub fn free(&self) -> Fen {
        self.balance - self.frozen
    }
}

#[derive(Debug, Default)]
pub struct Book {
    /// The accounts by their owners.
    pub accounts: BTreeMap<usize, Account>,
    /// The owners by the ledger's ids.
    pub owners: HashMap<String, usize>,
    references: HashSet<String>,
}

impl Book {
    pub fn open(&mut self, person: usize, id: &str) {
        self.accounts.entry(person).or_default();
        self.owners.insert(id.to_owned(), person);
    }

    pub fn credit(&mut self, person: usize, amount: Fen) {
        let Some(account) = self.accounts.get_mut(&person) else { return };
        account.balance += amount;
        account.own_entries += amount;
    }

    /// The province's own payment, which never takes frozen money. Returns what it has taken.
    pub fn pay(&mut self, person: usize, at_most: Fen) -> Fen {
        let taken = self.accounts.get(&person).map_or(0, Account::free).min(at_most);
        self.credit(person, -taken);
        taken
    }

    fn decide(&mut self, action: &str, call: &Value) -> Value {
        let owner = self.owners.get(text(&call["person"]));
        let Some(account) = owner.and_then(|owner| self.accounts.get_mut(owner)) else {
            return json!({"result": "ACCOUNT_UNKNOWN"});
        };
        let amount = call["amount"].as_i64().expect("an amount");
        let (spent, frozen) = match action {
            "freeze" => (0, amount),
            "spend" => (amount, -amount),
            "give_back" => (-amount, amount),
            "unfreeze" => (0, -amount),
            _ => panic!("the book has no call {action}"),
        };
        let result = if self.references.contains(text(&call["reference"])) {
            "OK"
        } else if call["expected_version"] != account.version {
            "VERSION_DIFFERS"
        } else if !(0..=account.balance - spent).contains(&(account.frozen + frozen)) {
            "BALANCE_EXCEEDED"
        } else {
            account.balance -= spent;
            account.spent += spent;
            account.frozen += frozen;
            if spent > 0 {
                account.spends.push((spent, Instant::now()));
            }
            account.version = text(&call["version"]).to_owned();
            self.references.insert(text(&call["reference"]).to_owned());
            "OK"
        };
        let Account { balance, frozen, spent, version, .. } = account;
        json!({"result": result, "account": {"balance": balance, "frozen": frozen, "spent": spent, "version": version}})
    }
}

/// Answers a call of the bridge.
pub async fn answer(book: Arc<Mutex<Book>>, path: String, call: Value) -> Option<Bytes> {
    Some(book.lock().decide(path.trim_start_matches("/gongji/"), &call).to_string().into())
}
