//! The vocabulary of the ledger: requests, answers, and the values in them.
//!
//! A client sends a [`Transaction`](crate::Transaction) with one [`Call`](crate::Call), such as
//! "settle this bill". It gets an [`Answer`](decision::Answer): either a list of
//! [`Event`](decision::Event)s that happened, or a [`Refusal`](decision::Refusal).
//!
//! Values have types of their own, so that the compiler finds mistakes. An [`Area`](id::Area)
//! cannot be passed as a [`Province`](id::Province), and [`Fen`](money::Fen) cannot become
//! negative. Constructors return `None` for values that do not exist:
//!
//! ```
//! use ledger::{Area, Fen};
//!
//! let suzhou = Area::new(320_500).expect("an area of Jiangsu");
//! assert_eq!(suzhou.province().code(), 32);
//! assert_eq!(Area::new(999_999), None);
//! assert_eq!(Fen::new(500).unwrap().checked_sub(Fen::new(501).unwrap()), None);
//! ```
//!
//! The log and the records on disk contain these values for ever. So an enum only grows at its
//! end, and `tests/golden.rs` shows when the bytes of a value change.
//!
//! * [`id`]: persons, places, and the records that transactions create.
//! * [`money`] and [`stamp`]: amounts, moments, days and months.
//! * [`command`]: callers, and the values in requests.
//! * [`decision`]: answers, events and refusals.
//! * [`sender`]: the holders of the certificates that have sent transactions.
//! * [`limits`]: all limits of the ledger.

pub mod command;
pub mod decision;
pub mod digest;
mod event;
pub mod id;
mod insurance;
pub mod limits;
pub mod money;
mod parameters;
mod refusal;
pub mod sender;
pub mod stamp;
