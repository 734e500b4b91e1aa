//! `gongji backup`: changes, damaged files, and gaps in the archived log.

use crate::family::{populate, yuan};
use crate::program::{gongji, start_single_node, text, with_addresses};
use crate::single_node::{NODE, SingleNode, sent};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_are_restored_with_their_backup_and_keep_it_from_growing_old() {
    let (dir, cluster) = start_single_node().await;
    let folder = dir.path().join("backups");
    fs::create_dir(&folder).expect("a folder");
    let save = async || cluster.gongji(["backup", "save", "--changes", "--out", text(&folder)]).await;
    // The first backup is a full one.
    save().await.done(".backup\n");
    let full_backup =
        fs::read_dir(&folder).expect("a folder").next().expect("a backup").expect("a file").path();
    let base = cluster.index();
    let month_ago = SystemTime::now() - Duration::from_secs(30 * 86_400);
    File::open(&full_backup).and_then(|file| file.set_modified(month_ago)).expect("made old");
    populate(&cluster, yuan("500.00")).await;
    save().await.done(".changes\n");
    sent(cluster.national().register_area("320600")).await.done().expect("done");
    save().await.done(&format!("only the changes since the backup of log index {base}\n"));
    assert!(full_backup.metadata().and_then(|metadata| metadata.modified()).expect("its time") > month_ago);

    let verified = gongji(["backup", "verify", "--from", text(&folder)]).await.done("all 19 invariants hold");
    let digest = &blake3::Hash::from(cluster.node.state().applied().digest).to_hex()[..8];
    assert!(verified.out.contains(&format!("at index {}, digest {digest}", cluster.index())), "{verified:?}");

    let file = dir.path().join("a.backup");
    let output = cluster.gongji(["backup", "save", "--changes", "--out", text(&file)]).await;
    output.failed(2, "--changes needs the folder of the backups");
    fs::remove_file(&full_backup).expect("removed");
    let output = gongji(["backup", "verify", "--from", text(&folder)]).await;
    assert!(
        output.code != 0 && output.err.contains(&format!("backup of log index {base}, which is not in")),
        "{output:?}"
    );
    cluster.node.shutdown().await;
}

/// The files of a folder with this extension.
pub fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let all = fs::read_dir(folder).expect("a folder").map(|file| file.expect("a file").path());
    all.filter(|path| path.extension().is_some_and(|found| found == extension))
        .collect::<std::collections::BTreeSet<_>>()
        .into_iter()
        .collect()
}

