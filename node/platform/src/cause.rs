//! Causes of trouble that an operator can mend: for each, what to do, and the exit code of a process that ends for it.
//!
//! Faults, warnings and the program take these from here, so that the same cause always has the same next step.

use rustix::io::Errno;
use std::io;
use std::path::Path;

/// A cause of trouble.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cause {
    /// The next step. `{place}` stands for the file or folder, and `{parent}` for the folder that it is in.
    pub next: &'static str,
    /// The exit code.
    pub exit: u8,
}

macro_rules! causes {
    ($($(#[$doc:meta])* $name:ident = $exit:literal $next:literal)*) => {
        $($(#[$doc])* pub const $name: Cause = Cause { next: $next, exit: $exit };)*
        /// All causes.
        pub const ALL: &[Cause] = &[$($name),*];
    };
}

causes! {
    /// The disk is full, or the user's quota.
    FULL = 10 "df -h {place}; make room, then start the node again"
    /// The disk has free bytes, but no room for another file.
    NO_INODES = 10 "df -i {place}: no more files fit on this disk; delete some, then start the node again"
    /// The file system is mounted read-only. Linux does this after an error of the disk.
    READ_ONLY = 10 "the disk can only be read, as after an error: dmesg | tail; mount it for writing, then start the node again"
    /// The node's user may not do this.
    NO_RIGHT = 10 "ls -ld {place}; give the node's user the right to write there"
    /// The process or the machine has too many open files.
    NO_FILES = 10 "raise the limit of open files (LimitNOFILE= of systemd, ulimit -Hn), then start the node again"
    /// The system starts no further thread.
    NO_THREADS = 10 "raise the limit of threads (TasksMax= of systemd, ulimit -u), then start the node again"
    /// The machine has no free memory.
    NO_MEMORY = 10 "free -m; set state.memory, or give the machine more memory, then start the node again"
    /// A part of the path is a file.
    NO_FOLDER = 10 "ls -ld {parent}; it must be a folder: check the path in the settings"
    /// The file system cannot sync folders.
    NO_SYNC = 10 "df -T {place}; use a local disk: this file system cannot sync folders"
    /// The file or folder does not exist.
    MISSING = 10 "ls -l {place}; check the path in the settings"
    /// The disk reports an error.
    BAD_DISK = 10 "dmesg | tail; check the disk, then start the node again"
    /// An error without a number, from a library.
    OTHER = 10 "read the log above; dmesg | tail; then start the node again"
    /// The node was removed from its cluster.
    REMOVED = 9 "systemctl disable --now gongji"
    /// A certificate has expired, or is not valid yet.
    EXPIRED = 7 "date; if the clock is right, let the authority sign {place}.csr again: gongji cert sign"
    /// A certificate was revoked.
    REVOKED = 7 "move {place}.key away, then make a new key: gongji cert request"
    /// A certificate comes from another authority.
    STRANGE = 7 "copy the ca.crt of this ledger into {parent}"
    /// The clock is wrong. The node goes on without leading.
    CLOCK = 0 "clock is {place}: set it (chronyc makestep)"
}

impl Cause {
    /// The cause of an error of the operating system.
    pub fn of(error: &io::Error, place: &Path) -> Cause {
        let number = error.raw_os_error().map(Errno::from_raw_os_error);
        match (number, error.kind()) {
            (Some(Errno::MFILE | Errno::NFILE), _) => NO_FILES,
            // Threads are the only thing that the node asks for and may get later.
            (Some(Errno::AGAIN), _) => NO_THREADS,
            (Some(Errno::NOSPC), _) if free_inodes(place) == Some(0.0) => NO_INODES,
            (_, io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) => FULL,
            (_, io::ErrorKind::ReadOnlyFilesystem) => READ_ONLY,
            (_, io::ErrorKind::PermissionDenied) => NO_RIGHT,
            (_, io::ErrorKind::NotADirectory) => NO_FOLDER,
            (_, io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => NO_SYNC,
            (_, io::ErrorKind::NotFound) => MISSING,
            (_, io::ErrorKind::OutOfMemory) => NO_MEMORY,
            (_, io::ErrorKind::Other) => OTHER,
            _ => BAD_DISK,
        }
    }

    /// The next step for a file or folder.
    pub fn next_for(&self, place: &Path) -> String {
        let parent = place.parent().unwrap_or(place).display().to_string();
        self.next.replace("{place}", &place.display().to_string()).replace("{parent}", &parent)
    }
}

/// The part of a disk's inodes that is free. None if its file system has no fixed number, or does not tell.
pub fn free_inodes(place: &Path) -> Option<f64> {
    // The file itself may not exist.
    let disk = place.ancestors().find_map(|place| rustix::fs::statvfs(place).ok())?;
    (disk.f_files > 0).then(|| disk.f_favail as f64 / disk.f_files as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The causes that a process can meet without other rights or another machine are made. The others have the
    /// numbers of the system.
    #[test]
    fn the_system_gives_the_causes_that_are_listed() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("file");
        std::fs::write(&file, "x").expect("written");
        let open = |path: &Path| std::fs::File::open(path).expect_err("it cannot be opened");
        let write = |path: &str| {
            let mut file = std::fs::OpenOptions::new().write(true).open(path).expect("it is there");
            std::io::Write::write_all(&mut file, b"x").expect_err("it takes nothing")
        };
        let unsynced = || {
            let file = std::fs::File::open("/proc/self/status").expect("it is there");
            file.sync_all().expect_err("it cannot be synced")
        };
        for (made, cause) in [
            (open(&folder.path().join("none")), MISSING),
            (open(&file.join("below")), NO_FOLDER),
            (write("/dev/full"), FULL),
            (unsynced(), NO_SYNC),
            (io::Error::from(Errno::MFILE), NO_FILES),
            (io::Error::from(Errno::ROFS), READ_ONLY),
            (io::Error::from(Errno::AGAIN), NO_THREADS),
            (io::Error::from(Errno::ACCESS), NO_RIGHT),
            (io::Error::from(Errno::IO), BAD_DISK),
        ] {
            assert_eq!(Cause::of(&made, &file), cause, "{made}");
        }
    }

    #[test]
    fn each_next_step_names_its_place() {
        let place = Path::new("/d/sm/redo");
        assert_eq!(FULL.next_for(place), "df -h /d/sm/redo; make room, then start the node again");
        assert!(NO_FOLDER.next_for(place).starts_with("ls -ld /d/sm;"));
        assert!(ALL.iter().all(|cause| !cause.next_for(place).contains('{')));
    }
}
