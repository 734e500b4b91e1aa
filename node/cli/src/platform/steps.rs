//! The steps that an engineer performs to run a case, as sentences and as script commands.

use spreadsheet::yuan;

/// A step of a case. Amounts are in fen. A step that creates no bill acts on the patient's last committed
/// bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Settle(i128),
    /// Settles a stay in hospital.
    Admit(i128),
    Premium(i128),
    SettleRollback(i128),
    Cancel,
    CancelRollback,
    CancelSilently,
    Refund(i128),
    Reverse,
    HoldCommit,
    Commit,
    Backdate,
    Wait,
    Timer,
    Night,
    OtherKey,
    RightKey,
}

impl Step {
    /// The share of its new bill.
    pub fn share(self) -> Option<i128> {
        match self {
            Step::Settle(fen) | Step::Admit(fen) | Step::Premium(fen) | Step::SettleRollback(fen) => {
                Some(fen)
            }
            _ => None,
        }
    }

    pub fn script(self) -> String {
        match self {
            Step::Settle(fen) => format!("settle {}", yuan::text(fen)),
            Step::Admit(fen) => format!("admit {}", yuan::text(fen)),
            Step::Premium(fen) => format!("premium {}", yuan::text(fen)),
            Step::SettleRollback(fen) => format!("settle-rollback {}", yuan::text(fen)),
            Step::Cancel => "cancel".into(),
            Step::CancelRollback => "cancel-rollback".into(),
            Step::CancelSilently => "cancel-silently".into(),
            Step::Refund(fen) => format!("refund {}", yuan::text(fen)),
            Step::Reverse => "reverse".into(),
            Step::HoldCommit => "hold-commit".into(),
            Step::Commit => "commit".into(),
            Step::Backdate => "backdate".into(),
            Step::Wait => "wait".into(),
            Step::Timer => "timer".into(),
            Step::Night => "night".into(),
            Step::OtherKey => "other-key".into(),
            Step::RightKey => "right-key".into(),
        }
    }

    pub fn sentence(self) -> String {
        match self {
            Step::Settle(fen) => tr!("Settle a bill of {}.", yuan::text(fen)),
            Step::Admit(fen) => tr!("Settle a stay in hospital (med_type 21) of {}.", yuan::text(fen)),
            Step::Premium(fen) => tr!("Collect a resident's premium of {}.", yuan::text(fen)),
            Step::SettleRollback(fen) => tr!("Settle a bill of {}, but roll back.", yuan::text(fen)),
            Step::Cancel => tr!("Cancel the bill."),
            Step::CancelRollback => tr!("Cancel the committed bill, but roll back."),
            Step::CancelSilently => {
                tr!("Cancel it in your settlements alone, without a call or a change of its row.")
            }
            Step::Refund(fen) => tr!("Refund {}.", yuan::text(fen)),
            Step::Reverse => tr!("Reverse that."),
            Step::HoldCommit => tr!("Keep the next transaction open."),
            Step::Commit => tr!("Commit it."),
            Step::Backdate => tr!("Set changed in its row two days back."),
            Step::Wait => tr!("Wait for \"go on\"."),
            Step::Timer => tr!("After ten seconds, run the timer."),
            Step::Night => tr!("Run the night's comparison for today."),
            Step::OtherKey => tr!("Give your platform other.key."),
            Step::RightKey => tr!("Give it person.key."),
        }
    }
}
