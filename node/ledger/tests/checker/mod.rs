//! Runs the rules and the simple model side by side. Both must give the same answers and hold the
//! same records.

mod outside;
mod pairs;
mod queries;
mod replica;
mod report;

pub use replica::Replica;
pub use report::Report;

use crate::chance::{Dice, Sender, Start, Step};
use crate::model::Model;
use ledger::rules::{DisputeClearing, LiftSuspension, Suspend};
use ledger::{Answer, At, Call, Position, Stamp, Transaction, apply, audit, forecast};
use std::io::Write;

/// An error describes the difference.
pub type Law = Result<(), String>;

/// The entries of a history, as they were in the log.
pub type Log = Vec<(At, Vec<Transaction>)>;

/// The thoroughness of the comparison.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Care {
    /// Compares the changes of each entry, and everything now and then.
    Quick,
    /// Compares and audits everything after each entry.
    Thorough,
}

/// Entries between two full comparisons in the quick mode.
const EVERY: u64 = 400;
/// Entries after which the states are stored.
const STORED_EVERY: u64 = 23;

pub struct Pair {
    pub plain: Replica,
    /// A second state. It makes a forecast before each entry, and restarts whenever it is
    /// stored.
    forecasting: Replica,
    pub model: Model,
    pub sender: Sender,
    pub log: Log,
    pub answers: Vec<Answer>,
    care: Care,
}

impl Pair {
    pub fn new(care: Care) -> Pair {
        let plain = Replica::default();
        let forecasting = Replica::default();
        let model = Model::new();
        let sender = Sender::new();
        let log = vec![];
        let answers = vec![];
        Pair { plain, forecasting, model, sender, log, answers, care }
    }

    /// Starts a history.
    pub fn start(&mut self, start: Start, report: &mut Report) -> Law {
        if start.bare {
            return Ok(());
        }
        let prelude = self.sender.prelude(start.policy, 1);
        self.entry(prelude, report)
    }

    pub fn step(&mut self, step: &Step, report: &mut Report) -> Law {
        match step {
            Step::Wait(span) => {
                self.sender.stamp = self.sender.stamp.saturating_add_signed(*span);
                Ok(())
            }
            Step::Focus(pick) => {
                self.sender.focus = (pick % 5 > 0).then(|| crate::chance::world::person(*pick));
                Ok(())
            }
            Step::Flood(pick) => {
                let flood = self.sender.flood(&self.model, *pick);
                self.entry(flood, report)
            }
            Step::Entry(asks) => {
                let sender = &mut self.sender;
                let entry = asks.iter().map(|ask| sender.transaction(&self.model, ask)).collect();
                self.entry(entry, report)
            }
        }
    }

    fn entry(&mut self, transactions: Vec<Transaction>, report: &mut Report) -> Law {
        let stamp = self.sender.stamp;
        let at = At { index: self.log.len() as u64 + 1, stamp: Stamp(stamp) };
        let foreseen = transactions.first().map(|first| forecast(&mut self.forecasting.state, at, first));
        if at.index.is_multiple_of(STORED_EVERY) {
            self.store()?;
        }
        self.log.push((at, transactions));
        let (_, transactions) = self.log.last().expect("just now");
        // The state between the transactions of one entry cannot be seen.
        let is_alone = transactions.len() == 1 && self.model.rule_level >= 5;
        let before = is_alone.then(|| outside::accounts(&self.plain.state));
        let answers = apply(&mut self.plain.state, at, transactions);
        if let Some(before) = before {
            outside::check(&before, &answers[0], &self.plain.state)?;
        }
        let again = apply(&mut self.forecasting.state, at, transactions);
        if again != answers || self.forecasting.state.root != self.plain.state.root {
            return Err(format!("{at:?}: a forecast or a restart leaves a trace"));
        }
        if foreseen.as_ref() != answers.first().map(|answer| &answer.outcome) {
            return Err(format!("{at:?} {answers:?}\n  forecast: {foreseen:?}"));
        }
        self.model.open_entry(stamp);
        for (place, (asked, is)) in transactions.iter().zip(&answers).enumerate() {
            let position = Position { index: at.index, offset: place as u16 };
            if let Call::Suspend(Suspend { file, .. })
            | Call::LiftSuspension(LiftSuspension { file, .. })
            | Call::DisputeClearing(DisputeClearing { file, .. }) = asked.call
                && self.model.knows(file) != (asked.call.level() <= self.model.rule_level)
            {
                return Err(format!("{position} {asked:?} needs another level"));
            }
            if asked.call.level() >= 5 && self.model.rule_level < 5 {
                return Err(format!("{position} {asked:?} would not be let into the log"));
            }
            let should = self.model.answer(position, asked);
            if *is != should {
                return Err(format!("{position} {asked:?}\n  contract: {is:?}\n  naive:    {should:?}"));
            }
            report.note(&self.model, asked, is);
        }
        self.model.close_entry(at.index);
        self.answers.extend(answers);
        match self.care == Care::Thorough || at.index.is_multiple_of(EVERY) {
            true => self.compare(),
            false => self.model.compare(&self.plain.state, false),
        }
    }

