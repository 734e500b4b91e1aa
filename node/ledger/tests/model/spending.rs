//! Payments: settled at once, held and confirmed, or for a premium.

use super::books::{Side, owes};
use super::records::HeldLeg;
use super::terms::kept_in;
use super::{
    HoldRecord, HoldState, Human, Leg, Model, PaymentRecord, Pocket, Reasons, RuleResult, fen, in_force,
};
use ledger::command::{InstitutionKind, Insurance, InsuranceStatus, Premium, Spend, Tariff};
use ledger::decision::{LegPaid, Skipped};
use ledger::rules::PayPremium;
use ledger::state::{InstitutionRecord, OwnPart, Payee, Use};
use ledger::{Area, Event, HoldId, MedType, PaymentId, Person, Position, Refusal, RelationId};

/// A payment that somebody asks for.
pub struct Wish {
    person: Person,
    /// The payee's area.
    area: Area,
    is_premium: bool,
    amount: u64,
    use_own: bool,
    quota_first: bool,
}

impl Wish {
    pub fn counter(spend: &Spend, area: Area) -> Wish {
        Wish {
            person: spend.beneficiary,
            area,
            is_premium: false,
            amount: spend.amount.get(),
            use_own: spend.use_own_account,
            quota_first: spend.quota_first,
        }
    }

    pub fn premium(wish: &PayPremium, area: Area) -> Wish {
        Wish {
            person: wish.beneficiary,
            area,
            is_premium: true,
            amount: wish.amount.get(),
            use_own: wish.use_own_account,
            quota_first: wish.quota_first,
        }
    }
}

/// The parts of a payment in the order of deduction, and the donors that were skipped.
pub struct Split {
    own: u64,
    own_first: bool,
    legs: Vec<(RelationId, Person, u64)>,
    pub cash: u64,
    pub skipped: Vec<Skipped>,
    own_skipped: Option<Refusal>,
}

