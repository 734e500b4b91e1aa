//! What a restored ledger says that it may lack (rules `restore-catch-up` and `restore-lost-bill`).

use crate::stage::Stage;
use crate::stage::names::institution;
use ledger::Reference;
use ledger::query::catch_up::{LastRestore, MAX_ENTRIES_PER_MS, lost_bills, may_be_lost};

/// Lets the log jump, as a restore does.
fn restore(stage: &mut Stage) -> LastRestore {
    let kept = stage.index;
    stage.index += 1_000_000;
    LastRestore::new(&stage.state, stage.now, kept, stage.index)
}

fn run(stage: &mut Stage, commands: &[&str]) {
    let answers = stage.run(commands).expect("valid commands");
    assert!(!answers.contains("refused"), "{answers}");
}

fn is_jiangsu_catching_up(stage: &Stage, restore: LastRestore) -> bool {
    restore.provinces_catching_up(&stage.state).iter().any(|province| province.code() == 32)
}

#[test]
fn a_province_catches_up_with_each_restore_until_it_reports() {
    let mut stage = Stage::new();
    run(&mut stage, &["world", "activate-rules level=9", "report-caught-up province=32"]);
    for _ in 0..2 {
        let restore = restore(&mut stage);
        run(&mut stage, &["wait 90d", "report-caught-up province=41"]);
        assert!(is_jiangsu_catching_up(&stage, restore));
        run(&mut stage, &["report-caught-up province=32"]);
        assert!(!is_jiangsu_catching_up(&stage, restore));
        run(&mut stage, &["report-caught-up province=32 withdrawn=yes"]);
        assert!(is_jiangsu_catching_up(&stage, restore));
        run(&mut stage, &["report-caught-up province=32"]);
    }
}

#[test]
fn an_institution_catches_up_until_its_own_report() {
    let mut stage = Stage::new();
    run(&mut stage, &["world", "activate-rules level=9"]);
    let file = "report-caught-up province=41 by=hospital";
    let report = "report-caught-up province=41";
    let is_held = |stage: &Stage, restore, name| {
        let bill = Reference::new("S-1").expect("a number");
        may_be_lost(&stage.state, Some(restore), institution(name).expect("a code"), bill)
    };
    for _ in 0..2 {
        let restore = restore(&mut stage);
        for (command, holds) in [
            (report, true),
            ("wait 400d", true),
            (file, false),
            ("report-caught-up province=41 withdrawn=yes", true),
            (report, true),
            (file, false),
        ] {
            run(&mut stage, &[command, "tick"]);
            assert_eq!(is_held(&stage, restore, "hospital"), holds, "after {command}");
        }
    }

    // The restore may have lost the registration of one that comes while its province is catching up.
    let restore = restore(&mut stage);
    let register = |code| {
        format!("register-institution institution={code} kind=hospital area=zhengzhou wallet-open=yes")
    };
    run(&mut stage, &[&register("H41010000008"), report, &register("H41010000009")]);
    assert_eq!(["H41010000008", "H41010000009"].map(|code| is_held(&stage, restore, code)), [true, false]);
}

/// Rule `earlier-catch-up`.
#[test]
fn a_restore_before_the_activation_counts_if_it_is_30_days_old_at_most() {
    for (wait, counts) in [("wait 30d", true), ("wait 721h", false)] {
        let mut stage = Stage::new();
        run(&mut stage, &["world", "activate-rules level=8"]);
        let restore = restore(&mut stage);
        run(&mut stage, &[wait, "tick"]);
        assert_eq!(is_jiangsu_catching_up(&stage, restore), counts, "at level 8");
        run(&mut stage, &["activate-rules level=9", "wait 90d", "activate-rules level=9"]);
        assert_eq!(is_jiangsu_catching_up(&stage, restore), counts, "at level 9");
    }
}

#[test]
fn a_reported_bill_stays_lost_until_the_ledger_has_a_record_of_it() {
    let mut stage = Stage::new();
    let family = [
        "insure anna employee suzhou 500",
        "insure bert resident zhengzhou 0",
        "relate r anna bert parent 500",
    ];
    run(&mut stage, &["world"]);
    run(&mut stage, &family);
    run(&mut stage, &["activate-rules level=9"]);
    let restore = restore(&mut stage);
    let lost = |stage: &Stage| {
        let hospital = institution("hospital").expect("a code");
        let bills = ["paid", "void", "other"].map(|bill| Reference::new(bill).expect("a number"));
        bills.map(|bill| may_be_lost(&stage.state, Some(restore), hospital, bill))
    };
    assert_eq!(lost(&stage), [true; 3]);

    run(
        &mut stage,
        &[
            "report-lost-bill bill=paid",
            "report-lost-bill bill=void",
            "report-caught-up province=41 by=hospital",
            "report-caught-up province=41",
        ],
    );
    assert_eq!(lost(&stage), [true, true, false]);
    let listed = |stage: &Stage| lost_bills(&stage.state, institution("hospital").expect("a code")).count();
    assert_eq!(listed(&stage), 2);
    run(&mut stage, &["settle beneficiary=bert institution=hospital amount=100 bill=paid"]);
    run(&mut stage, &["revise-bill bill=void revision=1 beneficiary=bert amount=0 by=hospital"]);
    assert_eq!((lost(&stage), listed(&stage)), ([false; 3], 0));

    // A spreadsheet has dropped the leading zeros of a bill that was entered again.
    run(&mut stage, &["settle beneficiary=bert institution=hospital amount=100 bill=9"]);
    for (bill, is_held) in [("009", true), ("9", false), ("008", false)] {
        let hospital = institution("hospital").expect("a code");
        let bill = Reference::new(bill).expect("a number");
        assert_eq!(may_be_lost(&stage.state, Some(restore), hospital, bill), is_held, "{bill:?}");
    }
}

