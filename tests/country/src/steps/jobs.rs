//! Employees keep their resident insurance at home, and are now and then between two jobs. No office does
//! anything about it.

use super::enrolment::{end_insurance, insure};
use super::{exports, families, quotas, till};
use crate::applications::read_answers;
use crate::country::Country;
use crate::parties::people::{Insurance, Status};
use crate::parties::register::Entry;
use crate::story::Subject;
use rand::seq::IteratorRandom;

pub const AID_IN_GAP: &str = "a donor who is insured twice keeps her relations between two jobs";
pub const AID_IN_ARREARS: &str = "a beneficiary who is insured twice keeps her donors in arrears";
pub const GIFT_IN_GAP: &str = "a gift to an employee in her gap ends no relation";
pub const RESIDENT_MOVED: &str = "a resident keeps his donors in the next city";
pub const HOME_FOR_GOOD: &str = "an employee with relations becomes a resident after three months";
pub const RESIDENT_IN_GAP: &str = "an employee without relations is a resident between two jobs";

pub async fn insure_at_home(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_living(|country, index| {
        families::is_employee(country, index) && country.home_of(index).is_none()
    })?;
    add_home(country, index).map(drop)
}

fn add_home(country: &mut Country, person: usize) -> Option<Entry> {
    let work = country.insurance_of(person)?.area;
    let areas = country.provinces.iter().flat_map(|province| province.areas);
    let area = areas.filter(|area| *area != work).choose(&mut country.rng)?;
    let status = if country.chance(0.7) { Status::Normal } else { Status::Arrears };
    let home = Entry { insurance: Insurance::Resident, area, status };
    let register = &mut country.province_mut(area).register;
    register.at_home.insert(person, home);
    register.changed.insert(person);
    country.tell(format!("person {person} also has {home:?}"));
    Some(home)
}

/// The employer stops paying, both provinces export, and the next employer begins.
pub async fn change_employer(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_person(|person| person.insurance == Insurance::Employee)?;
    let status = if country.chance(0.6) { Status::Stopped } else { Status::Arrears };
    pass_gap(country, index, status).await
}

/// The employer of a beneficiary pays late.
pub async fn fall_into_arrears(country: &mut Country) -> Option<()> {
    let (index, _) = country.pick_living(|country, index| {
        country.is_current(index)
            && families::is_employee(country, index)
            && country.bridges_gap(index)
            && !country.gives(index)
    })?;
    pass_gap(country, index, Status::Arrears).await
}

async fn pass_gap(country: &mut Country, index: usize, status: Status) -> Option<()> {
    let person = country.people[index].clone();
    let job = country.insurance_of(index)?;
    let home = country.home_of(index).or_else(|| add_home(country, index))?;
    country.tell(format!("the job of person {index} is {status:?}"));
    country.province_mut(job.area).register.enter(index, Entry { status, ..job });
    for area in [job.area, home.area] {
        exports::deliver_latest(country, country.province(area).code).await;
    }

    if country.bridges_gap(index) && families::give_to(country, index).await.is_some() {
        country.story.counts.add(GIFT_IN_GAP);
    }
    let given = |country: &Country| {
        country.relations.iter().position(|relation| relation.is_active && relation.donor == index)
    };
    if let Some(relation) = given(country) {
        country.story.counts.add(AID_IN_GAP);
        till::settle_for(country, country.relations[relation].beneficiary).await;
    } else if country.bridges_gap(index) {
        if status == Status::Arrears {
            country.story.counts.add(AID_IN_ARREARS);
        }
        till::settle_for(country, index).await;
    } else if country.people[index].insurance == Insurance::Resident {
        country.story.counts.add(RESIDENT_IN_GAP);
    }

    country.province_mut(job.area).register.enter(index, job);
    exports::deliver_latest(country, country.province(job.area).code).await;
    country.story.subject = Subject::family(person.family);
    country.ensure(
        country.is_current(index) || country.may_be_held_back(index),
        "a working employee is locked out",
    );
    match given(country) {
        Some(relation) => quotas::raise(country, relation).await,
        None => families::bind_relative(country, index).await,
    }
}

/// A donor gives up her job, and is a resident in another province from now on. Her quotas go on paying for
/// three months.
pub async fn go_home(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_living(|country, index| {
        country.is_current(index) && families::is_employee(country, index) && country.gives(index)
    })?;
    let elsewhere = country.provinces.iter().filter(|province| !province.areas.contains(&person.area));
    let home = elsewhere.flat_map(|province| province.areas).choose(&mut country.rng)?;
    read_answers(country).await;
    end_insurance(country, index, Status::Stopped);
    insure(country, index, Insurance::Resident, home);
    for area in [person.area, home] {
        exports::deliver_latest(country, country.province(area).code).await;
    }
    let relation = country.relations.iter().find(|relation| relation.is_active && relation.donor == index)?;
    till::settle_for(country, relation.beneficiary).await;
    Some(())
}

/// Three months after the last gap has begun, the exports make residents of those who have found no job.
pub async fn end_gaps(country: &mut Country, waiting: &[usize]) {
    exports::catch_up(country).await;
    for &index in waiting {
        country.story.subject = Subject::family(country.people[index].family);
        country.ensure(country.is_current(index), "a resident is locked out for ever");
        country.story.counts.add(HOME_FOR_GOOD);
    }
}

/// The residents whom the ledger still has as employees, because they have relations.
pub fn waiting(country: &Country) -> Vec<usize> {
    let is_waiting = |index: &usize| {
        country.people[*index].gap_since.is_some()
            && country.bridges_gap(*index)
            && country.insurance_of(*index).is_some_and(|entry| entry.insurance == Insurance::Resident)
    };
    (0..country.people.len()).filter(is_waiting).collect()
}

/// An employee with relations takes a job in the next city. Each city loads its own export, with its own
/// certificate.
pub async fn change_city(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_living(|country, index| {
        let person = &country.people[index];
        country.is_current(index)
            && families::is_employee(country, index)
            && country.bridges_gap(index)
            && person.account_area == Some(person.area)
            && !country.is_inside(index)
    })?;
    let job = country.insurance_of(index)?;
    let area = country.province(job.area).areas.into_iter().find(|other| *other != job.area)?;
    read_answers(country).await;
    insure(country, index, Insurance::Employee, area);
    exports::load_in_city(country, index, Entry { status: Status::Stopped, ..job }).await?;
    exports::load_in_city(country, index, Entry { area, ..job }).await?;
    country.story.subject = Subject::family(person.family);
    let relation = country.relations.iter().find(|relation| relation.is_active && relation.donor == index);
    till::settle_for(country, relation.map_or(index, |relation| relation.beneficiary)).await;
    Some(())
}

/// The same for a resident, who has no account.
pub async fn change_home(country: &mut Country) -> Option<()> {
    let (index, person) = country.pick_living(|country, index| {
        let person = &country.people[index];
        country.is_current(index)
            && (person.insurance, person.status, person.account_area)
                == (Insurance::Resident, Status::Normal, None)
            && country.has_relation(index)
            && country.province(person.area).systems.is_some()
    })?;
    let home = country.insurance_of(index)?;
    let area = country.province(home.area).areas.into_iter().find(|other| *other != home.area)?;
    read_answers(country).await;
    insure(country, index, Insurance::Resident, area);
    exports::load_in_city(country, index, Entry { status: Status::Stopped, ..home }).await?;
    exports::load_in_city(country, index, Entry { area, ..home }).await?;
    country.story.subject = Subject::family(person.family);
    country.story.counts.add(RESIDENT_MOVED);
    till::settle_for(country, index).await;
    Some(())
}
