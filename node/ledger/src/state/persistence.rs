//! Persists the state: takes images of its parts and index keys for checkpoints, loads them, and evicts
//! records from memory.
//!
//! An image is a consistent view of the state at one log index. It is taken in portions, while entries go on
//! being applied.

use super::schema::{INDEX_SPECS, TABLE_SPECS, field};
use super::{IndexedRanges, LEDGER_TABLE, State};
use crate::codec::{self, DecodeError};
use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use tables::{Collection, KeyChange, Part, PartName, Storage};

impl State {
    /// The numbers of all tables. The names of their parts begin with them.
    pub const TABLES: &[u8] = &{
        let mut numbers = [LEDGER_TABLE; 1 + TABLE_SPECS.len()];
        let mut index = 0;
        while index < TABLE_SPECS.len() {
            numbers[1 + index] = TABLE_SPECS[index].number;
            index += 1;
        }
        numbers
    };

    /// The number of indexes. Stored index keys are valid only for a program with the same indexes.
    pub const INDEX_COUNT: usize = INDEX_SPECS.len();

    /// The part with the ledger's own record.
    fn ledger_part(&self) -> Part {
        let record = (&self.ledger, &self.past, &self.policies, self.position, self.digest);
        let has_changed = true;
        Part::record(LEDGER_TABLE, (), Some(record), has_changed)
    }

    /// Begins an image of the current state. It has the parts that have changed since the last image. With
    /// `include_resident`, it also has all parts with records in memory. The newest part of each name is
    /// enough to rebuild the state.
    pub fn begin_image(&mut self, include_resident: bool) {
        self.pending_ledger_part = Some(self.ledger_part());
        self.is_image_pending = true;
        for table in TABLE_SPECS {
            table.field.get_mut(self).begin_image(table.number, include_resident);
        }
        self.for_each_collection(|_, table| table.begin_key_image());
    }

    /// Returns about `limit` parts of the image, and none at its end. Entries that are applied between two
    /// calls do not change the image.
    pub fn take_image(&mut self, limit: usize) -> Vec<Part> {
        let mut parts: Vec<Part> = self.pending_ledger_part.take().into_iter().collect();
        for table in TABLE_SPECS {
            table.field.get_mut(self).take_image(table.number, limit, &mut parts);
        }
        parts
    }

    /// All parts, whether they have changed or not.
    pub fn parts(&self) -> Vec<Part> {
        let mut parts = alloc::vec![self.ledger_part()];
        for table in TABLE_SPECS {
            table.field.get(self).parts(table.number, &mut parts);
        }
        parts
    }

    /// Returns up to `limit` key changes of the image, and none at its end. Entries may be applied between
    /// two calls.
    pub fn take_keys(&mut self, limit: usize) -> Vec<KeyChange> {
        let mut keys = Vec::new();
        self.for_each_collection(|number, table| table.take_key_changes(number, limit, &mut keys));
        keys
    }

    /// The changes that turn the stored index keys of `older` into those of this state, for the records in
    /// one part. None if this state is not a continuation of `older`.
    pub fn key_changes(&self, older: &State, name: &[u8]) -> Option<Vec<KeyChange>> {
        let [table, chunk @ ..] = PartName::try_from(name).ok()?;
        let chunk = u32::from_be_bytes(chunk) as usize;
        let mut changes = field(table)?.keys_added_since(self, older, table, chunk)?;

        let [old, new] =
            [older, self].map(|state| state.derive_index_keys(state.rows_in_chunk(table, chunk)));
        let mut gone = BTreeSet::from_iter(old.ok()?);
        changes.extend(new.ok()?.into_iter().filter(|key| !gone.remove(key)).map(|key| (key, true)));
        changes.extend(gone.into_iter().map(|key| (key, false)));
        Some(changes)
    }

    /// Marks the parts and keys of the last image as stored, so that they can be evicted.
    pub fn image_stored(&mut self) {
        self.is_image_pending = false;
        self.for_each_collection(|_, table| table.mark_image_stored());
    }

