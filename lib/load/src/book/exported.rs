//! The column with the time of an export. The rejected rows and the conflicts of an update have it, because correcting
//! them gives their file a new time.

use super::BookRows;
use prost_types::Timestamp;
use spreadsheet::text::parse_time;
use std::time::SystemTime;

pub(crate) const COLUMN: &str = "exported_at";

/// A time in a form that spreadsheets leave alone.
pub(crate) fn format(time: SystemTime) -> String {
    Timestamp { nanos: 0, ..time.into() }.to_string()
}

impl BookRows {
    /// The time in the current row, if it has one. Without a zone, it is that of Beijing.
    pub(crate) fn exported_at(&self) -> Result<Option<SystemTime>, String> {
        if self.text(COLUMN).is_empty() {
            return Ok(None);
        }
        // A workbook shows midnight as a day.
        let parse = |text: &str| {
            parse_time(text)
                .or_else(|| parse_time(&format!("{text} 00:00")))
                .and_then(|time| time.try_into().ok())
        };
        self.value(COLUMN, || tr!("a time such as 2027-01-05 02:00:00"), parse).map(Some)
    }
}
