//! A province: its accounts, and its own systems if it keeps the accounts outside the ledger.

use super::book::Book;
use super::hospital::Balancer;
use super::platform::Platform;
use super::register::Register;
use crate::calendar::Clock;
use crate::money::Fen;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

pub struct Province {
    pub code: &'static str,
    pub areas: [&'static str; 2],
    pub register: Register,
    /// None if the ledger keeps the accounts.
    pub systems: Option<OwnSystems>,
    /// For each person, what the agencies have booked in the ledger, less what they have taken out. That
    /// includes the balances that transfers have brought and taken.
    pub booked: BTreeMap<usize, Fen>,
}

pub struct OwnSystems {
    pub book: Arc<Mutex<Book>>,
    pub platform: Arc<Mutex<Platform>>,
    pub gateways: Balancer,
}

impl OwnSystems {
    /// An empty book and its platform, with no gateway yet.
    pub fn new(clock: &Clock) -> OwnSystems {
        let book = Arc::new(Mutex::new(Book::default()));
        let platform = Arc::new(Mutex::new(Platform::new(clock.clone(), book.clone())));
        OwnSystems { book, platform, gateways: Balancer::default() }
    }
}

impl Province {
    /// True if its platform needs no gateway.
    pub fn calls_ledger(&self) -> bool {
        self.systems.as_ref().is_some_and(|systems| systems.platform.lock().calls_ledger)
    }

    pub fn book(&mut self, person: usize, amount: Fen) {
        *self.booked.entry(person).or_default() += amount;
    }
}
