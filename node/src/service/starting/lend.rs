//! Serves the readable log entries, parts and journal records of a starting node to its peers.

use super::{StartingNode, refusal};
use crate::offline::data_dir::DataDir;
use crate::raft::load_members;
use crate::raft::salvage::SalvagedLog;
use crate::service::peer::restored_from_copy_error;
use crate::service::peer::serve_snapshot::{MAX_RESPONSE_BYTES, wanted_parts};
use crate::service::{fault_status, task_status};
use crate::trust::identity::Identity;
use bytes::Bytes;
use host::fault::Fault;
use parking_lot::{Mutex, RwLock};
use proto::v1 as pb;
use state::State;
use std::path::PathBuf;
use std::sync::Arc;
use tonic::{Request, Status};

/// The files of a starting node. The startup code and the peers read them, and only the startup code changes
/// them.
pub(crate) struct StartupFiles {
    dir: PathBuf,
    is_copy: bool,
    /// The log, read on first use. The lock is held while its files are read or replaced.
    log: Mutex<Option<Arc<SalvagedLog>>>,
    /// The state, while it is open. Readers hold the lock, so that the startup code can close it safely.
    state: RwLock<Option<State>>,
}

impl StartupFiles {
    pub fn new(data_dir: &DataDir) -> StartupFiles {
        let dir = data_dir.path.clone();
        StartupFiles { dir, is_copy: data_dir.is_copy(), log: Mutex::default(), state: RwLock::default() }
    }

    /// The readable records of the log. It blocks.
    pub fn log(&self) -> Result<Arc<SalvagedLog>, Fault> {
        let mut log = self.log.lock();
        match &*log {
            Some(read) => Ok(read.clone()),
            None => Ok(log.insert(Arc::new(SalvagedLog::read(&self.dir.join("log"))?)).clone()),
        }
    }

    /// Changes the log's files while no peer can see them half changed. It blocks.
    pub fn change_log<T>(&self, change: impl FnOnce() -> Result<T, Fault>) -> Result<T, Fault> {
        let mut log = self.log.lock();
        let result = change()?;
        *log = None;
        Ok(result)
    }

    /// Shares the state with peers, or withdraws it. It blocks.
    pub fn share_state(&self, state: Option<State>) {
        *self.state.write() = state;
    }

    fn with_state<T>(&self, read: impl FnOnce(&State) -> T) -> Option<T> {
        self.state.read().as_ref().map(read)
    }

    fn is_member(&self, node: u64) -> bool {
        let is_saved = load_members(&self.dir).is_some_and(|members| members.contains_key(&node));
        is_saved || self.log().is_ok_and(|log| log.has_member(node))
    }
}

impl StartingNode {
    /// Checks that a request comes from the node that it names, and is addressed to this node. Returns the
    /// header of the response. Only a running node reports what is wrong with a header.
    fn check_header<T>(
        &self,
        request: &Request<T>,
        header: Option<&pb::PeerHeader>,
    ) -> Result<pb::PeerHeader, Status> {
        let header = header.ok_or_else(refusal)?;
        Identity::of(request.extensions())?.authenticate_node(header.from)?;
        let is_for_this_node = header.to == self.pool.node()
            && header.instance == self.pool.data_dir_id()[..]
            && self.pool.cluster().is_some_and(|cluster| header.cluster == cluster[..]);
        if is_for_this_node { Ok(self.pool.reply_header(header.from)) } else { Err(refusal()) }
    }

    /// Reads from the files for a peer, if that is a member.
    async fn read_for_peer<T: Send + 'static>(
        self: Arc<Self>,
        peer: u64,
        read: impl FnOnce(&StartupFiles) -> Result<T, Status> + Send + 'static,
    ) -> Result<T, Status> {
        let checked = move || if self.files.is_member(peer) { read(&self.files) } else { Err(refusal()) };
        host::blocking(checked).await.map_err(task_status)?
    }

    /// Answers only a request for the full status. A short status would be mistaken for that of a running
    /// node.
    pub(super) async fn node_status(
        self: Arc<Self>,
        request: Request<pb::NodeStatusRequest>,
    ) -> Result<pb::NodeStatusResponse, Status> {
        let header = Some(self.check_header(&request, request.get_ref().header.as_ref())?);
        if request.get_ref().digest_only {
            return Err(refusal());
        }
        let fitness = pb::Fitness::Starting.into();
        Ok(pb::NodeStatusResponse { header, status: Some(self.status()), fitness, ..Default::default() })
    }

    pub(super) async fn describe_log(
        self: Arc<Self>,
        request: Request<pb::DescribeLogRequest>,
    ) -> Result<pb::DescribeLogResponse, Status> {
        let header = self.check_header(&request, request.get_ref().header.as_ref())?;
        if self.files.is_copy {
            return Err(restored_from_copy_error());
        }
        let described = self.read_for_peer(header.to, |files| {
            let membership = files.with_state(|state| state.applied().membership).unwrap_or_default();
            let log = files.log().map_err(fault_status)?;
            // A folder without a vote may be the mount point of a missing disk.
            if log.is_blank() { Err(refusal()) } else { Ok(log.describe(&membership)) }
        });
        Ok(pb::DescribeLogResponse { header: Some(header), ..described.await? })
    }

    pub(super) async fn get_entries(
        self: Arc<Self>,
        request: Request<pb::GetEntriesRequest>,
    ) -> Result<pb::GetEntriesResponse, Status> {
        let header = self.check_header(&request, request.get_ref().header.as_ref())?;
        let wanted = request.get_ref().first..=request.get_ref().last;
        let lent = self.read_for_peer(header.to, |files| {
            // Holds the lock, because an entry whose file is being replaced would be mistaken for a lost
            // entry.
            files.log().map_err(fault_status)?;
            files.log.lock().as_ref().map(|log| log.lend(wanted)).ok_or_else(refusal)
        });
        Ok(pb::GetEntriesResponse { header: Some(header), ..lent.await? })
    }

    pub(super) async fn get_parts(
        self: Arc<Self>,
        request: Request<pb::GetPartsRequest>,
    ) -> Result<pb::GetPartsResponse, Status> {
        let header = self.check_header(&request, request.get_ref().header.as_ref())?;
        let wanted = wanted_parts(request.get_ref())?;
        let max_bytes = request.get_ref().most_bytes.min(MAX_RESPONSE_BYTES) as usize;
        let read = move |state: &State| pb::GetPartsResponse {
            header: None,
            parts: state.parts_for_peer(&wanted, &[], max_bytes).into_iter().map(Bytes::from).collect(),
            stored_bytes: state.parts_bytes(),
        };
        let lent = self.read_for_peer(header.to, |files| files.with_state(read).ok_or_else(refusal));
        Ok(pb::GetPartsResponse { header: Some(header), ..lent.await? })
    }

    pub(super) async fn get_records(
        self: Arc<Self>,
        request: Request<pb::GetRecordsRequest>,
    ) -> Result<pb::GetRecordsResponse, Status> {
        let header = self.check_header(&request, request.get_ref().header.as_ref())?;
        let from = request.get_ref().from;
        let max_bytes = request.get_ref().most_bytes.min(MAX_RESPONSE_BYTES) as usize;
        let read = move |state: &State| state.journal_bytes_for_peer(from, max_bytes).map_err(fault_status);
        let records =
            self.read_for_peer(header.to, move |files| files.with_state(read).ok_or_else(refusal)?).await?;
        Ok(pb::GetRecordsResponse { header: Some(header), records: records.into() })
    }
}
