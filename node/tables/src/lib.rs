//! Typed tables whose changes can be undone, hashed and stored: the storage engine below the ledger.
//!
//! A [`Table`] gives each record a number when it is added, and finds it by a hash of its key. A [`Map`] keeps its
//! records in the order of their keys, and can remove them. A [`Shelf`] is a map whose records may leave memory.
//! [`Keys`] is a sorted set, for secondary indexes. The traits [`Collection`], [`Kept`] and [`Derived`] have what is
//! done to all of them.
//!
//! ```
//! use tables::{Key, Table};
//!
//! #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
//! struct Door(u16);
//! impl Key for Door {}
//!
//! let mut visits = Table::<Door, u64>::default();
//! let number = visits.add(Door(7), 0);
//! visits[number] += 1;
//! assert_eq!(visits.get(Door(7)), Some(&1));
//! ```
//!
//! The crate knows no rule and no record of the ledger. It is `no_std`, and reaches a disk only through a [`Storage`]
//! that its user provides. `docs/storage.md` describes the design.
#![no_std]
#![deny(missing_docs)]

extern crate alloc;

mod changes;
mod chunks;
pub mod codec;
mod collection;
mod index;
mod keys;
mod map;
mod number;
mod part;
mod shelf;
mod storage;
mod table;

pub use changes::Changes;
pub use chunks::{CHUNK, Chunks, FETCHED_MAX};
pub use collection::{Collection, Derived, EVICTIONS, Kept};
pub use index::{FEW, Few, Index, Sharded};
pub use keys::{KeyBytes, Keys, Sorted, checksum, stored_key};
pub use map::Map;
pub use number::RecordNo;
pub use part::{Part, PartName};
pub use shelf::Shelf;
pub use storage::{ALIKE, HASHED, KeyChange, Storage, StoredKey};
pub use table::{Key, Table};
