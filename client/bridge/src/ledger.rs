//! The connection to the nodes, as the province.

use crate::error::{BridgeError, Exit, Result};
use crate::settings::Settings;
use client::trust::{Job, Name, Purpose};
use client::v1::{AccountKeepingVersion, ExportTable, FeedEvent, ReportExport};
use client::{Caller, Client, Error, Keyring, Outcome};
use program::tr;
use proto::text;
use std::path::Path;
use std::time::{Duration, Instant, SystemTime};
use tonic::Code;

/// The timeout of one attempt at one node.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout of a query, with its attempts at several nodes.
const QUERY_TIMEOUT: Duration = Duration::from_secs(6);
/// The rule level from which the ledger records book comparisons. Older nodes would mistake the report for an
/// export of persons.
const COMPARISON_RULE_LEVEL: u32 = 10;

/// A client for the nodes that the settings name.
#[derive(Clone, Debug)]
pub struct Ledger {
    pub client: Client,
    /// The province, by its two digits.
    pub province: String,
    node_count: usize,
}

/// The ledger at one moment.
#[derive(Clone, Debug)]
pub struct LedgerStatus {
    /// The id of the ledger, which a restore does not change.
    pub ledger: String,
    pub cluster: String,
    /// Everything that was decided before this moment has at most this index.
    pub index: i64,
    /// The time by the leader's clock.
    pub time: SystemTime,
    /// The same moment by this machine's clock.
    pub at: Instant,
    /// The past and scheduled changes of who keeps the accounts: the ledger or the book.
    changes: Vec<KeeperChange>,
}

/// A moment at which the accounts become externally held, or return to the ledger.
#[derive(Clone, Copy, Debug)]
struct KeeperChange {
    from: SystemTime,
    is_externally_held: bool,
}

/// The facts that any node can tell without a quorum.
pub struct NodeInfo {
    /// The id of the ledger, which a restore does not change.
    pub ledger: String,
    pub cluster: String,
    /// The time by the leader's clock.
    pub time: SystemTime,
    pub rule_level: u32,
}

impl LedgerStatus {
    /// The time now, by the leader's clock.
    pub fn now(&self) -> SystemTime {
        self.time + self.at.elapsed()
    }

    fn last_change(&self) -> Option<&KeeperChange> {
        self.changes.iter().rfind(|change| change.from <= self.time)
    }

    pub fn is_externally_held(&self) -> bool {
        self.last_change().is_some_and(|change| change.is_externally_held)
    }

    /// The time of the last changeover between ledger and book.
    pub fn since(&self) -> SystemTime {
        self.last_change().map_or(SystemTime::UNIX_EPOCH, |change| change.from)
    }

    /// The time of the next scheduled changeover, if any.
    pub fn until(&self) -> Option<SystemTime> {
        self.changes.iter().map(|change| change.from).find(|from| *from > self.time)
    }
}

/// Keeps only the versions that change the keeper. Of two with the same date, the later one counts.
fn changes(versions: &[AccountKeepingVersion]) -> Vec<KeeperChange> {
    let mut changes: Vec<KeeperChange> = Vec::new();
    for same_date in versions.chunk_by(|first, second| first.effective == second.effective) {
        let version = &same_date[same_date.len() - 1];
        if version.outside != changes.last().is_some_and(|change| change.is_externally_held) {
            changes
                .push(KeeperChange { from: time_of(version.effective), is_externally_held: version.outside });
        }
    }
    changes
}

pub fn time_of(timestamp: Option<prost_types::Timestamp>) -> SystemTime {
    timestamp.and_then(|timestamp| timestamp.try_into().ok()).unwrap_or(SystemTime::UNIX_EPOCH)
}

