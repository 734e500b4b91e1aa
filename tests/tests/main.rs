//! Tests of the whole system, as one program. The library beside it has what they share.

// The random histories of the ledger's tests, for `year`.
#[path = "../../node/ledger/tests/fields/mod.rs"]
mod fields;
#[path = "../../node/ledger/tests/model/mod.rs"]
#[allow(dead_code, reason = "the tests of the ledger use the rest")]
mod model;
#[path = "../../node/ledger/tests/random/mod.rs"]
#[allow(dead_code, reason = "the tests of the ledger use the rest")]
mod random;

mod answers;
mod attacks;
mod autopilot;
mod backup;
mod bad_input;
mod bad_start;
mod default_load;
mod failing_disk;
mod gateway;
mod handbook;
mod history;
mod hosts;
mod hung_readers;
mod kill_leader;
mod log_reader;
mod log_repair;
mod lost_disk;
mod manual;
mod package;
mod reads;
mod releases;
mod repair;
mod restart;
mod simulation;
mod slow_disks;
mod split_change;
mod step_down;
mod storage;
mod upgrade;
mod year;
