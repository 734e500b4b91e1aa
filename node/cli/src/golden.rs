//! Compares output with the expected files beside the code, and fuzzes readers. `UPDATE_GOLDENFILES=1`
//! updates those files.

use std::path::Path;

/// Compares a text with a file under `node/cli/src`.
///
/// # Panics
/// The texts differ.
pub fn assert_golden(path: &str, actual: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("src").join(path);
    spreadsheet::testing::assert_golden(&file, actual);
}

/// Fuzzes one of this program's parsers. `test` names the calling test, and `samples` are valid inputs.
pub fn fuzz_reader(
    name: &'static str,
    test: &'static str,
    samples: &[&str],
    words: &'static [&[u8]],
    inputs: u64,
    per_byte: u64,
    read: impl Fn(&[u8]) -> Result<(), String>,
) {
    let samples = samples.iter().map(|sample| sample.as_bytes().to_vec()).collect();
    let format = fuzz::Format {
        name,
        test,
        samples,
        dictionary: words,
        fix_checksums: None,
        inputs,
        memory_per_byte: per_byte,
    };
    fuzz::run(&format, |bytes| match read(bytes) {
        Ok(()) => fuzz::Decoded::Canonical(bytes.to_vec()),
        Err(error) => fuzz::Decoded::Refused(error),
    });
}

/// Writes `bytes` to a temporary file, and calls `read` on it. An error is reduced to its causes.
pub fn with_file<T>(
    bytes: &[u8],
    read: impl FnOnce(&Path) -> Result<T, program::CliError>,
) -> Result<T, String> {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(file.path(), bytes).expect("written");
    read(file.path()).map_err(|error| error.why.concat())
}
