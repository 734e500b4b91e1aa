//! The notary: keeps a tree of hashes over all decisions, and signs its root.
//!
//! A signed root lets anybody check a decision without trusting a node: see [`client::proof`]. This module
//! makes what is checked there:
//!
//! ```text
//! journal ──► leaf of each entry ──► files of the tree ──► head with this node's signature
//!              background.rs           tree_files.rs         │
//!                                                            ▼
//!                                    crate::tasks::heads: the heads of all nodes in one text
//! ```
//!
//! The notary reads the journal as a watcher does, so no payment waits for it. Everything in its folder
//! `tree/` but the last signed head is derived. In doubt, the tree is built again from the journal.
//!
//! A signature is a promise that the tree only grows. So a node signs a head only if it continues the last
//! one that it has signed, and it stores the new one durably before anybody sees it.
//!
//! Leaf n is log entry n. Only the log of a restored cluster begins later: see
//! [`crate::offline::backup::first_index`].

mod background;
mod entry;
mod evidence;
mod scrub;
mod tree_files;

pub(crate) use entry::{DecidedEntry, DecidedTransaction};
pub(crate) use evidence::{Comparison, compare};
pub(crate) use tree_files::root_of_ends;

use crate::offline::backup::first_index;
use crate::raft::NodeId;
use crate::trust::seal::SealCheck;
use background::Background;
use client::proof::tree::{self, TreeHash};
use client::proof::{EntryLeaf, SignedHead, TreeHead, WitnessKey, WitnessSecret, origin};
use evidence::Evidence;
use parking_lot::Mutex;
use platform::clock;
use platform::fault::{Fault, hex};
use state::{JournalRecord, State, files};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, UNIX_EPOCH};
use tokio::sync::watch;
use tree_files::TreeFiles;

/// The number of journal bytes that are read at a time.
const PAGE_BYTES: usize = 1 << 20;
/// The longest time for reaching the size of a head, here or on another node.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(800);
/// The file with the node's secret key. Another key would be another witness.
const SECRET_FILE: &str = "witness.key";
/// The file with the last head that this node has signed.
const SIGNED_HEAD_FILE: &str = "signed";

/// The tree of a node, and its key.
pub(crate) struct Notary {
    node: NodeId,
    state: State,
    dir: PathBuf,
    /// Reads and hashes the pages of the journal.
    background: Background,
    /// Somebody has waited for the log entries before this index. They are hashed at once.
    urgent_until: watch::Sender<u64>,
    seals: Option<Arc<SealCheck>>,
    /// Locked for a few reads and writes of files, never in a task of the runtime.
    tree: Mutex<Option<Tree>>,
    /// The number of leaves.
    size: watch::Sender<u64>,
    /// The last head that enough nodes have signed.
    pub(crate) collected: tokio::sync::Mutex<Option<SignedHead>>,
    pub(crate) evidence: Evidence,
    /// The reason why the tree is not up to date.
    last_error: Mutex<Option<String>>,
    /// The first log entry with a transaction that its sender has not signed, and the problem with it. This
    /// node signs no history that contains it.
    unsealed: Arc<OnceLock<(u64, String)>>,
    /// The log index of the first leaf, once the tree is opened.
    first_index: OnceLock<u64>,
    /// This node's public key, once the tree was opened. The tree's lock is held while the disk is written.
    key: Mutex<Option<String>>,
    /// The public keys of the nodes that have signed since the start.
    pub(crate) keys: Mutex<BTreeMap<NodeId, WitnessKey>>,
}

/// The tree of a cluster. It is opened with the first entry.
struct Tree {
    files: TreeFiles,
    /// The log index of the first leaf.
    first_index: u64,
    origin: String,
    secret: WitnessSecret,
    /// The content of the file from which the key was made.
    seed: [u8; 32],
    /// The last head that this node has signed.
    signed: Option<SignedHead>,
}

