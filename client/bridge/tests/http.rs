//! A book by HTTP, from the take-over to the way back. `http_chaos` has the same with databases and random
//! faults.

use crate::memory_book::MemoryProvince;
use crate::nation::{Nation, refund};
use crate::{run, until};
use axum::http::StatusCode;
use bridge::call::Action;
use bridge::http::book::Answer;
use bridge::http::version::Version;
use bridge::settings::Settings;
use client::Caller;
use client::v1::cluster_client::ClusterClient;
use client::v1::transaction::Call;
use client::v1::{ApplicationState, DeclineReason, Insurance, ReplaceId, TerminateInsurance, Termination};
use client::v1::{ExportTable, StatusRequest};
use std::fs;
use std::time::{Duration, SystemTime};
use workload::Family;

/// What the ledger holds of each donor at the changeover, and the part of it that is quota.
const HELD: u64 = 50_000;
const QUOTA: u64 = 40_000;
/// The money in each account of the book, beside that.
const OWN: i64 = 50_000;

/// A province with donors whose accounts have just gone outside.
pub async fn gone_outside(seed: u64, donors: usize) -> (Nation, MemoryProvince, Vec<Family>) {
    let nation = Nation::start(1).await;
    let province = MemoryProvince::start(&nation, Duration::ZERO).await;
    let mut families = nation.families(seed, 2 * donors, HELD, QUOTA).await;
    families.retain(|family| family.donor_area.starts_with("32"));
    for family in &families {
        province.book.lock().open(&family.donor, OWN);
    }
    nation.everybody.set_account_keeping("32", true, 600).await;
    (nation, province, families)
}

/// The same after the take-over. Each donor has 1000.00, of which 400.00 are frozen.
pub async fn taken_over(seed: u64, donors: usize) -> (Nation, MemoryProvince, Vec<Family>) {
    let (nation, province, families) = gone_outside(seed, donors).await;
    province.expect(&["take-over", "--adjust-balances"], 0, "taken over").await;
    (nation, province, families)
}

#[test]
fn a_take_over_changes_no_balance_unasked_and_a_hand_back_leaves_nothing_frozen() {
    run(async |seed| {
        let (nation, province, families) = gone_outside(seed, 2).await;
        let everybody = &nation.everybody;
        let [moved, mirrored] = &families[..] else { panic!("two donors") };
        everybody.pay(mirrored, 3_000).await;
        province.expect(&["run"], 9, "gongji-bridge take-over").await;
        province.expect(&["take-over"], 8, "it would add 970.00 yuan, and take 0.00 yuan").await;
        province.expect(&["run"], 9, "gongji-bridge take-over").await;
        assert!(province.book.lock().journal.is_empty());

        // This account has had the ledger's money all along.
        province.book.lock().open(&mirrored.donor, 100_000);
        province.book.lock().account(&mirrored.donor).spent = -HELD.cast_signed();
        province.expect(&["take-over"], 8, "it would add 500.00 yuan, and take 30.00 yuan").await;
        province.expect(&["take-over", "--adjust-balances"], 0, "770.00 yuan are frozen").await;
        province.await_balance(&moved.donor, 100_000, 40_000).await;
        province.await_balance(&mirrored.donor, 97_000, 37_000).await;
        province.expect(&["take-over"], 0, "770.00 yuan are frozen").await;

        everybody.apply(moved, 1_000).await;
        everybody.set_account_keeping("32", false, 600).await;
        province.expect(&["hand-back"], 0, "handed back").await;
        province.await_balance(&moved.donor, 60_000, 0).await;
        province.await_balance(&mirrored.donor, 60_000, 0).await;
        province.expect(&["compare"], 0, "the books agree").await;
    });
}

