//! Tests of the SDK against servers that answer by a script.

mod failover;
mod sender_signature;
mod submit;
mod submitter;
mod succession;
mod support;
mod watch;
