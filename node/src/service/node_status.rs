//! The status of this node and of the other nodes.

use crate::health::fitness;
use crate::health::last_survey::Survey;
use crate::raft::clocks::duration;
use crate::raft::transport::TrafficClass;
use crate::raft::{Member, NodeId};
use crate::shared::Shared;
use crate::tasks::survey;
use bytes::Bytes;
use ledger::rules::ActivateRules;
use platform::clock;
use platform::fault::hex;
use proto::v1 as pb;
use state::DIGESTS_KEPT;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// The longest time for receiving another node's revocation lists.
const LISTS_TIMEOUT: Duration = Duration::from_secs(60);
/// The most bytes of another node's revocation lists.
const LISTS_MAX_BYTES: usize = 8 << 20;
/// The number of entries that a node may lack without a word about it.
const LAG_MIN: u64 = 20;
/// The number of entries that a slow node may lack without a warning.
const LAG_MAX: u64 = 1_000;
/// The longest time for another node's status.
pub(super) const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

impl Shared {
    pub(crate) fn cluster_text(&self) -> String {
        self.pool.cluster().map(wire::cluster_to_proto).unwrap_or_default()
    }

    pub(crate) fn node_status(&self, survey: &Survey) -> pb::NodeStatus {
        let raft_status = self.consensus.status();
        let Survey { sizes, warnings, .. } = survey;
        let applied = self.state.applied();
        let index = applied.index();
        let verdict = self.fitness();
        let arrival = self.arrival.describe();
        let trouble = arrival.iter().chain(warnings.iter().map(|(_, text)| text));
        let trouble: Vec<&str> =
            fitness::reason(verdict).into_iter().chain(trouble.map(String::as_str)).collect();
        let mut kinds: Vec<i32> = warnings.iter().map(|(kind, _)| (*kind).into()).collect();
        kinds.dedup();
        let scrubbing = self.scrubbing.lock().clone();
        pb::NodeStatus {
            node: raft_status.node,
            province: (raft_status.node / 1_000_000).to_string(),
            member: Some(match raft_status.members.get(&raft_status.node) {
                Some(member) => member_to_proto(raft_status.node, member),
                None => pb::Member {
                    node: raft_status.node,
                    peer_address: self.addresses.peer.to_string(),
                    api_address: self.addresses.api.to_string(),
                },
            }),
            role: raft_status.role.into(),
            voter: raft_status.voters.contains(&raft_status.node),
            term: raft_status.term,
            last_log_index: raft_status.last_log,
            committed_index: raft_status.applied,
            applied_index: index,
            lag: raft_status.last_log.saturating_sub(index),
            digest: hex(&applied.digest),
            digest_index: index,
            snapshot_index: sizes.snapshot_index,
            checkpoint_index: sizes.checkpoint_index,
            version: env!("CARGO_PKG_VERSION").into(),
            commit: self.commit.into(),
            leader: raft_status.leader.unwrap_or(0),
            started_at: Some(wire::stamp_to_proto(self.started)),
            trouble: trouble.join("; "),
            warnings: kinds,
            clock_ahead_ms: self.consensus.clock_ahead_ms(),
            ledger_ahead_ms: self.consensus.ledger_ahead_ms(),
            changing: raft_status.joint,
            log_entries: raft_status.last_log.saturating_sub(raft_status.purged),
            known_rule_level: ActivateRules::KNOWN.into(),
            applied_a_minute: self.consensus.applied_a_minute(),
            fitness: verdict.into(),
            left_behind: self.left_behind(&raft_status),
            scrubbed_percent: scrubbing.percent(),
            scrubbed_at: scrubbing.finished.map(wire::stamp_to_proto),
            repairs: self.state.repairs(),
        }
    }

