//! All nodes are lost, and the backup lacks the last work of the counters and the tills. The provinces do
//! what `docs/province/catch-up.md` says, while the tills go on. No settings file changes.

pub mod desks;

use crate::applications::read_answers;
use crate::country::{Country, RECOVERY_TIME};
use crate::deployment::ledger::Role;
use crate::deployment::processes::Processes;
use crate::deployment::programs::Invocation;
use crate::expected::relation::total;
use crate::judge;
use crate::money::{items, sum, text, yuan};
use crate::parties::bill::Bill;
use crate::parties::platform::patient;
use crate::parties::rows::AidRow;
use crate::parties::rows::Row;
use crate::steps::founding::OUTSIDE;
use crate::steps::{STEPS, quotas, till};
use crate::story::Subject;
use rand::seq::IndexedRandom;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;
use tests::program;

pub const REENTERED: &str = "a row that a restore has lost is entered again";
pub const LISTED: &str = "a payment whose quota a restore has lost is listed";
pub const RESENT: &str = "a bill that a restore has lost is sent again";
const LOST_STEPS: usize = 14;
const PATIENTS_MEANWHILE: usize = 4;
const HEADINGS: &str = "fixmedins_code,setl_id,init_setl_id,vali_flag,medins_setl_id,psn_no,psn_cert_type,certno,\
    acct_mulaid_pay,insutype,clr_type,clr_optins,setl_time,family_aid_pay,exported_at\n";

pub async fn lose_and_restore(country: &mut Country, processes: &mut Processes) {
    let senders = judge::compare_senders(country).await;
    processes.save_backup(&country.ledger).await;
    let kept_items = country.sent_items.len();
    desks::work(country).await;
    let rows = aided_rows(country);
    let (people, relations, mut bills) =
        (country.people.clone(), country.relations.clone(), country.bills.clone());
    let revisions = country.integrated().bills.clone();
    work(country).await;
    judge::compare_books(country).await;

    country.ledger.addresses = vec![processes.restore_from_backup(&country.ledger).await];
    country.restored_on = Some(country.clock.today());
    country.tell("all nodes are lost, and the backup is restored".into());
    judge::compare_restored_senders(country, &senders).await;
    let unpaid = |bill: &Bill| Bill::new(bill.number.clone(), bill.patient, bill.hospital, bill.province);
    bills.extend(country.bills[bills.len()..].iter().map(unpaid));
    (country.people, country.relations, country.bills) = (people, relations, bills);

    processes.start_daemons().await;
    desks::wait_for_repetition(country, kept_items).await;
    for (province, _) in OUTSIDE {
        if country.province(province).calls_ledger() {
            resend(country, province, &revisions).await;
        } else {
            reenter(country, province, &rows).await;
        }
    }
    judge::compare_books(country).await;
    let (with_gateway, _) =
        OUTSIDE.into_iter().find(|(code, _)| !country.province(code).calls_ledger()).expect("one");
    let early = catch_up(country, with_gateway).finish(&country.clock).await;
    assert!(
        early.code == Some(8) && early.stdout.contains("[ ] bills"),
        "before the hospitals' sums: {early:?}"
    );

    judge::compare_days(country, country.clock.today()).await;
    for province in catching_up(country).await {
        catch_up(country, &province).run(&country.clock).await;
    }
    country.ensure(catching_up(country).await.is_empty(), "a province is still catching up");
}

/// The one command of a province. Without a gateway, it gives its word for the bills.
fn catch_up(country: &Country, code: &str) -> Invocation {
    let province = country.province(code);
    let holder = if province.systems.is_some() { "bridge" } else { "province" };
    let certs = country.ledger.certificates.folder_of(&format!("{holder}/{code}"));
    let bridge = country.folder.join(format!("province-{code}/bridge.toml"));
    let has_gateway = province.systems.is_some() && !province.calls_ledger();
    Invocation::new(program::gongji(), &[&"catch-up", &"--certs", &certs, &"--bridge", &bridge])
        .and(&["--addr", &country.ledger.addresses[0]])
        .and(if has_gateway { &[] } else { &["--done", "bills"] })
}

