//! A province puts its exports into a folder, and `gongji load daily` does the rest.

use super::id;
use crate::program::{CommandOutput, Secured, gongji, spawn, text};
use crate::single_node::{NODE, address, settings};
use client::InsuranceStatus as Status;
use client::v1::ExportTable::{self, Book, Institutions, Persons};
use client::v1::StatusRequest;
use client::v1::cluster_client::ClusterClient;
use node::offline::data_dir::ExpectedDirState;
use node::{Node, Settings};
use std::fs::{self, DirBuilder, File, Permissions};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

const HEADINGS: &str = "姓名,证件号码,险种,统筹区,参保状态\n";
const INSTITUTIONS: &str = "institution,area,status\nH32050000001,320500,normal\n";

/// An export of persons, each with the end of the number and a status.
fn persons(rows: &[(u32, &str)]) -> String {
    let rows = rows.iter().map(|(number, status)| format!("测试,TEST-{number},310,320500,{status}\n"));
    rows.fold(HEADINGS.into(), |table, row| table + &row)
}

fn set_age(path: &Path, age: Duration) {
    File::open(path).and_then(|file| file.set_modified(SystemTime::now() - age)).expect("a file");
}

/// Jiangsu, with its folder and the certificate of its loader.
struct Job {
    secured: Secured,
    folder: PathBuf,
}

impl Job {
    async fn new() -> Job {
        let secured = Secured::with_areas().await;
        secured.issue("loader", "loader/32");
        let folder = secured.dir.path().join("exports");
        DirBuilder::new().mode(0o770).create(&folder).expect("a folder");
        Job { secured, folder }
    }

    fn write(&self, name: &str, contents: &str) -> PathBuf {
        let path = self.folder.join(name);
        fs::write(&path, contents).expect("written");
        path
    }

    /// Writes an export, and then its marker.
    fn deliver(&self, name: &str, table: &str, flags: &str) -> PathBuf {
        let path = self.write(name, table);
        self.write(&format!("{name}.ok"), flags);
        path
    }

    async fn run(&self, more: &[&str]) -> CommandOutput {
        let key = self.secured.path("key");
        let arguments = [&["load", "daily", text(&self.folder), "--person-key", &key], more].concat();
        let output = self.secured.run("loader", &arguments).await;
        let secrets = ["TEST-", "测试", &id("TEST-1")];
        assert!(secrets.iter().all(|secret| !format!("{output:?}").contains(secret)), "{output:?}");
        output
    }

