//! `gongji submit` of a file without request ids, interrupted in every way and sent again: nothing is booked
//! twice.

use crate::program::{CommandOutput, gongji, start_single_node, text};
use crate::single_node::{NODE, SingleNode, address, keep_in_ledger, settings};
use client::v1::{StatusRequest, cluster_client::ClusterClient};
use node::Node;
use serde_json::Value;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, SystemTime};

const PERSON: &str = "6f9619ff-8b86-4011-b42d-00c04fc964ff";
const AREA: &str = r#"{"caller":{"national":{}},"register_area":{"area":"320500"}}"#;

fn enrol() -> String {
    format!(
        r#"{{"caller":{{"agency":"320500"}},"enrol_person":{{"person":"{PERSON}","insurance":"INSURANCE_EMPLOYEE","area":"320500"}}}}"#
    )
}

fn credit(amount: &str, reference: &str) -> String {
    format!(
        r#"{{"caller":{{"agency":"320500"}},"book_credit":{{"person":"{PERSON}","amount":"{amount}","kind":"CREDIT_KIND_INTEREST","reference":"{reference}"}}}}"#
    )
}

/// A cluster with a person, and a file to send.
struct Fixture {
    cluster: SingleNode,
    file: PathBuf,
    _dir: tempfile::TempDir,
}

impl Fixture {
    async fn new() -> Fixture {
        let (dir, cluster) = start_single_node().await;
        let file = dir.path().join("day.jsonl");
        let fixture = Fixture { cluster, file, _dir: dir };
        let first = fixture.file.with_file_name("first.jsonl");
        fs::write(&first, format!("{AREA}\n{}\n", enrol())).expect("written");
        fixture.submit(&first).await.done("");
        keep_in_ledger(&fixture.cluster.client, &["32"]).await;
        fixture
    }

    async fn submit(&self, file: &Path) -> CommandOutput {
        self.cluster.gongji(["submit", "--file", text(file)]).await
    }

    /// Sends the file, and gives the outcome of each line, and whether it had been done before.
    async fn send(&self) -> Vec<(String, bool)> {
        let output = self.submit(&self.file).await;
        let result = |line: &str| {
            let result: Value = serde_json::from_str(line).expect("a result is JSON");
            let outcome = result["outcome"].as_str().expect("an outcome").to_owned();
            (outcome, result["repeated"] == true)
        };
        output.out.lines().map(result).collect()
    }

    /// Sends the file in another way than [`Fixture::send`].
    fn program(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_gongji"));
        command.args(["submit", "--addr", &self.cluster.address()]).args(arguments).env("GONGJI_LANG", "en");
        command.stdin(Stdio::null());
        command
    }

    /// Starts to send the file, a line at a time.
    fn begin(&self, results: Stdio) -> Child {
        let mut command = self.program(&["--batch", "1", "--file", text(&self.file)]);
        command.stdout(results).stderr(Stdio::piped()).spawn().expect("the program runs")
    }

    async fn credited(&self) -> String {
        let found = self.cluster.gongji(["query", "person", PERSON, "-o", "json"]).await.json(0);
        found["person"]["account"]["credited"].as_str().unwrap_or_else(|| panic!("{found}")).to_owned()
    }
}