    /// Stores both states, and compares their parts. One state then restarts from what was
    /// stored.
    fn store(&mut self) -> Law {
        self.plain.store()?;
        self.forecasting.store()?;
        let plain = &self.plain.stored();
        let forecasting = &self.forecasting.stored();
        let mut names = plain.keys().chain(forecasting.keys());
        if let Some(name) = names.find(|name| plain.get(*name) != forecasting.get(*name)) {
            return Err(format!("part {name:?} is stored differently after forecasts and restarts"));
        }
        self.forecasting.restart();
        Ok(())
    }

    /// Compares and audits everything.
    fn compare(&self) -> Law {
        self.model.compare(&self.plain.state, true)?;
        self.compare_queries()?;
        let audit = audit(&self.plain.state);
        if audit.is_clean() { Ok(()) } else { Err(format!("the audit finds: {audit}")) }
    }

    /// Makes the last comparison of a history.
    pub fn end(&mut self) -> Law {
        self.store()?;
        self.compare()
    }
}

/// Plays a history on both ledgers.
pub fn play(start: Start, steps: &[Step], care: Care, report: &mut Report) -> Result<Pair, String> {
    let mut pair = Pair::new(care);
    pair.start(start, report)?;
    for step in steps {
        pair.step(step, report)?;
    }
    pair.end()?;
    Ok(pair)
}

/// Plays a random world until so many transactions were decided. If there is a difference, plays it
/// again more thoroughly and shortens it.
pub fn play_world(seed: u64, report: &mut Report) -> Result<u64, String> {
    let mut dice = Dice::new(seed);
    let start = dice.start();
    let length = [400, 1_500, 3_000, 3_000, 6_000][(dice.throw() % 5) as usize];
    let length = if start.bare { 300 } else { length };
    let mut pair = Pair::new(Care::Quick);
    let mut steps = vec![];
    let mut law = pair.start(start, report);
    while law.is_ok() && pair.answers.len() < length {
        let step = dice.step();
        law = pair.step(&step, report);
        steps.push(step);
    }
    match law.and_then(|()| pair.end()) {
        Ok(()) => Ok(pair.answers.len() as u64),
        Err(what) => Err(cut_down(start, steps, what)),
    }
}

/// Plays a short world with a flood of this kind in the middle.
pub fn play_flood(kind: u8, report: &mut Report) -> Result<u64, String> {
    let mut dice = Dice::new(u64::from(kind));
    let start = Start { bare: false, policy: kind };
    let mut steps: Vec<Step> = (0..80).map(|_| dice.step()).collect();
    steps.push(Step::Flood(kind));
    steps.extend((0..80).map(|_| dice.step()));
    match play(start, &steps, Care::Quick, report) {
        Ok(pair) => Ok(pair.answers.len() as u64),
        Err(what) => Err(cut_down(start, steps, what)),
    }
}

/// Shortens a history with a difference. It ends at the first difference, and no step can be left
/// out.
fn cut_down(start: Start, mut steps: Vec<Step>, mut what: String) -> String {
    // Shortening takes minutes, and the test runner would hold back a printed line until then.
    writeln!(std::io::stderr(), "a difference, whose history is being shortened: {what}").expect("written");
    let differs = |steps: &[Step], care| -> Option<(usize, String)> {
        let mut pair = Pair::new(care);
        let mut silent = Report::new();
        let mut law = pair.start(start, &mut silent);
        let mut done = 0;
        while law.is_ok() && done < steps.len() {
            law = pair.step(&steps[done], &mut silent);
            done += 1;
        }
        let what = law.and_then(|()| pair.end()).err()?;
        let last = &pair.log[pair.log.len().saturating_sub(8)..];
        let last: String = last.iter().map(told).collect();
        Some((done, format!("{what}\nthe last entries:\n{last}")))
    };
    if let Some((done, again)) = differs(&steps, Care::Thorough) {
        steps.truncate(done);
        what = again;
    }
    let care = if differs(&steps, Care::Quick).is_some() { Care::Quick } else { Care::Thorough };
    let mut size = steps.len() / 2;
    while size > 0 {
        let mut from = 0;
        while from < steps.len() {
            let mut fewer = steps.clone();
            fewer.drain(from..(from + size).min(steps.len()));
            match differs(&fewer, care) {
                Some((done, again)) => {
                    steps = fewer;
                    steps.truncate(done);
                    what = again;
                }
                None => from += size,
            }
        }
        size /= 2;
    }
    format!("after {} steps: {what}", steps.len())
}

/// Describes an entry in a few lines, and a long one by its length.
fn told((at, asked): &(At, Vec<Transaction>)) -> String {
    let mut told = format!("entry {} at {}, {} transactions\n", at.index, at.stamp.0, asked.len());
    let shown = if asked.len() > 20 { 0 } else { asked.len() };
    for Transaction { request, caller, not_after, call, .. } in asked.iter().take(shown) {
        told += &format!("  {request:?} {caller:?} {call:?} until {not_after:?}\n");
    }
    told
}
