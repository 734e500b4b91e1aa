//! A program reports that it has redone the work that was lost in a restore.

use super::{RuleResult, TransactionType, ensure, is_agency};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::Reference;
use crate::level;
use crate::stamp::Stamp;
use crate::state::{ProgramReport, State};
use serde::{Deserialize, Serialize};

/// Marks a program as done on its province's checklist for a restore (rule `restore-programs`). No other rule
/// depends on it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportRepeated {
    /// The name of the program.
    pub program: Reference,
    /// The time of the restore. None if the ledger was never restored.
    pub restored_at: Option<Stamp>,
}

impl TransactionType for ReportRepeated {
    fn permits(&self, caller: &Caller) -> bool {
        is_agency(caller)
    }

    fn level(&self) -> u16 {
        level::RESTORE_CHECKLISTS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        match *caller {
            Caller::Agency(area) => ensure(state.areas.get(area).is_some(), Refusal::AreaUnknown)?,
            Caller::Province(code) => ensure(state.provinces.get(code).is_some(), Refusal::ProvinceUnknown)?,
            _ => {}
        }
        let report = ProgramReport { restored_at: self.restored_at, at: state.now };
        state.program_reports.set((*caller, self.program), report);
        Ok(Events::new())
    }
}
