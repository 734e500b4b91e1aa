//! The country's parties, and its first two days.

use super::enrolment::{FAMILIES, add_person};
use super::{direct, exports, families};
use crate::calendar::{self, Clock};
use crate::country::Country;
use crate::deployment::certificates::{PERSON_KEY, write_secret};
use crate::deployment::desk::{Desk, NATIONAL};
use crate::deployment::ledger::{Ledger, Role};
use crate::deployment::programs::Invocation;
use crate::expected::grants::LATE_AREAS;
use crate::parties::book::POOL;
use crate::parties::hospital::Hospital;
use crate::parties::people::Insurance;
use crate::parties::platform::{INPATIENT, OUTPATIENT, PHARMACY};
use crate::parties::province::{OwnSystems, Province};
use gateway::signature::{Csb, Family, Tif, XCa};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use serde_json::{Value, json};
use std::path::Path;
use tests::program;

/// The provinces that keep their accounts in their own books, and their areas.
pub const OUTSIDE: [(&str, [&str; 2]); 2] = [("32", ["320100", "320500"]), ("41", ["410100", "410300"])];
const INSIDE: (&str, [&str; 2]) = ("44", ["440100", "440300"]);
/// The first code of each institution, and its area.
const INSTITUTIONS: [(&str, &str); 4] = [
    ("H32050000001", "320500"),
    ("H41010000001", "410100"),
    ("P41030000001", "410300"),
    ("H44010000001", "440100"),
];
pub const SIGNATURES: [(&str, &dyn Family); 3] = [("tif", &Tif), ("csb", &Csb), ("x-ca", &XCa)];
const REFUND_FLAGS: [Option<&str>; 4] = [None, Some(""), Some("0"), Some("1")];
const MEMBERS: [Insurance; 4] =
    [Insurance::Employee, Insurance::Employee, Insurance::Resident, Insurance::Resident];