/// Flips a bit in the only full backup of a folder, and makes it old.
fn damage(folder: &Path) {
    let [path] = &files(folder, "backup")[..] else { panic!("not one backup") };
    let mut bytes = fs::read(path).expect("a backup");
    let index = bytes.len() - 100;
    bytes[index] ^= 4;
    fs::write(path, bytes).expect("written");
    File::open(path).and_then(|file| file.set_modified(SystemTime::UNIX_EPOCH)).expect("made old");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_backup_is_replaced_and_never_passes_for_fresh() {
    let (dir, cluster) = start_single_node().await;
    let folder = dir.path().join("backups");
    fs::create_dir(&folder).expect("a folder");
    let save = async |more: &[&str]| {
        cluster.gongji([&["backup", "save", "--out", text(&folder)], more].concat()).await
    };
    populate(&cluster, yuan("500.00")).await;
    save(&[]).await.done("saved ");
    save(&[]).await.done("nothing new");
    for (more, areas) in [(&[][..], 0), (&["--changes"][..], 0), (&["--changes"][..], 1)] {
        damage(&folder);
        cluster.register_areas(areas).await;
        let output = save(more).await.done("saved ").done(".backup\n");
        assert!(output.err.contains("the damaged file is now"), "{output:?}");
        gongji(["backup", "verify", "--from", text(&folder)]).await.done("invariants hold");
        let [aside] = &files(&folder, "damaged")[..] else { panic!("not one damaged file") };
        assert_eq!(
            aside.metadata().and_then(|metadata| metadata.modified()).ok(),
            Some(SystemTime::UNIX_EPOCH)
        );
        fs::remove_file(aside).expect("removed");
    }
    assert_eq!(fs::read_dir(&folder).expect("a folder").count(), 1);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_backup_of_a_rehearsal_does_not_stand_in_for_that_of_the_real_cluster() {
    let (dir, real) = start_single_node().await;
    let folder = dir.path().join("backups");
    fs::create_dir(&folder).expect("a folder");
    let save = ["backup", "save", "--out", text(&folder)];
    let verify = ["backup", "verify", "--from", text(&folder)];
    real.gongji(save).await.done("saved ");
    let older = files(&folder, "backup").remove(0);
    real.register_areas(1).await;
    real.gongji(save).await.done("saved ");
    real.node.shutdown().await;
    let newest = files(&folder, "backup").remove(1);
    let rehearsal = crate::restore::start(dir.path(), NODE + 1, &["restore", "--from", text(&folder)]).await;
    let saved = rehearsal.gongji(save).await.done("saved ");
    rehearsal.node.shutdown().await;
    let id = saved.out.split_once("  cluster ").and_then(|(_, rest)| rest.split_once(',')).expect("an id").0;

    let output = gongji(verify).await.done("not checked: the older backups");
    assert_eq!(output.out.matches("invariants hold").count(), 2, "{output:?}");
    fs::write(older, "").expect("emptied");
    gongji(verify).await.failed(8, "is damaged, or lacks its full backup");
    fs::remove_file(files(&folder, "backup").remove(0)).expect("removed");
    let mut bytes = fs::read(&newest).expect("a backup");
    let index = bytes.len() - 100;
    bytes[index] ^= 4;
    fs::write(&newest, bytes).expect("written");
    gongji(verify).await.failed(8, text(&newest));
    gongji([&verify[..], &["--cluster", id]].concat()).await.done("not checked: cluster ");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_archive_goes_on_behind_a_gap_once_there_is_a_newer_backup() {
    let dir = tempfile::tempdir().expect("a folder");
    let folder = dir.path().join("backups");
    let data = dir.path().join("node");
    let settings = with_addresses(NODE, &data);
    let cluster = SingleNode::with(settings.clone()).await;
    fs::create_dir(&folder).expect("a folder");
    let backup = async |cluster: &SingleNode, word: &str| {
        cluster.gongji(["backup", word, "--out", text(&folder)]).await
    };
    let register = async |cluster: &SingleNode, area: &str| {
        cluster.done(cluster.national().register_area(area)).await.index
    };
    backup(&cluster, "save").await.done("saved ");
    register(&cluster, "320100").await;
    backup(&cluster, "log").await.done("log entries ");
    let lost = register(&cluster, "320200").await;
    cluster.node.state().build_snapshot().expect("a snapshot");
    cluster.node.shutdown().await;
    fs::remove_dir_all(data.join("journal")).expect("removed");

    let cluster = SingleNode::restart(settings).await;
    register(&cluster, "320300").await;
    backup(&cluster, "log").await.failed(4, "gongji backup save into the same folder");
    backup(&cluster, "save").await.done("saved ");
    register(&cluster, "320400").await;
    let output = backup(&cluster, "log").await.done("log entries ");
    assert!(output.err.contains(&format!("has log entries {lost} to ")), "{output:?}");
    let last = register(&cluster, "320500").await;
    assert_eq!(backup(&cluster, "log").await.done("log entries ").err, "");
    gongji(["backup", "verify", "--from", text(&folder)]).await.done(&format!("and the log to index {last}"));
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_service_archives_every_run_and_backs_up_and_prunes_when_due() {
    let (dir, cluster) = start_single_node().await;
    let folder = dir.path().join("backups");
    fs::create_dir(&folder).expect("a folder");
    let run = async |area: &str, keep: &str| {
        let index = cluster.done(cluster.national().register_area(area)).await.index;
        cluster.gongji(["backup", "run", "--out", text(&folder), "--keep", keep]).await.done("");
        gongji(["backup", "test", "--out", text(&folder)]).await.done("");
        gongji(["backup", "verify", "--from", text(&folder)]).await.done(&format!("at index {index},"));
        ["backup", "changes"].map(|extension| files(&folder, extension).len())
    };
    let let_days_pass = |days: u64| {
        let path = files(&folder, "schedule").remove(0);
        let mut times: BTreeMap<String, u64> =
            serde_json::from_slice(&fs::read(&path).expect("a file")).expect("JSON");
        times
            .iter_mut()
            .filter(|(name, _)| *name != "tested_index")
            .for_each(|(_, time)| *time -= days * 86_400_000);
        fs::write(path, serde_json::to_vec(&times).expect("JSON")).expect("written");
    };
    assert_eq!(run("320100", "35").await, [1, 0]);
    assert_eq!(run("320200", "35").await, [1, 0]);
    let_days_pass(1);
    assert_eq!(run("320300", "35").await, [1, 1]);
    let_days_pass(6);
    assert_eq!(run("320400", "35").await, [2, 1]);
    let_days_pass(1);
    assert_eq!(run("320500", "0").await, [1, 1]);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_counts_once_it_is_stored_and_restore_does_not_guess_the_cluster() {
    let folder = tempfile::tempdir().expect("a folder");
    let folder = folder.path();
    let mut ids = Vec::new();
    for areas in [1, 5] {
        let dir = tempfile::tempdir().expect("a folder");
        let cluster = SingleNode::with(with_addresses(NODE, dir.path())).await;
        cluster.register_areas(areas).await;
        let mut stub = proto::v1::cluster_client::ClusterClient::new(cluster.client.channel());
        let mut stream = stub.backup(proto::v1::BackupRequest {}).await.expect("it begins").into_inner();
        while stream.message().await.expect("a part").is_some() {}
        assert!(!dir.path().join("last-backup").exists(), "it was only sent");
        cluster.gongji(["backup", "save", "--out", text(folder)]).await.done("saved ");
        assert!(dir.path().join("last-backup").exists());
        let found = node::offline::backup::BackupFolder::list(folder).expect("read").backups;
        ids.extend(found.into_iter().find(|(_, head)| head.index == cluster.index()).map(|(_, head)| head));
        cluster.node.shutdown().await;
    }
    let new = tempfile::tempdir().expect("a folder");
    let node = "32000002=127.0.0.1:7700,127.0.0.1:7701";
    let restore = ["restore", "--from", text(folder), "--data-dir", text(new.path()), "--node", node];
    let refused = gongji(restore).await;
    assert!(refused.code == 2 && ids.iter().all(|head| refused.err.contains(&head.cluster)), "{refused:?}");
    gongji([&restore[..], &["--cluster", &ids[0].cluster]].concat()).await.done(&ids[0].digest[..8]);
}
