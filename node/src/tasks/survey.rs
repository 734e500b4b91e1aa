//! Surveys: the part of a node's status that needs its disk or the lock of its ledger.
//!
//! Both may hang, and then the status is needed most. So one blocking thread at a time inspects them, and a
//! caller that times out gets the last survey.

use super::progress::Health;
use super::warnings::Warnings;
use crate::health::fitness;
use crate::health::last_survey::Survey;
use crate::offline::own_restore::LastRestoreCache;
use ledger::Province;
use state::{Reader, State};
use std::sync::Arc;
use std::time::Duration;

/// The timeout for a client. The largest entries hold the ledger's lock for over a second.
pub(crate) const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for another node, and for every caller of a node that is unfit.
pub(crate) const PEER_OR_UNFIT_TIMEOUT: Duration = Duration::from_millis(300);
/// The interval of surveys while nobody asks.
const SURVEY_INTERVAL: Duration = Duration::from_secs(30);

/// The task that takes surveys.
pub(crate) struct StatusSurveyor {
    pub state: State,
    pub health: Arc<Health>,
    pub warnings: Arc<Warnings>,
    pub restore: Arc<LastRestoreCache>,
}

impl StatusSurveyor {
    /// Keeps the last survey recent.
    pub async fn run(self: Arc<Self>) {
        loop {
            self.survey(PEER_OR_UNFIT_TIMEOUT).await;
            tokio::time::sleep(SURVEY_INTERVAL).await;
        }
    }

    /// A new survey, or the last one if that takes too long.
    pub async fn survey(self: &Arc<Self>, timeout: Duration) -> Arc<Survey> {
        let timeout =
            if fitness::counts_as_fit(self.health.fitness()) { timeout } else { PEER_OR_UNFIT_TIMEOUT };
        let taken = async {
            let guard = self.health.surveys.lock.clone().lock_owned().await;
            let surveyor = self.clone();
            let take = move || {
                let survey = Arc::new(surveyor.take_survey());
                *surveyor.health.surveys.last.lock() = survey;
                drop(guard);
            };
            if let Err(ended) = host::blocking(take).await {
                tracing::warn!(%ended, "the status of this node is not up to date");
            }
        };
        tokio::time::timeout(timeout, taken).await.ok();
        self.health.surveys.last.lock().clone()
    }

    /// The ledger's id, which never changes. Empty before the ledger has begun, as far as this node has
    /// applied.
    pub async fn ledger_id_text(self: &Arc<Self>) -> String {
        let known = self.health.surveys.last.lock().ledger.clone();
        if known.is_empty() { self.survey(CLIENT_TIMEOUT).await.ledger.clone() } else { known }
    }

    fn take_survey(&self) -> Survey {
        let number = self.health.surveys.last.lock().number + 1;
        let sizes = self.state.sizes();
        let disk_free = self.warnings.free_disk_fraction();
        let warnings = self.warnings.of_node();
        let mut survey = Survey { number, sizes, disk_free, warnings, ..Survey::default() };

        // If the state is gone, the node stops and reports the reason elsewhere.
        self.state.read_blocking(|state| self.inspect_ledger(state, &mut survey)).ok();
        survey
    }

    /// Adds the facts of the ledger. That is safe to repeat.
    fn inspect_ledger(&self, state: &Reader<'_>, survey: &mut Survey) {
        if let Some(ledger) = &state.ledger {
            survey.ledger = wire::cluster_to_proto(ledger.cluster);
        }
        survey.rule_level = state.rule_level().into();
        let lacks_key =
            state.rule_level() >= ledger::level::PERSON_KEYS && state.person_keys.get(()).is_none();
        survey.scheme_not_started =
            lacks_key || matches!(state.policies[..], [(_, ledger::Policy::NATIONAL_2026)]);
        if let Some(restore) = self.restore.get(state) {
            survey.catching_up = restore.provinces_catching_up(state);
        }
        survey.ledger_time = state.time();
        // Below this level, no report could clear the alert.
        if state.rule_level() >= ledger::level::EXPORT_REPORTS {
            survey.exports = ledger::query::exports::last_exports(state);
        }
        if state.policy.hard_stop {
            let has_no_fund =
                |province: &Province| state.funds.get(*province).is_none_or(|fund| fund.size.is_zero());
            let provinces = state.provinces.iter().map(|(province, _)| *province);
            survey.without_fund = provinces.filter(has_no_fund).collect();
        }
    }
}
