//! Exports of persons who have several insurances, and of offices that were merged.

use super::check_reasons;
use crate::program::Secured;
use serde_json::json;
use std::fs;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_exports_with_persons_who_are_insured_twice_need_nobody() {
    let secured = Secured::with_employees(230).await;
    let homes = [
        "390,410100,1",
        "390,410100,欠费",
        "310,410100,欠费",
        "390,320100,1",
        "390,320100,欠费",
        "310,320100,欠费",
        "390,320500,1",
    ];
    let at_home = |province: &str| -> String {
        let rows = (1..).zip(homes).filter(|(_, home)| home[4..].starts_with(province));
        rows.map(|(number, home)| format!("TEST-{number},{home},,\n")).collect()
    };
    for number in 1..=homes.len() {
        secured.bind("32", &format!("TEST-{number}"), &format!("TEST-10{number}")).await;
    }

    for (job, status) in [("1", "Normal"), ("停保", "Stopped"), ("欠费", "Arrears"), ("正常", "Normal")]
    {
        let at_work: String = (1..=230).map(|number| format!("TEST-{number},310,320500,{job},,\n")).collect();
        secured.update("32", &(at_home("32") + &at_work), &["--max-ended", "230"]).await.done("");
        // A file of changes may have the lower row alone.
        for province in ["32", "41"] {
            assert_eq!(secured.update(province, &at_home(province), &[]).await.json(0)["changes"], json!({}));
        }
        for number in 1..=homes.len() {
            assert_eq!(secured.facts(&format!("TEST-{number}")).await, format!("310 320500 {status}"));
            assert_eq!(secured.person(&format!("TEST-10{number}")).await.donors.len(), 1);
        }
    }

    // Somebody who gives nothing is a resident meanwhile.
    for (job, facts) in [("欠费", "390 410100 Normal"), ("1", "310 320500 Normal")] {
        secured.update("32", &format!("TEST-50,310,320500,{job},,\n"), &[]).await.done("");
        secured.update("41", "TEST-50,390,410100,1,,\n", &[]).await.done("");
        assert_eq!(secured.facts("TEST-50").await, facts);
    }
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_nation_reviews_and_loads_conflicts_and_disputed_deaths() {
    let secured = Secured::with_employees(4).await;
    let rows = "TEST-1,310,410100,1,,\nTEST-2,390,410100,4,,2026-01-05\nTEST-3,310,410100,1,是,\n";
    let report = secured.update("41", rows, &[]).await.json(3);
    let file = report["conflicts"].as_str().expect("a name");
    let table = fs::read_to_string(file).expect("the conflicts");
    assert!(table.lines().count() == 4 && !table.contains("TEST"), "{table}");
    let load =
        async |more: &[&str]| secured.run("certs", &[&["load", "conflicts", file], more].concat()).await;
    load(&[]).await.done("390 410100 deceased against 310 320500 normal in the ledger: not accepted");

    fs::write(file, table.replace("2026-01-05,", "2026/1/5,是").replace("yes,,", "yes,,yes"))
        .expect("written");
    load(&["--dry-run"]).await.done("would be loaded");
    assert_eq!(secured.run("41", &["load", "conflicts", file]).await.code, 7);
    assert_eq!(secured.facts("TEST-2").await, "310 320500 Normal");
    assert_eq!(load(&[]).await.done("").out.matches(": loaded").count(), 2);
    assert_eq!(load(&[]).await.done("").out.matches(": already").count(), 2);
    assert_eq!(secured.facts("TEST-1").await, "310 320500 Normal");
    assert_eq!(secured.person("TEST-2").await.died_on.as_deref(), Some("2026-01-05"));
    assert_eq!(secured.facts("TEST-3").await, "310 410100 Normal retired");

    // The nation changes its mind, and the old file does not undo that.
    let cluster = &secured.cluster;
    let third = secured.person("TEST-3").await.person;
    for area in ["320500", "410100"] {
        cluster.later(std::time::Duration::from_secs(2));
        cluster.done(cluster.national().enrol_person(&third, client::Insurance::Employee, area)).await;
        let has_moved = load(&[]).await.out.contains("has moved since this export");
        assert_eq!(has_moved, area == "320500");
    }

    // Another province's file is no conflict, and a file of strangers no export.
    assert!(secured.update("41", "TEST-1,310,320500,2,,\n", &[]).await.json(3)["conflicts"].is_null());
    let strangers = secured.update("32", "TEST-9,310,320500,死亡,,\n", &["--known-only"]).await;
    assert!(strangers.err.contains("does not count as your daily export"), "{strangers:?}");

    // Neither the code of another city nor a supplementary insurance hides a death.
    assert!(
        secured.update("320500", "TEST-3,390,320100,死亡,,\n", &[]).await.json(3)["conflicts"].is_string()
    );
    secured.update("32", "TEST-4,330,320500,4,,2026-01-05\n", &[]).await.done("");
    assert_eq!(secured.facts("TEST-4").await, "310 320500 Deceased");
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_city_goes_on_loading_after_its_merger() {
    let secured = Secured::with_employees(4).await;
    let cluster = &secured.cluster;
    cluster.done(cluster.national().register_area("329900")).await;
    let now = std::time::UNIX_EPOCH.elapsed().expect("a time").as_millis() as u64;
    let month = ledger::Stamp(now).month().next();
    for area in ["320100", "320500"] {
        let merger = client::v1::MergeArea {
            area: area.into(),
            pool: "329900".into(),
            month: node::wire::format_month(month),
            file: "GZ-1".into(),
        };
        cluster.done(cluster.national().call(merger)).await;
    }
    crate::single_node::set(&cluster.clock, month.start().0 + 1_000);
    cluster.done(cluster.national().register_area("410300")).await;

    let rows =
        "TEST-1,310,320500,死亡,,\nTEST-2,310,320100,1,,\nTEST-3,310,329900,2,,\nTEST-5,390,320500,1,,\n";
    let changes = secured.update("320500", rows, &[]).await.json(0)["changes"].take();
    assert_eq!(changes, json!({"deceased": 1, "moved": 1, "stopped": 1, "enrolled": 1}));
    for who in ["320500", "32"] {
        assert_eq!(secured.update(who, rows, &[]).await.json(0)["changes"], json!({}));
    }
    for (number, office) in [("TEST-2", "320100"), ("TEST-3", "320500"), ("TEST-5", "320500")] {
        let person = secured.person(number).await;
        assert_eq!([person.area, person.office], ["329900", office]);
    }
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_insurance_that_pays_nothing_ends_no_aid() {
    let secured = Secured::with_employees(1).await;
    secured.update("41", "TEST-2,390,410100,1,,\n", &[]).await.done("");
    secured.bind("32", "TEST-1", "TEST-2").await;
    secured.update("32", "TEST-1,310,320500,停保,,\n", &[]).await.done("");

    for (who, rows) in [
        ("41", "TEST-1,310,410100,冻结,,\n"),
        ("32", "TEST-2,310,320100,冻结,,\n"),
        ("41", "TEST-2,390,410100,1,,\nTEST-2,310,410100,冻结,,\n"),
    ] {
        assert_eq!(secured.update(who, rows, &[]).await.json(0)["changes"], json!({}), "{rows}");
    }
    // A load without --update can only enrol her anew.
    for (who, row) in [("41", "310,410100,欠费"), ("32", "310,320100,正常")] {
        let table = format!("certno,insurance,area,status\nTEST-1,{row}\n");
        let report = secured.load(who, "persons", &format!("{who}.csv"), table, &[]).await.json(3);
        check_reasons(&report, &["between two jobs"]);
    }
    assert_eq!(secured.person("TEST-2").await.donors.len(), 1);

    // A freeze of her own insurance counts, also in the next city.
    secured.update("32", "TEST-1,310,320100,冻结,,\n", &[]).await.done("");
    assert_eq!(secured.facts("TEST-1").await, "310 320100 Frozen");
    assert_eq!(secured.person("TEST-2").await.donors.len(), 1);
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_resident_row_of_a_beneficiary_in_arrears_is_listed_as_waiting() {
    let secured = Secured::with_employees(2).await;
    secured.bind("32", "TEST-1", "TEST-2").await;
    let both = "TEST-2,310,320500,欠费,,\nTEST-2,390,320100,1,,\n";
    for (who, rows, line) in [("32", both, 3), ("41", "TEST-2,390,410100,1,,\n", 2)] {
        let waiting = &secured.update(who, rows, &[]).await.json(0)["waiting"];
        assert_eq!(waiting["rows"], 1, "{rows}");
        let list = std::fs::read_to_string(waiting["file"].as_str().expect("a file")).expect("a list");
        assert!(list.contains(&format!("\n{line},{},20", super::id("TEST-2"))), "{list}");
    }
    assert_eq!(secured.facts("TEST-2").await, "310 320500 Arrears");
    assert_eq!(secured.person("TEST-2").await.donors.len(), 1);
    secured.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_export_of_another_city_is_refused() {
    let secured = Secured::with_employees(1).await;
    let output = secured.update("32", "TEST-1,310,320500,停保,,\n", &["--area", "320100"]).await;
    output.failed(3, "only persons of other areas");
    secured.cluster.node.shutdown().await;
}
