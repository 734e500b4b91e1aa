//! Test data for workloads: a small simulated country with areas, hospitals and families, and their requests.
//!
//! Functions such as [`settle`] build one request each. [`Plan`] generates the families, and [`Traffic`]
//! their random requests. `gongji bench`, `gongji demo`, the simulation, the chaos test and the storage tests
//! share them. Everything is derived from a seed. Nothing is sent from here, and no clock is read.

mod bills;
mod sample;
mod traffic;

pub use bills::Revision;
pub use traffic::{
    CreatedRecord, Kind, RefundablePayment, RequestMix, Traffic, TrafficProfile, unique_reference,
};

use client::v1::set_quota::Expiry;
use client::v1::{self, transaction::Call};
use client::{Caller, InstitutionKind, Insurance, Kinship, KinshipScope, RequestId, Yuan};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::time::{SystemTime, UNIX_EPOCH};

/// A call and its caller, without a request id.
pub type Request = (Caller, Call);

/// Turns a request into a transaction, with a fresh request id from the SDK.
pub fn transaction(request: Request) -> v1::Transaction {
    let mut text = uuid::Uuid::encode_buffer();
    transaction_with_id(request, RequestId::fresh().uuid().hyphenated().encode_lower(&mut text).to_owned())
}

/// Turns a request into a transaction, with a request id derived from a time and a number.
pub fn numbered_transaction(request: Request, now: SystemTime, number: u64) -> v1::Transaction {
    let since_epoch = now.duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut counter_bytes = [0; 10];
    counter_bytes[2..].copy_from_slice(&number.to_be_bytes());
    let id = uuid::Builder::from_unix_timestamp_millis(since_epoch.as_millis() as u64, &counter_bytes);
    transaction_with_id(request, id.into_uuid().to_string())
}

fn transaction_with_id((caller, call): Request, request_id: String) -> v1::Transaction {
    v1::Transaction { request_id, caller: Some((&caller).into()), call: Some(call), ..Default::default() }
}

// ---- Areas and institutions ----

/// The code of an area's hospital.
pub fn hospital(area: &str) -> String {
    ["H", area, "00001"].concat()
}

/// The code of an area's pharmacy.
pub fn pharmacy(area: &str) -> String {
    ["P", area, "00001"].concat()
}

/// The area of a hospital or pharmacy.
pub fn area_of(institution: &str) -> &str {
    institution.get(1..7).unwrap_or_default()
}

/// The requests that initialise a ledger with these areas and their provinces. A real cluster sends its
/// genesis itself.
pub fn begin(genesis: v1::Genesis, areas: &[&str], opening: SystemTime) -> Vec<Request> {
    let mut requests = vec![(Caller::National, Call::Genesis(genesis))];
    for area in areas {
        let province = area[..2].to_owned();
        let kinship = KinshipScope::Wide.into();
        let call = v1::RegisterProvince { province, kinship, effective: None };
        requests.push((Caller::National, Call::RegisterProvince(call)));
        requests.extend(register(area));
        requests.push(open(area, opening));
        requests.push(set_tariff(area, opening));
    }
    requests
}

/// Registers an area with its hospital and its pharmacy.
pub fn register(area: &str) -> Vec<Request> {
    let institutions =
        [(hospital(area), InstitutionKind::Hospital), (pharmacy(area), InstitutionKind::Pharmacy)];
    let institutions = institutions.map(|(institution, kind)| {
        let kind = kind.into();
        let province = Caller::province(&area[..2]);
        let call = v1::RegisterInstitution { institution, kind, area: area.into(), wallet_open: true };
        (province, Call::RegisterInstitution(call))
    });
    let registered = Call::RegisterArea(v1::RegisterArea { area: area.into() });
    [(Caller::National, registered)].into_iter().chain(institutions).collect()
}

/// Makes the ledger keep the accounts of a province. It is refused with `EFFECTIVE_IN_PAST` if the province
/// has already chosen where to keep them, or if the rule level does not require a choice yet.
pub fn keep_in_ledger(province: &str) -> Request {
    set_account_keeping(province, false)
}

