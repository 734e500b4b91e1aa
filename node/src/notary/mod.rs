//! The notary: keeps a Merkle tree over all decisions, and signs its root.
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
//! `tree/` but the last signed head is derived. If damage is suspected, the tree is rebuilt from the journal.
//!
//! A signature is a promise that the tree only grows. So a node signs a head only if it continues the last
//! one that it has signed, and it stores the new one durably before anybody sees it.
//!
//! Leaf n is log entry n. Only the log of a restored cluster begins later: see
//! [`crate::offline::backup::first_index`].

mod backfill;
mod background;
mod entry;
mod evidence;
mod scrub;
mod tree_files;

pub(crate) use backfill::{Anchor, PageProof, VerificationMethod};
pub(crate) use entry::{DecidedEntry, DecidedTransaction};
pub(crate) use evidence::{Comparison, compare};
pub(crate) use tree_files::root_of_frontier;

use crate::health::audit_log::SECRET_FILE;
use crate::offline::backup::first_index;
use crate::raft::NodeId;
use crate::trust::sender_signature::SignatureVerifier;
use background::LowPriorityThread;
use client::proof::tree::{self, TreeHash};
use client::proof::{EntryLeaf, SignedHead, TreeHead, WitnessKey, WitnessSecret, origin};
use evidence::ContradictionStore;
use host::clock;
use host::fault::Fault;
use parking_lot::Mutex;
use proto::Text;
use state::{JournalRecord, State, files};
use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, UNIX_EPOCH};
use tokio::sync::watch;
use tree_files::TreeFiles;

/// The number of journal bytes that are read at a time. Decoded, they take several times as much.
const PAGE_BYTES: usize = 256 << 10;
/// The timeout for the tree to catch up with the size of a head.
const CATCH_UP_TIMEOUT: Duration = Duration::from_millis(800);
/// The number of consecutive failed attempts above which the tree counts as stuck.
const TOLERATED_FAILURES: u64 = 3;
/// The file with the last head that this node has signed.
const SIGNED_HEAD_FILE: &str = "signed";
/// The `step` in the fault for a failed read of the tree.
const READ_STEP_LABEL: &str = "read tree";
/// The kinds of damage to the tree.
const WRONG_HASH_DAMAGE: &str = "a hash is not the one that was written";
const MISSING_HASHES_DAMAGE: &str = "it lacks the hashes of entries that the journal has";

/// The tree of a node, and its key.
pub(crate) struct Notary {
    node: NodeId,
    state: State,
    dir: PathBuf,
    /// Reads and hashes the pages of the journal.
    background: LowPriorityThread,
    /// A caller waits for the log entries before this index, so they are hashed at normal priority.
    urgent_until: watch::Sender<u64>,
    seals: Option<Arc<SignatureVerifier>>,
    /// Locked for a few reads and writes of files, never in a task of the runtime.
    tree: Mutex<Option<Tree>>,
    /// The number of leaves.
    size: watch::Sender<u64>,
    /// The last head that enough nodes have signed.
    pub(crate) collected: tokio::sync::Mutex<Option<SignedHead>>,
    pub(crate) evidence: ContradictionStore,
    /// The reason why the tree is not up to date.
    last_error: Mutex<Option<Text>>,
    /// The number of consecutive failures to extend the tree, because of an error or of a gap whose hashes
    /// too few nodes know.
    failed_attempts: AtomicU64,
    /// The first log entry without a valid sender signature. This node signs no history that contains it.
    unsealed: Arc<Mutex<Option<UnsignedEntry>>>,
    /// The log index of the first leaf, once the tree is opened.
    first_index: OnceLock<u64>,
    /// This node's public key, once the tree was opened. It has its own lock, because the tree's lock is held
    /// during disk writes.
    key: Mutex<Option<String>>,
    /// The public keys of the nodes that have signed since the start.
    pub(crate) keys: Mutex<BTreeMap<NodeId, WitnessKey>>,
}

/// A log entry with a transaction that its sender has not signed.
struct UnsignedEntry {
    index: u64,
    reason: String,
    /// The index of the last entry of this kind.
    last_index: u64,
}

