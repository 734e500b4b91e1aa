//! SHA-256 (FIPS 180-4) of sixteen messages at once, for processors without instructions for it.
//!
//! Each round needs the one before it, so one hash leaves most of a processor unused. Here, every word is there once for
//! each message, and the compiler makes vector instructions of the loops over them.

use multiversion::multiversion;
use std::array::from_fn;

/// The messages that are hashed at once.
pub(super) const LANES: usize = 16;
const BLOCK: usize = 64;

/// One word for each message.
type Words = [u32; LANES];

/// The first 32 bits behind the point in the roots of the first primes: square roots for the start, and cube roots for the
/// rounds.
const START: [u32; 8] = roots_of_primes(2);
const ROUNDS: [u32; 64] = roots_of_primes(3);

const fn roots_of_primes<const N: usize>(degree: u32) -> [u32; N] {
    let (mut roots, mut found, mut number) = ([0; N], 0, 2_u128);
    while found < N {
        let mut divisor = 2;
        while !number.is_multiple_of(divisor) {
            divisor += 1;
        }
        if divisor == number {
            let (mut root, mut bit) = (0_u128, 1 << 36);
            while bit > 0 {
                if (root | bit).pow(degree) <= number << (32 * degree) {
                    root |= bit;
                }
                bit >>= 1;
            }
            roots[found] = root as u32;
            found += 1;
        }
        number += 1;
    }
    roots
}

/// True if this is faster than one hash after the other. It needs wide vectors, and a build that is optimised.
pub(super) fn are_faster() -> bool {
    #[cfg(all(target_arch = "x86_64", not(debug_assertions)))]
    if is_x86_feature_detected!("avx2") && !is_x86_feature_detected!("sha") {
        return true;
    }
    false
}

/// Ends the message that begins at `start` as SHA-256 wants it: a bit, zeros up to a whole block, and the number of its bits.
pub(super) fn pad(bytes: &mut Vec<u8>, start: usize) {
    let length = bytes.len() - start;
    bytes.push(0x80);
    bytes.resize(start + (length + 9).next_multiple_of(BLOCK) - 8, 0);
    bytes.extend((8 * length as u64).to_be_bytes());
}

/// The hashes of padded messages. Each takes as long as the longest.
pub(super) fn hash(messages: [&[u8]; LANES]) -> [[u8; 32]; LANES] {
    let messages = messages.map(|message| message.as_chunks::<BLOCK>().0);
    let (mut state, mut hashes) = (START.map(|word| [word; LANES]), [[0; 32]; LANES]);
    let mut schedule = [[0; LANES]; 64];
    for nth in 0..messages.iter().map(|blocks| blocks.len()).max().unwrap_or(0) {
        for (lane, blocks) in messages.iter().enumerate() {
            let Some(block) = blocks.get(nth) else { continue };
            for (words, word) in schedule.iter_mut().zip(block.as_chunks().0) {
                words[lane] = u32::from_be_bytes(*word);
            }
        }
        compress(&mut state, &mut schedule);
        for lane in (0..LANES).filter(|lane| messages[*lane].len() == nth + 1) {
            hashes[lane].copy_from_slice(state.map(|words| words[lane].to_be_bytes()).as_flattened());
        }
    }
    hashes
}

/// Hashes the blocks in the first sixteen places of the schedule.
#[multiversion(targets("x86_64+avx512f", "x86_64+avx2"))]
fn compress(state: &mut [Words; 8], schedule: &mut [Words; 64]) {
    let mix = |word: u32, one, two| word.rotate_right(one) ^ word.rotate_right(two);
    for round in 16..64 {
        let [first, second, third, fourth] = [16, 15, 7, 2].map(|back| schedule[round - back]);
        for lane in 0..LANES {
            let (s0, s1) = (
                mix(second[lane], 7, 18) ^ second[lane] >> 3,
                mix(fourth[lane], 17, 19) ^ fourth[lane] >> 10,
            );
            schedule[round][lane] = first[lane].wrapping_add(s0).wrapping_add(third[lane]).wrapping_add(s1);
        }
    }
    let [mut a, mut b, mut c, mut d, mut e, mut f, mut g, mut h] = *state;
    for (constant, words) in ROUNDS.iter().zip(schedule.iter()) {
        for lane in 0..LANES {
            let (a, b, c, e, f, g) = (a[lane], b[lane], c[lane], e[lane], f[lane], g[lane]);
            let chosen = (mix(e, 6, 11) ^ e.rotate_right(25)).wrapping_add(e & f ^ !e & g);
            let majority = (mix(a, 2, 13) ^ a.rotate_right(22)).wrapping_add(a & b ^ a & c ^ b & c);
            let sum = h[lane].wrapping_add(*constant).wrapping_add(words[lane]).wrapping_add(chosen);
            (d[lane], h[lane]) = (d[lane].wrapping_add(sum), sum.wrapping_add(majority));
        }
        (a, b, c, d, e, f, g, h) = (h, a, b, c, d, e, f, g);
    }
    for (words, more) in state.iter_mut().zip([a, b, c, d, e, f, g, h]) {
        *words = from_fn(|lane| words[lane].wrapping_add(more[lane]));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::proof::tree::sha256;

    /// The lengths meet every end of a block, beside longer and shorter neighbours.
    #[test]
    fn each_lane_has_the_hash_that_ring_gives() {
        for shortest in 0..3 * BLOCK {
            let message =
                |lane: usize| (0..shortest + lane * 29 % 200).map(|at| (at * 7 + lane) as u8).collect();
            let messages: [Vec<u8>; LANES] = from_fn(message);
            let mut padded = messages.clone();
            padded.iter_mut().for_each(|message| pad(message, 0));
            let wanted = messages.map(|message| sha256(&message));
            assert_eq!(hash(from_fn(|lane| &padded[lane][..])), wanted, "from {shortest} bytes on");
        }
    }
}
