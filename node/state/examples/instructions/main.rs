//! Applies the same payments in every run, so that `scripts/instructions.sh` can count their instructions.
//!
//! ```text
//! instructions make DIR    makes a ledger of families
//! instructions pay DIR     opens it, and runs the three counted phases
//! ```

mod requests;

use anyhow::{Result, bail, ensure};
use ledger::{Outcome, Position, RelationId};
use requests::Request;
use state::batch::Batch;
use state::{Entry, LogId, State, StateSettings};
use std::path::Path;
use std::time::Duration;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Each payment has a chunk of relations to itself. More families would take callgrind minutes to load.
const FAMILIES: u32 = 64 * PAYMENTS;
const FAMILIES_PER_ENTRY: u32 = 800;
/// The payments of each phase. The script divides its counts by this number.
const PAYMENTS: u32 = 100;
const PAYMENTS_PER_ENTRY: u32 = 10;

/// The next entry of the log, with these requests.
fn entry(index: u64, requests: Vec<Request>) -> Entry {
    let batch = Batch::new(requests::stamp(index), requests::transactions(index, requests));
    Entry { log: LogId { term: 1, node: 32_000_001, index }, membership: None, batch: Some(batch) }
}

/// Applies an entry. All of its transactions must be done.
fn apply(state: &State, entry: Entry) -> Result<()> {
    for answer in state.apply(entry)?.iter() {
        ensure!(matches!(answer.outcome, Outcome::Done(_)), "{answer:?}");
    }
    Ok(())
}

fn make(state: &State) -> Result<()> {
    let submit = |requests| apply(state, entry(state.applied().index() + 1, requests));
    submit(requests::begin())?;
    for first in (0..FAMILIES).step_by(FAMILIES_PER_ENTRY as usize) {
        let families = first..first + FAMILIES_PER_ENTRY;
        submit(families.clone().flat_map(requests::enrol).collect())?;
        submit(families.clone().map(requests::propose).collect())?;

        // The id of a relation is the position of its proposal.
        let index = state.applied().index();
        let accept = |(family, offset)| requests::accept(family, RelationId(Position { index, offset }));
        submit(families.zip(0..).flat_map(accept).collect())?;
    }
    Ok(state.checkpoint()?)
}

/// Entries with one payment for each of some families, which lie evenly among all.
fn payments(state: &State) -> Vec<Entry> {
    let first_index = state.applied().index() + 1;
    let entries = (0..PAYMENTS).step_by(PAYMENTS_PER_ENTRY as usize).zip(first_index..);
    let entry = |(first, index)| {
        let families = (first..first + PAYMENTS_PER_ENTRY).map(|number| number * (FAMILIES / PAYMENTS));
        entry(index, families.map(|family| requests::bill(family, index)).collect())
    };
    entries.map(entry).collect()
}

/// Runs one phase. Callgrind finds this function by its name, and counts all threads from its start to its
/// end.
#[inline(never)]
fn counted_phase(work: &mut dyn FnMut() -> Result<()>) -> Result<()> {
    std::hint::black_box(work())
}

/// The first payments read their records from disk, and the second ones find them in memory. A checkpoint
/// stores both.
fn pay(state: &State) -> Result<()> {
    for _ in 0..2 {
        let mut entries = payments(state);
        counted_phase(&mut || {
            entries.drain(..).try_for_each(|entry| apply(state, entry))?;
            // A read from the journal's files waits until its thread has written these entries.
            Ok(state.journal_read(1, 1).map(drop)?)
        })?;
    }
    counted_phase(&mut || Ok(state.checkpoint()?))
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (step, dir): (fn(&State) -> Result<()>, _) = match &arguments[..] {
        [step, dir] if step == "make" => (make, dir),
        [step, dir] if step == "pay" => (pay, dir),
        _ => bail!("usage: instructions make|pay DIR"),
    };
    // Under callgrind, a start is so slow that the state would be taken for damaged.
    let settings = StateSettings { open_timeout: Duration::from_secs(3_600), ..StateSettings::default() };
    let state = State::open(Path::new(dir), settings)?;
    step(&state)?;
    state.close();
    Ok(())
}
