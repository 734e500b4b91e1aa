//! `gongji bench`: transactions per second, latency and CPU, over the real API.

mod http;
pub mod mix;
mod report;
mod run;
mod schedule;

use crate::cli_error::{CliError, Exit, from_testbed};
use crate::connect::{Nodes, connect, host_and_port, status_error};
use crate::show::Output;
use crate::temp_dir::TempDir;
use anyhow::Result;
use client::Client;
use client::trust::Purpose;
use client::v1::{self, cluster_client::ClusterClient};
use program::i18n::is_chinese;
use proto::provinces::{PROVINCES, Province};
use run::{Measurement, Mode, Workload};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use testbed::cluster::{Cluster, ProxyAddresses, READY_TIMEOUT, Settings};
use testbed::delay::Relays;
use testbed::setup::{create_families, create_funded_families, hold_externally, register};
use workload::{Family, Kind, Plan, RequestMix, TrafficProfile};

/// The balance of each donor's account and of each quota, in fen. It is enough for hours of traffic.
const CREDIT_FEN: u64 = 10_000_000 * 100;
const QUOTA_FEN: u64 = 5_000_000 * 100;
/// The largest single payment, in fen.
const MAX_PAYMENT_FEN: u64 = 300 * 100;
/// Default concurrency for batches.
const DEFAULT_BATCH_CLIENTS: usize = 8;
/// Default concurrency for single transactions.
const DEFAULT_CLIENTS: usize = 256;
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// The longest time in which the nodes must agree at the end.
const CONVERGE_TIMEOUT: Duration = Duration::from_secs(30);

/// The arguments of the command.
#[derive(Debug, clap::Args)]
pub struct BenchArgs {
    /// Measure this running cluster; repeat it, or separate by commas. Its people and payments stay in the
    /// ledger: never measure a cluster in use
    #[arg(long = "addr", value_name = "HOST:PORT", value_delimiter = ',', conflicts_with = "local")]
    addresses: Vec<String>,
    /// The folder of your certificates, for --addr [default: ~/.config/gongji]
    #[arg(long, value_name = "DIR", env = "GONGJI_CERTS")]
    certs: Option<PathBuf>,
    /// Start the child processes without certificates, to measure what those cost
    #[arg(long, conflicts_with = "addresses")]
    insecure: bool,
    /// Measure so many child processes on this machine, with real syncs in a temporary directory
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=9))]
    local: u8,
    /// Hold back everything between two child processes for so many milliseconds, in each direction
    #[arg(long, value_name = "MS", conflicts_with = "addresses", value_parser = clap::value_parser!(u16).range(1..=200))]
    delay: Option<u16>,
    /// Share of each kind of transaction. Accounts are held externally, unless the mix has settle, refund or
    /// set_quota
    #[arg(long, default_value = mix::DEFAULT, value_parser = mix::parse)]
    mix: RequestMix,
    /// Callers at once [default: 256, with batches 8]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..))]
    clients: Option<u16>,
    /// Transactions per call
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=client::BATCH_MAX as i64))]
    batch: u16,
    /// Transactions a second, on a fixed schedule; the latency counts from the moment at which a call was due
    /// [default: as many as possible]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    rate: Option<u32>,
    /// Duration of the measurement
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=86_400))]
    seconds: u32,
    /// Duration of the warm-up
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = clap::value_parser!(u32).range(0..=3_600))]
    warm_up: u32,
    /// unary: a Submit per transaction; stream: the SDK's batching submitter; batch: SubmitBatch with --batch
    /// transactions; http: unary, and then the same by HTTP and JSON [default: stream, with --batch above 1
    /// batch]
    #[arg(long, value_enum)]
    mode: Option<Mode>,
    /// Donors, each with a beneficiary
    #[arg(long, default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    couples: u32,
    /// People and traffic follow from it [default: from the clock]
    #[arg(long)]
    seed: Option<u64>,
    /// Folder for the temporary directory [default: the current directory]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// A flag for the child processes, such as --node-flag=--raft-log-cache=16MiB; repeat it
    #[arg(long = "node-flag", value_name = "FLAG", allow_hyphen_values = true)]
    node_flags: Vec<String>,
    /// The format: table for people, json for programs
    #[arg(short, long, value_enum, default_value = "table")]
    output: Output,
}

impl BenchArgs {
    /// The number of concurrent callers.
    pub fn callers(&self) -> usize {
        let has_batches = self.batch > 1 || self.mode == Some(Mode::Batch);
        self.clients.map_or(if has_batches { DEFAULT_BATCH_CLIENTS } else { DEFAULT_CLIENTS }, usize::from)
    }
}

/// Runs the command.
pub async fn run(args: BenchArgs) -> Result<Exit> {
    unless_interrupted(measure(args)).await
}

