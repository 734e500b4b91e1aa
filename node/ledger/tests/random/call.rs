//! Turns a random step into a call that fits the present ledger, with its usual caller.

use super::insurance::has_left_account;
use super::{RequestPlan, Sender, TransactionType};
use crate::model::{Model, RelationPhase, level};
use ledger::command::{ExportTable, InsuranceStatus};
use ledger::rules::{ActivateRules, ReportCaughtUp, ReportExport, SetTimeBack, Tick};
use ledger::state::{CaseState, OfferState};
use ledger::{Call, Caller};

impl Sender {
    /// One of the reports of level 9. Half of them are exports of one province, which has two files. From
    /// level 10 on, it has two tables, and some of its loads fail.
    fn report(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [digest_pick, type_pick, table_pick, failure_pick, ..] = plan.picks;
        let others = [
            TransactionType::SetPersonKeys,
            TransactionType::ReportCaughtUp,
            TransactionType::ReportLostBill,
            TransactionType::ReportExport,
        ];
        if type_pick % 16 == 15 {
            let province = super::world::province(0);
            let report = ReportCaughtUp { province, withdrawn: false };
            return (Caller::Province(province), report.into());
        }
        if let Some(&transaction_type) = others.get(usize::from(type_pick) % 8) {
            let transaction_type = match transaction_type {
                _ if model.rule_level < ledger::level::RESTORE_CHECKLISTS || table_pick.is_multiple_of(2) => {
                    transaction_type
                }
                TransactionType::SetPersonKeys | TransactionType::ReportCaughtUp => {
                    TransactionType::ReportRepeated
                }
                _ => TransactionType::ReportSums,
            };
            return self.by_fields(model, &RequestPlan { transaction_type, ..*plan });
        }
        let digest = Some(ledger::id::FileDigest((digest_pick % 2).into()));
        let has_tables = model.rule_level >= ledger::level::EXPORT_TABLES;
        let table = (has_tables && table_pick.is_multiple_of(2)).then_some(ExportTable::Book);
        let failed = (has_tables && failure_pick.is_multiple_of(4)).then_some(true);
        let export = ReportExport { written_at: ledger::Stamp(self.stamp), digest, table, failed };
        (Caller::Province(super::world::province(0)), export.into())
    }

