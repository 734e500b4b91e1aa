//! Repairs the log of a starting node with the entries of its peers.
//!
//! The new log must have every entry that was committed with this node's acknowledgement, or still can be.
//! Four logs are certain to have them, and the node takes the first one that it can reconstruct:
//!
//! 1. Its own log, if the end is undamaged.
//! 2. The log of a leader that a quorum has just confirmed.
//! 3. The log of the leader that this node has last voted for, if that leader still runs.
//! 4. The most advanced log that the voters can assemble, once all have answered. It must reach every entry
//!    that any of them is known to have synced. `memberships` decides who counts as a voter.
//!
//! "Repair" in `docs/internals/consensus.md` explains why this is safe. `peers` makes the calls.

mod peers;

use super::log::chain::{Conflict, ReconstructedLog};
use super::log::salvage::{IntactRun, NewLog, SalvagedLog};
use super::memberships::Memberships;
use super::transport::ConnectionPool;
use super::types::{Member, NodeId};
use crate::health::start_progress::{Phase, StartProgress};
use host::fault::Fault;
use peers::{DescribeLogError, FetchedEntries, PeerLog};
use state::{Applied, LogId};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How long to wait for unresponsive peers. After that, the node purges the missing entries if it has applied
/// them, or else asks for a snapshot.
const PEER_WAIT_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of one round of asking the peers.
pub(crate) enum RoundOutcome {
    /// This log replaces the damaged one.
    Complete(NewLog),
    /// A later round may succeed.
    Waiting,
    /// The peers have purged a lost entry, or their version cannot serve entries. A snapshot replaces the log
    /// up to its last run of intact entries.
    NeedsSnapshot,
    /// The peers have purged a lost entry, and there is no leader to confirm a snapshot that replaces the
    /// log. The log stays unchanged until the state has reached this index.
    NeedsState { index: u64 },
    /// The node has no peer, or is no member of the cluster.
    Alone,
}

enum FillOutcome {
    Complete(NewLog),
    /// None of the peers that were asked could supply a missing entry.
    Lacking {
        silent: BTreeSet<NodeId>,
    },
    /// A peer has purged its log up to this index, including an entry that this node lacks.
    Purged {
        index: u64,
    },
    Conflict(Conflict),
}

/// A repair in progress.
pub(crate) struct LogRepair<'a> {
    pool: &'a ConnectionPool,
    progress: &'a StartProgress,
    log: Arc<SalvagedLog>,
    /// The last entry in the state.
    applied: Option<LogId>,
    peers: BTreeMap<NodeId, Member>,
    /// All memberships that this node or a peer has reported.
    memberships: Memberships,
    borrowed: Vec<IntactRun>,
    /// The peers' logs in the current survey, which is complete once all voters have answered.
    survey: BTreeMap<NodeId, PeerLog>,
    /// The answers of the last complete survey.
    earlier_survey: Option<BTreeMap<NodeId, PeerLog>>,
    started: Instant,
}

