//! Membership changes and leadership transfer, for operators.
//!
//! Only the leader does this. Other nodes redirect the operator's client to the leader, where it calls again
//! with the operator's own certificate.

use super::{ClusterService, POLL_INTERVAL};
use crate::listener::Origin;
use crate::peers::{NEWEST_DIGEST_INDEX, STATUS_TIMEOUT, StatusDetail};
use crate::raft::clocks::describe_skew;
use crate::raft::{Member, NodeId, RaftStatus};
use crate::service::{node_status, revocations};
use crate::trust::identity::{Identity, province_code};
use ledger::Province;
use proto::provinces::NODE_IDS_PER_PROVINCE;
use proto::status;
use proto::v1::{self as pb, Reason};
use proto::{Text, text};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};

/// The timeout of a leadership transfer. It includes an election, in case the chosen node does not take over.
const HAND_OVER_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for a node to join. It syncs the cluster's id twice before it answers, and its disk may be
/// slow.
const JOIN_TIMEOUT: Duration = Duration::from_secs(8);

/// The time for which a call waits for a new learner. After that, the cluster's status shows
/// when it has caught up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);

/// How long to wait for a new leader to hear from all its voters.
const VOTER_CONTACT_TIMEOUT: Duration = Duration::from_secs(2);

type NodeClient = pb::cluster_client::ClusterClient<Channel>;

/// A request to change the members, and the operator who made it.
pub(super) struct ChangeRequest<T> {
    pub request: T,
    pub operator: String,
}

impl<T> ChangeRequest<T> {
    pub(super) fn of(request: Request<T>) -> Result<ChangeRequest<T>, Status> {
        let from = Origin::of(request.extensions()).address;
        let operator = format!("{} at {from}", Identity::of(request.extensions())?);
        Ok(ChangeRequest { request: request.into_inner(), operator })
    }
}

impl ClusterService {
    /// Waits until a membership change is committed, and records it. Returns its log index.
    async fn commit_change(
        &self,
        commit: impl Future<Output = Result<u64, String>>,
        node: NodeId,
        description: &str,
        operator: &str,
    ) -> Result<u64, Status> {
        let index = commit.await.map_err(|error| membership_changing_error(&error))?;
        tracing::info!(node, change = description, by = operator, index, "the members have changed");
        if let Some(log) = &self.shared.audit_log {
            log.record(operator, &format!("node/{node} {description}"), &format!("at index {index}"));
        }
        Ok(index)
    }

    pub(super) async fn handle_add_learner(
        &self,
        ChangeRequest { request, operator }: ChangeRequest<pb::AddLearnerRequest>,
    ) -> Result<pb::AddLearnerResponse, Status> {
        self.check_is_leader()?;
        let (node, member) = member_from_proto("member", request.member.as_ref())?;
        let raft_status = self.shared.consensus.status();

        let index = match raft_status.members.get(&node) {
            Some(existing) if (&existing.peer, &existing.api) == (&member.peer, &member.api) => {
                self.verify_data_dir_id(node, member, existing).await?;
                raft_status.membership.map_or(0, |at| at.index)
            }
            Some(existing) => {
                let message = text!("node {node} is at {known}", node, existing);
                return Err(status::status(Reason::MemberElsewhere, message));
            }
            None => {
                if self.removed_members(&raft_status).await?.contains(&node) {
                    return Err(status::status(
                        Reason::MemberRemoved,
                        text!("node {node} was removed", node),
                    ));
                }
                let member = self.identify_member(node, member).await?;
                self.join_peer(node, &member).await?;
                let added = self.shared.consensus.add_learner(node, member, &raft_status);
                self.commit_change(added, node, "added as a learner", &operator).await?
            }
        };

        if request.wait && !self.wait_for_catch_up(node, index).await? {
            let message = "the learner was added and is still catching up";
            return Err(status::status(Reason::LearnerBehind, message));
        }
        Ok(pb::AddLearnerResponse { index })
    }

