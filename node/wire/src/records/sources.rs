//! Writes the sources of a person's money, their obstacles, and the shares of a payment in the clearing.

use super::persons::relation_to_proto;
use crate::convert::Write;
use crate::text::{format_area, format_month, format_person, format_signed_yuan, format_yuan};
use ledger::query::sources::{Obstacle, Source, Spendable};
use ledger::state::{PersonNo, RelationNo};
use ledger::{Area, Month, State};
use proto::v1::{self as pb, ClearingStage, ObstacleKind};

/// The money that would pay a person's bill.
pub fn spendable_to_proto(state: &State, person: PersonNo, spendable: &Spendable) -> pb::Spendable {
    pb::Spendable {
        person: format_person(state.current_id(person)),
        area: format_area(spendable.area),
        amount: format_yuan(spendable.amount),
        refusal: spendable.refusal.write(),
        sources: spendable.sources.iter().map(|source| source_to_proto(state, *source)).collect(),
        given: Vec::new(),
    }
}

/// A source of money, which is the person's own account or a relation, with the part of a bill that it would
/// pay.
pub fn source_to_proto(state: &State, Source { relation, amount, obstacle }: Source) -> pb::Source {
    pb::Source {
        relation: relation.map(|relation| relation_to_proto(state, relation)),
        amount: format_yuan(amount),
        obstacle: obstacle.map(|obstacle| obstacle_to_proto(state, relation, obstacle)),
    }
}

/// The reason why a relation or the person's own account pays nothing, or not more.
pub fn obstacle_to_proto(state: &State, relation: Option<RelationNo>, obstacle: Obstacle) -> pb::Obstacle {
    let (kind, reason) = match obstacle {
        Obstacle::Rule(reason) => (ObstacleKind::Rule, Some(reason)),
        Obstacle::NoOwnMoney => (ObstacleKind::NoOwnMoney, None),
        Obstacle::NoQuota => (ObstacleKind::NoQuota, None),
        Obstacle::NotAccepted => (ObstacleKind::NotAccepted, None),
        Obstacle::Ended => (ObstacleKind::Ended, None),
        Obstacle::NoRelation => (ObstacleKind::NoRelation, None),
    };
    let pb::Relation { relation, kinship, release_cause, finished_at, .. } =
        relation.map(|relation| relation_to_proto(state, relation)).unwrap_or_default();
    // The end of the relation is shown only if it is the obstacle.
    let has_ended = obstacle == Obstacle::Ended;
    let release_cause = if has_ended { release_cause } else { 0 };
    let finished_at = if has_ended { finished_at } else { None };
    pb::Obstacle { relation, kinship, kind: kind.into(), reason: reason.write(), release_cause, finished_at }
}

/// A payment's share in the debt of a payer to a payee for a month. `sees_line` is false for a reader who may
/// not see whether the clearing line is confirmed or paid.
pub fn clearing_share_to_proto(
    state: &State,
    key: (Month, Area, Area),
    fen: i128,
    sees_line: bool,
) -> pb::ClearingShare {
    let (month, payer, payee) = key;
    let is_closed = state.periods.get(month).is_some_and(|period| period.closed.is_some());
    let line = if is_closed && sees_line { state.lines.get(key) } else { None };
    let stage = match line {
        None if is_closed => ClearingStage::Closed,
        None => ClearingStage::Open,
        Some(line) if line.paid == line.amount => ClearingStage::Paid,
        Some(line) if line.payer_confirmed && line.payee_confirmed => ClearingStage::Due,
        Some(_) => ClearingStage::Unconfirmed,
    };
    let payer = format_area(payer);
    let payee = format_area(payee);
    pb::ClearingShare {
        month: format_month(month),
        payer,
        payee,
        amount: format_signed_yuan(fen),
        stage: stage.into(),
    }
}
