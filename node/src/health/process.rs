//! The settings of this process and the last lines of its log, which `gongji debug bundle` asks for.

use parking_lot::Mutex;
use std::collections::VecDeque;

/// The maximum number of bytes of the log that are kept.
const MAX_LOG_BYTES: usize = 1 << 20;

static SETTINGS: Mutex<String> = Mutex::new(String::new());
static LOG: Mutex<LogTail> = Mutex::new(LogTail(VecDeque::new()));

/// Keeps the settings, as `gongji config show` prints them.
pub fn record_settings(text: String) {
    *SETTINGS.lock() = text;
}

/// Keeps whole lines of the log, and forgets the oldest ones.
pub fn record_log(lines: &[u8]) {
    LOG.lock().add(lines, MAX_LOG_BYTES);
}

pub(crate) fn settings() -> String {
    SETTINGS.lock().clone()
}

pub(crate) fn log() -> String {
    String::from_utf8_lossy(LOG.lock().0.make_contiguous()).into_owned()
}

struct LogTail(VecDeque<u8>);

impl LogTail {
    fn add(&mut self, lines: &[u8], max_bytes: usize) {
        self.0.extend(lines);
        while self.0.len() > max_bytes {
            let first = self.0.iter().position(|byte| *byte == b'\n').map_or(self.0.len(), |end| end + 1);
            self.0.drain(..first);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_lines_are_forgotten_whole() {
        let mut last = LogTail(VecDeque::new());
        last.add(b"one\ntwo\n", 10);
        last.add(b"three\n", 10);
        assert_eq!(last.0, b"two\nthree\n");
        last.add(b"longer than the limit\n", 10);
        assert!(last.0.is_empty());
    }
}
