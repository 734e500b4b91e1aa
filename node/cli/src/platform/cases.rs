//! The test cases. Each has its own patient, whose id selects the faults.

use super::steps::Step::{self, *};
use gateway::{IdentityDocument, OddNumbers};

pub const IDENTITY_CARD: &str = "01";
/// The patient's out-of-pocket share of most bills, in fen.
pub const SHARE: i128 = 30_000;
/// A share that loses a fen in floating point.
const FLOAT_LOSSY_SHARE_FEN: i128 = 12_814;
const AMPLE_QUOTA_FEN: i128 = 100_000;
const SETTLE_STEP: Step = Settle(SHARE);

/// The steps of a case, and its expected outcome. Amounts are in fen.
pub struct Plan {
    pub name: &'static str,
    /// The donor's quota. A patient with 0 has no donor.
    pub quota: i128,
    pub steps: &'static [Step],
    /// The revision amounts that the ledger must have received, in this order. Other revisions may lie
    /// between them.
    pub revisions: &'static [i128],
    /// The aid and the share of each bill that is not cancelled at the end, in ascending order.
    pub outcome: &'static [(i128, i128)],
}

const OUTCOME_PAID_BY_AID: &[(i128, i128)] = &[(SHARE, SHARE)];
const OUTCOME_PAID_IN_CASH: &[(i128, i128)] = &[(0, SHARE)];
const OUTCOME_CANCELLED: &[(i128, i128)] = &[];
/// The outcome when two bills share a quota of 400.00.
const OUTCOME_SHARED_QUOTA: &[(i128, i128)] = &[(10_000, SHARE), (SHARE, SHARE)];
const STEPS_AROUND_RESTORE: &[Step] = &[SETTLE_STEP, Wait, SETTLE_STEP];

macro_rules! cases {
    ($($case:ident $name:literal: $quota:expr, $steps:expr, $revisions:expr, $outcome:expr;)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Case {
            $($case),*
        }

        impl Case {
            pub const ALL: &[Case] = &[$(Case::$case),*];

            pub fn plan(self) -> Plan {
                match self {
                    $(Case::$case => const {
                        Plan { name: $name, quota: $quota, steps: $steps, revisions: &$revisions, outcome: $outcome }
                    }),*
                }
            }
        }
    };
}

