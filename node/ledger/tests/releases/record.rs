//! Makes a compact history from all that a release's tests have applied. `scripts/record-history.sh` runs
//! this.

use super::cases::{Case, cases_of};
use super::history::{Entry, History, Log};
use ledger::State;
use ledger::codec::decode;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Logs up to this size are kept whole. Nearly all scripts are that small.
const SMALL_LOG_BYTES: usize = 16 << 10;
/// The bytes that a history may spend on one more [`Case::Outcome`]. It keeps all other cases at any price.
const BYTES_PER_OUTCOME: usize = 8 << 10;

type Digest = [u8; 32];

/// Reads the entries that one test has applied, and joins them to logs by their digests.
fn read_logs(path: &Path) -> Vec<Log> {
    let bytes = fs::read(path).expect("readable");
    let mut rest = &bytes[..];
    let mut by_result: BTreeMap<Digest, (Digest, Entry)> = BTreeMap::new();
    while let Some((length, after_length)) = rest.split_first_chunk() {
        let record;
        (record, rest) = after_length.split_at(u32::from_le_bytes(*length) as usize);
        let (before, entry, after) = decode(record).expect("a record");
        by_result.entry(after).or_insert((before, entry));
    }

    let test = path.file_stem().expect("a file").display();
    let continued: BTreeSet<&Digest> = by_result.values().map(|(before, _)| before).collect();
    let mut logs = Vec::new();
    for mut digest in by_result.keys().filter(|digest| !continued.contains(digest)) {
        let mut entries = Vec::new();
        while let Some((before, entry)) = by_result.get(digest) {
            entries.push((entry.clone(), *digest.first_chunk().expect("32 bytes")));
            digest = before;
        }
        assert_eq!(*digest, State::new().digest, "a log of {test} has no beginning");
        entries.reverse();
        logs.push(Log { name: format!("log {} of {test}", logs.len()), entries });
    }
    logs
}

/// A log of which a beginning is kept.
struct Candidate {
    log: Log,
    /// The size of the first entries, by their number.
    sizes: Vec<usize>,
    /// Its cases that are not kept yet, each with the number of entries that reach it, in that order.
    cases: Vec<(usize, Case)>,
    kept: usize,
}

impl Candidate {
    fn new(log: Log, version: &str) -> Candidate {
        let mut sizes = vec![0];
        for (entry, _) in &log.entries {
            sizes.push(sizes[sizes.len() - 1] + entry.size());
        }

        let mut seen = BTreeSet::new();
        let mut cases = Vec::new();
        let mut length = 0;
        log.replay(version, |state, transactions, answers| {
            length += 1;
            let new =
                cases_of(state, transactions, answers).into_iter().filter(|case| seen.insert(case.clone()));
            cases.extend(new.map(|case| (length, case)));
        })
        .unwrap_or_else(|difference| panic!("{difference}"));
        let kept = if sizes[length] <= SMALL_LOG_BYTES { length } else { 0 };
        Candidate { log, sizes, cases, kept }
    }

    /// The lowest price of keeping more, in bytes for each new case, and the number of entries for it.
    fn best_offer(&self) -> Option<(usize, usize)> {
        let offers = (1..).zip(&self.cases).filter_map(|(count, (length, case))| {
            let price = (self.sizes[*length] - self.sizes[self.kept]) / count;
            (price <= BYTES_PER_OUTCOME || !matches!(case, Case::Outcome { .. })).then_some((price, *length))
        });
        offers.min()
    }
}

/// Keeps the small logs, and then the beginnings of others that add cases most cheaply.
fn shorten(logs: Vec<Log>, version: &str) -> Vec<Log> {
    let mut candidates: Vec<Candidate> = logs.into_iter().map(|log| Candidate::new(log, version)).collect();
    loop {
        let mut reached = BTreeSet::new();
        for Candidate { cases, kept, .. } in &mut candidates {
            reached.extend(cases.extract_if(.., |(length, _)| length <= kept).map(|(_, case)| case));
        }
        for candidate in &mut candidates {
            candidate.cases.retain(|(_, case)| !reached.contains(case));
        }
        let offers = candidates.iter_mut().filter_map(|candidate| Some((candidate.best_offer()?, candidate)));
        let Some(((_, length), candidate)) = offers.min_by_key(|(offer, _)| *offer) else { break };
        candidate.kept = length;
    }

    for Candidate { log, kept, .. } in &mut candidates {
        log.entries.truncate(*kept);
    }
    candidates.into_iter().map(|candidate| candidate.log).filter(|log| !log.entries.is_empty()).collect()
}

#[test]
#[ignore = "writes the history of a new release: run scripts/record-history.sh"]
fn keep_the_history_of_a_release() {
    let folder = PathBuf::from(std::env::var_os("GONGJI_TEST_RECORDING").expect("the folder of a recording"));
    let version = folder.file_name().expect("the version").display().to_string();
    let catalogue = decode(&fs::read(folder.join("catalogue")).expect("readable")).expect("a catalogue");
    let files: BTreeSet<PathBuf> =
        fs::read_dir(&folder).expect("a folder").map(|file| file.expect("a file").path()).collect();
    let logs: Vec<Log> =
        files.iter().filter(|path| !path.ends_with("catalogue")).flat_map(|path| read_logs(path)).collect();

    let count = |logs: &[Log]| logs.iter().map(|log| log.entries.len()).sum::<usize>();
    let recorded = count(&logs);
    let logs = shorten(logs, &version);
    println!("{version}: all {recorded} entries agree; keeping {} in {} logs", count(&logs), logs.len());
    History { version, catalogue, logs }.write();
}
