//! `gongji backup run` after faults. The whole-country test damages each kind of its files.

use crate::backup::files;
use crate::program::{CommandOutput, Secured, gongji, start_single_node, text, with_addresses};
use crate::single_node::{NODE, SingleNode};
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

const WEEK: Duration = Duration::from_secs(7 * 86_400 + 60);

struct Service {
    nation: Secured,
    folder: PathBuf,
    areas: u32,
}

impl Service {
    /// A cluster whose clock is so many weeks behind that of the service.
    async fn new(weeks: u32) -> Service {
        let clock = node::host::clock::Clock::default();
        clock.set_offset_ms(-((WEEK * weeks).as_millis() as i64));
        let nation = Secured::with_clock(clock).await;
        let folder = nation.dir.path().join("backups");
        fs::create_dir(&folder).expect("a folder");
        Service { nation, folder, areas: 320_100 }
    }

    /// Decides something after a while, and runs the service. Returns the index of the decision.
    async fn run(&mut self, pause: Duration, keep: &str) -> u64 {
        let cluster = &self.nation.cluster;
        cluster.later(pause);
        self.areas += 1;
        let index = cluster.done(cluster.national().register_area(self.areas.to_string())).await.index;
        self.nation
            .run("certs", &["backup", "run", "--out", text(&self.folder), "--keep", keep])
            .await
            .done("");
        index
    }

    async fn test(&self) {
        gongji(["backup", "test", "--out", text(&self.folder)]).await.done("invariants hold");
    }

