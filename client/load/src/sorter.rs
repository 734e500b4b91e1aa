//! An external merge sort, for more rows than memory holds. Sorted runs go to unlinked files, which vanish
//! with the process.

use ledger::codec;
use program::CliError;
use program::files::{folder_of, io_error};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};
use std::path::{Path, PathBuf};

/// The size of the rows of a run in memory, without the texts that they point to.
const RUN_BYTES: usize = 32 << 20;

/// The size of the buffer for each run while the runs are merged.
const READ_BUFFER_BYTES: usize = 64 << 10;

/// A row that can be sorted on disk.
pub trait Sortable: Ord + Serialize + DeserializeOwned + 'static {}

impl<T: Ord + Serialize + DeserializeOwned + 'static> Sortable for T {}

/// Writes a row with a length prefix.
fn write_row(row: &impl Sortable, run: &mut impl Write) -> io::Result<()> {
    let bytes = codec::encode(row);
    run.write_all(&u32::try_from(bytes.len()).map_err(io::Error::other)?.to_le_bytes())?;
    run.write_all(&bytes)
}

fn read_row<T: Sortable>(run: &mut impl Read) -> io::Result<T> {
    let mut length = [0; 4];
    run.read_exact(&mut length)?;
    let mut bytes = vec![0; u32::from_le_bytes(length) as usize];
    run.read_exact(&mut bytes)?;
    codec::decode(&bytes).map_err(|_| io::ErrorKind::InvalidData.into())
}

pub struct ExternalSorter<T> {
    folder: PathBuf,
    run_rows: usize,
    rows: Vec<T>,
    runs: Vec<File>,
}

impl<T: Sortable> ExternalSorter<T> {
    /// A sorter that spills to the folder of `file`, because the system's temporary folder may be in memory.
    pub fn beside(file: &Path) -> ExternalSorter<T> {
        ExternalSorter {
            folder: folder_of(file).to_owned(),
            run_rows: RUN_BYTES / size_of::<T>(),
            rows: Vec::new(),
            runs: Vec::new(),
        }
    }

    pub fn add(&mut self, row: T) -> Result<(), CliError> {
        self.rows.push(row);
        if self.rows.len() == self.run_rows {
            self.spill().map_err(|error| io_error("write", &self.folder, &error))?;
        }
        Ok(())
    }

    /// Writes the rows in memory to a new run.
    fn spill(&mut self) -> io::Result<()> {
        let mut run = BufWriter::new(tempfile::tempfile_in(&self.folder).or_else(|_| tempfile::tempfile())?);
        self.rows.sort_unstable();
        self.rows.drain(..).try_for_each(|row| write_row(&row, &mut run))?;
        let mut run = run.into_inner()?;
        run.rewind()?;
        self.runs.push(run);
        Ok(())
    }

    /// Begins to merge the runs.
    pub fn into_sorted(mut self) -> Result<SortedRows<T>, CliError> {
        self.rows.sort_unstable();
        let run_rows = self.run_rows;
        let stored = self.runs.into_iter().map(|run| {
            let mut run = BufReader::with_capacity(READ_BUFFER_BYTES, run);
            Box::new((0..run_rows).map(move |_| read_row(&mut run))) as Run<T>
        });
        let mut runs: Vec<Run<T>> = stored.collect();
        runs.push(Box::new(self.rows.into_iter().map(Ok)));

        let mut sorted = SortedRows { folder: self.folder, runs, heads: BinaryHeap::new() };
        for run in 0..sorted.runs.len() {
            sorted.advance(run)?;
        }
        Ok(sorted)
    }
}

type Run<T> = Box<dyn Iterator<Item = io::Result<T>>>;

/// The rows of a sorter, in order.
pub struct SortedRows<T> {
    folder: PathBuf,
    runs: Vec<Run<T>>,
    /// The next row of each run that has one, with the number of its run.
    heads: BinaryHeap<Reverse<(T, usize)>>,
}

impl<T: Sortable> SortedRows<T> {
    fn advance(&mut self, run: usize) -> Result<(), CliError> {
        let row =
            self.runs[run].next().transpose().map_err(|error| io_error("read", &self.folder, &error))?;
        self.heads.extend(row.map(|row| Reverse((row, run))));
        Ok(())
    }

    /// Takes all rows that have the key of the next one. None after the last row.
    pub fn next_group<K: PartialEq>(&mut self, key: impl Fn(&T) -> K) -> Result<Option<Vec<T>>, CliError> {
        let Some(first) = self.next().transpose()? else { return Ok(None) };
        let mut group = vec![first];
        while let Some(row) = self.next_if(|row| key(row) == key(&group[0]))? {
            group.push(row);
        }
        Ok(Some(group))
    }

    /// Takes the next row if it is the `wanted` one.
    pub fn next_if(&mut self, wanted: impl FnOnce(&T) -> bool) -> Result<Option<T>, CliError> {
        if self.heads.peek().is_some_and(|Reverse((row, _))| wanted(row)) {
            self.next().transpose()
        } else {
            Ok(None)
        }
    }
}

impl<T: Sortable> Iterator for SortedRows<T> {
    type Item = Result<T, CliError>;

    fn next(&mut self) -> Option<Result<T, CliError>> {
        let Reverse((row, run)) = self.heads.pop()?;
        Some(self.advance(run).map(|()| row))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_on_disk_give_the_order_of_one_sort() {
        let folder = tempfile::tempdir().expect("a folder");
        for count in [0, 6, 7, 100] {
            let mut rows: Vec<(u64, i64)> =
                (0..count).map(|line| (line * 37 % 11, 5 - line as i64)).collect();
            let mut sorter =
                ExternalSorter { run_rows: 7, ..ExternalSorter::beside(&folder.path().join("a.csv")) };
            rows.iter().try_for_each(|row| sorter.add(*row)).expect("added");
            assert_eq!(sorter.runs.len() as u64, count / 7);
            assert_eq!(folder.path().read_dir().expect("a folder").count(), 0, "a kill leaves nothing");
            let sorted: Vec<_> =
                sorter.into_sorted().expect("merged").map(|row| row.expect("read")).collect();
            rows.sort_unstable();
            assert_eq!(sorted, rows);
        }
    }

    #[test]
    fn rows_of_any_length_come_back_from_the_disk() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut rows: Vec<(usize, String)> = (0..30).map(|line| (line * 7 % 11, "因".repeat(line))).collect();
        let mut sorter =
            ExternalSorter { run_rows: 4, ..ExternalSorter::beside(&folder.path().join("a.csv")) };
        rows.iter().try_for_each(|row| sorter.add(row.clone())).expect("added");
        let sorted: Result<Vec<_>, _> = sorter.into_sorted().expect("merged").collect();
        rows.sort_unstable();
        assert_eq!(sorted.expect("read"), rows);
    }
}
