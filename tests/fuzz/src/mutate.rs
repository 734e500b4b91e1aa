//! Creates new inputs from old ones.

use rand::RngExt;
use rand::rngs::SmallRng;
use std::ops::Range;

/// The largest input.
const MAX_INPUT_BYTES: usize = 256 << 10;
/// One input in so many is flooded. Such inputs are slow.
const FLOOD_ONE_IN: u32 = 1_000;
/// Bytes at the edges of comparisons.
const EDGE_BYTES: [u8; 8] = [0, 1, 2, 0x7f, 0x80, 0xc0, 0xfe, 0xff];
/// Lengths that cause overflows.
const EDGE_LENGTHS: [u64; 12] = [
    0,
    1,
    0x7f,
    0xff,
    0xffff,
    1 << 20,
    0x0100_0000,
    0x7fff_ffff,
    0xffff_ffff,
    1 << 40,
    i64::MAX as u64,
    u64::MAX,
];

/// Mutates inputs.
#[derive(Clone, Copy, Debug)]
pub struct Mutator<'a> {
    /// The inputs to start from.
    pub pool: &'a [Vec<u8>],
    /// Byte strings with a meaning in this format.
    pub dictionary: &'a [&'a [u8]],
}

impl Mutator<'_> {
    /// Returns an input of the pool with one to five changes or a flood, or a few random bytes.
    pub fn mutate(&self, rng: &mut SmallRng) -> Vec<u8> {
        let mut input = if self.pool.is_empty() || rng.random_ratio(1, 64) {
            (0..rng.random_range(0..64)).map(|_| rng.random()).collect()
        } else {
            self.pick(rng).to_vec()
        };
        if rng.random_ratio(1, FLOOD_ONE_IN) {
            flood(&mut input, rng);
        } else {
            for _ in 0..rng.random_range(1..=5) {
                self.mutate_once(&mut input, rng);
            }
        }
        input.truncate(MAX_INPUT_BYTES);
        input
    }

    fn pick(&self, rng: &mut SmallRng) -> &[u8] {
        &self.pool[rng.random_range(0..self.pool.len())]
    }

    fn mutate_once(&self, input: &mut Vec<u8>, rng: &mut SmallRng) {
        let Range { start: from, end: to } = random_range(input.len(), rng);
        let offset = from.min(input.len().saturating_sub(1));
        match rng.random_range(0..11) {
            // Change a bit or a byte.
            0 | 1 if !input.is_empty() => input[offset] ^= 1 << rng.random_range(0..8),
            2 if !input.is_empty() => {
                let byte = if rng.random() {
                    EDGE_BYTES[rng.random_range(0..EDGE_BYTES.len())]
                } else {
                    rng.random()
                };
                input[offset] = byte;
            }
            // Truncate the input, or remove a part.
            3 => input.truncate(to),
            4 => drop(input.drain(from..to)),
            // Repeat a part, sometimes very often.
            5 => {
                let part = input[from..to].to_vec();
                let max = if rng.random_ratio(1, 20) { 2_000 } else { 4 };
                let times = rng.random_range(1..=max).min(MAX_INPUT_BYTES / part.len().max(1));
                drop(input.splice(to..to, part.repeat(times)));
            }
            // Insert a part of another input.
            6 if !self.pool.is_empty() => {
                let other = self.pick(rng);
                let part = random_range(other.len(), rng);
                drop(input.splice(from..to, other[part].iter().copied()));
            }
            // Write a length.
            7 | 8 => {
                let length = match rng.random_range(0..3) {
                    0 => (input.len() as u64).wrapping_add(rng.random_range(0..5)).wrapping_sub(2),
                    _ => EDGE_LENGTHS[rng.random_range(0..EDGE_LENGTHS.len())],
                };
                let width = [1, 2, 4, 8][rng.random_range(0..4)].min(input.len() - from);
                input[from..from + width].copy_from_slice(&length.to_le_bytes()[..width]);
            }
            // Insert a known byte string.
            9 if !self.dictionary.is_empty() => {
                let word = self.dictionary[rng.random_range(0..self.dictionary.len())];
                let end = if rng.random() { from } else { (from + word.len()).min(input.len()) };
                drop(input.splice(from..end, word.iter().copied()));
            }
            _ => {
                let bytes: Vec<u8> = (0..rng.random_range(1..9)).map(|_| rng.random()).collect();
                drop(input.splice(from..from, bytes));
            }
        }
    }
}

/// Fills an input with copies of a short pattern. An empty item of a list has few bytes, and may take
/// much memory.
fn flood(input: &mut Vec<u8>, rng: &mut SmallRng) {
    let offset = rng.random_range(0..=input.len());
    let mut pattern = input[offset..].to_vec();
    // The pattern is the bytes that follow, with zeros from a random byte on.
    let max = if rng.random() { 4 } else { 64 };
    let length = rng.random_range(1..=max);
    pattern.truncate(rng.random_range(0..=length));
    pattern.resize(length, 0);
    if rng.random() {
        input.truncate(offset);
    }
    let times = MAX_INPUT_BYTES.saturating_sub(input.len()) / length;
    // A list may begin with its length.
    if let Some(before) = input[..offset].last_chunk_mut()
        && rng.random()
    {
        *before = (times as u64).to_le_bytes();
    }
    drop(input.splice(offset..offset, pattern.repeat(times)));
}

/// A random part of an input. Short ones are more likely.
fn random_range(length: usize, rng: &mut SmallRng) -> Range<usize> {
    let from = rng.random_range(0..=length);
    let max = if rng.random() { 16 } else { length };
    from..rng.random_range(from..=(from + max).min(length))
}
