//! The background tasks of a node. Each is a struct whose fields are all that it uses. `server/wiring.rs`
//! starts them.
//!
//! * `tick` proposes an entry when something in the ledger has expired.
//! * `restrictions` records revocations and the like in the ledger.
//! * `heads` collects the signatures of all nodes over the ledger's history (signed tree heads).
//! * `gossip` compares digests with the other nodes, and learns their revocation lists and times of backups.
//! * `promise_check` stops a node that has lost a vote or an acknowledged entry.
//! * `progress` samples the node's work for its health check. `survey` inspects its disk and its ledger for
//!   the status.
//! * `autopilot` replaces absent voters, and returns the lead to preferred nodes.
//! * `scrub` reads all files from time to time, and repairs damage.
//! * `backfill` fills the gaps of the journal from other nodes.
//! * `feed_index` notes the provinces that each decision concerns.
//! * `audit_log` signs the end of the audit log.
//! * `warnings` finds problems of the node before they lead to an outage.

pub(crate) mod audit_log;
pub(crate) mod autopilot;
pub(crate) mod backfill;
pub(crate) mod feed_index;
pub(crate) mod gossip;
pub(crate) mod heads;
mod own_transaction;
pub(crate) mod progress;
pub(crate) mod promise_check;
pub(crate) mod restrictions;
pub(crate) mod scrub;
pub(crate) mod survey;
pub(crate) mod tick;
pub(crate) mod warnings;

use std::sync::Arc;

/// The background tasks that the services call.
pub(crate) struct Tasks {
    pub autopilot: Arc<autopilot::Autopilot>,
    pub backfill: Arc<backfill::Backfill>,
    pub heads: Arc<heads::TreeHeadTask>,
    pub health: Arc<progress::Health>,
    pub promise_check: Arc<promise_check::PromiseCheck>,
    pub restrictions: Arc<restrictions::RestrictionsRecorder>,
    pub scrub: Arc<scrub::ScrubTask>,
    pub surveyor: Arc<survey::StatusSurveyor>,
    pub warnings: Arc<warnings::Warnings>,
}