fn usage(kind: InstitutionKind, med: &MedType) -> Use {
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
    /// Refuses if the person cannot pay for others now. Who cannot set a quota cannot give `direct` aid.
    pub(super) fn pays(&self, donor: &Human, direct: bool) -> Result<(), Refusal> {
        let mut reasons = Reasons::new();
        if direct && self.rule_level < 3 {
            reasons.giving(donor, &self.policy());
        }
        reasons.acting(donor);
        reasons.when(donor.status == InsuranceStatus::Frozen, Refusal::AccountFrozen);
        reasons.when(donor.insurance != Insurance::Employee, Refusal::DonorNotEligible);
        reasons.end()
    }

    /// True if the fund of the donor's province can bear another part, or need not.
    fn fund_bears(&self, from: Area, payee: Area, part: u64, taken: &[(Area, u64)]) -> bool {
        let province = from.province();
        let size = self.funds.get(&province).map_or(0, |fund| fund.size.get());
        if !self.policy().hard_stop || province == payee.province() || size == 0 {
            return true;
        }
        let mut more: Vec<(Area, Area, u64)> = vec![(from, payee, part)];
        // Payments by other provinces count against their own funds.
        let here = taken.iter().filter(|(area, _)| area.province() == province);
        more.extend(here.map(|(area, amount)| (*area, payee, *amount)));
        owes(&self.debts(self.now.month(), &more), province) <= u128::from(size)
    }

    /// The first reason for which a donor is passed over. Reasons of the donor come first, then those of
    /// the areas, then those of the fund.
    fn passed_over(&self, id: RelationId, wish: &Wish, part: u64, taken: &[(Area, u64)]) -> Option<Refusal> {
        let bond = &self.bonds[&id];
        let donor = self.human(bond.donor);
        let beneficiary = self.human(wish.person);
        let direct = bond.aid.is_some();
        let area = kept_in(donor);
        let open = match wish.is_premium {
            true => self.terms_in(beneficiary.area).pays_premiums,
            false => self.quota_pays(beneficiary.area, area, wish.area),
        };
        let reasons = [
            (direct && self.is_outside(bond.donor), Refusal::AccountOutside),
            (direct && !self.may_draw(donor, beneficiary), Refusal::DirectNotAllowed),
            (!self.passes(area, wish.area), Refusal::AreaClosed),
            (!direct && !open, Refusal::QuotaClosed),
            (!self.fund_bears(area, wish.area, part, taken), Refusal::FundExceeded),
        ];
        let first = reasons.iter().find(|(applies, _)| *applies).map(|(_, reason)| *reason);
        self.pays(donor, direct).err().or(first)
    }

    pub(super) fn split(&self, wish: &Wish) -> Split {
        let human = self.human(wish.person);
        let own_first = self.policy().own_account_first && !wish.quota_first;
        let status = human.story.death.map_or(human.status, |death| death.before);
        let usable = wish.use_own && human.account.is_some() && status != InsuranceStatus::Frozen;
        let is_outside = wish.use_own && self.is_outside(wish.person);
        let reach = if usable && !is_outside { self.available(wish.person) } else { 0 };
        let mut rest = wish.amount;
        let mut own = 0;
        if own_first {
            own = reach.min(rest);
            rest -= own;
        }
        let mut legs = vec![];
        let mut skipped = vec![];
        let mut short = vec![];
        // The own part counts against the fund of its province, too.
        let mut taken = vec![(kept_in(human), own)];
        for id in self.donors(wish.person).into_iter().filter(|_| human.lasts()) {
            let part = if rest > 0 { self.reach(id).min(rest) } else { 0 };
            if part == 0 {
                let names = rest > 0 && self.rule_level >= 3;
                let reason = if names { self.exhausted(id) } else { None };
                skipped.extend(reason.map(|reason| Skipped { relation: id, reason }));
                short.push((id, 0));
                continue;
            }
            if let Some(reason) = self.passed_over(id, wish, part, &taken) {
                skipped.push(Skipped { relation: id, reason });
                continue;
            }
            rest -= part;
            short.push((id, part));
            let donor = self.bonds[&id].donor;
            legs.push((id, donor, part));
            taken.push((kept_in(self.human(donor)), part));
        }
        if !own_first {
            own = reach.min(rest);
            rest -= own;
        }
        for (relation, part) in short.into_iter().filter(|_| rest > 0 && self.rule_level >= 5) {
            skipped.extend(self.falls_short(relation, part).map(|reason| Skipped { relation, reason }));
        }
        // The own account had its turn if it comes first, or if the quotas have left something.
        let is_frozen = wish.use_own && human.account.is_some() && !usable && self.rule_level >= 5;
        let reason = if is_outside { Refusal::AccountOutside } else { Refusal::AccountFrozen };
        let own_skipped = ((is_outside || is_frozen) && (own_first || rest > 0)).then_some(reason);
        Split { own, own_first, legs, cash: rest, skipped, own_skipped }
    }

    /// Checks the conditions of a payment, and finds the money for it.
    fn at_counter(&self, spend: &Spend) -> Result<(InstitutionRecord, Split), Refusal> {
        let mut reasons = Reasons::new();
        reasons.when(spend.amount.is_zero(), Refusal::AmountZero);
        let treated = spend.invoice.as_ref().and_then(|invoice| invoice.treated_on);
        reasons.when(treated > Some(self.now.day()), Refusal::DateInFuture);
        let Some(shop) = self.shops.get(&spend.institution) else {
            return reasons.stop(Refusal::InstitutionUnknown);
        };
        let Some(human) = self.people.get(&spend.beneficiary) else {
            return reasons.stop(Refusal::PersonUnknown);
        };
        let shop = InstitutionRecord { area: self.counts_as(shop.area), ..shop.clone() };
        self.against_patient(&mut reasons, human, spend);
        reasons.when(!shop.wallet_open, Refusal::InstitutionClosed);
        reasons.when(shop.suspended.is_some(), Refusal::InstitutionSuspended);
        reasons.when(spend.credential.holder != spend.beneficiary, Refusal::CredentialNotOwn);
        let claimed = self.in_the_way(spend);
        reasons.when(!claimed.is_empty(), Refusal::BillPaid);
        let split = self.split(&Wish::counter(spend, shop.area));
        reasons.when(spend.all_or_nothing && split.cash > 0, Refusal::NotCovered);
        reasons.end()?;
        Ok((shop, split))
    }

    /// A payment without any parts.
    fn blank(&self, beneficiary: Person, payee: Payee, area: Area, usage: Use, amount: u64) -> PaymentRecord {
        let human = self.human(beneficiary);
        PaymentRecord {
            beneficiary,
            insurance: human.insurance,
            home: human.area,
            payee,
            area,
            at: self.now,
            authorised: self.now,
            usage,
            amount: fen(amount),
            own: OwnPart { area: kept_in(human), amount: fen(0), refunded: fen(0) },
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
    fn pay(
        &mut self,
        id: PaymentId,
        bill: PaymentRecord,
        split: &Split,
        hold: Option<HoldId>,
    ) -> Vec<LegPaid> {
        let mut bill = bill;
        let beneficiary = bill.beneficiary;
        bill.own.amount = fen(split.own);
        bill.cash = fen(split.cash);
        bill.own_first = split.own_first;
        bill.own_skipped = split.own_skipped;
        if self.rule_level >= 3 {
            bill.skipped = split.skipped.clone();
        }
        let pocket = hold.map_or(Pocket::Available(beneficiary), Pocket::HeldOwn);
        self.shift(split.own, pocket, Pocket::Spent(id, None));
        self.book(Side::Charged, bill.own.area, bill.area, bill.usage, split.own);
        let mut paid = vec![];
        for (relation, donor, amount) in &split.legs {
            let relation = *relation;
            let donor = *donor;
            let spent = Pocket::Spent(id, Some(relation));
            match hold {
                Some(hold) => self.shift(*amount, Pocket::HeldLeg(hold, relation), spent),
                None => self.draw(relation, *amount, spent),
            }
            self.bond_mut(relation).used += amount;
            let area = kept_in(self.human(donor));
            self.book(Side::Charged, area, bill.area, bill.usage, *amount);
            bill.legs.push(Leg { relation, donor, area, amount: fen(*amount), refunded: fen(0) });
            paid.push(LegPaid { relation, amount: fen(*amount), unused: fen(self.unused(relation)) });
        }
        let legs: Vec<(usize, u64)> =
            split.legs.iter().enumerate().map(|(place, (_, _, amount))| (place, *amount)).collect();
        self.tally_legs(&bill, &legs, 0);
        if !legs.is_empty() {
            self.tally_count(&bill, 2);
        }
        if let Payee::Institution(shop, _) = bill.payee {
            self.claim(shop, bill.invoice.as_deref(), id.0);
        }
        self.bills.insert(id, bill);
        paid
    }

    pub(super) fn settle(&mut self, at: Position, spend: &Spend) -> RuleResult {
        let (shop, split) = self.at_counter(spend)?;
        let payee = Payee::Institution(spend.institution, spend.med_type);
        let usage = usage(shop.kind, &spend.med_type);
        let mut bill = self.blank(spend.beneficiary, payee, shop.area, usage, spend.amount.get());
        bill.invoice = spend.invoice.clone();
        let legs = self.pay(PaymentId(at), bill, &split, None);
        Ok(vec![settled(at, None, None, &split, legs)])
    }

    pub(super) fn pay_premium(&mut self, at: Position, wish: &PayPremium) -> RuleResult {
        let &PayPremium { beneficiary: person, premium, year, amount, .. } = wish;
        let mut reasons = Reasons::new();
        reasons.when(amount.is_zero(), Refusal::AmountZero);
        let Some(human) = self.people.get(&person) else { return reasons.stop(Refusal::PersonUnknown) };
        reasons.acting(human);
        let resident = human.insurance == Insurance::Resident;
        reasons.when(premium == Premium::Resident && !resident, Refusal::PremiumNotEligible);
        match self.tariff(human.area, premium, year) {
            Tariff::NotOffered => reasons.when(true, Refusal::PremiumNotOffered),
            Tariff::AnyAmount => {}
            Tariff::Exactly(asked) => reasons.when(amount != asked, Refusal::PremiumDiffers),
        }
        reasons.when(self.premium_paid(person, premium, year).is_some(), Refusal::PremiumPaid);
        let priced =
            self.tariffs.get(&(human.area, premium, year)).and_then(|prices| in_force(prices, self.now));
        let is_far = ![0, 1].map(|ahead| self.now.month().year + ahead).contains(&year) && priced.is_none();
        reasons.when(is_far && self.rule_level >= 5, Refusal::PremiumYearNotOpen);
        let area = human.area;
        let split = self.split(&Wish::premium(wish, area));
        reasons.when(wish.all_or_nothing && split.cash > 0, Refusal::NotCovered);
        reasons.end()?;
        let usage = match premium {
            Premium::Resident => Use::ResidentPremium,
            Premium::Care => Use::CarePremium,
        };
        let mut bill = self.blank(person, Payee::Premium(premium, year), area, usage, amount.get());
        bill.invoice = wish.invoice.clone();
        let legs = self.pay(PaymentId(at), bill, &split, None);
        self.premiums.insert((person, premium, year), PaymentId(at));
        Ok(vec![settled(at, None, Some((premium, year)), &split, legs)])
    }

    pub(super) fn authorise(&mut self, at: Position, spend: &Spend) -> RuleResult {
        let (shop, split) = self.at_counter(spend)?;
        let hold = HoldId(at);
        let expires = self.now.plus_ms(self.policy().hold_ms);
        self.shift(split.own, Pocket::Available(spend.beneficiary), Pocket::HeldOwn(hold));
        let mut legs = vec![];
        let mut held = vec![];
        for (relation, donor, amount) in &split.legs {
            self.draw(*relation, *amount, Pocket::HeldLeg(hold, *relation));
            legs.push(HeldLeg { relation: *relation, donor: *donor, amount: fen(*amount) });
            let unused = fen(self.unused(*relation));
            held.push(LegPaid { relation: *relation, amount: fen(*amount), unused });
        }
        let record = HoldRecord {
            beneficiary: spend.beneficiary,
            institution: spend.institution,
            med_type: spend.med_type,
            area: shop.area,
            usage: usage(shop.kind, &spend.med_type),
            at: self.now,
            expires,
            amount: spend.amount,
            own: fen(split.own),
            legs,
            cash: fen(split.cash),
            own_first: split.own_first,
            state: HoldState::Held,
            invoice: spend.invoice.clone(),
            skipped: if self.rule_level >= 3 { split.skipped.clone() } else { vec![] },
            own_skipped: split.own_skipped,
        };
        self.claim(spend.institution, spend.invoice.as_deref(), at);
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
        let Some(record) = self.holds.get(&hold) else { return reasons.stop(Refusal::HoldUnknown) };
        reasons.when(record.state != HoldState::Held || record.expires <= self.now, Refusal::HoldNotOpen);
        Ok(record.clone())
    }

    pub(super) fn confirm(&mut self, at: Position, hold: HoldId, wish: Option<u64>) -> RuleResult {
        let mut reasons = Reasons::new();
        reasons.when(wish == Some(0), Refusal::AmountZero);
        let record = self.open_hold(&mut reasons, hold)?;
        reasons.when(wish.is_some_and(|wish| wish > record.amount.get()), Refusal::HoldExceeded);
        let is_open = record.state == HoldState::Held && self.now < record.expires;
        let claimed = self.claimed(record.institution, record.invoice.as_deref());
        reasons.when(is_open && claimed.iter().any(|other| *other != hold.0), Refusal::BillPaid);
        reasons.when(self.gets_nothing(record.institution), Refusal::InstitutionSuspended);
        reasons.end()?;
        // The first parts in the order of deduction stay.
        let amount = wish.unwrap_or(record.amount.get());
        let mut rest = amount;
        let mut keep = |part: u64| {
            let kept = part.min(rest);
            rest -= kept;
            kept
        };
        let mut own = if record.own_first { keep(record.own.get()) } else { 0 };
        let legs = record.legs.iter().map(|leg| (leg.relation, leg.donor, keep(leg.amount.get())));
        let legs: Vec<_> = legs.filter(|(_, _, amount)| *amount > 0).collect();
        own += if record.own_first { 0 } else { keep(record.own.get()) };
        let cash = keep(record.cash.get());
        let skipped = if cash > 0 { record.skipped.clone() } else { vec![] };
        let own_skipped = if record.own_first || cash > 0 { record.own_skipped } else { None };
        let split = Split { own, own_first: record.own_first, legs, cash, skipped, own_skipped };

        let payee = Payee::Institution(record.institution, record.med_type);
        let mut bill =
            self.blank(record.beneficiary, payee, self.counts_as(record.area), record.usage, amount);
        bill.authorised = record.at;
        bill.invoice = record.invoice.clone();
        let payment = PaymentId(at);
        let mut paid = self.pay(payment, bill, &split, Some(hold));
        let mut events: Vec<Event> =
            self.give_back_hold(hold, record.amount.get() - amount, HoldState::Confirmed(payment));
        for leg in &mut paid {
            leg.unused = fen(self.unused(leg.relation));
        }
        events.push(settled(at, Some(hold), None, &split, paid));
        Ok(events)
    }

    pub(super) fn void(&mut self, hold: HoldId) -> RuleResult {
        let mut reasons = Reasons::new();
        let record = self.open_hold(&mut reasons, hold)?;
        reasons.end()?;
        Ok(self.give_back_hold(hold, record.amount.get(), HoldState::Voided))
    }
}

fn settled(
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
