//! Reconciliation through the gateway: sums and files use the platform's own classes, agency, day and ids.

use super::hospital::{HOSPITAL, enrol, gateway_for, message, msgid, outstanding_aid};
use super::messages::{unzip_text, zip_text};
use super::national::{National, Numbers, day, fen};
use super::{send, start_ledger};

use client::{Caller, Client};
use gateway::{Gateway, PersonKey};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use tests::cluster::{Cluster, Options};
use tests::harness::{rng, run};

/// A settlement or a cancellation in a hospital's book: the `setlinfo` of its answer.
#[derive(Clone, Debug)]
pub struct Row(pub Value);

impl Row {
    pub fn of(answer: &Value) -> Row {
        assert_eq!(answer["infcode"], 0, "{answer}");
        Row(answer["output"]["setlinfo"].clone())
    }

    pub fn text(&self, name: &str) -> &str {
        self.0[name].as_str().unwrap_or_default()
    }

    pub fn day(&self) -> &str {
        &self.text("setl_time")[..10]
    }

    pub fn aid(&self) -> i64 {
        fen(&self.0["acct_mulaid_pay"])
    }

    /// The data of its cancellation.
    pub fn cancellation_data(&self) -> Value {
        json!({"psn_no": self.0["psn_no"], "setl_id": self.0["setl_id"], "mdtrt_id": self.0["mdtrt_id"]})
    }

    /// Its line in a file.
    pub fn line(&self) -> String {
        let [total, fund, account] = ["medfee_sumamt", "fund_pay_sumamt", "acct_pay"]
            .map(|name| Numbers::Plain.write(fen(&self.0[name])));
        let flag = u8::from(total.starts_with('-'));
        format!("{}\tV\t{}\t{total}\t{fund}\t{account}\t{flag}\n", self.text("setl_id"), self.text("psn_no"))
    }

    /// Adds the sums of some rows to a request.
    pub fn sums(rows: &[Row], mut data: Value) -> Value {
        let same = ["medfee_sumamt", "fund_pay_sumamt", "acct_pay"].map(|name| (name, name));
        for (name, theirs) in same.into_iter().chain([("psn_cash_pay", "cash_payamt")]) {
            data[theirs] = Numbers::Plain.write(rows.iter().map(|row| fen(&row.0[name])).sum()).into();
        }
        data["fixmedins_setl_cnt"] = rows.len().into();
        data
    }
}

/// The data of a 3201 for each class, agency and day.
pub fn groups(rows: &[Row]) -> Vec<Value> {
    let mut groups: BTreeMap<[&str; 4], Vec<Row>> = BTreeMap::new();
    for row in rows {
        let group = [row.text("insutype"), row.text("clr_type"), row.text("clr_optins"), row.day()];
        groups.entry(group).or_default().push(row.clone());
    }
    let sums = groups.into_iter().map(|([insurance, class, agency, day], rows)| {
        let data = json!({"insutype": insurance, "clr_type": class, "setl_optins": agency, "stmt_begndate": day, "stmt_enddate": day});
        Row::sums(&rows, data)
    });
    sums.collect()
}

/// A hospital with a gateway in front of a platform. `TEST-ID-1` and `TEST-ID-2` have relatives who help.
pub struct Hospital {
    pub cluster: Cluster,
    pub client: Client,
    pub platform: National,
    pub gateway: Gateway,
    number: AtomicU32,
}

impl Hospital {
    pub async fn open(seed: u64) -> Hospital {
        let (cluster, client) = start_ledger().await;
        Hospital::at(seed, cluster, client).await
    }

    pub async fn at(seed: u64, cluster: Cluster, client: Client) -> Hospital {
        enrol(&client, "TEST-ID-1").await;
        enrol(&client, "TEST-ID-2").await;
        let platform = National::new(rng(seed, 1), 0.0);
        let gateway = gateway_for(&client, &platform.serve().await);
        Hospital { cluster, client, platform, gateway, number: AtomicU32::new(0) }
    }

    pub fn msgid(&self) -> String {
        msgid(self.number.fetch_add(1, Ordering::Relaxed))
    }

    /// Sends a message. The answer is null if the outcome is unknown.
    pub async fn send_as(&self, infno: &str, msgid: &str, data: &Value) -> Value {
        serde_json::from_str(&send(&self.gateway, &message(infno, msgid, data)).await).unwrap_or_default()
    }

    pub async fn send(&self, infno: &str, data: &Value) -> Value {
        self.send_as(infno, &self.msgid(), data).await
    }

    /// Settles 20 yuan, of which 9 are left to pay.
    pub async fn settle(&self, patient: &str, insurance: &str, kind: &str) -> Row {
        let fee = json!({"psn_no": format!("PSN{patient}"), "medfee_sumamt": 20, "insutype": insurance, "med_type": kind});
        Row::of(&self.send("2207", &fee).await)
    }