    /// The status of this node, with its digest at an index (0 for the newest). The digest is empty
    /// if the node no longer has it.
    pub(super) fn node_status_at(&self, survey: &Survey, digest_index: u64) -> pb::NodeStatus {
        let mut status = self.node_status(survey);
        if digest_index > 0 {
            status.digest = self.state.digest_at(digest_index).map(|digest| hex(&digest)).unwrap_or_default();
            status.digest_index = digest_index;
        }
        status
    }

    /// The status of all members, with their digests at one index.
    pub(super) async fn whole_status(self: &Arc<Self>) -> pb::StatusResponse {
        let survey = self.survey(survey::PATIENT).await;
        let compared = comparable(&self.ask_all(&survey, 0).await);
        self.status_of(&survey, self.ask_all(&survey, compared).await, compared)
    }

    /// Asks all other members at once. Leaves out those without an answer.
    pub(crate) async fn ask_members<T, F: Future<Output = Option<T>>>(
        self: &Arc<Self>,
        ask: impl Fn(Arc<Shared>, NodeId, Member) -> F,
    ) -> BTreeMap<NodeId, T> {
        let raft_status = self.consensus.status();
        let others = raft_status.members.into_iter().filter(|(node, _)| *node != raft_status.node);
        let asked = others.map(|(node, member)| {
            let answer = ask(self.clone(), node, member);
            async move { Some((node, answer.await?)) }
        });
        futures::future::join_all(asked).await.into_iter().flatten().collect()
    }

    /// The status of every member, with its digest at an index (0 for the newest).
    async fn ask_all(self: &Arc<Self>, survey: &Survey, digest_index: u64) -> Vec<pb::NodeStatus> {
        let asked = self.ask_members(|shared, node, member| async move {
            Some(shared.peer_status(node, &member, digest_index).await)
        });
        let mut nodes: Vec<pb::NodeStatus> = asked.await.into_values().collect();
        nodes.push(self.node_status_at(survey, digest_index));
        nodes.sort_by_key(|status| status.node);
        nodes
    }

    /// The status of another node, with its digest at an index (0 for the newest). If the node does
    /// not answer, the status says so.
    async fn peer_status(&self, node: NodeId, member: &Member, digest_index: u64) -> pb::NodeStatus {
        match self.ask_status(node, member, digest_index, false).await {
            Ok(pb::NodeStatusResponse { status: Some(mut status), digest, digest_index, .. }) => {
                status.digest = hex(&digest);
                status.digest_index = digest_index;
                status
            }
            other => {
                let mut status = pb::NodeStatus {
                    node,
                    province: (node / 1_000_000).to_string(),
                    member: Some(member_to_proto(node, member)),
                    role: pb::Role::Unreachable.into(),
                    voter: self.consensus.status().voters.contains(&node),
                    trouble: other.err().map(|why| why.message().to_owned()).unwrap_or_default(),
                    ..Default::default()
                };
                if self.cannot_call(node) {
                    declare(&mut status, pb::Fitness::Uncalled);
                }
                status
            }
        }
    }

    /// Asks another node for its status.
    pub(crate) async fn ask_status(
        &self,
        node: NodeId,
        member: &Member,
        digest_index: u64,
        digest_only: bool,
    ) -> Result<pb::NodeStatusResponse, Status> {
        let answer =
            self.ask_status_at(node, &self.pool.resolve(node, member), digest_index, digest_only).await;
        self.progress.told.note(node, answer.as_ref().ok().map(pb::NodeStatusResponse::fitness));
        answer
    }

    /// Asks the node at an address for its status.
    pub(super) async fn ask_status_at(
        &self,
        node: NodeId,
        member: &Member,
        digest_index: u64,
        digest_only: bool,
    ) -> Result<pb::NodeStatusResponse, Status> {
        let client = self.pool.client_at(node, member.peer.clone(), TrafficClass::Control);
        let mut client = client.map_err(|error| Status::unavailable(error.to_string()))?;
        let asked =
            pb::NodeStatusRequest { header: Some(self.pool.header(node, member)), digest_index, digest_only };
        let reply = tokio::time::timeout(STATUS_TIMEOUT, client.node_status(asked)).await;
        Ok(reply.map_err(|_| Status::deadline_exceeded("no answer"))??.into_inner())
    }