    pub(super) fn call(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let mut plan = plan.clone();
        if model.rule_level < 6
            && matches!(plan.transaction_type, TransactionType::FreeId | TransactionType::UndoJoin)
        {
            plan.transaction_type = TransactionType::ReplaceId;
        }
        if model.rule_level < 6 && plan.transaction_type == TransactionType::SetCoverage {
            plan.transaction_type = TransactionType::DebitAccount;
        }
        if model.rule_level < 8 && plan.transaction_type == TransactionType::ReviseBill {
            plan.transaction_type = TransactionType::Settle;
        }
        if model.rule_level < 5 {
            plan.transaction_type = substitute_below_level_5(plan.transaction_type);
        }
        // If a call is not possible yet, its preconditions are usually created first.
        for _ in 0..6 {
            if plan.picks[6] < 200 {
                plan.transaction_type = prerequisite(model, plan.transaction_type);
            }
        }
        // Withdrawals take the place of some recoveries, so that the histories of earlier levels stay the
        // same.
        if plan.transaction_type == TransactionType::Recover
            && plan.picks[7] >= 140
            && model.rule_level >= level::WITHDRAWALS
        {
            plan.transaction_type = TransactionType::WithdrawRecovery;
        }
        let plan = &plan;
        match plan.transaction_type {
            // At the latest level, an activation changes nothing, and neither do these reports for any rule.
            TransactionType::ActivateRules
                if model.rule_level >= ledger::level::RESTORE_CATCH_UP && plan.picks[1] < 200 =>
            {
                self.report(model, plan)
            }
            // Like a second genesis, it changes nothing that a rule reads. In that place, the kept seeds
            // still meet their cases.
            TransactionType::Genesis
                if model.rule_level >= ledger::level::ACCESS_RESTRICTIONS
                    && plan.picks[0].is_multiple_of(2) =>
            {
                self.by_fields(
                    model,
                    &RequestPlan { transaction_type: TransactionType::SetRestrictions, ..*plan },
                )
            }
            TransactionType::Genesis
                if model.rule_level >= ledger::level::EXPORT_REPORTS && plan.picks[0] % 4 == 1 =>
            {
                self.by_fields(
                    model,
                    &RequestPlan { transaction_type: TransactionType::ReportExport, ..*plan },
                )
            }
            TransactionType::Genesis
            | TransactionType::RegisterProvince
            | TransactionType::SetAreaOpen
            | TransactionType::SetPolicy
            | TransactionType::RegisterInstitution
            | TransactionType::Suspend
            | TransactionType::LiftSuspension
            | TransactionType::SetTariff
            | TransactionType::SetCalendar
            | TransactionType::SetAreaTerms
            | TransactionType::SetProvinceTerms => self.settings_call(model, plan),
            TransactionType::EnrolPerson
            | TransactionType::CreditAccount
            | TransactionType::ActivateWallet
            | TransactionType::DeactivateWallet
            | TransactionType::SetInsuranceStatus
            | TransactionType::Payout
            | TransactionType::MoveWithinProvince
            | TransactionType::ApplyTransfer
            | TransactionType::AcceptTransfer
            | TransactionType::SendTransfer
            | TransactionType::ReceiveTransfer
            | TransactionType::CompleteTransfer
            | TransactionType::AbandonTransfer
            | TransactionType::FailTransfer => self.insurance_call(model, plan),
            TransactionType::ProposeRelation
            | TransactionType::AcceptRelation
            | TransactionType::DeclineRelation
            | TransactionType::SetQuota
            | TransactionType::AcceptOffer
            | TransactionType::DeclineOffer
            | TransactionType::ReduceQuota
            | TransactionType::SetPriority
            | TransactionType::ImportQuota
            | TransactionType::SetDirectLimits
            | TransactionType::ReleaseRelation => self.relation_call(model, plan),
            TransactionType::Settle
            | TransactionType::AuthoriseSpend
            | TransactionType::ConfirmSpend
            | TransactionType::VoidSpend
            | TransactionType::PayPremium
            | TransactionType::Refund
            | TransactionType::ReversePayment
            | TransactionType::TrackCancellation
            | TransactionType::Reverse => self.spending_call(model, plan),
            TransactionType::ReviseBill => self.revision(model, plan),
            TransactionType::WithdrawRecovery => super::withdrawals::withdrawal(model, plan),
            TransactionType::ClosePeriod
            | TransactionType::ConfirmClearing
            | TransactionType::DisputeClearing
            | TransactionType::PayClearing
            | TransactionType::FundPrepayment
            | TransactionType::AdjustPrepayment => self.clearing_call(model, plan),
            TransactionType::BookCredit
            | TransactionType::DebitAccount
            | TransactionType::SetAccountKeeping
            | TransactionType::FundApplication
            | TransactionType::DeclineApplication
            | TransactionType::FundQuota
            | TransactionType::SetCoverage
            | TransactionType::ImportRelation => self.keeping_call(model, plan),
            TransactionType::ReplaceId
            | TransactionType::FreeId
            | TransactionType::UndoJoin
            | TransactionType::DateDeath
            | TransactionType::RevokeDeath
            | TransactionType::Recover
            | TransactionType::MoveInstitution
            | TransactionType::ReplaceInstitution
            | TransactionType::MergeArea
            | TransactionType::ReturnPayout
            | TransactionType::RecallClearing
            | TransactionType::ConfirmRecall
            | TransactionType::RecallPrepayment
            | TransactionType::RecallImport => self.correction_call(model, plan),
            TransactionType::SetRetired
            | TransactionType::TerminateInsurance
            | TransactionType::RegisterDeath
            | TransactionType::RegisterArea
            | TransactionType::SetRestrictions
            | TransactionType::ReportExport
            | TransactionType::SetPersonKeys
            | TransactionType::ReportCaughtUp
            | TransactionType::ReportLostBill
            | TransactionType::ReportRepeated
            | TransactionType::ReportSums
            | TransactionType::OrderDisbursement
            | TransactionType::ReportDisbursement
            | TransactionType::AdjustDisbursement
            | TransactionType::NameInstitution
            | TransactionType::Plain => self.by_fields(model, plan),
            TransactionType::Tick => (Caller::Node, Call::Tick(Tick)),
            TransactionType::SetTimeBack => (Caller::National, Call::SetTimeBack(SetTimeBack)),
            TransactionType::ActivateRules => {
                // The latest level follows level 9 only, so that the kept seeds still meet their cases.
                let level = if model.rule_level >= 9 {
                    ledger::level::LATEST
                } else {
                    2 + u16::from(plan.picks[0]) % 8
                };
                (Caller::National, Call::ActivateRules(ActivateRules { level }))
            }
        }
    }
}

