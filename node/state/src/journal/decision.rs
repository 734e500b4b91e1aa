//! Visits the decisions of the journal together with the ledger, which has the records that they name.

use crate::miss::overlap;
use crate::{JournalRecord, State};
use host::fault::Fault;
use ledger::query::feed::{self, EventContext, Provinces};
use ledger::{Answer, Stamp, Transaction};

/// The transactions that are visited under one read lock of the state. No entry is applied meanwhile, and
/// their records may have to be read from disk.
pub(crate) const TRANSACTIONS_PER_LOCK: usize = 64;

/// A transaction of the journal with its answer.
pub struct Decision<'a> {
    pub transaction: &'a Transaction,
    pub answer: &'a Answer,
    /// Its position, its time and its caller.
    pub context: EventContext,
}

impl JournalRecord {
    /// Its decisions, without the answers that only repeat an earlier one. Fails if it cannot be decoded.
    pub(crate) fn decisions(&self) -> Result<Vec<Decision<'_>>, Fault> {
        let undecodable = |error| Fault::undecodable(format!("journal entry {}", self.index), error);
        let (_, transactions) = self.batch.content().map_err(undecodable)?;
        let times = feed::times(&self.answers, Stamp(self.stamp));
        let decisions =
            transactions.iter().zip(&self.answers).zip(times).map(|((transaction, answer), at)| {
                let context = EventContext { position: answer.position, at, caller: transaction.caller };
                Decision { transaction, answer, context }
            });
        Ok(decisions.filter(|decision| !decision.answer.repeated).collect())
    }
}

impl State {
    /// Converts the decisions of an entry, except answers that only repeat an earlier decision. With
    /// `provinces`, it may also leave out those that concern none of them.
    ///
    /// `convert` must be safe to repeat, because it is retried after a read from disk. Fails if the entry
    /// cannot be decoded, or the state is poisoned.
    pub fn map_decisions<T>(
        &self,
        record: &JournalRecord,
        provinces: Option<Provinces>,
        mut convert: impl FnMut(&ledger::State, &Decision<'_>) -> T,
    ) -> Result<Vec<T>, Fault> {
        let wanted = provinces.and_then(|provinces| self.inner.feed_index.offsets(record.index, provinces));
        if wanted.as_ref().is_some_and(Vec::is_empty) {
            return Ok(Vec::new());
        }
        let mut decisions = record.decisions()?;
        if let Some(offsets) = wanted {
            decisions.retain(|decision| offsets.binary_search(&decision.answer.position.offset).is_ok());
        }

        let mut converted = Vec::with_capacity(decisions.len());
        for step in decisions.chunks(TRANSACTIONS_PER_LOCK) {
            converted
                .extend(self.read_blocking(|reader| overlap(step, |decision| convert(reader, decision)))?);
        }
        Ok(converted)
    }
}
