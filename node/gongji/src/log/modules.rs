//! The names of modules in `log.level`. Those of every release keep their meaning.

/// The modules that log under another path than their name in the settings.
const MOVED: [(&str, &str); 10] = [
    ("node::admin_log", "node::health::admin_log"),
    ("node::certificate", "node::trust::certificate"),
    ("node::data_dir", "node::offline::data_dir"),
    ("node::divergence", "node::tasks::divergence"),
    ("node::fatal", "platform::fatal"),
    ("node::heads", "node::tasks::heads"),
    ("node::last_backup", "node::health::last_backup"),
    ("node::platform", "platform"),
    ("node::promise_check", "node::tasks::promise_check"),
    ("node::state", "state"),
];

/// Adds the paths of the modules that a filter names. So `node=debug` includes the crates below the node.
pub fn with_moved(filter: &str) -> String {
    let mut directives: Vec<(&str, &str)> =
        filter.split(',').filter_map(|it| it.trim().split_once('=')).collect();
    // Of two levels for one path, the later one counts. That must be the one with the longer name.
    directives.sort_by_key(|(name, _)| name.len());
    let mut added = String::new();
    for (name, level) in directives {
        for (old, new) in MOVED {
            let is_covered = old.starts_with(name) && !new.starts_with(name);
            if let Some(rest) = name.strip_prefix(old).or(is_covered.then_some("")) {
                added += &format!("{new}{rest}={level},");
            }
        }
    }
    added + filter
}

#[cfg(test)]
mod tests {
    use super::*;
    use tracing::Level;
    use tracing_subscriber::filter::Targets;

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
            ("info,node::raft=debug", "state::recover", false),
        ] {
            let targets: Targets = with_moved(filter).parse().expect("a filter");
            assert_eq!(targets.would_enable(path, &Level::DEBUG), is_logged, "{filter}: {path}");
        }
    }
}
