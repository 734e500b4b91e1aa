//! The restores in a cluster's past. Each one has rolled back the log entries after some index.
//!
//! The id of a restored cluster names its own restore, so every node knows it, however it has joined. The id
//! is still a UUID of version 7:
//!
//! ```text
//! time, 48 bits | version | check, 4 bits | random, 8 bits | variant | check, 14 bits | restored index, 48 bits
//! ```
//!
//! Earlier restores are in the file `RESTORES` of the first node. Only that node can have the journal from
//! before them.

use super::MAX_ENTRIES_PER_MS;
use host::fault::Fault;
use ledger::Stamp;
use serde::{Deserialize, Serialize};
use state::files;
use std::path::Path;
use uuid::Uuid;

/// The file with the earlier restores.
pub(super) const RESTORES: &str = "RESTORES";

/// A restore: the jump of the log index from the old cluster to the new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restore {
    /// The last log index that was kept.
    pub to: u64,
    /// The first log index of the new cluster. That entry has no decisions.
    pub begins: u64,
}

impl Restore {
    /// The restore that has created the cluster with this id. None if it was formed anew, or by a program
    /// that did not note the index.
    pub fn of(cluster: &str) -> Option<Restore> {
        let id = Uuid::parse_str(cluster).ok()?.into_bytes();
        let number = |bytes: &[u8]| bytes.iter().fold(0_u64, |number, byte| (number << 8) | u64::from(*byte));
        let to = number(&id[10..]);
        let begins = number(&id[..6]) * MAX_ENTRIES_PER_MS;
        if id != with_check_bits(id) || to >= begins {
            return None;
        }
        Some(Restore { to, begins })
    }

    /// True if a reader that resumes at this index has seen entries that this restore has rolled back.
    pub fn has_rolled_back(&self, next: u64) -> bool {
        self.to + 1 < next && next < self.begins
    }

    /// Reads the earlier restores of a data directory. Fails if their file is damaged or cannot be read.
    pub(crate) fn read_earlier_restores(data_dir: &Path) -> Result<Vec<Restore>, Fault> {
        let path = data_dir.join(RESTORES);
        let Some(bytes) = files::read(&path)? else { return Ok(Vec::new()) };
        if let Ok((restores, sum)) = serde_json::from_slice::<(Vec<Restore>, u32)>(&bytes)
            && checksum(&restores) == sum
        {
            return Ok(restores);
        }
        let place = path.display();
        Err(Fault::corrupt(&place, "its checksum does not fit", format!("mv {place} {place}.damaged")))
    }

    /// Stores the earlier restores in a new data directory. Fails if they cannot be written.
    pub fn write_earlier_restores(restores: &[Restore], data_dir: &Path) -> Result<(), Fault> {
        if restores.is_empty() {
            return Ok(());
        }
        let text = serde_json::json!([restores, checksum(restores)]).to_string();
        files::replace(&data_dir.join(RESTORES), text.as_bytes())
    }
}

fn checksum(restores: &[Restore]) -> u32 {
    let numbers = restores.iter().flat_map(|restore| [restore.to, restore.begins]);
    crc32fast::hash(&numbers.flat_map(u64::to_be_bytes).collect::<Vec<u8>>())
}

/// Returns the id of a cluster that is restored to an index at this time. Indexes fit into 48 bits until the
/// year 2861.
pub(super) fn restored_cluster_id(now: Stamp, to: u64) -> [u8; 16] {
    let mut id = host::random_id();
    id[..6].copy_from_slice(&now.0.to_be_bytes()[2..]);
    id[10..].copy_from_slice(&to.to_be_bytes()[2..]);
    with_check_bits(id)
}

/// Sets the version, the variant, and the bits that tell this id from a random one.
fn with_check_bits(mut id: [u8; 16]) -> [u8; 16] {
    id[6] = 0;
    id[8] = 0;
    id[9] = 0;
    let [first, second, third, ..] = *blake3::hash(&id).as_bytes();
    id[6] = 0x70 | (first & 0x0f);
    id[8] = 0x80 | (second & 0x3f);
    id[9] = third;
    id
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_of_a_restored_cluster_names_the_restore() {
        let now = Stamp(1_798_296_258_916);
        let begins = 17_982_962_589_160;
        for to in [0, 3, begins - 1] {
            let id = restored_cluster_id(now, to);
            assert_eq!(Restore::of(&wire::cluster_to_proto(id)), Some(Restore { to, begins }));
            assert_eq!(super::super::first_index(id, begins), begins);
        }
        assert_eq!(Restore::of("01a28580-a207-7707-abdb-000000000003"), None);
        let restore = Restore { to: 3, begins };
        assert_eq!(
            [4, 5, begins - 1, begins].map(|next| restore.has_rolled_back(next)),
            [false, true, true, false]
        );
    }

    #[test]
    fn earlier_restores_are_kept_with_a_checksum() {
        let dir = tempfile::tempdir().expect("a folder");
        assert_eq!(Restore::read_earlier_restores(dir.path()).expect("no file"), []);
        let restores = [Restore { to: 3, begins: 900 }];
        Restore::write_earlier_restores(&restores, dir.path()).expect("written");
        assert_eq!(Restore::read_earlier_restores(dir.path()).expect("read"), restores);
        let text = std::fs::read_to_string(dir.path().join(RESTORES)).expect("a file");
        std::fs::write(dir.path().join(RESTORES), text.replace(":3,", ":7,")).expect("written");
        assert!(matches!(Restore::read_earlier_restores(dir.path()), Err(Fault::Corrupt { .. })));
    }
}
