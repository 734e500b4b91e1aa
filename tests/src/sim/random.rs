//! The random numbers of a simulation. All of them follow from the seed.

use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use std::time::Duration;

/// The numbers of the random streams. Each part of a simulation draws from its own stream, so that
/// a further draw in one part does not change the others. Changing a number changes every seed.
pub mod stream {
    pub const CONFIG: u64 = 0;
    pub const NETWORK: u64 = 3;
    pub const HAS_LASTING_FAULTS: u64 = 4;
    pub const SETUP: u64 = 10;
    pub const FAULTS: u64 = 11;
    pub const SUPERVISOR: u64 = 12;
    pub const RESOLUTION: u64 = 13;
    pub const LASTING_FAULTS: u64 = 14;
    pub const LIVENESS: u64 = 15;
    pub const SLOW_DISKS: u64 = 19;
    pub const AUTOPILOT_CONFIG: u64 = 40;
    pub const AUTOPILOT_CHECK: u64 = 41;
    pub const SPLIT_CHANGE: u64 = 42;
    pub const DISK_CONFIG: u64 = 43;
    pub const BLINKS: u64 = 44;
    pub const BLINK_CHECK: u64 = 45;
    pub const FAULTY_MINORITY: u64 = 46;
    pub const HAS_REVISIONS: u64 = 47;

    pub fn watcher(number: u64) -> u64 {
        20 + number
    }

    pub fn client(number: u64) -> u64 {
        100 + number
    }

    pub fn machine(number: u64) -> u64 {
        number << 8 | 1
    }

    pub fn disk(machine: u64) -> u64 {
        machine << 8 | 2
    }
}

/// Returns the generator of one of a seed's streams.
pub fn rng(seed: u64, stream: u64) -> SmallRng {
    let mut mixed = SmallRng::seed_from_u64(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ stream);
    SmallRng::seed_from_u64(mixed.random())
}

/// The range of a random duration, including both ends.
#[derive(Clone, Copy, Debug, Default)]
pub struct DurationRange {
    pub min: Duration,
    pub max: Duration,
}

impl DurationRange {
    pub const fn from_millis(min: u64, max: u64) -> DurationRange {
        DurationRange { min: Duration::from_millis(min), max: Duration::from_millis(max) }
    }

    /// Draws a duration.
    pub fn sample(self, rng: &mut SmallRng) -> Duration {
        rng.random_range(self.min..=self.max)
    }
}
