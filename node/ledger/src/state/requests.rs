//! Deduplicates requests. The ledger remembers the answer to each request id for a window of time, so that a
//! retry gets the same answer and has no second effect.

use crate::codec::{self, DecodeError};
use crate::command::Caller;
use crate::decision::{First, Outcome};
use crate::id::{Position, RequestId};
use crate::stamp::Stamp;
use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BinaryHeap};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::ops::Range;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;
use tables::{
    CHUNK_LEN, ChangeHasher, Chunks, Collection, HashIndex, MAX_FETCHED_CHUNKS, Part, Persistent, ShardedKey,
    Storage,
};

/// The bytes of an outcome that are stored inline. A payment or a refund with one donor fits.
const INLINE_OUTCOME_BYTES: usize = 88;
/// An estimate of the heap memory of longer outcomes, in bytes for each answer.
const HEAP_BYTES_PER_ANSWER: usize = 16;
/// The number of shards of the index of request ids.
const INDEX_SHARDS: usize = 256;
/// Request ids whose times lie in the same span of this many milliseconds share a shard.
const SHARD_SPAN_MS: u64 = 128;

/// Nearly all ids that are looked up are recent. Sharding by time puts them into one shard, which stays in
/// the CPU cache.
impl ShardedKey for RequestId {
    fn shard(&self, _: u64) -> u64 {
        self.time_ms() / SHARD_SPAN_MS
    }
}

/// The identity of a transaction.
pub type Identity = (RequestId, Caller);

/// A remembered answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestRecord {
    /// The hash of the request's body. It is zero if the request was reversed before it arrived.
    #[serde(with = "codec::sixteen")]
    pub fingerprint: [u8; 16],
    /// The position of the decision.
    pub position: Position,
    /// Ledger time of the decision.
    pub at: Stamp,
    /// The position of its reversal, if there was one.
    pub reversed_by: Option<Box<Position>>,
    /// The encoded outcome. Few outcomes are ever read again.
    #[serde(with = "codec::raw")]
    outcome: SmallVec<u8, INLINE_OUTCOME_BYTES>,
}

impl RequestRecord {
    /// The record of a decision. `buffer` is scratch space.
    pub(crate) fn new(
        fingerprint: [u8; 16],
        position: Position,
        at: Stamp,
        outcome: &Outcome,
        buffer: &mut Vec<u8>,
    ) -> RequestRecord {
        buffer.clear();
        codec::append(outcome, buffer);
        RequestRecord { fingerprint, position, at, reversed_by: None, outcome: SmallVec::from(&buffer[..]) }
    }

    /// True while this answer is still valid: until one window after the later of the decision and the time
    /// in the id. `cutoff` is the moment one window ago. Ticks remove the record some time later.
    pub fn is_remembered(&self, request: RequestId, cutoff: u64) -> bool {
        self.at.0.max(request.time_ms()) >= cutoff
    }

    /// The outcome.
    pub fn outcome(&self) -> Outcome {
        // An outcome in the extended encoding begins with its version. Any other begins with its variant, 0
        // or 1.
        let outcome = match self.outcome.first() {
            Some(&codec::EXTENDED_VERSION) => codec::decode(&self.outcome),
            _ => codec::from_bytes(&self.outcome),
        };
        outcome.expect("a remembered outcome decodes as it was encoded")
    }

    /// The decision on the request, and its reversal if there was one.
    pub fn first(&self) -> First {
        let reversed_by = self.reversed_by.as_deref().copied();
        First { position: self.position, outcome: self.outcome(), reversed_by }
    }
}

/// An answer with the request that it belongs to.
type RememberedAnswer = (Identity, RequestRecord);
/// The changes of a dry run, for rolling them back.
#[derive(Clone, Debug)]
struct UndoLog {
    /// The number of slots before the dry run.
    slot_count: usize,
    /// The changed slots with their old answers, in the order of the changes.
    changes: Vec<(u32, Option<RememberedAnswer>)>,
}

/// The answers that one tick has forgotten.
pub(crate) struct ForgottenAnswers {
    pub(crate) count: usize,
    /// The id of the last one.
    pub(crate) newest: Option<RequestId>,
}

