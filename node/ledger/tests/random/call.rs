//! Turns a random step into a call that fits the present ledger, with its usual caller.

use super::insurance::has_left_account;
use super::{RequestPlan, Sender, Verb};
use crate::model::{Model, RelationPhase, level};
use ledger::command::{ExportTable, InsuranceStatus};
use ledger::rules::{ActivateRules, ReportCaughtUp, ReportExport, SetTimeBack, Tick};
use ledger::state::{CaseState, OfferState};
use ledger::{Call, Caller};

impl Sender {
    /// One of the reports of level 9. Half of them are exports of one province, which has two files. From level 10 on, it has two
    /// tables, and some of its loads fail.
    fn report(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [digest_pick, verb_pick, table_pick, failure_pick, ..] = plan.picks;
        let others = [Verb::SetPersonKeys, Verb::ReportCaughtUp, Verb::ReportLostBill, Verb::ReportExport];
        if verb_pick % 16 == 15 {
            let province = super::world::province(0);
            let report = ReportCaughtUp { province, withdrawn: false };
            return (Caller::Province(province), report.into());
        }
        if let Some(&verb) = others.get(usize::from(verb_pick) % 8) {
            let verb = match verb {
                _ if model.rule_level < ledger::level::CHECKLISTS || table_pick.is_multiple_of(2) => verb,
                Verb::SetPersonKeys | Verb::ReportCaughtUp => Verb::ReportRepeated,
                _ => Verb::ReportSums,
            };
            return self.by_fields(model, &RequestPlan { verb, ..*plan });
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
        if model.rule_level < 6 && matches!(plan.verb, Verb::FreeId | Verb::UndoJoin) {
            plan.verb = Verb::ReplaceId;
        }
        if model.rule_level < 6 && plan.verb == Verb::SetCoverage {
            plan.verb = Verb::DebitAccount;
        }
        if model.rule_level < 8 && plan.verb == Verb::ReviseBill {
            plan.verb = Verb::Settle;
        }
        if model.rule_level < 5 {
            plan.verb = substitute_below_level_5(plan.verb);
        }
        // If a call is not possible yet, its preconditions are usually created first.
        for _ in 0..6 {
            if plan.picks[6] < 200 {
                plan.verb = prerequisite(model, plan.verb);
            }
        }
        // Withdrawals take the place of some recoveries, so that the histories of earlier levels stay the same.
        if plan.verb == Verb::Recover && plan.picks[7] >= 140 && model.rule_level >= level::WITHDRAWALS {
            plan.verb = Verb::WithdrawRecovery;
        }
        let plan = &plan;
        match plan.verb {
            // At the latest level, an activation changes nothing, and neither do these reports for any rule.
            Verb::ActivateRules if model.rule_level >= ledger::level::CATCH_UP && plan.picks[1] < 200 => {
                self.report(model, plan)
            }
            // Like a second genesis, it changes nothing that a rule reads. In that place, the kept seeds still meet their cases.
            Verb::Genesis
                if model.rule_level >= ledger::level::RESTRICTIONS && plan.picks[0].is_multiple_of(2) =>
            {
                self.by_fields(model, &RequestPlan { verb: Verb::SetRestrictions, ..*plan })
            }
            Verb::Genesis if model.rule_level >= ledger::level::EXPORT_REPORTS && plan.picks[0] % 4 == 1 => {
                self.by_fields(model, &RequestPlan { verb: Verb::ReportExport, ..*plan })
            }
            Verb::Genesis
            | Verb::RegisterProvince
            | Verb::SetAreaOpen
            | Verb::SetPolicy
            | Verb::RegisterInstitution
            | Verb::Suspend
            | Verb::LiftSuspension
            | Verb::SetTariff
            | Verb::SetCalendar
            | Verb::SetAreaTerms
            | Verb::SetProvinceTerms => self.settings_call(model, plan),
            Verb::EnrolPerson
            | Verb::CreditAccount
            | Verb::ActivateWallet
            | Verb::DeactivateWallet
            | Verb::SetInsuranceStatus
            | Verb::Payout
            | Verb::MoveWithinProvince
            | Verb::ApplyTransfer
            | Verb::AcceptTransfer
            | Verb::SendTransfer
            | Verb::ReceiveTransfer
            | Verb::CompleteTransfer
            | Verb::AbandonTransfer
            | Verb::FailTransfer => self.insurance_call(model, plan),
            Verb::ProposeRelation
            | Verb::AcceptRelation
            | Verb::DeclineRelation
            | Verb::SetQuota
            | Verb::AcceptOffer
            | Verb::DeclineOffer
            | Verb::ReduceQuota
            | Verb::SetPriority
            | Verb::ImportQuota
            | Verb::SetDirectLimits
            | Verb::ReleaseRelation => self.relation_call(model, plan),
            Verb::Settle
            | Verb::AuthoriseSpend
            | Verb::ConfirmSpend
            | Verb::VoidSpend
            | Verb::PayPremium
            | Verb::Refund
            | Verb::ReversePayment
            | Verb::TrackCancellation
            | Verb::Reverse => self.spending_call(model, plan),
            Verb::ReviseBill => self.revision(model, plan),
            Verb::WithdrawRecovery => super::withdrawals::withdrawal(model, plan),
            Verb::ClosePeriod
            | Verb::ConfirmClearing
            | Verb::DisputeClearing
            | Verb::PayClearing
            | Verb::FundPrepayment
            | Verb::AdjustPrepayment => self.clearing_call(model, plan),
            Verb::BookCredit
            | Verb::DebitAccount
            | Verb::SetAccountKeeping
            | Verb::FundApplication
            | Verb::DeclineApplication
            | Verb::FundQuota
            | Verb::SetCoverage
            | Verb::ImportRelation => self.keeping_call(model, plan),
            Verb::ReplaceId
            | Verb::FreeId
            | Verb::UndoJoin
            | Verb::DateDeath
            | Verb::RevokeDeath
            | Verb::Recover
            | Verb::MoveInstitution
            | Verb::ReplaceInstitution
            | Verb::MergeArea
            | Verb::ReturnPayout
            | Verb::RecallClearing
            | Verb::ConfirmRecall
            | Verb::RecallPrepayment
            | Verb::RecallImport => self.correction_call(model, plan),
            Verb::SetRetired
            | Verb::TerminateInsurance
            | Verb::RegisterDeath
            | Verb::RegisterArea
            | Verb::SetRestrictions
            | Verb::ReportExport
            | Verb::SetPersonKeys
            | Verb::ReportCaughtUp
            | Verb::ReportLostBill
            | Verb::ReportRepeated
            | Verb::ReportSums
            | Verb::Plain => self.by_fields(model, plan),
            Verb::Tick => (Caller::Node, Call::Tick(Tick)),
            Verb::SetTimeBack => (Caller::National, Call::SetTimeBack(SetTimeBack)),
            Verb::ActivateRules => {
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

/// The verb that is sent below level 5 in the place of one of that level. A node keeps those out of the log.
fn substitute_below_level_5(verb: Verb) -> Verb {
    match verb {
        Verb::BookCredit => Verb::CreditAccount,
        Verb::DebitAccount => Verb::Payout,
        Verb::SetAccountKeeping => Verb::SetProvinceTerms,
        Verb::FundApplication | Verb::DeclineApplication | Verb::FundQuota => Verb::SetQuota,
        Verb::ImportRelation => Verb::ProposeRelation,
        Verb::ReplaceId => Verb::EnrolPerson,
        Verb::DateDeath | Verb::RevokeDeath => Verb::SetInsuranceStatus,
        Verb::Recover | Verb::TrackCancellation => Verb::Refund,
        Verb::MoveInstitution | Verb::ReplaceInstitution => Verb::RegisterInstitution,
        Verb::MergeArea => Verb::SetAreaTerms,
        Verb::ReturnPayout => Verb::CreditAccount,
        Verb::RecallClearing | Verb::ConfirmRecall => Verb::PayClearing,
        Verb::RecallPrepayment => Verb::FundPrepayment,
        Verb::RecallImport => Verb::ReduceQuota,
        verb => verb,
    }
}

/// The verb that must come first if this one is not possible yet.
fn prerequisite(model: &Model, verb: Verb) -> Verb {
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
    match verb {
        Verb::FundApplication | Verb::DeclineApplication if !applied() => Verb::SetQuota,
        Verb::AcceptRelation | Verb::DeclineRelation if !has_proposal => Verb::ProposeRelation,
        Verb::AcceptOffer | Verb::DeclineOffer if !offered => Verb::SetQuota,
        Verb::ConfirmSpend | Verb::VoidSpend if !held => Verb::AuthoriseSpend,
        Verb::CompleteTransfer if !case(CaseState::Received) => Verb::ReceiveTransfer,
        Verb::ReceiveTransfer | Verb::FailTransfer if !case(CaseState::Sent) => Verb::SendTransfer,
        Verb::SendTransfer if !case(CaseState::Accepted) => Verb::AcceptTransfer,
        Verb::AcceptTransfer | Verb::AbandonTransfer if !case(CaseState::Applied) => Verb::ApplyTransfer,
        Verb::ApplyTransfer
            if !model.persons.values().any(|insured| stopped(insured) || has_left_account(insured)) =>
        {
            Verb::SetInsuranceStatus
        }
        Verb::DateDeath | Verb::RevokeDeath
            if model.persons.values().all(|insured| insured.status != InsuranceStatus::Deceased) =>
        {
            Verb::RegisterDeath
        }
        Verb::ConfirmRecall if model.lines.values().all(|line| line.recall.is_none()) => Verb::RecallClearing,
        Verb::RecallClearing if model.lines.values().all(|line| line.paid.get() == 0) => Verb::PayClearing,
        Verb::PayClearing if !confirmed => Verb::ConfirmClearing,
        Verb::ConfirmClearing | Verb::DisputeClearing if model.lines.is_empty() => Verb::ClosePeriod,
        Verb::ClosePeriod if model.now.month() <= model.first_open_month => Verb::Settle,
        Verb::LiftSuspension if !suspended => Verb::Suspend,
        Verb::DeactivateWallet if closed => Verb::ActivateWallet,
        verb => verb,
    }
}
