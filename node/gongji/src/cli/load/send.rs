//! The second pass: a thread reads batches of rows, while several of them are under way.

use super::agency::Agency;
use super::check::Checked;
use super::progress::{FinishedBatch, LoadProgress};
use super::row::{LoadRow, Verdict, fen};
use crate::book::Book;
use crate::cli_error::CliError;
use crate::show::RowMeter;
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
pub async fn all<R: LoadRow>(
    book: &Book,
    checked: &Checked,
    agency: &Agency,
    progress: &mut LoadProgress,
) -> Result<(), CliError> {
    let (sender, mut batches) = mpsc::channel(2);
    let reader = {
        let book = book.clone();
        let checked = checked.clone();
        let done = progress.tally.rows();
        let only = progress.beginning.only.take();
        std::thread::spawn(move || read::<R>(&book, &checked, done, only.as_deref(), &sender))
    };
    // A batch begins only when the one `IN_FLIGHT` before it is noted. So an earlier run has sent at most so many more.
    let doubtful = if progress.is_resumed { R::IN_FLIGHT } else { 0 };
    let since = progress.index;
    let finished =
        stream::poll_fn(|context| batches.poll_recv(context)).enumerate().map(|(number, batch)| {
            let since = (number < doubtful).then_some(since);
            load(agency, batch, since)
        });
    let mut finished = pin!(finished.buffered(R::IN_FLIGHT));
    // For each of the next batches, a log index before its transactions.
    let mut floors = VecDeque::from(vec![since; R::IN_FLIGHT]);
    let mut meter = RowMeter::new(tr!("loading"), Some(checked.count));
    meter.begin_at(progress.tally.rows());
    while let Some(lines) = finished.next().await {
        floors.pop_front();
        floors.push_back(agency.seen());
        let mut batch = FinishedBatch { tally: progress.tally, index: floors[0], rejects: Vec::new() };
        for BatchLine { line, fen, verdict } in lines? {
            let verdict = verdict.expect("every row has a verdict");
            batch.tally.count(&verdict, fen);
            if let Verdict::Rejected(reason) | Verdict::Partly(reason) = verdict {
                batch.rejects.push((line, reason));
            }
        }
        progress.add(&batch)?;
        meter.set(batch.tally.rows());
    }
    reader.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Reads the rows behind the first `done` ones. With `only`, all other lines are in the ledger already.
fn read<R: LoadRow>(
    book: &Book,
    checked: &Checked,
    done: u64,
    only: Option<&[u64]>,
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
            let fen = fen::<R>(&rows).unwrap_or_default();
            let verdict = match only.is_some_and(|only| only.binary_search(&line).is_err()) {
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
async fn load<R: LoadRow>(
    agency: &Agency,
    RowBatch { mut lines, rows }: RowBatch<R>,
    since: Option<u64>,
) -> Result<Vec<BatchLine>, CliError> {
    let mut verdicts = R::load(agency, &rows).await?;
    if let Some(since) = since {
        let id = |verdict: &Verdict| if let Verdict::There(id) = verdict { Some(id.clone()) } else { None };
        let there: HashSet<String> = verdicts.iter().filter_map(id).collect();
        let older = agency.unchanged_since(since, there).await?;
        for verdict in
            verdicts.iter_mut().filter(|verdict| id(verdict).is_some_and(|id| !older.contains(&id)))
        {
            *verdict = Verdict::Loaded;
        }
    }
    for (line, verdict) in lines.iter_mut().filter(|line| line.verdict.is_none()).zip(verdicts) {
        line.verdict = Some(verdict);
    }
    Ok(lines)
}
