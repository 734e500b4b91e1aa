//! The settings, the start, and the metrics.

use super::process::{DeskProcess, PERSON_KEY};
use crate::gateway::check_metrics;
use crate::program::{CommandOutput, Secured, run, wait_until};
use gateway::PersonKey;
use std::path::Path;

async fn run_desk(desk: &DeskProcess, more: &[&str]) -> CommandOutput {
    let mut command = desk.command();
    command.args(more);
    run(command.into()).await
}

/// The files of Jiangsu's desk, with a certificate for the ledger that has some name.
fn desk_with_certificate(secured: &Secured, name: &str) -> DeskProcess {
    let folder = name.replace('/', "-");
    secured.issue(&folder, name);
    DeskProcess::new(Path::new(&secured.path(&folder)), "32", &secured.cluster.node.api_address().to_string())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_does_not_start_with_settings_that_cannot_work() {
    let secured = Secured::new().await;
    let mut desk = desk_with_certificate(&secured, "desk/32");
    assert_eq!(run_desk(&desk, &["--check"]).await.done("").err, "");
    for (old, new, error) in [
        ("office = '32'", "office = '320500'", "line 2: the desk's office must be"),
        ("data_dir", "datadir", "did you mean data_dir?"),
        ("office = '320100'", "office = '410100'", "line 19: the office must be the desk's own (32)"),
        ("role = 'counter'", "role = 'boss'", "line 13: the role must be"),
        ("'查询员 007'", "'li'", "line 16: li has the same common name"),
        ("\nli =", "\n110105491231002 =", "line 13: a login has at most"),
        ("'staff.crl'", "'desk.toml'", "desk.toml has no revocation list"),
        ("'staff.crl'", "'web.crl'", "append the certificate of its issuer to staff.crt"),
        ("chief = { office = '32'", "chief = { office = '320500'", "nobody can approve the items of nanjing"),
        ("'web-desk.key'", "'missing.key'", "cannot read missing.key"),
    ] {
        desk.edit(old, new);
        run_desk(&desk, &["--check"]).await.failed(2, error);
        desk.edit(new, old);
    }
    for name in ["desk/41", "province/32"] {
        run_desk(&desk_with_certificate(&secured, name), &[])
            .await
            .failed(7, "needs the certificate desk/32");
    }

    desk.start().await;
    run_desk(&desk, &[]).await.failed(10, "a data_dir of its own");
    desk.edit("'staff.crt', crl_file = 'staff.crl'", "'../ca.crt'");
    assert!(run_desk(&desk, &["--check"]).await.done("").err.contains("without a second person"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_of_the_desk_are_published() {
    let secured = Secured::new().await;
    let mut desk = desk_with_certificate(&secured, "desk/32");
    desk.start().await;
    let fingerprint = PersonKey::new(PERSON_KEY).fingerprint();
    wait_until("the key is named", async || desk.log().contains(&fingerprint)).await;
    desk.wait_for_page("/livez", "ok").await;
    let text = desk.wait_for_page("/metrics", "gongji_desk_ledger_up 1").await;
    assert!(text.contains("gongji_desk_connections 0"), "{text}");
    check_metrics("desk", &text, include_str!("../../../../../docs/monitoring/desk-alerts.yml"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_desk_whose_disk_is_not_mounted_does_not_begin_without_items() {
    let ledger = super::ledger::Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    desk.kill();
    std::fs::rename(desk.folder.join("data"), desk.folder.join("unmounted")).expect("moved");
    crate::program::run(desk.command().into()).await.failed(9, "--new");
    assert!(!desk.folder.join("data").exists());
}
