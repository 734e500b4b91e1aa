//! `gongji submit`: submits transactions. It reads one transaction per line, and prints one result
//! per line in the same order.
//!
//! Lines are sent in batches, one batch after the other, so that a line may depend on those above it.

mod ids;
mod lines;
mod results;

pub use results::refusal;

use super::interrupted;
use crate::cli_error::{CliError, Exit, nearest};
use crate::remote::connect::{Connection, Nodes, connect};
use crate::show;
use client::trust::Purpose;
use client::{BATCH_MAX, Client, Error, Outcome, RequestId, v1};
use ids::{LineState, RequestIds};
use lines::{InputLine, LineRequest, MissingIds};
use node::wire::json::POOL;
use prost::Message;
use results::OutcomeCounts;
use serde_json::{Map, Value, json};
use std::borrow::Cow;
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
    #[arg(long)]
    forecast: bool,
    /// Print an example line for a verb, such as settle, and send nothing; all prints one for each verb
    #[arg(long, value_name = "VERB")]
    example: Option<String>,
    /// The longest time for each batch. After that, its outcome is unknown
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = crate::config::value::duration)]
    deadline: Duration,
}

/// An example of each verb, one a line.
const EXAMPLES: &str = include_str!("submit/examples.jsonl");

const AFTER_HELP: &str = "\
If anything goes wrong, send the same file again: nothing is done twice. Lines without a request_id need FILE.ids for \
this, which is written beside the file. To book the same lines again on purpose, copy them to a file with another name.

Standard input has no such file. There, a line with an amount needs its own request_id.";

pub async fn run(args: SubmitArgs) -> Result<Exit, CliError> {
    if let Some(verb) = &args.example {
        show::line(&example(verb)?);
        return Ok(Exit::Done);
    }
    let (is_file, input): (bool, Box<dyn Read + Send>) = if args.file.as_os_str() == "-" {
        (false, Box::new(io::stdin()))
    } else {
        let opened = File::open(&args.file).and_then(|file| Ok((file.metadata()?.is_file(), file)));
        let (is_file, file) = opened.map_err(|error| {
            let index = args.file.display();
            CliError::usage(tr!("cannot read {place}", index)).because(error).next(format!("ls -l {index}"))
        })?;
        (is_file, Box::new(file))
    };
    let node = connect(&args.nodes, Purpose::Read).await?;
    let client = args.nodes.client()?.within(args.deadline);
    let missing_ids = match (args.forecast, is_file) {
        (true, _) => MissingIds::Fresh,
        (false, true) => MissingIds::Derive,
        (false, false) => MissingIds::FreshUnlessAmount,
    };

    let (sender, mut lines) = mpsc::channel(2 * BATCH_MAX);
    // Reading stdin blocks, so it has a thread of its own. The thread ends with the input or with
    // the program.
    let reader = std::thread::spawn(move || lines::read(input, missing_ids, &sender));
    let bar = show::progress_bar("{spinner} {per_sec}  {msg}");
    let mut submission =
        FileSubmission { client, node, file: &args.file, ids: None, counts: OutcomeCounts::default() };
    let batch_size = usize::from(args.batch);
    let mut batch = Vec::with_capacity(batch_size);
    let all = async {
        while lines.recv_many(&mut batch, batch_size).await > 0 {
            let lines = std::mem::take(&mut batch);
            match args.forecast {
                true => submission.forecast(&lines).await?,
                false => submission.send(lines).await?,
            }
            bar.set_position(submission.counts.total() as u64);
            bar.set_message(submission.counts.to_string());
        }
        Ok(())
    };
    let outcomes = tokio::select! {
        outcomes = all => outcomes,
        () = interrupted() => Err(CliError::new(Exit::Interrupted, tr!("stopped before the end of the lines"))
            .because(tr!("some of these lines may have been done"))
            .next(tr!("send the same file again: what was done is not done twice"))),
    };
    bar.finish_and_clear();
    outcomes?;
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

/// The verb of an example, which comes after its caller.
fn verb(line: &str) -> &str {
    line.split("},\"").nth(1).and_then(|rest| rest.split('"').next()).unwrap_or_default()
}

/// The example of a verb, or all of them.
fn example(wanted: &str) -> Result<Cow<'static, str>, CliError> {
    if wanted == "all" {
        return Ok(EXAMPLES.trim_end().into());
    }
    let known = EXAMPLES.lines().find(|line| verb(line) == wanted).map(Cow::Borrowed);
    known.or_else(|| generated_example(wanted).map(Cow::Owned)).ok_or_else(|| {
        let error =
            CliError::usage(tr!("there is no verb {wanted:?}", wanted)).next("gongji submit --example all");
        match nearest(wanted, EXAMPLES.lines().map(verb)) {
            Some(suggestion) => error.because(tr!("did you mean {right}?", suggestion)),
            None => error,
        }
    })
}

