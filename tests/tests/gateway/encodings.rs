//! A message in any encoding moves the same money as a plain one, or is refused.

use super::books::{Hospital, Row, groups};
use super::hospital::{gateway_for, message, outstanding_aid, settings, started};
use super::national::fen;
use super::pass_through::echo;
use super::platform::listen;
use super::unsigned;
use axum::Router;
use axum::body::{Bytes, to_bytes};
use axum::http::HeaderMap;
use axum::http::header::CONTENT_ENCODING;
use flate2::Compression;
use flate2::read::{DeflateDecoder, DeflateEncoder, GzDecoder, GzEncoder, ZlibDecoder, ZlibEncoder};
use gateway::Gateway;
use serde_json::{Value, json};
use std::io::Read;
use tests::harness::run;

/// An encoding on which a hospital and its platform agree.
#[derive(Clone, Copy)]
struct Encoding {
    header: &'static str,
    encode: fn(&[u8]) -> Vec<u8>,
    decode: fn(&[u8]) -> Vec<u8>,
}

const GZIP: Encoding = Encoding {
    header: "gzip",
    encode: |plain| all(GzEncoder::new(plain, Compression::fast())),
    decode: |body| all(GzDecoder::new(body)),
};
const UTF_16: Encoding = Encoding {
    header: "",
    encode: |plain| text(plain).encode_utf16().flat_map(u16::to_le_bytes).collect(),
    decode: |body| encoding_rs::UTF_16LE.decode(body).0.into_owned().into(),
};
const ENCODINGS: &[Encoding] = &[
    GZIP,
    Encoding { header: "", ..GZIP },
    Encoding {
        header: "deflate",
        encode: |plain| all(ZlibEncoder::new(plain, Compression::fast())),
        decode: |body| all(ZlibDecoder::new(body)),
    },
    Encoding {
        header: "Deflate",
        encode: |plain| all(DeflateEncoder::new(plain, Compression::fast())),
        decode: |body| all(DeflateDecoder::new(body)),
    },
    Encoding {
        header: "gzip, zstd",
        encode: |plain| zstd::encode_all(&(GZIP.encode)(plain)[..], 1).expect("compressed"),
        decode: |body| (GZIP.decode)(&zstd::decode_all(body).expect("zstd")),
    },
    Encoding {
        header: "gzip",
        encode: |plain| (GZIP.encode)(&all(ZlibEncoder::new(plain, Compression::fast()))),
        decode: |body| all(ZlibDecoder::new(&(GZIP.decode)(body)[..])),
    },
    Encoding {
        header: "",
        encode: |plain| zstd::encode_all(plain, 1).expect("compressed"),
        decode: |body| zstd::decode_all(body).expect("zstd"),
    },
    // One uncompressed block, and the empty last one.
    Encoding {
        header: "br",
        encode: |plain| [&((plain.len() - 1) << 4 | 1 << 20).to_le_bytes()[..3], plain, &[3]].concat(),
        decode: |body| body[3..body.len() - 1].into(),
    },
    Encoding { header: "UTF-8", encode: <[u8]>::to_vec, decode: <[u8]>::to_vec },
    UTF_16,
    Encoding {
        encode: |plain| {
            format!("\u{feff}{}", text(plain)).encode_utf16().flat_map(u16::to_be_bytes).collect()
        },
        ..UTF_16
    },
    Encoding {
        header: "x-gzip",
        encode: |plain| (GZIP.encode)(&(UTF_16.encode)(plain)),
        decode: |body| (UTF_16.decode)(&(GZIP.decode)(body)),
    },
    Encoding {
        header: "",
        encode: |plain| text(plain).chars().map(u32::from).flat_map(u32::to_le_bytes).collect(),
        decode: |body| {
            let units = body.as_chunks().0.iter().map(|unit| char::from_u32(u32::from_le_bytes(*unit)));
            units.collect::<Option<String>>().expect("UTF-32").into()
        },
    },
];

fn all(mut reader: impl Read) -> Vec<u8> {
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes).expect("it has this encoding");
    bytes
}

fn text(bytes: &[u8]) -> &str {
    str::from_utf8(bytes).expect("UTF-8")
}

impl Encoding {
    fn headers(self) -> HeaderMap {
        let value = Some(self.header).filter(|name| !name.is_empty());
        value.map(|name| (CONTENT_ENCODING, name.parse().expect("a value"))).into_iter().collect()
    }

