//! Tests of the whole system.
//!
//! With real processes under a workload:
//! * [`harness`] has the seeds, timeouts and waiting of every test.
//! * [`testbed`] has clusters, fixtures, histories and their checkers, as in `gongji demo`.
//! * [`program`] is the binary under test. [`cluster`] also copies and replaces nodes, and [`autopilot`] lets
//!   it do so itself.
//! * [`recorder`] and [`traffic`] make a random workload with the answers that are expected.
//! * [`replay`] and [`read_values`] compare the nodes with the oracle, a reference ledger in memory.
//! * [`bills`] checks that each bill has the aid of its highest revision.
//! * [`scenario`] joins a cluster, its workload and all checkers.
//! * [`corruption`], [`bad_sector`] and [`log_damage`] damage files, and [`attack`] is a hostile client.
//! * [`chaos`] injects every fault into real processes. [`power`] cuts the power of a real node.
//!
//! Without processes:
//! * [`sim`] is the deterministic simulation of whole clusters.
//! * [`storage`] checks the log and the state after crashes and flipped bits.

pub mod attack;
pub mod autopilot;
pub mod bad_sector;
pub mod bills;
pub mod chaos;
pub mod cluster;
pub mod corruption;
pub mod failing_disk;
pub mod harness;
pub mod log_damage;
pub mod power;
pub mod program;
pub mod read_values;
pub mod recorder;
pub mod replay;
pub mod scenario;
pub mod sim;
pub mod storage;
pub mod traffic;