    /// The files of a name in the exports' folders below one of the job's, oldest first.
    fn find(&self, folder: &str, name: &str) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.folder.join(folder)).expect("a folder");
        let mut paths: Vec<_> = entries.map(|entry| entry.expect("an entry").path().join(name)).collect();
        paths.retain(|path| path.exists());
        paths.sort();
        paths
    }

    fn read(&self, folder: &str, name: &str) -> String {
        fs::read_to_string(self.find(folder, name).pop().expect("a file")).expect("a text")
    }

    async fn status(&self, number: u32) -> Option<Status> {
        let person = self.secured.cluster.client.person(id(&format!("TEST-{number}"))).await;
        person.ok().map(|person| person.value.status())
    }

    /// True if the last report about a table is a failure. None if the ledger has no report.
    async fn has_failed(&self, table: ExportTable) -> Option<bool> {
        let mut cluster = ClusterClient::new(self.secured.cluster.client.operating().channel());
        let status = cluster.status(StatusRequest::default()).await.expect("a status").into_inner();
        status.exports.iter().find(|export| export.table() == table).map(|export| export.failed_at.is_some())
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn exports_are_loaded_oldest_first_and_then_the_book_is_compared() {
    let job = Job::new().await;
    job.run(&[]).await.done("");
    let book = job.deliver("book.csv", "certno,balance\nTEST-1,0.00\n", "");
    set_age(&book, Duration::from_mins(30));
    job.deliver("persons-a.csv", &persons(&[(1, "停保")]), "\u{feff}--count 1\r\n");
    let older = job.deliver("persons-苏州.csv", &persons(&[(1, "正常"), (2, "正常")]), "");
    set_age(&older, Duration::from_mins(20));
    job.deliver("institutions.csv", INSTITUTIONS, "");

    let output = job.run(&[]).await.done("persons-a.csv is loaded");
    assert!(output.out.ends_with("book.csv agrees with the ledger\n"), "{output:?}");
    assert_eq!([job.status(1).await, job.status(2).await], [Some(Status::Stopped), Some(Status::Normal)]);
    job.secured.run("32", &["query", "institutions", "32"]).await.done("H32050000001");
    assert_eq!(job.has_failed(Persons).await, Some(false));
    assert_eq!(job.has_failed(Institutions).await, Some(false));
    assert_eq!(job.has_failed(Book).await, Some(false));
    assert_eq!(job.read("loaded", "persons-a.csv"), persons(&[(1, "停保")]));
    for folder in ["pending", "loaded", "failed", "review"] {
        let mode = fs::metadata(job.folder.join(folder)).expect("a folder").permissions().mode();
        assert_eq!(mode & 0o777, 0o700, "{folder}");
    }
    assert_eq!(job.run(&["--max-wait", "0s"]).await.done("").out, "");
    job.secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_is_taken_only_after_its_own_marker_and_none_waits_unseen() {
    let job = Job::new().await;
    // The transfer has stalled at the end of a line, while yesterday's marker is still there.
    job.write("persons.csv", &persons(&[(1, "正常")]));
    assert!(job.run(&[]).await.done("").err.contains("waits for persons.csv.ok"));
    set_age(&job.write("persons.csv.ok", ""), Duration::from_hours(24));
    job.run(&[]).await.done("");
    assert_eq!(job.has_failed(Persons).await, None);
    job.run(&["--max-wait", "0s"]).await.failed(8, "persons.csv.ok is older than its file");
    assert_eq!(job.status(1).await, None);
    assert_eq!(job.has_failed(Persons).await, Some(true));

    job.deliver("persons.csv", &persons(&[(1, "正常"), (2, "正常")]), "");
    job.run(&["--max-wait", "0s"]).await.done("persons.csv is loaded");
    assert_eq!(job.has_failed(Persons).await, Some(false));

    job.write("institutions.csv.ok", "");
    job.run(&["--max-wait", "0s"]).await.failed(8, "institutions.csv.ok has no file");
    assert_eq!(job.has_failed(Institutions).await, Some(true));
    job.deliver("institutions.csv", INSTITUTIONS, "");
    job.deliver("people.csv", &persons(&[(3, "正常")]), "");
    job.run(&[]).await.failed(8, "people.csv is no export");
    assert_eq!(job.status(3).await, None);
    assert_eq!(job.has_failed(Persons).await, Some(true));
    job.secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failure_outlasts_the_success_of_other_files_until_it_is_dealt_with() {
    let job = Job::new().await;
    let failures = [
        ("TEST-9\n".to_owned(), "", "cannot read"),
        (persons(&[(1, "正常")]), "--count 2", "it has 1 row"),
        (persons(&[(1, "正常")]), "--dry-run TEST-1", "may only have"),
        (persons(&[(1, "?"), (4, "?"), (5, "正常")]), "", "2 of 3 rows were rejected"),
    ];
    for (table, flags, reason) in failures {
        job.deliver("persons-1.csv", &table, flags);
        job.deliver("persons-2.csv", &persons(&[(2, "正常")]), "");
        job.run(&[]).await.failed(8, reason);
        assert_eq!(job.read("failed", "persons-1.csv"), table);
        assert!(job.read("failed", "report.txt").contains(reason));
        assert_eq!([job.status(1).await, job.status(2).await], [None, Some(Status::Normal)]);
        assert_eq!(job.has_failed(Persons).await, Some(true));
    }
    job.deliver("persons-3.csv", &persons(&[(3, "正常")]), "");
    job.run(&[]).await.failed(8, "persons-1.csv has failed");
    assert_eq!(job.has_failed(Persons).await, Some(true));

    job.deliver("persons-1.csv", &persons(&[(1, "正常")]), "");
    job.run(&[]).await.done("persons-1.csv is loaded");
    assert_eq!(job.has_failed(Persons).await, Some(false));
    assert_eq!(job.find("failed", "persons-1.csv").len(), 4);

    // Any later comparison replaces an earlier one.
    job.deliver("book-1.csv", "certno,balance\nTEST-1,5.00\n", "");
    job.run(&[]).await.failed(8, "book-1.csv has failed");
    assert!(job.read("failed", "report.txt").contains(&id("TEST-1")));
    assert_eq!(job.has_failed(Persons).await, Some(false));
    assert_eq!(job.has_failed(Book).await, Some(true));
    job.deliver("book-2.csv", "certno,balance\nTEST-1,0.00\n", "");
    job.run(&[]).await.done("agrees");
    assert_eq!(job.has_failed(Persons).await, Some(false));
    assert_eq!(job.has_failed(Book).await, Some(false));
    job.secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_rows_wait_for_a_person_who_corrects_them() {
    let job = Job::new().await;
    job.deliver("persons.csv", &persons(&[(1, "正常"), (2, "正常"), (3, "甲"), (4, "乙")]), "");
    let output = job.run(&[]).await;
    let rejects = job.find("review", "persons.rejects.csv").pop().expect("the rejected rows");
    assert!(output.code == 3 && output.out.contains(text(&rejects)), "{output:?}");
    assert_eq!(job.has_failed(Persons).await, Some(false));
    assert_eq!(job.run(&[]).await.done("").out, "");

    // Rows that are rejected again do not make the day's export a failure.
    job.deliver("persons.rejects.csv", &job.read("review", "persons.rejects.csv"), "");
    assert_eq!(job.run(&[]).await.code, 3);
    assert_eq!(job.has_failed(Persons).await, Some(false));
    let corrected = job.read("review", "persons.rejects.csv").replace(['甲', '乙'], "正常");
    job.deliver("persons.rejects.csv", &corrected, "");
    job.run(&[]).await.done("is loaded");
    assert_eq!(job.status(4).await, Some(Status::Normal));
    job.secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_ends_many_insurances_is_confirmed_in_its_marker() {
    let job = Job::new().await;
    let all = |status| persons(&Vec::from_iter((1..=11).map(|number| (number, status))));
    job.deliver("persons-1.csv", &all("正常"), "");
    job.run(&[]).await.done("is loaded");
    job.deliver("persons-2.csv", &all("终止"), "");
    job.run(&[]).await.failed(8, "--max-ended");
    assert_eq!(job.status(1).await, Some(Status::Normal));

    let failed = job.find("failed", "persons-2.csv").pop().expect("the file");
    fs::rename(failed, job.folder.join("persons-2.csv")).expect("moved");
    job.write("persons-2.csv.ok", "--max-ended 11\n");
    job.run(&[]).await.done("is loaded");
    assert_eq!(job.status(1).await, Some(Status::Terminated));
    assert_eq!(job.has_failed(Persons).await, Some(false));
    job.secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_outage_a_wrong_key_and_a_killed_run_lose_nothing() {
    let job = Job::new().await;
    let certs = job.secured.path("loader");
    let key = job.secured.path("key");
    let command = ["load", "daily", text(&job.folder), "--certs", &certs, "--person-key", &key, "--addr"];

    // The next day's export has the same name.
    let silent = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = silent.local_addr().expect("an address").to_string();
    job.deliver("persons.csv", &persons(&[(1, "正常"), (2, "正常")]), "");
    let mut hanging = spawn(&[&command[..], &[&address]].concat());
    let connection = silent.accept().await.expect("the job connects");
    job.run(&[]).await.failed(2, "another gongji load");
    hanging.kill().await.expect("it ends");
    drop((connection, silent));
    job.deliver("persons.csv", &persons(&[(2, "停保")]), "");
    assert_eq!(gongji([&command[..], &[&address]].concat()).await.code, 5);

    let right_key = fs::read(&key).expect("the key");
    fs::write(&key, "another key").expect("written");
    job.run(&[]).await.failed(8, "key is not the ledger's");
    assert_eq!(job.has_failed(Persons).await, Some(true));
    fs::write(&key, right_key).expect("written");
    job.secured.issue("reader", "reader/32");
    let output = job.secured.run("reader", &["load", "daily", text(&job.folder), "--person-key", &key]).await;
    output.failed(7, "persons.csv is not finished");

    // A run was killed after it had taken the marker, and before it took the file.
    let pending = job.find("pending", "persons.csv");
    assert_eq!(pending.len(), 2);
    fs::rename(&pending[1], job.folder.join("persons.csv")).expect("moved");
    job.run(&[]).await.done("is loaded");
    assert_eq!([job.status(1).await, job.status(2).await], [Some(Status::Normal), Some(Status::Stopped)]);
    assert_eq!(job.find("loaded", "persons.csv").len(), 2);
    assert_eq!(job.has_failed(Persons).await, Some(false));
    job.secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_exports_are_deleted_and_an_open_folder_is_refused() {
    let job = Job::new().await;
    job.deliver("persons.csv", &persons(&[(1, "正常")]), "");
    job.run(&[]).await.done("is loaded");
    for folder in ["loaded", "failed", "review"] {
        let old = format!("{folder}/20200105T020000.000-persons-old.csv");
        fs::create_dir(job.folder.join(&old)).expect("a folder");
        job.write(&format!("{old}/persons-old.csv"), HEADINGS);
    }
    let notes = job.write("failed/0-notes.txt", "");
    job.run(&["--keep", "1"]).await.done("");
    assert!(
        ["loaded", "failed", "review"].iter().all(|folder| job.find(folder, "persons-old.csv").is_empty())
    );
    assert!(notes.exists() && job.find("loaded", "persons.csv").len() == 1);

    fs::set_permissions(&job.folder, Permissions::from_mode(0o775)).expect("a folder");
    job.run(&[]).await.failed(2, "chmod o=");
    job.secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn below_the_level_of_its_reports_the_job_works_and_fails_by_its_exit_code() {
    let data = tempfile::tempdir().expect("a folder");
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/releases/0.7.0.tar.gz");
    let tar = std::process::Command::new("tar").args(["-xzf", archive, "-C"]).arg(data.path()).status();
    assert!(tar.expect("tar runs").success());
    let node =
        Node::start(Settings { expected: ExpectedDirState::Copied, ..settings(NODE, data.path()) }).await;
    let node = node.expect("it starts");
    let folder =
        tempfile::Builder::new().permissions(Permissions::from_mode(0o700)).tempdir().expect("a folder");
    let deliver = async |name: &str, table: &str| {
        fs::write(folder.path().join(name), table).expect("written");
        fs::write(folder.path().join(format!("{name}.ok")), "").expect("written");
        gongji(["load", "daily", text(folder.path()), "--province", "32", "--addr", &address(&node)]).await
    };

    let output = deliver("institutions.csv", "area\n").await;
    assert!(!output.err.contains("warning"), "{output:?}");
    output.failed(8, "institutions.csv has failed");
    deliver("institutions.csv", "institution,area,status\nH32050099999,320500,1\n").await.done("is loaded");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_without_statuses_fails() {
    let job = Job::new().await;
    job.deliver("persons.csv", "证件号码,险种,统筹区,参保状态,C08\nTEST-1,310,320500,,2\n", "");
    job.deliver("institutions.csv", "机构编码,统筹区,C09\nH32050000001,320500,2\n", "");
    job.run(&[]).await.failed(8, "no row has a status");
    assert_eq!([job.has_failed(Persons).await, job.has_failed(Institutions).await], [Some(true); 2]);
    job.secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_exports_that_a_restore_has_lost_are_loaded_again_after_the_bills() {
    let job = Job::new().await;
    job.deliver("institutions.csv", INSTITUTIONS, "");
    job.deliver("persons-1.csv", &persons(&[(1, "正常"), (2, "正常")]), "");
    job.run(&[]).await.done("persons-1.csv is loaded");
    job.secured.save().await;
    job.deliver("persons-2.csv", &persons(&[(1, "停保"), (3, "正常")]), "");
    job.run(&[]).await.done("persons-2.csv is loaded");

    let job = Job { secured: job.secured.restore().await, ..job };
    let henan = job.secured.cluster.acting_as(client::Caller::province("41"));
    let hospital =
        henan.register_institution("H41010000001", client::InstitutionKind::Hospital, "410100", true);
    job.secured.cluster.done(hospital).await;
    job.secured.save().await;
    let job = Job { secured: job.secured.restore().await, ..job };
    job.deliver("persons-3.csv", &persons(&[(3, "停保")]), "");
    job.run(&[]).await.done("wait for the lost bills");
    assert_eq!([job.status(1).await, job.status(3).await], [Some(Status::Normal), None]);
    let open = job.secured.run("32", &["catch-up", "--done", "bills"]).await;
    assert!(open.code == 8 && open.out.contains("[ ] daily-job"), "{open:?}");
    job.run(&[]).await.done("wait for the lost bills");
    job.secured.run("41", &["catch-up", "--done", "bills"]).await.done("has caught up");

    let again = job.run(&[]).await.done("persons-2.csv is loaded");
    assert!(!again.out.contains("persons-1.csv"), "{again:?}");
    assert_eq!([job.status(1).await, job.status(3).await], [Some(Status::Stopped); 2]);
    assert_eq!(job.run(&[]).await.done("").out, "");
    job.secured.run("32", &["catch-up"]).await.done("has caught up");

    let note = job.find("loaded", "persons-3.csv")[0].with_file_name("indexes");
    fs::write(note, "").expect("damaged");
    job.run(&[]).await.done("persons-3.csv is loaded");
    assert_eq!(job.run(&[]).await.done("").out, "");
    job.secured.cluster.node.shutdown().await;
}
