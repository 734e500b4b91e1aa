//! The shapes of seven programs of hospitals and pharmacies get through a day, in a sandbox and in front of a platform.

use super::books::{Row, groups};
use super::hospital::{HOSPITAL, enrol, gateway_for};
use super::messages::{unzip_text, zip_text};
use super::national::{National, fen};
use super::{message_time, sandbox, start_ledger};
use client::Client;
use gateway::signature::{Csb, Family, Key, Tif};
use gateway::{Gateway, PersonKey};
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use std::time::SystemTime;
use tests::harness::{rng, run};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// The form of a program's `msgid`.
#[derive(Clone, Copy, Debug)]
enum Msgid {
    National,
    /// Random hex digits.
    Hex(usize),
    /// The time, `infno`, and random digits.
    TimeFirst,
}

/// The habits of a program.
#[derive(Clone, Copy)]
struct Shape {
    name: &'static str,
    msgid: Msgid,
    /// The family of its signature, with the sandbox's secret.
    signs: Option<(&'static dyn Family, &'static str)>,
    http: &'static str,
    /// Its name for `input`.
    input: &'static str,
    names_institution: bool,
    /// True if it asks for the fees of each settlement (5204), and cancels the settlement if that fails.
    asks_for_fees: bool,
    /// The fields of a settlement that it reads without a check.
    reads: &'static [&'static str],
}

const PLAIN: Shape = Shape {
    name: "C#, without a signature",
    msgid: Msgid::National,
    signs: None,
    http: "1.1",
    input: "input",
    names_institution: true,
    asks_for_fees: false,
    reads: &[],
};

fn shapes() -> [Shape; 7] {
    [
        PLAIN,
        Shape { name: "Python, TIF", signs: Some((&Tif, "made-up-token")), ..PLAIN },
        Shape { name: "Python, CSB", signs: Some((&Csb, "made-up-sk")), msgid: Msgid::Hex(30), ..PLAIN },
        Shape { name: "Java, HTTP/1.0", http: "1.0", asks_for_fees: true, ..PLAIN },
        Shape { name: "Java, for a proxy", names_institution: false, reads: &["pool_prop_selfpay"], ..PLAIN },
        Shape { name: "Go", input: "Input", msgid: Msgid::Hex(32), ..PLAIN },
        Shape { name: "Python, a clinic", msgid: Msgid::TimeFirst, ..PLAIN },
    ]
}

/// A program at work.
struct Program<'a> {
    shape: Shape,
    address: &'a str,
    rng: &'a mut StdRng,
    number: &'a mut u32,
}

