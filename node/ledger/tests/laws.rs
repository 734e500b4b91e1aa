//! Runs random histories through the rules and through a second, simple ledger (`model`).
//!
//! All answers and records must be the same, and the state must pass the audit. Accounts that are kept
//! outside must keep their invariant (`checker/outside.rs`), and their books must follow from the feed
//! (`checker/books.rs`). A history with a difference is shrunk, and the failure prints the command that
//! replays it. `LAWS_SEED` chooses the histories, or else `GONGJI_TEST_SEED`. `LAWS_CASES` sets their number,
//! and `LAWS_UNSHORTENED` reports a long history at once.
//!
//! `long` uses a simple random generator, which is many times faster. `LAWS_TRANSACTIONS` sets its size:
//! `LAWS_TRANSACTIONS=300000 cargo test --workspace --test ledger laws::long -- --nocapture`.
//! World n of seed s is the first world of seed s + n.

use crate::checker::{
    Checker, Coverage, Replica, Thoroughness, play, play_flood, play_world, play_world_of_books,
    play_world_of_money, play_world_of_refunds,
};
use crate::random::{Start, Step, TransactionType, history};
use ledger::codec::{decode, encode};
use ledger::rules::*;
use ledger::state::{PersonRecord, RelationRecord};
use ledger::{
    ApplicationId, At, Call, CaseId, Event, HoldId, OfferId, Outcome, PaymentId, Position, RefundId, Refusal,
    RelationId, State, Transaction, apply,
};
use proptest::test_runner::{Config, RngSeed, TestCaseError, TestRunner};
use std::cell::RefCell;
use std::collections::BTreeMap;

type PropertyResult = Result<(), TestCaseError>;

macro_rules! hold {
    ($holds:expr, $($what:tt)*) => {
        if !$holds {
            return Err(TestCaseError::fail(format!($($what)*)));
        }
    };
}

pub fn env_number(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect("a number"))
}

/// The seed that the environment names, or else the usual one.
pub fn seed(default: u64) -> u64 {
    env_number("LAWS_SEED", env_number("GONGJI_TEST_SEED", default))
}

const SEED: u64 = 20_260_109;
const LONG_COMMAND: &str = "cargo test --workspace --test ledger laws::long -- --nocapture";

/// Runs a test over so many histories. A failure says how to replay it.
fn over_histories(test: &str, cases: u32, property: impl Fn(Start, Vec<Step>) -> PropertyResult) {
    let seed = seed(SEED);
    let cases = env_number("LAWS_CASES", u64::from(cases)) as u32;
    let replay =
        format!("LAWS_SEED={seed} LAWS_CASES={cases} cargo test --workspace --test ledger laws::{test}");
    println!("replay: {replay}");
    let config = Config {
        cases,
        rng_seed: RngSeed::Fixed(seed),
        failure_persistence: None,
        max_shrink_iters: 20_000,
        ..Config::default()
    };
    let outcome = TestRunner::new(config).run(&history(), |(start, steps)| property(start, steps));
    if let Err(failure) = outcome {
        panic!("{failure}\nreplay: {replay}");
    }
}

fn played(start: Start, steps: &[Step]) -> Result<Checker, TestCaseError> {
    play(start, steps, Thoroughness::Quick, &mut Coverage::new()).map_err(TestCaseError::fail)
}

#[test]
fn the_naive_ledger_agrees() {
    let coverage = RefCell::new(Coverage::new());
    over_histories("the_naive_ledger_agrees", 300, |start, steps| {
        let mut coverage = coverage.borrow_mut();
        coverage.begin_history();
        play(start, &steps, Thoroughness::Thorough, &mut coverage).map(|_| ()).map_err(TestCaseError::fail)
    });
    coverage.borrow().print();
}

/// Plays worlds until so many transactions were decided.
fn play_worlds(seed: u64, transactions: u64) -> Coverage {
    let mut coverage = Coverage::new();
    let mut done = 0;
    let mut world = seed;
    while done < transactions {
        let replay = Replay(world);
        coverage.begin_history();
        match play_world(world, &mut coverage) {
            Ok(more) => done += more,
            Err(difference) => panic!("{difference}"),
        }
        world = world.wrapping_add(1);
        std::mem::forget(replay);
    }
    println!("{done} transactions in {} worlds", world.wrapping_sub(seed));
    coverage.print();
    coverage
}

/// Prints the line that replays the current world, if anything in it panics.
struct Replay(u64);

impl Drop for Replay {
    fn drop(&mut self) {
        eprintln!("replay: LAWS_SEED={} LAWS_TRANSACTIONS=1 {LONG_COMMAND}", self.0);
    }
}

