//! Decides which files of the journal are kept, and which gaps are worth filling.
//!
//! The newest files are kept, as many as fit into `keep_bytes`, whether they are segments or backfill files.
//! The active segment is always kept, and does not count.

use super::segment::{Gap, JournalFiles, Segment};
use std::cmp::Reverse;
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// A gap that is worth filling, because the retention limit would keep at least part of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BackfillGap {
    /// The missing entries.
    pub gap: Gap,
    /// How many bytes of the gap's newest entries fit within the retention limit. None if there is no limit.
    pub room: Option<u64>,
}

impl JournalFiles {
    /// All files but the active segment, the newest first.
    fn closed_files(&self) -> Vec<Arc<Segment>> {
        let mut files = self.segments.read().clone();
        files.pop();
        files.extend(self.backfills().segments().cloned());
        files.sort_by_key(|file| Reverse(file.first));
        files
    }

    /// The first index of the newest file beyond the retention limit. Also records it, so that earlier gaps
    /// are not filled.
    pub(super) fn update_expired_index(&self) -> Option<u64> {
        let keep_bytes = self.keep_bytes?;
        let mut bytes = 0;
        let expired = self.closed_files().into_iter().find(|file| {
            bytes += file.length();
            bytes > keep_bytes
        })?;
        self.pruned_from.fetch_max(expired.first, Ordering::Relaxed);
        Some(expired.first)
    }

    /// The gaps that are worth filling, the newest first. Pruned ranges are excluded, or they would be
    /// fetched again and again.
    pub(crate) fn gaps_to_backfill(&self) -> Vec<BackfillGap> {
        let gaps = self.unfilled_gaps(&self.backfills()).into_iter().rev();
        let Some(keep_bytes) = self.keep_bytes else {
            return gaps.map(|gap| BackfillGap { gap, room: None }).collect();
        };
        let files = self.closed_files();
        let pruned_from = self.pruned_from.load(Ordering::Relaxed);
        let wanted = |gap: Gap| {
            let newer = files.iter().filter(|file| file.first > gap.last).map(|file| file.length());
            let room = keep_bytes.saturating_sub(newer.clone().sum());
            // Pruning leaves up to one file's size unused, so require more room than that.
            let has_room = room > newer.max().unwrap_or(0);
            (has_room && gap.first > pruned_from).then_some(BackfillGap { gap, room: Some(room) })
        };
        gaps.map_while(wanted).collect()
    }
}
