//! `gongji backup log`: archives the log entries behind a backup.

use super::folder::Unfinished;
use super::nodes::from_any;
use super::{broken, next, server_info, turned_away};
use crate::cli_error::{CliError, Exit};
use crate::remote::connect::{Nodes, Reached};
use crate::show;
use node::offline::backup::{Folder, archive_name};
use node::state::backup::{self, ArchiveHead, ArchiveWriter};
use proto::v1;
use std::path::{Path, PathBuf};

pub(super) async fn log(nodes: &Nodes, out: &Path) -> Result<Exit, CliError> {
    if !out.is_dir() {
        let place = out.display();
        return Err(CliError::usage(tr!("there is no folder {place}", place)).next(tr!(
            "mkdir -p {place}; gongji backup save --out {place}",
            place,
            place
        )));
    }
    let mut gap = None;
    let mut ended = from_any(nodes, async |node| log_from(node, out, &mut gap).await).await;
    if let (Err(_), Some(Gap { cluster, from, until })) = (&ended, gap) {
        let behind = async |node: &Reached| {
            let about = server_info(node, "backup log").await?;
            match about.cluster == cluster {
                true => archive(node, about, out, until + 1).await,
                false => log_from(node, out, &mut None).await,
            }
        };
        ended = from_any(nodes, behind).await;
        // With this archive, the next run begins behind the gap by itself.
        if matches!(ended, Ok((Some(_), _))) {
            show::warning(tr!(
                "no node that answers has log entries {from} to {until}: the archive goes on behind the backup of index {until}",
                from,
                until,
                until
            ));
        }
    }
    let (archived, currency) = ended?;
    show::line(match archived {
        Some((path, head)) => tr!("log entries {} to {}: {}", head.from, head.until, path.display()),
        None => tr!("nothing new"),
    });
    currency
}

/// The log entries between the end of the archived log and a newer backup.
struct Gap {
    cluster: String,
    from: u64,
    until: u64,
}

/// Archives the log entries of one node that the folder does not have. Returns none if there are none.
///
/// Notes a gap if the node no longer has them, and the folder has a newer backup.
async fn log_from(
    node: &Reached,
    out: &Path,
    gap: &mut Option<Gap>,
) -> Result<Option<(PathBuf, ArchiveHead)>, CliError> {
    let about = server_info(node, "backup log").await?;
    let folder = Folder::list(out)?;
    let cluster = about.cluster.clone();
    let archived = folder.archived(&cluster).ok_or_else(|| {
        let place = out.display();
        CliError::usage(tr!(
            "there is no backup of this cluster in {place}: the archived log begins after a backup",
            place
        ))
        .next(format!("gongji backup save --out {place}"))
    })?;
    let ended = archive(node, about, out, archived + 1).await;
    let newest = folder.backups.iter().rfind(|(_, head)| head.cluster == cluster && head.index > archived);
    if let (Err(problem), Some((_, newest))) = (&ended, newest)
        && problem.exit == Exit::NotFound.code()
    {
        *gap = Some(Gap { cluster, from: archived + 1, until: newest.index });
    }
    ended
}

/// Archives the log entries of one node from an index on. Returns none if there are none.
async fn archive(
    node: &Reached,
    about: v1::ServerInfoResponse,
    out: &Path,
    from: u64,
) -> Result<Option<(PathBuf, ArchiveHead)>, CliError> {
    let asked = node.cluster().read_log(v1::ReadLogRequest { from }).await;
    let mut answers = asked.map_err(|status| turned_away(&status, node))?.into_inner();
    let first = next(&mut answers, node).await?.ok_or_else(|| broken(node))?;
    let v1::ServerInfoResponse { cluster, version: program, .. } = about;
    let head = ArchiveHead { cluster, from, until: first.until, digest: first.digest, program };
    if head.until < from {
        return Ok(None);
    }
    let file = Unfinished::begin(out.join("log.part"))?;
    let mut writer = ArchiveWriter::create(&file.part.path, &head)?;
    while let Some(answer) = next(&mut answers, node).await? {
        for entry in answer.entries {
            writer.entry(entry.index, &entry.bytes)?;
        }
    }
    writer.finish()?;
    // The archive only counts after it was read back.
    backup::entries(&file.part.path, |_, _| Ok(()))?;
    let path = out.join(archive_name(&head));
    file.part.rename(&path)?;
    Ok(Some((path, head)))
}
