//! A command that root runs leaves files that the service can use, or refuses.

use crate::backup::files;
use crate::program::{CommandOutput, gongji, run, start_single_node, text};
use crate::restore::save;
use std::fs;
use std::os::unix::fs::{MetadataExt, chown};

const SERVICE: u32 = 65_534;
const NODE: &str = "32000002=127.0.0.1:1,127.0.0.1:2";

/// Only root can give a file away.
fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Runs the program without the capabilities that let root read the files of others.
pub async fn unprivileged(arguments: &[&str]) -> CommandOutput {
    let mut command = tokio::process::Command::new(if is_root() { "setpriv" } else { "env" });
    if is_root() {
        command.args(["--bounding-set=-all", "--inh-caps=-all"]);
    }
    command.arg(env!("CARGO_BIN_EXE_gongji")).args(arguments).env("GONGJI_LANG", "en");
    run(command).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn root_writes_nothing_into_the_folder_of_a_service() {
    if !is_root() {
        return eprintln!("skipped: only root can give a folder away");
    }
    let (dir, cluster) = start_single_node().await;
    let backup = save(&cluster, dir.path()).await;
    let home = dir.path().join("home");
    fs::create_dir(&home).expect("a folder");
    chown(&home, Some(SERVICE), None).expect("given away");
    let new = home.join("2");
    let address = cluster.address();
    let commands: [&[&str]; 8] = [
        &["restore", "--from", text(&backup), "--data-dir", text(&new), "--node", NODE],
        &["recover", "--from", text(dir.path()), "--data-dir", text(&new), "--node", NODE],
        &["ledger", "import", text(&backup), "--data-dir", text(&new), "--node", NODE],
        &["start", "--new", "--insecure", "--province", "32", "--data-dir", text(&new)],
        &["cert", "request", "node/32000002", "--out", text(&home)],
        &["backup", "run", "--out", text(&home), "--addr", &address],
        &["backup", "save", "--out", text(&home), "--addr", &address],
        &["backup", "log", "--out", text(&home), "--addr", &address],
    ];
    for command in commands {
        gongji(command).await.failed(7, &format!("sudo -u '#{SERVICE}'"));
        assert_eq!(fs::read_dir(&home).expect("a folder").count(), 0, "{command:?}");
    }
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_does_not_advise_to_give_up_an_archive_that_it_may_not_read() {
    let (dir, cluster) = start_single_node().await;
    let folder = dir.path().join("backups");
    fs::create_dir(&folder).expect("a folder");
    cluster.gongji(["backup", "save", "--out", text(&folder)]).await.done("saved ");
    cluster.register_areas(1).await;
    cluster.gongji(["backup", "log", "--out", text(&folder)]).await.done("log entries ");
    cluster.node.shutdown().await;
    rustix::fs::chmod(&files(&folder, "log")[0], rustix::fs::Mode::empty()).expect("a mode");

    let new = dir.path().join("2");
    let output =
        unprivileged(&["restore", "--from", text(&folder), "--data-dir", text(&new), "--node", NODE]).await;
    assert!(!output.err.contains("--until"), "{output:?}");
    output.failed(7, "chown -R");
}

#[tokio::test]
async fn the_holder_can_read_a_certificate_whatever_the_umask_of_the_signer() {
    let dir = tempfile::tempdir().expect("a folder");
    let script =
        "umask 077 && $0 cert ca && $0 cert request operator --out . && $0 cert sign operator.csr operator";
    let mut command = tokio::process::Command::new("sh");
    command.args(["-c", script, env!("CARGO_BIN_EXE_gongji")]).current_dir(&dir);
    run(command).await.done("operator.crt");
    let mode = |name: &str| dir.path().join(name).metadata().expect("a file").mode() & 0o777;
    assert_eq!([mode("operator.crt"), mode("operator.key")], [0o644, 0o600]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_kept_in_memory() {
    let Ok(folder) = tempfile::tempdir_in("/dev/shm") else {
        return eprintln!("skipped: there is no /dev/shm");
    };
    let place = text(folder.path());
    let commands: [&[&str]; 3] = [
        &["start", "--new", "--insecure", "--province", "32", "--data-dir", place],
        &["restore", "--from", place, "--data-dir", place, "--node", NODE],
        &["backup", "run", "--out", place],
    ];
    for words in commands {
        let mut command = crate::program::command(words);
        command.env_remove(program::ALLOW_IN_MEMORY_ENV_VAR);
        crate::program::run(command).await.failed(2, "is in memory");
    }
    assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 0);
}
