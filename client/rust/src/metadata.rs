//! The metadata in which a call names members of staff.

use std::collections::BTreeMap;
use tonic::Request;
use tonic::metadata::{AsciiMetadataValue, MetadataValue};

/// The values by their keys, such as [`proto::APPROVER`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StaffMetadata(BTreeMap<&'static str, AsciiMetadataValue>);

impl StaffMetadata {
    /// The same with one more value. One that no header can carry becomes one that the node refuses.
    pub(crate) fn with(&self, key: &'static str, value: &str) -> StaffMetadata {
        let mut values = self.0.clone();
        values.insert(key, value.parse().unwrap_or(MetadataValue::from_static("?")));
        StaffMetadata(values)
    }

    pub(crate) fn add_to<T>(&self, mut request: Request<T>) -> Request<T> {
        for (key, value) in &self.0 {
            request.metadata_mut().insert(*key, value.clone());
        }
        request
    }
}
