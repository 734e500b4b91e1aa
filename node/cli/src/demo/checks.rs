//! The checks after the load: of the replicas, of the history of all calls, of the money, and of a receipt.

use super::narrator::Narrator;
use super::parties::Parties;
use super::sums;
use crate::audit_report;
use crate::bench;
use crate::cli_error::{CliError, from_testbed};
use crate::connect::Nodes;
use crate::remote::{status, witnesses};
use client::proof::{Proof, ProofRefused, Proved, WitnessPolicy};
use indicatif::ProgressBar;
use testbed::checker;
use testbed::cluster::Cluster;
use testbed::entries::EntryStream;
use testbed::history::History;

/// Runs the checkers on the history, compares Jiangsu's book with the ledger, and audits the ledger.
pub async fn verify(
    cluster: &Cluster,
    killed: usize,
    history: &History,
    parties: &Parties,
    narrator: &mut Narrator,
) -> Result<(), CliError> {
    // Wait for the bridge first, because the replicas must be idle to be compared.
    let compared = parties.jiangsu.compare().await;
    let overview = bench::wait_for_convergence(&bench::nodes_of(cluster)).await?;
    let last_index = history.last_index();
    let is_caught_up = overview.nodes.iter().all(|node| node.applied_index >= last_index);
    let what = tr!("all {} nodes hold the same state, the killed one too", overview.nodes.len());
    let are_equal = is_caught_up && overview.compared_index > 0 && overview.digests_equal;
    narrator.check(&what, are_equal, status::render(&overview));

    // Read from the node that was killed, which must have the whole journal again.
    let restarted = cluster.client_of(killed);
    let entries = EntryStream::read(&restarted, last_index).await.map_err(from_testbed)?.entries;
    let ops = history.ops();
    let acknowledged = ops.iter().filter(|op| op.answers().next().is_some()).count();
    let what = tr!(
        "each of the {acknowledged} acknowledged requests stands in the ledger exactly once, where its answer said",
        acknowledged
    );
    let mut violations = checker::check_stream_in_order("the killed node", &entries);
    violations.extend(checker::check_acknowledged_once(&ops, &entries));
    narrator.check(&what, violations.is_empty(), first_violation(&violations));
    let violations = checker::check_real_time_order(&ops, &[]);
    let what = tr!("each answered request comes before all that were sent after its answer");
    narrator.check(&what, violations.is_empty(), first_violation(&violations));

    let book = &parties.jiangsu.book;
    let (accounts, _) = book.totals();
    let what = tr!(
        "Jiangsu's book agrees with the ledger in what its {accounts} accounts have frozen and spent",
        accounts
    );
    narrator.check(&what, compared.is_ok(), compared.unwrap_or_else(|error| error.to_string()));
    sums::check_money(&restarted, &entries, last_index, book, narrator).await?;

    let nodes = Nodes { addresses: vec![cluster.address(killed)], ..bench::nodes_of(cluster) };
    let report = audit_report::audit_running(&nodes, &ProgressBar::hidden()).await?;
    let checked: u64 = report.invariants.iter().map(|invariant| invariant.checked).sum();
    let what = tr!(
        "the ledger's own audit finds nothing wrong ({} invariants, {checked} things checked)",
        report.invariants.len(),
        checked
    );
    narrator.check(&what, checked > 0 && report.findings.is_empty(), audit_report::render(&report));
    Ok(())
}

/// Checks the receipt of a payment with nothing but the public keys of the provinces.
pub async fn prove(
    cluster: &Cluster,
    payment: &str,
    count: usize,
    narrator: &mut Narrator,
) -> Result<(), CliError> {
    let witnesses = witnesses::policy(&bench::nodes_of(cluster)).await?;
    let position =
        payment.split_once('-').and_then(|(index, place)| Some((index.parse().ok()?, place.parse().ok()?)));
    let (index, place) = position.unwrap_or_default();
    let receipt = cluster.client(0).prove(index, place).await.map_err(CliError::from)?.to_string();
    let proved = verify_offline(&receipt, &witnesses);
    let signed = proved.as_ref().map_or(0, |proved| proved.quorum.signed.len());
    let what = tr!(
        "the receipt of his payment {payment} is proved offline: signed by {signed} of {count} provinces",
        payment,
        signed,
        count
    );
    let error = proved.err().map_or_else(String::new, |refused| refused.to_string());
    narrator.check(&what, signed > count / 2, error);
    Ok(())
}

/// Verifies a receipt without a node, from its text and that of the witnesses' policy alone.
fn verify_offline(receipt: &str, witnesses: &str) -> Result<Proved, ProofRefused> {
    receipt.parse::<Proof>()?.verify(&witnesses.parse::<WitnessPolicy>()?)
}

fn first_violation(violations: &checker::Violations) -> &str {
    violations.first().map_or("", String::as_str)
}
