// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::{PbCall, TransactionType, pb};

impl TransactionType for pb::Genesis {
    fn into_call(self) -> PbCall {
        PbCall::Genesis(self)
    }
}

impl TransactionType for pb::RegisterProvince {
    fn into_call(self) -> PbCall {
        PbCall::RegisterProvince(self)
    }
}

impl TransactionType for pb::RegisterArea {
    fn into_call(self) -> PbCall {
        PbCall::RegisterArea(self)
    }
}

impl TransactionType for pb::SetAreaOpen {
    fn into_call(self) -> PbCall {
        PbCall::SetAreaOpen(self)
    }
}

impl TransactionType for pb::SetPolicy {
    fn into_call(self) -> PbCall {
        PbCall::SetPolicy(self)
    }
}

impl TransactionType for pb::RegisterInstitution {
    fn into_call(self) -> PbCall {
        PbCall::RegisterInstitution(self)
    }
}

impl TransactionType for pb::EnrolPerson {
    fn into_call(self) -> PbCall {
        PbCall::EnrolPerson(self)
    }
}

impl TransactionType for pb::CreditAccount {
    fn into_call(self) -> PbCall {
        PbCall::CreditAccount(self)
    }
}

impl TransactionType for pb::ActivateWallet {
    fn into_call(self) -> PbCall {
        PbCall::ActivateWallet(self)
    }
}

impl TransactionType for pb::ProposeRelation {
    fn into_call(self) -> PbCall {
        PbCall::ProposeRelation(self)
    }
}

impl TransactionType for pb::AcceptRelation {
    fn into_call(self) -> PbCall {
        PbCall::AcceptRelation(self)
    }
}

impl TransactionType for pb::DeclineRelation {
    fn into_call(self) -> PbCall {
        PbCall::DeclineRelation(self)
    }
}

impl TransactionType for pb::SetQuota {
    fn into_call(self) -> PbCall {
        PbCall::SetQuota(self)
    }
}

impl TransactionType for pb::ReduceQuota {
    fn into_call(self) -> PbCall {
        PbCall::ReduceQuota(self)
    }
}

impl TransactionType for pb::SetPriority {
    fn into_call(self) -> PbCall {
        PbCall::SetPriority(self)
    }
}

impl TransactionType for pb::Settle {
    fn into_call(self) -> PbCall {
        PbCall::Settle(self)
    }
}

impl TransactionType for pb::Refund {
    fn into_call(self) -> PbCall {
        PbCall::Refund(self)
    }
}

impl TransactionType for pb::ReleaseRelation {
    fn into_call(self) -> PbCall {
        PbCall::ReleaseRelation(self)
    }
}

impl TransactionType for pb::Tick {
    fn into_call(self) -> PbCall {
        PbCall::Tick(self)
    }
}

impl TransactionType for pb::AcceptOffer {
    fn into_call(self) -> PbCall {
        PbCall::AcceptOffer(self)
    }
}

impl TransactionType for pb::DeclineOffer {
    fn into_call(self) -> PbCall {
        PbCall::DeclineOffer(self)
    }
}

impl TransactionType for pb::AuthoriseSpend {
    fn into_call(self) -> PbCall {
        PbCall::AuthoriseSpend(self)
    }
}

impl TransactionType for pb::ConfirmSpend {
    fn into_call(self) -> PbCall {
        PbCall::ConfirmSpend(self)
    }
}

impl TransactionType for pb::VoidSpend {
    fn into_call(self) -> PbCall {
        PbCall::VoidSpend(self)
    }
}

impl TransactionType for pb::PayPremium {
    fn into_call(self) -> PbCall {
        PbCall::PayPremium(self)
    }
}

impl TransactionType for pb::Reverse {
    fn into_call(self) -> PbCall {
        PbCall::Reverse(self)
    }
}

impl TransactionType for pb::SetInsuranceStatus {
    fn into_call(self) -> PbCall {
        PbCall::SetInsuranceStatus(self)
    }
}

impl TransactionType for pb::SetRetired {
    fn into_call(self) -> PbCall {
        PbCall::SetRetired(self)
    }
}

impl TransactionType for pb::TerminateInsurance {
    fn into_call(self) -> PbCall {
        PbCall::TerminateInsurance(self)
    }
}

impl TransactionType for pb::RegisterDeath {
    fn into_call(self) -> PbCall {
        PbCall::RegisterDeath(self)
    }
}

impl TransactionType for pb::Payout {
    fn into_call(self) -> PbCall {
        PbCall::Payout(self)
    }
}

impl TransactionType for pb::MoveWithinProvince {
    fn into_call(self) -> PbCall {
        PbCall::MoveWithinProvince(self)
    }
}

