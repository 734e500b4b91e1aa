//! A province with either kind of book, for stories that both must go through.

use crate::databases::Database;
use crate::memory_book::MemoryProvince;
use crate::nation::Nation;
use crate::province::{Province, Running};
use crate::until;
use bridge::settings::Dialect;
use std::time::Duration;

pub enum Either {
    Http(MemoryProvince),
    Procedures(Box<Province>),
}

impl Either {
    /// Starts a cluster, province 32 with a book by HTTP, and province 41 with procedures.
    pub async fn start_both(dialect: Dialect) -> (Nation, [Either; 2]) {
        let (nation, database) = tokio::join!(Nation::start(1), Database::start(dialect));
        let by_http = MemoryProvince::start(&nation, Duration::ZERO).await;
        let with_procedures = Province::new(&nation, "41", database);
        with_procedures.succeeds("init --example-book").await;
        (nation, [Either::Http(by_http), Either::Procedures(Box::new(with_procedures))])
    }

    pub fn code(&self) -> &'static str {
        match self {
            Either::Http(_) => "32",
            Either::Procedures(province) => province.code,
        }
    }

    /// Takes over donors who have 1000.00 each, all of which the ledger has held.
    pub async fn take_over(&self, nation: &Nation, donors: &[&String]) {
        self.go_outside(nation, donors, 100_000).await;
        self.expect("take-over", 0, "taken over").await;
    }

    /// Passes the changeover with donors who have 1000.00 each, of which the ledger holds some.
    pub async fn go_outside(&self, nation: &Nation, donors: &[&String], held: i64) {
        for donor in donors {
            self.open(donor, 100_000).await;
            if let Either::Http(province) = self {
                province.book.lock().account(donor).spent = -held;
            }
        }
        nation.everybody.set_account_keeping(self.code(), true, 600).await;
    }

    /// Lets a bridge that is not running go on from a list of the ledger, instead of the feed.
    pub async fn list_again(&self, words: &str) {
        let command = if matches!(self, Either::Http(_)) { "take-over" } else { "take-over --again" };
        self.expect(command, 0, words).await;
    }

    pub async fn open(&self, person: &String, balance: i64) {
        match self {
            Either::Http(province) => province.book.lock().open(person, balance),
            Either::Procedures(province) => province.open([person], balance).await,
        }
    }

    pub async fn set_blocked(&self, person: &str, is_blocked: bool) {
        match self {
            Either::Http(province) if is_blocked => _ = province.book.lock().closed.insert(person.into()),
            Either::Http(province) => _ = province.book.lock().closed.remove(person),
            Either::Procedures(province) => {
                province
                    .sql(&format!(
                        "UPDATE book_accounts SET blocked = {is_blocked} WHERE person = '{person}'"
                    ))
                    .await
            }
        }
    }

    /// Gives an account of the book another id instead of its own.
    pub async fn renumber(&self, id: &str, new_id: &str) {
        match self {
            Either::Http(province) => {
                let accounts = &mut province.book.lock().accounts;
                let account = accounts.remove(id).expect("an account");
                accounts.insert(new_id.into(), account);
            }
            Either::Procedures(province) => {
                for table in ["book_accounts", "book_entries"] {
                    province
                        .sql(&format!("UPDATE {table} SET person = '{new_id}' WHERE person = '{id}'"))
                        .await;
                }
            }
        }
    }

    /// Confirms a freed id. A book by HTTP needs no such step.
    pub async fn confirm(&self, id: &str) {
        if let Either::Procedures(province) = self {
            province.succeeds(&format!("confirm-id {id}")).await;
        }
    }

    /// Runs a command that must end with an exit code, and say some words.
    pub async fn expect(&self, arguments: &str, code: i32, words: &str) {
        match self {
            Either::Http(province) => {
                _ = province.expect(&Vec::from_iter(arguments.split(' ')), code, words).await
            }
            Either::Procedures(province) if code == 0 => {
                assert!(province.succeeds(arguments).await.contains(words))
            }
            Either::Procedures(province) => _ = province.fails(arguments, code, words).await,
        }
    }

    pub async fn run(&self) -> Running {
        match self {
            Either::Http(province) => province.run().await,
            Either::Procedures(province) => province.run().await,
        }
    }

    pub async fn await_balance(&self, person: &str, balance: i64, frozen: i64) {
        match self {
            Either::Http(province) => province.await_balance(person, balance, frozen).await,
            Either::Procedures(province) => province.await_balance(person, balance, frozen).await,
        }
    }

    /// Waits until the bridge has nothing left to do or to report, and compares the books.
    pub async fn assert_agrees(&self, nation: &Nation, bridge: &Running) {
        let index = nation.everybody.client.province(self.code()).await.expect("the province").index;
        until("the feed", async || bridge.metric("next_index").await > index as f64).await;
        for name in ["open_debits", "waiting_accounts", "uncovered_accounts", "freed_ids"] {
            until(name, async || bridge.metric(name).await == 0.0).await;
        }
        match self {
            Either::Http(_) => self.expect("compare", 0, "the books agree").await,
            Either::Procedures(province) => {
                province.await_idle(&nation.everybody.client).await;
                province.assert_reconciled(nation).await;
            }
        }
    }
}
