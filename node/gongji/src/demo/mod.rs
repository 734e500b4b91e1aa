//! `gongji demo`: a cluster of real nodes on this machine. It closes a month, tells a family's story,
//! kills the leader under load, and checks the history. Then it stays up for visitors.

mod load;
mod month;
mod narrator;
mod page;
mod replicas;
mod story;
mod sums;

use crate::bench::{self, mix};
use crate::cli_error::{CliError, Exit, from_testbed};
use crate::remote::connect::Nodes;
use crate::remote::statement::OpenMonth;
use crate::remote::{audit, statement, status, witnesses};
use crate::temp_dir::TempDir;
use anyhow::Result;
use client::proof::{Proof, ProofRefused, Proved, WitnessPolicy};
use client::v1::HandOverRequest;
use client::{Client, Keyring, Outcome};
use country::{Family, Plan, TrafficProfile, hospital, month_of};
use gateway::Gateway;
use indicatif::ProgressBar;
use month::LastMonth;
use narrator::Narrator;
use node::trust::issue::STORY_FOLDER;
use page::{KillRequest, StoryPage};
use provinces::{PROVINCES, Province, node_label};
use replicas::Replicas;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use testbed::checker;
use testbed::cluster::Cluster;
use testbed::entries::EntryStream;
use testbed::history::{History, Op};
use testbed::process;
use testbed::setup::{create_families, register};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

/// The provinces that take part, in this order. The two of the story come first.
const FIRST_PROVINCES: [u64; 10] = [32, 41, 11, 44, 65, 51, 61, 33, 31, 37];
/// The most nodes that vote, unless the user says otherwise.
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
/// The number of families of the load.
const COUPLES: usize = 400;
/// The first balance of each donor's account, and the first quota of each relation.
const CREDIT_FEN: u64 = 1_000 * 100;
const QUOTA_FEN: u64 = 400 * 100;
/// The code of the province whose statement is written.
const JIANGSU: u8 = 32;
/// The largest payment of the load, in fen.
const MAX_PAYMENT_FEN: u64 = 120 * 100;
/// The time for which a drill keeps the leader down.
const DRILL_DOWNTIME: Duration = Duration::from_secs(15);
/// The interval at which the demo looks for a drill.
const DRILL_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The arguments of the command.
#[derive(Debug, clap::Args)]
pub struct DemoArgs {
    /// Number of provinces, each with its node; Jiangsu and Henan are always among them
    #[arg(long, default_value_t = 5, value_parser = clap::value_parser!(u8).range(3..=32))]
    provinces: u8,
    /// Number of provinces that vote; the others are learners [default: all up to 5 provinces,
    /// else 7]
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

/// The provinces of the demo, those that vote in front.
fn choose_provinces(count: usize) -> Vec<Province> {
    let first = FIRST_PROVINCES.iter().filter_map(|code| provinces::province(*code));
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
        Some(dir) => TempDir::persistent(dir)?,
        None => TempDir::new("gongji-demo", &[std::env::temp_dir(), std::env::current_dir()?])?,
    };
    let mut narrator = Narrator::default();
    narrator.boxed(&[
        tr!("DEMO, not for production"),
        tr!("real nodes, real gRPC on loopback, real syncs; invented people"),
    ]);

    let provinces = choose_provinces(count);
    let started = Instant::now();
    let mut settings = bench::settings(scratch.path(), &provinces, voters)?;
    settings.flags.extend(SMALL_CACHE_FLAGS.iter().map(|flag| (*flag).to_owned()));
    let drill = scratch.path().join("drill");
    settings.flags.extend(["--drill".to_owned(), drill.display().to_string()]);
    let history = History::new();
    let last_month = LastMonth::begin(scratch.path(), &mut settings.flags, &history)?;
    let month = &last_month.name;
    let mut cluster = Cluster::start(settings).await.map_err(from_testbed)?;
    let formed = started.elapsed();

    let names: Vec<String> =
        provinces.iter().map(|province| format!("{} {}", province.code, province.zh)).collect();
    narrator.heading(&tr!("The cluster: {count} provinces, each with a process of its own", count));
    narrator.line(tr!("{} (the first {voters} vote)", names.join("  "), voters));
    narrator.line(tr!(
        "formed in {:.1} s, {} MiB resident, data in {}",
        formed.as_secs_f64(),
        resident_memory(&cluster) >> 20,
        scratch.path().display()
    ));

