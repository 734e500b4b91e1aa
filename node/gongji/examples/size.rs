//! Measures a ledger of many persons, each with two relations. `scripts/size.sh` runs these steps:
//!
//! ```text
//! size make DIR PERSONS                       makes the data directory of a cluster's first node
//! size open DIR MIB                           opens it with this much memory, and builds its indexes
//! size pay DIR MIB PERSONS ENTRIES            applies entries of 1000 payments, and takes a snapshot
//! size audit DIR MIB                          audits it
//! size load ADDRESS PERSONS RATE SECONDS      sends payments to a running cluster
//! size aid ADDRESS PERSONS RATE SECONDS       the same, with aid
//! ```
//!
//! 95 % of the payments are those of a tenth of the persons, who are scattered among the others. Their own accounts pay, except
//! in the payments "with aid".

use anyhow::{Context, Result, bail, ensure};
use client::{Client, Insurance, Outcome, Prepared, v1};
use country::Ask;
use ledger::rules::ActivateRules;
use ledger::state::{GrantRecord, PersonNo, PersonRecord, RelationRecord};
use ledger::{Area, Fen, Person, Position, RelationId};
use node::offline::backup::Founder;
use node::platform::clock;
use node::raft::Member;
use node::state::batch::Batch;
use node::state::{Entry, LogId, State, StateSettings};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use std::collections::VecDeque;
use std::path::Path;
use std::time::{Duration, Instant};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const NODE: u64 = 32_000_001;
const AREAS: [&str; 10] =
    ["320500", "410100", "110000", "440100", "510100", "610100", "420100", "330100", "370100", "430100"];
/// Persons that are added between two entries.
const AT_ONCE: u64 = 50_000;
/// The distances between a person and the two donors.
const AWAY: [usize; 2] = [10, 70];

/// The id of the nth person.
fn person(nth: u64) -> uuid::Uuid {
    let hash = blake3::hash(&nth.to_le_bytes());
    uuid::Builder::from_random_bytes(*hash.as_bytes().first_chunk().expect("32 bytes")).into_uuid()
}

fn payment(rng: &mut SmallRng, persons: u64) -> Ask {
    let someone = rng.random_range(0..persons);
    let nth = if rng.random_ratio(1, 20) { someone } else { someone / 10 * 10 };
    let hospital = country::hospital(AREAS[rng.random_range(0..AREAS.len())]);
    country::settle(&person(nth).to_string(), &hospital, rng.random_range(1..200))
}

/// A payment that a donor's quota pays.
fn with_aid(mut ask: Ask) -> Ask {
    if let v1::transaction::Call::Settle(settle) = &mut ask.1 {
        settle.quota_first = true;
    }
    ask
}

/// The most memory that this process has had.
fn peak_mib() -> u64 {
    testbed::process::memory(std::process::id()).0 >> 20
}

/// Does something, and says how long it took.
fn timed<T>(what: &str, work: impl FnOnce() -> T) -> T {
    let begun = Instant::now();
    let done = work();
    println!("{what}: {:.2?}; at most {} MiB", begun.elapsed(), peak_mib());
    done
}

/// Applies requests as the next entry. All must be done. Returns the time that it took.
fn apply(state: &State, asks: impl IntoIterator<Item = Ask>) -> Result<Duration> {
    let of_ledger = |ask| node::wire::transaction_from_proto(&country::transaction(ask));
    let transactions = asks.into_iter().map(of_ledger).collect::<Result<Vec<_>, _>>()?;
    let last = state.applied().log.unwrap_or(LogId { term: 1, node: NODE, index: 0 });
    let log = LogId { index: last.index + 1, ..last };
    let batch = Some(Batch::new(clock::now(), transactions));
    let begun = Instant::now();
    let answers = state.apply(Entry { log, membership: None, batch })?;
    let took = begun.elapsed();
    let refused = answers.iter().find(|answer| !matches!(answer.outcome, ledger::Outcome::Done(_)));
    ensure!(refused.is_none(), "{refused:?}");
    Ok(took)
}

