//! Cancellations, sums and claims of days whose payments a restore has lost.

use super::books::{Hospital, Row, groups};
use super::hospital::{HOSPITAL, gateway_for};
use super::national::{day, fen};
use super::pass_through::incidents;
use client::Caller;
use gateway::PersonKey;
use gateway::reentry::{Hold, TillRow, reenter};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use tests::harness::run;
use tests::program;

const PATIENT: &str = "TEST-ID-1";
const WARNING: &str = "从备份恢复";

fn gongji(arguments: &[&str]) {
    let output = program::run(arguments, b"");
    assert_eq!(output.code, Some(0), "{output:?}");
}

fn text(path: &Path) -> &str {
    path.to_str().expect("a path")
}

impl Hospital {
    fn save_backup(&self) -> PathBuf {
        let backup = self.cluster.path().join(format!("{}.backup", self.cluster.nodes.len()));
        gongji(&["backup", "save", "--addr", &self.cluster.address(0), "--out", text(&backup)]);
        backup
    }

    async fn restore(&mut self, backup: &Path) {
        self.cluster.kill_all();
        let new = self.cluster.add_node();
        let lost = self.cluster.member(0);
        let node = &mut self.cluster.nodes[new];
        (node.peers, node.clients) = (lost.peer_address, lost.api_address);
        let founder = format!("{}={},{}", node.id, node.peers, node.clients);
        gongji(&["restore", "--from", text(backup), "--data-dir", text(&node.data), "--node", &founder]);
        self.cluster.start_node(new).await;
        self.client = self.cluster.client_of(new);
        self.gateway = gateway_for(&self.client, &self.platform.serve().await);
    }

    async fn report(&self, sender: Caller) {
        let report = self.client.acting_as(sender).report_caught_up("41");
        report.send().await.expect("an answer").done().expect("it is recorded");
    }

    async fn catch_up(&self) {
        self.report(Caller::institution(HOSPITAL)).await;
        self.report(Caller::National).await;
    }

    /// Sends a message that the gateway must refuse because of the restore.
    async fn assert_waits(&self, infno: &str, data: &Value) {
        let arrived = self.platform.books.lock().arrived;
        let answer = self.send(infno, data).await;
        assert!(answer["infcode"] == -1 && answer["err_msg"].to_string().contains("补记"), "{answer}");
        assert_eq!(self.platform.books.lock().arrived, arrived);
    }

    /// Sends sums. Returns true if they balance, and true if the answer names the restore.
    async fn compare(&self, infno: &str, sums: &Value) -> (bool, bool) {
        let answer = self.send(infno, sums).await;
        assert_eq!(answer["infcode"], 0, "{answer}");
        let warning = answer["warn_msg"].as_str();
        assert!(warning.is_none_or(|text| text.contains(WARNING)), "{answer}");
        (answer["output"]["stmtinfo"]["stmt_rslt"] == "0", warning.is_some())
    }

    fn till_row(&self, row: &Row, cancels: Option<&Row>) -> TillRow {
        TillRow {
            institution: HOSPITAL.into(),
            msgid: self.msgid(),
            setl_id: row.text("setl_id").into(),
            cancels: cancels.map(|settlement| settlement.text("setl_id").into()),
            is_void: false,
            is_paid_out: false,
            psn_no: row.text("psn_no").into(),
            person: PersonKey::new("sandbox").person("01", PATIENT).to_string(),
            aid: "9.00".parse().expect("an amount"),
            classes: ["insutype", "clr_type", "clr_optins"].map(|name| row.text(name).into()),
            day: row.day().into(),
            time: "12:00:00".into(),
        }
    }
}

fn empty_day(ago: i32) -> Value {
    let day = day(ago);
    Row::sums(&[], json!({"stmt_begndate": day, "stmt_enddate": day}))
}

#[test]
fn rows_that_are_entered_days_later_count_on_their_own_days() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let backup = hospital.save_backup();
        hospital.platform.books.lock().day = day(45);
        let standing = hospital.settle(PATIENT, "390", "11").await;
        let cancelled = hospital.settle(PATIENT, "390", "11").await;
        hospital.platform.books.lock().day = day(43);
        let cancellation = hospital.cancel(&cancelled).await;
        let lost = vec![
            hospital.till_row(&standing, None),
            hospital.till_row(&cancelled, None),
            hospital.till_row(&cancellation, Some(&cancelled)),
        ];
        let rows = [standing, cancelled, cancellation];
        assert_eq!(rows.each_ref().map(Row::aid), [900, 900, -900]);

        hospital.restore(&backup).await;
        for sums in groups(&rows) {
            assert_eq!(hospital.compare("3201", &sums).await, (false, true), "{sums}");
        }

        let report = reenter(&hospital.client, lost, None, false).await.expect("an answer");
        assert_eq!((report.entered, report.differences), (3, Vec::new()));
        for sums in groups(&rows) {
            assert_eq!(hospital.compare("3201", &sums).await, (true, true), "{sums}");
        }
        let claim = Row::sums(&rows, json!({"begndate": rows[0].day(), "enddate": rows[2].day()}));
        hospital.assert_waits("3203", &claim).await;
        hospital.catch_up().await;
        assert_eq!(hospital.compare("3203", &claim).await, (true, true));
        assert!(hospital.compare("3201", &empty_day(0)).await.0, "the day of their entry has none of them");

        // The province has caught up with these days, and another restore has lost nothing of them.
        let backup = hospital.save_backup();
        hospital.restore(&backup).await;
        assert_eq!(hospital.compare("3203", &claim).await, (true, false));
    });
}

