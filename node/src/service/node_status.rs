//! The status of this node and of the whole cluster: roles, replication lag, fitness and digests.

use crate::autopilot::AutopilotSettings;
use crate::health::fitness;
use crate::health::last_survey::Survey;
use crate::peers::{NEWEST_DIGEST_INDEX, StatusDetail};
use crate::raft::clocks::describe_duration;
use crate::raft::{Member, NodeId};
use crate::service::shared::NodeContext;
use crate::tasks::survey;
use crate::trust::identity::{Identity, province_code};
use proto::v1 as pb;
use proto::{Text, text};
use state::DIGEST_HISTORY_LEN;
use std::collections::{BTreeMap, BTreeSet};

/// A lag of up to this many entries is not reported.
const NEGLIGIBLE_LAG_ENTRIES: u64 = 20;
/// A node that is not catching up is reported once it lags by more entries than this.
const WARNING_LAG_ENTRIES: u64 = 1_000;

pub(super) fn of_node(shared: &NodeContext, survey: &Survey) -> pb::NodeStatus {
    let raft_status = shared.consensus.status();
    let Survey { sizes, warnings, .. } = survey;
    let applied = shared.state.applied();
    let index = applied.index();
    let verdict = shared.tasks.health.fitness();

    let mut notes = Vec::from_iter(fitness::reason(verdict).map(Text::from));
    notes.extend(shared.tasks.health.snapshot_progress.describe());
    notes.extend(warnings.iter().map(|warning| warning.text.clone()));
    notes.extend(shared.tasks.backfill.describe());
    let mut kinds: Vec<i32> = warnings.iter().map(|warning| warning.kind.into()).collect();
    kinds.dedup();
    let scrubbing = shared.tasks.scrub.status.lock().clone();
    // A change of one voter needs no joint consensus. Only the leader knows at once when it is decided.
    let is_deciding_change = raft_status.leader == Some(raft_status.node)
        && raft_status.membership.is_some_and(|entry| entry.index > index);

    let mut status = pb::NodeStatus {
        node: raft_status.node,
        province: province_code(raft_status.node).to_string(),
        member: Some(match raft_status.members.get(&raft_status.node) {
            Some(member) => member_to_proto(raft_status.node, member),
            None => pb::Member {
                node: raft_status.node,
                peer_address: shared.addresses.peer.to_string(),
                api_address: shared.addresses.api.to_string(),
            },
        }),
        role: raft_status.role.into(),
        voter: raft_status.voters.contains(&raft_status.node),
        term: raft_status.term,
        last_log_index: raft_status.last_log,
        committed_index: raft_status.applied,
        applied_index: index,
        lag: raft_status.last_log.saturating_sub(index),
        digest: hex::encode(applied.digest),
        digest_index: index,
        snapshot_index: sizes.snapshot_index,
        checkpoint_index: sizes.checkpoint_index,
        version: env!("CARGO_PKG_VERSION").into(),
        commit: shared.commit.into(),
        leader: raft_status.leader.unwrap_or(0),
        started_at: Some(wire::stamp_to_proto(shared.started)),
        warnings: kinds,
        clock_ahead_ms: shared.consensus.clock_skew_ms(),
        ledger_ahead_ms: shared.consensus.ledger_ahead_ms(),
        changing: raft_status.joint || is_deciding_change,
        log_entries: raft_status.last_log.saturating_sub(raft_status.purged),
        known_rule_level: ledger::level::LATEST.into(),
        applied_a_minute: shared.consensus.applied_per_minute(),
        fitness: verdict.into(),
        left_behind: shared.tasks.health.lagging_voters(&raft_status),
        scrubbed_percent: scrubbing.percent(),
        scrubbed_at: scrubbing.finished.map(wire::stamp_to_proto),
        repairs: shared.state.repair_count(),
        ..Default::default()
    };
    status.prepend_notes(notes);
    status
}

