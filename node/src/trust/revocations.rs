//! The certificate revocations that a node knows from its own folder, from other nodes, and from the ledger.
//!
//! Each source can only add revocations, but an authority's later list can lift its suspensions. The node
//! stores the lists in its data directory, so that they apply immediately after a restart. Nodes compare
//! digests every two seconds, and notice then if their lists differ.

use super::revocation_set::{ParsedRevocationList, RevocationSet, SignatureStatus, split_lists};
use bytes::Bytes;
use client::proof::tree::sha256;
use client::trust::{Keyring, Keys};
use host::NodeId;
use host::fault::Fault;
use parking_lot::Mutex;
use proto::{Text, text};
use state::files;
use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The maximum size of the revocation lists in the ledger, which is enough for 20,000 certificates.
const MAX_RECORDED_BYTES: usize = 1 << 20;
/// The folder for the lists, in the data directory.
pub(crate) const RECEIVED_LISTS_FOLDER: &str = "revoked";

#[derive(Debug)]
pub(crate) struct Revocations {
    /// The keyring also reads the lists in `folder`.
    keyring: Keyring,
    folder: PathBuf,
    known: Mutex<ListsInForce>,
    /// Held while lists are added and written.
    write_lock: Mutex<()>,
    /// The last comparison with the ledger.
    compared: Mutex<Option<LastLedgerMerge>>,
    /// The hash of the last lists that were requested from each node.
    requested: Mutex<HashMap<NodeId, Bytes>>,
}

#[derive(Debug, Default)]
struct ListsInForce {
    /// The lists in DER, one after the other.
    lists: Bytes,
    hash: Bytes,
    warnings: BTreeSet<Text>,
}

#[derive(Debug)]
struct LastLedgerMerge {
    keys: Arc<Keys>,
    recorded: Vec<u8>,
    /// The recorded lists, with what this node adds to them.
    extended: Vec<u8>,
}

impl Revocations {
    pub(super) fn new(keyring: Keyring, folder: PathBuf) -> Revocations {
        Revocations {
            keyring,
            folder,
            known: Mutex::default(),
            write_lock: Mutex::default(),
            compared: Mutex::default(),
            requested: Mutex::default(),
        }
    }

    /// The lists that are in force here, concatenated.
    pub(crate) fn lists(&self) -> Bytes {
        self.known.lock().lists.clone()
    }

    /// The SHA-256 hash of those lists.
    pub(crate) fn hash(&self) -> Bytes {
        self.known.lock().hash.clone()
    }

    pub(super) fn warnings(&self) -> Vec<Text> {
        let keys = self.keyring.keys();
        let found = keys.authorities().wrongly_signed_lists().into_iter();
        let found = found.filter_map(|der| ParsedRevocationList::read(der, keys.authorities()));
        let mut warnings = self.known.lock().warnings.clone();
        warnings.extend(found.map(|list| wrong_signature_warning(&list)));
        warnings.into_iter().collect()
    }

    /// True if another node should be asked for its lists, which have this hash. It is asked once for each
    /// hash.
    pub(crate) fn should_fetch(&self, node: NodeId, hash: &Bytes) -> bool {
        if hash.is_empty() || *hash == self.hash() {
            return false;
        }
        let previous = self.requested.lock().insert(node, hash.clone());
        previous.as_ref() != Some(hash)
    }

    /// Allows another request to a node that did not answer.
    pub(crate) fn allow_refetch(&self, node: NodeId) {
        self.requested.lock().remove(&node);
    }

