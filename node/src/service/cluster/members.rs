//! Changes the members of the cluster for operators.
//!
//! Only the leader does this. Other nodes answer with the leader's address. Then the operator's
//! client asks there, with the operator's own certificate.

use super::{ClusterService, POLL};
use crate::listener::Origin;
use crate::raft::clocks::describe;
use crate::raft::{Member, NodeId, RaftStatus};
use crate::service::node_status::STATUS_TIMEOUT;
use crate::trust::identity::Identity;
use ledger::Province;
use proto::status;
use proto::v1::{self as pb, Reason};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;
use tonic::transport::{Channel, Endpoint};
use tonic::{Request, Status};

/// The longest time until there is another leader. It includes an election, in case the chosen node
/// does not take over.
const HANDED_OVER: Duration = Duration::from_secs(10);

/// The longest time that a call waits for a new learner. After that, the cluster's status shows
/// when it has caught up.
const CAUGHT_UP: Duration = Duration::from_secs(10);

/// The time in which a new leader hears from all its voters.
const HEARD_TIMEOUT: Duration = Duration::from_secs(2);

/// A client for the cluster service of another node.
type NodeClient = pb::cluster_client::ClusterClient<Channel>;

/// A request to change the members, and the operator who made it.
pub(super) struct Change<T> {
    asked: T,
    by: String,
}

impl<T> Change<T> {
    pub(super) fn of(request: Request<T>) -> Result<Change<T>, Status> {
        let from = Origin::of(request.extensions()).address;
        let by = format!("{} at {from}", Identity::of(request.extensions())?);
        Ok(Change { asked: request.into_inner(), by })
    }
}

impl ClusterService {
    /// Waits for a change of the members, and records it. Returns its log index.
    async fn changed(
        &self,
        changed: impl Future<Output = Result<u64, String>>,
        node: NodeId,
        change: &str,
        by: &str,
    ) -> Result<u64, Status> {
        let index = changed.await.map_err(|error| membership_changing(&error))?;
        tracing::info!(node, change, by, index, "the members have changed");
        if let Some(log) = self.shared.admin_log.get() {
            log.record(by, &format!("node/{node} {change}"), &format!("at index {index}"));
        }
        Ok(index)
    }

