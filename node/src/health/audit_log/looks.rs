//! Decides which accesses to records get a line in the audit log.
//!
//! Programs read records all day: a gateway makes a dry run for every patient's bill. So each reader's lines
//! are limited. Each kind of access has its own limit, so that such routine reads do not crowd out a clerk's
//! lookup of a person, even if both use one certificate.

use std::collections::{HashMap, HashSet};

/// The period in which a reader's accesses to the same records count as one, in milliseconds.
pub(super) const ACCESS_DEDUP_PERIOD_MS: u64 = 10 * 60_000;
/// The maximum number of accesses of one kind that are logged individually for a reader in one period.
const MAX_LOGGED_ACCESSES: usize = 1_000;

/// The kind of an access.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AccessKind {
    /// A query for a person's records.
    Person,
    /// A query for one payment, hold or refund.
    Payment,
    /// A dry run.
    Forecast,
    /// A request that gets one line, however many persons it shows: a list, a stream, a result or a receipt.
    Request,
    /// An attempt that the certificate does not allow. A stolen key often shows first in this way.
    Forbidden,
}

impl AccessKind {
    fn plural(self) -> &'static str {
        match self {
            AccessKind::Person => "persons",
            AccessKind::Payment => "payments",
            AccessKind::Forecast => "forecasts",
            AccessKind::Request => "lists, results and receipts",
            AccessKind::Forbidden => "forbidden calls",
        }
    }
}

/// The records that each reader has accessed in one period.
#[derive(Debug, Default)]
pub(super) struct AccessesInPeriod {
    period: u64,
    subjects: HashMap<(String, AccessKind), HashSet<String>>,
}

impl AccessesInPeriod {
    /// Counts an access. Returns its description, if it needs a line.
    pub(super) fn count(
        &mut self,
        period: u64,
        who: &str,
        kind: AccessKind,
        subject: &str,
    ) -> Option<String> {
        if self.period != period {
            *self = AccessesInPeriod { period, subjects: HashMap::new() };
        }
        let seen = self.subjects.entry((who.to_owned(), kind)).or_default();
        if seen.len() > MAX_LOGGED_ACCESSES || !seen.insert(subject.to_owned()) {
            return None;
        }
        let action = if kind == AccessKind::Forbidden { "try" } else { "look at" };
        if seen.len() > MAX_LOGGED_ACCESSES {
            let plural = kind.plural();
            return Some(format!(
                "{action} more than {MAX_LOGGED_ACCESSES} {plural}; the others of these ten minutes are not named"
            ));
        }
        Some(format!("{action} {subject}"))
    }
}

#[cfg(test)]
mod tests {
    use super::AccessKind::{Forecast, Payment, Person, Request};
    use super::*;

    #[test]
    fn a_look_has_one_line_in_a_period_and_a_flood_hides_no_look_of_another_kind_or_reader() {
        let mut looks = AccessesInPeriod::default();
        assert_eq!(looks.count(1, "auditor", Person, "person 1").as_deref(), Some("look at person 1"));
        assert_eq!(looks.count(1, "auditor", Person, "person 1"), None);
        for kind in [Forecast, Payment, Request] {
            let flood = (0..3 * MAX_LOGGED_ACCESSES)
                .filter_map(|number| looks.count(1, "province/32", kind, &format!("person {number}")));
            let flood: Vec<String> = flood.collect();
            assert_eq!(flood.len(), MAX_LOGGED_ACCESSES + 1);
            assert!(flood[MAX_LOGGED_ACCESSES].contains(&format!("1000 {}; the others", kind.plural())));
        }
        assert!(looks.count(1, "province/32", Person, "person 2").is_some());
        assert!(looks.count(1, "agency/320500", Forecast, "person 2").is_some());
        assert!(looks.count(2, "auditor", Person, "person 1").is_some());
        assert!(looks.count(2, "province/32", Forecast, "person 1").is_some());
    }
}
