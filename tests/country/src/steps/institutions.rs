//! Hospitals and pharmacies get new codes, and change their areas.

use super::founding::register_code;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::story::Subject;
use rand::RngExt;
use serde_json::json;

/// Chooses an institution. Returns it with its province.
fn pick(country: &mut Country) -> (usize, Role) {
    let index = country.rng.random_range(0..country.hospitals.len());
    country.story.subject = Subject::hospital(index);
    (index, Role::Province(country.province(country.hospitals[index].area).code))
}

pub async fn get_new_code(country: &mut Country) -> Option<()> {
    let (index, province) = pick(country);
    let hospital = &country.hospitals[index];
    let successor = hospital.possible_codes().into_iter().nth(hospital.codes.len())?;
    let fields =
        json!({"institution": hospital.code(), "successor": successor, "file": country.case_number()});
    register_code(country, index, &successor).await;
    country.demand(&province, "replace_institution", fields).await;
    country.hospitals[index].codes.push(successor);
    Some(())
}

pub async fn move_to_other_area(country: &mut Country) -> Option<()> {
    let (index, province) = pick(country);
    let hospital = &country.hospitals[index];
    let area = country.province(hospital.area).areas.into_iter().find(|area| *area != hospital.area)?;
    let fields = json!({"institution": hospital.code(), "area": area, "file": country.case_number()});
    country.demand(&province, "move_institution", fields).await;
    country.hospitals[index].area = area;
    Some(())
}
