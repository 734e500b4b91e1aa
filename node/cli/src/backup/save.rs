//! `gongji backup save`: takes a full backup from a node, or the changes since one.

use crate::backup::Error;
use crate::backup::archive::check_same_history;
use crate::backup::folder::{LockedFile, quarantine, touch};
use crate::backup::inspect::describe;
use crate::backup::nodes::{NodeResult, next_message, try_each_node};
use crate::connect::{Connection, Nodes};
use crate::fault::from_fault;
use crate::show;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use node::host::fault::Fault;
use node::offline::backup::{BACKUP_EXTENSION, BackupFolder, CHANGES_EXTENSION};
use node::state::backup::{self, BackupHead};
use program::CliError;
use program::files::{Target, folder_of, with_suffix};
use proto::v1;
use std::path::{Path, PathBuf};
use tonic::Status;

/// A backup in its file.
pub(crate) struct SavedBackup {
    pub path: PathBuf,
    pub head: BackupHead,
    /// False if the folder already had this backup.
    is_new: bool,
}

/// The target of a backup. A name without the usual extension must be an existing folder.
fn target(out: &Path) -> Result<Target, Error> {
    let target = Target::new(out)?;
    let place = out.display().to_string();
    if matches!(target, Target::File(_)) && !place.ends_with(BACKUP_EXTENSION) {
        return Err(CliError::usage(tr!(
            "there is no folder {place}, and a backup's name ends in {BACKUP}",
            place,
            BACKUP_EXTENSION
        ))
        .next(format!("mkdir -p {place}"))
        .into());
    }
    Ok(target)
}

pub(crate) async fn save(nodes: &Nodes, out: &Path, changes: bool) -> Result<(), Error> {
    let saved = store(nodes, out, changes).await?;
    show::next_step(format!("gongji backup verify --from {}", saved.path.display()));
    confirm(nodes, &saved.head).await
}

/// Tells the cluster that a backup is stored and verified.
pub(crate) async fn confirm(nodes: &Nodes, head: &BackupHead) -> Result<(), Error> {
    let tell = async |node: &Connection| {
        let request = v1::ConfirmBackupRequest { cluster: head.cluster.clone() };
        node.cluster()
            .confirm_backup(request)
            .await
            .map(drop)
            .map_err(|status| Error::from_status(&status, node))
    };
    try_each_node(nodes, tell).await?.freshness.map(drop)
}

/// Takes a backup, and reads it back. If the node has no leader, the backup is still stored, but an error is
/// returned.
pub(crate) async fn store(nodes: &Nodes, out: &Path, changes: bool) -> Result<SavedBackup, Error> {
    let target = target(out)?;
    if changes && matches!(target, Target::File(_)) {
        return Err(CliError::usage(tr!("--changes needs the folder of the backups"))
            .next(format!("gongji backup save --changes --out {}", folder_of(out).display()))
            .into());
    }
    let save = async |node: &Connection| {
        if matches!(target, Target::Folder(_)) {
            let cluster = node.server_info("backup").await.map_err(Error::Node)?.cluster;
            check_same_history(node, &BackupFolder::list(out)?, &cluster).await?;
        }
        let base = if changes { newest_full_backup(node, out).await? } else { None };
        match base {
            Some((base, index)) => save_changes(node, &target, &base, index).await,
            None => save_from_node(node, &target, None).await,
        }
    };
    let NodeResult { value: saved, freshness } = try_each_node(nodes, save).await?;
    let path = saved.path.display();
    show::line(if saved.is_new {
        tr!("saved {path}", path)
    } else {
        tr!("nothing new: there is already {path}", path)
    });
    show::line(describe(&saved.head));
    freshness.map(|_| saved)
}

/// The file and the log index of the newest full backup of a node's cluster in a folder.
async fn newest_full_backup(node: &Connection, folder: &Path) -> Result<Option<(PathBuf, u64)>, Error> {
    let cluster = node.server_info("backup").await.map_err(Error::Node)?.cluster;
    let mut backups = BackupFolder::list(folder)?.backups.into_iter();
    let newest = backups.rfind(|(_, head)| head.cluster == cluster && head.base.is_none());
    Ok(newest.map(|(path, head)| (path, head.index)))
}

