//! A day of five hospitals whose programs follow different habits, with two agencies, three kinds of
//! insurance, equal fees, and bills on both sides of midnight. Two gateways, the nodes and the platform are
//! killed or slow at random, and once the ledger is out of reach. At the end, the books of all hospitals, of
//! the platform and of the ledger agree.

use super::books::{Row, groups};
use super::hospital::{aid, enrol, killed_after, settings, started};
use super::messages::{folder, unzip_text, zip_text};
use super::national::{National, SECRET, Settlement, day, fen, style};
use super::{message_time, signed, unsigned};
use axum::body::to_bytes;

use client::Client;
use encoding_rs::GB18030;
use futures::future::{join, join_all};
use gateway::signature::XCa;
use gateway::{Gateway, PersonKey, Settings};
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::{Value, json};
use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::poll;
use testbed::setup::register;
use tests::cluster::{Cluster, Options};
use tests::harness::{number_from_env, rng, run};

/// The hospitals and a pharmacy. `style` has the form of their amounts.
const INSTITUTIONS: [&str; 5] =
    ["H41010000001", "H32050000001", "H11000000001", "H37010000001", "P41010000001"];
/// The service windows of each institution, and the patients of each window.
const WINDOWS: u32 = 2;
const PATIENTS: u32 = 4;
/// The maximum number of steps after which a gateway is killed.
const MAX_STEPS: u32 = 12;

/// The amounts of an answer, in fen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Amounts {
    total: i64,
    fund: i64,
    account: i64,
    aid: i64,
    cash: i64,
}

impl Amounts {
    fn negated(self) -> Amounts {
        let Amounts { total, fund, account, aid, cash } = self;
        Amounts { total: -total, fund: -fund, account: -account, aid: -aid, cash: -cash }
    }
}

/// A settlement as the hospital knows it.
#[derive(Clone, Debug)]
struct Entry {
    msgid: String,
    patient: String,
    setl_id: String,
    amounts: Amounts,
    /// The id of the refund, if it was cancelled.
    refund: Option<String>,
    /// The answers about it.
    rows: Vec<Row>,
}

/// The gateways, the platform and the ledger that the hospitals share.
struct Deployment {
    settings: Settings,
    client: Client,
    /// The gateways, until they are killed. Each message goes to any of them.
    gateways: [Mutex<Arc<Gateway>>; 2],
    platform: National,
    /// The days on which the platform books. The ledger's is one of them, also if the test runs at midnight.
    days: [String; 2],
    /// The number of settlements that stayed cash, because the ledger could not be reached.
    without_ledger: AtomicU32,
    /// Ids of messages that a patient has already.
    used: Mutex<HashSet<[String; 2]>>,
    killed: AtomicU32,
    unknown: AtomicU32,
}

/// A service window of an institution, at which patients pay.
struct Window<'a> {
    deployment: &'a Deployment,
    institution: &'static str,
    number: u32,
    messages: u32,
    rng: StdRng,
}

/// True if the program adds `acct_pay` and `acct_mulaid_pay`.
fn adds_aid(institution: &str) -> bool {
    institution.starts_with("H37")
}

