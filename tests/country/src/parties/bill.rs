//! A bill as its payee has booked it: a hospital, or the agency that gets a premium.

use crate::expected::relation::{Leg, Returned};
use crate::money::Fen;

#[derive(Clone, Debug)]
pub struct Bill {
    pub number: String,
    pub patient: usize,
    /// None for a premium.
    pub hospital: Option<usize>,
    /// The province of the payee.
    pub province: &'static str,
    /// What the payee was told that the ledger owes it now: from relatives, and from the patient's own
    /// account.
    pub aid: Fen,
    pub own: Fen,
    /// True if relatives have ever paid for it.
    pub had_aid: bool,
    /// The ledger's id of the payment. A till behind a gateway never learns it.
    pub payment: Option<String>,
    /// True once the agency has taken the payment back.
    pub is_recovered: bool,
    /// The recovery against which its hospital has appealed, and its amount.
    pub appeal: Option<(String, Fen)>,
    /// What the area owes, because it has withdrawn a recovery whose money the donors have kept.
    pub debt: Fen,
    /// The code under which a hospital has sent it to the ledger.
    pub code: String,
    /// The year of a premium, while it is paid.
    pub premium_year: Option<i32>,
    /// Its amount, with any cash.
    pub premium: Fen,
    /// What each relation must be paying of it, in the order of deduction.
    pub legs: Vec<Leg>,
    pub last_refund: Vec<Returned>,
    pub refunded_on: Option<time::Date>,
}

impl Bill {
    /// A bill on which nothing is owed yet.
    pub fn new(number: String, patient: usize, hospital: Option<usize>, province: &'static str) -> Bill {
        Bill {
            number,
            patient,
            hospital,
            province,
            aid: 0,
            own: 0,
            had_aid: false,
            payment: None,
            is_recovered: false,
            appeal: None,
            debt: 0,
            code: String::new(),
            premium_year: None,
            premium: 0,
            refunded_on: None,
            legs: Vec::new(),
            last_refund: Vec::new(),
        }
    }

    pub fn owed(&self) -> Fen {
        self.aid + self.own
    }
}