    /// Gets the revocation lists of another node in the background, if their hash is new. Stores
    /// those that are newer than this node's.
    pub(crate) fn learn_revocations(self: &Arc<Self>, node: NodeId, member: &Member, hash: &Bytes) {
        let Some(certificate) = self.pool.certificate().filter(|ours| ours.wants(node, hash)).cloned() else {
            return;
        };
        let shared = self.clone();
        let address = self.pool.resolve(node, member).peer;
        let header = Some(self.pool.header(node, member));
        platform::spawn(async move {
            let asked = async {
                let dialled = shared.pool.client_at(node, address, TrafficClass::Control);
                let mut client =
                    dialled.map_err(|error| error.to_string())?.max_decoding_message_size(LISTS_MAX_BYTES);
                let asked = client.revocation_lists(pb::RevocationListsRequest { header });
                let reply =
                    tokio::time::timeout(LISTS_TIMEOUT, asked).await.map_err(|late| late.to_string())?;
                let lists = reply.map_err(|status| status.message().to_owned())?.into_inner().lists;
                let taken = platform::blocking(move || certificate.take(&lists)).await;
                taken.map_err(|ended| ended.to_string())?.map_err(|error| error.to_string())
            };
            match asked.await {
                Ok(0) => {}
                Ok(_) => {
                    if let Some(log) = shared.admin_log.get() {
                        let what = "give a newer revocation list to this node";
                        log.record(&format!("node/{node}"), what, "taken");
                    }
                }
                Err(error) => {
                    tracing::warn!(node, error, "revocation lists cannot be fetched from another node");
                    if let Some(certificate) = shared.pool.certificate() {
                        certificate.forget(node);
                    }
                }
            }
        });
    }

    pub(super) fn status_of(
        &self,
        survey: &Survey,
        mut nodes: Vec<pb::NodeStatus>,
        compared: u64,
    ) -> pb::StatusResponse {
        let raft_status = self.consensus.status();
        measure_lag(&mut nodes);
        let margin = judge(&mut nodes, &raft_status.voters);
        // This node may not know yet that it, or its leader, was replaced, or who has won the election.
        let known = (raft_status.leader.unwrap_or(0), raft_status.term);
        let (leader, term) = present_leader(&nodes).map_or(known, |leader| (leader.node, leader.term));
        let equal = same_digest(&nodes, compared);
        pb::StatusResponse {
            cluster: self.cluster_text(),
            leader,
            term,
            margin: Some(margin),
            nodes,
            compared_index: if equal.is_some() { compared } else { 0 },
            digests_equal: equal == Some(true),
            ledger: survey.ledger.clone(),
            time: Some(wire::stamp_to_proto(self.consensus.time())),
            rule_level: survey.rule_level,
            provinces_without_fund: survey.without_fund.iter().map(ToString::to_string).collect(),
        }
    }

    /// The header of every response to a query.
    pub(crate) fn reply_header(&self, reader: &state::Reader<'_>) -> pb::ReplyHeader {
        let heard = self.leader_heard_at.load(std::sync::atomic::Ordering::Relaxed);
        let age_ms = if self.consensus.leads() { 0 } else { clock::now().0.saturating_sub(heard) };
        let ledger_time = Some(wire::stamp_to_proto(reader.time()));
        pb::ReplyHeader { index: reader.applied().index(), age_ms, node: self.pool.node(), ledger_time }
    }
}

fn member_to_proto(node: NodeId, member: &Member) -> pb::Member {
    pb::Member { node, peer_address: member.peer.clone(), api_address: member.api.clone() }
}

/// The leader of the highest term that has one, if it answers. One that was replaced may not know it yet. A node that
/// nobody can call may stay in any term without a leader.
fn present_leader(nodes: &[pb::NodeStatus]) -> Option<&pb::NodeStatus> {
    let term = nodes.iter().filter(|node| node.leader != 0).map(|node| node.term).max()?;
    nodes.iter().find(|node| node.role() == pb::Role::Leader && node.term == term)
}

