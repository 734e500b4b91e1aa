//! A random history in which twelve months are closed.

use crate::chance::{Dice, Sender, Verb};
use crate::model::Model;
use ledger::rules::SetPolicy;
use ledger::stamp::{DAY_MS, Month};
use ledger::{Answer, Caller, Policy, Position, Province, Stamp, Transaction};

/// The most transactions of an entry.
const ENTRY_MAX: u64 = 4;
/// Entries at the same time, on average.
const AT_ONCE: u64 = 10;

/// The policies of the pilot, of January 2026 and of October 2026, each with the number of months that
/// are closed before it applies.
const POLICIES: [(usize, Policy); 3] =
    [(0, Policy::PILOT_2024), (3, Policy::NATIONAL_2026), (8, Policy::OCTOBER_2026)];

/// The frequencies of the verbs. Money and payments are more frequent than in the tests of the
/// ledger. Deaths are rare, and the policy only changes with the rules. Otherwise, the last months would have few payments.
fn verbs() -> Vec<(Verb, u16)> {
    let frequency = |(verb, usual): &(Verb, u16)| match verb {
        Verb::RegisterDeath | Verb::TerminateInsurance | Verb::SetPolicy => (*verb, 0),
        Verb::SetInsuranceStatus => (*verb, 8),
        Verb::CreditAccount | Verb::SetQuota => (*verb, 2 * usual),
        Verb::Settle => (*verb, 6 * usual),
        _ => (*verb, *usual),
    };
    Verb::ALL.iter().map(frequency).collect()
}

/// An entry of the log.
pub struct Entry {
    pub stamp: Stamp,
    pub transactions: Vec<Transaction>,
    /// The answers of the naive model.
    pub answers: Vec<Answer>,
}

pub struct History {
    pub entries: Vec<Entry>,
    /// The closed months.
    pub months: Vec<Month>,
    /// The registered provinces.
    pub provinces: Vec<Province>,
}

impl History {
    /// Creates a history of roughly this many transactions. `first` is the log index of its first
    /// entry.
    pub fn new(seed: u64, transactions: u64, first: u64) -> History {
        let mut dice = Dice::with_verbs(seed, verbs());
        let mut sender = Sender::new();
        let mut model = Model::new();
        let mut entries = Vec::new();
        let mut months = Vec::new();
        let pause = 365 * DAY_MS * AT_ONCE * (1 + ENTRY_MAX) / 2 / transactions;
        let mut asked = sender.prelude(0, first);
        let mut policies = POLICIES.into_iter().peekable();
        while months.len() < 12 {
            let index = first + entries.len() as u64;
            let stamp = Stamp(sender.stamp);
            let month = model.clearing;
            model.open_entry(stamp.0);
            let answer = |(offset, asked)| model.answer(Position { index, offset }, asked);
            let answers = (0..).zip(&asked).map(answer).collect();
            model.close_entry(index);
            entries.push(Entry { stamp, transactions: asked, answers });
            if index > first && model.clearing != month {
                months.push(month);
            }
            if dice.throw().is_multiple_of(AT_ONCE) {
                sender.stamp += dice.throw() % (2 * pause);
            }
            let size = 1 + dice.throw() % ENTRY_MAX;
            asked = (0..size).map(|_| sender.transaction(&model, &dice.ask())).collect();
            if let Some((_, policy)) = policies.next_if(|(closed, _)| *closed <= months.len()) {
                let effective = Stamp(sender.stamp);
                asked.push(sender.plain(Caller::National, SetPolicy { effective, policy }.into()));
            }
        }
        History { entries, months, provinces: model.provinces.into_keys().collect() }
    }
}
