//! The events of a transaction that was done.

mod parts;
mod persons;

pub use parts::{CaseStep, LegPaid, LegRefunded, Original, ProvinceSpent, ReleaseCause, Skipped};

use super::refusal::Refusal;
use crate::codec;
use crate::command::{
    CreditKind, DebitReason, DeclineReason, InstitutionKind, Insurance, InsuranceStatus, Party, PayoutReason,
    Premium,
};
use crate::digest::Digest;
use crate::id::{
    ApplicationId, Area, CaseId, FileNumber, HoldId, Institution, OfferId, PaymentId, Person, Province,
    Reference, RefundId, RelationId, RequestId,
};
use crate::money::{Fen, Sum};
use crate::stamp::{Day, Month, Stamp};
use alloc::boxed::Box;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

/// The donors' parts of a payment or a refund. Most have one, which is stored inline without an allocation.
pub type Legs<T> = SmallVec<T, 1>;

/// One thing that happened. Fields have a comment only where their names do not say enough.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs)]
pub enum Event {
    /// The ledger began.
    LedgerBegun { cluster: [u8; 16] },
    /// A province joined or changed its scope.
    ProvinceRegistered { province: Province },
    /// An area joined.
    AreaRegistered { area: Area },
    /// An opening of an area was set.
    AreaOpeningSet {
        area: Area,
        from: Stamp,
        /// None if it has no end.
        until: Option<Stamp>,
    },
    /// A policy was set.
    PolicySet { effective: Stamp },
    /// An institution was designated or changed.
    InstitutionRegistered { institution: Institution, kind: InstitutionKind, wallet_open: bool },
    /// A person was enrolled.
    PersonEnrolled { person: Person, insurance: Insurance, area: Area },
    /// Money was credited to a personal account.
    AccountCredited {
        person: Person,
        amount: Fen,
        /// The balance afterwards.
        available: Fen,
    },
    /// A wallet was activated.
    WalletActivated { person: Person },
    /// A relation was proposed.
    RelationProposed { relation: RelationId, donor: Person, beneficiary: Person },
    /// A relation began.
    RelationAccepted {
        relation: RelationId,
        /// The number of relations accepted so far, this one included. It is the default order of deduction.
        sequence: u64,
    },
    /// A proposal was declined or withdrawn.
    RelationDeclined { relation: RelationId },
    /// A proposal expired without an answer.
    ProposalLapsed { relation: RelationId },
    /// A quota was set or raised.
    QuotaSet {
        relation: RelationId,
        /// The amount that was added.
        amount: Fen,
        /// The part of the quota that can be spent now.
        unused: Fen,
        /// The donor's balance that is not frozen.
        available: Fen,
        /// The quota is unusable from this moment on.
        expires: Option<Stamp>,
    },
    /// A quota was offered, and waits for the beneficiary.
    OfferMade {
        offer: OfferId,
        relation: RelationId,
        amount: Fen,
        /// The money returns to the donor at this moment if nobody accepts the offer.
        returns: Stamp,
        /// The donor's balance that is not frozen.
        available: Fen,
    },
    /// An offer was accepted and became quota.
    OfferAccepted {
        offer: OfferId,
        relation: RelationId,
        amount: Fen,
        /// The part of the quota that can be spent now.
        unused: Fen,
        /// The quota is unusable from this moment on.
        expires: Option<Stamp>,
    },
    /// An offer was declined or withdrawn. Its money returned to the donor.
    OfferDeclined { offer: OfferId, relation: RelationId, amount: Fen },
    /// An offer expired without an answer. Its money returned to the donor.
    OfferReturned { offer: OfferId, relation: RelationId, amount: Fen },
    /// A quota expired.
    QuotaExpired {
        relation: RelationId,
        /// The amount that returned to the donor.
        returned: Fen,
    },
    /// A quota was reduced.
    QuotaReduced {
        relation: RelationId,
        amount: Fen,
        /// The part of the quota that can be spent now.
        unused: Fen,
        /// The donor's balance that is not frozen.
        available: Fen,
    },
    /// The order of donors was set.
    PrioritySet { beneficiary: Person },
    /// Money is held for a personal share.
    SpendAuthorised {
        hold: HoldId,
        /// The part from the beneficiary's own account.
        own: Fen,
        /// The donors' parts, in the order of deduction.
        #[serde(deserialize_with = "codec::list")]
        legs: Legs<LegPaid>,
        /// The part that is left for cash.
        cash: Fen,
        /// The relations that were skipped, as in [`Event::Settled`].
        skipped: Vec<Skipped>,
        /// The money returns at this moment if nobody confirms the hold.
        expires: Stamp,
        /// The reason for which the own account was skipped.
        #[serde(with = "codec::later")]
        own_skipped: Option<Refusal>,
    },
    /// Held money returned: the hold was voided or timed out, or a part was not confirmed.
    HoldReleased {
        hold: HoldId,
        /// The part of the personal share that was released.
        amount: Fen,
        /// The part that returned to the beneficiary's own account.
        own: Fen,
        /// The parts that returned to donors, in the order of deduction.
        #[serde(deserialize_with = "codec::list")]
        legs: Legs<LegRefunded>,
    },
    /// A personal share or a premium was paid.
    Settled {
        payment: PaymentId,
        /// The hold that this payment confirms.
        hold: Option<HoldId>,
        /// The premium and its year, if this pays one.
        premium: Option<(Premium, u16)>,
        /// The part from the beneficiary's own account (`acct_pay`).
        own: Fen,
        /// The donors' parts, in the order of deduction. Their sum is `acct_mulaid_pay`.
        #[serde(deserialize_with = "codec::list")]
        legs: Legs<LegPaid>,
        /// The part that is left for cash.
        cash: Fen,
        /// Relations with money that were skipped while something was left to pay. Either
        /// an area was not open, or the donor may not pay now (rules `payment-across-provinces` and
        /// `payment-skipped-donors`).
        skipped: Vec<Skipped>,
        /// The reason for which the own account was skipped while something was left to pay (rule
        /// `outside-spending`).
        #[serde(with = "codec::later")]
        own_skipped: Option<Refusal>,
    },
    /// A payment was refunded, in part or in full.
    Refunded {
        refund: RefundId,
        payment: PaymentId,
        /// The part of the personal share that was refunded.
        amount: Fen,
        cash: Fen,
        /// The donors' parts. The one that was deducted last comes first.
        #[serde(deserialize_with = "codec::list")]
        legs: Legs<LegRefunded>,
        /// The part that returned to the beneficiary's own account.
        own: Fen,
        /// True if the payment is more than a year old (rule `refund-deadline`).
        late: bool,
    },
    /// A refund was undone: the money was taken again from where it had gone.
    RefundUndone {
        /// The id of the undoing itself.
        refund: RefundId,
        /// The refund that was undone.
        undoes: RefundId,
        payment: PaymentId,
        /// The part of the personal share that was taken again.
        amount: Fen,
        cash: Fen,
        #[serde(deserialize_with = "codec::list")]
        legs: Legs<LegRefunded>,
        /// The part from the beneficiary's own account.
        own: Fen,
    },
    /// An earlier request was reversed. The events before this one say how.
    Reversed { original: RequestId, found: Original },
    /// A relation ended.
    RelationReleased {
        relation: RelationId,
        /// The amount that returned to the donor at once, including open offers.
        returned: Fen,
        cause: ReleaseCause,
        /// Additional money that the donor's book must keep frozen, from `level::RELEASE_NAMES_RETAINED` on.
        #[serde(with = "codec::later")]
        retained: Option<Box<Retained>>,
    },
    /// Some relations of a person are still to be released by ticks. None of them can be used any more.
    ReleasesUnderWay { person: Person },
    /// The insurance status was set.
    InsuranceStatusSet { person: Person, status: InsuranceStatus },
    /// A person was marked as retired or as working.
    RetiredSet { person: Person, retired: bool },
    /// An insurance ended.
    InsuranceTerminated { person: Person },
    /// A person died.
    DeathRegistered { person: Person },
    /// Money was paid out to a bank account.
    PaidOut { person: Person, reason: PayoutReason, amount: Fen },
    /// An insurance moved within its province.
    PersonMoved { person: Person, from: Area, to: Area },
    /// A transfer to another province was applied for.
    TransferApplied { case: CaseId, person: Person, from: Area, to: Area },
    /// The new agency accepted a transfer.
    TransferAccepted {
        case: CaseId,
        /// The last day on which the old agency should send the balance.
        source_due: Day,
        /// The last day on which the transfer should be completed.
        due: Day,
    },
    /// The old agency sent the balance.
    TransferSent { case: CaseId, amount: Fen },
    /// The new agency received the balance.
    TransferReceived { case: CaseId, amount: Fen },
    /// A transfer was completed.
    TransferCompleted { case: CaseId },
    /// A transfer was abandoned before the balance was sent.
    TransferAbandoned { case: CaseId },
    /// A transfer failed after the balance was sent.
    TransferFailed {
        case: CaseId,
        /// The balance that came back.
        returned: Fen,
    },
    /// A transfer has missed a deadline. This is only an alarm, and the transfer goes on.
    TransferOverdue { case: CaseId, step: CaseStep },
    /// A person or an institution was suspended.
    Suspended {
        party: Party,
        /// Set if only the person's account is stopped: the area that keeps it.
        #[serde(with = "codec::later")]
        account: Option<Area>,
    },
    /// A suspension was lifted.
    SuspensionLifted {
        party: Party,
        /// Set if only the stop of the person's account was lifted: the area that keeps the account.
        #[serde(with = "codec::later")]
        account: Option<Area>,
    },
    /// A tariff for a premium was set.
    TariffSet { area: Area, premium: Premium, year: u16 },
    /// A year's holidays were set.
    CalendarSet { year: u16 },
    /// A month is being closed, in steps by ticks.
    PeriodClosing { month: Month },
    /// A month was closed.
    PeriodClosed {
        month: Month,
        /// The number of clearing lines.
        lines: u32,
        /// The sum of the lines.
        total: Sum,
        /// The sum of the hashes of its obligations.
        digest: Digest,
    },
    /// A fund advanced money for clearing lines. There is one event for each fund in each step,
    /// before [`Event::PeriodClosed`].
    PrepaymentAdvanced {
        month: Month,
        province: Province,
        /// The amount that was advanced.
        amount: Fen,
        /// The money that is left in the fund.
        balance: Fen,
    },
    /// The month's clearing uses much of a fund.
    PrepaymentAlarm {
        month: Month,
        province: Province,
        /// The month's clearing in percent of the fund's size, rounded down.
        percent: u64,
        /// True from the red mark on, false from the yellow mark on.
        red: bool,
    },
    /// A clearing line was confirmed.
    ClearingConfirmed {
        month: Month,
        /// The area that owes.
        payer: Area,
        /// The area that is owed.
        payee: Area,
        /// True if the payer's province confirmed it.
        by_payer: bool,
        /// True if the payee's province confirmed it.
        by_payee: bool,
    },
    /// A clearing line was disputed.
    ClearingDisputed { month: Month, payer: Area, payee: Area },
    /// A clearing line was paid, in part or in full.
    ClearingPaid {
        month: Month,
        payer: Area,
        payee: Area,
        amount: Fen,
        /// The part of the payment that went back into the fund.
        refilled: Fen,
        /// The part of the line that is still unpaid.
        outstanding: Sum,
    },
    /// A province paid into its fund.
    PrepaymentFunded {
        province: Province,
        amount: Fen,
        /// The money in the fund afterwards.
        balance: Fen,
    },
    /// The size of a fund was changed.
    PrepaymentAdjusted {
        province: Province,
        /// The agreed size.
        size: Fen,
        /// The amount that went back to the province.
        returned: Fen,
    },
    /// A tick did its housekeeping.
    Ticked {
        /// The number of request ids that were forgotten.
        forgotten: u32,
    },
    /// A wallet was closed.
    WalletDeactivated { person: Person },
    /// Ledger time was set back to the leader's clock.
    TimeSetBack {
        /// Ledger time before.
        from: Stamp,
        /// Requests with older ids stay refused.
        requests_from: Stamp,
    },
    /// The terms of an area were set.
    AreaTermsSet { area: Area, effective: Stamp },
    /// The terms of a province were set.
    ProvinceTermsSet { province: Province, effective: Stamp },
    /// The unused quota of an ended relation returns to the donor later.
    ReturnDelayed {
        relation: RelationId,
        amount: Fen,
        /// The moment at which it returns.
        returns: Stamp,
    },
    /// Delayed money returned to its donor.
    QuotaReturned { donor: Person, amount: Fen },
    /// The limits of a direct relation were set.
    DirectLimitsSet { relation: RelationId },
    /// A payment was reversed by its reference. The event before this one says how.
    PaymentReversed { payment: PaymentId, found: Original },
    /// Quota of wallet 1.0 (医保钱包 1.0) was imported.
    QuotaImported {
        relation: RelationId,
        amount: Fen,
        /// The part of the quota that can be spent now.
        unused: Fen,
        /// The donor's balance that is not frozen.
        available: Fen,
    },
    /// A rule level is in force.
    RulesActivated {
        /// The level, which may be higher than the requested one.
        level: u16,
    },
    /// A credit was booked under a reference. The event before this one has the balance.
    CreditBooked { person: Person, area: Area, kind: CreditKind, reference: Reference },
    /// Money was taken out of an account.
    AccountDebited {
        person: Person,
        area: Area,
        amount: Fen,
        reason: DebitReason,
        /// None if the ledger has returned the money by itself.
        reference: Option<Reference>,
        /// The balance afterwards.
        available: Fen,
    },
    /// A province's accounts were set to be externally held, or kept in the ledger.
    AccountKeepingSet { province: Province, effective: Stamp, outside: bool },
    /// A donor has applied for quota.
    ApplicationMade {
        application: ApplicationId,
        relation: RelationId,
        donor: Person,
        /// The area that keeps the donor's account.
        area: Area,
        amount: Fen,
        lapses: Stamp,
    },
    /// A province has declined an application.
    ApplicationDeclined { application: ApplicationId, relation: RelationId, reason: DeclineReason },
    /// An application has lapsed, or its relation has ended.
    ApplicationLapsed { application: ApplicationId, relation: RelationId },
    /// A province has credited money that it has frozen. The next event says what became of it.
    QuotaFunded {
        application: Option<ApplicationId>,
        relation: RelationId,
        donor: Person,
        /// The area that keeps the donor's account.
        area: Area,
        amount: Fen,
        reference: Reference,
    },
    /// A relation was imported from the books of a province. The events before this one began it.
    RelationImported { relation: RelationId, since: Day },
    /// A person has a new id. If `joined`, that id was enrolled, and the two are one person now.
    IdReplaced { person: Person, former: Person, joined: bool, file: FileNumber },
    /// The day of a death was set.
    DeathDated { person: Person, day: Day, file: FileNumber },
    /// A false death was revoked.
    DeathRevoked { person: Person, status: InsuranceStatus, file: FileNumber },
    /// The payee's agency has taken a payment back. The event before this one has the refund.
    Recovered { payment: PaymentId, file: FileNumber },
    /// An institution moved within its province.
    InstitutionMoved { institution: Institution, from: Area, to: Area, file: FileNumber },
    /// The code of an institution got a successor, and accepts the wallet no longer.
    InstitutionReplaced { institution: Institution, successor: Institution, file: FileNumber },
    /// An area is merged into `pool` from a month on. If both are the same, a merger was withdrawn.
    AreaMergerSet { area: Area, pool: Area, month: Month, file: FileNumber },
    /// Money that was paid out is in the account again.
    PayoutReturned { person: Person, amount: Fen, available: Fen, file: FileNumber },
    /// The payer's province has asked to take back a payment of a clearing line.
    RecallAsked { month: Month, payer: Area, payee: Area, amount: Fen, file: FileNumber },
    /// A payment of a clearing line was taken back, with the consent of the payee's province.
    ClearingRecalled {
        month: Month,
        payer: Area,
        payee: Area,
        amount: Fen,
        outstanding: Sum,
        file: FileNumber,
    },
    /// A province has taken back money that it had put into its fund.
    PrepaymentRecalled { province: Province, amount: Fen, balance: Fen, file: FileNumber },
    /// Unused imported quota was taken back. The event before this one has the amount.
    ImportRecalled { relation: RelationId, file: FileNumber },
    /// The quotas of an externally held account have stopped paying, or pay again.
    CoverageSet {
        person: Person,
        /// The area whose book is meant.
        area: Area,
        covered: bool,
    },
    /// The enrolment in the previous event was made by a binding, and is provisional.
    EnrolledProvisionally { person: Person },
    /// A wrong id no longer leads to the person.
    IdFreed { person: Person, id: Person, file: FileNumber },
    /// Two records that were joined are two persons again.
    JoinUndone {
        /// The id of the surviving record. If it has changed, the previous event says so.
        person: Person,
        /// The id of the record that was absorbed, and is separate again.
        other: Person,
        /// That record's former ids.
        other_former_ids: Vec<Person>,
        /// That record's totals in the books of provinces (rule `outside-book`).
        other_spent: Vec<ProvinceSpent>,
        file: FileNumber,
    },
    /// An externally held account no longer retains the money of a refund. `amount` can be debited now.
    RetentionEnded { person: Person, amount: Fen },
    /// The highest revision of a bill, and its aid before recoveries.
    BillRevised {
        revision: u32,
        aid: Fen,
        /// The part of the aid that was recovered, so that relatives do not pay it.
        #[serde(with = "codec::later")]
        recovered: Option<Fen>,
    },
    /// What the area that was paid owes the institution for the withdrawn recoveries of a bill.
    DebtSet { payment: PaymentId, debt: Fen },
}

/// Money that stays frozen, because a refund may still be undone (rule `retention-time`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retained {
    /// The amount.
    pub amount: Fen,
    /// The moment from which all of it is free.
    pub until: Stamp,
}
