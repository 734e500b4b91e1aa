//! The certificates that the desk refuses. The store remembers them, so that an older revocation list cannot
//! make one valid again.
//!
//! A revocation is permanent. A certificate hold ends when its authority issues a later list without it.

use super::database::FileResult;
use program::tls::RevocationList;
use redb::{ReadableTable, TableDefinition, WriteTransaction};
use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

/// For the issuer and the serial number of each certificate, the earliest time of a list that lifts the
/// entry.
const REVOCATIONS: TableDefinition<&[u8], i64> = TableDefinition::new("revocations");
/// The entries of 0.6.0, which do not distinguish revocations from holds or from entries of unverified lists.
/// They become holds that only a list issued after the upgrade lifts.
const LEGACY_REVOCATIONS: TableDefinition<&[u8], ()> = TableDefinition::new("revoked");
/// The time of an entry that no list lifts.
const NEVER_LIFTED: i64 = i64::MAX;

#[derive(Clone)]
pub struct Revocations {
    /// The lists that the settings name.
    lists: Vec<RevocationList>,
    /// As in [`REVOCATIONS`].
    entries: BTreeMap<Vec<u8>, i64>,
}

impl Revocations {
    pub fn of(lists: Vec<RevocationList>) -> Revocations {
        let mut entries = BTreeMap::new();
        for list in &lists {
            list.revoked.iter().for_each(|key| raise_lift_time(&mut entries, key, NEVER_LIFTED));
            list.held.iter().for_each(|key| raise_lift_time(&mut entries, key, list.issued));
        }
        Revocations { lists, entries }
    }

    pub fn contains(&self, key: &[u8]) -> bool {
        self.entries.contains_key(key)
    }

    /// Adds the entries from before a reload.
    pub fn keep(&mut self, former: &Revocations) {
        former.entries.iter().for_each(|(key, from)| self.add_unless_lifted(key, *from));
    }

    /// Adds an entry, unless the present lists lift it.
    fn add_unless_lifted(&mut self, key: &[u8], from: i64) {
        let lifts = |list: &RevocationList| key.starts_with(&list.issuer) && list.issued >= from;
        if self.contains(key) || !self.lists.iter().any(lifts) {
            raise_lift_time(&mut self.entries, key, from);
        }
    }

    /// Adds the stored entries, and stores the result.
    pub(super) fn merge_with_stored(&mut self, transaction: &WriteTransaction) -> FileResult<()> {
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_secs().cast_signed();
        for entry in transaction.open_table(LEGACY_REVOCATIONS)?.iter()? {
            self.add_unless_lifted(entry?.0.value(), now);
        }
        transaction.delete_table(LEGACY_REVOCATIONS)?;
        for entry in transaction.open_table(REVOCATIONS)?.iter()? {
            let (key, from) = entry?;
            self.add_unless_lifted(key.value(), from.value());
        }
        transaction.delete_table(REVOCATIONS)?;

        let mut table = transaction.open_table(REVOCATIONS)?;
        for (key, from) in &self.entries {
            table.insert(key.as_slice(), from)?;
        }
        Ok(())
    }
}

fn raise_lift_time(entries: &mut BTreeMap<Vec<u8>, i64>, key: &[u8], from: i64) {
    let entry = entries.entry(key.to_vec()).or_insert(from);
    *entry = from.max(*entry);
}

#[cfg(test)]
mod tests {
    use super::*;
    use redb::Database;

    #[test]
    fn only_a_list_from_after_the_upgrade_lifts_the_entries_of_0_6_0() {
        let folder = tempfile::tempdir().expect("a folder");
        let database = Database::create(folder.path().join("items.redb")).expect("a database");
        let transaction = database.begin_write().expect("a transaction");
        let keys: [&[u8]; 3] = [b"A lifted", b"A revoked", b"B revoked"];
        for key in keys {
            transaction.open_table(LEGACY_REVOCATIONS).expect("a table").insert(key, ()).expect("stored");
        }
        let refused_with = |issued, revoked: &[&[u8]]| {
            let revoked = revoked.iter().map(|key| key.to_vec()).collect();
            let list = RevocationList { issuer: b"A".into(), issued, revoked, held: Vec::new() };
            let mut revocations = Revocations::of(vec![list]);
            revocations.merge_with_stored(&transaction).expect("merged");
            keys.map(|key| revocations.contains(key))
        };
        assert_eq!(refused_with(1, &[b"A revoked"]), [true; 3]);
        assert_eq!(refused_with(NEVER_LIFTED - 1, &[]), [false, true, true]);
    }
}
