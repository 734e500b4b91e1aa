//! The requests of families whose donors live in Suzhou, and whose beneficiaries pay in Zhengzhou.

use ledger::command::{Expiry, InstitutionKind, Insurance, Kinship, KinshipScope};
use ledger::rules::{
    AcceptRelation, ActivateRules, ActivateWallet, EnrolPerson, FundQuota, Genesis, ProposeRelation,
    RegisterArea, RegisterInstitution, RegisterProvince, ReviseBill, SetAreaOpen,
};
use ledger::{
    Area, Call, Caller, Fen, Institution, Person, Policy, Reference, RelationId, RequestId, Stamp,
    Transaction,
};

/// A call and its caller.
pub type Request = (Caller, Call);

/// 2026-12-15 at 10:00 in China.
const START: Stamp = Stamp(1_797_300_000_000);

/// The time of a log entry. They are a second apart.
pub fn stamp(index: u64) -> Stamp {
    START.plus_ms(1_000 * index)
}

/// Gives the requests of a log entry their ids.
pub fn transactions(index: u64, requests: Vec<Request>) -> Vec<Transaction> {
    let transaction = |((caller, call), offset): (Request, u16)| {
        let mut request = RequestId::earliest_at(stamp(index).0);
        request.0[14..].copy_from_slice(&offset.to_be_bytes());
        Transaction { request, caller, not_after: None, signature: Vec::new(), call }
    };
    requests.into_iter().zip(0..).map(transaction).collect()
}

fn suzhou() -> Area {
    Area::new(320_500).expect("the code of an area")
}

fn zhengzhou() -> Area {
    Area::new(410_100).expect("the code of an area")
}

fn hospital() -> Institution {
    Institution::new("H41010000001").expect("the code of a hospital")
}

fn yuan(amount: u64) -> Fen {
    Fen::new(100 * amount).expect("a small amount")
}

/// A person's id, which looks random like a real one.
fn person(number: u32) -> Person {
    const ODD_MULTIPLIER: u128 = 0x2360_ed05_1fc6_5da4_4385_df64_9fcc_f645;
    Person(u128::from(number + 1).wrapping_mul(ODD_MULTIPLIER).to_be_bytes())
}

fn donor(family: u32) -> Person {
    person(2 * family)
}

fn beneficiary(family: u32) -> Person {
    person(2 * family + 1)
}

/// Begins the ledger under the newest rules, with both areas and the hospital.
pub fn begin() -> Vec<Request> {
    let mut national = vec![
        Call::Genesis(Genesis { cluster: [1; 16], policy: Policy::default() }),
        Call::ActivateRules(ActivateRules { level: ledger::level::LATEST }),
    ];
    for area in [suzhou(), zhengzhou()] {
        let province = area.province();
        national.extend([
            Call::RegisterProvince(RegisterProvince {
                province,
                kinship: KinshipScope::Wide,
                effective: None,
            }),
            Call::SetAccountKeeping(ledger::rules::SetAccountKeeping {
                province,
                effective: stamp(0),
                outside: true,
                application_seconds: None,
            }),
            Call::RegisterArea(RegisterArea { area }),
            Call::SetAreaOpen(SetAreaOpen { area, from: stamp(2), until: None }),
        ]);
    }
    let mut requests: Vec<Request> = national.into_iter().map(|call| (Caller::National, call)).collect();
    let institution = RegisterInstitution {
        institution: hospital(),
        kind: InstitutionKind::Hospital,
        area: zhengzhou(),
        wallet_open: true,
    };
    requests.push((Caller::Province(zhengzhou().province()), Call::RegisterInstitution(institution)));
    requests
}

/// Enrols both persons of a family.
pub fn enrol(family: u32) -> Vec<Request> {
    let mut requests = Vec::new();
    for (person, insurance, area) in [
        (donor(family), Insurance::Employee, suzhou()),
        (beneficiary(family), Insurance::Resident, zhengzhou()),
    ] {
        let enrolment = EnrolPerson { person, insurance, area, retired: false };
        requests.push((Caller::Agency(area), Call::EnrolPerson(enrolment)));
        requests.push((Caller::Person(person), Call::ActivateWallet(ActivateWallet { person })));
    }
    requests
}

/// The donor proposes the relation.
pub fn propose(family: u32) -> Request {
    let proposal = ProposeRelation {
        donor: donor(family),
        beneficiary: beneficiary(family),
        kinship: Kinship::Parent,
        direct: None,
        donor_enrolment: None,
        beneficiary_enrolment: None,
    };
    (Caller::Person(donor(family)), Call::ProposeRelation(proposal))
}

/// The beneficiary accepts, and the donor's agency funds a quota.
pub fn accept(family: u32, relation: RelationId) -> [Request; 2] {
    let reference = Reference::new(&format!("F{family:08}")).expect("a short name");
    let quota = FundQuota { relation, amount: yuan(1_000), reference, expiry: Expiry::Keep, imported: false };
    [
        (Caller::Person(beneficiary(family)), Call::AcceptRelation(AcceptRelation { relation })),
        (Caller::Agency(suzhou()), Call::FundQuota(quota)),
    ]
}

/// The hospital takes the beneficiary's share of a new bill from the quota, in this log entry.
pub fn bill(family: u32, index: u64) -> Request {
    let revision = ReviseBill {
        bill: Reference::new(&format!("S{index:08}{family:08}")).expect("a short name"),
        revision: 1,
        beneficiary: beneficiary(family),
        amount: yuan(20),
        exact: true,
        premium: None,
        year: 0,
        med_type: None,
        reference: None,
        total: None,
        fund: None,
    };
    (Caller::Institution(hospital()), Call::ReviseBill(revision))
}
