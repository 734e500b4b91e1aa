//! The settings of this process and the last lines of its log, which `gongji debug bundle` asks for.

use parking_lot::Mutex;
use std::collections::VecDeque;

/// The most bytes of the log that are kept.
const LOG_MAX: usize = 1 << 20;

static SETTINGS: Mutex<String> = Mutex::new(String::new());
static LOG: Mutex<LastLines> = Mutex::new(LastLines(VecDeque::new()));

/// Keeps the settings, as `gongji config show` prints them.
pub fn keep_settings(text: String) {
    *SETTINGS.lock() = text;
}

/// Keeps whole lines of the log, and forgets the oldest ones.
pub fn keep_log(lines: &[u8]) {
    LOG.lock().add(lines, LOG_MAX);
}

pub(crate) fn settings() -> String {
    SETTINGS.lock().clone()
}

pub(crate) fn log() -> String {
    String::from_utf8_lossy(LOG.lock().0.make_contiguous()).into_owned()
}

struct LastLines(VecDeque<u8>);

impl LastLines {
    fn add(&mut self, lines: &[u8], bytes_max: usize) {
        self.0.extend(lines);
        while self.0.len() > bytes_max {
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
        let mut last = LastLines(VecDeque::new());
        last.add(b"one\ntwo\n", 10);
        last.add(b"three\n", 10);
        assert_eq!(last.0, b"two\nthree\n");
        last.add(b"longer than the limit\n", 10);
        assert!(last.0.is_empty());
    }
}
