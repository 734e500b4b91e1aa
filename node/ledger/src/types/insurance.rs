//! The terms of medical insurance that requests use.

use crate::id::{Area, Institution, MedType, Person, Reference};
use crate::level;
use crate::money::Fen;
use crate::stamp::{Day, Stamp};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// The kind of insurance (`insutype`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u16)]
pub enum Insurance {
    /// 310 (职工医保). It has a personal account, so these persons can be donors.
    Employee = 310,
    /// 390 (居民医保). It has no personal account, so these persons can only be beneficiaries.
    Resident = 390,
}

/// A person's insurance, as the national register has it (rule `relation-enrolment`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enrolment {
    /// The kind of insurance.
    pub insurance: Insurance,
    /// The area of insurance.
    pub area: Area,
}

/// The kinship of the **beneficiary** to the **donor**.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum Kinship {
    /// Spouse (配偶).
    Spouse = 1,
    /// 父母. The beneficiary is a parent of the donor.
    Parent = 2,
    /// Child (子女).
    Child = 3,
    /// Sibling (兄弟姐妹).
    Sibling = 4,
    /// Father's parent (祖父母).
    PaternalGrandparent = 5,
    /// Mother's parent (外祖父母).
    MaternalGrandparent = 6,
    /// Son's child (孙子女).
    SonsChild = 7,
    /// Daughter's child (外孙子女).
    DaughtersChild = 8,
}

/// The relatives who may have a relation inside one province.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[repr(u8)]
pub enum KinshipScope {
    /// Spouse, parents, children.
    Narrow = 1,
    /// All eight kinds.
    Wide = 2,
}

/// The kind of an institution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum InstitutionKind {
    /// Medical institution (定点医疗机构).
    Hospital = 1,
    /// Retail pharmacy (定点零售药店).
    Pharmacy = 2,
}

/// The status of a person's insurance (`psn_insu_stas`), as the person's agency reports it (rule
/// `person-status`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum InsuranceStatus {
    /// Insured normally (正常参保).
    #[default]
    Normal = 1,
    /// 停保. The account stays, but a donor cannot freeze more unless the policy allows it.
    Stopped = 2,
    /// 欠费. Like stopped, and the insurance cannot be transferred.
    Arrears = 3,
    /// 冻结. The account pays neither for its owner nor for others.
    Frozen = 4,
    /// 终止. All relations have ended. Only [`TerminateInsurance`](crate::rules::TerminateInsurance) sets this.
    Terminated = 5,
    /// 死亡. Only [`RegisterDeath`](crate::rules::RegisterDeath) sets this.
    Deceased = 6,
}

/// The reason for which an insurance was terminated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum Termination {
    /// Settled abroad (出国(境)定居).
    Emigration = 1,
    /// Any other reason.
    Other = 2,
}

/// A step of a cancellation that a platform decides (rule `reversal-cancellation`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum CancellationStep {
    /// An attempt of the cancellation is about to be sent to the platform.
    Sent = 1,
    /// The platform has refused an attempt, or has certainly not received it.
    Failed = 2,
    /// The platform has cancelled the settlement.
    Confirmed = 3,
    /// A reversal of the cancellation is about to be sent to the platform.
    Withdrawn = 4,
    /// The platform has reversed the cancellation.
    Reversed = 5,
}

/// The kind of a credit (rules `account-credit` and `account-debit`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum CreditKind {
    /// A contribution (缴费划入).
    Contribution = 1,
    /// 期初余额. The account enters the ledger with this balance.
    OpeningBalance = 2,
    /// Interest (利息).
    Interest = 3,
    /// 更正. An earlier entry was wrong.
    Correction = 4,
}

/// The reason for a debit (rules `account-credit` and `account-debit`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum DebitReason {
    /// 更正. An earlier entry was wrong.
    Correction = 1,
    /// The owner has spent the money through the province's own platform.
    SpentAtHome = 2,
    /// The money returns to the province's own book.
    Returned = 3,
}

/// A table that an office exports (rule `person-export`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum ExportTable {
    /// The daily export of persons.
    Persons = 0,
    /// The daily export of institutions.
    Institutions = 1,
    /// The book, which is compared with the ledger every day.
    Book = 2,
    /// A first load of persons.
    Enrolments = 3,
    /// Existing bindings.
    Bindings = 4,
    /// Opening balances.
    Balances = 5,
}

/// The reason for which a province declines an application (rule `outside-application`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum DeclineReason {
    /// The account does not have this much money.
    BalanceExceeded = 1,
    /// The account would keep less than its area requires.
    BelowFloor = 2,
    /// The province's book has no account of this person.
    AccountUnknown = 3,
    /// The account is blocked.
    AccountBlocked = 4,
    /// Any other reason.
    Other = 5,
}

/// The reason for paying out a balance. Money becomes cash in no other way (rule `account-payout`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum PayoutReason {
    /// The person died. The heirs get the whole balance.
    Estate = 1,
    /// The person's insurance is terminated.
    Emigration = 2,
    /// The person is retired and settled elsewhere.
    Resettled = 3,
    /// A transfer to another province has failed.
    TransferImpossible = 4,
}

/// A premium that quotas can pay.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[repr(u16)]
pub enum Premium {
    /// Resident insurance, 390 (居民医保个人缴费).
    Resident = 390,
    /// Long-term-care insurance, 410 (长期护理保险个人缴费).
    Care = 410,
}