    narrator.heading(&tr!("Last month: the clocks of the nodes are set back to {month}", month));
    let client = cluster.client(0);
    let past_history = Some(&last_month.history);
    let areas: Vec<&str> = provinces.iter().map(|province| province.area).collect();
    register(&client, past_history, &areas).await.map_err(from_testbed)?;
    let plan =
        Plan { areas, families: COUPLES, credit: CREDIT_FEN, quota: QUOTA_FEN, account_ratio: 0.0, seed };
    let families = create_families(&client, past_history, &plan).await.map_err(from_testbed)?;
    let mix = mix::parse("settle=70,refund=20,set_quota=10").map_err(CliError::usage)?;
    let profile =
        TrafficProfile { mix, max_amount: MAX_PAYMENT_FEN, all_or_nothing_ratio: 0.2, unusual_ratio: 0.0 };
    last_month.pay(&cluster, &families, &profile, seed).await?;
    narrator.line(tr!("{COUPLES} families join and pay", COUPLES));
    last_month.announce_rules(&cluster).await?;
    last_month.close(&mut cluster, &history, &narrator).await?;

    narrator.heading(&tr!("A family's story (amounts in yuan)"));
    let story = story::tell(&story_client(&cluster)?, seed, &mut narrator).await?;

    narrator.heading(&tr!("A load, and the leader killed in the middle"));
    narrator.line(tr!(
        "{COUPLES} donors and as many relatives, over all provinces, pay, refund and raise quotas",
        COUPLES
    ));
    let killed = load::run(&mut cluster, &families, &profile, seed, &history, &narrator).await?;

    narrator.heading(&tr!("What is true now"));
    verify(&cluster, killed, &history, &mut narrator).await?;
    prove(&cluster, &story.payment, count, &mut narrator).await?;
    let workbook = statement_of_jiangsu(&cluster, month, &scratch.path().join("statement")).await?;
    narrator.line(tr!(
        "{} MiB resident; {:.1} s in all",
        resident_memory(&cluster) >> 20,
        started.elapsed().as_secs_f64()
    ));
    narrator.line(tr!(
        "replay: {} demo --provinces {count} --voters {voters} --seed {seed} --exit",
        program(),
        count,
        voters,
        seed
    ));

    let exit = verdict(&narrator);
    if !args.exit && exit == Exit::Done {
        move_leadership_away(&cluster).await;
        print_suggestions(&cluster, &families[0], &narrator);
        let gateway = if args.gateway { Some(open_gateway(&cluster, &narrator).await?) } else { None };
        let payments = load::keep_paying(cluster.client(0), &families, &profile, seed);

        let (kill_sender, kill_requests) = mpsc::channel(1);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let console = format!("http://{}/", cluster.nodes[0].console);
        print_console_links(&console, &story, month, &workbook, &narrator);
        narrator.heading(&tr!("Live the family's story yourself, with her phone and a hospital's counter:"));
        narrator.line(format!("http://{}/", listener.local_addr()?));

        let replicas = Replicas::of(&cluster, voters);
        let page = StoryPage { client: cluster.client(0), replicas, console, kill_requests: kill_sender }
            .serve(listener);
        let hospitals = async {
            if let Some((gateway, listener)) = gateway {
                gateway.serve(listener, std::future::pending()).await;
            }
        };
        tokio::join!(payments, run_drills(&mut cluster, &drill, kill_requests, &narrator), hospitals, page);
    }

    // Data that is kept gets a last checkpoint. The rest is killed.
    if args.dir.is_some() {
        for node_index in cluster.running() {
            cluster.terminate(node_index).await;
        }
    }
    Ok(exit)
}

/// A client that has a certificate for each job in the story, and takes the one that fits its caller.
fn story_client(cluster: &Cluster) -> Result<Client, CliError> {
    let Nodes { addresses, certs } = bench::nodes_of(cluster);
    let keyring = Keyring::open(certs.expect("the demo has certificates").join(STORY_FOLDER))?;
    Ok(Client::connect_lazy_with(&keyring, addresses)?)
}

/// Writes the statement of Jiangsu for a month, and returns its workbook. Fails unless the month is closed.
async fn statement_of_jiangsu(cluster: &Cluster, month: &str, folder: &Path) -> Result<PathBuf, CliError> {
    let month = node::wire::month_from_proto("month", month).expect("the demo's month is well-formed");
    let province = ledger::Province::new(JIANGSU).expect("JIANGSU is the code of a province");
    let (_, report) =
        statement::build(&bench::nodes_of(cluster), month, province, OpenMonth::Refuse, folder).await?;
    let workbook = report.files.iter().find(|file| file.name.ends_with(".xlsx"));
    Ok(folder.join(&workbook.expect("a statement has a workbook").name))
}

/// The resident memory of all nodes, in bytes.
fn resident_memory(cluster: &Cluster) -> u64 {
    bench::pids(cluster).into_iter().map(|process| process::memory(process).current).sum()
}

