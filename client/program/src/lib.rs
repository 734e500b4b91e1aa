//! What every program needs to run, so that an operator learns it once for the node, the gateway, the desk
//! and the bridge.
//!
//! * [`CliError`] says what has failed, why, and what to try next. [`Exit`] is its exit code.
//! * [`settings`] reads settings files, with their durations and sizes, and explains mistakes in them.
//! * [`log`] writes the log, and [`mask`] takes ids of persons and keys out of texts.
//! * [`monitor`] has what the ports for health checks and metrics share.
//! * [`help`] parses the command line, with help and errors in the language of the user.
//! * [`i18n`] translates what people read, with [`tr!`].
//! * [`listener`] accepts connections, [`tls`] connects with programs that are not ours, and [`pages`] serves
//!   the files of the browsers.
//! * [`files`] writes files atomically.
//! * [`removed`] has the names that a release has removed, with their successors.
//! * [`spelling`] suggests the right name for a misspelt one.
//! * [`text`] decodes the files that people have saved.
//! * [`require_owner`] refuses to write into the folder of another user, and [`require_own_disk`] also into
//!   memory.
//!
//! This crate knows neither the node nor the contract, so the bridge is built without them.

mod disk;
mod error;
pub mod files;
pub mod help;
pub mod i18n;
pub mod listener;
pub mod log;
pub mod mask;
pub mod monitor;
mod owner;
pub mod pages;
pub mod removed;
pub mod settings;
pub mod spelling;
pub mod text;
pub mod tls;

pub use disk::{ALLOW_IN_MEMORY_ENV_VAR, is_in_memory, require_own_disk};
pub use error::{CliError, Exit, exit_of};
pub use owner::require_owner;