    pub(super) async fn handle_add_learner(
        &self,
        Change { asked, by }: Change<pb::AddLearnerRequest>,
    ) -> Result<pb::AddLearnerResponse, Status> {
        self.check_leads()?;
        let (node, member) = member_from_proto("member", asked.member.as_ref())?;
        let raft_status = self.shared.consensus.status();
        let index = match raft_status.members.get(&node) {
            Some(known) if (&known.peer, &known.api) == (&member.peer, &member.api) => {
                self.identify_member(node, member, known).await?;
                raft_status.membership.map_or(0, |at| at.index)
            }
            Some(known) => {
                return Err(status::status(Reason::MemberElsewhere, &format!("node {node} is at {known}")));
            }
            None => {
                if self.removed_until(&raft_status).await?.contains(&node) {
                    return Err(status::status(Reason::MemberRemoved, &format!("node {node} was removed")));
                }
                let member = self.identify(node, member).await?;
                self.contact(node, &member).await?;
                let added = self.shared.consensus.add_learner(node, member, &raft_status);
                self.changed(added, node, "added as a learner", &by).await?
            }
        };
        if asked.wait {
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
                    tokio::time::sleep(POLL).await;
                }
                Ok(false)
            };
            if !tokio::time::timeout(CAUGHT_UP, caught_up).await.unwrap_or(Ok(false))? {
                let text = "the learner was added and is still catching up";
                return Err(status::status(Reason::LearnerBehind, text));
            }
        }
        Ok(pb::AddLearnerResponse { index })
    }

    /// The ids of all removed members, up to the current membership.
    async fn removed_until(&self, raft_status: &RaftStatus) -> Result<BTreeSet<NodeId>, Status> {
        // They are in the state once the current membership is applied.
        let mut applied = self.shared.applied.clone();
        let since = raft_status.membership.map_or(0, |at| at.index);
        let decided =
            tokio::time::timeout(HEARD_TIMEOUT, applied.wait_for(|applied| *applied >= since)).await;
        if !matches!(decided, Ok(Ok(_))) {
            return Err(membership_changing("the last change of the members is not decided yet"));
        }
        let removed = crate::raft::removed(&self.shared.state.applied().membership);
        removed.map_err(|error| Status::internal(error.to_string()))
    }

    /// Asks a member for its id, at its address for clients. It must have the data directory in the
    /// membership.
    async fn identify_member(&self, node: NodeId, member: Member, known: &Member) -> Result<Member, Status> {
        let member = self.identify(node, member).await?;
        if member.instance != known.instance {
            let text = format!("node {node} at {member} has another data directory");
            return Err(status::status(Reason::WrongInstance, &text));
        }
        Ok(member)
    }

    /// Asks a node for its id, at its address for clients. Returns its entry for the membership.
    pub(super) async fn identify(&self, node: NodeId, member: Member) -> Result<Member, Status> {
        let absent = |why: &str| {
            let text = format!("node {node} at {}, its address for clients: {why}", member.api);
            status::status(Reason::MemberAbsent, &text)
        };
        let asked = async { self.node_client(node, &member)?.server_info(pb::ServerInfoRequest {}).await };
        let info = tokio::time::timeout(STATUS_TIMEOUT * 2, asked).await;
        let info = info.map_err(|_| absent("no answer"))?.map_err(|status| absent(status.message()))?;
        let info = info.into_inner();
        if info.node != node {
            return Err(absent(&format!("node {} answers there", info.node)));
        }
        if !info.cluster.is_empty() && info.cluster != self.shared.cluster_text() {
            let text = format!("node {node} belongs to cluster {}", info.cluster);
            return Err(status::status(Reason::WrongCluster, &text));
        }
        let instance = info.instance.as_ref().try_into().map_err(|_| absent("it is of an older version"))?;
        Ok(Member { instance, ..member })
    }

    /// Contacts a node at its address for other nodes. If it has no cluster yet, it joins this one. Its program must know
    /// the rules in force, or it would stop at its first snapshot.
    pub(super) async fn contact(&self, node: NodeId, member: &Member) -> Result<(), Status> {
        let absent = |why: Status| {
            let text =
                format!("node {node} at {}, its address for other nodes: {}", member.peer, why.message());
            status::status(Reason::MemberAbsent, &text)
        };
        let answer = self.shared.ask_status_at(node, member, 0, false).await.map_err(absent)?;
        let in_force = u32::from(match self.shared.reader()?.rule_level() {
            0 => ledger::rules::ActivateRules::KNOWN, // a new ledger begins with the newest rules
            level => level,
        });
        match answer.status.filter(|status| status.known_rule_level < in_force) {
            None => Ok(()),
            Some(pb::NodeStatus { known_rule_level: known, .. }) => {
                let text = format!(
                    "node {node} knows the rules up to level {known}, and the ledger needs level {in_force}: upgrade its program first"
                );
                Err(status::status(Reason::MemberTooOld, &text))
            }
        }
    }

    pub(super) async fn handle_move(
        &self,
        Change { asked, by }: Change<pb::MoveRequest>,
    ) -> Result<pb::MoveResponse, Status> {
        self.check_leads()?;
        let (node, member) = member_from_proto("member", asked.member.as_ref())?;
        let raft_status = self.member_when(node, |_| true).await?;
        let known = raft_status.members.get(&node).ok_or_else(|| unknown_member(node))?;
        let member = self.identify_member(node, member, known).await?;
        self.contact(node, &member).await?;
        let moved = self.shared.consensus.set_member(node, member, &raft_status);
        Ok(pb::MoveResponse { index: self.changed(moved, node, "moved", &by).await? })
    }

    pub(super) async fn handle_promote(
        &self,
        Change { asked: pb::PromoteRequest { node }, by }: Change<pb::PromoteRequest>,
    ) -> Result<pb::PromoteResponse, Status> {
        self.check_leads()?;
        let raft_status = self.member_when(node, |raft_status| raft_status.keeps_up(node)).await?;
        if !raft_status.keeps_up(node) {
            let matched = raft_status.matched.get(&node).copied().unwrap_or(0);
            let text = format!("node {node} has {matched} of {} entries", raft_status.last_log);
            return Err(status::status(Reason::LearnerBehind, &text));
        }
        let promoted = self.shared.consensus.promote(node, &raft_status);
        let index = self.changed(promoted, node, "is now a voter", &by).await?;
        Ok(pb::PromoteResponse { index, margin: self.shared.whole_status().await.margin })
    }

    pub(super) async fn handle_demote(
        &self,
        Change { asked: pb::DemoteRequest { node }, by }: Change<pb::DemoteRequest>,
    ) -> Result<pb::DemoteResponse, Status> {
        self.check_leads()?;
        let without = |raft_status: &RaftStatus| -> BTreeSet<NodeId> {
            raft_status.voters.iter().copied().filter(|voter| *voter != node).collect()
        };
        // During the change, majorities of both the old and the new voters decide.
        let decided = |raft_status: &RaftStatus| {
            has_quorum(raft_status, &raft_status.voters).is_ok()
                && has_quorum(raft_status, &without(raft_status)).is_ok()
        };
        let raft_status = self.member_when(node, decided).await?;
        for (when, voters) in [("current", &raft_status.voters), ("remaining", &without(&raft_status))] {
            if let Err((up, needed)) = has_quorum(&raft_status, voters) {
                let count = voters.len();
                let text =
                    format!("only {up} of the {count} {when} voters answer and keep up; {needed} must");
                return Err(status::status(Reason::QuorumAtRisk, &text));
            }
        }
        if node == raft_status.node && raft_status.voters.contains(&node) {
            let next = self.shared.consensus.hand_over(None, HANDED_OVER).await;
            let next = next.map_err(|why| not_handed_over(&why))?;
            return Err(self.ask_leader(next, raft_status.members.get(&next)));
        }
        let demoted = self.shared.consensus.demote(node, &raft_status);
        let index = self.changed(demoted, node, "is no longer a voter", &by).await?;
        Ok(pb::DemoteResponse { index, margin: self.shared.whole_status().await.margin })
    }

    pub(super) async fn handle_remove(
        &self,
        Change { asked: pb::RemoveRequest { node }, by }: Change<pb::RemoveRequest>,
    ) -> Result<pb::RemoveResponse, Status> {
        self.check_leads()?;
        let raft_status = self.member_when(node, |_| true).await?;
        if raft_status.voters.contains(&node) {
            let text = format!("node {0} votes: gongji cluster demote {0} first", node);
            return Err(status::status(Reason::MemberUnknown, &text));
        }
        let removed = self.shared.consensus.remove(node, &raft_status);
        Ok(pb::RemoveResponse { index: self.changed(removed, node, "removed", &by).await? })
    }

    pub(super) async fn handle_hand_over(
        &self,
        asked: pb::HandOverRequest,
    ) -> Result<pb::HandOverResponse, Status> {
        self.check_leads()?;
        let raft_status = self.shared.consensus.status();
        let to = Some(asked.node).filter(|node| *node != 0);
        if let Some(node) = to.filter(|node| !raft_status.voters.contains(node)) {
            return Err(status::status(Reason::MemberUnknown, &format!("node {node} does not vote")));
        }
        if to == Some(raft_status.node) {
            return Ok(pb::HandOverResponse { leader: raft_status.node });
        }
        let fit = |raft_status: &RaftStatus| {
            let mut others = raft_status.voters.iter().filter(|voter| **voter != raft_status.node);
            others.any(|voter| to.is_none_or(|to| to == *voter) && raft_status.keeps_up(*voter))
        };
        self.member_when(raft_status.node, fit).await?;
        if let Some(node) = to
            && let Some(ahead_ms) = self.shared.consensus.wrong_clock_of(node).await
        {
            // It would hand over at once.
            let clock = describe(ahead_ms);
            return Err(not_handed_over(&format!("the clock of node {node} is {clock}: set it first")));
        }
        let led = self.shared.consensus.hand_over(to, HANDED_OVER).await;
        Ok(pb::HandOverResponse { leader: led.map_err(|why| not_handed_over(&why))? })
    }

    /// Returns the state of consensus for a change of a member. Waits a moment until `well` is
    /// true, because a new leader has not heard from any member yet.
    async fn member_when(
        &self,
        node: NodeId,
        well: impl Fn(&RaftStatus) -> bool,
    ) -> Result<RaftStatus, Status> {
        let begun = Instant::now();
        loop {
            let raft_status = self.shared.consensus.status();
            if !raft_status.members.contains_key(&node) {
                return Err(unknown_member(node));
            }
            if well(&raft_status) || begun.elapsed() >= HEARD_TIMEOUT {
                return Ok(raft_status);
            }
            tokio::time::sleep(POLL).await;
        }
    }

    /// Refuses a change if another node leads, and names the leader.
    fn check_leads(&self) -> Result<(), Status> {
        if self.shared.consensus.leads() {
            return Ok(());
        }
        let (node, member) =
            self.shared.consensus.leader().ok_or_else(|| status::status(Reason::NoLeader, ""))?;
        Err(self.ask_leader(node, Some(&member)))
    }

    /// The status that sends an operator's client to the leader.
    fn ask_leader(&self, leader: NodeId, member: Option<&Member>) -> Status {
        let address = member.map(|member| self.shared.pool.resolve(leader, member).api).unwrap_or_default();
        let text = format!("node {leader} leads, at {address}");
        status::with_metadata(Reason::AskLeader, &text, &[("leader", &address)])
    }

    /// Creates a client for a node. Calls fail if another node answers at its address.
    fn node_client(&self, node: NodeId, member: &Member) -> Result<NodeClient, Status> {
        let endpoint = Endpoint::from_shared(format!("http://{}", member.api))
            .map_err(|error| Status::internal(error.to_string()))?;
        Ok(NodeClient::new(self.shared.pool.channel(node, &endpoint)))
    }
}

