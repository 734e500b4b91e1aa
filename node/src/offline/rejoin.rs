//! Gives a node of a lost cluster an empty data directory in the cluster that a restore has made.
//!
//! The node keeps its id and its certificate. The two clusters still never mix: the new directory has an id
//! of its own, and is bound to the new cluster before the node first starts. So it refuses every message of
//! the old one.

use super::data_dir::{DataDir, ExpectedDirState};
use crate::raft::{Member, NodeId, load_members};
use crate::trust::revocations::RECEIVED_LISTS_FOLDER;
use host::fault::Fault;
use proto::text;
use state::files;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The data directory of a stopped node.
pub struct FormerDirectory(DataDir);

impl FormerDirectory {
    /// Locks the directory. None if it is missing or empty.
    pub fn open(path: &Path, node: NodeId) -> Result<Option<FormerDirectory>, Fault> {
        if !path.join("VERSION").exists() {
            return Ok(None);
        }
        let directory = DataDir::open(path)?;
        if directory.node != node {
            let what = text!("it belongs to node {}, not to node {node}", directory.node, node);
            return Err(Fault::wrong_directory(
                path,
                what,
                "check the node's id and data_dir in its settings",
            ));
        }
        Ok(Some(FormerDirectory(directory)))
    }

    /// The id of its cluster.
    pub fn cluster(&self) -> Option<String> {
        self.0.cluster().map(wire::cluster_to_proto)
    }

    /// The members of that cluster. There are none if the node has never run in one, and they are unknown if
    /// it has lost their file.
    pub fn members(&self) -> Option<BTreeMap<NodeId, Member>> {
        let has_run = self.cluster().is_some() && self.0.path.join("log").exists();
        if has_run { load_members(&self.0.path) } else { Some(BTreeMap::new()) }
    }

    /// Renames the directory, which may have payments that the restore has lost. Returns its new path.
    pub fn set_aside(self) -> Result<PathBuf, Fault> {
        let path = self.0.path.components().as_path();
        let mut aside = path.as_os_str().to_owned();
        aside.push(format!(".{}", self.cluster().unwrap_or_else(|| "unused".into())));
        files::rename(path, aside.as_ref())?;
        Ok(aside.into())
    }
}

/// Creates an empty directory for a member of a cluster. It keeps the revocation lists of the `former` one,
/// because the restore may have lost the latest.
pub fn create_member_dir(
    path: &Path,
    node: NodeId,
    cluster: [u8; 16],
    former: Option<&Path>,
) -> Result<(), Fault> {
    let directory = DataDir::open_for_node(path, node, ExpectedDirState::New)?;
    directory.set_cluster(cluster)?;
    let Some(lists) = former.map(|former| former.join(RECEIVED_LISTS_FOLDER)).filter(|lists| lists.exists())
    else {
        return Ok(());
    };
    files::make_dir(&path.join(RECEIVED_LISTS_FOLDER))?;
    for (name, list) in files::list(&lists)? {
        files::replace(
            &path.join(RECEIVED_LISTS_FOLDER).join(name),
            &files::read(&list)?.unwrap_or_default(),
        )?;
    }
    Ok(())
}
