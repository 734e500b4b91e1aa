//! Persons: the ledger knows them by opaque ids, which follow from their identity documents.

use crate::fields::Fields;
use identity::{IdentityDocument, OddNumbers, PersonKey};
use parking_lot::RwLock;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;
use uuid::Uuid;

/// The capacity of the cache of `psn_no`. A full cache is cleared.
const MAX_KNOWN_PERSONS: usize = 2_000_000;

/// How long a cached `psn_no` is trusted. The platform may correct a wrong identity number, whose id then
/// passes to its true owner.
const PATIENT_CACHE_TTL: Duration = Duration::from_secs(24 * 60 * 60);

/// A patient, as the platform has named them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patient {
    /// The ids under which the ledger may know the patient, the likeliest first. There is at least one.
    pub ids: Vec<Uuid>,
    /// True if the only known identity number is irregular. If the ledger does not know it, the number may be
    /// corrupted.
    pub is_odd: bool,
}

#[derive(Debug)]
struct KnownPatient {
    patient: Patient,
    named_at: Instant,
}

/// A cache from `psn_no` to the patient. It may be lost: the platform's answers to 1101 fill it again.
#[derive(Debug)]
pub struct Persons {
    /// The key from which the ids follow.
    pub key: PersonKey,
    known: RwLock<HashMap<String, KnownPatient>>,
}

impl Persons {
    /// An empty cache.
    pub fn new(key: PersonKey) -> Persons {
        Persons { key, known: RwLock::default() }
    }

    /// The patient of an answer, from its identity document or else from the cache of `psn_no`. Updates the
    /// cache. A masked or irregular number never replaces a valid one.
    pub fn identify(&self, fields: &Fields, psn_no: Option<String>) -> Option<Patient> {
        let named = self.patient_from_document(fields);
        let Some(psn_no) = psn_no else { return named };
        let earlier = self.recall(&psn_no);
        match (named, earlier) {
            (None, earlier) => earlier,
            (Some(named), Some(mut earlier)) if named.is_odd && !earlier.is_odd => {
                earlier.ids.extend(named.ids);
                Some(earlier)
            }
            (Some(named), _) => {
                // Cache only a `psn_no` from the platform's answer. One from a request may be anybody's.
                if fields.text("psn_no").is_some() {
                    self.remember(psn_no, named.clone());
                }
                Some(named)
            }
        }
    }

    /// The patient whose identity document an answer has, if it is legible.
    fn patient_from_document(&self, fields: &Fields) -> Option<Patient> {
        let kind = fields.text("psn_cert_type")?;
        let number = fields.text("certno")?;
        let document = IdentityDocument::parse(&kind, &number, OddNumbers::Admit).ok()?;
        // An agency's own program may have enrolled the person with the document exactly as the platform
        // writes it, such as with the type 1.
        let mut ids = vec![self.key.id(&document), self.key.unchecked_id(&kind, &number)];
        ids.dedup();
        Some(Patient { ids, is_odd: document.oddity().is_some() })
    }

    fn recall(&self, psn_no: &str) -> Option<Patient> {
        let known = self.known.read();
        known
            .get(psn_no)
            .filter(|known| known.named_at.elapsed() < PATIENT_CACHE_TTL)
            .map(|known| known.patient.clone())
    }

    fn remember(&self, psn_no: String, patient: Patient) {
        let mut known = self.known.write();
        if known.len() >= MAX_KNOWN_PERSONS {
            known.clear();
        }
        known.insert(psn_no, KnownPatient { patient, named_at: Instant::now() });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_tells_who_has_a_number() {
        let persons = Persons::new(PersonKey::new("made-up-key"));
        let identify = |psn_no: &str, kind: &str, number: &str| {
            let answer = format!(r#"{{"psn_no":"{psn_no}","psn_cert_type":"{kind}","certno":"{number}"}}"#);
            persons.identify(&Fields::parse(&answer).expect("an object"), Some(psn_no.to_owned()))
        };
        let good = "5477aa43-fad6-86de-8078-92fa4f49a8eb".parse().expect("an id");
        let odd = persons.key.unchecked_id("01", "12345");
        let whole = Some(Patient { ids: vec![good], is_odd: false });
        assert_eq!(identify("JM1", "01", "TEST-ID-000X"), whole);
        assert_eq!(identify("JM1", "01", "TEST****000X"), whole);
        assert_eq!(identify("JM1", "01", "12345"), Some(Patient { ids: vec![good, odd], is_odd: false }));
        assert_eq!(identify("JM1", "", ""), whole);
        assert_eq!(identify("JM2", "01", "TEST****000X"), None);
        assert_eq!(identify("JM2", "01", "12345"), Some(Patient { ids: vec![odd], is_odd: true }));
        assert_eq!(identify("JM2", "01", "TEST-ID-000X"), whole);
        assert_eq!(persons.identify(&Fields::default(), None), None);
    }

    /// The number may have been corrected meanwhile, so that a stranger's relatives would pay.
    #[tokio::test(start_paused = true)]
    async fn an_old_answer_does_not_say_who_has_a_masked_number() {
        let persons = Persons::new(PersonKey::new("made-up-key"));
        let identify = |number: &str| {
            let answer =
                Fields::default().with("psn_no", "JM1").with("psn_cert_type", "01").with("certno", number);
            persons.identify(&answer, Some("JM1".to_owned()))
        };
        let wrong = identify("TEST-ID-0001");
        let corrected = identify("TEST-ID-0002");
        assert_ne!(corrected, wrong);
        tokio::time::advance(PATIENT_CACHE_TTL / 2).await;
        assert_eq!(identify("TEST****0002"), corrected);
        tokio::time::advance(PATIENT_CACHE_TTL / 2).await;
        assert_eq!(identify("TEST****0002"), None);
    }
}
