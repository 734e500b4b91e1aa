//! Decodes the body of a request or an answer that is compressed, or is a text in UTF-16 or UTF-32. A
//! platform or a hospital may read such a body, so the gateway must know what it says.

use crate::archive::blocking;
use crate::budget::{LARGE_MESSAGE_BYTES, MESSAGE_COPIES, MemoryBudget};
use crate::error::GatewayError;
use crate::message::{Charset, may_be_message, mentions};
use axum::http::{HeaderMap, header};
use bytes::Bytes;
use flate2::Compression;
use flate2::read::{DeflateDecoder, GzEncoder, MultiGzDecoder, ZlibDecoder, ZlibEncoder};
use std::io::{self, Read};

const BYTE_ORDER_MARK: char = '\u{feff}';
const MAX_CODINGS: usize = 2;
const CHUNK_BYTES: usize = 64 << 10;
/// The largest window of zstd in HTTP (RFC 9659), as a power of two.
const MAX_ZSTD_WINDOW_LOG: u32 = 23;

/// A body in both of its forms.
#[derive(Clone, Debug)]
pub struct Content {
    /// The body as it is sent and signed.
    pub encoded: Bytes,
    /// The body without compression. A text is in UTF-8 or GBK.
    pub decoded: Bytes,
    codings: Vec<String>,
    wide_text: Option<WideEncoding>,
}

impl Content {
    /// A body that is taken as it is.
    pub fn verbatim(body: Bytes) -> Content {
        Content { decoded: body.clone(), encoded: body, codings: Vec::new(), wide_text: None }
    }

    /// Fails if the content coding is unknown or damaged, or if the result has more than `limit` bytes.
    pub async fn decode(
        headers: &HeaderMap,
        body: Bytes,
        limit: usize,
        budget: &MemoryBudget,
    ) -> Result<Content, GatewayError> {
        let codings = content_codings(headers);
        if codings.is_empty() && coding_by_magic(&body).is_none() && WideEncoding::of(&body).is_none() {
            return Ok(Content::verbatim(body));
        }
        let budget = budget.clone();
        blocking(move || Content::decode_blocking(codings, body, limit, &budget)).await
    }

    pub(crate) fn decode_blocking(
        codings: Vec<String>,
        body: Bytes,
        limit: usize,
        budget: &MemoryBudget,
    ) -> Result<Content, GatewayError> {
        let decompressed = if codings.len() > MAX_CODINGS {
            Err(undecodable_error())
        } else {
            codings.iter().try_rfold(body.clone(), |bytes, coding| decompress(coding, &bytes, limit, budget))
        };
        let mut content = match decompressed {
            Ok(decoded) => Content { decoded, codings, ..Content::verbatim(body) },
            // The body is not compressed, although `Content-Encoding` says so.
            Err(_) if may_be_message(&body) || str::from_utf8(&body).is_ok() => Content::verbatim(body),
            Err(error) => return Err(error),
        };
        if let Some(coding) = undeclared_coding(&content.decoded) {
            content.decoded = decompress(coding, &content.decoded, limit, budget)?;
            content.codings.insert(0, coding.into());
        }
        content.wide_text = WideEncoding::of(&content.decoded);
        if let Some(wide_text) = content.wide_text {
            content.decoded = wide_text.read(&content.decoded).into();
        }
        Ok(content)
    }

    /// Encodes a changed body like this one. A coding without magic bytes is dropped, together with its
    /// header.
    pub fn replaced(&self, decoded: Bytes, headers: &mut HeaderMap) -> Content {
        let mut encoded = decoded.clone();
        if let Some(wide_text) = self.wide_text {
            encoded = wide_text.write(&Charset::read(&decoded)).into();
        }
        if let Some(coding) = coding_by_magic(&self.encoded).filter(|coding| self.codings == [*coding]) {
            encoded = compress(coding, &encoded).expect("it works in memory").into();
        } else if !self.codings.is_empty() {
            headers.remove(header::CONTENT_ENCODING);
        }
        Content { encoded, decoded, ..self.clone() }
    }
}

/// The codings in the order in which they were applied. Some programs name their charset in that header.
fn content_codings(headers: &HeaderMap) -> Vec<String> {
    let values = headers.get_all(header::CONTENT_ENCODING).iter();
    let names = values.flat_map(|value| value.as_bytes().split(|byte| *byte == b','));
    names
        .filter(|name| encoding_rs::Encoding::for_label(name).is_none())
        .map(|name| String::from_utf8_lossy(name).trim().to_ascii_lowercase().replace("x-gzip", "gzip"))
        .filter(|name| !name.is_empty() && name != "identity")
        .collect()
}

fn coding_by_magic(body: &[u8]) -> Option<&'static str> {
    match body {
        [0x1f, 0x8b, ..] => Some("gzip"),
        [0x78, ..] => Some("deflate"),
        [0x28, 0xb5, 0x2f, 0xfd, ..] => Some("zstd"),
        _ => None,
    }
}