/// The price of a premium in an area and a year.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Tariff {
    /// The area does not offer this insurance. This is the default for 410.
    NotOffered,
    /// Any amount is accepted. This is the default for 390.
    AnyAmount,
    /// Only this amount is accepted.
    Exactly(Fen),
}

/// The kind of a credential (`mdtrt_cert_type`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[repr(u8)]
pub enum CredentialKind {
    /// The electronic insurance code, 01 (医保电子凭证).
    ElectronicCode = 1,
    /// An identity card, 02 (居民身份证).
    IdentityCard = 2,
    /// A social security card, 03 (社会保障卡).
    SocialSecurityCard = 3,
}

/// The credential that was shown. If it is not the patient's own, the payment is refused (冒名就医).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Credential {
    /// The kind.
    pub kind: CredentialKind,
    /// The person to whom it belongs.
    pub holder: Person,
}

/// A party that can be suspended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Party {
    /// An insured person.
    Person(Person),
    /// A designated institution.
    Institution(Institution),
}

/// The reason for a suspension.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum SuspensionReason {
    /// 冒名就医. Somebody used another person's credential.
    Impersonation = 1,
    /// 虚假结算. Something was settled that did not happen.
    FalseSettlement = 2,
    /// Any other reason.
    Other = 3,
}

/// The error that a province sees in a clearing line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[repr(u8)]
pub enum DisputeReason {
    /// The sum differs from the province's own books.
    SumDiffers = 1,
    /// A settlement is unknown to the province.
    SettlementUnknown = 2,
    /// A settlement is counted twice.
    CountedTwice = 3,
    /// Any other error.
    Other = 4,
}

/// The change to a quota's expiry when money is added. A relation has one expiry (rule `quota-expiry`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Expiry {
    /// The expiry stays as it is.
    Keep,
    /// The quota never expires.
    Never,
    /// The quota expires at this moment.
    At(Stamp),
}

/// The limits of direct aid (家庭共济), in which a beneficiary draws on the donor's account without a quota.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DirectLimits {
    /// The limit of one payment.
    pub payment_max: Option<Fen>,
    /// The limit of all payments of a calendar month.
    pub month_max: Option<Fen>,
}

/// The details of a payment for the institution's own bookkeeping. The rules read only the reference, the
/// number of the bill and the day of the treatment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Invoice {
    /// The institution's own name for the payment. Several payments may have the same.
    pub reference: Option<Reference>,
    /// The number of the bill. It is paid once, unless that payment is refunded in full.
    pub bill: Option<Reference>,
    /// The whole fee (`medfee_sumamt`).
    pub total: Option<Fen>,
    /// The part that the insurance fund paid (`fund_pay_sumamt`).
    pub fund: Option<Fen>,
    /// The last day of the treatment. A bill of somebody who has died needs it (rule `death-last-bills`).
    #[serde(with = "crate::codec::later")]
    pub treated_on: Option<Day>,
    /// The class in which the institution's books count the payment.
    #[serde(with = "crate::codec::later")]
    pub booked_as: Option<Reference>,
    /// The day on which they count it.
    #[serde(with = "crate::codec::later")]
    pub booked_on: Option<Day>,
}

impl Invoice {
    /// The lowest rule level at which all nodes can read this invoice: that of its newest field.
    pub(crate) fn level(&self) -> u16 {
        let mut required = level::GENESIS;
        if self.treated_on.is_some() {
            required = required.max(level::DEATH_DATES);
        }
        if self.booked_as.is_some() || self.booked_on.is_some() {
            required = required.max(level::BOOKKEEPING_FIELDS);
        }
        required
    }

    /// The invoice of a refund: the same without the sums and the booking day. Totals over payments and
    /// refunds then count each fee once.
    pub(crate) fn without_sums(&self) -> Invoice {
        Invoice { total: None, fund: None, booked_on: None, ..*self }
    }
}

/// A personal share to be paid at an institution.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spend {
    /// The person who is treated.
    pub beneficiary: Person,
    /// The credential that was shown at the counter.
    pub credential: Credential,
    /// The institution.
    pub institution: Institution,
    /// The kind of service.
    pub med_type: MedType,
    /// The personal share, which the own account, quotas and cash cover together.
    pub amount: Fen,
    /// False if the own account must not be used (`acct_used_flag` = 0).
    pub use_own_account: bool,
    /// True if the payment is to be refused when something would be left for cash.
    pub all_or_nothing: bool,
    /// True if the quotas pay before the own account, whatever the policy says.
    pub quota_first: bool,
    /// The invoice, for the institution's own bookkeeping.
    pub invoice: Option<Box<Invoice>>,
}

impl Kinship {
    /// The kinship of the donor to the beneficiary.
    pub const fn reversed(self) -> Kinship {
        match self {
            Kinship::Spouse => Kinship::Spouse,
            Kinship::Parent => Kinship::Child,
            Kinship::Child => Kinship::Parent,
            Kinship::Sibling => Kinship::Sibling,
            Kinship::PaternalGrandparent => Kinship::SonsChild,
            Kinship::MaternalGrandparent => Kinship::DaughtersChild,
            Kinship::SonsChild => Kinship::PaternalGrandparent,
            Kinship::DaughtersChild => Kinship::MaternalGrandparent,
        }
    }
}

impl KinshipScope {
    /// True if relatives of this kind are within the scope.
    pub const fn includes(self, kinship: Kinship) -> bool {
        match self {
            KinshipScope::Narrow => matches!(kinship, Kinship::Spouse | Kinship::Parent | Kinship::Child),
            KinshipScope::Wide => true,
        }
    }
}
