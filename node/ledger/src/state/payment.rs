//! Payments, and the holds and refunds that belong to them.

use super::{CaseNo, HoldNo, PaymentNo, PersonNo, RefundNo, RelationNo, Use};
use crate::codec;
use crate::command::{Caller, Insurance, Invoice, Premium};
use crate::decision::{Refusal, Skipped};
use crate::id::{Area, FileNumber, Institution, MedType, Reference, RequestId};
use crate::money::Fen;
use crate::stamp::{Day, Stamp};
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;
use thin_vec::ThinVec;

/// A payment of a personal share or a premium.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentRecord {
    /// The person who was treated or insured.
    pub beneficiary: PersonNo,
    /// The beneficiary's insurance at that time (`insutype`).
    pub insurance: Insurance,
    /// The beneficiary's area of insurance at that time. It determines the scope of each leg.
    pub home: Area,
    /// The institution, or the premium.
    pub payee: Payee,
    /// The payee's area.
    pub area: Area,
    /// Ledger time of the payment.
    pub at: Stamp,
    /// The moment at which the money and the areas' openings were checked. For a confirmed hold, this is the
    /// time of the authorisation.
    pub authorised: Stamp,
    /// The purpose of the money.
    pub usage: Use,
    /// The personal share.
    pub amount: Fen,
    /// The part from the own account.
    pub own: OwnPart,
    /// The donors' parts, in the order of deduction.
    #[serde(deserialize_with = "codec::list")]
    pub legs: SmallVec<Leg, 1>,
    /// The part that was paid in cash.
    pub cash: Fen,
    /// The cash that was refunded.
    pub cash_refunded: Fen,
    /// True if the own account paid before the donors. Refunds go in the opposite order.
    pub own_first: bool,
    /// True if a refund of this payment was ever undone. Then parts may have been refunded out of order.
    pub reinstated: bool,
    /// True if the request of this payment was ever reversed. Then its refunds cannot be undone any more.
    pub reversed: bool,
    /// The invoice, for the institution's own bookkeeping.
    pub invoice: Option<Box<Invoice>>,
    /// The beneficiary's payment before this one.
    pub previous: Option<PaymentNo>,
    /// Relations that were skipped while something was left to pay, from `level::SKIPPED_DONORS` on.
    #[serde(with = "codec::later")]
    pub skipped: Option<Box<[Skipped]>>,
    /// The reason for which the own account was skipped.
    #[serde(with = "codec::later")]
    pub own_skipped: Option<Refusal>,
    /// The cancellations that a platform decides, from `level::CANCELLATIONS` on.
    #[serde(with = "codec::later")]
    pub cancellations: Option<Box<Cancellations>>,
    /// Its last refund or undoing, from `level::REFUND_HISTORY` on. Each one names the one before it.
    #[serde(with = "codec::later")]
    pub last_refund: Option<RefundNo>,
}

/// The cancellations of a payment (rule `reversal-cancellation`).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cancellations {
    /// The refund that they have made. It is undone when none of them is in force.
    pub refund: Option<RefundNo>,
    /// The cancellations, the oldest first.
    #[serde(deserialize_with = "codec::list")]
    pub all: ThinVec<Cancellation>,
}

/// A cancellation. The gateway may send it to the platform several times, and each attempt is a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cancellation {
    /// The institution's own name for it.
    pub reference: Reference,
    /// The platform's id of it.
    pub number: Option<Reference>,
    /// The day on which the platform counts it.
    pub booked_on: Option<Day>,
    /// The number of its copies that have no answer.
    pub unanswered: u16,
    /// The number of its copies that the platform may have carried out: those that were sent, less failures
    /// and reversals.
    pub possible: u16,
    /// True if the platform has cancelled the settlement, and no reversal has begun.
    pub confirmed: bool,
    /// True if the platform has reversed it at least once.
    pub reversed: bool,
}

impl Cancellation {
    /// True if the platform has cancelled the settlement, or may have.
    pub fn is_in_force(&self) -> bool {
        self.confirmed || self.unanswered > 0
    }
}

