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
use crate::remote::connect::{Nodes, Reached, reach};
use crate::show;
use client::trust::Purpose;
use client::{BATCH_MAX, Client, Error, Outcome, RequestId, v1};
use ids::{Ids, Known};
use lines::{InputLine, LineRequest, Unnamed};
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
const BATCH_BYTES_MAX: usize = 2 << 20;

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
        let (is_file, file) = opened.map_err(|problem| {
            let place = args.file.display();
            CliError::usage(tr!("cannot read {place}", place)).because(problem).next(format!("ls -l {place}"))
        })?;
        (is_file, Box::new(file))
    };
    let node = reach(&args.nodes, Purpose::Read).await?;
    let client = args.nodes.client()?.within(args.deadline);
    let unnamed = match (args.forecast, is_file) {
        (true, _) => Unnamed::Fresh,
        (false, true) => Unnamed::Named,
        (false, false) => Unnamed::Passing,
    };

    let (sender, mut lines) = mpsc::channel(2 * BATCH_MAX);
    // Reading stdin blocks, so it has a thread of its own. The thread ends with the input or with
    // the program.
    let reader = std::thread::spawn(move || lines::read(input, unnamed, &sender));
    let bar = show::bar("{spinner} {per_sec}  {msg}");
    let mut sending =
        FileSubmission { client, node, file: &args.file, ids: None, tally: OutcomeCounts::default() };
    let most = usize::from(args.batch);
    let mut batch = Vec::with_capacity(most);
    let all = async {
        while lines.recv_many(&mut batch, most).await > 0 {
            let lines = std::mem::take(&mut batch);
            match args.forecast {
                true => sending.forecast(&lines).await?,
                false => sending.send(lines).await?,
            }
            bar.set_position(sending.tally.total() as u64);
            bar.set_message(sending.tally.to_string());
        }
        Ok(())
    };
    let ended = tokio::select! {
        ended = all => ended,
        () = interrupted() => Err(CliError::new(Exit::Interrupted, tr!("stopped before the end of the lines"))
            .because(tr!("some of these lines may have been done"))
            .next(tr!("send the same file again: what was done is not done twice"))),
    };
    bar.finish_and_clear();
    ended?;
    let tally = sending.tally;
    let read = reader.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    if let Err(problem) = read {
        return Err(CliError::usage(tr!("cannot read any further than line {}", tally.total()))
            .because(problem)
            .next(tr!("send the same file again: what was done is not done twice")));
    }
    eprintln!("{}", tr!("{} lines: {tally}", tally.total(), tally));
    if tally.repeated > 0 && sending.ids.is_some_and(|ids| ids.is_known()) {
        let repeated = tally.repeated;
        let file = args.file.display();
        let text = tr!(
            "{repeated} of them had been done when {file} was sent before, and were not done again",
            repeated,
            file
        );
        eprintln!("{text}");
    }
    Ok(tally.exit())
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
    known.or_else(|| made(wanted).map(Cow::Owned)).ok_or_else(|| {
        let problem =
            CliError::usage(tr!("there is no verb {wanted:?}", wanted)).next("gongji submit --example all");
        match nearest(wanted, EXAMPLES.lines().map(verb)) {
            Some(right) => problem.because(tr!("did you mean {right}?", right)),
            None => problem,
        }
    })
}

/// The example of a verb that has no line. Its fields have the values that they have in other examples.
fn made(wanted: &str) -> Option<String> {
    let call = POOL.get_message_by_name("gongji.v1.Transaction")?.get_field_by_name(wanted)?;
    call.containing_oneof().filter(|oneof| oneof.name() == "call")?;
    let used = |name: &str| {
        let text = EXAMPLES.split_once(&format!("\"{name}\":"))?.1;
        serde_json::Deserializer::from_str(text).into_iter::<Value>().next()?.ok()
    };
    let kind = call.kind();
    let fields = kind
        .as_message()?
        .fields()
        .map(|field| (field.name().to_owned(), used(field.name()).unwrap_or(Value::Null)));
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
    let node = reach(nodes, Purpose::Read).await?;
    let client = nodes.client()?;
    let mut sending = FileSubmission { client, node, file, ids: None, tally: OutcomeCounts::default() };
    let mut names = ids::Names::default();
    let lines = (1..).zip(transactions).map(|(number, (transaction, cause))| {
        let bytes = transaction.encoded_len();
        let name = Some(names.next_for(&transaction, &cause));
        InputLine { number, bytes, read: Ok(LineRequest { transaction, name }) }
    });
    let mut lines = lines.collect::<Vec<_>>();
    let mut results = Vec::new();
    while !lines.is_empty() {
        let rest = lines.split_off(fitting(&lines));
        let ended = sending.decide(&lines).await?;
        results.extend(ended.into_iter().flatten().map(|(_, result)| result));
        lines = rest;
    }
    Ok(results)
}

/// The state of a running submission.
struct FileSubmission<'a> {
    client: Client,
    node: Reached,
    file: &'a Path,
    /// The ids for lines without one. Created when the first such line is read.
    ids: Option<Ids>,
    tally: OutcomeCounts,
}

/// The request id of a line and its outcome.
type LineOutcome = (RequestId, Result<Outcome, Error>);

