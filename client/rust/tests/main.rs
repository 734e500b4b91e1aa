//! Tests of the SDK against servers that answer by a script.

mod failover;
mod seal;
mod submit;
mod submitter;
mod succession;
mod support;
mod watch;
