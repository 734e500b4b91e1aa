//! Tests of the API, and the generator of the code that follows from it.

mod fuzz;
mod generated;
mod stable;
mod status;
