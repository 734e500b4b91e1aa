// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::*;
#[cfg(test)]
use crate::tests::values::{Random, RandomSource};

/// Reads the payload of a transaction.
pub fn call_from_proto(call: &PbCall) -> Result<Call, BadField> {
    let (name, result) = match call {
        PbCall::Genesis(message) => ("genesis", Read::read(message).map(Call::Genesis)),
        PbCall::RegisterProvince(message) => {
            ("register_province", Read::read(message).map(Call::RegisterProvince))
        }
        PbCall::RegisterArea(message) => ("register_area", Read::read(message).map(Call::RegisterArea)),
        PbCall::SetAreaOpen(message) => ("set_area_open", Read::read(message).map(Call::SetAreaOpen)),
        PbCall::SetPolicy(message) => ("set_policy", Read::read(message).map(Call::SetPolicy)),
        PbCall::RegisterInstitution(message) => {
            ("register_institution", Read::read(message).map(Call::RegisterInstitution))
        }
        PbCall::EnrolPerson(message) => ("enrol_person", Read::read(message).map(Call::EnrolPerson)),
        PbCall::CreditAccount(message) => ("credit_account", Read::read(message).map(Call::CreditAccount)),
        PbCall::ActivateWallet(message) => ("activate_wallet", Read::read(message).map(Call::ActivateWallet)),
        PbCall::ProposeRelation(message) => {
            ("propose_relation", Read::read(message).map(Call::ProposeRelation))
        }
        PbCall::AcceptRelation(message) => ("accept_relation", Read::read(message).map(Call::AcceptRelation)),
        PbCall::DeclineRelation(message) => {
            ("decline_relation", Read::read(message).map(Call::DeclineRelation))
        }
        PbCall::SetQuota(message) => ("set_quota", Read::read(message).map(Call::SetQuota)),
        PbCall::ReduceQuota(message) => ("reduce_quota", Read::read(message).map(Call::ReduceQuota)),
        PbCall::SetPriority(message) => ("set_priority", Read::read(message).map(Call::SetPriority)),
        PbCall::Settle(message) => ("settle", Read::read(message).map(Call::Settle)),
        PbCall::Refund(message) => ("refund", Read::read(message).map(Call::Refund)),
        PbCall::ReleaseRelation(message) => {
            ("release_relation", Read::read(message).map(Call::ReleaseRelation))
        }
        PbCall::Tick(message) => ("tick", Read::read(message).map(Call::Tick)),
        PbCall::AcceptOffer(message) => ("accept_offer", Read::read(message).map(Call::AcceptOffer)),
        PbCall::DeclineOffer(message) => ("decline_offer", Read::read(message).map(Call::DeclineOffer)),
        PbCall::AuthoriseSpend(message) => ("authorise_spend", Read::read(message).map(Call::AuthoriseSpend)),
        PbCall::ConfirmSpend(message) => ("confirm_spend", Read::read(message).map(Call::ConfirmSpend)),
        PbCall::VoidSpend(message) => ("void_spend", Read::read(message).map(Call::VoidSpend)),
        PbCall::PayPremium(message) => ("pay_premium", Read::read(message).map(Call::PayPremium)),
        PbCall::Reverse(message) => ("reverse", Read::read(message).map(Call::Reverse)),
        PbCall::SetInsuranceStatus(message) => {
            ("set_insurance_status", Read::read(message).map(Call::SetInsuranceStatus))
        }
        PbCall::SetRetired(message) => ("set_retired", Read::read(message).map(Call::SetRetired)),
        PbCall::TerminateInsurance(message) => {
            ("terminate_insurance", Read::read(message).map(Call::TerminateInsurance))
        }
        PbCall::RegisterDeath(message) => ("register_death", Read::read(message).map(Call::RegisterDeath)),
        PbCall::Payout(message) => ("payout", Read::read(message).map(Call::Payout)),
        PbCall::MoveWithinProvince(message) => {
            ("move_within_province", Read::read(message).map(Call::MoveWithinProvince))
        }
        PbCall::ApplyTransfer(message) => ("apply_transfer", Read::read(message).map(Call::ApplyTransfer)),
        PbCall::AcceptTransfer(message) => ("accept_transfer", Read::read(message).map(Call::AcceptTransfer)),
        PbCall::SendTransfer(message) => ("send_transfer", Read::read(message).map(Call::SendTransfer)),
        PbCall::ReceiveTransfer(message) => {
            ("receive_transfer", Read::read(message).map(Call::ReceiveTransfer))
        }
        PbCall::CompleteTransfer(message) => {
            ("complete_transfer", Read::read(message).map(Call::CompleteTransfer))
        }
        PbCall::AbandonTransfer(message) => {
            ("abandon_transfer", Read::read(message).map(Call::AbandonTransfer))
        }
        PbCall::FailTransfer(message) => ("fail_transfer", Read::read(message).map(Call::FailTransfer)),
        PbCall::Suspend(message) => ("suspend", Read::read(message).map(Call::Suspend)),
        PbCall::LiftSuspension(message) => ("lift_suspension", Read::read(message).map(Call::LiftSuspension)),
        PbCall::SetTariff(message) => ("set_tariff", Read::read(message).map(Call::SetTariff)),
        PbCall::SetCalendar(message) => ("set_calendar", Read::read(message).map(Call::SetCalendar)),
        PbCall::ClosePeriod(message) => ("close_period", Read::read(message).map(Call::ClosePeriod)),
        PbCall::ConfirmClearing(message) => {
            ("confirm_clearing", Read::read(message).map(Call::ConfirmClearing))
        }
        PbCall::DisputeClearing(message) => {
            ("dispute_clearing", Read::read(message).map(Call::DisputeClearing))
        }
        PbCall::PayClearing(message) => ("pay_clearing", Read::read(message).map(Call::PayClearing)),
        PbCall::FundPrepayment(message) => ("fund_prepayment", Read::read(message).map(Call::FundPrepayment)),
        PbCall::AdjustPrepayment(message) => {
            ("adjust_prepayment", Read::read(message).map(Call::AdjustPrepayment))
        }
        PbCall::DeactivateWallet(message) => {
            ("deactivate_wallet", Read::read(message).map(Call::DeactivateWallet))
        }
        PbCall::SetTimeBack(message) => ("set_time_back", Read::read(message).map(Call::SetTimeBack)),
        PbCall::SetAreaTerms(message) => ("set_area_terms", Read::read(message).map(Call::SetAreaTerms)),
        PbCall::SetProvinceTerms(message) => {
            ("set_province_terms", Read::read(message).map(Call::SetProvinceTerms))
        }
        PbCall::ImportQuota(message) => ("import_quota", Read::read(message).map(Call::ImportQuota)),
        PbCall::SetDirectLimits(message) => {
            ("set_direct_limits", Read::read(message).map(Call::SetDirectLimits))
        }
        PbCall::ReversePayment(message) => ("reverse_payment", Read::read(message).map(Call::ReversePayment)),
        PbCall::ActivateRules(message) => ("activate_rules", Read::read(message).map(Call::ActivateRules)),
        PbCall::BookCredit(message) => ("book_credit", Read::read(message).map(Call::BookCredit)),
        PbCall::DebitAccount(message) => ("debit_account", Read::read(message).map(Call::DebitAccount)),
        PbCall::SetAccountKeeping(message) => {
            ("set_account_keeping", Read::read(message).map(Call::SetAccountKeeping))
        }
        PbCall::FundApplication(message) => {
            ("fund_application", Read::read(message).map(Call::FundApplication))
        }
        PbCall::DeclineApplication(message) => {
            ("decline_application", Read::read(message).map(Call::DeclineApplication))
        }
        PbCall::FundQuota(message) => ("fund_quota", Read::read(message).map(Call::FundQuota)),
        PbCall::ImportRelation(message) => ("import_relation", Read::read(message).map(Call::ImportRelation)),
        PbCall::ReplaceId(message) => ("replace_id", Read::read(message).map(Call::ReplaceId)),
        PbCall::DateDeath(message) => ("date_death", Read::read(message).map(Call::DateDeath)),
        PbCall::RevokeDeath(message) => ("revoke_death", Read::read(message).map(Call::RevokeDeath)),
        PbCall::Recover(message) => ("recover", Read::read(message).map(Call::Recover)),
        PbCall::MoveInstitution(message) => {
            ("move_institution", Read::read(message).map(Call::MoveInstitution))
        }
        PbCall::ReplaceInstitution(message) => {
            ("replace_institution", Read::read(message).map(Call::ReplaceInstitution))
        }
        PbCall::MergeArea(message) => ("merge_area", Read::read(message).map(Call::MergeArea)),
        PbCall::ReturnPayout(message) => ("return_payout", Read::read(message).map(Call::ReturnPayout)),
        PbCall::RecallClearing(message) => ("recall_clearing", Read::read(message).map(Call::RecallClearing)),
        PbCall::ConfirmRecall(message) => ("confirm_recall", Read::read(message).map(Call::ConfirmRecall)),
        PbCall::RecallPrepayment(message) => {
            ("recall_prepayment", Read::read(message).map(Call::RecallPrepayment))
        }
        PbCall::RecallImport(message) => ("recall_import", Read::read(message).map(Call::RecallImport)),
        PbCall::TrackCancellation(message) => {
            ("track_cancellation", Read::read(message).map(Call::TrackCancellation))
        }
        PbCall::SetCoverage(message) => ("set_coverage", Read::read(message).map(Call::SetCoverage)),
        PbCall::EnrolAndPropose(message) => {
            ("enrol_and_propose", Read::read(message).map(Call::ProposeRelation))
        }
        PbCall::FreeId(message) => ("free_id", Read::read(message).map(Call::FreeId)),
        PbCall::UndoJoin(message) => ("undo_join", Read::read(message).map(Call::UndoJoin)),
        PbCall::SetRestrictions(message) => {
            ("set_restrictions", Read::read(message).map(Call::SetRestrictions))
        }
        PbCall::ReviseBill(message) => ("revise_bill", Read::read(message).map(Call::ReviseBill)),
        PbCall::ReportExport(message) => ("report_export", Read::read(message).map(Call::ReportExport)),
        PbCall::SetPersonKeys(message) => ("set_person_keys", Read::read(message).map(Call::SetPersonKeys)),
        PbCall::ReportCaughtUp(message) => {
            ("report_caught_up", Read::read(message).map(Call::ReportCaughtUp))
        }
        PbCall::ReportLostBill(message) => {
            ("report_lost_bill", Read::read(message).map(Call::ReportLostBill))
        }
        PbCall::WithdrawRecovery(message) => {
            ("withdraw_recovery", Read::read(message).map(Call::WithdrawRecovery))
        }
        PbCall::ReportRepeated(message) => ("report_repeated", Read::read(message).map(Call::ReportRepeated)),
        PbCall::ReportSums(message) => ("report_sums", Read::read(message).map(Call::ReportSums)),
        PbCall::OrderDisbursement(message) => {
            ("order_disbursement", Read::read(message).map(Call::OrderDisbursement))
        }
        PbCall::ReportDisbursement(message) => {
            ("report_disbursement", Read::read(message).map(Call::ReportDisbursement))
        }
        PbCall::AdjustDisbursement(message) => {
            ("adjust_disbursement", Read::read(message).map(Call::AdjustDisbursement))
        }
        PbCall::NameInstitution(message) => {
            ("name_institution", Read::read(message).map(Call::NameInstitution))
        }
    };
    result.map_err(|error| error.within(name))
}

