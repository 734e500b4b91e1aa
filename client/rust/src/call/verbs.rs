// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::{PbCall, Verb, pb};

impl Verb for pb::Genesis {
    fn into_call(self) -> PbCall {
        PbCall::Genesis(self)
    }
}

impl Verb for pb::RegisterProvince {
    fn into_call(self) -> PbCall {
        PbCall::RegisterProvince(self)
    }
}

impl Verb for pb::RegisterArea {
    fn into_call(self) -> PbCall {
        PbCall::RegisterArea(self)
    }
}

impl Verb for pb::SetAreaOpen {
    fn into_call(self) -> PbCall {
        PbCall::SetAreaOpen(self)
    }
}

impl Verb for pb::SetPolicy {
    fn into_call(self) -> PbCall {
        PbCall::SetPolicy(self)
    }
}

impl Verb for pb::RegisterInstitution {
    fn into_call(self) -> PbCall {
        PbCall::RegisterInstitution(self)
    }
}

impl Verb for pb::EnrolPerson {
    fn into_call(self) -> PbCall {
        PbCall::EnrolPerson(self)
    }
}

impl Verb for pb::CreditAccount {
    fn into_call(self) -> PbCall {
        PbCall::CreditAccount(self)
    }
}

impl Verb for pb::ActivateWallet {
    fn into_call(self) -> PbCall {
        PbCall::ActivateWallet(self)
    }
}

impl Verb for pb::ProposeRelation {
    fn into_call(self) -> PbCall {
        PbCall::ProposeRelation(self)
    }
}

impl Verb for pb::AcceptRelation {
    fn into_call(self) -> PbCall {
        PbCall::AcceptRelation(self)
    }
}

impl Verb for pb::DeclineRelation {
    fn into_call(self) -> PbCall {
        PbCall::DeclineRelation(self)
    }
}

impl Verb for pb::SetQuota {
    fn into_call(self) -> PbCall {
        PbCall::SetQuota(self)
    }
}

impl Verb for pb::ReduceQuota {
    fn into_call(self) -> PbCall {
        PbCall::ReduceQuota(self)
    }
}

impl Verb for pb::SetPriority {
    fn into_call(self) -> PbCall {
        PbCall::SetPriority(self)
    }
}

impl Verb for pb::Settle {
    fn into_call(self) -> PbCall {
        PbCall::Settle(self)
    }
}

impl Verb for pb::Refund {
    fn into_call(self) -> PbCall {
        PbCall::Refund(self)
    }
}

impl Verb for pb::ReleaseRelation {
    fn into_call(self) -> PbCall {
        PbCall::ReleaseRelation(self)
    }
}

impl Verb for pb::Tick {
    fn into_call(self) -> PbCall {
        PbCall::Tick(self)
    }
}

impl Verb for pb::AcceptOffer {
    fn into_call(self) -> PbCall {
        PbCall::AcceptOffer(self)
    }
}

impl Verb for pb::DeclineOffer {
    fn into_call(self) -> PbCall {
        PbCall::DeclineOffer(self)
    }
}

impl Verb for pb::AuthoriseSpend {
    fn into_call(self) -> PbCall {
        PbCall::AuthoriseSpend(self)
    }
}

impl Verb for pb::ConfirmSpend {
    fn into_call(self) -> PbCall {
        PbCall::ConfirmSpend(self)
    }
}

impl Verb for pb::VoidSpend {
    fn into_call(self) -> PbCall {
        PbCall::VoidSpend(self)
    }
}

impl Verb for pb::PayPremium {
    fn into_call(self) -> PbCall {
        PbCall::PayPremium(self)
    }
}

impl Verb for pb::Reverse {
    fn into_call(self) -> PbCall {
        PbCall::Reverse(self)
    }
}

impl Verb for pb::SetInsuranceStatus {
    fn into_call(self) -> PbCall {
        PbCall::SetInsuranceStatus(self)
    }
}

impl Verb for pb::SetRetired {
    fn into_call(self) -> PbCall {
        PbCall::SetRetired(self)
    }
}

impl Verb for pb::TerminateInsurance {
    fn into_call(self) -> PbCall {
        PbCall::TerminateInsurance(self)
    }
}

impl Verb for pb::RegisterDeath {
    fn into_call(self) -> PbCall {
        PbCall::RegisterDeath(self)
    }
}

