//! A province's own book of personal accounts, with the four calls of `docs/province/bridge-calls.md`.

use crate::money::{Fen, text};
use bytes::Bytes;
use hyper::http::request::Parts;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Instant;

/// The provincial pool of Henan. Its book, its register and its offices keep the codes of the cities.
pub const POOL: &str = "419900";
/// The number of fields in a call of 0.4.0.
const FIELDS: usize = 6;

#[derive(Clone, Debug, Default)]
pub struct Account {
    pub balance: Fen,
    pub frozen: Fen,
    /// The sum of the province's own entries, in which the ledger has no part.
    pub own_entries: Fen,
    /// The amount and the moment of each `spend`.
    pub spends: Vec<(Fen, Instant)>,
    pub spent: Fen,
    /// The `spent` of the owner's former account, until an operator has carried it over.
    pub former_spent: Fen,
    pub version: String,
    area: Option<&'static str>,
    is_closed: bool,
    references: HashSet<String>,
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
    /// True for a book that knows no areas, and whose new accounts begin with zeros.
    pub is_old: bool,
    /// The result for each application that the book has refused, by its reference.
    pub declined: HashMap<String, &'static str>,
    pub down_until: Option<Instant>,
    /// Each account as it was before the calls that have followed the province's last own entry.
    copies: BTreeMap<usize, Account>,
}

impl Book {
    pub fn open(&mut self, person: usize, id: &str) {
        self.accounts.entry(person).or_default();
        self.owners.insert(id.to_owned(), person);
    }

    /// Lets an area keep a person's account. A closed one is followed by a new one, unless it still has
    /// frozen money.
    pub fn open_in(&mut self, person: usize, id: &str, area: &'static str) {
        self.open(person, id);
        let is_old = self.is_old;
        let account = self.change(person).expect("it was opened");
        if account.is_closed && account.frozen == 0 && is_old {
            let Account { balance, own_entries, spent, .. } = *account;
            *account = Account { balance, own_entries, former_spent: spent, ..Account::default() };
        }
        account.is_closed = false;
        account.area = Some(area);
    }

    /// Pays out all that is not frozen, and closes the account.
    pub fn close(&mut self, person: usize) {
        self.pay(person, Fen::MAX);
        if let Some(account) = self.change(person) {
            account.is_closed = true;
        }
    }

    /// An account, for a change by the province itself.
    pub fn change(&mut self, person: usize) -> Option<&mut Account> {
        self.copies.remove(&person);
        self.accounts.get_mut(&person)
    }

    pub fn credit(&mut self, person: usize, amount: Fen) {
        let Some(account) = self.change(person) else { return };
        account.balance += amount;
        account.own_entries += amount;
    }

    /// The province's own payment, which never takes frozen money. Returns what it has taken.
    pub fn pay(&mut self, person: usize, at_most: Fen) -> Fen {
        let taken = self.accounts.get(&person).map_or(0, Account::free).min(at_most);
        self.credit(person, -taken);
        taken
    }

    /// Loses the latest calls of every account. Returns true if one has lost all.
    pub fn restore(&mut self) -> bool {
        let loses_version = self.copies.values().any(|copy| copy.version.is_empty());
        self.accounts.append(&mut self.copies);
        loses_version
    }

    /// The reason for which an account takes no new quota of an area.
    pub fn why_no_quota(&self, person: usize, area: Option<&str>) -> Option<&'static str> {
        let account = self.accounts.get(&person)?;
        let is_foreign = !self.is_old && account.area.is_some_and(|own| Some(own) != area);
        account.is_closed.then_some("ACCOUNT_BLOCKED").or(is_foreign.then_some("OTHER"))
    }

    fn decide(&mut self, action: &str, area: Option<&str>, call: &Value) -> Value {
        let Some(&owner) = self.owners.get(text(&call["person"])) else {
            return json!({"result": "ACCOUNT_UNKNOWN"});
        };
        let refusal = self.why_no_quota(owner, area).filter(|_| call["is_application"] == true);
        let account = self.accounts.get_mut(&owner).expect("every owner has an account");
        let amount = call["amount"].as_i64().expect("an amount");
        let reference = text(&call["reference"]).to_owned();
        let (spent, frozen) = match action {
            "freeze" => (0, amount),
            "spend" => (amount, -amount),
            "give_back" => (-amount, amount),
            "unfreeze" => (0, -amount),
            _ => panic!("the book has no call {action}"),
        };
        let result = if account.references.contains(&reference) {
            "OK"
        } else if call["expected_version"] != account.version {
            "VERSION_DIFFERS"
        } else if let Some(refusal) = refusal {
            refusal
        } else if !(0..=account.balance - spent).contains(&(account.frozen + frozen)) {
            "BALANCE_EXCEEDED"
        } else {
            self.copies.entry(owner).or_insert_with(|| account.clone());
            account.balance -= spent;
            account.spent += spent;
            account.frozen += frozen;
            if spent > 0 {
                account.spends.push((spent, Instant::now()));
            }
            account.version = text(&call["version"]).to_owned();
            account.references.insert(reference.clone());
            "OK"
        };
        // An application without the code of a city is a fault of the bridge, which excuses nothing.
        if area.is_some_and(|area| area != POOL) && !["OK", "VERSION_DIFFERS"].contains(&result) {
            self.declined.insert(reference, result);
        }
        let Account { balance, frozen, spent, version, .. } = account;
        json!({"result": result, "account": {"account_id": owner, "balance": balance, "frozen": frozen, "spent": spent, "version": version}})
    }
}

/// Answers a call of the bridge, unless the book is down or does not know all its fields.
pub async fn answer(book: Arc<Mutex<Book>>, head: Parts, call: Value) -> Option<Bytes> {
    let mut book = book.lock();
    if book.down_until > Some(Instant::now()) || call.as_object()?.len() != FIELDS {
        return None;
    }
    let area = head.headers.get("gongji-area").and_then(|area| area.to_str().ok());
    Some(book.decide(head.uri.path().trim_start_matches("/gongji/"), area, &call).to_string().into())
}
