//! Converts enums between messages and the ledger.

use super::BadField;
use ledger::command::{
    CancellationStep, CredentialKind, CreditKind, DebitReason, DeclineReason, DisputeReason, InstitutionKind,
    Insurance, InsuranceStatus, Kinship, KinshipScope, PayoutReason, Premium, SuspensionReason, Termination,
};
use ledger::decision::{CaseStep, Original, ReleaseCause};
use ledger::state::{CaseState, OfferState, Use};
use proto::v1 as pb;

/// Defines the conversion of an enum in both directions. An unknown or missing number is malformed.
macro_rules! twins {
    ($($from:ident, $to:ident: $kind:ident { $($name:ident),* $(,)? })*) => {$(
        pub(super) fn $from(field: &str, number: i32) -> Result<$kind, BadField> {
            match pb::$kind::try_from(number) {
                $(Ok(pb::$kind::$name) => Ok($kind::$name),)*
                Ok(pb::$kind::Unspecified) => Err(BadField::new(field, "is not given")),
                Err(_) => Err(BadField::new(field, format!("is unknown: {number}"))),
            }
        }

        impl super::twin::Read<i32> for $kind {
            fn read(number: &i32) -> Result<$kind, BadField> {
                $from("", *number)
            }
        }

        twins! { $to: $kind { $($name),* } }
    )*};
    ($($to:ident: $kind:ident { $($name:ident),* $(,)? })*) => {$(
        pub(super) fn $to(kind: $kind) -> i32 {
            (match kind { $($kind::$name => pb::$kind::$name),* }) as i32
        }

        impl super::twin::Write<i32> for $kind {
            fn write(&self) -> i32 {
                $to(*self)
            }
        }

        #[cfg(test)]
        impl super::tests::values::Random for $kind {
            fn random(from: &mut super::tests::values::Chance) -> $kind {
                from.choose(&[$($kind::$name),*])
            }
        }
    )*};
}

twins! {
    insurance, of_insurance: Insurance { Employee, Resident }
    kinship, of_kinship: Kinship {
        Spouse, Parent, Child, Sibling, PaternalGrandparent, MaternalGrandparent, SonsChild, DaughtersChild,
    }
    kinship_scope, of_kinship_scope: KinshipScope { Narrow, Wide }
    institution_kind, of_institution_kind: InstitutionKind { Hospital, Pharmacy }
    insurance_status, of_insurance_status: InsuranceStatus {
        Normal, Stopped, Arrears, Frozen, Terminated, Deceased,
    }
    cancellation_step, of_cancellation_step: CancellationStep { Sent, Failed, Confirmed, Withdrawn, Reversed }
    termination, of_termination: Termination { Emigration, Other }
    payout_reason, of_payout_reason: PayoutReason { Estate, Emigration, Resettled, TransferImpossible }
    premium, of_premium: Premium { Resident, Care }
    credential_kind, of_credential_kind: CredentialKind { ElectronicCode, IdentityCard, SocialSecurityCard }
    suspension_reason, of_suspension_reason: SuspensionReason { Impersonation, FalseSettlement, Other }
    dispute_reason, of_dispute_reason: DisputeReason { SumDiffers, SettlementUnknown, CountedTwice, Other }
    credit_kind, of_credit_kind: CreditKind { Contribution, OpeningBalance, Interest, Correction }
    debit_reason, of_debit_reason: DebitReason { Correction, SpentAtHome, Returned }
    decline_reason, of_decline_reason: DeclineReason { BalanceExceeded, BelowFloor, AccountUnknown, AccountBlocked, Other }
}

// Only nodes write these enums, and clients read them.
twins! {
    usage, of_use: Use { Institution, Pharmacy, ResidentPremium, CarePremium, Other }
}

// Only nodes write these enums.
twins! {
    of_release_cause: ReleaseCause { Donor, Beneficiary, Transfer, Termination, Death, InsuranceChange }
    of_original: Original { Undone, NoEffect, NotArrived }
    of_offer_state: OfferState { Open, Accepted, Declined, Returned, Released }
    of_case_state: CaseState { Applied, Accepted, Sent, Received, Completed, Abandoned, Failed }
    of_case_step: CaseStep { Send, Complete }
}
