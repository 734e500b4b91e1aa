//! Typed tables whose changes can be undone, hashed and stored: the storage engine below the ledger.
//!
//! * A [`Table`] gives each record a number when it is added, and finds it by a hash of its key.
//! * A [`Map`] keeps its records in the order of their keys, and can remove them.
//! * An [`EvictableMap`] is a map whose stored records may be evicted from memory.
//! * A [`KeySet`] is a sorted set, for secondary indexes.
//!
//! The traits [`Collection`], [`Persistent`] and [`SecondaryIndex`] have the operations on whole collections:
//! undo, hashing, images for checkpoints, loading and eviction.
//!
//! ```
//! use tables::{Key, Table};
//!
//! #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize)]
//! struct Ward(u16);
//! impl Key for Ward {}
//!
//! let mut visits = Table::<Ward, u64>::default();
//! let number = visits.add(Ward(7), 0);
//! visits[number] += 1;
//! assert_eq!(visits.get(Ward(7)), Some(&1));
//! ```
//!
//! The crate knows no rule and no record of the ledger. It is `no_std`, and reaches a disk only through a
//! [`Storage`] that its user provides. `docs/internals/storage.md` describes the design.
#![no_std]
#![deny(missing_docs)]

extern crate alloc;

mod changes;
mod chunks;
pub mod codec;
mod collection;
mod evictable_map;
mod hash_index;
mod key_set;
mod map;
mod part;
mod record_no;
mod storage;
mod table;

pub use changes::ChangeHasher;
pub use chunks::{CHUNK_LEN, Chunks, MAX_FETCHED_CHUNKS};
pub use collection::{Collection, EVICTION_STEPS, Persistent, SecondaryIndex};
pub use evictable_map::EvictableMap;
pub use hash_index::{HashIndex, PREFETCH_WIDTH, PrefetchVec, ShardedKey};
pub use key_set::{KeyBuffer, KeySet, SortableKey, checksum, stored_key};
pub use map::Map;
pub use part::Part;
pub use record_no::RecordNo;
pub use storage::{HASH_PREFIX_LEN, HASHED_SET_BIT, KeyChange, PartName, Storage, StoredKey};
pub use table::{Key, Prefetch, Table};
