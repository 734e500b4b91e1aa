//! Finds damage in the notary's files, and mends it.

use super::tree_files::Tile;
use super::{Notary, SECRET_FILE, SIGNED_HEAD_FILE};
use platform::fault::Fault;
use state::files;
use std::sync::Arc;

/// The tiles that are read in one step.
const TILES_PER_STEP: usize = 8;

impl Notary {
    /// Checks some tiles of the tree, and after the last one the key and the signed head. Returns the bytes that were
    /// read, and the next tile.
    pub(crate) async fn scrub(self: &Arc<Self>, first: Tile) -> Result<(u64, Option<Tile>), Fault> {
        let scrubbed = self.with_tree(move |tree, notary| {
            let io_fault = |error| Fault::io("read tree", &notary.dir, error);
            let mut next = Some(first);
            let mut bytes_read = 0;
            for _ in 0..TILES_PER_STEP {
                let Some(tile) = next else { break };
                let Some(bytes) = tree.files.verify_tile(tile).map_err(io_fault)? else {
                    tree.files.clear().map_err(io_fault)?;
                    notary.size.send_replace(0);
                    let damage =
                        Fault::corrupt(notary.dir.display(), "a hash is not the one that was written", "");
                    notary.state.record_repair(&damage, "the tree is built again");
                    return Ok(None);
                };
                bytes_read = bytes_read + bytes;
                next = tree.files.next_tile(tile);
            }
            let key = (notary.state.dir().join(SECRET_FILE), tree.seed.to_vec());
            let head = tree
                .signed
                .as_ref()
                .map(|signed| (notary.dir.join(SIGNED_HEAD_FILE), signed.to_string().into_bytes()));
            for (path, bytes) in [key].into_iter().chain(head).filter(|_| next.is_none()) {
                // An operator may have removed it on purpose.
                if files::read(&path)?.is_some_and(|stored| stored != bytes) {
                    files::replace(&path, &bytes)?;
                    notary.state.record_repair(
                        &Fault::corrupt(path.display(), "it has changed", ""),
                        "written again",
                    );
                }
            }
            Ok(Some((bytes_read, next)))
        });
        Ok(scrubbed.await?.unwrap_or_default())
    }
}
