//! The cases of the check. Each has its own patient, who chooses what happens.

use gateway::{IdentityDocument, OddNumbers, PersonKey};

/// The pseudonymisation key of the test ledger.
pub const KEY: &str = "for-the-check-of-a-platform-and-no-real-person";
/// The share of every bill, in fen.
pub const SHARE: i128 = 30_000;
const IDENTITY_CARD: &str = "01";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Case {
    /// The next case's restore loses this bill, too, and its patient does not come back.
    LostBill,
    /// It is early, because a platform then sends its recent bills again, which could mend the mistakes of other cases.
    Restore,
    Pay,
    SmallQuota,
    Cancel,
    Reversal,
    Refusal,
    LostAnswer,
    LateRequest,
    LostCancellation,
    LostReversal,
    Recovery,
    Premium,
    CutLine,
    NoDonors,
    SilentNode,
    /// It is last, because the ledger's clock stays in the next month.
    ClosedMonth,
}

/// The direction of a revision.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    Ask,
    Cancel,
}

impl Case {
    pub const ALL: [Case; 17] = {
        use Case::*;
        [
            LostBill,
            Restore,
            Pay,
            SmallQuota,
            Cancel,
            Reversal,
            Refusal,
            LostAnswer,
            LateRequest,
            LostCancellation,
            LostReversal,
            Recovery,
            Premium,
            CutLine,
            NoDonors,
            SilentNode,
            ClosedMonth,
        ]
    };

    pub fn name(self) -> &'static str {
        match self {
            Case::LostBill => "lost-bill",
            Case::Restore => "restore",
            Case::Pay => "pay",
            Case::SmallQuota => "small-quota",
            Case::Cancel => "cancel",
            Case::Reversal => "reversal",
            Case::Refusal => "refusal",
            Case::LostAnswer => "lost-answer",
            Case::LateRequest => "late-request",
            Case::LostCancellation => "lost-cancellation",
            Case::LostReversal => "lost-reversal",
            Case::Recovery => "recovery",
            Case::Premium => "premium",
            Case::CutLine => "cut-line",
            Case::NoDonors => "no-donors",
            Case::SilentNode => "silent-node",
            Case::ClosedMonth => "closed-month",
        }
    }

    /// The patient's identity number. Its check digit is right, but no district has its code.
    pub fn certno(self) -> String {
        let digits = format!("41999819500101{:03}", self as u8 + 1);
        let mut numbers = "0123456789X".chars().map(|check| format!("{digits}{check}"));
        let is_valid =
            |number: &String| IdentityDocument::parse(IDENTITY_CARD, number, OddNumbers::Refuse).is_ok();
        numbers.find(is_valid).expect("one check digit fits")
    }

    /// The patient's id in the ledger.
    pub fn patient(self) -> String {
        PersonKey::new(KEY).person(IDENTITY_CARD, &self.certno())
    }

    /// The id of the patient's donor.
    pub fn donor(self) -> String {
        PersonKey::new(KEY).person(IDENTITY_CARD, self.name())
    }

    /// The quota that the donor has given, in fen. None for a patient without a donor.
    pub fn quota(self) -> Option<i128> {
        match self {
            Case::NoDonors | Case::SilentNode => None,
            Case::SmallQuota => Some(25_000),
            Case::LostAnswer => Some(SHARE),
            Case::Restore => Some(40_000),
            _ => Some(100_000),
        }
    }

    /// What the engineer does.
    pub fn steps(self) -> String {
        match self {
            Case::Restore => tr!("Settle 300.00. Wait for \"go on\", and settle a second bill of 300.00."),
            Case::LostBill
            | Case::Pay
            | Case::SmallQuota
            | Case::Refusal
            | Case::LateRequest
            | Case::CutLine
            | Case::NoDonors
            | Case::SilentNode => tr!("Settle 300.00."),
            Case::Cancel | Case::LostCancellation => tr!("Settle 300.00, and cancel the bill."),
            Case::Reversal | Case::LostReversal | Case::Recovery => {
                tr!("Settle 300.00, cancel the bill, and reverse the cancellation.")
            }
            Case::LostAnswer => tr!("Settle 300.00, reverse that, and at once settle a new bill of 300.00."),
            Case::Premium => tr!("Collect a resident's premium of 300.00, for this year or the next."),
            Case::ClosedMonth => tr!("Play it last. Settle 300.00. Wait for \"go on\", and cancel the bill."),
        }
    }

    /// The revisions that the ledger must have seen, among others.
    pub fn revisions(self) -> &'static [Step] {
        match self {
            Case::CutLine | Case::NoDonors | Case::SilentNode => &[],
            Case::Pay | Case::SmallQuota | Case::Premium | Case::Refusal | Case::LateRequest => &[Step::Ask],
            Case::LostBill | Case::Restore | Case::LostAnswer => &[Step::Ask, Step::Ask],
            Case::Cancel | Case::LostCancellation | Case::ClosedMonth => &[Step::Ask, Step::Cancel],
            Case::Reversal | Case::LostReversal | Case::Recovery => &[Step::Ask, Step::Cancel, Step::Ask],
        }
    }

    /// The aid of each bill that stands at the end, in fen and in ascending order.
    pub fn outcome(self) -> &'static [i128] {
        match self {
            Case::Cancel | Case::LostCancellation | Case::LostReversal | Case::ClosedMonth => &[],
            Case::Refusal | Case::LateRequest | Case::CutLine | Case::NoDonors | Case::SilentNode => &[0],
            Case::LostBill
            | Case::Pay
            | Case::Reversal
            | Case::LostAnswer
            | Case::Recovery
            | Case::Premium => &[SHARE],
            Case::SmallQuota => &[20_000],
            Case::Restore => &[10_000, SHARE],
        }
    }

    /// What to change if the outcome is another.
    pub fn advice(self) -> String {
        match self {
            Case::Restore => {
                tr!(
                    "At a new restored_at, mark the recent rows as unsent, and send a patient's rows before new aid."
                )
            }
            Case::LostBill => tr!(
                "At a new restored_at, mark the recent rows of all patients, and let the timer send them."
            ),
            Case::Pay => tr!("Send the share, and take the aid of the event bill_revised."),
            Case::SmallQuota => tr!("A settlement is not exact: relatives pay what they can."),
            Case::Cancel | Case::ClosedMonth => {
                tr!("A cancellation is a revision with the amount 0, in any month.")
            }
            Case::Reversal => tr!("To reverse a cancellation, send exactly the earlier aid."),
            Case::Refusal | Case::LateRequest | Case::CutLine | Case::NoDonors | Case::SilentNode => {
                tr!("Settle the bill in cash if its revision is refused or has no answer.")
            }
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
            Case::Premium => tr!("Send a premium as the agency of the area, with its kind and its year."),
        }
    }
}
