//! Runs the rules and the simple model side by side. Both must give the same answers and hold the
//! same records.

mod books;
mod coverage;
mod money;
mod outside;
mod pairs;
mod queries;
mod replica;

pub use coverage::Coverage;
pub use replica::Replica;

use crate::model::Model;
use crate::model::money_laws::MoneyLaws;
use crate::random::{RequestPlan, Rng, Sender, Start, Step, TransactionType};
use books::Books;
use ledger::rules::{DisputeClearing, LiftSuspension, Suspend};
use ledger::{Answer, At, Call, Outcome, Position, Refusal, Stamp, Transaction, apply, audit, dry_run};
use std::io::Write;

/// The result of a comparison. An error describes the difference.
pub type CheckResult = Result<(), String>;

/// The entries of a history, as they were in the log.
pub type Log = Vec<(At, Vec<Transaction>)>;

/// The thoroughness of the comparison.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Thoroughness {
    /// Compares the changes of each entry, and everything now and then.
    Quick,
    /// Compares and audits everything after each entry.
    Thorough,
}

/// Entries between two full comparisons in the quick mode.
const FULL_COMPARISON_INTERVAL: u64 = 400;
/// Entries after which the states are stored.
const STORE_INTERVAL: u64 = 23;

pub struct Checker {
    pub plain: Replica,
    /// A second state. It makes a dry run before each entry, and restarts whenever it is stored.
    in_dry_run: Replica,
    pub model: Model,
    pub sender: Sender,
    pub log: Log,
    pub answers: Vec<Answer>,
    pub laws: MoneyLaws,
    books: Books,
    thoroughness: Thoroughness,
}

impl Checker {
    pub fn new(thoroughness: Thoroughness) -> Checker {
        let plain = Replica::default();
        let in_dry_run = Replica::default();
        let model = Model::new();
        let sender = Sender::new();
        let log = vec![];
        let answers = vec![];
        let laws = MoneyLaws::from_level(crate::model::level::QUOTA_BOUNDS_UNDOING);
        Checker {
            plain,
            in_dry_run,
            model,
            sender,
            log,
            answers,
            laws,
            books: Books::default(),
            thoroughness,
        }
    }

    /// Starts a history.
    pub fn start(&mut self, start: Start, report: &mut Coverage) -> CheckResult {
        if start.bare {
            return Ok(());
        }
        let prelude = self.sender.prelude(start.policy, 1);
        self.entry(prelude, report)
    }

    pub fn step(&mut self, step: &Step, report: &mut Coverage) -> CheckResult {
        match step {
            Step::Wait(span) => {
                self.sender.stamp = self.sender.stamp.saturating_add_signed(*span);
                Ok(())
            }
            Step::Focus(pick) => {
                self.sender.focus = (pick % 5 > 0).then(|| crate::random::world::person(*pick));
                Ok(())
            }
            Step::Flood(pick) => {
                let flood = self.sender.flood(&self.model, *pick);
                self.entry(flood, report)
            }
            Step::Entry(plans) => {
                let sender = &mut self.sender;
                let entry = plans.iter().map(|plan| sender.transaction(&self.model, plan)).collect();
                self.entry(entry, report)
            }
        }
    }

