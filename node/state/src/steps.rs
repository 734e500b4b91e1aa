//! A hook that observes each step of writing to disk.

use std::fmt;
use std::sync::Arc;

/// A hook that is called with the name of each step of writing. It shows progress, and lets tests inject
/// crashes.
#[derive(Clone, Default)]
pub struct Steps(Option<Arc<dyn Fn(&'static str) + Send + Sync>>);

impl Steps {
    /// Creates a hook that calls this function.
    pub fn new(callback: impl Fn(&'static str) + Send + Sync + 'static) -> Steps {
        Steps(Some(Arc::new(callback)))
    }

    /// Returns a hook that first calls another function.
    pub(crate) fn after(self, first: impl Fn(&'static str) + Send + Sync + 'static) -> Steps {
        Steps::new(move |step| {
            first(step);
            self.at(step);
        })
    }

    /// Reports that the writer has reached a step.
    pub(crate) fn at(&self, step: &'static str) {
        if let Some(callback) = &self.0 {
            callback(step);
        }
    }
}

impl fmt::Debug for Steps {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.0.is_some() { "Steps(watched)" } else { "Steps" })
    }
}
