//! Reconstructs the log that ends in a given entry, from runs of intact entries of any nodes' logs.
//!
//! Two properties of Raft identify its entries. A leader writes one entry at each index, so its earlier
//! entries precede its later ones. And logs that share an entry share all entries before it. An entry
//! therefore belongs to the chain if its leader also wrote a later entry of the chain, or if a later entry of
//! its run belongs to the chain. No other entry is taken, because a lost record may have truncated it.

use super::salvage::{EntryLocation, IntactRun, NewLog};
use state::LogId;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The log that ends in a certain entry, as far as it is known.
#[derive(Debug)]
pub(in crate::raft) struct ReconstructedLog {
    /// The entries up to this one are not needed.
    purged: Option<LogId>,
    committed: Option<LogId>,
    /// The log ids that are known to belong to the chain, by index. Some have no readable entry.
    ids: BTreeMap<u64, LogId>,
    entries: BTreeMap<u64, EntryLocation>,
}

/// The error if a log lacks a committed entry.
#[derive(Debug, PartialEq, Eq)]
pub(in crate::raft) struct Conflict {
    pub index: u64,
}

impl ReconstructedLog {
    /// Starts the chain that ends in `last`. Fails if that log cannot contain all `committed` entries.
    pub fn new(
        last: Option<LogId>,
        committed: &[LogId],
        purged: Option<LogId>,
    ) -> Result<ReconstructedLog, Conflict> {
        let ids = last.into_iter().map(|id| (id.index, id)).collect();
        let newest = committed.iter().copied().max();
        let mut chain = ReconstructedLog { purged, committed: newest, ids, entries: BTreeMap::new() };
        for id in committed {
            if last.is_none_or(|last| *id > last || id.index > last.index) {
                return Err(Conflict { index: id.index });
            }
            chain.confirm(*id)?;
        }
        Ok(chain)
    }

    fn confirm(&mut self, id: LogId) -> Result<(), Conflict> {
        if *self.ids.entry(id.index).or_insert(id) == id { Ok(()) } else { Err(Conflict { index: id.index }) }
    }

    /// True if the entry's leader also wrote the chain's next confirmed entry.
    fn contains(&self, id: LogId) -> bool {
        let next = self.ids.range(id.index..).next();
        next.is_some_and(|(_, next)| (next.term, next.node) == (id.term, id.node))
    }

    /// Adds those entries of `runs` that belong to the chain. Returns true if the chain has gained an entry
    /// or a log id.
    pub fn extend<'a>(
        &mut self,
        runs: impl Iterator<Item = &'a IntactRun> + Clone,
    ) -> Result<bool, Conflict> {
        let known = |chain: &ReconstructedLog| chain.ids.len() + chain.entries.len();
        let at_first = known(self);
        loop {
            // One run may confirm the entries of another.
            let before = known(self);
            runs.clone().try_for_each(|run| self.add_run(run))?;
            if known(self) == before {
                return Ok(before > at_first);
            }
        }
    }

    fn add_run(&mut self, run: &IntactRun) -> Result<(), Conflict> {
        let mut ids = run.entries.values().map(|location| location.id);
        let Some(newest) = ids.rfind(|id| self.contains(*id)) else { return Ok(()) };
        for (index, location) in run.entries.range(..=newest.index) {
            self.confirm(location.id)?;
            self.entries.entry(*index).or_insert_with(|| location.clone());
        }
        run.anchor.flatten().map_or(Ok(()), |anchor| self.confirm(anchor))
    }

    /// The ranges of missing indexes, from the last to the first. The gap before the log of a restored
    /// cluster is far too long to iterate index by index.
    fn holes(&self) -> impl Iterator<Item = RangeInclusive<u64>> {
        let first = self.purged.map_or(0, |id| id.index + 1);
        let end = self.ids.keys().next_back().map_or(0, |last| last + 1);
        let known = self.entries.range(first..).rev().map(|(index, _)| *index);
        let starts = known.clone().map(|index| index + 1).chain([first]);
        let ends = [end].into_iter().chain(known);
        starts.zip(ends).filter(|(start, end)| start < end).map(|(start, end)| start..=end - 1)
    }

    /// The number of entries that are missing.
    pub fn missing_count(&self) -> usize {
        self.holes().map(|hole| (hole.end() - hole.start() + 1) as usize).sum()
    }

    /// The last range of missing indexes.
    pub fn last_hole(&self) -> Option<RangeInclusive<u64>> {
        self.holes().next()
    }

    /// The log after the last gap, whose entries must be applied already.
    pub fn into_log(mut self) -> NewLog {
        let after_hole = self.last_hole().and_then(|hole| self.ids.range(*hole.end()..).next());
        let purged = after_hole.map(|(_, id)| *id).or(self.purged);
        let entries = self.entries.split_off(&purged.map_or(0, |id| id.index + 1));
        NewLog { purged, entries: entries.into_values().collect(), committed: self.committed }
    }
}