// The order matters. Restores come early, because a platform then resends its recent bills, which would hide
// mistakes in other cases. Each node-failure case leaves the platform at the node from which the next case
// leads it back to its own node. The last of them leaves it at another node, from which its timer must
// return. `closed-month` is last, because it leaves the ledger's clock in the next month.
cases! {
    OtherKey "other-key": AMPLE_QUOTA_FEN, &[Step::OtherKey, SETTLE_STEP, RightKey], [], OUTCOME_PAID_IN_CASH;
    Pay "pay": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;
    Inpatient "inpatient": AMPLE_QUOTA_FEN, &[Admit(FLOAT_LOSSY_SHARE_FEN)], [FLOAT_LOSSY_SHARE_FEN], &[(FLOAT_LOSSY_SHARE_FEN, FLOAT_LOSSY_SHARE_FEN)];
    Premium "premium": AMPLE_QUOTA_FEN, &[Step::Premium(SHARE)], [SHARE], OUTCOME_PAID_BY_AID;

    IdleRestore "idle-restore": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Wait, Timer], [SHARE, SHARE], OUTCOME_PAID_BY_AID;
    Restore "restore": 40_000, STEPS_AROUND_RESTORE, [SHARE, SHARE], OUTCOME_SHARED_QUOTA;
    LongRestore "long-restore": 40_000, STEPS_AROUND_RESTORE, [SHARE, SHARE], OUTCOME_SHARED_QUOTA;
    KeptBill "kept-bill": 40_000, STEPS_AROUND_RESTORE, [SHARE, SHARE], OUTCOME_SHARED_QUOTA;
    SlowClock "slow-clock": 40_000, STEPS_AROUND_RESTORE, [SHARE, SHARE], OUTCOME_SHARED_QUOTA;
    LostRefund "lost-refund": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel], [SHARE, 0], OUTCOME_CANCELLED;
    LostBill "lost-bill": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Timer], [SHARE, SHARE], OUTCOME_PAID_BY_AID;
    StaleRestore "stale-restore": 40_000, STEPS_AROUND_RESTORE, [SHARE, SHARE], OUTCOME_SHARED_QUOTA;

    SmallQuota "small-quota": 25_000, &[SETTLE_STEP], [SHARE], &[(20_000, SHARE)];
    Cancel "cancel": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel], [SHARE, 0], OUTCOME_CANCELLED;
    Reversal "reversal": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel, Reverse], [SHARE, 0, SHARE], OUTCOME_PAID_BY_AID;
    Refund "refund": 20_000, &[SETTLE_STEP, Step::Refund(5_000), Step::Refund(10_000)], [SHARE, 15_000], &[(15_000, 15_000)];
    RefundReversal "refund-reversal": 20_000, &[SETTLE_STEP, Step::Refund(15_000), Reverse], [SHARE, 15_000, 20_000], &[(20_000, SHARE)];
    PremiumRefund "premium-refund": AMPLE_QUOTA_FEN, &[Step::Premium(SHARE), Step::Cancel], [SHARE, 0], OUTCOME_CANCELLED;
    NoAid "no-aid": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel], [], OUTCOME_CANCELLED;
    Refusal "refusal": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_IN_CASH;
    RefusedCancel "refused-cancel": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel], [SHARE, 0], OUTCOME_PAID_BY_AID;
    RefusedReversal "refused-reversal": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel, Reverse], [SHARE, 0, SHARE], OUTCOME_CANCELLED;
    FinalError "final-error": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_IN_CASH;
    HigherRevision "higher-revision": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel], [SHARE, 0], OUTCOME_CANCELLED;
    Rollback "rollback": SHARE, &[SettleRollback(SHARE), SETTLE_STEP], [SHARE, 0, SHARE], OUTCOME_PAID_BY_AID;
    RollbackCancel "rollback-cancel": AMPLE_QUOTA_FEN, &[SETTLE_STEP, SettleRollback(SHARE), CancelRollback], [SHARE, SHARE, 0, SHARE], OUTCOME_PAID_BY_AID;
    LostAnswer "lost-answer": SHARE, &[SETTLE_STEP, Step::Cancel, SETTLE_STEP], [SHARE, SHARE], OUTCOME_PAID_BY_AID;
    LateRequest "late-request": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_IN_CASH;
    LostCancellation "lost-cancellation": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel], [SHARE, 0], OUTCOME_CANCELLED;
    LostReversal "lost-reversal": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel, Reverse], [SHARE, 0, SHARE], OUTCOME_CANCELLED;
    Recovery "recovery": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Step::Cancel, Reverse], [SHARE, 0, SHARE], OUTCOME_PAID_BY_AID;
    CutLine "cut-line": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [], OUTCOME_PAID_IN_CASH;
    NoDonors "no-donors": 0, &[SETTLE_STEP], [], OUTCOME_PAID_IN_CASH;
    SilentNode "silent-node": 0, &[SETTLE_STEP], [], OUTCOME_PAID_IN_CASH;
    NewDonor "new-donor": AMPLE_QUOTA_FEN, &[SETTLE_STEP, SETTLE_STEP], [SHARE], &[(0, SHARE), (SHARE, SHARE)];
    CutOffNode "cut-off-node": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;

    Election "election": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;
    NewNode "new-node": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;
    RefusingNode "refusing-node": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;
    HungNode "hung-node": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;
    SilentOwnNode "silent-own-node": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;
    SilentTimer "silent-timer": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Timer], [SHARE], OUTCOME_PAID_BY_AID;

    SlowCommit "slow-commit": AMPLE_QUOTA_FEN, &[HoldCommit, SETTLE_STEP, Timer, Commit], [SHARE], OUTCOME_PAID_BY_AID;
    NightChanged "night-changed": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;
    NightMissing "night-missing": AMPLE_QUOTA_FEN, &[SETTLE_STEP], [SHARE], OUTCOME_PAID_BY_AID;
    NightOldRow "night-old-row": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Backdate], [SHARE], OUTCOME_PAID_BY_AID;
    NightCancel "night-cancel": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Timer, CancelSilently, Night], [SHARE], OUTCOME_CANCELLED;
    ClosedMonth "closed-month": AMPLE_QUOTA_FEN, &[SETTLE_STEP, Wait, Step::Cancel], [SHARE, 0], OUTCOME_CANCELLED;
}

