// Generated from the API by proto/generator. `scripts/golden.sh` writes it again.

use super::*;
#[cfg(test)]
use crate::tests::values::{Chance, Random};

/// Reads the verb of a transaction.
pub fn call_from_proto(call: &PbCall) -> Result<Call, BadField> {
    let (name, read) = match call {
        PbCall::Genesis(it) => ("genesis", Read::read(it).map(Call::Genesis)),
        PbCall::RegisterProvince(it) => ("register_province", Read::read(it).map(Call::RegisterProvince)),
        PbCall::RegisterArea(it) => ("register_area", Read::read(it).map(Call::RegisterArea)),
        PbCall::SetAreaOpen(it) => ("set_area_open", Read::read(it).map(Call::SetAreaOpen)),
        PbCall::SetPolicy(it) => ("set_policy", Read::read(it).map(Call::SetPolicy)),
        PbCall::RegisterInstitution(it) => {
            ("register_institution", Read::read(it).map(Call::RegisterInstitution))
        }
        PbCall::EnrolPerson(it) => ("enrol_person", Read::read(it).map(Call::EnrolPerson)),
        PbCall::CreditAccount(it) => ("credit_account", Read::read(it).map(Call::CreditAccount)),
        PbCall::ActivateWallet(it) => ("activate_wallet", Read::read(it).map(Call::ActivateWallet)),
        PbCall::ProposeRelation(it) => ("propose_relation", Read::read(it).map(Call::ProposeRelation)),
        PbCall::AcceptRelation(it) => ("accept_relation", Read::read(it).map(Call::AcceptRelation)),
        PbCall::DeclineRelation(it) => ("decline_relation", Read::read(it).map(Call::DeclineRelation)),
        PbCall::SetQuota(it) => ("set_quota", Read::read(it).map(Call::SetQuota)),
        PbCall::ReduceQuota(it) => ("reduce_quota", Read::read(it).map(Call::ReduceQuota)),
        PbCall::SetPriority(it) => ("set_priority", Read::read(it).map(Call::SetPriority)),
        PbCall::Settle(it) => ("settle", Read::read(it).map(Call::Settle)),
        PbCall::Refund(it) => ("refund", Read::read(it).map(Call::Refund)),
        PbCall::ReleaseRelation(it) => ("release_relation", Read::read(it).map(Call::ReleaseRelation)),
        PbCall::Tick(it) => ("tick", Read::read(it).map(Call::Tick)),
        PbCall::AcceptOffer(it) => ("accept_offer", Read::read(it).map(Call::AcceptOffer)),
        PbCall::DeclineOffer(it) => ("decline_offer", Read::read(it).map(Call::DeclineOffer)),
        PbCall::AuthoriseSpend(it) => ("authorise_spend", Read::read(it).map(Call::AuthoriseSpend)),
        PbCall::ConfirmSpend(it) => ("confirm_spend", Read::read(it).map(Call::ConfirmSpend)),
        PbCall::VoidSpend(it) => ("void_spend", Read::read(it).map(Call::VoidSpend)),
        PbCall::PayPremium(it) => ("pay_premium", Read::read(it).map(Call::PayPremium)),
        PbCall::Reverse(it) => ("reverse", Read::read(it).map(Call::Reverse)),
        PbCall::SetInsuranceStatus(it) => {
            ("set_insurance_status", Read::read(it).map(Call::SetInsuranceStatus))
        }
        PbCall::SetRetired(it) => ("set_retired", Read::read(it).map(Call::SetRetired)),
        PbCall::TerminateInsurance(it) => {
            ("terminate_insurance", Read::read(it).map(Call::TerminateInsurance))
        }
        PbCall::RegisterDeath(it) => ("register_death", Read::read(it).map(Call::RegisterDeath)),
        PbCall::Payout(it) => ("payout", Read::read(it).map(Call::Payout)),
        PbCall::MoveWithinProvince(it) => {
            ("move_within_province", Read::read(it).map(Call::MoveWithinProvince))
        }
        PbCall::ApplyTransfer(it) => ("apply_transfer", Read::read(it).map(Call::ApplyTransfer)),
        PbCall::AcceptTransfer(it) => ("accept_transfer", Read::read(it).map(Call::AcceptTransfer)),
        PbCall::SendTransfer(it) => ("send_transfer", Read::read(it).map(Call::SendTransfer)),
        PbCall::ReceiveTransfer(it) => ("receive_transfer", Read::read(it).map(Call::ReceiveTransfer)),
        PbCall::CompleteTransfer(it) => ("complete_transfer", Read::read(it).map(Call::CompleteTransfer)),
        PbCall::AbandonTransfer(it) => ("abandon_transfer", Read::read(it).map(Call::AbandonTransfer)),
        PbCall::FailTransfer(it) => ("fail_transfer", Read::read(it).map(Call::FailTransfer)),
        PbCall::Suspend(it) => ("suspend", Read::read(it).map(Call::Suspend)),
        PbCall::LiftSuspension(it) => ("lift_suspension", Read::read(it).map(Call::LiftSuspension)),
        PbCall::SetTariff(it) => ("set_tariff", Read::read(it).map(Call::SetTariff)),
        PbCall::SetCalendar(it) => ("set_calendar", Read::read(it).map(Call::SetCalendar)),
        PbCall::ClosePeriod(it) => ("close_period", Read::read(it).map(Call::ClosePeriod)),
        PbCall::ConfirmClearing(it) => ("confirm_clearing", Read::read(it).map(Call::ConfirmClearing)),
        PbCall::DisputeClearing(it) => ("dispute_clearing", Read::read(it).map(Call::DisputeClearing)),
        PbCall::PayClearing(it) => ("pay_clearing", Read::read(it).map(Call::PayClearing)),
        PbCall::FundPrepayment(it) => ("fund_prepayment", Read::read(it).map(Call::FundPrepayment)),
        PbCall::AdjustPrepayment(it) => ("adjust_prepayment", Read::read(it).map(Call::AdjustPrepayment)),
        PbCall::DeactivateWallet(it) => ("deactivate_wallet", Read::read(it).map(Call::DeactivateWallet)),
        PbCall::SetTimeBack(it) => ("set_time_back", Read::read(it).map(Call::SetTimeBack)),
        PbCall::SetAreaTerms(it) => ("set_area_terms", Read::read(it).map(Call::SetAreaTerms)),
        PbCall::SetProvinceTerms(it) => ("set_province_terms", Read::read(it).map(Call::SetProvinceTerms)),
        PbCall::ImportQuota(it) => ("import_quota", Read::read(it).map(Call::ImportQuota)),
        PbCall::SetDirectLimits(it) => ("set_direct_limits", Read::read(it).map(Call::SetDirectLimits)),
        PbCall::ReversePayment(it) => ("reverse_payment", Read::read(it).map(Call::ReversePayment)),
        PbCall::ActivateRules(it) => ("activate_rules", Read::read(it).map(Call::ActivateRules)),
        PbCall::BookCredit(it) => ("book_credit", Read::read(it).map(Call::BookCredit)),
        PbCall::DebitAccount(it) => ("debit_account", Read::read(it).map(Call::DebitAccount)),
        PbCall::SetAccountKeeping(it) => ("set_account_keeping", Read::read(it).map(Call::SetAccountKeeping)),
        PbCall::FundApplication(it) => ("fund_application", Read::read(it).map(Call::FundApplication)),
        PbCall::DeclineApplication(it) => {
            ("decline_application", Read::read(it).map(Call::DeclineApplication))
        }
        PbCall::FundQuota(it) => ("fund_quota", Read::read(it).map(Call::FundQuota)),
        PbCall::ImportRelation(it) => ("import_relation", Read::read(it).map(Call::ImportRelation)),
        PbCall::ReplaceId(it) => ("replace_id", Read::read(it).map(Call::ReplaceId)),
        PbCall::DateDeath(it) => ("date_death", Read::read(it).map(Call::DateDeath)),
        PbCall::RevokeDeath(it) => ("revoke_death", Read::read(it).map(Call::RevokeDeath)),
        PbCall::Recover(it) => ("recover", Read::read(it).map(Call::Recover)),
        PbCall::MoveInstitution(it) => ("move_institution", Read::read(it).map(Call::MoveInstitution)),
        PbCall::ReplaceInstitution(it) => {
            ("replace_institution", Read::read(it).map(Call::ReplaceInstitution))
        }
        PbCall::MergeArea(it) => ("merge_area", Read::read(it).map(Call::MergeArea)),
        PbCall::ReturnPayout(it) => ("return_payout", Read::read(it).map(Call::ReturnPayout)),
        PbCall::RecallClearing(it) => ("recall_clearing", Read::read(it).map(Call::RecallClearing)),
        PbCall::ConfirmRecall(it) => ("confirm_recall", Read::read(it).map(Call::ConfirmRecall)),
        PbCall::RecallPrepayment(it) => ("recall_prepayment", Read::read(it).map(Call::RecallPrepayment)),
        PbCall::RecallImport(it) => ("recall_import", Read::read(it).map(Call::RecallImport)),
        PbCall::TrackCancellation(it) => ("track_cancellation", Read::read(it).map(Call::TrackCancellation)),
    };
    read.map_err(|bad| bad.within(name))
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
        Call::ProposeRelation(verb) => PbCall::ProposeRelation(verb.write()),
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
    }
}

