//! Persons: the ledger knows them by opaque ids, which follow from their identity documents.

use crate::fields::Fields;
use crate::signature::hmac_sm3;
use parking_lot::RwLock;
use std::collections::HashMap;
use std::fmt;
use std::sync::atomic::{AtomicU32, Ordering};
use uuid::Builder;

/// The capacity of the cache of `psn_no`. A full cache is cleared.
const MAX_KNOWN_PERSONS: usize = 2_000_000;

/// The national key from which the ids of persons follow. Everybody who has it can test guesses of
/// identity numbers, so it is as secret as these numbers.
#[derive(Clone)]
pub struct PersonKey(Vec<u8>);

impl PersonKey {
    /// A key, which has any length.
    pub fn new(key: impl Into<Vec<u8>>) -> PersonKey {
        PersonKey(key.into())
    }

    /// A short text that is the same for the same key, and tells nothing else of it. With it, two offices can
    /// compare their keys.
    pub fn fingerprint(&self) -> String {
        hex::encode(&hmac_sm3(&self.0, &[b"fingerprint"])[..4])
    }

    /// The id of a person in the ledger: HMAC-SM3 over the type of the identity document, a zero byte and the
    /// number, as a UUID of version 8. The number counts without white space, in ASCII and in capitals.
    /// `docs/persons.md` has the definition.
    pub fn person(&self, kind: &str, number: &str) -> String {
        let number: String = number.chars().filter(|letter| !letter.is_whitespace()).map(normalize).collect();
        let hash = hmac_sm3(&self.0, &[kind.as_bytes(), b"\0", number.as_bytes()]);
        let bytes = *hash.first_chunk().expect("the hash has at least the 16 bytes of a UUID");
        Builder::from_custom_bytes(bytes).into_uuid().to_string()
    }
}

/// Normalizes a character of an identity number. Chinese keyboards type ASCII in full width.
fn normalize(letter: char) -> char {
    let narrow = match letter {
        '！'..='～' => char::from_u32(u32::from(letter) - 0xfee0).unwrap_or(letter),
        _ => letter,
    };
    narrow.to_ascii_uppercase()
}

impl fmt::Debug for PersonKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PersonKey")
    }
}

/// The number of unknown patients in a row after which the key is probably another one than that of the
/// agencies. Most patients take no part in mutual aid.
const UNKNOWN_PATIENTS_BEFORE_WARNING: u32 = 500;

/// A cache from `psn_no` to the person's id. It may be lost: the platform's answers to 1101 fill it again.
#[derive(Debug)]
pub struct Persons {
    /// The key from which the ids follow.
    pub key: PersonKey,
    known: RwLock<HashMap<String, String>>,
    /// The number of patients in a row whom the ledger did not know.
    unknown_in_a_row: AtomicU32,
}

impl Persons {
    /// An empty cache.
    pub fn new(key: PersonKey) -> Persons {
        Persons { key, known: RwLock::default(), unknown_in_a_row: AtomicU32::new(0) }
    }

    /// Remembers the person of an answer that has `psn_no` and the identity document. Returns the id.
    pub fn learn(&self, fields: &Fields) -> Option<String> {
        let kind = fields.text("psn_cert_type")?;
        let number = fields.text("certno")?;
        let person = self.key.person(&kind, &number);
        if let Some(psn_no) = fields.text("psn_no") {
            let mut known = self.known.write();
            if known.len() >= MAX_KNOWN_PERSONS {
                known.clear();
            }
            known.insert(psn_no, person.clone());
        }
        Some(person)
    }

    /// Records if the ledger knew a patient. Warns if it seems to know nobody.
    pub fn record_lookup(&self, is_unknown: bool) {
        if !is_unknown {
            self.unknown_in_a_row.store(0, Ordering::Relaxed);
        } else if (self.unknown_in_a_row.fetch_add(1, Ordering::Relaxed) + 1)
            .is_multiple_of(UNKNOWN_PATIENTS_BEFORE_WARNING)
        {
            let key = self.key.fingerprint();
            tracing::warn!(%key, "the ledger did not know the last {UNKNOWN_PATIENTS_BEFORE_WARNING} patients; compare the key of person_key_file with that of the agencies");
        }
    }

    /// The person with this `psn_no`, if an answer has named it.
    pub fn find(&self, psn_no: &str) -> Option<String> {
        self.known.read().get(psn_no).cloned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_tells_who_has_a_number() {
        let persons = Persons::new(PersonKey::new("made-up-key"));
        let answer = r#"{"psn_no":"JM1","psn_cert_type":"01","certno":"TEST-ID-000X"}"#;
        let learnt = persons.learn(&Fields::parse(answer).expect("an object"));
        assert_eq!(learnt.as_deref(), Some("5477aa43-fad6-86de-8078-92fa4f49a8eb"));
        assert_eq!((persons.find("JM1"), persons.find("JM2")), (learnt, None));
        assert_eq!(persons.learn(&Fields::default()), None);
    }

    #[test]
    fn ids_and_fingerprints_are_those_of_the_vectors() {
        let vectors = include_str!("../../tests/vectors/persons.tsv").lines().skip(1);
        let rows: Vec<Vec<&str>> = vectors.map(|line| line.split('\t').collect()).collect();
        assert!(rows.len() > 5);
        for row in rows {
            let key = PersonKey::new(row[0]);
            assert_eq!([key.fingerprint(), key.person(row[2], row[3])], [row[1], row[4]], "{row:?}");
        }
    }

    #[test]
    fn a_person_follows_from_the_identity_document() {
        let key = PersonKey::new("made-up-key");
        let person = key.person("01", "TEST-ID-000x");
        assert_eq!(person, key.person("01", " TEST-ID-000X"));
        assert_ne!(person, key.person("02", "TEST-ID-000X"));
        // Calculated by OpenSSL.
        assert_eq!(person, "5477aa43-fad6-86de-8078-92fa4f49a8eb");
    }
}
