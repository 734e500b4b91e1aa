//! Derives the indexes of a received snapshot from those of the state that it replaces.
//!
//! Only the keys of the parts that differ are changed. Building all keys takes minutes for 50 million
//! persons, however little the node has missed.

use super::index_build::has_keys;
use super::load;
use crate::store::Store;
use crate::store::manifest::Manifest;
use crate::store::reader::CheckpointReader;
use crate::{Steps, poison};
use host::fault::Fault;
use std::sync::Arc;

/// The number of parts that are compared before their keys are written, and their records are dropped.
const PARTS_PER_STEP: usize = if cfg!(test) { 3 } else { 2_000 };

/// Derives a new store's index keys from those of an older store.
///
/// It does nothing if the older store is less than half as large, or is damaged. The new store then has no
/// list of runs, so its keys are built when it is loaded.
pub(super) fn reuse_keys(older: &Arc<Store>, store: &Arc<Store>, manifest: &Manifest, steps: &Steps) {
    if older.parts().bytes() < store.parts().bytes() / 2 {
        return;
    }
    let work = || {
        if store.keys.link_runs_from(&older.keys)? {
            update_keys(older, store, manifest, steps)?;
        }
        Ok(())
    };
    if let Err(fault) = poison::catch_panic("take over indexes", &older.dir, work) {
        tracing::warn!(%fault, "the indexes of the old state cannot be taken over");
    }
}

/// Adds and removes the keys of all parts that differ between two stores.
fn update_keys(
    older: &Arc<Store>,
    store: &Arc<Store>,
    manifest: &Manifest,
    steps: &Steps,
) -> Result<(), Fault> {
    // Damage in the old state must not stop the node that is about to replace it, so each reader gets its own
    // poison.
    let tables = |store: &Arc<Store>| {
        load::open_lazy_tables(&Arc::new(CheckpointReader::latest(store.clone(), Arc::default())))
    };
    let write = |names: Vec<Vec<u8>>| {
        let old = tables(older)?;
        let new = tables(store)?;
        let mut changes = Vec::new();
        for name in names {
            let differs =
                || store.corrupt(format!("part {} does not continue the old state", hex::encode(&name)));
            changes.extend(new.key_changes(&old, &name).ok_or_else(differs)?);
        }
        store.keys.write_changes(changes, steps)
    };
    let mut names = Vec::new();
    store.parts().for_each_changed(&older.parts(), |name| {
        if has_keys(name) {
            names.push(name.to_vec());
        }
        if names.len() >= PARTS_PER_STEP {
            write(std::mem::take(&mut names))?;
        }
        Ok(())
    })?;
    write(names)?;
    steps.at("keys taken over");
    store.keys.mark_complete();
    store.keys.commit(manifest)
}
