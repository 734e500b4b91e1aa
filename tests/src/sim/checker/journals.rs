//! Checks that each node's journal holds all entries that the node has applied. It may name a gap
//! only where a snapshot or a damaged file explains it.

use crate::sim::checker::{Log, Violations};
use node::host::fault::Fault;
use node::state::JournalPage;
use std::collections::BTreeSet;

/// Gaps that a journal may have.
pub struct AllowedGaps<'a> {
    /// Returns true if a node received a snapshot at this index. A gap may end there.
    pub received_snapshot: &'a dyn Fn(u64) -> bool,
    /// The last index that the journal may lack since damage was repaired, or 0.
    pub repaired_until: u64,
    /// True if the journal may contain a flipped bit.
    pub is_damaged: bool,
    /// Entries that the node has streamed since its last start. They cannot be missing.
    pub streamed: BTreeSet<u64>,
}

/// Compares a journal with the log, up to the node's applied index. `read` returns the page from an index on.
pub fn check(
    name: &str,
    log: &Log,
    applied: u64,
    allowed: &AllowedGaps<'_>,
    mut read: impl FnMut(u64) -> Result<JournalPage, Fault>,
) -> Violations {
    let mut next = 1;
    loop {
        let page = match read(next) {
            Ok(page) => page,
            // The node reports the damage, which is all that it can do.
            Err(Fault::Corrupt { place, .. })
                if allowed.is_damaged && (place.contains("journal") || place.contains("backfill")) =>
            {
                return Violations::new();
            }
            Err(fault) => return vec![format!("{name} cannot read its journal at {next}: {fault}")],
        };
        if let Some(violation) = check_gap(next, &page, allowed) {
            return vec![format!("{name} {violation}")];
        }

        let gap_end = page.missing.map_or(0, |(_, to)| to);
        let expected = log.range(next.max(gap_end + 1)..page.next.max(next));
        let expected: Vec<u64> = expected.map(|(index, _)| *index).collect();
        let streamed: Vec<u64> = page.entries.iter().map(|record| record.index).collect();
        if expected != streamed {
            return vec![format!(
                "{name} has the entries {streamed:?} between {next} and {}, the log has {expected:?}",
                page.next
            )];
        }
        if let Some(other) = page.entries.iter().find(|record| log.get(&record.index) != Some(*record)) {
            return vec![format!("{name} has another entry {} than other nodes", other.index)];
        }

        if page.next > page.covered {
            if page.covered >= applied {
                return Violations::new();
            }
            return vec![format!(
                "{name} has journal entries up to {}, but has applied {applied}",
                page.covered
            )];
        }
        if page.next <= next {
            return vec![format!(
                "{name} returns nothing from {next} on, but has entries up to {}",
                page.covered
            )];
        }
        next = page.next;
    }
}