/// The payments and holds of an institution with one reference or one bill.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct InvoiceRecord {
    /// The payment or hold that claimed the bill with this number last. A payment claims it again when its
    /// refund is undone.
    pub billed: Option<Spent>,
    /// The last payments with this reference, the oldest first, and the requests that paid.
    #[serde(deserialize_with = "codec::list")]
    pub payments: ThinVec<(PaymentNo, RequestId)>,
}

/// The payment or hold that has claimed a bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Spent {
    /// The bill was paid.
    Paid(PaymentNo),
    /// Money was held for it.
    Held(HoldNo),
}

/// The party that was paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Payee {
    /// An institution, for a kind of service.
    Institution(Institution, MedType),
    /// The beneficiary's area, for a premium of a year.
    Premium(Premium, u16),
}

/// The part of a payment from the own account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnPart {
    /// The area that kept the account.
    pub area: Area,
    /// The amount that was paid.
    pub amount: Fen,
    /// The amount that was refunded.
    pub refunded: Fen,
}

impl PaymentRecord {
    /// True if one of its cancellations is in force. Then none of its refunds is undone.
    pub fn is_cancelled(&self) -> bool {
        self.cancellations
            .as_ref()
            .is_some_and(|cancellations| cancellations.all.iter().any(Cancellation::is_in_force))
    }

    /// True if a cancellation is in force only because the platform has not answered. Its refund may have to
    /// be undone at any moment.
    pub fn awaits_platform(&self) -> bool {
        let mut all = self.cancellations.iter().flat_map(|cancellations| &cancellations.all);
        self.is_cancelled() && !self.reversed && !all.any(|cancellation| cancellation.confirmed)
    }

    /// The number of its bill.
    pub fn bill(&self) -> Option<Reference> {
        self.invoice.as_ref()?.bill
    }

    /// What the donors have paid, less refunds.
    pub fn standing_aid(&self) -> Fen {
        let sum = self.legs.iter().try_fold(Fen::ZERO, |sum, leg| sum.checked_add(leg.unrefunded()));
        sum.expect("no more than the personal share")
    }

    /// The cash that is not refunded yet.
    pub fn unrefunded_cash(&self) -> Fen {
        self.cash.checked_sub(self.cash_refunded).expect("no more given back than was paid")
    }

    /// The part of the personal share that is not refunded yet.
    pub fn unrefunded(&self) -> Fen {
        let mut unrefunded = self.amount;
        for refunded in
            self.legs.iter().map(|leg| leg.refunded).chain([self.cash_refunded, self.own.refunded])
        {
            unrefunded = unrefunded.checked_sub(refunded).expect("no part gives back more than was paid");
        }
        unrefunded
    }
}

/// A donor's part of a payment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leg {
    /// The relation whose quota paid.
    pub relation: RelationNo,
    /// The area that kept the donor's account.
    pub area: Area,
    /// The amount that was paid.
    pub amount: Fen,
    /// The amount that was refunded.
    pub refunded: Fen,
    /// The payment before this one with money of the same donor.
    pub previous: Option<PaymentNo>,
}

impl Leg {
    /// The part that is not refunded yet.
    pub fn unrefunded(&self) -> Fen {
        self.amount.checked_sub(self.refunded).expect("no more given back than was paid")
    }

    /// A part that is about to be paid.
    pub(crate) fn new(relation: RelationNo, area: Area, amount: Fen) -> Leg {
        Leg { relation, area, amount, refunded: Fen::ZERO, previous: None }
    }
}

/// Authorised spending, with the parts as they would be paid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldRecord {
    /// The person who is treated.
    pub beneficiary: PersonNo,
    /// The institution.
    pub institution: Institution,
    /// The kind of service.
    pub med_type: MedType,
    /// The institution's area.
    pub area: Area,
    /// The purpose of the money.
    pub usage: Use,
    /// The moment of the authorisation.
    pub at: Stamp,
    /// From this moment on, the hold cannot be confirmed and its money returns.
    pub expires: Stamp,
    /// The personal share.
    pub amount: Fen,
    /// The part that is held in the own account.
    pub own: Fen,
    /// The parts that are held in quotas, in the order of deduction.
    pub legs: Vec<HeldLeg>,
    /// The part to be paid in cash.
    pub cash: Fen,
    /// True if the own account pays before the donors.
    pub own_first: bool,
    /// The state of the hold.
    pub state: HoldState,
    /// The invoice, for the institution's own bookkeeping.
    pub invoice: Option<Box<Invoice>>,
    /// Relations that were skipped while something was left to pay, from `level::SKIPPED_DONORS` on.
    #[serde(with = "codec::later")]
    pub skipped: Option<Box<[Skipped]>>,
    /// The reason for which the own account was skipped.
    #[serde(with = "codec::later")]
    pub own_skipped: Option<Refusal>,
}

