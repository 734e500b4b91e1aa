//! The running totals of an audit. Those that do not fit into memory spill into an unlinked temporary file.

use host::fault::Fault;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The number of cells that are read and written together.
const CELLS_PER_SLOT: usize = 32;
const CELL_BYTES: usize = size_of::<i128>();
const SLOT_BYTES: usize = CELLS_PER_SLOT * CELL_BYTES;

/// A block of cells in memory.
struct Slot {
    /// The number of the block in the file.
    number: u64,
    has_changed: bool,
    bytes: [u8; SLOT_BYTES],
}

/// An array of an audit's running totals that takes a limited amount of memory.
pub(crate) struct SpillingWorksheet {
    path: PathBuf,
    /// None if all numbers fit into memory.
    file: Option<File>,
    /// A direct-mapped cache: each block has one slot in which it may be.
    slots: Vec<Slot>,
    /// The first error. The numbers are wrong from then on.
    error: Option<io::Error>,
}

impl SpillingWorksheet {
    /// Creates a sheet of `cells` cells that takes `memory` bytes at most. Fails if its file would take more
    /// than half of the free space in the folder.
    pub(crate) fn new(folder: &Path, cells: u64, memory: usize) -> Result<SpillingWorksheet, Fault> {
        let path = folder.join("audit.tmp");
        let needed = cells.div_ceil(CELLS_PER_SLOT as u64);
        let slots = needed.min((memory / SLOT_BYTES) as u64).max(1);
        let mut file = None;
        if slots < needed {
            let created = unlinked_file(&path, needed * SLOT_BYTES as u64);
            file = Some(created.map_err(|e| Fault::io("create file", &path, e))?);
        }
        let slots =
            (0..slots).map(|number| Slot { number, has_changed: false, bytes: [0; SLOT_BYTES] }).collect();
        Ok(SpillingWorksheet { path, file, slots, error: None })
    }

    /// Fails if the file could not be read or written.
    pub(crate) fn check(self) -> Result<(), Fault> {
        match self.error {
            Some(error) => Err(Fault::io("use file", &self.path, error)),
            None => Ok(()),
        }
    }

    /// Loads the block of a cell. Returns its slot, and the offset of the cell in it.
    fn load_slot(&mut self, cell: u64) -> (&mut Slot, usize) {
        let number = cell / CELLS_PER_SLOT as u64;
        let count = self.slots.len() as u64;
        let slot = &mut self.slots[(number % count) as usize];
        if let Some(file) = &self.file
            && slot.number != number
        {
            let mut written = Ok(());
            if std::mem::take(&mut slot.has_changed) {
                written = file.write_all_at(&slot.bytes, slot.number * SLOT_BYTES as u64);
            }
            let read = written.and_then(|()| file.read_exact_at(&mut slot.bytes, number * SLOT_BYTES as u64));
            self.error = self.error.take().or(read.err());
            slot.number = number;
        }
        (slot, (cell % CELLS_PER_SLOT as u64) as usize * CELL_BYTES)
    }
}

/// A file of zeros that disappears when it is closed.
fn unlinked_file(path: &Path, bytes: u64) -> io::Result<File> {
    let file = File::options().read(true).write(true).create(true).truncate(true).open(path)?;
    std::fs::remove_file(path)?;
    let disk = rustix::fs::fstatvfs(&file)?;
    if bytes > disk.f_bavail.saturating_mul(disk.f_frsize) / 2 {
        return Err(io::ErrorKind::StorageFull.into());
    }
    file.set_len(bytes)?;
    Ok(file)
}

impl ledger::audit::Worksheet for SpillingWorksheet {
    fn get(&mut self, cell: u64) -> i128 {
        let (slot, offset) = self.load_slot(cell);
        i128::from_le_bytes(
            slot.bytes[offset..offset + CELL_BYTES].try_into().expect("a cell has the size of an i128"),
        )
    }

    fn set(&mut self, cell: u64, number: i128) {
        let (slot, offset) = self.load_slot(cell);
        slot.bytes[offset..offset + CELL_BYTES].copy_from_slice(&number.to_le_bytes());
        slot.has_changed = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ledger::audit::Worksheet;
    use rand::rngs::SmallRng;
    use rand::{RngExt, SeedableRng};

    #[test]
    fn numbers_that_left_memory_come_back() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut rng = SmallRng::seed_from_u64(1);
        for memory in [0, 3 * SLOT_BYTES, 1 << 20] {
            let mut sheet = SpillingWorksheet::new(folder.path(), 1_001, memory).expect("a sheet");
            let mut model = vec![0; 1_001];
            for _ in 0..5_000 {
                let cell = rng.random_range(0..1_001);
                let number = rng.random();
                assert_eq!(sheet.get(cell), model[cell as usize], "cell {cell} with {memory} bytes");
                sheet.set(cell, number);
                model[cell as usize] = number;
            }
            assert!(sheet.slots.len() * SLOT_BYTES <= memory.max(SLOT_BYTES));
            sheet.check().expect("no error");
        }
        assert_eq!(std::fs::read_dir(folder.path()).expect("a folder").count(), 0);
    }

    #[test]
    fn a_sheet_that_would_fill_the_disk_is_refused() {
        let folder = tempfile::tempdir().expect("a folder");
        let refused =
            SpillingWorksheet::new(folder.path(), 1 << 56, 1 << 10).err().expect("no disk is so large");
        assert!(refused.to_string().contains("df -h"), "{refused}");
    }
}
