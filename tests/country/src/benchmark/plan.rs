//! The size of a run, and the numbers of hospitals and families that follow from it.

/// The most settlements a second of one hospital. A node admits 200.
const MAX_HOSPITAL_RATE: usize = 25;
/// The id of a message has four digits for its number.
pub const MAX_HOSPITAL_MESSAGES: usize = 10_000;
/// The time between two settlements of a family. One is booked long before the next, so no account is
/// contended.
const FAMILY_PAUSE_SECONDS: usize = 4;

/// The way in which settlements reach the ledger.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Route {
    /// The platforms send bills as revisions.
    Platform,
    /// The hospitals' messages pass through gateways.
    Gateway,
}

#[derive(Clone, Copy, Debug)]
pub struct Plan {
    pub route: Route,
    /// The settlements of a second.
    pub rate: usize,
    /// The share of them whose patients have a donor.
    pub aided_percent: usize,
    pub seconds: usize,
    /// The time before those seconds, in which connections are made. Its settlements are not measured.
    pub warm_up_seconds: usize,
}

impl Plan {
    pub fn warm_up_settlements(self) -> usize {
        self.rate * self.warm_up_seconds
    }

    pub fn settlements(self) -> usize {
        self.warm_up_settlements() + self.rate * self.seconds
    }

    /// The number of settlements with aid among so many first ones.
    pub fn aided_among(self, settlements: usize) -> usize {
        (settlements * self.aided_percent).div_ceil(100)
    }

    /// An even number, so that both provinces have the same load.
    pub fn hospitals(self) -> usize {
        let for_rate = self.rate.div_ceil(MAX_HOSPITAL_RATE);
        let for_ids = self.settlements().div_ceil(MAX_HOSPITAL_MESSAGES - 1);
        for_rate.max(for_ids).next_multiple_of(2)
    }

    /// The same number for each hospital.
    pub fn families(self) -> usize {
        self.aided_among(self.rate * FAMILY_PAUSE_SECONDS).next_multiple_of(self.hospitals())
    }

    /// The hospital of a family, and of every turn that is that family's.
    pub fn hospital_of(self, turn: usize) -> usize {
        turn % self.hospitals()
    }

    /// The most settlements of one family.
    pub fn rounds(self) -> usize {
        self.aided_among(self.settlements()).div_ceil(self.families())
    }
}
