//! Identifies the lines of a file by keys, and derives request ids from these and a random seed.

use client::{Caller, RequestId};
use prost::Message;
use proto::v1::Transaction;
use serde_json::{Value, json};
use std::collections::HashMap;
use uuid::Uuid;

/// The version of the format of `FILE.ids`, and of the way in which ids are derived.
pub(super) const VERSION: u8 = 1;
/// The length of a key as `FILE.ids` stores it, in hexadecimal digits.
const SHORT_KEY_DIGITS: usize = 16;
const UUID_TIME_BYTES: usize = 6;

/// Identifies a transaction within a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LineKey {
    /// The hash of its content without the request id, and of the number of equal lines before it.
    hash: blake3::Hash,
    /// The caller, because every caller has its own request ids.
    pub(super) caller: Option<Caller>,
}

impl LineKey {
    /// The part of the hash that `FILE.ids` stores for lines that were done.
    pub(super) fn short(&self) -> String {
        self.hash.to_hex()[..SHORT_KEY_DIGITS].to_owned()
    }
}

/// Gives each line of a file its key. It counts the lines with each content.
#[derive(Debug, Default)]
pub struct LineKeys(HashMap<blake3::Hash, u64>);

impl LineKeys {
    /// Returns the key of the next line.
    pub fn next(&mut self, transaction: &Transaction) -> LineKey {
        self.next_with_discriminator(transaction, "")
    }

    /// Like `next`, but `discriminator` distinguishes the line from identical transactions in this file and
    /// in earlier ones.
    pub fn next_with_discriminator(&mut self, transaction: &Transaction, discriminator: &str) -> LineKey {
        let mut content = Transaction { request_id: String::new(), ..transaction.clone() }.encode_to_vec();
        content.extend(discriminator.as_bytes());
        let repeats = self.0.entry(blake3::hash(&content)).or_default();
        let mut hash = blake3::Hasher::new();
        hash.update(&repeats.to_be_bytes()).update(&content);
        *repeats += 1;
        LineKey { hash: hash.finalize(), caller: Caller::from_proto(transaction.caller.clone()) }
    }
}

/// The random part of a file's request ids. It is a line of `FILE.ids`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Seed {
    /// The ledger to which the file was sent. Each ledger has its own seeds.
    pub(super) ledger: String,
    /// A UUIDv7. The ids that are derived from it have the same time.
    pub(super) seed: Uuid,
    /// The last log index when the seed was created. The ids of the seed can only appear in later entries.
    pub(super) index: u64,
}

impl Seed {
    pub(super) fn line(&self) -> String {
        let Seed { ledger, seed, index } = self;
        let line = json!({ "version": VERSION, "ledger": ledger, "seed": seed.to_string(), "index": index });
        format!("{line}\n")
    }

    pub(super) fn read(line: &Value) -> Option<Seed> {
        let seed = Uuid::try_parse(line["seed"].as_str()?).ok()?;
        let ledger = line["ledger"].as_str()?.to_owned();
        let index = line["index"].as_u64()?;
        Some(Seed { ledger, seed, index })
    }

    /// A line's request id, after `refusals` of its ids from this seed were refused.
    pub(super) fn id(&self, key: &LineKey, refusals: u32) -> RequestId {
        let mut hash = blake3::Hasher::new();
        hash.update(self.seed.as_bytes()).update(key.hash.as_bytes()).update(&refusals.to_be_bytes());
        let mut bytes = [0; 16];
        bytes.copy_from_slice(&hash.finalize().as_bytes()[..16]);
        bytes[..UUID_TIME_BYTES].copy_from_slice(&self.seed.as_bytes()[..UUID_TIME_BYTES]);
        let id = uuid::Builder::from_bytes(bytes).with_version(uuid::Version::SortRand);
        let id = id.with_variant(uuid::Variant::RFC4122).into_uuid();
        id.to_string().parse().expect("every UUIDv7 is a valid request id")
    }

    /// True if a request id has the time of this seed.
    pub(super) fn is_seed_of(&self, request: RequestId) -> bool {
        request.uuid().as_bytes()[..UUID_TIME_BYTES] == self.seed.as_bytes()[..UUID_TIME_BYTES]
    }
}
