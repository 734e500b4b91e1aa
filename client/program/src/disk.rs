//! Refuses to store durable data on an in-memory file system.

use crate::tr;
use crate::{CliError, Exit};
use std::path::Path;

/// Tests and the demo set this variable, because their data are temporary anyway.
pub const ALLOW_IN_MEMORY_ENV_VAR: &str = "GONGJI_TEST_IN_MEMORY";

/// The types of tmpfs and ramfs, as `statfs` reports them.
const IN_MEMORY_FS_TYPES: [u32; 2] = [0x0102_1994, 0x8584_58f6];

/// True if a path is, or would be created, on a file system in memory.
pub fn is_in_memory(path: &Path) -> bool {
    let path = std::path::absolute(path).unwrap_or_default();
    let nearest = path.ancestors().find_map(|place| rustix::fs::statfs(place).ok());
    nearest.is_some_and(|system| IN_MEMORY_FS_TYPES.contains(&(system.f_type as u32)))
}

/// Refuses a service's data path unless it is on a disk and belongs to this user.
pub fn require_own_disk(path: &Path) -> Result<(), CliError> {
    if is_in_memory(path) && std::env::var_os(ALLOW_IN_MEMORY_ENV_VAR).is_none() {
        let place = path.display();
        return Err(CliError::new(Exit::Usage, tr!("{} is in memory, where syncs have no effect", place))
            .because(tr!("a restart of the machine would lose all that is stored there"))
            .next(tr!("df -T {place}; mount its disk, or choose a folder on a disk", place)));
    }
    crate::require_owner(path)
}
