//! Files with rows of payments: a ZIP archive with one text. The text is read line by line, and never held as
//! a whole.

use crate::error::GatewayError;
use bytes::Bytes;
use std::io::{BufRead, BufReader, BufWriter, Cursor, Read, Write};
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

/// The limit of an unpacked text. It is enough for a month's rows of the largest hospitals.
const MAX_TEXT_BYTES: u64 = 256 << 20;
/// The limit of its lines, with the empty ones.
const MAX_LINES: u32 = 2_000_000;
const MAX_LINE_BYTES: u64 = 64 << 10;

fn invalid(reason: &str) -> GatewayError {
    GatewayError::refused(format!("明细文件不正确：{reason}"))
}

fn damaged<E>(_: E) -> GatewayError {
    invalid("ZIP 已损坏，请重新生成并上传")
}

fn too_large() -> GatewayError {
    invalid(&format!("解压后超过 {} MiB，请缩短对账日期", MAX_TEXT_BYTES >> 20))
}

/// An archive with a text.
pub struct Archive {
    zip: ZipArchive<Cursor<Bytes>>,
    text: Entry,
}

#[derive(Clone)]
struct Entry {
    index: usize,
    name: String,
    /// The unpacked size, as the archive states it.
    size: u64,
}

impl Archive {
    /// Finds the text in any folder of the archive. Windows and macOS pack whole folders, and macOS adds
    /// files of its own.
    pub fn open(archive: Bytes) -> Result<Archive, GatewayError> {
        let mut zip =
            ZipArchive::new(Cursor::new(archive)).map_err(|_| invalid("应为含一个 TXT 文件的 ZIP"))?;
        let mut files = Vec::new();
        for index in 0..zip.len() {
            let file = zip.by_index_raw(index).map_err(damaged)?;
            // A name in GBK loses characters here, which does not matter.
            let name = String::from_utf8_lossy(file.name_raw()).into_owned();
            if !file.is_dir() && !name.starts_with("__MACOSX/") {
                files.push(Entry { index, name, size: file.size() });
            }
        }

        let texts: Vec<_> =
            files.iter().filter(|file| file.name.to_ascii_lowercase().ends_with(".txt")).collect();
        let text = match (&texts[..], &files[..]) {
            ([text], _) => (*text).clone(),
            ([], [file]) => file.clone(),
            ([], []) => return Err(invalid("ZIP 中没有文件")),
            _ => return Err(invalid("ZIP 中应只有一个 TXT 文件")),
        };
        Ok(Archive { zip, text })
    }

    /// The name of the text.
    pub fn name(&self) -> &str {
        &self.text.name
    }

    /// Refuses a text whose declared size is too large, without unpacking it.
    pub fn check_size(&self) -> Result<(), GatewayError> {
        if self.text.size > MAX_TEXT_BYTES { Err(too_large()) } else { Ok(()) }
    }

    /// Begins to unpack the text.
    pub fn lines(&mut self) -> Result<Lines<impl BufRead>, GatewayError> {
        let file = self.zip.by_index(self.text.index).map_err(|_| invalid("ZIP 无法解压，不能有密码"))?;
        Ok(Lines { reader: BufReader::new(file), line: Vec::new(), count: 0, bytes: 0 })
    }
}

/// The lines of a text. They stay bytes, because tabs and line ends are the same in UTF-8 and GBK.
pub struct Lines<R> {
    reader: R,
    line: Vec<u8>,
    count: u32,
    bytes: u64,
}

/// A line of a text.
pub struct Line<'a> {
    /// Its number, from 1.
    pub number: u32,
    /// Its bytes, with the line end.
    pub bytes: &'a [u8],
}

impl<R: BufRead> Lines<R> {
    /// The next line. Fails once the text passes a limit.
    pub fn next_line(&mut self) -> Result<Option<Line<'_>>, GatewayError> {
        self.line.clear();
        let mut limited = self.reader.by_ref().take(MAX_LINE_BYTES + 1);
        let length = limited.read_until(b'\n', &mut self.line).map_err(damaged)? as u64;
        if length == 0 {
            return Ok(None);
        }
        self.count += 1;
        self.bytes += length;
        if length > MAX_LINE_BYTES {
            Err(invalid(&format!("第 {} 行超过 {} KiB", self.count, MAX_LINE_BYTES >> 10)))
        } else if self.count > MAX_LINES {
            Err(invalid(&format!("超过 {MAX_LINES} 行，请缩短对账日期")))
        } else if self.bytes > MAX_TEXT_BYTES {
            Err(too_large())
        } else {
            Ok(Some(Line { number: self.count, bytes: &self.line }))
        }
    }
}