    /// A state before genesis whose records can be evicted, and read again from `storage`.
    pub fn with_storage(storage: &Arc<dyn Storage>) -> State {
        let mut state = State::new();
        state.for_each_collection(|number, table| table.attach_storage(storage, number));
        state
    }

    /// The size in bytes of the evictable records and of the indexes. Lists inside records count with their
    /// usual size.
    pub fn resident_bytes(&self) -> usize {
        let tables = TABLE_SPECS.iter().map(|table| table.field.get(self).resident_bytes());
        tables.chain(INDEX_SPECS.iter().map(|index| (index.get)(self).resident_bytes())).sum()
    }

    /// Evicts records that were not used recently. Each call examines a share of them, and
    /// [`EVICTION_STEPS`](super::EVICTION_STEPS) calls examine all. Nothing is evicted while an image is
    /// pending.
    pub fn evict(&mut self) {
        if !self.is_image_pending {
            for table in TABLE_SPECS {
                table.field.get_mut(self).evict();
            }
        }
    }

    /// True if readers have fetched many records that nobody uses. The next entry drops them, and so
    /// does [`State::trim_fetched`].
    pub fn needs_trim(&self) -> bool {
        TABLE_SPECS.iter().any(|table| table.field.get(self).needs_trim())
    }

    /// Drops the records that were fetched only because they are stored beside others.
    pub fn trim_fetched(&mut self) {
        for table in TABLE_SPECS {
            table.field.get_mut(self).trim_fetched();
        }
    }

    /// Drops all fetched records, after a scan that will not come back to them.
    pub fn drop_fetched(&mut self) {
        for table in TABLE_SPECS {
            table.field.get_mut(self).drop_fetched();
        }
    }

    /// Like [`State::drop_fetched`], but keeps the registers, whose records a scan of other tables looks up
    /// again and again.
    pub fn drop_fetched_history(&mut self) {
        self.institutions.trim_fetched();
        self.persons.trim_fetched();
        self.relations.trim_fetched();
        self.drop_fetched();
    }

    /// Sets whether a read keeps the whole chunk of its record in memory, or only the record.
    pub fn keep_whole_chunks(&mut self, has_spare_memory: bool) {
        for table in TABLE_SPECS {
            table.field.get_mut(self).keep_whole_chunks(has_spare_memory);
        }
    }

    /// True if [`State::open_table`] needs only the last part of this table.
    pub fn loads_lazily(table: u8) -> bool {
        field(table).is_some_and(|field| field.loads_lazily())
    }

    /// Opens a stored table from its last part. The other parts are read on demand.
    /// [`State::finish_loading`] must follow the last table.
    ///
    /// # Errors
    /// The part is damaged, or the table must be loaded.
    pub fn open_table(&mut self, name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        let (table, name) = name.split_first().ok_or(DecodeError::Layout)?;
        field(*table).ok_or(DecodeError::Layout)?.get_mut(self).open_lazily(name, value)
    }

    /// Loads a stored part, and returns the number of its records. Parts must come in the order of their
    /// names. [`State::finish_loading`] must follow the last one.
    ///
    /// # Errors
    /// The part is damaged or out of order.
    pub fn load_part(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
        if name == [LEDGER_TABLE] {
            (self.ledger, self.past, self.policies, self.position, self.digest) = codec::decode(value)?;
            return Ok(1);
        }
        let (table, name) = name.split_first().ok_or(DecodeError::Layout)?;
        let existing = self.rows_added_since(&IndexedRanges::default());
        let loaded = field(*table).ok_or(DecodeError::Layout)?.get_mut(self).load(name, value)?;
        let keys = self.derive_index_keys(self.rows_added_since(&existing))?;
        for index in INDEX_SPECS {
            (index.get_mut)(self).add_stored_keys(index.number, &keys);
        }
        Ok(loaded)
    }

    /// Checks that a stored part can be read, without keeping it.
    ///
    /// # Errors
    /// The part is damaged.
    pub fn check_part(name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
        match name.first().and_then(|table| field(*table)) {
            Some(field) => field.check(&name[1..], value),
            None => State::new().load_part(name, value).map(drop),
        }
    }
}
