//! `gongji backup log`: archives the log entries after a backup.

use crate::backup::Error;
use crate::backup::folder::LockedFile;
use crate::backup::nodes::{NodeResult, next_message, try_each_node};
use crate::connect::{Connection, Nodes};
use crate::show;
use node::offline::backup::{BackupFolder, archive_name};
use node::state::backup::{self, ArchiveHead, ArchiveWriter};
use node::state::batch::Batch;
use program::{CliError, Exit};
use proto::v1;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};

pub(crate) async fn log(nodes: &Nodes, out: &Path) -> Result<(), Error> {
    if !out.is_dir() {
        let place = out.display();
        return Err(CliError::usage(tr!("there is no folder {place}", place))
            .next(tr!("mkdir -p {place}; gongji backup save --out {place}", place, place))
            .into());
    }
    fetch(nodes, out, None).await.map(drop)
}

/// Fetches the entries that are missing between the oldest backup and the last archive.
pub(crate) async fn fill_gaps(nodes: &Nodes, out: &Path, cluster: &str) -> Result<(), Error> {
    let folder = BackupFolder::list(out)?;
    let Some((_, oldest)) = folder.backups.iter().find(|(_, head)| head.cluster == cluster) else {
        return Ok(());
    };
    let mut next = oldest.index + 1;
    for (_, head) in folder.archives.iter().filter(|(_, head)| head.cluster == cluster) {
        if head.from > next {
            let last = head.from - 1;
            let fetch = async |node: &Connection| {
                archive_range(node, checked_server_info(node, Some(cluster)).await?, out, next..=last).await
            };
            match try_each_node(nodes, fetch).await {
                Err(Error::LogCompacted(_)) => {
                    show::warning(tr!(
                        "log entries {from} to {until} are lost, so no restore can end among them",
                        next,
                        last
                    ));
                }
                fetched => _ = fetched?,
            }
        }
        next = next.max(head.until + 1);
    }
    Ok(())
}

/// Fetches a node's server info, and fails if it is not in the `expected` cluster.
async fn checked_server_info(
    node: &Connection,
    expected: Option<&str>,
) -> Result<v1::ServerInfoResponse, Error> {
    let info = node.server_info("backup log").await.map_err(Error::Node)?;
    if expected.is_some_and(|cluster| cluster != info.cluster) {
        let message = tr!("the addresses lead to more than one cluster");
        return Err(CliError::new(Exit::WrongCluster, message)
            .next(format!("gongji status --addr {}", node.address))
            .into());
    }
    Ok(info)
}

/// Archives the log entries that the folder lacks. Returns the leader's log index from before the fetch.
pub(crate) async fn fetch(nodes: &Nodes, out: &Path, expected: Option<&str>) -> Result<u64, Error> {
    let mut gap = None;
    let mut result =
        try_each_node(nodes, async |node| archive_new_entries(node, expected, out, &mut gap).await).await;
    if let (Err(_), Some(Gap { cluster, from, until })) = (&result, gap) {
        let after_gap = async |node: &Connection| {
            archive_range(node, checked_server_info(node, Some(&cluster)).await?, out, until + 1..=u64::MAX)
                .await
        };
        result = try_each_node(nodes, after_gap).await;
        // Once this archive exists, later runs start after the gap.
        if matches!(result, Ok(NodeResult { value: Some(_), .. })) {
            show::warning(tr!(
                "no node that answers has log entries {from} to {until}: the archive goes on behind the backup of index {until}",
                from,
                until,
                until
            ));
        }
    }
    let NodeResult { value: archived, freshness } = result?;
    show::line(match archived {
        Some((path, head)) => tr!("log entries {} to {}: {}", head.from, head.until, path.display()),
        None => tr!("nothing new"),
    });
    freshness
}

/// The log entries between the end of the archived log and a newer backup.
struct Gap {
    cluster: String,
    from: u64,
    until: u64,
}

