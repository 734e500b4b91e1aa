//! The second pass: a thread reads batches of rows, while several of them are under way.

use super::agency::Agency;
use super::check::CheckedFile;
use super::progress::{FinishedBatch, LoadProgress};
use super::row::{LoadRow, Verdict, row_amount};
use crate::book::Book;
use crate::cli_error::CliError;
use crate::show::RowProgress;
use futures::{StreamExt, stream};
use std::collections::{HashSet, VecDeque};
use std::pin::pin;
use tokio::sync::mpsc;

/// The rows of a batch.
const BATCH_ROWS: usize = 2_000;

/// A line of the file, with its verdict if the ledger is not needed for it.
struct BatchLine {
    line: u64,
    fen: i64,
    verdict: Option<Verdict>,
}

struct RowBatch<R> {
    lines: Vec<BatchLine>,
    /// The rows of the lines without a verdict.
    rows: Vec<R>,
}

/// Loads the rows that are not finished.
pub async fn send_all<R: LoadRow>(
    book: &Book,
    checked: &CheckedFile,
    agency: &Agency,
    progress: &mut LoadProgress,
) -> Result<(), CliError> {
    let (sender, mut batches) = mpsc::channel(2);
    let reader = {
        let book = book.clone();
        let checked = checked.clone();
        let done = progress.tally.rows();
        let retry_lines = progress.header.only.take();
        std::thread::spawn(move || read_batches::<R>(&book, &checked, done, retry_lines.as_deref(), &sender))
    };
    // A batch begins only when the one `MAX_BATCHES_IN_FLIGHT` before it is noted. So an earlier run has sent at most so many more.
    let uncertain_batches = if progress.is_resumed { R::MAX_BATCHES_IN_FLIGHT } else { 0 };
    let since = progress.index;
    let finished =
        stream::poll_fn(|context| batches.poll_recv(context)).enumerate().map(|(number, batch)| {
            let since = (number < uncertain_batches).then_some(since);
            load_batch(agency, batch, since)
        });
    let mut finished = pin!(finished.buffered(R::MAX_BATCHES_IN_FLIGHT));
    // For each of the next batches, a log index before its transactions.
    let mut start_indexes = VecDeque::from(vec![since; R::MAX_BATCHES_IN_FLIGHT]);
    let mut meter = RowProgress::new(tr!("loading"), Some(checked.count));
    meter.start_at(progress.tally.rows());
    while let Some(lines) = finished.next().await {
        start_indexes.pop_front();
        start_indexes.push_back(agency.last_index());
        let mut batch = FinishedBatch { tally: progress.tally, index: start_indexes[0], rejects: Vec::new() };
        for BatchLine { line, fen, verdict } in lines? {
            let verdict = verdict.expect("every row has a verdict");
            batch.tally.count(&verdict, fen);
            if let Verdict::Rejected(reason) | Verdict::PartlyLoaded(reason) = verdict {
                batch.rejects.push((line, reason));
            }
        }
        progress.add(&batch)?;
        meter.set(batch.tally.rows());
    }
    reader.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Reads the rows behind the first `done` ones. With `only`, all other lines are in the ledger already.
fn read_batches<R: LoadRow>(
    book: &Book,
    checked: &CheckedFile,
    done: u64,
    retry_lines: Option<&[u64]>,
    batches: &mpsc::Sender<RowBatch<R>>,
) -> Result<(), CliError> {
    let mut rows = book.rows()?;
    for _ in 0..done {
        rows.advance()?;
    }
    loop {
        let mut batch = RowBatch { lines: Vec::with_capacity(BATCH_ROWS), rows: Vec::new() };
        while batch.lines.len() < BATCH_ROWS && rows.advance()? {
            let line = rows.line();
            let fen = row_amount::<R>(&rows).unwrap_or_default();
            let verdict =
                match retry_lines.is_some_and(|retry_lines| retry_lines.binary_search(&line).is_err()) {
                    true => Some(R::loaded_before(fen)),
                    false => checked.row(&rows).map(|row| batch.rows.push(row)).err().map(Verdict::Rejected),
                };
            batch.lines.push(BatchLine { line, fen, verdict });
        }
        // Only rows that were checked are sent.
        book.check_unchanged()?;
        if batch.lines.is_empty() || batches.blocking_send(batch).is_err() {
            return Ok(());
        }
    }
}

/// Loads a batch. If an earlier run may have sent it behind the log index `since`, its work counts as that of this one.
async fn load_batch<R: LoadRow>(
    agency: &Agency,
    RowBatch { mut lines, rows }: RowBatch<R>,
    since: Option<u64>,
) -> Result<Vec<BatchLine>, CliError> {
    let mut verdicts = R::load(agency, &rows).await?;
    if let Some(since) = since {
        let id = |verdict: &Verdict| {
            if let Verdict::AlreadyPresent(id) = verdict { Some(id.clone()) } else { None }
        };
        let present: HashSet<String> = verdicts.iter().filter_map(id).collect();
        let unchanged = agency.unchanged_since(since, present).await?;
        for verdict in
            verdicts.iter_mut().filter(|verdict| id(verdict).is_some_and(|id| !unchanged.contains(&id)))
        {
            *verdict = Verdict::Loaded;
        }
    }
    for (line, verdict) in lines.iter_mut().filter(|line| line.verdict.is_none()).zip(verdicts) {
        line.verdict = Some(verdict);
    }
    Ok(lines)
}
