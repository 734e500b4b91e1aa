//! Floods: so many transactions of one kind that a limit is reached.

use super::Sender;
use super::insurance::area_in_same_province;
use super::world::{area, file, institution, province};
use crate::model::{Model, RelationPhase};
use ledger::command::{
    AreaTerms, Credential, CredentialKind, DisputeReason, Expiry, Insurance, InsuranceStatus, Invoice,
    Kinship, KinshipScope, Policy, Premium, ProvinceTerms, Spend, Tariff, Termination,
};
use ledger::rules::*;
use ledger::stamp::DAY_MS;
use ledger::{Area, Call, Caller, Fen, FileNumber, MedType, Person, Reference, Stamp, Transaction};

impl Sender {
    pub fn flood(&mut self, model: &Model, pick: u8) -> Vec<Transaction> {
        let effective = Stamp(self.stamp + 1_000 * DAY_MS);
        let call = match pick % 16 {
            0 => Call::SetPolicy(SetPolicy { effective, policy: Policy::default() }),
            1 => Call::SetAreaOpen(SetAreaOpen { area: area(7), from: effective, until: None }),
            2 => {
                let premium = Premium::Care;
                let tariff = Tariff::AnyAmount;
                Call::SetTariff(SetTariff { area: area(3), premium, year: 2030, effective, tariff })
            }
            3 => {
                let province = province(6);
                let kinship = KinshipScope::Wide;
                Call::RegisterProvince(RegisterProvince { province, kinship, effective: Some(effective) })
            }
            9 => {
                let terms = AreaTerms::default();
                Call::SetAreaTerms(SetAreaTerms { area: area(7), effective, terms })
            }
            10 => {
                let terms = ProvinceTerms::default();
                Call::SetProvinceTerms(SetProvinceTerms { province: province(6), effective, terms })
            }
            11 => return self.payments(model, pick),
            12 if pick < 128 => return self.applications(model, pick),
            12 => return (0..257).flat_map(|_| self.hold_accounts_externally(model, area(6))).collect(),
            13 if pick < 128 => return self.ids(model, pick),
            _ if pick == 110 => return self.mergers(model, pick),
            4..7 => return self.offers(model, pick),
            7..9 => return self.disputes(model, pick),
            _ => return self.relatives(model, pick),
        };
        (0..257).map(|_| self.new_transaction(Caller::National, call.clone())).collect()
    }

    /// Sets many small quotas of one relation. As offers, they reach the limit.
    fn offers(&mut self, model: &Model, pick: u8) -> Vec<Transaction> {
        let active = model.relations.iter().filter(|(_, relation)| relation.phase == RelationPhase::Active);
        let active: Vec<_> = active.map(|(id, relation)| (*id, relation.donor)).collect();
        let Some((relation, donor)) = active.get(usize::from(pick) % active.len().max(1)).copied() else {
            return vec![];
        };
        let amount = Fen::new(1).expect("an amount");
        let expiry = Expiry::Keep;
        let mut sent = vec![];
        if !model.policy().offers && model.begun.is_some() {
            let policy = Policy { offers: true, ..model.policy() };
            let effective = model.now.max(Stamp(self.stamp));
            sent.push(
                self.new_transaction(Caller::National, Call::SetPolicy(SetPolicy { effective, policy })),
            );
        }
        let call = Call::SetQuota(SetQuota { relation, amount, expiry });
        sent.extend((0..17).map(|_| self.new_transaction(Caller::Person(donor), call.clone())));
        sent
    }

    /// Lets the province of an area keep its accounts outside from now on.
    fn hold_accounts_externally(&mut self, model: &Model, home_area: Area) -> Vec<Transaction> {
        if model.begun.is_none() {
            return vec![];
        }
        let province = home_area.province();
        let effective = model.now.max(Stamp(self.stamp));
        let keeping = SetAccountKeeping { province, effective, outside: true, application_seconds: None };
        let level = (model.rule_level < 5).then(|| Call::from(ActivateRules { level: 5 }));
        level
            .into_iter()
            .chain([keeping.into()])
            .map(|call| self.new_transaction(Caller::National, call))
            .collect()
    }

    /// More applications than may wait, for each of a few relations.
    fn applications(&mut self, model: &Model, pick: u8) -> Vec<Transaction> {
        let active = model
            .relations
            .iter()
            .filter(|(_, relation)| relation.phase == RelationPhase::Active && relation.direct.is_none());
        let mut sent = vec![];
        for (relation, record) in active.skip(usize::from(pick / 16 % 2)).take(3) {
            sent.extend(self.hold_accounts_externally(model, model.insured(record.donor).area));
            let amount = Fen::new(1).expect("an amount");
            let expiry = Expiry::Never;
            let call = Call::SetQuota(SetQuota { relation: *relation, amount, expiry });
            sent.extend((0..17).map(|_| self.new_transaction(Caller::Person(record.donor), call.clone())));
        }
        sent
    }

