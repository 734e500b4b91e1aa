//! Writes the file of an export. It gets its final name only when it is complete and synced.

use super::line::{CheckLine, Selection};
use crate::cli_error::CliError;
use program::files::{PartialFile, Target, already_exists, with_suffix, write_error};
use ring::digest::{Context, SHA256};
use std::fs;
use std::path::PathBuf;

/// The path for an export of a range. File names sort by log index.
fn path_in(target: &Target, by: Selection, from: u64, until: u64) -> PathBuf {
    let name = if by == Selection::Party { "party" } else { "journal" };
    match target {
        Target::File(path) => path.clone(),
        Target::Folder(folder) => folder.join(format!("{name}-{from:012}-{until:012}.jsonl")),
    }
}

/// An export that is being written. If it is dropped before its end, nothing is left of it.
pub struct ExportWriter<'a> {
    target: &'a Target,
    from: u64,
    path: PathBuf,
    part: PartialFile,
    hash: Context,
    /// The number of lines.
    pub lines: u64,
    /// The index of the last written entry.
    pub last_index: u64,
}

impl<'a> ExportWriter<'a> {
    /// Creates the file and its folder. Fails if the file exists.
    pub fn create(
        target: &'a Target,
        by: Selection,
        from: u64,
        until: u64,
    ) -> Result<ExportWriter<'a>, CliError> {
        if let Target::Folder(folder) = target {
            fs::create_dir_all(folder).map_err(|error| write_error(folder, &error))?;
        }
        let path = path_in(target, by, from, until);
        if fs::symlink_metadata(&path).is_ok() {
            return Err(already_exists(&path));
        }
        let part = PartialFile::create(with_suffix(&path, ".part"))?;
        Ok(ExportWriter {
            target,
            from,
            path,
            part,
            hash: Context::new(&SHA256),
            lines: 0,
            last_index: from - 1,
        })
    }

    /// Writes the lines of an entry.
    pub fn write(&mut self, index: u64, lines: &str) -> Result<(), CliError> {
        self.hash.update(lines.as_bytes());
        self.lines += lines.lines().count() as u64;
        self.last_index = index;
        self.part.write(lines.as_bytes())
    }

    /// Writes the check line, syncs the file, and gives it its final name.
    ///
    /// `only_until` means that the export ended early. In a folder, the file name shows this. A
    /// file with a given name keeps its temporary name.
    pub fn finish(mut self, check: CheckLine, only_until: Option<u64>) -> Result<PathBuf, CliError> {
        let sha256 = hex::encode(self.hash.finish().as_ref());
        let check = CheckLine { lines: self.lines.to_string(), sha256, ..check };
        self.part.write(check.to_string().as_bytes())?;
        self.part.sync()?;
        let path = match (self.target, only_until) {
            (Target::File(_), Some(_)) => return Ok(self.part.keep()),
            (Target::Folder(_), Some(until)) => path_in(self.target, check.by, self.from, until),
            (_, None) => self.path,
        };
        self.part.rename(&path)?;
        Ok(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use program::files::sync_folder;
    use std::os::unix::fs::PermissionsExt;
    use std::path::Path;

    fn check(until: u64) -> CheckLine {
        let cluster = "c".into();
        let from = "3".into();
        CheckLine { cluster, from, until: until.to_string(), ..CheckLine::default() }
    }

    fn names(folder: &Path) -> Vec<String> {
        let entries = fs::read_dir(folder).expect("a folder").flatten();
        let mut names: Vec<String> =
            entries.map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
        names.sort();
        names
    }

    #[test]
    fn a_folder_that_cannot_be_synced_is_no_error() {
        assert!(sync_folder(Path::new("/proc")).is_ok());
    }

    #[test]
    fn a_file_is_there_once_it_is_whole() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("a.jsonl");
        let target = Target::new(&path).expect("a file");
        let mut export = ExportWriter::create(&target, Selection::Caller, 3, 9).expect("made");
        export.write(3, "one\ntwo\n").expect("written");
        assert_eq!((export.lines, export.last_index), (2, 3));
        assert_eq!(names(folder.path()), ["a.jsonl.part"]);
        let other = ExportWriter::create(&target, Selection::Caller, 3, 9).map(drop).expect_err("taken");
        assert!(other.what.contains("another export"), "{other}");
        assert_eq!(export.finish(check(9), None).expect("finished"), path);
        assert_eq!(names(folder.path()), ["a.jsonl"]);
        let mode = fs::metadata(&path).expect("it is there").permissions().mode();
        assert_eq!(mode & 0o777, 0o600, "others could read all accounts");
        let text = fs::read_to_string(&path).expect("the file");
        // printf 'one\ntwo\n' | sha256sum
        let sha256 = "c3f9c8c283a2b1f2f1896f27a01cbe3cddc0c9d93f752e4639035a0f5b36f6e8".into();
        assert_eq!(text, format!("one\ntwo\n{}", CheckLine { lines: "2".into(), sha256, ..check(9) }));
        let again =
            ExportWriter::create(&target, Selection::Caller, 3, 9).map(drop).expect_err("there already");
        assert!(again.exit == 2 && again.what.contains("already exists"), "{again}");
    }

    #[test]
    fn in_a_folder_the_name_tells_how_far_it_goes() {
        let folder = tempfile::tempdir().expect("a folder");
        let target = Target::new(folder.path()).expect("a folder");
        let mut export = ExportWriter::create(&target, Selection::Caller, 3, 9).expect("made");
        export.write(5, "one\n").expect("written");
        export.finish(check(5), Some(5)).expect("finished");
        assert_eq!(names(folder.path()), ["journal-000000000003-000000000005.jsonl"]);
        drop(ExportWriter::create(&target, Selection::Caller, 6, 9).expect("made"));
        assert_eq!(names(folder.path()).len(), 1, "nothing is left of one that was not finished");
    }

    #[test]
    fn a_file_that_ends_early_keeps_its_temporary_name() {
        let folder = tempfile::tempdir().expect("a folder");
        let target = Target::new(&folder.path().join("a.jsonl")).expect("a file");
        let mut export = ExportWriter::create(&target, Selection::Caller, 3, 9).expect("made");
        export.write(5, "one\n").expect("written");
        export.finish(check(5), Some(5)).expect("finished");
        assert_eq!(names(folder.path()), ["a.jsonl.part"]);
        let target = Target::new(&folder.path().join("a.jsonl")).expect("a file");
        let export = ExportWriter::create(&target, Selection::Caller, 3, 9).expect("begun anew");
        assert_eq!(fs::metadata(folder.path().join("a.jsonl.part")).expect("a file").len(), 0);
        drop(export);
        assert!(names(folder.path()).is_empty());
    }

    #[test]
    fn a_folder_is_made_when_its_name_ends_in_a_slash() {
        let folder = tempfile::tempdir().expect("a folder");
        let out = folder.path().join("not/there/");
        let target = Target::new(&out).expect("a folder to be");
        assert!(!out.exists());
        drop(ExportWriter::create(&target, Selection::Caller, 3, 9).expect("made"));
        assert!(out.is_dir());
        let error = Target::new(&folder.path().join("no/file")).expect_err("refused");
        assert!(error.next.starts_with("mkdir -p ") && error.next.ends_with("/no"), "{error}");
    }
}
