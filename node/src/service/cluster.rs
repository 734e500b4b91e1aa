//! The service for operators: forms the cluster, changes its members, and shows its status.
//!
//! A cluster is formed once. The first call names the voters, and this node asks the others to join. When
//! they have a leader, it proposes the first transactions of the ledger: genesis, and the registration of
//! all provinces. From then on, only the leader changes the members. `members` does this, and
//! `autopilot` stores the settings with which the leader does it by itself.

mod autopilot;
mod members;

use super::{Reply, fault_status, node_status};
use crate::health::process;
use crate::listener::{Budget, Origin};
use crate::read::Freshness;
use crate::service::shared::NodeContext;
use crate::tasks::survey;
use crate::trust::identity::{Identity, province_code};
use futures::StreamExt;
use futures::TryStreamExt;
use futures::stream::BoxStream;
use host::clock::unsigned_transaction;
use ledger::command::{KinshipScope, Policy};
use ledger::rules::{ActivateRules, Genesis, RegisterProvince};
use ledger::{Call, Caller, Outcome, Province};
use members::{ChangeRequest, members_from_proto};
use proto::status;
use proto::text;
use proto::v1::{self as pb, Reason};
use state::Snapshot;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tonic::{Request, Response, Status};

/// Provinces whose in-province scope has all eight kinds of relatives, as published by November 2024.
const WIDE_KINSHIP_PROVINCES: [u8; 23] =
    [12, 13, 14, 21, 22, 23, 32, 33, 36, 37, 41, 42, 43, 45, 46, 51, 52, 53, 54, 61, 62, 64, 65];
/// The timeout for the election of a new cluster's first leader.
const FORM_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout for writing a snapshot that an operator has requested.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The gRPC service `gongji.v1.Cluster`.
pub struct ClusterService {
    pub(super) shared: Arc<NodeContext>,
    /// Has one permit, for one audit at a time.
    audit_permits: Arc<Semaphore>,
    /// Limits the concurrent backups.
    backups: Budget,
}

impl ClusterService {
    pub(crate) fn new(shared: Arc<NodeContext>) -> ClusterService {
        let backups = Budget::new(super::backup::MAX_CONCURRENT_BACKUPS);
        ClusterService { shared, audit_permits: Arc::new(Semaphore::new(1)), backups }
    }

    /// Proposes the first transactions of the ledger: genesis, and the registration of all provinces.
    async fn propose_genesis(&self, cluster: [u8; 16], policy: Policy) -> Result<u64, Status> {
        let mut calls = vec![Call::Genesis(Genesis { cluster, policy })];
        for province in Province::ALL.into_iter().filter_map(Province::new) {
            let is_wide = WIDE_KINSHIP_PROVINCES.contains(&province.code());
            let kinship = if is_wide { KinshipScope::Wide } else { KinshipScope::Narrow };
            calls.push(Call::RegisterProvince(RegisterProvince { province, kinship, effective: None }));
        }
        // A new ledger begins with the newest rules.
        calls.push(Call::ActivateRules(ActivateRules { level: ledger::level::LATEST }));

        let now = self.shared.consensus.now().await;
        let transactions = calls.into_iter().map(|call| unsigned_transaction(now, Caller::National, call));
        let answers = self.shared.proposer.submit(transactions.collect::<Vec<_>>()).await;
        let answers = answers.map_err(|error| status::status(error.reason(), ""))?;
        for answer in &answers {
            if let Outcome::Refused(refusal, _) = answer.outcome {
                return Err(status::status(Reason::AlreadyFormed, refusal.name()));
            }
        }
        Ok(answers.first().map_or(0, |answer| answer.position.index))
    }

    /// True if this node has applied the ledger's genesis transaction.
    async fn has_genesis(&self) -> Result<bool, Status> {
        self.shared.read(|state| state.ledger.is_some()).await
    }