#[test]
fn each_posting_has_its_call_and_a_lost_or_damaged_store_costs_nothing() {
    run(async |seed| {
        let (nation, province, families) = taken_over(seed, 1).await;
        let everybody = &nation.everybody;
        let family = &families[0];
        let donor = &family.donor;
        province.book.lock().journal.clear();

        // The bridge reads these from the feed all at once.
        let paid = everybody.pay(family, 30_000).await;
        everybody.done(refund(family, &paid, 5_000)).await;
        let funded = everybody.apply(family, 10_000).await;
        let declined = everybody.apply(family, 90_000).await;
        let bridge = province.run().await;
        assert_eq!(everybody.await_application(&funded).await.state(), ApplicationState::Funded);
        assert_eq!(everybody.await_application(&declined).await.reason(), DeclineReason::BalanceExceeded);
        everybody.done(workload::reduce_quota(donor, &family.relation, 1_000)).await;
        province.await_balance(donor, 75_000, 24_000).await;
        let journal = province.book.lock().journal.clone();
        let calls = journal
            .iter()
            .map(|booked| (booked.call.action, booked.call.amount, &booked.call.reference[..9]));
        let wanted = [
            (Action::Spend, 30_000, "gongji:P:"),
            (Action::GiveBack, 5_000, "gongji:P:"),
            (Action::Freeze, 10_000, "gongji:A:"),
            (Action::Unfreeze, 1_000, "gongji:P:"),
        ];
        assert_eq!(Vec::from_iter(calls), wanted);
        province.expect(&["run"], 9, "another bridge uses the store").await;
        drop(bridge);

        // The book still knows the donor by the former id only.
        let new_id = workload::person(&mut tests::harness::rng(seed, 1));
        let replace = ReplaceId { person: donor.clone(), new_id, file: "SZ-1".into() };
        everybody.done((Caller::province("32"), Call::ReplaceId(replace))).await;
        everybody.pay(family, 1_000).await;
        fs::remove_dir_all(&province.store).expect("removed");
        province.expect(&["compare"], 8, ",SPENT_DIFFERS,240.00,230.00,-250.00,-240.00").await;
        let bridge = province.run().await;
        province.await_balance(donor, 74_000, 23_000).await;
        drop(bridge);

        everybody.pay(family, 1_000).await;
        let file = province.store.join("store.redb");
        let mut bytes = fs::read(&file).expect("the store");
        bytes.iter_mut().skip(4_096).step_by(61).for_each(|byte| *byte ^= 1);
        fs::write(&file, bytes).expect("written");
        let bridge = province.run().await;
        province.await_balance(donor, 73_000, 22_000).await;
        province.expect(&["compare"], 0, "the books agree").await;
        let log = bridge.server.stderr();
        assert!(log.contains("the store cannot be read") && !log.contains(donor), "{log}");
    });
}

#[test]
#[ignore = "needs root"]
fn root_leaves_no_store_that_the_service_cannot_open() {
    run(async |seed| {
        let (_nation, province, _) = gone_outside(seed, 1).await;
        fs::create_dir(&province.store).expect("a folder");
        std::os::unix::fs::chown(&province.store, Some(65_534), None).expect("root gives the folder away");
        for command in [&["take-over", "--adjust-balances"][..], &["run"]] {
            province.expect(command, 7, "sudo -u").await;
        }
        assert_eq!(fs::read_dir(&province.store).expect("the folder").count(), 0);
        assert!(province.book.lock().journal.is_empty());
    });
}

#[test]
fn compare_names_an_account_that_was_booked_from_higher_indexes() {
    run(async |seed| {
        let (_nation, province, families) = taken_over(seed, 1).await;
        province.expect(&["compare"], 0, "the books agree").await;
        {
            let book = &mut *province.book.lock();
            let account = book.account(&families[0].donor);
            let mut version = Version::parse(&account.version).expect("the take-over has left a version");
            version.position.index += 1_000_000;
            account.version = version.to_string();
        }
        // Its figures agree, but no later payment would be booked.
        province.expect(&["compare"], 8, ",AHEAD_OF_LEDGER,400.00,400.00,").await;
    });
}

#[test]
fn the_ledger_learns_how_each_comparison_has_ended() {
    run(async |seed| {
        let (nation, province, families) = taken_over(seed, 1).await;
        let mut cluster = ClusterClient::new(nation.everybody.client.operating().channel());
        let mut has_failed = async || {
            let status = cluster.status(StatusRequest::default()).await.expect("a status").into_inner();
            let book = status.exports.into_iter().find(|export| export.table() == ExportTable::Book);
            book.expect("a report").failed_at.is_some()
        };
        province.expect(&["compare"], 0, "the books agree").await;
        assert!(!has_failed().await);
        nation.everybody.pay(&families[0], 100).await;
        province.expect(&["compare"], 8, "SPENT_DIFFERS").await;
        assert!(has_failed().await);
        let _bridge = province.run().await;
        province.await_balance(&families[0].donor, 99_900, 39_900).await;
        province.expect(&["compare"], 0, "the books agree").await;
        assert!(!has_failed().await);
    });
}