pub fn parties(mut rng: StdRng, clock: Clock, folder: &Path, ledger: Ledger) -> Country {
    let province = |(code, areas), systems| Province {
        code,
        areas,
        register: Default::default(),
        systems,
        booked: Default::default(),
    };
    let outside = OUTSIDE.into_iter().map(|named| province(named, Some(OwnSystems::new(&clock))));
    let provinces: Vec<Province> = outside.chain([province(INSIDE, None)]).collect();
    provinces[0].systems.as_ref().expect("a book").book.lock().is_old = true;
    provinces[0].systems.as_ref().expect("a platform").platform.lock().calls_ledger = true;

    let refund_flag = *REFUND_FLAGS.choose(&mut rng).expect("a flag");
    let hospitals = INSTITUTIONS.map(|(code, area)| {
        let province = provinces.iter().find(|province| province.areas.contains(&area)).expect("a province");
        Hospital {
            area,
            codes: vec![code.to_owned()],
            treatments: if code.starts_with('P') { &[PHARMACY] } else { &[OUTPATIENT, INPATIENT] },
            gateways: province.systems.as_ref().map(|systems| systems.gateways.clone()),
            signature: *SIGNATURES.choose(&mut rng).expect("a family"),
            refund_flag,
            rows: Vec::new(),
            earlier_refunds: Default::default(),
            filed_days: Default::default(),
            is_closed: false,
        }
    });
    let desk = |office, areas: &[&'static str]| Desk::install(folder, &ledger, &clock, office, areas);
    let desks = provinces.iter().map(|province| desk(province.code, &province.areas));
    let desks = desks.chain([desk(NATIONAL, &[])]).collect();
    Country {
        rng,
        clock,
        folder: folder.to_owned(),
        ledger,
        desks,
        story: Default::default(),
        provinces,
        hospitals: hospitals.into(),
        people: Vec::new(),
        relations: Vec::new(),
        late_returns: Vec::new(),
        bills: Vec::new(),
        sent_items: Vec::new(),
        cards: Default::default(),
        freed_numbers: Vec::new(),
        days: Vec::new(),
        statements: Default::default(),
        bank_accounts: Default::default(),
        unsettled: Default::default(),
        last_family: None,
        disturbed_until: None,
        are_tills_closed: false,
        is_app_used: None,
        restored_on: None,
        serial: Default::default(),
    }
}

/// Registers provinces, areas and institutions from tomorrow on. The first month has the policy of January
/// 2026, under which quotas can be reduced and can expire. The later ones have today's.
pub async fn register(country: &mut Country) {
    let today = country.clock.today();
    let tomorrow = calendar::midnight(calendar::add_days(today, 1));
    for (province, areas) in OUTSIDE.into_iter().chain([INSIDE]) {
        let scope = json!({"province": province, "kinship": "KINSHIP_SCOPE_WIDE"});
        country.demand(&Role::Nation, "register_province", scope).await;
        for area in areas {
            country.demand(&Role::Nation, "register_area", json!({"area": area})).await;
            country.demand(&Role::Nation, "set_area_open", json!({"area": area, "from": tomorrow})).await;
            set_tariffs(country, province, area).await;
        }
        country
            .demand(&Role::Nation, "adjust_prepayment", json!({"province": province, "size": "1000.00"}))
            .await;
        let paid_in = json!({"province": province, "amount": "1000.00"});
        country.demand(&Role::Province(province), "fund_prepayment", paid_in).await;
    }
    for area in LATE_AREAS {
        let terms = json!({"area": area, "effective": tomorrow, "terms": {"returns_late": true}});
        country.demand(&Role::Nation, "set_area_terms", terms).await;
    }
    for (province, _) in OUTSIDE.into_iter().chain([INSIDE]) {
        let keeping = json!({"province": province, "effective": tomorrow, "outside": province != INSIDE.0});
        country.demand(&Role::Province(province), "set_account_keeping", keeping).await;
    }
    record_key(country).await;
    for (hospital, (code, _)) in INSTITUTIONS.into_iter().enumerate() {
        register_code(country, hospital, code).await;
    }

    let next_month = calendar::first_of_next_month(calendar::add_days(today, 1)).to_string();
    let policy =
        Invocation::new(program::gongji(), &[&"scheme", &"policy", &"2026-10", &"--from", &next_month]);
    let mut policy: Value = serde_json::from_str(&policy.run(&country.clock).await).expect("a transaction");
    country.demand(&Role::Nation, "set_policy", policy["set_policy"].take()).await;
}

/// A province sets the resident premium of an area for all years that a run can meet.
async fn set_tariffs(country: &mut Country, province: &'static str, area: &str) {
    let today = country.clock.today();
    for year in today.year()..today.year() + 3 {
        let tariff = json!({
            "area": area, "premium": "PREMIUM_RESIDENT", "year": year, "exactly": crate::money::yuan(direct::PREMIUM),
            "effective": calendar::midnight(calendar::add_days(today, 1)),
        });
        country.demand(&Role::Province(province), "set_tariff", tariff).await;
    }
}

async fn record_key(country: &Country) {
    let key = country.folder.join("national.key");
    write_secret(&key, PERSON_KEY);
    let certs = country.ledger.certificates.folder_of(&Role::Nation.name());
    let record = Invocation::new(program::gongji(), &[&"scheme", &"key", &key, &"--certs", &certs]);
    record.and(&["--addr", &country.ledger.addresses.join(",")]).run(&country.clock).await;
}

/// One city of Henan joins the pool with the next month, and the other one a month later.
pub async fn plan_mergers(country: &mut Country) {
    let (province, cities) = OUTSIDE[1];
    let first = calendar::first_of_next_month(country.clock.today());
    let merger =
        |area, day| json!({"area": area, "pool": POOL, "month": calendar::month(day), "file": "GZ-1"});
    let role = Role::Province(province);
    country.demand(&Role::Nation, "register_area", json!({"area": POOL})).await;
    set_tariffs(country, province, POOL).await;
    let closed = crate::expected::Refusals::default().certain(true, "AREA_CLOSED");
    country.ask(&role, "merge_area", merger(cities[0], first), closed).await;
    country
        .demand(&Role::Nation, "set_area_open", json!({"area": POOL, "from": calendar::midnight(first)}))
        .await;
    for (city, day) in cities.into_iter().zip([first, calendar::first_of_next_month(first)]) {
        country.demand(&role, "merge_area", merger(city, day)).await;
    }
}

pub async fn register_code(country: &mut Country, hospital: usize, code: &str) {
    let hospital = &country.hospitals[hospital];
    let fields =
        json!({"institution": code, "kind": hospital.kind(), "area": hospital.area, "wallet_open": true});
    country
        .demand(&Role::Province(country.province(hospital.area).code), "register_institution", fields)
        .await;
}

/// Insures the families, whose members live all over the country, and lets them begin to help each other.
pub async fn populate(country: &mut Country) {
    for family in 0..FAMILIES {
        country.story.subject.family = Some(family);
        for insurance in MEMBERS {
            add_person(country, family, country.card_number(), insurance);
        }
    }
    for _ in 0..FAMILIES * MEMBERS.len() {
        country.story.begin_step();
        families::bind(country).await;
    }
    exports::catch_up(country).await;
}
