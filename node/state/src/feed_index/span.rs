//! A span of the index of feeds, and its file.
//!
//! ```text
//! feed/<first index, 20 digits>   head | crc32 | zstd: position and provinces of each decision | crc32
//! ```

use crate::files::{self, strip_checksum, with_checksum};
use host::fault::Fault;
use ledger::query::feed::Provinces;
use ledger::{Position, codec};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

/// A file of another version is made again. Raise it if a stored event is to concern other provinces.
const VERSION: u8 = 1;
/// The codec's version and ours, four numbers, and the checksum.
const HEAD_BYTES: usize = 2 + 4 * 8 + 4;
const ZSTD_LEVEL: i32 = 1;

/// What a feed needs to know in order to skip a span.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SpanHead {
    /// The first log index that it covers.
    pub(super) first: u64,
    /// The last log index that it covers.
    pub(super) last: u64,
    /// The index of its last entry with transactions, or 0.
    pub(super) last_entry: u64,
    /// The provinces of all its decisions.
    pub(super) provinces: Provinces,
}

impl SpanHead {
    pub(super) fn covers(&self, index: u64) -> bool {
        (self.first..=self.last).contains(&index)
    }

    pub(super) fn path(&self, dir: &Path) -> PathBuf {
        dir.join(format!("{:020}", self.first))
    }

    fn encode(&self) -> Vec<u8> {
        with_checksum(codec::encode(&(VERSION, self)))
    }

    /// The head of a file. None if it cannot be read, is damaged, or is of another version.
    pub(super) fn read(path: &Path) -> Option<SpanHead> {
        let mut bytes = [0; HEAD_BYTES];
        host::read_exact_at(&File::open(path).ok()?, path, &mut bytes, 0).ok()?;
        let (version, head): (u8, SpanHead) = codec::decode(strip_checksum(&bytes).ok()?).ok()?;
        (version == VERSION).then_some(head)
    }
}

/// The decisions of consecutive entries, in order, each with the provinces that it concerns.
#[derive(Clone)]
pub(super) struct Span {
    pub(super) head: SpanHead,
    pub(super) decisions: Vec<(Position, Provinces)>,
}

impl Span {
    pub(super) fn beginning_at(first: u64) -> Span {
        let head = SpanHead { first, last: first - 1, last_entry: 0, provinces: Provinces::default() };
        Span { head, decisions: Vec::new() }
    }

    /// Appends the decisions of the entries up to `last`.
    pub(super) fn extend(&mut self, last: u64, last_entry: u64, decisions: Vec<(Position, Provinces)>) {
        let head = self.head;
        let provinces =
            decisions.iter().map(|(_, provinces)| *provinces).fold(head.provinces, Provinces::union);
        self.head = SpanHead { last, last_entry: last_entry.max(head.last_entry), provinces, ..head };
        self.decisions.extend(decisions);
    }

    /// The decisions of some entries that concern these provinces.
    pub(super) fn concerning(
        &self,
        indexes: RangeInclusive<u64>,
        provinces: Provinces,
    ) -> impl Iterator<Item = Position> {
        let start = self.decisions.partition_point(|(position, _)| position.index < *indexes.start());
        let within =
            self.decisions[start..].iter().take_while(move |(position, _)| position.index <= *indexes.end());
        within.filter(move |(_, concerned)| concerned.intersects(provinces)).map(|(position, _)| *position)
    }

    pub(super) fn write(&self, dir: &Path) -> Result<(), Fault> {
        let body = zstd::bulk::compress(&codec::encode(&self.decisions), ZSTD_LEVEL);
        let body = body.map_err(|e| Fault::io("compress index", dir, e))?;
        files::make_dir(dir)?;
        files::replace(&self.head.path(dir), &with_checksum([self.head.encode(), body].concat()))
    }

    /// The span with this head. None if its file cannot be read, or is damaged.
    pub(super) fn read(dir: &Path, head: SpanHead) -> Option<Span> {
        let bytes = files::read(&head.path(dir)).ok()??;
        let body = strip_checksum(&bytes).ok()?.strip_prefix(&head.encode()[..])?;
        let decisions = codec::decode(&zstd::stream::decode_all(body).ok()?).ok()?;
        Some(Span { head, decisions })
    }
}
