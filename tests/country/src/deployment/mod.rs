//! The real programs, and the ways to them.

pub mod certificates;
pub mod desk;
pub mod https;
pub mod ledger;
pub mod processes;
pub mod programs;
