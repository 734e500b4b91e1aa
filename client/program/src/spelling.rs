//! Suggests the right name for a misspelt one.

/// Finds the name that was probably meant by `given`, for "did you mean".
pub fn nearest<'a>(given: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    // No name is similar to a longer text, and comparing megabytes would block a thread of the node for
    // seconds.
    const MAX_MISSPELT_NAME_BYTES: usize = 256;
    // The Jaro-Winkler similarity above which a name is suggested.
    const MIN_SIMILARITY: f64 = 0.8;
    // A match of the last part of a name loses against an equal match of a whole name.
    const LAST_SEGMENT_MATCH_WEIGHT: f64 = 0.99;

    if given.len() > MAX_MISSPELT_NAME_BYTES {
        return None;
    }
    let last = |name: &str| name.rsplit('.').next().unwrap_or_default().to_owned();
    names
        .into_iter()
        .map(|name| {
            // "hearbeat" without its section prefix should still find "raft.heartbeat".
            let of_full_name = strsim::jaro_winkler(given, name);
            let of_last_part = if given.contains('.') {
                0.0
            } else {
                strsim::jaro_winkler(given, &last(name)) * LAST_SEGMENT_MATCH_WEIGHT
            };
            (of_full_name.max(of_last_part), name)
        })
        .filter(|(similarity, _)| *similarity > MIN_SIMILARITY)
        .max_by(|(left, _), (right, _)| left.total_cmp(right))
        .map(|(_, name)| name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_name_is_found_across_tables() {
        let names = ["raft.heartbeat", "raft.election", "listen.api", "data_dir"];
        assert_eq!(nearest("raft.hearbeat", names), Some("raft.heartbeat"));
        assert_eq!(nearest("hearbeat", names), Some("raft.heartbeat"));
        assert_eq!(nearest("datadir", names), Some("data_dir"));
        assert_eq!(nearest("zzz", names), None);
    }

    #[test]
    fn a_long_text_is_compared_with_no_name() {
        let mut compared = 0;
        let names = ["settle", "refund"].into_iter().inspect(|_| compared += 1);
        assert_eq!(nearest(&"settle".repeat(1_000), names), None);
        assert_eq!(compared, 0);
    }
}
