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
//! 95 % of the payments are those of a tenth of the persons, who are scattered among the others. Their own
//! accounts pay, except in the payments "with aid".

use anyhow::{Context, Result, bail, ensure};
use client::{Client, Insurance, Outcome, Prepared, v1};
use ledger::state::{GrantRecord, PersonNo, PersonRecord, RelationRecord};
use ledger::{Area, Fen, Person, Position, RelationId};
use node::host::clock;
use node::offline::backup::Founder;
use node::raft::Member;
use node::state::batch::Batch;
use node::state::{Entry, LogId, State, StateSettings};
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use std::collections::VecDeque;
use std::path::Path;
use std::time::{Duration, Instant};
use workload::Request;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const NODE: u64 = 32_000_001;
const AREAS: [&str; 10] =
    ["320500", "410100", "110000", "440100", "510100", "610100", "420100", "330100", "370100", "430100"];
/// Persons that are added between two entries.
const PERSONS_PER_ENTRY: u64 = 50_000;
/// The distances between a person and the two donors.
const DONOR_DISTANCES: [usize; 2] = [10, 70];

/// The id of the nth person.
fn person(nth: u64) -> uuid::Uuid {
    let hash = blake3::hash(&nth.to_le_bytes());
    uuid::Builder::from_random_bytes(*hash.as_bytes().first_chunk().expect("32 bytes")).into_uuid()
}

fn payment(rng: &mut SmallRng, persons: u64) -> Request {
    let someone = rng.random_range(0..persons);
    let nth = if rng.random_ratio(1, 20) { someone } else { someone / 10 * 10 };
    let hospital = workload::hospital(AREAS[rng.random_range(0..AREAS.len())]);
    workload::settle(&person(nth).to_string(), &hospital, rng.random_range(1..200))
}

/// A payment that a donor's quota pays.
fn with_aid((caller, mut call): Request) -> Request {
    if let v1::transaction::Call::Settle(settle) = &mut call {
        settle.quota_first = true;
    }
    (caller, call)
}

/// The peak memory of this process.
fn peak_mib() -> u64 {
    testbed::process::memory(std::process::id()).peak >> 20
}

/// Runs `work`, and prints its duration and the peak memory.
fn timed<T>(what: &str, work: impl FnOnce() -> T) -> T {
    let started = Instant::now();
    let done = work();
    println!("{what}: {:.2?}; at most {} MiB", started.elapsed(), peak_mib());
    done
}

/// Applies requests as the next entry. All must be done. Returns the time that it took.
fn apply(state: &State, requests: impl IntoIterator<Item = Request>) -> Result<Duration> {
    let to_ledger = |request| node::wire::transaction_from_proto(&workload::transaction(request));
    let transactions = requests.into_iter().map(to_ledger).collect::<Result<Vec<_>, _>>()?;
    let last = state.applied().log.unwrap_or(LogId { term: 1, node: NODE, index: 0 });
    let log = LogId { index: last.index + 1, ..last };
    let batch = Some(Batch::new(clock::now(), transactions));
    let started = Instant::now();
    let answers = state.apply(Entry { log, membership: None, batch })?;
    let took = started.elapsed();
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
    apply(state, workload::begin(genesis, &AREAS, now + soon))?;
    std::thread::sleep(soon);
    let level =
        v1::transaction::Call::ActivateRules(v1::ActivateRules { level: ledger::level::LATEST.into() });
    apply(state, [(client::Caller::National, level)])?;
    let provinces: std::collections::BTreeSet<&str> = AREAS.iter().map(|area| &area[..2]).collect();
    apply(state, provinces.into_iter().map(workload::keep_in_ledger))?;
    let [donor, beneficiary] = [0, 1].map(|nth| person(nth).to_string());
    let enrol = |person| workload::enrol(person, Insurance::Employee, AREAS[0], 1_000_000, now);
    apply(state, [enrol(&donor), enrol(&beneficiary)].concat())?;
    apply(state, [workload::propose(&donor, &donor, &beneficiary)])?;
    let relation = format!("{}-0", state.applied().index());
    apply(
        state,
        [workload::accept(&beneficiary, &relation), workload::set_quota(&donor, &relation, 40_000, None)],
    )?;
    Ok(())
}

/// Adds persons who are like the first two. Rules would take hours for them.
struct PersonGenerator {
    rng: SmallRng,
    person: PersonRecord,
    relation: RelationRecord,
    /// The newest persons.
    numbers: VecDeque<PersonNo>,
}

