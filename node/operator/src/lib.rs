//! What the commands of `gongji` and the backup service share: connections to nodes, output, and errors for people.

#[macro_use]
extern crate i18n;

pub mod audit;
pub mod connect;
pub mod fault;
pub mod json;
pub mod show;
pub mod temp_dir;
