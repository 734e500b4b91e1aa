//! The key that turns an identity document into a person's id.

use crate::document::{IdentityDocument, half_width};
use hmac::{Hmac, KeyInit, Mac};
use sm3::Sm3;
use std::fmt;
use uuid::{Builder, Uuid};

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
    /// number, as a UUID of version 8. `docs/province/persons.md` has the definition.
    pub fn id(&self, document: &IdentityDocument) -> Uuid {
        self.hash(document.kind(), document.number())
    }

    /// The id for an unvalidated type and number, such as made-up ones. The number is first stripped of white
    /// space, and converted to ASCII upper case. For real input, use [`IdentityDocument::parse`] and
    /// [`PersonKey::id`].
    pub fn person(&self, kind: &str, number: &str) -> String {
        self.unchecked_id(kind, number).to_string()
    }

    /// Like `person`, but returns a UUID.
    pub fn unchecked_id(&self, kind: &str, number: &str) -> Uuid {
        let number: String =
            number.chars().filter(|letter| !letter.is_whitespace()).map(half_width).collect();
        self.hash(kind, &number.to_ascii_uppercase())
    }

    fn hash(&self, kind: &str, number: &str) -> Uuid {
        let hash = hmac_sm3(&self.0, &[kind.as_bytes(), b"\0", number.as_bytes()]);
        let bytes = *hash.first_chunk().expect("the hash has at least the 16 bytes of a UUID");
        Builder::from_custom_bytes(bytes).into_uuid()
    }
}

impl fmt::Debug for PersonKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PersonKey")
    }
}

/// HMAC-SM3.
pub fn hmac_sm3(secret: &[u8], parts: &[&[u8]]) -> Vec<u8> {
    let mut mac = Hmac::<Sm3>::new_from_slice(secret).expect("HMAC accepts a key of any length");
    parts.iter().for_each(|part| mac.update(part));
    mac.finalize().into_bytes().to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_and_fingerprints_are_those_of_the_vectors() {
        let vectors = include_str!("../../../tests/vectors/persons.tsv").lines().skip(1);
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
