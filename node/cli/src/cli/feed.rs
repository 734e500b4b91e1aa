//! `gongji feed`: writes the events that concern the holder of a certificate, as JSON lines or csv.

mod file;

use super::export::line::format_caller;
use super::interrupted;
use crate::cli_error::{CliError, Exit};
use crate::connect::{Connection, Nodes, RESPONSE_TIMEOUT, connect};
use crate::json;
use crate::remote::events::EventPages;
use crate::remote::scope::current_index;
use crate::show::RowFormat;
use crate::show::format_stamp;
use anyhow::Result;
use client::trust::Purpose;
use client::{Caller, v1};
use file::{FeedFile, FeedSource};
use spreadsheet::sheet::PlainCsvWriter;
use std::io::{self, Write};
use std::path::PathBuf;
use tokio::signal::unix::{SignalKind, signal};

/// The columns of csv. Those from `posting` to `outside` are empty for an event without postings.
const COLUMNS: [&str; 14] = [
    "id",
    "index",
    "at",
    "caller",
    "event",
    "institution",
    "posting",
    "person",
    "area",
    "kind",
    "amount",
    "relation",
    "outside",
    "details",
];

#[derive(Debug, clap::Args)]
pub struct FeedArgs {
    #[command(flatten)]
    nodes: Nodes,
    /// The first log index [default: 1, or the one at which --out has stopped]
    #[arg(long, value_name = "INDEX", value_parser = clap::value_parser!(u64).range(1..))]
    from: Option<u64>,
    /// Do not stop at the present: wait for new events, until SIGTERM or Ctrl-C
    #[arg(long)]
    follow: bool,
    /// Append to this file, each event exactly once; FILE.cursor keeps the place at which the next run goes
    /// on
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// The format: json with one event per line, or csv with one posting per row
    #[arg(short, long, value_enum, default_value = "json")]
    output: RowFormat,
}

pub async fn run(args: FeedArgs) -> Result<Exit> {
    let mut terminate = signal(SignalKind::terminate())?;
    let node = connect(&args.nodes, Purpose::Read).await?;
    let client = args.nodes.client()?;
    let until = if args.follow { None } else { Some(current_index(&client).await?) };
    let headings = match args.output {
        RowFormat::Csv => csv_text(|csv| csv.write_row(&COLUMNS)),
        RowFormat::Json => String::new(),
    };
    let mut file = match &args.out {
        Some(path) => {
            Some(FeedFile::open(path, source(&node, &args.nodes, args.output).await?, args.from, &headings)?)
        }
        None => None,
    };
    let from = file.as_ref().map_or(args.from.unwrap_or(1), FeedFile::next);
    if let Some(until) = until.filter(|until| from > until + 1) {
        let message = tr!("index {index} is not decided yet: the ledger has up to {listed}", from, until);
        return Err(CliError::usage(message).next("gongji status").into());
    }
    if file.is_none() {
        print(&headings)?;
    }
    let mut events = EventPages::new(&client, from, until);
    let mut next = from;
    let mut count = 0;
    let copy = async {
        while let Some(page) = events.next().await? {
            let lines = format_events(&page.events, args.output);
            match &mut file {
                Some(file) => file.append(&lines, page.next)?,
                None => print(&lines)?,
            }
            next = page.next;
            count += page.events.len();
            // The feed may come faster than it is written. Yielding lets signals through.
            tokio::task::yield_now().await;
        }
        anyhow::Ok(Exit::Done)
    };
    let stopped = if args.follow { Exit::Done } else { Exit::Interrupted };
    let result = tokio::select! {
        result = copy => result,
        () = interrupted() => Ok(stopped),
        _ = terminate.recv() => Ok(stopped),
    };
    let synced = file.as_mut().map(FeedFile::sync).transpose();
    let exit = result?;
    synced?;
    eprintln!("{}", tr!("{count} events; the next index is {next}", count, next));
    Ok(exit)
}

fn print(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes()).and_then(|()| out.flush())
}

/// The cluster, reader and format of this run.
async fn source(node: &Connection, nodes: &Nodes, format: RowFormat) -> Result<FeedSource, CliError> {
    let cluster = node.ledger_info("feed", nodes, RESPONSE_TIMEOUT).await?.cluster;
    let reader = match &node.keyring {
        Some(keyring) => keyring.keys().pair(&Purpose::Read).names.iter().map(ToString::to_string).collect(),
        None => Vec::new(),
    };
    Ok(FeedSource { cluster, reader, csv: format == RowFormat::Csv })
}

fn format_events(events: &[v1::FeedEvent], format: RowFormat) -> String {
    match format {
        RowFormat::Json => {
            events.iter().map(|event| format!("{}\n", json::to_json_without_defaults(event))).collect()
        }
        RowFormat::Csv => csv_text(|csv| events.iter().try_for_each(|event| write_rows(csv, event))),
    }
}

/// The text of the rows that `write` writes.
fn csv_text(write: impl FnOnce(&mut PlainCsvWriter<Vec<u8>>) -> io::Result<()>) -> String {
    let mut csv = PlainCsvWriter::new(Vec::new());
    write(&mut csv).expect("all rows have the same columns");
    String::from_utf8(csv.finish().expect("writing to a Vec cannot fail")).expect("the cells are UTF-8")
}

/// Writes a row for each posting of an event, or one row for an event without postings.
fn write_rows(csv: &mut PlainCsvWriter<Vec<u8>>, event: &v1::FeedEvent) -> io::Result<()> {
    let index = event.index.to_string();
    let stamp = event.at.and_then(|at| node::wire::stamp_from_proto("", &at).ok());
    let at = stamp.map(format_stamp).unwrap_or_default();
    let caller = Caller::from_proto(event.caller.clone()).as_ref().map(format_caller).unwrap_or_default();

    // In JSON, an event is an object whose only key is its name.
    let object = event.event.as_ref().map(json::to_json_without_defaults).unwrap_or_default();
    let (name, details) = match object.as_object().and_then(|object| object.iter().next()) {
        Some((name, details)) => (name.as_str(), details.to_string()),
        None => ("", String::new()),
    };

    let event_cells = [event.id.as_str(), &index, &at, &caller, name, &event.institution];
    let mut write_row = |posting_cells: [&str; 7]| {
        csv.write_row(&[&event_cells[..], &posting_cells, &[details.as_str()]].concat())
    };
    if event.postings.is_empty() {
        return write_row([""; 7]);
    }
    for (number, posting) in event.postings.iter().enumerate() {
        let v1::Posting { person, area, amount, relation, outside, .. } = posting;
        let kind = posting.kind().as_str_name().trim_start_matches("POSTING_KIND_").to_lowercase();
        write_row([&number.to_string(), person, area, &kind, amount, relation, &outside.to_string()])?;
    }
    Ok(())
}
