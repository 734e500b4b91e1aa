//! Runs the program's commands against nodes in this process.

mod accounts;
mod audit;
mod audit_log;
mod autopilot;
mod backup;
mod backup_service;
mod bench;
mod catch_up;
mod cert;
mod chinese;
mod clocks;
mod console;
mod debug;
mod desk;
mod export;
#[path = "../../../tests/in_process/family.rs"]
#[allow(dead_code, reason = "the tests of the node use the rest")]
mod family;
mod feed;
mod finance;
mod founding;
mod gateway;
mod load;
mod loader;
mod members;
mod old_cluster;
mod overview;
mod owners;
mod person;
mod program;
mod rankings;
mod reenter;
mod rejoin;
mod removed;
mod restore;
mod send;
#[path = "../../../tests/in_process/single_node.rs"]
mod single_node;
mod statement;
mod status;
mod submit;
mod systemd;
