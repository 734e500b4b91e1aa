//! The oracle: a reference ledger in memory, into which the journal of a stopped node is replayed.

use ledger::digest::Digest;
use ledger::{At, State};
use node::state::{JournalRecord, StateSettings};
use std::path::Path;
use testbed::checker::Violations;

const PAGE_BYTES: usize = 4 << 20;

/// A digest of the records that a ledger holds now. The ledger's own digest also depends on its history.
pub fn content_digest(state: &State) -> Digest {
    state.parts().iter().fold(Digest::default(), |sum, part| {
        let bytes = part.bytes().expect("a part that is there");
        sum.plus(Digest::of(part.name(), &bytes))
    })
}

/// A ledger in memory that repeats a journal.
#[derive(Debug, Default)]
pub struct ReferenceLedger {
    pub state: State,
    pub violations: Violations,
    /// The time of the last entry.
    stamp: u64,
}

/// Replays entries. Calls `before` with the ledger before each entry, and once at the end. Stops at
/// an entry that does not decode.
pub fn replay<'a>(
    records: impl IntoIterator<Item = &'a JournalRecord>,
    mut before_entry: impl FnMut(u64, &State),
) -> ReferenceLedger {
    let mut ledger = ReferenceLedger::default();
    for record in records {
        before_entry(record.index, &ledger.state);
        if let Err(error) = ledger.apply(record) {
            ledger.violations.push(error);
            break;
        }
    }
    before_entry(u64::MAX, &ledger.state);
    ledger
}

/// Replays the journal in a copy of a stopped node's data, up to an index. See [`replay`].
///
/// # Errors
/// The journal is damaged, or does not reach from the first entry to the index.
pub fn replay_data(
    data: &Path,
    until: u64,
    mut before_entry: impl FnMut(u64, &State),
) -> Result<ReferenceLedger, String> {
    let state =
        node::state::State::open(data, StateSettings::default()).map_err(|fault| fault.to_string())?;
    let mut ledger = ReferenceLedger::default();
    let mut next = 1;
    while next <= until {
        let page = state.journal_read(next, PAGE_BYTES).map_err(|fault| fault.to_string())?;
        if let Some((from, to)) = page.missing {
            return Err(format!("entries {from} to {to} are missing in this journal"));
        }
        if page.covered < until {
            return Err(format!("the journal ends at {}, expected {until}", page.covered));
        }
        for record in page.entries.iter().filter(|record| record.index <= until) {
            before_entry(record.index, &ledger.state);
            ledger.apply(record)?;
        }
        if page.next <= next {
            return Err(format!("reading the journal makes no progress at {next}"));
        }
        next = page.next;
    }
    before_entry(until + 1, &ledger.state);
    state.close();
    Ok(ledger)
}

impl ReferenceLedger {
    /// Applies an entry, and compares the answers.
    fn apply(&mut self, record: &JournalRecord) -> Result<(), String> {
        let index = record.index;
        let (stamp, sealed) =
            record.batch.signed().map_err(|error| format!("entry {index} does not decode: {error}"))?;
        if record.stamp < self.stamp {
            self.violations.push(format!("ledger time goes back in entry {index}, from {}", self.stamp));
        }
        self.stamp = record.stamp;
        let answers = ledger::apply_with_senders(
            &mut self.state,
            At { index, stamp: *stamp },
            &sealed.transactions,
            &sealed.senders,
        );
        if answers[..] != record.answers[..] {
            let difference =
                answers.iter().zip(&record.answers).find(|(answers, recorded)| answers != recorded);
            self.violations.push(format!(
                "entry {index}: the reference ledger answers differently (its answer, the journal's): {difference:?}"
            ));
        }
        Ok(())
    }

    /// The ledger's digest, as in a node's status.
    pub fn digest(&self) -> String {
        hex::encode(self.state.digest)
    }

