//! Calls to running nodes, and the rendering of their responses, for the commands, the demo and the
//! benchmark.
//!
//! [`crate::connect`] finds a node that answers. Each file here has one kind of response.

pub mod effective;
pub mod events;
pub mod scope;
pub mod statement;
pub mod status;
pub mod witnesses;
