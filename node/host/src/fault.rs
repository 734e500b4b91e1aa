//! Faults: errors that stop a node.
//!
//! A fault names the step that failed, the place, and the next command for the operator. It is
//! never sent to a client and never ignored. Its message includes the hint, so that nobody can
//! print it without the hint. [`Fault::exit_code`] is the exit code of the process.

use crate::cause::Cause;
use proto::{Text, text};
use std::fmt::Display;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The hint for a damaged checkpoint. See [`Fault::is_repaired_by_restart`].
pub const REBUILD_HINT: &str =
    "start the node again: it sets this folder aside and rebuilds it from snapshot and log";
/// The hint for a damaged index. See [`Fault::is_repaired_by_restart`].
pub const REINDEX_HINT: &str = "start the node again: it builds its indexes from the records";

/// An error after which the node must stop, before it gives wrong answers.
///
/// Faults can be cloned, because every call fails with the same fault after the first write error.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{}", self.text())]
pub enum Fault {
    /// The operating system refused a step.
    Io {
        /// The step that failed.
        step: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// The error of the operating system.
        source: Arc<io::Error>,
    },
    /// Stored data is damaged.
    Corrupt {
        /// The file and, if known, the position.
        place: String,
        /// The damage.
        what: Text,
        /// The next command for the operator.
        hint: Text,
    },
    /// The data directory belongs to something else.
    WrongDirectory {
        /// The directory.
        path: PathBuf,
        /// The reason why it is the wrong one.
        what: Text,
        /// The next command for the operator.
        hint: Text,
    },
    /// The ledger works by rules that this program does not know.
    Outdated {
        /// The level.
        level: u16,
    },
    /// Another process uses the data directory.
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// Two nodes have different states at the same index.
    Diverged {
        /// The log index of both digests.
        index: u64,
        /// This node's digest.
        ours: [u8; 32],
        /// The other node's digest.
        theirs: [u8; 32],
    },
    /// The cluster has another log entry where this node has already applied one.
    Overruled {
        /// The first replaced entry.
        index: u64,
    },
    /// A rule has panicked. The node must not go on without the entry, because a corrected program would
    /// decide it.
    Panicked {
        /// The entry.
        index: u64,
        /// The message of the panic.
        panic: String,
    },
    /// The node cannot listen at an address.
    Listen {
        /// Clients or peers.
        whom: &'static str,
        /// The address.
        address: String,
        /// The error of the operating system.
        source: Arc<io::Error>,
    },
    /// A task of the node, such as consensus, has stopped by itself.
    Stopped {
        /// The reason.
        reason: String,
    },
    /// The settings are invalid.
    Config {
        /// The setting and its problem.
        what: Text,
        /// The next command for the operator.
        hint: Text,
    },
}

impl Fault {
    /// Creates the fault for an error of the operating system.
    pub fn io(step: &'static str, path: &Path, source: io::Error) -> Fault {
        Fault::Io { step, path: path.to_path_buf(), source: Arc::new(source) }
    }

    /// Creates the fault for damaged data. `place` is the file and, if known, the position.
    pub fn corrupt(place: impl Display, what: impl Into<Text>, hint: impl Into<Text>) -> Fault {
        Fault::Corrupt { place: place.to_string(), what: what.into(), hint: hint.into() }
    }

    /// Creates the fault for a directory that belongs to something else.
    pub fn wrong_directory(path: &Path, what: impl Into<Text>, hint: impl Into<Text>) -> Fault {
        Fault::WrongDirectory { path: path.to_path_buf(), what: what.into(), hint: hint.into() }
    }

    /// Creates the fault for invalid settings.
    pub fn config(what: impl Into<Text>, hint: impl Into<Text>) -> Fault {
        Fault::Config { what: what.into(), hint: hint.into() }
    }

    /// The exit code of the process. 1 is reserved for bugs, and 2 for wrong usage.
    pub fn exit_code(&self) -> u8 {
        match self {
            Fault::Panicked { .. } => 1,
            Fault::Config { .. } => 2,
            Fault::Corrupt { .. } | Fault::Diverged { .. } | Fault::Overruled { .. } => 8,
            Fault::WrongDirectory { .. } | Fault::Outdated { .. } | Fault::InUse { .. } => 9,
            Fault::Io { path, source, .. } => Cause::of(source, path).exit_code,
            Fault::Stopped { .. } => 10,
            Fault::Listen { .. } => 5,
        }
    }

    /// Creates the fault for stored data that another version of the program may be able to decode.
    pub fn undecodable(place: impl Display, error: impl Display) -> Fault {
        Fault::corrupt(place, error.to_string(), "start the binary that wrote it, or a newer one")
    }

    /// True for an I/O error that is no sign of damaged data, such as that of a full or detached disk. No
    /// data may be discarded because of it.
    pub fn is_transient_io(&self) -> bool {
        use io::ErrorKind as Kind;
        let Fault::Io { source, .. } = self else { return false };
        let shows_damage = matches!(
            source.kind(),
            Kind::NotFound
                | Kind::NotADirectory
                | Kind::IsADirectory
                | Kind::UnexpectedEof
                | Kind::InvalidData
                | Kind::InvalidInput
                | Kind::FileTooLarge
                | Kind::Other
        );
        !shows_damage && !crate::is_unreadable(source)
    }