/// The transaction type that is sent below level 5 in the place of one of that level. A node keeps those out
/// of the log.
fn substitute_below_level_5(transaction_type: TransactionType) -> TransactionType {
    match transaction_type {
        TransactionType::BookCredit => TransactionType::CreditAccount,
        TransactionType::DebitAccount => TransactionType::Payout,
        TransactionType::SetAccountKeeping => TransactionType::SetProvinceTerms,
        TransactionType::FundApplication
        | TransactionType::DeclineApplication
        | TransactionType::FundQuota => TransactionType::SetQuota,
        TransactionType::ImportRelation => TransactionType::ProposeRelation,
        TransactionType::ReplaceId => TransactionType::EnrolPerson,
        TransactionType::DateDeath | TransactionType::RevokeDeath => TransactionType::SetInsuranceStatus,
        TransactionType::Recover | TransactionType::TrackCancellation => TransactionType::Refund,
        TransactionType::MoveInstitution | TransactionType::ReplaceInstitution => {
            TransactionType::RegisterInstitution
        }
        TransactionType::MergeArea => TransactionType::SetAreaTerms,
        TransactionType::ReturnPayout => TransactionType::CreditAccount,
        TransactionType::RecallClearing | TransactionType::ConfirmRecall => TransactionType::PayClearing,
        TransactionType::RecallPrepayment => TransactionType::FundPrepayment,
        TransactionType::RecallImport => TransactionType::ReduceQuota,
        transaction_type => transaction_type,
    }
}

/// The transaction type that must come first if this one is not possible yet.
fn prerequisite(model: &Model, transaction_type: TransactionType) -> TransactionType {
    let case = |state: CaseState| model.cases.values().any(|case| case.state == state);
    let has_proposal = model
        .relations
        .values()
        .any(|relation| relation.phase == RelationPhase::Proposed && model.now < relation.lapses);
    let offered =
        model.offers.values().any(|offer| offer.state == OfferState::Open && model.now < offer.returns);
    let held = model.open_holds().any(|hold| model.now < model.holds[&hold].expires);
    let stopped = |insured: &crate::model::Insured| {
        insured.status == InsuranceStatus::Stopped && insured.transfer.is_none() && !insured.retired
    };
    let confirmed = model.lines.values().any(|line| line.payer_confirmed && line.payee_confirmed);
    let suspended = model.persons.values().any(|insured| insured.suspended.is_some());
    let closed = model.relations.values().any(|relation| {
        relation.phase == RelationPhase::Active
            && !(model.insured(relation.donor).wallet_active
                && model.insured(relation.beneficiary).wallet_active)
    });
    let applied =
        || model.applications.values().rev().take(8).any(|application| model.awaits_answer(application));
    match transaction_type {
        TransactionType::FundApplication | TransactionType::DeclineApplication if !applied() => {
            TransactionType::SetQuota
        }
        TransactionType::AcceptRelation | TransactionType::DeclineRelation if !has_proposal => {
            TransactionType::ProposeRelation
        }
        TransactionType::AcceptOffer | TransactionType::DeclineOffer if !offered => TransactionType::SetQuota,
        TransactionType::ConfirmSpend | TransactionType::VoidSpend if !held => {
            TransactionType::AuthoriseSpend
        }
        TransactionType::CompleteTransfer if !case(CaseState::Received) => TransactionType::ReceiveTransfer,
        TransactionType::ReceiveTransfer | TransactionType::FailTransfer if !case(CaseState::Sent) => {
            TransactionType::SendTransfer
        }
        TransactionType::SendTransfer if !case(CaseState::Accepted) => TransactionType::AcceptTransfer,
        TransactionType::AcceptTransfer | TransactionType::AbandonTransfer if !case(CaseState::Applied) => {
            TransactionType::ApplyTransfer
        }
        TransactionType::ApplyTransfer
            if !model.persons.values().any(|insured| stopped(insured) || has_left_account(insured)) =>
        {
            TransactionType::SetInsuranceStatus
        }
        TransactionType::DateDeath | TransactionType::RevokeDeath
            if model.persons.values().all(|insured| insured.status != InsuranceStatus::Deceased) =>
        {
            TransactionType::RegisterDeath
        }
        TransactionType::ConfirmRecall if model.lines.values().all(|line| line.recall.is_none()) => {
            TransactionType::RecallClearing
        }
        TransactionType::RecallClearing if model.lines.values().all(|line| line.paid.get() == 0) => {
            TransactionType::PayClearing
        }
        TransactionType::PayClearing if !confirmed => TransactionType::ConfirmClearing,
        TransactionType::ConfirmClearing | TransactionType::DisputeClearing if model.lines.is_empty() => {
            TransactionType::ClosePeriod
        }
        TransactionType::ClosePeriod if model.now.month() <= model.first_open_month => {
            TransactionType::Settle
        }
        TransactionType::LiftSuspension if !suspended => TransactionType::Suspend,
        TransactionType::DeactivateWallet if closed => TransactionType::ActivateWallet,
        transaction_type => transaction_type,
    }
}
