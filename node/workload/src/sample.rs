//! A bounded random sample of earlier requests, from which later ones choose.

use rand::RngExt;
use rand::rngs::SmallRng;

/// The maximum size of a sample of payments to refund, or of bills to revise.
const MAX_SAMPLE_LEN: usize = 1_000;

/// Adds an item to a sample. If the sample is full, the item replaces a random one.
pub(crate) fn remember<T>(items: &mut Vec<T>, item: T, rng: &mut SmallRng) {
    if items.len() < MAX_SAMPLE_LEN {
        items.push(item);
    } else {
        items[rng.random_range(0..MAX_SAMPLE_LEN)] = item;
    }
}