/// Checks that the generator reaches everything. The seed is fixed, because others may miss a rare refusal in
/// so few transactions.
#[test]
fn every_transaction_type_and_every_refusal_happens() {
    let mut coverage = play_worlds(SEED, 60_000);
    for summary in (0..=255).step_by(5) {
        coverage.begin_history();
        play_flood(summary, &mut coverage)
            .unwrap_or_else(|difference| panic!("flood {summary}: {difference}"));
    }
    assert_eq!(coverage.missed(), Vec::<String>::new(), "never happened in the whole run");
}

/// A list for a province's book and the feed behind it give every later list (rule `outside-book`).
#[test]
fn a_book_follows_from_one_list_and_the_feed() {
    let seed = seed(SEED);
    let cases = env_number("LAWS_CASES", 20);
    let mut coverage = Coverage::new();
    for world in (0..cases).map(|number| seed.wrapping_add(number)) {
        println!(
            "replay: LAWS_SEED={world} LAWS_CASES=1 cargo test --workspace --test ledger laws::a_book_follows"
        );
        coverage.begin_history();
        play_world_of_books(world, 700, &mut coverage).unwrap_or_else(|difference| panic!("{difference}"));
    }

    // Other seeds may miss a rare case in so few transactions.
    if seed == SEED {
        let mut wanted = vec![
            (TransactionType::EnrolPerson, "AccountDebited"),
            (TransactionType::EnrolPerson, "CoverageSet"),
            (TransactionType::ReceiveTransfer, "CoverageSet"),
            (TransactionType::ReplaceId, "CoverageSet"),
            (TransactionType::ReplaceId, "joined"),
            (TransactionType::Reverse, "RefundUndone"),
            (TransactionType::Refund, "after a merger"),
            (TransactionType::RegisterDeath, "RelationReleased"),
            (TransactionType::ReleaseRelation, "ReturnDelayed"),
            (TransactionType::Settle, "skipped QuotaUncovered"),
            (TransactionType::Tick, "RelationReleased"),
        ];
        wanted.retain(|(transaction_type, case)| !coverage.has_case(*transaction_type, case));
        assert_eq!(wanted, [], "never happened in the whole run");
    }
}

/// Refunds keep their money within reach (rules `retention-time` and `retention-unanswered`).
#[test]
fn retained_money_is_there_for_its_undoing() {
    let seed = seed(SEED);
    let mut coverage = Coverage::new();
    for world in (0..env_number("LAWS_CASES", 12)).map(|number| seed.wrapping_add(number)) {
        println!(
            "replay: LAWS_SEED={world} LAWS_CASES=1 cargo test --workspace --test ledger laws::retained"
        );
        coverage.begin_history();
        play_world_of_refunds(world, 700, &mut coverage).unwrap_or_else(|difference| panic!("{difference}"));
    }

    // Other seeds may miss a rare case in so few transactions.
    if seed == SEED {
        let mut wanted = vec![(TransactionType::Tick, "RetentionEnded")];
        wanted.extend(
            ["Settled", "Refunded", "RefundUndone"].map(|event| (TransactionType::ReviseBill, event)),
        );
        wanted.retain(|(transaction_type, case)| !coverage.has_case(*transaction_type, case));
        assert_eq!(wanted, [], "never happened in the whole run");
    }
}

/// `LAWS_TRANSACTIONS` sets the number of transactions at level 10. Every fourth world begins at level 9, and
/// does not count.
#[test]
fn the_laws_of_money_hold_from_level_9_on() {
    let mut coverage = Coverage::new();
    let mut checked = 0;
    let mut all = 0;
    let mut deductions = 0;
    let mut debt_changes = 0;
    for world in seed(SEED).. {
        coverage.begin_history();
        let replay = format!(
            "LAWS_SEED={world} LAWS_TRANSACTIONS=1 cargo test --workspace --test ledger laws::the_laws_of_money"
        );
        let level = if world % 4 == 0 { 9 } else { 10 };
        let laws = play_world_of_money(world, level, &mut coverage)
            .unwrap_or_else(|law| panic!("{law}\nreplay: {replay}"));
        checked += if level == 10 { laws.checked } else { 0 };
        all += laws.checked;
        debt_changes += laws.debt_changes;
        deductions += laws.deductions;
        if checked >= env_number("LAWS_TRANSACTIONS", 30_000) {
            break;
        }
    }
    coverage.print();
    println!("seed {}: {all} transactions, {checked} of them in worlds of level 10", seed(SEED));
    println!("{deductions} revisions of recovered bills, {debt_changes} changes of debts");

    // Other seeds may miss a rare case in so few transactions.
    if seed(SEED) == SEED {
        assert!(deductions > 0);
        let mut wanted = vec![
            (TransactionType::WithdrawRecovery, "RefundUndone"),
            (TransactionType::WithdrawRecovery, "debt left"),
            (TransactionType::Refund, "debt left"),
        ];
        wanted.retain(|(transaction_type, case)| !coverage.has_case(*transaction_type, case));
        assert_eq!(wanted, [], "never happened in the whole run");
    }
}

