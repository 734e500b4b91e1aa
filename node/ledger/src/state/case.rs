//! Transfers of an insurance to another province (转移接续).

use super::{CaseNo, PersonNo, PersonRecord, State, Suspensions, Use};
use crate::codec;
use crate::command::InsuranceStatus;
use crate::decision::CaseStep;
use crate::id::Area;
use crate::level;
use crate::money::Fen;
use crate::stamp::{Day, Stamp};
use alloc::borrow::Cow;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// A transfer to another province. The balance is here while the state is `Sent`, and in the
/// account otherwise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseRecord {
    /// The person.
    pub person: PersonNo,
    /// The old area.
    pub from: Area,
    /// The new area.
    pub to: Area,
    /// The progress of the transfer.
    pub state: CaseState,
    /// The balance that was sent and not received yet.
    pub balance: Fen,
    /// The moment of the application.
    pub applied: Stamp,
    /// The moment at which the new agency accepted it.
    pub accepted: Option<Stamp>,
    /// The deadline for the old agency to send the balance.
    pub source_due: Option<Day>,
    /// The deadline for the whole transfer.
    pub due: Option<Day>,
    /// The moment at which it ended.
    pub ended: Option<Stamp>,
    /// True for steps that missed their deadline: sending, then completing.
    pub overdue: [bool; 2],
    /// Refunds that arrived after the balance was sent, by the area and the use of their legs.
    /// These areas will owe the money to the area that gets the balance (rule `refund-during-transfer`).
    pub waiting: Vec<(Area, Use, Fen)>,
    /// Set if only an account moves, to the area that insures its owner already. The insurance keeps this
    /// status (rule `transfer-left-account`).
    #[serde(with = "codec::later")]
    pub kept_status: Option<InsuranceStatus>,
}

impl CaseRecord {
    /// The steps that are still pending and not yet reported as overdue, in order. Each comes with the moment
    /// from which it is overdue.
    pub(crate) fn pending_deadlines(&self) -> impl DoubleEndedIterator<Item = (Stamp, CaseStep)> {
        let deadline = |step: CaseStep, is_pending: bool, last_day: Option<Day>| {
            if !is_pending || self.overdue[step.index()] {
                return None;
            }
            Some((last_day?.next().start(), step))
        };
        let awaits_sending = self.state == CaseState::Accepted;
        let awaits_completion =
            matches!(self.state, CaseState::Accepted | CaseState::Sent | CaseState::Received);
        let sending = deadline(CaseStep::Send, awaits_sending, self.source_due);
        let completion = deadline(CaseStep::Complete, awaits_completion, self.due);
        sending.into_iter().chain(completion)
    }
}

impl State {
    /// True if a person's open transfer moves only an account, and leaves the insurance usable (rule
    /// `transfer-left-account`).
    pub(crate) fn transfers_only_account(&self, record: &PersonRecord) -> bool {
        record.transfer.is_some_and(|case| self.cases[case].kept_status.is_some())
            && self.rule_level() >= level::ACCOUNT_TRANSFER_KEEPS_AID
    }

    /// A person's record as the checks of a patient or a beneficiary see it: without an account-only transfer
    /// or an account stop, which do not prevent receiving aid.
    pub(crate) fn as_beneficiary<'a>(&self, record: &'a PersonRecord) -> Cow<'a, PersonRecord> {
        let mut seen = Cow::Borrowed(record);
        if self.transfers_only_account(record) {
            seen.to_mut().transfer = None;
        }
        if record.is_suspended() {
            seen.to_mut().set_suspensions(Suspensions { account: None, ..self.suspensions(record) });
        }
        seen
    }
}

/// The progress of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum CaseState {
    /// The transfer was applied for, and the relations ended.
    Applied = 1,
    /// The new agency accepted the transfer.
    Accepted = 2,
    /// The old agency sent the balance.
    Sent = 3,
    /// The new agency received the balance.
    Received = 4,
    /// The account is open in the new area.
    Completed = 5,
    /// The transfer was abandoned before the balance was sent.
    Abandoned = 6,
    /// The transfer failed, and the balance returned.
    Failed = 7,
}

impl CaseState {
    /// True until the transfer has ended.
    pub fn is_open(self) -> bool {
        matches!(self, CaseState::Applied | CaseState::Accepted | CaseState::Sent | CaseState::Received)
    }
}

/// The debts that were posted when a transfer ended, for refunds that had moved with its balance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortabilityRecord {
    /// The transfer.
    pub case: CaseNo,
    /// The moment when it ended.
    pub at: Stamp,
    /// The area that has the balance now, and is owed.
    pub to: Area,
    /// The areas that owe, with the use and the amount.
    pub lines: Vec<(Area, Use, Fen)>,
}
