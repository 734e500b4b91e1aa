//! Lists a person's relations in pages, and breaks down the money of a relation.

use super::history;
use crate::money::{Fen, Sum};
use crate::rules::delayed_return::end_of_next_month;
use crate::stamp::Stamp;
use crate::state::{PersonNo, RecordNo, RelationNo, State};

const MAX_ENDED_RELATIONS_EXAMINED: usize = 256;

/// The money of a relation. `granted` is the sum of the other amounts (rule `quota-money`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Money {
    /// All quota that was ever given. For direct aid, it is what is paid or held.
    pub granted: Sum,
    /// The money paid for bills, less refunds and recoveries.
    pub paid: Sum,
    /// What the donor has back.
    pub returned: Sum,
    /// What is left in the quota.
    pub unused: Fen,
    /// What is held for authorised spending.
    pub held: Fen,
    /// Former quota that is retained, or whose return is delayed.
    pub frozen: Sum,
    /// The moment from which all of that is free.
    pub frozen_until: Option<Stamp>,
}

/// Breaks down the money of a relation. It reads the donor's payments since the relation began, because
/// refunds and undoings that bypass the quota do not update the relation's record.
pub fn money(state: &State, relation: RelationNo) -> Money {
    let record = &state.relations[relation];
    let began = state.relations.key(relation).0;
    let payments = history::aid(state, state.owner(record.donor), None)
        .take_while(|payment| state.payments.key(*payment).0 > began);
    let legs =
        payments.flat_map(|payment| &state.payments[payment].legs).filter(|leg| leg.relation == relation);
    let paid = legs.fold(Sum::ZERO, |sum, leg| sum.plus(leg.unrefunded()));

    let in_use = paid.plus(record.unused).plus(record.held);
    // Below `level::QUOTA_BOUNDS_UNDOING`, an undoing could take more from the donor than she had given.
    let granted =
        if record.direct.is_some() { in_use } else { record.returned.plus(record.limit).max(in_use) };
    let left = granted.saturating_sub(in_use);

    let frozen =
        amounts_still_frozen(state, relation).fold(Sum::ZERO, |sum, (amount, _)| sum.plus(amount)).min(left);
    let frozen_until =
        amounts_still_frozen(state, relation).map(|(_, until)| until).max().filter(|_| frozen != Sum::ZERO);
    Money {
        granted,
        paid,
        returned: left.saturating_sub(frozen),
        unused: record.unused,
        held: record.held,
        frozen,
        frozen_until,
    }
}

/// The amounts that have left a quota and are not free yet, each with the moment at which it will be.
fn amounts_still_frozen(state: &State, relation: RelationNo) -> impl Iterator<Item = (Fen, Stamp)> {
    let record = &state.relations[relation];
    let donor = state.owner(record.donor);
    let retentions = state.persons[donor]
        .retentions(state.now)
        .filter(move |retention| retention.relation == Some(relation));
    let delayed = record.end.as_deref().and_then(|end| {
        let returns = end_of_next_month(end.at.month());
        // This is the sum for all relations of the donor that ended in that month.
        let waiting = *state.returns.get((returns, donor))?;
        // A move returns all of it early, so what waits belongs to those that ended last.
        let ended = history::ended_as_donor(state, donor, None, MAX_ENDED_RELATIONS_EXAMINED);
        let ends = ended.into_iter().filter_map(|other| state.relations[other].end.as_deref());
        let later = ends.filter(|other| other.position > end.position && other.at.month() == end.at.month());
        let waiting = later.filter_map(|other| other.delayed).fold(waiting, Fen::saturating_sub);
        Some((end.delayed.unwrap_or(waiting).min(waiting), returns))
    });
    retentions
        .map(|retention| (retention.in_account, retention.until))
        .chain(delayed)
        .filter(|(amount, _)| !amount.is_zero())
}

/// A donor's active relations and pending proposals from `from` on, the oldest first.
pub fn given(
    state: &State,
    donor: PersonNo,
    from: Option<RelationNo>,
) -> impl Iterator<Item = RelationNo> + '_ {
    let range = (donor, from.unwrap_or(RecordNo::MIN))..=(donor, RecordNo::MAX);
    state.relations_by_donor.range(range).map(|(_, relation)| relation)
}

/// A beneficiary's pending proposals from `from` on, the oldest first. The active relations are in
/// [`PersonRecord::donors`](crate::state::PersonRecord::donors), in the order of deduction.
pub fn proposed(
    state: &State,
    beneficiary: PersonNo,
    from: Option<RelationNo>,
) -> impl Iterator<Item = RelationNo> + '_ {
    let range = (beneficiary, from.unwrap_or(RecordNo::MIN))..=(beneficiary, RecordNo::MAX);
    state.proposals_by_beneficiary.range(range).map(|(_, relation)| relation)
}
