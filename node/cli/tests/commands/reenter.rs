//! `gongji reenter`, with a case for each fault that it has had. Each case has a patient with a quota of
//! 300.00.

use crate::family::{DAUGHTER, HOSPITAL, ZHENGZHOU, populate, today, yuan};
use crate::gateway::process::{GatewayProcess, KEY, configure, platform, post, record_key};
use crate::program::{CommandOutput, start_single_node, text, wait_until, with_addresses};
use crate::restore::{create, save, start};
use crate::single_node::{NODE, SingleNode, address, set, settings};
use client::v1::{CancellationStep, Settle, TrackCancellation};
use client::{Caller, Client, InstitutionKind, Insurance, Kinship};
use gateway::reentry::{self, Interruption, TillRow};
use gateway::{IdentityDocument, OddNumbers, PersonKey, ids};
use node::Settings;
use std::future::poll_fn;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::task::Poll;
use std::time::{Duration, SystemTime};

const HEADINGS: &str = "fixmedins_code,setl_id,init_setl_id,vali_flag,medins_setl_id,psn_no,psn_cert_type,certno,\
    acct_mulaid_pay,insutype,clr_type,clr_optins,setl_time,exported_at,family_aid_pay";
const CHINESE: &str = "定点医药机构编号,结算ID,原结算ID,有效标志,医药机构结算ID,人员编号,人员证件类型,证件号码,\
    个人账户共济支付金额（元）,险种类型,清算类别,清算经办机构,结算时间,导出时间,家庭共济支付金额";

/// What the backup has of the bill A, whose aid is 200.00.
#[derive(Clone, Copy, PartialEq)]
enum Kept {
    Nothing,
    Paid,
    /// By the cancellation X.
    Cancelled,
    Revised,
    /// Nothing, and a file in which it is void has been entered since.
    Void,
    /// Nothing, and a file with its cancellation alone has been entered since.
    CancelledAlone,
}

struct Case {
    name: &'static str,
    kept: Kept,
    /// Each has its `setl_id` and its aid, and then what is unusual about it.
    rows: &'static [&'static str],
    /// The aid that must stand in the end, and the number of rows that have changed the ledger.
    charged: u64,
    entered: u64,
    /// The doubt or the refusal of the bill that must be listed.
    listed: Option<&'static str>,
}

const fn entered(
    name: &'static str,
    kept: Kept,
    rows: &'static [&'static str],
    charged: u64,
    entered: u64,
) -> Case {
    Case { name, kept, rows, charged, entered, listed: None }
}