impl Notary {
    /// Starts the notary of a node. `seals` checks the senders' signatures, if this node needs them. Fails if
    /// its thread cannot be started.
    pub(crate) fn start(node: NodeId, state: State, seals: Option<Arc<SealCheck>>) -> Result<Notary, Fault> {
        let dir = state.dir().join("tree");
        let background = Background::start().map_err(|error| Fault::io("start thread", &dir, error))?;
        let evidence = Evidence::open(&dir);
        let (size, _) = watch::channel(0);
        Ok(Notary {
            node,
            state,
            dir,
            background,
            urgent_until: watch::Sender::new(0),
            seals,
            tree: Mutex::default(),
            size,
            collected: tokio::sync::Mutex::default(),
            evidence,
            last_error: Mutex::default(),
            unsealed: Arc::default(),
            first_index: OnceLock::new(),
            key: Mutex::default(),
            keys: Mutex::default(),
        })
    }

    /// The reason why this node does not sign the ledger's history. The ledger itself goes on.
    pub(crate) fn error(&self) -> Option<String> {
        let unsealed = self.unsealed.get();
        let unsealed = unsealed.map(|(index, reason)| format!("log entry {index} may be invented: {reason}"));
        unsealed.or_else(|| self.last_error.lock().clone())
    }

    pub(crate) fn set_error(&self, fault: Option<&Fault>) {
        let text = fault.map(Fault::to_string);
        if let Some(text) = text.as_ref().filter(|text| self.last_error.lock().as_ref() != Some(text)) {
            tracing::error!(text, "this node does not sign the history of the ledger");
        }
        *self.last_error.lock() = text;
    }

    /// Closes the tree after an error, which may have left it incomplete. It is opened again at the last
    /// signed head.
    pub(crate) async fn close(self: &Arc<Self>) {
        let notary = self.clone();
        // If this fails, the next step fails, too.
        platform::blocking(move || *notary.tree.lock() = None).await.ok();
        self.size.send_replace(0);
    }

    /// The number of log entries in the tree.
    pub(crate) fn size(&self) -> u64 {
        *self.size.borrow()
    }

    /// The next log index that the tree needs.
    pub(crate) fn next_index(&self) -> u64 {
        self.log_index(self.size())
    }

    /// The place of a log entry in the tree. None before the tree is opened.
    pub(crate) fn leaf_position(&self, index: u64) -> Option<u64> {
        index.checked_sub(*self.first_index.get()?)
    }

    /// The log index of a leaf. The tree must be open.
    pub(crate) fn log_index(&self, leaf: u64) -> u64 {
        self.first_index.get().map_or(leaf, |first| first + leaf)
    }

    /// Waits until the tree has this many leaves. None if that takes too long. Then it still hurries to get there.
    pub(crate) async fn wait_for_size(&self, size: u64) -> Option<()> {
        // Another node can ask for any size.
        let end = self.state.applied().index() + 1;
        let until = self.log_index(size.min(end)).min(end);
        self.urgent_until.send_modify(|wanted| *wanted = until.max(*wanted));
        let mut sizes = self.size.subscribe();
        let reached = tokio::time::timeout(CATCH_UP_TIMEOUT, sizes.wait_for(|reached| *reached >= size));
        reached.await.is_ok_and(|reached| reached.is_ok()).then_some(())
    }

