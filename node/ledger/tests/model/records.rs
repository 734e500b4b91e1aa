//! Records of the model. They refer to each other by id.

use ledger::command::{Expiry, Insurance, InsuranceStatus, Invoice};
use ledger::decision::Skipped;
use ledger::stamp::Day;
use ledger::state::{CaseState, OfferState, OwnPart, Payee, Recovery, Use};
use ledger::{
    Area, CaseId, Fen, Institution, MedType, PaymentId, Person, RefundId, Refusal, RelationId, Stamp,
};

#[derive(Clone, Copy)]
pub struct OfferRecord {
    pub relation: RelationId,
    pub amount: Fen,
    pub expiry: Expiry,
    pub made: Stamp,
    pub returns: Stamp,
    pub state: OfferState,
}

#[derive(Clone)]
pub struct HoldRecord {
    pub beneficiary: Person,
    pub institution: Institution,
    pub med_type: MedType,
    pub area: Area,
    pub usage: Use,
    pub at: Stamp,
    pub expires: Stamp,
    pub amount: Fen,
    pub own: Fen,
    pub legs: Vec<HeldLeg>,
    pub cash: Fen,
    pub own_first: bool,
    pub state: HoldState,
    pub invoice: Option<Box<Invoice>>,
    /// The donors who were skipped, from level 3 on.
    pub skipped: Vec<Skipped>,
    pub own_skipped: Option<Refusal>,
}

#[derive(Clone, Copy)]
pub struct HeldLeg {
    pub relation: RelationId,
    pub donor: Person,
    pub amount: Fen,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum HoldState {
    Held,
    Confirmed(PaymentId),
    Voided,
    TimedOut,
}

#[derive(Clone)]
pub struct PaymentRecord {
    pub beneficiary: Person,
    pub insurance: Insurance,
    pub home: Area,
    pub payee: Payee,
    pub area: Area,
    pub at: Stamp,
    pub authorised: Stamp,
    pub usage: Use,
    pub amount: Fen,
    pub own: OwnPart,
    pub legs: Vec<Leg>,
    pub cash: Fen,
    pub cash_refunded: Fen,
    pub own_first: bool,
    pub reinstated: bool,
    pub reversed: bool,
    pub invoice: Option<Box<Invoice>>,
    /// The donors who were skipped, from level 3 on.
    pub skipped: Vec<Skipped>,
    pub own_skipped: Option<Refusal>,
    pub cancellations: Vec<ledger::state::Cancellation>,
    /// The refund that its cancellations have made.
    pub cancelled_by: Option<RefundId>,
}

#[derive(Clone, Copy)]
pub struct Leg {
    pub relation: RelationId,
    pub donor: Person,
    pub area: Area,
    pub amount: Fen,
    pub refunded: Fen,
}

#[derive(Clone)]
pub struct RefundRecord {
    pub payment: PaymentId,
    pub at: Stamp,
    pub amount: Fen,
    pub cash: Fen,
    pub own: Option<RefundPart>,
    pub legs: Vec<RefundPart>,
    pub undoes: Option<RefundId>,
    /// True if it undoes a refund by the rules before level 3.
    pub anew: bool,
    pub undone: bool,
    pub recovery: Option<Recovery>,
}

#[derive(Clone, Copy)]
pub struct RefundPart {
    pub leg_index: u16,
    pub amount: Fen,
    pub to: Destination,
}

#[derive(Clone, Copy)]
pub enum Destination {
    Quota(Area),
    Account(Area),
    Transit(CaseId),
}

/// A transfer. Its balance is in a pocket.
#[derive(Clone)]
pub struct CaseRecord {
    pub person: Person,
    pub from: Area,
    pub to: Area,
    pub state: CaseState,
    pub applied: Stamp,
    pub accepted: Option<Stamp>,
    pub source_due: Option<Day>,
    pub due: Option<Day>,
    pub ended: Option<Stamp>,
    pub overdue: [bool; 2],
    pub waiting: Vec<(Area, Use, Fen)>,
    /// The status of the insurance, if only the account moves.
    pub kept_status: Option<InsuranceStatus>,
}

/// The debts that were posted at the end of a transfer.
#[derive(Clone)]
pub struct PortabilityRecord {
    pub case: CaseId,
    pub at: Stamp,
    pub to: Area,
    pub lines: Vec<(Area, Use, Fen)>,
}