    pub async fn cancel(&self, row: &Row) -> Row {
        Row::of(&self.send("2208", &row.cancellation_data()).await)
    }

    /// Checks all sums. Returns the warnings.
    async fn balance(&self, rows: &[Row]) -> String {
        let mut warnings = String::new();
        for sums in groups(rows) {
            let answer = self.send("3201", &sums).await;
            assert_eq!(answer["output"]["stmtinfo"]["stmt_rslt"], "0", "{sums} {answer}");
            warnings += answer["warn_msg"].as_str().unwrap_or_default();
        }
        warnings
    }

    /// Sends the rows of a day. Returns those that differ.
    async fn differing_rows(&self, rows: &[Row], day: &str) -> String {
        let file = zip_text(&rows.iter().filter(|row| row.day() == day).map(Row::line).collect::<String>());
        let sent = send(
            &self.gateway,
            &message("9101", &self.msgid(), &json!({"in": file})).replace(r#""data""#, r#""fsUploadIn""#),
        )
        .await;
        let sent: Value = serde_json::from_str(&sent).expect("a message");
        let request = json!({"file_qury_no": sent["output"]["file_qury_no"], "stmt_begndate": day, "stmt_enddate": day});
        let compared = self.send("3202", &request).await;
        let head = super::unsigned();
        let download = message("9102", &self.msgid(), &compared["output"]["fileinfo"]);
        let file = self.gateway.answer(&head, download.into()).await.into_body();
        unzip_text(&axum::body::to_bytes(file, 1 << 20).await.expect("a file"))
    }
}

/// All fees are equal. The cancellations are a day later than their settlements, and one has no aid.
#[test]
fn each_class_agency_and_day_balances() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let [yesterday, today] = [day(1), day(0)];
        hospital.platform.books.lock().day.clone_from(&yesterday);
        let mut rows = Vec::new();
        for (patient, insurance, kind) in [
            ("TEST-ID-1", "390", "11"),
            ("TEST-NOBODY", "390", "11"),
            ("TEST-ID-2", "390", "11"),
            ("TEST-ID-1", "310", "11"),
            ("TEST-ID-1", "390", "51"),
        ] {
            rows.push(hospital.settle(patient, insurance, kind).await);
        }
        hospital.platform.books.lock().day.clone_from(&today);
        rows.extend([hospital.cancel(&rows[1]).await, hospital.cancel(&rows[0]).await]);
        assert_eq!(rows.iter().map(Row::aid).collect::<Vec<_>>(), [900, 0, 900, 900, 900, 0, -900]);
        assert_eq!((groups(&rows).len(), hospital.balance(&rows).await.as_str()), (5, ""));
        for day in [&yesterday, &today] {
            assert_eq!(hospital.differing_rows(&rows, day).await, "", "{day}");
        }
        // The hospital lacks a row, and sees it with its aid.
        let lacking = hospital.differing_rows(&rows[..6], &today).await;
        assert!(lacking.ends_with("\t-20.00\t-10.00\t-10.00\n") && lacking.lines().count() == 1, "{lacking}");
    });
}

/// The settlement is left out of its own day, though it is cancelled on the next one.
#[test]
fn sums_without_cancellations_have_the_settlements_that_stand() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        hospital.platform.books.lock().day = day(1);
        let standing = hospital.settle("TEST-ID-1", "390", "11").await;
        let cancelled = hospital.settle("TEST-ID-1", "390", "11").await;
        hospital.platform.books.lock().day = day(0);
        hospital.cancel(&cancelled).await;
        for (day, rows) in [(day(1), vec![standing]), (day(0), vec![])] {
            let data = json!({"stmt_begndate": day, "stmt_enddate": day, "REFD_SETL_FLAG": "0"});
            let answer = hospital.send("3201", &Row::sums(&rows, data)).await;
            assert_eq!(answer["output"]["stmtinfo"]["stmt_rslt"], "0", "{day}: {answer}");
        }
    });
}

/// The platform refuses to reverse a settlement that is cancelled.
#[test]
fn a_refused_reversal_leaves_a_cancelled_settlement_in_the_books() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let [paid, cancel] = [hospital.msgid(), hospital.msgid()];
        let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 20});
        hospital.platform.books.lock().day = day(1);
        let settlement = Row::of(&hospital.send_as("2207", &paid, &fee).await);
        hospital.platform.books.lock().day = day(0);
        let refund = Row::of(&hospital.send_as("2208", &cancel, &settlement.cancellation_data()).await);
        let reversal =
            |msgid: &str, infno: &str| json!({"psn_no": "PSNTEST-ID-1", "omsgid": msgid, "oinfno": infno});
        assert_eq!(hospital.send("2601", &reversal(&paid, "2207")).await["infcode"], -1);
        assert_eq!(hospital.balance(&[settlement, refund]).await, "");
        assert_eq!(hospital.send("2601", &reversal(&cancel, "2208")).await["infcode"], 0);
        assert_eq!(outstanding_aid(&hospital.client, &paid).await, 900);
    });
}

