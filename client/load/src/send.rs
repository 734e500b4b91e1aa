//! The second pass: one thread reads batches of rows, while several earlier batches are in flight.

use crate::agency::Agency;
use crate::observer::Observer;
use crate::progress::{FinishedBatch, LoadProgress};
use crate::row::{LoadRow, Verdict};
use crate::table::Table;
use futures::{StreamExt, stream};
use program::CliError;
use std::collections::{HashSet, VecDeque};
use std::pin::pin;
use tokio::sync::mpsc;

const BATCH_ROWS: usize = 2_000;
const PREFETCHED_BATCHES: usize = 2;

/// A line of the file, with its verdict once that is known.
struct BatchLine {
    line: u64,
    fen: i64,
    verdict: Option<Verdict>,
}

struct RowBatch<R> {
    lines: Vec<BatchLine>,
    /// The rows of the lines whose verdict needs the ledger.
    rows: Vec<R>,
}

/// Loads the rows that are not finished, and records each batch in `progress`.
pub async fn send_all<R: LoadRow>(
    table: &Table,
    agency: &Agency,
    progress: &mut LoadProgress,
    observer: &dyn Observer,
) -> Result<(), CliError> {
    let (sender, mut batches) = mpsc::channel(PREFETCHED_BATCHES);
    let reader = {
        let table = table.clone();
        let done = progress.tally.rows();
        let retry_lines = progress.header.only.take();
        std::thread::spawn(move || read_batches::<R>(&table, done, retry_lines.as_deref(), &sender))
    };

    // A batch starts only when the one `MAX_BATCHES_IN_FLIGHT` before it is recorded. So an earlier run has
    // sent at most that many batches beyond its progress file.
    let uncertain_batches = if progress.is_resumed { R::MAX_BATCHES_IN_FLIGHT } else { 0 };
    let resumed_index = progress.index;
    let loads =
        stream::poll_fn(|context| batches.poll_recv(context)).enumerate().map(|(number, batch)| async move {
            let RowBatch { lines, rows } = batch;
            let mut verdicts = R::load(agency, &rows).await?;
            if number < uncertain_batches {
                count_resumed_as_loaded(agency, resumed_index, &mut verdicts, observer).await?;
            }
            Ok::<_, CliError>(with_verdicts(lines, verdicts))
        });
    let mut finished = pin!(loads.buffered(R::MAX_BATCHES_IN_FLIGHT));

    // For each batch in flight, a log index before all its transactions.
    let mut start_indexes = VecDeque::from(vec![resumed_index; R::MAX_BATCHES_IN_FLIGHT]);
    let mut pass = observer.begin_pass(tr!("loading"), Some(table.count()));
    pass.start_at(progress.tally.rows());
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
        pass.set(batch.tally.rows());
    }
    reader.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

/// Reads the rows after the first `done` ones. With `retry_lines`, all other lines are in the ledger already.
fn read_batches<R: LoadRow>(
    table: &Table,
    done: u64,
    retry_lines: Option<&[u64]>,
    batches: &mpsc::Sender<RowBatch<R>>,
) -> Result<(), CliError> {
    let mut rows = table.rows()?;
    for _ in 0..done {
        rows.advance()?;
    }

    loop {
        let mut batch = RowBatch { lines: Vec::with_capacity(BATCH_ROWS), rows: Vec::new() };
        while batch.lines.len() < BATCH_ROWS && rows.advance()? {
            let line = rows.line();
            let fen = rows.amount().unwrap_or_default();
            let was_loaded = retry_lines.is_some_and(|retry_lines| retry_lines.binary_search(&line).is_err());
            let verdict = match rows.parse(R::read) {
                Ok(None) => Some(Verdict::Skipped),
                _ if was_loaded => Some(R::loaded_before(fen)),
                Ok(Some(row)) => {
                    batch.rows.push(row);
                    None
                }
                Err(reason) => Some(Verdict::Rejected(reason)),
            };
            batch.lines.push(BatchLine { line, fen, verdict });
        }

        // Only rows that the first pass has checked are sent.
        table.check_unchanged()?;
        if batch.lines.is_empty() || batches.blocking_send(batch).is_err() {
            return Ok(());
        }
    }
}

/// Changes `AlreadyPresent` to `Loaded` for rows that the interrupted run sent after the log index `since`. A
/// resumed load thus reports the same counts as an uninterrupted one.
async fn count_resumed_as_loaded(
    agency: &Agency,
    since: u64,
    verdicts: &mut [Verdict],
    observer: &dyn Observer,
) -> Result<(), CliError> {
    let mut present = HashSet::new();
    for verdict in verdicts.iter() {
        if let Verdict::AlreadyPresent(id) = verdict {
            present.insert(id.clone());
        }
    }

    let unchanged = agency.ids_not_loaded_since(since, present, observer).await?;
    for verdict in verdicts {
        if matches!(verdict, Verdict::AlreadyPresent(id) if !unchanged.contains(id)) {
            *verdict = Verdict::Loaded;
        }
    }
    Ok(())
}

/// Gives the ledger's verdicts to the lines that have none yet, in order.
fn with_verdicts(mut lines: Vec<BatchLine>, verdicts: Vec<Verdict>) -> Vec<BatchLine> {
    for (line, verdict) in lines.iter_mut().filter(|line| line.verdict.is_none()).zip(verdicts) {
        line.verdict = Some(verdict);
    }
    lines
}
