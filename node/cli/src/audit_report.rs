//! The audit of a running node, and the rendering of an audit's report.

use crate::connect::{Nodes, connect};
use crate::show;
use client::trust::Purpose;
use comfy_table::Cell;
use indicatif::ProgressBar;
use program::i18n::fixed;
use program::{CliError, Exit};
use proto::v1;
use proto::v1::audit_response::Kind;
use std::time::Duration;
use tokio::time::timeout;

/// The longest wait for a message during an audit. A node sends its progress every second.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Audits the first node that answers.
pub async fn audit_running(nodes: &Nodes, bar: &ProgressBar) -> Result<v1::AuditReport, CliError> {
    let node = connect(nodes, Purpose::Operate).await?;
    let response = node.cluster().audit(v1::AuditRequest {}).await;
    let mut stream = response.map_err(node.call_error("audit"))?.into_inner();
    loop {
        let no_answer = || {
            CliError::new(Exit::Unreachable, tr!("audit at {}: the node no longer answers", node.address))
                .next(format!("gongji status --addr {}", node.address))
        };
        let message = timeout(IDLE_TIMEOUT, stream.message()).await.map_err(|_| no_answer())?;
        match message.map_err(node.call_error("audit"))?.map(|message| message.kind) {
            Some(Some(Kind::Progress(progress))) => bar.set_position(progress.records_read),
            Some(Some(Kind::Report(report))) => return Ok(report),
            // A newer version may send other kinds of messages.
            Some(None) => {}
            None => return Err(no_answer()),
        }
    }
}

/// Formats the report.
pub fn render(report: &v1::AuditReport) -> String {
    let digest = report.digest.get(..8).unwrap_or_default();
    let mut page = tr!(
        "state of {} at index {}, digest {digest}…, audited in {} ms",
        proto::provinces::node_label(report.node),
        report.index,
        digest,
        report.took_ms
    );
    let mut table = show::table(&["#", "checked", "findings", "what"]);
    for v1::AuditedInvariant { number, what, checked, findings } in &report.invariants {
        let [number, checked, findings] = [u64::from(*number), *checked, *findings].map(show::number);
        table.add_row([number, checked, findings, Cell::new(fixed(what))]);
    }
    page += &format!("\n{}\n{}", show::render(&table), verdict(report));
    page
}

fn verdict(report: &v1::AuditReport) -> String {
    let count = report.findings.len() as u64 + report.more_findings;
    if count == 0 {
        return tr!("all {} invariants hold", report.invariants.len());
    }
    let mut text =
        tr!("{count} FINDINGS: compare the state with that of other nodes, and keep this one's files", count);
    for finding in &report.findings {
        let v1::AuditFinding { invariant, place, what } = finding;
        text += &format!("\n{invariant:>2}  {}", tr!("{}, at {place}", fixed(what), place));
    }
    if report.more_findings > 0 {
        text += &format!("\n{}", tr!("and {} more", report.more_findings));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_page_lists_every_invariant_and_then_every_finding() {
        let invariant = |number, findings| v1::AuditedInvariant {
            number,
            what: format!("things of kind {number}"),
            checked: 120,
            findings,
        };
        let clean = v1::AuditReport {
            node: 32_000_001,
            index: 1311,
            digest: "9af3c01e77aa".into(),
            invariants: vec![invariant(1, 0), invariant(2, 0)],
            took_ms: 12,
            ..Default::default()
        };
        let shown = render(&clean);
        assert!(shown.starts_with("state of 32000001 江苏 at index 1311, digest 9af3c01e…"), "{shown}");
        assert!(shown.contains("things of kind 2") && shown.ends_with("all 2 invariants hold"), "{shown}");
        let finding = v1::AuditFinding { invariant: 2, place: "Account(..)".into(), what: "too much".into() };
        let bad = v1::AuditReport { findings: vec![finding], more_findings: 4, ..clean };
        let shown = render(&bad);
        assert!(shown.contains("5 FINDINGS") && shown.ends_with("and 4 more"), "{shown}");
        assert!(shown.contains(" 2  too much, at Account(..)"), "{shown}");
    }
}