#[test]
fn the_sums_name_a_cancellation_without_an_answer() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let paid = hospital.settle("TEST-ID-1", "390", "11").await;
        let lost = hospital.msgid();
        hospital.platform.books.lock().loses_next_answer = true;
        assert!(hospital.send_as("2208", &lost, &paid.cancellation_data()).await.is_null());
        let rows = [paid];
        let answer = hospital.send("3201", &groups(&rows)[0]).await;
        assert!(answer["warn_msg"].as_str().is_some_and(|text| text.contains("撤销结果未知")), "{answer}");
        hospital.send("2601", &json!({"psn_no": "PSNTEST-ID-1", "omsgid": lost, "oinfno": "2208"})).await;
        assert_eq!(hospital.balance(&rows).await, "");
    });
}

/// The nodes have the data of a release, and its rules are in force at first.
#[test]
fn payments_of_the_older_rules_stay_in_the_books() {
    run(async |seed| {
        let mut cluster = Cluster::create(Options { voters: 1, ..Options::default() });
        let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join("releases/0.2.0.tar.gz");
        let data = cluster.nodes[0].data.clone();
        std::fs::create_dir(&data).expect("a folder");
        let unpacked = Command::new("tar")
            .args(["--extract", "--exclude=expected", "--file"])
            .arg(archive)
            .arg("-C")
            .arg(data)
            .status();
        assert!(unpacked.expect("tar").success());
        cluster.allow_copies(0);
        cluster.start_node(0).await;
        cluster.converged().await;
        let client = cluster.client(0);
        let hospital = Hospital::at(seed, cluster, client).await;
        hospital.gateway.refresh_checks().await;
        let mut rows = Vec::new();
        for patient in ["TEST-ID-1", "TEST-ID-2"] {
            let answer = hospital.send("2207", &json!({"psn_no": format!("PSN{patient}"), "medfee_sumamt": 20, "insutype": "390", "med_type": "11"})).await;
            assert!(answer["warn_msg"].to_string().contains("规则级别"), "{answer}");
            rows.push(Row::of(&answer));
        }
        rows.push(hospital.cancel(&rows[1]).await);
        assert_eq!(rows.iter().map(Row::aid).collect::<Vec<_>>(), [0; 3]);

        // A gateway of that time has paid both without the platform's classes, and has refunded the second.
        let till = hospital.client.acting_as(Caller::institution(HOSPITAL));
        for (number, row) in rows[..2].iter().enumerate() {
            let patient =
                PersonKey::new("sandbox").person("01", &format!("TEST-ID-{}", number + 1)).to_string();
            let settle =
                till.settle(patient, HOSPITAL, "9.00".parse().expect("an amount")).without_own_account();
            let settle = settle.reference(hospital.msgid()).bill(row.text("setl_id")).med_type("11");
            let paid = settle.send().await.expect("an answer").done().expect("it is paid");
            if number == 1 {
                let refund = till.refund(&paid.settled().expect("a payment").payment);
                refund.send().await.expect("an answer").done().expect("it is refunded");
            }
        }
        for (row, aid) in rows.iter_mut().zip([900, 900, -900]) {
            for (name, change) in [("acct_pay", aid), ("acct_mulaid_pay", aid), ("psn_cash_pay", -aid)] {
                row.0[name] = Numbers::Plain.write(fen(&row.0[name]) + change).into();
            }
        }
        let held = hospital.send("2208", &rows[0].cancellation_data()).await;
        assert!(held["err_msg"].to_string().contains("规则级别"), "{held}");

        // The ledger has neither the agency nor the day, and the hospital hears that.
        let both = json!({"stmt_begndate": day(1), "stmt_enddate": day(0), "insutype": "390"});
        let answer = hospital.send("3201", &Row::sums(&rows, both)).await;
        assert_eq!(answer["output"]["stmtinfo"]["stmt_rslt"], "0", "{answer}");
        assert!(
            answer["warn_msg"].as_str().is_some_and(|text| text.contains("按共济账本的记录计算")),
            "{answer}"
        );

        let finalized = hospital.client.acting_as(Caller::National).activate_rules(6).send().await;
        finalized.expect("an answer").done().expect("the only node knows the level");
        hospital.gateway.refresh_checks().await;
        rows.push(hospital.cancel(&rows[0]).await);
        assert_eq!(rows.iter().map(Row::aid).collect::<Vec<_>>(), [900, 900, -900, -900]);
        assert_eq!(hospital.differing_rows(&rows, rows[0].day()).await, "");
    });
}