impl Program<'_> {
    /// Sends a message. Returns its id and the body of the answer.
    async fn post(&mut self, infno: &str, input: Value) -> (String, Vec<u8>) {
        *self.number += 1;
        let msgid = match self.shape.msgid {
            Msgid::National => format!("{HOSPITAL}{}{:04}", message_time(), self.number),
            Msgid::Hex(digits) => format!("{:032X}", self.rng.random::<u128>())[..digits].to_owned(),
            Msgid::TimeFirst => {
                format!("{}{infno}{:012}", message_time(), self.rng.random_range(0..10_u64.pow(12)))
            }
        };
        let mut message =
            json!({"infno": infno, "msgid": msgid, "mdtrtarea_admvs": "410100", self.shape.input: input});
        if self.shape.names_institution {
            message["fixmedins_code"] = HOSPITAL.into();
        }
        let body = message.to_string();
        let version = self.shape.http;
        let mut head = format!(
            "POST /fsi/api HTTP/{version}\r\nhost: {}\r\nconnection: close\r\ncontent-length: {}\r\n",
            self.address,
            body.len()
        );
        if let Some((family, secret)) = self.shape.signs {
            let key = Key { id: "made-up".into(), secret: secret.into() };
            for (name, value) in family.sign(&key, body.as_bytes(), SystemTime::now(), &msgid) {
                head += &format!("{name}: {value}\r\n");
            }
        }
        let mut stream = TcpStream::connect(self.address).await.expect("a gateway");
        stream.write_all(format!("{head}\r\n{body}").as_bytes()).await.expect("it is sent");
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer).await.expect("an answer");
        assert!(
            answer[8..].starts_with(b" 200"),
            "{}: {infno} {}",
            self.shape.name,
            String::from_utf8_lossy(&answer)
        );
        let end = answer.windows(4).position(|part| part == b"\r\n\r\n").expect("a head");
        (msgid, answer.split_off(end + 4))
    }

    /// Sends a message that must be done. Returns its id and the answer.
    async fn done(&mut self, infno: &str, input: Value) -> (String, Value) {
        let (msgid, answer) = self.post(infno, input).await;
        let answer: Value = serde_json::from_slice(&answer).expect("a message");
        assert_eq!(answer["infcode"], 0, "{}: {infno} {answer}", self.shape.name);
        (msgid, answer)
    }

    /// Settles with aid. Returns the message's id and the row.
    async fn settle(&mut self, psn_no: &Value) -> (String, Row) {
        let fee = json!({"data": {"psn_no": psn_no, "mdtrt_id": format!("V{}", self.number), "chrg_bchno": "1",
            "med_type": "11", "insutype": "390", "medfee_sumamt": "69.60", "acct_used_flag": "1"}});
        let forecast = Row::of(&self.done("2206", fee.clone()).await.1);
        let (msgid, answer) = self.done("2207", fee).await;
        let row = Row::of(&answer);
        assert!(row.aid() > 0 && row.aid() == forecast.aid(), "{}: {answer}", self.shape.name);
        assert!(self.shape.reads.iter().all(|name| !row.0[name].is_null()), "{}: {answer}", self.shape.name);
        if self.shape.asks_for_fees {
            let (_, fees) = self.done("5204", json!({"data": row.cancellation_data()})).await;
            assert!(fees["output"][0]["feedetl_sn"].is_string(), "{fees}");
        }
        (msgid, row)
    }

    /// Works for a day. `book` has the rows of the hospital. Returns the aid that stands.
    async fn work(&mut self, patient: &str, book: &mut Vec<Row>) -> i64 {
        self.done("9001", json!({"signIn": {"opter_no": "1"}})).await;
        let (_, person) =
            self.done("1101", json!({"data": {"psn_cert_type": "01", "certno": patient}})).await;
        let psn_no = &person["output"]["baseinfo"]["psn_no"];
        let reversal = |original: &str, infno: &str| json!({"data": {"psn_no": psn_no, "omsgid": original, "oinfno": infno}});
        let (_, standing) = self.settle(psn_no).await;
        let (_, cancelled) = self.settle(psn_no).await;
        let refund = Row::of(&self.done("2208", json!({"data": cancelled.cancellation_data()})).await.1);
        assert_eq!(refund.aid(), -cancelled.aid(), "{}", self.shape.name);
        let (unanswered, _) = self.settle(psn_no).await;
        self.done("2601", reversal(&unanswered, "2207")).await;
        let (unanswered, _) = self.done("2208", json!({"data": standing.cancellation_data()})).await;
        self.done("2601", reversal(&unanswered, "2208")).await;
        let aid = standing.aid();
        book.extend([standing, cancelled, refund]);
        for sums in groups(book) {
            let (_, answer) = self.done("3201", json!({"data": sums})).await;
            let result = &answer["output"]["stmtinfo"]["stmt_rslt"];
            assert!(result == "0" || result == "000000", "{}: {sums} {answer}", self.shape.name);
        }
        let file = zip_text(&book.iter().map(Row::line).collect::<String>());
        let (_, sent) = self.done("9101", json!({"fsUploadIn": {"in": file, "filename": "a.zip"}})).await;
        let request = json!({"file_qury_no": sent["output"]["file_qury_no"], "stmt_begndate": book[0].day(), "stmt_enddate": book[book.len() - 1].day()});
        let (_, compared) = self.done("3202", json!({"data": request})).await;
        let (_, file) = self.post("9102", json!({"fsDownloadIn": compared["output"]["fileinfo"]})).await;
        assert_eq!(unzip_text(&file), "", "{}: rows that differ", self.shape.name);
        aid
    }
}

/// Each program works for a day, and its patient's relative pays for the one settlement that stands.
async fn all_work(seed: u64, client: &Client, gateway: Gateway) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    tokio::spawn(gateway.serve(listener, std::future::pending()));
    let mut rng = rng(seed, 2);
    let mut number = 0;
    let mut book = Vec::new();
    for (index, shape) in shapes().into_iter().enumerate() {
        let patient = format!("TEST-ID-{index}");
        enrol(client, &patient).await;
        let mut program = Program { shape, address: &address, rng: &mut rng, number: &mut number };
        let aid = program.work(&patient, &mut book).await;
        let left = client.balances(PersonKey::new("sandbox").person("01", &patient)).await.expect("a person");
        assert_eq!(fen(&json!(left.value.received_unused)), 50_000 - aid, "{}", shape.name);
    }
}

#[test]
fn seven_programs_get_through_a_day_in_the_sandbox() {
    run(async |seed| {
        let (_cluster, client) = start_ledger().await;
        all_work(seed, &client, sandbox(&client)).await;
    });
}

#[test]
fn seven_programs_get_through_a_day_in_front_of_a_platform() {
    run(async |seed| {
        let (_cluster, client) = start_ledger().await;
        let upstream = National::new(rng(seed, 1), 0.0).serve().await;
        all_work(seed, &client, gateway_for(&client, &upstream)).await;
    });
}
