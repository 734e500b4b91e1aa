//! Scrubs the notary's files, and repairs the damage that it finds.

use super::tree_files::{Tile, TileCheck};
use super::{
    MISSING_HASHES_DAMAGE, Notary, READ_STEP_LABEL, SECRET_FILE, SIGNED_HEAD_FILE, WRONG_HASH_DAMAGE,
};
use host::fault::Fault;
use state::files;
use std::path::Path;
use std::sync::Arc;

/// The tiles that are read in one step.
const TILES_PER_STEP: usize = 8;

/// The result of one step of the scrub. The default ends the round.
#[derive(Debug, Default)]
pub(crate) struct TreeScrubStep {
    pub(crate) bytes_read: u64,
    /// The tile at which the next step begins. None at the end of the round.
    pub(crate) next: Option<Tile>,
}

impl Notary {
    /// Checks some tiles of the tree, and after the last one the key and the signed head.
    pub(crate) async fn scrub(self: &Arc<Self>, first: Tile) -> Result<TreeScrubStep, Fault> {
        let scrubbed = self.with_tree(move |tree, notary| {
            let io_fault = |error| Fault::io(READ_STEP_LABEL, &notary.dir, error);
            let mut next = Some(first);
            let mut bytes_read = 0;
            for _ in 0..TILES_PER_STEP {
                let Some(tile) = next else { break };
                match tree.files.verify_tile(tile).map_err(io_fault)? {
                    TileCheck::Intact(bytes) => bytes_read += bytes,
                    TileCheck::InHole if notary.may_have_hole(tree) => {}
                    TileCheck::InHole => return notary.rebuild(tree, MISSING_HASHES_DAMAGE).map(|()| None),
                    TileCheck::Damaged => return notary.rebuild(tree, WRONG_HASH_DAMAGE).map(|()| None),
                }
                next = tree.files.next_tile(tile);
            }

            if next.is_none() {
                notary.repair_file(&notary.state.dir().join(SECRET_FILE), &tree.seed)?;
                if let Some(signed) = &tree.signed {
                    notary.repair_file(&notary.dir.join(SIGNED_HEAD_FILE), signed.to_string().as_bytes())?;
                }
            }
            Ok(Some(TreeScrubStep { bytes_read, next }))
        });
        Ok(scrubbed.await?.unwrap_or_default())
    }

    /// Rewrites a file that differs from its copy in memory. A missing file stays missing, because an
    /// operator may have removed it on purpose.
    fn repair_file(&self, path: &Path, expected: &[u8]) -> Result<(), Fault> {
        if files::read(path)?.is_some_and(|stored| stored != expected) {
            files::replace(path, expected)?;
            let damage = Fault::corrupt(path.display(), "it has changed", "");
            self.state.record_repair(&damage, "written again");
        }
        Ok(())
    }
}