/// Answers by request id and caller.
#[derive(Clone, Debug)]
pub struct Requests {
    /// The slots in `answers`.
    index: HashIndex,
    /// The answers. Forgotten ones leave an empty slot.
    answers: Chunks<Option<RememberedAnswer>>,
    /// The free list. It may have stale entries for slots that are in use again. The lowest slot is used
    /// first, so that all nodes store the same bytes.
    free: BinaryHeap<Reverse<u32>>,
    /// Slots by the time of their request ids, in seconds.
    by_second: BTreeMap<u64, SecondBucket>,
    /// Present during a dry run.
    undo_log: Option<UndoLog>,
}

impl Default for Requests {
    fn default() -> Requests {
        Requests {
            index: HashIndex::with_shards(INDEX_SHARDS),
            answers: Chunks::default(),
            free: BinaryHeap::new(),
            by_second: BTreeMap::new(),
            undo_log: None,
        }
    }
}

/// Slots of the requests of one second.
#[derive(Clone, Debug, Default)]
struct SecondBucket {
    slots: Vec<u32>,
    /// True if the slots are sorted, with the oldest request last.
    sorted: bool,
}

/// The answer in a slot that is in use.
fn answer_in_slot(answers: &Chunks<Option<RememberedAnswer>>, slot: u32) -> &RememberedAnswer {
    answers[slot as usize].as_ref().expect("the index names slots in use")
}

/// The identity of the request in a slot that is in use.
fn identity_in(answers: &Chunks<Option<RememberedAnswer>>, slot: u32) -> Identity {
    let (identity, _) = answer_in_slot(answers, slot);
    *identity
}

/// The key of a request in [`Requests::by_second`].
fn second_of(request: RequestId) -> u64 {
    request.time_ms() / 1_000
}

impl Requests {
    fn find(&self, identity: Identity) -> Option<u32> {
        let (request, _) = identity;
        let matches = |slot: usize| identity_in(&self.answers, slot as u32) == identity;
        self.index.find(request, matches).map(|slot| slot as u32) // `add` limits the number of slots
    }

    fn add_to_indexes(&mut self, (request, _): Identity, slot: u32) {
        self.index.insert(request, slot as usize);
        let second = self.by_second.entry(second_of(request)).or_default();
        second.slots.push(slot);
        second.sorted = false;
    }

    fn remove_from_indexes(&mut self, (request, _): Identity, slot: u32) {
        self.index.remove(request, slot as usize);
        let time = second_of(request);
        let second = self.by_second.get_mut(&time).expect("every answer is in its second");
        let found = second.slots.iter().rposition(|found| *found == slot);
        second.slots.remove(found.expect("every answer is in its second"));
        if second.slots.is_empty() {
            self.by_second.remove(&time);
        }
    }

    /// Takes the lowest empty slot, if there is one. It drops stale entries of the free list on its way.
    fn take_free_slot(&mut self) -> Option<u32> {
        while let Some(&Reverse(slot)) = self.free.peek() {
            // This read may abort a dry run, so it comes before the slot is popped from the list.
            let is_empty = (slot as usize) < self.answers.len() && self.answers[slot as usize].is_none();
            self.free.pop();
            if is_empty {
                return Some(slot);
            }
        }
        None
    }

    /// The highest slot that has an answer.
    fn last_used_slot(&self) -> Option<usize> {
        let count = self.answers.len();
        let near_end = (count.saturating_sub(CHUNK_LEN)..count).rfind(|slot| self.answers[*slot].is_some());
        // Scan the in-memory buckets, not the slots: a day after a bulk load, millions of slots are empty and
        // on disk.
        let in_use = self.by_second.values().flat_map(|second| &second.slots);
        near_end.or_else(|| in_use.max().map(|slot| *slot as usize))
    }

    /// Puts an answer into a slot, or empties it.
    fn put(&mut self, slot: u32, answer: Option<RememberedAnswer>) {
        let new_identity = answer.as_ref().map(|(identity, _)| *identity);
        self.answers.mark_changed(slot as usize);
        let old = core::mem::replace(self.answers.record_mut(slot as usize), answer);
        let old_identity = old.as_ref().map(|(identity, _)| *identity);

        if old_identity != new_identity {
            if let Some(identity) = old_identity {
                self.remove_from_indexes(identity, slot);
            }
            if let Some(identity) = new_identity {
                self.add_to_indexes(identity, slot);
            }
        }
        if new_identity.is_none() {
            self.free.push(Reverse(slot));
        }
        if let Some(undo_log) = &mut self.undo_log {
            undo_log.changes.push((slot, old));
        }
    }

