//! `gongji backup`: takes backups of the ledger, and checks them.

mod archive;
mod folder;
mod nodes;

use super::block_on;
use super::export::file::Target;
use super::export::line::format_stamp;
use crate::cli_error::{CliError, Exit, from_fault};
use crate::files::{folder_of, with_suffix};
use crate::provinces;
use crate::remote::audit;
use crate::remote::connect::{Connection, Nodes, status_error};
use crate::show::{self, Output};
use crate::temp_dir::TempDir;
use anyhow::Result;
use folder::{LockedFile, quarantine, scratch_parents, touch};
use futures::stream::BoxStream;
use futures::{Stream, StreamExt, TryStreamExt};
use ledger::Stamp;
use node::offline::audit::AuditProgress;
use node::offline::backup::{BACKUP_EXTENSION, BackupFolder, CHANGES_EXTENSION, RestorePlan, rebuild};
use node::state::backup::{self, BackupHead};
use nodes::try_each_node;
use proto::v1::{self, Reason};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::timeout;
use tonic::{Code, Status};

/// The longest silence of a node that is asked for a backup. While it writes a snapshot, it sends a
/// message every second.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The commands of `gongji backup`.
#[derive(Debug, clap::Subcommand)]
pub enum BackupCommand {
    /// Takes a backup of the whole ledger from a running node, if possible from a learner
    Save {
        #[command(flatten)]
        nodes: Nodes,
        /// An existing folder, where the file is named by cluster and log index, or a new file: NAME.backup
        #[arg(long, value_name = "DIR|FILE")]
        out: PathBuf,
        /// Saves only what has changed since the newest whole backup in the folder
        #[arg(long)]
        changes: bool,
    },
    /// Archives the log entries since the folder's oldest backup that are not archived yet
    Log {
        #[command(flatten)]
        nodes: Nodes,
        /// The folder of the backups
        #[arg(long, value_name = "DIR")]
        out: PathBuf,
    },
    /// Describes a backup, or all backups in a folder and the log indexes that can be restored from each
    Inspect {
        /// A backup, or a folder of backups and archives
        #[arg(value_name = "FILE|DIR")]
        from: PathBuf,
        /// The format: table for people, json for programs
        #[arg(short, long, value_enum, default_value = "table")]
        output: Output,
    },
    /// Restores a backup into a temporary folder, and audits its ledger
    Verify {
        #[command(flatten)]
        choice: Choice,
        /// The folder for temporary files, with as much free space as a data directory takes [default:
        /// beside the backup]
        #[arg(long, value_name = "DIR")]
        scratch: Option<PathBuf>,
    },
}

/// The state to restore: a backup, and the last archived log entry to apply.
#[derive(Clone, Debug, clap::Args)]
pub struct Choice {
    /// A backup, or a folder with backups. Then the newest one is used, with the log archived since
    #[arg(long, value_name = "FILE|DIR")]
    from: PathBuf,
    /// The folder with the log archives, if --from is a file
    #[arg(long, value_name = "DIR")]
    log: Option<PathBuf>,
    /// The last log index to restore [default: the last available one]
    #[arg(long, value_name = "INDEX")]
    until: Option<u64>,
}

pub fn run(command: BackupCommand) -> Result<Exit> {
    match command {
        BackupCommand::Save { nodes, out, changes } => block_on(save(&nodes, &out, changes)),
        BackupCommand::Log { nodes, out } => block_on(archive::log(&nodes, &out)),
        BackupCommand::Inspect { from, output } => Ok(inspect(&from, output)?),
        BackupCommand::Verify { choice, scratch } => Ok(verify(&choice, scratch)?),
    }
}

