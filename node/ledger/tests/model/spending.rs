//! Payments: settled at once, held and confirmed, or for a premium.

use super::obligations::{Side, total_owed};
use super::records::HeldLeg;
use super::terms::account_area;
use super::{
    HoldRecord, HoldState, Insured, Leg, Model, PaymentRecord, Pocket, Reasons, RuleResult, fen, in_force,
    level,
};
use ledger::command::{InstitutionKind, Insurance, InsuranceStatus, Premium, Spend, Tariff};
use ledger::decision::{LegPaid, Skipped};
use ledger::rules::{PayPremium, ReviseBill};
use ledger::state::{InstitutionRecord, OwnPart, Payee, Use};
use ledger::{Area, Caller, Event, HoldId, MedType, PaymentId, Person, Position, Refusal, RelationId};
use std::collections::BTreeMap;

/// A payment that somebody asks for.
pub struct Demand {
    person: Person,
    /// The payee's area.
    area: Area,
    is_premium: bool,
    amount: u64,
    use_own: bool,
    quota_first: bool,
    /// The donor who pays, and asks nobody else.
    donor: Option<Person>,
    /// What a refund returns to each quota just before.
    returning: BTreeMap<RelationId, u64>,
}

impl Demand {
    pub fn at_institution(spend: &Spend, area: Area) -> Demand {
        Demand {
            person: spend.beneficiary,
            area,
            is_premium: false,
            amount: spend.amount.get(),
            use_own: spend.use_own_account,
            quota_first: spend.quota_first,
            donor: None,
            returning: BTreeMap::new(),
        }
    }

    pub fn premium(model: &Model, caller: &Caller, params: &PayPremium, area: Area) -> Demand {
        let donor = match *caller {
            Caller::Person(sender) if sender != params.beneficiary => Some(sender),
            _ => None,
        };
        Demand {
            person: params.beneficiary,
            area,
            is_premium: true,
            amount: params.amount.get(),
            use_own: donor.is_none()
                && params.use_own_account
                && !model.is_foreign_office(caller, params.beneficiary),
            donor,
            quota_first: params.quota_first,
            returning: BTreeMap::new(),
        }
    }

    /// One part of a payment once more: that of a donor, or the patient's own.
    pub fn again(model: &Model, payment: &PaymentRecord, payer: Person, amount: u64) -> Demand {
        let person = model.first_id(payment.beneficiary);
        Demand {
            person,
            area: model.counts_as(payment.area),
            is_premium: matches!(payment.payee, Payee::Premium(..)),
            amount,
            use_own: payer == person,
            quota_first: false,
            donor: Some(payer),
            returning: BTreeMap::new(),
        }
    }

    pub fn revision(
        params: &ReviseBill,
        amount: u64,
        area: Area,
        returning: BTreeMap<RelationId, u64>,
    ) -> Demand {
        Demand {
            person: params.beneficiary,
            area,
            is_premium: params.premium.is_some(),
            amount,
            use_own: false,
            quota_first: false,
            donor: None,
            returning,
        }
    }
}

/// The parts of a payment in the order of deduction, and the donors that were skipped.
pub struct Split {
    own: u64,
    own_first: bool,
    legs: Vec<PlannedLeg>,
    pub cash: u64,
    pub skipped: Vec<Skipped>,
    own_skipped: Option<Refusal>,
}

impl Split {
    /// The relations that pay a part.
    pub(super) fn payers(&self) -> impl Iterator<Item = RelationId> {
        self.legs.iter().map(|leg| leg.relation)
    }
}

/// A donor's part of a [`Split`].
#[derive(Clone, Copy)]
struct PlannedLeg {
    relation: RelationId,
    donor: Person,
    amount: u64,
}

pub(super) fn usage(kind: InstitutionKind, med: &MedType) -> Use {
    let class = &med.as_str()[..2];
    let known = match kind {
        InstitutionKind::Hospital => {
            ["11", "12", "13", "14", "21", "22", "23", "24", "25", "26", "27", "28", "51", "52"]
                .contains(&class)
        }
        InstitutionKind::Pharmacy => class == "41",
    };
    match (known, kind) {
        (false, _) => Use::Other,
        (true, InstitutionKind::Hospital) => Use::Institution,
        (true, InstitutionKind::Pharmacy) => Use::Pharmacy,
    }
}

