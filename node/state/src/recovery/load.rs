//! Loads a ledger from the parts of a checkpoint. Most parts are read only when a rule needs them.

use crate::StateSettings;
use crate::store::reader::CheckpointReader;
use host::fault::Fault;
use ledger::codec::DecodeError;
use ledger::state::{REQUESTS_TABLE, Storage};
use std::sync::Arc;

/// The number of parts that are loaded before records are evicted.
const PARTS_PER_STEP: usize = 5_000;

/// An empty ledger that reads its records from `disk`.
fn empty_ledger(disk: &Arc<CheckpointReader>) -> Box<ledger::State> {
    ledger::State::with_storage(&(disk.clone() as Arc<dyn Storage>)).into()
}

/// Opens only the tables that load lazily. The others stay empty.
pub(super) fn open_lazy_tables(disk: &Arc<CheckpointReader>) -> Result<Box<ledger::State>, Fault> {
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
    ledger
        .open_table(&name, &parts.read(&name, location)?)
        .map_err(|e| undecodable_part_fault(disk, &name, &e))
}

/// Loads a ledger with only the parts that must always be in memory. For most tables, that is just the last
/// part.
pub(crate) fn load_lazily(
    disk: &Arc<CheckpointReader>,
    settings: &StateSettings,
    on_progress: &mut dyn FnMut(),
) -> Result<Box<ledger::State>, Fault> {
    load_tables(disk, settings, ledger::State::TABLES, on_progress)
}

/// Like [`load_lazily`], but without the stored answers to requests, of which there are millions.
pub(crate) fn load_without_requests(
    disk: &Arc<CheckpointReader>,
    settings: &StateSettings,
) -> Result<Box<ledger::State>, Fault> {
    let tables: Vec<u8> =
        ledger::State::TABLES.iter().copied().filter(|table| *table != REQUESTS_TABLE).collect();
    load_tables(disk, settings, &tables, &mut || {})
}

/// Like [`load_without_requests`], but their answers can be scanned.
pub(crate) fn load_for_audit(
    disk: &Arc<CheckpointReader>,
    settings: &StateSettings,
) -> Result<Box<ledger::State>, Fault> {
    let mut ledger = load_without_requests(disk, settings)?;
    open_table(&mut ledger, disk, REQUESTS_TABLE)?;
    Ok(ledger)
}

fn load_tables(
    disk: &Arc<CheckpointReader>,
    settings: &StateSettings,
    tables: &[u8],
    on_progress: &mut dyn FnMut(),
) -> Result<Box<ledger::State>, Fault> {
    let mut ledger = empty_ledger(disk);
    let parts = disk.parts();
    let mut loaded = 0usize;
    for &table in tables {
        if ledger::State::loads_lazily(table) {
            open_table(&mut ledger, disk, table)?;
            continue;
        }
        parts.scan(&[table], &[table + 1], |name, row| {
            on_progress();
            loaded += 1;
            if loaded.is_multiple_of(PARTS_PER_STEP) {
                settings.evict_until_fit(|evict| evict(&mut ledger));
            }
            load_part(&mut ledger, disk, name, &parts.read_by_checksum(name, row.location)?)
        })?;
    }
    ledger.finish_loading();
    Ok(ledger)
}

fn undecodable_part_fault(disk: &CheckpointReader, name: &[u8], error: &DecodeError) -> Fault {
    disk.store.corrupt(format!("part {}: {error}", hex::encode(name)))
}

/// Loads a part. Fails if this program does not know the ledger's rule level, because it might not be able to
/// decode the next parts. The level is stored in the first part.
fn load_part(
    ledger: &mut ledger::State,
    disk: &CheckpointReader,
    name: &[u8],
    bytes: &[u8],
) -> Result<(), Fault> {
    ledger.load_part(name, bytes).map_err(|e| undecodable_part_fault(disk, name, &e))?;
    let level = ledger.rule_level();
    if level > ledger::level::LATEST {
        return Err(Fault::Outdated { level });
    }
    Ok(())
}