/// Writes the payload of a transaction.
pub fn call_to_proto(call: &Call) -> PbCall {
    match call {
        Call::Genesis(payload) => PbCall::Genesis(payload.write()),
        Call::RegisterProvince(payload) => PbCall::RegisterProvince(payload.write()),
        Call::RegisterArea(payload) => PbCall::RegisterArea(payload.write()),
        Call::SetAreaOpen(payload) => PbCall::SetAreaOpen(payload.write()),
        Call::SetPolicy(payload) => PbCall::SetPolicy(payload.write()),
        Call::RegisterInstitution(payload) => PbCall::RegisterInstitution(payload.write()),
        Call::EnrolPerson(payload) => PbCall::EnrolPerson(payload.write()),
        Call::CreditAccount(payload) => PbCall::CreditAccount(payload.write()),
        Call::ActivateWallet(payload) => PbCall::ActivateWallet(payload.write()),
        Call::ProposeRelation(payload) => write_proposal(payload),
        Call::AcceptRelation(payload) => PbCall::AcceptRelation(payload.write()),
        Call::DeclineRelation(payload) => PbCall::DeclineRelation(payload.write()),
        Call::SetQuota(payload) => PbCall::SetQuota(payload.write()),
        Call::ReduceQuota(payload) => PbCall::ReduceQuota(payload.write()),
        Call::SetPriority(payload) => PbCall::SetPriority(payload.write()),
        Call::Settle(payload) => PbCall::Settle(payload.write()),
        Call::Refund(payload) => PbCall::Refund(payload.write()),
        Call::ReleaseRelation(payload) => PbCall::ReleaseRelation(payload.write()),
        Call::Tick(payload) => PbCall::Tick(payload.write()),
        Call::AcceptOffer(payload) => PbCall::AcceptOffer(payload.write()),
        Call::DeclineOffer(payload) => PbCall::DeclineOffer(payload.write()),
        Call::AuthoriseSpend(payload) => PbCall::AuthoriseSpend(payload.write()),
        Call::ConfirmSpend(payload) => PbCall::ConfirmSpend(payload.write()),
        Call::VoidSpend(payload) => PbCall::VoidSpend(payload.write()),
        Call::PayPremium(payload) => PbCall::PayPremium(payload.write()),
        Call::Reverse(payload) => PbCall::Reverse(payload.write()),
        Call::SetInsuranceStatus(payload) => PbCall::SetInsuranceStatus(payload.write()),
        Call::SetRetired(payload) => PbCall::SetRetired(payload.write()),
        Call::TerminateInsurance(payload) => PbCall::TerminateInsurance(payload.write()),
        Call::RegisterDeath(payload) => PbCall::RegisterDeath(payload.write()),
        Call::Payout(payload) => PbCall::Payout(payload.write()),
        Call::MoveWithinProvince(payload) => PbCall::MoveWithinProvince(payload.write()),
        Call::ApplyTransfer(payload) => PbCall::ApplyTransfer(payload.write()),
        Call::AcceptTransfer(payload) => PbCall::AcceptTransfer(payload.write()),
        Call::SendTransfer(payload) => PbCall::SendTransfer(payload.write()),
        Call::ReceiveTransfer(payload) => PbCall::ReceiveTransfer(payload.write()),
        Call::CompleteTransfer(payload) => PbCall::CompleteTransfer(payload.write()),
        Call::AbandonTransfer(payload) => PbCall::AbandonTransfer(payload.write()),
        Call::FailTransfer(payload) => PbCall::FailTransfer(payload.write()),
        Call::Suspend(payload) => PbCall::Suspend(payload.write()),
        Call::LiftSuspension(payload) => PbCall::LiftSuspension(payload.write()),
        Call::SetTariff(payload) => PbCall::SetTariff(payload.write()),
        Call::SetCalendar(payload) => PbCall::SetCalendar(payload.write()),
        Call::ClosePeriod(payload) => PbCall::ClosePeriod(payload.write()),
        Call::ConfirmClearing(payload) => PbCall::ConfirmClearing(payload.write()),
        Call::DisputeClearing(payload) => PbCall::DisputeClearing(payload.write()),
        Call::PayClearing(payload) => PbCall::PayClearing(payload.write()),
        Call::FundPrepayment(payload) => PbCall::FundPrepayment(payload.write()),
        Call::AdjustPrepayment(payload) => PbCall::AdjustPrepayment(payload.write()),
        Call::DeactivateWallet(payload) => PbCall::DeactivateWallet(payload.write()),
        Call::SetTimeBack(payload) => PbCall::SetTimeBack(payload.write()),
        Call::SetAreaTerms(payload) => PbCall::SetAreaTerms(payload.write()),
        Call::SetProvinceTerms(payload) => PbCall::SetProvinceTerms(payload.write()),
        Call::ImportQuota(payload) => PbCall::ImportQuota(payload.write()),
        Call::SetDirectLimits(payload) => PbCall::SetDirectLimits(payload.write()),
        Call::ReversePayment(payload) => PbCall::ReversePayment(payload.write()),
        Call::ActivateRules(payload) => PbCall::ActivateRules(payload.write()),
        Call::BookCredit(payload) => PbCall::BookCredit(payload.write()),
        Call::DebitAccount(payload) => PbCall::DebitAccount(payload.write()),
        Call::SetAccountKeeping(payload) => PbCall::SetAccountKeeping(payload.write()),
        Call::FundApplication(payload) => PbCall::FundApplication(payload.write()),
        Call::DeclineApplication(payload) => PbCall::DeclineApplication(payload.write()),
        Call::FundQuota(payload) => PbCall::FundQuota(payload.write()),
        Call::ImportRelation(payload) => PbCall::ImportRelation(payload.write()),
        Call::ReplaceId(payload) => PbCall::ReplaceId(payload.write()),
        Call::DateDeath(payload) => PbCall::DateDeath(payload.write()),
        Call::RevokeDeath(payload) => PbCall::RevokeDeath(payload.write()),
        Call::Recover(payload) => PbCall::Recover(payload.write()),
        Call::MoveInstitution(payload) => PbCall::MoveInstitution(payload.write()),
        Call::ReplaceInstitution(payload) => PbCall::ReplaceInstitution(payload.write()),
        Call::MergeArea(payload) => PbCall::MergeArea(payload.write()),
        Call::ReturnPayout(payload) => PbCall::ReturnPayout(payload.write()),
        Call::RecallClearing(payload) => PbCall::RecallClearing(payload.write()),
        Call::ConfirmRecall(payload) => PbCall::ConfirmRecall(payload.write()),
        Call::RecallPrepayment(payload) => PbCall::RecallPrepayment(payload.write()),
        Call::RecallImport(payload) => PbCall::RecallImport(payload.write()),
        Call::TrackCancellation(payload) => PbCall::TrackCancellation(payload.write()),
        Call::SetCoverage(payload) => PbCall::SetCoverage(payload.write()),
        Call::FreeId(payload) => PbCall::FreeId(payload.write()),
        Call::UndoJoin(payload) => PbCall::UndoJoin(payload.write()),
        Call::SetRestrictions(payload) => PbCall::SetRestrictions(payload.write()),
        Call::ReviseBill(payload) => PbCall::ReviseBill(payload.write()),
        Call::ReportExport(payload) => PbCall::ReportExport(payload.write()),
        Call::SetPersonKeys(payload) => PbCall::SetPersonKeys(payload.write()),
        Call::ReportCaughtUp(payload) => PbCall::ReportCaughtUp(payload.write()),
        Call::ReportLostBill(payload) => PbCall::ReportLostBill(payload.write()),
        Call::WithdrawRecovery(payload) => PbCall::WithdrawRecovery(payload.write()),
        Call::ReportRepeated(payload) => PbCall::ReportRepeated(payload.write()),
        Call::ReportSums(payload) => PbCall::ReportSums(payload.write()),
        Call::OrderDisbursement(payload) => PbCall::OrderDisbursement(payload.write()),
        Call::ReportDisbursement(payload) => PbCall::ReportDisbursement(payload.write()),
        Call::AdjustDisbursement(payload) => PbCall::AdjustDisbursement(payload.write()),
        Call::NameInstitution(payload) => PbCall::NameInstitution(payload.write()),
    }
}

