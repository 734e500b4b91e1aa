//! Keeps a command from leaving files that the service which needs them cannot use.

use crate::tr;
use crate::{CliError, Exit};
use rustix::fs::{Access, access};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

const ROOT_UID: u32 = 0;

/// Refuses a file or folder of another user. Call it before the first write to a file or folder of a service.
///
/// A path that does not exist yet belongs to the owner of the nearest folder above it. Users other than root
/// are refused only where they cannot write, because a network share may report one owner for all its files.
pub fn require_owner(path: &Path) -> Result<(), CliError> {
    let path = std::path::absolute(path).unwrap_or_default();
    let nearest = path.ancestors().find_map(|place| Some((place, place.metadata().ok()?.uid())));
    // The caller's next step reports a path that cannot be read.
    let Some((place, owner)) = nearest else { return Ok(()) };
    let user = rustix::process::geteuid().as_raw();
    let may_write = user != ROOT_UID && access(place, Access::READ_OK | Access::WRITE_OK).is_ok();
    // If the path is new and the folder above it belongs to root, that may be a system folder, so do not
    // suggest `chown`.
    if owner == user || may_write || (owner == ROOT_UID && place != path) {
        return Ok(());
    }
    Err(wrong_owner_error(place, owner, user))
}

fn wrong_owner_error(place: &Path, owner: u32, user: u32) -> CliError {
    let place = place.display();
    let error =
        CliError::new(Exit::NotAllowed, tr!("{place} belongs to another user, with number {}", place, owner));
    if owner == ROOT_UID {
        return error.next(format!("sudo chown -R {user} {place}"));
    }
    error
        .because(tr!("that user could not use the files that this command writes"))
        .next(tr!("the same command behind: sudo -u '#{}'", owner))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_never_told_to_run_as_root() {
        let place = Path::new("/var/lib/gongji");
        assert_eq!(wrong_owner_error(place, 999, ROOT_UID).next, "the same command behind: sudo -u '#999'");
        assert_eq!(wrong_owner_error(place, ROOT_UID, 999).next, "sudo chown -R 999 /var/lib/gongji");
    }

    #[test]
    fn everybody_may_create_a_file_in_a_folder_of_root() {
        assert_eq!(require_owner(Path::new("/no/such/file")), Ok(()));
    }
}
