//! Runs audits for operators, one at a time. An audit reports its progress, and stops when its
//! caller has gone.

use super::fault_status;
use crate::offline::audit::{self, Ended, Run};
use crate::shared::Shared;
use proto::status;
use proto::v1::{self as pb, Reason, audit_response::Kind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinError;
use tonic::Status;

/// The interval of progress reports.
const BEAT: Duration = Duration::from_secs(1);

/// A progress report or the final report of an audit, or the reason why it ended.
pub(super) type Step = Result<pb::AuditResponse, Status>;

/// Starts an audit, unless one is running. Returns its progress reports and the final report.
pub(super) fn start(shared: &Arc<Shared>, room: &Arc<Semaphore>) -> Result<mpsc::Receiver<Step>, Status> {
    let permit = room.clone().try_acquire_owned().map_err(|_| status::status(Reason::AuditUnderWay, ""))?;
    let run = Arc::new(Run::default());
    let state = shared.state.clone();
    let node = shared.pool.node();
    let mut work = tokio::task::spawn_blocking({
        let run = run.clone();
        move || {
            let ended = audit::audit(&state, node, &run);
            // The next audit may start only now, because this one has used much memory until here.
            drop(permit);
            ended
        }
    });
    let (sender, steps) = mpsc::channel(4);
    let (shared, stopping) = (shared.clone(), shared.stopping.clone());
    tokio::spawn(async move {
        let stop = crate::shared::until_stop(stopping.clone());
        tokio::pin!(stop);
        let ended = loop {
            tokio::select! {
                ended = &mut work => break ended,
                () = &mut stop => {
                    run.stop();
                    break work.await;
                }
                () = sender.closed() => {
                    run.stop();
                    break work.await;
                }
                () = tokio::time::sleep(BEAT) => {
                    let progress = pb::AuditProgress { records_read: run.records_read() };
                    // A slow client misses some of the progress reports.
                    sender.try_send(Ok(step(Kind::Progress(progress)))).ok();
                }
            }
        };
        if let Ok(Ok(report)) = &ended {
            let findings = report.findings.len() as u64 + report.more_findings;
            shared.audit_findings.store(findings, Ordering::Relaxed);
        }
        // The client may have gone.
        sender.send(last(ended)).await.ok();
    });
    Ok(steps)
}

fn step(kind: Kind) -> pb::AuditResponse {
    pb::AuditResponse { kind: Some(kind) }
}

fn last(ended: Result<Result<pb::AuditReport, Ended>, JoinError>) -> Step {
    match ended {
        Ok(Ok(report)) => Ok(step(Kind::Report(report))),
        Ok(Err(Ended::Stopped)) => Err(status::status(Reason::NodeStopping, "")),
        Ok(Err(Ended::Fault(fault))) => Err(fault_status(fault)),
        Err(error) => Err(Status::internal(error.to_string())),
    }
}
