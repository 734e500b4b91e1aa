//! Starts consensus, and gives each background task and the services the parts that they use.

use super::recovery::Storage;
use super::{Node, Settings};
use crate::health::audit_log::AuditLog;
use crate::health::last_backup::BackupConfirmations;
use crate::health::start_progress::Phase;
use crate::listener::Sessions;
use crate::notary::Notary;
use crate::offline::held_dir::SharedDataDir;
use crate::offline::own_restore::LastRestoreCache;
use crate::peers::Peers;
use crate::propose::Proposer;
use crate::raft::Consensus;
use crate::read::Reads;
use crate::service::limits::Limits;
use crate::service::shared::{Counters, NodeContext, until_stop};
use crate::service::starting::StartingNode;
use crate::tasks::autopilot::Autopilot;
use crate::tasks::backfill::Backfill;
use crate::tasks::gossip::Gossip;
use crate::tasks::heads::TreeHeadTask;
use crate::tasks::progress::Health;
use crate::tasks::promise_check::PromiseCheck;
use crate::tasks::restrictions::RestrictionsRecorder;
use crate::tasks::scrub::ScrubTask;
use crate::tasks::survey::StatusSurveyor;
use crate::tasks::tick::Ticker;
use crate::tasks::warnings::Warnings;
use crate::tasks::{Tasks, audit_log, feed_index};
use crate::trust::sender_signature::SignatureVerifier;
use host::fatal::FatalSignal;
use host::fault::Fault;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;

/// Builds a running node from its storage. The node does not serve requests yet.
pub(super) async fn assemble_node(
    settings: Settings,
    storage: Storage,
    starting: &StartingNode,
    audit_log: Option<Arc<AuditLog>>,
) -> Result<Node, Fault> {
    let Storage { data_dir, state, log } = storage;
    let node = settings.node;
    let pool = starting.pool.clone();
    let last_log_index = log.last_index();

    let (applied_sender, applied) = watch::channel(0);
    let indexes = state.applied().index()..=last_log_index;
    starting.progress.enter(Phase::Replaying { indexes, applied: applied.clone() });
    let clock = settings.clock.clone();
    let consensus =
        Consensus::start(node, &settings.raft, log, state.clone(), pool.clone(), clock, applied_sender)
            .await
            // Consensus keeps only a fault's text, so a panic is read from the state.
            .map_err(|fault| {
                state
                    .fault()
                    .borrow()
                    .clone()
                    .filter(|fault| matches!(fault, Fault::Panicked { .. }))
                    .unwrap_or(fault)
            })?;
    consensus.removed.send_replace(data_dir.is_removed());
    if data_dir.is_copy() {
        consensus.require_vote_floor();
    }

    let seals =
        settings.keyring.as_ref().map(|keyring| SignatureVerifier::new(keyring, node, settings.seals_from));
    let seals = seals.map(Arc::new);
    let notary = Arc::new(Notary::start(node, state.clone(), seals.clone())?);

    let (stop, stopping) = watch::channel(false);
    let (promises_sender, promises_checked) = watch::channel(false);
    let fatal = FatalSignal::default();
    let proposer = Proposer::start(consensus.clone(), pool.clone(), state.clone(), &fatal);
    let reads = Reads::start(consensus.clone(), pool.clone(), applied.clone(), &fatal);
    let peers = Arc::new(Peers::new(consensus.clone(), pool.clone()));
    let data_dir = SharedDataDir::new(data_dir);
    let restore = Arc::new(LastRestoreCache::new(pool.clone()));
    let confirmed = Arc::new(BackupConfirmations::open(&settings.data_dir));

    let health = Arc::new(Health {
        consensus: consensus.clone(),
        state: state.clone(),
        pool: pool.clone(),
        peers: peers.clone(),
        reads: reads.clone(),
        applied: applied.clone(),
        promises_checked,
        snapshot_progress: Default::default(),
        surveys: Default::default(),
        progress: Default::default(),
    });
    let autopilot = Arc::new(Autopilot {
        consensus: consensus.clone(),
        peers: peers.clone(),
        health: health.clone(),
        audit_log: audit_log.clone(),
        status: Default::default(),
    });
    let heads = Arc::new(TreeHeadTask {
        consensus: consensus.clone(),
        pool: pool.clone(),
        peers: peers.clone(),
        notary: notary.clone(),
        applied: applied.clone(),
    });
    let backfill = Arc::new(Backfill {
        consensus: consensus.clone(),
        state: state.clone(),
        pool: pool.clone(),
        peers: peers.clone(),
        notary: notary.clone(),
        heads: heads.clone(),
        received_bytes: Default::default(),
    });
    let promise_check = Arc::new(PromiseCheck {
        consensus: consensus.clone(),
        peers: peers.clone(),
        data_dir: data_dir.clone(),
        recheck: Default::default(),
    });
    let restrictions = Arc::new(RestrictionsRecorder {
        consensus: consensus.clone(),
        state: state.clone(),
        pool: pool.clone(),
        proposer: proposer.clone(),
        seals: seals.clone(),
    });
    let scrub = Arc::new(ScrubTask {
        consensus: consensus.clone(),
        state: state.clone(),
        pool: pool.clone(),
        peers: peers.clone(),
        notary: notary.clone(),
        data_dir: data_dir.clone(),
        status: Default::default(),
    });
    let warnings = Arc::new(Warnings {
        consensus: consensus.clone(),
        state: state.clone(),
        pool: pool.clone(),
        proposer: proposer.clone(),
        notary: notary.clone(),
        data_dir: data_dir.clone(),
        confirmed: confirmed.clone(),
        scrub: scrub.clone(),
        autopilot: autopilot.clone(),
        audit_log: audit_log.clone(),
        overruled_peers: Default::default(),
    });
    let surveyor = Arc::new(StatusSurveyor {
        state: state.clone(),
        health: health.clone(),
        warnings: warnings.clone(),
        restore: restore.clone(),
    });
    let gossip = Gossip {
        consensus: consensus.clone(),
        state: state.clone(),
        pool: pool.clone(),
        peers: peers.clone(),
        applied: applied.clone(),
        confirmed: confirmed.clone(),
        audit_log: audit_log.clone(),
    };

    let has_sessions = settings.keyring.is_some() && settings.console.drill.is_none();
    let shared = Arc::new(NodeContext {
        consensus,
        state,
        proposer,
        reads,
        pool,
        peers,
        tasks: Tasks {
            autopilot,
            backfill,
            heads,
            health,
            promise_check,
            restrictions,
            scrub,
            surveyor,
            warnings,
        },
        limits: Limits::for_this_machine(),
        counters: Counters::default(),
        data_dir,
        applied,
        restore,
        confirmed,
        notary,
        seals,
        sessions: has_sessions.then(Sessions::default),
        audit_log,
        clock: settings.clock.clone(),
        commit: settings.commit,
        started: settings.clock.now(),
        addresses: starting.addresses,
        stopping,
        fatal,
    });

    start_tasks(&shared, &settings);
    spawn(&shared, "the replay", record_replayed_decisions(shared.clone(), last_log_index));
    let watchdog = watch_for_faults(shared.clone(), gossip, promises_sender, settings.raft.keep_entries);
    shared.fatal.spawn_critical("the watchdog", watchdog);
    let leadership = shared.consensus.clone().maintain_leadership(until_stop(shared.stopping.clone()));
    shared.fatal.spawn_critical("the succession", leadership);
    Ok(Node { shared, stop, servers: Vec::new() })
}