/// The example of a verb that has no line. Its fields have the values that they have in other examples.
fn generated_example(wanted: &str) -> Option<String> {
    let call = POOL.get_message_by_name("gongji.v1.Transaction")?.get_field_by_name(wanted)?;
    call.containing_oneof().filter(|oneof| oneof.name() == "call")?;
    let example_value = |name: &str| {
        let text = EXAMPLES.split_once(&format!("\"{name}\":"))?.1;
        serde_json::Deserializer::from_str(text).into_iter::<Value>().next()?.ok()
    };
    let kind = call.kind();
    let fields = kind
        .as_message()?
        .fields()
        .map(|field| (field.name().to_owned(), example_value(field.name()).unwrap_or(Value::Null)));
    let fields: Map<String, Value> = fields.collect();
    Some(json!({"caller": {"national": {}}, wanted: fields}).to_string())
}

/// Submits transactions that were read from a file of another kind, such as a workbook. `FILE.ids`
/// keeps their request ids, so the same file can be sent again. Each comes with a text that sets it apart from an
/// equal one that a file of this name had before.
///
/// # Errors
/// No node answers, or the ids cannot be kept. Nothing more was sent then.
pub async fn send(
    nodes: &Nodes,
    file: &Path,
    transactions: Vec<(v1::Transaction, String)>,
) -> Result<Vec<Result<Outcome, Error>>, CliError> {
    let node = connect(nodes, Purpose::Read).await?;
    let client = nodes.client()?;
    let mut submission = FileSubmission { client, node, file, ids: None, counts: OutcomeCounts::default() };
    let mut names = ids::LineKeys::default();
    let lines = (1..).zip(transactions).map(|(number, (transaction, discriminator))| {
        let bytes = transaction.encoded_len();
        let name = Some(names.next_for(&transaction, &discriminator));
        InputLine { number, bytes, request: Ok(LineRequest { transaction, key: name }) }
    });
    let mut lines = lines.collect::<Vec<_>>();
    let mut results = Vec::new();
    while !lines.is_empty() {
        let rest = lines.split_off(lines_in_next_batch(&lines));
        let outcomes = submission.decide(&lines).await?;
        results.extend(outcomes.into_iter().flatten().map(|(_, result)| result));
        lines = rest;
    }
    Ok(results)
}

/// The state of a running submission.
struct FileSubmission<'a> {
    client: Client,
    node: Connection,
    file: &'a Path,
    /// The ids for lines without one. Created when the first such line is read.
    ids: Option<RequestIds>,
    counts: OutcomeCounts,
}

/// The request id of a line and its outcome.
type LineOutcome = (RequestId, Result<Outcome, Error>);

