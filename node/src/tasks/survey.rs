//! The part of a node's status that needs its disk or the lock of its ledger.
//!
//! Both may hang, and then the status is needed most. So one thread at a time looks at them, outside of the runtime.
//! Whoever cannot wait for it gets the last survey.

use crate::health::fitness;
use crate::health::last_survey::Survey;
use crate::shared::Shared;
use ledger::Province;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

/// The longest wait of a client. The largest entries hold the ledger's lock for over a second.
pub(crate) const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);
/// The longest wait of another node, and of everybody at a node that is unfit.
pub(crate) const SHORT_TIMEOUT: Duration = Duration::from_millis(300);
/// The interval of surveys while nobody asks.
const SURVEY_INTERVAL: Duration = Duration::from_secs(30);

/// Keeps the last survey recent, for as long as the node runs.
pub(super) async fn run(shared: &Arc<Shared>) -> Infallible {
    loop {
        shared.survey(SHORT_TIMEOUT).await;
        tokio::time::sleep(SURVEY_INTERVAL).await;
    }
}

impl Shared {
    /// A new survey, or the last one if that takes too long.
    pub(crate) async fn survey(self: &Arc<Self>, timeout: Duration) -> Arc<Survey> {
        let timeout = if fitness::counts_as_fit(self.fitness()) { timeout } else { SHORT_TIMEOUT };
        let taken = async {
            let guard = self.surveys.lock.clone().lock_owned().await;
            let shared = self.clone();
            let take = move || {
                let survey = Arc::new(shared.take_survey());
                *shared.surveys.last.lock() = survey;
                drop(guard);
            };
            if let Err(ended) = platform::blocking(take).await {
                tracing::warn!(%ended, "the status of this node is not up to date");
            }
        };
        tokio::time::timeout(timeout, taken).await.ok();
        self.surveys.last.lock().clone()
    }

    /// The ledger's id, which never changes. Empty before the ledger has begun, as far as this node has applied.
    pub(crate) async fn ledger_text(self: &Arc<Self>) -> String {
        let known = self.surveys.last.lock().ledger.clone();
        if known.is_empty() { self.survey(CLIENT_TIMEOUT).await.ledger.clone() } else { known }
    }

    fn take_survey(&self) -> Survey {
        let number = self.surveys.last.lock().number + 1;
        let sizes = self.state.sizes();
        let disk_free = self.disk_free();
        let warnings = self.warnings();
        let survey = Survey { number, sizes, disk_free, warnings, ..Survey::default() };
        // If the state is gone, the node stops and reports the reason elsewhere.
        let Ok(state) = self.state.reader() else { return survey };
        let has_no_fund =
            |province: &Province| state.funds.get(*province).is_none_or(|fund| fund.size.is_zero());
        let all = state.provinces.iter().map(|(province, _)| *province);
        Survey {
            ledger: state
                .ledger
                .as_ref()
                .map(|ledger| wire::cluster_to_proto(ledger.cluster))
                .unwrap_or_default(),
            rule_level: state.rule_level().into(),
            without_fund: all.filter(|province| state.policy.hard_stop && has_no_fund(province)).collect(),
            ..survey
        }
    }
}