    /// Waits until there is a leader and this node has applied everything from it.
    async fn wait_for_leader(&self) -> Result<(), Status> {
        let elected = async {
            while self.shared.reads.wait(Freshness::Linearizable).await.is_err() {
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        let timed_out = |_| {
            let message = "no leader was elected: check that all voters are running and can reach one another, then init again";
            status::status(Reason::NoLeader, message)
        };
        tokio::time::timeout(FORM_TIMEOUT, elected).await.map_err(timed_out)
    }
}

#[tonic::async_trait]
impl pb::cluster_server::Cluster for ClusterService {
    async fn init(&self, request: Request<pb::InitRequest>) -> Reply<pb::InitResponse> {
        let request = request.into_inner();
        let node = self.shared.pool.node();
        let mut voters = members_from_proto("voters", &request.voters)?;
        if !voters.contains_key(&node) {
            let message =
                text!("this is node {node}: it must be one of the voters, or ask one of them", node);
            return Err(status::bad_field("voters", message));
        }
        let policy = match &request.policy {
            Some(policy) => wire::policy_from_proto("policy", policy)?,
            None => Policy::OCTOBER_2026,
        };
        if self.has_genesis().await? {
            return Err(status::status(Reason::AlreadyFormed, "this node is part of a cluster already"));
        }

        // An `init` that was interrupted continues with the same cluster.
        let cluster = match (self.shared.pool.cluster(), request.cluster.as_str()) {
            (Some(known), _) => known,
            (None, "") => uuid::Uuid::now_v7().into_bytes(),
            (None, message) => wire::cluster_from_proto("cluster", message)?,
        };
        // Every node is asked for its id before any of them is bound to the cluster.
        for (node, member) in &mut voters {
            *member = self.identify_member(*node, member.clone()).await?;
        }
        self.shared.set_cluster(cluster)?;
        let joins = voters.iter().map(|(node, member)| self.join_peer(*node, member));
        futures::future::try_join_all(joins.collect::<Vec<_>>()).await?;

        tracing::info!(cluster = wire::cluster_to_proto(cluster), voters = voters.len(), "forming a cluster");
        if self.shared.consensus.status().members.is_empty() {
            let formed = self.shared.consensus.initialize(voters).await;
            formed.map_err(|error| status::status(Reason::AlreadyFormed, error))?;
        }
        self.wait_for_leader().await?;
        let genesis_index = self.propose_genesis(cluster, policy).await?;
        let cluster = wire::cluster_to_proto(cluster);
        Ok(Response::new(pb::InitResponse { cluster, genesis_index }))
    }

    async fn status(&self, request: Request<pb::StatusRequest>) -> Reply<pb::StatusResponse> {
        let identity = Identity::of(request.extensions())?;
        let response = if request.get_ref().local {
            let survey = self.shared.tasks.surveyor.survey(survey::CLIENT_TIMEOUT).await;
            let status =
                node_status::of_node_with_digest(&self.shared, &survey, request.get_ref().digest_index);
            let digest_index = status.digest_index;
            node_status::response(&self.shared, &survey, vec![status], digest_index)
        } else {
            node_status::of_cluster(&self.shared).await
        };
        Ok(Response::new(pb::StatusResponse {
            exports: node_status::exports(&self.shared, &identity),
            ..response
        }))
    }

    async fn add_learner(&self, request: Request<pb::AddLearnerRequest>) -> Reply<pb::AddLearnerResponse> {
        self.handle_add_learner(ChangeRequest::of(request)?).await.map(Response::new)
    }

    async fn r#move(&self, request: Request<pb::MoveRequest>) -> Reply<pb::MoveResponse> {
        self.handle_move(ChangeRequest::of(request)?).await.map(Response::new)
    }

    async fn promote(&self, request: Request<pb::PromoteRequest>) -> Reply<pb::PromoteResponse> {
        self.handle_promote(ChangeRequest::of(request)?).await.map(Response::new)
    }

    async fn demote(&self, request: Request<pb::DemoteRequest>) -> Reply<pb::DemoteResponse> {
        self.handle_demote(ChangeRequest::of(request)?).await.map(Response::new)
    }

    async fn remove(&self, request: Request<pb::RemoveRequest>) -> Reply<pb::RemoveResponse> {
        self.handle_remove(ChangeRequest::of(request)?).await.map(Response::new)
    }

    async fn hand_over(&self, request: Request<pb::HandOverRequest>) -> Reply<pb::HandOverResponse> {
        self.handle_hand_over(request.into_inner()).await.map(Response::new)
    }

    async fn set_autopilot(
        &self,
        request: Request<pb::SetAutopilotRequest>,
    ) -> Reply<pb::SetAutopilotResponse> {
        self.handle_set_autopilot(ChangeRequest::of(request)?).await.map(Response::new)
    }

    async fn snapshot(&self, _request: Request<pb::SnapshotRequest>) -> Reply<pb::SnapshotResponse> {
        let applied = *self.shared.applied.borrow();
        self.shared.consensus.trigger_snapshot().await.map_err(fault_status)?;
        let written = async {
            loop {
                let current = self.shared.state.current_snapshot().map_err(fault_status)?;
                if let Some(snapshot) = current.filter(|latest| latest.applied.index() >= applied) {
                    return Ok::<_, Status>(snapshot);
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        let timed_out = |_| Status::deadline_exceeded("the snapshot is still being written");
        let Snapshot { applied, bytes, .. } =
            tokio::time::timeout(SNAPSHOT_TIMEOUT, written).await.map_err(timed_out)??;
        Ok(Response::new(pb::SnapshotResponse {
            index: applied.index(),
            bytes,
            digest: hex::encode(applied.digest),
        }))
    }

    type AuditStream = BoxStream<'static, super::audit::AuditMessage>;

    async fn audit(&self, _request: Request<pb::AuditRequest>) -> Reply<Self::AuditStream> {
        let messages = super::audit::start(&self.shared, &self.audit_permits)?;
        Ok(Response::new(tokio_stream::wrappers::ReceiverStream::new(messages).boxed()))
    }

    type BackupStream = BoxStream<'static, Result<pb::BackupResponse, Status>>;

    async fn backup(&self, request: Request<pb::BackupRequest>) -> Reply<Self::BackupStream> {
        let origin = Origin::of(request.extensions());
        super::backup::stream_backup(&self.shared, &self.backups, None, origin).map(Response::new)
    }

    type BackupChangesStream = BoxStream<'static, Result<pb::BackupChangesResponse, Status>>;

    async fn backup_changes(
        &self,
        request: Request<pb::BackupChangesRequest>,
    ) -> Reply<Self::BackupChangesStream> {
        let origin = Origin::of(request.extensions());
        let since = request.get_ref().since;
        let chunks = super::backup::stream_backup(&self.shared, &self.backups, Some(since), origin)?;
        Ok(Response::new(Box::pin(chunks.map_ok(|chunk| pb::BackupChangesResponse { backup: Some(chunk) }))))
    }

    async fn confirm_backup(
        &self,
        request: Request<pb::ConfirmBackupRequest>,
    ) -> Reply<pb::ConfirmBackupResponse> {
        super::backup::confirm(&self.shared, &request.get_ref().cluster, &self.shared.confirmed.backup)?;
        Ok(Response::new(pb::ConfirmBackupResponse {}))
    }

    async fn confirm_archive(
        &self,
        request: Request<pb::ConfirmArchiveRequest>,
    ) -> Reply<pb::ConfirmArchiveResponse> {
        let confirmed = &self.shared.confirmed;
        let is_national = Identity::of(request.extensions())?.is_national_operator();
        let last = if is_national { &confirmed.archive } else { &confirmed.provincial_archive };
        super::backup::confirm(&self.shared, &request.get_ref().cluster, last)?;
        if is_national && request.get_ref().is_test_overdue {
            confirmed.overdue_test.advance_to(::ledger::Stamp(last.at_ms()), self.shared.clock.now());
        }
        Ok(Response::new(pb::ConfirmArchiveResponse {}))
    }

    type ReadLogStream = BoxStream<'static, Result<pb::ReadLogResponse, Status>>;

    async fn read_log(&self, request: Request<pb::ReadLogRequest>) -> Reply<Self::ReadLogStream> {
        let origin = Origin::of(request.extensions());
        super::backup::read_log(&self.shared, request.into_inner(), origin).map(Response::new)
    }

    async fn diagnose(&self, _request: Request<pb::DiagnoseRequest>) -> Reply<pb::DiagnoseResponse> {
        let metrics = super::metrics::render(&self.shared).await;
        Ok(Response::new(pb::DiagnoseResponse {
            metrics,
            settings: process::settings(),
            log: process::log(),
        }))
    }

    async fn open_console(&self, request: Request<pb::OpenConsoleRequest>) -> Reply<pb::OpenConsoleResponse> {
        let origin = Origin::of(request.extensions());
        let identity = Identity::of(request.extensions())?;
        let address = self.shared.addresses.console.to_string();
        let secret = match (identity, &self.shared.sessions, self.shared.pool.certificate()) {
            (Identity::Named(holder), Some(sessions), Some(certificate)) => {
                let link = sessions.create_link(origin, holder, certificate.keyring().keys());
                link.ok_or_else(|| status::status(Reason::Overloaded, "too many browsers are signed in"))?
            }
            _ => String::new(),
        };
        Ok(Response::new(pb::OpenConsoleResponse { address, secret }))
    }

    async fn server_info(&self, request: Request<pb::ServerInfoRequest>) -> Reply<pb::ServerInfoResponse> {
        /// The maximum number of a certificate's names in the response. A gateway has one for each of its
        /// institutions.
        const MAX_NAMES: usize = 100;
        let identity = Identity::of(request.extensions())?;
        let mut names: Vec<_> = identity.names().unwrap_or_default().iter().collect();
        names.sort();
        let names = names.into_iter().take(MAX_NAMES).map(ToString::to_string).collect();
        let node = self.shared.pool.node();
        let key = self.shared.notary.key().await.map_err(fault_status)?;
        Ok(Response::new(pb::ServerInfoResponse {
            rule_level: self.shared.state.rule_level().into(),
            version: env!("CARGO_PKG_VERSION").into(),
            node,
            province: province_code(node).to_string(),
            cluster: self.shared.cluster_id_text(),
            batch_max: crate::propose::BATCH_MAX as u32,
            message_bytes_max: super::MAX_API_MESSAGE_BYTES as u64,
            instance: self.shared.pool.data_dir_id().to_vec().into(),
            ledger: self.shared.tasks.surveyor.ledger_id_text().await,
            applied_index: self.shared.state.applied().index(),
            time: Some(wire::stamp_to_proto(self.shared.consensus.time())),
            witness_key: key.unwrap_or_default(),
            names,
        }))
    }
}