    async fn verify(&self, until: impl ToString) -> CommandOutput {
        gongji(["backup", "verify", "--from", text(&self.folder), "--until", &until.to_string()]).await
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_wrong_clock_prunes_nothing() {
    // First the service's clock is ahead, and then the cluster's.
    for (weeks_behind, last_pause) in [(20, WEEK), (3, 20 * WEEK)] {
        let mut service = Service::new(weeks_behind).await;
        for pause in [Duration::ZERO, WEEK, WEEK, last_pause] {
            service.run(pause, "35").await;
            service.test().await;
        }
        assert_eq!(files(&service.folder, "backup").len(), 4);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pruning_needs_no_new_backup_and_does_not_rely_on_a_damaged_one() {
    let mut service = Service::new(20).await;
    let mut indexes = Vec::new();
    for _ in 0..4 {
        indexes.push(service.run(WEEK, "35").await);
    }
    service.test().await;
    let backups = files(&service.folder, "backup");
    let bytes = fs::read(&backups[2]).expect("the backup of last week");
    fs::write(&backups[2], &bytes[..bytes.len() - 50]).expect("cut");
    fs::write(service.folder.join("backup.part"), "of a run that was killed").expect("written");

    service.run(Duration::ZERO, "7").await;
    assert_eq!(files(&service.folder, "backup"), [backups[1].clone(), backups[3].clone()]);
    assert!(files(&service.folder, "part").is_empty());
    service.verify(indexes[2]).await.done("invariants hold");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damaged_archives_are_fetched_again_and_a_restore_does_not_stop_short() {
    let mut service = Service::new(20).await;
    service.run(Duration::ZERO, "35").await;
    let early = service.run(Duration::ZERO, "35").await;
    service.run(Duration::ZERO, "35").await;
    let archives = files(&service.folder, "log");
    fs::copy(&archives[0], archives.last().expect("an archive")).expect("overwritten");
    gongji(["backup", "verify", "--from", text(&service.folder)]).await.failed(8, "is damaged or missing");
    let last = service.run(Duration::ZERO, "35").await;
    service.verify(last).await.done("invariants hold");

    // An archive from before the newest backup is read with the next full one.
    service.run(WEEK, "35").await;
    fs::write(&archives[0], "").expect("emptied");
    fs::remove_file(files(&service.folder, "log").remove(1)).expect("removed");
    assert_eq!(service.verify(early).await.code, 4);
    service.run(WEEK, "35").await;
    service.verify(last).await.done("invariants hold");

    // A restored cluster has lost its only backup.
    fs::write(service.folder.join(format!("{}-17990000000000.backup", uuid::Uuid::max())), "")
        .expect("written");
    gongji(["backup", "verify", "--from", text(&service.folder)]).await.failed(8, "no intact backup of it");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn inspect_names_a_gap_and_what_it_has_not_read() {
    let mut service = Service::new(1).await;
    let folder = service.folder.clone();
    let inspect = async || gongji(["backup", "inspect", text(&folder)]).await;
    inspect().await.failed(4, "there is no backup in");
    for _ in 0..3 {
        service.run(Duration::ZERO, "35").await;
    }
    let whole = inspect().await.done("if intact, it can be restored");
    assert!(whole.out.contains("only the heads") && !whole.err.contains("missing"), "{whole:?}");
    let archives = files(&folder, "log");
    fs::remove_file(&archives[archives.len() - 2]).expect("removed");
    inspect().await.failed(8, "are missing in");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_ends_at_a_time() {
    let mut service = Service::new(1).await;
    let hour = Duration::from_secs(3_600);
    service.run(hour, "35").await;
    let before = service.run(hour, "35").await;
    let time = service.nation.cluster.now() + hour / 2;
    let after = service.run(hour, "35").await;
    let output = service.verify(prost_types::Timestamp::from(time)).await.done("invariants hold");
    assert!((before..after).any(|index| output.out.contains(&format!("at index {index},"))), "{output:?}");
    service.verify("2020-01-01 09:30").await.failed(4, "no backup from before 2020-01-01T09:30:00.000+08:00");
    service.verify(prost_types::Timestamp::from(time + hour)).await.failed(4, "the archived log ends before");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_backup_waits_for_no_test_restore_and_one_without_is_reported_and_prunes_no_tested_one() {
    let mut service = Service::new(20).await;
    let folder = service.folder.clone();
    let test = async || gongji(["backup", "test", "--out", text(&folder)]).await;
    let is_reported = async |service: &Service| {
        service.nation.run("certs", &["status"]).await.out.contains("has not passed a test restore")
    };
    test().await.failed(4, "has taken no full backup");
    service.run(Duration::ZERO, "7").await;
    test().await.done("invariants hold");
    test().await.done("before");
    for _ in 0..3 {
        service.run(WEEK, "7").await;
    }
    assert_eq!(files(&folder, "backup").len(), 4);
    assert!(is_reported(&service).await);
    fs::remove_file(files(&folder, "tested").remove(0)).expect("the result of the test is lost");
    service.run(Duration::from_secs(60), "7").await;
    assert_eq!(files(&folder, "backup").len(), 4);

    test().await.done("invariants hold");
    service.run(Duration::from_secs(60), "7").await;
    assert_eq!(files(&folder, "backup").len(), 2);
    assert!(!is_reported(&service).await);

    service.run(WEEK, "7").await;
    let newest = files(&folder, "backup").pop().expect("a backup");
    let bytes = fs::read(&newest).expect("it is there");
    fs::write(&newest, &bytes[..bytes.len() - 50]).expect("cut");
    assert_ne!(test().await.code, 0);
    service.run(Duration::from_secs(60), "7").await;
    assert!(is_reported(&service).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_that_its_test_restore_finds_damaged_is_replaced_by_the_next_run() {
    let mut service = Service::new(1).await;
    service.run(Duration::ZERO, "35").await;
    // A bit that rots changes neither the size nor the time of its file.
    let path = files(&service.folder, "backup").remove(0);
    let modified = path.metadata().and_then(|file| file.modified()).expect("a time");
    let mut bytes = fs::read(&path).expect("it is there");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&path, bytes).expect("written");
    fs::File::open(&path).and_then(|file| file.set_modified(modified)).expect("the old time");

    gongji(["backup", "test", "--out", text(&service.folder)]).await.failed(8, "");
    let index = service.run(Duration::from_secs(60), "35").await;
    service.verify(index).await.done("invariants hold");
    service.test().await;
    let absent = service.folder.join("absent");
    assert!(gongji(["backup", "test", "--out", text(&absent)]).await.err.contains("there is no folder"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stalled_service_is_reported_although_that_of_a_province_works() {
    let mut service = Service::new(1).await;
    service.run(Duration::ZERO, "35").await;
    let nation = &service.nation;
    nation.cluster.later(Duration::from_secs(11 * 60));
    // A node believes a clock that was set only after its next comparison, which an entry brings about.
    nation.cluster.done(nation.cluster.national().register_area("320700")).await;
    nation.issue("provincial", "operator/32");
    let other = tempfile::tempdir_in(nation.dir.path()).expect("a folder");
    nation.run("provincial", &["backup", "run", "--out", text(other.path())]).await.done("saved");
    nation
        .run("certs", &["status"])
        .await
        .done("the national backup service has had no successful run for 1");

    service.run(Duration::from_secs(11 * 60), "35").await;
    let status =
        service.nation.run("certs", &["status"]).await.done("the backup service of its province has had no");
    assert!(!status.out.contains("national backup"), "{status:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_cluster_that_comes_back_is_not_archived_beside_its_successor() {
    let (dir, old) = start_single_node().await;
    let folder = dir.path().join("backups");
    fs::create_dir(&folder).expect("a folder");
    let run = ["backup", "run", "--out", text(&folder)];
    old.gongji(run).await.done("saved ");
    let new = crate::restore::start(dir.path(), NODE + 1, &["restore", "--from", text(&folder)]).await;
    new.gongji(["backup", "save", "--out", text(&folder)]).await.done("saved ");
    old.gongji(run).await.done("");
    new.gongji(run).await.done("");
    old.gongji(run).await.failed(9, "a restore has replaced");
    let cluster = old.gongji(["status", "-o", "json"]).await.json(0)["cluster"].take();
    let data = dir.path().join("again");
    let restore = ["restore", "--from", text(&folder), "--cluster", cluster.as_str().expect("an id")];
    let node = ["--data-dir", text(&data), "--node", "32000009=127.0.0.1:1,127.0.0.1:2"];
    crate::program::gongji([&restore[..], &node].concat()).await.failed(8, "which has worked since");
    new.gongji(run).await.done("");
    old.node.shutdown().await;
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_goes_on_with_an_only_voter_whose_disk_was_reverted() {
    let dir = tempfile::tempdir().expect("a folder");
    let [data, image, folder] = ["node", "image", "backups"].map(|name| dir.path().join(name));
    fs::create_dir(&folder).expect("a folder");
    let settings = with_addresses(NODE, &data);
    let run = ["backup", "run", "--out", text(&folder)];
    let first = SingleNode::with(settings.clone()).await;
    first.gongji(run).await.done("");
    first.node.shutdown().await;
    assert!(std::process::Command::new("cp").arg("-a").args([&data, &image]).status().expect("cp").success());

    let lost = SingleNode::restart(settings.clone()).await;
    let seen = lost.done(lost.national().register_area("320100")).await.index;
    lost.gongji(run).await.done("");
    let mut feed = lost.client.feed(Some(seen));
    let mut next = seen;
    while next == seen {
        next = feed.next().await.expect("a page").next;
    }
    let last_entry = feed.last_entry().to_owned();
    lost.node.shutdown().await;
    // A whole disk keeps the inode by which a node tells a copy.
    fs::rename(data.join("VERSION"), image.join("VERSION")).expect("moved");
    fs::remove_dir_all(&data).and_then(|()| fs::rename(&image, &data)).expect("reverted");

    let reverted = SingleNode::restart(settings).await;
    let archives = files(&folder, "log");
    for code in 410_100..410_110 {
        reverted.done(reverted.national().register_area(code.to_string())).await;
    }
    reverted.gongji(run).await.failed(8, "lacks log entries that the backups have");
    assert_eq!(files(&folder, "log"), archives);
    let resumed = reverted.client.feed(Some(next)).after_entry(&last_entry).next().await;
    assert!(
        matches!(resumed, Err(client::Error::Rejected { reason: Some(client::Reason::IndexInFuture), .. })),
        "{resumed:?}"
    );
    reverted.node.shutdown().await;
}
