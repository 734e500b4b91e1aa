//! The latencies of calls and of commits, for consoles and monitoring.

use host::clock::duration_histogram;
use parking_lot::Mutex;
use prometheus_client::encoding::{EncodeLabelSet, EncodeLabelValue, LabelValueEncoder};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use std::collections::VecDeque;
use std::fmt::{self, Write};
use std::time::Duration;
use tokio::time::Instant;
use tonic::Code;

/// The durations of calls, by method and status code. Clones share them.
#[derive(Clone, Debug)]
pub(crate) struct CallTimes(Family<CallLabels, Histogram>);

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub(crate) struct CallLabels {
    method: String,
    code: CodeLabel,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct CodeLabel(Code);

impl EncodeLabelValue for CodeLabel {
    fn encode(&self, encoder: &mut LabelValueEncoder<'_>) -> fmt::Result {
        write!(encoder, "{:?}", self.0)
    }
}

impl Default for CallTimes {
    fn default() -> CallTimes {
        CallTimes(Family::new_with_constructor(duration_histogram))
    }
}

impl CallTimes {
    /// Records a call. Unknown methods are left out, because callers could create unlimited labels.
    pub(crate) fn add(&self, method: &str, code: Code, latency: Duration) {
        if code != Code::Unimplemented {
            let labels = CallLabels { method: method.to_owned(), code: CodeLabel(code) };
            self.0.get_or_create(&labels).observe(latency.as_secs_f64());
        }
    }

    /// The durations of all calls since the start.
    pub(crate) fn family(&self) -> Family<CallLabels, Histogram> {
        self.0.clone()
    }
}

/// The age after which an entry does not count in the median.
const MAX_SAMPLE_AGE: Duration = Duration::from_secs(60);
/// The maximum number of entries that count in the median. Under load, these are the last seconds.
const MAX_SAMPLES: usize = 1_000;

#[derive(Debug)]
struct CommitSample {
    proposed_at: Instant,
    latency: Duration,
}

/// The times that log entries take to be committed and applied, on the node that proposes them.
#[derive(Debug)]
pub(crate) struct CommitTimes {
    /// The samples of the last entries.
    recent: Mutex<VecDeque<CommitSample>>,
    /// All times, for monitoring.
    histogram: Histogram,
}

impl Default for CommitTimes {
    fn default() -> CommitTimes {
        CommitTimes { recent: Mutex::default(), histogram: duration_histogram() }
    }
}

impl CommitTimes {
    /// Adds an entry that was proposed at this moment and is applied now.
    pub(crate) fn add(&self, proposed_at: Instant) {
        let latency = proposed_at.elapsed();
        self.histogram.observe(latency.as_secs_f64());
        let mut times = self.recent.lock();
        if times.len() == MAX_SAMPLES {
            times.pop_front();
        }
        times.push_back(CommitSample { proposed_at, latency });
    }

    /// The median of the last minute. None if nothing was committed.
    pub(crate) fn median(&self) -> Option<Duration> {
        let times = self.recent.lock();
        let recent = times.iter().filter(|sample| sample.proposed_at.elapsed() < MAX_SAMPLE_AGE);
        let mut latencies: Vec<Duration> = recent.map(|sample| sample.latency).collect();
        drop(times);
        if latencies.is_empty() {
            return None;
        }
        let middle = latencies.len() / 2;
        let (_, median, _) = latencies.select_nth_unstable(middle);
        Some(*median)
    }

    /// The times of all entries since the start.
    pub(crate) fn histogram(&self) -> Histogram {
        self.histogram.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_median_is_that_of_the_last_minute() {
        let times = CommitTimes::default();
        assert_eq!(times.median(), None);
        for ms in [500, 500, 500, 1, 2, 3] {
            let proposed = Instant::now();
            tokio::time::advance(Duration::from_millis(ms)).await;
            times.add(proposed);
            if ms == 500 {
                tokio::time::advance(MAX_SAMPLE_AGE).await;
            }
        }
        assert_eq!(times.median(), Some(Duration::from_millis(2)));
    }
}
