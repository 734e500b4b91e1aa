//! Builders for all transactions, grouped by caller. Ids and codes are strings. The server checks
//! them, and names the field that is wrong.

mod agency;
mod books;
mod clearing;
mod governance;
mod institution;
mod payment;
mod person;
