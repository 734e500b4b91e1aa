//! A random history in which twelve months are closed.

use crate::model::Model;
use crate::random::{Rng, Sender, TransactionType};
use ledger::rules::SetPolicy;
use ledger::stamp::{DAY_MS, Month};
use ledger::{Answer, Call, Caller, Policy, Position, Province, Stamp, Transaction};

/// The maximum number of transactions of an entry.
const MAX_ENTRY_TRANSACTIONS: u64 = 4;
/// Entries at the same time, on average.
const ENTRIES_PER_INSTANT: u64 = 10;

/// The policies of the pilot, of January 2026 and of October 2026, each with the number of months that
/// are closed before it applies.
const POLICIES: [(usize, Policy); 3] =
    [(0, Policy::PILOT_2024), (3, Policy::NATIONAL_2026), (8, Policy::OCTOBER_2026)];

/// The frequencies of the transaction types. Money and payments are more frequent than in the tests of the
/// ledger. Deaths are rare, and the policy only changes with the rules. Otherwise, the last months would have
/// few payments.
fn transaction_types() -> Vec<(TransactionType, u16)> {
    let frequency = |(transaction_type, default): &(TransactionType, u16)| match transaction_type {
        TransactionType::RegisterDeath | TransactionType::TerminateInsurance | TransactionType::SetPolicy => {
            (*transaction_type, 0)
        }
        TransactionType::SetInsuranceStatus => (*transaction_type, 8),
        TransactionType::CreditAccount | TransactionType::SetQuota => (*transaction_type, 2 * default),
        TransactionType::Settle => (*transaction_type, 6 * default),
        _ => (*transaction_type, *default),
    };
    TransactionType::ALL.iter().map(frequency).collect()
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
    /// Creates a history of roughly this many transactions. `first` is the log index of its first entry.
    pub fn new(seed: u64, transactions: u64, first: u64) -> History {
        let mut rng = Rng::with_types(seed, transaction_types());
        let mut sender = Sender::new();
        let mut model = Model::new();
        let mut entries = Vec::new();
        let mut months = Vec::new();
        let mean_gap_ms =
            365 * DAY_MS * ENTRIES_PER_INSTANT * (1 + MAX_ENTRY_TRANSACTIONS) / 2 / transactions;
        let mut pending = sender.prelude(0, first);
        let mut policies = POLICIES.into_iter().peekable();
        while months.len() < 12 {
            let index = first + entries.len() as u64;
            let stamp = Stamp(sender.stamp);
            let month = model.first_open_month;
            model.begin_entry(stamp.0);
            let answer = |(offset, transaction)| model.answer(Position { index, offset }, transaction);
            let answers = (0..).zip(&pending).map(answer).collect();
            model.end_entry(index);
            entries.push(Entry { stamp, transactions: pending, answers });
            if index > first && model.first_open_month != month {
                months.push(month);
            }
            if rng.next_u64().is_multiple_of(ENTRIES_PER_INSTANT) {
                sender.stamp += rng.next_u64() % (2 * mean_gap_ms);
            }
            let size = 1 + rng.next_u64() % MAX_ENTRY_TRANSACTIONS;
            // The real leader would correct made-up restrictions, with log entries that the history does not
            // have.
            pending = std::iter::repeat_with(|| sender.transaction(&model, &rng.next_request()))
                .filter(|transaction| !matches!(transaction.call, Call::SetRestrictions(_)))
                .take(size as usize)
                .collect();
            if let Some((_, policy)) = policies.next_if(|(closed, _)| *closed <= months.len()) {
                let effective = Stamp(sender.stamp);
                pending
                    .push(sender.new_transaction(Caller::National, SetPolicy { effective, policy }.into()));
            }
        }
        History { entries, months, provinces: model.provinces.into_keys().collect() }
    }
}
