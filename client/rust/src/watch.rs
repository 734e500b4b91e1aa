//! Follows the decisions of the ledger, without gaps or repetitions, even when nodes fail.

use crate::caller::Caller;
use crate::connect::Client;
use crate::error::Error;
use crate::outcome::{self, ItemResult, Outcome};
use crate::subscription::Subscription;
use futures::Stream;
use proto::v1 as pb;
use proto::v1::watch_response::Kind;
use std::ops::Range;
use std::time::SystemTime;
use tonic::Status;
use tonic::metadata::MetadataValue;

/// Follows the decisions about the transactions of the callers that the certificate covers. The national
/// agency and auditors get all decisions. When a node fails, the watch continues at another node from the
/// next index.
#[derive(Debug)]
pub struct Watch {
    subscription: Subscription<pb::WatchResponse>,
    /// True if decisions come with their transactions.
    transactions: bool,
    /// True if entries come with the signatures of the senders.
    seals: bool,
    /// True if the watch includes other callers' decisions that concern this client.
    by_party: bool,
    /// The senders of the last entry that was returned.
    senders: Vec<pb::SenderRun>,
}

/// A log entry with its decisions.
#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    /// The index of the entry. Indexes grow, but some may be missing.
    pub index: u64,
    /// The ledger time of the entry.
    pub time: SystemTime,
    /// The decisions about its transactions, in order.
    pub decisions: Vec<Decision>,
    /// The signatures of the senders. Only set in a watch [`with_seals`](Watch::with_seals).
    pub seals: Vec<pb::Seal>,
}

/// The decision about one transaction.
#[derive(Clone, Debug, PartialEq)]
pub struct Decision {
    /// The caller of the transaction.
    pub caller: Caller,
    /// Done or refused.
    pub outcome: Outcome,
    /// The transaction as it stands in the journal. Only set in a watch
    /// [`with_transactions`](Watch::with_transactions), and [`by_party`](Watch::by_party) not always.
    pub transaction: Option<pb::Transaction>,
}

impl Client {
    /// Follows the decisions from an index on. The ledger begins at 1.
    ///
    /// To continue after a restart, keep the index of the last entry that you have processed, and
    /// watch from the next one.
    pub fn watch(&self, from: u64) -> Watch {
        Watch::new(self, Some(from))
    }

    /// Follows new decisions only.
    pub fn watch_new(&self) -> Watch {
        Watch::new(self, None)
    }
}

impl Watch {
    fn new(client: &Client, next: Option<u64>) -> Watch {
        Watch {
            subscription: Subscription::new(client, next),
            transactions: false,
            seals: false,
            by_party: false,
            senders: Vec::new(),
        }
    }

    /// Adds the decisions of other callers that concern this client, such as a donor's payment in another
    /// province. They have only the events that the [feed](Client::feed) has. If this client may not know
    /// their cause, the caller is [`Caller::Node`], and there is no transaction.
    ///
    /// The watch fails with [`Error::Rejected`] if all nodes are too old for this.
    pub fn by_party(mut self) -> Watch {
        self.by_party = true;
        self.subscription.close();
        self
    }

    /// Adds each decision's transaction, for auditors and for copies of the journal.
    pub fn with_transactions(mut self) -> Watch {
        self.transactions = true;
        self.subscription.close();
        self
    }

    /// Adds the signatures of the senders to each entry, for [`proof::check_seal`](crate::proof::check_seal).
    pub fn with_seals(mut self) -> Watch {
        self.seals = true;
        self.subscription.close();
        self
    }

    /// Waits for the next entry, for as long as it takes and through any failure of nodes.
    ///
    /// Fails only if the watch would have a gap ([`Error::Compacted`]), if entries before it are
    /// [lost](Watch::lost), or if the servers do not allow it.
    /// The future may be dropped without losing an entry.
    pub async fn next(&mut self) -> Result<Entry, Error> {
        loop {
            if let Some(entry) = self.receive_entry().await? {
                return Ok(entry);
            }
        }
    }

    /// Returns the next entry up to an index, or none after the last one. Otherwise, it works like
    /// [`next`](Watch::next).
    pub async fn next_until(&mut self, last: u64) -> Result<Option<Entry>, Error> {
        loop {
            if self.subscription.next.is_some_and(|next| next > last) {
                return Ok(None);
            }
            match self.receive_entry().await? {
                Some(entry) if entry.index <= last => return Ok(Some(entry)),
                Some(entry) => {
                    // This entry belongs to a later call, so the next connection begins with it.
                    self.subscription.next = Some(entry.index);
                    self.subscription.close();
                }
                None => {}
            }
        }
    }