/// See rule `earlier-unbounded`.
#[test]
fn the_first_law_of_money_fails_at_level_8() {
    let failure = (SEED..SEED + 100).find_map(|world| {
        let failure = play_world_of_money(world, 8, &mut Coverage::new()).err()?;
        assert!(failure.contains("law fails"), "{failure}");
        failure.contains("the first law fails").then_some(failure)
    });
    println!("{}", failure.expect("a relation pays more than it was given"));
}

#[test]
fn worlds_that_have_once_failed() {
    for seed in
        [20_260_128, 20_261_617, 1_798_692_401, 1_798_703_753, 1_798_711_118, 1_798_861_938, 1_799_105_718]
    {
        play_worlds(seed, 1);
    }
}

#[test]
fn long() {
    let seed = seed(fuzz::test_seed());
    let transactions = env_number("LAWS_TRANSACTIONS", 10_000);
    println!("seed {seed}; replay: LAWS_SEED={seed} LAWS_TRANSACTIONS={transactions} {LONG_COMMAND}");
    let coverage = play_worlds(seed, transactions);
    println!("pairs that never met: {:?}", coverage.missed_pairs());
    println!("impossible pairs that met: {:?}", coverage.unexpected_pairs());
    assert_eq!(coverage.unexpected_pairs(), Vec::<String>::new(), "the list of impossible pairs is wrong");
    // A million transactions may miss rare cases. For example, the limit of offers is reached
    // about twenty times, and only in a few worlds.
    if transactions >= 10_000_000 {
        assert_eq!(coverage.missed(), Vec::<String>::new(), "never happened in the whole run");
        // Of about 1150 pairs, some fifteen meet only once or twice even then, so chance leaves out a few.
        let missed = coverage.missed_pairs();
        assert!(missed.len() <= 10, "pairs that never met on a relation: {missed:?}");
    }
}

#[test]
fn the_same_log_gives_the_same_state() {
    over_histories("the_same_log_gives_the_same_state", 150, |start, steps| {
        let mut checker = played(start, &steps)?;
        let mut replica = Replica::default();
        let mut answers = vec![];
        for (at, transactions) in &checker.log {
            let transactions: Vec<Transaction> = transactions
                .iter()
                .map(|transaction| decode(&encode(transaction)).expect("what was encoded decodes"))
                .collect();
            answers.extend(apply(&mut replica.state, *at, &transactions));
        }
        hold!(answers == checker.answers, "the answers differ");
        hold!(replica.state.digest == checker.plain.state.digest, "the roots differ");
        replica.store().and_then(|()| checker.plain.store()).map_err(TestCaseError::fail)?;
        hold!(replica.stored() == checker.plain.stored(), "the stored parts differ");
        Ok(())
    });
}

#[test]
fn how_transactions_are_batched_changes_no_balance() {
    over_histories("how_transactions_are_batched_changes_no_balance", 150, |start, steps| {
        let checker = played(start, &steps)?;
        // The same transactions come in an entry each, so ids that contain a position are changed.
        let mut moved: BTreeMap<Position, Position> = BTreeMap::new();
        let mut alone = State::new();
        let mut answers = checker.answers.iter();
        for (at, transactions) in &checker.log {
            for (offset, transaction) in transactions.iter().enumerate() {
                let index = moved.len() as u64 + 1;
                moved.insert(
                    Position { index: at.index, offset: offset as u16 },
                    Position { index, offset: 0 },
                );
                let mut transaction = transaction.clone();
                map_positions(&mut transaction.call, &moved);
                let actual = apply(&mut alone, At { index, ..*at }, &[transaction]).remove(0);
                let original = answers.next().expect("an answer each");
                hold!(actual.repeated == original.repeated, "repeated only in one");
                hold!(
                    summary(&actual.outcome) == summary(&original.outcome),
                    "{original:?}\nalone: {actual:?}"
                );
            }
        }
        let state = &checker.plain.state;
        for (id, original) in state.persons.iter() {
            let figures =
                |record: &PersonRecord| (record.account, record.status, record.holds, record.donors.len());
            hold!(alone.persons.get(*id).map(figures) == Some(figures(original)), "{id:?} differs");
        }
        for (id, original) in state.relations.iter() {
            let actual = alone.relations.get(RelationId(moved[&id.0]));
            let figures = |record: &RelationRecord| {
                (record.state, record.limit, record.used, record.held, record.expires)
            };
            hold!(actual.map(figures) == Some(figures(original)), "{id:?} differs");
        }
        hold!(alone.obligations.iter().eq(state.obligations.iter()), "the obligations differ");
        let lines = |state: &ledger::State| state.lines.iter().collect::<BTreeMap<_, _>>();
        hold!(lines(&alone) == lines(state), "the lines differ");
        hold!(alone.funds == state.funds, "the funds differ");
        hold!(alone.tallies.iter().eq(state.tallies.iter()), "the tallies differ");
        Ok(())
    });
}