    /// True for damage that has been marked on disk, so that the next start repairs it.
    pub fn is_repaired_by_restart(&self) -> bool {
        matches!(self, Fault::Corrupt { hint, .. } if matches!(hint.as_str(), REBUILD_HINT | REINDEX_HINT))
    }

    /// The message with the hint.
    pub fn text(&self) -> Text {
        text!("{what}; next: {hint}", self.without_hint(), self.hint())
    }

    /// The message without the hint, for damage that the node repairs by itself.
    pub fn without_hint(&self) -> Text {
        match self {
            Fault::Io { step, path, source } => {
                text!("{step} failed at {}: {source}", Text::from(*step), path.display(), Text::of(&**source))
            }
            Fault::Corrupt { place, what, .. } => text!("damaged data in {place}: {what}", place, what),
            Fault::WrongDirectory { path, what, .. } => {
                text!("{} is not this node's data directory: {what}", path.display(), what)
            }
            Fault::Outdated { level } => {
                let known = ledger::level::LATEST;
                format!(
                    "the ledger works by rules of level {level}, and this program knows them up to {known}"
                )
                .into()
            }
            Fault::InUse { path } => text!("{} is in use by another process", path.display()),
            Fault::Diverged { index, ours, theirs } => text!(
                "state differs at index {index}: ours {}, theirs {}",
                index,
                hex::encode(&ours[..8]),
                hex::encode(&theirs[..8])
            ),
            Fault::Overruled { index } => text!(
                "log entry {index} was committed and applied here, and the cluster now has another one in its \
                 place: acknowledged payments may be missing from the other nodes",
                index
            ),
            Fault::Panicked { index, panic } => {
                text!("log entry {index} has met a bug in this version ({panic})", index, panic)
            }
            Fault::Listen { whom, address, source } => {
                text!("listen for {whom} at {address} failed: {source}", whom, address, Text::of(&**source))
            }
            Fault::Stopped { reason } => text!("the node stopped: {reason}", Text::from(reason)),
            Fault::Config { what, .. } => what.clone(),
        }
    }

    /// The next command for the operator.
    pub fn hint(&self) -> Text {
        match self {
            Fault::Io { path, source, .. } => Cause::of(source, path).hint_for(path),
            Fault::InUse { path } => {
                text!(
                    "fuser -v {}; stop that process, or use another data directory",
                    path.join("LOCK").display()
                )
            }
            Fault::Listen { address, .. } => text!(
                "ss -ltnp 'sport = :{port}' shows who listens there; stop it, or set another address",
                address.rsplit(':').next().unwrap_or(address)
            ),
            Fault::Panicked { index, .. } => text!(
                "start a version without this bug; if there is none: gongji recover --before-entry {index} (see docs/operator/restore.md)",
                index
            ),
            Fault::Stopped { .. } => {
                text!("read the log above for the step that failed, then start the node again")
            }
            Fault::Outdated { .. } => {
                "install the newer gongji that the other nodes have, then start the node again".into()
            }
            Fault::Overruled { .. } => text!(
                "keep this node's directory: it may be the only one with these payments; compare its journal with another node's, and replace this node under a new node id"
            ),
            Fault::Diverged { .. } => text!(
                "keep its directory for study, and replace this node under a new node id: its snapshots may differ, too"
            ),
            Fault::Corrupt { hint, .. } | Fault::WrongDirectory { hint, .. } | Fault::Config { hint, .. } => {
                hint.clone()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_names_step_place_and_next_command() {
        let full = Fault::io("write redo file", Path::new("/d/sm/redo"), io::ErrorKind::StorageFull.into());
        let text = full.to_string();
        assert!(text.contains("write redo file") && text.contains("/d/sm/redo"), "{text}");
        assert!(text.contains("next: df -h /d/sm/redo"), "{text}");
        assert_eq!(full.exit_code(), 10);
        assert!(text.ends_with(full.hint().as_str()));
        let clone = full.clone();
        assert_eq!(clone.to_string(), text);
    }

    #[test]
    fn the_next_command_fits_the_problem() {
        let system = io::Error::from_raw_os_error;
        let io = |step, path: &str, source| Fault::io(step, Path::new(path), source);
        for (fault, expected, unexpected) in [
            // A share that cannot sync is not taken for a broken disk, nor is a lack of file descriptors.
            (io("sync folder", "/share", system(22)), "next: df -T /share; use a local disk", "dmesg"),
            (io("write file", "/d/MARK.tmp", system(24)), "next: raise the limit of open files", "disk"),
            // A path that leads through a file is looked at where it breaks.
            (io("create folder", "/d/file/sm", system(20)), "next: ls -ld /d/file;", "dmesg"),
            (Fault::Diverged { index: 7, ours: [0xab; 32], theirs: [1; 32] }, "index 7: ours abababab", "\n"),
        ] {
            let text = fault.to_string();
            assert!(text.contains(expected) && !text.contains(unexpected), "{text}");
        }
    }
}
