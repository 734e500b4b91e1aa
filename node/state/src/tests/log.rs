//! A random log of real transactions, and the expected result of each entry.

use super::*;
use ledger::rules::{ActivateRules, ClosePeriod, RegisterArea, Tick};
use ledger::stamp::{HOUR_MS, MINUTE_MS};
use ledger::{Area, Call, Caller, Month, Policy, RequestId};
use proto::v1;
use rand::seq::IndexedRandom;
use std::time::{SystemTime, UNIX_EPOCH};
use workload::{Family, Kind, Plan, RequestMix, Traffic, TrafficProfile};

/// The areas of the test logs.
const AREAS: [&str; 2] = ["320500", "410100"];
/// The money that comes into an account, and the largest amount, in fen.
const CREDIT: u64 = 100_000;
const MAX_AMOUNT: u64 = 30_000;
const MIX: [(Kind, u32); 8] = [
    (Kind::Settle, 4),
    (Kind::Refund, 4),
    (Kind::Propose, 3),
    (Kind::Accept, 4),
    (Kind::SetQuota, 4),
    (Kind::Release, 1),
    (Kind::PayPremium, 4),
    (Kind::Hold, 1),
];

/// A log entry, and its expected result.
pub(super) struct TestEntry {
    log: LogId,
    membership: Option<Vec<u8>>,
    /// The leader's stamp and the transactions, if it has any.
    content: Option<(Stamp, Vec<Transaction>)>,
    /// The journal's record of it.
    record: Option<JournalRecord>,
    applied: Applied,
}

impl TestEntry {
    /// Applies it. The answers must be right.
    pub(super) fn apply(&self, state: &State) -> Result<(), Fault> {
        let batch = self.record.as_ref().map(|record| record.batch.clone());
        let answers = state.apply(Entry { log: self.log, membership: self.membership.clone(), batch })?;
        let expected = self.record.as_ref().map_or(&[][..], |record| &record.answers[..]);
        assert!(answers[..] == *expected, "{:?}: other answers: {answers:?}, not {expected:?}", self.log);
        Ok(())
    }

    pub(super) fn batch(&self) -> Option<&Batch> {
        self.record.as_ref().map(|record| &record.batch)
    }

    /// Reports its successful transactions to the traffic generator.
    fn report_created(&self, traffic: &mut Traffic) {
        let transactions = self.content.iter().flat_map(|(_, transactions)| transactions);
        let answers = self.record.iter().flat_map(|record| &record.answers);
        for (transaction, answer) in transactions.zip(answers) {
            if matches!(answer.outcome, Outcome::Done(_)) && !answer.repeated {
                let index = answer.position.index;
                let place = answer.position.offset.into();
                traffic.record_done(&wire::transaction_to_proto(transaction), index, place);
            }
        }
    }

    /// Applies it to a plain ledger.
    pub(super) fn decide(&self, ledger: &mut ledger::State) {
        if let Some((stamp, transactions)) = &self.content {
            ledger::apply(ledger, At { index: self.log.index, stamp: *stamp }, transactions);
        }
    }

    /// Its first transaction with the outcome, if it has one that was not decided before.
    pub(super) fn first(&self) -> Option<(Stamp, &Transaction, &Outcome)> {
        let ((stamp, transactions), record) = self.content.as_ref().zip(self.record.as_ref())?;
        let answer = record.answers.first().filter(|answer| !answer.repeated)?;
        Some((*stamp, transactions.first()?, &answer.outcome))
    }
}

/// The size of a test log.
#[derive(Clone, Copy)]
pub(super) struct Shape {
    pub(super) entries: u64,
    pub(super) persons: u64,
    /// Things that happen in one entry, at most. Each is up to three transactions.
    pub(super) steps: usize,
}

/// A log, and the ledger that it leads to.
pub(super) struct TestLog {
    pub(super) entries: Vec<TestEntry>,
    pub(super) ledger: ledger::State,
}

impl TestLog {
    /// A log whose second half has the newest rules.
    pub(super) fn random(seed: u64, shape: Shape) -> TestLog {
        TestLog::at_level(seed, shape, ledger::level::LATEST)
    }

