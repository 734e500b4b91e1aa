//! Builds the keys of the indexes from the records, by an external sort on all cores.
//!
//! Each slice of the parts yields a sorted run, and rounds of merges combine the runs into one. They are
//! stored next to the generations, in a folder named after the digest of the parts. An interrupted build
//! reuses every run that it can verify.

use super::load;
use crate::poison::Poison;
use crate::store::Store;
use crate::store::keys::sort;
use crate::store::manifest::Manifest;
use crate::store::parallel::{cores, run_jobs};
use crate::store::parts::TRAILER_NAME;
use crate::store::reader::CheckpointReader;
use crate::{StateSettings, files};
use host::fault::Fault;
use ledger::state::{KeyChange, PartName};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The number of parts in the smallest slice.
const MIN_PARTS_PER_SLICE: usize = if cfg!(test) { 4 } else { 256 };
/// The number of parts whose keys are sorted in memory. They have half a million records.
const MAX_PARTS_PER_SLICE: usize = if cfg!(test) { 4 } else { 8_192 };
/// The number of runs that one merge reads.
const RUNS_PER_MERGE: usize = if cfg!(test) { 3 } else { 96 };
/// The share of `state.memory` that each thread needs.
const THREAD_MEMORY_BYTES: usize = 128 << 20;
/// More threads would only wait for the disk, and their merges would need too many open files.
const MAX_THREADS: usize = if cfg!(test) { 1 } else { 8 };

/// Builds the index keys of a store from its records.
pub(super) fn build(store: &Arc<Store>, manifest: &Manifest, settings: &StateSettings) -> Result<(), Fault> {
    let steps = &settings.steps;
    let digest = hex::encode(manifest.digest.bytes());
    // Another version may derive other keys, or cut other slices.
    let folder = store.dir.with_file_name(format!("indexes-{}-{digest}", env!("CARGO_PKG_VERSION")));
    std::fs::create_dir_all(&folder).map_err(|e| Fault::io("create folder", &folder, e))?;
    settings.index_percent.send_replace(Some(0));

    let slices = slice_start_names(store, settings)?;
    let mut runs = write_runs(&folder, slices.len(), settings, |slice, path| {
        report_progress(settings, (slice * 100 / slices.len()) as u64);
        let until = slices.get(slice + 1).map_or(TRAILER_NAME, Vec::as_slice);
        sort::write(path, &mut keys_between(store, &slices[slice], until, settings)?)
    })?;
    while runs.len() > 1 {
        let groups: Vec<&[PathBuf]> = runs.chunks(RUNS_PER_MERGE).collect();
        runs = write_runs(&folder, groups.len(), settings, |group, path| {
            sort::merge(groups[group], path, steps)
        })?;
    }

    if let Some(run) = runs.first() {
        store.keys.adopt(run)?;
    }
    store.keys.mark_complete();
    store.keys.commit(manifest)?;
    settings.index_percent.send_replace(None);
    std::fs::remove_dir_all(&folder).map_err(|e| Fault::io("remove folder", &folder, e))
}

fn report_progress(settings: &StateSettings, percent: u64) {
    if Some(percent) > *settings.index_percent.borrow() {
        settings.index_percent.send_replace(Some(percent));
        tracing::info!(percent, "the indexes are being built");
    }
}

/// Only the chunks of tables have keys.
pub(super) fn has_keys(part: &[u8]) -> bool {
    PartName::try_from(part).is_ok_and(|[table, ..]| ledger::State::loads_lazily(table))
}

/// The name of the first part of each slice. A small state has smaller slices, so that each thread gets one.
fn slice_start_names(store: &Store, settings: &StateSettings) -> Result<Vec<Vec<u8>>, Fault> {
    let mut starts = Vec::new();
    let mut count = 0usize;
    store.parts().scan(&[], TRAILER_NAME, |name, _| {
        if has_keys(name) {
            if count.is_multiple_of(MIN_PARTS_PER_SLICE) {
                settings.steps.at("parts sliced");
                starts.push(name.to_vec());
            }
            count += 1;
        }
        Ok(())
    })?;
    let step = (starts.len() / MAX_THREADS).clamp(1, MAX_PARTS_PER_SLICE / MIN_PARTS_PER_SLICE);
    Ok(starts.into_iter().step_by(step).collect())
}

/// The keys of the records in a range of parts.
fn keys_between(
    store: &Arc<Store>,
    from: &[u8],
    until: &[u8],
    settings: &StateSettings,
) -> Result<Vec<KeyChange>, Fault> {
    // Use a separate poison, so that damage fails only this build. The caller may have another copy of the
    // state.
    let poison = Arc::<Poison>::default();
    poison.run("build indexes", &store.dir, || {
        let mut tables =
            load::open_lazy_tables(&Arc::new(CheckpointReader::latest(store.clone(), poison.clone())))?;
        let nothing = Box::new(ledger::State::new());
        let mut keys = Vec::new();
        store.parts().scan(from, until, |name, _| {
            if has_keys(name) {
                let damaged = || store.corrupt(format!("part {} names a missing record", hex::encode(name)));
                keys.extend(tables.key_changes(&nothing, name).ok_or_else(damaged)?);
                tables.drop_fetched();
                settings.steps.at("part indexed");
            }
            Ok(())
        })?;
        Ok(keys)
    })
}

/// Writes the runs of one round in parallel, except for those that are there already.
fn write_runs(
    folder: &Path,
    count: usize,
    settings: &StateSettings,
    write: impl Fn(usize, &Path) -> Result<(), Fault> + Sync,
) -> Result<Vec<PathBuf>, Fault> {
    let paths: Vec<PathBuf> = (0..count).map(|number| folder.join(format!("{number}-of-{count}"))).collect();
    let threads =
        cores().min(MAX_THREADS).min(settings.memory_bytes.unwrap_or(usize::MAX) / THREAD_MEMORY_BYTES);
    run_jobs(count, threads, |number| {
        let path = &paths[number];
        if sort::verify(path, &settings.steps).is_err() {
            files::remove(path)?;
            write(number, path)?;
            settings.steps.at("keys sorted");
        }
        Ok(())
    })?;
    Ok(paths)
}
