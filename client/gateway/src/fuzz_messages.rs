//! Fuzzes the messages of hospitals, and the answers of platforms, which have the same form.

use crate::budget::MemoryBudget;
use crate::content::Content;
use crate::fields::Fields;
use crate::ids;
use crate::message::{Charset, Request};
use fuzz::{Decoded, Format, INPUTS};
use std::fs;
use std::path::Path;

const WORDS: &[&[u8]] = &[
    b"\"infno\":",
    b"\"msgid\":\"H41010000001202611231015300001\"",
    b"\"in\":[80,75,-1]",
    b"99999999999999.99",
    b"null",
    &[0xb2, 0xe2],
];

#[test]
fn fuzz_hospital_messages() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/gateway");
    let files = fs::read_dir(folder).expect("the messages").map(|file| file.expect("a file").path());
    let mut files: Vec<_> = files.filter(|path| path.extension().is_some_and(|end| end == "json")).collect();
    files.sort();
    let mut samples: Vec<Vec<u8>> = files.iter().map(|path| fs::read(path).expect("a message")).collect();
    let text = Charset::read(&samples[0]).into_owned();
    samples.push(text.encode_utf16().flat_map(u16::to_le_bytes).collect());
    samples.push(text.chars().map(u32::from).flat_map(u32::to_be_bytes).collect());
    let test = "--lib fuzz_hospital_messages";
    let format = Format {
        name: "gateway-message",
        test,
        samples,
        dictionary: WORDS,
        fix_checksums: None,
        inputs: INPUTS,
        memory_per_byte: 0,
    };
    fuzz::run(&format, |bytes| {
        let body =
            Content::decode_blocking(Vec::new(), bytes.to_vec().into(), 1 << 20, &MemoryBudget::new(0));
        let Some(text) = body.as_ref().ok().map(|body| Charset::read(&body.decoded)) else {
            return Decoded::Refused("no text".into());
        };
        let request = match Request::read(&text) {
            Ok(request) => request,
            Err(failure) => return Decoded::Refused(format!("{failure:?}")),
        };
        let hash = ids::hash(&request.institution, &request.infno, &request.msgid, "");
        ids::timestamp(&request.msgid).map(|at| ids::request(&hash, at));
        if let Ok(data) = request.input(&["data", "signIn"]) {
            for name in ["medfee_sumamt", "psn_no", "setl_id", "in"] {
                let fen = data.fen(name);
                let text = data.text(name);
                assert!(fen.is_err() || text.is_none() || fen.is_ok_and(|fen| fen.abs() < 1 << 54));
                data.bytes(name);
                data.list(name);
                text.and_then(|text| ids::position(&text));
            }
        }
        Decoded::Equivalent(Fields::parse(&text).expect("it was read").to_string().into_bytes())
    });
}
