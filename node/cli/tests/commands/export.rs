//! `gongji ledger export`, from a real node to real files.

use crate::family::{FATHER, HOSPITAL, bind, populate, yuan};
use crate::program::{HANG_TIMEOUT, Secured, gongji, shutdown, start_single_node, text};
use crate::single_node::{NODE, address, form, sent, settings};
use client::trust::Keyring;
use client::v1;
use node::{Node, Settings};
use serde_json::Value;
use std::fs;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio::sync::mpsc;

/// The lines of an export and its check line.
fn read(path: &Path) -> (Vec<Value>, Value) {
    let text = fs::read_to_string(path).expect("an export");
    let mut lines: Vec<&str> = text.lines().collect();
    let check: Value = serde_json::from_str(lines.pop().expect("a check line")).expect("JSON");
    let check = check["check"].clone();
    assert_eq!(check["lines"], lines.len().to_string());
    let above: String = lines.iter().map(|line| format!("{line}\n")).collect();
    assert_eq!(check["sha256"], hash(&above), "the hash is that of the lines above");
    (lines.into_iter().map(|line| serde_json::from_str(line).expect("JSON")).collect(), check)
}

fn hash(text: &str) -> String {
    hex::encode(client::proof::tree::sha256(text.as_bytes()))
}

fn number(value: &Value) -> u64 {
    value.as_str().expect("a number as text").parse().expect("a number")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_journal_is_exported_whole_and_goes_on_where_it_ended() {
    let (dir, cluster) = start_single_node().await;
    cluster.register_areas(5).await;
    let repeated = cluster.national().register_area("320500");
    sent(repeated.clone()).await.done().expect("done");
    sent(repeated.clone()).await.done().expect("done, as before");
    sent(cluster.national().register_area("320500")).await.done().expect_err("refused");

    let file = dir.path().join("all.jsonl");
    let first_last = cluster.index();
    let output = cluster.gongji(["ledger", "export", "--out", text(&file)]).await;
    output.done(&format!("indexes 1 to {first_last}"));
    let (lines, check) = read(&file);
    assert_eq!((number(&check["from"]), number(&check["until"])), (1, first_last));
    let digest: String = hex::encode(cluster.node.state().applied().digest);
    assert_eq!(check["digest"], digest);

    // The export has the genesis, the provinces and all later requests. The repeated request occurs once.
    assert!(lines[0]["transaction"]["genesis"].is_object(), "{}", lines[0]);
    let id = repeated.request_id().to_string();
    let ours: Vec<&Value> = lines.iter().filter(|line| line["transaction"]["request_id"] == id).collect();
    let [line] = ours[..] else { panic!("{ours:?}") };
    assert_eq!((&line["caller"], &line["outcome"]), (&"national".into(), &"OUTCOME_DONE".into()));
    assert_eq!(line["events"][0]["area_registered"]["area"], "320500");
    assert!(line["stamp"].as_str().is_some_and(|at| at.ends_with("+08:00")), "{line}");
    let refused = lines.iter().find(|line| line["outcome"] == "OUTCOME_REFUSED").expect("the refusal");
    assert_eq!(refused["reason"], "REASON_AREA_EXISTS");
    let positions: Vec<(u64, u64)> =
        lines.iter().map(|line| (number(&line["index"]), line["place"].as_u64().expect("a place"))).collect();
    assert!(positions.is_sorted() && positions.windows(2).all(|two| two[0] != two[1]), "{positions:?}");

    // A file that is there is never written over.
    cluster.gongji(["ledger", "export", "--out", text(&file)]).await.failed(2, "already exists");

    // Day by day into a folder.
    let folder = dir.path().join("days");
    fs::create_dir(&folder).expect("a folder");
    let until = (first_last - 3).to_string();
    cluster.gongji(["ledger", "export", "--out", text(&folder), "--until", &until]).await.done("");
    cluster.register_areas(0).await;
    sent(cluster.national().register_area("320600")).await.done().expect("done");
    let from = (first_last - 2).to_string();
    cluster.gongji(["ledger", "export", "--out", text(&folder), "--from", &from]).await.done("");
    let mut names: Vec<_> =
        fs::read_dir(&folder).expect("listed").flatten().map(|entry| entry.path()).collect();
    names.sort();
    let [one_day, next_day] = &names[..] else { panic!("{names:?}") };
    let last = cluster.index();
    let name = format!("journal-{:012}-{last:012}.jsonl", first_last - 2);
    assert!(text(next_day).ends_with(&name), "{names:?}");
    let (mut both, first_check) = read(one_day);
    let (more, _) = read(next_day);
    assert!(first_check["digest"].is_string(), "the digest of a recent index is remembered: {first_check}");
    both.extend(more);
    assert_eq!(both[..lines.len()], lines[..], "two parts are the whole");
    assert_eq!(both.len(), lines.len() + 1);

    // Nothing new is no error, and leaves no file.
    let from = (last + 1).to_string();
    let output = cluster.gongji(["ledger", "export", "--out", text(&folder), "--from", &from]).await;
    assert!(output.code == 0 && output.err.contains("nothing new"), "{output:?}");
    assert_eq!(fs::read_dir(&folder).expect("listed").count(), 2);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_was_exported_can_be_submitted_again() {
    let (dir, cluster) = start_single_node().await;
    cluster.register_areas(3).await;
    let file = dir.path().join("all.jsonl");
    cluster.gongji(["ledger", "export", "--out", text(&file)]).await.done("");
    let (lines, _) = read(&file);
    let transactions: String = lines.iter().map(|line| format!("{}\n", line["transaction"])).collect();
    let transactions_file = dir.path().join("wishes.jsonl");
    fs::write(&transactions_file, transactions).expect("written");
    let output = cluster.gongji(["submit", "--file", text(&transactions_file)]).await.done("");
    let repeated = output.out.lines().filter(|line| line.contains("\"repeated\":true")).count();
    assert_eq!(repeated, lines.len(), "the same transactions, known by their ids: {}", output.out);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_senders_signatures_in_an_export_are_checked_with_the_authority_alone() {
    let dir = tempfile::tempdir().expect("a folder");
    let path = |name: &str| dir.path().join(name).display().to_string();
    node::trust::issue::for_this_machine(Path::new(&path("certs")), &[NODE], &[]).expect("certificates");
    let keyring = Some(Keyring::open(path(&format!("certs/{NODE}"))).expect("a keyring"));
    let settings = Settings { keyring, seals_from: Some(1), ..settings(NODE, Path::new(&path("node"))) };
    let node = Node::start(settings).await.expect("it starts");
    let run = async |words: &[&str]| {
        let address = node.api_address().to_string();
        let certs = path("certs");
        gongji([words, &["--addr", &address, "--certs", &certs]].concat()).await.done("");
    };
    let member = format!("{NODE}={},{}", node.peer_address(), node.api_address());
    run(&["cluster", "init", "--voter", &member]).await;
    let calls = r#"{"caller":{"national":{}},"register_area":{"area":"320500"}}
        {"caller":{"province":"32"},"register_institution":{"institution":"H32050000001","kind":"INSTITUTION_KIND_HOSPITAL","area":"320500"}}
    "#;
    fs::write(path("calls.jsonl"), calls).expect("written");
    run(&["submit", "--file", &path("calls.jsonl")]).await;
    run(&["ledger", "export", "--seals", "--out", &path("all.jsonl")]).await;

    fs::create_dir(path("authority")).expect("a folder");
    fs::copy(path("certs/ca.crt"), path("authority/ca.crt")).expect("copied");
    let verify =
        async || gongji(["ledger", "verify", &path("all.jsonl"), "--certs", &path("authority")]).await;
    verify().await.done("2  transactions, all signed");

    // Somebody changes the file.
    let text = fs::read_to_string(path("all.jsonl")).expect("the export");
    fs::write(path("all.jsonl"), text.repeat(2)).expect("written");
    verify().await.failed(8, "was changed or cut off");
    let changed = text.replace(r#""area":"320500""#, r#""area":"320600""#);
    fs::write(path("all.jsonl"), &changed).expect("written");
    verify().await.failed(8, "was changed or cut off");
    // The hash can be recomputed, but not the signatures.
    let hash = |text: &str| hash(&text[..text.trim_end().rfind('\n').expect("lines") + 1]);
    fs::write(path("all.jsonl"), changed.replace(&hash(&text), &hash(&changed))).expect("written");
    verify().await.failed(8, "2 of 2 transactions have no valid signature");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_clerk_exports_the_own_area_and_finds_the_own_decisions() {
    const CLERK: &str = "staff/320500/clerk";
    let dir = tempfile::tempdir().expect("a folder");
    let path = |name: &str| dir.path().join(name).display().to_string();
    node::trust::issue::for_this_machine(Path::new(&path("certs")), &[NODE], &[]).expect("certificates");
    fs::create_dir(path("clerk")).expect("a folder");
    for file in ["ca.crt", "staff-320500-clerk.crt", "staff-320500-clerk.key"] {
        fs::copy(path(&format!("certs/story/{file}")), path(&format!("clerk/{file}"))).expect("copied");
    }
    let keyring = Some(Keyring::open(path(&format!("certs/{NODE}"))).expect("a keyring"));
    let node = Node::start(Settings { keyring, ..settings(NODE, Path::new(&path("node"))) })
        .await
        .expect("it starts");
    let run = async |certs: &str, words: &[&str]| {
        gongji([words, &["--addr", &node.api_address().to_string(), "--certs", &path(certs)]].concat()).await
    };
    let member = format!("{NODE}={},{}", node.peer_address(), node.api_address());
    run("certs", &["cluster", "init", "--voter", &member]).await.done("");
    let enrol = serde_json::json!({"person": FATHER, "insurance": "INSURANCE_RESIDENT", "area": "320500"});
    for (certs, call) in [
        ("certs", serde_json::json!({"caller": {"national": {}}, "register_area": {"area": "320500"}})),
        ("clerk", serde_json::json!({"caller": {"agency": "320500"}, "enrol_person": enrol})),
    ] {
        fs::write(path(&format!("{certs}.jsonl")), format!("{call}\n")).expect("written");
        run(certs, &["submit", "--file", &path(&format!("{certs}.jsonl"))]).await.done("");
    }

    run("clerk", &["ledger", "export", "--out", &path("own.jsonl")]).await.done("1 transactions");
    let (lines, check) = read(Path::new(&path("own.jsonl")));
    assert_eq!(lines[0]["sender"]["name"], CLERK);
    assert_eq!(check.get("digest"), None);
    let serial = lines[0]["sender"]["serial"].as_str().expect("a serial number");
    run("clerk", &["query", "decisions", "--serial", serial]).await.done("enrol_person");
    let partial = run("clerk", &["query", "decisions", "--serial", &serial[..8]]).await;
    assert!(partial.err.contains("must be given whole"), "{}", partial.err);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_that_cannot_be_says_why() {
    let dir = tempfile::tempdir().expect("a folder");
    let out = dir.path().join("all.jsonl");
    let nobody = gongji(["ledger", "export", "--addr", "http://127.0.0.1:1", "--out", text(&out)]).await;
    nobody.failed(5, "cannot reach 127.0.0.1:1");
    let (_dir, cluster) = start_single_node().await;
    let nowhere = dir.path().join("no/such/file");
    for (arguments, expected) in [
        (&["--out", text(&out), "--until", "100000"][..], "not decided yet"),
        (&["--out", text(&nowhere)], "try: mkdir -p"),
        // An existing file is not overwritten.
        (&["--out", "/dev/full"], "already exists"),
        (&["--out", text(&out), "--from", "2", "--until", "1"], "is after"),
    ] {
        cluster.gongji([&["ledger", "export"], arguments].concat()).await.failed(2, expected);
    }
    assert!(!out.exists() && !dir.path().join("all.jsonl.part").exists());
    let mut stub = v1::cluster_client::ClusterClient::new(cluster.client.channel());
    let status = stub.status(v1::StatusRequest { local: true, digest_index: 1 << 40 }).await;
    let status = status.expect("an answer").into_inner();
    assert_eq!(status.nodes[0].digest, "", "no digest of an index that is not there");
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_ends_an_export_and_leaves_nothing_behind() {
    let (dir, cluster) = start_single_node().await;
    let out = dir.path().join("all.jsonl");
    // No file may grow beyond 4 KiB. A larger write fails with an error instead of a signal.
    let script = "trap '' XFSZ; ulimit -f 8; exec \"$@\"";
    let program =
        [env!("CARGO_BIN_EXE_gongji"), "ledger", "export", "--addr", &cluster.address(), "--out", text(&out)];
    let output = Command::new("sh")
        .args(["-c", script, "sh"])
        .args(program)
        .env("GONGJI_LANG", "en")
        .output()
        .await
        .expect("sh runs");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(10), "{stderr}");
    assert!(stderr.contains("cannot write") && stderr.contains("try: df -h"), "{stderr}");
    assert!(!out.exists() && !dir.path().join("all.jsonl.part").exists());
    cluster.node.shutdown().await;
}

/// A proxy in front of a node. Each connection hangs once it has forwarded so many bytes of responses, and
/// reports that on the channel.
pub async fn hanging_proxy(node: String, max_bytes: usize) -> (String, mpsc::Receiver<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    let (notify, hangs) = mpsc::channel(8);
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let far = TcpStream::connect(node.trim_start_matches("http://")).await.expect("the node");
            let notify = notify.clone();
            let (mut near_in, mut near_out) = near.into_split();
            let (mut far_in, mut far_out) = far.into_split();
            tokio::spawn(async move { tokio::io::copy(&mut near_in, &mut far_out).await.ok() });
            tokio::spawn(async move {
                let mut left = max_bytes;
                let mut bytes = [0_u8; 1024];
                while left > 0 {
                    let read = far_in.read(&mut bytes[..left.min(1024)]).await.unwrap_or(0);
                    if read == 0 || near_out.write_all(&bytes[..read]).await.is_err() {
                        return;
                    }
                    left -= read;
                }
                notify.send(()).await.ok();
                std::future::pending::<()>().await;
            });
        }
    });
    (address, hangs)
}

/// True if all threads of a process are waiting.
fn is_sleeping(id: u32) -> bool {
    let threads = fs::read_dir(format!("/proc/{id}/task")).expect("it runs").flatten();
    threads.map(|thread| thread.path().join("stat")).all(|stat| {
        // The state follows the name, which is in brackets.
        let stat = fs::read_to_string(stat).unwrap_or_default();
        stat.rsplit_once(") ").is_none_or(|(_, after_name)| after_name.starts_with('S'))
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_interrupted_export_keeps_what_it_has_and_says_how_to_go_on() {
    let (dir, cluster) = start_single_node().await;
    cluster.register_areas(99).await;
    let folder = dir.path().join("days");
    fs::create_dir(&folder).expect("a folder");
    let (address, mut hangs) = hanging_proxy(cluster.address(), 12_000).await;
    let mut program = Command::new(env!("CARGO_BIN_EXE_gongji"));
    program.args(["ledger", "export", "--addr", &address, "--out", text(&folder)]).env("GONGJI_LANG", "en");
    let program = program.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the program runs");
    tokio::time::timeout(HANG_TIMEOUT, hangs.recv()).await.expect("in time").expect("it hangs");
    // The program has written all that it will receive once it is idle in several polls in a row.
    let id = program.id().expect("it runs");
    let idle = async {
        let mut idle_polls = 0;
        while idle_polls < 5 {
            tokio::time::sleep(Duration::from_millis(10)).await;
            idle_polls = if is_sleeping(id) { idle_polls + 1 } else { 0 };
        }
    };
    tokio::time::timeout(HANG_TIMEOUT, idle).await.expect("it waits in the end");
    let id = rustix::process::Pid::from_raw(id as i32).expect("a process");
    rustix::process::kill_process(id, rustix::process::Signal::INT).expect("told");
    let output = program.wait_with_output().await.expect("it ends");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(130), "{stderr}");
    let made =
        fs::read_dir(&folder).expect("listed").flatten().map(|entry| entry.path()).next().expect("a part");
    let (lines, check) = read(&made);
    let reached = number(&check["until"]);
    assert!(lines.len() > 33 && reached < cluster.index(), "{check}");
    assert_eq!(lines.last().map(|line| number(&line["index"])), Some(reached));
    assert!(text(&made).ends_with(&format!("-{reached:012}.jsonl")), "{made:?}");
    let next = format!("try: gongji ledger export --from {} --until {}", reached + 1, cluster.index());
    assert!(stderr.contains(&next), "{stderr}");
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_by_party_has_what_others_did_with_our_money_and_says_so() {
    let secured = Secured::new().await;
    populate(&secured.cluster, yuan("500.00")).await;
    bind(&secured.cluster, yuan("200.00")).await;
    let hospital = secured.cluster.acting_as(client::Caller::institution(HOSPITAL));
    secured.cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("98.60"))).await;
    let own = secured.path("own.jsonl");
    let party = secured.path("party.jsonl");
    secured.run("32", &["ledger", "export", "--out", &own]).await.done("");
    secured.run("32", &["ledger", "export", "--by", "party", "--out", &party]).await.done("--by party");
    for (file, by, payments) in [(&own, "caller", 0), (&party, "party", 1)] {
        let (lines, check) = read(Path::new(file));
        let paid = lines.iter().filter(|line| line["events"][0]["settled"].is_object()).count();
        assert_eq!((check["by"].as_str(), paid), (Some(by), payments), "{lines:?}");
    }
    gongji(["ledger", "verify", &party, "--certs", &secured.path("32")])
        .await
        .failed(2, "an export by party");
    let new = ["--data-dir", &secured.path("new"), "--node", "11000009=127.0.0.1:7700,127.0.0.1:7701"];
    gongji([&["ledger", "import", &party][..], &new].concat()).await.failed(2, "an export by party");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_leader_does_not_pass_for_current() {
    let dir = tempfile::tempdir().expect("a folder");
    let start =
        async |id: u64| Node::start(settings(id, &dir.path().join(id.to_string()))).await.expect("it starts");
    let nodes = [start(11_000_001).await, start(12_000_001).await, start(13_000_001).await];
    let nation = form(&nodes).await.acting_as(client::Caller::National);
    let [healthy, other, lost] = nodes;
    let last = client::Client::connect_lazy([address(&lost)]).expect("an address");
    last.policy().await.expect("it has the ledger");
    // At its new ports, no leader finds it.
    lost.shutdown().await;
    let cut_off = start(13_000_001).await;
    let alone = address(&cut_off);
    let both = format!("{},{}", address(&cut_off), address(&healthy));
    let export = async |name: &str, addresses: &str, more: &[&str]| {
        let out = dir.path().join(name);
        gongji([&["ledger", "export", "--out", text(&out), "--addr", addresses], more].concat()).await
    };
    nation.register_area("320102").send().await.expect("an answer").done().expect("it is registered");
    let (refused, went_on) = tokio::join!(export("a.jsonl", &alone, &[]), export("b.jsonl", &both, &[]));
    refused.failed(5, "reaches no leader");
    went_on.done("");
    assert!(!dir.path().join("a.jsonl").exists());
    assert!(fs::read_to_string(dir.path().join("b.jsonl")).expect("an export").contains("320102"));
    let has = cut_off.state().applied().index().to_string();
    export("c.jsonl", &alone, &["--until", &has]).await.done("");
    shutdown([cut_off, healthy, other]).await;
}
