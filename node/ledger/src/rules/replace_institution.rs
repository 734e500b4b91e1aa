//! The code of an institution gets a successor.

use super::{RuleResult, TransactionType, done, ensure};
use crate::command::Caller;
use crate::decision::{Event, Refusal};
use crate::id::{FileNumber, Institution};
use crate::level;
use crate::limits::MAX_PREDECESSORS;
use crate::state::{Lineage, State};
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Names the successor of a code, which stops accepting the wallet. The successor may refund its payments,
/// and a bill is paid once under both codes (rule `institution-successor`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplaceInstitution {
    /// The old code.
    pub institution: Institution,
    /// A registered institution of the same kind and province. The old code itself withdraws its succession
    /// (rule `institution-succession-end`).
    pub successor: Institution,
    /// The case number.
    pub file: FileNumber,
}

impl TransactionType for ReplaceInstitution {
    fn permits(&self, caller: &Caller) -> bool {
        [self.institution, self.successor]
            .iter()
            .all(|code| code.province().map(Caller::Province) == Some(*caller))
    }

    fn level(&self) -> u16 {
        level::REORGANISATIONS
    }

    fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
        let &ReplaceInstitution { institution, successor, file } = self;
        let find = |code| state.institutions.find(code).ok_or(Refusal::InstitutionUnknown);
        let old = find(institution)?;
        let new = find(successor)?;
        if old == new && end_succession(state, institution) {
            return done(Event::InstitutionReplaced { institution, successor, file });
        }
        let old_record = &state.institutions[old];
        let new_record = &state.institutions[new];
        ensure(old != new && old_record.kind == new_record.kind, Refusal::InstitutionDiffers)?;
        ensure(old_record.successor().or(new_record.successor()).is_none(), Refusal::InstitutionReplaced)?;
        let predecessors = [new_record.predecessors(), &[institution], old_record.predecessors()].concat();
        ensure(predecessors.len() <= MAX_PREDECESSORS, Refusal::IdsFull)?;

        // From here on it must succeed.
        state.institutions[new].lineage.get_or_insert_default().predecessors = predecessors;
        let record = &mut state.institutions[old];
        record.wallet_open = false;
        record.lineage.get_or_insert_default().successor = Some(successor);
        done(Event::InstitutionReplaced { institution, successor, file })
    }
}

/// Separates a code and its own predecessors from the codes that have succeeded it. Returns false, and
/// changes nothing, if it has no succession that can end.
///
/// Each payment and hold claims its bill under its own code, so every code still knows its own bills.
pub(super) fn end_succession(state: &mut State, institution: Institution) -> bool {
    let heirs: Vec<Institution> = state.succession(institution).skip(1).collect();
    if heirs.is_empty() || state.rule_level() < level::SUCCESSIONS_END {
        return false;
    }
    let own = lineage_mut(state, institution);
    own.successor = None;
    let leaving = [&[institution], &own.predecessors[..]].concat();
    for heir in heirs {
        lineage_mut(state, heir).predecessors.retain(|code| !leaving.contains(code));
    }
    true
}

fn lineage_mut(state: &mut State, code: Institution) -> &mut Lineage {
    let number = state.institutions.find(code).expect("the codes of a succession are registered");
    state.institutions[number].lineage.get_or_insert_default()
}
