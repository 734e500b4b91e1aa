//! `gongji submit`: submits transactions. It reads one transaction per line, and prints one result
//! per line in the same order.
//!
//! Lines are sent in batches, one batch after the other, so that a line may depend on those above it.

mod examples;
mod ids;
mod keys;
mod lines;
mod results;

pub use examples::example;
pub use results::{mark_as_dry_run, refusal, result_to_json};

use super::interrupted;
use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, RESPONSE_TIMEOUT, connect};
use crate::show;
use client::trust::Purpose;
use client::{BATCH_MAX, Client, Error, Outcome, Prepared, RequestId, v1};
use ids::{LineState, RequestIds};
use keys::LineKeys;
use lines::{InputLine, LineRequest, MissingIdPolicy};
use prost::Message;
use results::OutcomeCounts;
use serde_json::{Map, Value};
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::sync::mpsc;

/// The most bytes of one batch. A node accepts more in one message.
const MAX_BATCH_BYTES: usize = 2 << 20;

#[derive(Debug, clap::Args)]
#[command(after_help = AFTER_HELP)]
pub struct SubmitArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// The transactions: one JSON object per line (proto3 JSON of gongji.v1.Transaction); - for stdin
    #[arg(long, value_name = "FILE", default_value = "-")]
    file: PathBuf,
    /// The most lines of one batch. Lines are sent as soon as they are read
    #[arg(long, default_value_t = 1_000, value_parser = clap::value_parser!(u16).range(1..=BATCH_MAX as i64))]
    batch: u16,
    /// Change nothing, and show the outcome that each line would have now, without the lines above it
    #[arg(long = "dry-run")]
    forecast: bool,
    /// Print an example line for a transaction type, such as settle, and send nothing; all prints one for
    /// each
    #[arg(long, value_name = "TYPE")]
    example: Option<String>,
    /// The longest time for each batch. After that, its outcome is unknown
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = crate::config::value::duration)]
    deadline: Duration,
}

const AFTER_HELP: &str = "\
If anything goes wrong, send the same file again: nothing is done twice. Lines without a request_id need FILE.ids for \
this, which is written beside the file.

A line with an amount needs a request_id, a revision, or the reference of a credit, a debit or a funding. So a copy of the \
file books nothing twice.";

pub async fn run(args: SubmitArgs) -> Result<Exit, CliError> {
    if let Some(transaction_type) = &args.example {
        example(transaction_type)?.lines().map(examples::with_request_id).for_each(show::line);
        return Ok(Exit::Done);
    }
    let input = Input::open(&args.file)?;
    let node = connect(&args.nodes, Purpose::Read).await?;
    let client = args.nodes.client()?.within(args.deadline);
    let missing_ids =
        if input.is_file && !args.forecast { MissingIdPolicy::Derive } else { MissingIdPolicy::Fresh };

    let (sender, mut lines) = mpsc::channel(2 * BATCH_MAX);
    // Reading stdin blocks, so it has a thread of its own. The thread ends with the input or with
    // the program.
    let reader = std::thread::spawn(move || lines::read(input.reader, missing_ids, &sender));
    let bar = show::progress_bar("{spinner} {per_sec}  {msg}");
    let counts = OutcomeCounts::new(args.forecast);
    let SubmitArgs { nodes, file, deadline, .. } = &args;
    let mut submission = FileSubmission { client, node, nodes, deadline: *deadline, file, ids: None, counts };
    let batch_size = usize::from(args.batch);
    let mut batch = Vec::with_capacity(batch_size);
    let submit_all = async {
        while lines.recv_many(&mut batch, batch_size).await > 0 {
            let lines = std::mem::take(&mut batch);
            if args.forecast {
                submission.forecast(&lines).await?
            } else {
                submission.send(lines).await?
            }
            bar.set_position(submission.counts.total() as u64);
            bar.set_message(submission.counts.to_string());
        }
        Ok(())
    };
    let result = tokio::select! {
        result = submit_all => result,
        () = interrupted() => Err(CliError::new(Exit::Interrupted, tr!("stopped before the end of the lines"))
            .because(tr!("some of these lines may have been done"))
            .next(tr!("send the same file again: what was done is not done twice"))),
    };
    bar.finish_and_clear();
    result?;
    let counts = submission.counts;
    let read = reader.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    if let Err(error) = read {
        return Err(CliError::usage(tr!("cannot read any further than line {}", counts.total()))
            .because(error)
            .next(tr!("send the same file again: what was done is not done twice")));
    }
    eprintln!("{}", tr!("{} lines: {tally}", counts.total(), counts));
    if counts.repeated > 0 && submission.ids.is_some_and(|ids| ids.was_sent_before()) {
        let repeated = counts.repeated;
        let file = args.file.display();
        let text = tr!(
            "{repeated} of them had been done when {file} was sent before, and were not done again",
            repeated,
            file
        );
        eprintln!("{text}");
    }
    Ok(counts.exit())
}

