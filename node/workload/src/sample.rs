//! A bounded random sample of earlier requests, from which later ones choose.

use rand::RngExt;
use rand::rngs::SmallRng;

/// Payments that are remembered for refunds, and bills for revisions.
const MAX_PAYMENTS: usize = 1_000;

/// Adds an item. Once there are enough, it replaces a random one.
pub(crate) fn remember<T>(items: &mut Vec<T>, item: T, rng: &mut SmallRng) {
    if items.len() < MAX_PAYMENTS {
        items.push(item);
    } else {
        items[rng.random_range(0..MAX_PAYMENTS)] = item;
    }
}
