//! The messages in `tests/gateway/`, and their answers in `answers.txt` there.

use super::message_time;
use axum::body::to_bytes;
use axum::response::Response;
use std::fmt::Write as _;
use std::fs;
use std::io::{Cursor, Read, Write};
use std::path::{Path, PathBuf};
use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

/// The hospitals that send the messages. The first one is that of the files.
pub const HOSPITALS: [&str; 3] = ["H41010000001", "H32050000001", "H11000000001"];
/// The time in the files, in 14 digits.
const RECORDED_TIME: &str = "20261123101530";
const RECORDED_DATE: &str = "2026-11-23";
/// The settlement that the cancellation in the files names.
const SETTLEMENT: &str = "410100G00000000013110000";
/// Fields that differ from run to run.
const VARYING: [&str; 9] = [
    "sign_no",
    "sign_time",
    "setl_id",
    "setl_time",
    "refmsg_time",
    "respond_time",
    "inf_refmsgid",
    "file_qury_no",
    "dld_endtime",
];

/// The folder of the messages, with the keys for all tests.
pub fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("gateway")
}

/// The time of a hospital, in the two forms of the files.
pub struct Moment {
    digits: String,
    date: String,
}

impl Moment {
    /// The time now.
    pub fn now() -> Moment {
        let digits = message_time();
        let date = format!("{}-{}-{}", &digits[..4], &digits[4..6], &digits[6..8]);
        Moment { digits, date }
    }
}

fn replaced(text: &[u8], from: &str, to: &str) -> Vec<u8> {
    let mut found = Vec::with_capacity(text.len());
    let mut remaining = text;
    while let Some(offset) = remaining.windows(from.len()).position(|part| part == from.as_bytes()) {
        found.extend([&remaining[..offset], to.as_bytes()].concat());
        remaining = &remaining[offset + from.len()..];
    }
    [&found, remaining].concat()
}

/// A message as the hospital sends it now.
pub fn message(name: &str, now: &Moment, hospital: &str) -> Vec<u8> {
    let text = fs::read(folder().join(name).with_extension("json")).expect("a message");
    let short = [&RECORDED_TIME[2..], &now.digits[2..]];
    let changes = [[RECORDED_TIME, &now.digits], short, [RECORDED_DATE, &now.date], [HOSPITALS[0], hospital]];
    changes.into_iter().fold(text, |text, [from, to]| replaced(&text, from, to))
}

/// The text of a field that is written as text.
fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.split(&format!("\"{name}\":\"")).nth(1)?.split('"').next()
}

/// Writes an answer as it would be on the day of the files.
fn normalised(answer: &str, now: &Moment, hospital: &str) -> String {
    let mut text = answer.to_owned();
    for name in VARYING {
        if let Some(value) = field(answer, name) {
            text = text.replace(&format!("\"{name}\":\"{value}\""), &format!("\"{name}\":\"…\""));
        }
    }
    let number =
        text.split("流水号:").nth(1).and_then(|after_label| after_label.split('"').next()).map(str::to_owned);
    let text = number.map_or(text.clone(), |number| text.replace(&number, "…"));
    let text = text.replace(&now.digits, RECORDED_TIME).replace(&now.digits[2..], &RECORDED_TIME[2..]);
    text.replace(hospital, HOSPITALS[0])
}

/// A ZIP archive with a text.
pub fn zip_text(text: &str) -> Vec<u8> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    archive.start_file("rows.txt", SimpleFileOptions::default()).expect("a file");
    archive.write_all(text.as_bytes()).expect("written");
    archive.finish().expect("an archive").into_inner()
}

/// Sends all messages of a day, and returns the answers.
pub async fn replay(now: &Moment, hospital: &str, send: impl AsyncFn(Vec<u8>) -> Response) -> String {
    let ask = async |body: Vec<u8>| {
        let answer = send(body).await;
        let status = answer.status().as_u16();
        (status, to_bytes(answer.into_body(), 1 << 20).await.expect("a body"))
    };
    let mut all = String::new();
    let mut settlement = String::new();
    let mut file = String::new();
    let order = [
        "01-sign-in",
        "02-person",
        "03-pre-settle",
        "13-pre-settle-gbk",
        "04-settle-unanswered",
        "07-reverse",
        "05-settle",
        "12-settle-again",
        "09-totals",
        "10-rows",
        "06-cancel",
        "08-reverse-cancelled",
        "11-unknown",
    ];
    let upload = |input: &str| {
        let head = format!(r#""msgid":"{hospital}{}9101","fixmedins_code":"{hospital}""#, now.digits);
        format!("{{{head},{input}}}").into_bytes()
    };
    for name in order {
        let mut body = message(name, now, hospital);
        if name == "10-rows" {
            let rows = format!(
                "{settlement}\t410100G9100000000001\t41\t1200\t600\t500\t0\tnull\n{SETTLEMENT}\tM\t41\t5\t0\t5\t0\tnull\n"
            );
            let input = format!(
                r#""infno":"9101","input":{{"fsUploadIn":{{"in":{:?},"filename":"a"}}}}"#,
                zip_text(&rows)
            );
            let (_, answer) = ask(upload(&input)).await;
            let number =
                field(&String::from_utf8_lossy(&answer), "file_qury_no").expect("a number").to_owned();
            body = replaced(&body, r#""file_qury_no":"0""#, &format!(r#""file_qury_no":"{number}""#));
        }
        let (status, answer) = ask(replaced(&body, SETTLEMENT, &settlement)).await;
        let answer = String::from_utf8_lossy(&answer).into_owned();
        writeln!(all, "{name} {status}\n{}\n", normalised(&answer, now, hospital)).expect("written");
        match name {
            "05-settle" => settlement = field(&answer, "setl_id").expect("it was paid").to_owned(),
            "10-rows" => file = field(&answer, "file_qury_no").expect("a file").to_owned(),
            _ => {}
        }
    }
    let input = format!(r#""infno":"9102","input":{{"fsDownloadIn":{{"file_qury_no":"{file}"}}}}"#);
    let (_, archive) = ask(upload(&input)).await;
    all + "The file of 10-rows\n" + &unzip_text(&archive)
}

/// The text in an archive of one file.
pub fn unzip_text(archive: &[u8]) -> String {
    let mut text = String::new();
    let mut archive = ZipArchive::new(Cursor::new(archive)).expect("an archive");
    archive.by_index(0).expect("a file").read_to_string(&mut text).expect("a text");
    text
}

/// Compares answers with the file. `UPDATE_GOLDENFILES=1` writes it.
pub fn assert_golden(answers: &str) {
    let path = folder().join("answers.txt");
    if std::env::var_os("UPDATE_GOLDENFILES").is_some() {
        fs::write(&path, answers).expect("written");
    }
    let expected = fs::read_to_string(&path).expect("the answers");
    for (found, expected) in answers.lines().zip(expected.lines()) {
        assert_eq!(found, expected);
    }
    assert_eq!(answers.len(), expected.len());
}
