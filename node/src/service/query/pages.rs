//! Splits lists into pages.

use ::ledger::codec;
use proto::status;
use proto::v1::Reason;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::Status;

/// The most rows of a page, and the default number.
const PAGE_MAX: u32 = 1_000;
const PAGE_USUAL: u32 = 100;
/// The most rows that one call examines, in total and in one step.
const SCAN_MAX: usize = 20_000;
const SCAN_STEP: usize = 500;

/// The number of rows for a requested page size.
pub fn page_rows(asked: u32) -> usize {
    (if asked == 0 { PAGE_USUAL } else { asked.min(PAGE_MAX) }) as usize
}

/// Creates a page token: the position for the next page, and a hash of the query. A token of
/// another query is refused.
pub fn make_token(filter: &str, place: &impl Serialize) -> String {
    let mut token = format!("{:08x}", crc32fast::hash(filter.as_bytes()));
    for byte in codec::encode(place) {
        token.push_str(&format!("{byte:02x}"));
    }
    token
}

/// Reads the position from a page token. None for the first page.
pub fn read_token<P: DeserializeOwned>(filter: &str, token: &str) -> Result<Option<P>, Status> {
    if token.is_empty() {
        return Ok(None);
    }
    let invalid = || status::status(Reason::PageTokenInvalid, "");
    let (check, place) = token.split_at_checked(8).ok_or_else(invalid)?;
    if check != format!("{:08x}", crc32fast::hash(filter.as_bytes())) || !place.is_ascii() {
        return Err(invalid());
    }
    let digits =
        |pair: &[u8]| std::str::from_utf8(pair).ok().and_then(|pair| u8::from_str_radix(pair, 16).ok());
    let bytes: Option<Vec<u8>> = place.as_bytes().chunks(2).map(digits).collect();
    bytes.and_then(|bytes| codec::decode(&bytes).ok()).map(Some).ok_or_else(invalid)
}

/// Returns the next `most` rows that match, and the token of the next page. `rows` returns rows
/// after a position.
pub fn page<R, P: Copy + Serialize, T>(
    filter: &str,
    mut behind: Option<P>,
    most: usize,
    rows: impl Fn(Option<P>, usize) -> Vec<R>,
    place: impl Fn(&R) -> P,
    wanted: impl Fn(&R) -> Option<T>,
) -> (Vec<T>, String) {
    let mut found = Vec::new();
    let mut scanned = 0;
    loop {
        let step = rows(behind, SCAN_STEP);
        let full = step.len() == SCAN_STEP;
        for row in step {
            // The page is full, or the call has examined enough rows. The rest belongs to the next
            // page.
            if found.len() == most || scanned == SCAN_MAX {
                return (found, make_token(filter, &behind));
            }
            scanned += 1;
            behind = Some(place(&row));
            found.extend(wanted(&row));
        }
        if !full {
            return (found, String::new());
        }
    }
}

/// Cuts a list to one page. If there was more, the token has the key of the page's last record.
pub fn cut<R: Copy, K: Serialize>(
    mut found: Vec<R>,
    most: usize,
    filter: &str,
    key: impl Fn(R) -> K,
) -> (Vec<R>, String) {
    let is_more = found.len() > most;
    found.truncate(most);
    let last = found.last().filter(|_| is_more);
    let token = last.map(|last| make_token(filter, &key(*last))).unwrap_or_default();
    (found, token)
}
