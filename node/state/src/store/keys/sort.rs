//! Writes, merges and verifies runs by their paths, for an external sort.

use super::KEYS_PER_PROGRESS_STEP;
use super::run::{Cursor, MIN_KEY, Run, RunWriter, key_as_integers};
use crate::Steps;
use crate::store::blocks::BlockAccess;
use host::fault::Fault;
use ledger::state::{HASHED_SET_BIT, KeyChange};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::collections::binary_heap::PeekMut;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The placeholder number for a run that belongs to no store.
const UNLISTED_RUN_NUMBER: u64 = 0;

/// Sorts changes, and writes them as a run.
pub(crate) fn write(path: &Path, changes: &mut [KeyChange]) -> Result<(), Fault> {
    changes.sort_unstable_by_key(|(key, _)| key_as_integers(key));
    let hashes = changes.iter().filter(|(key, _)| key[0] & HASHED_SET_BIT != 0).count();
    let mut writer = RunWriter::create(path, hashes)?;
    for (key, is_added) in changes.iter() {
        writer.add(key, *is_added)?;
    }
    writer.finish()
}

/// Merges many runs that have no key in common.
pub(crate) fn merge(inputs: &[PathBuf], output: &Path, steps: &Steps) -> Result<(), Fault> {
    let mut hashes = 0;
    let mut cursors = Vec::new();
    let mut heap = BinaryHeap::new();
    for (position, path) in inputs.iter().enumerate() {
        let run = Arc::new(Run::open(path, UNLISTED_RUN_NUMBER)?);
        hashes += run.hashes as usize;
        let cursor = Cursor::new(&run, &MIN_KEY, &BlockAccess::UNCACHED)?;
        heap.extend(cursor.next.map(|(key, _)| Reverse((key_as_integers(&key), position))));
        cursors.push(cursor);
    }

    let mut writer = RunWriter::create(output, hashes)?;
    let mut written = 0usize;
    while let Some(mut smallest) = heap.peek_mut() {
        let Reverse((_, position)) = *smallest;
        let cursor = &mut cursors[position];
        let (key, is_added) = cursor.next.expect("the heap has only cursors with a key");
        writer.add(&key, is_added)?;
        cursor.advance()?;
        match &cursor.next {
            Some((key, _)) => *smallest = Reverse((key_as_integers(key), position)),
            None => drop(PeekMut::pop(smallest)),
        }
        written += 1;
        if written.is_multiple_of(KEYS_PER_PROGRESS_STEP) {
            steps.at("keys merged");
        }
    }
    writer.finish()
}

/// Verifies all checksums of a run, and makes it durable, because its writer may have been stopped before its
/// sync.
pub(crate) fn verify(path: &Path, steps: &Steps) -> Result<(), Fault> {
    let run = Run::open(path, UNLISTED_RUN_NUMBER)?;
    let mut index = 0;
    while run.verify_index(index)?.is_some() {
        steps.at("keys verified");
        index += 1;
    }
    let synced = std::fs::File::open(path).and_then(|file| host::sync_all(&file, path));
    synced.map_err(|e| Fault::io("sync file", path, e))
}
