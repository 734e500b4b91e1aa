//! Remembered answers. Who repeats a request gets the same answer again.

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
    ChangeHasher, Chunks, Collection, HashIndex, MAX_FETCHED_CHUNKS, Part, Persistent, Sharded, Storage,
};

/// Bytes of an outcome that a record has room for. A payment or a refund with one donor fits.
const INLINE_OUTCOME_BYTES: usize = 88;
/// The memory that longer outcomes take, in bytes for each answer, roughly.
const HEAP_BYTES_PER_ANSWER: usize = 16;
/// Shards of the index of request ids, and the milliseconds whose ids share one.
const SHARDS_BY_TIME: (usize, u64) = (256, 128);

/// Nearly all ids that are looked up are new. By their time, they meet in one shard, which stays in the processor's cache.
impl Sharded for RequestId {
    fn shard(&self, _: u64) -> u64 {
        self.time_ms() / SHARDS_BY_TIME.1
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
    outcome: SmallVec<[u8; INLINE_OUTCOME_BYTES]>,
}

impl RequestRecord {
    /// Remembers a decision of now. `buffer` is scratch space.
    pub(crate) fn new(
        fingerprint: [u8; 16],
        position: Position,
        at: Stamp,
        outcome: &Outcome,
        buffer: &mut Vec<u8>,
    ) -> RequestRecord {
        buffer.clear();
        codec::append(outcome, buffer);
        RequestRecord { fingerprint, position, at, reversed_by: None, outcome: SmallVec::from_slice(buffer) }
    }

    /// True while this answer counts. That ends one window after the decision and after the
    /// time of the id, whichever is later. `cutoff` is the moment one window ago. Ticks remove
    /// the record some time later.
    pub fn is_remembered(&self, request: RequestId, cutoff: u64) -> bool {
        self.at.0.max(request.time_ms()) >= cutoff
    }

    /// The outcome.
    pub fn outcome(&self) -> Outcome {
        // An outcome in the form for later fields begins with its version, and any other with 0 or 1.
        let outcome = match self.outcome.first() {
            Some(&codec::EXTENDED_VERSION) => codec::decode(&self.outcome),
            _ => codec::from_bytes(&self.outcome),
        };
        outcome.expect("it was encoded here")
    }

    /// The decision on the request, and its reversal if there was one.
    pub fn first(&self) -> First {
        let reversed_by = self.reversed_by.as_deref().copied();
        First { position: self.position, outcome: self.outcome(), reversed_by }
    }
}

/// An answer with the request that it belongs to.
type Remembered = (Identity, RequestRecord);
/// A place with its old answer.
type UndoEntry = (u32, Option<Remembered>);

/// Answers by request id and caller.
#[derive(Clone, Debug)]
pub struct Requests {
    /// The places in `answers`.
    index: HashIndex,
    /// The answers. Forgotten ones leave an empty place.
    answers: Chunks<Option<Remembered>>,
    /// Empty places, possibly with some that are used again. The lowest one is used first, so
    /// that all nodes store the same bytes.
    free: BinaryHeap<Reverse<u32>>,
    /// Places by the time of their request ids, in seconds.
    by_second: BTreeMap<u64, SecondBucket>,
    /// For a forecast: the number of places before it, and the old answers in the places that
    /// it has changed.
    undo_log: Option<(usize, Vec<UndoEntry>)>,
}

impl Default for Requests {
    fn default() -> Requests {
        let (answers, free, by_second) = Default::default();
        Requests { index: HashIndex::with_shards(SHARDS_BY_TIME.0), answers, free, by_second, undo_log: None }
    }
}

/// Places of the requests of one second.
#[derive(Clone, Debug, Default)]
struct SecondBucket {
    slots: Vec<u32>,
    /// True if the places are sorted, with the oldest request last.
    sorted: bool,
}

fn at(answers: &Chunks<Option<Remembered>>, slot: u32) -> &Remembered {
    answers[slot as usize].as_ref().expect("the index names places in use")
}

impl Requests {
    fn find(&self, identity: Identity) -> Option<u32> {
        let matches = |slot: usize| at(&self.answers, slot as u32).0 == identity;
        self.index.find(identity.0, matches).map(|slot| slot as u32) // `add` limits the number of places
    }

