//! Queries of the state. Each is a pure function of it, so any node can answer.
//!
//! [`clearing`] says what areas owe each other for a month, and [`movements`] lists the payments and refunds
//! behind that. [`reconcile`] lists a day's payments at an institution, [`statistics`] makes the published
//! report. [`relations`], [`bills`], [`history`] and [`sources`] are about one person. [`accounts`] lists
//! those of an area, [`book`] says what a province's own book must show, and [`feed`] whom an event concerns.
//! [`bill`] says what became of a bill, and [`catch_up`] what a restored ledger may still lack.
//!
//! Long lists come in pages, so that a query does not keep the state locked for long. The caller
//! passes the end of one page to get the next:
//!
//! ```
//! use ledger::query::movements::{PageLimits, page};
//! use ledger::{Month, State};
//!
//! let state = State::new();
//! let month = Month::new(2026, 11).unwrap();
//! let limits = PageLimits { transactions: 1_000, rows: 500 };
//! let mut after = None;
//! let mut rows = 0;
//! loop {
//!     let page = page(&state, month, None, after, limits);
//!     rows += page.rows.len();
//!     after = page.next;
//!     if after.is_none() {
//!         break;
//!     }
//! }
//! assert_eq!(rows, 0); // nothing has happened yet
//! ```

pub mod accounts;
pub mod bill;
pub mod bills;
pub mod book;
pub mod catch_up;
pub mod clearing;
pub mod disbursements;
pub mod exports;
pub mod feed;
pub mod history;
pub mod movements;
pub mod reconcile;
pub mod relations;
pub mod sources;
pub mod statistics;
pub mod tariffs;
