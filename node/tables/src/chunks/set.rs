//! A bitmap of chunk numbers.

use alloc::vec::Vec;
use core::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

/// The numbers of some chunks.
#[derive(Debug, Default)]
pub(super) struct ChunkSet {
    words: Vec<AtomicU64>,
    /// One bit for each nonzero word, so that a search can skip the zero words. A nationwide table has half a
    /// million words.
    summary: Vec<AtomicU64>,
    len: AtomicUsize,
}

impl Clone for ChunkSet {
    fn clone(&self) -> ChunkSet {
        let copy =
            |words: &[AtomicU64]| words.iter().map(|word| AtomicU64::new(word.load(Relaxed))).collect();
        ChunkSet { words: copy(&self.words), summary: copy(&self.summary), len: AtomicUsize::new(self.len()) }
    }
}

/// The word of a chunk, and its bit there.
fn word_and_bit(number: usize) -> (usize, u64) {
    (number / 64, 1 << (number % 64))
}

impl ChunkSet {
    /// Grows the bitmap, so that it has a bit for this chunk.
    pub(super) fn reserve(&mut self, number: usize) {
        if self.words.len() <= number / 64 {
            self.words.resize_with(number / 64 + 1, AtomicU64::default);
            self.summary.resize_with(self.words.len().div_ceil(64), AtomicU64::default);
        }
    }

    /// Adds a chunk whose bit was reserved. Several readers may do so at once.
    pub(super) fn insert(&self, number: usize) {
        let (word, bit) = word_and_bit(number);
        let word = &self.words[word];
        if word.load(Relaxed) & bit == 0 && word.fetch_or(bit, Relaxed) & bit == 0 {
            self.len.fetch_add(1, Relaxed);
            let (word, bit) = word_and_bit(number / 64);
            self.summary[word].fetch_or(bit, Relaxed);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.len.load(Relaxed)
    }

    /// Removes a chunk. Returns true if it was there.
    pub(super) fn remove(&mut self, number: usize) -> bool {
        if *self.len.get_mut() == 0 {
            return false;
        }
        let (word, bit) = word_and_bit(number);
        let Some(word) = self.words.get_mut(word).map(AtomicU64::get_mut) else { return false };
        let was_present = *word & bit != 0;
        *word &= !bit;
        if *word == 0 {
            let (word, bit) = word_and_bit(number / 64);
            *self.summary[word].get_mut() &= !bit;
        }
        *self.len.get_mut() -= usize::from(was_present);
        was_present
    }

    /// The first chunk from this one on.
    pub(super) fn first_from(&mut self, from: usize) -> Option<usize> {
        let word = from / 64;
        first_bit(self.words.get_mut(..=word)?, from).or_else(|| {
            let next = first_bit(&mut self.summary, word + 1)?;
            first_bit(&mut self.words, next * 64)
        })
    }
}

/// The first bit that is set, from this one on.
fn first_bit(words: &mut [AtomicU64], from: usize) -> Option<usize> {
    let (first, bit) = word_and_bit(from);
    // In the first word, the bits before `from` do not count.
    let mut mask = !(bit - 1);
    for (word, word_index) in words.iter_mut().skip(first).zip(first..) {
        let found = *word.get_mut() & mask;
        mask = u64::MAX;
        if found != 0 {
            return Some(word_index * 64 + found.trailing_zeros() as usize);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_chunk_is_found_across_the_edges_of_both_levels() {
        let edges = [0, 63, 64, 65, 4_095, 4_096, 4_160, 20_000];
        for removed in 0..1 << edges.len() {
            let mut set = ChunkSet::default();
            set.reserve(20_000);
            edges.iter().for_each(|number| set.insert(*number));
            let mut kept = Vec::new();
            for (place, number) in edges.into_iter().enumerate() {
                if removed >> place & 1 == 1 { assert!(set.remove(number)) } else { kept.push(number) }
            }
            for from in edges.into_iter().flat_map(|number| [number, number + 1, number + 64]) {
                let next = kept.iter().copied().find(|number| *number >= from);
                assert_eq!(set.clone().first_from(from), next, "from {from} in {kept:?}");
            }
        }
    }
}
