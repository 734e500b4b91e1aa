//! The version of this program, the commit from which it was built, and the rules that it knows.

use std::sync::LazyLock;

/// The first digits of the commit's id, or "unknown".
pub const COMMIT: &str = env!("BUILT_FROM");

/// The answer to `--version`, after the program's name. Scripts read it, so it is always English.
pub static TEXT: LazyLock<String> = LazyLock::new(|| {
    format!("{} (commit {COMMIT}, rule level {})", env!("CARGO_PKG_VERSION"), ledger::level::LATEST)
});
