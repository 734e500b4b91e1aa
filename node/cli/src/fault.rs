//! Converts the faults of a node and of its files to errors for the user.

use node::host::cause::Cause;
use node::host::fault::Fault;
use program::CliError;
use program::i18n::relayed::NODE_FAULT_TEXTS;
use program::i18n::{chinese, is_chinese};
use std::path::Path;

/// Separates the message of a fault from its hint.
const HINT_SEPARATOR: &str = "; next: ";

/// The next step for a cause, in the language of the user.
pub fn next_step(cause: Cause, place: &Path) -> String {
    Cause { hint: chinese(cause.hint).unwrap_or(cause.hint), ..cause }.hint_for(place)
}

/// The error for a fault of a node or of its files.
pub fn from_fault(fault: Fault) -> CliError {
    let english = fault.without_hint();
    let hint = fault.hint();
    // The message may quote another fault, with its hint. That inner hint is more precise, so prefer it.
    let (english, hint) = english.split_once(HINT_SEPARATOR).unwrap_or((&english, &hint));
    let what = translate_fault(&fault).unwrap_or_else(|| english.to_owned());
    CliError { exit: fault.exit_code(), what, why: Vec::new(), next: NODE_FAULT_TEXTS.translate(hint) }
}

/// Wraps a [`CliError`] for node functions whose error type must implement `From<Fault>`.
pub struct OfflineError(CliError);

impl From<Fault> for OfflineError {
    fn from(fault: Fault) -> OfflineError {
        OfflineError(from_fault(fault))
    }
}

impl From<CliError> for OfflineError {
    fn from(error: CliError) -> OfflineError {
        OfflineError(error)
    }
}

impl From<OfflineError> for CliError {
    fn from(OfflineError(error): OfflineError) -> CliError {
        error
    }
}

/// A fault in Chinese, without its next step. Returns none if a part of it would stay in English.
fn translate_fault(fault: &Fault) -> Option<String> {
    if !is_chinese() {
        return None;
    }
    Some(match fault {
        Fault::Io { step, path, source } => {
            tr!(
                "{step} failed at {}: {source}",
                NODE_FAULT_TEXTS.within(step)?,
                path.display(),
                NODE_FAULT_TEXTS.within(&source.to_string())?
            )
        }
        Fault::Corrupt { place, what, .. } => {
            tr!("damaged data in {place}: {what}", place, NODE_FAULT_TEXTS.within(what)?)
        }
        Fault::WrongDirectory { path, what, .. } => {
            tr!(
                "{} is not this node's data directory: {what}",
                path.display(),
                NODE_FAULT_TEXTS.within(what)?
            )
        }
        Fault::InUse { path } => tr!("{} is in use by another process", path.display()),
        Fault::Diverged { index, ours, theirs } => {
            tr!(
                "state differs at index {index}: ours {}, theirs {}",
                index,
                hex::encode(&ours[..8]),
                hex::encode(&theirs[..8])
            )
        }
        Fault::Overruled { index } => tr!(
            "log entry {index} was committed and applied here, and the cluster now has another one in its place: \
             acknowledged payments may be missing from the other nodes",
            index
        ),
        Fault::Panicked { index, panic } => {
            tr!("log entry {index} has met a bug in this version ({panic})", index, panic)
        }
        Fault::Listen { whom, address, source } => {
            tr!(
                "listen for {whom} at {address} failed: {source}",
                whom,
                address,
                NODE_FAULT_TEXTS.within(&source.to_string())?
            )
        }
        // The reason may be another fault.
        Fault::Stopped { reason } => {
            tr!("the node stopped: {reason}", NODE_FAULT_TEXTS.within(reason.split(HINT_SEPARATOR).next()?)?)
        }
        Fault::Config { what, .. } => NODE_FAULT_TEXTS.within(what)?,
        Fault::Outdated { .. } => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_is_reported_with_its_next_command_and_exit_code() {
        let error = from_fault(Fault::InUse { path: "/d".into() });
        assert_eq!(error.what, "/d is in use by another process");
        assert!(error.next.starts_with("fuser") && error.exit == 9, "{error:?}");
    }

    #[test]
    fn a_fault_is_translated_with_its_values_as_they_are() {
        let folder = Path::new("it is empty: no leader");
        let full = Fault::io("write file", folder, std::io::Error::from_raw_os_error(28));
        let error = program::i18n::in_chinese(|| from_fault(full));
        assert_eq!(error.what, "写入文件 失败（it is empty: no leader）：设备上没有空间");
    }
}
