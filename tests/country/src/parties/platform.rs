//! A province's platform. It settles with the fund and with the accounts in the province's book. The aid
//! comes from a gateway, or from [`crate::integration`].

use super::book::Book;
use super::rows::{self, Row};
use crate::calendar::Clock;
use crate::deployment::ledger::Role;
use crate::money::{fen, items, text};
use crate::parties::rows::AidRow;
use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

/// The numbers of the messages about one kind of treatment.
#[derive(Clone, Copy, Debug)]
pub struct Treatment {
    pub settle: &'static str,
    pub cancel: &'static str,
    /// Both `med_type` and `clr_type`.
    pub class: &'static str,
}

pub const OUTPATIENT: Treatment = Treatment { settle: "2207", cancel: "2208", class: "11" };
pub const INPATIENT: Treatment = Treatment { settle: "2304", cancel: "2305", class: "21" };
pub const PHARMACY: Treatment = Treatment { settle: "2102", cancel: "2103", class: "41" };
pub const TREATMENTS: [Treatment; 3] = [OUTPATIENT, INPATIENT, PHARMACY];
pub const REVERSAL: &str = "2601";
pub const REFUSAL: &str = "平台拒绝办理";

/// What a platform does with a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Conduct {
    #[default]
    Answers,
    Refuses,
    /// It does not do the work, and does not answer.
    FallsSilentBefore,
    /// It does the work, and does not answer.
    FallsSilentAfter,
}

impl Conduct {
    pub const TROUBLES: [Conduct; 3] =
        [Conduct::Refuses, Conduct::FallsSilentBefore, Conduct::FallsSilentAfter];
}

pub struct Platform {
    /// True if it has the aid in its rows, and no gateway in front of it.
    pub calls_ledger: bool,
    pub rows: Vec<Row>,
    /// If it calls the ledger: the aid of each bill, and during an outage, the revisions that are on their
    /// way.
    pub bills: BTreeMap<String, AidRow>,
    pub outage: Option<Vec<(Role, Value)>>,
    /// The conduct for the message with an id, and the time that it takes. All others are answered at once.
    pub script: HashMap<String, (Conduct, Duration)>,
    clock: Clock,
    book: Arc<Mutex<Book>>,
    /// The messages that were reversed. One that arrives later is refused.
    reversed: HashSet<String>,
    files: Vec<String>,
}

/// Answers a message.
pub async fn answer(platform: Arc<Mutex<Platform>>, message: Value) -> Option<Bytes> {
    let (conduct, latency) = platform.lock().script.remove(text(&message["msgid"])).unwrap_or_default();
    // Even a sleep of no time waits for the timer's next tick.
    if !latency.is_zero() {
        tokio::time::sleep(latency).await;
    }
    let mut platform = platform.lock();
    let output = match conduct {
        Conduct::Answers if message["infno"] == "9102" => {
            return Some(rows::pack(platform.file(&message["input"]["fsDownloadIn"])).into());
        }
        Conduct::Answers => platform.decide(&message),
        Conduct::Refuses => Err(REFUSAL),
        Conduct::FallsSilentBefore => return None,
        Conduct::FallsSilentAfter => return platform.decide(&message).ok().and(None),
    };
    let answer = match output {
        Ok(output) => json!({"infcode": 0, "output": output}),
        Err(cause) => json!({"infcode": -1, "err_msg": cause}),
    };
    Some(answer.to_string().into())
}

impl Platform {
    pub fn new(clock: Clock, book: Arc<Mutex<Book>>) -> Platform {
        Platform {
            calls_ledger: false,
            rows: Vec::new(),
            bills: BTreeMap::new(),
            outage: None,
            script: HashMap::new(),
            clock,
            book,
            reversed: HashSet::new(),
            files: Vec::new(),
        }
    }

