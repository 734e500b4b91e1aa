//! Seven programs of hospitals and pharmacies get through a day, in a sandbox and in front of a platform.
//! They differ in the form of their messages, in the messages of their day, and in the way in which they
//! compare their books.

use super::books::{Row, groups};
use super::hospital::{HOSPITAL, enrol, settings, started};
use super::messages::{folder, unzip_text, zip_text};
use super::national::{National, SECRET, fen};
use super::{message_time, sandbox, start_ledger};
use client::Client;
use gateway::signature::{Csb, Family, Key, Tif, XCa};
use gateway::{Gateway, PersonKey};
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::time::SystemTime;
use tests::harness::{rng, run};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

const PHARMACY: &str = "P41010000001";

/// A kind of business, with the numbers of its transactions.
#[derive(Clone, Copy)]
struct Business {
    institution: &'static str,
    med_type: &'static str,
    /// The name of the fee in `input`.
    fee: &'static str,
    forecast: &'static str,
    settle: &'static str,
    cancel: &'static str,
}

const OUTPATIENTS: Business = Business {
    institution: HOSPITAL,
    med_type: "11",
    fee: "data",
    forecast: "2206",
    settle: "2207",
    cancel: "2208",
};
const INPATIENTS: Business =
    Business { med_type: "21", forecast: "2303", settle: "2304", cancel: "2305", ..OUTPATIENTS };
const DRUGS: Business = Business {
    institution: PHARMACY,
    med_type: "41",
    fee: "druginfo",
    forecast: "2101",
    settle: "2102",
    cancel: "2103",
};

/// A step of a program's day. The steps after a settlement are about the last one that stands.
#[derive(Clone, Copy, Debug)]
enum Step {
    SignIn,
    /// The visit of the next settlement is registered, with its diagnosis and fees.
    Register,
    /// The stay of the next settlement is registered, with its fees and its discharge.
    Admit,
    Forecast,
    Settle,
    /// The program misses the answer to a settlement, and reverses it.
    SettleAndReverse,
    Cancel,
    /// The program misses the answer to a cancellation, and reverses it.
    CancelAndReverse,
    /// 5203.
    AskForSettlement,
    /// 5204.
    AskForFees,
    /// 4101.
    SendList,
    /// 3201 for each class, agency and day.
    CompareSums,
    /// 9101, 3202 and 9102.
    CompareRows(FileForm),
    /// 3203.
    Apply,
}

/// The way in which a program writes its file.
#[derive(Clone, Copy, Debug)]
enum FileForm {
    Plain,
    /// An eighth column with `null`, and bytes with a sign.
    Java,
    /// Lines that end in a carriage return.
    Windows,
}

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
    /// The fields of a settlement that it reads without a check.
    reads: &'static [&'static str],
    business: Business,
    /// Its name and its value for the flag that says if its sums contain cancellations.
    refund_flag: Option<[&'static str; 2]>,
    day: &'static [Step],
}

const PLAIN: Shape = Shape {
    name: "C#, without a signature",
    msgid: Msgid::National,
    signs: None,
    http: "1.1",
    input: "input",
    names_institution: true,
    reads: &[],
    business: OUTPATIENTS,
    refund_flag: None,
    day: &[],
};