/// Runs the checkers on the history, and audits the ledger.
async fn verify(
    cluster: &Cluster,
    killed: usize,
    history: &History,
    narrator: &mut Narrator,
) -> Result<(), CliError> {
    let overview = bench::wait_for_convergence(&bench::nodes_of(cluster)).await?;
    narrator.line(status::render(&overview));
    let last_index = history.last_index();
    let is_caught_up = overview.nodes.iter().all(|node| node.applied_index >= last_index);
    let what = tr!("all {} nodes hold the same state, the killed one too", overview.nodes.len());
    narrator.check(
        &what,
        is_caught_up && overview.compared_index > 0 && overview.digests_equal,
        tr!("see the table"),
    );

    // Read from the node that was killed, which must have the whole journal again.
    let restarted = cluster.client_of(killed);
    let entries = EntryStream::read(&restarted, last_index).await.map_err(from_testbed)?.entries;
    let ops = history.ops();
    let refused = ops.iter().filter(|op| matches!(op.answers().last(), Some(Outcome::Refused(_)))).count();
    let acknowledged = ops.iter().filter(|op| op.answers().next().is_some()).count();
    let what = tr!(
        "each of the {acknowledged} acknowledged requests ({} done, {refused} refused) stands in the ledger exactly once, where its answer said",
        acknowledged,
        acknowledged - refused,
        refused
    );
    let mut violations = checker::stream_in_order("the killed node", &entries);
    violations.extend(checker::acknowledged_once(&ops, &entries));
    narrator.check(&what, violations.is_empty(), first_violation(&violations));
    let violations = checker::real_time(&ops, &[]);
    narrator.check(
        &tr!("no request stands behind one that was sent after its answer"),
        violations.is_empty(),
        first_violation(&violations),
    );
    let is_repeated = |op: &&Op| op.attempts.len() > 1 && op.answers().any(checker::is_repeated);
    narrator.line(tr!(
        "{} requests had been decided when their answer was lost: asked again, each got its first answer",
        ops.iter().filter(is_repeated).count()
    ));

    let nodes = Nodes { addresses: vec![cluster.address(killed)], ..bench::nodes_of(cluster) };
    let report = audit::audit_running(&nodes, &ProgressBar::hidden()).await?;
    sums::check_accounts(&restarted, &entries, last_index, narrator).await?;
    sums::check_obligations(&restarted, &entries, &report, narrator).await?;
    let checked: u64 = report.invariants.iter().map(|invariant| invariant.checked).sum();
    let what = tr!(
        "the ledger's own audit finds nothing wrong ({} invariants, {checked} things checked)",
        report.invariants.len(),
        checked
    );
    narrator.check(&what, report.findings.is_empty(), audit::render(&report));
    Ok(())
}

/// Checks the receipt of a payment with nothing but the public keys of the provinces.
async fn prove(
    cluster: &Cluster,
    payment: &str,
    count: usize,
    narrator: &mut Narrator,
) -> Result<(), CliError> {
    let witnesses = witnesses::policy(&bench::nodes_of(cluster)).await?;
    let position =
        payment.split_once('-').and_then(|(index, place)| Some((index.parse().ok()?, place.parse().ok()?)));
    let (index, place) = position.unwrap_or_default();
    let receipt = cluster.client(0).prove(index, place).await.map_err(CliError::from)?.to_string();
    let proved = verify_offline(&receipt, &witnesses);
    let signed = proved.as_ref().map_or(0, |proved| proved.quorum.signed.len());
    let what = tr!(
        "the receipt of his payment {payment} is proved offline: signed by {signed} of {count} provinces",
        payment,
        signed,
        count
    );
    let error = proved.err().map_or_else(String::new, |refused| refused.to_string());
    narrator.check(&what, signed > count / 2, error);
    Ok(())
}

/// Verifies a receipt without a node, from its text and that of the witnesses' policy alone.
fn verify_offline(receipt: &str, witnesses: &str) -> Result<Proved, ProofRefused> {
    receipt.parse::<Proof>()?.verify(&witnesses.parse::<WitnessPolicy>()?)
}

/// The first violation, for people.
fn first_violation(violations: &checker::Violations) -> &str {
    violations.first().map_or("", String::as_str)
}

fn verdict(narrator: &Narrator) -> Exit {
    match narrator.failed() {
        [] => {
            narrator.heading(&tr!("All {} checks held.", narrator.passed()));
            Exit::Done
        }
        failed => {
            narrator.heading(&tr!("{} checks did not hold:", failed.len()));
            for what in failed {
                narrator.line(format!("✗ {what}"));
            }
            Exit::Differs
        }
    }
}