fn wait_for_exit(child: Child) -> (Option<i32>, String) {
    let output = child.wait_with_output().expect("it ends");
    (output.status.code(), String::from_utf8(output.stderr).expect("UTF-8"))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_was_interrupted_is_sent_again_and_nothing_is_booked_twice() {
    let fixture = Fixture::new().await;
    let lines: String = (0..200).map(|number| credit("1.00", &format!("A{number}")) + "\n").collect();
    fs::write(&fixture.file, lines).expect("written");

    // The results go to a full disk.
    let full = File::options().write(true).open("/dev/full").expect("a full disk");
    let (code, stderr) = wait_for_exit(fixture.begin(full.into()));
    assert!(code == Some(6) && stderr.contains("try: send the same file again"), "{stderr}");
    assert!(stderr.contains("nothing is done twice"), "{stderr}");
    assert_eq!(fixture.credited().await, "1.00", "the line whose result was lost");

    // The reader of the results exits.
    let mut child = fixture.begin(Stdio::piped());
    let mut results = BufReader::new(child.stdout.take().expect("a pipe"));
    results.read_line(&mut String::new()).expect("a result");
    drop(results);
    let (code, stderr) = wait_for_exit(child);
    assert!(code == Some(6) && stderr.contains("nothing is done twice"), "{stderr}");

    // kill -9 in the middle.
    let mut child = fixture.begin(Stdio::piped());
    let results = BufReader::new(child.stdout.take().expect("a pipe"));
    for line in results.lines().take(50) {
        assert!(line.expect("a result").contains("OUTCOME_DONE"));
    }
    child.kill().expect("killed");
    wait_for_exit(child);
    let so_far: f64 = fixture.credited().await.parse().expect("an amount");
    assert!((50.0..200.0).contains(&so_far), "{so_far}");

    let results = fixture.send().await;
    assert!(results.len() == 200 && results.iter().all(|(outcome, _)| outcome == "OUTCOME_DONE"));
    assert_eq!(fixture.credited().await, "200.00");
    let output = fixture.submit(&fixture.file).await;
    assert!(output.code == 0 && output.err.contains("200 of them had been done when"), "{output:?}");
    assert_eq!(fixture.credited().await, "200.00");

    let copy = fixture.file.with_file_name("day (1).jsonl");
    fs::copy(&fixture.file, &copy).expect("copied");
    fixture.submit(&copy).await.failed(3, "200 refused");
    assert_eq!(fixture.credited().await, "200.00");
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lines_that_were_wrong_or_refused_are_corrected_in_the_same_file() {
    let fixture = Fixture::new().await;
    let other = enrol().replace("6f9619ff", "7f9619ff");
    let other_credit = credit("3.00", "C").replace("6f9619ff", "7f9619ff");
    let lines = |middle: &str| {
        format!("{}\n{middle}\n{other_credit}\n{}\n", credit("1.00", "A"), credit("1.00", "B"))
    };
    let done = "OUTCOME_DONE";
    let refused = "OUTCOME_REFUSED";
    let malformed = "OUTCOME_MALFORMED";
    let expect = |expected: &[(&str, bool)]| -> Vec<(String, bool)> {
        expected.iter().map(|(outcome, repeated)| ((*outcome).to_owned(), *repeated)).collect()
    };
    fs::write(&fixture.file, lines("nonsense")).expect("written");
    let first = [(done, false), (malformed, false), (refused, false), (done, false)];
    assert_eq!(fixture.send().await, expect(&first));
    // A process whose stderr is closed goes on, and prints the same results.
    let (reader, writer) = std::io::pipe().expect("a pipe");
    drop(reader);
    let mut without_stderr = fixture.program(&["--file", text(&fixture.file)]);
    let output = without_stderr.stderr(writer).output().expect("the program runs");
    let results = String::from_utf8(output.stdout).expect("UTF-8");
    assert_eq!((output.status.code(), results.lines().count()), (Some(2), 4), "{results}");
    // The line below the corrected one was refused because it depends on it. Now both are done, in order.
    fs::write(&fixture.file, lines(&other)).expect("written");
    assert_eq!(fixture.send().await, expect(&[(done, true), (done, false), (done, false), (done, true)]));
    assert_eq!(fixture.send().await, expect(&[(done, true); 4]));
    assert_eq!(fixture.credited().await, "2.00");
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_file_under_an_old_name_is_not_taken_for_the_old_one() {
    let fixture = Fixture::new().await;
    fs::write(&fixture.file, format!("{}\n{}\n", credit("1.00", "A"), credit("2.00", "B"))).expect("written");
    // By a link it is the same file.
    let link = fixture.file.with_file_name("today.jsonl");
    std::os::unix::fs::symlink(&fixture.file, &link).expect("a link");
    fixture.submit(&link).await.done("");
    assert!(fixture.send().await.iter().all(|(_, repeated)| *repeated));

    // The next day's file has an equal line.
    fs::write(&fixture.file, format!("{}\n{}\n", credit("1.00", "A"), credit("4.00", "C"))).expect("written");
    let output = fixture.submit(&fixture.file).await;
    assert!(
        output.code == 2 && output.out.is_empty() && output.err.contains("give it a new name"),
        "{output:?}"
    );
    let tomorrow = fixture.file.with_file_name("tomorrow.jsonl");
    fs::rename(&fixture.file, &tomorrow).expect("renamed");
    fixture.submit(&tomorrow).await.failed(3, "1 done, 1 refused");
    assert_eq!(fixture.credited().await, "7.00");
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_is_sent_again_after_its_ids_were_forgotten() {
    let fixture = Fixture::new().await;
    // As if the file had been sent 23 hours ago for the first time.
    let mut stub = ClusterClient::new(fixture.cluster.client.channel());
    let status =
        stub.status(StatusRequest { local: true, digest_index: 0 }).await.expect("a status").into_inner();
    let yesterday = client::RequestId::at(SystemTime::now() - Duration::from_secs(23 * 3_600));
    let seed = format!(r#"{{"version":1,"ledger":"{}","seed":"{yesterday}","index":0}}"#, status.ledger);
    fs::write(fixture.file.with_file_name("day.jsonl.ids"), seed + "\n").expect("written");
    let refused = credit("1.00", "X").replace("320500", "320600");
    let mut file = File::create(&fixture.file).expect("a file");
    write!(file, "{}\n{refused}\n{}\n", credit("1.00", "A"), credit("1.00", "B")).expect("written");
    let done = "OUTCOME_DONE".to_owned();
    let no = "OUTCOME_REFUSED".to_owned();
    assert_eq!(fixture.send().await, [(done.clone(), false), (no.clone(), false), (done.clone(), false)]);

    fixture.cluster.later(Duration::from_secs(2 * 3_600));
    writeln!(file, "{}", credit("5.00", "C")).expect("written");
    let all = [(done.clone(), true), (no, false), (done.clone(), true), (done, false)];
    assert_eq!(fixture.send().await, all);
    assert_eq!(fixture.credited().await, "7.00");
    assert_eq!(fixture.send().await.iter().filter(|(_, repeated)| *repeated).count(), 3);
    assert_eq!(fixture.credited().await, "7.00");
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_keeps_its_ids_while_the_first_node_has_no_ledger() {
    let fixture = Fixture::new().await;
    let data = fixture.file.with_file_name("empty");
    let empty = Node::start(settings(NODE + 1, &data)).await.expect("it starts");
    let through = async |addresses: &str, deadline: &str| {
        gongji(["submit", "--file", text(&fixture.file), "--addr", addresses, "--deadline", deadline]).await
    };
    fs::write(&fixture.file, credit("1.00", "A")).expect("written");
    fixture.submit(&fixture.file).await.done("");

    through(&format!("{},{}", address(&empty), fixture.cluster.address()), "30s").await.done("");
    assert_eq!(fixture.credited().await, "1.00");
    let alone = through(&address(&empty), "1s").await;
    assert!(alone.code != 0 && alone.out.is_empty() && alone.err.contains("nothing was sent"), "{alone:?}");

    // Earlier versions have stored the ids without a ledger in this case.
    let ids = fixture.file.with_file_name("day.jsonl.ids");
    let without_ledger = |line: &str| {
        let mut line: Value = serde_json::from_str(line).expect("JSON");
        line["ledger"] = "".into();
        format!("{line}\n")
    };
    let earlier: String = fs::read_to_string(&ids).expect("the ids").lines().map(without_ledger).collect();
    fs::write(&ids, earlier).expect("written");
    assert_eq!(fixture.send().await, [("OUTCOME_DONE".to_owned(), true)]);
    empty.shutdown().await;
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_sent_that_could_not_be_sent_again() {
    let fixture = Fixture::new().await;
    fs::write(&fixture.file, credit("1.00", "A")).expect("written");
    // Root may write anywhere, so a folder takes the name of the file of ids.
    fs::create_dir(fixture.file.with_file_name("day.jsonl.ids")).expect("a folder");
    fixture.submit(&fixture.file).await.failed(10, "nothing was sent");

    // The ledger could not tell this line from that of a copy.
    let unnumbered = fixture.file.with_file_name("unnumbered.jsonl");
    let line = format!(
        r#"{{"caller":{{"agency":"320500"}},"credit_account":{{"person":"{PERSON}","amount":"1.00","period":"2026-11"}}}}"#
    );
    fs::write(&unnumbered, line).expect("written");
    fixture.submit(&unnumbered).await.failed(2, "line 1: request_id");
    fixture
        .cluster
        .gongji(["submit", "--dry-run", "--file", text(&unnumbered)])
        .await
        .failed(2, "line 1: request_id");
    assert_eq!(fixture.credited().await, "0.00");
    fixture.cluster.node.shutdown().await;
}
