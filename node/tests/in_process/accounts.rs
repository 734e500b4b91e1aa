//! Lists of accounts, and the entries that have used references.

use crate::family::{DAUGHTER, FATHER, SUZHOU, ZHENGZHOU, bind, yuan};
use crate::feed::Fixture;
use crate::http::Http;
use crate::single_node::{NODE, SingleNode, settings};
use client::v1 as pb;
use client::{Caller, CreditKind, DebitReason, Error, Insurance, Keeper, Prepared, Reason};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accounts_and_references_are_shown_to_their_keepers_only() {
    let scene = Fixture::new().await;
    let cluster = &scene.cluster;
    let suzhou = scene.cluster.acting_as(Caller::agency(SUZHOU));
    bind(cluster, yuan("400.00")).await;
    let credit = suzhou.book_credit(DAUGHTER, yuan("1.50"), CreditKind::Interest, "I/1").period("2026-10");
    let booked = cluster.done(credit).await;
    cluster.done(suzhou.debit_account(DAUGHTER, yuan("0.50"), DebitReason::Correction, "D/1")).await;
    let hers = format!("platform:{DAUGHTER}");
    let his = format!("platform:{FATHER}");
    for (reader, area, province, booking) in [
        ("national", true, true, true),
        ("auditor", true, true, true),
        ("province/32", true, true, true),
        ("agency/320500", true, false, true),
        ("agency/320100", false, false, false),
        ("province/41", false, false, false),
        ("institution/H32050000001", false, false, false),
        ("platform", false, false, false),
        (&hers, false, false, true),
        (&his, false, false, false),
    ] {
        let client = scene.reader(reader);
        for (keeper, is_allowed) in
            [(Keeper::Area(SUZHOU.into()), area), (Keeper::Province("32".into()), province)]
        {
            match client.account_totals(keeper).await.map(|read| read.value) {
                Ok(pb::AccountTotals { count, available, reserved, held, credited, debited, .. }) => {
                    assert!(is_allowed && count == 1, "{reader}");
                    let expected = ["601.00", "400.00", "0.00", "1001.50", "0.50"];
                    assert_eq!([available, reserved, held, credited, debited], expected);
                }
                Err(Error::Rejected { reason: Some(Reason::CallerNotYours), .. }) => {
                    assert!(!is_allowed, "{reader}")
                }
                Err(error) => panic!("{reader}: {error}"),
            }
        }
        let not_found = client.booking(SUZHOU, "I/2").await.expect_err("it was not used").to_string();
        let found = client.booking(SUZHOU, "I/1").await.map_err(|error| error.to_string());
        let found = found.map(|pb| (pb.value.credit_kind(), pb.value.amount, pb.value.position));
        let expected = (CreditKind::Interest, "1.50".to_owned(), format!("{}-0", booked.index));
        assert_eq!(found, if booking { Ok(expected) } else { Err(not_found) }, "{reader}");
    }

    // The account moves, and the reference stays.
    cluster.done(suzhou.move_within_province(DAUGHTER, "320100")).await;
    for (area, count) in [(SUZHOU, 0), ("320100", 1), (ZHENGZHOU, 0)] {
        let totals = cluster.client.account_totals(Keeper::Area(area.into())).await.expect("answered");
        assert_eq!(totals.value.count, count, "{area}");
    }
    for reader in ["agency/320500", "agency/320100"] {
        let debit = scene.reader(reader).booking(SUZHOU, "D/1").await.expect("answered").value;
        let found = (debit.kind(), debit.debit_reason(), debit.person.as_str());
        assert_eq!(found, (pb::BookingKind::Debit, DebitReason::Correction, DAUGHTER));
    }
    assert!(matches!(
        cluster.client.accounts(Keeper::Area("320900".into())).await,
        Err(Error::Absent { .. })
    ));
    let wrong = cluster.client.accounts(Keeper::Province("320".into())).await;
    assert!(matches!(wrong, Err(Error::Malformed { field, .. }) if field == "province"));
    scene.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_stays_at_its_index_while_the_ledger_and_its_files_change() {
    // Each area has more persons than one step reads.
    const PERSONS: usize = 8_500;
    let dir = tempfile::tempdir().expect("a folder");
    let mut settings = settings(NODE, dir.path());
    settings.state.memory_bytes = Some(1 << 20);
    let cluster = SingleNode::with(settings).await;
    cluster.register_areas(2).await;
    let jiangsu = cluster.acting_as(Caller::province("32")).within(crate::support::TIMEOUT);
    let person = |number: usize| format!("6f9619ff-8b86-4011-b42d-{number:012}");
    let area = |number: usize| (320_100 + number % 2).to_string();
    let submit = async |batch: Vec<Prepared>| {
        for part in batch.chunks(1_000) {
            let outcomes = jiangsu.submit_batch(part).await.into_iter();
            outcomes.for_each(|outcome| drop(outcome.expect("an outcome").done().expect("done")));
        }
    };
    submit(vec![jiangsu.set_account_keeping("32", std::time::UNIX_EPOCH, false).prepare()]).await;
    let credit = |number| jiangsu.credit_account(person(number), yuan("0.01"), "2026-10").prepare();
    let enrol = |number| jiangsu.enrol_person(person(number), Insurance::Employee, area(number)).prepare();
    submit((0..PERSONS).map(enrol).chain([0, 2, PERSONS - 2].map(credit)).collect()).await;

    let before = cluster.index();
    let mut accounts = jiangsu.accounts(Keeper::Area(area(0))).await.expect("a list");
    assert!((before..=cluster.index()).contains(&accounts.index()));
    submit(vec![credit(0), credit(PERSONS - 2), enrol(PERSONS)]).await;
    cluster.node.state().checkpoint().expect("a later checkpoint");
    let mut rows = Vec::new();
    while let Some(more) = accounts.next().await.expect("rows") {
        rows.extend(more.into_iter().map(|row| (row.person, row.available)));
    }
    let balance = |number| if [0, 2, PERSONS - 2].contains(&number) { "0.01" } else { "0.00" };
    let expected = (0..PERSONS).step_by(2).map(|number| (person(number), balance(number).to_owned()));
    assert_eq!(rows, expected.collect::<Vec<_>>());
    let totals = accounts.totals().expect("the end");
    assert_eq!((totals.count, totals.available.as_str()), (PERSONS as u64 / 2, "0.03"));

    let mut http = Http::of(&cluster.node).await;
    let (code, list) = http.get("/v1/areas/320101/accounts").await;
    assert_eq!((code, list["rows"].as_array().map(Vec::len)), (200, Some(PERSONS / 2)));
    let (_, sums) = http.get("/v1/provinces/32/accounts?totals_only=true").await;
    assert_eq!((&sums["totals"]["count"], &sums["totals"]["credited"]), (&"8501".into(), &"0.05".into()));
    assert_eq!(sums["rows"], serde_json::json!([]));
    cluster.node.shutdown().await;
}
