//! Finds the memory that the machine and the cgroup of the process allow, and keeps the allocator within it.

use std::fs::read_to_string;
use std::path::Path;

/// The memory for the program and its buffers, which a small `state.memory` does not cover.
pub const OVERHEAD_BYTES: u64 = 256 << 20;

/// From this `state.memory` on, the half that records leave free has room for all that.
const AMPLE_BYTES: usize = 1 << 30;

/// The smallest default size of a log file. The largest entry must fit into it.
const MIN_LOG_MIB: u64 = (ledger::codec::MAX_VALUE_BYTES >> 20) as u64;

/// The memory that this process may use, in bytes. None without `/proc`.
pub fn allowed() -> Option<u64> {
    limit(Path::new("/"))
}

/// The default of `state.memory`: half of the allowed memory. The rest is left for the page cache and other
/// processes.
pub fn default_setting(allowed: u64) -> String {
    format!("{}MiB", (allowed / 2) >> 20)
}

/// The size of a log file and of the log's cache, if this `state.memory` has no room for the usual ones.
pub fn small_log_setting(memory_bytes: u64) -> Option<String> {
    (memory_bytes < AMPLE_BYTES as u64)
        .then(|| format!("{}MiB", ((memory_bytes >> 20) / 16).max(MIN_LOG_MIB)))
}

/// Lets a node with little memory return freed pages to the system at once. The allocator would otherwise
/// keep about 100 MiB of them, which saves a tenth of the CPU time.
pub fn tune_allocator(memory_bytes: Option<usize>) {
    if memory_bytes.is_some_and(|bytes| bytes < AMPLE_BYTES) {
        mimalloc::option_set(mimalloc::sys::mi_option_purge_delay, 0);
    }
}

/// The smallest of the machine's memory and the limits of the cgroup and its parents, in bytes.
fn limit(root: &Path) -> Option<u64> {
    let read = |path: &Path| read_to_string(root.join(path)).unwrap_or_default();
    let machine = read(Path::new("proc/meminfo")).lines().find_map(|line| {
        line.strip_prefix("MemTotal:")?.strip_suffix("kB")?.trim().parse::<u64>().ok()?.checked_mul(1024)
    });

    let mut limits = Vec::from_iter(machine);
    for line in read(Path::new("proc/self/cgroup")).lines() {
        let Some((controllers, group)) = line.split_once(':').and_then(|(_, rest)| rest.split_once(":/"))
        else {
            continue;
        };
        // Version 2 of cgroups names no controllers.
        let (mount, file) = match controllers {
            "" => ("sys/fs/cgroup", "memory.max"),
            "memory" => ("sys/fs/cgroup/memory", "memory.limit_in_bytes"),
            _ => continue,
        };
        let limit_of =
            |group: &Path| read(&Path::new(mount).join(group).join(file)).trim().parse::<u64>().ok();
        limits.extend(Path::new(group).ancestors().filter_map(limit_of));
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_limit_counts() {
        let root = tempfile::tempdir().expect("a folder");
        assert_eq!(limit(root.path()), None);
        for (path, text, expected) in [
            ("proc/meminfo", "MemTotal:       8 kB\nMemFree: 1 kB\n", 8_192),
            ("proc/self/cgroup", "4:memory:/old\n3:cpu:/\n0::/system.slice/gongji.service\n", 8_192),
            ("sys/fs/cgroup/system.slice/gongji.service/memory.max", "max\n", 8_192),
            ("sys/fs/cgroup/system.slice/memory.max", "7000\n", 7_000),
            ("sys/fs/cgroup/memory.max", "6000\n", 6_000),
            ("sys/fs/cgroup/memory/old/memory.limit_in_bytes", "5000\n", 5_000),
        ] {
            let path = root.path().join(path);
            std::fs::create_dir_all(path.parent().expect("a folder")).expect("created");
            std::fs::write(&path, text).expect("written");
            assert_eq!(limit(root.path()), Some(expected), "{}", path.display());
        }
    }
}