struct Input {
    reader: Box<dyn Read + Send>,
    /// True for a regular file, beside which request ids can be stored.
    is_file: bool,
}

impl Input {
    fn open(path: &Path) -> Result<Input, CliError> {
        if path.as_os_str() == "-" {
            return Ok(Input { reader: Box::new(io::stdin()), is_file: false });
        }
        let place = path.display();
        let unreadable = |error| {
            CliError::usage(tr!("cannot read {place}", place)).because(error).next(format!("ls -l {place}"))
        };
        let file = File::open(path).map_err(unreadable)?;
        let is_file = file.metadata().map_err(unreadable)?.is_file();
        Ok(Input { reader: Box::new(file), is_file })
    }
}

/// Submits transactions that were read from another kind of file, such as a workbook. `FILE.ids` keeps their
/// request ids, so the same file can be sent again. Each transaction comes with a discriminator, which
/// distinguishes it from an identical transaction in an earlier file of the same name.
///
/// # Errors
/// No node answers, or the ids cannot be stored. Nothing more is sent after that.
pub async fn send(
    nodes: &Nodes,
    file: &Path,
    transactions: Vec<(v1::Transaction, String)>,
) -> Result<Vec<Result<Outcome, Error>>, CliError> {
    let node = connect(nodes, Purpose::Read).await?;
    let client = nodes.client()?;
    let counts = OutcomeCounts::default();
    let mut submission =
        FileSubmission { client, node, nodes, deadline: RESPONSE_TIMEOUT, file, ids: None, counts };
    let mut keys = LineKeys::default();
    let mut lines = Vec::new();
    for (number, (transaction, discriminator)) in (1..).zip(transactions) {
        let bytes = transaction.encoded_len();
        let key = Some(keys.next_with_discriminator(&transaction, &discriminator));
        lines.push(InputLine { number, bytes, request: Ok(LineRequest { transaction, key }) });
    }
    let mut results = Vec::new();
    while !lines.is_empty() {
        let later_lines = lines.split_off(lines_in_next_batch(&lines));
        let outcomes = submission.decide(&lines).await?;
        results.extend(outcomes.into_iter().flatten().map(|outcome| outcome.result));
        lines = later_lines;
    }
    Ok(results)
}

struct FileSubmission<'a> {
    client: Client,
    node: Connection,
    nodes: &'a Nodes,
    /// The longest wait for a node that has the ledger.
    deadline: Duration,
    file: &'a Path,
    /// The ids for lines without one. Created when the first such line is read.
    ids: Option<RequestIds>,
    counts: OutcomeCounts,
}

/// The request id and the outcome of a line.
struct LineOutcome {
    request_id: RequestId,
    result: Result<Outcome, Error>,
}

/// A well-formed line that has no outcome yet.
#[derive(Clone, Copy)]
struct PendingLine<'a> {
    /// Its index in the batch.
    index: usize,
    request: &'a LineRequest,
}

