//! An external merge sort, for more rows than memory holds. Sorted runs go to unlinked files, which vanish with the
//! process.

use files::{folder_of, io_error};
use program::CliError;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read, Seek, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// The number of rows in a run. They take 32 MiB.
const RUN_ROWS: usize = 1 << 20;

/// The size of the buffer for each run while the runs are merged.
const READ_BUFFER_BYTES: usize = 64 << 10;

/// A row as it is sorted: by its key, then by its line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SortRow {
    pub key: u128,
    pub line: u64,
    pub fen: i64,
}

impl SortRow {
    fn write(self, out: &mut impl Write) -> io::Result<()> {
        out.write_all(&self.key.to_le_bytes())?;
        out.write_all(&self.line.to_le_bytes())?;
        out.write_all(&self.fen.to_le_bytes())
    }

    fn read(run: &mut impl Read) -> io::Result<SortRow> {
        let mut key = [0; 16];
        let mut line = [0; 8];
        let mut fen = [0; 8];
        run.read_exact(&mut key)?;
        run.read_exact(&mut line)?;
        run.read_exact(&mut fen)?;
        Ok(SortRow {
            key: u128::from_le_bytes(key),
            line: u64::from_le_bytes(line),
            fen: i64::from_le_bytes(fen),
        })
    }
}

pub struct ExternalSorter {
    folder: PathBuf,
    run_rows: usize,
    rows: Vec<SortRow>,
    runs: Vec<File>,
}

impl ExternalSorter {
    /// Sorts in the folder of a file, because the usual place for temporary files may be in memory.
    pub fn beside(file: &Path) -> ExternalSorter {
        ExternalSorter {
            folder: folder_of(file).to_owned(),
            run_rows: RUN_ROWS,
            rows: Vec::new(),
            runs: Vec::new(),
        }
    }

    pub fn add(&mut self, row: SortRow) -> Result<(), CliError> {
        self.rows.push(row);
        if self.rows.len() == self.run_rows {
            self.spill().map_err(|error| io_error("write", &self.folder, &error))?;
        }
        Ok(())
    }

    /// Writes the rows in memory to a new run.
    fn spill(&mut self) -> io::Result<()> {
        let create = |folder: &Path| -> io::Result<File> {
            let path = folder.join(format!(".gongji-sort-{}", uuid::Uuid::now_v7()));
            let file = File::options().create_new(true).read(true).write(true).mode(0o600).open(&path)?;
            fs::remove_file(path).map(|()| file)
        };
        let mut run = BufWriter::new(create(&self.folder).or_else(|_| create(&std::env::temp_dir()))?);
        self.rows.sort_unstable();
        self.rows.drain(..).try_for_each(|row| row.write(&mut run))?;
        let mut run = run.into_inner()?;
        run.rewind()?;
        self.runs.push(run);
        Ok(())
    }

    /// Merges the runs, and passes all rows to `visit` in order.
    pub fn for_each(
        mut self,
        mut visit: impl FnMut(SortRow) -> Result<(), CliError>,
    ) -> Result<(), CliError> {
        self.rows.sort_unstable();
        let run_rows = self.run_rows;
        let stored = self.runs.into_iter().map(|run| {
            let mut run = BufReader::with_capacity(READ_BUFFER_BYTES, run);
            Box::new((0..run_rows).map(move |_| SortRow::read(&mut run))) as Box<dyn Iterator<Item = _>>
        });
        let mut runs: Vec<Box<dyn Iterator<Item = io::Result<SortRow>>>> = stored.collect();
        runs.push(Box::new(self.rows.into_iter().map(Ok)));
        let count = runs.len();
        let mut next = |run: usize| {
            let row = runs[run].next().transpose().map_err(|error| io_error("read", &self.folder, &error))?;
            Ok::<_, CliError>(row.map(|row| Reverse((row, run))))
        };
        let mut heads = BinaryHeap::new();
        for run in 0..count {
            heads.extend(next(run)?);
        }
        while let Some(Reverse((row, run))) = heads.pop() {
            visit(row)?;
            heads.extend(next(run)?);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_on_disk_give_the_order_of_one_sort() {
        let folder = tempfile::tempdir().expect("a folder");
        for count in [0, 6, 7, 100] {
            let row =
                |line: u64| SortRow { key: u128::from(line * 37 % 11) << 100, line, fen: 5 - line as i64 };
            let mut rows: Vec<SortRow> = (0..count).map(row).collect();
            let mut sorter =
                ExternalSorter { run_rows: 7, ..ExternalSorter::beside(&folder.path().join("a.csv")) };
            rows.iter().try_for_each(|row| sorter.add(*row)).expect("added");
            assert_eq!(sorter.runs.len() as u64, count / 7);
            assert_eq!(fs::read_dir(folder.path()).expect("a folder").count(), 0, "a kill leaves nothing");
            let mut sorted = Vec::new();
            let each = sorter.for_each(|row| {
                sorted.push(row);
                Ok(())
            });
            each.expect("read");
            rows.sort_unstable();
            assert_eq!(sorted, rows);
        }
    }
}