impl Window<'_> {
    fn is_pharmacy(&self) -> bool {
        self.institution.starts_with('P')
    }

    /// The number of a transaction at this kind of institution: a dry run, a settlement, or its cancellation.
    fn infno(&self, outpatient: &'static str) -> &'static str {
        match (self.is_pharmacy(), outpatient) {
            (true, "2206") => "2101",
            (true, "2207") => "2102",
            (true, "2208") => "2103",
            _ => outpatient,
        }
    }

    /// A new id of a message. Programs count in each window, or end in a constant number.
    fn msgid(&mut self, patient: &str) -> String {
        loop {
            self.messages += 1;
            let number = match self.institution {
                "H32050000001" => self.messages % 10,
                "H11000000001" => 1,
                _ => self.messages * 100 + self.number,
            };
            let msgid = format!("{}{}{:04}", self.institution, message_time(), number % 10_000);
            if self.deployment.used.lock().insert([msgid.clone(), patient.to_owned()]) {
                return msgid;
            }
            // The next second brings new ids. All windows wait, so that every program stays open during all
            // faults.
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Sends a message. Returns none if the outcome is unknown.
    async fn send(&mut self, infno: &str, msgid: &str, input: Value) -> Option<Value> {
        let message = json!({
            "infno": infno, "msgid": msgid, "mdtrtarea_admvs": "410100", "opter_name": "测试",
            "fixmedins_code": self.institution, "input": input,
        });
        let is_gbk = self.institution == "H37010000001";
        let text = message.to_string();
        let body = if is_gbk { GB18030.encode(&text).0.into_owned() } else { text.into_bytes() };
        let head = if self.is_pharmacy() { signed(&XCa, SECRET, &body) } else { unsigned() };
        let slot = &self.deployment.gateways[self.rng.random_range(0..2)];
        let gateway = slot.lock().clone();
        self.deployment
            .platform
            .books
            .lock()
            .day
            .clone_from(&self.deployment.days[self.rng.random_range(0..2)]);
        let steps = self.rng.random_bool(0.1).then(|| self.rng.random_range(1..MAX_STEPS));
        let answer = killed_after(steps, gateway.answer(&head, body.into())).await;
        let Some(answer) = answer else {
            *slot.lock() = Arc::new(started(&self.deployment.client, &self.deployment.settings));
            self.deployment.killed.fetch_add(1, Ordering::Relaxed);
            return None;
        };
        if infno == "9102" {
            let file = to_bytes(answer.into_body(), 16 << 20).await.expect("a file");
            return Some(json!(unzip_text(&file)));
        }
        if !answer.status().is_success() {
            return None;
        }
        let body = to_bytes(answer.into_body(), 1 << 20).await.expect("a body");
        let text = if is_gbk { GB18030.decode(&body).0 } else { String::from_utf8_lossy(&body) };
        Some(serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}")))
    }

    /// Sends a message until there is an answer, with a new id each time.
    async fn send_until_answered(&mut self, infno: &str, patient: &str, input: Value) -> Value {
        loop {
            let msgid = self.msgid(patient);
            if let Some(answer) = self.send(infno, &msgid, input.clone()).await {
                return answer;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// Reverses a message with an unknown outcome.
    async fn reverse(&mut self, infno: &str, original: &str, patient: &str) {
        self.deployment.unknown.fetch_add(1, Ordering::Relaxed);
        let data = json!({"psn_no": patient, "omsgid": original, "oinfno": infno});
        self.send_until_answered("2601", patient, json!({"data": data})).await;
    }

    /// Settles the fee of a patient, and sometimes cancels it.
    async fn serve(&mut self, patient: &str) -> Option<Entry> {
        let certificate = patient.trim_start_matches("PSN");
        self.send_until_answered("1101", patient, json!({"data": {"certno": certificate}})).await;
        let fee = [2_000, 2_000, 6_860, 20_000][self.rng.random_range(0..4)];
        let insurance = ["310", "390", "340"][self.rng.random_range(0..3)];
        let kind = ["11", "51"][self.rng.random_range(0..2)];
        let amount: Value = serde_json::from_str(&style(self.institution).write(fee)).expect("a number");
        let visit = format!("V{}", self.rng.random_range(0..u32::MAX));
        let name = if self.is_pharmacy() { "druginfo" } else { "data" };
        let data = json!({name: {"psn_no": patient, "mdtrt_cert_no": certificate, "mdtrt_id": visit,
            "medfee_sumamt": amount, "acct_used_flag": "1", "insutype": insurance, "med_type": kind}});
        let forecast = self.send_until_answered(self.infno("2206"), patient, data.clone()).await;
        self.read(&forecast);
        let infno = self.infno("2207");
        let msgid = self.msgid(patient);
        let Some(answer) = self.send(infno, &msgid, data).await else {
            self.reverse(infno, &msgid, patient).await;
            return None;
        };
        if answer["infcode"] != 0 {
            return None;
        }
        let (setl_id, amounts) = self.read(&answer);
        let mut entry = Entry {
            msgid,
            patient: patient.to_owned(),
            setl_id,
            amounts,
            refund: None,
            rows: vec![Row::of(&answer)],
        };
        let is_without = answer["warn_msg"].as_str().is_some_and(|text| text.contains("无法连接"));
        self.deployment.without_ledger.fetch_add(is_without.into(), Ordering::Relaxed);
        if self.rng.random_bool(0.3) {
            let infno = self.infno("2208");
            let msgid = self.msgid(patient);
            let data = json!({"data": {"psn_no": patient, "setl_id": entry.setl_id, "mdtrt_id": visit}});
            match self.send(infno, &msgid, data).await {
                Some(answer) if answer["infcode"] == 0 => {
                    let (refund, amounts) = self.read(&answer);
                    assert_eq!(amounts.negated(), entry.amounts, "{answer}");
                    entry.refund = Some(refund);
                    entry.rows.push(Row::of(&answer));
                }
                Some(_) => {}
                None => self.reverse(infno, &msgid, patient).await,
            }
        }
        Some(entry)
    }

    /// Reads the id and the amounts of an answer. The sums hold, and cash is never negative.
    fn read(&self, answer: &Value) -> (String, Amounts) {
        let info = &answer["output"]["setlinfo"];
        let names = ["medfee_sumamt", "fund_pay_sumamt", "acct_pay", "acct_mulaid_pay", "psn_cash_pay"];
        let [total, fund, account, aid, cash] = names.map(|name| fen(&info[name]));
        let amounts = Amounts { total, fund, account, aid, cash };
        let separate_aid = if adds_aid(self.institution) { aid } else { 0 };
        assert_eq!(total, fund + account + separate_aid + cash, "{answer}");
        assert!(cash * total.signum() >= 0, "{answer}");
        (info["setl_id"].as_str().unwrap_or_default().to_owned(), amounts)
    }

    /// Compares the hospital's book with the platform's through the gateway: the sums of each class, agency
    /// and day (3201), those of both days (3203), and the rows of each day (3202).
    async fn compare(&mut self, book: &[Entry]) {
        let rows: Vec<Row> = book.iter().flat_map(|entry| entry.rows.clone()).collect();
        let [first, last] = self.deployment.days.clone();
        let all = Row::sums(&rows, json!({"begndate": first, "enddate": last}));
        for (infno, sums) in groups(&rows).into_iter().map(|sums| ("3201", sums)).chain([("3203", all)]) {
            let answer = self.send_until_answered(infno, "", json!({"data": sums})).await;
            let result = &answer["output"]["stmtinfo"]["stmt_rslt"];
            let warning = &answer["warn_msg"];
            assert!(result == "0" && warning.is_null(), "{infno} {} {sums} {answer}", self.institution);
        }
        for day in [first, last] {
            let file =
                zip_text(&rows.iter().filter(|row| row.day() == day).map(Row::line).collect::<String>());
            let sent = self
                .send_until_answered("9101", "", json!({"fsUploadIn": {"in": file, "filename": "a.zip"}}))
                .await;
            let request = json!({"file_qury_no": sent["output"]["file_qury_no"], "stmt_begndate": day, "stmt_enddate": day});
            let compared = self.send_until_answered("3202", "", json!({"data": request})).await;
            let number = &compared["output"]["fileinfo"]["file_qury_no"];
            let differing =
                self.send_until_answered("9102", "", json!({"fsDownloadIn": {"file_qury_no": number}})).await;
            assert_eq!(differing, "", "{}: rows that differ", self.institution);
        }
    }
}

/// Kills, pauses and restarts nodes until the hospitals close. Two of three at once leave no quorum.
async fn run_nemesis(
    cluster: &mut Cluster,
    mut rng: StdRng,
    is_over: &AtomicBool,
    deployment: &Deployment,
) -> u32 {
    let mut faults = 1;
    // The first outage lasts until a patient has paid without the ledger.
    let has_begun = async || (deployment.platform.books.lock().settlements.len() > 20).then_some(());
    poll(CONVERGE_TIMEOUT, has_begun).await.expect("the hospitals are open");
    (0..2).for_each(|node_index| cluster.pause(node_index));
    let has_paid = async || (deployment.without_ledger.load(Ordering::Relaxed) > 0).then_some(());
    poll(CONVERGE_TIMEOUT, has_paid).await.expect("treatment does not wait for the ledger");
    (0..2).for_each(|node_index| cluster.resume(node_index));
    while !is_over.load(Ordering::Relaxed) {
        tokio::time::sleep(Duration::from_millis(rng.random_range(500..2_500))).await;
        let node_index = rng.random_range(0..3);
        let other = rng.random_range(0..3);
        let downtime = Duration::from_millis(rng.random_range(200..4_000));
        match rng.random_range(0..3) {
            0 => {
                cluster.kill(node_index);
                tokio::time::sleep(downtime / 4).await;
                cluster.start_node(node_index).await;
            }
            _ => {
                [node_index, other].into_iter().for_each(|node_index| cluster.pause(node_index));
                tokio::time::sleep(downtime).await;
                [node_index, other].into_iter().for_each(|node_index| cluster.resume(node_index));
            }
        }
        faults += 1;
    }
    faults
}

/// The aid in fen that stands in the ledger for a message about a patient.
async fn outstanding_aid(client: &Client, institution: &str, msgid: &str, patient: &str) -> i64 {
    let person = PersonKey::new("sandbox").person("01", patient.trim_start_matches("PSN"));
    let payments = client.find_payment(institution, msgid).await.expect("an answer").value;
    aid(payments.iter().filter(|payment| payment.beneficiary == person)).cast_signed()
}

#[test]
#[ignore = "slow"]
fn all_books_agree_at_the_end_of_a_day() {
    run(async |seed| {
        let mut cluster = Cluster::start(Options::default()).await;
        let client = cluster.client(0);
        register(&client, None, &["320500", "410100", "110000", "370100"]).await.expect("registered");
        let platform = National::new(rng(seed, 1), 0.1);
        let upstream = platform.serve().await;
        let mut text = String::new();
        for institution in INSTITUTIONS {
            text += &if institution.starts_with('P') {
                format!(
                    "[institution.{institution}]\nsignature = 'x-ca'\nkey = 'made-up'\nsecret_file = '{}'\n",
                    folder().join("pharmacy.key").display()
                )
            } else {
                format!(
                    "[institution.{institution}]\nsignature = 'none'\naid_beside_account = {}\n",
                    adds_aid(institution)
                )
            };
        }
        let settings = settings(&upstream, &text);
        let deployment = Deployment {
            gateways: [(); 2].map(|()| Mutex::new(Arc::new(started(&client, &settings)))),
            platform: platform.clone(),
            days: [day(0), day(-1)],
            without_ledger: AtomicU32::new(0),
            settings,
            client: client.clone(),
            used: Mutex::default(),
            killed: AtomicU32::new(0),
            unknown: AtomicU32::new(0),
        };
        let is_over = AtomicBool::new(false);
        let bills = number_from_env("GONGJI_TEST_BILLS", 20);
        let windows = INSTITUTIONS
            .into_iter()
            .flat_map(|institution| (0..WINDOWS).map(move |number| (institution, number)));
        let windows: Vec<_> = windows.enumerate().collect();
        // A quarter of them has nobody who helps.
        let patients = |window_index: usize| {
            (0..PATIENTS).map(move |patient| {
                format!("TEST-{}-{window_index}X{patient}", if patient == 0 { "CASH" } else { "ID" })
            })
        };
        for certificate in windows.iter().flat_map(|(window_index, _)| patients(*window_index)) {
            enrol(&client, &certificate).await;
        }
        let open = join_all(windows.iter().map(async |(window_index, (institution, number))| {
            let rng = rng(seed, 100 + *window_index as u64);
            let mut window =
                Window { deployment: &deployment, institution, number: *number, messages: 0, rng };
            let patients: Vec<String> =
                patients(*window_index).map(|number| format!("PSN{number}")).collect();
            let mut book = Vec::new();
            for bill in 0..bills {
                book.extend(window.serve(&patients[bill as usize % patients.len()]).await);
            }
            (*institution, book)
        }));
        let open = async {
            let books = open.await;
            is_over.store(true, Ordering::Relaxed);
            books
        };
        let (books, faults) =
            join(open, run_nemesis(&mut cluster, rng(seed, 2), &is_over, &deployment)).await;
        platform.books.lock().faults = 0.0;
        cluster.leader().await;

        let settlements: Vec<Settlement> = platform.books.lock().settlements.clone();
        let mut aided = 0;
        let mut stood = 0;
        for (institution, entry) in
            books.iter().flat_map(|(code, book)| book.iter().map(move |entry| (*code, entry)))
        {
            let found = settlements
                .iter()
                .find(|settlement| settlement.setl_id == entry.setl_id)
                .expect("it is in the platform's book");
            assert_eq!(
                (found.stands(), found.is_reversed),
                (entry.refund.is_none(), false),
                "{entry:?} {found:?}"
            );
            let aid = if entry.refund.is_none() { entry.amounts.aid } else { 0 };
            assert_eq!(
                outstanding_aid(&client, institution, &entry.msgid, &entry.patient).await,
                aid,
                "{entry:?}"
            );
            aided += u32::from(aid > 0);
            stood += u32::from(entry.refund.is_none());
            assert!(aid == 0 || !entry.patient.contains("CASH"), "{entry:?}");
        }
        let in_platform = settlements.iter().filter(|settlement| settlement.stands()).count();
        assert_eq!(in_platform, stood as usize, "the platform has settlements that no hospital knows");
        for settlement in settlements.iter().filter(|settlement| !settlement.stands()) {
            assert_eq!(
                outstanding_aid(&client, &settlement.institution, &settlement.msgid, &settlement.patient)
                    .await,
                0,
                "{settlement:?}"
            );
        }
        join_all(INSTITUTIONS.map(async |institution| {
            let book: Vec<Entry> = books
                .iter()
                .filter(|(code, _)| *code == institution)
                .flat_map(|(_, book)| book.clone())
                .collect();
            let mut window =
                Window { deployment: &deployment, institution, number: 9, messages: 0, rng: rng(seed, 3) };
            window.compare(&book).await;
        }))
        .await;
        let [killed, unknown] =
            [&deployment.killed, &deployment.unknown].map(|count| count.load(Ordering::Relaxed));
        eprintln!(
            "{stood} settlements stand, {aided} with aid; {killed} gateways killed, {faults} faults of nodes, {unknown} reversed"
        );
        assert!(aided > stood / 10 && killed > 5 && unknown > 5);
    });
}