impl Model {
    /// Refuses if the person cannot pay for others now. Below level 3, `direct` aid also needs a donor who
    /// could set a quota.
    pub(super) fn check_donor(&self, donor: &Insured, direct: bool) -> Result<(), Refusal> {
        let mut reasons = Reasons::new();
        if direct && self.rule_level < level::DIRECT_AID_WHILE_STOPPED {
            reasons.check_may_give(donor, &self.policy());
        }
        reasons.check_may_act(donor);
        reasons.add_if(donor.status == InsuranceStatus::Frozen, Refusal::AccountFrozen);
        reasons.add_if(donor.insurance != Insurance::Employee, Refusal::DonorNotEligible);
        reasons.check()
    }

    /// True if the fund of the donor's province covers another part, or if no hard stop applies.
    fn fund_covers(&self, from: Area, payee: Area, part: u64, taken: &[(Area, u64)]) -> bool {
        let province = from.province();
        let Some(money) = self.fund_money(self.now.month(), province) else { return true };
        if !self.policy().hard_stop || province == payee.province() {
            return true;
        }
        let mut more: Vec<(Area, Area, u64)> = vec![(from, payee, part)];
        // Payments by other provinces count against their own funds.
        let here = taken.iter().filter(|(area, _)| area.province() == province);
        more.extend(here.map(|(area, amount)| (*area, payee, *amount)));
        total_owed(&self.debts(self.now.month(), &more), province) <= money
    }

    /// The first reason for which a donor is skipped. Reasons of the donor come first, then those of
    /// the areas, then those of the fund.
    fn skip_reason(
        &self,
        id: RelationId,
        demand: &Demand,
        part: u64,
        taken: &[(Area, u64)],
    ) -> Option<Refusal> {
        let relation = &self.relations[&id];
        let donor = self.insured(relation.donor);
        let beneficiary = self.insured(demand.person);
        let direct = relation.direct.is_some();
        let area = account_area(donor);
        let open = match demand.is_premium {
            true => self.area_terms_in_force(beneficiary.area).pays_premiums,
            false => self.quota_pays(beneficiary.area, area, demand.area),
        };
        let reasons = [
            (!direct && self.is_uncovered(donor), Refusal::QuotaUncovered),
            (direct && self.is_externally_held(relation.donor), Refusal::AccountOutside),
            (direct && !self.allows_direct_aid(donor, beneficiary), Refusal::DirectNotAllowed),
            (!self.are_open_between(area, demand.area), Refusal::AreaClosed),
            (!direct && !open, Refusal::QuotaClosed),
            (!self.fund_covers(area, demand.area, part, taken), Refusal::FundExceeded),
        ];
        let first = reasons.iter().find(|(applies, _)| *applies).map(|(_, reason)| *reason);
        self.check_donor(donor, direct).err().or(first)
    }