/// Lets a province hold its accounts externally. It is refused like [`keep_in_ledger`].
pub fn hold_externally(province: &str) -> Request {
    set_account_keeping(province, true)
}

fn set_account_keeping(province: &str, outside: bool) -> Request {
    let effective = Some(UNIX_EPOCH.into());
    let choice =
        v1::SetAccountKeeping { province: province.into(), effective, outside, ..Default::default() };
    (Caller::National, Call::SetAccountKeeping(choice))
}

/// Opens an area for mutual aid.
pub fn open(area: &str, from: SystemTime) -> Request {
    let opening = v1::SetAreaOpen { area: area.into(), from: Some(from.into()), until: None };
    (Caller::National, Call::SetAreaOpen(opening))
}

/// The resident premium of all areas, in fen.
const RESIDENT_PREMIUM_FEN: u64 = 40_000;

/// The year after that of a moment.
fn next_year(moment: SystemTime) -> u32 {
    month_of(moment)[..4].parse::<u32>().expect("a month begins with its year in four digits") + 1
}

/// Sets an area's resident premium for the next year.
fn set_tariff(area: &str, from: SystemTime) -> Request {
    let tariff = v1::SetTariff {
        area: area.into(),
        premium: v1::Premium::Resident.into(),
        year: next_year(from),
        effective: Some(from.into()),
        tariff: Some(v1::set_tariff::Tariff::Exactly(yuan(RESIDENT_PREMIUM_FEN).to_string())),
    };
    (Caller::National, Call::SetTariff(tariff))
}

// ---- Money ----

/// Converts fen to yuan. An amount that is too large becomes the largest one.
pub fn yuan(fen: u64) -> Yuan {
    Yuan::from_fen(fen).unwrap_or(Yuan::MAX)
}

/// The month of a moment in the ledger's calendar: "2026-11".
pub fn month_of(moment: SystemTime) -> String {
    let since_epoch = moment.duration_since(UNIX_EPOCH).unwrap_or_default();
    let month = ledger::Stamp(since_epoch.as_millis() as u64).month();
    format!("{:04}-{:02}", month.year, month.month)
}

/// The agency of an area pays money into an account.
pub fn credit(person: &str, area: &str, fen: u64, now: SystemTime) -> Request {
    let person = person.to_owned();
    let amount = yuan(fen).to_string();
    let period = month_of(now);
    (Caller::agency(area), Call::CreditAccount(v1::CreditAccount { person, amount, period }))
}

/// An institution settles the patient's out-of-pocket share of a bill.
pub fn settle(beneficiary: &str, institution: &str, fen: u64) -> Request {
    let caller = Caller::institution(institution);
    let amount = yuan(fen).to_string();
    let beneficiary = beneficiary.to_owned();
    let institution = institution.to_owned();
    (caller, Call::Settle(v1::Settle { beneficiary, institution, amount, ..Default::default() }))
}

/// A part of a payment is given back.
pub fn refund(payment: &RefundablePayment, fen: u64) -> Request {
    let refund = v1::Refund { payment: payment.payment.clone(), amount: Some(yuan(fen).to_string()) };
    (payment.refunder.clone(), Call::Refund(refund))
}

// ---- People ----

/// A random person.
pub fn person(rng: &mut impl RngExt) -> String {
    uuid::Builder::from_random_bytes(rng.random()).into_uuid().to_string()
}

/// Enrols a person, who opens the wallet. An employee's account gets some money.
pub fn enrol(person: &str, insurance: Insurance, area: &str, fen: u64, now: SystemTime) -> Vec<Request> {
    let mut requests = enrol_without_credit(person, insurance, area);
    if insurance == Insurance::Employee {
        requests.push(credit(person, area, fen, now));
    }
    requests
}

fn enrol_without_credit(person: &str, insurance: Insurance, area: &str) -> Vec<Request> {
    let id = person.to_owned();
    let insured = insurance.into();
    let enrolled =
        v1::EnrolPerson { person: id.clone(), insurance: insured, area: area.into(), retired: false };
    vec![
        (Caller::agency(area), Call::EnrolPerson(enrolled)),
        (Caller::person(person), Call::ActivateWallet(v1::ActivateWallet { person: id })),
    ]
}

