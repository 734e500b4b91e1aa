//! Writes the current state of bills, and the amounts of a relation.

use super::spending::payment_to_proto;
use crate::stamp_to_proto;
use crate::text::{format_person, format_relation, format_sum, format_yuan};
use ledger::query::bills::{Part, Row, parts};
use ledger::query::relations::Money;
use ledger::{Fen, State};
use proto::v1::{self as pb, BillState};

/// A bill. Its `obstacles`, which explain why a part was left to pay in cash, stay empty.
pub fn bill_to_proto(state: &State, row: &Row) -> pb::BillRow {
    let pb::Payment { payment, at, beneficiary, institution, area, premium, premium_year, bill, .. } =
        payment_to_proto(state, row.payment);
    pb::BillRow {
        payment,
        at,
        beneficiary,
        institution,
        area,
        premium,
        premium_year,
        bill,
        revision: row.revision,
        amount: format_yuan(row.amount),
        aid: format_yuan(row.aid),
        recovered: format_yuan(row.recovered),
        own: format_yuan(row.own),
        debt: format_yuan(row.debt),
        state: bill_state(row.amount, row.recovered).into(),
        obstacles: Vec::new(),
        partial: false,
        payers: payers_to_proto(state, &parts(state, row.payment)),
    }
}

/// The state of a bill with these amounts.
pub fn bill_state(amount: Fen, recovered: Fen) -> BillState {
    match (amount.is_zero(), recovered.is_zero()) {
        (true, _) => BillState::Cancelled,
        (false, true) => BillState::Settled,
        (false, false) => BillState::Recovered,
    }
}

/// The share of a bill that each donor currently pays.
pub fn payers_to_proto(state: &State, parts: &[Part]) -> Vec<pb::BillPayer> {
    let payer = |part: &Part| pb::BillPayer {
        relation: format_relation(state.relations.key(part.relation)),
        donor: format_person(state.current_id(state.relations[part.relation].donor)),
        amount: format_yuan(part.paying),
    };
    parts.iter().filter(|part| !part.paying.is_zero()).map(payer).collect()
}

/// The amounts granted, paid, returned and remaining in a relation.
pub fn relation_money_to_proto(money: Money) -> pb::RelationMoney {
    pb::RelationMoney {
        granted: format_sum(money.granted),
        paid: format_sum(money.paid),
        returned: format_sum(money.returned),
        unused: format_yuan(money.unused),
        held: format_yuan(money.held),
        frozen: format_sum(money.frozen),
        frozen_until: money.frozen_until.map(stamp_to_proto),
    }
}
