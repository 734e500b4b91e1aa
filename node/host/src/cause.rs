//! The causes of errors that an operator can fix. Each has a hint, and the exit code of a process that ends
//! because of it.
//!
//! Faults, warnings and the program take these from here, so that the same cause always has the same hint.

use proto::Text;
use proto::template::{AsValue, Value, placeholders};
use rustix::io::Errno;
use std::io;
use std::path::Path;

/// The cause of an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cause {
    /// The next step for the operator. `{place}` stands for the file or folder, and `{parent}` for the folder
    /// that it is in.
    pub hint: &'static str,
    /// The exit code.
    pub exit_code: u8,
}

macro_rules! causes {
    ($($(#[$doc:meta])* $name:ident = $exit:literal $next:literal)*) => {
        $($(#[$doc])* pub const $name: Cause = Cause { hint: $next, exit_code: $exit };)*
        /// All causes.
        pub const ALL: &[Cause] = &[$($name),*];
    };
}

causes! {
    /// The disk is full, or the user's disk quota is used up.
    DISK_FULL = 10 "df -h {place}; make room, then start the program again"
    /// The disk has free bytes, but no room for another file.
    NO_INODES = 10 "df -i {place}: no more files fit on this disk; delete some, then start the program again"
    /// The file system is mounted read-only. Linux does this after an error of the disk.
    READ_ONLY = 10 "the disk can only be read, as after an error: dmesg | tail; mount it for writing, then start the node again"
    /// The file system can be written, but this process sees it read-only, as a service does outside of its
    /// folders.
    READ_ONLY_VIEW = 10 "the disk is sound, but this process may only read {parent}: the service writes only below /var/lib/gongji, unless ReadWritePaths= names the data directory (systemctl edit gongji)"
    /// The user lacks the permission. Often, root has created the file.
    PERMISSION_DENIED = 10 "ls -ld {place}; the service's user must own its folder, and all files in it: sudo chown -R USER FOLDER"
    /// The process or the machine has too many open files.
    TOO_MANY_FILES = 10 "raise the limit of open files (LimitNOFILE= of systemd, ulimit -Hn), then start the node again"
    /// The system starts no further thread.
    TOO_MANY_THREADS = 10 "raise the limit of threads (TasksMax= of systemd, ulimit -u), then start the node again"
    /// The machine has no free memory.
    NO_MEMORY = 10 "free -m; lower state.memory, or give the machine more memory, then start the node again"
    /// A part of the path is a file.
    NOT_A_FOLDER = 10 "ls -ld {parent}; it must be a folder: check the path in the settings"
    /// The file system cannot sync folders.
    SYNC_UNSUPPORTED = 10 "df -T {place}; use a local disk: this file system cannot sync folders"
    /// The file or folder does not exist.
    MISSING = 10 "ls -l {place}; check the path in the settings"
    /// The disk reports an error.
    BAD_DISK = 10 "dmesg | tail; check the disk, then start the node again"
    /// An error from a library, without an OS error code.
    OTHER = 10 "read the log above; dmesg | tail; then start the node again"
    /// The node was removed from its cluster.
    REMOVED = 9 "systemctl disable --now gongji"
    /// A certificate has expired, or is not valid yet.
    EXPIRED = 7 "date; if the clock is right, let the authority sign {place}.csr again: gongji cert sign"
    /// A certificate was revoked.
    REVOKED = 7 "move {place}.key away, then make a new key: gongji cert request"
    /// A certificate comes from another authority.
    FOREIGN_AUTHORITY = 7 "copy the ca.crt of this ledger into {parent}"
}

impl Cause {
    /// The cause of an error of the operating system.
    pub fn of(error: &io::Error, path: &Path) -> Cause {
        let errno = error.raw_os_error().map(Errno::from_raw_os_error);
        match (errno, error.kind()) {
            (Some(Errno::MFILE | Errno::NFILE), _) => TOO_MANY_FILES,
            // Starting a thread is the only call of the node that can fail with EAGAIN.
            (Some(Errno::AGAIN), _) => TOO_MANY_THREADS,
            (Some(Errno::NOSPC), _) if free_inodes(path) == Some(0.0) => NO_INODES,
            (_, io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) => DISK_FULL,
            (_, io::ErrorKind::ReadOnlyFilesystem) if is_read_only_view(path) => READ_ONLY_VIEW,
            (_, io::ErrorKind::ReadOnlyFilesystem) => READ_ONLY,
            (_, io::ErrorKind::PermissionDenied) => PERMISSION_DENIED,
            (_, io::ErrorKind::NotADirectory) => NOT_A_FOLDER,
            (_, io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => SYNC_UNSUPPORTED,
            (_, io::ErrorKind::NotFound) => MISSING,
            (_, io::ErrorKind::OutOfMemory) => NO_MEMORY,
            (_, io::ErrorKind::Other) => OTHER,
            _ => BAD_DISK,
        }
    }

    /// The hint for a file or folder.
    pub fn hint_for(&self, path: &Path) -> Text {
        let place = path.display();
        let parent = path.parent().unwrap_or(path).display();
        let values: Vec<Value<'_>> = placeholders(self.hint)
            .map(
                |placeholder| if placeholder.name == "parent" { parent.as_value() } else { place.as_value() },
            )
            .collect();
        Text::new(self.hint, &values)
    }
}

/// True if a path lies in a read-only mount of a file system that can be written.
fn is_read_only_view(path: &Path) -> bool {
    // The file itself may not exist.
    let path = std::path::absolute(path).unwrap_or_default();
    let Some(path) = path.ancestors().find_map(|path| path.canonicalize().ok()) else { return false };
    std::fs::read_to_string("/proc/self/mountinfo").is_ok_and(|mounts| is_read_only_view_in(&mounts, &path))
}

/// Looks a path up in the text of `mountinfo`. A line has the options of the mount, and ends with those of
/// its file system.
fn is_read_only_view_in(mounts: &str, path: &Path) -> bool {
    const MOUNT_POINT_FIELD: usize = 4;
    let is_read_only = |options: &str| options.split(',').any(|option| option == "ro");
    let mounts_above = mounts.lines().filter_map(|line| {
        let mut fields = line.split(' ').skip(MOUNT_POINT_FIELD);
        let mount_point = fields.next()?.replace("\\040", " ");
        let is_view = is_read_only(fields.next()?) && !is_read_only(fields.last()?);
        path.starts_with(&mount_point).then_some((mount_point.len(), is_view))
    });
    // Of several mounts at one place, the last one hides the others.
    mounts_above.max_by_key(|(depth, _)| *depth).is_some_and(|(_, is_view)| is_view)
}

/// The fraction of a disk's inodes that is free. None if its file system has no fixed number, or does not
/// report it.
pub fn free_inodes(path: &Path) -> Option<f64> {
    // The file itself may not exist.
    let disk = path.ancestors().find_map(|path| rustix::fs::statvfs(path).ok())?;
    (disk.f_files > 0).then(|| disk.f_favail as f64 / disk.f_files as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Errors are provoked where that needs no privileges and no other machine. The others are built from
    /// their numbers.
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
        for (error, cause) in [
            (open(&folder.path().join("none")), MISSING),
            (open(&file.join("below")), NOT_A_FOLDER),
            (write("/dev/full"), DISK_FULL),
            (unsynced(), SYNC_UNSUPPORTED),
            (io::Error::from(Errno::MFILE), TOO_MANY_FILES),
            (io::Error::from(Errno::ROFS), READ_ONLY),
            (io::Error::from(Errno::AGAIN), TOO_MANY_THREADS),
            (io::Error::from(Errno::ACCESS), PERMISSION_DENIED),
            (io::Error::from(Errno::IO), BAD_DISK),
        ] {
            assert_eq!(Cause::of(&error, &file), cause, "{error}");
        }
    }

    #[test]
    fn the_limit_of_a_service_is_not_taken_for_a_broken_disk() {
        let mounts = "\
            1 0 8:1 / / ro,relatime shared:1 - ext4 /dev/sda1 rw,errors=remount-ro\n\
            2 1 8:1 /var/lib/gongji /var/lib/gongji rw,relatime - ext4 /dev/sda1 rw\n\
            3 1 8:2 / /broken ro,relatime - ext4 /dev/sdb1 ro\n\
            4 1 8:3 / /new\\040disk ro - xfs /dev/sdc1 ro\n\
            5 4 8:4 / /new\\040disk ro - xfs /dev/sdd1 rw";
        let is_view = |path: &str| is_read_only_view_in(mounts, Path::new(path));
        assert!(is_view("/data/gongji") && is_view("/new disk/gongji") && is_view("/broken-not"));
        assert!(!is_view("/var/lib/gongji/LOCK") && !is_view("/broken/gongji"));
    }

    #[test]
    fn each_next_step_names_its_place() {
        let path = Path::new("/d/sm/redo");
        assert_eq!(DISK_FULL.hint_for(path), "df -h /d/sm/redo; make room, then start the program again");
        assert!(NOT_A_FOLDER.hint_for(path).starts_with("ls -ld /d/sm;"));
        assert!(ALL.iter().all(|cause| !cause.hint_for(path).contains('{')));
    }
}
