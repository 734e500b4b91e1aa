//! A node with a past loses its files: it has filled one gap of its journal, still has another, and knows a
//! revocation.

use super::files::Files;
use super::table::{self, Case, Outcome};
use super::work;
use crate::country::Country;
use crate::deployment::ledger::ANSWER_TIMEOUT;
use crate::deployment::processes::Processes;
use crate::deployment::programs::Invocation;
use node::trust::issue::Authority;
use std::fs;
use std::path::Path;
use testbed::cluster::Cluster;
use tests::harness::wait_for;
use tests::program::{self, CommandOutput};

const LEADER: usize = 0;
const VICTIM: usize = 1;
const STOLEN: &str = "operator/stolen";
/// What the limit of the journal leaves beside its old segment: about two entries.
const SPARE_JOURNAL_BYTES: u64 = 1024;

pub async fn damage_node(country: &mut Country, processes: &mut Processes) -> Vec<String> {
    let older = live(country, processes).await;
    let cluster = &mut processes.cluster;
    let history = export(country, &cluster.address(LEADER)).await.expect("the leader has all entries");
    let last_index = cluster.status(VICTIM).await.expect("it runs").last_log_index;
    cluster.kill(VICTIM);
    let dir = cluster.nodes[VICTIM].data.clone();
    let intact = Files::read(&dir);
    // It keeps its inode, or else the directory would be refused as a copy.
    let version = country.folder.join("VERSION");
    fs::hard_link(dir.join("VERSION"), &version).expect("linked");

    let mut wrong = Vec::new();
    for case in Case::all(table::NODE, &intact, &older) {
        // The leader would notice that the node has lost the entries of the last case.
        if cluster.status(LEADER).await.is_none_or(|status| status.last_log_index > last_index) {
            cluster.terminate(LEADER).await;
            cluster.restart(LEADER).await.expect("it starts");
        }
        case.apply(&dir);
        let outcome = match cluster.restart(VICTIM).await {
            Err(exit) => case.refusal(&exit),
            Ok(()) => examine(country, cluster, &history, &intact).await,
        };
        wrong.extend(case.judge(outcome));
        cluster.kill(VICTIM);
        intact.put_back(&dir);
        fs::write(&version, &intact.0["VERSION"]).expect("written");
        fs::remove_file(dir.join("VERSION"))
            .and_then(|()| fs::hard_link(&version, dir.join("VERSION")))
            .expect("linked");
    }
    wrong
}

/// Gives the node its past. Returns its files from before the second gap.
async fn live(country: &mut Country, processes: &mut Processes) -> Files {
    let cluster = &mut processes.cluster;
    let leader = cluster.address(LEADER);
    purge_log(country, cluster).await;
    cluster.add_node(41_000_001);
    country
        .ledger
        .certificates
        .issue_for_node(41_000_001, cluster.nodes[VICTIM].clients.split(':').next().expect("a host"));
    cluster.restart(VICTIM).await.expect("it starts");
    let victim = cluster.address(VICTIM);
    let member = format!("41000001={},{victim}", cluster.nodes[VICTIM].peers);
    operate(country, &leader, &["cluster", "add-learner", "--wait", &member]).await;
    work(country).await;
    wait_for(ANSWER_TIMEOUT, "the first gap is filled", async || export(country, &victim).await.ok()).await;
    operate(country, &victim, &["cluster", "snapshot"]).await;
    let learned = cluster.nodes[VICTIM].data.join("last-archive");
    wait_for(ANSWER_TIMEOUT, "it learns of the archive", async || learned.exists().then_some(())).await;
    let head = country.folder.join("last.head").display().to_string();
    assert_eq!(command(country, "auditor", &victim, &["head", "--out", &head]).await.code, Some(0));
    cluster.terminate(VICTIM).await;
    let older = Files::read(&cluster.nodes[VICTIM].data);

    country.ledger.certificates.folder_of(STOLEN);
    let authority = country.folder.join("authority");
    Authority::open(&authority)
        .expect("it exists")
        .revoke(&STOLEN.parse().expect("a name"), None)
        .expect("revoked");
    fs::copy(authority.join("ca.crl"), country.folder.join("certs/32000001/ca.crl")).expect("copied");
    // A leader keeps its log for a member that it has heard from.
    cluster.terminate(LEADER).await;
    cluster.restart(LEADER).await.expect("it starts");
    country.disturbed_until = Some(std::time::Instant::now() + ANSWER_TIMEOUT);
    work(country).await;
    work(country).await;
    purge_log(country, cluster).await;
    work(country).await;
    restart_with_journal_limit(cluster, &older).await;
    processes.save_backup(&country.ledger).await;
    work(country).await;
    operate(country, &victim, &["cluster", "snapshot"]).await;
    work(country).await;
    processes.cluster.converged().await.expect("it catches up");
    assert!(export(country, &victim).await.is_err(), "the journal must have a gap");
    older
}