    /// Waits until a learner has the log up to an index. Returns false after the timeout, or if this node no
    /// longer leads.
    async fn wait_for_catch_up(&self, node: NodeId, index: u64) -> Result<bool, Status> {
        let caught_up = async {
            // Only a leader knows how much of the log a learner has.
            while self.shared.consensus.leads() {
                let raft_status = self.shared.consensus.status();
                if !raft_status.members.contains_key(&node) {
                    return Err(unknown_member(node));
                }
                if raft_status.matched.get(&node) >= Some(&index) {
                    return Ok(true);
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            Ok(false)
        };
        tokio::time::timeout(CATCH_UP_TIMEOUT, caught_up).await.unwrap_or(Ok(false))
    }

    /// The ids of all removed members, up to the current membership.
    async fn removed_members(&self, raft_status: &RaftStatus) -> Result<BTreeSet<NodeId>, Status> {
        // They are in the state once the current membership is applied.
        let mut applied = self.shared.applied.clone();
        let since = raft_status.membership.map_or(0, |at| at.index);
        let decided =
            tokio::time::timeout(VOTER_CONTACT_TIMEOUT, applied.wait_for(|applied| *applied >= since)).await;
        if !matches!(decided, Ok(Ok(_))) {
            return Err(membership_changing_error("the last change of the members is not decided yet"));
        }
        let removed = crate::raft::removed_nodes(&self.shared.state.applied().membership);
        removed.map_err(|error| Status::internal(error.to_string()))
    }

    /// Identifies a member, and checks that it still has the data directory that the membership names.
    async fn verify_data_dir_id(
        &self,
        node: NodeId,
        member: Member,
        existing: &Member,
    ) -> Result<Member, Status> {
        let member = self.identify_member(node, member).await?;
        if member.instance != existing.instance {
            let message = text!("node {node} at {member} has another data directory", node, member);
            return Err(status::status(Reason::WrongInstance, message));
        }
        Ok(Member { eligibility: existing.eligibility, ..member })
    }

    /// Asks a node for its id and the id of its data directory, at its address for clients. Returns its entry
    /// for the membership.
    pub(super) async fn identify_member(&self, node: NodeId, member: Member) -> Result<Member, Status> {
        let absent = |reason: Text| {
            let message =
                text!("node {node} at {}, its address for clients: {why}", node, member.api, reason);
            status::status(Reason::MemberAbsent, message)
        };
        let call = async { self.node_client(node, &member)?.server_info(pb::ServerInfoRequest {}).await };
        let info = tokio::time::timeout(STATUS_TIMEOUT * 2, call).await;
        let info = info
            .map_err(|_| absent("no answer".into()))?
            .map_err(|status| absent(status::message_of(&status)))?;
        let info = info.into_inner();
        if info.node != node {
            return Err(absent(text!("node {} answers there", info.node)));
        }
        if !info.cluster.is_empty() && info.cluster != self.shared.cluster_id_text() {
            let message = text!("node {node} belongs to cluster {}", node, info.cluster);
            return Err(status::status(Reason::WrongCluster, message));
        }
        let instance =
            info.instance.as_ref().try_into().map_err(|_| absent("it is of an older version".into()))?;
        Ok(Member { instance, ..member })
    }

    /// Contacts a node at its address for other nodes. If it has no cluster yet, it joins this one, and gets
    /// its revocation lists. Its program must know the active rule level, or it would stop at its first
    /// snapshot.
    pub(super) async fn join_peer(&self, node: NodeId, member: &Member) -> Result<(), Status> {
        let absent = |reason: Status| {
            let message = text!(
                "node {node} at {}, its address for other nodes: {why}",
                node,
                member.peer,
                status::message_of(&reason)
            );
            status::status(Reason::MemberAbsent, message)
        };
        let ask = || {
            self.shared.peers.fetch_status_at(
                node,
                member,
                NEWEST_DIGEST_INDEX,
                StatusDetail::Full,
                JOIN_TIMEOUT,
            )
        };
        let response = match ask().await {
            // Retries once, because the pool may have a stale connection to this address.
            Err(status) if status.code() != tonic::Code::DeadlineExceeded => ask().await,
            response => response,
        }
        .map_err(absent)?;
        let active_level = u32::from(match self.shared.state.rule_level() {
            // A new ledger begins with the newest rules.
            ledger::level::BEFORE_GENESIS => ledger::level::LATEST,
            level => level,
        });
        if let Some(pb::NodeStatus { known_rule_level: known, .. }) = response.status
            && known < active_level
        {
            let message = text!(
                "node {node} knows the rules up to level {known}, and the ledger needs level {in_force}: upgrade its program first",
                node,
                known,
                active_level
            );
            return Err(status::status(Reason::MemberTooOld, message));
        }
        revocations::send(&self.shared, node, member).await.map_err(absent)
    }

    pub(super) async fn handle_move(
        &self,
        ChangeRequest { request, operator }: ChangeRequest<pb::MoveRequest>,
    ) -> Result<pb::MoveResponse, Status> {
        self.check_is_leader()?;
        let (node, member) = member_from_proto("member", request.member.as_ref())?;
        let raft_status = self.wait_for_status(node, |_| true).await?;
        let existing = raft_status.members.get(&node).ok_or_else(|| unknown_member(node))?;
        let member = self.verify_data_dir_id(node, member, existing).await?;
        self.join_peer(node, &member).await?;
        let moved = self.shared.consensus.set_member(node, member, &raft_status);
        Ok(pb::MoveResponse { index: self.commit_change(moved, node, "moved", &operator).await? })
    }

    pub(super) async fn handle_promote(
        &self,
        ChangeRequest { request: pb::PromoteRequest { node }, operator }: ChangeRequest<pb::PromoteRequest>,
    ) -> Result<pb::PromoteResponse, Status> {
        self.check_is_leader()?;
        let raft_status = self.wait_for_status(node, |raft_status| raft_status.is_caught_up(node)).await?;
        if !raft_status.is_caught_up(node) {
            let matched = raft_status.matched.get(&node).copied().unwrap_or(0);
            let message =
                text!("node {node} has {matched} of {} entries", node, matched, raft_status.last_log);
            return Err(status::status(Reason::LearnerBehind, message));
        }
        let promoted = self.shared.consensus.promote(node, &raft_status);
        let index = self.commit_change(promoted, node, "is now a voter", &operator).await?;
        Ok(pb::PromoteResponse { index, margin: node_status::of_cluster(&self.shared).await.margin })
    }

    pub(super) async fn handle_demote(
        &self,
        ChangeRequest { request: pb::DemoteRequest { node }, operator }: ChangeRequest<pb::DemoteRequest>,
    ) -> Result<pb::DemoteResponse, Status> {
        self.check_is_leader()?;
        let remaining_voters = |raft_status: &RaftStatus| -> BTreeSet<NodeId> {
            raft_status.voters.iter().copied().filter(|voter| *voter != node).collect()
        };
        // The new voters commit the change. Until then, an election may need a majority of the old ones.
        let keeps_quorum = |raft_status: &RaftStatus| {
            check_quorum(raft_status, &raft_status.voters).is_ok()
                && check_quorum(raft_status, &remaining_voters(raft_status)).is_ok()
        };
        let raft_status = self.wait_for_status(node, keeps_quorum).await?;
        if let Err(QuorumShortfall { up, count, needed }) = check_quorum(&raft_status, &raft_status.voters) {
            let message = text!(
                "only {up} of the {count} current voters answer and keep up; {needed} must",
                up,
                count,
                needed
            );
            return Err(status::status(Reason::QuorumAtRisk, message));
        }
        if let Err(QuorumShortfall { up, count, needed }) =
            check_quorum(&raft_status, &remaining_voters(&raft_status))
        {
            let message = text!(
                "only {up} of the {count} remaining voters answer and keep up; {needed} must",
                up,
                count,
                needed
            );
            return Err(status::status(Reason::QuorumAtRisk, message));
        }

        // A leader does not demote itself. It transfers the leadership, and redirects the operator.
        if node == raft_status.node && raft_status.voters.contains(&node) {
            let next = self.shared.consensus.transfer_leadership(None, HAND_OVER_TIMEOUT).await;
            let next = next.map_err(not_handed_over_error)?;
            return Err(self.redirect_to_leader(next, raft_status.members.get(&next)));
        }
        let demoted = self.shared.consensus.demote(node, &raft_status);
        let index = self.commit_change(demoted, node, "is no longer a voter", &operator).await?;
        Ok(pb::DemoteResponse { index, margin: node_status::of_cluster(&self.shared).await.margin })
    }

    pub(super) async fn handle_remove(
        &self,
        ChangeRequest { request: pb::RemoveRequest { node }, operator }: ChangeRequest<pb::RemoveRequest>,
    ) -> Result<pb::RemoveResponse, Status> {
        self.check_is_leader()?;
        let raft_status = self.shared.consensus.status();
        if !raft_status.members.contains_key(&node) {
            // The answer to an earlier request may have been lost.
            if !self.removed_members(&raft_status).await?.contains(&node) {
                return Err(unknown_member(node));
            }
            return Ok(pb::RemoveResponse { index: raft_status.membership.map_or(0, |at| at.index) });
        }
        if raft_status.voters.contains(&node) {
            let message = text!("node {node} votes: gongji cluster demote {node} first", node, node);
            return Err(status::status(Reason::MemberUnknown, message));
        }
        let removed = self.shared.consensus.remove(node, &raft_status);
        Ok(pb::RemoveResponse { index: self.commit_change(removed, node, "removed", &operator).await? })
    }

    pub(super) async fn handle_hand_over(
        &self,
        request: pb::HandOverRequest,
    ) -> Result<pb::HandOverResponse, Status> {
        self.check_is_leader()?;
        let raft_status = self.shared.consensus.status();
        // Node 0 stands for any other voter.
        let to = if request.node == 0 { None } else { Some(request.node) };
        if let Some(node) = to
            && !raft_status.voters.contains(&node)
        {
            return Err(status::status(Reason::MemberUnknown, text!("node {node} does not vote", node)));
        }
        if to == Some(raft_status.node) {
            return Ok(pb::HandOverResponse { leader: raft_status.node });
        }

        let has_successor = |raft_status: &RaftStatus| {
            let mut others = raft_status.voters.iter().filter(|voter| **voter != raft_status.node);
            others.any(|voter| to.is_none_or(|to| to == *voter) && raft_status.is_caught_up(*voter))
        };
        self.wait_for_status(raft_status.node, has_successor).await?;
        if let Some(node) = to
            && let Some(skew_ms) = self.shared.consensus.voter_skew_if_wrong(node).await
        {
            // With a skewed clock, it would step down at once.
            let clock = describe_skew(skew_ms);
            return Err(not_handed_over_error(text!(
                "the clock of node {node} is {clock}: set it first",
                node,
                clock
            )));
        }
        let handed_over = self.shared.consensus.transfer_leadership(to, HAND_OVER_TIMEOUT).await;
        Ok(pb::HandOverResponse { leader: handed_over.map_err(not_handed_over_error)? })
    }

    /// Returns the Raft status for a change of a member. Waits a moment until `condition` is true, because a
    /// new leader has not heard from any member yet.
    async fn wait_for_status(
        &self,
        node: NodeId,
        condition: impl Fn(&RaftStatus) -> bool,
    ) -> Result<RaftStatus, Status> {
        let started = Instant::now();
        loop {
            let raft_status = self.shared.consensus.status();
            if !raft_status.members.contains_key(&node) {
                return Err(unknown_member(node));
            }
            if condition(&raft_status) || started.elapsed() >= VOTER_CONTACT_TIMEOUT {
                return Ok(raft_status);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Refuses a change if another node leads, and names the leader.
    pub(super) fn check_is_leader(&self) -> Result<(), Status> {
        if self.shared.consensus.leads() {
            return Ok(());
        }
        let (node, member) =
            self.shared.consensus.leader().ok_or_else(|| status::status(Reason::NoLeader, ""))?;
        Err(self.redirect_to_leader(node, Some(&member)))
    }

    /// The status that sends an operator's client to the leader.
    fn redirect_to_leader(&self, leader: NodeId, member: Option<&Member>) -> Status {
        let address = member.map(|member| self.shared.pool.resolve(leader, member).api).unwrap_or_default();
        let message = text!("node {leader} leads, at {address}", leader, address);
        status::with_metadata(Reason::AskLeader, message, &[("leader", &address)])
    }

    /// Creates a client for a node. Calls fail if another node answers at its address.
    fn node_client(&self, node: NodeId, member: &Member) -> Result<NodeClient, Status> {
        let endpoint = Endpoint::from_shared(format!("http://{}", member.api))
            .map_err(|error| Status::internal(error.to_string()))?;
        Ok(NodeClient::new(self.shared.pool.channel(node, &endpoint)))
    }
}

/// Checks that a quorum of these voters is responsive and caught up.
fn check_quorum(raft_status: &RaftStatus, voters: &BTreeSet<NodeId>) -> Result<(), QuorumShortfall> {
    let up = voters.iter().filter(|voter| raft_status.is_caught_up(**voter)).count();
    let needed = voters.len() / 2 + 1;
    if up >= needed { Ok(()) } else { Err(QuorumShortfall { up, count: voters.len(), needed }) }
}

/// The number of voters that are responsive and caught up, of all voters, and of those that a quorum needs.
struct QuorumShortfall {
    up: usize,
    count: usize,
    needed: usize,
}

pub(super) fn membership_changing_error(error: &str) -> Status {
    status::status(Reason::MembershipChanging, error)
}

fn not_handed_over_error(reason: impl Into<Text>) -> Status {
    status::status(Reason::NotHandedOver, reason)
}

pub(super) fn unknown_member(node: NodeId) -> Status {
    status::status(Reason::MemberUnknown, text!("node {node} is not a member", node))
}

fn member_from_proto(field: &str, member: Option<&pb::Member>) -> Result<(NodeId, Member), Status> {
    let bad = |part: &str, message: &str| status::bad_field(&format!("{field}.{part}"), message);
    let member = member.ok_or_else(|| status::bad_field(field, "is missing"))?;
    let province = u8::try_from(province_code(member.node)).ok().and_then(Province::new);
    if province.is_none() || member.node.is_multiple_of(NODE_IDS_PER_PROVINCE) {
        let message = "must be province code × 1000000 + incarnation (from 1), for example 32000001";
        return Err(bad("node", message));
    }
    let peer = member.peer_address.clone();
    let api = member.api_address.clone();
    for (part, address) in [("peer_address", &peer), ("api_address", &api)] {
        if !is_host_and_port(address) {
            return Err(bad(part, "must be HOST:PORT"));
        }
    }
    Ok((member.node, Member { peer, api, ..Member::default() }))
}

fn is_host_and_port(address: &str) -> bool {
    let Some((host, port)) = address.rsplit_once(':') else { return false };
    !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0)
}

pub(super) fn members_from_proto(
    field: &str,
    members: &[pb::Member],
) -> Result<BTreeMap<NodeId, Member>, Status> {
    let mut by_node = BTreeMap::new();
    for (position, member) in members.iter().enumerate() {
        let (node, member) = member_from_proto(&format!("{field}[{position}]"), Some(member))?;
        if by_node.insert(node, member).is_some() {
            return Err(status::bad_field(&format!("{field}[{position}].node"), "is named twice"));
        }
    }
    Ok(by_node)
}
