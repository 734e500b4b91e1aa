//! The calls that a load makes to the ledger, as the agency of a province or an area.

use crate::observer::Observer;
use crate::scope::Scope;
use client::v1::event::Kind;
use client::v1::transaction::Call;
use client::{Client, Consistency, Error, Outcome, Prepared, Read, Refused, RequestId, Success, v1};
use futures::{StreamExt, TryStreamExt, stream};
use ledger::rules::insurer::CurrentInsurance;
use ledger::{Day, Stamp};
use program::i18n::{hint, reason};
use program::{CliError, Exit};
use std::cell::Cell;
use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use uuid::Uuid;

const MAX_CONCURRENT_QUERIES: usize = 32;
/// The most rows for which each person is looked up. A larger load first builds a filter of the known
/// persons.
const MAX_ROWS_WITHOUT_FILTER: u64 = 10_000;
/// The size of that filter: 32 MiB. With ten million persons, one other person in 190 is a false positive.
const FILTER_BITS: u64 = 1 << 28;
const ATTEMPTS_PER_DEADLINE: u32 = 4;

/// The most persons in one `find_enrolled` query.
pub(crate) const MAX_PERSONS_PER_SEARCH: usize = 1_000;

/// A person's enrolment, as any agency may see it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EnrolmentState {
    NotEnrolled,
    InForce(Option<CurrentInsurance>),
    /// The insurance is stopped or terminated, or the person has died.
    NotInForce(Option<CurrentInsurance>),
}

impl EnrolmentState {
    fn of(found: &v1::Enrolled, gaps_end: bool) -> EnrolmentState {
        let bridges_gap = if gaps_end { found.kept_until.is_some() } else { found.is_donor };
        let present = wire::insurance_from_proto(found.insurance, found.status).map(|(insurance, status)| {
            CurrentInsurance { insurance, status, is_donor: found.is_donor, bridges_gap }
        });
        if found.in_force { EnrolmentState::InForce(present) } else { EnrolmentState::NotInForce(present) }
    }

    pub fn is_enrolled(self) -> bool {
        matches!(self, EnrolmentState::InForce(_) | EnrolmentState::NotInForce(_))
    }

    pub fn insurance(self) -> Option<CurrentInsurance> {
        match self {
            EnrolmentState::InForce(present) | EnrolmentState::NotInForce(present) => present,
            EnrolmentState::NotEnrolled => None,
        }
    }
}

/// The index of a row in its batch, and the answer to its call.
pub type IndexedAnswer = (usize, Result<Success, Refused>);

/// The cluster's clock, as read once and then advanced by this machine's monotonic clock. Request ids carry
/// its time, so that they are valid even if this machine's time of day is wrong.
#[derive(Clone, Copy, Debug)]
pub struct ClusterClock {
    time: SystemTime,
    read_at: Instant,
}

impl ClusterClock {
    /// The clock of a node that has just sent this response. A response without a time gives this machine's
    /// clock.
    pub fn of(info: &v1::ServerInfoResponse) -> ClusterClock {
        let time = info.time.and_then(|time| SystemTime::try_from(time).ok());
        ClusterClock { time: time.unwrap_or_else(SystemTime::now), read_at: Instant::now() }
    }

    /// A new request id with the cluster's present time.
    pub fn request_id(&self) -> RequestId {
        RequestId::at(self.time + self.read_at.elapsed())
    }

    /// The cluster's present day.
    pub(crate) fn today(&self) -> Day {
        let since_epoch = (self.time + self.read_at.elapsed()).duration_since(UNIX_EPOCH).unwrap_or_default();
        Stamp(since_epoch.as_secs() * 1000).day()
    }
}