fn shapes() -> [Shape; 7] {
    use FileForm::{Java, Plain, Windows};
    use Step::*;
    [
        Shape {
            day: &[
                SignIn,
                Register,
                Forecast,
                Settle,
                Register,
                Settle,
                Cancel,
                CompareSums,
                CompareRows(Windows),
            ],
            ..PLAIN
        },
        Shape {
            name: "Python, TIF",
            signs: Some((&Tif, "made-up-token")),
            business: Business { med_type: "14", settle: "2207A", ..OUTPATIENTS },
            refund_flag: Some(["refd_setl_flag", ""]),
            day: &[SettleAndReverse, Settle, Cancel, Settle, AskForSettlement, CompareSums],
            ..PLAIN
        },
        Shape {
            name: "Python, CSB",
            signs: Some((&Csb, "made-up-sk")),
            msgid: Msgid::Hex(30),
            refund_flag: Some(["refd_setl_flag", "0"]),
            day: &[
                SignIn,
                Forecast,
                Settle,
                CancelAndReverse,
                Settle,
                Cancel,
                CompareRows(Plain),
                CompareSums,
            ],
            ..PLAIN
        },
        Shape {
            name: "Java, HTTP/1.0",
            http: "1.0",
            business: INPATIENTS,
            refund_flag: Some(["REFD_SETL_FLAG", "1"]),
            day: &[
                Admit,
                Forecast,
                Settle,
                Cancel,
                Settle,
                AskForFees,
                SendList,
                CompareSums,
                CompareRows(Java),
            ],
            ..PLAIN
        },
        Shape {
            name: "Java, for a proxy",
            names_institution: false,
            reads: &["pool_prop_selfpay"],
            business: INPATIENTS,
            refund_flag: Some(["REFD_SETL_FLAG", "0"]),
            day: &[SignIn, Admit, SettleAndReverse, Settle, CancelAndReverse, SendList, CompareSums, Apply],
            ..PLAIN
        },
        Shape {
            name: "Go, a pharmacy",
            input: "Input",
            msgid: Msgid::Hex(32),
            signs: Some((&XCa, SECRET)),
            business: DRUGS,
            day: &[
                Forecast,
                Settle,
                Settle,
                Cancel,
                SettleAndReverse,
                CompareSums,
                CompareRows(Plain),
                Apply,
            ],
            ..PLAIN
        },
        Shape {
            name: "Python, a clinic",
            msgid: Msgid::TimeFirst,
            refund_flag: Some(["refd_setl_flag", "1"]),
            day: &[Register, Settle, CompareSums, Cancel, Register, Forecast, Settle, CompareSums, Apply],
            ..PLAIN
        },
    ]
}

/// The books of an institution.
#[derive(Default)]
struct Book {
    /// The settlements and the cancellations.
    rows: Vec<Row>,
    /// The settlements that are not cancelled.
    standing: Vec<Row>,
}

/// A program at work.
struct Program<'a> {
    shape: Shape,
    address: &'a str,
    rng: &'a mut StdRng,
    number: &'a mut u32,
    book: &'a mut Book,
    psn_no: Value,
    /// The visit that was registered for the next settlement.
    visit: Option<Value>,
    /// The aid that a dry run has promised for it.
    promised: Option<i64>,
}