/// The coding of a compressed message, whatever the headers say. None for other compressed files.
fn undeclared_coding(body: &[u8]) -> Option<&'static str> {
    let coding = coding_by_magic(body)?;
    let mut beginning = Vec::new();
    decoder(coding, body).ok()?.take(CHUNK_BYTES as u64).read_to_end(&mut beginning).ok()?;
    let is_national = ["infno", "infcode"].iter().any(|name| mentions(&beginning, name));
    (may_be_message(&beginning) && is_national).then_some(coding)
}

fn decoder<'a>(coding: &str, bytes: &'a [u8]) -> io::Result<Box<dyn Read + 'a>> {
    let has_zlib_header = bytes.first().is_some_and(|first| first & 0x0f == 8);
    Ok(match coding {
        "gzip" => Box::new(MultiGzDecoder::new(bytes)),
        "deflate" if has_zlib_header => Box::new(ZlibDecoder::new(bytes)),
        "deflate" => Box::new(DeflateDecoder::new(bytes)),
        "br" => Box::new(brotli_decompressor::Decompressor::new(bytes, CHUNK_BYTES)),
        "zstd" => {
            let mut decoder = zstd::Decoder::new(bytes)?;
            decoder.window_log_max(MAX_ZSTD_WINDOW_LOG)?;
            Box::new(decoder)
        }
        _ => return Err(io::ErrorKind::Unsupported.into()),
    })
}

fn decompress(
    coding: &str,
    bytes: &[u8],
    limit: usize,
    budget: &MemoryBudget,
) -> Result<Bytes, GatewayError> {
    let mut decoder = decoder(coding, bytes).map_err(|_| undecodable_error())?;
    let mut reservation = budget.reservation();
    let mut decoded = Vec::new();
    while decoder
        .by_ref()
        .take(CHUNK_BYTES as u64)
        .read_to_end(&mut decoded)
        .map_err(|_| undecodable_error())?
        > 0
    {
        if decoded.len() > limit {
            return Err(GatewayError::refused(format!("报文解压后超过 {limit} 字节，本次未办理")));
        }
        if decoded.len() > LARGE_MESSAGE_BYTES {
            reservation.grow_to(decoded.len() * MESSAGE_COPIES)?;
        }
    }
    Ok(reservation.attach(decoded))
}

/// Compresses with a coding of [`coding_by_magic`].
fn compress(coding: &str, bytes: &[u8]) -> io::Result<Vec<u8>> {
    let mut compressed = Vec::new();
    match coding {
        "gzip" => GzEncoder::new(bytes, Compression::fast()).read_to_end(&mut compressed)?,
        "deflate" => ZlibEncoder::new(bytes, Compression::fast()).read_to_end(&mut compressed)?,
        _ => zstd::stream::read::Encoder::new(bytes, 1)?.read_to_end(&mut compressed)?,
    };
    Ok(compressed)
}

fn undecodable_error() -> GatewayError {
    GatewayError::invalid_field(
        "Content-Encoding",
        "无法解压：应为完整的 gzip、deflate、br 或 zstd，本次未办理",
    )
}

#[derive(Clone, Copy, Debug)]
struct WideEncoding {
    unit_bytes: usize,
    is_big_endian: bool,
    has_mark: bool,
}

impl WideEncoding {
    /// Recognizes a text that begins with a byte order mark or a character of ASCII, as parsers of JSON do.
    fn of(bytes: &[u8]) -> Option<WideEncoding> {
        [(4, true), (4, false), (2, true), (2, false)].into_iter().find_map(|(unit_bytes, is_big_endian)| {
            let form = WideEncoding { unit_bytes, is_big_endian, has_mark: false };
            let first = char::from_u32(form.units(bytes).next()?)?;
            let has_mark = first == BYTE_ORDER_MARK;
            (has_mark || first.is_ascii_graphic() || first.is_ascii_whitespace())
                .then_some(WideEncoding { has_mark, ..form })
        })
    }

    fn units(self, bytes: &[u8]) -> impl Iterator<Item = u32> {
        let append = |unit: u32, byte: &u8| unit << 8 | u32::from(*byte);
        bytes.chunks_exact(self.unit_bytes).map(move |unit| {
            if self.is_big_endian { unit.iter().fold(0, append) } else { unit.iter().rfold(0, append) }
        })
    }

    /// Invalid characters are replaced, because a lenient platform would read the rest.
    fn read(self, bytes: &[u8]) -> String {
        let units = self.units(bytes);
        if self.unit_bytes == 2 {
            String::from_utf16_lossy(&units.map(|unit| unit as u16).collect::<Vec<_>>())
        } else {
            units.map(|unit| char::from_u32(unit).unwrap_or(char::REPLACEMENT_CHARACTER)).collect()
        }
    }

    fn write(self, text: &str) -> Vec<u8> {
        let text = if self.has_mark { format!("{BYTE_ORDER_MARK}{text}") } else { text.to_owned() };
        match (self.unit_bytes, self.is_big_endian) {
            (2, true) => text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            (2, false) => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            (_, true) => text.chars().map(u32::from).flat_map(u32::to_be_bytes).collect(),
            (_, false) => text.chars().map(u32::from).flat_map(u32::to_le_bytes).collect(),
        }
    }
}
