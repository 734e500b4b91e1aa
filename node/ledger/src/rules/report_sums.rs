//! A gateway says whether the sums of an institution's till agree with the platform's.

use super::{RuleResult, TransactionType, ensure};
use crate::command::Caller;
use crate::decision::{Events, Refusal};
use crate::id::Reference;
use crate::level;
use crate::limits::MAX_SUMS_REPORTS;
use crate::stamp::Day;
use crate::state::{Moment, State, SumsReport};
use serde::{Deserialize, Serialize};

/// The value of `classes` for totals that cover all settlements of a day.
const ALL_SETTLEMENT_CLASSES: &str = "//";

/// Records whether the totals of a day and its `classes` agree, replacing any earlier result (rule
/// `restore-sums`). No other rule depends on it: gateways read it through [`crate::query::catch_up`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportSums {
    /// The day, by the platform's books.
    pub day: Day,
    /// The insurance, the kind of clearing and the agency for which the sums were made.
    pub classes: Reference,
    /// True if they agree.
    pub agree: bool,
}

impl TransactionType for ReportSums {
    fn permits(&self, caller: &Caller) -> bool {
        matches!(caller, Caller::Institution(_))
    }

    fn level(&self) -> u16 {
        level::RESTORE_CHECKLISTS
    }

    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult {
        let &Caller::Institution(institution) = caller else { return Err(Refusal::NotPermitted) };
        ensure(state.institutions.get(institution).is_some(), Refusal::InstitutionUnknown)?;

        // From here on the report must succeed.
        let &ReportSums { day, classes, agree } = self;
        let moment = Moment { position: state.position, at: state.now };
        let is_for_all = classes.as_str() == ALL_SETTLEMENT_CLASSES;
        let reports = state.sums_reports.get_or_default(institution);
        reports.retain(|earlier| earlier.day != day || !is_for_all && earlier.classes != classes);
        if reports.len() == MAX_SUMS_REPORTS {
            reports.remove(0);
        }
        reports.push(SumsReport { day, classes, agree, moment });
        Ok(Events::new())
    }
}
