//! A bitmap of chunk numbers.

use alloc::vec::Vec;
use core::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

/// The numbers of some chunks.
#[derive(Debug, Default)]
pub(super) struct ChunkSet {
    words: Vec<AtomicU64>,
    len: AtomicUsize,
}

impl Clone for ChunkSet {
    fn clone(&self) -> ChunkSet {
        let words = self.words.iter().map(|word| AtomicU64::new(word.load(Relaxed))).collect();
        ChunkSet { words, len: AtomicUsize::new(self.len()) }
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
        }
    }

    /// Adds a chunk whose bit was reserved. Several readers may do so at once.
    pub(super) fn insert(&self, number: usize) {
        let (word, bit) = word_and_bit(number);
        let word = &self.words[word];
        if word.load(Relaxed) & bit == 0 && word.fetch_or(bit, Relaxed) & bit == 0 {
            self.len.fetch_add(1, Relaxed);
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
        *self.len.get_mut() -= usize::from(was_present);
        was_present
    }

    /// The first chunk from this one on.
    pub(super) fn first_from(&mut self, from: usize) -> Option<usize> {
        let (first, bit) = word_and_bit(from);
        // In the first word, the bits before `from` do not count.
        let mut mask = !(bit - 1);
        for (word, word_index) in self.words.iter_mut().skip(first).zip(first..) {
            let found = *word.get_mut() & mask;
            mask = u64::MAX;
            if found != 0 {
                return Some(word_index * 64 + found.trailing_zeros() as usize);
            }
        }
        None
    }
}
