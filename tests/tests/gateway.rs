//! Hospitals use the ledger through the national platform's interface.

mod books;
mod bypass;
mod cancelled;
mod claims;
mod codes;
mod day;
mod documents;
mod donors;
mod encodings;
mod files;
mod hospital;
mod keys;
mod killed;
mod messages;
mod national;
mod outage;
mod pass_through;
mod platform;
mod programs;
mod random;
mod repeated;
mod restored;
mod retries;
mod vendor;

use axum::http::{Request, request::Parts};
use client::{Caller, Client};
use futures::future::join_all;
use gateway::signature::{Family, Key};
use gateway::{Gateway, PersonKey, Settings};
use hospital::{HOSPITAL, enrol, msgid, outstanding_aid, settings};
use killed::{Bill, Clerk};
use messages::{HOSPITALS, Moment, assert_golden, message, replay};
use platform::Platform;
use std::fs;
use std::sync::atomic::{AtomicU32, AtomicU64};
use std::time::SystemTime;
use testbed::entries::EntryStream;
use testbed::server;
use testbed::setup::register;
use tests::cluster::{Cluster, Options};
use tests::harness::{number_from_env, rng, run};
use tests::program::page_commands;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// The families of signatures with the made-up secrets of a sandbox.
const SECRETS: [&str; 3] = ["made-up-token", "made-up-sk", "made-up-secret"];

async fn start_ledger() -> (Cluster, Client) {
    let cluster = Cluster::start(Options { voters: 1, ..Options::default() }).await;
    let client = cluster.client(0);
    register(&client, None, &["320500", "410100", "110000"]).await.expect("registered");
    (cluster, client)
}

fn sandbox(client: &Client) -> Gateway {
    Gateway::new(client.clone(), &Settings::default()).expect("no settings are needed")
}

/// The time now, as it stands in the ids of messages.
fn message_time() -> String {
    let example = gateway::example();
    example.split(HOSPITALS[0]).nth(1).expect("a message's id")[..14].to_owned()
}

/// Sends a message without a signature.
async fn send(gateway: &Gateway, message: &str) -> String {
    let head = unsigned();
    let answer = gateway.answer(&head, message.to_owned().into()).await.into_body();
    let answer = axum::body::to_bytes(answer, 1 << 20).await.expect("a body");
    String::from_utf8(answer.to_vec()).expect("a text")
}

/// The head of an HTTP request without a signature.
fn unsigned() -> Parts {
    let (head, ()) = Request::post("/").body(()).expect("a request").into_parts();
    head
}

/// The head of an HTTP request that is signed by a family.
fn signed(family: &dyn Family, secret: &str, body: &[u8]) -> Parts {
    let key = Key { id: "made-up".into(), secret: secret.into() };
    let headers = family.sign(&key, body, SystemTime::now(), "n-0001");
    let request = headers
        .into_iter()
        .fold(Request::post("/fsi/api"), |request, (name, value)| request.header(name, value));
    request.body(()).expect("a request").into_parts().0
}

/// The names and certificate numbers of the messages are in no file of the node, in none of its transactions,
/// and not in its metrics.
async fn assert_no_personal_data(cluster: &Cluster, client: &Client) {
    let mut texts = vec![metrics(&cluster.nodes[0].console).await];
    let mut folders = vec![cluster.settings.folder.clone()];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).expect("a folder").map(|entry| entry.expect("an entry").path()) {
            if entry.is_dir() {
                folders.push(entry);
            } else {
                texts.push(fs::read(&entry).unwrap_or_default());
            }
        }
    }
    let last = client.policy().await.expect("an answer").index;
    let entries = EntryStream::read(client, last).await.expect("the journal").entries;
    texts.push(format!("{entries:?}").into_bytes());
    let has = |text: &[u8], word: &[u8]| text.windows(word.len()).any(|part| part == word);
    assert!(texts.iter().any(|text| has(text, b"H41010000001")), "nothing was searched");
    assert!(has(&texts[0], b"gongji_"), "{}", String::from_utf8_lossy(&texts[0]));
    assert!(has(texts.last().expect("texts"), b"Settle("), "no payment in the journal");
    for word in ["TEST-ID", "TEST-CARD", "测试甲"] {
        assert!(!texts.iter().any(|text| has(text, word.as_bytes())), "{word} has reached the node");
    }
}

