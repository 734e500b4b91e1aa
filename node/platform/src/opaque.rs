//! A shared value whose type the compiler does not look into.

use std::borrow::Borrow;
use std::ops::Deref;
use std::sync::Arc;

/// Like `Arc<T>`, but `Send` and `Sync` are proved once, when it is made.
///
/// The compiler proves them anew for each `async fn` that holds a value, field by field. With the types of the ledger and
/// of openraft within reach of every service, that is half the time for checking the node.
pub struct Opaque<T>(Arc<dyn Borrow<T> + Send + Sync>);

impl<T: Send + Sync + 'static> Opaque<T> {
    /// Wraps a value.
    pub fn new(value: T) -> Opaque<T> {
        Opaque(Arc::new(value))
    }
}

impl<T> Clone for Opaque<T> {
    fn clone(&self) -> Opaque<T> {
        Opaque(self.0.clone())
    }
}

impl<T> Deref for Opaque<T> {
    type Target = T;

    fn deref(&self) -> &T {
        (*self.0).borrow()
    }
}