/// Takes the changes since a full backup with this index, or another full backup if that one is damaged.
async fn save_changes(
    node: &Connection,
    target: &Target,
    base: &Path,
    index: u64,
) -> Result<SavedBackup, Error> {
    let saved = save_from_node(node, target, Some(index)).await;
    match &saved {
        Ok(changes) if changes.head.base.is_some() => touch(base),
        Err(Error::Fault(_)) => {
            if let Err(damage) = backup::verify_backup(base) {
                let whole = save_from_node(node, target, None).await?;
                if whole.path != base {
                    quarantine(base, &from_fault(damage))?;
                }
                return Ok(whole);
            }
        }
        _ => {}
    }
    saved
}

async fn request_backup(
    node: &Connection,
    since: Option<u64>,
) -> Result<BoxStream<'static, Result<v1::BackupResponse, Status>>, Status> {
    if let Some(since) = since {
        let responses = node.cluster().backup_changes(v1::BackupChangesRequest { since }).await?.into_inner();
        return Ok(responses.map_ok(|response| response.backup.unwrap_or_default()).boxed());
    }
    Ok(node.cluster().backup(v1::BackupRequest {}).await?.into_inner().boxed())
}

/// Takes a backup from one node, or the changes since a log index.
async fn save_from_node(
    node: &Connection,
    target: &Target,
    since: Option<u64>,
) -> Result<SavedBackup, Error> {
    let mut responses =
        request_backup(node, since).await.map_err(|status| Error::from_status(&status, node))?;
    let bar = show::progress_bar("{wide_bar} {bytes}/{total_bytes}  {eta}");
    let first = loop {
        match next_message(&mut responses, node).await? {
            Some(response) if response.piece.is_empty() => bar.tick(),
            Some(response) => break response,
            None => return Err(Error::no_answer(node)),
        }
    };
    bar.set_length(first.total_bytes);
    let head = BackupHead::from_file_start(&first.piece).ok_or_else(|| Error::no_answer(node))?;
    let (path, temporary) = match target {
        Target::File(path) => (path.clone(), with_suffix(path, ".part")),
        Target::Folder(folder) => {
            let extension = if head.base.is_some() { CHANGES_EXTENSION } else { BACKUP_EXTENSION };
            (
                folder.join(format!("{}-{:012}{extension}", head.cluster, head.index)),
                folder.join("backup.part"),
            )
        }
    };
    let mut damage = None;
    if matches!(target, Target::Folder(_)) && path.exists() {
        match backup::verify_backup(&path) {
            Ok(found) if found.index != head.index => {
                damage =
                    Some(Fault::corrupt(path.display(), format!("it has log index {}", found.index), ""));
            }
            Ok(head) => {
                touch(&path);
                return Ok(SavedBackup { path, head, is_new: false });
            }
            Err(error) => damage = Some(error),
        }
    }
    let mut file = LockedFile::create(temporary)?;
    file.part.write(&first.piece)?;
    while let Some(response) = next_message(&mut responses, node).await? {
        file.part.write(&response.piece)?;
        bar.inc(response.piece.len() as u64);
    }
    file.part.sync()?;
    bar.finish_and_clear();
    // Read the backup back before giving it its final name. A differential backup is verified together with
    // its full backup.
    let written = file.part.path.clone();
    let head = node::host::blocking(move || backup::verify_backup(&written)).await.map_err(Fault::from)??;
    if let Some(damage) = damage {
        quarantine(&path, &from_fault(damage))?;
    }
    file.part.rename(&path)?;
    Ok(SavedBackup { path, head, is_new: true })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_does_not_take_the_name_of_a_missing_folder() {
        let folder = tempfile::tempdir().expect("a folder");
        let error = CliError::from(target(&folder.path().join("backup")).expect_err("refused"));
        assert!(error.exit == 2 && error.next.starts_with("mkdir -p "), "{error}");
        assert!(matches!(target(&folder.path().join("a.backup")), Ok(Target::File(_))));
        assert!(matches!(target(folder.path()), Ok(Target::Folder(_))));
    }
}