/// Reads the metrics of a node.
async fn metrics(address: &str) -> Vec<u8> {
    let mut stream = TcpStream::connect(address).await.expect("a node");
    let request = format!("GET /metrics HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("it is sent");
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await.expect("an answer");
    answer
}

/// Messages as programs of five provinces write them get the documented answers, whoever signs them.
#[test]
fn messages_of_five_provinces_are_answered() {
    run(async |_| {
        let (cluster, client) = start_ledger().await;
        let gateway = sandbox(&client);
        for ((family, secret), hospital) in
            gateway::signature::FAMILIES.into_iter().zip(SECRETS).zip(HOSPITALS)
        {
            let send = async |body: Vec<u8>| {
                let head = signed(family, secret, &body);
                gateway.answer(&head, body.into()).await
            };
            assert_golden(&replay(&Moment::now(), hospital, send).await);
            let body = message("01-sign-in", &Moment::now(), hospital);
            let unsigned = gateway.answer(&signed(family, "another", &body), body.into()).await;
            assert_eq!(unsigned.status().as_u16(), 401, "{}", family.name());
        }
        assert_no_personal_data(&cluster, &client).await;
    });
}

/// The commands of `docs/alternatives/gateway-sandbox.md` do what the page says. The Chinese page has the
/// same ones.
#[test]
#[ignore = "needs curl"]
fn the_page_can_be_followed() {
    run(async |_| {
        let (_cluster, client) = start_ledger().await;
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        tokio::spawn(sandbox(&client).serve(listener, std::future::pending()));
        let script = page_commands("alternatives/gateway-sandbox");
        let folder = tempfile::tempdir().expect("a folder");
        assert_eq!(script, page_commands("zh/alternatives/gateway-sandbox"));
        let mut command = server::command("timeout");
        command.args(["60", "sh", "-eu", "-c", &script]).current_dir(folder.path());
        command.env("GATEWAY", format!("http://{address}"));
        let output = tokio::task::spawn_blocking(move || command.output()).await.expect("it ran");
        let output = output.expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let done = stdout.matches(r#""infcode":0,"#).count();
        assert!(output.status.success() && done == 6 && stdout.lines().count() == 6, "{stdout}");
        for aid in [r#""acct_mulaid_pay":34.80"#, r#""acct_mulaid_pay":-34.80"#] {
            assert!(stdout.contains(aid), "{stdout}");
        }
    });
}

/// A hospital reverses a payment whose request id has expired long ago. Before, it sends the payment again.
#[test]
fn a_late_reversal_finds_its_payment() {
    run(async |_| {
        let (_cluster, client) = start_ledger().await;
        let gateway = sandbox(&client);
        let late = "H41010000001202001011015300001";
        let send = async |infno: &str, msgid: &str, data: &str| {
            let head = format!(r#""infno":"{infno}","msgid":"{msgid}","fixmedins_code":"{HOSPITAL}""#);
            send(&gateway, &format!(r#"{{{head},"input":{{"data":{data}}}}}"#)).await
        };
        let has_all = async || {
            let person = send("1101", "1", r#"{"certno":"TEST-ID-1"}"#).await;
            person.contains(r#"mulaid_balc\":\"500.00"#)
        };
        assert!(has_all().await);
        // Its request id was a fresh one then.
        let patient = PersonKey::new("sandbox").person("01", "TEST-ID-1");
        let counter = client.acting_as(Caller::institution(HOSPITAL));
        let payment =
            counter.settle(patient, HOSPITAL, "20.00".parse().expect("yuan")).reference(late).bill("V1");
        payment.send().await.expect("an answer").done().expect("it was paid");
        assert!(!has_all().await);
        let fee = r#"{"psn_no":"410100TEST-ID-1","mdtrt_id":"V1","medfee_sumamt":40}"#;
        let again = send("2207", late, fee).await;
        assert!(again.contains(r#""acct_mulaid_pay":20.00"#), "{again}");
        for _ in 0..2 {
            let original = format!(r#"{{"psn_no":"410100TEST-ID-1","omsgid":"{late}","oinfno":"2207"}}"#);
            let reversed = send("2601", &msgid(1), &original).await;
            assert!(reversed.contains(r#""infcode":0"#) && has_all().await, "{reversed}");
        }
        let again = send("2207", late, fee).await;
        assert!(again.contains(r#""infcode":-1"#), "{again}");
    });
}

/// The clerks of a hospital.
const CLERKS: u64 = 40;

/// A gateway in front of a platform is killed at any point. Once the hospital has reversed what had no
/// answer, the platform and the ledger agree on every bill.
#[test]
#[ignore = "slow"]
fn a_killed_gateway_leaves_no_bill_half_paid() {
    run(async |seed| {
        let (_cluster, client) = start_ledger().await;
        let platform = Platform::default();
        let settings = settings(&platform.serve().await, "");
        let number = AtomicU32::new(0);
        let killed = Default::default();
        let bills_per_clerk = number_from_env("GONGJI_TEST_CLERK_BILLS", 50);
        let clerks = (0..CLERKS).map(async |clerk| {
            let patient = format!("TEST-ID-{clerk}");
            enrol(&client, &patient).await;
            let number = &number;
            let killed = &killed;
            let platform = &platform;
            let rng = rng(seed, clerk);
            let client = &client;
            let settings = &settings;
            let mut clerk = Clerk { client, settings, number, killed, platform, rng, patient };
            let mut bills: Vec<Bill> = Vec::new();
            for _ in 0..bills_per_clerk {
                bills.push(clerk.serve().await);
            }
            bills
        });
        let bills = join_all(clerks).await.concat();
        let mut aided = 0;
        for bill in &bills {
            assert_eq!(platform.stands(&bill.msgid), bill.stands, "the platform and the hospital: {bill:?}");
            let expected = bill.aid.filter(|_| bill.stands).unwrap_or(0);
            assert_eq!(outstanding_aid(&client, &bill.msgid).await, expected, "the ledger: {bill:?}");
            aided += usize::from(expected > 0);
        }
        let killed = killed.map(AtomicU64::into_inner);
        eprintln!(
            "{} bills, {aided} with aid; killed with a payment at none, one and both: {killed:?}",
            bills.len()
        );
        let enough = CLERKS * bills_per_clerk / 60;
        assert!(aided as u64 > enough && killed.iter().all(|count| *count > enough));
    });
}