impl<'a> LogRepair<'a> {
    /// Begins a repair. `applied` is none if the state is damaged, too.
    pub fn new(
        log: Arc<SalvagedLog>,
        applied: Option<&Applied>,
        peers: BTreeMap<NodeId, Member>,
        pool: &'a ConnectionPool,
        progress: &'a StartProgress,
    ) -> LogRepair<'a> {
        let memberships = log.memberships_with(applied.map_or(&[], |applied| &applied.membership));
        let mut repair = LogRepair {
            pool,
            progress,
            log,
            applied: applied.and_then(|applied| applied.log),
            peers,
            memberships: Memberships::default(),
            borrowed: Vec::new(),
            survey: BTreeMap::new(),
            earlier_survey: None,
            started: Instant::now(),
        };
        repair.learn_memberships(&memberships);
        repair
    }

    /// The other members, as far as they are known by now.
    pub fn peers(&self) -> &BTreeMap<NodeId, Member> {
        &self.peers
    }

    fn learn_memberships(&mut self, memberships: &Memberships) {
        self.memberships.merge(memberships);
        self.peers.extend(self.memberships.members());
        self.peers.remove(&self.pool.node());
    }

    /// Asks the peers once. Fails if the leader's log lacks an entry that this node knows to be committed.
    pub async fn round(&mut self) -> Result<RoundOutcome, Fault> {
        let mut answers = BTreeMap::new();
        for (node, answer) in peers::describe_logs(self.pool, &self.peers).await {
            match answer {
                Ok(log) => {
                    self.learn_memberships(&log.memberships);
                    answers.insert(node, log);
                }
                Err(DescribeLogError::Removed) => return Ok(RoundOutcome::Alone),
                Err(DescribeLogError::Silent) => {}
            }
        }

        let has_leader = answers.values().any(|log| log.leads);
        Ok(match self.choose_log(answers).await? {
            RoundOutcome::Waiting if self.peers.is_empty() => RoundOutcome::Alone,
            // A leader keeps purging, so the entries after an older snapshot may be gone by the time the
            // snapshot arrives.
            RoundOutcome::NeedsState { .. } if has_leader => RoundOutcome::NeedsSnapshot,
            round => round,
        })
    }

    async fn choose_log(&mut self, answers: BTreeMap<NodeId, PeerLog>) -> Result<RoundOutcome, Fault> {
        let lenders: BTreeSet<NodeId> = answers.keys().copied().collect();
        if self.log.required_applied_index().is_some() {
            match self.fill_gaps(self.log.last().max(self.applied), &lenders).await? {
                FillOutcome::Complete(log) => return Ok(RoundOutcome::Complete(log)),
                FillOutcome::Purged { index } => return Ok(RoundOutcome::NeedsState { index }),
                // The lost entry may be uncommitted, so the peers may have truncated it or never received it.
                FillOutcome::Lacking { .. } | FillOutcome::Conflict(_) => {}
            }
        }

        let leaders = answers.values().filter(|log| log.leads);
        if let Some(last) = leaders.flat_map(|log| &log.ends).max() {
            return match self.fill_gaps(Some(*last), &lenders).await? {
                FillOutcome::Complete(log) => Ok(RoundOutcome::Complete(log)),
                FillOutcome::Purged { index } => Ok(RoundOutcome::NeedsState { index }),
                FillOutcome::Lacking { .. } => Ok(RoundOutcome::Waiting),
                FillOutcome::Conflict(Conflict { index }) => {
                    self.pool.report_overruled(&self.peers, index).await;
                    Err(Fault::Overruled { index })
                }
            };
        }

        // This leader may have been deposed, so a state that came from a peer can be ahead of its log.
        let mut elected =
            answers.values().filter(|log| log.is_elected).flat_map(|log| log.ends.last().copied());
        if let Some(last) = elected.find(|last| self.log.has_voted_for_leader_of(*last))
            && Some(last) >= self.applied
            && let FillOutcome::Complete(log) = self.fill_gaps(Some(last), &lenders).await?
        {
            return Ok(RoundOutcome::Complete(log));
        }

        self.survey.extend(answers);
        self.take_most_advanced_log().await
    }

    /// Reconstructs the most advanced log among the voters, after querying them all twice. The first survey
    /// finds each leader that can still count an acknowledgement of this node. The second finds what earlier
    /// leaders have committed until then.
    async fn take_most_advanced_log(&mut self) -> Result<RoundOutcome, Fault> {
        let voters = self.memberships.witnesses(self.pool.node());
        let silent: Vec<NodeId> =
            voters.iter().copied().filter(|voter| !self.survey.contains_key(voter)).collect();
        if voters.is_empty() || !silent.is_empty() {
            self.progress.enter(Phase::AwaitingVoters(silent));
            return Ok(RoundOutcome::Waiting);
        }
        let survey = std::mem::take(&mut self.survey);
        // The second survey may have found further voters.
        let has_all =
            |earlier: &BTreeMap<NodeId, PeerLog>| voters.iter().all(|voter| earlier.contains_key(voter));
        let Some(earlier) = self.earlier_survey.replace(survey.clone()).filter(has_all) else {
            return Ok(RoundOutcome::Waiting);
        };

        let durable = survey.values().chain(earlier.values()).filter_map(|log| log.durable).max();
        let durable = durable.max(self.log.durable()).max(self.applied);
        let own_ends = self.log.runs().filter_map(IntactRun::last);
        let ends: BTreeSet<LogId> =
            survey.values().flat_map(|log| log.ends.clone()).chain(own_ends).chain(durable).collect();
        let lenders = survey.keys().copied().collect();
        for last in ends.into_iter().rev().take_while(|last| Some(*last) >= durable) {
            match self.fill_gaps(Some(last), &lenders).await? {
                FillOutcome::Complete(log) => return Ok(RoundOutcome::Complete(log)),
                FillOutcome::Purged { index } => return Ok(RoundOutcome::NeedsState { index }),
                FillOutcome::Lacking { silent } if !silent.is_disjoint(&voters) => {
                    return Ok(RoundOutcome::Waiting);
                }
                FillOutcome::Lacking { .. } | FillOutcome::Conflict(_) => {}
            }
        }
        self.progress.enter(Phase::EntriesLost { upto: durable.map_or(0, |id| id.index) });
        Ok(RoundOutcome::Waiting)
    }

    /// Fills the gaps of the log that ends in `last`, from the last gap to the first.
    async fn fill_gaps(
        &mut self,
        last: Option<LogId>,
        lenders: &BTreeSet<NodeId>,
    ) -> Result<FillOutcome, Fault> {
        let committed: Vec<LogId> = self.log.committed_ids().chain(self.applied).collect();
        let mut chain = match ReconstructedLog::new(last, &committed, self.log.purged) {
            Ok(chain) => chain,
            Err(conflict) => return Ok(FillOutcome::Conflict(conflict)),
        };
        let mut failures = FetchFailures::default();
        let mut asked = BTreeSet::new();
        loop {
            match chain.extend(self.log.runs().chain(&self.borrowed)) {
                Ok(true) => asked.clear(),
                Ok(false) => {}
                Err(conflict) => return Ok(FillOutcome::Conflict(conflict)),
            }
            let Some(hole) = chain.last_hole() else { return Ok(FillOutcome::Complete(chain.into_log())) };
            let mut unasked =
                lenders.iter().filter(|node| !asked.contains(*node) && !failures.silent.contains(*node));
            let Some(&node) = unasked.next() else {
                return Ok(self.handle_unfilled_gap(chain, *hole.end(), lenders, failures));
            };
            asked.insert(node);
            self.progress.enter(Phase::FetchingEntries { missing: chain.missing_count() });
            self.borrow(node, hole, &mut failures).await?;
        }
    }

    /// Fetches the entries of a gap from a peer, plus the following entry, which shows that they belong to
    /// the same log.
    async fn borrow(
        &mut self,
        node: NodeId,
        hole: RangeInclusive<u64>,
        failures: &mut FetchFailures,
    ) -> Result<(), Fault> {
        let wanted = *hole.start()..=hole.end().saturating_add(1);
        let Some(FetchedEntries { runs, purged }) =
            peers::borrow(self.pool, node, &self.peers[&node], wanted).await
        else {
            failures.silent.insert(node);
            return Ok(());
        };
        // A peer that has purged a needed entry cannot help.
        if let Some(purged) =
            purged.filter(|purged| purged.index >= self.first_unapplied().max(*hole.start()))
        {
            failures.purged = Some(purged.index);
            return Ok(());
        }
        for run in runs {
            // A repair that takes several rounds receives the same entries in each.
            if self.borrowed.iter().any(|known| run.is_same_as(known)) {
                continue;
            }
            let log = self.log.clone();
            self.borrowed
                .push(host::blocking(move || log.store_fetched_entries(run.previous, run.entries)).await??);
        }
        Ok(())
    }

    fn may_wait_for_peers(&self) -> bool {
        self.started.elapsed() < PEER_WAIT_TIMEOUT
    }

    fn first_unapplied(&self) -> u64 {
        self.applied.map_or(0, |id| id.index + 1)
    }

    /// The result of an attempt in which no peer could fill a gap in `chain`.
    fn handle_unfilled_gap(
        &self,
        chain: ReconstructedLog,
        hole_end: u64,
        lenders: &BTreeSet<NodeId>,
        failures: FetchFailures,
    ) -> FillOutcome {
        let FetchFailures { silent, purged } = failures;
        let have_all_answered = silent.is_empty() && lenders.len() == self.peers.len();
        if !have_all_answered && self.may_wait_for_peers() {
            return FillOutcome::Lacking { silent: self.peers.keys().copied().collect() };
        }
        if hole_end < self.first_unapplied() {
            FillOutcome::Complete(chain.into_log())
        } else if let Some(index) = purged {
            FillOutcome::Purged { index }
        } else {
            FillOutcome::Lacking { silent }
        }
    }
}

/// The reasons for which peers have not filled a hole.
#[derive(Default)]
struct FetchFailures {
    /// The peers that have not answered.
    silent: BTreeSet<NodeId>,
    /// The index up to which a peer has purged its log, if that includes a missing entry that this node has
    /// not applied.
    purged: Option<u64>,
}
