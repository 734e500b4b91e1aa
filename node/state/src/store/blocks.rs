//! The block cache: an LRU cache of verified pages, blocks of keys and single records.
//!
//! Files never change, so a block is never stale. Chunks are not cached here, because the ledger has its own
//! cache of records.

use crate::ReadMetrics;
use crate::miss::OnMiss;
use crate::store::block_id::{Block, BlockId, BlockKind, PinnedBlocks};
use host::fault::Fault;
use lru::LruCache;
use parking_lot::Mutex;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;

/// The memory overhead of each cached block.
const OVERHEAD_BYTES: usize = 160;

/// The cache of one generation of checkpoints.
pub(crate) struct BlockCache {
    generation: u64,
    max_bytes: usize,
    cached: Mutex<CacheContent>,
    metrics: ReadMetrics,
}

struct CacheContent {
    blocks: LruCache<BlockId, Block>,
    bytes: usize,
}

impl BlockCache {
    pub(crate) fn new(generation: u64, max_bytes: usize, metrics: ReadMetrics) -> BlockCache {
        let cached = Mutex::new(CacheContent { blocks: LruCache::unbounded(), bytes: 0 });
        BlockCache { generation, max_bytes, cached, metrics }
    }

    fn insert(&self, id: BlockId, block: Block) {
        let size = |block: &Block| block.capacity() + OVERHEAD_BYTES;
        let mut cached = self.cached.lock();
        cached.bytes += size(&block);
        cached.bytes -= cached.blocks.put(id, block).as_ref().map_or(0, size);
        while cached.bytes > self.max_bytes
            && let Some((_, oldest)) = cached.blocks.pop_lru()
        {
            cached.bytes -= size(&oldest);
        }
    }
}

/// A reader's access to blocks: the cache, the blocks already fetched for its query, and what to do on a
/// miss.
#[derive(Clone)]
pub(crate) struct BlockAccess {
    pub(super) cache: Option<Arc<BlockCache>>,
    pub(super) held: Option<PinnedBlocks>,
    pub(super) on_miss: OnMiss,
}

impl BlockAccess {
    /// For scans, and for checks of the files themselves.
    pub(crate) const UNCACHED: BlockAccess = BlockAccess { cache: None, held: None, on_miss: OnMiss::Wait };

    /// The block at an offset of a file. On a cache miss, `read` reads and verifies it, but a reader that
    /// must not wait gets an error instead.
    pub(super) fn get(
        &self,
        kind: BlockKind,
        file: u64,
        offset: u64,
        read: impl FnOnce() -> Result<Vec<u8>, Fault>,
    ) -> Result<Block, Fault> {
        let Some(cache) = &self.cache else { return read().map(Arc::new) };
        let id = BlockId { generation: cache.generation, kind, file, offset };
        if let Some(block) = self.held.as_ref().and_then(|held| held.lock().get(&id).cloned()) {
            return Ok(block);
        }

        let cached = cache.cached.lock().blocks.get(&id).cloned();
        let block = match cached {
            Some(block) => block,
            None if self.on_miss == OnMiss::Unwind => {
                return Err(Fault::io("read block", Path::new(""), ErrorKind::WouldBlock.into()));
            }
            None => {
                let block = Arc::new(cache.metrics.time_read(kind, self.on_miss, read)?);
                if kind != BlockKind::Chunk {
                    cache.insert(id, block.clone());
                }
                block
            }
        };
        if let Some(held) = &self.held {
            held.lock().insert(id, block.clone());
        }
        Ok(block)
    }
}
