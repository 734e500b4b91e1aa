//! Checks a workbook's file before calamine reads it.

use super::{MAX_BYTES, OLE_MAGIC, damaged, unseen};
use std::io::{self, Cursor, Read};
use zip::ZipArchive;

/// The largest file that is no xlsx. In memory, it takes many times its size.
const MAX_OTHER_FILE_BYTES: usize = 32 << 20;
/// The most XML of shared strings, which stay in memory. A million rows with five ids each need less.
const MAX_SHARED_STRING_BYTES: u64 = 256 << 20;
/// The most XML of any other part.
const MAX_PART_BYTES: u64 = 4 << 30;
/// The most XML of the list of sheets.
const MAX_LIST_BYTES: u64 = 16 << 20;

/// Refuses a file that is too large, or has a wrong checksum: calamine stops before the end of a part, where that shows.
///
/// Returns true if the program that wrote the file has left its formulas to the spreadsheet. Their results are 0 then.
pub(super) fn check(file: &[u8]) -> Result<bool, String> {
    let mut settings = String::new();
    let mut ods = String::new();
    if let Ok(mut archive) = ZipArchive::new(Cursor::new(file)) {
        for number in 0..archive.len() {
            let mut part = archive.by_index(number).map_err(|_| damaged())?;
            let name = part.name().map_err(|_| damaged())?.to_lowercase();
            let is_ods = ["content.xml", "styles.xml"].contains(&name.as_str());
            let limit = match &name {
                _ if is_ods => MAX_BYTES as u64,
                name if name.ends_with("workbook.xml") => MAX_LIST_BYTES,
                name if name.ends_with("sharedstrings.xml") => MAX_SHARED_STRING_BYTES,
                _ => MAX_PART_BYTES,
            };
            let size = part.size();
            if size > limit {
                return Err(too_large());
            }
            let mut bytes = (&mut part).take(size + 1);
            let read = if name.ends_with("workbook.xml") {
                bytes.read_to_string(&mut settings).map(|read| read as u64)
            } else if is_ods {
                bytes.read_to_string(&mut ods).map(|read| read as u64)
            } else {
                io::copy(&mut bytes, &mut io::sink())
            };
            read.ok().filter(|read| *read == size).ok_or_else(damaged)?;
        }
    }
    if settings.is_empty() && file.len() > MAX_OTHER_FILE_BYTES {
        let max_mib = MAX_OTHER_FILE_BYTES >> 20;
        return Err(tr!(
            "it is damaged, or has more than {most} MiB and is not xlsx: save it as xlsx or csv",
            max_mib
        ));
    }
    if file.starts_with(OLE_MAGIC) { unseen::check_xls(file) } else { unseen::check_ods(&ods) }?;
    Ok([r#"fullCalcOnLoad="1""#, r#"fullCalcOnLoad="true""#].iter().any(|flag| settings.contains(flag)))
}

pub(super) fn too_large() -> String {
    tr!("it is too large for a workbook: save it as csv, which has no limit")
}