/// Adds the leader's verdicts to those of the nodes themselves, and counts the voters that may fail.
fn judge(nodes: &mut [pb::NodeStatus], voters: &BTreeSet<NodeId>) -> pb::Margin {
    let (leader, behind) =
        present_leader(nodes).map(|leader| (leader.node, leader.left_behind.clone())).unzip();
    let behind = behind.unwrap_or_default();
    let mut answers = BTreeMap::new();
    for node in nodes.iter_mut().filter(|node| is_up(node)) {
        // A reason of a later version is a reason, too.
        let own = pb::Fitness::try_from(node.fitness).unwrap_or(pb::Fitness::LeftBehind);
        let verdict = fitness::with_leaders(own, behind.contains(&node.node));
        if verdict != own {
            declare(node, verdict);
        }
        answers.insert(node.node, verdict);
    }
    fitness::margin(voters, &answers, leader)
}

/// Gives a node a verdict that it has not told itself.
fn declare(node: &mut pb::NodeStatus, verdict: pb::Fitness) {
    node.set_fitness(verdict);
    let notes = fitness::reason(verdict).into_iter().chain([node.trouble.as_str()]);
    node.trouble = notes.filter(|note| !note.is_empty()).collect::<Vec<_>>().join("; ");
}

/// The highest index that all reachable nodes have applied. Nodes that are far behind do not count,
/// because the others no longer have their digests of that time.
fn comparable(nodes: &[pb::NodeStatus]) -> u64 {
    let applied = || nodes.iter().filter(|node| is_up(node)).map(|node| node.applied_index);
    let newest = applied().max().unwrap_or(0);
    applied().filter(|index| newest - index < DIGESTS_KEPT as u64 / 2).min().unwrap_or(0)
}

/// Measures how far each reachable node is behind the leader. The answers are from slightly different
/// moments, so only applied entries are compared, and the leader is never behind. Without a leader, the
/// longest log counts.
fn measure_lag(nodes: &mut [pb::NodeStatus]) {
    let leader = nodes.iter().filter(|node| node.role() == pb::Role::Leader).max_by_key(|node| node.term);
    let longest = nodes.iter().filter(|node| is_up(node)).map(|node| node.last_log_index).max();
    let last = leader.map(|leader| leader.applied_index).or(longest).unwrap_or(0);
    let pace = leader.map(|leader| leader.applied_a_minute);
    for node in nodes.iter_mut().filter(|node| is_up(node)) {
        node.lag = last.saturating_sub(node.applied_index);
        let late = pace.and_then(|pace| lateness(node.lag, node.applied_a_minute, pace));
        if let Some(late) = late {
            node.trouble = if node.trouble.is_empty() { late } else { format!("{late}; {}", node.trouble) };
        }
    }
}

/// The time until a node that lacks entries has caught up with the leader. Both apply so many in a minute.
fn lateness(lag: u64, applied: u64, written: u64) -> Option<String> {
    let is_little = lag <= LAG_MIN || lag * 6 <= applied.max(written);
    match applied.checked_sub(written) {
        // It lacks the entries of ten seconds at most, was just started, or receives a snapshot.
        _ if is_little || applied == 0 => None,
        Some(gained @ 1..) => Some(format!("it catches up in {}", duration(lag * 60_000 / gained))),
        _ if lag <= LAG_MAX => None,
        _ => Some(
            "it gets log entries more slowly than they are written: give it a faster line or disk".into(),
        ),
    }
}

/// True if all reachable nodes that have applied this index had the same digest there. None if one of
/// them no longer has its digest.
fn same_digest(nodes: &[pb::NodeStatus], index: u64) -> Option<bool> {
    let compared = nodes.iter().filter(|node| is_up(node) && node.applied_index >= index);
    let digests: Vec<&str> = compared.map(|node| node.digest.as_str()).collect();
    let known = index > 0 && digests.iter().all(|digest| !digest.is_empty());
    known.then(|| digests.windows(2).all(|pair| pair[0] == pair[1]))
}