    /// Many payments with one reference, more than it can find.
    fn payments(&mut self, model: &Model, pick: u8) -> Vec<Transaction> {
        let beneficiary = self.pick_person(model, pick);
        let institution = institution(0);
        let reference = Reference::new("flood").expect("a reference");
        let spend = Spend {
            beneficiary,
            credential: Credential { kind: CredentialKind::IdentityCard, holder: beneficiary },
            institution,
            med_type: MedType::OUTPATIENT,
            amount: Fen::new(1).expect("an amount"),
            use_own_account: true,
            all_or_nothing: false,
            quota_first: false,
            invoice: Some(Box::new(Invoice { reference: Some(reference), ..Invoice::default() })),
        };
        let pays = Call::Settle(Settle(spend));
        let reversal = Call::ReversePayment(ReversePayment { reference });
        let calls = std::iter::repeat_n(pays, 18).chain([reversal]);
        calls.map(|call| self.new_transaction(Caller::Institution(institution), call)).collect()
    }

    /// More changes of one person's id than are kept.
    fn ids(&mut self, model: &Model, pick: u8) -> Vec<Transaction> {
        if model.begun.is_none() {
            return vec![];
        }
        let person = self.pick_person(model, pick);
        let file = file(pick);
        let level = (model.rule_level < 5).then(|| Call::from(ActivateRules { level: 5 }));
        let changes =
            (0..34).map(|number| ReplaceId { person, new_id: Person([0x80 | number; 16]), file }.into());
        level.into_iter().chain(changes).map(|call| self.new_transaction(Caller::National, call)).collect()
    }

    /// Every area is to be merged into those beside it, and each merger is withdrawn.
    fn mergers(&mut self, model: &Model, pick: u8) -> Vec<Transaction> {
        if model.begun.is_none() {
            return vec![];
        }
        let month = model.now.month().next();
        let file = file(pick);
        let level = (model.rule_level < 5).then(|| Call::from(ActivateRules { level: 5 }));
        let changes = (0..10).map(area).flat_map(|area| {
            [area_in_same_province(area, 0), area, area_in_same_province(area, 1), area]
                .map(|pool| MergeArea { area, pool, month, file }.into())
        });
        level.into_iter().chain(changes).map(|call| self.new_transaction(Caller::National, call)).collect()
    }

    fn disputes(&mut self, model: &Model, pick: u8) -> Vec<Transaction> {
        let (month, payer, payee) = self.line(model, pick, 0, |_| true);
        let reason = DisputeReason::CountedTwice;
        let file = FileNumber::new("D-2").expect("a number");
        let call = Call::DisputeClearing(DisputeClearing { month, payer, payee, reason, file });
        (0..17).map(|_| self.new_transaction(Caller::Province(payee.province()), call.clone())).collect()
    }

    /// One person proposes relations to many others, and then the insurance ends. The relations
    /// end in several steps.
    fn relatives(&mut self, model: &Model, pick: u8) -> Vec<Transaction> {
        let acts = |model: &Model, id: Person| {
            let insured = model.insured(id);
            let lasts = matches!(insured.status, InsuranceStatus::Normal | InsuranceStatus::Stopped);
            let free =
                insured.transfer.is_none() && insured.releasing.is_none() && insured.suspended.is_none();
            lasts && free && insured.wallet_active && insured.insurance == Insurance::Employee
        };
        let Some(donor) = self.pick_person_where(model, pick, acts) else { return vec![] };
        let home_area = model.insured(donor).area;
        let mut sent = vec![];
        for number in 0..260_u16 {
            let mut id = [0x60; 16];
            id[14..].copy_from_slice(&number.to_be_bytes());
            let beneficiary = Person(id);
            let insurance = Insurance::Resident;
            let kinship = Kinship::Child;
            if !model.persons.contains_key(&beneficiary) {
                let enrol = Call::EnrolPerson(EnrolPerson {
                    person: beneficiary,
                    insurance,
                    area: home_area,
                    retired: false,
                });
                sent.push(self.new_transaction(Caller::Agency(home_area), enrol));
                sent.push(self.new_transaction(
                    Caller::Person(beneficiary),
                    Call::ActivateWallet(ActivateWallet { person: beneficiary }),
                ));
            }
            let propose = Call::ProposeRelation(ProposeRelation {
                donor,
                beneficiary,
                kinship,
                direct: None,
                donor_enrolment: None,
                beneficiary_enrolment: None,
            });
            sent.push(self.new_transaction(Caller::Person(donor), propose));
        }
        let agency = Caller::Agency(home_area);
        let stopped =
            Call::SetInsuranceStatus(SetInsuranceStatus { person: donor, status: InsuranceStatus::Stopped });
        let far = (0..8)
            .map(area)
            .find(|other| other.province() != home_area.province())
            .expect("another province");
        let mut by = agency;
        let end = match pick / 16 % 8 {
            0 => Call::RegisterDeath(RegisterDeath { person: donor }),
            1 => Call::TerminateInsurance(TerminateInsurance { person: donor, reason: Termination::Other }),
            // So much money cannot be left behind in one step.
            5 => {
                sent.extend(self.hold_accounts_externally(model, home_area));
                sent.push(self.new_transaction(agency, stopped));
                by = Caller::Agency(far);
                EnrolPerson { person: donor, insurance: Insurance::Employee, area: far, retired: false }
                    .into()
            }
            2..5 => {
                let insurance = Insurance::Resident;
                let area = home_area;
                Call::EnrolPerson(EnrolPerson { person: donor, insurance, area, retired: false })
            }
            _ => {
                sent.push(self.new_transaction(agency, stopped));
                Call::ApplyTransfer(ApplyTransfer { person: donor, to: far })
            }
        };
        sent.push(self.new_transaction(by, end));
        self.focus = Some(donor);
        sent
    }
}
