//! Pagination of lists, with opaque page tokens.

use ::ledger::codec;
use proto::status;
use proto::v1::Reason;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::Status;

const MAX_PAGE_ROWS: u32 = 1_000;
const DEFAULT_PAGE_ROWS: u32 = 100;
const MAX_SCANNED_ROWS: usize = 20_000;
/// The number of rows that are read first.
const FIRST_STEP_ROWS: usize = 500;
/// The factor by which each scan step grows. Fewer steps mean fewer retries if the rows are on disk.
const STEP_GROWTH: usize = 4;

/// The number of rows for a requested page size.
pub fn page_rows(requested: u32) -> usize {
    (if requested == 0 { DEFAULT_PAGE_ROWS } else { requested.min(MAX_PAGE_ROWS) }) as usize
}

/// Creates a page token: the cursor for the next page, and a checksum of the query. A token of
/// another query is refused.
pub fn make_token(filter: &str, cursor: &impl Serialize) -> String {
    format!("{:08x}{}", crc32fast::hash(filter.as_bytes()), hex::encode(codec::encode(cursor)))
}

/// Reads the cursor from a page token. None for the first page.
pub fn read_token<P: DeserializeOwned>(filter: &str, token: &str) -> Result<Option<P>, Status> {
    if token.is_empty() {
        return Ok(None);
    }
    let invalid = || status::status(Reason::PageTokenInvalid, "");
    let (checksum, cursor) = token.split_at_checked(8).ok_or_else(invalid)?;
    if checksum != format!("{:08x}", crc32fast::hash(filter.as_bytes())) || !cursor.is_ascii() {
        return Err(invalid());
    }
    let digits =
        |pair: &[u8]| std::str::from_utf8(pair).ok().and_then(|pair| u8::from_str_radix(pair, 16).ok());
    let bytes: Option<Vec<u8>> = cursor.as_bytes().chunks(2).map(digits).collect();
    bytes.and_then(|bytes| codec::decode(&bytes).ok()).map(Some).ok_or_else(invalid)
}

/// Returns the next `limit` rows that `select` accepts, and the token of the next page. `rows` returns the
/// rows after a cursor.
pub fn scan_page<R, P: Copy + Serialize, T>(
    filter: &str,
    mut after: Option<P>,
    limit: usize,
    rows: impl Fn(Option<P>, usize) -> Vec<R>,
    cursor_of: impl Fn(&R) -> P,
    select: impl Fn(&R) -> Option<T>,
) -> (Vec<T>, String) {
    let mut found = Vec::new();
    let mut scanned = 0;
    loop {
        let wanted = (STEP_GROWTH * scanned).max(FIRST_STEP_ROWS).min(MAX_SCANNED_ROWS + 1 - scanned);
        let step = rows(after, wanted);
        let is_full = step.len() == wanted;
        for row in step {
            // The page is full, or the call has examined enough rows. The rest belongs to the next page.
            if found.len() == limit || scanned == MAX_SCANNED_ROWS {
                return (found, make_token(filter, &after));
            }
            scanned += 1;
            after = Some(cursor_of(&row));
            found.extend(select(&row));
        }
        if !is_full {
            return (found, String::new());
        }
    }
}

/// Truncates a list to one page. If there was more, the token has the key of the page's last record.
pub fn truncate_page<R: Copy, K: Serialize>(
    mut found: Vec<R>,
    limit: usize,
    filter: &str,
    key: impl Fn(R) -> K,
) -> (Vec<R>, String) {
    let has_more = found.len() > limit;
    found.truncate(limit);
    let token = match found.last() {
        Some(last) if has_more => make_token(filter, &key(*last)),
        _ => String::new(),
    };
    (found, token)
}