    /// A log whose second half has this level of the rules.
    pub(super) fn at_level(seed: u64, shape: Shape, level: u16) -> TestLog {
        let mut builder = EntryBuilder::new(seed);
        let mut sent = Vec::new();
        let areas = AREAS.to_vec();
        let families = shape.persons.div_ceil(2) as usize;
        let plan = Plan { areas, families, credit: CREDIT, quota: 0, account_ratio: 0.3, seed };
        let habits = TrafficProfile {
            mix: RequestMix(MIX.to_vec()),
            max_amount: MAX_AMOUNT,
            all_or_nothing_ratio: 0.0,
            unusual_ratio: 0.5,
        };
        let mut traffic = Traffic::new(plan.families().into(), habits, seed);
        let mut log = TestLog { entries: Vec::new(), ledger: ledger::State::new() };
        builder.begin();
        for index in 1..=shape.entries {
            for _ in 0..builder.rng.random_range(0..=shape.steps) {
                match builder.rng.random_range(0..12) {
                    0 | 1 => {
                        let family: &Family = traffic.families.choose(&mut builder.rng).expect("families");
                        family.enrol(CREDIT, builder.time()).into_iter().for_each(|ask| builder.add(ask));
                    }
                    2 => {
                        builder.push(Caller::National, ClosePeriod { month: builder.now.month().previous() })
                    }
                    3 => builder.entry.extend(sent.choose(&mut builder.rng).cloned()),
                    4 => builder.push(Caller::Node, Tick),
                    _ => builder.add(traffic.next_request(builder.time())),
                }
            }
            // Some entries are a new leader's, or change members.
            let is_blank = index > 1 && (index.is_multiple_of(40) || builder.rng.random_range(0..8) == 0);
            let is_blank = is_blank && index != shape.entries / 2;
            if index == shape.entries / 2 {
                builder.push(Caller::National, ActivateRules { level });
            }
            let transactions = builder.finish();
            sent.truncate(40);
            sent.splice(0..0, transactions.iter().take(10).cloned());
            log.push((!is_blank).then_some((builder.now, transactions)));
            log.entries.last().expect("it was added").report_created(&mut traffic);
            builder.now = builder.now.plus_ms(builder.rng.random_range(0..40) * MINUTE_MS);
        }
        log
    }

    /// Appends an entry, and decides it.
    pub(super) fn push(&mut self, content: Option<(Stamp, Vec<Transaction>)>) {
        let index = self.entries.len() as u64 + 1;
        let membership = index.is_multiple_of(40).then(|| format!("members at {index}").into_bytes());
        let record = content.as_ref().map(|(stamp, transactions)| {
            let batch = Batch::new(*stamp, transactions.clone());
            let answers = ledger::apply(&mut self.ledger, At { index, stamp: *stamp }, transactions);
            JournalRecord { index, stamp: self.ledger.now.0, batch, answers: answers.into() }
        });
        let log = LogId { term: 1 + index / 50, node: 11_000_001, index };
        let applied = Applied {
            log: Some(log),
            membership: membership.clone().unwrap_or_else(|| self.at(index - 1).membership),
            digest: self.ledger.digest,
            time: self.ledger.time(),
        };
        self.entries.push(TestEntry { log, membership, content, record, applied });
    }

    /// Appends an entry that registers areas: each is a part of its own.
    pub(super) fn register_areas(&mut self, codes: std::ops::Range<u32>) {
        let mut builder = EntryBuilder {
            now: self.ledger.now,
            request_count: (self.entries.len() as u64) << 32,
            ..EntryBuilder::new(0)
        };
        for area in codes.filter_map(Area::new) {
            builder.push(Caller::National, RegisterArea { area });
        }
        self.push(Some((builder.now, builder.finish())));
    }

    /// The position and the digest of a state there.
    pub(super) fn at(&self, index: u64) -> Applied {
        let before = index.checked_sub(1);
        before.map_or_else(Applied::default, |place| self.entries[place as usize].applied.clone())
    }

    /// Applies what the state does not have yet, up to an index.
    pub(super) fn replay(&self, state: &State, upto: u64) -> Result<(), Fault> {
        let from = state.applied().index() as usize;
        self.entries[from..upto as usize].iter().try_for_each(|entry| entry.apply(state))
    }

    /// Asserts that the state is consistent at its index, replays the rest of the log, and asserts that
    /// again.
    pub(super) fn assert_replays_to_end(&self, state: &State, what: &str) {
        self.assert_consistent(state, what);
        self.replay(state, self.entries.len() as u64).unwrap_or_else(|fault| panic!("{what}: {fault}"));
        self.assert_consistent(state, what);
        assert_eq!(state.applied().index(), self.entries.len() as u64, "{what}");
    }