/// Starts the node with a limit that has room for its old segment until the node has fetched entries of its
/// second gap. With a smaller one, a checkpoint before the first fetch would prune that segment, and the node
/// would fetch nothing.
async fn restart_with_journal_limit(cluster: &mut Cluster, older: &Files) {
    let dir = cluster.nodes[VICTIM].data.clone();
    let limit = segment_bytes(&dir, "journal", |_| true) + SPARE_JOURNAL_BYTES;
    cluster.nodes[VICTIM].flags.push(format!("--state-journal-keep={limit}B"));
    cluster.restart(VICTIM).await.expect("it starts");
    wait_for(ANSWER_TIMEOUT, "fetched entries displace the old segment", async || {
        let fetched = segment_bytes(&dir, "backfill", |name| !older.0.contains_key(name));
        (fetched > SPARE_JOURNAL_BYTES).then_some(())
    })
    .await;
}

/// The size of the chosen segments in a folder of a node, which may be pruning them.
fn segment_bytes(dir: &Path, folder: &str, is_chosen: impl Fn(&str) -> bool) -> u64 {
    let entries = fs::read_dir(dir.join(folder)).expect("a folder").flatten();
    let segments = entries.filter(|entry| {
        let name = format!("{folder}/{}", entry.file_name().display());
        name.ends_with(".seg") && is_chosen(&name)
    });
    segments.flat_map(|entry| entry.metadata()).map(|file| file.len()).sum()
}

/// Lets the leader drop its log, so that a node which lacks entries gets a snapshot, and with it a gap.
async fn purge_log(country: &Country, cluster: &Cluster) {
    operate(country, &cluster.address(LEADER), &["cluster", "snapshot"]).await;
    wait_for(ANSWER_TIMEOUT, "the leader purges its log", async || {
        let status = cluster.status(LEADER).await?;
        // It keeps one entry of the snapshot.
        let first_entry = status.last_log_index - status.log_entries + 1;
        (status.snapshot_index > 1 && first_entry >= status.snapshot_index).then_some(())
    })
    .await;
}

/// Checks the records, the history, the revocation and the audit log of a node that has started.
async fn examine(
    country: &Country,
    cluster: &mut Cluster,
    history: &[String],
    intact: &Files,
) -> Result<Outcome, String> {
    let victim = cluster.address(VICTIM);
    let stolen = command(country, STOLEN, &victim, &["status", "--local"]).await;
    if !stolen.stderr.contains("evoked") {
        return Err(format!("a revoked certificate gets {stolen:?}"));
    }
    let statuses = cluster.converged().await.ok_or("it does not catch up")?;
    let audit = command(country, "operator", &victim, &["audit"]).await;
    if statuses[VICTIM].digest != statuses[LEADER].digest || audit.code != Some(0) {
        return Err(format!("its state differs: {audit:?}"));
    }
    if !export(country, &format!("{victim},{}", cluster.address(LEADER))).await?.starts_with(history) {
        return Err("its export lacks entries".into());
    }

    cluster.kill(VICTIM);
    let dir = &cluster.nodes[VICTIM].data;
    let mut days = intact.0.iter().filter(|(name, _)| name.starts_with("trail/"));
    if days.all(|(name, lines)| fs::read(dir.join(name)).is_ok_and(|now| now.starts_with(lines))) {
        return Ok(Outcome::Complete);
    }
    let audit_log = Invocation::new(program::gongji(), &[&"trail", dir]).finish(&country.clock).await;
    if audit_log.code == Some(8) {
        Ok(Outcome::Reported)
    } else {
        Err(format!("its audit log lacks lines: {audit_log:?}"))
    }
}

/// The decisions in the journals of these nodes. The first one answers as far as it can.
async fn export(country: &Country, addresses: &str) -> Result<Vec<String>, String> {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("journal.jsonl").display().to_string();
    let output = command(country, "auditor", addresses, &["ledger", "export", "--out", &file]).await;
    if output.code != Some(0) {
        return Err(output.stderr);
    }
    let lines = fs::read_to_string(file).expect("the export");
    Ok(lines.lines().filter(|line| line.contains("\"outcome\"")).map(String::from).collect())
}

pub async fn operate(country: &Country, address: &str, words: &[&str]) {
    let output = command(country, "operator", address, words).await;
    assert_eq!(output.code, Some(0), "{words:?}: {output:?}");
}

async fn command(country: &Country, role: &str, addresses: &str, words: &[&str]) -> CommandOutput {
    let certs = country.ledger.certificates.folder_of(role).display().to_string();
    let command = Invocation::new(program::gongji(), &[]).and(words);
    command.and(&["--certs", &certs, "--addr", addresses]).finish(&country.clock).await
}
