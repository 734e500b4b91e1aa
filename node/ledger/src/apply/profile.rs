//! The priority of each transaction type, and the records that it will read. This affects no outcome: it only
//! tells the node what to send first and what to prefetch.

use crate::command::{Caller, Spend};
use crate::id::{ApplicationId, Institution, PaymentId, Person, Reference, RelationId};
use crate::rules::{self, Call, ReviseBill, Transaction};
use crate::state::Issuer;

/// How a node treats a transaction before it is decided.
#[derive(Clone, Copy, Debug)]
pub struct TransactionProfile<'a> {
    /// True if a till waits for it, which gives it priority.
    pub is_payment: bool,
    /// True if `reads` covers the usual case. Prefetching by dry runs then stops once a batch reads nothing
    /// from disk.
    pub is_frequent: bool,
    pub(super) reads: PrefetchStart<'a>,
}

/// The record with which a transaction's reads begin.
#[derive(Clone, Copy, Debug)]
pub(super) enum PrefetchStart<'a> {
    /// A patient, the donors, an institution, and the invoice's reference and bill number.
    Spend(&'a Spend),
    /// Like `Spend`, plus the bill's revision and its last payment.
    Revision(&'a ReviseBill, Caller),
    /// An insured person with the donors.
    Premium(Person),
    Payment(PaymentId),
    Relation(RelationId),
    Application(ApplicationId),
    Person(Person),
    /// A donor and a beneficiary.
    Pair(Person, Person),
    /// Whatever has expired.
    Expired,
    /// Only a dry run can tell.
    Unknown,
}

impl Transaction {
    /// Its profile. A new transaction type must be given one here.
    pub fn profile(&self) -> TransactionProfile<'_> {
        use Call::*;
        let other = |reads| TransactionProfile { is_payment: false, is_frequent: false, reads };
        let payment = |reads| TransactionProfile { is_payment: true, ..other(reads) };
        let frequent = |profile| TransactionProfile { is_frequent: true, ..profile };
        match &self.call {
            ReviseBill(revision) => frequent(payment(PrefetchStart::Revision(revision, self.caller))),
            Settle(rules::Settle(spend)) | AuthoriseSpend(rules::AuthoriseSpend(spend)) => {
                frequent(payment(PrefetchStart::Spend(spend)))
            }
            PayPremium(premium) => payment(PrefetchStart::Premium(premium.beneficiary)),
            Refund(refund) => payment(PrefetchStart::Payment(refund.payment)),
            TrackCancellation(step) => payment(PrefetchStart::Payment(step.payment)),
            ConfirmSpend(_) | VoidSpend(_) | Reverse(_) | ReversePayment(_) => {
                payment(PrefetchStart::Unknown)
            }
            CreditAccount(credit) => frequent(other(PrefetchStart::Person(credit.person))),
            BookCredit(credit) => frequent(other(PrefetchStart::Person(credit.person))),
            DebitAccount(debit) => other(PrefetchStart::Person(debit.person)),
            EnrolPerson(enrolment) => frequent(other(PrefetchStart::Person(enrolment.person))),
            ImportRelation(import) => other(PrefetchStart::Pair(import.donor, import.beneficiary)),
            ReplaceId(change) => other(PrefetchStart::Person(change.person)),
            FreeId(change) => other(PrefetchStart::Person(change.id)),
            SetQuota(quota) => other(PrefetchStart::Relation(quota.relation)),
            FundApplication(funding) => other(PrefetchStart::Application(funding.application)),
            AcceptRelation(accepted) => other(PrefetchStart::Relation(accepted.relation)),
            Tick(_) => other(PrefetchStart::Expired),
            AbandonTransfer(_)
            | AcceptOffer(_)
            | AcceptTransfer(_)
            | ActivateRules(_)
            | ActivateWallet(_)
            | AdjustDisbursement(_)
            | AdjustPrepayment(_)
            | ApplyTransfer(_)
            | ClosePeriod(_)
            | CompleteTransfer(_)
            | ConfirmClearing(_)
            | ConfirmRecall(_)
            | DateDeath(_)
            | DeactivateWallet(_)
            | DeclineApplication(_)
            | DeclineOffer(_)
            | DeclineRelation(_)
            | DisputeClearing(_)
            | FailTransfer(_)
            | FundPrepayment(_)
            | FundQuota(_)
            | Genesis(_)
            | ImportQuota(_)
            | LiftSuspension(_)
            | MergeArea(_)
            | MoveInstitution(_)
            | MoveWithinProvince(_)
            | NameInstitution(_)
            | OrderDisbursement(_)
            | PayClearing(_)
            | Payout(_)
            | ProposeRelation(_)
            | RecallClearing(_)
            | RecallImport(_)
            | RecallPrepayment(_)
            | ReceiveTransfer(_)
            | Recover(_)
            | WithdrawRecovery(_)
            | ReduceQuota(_)
            | RegisterArea(_)
            | RegisterDeath(_)
            | RegisterInstitution(_)
            | RegisterProvince(_)
            | ReleaseRelation(_)
            | ReplaceInstitution(_)
            | ReportCaughtUp(_)
            | ReportDisbursement(_)
            | ReportExport(_)
            | ReportLostBill(_)
            | ReportRepeated(_)
            | ReportSums(_)
            | ReturnPayout(_)
            | RevokeDeath(_)
            | SendTransfer(_)
            | SetAccountKeeping(_)
            | SetAreaOpen(_)
            | SetAreaTerms(_)
            | SetCalendar(_)
            | SetCoverage(_)
            | SetDirectLimits(_)
            | SetInsuranceStatus(_)
            | SetPersonKeys(_)
            | SetPolicy(_)
            | SetPriority(_)
            | SetProvinceTerms(_)
            | SetRestrictions(_)
            | SetRetired(_)
            | SetTariff(_)
            | SetTimeBack(_)
            | Suspend(_)
            | TerminateInsurance(_)
            | UndoJoin(_) => other(PrefetchStart::Unknown),
        }
    }
}