const fn listed(name: &'static str, kept: Kept, rows: &'static [&'static str], why: &'static str) -> Case {
    let charged = if matches!(kept, Kept::Paid | Kept::Revised) { 200 } else { 0 };
    Case { name, kept, rows, charged, entered: 0, listed: Some(why) }
}

const CASES: &[Case] = {
    use Kept::{Cancelled, Nothing, Paid};
    &[
        entered("a lost settlement", Nothing, &["A 200"], 200, 1),
        entered("files that overlap the backup and each other", Paid, &["A 200", "B 50", "B 50"], 250, 1),
        entered("a lost cancellation", Paid, &["X -200 of=A"], 0, 1),
        entered("a lost reversal frees quota", Paid, &["B 250", "A 200 valid=0"], 250, 2),
        entered("a later cancellation frees quota", Paid, &["B 250", "X -200 of=A"], 250, 2),
        entered("a reversed cancellation", Cancelled, &["X -200 of=A valid=0"], 200, 1),
        entered(
            "a cancellation replaces a reversed one",
            Cancelled,
            &["X -200 of=A valid=0", "Y -200 of=A"],
            0,
            2,
        ),
        entered(
            "the same, while the quota cannot give the refund again",
            Cancelled,
            &["B 250", "X -200 of=A valid=0", "Y -200 of=A"],
            250,
            3,
        ),
        entered("a cancellation before its settlement", Nothing, &["X -200 of=A", "A 200"], 0, 2),
        entered(
            "a database's words for nothing",
            Nothing,
            &["A 1 of=NULL", "B 2 of=\\N", "C 4 of=(null)"],
            7,
            3,
        ),
        entered(
            "the platform's own aid",
            Nothing,
            &["A 100 family=60", "B 100 family=100 card=other"],
            40,
            1,
        ),
        entered("a cancellation with the platform's aid in it", Paid, &["X -260 of=A family=60"], 0, 1),
        entered("a number like an identity number", Nothing, &["410100202701020001 30"], 30, 1),
        listed("a refund in part", Paid, &["A 200", "X -50 of=A"], "rows_differ"),
        listed("a refund in part, without its settlement", Paid, &["X -50 of=A"], "rows_differ"),
        listed("an older and a newer export of one row", Nothing, &["A 50", "A 50 valid=0"], "rows_differ"),
        listed("a number that a spreadsheet has changed", Paid, &["B 200 message=A"], "other_number"),
        listed("a reversal with a changed number", Paid, &["B 200 message=A valid=0"], "other_number"),
        listed("a settlement from before the loss", Nothing, &["A 50 day=2026-01-05"], "not_lost"),
        listed("a cancellation of an unknown settlement", Nothing, &["X -50 of=A"], "settlement_missing"),
        listed("a settlement in the future", Nothing, &["A 50 day=2098-01-05"], "not_lost"),
        listed("a bill of a platform that calls the ledger", Kept::Revised, &["X -200 of=A"], "revised"),
        entered("a void settlement of the lost time", Kept::Void, &["A 200 valid=0"], 0, 0),
        listed("an older file after a newer one", Kept::Void, &["A 200"], "revised"),
        listed("a settlement's file after its cancellation's", Kept::CancelledAlone, &["A 200"], "revised"),
        Case {
            listed: Some("other_number"),
            ..entered("two lost rows with one message", Nothing, &["A 50", "B 60 message=A"], 50, 1)
        },
        listed("a lost quota of a cancelled bill", Nothing, &["A 301", "X -301 of=A"], "REASON_NOT_COVERED"),
        listed("a cancellation that was paid out in cash", Nothing, &["A 50", "X 0 of=A"], "paid_out"),
        entered("the same, but reversed", Nothing, &["A 50", "X 0 of=A valid=0"], 50, 1),
        listed("a kept bill under another hospital", Paid, &["A 200 at=H41010000002"], "other_institution"),
        listed(
            "a lost bill with the message of another hospital",
            Nothing,
            &["A 50 message=H41010000002202611231015300001"],
            "other_institution",
        ),
        listed(
            "a reversal under another hospital",
            Paid,
            &["A 200 valid=0 at=H41010000002 message=H41010000001202611231015300001"],
            "other_institution",
        ),
        listed("one bill under two hospitals", Nothing, &["A 50", "A 50 at=H41010000002"], "rows_differ"),
        listed("a kept bill with another patient's document", Paid, &["A 200 card=0"], "other_patient"),
        Case {
            listed: Some("other_patient"),
            ..entered(
                "a lost bill with another document than its psn_no has",
                Paid,
                &["A 200", "B 50 card=0"],
                200,
                0,
            )
        },
        Case {
            listed: Some("other_patient"),
            ..entered(
                "a lost bill with the document of another psn_no",
                Paid,
                &["A 200", "B 50 psn=0"],
                200,
                0,
            )
        },
        listed("a file from before a cancellation", Cancelled, &["A 200"], "reversed"),
        listed("a lost quota", Nothing, &["A 301"], "REASON_NOT_COVERED"),
        listed("a lost binding", Nothing, &["A 50 card=other"], "REASON_PERSON_UNKNOWN"),
    ]
};

/// Gives a case its patient, and what the backup has. Returns the relation.
async fn prepare(one: &SingleNode, number: usize, kept: Kept) -> String {
    record_key(one, KEY).await;
    let card =
        IdentityDocument::parse("01", &format!("TEST-ID-{number}"), OddNumbers::Admit).expect("a document");
    let patient = PersonKey::new(KEY).id(&card).to_string();
    let [his, hers] = [&patient, DAUGHTER].map(|person| one.acting_as(Caller::person(person)));
    one.done(one.acting_as(Caller::agency(ZHENGZHOU)).enrol_person(&patient, Insurance::Resident, ZHENGZHOU))
        .await;
    one.done(his.activate_wallet(&patient)).await;
    let proposed = one.done(hers.propose_relation(DAUGHTER, &patient, Kinship::Child)).await;
    let relation = proposed.relation().expect("a relation").to_owned();
    one.done(his.accept_relation(&relation)).await;
    one.done(hers.set_quota(&relation, yuan("300.00"))).await;
    if matches!(kept, Kept::Nothing | Kept::Void | Kept::CancelledAlone) {
        return relation;
    }

    let hospital = one.acting_as(Caller::institution(HOSPITAL));
    if kept == Kept::Revised {
        let (bill, amount) = (format!("A{number}"), "200.00".into());
        let revision =
            client::v1::ReviseBill { bill, revision: 1, beneficiary: patient, amount, ..Default::default() };
        one.done(hospital.call(revision)).await;
        return relation;
    }
    let settle = Settle {
        beneficiary: patient,
        institution: HOSPITAL.into(),
        amount: "200.00".into(),
        bill: format!("A{number}"),
        reference: format!("MA{number}"),
        booked_as: format!("390/11/{ZHENGZHOU}"),
        ..Default::default()
    };
    let payment = one.done(hospital.call(settle)).await.settled().expect("a payment").payment.clone();
    if kept == Kept::Cancelled {
        let step = CancellationStep::Confirmed.into();
        let reference = format!("MX{number}");
        one.done(hospital.call(TrackCancellation {
            payment,
            reference,
            step,
            number: format!("X{number}"),
            booked_on: None,
        }))
        .await;
    }
    relation
}

/// Writes the file of a case. Every other one has Chinese headings.
fn write_rows(file: &Path, number: usize, rows: &[&str], today: &str) {
    let id = |name: &str| if name.len() == 1 { format!("{name}{number}") } else { name.to_owned() };
    // Some files are written before their restore.
    let soon = prost_types::Timestamp::from(SystemTime::now() + Duration::from_mins(30)).to_string();
    let mut lines = vec![[HEADINGS, CHINESE][number % 2].to_owned()];
    for row in rows {
        let words: Vec<&str> = row.split(' ').collect();
        let value =
            |name: &str, usual| words.iter().find_map(|word| word.strip_prefix(name)).unwrap_or(usual);
        let message = value("message=", words[0]);
        let ids = format!(
            "{},{},{},{}",
            id(words[0]),
            id(value("of=", "")),
            value("valid=", "1"),
            if message.len() == 30 { message.to_owned() } else { format!("M{}", id(message)) }
        );
        // The first case has a patient with a donor.
        let card = if value("card=", "") == "0" {
            "0".to_owned()
        } else {
            format!("{number}{}", value("card=", ""))
        };
        let patient = format!("N{number}{},01,TEST-ID-{card}", value("psn=", ""));
        let times = format!("{} 23:59:59,{}", value("day=", today), value("exported=", &soon));
        let aid = words[1].parse::<i64>().map_or(words[1].to_owned(), |yuan| format!("{yuan}.00"));
        let rest = format!("390,11,{ZHENGZHOU},{times},{}", value("family=", "0"));
        lines.push(format!("{},{ids},{patient},{aid},{rest}", value("at=", HOSPITAL)));
    }
    if rows[0].contains("family=unknown") {
        lines.iter_mut().for_each(|line| line.truncate(line.rfind(',').expect("a last column")));
    }
    std::fs::write(file, lines.join("\r\n") + "\r\n").expect("written");
}

/// Lets the hospital's files have single rows.
async fn report_hospital(cluster: &SingleNode) {
    cluster.done(cluster.acting_as(Caller::institution(HOSPITAL)).report_caught_up("41")).await;
}

async fn reenter(cluster: &SingleNode, file: &Path, flags: &[&str]) -> CommandOutput {
    let key = file.with_file_name("person.key");
    std::fs::write(&key, KEY)
        .and_then(|()| std::fs::set_permissions(&key, PermissionsExt::from_mode(0o600)))
        .expect("written");
    cluster.gongji([&["reenter", text(file), "--person-key", text(&key)], flags].concat()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_proved_lost_is_entered_once_and_the_rest_is_listed() {
    let (dir, old) = start_single_node().await;
    populate(&old, yuan("90000.00")).await;
    let henan = old.acting_as(Caller::province("41"));
    old.done(henan.register_institution("H41010000002", InstitutionKind::Hospital, ZHENGZHOU, true)).await;
    let mut relations = Vec::new();
    for (number, case) in CASES.iter().enumerate() {
        relations.push(prepare(&old, number, case.kept).await);
    }
    let backup = save(&old, dir.path()).await;
    old.node.shutdown().await;
    let new = start(dir.path(), NODE + 1, &["restore", "--from", text(&backup)]).await;
    let file = dir.path().join("tills.csv");
    report_hospital(&new).await;
    let reenter = async |flags: &[&str]| reenter(&new, &file, flags).await;

    for (number, (case, relation)) in CASES.iter().zip(&relations).enumerate() {
        eprintln!("{}", case.name);
        if case.kept == Kept::Void {
            write_rows(&file, number, &["A 200 valid=0"], &today(&new));
            reenter(&[]).await.done("rows entered again: 0");
        }
        if case.kept == Kept::CancelledAlone {
            write_rows(&file, number, &["X -200 of=A"], &today(&new));
            assert_eq!(reenter(&[]).await.code, 8);
        }
        write_rows(&file, number, case.rows, &today(&new));
        assert!(!reenter(&["--dry-run"]).await.out.contains("claims from the patient"));
        for entered in [case.entered, 0] {
            let report = reenter(&["-o", "json"]).await.json(if case.listed.is_some() { 8 } else { 0 });
            let differences = report["differences"].as_array().expect("a list").iter();
            let listed: Vec<_> =
                differences.map(|bill| bill["doubt"].as_str().or(bill["reason"].as_str())).collect();
            assert_eq!(listed, Vec::from_iter(case.listed.map(Some)), "{report}");
            assert_eq!(report["entered"], entered.to_string());
            if case.kept == Kept::Paid && matches!(case.listed, Some("other_number" | "other_institution")) {
                let bill = &report["differences"][0];
                assert!(bill["ledger"] == "200.00" || case.rows[0].contains("valid=0 at="), "{report}");
            }
            let quota = new.national().relation(relation).await.expect("the relation").value;
            assert_eq!(quota.used, format!("{}.00", case.charged));
        }
        if case.name == "a reversed cancellation" {
            write_rows(&file, number, &["X -200 of=A"], &today(&new));
            let older = reenter(&["-o", "json"]).await.json(8);
            assert_eq!(older["differences"][0]["doubt"], "reversed", "{older}");
        }
    }

    for empty in ["B NULL", "B "] {
        write_rows(&file, 0, &["A 200", empty], &today(&new));
        reenter(&[]).await.failed(2, "line 3");
    }
    write_rows(&file, 0, &["B 100 family=unknown"], &today(&new));
    reenter(&[]).await.failed(2, "--no-family-aid");
    reenter(&["--no-family-aid"]).await.done("rows entered again: 1").done("gongji catch-up --province 41");

    // A refusal of the request's time must not send anybody to the patient.
    let last = CASES.len() - 1;
    write_rows(&file, last, &["Z 50"], &today(&new));
    new.later(Duration::from_secs(3 * 86_400));
    reenter(&[]).await.failed(3, "clock differs");
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_bills_of_an_earlier_restore_are_entered_with_its_time() {
    let (dir, old) = start_single_node().await;
    populate(&old, yuan("900.00")).await;
    let relation = prepare(&old, 0, Kept::Paid).await;
    let file = dir.path().join("tills.csv");
    write_rows(&file, 0, &["B 50 day=2026-01-05"], "");
    let flags = ["--lost-after", "2026-01-05T09:30"];
    reenter(&old, &file, &flags).await.failed(8, "never restored");
    let backup = save(&old, dir.path()).await;
    old.node.shutdown().await;

    let new = start(dir.path(), NODE + 1, &["restore", "--from", text(&backup)]).await;
    report_hospital(&new).await;
    for flags in [&[][..], &["--lost-after", "2026-01-06T09:30"]] {
        let output = reenter(&new, &file, flags).await;
        assert!(output.code == 8 && output.out.contains("add --lost-after"), "{output:?}");
    }
    reenter(&new, &file, &flags).await.done("rows entered again: 1");
    assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, "250.00");
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_from_before_ledger_time_was_set_back_is_entered() {
    const HOUR_MS: u64 = 3_600_000;
    let dir = tempfile::tempdir().expect("a folder");
    let first = settings(NODE, &dir.path().join("node"));
    let now = first.clock.now().0;
    set(&first.clock, now - HOUR_MS);
    let old = SingleNode::with(first).await;
    populate(&old, yuan("900.00")).await;
    let relation = prepare(&old, 0, Kept::Nothing).await;
    let backup = save(&old, dir.path()).await;
    old.node.shutdown().await;
    let second = with_addresses(NODE + 1, &dir.path().join("new"));
    create(&second, &["restore", "--from", text(&backup)]).await.done("new cluster ");
    let new = SingleNode::restart(Settings { tick_interval: Duration::from_millis(20), ..second }).await;

    // Two days ahead, the ledger forgets the request ids of an hour ago, and refuses older ones from then on.
    set(&new.clock, now + 48 * HOUR_MS);
    let forgotten_until = || new.node.state().offline_reader().expect("a ledger").past.forgotten_until_ms;
    wait_until("the ids are forgotten", async || forgotten_until() >= now - HOUR_MS).await;
    new.clock.set_offset_ms(0);
    let back = new.national().set_time_back().send().await.expect("allowed");
    back.done().expect("ledger time is set back");
    let (message, _) = message_of_the_hour(new.now() - Duration::from_millis(5 * HOUR_MS), 1);

    let file = dir.path().join("tills.csv");
    write_rows(&file, 0, &[&format!("A 50 message={message}")], &today(&new));
    for entered in [1, 0] {
        reenter(&new, &file, &[]).await.done(&format!("rows entered again: {entered}"));
    }
    assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, "50.00");
    new.node.shutdown().await;
}

/// A restored ledger in which the first patient has the bill A.
async fn restored(dir: &Path, old: SingleNode) -> (SingleNode, PathBuf, String) {
    populate(&old, yuan("900.00")).await;
    let relation = prepare(&old, 0, Kept::Paid).await;
    let backup = save(&old, dir).await;
    old.node.shutdown().await;
    (start(dir, NODE + 1, &["restore", "--from", text(&backup)]).await, backup, relation)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_row_that_the_till_has_reversed_since_is_not_entered() {
    let (dir, old) = start_single_node().await;
    let (new, _, relation) = restored(dir.path(), old).await;
    let file = dir.path().join("tills.csv");
    report_hospital(&new).await;
    for (number, (infno, row)) in [("2208", "X -200 of=A"), ("2102", "B 50")].into_iter().enumerate() {
        let (message, sent) = message_of_the_hour(new.now(), number);
        let request = ids::request(&ids::hash(HOSPITAL, infno, &message, "N0"), sent);
        new.done(new.acting_as(Caller::institution(HOSPITAL)).reverse(request)).await;
        write_rows(&file, 0, &[&format!("{row} message={message}")], &today(&new));
        let report = reenter(&new, &file, &["-o", "json"]).await.json(8);
        assert_eq!(report["differences"][0]["doubt"], "reversed", "{report}");
    }
    assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, "200.00");
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_entered_from_a_file_that_a_kept_bill_contradicts() {
    let (dir, old) = start_single_node().await;
    populate(&old, yuan("900.00")).await;
    let relation = prepare(&old, 0, Kept::Paid).await;
    let beneficiary = old.national().relation(&relation).await.expect("the relation").value.beneficiary;
    let [amount, bill, reference] = ["10.00", "0077", "M0077"].map(String::from);
    let settle =
        Settle { beneficiary, institution: HOSPITAL.into(), amount, bill, reference, ..Default::default() };
    old.done(old.acting_as(Caller::institution(HOSPITAL)).call(settle)).await;
    let backup = save(&old, dir.path()).await;
    old.node.shutdown().await;
    let new = start(dir.path(), NODE + 1, &["restore", "--from", text(&backup)]).await;

    let file = dir.path().join("tills.csv");
    write_rows(&file, 0, &["77 10 message=0077", "78 50"], &today(&new));
    reenter(&new, &file, &[]).await.failed(8, "leading zeros");
    write_rows(&file, 0, &["A 260 family=unknown", "B 50"], &today(&new));
    reenter(&new, &file, &["--no-family-aid"]).await.failed(8, "add the column family_aid_pay");
    for in_fen_or_renumbered in ["A 20000", "Z 200 message=A"] {
        write_rows(&file, 0, &[in_fen_or_renumbered, "B 50"], &today(&new));
        reenter(&new, &file, &[]).await.failed(8, "with another amount or number");
    }
    write_rows(&file, 0, &["A 200 valid=0", "B 50 valid=0"], &today(&new));
    reenter(&new, &file, &[]).await.failed(8, "every row has vali_flag 0");
    std::fs::write(&file, format!("{HEADINGS}\n")).expect("written");
    reenter(&new, &file, &[]).await.failed(2, "it names no hospital");
    assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, "210.00");
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_file_voids_all_listed_bills_and_no_other() {
    let (dir, old) = start_single_node().await;
    let (new, _, _) = restored(dir.path(), old).await;
    let file = dir.path().join("tills.csv");
    write_rows(&file, 0, &["A 200", "B 900", "C 901"], &today(&new));
    let listed = reenter(&new, &file, &["-o", "json"]).await.json(8);
    assert_eq!(listed["differences"].as_array().map(Vec::len), Some(2), "{listed}");
    write_rows(&file, 0, &["A 200 valid=0", "B 900 valid=0", "C 901 valid=0"], &today(&new));
    reenter(&new, &file, &[]).await.failed(8, "every row has vali_flag 0");
    write_rows(&file, 0, &["B 900 valid=0", "C 901 valid=0"], &today(&new));
    reenter(&new, &file, &[]).await.done("bills that differ: 0");
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_bill_that_was_entered_without_its_leading_zeros_is_found_under_its_number() {
    let (dir, old) = start_single_node().await;
    let (new, _, relation) = restored(dir.path(), old).await;
    let file = dir.path().join("tills.csv");
    report_hospital(&new).await;
    for (row, entered, used) in [
        ("77 50 message=B", "1", "250.00"),
        ("0077 50 message=B", "0", "250.00"),
        ("X -50 of=0077", "1", "200.00"),
    ] {
        write_rows(&file, 0, &[row], &today(&new));
        assert_eq!(reenter(&new, &file, &["-o", "json"]).await.json(0)["entered"], entered, "{row}");
        assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, used, "{row}");
    }
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_from_before_the_restore_is_refused_and_an_early_report_is_withdrawn() {
    let (dir, old) = start_single_node().await;
    let (new, _, relation) = restored(dir.path(), old).await;
    let file = dir.path().join("tills.csv");
    write_rows(&file, 0, &["B 50", "C 20 exported=2026-01-05T08:00"], &today(&new));
    reenter(&new, &file, &[]).await.failed(8, "older than the restore");
    assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, "200.00");

    let report = ["send", "report-caught-up", "--province", "41", "--caller", "national"];
    write_rows(&file, 0, &["A 200"], &today(&new));
    reenter(&new, &file, &[]).await.done("rows with aid: 1");
    report_hospital(&new).await;
    new.gongji(report).await.done("done at");
    write_rows(&file, 0, &["B 50", "C 301"], &today(&new));
    reenter(&new, &file, &[]).await.failed(8, "report-caught-up --province 41 --withdrawn");
    assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, "200.00");
    let in_beijing =
        prost_types::Timestamp::from(SystemTime::now() + Duration::from_secs(8 * 3_600 + 1)).to_string();
    new.later(Duration::from_secs(60));
    new.gongji([&report[..], &["--withdrawn"]].concat()).await.done("done at");
    write_rows(&file, 0, &[&format!("B 50 exported={}", &in_beijing[..19])], &today(&new));
    reenter(&new, &file, &[]).await.failed(8, "or the withdrawn report");
    write_rows(&file, 0, &["A 200", "B 50", "C 301"], &today(&new));
    let entered = reenter(&new, &file, &["-o", "json"]).await;
    assert!(entered.err.contains("revoke that claim"), "{}", entered.err);
    assert_eq!(entered.json(8)["entered"], "1");
    write_rows(&file, 0, &["B 50 valid=0"], &today(&new));
    assert_eq!(reenter(&new, &file, &["-o", "json"]).await.json(8)["differences"][0]["doubt"], "paid_since");
    let restore = new.gongji(["query", "restore", "--institution", HOSPITAL, "-o", "json"]).await.json(0);
    assert_eq!(restore["restore"]["catching_up"], serde_json::json!(["32", "41"]), "{restore}");
    assert_eq!(restore["restore"]["lost_bills"], serde_json::json!(["C0"]), "{restore}");
    new.gongji(report).await.done("done at");
    new.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hospital_is_awaited_until_its_sums_agree_after_the_report_and_again_after_the_next_restore() {
    const OTHER: &str = "H41010000002";
    let (dir, old) = start_single_node().await;
    let (new, _, relation) = restored(dir.path(), old).await;
    let henan = new.acting_as(Caller::province("41"));
    new.done(henan.register_institution(OTHER, InstitutionKind::Hospital, ZHENGZHOU, true)).await;
    let awaited = async |cluster: &SingleNode| {
        let mut awaited = Vec::new();
        for code in [HOSPITAL, OTHER] {
            let restore = cluster.national().restore_for(code).await.expect("an answer").value;
            awaited.extend(restore.expect("a restore").awaits_file.then_some(code));
        }
        awaited
    };
    let file = dir.path().join("tills.csv");
    write_rows(&file, 0, &["A 200"], &today(&new));
    reenter(&new, &file, &[]).await.done("rows with aid: 1");
    assert_eq!(awaited(&new).await, [HOSPITAL, OTHER]);
    let report_sums = async |code: &str| {
        let day = ledger::Stamp(new.clock.now().0).day();
        for day in [ledger::Day(day.0 - 1), day] {
            let (year, month, date) = day.civil();
            let day = format!("{year:04}-{month:02}-{date:02}");
            let sums = client::v1::ReportSums { day, classes: "//".into(), agree: true };
            new.done(new.acting_as(Caller::institution(code)).call(sums)).await;
        }
    };
    report_sums(HOSPITAL).await;
    new.done(new.national().report_caught_up("41")).await;
    assert_eq!(awaited(&new).await, [OTHER]);
    write_rows(&file, 0, &[&format!("B 50 at={OTHER}")], &today(&new));
    reenter(&new, &file, &[]).await.done("rows entered again: 1");
    report_sums(OTHER).await;
    assert_eq!(awaited(&new).await, [""; 0]);
    assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, "250.00");

    let folder = tempfile::tempdir().expect("a folder");
    let backup = save(&new, folder.path()).await;
    new.node.shutdown().await;
    let newer = start(folder.path(), NODE + 2, &["restore", "--from", text(&backup)]).await;
    assert_eq!(awaited(&newer).await, [HOSPITAL, OTHER]);
    newer.node.shutdown().await;
}

/// Each lost bill would be claimed from its patient.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_entered_with_a_key_that_the_ledger_does_not_have() {
    let (dir, one) = start_single_node().await;
    populate(&one, yuan("900.00")).await;
    let file = dir.path().join("tills.csv");
    write_rows(&file, 0, &["A 50"], &today(&one));
    reenter(&one, &file, &[]).await.failed(8, "gongji scheme key");
    record_key(&one, "the key that is in force").await;
    reenter(&one, &file, &[]).await.failed(8, "another one than the ledger's");
    one.node.shutdown().await;
}

/// The reversal of a request id is not enough: the ledger forgets that after a day, and it has another id
/// without `psn_no`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_older_file_does_not_pay_what_a_till_has_reversed() {
    let (dir, old) = start_single_node().await;
    let (new, _, relation) = restored(dir.path(), old).await;
    report_hospital(&new).await;
    configure(dir.path(), &platform(None).await.0, "");
    let gateway = GatewayProcess::start(dir.path(), &address(&new.node)).await;
    let data = serde_json::json!({"omsgid": "MB0", "oinfno": "2207"});
    let reversal = serde_json::json!({"infno": "2601", "msgid": "1", "fixmedins_code": HOSPITAL, "input": {"data": data}});
    gateway.assert_response(post("", &reversal.to_string()), &[r#""infcode":0"#]).await;

    let file = dir.path().join("tills.csv");
    write_rows(&file, 0, &["B 50"], &today(&new));
    let report = reenter(&new, &file, &["-o", "json"]).await.json(8);
    assert_eq!(report["differences"][0]["doubt"], "reversed", "{report}");
    assert_eq!(new.national().relation(&relation).await.expect("the relation").value.used, "200.00");
    new.node.shutdown().await;
}

/// The id of a message from the beginning of an hour, and its time.
fn message_of_the_hour(time: SystemTime, number: usize) -> (String, SystemTime) {
    let in_china = time::OffsetDateTime::from(time + Duration::from_secs(8 * 3_600));
    let day = in_china.date().to_string().replace('-', "");
    let message = format!("{HOSPITAL}{day}{:02}0000{number:04}", in_china.hour());
    let time = ids::timestamp(&message).expect("a time");
    (message, time)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_during_a_run_sends_nobody_to_the_patient() {
    let (dir, old) = start_single_node().await;
    let (second, backup, relation) = restored(dir.path(), old).await;
    let third = with_addresses(NODE + 2, &dir.path().join("third"));
    create(&third, &["restore", "--from", text(&backup)]).await.done("new cluster ");
    let client = Client::connect_lazy([address(&second.node), format!("http://{}", third.listen_api)])
        .expect("addresses");
    let rows = Vec::from_iter(["B", "C", "D"].map(|name| TillRow {
        institution: HOSPITAL.into(),
        msgid: format!("M{name}"),
        setl_id: name.into(),
        cancels: None,
        is_void: false,
        is_paid_out: false,
        psn_no: "N0".into(),
        person: PersonKey::new(KEY).person("01", "TEST-ID-0").to_string(),
        aid: yuan("10.00"),
        classes: ["390", "11", ZHENGZHOU].map(String::from),
        day: today(&second),
        time: "23:59:59".into(),
    }));

    // The run stands still from its first payment until the next cluster is there.
    let mut run = pin!(reentry::reenter(&client, rows.clone(), None, false));
    let has_paid = || second.node.state().offline_reader().expect("a ledger").payments.len() > 1;
    poll_fn(|context| {
        if has_paid() {
            return Poll::Ready(());
        }
        run.as_mut().poll(context).map(|result| panic!("it has ended before a payment: {result:?}"))
    })
    .await;
    second.node.shutdown().await;
    let third = SingleNode::restart(third).await;
    assert_eq!(run.await.err(), Some(Interruption::Restored));

    let report = reentry::reenter(&client, rows, None, false).await.expect("an answer");
    assert_eq!(report.differences, []);
    assert_eq!(third.national().relation(&relation).await.expect("the relation").value.used, "230.00");
    third.node.shutdown().await;
}
