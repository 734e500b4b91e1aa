//! Plays a random history, and takes some of its transactions as mistakes.

use super::copy::LedgerCopy;
use super::page::snake_case;
use crate::model::Model;
use crate::random::{RequestPlan, Rng, Sender, Step, TransactionType, world};
use ledger::decision::Events;
use ledger::rules::{ActivateRules, Genesis, SetAccountKeeping};
use ledger::stamp::{DAY_MS, HOUR_MS};
use ledger::{At, Call, Caller, Fen, Outcome, Position, Stamp, State, Transaction, apply, dry_run, level};
use std::collections::{BTreeMap, BTreeSet};

const STEPS: usize = 900;
/// A history has one mistake of each transaction type in so many steps, so that frequent transaction types do
/// not take all the time.
const STEPS_PER_MISTAKE: usize = 450;
/// A month passes after so many steps, so that there are lines to clear.
const STEPS_PER_MONTH: usize = 200;
/// The policies with which histories begin, by their numbers in `world`. Today's is the most frequent one.
const FIRST_POLICIES: [u8; 8] = [8, 5, 9, 0, 8, 10, 4, 6];
/// The times after which a mistake is noticed.
const DELAYS_MS: [u64; 8] = [0, 0, 0, HOUR_MS, HOUR_MS, 2 * DAY_MS, 2 * DAY_MS, 32 * DAY_MS];

/// A transaction that should not have been sent, at the moment at which that is noticed.
pub struct Mistake {
    pub transaction: Transaction,
    pub events: Events,
    pub delay_ms: u64,
    /// The ledger as it would be without the mistake.
    pub without: LedgerCopy,
    /// The ledger as it is.
    pub with: LedgerCopy,
}

pub struct History<'a> {
    rng: Rng,
    sender: Sender,
    state: State,
    /// The random transactions are made to fit this.
    model: Model,
    /// The transaction types that count as mistakes.
    transaction_types: &'a BTreeSet<String>,
    mistakes_by_transaction_type: BTreeMap<&'static str, usize>,
    step: usize,
}

/// The usual frequency of a transaction type, or a higher one if it would be done too rarely.
fn frequency(&(transaction_type, usual): &(TransactionType, u16)) -> (TransactionType, u16) {
    let frequency = match transaction_type {
        TransactionType::Genesis | TransactionType::ActivateRules | TransactionType::WithdrawRecovery => 0,
        TransactionType::TerminateInsurance | TransactionType::RegisterDeath => 4,
        TransactionType::AbandonTransfer | TransactionType::SetPolicy | TransactionType::Plain => usual,
        TransactionType::AcceptOffer | TransactionType::Payout | TransactionType::ReduceQuota => 2 * usual,
        TransactionType::DeclineOffer | TransactionType::DeclineApplication => 3 * usual,
        TransactionType::ConfirmRecall
        | TransactionType::CompleteTransfer
        | TransactionType::FailTransfer
        | TransactionType::Recover => 3 * usual,
        TransactionType::SetPriority | TransactionType::FundPrepayment | TransactionType::PayPremium => {
            3 * usual
        }
        TransactionType::RegisterArea
        | TransactionType::RecallPrepayment
        | TransactionType::ReplaceInstitution => 24,
        _ => usual.max(10),
    };
    (transaction_type, frequency)
}

