//! `gongji reenter`, with a case for each fault that it has had. Each case has a patient with a quota of 300.00.

use crate::family::{DAUGHTER, HOSPITAL, ZHENGZHOU, populate, today, yuan};
use crate::program::{start_single_node, text};
use crate::restore::{save, start};
use crate::single_node::{NODE, SingleNode};
use client::v1::{CancellationStep, Settle, TrackCancellation};
use client::{Caller, Insurance, Kinship};
use gateway::{IdentityDocument, OddNumbers, PersonKey};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const KEY: &str = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
const HEADINGS: &str = "fixmedins_code,setl_id,init_setl_id,vali_flag,medins_setl_id,psn_no,psn_cert_type,certno,\
    acct_mulaid_pay,insutype,clr_type,clr_optins,setl_time,family_aid_pay";
const CHINESE: &str = "定点医药机构编号,结算ID,原结算ID,有效标志,医药机构结算ID,人员编号,人员证件类型,证件号码,\
    个人账户共济支付金额（元）,险种类型,清算类别,清算经办机构,结算时间,家庭共济支付金额";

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
        entered("a cancellation with the platform's aid in it", Paid, &["X -260 of=A family=unknown"], 0, 1),
        entered("a number like an identity number", Nothing, &["410100202701020001 30"], 30, 1),
        listed("aid that may be the platform's", Nothing, &["A 100 family=unknown"], "family_aid"),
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
        Case {
            listed: Some("other_number"),
            ..entered("two lost rows with one message", Nothing, &["A 50", "B 60 message=A"], 50, 1)
        },
        listed("a lost quota of a cancelled bill", Nothing, &["A 301", "X -301 of=A"], "REASON_NOT_COVERED"),
        listed("a cancellation that was paid out in cash", Nothing, &["A 50", "X 0 of=A"], "rows_differ"),
        entered("the same, but reversed", Nothing, &["A 50", "X 0 of=A valid=0"], 50, 1),
        listed("a lost quota", Nothing, &["A 301"], "REASON_NOT_COVERED"),
        listed("a lost binding", Nothing, &["A 50 card=other"], "REASON_PERSON_UNKNOWN"),
    ]
};

/// Gives a case its patient, and what the backup has. Returns the relation.
async fn prepare(one: &SingleNode, number: usize, kept: Kept) -> String {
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
    if matches!(kept, Kept::Nothing | Kept::Void) {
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
    let mut lines = vec![[HEADINGS, CHINESE][number % 2].to_owned()];
    for row in rows {
        let words: Vec<&str> = row.split(' ').collect();
        let value =
            |name: &str, usual| words.iter().find_map(|word| word.strip_prefix(name)).unwrap_or(usual);
        let ids = format!(
            "{},{},{},M{}",
            id(words[0]),
            id(value("of=", "")),
            value("valid=", "1"),
            id(value("message=", words[0]))
        );
        let patient = format!("N{number},01,TEST-ID-{number}{}", value("card=", ""));
        let rest = format!("390,11,{ZHENGZHOU},{} 23:59:59,{}", value("day=", today), value("family=", "0"));
        lines.push(format!("{HOSPITAL},{ids},{patient},{},{rest}", words[1]));
    }
    if rows[0].contains("family=unknown") {
        lines.iter_mut().for_each(|line| line.truncate(line.rfind(',').expect("a last column")));
    }
    std::fs::write(file, lines.join("\r\n") + "\r\n").expect("written");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_proved_lost_is_entered_once_and_the_rest_is_listed() {
    let (dir, old) = start_single_node().await;
    populate(&old, yuan("90000.00")).await;
    let mut relations = Vec::new();
    for (number, case) in CASES.iter().enumerate() {
        relations.push(prepare(&old, number, case.kept).await);
    }
    let backup = save(&old, dir.path()).await;
    old.node.shutdown().await;
    let new = start(dir.path(), NODE + 1, &["restore", "--from", text(&backup)]).await;
    let [key, file] = ["person.key", "tills.csv"].map(|name| dir.path().join(name));
    std::fs::write(&key, KEY)
        .and_then(|()| std::fs::set_permissions(&key, PermissionsExt::from_mode(0o600)))
        .expect("written");
    let reenter = async |flags: &[&str]| {
        new.gongji([&["reenter", text(&file), "--person-key", text(&key)], flags].concat()).await
    };

    for (number, (case, relation)) in CASES.iter().zip(&relations).enumerate() {
        eprintln!("{}", case.name);
        if case.kept == Kept::Void {
            write_rows(&file, number, &["A 200 valid=0"], &today(&new));
            reenter(&[]).await.done("rows entered again: 0");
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
            let quota = new.national().relation(relation).await.expect("the relation").value;
            assert_eq!(quota.used, format!("{}.00", case.charged));
        }
        if case.listed == Some("family_aid") {
            reenter(&["--no-family-aid"]).await.done("rows entered again: 1");
        }
    }

    // A refusal of the request's time must not send anybody to the patient.
    let last = CASES.len() - 1;
    write_rows(&file, last, &["Z 50"], &today(&new));
    new.later(std::time::Duration::from_secs(3 * 86_400));
    reenter(&[]).await.failed(3, "clock differs");
    new.node.shutdown().await;
}