    pub fn entry(&mut self, transactions: Vec<Transaction>, report: &mut Coverage) -> CheckResult {
        let stamp = self.sender.stamp;
        let at = At { index: self.log.len() as u64 + 1, stamp: Stamp(stamp) };
        self.in_dry_run.interrupt_dry_runs(at, &transactions);
        let dry_run_outcome =
            transactions.first().map(|first| dry_run(&mut self.in_dry_run.state, at, first));
        if at.index.is_multiple_of(STORE_INTERVAL) {
            self.store()?;
        }
        self.log.push((at, transactions));
        let (_, transactions) = self.log.last().expect("just now");
        // The state between the transactions of one entry cannot be seen.
        let is_alone = transactions.len() == 1 && self.model.rule_level >= 5;
        let before = is_alone.then(|| outside::accounts(&self.plain.state));
        let may_change_keeping = books::may_change_keeping(&self.plain.state, at, transactions);
        if may_change_keeping || at.index.is_multiple_of(STORE_INTERVAL) {
            self.books.follow(&self.plain.state)?;
        }
        let answers = apply(&mut self.plain.state, at, transactions);
        if may_change_keeping {
            self.books = Books::listed(&self.plain.state);
        } else {
            self.books.note(&self.plain.state, transactions, &answers);
        }
        if let Some(before) = before {
            outside::check(&before, &answers[0], &self.plain.state)?;
        }
        let again = apply(&mut self.in_dry_run.state, at, transactions);
        if again != answers || self.in_dry_run.state.digest != self.plain.state.digest {
            return Err(format!("{at:?}: a forecast or a restart leaves a trace"));
        }
        if dry_run_outcome.as_ref() != answers.first().map(|answer| &answer.outcome) {
            return Err(format!("{at:?} {answers:?}\n  forecast: {dry_run_outcome:?}"));
        }
        self.model.begin_entry(stamp);
        for (offset, (transaction, actual)) in transactions.iter().zip(&answers).enumerate() {
            let position = Position { index: at.index, offset: offset as u16 };
            if let Call::Suspend(Suspend { file, .. })
            | Call::LiftSuspension(LiftSuspension { file, .. })
            | Call::DisputeClearing(DisputeClearing { file, .. }) = transaction.call
                && self.model.accepts_file_number(file) != (transaction.call.level() <= self.model.rule_level)
            {
                return Err(format!("{position} {transaction:?} needs another level"));
            }
            if transaction.call.level() >= 5 && self.model.rule_level < transaction.call.level() {
                return Err(format!("{position} {transaction:?} would not be let into the log"));
            }
            let expected = self.model.answer(position, transaction);
            if *actual != expected {
                return Err(format!(
                    "{position} {transaction:?}\n  contract: {actual:?}\n  naive:    {expected:?}"
                ));
            }
            self.check_refused_cancellation(transaction, actual)?;
            let events = match &actual.outcome {
                Outcome::Done(events) if !actual.repeated => &events[..],
                _ => &[],
            };
            self.laws
                .check(&self.model, transaction, events)
                .map_err(|law| format!("{position} {transaction:?}\n  {law}"))?;
            report.note(&self.model, transaction, actual);
        }
        self.model.end_entry(at.index);
        self.answers.extend(answers);
        match self.thoroughness == Thoroughness::Thorough || at.index.is_multiple_of(FULL_COMPARISON_INTERVAL)
        {
            true => self.compare(),
            false => self.model.compare(&self.plain.state, false),
        }
    }

    /// Checks the promise of rule `retention-unanswered`: a cancellation whose money was retained from its
    /// first step on can fail, whatever has happened since.
    fn check_refused_cancellation(&self, transaction: &Transaction, answer: &Answer) -> CheckResult {
        let Call::TrackCancellation(step) = &transaction.call else { return Ok(()) };
        let is_refused = matches!(answer.outcome, Outcome::Refused(Refusal::ReversalImpossible, _));
        if is_refused && !answer.repeated && self.model.must_be_undoable(step.payment) {
            return Err(format!("{transaction:?} does not find the money that was retained for it"));
        }
        Ok(())
    }

    /// Stores both states, and compares their parts. One state then restarts from what was stored.
    fn store(&mut self) -> CheckResult {
        self.plain.store()?;
        self.in_dry_run.store()?;
        let plain = &self.plain.stored();
        let in_dry_run = &self.in_dry_run.stored();
        let mut names = plain.keys().chain(in_dry_run.keys());
        if let Some(name) = names.find(|name| plain.get(*name) != in_dry_run.get(*name)) {
            return Err(format!("part {name:?} is stored differently after forecasts and restarts"));
        }
        self.in_dry_run.restart();
        Ok(())
    }

    /// Compares and audits everything.
    fn compare(&mut self) -> CheckResult {
        self.books.follow(&self.plain.state)?;
        self.model.compare(&self.plain.state, true)?;
        self.compare_queries()?;
        let audit = audit(&self.plain.state);
        if audit.is_clean() { Ok(()) } else { Err(format!("the audit finds: {audit}")) }
    }

    /// Makes the last comparison of a history.
    pub fn end(&mut self) -> CheckResult {
        self.store()?;
        self.compare()
    }
}

/// Plays a history on both ledgers.
pub fn play(
    start: Start,
    steps: &[Step],
    thoroughness: Thoroughness,
    report: &mut Coverage,
) -> Result<Checker, String> {
    let mut checker = Checker::new(thoroughness);
    checker.start(start, report)?;
    for step in steps {
        checker.step(step, report)?;
    }
    checker.end()?;
    Ok(checker)
}