fn start_tasks(shared: &NodeContext, settings: &Settings) {
    let NodeContext { tasks, consensus, state, proposer, .. } = shared;
    // A restored node must require sender signatures before it serves its first client.
    tasks.restrictions.follow();
    spawn(shared, "the restrictions", tasks.restrictions.clone().run());
    if settings.tick_interval != Duration::MAX {
        let ticker =
            Ticker { consensus: consensus.clone(), state: state.clone(), proposer: proposer.clone() };
        spawn(shared, "the ticks", ticker.run(settings.tick_interval));
    }
    spawn(shared, "the progress", tasks.health.clone().run());
    spawn(shared, "the surveys", tasks.surveyor.clone().run());
    spawn(shared, "the autopilot", tasks.autopilot.clone().run());
    spawn(shared, "the backfill", tasks.backfill.clone().run());
    spawn(shared, "the notary", tasks.heads.clone().run());
    spawn(shared, "the index of feeds", feed_index::run(state.clone(), settings.state.feed_index_interval));
    spawn(shared, "the scrubber", tasks.scrub.clone().run(settings.state.scrub_interval));
    if let Some(audit_log) = &shared.audit_log {
        spawn(shared, "the signatures of the trail", audit_log::run(audit_log.clone(), shared.pool.clone()));
    }
}

/// Runs a task until the node stops. Its panic stops the node.
fn spawn(shared: &NodeContext, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
    let stop = until_stop(shared.stopping.clone());
    shared.fatal.spawn_critical(name, async move {
        tokio::select! {
            biased;
            () = stop => {}
            () = task => {}
        }
    });
}

/// Records the number of decisions after the replay at startup, so that the metrics do not count them twice.
async fn record_replayed_decisions(shared: Arc<NodeContext>, last_log_index: u64) {
    let mut applied = shared.applied.clone();
    if applied.wait_for(|applied| *applied >= last_log_index).await.is_ok() {
        shared.counters.replayed.get_or_init(|| shared.state.decisions());
    }
}

/// Reports a fault when consensus has stopped, the state is damaged, or this node differs from the others.
/// The comparison of clocks and log compaction run in the same task.
async fn watch_for_faults(
    shared: Arc<NodeContext>,
    gossip: Gossip,
    promises_checked: watch::Sender<bool>,
    keep_entries: u64,
) {
    let mut state = shared.state.fault();
    let damaged = async {
        match state.wait_for(Option::is_some).await {
            Ok(fault) => fault.clone(),
            Err(_) => None,
        }
    };
    let fault = tokio::select! {
        biased;
        () = until_stop(shared.stopping.clone()) => return,
        fault = shared.consensus.overruled() => Some(fault),
        fault = shared.consensus.failed() => Some(fault),
        fault = shared.tasks.promise_check.run(promises_checked) => Some(fault),
        fault = Arc::new(gossip).run() => Some(fault),
        fault = damaged => fault,
        never = shared.consensus.monitor_clocks() => match never {},
        never = shared.consensus.compact_log(keep_entries) => match never {},
        never = shared.tasks.promise_check.record_removal() => match never {},
    };
    shared.fatal.report(fault.unwrap_or_else(|| Fault::Stopped { reason: "the state is gone".into() }));
}