impl PersonGenerator {
    fn fen(&mut self, max: u64) -> Fen {
        Fen::new(self.rng.random_range(max / 2..max)).expect("a small amount")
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
        self.numbers.truncate(DONOR_DISTANCES[1] - 1);
        self.numbers.push_front(beneficiary);
        for (distance, offset) in DONOR_DISTANCES.into_iter().zip(0..) {
            let Some(donor) = self.numbers.get(distance - 1).copied() else { continue };
            let position = Position { index: 1_000 + nth, offset };
            let amount = self.fen(200_000);
            let template = self.relation.clone();
            let record = RelationRecord { donor, beneficiary, limit: amount, unused: amount, ..template };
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
    node::offline::backup::create(
        &Founder { data_dir: dir.into(), node: NODE, member, ..Founder::default() },
        |state| {
            begin(state)?;
            let mut generator = state.modify_unlogged(|ledger| {
                let relation = ledger.relations.iter().next().expect("a relation").1.clone();
                let mut person = ledger.persons[relation.beneficiary].clone();
                person.donors.clear();
                PersonGenerator {
                    rng: SmallRng::seed_from_u64(1),
                    person,
                    relation,
                    numbers: VecDeque::new(),
                }
            });
            for first in (2..persons).step_by(PERSONS_PER_ENTRY as usize) {
                state.modify_unlogged(|ledger| {
                    (first..persons.min(first + PERSONS_PER_ENTRY)).for_each(|nth| generator.add(ledger, nth))
                });
                apply(state, [])?;
                if (first / PERSONS_PER_ENTRY) % 10 == 9 {
                    state.checkpoint()?;
                }
            }
            state.applied().log.context("no entry was applied")
        },
    )?;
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

/// Prints the percentiles of some latencies. With the number of payments in a call, it also prints the
/// mean time of a payment.
fn print_latencies(what: &str, mut latencies: Vec<Duration>, payments: Option<f64>) {
    latencies.sort_unstable();
    let sum = latencies.iter().sum::<Duration>();
    let len = latencies.len();
    let per_payment =
        payments.map(|payments| format!("{:.1} µs each; ", sum.as_secs_f64() * 1e6 / len as f64 / payments));
    let [p50, p99, longest] = [len / 2, len * 99 / 100, len - 1].map(|index| latencies[index]);
    let per_payment = per_payment.unwrap_or_default();
    println!(
        "{what}: {per_payment}{len} calls, p50 {p50:.1?}, p99 {p99:.1?}, longest {longest:.1?}; at most {} MiB",
        peak_mib()
    );
}

fn pay(state: &State, persons: u64, entries: u64) -> Result<()> {
    let mut rng = SmallRng::seed_from_u64(state.applied().index());
    for what in ["the first payments", "the next payments"] {
        let latencies =
            (0..entries / 2).map(|_| apply(state, (0..1_000).map(|_| payment(&mut rng, persons))));
        print_latencies(what, latencies.collect::<Result<_>>()?, Some(1_000.0));
    }
    timed("checkpoint", || state.checkpoint())?;
    let latencies = (0..100).map(|_| apply(state, (0..1_000).map(|_| with_aid(payment(&mut rng, persons)))));
    print_latencies("payments with aid", latencies.collect::<Result<_>>()?, Some(1_000.0));
    timed("their checkpoint", || state.checkpoint())?;
    timed("snapshot", || state.build_snapshot())?;
    Ok(())
}

/// Sends payments on a fixed schedule. A payment's time counts from the moment at which it was due.
#[tokio::main]
async fn load(
    address: &str,
    persons: u64,
    rate: u64,
    seconds: u64,
    kind: fn(Request) -> Request,
) -> Result<()> {
    let submitter = Client::connect(address.split(',')).await?.within(Duration::from_secs(60)).submitter();
    let mut rng = SmallRng::seed_from_u64(clock::now().0);
    let started = Instant::now();
    let mut calls = Vec::new();
    for number in 0..rate * seconds {
        let due = started + Duration::from_secs_f64(number as f64 / rate as f64);
        tokio::time::sleep_until(due.into()).await;
        let submitter = submitter.clone();
        let prepared = Prepared::new(&workload::transaction(kind(payment(&mut rng, persons))))?;
        calls.push(tokio::spawn(async move {
            (matches!(submitter.submit(prepared).await, Ok(Outcome::Done(_))), due.elapsed())
        }));
    }
    let results = futures::future::try_join_all(calls).await?;
    let failed = results.iter().filter(|(is_done, _)| !is_done).count();
    for (minute, calls) in (1..).zip(results.chunks(60 * rate as usize)) {
        print_latencies(&format!("minute {minute}"), calls.iter().map(|(_, took)| *took).collect(), None);
    }
    print_latencies("all", results.into_iter().map(|(_, took)| took).collect(), None);
    ensure!(failed == 0, "{failed} payments were not done");
    Ok(())
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [step, target, numbers @ ..] = &arguments[..] else { bail!("see the head of this example's source") };
    let numbers = numbers.iter().map(|number| number.parse()).collect::<Result<Vec<u64>, _>>()?;
    let dir = Path::new(target);
    // As the program does.
    rustix::thread::disable_transparent_huge_pages(true)?;
    match (step.as_str(), &numbers[..]) {
        ("make", &[persons]) => timed("made", || make(dir, persons)),
        ("open", &[mib]) => open(dir, mib).map(|state| state.close()),
        ("pay", &[mib, persons, entries]) => pay(&open(dir, mib)?, persons, entries),
        ("audit", &[mib]) => {
            let state = open(dir, mib)?;
            let report = timed("audit", || {
                node::offline::audit::audit(&state, NODE, &node::offline::audit::AuditProgress::default())
            })?;
            ensure!(report.findings.is_empty(), "{:?}", report.findings[0]);
            Ok(())
        }
        ("load", &[persons, rate, seconds]) => load(target, persons, rate, seconds, |own| own),
        ("aid", &[persons, rate, seconds]) => load(target, persons, rate, seconds, with_aid),
        _ => bail!("see the head of this example's source"),
    }
}