/// The status of this node, with its digest at an index (or [`NEWEST_DIGEST_INDEX`]). The digest is empty
/// if the node no longer has it.
pub(super) fn of_node_with_digest(
    shared: &NodeContext,
    survey: &Survey,
    digest_index: u64,
) -> pb::NodeStatus {
    let mut status = of_node(shared, survey);
    if digest_index != NEWEST_DIGEST_INDEX {
        status.digest = shared.state.digest_at(digest_index).map(hex::encode).unwrap_or_default();
        status.digest_index = digest_index;
    }
    status
}

/// The daily exports that a client may see.
pub(super) fn exports(shared: &NodeContext, identity: &Identity) -> Vec<pb::ExportStatus> {
    let survey = shared.tasks.health.surveys.last.lock().clone();
    let visible = survey.exports.iter().filter(|export| identity.may_see_exports_of(&export.office));
    visible.map(wire::export_status_to_proto).collect()
}

/// The status of all members, with their digests at one index.
pub(super) async fn of_cluster(shared: &NodeContext) -> pb::StatusResponse {
    let survey = shared.tasks.surveyor.survey(survey::CLIENT_TIMEOUT).await;
    let compared_index = common_digest_index(&member_statuses(shared, &survey, NEWEST_DIGEST_INDEX).await);
    response(shared, &survey, member_statuses(shared, &survey, compared_index).await, compared_index)
}

/// The status of every member, with its digest at an index (or [`NEWEST_DIGEST_INDEX`]).
async fn member_statuses(shared: &NodeContext, survey: &Survey, digest_index: u64) -> Vec<pb::NodeStatus> {
    let calls = shared
        .peers
        .call_all(|node, member| async move { Some(peer_status(shared, node, &member, digest_index).await) });
    let mut nodes: Vec<pb::NodeStatus> = calls.await.into_values().collect();
    nodes.push(of_node_with_digest(shared, survey, digest_index));
    nodes.sort_by_key(|status| status.node);
    nodes
}

/// The status of another node, with its digest at an index (or [`NEWEST_DIGEST_INDEX`]). If the node does
/// not answer, the status says so.
async fn peer_status(
    shared: &NodeContext,
    node: NodeId,
    member: &Member,
    digest_index: u64,
) -> pb::NodeStatus {
    match shared.peers.fetch_status(node, member, digest_index, StatusDetail::Full).await {
        Ok(pb::NodeStatusResponse { status: Some(mut status), digest, digest_index, .. }) => {
            status.digest = hex::encode(digest);
            status.digest_index = digest_index;
            if status.fitness() == pb::Fitness::Starting {
                // A starting node does not know the membership yet.
                status.member = Some(member_to_proto(node, member));
                status.voter = shared.consensus.status().voters.contains(&node);
            }
            status
        }
        other => {
            let mut status = pb::NodeStatus {
                node,
                province: province_code(node).to_string(),
                member: Some(member_to_proto(node, member)),
                role: pb::Role::Unreachable.into(),
                voter: shared.consensus.status().voters.contains(&node),
                ..Default::default()
            };
            if let Err(error) = other {
                status.prepend_notes([proto::status::message_of(&error)]);
                if client::trust::is_node_certificate_refused(&error) {
                    status.push_warnings(pb::Warning::Certificate);
                }
            }
            if shared.peers.is_link_one_way(node) {
                override_fitness(&mut status, pb::Fitness::Uncalled);
            }
            status
        }
    }
}

