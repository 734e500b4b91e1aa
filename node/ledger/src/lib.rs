//! The rules of the ledger: who may spend whose medical-insurance account, and how much of it.
//!
//! The crate is one pure function, [`apply()`]. It takes the [`State`], the position and time of a log entry,
//! and the entry's transactions. It changes the state and returns one [`Answer`] for each transaction. The
//! same log therefore leads to the same state on every node.
//!
//! ```
//! use ledger::command::Policy;
//! use ledger::rules::{Genesis, RegisterArea};
//! use ledger::{Area, At, Call, Caller, Outcome, Refusal, RequestId, Stamp, State, Transaction};
//!
//! let now = Stamp(1_790_000_000_000);
//! let transaction = |number: u8, call: Call| {
//!     let mut request = RequestId::earliest_at(now.0);
//!     request.0[15] = number;
//!     Transaction { request, caller: Caller::National, not_after: None, signature: vec![], call }
//! };
//! let genesis = Genesis { cluster: [7; 16], policy: Policy::default() };
//! let suzhou = RegisterArea { area: Area::new(320_500).unwrap() };
//!
//! let mut state = State::new();
//! let entry = [transaction(1, genesis.into()), transaction(2, suzhou.into())];
//! let answers = ledger::apply(&mut state, At { index: 1, stamp: now }, &entry);
//!
//! assert!(matches!(answers[0].outcome, Outcome::Done(_)));
//! // Suzhou lies in Jiangsu, which has not joined yet.
//! assert_eq!(answers[1].outcome, Outcome::Refused(Refusal::ProvinceUnknown, None));
//! ```
//!
//! Every rule keeps these promises:
//!
//! * It checks everything first, in the order of [`Refusal`]. Then it writes, and never refuses after that.
//! * It neither creates nor destroys money. [`audit()`] proves this for any state. Amounts are whole [`Fen`].
//! * A [`Refusal`] is a result like any other. It is decided in the log and remembered under the request id.
//! * The time is the [`Stamp`] of the entry. It runs backwards only when the national agency sets it back.
//!
//! The crate has no clock, no random numbers, no input or output, no threads and no floats. It is `no_std`,
//! so the compiler enforces most of that.
//!
//! Read [`rules`] for the requests and [`decision`] for the answers, then a rule such as [`rules::SetQuota`].
//! [`state`] has the records and [`query`] has the queries on them. [`level`] says which rules came with
//! which rule level. `docs/rules/` states all rules by topic. Comments and test scripts cite their ids.
#![no_std]
#![deny(missing_docs)]

extern crate alloc;

mod apply;
pub mod audit;
pub mod level;
pub mod planted_panic;
pub mod query;
pub mod rules;
pub mod state;
mod types;

pub use apply::{
    DryRun, TransactionProfile, apply, apply_with_senders, dry_run, is_on_disk, needs_signature,
    prefetch_from_disk, with_dry_run,
};
pub use audit::{Audit, audit};
pub use command::{Caller, FundLevel, Policy};
pub use decision::{Answer, Event, Hint, Outcome, Refusal};
pub use id::{
    ApplicationId, Area, CaseId, FileNumber, HoldId, Institution, MedType, OfferId, PaymentId, Person,
    Position, Province, Reference, RefundId, RelationId, RequestId,
};
pub use money::{Fen, Sum};
pub use rules::{Call, Transaction, changeover_due, tick_due};
pub use sender::{Sender, SenderKey, Senders};
pub use stamp::{At, Day, Month, Stamp};
pub use state::State;
pub use tables::codec;
pub use types::{command, decision, digest, id, limits, money, sender, stamp};