impl PrefetchStart<'_> {
    /// The person for whom donors may pay.
    pub(super) fn beneficiary(self) -> Option<Person> {
        match self {
            PrefetchStart::Spend(spend) => Some(spend.beneficiary),
            PrefetchStart::Revision(revision, _) => Some(revision.beneficiary),
            PrefetchStart::Premium(person) => Some(person),
            _ => None,
        }
    }

    /// The institution that is paid.
    pub(super) fn institution(self) -> Option<Institution> {
        match self {
            PrefetchStart::Spend(spend) => Some(spend.institution),
            PrefetchStart::Revision(_, Caller::Institution(institution)) => Some(institution),
            _ => None,
        }
    }

    /// The keys under which the institution's payment is sought.
    pub(super) fn invoice_keys(self) -> impl Iterator<Item = (Institution, Reference)> {
        let names = match self {
            PrefetchStart::Spend(Spend { invoice: Some(invoice), .. }) => [invoice.reference, invoice.bill],
            PrefetchStart::Revision(revision, _) => [revision.reference, Some(revision.bill)],
            _ => [None, None],
        };
        names.into_iter().filter_map(move |name| self.institution().zip(name))
    }

    pub(super) fn bill(self) -> Option<(Issuer, Reference)> {
        let PrefetchStart::Revision(revision, caller) = self else { return None };
        Some((revision.issuer(&caller)?, revision.bill))
    }

    /// The persons whom a transaction names that pays nobody.
    pub(super) fn persons(self) -> impl Iterator<Item = Person> {
        let persons = match self {
            PrefetchStart::Person(person) => [Some(person), None],
            PrefetchStart::Pair(donor, beneficiary) => [Some(donor), Some(beneficiary)],
            _ => [None, None],
        };
        persons.into_iter().flatten()
    }

    pub(super) fn application(self) -> Option<ApplicationId> {
        if let PrefetchStart::Application(application) = self { Some(application) } else { None }
    }

    pub(super) fn payment(self) -> Option<PaymentId> {
        if let PrefetchStart::Payment(payment) = self { Some(payment) } else { None }
    }

    pub(super) fn relation(self) -> Option<RelationId> {
        if let PrefetchStart::Relation(relation) = self { Some(relation) } else { None }
    }
}
