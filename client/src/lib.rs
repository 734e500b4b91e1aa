//! The package `gongji-client` under the name that it had up to 0.4.0.

pub use gongji_client::*;
