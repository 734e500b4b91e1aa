//! `gongji demo`: a small model of the national system, on this machine.
//!
//! Each node is a process. The bridge, the gateway and the desks run inside this process, each with its own
//! certificate and port. Only a province's own systems are mocked: the `book`, the `platform` and the
//! `hospital`.
//!
//! The demo tells a family's `story`, kills the leader under `load`, runs its `checks`, and does a month's
//! `clearing`. Then it stays up for visitors of its `page`.

pub mod authority;
mod book;
mod checks;
mod clearing;
mod drill;
mod family;
mod hospital;
mod invitation;
mod jiangsu;
mod load;
pub mod local;
mod month;
mod narrator;
mod office;
mod page;
mod parties;
mod platform;
mod records;
mod replicas;
mod roles;
mod story;
mod sums;

use crate::bench::{self, mix};
use crate::cli_error::{CliError, Exit, from_testbed};
use crate::temp_dir::TempDir;
use anyhow::Result;
use month::LastMonth;
use narrator::Narrator;
use page::StoryPage;
use parties::Parties;
use proto::provinces::{PROVINCES, Province};
use std::path::PathBuf;
use testbed::history::History;
use tokio::sync::mpsc;
use workload::TrafficProfile;

/// The provinces that take part, in this order. The two of the story come first.
const FIRST_PROVINCES: [u64; 10] = [32, 41, 11, 44, 65, 51, 61, 33, 31, 37];
const DEFAULT_MAX_VOTERS: usize = 7;
/// Small caches, because all nodes share one machine.
const SMALL_CACHE_FLAGS: [&str; 12] = [
    "--raft-snapshot-entries",
    "20000",
    "--raft-keep-entries",
    "5000",
    "--raft-log-cache",
    "4MiB",
    "--raft-log-chunk",
    "8MiB",
    "--state-checkpoint-transactions",
    "20000",
    "--state-store-cache",
    "4MiB",
];
const MAX_PAYMENT_FEN: u64 = 120 * 100;

/// The arguments of the command.
#[derive(Debug, clap::Args)]
pub struct DemoArgs {
    /// Number of provinces, each with its node; Jiangsu and Henan are always among them
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u8).range(3..=32))]
    provinces: u8,
    /// Number of provinces that vote; the others are learners [default: all up to 5 provinces, else 7]
    #[arg(long, value_parser = clap::value_parser!(u8).range(3..=32))]
    voters: Option<u8>,
    /// Keep the nodes' data here, in a new or empty directory [default: a temporary one, removed at the end]
    #[arg(long)]
    dir: Option<PathBuf>,
    /// People and traffic follow from it [default: from the clock]
    #[arg(long)]
    seed: Option<u64>,
    /// End when everything is shown, instead of staying up
    #[arg(long)]
    exit: bool,
    /// Also play the national platform for programs of hospitals, with the demo's money
    #[arg(long, conflicts_with = "exit")]
    gateway: bool,
}

/// Runs the command.
pub async fn run(args: DemoArgs) -> Result<Exit> {
    bench::unless_interrupted(run_demo(args)).await
}

/// The provinces of the demo, voters first.
fn choose_provinces(count: usize) -> Vec<Province> {
    let first = FIRST_PROVINCES.iter().filter_map(|code| proto::provinces::province(*code));
    let others = PROVINCES.iter().copied().filter(|province| !FIRST_PROVINCES.contains(&province.code));
    first.chain(others).take(count).collect()
}

async fn run_demo(args: DemoArgs) -> Result<Exit> {
    let count = usize::from(args.provinces);
    let voters =
        args.voters.map_or(if count <= 5 { count } else { DEFAULT_MAX_VOTERS.min(count) }, usize::from);
    if voters > count {
        return Err(CliError::usage(tr!("{voters} of {count} provinces cannot vote", voters, count))
            .next("gongji demo --provinces 7 --voters 5")
            .into());
    }
    let seed = args.seed.unwrap_or_else(|| uuid::Uuid::now_v7().as_u128() as u64 % 1_000_000);
    let scratch = match &args.dir {
        Some(dir) => TempDir::persistent(&std::path::absolute(dir)?)?,
        None => TempDir::new("gongji-demo", &[std::env::temp_dir(), std::env::current_dir()?])?,
    };
    let mut narrator = Narrator::default();
    println!("{}", tr!("DEMO, not for production: real nodes and services, invented people and money."));
    println!(
        "{}",
        tr!(
            "Starting the nodes of {count} provinces, Jiangsu's book and bridge, Henan's gateway, and three desks.",
            count
        )
    );

    let provinces = choose_provinces(count);
    let mut settings = bench::settings(scratch.path(), &provinces, voters)?;
    settings.flags.extend(SMALL_CACHE_FLAGS.iter().map(|flag| (*flag).to_owned()));
    let drill_file = scratch.path().join("drill");
    settings.flags.extend(["--drill".to_owned(), drill_file.display().to_string()]);
    let history = History::new();
    let last_month = LastMonth::begin(scratch.path(), &mut settings.flags, &history)?;
    let mut cluster = roles::create_cluster(settings)?;
    cluster.start_all().await.map_err(from_testbed)?;
    cluster.form().await.map_err(from_testbed)?;
    let families = last_month.simulate(&mut cluster, &provinces, seed).await?;
    let parties = Parties::start(&cluster).await?;

    narrator.heading(&tr!("A daughter in Jiangsu helps her father in Henan"));
    let payment = story::tell(&parties, &mut narrator).await?;

    narrator.heading(&tr!("{} families pay at once, and the leader is killed", families.len()));
    let mix = mix::parse("settle=70,refund=20,set_quota=10").map_err(CliError::usage)?;
    let profile =
        TrafficProfile { mix, max_amount: MAX_PAYMENT_FEN, all_or_nothing_ratio: 0.2, unusual_ratio: 0.0 };
    let killed = load::run(&mut cluster, &families, &profile, seed, &history).await?;
    checks::verify(&cluster, killed, &history, &parties, &mut narrator).await?;
    checks::prove(&cluster, &payment, count, &mut narrator).await?;

    narrator.heading(&tr!("Clerks clear {month} at their desks", last_month.name));
    clearing::clear(&parties, &last_month.name, &mut narrator).await?;

    let exit = narrator.verdict();
    if exit != Exit::Done {
        narrator.line(tr!(
            "replay: {} demo --provinces {count} --voters {voters} --seed {seed} --exit",
            invitation::program(),
            count,
            voters,
            seed
        ));
    } else if !args.exit {
        drill::move_leadership_away(&cluster).await;
        let own_family = story::family_with_quota(&parties).await?;
        let (kill_sender, kill_requests) = mpsc::channel(1);
        let page = StoryPage::new(&cluster, parties, last_month.name, &own_family, kill_sender).await?;
        let links = page.links();
        invitation::print(&cluster, &own_family, &page.serve().await?, &links, &narrator);
        if args.gateway {
            invitation::open_sandbox(&cluster, &narrator).await?;
        }
        let payments = load::keep_paying(cluster.client(0), &families, &profile, seed);
        tokio::join!(payments, drill::run(&mut cluster, &drill_file, kill_requests, &narrator));
    }

    // Stop gracefully if the data is kept, to get a last checkpoint.
    if args.dir.is_some() {
        for node_index in cluster.running() {
            cluster.terminate(node_index).await;
        }
    }
    Ok(exit)
}
