//! The value of an option such as `--out`, which names a file or a folder.

use crate::CliError;
use crate::files::folder_of;
use crate::tr;
use std::path::{Path, PathBuf};

/// The place for a new file.
#[derive(Debug)]
pub enum Target {
    /// To this file.
    File(PathBuf),
    /// A folder. The command chooses the name of the file.
    Folder(PathBuf),
}

impl Target {
    /// Reads the target from a path. A path is a folder if the folder exists, or if the path ends
    /// with a slash.
    pub fn new(out: &Path) -> Result<Target, CliError> {
        if out.is_dir() || out.as_os_str().as_encoded_bytes().ends_with(b"/") || out.file_name().is_none() {
            return Ok(Target::Folder(out.to_path_buf()));
        }
        let place = out.display();
        let folder = folder_of(out);
        if !folder.is_dir() {
            let folder = folder.display();
            return Err(CliError::usage(tr!("there is no folder {folder} for {place}", folder, place))
                .next(format!("mkdir -p {folder}")));
        }
        Ok(Target::File(out.to_path_buf()))
    }

    /// The `--out` to suggest next: the same folder, or a placeholder.
    pub fn suggested_out(&self) -> String {
        match self {
            Target::File(_) => "…".into(),
            Target::Folder(folder) => folder.display().to_string(),
        }
    }
}
