//! The pseudonymisation keys of the check, and the ids and fingerprints that a platform may compute from
//! them.

use super::cases::{Case, IDENTITY_CARD};
use crate::cli_error::{CliError, from_fault};
use crate::person_key;
use gateway::PersonKey;
use node::host::fault::Fault;
use std::path::Path;
use std::{fs, io};

/// The files with the ledger's key and with another one, in the check's folder.
pub const KEY_FILE: &str = "person.key";
const OTHER_KEY_FILE: &str = "other.key";

/// How a platform has read a key file or computed an id: correctly, or with a typical mistake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyInterpretation {
    Right,
    FromHex,
    WithLineEnd,
    /// The type of the document lacks its leading zero.
    ShortType,
}

/// What an id or a fingerprint was computed from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Source {
    pub is_other_key: bool,
    pub reading: KeyInterpretation,
}

pub struct Keys {
    pub ledger: PersonKey,
    fingerprints: Vec<(String, Source)>,
    ids: Vec<(String, Case, Source)>,
}

impl Keys {
    /// Reads the keys of an earlier check, or makes new ones.
    pub fn open(folder: &Path) -> Result<Keys, CliError> {
        let text = |name| {
            let path = folder.join(name);
            read_or_create(&path).map_err(|error| from_fault(Fault::io("write file", &path, error)))
        };
        Ok(Keys::new(&text(KEY_FILE)?, &text(OTHER_KEY_FILE)?))
    }

    /// Derives ids and fingerprints from the two key files' texts.
    pub fn new(own: &str, other: &str) -> Keys {
        let mut keys = Keys { ledger: PersonKey::new(own.trim()), fingerprints: Vec::new(), ids: Vec::new() };
        let numbers: Vec<(Case, String)> = Case::ALL.iter().map(|case| (*case, case.certno())).collect();
        for (text, is_other_key) in [(own, false), (other, true)] {
            for (reading, key, kind) in [
                (KeyInterpretation::Right, text.trim().into(), IDENTITY_CARD),
                (KeyInterpretation::FromHex, hex::decode(text.trim()).unwrap_or_default(), IDENTITY_CARD),
                (KeyInterpretation::WithLineEnd, text.into(), IDENTITY_CARD),
                (KeyInterpretation::ShortType, text.trim().into(), "1"),
            ] {
                let key = PersonKey::new(key);
                let source = Source { is_other_key, reading };
                keys.fingerprints.push((key.fingerprint(), source));
                keys.ids
                    .extend(numbers.iter().map(|(case, number)| (key.person(kind, number), *case, source)));
            }
        }
        keys
    }

    /// The patient's id in the ledger.
    pub fn patient(&self, case: Case) -> String {
        self.ledger.person(IDENTITY_CARD, &case.certno())
    }

    /// The id of the patient's donor.
    pub fn donor(&self, case: Case) -> String {
        self.ledger.person(IDENTITY_CARD, case.name())
    }

    /// The patient whom a request names, even if it is malformed. JSON and protobuf both have the id as text.
    pub fn patient_in(&self, body: &[u8]) -> Option<(Case, Source)> {
        let text = String::from_utf8_lossy(body).to_ascii_lowercase();
        self.ids.iter().find(|(id, ..)| text.contains(id)).map(|(_, case, source)| (*case, *source))
    }

    pub fn derivation_of(&self, fingerprint: &str) -> Option<Source> {
        let found = self.fingerprints.iter().find(|(known, _)| known.eq_ignore_ascii_case(fingerprint));
        found.map(|(_, source)| *source)
    }
}

/// Returns the text of a key file. One that `person new-key` cannot have made is replaced.
fn read_or_create(path: &Path) -> io::Result<String> {
    match fs::read_to_string(path) {
        Ok(text) if text.ends_with('\n') && hex::decode(text.trim()).is_ok() => return Ok(text),
        Ok(_) => fs::remove_file(path)?,
        Err(_) => {}
    }
    person_key::create(path)?;
    fs::read_to_string(path)
}
