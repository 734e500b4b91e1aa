//! A platform with books of its own, as the national interface describes it. It knows nothing of mutual aid.

use super::hospital::HOSPITAL;
use super::messages::{unzip_text, zip_text};
use super::platform::listen;
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use encoding_rs::{GB18030, UTF_8};
use gateway::signature::{Family, XCa};
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

/// The secret with which the pharmacy signs.
pub const SECRET: &str = "made-up-secret";

/// The way in which the platform writes amounts for a hospital.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Numbers {
    /// `34.80`.
    Plain,
    /// `"34.80"`.
    Text,
    /// `1E+2`, as Java writes it.
    Exponent,
    /// `34.800000000000004`, as a program that has calculated with floating-point numbers writes it.
    Calculated,
}

impl Numbers {
    pub fn write(self, fen: i64) -> String {
        let plain = format!("{}{}.{:02}", if fen < 0 { "-" } else { "" }, fen.abs() / 100, fen.abs() % 100);
        match self {
            Numbers::Plain => plain,
            Numbers::Text => format!("\"{plain}\""),
            Numbers::Exponent if fen != 0 && fen % 10_000 == 0 => format!("{}E+2", fen / 10_000),
            Numbers::Exponent => plain,
            Numbers::Calculated => format!("{:?}", fen as f64 * 0.01),
        }
    }
}

/// Reads an amount as a hospital's program does.
pub fn fen(value: &Value) -> i64 {
    let yuan = match value {
        Value::String(text) => text.parse().expect("an amount"),
        number => number.as_f64().unwrap_or_default(),
    };
    (yuan * 100.0).round() as i64
}

/// A date in China, some days ago.
pub fn day(ago: i32) -> String {
    let now =
        SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970").as_millis() as i64;
    let (year, month, date) = ledger::Stamp((now - i64::from(ago) * 86_400_000) as u64).day().civil();
    format!("{year:04}-{month:02}-{date:02}")
}

/// A settlement in the platform's books.
#[derive(Clone, Debug)]
pub struct Settlement {
    pub institution: String,
    pub patient: String,
    pub msgid: String,
    pub setl_id: String,
    pub total: i64,
    pub fund: i64,
    /// The part of the own account.
    pub own: i64,
    /// `insutype`, `clr_type` and `clr_optins`.
    pub classes: [String; 3],
    pub day: String,
    /// The message that has cancelled it, and the id and the day of the refund.
    pub cancelled: Option<[String; 3]>,
    pub is_reversed: bool,
}

impl Settlement {
    pub fn stands(&self) -> bool {
        self.cancelled.is_none() && !self.is_reversed
    }
}

/// The books, and the faults of the platform.
pub struct Books {
    pub settlements: Vec<Settlement>,
    /// The files, by their numbers.
    pub files: Vec<Vec<u8>>,
    rng: StdRng,
    /// The share of requests that go wrong.
    pub faults: f64,
    /// The patient's cash in the next answers, instead of the right one.
    pub cash: Option<&'static str>,
    /// The day of the next settlements and cancellations.
    pub day: String,
    /// A text in the next answers, and what stands there instead.
    pub spelling: Option<[&'static str; 2]>,
    /// True if the next answer is lost.
    pub loses_next_answer: bool,
    /// The number of messages that have arrived.
    pub arrived: usize,
}

/// A platform. Clones are the same one.
#[derive(Clone)]
pub struct National {
    pub books: Arc<Mutex<Books>>,
}

/// The fate of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fault {
    None,
    /// It is lost before anything was done.
    LostRequest,
    /// It is done, and its answer is lost.
    LostAnswer,
    Slow,
}

impl National {
    pub fn new(rng: StdRng, faults: f64) -> National {
        let books = Books {
            settlements: Vec::new(),
            files: Vec::new(),
            rng,
            faults,
            cash: None,
            day: day(0),
            spelling: None,
            loses_next_answer: false,
            arrived: 0,
        };
        National { books: Arc::new(Mutex::new(books)) }
    }

    /// Listens for gateways. Returns the address.
    pub async fn serve(&self) -> String {
        let platform = self.clone();
        let routes = axum::Router::new().fallback(async move |request: Request| {
            let (head, body) = request.into_parts();
            let body = axum::body::to_bytes(body, 16 << 20).await.expect("a body");
            let fault = platform.books.lock().fault();
            if fault == Fault::LostRequest {
                return StatusCode::BAD_GATEWAY.into_response();
            }
            let answer = platform.books.lock().answer(&head.headers, &body);
            match fault {
                Fault::LostAnswer => StatusCode::BAD_GATEWAY.into_response(),
                Fault::Slow => {
                    tokio::time::sleep(Duration::from_millis(300)).await;
                    answer
                }
                _ => answer,
            }
        });
        listen(routes).await
    }