#[test]
fn a_new_store_unfreezes_the_quota_of_a_donor_who_has_left_with_nothing_spent() {
    run(async |seed| {
        let (nation, province, families) = taken_over(seed, 1).await;
        let everybody = &nation.everybody;
        let family = &families[0];
        let donor = &family.donor;
        // She spends exactly what the ledger has held at the changeover.
        let bridge = province.run().await;
        everybody.await_application(&everybody.apply(family, 20_000).await).await;
        everybody.pay(family, HELD).await;
        province.await_balance(donor, OWN, 10_000).await;
        assert_eq!(province.book.lock().account(donor).spent, 0);
        drop(bridge);

        let terminate = TerminateInsurance { person: donor.clone(), reason: Termination::Other.into() };
        everybody.done((Caller::province("32"), Call::TerminateInsurance(terminate))).await;
        let mut requests = workload::enrol(donor, Insurance::Employee, "410100", 0, SystemTime::now());
        everybody.done(requests.remove(0)).await;
        fs::remove_dir_all(&province.store).expect("removed");
        let _bridge = province.run().await;
        province.await_balance(donor, OWN, 0).await;
    });
}

#[test]
fn a_new_account_pays_for_the_past_only_after_the_sum_was_shown() {
    run(async |seed| {
        let (nation, province, families) = taken_over(seed, 3).await;
        let everybody = &nation.everybody;
        let [returned, restored, _] = &families[..] else { panic!("three donors") };
        let bridge = province.run().await;
        for family in [returned, restored] {
            everybody.await_application(&everybody.apply(family, 40_000).await).await;
            everybody.pay(family, HELD + 30_000).await;
            province.await_balance(&family.donor, 20_000, 0).await;
        }
        drop(bridge);

        // To the bridge, a second account looks like one whose calls a restore has lost.
        province.book.lock().open(&returned.donor, 70_000);
        province.book.lock().open(&restored.donor, OWN);
        fs::remove_dir_all(&province.store).expect("removed");
        let bridge = province.run().await;
        until("both to wait", async || bridge.metric("refused_accounts").await == 2.0).await;
        province.expect(&["compare"], 8, ",NEW_ACCOUNT,0.00,0.00,0.00,300.00").await;
        drop(bridge);
        province.expect(&["take-over", "--adjust-balances"], 8, "take 600.00 yuan").await;
        province.book.lock().account(&returned.donor).spent = 30_000;
        province.expect(&["take-over"], 8, "take 300.00 yuan").await;
        province.expect(&["take-over", "--adjust-balances"], 0, "taken over").await;
        province.await_balance(&restored.donor, 20_000, 0).await;

        // The consent does not hold for the next account.
        province.book.lock().open(&restored.donor, OWN);
        province.expect(&["take-over", "--adjust-balances"], 8, "take 300.00 yuan").await;
        // Nor does a sum count as seen once the service has run.
        drop(province.run().await);
        province.expect(&["take-over", "--adjust-balances"], 8, "take 300.00 yuan").await;
        let _bridge = province.run().await;
        everybody.apply(returned, 10_000).await;
        province.await_balance(&returned.donor, 70_000, 10_000).await;
        province.await_balance(&restored.donor, OWN, 0).await;
    });
}

#[test]
fn the_book_learns_the_area_of_an_application_from_the_list_and_from_the_feed() {
    run(async |seed| {
        let (nation, province, families) = taken_over(seed, 1).await;
        let everybody = &nation.everybody;
        province.book.lock().area = Some("329900".into());
        let listed = everybody.apply(&families[0], 100).await;
        fs::remove_dir_all(&province.store).expect("removed");
        let _bridge = province.run().await;
        assert_eq!(everybody.await_application(&listed).await.reason(), DeclineReason::Other);
        let apply = async || everybody.await_application(&everybody.apply(&families[0], 100).await).await;
        assert_eq!(apply().await.reason(), DeclineReason::Other);
        province.book.lock().area = Some(families[0].donor_area.into());
        assert_eq!(apply().await.state(), ApplicationState::Funded);
    });
}