impl Program<'_> {
    /// Sends a message. Returns its id and the body of the answer.
    async fn post(&mut self, infno: &str, input: Value) -> (String, Vec<u8>) {
        *self.number += 1;
        let institution = self.shape.business.institution;
        let msgid = match self.shape.msgid {
            Msgid::National => format!("{institution}{}{:04}", message_time(), self.number),
            Msgid::Hex(digits) => format!("{:032X}", self.rng.random::<u128>())[..digits].to_owned(),
            Msgid::TimeFirst => {
                format!("{}{infno}{:012}", message_time(), self.rng.random_range(0..10_u64.pow(12)))
            }
        };
        let mut message =
            json!({"infno": infno, "msgid": msgid, "mdtrtarea_admvs": "410100", self.shape.input: input});
        if self.shape.names_institution {
            message["fixmedins_code"] = institution.into();
        }
        let body = message.to_string();
        let version = self.shape.http;
        let mut head = format!(
            "POST /fsi/api HTTP/{version}\r\nhost: {}\r\nconnection: close\r\ncontent-length: {}\r\n",
            self.address,
            body.len()
        );
        if let Some((family, secret)) = self.shape.signs {
            let key = Key { id: institution.into(), secret: secret.into() };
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

    /// The input of a dry run or a settlement.
    fn fee(&self) -> Value {
        let business = self.shape.business;
        let visit = self.visit.clone().unwrap_or_else(|| format!("V{}", self.number).into());
        json!({business.fee: {"psn_no": self.psn_no, "mdtrt_id": visit, "chrg_bchno": "1",
            "invono": format!("I{}", self.number), "med_type": business.med_type, "insutype": "390",
            "medfee_sumamt": "69.60", "acct_used_flag": "1"}})
    }

    /// Settles with aid. Returns the message's id and the row.
    async fn settle(&mut self) -> (String, Row) {
        let (msgid, answer) = self.done(self.shape.business.settle, self.fee()).await;
        let row = Row::of(&answer);
        let promised = self.promised.take();
        assert!(
            row.aid() > 0 && promised.is_none_or(|aid| aid == row.aid()),
            "{}: {answer}",
            self.shape.name
        );
        assert!(self.shape.reads.iter().all(|name| !row.0[name].is_null()), "{}: {answer}", self.shape.name);
        self.visit = None;
        (msgid, row)
    }

    /// The last settlement that stands.
    fn last(&self) -> Row {
        self.book.standing.last().expect("a settlement").clone()
    }

    /// Cancels the last settlement. Returns the message's id and the row.
    async fn cancel(&mut self) -> (String, Row) {
        let cancelled = self.last();
        let input = json!({"data": cancelled.cancellation_data()});
        let (msgid, answer) = self.done(self.shape.business.cancel, input).await;
        let refund = Row::of(&answer);
        assert_eq!(refund.aid(), -cancelled.aid(), "{}", self.shape.name);
        (msgid, refund)
    }

    async fn reverse(&mut self, original: &str, infno: &str) {
        self.done("2601", json!({"data": {"psn_no": self.psn_no, "omsgid": original, "oinfno": infno}}))
            .await;
    }

    /// The rows that the program compares.
    fn compared_rows(&self) -> Vec<Row> {
        match self.shape.refund_flag {
            Some([_, "0"]) => self.book.standing.clone(),
            _ => self.book.rows.clone(),
        }
    }

    /// The input of a comparison.
    fn flagged(&self, mut data: Value) -> Value {
        if let Some([name, value]) = self.shape.refund_flag {
            data[name] = value.into();
        }
        json!({"data": data})
    }

    /// Sends a comparison of sums, which must balance without a warning.
    async fn compare_sums(&mut self, infno: &str, sums: Value) {
        let (_, answer) = self.done(infno, self.flagged(sums.clone())).await;
        let result = &answer["output"]["stmtinfo"]["stmt_rslt"];
        let is_balanced = result == "0" || result == "000000" || answer["output"]["result"].is_object();
        assert!(is_balanced && answer["warn_msg"].is_null(), "{}: {sums} {answer}", self.shape.name);
    }

    async fn compare_rows(&mut self, form: FileForm) {
        let rows = self.compared_rows();
        let text: String = rows.iter().map(Row::line).collect();
        let file = match form {
            FileForm::Plain => json!(zip_text(&text)),
            FileForm::Windows => json!(zip_text(&text.replace('\n', "\r\n"))),
            FileForm::Java => {
                zip_text(&text.replace('\n', "\tnull\n")).into_iter().map(u8::cast_signed).collect()
            }
        };
        let (_, sent) = self.done("9101", json!({"fsUploadIn": {"in": file, "filename": "a.zip"}})).await;
        let request = json!({"file_qury_no": sent["output"]["file_qury_no"], "stmt_begndate": rows[0].day(),
            "stmt_enddate": rows[rows.len() - 1].day()});
        let (_, compared) = self.done("3202", self.flagged(Row::sums(&rows, request))).await;
        let (_, file) = self.post("9102", json!({"fsDownloadIn": compared["output"]["fileinfo"]})).await;
        assert_eq!(unzip_text(&file), "", "{}: rows that differ", self.shape.name);
    }

    async fn take(&mut self, step: Step) {
        let business = self.shape.business;
        let fees = json!({"feedetail": [{"feedetl_sn": "1", "det_item_fee_sumamt": 69.6}]});
        let number = self.number.to_string();
        match step {
            Step::SignIn => _ = self.done("9001", json!({"signIn": {"opter_no": "1"}})).await,
            Step::Register => {
                let visit = json!({"data": {"psn_no": self.psn_no, "ipt_otp_no": number}});
                self.visit = Some(self.done("2201", visit).await.1["output"]["data"]["mdtrt_id"].take());
                self.done("2203A", json!({"mdtrtinfo": {"mdtrt_id": self.visit}})).await;
                self.done("2204", fees).await;
            }
            Step::Admit => {
                let stay = json!({"mdtrtinfo": {"psn_no": self.psn_no, "ipt_no": number}});
                self.visit = Some(self.done("2401", stay).await.1["output"]["result"]["mdtrt_id"].take());
                self.done("2301", fees).await;
                self.done("2402", json!({"dscginfo": {"mdtrt_id": self.visit}})).await;
            }
            Step::Forecast => {
                self.promised = Some(Row::of(&self.done(business.forecast, self.fee()).await.1).aid())
            }
            Step::Settle => {
                let (_, row) = self.settle().await;
                self.book.rows.push(row.clone());
                self.book.standing.push(row);
            }
            Step::SettleAndReverse => {
                let (unanswered, _) = self.settle().await;
                self.reverse(&unanswered, business.settle).await;
            }
            Step::Cancel => {
                let (_, refund) = self.cancel().await;
                self.book.rows.push(refund);
                self.book.standing.pop();
            }
            Step::CancelAndReverse => {
                let (unanswered, _) = self.cancel().await;
                self.reverse(&unanswered, business.cancel).await;
            }
            Step::AskForSettlement => {
                let (_, answer) = self.done("5203", json!({"data": self.last().cancellation_data()})).await;
                assert_eq!(Row::of(&answer).aid(), self.last().aid(), "{}", self.shape.name);
            }
            Step::AskForFees => {
                let (_, fees) = self.done("5204", json!({"data": self.last().cancellation_data()})).await;
                assert!(fees["output"][0]["feedetl_sn"].is_string(), "{fees}");
            }
            Step::SendList => {
                let Row(info) = self.last();
                let list = json!({"setl_id": info["setl_id"], "acct_pay": info["acct_pay"], "psn_cashpay": info["psn_cash_pay"]});
                self.done("4101", json!({"setlinfo": list})).await;
            }
            Step::CompareSums => {
                for sums in groups(&self.compared_rows()) {
                    self.compare_sums("3201", sums).await;
                }
            }
            Step::CompareRows(form) => self.compare_rows(form).await,
            Step::Apply => {
                let rows = self.compared_rows();
                let period = json!({"begndate": rows[0].day(), "enddate": rows[rows.len() - 1].day()});
                self.compare_sums("3203", Row::sums(&rows, period)).await;
            }
        }
    }

    /// Works for a day. Returns the aid that stands.
    async fn work(&mut self, patient: &str) -> i64 {
        let (_, mut person) =
            self.done("1101", json!({"data": {"psn_cert_type": "01", "certno": patient}})).await;
        self.psn_no = person["output"]["baseinfo"]["psn_no"].take();
        let earlier = self.book.standing.len();
        for step in self.shape.day {
            self.take(*step).await;
        }
        self.book.standing[earlier..].iter().map(Row::aid).sum()
    }
}

/// Each program works for a day, and its patient's relative pays for the one settlement that stands.
async fn all_work(seed: u64, client: &Client, gateway: Gateway) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    tokio::spawn(gateway.serve(listener, std::future::pending()));
    let mut rng = rng(seed, 2);
    let mut number = 0;
    let mut books: BTreeMap<&str, Book> = BTreeMap::new();
    for (index, shape) in shapes().into_iter().enumerate() {
        let patient = format!("TEST-ID-{index}");
        enrol(client, &patient).await;
        let mut program = Program {
            shape,
            address: &address,
            rng: &mut rng,
            number: &mut number,
            book: books.entry(shape.business.institution).or_default(),
            psn_no: Value::Null,
            visit: None,
            promised: None,
        };
        let aid = program.work(&patient).await;
        let left = client.balances(PersonKey::new("sandbox").person("01", &patient)).await.expect("a person");
        assert!(aid > 0, "{}", shape.name);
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
        let key = folder().join("pharmacy.key");
        let institutions = format!(
            "[institution.{HOSPITAL}]\nsignature = 'none'\n[institution.{PHARMACY}]\nsignature = 'x-ca'\nsecret_file = '{}'",
            key.display()
        );
        all_work(seed, &client, started(&client, &settings(&upstream, &institutions))).await;
    });
}