conversions! {
    Genesis { cluster, policy }
    RegisterProvince { province, kinship, effective }
    RegisterArea { area }
    SetAreaOpen { area, from, until }
    SetPolicy { effective, policy }
    RegisterInstitution { institution, kind, area, wallet_open }
    EnrolPerson { person, insurance, area, retired }
    CreditAccount { person, amount, period }
    ActivateWallet { person }
    AcceptRelation { relation }
    DeclineRelation { relation }
    ReduceQuota { relation, amount }
    SetPriority { beneficiary, order }
    Refund { payment, amount }
    ReleaseRelation { relation }
    Tick {  }
    AcceptOffer { offer }
    DeclineOffer { offer }
    ConfirmSpend { hold, amount }
    VoidSpend { hold }
    Reverse { original }
    SetRetired { person, retired }
    TerminateInsurance { person, reason }
    RegisterDeath { person }
    Payout { person, reason, amount }
    MoveWithinProvince { person, to }
    ApplyTransfer { person, to }
    AcceptTransfer { case }
    SendTransfer { case }
    ReceiveTransfer { case }
    CompleteTransfer { case }
    AbandonTransfer { case }
    FailTransfer { case }
    Suspend { party, reason, file }
    LiftSuspension { party, file }
    ClosePeriod { month }
    ConfirmClearing { month, payer, payee, amount }
    DisputeClearing { month, payer, payee, reason, file }
    PayClearing { month, payer, payee, amount }
    FundPrepayment { province, amount }
    AdjustPrepayment { province, size }
    DeactivateWallet { person }
    SetTimeBack {  }
    SetAreaTerms { area, effective, terms }
    SetProvinceTerms { province, effective, terms }
    ImportQuota { relation, amount }
    ReversePayment { reference }
    DebitAccount { person, amount, reason, reference }
    SetAccountKeeping { province, effective, outside, application_seconds }
    FundApplication { application, reference }
    DeclineApplication { application, reason }
    ImportRelation { donor, beneficiary, kinship, since, direct }
    ReplaceId { person, new_id, file }
    DateDeath { person, day, file }
    RevokeDeath { person, file }
    Recover { payment, amount, file }
    MoveInstitution { institution, area, file }
    ReplaceInstitution { institution, successor, file }
    MergeArea { area, pool, month, file }
    ReturnPayout { person, amount, file }
    RecallClearing { month, payer, payee, amount, file }
    ConfirmRecall { month, payer, payee, amount }
    RecallPrepayment { province, amount, file }
    RecallImport { relation, amount, file }
    TrackCancellation { payment, reference, step, number, booked_on }
    SetCoverage { person, covered }
    FreeId { id, new_id, file }
    UndoJoin { person, file }
    SetRestrictions { seals_from, removed_nodes, revocation_lists }
    SetPersonKeys { fingerprints }
    ReportCaughtUp { province, withdrawn }
    ReportLostBill { bill }
    WithdrawRecovery { recovery, file }
    ReportRepeated { program, restored_at }
    ReportSums { day, classes, agree }
    OrderDisbursement { institution, area, month, ordinal, charged, refunded, amount, payees }
    ReportDisbursement { institution, area, month, ordinal, failed }
    AdjustDisbursement { institution, area, amount, repaid, file }
    NameInstitution { institution, name }
}

