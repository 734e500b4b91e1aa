//! The Rust SDK of gongji (共济), a ledger that lets people pay with a relative's medical-insurance account.
//!
//! ```no_run
//! use gongji_client::{Caller, Client, Kinship, Outcome, Yuan};
//!
//! # async fn story() -> Result<(), Box<dyn std::error::Error>> {
//! # let (daughter, father) = ("6f9619ff-8b86-4011-b42d-00c04fc964ff", "6f9619ff-8b86-4011-b42d-00c04fc96400");
//! // Any nodes of the cluster will do. The certificates are in ~/.config/gongji.
//! let client = Client::connect(["10.32.0.5:7701", "10.41.0.5:7701"]).await?;
//!
//! // A daughter lets her father use 500 yuan of her account.
//! let hers = client.acting_as(Caller::person(daughter));
//! let his = client.acting_as(Caller::person(father));
//! let proposed = hers.propose_relation(daughter, father, Kinship::Parent).send().await?.done()?;
//! let relation = proposed.relation().expect("a proposal names its relation");
//! his.accept_relation(relation).send().await?.done()?;
//! hers.set_quota(relation, "500.00".parse()?).send().await?.done()?;
//!
//! // He pays at a hospital. The highest revision of a bill counts, however often it is sent.
//! let hospital = client.acting_as(Caller::institution("H41010000001"));
//! let payment = hospital.revise_bill("S2027010500001", 1, father, "98.60".parse()?);
//! match payment.send().await? {
//!     Outcome::Done(receipt) => println!("{:?}", receipt.bill_revised()),
//!     Outcome::Refused(no) => println!("{}: {}", no.zh(), no.text().hint_zh),
//!     // The reply was lost. Take cash, and send revision 2 with the amount 0 until it is answered.
//!     _ => println!("no aid"),
//! }
//! # Ok(())
//! # }
//! ```
//!
//! # Outcomes and errors
//!
//! * [`Outcome::Done`] and [`Outcome::Refused`] are final. All nodes give the same answer, and remember it
//!   under the request id. A few refusals are not remembered: see [`Refused::is_final`].
//! * [`Outcome::Reversed`] means that the transaction was done and later reversed. Only a request that is
//!   sent again can get it.
//! * [`Outcome::Unknown`] means that the transaction was sent, but no reply came before the deadline.
//! * An [`Error`] means that nothing was done. The transaction is malformed, was not sent, or is not allowed.
//!
//! # Many callers, watches and queries
//!
//! A [`Submitter`] puts the transactions of many concurrent callers into batches on one stream. A [`Watch`]
//! follows the decisions about this client's transactions, and a [`Feed`] the events that concern it, whoever
//! caused them. Queries have three levels of [`Consistency`].
//!
//! # Inside
//!
//! `connect` has the client, and `endpoints` its connections to the nodes. `endpoints::succession` keeps it
//! away from a cluster that a restore has replaced. `retry` fails over to another node, with exponential
//! backoff, and `window` applies backpressure when nodes are overloaded. `submit`, `submitter`, `query` and
//! `subscription` build on them, and `watch` and `feed` on `subscription`. `transaction_types` has a builder
//! for every transaction. [`trust`] has the certificates, and [`proof`] checks receipts without any node.
#![deny(missing_docs)]

mod amount;
mod call;
mod caller;
mod connect;
mod connector;
mod endpoints;
mod error;
mod feed;
mod http;
mod metadata;
mod operate;
mod outcome;
mod person_key;
pub mod proof;
mod prove;
mod query;
mod request;
mod retry;
mod server_info;
mod submit;
mod submitter;
mod subscription;
mod transaction_types;
pub mod trust;
mod unary;
mod watch;
mod window;

pub use amount::{NotYuan, Yuan};
pub use call::{Call, TransactionType};
pub use caller::Caller;
pub use connect::{Client, Consistency};
pub use error::Error;
pub use feed::{Feed, FeedPage};
pub use outcome::{NotDone, Outcome, Raise, Refused, Success};
pub use person_key::KeyStatus;
pub use proto::Text;
pub use proto::catalogue::{ReasonText, text as explain};
/// The messages of the API, for methods that this SDK does not wrap.
pub use proto::v1;
pub use proto::v1::{
    CredentialKind, CreditKind, DebitReason, DeclineReason, DisputeReason, InstitutionKind, Insurance,
    InsuranceStatus, Kinship, KinshipScope, PartyRole, PayoutReason, PostingKind, Premium, Reason, Side,
    SuspensionReason, Termination,
};
pub use query::{Accounts, BookAccounts, Keeper, PagedQuestion, Pages, Payee, Read, Reconciliation};
pub use request::{Prepared, RequestId, TRANSACTION_BYTES_MAX};
pub use submit::BATCH_MAX;
pub use submitter::Submitter;
pub use trust::Keyring;
pub use watch::{Decision, Entry, Watch};