#[test]
fn no_till_pays_lost_aid_out_in_cash() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let kept = hospital.settle(PATIENT, "390", "11").await;
        let backup = hospital.save_backup();
        let entered = hospital.settle(PATIENT, "390", "11").await;
        let unpaid = hospital.settle(PATIENT, "390", "11").await;
        let ordinary = hospital.settle("TEST-NOBODY", "390", "11").await;
        hospital.restore(&backup).await;
        for row in [&entered, &unpaid, &ordinary] {
            hospital.assert_waits("2208", &row.cancellation_data()).await;
        }
        assert_eq!(hospital.cancel(&kept).await.aid(), -900);
        hospital.cancel(&hospital.settle("TEST-NOBODY", "390", "11").await).await;

        let late = |row: &Row| TillRow { time: "23:59:59".into(), ..hospital.till_row(row, None) };
        let above_quota = TillRow { aid: "501.00".parse().expect("an amount"), ..late(&unpaid) };
        let report = reenter(&hospital.client, vec![late(&entered), above_quota.clone()], None, false).await;
        let holds = Vec::from_iter(report.expect("an answer").differences.iter().map(|bill| bill.hold));
        assert_eq!(holds, [Some(Hold::InLedger)]);
        assert_eq!(hospital.cancel(&entered).await.aid(), -900);
        hospital.catch_up().await;
        hospital.cancel(&ordinary).await;
        hospital.assert_waits("2208", &unpaid.cancellation_data()).await;
        let period = json!({"begndate": unpaid.day(), "enddate": unpaid.day()});
        let claim = Row::sums(std::slice::from_ref(&unpaid), period);
        hospital.assert_waits("3203", &claim).await;

        // The patient has paid, and the hospital has booked that as cash.
        let in_cash = TillRow { is_void: true, ..above_quota };
        reenter(&hospital.client, vec![in_cash], None, false).await.expect("an answer");
        assert_eq!(hospital.cancel(&unpaid).await.aid(), 0);
        hospital.compare("3203", &claim).await;
    });
}

#[test]
fn a_hospital_whose_file_was_forgotten_waits_although_its_province_has_reported() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let backup = hospital.save_backup();
        let lost = hospital.settle(PATIENT, "390", "11").await;
        hospital.restore(&backup).await;
        hospital.report(Caller::National).await;

        // An empty file frees nobody, and neither do sums that differ.
        reenter(&hospital.client, Vec::new(), None, false).await.expect("an answer");
        let sums = groups(std::slice::from_ref(&lost)).remove(0);
        assert_eq!(hospital.compare("3201", &sums).await, (false, true));
        hospital.assert_waits("2208", &lost.cancellation_data()).await;
        let period = json!({"begndate": lost.day(), "enddate": lost.day()});
        hospital.assert_waits("3203", &Row::sums(std::slice::from_ref(&lost), period)).await;
        hospital.cancel(&hospital.settle("TEST-NOBODY", "390", "11").await).await;
        assert_eq!(hospital.settle(PATIENT, "390", "11").await.aid(), 900);
    });
}

#[test]
fn a_hospital_has_caught_up_when_its_sums_agree() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let kept = hospital.settle(PATIENT, "390", "11").await;
        let backup = hospital.save_backup();
        let lost = hospital.settle(PATIENT, "390", "11").await;
        let row = TillRow { time: "23:59:59".into(), ..hospital.till_row(&lost, None) };
        hospital.restore(&backup).await;
        hospital.report(Caller::National).await;
        let rows = [kept, lost];
        let claim = Row::sums(&rows, json!({"begndate": rows[0].day(), "enddate": rows[1].day()}));

        assert_eq!(reenter(&hospital.client, vec![row], None, false).await.expect("an answer").entered, 1);
        hospital.assert_waits("3203", &claim).await;
        // Soon after midnight, the loss may have begun yesterday.
        for sums in groups(&rows).into_iter().chain([empty_day(1)]) {
            assert!(hospital.compare("3201", &sums).await.0, "{sums}");
        }
        assert!(hospital.compare("3203", &claim).await.0);
    });
}

#[test]
fn other_days_have_no_warning() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let kept = hospital.settle(PATIENT, "390", "11").await;
        assert_eq!(kept.aid(), 900);
        let sums = groups(&[kept]).remove(0);
        assert_eq!(hospital.compare("3201", &sums).await, (true, false));

        let backup = hospital.save_backup();
        hospital.restore(&backup).await;
        assert_eq!(hospital.compare("3201", &sums).await, (true, true));
        for ago in [3, -1] {
            assert_eq!(hospital.compare("3201", &empty_day(ago)).await, (true, false), "{ago}");
        }
    });
}

#[test]
fn a_till_is_shown_no_more_aid_than_the_share_that_it_cancels() {
    run(async |seed| {
        let mut hospital = Hospital::open(seed).await;
        let backup = hospital.save_backup();
        let paid = hospital.settle(PATIENT, "390", "11").await;
        let wrong = TillRow { aid: "90.00".parse().expect("an amount"), ..hospital.till_row(&paid, None) };
        hospital.restore(&backup).await;
        assert_eq!(reenter(&hospital.client, vec![wrong], None, false).await.expect("an answer").entered, 1);

        let cancelled = hospital.cancel(&paid).await;
        assert_eq!((cancelled.aid(), fen(&cancelled.0["psn_cash_pay"])), (-900, 0));
        assert_eq!(incidents(&hospital.gateway, "aid_astray"), 1);
    });
}