pub(super) fn response(
    shared: &NodeContext,
    survey: &Survey,
    mut nodes: Vec<pb::NodeStatus>,
    compared_index: u64,
) -> pb::StatusResponse {
    let raft_status = shared.consensus.status();
    measure_lag(&mut nodes);
    let margin = assess_fitness(&mut nodes, &raft_status.voters);
    // The peers' statuses come first, because this node may not know the current leader yet.
    let (leader, term) = match current_leader(&nodes) {
        Some(leader) => (leader.node, leader.term),
        None => (raft_status.leader.unwrap_or(0), raft_status.term),
    };
    let equal = digests_agree(&nodes, compared_index);
    pb::StatusResponse {
        cluster: shared.cluster_id_text(),
        leader,
        term,
        margin: Some(margin),
        nodes,
        compared_index: if equal.is_some() { compared_index } else { 0 },
        digests_equal: equal == Some(true),
        ledger: survey.ledger.clone(),
        time: Some(wire::stamp_to_proto(shared.consensus.time())),
        rule_level: survey.rule_level,
        scheme_not_started: survey.scheme_not_started,
        catching_up: survey.catching_up.iter().map(ToString::to_string).collect(),
        autopilot: AutopilotSettings::of(&raft_status.members).map(|settings| settings.to_proto()),
        provinces_without_fund: survey.without_fund.iter().map(ToString::to_string).collect(),
        exports: Vec::new(),
    }
}

fn member_to_proto(node: NodeId, member: &Member) -> pb::Member {
    pb::Member { node, peer_address: member.peer.clone(), api_address: member.api.clone() }
}

/// The leader of the highest term that has one, if it answers. A deposed leader may not know it yet. Terms
/// without a leader do not count, because a node that nobody can reach may stay in any term.
fn current_leader(nodes: &[pb::NodeStatus]) -> Option<&pb::NodeStatus> {
    let term = nodes.iter().filter(|node| node.leader != 0).map(|node| node.term).max()?;
    nodes.iter().find(|node| node.role() == pb::Role::Leader && node.term == term)
}

/// Combines each node's own fitness with the leader's view of it, and counts the voters that may still fail.
fn assess_fitness(nodes: &mut [pb::NodeStatus], voters: &BTreeSet<NodeId>) -> pb::Margin {
    let leader = current_leader(nodes);
    let left_behind = leader.map(|leader| leader.left_behind.clone()).unwrap_or_default();
    let leader = leader.map(|leader| leader.node);

    let mut verdicts = BTreeMap::new();
    for node in nodes.iter_mut().filter(|node| is_reachable(node)) {
        // An unknown verdict comes from a later version, and counts as unfit.
        let reported = pb::Fitness::try_from(node.fitness).unwrap_or(pb::Fitness::LeftBehind);
        let verdict = fitness::with_leader_view(reported, left_behind.contains(&node.node));
        if verdict != reported {
            override_fitness(node, verdict);
        }
        verdicts.insert(node.node, verdict);
    }
    fitness::margin(voters, &verdicts, leader)
}

/// Replaces the fitness that a node has reported, and adds the reason to its notes.
fn override_fitness(node: &mut pb::NodeStatus, verdict: pb::Fitness) {
    node.set_fitness(verdict);
    node.prepend_notes(fitness::reason(verdict).map(Text::from));
}

/// The highest index that all reachable nodes have applied. Nodes with a large lag do not count,
/// because the others no longer have their digests of that time.
fn common_digest_index(nodes: &[pb::NodeStatus]) -> u64 {
    let applied = || nodes.iter().filter(|node| has_started(node)).map(|node| node.applied_index);
    let newest = applied().max().unwrap_or(0);
    applied().filter(|index| newest - index < DIGEST_HISTORY_LEN as u64 / 2).min().unwrap_or(0)
}

/// Measures the replication lag of each reachable node. The responses are from slightly different moments, so
/// only applied entries are compared, and the leader never lags. Without a leader, the longest log counts.
fn measure_lag(nodes: &mut [pb::NodeStatus]) {
    let leader = nodes.iter().filter(|node| node.role() == pb::Role::Leader).max_by_key(|node| node.term);
    let longest = nodes.iter().filter(|node| is_reachable(node)).map(|node| node.last_log_index).max();
    let last = leader.map(|leader| leader.applied_index).or(longest).unwrap_or(0);
    let write_rate = leader.map(|leader| leader.applied_a_minute);
    for node in nodes.iter_mut().filter(|node| has_started(node)) {
        node.lag = last.saturating_sub(node.applied_index);
        let note =
            write_rate.and_then(|write_rate| describe_lag(node.lag, node.applied_a_minute, write_rate));
        node.prepend_notes(note);
    }
}