/// Prints commands that a visitor can try.
fn print_suggestions(cluster: &Cluster, family: &Family, narrator: &Narrator) {
    let Nodes { addresses, certs } = bench::nodes_of(cluster);
    let program = program();
    narrator.heading(&tr!("It stays up until Ctrl-C. Open the console in a browser:"));
    narrator.line(format!("http://{}/", cluster.nodes[0].console));
    narrator.heading(&tr!("Or try:"));
    narrator.line(format!("export GONGJI_ADDR={}", addresses.join(",")));
    narrator.line(format!("export GONGJI_CERTS={}", certs.unwrap_or_default().display()));
    narrator.line(format!("{program} status"));
    let institution = hospital(family.area);
    let line = serde_json::json!({
        "request_id": client::RequestId::fresh().to_string(),
        "caller": {"institution": institution},
        "settle": {"beneficiary": family.beneficiary, "institution": institution, "amount": "12.30"},
    });
    narrator.line(format!("echo '{line}' | {program} submit"));
    narrator.line(format!("{program} query balances {}", family.donor));
    narrator.line(format!("{program} query obligations {}", month_of(node::platform::clock::time_of_day())));
}

/// Prints where the story and the closed month can be seen.
fn print_console_links(
    console: &str,
    story: &story::StoryIds,
    month: &str,
    workbook: &Path,
    narrator: &Narrator,
) {
    narrator.heading(&tr!("What became of the two above, in the console:"));
    narrator.line(format!("{console}#/payment/{}", story.payment));
    narrator.line(format!("{console}#/person/{}", story.daughter));
    narrator.heading(&tr!(
        "The closed month {month} in the console, and the statement of Jiangsu for a spreadsheet:",
        month
    ));
    narrator.line(format!("{console}#/months/{month}"));
    narrator.line(workbook.to_string_lossy());
}

/// Opens a sandbox for programs of hospitals, and prints a line that pays.
async fn open_gateway(cluster: &Cluster, narrator: &Narrator) -> Result<(Gateway, TcpListener)> {
    let settings = gateway::Settings::default();
    // Another gateway may have the usual port.
    let listener = match TcpListener::bind(settings.listen).await {
        Ok(listener) => listener,
        Err(_) => TcpListener::bind((settings.listen.ip(), 0)).await?,
    };
    let address = listener.local_addr()?;
    narrator.heading(&tr!(
        "It also speaks the national platform's interface (docs/gateway.md). A test person pays:"
    ));
    narrator.line(format!("curl -s http://{address}/fsi/api -d '{}'", gateway::example()));
    Ok((Gateway::new(cluster.client(0), &settings)?, listener))
}

/// Transfers the leadership away from the first node, because a drill kills the leader and the first
/// node's console is the one that is open.
async fn move_leadership_away(cluster: &Cluster) {
    if cluster.leader().await == Some(0) {
        // If this fails, the console is away for as long as the drill takes.
        cluster.stub(0).hand_over(HandOverRequest::default()).await.ok();
    }
}

/// Kills the leader whenever somebody asks for it in the console or on the story's page, and brings it back.
async fn run_drills(
    cluster: &mut Cluster,
    file: &Path,
    mut kill_requests: mpsc::Receiver<KillRequest>,
    narrator: &Narrator,
) {
    loop {
        let kill_request =
            tokio::time::timeout(DRILL_POLL_INTERVAL, kill_requests.recv()).await.ok().flatten();
        // A node creates this file when somebody starts a drill in its console.
        if kill_request.is_none() && std::fs::remove_file(file).is_err() {
            continue;
        }
        move_leadership_away(cluster).await;
        let Some(leader) = cluster.leader().await else { continue };
        let label = node_label(cluster.nodes[leader].id);
        cluster.kill(leader);
        if let Some(kill_request) = kill_request {
            // The visitor may have closed the page.
            kill_request.send(cluster.nodes[leader].id).ok();
        }
        narrator.line(tr!(
            "drill: {label} leads and is killed; it comes back in {} s",
            label,
            DRILL_DOWNTIME.as_secs()
        ));
        tokio::time::sleep(DRILL_DOWNTIME).await;
        if let Err(exit) = cluster.restart(leader).await {
            narrator.line(tr!("{label} does not start again: {exit}", label, exit));
        }
        // Requests that came meanwhile are dropped without a reply.
        while kill_requests.try_recv().is_ok() {}
    }
}

/// The command with which the user has started this program.
fn program() -> String {
    match std::env::args().next() {
        Some(name) if !name.is_empty() => name,
        _ => "gongji".into(),
    }
}