    /// Divides an amount among the own account, the donors and cash (rule `payment-order`).
    pub(super) fn split(&self, demand: &Demand) -> Split {
        let insured = self.insured(demand.person);
        let own_first = self.policy().own_account_first && !demand.quota_first;
        let status = insured.life.death.map_or(insured.status, |death| death.before);
        let usable = demand.use_own
            && insured.account.is_some()
            && status != InsuranceStatus::Frozen
            && insured.transfer.is_none()
            && !insured.is_suspended();
        let is_externally_held = demand.use_own && self.is_externally_held(demand.person);
        let own_available = if usable && !is_externally_held { self.usable(demand.person, None) } else { 0 };
        let mut remaining = demand.amount;
        let mut own = 0;
        if own_first {
            own = own_available.min(remaining);
            remaining -= own;
        }

        let mut legs = vec![];
        let mut skipped = vec![];
        let mut short = vec![];
        // The own part counts against the fund of its province, too.
        let mut taken = vec![(account_area(insured), own)];
        let mut donors = if insured.is_insured() { self.donors(demand.person) } else { vec![] };
        if let Some(donor) = demand.donor {
            donors.retain(|id| self.relations[id].donor == donor);
        }
        for id in donors {
            let part = if remaining > 0 {
                (self.max_payable(id) + demand.returning.get(&id).unwrap_or(&0)).min(remaining)
            } else {
                0
            };
            if part == 0 {
                let is_named = remaining > 0 && self.rule_level >= level::SKIPPED_DONORS;
                let reason = if is_named { self.exhaustion_reason(id) } else { None };
                skipped.extend(reason.map(|reason| Skipped { relation: id, reason }));
                short.push((id, 0));
                continue;
            }
            if let Some(reason) = self.skip_reason(id, demand, part, &taken) {
                skipped.push(Skipped { relation: id, reason });
                continue;
            }
            remaining -= part;
            short.push((id, part));
            let donor = self.relations[&id].donor;
            legs.push(PlannedLeg { relation: id, donor, amount: part });
            taken.push((account_area(self.insured(donor)), part));
        }
        if !own_first {
            own = own_available.min(remaining);
            remaining -= own;
        }

        // If cash is left, donors who gave too little are named, too.
        if remaining > 0 && self.rule_level >= level::SHORTFALL_REASONS {
            for (relation, part) in short {
                skipped
                    .extend(self.shortfall_reason(relation, part).map(|reason| Skipped { relation, reason }));
            }
        }

        // The own account had its turn if it comes first, or if the quotas have left something.
        let is_frozen = demand.use_own
            && insured.account.is_some()
            && !usable
            && self.rule_level >= level::SHORTFALL_REASONS;
        let reason = if is_externally_held {
            Refusal::AccountOutside
        } else if insured.transfer.is_some() {
            Refusal::CaseOpen
        } else if insured.is_suspended() {
            Refusal::PersonSuspended
        } else {
            Refusal::AccountFrozen
        };
        let own_skipped =
            ((is_externally_held || is_frozen) && (own_first || remaining > 0)).then_some(reason);
        Split { own, own_first, legs, cash: remaining, skipped, own_skipped }
    }

    /// Checks the conditions of a payment, and finds the money for it.
    fn check_spend(&self, spend: &Spend) -> Result<(InstitutionRecord, Split), Refusal> {
        let mut reasons = Reasons::new();
        reasons.add_if(spend.amount.is_zero(), Refusal::AmountZero);
        let treated = spend.invoice.as_ref().and_then(|invoice| invoice.treated_on);
        reasons.add_if(treated > Some(self.now.day()), Refusal::DateInFuture);
        let Some(institution) = self.institutions.get(&spend.institution) else {
            return reasons.refuse(Refusal::InstitutionUnknown);
        };
        let Some(insured) = self.persons.get(&spend.beneficiary) else {
            return reasons.refuse(Refusal::PersonUnknown);
        };
        let institution = InstitutionRecord { area: self.counts_as(institution.area), ..institution.clone() };
        self.check_patient(&mut reasons, insured, spend);
        reasons.add_if(!institution.wallet_open, Refusal::InstitutionClosed);
        reasons.add_if(institution.suspended.is_some(), Refusal::InstitutionSuspended);
        reasons.add_if(spend.credential.holder != spend.beneficiary, Refusal::CredentialNotOwn);
        let claimed = self.bill_conflicts(spend);
        reasons.add_if(!claimed.is_empty(), Refusal::BillPaid);
        let bill = spend.invoice.as_ref().and_then(|invoice| invoice.bill);
        let issuer = ledger::state::Issuer::Institution(spend.institution);
        reasons
            .add_if(bill.is_some_and(|bill| self.revisions.contains_key(&(issuer, bill))), Refusal::BillPaid);
        let split = self.split(&Demand::at_institution(spend, institution.area));
        reasons.add_if(spend.all_or_nothing && split.cash > 0, Refusal::NotCovered);
        reasons.check()?;
        Ok((institution, split))
    }

