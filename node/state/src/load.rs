//! Loads a ledger from the parts on a disk: all of them, or only those that cannot be read later.

use crate::StateSettings;
use crate::disk::Disk;
use crate::manifest::Manifest;
use crate::parts::END;
use ledger::codec::DecodeError;
use ledger::rules::ActivateRules;
use ledger::state::Storage;
use platform::fault::{Fault, hex};
use std::sync::Arc;

/// Parts that are loaded before their keys are written, and the size in memory is checked again.
const PARTS_PER_LOOK: usize = 5_000;

/// A ledger before genesis whose records are on this disk.
fn ledger_on(disk: &Arc<Disk>) -> Box<ledger::State> {
    ledger::State::stored_in(&(disk.clone() as Arc<dyn Storage>)).into()
}

/// A ledger that has only the last part of each table whose other parts can be read when they are needed.
pub(super) fn tables(disk: &Arc<Disk>) -> Result<Box<ledger::State>, Fault> {
    let mut ledger = ledger_on(disk);
    for &table in ledger::State::TABLES.iter().filter(|table| ledger::State::opens(**table)) {
        take_over(&mut ledger, disk, table)?;
    }
    Ok(ledger)
}

fn take_over(ledger: &mut ledger::State, disk: &Disk, table: u8) -> Result<(), Fault> {
    let parts = disk.parts();
    let Some((name, place)) = parts.last_of(table)? else { return Ok(()) };
    ledger.take_over(&name, &parts.read(&name, place)?).map_err(|e| undecodable(disk, &name, &e))
}

/// Loads only what rules may need at any time. Of most tables, this is the last part.
pub(super) fn lazily(
    disk: &Arc<Disk>,
    settings: &StateSettings,
    step: &mut dyn FnMut(),
) -> Result<Box<ledger::State>, Fault> {
    let mut ledger = ledger_on(disk);
    let parts = disk.parts();
    let mut loaded = 0usize;
    for &table in ledger::State::TABLES {
        if ledger::State::opens(table) {
            take_over(&mut ledger, disk, table)?;
            continue;
        }
        parts.rows(&[table], &[table + 1], |name, row| {
            step();
            loaded += 1;
            if loaded.is_multiple_of(PARTS_PER_LOOK) {
                settings.make_room(&mut ledger);
            }
            ledger.load(name, &parts.read(name, row.place)?).map_err(|e| undecodable(disk, name, &e))?;
            is_known(&ledger)
        })?;
    }
    ledger.loaded();
    Ok(ledger)
}

/// Loads all parts, and builds the keys of the indexes from them.
pub(super) fn with_keys(
    disk: &Arc<Disk>,
    manifest: &Manifest,
    settings: &StateSettings,
    step: &mut dyn FnMut(),
) -> Result<Box<ledger::State>, Fault> {
    let mut ledger = ledger_on(disk);
    let keys = &disk.store.keys;
    let mut loaded = 0usize;
    let write_keys = |ledger: &mut ledger::State| {
        ledger.begin_keys();
        keys.change(ledger.take_keys(usize::MAX), &settings.steps)?;
        ledger.image_stored();
        Ok::<(), Fault>(())
    };
    let parts = disk.parts();
    let mut read = 0;
    let mut told = 0;
    parts.rows(&[], END, |name, row| {
        step();
        loaded += 1;
        read += u64::from(row.place.length);
        if loaded.is_multiple_of(PARTS_PER_LOOK) {
            write_keys(&mut ledger)?;
            settings.make_room(&mut ledger);
            let percent = read * 100 / parts.bytes().max(1);
            if std::mem::replace(&mut told, percent) < percent {
                tracing::info!(percent, "the indexes are being built");
            }
        }
        ledger.load(name, &parts.read(name, row.place)?).map_err(|e| undecodable(disk, name, &e))?;
        is_known(&ledger)
    })?;
    write_keys(&mut ledger)?;
    keys.is_built();
    keys.commit(manifest)?;
    ledger.loaded();
    Ok(ledger)
}

fn undecodable(disk: &Disk, name: &[u8], error: &DecodeError) -> Fault {
    disk.store.corrupt(format!("part {}: {error}", hex(name)))
}

/// Fails if the rules in force are unknown here. The first part has their level. Later ones may have a form that this
/// program cannot read.
fn is_known(ledger: &ledger::State) -> Result<(), Fault> {
    match ledger.rule_level() {
        level if level > ActivateRules::KNOWN => Err(Fault::Outdated { level }),
        _ => Ok(()),
    }
}