    /// Violations that the ledger's own audit finds.
    pub fn audit(&self) -> Violations {
        let audit = ledger::audit(&self.state);
        if audit.is_clean() { Violations::new() } else { vec![format!("the audit is not clean:\n{audit}")] }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::script::Script;
    use ledger::Fen;
    use node::state::{Entry, LogId};
    use rand::SeedableRng;
    use rand::rngs::SmallRng;
    use tempfile::TempDir;

    const ENTRIES: u64 = 40;

    fn script() -> Script {
        Script::random(ENTRIES, &mut SmallRng::seed_from_u64(7))
    }

    /// Writes the journal of a stopped node from the script's entries.
    fn journal(script: &Script, settings: StateSettings) -> TempDir {
        let folder = tempfile::tempdir().expect("a folder");
        let state = node::state::State::open(folder.path(), settings).expect("a fresh state");
        for index in 1..=script.last() {
            let log = LogId { term: 1, node: 32_000_001, index };
            let batch = script.step(index).batch.clone();
            state.apply(Entry { log, membership: None, batch }).expect("applied");
        }
        state.checkpoint().expect("the journal is durable");
        state.close();
        folder
    }

    fn complete_journal(script: &Script) -> TempDir {
        journal(script, StateSettings::default())
    }

    #[test]
    fn a_good_journal_makes_the_same_ledger_at_every_index() {
        let script = script();
        let folder = complete_journal(&script);
        for until in [1, ENTRIES / 2, ENTRIES] {
            let replayed = replay_data(folder.path(), until, |_, _| {}).expect("replayed");
            assert_eq!(replayed.violations, Vec::<String>::new());
            assert_eq!(replayed.audit(), Vec::<String>::new());
            assert_eq!(replayed.digest(), hex::encode(script.step(until).digest), "at {until}");
            assert_eq!(content_digest(&replayed.state), script.step(until).content, "at {until}");
        }
    }

    #[test]
    fn a_wrong_answer_is_found() {
        let folder = complete_journal(&script());
        let state =
            node::state::State::open(folder.path(), StateSettings::default()).expect("a stopped node");
        let mut records = state.journal_read(1, usize::MAX).expect("its journal").entries;
        assert_eq!(replay(&records, |_, _| {}).violations, Vec::<String>::new());
        let wrong = records.len() / 2;
        let mut answers = records[wrong].answers.to_vec();
        answers[0].repeated = !answers[0].repeated;
        records[wrong].answers = answers.into();
        let violations = replay(&records, |_, _| {}).violations;
        assert_eq!(violations.len(), 1, "{violations:?}");
        let expected = format!("entry {}: the reference ledger answers", records[wrong].index);
        assert!(violations[0].starts_with(&expected), "{violations:?}");
    }

    #[test]
    fn an_incomplete_journal_is_an_error() {
        let script = script();
        let short = replay_data(complete_journal(&script).path(), ENTRIES + 1, |_, _| {})
            .expect_err("it ends before");
        assert!(short.contains(&format!("the journal ends at {ENTRIES}")), "{short}");
        // Removes the beginning of the journal.
        let settings = StateSettings {
            journal_segment_bytes: 2_000,
            journal_keep_bytes: Some(2_000),
            ..StateSettings::default()
        };
        let folder = journal(&script, settings);
        let late = replay_data(folder.path(), ENTRIES, |_, _| {}).expect_err("it begins late");
        assert!(late.starts_with("entries 1 to ") && late.contains("missing"), "{late}");
    }

    #[test]
    fn money_without_a_source_is_found() {
        let mut replayed =
            replay_data(complete_journal(&script()).path(), ENTRIES, |_, _| {}).expect("replayed");
        assert_eq!(replayed.audit(), Vec::<String>::new());
        let digest_before = replayed.digest();
        let content_before = content_digest(&replayed.state);
        let employee = replayed.state.persons.iter().find(|(_, record)| record.account.is_some());
        let employee = *employee.expect("an employee").0;
        let person = replayed.state.persons.find(employee).expect("the same one");
        let account = replayed.state.persons[person].account.as_mut().expect("an account");
        account.available = Fen::new(1).expect("a fen");
        assert!(
            digest_before == replayed.digest() && content_before != content_digest(&replayed.state),
            "the history is the same, the records are not"
        );
        let violations = replayed.audit();
        assert!(violations.len() == 1 && violations[0].contains("not clean"), "{violations:?}");
    }
}
