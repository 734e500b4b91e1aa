//! The hashes of the tree on disk: 32 bytes for each log entry.
//!
//! ```text
//! tree/0    the leaves: one hash for each log entry
//! tree/1    one hash for each 256 hashes of tree/0
//! tree/2    one hash for each 256 hashes of tree/1, and so on
//! ```
//!
//! Files only grow. A node that got its state as a snapshot lacks old leaves until its journal is backfilled.
//! Its files have a hole there, which takes no space, and reads as zeros.

use client::proof::tree::{self, Subtrees, TreeHash};
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The number of hashes in a tile. Each full tile becomes one hash of the next level.
const HASHES_PER_TILE: usize = 256;
/// The levels of a tree with 2^64 leaves.
const LEVELS: usize = 8;

/// The height of a tile's subtree: a tile has 2^8 hashes.
const TILE_HEIGHT: usize = 8;
const HASH_BYTES: u64 = 32;

/// The position of a tile in the tree. The default is the first tile of the leaves.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Tile {
    level: usize,
    /// The number of the tile within its level.
    number: u64,
}

/// The result of verifying a tile.
pub(super) enum TileCheck {
    /// The tile is intact, and has this many bytes.
    Intact(u64),
    InHole,
    Damaged,
}

/// The open files of the tree.
#[derive(Debug)]
pub(super) struct TreeFiles {
    dir: PathBuf,
    levels: Vec<Level>,
}

#[derive(Debug)]
struct Level {
    path: PathBuf,
    file: File,
    count: u64,
    /// The last hashes, which do not fill a tile yet.
    partial_tile: Vec<TreeHash>,
}

impl Level {
    fn open(dir: &Path, level: usize) -> io::Result<Level> {
        let path = dir.join(level.to_string());
        let file = File::options().create(true).truncate(false).read(true).write(true).open(&path)?;
        Ok(Level { path, file, count: 0, partial_tile: Vec::new() })
    }

    fn read(&self, first: u64, count: usize) -> io::Result<Vec<TreeHash>> {
        let mut bytes = vec![0; count * HASH_BYTES as usize];
        host::read_exact_at(&self.file, &self.path, &mut bytes, first * HASH_BYTES)?;
        let hashes: Vec<TreeHash> = bytes.as_chunks().0.to_vec();
        if hashes.contains(&[0; 32]) {
            let message = "this node does not have the oldest log entries";
            return Err(io::Error::new(io::ErrorKind::NotFound, message));
        }
        Ok(hashes)
    }

    /// Truncates or extends the file, so that it ends with this partial tile. There are `count` hashes then,
    /// some perhaps in a hole.
    fn set(&mut self, count: u64, partial_tile: Vec<TreeHash>) -> io::Result<()> {
        let first = count - partial_tile.len() as u64;
        let length = self.file.metadata()?.len();
        self.file.set_len(length.min(first * HASH_BYTES))?;
        self.file.write_all_at(partial_tile.as_flattened(), first * HASH_BYTES)?;
        self.file.set_len(count * HASH_BYTES)?;
        self.count = count;
        self.partial_tile = partial_tile;
        Ok(())
    }

    /// Adds hashes, and returns those of the tiles that they fill.
    fn add(&mut self, hashes: &[TreeHash]) -> io::Result<Vec<TreeHash>> {
        self.file.write_all_at(hashes.as_flattened(), self.count * HASH_BYTES)?;
        self.count += hashes.len() as u64;
        let mut full = Vec::new();
        for hash in hashes {
            self.partial_tile.push(*hash);
            if self.partial_tile.len() == HASHES_PER_TILE {
                let Ok(tile) = tree::root(&self.partial_tile[..], HASHES_PER_TILE as u64);
                full.push(tile);
                self.partial_tile.clear();
            }
        }
        Ok(full)
    }
}

impl TreeFiles {
    /// Opens the files of a folder. The tree is empty until [`TreeFiles::truncate`] or [`TreeFiles::add`].
    pub(super) fn open(dir: &Path) -> io::Result<TreeFiles> {
        let levels = (0..LEVELS).map(|level| Level::open(dir, level)).collect::<io::Result<_>>()?;
        Ok(TreeFiles { dir: dir.to_path_buf(), levels })
    }

