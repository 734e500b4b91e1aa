//! The gRPC metadata of a call: the names of staff, and the fingerprint of the person key.

use std::collections::BTreeMap;
use tonic::Request;
use tonic::metadata::{AsciiMetadataValue, MetadataValue};

/// The values by their keys, such as [`proto::APPROVER`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Metadata(BTreeMap<&'static str, AsciiMetadataValue>);

impl Metadata {
    /// Returns a copy with one more value. A value that is invalid in a header becomes `?`, which the node
    /// refuses.
    pub(crate) fn with(&self, key: &'static str, value: &str) -> Metadata {
        let mut values = self.0.clone();
        values.insert(key, value.parse().unwrap_or(MetadataValue::from_static("?")));
        Metadata(values)
    }

    pub(crate) fn add_to<T>(&self, mut request: Request<T>) -> Request<T> {
        for (key, value) in &self.0 {
            request.metadata_mut().insert(*key, value.clone());
        }
        request
    }
}