impl Verb for pb::Payout {
    fn into_call(self) -> PbCall {
        PbCall::Payout(self)
    }
}

impl Verb for pb::MoveWithinProvince {
    fn into_call(self) -> PbCall {
        PbCall::MoveWithinProvince(self)
    }
}

impl Verb for pb::ApplyTransfer {
    fn into_call(self) -> PbCall {
        PbCall::ApplyTransfer(self)
    }
}

impl Verb for pb::AcceptTransfer {
    fn into_call(self) -> PbCall {
        PbCall::AcceptTransfer(self)
    }
}

impl Verb for pb::SendTransfer {
    fn into_call(self) -> PbCall {
        PbCall::SendTransfer(self)
    }
}

impl Verb for pb::ReceiveTransfer {
    fn into_call(self) -> PbCall {
        PbCall::ReceiveTransfer(self)
    }
}

impl Verb for pb::CompleteTransfer {
    fn into_call(self) -> PbCall {
        PbCall::CompleteTransfer(self)
    }
}

impl Verb for pb::AbandonTransfer {
    fn into_call(self) -> PbCall {
        PbCall::AbandonTransfer(self)
    }
}

impl Verb for pb::FailTransfer {
    fn into_call(self) -> PbCall {
        PbCall::FailTransfer(self)
    }
}

impl Verb for pb::Suspend {
    fn into_call(self) -> PbCall {
        PbCall::Suspend(self)
    }
}

impl Verb for pb::LiftSuspension {
    fn into_call(self) -> PbCall {
        PbCall::LiftSuspension(self)
    }
}

impl Verb for pb::SetTariff {
    fn into_call(self) -> PbCall {
        PbCall::SetTariff(self)
    }
}

impl Verb for pb::SetCalendar {
    fn into_call(self) -> PbCall {
        PbCall::SetCalendar(self)
    }
}

impl Verb for pb::ClosePeriod {
    fn into_call(self) -> PbCall {
        PbCall::ClosePeriod(self)
    }
}

impl Verb for pb::ConfirmClearing {
    fn into_call(self) -> PbCall {
        PbCall::ConfirmClearing(self)
    }
}

impl Verb for pb::DisputeClearing {
    fn into_call(self) -> PbCall {
        PbCall::DisputeClearing(self)
    }
}

impl Verb for pb::PayClearing {
    fn into_call(self) -> PbCall {
        PbCall::PayClearing(self)
    }
}

impl Verb for pb::FundPrepayment {
    fn into_call(self) -> PbCall {
        PbCall::FundPrepayment(self)
    }
}

impl Verb for pb::AdjustPrepayment {
    fn into_call(self) -> PbCall {
        PbCall::AdjustPrepayment(self)
    }
}

impl Verb for pb::DeactivateWallet {
    fn into_call(self) -> PbCall {
        PbCall::DeactivateWallet(self)
    }
}

impl Verb for pb::SetTimeBack {
    fn into_call(self) -> PbCall {
        PbCall::SetTimeBack(self)
    }
}

impl Verb for pb::SetAreaTerms {
    fn into_call(self) -> PbCall {
        PbCall::SetAreaTerms(self)
    }
}

impl Verb for pb::SetProvinceTerms {
    fn into_call(self) -> PbCall {
        PbCall::SetProvinceTerms(self)
    }
}

impl Verb for pb::ImportQuota {
    fn into_call(self) -> PbCall {
        PbCall::ImportQuota(self)
    }
}

impl Verb for pb::SetDirectLimits {
    fn into_call(self) -> PbCall {
        PbCall::SetDirectLimits(self)
    }
}

impl Verb for pb::ReversePayment {
    fn into_call(self) -> PbCall {
        PbCall::ReversePayment(self)
    }
}

impl Verb for pb::ActivateRules {
    fn into_call(self) -> PbCall {
        PbCall::ActivateRules(self)
    }
}

impl Verb for pb::BookCredit {
    fn into_call(self) -> PbCall {
        PbCall::BookCredit(self)
    }
}

impl Verb for pb::DebitAccount {
    fn into_call(self) -> PbCall {
        PbCall::DebitAccount(self)
    }
}

impl Verb for pb::SetAccountKeeping {
    fn into_call(self) -> PbCall {
        PbCall::SetAccountKeeping(self)
    }
}

