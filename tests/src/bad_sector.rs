//! Bad sectors: places in files at which a read fails with `EIO`, until they are written again.
//!
//! A bad sector is a marker in the file itself, so it moves with copies, and ends when its bytes are
//! replaced. A simulated machine looks for it, and a real node gets a library that does so in each `read`.

use crate::program;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// The bytes that stand for a bad sector.
pub const MARKER: &str = "<bad sector>";

const LIBRARY_SOURCE: &str = r#"
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static ssize_t checked(const void *buffer, ssize_t length) {
    if (length <= 0 || !memmem(buffer, length, MARKER, strlen(MARKER))) return length;
    errno = EIO;
    return -1;
}

ssize_t pread64(int file, void *buffer, size_t wanted, off64_t offset) {
    return checked(buffer, syscall(SYS_pread64, file, buffer, wanted, offset));
}

ssize_t read(int file, void *buffer, size_t wanted) {
    ssize_t length = syscall(SYS_read, file, buffer, wanted);
    if (checked(buffer, length) == length) return length;
    lseek(file, -length, SEEK_CUR);
    errno = EIO;
    return -1;
}

static int cuts_bad_block(int file, off64_t edge) {
    char name[32], block[4096];
    if (edge % sizeof block == 0) return 0;
    snprintf(name, sizeof name, "/proc/self/fd/%d", file);
    int reader = open(name, O_RDONLY);
    int is_bad = pread64(reader, block, sizeof block, edge - edge % sizeof block) < 0 && errno == EIO;
    close(reader);
    return is_bad;
}

ssize_t pwrite64(int file, const void *buffer, size_t length, off64_t offset) {
    if (getenv("WHOLE_BLOCKS") && (cuts_bad_block(file, offset) || cuts_bad_block(file, offset + length))) {
        errno = EIO;
        return -1;
    }
    return syscall(SYS_pwrite64, file, buffer, length, offset);
}
"#;

/// Added to a [`runner`], this lets a write to a part of a bad block fail, too, because a system must read it
/// first.
pub const WHOLE_BLOCKS: &str = "WHOLE_BLOCKS=1";

/// Makes a file unreadable at an offset.
pub fn make(path: &Path, offset: u64) {
    let file = File::options().write(true).open(path).expect("a file");
    file.write_all_at(MARKER.as_bytes(), offset).expect("written");
}

/// True if a read of these bytes of a file meets a bad sector.
pub fn is_among(path: &Path, bytes: Range<u64>) -> bool {
    let Ok(contents) = std::fs::read(path) else { return false };
    let end = contents.len().min(bytes.end.try_into().unwrap_or(usize::MAX));
    let read = contents.get(bytes.start as usize..end).unwrap_or_default();
    read.windows(MARKER.len()).any(|window| window == MARKER.as_bytes())
}

/// Builds the library in a folder, and returns the runner of a node that has bad sectors.
///
/// # Errors
/// There is no C compiler.
pub fn runner(folder: &Path) -> Result<Vec<String>, String> {
    program::with_library(folder, "bad_sector", &format!("#define MARKER {MARKER:?}{LIBRARY_SOURCE}"))
}