/// Runs a command with child processes until it ends, or until Ctrl-C. The processes and their
/// directory are dropped with the future.
pub async fn unless_interrupted(command: impl Future<Output = Result<Exit>>) -> Result<Exit> {
    tokio::select! {
        result = command => result,
        _ = tokio::signal::ctrl_c() => {
            eprintln!("interrupted");
            Ok(Exit::Interrupted)
        }
    }
}

/// The settings of child processes that are nodes of these provinces.
pub fn settings(folder: &Path, provinces: &[Province], voters: usize) -> Result<Settings> {
    Ok(Settings {
        program: std::env::current_exe()?,
        folder: folder.to_path_buf(),
        nodes: provinces.iter().map(|province| province.code * 1_000_000 + 1).collect(),
        voters,
        // The errors of a child are quoted in this process's errors, so both use the same language.
        flags: ["--log-level", "warn", "--lang", if is_chinese() { "zh" } else { "en" }]
            .map(str::to_owned)
            .to_vec(),
        insecure: false,
        ready_timeout: READY_TIMEOUT,
    })
}

/// The connection arguments for a cluster's running nodes.
pub fn nodes_of(cluster: &Cluster) -> Nodes {
    let addresses = cluster.running().into_iter().map(|node_index| cluster.address(node_index)).collect();
    Nodes { addresses, certs: cluster.keyring().map(|keyring| keyring.folder().to_path_buf()) }
}

async fn measure(args: BenchArgs) -> Result<Exit> {
    let mode = match (args.mode, args.batch) {
        (Some(Mode::Unary | Mode::Stream | Mode::Http), 2..) => {
            return Err(CliError::usage(tr!("--batch is for --mode batch"))
                .next("gongji bench --mode batch --batch 100")
                .into());
        }
        (Some(mode), _) => mode,
        (None, 1) => Mode::Stream,
        (None, _) => Mode::Batch,
    };
    let clients = args.callers();
    let seed = args.seed.unwrap_or_else(|| uuid::Uuid::now_v7().as_u128() as u64);

    // Declared in this order: the children are dropped before their directory is removed.
    let scratch;
    let mut relays = Relays::default();
    let mut local = None;
    let mut nodes = Nodes { addresses: args.addresses, certs: args.certs };
    if nodes.addresses.is_empty() {
        let parent = match args.dir {
            Some(dir) => dir,
            None => std::env::current_dir()?,
        };
        scratch = TempDir::new("gongji-bench", &[parent])?;
        let folder = scratch.path().display();
        eprintln!("{}", tr!("starting {} nodes in {place}", args.local, folder));
        let count = usize::from(args.local);
        let mut settings = settings(scratch.path(), &PROVINCES[..count], count)?;
        settings.flags.extend(args.node_flags);
        settings.insecure = args.insecure;
        let delay = args.delay.map(|delay| Duration::from_millis(delay.into()));
        nodes = nodes_of(local.insert(start(settings, delay, &mut relays).await?));
    }

    let nodes = leader_first(nodes).await?;
    // The client uses the first address, which is the leader's, as long as that answers.
    let client = nodes.client()?.within(CALL_TIMEOUT);
    let plan = Plan {
        areas: PROVINCES.iter().map(|province| province.area).collect(),
        families: args.couples as usize,
        credit: CREDIT_FEN,
        quota: QUOTA_FEN,
        account_ratio: 0.0,
        seed,
    };
    // Keep fake persons and money out of production. A node that cannot answer has no key.
    if gateway::has_scheme_started(&client).await.unwrap_or(false) {
        return Err(CliError::usage(tr!(
            "the scheme has been started in this ledger, so it is not one for tests"
        ))
        .next(tr!("run the benchmark on a new cluster, without gongji scheme start"))
        .into());
    }
    let started = Instant::now();
    let families = populate(&client, &plan, &args.mix).await.map_err(from_testbed)?;
    let text =
        tr!("{} couples enrolled and bound in {:.1} s", plan.families, started.elapsed().as_secs_f64());
    eprintln!("{text}");

    let seconds = args.seconds;
    let warm_up = args.warm_up;
    eprintln!(
        "{}",
        tr!(
            "measuring {seconds} s after {warm_up} s of warm-up, {clients} callers",
            seconds,
            warm_up,
            clients
        )
    );

    let mut workload = Workload {
        mode: if mode == Mode::Http { Mode::Unary } else { mode },
        clients,
        batch: usize::from(args.batch),
        rate: args.rate,
        profile: TrafficProfile {
            mix: args.mix,
            max_amount: MAX_PAYMENT_FEN,
            all_or_nothing_ratio: 0.0,
            unusual_ratio: 0.0,
        },
        warm_up: Duration::from_secs(args.warm_up.into()),
        duration: Duration::from_secs(args.seconds.into()),
        seed,
        node_pids: local.iter().flat_map(pids).collect(),
    };
    let (grpc, exit) = measure_once(&client, &families, &workload, &nodes, args.output).await?;
    if mode == Mode::Http && exit == Exit::Done {
        workload.mode = mode;
        let (http, exit) = measure_once(&client, &families, &workload, &nodes, args.output).await?;
        eprintln!("{}", report::compare_http_with_grpc(&grpc, &http));
        return Ok(exit);
    }
    Ok(exit)
}