#[test]
fn an_account_that_was_not_read_is_no_difference() {
    run(async |seed| {
        let (_nation, province, families) = taken_over(seed, 3).await;
        let turn_away = |donor: usize, status, calls| {
            province.book.lock().turned_away.insert(families[donor].donor.clone(), (status, calls));
        };
        turn_away(0, StatusCode::TOO_MANY_REQUESTS, 20);
        turn_away(1, StatusCode::SERVICE_UNAVAILABLE, 2);
        turn_away(2, StatusCode::SERVICE_UNAVAILABLE, 5);
        province.expect(&["compare"], 0, "the books agree").await;
        turn_away(2, StatusCode::SERVICE_UNAVAILABLE, usize::MAX);
        province.expect(&["compare"], 10, "has not answered for 1 of 3 accounts").await;
    });
}

#[test]
fn amounts_may_be_texts_and_a_wrapped_answer_is_named() {
    let answer = Answer::parse(br#"{"result":"OK","account":{"balance":"100","frozen":"0","spent":"-5"}}"#);
    assert_eq!(answer.expect("an answer").account.map(|account| account.spent), Some(-5));
    Answer::parse(br#"{"result":"OK","account":{"balance":"1.00","frozen":0,"spent":0}}"#).expect_err("yuan");
    let error = Answer::parse(br#"{"code":0,"data":{"result":"OK"},"110105":1}"#).expect_err("a wrapper");
    assert!(error.to_string().ends_with(": code, data"), "{error}");
}

#[test]
fn a_node_that_has_no_ledger_yet_is_not_taken_for_another_ledger() {
    run(async |seed| {
        let (mut nation, province, families) = taken_over(seed, 1).await;
        let first = format!("nodes = [{:?}, ", nation.start_node_without_ledger().await);
        let settings = fs::read_to_string(&province.config).expect("the settings");
        fs::write(&province.config, settings.replace("nodes = [", &first)).expect("written");
        let _bridge = province.run().await;
        nation.everybody.pay(&families[0], 10_000).await;
        province.await_balance(&families[0].donor, 90_000, 30_000).await;
    });
}

#[test]
fn a_quota_that_a_restored_book_cannot_cover_stops_paying_until_it_can() {
    run(async |seed| {
        let (nation, province, families) = taken_over(seed, 2).await;
        let everybody = &nation.everybody;
        let [poor, other] = &families[..] else { panic!("two donors") };
        let copy = province.book.lock().clone();
        let bridge = province.run().await;
        everybody.apply(poor, 20_000).await;
        everybody.pay(other, 10_000).await;
        province.await_balance(&poor.donor, 100_000, 60_000).await;
        province.await_balance(&other.donor, 90_000, 30_000).await;
        until("the funding", async || bridge.metric("applications_total{end=\"funded\"}").await == 1.0).await;

        let mut restored = copy;
        assert!(restored.pay(&poor.donor, 60_000));
        *province.book.lock() = restored;
        province.await_balance(&other.donor, 90_000, 30_000).await;
        until("the mark", async || bridge.metric("uncovered_accounts").await == 1.0).await;
        assert!(bridge.get("/readyz").await.contains("does not cover the quotas of 1 accounts"));
        let settle = workload::settle(&poor.beneficiary, &workload::hospital(poor.area), 100);
        let paid = everybody.ask(settle).await;
        assert!(
            paid.is_err()
                || paid.as_ref().is_ok_and(|paid| paid.settled().expect("a payment").legs.is_empty())
        );
        let declined = everybody.await_application(&everybody.apply(poor, 100).await).await;
        assert_eq!(declined.reason(), DeclineReason::AccountBlocked);

        province.book.lock().account(&poor.donor).balance += 5_000;
        province.await_balance(&poor.donor, 45_000, 45_000).await;
        province.book.lock().account(&poor.donor).balance += 15_000;
        until("the end of the mark", async || bridge.metric("uncovered_accounts").await == 0.0).await;
        everybody.pay(poor, 100).await;
        province.await_balance(&poor.donor, 59_900, 59_900).await;
    });
}

#[test]
fn accounts_that_hang_delay_nobody_else_and_a_province_can_leave() {
    run(async |seed| {
        let (nation, province, families) = taken_over(seed, 12).await;
        let everybody = &nation.everybody;
        let (free, locked) = families.split_first().expect("donors");
        province.set("connections = 8\ntimeout = '1s'");
        province.book.lock().locked.extend(locked.iter().map(|family| family.donor.clone()));
        let bridge = province.run().await;
        for family in locked {
            everybody.pay(family, 1_000).await;
        }
        let waiting = everybody.apply(&locked[0], 500).await;
        until("all of them to wait", async || bridge.metric("waiting_accounts").await == 11.0).await;
        let application = everybody.apply(free, 500).await;
        assert_eq!(everybody.await_application(&application).await.state(), ApplicationState::Funded);
        assert!(bridge.get("/readyz").await.contains(" 200 "));

        province.book.lock().locked.clear();
        assert_eq!(everybody.await_application(&waiting).await.state(), ApplicationState::Funded);
        province.book.lock().is_down = true;
        until("the health check to fail", async || {
            bridge.get("/readyz").await.contains("the book does not answer")
        })
        .await;
        province.book.lock().is_down = false;

        province.expect(&["leave", "--end-relations"], 2, "book.leaving").await;
        drop(bridge);
        province.set("leaving = true");
        let _bridge = province.run().await;
        let application = everybody.apply(free, 500).await;
        assert_eq!(everybody.await_application(&application).await.state(), ApplicationState::Declined);
        province.expect(&["leave", "--end-relations"], 0, "12 relations have ended").await;
        province.await_balance(&free.donor, 100_000, 0).await;
        province.await_balance(&locked[0].donor, 99_000, 0).await;
    });
}

#[test]
fn mistakes_in_the_settings_of_a_book_are_named() {
    let example = include_str!("../../../scripts/package/etc/gongji/bridge.example.toml");
    let file = tempfile::NamedTempFile::new().expect("a file");
    let read = |text: String| {
        fs::write(&file, text).expect("written");
        Settings::read(file.path())
    };
    let defaults = format!(
        "{:?}",
        read(example.into()).expect("the example").book.map(|book| (
            book.timeout(),
            book.store,
            book.connections,
            book.checks_per_second
        ))
    );
    let uncommented = example
        .lines()
        .map(|line| line.strip_prefix('#').filter(|rest| !rest.starts_with(' ')).unwrap_or(line));
    let book = read(Vec::from_iter(uncommented).join("\n")).expect("the defaults").book;
    assert_eq!(
        format!(
            "{:?}",
            book.map(|book| (book.timeout(), book.store, book.connections, book.checks_per_second))
        ),
        defaults
    );

    let mistakes = [
        ("https://book", "http://book", "needs book.plain"),
        ("https://book", "https://user:secret@book", "book.url must be"),
        ("\ncert_file", "\n#cert_file", "mutual TLS needs"),
        ("#connections = 128", "connections = 0", "book.connections"),
        ("#timeout = \"5s\"", "timeout = '5ms'", "book.timeout"),
        (
            "[monitor]",
            "[database]\nkind = 'mysql'\nhost = 'a'\nname = 'a'\nuser = 'a'\n[monitor]",
            "either [book] or [database]",
        ),
    ];
    for (old, new, words) in mistakes {
        let error = read(example.replacen(old, new, 1)).expect_err(new).to_string();
        assert!(error.contains(words) && !error.contains("secret"), "{error}");
    }
}

#[test]
fn a_bridge_that_is_behind_the_backup_does_not_wait_for_lost_nodes() {
    run(async |seed| {
        let (mut nation, province, families) = taken_over(seed, 1).await;
        nation.everybody.pay(&families[0], 3_000).await;
        let backup = nation.save_backup();
        nation.restore(&backup).await;

        let never_started = nation.cluster.add_node(41_000_009);
        let lost = format!("nodes = [{:?}, ", nation.cluster.address(never_started));
        let settings = fs::read_to_string(&province.config).expect("the settings");
        fs::write(&province.config, settings.replace("nodes = [", &lost)).expect("written");
        let _bridge = province.run().await;
        province.await_balance(&families[0].donor, 97_000, 37_000).await;
    });
}
