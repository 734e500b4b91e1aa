//! The file with the pseudonymisation key.

use crate::cli_error::CliError;
use crate::show;
use client::{Client, Keeper};
use gateway::{OddNumbers, PersonKey};
use spreadsheet::read_error;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// The shortest key that is too long to be guessed, in bytes.
const MIN_SAFE_KEY_LENGTH: usize = 32;

/// The file mode bits that give other users any access.
const OTHERS_PERMISSIONS: u32 = 0o007;

/// The key from which the ids of persons follow.
#[derive(Debug, clap::Args)]
pub struct KeyArgs {
    /// The file with the pseudonymisation key, as the gateway has it; needed for identity numbers
    #[arg(long, value_name = "FILE")]
    person_key: Option<PathBuf>,
}

impl KeyArgs {
    pub fn path(&self) -> Option<&Path> {
        self.person_key.as_deref()
    }

    /// Reads the key if one is given.
    pub fn read(&self) -> Result<Option<PersonKey>, CliError> {
        self.person_key.as_deref().map(read_key).transpose()
    }
}

/// The flag of the commands that create ids.
#[derive(Debug, clap::Args)]
pub struct InvalidNumberArgs {
    /// Also take numbers that cannot be identity cards, such as those with a wrong check digit; for known
    /// exceptions
    #[arg(long)]
    allow_odd_numbers: bool,
}

impl InvalidNumberArgs {
    pub fn choice(&self) -> OddNumbers {
        if self.allow_odd_numbers { OddNumbers::Admit } else { OddNumbers::Refuse }
    }
}

/// Fails unless the ledger has this key.
pub async fn check(key: &PersonKey, client: &Client) -> Result<(), CliError> {
    desk::key_check::fault_of(key, client).await?.map_or(Ok(()), |fault| Err(fault.into()))
}

/// Reads a key that is already in use. A short key only causes a warning, because this user cannot change it.
pub fn read_key(path: &Path) -> Result<PersonKey, CliError> {
    let file = read_private(path)?;
    if file.is_short {
        show::warning(tr!(
            "{}; the national agency should change it: docs/province/persons.md",
            short_key_message(path)
        ));
    }
    Ok(file.key)
}

/// Reads the key whose fingerprint will be the ledger's first. A short key is refused, unless the ledger
/// already has persons.
pub async fn read_first_key(path: &Path, client: &Client) -> Result<PersonKey, CliError> {
    if read_private(path)?.is_short && has_persons(client).await? {
        read_key(path)
    } else {
        read_new_key(path)
    }
}

async fn has_persons(client: &Client) -> Result<bool, CliError> {
    for province in proto::provinces::PROVINCES {
        if client.account_totals(Keeper::Province(province.code.to_string())).await?.value.insured > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Reads a key that is not yet in use, and refuses it if it is short enough to be guessed.
pub fn read_new_key(path: &Path) -> Result<PersonKey, CliError> {
    let file = read_private(path)?;
    if file.is_short {
        return Err(CliError::usage(short_key_message(path)).next("gongji person new-key --out FILE"));
    }
    Ok(file.key)
}

fn short_key_message(path: &Path) -> String {
    tr!("the pseudonymisation key in {} is short enough to be guessed", path.display())
}

fn read_private(path: &Path) -> Result<KeyFile, CliError> {
    let file = read(path).map_err(|cause| read_error(path, cause))?;
    if file.is_open {
        let message = tr!("the pseudonymisation key in {} is open to other users", path.display());
        return Err(CliError::usage(message).next(format!("chmod o= {}", path.display())));
    }
    Ok(file)
}

/// A key as it was read.
pub struct KeyFile {
    pub key: PersonKey,
    /// True if other users have any access to the file.
    pub is_open: bool,
    /// True if the key could be guessed.
    pub is_short: bool,
}

/// Reads a key without rejecting a weak or exposed one. A byte order mark and surrounding white space are
/// ignored.
pub fn read(path: &Path) -> Result<KeyFile, String> {
    let text = program::text::read_unicode(path).map_err(|error| error.to_string())?;
    let text = text.trim();
    if text.is_empty() {
        return Err(tr!("it is empty"));
    }
    let mode = fs::metadata(path).map_err(|error| error.to_string())?.permissions().mode();
    Ok(KeyFile {
        key: PersonKey::new(text),
        is_open: mode & OTHERS_PERMISSIONS != 0,
        is_short: text.len() < MIN_SAFE_KEY_LENGTH,
    })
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
