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

/// The first byte of what is hashed for a leaf. It differs from that of a parent, so that neither can pass
/// for the other.
const LEAF_PREFIX: u8 = 0;

const PARENT_PREFIX: u8 = 1;

/// The number of leaves in the left half of a tree of at least two leaves.
fn left_half_size(size: u64) -> u64 {
    1 << (size - 1).ilog2()
}

/// The SHA-256 hash of some bytes.
pub fn sha256(bytes: &[u8]) -> TreeHash {
    to_tree_hash(&digest(&SHA256, bytes))
}

fn to_tree_hash(digest: &ring::digest::Digest) -> TreeHash {
    digest.as_ref().try_into().expect("SHA-256 has 32 bytes")
}

/// The hash of a leaf with this content.
pub fn leaf_hash(content: &[u8]) -> TreeHash {
    let mut hash = Context::new(&SHA256);
    hash.update(&[LEAF_PREFIX]);
    hash.update(content);
    to_tree_hash(&hash.finish())
}

/// The hash of a tree with these two halves.
pub fn parent_hash(left: &TreeHash, right: &TreeHash) -> TreeHash {
    // The prefix stays in the first byte, and the two hashes follow it.
    let mut bytes = [PARENT_PREFIX; 65];
    bytes[1..33].copy_from_slice(left);
    bytes[33..].copy_from_slice(right);
    sha256(&bytes)
}

/// Returns the hash of a complete subtree with 2^`height` leaves. `index` counts the subtrees of this
/// height from the left.
pub trait Subtrees {
    /// The reason why a hash cannot be read.
    type Error;

    /// Reads a hash.
    fn subtree(&self, height: u32, index: u64) -> Result<TreeHash, Self::Error>;
}

/// All leaves of a small tree, in memory.
impl Subtrees for [TreeHash] {
    type Error = std::convert::Infallible;

    fn subtree(&self, height: u32, index: u64) -> Result<TreeHash, Self::Error> {
        if height == 0 {
            return Ok(self[usize::try_from(index).expect("the index of a leaf in memory fits into usize")]);
        }
        let left = self.subtree(height - 1, 2 * index)?;
        Ok(parent_hash(&left, &self.subtree(height - 1, 2 * index + 1)?))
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
    let left_size = left_half_size(size);
    Ok(parent_hash(
        &range_hash(tree, first, left_size)?,
        &range_hash(tree, first + left_size, size - left_size)?,
    ))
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
        let left_size = left_half_size(size);
        if leaf < first + left_size {
            path.push(range_hash(tree, first + left_size, size - left_size)?);
            size = left_size;
        } else {
            path.push(range_hash(tree, first, left_size)?);
            first += left_size;
            size -= left_size;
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
        let left_size = left_half_size(size);
        if old <= first + left_size {
            path.push(range_hash(tree, first + left_size, size - left_size)?);
            size = left_size;
        } else {
            path.push(range_hash(tree, first, left_size)?);
            first += left_size;
            size -= left_size;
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
    let (sibling, lower_path) = path.split_last()?;
    let left_size = left_half_size(size);
    if leaf < left_size {
        Some(parent_hash(&root_of_path(hash, leaf, left_size, lower_path)?, sibling))
    } else {
        Some(parent_hash(sibling, &root_of_path(hash, leaf - left_size, size - left_size, lower_path)?))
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
    let computed = consistency_roots(old_root, old_size, new_size, SubtreePosition::Leftmost, path);
    computed == Some(Roots { old: *old_root, new: *new_root })
}

/// Where a subtree lies in the newer tree.
#[derive(Clone, Copy)]
enum SubtreePosition {
    /// It begins at the first leaf. If it ends where the older tree does, its hash is the old root, which a
    /// proof leaves out.
    Leftmost,
    /// It begins at a later leaf.
    Inner,
}

/// The hashes of one subtree, as the older and the newer tree have it.
#[derive(PartialEq, Eq)]
struct Roots {
    old: TreeHash,
    new: TreeHash,
}

/// The hashes to which a consistency proof leads, for a subtree of `size` leaves whose first `old_size` are
/// in the older tree. None if the proof does not have the form for these sizes.
fn consistency_roots(
    old_root: &TreeHash,
    old_size: u64,
    size: u64,
    subtree: SubtreePosition,
    path: &[TreeHash],
) -> Option<Roots> {
    if old_size == size {
        return match (subtree, path) {
            (SubtreePosition::Leftmost, []) => Some(Roots { old: *old_root, new: *old_root }),
            (SubtreePosition::Inner, [shared]) => Some(Roots { old: *shared, new: *shared }),
            _ => None,
        };
    }

    let (sibling, lower_path) = path.split_last()?;
    let left_size = left_half_size(size);
    if old_size <= left_size {
        // Only the newer tree has the right half.
        let left = consistency_roots(old_root, old_size, left_size, subtree, lower_path)?;
        return Some(Roots { old: left.old, new: parent_hash(&left.new, sibling) });
    }
    // Both trees have the same left half.
    let right = consistency_roots(
        old_root,
        old_size - left_size,
        size - left_size,
        SubtreePosition::Inner,
        lower_path,
    )?;
    Some(Roots { old: parent_hash(sibling, &right.old), new: parent_hash(sibling, &right.new) })
}
