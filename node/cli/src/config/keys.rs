//! The table of all settings, with their names, formats and defaults. Flags, environment variables
//! and the settings file all use it.

/// The format of a setting's value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueKind {
    /// A path in the file system.
    Path,
    /// `host:port`.
    Address,
    /// A whole number.
    Count,
    /// A duration such as `250ms` or `10m`.
    Duration,
    /// A size such as `64MiB`.
    Size,
    /// A level of the log, or levels by module.
    LogFilter,
    /// One of several words.
    Choice(&'static [&'static str]),
}

impl ValueKind {
    /// The placeholder for the value in `--help`.
    pub fn placeholder(self) -> &'static str {
        match self {
            ValueKind::LogFilter => "TEXT",
            ValueKind::Path => "PATH",
            ValueKind::Address => "HOST:PORT",
            ValueKind::Count => "N",
            ValueKind::Duration => "TIME",
            ValueKind::Size => "SIZE",
            ValueKind::Choice(_) => "WORD",
        }
    }
}

/// A setting.
#[derive(Clone, Copy, Debug)]
pub struct Key {
    /// The name in the settings file. `raft.heartbeat` is `heartbeat` in the table `[raft]`.
    pub name: &'static str,
    /// The format of its value.
    pub kind: ValueKind,
    /// The default. None for settings that are required or may be empty.
    pub default: Option<&'static str>,
    pub help: &'static str,
}

impl Key {
    /// The flag without its dashes: `raft-heartbeat`.
    pub fn flag(&self) -> String {
        self.name.replace(['.', '_'], "-")
    }

    /// The environment variable: `GONGJI_RAFT_HEARTBEAT`.
    pub fn variable(&self) -> String {
        format!("GONGJI_{}", self.name.replace('.', "_").to_uppercase())
    }
}

/// Makes the table: the help of each setting, its name, its format and its default.
macro_rules! keys {
    ($($(#[doc = $help:literal])+ $name:literal: $kind:expr, $default:expr;)*) => {
        &[$(Key { name: $name, kind: $kind, default: $default, help: concat!($($help),+).trim_ascii_start() },)*]
    };
}

/// All settings, in the order of the help.
pub const KEYS: &[Key] = keys! {
    /// Node id: province code x 1000000 + incarnation; replaces the next two settings
    "node": ValueKind::Count, None;
    /// Province code, two digits (32 = Jiangsu)
    "province": ValueKind::Count, None;
    /// 1 for the first machine of a province; a rebuilt machine takes the next [default: 1]
    "incarnation": ValueKind::Count, None;
    /// Data directory; made by `gongji start --new`
    "data_dir": ValueKind::Path, None;
    /// Address for other nodes; port 0 takes a free port
    "listen.peer": ValueKind::Address, Some("0.0.0.0:7700");
    /// Address for clients; port 0 takes a free port
    "listen.api": ValueKind::Address, Some("0.0.0.0:7701");
    /// Address for browsers and monitoring; port 0 takes a free port
    "listen.console": ValueKind::Address, Some("127.0.0.1:7703");
    /// The same as listen.console, under the name that the gateway and the bridge have for it
    "monitor.listen": ValueKind::Address, None;
    /// Folder with the node's certificate and the authorities that it trusts; see `gongji cert`
    "certs": ValueKind::Path, Some("/etc/gongji/certs");
    /// Log index from which on every transaction must be signed by its sender; not needed if not set
    "seals.from": ValueKind::Count, None;
    /// Interval of the leader's heartbeats, and the time limit of each: longer than a round trip and a sync together
    "raft.heartbeat": ValueKind::Duration, Some("250ms");
    /// Election timeout: a voter stands for election after twice as long a silence; if not set, at least three heartbeats
    "raft.election": ValueKind::Duration, Some("750ms");
    /// Number of log entries after which a snapshot is taken
    "raft.snapshot_entries": ValueKind::Count, Some("100000");
    /// Log entries kept behind a snapshot, for nodes that lag a little
    "raft.keep_entries": ValueKind::Count, Some("20000");
    /// Recent log entries kept in memory
    "raft.log_cache": ValueKind::Size, Some("64MiB");
    /// Size of one log file
    "raft.log_chunk": ValueKind::Size, Some("64MiB");
    /// Memory for the index of the state on disk
    "state.store_cache": ValueKind::Size, Some("32MiB");
    /// Memory of the node, best from 2GiB; the records that are used least are read from disk [default: half of
    /// what the machine or the cgroup allows]
    "state.memory": ValueKind::Size, None;
    /// Number of transactions after which the state is written to disk; a restart applies later ones again
    "state.checkpoint_transactions": ValueKind::Count, Some("1000000");
    /// Size of the journal that is kept for feeds, receipts and exports; unlimited if not set
    "state.journal_keep": ValueKind::Size, None;
    /// Snapshots kept on disk, at least 2
    "state.snapshots_kept": ValueKind::Count, Some("2");
    /// Time in which the node reads all its files once, to find and repair damage
    "state.scrub": ValueKind::Duration, Some("7d");
    /// Log level: error, warn, info, debug, trace; or per module: info,node::raft=debug,openraft=info
    "log.level": ValueKind::LogFilter, Some("info");
    /// Format of the log lines on stderr
    "log.format": ValueKind::Choice(&["text", "json"]), Some("text");
};

/// Finds a setting by its name.
pub fn find(name: &str) -> Option<&'static Key> {
    KEYS.iter().find(|key| key.name == name)
}
