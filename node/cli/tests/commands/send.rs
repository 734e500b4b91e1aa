//! `gongji send`: one transaction from flags, with the certificate of its role.

mod settings;

use crate::family::{DAUGHTER, FATHER, HOSPITAL, bind, populate, yuan};
use crate::program::{CommandOutput, Secured, gongji, run, start_single_node, wait_until};
use crate::single_node::SingleNode;
use rustix::process::{Pid, Signal, kill_process};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;

async fn send(secured: &Secured, who: &str, line: &str) -> CommandOutput {
    let words: Vec<&str> = ["send"].into_iter().chain(line.split(' ')).collect();
    secured.run(who, &words).await
}

/// The line of an answer that has this text, with single spaces.
#[track_caller]
fn row(output: &CommandOutput, text: &str) -> String {
    let line = output.out.lines().find(|line| line.contains(text));
    line.unwrap_or_else(|| panic!("{text}: {output:?}")).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hospital_pays_with_one_line_and_again_with_another_amount() {
    let secured = Secured::new().await;
    populate(&secured.cluster, yuan("500.00")).await;
    bind(&secured.cluster, yuan("100.00")).await;
    let pay =
        async |flags: &str| send(&secured, HOSPITAL, &format!("settle --beneficiary {FATHER} {flags}")).await;

    let forecast = pay("--amount 20 --dry-run").await.done("nothing was changed");
    let first = pay("--amount 20").await.done("for institution:H41010000001");
    assert_eq!(row(&forecast, "donor"), row(&first, "donor"));
    assert!(row(&first, "donor").ends_with(" 20.00 unused quota: 80.00"), "{first:?}");
    assert_eq!(row(&first, "cash"), "in cash 0.00");
    let second = pay("--amount 20").await.done("unused quota: 60.00");
    assert_ne!(row(&first, "payment"), row(&second, "payment"));

    let result = pay("--amount 20.5 --bill B-1 -o json").await.json(0);
    assert_eq!(result["events"][0]["settled"]["legs"][0]["amount"], "20.50", "{result}");
    assert_eq!(pay("--amount 1 --bill B-1 -o json").await.json(3)["outcome"], "OUTCOME_REFUSED");
    let refused = pay("--amount 50 --all-or-nothing").await;
    assert!(refused.out.is_empty() && refused.err.contains("10.50"), "{refused:?}");
    refused.failed(3, "REASON_NOT_COVERED");
    let partly = pay("--amount 50 --lang zh").await.done("已办理");
    assert_eq!(row(&partly, "现金"), "现金 10.50 未付清，须另行支付");

    let refund = format!("refund --{} --amount 5", row(&first, "payment"));
    send(&secured, HOSPITAL, &refund).await.done("refunded").done("5.00");
    pay("--amount 1 --institution H41010000002").await.failed(7, "does not speak for this caller");
    pay("--bill B-2").await.failed(2, "--amount is missing");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn agencies_and_the_app_send_as_what_their_certificates_name() {
    let secured = Secured::new().await;
    populate(&secured.cluster, yuan("500.00")).await;
    secured.issue("clerk", "staff/320500/li.na");
    secured.issue("app", "platform");

    let credit = format!("book-credit --person {DAUGHTER} --amount 7 --kind interest --reference LX-1");
    send(&secured, "certs", &credit).await.failed(2, "--caller province:32 | --caller province:41");
    send(&secured, "41", &credit).await.failed(3, "the caller was province:41");
    send(&secured, "clerk", &credit).await.done("for agency:320500").done("507.00");

    let propose =
        format!("propose-relation --donor {DAUGHTER} --beneficiary {FATHER} --kinship parent -o json");
    let proposed = send(&secured, "clerk", &propose).await.json(0);
    let relation = proposed["events"][0]["relation_proposed"]["relation"].as_str().expect("a relation");
    let accept = format!("accept-relation --relation {relation}");
    send(&secured, "app", &accept).await.failed(2, "--caller person:UUID");
    send(&secured, "app", &format!("{accept} --caller person:{FATHER}")).await.done("done at");
    let order = format!("set-priority --beneficiary {FATHER} --order {relation}");
    send(&secured, "app", &order).await.done(&format!("for person:{FATHER}"));

    let reverse = format!("reverse --original {}", client::RequestId::fresh());
    send(&secured, "41", &reverse).await.failed(4, "nothing was undone");
    assert!(send(&secured, HOSPITAL, &reverse).await.done("done at").err.contains("nothing was undone"));

    let suspend = format!("suspend --party-institution {HOSPITAL} --reason false-settlement --file YB-7");
    send(&secured, "41", &suspend).await.done("for province:41");
    secured.cluster.node.shutdown().await;
}

/// Relays connections to a node without TLS. While `is_losing` is set, answers to the daughter's payments are
/// lost.
async fn relay(node: String, is_losing: Arc<AtomicBool>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = format!("http://{}", listener.local_addr().expect("an address"));
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let node =
                TcpStream::connect(node.trim_start_matches("http://")).await.expect("the node listens");
            tokio::spawn(relay_connection(client, node, is_losing.load(Ordering::SeqCst)));
        }
    });
    address
}

