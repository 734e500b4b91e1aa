//! The Merkle tree of RFC 6962: its hashes, and proofs about them.
//!
//! A tree has a fixed shape for each number of leaves. The left half of a tree is the largest complete
//! tree that leaves something for the right half:
//!
//! ```text
//!          root of 7
//!         /         \
//!       4 leaves     3 leaves
//!                   /      \
//!                  2        1
//! ```
//!
//! So a complete subtree never changes once it is full. Whoever stores the hashes of those can prove two
//! things with a few hashes: that a leaf is in a tree ([`inclusion_path`]), and that a tree only adds
//! leaves to an earlier one ([`consistency_path`]).

use ring::digest::{Context, SHA256, digest};

/// A SHA-256 hash.
pub type TreeHash = [u8; 32];

/// The number of leaves in the left half of a tree of at least two leaves.
fn left_half(size: u64) -> u64 {
    1 << (size - 1).ilog2()
}

/// The SHA-256 hash of some bytes.
pub fn sha256(bytes: &[u8]) -> TreeHash {
    hash_of(&digest(&SHA256, bytes))
}

fn hash_of(digest: &ring::digest::Digest) -> TreeHash {
    digest.as_ref().try_into().expect("SHA-256 has 32 bytes")
}

/// The hash of a leaf with this content.
pub fn leaf_hash(content: &[u8]) -> TreeHash {
    let mut hash = Context::new(&SHA256);
    hash.update(&[0]);
    hash.update(content);
    hash_of(&hash.finish())
}

/// The hash of a tree with these two halves.
pub fn parent_hash(left: &TreeHash, right: &TreeHash) -> TreeHash {
    let mut bytes = [1; 65];
    bytes[1..33].copy_from_slice(left);
    bytes[33..].copy_from_slice(right);
    sha256(&bytes)
}

/// Returns the hash of a complete subtree with 2^`height` leaves. `place` counts the subtrees of this
/// height from the left.
pub trait Subtrees {
    /// The reason why a hash cannot be read.
    type Error;

    /// Reads a hash.
    fn subtree(&self, height: u32, place: u64) -> Result<TreeHash, Self::Error>;
}

/// All leaves of a small tree, in memory.
impl Subtrees for [TreeHash] {
    type Error = std::convert::Infallible;

    fn subtree(&self, height: u32, place: u64) -> Result<TreeHash, Self::Error> {
        if height == 0 {
            return Ok(self[usize::try_from(place).expect("a place in memory")]);
        }
        let left = self.subtree(height - 1, 2 * place)?;
        Ok(parent_hash(&left, &self.subtree(height - 1, 2 * place + 1)?))
    }
}

/// The root of a tree with this many leaves.
///
/// # Errors
/// A hash cannot be read.
pub fn root<S: Subtrees + ?Sized>(tree: &S, size: u64) -> Result<TreeHash, S::Error> {
    if size == 0 { Ok(sha256(&[])) } else { range_hash(tree, 0, size) }
}

/// The hash of `size` leaves from `first` on. They must be a subtree of some tree.
fn range_hash<S: Subtrees + ?Sized>(tree: &S, first: u64, size: u64) -> Result<TreeHash, S::Error> {
    if size.is_power_of_two() {
        return tree.subtree(size.ilog2(), first / size);
    }
    let left = left_half(size);
    Ok(parent_hash(&range_hash(tree, first, left)?, &range_hash(tree, first + left, size - left)?))
}

/// Proves that a leaf is in a tree with this many leaves.
///
/// # Errors
/// A hash cannot be read.
///
/// # Panics
/// The leaf is not in the tree.
pub fn inclusion_path<S: Subtrees + ?Sized>(
    tree: &S,
    leaf: u64,
    size: u64,
) -> Result<Vec<TreeHash>, S::Error> {
    assert!(leaf < size, "leaf {leaf} is not among {size}");
    let mut first = 0;
    let mut size = size;
    let mut path = Vec::new();
    while size > 1 {
        let left = left_half(size);
        if leaf < first + left {
            path.push(range_hash(tree, first + left, size - left)?);
            size = left;
        } else {
            path.push(range_hash(tree, first, left)?);
            first += left;
            size -= left;
        }
    }
    path.reverse();
    Ok(path)
}

/// Proves that a tree of `size` leaves begins with the tree of its first `old` leaves.
///
/// # Errors
/// A hash cannot be read.
///
/// # Panics
/// The older tree is larger.
pub fn consistency_path<S: Subtrees + ?Sized>(
    tree: &S,
    old: u64,
    size: u64,
) -> Result<Vec<TreeHash>, S::Error> {
    assert!(old <= size, "{old} leaves are more than {size}");
    let mut first = 0;
    let mut size = size;
    let mut path = Vec::new();
    while old > 0 && old < first + size {
        let left = left_half(size);
        if old <= first + left {
            path.push(range_hash(tree, first + left, size - left)?);
            size = left;
        } else {
            path.push(range_hash(tree, first, left)?);
            first += left;
            size -= left;
        }
    }
    // The verifier knows the root of the older tree, but not the hash of a part of it.
    if first > 0 {
        path.push(range_hash(tree, first, size)?);
    }
    path.reverse();
    Ok(path)
}

/// The root of the tree to which an inclusion proof leads. None if the proof does not have the form for
/// this leaf and this size.
pub fn root_of_path(hash: TreeHash, leaf: u64, size: u64, path: &[TreeHash]) -> Option<TreeHash> {
    if leaf >= size {
        return None;
    }
    if size == 1 {
        return path.is_empty().then_some(hash);
    }
    let (sibling, rest) = path.split_last()?;
    let left = left_half(size);
    if leaf < left {
        Some(parent_hash(&root_of_path(hash, leaf, left, rest)?, sibling))
    } else {
        Some(parent_hash(sibling, &root_of_path(hash, leaf - left, size - left, rest)?))
    }
}

/// True if a consistency proof shows that the newer tree begins with the older one. Each tree is given by
/// the number of its leaves and its root.
pub fn continues(old: (u64, &TreeHash), new: (u64, &TreeHash), path: &[TreeHash]) -> bool {
    let (old_size, old_root) = old;
    let (new_size, new_root) = new;
    if old_size == 0 {
        return path.is_empty() && *old_root == sha256(&[]);
    }
    if old_size > new_size {
        return false;
    }
    roots_of_path(old_root, old_size, new_size, true, path) == Some((*old_root, *new_root))
}

/// The roots of both trees to which a consistency proof leads. `whole` is true while the older tree
/// begins at the first leaf, so that its root is known.
fn roots_of_path(
    known: &TreeHash,
    old: u64,
    size: u64,
    is_leftmost: bool,
    path: &[TreeHash],
) -> Option<(TreeHash, TreeHash)> {
    if old == size {
        return match path {
            [] if is_leftmost => Some((*known, *known)),
            [shared] if !is_leftmost => Some((*shared, *shared)),
            _ => None,
        };
    }
    let (sibling, rest) = path.split_last()?;
    let left = left_half(size);
    if old <= left {
        let (older, newer) = roots_of_path(known, old, left, is_leftmost, rest)?;
        return Some((older, parent_hash(&newer, sibling)));
    }
    let (older, newer) = roots_of_path(known, old - left, size - left, false, rest)?;
    Some((parent_hash(sibling, &older), parent_hash(sibling, &newer)))
}
