//! What the parties see when each asks the ledger with its own certificate.

use super::Finding;
use crate::calendar;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::money::{Fen, fen, items, text};
use crate::parties::people::{Person, Status};
use crate::story::Subject;
use futures::future::try_join_all;
use serde_json::Value;
use std::collections::BTreeMap;
use time::Date;

pub struct Readings {
    /// By the index of the person.
    pub people: Vec<PersonReading>,
    /// For each hospital and bill, what the rows of its days add up to.
    pub owed: Vec<BTreeMap<String, Fen>>,
    /// For each province, its receivables less its payables in all months that have no statement yet.
    pub open_positions: Vec<Fen>,
}

#[derive(Default)]
pub struct PersonReading {
    pub record: Value,
    /// The payments for this person, as the app shows them.
    pub payments: Vec<Value>,
    /// The bills of this person, as the app shows them.
    pub bills: Vec<Value>,
    /// The relations in which this person gives.
    pub relations: Vec<Value>,
    /// The account as its agency reads it, if the ledger keeps it.
    pub account: Option<Value>,
}

impl Readings {
    pub async fn take(country: &Country) -> Result<Readings, Finding> {
        let people = country.people.iter().map(async |person| {
            read_person(country, person)
                .await
                .map_err(|text| Finding { subject: Subject::family(person.family), text })
        });
        let owed = (0..country.hospitals.len()).map(async |hospital| {
            read_days(country, hospital)
                .await
                .map_err(|text| Finding { subject: Subject::hospital(hospital), text })
        });
        let positions = country.provinces.iter().map(async |province| {
            read_position(country, province.code)
                .await
                .map_err(|text| Finding { subject: Subject::default(), text })
        });
        let (people, owed, open_positions) =
            tokio::try_join!(try_join_all(people), try_join_all(owed), try_join_all(positions))?;
        Ok(Readings { people, owed, open_positions })
    }
}

async fn read_person(country: &Country, person: &Person) -> Result<PersonReading, String> {
    let ledger = &country.ledger;
    let path = format!("/v1/persons/{}", person.id);
    let record = match ledger.get(&person.app(), &path).await {
        Err(_) if person.status == Status::NotEnrolled => return Ok(PersonReading::default()),
        found => found?["person"].take(),
    };
    let payments =
        ledger.get(&person.app(), &format!("{path}/payments?side=SIDE_BENEFICIARY&page_size=1000")).await?;
    let mut reading =
        PersonReading { record, payments: items(&payments["payments"]).to_vec(), ..PersonReading::default() };
    let bills =
        ledger.get(&person.app(), &format!("{path}/bills?side=SIDE_BENEFICIARY&page_size=1000")).await?;
    reading.bills = items(&bills["bills"]).to_vec();
    let Some(area) = person.account_area else { return Ok(reading) };
    let relations = ledger.get(&person.app(), &format!("{path}/relations?side=SIDE_DONOR")).await?;
    reading.relations = items(&relations["relations"]).to_vec();
    if country.province(area).systems.is_none() {
        reading.account = Some(ledger.get(&Role::Agency(area), &path).await?["person"]["account"].take());
    }
    Ok(reading)
}

/// Reads all days under all codes of a hospital. A row that two codes show counts once.
async fn read_days(country: &Country, hospital: usize) -> Result<BTreeMap<String, Fen>, String> {
    let mut rows = BTreeMap::new();
    for code in &country.hospitals[hospital].codes {
        for day in &country.days {
            let listed = read_day(country, hospital, code, *day).await?;
            rows.extend(listed.into_iter().map(|row| (text(&row["position"]).to_owned(), row)));
        }
    }
    let mut owed = BTreeMap::new();
    for row in rows.values() {
        *owed.entry(text(&row["bill"]).to_owned()).or_default() +=
            fen(&row["parts"]["aid"]) + fen(&row["parts"]["own"]);
    }
    Ok(owed)
}

async fn read_day(country: &Country, hospital: usize, code: &str, day: Date) -> Result<Vec<Value>, String> {
    let path = format!("/v1/institutions/{code}/days/{day}");
    let filed = &country.hospitals[hospital].filed_days;
    if let Some(rows) = filed.borrow().get(&path) {
        return Ok(rows.clone());
    }
    let listed = country.ledger.get(&Role::Institution(code.to_owned()), &path).await?;
    let rows = items(&listed["rows"]).to_vec();
    if listed["day_over"] == true {
        filed.borrow_mut().insert(path, rows.clone());
    }
    Ok(rows)
}

async fn read_position(country: &Country, province: &'static str) -> Result<Fen, String> {
    let mut months: Vec<String> = country.days.iter().copied().map(calendar::month).collect();
    months.dedup();
    months.retain(|month| !country.statements.contains_key(&(month.clone(), province)));
    let mut net = 0;
    for month in months {
        let listed =
            country.ledger.get(&Role::Province(province), &format!("/v1/months/{month}/positions")).await?;
        let own = items(&listed["positions"]).iter().find(|position| position["province"] == province);
        net += own.map_or(0, |position| fen(&position["net"]));
    }
    Ok(net)
}
