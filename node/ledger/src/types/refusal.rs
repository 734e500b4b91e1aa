//! The reasons for which a transaction is refused.
//!
//! `proto/gongji/v1/reason.proto` has the same list with the texts that users see.

use serde::{Deserialize, Serialize};

macro_rules! refusals {
    ($($(#[$doc:meta])* $name:ident = $number:literal,)*) => {
        /// The reason for which a transaction is refused. The list is in order of precedence: if
        /// several reasons apply, the first one is given.
        ///
        /// A refusal is stored as its number, so a new one may be listed between two old ones. Numbers
        /// are never reused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(into = "u16", try_from = "u16")]
        #[repr(u16)]
        pub enum Refusal { $($(#[$doc])* $name = $number,)* }

        impl From<Refusal> for u16 {
            fn from(refusal: Refusal) -> u16 { refusal.number() }
        }

        impl TryFrom<u16> for Refusal {
            type Error = &'static str;
            fn try_from(number: u16) -> Result<Refusal, &'static str> {
                match number {
                    $($number => Ok(Refusal::$name),)*
                    _ => Err("not the number of a refusal"),
                }
            }
        }

        impl Refusal {
            /// Every refusal, in order of precedence.
            pub const ALL: &[Refusal] = &[$(Refusal::$name,)*];

            /// The number, which is the same in the API's catalogue.
            pub const fn number(self) -> u16 { self as u16 }

            /// The position in the order of precedence, from 0.
            pub fn precedence(self) -> usize {
                Refusal::ALL.iter().position(|refusal| *refusal == self).expect("ALL has every refusal")
            }

            /// The name, as test scripts use it.
            pub const fn name(self) -> &'static str {
                match self { $(Refusal::$name => stringify!($name),)* }
            }
        }
    };
}

refusals! {
    // Identity (1xx). These rules come before all others.
    /// The request id is older than the ledger remembers. This refusal is not remembered.
    RequestExpired = 101,
    /// The request id is too far ahead of ledger time. This refusal is not remembered.
    RequestTooEarly = 102,
    /// The request id was used before with another body. The first result stays.
    RequestReused = 103,
    /// The request was reversed before it arrived.
    ReversedBeforeArrival = 105,
    /// Ledger time has passed the caller's `not_after`.
    DeadlinePassed = 104,
    // Permissions (2xx). These rules come before any that would show if a record exists.
    /// The caller may not do this. The answer is the same if the record does not exist, so that
    /// callers cannot find out which records there are.
    NotPermitted = 201,
    /// The caller insures the person, but another office keeps the account.
    AccountElsewhere = 202,
    // The ledger and its registers (3xx).
    /// The ledger has begun already.
    AlreadyBegun = 301,
    /// The ledger has not begun. This refusal is not remembered.
    NotBegun = 302,
    /// A date or a period is in the past.
    EffectiveInPast = 303,
    /// A day that must have come is in the future.
    DateInFuture = 314,
    /// The office has loaded this file before: on the same day, or before a newer export.
    ExportReplaced = 317,
    /// An opening ends before it starts.
    PeriodEmpty = 304,
    /// A parameter of the policy is out of range.
    PolicyOutOfRange = 305,
    /// The calendar has a date outside the year, a duplicate, or an entry that changes nothing
    /// (a holiday on a weekend).
    CalendarInvalid = 313,
    /// The province is not registered.
    ProvinceUnknown = 306,
    /// The area is registered already.
    AreaExists = 307,
    /// The area is not registered.
    AreaUnknown = 308,
    /// The area has been merged into another one, or the target of the merger is itself going to be merged.
    AreaMerged = 315,
    /// The kind or the area differs from that of the institution, or a code is to succeed itself.
    InstitutionDiffers = 309,
    /// The institution is not registered.
    InstitutionUnknown = 310,
    /// The code has a successor already.
    InstitutionReplaced = 316,
    /// The area already has the most openings.
    OpeningsFull = 311,
    /// The maximum number of dated versions is reached.
    PoliciesFull = 312,
    // Clearing (7xx).
    /// The month is closed already.
    PeriodClosed = 701,
    /// The month is not the next one to close, or is being closed now.
    PeriodOutOfOrder = 702,
    /// The month is not over by ledger time.
    PeriodNotOver = 703,
    /// The month is not closed yet, or is being closed now.
    PeriodOpen = 704,
    /// The closed month has no such line.
    LineUnknown = 705,
    /// The amount differs from the line's.
    LineDiffers = 706,
    /// The caller's side has already confirmed the line.
    LineConfirmed = 707,
    /// Not both sides have confirmed the line.
    LineUnconfirmed = 708,
    /// The payment is larger than the outstanding amount.
    LineExceeded = 709,
    /// The line already has the most disputes.
    DisputesFull = 710,
    /// The fund would exceed its agreed size.
    FundExceeded = 711,
    /// The payer's province has not asked to take back this amount.
    RecallDiffers = 712,
    /// The month cannot have a payment run: it is too early, or the run of an earlier month is incomplete.
    RunOutOfOrder = 713,
    /// The number is not the next one of the institution's account.
    DisbursementOutdated = 714,
    /// The amount is larger than what the institution's account has unpaid.
    DisbursementExceeded = 715,
    /// The area has no such disbursement, or none to this institution.
    DisbursementUnknown = 716,
    /// The disbursement waits for no answer, or the adjustment is recorded already.
    DisbursementRecorded = 717,
    // Persons and accounts (4xx).
    /// The amount is zero.
    AmountZero = 401,
    /// The person is not enrolled.
    PersonUnknown = 403,
    /// The person died.
    PersonDeceased = 408,
    /// No death of the person is registered.
    NotDeceased = 433,
    /// The person's insurance is terminated.
    InsuranceTerminated = 409,
    /// The case cannot exist, because the log has not reached the position in its id.
    CaseUnknown = 410,
    /// The case is not in the right state for this step.
    CaseNotInState = 411,
    /// The person's insurance is being transferred.
    CaseOpen = 412,
    /// Some relations of the person are still being released.
    ReleaseUnderWay = 413,
    /// The person is enrolled already.
    PersonEnrolled = 402,
    /// The person has an open spending hold.
    HoldOpen = 414,
    /// The record already has this value.
    StatusUnchanged = 415,
    /// Both ids have money, a hold, an open transfer or a live relation, so they cannot be joined.
    BothIdsInUse = 434,
    /// The person or the institution already has the most former ids.
    IdsFull = 435,
    /// The id is the person's current one, and the request names no other.
    IdInUse = 440,
    /// A transfer requires that the insurance was stopped in the old area.
    NotStopped = 416,
    /// The insurance is in arrears.
    InArrears = 417,
    /// The account is frozen.
    AccountFrozen = 418,
    /// The insurance is stopped.
    InsuranceStopped = 419,
    /// The insurance of retired persons cannot be transferred.
    RetireeStays = 420,
    /// The person is already insured in that area.
    SameArea = 421,
    /// The area is in the same province, so no transfer is needed.
    SameProvince = 422,
    /// The area is in another province.
    OtherProvince = 423,
    /// There is money left in the account in the old area, so a transfer is needed.
    TransferNeeded = 424,
    /// The person has no personal account. Only employee insurance (310) has one.
    AccountMissing = 404,
    /// The area has used this reference for an entry of an account already.
    ReferenceUsed = 430,
    /// The account is externally held, in the province's own book.
    AccountOutside = 431,
    /// The ledger keeps the account, and this applies only to externally held ones.
    AccountInside = 432,
    /// The province has not chosen who keeps its accounts.
    KeepingNotChosen = 442,
    /// The account or the total of the quota would exceed the largest amount.
    AmountOverflow = 405,
    /// The person's insurance does not allow a payout for this reason.
    PayoutNotAllowed = 425,
    /// The payout is larger than the available balance, or there is none.
    PayoutExceedsBalance = 426,
    /// The wallet is active already.
    WalletActive = 406,
    /// The wallet is not active.
    WalletInactive = 407,
    /// The person is suspended.
    PersonSuspended = 427,
    /// The party is suspended already.
    AlreadySuspended = 428,
    /// The party is not suspended.
    NotSuspended = 429,
    /// The account retains the money of a refund that may still be undone.
    MoneyRetained = 441,
    // Relations (5xx).
    /// Donor and beneficiary are the same person.
    SamePerson = 501,
    /// The relation cannot exist, because the log has not reached the position in its id.
    RelationUnknown = 502,
    /// The offer cannot exist, because the log has not reached the position in its id.
    OfferUnknown = 511,
    /// The application cannot exist, because the log has not reached the position in its id.
    ApplicationUnknown = 515,
    /// The donor does not have employee insurance (310).
    DonorNotEligible = 503,
    /// The relationship is outside the scope. Within a province, the province's scope counts,
    /// and otherwise the national one.
    KinshipOutOfScope = 504,
    /// The relationship contradicts the relation in the opposite direction.
    KinshipContradicts = 505,
    /// These persons already have an active relation or a pending proposal.
    RelationExists = 506,
    /// Direct aid is for relatives inside a province that allows it.
    DirectNotAllowed = 513,
    /// The relation is not a pending proposal.
    RelationNotPending = 507,
    /// The relation is not active.
    RelationNotActive = 508,
    /// This needs the other kind of relation: one with a quota, or direct aid.
    RelationKindDiffers = 514,
    /// The offer is no longer open.
    OfferNotOpen = 512,
    /// The application was funded or declined, or it has lapsed.
    ApplicationNotOpen = 516,
    /// The beneficiary already has the most donors, or the most proposals that wait for an answer.
    DonorsFull = 509,
    /// The order has something that is not an active relation of the beneficiary, or a duplicate.
    OrderInvalid = 510,
    // Quotas and payments (6xx).
    /// An area is not open for cross-province aid at this time.
    AreaClosed = 601,
    /// Quotas cannot be set at this time of the day.
    ClosedHours = 609,
    /// The donor has already set or raised quotas as often as the policy allows on one day.
    RaisesExhausted = 610,
    /// The policy does not allow freezing this much at a time.
    RaiseTooLarge = 611,
    /// The donor already has an open offer.
    OfferPending = 612,
    /// The relation or the donor already has the most open offers.
    OffersFull = 613,
    /// The quota has expired, and needs a new expiry or none.
    QuotaExpired = 608,
    /// A quota stays until its relation ends. It can neither be reduced nor expire earlier.
    QuotaFinal = 628,
    /// The relation already has the most open applications.
    ApplicationsFull = 635,
    /// Quota of wallet 1.0 was already imported for this relation.
    QuotaImported = 633,
    /// The donor's available balance is too small.
    BalanceExceeded = 602,
    /// The donor's account would keep less than its area requires.
    BelowFloor = 629,
    /// The donor's limits of direct aid are used up.
    DirectLimitReached = 634,
    /// The whole quota is spent or held. A payment gives this as the reason for skipping a donor.
    QuotaUsedUp = 636,
    /// The book of the donor's province does not cover the quota. A payment gives this as the reason for
    /// skipping a donor.
    QuotaUncovered = 639,
    /// The reduction is larger than the unused quota.
    QuotaExceeded = 603,
    /// The institution does not accept the wallet.
    InstitutionClosed = 604,
    /// The institution is suspended.
    InstitutionSuspended = 614,
    /// The credential belongs to another person (冒名就医).
    CredentialNotOwn = 615,
    /// The person cannot have this insurance here.
    PremiumNotEligible = 616,
    /// The year is neither this one nor the next, and has no tariff.
    PremiumYearNotOpen = 637,
    /// The area does not offer this insurance.
    PremiumNotOffered = 617,
    /// The area has set no tariff with an amount.
    TariffMissing = 643,
    /// The premium of this year is already paid.
    PremiumPaid = 618,
    /// The amount differs from the tariff.
    PremiumDiffers = 619,
    /// The insurer has not confirmed the insurance yet.
    InsuranceProvisional = 640,
    /// The bill is known with another person or premium, or this revision with another amount.
    BillDiffers = 641,
    /// The agency has recovered the bill or a part of it, so it gets no new aid.
    BillRecovered = 642,
    /// The bill is already paid, or money is held for it.
    BillPaid = 630,
    /// The beneficiary's area has not opened quotas for payments like this one.
    QuotaClosed = 627,
    /// The payment would leave a rest to pay in cash, which the caller did not want.
    NotCovered = 605,
    /// The hold cannot exist, because the log has not reached the position in its id.
    HoldUnknown = 620,
    /// The hold was confirmed, released or has expired.
    HoldNotOpen = 621,
    /// The amount is larger than the hold.
    HoldExceeded = 622,
    /// The settlement cannot exist, because the log has not reached the position in its id.
    PaymentUnknown = 606,
    /// No recovery has this id.
    RecoveryUnknown = 644,
    /// The institution has no payment with this reference.
    ReferenceUnknown = 631,
    /// Several payments have this reference, and the caller may mean any of them.
    ReferenceAmbiguous = 632,
    /// The payment is too old for a refund.
    RefundTooLate = 623,
    /// The refund is larger than the rest of the settlement, or there is no rest.
    RefundExceedsPayment = 607,
    /// The ledger does not know requests with ids of this age, and cannot refuse them in advance.
    OriginalOutOfWindow = 624,
    /// Requests of this kind cannot be reversed.
    NotReversible = 625,
    /// The refund cannot be reversed, because its money is no longer where it went.
    ReversalImpossible = 626,
    /// The correction is larger than what is left of the entries that it takes back.
    CorrectionTooLarge = 638,
}