    /// Adds the lists from this node's files, and the concatenated `lists`. Returns true if `lists` added
    /// anything. Fails if the data directory cannot be written, but the lists take effect anyway. This call
    /// blocks.
    pub(crate) fn add(&self, lists: &[u8]) -> Result<bool, Fault> {
        let _guard = self.write_lock.lock();
        let keys = self.keyring.keys();
        let read = |der: &[u8]| ParsedRevocationList::read(der, keys.authorities());
        let own = || keys.authorities().lists().iter().filter_map(|der| read(der));
        let mut set = RevocationSet::of(&self.lists(), keys.authorities());
        let mut add = |list: ParsedRevocationList| list.signature != SignatureStatus::Wrong && set.add(list);
        own().for_each(|list| _ = add(list));
        let mut has_grown = false;
        split_lists(lists).filter_map(read).for_each(|list| has_grown |= add(list));

        let lists = Bytes::from(set.concatenated());
        let left_out = own().filter(|list| !set.contains(list)).map(|list| match list.signature {
            SignatureStatus::Wrong => wrong_signature_warning(&list),
            _ => "there are too many revocation lists to pass them on: copy each one to every node".into(),
        });
        let too_long = (lists.len() > MAX_RECORDED_BYTES)
            .then_some("the revocation lists exceed 1 MiB, so backups lack them: keep copies");
        let warnings = left_out.chain(too_long.map(Text::from)).collect();
        *self.known.lock() = ListsInForce { hash: Bytes::copy_from_slice(&sha256(&lists)), lists, warnings };
        self.keyring.pin_lists(set.lists());
        store_lists(set.lists(), &self.folder)?;
        Ok(has_grown)
    }

    /// Adds the lists recorded in the ledger, and returns them merged with this node's lists, for the ledger
    /// to record. Blocks if anything has changed since the last call.
    pub(crate) fn follow(&self, recorded: &[u8]) -> Vec<u8> {
        let mut compared = self.compared.lock();
        let keys = self.keyring.keys();
        if let Some(last) =
            compared.as_ref().filter(|last| Arc::ptr_eq(&last.keys, &keys) && last.recorded == recorded)
        {
            return last.extended.clone();
        }
        let stored = self.add(recorded);

        // Verified lists come first, in case not all have room.
        let mut known: Vec<ParsedRevocationList> = split_lists(&self.lists())
            .filter_map(|der| ParsedRevocationList::read(der, keys.authorities()))
            .collect();
        known.sort_by_key(|list| list.signature != SignatureStatus::Verified);
        let mut set = RevocationSet::of(recorded, keys.authorities());
        let mut extended = recorded.to_vec();
        for list in known {
            if set.add(list) && set.lists().map(<[u8]>::len).sum::<usize>() <= MAX_RECORDED_BYTES {
                extended = set.concatenated();
            }
        }
        match stored {
            Ok(_) => {
                *compared =
                    Some(LastLedgerMerge { keys, recorded: recorded.to_vec(), extended: extended.clone() })
            }
            Err(fault) => tracing::warn!(%fault, "the revocation lists are not stored"),
        }
        extended
    }
}

fn wrong_signature_warning(list: &ParsedRevocationList) -> Text {
    text!(
        "a revocation list of {issuer} has a wrong signature, and revokes nothing: copy it again",
        list.issuer_name
    )
}

/// Writes these lists to the folder, and removes all others.
fn store_lists<'a>(lists: impl Iterator<Item = &'a [u8]>, folder: &Path) -> Result<(), Fault> {
    let mut others = if folder.exists() { files::list(folder)? } else { Vec::new() };
    for list in lists {
        let path = write_list(list, folder)?;
        others.retain(|(_, other)| *other != path);
    }
    // Keep unreadable files: they may hold revocations that no other file has.
    others
        .iter()
        .filter(|(_, path)| std::fs::read(path).is_ok())
        .try_for_each(|(_, path)| files::remove(path))
}

fn write_list(list: &[u8], folder: &Path) -> Result<PathBuf, Fault> {
    let path = folder.join(format!("{}.crl", hex::encode(&sha256(list)[..16])));
    if std::fs::read(&path).ok().as_deref() != Some(list) {
        files::make_dir(folder)?;
        files::replace(&path, list)?;
    }
    Ok(path)
}

/// Copies an old node's revocation lists into the data directory of a recovered cluster.
pub(crate) fn copy_revocation_lists(old_dir: &Path, data_dir: &Path) -> Result<(), Fault> {
    let folder = old_dir.join(RECEIVED_LISTS_FOLDER);
    let found = if folder.exists() { files::list(&folder)? } else { Vec::new() };
    found
        .iter()
        .try_for_each(|(_, path)| restore_revocation_lists(&files::read(path)?.unwrap_or_default(), data_dir))
}

/// Writes the lists from a restored ledger into the data directory, so that they apply from the cluster's
/// first connection on.
pub(crate) fn restore_revocation_lists(lists: &[u8], data_dir: &Path) -> Result<(), Fault> {
    split_lists(lists).try_for_each(|list| write_list(list, &data_dir.join(RECEIVED_LISTS_FOLDER)).map(drop))
}