    /// The requests whose answers the last entry has changed. Forgotten ones are not among them.
    pub fn changed(&self) -> impl Iterator<Item = Identity> {
        let answers = self.answers.changed().iter().filter_map(|slot| self.answers[*slot].as_ref());
        answers.map(|(identity, _)| *identity)
    }

    /// The answer to this request.
    pub fn get(&self, identity: Identity) -> Option<&RequestRecord> {
        let (_, record) = answer_in_slot(&self.answers, self.find(identity)?);
        Some(record)
    }

    /// Prefetches the buckets of these ids in the index into the CPU cache.
    pub(crate) fn prefetch(&self, requests: impl Iterator<Item = RequestId>) {
        core::hint::black_box(self.index.probe(requests));
    }

    /// Remembers an answer.
    pub fn set(&mut self, identity: Identity, record: RequestRecord) {
        match self.find(identity) {
            Some(slot) => self.put(slot, Some((identity, record))),
            None => self.add(identity, record),
        }
    }

    /// Remembers the answer to a new request.
    pub(crate) fn add(&mut self, identity: Identity, record: RequestRecord) {
        debug_assert!(self.find(identity).is_none());
        if let Some(slot) = self.take_free_slot() {
            return self.put(slot, Some((identity, record)));
        }
        let slot = u32::try_from(self.answers.len()).expect("there is room for four billion answers");
        self.answers.push(Some((identity, record)));
        self.add_to_indexes(identity, slot);
        if let Some(undo_log) = &mut self.undo_log {
            undo_log.changes.push((slot, None));
        }
    }

    /// Forgets an answer.
    pub fn remove(&mut self, identity: Identity) {
        if let Some(slot) = self.find(identity) {
            self.put(slot, None);
        }
    }

    /// The oldest request, if its answer has expired. A request that was decided long after its id was made
    /// expires late. It then delays the removal of newer ones, by one window at most.
    pub(crate) fn oldest_expired(&self, cutoff: u64) -> Option<Identity> {
        let (_, second) = self.by_second.first_key_value()?;
        let mut answers = second.slots.iter().map(|slot| answer_in_slot(&self.answers, *slot));
        let oldest =
            if second.sorted { answers.next_back() } else { answers.min_by_key(|(identity, _)| *identity) };
        let (identity, record) = oldest?;

        let (request, _) = *identity;
        let is_live = request.time_ms() >= cutoff || record.is_remembered(request, cutoff);
        if is_live { None } else { Some(*identity) }
    }

    /// Reads the answers from disk that [`Requests::forget_expired`] will look at.
    pub(crate) fn prefetch_expired(&self, cutoff: u64, limit: usize) {
        let mut slots = Vec::new();
        for (second, bucket) in &self.by_second {
            slots.extend(bucket.slots.iter().map(|slot| *slot as usize));
            if slots.len() > limit || *second > cutoff / 1_000 {
                break;
            }
        }
        self.answers.prefetch_and_keep(slots.iter().copied());
    }

    /// Prefetches from disk the slots that `count` new answers will probably take. Free slots are mostly
    /// adjacent.
    pub fn prefetch_free_slots(&self, count: usize) {
        if let Some(&Reverse(lowest)) = self.free.peek() {
            let lowest = lowest as usize;
            self.answers.prefetch_and_keep(lowest..(lowest + count).next_multiple_of(CHUNK_LEN));
        }
    }

    /// Forgets up to `limit` expired answers, the oldest first.
    pub(crate) fn forget_expired(&mut self, cutoff: u64, limit: usize) -> ForgottenAnswers {
        let mut forgotten = ForgottenAnswers { count: 0, newest: None };
        while forgotten.count < limit {
            self.sort_oldest_second();
            let Some(identity @ (request, _)) = self.oldest_expired(cutoff) else { break };
            self.remove(identity);
            forgotten.count += 1;
            forgotten.newest = Some(request);
        }
        forgotten
    }

    /// Sorts the slots of the oldest second, so that its oldest request can be removed from the end.
    fn sort_oldest_second(&mut self) {
        let Some(second) = self.by_second.values_mut().next() else { return };
        if !second.sorted {
            second.slots.sort_unstable_by_key(|slot| Reverse(identity_in(&self.answers, *slot)));
            second.sorted = true;
        }
    }

