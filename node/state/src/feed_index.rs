//! The index of feeds: the provinces that each decision of the journal concerns.
//!
//! To find out whom a decision concerns, a feed must read the records that it names. A province would so read
//! those of the whole country. With the index, the node does this once, while the records are still in
//! memory, and a province's feed skips the decisions of the others.
//!
//! The index consists of *spans* of consecutive entries (`feed_index/span.rs`). One that still grows is in
//! memory, and each other one is a file. All of it is derived from the journal. A feed reads in full the
//! entries that no span covers, so a missing or damaged file costs only time, and is made again.

mod span;

use crate::journal::decision::{Decision, TRANSACTIONS_PER_LOCK};
use crate::{Gap, JournalRecord, State, files};
use host::fault::Fault;
use ledger::query::feed::{self, Provinces};
use ledger::{Outcome, Position};
use lru::LruCache;
use parking_lot::Mutex;
use span::{Span, SpanHead};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The number of decisions at which a span is closed. After a start, those of the open span are read again.
const DECISIONS_PER_SPAN: usize = if cfg!(test) { 100 } else { 1 << 17 };
/// The number of journal bytes that are indexed in one step.
const PAGE_BYTES: usize = if cfg!(test) { 4 << 10 } else { 256 << 10 };
/// The number of files that stay in memory for feeds that catch up.
const CACHED_SPANS: NonZeroUsize = NonZeroUsize::new(4).unwrap();

/// The entries that a thread indexes. New ones never wait for the backlog, or their records would be evicted
/// before their turn, and the backlog would never end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unindexed {
    /// Those that were just applied.
    New,
    /// Those from before the start, from a backfill, or of a lost file.
    Backlog,
}

pub(crate) struct FeedIndex {
    dir: PathBuf,
    spans: Mutex<Spans>,
}

struct Spans {
    /// The first of the [`Unindexed::New`] entries. None until the folder was read, which a start does not
    /// wait for.
    first_new: Option<u64>,
    /// The heads of the files, by their last indexes.
    closed: BTreeMap<u64, SpanHead>,
    /// The span that grows, for each kind of [`Unindexed`].
    open: [Option<Span>; 2],
    /// Files that were read lately, by their last indexes.
    cache: LruCache<u64, Arc<Span>>,
}

impl Spans {
    /// The head of the span that covers an entry.
    fn head_of(&self, index: u64) -> Option<SpanHead> {
        let closed = self.closed.range(index..).next().map(|(_, head)| head);
        self.open_heads().chain(closed).find(|head| head.covers(index)).copied()
    }

    fn open_heads(&self) -> impl Iterator<Item = &SpanHead> {
        self.open.iter().flatten().map(|open| &open.head)
    }

    /// The first entries of a kind that the journal has, and no span covers.
    fn first_uncovered(&self, kind: Unindexed, gaps: &[Gap]) -> Range<u64> {
        let Some(first_new) = self.first_new else { return 0..0 };
        let (mut from, end) = match kind {
            Unindexed::New => (first_new, u64::MAX),
            Unindexed::Backlog => (1, first_new),
        };
        let gap_end = |index| gaps.iter().find(|gap| gap.contains(index)).map(|gap| gap.last);
        while let Some(last) = self.head_of(from).map(|head| head.last).or_else(|| gap_end(from)) {
            from = last + 1;
        }
        let heads = self.closed.range(from..).map(|(_, head)| head).take(1).chain(self.open_heads());
        from..heads.map(|head| head.first).filter(|first| *first > from).fold(end, u64::min)
    }
}

impl FeedIndex {
    pub(crate) fn new(data_dir: &Path) -> FeedIndex {
        let spans = Spans {
            first_new: None,
            closed: BTreeMap::new(),
            open: [None, None],
            cache: LruCache::new(CACHED_SPANS),
        };
        FeedIndex { dir: data_dir.join("feed"), spans: Mutex::new(spans) }
    }

