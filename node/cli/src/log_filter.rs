//! Turns the setting `log.level` into the filter of a node or a gateway.

use program::CliError;
use program::log::{Targets, parse_filter};
use program::settings::invalid_value;

/// Parses `log.level`. Chatty libraries stay quiet unless it names them.
pub fn parse(level: &str) -> Result<Targets, CliError> {
    parse_filter(&node::raft::with_quiet_libraries(level))
        .map_err(|what| invalid_value("log.level", level, what).next("--log-level info"))
}