    /// Decides a message that has arrived in another way. Returns the body of the answer.
    pub async fn decide(&self, message: &[u8]) -> Vec<u8> {
        let answer = self.books.lock().answer(&HeaderMap::new(), message);
        axum::body::to_bytes(answer.into_body(), 16 << 20).await.expect("a body").into()
    }
}

impl Books {
    fn fault(&mut self) -> Fault {
        if std::mem::take(&mut self.loses_next_answer) {
            return Fault::LostAnswer;
        }
        if !self.rng.random_bool(self.faults) {
            return Fault::None;
        }
        [Fault::LostRequest, Fault::LostAnswer, Fault::Slow][self.rng.random_range(0..3)]
    }

    fn answer(&mut self, headers: &HeaderMap, body: &[u8]) -> Response {
        // A message that is not valid UTF-8 is in GBK.
        let (text, is_gbk) = UTF_8.decode_without_bom_handling(body);
        let text = if is_gbk { GB18030.decode(body).0 } else { text };
        let message: Value = serde_json::from_str(&text).expect("a message");
        self.arrived += 1;
        let institution = message["fixmedins_code"].as_str().unwrap_or(HOSPITAL).to_owned();
        if institution.starts_with('P') && !XCa.check(SECRET, headers, body, SystemTime::now()) {
            return (StatusCode::UNAUTHORIZED, "签名不正确").into_response();
        }
        let numbers = style(&institution);
        let msgid = message["msgid"].as_str().expect("an id").to_owned();
        let infno = message["infno"].as_str().expect("a number").trim_end_matches('A');
        let input = message.get("input").unwrap_or(&message["Input"]);
        let data = ["data", "druginfo", "setlinfo", "fsUploadIn", "fsDownloadIn"].map(|name| &input[name]);
        let data = data.into_iter().find(|data| data.is_object()).cloned().unwrap_or_default();
        let field = |name: &str| data[name].as_str().unwrap_or_default().to_owned();
        let answered = match infno {
            _ if input.is_string() => Ok(r#""c2VjcmV0""#.to_owned()),
            "9001" => Ok(r#"{"signinoutb":{"sign_no":"1"}}"#.to_owned()),
            "2201" => Ok(format!(r#"{{"data":{{"mdtrt_id":"V{}"}}}}"#, self.arrived)),
            "2401" => Ok(format!(r#"{{"result":{{"mdtrt_id":"V{}"}}}}"#, self.arrived)),
            "9002" | "2203" | "2204" | "2301" | "2402" => Ok("{}".to_owned()),
            "4101" | "5203" => {
                let found = self.settlements.iter().find(|settlement| settlement.setl_id == field("setl_id"));
                let found = found.expect("a settlement");
                let amounts = [found.own, found.total - found.fund - found.own];
                match infno {
                    "5203" => Ok(info(numbers, found, 1)),
                    _ if [fen(&data["acct_pay"]), fen(&data["psn_cashpay"])] == amounts => {
                        Ok("{}".to_owned())
                    }
                    _ => Err("结算清单与结算信息不一致"),
                }
            }
            "5204" => Ok(r#"[{"feedetl_sn":"1"}]"#.to_owned()),
            "1101" => {
                let number = field("certno");
                let info = json!({"psn_no": format!("PSN{number}"), "psn_cert_type": "01", "certno": number});
                Ok(format!(r#"{{"baseinfo":{info}}}"#))
            }
            "2101" | "2206" | "2303" => {
                Ok(info(numbers, &bill(&institution, &msgid, &data, String::new(), &self.day), 1))
            }
            "2102" | "2207" | "2304" => {
                let setl_id = format!("4101{:012}", self.settlements.len());
                let settlement = bill(&institution, &msgid, &data, setl_id, &self.day);
                self.settlements.push(settlement.clone());
                Ok(info(numbers, &settlement, 1))
            }
            "2103" | "2208" | "2305" => {
                let refund =
                    format!("4101R{:011}", self.settlements.len() + self.rng.random_range(0..1 << 30));
                let found = self.settlements.iter_mut().find(|settlement| {
                    settlement.setl_id == field("setl_id")
                        && settlement.patient == field("psn_no")
                        && settlement.stands()
                });
                found.map_or(Err("该结算已撤销，不能重复撤销"), |found| {
                    found.cancelled = Some([msgid, refund.clone(), self.day.clone()]);
                    Ok(info(
                        numbers,
                        &Settlement { setl_id: refund, day: self.day.clone(), ..found.clone() },
                        -1,
                    ))
                })
            }
            "2601" => {
                let original = field("omsgid");
                let patient = field("psn_no");
                let ours = self.settlements.iter_mut().filter(|settlement| {
                    settlement.institution == institution
                        && settlement.patient == patient
                        && !settlement.is_reversed
                });
                let mut done = false;
                for settlement in ours {
                    if settlement.cancelled.as_ref().is_some_and(|[by, ..]| *by == original) {
                        settlement.cancelled = None;
                        done = true;
                    } else if settlement.msgid == original && settlement.cancelled.is_none() {
                        settlement.is_reversed = true;
                        done = true;
                    }
                }
                if done { Ok("null".to_owned()) } else { Err("冲正失败：未找到原交易") }
            }
            "3201" | "3203" => {
                let rows = self.rows(&institution, &data);
                let sum = |column: usize| rows.iter().map(|(_, amounts)| amounts[column]).sum::<i64>();
                let cash = sum(0) - sum(1) - sum(2);
                let wanted = [
                    ("medfee_sumamt", sum(0)),
                    ("fund_pay_sumamt", sum(1)),
                    ("acct_pay", sum(2)),
                    ("cash_payamt", cash),
                ];
                let is_balanced =
                    wanted.iter().all(|(name, sum)| data[*name].is_null() || fen(&data[*name]) == *sum);
                let info = json!({"stmt_rslt": if is_balanced { "0" } else { "3" },
                    "stmt_rslt_dscr": if is_balanced { String::new() } else { format!("{wanted:?}") }});
                Ok(format!(r#"{{"stmtinfo":{info}}}"#))
            }
            "9101" => {
                let bytes = serde_json::from_value::<Vec<i16>>(data["in"].clone()).expect("bytes");
                self.files.push(bytes.into_iter().map(|byte| byte as u8).collect());
                Ok(json!({"file_qury_no": (self.files.len() - 1).to_string()}).to_string())
            }
            "3202" => {
                let file = &self.files[field("file_qury_no").parse::<usize>().expect("a number")];
                let result = self.compared(&institution, &data, file);
                self.files.push(zip_text(&result));
                let info =
                    json!({"file_qury_no": (self.files.len() - 1).to_string(), "filename": "result.zip"});
                Ok(format!(r#"{{"fileinfo":{info}}}"#))
            }
            "9102" => {
                let file = self.files[field("file_qury_no").parse::<usize>().expect("a number")].clone();
                return file.into_response();
            }
            other => panic!("{other} is not asked"),
        };
        let answered = answered.map(|output| match (self.cash, output.split_once(r#""psn_cash_pay":"#)) {
            (Some(cash), Some((before, _))) => format!(r#"{before}"psn_cash_pay":{cash}}}}}"#),
            _ => output,
        });
        let text = match answered {
            Ok(output) => format!(r#"{{"infcode":0,"err_msg":"成功","warn_msg":null,"output":{output}}}"#),
            Err(error) => format!(r#"{{"infcode":-1,"err_msg":"{error}","output":null}}"#),
        };
        let text = self.spelling.map_or(text.clone(), |[usual, odd]| text.replace(usual, odd));
        if is_gbk { GB18030.encode(&text).0.into_owned().into_response() } else { text.into_response() }
    }

    /// The rows of a hospital, as a hospital must send them: each has its id, and the total fee, the
    /// fund's part and the account's part.
    fn rows(&self, institution: &str, request: &Value) -> Vec<(String, [i64; 3])> {
        let text = |name: &str| request[name].as_str();
        let days = text("stmt_begndate").or(text("begndate"))..=text("stmt_enddate").or(text("enddate"));
        let fits = |settlement: &Settlement| {
            let mut classes = ["insutype", "clr_type", "setl_optins"].into_iter().zip(&settlement.classes);
            classes.all(|(name, class)| text(name).is_none_or(|wanted| wanted == class))
        };
        let only_standing = text("refd_setl_flag").or(text("REFD_SETL_FLAG")) == Some("0");
        let ours = self.settlements.iter().filter(|settlement| {
            let counts = if only_standing { settlement.stands() } else { !settlement.is_reversed };
            settlement.institution == institution && counts && fits(settlement)
        });
        let rows = ours.flat_map(|settlement| {
            let amounts = [settlement.total, settlement.fund, settlement.own];
            let refund =
                settlement.cancelled.iter().map(move |[_, id, day]| (id, day, amounts.map(|fen| -fen)));
            std::iter::once((&settlement.setl_id, &settlement.day, amounts)).chain(refund)
        });
        rows.filter(|(_, day, _)| days.contains(&Some(day.as_str())))
            .map(|(id, _, amounts)| (id.clone(), amounts))
            .collect()
    }

    /// The rows that differ, in the form of the result file.
    fn compared(&self, institution: &str, request: &Value, file: &[u8]) -> String {
        let mut ours = self.rows(institution, request);
        let mut differing = String::new();
        let yuan = |fen: i64| Numbers::Plain.write(fen);
        for line in unzip_text(file).lines() {
            let columns: Vec<&str> = line.split('\t').collect();
            let theirs = [3, 4, 5].map(|column| fen(&json!(columns[column])));
            let index = ours.iter().position(|(id, _)| id == columns[0]);
            let row = index.map(|index| ours.swap_remove(index));
            if row.as_ref().is_none_or(|(_, amounts)| *amounts != theirs) {
                let [total, fund, account] = row.map_or([0; 3], |(_, amounts)| amounts).map(yuan);
                differing += &format!(
                    "{}\t{}\t{}\tM\t3\t{}\tdiffers\t{total}\t{fund}\t{account}\n",
                    columns[2], columns[1], columns[0], columns[6]
                );
            }
        }
        for (id, amounts) in ours {
            let [total, fund, account] = amounts.map(yuan);
            differing += &format!("P\tV\t{id}\tM\t1\t0\tmore\t{total}\t{fund}\t{account}\n");
        }
        differing
    }
}

/// The style of amounts for a hospital.
pub fn style(institution: &str) -> Numbers {
    match &institution[..3] {
        "H41" => Numbers::Plain,
        "H32" => Numbers::Text,
        "H11" => Numbers::Exponent,
        _ => Numbers::Calculated,
    }
}

/// Divides a fee: half for the fund, a tenth of the rest for the own account, nothing for the fund at a
/// pharmacy.
fn bill(institution: &str, msgid: &str, data: &Value, setl_id: String, day: &str) -> Settlement {
    let text = |name: &str, usual: &str| data[name].as_str().unwrap_or(usual).to_owned();
    let class = if text("med_type", "11").starts_with('1') { "11" } else { "99" };
    // Another agency clears the patients whose numbers end in 2.
    let agency = if text("psn_no", "").ends_with('2') { "419900" } else { "410100" };
    let total = fen(&data["medfee_sumamt"]);
    let fund = if institution.starts_with('P') { 0 } else { total / 2 };
    Settlement {
        institution: institution.to_owned(),
        patient: data["psn_no"].as_str().expect("a number").to_owned(),
        msgid: msgid.to_owned(),
        setl_id,
        total,
        fund,
        own: (total - fund) / 10,
        classes: [text("insutype", "390"), class.to_owned(), agency.to_owned()],
        day: day.to_owned(),
        cancelled: None,
        is_reversed: false,
    }
}

/// `setlinfo` of a settlement, or of its cancellation with a `sign` of -1.
fn info(numbers: Numbers, settlement: &Settlement, sign: i64) -> String {
    let amount = |fen: i64| numbers.write(sign * fen);
    let cash = settlement.total - settlement.fund - settlement.own;
    let certificate = settlement.patient.trim_start_matches("PSN");
    let [insurance, class, agency] = &settlement.classes;
    let day = &settlement.day;
    format!(
        r#"{{"setlinfo":{{"setl_id":"{}","psn_no":"{}","psn_cert_type":"01","certno":"{certificate}","insutype":"{insurance}","clr_type":"{class}","clr_optins":"{agency}","setl_time":"{day} 23:59:59","pool_prop_selfpay":0.5,"medfee_sumamt":{},"fund_pay_sumamt":{},"psn_part_amt":{},"acct_pay":{},"acct_mulaid_pay":{},"psn_cash_pay":{}}}}}"#,
        settlement.setl_id,
        settlement.patient,
        amount(settlement.total),
        amount(settlement.fund),
        amount(settlement.total - settlement.fund),
        amount(settlement.own),
        amount(0),
        amount(cash)
    )
}