twins! {
    Genesis { cluster, policy }
    RegisterProvince { province, kinship, effective }
    RegisterArea { area }
    SetAreaOpen { area, from, until }
    SetPolicy { effective, policy }
    RegisterInstitution { institution, kind, area, wallet_open }
    EnrolPerson { person, insurance, area, retired }
    CreditAccount { person, amount, period }
    ActivateWallet { person }
    ProposeRelation { donor, beneficiary, kinship, direct }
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
}

/// A random call of each verb.
#[cfg(test)]
pub fn random_calls(from: &mut Chance) -> Vec<Call> {
    vec![
        Call::Genesis(Random::random(from)),
        Call::RegisterProvince(Random::random(from)),
        Call::RegisterArea(Random::random(from)),
        Call::SetAreaOpen(Random::random(from)),
        Call::SetPolicy(Random::random(from)),
        Call::RegisterInstitution(Random::random(from)),
        Call::EnrolPerson(Random::random(from)),
        Call::CreditAccount(Random::random(from)),
        Call::ActivateWallet(Random::random(from)),
        Call::ProposeRelation(Random::random(from)),
        Call::AcceptRelation(Random::random(from)),
        Call::DeclineRelation(Random::random(from)),
        Call::SetQuota(Random::random(from)),
        Call::ReduceQuota(Random::random(from)),
        Call::SetPriority(Random::random(from)),
        Call::Settle(Random::random(from)),
        Call::Refund(Random::random(from)),
        Call::ReleaseRelation(Random::random(from)),
        Call::Tick(Random::random(from)),
        Call::AcceptOffer(Random::random(from)),
        Call::DeclineOffer(Random::random(from)),
        Call::AuthoriseSpend(Random::random(from)),
        Call::ConfirmSpend(Random::random(from)),
        Call::VoidSpend(Random::random(from)),
        Call::PayPremium(Random::random(from)),
        Call::Reverse(Random::random(from)),
        Call::SetInsuranceStatus(Random::random(from)),
        Call::SetRetired(Random::random(from)),
        Call::TerminateInsurance(Random::random(from)),
        Call::RegisterDeath(Random::random(from)),
        Call::Payout(Random::random(from)),
        Call::MoveWithinProvince(Random::random(from)),
        Call::ApplyTransfer(Random::random(from)),
        Call::AcceptTransfer(Random::random(from)),
        Call::SendTransfer(Random::random(from)),
        Call::ReceiveTransfer(Random::random(from)),
        Call::CompleteTransfer(Random::random(from)),
        Call::AbandonTransfer(Random::random(from)),
        Call::FailTransfer(Random::random(from)),
        Call::Suspend(Random::random(from)),
        Call::LiftSuspension(Random::random(from)),
        Call::SetTariff(Random::random(from)),
        Call::SetCalendar(Random::random(from)),
        Call::ClosePeriod(Random::random(from)),
        Call::ConfirmClearing(Random::random(from)),
        Call::DisputeClearing(Random::random(from)),
        Call::PayClearing(Random::random(from)),
        Call::FundPrepayment(Random::random(from)),
        Call::AdjustPrepayment(Random::random(from)),
        Call::DeactivateWallet(Random::random(from)),
        Call::SetTimeBack(Random::random(from)),
        Call::SetAreaTerms(Random::random(from)),
        Call::SetProvinceTerms(Random::random(from)),
        Call::ImportQuota(Random::random(from)),
        Call::SetDirectLimits(Random::random(from)),
        Call::ReversePayment(Random::random(from)),
        Call::ActivateRules(Random::random(from)),
        Call::BookCredit(Random::random(from)),
        Call::DebitAccount(Random::random(from)),
        Call::SetAccountKeeping(Random::random(from)),
        Call::FundApplication(Random::random(from)),
        Call::DeclineApplication(Random::random(from)),
        Call::FundQuota(Random::random(from)),
        Call::ImportRelation(Random::random(from)),
        Call::ReplaceId(Random::random(from)),
        Call::DateDeath(Random::random(from)),
        Call::RevokeDeath(Random::random(from)),
        Call::Recover(Random::random(from)),
        Call::MoveInstitution(Random::random(from)),
        Call::ReplaceInstitution(Random::random(from)),
        Call::MergeArea(Random::random(from)),
        Call::ReturnPayout(Random::random(from)),
        Call::RecallClearing(Random::random(from)),
        Call::ConfirmRecall(Random::random(from)),
        Call::RecallPrepayment(Random::random(from)),
        Call::RecallImport(Random::random(from)),
        Call::TrackCancellation(Random::random(from)),
    ]
}