impl HoldRecord {
    /// True if it can still be confirmed or voided. An expired hold cannot, even before a tick
    /// releases it (rule `time-expiry`).
    pub fn is_open(&self, now: Stamp) -> bool {
        self.state == HoldState::Held && now < self.expires
    }
}

/// A donor's part of a hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldLeg {
    /// The relation.
    pub relation: RelationNo,
    /// The amount that is held in its quota.
    pub amount: Fen,
}

/// The state of a hold.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HoldState {
    /// The money is held.
    Held,
    /// The hold became this payment.
    Confirmed(PaymentNo),
    /// The hold was voided, and the money returned.
    Voided,
    /// The hold expired, and the money returned.
    TimedOut,
}

/// A refund, or the undoing of one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefundRecord {
    /// The payment.
    pub payment: PaymentNo,
    /// Ledger time of the refund.
    pub at: Stamp,
    /// The amount of the personal share.
    pub amount: Fen,
    /// The part in cash.
    pub cash: Fen,
    /// The part to the own account. It belongs to no leg, so its `place` is 0 and has no meaning.
    pub own: Option<RefundPart>,
    /// The parts to donors. The one that was deducted last comes first.
    pub legs: Vec<RefundPart>,
    /// The refund that this one undoes. Then the money moves in the opposite direction.
    pub undoes: Option<RefundNo>,
    /// True if this refund was undone.
    pub undone: bool,
    /// Set if the payee's agency has made the refund.
    #[serde(with = "codec::later")]
    pub recovery: Option<Box<Recovery>>,
    /// The payment's refund or undoing before this one, if that was made from `level::REFUND_HISTORY` on.
    #[serde(with = "codec::later")]
    pub previous: Option<RefundNo>,
    /// Set if the refund was requested without an amount after a recovery, from `level::WITHDRAWALS` on. The
    /// payee then also gives up the recovered part.
    #[serde(with = "codec::later")]
    pub whole: Option<()>,
}

impl RefundRecord {
    /// The donors' parts together.
    pub fn aid(&self) -> Fen {
        let sum = self.legs.iter().try_fold(Fen::ZERO, |sum, part| sum.checked_add(part.amount));
        sum.expect("no more than the personal share")
    }

    /// The money of accounts: the donors' parts and the own one.
    pub fn amount_without_cash(&self) -> Fen {
        self.amount.checked_sub(self.cash).expect("cash is a part of the amount")
    }

    /// True for a refund that was not undone.
    pub fn stands(&self) -> bool {
        self.undoes.is_none() && !self.undone
    }
}

/// The grounds of a refund that the payee's agency has made (追回, rules `correction-recovery` and
/// `premium-refund`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovery {
    /// The area or the province.
    pub by: Caller,
    /// The case number.
    pub file: FileNumber,
    /// The case number of its withdrawal.
    #[serde(with = "codec::later")]
    pub withdrawn: Option<FileNumber>,
}

/// A part of a refund.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefundPart {
    /// The index of the leg in the payment.
    pub place: u16,
    /// The amount.
    pub amount: Fen,
    /// The destination of the money. For an undoing, this is where the money was taken.
    pub to: Destination,
}

/// The destination of refunded money (rules `refund-destination`, `refund-after-move` and
/// `refund-during-transfer`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Destination {
    /// The quota that had paid. This area keeps the donor's account.
    Quota(Area),
    /// The account. This area keeps it.
    Account(Area),
    /// The balance of a transfer. The area is known when the transfer ends.
    Transit(CaseNo),
}
