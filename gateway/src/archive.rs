//! Files with rows of payments: a ZIP archive with one text.

use crate::error::GatewayError;
use crate::message::Charset;
use std::io::{Cursor, Read, Write};
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

/// The limit of an unpacked text. It is enough for a month's rows of the largest hospitals.
const MAX_TEXT_BYTES: u64 = 64 << 20;

/// A text with its name in the archive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchivedText {
    /// The name.
    pub name: String,
    /// The text.
    pub text: String,
    /// Its encoding.
    pub charset: Charset,
}

impl ArchivedText {
    /// A text in UTF-8.
    pub fn new(name: &str, text: String) -> ArchivedText {
        ArchivedText { name: name.to_owned(), text, charset: Charset::Utf8 }
    }

    /// Reads the text from any folder of the archive. Windows and macOS pack whole folders, and macOS adds files of its own.
    pub fn unpack(archive: &[u8]) -> Result<ArchivedText, GatewayError> {
        let invalid = |reason: &str| GatewayError::refused(format!("明细文件不正确：{reason}"));
        let mut archive =
            ZipArchive::new(Cursor::new(archive)).map_err(|_| invalid("应为含一个 TXT 文件的 ZIP"))?;
        let mut files = Vec::new();
        for index in 0..archive.len() {
            let file = archive.by_index_raw(index).map_err(|_| invalid("ZIP 已损坏，请重新生成并上传"))?;
            // A name in GBK loses characters here, which does not matter.
            let name = String::from_utf8_lossy(file.name_raw()).into_owned();
            if !file.is_dir() && !name.starts_with("__MACOSX/") {
                files.push((index, name));
            }
        }

        let is_text = |(_, name): &&(usize, String)| name.to_ascii_lowercase().ends_with(".txt");
        let texts: Vec<_> = files.iter().filter(is_text).collect();
        let (index, name) = match (&texts[..], &files[..]) {
            ([text], _) => (*text).clone(),
            ([], [file]) => file.clone(),
            ([], []) => return Err(invalid("ZIP 中没有文件")),
            _ => return Err(invalid("ZIP 中应只有一个 TXT 文件")),
        };

        let mut bytes = Vec::new();
        let file = archive.by_index(index).map_err(|_| invalid("ZIP 无法解压，不能有密码"))?;
        file.take(MAX_TEXT_BYTES + 1)
            .read_to_end(&mut bytes)
            .map_err(|_| invalid("ZIP 已损坏，请重新生成并上传"))?;
        if bytes.len() as u64 > MAX_TEXT_BYTES {
            return Err(invalid("解压后超过 64 MB，请缩短对账日期"));
        }
        let charset = Charset::of(&bytes);
        let text = Charset::read(&bytes).ok_or_else(|| invalid("TXT 既不是 UTF-8 也不是 GBK"))?.into_owned();
        Ok(ArchivedText { name, text, charset })
    }

    /// Packs the text.
    pub fn pack(self) -> Result<Vec<u8>, GatewayError> {
        let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
        let written = archive.start_file(self.name, SimpleFileOptions::default()).and_then(|()| {
            archive.write_all(&self.charset.write(self.text))?;
            archive.finish()
        });
        Ok(written.map_err(|_| GatewayError::Unknown)?.into_inner())
    }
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
            let found = ArchivedText::unpack(&archive(files)).expect("a text");
            assert_eq!(found.text, "1", "{files:?}");
        }
    }

    #[test]
    fn a_file_that_is_not_understood_is_refused() {
        let error_of = |bytes: &[u8]| format!("{:?}", ArchivedText::unpack(bytes).expect_err("no text"));
        assert!(error_of(b"a\tb").contains("ZIP"));
        assert!(error_of(&archive(&[("rows/", "")])).contains("没有文件"));
        assert!(error_of(&archive(&[("a.txt", ""), ("b.txt", "")])).contains("只有一个"));
    }

    #[test]
    fn a_text_survives_packing() {
        for charset in [Charset::Utf8, Charset::Gbk] {
            let text = ArchivedText { charset, ..ArchivedText::new("a.txt", "测试\t1\n".into()) };
            assert_eq!(ArchivedText::unpack(&text.clone().pack().expect("an archive")), Ok(text));
        }
    }
}