    /// The state must be the log's at its index, in memory and on disk.
    pub(super) fn assert_consistent(&self, state: &State, what: &str) {
        let applied = state.applied();
        assert_eq!(applied, self.at(applied.index()), "{what}: a state that never was");
        let reread = state.check_disk(&|_| true).unwrap_or_else(|fault| panic!("{what}: {fault}"));
        let check = reread.expect("nobody ended it");
        let DiskCheck { applied: stored, same, different, .. } = &check;
        let ledger = state.ledger_to_audit(&check).expect("it can be read");
        assert!(*same > 0 && *different == 0, "{what}: {different} parts differ on disk, {same} do not");
        assert_eq!((stored, ledger.digest), (&applied, applied.digest), "{what}: another state on disk");
        let audit = state.audit(&check, &|_| true).expect("it can be read").expect("nobody ended it");
        assert!(audit.is_clean(), "{what}: {audit}");
    }

    /// Every entry that the journal says it covers must read as it was decided.
    pub(super) fn assert_journal_matches(&self, state: &State, what: &str) -> Result<(), Fault> {
        let mut next = 1;
        let mut entries = Vec::new();
        loop {
            let page = state.journal_read(next, 20_000)?;
            // Only MARK knows that an index without a record is no gap.
            let lacks_mark = state.recovery_notes().iter().any(|note| note.contains("MARK"));
            assert!(page.missing.is_none() || lacks_mark, "{what}: {:?}", page.missing);
            entries.extend(page.entries);
            assert!(page.next > next, "{what}: no progress at {next}");
            next = page.next;
            if next > page.covered {
                break;
            }
        }
        let expected = self.records(1, next - 1);
        assert!(entries == expected, "{what}: {} entries told, {} expected", entries.len(), expected.len());
        Ok(())
    }

    /// The journal's records of these entries.
    pub(super) fn records(&self, from: u64, upto: u64) -> Vec<JournalRecord> {
        let records = self.entries.iter().filter_map(|entry| entry.record.clone());
        records.filter(|record| (from..=upto).contains(&record.index)).collect()
    }
}

/// Writes the transactions of one entry after the other.
pub(super) struct EntryBuilder {
    pub(super) rng: SmallRng,
    pub(super) now: Stamp,
    request_count: u64,
    entry: Vec<Transaction>,
}

impl EntryBuilder {
    /// Begins in the last hours of a month.
    pub(super) fn new(seed: u64) -> EntryBuilder {
        let now = Stamp(Month { year: 2026, month: 4 }.start().0 - 12 * HOUR_MS);
        EntryBuilder { rng: SmallRng::seed_from_u64(seed), now, request_count: 0, entry: Vec::new() }
    }

    pub(super) fn time(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.now.0)
    }

    /// Gives the entry, and begins the next one.
    pub(super) fn finish(&mut self) -> Vec<Transaction> {
        std::mem::take(&mut self.entry)
    }

    pub(super) fn push(&mut self, caller: Caller, call: impl Into<Call>) {
        self.request_count += 1;
        let mut request = RequestId::earliest_at(self.now.0);
        request.0[8..].copy_from_slice(&self.request_count.to_be_bytes());
        let not_after = None;
        let signature = Vec::new();
        self.entry.push(Transaction { request, caller, not_after, signature, call: call.into() });
    }

    /// Adds a request of the traffic generator.
    pub(super) fn add(&mut self, ask: workload::Request) {
        let transaction = wire::transaction_from_proto(&workload::transaction(ask)).expect("well-formed");
        self.push(transaction.caller, transaction.call);
    }

    /// Begins the ledger. Answers are forgotten and proposals lapse soon.
    pub(super) fn begin(&mut self) {
        let policy = Policy { request_window_ms: 3 * HOUR_MS, proposal_days: 1, ..Policy::default() };
        let policy = Some(wire::policy_to_proto(&policy));
        let genesis = v1::Genesis { cluster: wire::cluster_to_proto([9; 16]), policy };
        workload::begin(genesis, &AREAS, self.time()).into_iter().for_each(|ask| self.add(ask));
    }
}