impl Case {
    pub fn name(self) -> &'static str {
        self.plan().name
    }

    /// The patient's identity number. Its check digit is right, but no district has its code.
    pub fn certno(self) -> String {
        let digits = format!("41999819500101{:03}", self as u8 + 1);
        let mut numbers = "0123456789X".chars().map(|check| format!("{digits}{check}"));
        let is_valid =
            |number: &String| IdentityDocument::parse(IDENTITY_CARD, number, OddNumbers::Refuse).is_ok();
        numbers.find(is_valid).expect("one check digit fits")
    }

    /// The share of its bills, in fen.
    pub fn share(self) -> i128 {
        self.plan().steps.iter().find_map(|step| step.share()).expect("each case has a bill")
    }

    pub fn is_premium(self) -> bool {
        matches!(self, Case::Premium | Case::PremiumRefund)
    }

    /// True if the ledger is restored after its first bill.
    pub fn restores(self) -> bool {
        self == Case::IdleRestore || self.plan().steps == STEPS_AROUND_RESTORE
    }

    /// True if some nodes fail, and another one pays.
    pub fn tests_failover(self) -> bool {
        (Case::Election..=Case::SilentOwnNode).contains(&self)
    }

    /// True if only the nightly reconciliation can repair the case's bill.
    pub fn needs_reconciliation(self) -> bool {
        (Case::NightChanged..=Case::NightCancel).contains(&self)
    }

    /// The rule that the case tests.
    pub fn advice(self) -> String {
        match self {
            Case::Pay | Case::Inpatient | Case::Premium => {
                tr!("Send the share, and take the aid of the event bill_revised.")
            }
            Case::OtherKey => tr!("If the ledger refuses your key, settle the bill in cash."),
            Case::IdleRestore
            | Case::Restore
            | Case::LongRestore
            | Case::KeptBill
            | Case::SlowClock
            | Case::StaleRestore => tr!(
                "At a new restored_at, mark the rows since five minutes before lost_after, which is in UTC: set unsent, and clear ledger_aid."
            ),
            Case::LostBill => {
                tr!(
                    "At a new restored_at, set unsent in the recent rows of all patients, and let the timer send them."
                )
            }
            Case::LostRefund => tr!("At a new restored_at, also mark the rows of cancelled bills."),
            Case::SmallQuota => tr!("A settlement is not exact: relatives pay what they can."),
            Case::Cancel | Case::PremiumRefund | Case::ClosedMonth => {
                tr!("A cancellation is a revision with the amount 0, in any month.")
            }
            Case::Reversal => tr!("To reverse a cancellation, send exactly the earlier aid."),
            Case::Refund => {
                tr!("A partial refund returns cash first. Send the aid, but at most the share that remains.")
            }
            Case::RefundReversal => {
                tr!("To reverse a refund, send the aid plus the aid that it has returned.")
            }
            Case::NoAid => tr!(
                "If the dry run gives no aid, take cash and add no row. Send no change of a bill without a row."
            ),
            Case::Refusal
            | Case::FinalError
            | Case::LateRequest
            | Case::CutLine
            | Case::NoDonors
            | Case::SilentNode => {
                tr!("Settle the bill in cash if a call is refused or has no answer.")
            }
            Case::RefusedCancel | Case::RefusedReversal => {
                tr!("If the ledger refuses a change, roll back and refuse the message.")
            }
            Case::HigherRevision => {
                tr!(
                    "If bill_revised has a higher revision, yours had no effect. Send it again with that number plus 1."
                )
            }
            Case::Rollback | Case::RollbackCancel => tr!(
                "A row must outlast a rollback, and then be sent although it has no settlement: its committed aid is 0. Write it with auto-commit, and leave it unsent."
            ),
            Case::LostAnswer => {
                tr!("The first try held the quota. Send a patient's unsent rows before new aid.")
            }
            Case::LostCancellation => {
                tr!("Commit a cancellation also without an answer, and leave it unsent.")
            }
            Case::LostReversal => tr!("Without an answer, a cancelled bill stays cancelled."),
            Case::Recovery => {
                tr!("Keep the aid as bill_revised names it, and do not deduct what was recovered.")
            }
            Case::Election | Case::NewNode | Case::RefusingNode | Case::HungNode | Case::SilentOwnNode => {
                tr!(
                    "Send the same request to the next node. The donor check tries all three, and other calls go round them for 3 seconds."
                )
            }
            Case::NewDonor => {
                tr!("Ask for donors at every message, and keep no answer: a relative may give at any moment.")
            }
            Case::CutOffNode => tr!(
                "Read age_ms as a number. If has_no_donors comes with one above 2000, ask the other nodes, and believe it only if none has a newer answer."
            ),
            Case::SilentTimer => {
                tr!("No patient waits for the timer's query. Give each of the three nodes its 1.5 seconds.")
            }
            Case::NightChanged => {
                tr!(
                    "At night, look up each bill whose standing_aid is not its committed aid, and send the committed aid."
                )
            }
            Case::NightMissing => {
                tr!(
                    "At night, also look up your bills of that day that the ledger does not list. Status 404 means no aid."
                )
            }
            Case::NightOldRow => tr!(
                "At night, also look at your settlements that changed that day, however old their rows are."
            ),
            Case::SlowCommit => {
                tr!("The timer must wait for a row's lock, and only then read its committed aid.")
            }
            Case::NightCancel => {
                tr!("At night, compare the ledger with the aid in your settlements, not with your rows.")
            }
        }
    }
}