/// A client of the ledger that acts for the agency of a scope.
pub struct Agency {
    client: Client,
    pub(crate) scope: Scope,
    pub(crate) cluster: String,
    rule_level: u32,
    /// True if the province's accounts are externally held.
    pub(crate) is_externally_held: bool,
    /// True if the province has chosen to keep its accounts in the ledger for good. The ledger then needs all
    /// its persons.
    is_in_ledger: bool,
    /// True if an opening balance may follow other credits.
    pub(crate) allow_credited: bool,
    /// The most that a file may stop, if the user has confirmed a number.
    pub(crate) max_ended: Option<u64>,
    /// True if the agency already sends daily exports of persons. Only set for a load of persons.
    pub(crate) has_exports: bool,
    pub(crate) clock: ClusterClock,
    deadline: Duration,
    /// The highest log index of any answer.
    last_index: Cell<u64>,
    /// A filter of the persons whom the ledger may know. None means that anybody may be known.
    known_persons: Option<BloomFilter>,
}

impl Agency {
    /// Reads how the province keeps its accounts. `info` is a fresh response of a node of the cluster, and
    /// `deadline` is the longest time for each call.
    pub async fn new(
        client: &Client,
        scope: Scope,
        info: &v1::ServerInfoResponse,
        deadline: Duration,
    ) -> Result<Agency, CliError> {
        let clock = ClusterClock::of(info);
        let client =
            client.acting_as(scope.caller()).within(deadline).attempting(deadline / ATTEMPTS_PER_DEADLINE);
        let Read { value: province, index, .. } = client.province(scope.province()).await?;
        Ok(Agency {
            client,
            scope,
            cluster: info.cluster.clone(),
            rule_level: info.rule_level,
            is_externally_held: province.accounts_outside,
            is_in_ledger: !province.accounts_outside
                && province.keeping_versions.last().is_some_and(|version| !version.outside),
            allow_credited: false,
            max_ended: None,
            has_exports: false,
            clock,
            deadline,
            last_index: Cell::new(index),
            known_persons: None,
        })
    }

    /// True if the ledger keeps the province's accounts, and so needs all its persons.
    pub fn needs_all_persons(&self) -> bool {
        self.is_in_ledger
    }

    /// True if the rules of a level are in force.
    pub(crate) fn has_rule_level(&self, level: u16) -> bool {
        self.rule_level >= level.into()
    }

    /// False if the certificate may not send a call.
    pub(crate) async fn may_send(&self, call: Call) -> Result<bool, CliError> {
        match self.reader().forecast(&self.prepare(call)).await {
            Err(Error::Rejected { reason: Some(client::Reason::CallerNotYours), .. }) => Ok(false),
            other => Ok(other.map(|_| true)?),
        }
    }

    /// A log index that is already decided.
    pub(crate) fn last_index(&self) -> u64 {
        self.last_index.get()
    }

    /// A client whose reads see everything that this load has done.
    pub(crate) fn reader(&self) -> Client {
        self.client.reading(Consistency::AtLeast(self.last_index()))
    }

    /// Lists the accounts, and remembers the owners of those that `include` accepts, so that a large load
    /// need not look up anybody else. Does nothing for a small load.
    pub(crate) async fn load_known_persons(
        &mut self,
        rows: u64,
        include: impl Fn(&v1::AccountRow) -> bool,
    ) -> Result<(), CliError> {
        if rows <= MAX_ROWS_WITHOUT_FILTER {
            return Ok(());
        }

        let mut filter = BloomFilter::new();
        let mut pages = self.client.accounts(self.scope.keeper()).await?;
        while let Some(accounts) = pages.next().await? {
            for account in accounts.iter().filter(|account| include(account)) {
                if let Ok(person) = account.person.parse() {
                    filter.insert(person);
                }
            }
        }
        self.known_persons = Some(filter);
        Ok(())
    }

    /// False if the person is certainly not among those of [`Agency::load_known_persons`].
    pub(crate) fn may_be_known_person(&self, person: Uuid) -> bool {
        self.known_persons.as_ref().is_none_or(|filter| filter.may_contain(person))
    }