impl Choice {
    /// The files for this choice.
    pub fn source(&self) -> Result<RestorePlan, CliError> {
        let in_folder = self.from.is_dir();
        let mut folder = BackupFolder::default();
        for place in self.log.iter().chain(in_folder.then_some(&self.from)) {
            let read = BackupFolder::read(place).map_err(from_fault)?;
            folder.backups.extend(read.backups);
            folder.archives.extend(read.archives);
            folder.damaged.extend(read.damaged);
        }
        folder.damaged.iter().for_each(show::warning);
        let place = self.from.display();
        let source = if in_folder {
            if folder.backups.is_empty() {
                return Err(CliError::new(Exit::NotFound, tr!("there is no backup in {place}", place))
                    .next(tr!("--from with the folder or the file of a backup")));
            }
            folder.plan_restore(self.until)
        } else {
            folder.plan_from_backup(
                &self.from,
                &backup::backup_head(&self.from).map_err(from_fault)?,
                self.until,
            )
        };
        let Some(source) = source else {
            let until = self.until.unwrap_or_default();
            let mut others = folder.backups.iter().rev();
            let other = others.find(|(path, head)| folder.plan_from_backup(path, head, self.until).is_some());
            let next = match other.filter(|_| in_folder) {
                Some((path, _)) => tr!(
                    "for the ledger of an earlier cluster: --from {} --log {place} --until {until}",
                    path.display(),
                    place,
                    until
                ),
                None => format!("gongji backup inspect {place}"),
            };
            let message = tr!("no backup in {place} can be restored to log index {until}", place, until);
            return Err(CliError::new(Exit::NotFound, message).next(next));
        };
        let Some((from, until)) = folder.gap(&source).filter(|_| self.until.is_none()) else {
            return Ok(source);
        };
        let message = tr!(
            "log entries {from} to {until} are missing in {place}, and later ones are there",
            from,
            until,
            place
        );
        Err(CliError::new(Exit::Differs, message).next(tr!(
            "copy their archive from another copy of the folder; or give up everything after them: --until {}",
            from - 1
        )))
    }
}

/// The target of a backup. A name without the usual extension must be an existing folder.
fn target(out: &Path) -> Result<Target, CliError> {
    let target = Target::new(out)?;
    let place = out.display().to_string();
    if matches!(target, Target::File(_)) && !place.ends_with(BACKUP_EXTENSION) {
        return Err(CliError::usage(tr!(
            "there is no folder {place}, and a backup's name ends in {BACKUP}",
            place,
            BACKUP_EXTENSION
        ))
        .next(format!("mkdir -p {place}")));
    }
    Ok(target)
}

async fn save(nodes: &Nodes, out: &Path, changes: bool) -> Result<Exit, CliError> {
    let target = target(out)?;
    if changes && matches!(target, Target::File(_)) {
        return Err(CliError::usage(tr!("--changes needs the folder of the backups"))
            .next(format!("gongji backup save --changes --out {}", folder_of(out).display())));
    }
    let save = async |node: &Connection| {
        let base = if changes { newest_whole(node, out).await? } else { None };
        match base {
            Some((base, index)) => save_changes(node, &target, &base, index).await,
            None => save_from(node, &target, None).await,
        }
    };
    let ((path, head, new), freshness) = try_each_node(nodes, save).await?;
    let path = path.display();
    show::line(if new {
        tr!("saved {path}", path)
    } else {
        tr!("nothing new: there is already {path}", path)
    });
    show::line(describe(&head));
    show::next_step(format!("gongji backup verify --from {path}"));
    freshness
}

/// The file and the log index of the newest whole backup of a node's cluster in a folder.
async fn newest_whole(node: &Connection, folder: &Path) -> Result<Option<(PathBuf, u64)>, CliError> {
    let cluster = server_info(node, "backup").await?.cluster;
    let mut backups = BackupFolder::list(folder).map_err(from_fault)?.backups.into_iter();
    let newest = backups.rfind(|(_, head)| head.cluster == cluster && head.base.is_none());
    Ok(newest.map(|(path, head)| (path, head.index)))
}