/// The person `by`, either the donor or the beneficiary, proposes a relation between them.
pub fn propose(by: &str, donor: &str, beneficiary: &str) -> Request {
    let donor = donor.into();
    let beneficiary = beneficiary.into();
    let kinship = Kinship::Parent.into();
    let call = v1::ProposeRelation { donor, beneficiary, kinship, direct: None };
    (Caller::person(by), Call::ProposeRelation(call))
}

/// The person `by` accepts a proposed relation.
pub fn accept(by: &str, relation: &str) -> Request {
    (Caller::person(by), Call::AcceptRelation(v1::AcceptRelation { relation: relation.into() }))
}

/// The person `by`, either the donor or the beneficiary, ends a relation.
pub fn release(by: &str, relation: &str) -> Request {
    (Caller::person(by), Call::ReleaseRelation(v1::ReleaseRelation { relation: relation.into() }))
}

/// The donor sets the quota.
pub fn set_quota(donor: &str, relation: &str, fen: u64, expiry: Option<Expiry>) -> Request {
    let relation = relation.into();
    let amount = yuan(fen).to_string();
    (Caller::person(donor), Call::SetQuota(v1::SetQuota { relation, amount, expiry }))
}

/// The donor takes back a part of the quota.
pub fn reduce_quota(donor: &str, relation: &str, fen: u64) -> Request {
    let relation = relation.into();
    let amount = yuan(fen).to_string();
    (Caller::person(donor), Call::ReduceQuota(v1::ReduceQuota { relation, amount }))
}

/// A donor and a beneficiary.
#[derive(Clone, Debug)]
pub struct Family {
    /// A person with employee insurance (310).
    pub donor: String,
    /// The area where the donor is insured.
    pub donor_area: &'static str,
    pub beneficiary: String,
    /// The area where the beneficiary is insured.
    pub area: &'static str,
    /// The insurance of the beneficiary.
    insurance: Insurance,
    /// Their relation. Empty until it is proposed.
    pub relation: String,
}

impl Family {
    /// Enrols the donor and the beneficiary, and credits their accounts.
    pub fn enrol(&self, fen: u64, now: SystemTime) -> Vec<Request> {
        self.enrol_with_external_areas(&[], fen, now)
    }

    /// Enrols the donor and the beneficiary without credits, for externally held accounts.
    pub fn enrol_without_credit(&self) -> Vec<Request> {
        self.enrol_with_external_areas(&[self.donor_area, self.area], 0, UNIX_EPOCH)
    }

    /// Enrols the donor and the beneficiary. Their accounts are credited, except in `external_areas`, where
    /// accounts are externally held.
    pub fn enrol_with_external_areas(
        &self,
        external_areas: &[&str],
        fen: u64,
        now: SystemTime,
    ) -> Vec<Request> {
        let enrol_in = |person: &str, insurance, area: &str| {
            if external_areas.contains(&area) {
                enrol_without_credit(person, insurance, area)
            } else {
                enrol(person, insurance, area, fen, now)
            }
        };
        let donor = enrol_in(&self.donor, Insurance::Employee, self.donor_area);
        [donor, enrol_in(&self.beneficiary, self.insurance, self.area)].concat()
    }

    /// The donor's agency funds quota from its own book. `reference` identifies the freeze in that book.
    pub fn fund_quota(&self, fen: u64, reference: String) -> Request {
        let relation = self.relation.clone();
        let call = v1::FundQuota { relation, amount: yuan(fen).to_string(), reference, ..Default::default() };
        (Caller::agency(self.donor_area), Call::FundQuota(call))
    }

    /// The donor proposes a relation.
    pub fn propose(&self) -> Request {
        propose(&self.donor, &self.donor, &self.beneficiary)
    }

    /// The beneficiary accepts the relation, and the donor sets the quota.
    pub fn accept(&self, fen: u64) -> [Request; 2] {
        [accept(&self.beneficiary, &self.relation), set_quota(&self.donor, &self.relation, fen, None)]
    }