    /// A person. None if the ledger has none that this agency may see.
    pub(crate) async fn person(&self, person: Uuid) -> Result<Option<v1::Person>, CliError> {
        none_if_not_found(self.reader().person(person).await)
    }

    /// The presence of each of these persons, in their order.
    pub(crate) async fn enrolment_states(&self, persons: &[Uuid]) -> Result<Vec<EnrolmentState>, CliError> {
        let gaps_end = self.has_rule_level(ledger::level::GAPS_KEEP_RELATIONS);
        let mut presence = Vec::with_capacity(persons.len());
        for persons in persons.chunks(MAX_PERSONS_PER_SEARCH) {
            let ids: Vec<String> = persons.iter().map(Uuid::to_string).collect();
            let enrolled = self.reader().find_enrolled(ids.clone()).await?.value;
            let found: HashMap<&String, EnrolmentState> =
                enrolled.iter().map(|found| (&found.person, EnrolmentState::of(found, gaps_end))).collect();
            presence
                .extend(ids.iter().map(|id| found.get(id).copied().unwrap_or(EnrolmentState::NotEnrolled)));
        }
        Ok(presence)
    }

    /// The number of persons whom the ledger has as this agency's. The node reads all persons for it.
    pub(crate) async fn count_insured(&self) -> Result<u64, CliError> {
        Ok(self.reader().account_totals(self.scope.keeper()).await?.value.insured)
    }

    /// The booking that has a reference in an area.
    pub(crate) async fn booking(&self, area: &str, reference: &str) -> Result<Option<v1::Booking>, CliError> {
        none_if_not_found(self.reader().booking(area, reference).await)
    }

    /// The outcome that a call would have now.
    pub(crate) async fn forecast(&self, call: Call) -> Result<Outcome, CliError> {
        Ok(self.reader().forecast(&self.prepare(call)).await?.value)
    }

    /// True if a call would be refused because its reference was used.
    pub(crate) async fn is_reference_used(&self, call: Call) -> Result<bool, CliError> {
        let outcome = self.forecast(call).await?;
        Ok(matches!(outcome, Outcome::Refused(refused) if refused.reason == client::Reason::ReferenceUsed))
    }

    fn prepare(&self, call: Call) -> Prepared {
        let transaction = v1::Transaction {
            request_id: self.clock.request_id().to_string(),
            caller: Some(v1::Caller::from(&self.scope.caller())),
            call: Some(call),
            ..Default::default()
        };
        Prepared::new(&transaction).expect("a fresh request id is well-formed")
    }

    /// Sends calls in their order. Each comes with the index of its row, which is returned with its answer.
    pub(crate) async fn submit(&self, calls: Vec<(usize, Call)>) -> Result<Vec<IndexedAnswer>, CliError> {
        let (rows, batch): (Vec<usize>, Vec<Prepared>) =
            calls.into_iter().map(|(row, call)| (row, self.prepare(call))).unzip();
        let outcomes = self.client.submit_batch(&batch).await;

        let mut answers = Vec::with_capacity(rows.len());
        for (row, outcome) in rows.into_iter().zip(outcomes) {
            let answer = match outcome? {
                Outcome::Done(success) | Outcome::Reversed { success, .. } => Ok(success),
                Outcome::Refused(refused) if refused.is_final() => Err(refused),
                // A refusal that is not final says nothing about the row, so it stops the load.
                Outcome::Refused(refused) => {
                    return Err(
                        CliError::new(Exit::Refused, reason(refused.reason)).next(hint(refused.reason))
                    );
                }
                Outcome::Unknown(_) => {
                    return Err(CliError::new(Exit::Unknown, tr!("the outcome of a batch is unknown")));
                }
            };
            let index = answer.as_ref().map_or_else(|refused| refused.index, |success| success.index);
            self.last_index.set(self.last_index().max(index));
            answers.push((row, answer));
        }
        Ok(answers)
    }