    fn decide(&mut self, message: &Value) -> Result<Value, &'static str> {
        let code = text(&message["fixmedins_code"]);
        let msgid = text(&message["msgid"]);
        let data = message["input"].as_object().and_then(|input| input.values().next()).expect("an input");
        match text(&message["infno"]) {
            _ if self.reversed.contains(msgid) => Err("该交易已冲正"),
            infno if TREATMENTS.iter().any(|kind| kind.settle == infno) => Ok(self.settle(code, msgid, data)),
            infno if TREATMENTS.iter().any(|kind| kind.cancel == infno) => self.cancel(code, msgid, data),
            REVERSAL => Ok(self.reverse(text(&data["omsgid"]))),
            "3201" => Ok(self.compare_sums(code, data)),
            "3202" => Ok(self.compare_rows(code, data)),
            "9101" => {
                let byte = |number: &Value| number.as_i64().expect("a byte").to_le_bytes()[0];
                Ok(self.store(rows::unpack(&items(&data["in"]).iter().map(byte).collect::<Vec<u8>>())))
            }
            infno => panic!("the platform has no transaction {infno}"),
        }
    }

    fn settle(&mut self, code: &str, msgid: &str, data: &Value) -> Value {
        let field = |name: &str| text(&data[name]).to_owned();
        let total = fen(&data["medfee_sumamt"]);
        let fund = if data["med_type"] == PHARMACY.class { 0 } else { total / 2 };
        let at_most = if data["acct_used_flag"] == "1" { (total - fund) / 2 } else { 0 };
        let own = self.book.lock().pay(patient(text(&data["psn_no"])), at_most);
        // It comes from relatives in the same province, whom the ledger does not know.
        let family_aid = (total - fund - own) * data["family_aid_percent"].as_i64().unwrap_or(0) / 100;
        let account = own + family_aid;
        let row = Row {
            setl_id: setl_id(msgid),
            cancels: None,
            code: code.to_owned(),
            msgid: msgid.to_owned(),
            psn_no: field("psn_no"),
            mdtrt_id: field("mdtrt_id"),
            insutype: field("insutype"),
            clr_type: field("med_type"),
            setl_time: self.clock.date_time(),
            total,
            fund,
            account,
            aid: 0,
            family_aid,
            cash: total - fund - account,
        };
        let mut info = row.setlinfo();
        info["psn_cert_type"] = "01".into();
        info["certno"] = data["mdtrt_cert_no"].clone();
        self.rows.push(row);
        json!({"setlinfo": info})
    }

    fn cancel(&mut self, code: &str, msgid: &str, data: &Value) -> Result<Value, &'static str> {
        let is_named = |row: &&Row| data["setl_id"] == row.setl_id && rows::stands(&self.rows, row);
        let settled = self.rows.iter().find(is_named).ok_or("未找到可撤销的结算")?;
        let row = Row {
            setl_id: setl_id(msgid),
            cancels: Some(settled.setl_id.clone()),
            code: code.to_owned(),
            msgid: msgid.to_owned(),
            setl_time: self.clock.date_time(),
            total: -settled.total,
            fund: -settled.fund,
            account: -settled.account,
            aid: -settled.aid,
            family_aid: -settled.family_aid,
            cash: -settled.cash,
            ..settled.clone()
        };
        self.book.lock().credit(patient(&row.psn_no), settled.own());
        let output = json!({"setlinfo": row.setlinfo()});
        self.rows.push(row);
        Ok(output)
    }

    fn reverse(&mut self, original: &str) -> Value {
        self.reversed.insert(original.to_owned());
        for row in self.rows.extract_if(.., |row| row.msgid == original) {
            let mut book = self.book.lock();
            if row.cancels.is_some() {
                book.pay(patient(&row.psn_no), -row.own());
            } else {
                book.credit(patient(&row.psn_no), row.own());
            }
        }
        Value::Null
    }

    fn compare_sums(&self, code: &str, data: &Value) -> Value {
        let is_same = |name: &str, ours: &str| fen(&data[name]) == fen(&ours.into());
        let sums = rows::sums(&rows::selected(&self.rows, code, data));
        let differing = sums.iter().filter(|(name, ours)| !is_same(name, ours));
        let differences: Vec<String> = differing
            .map(|(name, ours)| format!("the platform has {name} {ours}, and got {}", data[name]))
            .collect();
        let result = if differences.is_empty() { "000000" } else { "3" };
        json!({"stmtinfo": {"stmt_rslt": result, "stmt_rslt_dscr": differences.join("; ")}})
    }

    /// Makes a file of the platform's rows that the hospital's file lacks, or has with other amounts.
    fn compare_rows(&mut self, code: &str, data: &Value) -> Value {
        let theirs = self.file(data);
        let missing = rows::selected(&self.rows, code, data).into_iter();
        let missing = missing.filter(|row| !theirs.contains(&row.upload_line())).map(Row::difference_line);
        json!({"fileinfo": self.store(missing.collect())})
    }

    fn store(&mut self, file: String) -> Value {
        self.files.push(file);
        json!({"file_qury_no": (self.files.len() - 1).to_string(), "filename": "rows.zip"})
    }

    fn file(&self, data: &Value) -> &str {
        &self.files[text(&data["file_qury_no"]).parse::<usize>().expect("the number of a file")]
    }
}

/// The id of the row that a message makes. The last digits of a message's id are unique in the country.
pub fn setl_id(msgid: &str) -> String {
    format!("S{}", &msgid[msgid.len() - 4..])
}

/// The platforms' number of a person.
pub fn psn_no(person: usize) -> String {
    format!("N{person}")
}

pub fn patient(psn_no: &str) -> usize {
    psn_no[1..].parse().expect("the number of a person")
}