async fn catching_up(country: &Country) -> Vec<String> {
    let found = country.read(&Role::Nation, "/v2/restore").await;
    items(&found["restore"]["catching_up"]).iter().map(|province| text(province).to_owned()).collect()
}

/// The tills of a province go on before it has entered anything again. New bills are settled, and may take
/// the quota of lost ones. Patients come back with the lost bills.
async fn work_while_catching_up(country: &mut Country, province: &str, new: &[Row]) {
    let is_open = catching_up(country).await.iter().any(|open| open == province);
    country.ensure(is_open, "the province must be catching up");
    // A gateway may still wait for a lost node.
    country.disturbed_until = Some(Instant::now() + RECOVERY_TIME);
    let hospital = country.hospitals.iter().position(|hospital| hospital.area.starts_with(province));
    for _ in 0..PATIENTS_MEANWHILE {
        country.story.begin_step();
        let Some((patient, _)) = country.pick_patient() else { continue };
        let settled = till::settle_at(country, patient, hospital.expect("a hospital"), &[]).await;
        country.ensure(settled.is_some(), "a restore must stop no bill");
    }
    for settlement in new.iter().filter(|row| is_standing(new, row)) {
        till::cancel_lost(country, settlement).await;
    }
}

/// True for a settlement that none of these rows cancels.
fn is_standing(rows: &[Row], row: &Row) -> bool {
    row.cancels.is_none() && rows.iter().filter(|other| other.bill() == row.bill()).count() == 1
}

/// The work that is lost: a quota that the app does not grant again, and that of the tills.
async fn work(country: &mut Country) {
    let relations = country.relations.iter().enumerate();
    let relations = relations.filter(|(_, relation)| relation.is_active && country.is_inside(relation.donor));
    if let Some((index, patient)) = relations
        .map(|(index, relation)| (index, relation.beneficiary))
        .min_by_key(|(_, patient)| total(&country.due_legs(*patient, 100_000)))
    {
        country.is_app_used = Some(true);
        quotas::raise(country, index).await;
        country.is_app_used = None;
        for _ in 0..4 {
            till::settle_for(country, patient).await;
        }
    }
    let steps: Vec<_> = STEPS
        .iter()
        .filter(|step| step.name.starts_with("till::") || step.name == "revisions::refund_in_part")
        .collect();
    for _ in 0..LOST_STEPS {
        country.story.begin_step();
        let step = steps.choose_weighted(&mut country.rng, |step| step.weight).expect("a step");
        (step.take)(country).await;
    }

    // The oldest cancellation that can still be reversed moves to this day.
    read_answers(country).await;
    let mut cancellations = aided_rows(country).into_iter().filter(|row| row.cancels.is_some());
    if let Some(row) =
        cancellations.find(|row| !country.bill_mut(row.bill()).is_recovered && country.can_undo(row.bill()))
    {
        country.story.begin_step();
        till::cancel_anew(country, &row).await;
    }
}

/// The rows of all tills, in the order in which they were made.
fn aided_rows(country: &Country) -> Vec<Row> {
    let mut rows: Vec<Row> = country
        .hospitals
        .iter()
        .flat_map(|hospital| &hospital.rows)
        .filter(|row| row.aid != 0)
        .cloned()
        .collect();
    rows.sort_by(|left, right| left.setl_id.cmp(&right.setl_id));
    rows
}

/// The platform that calls the ledger sends the bills again that it has changed since the backup, those that
/// free quota first.
async fn resend(country: &mut Country, province: &str, before: &BTreeMap<String, AidRow>) {
    let mut changed = Vec::from_iter(country.integrated().bills.clone());
    changed.retain(|(number, row)| before.get(number).is_none_or(|old| old.revision != row.revision));
    changed.sort_by_cached_key(|(number, row)| row.aid > country.bill_mut(number).aid);
    for (number, row) in changed {
        let bill = country.bill_mut(&number).clone();
        country.story.subject = country.subject_of(&bill);
        let is_open =
            country.hospitals.iter().any(|hospital| row.issuer == Role::Platform(hospital.code().into()));
        let is_covered = is_open && total(&country.due_legs(bill.patient, row.aid)) == row.aid;
        let must_stand = row.aid <= bill.aid || is_covered || till::is_undoable(country, &number, row.aid);
        if !country.resend(&number).await {
            country.ensure(!must_stand, &format!("{number} must get its aid again"));
            collect_cash(country, province, &number);
            country.change_aid(&number, 0).await.expect("a bill can always become cash");
        } else if row.aid > bill.aid {
            till::note_raise(country, &number, row.aid);
            country.story.counts.add(RESENT);
        } else {
            country.note_aid(&number, row.aid);
        }
    }
}

