//! `gongji backup inspect`: describes backups from their file headers.

use crate::backup::integrity;
use crate::fault::from_fault;
use crate::show::{self, Output, format_stamp};
use ledger::Stamp;
use node::offline::backup::BackupFolder;
use node::state::backup::{self, BackupHead};
use program::{CliError, Exit};
use serde_json::json;
use std::path::Path;

/// Describes a backup, or all in a folder. Fails if the folder has none, or a gap.
pub fn inspect(from: &Path, output: Output) -> Result<(), CliError> {
    if !from.is_dir() {
        let head = backup::backup_head(from).map_err(from_fault)?;
        match output {
            Output::Json => show::line(json!(head)),
            Output::Table => {
                show::line(describe(&head));
                show::next_step(format!("gongji backup verify --from {}", from.display()));
            }
        }
        return Ok(());
    }
    let folder = BackupFolder::read(from).map_err(from_fault)?;
    integrity::check_readable(from, &folder)?;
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
                    "  if intact, it can be restored to any log index from {} to {reach}",
                    head.index,
                    last_index
                ));
            }
        }
    }
    let Some(newest) = folder.plan_restore(None) else {
        return Err(CliError::new(Exit::NotFound, tr!("there is no backup in {place}", from.display()))
            .next(format!("ls -l {}", from.display())));
    };
    if let Some((first, last)) = folder.gap(&newest) {
        let message = tr!(
            "log entries {from} to {until} are missing in {place}, and later ones are there",
            first,
            last,
            from.display()
        );
        return Err(
            CliError::new(Exit::Differs, message).next(format!("gongji backup run --out {}", from.display()))
        );
    }
    integrity::check_heads(from, &folder, None)?;
    if output == Output::Table {
        show::next_step(tr!(
            "gongji backup verify --from {}, because only the heads of the files were read",
            from.display()
        ));
    }
    Ok(())
}

/// Describes a backup.
pub(crate) fn describe(head: &BackupHead) -> String {
    let BackupHead { cluster, index, digest, ledger_time, node, written, base, .. } = head;
    let description = tr!(
        "  cluster {cluster}, log index {index}, ledger time {}\n  digest {}…, written {} by {}",
        cluster,
        index,
        format_stamp(Stamp(*ledger_time)),
        digest.get(..8).unwrap_or_default(),
        format_stamp(Stamp(*written)),
        proto::provinces::node_label(*node)
    );
    match base {
        Some(base) => {
            description + "\n" + &tr!("  only the changes since the backup of log index {}", base.index)
        }
        None => description,
    }
}