/// Describes when a lagging node will have caught up. `applied` is its rate and `written` the leader's, in
/// entries per minute.
fn describe_lag(lag: u64, applied: u64, written: u64) -> Option<Text> {
    let is_within_ten_seconds = lag * 6 <= applied.max(written);
    if lag <= NEGLIGIBLE_LAG_ENTRIES || is_within_ten_seconds {
        return None;
    }
    // The node was just started, or is receiving a snapshot.
    if applied == 0 {
        return None;
    }
    if applied > written {
        let remaining_ms = lag * 60_000 / (applied - written);
        return Some(text!("it catches up in {}", describe_duration(remaining_ms)));
    }
    if lag <= WARNING_LAG_ENTRIES {
        return None;
    }
    Some("it gets log entries more slowly than they are written: give it a faster line or disk".into())
}

/// True if all reachable nodes that have applied this index had the same digest there. None if one of
/// them no longer has its digest.
fn digests_agree(nodes: &[pb::NodeStatus], index: u64) -> Option<bool> {
    let compared = nodes.iter().filter(|node| is_reachable(node) && node.applied_index >= index);
    let digests: Vec<&str> = compared.map(|node| node.digest.as_str()).collect();
    if index == 0 || digests.iter().any(|digest| digest.is_empty()) {
        return None;
    }
    Some(digests.windows(2).all(|pair| pair[0] == pair[1]))
}

fn is_reachable(node: &pb::NodeStatus) -> bool {
    node.role() != pb::Role::Unreachable
}

fn has_started(node: &pb::NodeStatus) -> bool {
    is_reachable(node) && node.fitness() != pb::Fitness::Starting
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
        assert_eq!((common_digest_index(&near), common_digest_index(&far)), (8_990, 8_990));
        assert_eq!(digests_agree(&far, 8_990), Some(true));
        let gone = pb::NodeStatus { role: pb::Role::Unreachable.into(), ..node(8_000, "bb") };
        assert_eq!(common_digest_index(&[near.to_vec(), vec![gone]].concat()), 8_990);
    }

    #[test]
    fn an_old_voter_counts_unless_the_present_leader_has_left_it_behind() {
        let old = |id| pb::NodeStatus { node: id, term: 2, leader: 1, ..node(9, "") };
        let leader = pb::NodeStatus { role: pb::Role::Leader.into(), left_behind: vec![3], ..old(1) };
        let voters = BTreeSet::from([1, 2, 3]);
        assert_eq!(
            assess_fitness(&mut [pb::NodeStatus { term: 1, ..leader.clone() }, old(2), old(3)], &voters)
                .spare,
            1
        );
        let mut nodes = [leader, old(2), old(3)];
        assert_eq!(
            assess_fitness(&mut nodes, &voters),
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
            assert_eq!(current_leader(&nodes), Some(&leader), "term {term}");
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
        assert_eq!(describe_lag(5, 100, 100), None);
        assert_eq!(describe_lag(300, 6_000, 6_000), None, "three seconds under load");
        assert_eq!(describe_lag(6_000, 0, 100), None, "it was just started");
        assert_eq!(describe_lag(6_000, 700, 100).as_deref(), Some("it catches up in 10 minutes"));
        let slow = describe_lag(6_000, 90, 100).expect("it never will");
        assert!(slow.contains("more slowly"), "{slow}");
    }

    #[test]
    fn only_digests_that_are_known_can_differ() {
        assert_eq!(digests_agree(&[node(9, "aa"), node(9, "bb")], 9), Some(false));
        assert_eq!(digests_agree(&[node(9, "aa"), node(9, "")], 9), None);
        assert_eq!(digests_agree(&[node(0, "aa")], 0), None);
    }
}
