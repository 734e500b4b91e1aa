//! `gongji start`: runs a node.

mod restart;

use super::cluster;
use super::executor::block_on_node;
use crate::cli_error::{CliError, Exit, from_fault};
use crate::config::keys::{KEYS, Key};
use crate::config::{Config, Misspelling, OriginDisplay, misspelt_variables, render};
use crate::connect::certificates_error;
use crate::log_filter;
use crate::show;
use anyhow::Result;
use clap::{Arg, ArgMatches, Command};
use client::Keyring;
use node::console::ConsoleSettings;
use node::health::start_progress::StartProgress;
use node::host::clock::Clock;
use node::offline::data_dir::ExpectedDirState;
use node::raft::Member;
use node::{Node, Settings};
use program::i18n::chinese;
use program::{log, require_own_disk};
use proto::provinces::NODE_IDS_PER_PROVINCE;
use restart::Restart;
use rustix::fs::Mode;
use rustix::process::umask;
use sd_notify::NotifyState::{ExtendTimeoutUsec, Ready, Status};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::{Duration, Instant};
use tokio::io::AsyncReadExt;
use tokio::signal::unix::{SignalKind, signal};

/// The longest wait to catch up before notifying systemd, since a node must also start while the others are
/// down.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);
/// The interval for reporting startup progress to systemd.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// Each progress report extends systemd's start timeout by this much.
const START_TIMEOUT_EXTENSION: Duration = Duration::from_secs(600);
/// The interval at which the file of `--clock-ahead` is read.
const CLOCK_OFFSET_POLL_INTERVAL: Duration = Duration::from_millis(50);
/// The bit of SIGHUP in the kernel's masks of signals.
const SIGHUP_BIT: u64 = 1;

#[derive(Debug, clap::Args)]
pub struct StartArgs {
    /// The settings file (TOML); see node.example.toml
    #[arg(long, value_name = "FILE", env = "GONGJI_CONFIG")]
    pub config: Option<PathBuf>,
    #[command(flatten)]
    pub flags: Flags,
    /// Create the data directory of a new node. Leave this out of later starts
    #[arg(long)]
    new: bool,
    /// Accept a data directory that was copied after the node's last stop. An older copy can lose payments
    #[arg(long)]
    copied: bool,
    /// Let anybody do everything, without certificates. For tests: the node listens on this machine only
    #[arg(long)]
    insecure: bool,
    /// The new addresses of another member, if all members have moved at the same time; repeat it
    /// for each. Then run `gongji cluster move`, and leave this out of later starts
    #[arg(long = "moved", value_name = "NODE=PEER_ADDR,API_ADDR", value_parser = cluster::member)]
    moved: Vec<proto::v1::Member>,
    /// Serve the console's page from this folder, while you change it
    #[arg(long, value_name = "DIR")]
    console_files: Option<PathBuf>,
    /// For `gongji demo`: create this file when somebody asks for a drill. Opens the console to
    /// everybody on this machine
    #[arg(long, hide = true, value_name = "FILE")]
    drill: Option<PathBuf>,
    /// Stop when stdin ends, because the program that started this one is gone
    #[arg(long, hide = true)]
    stop_with_stdin: bool,
    /// For tests: a file with this clock's lead in milliseconds, which is read again and again
    #[arg(long, hide = true, value_name = "FILE")]
    clock_ahead: Option<PathBuf>,
}

