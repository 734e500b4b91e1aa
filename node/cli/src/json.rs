//! Converts API messages to and from JSON.

use node::wire::json::{JsonCodec, Malformed};
use prost::Name;
use serde_json::Value;

/// Writes a message with all fields.
pub fn to_json_with_defaults<M: Name>(message: &M) -> Value {
    JsonCodec::of(M::NAME).write(message)
}

/// Writes a message without fields that have their default.
pub fn to_json_without_defaults<M: Name>(message: &M) -> Value {
    JsonCodec::of(M::NAME).write_compact(message)
}

pub fn read<M: Name + Default>(text: &str) -> Result<M, Malformed> {
    JsonCodec::of(M::NAME).read(text)
}
