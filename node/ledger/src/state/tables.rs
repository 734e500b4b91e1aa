//! Makes the state from its list of tables, with everything that is done to all of them.

macro_rules! state {
    (
        kept { $($(#[$kept_doc:meta])* $number:literal $kept:ident: $kept_kind:ty,)* }
        derived { $($(#[$derived_doc:meta])* $set:literal $derived:ident: Keys<$key:ty>,)* }
    ) => {
        /// The whole state.
        #[derive(Clone, Debug)]
        pub struct State {
            /// The ledger's own record, or none before genesis.
            pub ledger: Option<LedgerRecord>,
            /// Facts that are needed after ledger time was set back.
            pub past: PastRecord,
            /// The parameters by effective date. If two have the same date, the later
            /// one in the list counts.
            pub policies: Vec<(Stamp, Policy)>,
            /// Ledger time of the current entry.
            pub now: Stamp,
            /// The leader's clock at the current entry.
            pub stamp: Stamp,
            /// The calendar month of `now`, to which payments and refunds are booked.
            pub month: Month,
            /// The position of the current transaction.
            pub position: Position,
            /// The request id of the current transaction.
            pub request: RequestId,
            /// The hash of all changes since genesis. It is the same on every node at
            /// the same index.
            pub root: [u8; 32],
            /// The parameters in force.
            pub policy: Policy,
            /// Scratch space for encoding.
            pub(crate) buffer: Vec<u8>,
            /// The first part of an image that is being taken.
            image: Option<Part>,
            /// True until an image that has begun is stored.
            is_imaged: bool,
            $($(#[$kept_doc])* pub $kept: $kept_kind,)*
            $($(#[$derived_doc])* pub(crate) $derived: Keys<$key>,)*
        }

        /// The numbers of the tables.
        #[allow(non_upper_case_globals, dead_code)] // they have the names of the tables, and few are needed
        mod numbers {
            $(pub(super) const $kept: u8 = $number;)*
        }

        /// Keys for each index.
        #[derive(Default)]
        pub(crate) struct Derived {
            $($derived: Vec<$key>,)*
        }

        impl Derived {
            /// All keys as they are stored.
            fn stored(self) -> alloc::collections::BTreeSet<StoredKey> {
                let mut all = Vec::new();
                $(all.extend(self.$derived.into_iter().map(|key| keys::stored($set, key)));)*
                all.into_iter().collect()
            }

            /// The checksum of the keys for each index.
            pub(crate) fn checksums(self) -> Vec<u128> {
                alloc::vec![$(keys::checksum(self.$derived.into_iter()),)*]
            }
        }

        impl Default for State {
            fn default() -> State {
                State::new()
            }
        }

        impl State {
            /// The numbers of all tables. The names of their parts begin with them.
            pub const TABLES: &[u8] = &[OWN, $($number,)*];

            /// A state before genesis.
            pub fn new() -> State {
                let now = Stamp(0);
                State {
                    ledger: None,
                    past: PastRecord::default(),
                    policies: Vec::new(),
                    now,
                    stamp: now,
                    month: now.month(),
                    position: Position { index: 0, offset: 0 },
                    request: RequestId([0; 16]),
                    root: [0; 32],
                    policy: Policy::default(),
                    buffer: Vec::new(),
                    image: None,
                    is_imaged: false,
                    $($kept: <$kept_kind>::default(),)*
                    $($derived: Keys::default(),)*
                }
            }

            fn begin(&mut self, keeps_old: bool) {
                $(self.$kept.begin(keeps_old);)*
                $(self.$derived.begin(keeps_old);)*
            }

            /// Undoes the changes of a forecast.
            fn undo(&mut self) {
                $(self.$kept.undo();)*
                $(self.$derived.undo();)*
            }

            /// The name of each index, and the checksum of its keys.
            pub(crate) fn index_checksums(&self) -> Vec<(&'static str, u128)> {
                alloc::vec![$((stringify!($derived), keys::checksum(self.$derived.range(..))),)*]
            }

            /// Begins an image of the present state. It has the parts that have changed
            /// since the last image, or all with records in memory. The newest part of each name is
            /// enough to rebuild the state.
            pub fn begin_image(&mut self, all: bool) {
                let own = (&self.ledger, &self.past, &self.policies, self.position, self.root);
                self.image = Some(Part::record(OWN, (), Some(own), true));
                self.is_imaged = true;
                $(self.$kept.begin_image($number, all);)*
                self.begin_keys();
            }

            /// Returns about so many parts of the image, and none at its end. Entries
            /// may be applied between two calls. They do not change the image.
            pub fn take_image(&mut self, most: usize) -> Vec<Part> {
                let mut parts: Vec<Part> = self.image.take().into_iter().collect();
                $(self.$kept.take_image($number, most, &mut parts);)*
                parts
            }

            /// All parts, whether they have changed or not.
            pub fn parts(&self) -> Vec<Part> {
                let own = (&self.ledger, &self.past, &self.policies, self.position, self.root);
                let mut parts = alloc::vec![Part::record(OWN, (), Some(own), true)];
                $(self.$kept.parts($number, &mut parts);)*
                parts
            }

            /// Begins an image of the keys alone, while a state is loaded.
            pub fn begin_keys(&mut self) {
                $(self.$kept.begin_keys();)*
                $(self.$derived.begin_keys();)*
            }

            /// Returns up to so many key changes of the image, and none at its end.
            /// Entries may be applied between two calls.
            pub fn take_keys(&mut self, most: usize) -> Vec<KeyChange> {
                let mut keys = Vec::new();
                $(self.$kept.take_keys($number, most, &mut keys);)*
                $(self.$derived.take_keys($set, most, &mut keys);)*
                keys
            }

            /// The changes that turn the stored keys of an older state into those of this
            /// one, for the records in one part. None if this state does not continue the older one.
            pub fn key_changes(&self, older: &State, name: &[u8]) -> Option<Vec<KeyChange>> {
                let [table, chunk @ ..] = PartName::try_from(name).ok()?;
                let (chunk, mut changes) = (u32::from_be_bytes(chunk) as usize, Vec::new());
                match table {
                    $($number => self.$kept.keys_behind(&older.$kept, table, chunk, &mut changes),)*
                    _ => None,
                }?;
                let [old, new] = [older, self].map(|state| state.derive(state.in_chunk(table, chunk)));
                let (old, new) = (old.ok()?.stored(), new.ok()?.stored());
                changes.extend(old.symmetric_difference(&new).map(|key| (*key, new.contains(key))));
                Some(changes)
            }

            /// Notes that the parts and keys of the last image are stored.
            pub fn image_stored(&mut self) {
                self.is_imaged = false;
                $(self.$kept.keys_stored();)*
                $(self.$derived.keys_stored();)*
            }

            /// A state before genesis whose records may leave memory.
            pub fn stored_in(storage: &Arc<dyn Storage>) -> State {
                let mut state = State::new();
                $(state.$kept.store_in(storage, $number);)*
                $(state.$derived.store_in(storage, $set);)*
                state
            }

            /// The size in bytes of the records that may leave memory, and of the
            /// indexes. Lists inside records count with their usual size.
            pub fn resident_bytes(&self) -> usize {
                let kept: usize = [$(self.$kept.resident_bytes(),)*].iter().sum();
                let derived: usize = [$(self.$derived.resident_bytes(),)*].iter().sum();
                kept + derived
            }

            /// Removes records from memory that were not used lately. Each call looks
            /// at a part of them, and [`EVICTIONS`] calls look at all. Nothing is
            /// removed until an image that has begun is stored.
            pub fn evict(&mut self) {
                if !self.is_imaged {
                    $(self.$kept.evict();)*
                }
            }

            /// True if readers have fetched many records that nobody uses. The next entry drops them, and so
            /// does [`State::settle`].
            pub fn is_unsettled(&self) -> bool {
                $(self.$kept.is_unsettled())||*
            }

            /// Drops the records that were fetched only because they are stored beside others.
            pub fn settle(&mut self) {
                $(self.$kept.settle();)*
            }

            /// Says if there is room for the whole chunks of the records that are read.
            pub fn keep_whole_chunks(&mut self, is_roomy: bool) {
                $(self.$kept.keep_whole_chunks(is_roomy);)*
            }

            /// True if [`State::take_over`] needs only the last part of this table.
            pub fn opens(table: u8) -> bool {
                match table {
                    $($number => <$kept_kind as Evict>::OPENS,)*
                    _ => false,
                }
            }

            /// Takes over a whole table that is stored. The last part is given.
            /// [`State::loaded`] must follow the last table.
            ///
            /// # Errors
            /// The part is damaged, or the table must be loaded.
            pub fn take_over(&mut self, name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
                let (table, name) = name.split_first().ok_or(DecodeError::Layout)?;
                match *table {
                    $($number => self.$kept.open(name, value),)*
                    _ => Err(DecodeError::Layout),
                }
            }

            /// Loads a stored part, and returns the number of its records. Parts must
            /// come in the order of their names. [`State::loaded`] must follow the last
            /// one.
            ///
            /// # Errors
            /// The part is damaged or out of order.
            pub fn load(&mut self, name: &[u8], value: &[u8]) -> Result<usize, DecodeError> {
                let (table, name) = name.split_first().ok_or(DecodeError::Layout)?;
                let known = self.added_behind(&Indexed::default());
                let loaded = match *table {
                    OWN if name.is_empty() => {
                        let own = codec::decode(value)?;
                        (self.ledger, self.past, self.policies, self.position, self.root) = own;
                        Ok(1)
                    }
                    $($number => self.$kept.load(name, value),)*
                    _ => Err(DecodeError::Layout),
                }?;
                let keys = self.derive(self.added_behind(&known))?;
                $(keys.$derived.into_iter().for_each(|key| self.$derived.add(key));)*
                Ok(loaded)
            }

            /// Checks that a stored part can be read, without keeping it.
            ///
            /// # Errors
            /// The part is damaged.
            pub fn check(name: &[u8], value: &[u8]) -> Result<(), DecodeError> {
                match name {
                    $([$number, name @ ..] => <$kept_kind>::check(name, value),)*
                    _ => State::new().load(name, value).map(drop),
                }
            }

            /// Adds all records that the last entry has changed, table by table.
            fn write_changes(&mut self, out: &mut Changes) {
                out.add(&(&self.ledger, &self.past, &self.policies));
                $(
                    out.add(&numbers::$kept);
                    self.$kept.write_changes(out);
                )*
            }
        }
    };
}

pub(super) use state;
