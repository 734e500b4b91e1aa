//! The CPU time and the memory of a process, from /proc.

use std::fs;
use std::time::Duration;

/// The unit of times in /proc/PID/stat: the kernel's USER_HZ, 100 on every Linux that Rust runs on.
const TICKS_PER_SECOND: u64 = 100;
/// The positions of `utime` and `stime` among the fields after the name.
const USER_TIME_FIELD: usize = 11;
const KERNEL_TIME_FIELD: usize = 12;

/// The resident memory of a process, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Memory {
    /// The highest value so far.
    pub peak: u64,
    pub current: u64,
}

/// The CPU time of a process so far, in user and kernel mode. It is zero if there is no such process.
pub fn cpu_time(pid: u32) -> Duration {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    // The second field is the name in brackets, which may contain spaces.
    let after_name = stat.rsplit_once(')').map_or("", |(_, fields)| fields);
    let field = |index: usize| {
        after_name.split_whitespace().nth(index).and_then(|text| text.parse().ok()).unwrap_or(0_u64)
    };
    let ticks = field(USER_TIME_FIELD) + field(KERNEL_TIME_FIELD);
    Duration::from_millis(ticks * 1_000 / TICKS_PER_SECOND)
}

/// Reads the resident memory of a process. It is zero if there is no such process.
pub fn memory(pid: u32) -> Memory {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let field = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name)).unwrap_or_default();
        line.split_whitespace().next().and_then(|text| text.parse::<u64>().ok()).unwrap_or(0) * 1_024
    };
    Memory { peak: field("VmHWM:"), current: field("VmRSS:") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_uses_something() {
        let Memory { peak, current } = memory(std::process::id());
        assert!(peak >= current && current > 1 << 20, "{peak} {current}");
        assert_eq!(cpu_time(u32::MAX), Duration::ZERO);
    }
}
