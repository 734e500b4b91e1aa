//! The hospitals of two provinces, and the families that come to them. Each donor's account is in the book of
//! the other province than the hospital's.

use super::plan::{Plan, Route};
use crate::calendar::{self, Clock};
use crate::deployment::ledger::{ANSWER_TIMEOUT, Done, Ledger, Role};
use crate::money::{Fen, sum, text, yuan};
use crate::parties::book::Book;
use crate::parties::hospital::Hospital;
use crate::parties::people::{Insurance, Person};
use crate::parties::platform::OUTPATIENT;
use crate::parties::province::{OwnSystems, Province};
use crate::steps::founding::{OUTSIDE, SIGNATURES};
use futures::future::join_all;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use serde_json::{Value, json};
use std::time::{Duration, SystemTime};
use tests::harness::wait_for;

/// The number of families that call the ledger at the same time.
pub const CONCURRENT_FAMILIES: usize = 100;
/// The first time between a setting and its date. It doubles as long as the ledger finds that the date has
/// passed.
const FIRST_NOTICE: Duration = Duration::from_secs(2);
/// The personal share of a family's first bill.
const FIRST_SHARE: Fen = 1_000;

/// The personal share of a family's bill in a round. It differs in each, so that the amount tells the
/// booking.
pub fn share(round: usize) -> Fen {
    FIRST_SHARE + round as Fen
}

pub struct Family {
    pub donor: Person,
    pub patient: Person,
}

pub struct Population {
    pub provinces: [Province; 2],
    pub hospitals: Vec<Hospital>,
    /// A family's index is also that of its account in the book, and its patient's number at the platform.
    pub families: Vec<Family>,
    /// The quota of each family, which is enough for all its bills.
    pub quota: Fen,
}

impl Population {
    pub fn new(plan: Plan, clock: &Clock) -> Population {
        let provinces = OUTSIDE.map(|(code, areas)| Province {
            code,
            areas,
            register: Default::default(),
            systems: Some(OwnSystems::new(clock)),
            booked: Default::default(),
        });
        for systems in provinces.iter().flat_map(|province| &province.systems) {
            systems.platform.lock().calls_ledger = plan.route == Route::Platform;
        }
        let area = |number: usize| provinces[number % 2].areas[number / 2 % 2];
        let hospital = |number: usize| Hospital {
            area: area(number),
            codes: vec![format!("H{}{number:04}1", area(number))],
            treatments: &[OUTPATIENT],
            gateways: provinces[number % 2].systems.as_ref().map(|systems| systems.gateways.clone()),
            signature: SIGNATURES[number % SIGNATURES.len()],
            refund_flag: None,
            rows: Vec::new(),
            earlier_refunds: Default::default(),
            filed_days: Default::default(),
            is_closed: false,
        };
        let hospitals: Vec<Hospital> = (0..plan.hospitals()).map(hospital).collect();
        let family = |index: usize| {
            let hospital = plan.hospital_of(index);
            let donor = person(index, Insurance::Employee, area(hospital + 1));
            let patient = person(index, Insurance::Resident, area(hospital));
            Family { donor, patient }
        };
        let families = (0..plan.families()).map(family).collect();
        Population { provinces, hospitals, families, quota: (0..plan.rounds()).map(share).sum() }
    }

    pub fn province(&self, area: &str) -> &Province {
        self.provinces.iter().find(|province| province.areas.contains(&area)).expect("a province")
    }

    /// The book with the account of a family's donor.
    pub fn book_of(&self, family: usize) -> &Mutex<Book> {
        &self.province(self.families[family].donor.area).systems.as_ref().expect("a book").book
    }