/// Returns a violation if the gap that a page names is not allowed.
fn check_gap(from_index: u64, page: &JournalPage, allowed: &AllowedGaps<'_>) -> Option<String> {
    let (from, to) = page.missing?;
    let what = format!("names {from} to {to} as missing");
    if from != from_index || to < from || to > page.covered {
        return Some(format!(
            "{what}, but was asked from {from_index} on and has entries up to {}",
            page.covered
        ));
    }
    if let Some(index) = allowed.streamed.range(from..=to).next() {
        return Some(format!("{what}, but streamed {index} before"));
    }
    let is_explained = to <= allowed.repaired_until || (allowed.received_snapshot)(to);
    (!is_explained).then(|| format!("{what}, but received no snapshot that ends there"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::checker::fixtures;
    use std::io;
    use std::path::Path;

    /// Allows no gaps.
    fn no_gaps() -> AllowedGaps<'static> {
        AllowedGaps {
            received_snapshot: &|_| false,
            repaired_until: 0,
            is_damaged: false,
            streamed: BTreeSet::new(),
        }
    }

    /// A page with two entries.
    fn page(log: &Log, from: u64, missing: u64) -> JournalPage {
        let start = from.max(missing + 1);
        let next = (start + 2).min(6);
        let entries = log.range(start..next).map(|(_, record)| record.clone()).collect();
        JournalPage { entries, missing: (missing >= from).then_some((from, missing)), next, covered: 5 }
    }

    #[test]
    fn missing_repeated_and_changed_entries_are_found() {
        let log = fixtures::log(5);
        let streamed = |change: &dyn Fn(&mut JournalPage)| {
            check("it", &log, 5, &no_gaps(), |from| {
                let mut page = page(&log, from, 0);
                change(&mut page);
                Ok(page)
            })
        };
        assert_eq!(streamed(&|_| ()), Violations::new());
        assert_eq!(streamed(&|page| drop(page.entries.pop())).len(), 1);
        assert_eq!(streamed(&|page| page.next += 1).len(), 1);
        assert_eq!(streamed(&|page| page.entries.insert(0, page.entries[0].clone())).len(), 1);
        assert_eq!(streamed(&|page| page.entries[0].stamp += 1).len(), 1);
    }

    #[test]
    fn a_journal_that_ends_early_or_goes_nowhere_is_found() {
        let log = fixtures::log(5);
        let ends_at = |covered: u64, applied: u64| {
            check("it", &log, applied, &no_gaps(), |from| {
                let mut page = page(&log, from, 0);
                page.entries.retain(|record| record.index <= covered);
                page.next = page.next.min(covered + 1).max(from);
                page.covered = covered;
                Ok(page)
            })
        };
        assert_eq!(ends_at(5, 5), Violations::new());
        assert_eq!(ends_at(4, 5).len(), 1);
        assert_eq!(ends_at(0, 5).len(), 1);
        let stuck = |from| Ok(JournalPage { next: from, covered: 5, ..JournalPage::default() });
        assert_eq!(check("it", &log, 5, &no_gaps(), stuck).len(), 1);
    }

    #[test]
    fn a_gap_needs_a_snapshot_or_a_removed_journal() {
        let log = fixtures::log(5);
        let gap_to_3 =
            |allowed: &AllowedGaps<'_>| check("it", &log, 5, allowed, |from| Ok(page(&log, from, 3)));
        assert_eq!(gap_to_3(&no_gaps()).len(), 1);
        assert_eq!(
            gap_to_3(&AllowedGaps { received_snapshot: &|index| index == 3, ..no_gaps() }),
            Violations::new()
        );
        assert_eq!(gap_to_3(&AllowedGaps { received_snapshot: &|index| index == 4, ..no_gaps() }).len(), 1);
        assert_eq!(gap_to_3(&AllowedGaps { repaired_until: 3, ..no_gaps() }), Violations::new());
        assert_eq!(gap_to_3(&AllowedGaps { repaired_until: 2, ..no_gaps() }).len(), 1);
        // A flipped bit explains an error, but no gap.
        assert_eq!(gap_to_3(&AllowedGaps { is_damaged: true, ..no_gaps() }).len(), 1);
        // Entries that were streamed since the start cannot be missing.
        let streamed =
            |index| AllowedGaps { repaired_until: 3, streamed: BTreeSet::from([index]), ..no_gaps() };
        assert_eq!((gap_to_3(&streamed(3)).len(), gap_to_3(&streamed(4)).len()), (1, 0));
        // A gap must begin at the requested index, and end before the last entry.
        for missing in [(2, 3), (1, 6), (1, 0)] {
            let named = |from| Ok(JournalPage { missing: Some(missing), ..page(&log, from, 3) });
            let allowed = AllowedGaps { repaired_until: 9, ..no_gaps() };
            assert_eq!(check("it", &log, 5, &allowed, named).len(), 1, "{missing:?}");
        }
    }

    #[test]
    fn an_error_is_found_unless_it_reports_a_flipped_bit() {
        let log = fixtures::log(5);
        let corrupt = || Fault::Corrupt {
            place: "/journal/1.seg at byte 9".into(),
            what: "a record's checksum does not match".into(),
            hint: "mv it".into(),
        };
        let ends = |is_damaged: bool, fault: &dyn Fn() -> Fault| {
            check("it", &log, 5, &AllowedGaps { is_damaged, ..no_gaps() }, |from| match from {
                3 => Err(fault()),
                _ => Ok(page(&log, from, 0)),
            })
        };
        assert_eq!(ends(false, &corrupt).len(), 1);
        assert_eq!(ends(true, &corrupt), Violations::new());
        let io =
            || Fault::io("read journal", Path::new("/journal/1.seg"), io::ErrorKind::UnexpectedEof.into());
        assert_eq!(ends(true, &io).len(), 1);
    }
}
