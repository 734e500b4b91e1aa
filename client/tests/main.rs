//! Tests of the SDK against servers that answer by a script.

mod patience;
mod seal;
mod submit;
mod submitter;
mod support;
mod watch;
