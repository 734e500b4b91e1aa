//! Adds up a month's movements for each payee. Those of a closed month never change.

use ledger::query::movements::{Movement, MovementKind};
use ledger::state::Use;
use ledger::{Area, Institution, PaymentId, Position};
use std::collections::{BTreeMap, BTreeSet};

/// An institution, or a kind of premium, in the area that was paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Payee {
    pub area: Area,
    pub premium: Option<Use>,
    pub institution: Option<Institution>,
}

/// A payee's movements of a month, in fen.
#[derive(Clone, Debug, Default)]
pub struct Total {
    /// The number of payments and refunds. Each may have several movements.
    pub rows: u64,
    /// The latest transaction, and its payments that `rows` has already counted.
    last: Option<(Position, BTreeSet<Option<PaymentId>>)>,
    /// The sum of the movements to the payee, and that of the movements back.
    pub charged: i128,
    pub refunded: i128,
    pub aid: i128,
    /// The part from patients' own accounts that the ledger keeps.
    pub own: i128,
    /// The change of the area's debt for withdrawn recoveries. No account pays it.
    pub withdrawn: i128,
    pub cleared: i128,
    pub local: i128,
    /// The recoveries among the refunds, and their case numbers.
    pub recovered: i128,
    pub cases: BTreeSet<String>,
}

impl Total {
    /// Payments less refunds.
    pub fn due(&self) -> i128 {
        self.charged - self.refunded
    }
}

/// The totals of a month's movements for each payee.
#[derive(Clone, Debug, Default)]
pub struct MonthTotals(pub(super) BTreeMap<Payee, Total>);

impl MonthTotals {
    /// Adds a movement to one of the owner's areas. Balances that move with a person's insurance have no
    /// payee, and are skipped.
    pub fn add(&mut self, movement: &Movement) {
        let &Movement { kind, position, payee: area, institution, usage, .. } = movement;
        if kind == MovementKind::Portability {
            return;
        }
        let payee = Payee { area, premium: institution.is_none().then_some(usage), institution };
        let total = self.0.entry(payee).or_default();
        total.last.take_if(|(last, _)| *last != position);
        let (_, payments) = total.last.get_or_insert((position, BTreeSet::new()));
        total.rows += u64::from(payments.insert(movement.payment));
        total.cases.extend(movement.file.map(|file| file.as_str().to_owned()));

        let fen = i128::from(movement.fen);
        total.charged += fen.max(0);
        total.refunded -= fen.min(0);
        if kind == MovementKind::Debt {
            total.withdrawn += fen;
            return;
        }
        let kind_of_money = if movement.relation.is_some() { &mut total.aid } else { &mut total.own };
        *kind_of_money += fen;
        let source = if movement.is_local() { &mut total.local } else { &mut total.cleared };
        *source += fen;
        if movement.file.is_some() {
            total.recovered -= fen;
        }
    }
}