    /// The number of leaves.
    pub(super) fn size(&self) -> u64 {
        self.levels[0].count
    }

    pub(super) fn add(&mut self, leaves: &[TreeHash]) -> io::Result<()> {
        let mut added = leaves.to_vec();
        for level in &mut self.levels {
            if added.is_empty() {
                break;
            }
            added = level.add(&added)?;
        }
        Ok(())
    }

    /// The tree's frontier at a size: for each level, the last hashes, which do not fill a tile. They suffice
    /// to continue the tree. Fails if the tree is smaller, or lacks them.
    pub(super) fn ends(&self, size: u64) -> io::Result<Vec<Vec<TreeHash>>> {
        let end = |(level, files): (usize, &Level)| {
            let count = size >> (TILE_HEIGHT * level);
            files.read(count - count % HASHES_PER_TILE as u64, (count % HASHES_PER_TILE as u64) as usize)
        };
        self.levels.iter().enumerate().map(end).collect()
    }

    /// Keeps this many leaves of the files' content. Fails if the files are smaller.
    pub(super) fn truncate(&mut self, size: u64) -> io::Result<()> {
        let ends = self.ends(size)?;
        self.continue_at(size, ends)
    }

    /// Truncates or extends the tree to `size`, given the [`TreeFiles::ends`] at that size.
    pub(super) fn continue_at(&mut self, size: u64, ends: Vec<Vec<TreeHash>>) -> io::Result<()> {
        for (level, (files, end)) in self.levels.iter_mut().zip(ends).enumerate() {
            files.set(size >> (TILE_HEIGHT * level), end)?;
        }
        Ok(())
    }

    /// Writes hashes into a hole. Does nothing unless the tree has grown past them.
    pub(super) fn fill(&self, extension: &Extension) -> io::Result<()> {
        if self.size() < extension.size {
            return Ok(());
        }
        for (level, (files, hashes)) in self.levels.iter().zip(&extension.levels).enumerate() {
            let end = extension.size >> (TILE_HEIGHT * level);
            files.file.write_all_at(hashes.as_flattened(), (end - hashes.len() as u64) * HASH_BYTES)?;
        }
        Ok(())
    }

    /// Compares a tile with its hash in the next level, or with memory if it is not full.
    pub(super) fn verify_tile(&self, Tile { level, number }: Tile) -> io::Result<TileCheck> {
        let ours = &self.levels[level];
        let first = number * HASHES_PER_TILE as u64;
        let count = ours.count.saturating_sub(first).min(HASHES_PER_TILE as u64) as usize;
        let is_intact = ours.read(first, count).and_then(|hashes| match count {
            0 => Ok(true),
            HASHES_PER_TILE => Ok(tree::root(&hashes[..], HASHES_PER_TILE as u64)
                == Ok(self.levels[level + 1].read(number, 1)?[0])),
            _ => Ok(hashes == ours.partial_tile),
        });
        match is_intact {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(TileCheck::InHole),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(TileCheck::Damaged),
            Err(error) if host::is_unreadable(&error) => Ok(TileCheck::Damaged),
            Err(error) => Err(error),
            Ok(true) => Ok(TileCheck::Intact(HASH_BYTES * count as u64)),
            Ok(false) => Ok(TileCheck::Damaged),
        }
    }

    /// The tile after this one, in the same level or the next.
    pub(super) fn next_tile(&self, Tile { level, number }: Tile) -> Option<Tile> {
        let is_last = (number + 1) * HASHES_PER_TILE as u64 >= self.levels[level].count;
        if !is_last {
            Some(Tile { level, number: number + 1 })
        } else if level + 1 < LEVELS {
            Some(Tile { level: level + 1, number: 0 })
        } else {
            None
        }
    }

    /// Removes all hashes.
    pub(super) fn clear(&mut self) -> io::Result<()> {
        self.continue_at(0, vec![Vec::new(); LEVELS])
    }

