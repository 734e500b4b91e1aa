//! The index of feeds: the provinces that each decision of the journal concerns.
//!
//! To find out whom a decision concerns, a feed must read the records that it names. A province would so read
//! those of the whole country. With the index, the node does this once, while the records are still in
//! memory, and a province's feed skips the decisions of the others.
//!
//! The index consists of *spans* of consecutive entries (`feed_index/span.rs`). The one that grows is in
//! memory, and each other one is a file. All of it is derived from the journal. A feed reads in full the
//! entries that no span covers, so a missing or damaged file costs only time, and is made again.

mod span;

use crate::journal::decision::{Decision, TRANSACTIONS_PER_LOCK};
use crate::{Gap, State, files};
use host::fault::Fault;
use ledger::query::feed::{self, Provinces};
use ledger::{Outcome, Position};
use lru::LruCache;
use parking_lot::Mutex;
use span::{Span, SpanHead};
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The number of decisions at which a span is closed. After a start, those of the open span are read again.
const DECISIONS_PER_SPAN: usize = if cfg!(test) { 100 } else { 1 << 17 };
/// The number of journal bytes that are indexed in one step.
const PAGE_BYTES: usize = if cfg!(test) { 4 << 10 } else { 256 << 10 };
/// The number of files that stay in memory for feeds that catch up.
const CACHED_SPANS: NonZeroUsize = NonZeroUsize::new(4).unwrap();

pub(crate) struct FeedIndex {
    dir: PathBuf,
    spans: Mutex<Spans>,
}

struct Spans {
    /// False until the folder was read, which a start does not wait for.
    is_listed: bool,
    /// The heads of the files, by their last indexes.
    closed: BTreeMap<u64, SpanHead>,
    open: Option<Span>,
    /// Files that were read lately, by their last indexes.
    cache: LruCache<u64, Arc<Span>>,
}

impl Spans {
    /// The head of the span that covers an entry.
    fn head_of(&self, index: u64) -> Option<SpanHead> {
        let closed = self.closed.range(index..).next().map(|(_, head)| head);
        self.open.iter().map(|open| &open.head).chain(closed).find(|head| head.covers(index)).copied()
    }

    /// The first entry that the journal has, and no span covers.
    fn first_uncovered(&self, gaps: &[Gap]) -> u64 {
        let gap_end = |index| gaps.iter().find(|gap| gap.contains(index)).map(|gap| gap.last);
        let mut index = 1;
        while let Some(last) = self.head_of(index).map(|head| head.last).or_else(|| gap_end(index)) {
            index = last + 1;
        }
        index
    }
}

impl FeedIndex {
    pub(crate) fn new(data_dir: &Path) -> FeedIndex {
        let spans = Spans {
            is_listed: false,
            closed: BTreeMap::new(),
            open: None,
            cache: LruCache::new(CACHED_SPANS),
        };
        FeedIndex { dir: data_dir.join("feed"), spans: Mutex::new(spans) }
    }

    /// Reads the heads of the files. Removes damaged ones, and those that reach further than the journal.
    fn list(&self, covered: u64) -> Result<(), Fault> {
        let mut closed = BTreeMap::new();
        for (_, path) in files::list(&self.dir)? {
            match SpanHead::read(&path).filter(|head| head.last <= covered && head.path(&self.dir) == path) {
                Some(head) => _ = closed.insert(head.last, head),
                None => files::remove(&path)?,
            }
        }
        let mut spans = self.spans.lock();
        spans.closed = closed;
        spans.is_listed = true;
        Ok(())
    }

    /// Writes the open span into its file, if it is full or does not end before this index.
    fn close_unless_continued_at(&self, index: u64) -> Result<(), Fault> {
        let is_finished =
            |open: &&Span| open.head.last + 1 != index || open.decisions.len() >= DECISIONS_PER_SPAN;
        let Some(span) = self.spans.lock().open.as_ref().filter(is_finished).cloned() else { return Ok(()) };
        span.write(&self.dir)?;
        let mut spans = self.spans.lock();
        spans.closed.insert(span.head.last, span.head);
        spans.open = None;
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
        if let Some(open) = spans.open.as_ref().filter(|open| open.head.covers(index)) {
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

/// The provinces of a decision's caller, and of everybody whom its events concern.
fn provinces_of(ledger: &ledger::State, decision: &Decision<'_>) -> Provinces {
    let of_caller = Provinces::of(decision.context.caller);
    let Outcome::Done(events) = &decision.answer.outcome else { return of_caller };
    // Every feed must report a record that is missing.
    let Some(audiences) = feed::concerned(ledger, decision.context, events) else { return Provinces::ALL };
    audiences.iter().map(feed::EventAudience::provinces).fold(of_caller, Provinces::union)
}

impl State {
    /// Adds the oldest entries that it lacks to the index of feeds. Returns true if it may lack more. It may
    /// block, and only one thread may call it.
    ///
    /// Fails if the journal cannot be read, or the index cannot be written. Feeds work without it.
    pub fn extend_feed_index(&self) -> Result<bool, Fault> {
        let index = &self.inner.feed_index;
        if !index.spans.lock().is_listed {
            index.list(self.inner.journal.covered())?;
        }
        let gaps = self.journal_gaps();
        index.prune(&gaps)?;
        let (from, next_span) = {
            let spans = index.spans.lock();
            let from = spans.first_uncovered(&gaps);
            let heads = spans.closed.range(from..).map(|(_, head)| head).take(1);
            let heads = heads.chain(spans.open.iter().map(|open| &open.head));
            (from, heads.map(|head| head.first).filter(|first| *first > from).min())
        };
        // After a crash, the journal may be ahead of the ledger.
        let applied = self.applied().index();
        let end = (applied + 1).min(next_span.unwrap_or(u64::MAX));
        if from >= end {
            return Ok(false);
        }
        index.close_unless_continued_at(from)?;

        let page = self.journal_read(from, PAGE_BYTES)?;
        let end = end.min(page.next);
        if page.missing.is_some() || from >= end {
            return Ok(false);
        }
        let mut decisions = Vec::new();
        let mut last_entry = 0;
        for record in page.entries.iter().take_while(|record| record.index < end) {
            // One read at a time, so that payments keep the disk and the threads that read in parallel.
            for step in record.decisions()?.chunks(TRANSACTIONS_PER_LOCK) {
                let done_before = decisions.len();
                self.read_blocking(|reader| {
                    for decision in &step[decisions.len() - done_before..] {
                        let provinces = provinces_of(reader, decision);
                        decisions.push((decision.context.position, provinces));
                    }
                })?;
            }
            last_entry = record.index;
        }
        index.spans.lock().open.get_or_insert_with(|| Span::beginning_at(from)).extend(
            end - 1,
            last_entry,
            decisions,
        );
        Ok(end <= applied)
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