/// Settings from flags. Every setting has a flag.
#[derive(Clone, Debug, Default)]
pub struct Flags(pub Vec<(&'static str, String)>);

/// The names of the flags, in the order of [`KEYS`].
static FLAGS: LazyLock<Vec<String>> = LazyLock::new(|| KEYS.iter().map(Key::flag).collect());

fn help(key: &Key) -> String {
    let help = chinese(key.help).unwrap_or(key.help);
    match key.default {
        Some(default) => tr!("{help} [default: {default}] [env: {}]", help, default, key.variable()),
        None => tr!("{help} [env: {}]", help, key.variable()),
    }
}

impl clap::FromArgMatches for Flags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Flags, clap::Error> {
        let mut flags = Vec::new();
        for (key, flag) in KEYS.iter().zip(FLAGS.iter()) {
            if let Some(text) = matches.get_one::<String>(flag) {
                flags.push((key.name, text.clone()));
            }
        }
        Ok(Flags(flags))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Flags::from_arg_matches(matches)?;
        Ok(())
    }
}

impl clap::Args for Flags {
    fn augment_args(mut command: Command) -> Command {
        for (key, flag) in KEYS.iter().zip(FLAGS.iter().map(String::as_str)) {
            command =
                command.arg(Arg::new(flag).long(flag).value_name(key.kind.placeholder()).help(help(key)));
        }
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        Flags::augment_args(command)
    }
}

impl StartArgs {
    /// Combines the flags with the other sources of settings.
    pub fn gather(&self) -> Result<Config, CliError> {
        let variables = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
        for Misspelling { name, right } in misspelt_variables(variables) {
            show::warning(tr!("{name} is not a setting and is ignored; did you mean {right}?", name, right));
        }
        Config::gather(&self.flags.0, |name| std::env::var(name).ok(), self.config.as_deref())
    }
}

pub fn run(args: StartArgs) -> Result<Exit> {
    // Only the node's user may read its files.
    umask(Mode::RWXG | Mode::RWXO);
    // The log starts first, so that the reader of stderr can never block the node.
    log::start_with_observer(node::health::process::record_log);
    let config = args.gather()?;

    let expected = match (args.copied, args.new) {
        (true, _) => ExpectedDirState::Copied,
        (false, true) => ExpectedDirState::New,
        (false, false) => ExpectedDirState::Existing,
    };
    let moved = args.moved.into_iter().map(|member| {
        let peer = member.peer_address;
        let api = member.api_address;
        (member.node, Member { peer, api, ..Member::default() })
    });
    let settings = settings(&config)?;
    require_own_disk(&settings.data_dir)?;
    crate::config::memory::tune_allocator(settings.state.memory_bytes);
    let keyring = if args.insecure { None } else { Some(keyring(&config)?) };
    let console = ConsoleSettings { files: args.console_files, drill: args.drill, ..settings.console };
    let settings = Settings { expected, moved: moved.collect(), keyring, console, ..settings };

    log::init(log_filter::parse(config.text("log.level"))?, config.log_format());
    node::health::process::record_settings(render(&config, OriginDisplay::Shown));
    let version = env!("CARGO_PKG_VERSION");
    let rule_level = ledger::level::LATEST;
    tracing::info!(%version, commit = %settings.commit, rule_level, node = settings.node, "gongji starts");
    block_on_node(serve(settings, args.stop_with_stdin, args.clock_ahead))
}

/// Shortens an interval by up to a quarter, differently for each node, so that nodes do not write at the same
/// time.
fn staggered_interval(interval: u64, node: u64) -> u64 {
    // Fibonacci hashing spreads neighbouring ids.
    let phase = node.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 56;
    interval - interval / 1_024 * phase
}

/// Converts the settings for the node.
pub fn settings(config: &Config) -> Result<Settings, CliError> {
    let node = config.node()?;
    Ok(Settings {
        node,
        data_dir: PathBuf::from(config.required("data_dir")?),
        listen_peer: config.text("listen.peer").into(),
        listen_api: config.text("listen.api").into(),
        console: ConsoleSettings {
            listen: config.text("listen.console").into(),
            ..ConsoleSettings::default()
        },
        raft: node::raft::consensus::RaftSettings {
            heartbeat: config.duration("raft.heartbeat"),
            election: config.election(),
            snapshot_entries: staggered_interval(config.count("raft.snapshot_entries"), node),
            keep_entries: config.count("raft.keep_entries"),
        },
        log: node::raft::log::LogSettings {
            cache_bytes: saturating_usize(config.size("raft.log_cache")),
            chunk_bytes: saturating_usize(config.size("raft.log_chunk")),
        },
        state: node::state::StateSettings {
            store_cache_bytes: config.size("state.store_cache"),
            memory_bytes: config.optional_size("state.memory").map(saturating_usize),
            checkpoint_transactions: staggered_interval(config.count("state.checkpoint_transactions"), node),
            journal_keep_bytes: config.optional_size("state.journal_keep"),
            snapshots_kept: saturating_usize(config.count("state.snapshots_kept")),
            scrub_interval: config.duration("state.scrub"),
            ..node::state::StateSettings::default()
        },
        clock: Clock::default(),
        tick_interval: node::server::TICK_INTERVAL,
        expected: ExpectedDirState::Existing,
        moved: Vec::new(),
        keyring: None,
        commit: crate::version::COMMIT,
        seals_from: config.optional_count("seals.from"),
    })
}

fn keyring(config: &Config) -> Result<Keyring, CliError> {
    let folder = Path::new(config.text("certs"));
    Keyring::open_despite_bad_lists(folder).map_err(|cause| {
        // systemd does not restart the node after a certificate error, so a disk error must get a different
        // exit code.
        let reads = std::fs::read_dir(folder).into_iter().flatten().map(|entry| std::fs::read(entry?.path()));
        if reads.filter_map(Result::err).any(|error| node::host::is_disk_error(&error)) {
            return CliError::new(Exit::InputOutput, cause.to_string());
        }
        let error = certificates_error(&cause).because(tr!(
            "every connection needs certificates, so that only members of the ledger can connect"
        ));
        if folder.join("node.crt").exists() {
            return error;
        }
        let node = config.node().unwrap_or_default();
        error.next(tr!("gongji cert request node/{node}; or --insecure, for tests on this machine", node))
    })
}

/// Converts a size or a count to `usize`, and saturates if this machine cannot address so much.
fn saturating_usize(number: u64) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

/// Runs the node until a signal stops it, or until it fails.
async fn serve(
    mut settings: Settings,
    stop_with_stdin: bool,
    clock_offset_file: Option<PathBuf>,
) -> Result<Exit> {
    let restart = Restart::of_this_process(&mut settings);
    if let Some(file) = clock_offset_file {
        tokio::spawn(follow_clock_offset(settings.clock.clone(), file));
    }
    // The signals are handled before the node listens, because another program may stop it as soon
    // as it does.
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut hang_up = if ignores_hang_up() { None } else { Some(signal(SignalKind::hangup())?) };
    let mut signalled = std::pin::pin!(async {
        tokio::select! {
            _ = terminate.recv() => "SIGTERM",
            _ = interrupt.recv() => "SIGINT",
            Some(_) = async { hang_up.as_mut()?.recv().await } => "SIGHUP",
        }
    });

    let data_dir = settings.data_dir.clone();
    let insecure = if settings.keyring.is_none() { " INSECURE" } else { "" };
    let progress = StartProgress::default();
    let node = tokio::select! {
        biased;
        started = Node::start_with_progress(settings, progress.clone()) => started.map_err(|fault| from_fault(restart.restart_if_corrupt(fault, None)))?,
        never = report_progress(&progress) => match never {},
        why = &mut signalled => {
            // Building indexes can take hours. As after a crash, the next start repeats the unfinished work.
            tracing::info!(why, "stopped before the node was ready");
            return Ok(Exit::Done);
        }
    };
    restart.report(&node);

    let province =
        proto::provinces::province(node.id() / NODE_IDS_PER_PROVINCE).map_or("", |province| province.zh);
    // This line tells people and scripts that the node listens.
    let ready = format!(
        "ready node={} province={province} peers={} clients={} console={} data={}{insecure}",
        node.id(),
        node.peer_address(),
        node.api_address(),
        node.console_address(),
        data_dir.display()
    );
    // Print from a separate thread and ignore errors, so that a blocked stdout cannot stall the node.
    std::thread::spawn(move || writeln!(std::io::stdout(), "{ready}"));

    let why = tokio::select! {
        why = signalled => why,
        () = stdin_ends(), if stop_with_stdin => "the end of stdin",
        never = notify_ready(&node) => match never {},
        fault = node.failed() => {
            // The node must write nothing more, because its data may be wrong.
            let addresses = [node.peer_address(), node.api_address(), node.console_address()];
            node.kill().await;
            return Err(from_fault(restart.restart_if_corrupt(fault, Some(addresses))).into());
        }
    };
    tracing::info!(why, "stopping");
    node.shutdown().await;
    tracing::info!("stopped");
    Ok(Exit::Done)
}

/// Tells systemd what a starting node does, and that it needs more time. Without systemd, nothing is sent.
async fn report_progress(progress: &StartProgress) -> std::convert::Infallible {
    let mut reported = String::new();
    let mut reported_at = Instant::now();
    loop {
        let status = progress.describe().to_string();
        if status != reported || reported_at.elapsed() > START_TIMEOUT_EXTENSION / 10 {
            // Keep starting even if systemd cannot be notified.
            sd_notify::notify(&[
                Status(&status),
                ExtendTimeoutUsec(START_TIMEOUT_EXTENSION.as_micros() as u32),
            ])
            .ok();
            reported = status;
            reported_at = Instant::now();
        }
        tokio::time::sleep(PROGRESS_INTERVAL).await;
    }
}

/// Tells systemd that the node is ready once it has caught up with its cluster, which makes rolling restarts
/// with `systemctl restart` safe. Without systemd, nothing is sent.
async fn notify_ready(node: &Node) -> std::convert::Infallible {
    // Keep running even if systemd cannot be notified.
    sd_notify::notify(&[Status("catching up with the cluster")]).ok();
    tokio::time::timeout(CATCH_UP_TIMEOUT, node.caught_up()).await.ok();
    sd_notify::notify(&[Ready, Status("")]).ok();
    std::future::pending().await
}

/// True if this process should survive its terminal, as with `nohup`.
fn ignores_hang_up() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored
        .and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask & SIGHUP_BIT != 0)
}