    /// Makes all hashes durable.
    pub(super) fn sync(&self) -> io::Result<()> {
        for level in self.levels.iter().filter(|level| level.count > 0) {
            host::sync_data(&level.file, &level.path)?;
        }
        host::sync_all(&File::open(&self.dir)?, &self.dir)
    }
}

impl Subtrees for TreeFiles {
    type Error = io::Error;

    fn subtree(&self, height: u32, position: u64) -> io::Result<TreeHash> {
        let level = height as usize / TILE_HEIGHT;
        let height = height % TILE_HEIGHT as u32;
        let hashes = self.levels[level].read(position << height, 1 << height)?;
        let Ok(hash) = tree::root(&hashes[..], hashes.len() as u64);
        Ok(hash)
    }
}

/// The root of a tree of this size, from its [`TreeFiles::ends`]. None if they do not fit the size.
pub(crate) fn root_of_frontier(size: u64, ends: &[Vec<TreeHash>]) -> Option<TreeHash> {
    let has_right_length = |(level, end): (usize, &Vec<TreeHash>)| {
        end.len() as u64 == (size >> (TILE_HEIGHT * level)) % HASHES_PER_TILE as u64
    };
    if ends.len() != LEVELS || !ends.iter().enumerate().all(has_right_length) {
        return None;
    }
    let Ok(root) = tree::root(&Frontier { size, ends }, size);
    Some(root)
}

/// The hashes that some leaves add to a tree, with the partial tiles that they continue.
pub(super) struct Extension {
    /// The size of the tree with these leaves.
    size: u64,
    /// The hashes of each level, starting at a tile boundary.
    levels: Vec<Vec<TreeHash>>,
}

impl Extension {
    /// Adds leaves to the [`TreeFiles::ends`] of a tree of this size. None if the ends do not fit the size.
    pub(super) fn new(size: u64, ends: &[Vec<TreeHash>], leaves: &[TreeHash]) -> Option<Extension> {
        root_of_frontier(size, ends)?;
        let root_of_tile = |tile: &[TreeHash]| {
            let Ok(root) = tree::root(tile, HASHES_PER_TILE as u64);
            root
        };
        let mut added = leaves.to_vec();
        let mut levels = Vec::new();
        for end in ends {
            let hashes = [&end[..], &added].concat();
            added = hashes.as_chunks::<HASHES_PER_TILE>().0.iter().map(|tile| root_of_tile(tile)).collect();
            levels.push(hashes);
        }
        Some(Extension { size: size + leaves.len() as u64, levels })
    }

    /// The root of the extended tree.
    pub(super) fn root(&self) -> Option<TreeHash> {
        let partial_tile =
            |hashes: &Vec<TreeHash>| hashes[hashes.len() / HASHES_PER_TILE * HASHES_PER_TILE..].to_vec();
        root_of_frontier(self.size, &self.levels.iter().map(partial_tile).collect::<Vec<_>>())
    }
}

struct Frontier<'a> {
    size: u64,
    ends: &'a [Vec<TreeHash>],
}