/// True if the ledger pays a bill. The grants do not say whether a refund can be undone after its quota was
/// reduced.
async fn is_paid(country: &Country, row: &Row) -> bool {
    let path = format!("/v1/institutions/{}/payments/{}", row.code, row.bill());
    let found = country.read(&Role::Nation, &path).await;
    items(&found["payments"]).iter().any(|payment| sum(&payment["legs"], "refunded") == 0)
}

/// Notes the time of the refund of a cancellation that replaces a reversed one. It is that of the old refund,
/// if the quota cannot give the money again.
async fn note_refund_time(country: &mut Country, row: &Row) {
    let path = format!("/v1/institutions/{}/payments/{}", row.code, row.bill());
    let found = country.read(&Role::Nation, &path).await;
    let at = text(&items(&found["payments"][0]["refunds"]).last().expect("a refund")["at"]).to_owned();
    country.tell(format!("the refund of {} is of {at}", row.bill()));
    let hospital = country.bill_mut(row.bill()).hospital.expect("a hospital");
    country.hospitals[hospital].earlier_refunds.insert(row.setl_id.clone(), at);
}

/// A province enters the rows that its tills have made or reversed since the backup, which had the rows
/// `before`.
async fn reenter(country: &mut Country, province: &str, before: &[Row]) {
    let after = aided_rows(country);
    let only_in = |rows: &[Row], others: &[Row]| -> Vec<Row> {
        rows.iter()
            .filter(|row| row.code[1..].starts_with(province) && !others.contains(row))
            .cloned()
            .collect()
    };
    let new = only_in(&after, before);
    let void = only_in(before, &after);
    work_while_catching_up(country, province, &new).await;
    // A file begins before the loss, and so has rows that the ledger has kept.
    let last_day = before.iter().map(|row| &row.setl_time[..10]).max().unwrap_or_default();
    let mut exported = only_in(before, &void);
    exported.retain(|row| row.setl_time.starts_with(last_day));
    exported.extend(new.iter().cloned());
    exported.extend(only_in(&aided_rows(country), &after));
    let command = command(country, province, &exported, &void);
    let (entered, listed) = run(country, &command).await;
    country.story.subject = Subject::default();
    country.tell(format!("{province} enters {entered} rows again, and lists {listed:?}"));
    (0..entered).for_each(|_| country.story.counts.add(REENTERED));
    country.ensure(run(country, &command).await == (0, listed.clone()), "a second run has another result");

    let stands = |bill: &str| after.iter().filter(|row| row.bill() == bill).count() == 1;
    let mut unpaid = BTreeSet::new();
    void.iter().filter(|row| row.cancels.is_none()).for_each(|row| country.note_aid(row.bill(), 0));
    let mut uncovered = note_rows(country, new.iter().collect()).await;
    for row in void.iter().filter(|row| row.cancels.is_some() && stands(row.bill())) {
        if country.can_undo(row.bill()) || is_paid(country, row).await {
            country.note_aid(row.bill(), -row.aid);
        } else {
            unpaid.insert(row.bill().to_owned());
        }
    }
    // Each round may use the quota that the cancellations of the last one have freed.
    for _ in 0..uncovered.len() {
        uncovered = note_rows(country, uncovered).await;
    }
    unpaid.extend(uncovered.iter().map(|row| row.bill().to_owned()));
    country.ensure(listed == unpaid, &format!("the list must have the bills {unpaid:?}"));
    listed.iter().for_each(|_| country.story.counts.add(LISTED));

    for settlement in new.iter().filter(|row| unpaid.contains(row.bill()) && is_standing(&new, row)) {
        till::cancel_lost(country, settlement).await;
    }
    for bill in &unpaid {
        let is_refunded = void.iter().any(|row| row.cancels.is_some() && row.bill() == bill);
        match after.iter().find(|row| is_refunded && row.bill() == bill) {
            Some(settlement) => till::cancel_refunded(country, settlement).await,
            None => collect_cash(country, province, bill),
        }
    }
    // A bill that has become cash is void in the next file, which ends its hold.
    let in_cash: Vec<Row> = new.iter().filter(|row| unpaid.contains(row.bill())).cloned().collect();
    if !in_cash.is_empty() {
        let (_, listed) = run(country, &self::command(country, province, &[], &in_cash)).await;
        country.ensure(listed.is_empty(), "a bill that is cash is still listed");
    }
    read_answers(country).await;
}