    /// A payment without any parts.
    pub(super) fn new_payment(
        &self,
        beneficiary: Person,
        payee: Payee,
        area: Area,
        usage: Use,
        amount: u64,
    ) -> PaymentRecord {
        let insured = self.insured(beneficiary);
        PaymentRecord {
            beneficiary,
            insurance: insured.insurance,
            home: insured.area,
            payee,
            area,
            at: self.now,
            authorised: self.now,
            usage,
            amount: fen(amount),
            own: OwnPart { area: account_area(insured), amount: fen(0), refunded: fen(0) },
            legs: vec![],
            cash: fen(0),
            cash_refunded: fen(0),
            own_first: true,
            reinstated: false,
            reversed: false,
            invoice: None,
            skipped: vec![],
            own_skipped: None,
            cancellations: vec![],
            cancelled_by: None,
        }
    }

    /// Moves money from the account, from quotas or from a hold into the payment, and books it.
    pub(super) fn pay(
        &mut self,
        id: PaymentId,
        mut payment: PaymentRecord,
        split: &Split,
        hold: Option<HoldId>,
    ) -> Vec<LegPaid> {
        let beneficiary = payment.beneficiary;
        payment.own.amount = fen(split.own);
        payment.cash = fen(split.cash);
        payment.own_first = split.own_first;
        payment.own_skipped = split.own_skipped;
        if self.rule_level >= level::SKIPPED_DONORS {
            payment.skipped = split.skipped.clone();
        }
        let pocket = hold.map_or(Pocket::Available(beneficiary), Pocket::HeldOwn);
        self.move_money(split.own, pocket, Pocket::Spent(id, None));
        self.post_obligation(Side::Charged, payment.own.area, payment.area, payment.usage, split.own);
        let mut paid = vec![];
        for &PlannedLeg { relation, donor, amount } in &split.legs {
            let spent = Pocket::Spent(id, Some(relation));
            match hold {
                Some(hold) => self.move_money(amount, Pocket::HeldLeg(hold, relation), spent),
                None => self.draw(relation, amount, spent),
            }
            self.relation_mut(relation).used += amount;
            let area = account_area(self.insured(donor));
            self.post_obligation(Side::Charged, area, payment.area, payment.usage, amount);
            payment.legs.push(Leg { relation, donor, area, amount: fen(amount), refunded: fen(0) });
            paid.push(LegPaid { relation, amount: fen(amount), unused: fen(self.unused(relation)) });
        }
        let legs: Vec<(usize, u64)> = split.legs.iter().map(|leg| leg.amount).enumerate().collect();
        self.tally_legs(&payment, &legs, Side::Charged);
        if !legs.is_empty() {
            self.tally_count(&payment, Side::Charged);
        }
        if let Payee::Institution(institution, _) = payment.payee {
            self.claim_bill(institution, payment.invoice.as_deref(), id.0);
        }
        self.payments.insert(id, payment);
        paid
    }

    pub(super) fn settle(&mut self, at: Position, spend: &Spend) -> RuleResult {
        let (institution, split) = self.check_spend(spend)?;
        let payee = Payee::Institution(spend.institution, spend.med_type);
        let usage = usage(institution.kind, &spend.med_type);
        let mut payment =
            self.new_payment(spend.beneficiary, payee, institution.area, usage, spend.amount.get());
        payment.invoice = spend.invoice.clone();
        let legs = self.pay(PaymentId(at), payment, &split, None);
        Ok(vec![settled(at, None, None, &split, legs)])
    }