/// Begins a ledger with two persons, of whom the first one helps the second.
fn begin(state: &State) -> Result<()> {
    let now = clock::time_of_day();
    let policy = Some(node::wire::policy_to_proto(&ledger::Policy::default()));
    let genesis = v1::Genesis { cluster: uuid::Uuid::now_v7().to_string(), policy };
    // Areas cannot be opened for the past.
    let soon = Duration::from_secs(1);
    apply(state, country::begin(genesis, &AREAS, now + soon))?;
    std::thread::sleep(soon);
    let level =
        v1::transaction::Call::ActivateRules(v1::ActivateRules { level: ActivateRules::KNOWN.into() });
    apply(state, [(client::Caller::National, level)])?;
    let [donor, beneficiary] = [0, 1].map(|nth| person(nth).to_string());
    let enrol = |person| country::enrol(person, Insurance::Employee, AREAS[0], 1_000_000, now);
    apply(state, [enrol(&donor), enrol(&beneficiary)].concat())?;
    apply(state, [country::propose(&donor, &donor, &beneficiary)])?;
    let relation = format!("{}-0", state.applied().index());
    apply(
        state,
        [country::accept(&beneficiary, &relation), country::set_quota(&donor, &relation, 40_000, None)],
    )?;
    Ok(())
}

/// Adds persons who are like the first two. Rules would take hours for them.
struct Inventor {
    rng: SmallRng,
    person: PersonRecord,
    relation: RelationRecord,
    /// The newest persons.
    numbers: VecDeque<PersonNo>,
}

impl Inventor {
    fn fen(&mut self, most: u64) -> Fen {
        Fen::new(self.rng.random_range(most / 2..most)).expect("a small amount")
    }

    fn add(&mut self, ledger: &mut ledger::State, nth: u64) {
        let code = AREAS[self.rng.random_range(0..AREAS.len())].parse().expect("digits");
        let mut record = self.person.clone();
        let credit = self.fen(2_000_000);
        let account = record.account.as_mut().expect("an employee");
        record.area = Area::new(code).expect("an area");
        account.area = record.area;
        account.available = credit;
        account.credited = credit;
        let beneficiary = ledger.persons.add(Person(person(nth).into_bytes()), record);
        self.numbers.truncate(AWAY[1] - 1);
        self.numbers.push_front(beneficiary);
        for (away, offset) in AWAY.into_iter().zip(0..) {
            let Some(donor) = self.numbers.get(away - 1).copied() else { continue };
            let position = Position { index: 1_000 + nth, offset };
            let amount = self.fen(200_000);
            let like = self.relation.clone();
            let record = RelationRecord { donor, beneficiary, limit: amount, unused: amount, ..like };
            let relation = ledger.relations.add(RelationId(position), record);
            ledger.persons[beneficiary].donors.push(relation);
            let at = ledger.now;
            let previous = ledger.persons[donor].last.grant;
            let grant =
                ledger.grants.add(position, GrantRecord { relation, amount, at, previous, agency: None });
            ledger.persons[donor].last.grant = Some(grant);
            let account = ledger.persons[donor].account.as_mut().expect("an employee");
            account.available = account.available.checked_sub(amount).expect("enough for two quotas");
            account.reserved = account.reserved.checked_add(amount).expect("a small sum");
        }
    }
}

fn make(dir: &Path, persons: u64) -> Result<()> {
    let member = Member { peer: "10.0.0.1:7700".into(), api: "10.0.0.1:7701".into(), ..Member::default() };
    node::offline::backup::create(&Founder { data_dir: dir.into(), node: NODE, member }, |state| {
        begin(state)?;
        let mut inventor = state.invent(|ledger| {
            let relation = ledger.relations.iter().next().expect("a relation").1.clone();
            let mut person = ledger.persons[relation.beneficiary].clone();
            person.donors.clear();
            Inventor { rng: SmallRng::seed_from_u64(1), person, relation, numbers: VecDeque::new() }
        });
        for first in (2..persons).step_by(AT_ONCE as usize) {
            state.invent(|ledger| {
                (first..persons.min(first + AT_ONCE)).for_each(|nth| inventor.add(ledger, nth))
            });
            apply(state, [])?;
            if (first / AT_ONCE) % 10 == 9 {
                state.checkpoint()?;
            }
        }
        state.applied().log.context("no entry was applied")
    })?;
    // The next start builds the indexes, as after an upgrade.
    Ok(std::fs::remove_dir_all(dir.join("sm/gen-1/keys"))?)
}

fn open(dir: &Path, mib: u64) -> Result<State> {
    let memory_bytes = Some(usize::try_from(mib << 20)?);
    let settings =
        StateSettings { journal_keep_bytes: Some(64 << 20), memory_bytes, ..StateSettings::default() };
    let state = timed("start", || State::open(dir, settings))?;
    println!("{} MiB on disk", state.sizes().store_bytes >> 20);
    Ok(state)
}

