//! The provinces, areas, institutions, persons and policies of random histories.

use ledger::command::{
    DirectLimits, InstitutionKind, Insurance, Kinship, KinshipScope, Policy, ProvinceTerms, Tariff,
};
use ledger::rules::{
    AcceptRelation, ActivateRules, ActivateWallet, CreditAccount, EnrolPerson, Genesis, ProposeRelation,
    RegisterArea, RegisterInstitution, RegisterProvince, SetAccountKeeping, SetAreaOpen, SetProvinceTerms,
    SetQuota, SetTariff,
};
use ledger::stamp::DAY_MS;
use ledger::{
    Area, Call, Caller, Fen, FileNumber, Institution, MedType, Person, Position, Province, RelationId, Stamp,
};

/// The areas. All but the last two are registered in the prelude. One of those two is in no known province.
pub const AREAS: [u32; 10] = [320500, 320700, 340100, 340200, 410100, 410300, 370100, 370200, 370300, 420100];
/// The numbers of areas that are registered and opened in the prelude.
const REGISTERED_AREAS: u8 = 8;
const OPENED_AREAS: u8 = 6;
/// The codes of the institutions, with the numbers of their areas. The last one is not designated in the
/// prelude.
pub const INSTITUTIONS: [(&str, u8); 7] = [
    ("H32050000001", 0),
    ("P32070000002", 1),
    ("H41010000003", 4),
    ("P34010000004", 2),
    ("H37010000005", 6),
    ("P41030000006", 5),
    ("H32050000009", 0),
];
const DESIGNATED_INSTITUTIONS: u8 = 6;
/// The number of persons. The first of them are enrolled in the prelude.
pub const PERSON_COUNT: u8 = 30;
/// The insurance and the area of persons enrolled in the prelude, and true if the wallet is active.
const ENROLLED: [(Insurance, u8, bool); 14] = [
    (Insurance::Employee, 0, true),
    (Insurance::Employee, 1, true),
    (Insurance::Resident, 0, true),
    (Insurance::Employee, 4, true),
    (Insurance::Employee, 2, true),
    (Insurance::Employee, 3, true),
    (Insurance::Employee, 6, true),
    (Insurance::Resident, 4, true),
    (Insurance::Employee, 5, true),
    (Insurance::Employee, 0, true),
    (Insurance::Employee, 2, true),
    (Insurance::Resident, 2, true),
    (Insurance::Employee, 4, false),
    (Insurance::Employee, 7, true),
];
pub const AMOUNTS: [u64; 12] =
    [0, 1, 7, 30, 100, 100, 500, 1_000, 2_500, 20_000, 250_000, 9_999_999_999_999_999];
pub const KINSHIPS: [Kinship; 8] = [
    Kinship::Spouse,
    Kinship::Parent,
    Kinship::Child,
    Kinship::Sibling,
    Kinship::PaternalGrandparent,
    Kinship::MaternalGrandparent,
    Kinship::SonsChild,
    Kinship::DaughtersChild,
];

pub fn person(number: u8) -> Person {
    let mut id = [0x50; 16];
    id[15] = number % PERSON_COUNT;
    Person(id)
}

pub fn area(number: u8) -> Area {
    Area::new(AREAS[usize::from(number) % AREAS.len()]).expect("an area")
}

pub fn province(number: u8) -> Province {
    area(number).province()
}

pub fn institution(number: u8) -> Institution {
    let (code, _) = INSTITUTIONS[usize::from(number) % INSTITUTIONS.len()];
    Institution::new(code).expect("an institution")
}

/// The area in which the institution with this number is first registered.
pub fn institution_area(number: u8) -> Area {
    let (_, area_number) = INSTITUTIONS[usize::from(number) % INSTITUTIONS.len()];
    area(area_number)
}

pub fn amount(number: u8) -> Fen {
    Fen::new(AMOUNTS[usize::from(number) % AMOUNTS.len()]).expect("an amount")
}

pub fn file(number: u8) -> FileNumber {
    FileNumber::new(if number.is_multiple_of(2) { "C-1" } else { "豫医保纠〔2026〕5号" }).expect("a number")
}

pub fn med_type(number: u8) -> MedType {
    let kinds = ["11", "41", "2101", "51", "61", "9903", "14", "99"];
    MedType::new(kinds[usize::from(number) % kinds.len()]).expect("a kind")
}

/// The policies of random histories.
pub fn policy(number: u8) -> Policy {
    let minute = 60_000;
    match number % 11 {
        0..=2 => Policy::NATIONAL_2026,
        3 | 4 => Policy::PILOT_2024,
        5 => Policy {
            offers: true,
            hold_ms: 5 * minute,
            stopped_may_offer: true,
            change_releases: false,
            hard_stop: true,
            confirm_before_payment: false,
            ..Policy::NATIONAL_2026
        },
        6 => Policy {
            own_account_first: false,
            hold_ms: 3 * DAY_MS,
            refund_days: 10,
            hard_stop: true,
            source_days: 3,
            transfer_days: 3,
            ..Policy::NATIONAL_2026
        },
        7 => Policy {
            request_window_ms: 3 * DAY_MS,
            raises_per_day: 2,
            raise_max: Fen::new(1_000).expect("an amount"),
            yellow_percent: 1,
            red_percent: 100,
            closed_from_minute: 720,
            closed_until_minute: 780,
            ..Policy::NATIONAL_2026
        },
        8 | 9 => Policy::OCTOBER_2026,
        _ => Policy { offers: true, donor_binds_alone: false, hard_stop: true, ..Policy::OCTOBER_2026 },
    }
}

