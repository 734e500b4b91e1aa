//! Hospitals and pharmacies get new codes, and change their areas.

use super::founding::register_code;
use super::till;
use crate::country::Country;
use crate::deployment::ledger::Role;
use crate::expected::Refusals;
use crate::parties::rows;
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

/// A clerk names another institution as the successor, and withdraws that. The other one then has no right to
/// refund.
pub async fn name_wrong_successor(country: &mut Country) -> Option<()> {
    let (index, province) = pick(country);
    let code = country.hospitals[index].code().to_owned();
    let other = format!("{}9", rows::institution(&code));
    // The other institution stays in the area of its code, wherever this one has moved.
    let kind = country.hospitals[index].kind();
    let fields = json!({"institution": other, "kind": kind, "area": other[1..7], "wallet_open": true});
    country.demand(&province, "register_institution", fields).await;
    let fields = json!({"institution": code, "successor": other, "file": country.case_number()});
    country.demand(&province, "replace_institution", fields).await;
    country.hospitals[index].is_closed = true;
    till::work_meanwhile(country, None).await;
    country.hospitals[index].is_closed = false;
    if country.chance(0.5) {
        let fields = json!({"institution": code, "successor": code, "file": country.case_number()});
        country.demand(&province, "replace_institution", fields).await;
    }
    register_code(country, index, &code).await;

    if let Some(bill) = country.pick_bill(|_, bill| bill.hospital == Some(index) && bill.payment.is_some()) {
        country
            .ask(
                &Role::Institution(other),
                "refund",
                json!({"payment": bill.payment}),
                Refusals::of(Some("NOT_PERMITTED")),
            )
            .await;
    }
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
