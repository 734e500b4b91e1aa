//! The last survey of the node's disk and ledger, for its status. `tasks::survey` takes it.

use super::fitness::WorkProgress;
use ledger::query::exports::LastExport;
use ledger::{Province, Stamp};
use parking_lot::Mutex;
use proto::Text;
use proto::v1::Warning;
use state::Sizes;
use std::sync::Arc;

/// A warning that applies to this node now.
#[derive(Debug)]
pub(crate) struct RaisedWarning {
    pub kind: Warning,
    /// The sentence for the operator.
    pub text: Text,
}

/// The result of one survey of the disk and the ledger.
#[derive(Debug, Default)]
pub(crate) struct Survey {
    /// The number of surveys so far.
    pub number: u64,
    pub sizes: Sizes,
    /// The free fraction of the disk.
    pub disk_free: Option<f64>,
    pub warnings: Vec<RaisedWarning>,
    /// The ledger's id. Empty before the ledger has begun.
    pub ledger: String,
    pub rule_level: u32,
    pub scheme_not_started: bool,
    /// Provinces for which the hard stop of the policy does not count, because they have no prepayment fund.
    pub without_fund: Vec<Province>,
    /// Provinces that are catching up after a restore.
    pub catching_up: Vec<Province>,
    /// The daily exports that are watched.
    pub exports: Vec<LastExport>,
    pub ledger_time: Stamp,
}

/// The surveys of a node.
#[derive(Debug, Default)]
pub(crate) struct Surveys {
    /// Held during a survey.
    pub lock: Arc<tokio::sync::Mutex<()>>,
    pub last: Mutex<Arc<Survey>>,
}

impl Surveys {
    /// The progress of the surveys, for detecting a disk that hangs.
    pub fn progress(&self) -> WorkProgress {
        WorkProgress { is_pending: self.lock.try_lock().is_err(), finished: self.last.lock().number }
    }
}