/// Archives the log entries of one node that the folder does not have. Returns none if there are none.
///
/// Sets `gap` if the node has compacted those entries, and the folder has a newer backup.
async fn archive_new_entries(
    node: &Connection,
    expected: Option<&str>,
    out: &Path,
    gap: &mut Option<Gap>,
) -> Result<Option<(PathBuf, ArchiveHead)>, Error> {
    let info = checked_server_info(node, expected).await?;
    let folder = BackupFolder::list(out)?;
    let cluster = info.cluster.clone();
    check_same_history(node, &folder, &cluster).await?;
    let archived = folder.archived_until(&cluster).ok_or_else(|| {
        let place = out.display();
        CliError::usage(tr!(
            "there is no backup of this cluster in {place}: the archived log begins after a backup",
            place
        ))
        .next(format!("gongji backup save --out {place}"))
    })?;
    let result = archive_range(node, info, out, archived + 1..=u64::MAX).await;
    let newest = folder.backups.iter().rfind(|(_, head)| head.cluster == cluster && head.index > archived);
    if let (Err(Error::LogCompacted(_)), Some((_, newest))) = (&result, newest) {
        *gap = Some(Gap { cluster, from: archived + 1, until: newest.index });
    }
    result
}

/// Fails if the node's log lacks the folder's last entry. The histories have then diverged, and their files
/// could not be restored together.
pub(crate) async fn check_same_history(
    node: &Connection,
    folder: &BackupFolder,
    cluster: &str,
) -> Result<(), Error> {
    let mut archives = Vec::from_iter(folder.archives.iter().filter(|(_, head)| head.cluster == cluster));
    archives.sort_by_key(|(_, head)| head.until);
    let backups =
        folder.backups.iter().filter(|(_, head)| head.cluster == cluster).map(|(_, head)| head.index);
    let Some(newest) = backups.chain(archives.last().map(|(_, head)| head.until)).max() else {
        return Ok(());
    };
    // Skip empty and damaged archives. The backup service finds and replaces damaged ones.
    let last_entry = archives.iter().rev().find_map(|(path, _)| {
        let mut last = None;
        let visit = |index, bytes: &[u8]| {
            last = Some(Batch::from_bytes(bytes.to_vec().into()).mark(index));
            Ok(())
        };
        backup::read_archive(path, visit).ok().and(last)
    });
    let request = v1::ReadLogRequest { from: newest + 1, last_entry: last_entry.unwrap_or_default() };
    let (first, _) = read_log(node, request).await?;
    if first.until < newest {
        let what = tr!("its log ends at index {}, and the folder has index {}", first.until, newest);
        return Err(Error::other_history(node, what));
    }
    Ok(())
}

/// Returns the first message, which describes the range, and the stream of the entries.
async fn read_log(
    node: &Connection,
    request: v1::ReadLogRequest,
) -> Result<(v1::ReadLogResponse, tonic::Streaming<v1::ReadLogResponse>), Error> {
    let response = node.cluster().read_log(request).await;
    let mut responses = response.map_err(|status| Error::from_status(&status, node))?.into_inner();
    let first = next_message(&mut responses, node).await?.ok_or_else(|| Error::no_answer(node))?;
    Ok((first, responses))
}

/// Archives the log entries of one node in a range. Returns none if there are none.
async fn archive_range(
    node: &Connection,
    info: v1::ServerInfoResponse,
    out: &Path,
    range: RangeInclusive<u64>,
) -> Result<Option<(PathBuf, ArchiveHead)>, Error> {
    let (from, last) = range.into_inner();
    let (first, mut responses) = read_log(node, v1::ReadLogRequest { from, ..Default::default() }).await?;
    let v1::ServerInfoResponse { cluster, version: program, .. } = info;
    let (until, digest) =
        if last < first.until { (last, String::new()) } else { (first.until, first.digest) };
    let head = ArchiveHead { cluster, from, until, digest, program };
    if head.until < from {
        return Ok(None);
    }
    let file = LockedFile::create(out.join("log.part"))?;
    let mut writer = ArchiveWriter::create(&file.part.path, &head)?;
    'pages: while let Some(response) = next_message(&mut responses, node).await? {
        for entry in response.entries {
            if entry.index > until {
                break 'pages;
            }
            writer.append(entry.index, &entry.bytes)?;
        }
    }
    writer.finish()?;
    // Read the archive back before giving it its final name.
    backup::read_archive(&file.part.path, |_, _| Ok(()))?;
    let path = out.join(archive_name(&head));
    file.part.rename(&path)?;
    Ok(Some((path, head)))
}