    /// Registers provinces, areas and hospitals. Returns once the areas are open, and the accounts are kept
    /// outside.
    pub async fn register(&self, ledger: &Ledger, clock: &Clock) {
        let register_area = async |area: &str| {
            demand(ledger, &Role::Nation, "register_area", json!({"area": area})).await;
            let opening = |from| json!({"area": area, "from": from});
            put_in_force(ledger, clock, &Role::Nation, "set_area_open", opening).await;
        };
        let register_province = async |province: &Province| {
            let scope = json!({"province": province.code, "kinship": "KINSHIP_SCOPE_WIDE"});
            demand(ledger, &Role::Nation, "register_province", scope).await;
            join_all(province.areas.map(&register_area)).await;
            let keeping = |from| json!({"province": province.code, "effective": from, "outside": true});
            put_in_force(ledger, clock, &Role::Province(province.code), "set_account_keeping", keeping).await;
        };
        join_all(self.provinces.iter().map(register_province)).await;

        let register_hospital = async |hospital: &Hospital| {
            let role = Role::Province(self.province(hospital.area).code);
            let fields = json!({
                "institution": hospital.code(), "kind": hospital.kind(), "area": hospital.area, "wallet_open": true,
            });
            demand(ledger, &role, "register_institution", fields).await;
        };
        join_all(self.hospitals.iter().map(register_hospital)).await;
    }

    /// Enrols and binds the families. Returns once the bridges have funded all quotas.
    pub async fn enrol(&self, ledger: &Ledger) {
        let families = || stream::iter(0..self.families.len());
        families().for_each_concurrent(CONCURRENT_FAMILIES, |family| self.bind(ledger, family)).await;
        let await_quota = |family: usize| {
            let is_funded =
                move || async move { (self.unused_quota(ledger, family).await == self.quota).then_some(()) };
            wait_for(ANSWER_TIMEOUT, format!("the quota of family {family}"), is_funded)
        };
        families().for_each_concurrent(CONCURRENT_FAMILIES, await_quota).await;
    }

    async fn bind(&self, ledger: &Ledger, family: usize) {
        let Family { donor, patient } = &self.families[family];
        self.book_of(family).lock().open(family, &donor.id);
        self.book_of(family).lock().credit(family, self.quota);
        for person in [donor, patient] {
            let fields =
                json!({"person": person.id, "insurance": person.insurance.name(), "area": person.area});
            demand(ledger, &person.agency(), "enrol_person", fields).await;
            demand(ledger, &person.app(), "activate_wallet", json!({"person": person.id})).await;
        }
        let fields = json!({"donor": donor.id, "beneficiary": patient.id, "kinship": "KINSHIP_SIBLING"});
        let proposed = demand(ledger, &donor.app(), "propose_relation", fields).await;
        let relation = text(&proposed.event("relation_proposed")["relation"]);
        if proposed.find("relation_accepted").is_none() {
            demand(ledger, &patient.app(), "accept_relation", json!({"relation": relation})).await;
        }
        let quota = json!({"relation": relation, "amount": yuan(self.quota), "never": {}});
        demand(ledger, &donor.app(), "set_quota", quota).await;
    }

    /// The rest of a family's quota, as the donor's app shows it.
    pub async fn unused_quota(&self, ledger: &Ledger, family: usize) -> Fen {
        let donor = &self.families[family].donor;
        let listed =
            ledger.get(&donor.app(), &format!("/v1/persons/{}/relations?side=SIDE_DONOR", donor.id)).await;
        sum(&listed.expect("the relations")["relations"], "unused")
    }
}

pub fn person(family: usize, insurance: Insurance, area: &'static str) -> Person {
    let number = format!("TEST-ID-{}-{family}", insurance.insutype());
    let account_area = (insurance == Insurance::Employee).then_some(area);
    Person { account_area, ..Person::new(family, number, insurance, area) }
}

async fn demand(ledger: &Ledger, role: &Role, transaction_type: &str, fields: Value) -> Done {
    ledger
        .submit(role, transaction_type, &fields)
        .await
        .unwrap_or_else(|reason| panic!("{transaction_type} {fields}: {reason}"))
}

/// Sends a setting that needs a date in the future, and waits for that date.
async fn put_in_force(
    ledger: &Ledger,
    clock: &Clock,
    role: &Role,
    transaction_type: &str,
    fields: impl Fn(String) -> Value,
) {
    let mut notice = FIRST_NOTICE;
    let date: SystemTime = loop {
        let date = clock.now() + notice;
        match ledger.submit(role, transaction_type, &fields(calendar::timestamp(date))).await {
            Ok(_) => break date,
            Err(reason) if reason == "REASON_EFFECTIVE_IN_PAST" => notice *= 2,
            Err(reason) => panic!("{transaction_type}: {reason}"),
        }
    };
    wait_for(2 * notice, format!("the date of {transaction_type}"), async || {
        (clock.now() > date).then_some(())
    })
    .await;
}