    /// Reads the heads of the files. Removes damaged ones, and those that reach further than the journal.
    fn list(&self, covered: u64, applied: u64) -> Result<(), Fault> {
        let mut closed = BTreeMap::new();
        for (_, path) in files::list(&self.dir)? {
            match SpanHead::read(&path).filter(|head| head.last <= covered && head.path(&self.dir) == path) {
                Some(head) => _ = closed.insert(head.last, head),
                None => files::remove(&path)?,
            }
        }
        let mut spans = self.spans.lock();
        // After a crash, the journal and its index may be ahead of the ledger.
        spans.first_new = Some(closed.keys().copied().fold(applied, u64::max) + 1);
        spans.closed = closed;
        Ok(())
    }

    /// Writes an open span into its file, if it is full or does not end before this index.
    fn close_unless_continued_at(&self, kind: Unindexed, index: u64) -> Result<(), Fault> {
        let is_finished =
            |open: &&Span| open.head.last + 1 != index || open.decisions.len() >= DECISIONS_PER_SPAN;
        let finished = self.spans.lock().open[kind as usize].as_ref().filter(is_finished).cloned();
        let Some(span) = finished else { return Ok(()) };
        span.write(&self.dir)?;
        let mut spans = self.spans.lock();
        spans.closed.insert(span.head.last, span.head);
        spans.open[kind as usize] = None;
        Ok(())
    }

    /// Removes the files for entries that the journal no longer keeps.
    fn prune(&self, gaps: &[Gap]) -> Result<(), Fault> {
        let Some(pruned) = gaps.first().filter(|gap| gap.contains(1)) else { return Ok(()) };
        let heads: Vec<_> = self.spans.lock().closed.extract_if(..=pruned.last, |_, _| true).collect();
        heads.iter().try_for_each(|(_, head)| files::remove(&head.path(&self.dir)))
    }

    /// Looks into the span that covers an entry. None if there is none, or its file cannot be used.
    fn look_up<T>(&self, index: u64, look: impl FnOnce(&Span) -> T) -> Option<T> {
        let mut spans = self.spans.lock();
        if let Some(open) = spans.open.iter().flatten().find(|open| open.head.covers(index)) {
            return Some(look(open));
        }
        let head = spans.head_of(index)?;
        let cached = spans.cache.get(&head.last).filter(|span| span.head == head).cloned();
        drop(spans);

        let Some(span) = cached.or_else(|| Span::read(&self.dir, head).map(Arc::new)) else {
            let path = head.path(&self.dir);
            tracing::warn!(path = %path.display(), "a file of the feeds' index cannot be read, and is made again");
            self.spans.lock().closed.remove(&head.last);
            // If it stays, it is replaced, or removed at the next start.
            files::remove(&path).ok();
            return None;
        };
        self.spans.lock().cache.put(head.last, span.clone());
        Some(look(&span))
    }

    /// The offsets of an entry's decisions that concern these provinces. None if the entry is not indexed.
    pub(crate) fn offsets(&self, index: u64, provinces: Provinces) -> Option<Vec<u16>> {
        self.look_up(index, |span| {
            span.concerning(index..=index, provinces).map(|position| position.offset).collect()
        })
    }

    /// The first entry from an index on that may concern these provinces. If the index shows none up to
    /// `until`, it is the last one that it has.
    fn next_concerning(&self, from: u64, until: u64, provinces: Provinces) -> u64 {
        let mut index = from;
        let mut last_entry = from;
        loop {
            let Some(head) = self.spans.lock().head_of(index).filter(|head| head.last <= until) else {
                return last_entry;
            };
            if head.provinces.intersects(provinces) {
                let first = |span: &Span| span.concerning(index..=head.last, provinces).next();
                match self.look_up(index, first) {
                    Some(Some(Position { index, .. })) => return index,
                    Some(None) => {}
                    None => return index,
                }
            }
            last_entry = last_entry.max(head.last_entry);
            index = head.last + 1;
        }
    }
}

