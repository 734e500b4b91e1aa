//! The patterns of `ListRisks`, and their points. The rankings do not use them. `docs/supervision.md` lists them.
//!
//! What ordinary life explains, such as a remarriage or a stay in hospital, gets one point.

use ::ledger::command::Kinship;
use ::ledger::decision::ReleaseCause;
use ::ledger::state::{PersonNo, RelationNo, RelationRecord, RelationState, State};
use proto::v1::RiskKind;
use std::collections::BTreeSet;

/// The points for what ordinary life hardly explains.
const GRAVE: usize = 4;
const USUAL_DONORS: usize = 8;
const MIN_CASH_OUT_FEN: u64 = 100_000;
const CASH_OUT_MS: u64 = 7 * 86_400_000;

/// A rule that a person meets.
pub struct Finding {
    pub kind: RiskKind,
    /// The number of relatives or quotas.
    pub count: usize,
    pub relations: Vec<RelationNo>,
}

/// Applies the rules to the relations that a person has had in a month.
pub fn findings(state: &State, person: PersonNo, relations: &[RelationNo]) -> Vec<Finding> {
    let gives = |record: &RelationRecord| state.owner(record.donor) == person;
    let counts = |kind, record: &RelationRecord| match (kind, gives(record), record.kinship) {
        (RiskKind::Spouses, _, Kinship::Spouse)
        | (RiskKind::Parents, true, Kinship::Parent)
        | (RiskKind::Parents, false, Kinship::Child)
        | (RiskKind::Grandparents, true, Kinship::PaternalGrandparent | Kinship::MaternalGrandparent)
        | (RiskKind::Grandparents, false, Kinship::SonsChild | Kinship::DaughtersChild)
        | (RiskKind::Donors, false, _) => true,
        (RiskKind::CashOut, false, _) => is_cash_out(record),
        _ => false,
    };
    let relative = |relation: &RelationNo| {
        let record = &state.relations[*relation];
        state.owner(if gives(record) { record.beneficiary } else { record.donor })
    };
    let apply = |kind| {
        let relations: Vec<_> =
            relations.iter().copied().filter(|relation| counts(kind, &state.relations[*relation])).collect();
        let count = match kind {
            RiskKind::CashOut => relations.len(),
            _ => relations.iter().map(relative).collect::<BTreeSet<_>>().len(),
        };
        (count > usual(kind)).then_some(Finding { kind, count, relations })
    };
    let kinds =
        [RiskKind::Spouses, RiskKind::Parents, RiskKind::Grandparents, RiskKind::Donors, RiskKind::CashOut];
    kinds.into_iter().filter_map(apply).collect()
}

fn usual(kind: RiskKind) -> usize {
    match kind {
        RiskKind::Spouses => 1,
        RiskKind::Parents => 2,
        RiskKind::Grandparents => 4,
        RiskKind::Donors => USUAL_DONORS,
        RiskKind::CashOut | RiskKind::Unspecified => 0,
    }
}

/// True if a party has ended a relation within a week of its last grant, after most of the money was spent.
fn is_cash_out(record: &RelationRecord) -> bool {
    let by_party = matches!(
        record.state,
        RelationState::Released { cause: ReleaseCause::Donor | ReleaseCause::Beneficiary }
    );
    let times = record.raised.zip(record.end.as_ref());
    by_party
        && times.is_some_and(|(raised, end)| end.at <= raised.plus_ms(CASH_OUT_MS))
        && record.used.get() >= MIN_CASH_OUT_FEN
        && u128::from(record.used.get()) > record.returned.get()
}

impl Finding {
    /// `paid_pharmacy` tells whether a relation has paid a pharmacy in the month.
    pub fn points(&self, paid_pharmacy: impl Fn(RelationNo) -> bool) -> usize {
        let usual = usual(self.kind);
        match self.kind {
            RiskKind::Donors => self.count - usual,
            RiskKind::CashOut => {
                self.relations.iter().map(|relation| if paid_pharmacy(*relation) { GRAVE } else { 1 }).sum()
            }
            // A second marriage doubles each kind of relative.
            _ => 1 + GRAVE * self.count.saturating_sub(2 * usual),
        }
    }
}
