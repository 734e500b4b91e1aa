//! A yearly premium is paid, once for each person, kind and year.

use super::pay::{self, Charge};
use super::{RuleResult, TransactionType, acts_for, done, ensure, is_agency};
use crate::command::{Caller, Insurance, Invoice, Premium, Tariff};
use crate::decision::Refusal;
use crate::id::{Area, Person};
use crate::level;
use crate::money::Fen;
use crate::state::{Payee, RelationNo, State, Use};
use alloc::boxed::Box;
use serde::{Deserialize, Serialize};

/// The beneficiary pays a yearly premium, in the same way as a personal share. 390 is for
/// residents, and 410 is for areas that offer it. The payee is the beneficiary's area.
///
/// From `level::PREMIUMS_FOR_RELATIVES` on, the insuring agency may pay for the beneficiary. So may a donor,
/// but only from the own quota (rule `premium-payers`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayPremium {
    /// The insured person.
    pub beneficiary: Person,
    /// The kind of premium.
    pub premium: Premium,
    /// The year of the premium. From `level::PREMIUM_YEARS` on, it must be this year, the next, or a year
    /// with a tariff (rule `premium-once`).
    pub year: u16,
    /// The amount.
    pub amount: Fen,
    /// False if the own account must not be used.
    pub use_own_account: bool,
    /// True if the payment is to be refused when something would be left for cash.
    pub all_or_nothing: bool,
    /// True if the quotas pay before the own account, whatever the policy says.
    pub quota_first: bool,
    /// The invoice, for the payer's own bookkeeping. A premium is found by its person, kind and year.
    pub invoice: Option<Box<Invoice>>,
}

impl TransactionType for PayPremium {
    fn permits(&self, caller: &Caller) -> bool {
        *caller == Caller::Person(self.beneficiary)
    }

    fn permits_on_behalf(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Person(_)) || is_agency(caller)
    }

    fn belongs_to(&self, state: &State, caller: &Caller) -> bool {
        let is_relative_or_counter = || {
            acts_for(state, caller, self.beneficiary) || self.caller_donor_relation(state, caller).is_some()
        };
        self.permits(caller)
            || state.rule_level() >= level::PREMIUMS_FOR_RELATIVES && is_relative_or_counter()
    }

    fn level(&self) -> u16 {
        self.invoice.as_ref().map_or(level::GENESIS, |invoice| invoice.level())
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let bill = self.bill(state, caller)?;
        let plan = pay::plan(state, &bill)?;
        // A donor who gives nothing must not record the premium as paid in cash.
        ensure(bill.only_relation.is_none() || !plan.parts.is_empty(), Refusal::NotCovered)?;

        // From here on the payment must succeed.
        state.add_premium((bill.beneficiary, self.premium, self.year), state.payments.next_number());
        done(pay::pay(state, bill, plan))
    }
}

impl PayPremium {
    /// The active relation in which the caller is the beneficiary's donor.
    fn caller_donor_relation(&self, state: &State, caller: &Caller) -> Option<RelationNo> {
        let Caller::Person(id) = *caller else { return None };
        let donor = state.find_person(id)?;
        let beneficiary = &state.persons[state.find_person(self.beneficiary)?];
        beneficiary.donors.iter().copied().find(|relation| state.relations[*relation].donor == donor)
    }

    /// Checks that the caller can pay the premium, and returns its bill.
    pub(super) fn bill(&self, state: &State, caller: &Caller) -> RuleResult<Charge> {
        let &PayPremium { premium, year, amount, .. } = self;
        ensure(!amount.is_zero(), Refusal::AmountZero)?;
        let beneficiary = pay::require_spender(state, self.beneficiary)?;
        let person = &state.persons[beneficiary];
        let usage = usage(premium, person.insurance)?;
        let area = state.home_area(beneficiary);
        let is_near = year.checked_sub(state.month.year).is_some_and(|years_ahead| years_ahead <= 1);
        let is_open = state.rule_level() < level::PREMIUM_YEARS
            || is_near
            || in_force(state, area, premium, year).is_some();
        ensure(is_open, Refusal::PremiumYearNotOpen)?;
        let tariff = tariff(state, area, premium, year);
        ensure(tariff != Tariff::NotOffered, Refusal::PremiumNotOffered)?;
        // In the app, no clerk checks the amount or collects cash (rule `premium-app`).
        let is_from_app = matches!(caller, Caller::Person(_)) && state.rule_level() >= level::TARIFFS_BIND;
        let needs_tariff = is_from_app || state.rule_level() >= level::PREMIUMS_NEED_TARIFF;
        ensure(!needs_tariff || tariff != Tariff::AnyAmount, Refusal::TariffMissing)?;
        ensure(state.premium_paid(beneficiary, premium, year).is_none(), Refusal::PremiumPaid)?;
        if let Tariff::Exactly(price) = tariff {
            ensure(
                amount == price || amount < price && may_pay_below_tariff(state, caller),
                Refusal::PremiumDiffers,
            )?;
        }
        // A provisional enrolment may name the wrong area, which would then get the money.
        let is_unconfirmed = person.is_provisional() && matches!(caller, Caller::Person(_));
        ensure(
            !is_unconfirmed || state.rule_level() < level::PREMIUM_NEEDS_INSURER,
            Refusal::InsuranceProvisional,
        )?;
        let only_relation = self.caller_donor_relation(state, caller);
        let must_cover =
            is_from_app || only_relation.is_some() && state.rule_level() >= level::DONOR_PAYS_WHOLE_PREMIUM;
        Ok(Charge {
            beneficiary,
            payee: Payee::Premium(premium, year),
            area,
            usage,
            amount,
            use_own_account: self.use_own_account
                && only_relation.is_none()
                && super::keeper::may_give_from_account(state, caller, beneficiary),
            only_relation,
            all_or_nothing: self.all_or_nothing || must_cover,
            quota_first: self.quota_first,
            invoice: self.invoice.clone(),
            replaces: None,
        })
    }
}

/// True for an agency, which knows the person's subsidies.
pub(super) fn may_pay_below_tariff(state: &State, caller: &Caller) -> bool {
    is_agency(caller) && state.rule_level() >= level::PREMIUMS_NEED_TARIFF
}

/// The purpose of a premium's money. Refuses a premium that is not for this kind of insurance.
pub(super) fn usage(premium: Premium, insurance: Insurance) -> RuleResult<Use> {
    match (premium, insurance) {
        (Premium::Resident, Insurance::Resident) => Ok(Use::ResidentPremium),
        (Premium::Resident, Insurance::Employee) => Err(Refusal::PremiumNotEligible),
        (Premium::Care, Insurance::Employee | Insurance::Resident) => Ok(Use::CarePremium),
    }
}

/// The tariff in force. If none is set, a resident premium may have any amount, and long-term care is not
/// offered.
pub(super) fn tariff(state: &State, area: Area, premium: Premium, year: u16) -> Tariff {
    let unset = match premium {
        Premium::Resident => Tariff::AnyAmount,
        Premium::Care => Tariff::NotOffered,
    };
    in_force(state, area, premium, year).unwrap_or(unset)
}

fn in_force(state: &State, area: Area, premium: Premium, year: u16) -> Option<Tariff> {
    state.tariffs.get((area, premium, year))?.in_force(state.now)
}