async fn relay_connection(
    mut client: TcpStream,
    mut node: TcpStream,
    is_losing: bool,
) -> std::io::Result<()> {
    let mut requests = Vec::new();
    let mut request = [0; 4096];
    let mut answer = [0; 4096];
    loop {
        let is_deaf = is_losing && String::from_utf8_lossy(&requests).contains(DAUGHTER);
        tokio::select! {
            read = client.read(&mut request) => match read? {
                0 => return Ok(()),
                length => {
                    requests.extend(&request[..length]);
                    node.write_all(&request[..length]).await?;
                }
            },
            read = node.read(&mut answer), if !is_deaf => match read? {
                0 => return Ok(()),
                length => client.write_all(&answer[..length]).await?,
            },
        }
    }
}

async fn available(cluster: &SingleNode) -> String {
    let found = cluster.gongji(["query", "person", DAUGHTER, "-o", "json"]).await.json(0);
    found["person"]["account"]["available"].as_str().unwrap_or_else(|| panic!("{found}")).to_owned()
}

/// Runs the command that an error suggests, in a shell.
async fn follow(error: &str) -> CommandOutput {
    let line = error.lines().find_map(|line| line.strip_prefix("  try: ")).expect("a command");
    let mut shell = Command::new("sh");
    shell.args(["-c", line]).env("GONGJI_LANG", "en");
    run(shell).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_lost_answer_the_printed_line_asks_again_and_nobody_pays_twice() {
    let (_dir, cluster) = start_single_node().await;
    populate(&cluster, yuan("500.00")).await;
    let is_losing = Arc::new(AtomicBool::new(true));
    let address = relay(cluster.address(), is_losing.clone()).await;
    let pay =
        format!("send settle --beneficiary {DAUGHTER} --institution {HOSPITAL} --amount 20 --addr {address}");

    let mut command = Command::new(env!("CARGO_BIN_EXE_gongji"));
    command.args(pay.split(' ')).args(["--deadline", "10m", "--lang", "en"]);
    let waiting = command.stderr(Stdio::piped()).kill_on_drop(true).spawn().expect("the program runs");
    wait_until("it is paid", async || available(&cluster).await == "480.00").await;
    let pid = Pid::from_raw(waiting.id().expect("it waits") as i32).expect("a process");
    kill_process(pid, Signal::INT).expect("Ctrl-C");
    let interrupted = waiting.wait_with_output().await.expect("it ends");
    assert_eq!(interrupted.status.code(), Some(130), "{interrupted:?}");

    // On a busy machine, the deadline may pass before anything is sent.
    let mut late = None;
    wait_until("it is sent", async || {
        late.insert(gongji(pay.split(' ').chain(["--deadline", "1s"])).await).code != 5
    })
    .await;
    let late = late.expect("a run");
    assert!(late.code == 6 && late.err.contains("may have been done"), "{late:?}");

    is_losing.store(false, Ordering::SeqCst);
    follow(&String::from_utf8_lossy(&interrupted.stderr)).await.done("done earlier");
    follow(&late.err).await.done("20.00");
    follow(&late.err).await.done("done earlier");
    follow(&late.err.replace("20.00", "21.00"))
        .await
        .failed(3, "the first transaction with this request id was done");
    assert_eq!(available(&cluster).await, "460.00");
    follow(&late.err.replace(&address, "http://no-port")).await.failed(2, "keep --request-id");
    cluster.node.shutdown().await;
}

#[tokio::test]
async fn shells_complete_transaction_types_flags_and_values() {
    let script = gongji(["completion", "bash"]).await.done("").out;
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("completion"), script).expect("written");
    for (typed, completed) in [
        ("send set-q", "set-quota"),
        ("send settle --benef", "--beneficiary"),
        ("send enrol-person --insurance e", "employee"),
    ] {
        let complete = format!(
            "source completion; COMP_WORDS=(gongji {typed}); COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); \
             _gongji gongji \"${{COMP_WORDS[-1]}}\" \"${{COMP_WORDS[-2]}}\"; echo \"${{COMPREPLY[*]}}\""
        );
        let mut bash = Command::new("bash");
        bash.args(["-c", &complete]).current_dir(folder.path());
        assert_eq!(run(bash).await.out.trim(), completed);
    }
}
