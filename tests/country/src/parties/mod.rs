//! Those who use the ledger. Each keeps books of its own, and knows only what it was told.

pub mod bill;
pub mod book;
pub mod clerks;
pub mod hospital;
pub mod people;
pub mod platform;
pub mod province;
pub mod register;
pub mod rows;