    /// The beneficiary accepts the relation, and the donor's agency funds the quota.
    pub fn accept_and_fund(&self, fen: u64) -> [Request; 2] {
        [accept(&self.beneficiary, &self.relation), self.fund_quota(fen, format!("F{}", self.relation))]
    }
}

/// The parameters from which families are generated.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The areas, by their six-digit codes.
    pub areas: Vec<&'static str>,
    pub families: usize,
    /// The money in each account, in fen.
    pub credit: u64,
    /// The quota of each relation, in fen.
    pub quota: u64,
    /// The share of beneficiaries who also have an account.
    pub account_ratio: f64,
    /// The seed from which persons and their areas are derived.
    pub seed: u64,
}

impl Plan {
    /// The families, without their relations.
    pub fn families(&self) -> Vec<Family> {
        let mut rng = StdRng::seed_from_u64(self.seed);
        (0..self.families).map(|number| self.family(&mut rng, number)).collect()
    }

    fn family(&self, rng: &mut StdRng, number: usize) -> Family {
        let count = self.areas.len();
        let donor_index = number % count;
        // Most beneficiaries live in another province.
        let lives_elsewhere = count > 1 && rng.random_bool(0.8);
        let beneficiary_index =
            if lives_elsewhere { (donor_index + rng.random_range(1..count)) % count } else { donor_index };
        let insurance =
            if rng.random_bool(self.account_ratio) { Insurance::Employee } else { Insurance::Resident };
        let donor = person(rng);
        let beneficiary = person(rng);
        let relation = String::new();
        Family {
            donor,
            donor_area: self.areas[donor_index],
            beneficiary,
            area: self.areas[beneficiary_index],
            insurance,
            relation,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn months_are_those_of_china() {
        // 2026-11-30T16:00:00Z is midnight in China.
        let at = |seconds: u64| month_of(UNIX_EPOCH + Duration::from_secs(seconds));
        assert_eq!((at(1_796_054_399), at(1_796_054_400)), ("2026-11".to_owned(), "2026-12".to_owned()));
    }

    #[test]
    fn a_revision_lowers_an_earlier_bill() {
        let plan =
            Plan { areas: vec!["320500"], families: 5, credit: 0, quota: 1, account_ratio: 0.0, seed: 7 };
        let mix = RequestMix(vec![(Kind::Bill, 1), (Kind::Revise, 1)]);
        let profile = TrafficProfile { mix, max_amount: 900, all_or_nothing_ratio: 0.0, unusual_ratio: 0.0 };
        let mut traffic = Traffic::new(plan.families().into(), profile, plan.seed);
        let mut bills = std::collections::BTreeMap::new();
        for _ in 0..200 {
            let (caller, call) = traffic.next_request(UNIX_EPOCH);
            let Call::ReviseBill(bill) = call else { panic!("{call:?}") };
            let fen = bill.amount.parse::<Yuan>().expect("an amount").fen();
            match bills.insert(bill.bill, (caller.clone(), bill.revision, fen)) {
                Some((issuer, revision, before)) => {
                    assert_eq!((&caller, bill.revision), (&issuer, revision + 1));
                    assert!(fen < before);
                }
                None => assert_eq!(bill.revision, 1),
            }
        }
        assert!(bills.values().any(|(_, revision, _)| *revision > 2), "no bill was revised twice");
    }

    #[test]
    fn the_same_seed_gives_the_same_people_who_ask_for_the_same() {
        let requests = |seed| {
            let areas = vec!["320500", "410100"];
            let plan = Plan { areas, families: 5, credit: 1, quota: 1, account_ratio: 0.5, seed };
            let mix = RequestMix(vec![(Kind::Settle, 3), (Kind::Credit, 1)]);
            let habits =
                TrafficProfile { mix, max_amount: 900, all_or_nothing_ratio: 0.5, unusual_ratio: 0.5 };
            let families = plan.families();
            let mut traffic = Traffic::new(families.into(), habits, seed);
            (0..50).map(|_| traffic.next_request(UNIX_EPOCH)).collect::<Vec<Request>>()
        };
        assert_eq!(requests(7), requests(7));
        assert_ne!(requests(7), requests(8));
    }
}