/// The outcome without any positions.
fn summary(outcome: &Outcome) -> Result<usize, Refusal> {
    match outcome {
        Outcome::Done(events) => {
            Ok(events.iter().filter(|event| !matches!(event, Event::Ticked { .. })).count())
        }
        Outcome::Refused(refusal, _) => Err(*refusal),
    }
}

fn map_positions(call: &mut Call, moved: &BTreeMap<Position, Position>) {
    let new = |position: Position| moved.get(&position).copied().unwrap_or(position);
    match call {
        Call::AcceptRelation(AcceptRelation { relation })
        | Call::DeclineRelation(DeclineRelation { relation })
        | Call::ReleaseRelation(ReleaseRelation { relation })
        | Call::SetQuota(SetQuota { relation, .. })
        | Call::ImportQuota(ImportQuota { relation, .. })
        | Call::FundQuota(FundQuota { relation, .. })
        | Call::RecallImport(RecallImport { relation, .. })
        | Call::SetDirectLimits(SetDirectLimits { relation, .. })
        | Call::ReduceQuota(ReduceQuota { relation, .. }) => *relation = RelationId(new(relation.0)),
        Call::SetPriority(SetPriority { order, .. }) => {
            order.iter_mut().for_each(|id| *id = RelationId(new(id.0)))
        }
        Call::AcceptOffer(AcceptOffer { offer }) | Call::DeclineOffer(DeclineOffer { offer }) => {
            *offer = OfferId(new(offer.0))
        }
        Call::ConfirmSpend(ConfirmSpend { hold, .. }) | Call::VoidSpend(VoidSpend { hold }) => {
            *hold = HoldId(new(hold.0))
        }
        Call::FundApplication(FundApplication { application, .. })
        | Call::DeclineApplication(DeclineApplication { application, .. }) => {
            *application = ApplicationId(new(application.0))
        }
        Call::Refund(Refund { payment, .. })
        | Call::Recover(Recover { payment, .. })
        | Call::TrackCancellation(TrackCancellation { payment, .. }) => *payment = PaymentId(new(payment.0)),
        Call::WithdrawRecovery(WithdrawRecovery { recovery, .. }) => *recovery = RefundId(new(recovery.0)),
        Call::AcceptTransfer(AcceptTransfer { case })
        | Call::SendTransfer(SendTransfer { case })
        | Call::ReceiveTransfer(ReceiveTransfer { case })
        | Call::CompleteTransfer(CompleteTransfer { case })
        | Call::AbandonTransfer(AbandonTransfer { case })
        | Call::FailTransfer(FailTransfer { case }) => *case = CaseId(new(case.0)),
        _ => {}
    }
}

/// The number of the table with remembered answers.
const REQUESTS_TABLE: u8 = 13;

#[test]
fn a_damaged_part_is_refused() {
    over_histories("a_damaged_part_is_refused", 60, |start, steps| {
        let mut checker = played(start, &steps)?;
        checker.plain.store().map_err(TestCaseError::fail)?;
        let mut state = State::new();
        for (name, part) in &checker.plain.stored() {
            let damaged =
                [&part[..part.len() - 1], &[&part[..], &[0]].concat(), &[&[9], &part[1..]].concat()];
            // One byte more or less may be the empty slot of a forgotten answer.
            for damaged in damaged.into_iter().skip(if name[0] == REQUESTS_TABLE { 2 } else { 0 }) {
                hold!(state.clone().load_part(name, damaged).is_err(), "{name:?} loads with other bytes");
            }
            hold!(state.load_part(name, part).is_ok(), "{name:?} does not load");
        }
        Ok(())
    });
}
