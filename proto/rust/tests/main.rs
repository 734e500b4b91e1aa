//! Tests of the API.

mod fuzz;
mod stable;
mod status;
