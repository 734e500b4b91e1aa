//! Finds damage in the notary's files, and mends it.

use super::tree_files::Tile;
use super::{Notary, SECRET, SIGNED};
use platform::fault::Fault;
use state::files;
use std::sync::Arc;

/// The tiles that are read in one step.
const TILES: usize = 8;

impl Notary {
    /// Checks some tiles of the tree, and after the last one the key and the signed head. Returns the bytes that were
    /// read, and the next tile.
    pub(crate) async fn scrub(self: &Arc<Self>, first: Tile) -> Result<(u64, Option<Tile>), Fault> {
        let scrubbed = self.with_tree(move |tree, notary| {
            let io = |e| Fault::io("read tree", &notary.dir, e);
            let mut next = Some(first);
            let mut read = 0;
            for _ in 0..TILES {
                let Some(tile) = next else { break };
                let Some(bytes) = tree.files.check(tile).map_err(io)? else {
                    tree.files.clear().map_err(io)?;
                    notary.size.send_replace(0);
                    let damage =
                        Fault::corrupt(notary.dir.display(), "a hash is not the one that was written", "");
                    notary.state.repaired(&damage, "the tree is built again");
                    return Ok(None);
                };
                read = read + bytes;
                next = tree.files.after(tile);
            }
            let key = (notary.state.dir().join(SECRET), tree.seed.to_vec());
            let head =
                tree.signed.as_ref().map(|signed| (notary.dir.join(SIGNED), signed.to_string().into_bytes()));
            for (path, bytes) in [key].into_iter().chain(head).filter(|_| next.is_none()) {
                // An operator may have removed it on purpose.
                if files::read(&path)?.is_some_and(|found| found != bytes) {
                    files::replace(&path, &bytes)?;
                    notary
                        .state
                        .repaired(&Fault::corrupt(path.display(), "it has changed", ""), "written again");
                }
            }
            Ok(Some((read, next)))
        });
        Ok(scrubbed.await?.unwrap_or_default())
    }
}