impl TransactionType for pb::ApplyTransfer {
    fn into_call(self) -> PbCall {
        PbCall::ApplyTransfer(self)
    }
}

impl TransactionType for pb::AcceptTransfer {
    fn into_call(self) -> PbCall {
        PbCall::AcceptTransfer(self)
    }
}

impl TransactionType for pb::SendTransfer {
    fn into_call(self) -> PbCall {
        PbCall::SendTransfer(self)
    }
}

impl TransactionType for pb::ReceiveTransfer {
    fn into_call(self) -> PbCall {
        PbCall::ReceiveTransfer(self)
    }
}

impl TransactionType for pb::CompleteTransfer {
    fn into_call(self) -> PbCall {
        PbCall::CompleteTransfer(self)
    }
}

impl TransactionType for pb::AbandonTransfer {
    fn into_call(self) -> PbCall {
        PbCall::AbandonTransfer(self)
    }
}

impl TransactionType for pb::FailTransfer {
    fn into_call(self) -> PbCall {
        PbCall::FailTransfer(self)
    }
}

impl TransactionType for pb::Suspend {
    fn into_call(self) -> PbCall {
        PbCall::Suspend(self)
    }
}

impl TransactionType for pb::LiftSuspension {
    fn into_call(self) -> PbCall {
        PbCall::LiftSuspension(self)
    }
}

impl TransactionType for pb::SetTariff {
    fn into_call(self) -> PbCall {
        PbCall::SetTariff(self)
    }
}

impl TransactionType for pb::SetCalendar {
    fn into_call(self) -> PbCall {
        PbCall::SetCalendar(self)
    }
}

impl TransactionType for pb::ClosePeriod {
    fn into_call(self) -> PbCall {
        PbCall::ClosePeriod(self)
    }
}

impl TransactionType for pb::ConfirmClearing {
    fn into_call(self) -> PbCall {
        PbCall::ConfirmClearing(self)
    }
}

impl TransactionType for pb::DisputeClearing {
    fn into_call(self) -> PbCall {
        PbCall::DisputeClearing(self)
    }
}

impl TransactionType for pb::PayClearing {
    fn into_call(self) -> PbCall {
        PbCall::PayClearing(self)
    }
}

impl TransactionType for pb::FundPrepayment {
    fn into_call(self) -> PbCall {
        PbCall::FundPrepayment(self)
    }
}

impl TransactionType for pb::AdjustPrepayment {
    fn into_call(self) -> PbCall {
        PbCall::AdjustPrepayment(self)
    }
}

impl TransactionType for pb::DeactivateWallet {
    fn into_call(self) -> PbCall {
        PbCall::DeactivateWallet(self)
    }
}

impl TransactionType for pb::SetTimeBack {
    fn into_call(self) -> PbCall {
        PbCall::SetTimeBack(self)
    }
}

impl TransactionType for pb::SetAreaTerms {
    fn into_call(self) -> PbCall {
        PbCall::SetAreaTerms(self)
    }
}

impl TransactionType for pb::SetProvinceTerms {
    fn into_call(self) -> PbCall {
        PbCall::SetProvinceTerms(self)
    }
}

impl TransactionType for pb::ImportQuota {
    fn into_call(self) -> PbCall {
        PbCall::ImportQuota(self)
    }
}

impl TransactionType for pb::SetDirectLimits {
    fn into_call(self) -> PbCall {
        PbCall::SetDirectLimits(self)
    }
}

impl TransactionType for pb::ReversePayment {
    fn into_call(self) -> PbCall {
        PbCall::ReversePayment(self)
    }
}

impl TransactionType for pb::ActivateRules {
    fn into_call(self) -> PbCall {
        PbCall::ActivateRules(self)
    }
}

impl TransactionType for pb::BookCredit {
    fn into_call(self) -> PbCall {
        PbCall::BookCredit(self)
    }
}

impl TransactionType for pb::DebitAccount {
    fn into_call(self) -> PbCall {
        PbCall::DebitAccount(self)
    }
}

impl TransactionType for pb::SetAccountKeeping {
    fn into_call(self) -> PbCall {
        PbCall::SetAccountKeeping(self)
    }
}

impl TransactionType for pb::FundApplication {
    fn into_call(self) -> PbCall {
        PbCall::FundApplication(self)
    }
}

impl TransactionType for pb::DeclineApplication {
    fn into_call(self) -> PbCall {
        PbCall::DeclineApplication(self)
    }
}

impl TransactionType for pb::FundQuota {
    fn into_call(self) -> PbCall {
        PbCall::FundQuota(self)
    }
}