    /// All remembered answers, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (&Identity, &RequestRecord)> {
        self.answers.iter().flatten().map(|(identity, record)| (identity, record))
    }

    /// The number of slots for answers. Some are empty.
    pub(crate) fn slot_count(&self) -> usize {
        self.answers.len()
    }

    /// The answers in these slots.
    pub(crate) fn within(&self, slots: Range<usize>) -> impl Iterator<Item = &RememberedAnswer> {
        self.answers.prefetch(slots.clone());
        slots.filter_map(|slot| self.answers[slot].as_ref())
    }

    /// The number of remembered answers.
    pub fn len(&self) -> usize {
        self.index.len()
    }

    /// True if there are no remembered answers.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl Persistent for Requests {
    /// Hashes the changed answers, and frees the memory of forgotten ones.
    fn hash_changes(&mut self, hasher: &mut ChangeHasher) {
        let changed = self.answers.changed().to_vec();
        for slot in &changed {
            hasher.add(&(*slot as u32, &self.answers[*slot]));
        }
        for slot in changed {
            if self.answers[slot].is_none() {
                self.answers.release_if_empty(slot);
            }
        }

        let used = self.last_used_slot().map_or(0, |slot| slot + 1);
        if used < self.answers.len() {
            self.answers.truncate(used);
            self.free.retain(|Reverse(slot)| (*slot as usize) < used);
        }
    }

    fn begin_image(&mut self, table: u8, include_resident: bool) {
        self.answers.begin_image(table, include_resident);
    }

    fn take_image(&mut self, table: u8, max_parts: usize, parts: &mut Vec<Part>) {
        self.answers.take_image(table, max_parts, parts);
    }

    fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        self.answers.parts(table, parts);
    }

    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        let first_loaded = self.answers.len();
        let loaded = self.answers.load(name, value)?;
        for slot in first_loaded..self.answers.len() {
            let identity = self.answers[slot].as_ref().map(|(identity, _)| *identity);
            let slot = slot as u32; // `add` limits the number of slots
            match identity {
                Some(identity) => self.add_to_indexes(identity, slot),
                None => self.free.push(Reverse(slot)),
            }
        }
        self.answers.release_if_empty(first_loaded);
        Ok(loaded)
    }

    fn check(_name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        Chunks::<Option<RememberedAnswer>>::decode(value).map(drop)
    }
}

impl Collection for Requests {
    fn begin_entry(&mut self, keep_undo_log: bool) {
        self.answers.begin_entry();
        self.undo_log =
            keep_undo_log.then(|| UndoLog { slot_count: self.answers.len(), changes: Vec::new() });
    }

    fn undo(&mut self) {
        let UndoLog { slot_count, changes } = self.undo_log.take().expect("a forecast keeps an undo log");
        for (slot, answer) in changes.into_iter().rev() {
            self.put(slot, answer);
        }
        if slot_count < self.answers.len() {
            self.answers.truncate(slot_count);
        }
    }

    fn attach_storage(&mut self, storage: &Arc<dyn Storage>, table: u8) {
        self.answers.attach_storage(storage.clone(), table);
    }

    /// Only for a scan of all answers: none is found by its request then.
    fn open_lazily(&mut self, last_name: &[u8], records: &[u8]) -> Result<(), DecodeError> {
        self.answers.open(last_name, records)
    }

    fn drop_fetched(&mut self) {
        self.answers.drop_fetched();
    }

    fn evict(&mut self) {
        self.answers.evict();
    }

    fn needs_trim(&self) -> bool {
        self.answers.fetched_chunk_count() > MAX_FETCHED_CHUNKS
    }

    fn trim_fetched(&mut self) {
        self.answers.trim_fetched();
    }

    fn keep_whole_chunks(&mut self, enabled: bool) {
        self.answers.keep_whole_chunks(enabled);
    }

    fn resident_bytes(&self) -> usize {
        // Each slot also has an entry in `by_second` or in the free list.
        self.answers.resident_bytes(HEAP_BYTES_PER_ANSWER)
            + self.index.bytes()
            + self.answers.len() * 2 * size_of::<u32>()
    }
}