/// Keeps the clock's offset at the number of milliseconds in a file.
async fn follow_clock_offset(clock: Clock, file: PathBuf) {
    loop {
        if let Ok(text) = tokio::fs::read_to_string(&file).await
            && let Ok(ms) = text.trim().parse()
        {
            clock.set_offset_ms(ms);
        }
        tokio::time::sleep(CLOCK_OFFSET_POLL_INTERVAL).await;
    }
}

async fn stdin_ends() {
    let mut stdin = tokio::io::stdin();
    let mut bytes = [0_u8; 64];
    while matches!(stdin.read(&mut bytes).await, Ok(read) if read > 0) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_defaults_of_the_table_are_those_of_the_node() {
        let flags = [("province", "32".to_owned()), ("data_dir", "/d".to_owned())];
        let config = Config::gather(&flags, |_| None, None).expect("good settings");
        let settings = settings(&config).expect("good settings");
        assert_eq!((settings.node, settings.listen_api.as_str()), (32_000_001, "0.0.0.0:7701"));
        let mut usual = node::state::StateSettings::default();
        usual.checkpoint_transactions = staggered_interval(usual.checkpoint_transactions, settings.node);
        let machine = std::fs::read_to_string("/proc/meminfo").expect("Linux");
        let kib = machine.split_whitespace().nth(1).and_then(|total| total.parse::<usize>().ok());
        let limit = settings.state.memory_bytes.expect("the memory has a limit");
        assert!((1..=kib.expect("MemTotal") * 1024 / 2).contains(&limit), "{limit}");
        usual.memory_bytes = Some(limit);
        assert_eq!(format!("{:?}", settings.state), format!("{usual:?}"));
        assert!(
            staggered_interval(1_000_000, 32_000_001).abs_diff(staggered_interval(1_000_000, 32_000_002))
                > 10_000
        );
    }
}
