//! The report of an audit: the number of checks for each invariant, and the errors.

use crate::limits::MAX_FINDINGS;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

macro_rules! invariants {
    ($($number:literal $name:ident $what:literal,)*) => {
        /// An invariant of the ledger.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[repr(u8)]
        pub enum Invariant { $(#[doc = $what] $name = $number,)* }

        impl Invariant {
            /// All invariants that this audit checks.
            pub const ALL: &[Invariant] = &[$(Invariant::$name,)*];
            /// The invariant's number.
            pub const fn number(self) -> u8 { self as u8 }
            /// A description of the things that are checked.
            pub const fn counts(self) -> &'static str {
                match self { $(Invariant::$name => $what,)* }
            }
        }
    };
}

// Numbers are never reused. A node checks invariant 18 itself: its disk has the same state as its memory.
invariants! {
    1 Conservation "persons whose credits less debits are the sum of money available, reserved, held, in transfer, spent and paid out",
    2 NoneNegative "amounts within their range",
    3 Reserved "accounts whose reserved and held money is the sum of their quotas, offers and holds",
    4 Limit "relations whose limit is the sum of used, held and unused money, as payments and holds show it",
    5 OwnSpend "payments whose own part comes from an existing account",
    6 Split "payments and holds whose parts add up to the personal share",
    7 Refunds "payments refunded by the sum of their refunds, and never by more than was paid",
    8 OneEffect "requests, holds, offers, applications and references with one effect each",
    9 OnePair "persons, relations and indexes that match one another",
    10 NoSurvivors "persons without an active relation after their insurance has ended or while it moves",
    11 Openness "quotas and payments across provinces while both areas were open",
    12 Uses "payments for a use of the payee, with each premium paid once",
    13 Obligations "obligations that are the sums of payments and refunds between areas",
    14 Closed "clearing lines that are the sums of their obligations, and paid at most in full",
    15 Positions "positions and funds of provinces that match their clearing lines",
    16 Statistics "statistics that are the sums of payments",
    17 Cases "transfers in one state, with their balance in one place",
    19 Attributable "records with known persons and areas, and possible times",
}

/// An error that the audit has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The broken invariant.
    pub invariant: Invariant,
    /// The record with the error. Persons in it are masked.
    pub record: String,
    /// A description of the error.
    pub message: &'static str,
}

/// The report of an audit.
#[derive(Clone, Debug)]
pub struct Audit {
    /// The number of checks for each invariant.
    pub checks: Vec<(Invariant, u64)>,
    /// The first [`MAX_FINDINGS`] findings.
    pub findings: Vec<Finding>,
    /// The number of further findings.
    pub omitted: u64,
}

impl Default for Audit {
    fn default() -> Audit {
        let checks = Invariant::ALL.iter().map(|invariant| (*invariant, 0)).collect();
        Audit { checks, findings: Vec::new(), omitted: 0 }
    }
}

impl Audit {
    /// Combines the reports of passes. None if one of them was cancelled.
    pub fn combine(passes: impl IntoIterator<Item = Option<Audit>>) -> Option<Audit> {
        let mut all = Audit::default();
        for pass in passes {
            let Audit { checks, findings, omitted } = pass?;
            all.checks.iter_mut().zip(checks).for_each(|((_, sum), (_, count))| *sum += count);
            all.findings.extend(findings);
            all.omitted += omitted + all.findings.len().saturating_sub(MAX_FINDINGS) as u64;
            all.findings.truncate(MAX_FINDINGS);
        }
        Some(all)
    }

    /// True if everything holds.
    pub fn is_clean(&self) -> bool {
        self.findings.is_empty()
    }

    /// Counts a check, and records an error if it fails.
    pub(crate) fn check(
        &mut self,
        invariant: Invariant,
        record: &dyn fmt::Debug,
        condition: bool,
        message: &'static str,
    ) {
        self.count(invariant);
        self.expect(invariant, record, condition, message);
    }

    /// Records an error if a check fails, without counting it. It is a part of another check.
    pub(crate) fn expect(
        &mut self,
        invariant: Invariant,
        record: &dyn fmt::Debug,
        condition: bool,
        message: &'static str,
    ) {
        if !condition {
            self.fail(invariant, record, message);
        }
    }

    /// Records an error, without counting a check.
    pub(crate) fn fail(&mut self, invariant: Invariant, record: &dyn fmt::Debug, message: &'static str) {
        if self.findings.len() < MAX_FINDINGS {
            self.findings.push(Finding { invariant, record: format!("{record:?}"), message });
        } else {
            self.omitted += 1;
        }
    }

    /// Counts a check.
    pub(crate) fn count(&mut self, invariant: Invariant) {
        if let Some((_, number)) = self.checks.iter_mut().find(|(listed, _)| *listed == invariant) {
            *number += 1;
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "invariant {}: {} at {}", self.invariant.number(), self.message, self.record)
    }
}

impl fmt::Display for Audit {
    /// Writes a line for each invariant and for each finding.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (invariant, number) in &self.checks {
            writeln!(f, "{:>2}  {number:>9}  {}", invariant.number(), invariant.counts())?;
        }
        for finding in &self.findings {
            writeln!(f, "{finding}")?;
        }
        match self.omitted {
            0 => Ok(()),
            omitted => writeln!(f, "and {omitted} more findings"),
        }
    }
}