    pub(super) fn pay_premium(&mut self, at: Position, caller: &Caller, params: &PayPremium) -> RuleResult {
        let &PayPremium { beneficiary: person, premium, year, amount, .. } = params;
        let mut reasons = Reasons::new();
        reasons.add_if(amount.is_zero(), Refusal::AmountZero);
        let Some(insured) = self.persons.get(&person) else { return reasons.refuse(Refusal::PersonUnknown) };
        reasons.check_may_act(&self.receiving(insured));
        let resident = insured.insurance == Insurance::Resident;
        reasons.add_if(premium == Premium::Resident && !resident, Refusal::PremiumNotEligible);
        let is_from_app = matches!(caller, Caller::Person(_)) && self.rule_level >= level::TARIFFS_BIND;
        match self.tariff(insured.area, premium, year) {
            Tariff::NotOffered => reasons.add_if(true, Refusal::PremiumNotOffered),
            Tariff::AnyAmount => reasons.add_if(
                is_from_app || self.rule_level >= level::PREMIUMS_NEED_TARIFF,
                Refusal::TariffMissing,
            ),
            Tariff::Exactly(price) if !is_from_app && self.rule_level >= level::PREMIUMS_NEED_TARIFF => {
                reasons.add_if(amount > price, Refusal::PremiumDiffers)
            }
            Tariff::Exactly(price) => reasons.add_if(amount != price, Refusal::PremiumDiffers),
        }
        reasons.add_if(self.premium_paid(person, premium, year).is_some(), Refusal::PremiumPaid);
        let priced =
            self.tariffs.get(&(insured.area, premium, year)).and_then(|prices| in_force(prices, self.now));
        let is_far = ![0, 1].map(|years| self.now.month().year + years).contains(&year) && priced.is_none();
        reasons.add_if(is_far && self.rule_level >= level::PREMIUM_YEARS, Refusal::PremiumYearNotOpen);
        let is_unconfirmed =
            insured.life.provisional.is_some() && self.rule_level >= level::PREMIUM_NEEDS_INSURER;
        reasons.add_if(is_unconfirmed && matches!(caller, Caller::Person(_)), Refusal::InsuranceProvisional);
        let area = insured.area;
        let demand = Demand::premium(self, caller, params, area);
        let split = self.split(&demand);
        reasons.add_if(demand.donor.is_some() && split.cash == amount.get(), Refusal::NotCovered);
        let must_cover = demand.donor.is_some() && self.rule_level >= level::DONOR_PAYS_WHOLE_PREMIUM;
        reasons.add_if(
            (params.all_or_nothing || must_cover || is_from_app) && split.cash > 0,
            Refusal::NotCovered,
        );
        reasons.check()?;
        let usage = match premium {
            Premium::Resident => Use::ResidentPremium,
            Premium::Care => Use::CarePremium,
        };
        let mut payment = self.new_payment(person, Payee::Premium(premium, year), area, usage, amount.get());
        payment.invoice = params.invoice.clone();
        let legs = self.pay(PaymentId(at), payment, &split, None);
        self.note_premium(PaymentId(at));
        Ok(vec![settled(at, None, Some((premium, year)), &split, legs)])
    }

    pub(super) fn authorise(&mut self, at: Position, spend: &Spend) -> RuleResult {
        let (institution, split) = self.check_spend(spend)?;
        let hold = HoldId(at);
        let expires = self.now.plus_ms(self.policy().hold_ms);
        self.move_money(split.own, Pocket::Available(spend.beneficiary), Pocket::HeldOwn(hold));
        let mut legs = vec![];
        let mut held = vec![];
        for &PlannedLeg { relation, donor, amount } in &split.legs {
            self.draw(relation, amount, Pocket::HeldLeg(hold, relation));
            legs.push(HeldLeg { relation, donor, amount: fen(amount) });
            let unused = fen(self.unused(relation));
            held.push(LegPaid { relation, amount: fen(amount), unused });
        }
        let record = HoldRecord {
            beneficiary: spend.beneficiary,
            institution: spend.institution,
            med_type: spend.med_type,
            area: institution.area,
            usage: usage(institution.kind, &spend.med_type),
            at: self.now,
            expires,
            amount: spend.amount,
            own: fen(split.own),
            legs,
            cash: fen(split.cash),
            own_first: split.own_first,
            state: HoldState::Held,
            invoice: spend.invoice.clone(),
            skipped: if self.rule_level >= level::SKIPPED_DONORS { split.skipped.clone() } else { vec![] },
            own_skipped: split.own_skipped,
        };
        self.claim_bill(spend.institution, spend.invoice.as_deref(), at);
        self.holds.insert(hold, record);
        let own = fen(split.own);
        let cash = fen(split.cash);
        Ok(vec![Event::SpendAuthorised {
            hold,
            own,
            legs: held.into(),
            cash,
            skipped: split.skipped,
            expires,
            own_skipped: split.own_skipped,
        }])
    }

