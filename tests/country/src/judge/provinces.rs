//! What a province is owed by the others is the difference: what its payees are owed, less what its accounts
//! have paid.

use super::Finding;
use super::accounts::taken;
use super::readings::Readings;
use crate::country::Country;
use crate::money::{Fen, yuan};
use crate::parties::bill::Bill;
use crate::story::Subject;

pub fn compare(country: &Country, readings: &Readings) -> Vec<Finding> {
    let differences = country.provinces.iter().zip(&readings.open_positions).filter_map(|(province, open)| {
        let owed: Fen = country.bills.iter().filter(|bill| bill.province == province.code).map(Bill::owed).sum();
        let paid: Fen = (0..country.people.len()).map(|person| taken(country, readings, province, person)).sum();
        let statements = country.statements.iter().filter(|((_, code), _)| *code == province.code);
        let cleared = open + statements.map(|(_, net)| net).sum::<Fen>();
        (cleared != owed - paid).then(|| {
            let [owed, paid, cleared] = [owed, paid, cleared].map(yuan);
            format!("province {}: its payees are owed {owed}, its accounts have paid {paid}, and clearing brings {cleared}", province.code)
        })
    });
    differences.map(|text| Finding { subject: Subject::default(), text }).collect()
}
