//! A disk of a real node whose reads fail or hang for a while. No stored byte changes.

use crate::program;
use std::path::{Path, PathBuf};

const LIBRARY_SOURCE: &str = r#"
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The link in this variable points to a part of the paths that are struck. */
static int is_struck(const char *variable, int file) {
    char part[256] = {0}, name[32], path[1024] = {0};
    if (readlink(getenv(variable), part, sizeof part - 1) <= 0) return 0;
    snprintf(name, sizeof name, "/proc/self/fd/%d", file);
    return readlink(name, path, sizeof path - 1) > 0 && path[0] == '/' && strstr(path, part);
}

static int fails(int file) {
    while (is_struck("HANGING", file)) usleep(20000);
    if (!is_struck("FAILING", file)) return 0;
    errno = EIO;
    return 1;
}

ssize_t pread64(int file, void *buffer, size_t wanted, off64_t offset) {
    return fails(file) ? -1 : syscall(SYS_pread64, file, buffer, wanted, offset);
}

ssize_t read(int file, void *buffer, size_t wanted) {
    return fails(file) ? -1 : syscall(SYS_read, file, buffer, wanted);
}
"#;

/// The disk of all nodes that have its runner.
pub struct FailingDisk {
    pub runner: Vec<String>,
    failing: PathBuf,
    hanging: PathBuf,
}

/// The disk works again when this is dropped.
pub struct Outage(PathBuf);

impl FailingDisk {
    /// Builds the library in a folder.
    ///
    /// # Errors
    /// There is no C compiler.
    pub fn new(folder: &Path) -> Result<FailingDisk, String> {
        let failing = folder.join("failing");
        let hanging = folder.join("hanging");
        let mut runner = program::with_library(folder, "failing_disk", LIBRARY_SOURCE)?;
        runner.extend([format!("FAILING={}", failing.display()), format!("HANGING={}", hanging.display())]);
        Ok(FailingDisk { runner, failing, hanging })
    }

    /// Lets reads fail with `EIO` if the path of their file contains this text.
    pub fn fail(&self, part: &str) -> Outage {
        Outage::begin(&self.failing, part)
    }

    /// Lets such reads hang.
    pub fn hang(&self, part: &str) -> Outage {
        Outage::begin(&self.hanging, part)
    }
}

impl Outage {
    fn begin(link: &Path, part: &str) -> Outage {
        std::os::unix::fs::symlink(part, link).expect("a link");
        Outage(link.to_path_buf())
    }
}

impl Drop for Outage {
    fn drop(&mut self) {
        std::fs::remove_file(&self.0).ok();
    }
}