    fn open_hold(&self, reasons: &mut Reasons, hold: HoldId) -> Result<HoldRecord, Refusal> {
        let Some(record) = self.holds.get(&hold) else { return reasons.refuse(Refusal::HoldUnknown) };
        reasons.add_if(record.state != HoldState::Held || record.expires <= self.now, Refusal::HoldNotOpen);
        Ok(record.clone())
    }

    pub(super) fn confirm(&mut self, at: Position, hold: HoldId, requested: Option<u64>) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.add_if(requested == Some(0), Refusal::AmountZero);
        let record = self.open_hold(&mut reasons, hold)?;
        reasons.add_if(
            requested.is_some_and(|requested| requested > record.amount.get()),
            Refusal::HoldExceeded,
        );
        let is_open = record.state == HoldState::Held && self.now < record.expires;
        let claimed = self.bill_claims(record.institution, record.invoice.as_deref());
        reasons.add_if(is_open && claimed.iter().any(|other| *other != hold.0), Refusal::BillPaid);
        reasons.add_if(self.is_barred_from_payment(record.institution), Refusal::InstitutionSuspended);
        reasons.check()?;
        // The first parts in the order of deduction stay.
        let amount = requested.unwrap_or(record.amount.get());
        let mut remaining = amount;
        let mut keep = |part: u64| {
            let kept = part.min(remaining);
            remaining -= kept;
            kept
        };
        let mut own = if record.own_first { keep(record.own.get()) } else { 0 };
        let mut legs = vec![];
        for &HeldLeg { relation, donor, amount } in &record.legs {
            let amount = keep(amount.get());
            if amount > 0 {
                legs.push(PlannedLeg { relation, donor, amount });
            }
        }
        own += if record.own_first { 0 } else { keep(record.own.get()) };
        let cash = keep(record.cash.get());
        let skipped = if cash > 0 { record.skipped.clone() } else { vec![] };
        let own_skipped = if record.own_first || cash > 0 { record.own_skipped } else { None };
        let split = Split { own, own_first: record.own_first, legs, cash, skipped, own_skipped };

        let payee = Payee::Institution(record.institution, record.med_type);
        let mut payment_record =
            self.new_payment(record.beneficiary, payee, self.counts_as(record.area), record.usage, amount);
        payment_record.authorised = record.at;
        payment_record.invoice = record.invoice.clone();
        let payment = PaymentId(at);
        let mut paid = self.pay(payment, payment_record, &split, Some(hold));
        let mut events: Vec<Event> =
            self.release_hold(hold, record.amount.get() - amount, HoldState::Confirmed(payment));
        for leg in &mut paid {
            leg.unused = fen(self.unused(leg.relation));
        }
        events.push(settled(at, Some(hold), None, &split, paid));
        Ok(events)
    }

    pub(super) fn void(&mut self, hold: HoldId) -> RuleResult {
        let mut reasons = Reasons::new();
        let record = self.open_hold(&mut reasons, hold)?;
        reasons.check()?;
        Ok(self.release_hold(hold, record.amount.get(), HoldState::Voided))
    }
}

pub(super) fn settled(
    at: Position,
    hold: Option<HoldId>,
    premium: Option<(Premium, u16)>,
    split: &Split,
    legs: Vec<LegPaid>,
) -> Event {
    let own = fen(split.own);
    let cash = fen(split.cash);
    let skipped = split.skipped.clone();
    let payment = PaymentId(at);
    let own_skipped = split.own_skipped;
    Event::Settled { payment, hold, premium, own, legs: legs.into(), cash, skipped, own_skipped }
}
