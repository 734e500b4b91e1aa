//! The sources of a person's money: what each one would pay now, and why a payment has left cash.
//!
//! [`spendable`] has no rule of its own. It asks the rule that pays bills for its plan.

use super::history::ended_as_beneficiary;
use super::relations::proposed;
use crate::command::{Credential, CredentialKind, Spend};
use crate::decision::{Refusal, Skipped};
use crate::id::{Area, Institution, MedType, Position};
use crate::money::Fen;
use crate::rules::pay::{self, Charge, Plan};
use crate::state::{Payee, PaymentNo, PersonNo, RelationNo, RelationState, Shortfall, State, Use};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

const MAX_RELATIONS_EXAMINED: usize = 32;

/// The reason why a source pays nothing, or no more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// A rule has skipped the source, or has limited it.
    Rule(Refusal),
    /// There is no own account, it has no more money, or the bill was not to be paid from it.
    NoOwnMoney,
    /// The relation has no quota to pay from.
    NoQuota,
    /// The relation was proposed, and not accepted.
    NotAccepted,
    /// The relation had ended.
    Ended,
    /// No relative gives money.
    NoRelation,
}

/// The own account or a relation, with its part of a bill.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Source {
    /// The relation, or none for the own account.
    pub relation: Option<RelationNo>,
    /// The part.
    pub amount: Fen,
    /// The reason why the part is zero, unless the whole bill is refused.
    pub obstacle: Option<Obstacle>,
}

/// The most that all sources would pay for one bill.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spendable {
    /// The area in which the bill would be paid.
    pub area: Area,
    /// The sum of all sources.
    pub amount: Fen,
    /// The reason for which the bill would be refused.
    pub refusal: Option<Refusal>,
    /// The sources in the order of deduction.
    pub sources: Vec<Source>,
}

/// The money that would pay a person's bill at an institution, or at any open one in the person's own area.
/// Call it within [`with_dry_run`](crate::with_dry_run), which advances ledger time, because quotas expire
/// and limits reset even while nothing is decided.
pub fn spendable(state: &State, person: PersonNo, institution: Option<Institution>) -> Spendable {
    let payee = institution.and_then(|institution| state.institutions.get(institution));
    let area = payee.map_or(state.home_area(person), |payee| state.effective_area(payee.area));
    let planned = largest_charge(state, person, institution).and_then(|bill| pay::plan(state, &bill));
    let record = &state.persons[person];
    let plan = planned.as_ref().ok();
    let source = |relation| match plan {
        Some(plan) => source_in_plan(state, plan, relation),
        None => Source { relation, amount: Fen::ZERO, obstacle: None },
    };
    let mut sources: Vec<Source> = record.donors.iter().copied().map(Some).map(source).collect();
    if record.account.is_some() {
        let is_first = plan.map_or(state.policy.own_account_first, |plan| plan.own_first);
        sources.insert(if is_first { 0 } else { sources.len() }, source(None));
    }
    let amount = plan.and_then(|plan| Fen::MAX.checked_sub(plan.cash)).unwrap_or_default();
    Spendable { area, amount, refusal: planned.err(), sources }
}

/// A bill of the largest amount, whose plan takes all that each source can pay.
fn largest_charge(
    state: &State,
    person: PersonNo,
    institution: Option<Institution>,
) -> Result<Charge, Refusal> {
    let id = state.current_id(person);
    if let Some(institution) = institution {
        let spend = Spend {
            beneficiary: id,
            credential: Credential { kind: CredentialKind::IdentityCard, holder: id },
            institution,
            med_type: MedType::OUTPATIENT,
            amount: Fen::MAX,
            use_own_account: true,
            all_or_nothing: false,
            quota_first: false,
            invoice: None,
        };
        return pay::check_spend(state, &spend);
    }

    // A plan depends on the area of an institution, and not on its code.
    let any = Institution::new("H00000000000").expect("the literal is a well-formed institution code");
    Ok(Charge {
        replaces: None,
        beneficiary: pay::require_spender(state, id)?,
        payee: Payee::Institution(any, MedType::OUTPATIENT),
        area: state.home_area(person),
        usage: Use::Institution,
        only_relation: None,
        amount: Fen::MAX,
        use_own_account: true,
        all_or_nothing: false,
        quota_first: false,
        invoice: None,
    })
}