/// Converts an error of the SDK.
pub fn ledger_error(error: Error) -> BridgeError {
    let with_exit = |exit| BridgeError::new(exit, text!("ledger: {}", error.text()));
    match &error {
        Error::Compacted { .. } | Error::Rejected { code: Code::OutOfRange, .. } => {
            with_exit(Exit::WrongState).next(text!(
                "add a node that has the cursor's index to ledger.nodes, or see \"Recover\" in docs/alternatives/bridge-procedures.md"
            ))
        }
        Error::Rejected { code: Code::PermissionDenied | Code::Unauthenticated, .. }
        | Error::Certificates { .. } => with_exit(Exit::NotAllowed)
            .next(text!("as the bridge's user: gongji cert show FOLDER, with the folder of ledger.certs")),
        Error::Rejected { code: Code::Unimplemented, .. } => {
            BridgeError::new(Exit::WrongState, text!("the nodes are older than this bridge"))
                .next(text!("upgrade the nodes first"))
        }
        Error::Address { .. } => with_exit(Exit::Usage).next(text!("correct ledger.nodes")),
        Error::Absent { .. } | Error::Malformed { .. } => {
            with_exit(Exit::Usage).next(text!("check `province` in the settings"))
        }
        _ => with_exit(Exit::Unreachable),
    }
}

/// Opens a folder of certificates, and checks that it has a valid one for the province's bridge.
fn open_keyring(folder: &Path, province: u8, caller: &Caller) -> Result<Keyring> {
    let keyring = Keyring::open(folder).map_err(ledger_error)?;
    let keys = keyring.keys();
    let pair = keys.pair(&Purpose::Caller(caller.clone()));
    let narrow = Name::Job(Job::Bridge(province));
    let broad = Name::Province(province);
    let problem = match keys.authorities().own(pair) {
        Ok(_) if pair.names.contains(&narrow) || pair.names.contains(&broad) => return Ok(keyring),
        Ok(_) => text!("{}.crt has neither the name {narrow} nor {broad}", pair.file, narrow, broad),
        Err(refused) => text!("{}.crt is refused: {refused}", pair.file, refused.text()),
    };
    Err(ledger_error(Error::Certificates { folder: folder.into(), problem: problem.into() }))
}

impl Ledger {
    /// Reads the certificate. Connections are made when they are needed.
    pub fn open(settings: &Settings) -> Result<Ledger> {
        let province = settings.province.to_string();
        let nodes = &settings.ledger.nodes;
        let caller = Caller::province(&province);
        let client = match &settings.ledger.certs {
            Some(folder) => {
                Client::connect_lazy_with(&open_keyring(folder, settings.province, &caller)?, nodes)
            }
            None => Client::connect_lazy(nodes),
        };
        Ok(Ledger {
            client: client.map_err(ledger_error)?.acting_as(caller),
            province,
            node_count: nodes.len(),
        })
    }

    /// Asks the node that the client uses now for its cluster and the time.
    pub async fn identify(&self) -> Result<NodeInfo> {
        let client = self.client.attempting(REQUEST_TIMEOUT).within(QUERY_TIMEOUT);
        for _ in 0..=self.node_count {
            let info = client.server_info().await.map_err(ledger_error)?;
            if !info.ledger.is_empty() {
                return Ok(NodeInfo {
                    ledger: info.ledger,
                    cluster: info.cluster,
                    time: time_of(info.time),
                    rule_level: info.rule_level,
                });
            }
            // This node has no ledger yet. A query makes the client switch to a node that has one.
            client.province(&self.province).await.map_err(ledger_error)?;
        }
        Err(BridgeError::new(Exit::Unreachable, text!("ledger: no node names its cluster")))
    }

    /// Reads the ledger's index, and the keeper of the accounts.
    pub async fn status(&self) -> Result<LedgerStatus> {
        // The time is read first, so the answer has every version that was in force then.
        let NodeInfo { ledger, cluster, time, .. } = self.identify().await?;
        let at = Instant::now();
        let read = self.client.within(QUERY_TIMEOUT).province(&self.province).await.map_err(ledger_error)?;
        Ok(LedgerStatus {
            ledger,
            cluster,
            index: read.index.cast_signed(),
            time,
            at,
            changes: changes(&read.value.keeping_versions),
        })
    }

