//! Turns the setting `log.level` into the filter of a node or a gateway. The names of modules in every release keep their
//! meaning there.

use runtime::CliError;
use runtime::log::{Targets, parse_filter};
use runtime::settings::invalid_value;

/// The modules that log under another path than their name in the settings.
const MOVED: &[(&str, &str)] = &[
    ("gateway::door", "gateway::handler"),
    ("gateway::front::keeping", "gateway::front::double_spending"),
    ("gongji::cli::start::again", "gongji::cli::start::restart"),
    ("gongji::log", "program::log"),
    ("node::admin_log", "node::health::admin_log"),
    ("node::certificate", "node::trust::certificate"),
    ("node::data_dir", "node::offline::data_dir"),
    ("node::divergence", "node::tasks::divergence"),
    ("node::fatal", "platform::fatal"),
    ("node::heads", "node::tasks::heads"),
    ("node::last_backup", "node::health::last_backup"),
    ("node::platform", "platform"),
    ("node::promise_check", "node::tasks::promise_check"),
    ("node::raft::consensus::clocks", "node::raft::consensus::validation"),
    ("node::raft::consensus::usefulness", "node::raft::consensus::step_down"),
    ("node::server::stored", "node::server::recovery"),
    ("node::service::node_status", "node::service::revocations"),
    ("node::service::peer::collect", "node::service::peer::fetch_parts"),
    ("node::service::room", "node::service::disk_space"),
    ("node::state", "state"),
    ("node::state::incoming", "state::snapshot::serve"),
    ("node::state::indexes", "state::recovery::indexes"),
    ("node::state::inner", "state::checkpoint"),
    ("node::state::inner", "state::snapshot::install"),
    ("node::state::keys", "state::store::keys"),
    ("node::state::load", "state::recovery::load"),
    ("node::state::mending", "state::repair"),
    ("node::state::renewal", "state::recovery::salvage"),
    ("state::incoming", "state::snapshot::serve"),
    ("state::indexes", "state::recovery::indexes"),
    ("state::inner", "state::checkpoint"),
    ("state::inner", "state::snapshot::install"),
    ("state::keys", "state::store::keys"),
    ("state::load", "state::recovery::load"),
    ("state::mending", "state::repair"),
    ("state::renewal", "state::recovery::salvage"),
];

/// Parses `log.level`. Chatty libraries stay quiet unless it names them.
pub fn parse(level: &str) -> Result<Targets, CliError> {
    parse_filter(&node::raft::with_quiet_libraries(&with_moved(level)))
        .map_err(|what| invalid_value("log.level", level, what).next("--log-level info"))
}

/// Adds the present paths of the modules that a filter names. This way, `node=debug` includes the crates below the node.
fn with_moved(filter: &str) -> String {
    let mut directives: Vec<(&str, &str)> =
        filter.split(',').filter_map(|directive| directive.trim().split_once('=')).collect();
    // Of two levels for one path, the later one counts. That must be the one with the longer name.
    directives.sort_by_key(|(name, _)| name.len());
    let mut added = String::new();
    for (name, level) in directives {
        for (old, new) in MOVED {
            if let Some(submodule) = name.strip_prefix(old) {
                added += &format!("{new}{submodule}={level},");
            } else if old.starts_with(name) && !new.starts_with(name) {
                // The module has moved out of the one that the filter names.
                added += &format!("{new}={level},");
            }
        }
    }
    added + filter
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Level;

    #[test]
    fn a_name_of_an_earlier_release_selects_the_same_lines() {
        for (filter, path, is_logged) in [
            ("info,node=debug", "state::recover", true),
            ("info,node=debug", "node::tasks::heads", true),
            ("info,node::state=debug", "state::recover", true),
            ("info,node::state::journal=debug", "state::journal", true),
            ("info,node::state::journal=debug", "state::recover", false),
            ("node::state=warn, node=debug", "state::recover", false),
            ("node=debug,state=warn", "state::recover", false),
            ("info,node::heads=debug", "node::tasks::heads", true),
            ("node=debug,node::tasks=warn", "node::tasks::heads", false),
            ("info,node::raft::consensus::usefulness=debug", "node::raft::consensus::step_down", true),
            ("info,state::mending=debug", "state::repair", true),
            ("info,node::state::keys=debug", "state::store::keys", true),
            ("info,node::raft=debug", "state::recover", false),
        ] {
            let targets = parse(filter).expect("a filter");
            assert_eq!(targets.would_enable(path, &Level::DEBUG), is_logged, "{filter}: {path}");
        }
    }
}