/// Takes the changes since a whole backup with this index, or another whole backup if that one is damaged.
async fn save_changes(
    node: &Connection,
    target: &Target,
    base: &Path,
    index: u64,
) -> Result<(PathBuf, BackupHead, bool), CliError> {
    let saved = save_from(node, target, Some(index)).await;
    let file_errors = [Exit::Differs, Exit::InputOutput].map(Exit::code);
    match &saved {
        Ok((_, head, _)) if head.base.is_some() => touch(base),
        Err(error) if file_errors.contains(&error.exit) => {
            if let Err(damage) = backup::verify_backup(base) {
                let whole = save_from(node, target, None).await?;
                if whole.0 != base {
                    quarantine(base, &from_fault(damage))?;
                }
                return Ok(whole);
            }
        }
        _ => {}
    }
    saved
}

/// Asks for the changes since a log index, or for a whole backup.
async fn request_backup(
    node: &Connection,
    since: Option<u64>,
) -> Result<BoxStream<'static, Result<v1::BackupResponse, Status>>, Status> {
    if let Some(since) = since {
        match node.cluster().backup_changes(v1::BackupChangesRequest { since }).await {
            Ok(pieces) => {
                return Ok(pieces.into_inner().map_ok(|piece| piece.backup.unwrap_or_default()).boxed());
            }
            // An older program does not know the method, and so gives nobody the right to call it.
            Err(status) if matches!(status.code(), Code::Unimplemented | Code::PermissionDenied) => {}
            Err(status) => return Err(status),
        }
    }
    Ok(node.cluster().backup(v1::BackupRequest {}).await?.into_inner().boxed())
}

/// Takes a backup from one node, or the changes since one. Returns its file and its head, and true if the file is new.
async fn save_from(
    node: &Connection,
    target: &Target,
    since: Option<u64>,
) -> Result<(PathBuf, BackupHead, bool), CliError> {
    let mut pieces = request_backup(node, since).await.map_err(|status| backup_error(&status, node))?;
    let bar = show::progress_bar("{wide_bar} {bytes}/{total_bytes}  {eta}");
    let first = loop {
        match next_message(&mut pieces, node).await? {
            Some(piece) if piece.piece.is_empty() => bar.tick(),
            Some(piece) => break piece,
            None => return Err(no_answer(node)),
        }
    };
    bar.set_length(first.total_bytes);
    let head = BackupHead::from_file_start(&first.piece).ok_or_else(|| no_answer(node))?;
    let (path, temporary) = match target {
        Target::File(path) => (path.clone(), with_suffix(path, ".part")),
        Target::Folder(folder) => {
            let ending = if head.base.is_some() { CHANGES_EXTENSION } else { BACKUP_EXTENSION };
            (folder.join(format!("{}-{:012}{ending}", head.cluster, head.index)), folder.join("backup.part"))
        }
    };
    let exists = matches!(target, Target::Folder(_)) && path.exists();
    let damage = match exists.then(|| backup::verify_backup(&path)) {
        Some(Ok(head)) => {
            // The node counts a backup once it was received to its end.
            while next_message(&mut pieces, node).await?.is_some() {}
            touch(&path);
            return Ok((path, head, false));
        }
        checked => checked.and_then(Result::err),
    };
    let mut file = LockedFile::create(temporary)?;
    file.part.write(&first.piece)?;
    while let Some(piece) = next_message(&mut pieces, node).await? {
        file.part.write(&piece.piece)?;
        bar.inc(piece.piece.len() as u64);
    }
    file.part.sync()?;
    bar.finish_and_clear();
    // The backup only counts after it was read back. Changes are read together with their whole backup.
    let head = backup::verify_backup(&file.part.path).map_err(from_fault)?;
    if let Some(damage) = damage {
        quarantine(&path, &from_fault(damage))?;
    }
    file.part.rename(&path)?;
    Ok((path, head, true))
}

