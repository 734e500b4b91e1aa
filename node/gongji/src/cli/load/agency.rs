//! The calls of a load to the ledger, as the agency of a province or an area.

use crate::cli_error::{CliError, Exit};
use crate::language::{hint, reason};
use crate::remote::connect::{Nodes, connect};
use crate::remote::scope::{Scope, current_index};
use crate::show;
use client::trust::Purpose;
use client::v1::event::Kind;
use client::v1::transaction::Call;
use client::{Client, Consistency, Error, Outcome, Prepared, Read, Receipt, Refused, RequestId, v1};
use futures::{StreamExt, TryStreamExt, stream};
use node::platform::clock::time_of_day;
use std::cell::Cell;
use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::{Duration, Instant, SystemTime};
use uuid::Uuid;

/// The most queries of a batch that are under way.
const MAX_CONCURRENT_QUERIES: usize = 32;
/// The most rows for which each person is looked up. For more, the list of accounts says who may be known.
const MAX_ROWS_WITHOUT_FILTER: u64 = 10_000;
/// The size of the filter of known persons, in bits: 32 MiB. With ten million, it errs for one person in 190.
const FILTER_BITS: u64 = 1 << 28;

/// The place of a row in its batch, and the answer to its call.
pub type IndexedAnswer = (usize, Result<Receipt, Refused>);

pub struct Agency {
    client: Client,
    pub scope: Scope,
    pub cluster: String,
    /// True if the province keeps its accounts in its own book.
    pub is_outside: bool,
    /// True if an opening balance may follow other credits.
    pub allow_credited: bool,
    /// The cluster's time at a certain moment. Request ids use it, so that this machine's clock may be wrong.
    time: (SystemTime, Instant),
    deadline: Duration,
    /// The highest log index of an answer.
    last_index: Cell<u64>,
    /// A Bloom filter of the persons whom the ledger may know. None stands for all.
    known_persons: Option<Vec<u8>>,
}

impl Agency {
    pub async fn connect(nodes: &Nodes, scope: Scope, deadline: Duration) -> Result<Agency, CliError> {
        let node = connect(nodes, Purpose::Caller(scope.caller())).await?;
        let info =
            node.cluster().server_info(v1::ServerInfoRequest {}).await.map_err(node.call_error("load"))?;
        let v1::ServerInfoResponse { cluster, time, .. } = info.into_inner();
        let time = (
            time.and_then(|time| SystemTime::try_from(time).ok()).unwrap_or_else(time_of_day),
            Instant::now(),
        );
        let client = nodes.client()?.acting_as(scope.caller()).within(deadline).attempting(deadline / 4);
        let Read { value: province, index, .. } = client.province(scope.province()).await?;
        let is_outside = province.accounts_outside;
        let last_index = Cell::new(index);
        Ok(Agency {
            client,
            scope,
            cluster,
            is_outside,
            allow_credited: false,
            time,
            deadline,
            last_index,
            known_persons: None,
        })
    }

    /// A log index that was decided before now.
    pub fn last_index(&self) -> u64 {
        self.last_index.get()
    }

    /// A client that reads everything that this load has done.
    pub fn reader(&self) -> Client {
        self.client.reading(Consistency::AtLeast(self.last_index()))
    }

    /// Notes the owners of some accounts, so that a load of many rows need not look up the others.
    pub async fn load_known_persons(
        &mut self,
        rows: u64,
        include: impl Fn(&v1::AccountRow) -> bool,
    ) -> Result<(), CliError> {
        if rows <= MAX_ROWS_WITHOUT_FILTER {
            return Ok(());
        }
        let mut filter = vec![0_u8; (FILTER_BITS / 8) as usize];
        let mut list = self.client.accounts(self.scope.keeper()).await?;
        while let Some(accounts) = list.next().await? {
            let persons =
                accounts.iter().filter(|row| include(row)).filter_map(|row| row.person.parse().ok());
            persons.flat_map(filter_bits).for_each(|(byte, bit)| filter[byte] |= bit);
        }
        self.known_persons = Some(filter);
        Ok(())
    }

    /// False if the person was not among those of [`Agency::load_known_persons`].
    pub fn may_know(&self, person: Uuid) -> bool {
        self.known_persons
            .as_ref()
            .is_none_or(|filter| filter_bits(person).iter().all(|(byte, bit)| filter[*byte] & bit != 0))
    }

    /// A person. None if the ledger has none that this agency may see.
    pub async fn person(&self, person: Uuid) -> Result<Option<v1::Person>, CliError> {
        optional(self.reader().person(person).await)
    }

    /// The entry that has a reference in an area.
    pub async fn booking(&self, area: &str, reference: &str) -> Result<Option<v1::Booking>, CliError> {
        optional(self.reader().booking(area, reference).await)
    }

    /// True if a call would be refused, because its reference was used.
    pub async fn is_reference_used(&self, call: Call) -> Result<bool, CliError> {
        let outcome = self.reader().forecast(&self.prepare(call)).await?.value;
        Ok(matches!(outcome, Outcome::Refused(refused) if refused.reason == client::Reason::ReferenceUsed))
    }