impl FileSubmission<'_> {
    async fn send(&mut self, mut lines: Vec<InputLine>) -> Result<(), CliError> {
        while !lines.is_empty() {
            let later_lines = lines.split_off(lines_in_next_batch(&lines));
            let outcomes = self.decide(&lines).await?;
            let mut out = io::stdout().lock();
            for (line, outcome) in lines.iter().zip(outcomes) {
                let output = match &line.request {
                    Ok(_) => {
                        let LineOutcome { request_id, result } =
                            outcome.expect("a well-formed line has an outcome");
                        self.counts.count(line.number, request_id, result)
                    }
                    Err(error) => self.counts.malformed(line.number, None, &error.field, &error.problem),
                };
                print(&mut out, line.number, output)?;
            }
            // The output is flushed, because another program may wait for each result.
            out.flush().map_err(|error| print_failure_error(lines[0].number, &error))?;
            lines = later_lines;
        }
        Ok(())
    }

    /// Submits lines in their order. Returns an outcome for each, and none for a malformed one.
    async fn decide(&mut self, lines: &[InputLine]) -> Result<Vec<Option<LineOutcome>>, CliError> {
        let mut outcomes: Vec<Option<LineOutcome>> = lines.iter().map(|_| None).collect();
        let mut pending = Vec::new();
        for (index, line) in lines.iter().enumerate() {
            if let Ok(request) = &line.request {
                pending.push(PendingLine { index, request });
            }
        }
        while !pending.is_empty() {
            pending = self.submit_pending_lines(&pending, &mut outcomes).await?;
        }

        if let Some(ids) = &mut self.ids {
            let done =
                lines.iter().zip(&outcomes).filter_map(|(line, outcome)| match outcome.as_ref()?.result {
                    Ok(Outcome::Done(_)) => line.request.as_ref().ok()?.key.as_ref(),
                    _ => None,
                });
            ids.record_done(done);
        }
        Ok(outcomes)
    }

    /// Sends the lines whose outcomes are not known from an earlier run, and fills in `outcomes`. Returns the
    /// lines that must be sent again with new request ids.
    async fn submit_pending_lines<'a>(
        &mut self,
        pending: &[PendingLine<'a>],
        outcomes: &mut [Option<LineOutcome>],
    ) -> Result<Vec<PendingLine<'a>>, CliError> {
        let mut sent = Vec::new();
        let mut batch = Vec::new();
        for line in pending {
            let mut request_id = None;
            if let Some(key) = &line.request.key {
                match self.ids().await?.find(key) {
                    LineState::Pending(id) => request_id = Some(id),
                    LineState::Decided(outcome) => {
                        outcomes[line.index] =
                            Some(LineOutcome { request_id: outcome.request_id(), result: Ok(outcome) });
                        continue;
                    }
                }
            }
            batch.push(
                line.request.prepare(request_id).expect("the request id of a parsed line is well-formed"),
            );
            sent.push(*line);
        }

        let mut results = self.submit_batch(&sent, &batch).await.into_iter();
        let mut retries = Vec::new();
        for (line, prepared) in sent.into_iter().zip(&batch) {
            let request_id = prepared.request_id();
            let result = results.next().unwrap_or(Ok(Outcome::Unknown(request_id)));
            if let Ok(Outcome::Refused(refused)) = &result
                && let Some(key) = &line.request.key
                && let Some(ids) = &mut self.ids
                && ids.needs_new_id(&self.client, key, refused).await?
            {
                retries.push(line);
            } else {
                outcomes[line.index] = Some(LineOutcome { request_id, result });
            }
        }
        Ok(retries)
    }

    /// Sends a batch in order. Consecutive lines whose callers use the same certificate go into one message.
    async fn submit_batch(
        &self,
        lines: &[PendingLine<'_>],
        batch: &[Prepared],
    ) -> Vec<Result<Outcome, Error>> {
        let senders: Vec<Client> =
            lines.iter().map(|line| self.client.sending(&line.request.transaction)).collect();
        let mut results = Vec::with_capacity(batch.len());
        let mut unsent = batch;
        for run in senders.chunk_by(Client::shares_connections) {
            let (message, remainder) = unsent.split_at(run.len());
            results.extend(run[0].submit_batch(message).await);
            unsent = remainder;
        }
        results
    }

    /// The request ids for this file and this ledger.
    async fn ids(&mut self) -> Result<&mut RequestIds, CliError> {
        if self.ids.is_none() {
            let info = self.node.ledger_info("submit", self.nodes, self.deadline).await?;
            self.ids = Some(RequestIds::begin(self.file, &self.client, &info).await?);
        }
        Ok(self.ids.as_mut().expect("the request ids were opened above"))
    }

    /// Dry-runs each line separately.
    async fn forecast(&mut self, lines: &[InputLine]) -> Result<(), CliError> {
        for line in lines {
            let output = match &line.request {
                Ok(line_request) => {
                    let prepared =
                        line_request.prepare(None).expect("the request id of a parsed line is well-formed");
                    let forecast = self.client.sending(&line_request.transaction).forecast(&prepared).await;
                    let result = forecast.map(|read| read.value);
                    let mut output = self.counts.count(line.number, prepared.request_id(), result);
                    mark_as_dry_run(&mut output);
                    output
                }
                Err(error) => self.counts.malformed(line.number, None, &error.field, &error.problem),
            };
            print(&mut io::stdout().lock(), line.number, output)?;
        }
        Ok(())
    }
}

fn print(out: &mut impl Write, number: usize, output: Map<String, Value>) -> Result<(), CliError> {
    writeln!(out, "{}", Value::Object(output)).map_err(|error| print_failure_error(number, &error))
}

fn print_failure_error(number: usize, error: &io::Error) -> CliError {
    CliError::new(Exit::Unknown, tr!("cannot print the results of line {number} and those below it", number))
        .because(error)
        .because(tr!("some of these lines may have been done"))
        .next(tr!("send the same file again, with results to a place that takes them: nothing is done twice"))
}

/// The number of lines that fit into one message.
fn lines_in_next_batch(lines: &[InputLine]) -> usize {
    let mut bytes = 0;
    let is_within_limit = |line: &&InputLine| {
        bytes += line.bytes;
        bytes <= MAX_BATCH_BYTES
    };
    lines.iter().take_while(is_within_limit).count().max(1)
}