/// Plays a random world until so many transactions were decided. If there is a difference, plays it
/// again more thoroughly and shortens it.
pub fn play_world(seed: u64, report: &mut Coverage) -> Result<u64, String> {
    let mut rng = Rng::new(seed);
    let start = rng.next_start();
    let length = [400, 1_500, 3_000, 3_000, 6_000][(rng.next_u64() % 5) as usize];
    let length = if start.bare { 300 } else { length };
    let mut checker = Checker::new(Thoroughness::Quick);
    let mut steps = vec![];
    let mut result = checker.start(start, report);
    while result.is_ok() && checker.answers.len() < length {
        let step = rng.next_step();
        result = checker.step(&step, report);
        steps.push(step);
    }
    match result.and_then(|()| checker.end()) {
        Ok(()) => Ok(checker.answers.len() as u64),
        Err(difference) => Err(shrink(start, steps, difference)),
    }
}

/// Plays a world in which provinces keep their accounts outside nearly all the time, and their persons often
/// move, are joined, and are enrolled by bindings.
pub fn play_world_of_books(seed: u64, length: usize, report: &mut Coverage) -> CheckResult {
    use TransactionType::*;
    let frequency = |&(payload, usual): &(TransactionType, u16)| match payload {
        SetAccountKeeping | SetTimeBack => (payload, 1),
        TerminateInsurance => (payload, 12 * usual),
        SetAreaTerms | ReleaseRelation => (payload, 3 * usual),
        SetCoverage | FundQuota | EnrolPerson | ReplaceId | Settle | Refund | Reverse => (payload, 4 * usual),
        TrackCancellation | UndoJoin | FreeId | ReduceQuota => (payload, 2 * usual),
        ProposeRelation | ApplyTransfer | ReceiveTransfer | CompleteTransfer | MergeArea => {
            (payload, 2 * usual)
        }
        _ => (payload, usual),
    };
    let mut rng = Rng::with_types(seed, TransactionType::ALL.iter().map(frequency).collect());
    // These starts have level 6, and one province outside. A second one follows it.
    let start = Start { bare: false, policy: rng.next_start().policy | 0x83 };
    let picks = [rng.next_u64() as u8 % 4, 0, 0, 5, 0, 0, 0, 0];
    let changeover =
        RequestPlan { transaction_type: SetAccountKeeping, picks, caller: 0, id: 0, deadline: 0 };
    let mut steps = vec![Step::Entry(vec![changeover])];
    steps.extend((0..length).map(|_| rng.next_step()));
    match play(start, &steps, Thoroughness::Quick, report) {
        Ok(_) => Ok(()),
        Err(difference) => Err(shrink(start, steps, difference)),
    }
}

/// Plays a world of few families, whose payments are often cancelled and refunded while their quotas change.
pub fn play_world_of_refunds(seed: u64, length: usize, report: &mut Coverage) -> CheckResult {
    let mut rng = frequent_refunds(seed);
    // These starts have level 6, and one province outside.
    let start = Start { bare: false, policy: rng.next_start().policy | 0x83 };
    let steps: Vec<Step> = (0..length).map(|_| rng.next_step()).collect();
    match play(start, &steps, Thoroughness::Quick, report) {
        Ok(_) => Ok(()),
        Err(difference) => Err(shrink(start, steps, difference)),
    }
}

/// Plays a world at level 8, or from level 9 on, and demands the laws of money of that level. Every other
/// world has frequent refunds, or at level 10 frequent recoveries.
pub fn play_world_of_money(seed: u64, level: u16, report: &mut Coverage) -> Result<MoneyLaws, String> {
    let mut rng = match (seed % 4, level) {
        (2 | 3, 10..) => frequent_recoveries(seed),
        (0 | 2, _) => frequent_refunds(seed),
        _ => Rng::new(seed),
    };
    let policy = rng.next_start().policy & 0x1f | if level == 8 { 0xc3 } else { 0xe3 };
    let start = Start { bare: false, policy };
    let steps: Vec<Step> = (0..1_500).map(|_| rng.next_step()).collect();
    let mut checker = Checker { laws: MoneyLaws::from_level(level), ..Checker::new(Thoroughness::Quick) };
    checker.start(start, report)?;
    if level > 9 {
        let activation = checker.sender.activation(level);
        checker.entry(vec![activation], report)?;
    }
    for step in &steps {
        if level == 8 && checker.model.rule_level > level {
            break;
        }
        checker.step(step, report)?;
    }
    checker.end().map(|()| checker.laws)
}

