//! The flags, values, settings, paths and fields that a release has removed, so that errors can tell the user
//! of an older script what to use instead.

use crate::tr;

/// Each removed name, with what takes its place.
const REMOVED_NAMES: [(&str, Option<&str>); 11] = [
    ("--bridge-freezes", None),
    ("--forecast", Some("--dry-run")),
    // The policy of `gongji scheme policy`.
    ("2026", Some("2026-01")),
    ("max_request_mib", Some("max_request_size = \"64MiB\"")),
    ("monitor_listen", Some("monitor.listen")),
    ("timeout_seconds", Some("timeout = \"10s\"")),
    ("lag_seconds", Some("max_lag = \"30s\"")),
    // `/healthz` behaved like `/livez` on a gateway, and like `/readyz` on a bridge.
    ("/healthz", Some("/livez (gateway), /readyz (bridge)")),
    // The fields of `gongji risks -o json`.
    (".risks", Some("aid")),
    (".clusters", Some("aid")),
    (".total", Some("aid")),
];

/// The migration advice for a removed name. None if the name was not removed.
pub fn step(name: &str) -> Option<String> {
    let (_, successor) = REMOVED_NAMES.iter().find(|(removed, _)| *removed == name)?;
    Some(match successor {
        Some(successor) => tr!("{name} was removed: use {successor}", name, successor),
        None => tr!("{name} was removed: leave it out", name),
    })
}