impl FileSubmission<'_> {
    async fn send(&mut self, mut lines: Vec<InputLine>) -> Result<(), CliError> {
        while !lines.is_empty() {
            let rest = lines.split_off(fitting(&lines));
            let ended = self.decide(&lines).await?;
            let mut out = io::stdout().lock();
            for (line, ended) in lines.iter().zip(ended) {
                let shown = match (&line.read, ended) {
                    (Ok(_), Some((request, result))) => self.tally.count(line.number, request, result),
                    (Ok(_), None) => unreachable!("a good line has ended somehow"),
                    (Err(bad), _) => self.tally.malformed(line.number, None, &bad.field, &bad.problem),
                };
                print(&mut out, line.number, shown)?;
            }
            // The output is flushed, because another program may wait for each result.
            out.flush().map_err(|problem| unprinted(lines[0].number, &problem))?;
            lines = rest;
        }
        Ok(())
    }

    /// Submits lines in their order.
    async fn decide(&mut self, lines: &[InputLine]) -> Result<Vec<Option<LineOutcome>>, CliError> {
        let mut ended: Vec<Option<LineOutcome>> = lines.iter().map(|_| None).collect();
        let good =
            lines.iter().enumerate().filter_map(|(place, line)| Some((place, line.read.as_ref().ok()?)));
        let mut open: Vec<(usize, &LineRequest)> = good.collect();
        while !open.is_empty() {
            let mut batch = Vec::new();
            let mut sent = Vec::new();
            for (place, item) in std::mem::take(&mut open) {
                let request = match &item.name {
                    None => None,
                    Some(name) => match self.ids().await?.find(name) {
                        Known::Open(request) => Some(request),
                        Known::Ended(outcome) => {
                            ended[place] = Some((outcome.request_id(), Ok(outcome)));
                            continue;
                        }
                    },
                };
                batch.push(item.prepare(request).expect("its id is well-formed"));
                sent.push((place, item));
            }
            // Each message uses the certificate for its callers.
            let senders: Vec<Client> =
                sent.iter().map(|(_, item)| self.client.sending(&item.transaction)).collect();
            let mut results = Vec::with_capacity(batch.len());
            let mut rest = &batch[..];
            for senders in senders.chunk_by(Client::shares_connections) {
                let (message, behind) = rest.split_at(senders.len());
                results.extend(senders[0].submit_batch(message).await);
                rest = behind;
            }
            let mut results = results.into_iter();
            for ((place, item), prepared) in sent.into_iter().zip(&batch) {
                let request = prepared.request_id();
                let result = results.next().unwrap_or(Ok(Outcome::Unknown(request)));
                if let (Some(name), Some(ids), Ok(Outcome::Refused(refused))) =
                    (&item.name, &mut self.ids, &result)
                    && ids.goes_on(&self.client, name, refused).await?
                {
                    open.push((place, item));
                    continue;
                }
                ended[place] = Some((request, result));
            }
        }
        if let Some(ids) = &mut self.ids {
            let done = lines.iter().zip(&ended).filter_map(|(line, ended)| {
                let item = line.read.as_ref().ok()?;
                matches!(ended, Some((_, Ok(Outcome::Done(_))))).then_some(item.name.as_ref()?)
            });
            ids.keep_done(done);
        }
        Ok(ended)
    }

    /// The request ids for this file and this ledger.
    async fn ids(&mut self) -> Result<&mut Ids, CliError> {
        if self.ids.is_none() {
            let asked = self.node.cluster().server_info(v1::ServerInfoRequest {}).await;
            let info = asked.map_err(self.node.refused("submit"))?.into_inner();
            self.ids = Some(Ids::begin(self.file, &self.client, &info).await?);
        }
        Ok(self.ids.as_mut().expect("opened above"))
    }

    /// Forecasts each line by itself.
    async fn forecast(&mut self, lines: &[InputLine]) -> Result<(), CliError> {
        for line in lines {
            let shown = match &line.read {
                Ok(item) => {
                    let prepared = item.prepare(None).expect("its id is well-formed");
                    let forecast = self.client.sending(&item.transaction).forecast(&prepared).await;
                    let result = forecast.map(|read| read.value);
                    let mut shown = self.tally.count(line.number, prepared.request_id(), result);
                    shown.insert("forecast".into(), json!(true));
                    // A forecast has no position in the log.
                    ["index", "place", "repeated"].iter().for_each(|field| drop(shown.remove(*field)));
                    shown
                }
                Err(bad) => self.tally.malformed(line.number, None, &bad.field, &bad.problem),
            };
            print(&mut io::stdout().lock(), line.number, shown)?;
        }
        Ok(())
    }
}

/// Prints a result.
fn print(out: &mut impl Write, number: usize, shown: Map<String, Value>) -> Result<(), CliError> {
    writeln!(out, "{}", Value::Object(shown)).map_err(|problem| unprinted(number, &problem))
}

fn unprinted(number: usize, problem: &io::Error) -> CliError {
    CliError::new(Exit::Unknown, tr!("cannot print the results of line {number} and those below it", number))
        .because(problem)
        .because(tr!("some of these lines may have been done"))
        .next(tr!("send the same file again, with results to a place that takes them: nothing is done twice"))
}

/// The number of lines that fit into one message.
fn fitting(lines: &[InputLine]) -> usize {
    let mut bytes = 0;
    let fits = |line: &&InputLine| {
        bytes += line.bytes;
        bytes <= BATCH_BYTES_MAX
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
            let line = example(&verb).unwrap_or_else(|problem| panic!("submit/examples.jsonl: {problem}"));
            let read = crate::json::read::<v1::Transaction>(&line);
            assert!(read.is_ok() && !line.contains(":null"), "{line}: {read:?}");
        }
        let made = made("settle").expect("a verb");
        assert!(crate::json::read::<v1::Transaction>(&made).is_ok_and(|read| read.call.is_some()), "{made}");
        assert!(example("setle").expect_err("no verb").why[0].contains("settle"));
    }
}