impl TransactionType for pb::ImportRelation {
    fn into_call(self) -> PbCall {
        PbCall::ImportRelation(self)
    }
}

impl TransactionType for pb::ReplaceId {
    fn into_call(self) -> PbCall {
        PbCall::ReplaceId(self)
    }
}

impl TransactionType for pb::DateDeath {
    fn into_call(self) -> PbCall {
        PbCall::DateDeath(self)
    }
}

impl TransactionType for pb::RevokeDeath {
    fn into_call(self) -> PbCall {
        PbCall::RevokeDeath(self)
    }
}

impl TransactionType for pb::Recover {
    fn into_call(self) -> PbCall {
        PbCall::Recover(self)
    }
}

impl TransactionType for pb::MoveInstitution {
    fn into_call(self) -> PbCall {
        PbCall::MoveInstitution(self)
    }
}

impl TransactionType for pb::ReplaceInstitution {
    fn into_call(self) -> PbCall {
        PbCall::ReplaceInstitution(self)
    }
}

impl TransactionType for pb::MergeArea {
    fn into_call(self) -> PbCall {
        PbCall::MergeArea(self)
    }
}

impl TransactionType for pb::ReturnPayout {
    fn into_call(self) -> PbCall {
        PbCall::ReturnPayout(self)
    }
}

impl TransactionType for pb::RecallClearing {
    fn into_call(self) -> PbCall {
        PbCall::RecallClearing(self)
    }
}

impl TransactionType for pb::ConfirmRecall {
    fn into_call(self) -> PbCall {
        PbCall::ConfirmRecall(self)
    }
}

impl TransactionType for pb::RecallPrepayment {
    fn into_call(self) -> PbCall {
        PbCall::RecallPrepayment(self)
    }
}

impl TransactionType for pb::RecallImport {
    fn into_call(self) -> PbCall {
        PbCall::RecallImport(self)
    }
}

impl TransactionType for pb::TrackCancellation {
    fn into_call(self) -> PbCall {
        PbCall::TrackCancellation(self)
    }
}

impl TransactionType for pb::SetCoverage {
    fn into_call(self) -> PbCall {
        PbCall::SetCoverage(self)
    }
}

impl TransactionType for pb::EnrolAndPropose {
    fn into_call(self) -> PbCall {
        PbCall::EnrolAndPropose(self)
    }
}

impl TransactionType for pb::FreeId {
    fn into_call(self) -> PbCall {
        PbCall::FreeId(self)
    }
}

impl TransactionType for pb::UndoJoin {
    fn into_call(self) -> PbCall {
        PbCall::UndoJoin(self)
    }
}

impl TransactionType for pb::SetRestrictions {
    fn into_call(self) -> PbCall {
        PbCall::SetRestrictions(self)
    }
}

impl TransactionType for pb::ReviseBill {
    fn into_call(self) -> PbCall {
        PbCall::ReviseBill(self)
    }
}

impl TransactionType for pb::ReportExport {
    fn into_call(self) -> PbCall {
        PbCall::ReportExport(self)
    }
}

impl TransactionType for pb::SetPersonKeys {
    fn into_call(self) -> PbCall {
        PbCall::SetPersonKeys(self)
    }
}

impl TransactionType for pb::ReportCaughtUp {
    fn into_call(self) -> PbCall {
        PbCall::ReportCaughtUp(self)
    }
}

impl TransactionType for pb::ReportLostBill {
    fn into_call(self) -> PbCall {
        PbCall::ReportLostBill(self)
    }
}

impl TransactionType for pb::WithdrawRecovery {
    fn into_call(self) -> PbCall {
        PbCall::WithdrawRecovery(self)
    }
}

impl TransactionType for pb::ReportRepeated {
    fn into_call(self) -> PbCall {
        PbCall::ReportRepeated(self)
    }
}

impl TransactionType for pb::ReportSums {
    fn into_call(self) -> PbCall {
        PbCall::ReportSums(self)
    }
}

impl TransactionType for pb::OrderDisbursement {
    fn into_call(self) -> PbCall {
        PbCall::OrderDisbursement(self)
    }
}

impl TransactionType for pb::ReportDisbursement {
    fn into_call(self) -> PbCall {
        PbCall::ReportDisbursement(self)
    }
}

impl TransactionType for pb::AdjustDisbursement {
    fn into_call(self) -> PbCall {
        PbCall::AdjustDisbursement(self)
    }
}

impl TransactionType for pb::NameInstitution {
    fn into_call(self) -> PbCall {
        PbCall::NameInstitution(self)
    }
}