/// A decision's position, with the provinces of its caller and of everybody whom its events concern.
fn provinces_of(ledger: &ledger::State, decision: &Decision<'_>) -> (Position, Provinces) {
    let of_caller = Provinces::of(decision.context.caller);
    let provinces = match &decision.answer.outcome {
        Outcome::Done(events) => match feed::concerned(ledger, decision.context, events) {
            Some(audiences) => {
                audiences.iter().map(feed::EventAudience::provinces).fold(of_caller, Provinces::union)
            }
            // Every feed must report a record that is missing.
            None => Provinces::ALL,
        },
        _ => of_caller,
    };
    (decision.context.position, provinces)
}

impl State {
    /// Adds the oldest entries of a kind to the index of feeds. Returns true if it may lack more. It may
    /// block, and only one thread may call it for each kind.
    ///
    /// Fails if the journal cannot be read, or the index cannot be written. Feeds work without it.
    pub fn extend_feed_index(&self, kind: Unindexed) -> Result<bool, Fault> {
        let index = &self.inner.feed_index;
        let applied = self.applied().index();
        if kind == Unindexed::New && index.spans.lock().first_new.is_none() {
            index.list(self.inner.journal.covered(), applied)?;
        }
        let gaps = self.journal_gaps();
        if kind == Unindexed::Backlog {
            index.prune(&gaps)?;
        }
        let Range { start: from, end } = index.spans.lock().first_uncovered(kind, &gaps);
        let end = end.min(applied + 1);
        if from >= end {
            // Nothing will continue the backlog's span.
            if kind == Unindexed::Backlog {
                index.close_unless_continued_at(kind, 0)?;
            }
            return Ok(false);
        }
        index.close_unless_continued_at(kind, from)?;

        let page = self.journal_read(from, PAGE_BYTES)?;
        let end = end.min(page.next);
        if page.missing.is_some() || from >= end {
            return Ok(false);
        }
        let mut decisions = Vec::new();
        let mut last_entry = 0;
        for record in page.entries.iter().take_while(|record| record.index < end) {
            decisions.extend(match kind {
                Unindexed::New => self.map_decisions(record, None, provinces_of)?,
                Unindexed::Backlog => self.provinces_one_by_one(record)?,
            });
            last_entry = record.index;
        }

        let mut spans = index.spans.lock();
        let open = spans.open[kind as usize].get_or_insert_with(|| Span::beginning_at(from));
        open.extend(end - 1, last_entry, decisions);
        if kind == Unindexed::New {
            spans.first_new = Some(end);
        }
        Ok(end <= applied)
    }

    /// Makes one read at a time, so that payments keep the disk and the threads that read in parallel.
    fn provinces_one_by_one(&self, record: &JournalRecord) -> Result<Vec<(Position, Provinces)>, Fault> {
        let mut found = Vec::new();
        for step in record.decisions()?.chunks(TRANSACTIONS_PER_LOCK) {
            let done_before = found.len();
            self.read_blocking(|reader| {
                for decision in &step[found.len() - done_before..] {
                    found.push(provinces_of(reader, decision));
                }
            })?;
        }
        Ok(found)
    }

    /// The entry at which a feed of these provinces goes on, instead of reading everything from `from` on.
    ///
    /// It skips neither a gap of the journal, which the feed must report, nor the newest entry, by which the
    /// feed's reader later checks that the log is still the same.
    pub fn skip_to_concerning(&self, from: u64, provinces: Provinces) -> u64 {
        let from = from.max(1);
        let gap = self.journal_gaps().into_iter().find(|gap| gap.last >= from);
        let until = self.applied().index().min(gap.map_or(u64::MAX, |gap| gap.first - 1));
        self.inner.feed_index.next_concerning(from, until, provinces)
    }
}
