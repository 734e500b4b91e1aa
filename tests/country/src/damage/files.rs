//! The files of a folder, in memory.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

/// The contents by their paths within the folder.
#[derive(Default)]
pub struct Files(pub BTreeMap<String, Vec<u8>>);

impl Files {
    pub fn read(dir: &Path) -> Files {
        let mut files = Files::default();
        for entry in fs::read_dir(dir).expect("a folder").map(|entry| entry.expect("an entry")) {
            let name = entry.file_name().into_string().expect("a name");
            if entry.path().is_dir() {
                let inner = Files::read(&entry.path()).0.into_iter();
                files.0.extend(inner.map(|(path, bytes)| (format!("{name}/{path}"), bytes)));
            } else {
                files.0.insert(name, fs::read(entry.path()).expect("a file"));
            }
        }
        files
    }

    /// Lets a folder have these files, and no others.
    pub fn put_back(&self, dir: &Path) {
        fs::remove_dir_all(dir).expect("removed");
        for (name, bytes) in &self.0 {
            let path = dir.join(name);
            fs::create_dir_all(path.parent().expect("a folder")).expect("created");
            fs::write(path, bytes).expect("written");
        }
    }
}
