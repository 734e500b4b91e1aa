//! Each month ends at the bank: every payee has got what it was told, once.

use crate::country::Country;
use crate::money::Fen;
use crate::parties::rows::institution;
use std::collections::BTreeMap;

/// What each payee was told so far: an institution under all its codes, or a province for its premiums.
pub fn told(country: &Country) -> BTreeMap<String, Fen> {
    let mut told = BTreeMap::new();
    for bill in &country.bills {
        let payee =
            bill.hospital.map_or(bill.province, |hospital| institution(country.hospitals[hospital].code()));
        *told.entry(payee.to_owned()).or_default() += bill.owed() + bill.debt;
    }
    told.retain(|_, amount| *amount != 0);
    told
}

/// Compares the bank accounts with what their owners had been told at the end of the last month that is paid.
/// Only a suspension or a debt may make a difference.
pub fn compare_banks(country: &Country, told: &BTreeMap<String, Fen>) {
    let mut paid = country.bank_accounts.clone();
    for ((_, payee), unsettled) in &country.unsettled {
        *paid.entry(payee.clone()).or_default() += unsettled;
    }
    paid.retain(|_, amount| *amount != 0);
    assert_eq!(&paid, told, "the bank accounts of the payees, and what they were told");
}
