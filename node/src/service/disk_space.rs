//! Refuses snapshots and backups that could fill the disk, because then the node would stop.

use proto::status;
use proto::v1::Reason;
use std::path::Path;
use tonic::Status;

/// Checks that a snapshot leaves half of the free space, because the new state needs some, too. `received` of
/// its `total` bytes are on disk already.
pub(super) fn check_free_space(path: &Path, total: u64, received: u64) -> Result<(), Status> {
    let folder = path.parent().unwrap_or(path);
    let disk = rustix::fs::statvfs(folder)
        .map_err(|error| Status::internal(format!("get the free space of {}: {error}", folder.display())))?;
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    if total.saturating_sub(received) > free / 2 {
        tracing::warn!(total, free, folder = %folder.display(), "a snapshot is refused: too little free space");
        return Err(status::status(
            Reason::Overloaded,
            "there is too little free space for this snapshot: make room on the node's disk",
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_that_would_fill_the_disk_is_refused() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("a.part");
        assert!(check_free_space(&path, 1, 0).is_ok());
        let refused = check_free_space(&path, u64::MAX, 1).expect_err("no disk is so large");
        assert_eq!(status::reason_of(&refused), Some(Reason::Overloaded));
        assert!(refused.message().contains("make room"), "{refused}");
    }
}