/// Says how long calls took, and how long a payment took if a call had so many.
fn tell(what: &str, mut took: Vec<Duration>, payments: Option<f64>) {
    took.sort_unstable();
    let sum = took.iter().sum::<Duration>();
    let len = took.len();
    let each =
        payments.map(|payments| format!("{:.1} µs each; ", sum.as_secs_f64() * 1e6 / len as f64 / payments));
    let [p50, p99, longest] = [len / 2, len * 99 / 100, len - 1].map(|place| took[place]);
    let each = each.unwrap_or_default();
    println!(
        "{what}: {each}{len} calls, p50 {p50:.1?}, p99 {p99:.1?}, longest {longest:.1?}; at most {} MiB",
        peak_mib()
    );
}

fn pay(state: &State, persons: u64, entries: u64) -> Result<()> {
    let mut rng = SmallRng::seed_from_u64(state.applied().index());
    for what in ["the first payments", "the next payments"] {
        let took = (0..entries / 2).map(|_| apply(state, (0..1_000).map(|_| payment(&mut rng, persons))));
        tell(what, took.collect::<Result<_>>()?, Some(1_000.0));
    }
    timed("checkpoint", || state.checkpoint())?;
    let took = (0..100).map(|_| apply(state, (0..1_000).map(|_| with_aid(payment(&mut rng, persons)))));
    tell("payments with aid", took.collect::<Result<_>>()?, Some(1_000.0));
    timed("their checkpoint", || state.checkpoint())?;
    timed("snapshot", || state.build_snapshot())?;
    Ok(())
}

/// Sends payments on a fixed schedule. A payment's time counts from the moment at which it was due.
#[tokio::main]
async fn load(address: &str, persons: u64, rate: u64, seconds: u64, kind: fn(Ask) -> Ask) -> Result<()> {
    let submitter = Client::connect(address.split(',')).await?.within(Duration::from_secs(60)).submitter();
    let mut rng = SmallRng::seed_from_u64(clock::now().0);
    let begun = Instant::now();
    let mut calls = Vec::new();
    for number in 0..rate * seconds {
        let due = begun + Duration::from_secs_f64(number as f64 / rate as f64);
        tokio::time::sleep_until(due.into()).await;
        let submitter = submitter.clone();
        let asked = Prepared::new(&country::transaction(kind(payment(&mut rng, persons))))?;
        calls.push(tokio::spawn(async move {
            (matches!(submitter.submit(asked).await, Ok(Outcome::Done(_))), due.elapsed())
        }));
    }
    let ended = futures::future::try_join_all(calls).await?;
    let failed = ended.iter().filter(|(is_done, _)| !is_done).count();
    for (minute, calls) in (1..).zip(ended.chunks(60 * rate as usize)) {
        tell(&format!("minute {minute}"), calls.iter().map(|(_, took)| *took).collect(), None);
    }
    tell("all", ended.into_iter().map(|(_, took)| took).collect(), None);
    ensure!(failed == 0, "{failed} payments were not done");
    Ok(())
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [step, place, numbers @ ..] = &arguments[..] else { bail!("see the head of this example's source") };
    let numbers = numbers.iter().map(|number| number.parse()).collect::<Result<Vec<u64>, _>>()?;
    let dir = Path::new(place);
    // As the program does.
    rustix::thread::disable_transparent_huge_pages(true)?;
    match (step.as_str(), &numbers[..]) {
        ("make", &[persons]) => timed("made", || make(dir, persons)),
        ("open", &[mib]) => open(dir, mib).map(|state| state.close()),
        ("pay", &[mib, persons, entries]) => pay(&open(dir, mib)?, persons, entries),
        ("audit", &[mib]) => {
            let state = open(dir, mib)?;
            let report = timed("audit", || {
                node::offline::audit::audit(&state, NODE, &node::offline::audit::Run::default())
            })?;
            ensure!(report.findings.is_empty(), "{:?}", report.findings[0]);
            Ok(())
        }
        ("load", &[persons, rate, seconds]) => load(place, persons, rate, seconds, |own| own),
        ("aid", &[persons, rate, seconds]) => load(place, persons, rate, seconds, with_aid),
        _ => bail!("see the head of this example's source"),
    }
}