impl<'a> History<'a> {
    pub fn new(seed: u64, transaction_types: &'a BTreeSet<String>) -> History<'a> {
        History {
            rng: Rng::with_types(seed, TransactionType::ALL.iter().map(frequency).collect()),
            sender: Sender::new(),
            state: State::new(),
            model: Model::new(),
            transaction_types,
            mistakes_by_transaction_type: BTreeMap::new(),
            step: 0,
        }
    }

    /// Plays the history. It goes on with each mistake, whatever `correct` does with the copies. That returns
    /// false for a mistake without an effect, which does not use up the turn of its transaction type.
    pub fn play(mut self, mut correct: impl FnMut(Mistake) -> bool) {
        self.begin(&mut correct);
        for step in 1..=STEPS {
            self.step = step;
            if step.is_multiple_of(STEPS_PER_MONTH) {
                self.sender.stamp += 31 * DAY_MS;
            }
            match self.rng.next_step() {
                Step::Wait(span) => self.sender.stamp = self.sender.stamp.saturating_add_signed(span),
                Step::Focus(pick) => self.sender.focus = Some(world::person(pick)),
                // The limits that floods reach have tests of their own.
                Step::Flood(_) => {}
                Step::Entry(plans) => {
                    for plan in plans {
                        let transaction = self.sender.transaction(&self.model, &orderly(plan));
                        if !has_largest_amount(&transaction.call) {
                            self.send(transaction, &mut correct);
                        }
                    }
                }
            }
        }
    }

    /// Prepares a ledger at the latest level, in which some provinces keep their accounts outside.
    fn begin(&mut self, correct: &mut impl FnMut(Mistake) -> bool) {
        let [policy_pick, outside_picks @ ..] = self.rng.next_u64().to_le_bytes();
        let policy = FIRST_POLICIES[usize::from(policy_pick) % FIRST_POLICIES.len()];
        let genesis = Genesis { cluster: [7; 16], policy: world::policy(policy) };
        let genesis = self.sender.new_transaction(Caller::National, genesis.into());
        // The prelude is one entry, and has a genesis of its own.
        self.send(genesis, correct);
        self.state = State::new();
        self.model = Model::new();
        let prelude = self.sender.prelude(policy, 1);
        self.apply(&prelude);

        let activation = ActivateRules { level: level::LATEST };
        let activation = self.sender.new_transaction(Caller::National, activation.into());
        self.send(activation, correct);
        for (area, pick) in [0, 2, 4, 6].into_iter().zip(outside_picks) {
            let keeping = SetAccountKeeping {
                province: world::province(area),
                effective: Stamp(self.sender.stamp),
                outside: pick < 100,
                application_seconds: (pick < 100).then_some(86_400),
            };
            let keeping = self.sender.new_transaction(Caller::National, keeping.into());
            self.apply(&[keeping]);
        }
    }

    fn send(&mut self, transaction: Transaction, correct: &mut impl FnMut(Mistake) -> bool) {
        let Some(events) = self.events_if_mistake(&transaction) else { return self.apply(&[transaction]) };
        let now = self.state.time().max(Stamp(self.sender.stamp));
        let is_stable = !self.has_changeover_after(now)
            && (matches!(transaction.call, Call::MergeArea(_)) || !self.has_merger_after(now));
        let delay_ms = if is_stable { DELAYS_MS[self.step % DELAYS_MS.len()] } else { 0 };
        let noticed = now.plus_ms(delay_ms);
        let without = LedgerCopy::at(&self.state, noticed);
        self.apply(std::slice::from_ref(&transaction));
        let with = LedgerCopy::at(&self.state, noticed);
        let transaction_type = transaction.call.name();
        if correct(Mistake { transaction, events, delay_ms, without, with }) {
            *self.mistakes_by_transaction_type.entry(transaction_type).or_default() += 1;
        }
    }

    /// The events of a transaction, if an agency sends it, the ledger will carry it out, and its transaction
    /// type has its turn.
    fn events_if_mistake(&mut self, transaction: &Transaction) -> Option<Events> {
        let name = transaction.call.name();
        let is_of_agency =
            matches!(transaction.caller, Caller::National | Caller::Province(_) | Caller::Agency(_));
        let has_turn = self
            .mistakes_by_transaction_type
            .get(name)
            .is_none_or(|count| count * STEPS_PER_MISTAKE < self.step);
        if !is_of_agency || !has_turn || !self.transaction_types.contains(&snake_case(name)) {
            return None;
        }
        let at = self.next_entry();
        match dry_run(&mut self.state, at, transaction) {
            Outcome::Done(events) => Some(events),
            Outcome::Refused(..) => None,
        }
    }

    /// True if a province will change where it keeps its accounts. The page leaves a correction after that to
    /// its book.
    fn has_changeover_after(&self, now: Stamp) -> bool {
        let mut changeovers =
            self.state.provinces.iter().flat_map(|(_, record)| record.keeping.iter().flatten());
        changeovers.any(|(date, _)| *date > now)
    }

    /// True if areas will be merged. A way back may then have no area to return to.
    fn has_merger_after(&self, now: Stamp) -> bool {
        self.state.mergers.iter().any(|(_, merger)| merger.month > now.month())
    }

    fn next_entry(&self) -> At {
        At { index: self.state.position.index + 1, stamp: Stamp(self.sender.stamp) }
    }

    fn apply(&mut self, transactions: &[Transaction]) {
        let at = self.next_entry();
        apply(&mut self.state, at, transactions);
        self.model.begin_entry(at.stamp.0);
        for (offset, transaction) in (0..).zip(transactions) {
            self.model.answer(Position { index: at.index, offset }, transaction);
        }
        self.model.end_entry(at.index);
    }
}

/// True for an amount after which no credit fits into the account, not even a correction (rule
/// `account-amounts`).
fn has_largest_amount(call: &Call) -> bool {
    let amount = match call {
        Call::CreditAccount(credit) => credit.amount,
        Call::BookCredit(credit) => credit.amount,
        Call::FundQuota(funding) => funding.amount,
        Call::SetQuota(request) => request.amount,
        _ => return false,
    };
    amount == Fen::MAX
}

/// The same plan with a fresh request id and no deadline. An agency acts for a person in most cases.
fn orderly(plan: RequestPlan) -> RequestPlan {
    let caller = if plan.caller < 64 { 0 } else { 200 + plan.caller % 2 };
    RequestPlan { caller, id: 0, deadline: plan.deadline % 2, ..plan }
}