    fn read(self, headers: &HeaderMap, body: &[u8]) -> Vec<u8> {
        if self.header.is_empty() || headers.contains_key(CONTENT_ENCODING) {
            (self.decode)(body)
        } else {
            body.into()
        }
    }

    async fn post(self, gateway: &Gateway, plain: &str) -> (HeaderMap, Bytes) {
        let mut head = unsigned();
        head.headers = self.headers();
        let (head, body) = gateway.answer(&head, (self.encode)(plain.as_bytes()).into()).await.into_parts();
        (head.headers, to_bytes(body, 1 << 20).await.expect("a body"))
    }
}

#[test]
fn aid_is_paid_reconciled_and_returned_in_every_encoding() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        for (number, &encoding) in ENCODINGS.iter().enumerate() {
            let platform = hospital.platform.clone();
            let routes = Router::new().fallback(async move |headers: HeaderMap, body: Bytes| {
                (
                    encoding.headers(),
                    (encoding.encode)(&platform.decide(&encoding.read(&headers, &body)).await),
                )
            });
            let gateway = gateway_for(&hospital.client, &listen(routes).await);
            let send = async |infno, data: &Value| -> Value {
                let (headers, body) = encoding.post(&gateway, &message(infno, &hospital.msgid(), data)).await;
                serde_json::from_slice(&encoding.read(&headers, &body)).expect("JSON")
            };

            let fee = json!({"psn_no": "PSNTEST-ID-1", "medfee_sumamt": 20, "insutype": "390", "med_type": "11", "memo": "𠮷"});
            let paid = Row::of(&send("2207", &fee).await);
            assert_eq!(paid.aid(), 900, "encoding {number}");
            let day = send("3201", &groups(std::slice::from_ref(&paid))[0]).await;
            assert_eq!(day["output"]["stmtinfo"]["stmt_rslt"], "0", "encoding {number}: {day}");
            let cancelled = Row::of(&send("2208", &paid.cancellation_data()).await);
            assert_eq!((cancelled.aid(), fen(&cancelled.0["psn_cash_pay"])), (-900, 0), "encoding {number}");
            assert_eq!(outstanding_aid(&hospital.client, paid.text("setl_id")).await, 0, "encoding {number}");
        }
    });
}

#[test]
fn other_requests_pass_in_every_encoding_and_undecodable_ones_are_refused() {
    run(async |_| {
        let (_cluster, client) = super::start_ledger().await;
        let gateway = started(&client, &settings(&echo().await, "max_request_size = '1MiB'"));
        for encoding in ENCODINGS {
            let other = r#"{"grant_type":"password"}"#;
            let (_, arrived) = encoding.post(&gateway, other).await;
            assert_eq!(arrived, [b"POST", &(encoding.encode)(other.as_bytes())[..]].concat());
        }
        for (encoding, cause) in [
            (Encoding { header: "compress", ..GZIP }, "Content-Encoding"),
            (Encoding { encode: |plain| (GZIP.encode)(plain)[..30].into(), ..GZIP }, "Content-Encoding"),
            (
                Encoding { encode: |plain| (GZIP.encode)(&[&vec![b' '; 1 << 20], plain].concat()), ..GZIP },
                "解压后超过",
            ),
        ] {
            let (_, refusal) = encoding.post(&gateway, &message("2208", "1", &json!({"setl_id": "1"}))).await;
            assert!(
                text(&refusal).contains(r#""infcode":-1"#) && text(&refusal).contains(cause),
                "{refusal:?}"
            );
        }
    });
}

/// A platform that shortens a name by bytes must not cost the patient her aid.
#[test]
fn a_character_that_is_cut_loses_no_aid() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let cut = |text: String| {
            let (before, after) = text.split_once('甲').expect("the character");
            [before.as_bytes(), &"甲".as_bytes()[..1], after.as_bytes()].concat()
        };
        let info = json!({"psn_name": "测试甲", "setl_id": "S1", "psn_cert_type": "01", "certno": "TEST-ID-1", "psn_cash_pay": 9});
        let settled = cut(json!({"infcode": 0, "output": {"setlinfo": info}}).to_string());
        let upstream = listen(axum::Router::new().fallback(async move || settled)).await;
        let request = cut(message("2207", &hospital.msgid(), &json!({"psn_name": "测试甲"})));
        let answer = gateway_for(&hospital.client, &upstream).answer(&unsigned(), request.into()).await;
        let body = axum::body::to_bytes(answer.into_body(), 1 << 20).await.expect("a body");
        assert_eq!(Row::of(&serde_json::from_slice(&body).expect("JSON")).aid(), 900);
    });
}
