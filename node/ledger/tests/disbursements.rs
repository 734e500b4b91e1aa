//! Random payment runs, which the model must decide alike.

use crate::checker::{Checker, Coverage, Thoroughness};
use crate::laws::seed;
use crate::random::Rng;
use crate::stage::Stage;
use std::collections::BTreeSet;

const STEPS_PER_MONTH: usize = 40;
const MONTHS: u64 = 4;

/// A command about the closed months up to `last`. Most are possible, and the others are slips.
fn command(stage: &Stage, rng: &mut Rng, last: u64) -> String {
    let mut pick = |count: u64| rng.next_u64() % count;
    let (area, code) = [("zhengzhou", 410_100), ("luoyang", 410_300)][pick(2) as usize];
    let (institution, name) = [("hospital", "H41010000001"), ("pharmacy", "P41010000002")][pick(2) as usize];
    let key = (ledger::Area::new(code).expect("an area"), ledger::Institution::new(name).expect("a code"));
    let count = u64::from(stage.state.payee_accounts.get(key).map_or(0, |account| account.disbursements));
    let month = format!("2026-{:02}", [last, last, last, last, last - 1, last + 1][pick(6) as usize]);
    let payee = format!("institution={institution} area={area} by=41");
    let yes = ["yes", "no"][pick(2) as usize];
    match pick(12) {
        0..6 => format!(
            "order-disbursement {payee} month={month} ordinal={} charged={} refunded={} amount={} payees=2",
            count + u64::from(pick(8) > 0),
            100 * pick(6),
            100 * pick(2),
            50 * pick(5),
        ),
        6..9 => format!("report-disbursement {payee} month={month} ordinal={count} failed={yes}"),
        9 => format!("adjust-disbursement {payee} amount={} repaid={yes} file=F-{}", 50 * pick(4), pick(2)),
        10 => format!("suspend party={institution} by=41"),
        _ => format!("lift-suspension party={institution} by=41"),
    }
}

/// Luoyang joins Zhengzhou in May (rules `disbursement-order`, `disbursement-months`, `disbursement-result`
/// and `disbursement-adjustment`).
#[test]
fn the_model_agrees_about_random_runs() {
    let first = seed(1);
    let mut answers = BTreeSet::new();
    for seed in first..first + 10 {
        println!("replay: LAWS_SEED={seed} cargo test --workspace --test ledger disbursements::");
        let mut rng = Rng::new(seed);
        let mut stage = Stage::new();
        let setup =
            ["world", "activate-rules level=10", "merge-area area=luoyang pool=zhengzhou month=2026-05"];
        stage.run(&setup).expect("a world");
        for month in 3..3 + MONTHS {
            let closing =
                [format!("at 2026-{:02}-02 08:00", month + 1), format!("close-period month=2026-{month:02}")];
            stage.run(&[&closing[0], &closing[1]]).expect("a closed month");
            for _ in 0..STEPS_PER_MONTH {
                let command = command(&stage, &mut rng, month);
                answers.insert(stage.run(&[&command]).unwrap_or_else(|error| panic!("{command}: {error}")));
            }
        }
        assert!(stage.state.disbursements.iter().count() > 10);
        let mut checker = Checker::new(Thoroughness::Thorough);
        for (at, transactions) in stage.log {
            checker.sender.stamp = at.stamp.0;
            checker
                .entry(transactions, &mut Coverage::new())
                .unwrap_or_else(|difference| panic!("{difference}"));
        }
    }
    let refusals = "AreaMerged PeriodOpen RunOutOfOrder DisbursementOutdated DisbursementExceeded DisbursementUnknown \
        DisbursementRecorded InstitutionSuspended";
    for refusal in refusals.split_whitespace() {
        assert!(answers.iter().any(|answer| answer.contains(refusal)), "{refusal} has never happened");
    }
}
