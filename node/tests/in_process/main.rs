//! Nodes in this process over real files and real sockets, asked through the SDK.

mod again;
mod cluster;
mod console;
mod doors;
mod each;
mod family;
mod fuzz;
mod http;
mod http_fuzz;
mod nation;
mod one;
mod permissions;
mod promises;
mod proofs;
mod questions;
mod raft_suite;
mod recovery;
mod removed;
mod renewal;
mod seals;
mod second_wallet;
mod thin_line;
mod trust;
mod watch;
