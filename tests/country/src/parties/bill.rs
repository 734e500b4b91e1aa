//! A bill as its payee has booked it: a hospital, or the agency that gets a premium.

use crate::money::Fen;

#[derive(Clone, Debug)]
pub struct Bill {
    pub number: String,
    pub patient: usize,
    /// None for a premium.
    pub hospital: Option<usize>,
    /// The province of the payee.
    pub province: &'static str,
    /// What the payee was told that the ledger owes it now: from relatives, and from the patient's own account.
    pub aid: Fen,
    pub own: Fen,
    /// True if relatives have ever paid for it.
    pub had_aid: bool,
    /// The ledger's id of the payment. A till behind a gateway never learns it.
    pub payment: Option<String>,
    /// True once the agency has taken the payment back.
    pub is_recovered: bool,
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
        }
    }

    pub fn set_aid(&mut self, aid: Fen) {
        self.aid = aid;
        self.had_aid |= aid > 0;
    }

    pub fn owed(&self) -> Fen {
        self.aid + self.own
    }
}
