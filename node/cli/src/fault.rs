//! Converts the faults of a node and of its files to errors for the user.

use node::host::fault::Fault;
use program::CliError;
use program::i18n::translate;

/// The error for a fault of a node or of its files.
pub fn from_fault(fault: Fault) -> CliError {
    let message = fault.without_hint();
    // A library's message may quote another fault, with its hint. That hint is more precise, so prefer it.
    let (what, hint) = match message.split_once("; next: ") {
        Some((what, hint)) => (what.into(), hint.into()),
        None => (message, fault.hint()),
    };
    CliError { exit: fault.exit_code(), what: translate(&what), why: Vec::new(), next: translate(&hint) }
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

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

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
        assert_eq!(error.next, "df -h it is empty: no leader；腾出空间，再重新运行程序");
    }
}
