//! The package `gongji-proto` under the name that it had up to 0.4.0.

pub use gongji_proto::*;