fn is_up(node: &pb::NodeStatus) -> bool {
    node.role() != pb::Role::Unreachable
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(applied_index: u64, digest: &str) -> pb::NodeStatus {
        let role = pb::Role::Follower.into();
        pb::NodeStatus { applied_index, digest: digest.into(), role, ..pb::NodeStatus::default() }
    }

    #[test]
    fn a_node_that_is_far_behind_is_no_difference() {
        let near = [node(9_000, "aa"), node(8_990, "aa")];
        let far = [near.to_vec(), vec![node(100, "")]].concat();
        assert_eq!((comparable(&near), comparable(&far)), (8_990, 8_990));
        assert_eq!(same_digest(&far, 8_990), Some(true));
        let gone = pb::NodeStatus { role: pb::Role::Unreachable.into(), ..node(8_000, "bb") };
        assert_eq!(comparable(&[near.to_vec(), vec![gone]].concat()), 8_990);
    }

    #[test]
    fn an_old_voter_counts_unless_the_present_leader_has_left_it_behind() {
        let old = |id| pb::NodeStatus { node: id, term: 2, leader: 1, ..node(9, "") };
        let leader = pb::NodeStatus { role: pb::Role::Leader.into(), left_behind: vec![3], ..old(1) };
        let voters = BTreeSet::from([1, 2, 3]);
        assert_eq!(
            judge(&mut [pb::NodeStatus { term: 1, ..leader.clone() }, old(2), old(3)], &voters).spare,
            1
        );
        let mut nodes = [leader, old(2), old(3)];
        assert_eq!(
            judge(&mut nodes, &voters),
            pb::Margin { voters: 3, needed: 2, reachable: 3, spare: 0, unfit: 1 }
        );
        assert_eq!(nodes[2].fitness(), pb::Fitness::LeftBehind);
        assert!(nodes[2].trouble.starts_with("the leader does not hear it"), "{}", nodes[2].trouble);
    }

    #[test]
    fn a_node_that_has_lost_an_election_hides_no_leader() {
        let role = pb::Role::Leader.into();
        let leader = pb::NodeStatus { node: 2, term: 2, leader: 2, role, ..node(9, "") };
        for term in 1..=3 {
            let nodes = [pb::NodeStatus { node: 1, term, ..node(9, "") }, leader.clone()];
            assert_eq!(present_leader(&nodes), Some(&leader), "term {term}");
        }
    }

    #[test]
    fn the_leader_is_never_behind() {
        let leader = pb::NodeStatus { role: pb::Role::Leader.into(), last_log_index: 930, ..node(900, "") };
        let mut nodes = [leader, pb::NodeStatus { last_log_index: 950, ..node(880, "") }, node(920, "")];
        measure_lag(&mut nodes);
        assert_eq!(nodes.map(|node| node.lag), [0, 20, 0]);
    }

    #[test]
    fn a_late_node_says_how_long_it_will_take() {
        assert_eq!(lateness(5, 100, 100), None);
        assert_eq!(lateness(300, 6_000, 6_000), None, "three seconds under load");
        assert_eq!(lateness(6_000, 0, 100), None, "it was just started");
        assert_eq!(lateness(6_000, 700, 100).as_deref(), Some("it catches up in 10 minutes"));
        let slow = lateness(6_000, 90, 100).expect("it never will");
        assert!(slow.contains("more slowly"), "{slow}");
    }

    #[test]
    fn only_digests_that_are_known_can_differ() {
        assert_eq!(same_digest(&[node(9, "aa"), node(9, "bb")], 9), Some(false));
        assert_eq!(same_digest(&[node(9, "aa"), node(9, "")], 9), None);
        assert_eq!(same_digest(&[node(0, "aa")], 0), None);
    }
}