/// Opens the areas, and creates the families with the kind of accounts that the mix is for.
async fn populate(client: &Client, plan: &Plan, mix: &RequestMix) -> Result<Arc<[Family]>, testbed::Error> {
    if mix.0.iter().any(|(kind, _)| matches!(kind, Kind::Settle | Kind::Refund | Kind::SetQuota)) {
        register(client, None, &plan.areas).await?;
        return create_families(client, None, plan).await;
    }
    hold_externally(client, &plan.areas).await?;
    register(client, None, &plan.areas).await?;
    create_funded_families(client, plan).await
}

/// Starts a cluster. With a delay, its nodes reach one another through relays.
async fn start(settings: Settings, delay: Option<Duration>, relays: &mut Relays) -> Result<Cluster> {
    let mut cluster = Cluster::create(settings).map_err(from_testbed)?;
    cluster.start_all().await.map_err(from_testbed)?;
    if let Some(delay) = delay {
        for node in &mut cluster.nodes {
            let relay = relays.listen_for(node.peers.parse()?, delay).await?;
            node.proxy_addresses =
                Some(ProxyAddresses { peers: relay.to_string(), clients: node.clients.clone() });
        }
    }
    cluster.form().await.map_err(from_testbed)?;
    Ok(cluster)
}

async fn measure_once(
    client: &Client,
    families: &Arc<[Family]>,
    workload: &Workload,
    nodes: &Nodes,
    output: Output,
) -> Result<(Measurement, Exit)> {
    let measured = run::run(client, families, workload).await?;
    let status = wait_for_convergence(nodes).await?;
    match output {
        Output::Json => println!("{}", report::json(workload, &measured, &status)),
        Output::Table => println!("{}", report::table(workload, &measured, &status)),
    }
    let exit = exit_code(&measured, &status);
    Ok((measured, exit))
}

/// The process ids of the running nodes.
pub fn pids(cluster: &Cluster) -> Vec<u32> {
    cluster.running().into_iter().map(|node_index| cluster.pid(node_index)).collect()
}

fn exit_code(measured: &Measurement, status: &v1::StatusResponse) -> Exit {
    if status.compared_index == 0 || !status.digests_equal {
        Exit::Differs
    } else if measured.counts.unknown > 0 {
        Exit::Unknown
    } else if measured.counts.not_sent > 0 {
        Exit::Unreachable
    } else {
        Exit::Done
    }
}

/// Moves the leader's address to the front. A follower forwards each request, which would add a hop
/// to the measurement.
async fn leader_first(mut nodes: Nodes) -> Result<Nodes, CliError> {
    let reached = connect(&nodes, Purpose::Operate).await?;
    let response = ClusterClient::new(reached.channel).status(v1::StatusRequest::default()).await;
    let status = response.map_err(|status| status_error(&status, &reached.address, "status"))?.into_inner();
    let leader =
        status.nodes.iter().find(|node| node.node == status.leader).and_then(|node| node.member.clone());
    if let Some(leader) = leader {
        match nodes.addresses.iter().position(|address| host_and_port(address) == leader.api_address) {
            Some(index) => nodes.addresses.swap(0, index),
            None => {
                let address = &leader.api_address;
                let text = tr!(
                    "the leader, {address}, is not among the addresses: everything is passed on to it",
                    address
                );
                eprintln!("{text}");
            }
        }
    }
    Ok(nodes)
}

/// Waits until all nodes are at the same index, at most for [`CONVERGE_TIMEOUT`]. Returns their status.
pub async fn wait_for_convergence(nodes: &Nodes) -> Result<v1::StatusResponse, CliError> {
    let deadline = Instant::now() + CONVERGE_TIMEOUT;
    let reached = connect(nodes, Purpose::Operate).await?;
    let address = reached.address.as_str();
    let mut client = ClusterClient::new(reached.channel);
    loop {
        let response = client.status(v1::StatusRequest::default()).await;
        let status = response.map_err(|status| status_error(&status, address, "status"))?.into_inner();
        let is_converged = status.nodes.windows(2).all(|pair| pair[0].applied_index == pair[1].applied_index);
        if (is_converged && status.compared_index > 0) || Instant::now() > deadline {
            return Ok(status);
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}