#[test]
fn a_second_restore_does_not_hide_a_loss_that_a_province_has_not_entered() {
    let mut stage = Stage::new();
    run(&mut stage, &["world", "insure anna employee zhengzhou 500", "activate-rules level=9"]);
    let mut pay_and_restore = |before: &[&str]| {
        run(&mut stage, before);
        for _ in 0..3 {
            run(&mut stage, &["wait 1h", "settle beneficiary=anna institution=hospital amount=1"]);
        }
        run(&mut stage, &["wait 1h", "tick"]);
        let kept = std::mem::replace(&mut stage.index, stage.now.0 * MAX_ENTRIES_PER_MS);
        let restore = LastRestore::new(&stage.state, stage.now, kept, stage.index);
        let losses = restore.provinces_catching_up(&stage.state).into_iter();
        let losses = losses
            .map(|province| (province.code(), restore.unrecovered_since(&stage.state, &[province], None)));
        (restore.lost_after, losses.collect::<std::collections::BTreeMap<_, _>>())
    };
    let (first, losses) = pay_and_restore(&["tick"]);
    assert_eq!([losses[&32], losses[&41]], [first, first]);
    let (second, losses) = pay_and_restore(&["wait 1h", "report-caught-up province=32"]);
    assert!(second > first);
    assert_eq!([losses[&32], losses[&41]], [second, first]);
    let (third, losses) = pay_and_restore(&["wait 1h", "report-caught-up province=41"]);
    assert_eq!([losses[&32], losses[&41]], [second, third]);
}

#[test]
fn an_institution_has_caught_up_while_its_sums_agree_for_every_lost_day() {
    let mut stage = Stage::new();
    run(&mut stage, &["world", "insure anna employee zhengzhou 500", "activate-rules level=10"]);
    run(&mut stage, &["wait 1h", "settle beneficiary=anna institution=hospital amount=1"]);
    let first = stage.now.day();
    run(&mut stage, &["wait 1d", "tick"]);
    let restore = restore(&mut stage);
    for (day, classes, agree, is_awaited) in [
        (first, "310", "yes", true),
        (first.next(), "310", "yes", false),
        (first, "390", "no", true),
        (first, "310", "yes", true),
        (first, "390", "yes", false),
        (first.next(), "390", "no", true),
        (first.next(), "//", "yes", false),
    ] {
        let (year, month, date) = day.civil();
        let report = format!(
            "report-sums day={year}-{month:02}-{date:02} classes={classes} agree={agree} by=hospital"
        );
        run(&mut stage, &[&report]);
        let hospital = institution("hospital").expect("a code");
        assert_eq!(restore.awaits_reconciliation(&stage.state, hospital), is_awaited, "after {report}");
    }
    let restore = self::restore(&mut stage);
    assert!(restore.awaits_reconciliation(&stage.state, institution("hospital").expect("a code")));
}

/// Lets the log go on at the index of the present time, a minute later.
fn restore_by_the_clock(stage: &mut Stage) -> LastRestore {
    let kept = stage.index;
    run(stage, &["wait 1m"]);
    stage.index = stage.now.0 * MAX_ENTRIES_PER_MS;
    let restore = LastRestore::new(&stage.state, stage.now, kept, stage.index);
    run(stage, &["wait 1m"]);
    restore
}

#[test]
fn a_program_repeats_the_losses_since_its_last_report() {
    let mut stage = Stage::new();
    stage.sender = Some(ledger::Sender::named(Reference::new("national").expect("a name")));
    run(&mut stage, &["world", "activate-rules level=10", "report-repeated program=away by=32"]);
    let mut lost = Vec::new();
    for commands in [&["report-repeated program=awake by=32", "wait 1h", "tick"][..], &["tick"], &[]] {
        lost.push(stage.index + 5);
        restore_by_the_clock(&mut stage);
        run(&mut stage, commands);
    }
    lost.push(stage.index + 5);
    let restore = restore_by_the_clock(&mut stage);

    let losses = restore.losses(&stage.state);
    let is_lost = |index: u64| losses.iter().any(|loss| loss.indexes.contains(&index));
    assert!(lost.iter().all(|index| is_lost(*index)), "{lost:?} in {losses:?}");
    assert!(
        stage
            .state
            .submissions
            .range(ledger::Position::first_of(0), ledger::Position::MAX)
            .all(|(position, _)| !is_lost(position.index)),
        "{losses:?}"
    );
    let jiangsu = restore.provinces_catching_up(&stage.state).into_iter().find(|code| code.code() == 32);
    let programs = restore.checklist(&stage.state, jiangsu.expect("it is")).expect("a checklist").programs;
    let settled = |name| programs.iter().find(|own| own.name.as_str() == name).map(|own| own.settled_losses);
    assert_eq!([settled("away"), settled("awake")], [Some(0), Some(1)]);
}