    fn prepare(&self, call: Call) -> Prepared {
        let request_id = RequestId::at(self.time.0 + self.time.1.elapsed()).to_string();
        let caller = Some(v1::Caller::from(&self.scope.caller()));
        let transaction = v1::Transaction { request_id, caller, call: Some(call), ..Default::default() };
        Prepared::new(&transaction).expect("its id is well-formed")
    }

    /// Sends the calls of some rows in their order. Returns the answer for each of these places.
    pub async fn submit(&self, calls: Vec<(usize, Call)>) -> Result<Vec<IndexedAnswer>, CliError> {
        let prepare = |(row, call)| (row, self.prepare(call));
        let (indexes, batch): (Vec<usize>, Vec<Prepared>) = calls.into_iter().map(prepare).unzip();
        let answers = self.client.submit_batch(&batch).await.into_iter().map(|outcome| {
            let answer = match outcome? {
                Outcome::Done(receipt) | Outcome::Reversed { receipt, .. } => Ok(receipt),
                Outcome::Refused(refused) if refused.is_final() => Err(refused),
                // The fault is not that of the row.
                Outcome::Refused(refused) => {
                    return Err(
                        CliError::new(Exit::Refused, reason(refused.reason)).next(hint(refused.reason))
                    );
                }
                Outcome::Unknown(_) => {
                    return Err(CliError::new(Exit::Unknown, tr!("the outcome of a batch is unknown")));
                }
            };
            let index = answer.as_ref().map_or_else(|refused| refused.index, |receipt| receipt.index);
            self.last_index.set(self.last_index().max(index));
            Ok(answer)
        });
        indexes.into_iter().zip(answers).map(|(row, answer)| Ok((row, answer?))).collect()
    }

    /// Those of some persons and relations for which this agency has loaded nothing behind a log index. The journal
    /// says so, also long after the ledger has forgotten the request ids.
    pub async fn unchanged_since(
        &self,
        index: u64,
        mut ids: HashSet<String>,
    ) -> Result<HashSet<String>, CliError> {
        if ids.is_empty() {
            return Ok(ids);
        }
        let last = current_index(&self.client).await?;
        let mut watch = self.client.watch(index + 1);
        while !ids.is_empty() {
            let previous_index = watch.next_index();
            let entry = match tokio::time::timeout(self.deadline, watch.next_until(last)).await {
                Ok(Ok(Some(entry))) => entry,
                Ok(Ok(None)) => break,
                Ok(Err(Error::Compacted { .. })) => {
                    show::warning(tr!(
                        "the nodes no longer have the journal of the earlier run: its last rows count as already there"
                    ));
                    break;
                }
                Ok(Err(error)) => return Err(error.into()),
                Err(_) if watch.next_index() > previous_index => continue,
                Err(_) => {
                    return Err(CliError::new(
                        Exit::Unreachable,
                        tr!("the journal cannot be read any further"),
                    ));
                }
            };
            let receipts = entry.decisions.into_iter().filter_map(|decision| decision.outcome.done().ok());
            for event in receipts.flat_map(|receipt| receipt.events) {
                if let Some(
                    Kind::PersonEnrolled(v1::PersonEnrolled { person: id, .. })
                    | Kind::InsuranceStatusSet(v1::InsuranceStatusSet { person: id, .. })
                    | Kind::CreditBooked(v1::CreditBooked { person: id, .. })
                    | Kind::RelationImported(v1::RelationImported { relation: id, .. })
                    | Kind::QuotaImported(v1::QuotaImported { relation: id, .. }),
                ) = event.kind
                {
                    ids.remove(&id);
                }
            }
        }
        Ok(ids)
    }
}

/// The two bytes of a person in the filter, each with its bit.
fn filter_bits(person: Uuid) -> [(usize, u8); 2] {
    let mut hasher = DefaultHasher::new();
    person.hash(&mut hasher);
    let hash = hasher.finish();
    [hash % FILTER_BITS, (hash >> 32) % FILTER_BITS].map(|bit| ((bit / 8) as usize, 1 << (bit % 8)))
}

/// The record of an answer, if there is one.
pub fn optional<T>(answer: Result<Read<T>, Error>) -> Result<Option<T>, CliError> {
    match answer {
        Ok(read) => Ok(Some(read.value)),
        Err(Error::Absent { .. }) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// The results of queries, in their order. Several are under way at a time.
pub async fn run_concurrently<T>(
    queries: impl IntoIterator<Item = impl Future<Output = Result<T, CliError>>>,
) -> Result<Vec<T>, CliError> {
    stream::iter(queries).buffered(MAX_CONCURRENT_QUERIES).try_collect().await
}

/// A refusal in the words of the catalogue.
pub fn describe_refusal(refused: &Refused) -> String {
    format!("{} ({})", reason(refused.reason), refused.text().name.trim_start_matches("REASON_"))
}
