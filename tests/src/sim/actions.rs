//! The faults that the injector can cause.

use clap::ValueEnum;

/// A fault that the injector can cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
#[value(rename_all = "PascalCase")]
pub enum FaultAction {
    /// Kill a node's process (SIGKILL).
    Kill,
    /// Kill the leader's process (SIGKILL).
    KillLeader,
    /// Cut the power of a node.
    PowerCut,
    /// Cut the power of all nodes at once.
    PowerCutAll,
    /// Separate some nodes from the others.
    Split,
    /// Separate some nodes from the others in one direction only.
    OneWay,
    /// Separate the leader from the others.
    Isolate,
    /// Restore all links.
    Mend,
    /// Keep a node away until the others have purged the log that it needs.
    Absence,
    /// Delete the checkpoint of a stopped node.
    LoseCheckpoint,
    /// Flip a bit in a file of a stopped node.
    Flip,
    /// Cut the power of all nodes, tear the last write of some logs, and damage each log at another entry.
    DamageLogs,
    /// Delete a voter's disk.
    LoseDisk,
    /// Replace a voter's disk by an older copy.
    PutBack,
    /// Fill a disk for a while.
    Fill,
    /// Let a clock jump, mostly the leader's.
    Jump,
    /// Let a clock drift for a while, mostly the leader's.
    Drift,
    /// Add a learner.
    Add,
    /// Promote a learner.
    Promote,
    /// Demote a voter.
    Demote,
    /// Remove a learner, first of all a lost one.
    Remove,
    /// Have the leader hand over.
    HandOver,
}

/// Actions that change the membership or the leader.
pub const MEMBERSHIP_CHANGES: [FaultAction; 5] =
    [FaultAction::Add, FaultAction::Promote, FaultAction::Demote, FaultAction::Remove, FaultAction::HandOver];
