//! Opens the segments of the journal at a start, and truncates the torn writes that a crash has left.

use super::repair::{rebuild_mark, repair_head};
use super::{
    DurableMark, FIRST_RECORD_OFFSET, MARK_FILE, Segment, SegmentEnd, add_gap, corrupt, first_index_of,
    read_head, read_mark, scan, segment_path,
};
use crate::files;
use host::fault::Fault;
use std::path::{Path, PathBuf};

/// The journal as it was found on disk.
pub(crate) struct OpenedJournal {
    pub(crate) mark: DurableMark,
    pub(crate) segments: Vec<Segment>,
    /// The last index that MARK or a record after it covers.
    pub(crate) covered: u64,
}

/// Opens all segments.
///
/// The records after MARK are verified now. Older segments are verified by their lengths, and by their
/// content when they are read. A message is added to `torn_ends` for each torn write, and to `repairs` for
/// each repair.
///
/// MARK is written before the checkpoint at `applied`. If it ends earlier, it may be an older copy or be
/// missing, so each index in between that has no record counts as a gap.
pub(crate) fn open_all(
    dir: &Path,
    applied: u64,
    torn_ends: &mut Vec<String>,
    repairs: &mut Vec<String>,
) -> Result<OpenedJournal, Fault> {
    let mut mark = match read_mark(dir) {
        Err(damage @ Fault::Corrupt { .. }) => {
            repairs.push(format!("{}: written again from the segments", damage.without_hint()));
            rebuild_mark(dir)?
        }
        mark => mark?,
    };

    let known_gaps = mark.gaps.clone();
    let mut segments = Vec::new();
    let mut covered = mark.covered;
    let mut previous: Option<SegmentEnd> = None;
    let mut is_torn = false;
    for (first, path) in segment_files(dir, &mark)? {
        let place = path.display().to_string();
        let length = std::fs::metadata(&path).map_err(|e| Fault::io("look at file", &path, e))?.len();
        let durable = mark.durable_length(first, length);
        if is_torn {
            // The previous segment ends early, so this one was never synced. The log has all its entries.
            torn_ends
                .push(format!("journal: {place} lies behind a torn end and is dropped; the log replays it"));
            files::remove(&path)?;
            continue;
        }
        if length < durable {
            let what = format!("{length} bytes, but {durable} were durable");
            return Err(corrupt(format!("{place} at byte {length}"), what, dir));
        }

        // The head must continue the previous segment.
        if durable >= FIRST_RECORD_OFFSET && read_head(&path, length)?.is_none() {
            let damage = repair_head(&path, first, previous)?;
            repairs.push(format!("{}: written again", damage.without_hint()));
        }
        let is_chained = read_head(&path, length)?.is_some_and(|head| {
            head.first == first && previous.is_none_or(|previous| previous == head.previous)
        });
        if !is_chained && durable == 0 {
            torn_ends
                .push(format!("journal: {place} was begun but not written; dropped, the log replays it"));
            files::remove(&path)?;
            is_torn = true;
            continue;
        }
        if !is_chained {
            let what = "a file before it is missing or has another length";
            return Err(corrupt(format!("{place} at byte 0"), what, dir));
        }

        // Records before MARK are not read now. Readers and the scrubber find damage in them.
        if first < mark.segment {
            previous = Some(SegmentEnd { first, length });
            segments.push(Segment::new(path, first, length, None));
            continue;
        }
        let scanned = scan(&path, durable.max(FIRST_RECORD_OFFSET), length, &mut |index| {
            // The first entry of a cluster has no transactions.
            let unknown = covered.max(1) + 1..index.min(applied + 1);
            if !unknown.is_empty() {
                add_gap(&mut mark.gaps, unknown.start, unknown.end - 1);
            }
            covered = covered.max(index);
        })?;
        if let Some(what) = scanned.damage {
            let offset = scanned.length;
            torn_ends
                .push(format!("journal: {place} is cut at byte {offset} ({what}); the log replays the rest"));
            truncate(&path, offset)?;
            is_torn = true;
        }
        previous = Some(SegmentEnd { first, length: scanned.length });

        // The seek points are complete only if the scan began at the first record.
        let seek_points = if durable <= FIRST_RECORD_OFFSET { Some(scanned.seek_points) } else { None };
        segments.push(Segment::new(path, first, scanned.length, seek_points));
    }
    if mark.gaps != known_gaps {
        repairs.push(format!(
            "journal: {} is missing or older than the state: written again from the segments",
            dir.join(MARK_FILE).display()
        ));
    }
    files::sync_dir(dir)?;
    Ok(OpenedJournal { mark, segments, covered })
}

/// The first index and the path of each segment, in order. Fails if a segment that MARK names is missing.
fn segment_files(dir: &Path, mark: &DurableMark) -> Result<Vec<(u64, PathBuf)>, Fault> {
    let mut found = Vec::new();
    for (name, path) in files::list(dir)? {
        match first_index_of(&name) {
            Some(first) => found.push((first, path)),
            None if name == MARK_FILE => {}
            None if name == "MARK.tmp" => files::remove(&path)?,
            None => {
                let what = format!("it holds {name}, which is no part of a journal");
                return Err(Fault::wrong_directory(dir, what, format!("move {} elsewhere", path.display())));
            }
        }
    }

    for first in [mark.oldest, mark.segment] {
        if first != 0 && !found.iter().any(|(other, _)| *other == first) {
            return Err(corrupt(segment_path(dir, first).display(), "the file is gone", dir));
        }
    }

    // These segments were being pruned when the node stopped.
    for (_, path) in found.iter().filter(|(first, _)| *first < mark.oldest) {
        files::remove(path)?;
    }
    found.retain(|(first, _)| *first >= mark.oldest);
    Ok(found)
}

fn truncate(path: &Path, length: u64) -> Result<(), Fault> {
    let result = files::change_in_place(path, &[length], |file| file.set_len(length))
        .and_then(|file| host::sync_all(&file, path));
    result.map_err(|e| Fault::io("cut journal", path, e))
}