/// Checks that a majority of these voters answers and is up to date. Otherwise, returns the number
/// that is, and the number that is needed.
fn has_quorum(raft_status: &RaftStatus, voters: &BTreeSet<NodeId>) -> Result<(), (usize, usize)> {
    let up = voters.iter().filter(|voter| raft_status.keeps_up(**voter)).count();
    let needed = voters.len() / 2 + 1;
    if up >= needed { Ok(()) } else { Err((up, needed)) }
}

fn membership_changing(error: &str) -> Status {
    status::status(Reason::MembershipChanging, error)
}

fn not_handed_over(why: &str) -> Status {
    status::status(Reason::NotHandedOver, why)
}

fn unknown_member(node: NodeId) -> Status {
    status::status(Reason::MemberUnknown, &format!("node {node} is not a member"))
}

fn member_from_proto(field: &str, member: Option<&pb::Member>) -> Result<(NodeId, Member), Status> {
    let bad = |part: &str, problem: &str| status::bad_field(&format!("{field}.{part}"), problem);
    let member = member.ok_or_else(|| status::bad_field(field, "is missing"))?;
    let province = u8::try_from(member.node / 1_000_000).ok().and_then(Province::new);
    if province.is_none() || member.node.is_multiple_of(1_000_000) {
        let problem = "must be province code × 1000000 + incarnation (from 1), for example 32000001";
        return Err(bad("node", problem));
    }
    let peer = member.peer_address.clone();
    let api = member.api_address.clone();
    for (part, address) in [("peer_address", &peer), ("api_address", &api)] {
        let port = address.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)));
        if !port.is_some_and(|(host, port)| !host.is_empty() && port > 0) {
            return Err(bad(part, "must be HOST:PORT"));
        }
    }
    Ok((member.node, Member { peer, api, ..Member::default() }))
}

pub(super) fn members_from_proto(
    field: &str,
    members: &[pb::Member],
) -> Result<BTreeMap<NodeId, Member>, Status> {
    let mut found = BTreeMap::new();
    for (place, member) in members.iter().enumerate() {
        let (node, member) = member_from_proto(&format!("{field}[{place}]"), Some(member))?;
        if found.insert(node, member).is_some() {
            return Err(status::bad_field(&format!("{field}[{place}].node"), "is named twice"));
        }
    }
    Ok(found)
}