    /// The watch as a stream. The stream ends after an error.
    pub fn into_stream(self) -> impl Stream<Item = Result<Entry, Error>> {
        futures::stream::unfold(Some(self), async |watch| {
            let mut watch = watch?;
            match watch.next().await {
                Ok(entry) => Some((Ok(entry), Some(watch))),
                Err(error) => Some((Err(error), None)),
            }
        })
    }

    /// The sender of the decision at a place in the entry that was returned last. Only agencies and auditors
    /// get senders, in a watch [`with_transactions`](Watch::with_transactions).
    pub fn sender(&self, place: u32) -> Option<&pb::Sender> {
        let begun = self.senders.partition_point(|run| run.place <= place);
        let run = self.senders[..begun].last()?;
        run.sender.as_ref().filter(|_| place.checked_sub(run.place).is_some_and(|offset| offset < run.count))
    }

    /// The index from which the watch continues, once it is known. All entries before it were
    /// returned or had no decisions for this client.
    pub fn next_index(&self) -> Option<u64> {
        self.subscription.next
    }

    /// The indexes that a restore of the ledger has rolled back, if the watch has failed for that reason.
    /// Forget everything that you have from them, and follow again from the first one.
    pub fn lost(&self) -> Option<Range<u64>> {
        self.subscription.lost.clone()
    }

    /// The highest committed index that a server has reported.
    pub fn committed(&self) -> u64 {
        self.subscription.committed
    }

    /// Reads one message. Returns an entry if the message has a new one.
    async fn receive_entry(&mut self) -> Result<Option<Entry>, Error> {
        if !self.subscription.is_open() {
            self.connect().await?;
        }
        match self.subscription.message().await?.and_then(|message| message.kind) {
            // It was returned before.
            Some(Kind::Entry(entry)) if entry.index < self.subscription.next.unwrap_or_default() => Ok(None),
            Some(Kind::Entry(mut entry)) => {
                self.senders = std::mem::take(&mut entry.senders);
                let Some(entry) = Entry::from_proto(entry) else {
                    self.subscription.close();
                    return Err(Error::of(&Status::unimplemented("an entry that this version cannot read")));
                };
                self.subscription.advance(entry.index + 1, entry.index);
                Ok(Some(entry))
            }
            Some(Kind::Heartbeat(heartbeat)) => {
                self.subscription.advance(heartbeat.next, heartbeat.committed);
                Ok(None)
            }
            None => Ok(None),
        }
    }

    async fn connect(&mut self) -> Result<(), Error> {
        let request = pb::WatchRequest {
            from_index: self.subscription.next,
            with_transactions: self.transactions,
            with_seals: self.seals,
        };
        let by_party = self.by_party;
        let opened = self.subscription.open(request, move |mut ledger, mut request| async move {
            if by_party {
                request.metadata_mut().insert(proto::FILTER, MetadataValue::from_static(proto::BY_PARTY));
            }
            Ok(ledger.watch(request).await?.into_inner())
        });
        opened.await
    }
}

impl Entry {
    /// Reads an entry from its message. Returns none if this version does not understand it.
    pub fn from_proto(entry: pb::Entry) -> Option<Entry> {
        let stamp = entry.stamp.unwrap_or_default();
        let decisions = entry.decisions.into_iter().map(Decision::from_proto).collect::<Option<Vec<_>>>()?;
        let time = SystemTime::try_from(stamp).ok()?;
        Some(Entry { index: entry.index, time, decisions, seals: entry.seals })
    }
}

impl Decision {
    /// Reads a decision from its message. Returns none if this version does not understand it.
    pub fn from_proto(decision: pb::Decision) -> Option<Decision> {
        let result = decision.result?;
        let request = result.request_id.parse().ok()?;
        match outcome::from_proto(request, result)? {
            ItemResult::Final(outcome) => Some(Decision {
                caller: Caller::from_proto(decision.caller)?,
                outcome,
                transaction: decision.transaction,
            }),
            ItemResult::Malformed(_) | ItemResult::Undecided(..) => None,
        }
    }
}

#[cfg(test)]
#[path = "fuzz.rs"]
mod fuzz;
