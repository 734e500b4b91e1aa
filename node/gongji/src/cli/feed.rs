//! `gongji feed`: writes the events that concern the holder of a certificate, as JSON lines or csv.

mod file;

use super::export::line::{caller, format_stamp};
use super::interrupted;
use crate::cli_error::{CliError, Exit};
use crate::json;
use crate::remote::connect::{Nodes, connect};
use crate::remote::events::EventPages;
use crate::remote::scope::current_index;
use crate::show::RowFormat;
use crate::table::csv_line;
use anyhow::Result;
use client::trust::Purpose;
use client::{Caller, v1};
use file::{FeedFile, FeedSource};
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
    /// Append to this file, each event exactly once; FILE.cursor keeps the place at which the next run goes on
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
    let headings = if args.output == RowFormat::Csv { csv_line(&COLUMNS) } else { String::new() };
    let mut file = None;
    if let Some(path) = &args.out {
        let info =
            node.cluster().server_info(v1::ServerInfoRequest {}).await.map_err(node.call_error("feed"))?;
        let keys = node.keyring.as_ref().map(client::Keyring::keys);
        let reader =
            keys.iter().flat_map(|keys| &keys.pair(&Purpose::Read).names).map(ToString::to_string).collect();
        let source =
            FeedSource { cluster: info.into_inner().cluster, reader, csv: args.output == RowFormat::Csv };
        file = Some(FeedFile::open(path, source, args.from, &headings)?);
    }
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
            let lines: String = page.events.iter().map(|event| lines(event, args.output)).collect();
            match &mut file {
                Some(file) => file.append(&lines, page.next)?,
                None => print(&lines)?,
            }
            next = page.next;
            count = count + page.events.len();
            // The feed may come faster than it is written. Signals are heard here.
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

/// The line of an event, or its rows.
fn lines(event: &v1::FeedEvent, format: RowFormat) -> String {
    if format == RowFormat::Json {
        return format!("{}\n", json::without_defaults(event));
    }
    let at = event
        .at
        .and_then(|at| node::wire::stamp_from_proto("", &at).ok())
        .map(format_stamp)
        .unwrap_or_default();
    let caller = Caller::from_proto(event.caller.clone()).as_ref().map(caller).unwrap_or_default();
    let whole = event.event.as_ref().map(json::without_defaults).unwrap_or_default();
    let kind = whole.as_object().and_then(|whole| whole.iter().next());
    let (name, details) =
        kind.map(|(name, details)| (name.as_str(), details.to_string())).unwrap_or_default();
    let index = event.index.to_string();
    let row = |posting: [&str; 7]| {
        let head = [event.id.as_str(), &index, &at, &caller, name, &event.institution];
        csv_line(&[&head[..], &posting, &[details.as_str()]].concat())
    };
    if event.postings.is_empty() {
        return row([""; 7]);
    }
    let rows = event.postings.iter().enumerate().map(|(number, posting)| {
        let v1::Posting { person, area, amount, relation, outside, .. } = posting;
        let kind = posting.kind().as_str_name().trim_start_matches("POSTING_KIND_").to_lowercase();
        row([&number.to_string(), person, area, &kind, amount, relation, &outside.to_string()])
    });
    rows.collect()
}