/// The extent of an open tree.
struct TreeExtent {
    /// The log index of the first leaf.
    first_index: u64,
    /// The number of leaves.
    size: u64,
    /// The number of leaves in the last head that this node has signed.
    signed: u64,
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
    /// Starts the notary of a node. `seals` checks sender signatures, if this node requires them. Fails if
    /// its thread cannot be started.
    pub(crate) fn start(
        node: NodeId,
        state: State,
        seals: Option<Arc<SignatureVerifier>>,
    ) -> Result<Notary, Fault> {
        let dir = state.dir().join("tree");
        let background =
            LowPriorityThread::start().map_err(|error| Fault::io("start thread", &dir, error))?;
        let evidence = ContradictionStore::open(&dir);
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
            failed_attempts: AtomicU64::new(0),
            unsealed: Arc::default(),
            first_index: OnceLock::new(),
            key: Mutex::default(),
            keys: Mutex::default(),
        })
    }

    /// The reason why this node does not sign the ledger's history. The ledger itself goes on.
    pub(crate) fn error(&self) -> Option<Text> {
        match &*self.unsealed.lock() {
            Some(UnsignedEntry { index, reason, .. }) => {
                Some(format!("log entry {index} may be invented: {reason}").into())
            }
            None => self.last_error.lock().clone(),
        }
    }

    pub(crate) fn set_error(&self, fault: Option<&Fault>) {
        let text = fault.map(Fault::text);
        if let Some(text) = &text
            && self.last_error.lock().as_ref() != Some(text)
        {
            tracing::error!(text = text.as_str(), "this node does not sign the history of the ledger");
        }
        *self.last_error.lock() = text;
    }

    /// True if the tree has failed to grow for longer than other nodes may lag.
    fn is_stuck(&self) -> bool {
        self.failed_attempts.load(Ordering::Relaxed) > TOLERATED_FAILURES
    }

    /// Records an attempt to extend the tree.
    pub(crate) fn record_attempt(&self, has_succeeded: bool) {
        let failures = if has_succeeded { 0 } else { self.failed_attempts.load(Ordering::Relaxed) + 1 };
        self.failed_attempts.store(failures, Ordering::Relaxed);
    }

    /// Closes the tree after an error, which may have left it incomplete. It is opened again at the last
    /// signed head.
    pub(crate) async fn close(self: &Arc<Self>) {
        let notary = self.clone();
        // If this fails, the next step fails, too.
        host::blocking(move || *notary.tree.lock() = None).await.ok();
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

    /// True for a log entry from before the restore with which the tree begins.
    pub(crate) fn precedes_tree(&self, index: u64) -> bool {
        self.first_index.get().is_some_and(|first| index < *first)
    }

    /// The position of a log entry in the tree. None before the tree is opened, and for an entry that
    /// precedes it.
    pub(crate) fn leaf_position(&self, index: u64) -> Option<u64> {
        index.checked_sub(*self.first_index.get()?)
    }

    /// The log index of a leaf. The tree must be open.
    pub(crate) fn log_index(&self, leaf: u64) -> u64 {
        self.first_index.get().map_or(leaf, |first| first + leaf)
    }

    /// Waits until the tree has this many leaves. None after a timeout. The missing entries stay urgent even
    /// then.
    pub(crate) async fn wait_for_size(&self, size: u64) -> Option<()> {
        // Another node can ask for any size.
        let end = self.state.applied().index() + 1;
        let until = self.log_index(size.min(end)).min(end);
        self.urgent_until.send_modify(|urgent_until| *urgent_until = until.max(*urgent_until));
        let mut sizes = self.size.subscribe();
        let reached = tokio::time::timeout(CATCH_UP_TIMEOUT, sizes.wait_for(|reached| *reached >= size));
        reached.await.is_ok_and(|reached| reached.is_ok()).then_some(())
    }

    /// Reads the seed of the node's secret key, or creates it.
    fn load_or_create_key_seed(&self) -> Result<[u8; 32], Fault> {
        let path = self.state.dir().join(SECRET_FILE);
        let stored = files::read(&path)?;
        if stored.as_ref().is_some_and(Vec::is_empty) {
            // Keep the unreadable key: the disk may recover.
            let kept = self.state.dir().join("quarantine").join(format!("{SECRET_FILE}-{}", clock::now().0));
            files::rename(&path, &kept)?;
            let damage = Fault::corrupt(path.display(), files::UNREADABLE_MESSAGE, "");
            self.state.record_repair(&damage, "the node has a new key: publish it (gongji witnesses)");
        }
        let Some(seed) = stored.filter(|seed| !seed.is_empty()) else {
            let seed = client::trust::random_secret();
            files::replace(&path, &seed)?;
            return Ok(seed);
        };
        seed.try_into().map_err(|_| {
            let hint = "restore the file; if it is lost, remove it, and publish the node's new key (gongji witnesses)";
            Fault::corrupt(path.display(), "it is not a key of 32 bytes", hint)
        })
    }

    /// Reads the last head that this node has signed.
    fn load_signed_head(&self) -> Result<Option<SignedHead>, Fault> {
        let path = self.dir.join(SIGNED_HEAD_FILE);
        let Some(text) = files::read(&path)? else { return Ok(None) };
        String::from_utf8_lossy(&text).parse().map(Some).map_err(|_| {
            let hint =
                "remove it together with witness.key, and publish the node's new key (gongji witnesses)";
            Fault::corrupt(path.display(), "it is not a signed head", hint)
        })
    }

    /// Opens the tree, and truncates it to the last signed head. Later leaves are rebuilt from the journal.
    fn open(&self, cluster: [u8; 16], applied: u64) -> Result<Tree, Fault> {
        let io_fault = |error| Fault::io("open tree", &self.dir, error);
        files::make_dir(&self.dir)?;
        let seed = self.load_or_create_key_seed()?;
        let origin = origin(&wire::cluster_to_proto(cluster));
        let signed = self.load_signed_head()?;

        let mut files = TreeFiles::open(&self.dir).map_err(io_fault)?;
        if let Some(SignedHead { head, .. }) = &signed {
            let truncated = files.truncate(head.size).and_then(|()| tree::root(&files, head.size));
            let truncated = truncated.map_err(io_fault);
            files::damage_of(truncated.clone())?;
            if !truncated.as_ref().is_ok_and(|root| *root == head.root) {
                tracing::warn!(dir = %self.dir.display(), kept = ?truncated, "the tree is damaged, and built again");
                files.clear().map_err(io_fault)?;
            }
        } else {
            files.clear().map_err(io_fault)?;
        }

        // A key that does not fit the last signature was damaged or replaced.
        let secret = WitnessSecret::new(&origin, self.node, &seed);
        let own = |signed| NodeSignedHead { signed, key: secret.key().to_string() };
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
        let job = move || match notary.tree.lock().as_mut() {
            Some(tree) => work(tree, &notary),
            None => Ok(None),
        };
        host::blocking(job).await?
    }

    /// Adds a page of the journal to the tree. Returns the missing entries, if other nodes must be asked
    /// for their hashes.
    pub(crate) async fn append_page(
        self: &Arc<Self>,
        cluster: [u8; 16],
    ) -> Result<Option<MissingLeaves>, Fault> {
        let notary = self.clone();
        let extent = host::blocking(move || notary.ensure_open(cluster)).await??;
        let TreeExtent { first_index, size, signed } = extent;

        let state = self.state.clone();
        let next = first_index + size;
        let read = move || state.journal_read(next, PAGE_BYTES);
        let page = self.background.run(read, self.wait_until_urgent(next)).await??;
        if let Some((_, last)) = page.missing {
            return Ok(Some(MissingLeaves { size: last + 1 - first_index, signed }));
        }

        // A node that stops must not wait for the hashes, so this job does not hold its state.
        let check = self.signature_check(first_index + signed);
        let hash = move || entry::leaf_hashes(next, &page, &check);
        let leaves = self.background.run(hash, self.wait_until_urgent(next)).await??;

        self.with_tree(move |tree, notary| {
            tree.files.add(&leaves).map_err(|error| Fault::io("write tree", &notary.dir, error))?;
            notary.size.send_replace(tree.files.size());
            Ok(None)
        })
        .await
    }

    /// Opens the tree unless it is open. This blocks on the disk.
    fn ensure_open(&self, cluster: [u8; 16]) -> Result<TreeExtent, Fault> {
        let mut tree = self.tree.lock();
        if tree.is_none() {
            let opened = self.open(cluster, self.state.applied().index())?;
            self.first_index.get_or_init(|| opened.first_index);
            self.size.send_replace(opened.files.size());
            *self.key.lock() = Some(opened.secret.key().to_string());
            *tree = Some(opened);
        }
        let tree = tree.as_ref().expect("the tree is opened before it is used");
        let signed = tree.signed.as_ref().map_or(0, |signed| signed.head.size);
        Ok(TreeExtent { first_index: tree.first_index, size: tree.files.size(), signed })
    }

    /// Returns when a caller waits for this log entry.
    async fn wait_until_urgent(&self, index: u64) {
        // The sender is in `self`, so the channel stays open.
        self.urgent_until.subscribe().wait_for(|urgent_until| *urgent_until > index).await.ok();
    }

    /// Returns a check for the sender signatures of the entries that this node has not signed yet. Older ones
    /// were checked before, and their certificate authorities may be gone by the time that a damaged tree is
    /// rebuilt.
    fn signature_check(&self, unsigned_from: u64) -> impl Fn(&JournalRecord) -> Result<(), Fault> + use<> {
        let seals = self.seals.clone();
        let unsealed = self.unsealed.clone();
        move |record| {
            let content = entry::decode_content(record)?;
            if record.index >= unsigned_from
                && let Some(seals) = &seals
                && let Err(reason) = seals.check_applied_entry(record.index, content, &record.answers)
            {
                tracing::error!(
                    index = record.index,
                    problem = reason,
                    "an entry was not sent by its senders"
                );
                let first = UnsignedEntry { index: record.index, reason, last_index: 0 };
                unsealed.lock().get_or_insert(first).last_index = record.index;
            }
            Ok(())
        }
    }

    /// True while this node refuses to sign, because it cannot verify the sender signatures of an entry.
    pub(crate) fn has_unverified_entry(&self) -> bool {
        self.unsealed.lock().is_some()
    }

    /// Resumes signing if all unverified entries are among the first `size` leaves.
    pub(crate) fn resume_signing_if_covered(&self, size: u64) {
        if let Some(entry) = self.unsealed.lock().take_if(|entry| entry.last_index < self.log_index(size)) {
            tracing::warn!(
                entry.index,
                entry.last_index,
                "most voters have signed entries whose seals this node refuses"
            );
        }
    }

    /// Signs the root over this many leaves, or over more if this node has signed more before. None if the
    /// tree is smaller, or has an entry without a valid sender signature.
    pub(crate) async fn sign(self: &Arc<Self>, size: u64) -> Result<Option<NodeSignedHead>, Fault> {
        self.with_tree(move |tree, notary| {
            let key = tree.secret.key().to_string();
            if let Some(signed) = tree.signed.clone().filter(|signed| signed.head.size >= size) {
                return Ok(Some(NodeSignedHead { signed, key }));
            }
            let is_unsigned =
                notary.unsealed.lock().as_ref().is_some_and(|entry| entry.index < notary.log_index(size));
            if tree.files.size() < size || is_unsigned {
                return Ok(None);
            }
            match notary.sign_new_head(tree, size) {
                Err(Fault::Io { step: READ_STEP_LABEL, source, .. }) if host::is_unreadable(&source) => {
                    notary.rebuild(tree, files::UNREADABLE_MESSAGE).map(|()| None)
                }
                signed => Ok(Some(NodeSignedHead { signed: signed?, key })),
            }
        })
        .await
    }

    /// Signs a new head, after checking that the tree still has the root of the last one.
    fn sign_new_head(&self, tree: &mut Tree, size: u64) -> Result<SignedHead, Fault> {
        let io_fault = |error| Fault::io(READ_STEP_LABEL, &self.dir, error);
        if let Some(SignedHead { head, .. }) = &tree.signed {
            let ours = match tree::root(&tree.files, head.size) {
                // These leaves came before a snapshot, and `continue_at` has compared them.
                Err(error) if error.kind() == ErrorKind::NotFound => head.root,
                ours => ours.map_err(io_fault)?,
            };
            if ours != head.root {
                let ours = hex::encode(&ours[..8]);
                let signed = hex::encode(&head.root[..8]);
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
        tree.files.sync().map_err(|error| Fault::io("write tree", &self.dir, error))?;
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

    /// Empties a damaged tree, so that it is built again from the journal.
    fn rebuild(&self, tree: &mut Tree, what: &str) -> Result<(), Fault> {
        tree.files.clear().map_err(|error| Fault::io("write tree", &self.dir, error))?;
        self.size.send_replace(0);
        self.state.record_repair(&Fault::corrupt(self.dir.display(), what, ""), "the tree is built again");
        Ok(())
    }

    /// True if the tree may have a hole, because the journal lacks some of its entries.
    fn may_have_hole(&self, tree: &Tree) -> bool {
        self.state.journal_gaps().last().is_some_and(|gap| gap.last >= tree.first_index)
    }

    /// Proves that a log entry is in a head. Fails if the files cannot be read.
    pub(crate) async fn prove(
        self: &Arc<Self>,
        entry: &EntryLeaf,
        head: &TreeHead,
    ) -> Result<Inclusion, Fault> {
        let index = entry.index;
        let hash = entry.hash();
        let head = head.clone();
        let inclusion = self.with_tree(move |tree, notary| {
            let leaf = index - tree.first_index;
            if tree.files.size() < head.size {
                return Ok(None);
            }
            let damage = match tree::inclusion_path(&tree.files, leaf, head.size) {
                Ok(path) if tree::root_of_path(hash, leaf, head.size, &path) == Some(head.root) => {
                    return Ok(Some(Inclusion::Proved { leaf, path }));
                }
                Ok(_) => WRONG_HASH_DAMAGE,
                Err(error) if error.kind() == ErrorKind::NotFound && notary.may_have_hole(tree) => {
                    return Ok(Some(Inclusion::InHole));
                }
                Err(error) if error.kind() == ErrorKind::NotFound => MISSING_HASHES_DAMAGE,
                Err(error) if host::is_unreadable(&error) => files::UNREADABLE_MESSAGE,
                Err(error) => return Err(Fault::io(READ_STEP_LABEL, &notary.dir, error)),
            };
            notary.rebuild(tree, damage).map(|()| None)
        });
        Ok(inclusion.await?.unwrap_or(Inclusion::NotYet))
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
            Err(error) if host::is_unreadable(&error) => {
                notary.rebuild(tree, files::UNREADABLE_MESSAGE).map(|()| None)
            }
            path => path.map(Some).map_err(|error| Fault::io(READ_STEP_LABEL, &notary.dir, error)),
        })
        .await
    }

    /// The root over this many log entries. None if this node does not have their hashes.
    pub(crate) async fn root(self: &Arc<Self>, size: u64) -> Option<TreeHash> {
        self.with_tree(move |tree, _| Ok(tree::root(&tree.files, size).ok())).await.ok()?
    }

    /// The hashes that another node needs to continue the tree from `size` on, with a consistency proof from
    /// its last signed head, which has `signed` leaves. None if this node does not have them.
    pub(crate) async fn ends(
        self: &Arc<Self>,
        size: u64,
        signed: u64,
    ) -> Result<Option<FrontierWithProof>, Fault> {
        self.with_tree(move |tree, _| {
            if signed > size || size > tree.files.size() {
                return Ok(None);
            }
            // This node may lack them, too.
            let ends = tree.files.ends(size).and_then(|levels| {
                Ok(FrontierWithProof {
                    levels,
                    consistency: tree::consistency_path(&tree.files, signed, size)?,
                })
            });
            Ok(ends.ok())
        })
        .await
    }

    /// Continues the tree after entries that this node lacks. Returns false if the hashes do not continue
    /// the last head that it has signed.
    pub(crate) async fn continue_at(
        self: &Arc<Self>,
        size: u64,
        ends: FrontierWithProof,
    ) -> Result<bool, Fault> {
        let job = self.with_tree(move |tree, notary| {
            let Some(root) = root_of_frontier(size, &ends.levels) else { return Ok(None) };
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

/// The result of proving that a log entry is in a head.
pub(crate) enum Inclusion {
    /// The position of its leaf, and the inclusion path.
    Proved { leaf: u64, path: Vec<TreeHash> },
    /// The tree is being built.
    NotYet,
    /// The path needs the hashes of entries that this node lacks.
    InHole,
}

/// A head with the signature of one node, and the node's public key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeSignedHead {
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

/// The partial tiles and the proof needed to continue a tree.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FrontierWithProof {
    pub(crate) levels: Vec<Vec<TreeHash>>,
    pub(crate) consistency: Vec<TreeHash>,
}
