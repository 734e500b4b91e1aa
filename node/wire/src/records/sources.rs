//! Writes the sources of a person's money, their obstacles, and the shares of a payment in the clearing.

use super::super::text::{format_fen, format_month, format_person, of_area, of_yuan};
use super::super::twin::Write;
use super::persons::relation_to_proto;
use ledger::query::sources::{Obstacle, Source, Spendable};
use ledger::state::{PersonNo, RelationNo};
use ledger::{Area, Month, State};
use proto::v1::{self as pb, ClearingStage, ObstacleKind};

/// The money that would pay a person's bill.
pub fn spendable_to_proto(state: &State, person: PersonNo, spendable: &Spendable) -> pb::Spendable {
    let source = |&Source { relation, amount, obstacle }: &Source| pb::Source {
        relation: relation.map(|relation| relation_to_proto(state, relation)),
        amount: of_yuan(amount),
        obstacle: obstacle.map(|obstacle| obstacle_to_proto(state, relation, obstacle)),
    };
    pb::Spendable {
        person: format_person(state.current_id(person)),
        area: of_area(spendable.area),
        amount: of_yuan(spendable.amount),
        refusal: spendable.refusal.write(),
        sources: spendable.sources.iter().map(source).collect(),
    }
}

/// The reason why a relation or the own account pays nothing, or no more.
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
    let (release_cause, finished_at) =
        if obstacle == Obstacle::Ended { (release_cause, finished_at) } else { (0, None) };
    pb::Obstacle { relation, kinship, kind: kind.into(), reason: reason.write(), release_cause, finished_at }
}

/// A payment's share in the debt of a payer to a payee for a month. `sees_line` is false for those who may not know how far
/// the two areas have come.
pub fn share_to_proto(
    state: &State,
    key: (Month, Area, Area),
    fen: i128,
    sees_line: bool,
) -> pb::ClearingShare {
    let (month, payer, payee) = key;
    let is_closed = state.periods.get(month).is_some_and(|period| period.closed.is_some());
    let stage = match (is_closed && sees_line).then(|| state.lines.get(key)).flatten() {
        None if is_closed => ClearingStage::Closed,
        None => ClearingStage::Open,
        Some(line) if line.paid == line.amount => ClearingStage::Paid,
        Some(line) if line.payer_confirmed && line.payee_confirmed => ClearingStage::Due,
        Some(_) => ClearingStage::Unconfirmed,
    };
    let payer = of_area(payer);
    let payee = of_area(payee);
    pb::ClearingShare {
        month: format_month(month),
        payer,
        payee,
        amount: format_fen(fen),
        stage: stage.into(),
    }
}