impl FileSubmission<'_> {
    async fn send(&mut self, mut lines: Vec<InputLine>) -> Result<(), CliError> {
        while !lines.is_empty() {
            let rest = lines.split_off(lines_in_next_batch(&lines));
            let outcomes = self.decide(&lines).await?;
            let mut out = io::stdout().lock();
            for (line, outcomes) in lines.iter().zip(outcomes) {
                let output = match (&line.request, outcomes) {
                    (Ok(_), Some((request, result))) => self.counts.count(line.number, request, result),
                    (Ok(_), None) => unreachable!("a good line has ended somehow"),
                    (Err(bad), _) => self.counts.malformed(line.number, None, &bad.field, &bad.problem),
                };
                print(&mut out, line.number, output)?;
            }
            // The output is flushed, because another program may wait for each result.
            out.flush().map_err(|error| print_error(lines[0].number, &error))?;
            lines = rest;
        }
        Ok(())
    }

    /// Submits lines in their order.
    async fn decide(&mut self, lines: &[InputLine]) -> Result<Vec<Option<LineOutcome>>, CliError> {
        let mut outcomes: Vec<Option<LineOutcome>> = lines.iter().map(|_| None).collect();
        let well_formed =
            lines.iter().enumerate().filter_map(|(index, line)| Some((index, line.request.as_ref().ok()?)));
        let mut pending: Vec<(usize, &LineRequest)> = well_formed.collect();
        while !pending.is_empty() {
            let mut batch = Vec::new();
            let mut sent = Vec::new();
            for (index, line_request) in std::mem::take(&mut pending) {
                let request_id = match &line_request.key {
                    None => None,
                    Some(name) => match self.ids().await?.find(name) {
                        LineState::Pending(request) => Some(request),
                        LineState::Decided(outcome) => {
                            outcomes[index] = Some((outcome.request_id(), Ok(outcome)));
                            continue;
                        }
                    },
                };
                batch.push(line_request.prepare(request_id).expect("its id is well-formed"));
                sent.push((index, line_request));
            }
            // Each message uses the certificate for its callers.
            let senders: Vec<Client> =
                sent.iter().map(|(_, line_request)| self.client.sending(&line_request.transaction)).collect();
            let mut results = Vec::with_capacity(batch.len());
            let mut rest = &batch[..];
            for senders in senders.chunk_by(Client::shares_connections) {
                let (message, remainder) = rest.split_at(senders.len());
                results.extend(senders[0].submit_batch(message).await);
                rest = remainder;
            }
            let mut results = results.into_iter();
            for ((index, line_request), prepared) in sent.into_iter().zip(&batch) {
                let request_id = prepared.request_id();
                let result = results.next().unwrap_or(Ok(Outcome::Unknown(request_id)));
                if let (Some(name), Some(ids), Ok(Outcome::Refused(refused))) =
                    (&line_request.key, &mut self.ids, &result)
                    && ids.needs_new_id(&self.client, name, refused).await?
                {
                    pending.push((index, line_request));
                    continue;
                }
                outcomes[index] = Some((request_id, result));
            }
        }
        if let Some(ids) = &mut self.ids {
            let done = lines.iter().zip(&outcomes).filter_map(|(line, outcomes)| {
                let line_request = line.request.as_ref().ok()?;
                matches!(outcomes, Some((_, Ok(Outcome::Done(_))))).then_some(line_request.key.as_ref()?)
            });
            ids.record_done(done);
        }
        Ok(outcomes)
    }

    /// The request ids for this file and this ledger.
    async fn ids(&mut self) -> Result<&mut RequestIds, CliError> {
        if self.ids.is_none() {
            let response = self.node.cluster().server_info(v1::ServerInfoRequest {}).await;
            let info = response.map_err(self.node.call_error("submit"))?.into_inner();
            self.ids = Some(RequestIds::begin(self.file, &self.client, &info).await?);
        }
        Ok(self.ids.as_mut().expect("opened above"))
    }

    /// Forecasts each line by itself.
    async fn forecast(&mut self, lines: &[InputLine]) -> Result<(), CliError> {
        for line in lines {
            let output = match &line.request {
                Ok(line_request) => {
                    let prepared = line_request.prepare(None).expect("its id is well-formed");
                    let forecast = self.client.sending(&line_request.transaction).forecast(&prepared).await;
                    let result = forecast.map(|read| read.value);
                    let mut output = self.counts.count(line.number, prepared.request_id(), result);
                    output.insert("forecast".into(), json!(true));
                    // A forecast has no position in the log.
                    ["index", "place", "repeated"].iter().for_each(|field| drop(output.remove(*field)));
                    output
                }
                Err(bad) => self.counts.malformed(line.number, None, &bad.field, &bad.problem),
            };
            print(&mut io::stdout().lock(), line.number, output)?;
        }
        Ok(())
    }
}

/// Prints a result.
fn print(out: &mut impl Write, number: usize, output: Map<String, Value>) -> Result<(), CliError> {
    writeln!(out, "{}", Value::Object(output)).map_err(|error| print_error(number, &error))
}

fn print_error(number: usize, error: &io::Error) -> CliError {
    CliError::new(Exit::Unknown, tr!("cannot print the results of line {number} and those below it", number))
        .because(error)
        .because(tr!("some of these lines may have been done"))
        .next(tr!("send the same file again, with results to a place that takes them: nothing is done twice"))
}

/// The number of lines that fit into one message.
fn lines_in_next_batch(lines: &[InputLine]) -> usize {
    let mut bytes = 0;
    let fits = |line: &&InputLine| {
        bytes += line.bytes;
        bytes <= MAX_BATCH_BYTES
    };
    lines.iter().take_while(fits).count().max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_verb_of_clients_has_an_example() {
        let transaction =
            node::wire::json::POOL.get_message_by_name("gongji.v1.Transaction").expect("the message");
        let calls = transaction.oneofs().find(|oneof| oneof.name() == "call").expect("the calls");
        let mut verbs: Vec<String> = calls.fields().map(|call| call.name().to_owned()).collect();
        // These are for the cluster itself.
        verbs.retain(|verb| !["genesis", "tick"].contains(&verb.as_str()));
        for verb in verbs {
            let line = example(&verb).unwrap_or_else(|error| panic!("submit/examples.jsonl: {error}"));
            let read = crate::json::read::<v1::Transaction>(&line);
            assert!(read.is_ok() && !line.contains(":null"), "{line}: {read:?}");
        }
        let generated = generated_example("settle").expect("a verb");
        assert!(
            crate::json::read::<v1::Transaction>(&generated).is_ok_and(|read| read.call.is_some()),
            "{generated}"
        );
        assert!(example("setle").expect_err("no verb").why[0].contains("settle"));
    }
}