    /// Opens the tree, which was signed up to some head. What lies behind that head is built again.
    fn open(&self, cluster: [u8; 16], applied: u64) -> Result<Tree, Fault> {
        let io_fault = |error| Fault::io("open tree", &self.dir, error);
        files::make_dir(&self.dir)?;
        let path = self.state.dir().join(SECRET_FILE);
        let secret: [u8; 32] = match files::read(&path)? {
            Some(secret) => secret.try_into().map_err(|_| {
                let hint = "restore the file; if it is lost, remove it, and publish the node's new key (gongji witnesses)";
                Fault::corrupt(path.display(), "it is not a key of 32 bytes", hint)
            })?,
            None => {
                let secret = client::trust::random_secret();
                files::replace(&path, &secret)?;
                secret
            }
        };
        let origin = origin(&wire::cluster_to_proto(cluster));
        let path = self.dir.join(SIGNED_HEAD_FILE);
        let signed = files::read(&path)?.map(|text| String::from_utf8_lossy(&text).parse::<SignedHead>());
        let signed = signed.transpose().map_err(|_| {
            let hint =
                "remove it together with witness.key, and publish the node's new key (gongji witnesses)";
            Fault::corrupt(path.display(), "it is not a signed head", hint)
        })?;
        let mut files = TreeFiles::open(&self.dir).map_err(io_fault)?;
        if let Some(SignedHead { head, .. }) = &signed {
            let truncated = files.truncate(head.size).and_then(|()| tree::root(&files, head.size));
            if !truncated.as_ref().is_ok_and(|root| *root == head.root) {
                tracing::warn!(dir = %self.dir.display(), kept = ?truncated, "the tree is damaged, and built again");
                files.clear().map_err(io_fault)?;
            }
        }
        let seed = secret;
        let secret = WitnessSecret::new(&origin, self.node, &secret);
        let own = |signed| OwnHead { signed, key: secret.key().to_string() };
        if signed.clone().map(own).is_some_and(|own| compare(self.node, &own, &own) == Comparison::Unsigned) {
            let damage = Fault::corrupt(
                self.state.dir().join(SECRET_FILE).display(),
                "it has not signed the last head",
                "",
            );
            self.state.record_repair(
                &damage,
                "the node signs with it now: compare its key with the published one (gongji witnesses)",
            );
        }
        Ok(Tree { files, first_index: first_index(cluster, applied), origin, secret, seed, signed })
    }