    /// Adds an answer to the index and to its second.
    fn add_to_indexes(&mut self, identity: Identity, slot: u32) {
        self.index.insert(identity.0, slot as usize);
        let second = self.by_second.entry(identity.0.time_ms() / 1_000).or_default();
        second.slots.push(slot);
        second.sorted = false;
    }

    fn remove_from_indexes(&mut self, identity: Identity, slot: u32) {
        self.index.remove(identity.0, slot as usize);
        let time = identity.0.time_ms() / 1_000;
        let second = self.by_second.get_mut(&time).expect("every answer is in its second");
        let found = second.slots.iter().rposition(|found| *found == slot);
        second.slots.remove(found.expect("every answer is in its second"));
        if second.slots.is_empty() {
            self.by_second.remove(&time);
        }
    }

    /// The first empty place, if there is one.
    fn take_free_slot(&mut self) -> Option<u32> {
        let mut free = core::iter::from_fn(|| self.free.pop()).map(|Reverse(slot)| slot);
        free.find(|slot| (*slot as usize) < self.answers.len() && self.answers[*slot as usize].is_none())
    }

    /// Puts an answer into a place, or empties it.
    fn put(&mut self, slot: u32, answer: Option<Remembered>) {
        let next = answer.as_ref().map(|(identity, _)| *identity);
        self.answers.mark_changed(slot as usize);
        let old = core::mem::replace(self.answers.record_mut(slot as usize), answer);
        let known = old.as_ref().map(|(identity, _)| *identity);
        if known != next {
            known.into_iter().for_each(|identity| self.remove_from_indexes(identity, slot));
            next.into_iter().for_each(|identity| self.add_to_indexes(identity, slot));
        }
        if next.is_none() {
            self.free.push(Reverse(slot));
        }
        if let Some((_, undo_log)) = &mut self.undo_log {
            undo_log.push((slot, old));
        }
    }

    /// The requests whose answers the last entry has changed. Forgotten ones are not among them.
    pub fn changed(&self) -> impl Iterator<Item = Identity> {
        let answers = self.answers.changed().iter().filter_map(|slot| self.answers[*slot].as_ref());
        answers.map(|(identity, _)| *identity)
    }

    /// The answer to this request.
    pub fn get(&self, identity: Identity) -> Option<&RequestRecord> {
        self.find(identity).map(|slot| &at(&self.answers, slot).1)
    }

    /// Reads the places of these ids in the index side by side, so that the processor has them at hand.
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
        if let Some((_, undo_log)) = &mut self.undo_log {
            undo_log.push((slot, None));
        }
    }

    /// Forgets an answer.
    pub fn remove(&mut self, identity: Identity) {
        if let Some(slot) = self.find(identity) {
            self.put(slot, None);
        }
    }

    /// The oldest request, if its answer no longer counts. A request that was decided long
    /// after its id was made stays. Newer ones then wait behind it, for one window at most.
    pub(crate) fn oldest_expired(&self, cutoff: u64) -> Option<Identity> {
        let (_, second) = self.by_second.first_key_value()?;
        let answers = || second.slots.iter().map(|slot| at(&self.answers, *slot));
        let oldest =
            if second.sorted { answers().next_back() } else { answers().min_by_key(|answer| answer.0) };
        let (identity, record) = oldest?;
        let is_live = identity.0.time_ms() >= cutoff || record.is_remembered(identity.0, cutoff);
        (!is_live).then_some(*identity)
    }