/// The part of a relation in a plan, or that of the own account.
fn source_in_plan(state: &State, plan: &Plan, relation: Option<RelationNo>) -> Source {
    let (amount, obstacle) = match relation {
        None => (plan.own, plan.own_skipped.map_or(Obstacle::NoOwnMoney, Obstacle::Rule)),
        Some(relation) => {
            let part = plan.parts.iter().find(|part| part.relation == relation);
            let skipped = plan.skipped.iter().find(|entry| entry.relation == state.relations.key(relation));
            // Below `SHORTFALL_REASONS`, a plan does not name the quotas that have nothing left.
            let reason =
                skipped.map(|entry| entry.reason).or(pay::why_quota_empty(state, &state.relations[relation]));
            (part.map_or(Fen::ZERO, |part| part.amount), reason.map_or(Obstacle::NoQuota, Obstacle::Rule))
        }
    };
    Source { relation, amount, obstacle: amount.is_zero().then_some(obstacle) }
}

/// A relation, or none for the own account, with the reason why it has paid no more.
pub type Reason = (Option<RelationNo>, Obstacle);

/// The reasons why a payment has left a part to pay in cash: first for the own account, then one for each
/// relative. The payment's record stores the reasons that rules gave. The rest are derived from the
/// beneficiary's relations at the time.
pub fn obstacles(state: &State, payment: PaymentNo) -> Vec<Reason> {
    let record = &state.payments[payment];
    if record.cash.is_zero() {
        return Vec::new();
    }

    // The relations that the record of the payment names: skipped ones, and those that paid all that they
    // could.
    let drained = record.legs.iter().map(|leg| match state.relations[leg.relation].direct {
        None => (leg.relation, Obstacle::Rule(Refusal::QuotaUsedUp)),
        Some(_) => (leg.relation, Obstacle::NoQuota),
    });
    let named =
        skipped_relation_obstacles(state, record.skipped.as_deref().unwrap_or_default()).chain(drained);
    let mut others = inferred_relation_obstacles(state, record.beneficiary, state.payments.key(payment).0);
    // A premium that a donor pays uses no other quota, so nothing is known about the other quotas.
    if matches!(record.payee, Payee::Premium(..)) && record.legs.len() == 1 {
        others.retain(|(relation, _)| state.relations[*relation].limit.is_zero());
    }
    first_obstacle_per_source(state, record.own_skipped, named.chain(others))
}

/// Like `obstacles`, for a revision that has moved no money.
pub(super) fn obstacles_of_revision(state: &State, shortfall: &Shortfall) -> Vec<Reason> {
    let others = inferred_relation_obstacles(state, shortfall.beneficiary, shortfall.position);
    first_obstacle_per_source(
        state,
        None,
        skipped_relation_obstacles(state, &shortfall.skipped).chain(others),
    )
}

fn skipped_relation_obstacles(
    state: &State,
    skipped: &[Skipped],
) -> impl Iterator<Item = (RelationNo, Obstacle)> {
    skipped
        .iter()
        .filter_map(|entry| Some((state.relations.find(entry.relation)?, Obstacle::Rule(entry.reason))))
}

/// The relations that a beneficiary had at a position, the newest first, with the obstacles that no rule
/// names.
fn inferred_relation_obstacles(
    state: &State,
    beneficiary: PersonNo,
    position: Position,
) -> Vec<(RelationNo, Obstacle)> {
    let person = state.owner(beneficiary);
    let mut others = ended_as_beneficiary(state, person, None, MAX_RELATIONS_EXAMINED);
    others.extend(&state.persons[person].donors);
    others.extend(proposed(state, person, None).take(MAX_RELATIONS_EXAMINED));
    others.retain(|relation| state.relations.key(*relation).0 < position);
    others.sort_unstable();
    let others = others.into_iter().rev().map(|relation| {
        let other = &state.relations[relation];
        let has_ended = other.end.as_ref().is_some_and(|end| end.position < position);
        match other.state {
            RelationState::Proposed { .. } | RelationState::Closed => (relation, Obstacle::NotAccepted),
            RelationState::Released { .. } if has_ended => (relation, Obstacle::Ended),
            RelationState::Released { .. } | RelationState::Active => (relation, Obstacle::NoQuota),
        }
    });
    others.collect()
}

/// Lists the own account, and each donor with the first of her obstacles.
fn first_obstacle_per_source(
    state: &State,
    own: Option<Refusal>,
    relatives: impl Iterator<Item = (RelationNo, Obstacle)>,
) -> Vec<Reason> {
    let mut donors = BTreeSet::new();
    let relatives =
        relatives.filter(|(relation, _)| donors.insert(state.owner(state.relations[*relation].donor)));
    let mut found = alloc::vec![(None, own.map_or(Obstacle::NoOwnMoney, Obstacle::Rule))];
    found.extend(relatives.map(|(relation, obstacle)| (Some(relation), obstacle)));
    if found.len() == 1 {
        found.push((None, Obstacle::NoRelation));
    }
    found
}