/// Transactions that prepare a ledger in which most calls are possible. They are one entry, so its
/// index and their offsets in it are the ids of relations.
pub fn prelude(now: Stamp, first_policy: u8, index: u64) -> Vec<(Caller, Call)> {
    let national = Caller::National;
    let mut calls =
        vec![(national, Call::Genesis(Genesis { cluster: [7; 16], policy: policy(first_policy) }))];
    for (number, kinship) in
        [(0, KinshipScope::Wide), (2, KinshipScope::Narrow), (4, KinshipScope::Wide), (6, KinshipScope::Wide)]
    {
        let province = province(number);
        calls.push((
            national,
            Call::RegisterProvince(RegisterProvince { province, kinship, effective: None }),
        ));
    }
    for number in [0, 2, 4] {
        let terms = ProvinceTerms { direct_aid: true, ..ProvinceTerms::default() };
        let call = SetProvinceTerms { province: province(number), effective: now, terms };
        calls.push((national, Call::SetProvinceTerms(call)));
    }
    for number in 0..REGISTERED_AREAS {
        calls.push((national, Call::RegisterArea(RegisterArea { area: area(number) })));
    }
    for number in 0..OPENED_AREAS {
        calls.push((national, Call::SetAreaOpen(SetAreaOpen { area: area(number), from: now, until: None })));
    }
    for number in 0..DESIGNATED_INSTITUTIONS {
        let institution = institution(number);
        let area = institution_area(number);
        let kind = kind(institution);
        let call = Call::RegisterInstitution(RegisterInstitution {
            institution,
            kind,
            area,
            wallet_open: number != 3,
        });
        calls.push((Caller::Province(area.province()), call));
    }
    for (number, (insurance, area_number, wallet)) in (0..).zip(ENROLLED) {
        let person = person(number);
        let area = area(area_number);
        let agency = Caller::Agency(area);
        calls
            .push((agency, Call::EnrolPerson(EnrolPerson { person, insurance, area, retired: number == 9 })));
        if insurance == Insurance::Employee {
            let amount = Fen::new(if number % 2 == 0 { 6_100 } else { 60_000 }).expect("an amount");
            let period = now.month();
            calls.push((agency, Call::CreditAccount(CreditAccount { person, amount, period })));
        }
        if wallet {
            calls.push((Caller::Person(person), Call::ActivateWallet(ActivateWallet { person })));
        }
    }
    let limits = DirectLimits { payment_max: Fen::new(2_000), month_max: Fen::new(9_000) };
    for (donor, beneficiary, kinship, direct) in [
        (0, 2, Kinship::Parent, None),
        (3, 2, Kinship::Parent, None),
        (0, 3, Kinship::Sibling, None),
        (4, 0, Kinship::Spouse, None),
        (8, 2, Kinship::Sibling, None),
        (1, 2, Kinship::Child, Some(limits)),
        (3, 8, Kinship::Parent, Some(DirectLimits::default())),
    ] {
        let donor = person(donor);
        let beneficiary = person(beneficiary);
        let relation = RelationId(Position { index, offset: calls.len() as u16 });
        calls.push((
            Caller::Person(donor),
            Call::ProposeRelation(ProposeRelation {
                donor,
                beneficiary,
                kinship,
                direct,
                donor_enrolment: None,
                beneficiary_enrolment: None,
            }),
        ));
        calls.push((Caller::Person(beneficiary), Call::AcceptRelation(AcceptRelation { relation })));
        if direct.is_none() {
            let amount = Fen::new(3_000).expect("an amount");
            let expiry = ledger::command::Expiry::Keep;
            calls.push((Caller::Person(donor), Call::SetQuota(SetQuota { relation, amount, expiry })));
        }
    }
    for (area_number, tariff) in
        [(0, Tariff::Exactly(Fen::new(1_000).expect("an amount"))), (4, Tariff::AnyAmount)]
    {
        let area = area(area_number);
        let premium = ledger::command::Premium::Care;
        calls.push((
            national,
            Call::SetTariff(SetTariff { area, premium, year: 2026, effective: now, tariff }),
        ));
    }
    // In every fourth history, a province with quotas and balances changes over at once.
    if first_policy % 4 == 3 {
        calls.push((
            national,
            ActivateRules {
                level: match first_policy {
                    ..128 => 5,
                    128..160 => 6,
                    160..176 => 7,
                    176..224 => 8,
                    224.. => 9,
                },
            }
            .into(),
        ));
        let province = province(first_policy / 4 % 6);
        let outside = true;
        calls.push((
            national,
            SetAccountKeeping { province, effective: now, outside, application_seconds: None }.into(),
        ));
        // At level 9, all other provinces but one choose the ledger.
        let others = [0, 2, 4]
            .map(self::province)
            .into_iter()
            .filter(|other| first_policy >= 224 && *other != province);
        for province in others {
            let choice =
                SetAccountKeeping { province, effective: now, outside: false, application_seconds: None };
            calls.push((national, choice.into()));
        }
    }
    calls
}

pub fn kind(institution: Institution) -> InstitutionKind {
    match institution.as_str().starts_with('H') {
        true => InstitutionKind::Hospital,
        false => InstitutionKind::Pharmacy,
    }
}