fn frequent_refunds(seed: u64) -> Rng {
    use TransactionType::*;
    let frequency = |&(payload, usual): &(TransactionType, u16)| match payload {
        TrackCancellation => (payload, 16 * usual),
        ReviseBill => (payload, 10 * usual),
        Recover => (payload, 3 * usual),
        RecallImport => (payload, 20 * usual),
        Refund | Reverse | ReduceQuota | DebitAccount | FundQuota => (payload, 6 * usual),
        Settle | SetQuota | ProposeRelation | AcceptRelation | ReleaseRelation | SendTransfer => {
            (payload, 3 * usual)
        }
        _ => (payload, usual),
    };
    Rng::with_types(seed, TransactionType::ALL.iter().map(frequency).collect())
}

/// Some of the recoveries become withdrawals.
fn frequent_recoveries(seed: u64) -> Rng {
    use TransactionType::*;
    let frequency = |&(payload, usual): &(TransactionType, u16)| match payload {
        Recover => (payload, 24 * usual),
        ReviseBill => (payload, 14 * usual),
        Settle | SetQuota | CreditAccount | FundQuota | TrackCancellation => (payload, 5 * usual),
        Refund | Reverse | ProposeRelation | AcceptRelation | ActivateWallet => (payload, 3 * usual),
        _ => (payload, usual),
    };
    Rng::with_types(seed, TransactionType::ALL.iter().map(frequency).collect())
}

/// Plays a short world with a flood of this kind in the middle.
pub fn play_flood(kind: u8, report: &mut Coverage) -> Result<u64, String> {
    let mut rng = Rng::new(u64::from(kind));
    let start = Start { bare: false, policy: kind };
    let mut steps: Vec<Step> = (0..80).map(|_| rng.next_step()).collect();
    steps.push(Step::Flood(kind));
    steps.extend((0..80).map(|_| rng.next_step()));
    match play(start, &steps, Thoroughness::Quick, report) {
        Ok(checker) => Ok(checker.answers.len() as u64),
        Err(difference) => Err(shrink(start, steps, difference)),
    }
}

/// Shrinks a history with a difference. The result ends at the first difference, and none of its steps can be
/// left out.
fn shrink(start: Start, mut steps: Vec<Step>, mut difference: String) -> String {
    if std::env::var_os("LAWS_UNSHORTENED").is_some() {
        return difference;
    }
    // Shortening takes minutes, and the test runner would hold back a printed line until then.
    writeln!(std::io::stderr(), "a difference, whose history is being shortened: {difference}")
        .expect("written");
    let differs = |steps: &[Step], thoroughness| -> Option<(usize, String)> {
        let mut checker = Checker::new(thoroughness);
        let mut silent = Coverage::new();
        let mut result = checker.start(start, &mut silent);
        let mut done = 0;
        while result.is_ok() && done < steps.len() {
            result = checker.step(&steps[done], &mut silent);
            done += 1;
        }
        let difference = result.and_then(|()| checker.end()).err()?;
        let last = &checker.log[checker.log.len().saturating_sub(8)..];
        let last: String = last.iter().map(describe_entry).collect();
        Some((done, format!("{difference}\nthe last entries:\n{last}")))
    };
    if let Some((done, again)) = differs(&steps, Thoroughness::Thorough) {
        steps.truncate(done);
        difference = again;
    }
    let thoroughness = if differs(&steps, Thoroughness::Quick).is_some() {
        Thoroughness::Quick
    } else {
        Thoroughness::Thorough
    };
    let mut size = steps.len() / 2;
    while size > 0 {
        let mut from = 0;
        while from < steps.len() {
            let mut fewer = steps.clone();
            fewer.drain(from..(from + size).min(steps.len()));
            match differs(&fewer, thoroughness) {
                Some((done, again)) => {
                    steps = fewer;
                    steps.truncate(done);
                    difference = again;
                }
                None => from += size,
            }
        }
        size /= 2;
    }
    format!("after {} steps: {difference}", steps.len())
}

/// Describes an entry in a few lines, and a long one by its length.
fn describe_entry((at, transactions): &(At, Vec<Transaction>)) -> String {
    let mut text = format!("entry {} at {}, {} transactions\n", at.index, at.stamp.0, transactions.len());
    let shown = if transactions.len() > 20 { 0 } else { transactions.len() };
    for Transaction { request, caller, not_after, call, .. } in transactions.iter().take(shown) {
        text += &format!("  {request:?} {caller:?} {call:?} until {not_after:?}\n");
    }
    text
}