impl Subtrees for Frontier<'_> {
    type Error = std::convert::Infallible;

    fn subtree(&self, height: u32, position: u64) -> Result<TreeHash, Self::Error> {
        let level = height as usize / TILE_HEIGHT;
        let height = height % TILE_HEIGHT as u32;
        // The complete subtrees of a root lie after the last full tile of their level.
        let before = (self.size >> (TILE_HEIGHT * level)) / HASHES_PER_TILE as u64 * HASHES_PER_TILE as u64;
        let first = ((position << height) - before) as usize;
        tree::root(&self.ends[level][first..first + (1 << height)], 1 << height)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::proof::tree::{consistency_path, continues, inclusion_path, leaf_hash, root, root_of_path};

    fn leaves(count: u64) -> Vec<TreeHash> {
        (0..count).map(|leaf| leaf_hash(&leaf.to_le_bytes())).collect()
    }

    #[test]
    fn the_files_have_the_same_roots_and_proofs_as_a_tree_in_memory() {
        let dir = tempfile::tempdir().expect("a folder");
        let leaves = leaves(70_000);
        let mut files = TreeFiles::open(dir.path()).expect("opened");
        for size in [1, 2, 255, 256, 257, 511, 65_535, 65_536, 65_537, 70_000] {
            files.add(&leaves[files.size() as usize..size]).expect("written");
            let size = size as u64;
            let Ok(expected) = root(&leaves[..], size);
            assert_eq!(root(&files, size).expect("read"), expected, "{size}");
            assert_eq!(root_of_frontier(size, &files.ends(size).expect("read")), Some(expected), "{size}");
            let path = inclusion_path(&files, size / 2, size).expect("read");
            assert_eq!(root_of_path(leaves[size as usize / 2], size / 2, size, &path), Some(expected));
        }
        // Another node may ask for an older size.
        let Ok(older) = root(&leaves[..], 66_000);
        assert_eq!(root_of_frontier(66_000, &files.ends(66_000).expect("read")), Some(older));
        assert_eq!(root_of_frontier(66_001, &files.ends(66_000).expect("read")), None);
    }

    #[test]
    fn a_hole_is_filled_in_pieces_of_any_size_and_order() {
        let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a folder"));
        let [mut whole, mut joined] = [0, 1].map(|dir| TreeFiles::open(dirs[dir].path()).expect("opened"));
        let leaves = leaves(67_000);
        whole.add(&leaves).expect("written");
        joined.add(&leaves[..300]).expect("written");
        joined.continue_at(66_321, whole.ends(66_321).expect("read")).expect("written");
        joined.add(&leaves[66_321..]).expect("written");
        for piece in [65_536..66_321, 300..301, 512..65_536, 301..512] {
            let size = piece.start as u64;
            let ends = whole.ends(size).expect("read");
            assert!(Extension::new(size + 1, &ends, &[]).is_none());
            let extension = Extension::new(size, &ends, &leaves[piece.clone()]).expect("the ends fit");
            assert_eq!(extension.root(), root(&whole, piece.end as u64).ok());
            joined.fill(&extension).expect("written");
        }
        for (ours, theirs) in joined.levels.iter().zip(&whole.levels) {
            assert!(std::fs::read(&ours.path).ok() == std::fs::read(&theirs.path).ok(), "{:?}", ours.path);
        }
    }

    #[test]
    fn a_tree_continues_without_its_oldest_leaves() {
        let old = tempfile::tempdir().expect("a folder");
        let new = tempfile::tempdir().expect("a folder");
        let leaves = leaves(140_000);
        let mut whole = TreeFiles::open(old.path()).expect("opened");
        whole.add(&leaves).expect("written");
        let mut joined = TreeFiles::open(new.path()).expect("opened");
        joined.add(&leaves[..300]).expect("written");
        joined.continue_at(66_321, whole.ends(66_321).expect("read")).expect("written");
        joined.add(&leaves[66_321..]).expect("written");
        let size = leaves.len() as u64;
        let expected = root(&whole, size).expect("read");
        assert_eq!(root(&joined, size).expect("read"), expected);
        for leaf in [66_321, 70_000, 139_999] {
            let path = inclusion_path(&joined, leaf, size).expect("read");
            assert_eq!(root_of_path(leaves[leaf as usize], leaf, size, &path), Some(expected));
        }
        let path = consistency_path(&joined, 66_400, size).expect("read");
        let before = root(&joined, 66_400).expect("read");
        assert!(continues((66_400, &before), (size, &expected), &path));
        let missing = inclusion_path(&joined, 500, size).expect_err("it lies in the hole");
        assert_eq!(missing.kind(), io::ErrorKind::NotFound);
        // The hole takes no space.
        joined.sync().expect("synced");
        let mut again = TreeFiles::open(new.path()).expect("opened");
        assert_eq!(again.size(), 0);
        again.truncate(100_000).expect("read");
        assert_eq!(root(&again, 100_000).expect("read"), root(&whole, 100_000).expect("read"));
        assert!(again.truncate(140_001).is_err(), "there are fewer leaves now");
    }
}
