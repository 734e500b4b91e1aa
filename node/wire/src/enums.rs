//! Converts enums between messages and the ledger.

use super::BadField;
use ledger::command::{
    CancellationStep, CredentialKind, CreditKind, DebitReason, DeclineReason, DisputeReason, ExportTable,
    InstitutionKind, Insurance, InsuranceStatus, Kinship, KinshipScope, PayoutReason, Premium,
    SuspensionReason, Termination,
};
use ledger::decision::{CaseStep, Original, ReleaseCause, UnknownParty};
use ledger::state::{CaseState, DisbursementState, OfferState, RunState, Use};
use proto::text;
use proto::v1 as pb;

/// Defines the conversion of an enum in both directions. An unknown or missing number is malformed.
macro_rules! enum_conversions {
    ($($read:ident, $write:ident: $kind:ident { $($name:ident),* $(,)? })*) => {$(
        pub(super) fn $read(field: &str, number: i32) -> Result<$kind, BadField> {
            match pb::$kind::try_from(number) {
                $(Ok(pb::$kind::$name) => Ok($kind::$name),)*
                Ok(pb::$kind::Unspecified) => Err(BadField::new(field, "is not given")),
                Err(_) => Err(BadField::new(field, text!(
                    "is unknown: {number}",
                    number
                ))),
            }
        }

        impl super::convert::Read<i32> for $kind {
            fn read(number: &i32) -> Result<$kind, BadField> {
                $read("", *number)
            }
        }

        enum_conversions! { $write: $kind { $($name),* } }
    )*};
    ($($write:ident: $kind:ident { $($name:ident),* $(,)? })*) => {$(
        pub(super) fn $write(kind: $kind) -> i32 {
            (match kind { $($kind::$name => pb::$kind::$name),* }) as i32
        }

        impl super::convert::Write<i32> for $kind {
            fn write(&self) -> i32 {
                $write(*self)
            }
        }

        #[cfg(test)]
        impl super::tests::values::Random for $kind {
            fn random(source: &mut super::tests::values::RandomSource) -> $kind {
                source.choose(&[$($kind::$name),*])
            }
        }
    )*};
}

enum_conversions! {
    read_insurance, write_insurance: Insurance { Employee, Resident }
    read_kinship, write_kinship: Kinship {
        Spouse, Parent, Child, Sibling, PaternalGrandparent, MaternalGrandparent, SonsChild, DaughtersChild,
    }
    read_kinship_scope, write_kinship_scope: KinshipScope { Narrow, Wide }
    read_institution_kind, write_institution_kind: InstitutionKind { Hospital, Pharmacy }
    read_insurance_status, write_insurance_status: InsuranceStatus {
        Normal, Stopped, Arrears, Frozen, Terminated, Deceased,
    }
    read_cancellation_step, write_cancellation_step: CancellationStep { Sent, Failed, Confirmed, Withdrawn, Reversed }
    read_termination, write_termination: Termination { Emigration, Other }
    read_payout_reason, write_payout_reason: PayoutReason { Estate, Emigration, Resettled, TransferImpossible }
    read_premium, write_premium: Premium { Resident, Care }
    read_credential_kind, write_credential_kind: CredentialKind { ElectronicCode, IdentityCard, SocialSecurityCard }
    read_suspension_reason, write_suspension_reason: SuspensionReason { Impersonation, FalseSettlement, Other }
    read_dispute_reason, write_dispute_reason: DisputeReason { SumDiffers, SettlementUnknown, CountedTwice, Other }
    read_credit_kind, write_credit_kind: CreditKind { Contribution, OpeningBalance, Interest, Correction }
    read_debit_reason, write_debit_reason: DebitReason { Correction, SpentAtHome, Returned }
    read_export_table, write_export_table: ExportTable { Persons, Institutions, Book, Enrolments, Bindings, Balances }
    read_decline_reason, write_decline_reason: DeclineReason { BalanceExceeded, BelowFloor, AccountUnknown, AccountBlocked, Other }
}

// Clients never send these enums, but parse them in responses.
enum_conversions! {
    read_use, write_use: Use { Institution, Pharmacy, ResidentPremium, CarePremium, Other }
}

// Only nodes write these enums.
enum_conversions! {
    write_release_cause: ReleaseCause { Donor, Beneficiary, Transfer, Termination, Death, InsuranceChange, Changeover }
    write_unknown_party: UnknownParty { Donor, Beneficiary, Both }
    write_original: Original { Undone, NoEffect, NotArrived }
    write_offer_state: OfferState { Open, Accepted, Declined, Returned, Released }
    write_case_state: CaseState { Applied, Accepted, Sent, Received, Completed, Abandoned, Failed }
    write_case_step: CaseStep { Send, Complete }
    write_run_state: RunState { Possible, MonthOpen, BeforeRuns, Superseded, EarlierIncomplete }
    write_disbursement_state: DisbursementState { Ordered, Paid, Failed, Repaid, Empty }
}