fn inspect(from: &Path, output: Output) -> Result<Exit, CliError> {
    if !from.is_dir() {
        let head = backup::backup_head(from).map_err(from_fault)?;
        match output {
            Output::Json => show::line(json!(head)),
            Output::Table => {
                show::line(describe(&head));
                show::next_step(format!("gongji backup verify --from {}", from.display()));
            }
        }
        return Ok(Exit::Done);
    }
    let folder = BackupFolder::read(from).map_err(from_fault)?;
    folder.damaged.iter().for_each(show::warning);
    for (path, head) in &folder.backups {
        let last_index = folder.plan_from_backup(path, head, None).map_or(head.index, |source| source.until);
        match output {
            Output::Json => {
                let mut line = json!(head);
                line["file"] = path.display().to_string().into();
                line["until"] = last_index.into();
                show::line(line);
            }
            Output::Table => {
                show::line(format!("{}\n{}", path.display(), describe(head)));
                show::line(tr!(
                    "  can be restored to any log index from {} to {reach}",
                    head.index,
                    last_index
                ));
            }
        }
    }
    Ok(if folder.backups.is_empty() { Exit::NotFound } else { Exit::Done })
}

fn verify(choice: &Choice, scratch: Option<PathBuf>) -> Result<Exit, CliError> {
    let source = choice.source()?;
    let parents = scratch.map_or_else(|| scratch_parents(&source.path), |place| vec![place]);
    let scratch = TempDir::new("gongji-verify", &parents)
        .map_err(|error| error.next(tr!("--scratch with a folder on a disk")))?;
    let state = rebuild(&source, scratch.path()).map_err(from_fault)?;
    let report = node::offline::audit::audit(&state, source.backup.node, &AuditProgress::default());
    state.close();
    let report = report.map_err(|ended| CliError::new(Exit::InputOutput, ended.to_string()).next("df -h"))?;
    show::line(describe(&source.backup));
    if !source.archives.is_empty() {
        show::line(tr!("  and the log to index {}", source.until));
    }
    show::line(audit::render(&report));
    Ok(if report.findings.is_empty() { Exit::Done } else { Exit::Differs })
}

/// Describes a backup.
fn describe(head: &BackupHead) -> String {
    let BackupHead { cluster, index, digest, ledger_time, node, written, base, .. } = head;
    let description = tr!(
        "  cluster {cluster}, log index {index}, ledger time {}\n  digest {}…, written {} by {}",
        cluster,
        index,
        format_stamp(Stamp(*ledger_time)),
        digest.get(..8).unwrap_or_default(),
        format_stamp(Stamp(*written)),
        provinces::node_label(*node)
    );
    match base {
        Some(base) => {
            description + "\n" + &tr!("  only the changes since the backup of log index {}", base.index)
        }
        None => description,
    }
}

async fn server_info(node: &Connection, step: &str) -> Result<v1::ServerInfoResponse, CliError> {
    let response = node.cluster().server_info(v1::ServerInfoRequest {}).await;
    Ok(response.map_err(node.call_error(step))?.into_inner())
}

async fn next_message<T>(
    stream: &mut (impl Stream<Item = Result<T, Status>> + Unpin),
    node: &Connection,
) -> Result<Option<T>, CliError> {
    let next = timeout(IDLE_TIMEOUT, stream.try_next()).await.map_err(|_| no_answer(node))?;
    next.map_err(|status| backup_error(&status, node))
}

fn backup_error(status: &Status, node: &Connection) -> CliError {
    let error = status_error(status, &node.address, "backup");
    match proto::status::reason_of(status) {
        // Another node may keep more entries.
        Some(Reason::IndexCompacted) => CliError { exit: Exit::NotFound.code(), ..error }
            .next(tr!("gongji backup save into the same folder: the archive goes on behind that backup")),
        _ => error,
    }
}

fn no_answer(node: &Connection) -> CliError {
    let address = &node.address;
    CliError::new(Exit::Unreachable, tr!("backup at {address}: the node no longer answers", address))
        .next(format!("gongji status --addr {address}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_does_not_take_the_name_of_a_missing_folder() {
        let place = tempfile::tempdir().expect("a folder");
        let error = target(&place.path().join("backup")).expect_err("refused");
        assert!(error.exit == 2 && error.next.starts_with("mkdir -p "), "{error}");
        assert!(matches!(target(&place.path().join("a.backup")), Ok(Target::File(_))));
        assert!(matches!(target(place.path()), Ok(Target::Folder(_))));
    }
}