    /// Tells the ledger how a comparison of the book has ended (rule `person-export`).
    pub async fn report_comparison(&self, failed: bool) -> Result<()> {
        let NodeInfo { time, rule_level, .. } = self.identify().await?;
        if rule_level < COMPARISON_RULE_LEVEL {
            return Ok(());
        }
        let table = ExportTable::Book.into();
        let report = ReportExport { written_at: Some(time.into()), digest: None, table, failed };
        match self.client.call(report).send().await.map_err(ledger_error)? {
            Outcome::Done(_) | Outcome::Reversed { .. } => Ok(()),
            Outcome::Refused(refused) => Err(BridgeError::new(Exit::WrongState, refused.text().en)),
            Outcome::Unknown(_) => Err(BridgeError::new(Exit::Unreachable, text!("the outcome is unknown"))),
        }
    }

    /// The first event from an index on, unless there is none up to `last`.
    async fn first_event(&self, from: u64, last: u64) -> std::result::Result<Option<FeedEvent>, Error> {
        let mut feed = self.client.feed(Some(from));
        loop {
            let page = feed.next().await;
            // The search may hit the indexes that a restore has skipped.
            if let Some(lost) = feed.lost() {
                feed = self.client.feed(Some(lost.end));
                continue;
            }
            let page = page?;
            if !page.events.is_empty() || page.next > last {
                return Ok(page.events.into_iter().next().filter(|event| event.index <= last));
            }
        }
    }

    /// Finds by binary search the index from which the feed has only events at or after a time. It is at most
    /// `last + 1`.
    pub async fn index_at(&self, time: SystemTime, last: u64) -> Result<u64> {
        let mut low = 1;
        let mut high = last + 1;
        let mut has_gap = false;
        while low < high {
            let middle = low + (high - low) / 2;
            match self.first_event(middle, last).await {
                Ok(Some(event)) if time_of(event.at) < time => {
                    low = event.index + 1;
                    has_gap = false;
                }
                Ok(_) => high = middle,
                Err(Error::Compacted { .. }) => {
                    low = middle + 1;
                    has_gap = true;
                }
                Err(error) => return Err(ledger_error(error)),
            }
        }
        if has_gap {
            let what =
                text!("the nodes no longer have the feed since the changeover: it begins at {low}", low);
            return Err(
                BridgeError::new(Exit::WrongState, what).next("gongji-bridge take-over --booked-until INDEX")
            );
        }
        Ok(low)
    }
}

/// Asks each node and the cluster, and prints a line for each answer.
pub async fn check_ledger(
    settings: &Settings,
    ledger: &Ledger,
    print: &impl Fn(String),
) -> Result<LedgerStatus> {
    let status = ledger.status().await?;
    for node in &settings.ledger.nodes {
        print(check_node(settings, node, &status.cluster).await?);
    }
    print(if status.is_externally_held() {
        tr!("ledger: at index {}, the accounts are outside", status.index)
    } else {
        tr!("ledger: at index {}, the accounts are inside", status.index)
    });
    Ok(status)
}

/// Asks one node, and returns the line about it. A node that does not answer is no error, because the others
/// may.
async fn check_node(settings: &Settings, node: &str, cluster: &str) -> Result<String> {
    let mut single_node = settings.clone();
    single_node.ledger.nodes = vec![node.to_owned()];
    match Ledger::open(&single_node)?.identify().await {
        Ok(info) if info.cluster == cluster => {
            Ok(tr!("node {node}: accepts the certificate for province {}", node, settings.province))
        }
        Ok(_) => {
            let what = text!("{node} belongs to another cluster than the other nodes", node);
            Err(BridgeError::new(Exit::WrongState, what).next(text!("correct ledger.nodes")))
        }
        Err(error) => Ok(tr!("node {node}: DOES NOT ANSWER: {}", node, error.for_user().summary())),
    }
}