    /// Forgets the oldest answers that no longer count, up to this number. Returns how many
    /// there were, and the id of the last one.
    pub(crate) fn forget_expired(&mut self, cutoff: u64, most: usize) -> (usize, Option<RequestId>) {
        let mut forgotten = 0;
        let mut last = None;
        while forgotten < most {
            if let Some(mut first) = self.by_second.first_entry().filter(|first| !first.get().sorted) {
                let SecondBucket { slots, sorted } = first.get_mut();
                slots.sort_unstable_by_key(|slot| Reverse(at(&self.answers, *slot).0));
                *sorted = true;
            }
            let Some(identity) = self.oldest_expired(cutoff) else { break };
            self.remove(identity);
            forgotten = forgotten + 1;
            last = Some(identity.0);
        }
        (forgotten, last)
    }

    /// All remembered answers, in no particular order.
    pub fn iter(&self) -> impl Iterator<Item = (&Identity, &RequestRecord)> {
        self.answers.iter().flatten().map(|(identity, record)| (identity, record))
    }

    /// The number of places for answers. Some are empty.
    pub(crate) fn slot_count(&self) -> usize {
        self.answers.len()
    }

    /// The answers in these places.
    pub(crate) fn within(&self, slots: Range<usize>) -> impl Iterator<Item = &Remembered> {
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
    /// Adds the changed answers, and frees the memory of forgotten ones.
    fn hash_changes(&mut self, out: &mut ChangeHasher) {
        let changed = self.answers.changed().to_vec();
        for slot in &changed {
            out.add(&(*slot as u32, &self.answers[*slot]));
        }
        for slot in changed {
            if self.answers[slot].is_none() {
                self.answers.release_if_empty(slot);
            }
        }
        let mut used = self.answers.len();
        while used > 0 && self.answers[used - 1].is_none() {
            used -= 1;
        }
        if used < self.answers.len() {
            self.answers.truncate(used);
            self.free.retain(|Reverse(slot)| (*slot as usize) < used);
        }
    }

    fn begin_image(&mut self, table: u8, all: bool) {
        self.answers.begin_image(table, all);
    }

    fn take_image(&mut self, table: u8, most: usize, parts: &mut Vec<Part>) {
        self.answers.take_image(table, most, parts);
    }

    fn parts(&self, table: u8, parts: &mut Vec<Part>) {
        self.answers.parts(table, parts);
    }

    fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        let known = self.answers.len();
        let loaded = self.answers.load(name, value)?;
        for slot in known..self.answers.len() {
            let identity = self.answers[slot].as_ref().map(|(identity, _)| *identity);
            let slot = slot as u32; // `add` limits the number of places
            match identity {
                Some(identity) => self.add_to_indexes(identity, slot),
                None => self.free.push(Reverse(slot)),
            }
        }
        self.answers.release_if_empty(known);
        Ok(loaded)
    }

    fn check(_name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        Chunks::<Option<Remembered>>::decode(value).map(drop)
    }
}

impl Collection for Requests {
    fn begin_entry(&mut self, keep_undo_log: bool) {
        self.answers.begin_entry();
        self.undo_log = keep_undo_log.then(|| (self.answers.len(), Vec::new()));
    }

    fn undo(&mut self) {
        let (len, undo_log) = self.undo_log.take().expect("a forecast keeps what was before");
        undo_log.into_iter().rev().for_each(|(slot, answer)| self.put(slot, answer));
        if len < self.answers.len() {
            self.answers.truncate(len);
        }
    }

    fn attach_storage(&mut self, storage: &Arc<dyn Storage>, table: u8) {
        self.answers.attach_storage(storage.clone(), table);
    }

    fn evict(&mut self) {
        self.answers.evict();
    }

    fn needs_trim(&self) -> bool {
        self.answers.fetched_count() > MAX_FETCHED_CHUNKS
    }

    fn trim_fetched(&mut self) {
        self.answers.trim_fetched();
    }

    fn keep_whole_chunks(&mut self, is_roomy: bool) {
        self.answers.keep_whole_chunks(is_roomy);
    }

    fn resident_bytes(&self) -> usize {
        // Each answer has a place in its second, and each empty place one among the free ones.
        self.answers.resident_bytes(HEAP_BYTES_PER_ANSWER)
            + self.index.bytes()
            + self.answers.len() * 2 * size_of::<u32>()
    }
}