    /// Filters `ids` of persons and relations down to those for which this agency has loaded nothing after
    /// log `index`. It reads the journal, which still has this after the ledger has forgotten the request
    /// ids.
    pub(crate) async fn ids_not_loaded_since(
        &self,
        index: u64,
        mut ids: HashSet<String>,
        observer: &dyn Observer,
    ) -> Result<HashSet<String>, CliError> {
        if ids.is_empty() {
            return Ok(ids);
        }

        let last = self.client.reading(Consistency::Linearizable).policy().await?.index;
        let mut watch = self.client.watch(index + 1);
        while !ids.is_empty() {
            let previous_index = watch.next_index();
            let entry = match tokio::time::timeout(self.deadline, watch.next_until(last)).await {
                Ok(Ok(Some(entry))) => entry,
                Ok(Ok(None)) => break,
                Ok(Err(Error::Compacted { .. })) => {
                    observer.warning(&tr!("the nodes no longer have the journal of the earlier run: its last rows count as already there"));
                    break;
                }
                Ok(Err(error)) => return Err(error.into()),
                // The watch is still advancing through other callers' entries.
                Err(_) if watch.next_index() > previous_index => continue,
                Err(_) => {
                    return Err(CliError::new(
                        Exit::Unreachable,
                        tr!("the journal cannot be read any further"),
                    ));
                }
            };

            let receipts = entry.decisions.into_iter().filter_map(|decision| decision.outcome.done().ok());
            for id in receipts.flat_map(|success| success.events).filter_map(loaded_id) {
                ids.remove(&id);
            }
        }
        Ok(ids)
    }
}

/// The person or the relation of an event that a load causes.
fn loaded_id(event: v1::Event) -> Option<String> {
    match event.kind? {
        Kind::PersonEnrolled(event) => Some(event.person),
        Kind::InsuranceStatusSet(event) => Some(event.person),
        Kind::CreditBooked(event) => Some(event.person),
        Kind::RelationImported(event) => Some(event.relation),
        Kind::QuotaImported(event) => Some(event.relation),
        _ => None,
    }
}

/// A Bloom filter of persons, with two bits for each.
struct BloomFilter {
    bytes: Vec<u8>,
}

impl BloomFilter {
    fn new() -> BloomFilter {
        BloomFilter { bytes: vec![0; (FILTER_BITS / 8) as usize] }
    }

    fn insert(&mut self, person: Uuid) {
        for bit in BloomFilter::bits(person) {
            self.bytes[bit / 8] |= 1 << (bit % 8);
        }
    }

    fn may_contain(&self, person: Uuid) -> bool {
        BloomFilter::bits(person).iter().all(|bit| self.bytes[bit / 8] & (1 << (bit % 8)) != 0)
    }

    fn bits(person: Uuid) -> [usize; 2] {
        let mut hasher = DefaultHasher::new();
        person.hash(&mut hasher);
        let hash = hasher.finish();
        [hash, hash >> 32].map(|half| (half % FILTER_BITS) as usize)
    }
}

/// The record that a query has found, or none if there is no such record.
pub fn none_if_not_found<T>(result: Result<Read<T>, Error>) -> Result<Option<T>, CliError> {
    match result {
        Ok(read) => Ok(Some(read.value)),
        Err(Error::Absent { .. }) => Ok(None),
        Err(error) => Err(error.into()),
    }
}

/// Runs queries, several at a time. Returns their results in their order.
pub async fn run_concurrently<T>(
    queries: impl IntoIterator<Item = impl Future<Output = Result<T, CliError>>>,
) -> Result<Vec<T>, CliError> {
    stream::iter(queries).buffered(MAX_CONCURRENT_QUERIES).try_collect().await
}

/// The message for a refusal, followed by the name of its reason.
pub fn describe_refusal(refused: &Refused) -> String {
    format!("{} ({})", reason(refused.reason), refused.text().name.trim_start_matches("REASON_"))
}
