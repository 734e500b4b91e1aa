//! Keeps the log of the process free of routine messages of openraft and raft-log.

/// A library, and the directives that keep its routine messages out of the log.
struct QuietLibrary {
    name: &'static str,
    directives: &'static str,
}

/// Stricter log levels for libraries that the filter does not name. Otherwise, openraft logs every
/// pre-vote that a read asks for, every heartbeat to a node that is down, and every repeated failure.
const QUIET_LIBRARIES: [QuietLibrary; 3] = [
    QuietLibrary {
        name: "openraft",
        directives: "openraft=warn,openraft::core::heartbeat=error,openraft::engine::handler::replication_handler=error",
    },
    QuietLibrary { name: "raft_log", directives: "raft_log=warn" },
    QuietLibrary { name: "chunked_wal", directives: "chunked_wal=warn" },
];

/// Adds stricter levels to a log filter (`tracing_subscriber::filter::Targets`), for libraries that it
/// does not name.
pub fn with_quiet_libraries(filter: &str) -> String {
    let mut directives: Vec<&str> =
        filter.split(',').map(str::trim).filter(|directive| !directive.is_empty()).collect();
    let verbose_levels = ["info", "debug", "trace"];
    if directives.iter().any(|directive| verbose_levels.contains(&directive.to_ascii_lowercase().as_str())) {
        let is_named = |library: &str| directives.iter().any(|directive| directive.starts_with(library));
        let unnamed = QUIET_LIBRARIES.iter().filter(|library| !is_named(library.name));
        let quiet: Vec<&str> = unnamed.map(|library| library.directives).collect();
        directives.splice(0..0, quiet);
    }
    directives.join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn libraries_are_quiet_unless_they_are_named() {
        let quiet = "openraft=warn,openraft::core::heartbeat=error,openraft::engine::handler::replication_handler=error,\
                     raft_log=warn,chunked_wal=warn";
        assert_eq!(with_quiet_libraries("info"), format!("{quiet},info"));
        let verbose = with_quiet_libraries(" DEBUG , node::raft=trace");
        assert_eq!(verbose, format!("{quiet},DEBUG,node::raft=trace"));
        let named = with_quiet_libraries("info,openraft::core=debug");
        assert_eq!(named, "raft_log=warn,chunked_wal=warn,info,openraft::core=debug");
        // A strict filter stays as it is.
        for strict in ["error", "warn", "off", "", "node=debug"] {
            assert_eq!(with_quiet_libraries(strict), strict);
        }
        assert!(with_quiet_libraries("info").parse::<tracing_subscriber::filter::Targets>().is_ok());
    }
}
