//! The indexes of a received snapshot: those of the state before it, and the keys of the parts that differ.
//!
//! Building them anew takes minutes for 50 million persons, however little the node has missed.

use crate::disk::CheckpointReader;
use crate::manifest::Manifest;
use crate::store::Store;
use crate::{Steps, load, poison};
use ledger::state::PartName;
use platform::fault::{Fault, hex};
use std::sync::Arc;

/// Parts that are compared before their keys are written, and their records leave memory.
const PARTS_PER_STEP: usize = if cfg!(test) { 3 } else { 2_000 };

/// Gives a new store its keys, if the older one has half of its bytes. Otherwise, and if the older one is damaged, the
/// store has no list of keys, and loading it builds them.
pub(super) fn reuse_keys(older: &Arc<Store>, store: &Arc<Store>, manifest: &Manifest, steps: &Steps) {
    if older.parts().bytes() < store.parts().bytes() / 2 {
        return;
    }
    let work = || match store.keys.link_from(&older.keys)? {
        true => update_keys(older, store, manifest, steps),
        false => Ok(()),
    };
    if let Err(fault) = poison::catch_panic("take over indexes", &older.dir, work) {
        tracing::warn!(%fault, "the indexes of the old state cannot be taken over");
    }
}

fn update_keys(
    older: &Arc<Store>,
    store: &Arc<Store>,
    manifest: &Manifest,
    steps: &Steps,
) -> Result<(), Fault> {
    // Damage in the old state must not end the node that is about to replace it.
    let tables = |store: &Arc<Store>| {
        load::lazy_tables(&Arc::new(CheckpointReader::latest(store.clone(), Arc::default())))
    };
    let write = |names: Vec<Vec<u8>>| {
        let old = tables(older)?;
        let new = tables(store)?;
        let mut changes = Vec::new();
        for name in names {
            let differs = || store.corrupt(format!("part {} does not continue the old state", hex(&name)));
            changes.extend(new.key_changes(&old, &name).ok_or_else(differs)?);
        }
        store.keys.write_changes(changes, steps)
    };
    let mut names = Vec::new();
    store.parts().for_each_changed(&older.parts(), |name| {
        // Only the chunks of tables have keys.
        if PartName::try_from(name).is_ok_and(|[table, ..]| ledger::State::loads_lazily(table)) {
            names.push(name.to_vec());
        }
        if names.len() < PARTS_PER_STEP { Ok(()) } else { write(std::mem::take(&mut names)) }
    })?;
    write(names)?;
    steps.at("keys taken over");
    store.keys.mark_complete();
    store.keys.commit(manifest)
}
