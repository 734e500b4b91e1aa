//! Tests of the whole system, as one program. The library beside it has what they share.

// The random histories of the ledger's tests, for `year`.
#[path = "../../node/ledger/tests/chance/mod.rs"]
#[allow(dead_code, reason = "the tests of the ledger use the rest")]
mod chance;
#[path = "../../node/ledger/tests/fields/mod.rs"]
mod fields;
#[path = "../../node/ledger/tests/model/mod.rs"]
#[allow(dead_code, reason = "the tests of the ledger use the rest")]
mod model;

mod answers;
mod attacks;
mod backup;
mod bad_input;
mod bad_start;
mod forgetful;
mod gateway;
mod handbook;
mod hosts;
mod kill_leader;
mod log_reader;
mod manual;
mod mending;
mod reads;
mod releases;
mod restart;
mod simulation;
mod slow_disks;
mod storage;
mod upgrade;
mod useless_leader;
mod year;
