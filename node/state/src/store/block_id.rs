//! The units in which the files of a checkpoint are read.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::Arc;

pub(crate) type Block = Arc<Vec<u8>>;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum BlockKind {
    Keys,
    Page,
    Record,
    Chunk,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct BlockId {
    /// Included because a query may outlive the generation in which it started.
    pub(super) generation: u64,
    pub(super) kind: BlockKind,
    pub(super) file: u64,
    pub(super) offset: u64,
}

/// The blocks that were read for one query.
pub(crate) type PinnedBlocks = Arc<Mutex<HashMap<BlockId, Block>>>;
