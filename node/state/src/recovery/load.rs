//! Loads a ledger from the parts of a checkpoint: lazily, or completely if its keys must be built.

use crate::StateSettings;
use crate::store::manifest::Manifest;
use crate::store::parts::END_NAME;
use crate::store::reader::CheckpointReader;
use host::fault::Fault;
use ledger::codec::DecodeError;
use ledger::state::{KeyChange, Storage};
use std::sync::Arc;

/// The number of parts that are loaded before their keys are taken, and records are evicted.
const PARTS_PER_STEP: usize = 5_000;
/// The keys are collected in memory until they take this size. The larger a run begins, the less often it is merged.
const KEY_BUFFER_BYTES: usize = 128 << 20;
/// The buffer takes at most the memory of the process, divided by this.
const KEY_BUFFER_DIVISOR: usize = 16;

/// A ledger before genesis whose records are on this disk.
fn empty_ledger(disk: &Arc<CheckpointReader>) -> Box<ledger::State> {
    ledger::State::with_storage(&(disk.clone() as Arc<dyn Storage>)).into()
}

/// Opens only the tables that load lazily. The others stay empty.
pub(super) fn lazy_tables(disk: &Arc<CheckpointReader>) -> Result<Box<ledger::State>, Fault> {
    let mut ledger = empty_ledger(disk);
    for &table in ledger::State::TABLES.iter().filter(|table| ledger::State::loads_lazily(**table)) {
        open_table(&mut ledger, disk, table)?;
    }
    Ok(ledger)
}

/// Loads the last part of a table. Its other parts are read when they are needed.
fn open_table(ledger: &mut ledger::State, disk: &CheckpointReader, table: u8) -> Result<(), Fault> {
    let parts = disk.parts();
    let Some((name, location)) = parts.last_part_of(table)? else { return Ok(()) };
    ledger.open_table(&name, &parts.read(&name, location)?).map_err(|e| undecodable(disk, &name, &e))
}

/// Loads only what rules may need at any time. Of most tables, this is the last part.
pub(crate) fn lazily(
    disk: &Arc<CheckpointReader>,
    settings: &StateSettings,
    on_progress: &mut dyn FnMut(),
) -> Result<Box<ledger::State>, Fault> {
    let mut ledger = empty_ledger(disk);
    let parts = disk.parts();
    let mut loaded = 0usize;
    for &table in ledger::State::TABLES {
        if ledger::State::loads_lazily(table) {
            open_table(&mut ledger, disk, table)?;
            continue;
        }
        parts.scan(&[table], &[table + 1], |name, row| {
            on_progress();
            loaded += 1;
            if loaded.is_multiple_of(PARTS_PER_STEP) {
                settings.evict_until_fit(&mut ledger);
            }
            load_part(&mut ledger, disk, name, &parts.read(name, row.location)?)
        })?;
    }
    ledger.finish_loading();
    Ok(ledger)
}

/// Loads all parts, and builds the keys of the indexes from them.
pub(super) fn with_keys(
    disk: &Arc<CheckpointReader>,
    manifest: &Manifest,
    settings: &StateSettings,
    on_progress: &mut dyn FnMut(),
) -> Result<Box<ledger::State>, Fault> {
    let mut ledger = empty_ledger(disk);
    let keys = &disk.store.keys;
    let mut loaded = 0usize;
    let mut buffer = Vec::new();
    let buffer_bytes = KEY_BUFFER_BYTES.min(settings.memory_bytes.unwrap_or(usize::MAX) / KEY_BUFFER_DIVISOR);
    let parts = disk.parts();
    let mut read_bytes = 0;
    let mut logged_percent = 0;
    settings.index_percent.send_replace(Some(0));
    parts.scan(&[], END_NAME, |name, row| {
        on_progress();
        loaded += 1;
        read_bytes += u64::from(row.location.length);
        if loaded.is_multiple_of(PARTS_PER_STEP) {
            take_keys(&mut ledger, &mut buffer);
            if size_of_val(&buffer[..]) >= buffer_bytes {
                keys.write_changes(std::mem::take(&mut buffer), &settings.steps)?;
            }
            settings.evict_until_fit(&mut ledger);
            let percent = read_bytes * 100 / parts.bytes().max(1);
            if percent > logged_percent {
                logged_percent = percent;
                settings.index_percent.send_replace(Some(percent));
                tracing::info!(percent, "the indexes are being built");
            }
        }
        load_part(&mut ledger, disk, name, &parts.read(name, row.location)?)
    })?;
    take_keys(&mut ledger, &mut buffer);
    keys.write_changes(buffer, &settings.steps)?;
    keys.mark_complete();
    keys.commit(manifest)?;
    settings.index_percent.send_replace(None);
    ledger.finish_loading();
    Ok(ledger)
}

/// Moves the new keys of a ledger into a buffer. The ledger need not find them there, because loading looks up no key.
fn take_keys(ledger: &mut ledger::State, buffer: &mut Vec<KeyChange>) {
    ledger.begin_keys();
    buffer.extend(ledger.take_keys(usize::MAX));
    ledger.image_stored();
}

fn undecodable(disk: &CheckpointReader, name: &[u8], error: &DecodeError) -> Fault {
    disk.store.corrupt(format!("part {}: {error}", hex::encode(name)))
}

/// Loads a part. Fails if the rule level in force is unknown to this program, which then may not be able to decode the
/// next parts. The first part has that level.
fn load_part(
    ledger: &mut ledger::State,
    disk: &CheckpointReader,
    name: &[u8],
    bytes: &[u8],
) -> Result<(), Fault> {
    ledger.load_part(name, bytes).map_err(|e| undecodable(disk, name, &e))?;
    let level = ledger.rule_level();
    if level > ledger::level::LATEST {
        return Err(Fault::Outdated { level });
    }
    Ok(())
}
