// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::*;
#[cfg(test)]
use crate::tests::values::{Random, RandomSource};

/// Reads the verb of a transaction.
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
    };
    result.map_err(|error| error.within(name))
}

/// Writes the verb of a transaction.
pub fn call_to_proto(call: &Call) -> PbCall {
    match call {
        Call::Genesis(verb) => PbCall::Genesis(verb.write()),
        Call::RegisterProvince(verb) => PbCall::RegisterProvince(verb.write()),
        Call::RegisterArea(verb) => PbCall::RegisterArea(verb.write()),
        Call::SetAreaOpen(verb) => PbCall::SetAreaOpen(verb.write()),
        Call::SetPolicy(verb) => PbCall::SetPolicy(verb.write()),
        Call::RegisterInstitution(verb) => PbCall::RegisterInstitution(verb.write()),
        Call::EnrolPerson(verb) => PbCall::EnrolPerson(verb.write()),
        Call::CreditAccount(verb) => PbCall::CreditAccount(verb.write()),
        Call::ActivateWallet(verb) => PbCall::ActivateWallet(verb.write()),
        Call::ProposeRelation(verb) => write_proposal(verb),
        Call::AcceptRelation(verb) => PbCall::AcceptRelation(verb.write()),
        Call::DeclineRelation(verb) => PbCall::DeclineRelation(verb.write()),
        Call::SetQuota(verb) => PbCall::SetQuota(verb.write()),
        Call::ReduceQuota(verb) => PbCall::ReduceQuota(verb.write()),
        Call::SetPriority(verb) => PbCall::SetPriority(verb.write()),
        Call::Settle(verb) => PbCall::Settle(verb.write()),
        Call::Refund(verb) => PbCall::Refund(verb.write()),
        Call::ReleaseRelation(verb) => PbCall::ReleaseRelation(verb.write()),
        Call::Tick(verb) => PbCall::Tick(verb.write()),
        Call::AcceptOffer(verb) => PbCall::AcceptOffer(verb.write()),
        Call::DeclineOffer(verb) => PbCall::DeclineOffer(verb.write()),
        Call::AuthoriseSpend(verb) => PbCall::AuthoriseSpend(verb.write()),
        Call::ConfirmSpend(verb) => PbCall::ConfirmSpend(verb.write()),
        Call::VoidSpend(verb) => PbCall::VoidSpend(verb.write()),
        Call::PayPremium(verb) => PbCall::PayPremium(verb.write()),
        Call::Reverse(verb) => PbCall::Reverse(verb.write()),
        Call::SetInsuranceStatus(verb) => PbCall::SetInsuranceStatus(verb.write()),
        Call::SetRetired(verb) => PbCall::SetRetired(verb.write()),
        Call::TerminateInsurance(verb) => PbCall::TerminateInsurance(verb.write()),
        Call::RegisterDeath(verb) => PbCall::RegisterDeath(verb.write()),
        Call::Payout(verb) => PbCall::Payout(verb.write()),
        Call::MoveWithinProvince(verb) => PbCall::MoveWithinProvince(verb.write()),
        Call::ApplyTransfer(verb) => PbCall::ApplyTransfer(verb.write()),
        Call::AcceptTransfer(verb) => PbCall::AcceptTransfer(verb.write()),
        Call::SendTransfer(verb) => PbCall::SendTransfer(verb.write()),
        Call::ReceiveTransfer(verb) => PbCall::ReceiveTransfer(verb.write()),
        Call::CompleteTransfer(verb) => PbCall::CompleteTransfer(verb.write()),
        Call::AbandonTransfer(verb) => PbCall::AbandonTransfer(verb.write()),
        Call::FailTransfer(verb) => PbCall::FailTransfer(verb.write()),
        Call::Suspend(verb) => PbCall::Suspend(verb.write()),
        Call::LiftSuspension(verb) => PbCall::LiftSuspension(verb.write()),
        Call::SetTariff(verb) => PbCall::SetTariff(verb.write()),
        Call::SetCalendar(verb) => PbCall::SetCalendar(verb.write()),
        Call::ClosePeriod(verb) => PbCall::ClosePeriod(verb.write()),
        Call::ConfirmClearing(verb) => PbCall::ConfirmClearing(verb.write()),
        Call::DisputeClearing(verb) => PbCall::DisputeClearing(verb.write()),
        Call::PayClearing(verb) => PbCall::PayClearing(verb.write()),
        Call::FundPrepayment(verb) => PbCall::FundPrepayment(verb.write()),
        Call::AdjustPrepayment(verb) => PbCall::AdjustPrepayment(verb.write()),
        Call::DeactivateWallet(verb) => PbCall::DeactivateWallet(verb.write()),
        Call::SetTimeBack(verb) => PbCall::SetTimeBack(verb.write()),
        Call::SetAreaTerms(verb) => PbCall::SetAreaTerms(verb.write()),
        Call::SetProvinceTerms(verb) => PbCall::SetProvinceTerms(verb.write()),
        Call::ImportQuota(verb) => PbCall::ImportQuota(verb.write()),
        Call::SetDirectLimits(verb) => PbCall::SetDirectLimits(verb.write()),
        Call::ReversePayment(verb) => PbCall::ReversePayment(verb.write()),
        Call::ActivateRules(verb) => PbCall::ActivateRules(verb.write()),
        Call::BookCredit(verb) => PbCall::BookCredit(verb.write()),
        Call::DebitAccount(verb) => PbCall::DebitAccount(verb.write()),
        Call::SetAccountKeeping(verb) => PbCall::SetAccountKeeping(verb.write()),
        Call::FundApplication(verb) => PbCall::FundApplication(verb.write()),
        Call::DeclineApplication(verb) => PbCall::DeclineApplication(verb.write()),
        Call::FundQuota(verb) => PbCall::FundQuota(verb.write()),
        Call::ImportRelation(verb) => PbCall::ImportRelation(verb.write()),
        Call::ReplaceId(verb) => PbCall::ReplaceId(verb.write()),
        Call::DateDeath(verb) => PbCall::DateDeath(verb.write()),
        Call::RevokeDeath(verb) => PbCall::RevokeDeath(verb.write()),
        Call::Recover(verb) => PbCall::Recover(verb.write()),
        Call::MoveInstitution(verb) => PbCall::MoveInstitution(verb.write()),
        Call::ReplaceInstitution(verb) => PbCall::ReplaceInstitution(verb.write()),
        Call::MergeArea(verb) => PbCall::MergeArea(verb.write()),
        Call::ReturnPayout(verb) => PbCall::ReturnPayout(verb.write()),
        Call::RecallClearing(verb) => PbCall::RecallClearing(verb.write()),
        Call::ConfirmRecall(verb) => PbCall::ConfirmRecall(verb.write()),
        Call::RecallPrepayment(verb) => PbCall::RecallPrepayment(verb.write()),
        Call::RecallImport(verb) => PbCall::RecallImport(verb.write()),
        Call::TrackCancellation(verb) => PbCall::TrackCancellation(verb.write()),
        Call::SetCoverage(verb) => PbCall::SetCoverage(verb.write()),
        Call::FreeId(verb) => PbCall::FreeId(verb.write()),
        Call::UndoJoin(verb) => PbCall::UndoJoin(verb.write()),
        Call::SetRestrictions(verb) => PbCall::SetRestrictions(verb.write()),
        Call::ReviseBill(verb) => PbCall::ReviseBill(verb.write()),
        Call::ReportExport(verb) => PbCall::ReportExport(verb.write()),
        Call::SetPersonKeys(verb) => PbCall::SetPersonKeys(verb.write()),
        Call::ReportCaughtUp(verb) => PbCall::ReportCaughtUp(verb.write()),
        Call::ReportLostBill(verb) => PbCall::ReportLostBill(verb.write()),
        Call::WithdrawRecovery(verb) => PbCall::WithdrawRecovery(verb.write()),
        Call::ReportRepeated(verb) => PbCall::ReportRepeated(verb.write()),
        Call::ReportSums(verb) => PbCall::ReportSums(verb.write()),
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
}

/// A random call of each verb.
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
    ]
}