    /// Does some work with the tree, outside of the runtime's threads. Returns none while there is no
    /// tree yet.
    async fn with_tree<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&mut Tree, &Notary) -> Result<Option<T>, Fault> + Send + 'static,
    ) -> Result<Option<T>, Fault> {
        let notary = self.clone();
        let job = move || notary.tree.lock().as_mut().map_or(Ok(None), |tree| work(tree, &notary));
        platform::blocking(job).await?
    }

    /// Adds a page of the journal to the tree. Returns the missing entries, if other nodes must be asked
    /// for their hashes.
    pub(crate) async fn append_page(
        self: &Arc<Self>,
        cluster: [u8; 16],
    ) -> Result<Option<MissingLeaves>, Fault> {
        let notary = self.clone();
        let opened = platform::blocking(move || {
            let mut tree = notary.tree.lock();
            if tree.is_none() {
                let opened = notary.open(cluster, notary.state.applied().index())?;
                notary.first_index.get_or_init(|| opened.first_index);
                notary.size.send_replace(opened.files.size());
                *notary.key.lock() = Some(opened.secret.key().to_string());
                *tree = Some(opened);
            }
            let tree = tree.as_ref().expect("it was opened");
            let signed = tree.signed.as_ref().map_or(0, |signed| signed.head.size);
            Ok::<_, Fault>((tree.first_index, tree.files.size(), signed))
        });
        let (first, size, signed) = opened.await??;
        let state = self.state.clone();
        let next = first + size;
        let page = self
            .background
            .run(move || state.journal_read(next, PAGE_BYTES), self.wait_until_urgent(next))
            .await??;
        if let Some((_, last)) = page.missing {
            return Ok(Some(MissingLeaves { size: last + 1 - first, signed }));
        }
        // A node that stops must not wait for the hashes, so they do not hold its state.
        let check = self.seal_check(first + signed);
        let leaves = self
            .background
            .run(move || entry::leaf_hashes(next, &page, &check), self.wait_until_urgent(next))
            .await??;
        self.with_tree(move |tree, notary| {
            tree.files.add(&leaves).map_err(|error| Fault::io("write tree", &notary.dir, error))?;
            notary.size.send_replace(tree.files.size());
            Ok(None)
        })
        .await
    }

    /// Returns when somebody waits for this log entry.
    async fn wait_until_urgent(&self, index: u64) {
        // The sender is in `self`, so the channel stays open.
        self.urgent_until.subscribe().wait_for(|wanted| *wanted > index).await.ok();
    }

    /// Checks the seals of entries from this log index on, from which this node has signed nothing yet. Older ones were
    /// checked before, and their authorities may be gone when a damaged tree is built again.
    fn seal_check(&self, unsigned_from: u64) -> impl Fn(&JournalRecord) -> Result<(), Fault> + use<> {
        let seals = self.seals.clone();
        let unsealed = self.unsealed.clone();
        move |record| {
            let content = entry::decode_content(record)?;
            let seals = seals.as_ref().filter(|_| record.index >= unsigned_from);
            let checked = seals.map(|seals| seals.check_decided(record.index, content, &record.answers));
            if let Some(Err(reason)) = checked {
                tracing::error!(
                    index = record.index,
                    problem = reason,
                    "an entry was not sent by its senders"
                );
                unsealed.get_or_init(|| (record.index, reason));
            }
            Ok(())
        }
    }

    /// Signs the root over this many leaves, or over more if this node has signed more before. None if
    /// the tree is smaller, or has an entry that was invented.
    pub(crate) async fn sign(self: &Arc<Self>, size: u64) -> Result<Option<OwnHead>, Fault> {
        self.with_tree(move |tree, notary| {
            let key = tree.secret.key().to_string();
            if let Some(signed) = tree.signed.clone().filter(|signed| signed.head.size >= size) {
                return Ok(Some(OwnHead { signed, key }));
            }
            let is_unsealed = notary.unsealed.get().is_some_and(|(index, _)| *index < notary.log_index(size));
            if tree.files.size() < size || is_unsealed {
                return Ok(None);
            }
            Ok(Some(OwnHead { signed: notary.sign_new(tree, size)?, key }))
        })
        .await
    }

    fn sign_new(&self, tree: &mut Tree, size: u64) -> Result<SignedHead, Fault> {
        let io_fault = |error| Fault::io("read tree", &self.dir, error);
        if let Some(SignedHead { head, .. }) = &tree.signed {
            let ours = match tree::root(&tree.files, head.size) {
                // These leaves came before a snapshot, and `continue_at` has compared them.
                Err(error) if error.kind() == ErrorKind::NotFound => head.root,
                ours => ours.map_err(io_fault)?,
            };
            if ours != head.root {
                let ours = hex(&ours[..8]);
                let signed = hex(&head.root[..8]);
                let size = head.size;
                let what = format!(
                    "the journal leads to {ours} after {size} entries, but this node has signed {signed}"
                );
                let hint = "keep the directory for study, and replace this node under a new node id";
                return Err(Fault::corrupt(self.dir.display(), what, hint));
            }
        }
        let root = tree::root(&tree.files, size).map_err(io_fault)?;
        let head = TreeHead { origin: tree.origin.clone(), size, root };
        let now = clock::time_of_day().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_secs());
        let signed = SignedHead { signatures: vec![tree.secret.sign(&head, now)], head };
        // Nobody may see a signature that this node could forget.
        tree.files.sync().map_err(io_fault)?;
        files::replace(&self.dir.join(SIGNED_HEAD_FILE), signed.to_string().as_bytes())?;
        tree.signed = Some(signed.clone());
        Ok(signed)
    }

    /// The node's public key. None before the cluster is formed.
    pub(crate) async fn key(self: &Arc<Self>) -> Result<Option<String>, Fault> {
        if let Some(key) = self.key.lock().clone() {
            return Ok(Some(key));
        }
        self.with_tree(|tree, _| Ok(Some(tree.secret.key().to_string()))).await
    }

    /// Proves that a log entry is in a head: its place in the tree, and the way from there. None if the files
    /// are damaged. Then the tree is built again. Fails if the files cannot be read, or this node lacks old
    /// entries.
    pub(crate) async fn prove(
        self: &Arc<Self>,
        entry: &EntryLeaf,
        head: &TreeHead,
    ) -> Result<Option<(u64, Vec<TreeHash>)>, Fault> {
        let index = entry.index;
        let hash = entry.hash();
        let head = head.clone();
        self.with_tree(move |tree, notary| {
            let leaf = index - tree.first_index;
            let io_fault = |error| Fault::io("read tree", &notary.dir, error);
            let path = tree::inclusion_path(&tree.files, leaf, head.size).map_err(io_fault)?;
            if tree::root_of_path(hash, leaf, head.size, &path) == Some(head.root) {
                return Ok(Some((leaf, path)));
            }
            tracing::warn!(dir = %notary.dir.display(), index, "the tree is damaged, and built again");
            tree.files.clear().map_err(io_fault)?;
            notary.size.send_replace(0);
            Ok(None)
        })
        .await
    }

    /// The proof that the tree with `size` log entries continues the one with `old`. None if this node
    /// lacks old entries.
    pub(crate) async fn consistency_proof(
        self: &Arc<Self>,
        old: u64,
        size: u64,
    ) -> Result<Option<Vec<TreeHash>>, Fault> {
        self.with_tree(move |tree, notary| match tree::consistency_path(&tree.files, old, size) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            path => path.map(Some).map_err(|error| Fault::io("read tree", &notary.dir, error)),
        })
        .await
    }

    /// The root over this many log entries. None if this node does not have their hashes.
    pub(crate) async fn root(self: &Arc<Self>, size: u64) -> Option<TreeHash> {
        self.with_tree(move |tree, _| Ok(tree::root(&tree.files, size).ok())).await.ok()?
    }

    /// The hashes with which another node continues the tree from this size on, and the proof that this
    /// continues the head that it has signed. None if this node does not have them.
    pub(crate) async fn ends(self: &Arc<Self>, size: u64, signed: u64) -> Result<Option<TreeEnds>, Fault> {
        self.with_tree(move |tree, _| {
            if signed > size || size > tree.files.size() {
                return Ok(None);
            }
            // This node may lack them, too.
            let ends = tree.files.ends(size).and_then(|levels| {
                Ok(TreeEnds { levels, consistency: tree::consistency_path(&tree.files, signed, size)? })
            });
            Ok(ends.ok())
        })
        .await
    }

    /// Continues the tree behind entries that this node lacks. Returns false if the hashes do not continue
    /// the last head that it has signed.
    pub(crate) async fn continue_at(self: &Arc<Self>, size: u64, ends: TreeEnds) -> Result<bool, Fault> {
        let job = self.with_tree(move |tree, notary| {
            let Some(root) = root_of_ends(size, &ends.levels) else { return Ok(None) };
            if let Some(SignedHead { head, .. }) = &tree.signed
                && !tree::continues((head.size, &head.root), (size, &root), &ends.consistency)
            {
                return Ok(None);
            }
            let written = tree.files.continue_at(size, ends.levels);
            written.map_err(|error| Fault::io("write tree", &notary.dir, error))?;
            notary.size.send_replace(tree.files.size());
            Ok(Some(()))
        });
        Ok(job.await?.is_some())
    }
}

/// A head with the signature of one node, and the node's public key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OwnHead {
    pub(crate) signed: SignedHead,
    pub(crate) key: String,
}

/// Entries that this node does not have, because it got its state as a snapshot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MissingLeaves {
    /// The number of leaves up to the last one that is missing.
    pub(crate) size: u64,
    /// The number of leaves in the last head that this node has signed.
    pub(crate) signed: u64,
}

/// The hashes with which a tree continues.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TreeEnds {
    pub(crate) levels: Vec<Vec<TreeHash>>,
    pub(crate) consistency: Vec<TreeHash>,
}
