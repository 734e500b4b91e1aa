//! Runs audits for operators, one at a time. An audit reports its progress, and stops when its
//! caller has gone.

use super::fault_status;
use crate::offline::audit::{self, AuditError, AuditProgress};
use crate::service::shared::NodeContext;
use proto::status;
use proto::v1::{self as pb, Reason, audit_response::Kind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinError;
use tonic::Status;

const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);
/// The number of progress reports that may wait for a slow client.
const QUEUED_MESSAGES: usize = 4;

/// A progress report or the final report of an audit, or the reason why it ended.
pub(super) type AuditMessage = Result<pb::AuditResponse, Status>;

/// Starts an audit, unless one is running. Returns its progress reports and the final report.
pub(super) fn start(
    shared: &Arc<NodeContext>,
    permits: &Arc<Semaphore>,
) -> Result<mpsc::Receiver<AuditMessage>, Status> {
    let permit =
        permits.clone().try_acquire_owned().map_err(|_| status::status(Reason::AuditUnderWay, ""))?;
    let audit_progress = Arc::new(AuditProgress::default());
    let state = shared.state.clone();
    let node = shared.pool.node();
    let mut task = tokio::task::spawn_blocking({
        let audit_progress = audit_progress.clone();
        move || {
            let result = audit::audit(&state, node, &audit_progress);
            // The permit is held until here, because an audit uses much memory until it ends.
            drop(permit);
            result
        }
    });

    let (sender, messages) = mpsc::channel(QUEUED_MESSAGES);
    let shared = shared.clone();
    let stopping = shared.stopping.clone();
    tokio::spawn(async move {
        let stop = crate::service::shared::until_stop(stopping.clone());
        tokio::pin!(stop);
        let result = loop {
            tokio::select! {
                result = &mut task => break result,
                () = &mut stop => {
                    audit_progress.stop();
                    break task.await;
                }
                () = sender.closed() => {
                    audit_progress.stop();
                    break task.await;
                }
                () = tokio::time::sleep(PROGRESS_INTERVAL) => {
                    let progress = pb::AuditProgress { records_read: audit_progress.records_read() };
                    // A slow client misses some of the progress reports.
                    sender.try_send(Ok(response(Kind::Progress(progress)))).ok();
                }
            }
        };

        if let Ok(Ok(report)) = &result {
            let findings = report.findings.len() as u64 + report.more_findings;
            shared.counters.audit_findings.store(findings, Ordering::Relaxed);
        }
        // The client may have gone.
        sender.send(final_response(result)).await.ok();
    });
    Ok(messages)
}

fn response(kind: Kind) -> pb::AuditResponse {
    pb::AuditResponse { kind: Some(kind) }
}

fn final_response(result: Result<Result<pb::AuditReport, AuditError>, JoinError>) -> AuditMessage {
    match result {
        Ok(Ok(report)) => Ok(response(Kind::Report(report))),
        Ok(Err(AuditError::Stopped)) => Err(status::status(Reason::NodeStopping, "")),
        Ok(Err(AuditError::Fault(fault))) => Err(fault_status(fault)),
        Err(error) => Err(Status::internal(error.to_string())),
    }
}
