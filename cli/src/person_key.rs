//! The file with the pseudonymisation key.

use crate::cli_error::CliError;
use gateway::{OddNumbers, PersonKey};
use spreadsheet::read_error;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// The shortest key that is too long to be guessed, in bytes.
const MIN_SAFE_KEY_LENGTH: usize = 32;

/// The bits of a file's mode that allow other users anything.
const OTHERS_PERMISSIONS: u32 = 0o007;

/// The key from which the ids of persons follow.
#[derive(Debug, clap::Args)]
pub struct KeyArgs {
    /// The file with the pseudonymisation key, as the gateway has it; needed for identity numbers
    #[arg(long, value_name = "FILE")]
    person_key: Option<PathBuf>,
}

impl KeyArgs {
    /// Reads the key if one is given, and prints its fingerprint.
    pub fn read(&self) -> Result<Option<PersonKey>, CliError> {
        let Some(path) = &self.person_key else { return Ok(None) };
        let key = read_key(path)?;
        let text = tr!(
            "the pseudonymisation key has the fingerprint {print}, as it must have at the gateways",
            key.fingerprint()
        );
        eprintln!("{text}");
        Ok(Some(key))
    }
}

/// The flag of the commands that create ids.
#[derive(Debug, clap::Args)]
pub struct OddNumberArgs {
    /// Also take numbers that cannot be identity cards, such as those with a wrong check digit; for known exceptions
    #[arg(long)]
    allow_odd_numbers: bool,
}

impl OddNumberArgs {
    pub fn choice(&self) -> OddNumbers {
        if self.allow_odd_numbers { OddNumbers::Admit } else { OddNumbers::Refuse }
    }
}

/// Reads a key, and prints a warning if it is not safe.
pub fn read_key(path: &Path) -> Result<PersonKey, CliError> {
    let file = read(path).map_err(|cause| read_error(path, cause))?;
    for warning in &file.warnings {
        eprintln!("{warning}");
    }
    Ok(file.key)
}

/// A key as it was read.
pub struct KeyFile {
    pub key: PersonKey,
    /// The texts that say why it is not safe.
    pub warnings: Vec<String>,
}

/// Reads a key. A byte order mark and white space around it are no part of it.
pub fn read(path: &Path) -> Result<KeyFile, String> {
    let text = fs::read_to_string(path).map_err(|error| error.to_string())?;
    let text = text.trim_start_matches('\u{feff}').trim();
    if text.is_empty() {
        return Err(tr!("it is empty"));
    }
    let mut warnings = Vec::new();
    let file = path.display();
    if text.len() < MIN_SAFE_KEY_LENGTH {
        warnings.push(tr!(
            "warning: the pseudonymisation key in {file} is short enough to be guessed; see docs/persons.md",
            file
        ));
    }
    if fs::metadata(path).is_ok_and(|metadata| metadata.permissions().mode() & OTHERS_PERMISSIONS != 0) {
        warnings.push(tr!(
            "warning: the pseudonymisation key in {file} is open to other users; run chmod o= on it",
            file
        ));
    }
    Ok(KeyFile { key: PersonKey::new(text), warnings })
}

/// Writes a key of 256 random bits into a new file, which only its owner can read.
pub fn create(path: &Path) -> io::Result<PersonKey> {
    let mut bytes = [0_u8; 32];
    File::open("/dev/urandom")?.read_exact(&mut bytes)?;
    let text: String = hex::encode(bytes);
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    writeln!(file, "{text}")?;
    file.sync_all()?;
    Ok(PersonKey::new(text))
}