/// Writes an archive with one text. It is in memory, so no error is expected.
pub struct Packer(BufWriter<ZipWriter<Cursor<Vec<u8>>>>);

impl Packer {
    /// Begins a text with this name.
    pub fn new(name: &str) -> Result<Packer, GatewayError> {
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        zip.start_file(name, SimpleFileOptions::default()).map_err(|_| GatewayError::Unknown)?;
        Ok(Packer(BufWriter::new(zip)))
    }

    /// Adds to the text.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), GatewayError> {
        self.0.write_all(bytes).map_err(|_| GatewayError::Unknown)
    }

    /// Returns the archive.
    pub fn finish(self) -> Result<Vec<u8>, GatewayError> {
        let zip = self.0.into_inner().map_err(|_| GatewayError::Unknown)?;
        Ok(zip.finish().map_err(|_| GatewayError::Unknown)?.into_inner())
    }
}

/// Unpacks or packs on a thread of its own, because that may take seconds, and settlements must not wait for
/// it.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, GatewayError> + Send + 'static,
) -> Result<T, GatewayError> {
    tokio::task::spawn_blocking(work).await.map_err(|_| GatewayError::Unknown)?
}

/// An archive with a text, for tests.
#[cfg(test)]
pub fn packed(text: &[u8]) -> Bytes {
    let mut packer = Packer::new("rows.txt").expect("a name");
    packer.write(text).expect("written");
    packer.finish().expect("an archive").into()
}

/// The whole text of an archive, for tests.
#[cfg(test)]
pub fn unpacked(archive: impl Into<Bytes>) -> Result<Vec<u8>, GatewayError> {
    let mut archive = Archive::open(archive.into())?;
    let mut lines = archive.lines()?;
    let mut text = Vec::new();
    while let Some(line) = lines.next_line()? {
        text.extend_from_slice(line.bytes);
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn archive(files: &[(&str, &str)]) -> Vec<u8> {
        let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
        for (name, text) in files {
            match name.strip_suffix('/') {
                Some(folder) => {
                    archive.add_directory(folder, SimpleFileOptions::default()).expect("a folder")
                }
                None => {
                    archive.start_file(*name, SimpleFileOptions::default()).expect("a file");
                    archive.write_all(text.as_bytes()).expect("written");
                }
            }
        }
        archive.finish().expect("an archive").into_inner()
    }

    #[test]
    fn the_text_is_found_wherever_it_lies() {
        for files in [
            &[("a.txt", "1")][..],
            &[("rows/", ""), ("rows/a.TXT", "1")],
            &[("对账/", ""), ("对账/a.txt", "1"), ("__MACOSX/对账/._a.txt", "x")],
            &[("rows", "1")],
        ] {
            assert_eq!(unpacked(archive(files)), Ok(b"1".to_vec()), "{files:?}");
        }
    }

    #[test]
    fn a_file_that_is_not_understood_is_refused() {
        let error_of = |bytes: &[u8]| format!("{:?}", unpacked(bytes.to_vec()).expect_err("no text"));
        assert!(error_of(b"a\tb").contains("ZIP"));
        assert!(error_of(&archive(&[("rows/", "")])).contains("没有文件"));
        assert!(error_of(&archive(&[("a.txt", ""), ("b.txt", "")])).contains("只有一个"));
    }

    #[test]
    fn reading_ends_at_each_limit() {
        let error_after = |text: &[u8], count: u32, bytes: u64| {
            let mut lines = Lines { reader: text, line: Vec::new(), count, bytes };
            assert!(
                lines.next_line().is_ok_and(|line| line.is_some()),
                "the first line is within the limits"
            );
            format!("{:?}", lines.next_line().err())
        };
        assert!(error_after(b"\n\n", MAX_LINES - 1, 0).contains("超过 2000000 行"));
        assert!(error_after(b"\n\n", 0, MAX_TEXT_BYTES - 1).contains("超过 256 MiB"));
        let endless = [&b"\n"[..], &vec![0; 2 * MAX_LINE_BYTES as usize]].concat();
        assert!(error_after(&endless, 0, 0).contains("第 2 行超过 64 KiB"));
    }
}
