//! Messages of the API as JSON. The type of a message names its shape.

use node::wire::json::{Malformed, Shape};
use prost::Name;
use serde_json::Value;

/// Writes a message with all fields.
pub fn whole<M: Name>(message: &M) -> Value {
    Shape::of(M::NAME).write(message)
}

/// Writes a message without fields that have their default.
pub fn short<M: Name>(message: &M) -> Value {
    Shape::of(M::NAME).write_short(message)
}

pub fn read<M: Name + Default>(text: &str) -> Result<M, Malformed> {
    Shape::of(M::NAME).read(text)
}
