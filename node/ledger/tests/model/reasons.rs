//! Collects the reasons against a request, in any order.

use super::Insured;
use ledger::Refusal;
use ledger::command::{InsuranceStatus, Policy};

/// All reasons that apply. The first one in the published order is given.
#[derive(Default)]
pub struct Reasons(Vec<Refusal>);

impl Reasons {
    pub fn new() -> Reasons {
        Reasons::default()
    }

    /// Notes a reason if it applies.
    pub fn add_if(&mut self, applies: bool, reason: Refusal) {
        if applies {
            self.0.push(reason);
        }
    }

    /// Refuses with the first reason, if there is one.
    pub fn check(&self) -> Result<(), Refusal> {
        let precedence = |reason: &Refusal| Refusal::ALL.iter().position(|listed| listed == reason);
        match self.0.iter().min_by_key(|reason| precedence(reason)) {
            Some(reason) => Err(*reason),
            None => Ok(()),
        }
    }

    /// Refuses now, because nothing else can be checked after this reason.
    pub fn refuse<T>(&mut self, reason: Refusal) -> Result<T, Refusal> {
        self.0.push(reason);
        self.check()?;
        unreachable!("there is a reason")
    }

    /// Notes the reasons for which a person has no usable insurance.
    pub fn check_insured(&mut self, insured: &Insured) {
        self.add_if(insured.status == InsuranceStatus::Deceased, Refusal::PersonDeceased);
        self.add_if(insured.status == InsuranceStatus::Terminated, Refusal::InsuranceTerminated);
        self.add_if(insured.transfer.is_some(), Refusal::CaseOpen);
        self.add_if(insured.releasing.is_some(), Refusal::ReleaseUnderWay);
    }

    /// Notes the reasons for which a person may not act.
    pub fn check_may_act(&mut self, insured: &Insured) {
        self.check_unrestricted(insured);
        self.add_if(!insured.wallet_active, Refusal::WalletInactive);
    }

    /// Notes the same reasons, except for a closed wallet.
    pub fn check_unrestricted(&mut self, insured: &Insured) {
        self.check_insured(insured);
        self.add_if(insured.is_suspended(), Refusal::PersonSuspended);
    }

    /// Notes the reasons for which a donor cannot freeze more money.
    pub fn check_may_give(&mut self, insured: &Insured, policy: &Policy) {
        self.check_insured(insured);
        self.add_if(insured.status == InsuranceStatus::Arrears, Refusal::InArrears);
        self.add_if(insured.status == InsuranceStatus::Frozen, Refusal::AccountFrozen);
        let stopped = insured.status == InsuranceStatus::Stopped && !policy.stopped_may_offer;
        self.add_if(stopped, Refusal::InsuranceStopped);
    }
}
