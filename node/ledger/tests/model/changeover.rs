//! The end of direct aid in provinces that keep their accounts outside.

use super::{Model, Relation, RelationPhase, in_force, level};
use ledger::decision::ReleaseCause;
use ledger::state::DirectAidSweep;
use ledger::{Event, Province, RelationId};

/// The relations that one tick examines.
const MAX_EXAMINED_PER_TICK: usize = 1_000;

impl Model {
    /// True for direct aid that only waits for a tick to end it.
    pub(super) fn is_ended_by_changeover(&self, relation: &Relation) -> bool {
        let stands = matches!(relation.phase, RelationPhase::Active | RelationPhase::Proposed);
        let is_in_force = self.rule_level >= level::CHANGEOVER_ENDS_DIRECT_AID;
        is_in_force && stands && relation.direct.is_some() && self.is_externally_held(relation.donor)
    }

    /// Ends direct aid among the next relations, in a tick.
    pub(super) fn sweep_direct_aid(&mut self) -> Vec<Event> {
        let provinces =
            self.provinces.keys().filter_map(|province| Some((*province, self.examined_for(*province)?)));
        let provinces: Vec<(Province, usize)> = provinces.collect();
        let Some(first) = provinces.iter().map(|(_, examined)| *examined).min() else { return vec![] };
        let next = self.relations.iter().skip(first).take(MAX_EXAMINED_PER_TICK);
        let ended = next.filter(|(_, relation)| self.is_ended_by_changeover(relation));
        let ended: Vec<RelationId> = ended.map(|(id, _)| *id).collect();

        let end = first + MAX_EXAMINED_PER_TICK;
        for (province, examined) in provinces {
            let progress = match end >= self.relations.len() {
                true => DirectAidSweep::Done,
                false => DirectAidSweep::Examined(end.max(examined) as u64),
            };
            self.direct_sweeps.insert(province, progress);
        }
        ended.into_iter().flat_map(|id| self.end_or_lapse(id, ReleaseCause::Changeover, None)).collect()
    }

    /// The number of relations that were examined for a province, if it needs more of them examined.
    fn examined_for(&self, province: Province) -> Option<usize> {
        let is_externally_held = in_force(self.account_keeping.get(&province)?, self.now)?.outside;
        let has_allowed_direct_aid =
            self.province_terms.get(&province)?.iter().any(|(_, terms)| terms.direct_aid);
        match self.direct_sweeps.get(&province) {
            _ if self.rule_level < level::CHANGEOVER_ENDS_DIRECT_AID
                || !is_externally_held
                || !has_allowed_direct_aid =>
            {
                None
            }
            None => Some(0),
            Some(DirectAidSweep::Examined(count)) => Some(*count as usize),
            Some(DirectAidSweep::Done) => None,
        }
    }
}