/// A random call of each transaction type.
#[cfg(test)]
pub fn random_calls(source: &mut RandomSource) -> Vec<Call> {
    vec![
        Call::Genesis(Random::random(source)),
        Call::RegisterProvince(Random::random(source)),
        Call::RegisterArea(Random::random(source)),
        Call::SetAreaOpen(Random::random(source)),
        Call::SetPolicy(Random::random(source)),
        Call::RegisterInstitution(Random::random(source)),
        Call::EnrolPerson(Random::random(source)),
        Call::CreditAccount(Random::random(source)),
        Call::ActivateWallet(Random::random(source)),
        Call::ProposeRelation(Random::random(source)),
        Call::AcceptRelation(Random::random(source)),
        Call::DeclineRelation(Random::random(source)),
        Call::SetQuota(Random::random(source)),
        Call::ReduceQuota(Random::random(source)),
        Call::SetPriority(Random::random(source)),
        Call::Settle(Random::random(source)),
        Call::Refund(Random::random(source)),
        Call::ReleaseRelation(Random::random(source)),
        Call::Tick(Random::random(source)),
        Call::AcceptOffer(Random::random(source)),
        Call::DeclineOffer(Random::random(source)),
        Call::AuthoriseSpend(Random::random(source)),
        Call::ConfirmSpend(Random::random(source)),
        Call::VoidSpend(Random::random(source)),
        Call::PayPremium(Random::random(source)),
        Call::Reverse(Random::random(source)),
        Call::SetInsuranceStatus(Random::random(source)),
        Call::SetRetired(Random::random(source)),
        Call::TerminateInsurance(Random::random(source)),
        Call::RegisterDeath(Random::random(source)),
        Call::Payout(Random::random(source)),
        Call::MoveWithinProvince(Random::random(source)),
        Call::ApplyTransfer(Random::random(source)),
        Call::AcceptTransfer(Random::random(source)),
        Call::SendTransfer(Random::random(source)),
        Call::ReceiveTransfer(Random::random(source)),
        Call::CompleteTransfer(Random::random(source)),
        Call::AbandonTransfer(Random::random(source)),
        Call::FailTransfer(Random::random(source)),
        Call::Suspend(Random::random(source)),
        Call::LiftSuspension(Random::random(source)),
        Call::SetTariff(Random::random(source)),
        Call::SetCalendar(Random::random(source)),
        Call::ClosePeriod(Random::random(source)),
        Call::ConfirmClearing(Random::random(source)),
        Call::DisputeClearing(Random::random(source)),
        Call::PayClearing(Random::random(source)),
        Call::FundPrepayment(Random::random(source)),
        Call::AdjustPrepayment(Random::random(source)),
        Call::DeactivateWallet(Random::random(source)),
        Call::SetTimeBack(Random::random(source)),
        Call::SetAreaTerms(Random::random(source)),
        Call::SetProvinceTerms(Random::random(source)),
        Call::ImportQuota(Random::random(source)),
        Call::SetDirectLimits(Random::random(source)),
        Call::ReversePayment(Random::random(source)),
        Call::ActivateRules(Random::random(source)),
        Call::BookCredit(Random::random(source)),
        Call::DebitAccount(Random::random(source)),
        Call::SetAccountKeeping(Random::random(source)),
        Call::FundApplication(Random::random(source)),
        Call::DeclineApplication(Random::random(source)),
        Call::FundQuota(Random::random(source)),
        Call::ImportRelation(Random::random(source)),
        Call::ReplaceId(Random::random(source)),
        Call::DateDeath(Random::random(source)),
        Call::RevokeDeath(Random::random(source)),
        Call::Recover(Random::random(source)),
        Call::MoveInstitution(Random::random(source)),
        Call::ReplaceInstitution(Random::random(source)),
        Call::MergeArea(Random::random(source)),
        Call::ReturnPayout(Random::random(source)),
        Call::RecallClearing(Random::random(source)),
        Call::ConfirmRecall(Random::random(source)),
        Call::RecallPrepayment(Random::random(source)),
        Call::RecallImport(Random::random(source)),
        Call::TrackCancellation(Random::random(source)),
        Call::SetCoverage(Random::random(source)),
        Call::FreeId(Random::random(source)),
        Call::UndoJoin(Random::random(source)),
        Call::SetRestrictions(Random::random(source)),
        Call::ReviseBill(Random::random(source)),
        Call::ReportExport(Random::random(source)),
        Call::SetPersonKeys(Random::random(source)),
        Call::ReportCaughtUp(Random::random(source)),
        Call::ReportLostBill(Random::random(source)),
        Call::WithdrawRecovery(Random::random(source)),
        Call::ReportRepeated(Random::random(source)),
        Call::ReportSums(Random::random(source)),
        Call::OrderDisbursement(Random::random(source)),
        Call::ReportDisbursement(Random::random(source)),
        Call::AdjustDisbursement(Random::random(source)),
        Call::NameInstitution(Random::random(source)),
    ]
}