impl Verb for pb::FundApplication {
    fn into_call(self) -> PbCall {
        PbCall::FundApplication(self)
    }
}

impl Verb for pb::DeclineApplication {
    fn into_call(self) -> PbCall {
        PbCall::DeclineApplication(self)
    }
}

impl Verb for pb::FundQuota {
    fn into_call(self) -> PbCall {
        PbCall::FundQuota(self)
    }
}

impl Verb for pb::ImportRelation {
    fn into_call(self) -> PbCall {
        PbCall::ImportRelation(self)
    }
}

impl Verb for pb::ReplaceId {
    fn into_call(self) -> PbCall {
        PbCall::ReplaceId(self)
    }
}

impl Verb for pb::DateDeath {
    fn into_call(self) -> PbCall {
        PbCall::DateDeath(self)
    }
}

impl Verb for pb::RevokeDeath {
    fn into_call(self) -> PbCall {
        PbCall::RevokeDeath(self)
    }
}

impl Verb for pb::Recover {
    fn into_call(self) -> PbCall {
        PbCall::Recover(self)
    }
}

impl Verb for pb::MoveInstitution {
    fn into_call(self) -> PbCall {
        PbCall::MoveInstitution(self)
    }
}

impl Verb for pb::ReplaceInstitution {
    fn into_call(self) -> PbCall {
        PbCall::ReplaceInstitution(self)
    }
}

impl Verb for pb::MergeArea {
    fn into_call(self) -> PbCall {
        PbCall::MergeArea(self)
    }
}

impl Verb for pb::ReturnPayout {
    fn into_call(self) -> PbCall {
        PbCall::ReturnPayout(self)
    }
}

impl Verb for pb::RecallClearing {
    fn into_call(self) -> PbCall {
        PbCall::RecallClearing(self)
    }
}

impl Verb for pb::ConfirmRecall {
    fn into_call(self) -> PbCall {
        PbCall::ConfirmRecall(self)
    }
}

impl Verb for pb::RecallPrepayment {
    fn into_call(self) -> PbCall {
        PbCall::RecallPrepayment(self)
    }
}

impl Verb for pb::RecallImport {
    fn into_call(self) -> PbCall {
        PbCall::RecallImport(self)
    }
}

impl Verb for pb::TrackCancellation {
    fn into_call(self) -> PbCall {
        PbCall::TrackCancellation(self)
    }
}

impl Verb for pb::SetCoverage {
    fn into_call(self) -> PbCall {
        PbCall::SetCoverage(self)
    }
}

impl Verb for pb::EnrolAndPropose {
    fn into_call(self) -> PbCall {
        PbCall::EnrolAndPropose(self)
    }
}

impl Verb for pb::FreeId {
    fn into_call(self) -> PbCall {
        PbCall::FreeId(self)
    }
}

impl Verb for pb::UndoJoin {
    fn into_call(self) -> PbCall {
        PbCall::UndoJoin(self)
    }
}

impl Verb for pb::SetRestrictions {
    fn into_call(self) -> PbCall {
        PbCall::SetRestrictions(self)
    }
}

impl Verb for pb::ReviseBill {
    fn into_call(self) -> PbCall {
        PbCall::ReviseBill(self)
    }
}

impl Verb for pb::ReportExport {
    fn into_call(self) -> PbCall {
        PbCall::ReportExport(self)
    }
}

impl Verb for pb::SetPersonKeys {
    fn into_call(self) -> PbCall {
        PbCall::SetPersonKeys(self)
    }
}

impl Verb for pb::ReportCaughtUp {
    fn into_call(self) -> PbCall {
        PbCall::ReportCaughtUp(self)
    }
}

impl Verb for pb::ReportLostBill {
    fn into_call(self) -> PbCall {
        PbCall::ReportLostBill(self)
    }
}

impl Verb for pb::WithdrawRecovery {
    fn into_call(self) -> PbCall {
        PbCall::WithdrawRecovery(self)
    }
}

impl Verb for pb::ReportRepeated {
    fn into_call(self) -> PbCall {
        PbCall::ReportRepeated(self)
    }
}

impl Verb for pb::ReportSums {
    fn into_call(self) -> PbCall {
        PbCall::ReportSums(self)
    }
}
