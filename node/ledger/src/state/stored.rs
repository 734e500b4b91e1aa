//! Stores and loads the state: images, parts and keys, and the records that leave memory.

use super::list::{DERIVED, KEPT, field};
use super::{Indexed, OWN, State};
use crate::codec::{self, DecodeError};
use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use tables::{KeyChange, Part, PartName, Storage};

impl State {
    /// The numbers of all tables. The names of their parts begin with them.
    pub const TABLES: &[u8] = &{
        let mut numbers = [OWN; 1 + KEPT.len()];
        let mut place = 0;
        while place < KEPT.len() {
            numbers[1 + place] = KEPT[place].number;
            place += 1;
        }
        numbers
    };

    /// The part with the ledger's own record.
    fn own_part(&self) -> Part {
        let own = (&self.ledger, &self.past, &self.policies, self.position, self.root);
        Part::record(OWN, (), Some(own), true)
    }

    /// Begins an image of the present state. It has the parts that have changed
    /// since the last image, or all with records in memory. The newest part of each name is
    /// enough to rebuild the state.
    pub fn begin_image(&mut self, all: bool) {
        self.image = Some(self.own_part());
        self.is_imaged = true;
        KEPT.iter().for_each(|table| table.field.of_mut(self).begin_image(table.number, all));
        self.begin_keys();
    }

    /// Returns about so many parts of the image, and none at its end. Entries
    /// may be applied between two calls. They do not change the image.
    pub fn take_image(&mut self, most: usize) -> Vec<Part> {
        let mut parts: Vec<Part> = self.image.take().into_iter().collect();
        KEPT.iter().for_each(|table| table.field.of_mut(self).take_image(table.number, most, &mut parts));
        parts
    }

    /// All parts, whether they have changed or not.
    pub fn parts(&self) -> Vec<Part> {
        let mut parts = alloc::vec![self.own_part()];
        KEPT.iter().for_each(|table| table.field.of(self).parts(table.number, &mut parts));
        parts
    }

    /// Begins an image of the keys alone, while a state is loaded.
    pub fn begin_keys(&mut self) {
        self.each(|_, table| table.begin_keys());
    }

    /// Returns up to so many key changes of the image, and none at its end.
    /// Entries may be applied between two calls.
    pub fn take_keys(&mut self, most: usize) -> Vec<KeyChange> {
        let mut keys = Vec::new();
        self.each(|number, table| table.take_keys(number, most, &mut keys));
        keys
    }

    /// The changes that turn the stored keys of an older state into those of this
    /// one, for the records in one part. None if this state does not continue the older one.
    pub fn key_changes(&self, older: &State, name: &[u8]) -> Option<Vec<KeyChange>> {
        let [table, chunk @ ..] = PartName::try_from(name).ok()?;
        let chunk = u32::from_be_bytes(chunk) as usize;
        let mut changes = field(table)?.keys_behind(self, older, table, chunk)?;
        let [old, new] = [older, self].map(|state| state.derive(state.in_chunk(table, chunk)));
        let old = BTreeSet::from_iter(old.ok()?);
        let new = BTreeSet::from_iter(new.ok()?);
        changes.extend(old.symmetric_difference(&new).map(|key| (*key, new.contains(key))));
        Some(changes)
    }

    /// Notes that the parts and keys of the last image are stored.
    pub fn image_stored(&mut self) {
        self.is_imaged = false;
        self.each(|_, table| table.keys_stored());
    }

    /// A state before genesis whose records may leave memory.
    pub fn stored_in(storage: &Arc<dyn Storage>) -> State {
        let mut state = State::new();
        state.each(|number, table| table.store_in(storage, number));
        state
    }

    /// The size in bytes of the records that may leave memory, and of the
    /// indexes. Lists inside records count with their usual size.
    pub fn resident_bytes(&self) -> usize {
        let kept = KEPT.iter().map(|table| table.field.of(self).resident_bytes());
        kept.chain(DERIVED.iter().map(|index| (index.of)(self).resident_bytes())).sum()
    }

    /// Removes records from memory that were not used lately. Each call looks
    /// at a part of them, and [`EVICTIONS`](super::EVICTIONS) calls look at all. Nothing is
    /// removed until an image that has begun is stored.
    pub fn evict(&mut self) {
        if !self.is_imaged {
            KEPT.iter().for_each(|table| table.field.of_mut(self).evict());
        }
    }

    /// True if readers have fetched many records that nobody uses. The next entry drops them, and so
    /// does [`State::settle`].
    pub fn is_unsettled(&self) -> bool {
        KEPT.iter().any(|table| table.field.of(self).is_unsettled())
    }

    /// Drops the records that were fetched only because they are stored beside others.
    pub fn settle(&mut self) {
        KEPT.iter().for_each(|table| table.field.of_mut(self).settle());
    }

    /// Says if there is room for the whole chunks of the records that are read.
    pub fn keep_whole_chunks(&mut self, is_roomy: bool) {
        KEPT.iter().for_each(|table| table.field.of_mut(self).keep_whole_chunks(is_roomy));
    }

    /// True if [`State::take_over`] needs only the last part of this table.
    pub fn opens(table: u8) -> bool {
        field(table).is_some_and(|field| field.opens())
    }

    /// Takes over a whole table that is stored. The last part is given.
    /// [`State::loaded`] must follow the last table.
    ///
    /// # Errors
    /// The part is damaged, or the table must be loaded.
    pub fn take_over(&mut self, name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        let (table, name) = name.split_first().ok_or(DecodeError::Layout)?;
        field(*table).ok_or(DecodeError::Layout)?.of_mut(self).open(name, value)
    }

    /// Loads a stored part, and returns the number of its records. Parts must
    /// come in the order of their names. [`State::loaded`] must follow the last
    /// one.
    ///
    /// # Errors
    /// The part is damaged or out of order.
    pub fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        if name == [OWN] {
            (self.ledger, self.past, self.policies, self.position, self.root) = codec::decode(value)?;
            return Ok(1);
        }
        let (table, name) = name.split_first().ok_or(DecodeError::Layout)?;
        let known = self.added_behind(&Indexed::default());
        let loaded = field(*table).ok_or(DecodeError::Layout)?.of_mut(self).load(name, value)?;
        let keys = self.derive(self.added_behind(&known))?;
        DERIVED.iter().for_each(|index| (index.of_mut)(self).add_stored(index.number, &keys));
        Ok(loaded)
    }

    /// Checks that a stored part can be read, without keeping it.
    ///
    /// # Errors
    /// The part is damaged.
    pub fn check(name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        match name.first().and_then(|table| field(*table)) {
            Some(field) => field.check(&name[1..], value),
            None => State::new().load(name, value).map(drop),
        }
    }
}