/// Notes settlements and cancellations in their order. Returns the rows of the bills that the quotas do not
/// cover.
async fn note_rows<'a>(country: &mut Country, mut rows: Vec<&'a Row>) -> Vec<&'a Row> {
    let mut uncovered = BTreeSet::new();
    for row in &rows {
        if row.cancels.is_some() {
            // The refund of a cancellation that this one has replaced is undone first.
            if !country.bill_mut(row.bill()).last_refund.is_empty() {
                if !country.can_undo(row.bill()) {
                    note_refund_time(country, row).await;
                }
                country.note_aid(row.bill(), -row.aid);
            }
            country.note_aid(row.bill(), 0);
            continue;
        }
        let legs = country.due_legs(patient(&row.psn_no), row.aid);
        if total(&legs) == row.aid {
            country.note_payment(row.bill(), legs);
        } else {
            uncovered.insert(row.bill());
        }
    }
    rows.retain(|row| uncovered.contains(row.bill()));
    rows
}

/// The patient pays what no relative does, and the till and the platform book it as cash.
fn collect_cash(country: &mut Country, province: &str, bill: &str) {
    country.change_both_rows(province, bill, |row| *row = row.without_aid());
}

fn command(country: &Country, province: &str, new: &[Row], void: &[Row]) -> Invocation {
    let mut table = HEADINGS.to_owned();
    let all = country
        .hospitals
        .iter()
        .filter(|hospital| hospital.area.starts_with(province))
        .flat_map(|hospital| &hospital.rows);
    let of_families = all.filter(|row| row.aid == 0 && row.family_aid != 0);
    for (row, flag) in
        new.iter().chain(of_families).map(|row| (row, 1)).chain(void.iter().map(|row| (row, 0)))
    {
        let Row { code, setl_id, msgid, psn_no, insutype, clr_type, setl_time, .. } = row;
        let original = row.cancels.as_deref().unwrap_or_default();
        let number = &country.people[patient(psn_no)].number;
        table += &format!(
            "{code},{setl_id},{original},{flag},{msgid},{psn_no},01,{number},{},",
            yuan(row.aid + row.family_aid)
        );
        table += &format!("{insutype},{clr_type},{},{setl_time},{}", &code[1..7], yuan(row.family_aid));
        table += &format!(",{}\n", country.clock.date_time());
    }
    // Each hospital has a row, also one without aid.
    for hospital in country.hospitals.iter().filter(|hospital| hospital.area.starts_with(province)) {
        table += &format!("{},,,,,,,,0,,,,,0,{}\n", hospital.code(), country.clock.date_time());
    }
    let folder = country.folder.join(format!("province-{province}"));
    let file = folder.join("tills.csv");
    std::fs::write(&file, table).expect("written");
    let certs = country.ledger.certificates.folder_of(&format!("gateway/{province}"));
    Invocation::new(
        program::gongji(),
        &[&"reenter", &file, &"--certs", &certs, &"--person-key", &folder.join("person.key")],
    )
    .and(&["-o", "json", "--addr", &country.ledger.addresses[0]])
}

/// Returns the number of the entered rows, and the listed bills.
async fn run(country: &Country, command: &Invocation) -> (usize, BTreeSet<String>) {
    let output = command.finish(&country.clock).await;
    let report: Value = serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    let listed: BTreeSet<String> =
        items(&report["differences"]).iter().map(|row| text(&row["setl_id"]).to_owned()).collect();
    assert_eq!(output.code, Some(if listed.is_empty() { 0 } else { 8 }), "{output:?}");
    (text(&report["entered"]).parse().expect("a number"), listed)
}
