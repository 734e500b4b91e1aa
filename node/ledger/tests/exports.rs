//! The offices whose exports are watched (rule `person-export`).

use crate::stage::Stage;
use ledger::command::ExportTable;
use ledger::query::exports::last_exports;
use ledger::stamp::DAY_MS;

#[test]
fn each_office_stays_watched_from_its_first_export() {
    let mut stage = Stage::new();
    stage
        .run(&["world", "activate-rules level=8", "set-account-keeping province=41 outside=yes"])
        .expect("valid");
    for office in ["lianyungang", "32", "suzhou"] {
        stage.run(&["wait 1d", &format!("report-export written-at=now by={office}")]).expect("valid");
    }
    let times = last_exports(&stage.state).into_iter().filter_map(|export| export.awaited_since);
    let ages = times.map(|time| (stage.state.time().0 - time.0) / DAY_MS);
    // Suzhou, Lianyungang, Jiangsu, and Henan, which has never exported.
    assert_eq!(Vec::from_iter(ages), [0, 1, 0, 3]);
}

#[test]
fn an_outdated_export_is_refused_and_an_older_one_keeps_the_time() {
    let mut stage = Stage::new();
    stage.run(&["world", "activate-rules level=8", "report-export written-at=now by=32"]).expect("valid");
    let newest = last_exports(&stage.state);
    for (office, age, is_outdated) in [("32", "20h", false), ("32", "1201m", true), ("suzhou", "1201m", true)]
    {
        let answer = stage.run(&[&format!("report-export written-at=-{age} by={office}")]).expect("valid");
        assert_eq!(answer.contains("refused EffectiveInPast"), is_outdated, "{answer}");
        assert_eq!(last_exports(&stage.state), newest);
    }
}

#[test]
fn a_failure_stands_until_the_next_success() {
    let mut stage = Stage::new();
    stage.run(&["world", "activate-rules level=10"]).expect("valid");
    let jiangsu = ledger::Caller::Province(ledger::Province::new(32).expect("a province"));
    // The ages in days of the export, the success and the failure.
    for (fields, expected) in [
        ("written-at=now failed=yes", [None, None, Some(0)]),
        ("written-at=-1d", [Some(1), Some(0), None]),
        ("written-at=now failed=yes", [Some(2), Some(1), Some(0)]),
        // This one is refused.
        ("written-at=-9d", [Some(3), Some(2), Some(1)]),
        ("written-at=now", [Some(0), Some(0), None]),
    ] {
        stage.run(&["wait 1d", &format!("report-export table=book {fields} by=32")]).expect("valid");
        let record = stage.state.export(jiangsu, ExportTable::Book);
        let times = [record.written_at, record.succeeded_at, record.failed_at];
        let ages = times.map(|time| Some((stage.state.time().0 - time?.0) / DAY_MS));
        assert_eq!(ages, expected, "{fields}");
    }
    assert_eq!(stage.state.export(jiangsu, ExportTable::Persons), ledger::state::ExportRecord::default());
}

#[test]
fn a_province_ends_the_failure_of_its_city_but_not_the_other_way_round() {
    let mut stage = Stage::new();
    stage.run(&["world", "activate-rules level=10"]).expect("valid");
    // For Suzhou and Jiangsu, true if the comparison has failed.
    for (report, expected) in [
        ("table=bindings failed=yes by=suzhou", &[][..]),
        ("table=book failed=yes by=suzhou", &[true]),
        ("table=book by=32", &[false, false]),
        ("table=book failed=yes by=32", &[false, true]),
        ("table=book by=suzhou", &[false, true]),
        ("table=book failed=yes by=suzhou", &[true, true]),
    ] {
        stage.run(&["wait 1h", &format!("report-export written-at=now {report}")]).expect("valid");
        let failures = last_exports(&stage.state).into_iter().map(|export| export.record.failed_at.is_some());
        assert_eq!(Vec::from_iter(failures), expected, "{report}");
    }
}
