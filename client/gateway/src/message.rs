//! Messages of the national interface: the head around every request and every answer.

use crate::clock;
use crate::error::GatewayError;
use crate::fields::{Fields, MAX_FIELDS};
use crate::ids;
use encoding_rs::{GB18030, UTF_8};
use std::borrow::Cow;
use std::time::SystemTime;

const MAX_CODE_LENGTH: usize = 12;

/// The number of a reversal (冲正).
pub const REVERSAL: &str = "2601";

/// The encoding of texts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Charset {
    /// UTF-8.
    #[default]
    Utf8,
    /// GBK, the code page of Chinese Windows.
    Gbk,
}

impl Charset {
    /// Detects the encoding of a text. It tolerates partial characters, which programs leave when they
    /// truncate a field by bytes.
    pub fn of(bytes: &[u8]) -> Charset {
        if str::from_utf8(bytes).is_ok() {
            return Charset::Utf8;
        }
        // Chinese characters begin with such a byte in UTF-8. In GBK, only rare ones do.
        let begins_character = |byte: &u8| *byte >= 0xe0;
        let has_only_cuts =
            bytes.utf8_chunks().all(|chunk| chunk.invalid().first().is_none_or(begins_character));
        let has_whole_one =
            bytes.utf8_chunks().any(|chunk| chunk.valid().as_bytes().iter().any(begins_character));
        let is_gbk = || GB18030.decode_without_bom_handling_and_without_replacement(bytes).is_some();
        if has_only_cuts && (has_whole_one || !is_gbk()) { Charset::Utf8 } else { Charset::Gbk }
    }

    /// Reads a text in UTF-8 or GBK. Invalid characters are replaced, because a lenient program would read
    /// the rest.
    pub fn read(bytes: &[u8]) -> Cow<'_, str> {
        match Charset::of(bytes) {
            Charset::Utf8 => UTF_8.decode_with_bom_removal(bytes).0,
            Charset::Gbk => GB18030.decode_without_bom_handling(bytes).0,
        }
    }

    /// Writes a text.
    pub fn write(self, text: String) -> Vec<u8> {
        match self {
            Charset::Utf8 => text.into_bytes(),
            Charset::Gbk => GB18030.encode(&text).0.into_owned(),
        }
    }

    /// The name in headers.
    pub const fn name(self) -> &'static str {
        match self {
            Charset::Utf8 => "utf-8",
            Charset::Gbk => "gbk",
        }
    }
}

/// The ways in which the programs of an institution differ from others.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Quirks {
    /// True if `infcode` is a text.
    pub infcode_as_text: bool,
    /// The encoding of the gateway's own answers.
    pub charset: Charset,
    /// True if the mutual aid is reported separately from `acct_pay`, not as a part of it.
    pub aid_beside_account: bool,
    /// True if `stmt_rslt` is one digit.
    pub stmt_rslt_as_digit: bool,
    /// True if the platform checks `input` against `cainfo`, so that the gateway cannot change it.
    pub is_input_signed: bool,
}

impl Quirks {
    /// The value of `acct_pay` for the part of the own account and the aid.
    pub fn account(self, own: i64, aid: i64) -> i64 {
        if self.aid_beside_account { own } else { own + aid }
    }
}

/// The transactions that move money.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoneyTransaction {
    /// A dry run of a settlement (预结算).
    DryRun,
    /// A settlement (结算).
    Settle,
    /// The cancellation of a settlement (撤销).
    Cancel,
}

/// The numbers of settlements: of pharmacies, outpatients and inpatients.
pub const SETTLEMENTS: [&str; 3] = ["2102", "2207", "2304"];
/// The numbers of their cancellations.
pub const CANCELLATIONS: [&str; 3] = ["2103", "2208", "2305"];

impl MoneyTransaction {
    /// Reads the number of a transaction. Returns none for those that move no money. 21xx are of pharmacies,
    /// 22xx of outpatients, and 23xx of inpatients.
    pub fn of(infno: &str) -> Option<MoneyTransaction> {
        match infno {
            "2101" | "2206" | "2303" => Some(MoneyTransaction::DryRun),
            "2102" | "2207" | "2304" => Some(MoneyTransaction::Settle),
            "2103" | "2208" | "2305" => Some(MoneyTransaction::Cancel),
            _ => None,
        }
    }
}

/// The number of a transaction without the letter that may follow it.
pub fn base_infno(infno: &str) -> &str {
    infno.trim_end_matches(|letter: char| letter.is_ascii_alphabetic())
}

/// True if a body may be a message. Decoding a file would only take time and memory.
pub fn may_be_message(body: &[u8]) -> bool {
    body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body).trim_ascii_start().starts_with(b"{")
}

/// True if a body of any format contains `name` as a whole word, ignoring case.
pub fn mentions(body: &[u8], name: &str) -> bool {
    body.split(|byte| !byte.is_ascii_alphabetic()).any(|word| word.eq_ignore_ascii_case(name.as_bytes()))
}

/// True if a body is meant as a message of the national interface, even if it is a broken one.
pub fn is_national(body: &[u8]) -> bool {
    may_be_message(body)
        && match Fields::parse(&Charset::read(body)) {
            Some(head) => head.text("infno").is_some(),
            None => mentions(body, "infno"),
        }
}

/// The refusal of a text that is no JSON object. It gives the position but quotes nothing, because the text
/// may have a name.
fn not_json(text: &str) -> GatewayError {
    match serde_json::from_str::<serde::de::IgnoredAny>(text) {
        Ok(_) if text.trim_start().starts_with('{') => {
            GatewayError::refused(format!("报文不正确：字段名无法读取，或字段超过 {MAX_FIELDS} 个"))
        }
        Ok(_) => GatewayError::refused("报文不正确：不是 JSON 对象"),
        Err(at) => GatewayError::refused(format!(
            "报文不正确：不是 JSON，错误在第 {} 行第 {} 列",
            at.line(),
            at.column()
        )),
    }
}

/// A request.
#[derive(Clone, Debug)]
pub struct Request {
    /// The number of the transaction without the letter that may follow it: "2207".
    pub infno: String,
    /// The sender's id of the message. Empty if it has none.
    pub msgid: String,
    /// The code of the hospital or pharmacy. Empty if the message names none.
    pub institution: String,
    /// The area in which the person is treated.
    pub area: String,
    /// The number of the sign-in.
    pub sign_no: Option<String>,
    /// True if `input` is a text with JSON in it, which the gateway reads only to return aid.
    pub has_quoted_input: bool,
    /// True if `cainfo` is filled. It may be a signature of `input`.
    pub has_cainfo: bool,
    input: Fields,
}

impl Request {
    /// Reads a request in UTF-8 or GBK.
    pub fn decode(body: &[u8]) -> Result<Request, GatewayError> {
        Request::read(&Charset::read(body))
    }

    /// Reads a request. Fields that are not needed may be missing.
    pub fn read(text: &str) -> Result<Request, GatewayError> {
        let head = Fields::parse(text).ok_or_else(|| not_json(text))?;
        // The codes are written to the log, so they must not be able to hold a name.
        let code = |name: &str| {
            let code = head.required(name)?;
            let is_code =
                code.len() <= MAX_CODE_LENGTH && code.bytes().all(|byte| byte.is_ascii_alphanumeric());
            if is_code { Ok(code) } else { Err(GatewayError::invalid_field(name, "应为字母和数字")) }
        };
        let infno = base_infno(&code("infno")?).to_owned();
        let msgid = head.text("msgid").unwrap_or_default();
        let institution = match head.text("fixmedins_code") {
            Some(_) => code("fixmedins_code")?,
            None => ids::institution(&msgid).unwrap_or_default().to_owned(),
        };
        let quoted_input = head.text("input").filter(|input| input.starts_with('{'));
        let undoes = infno == REVERSAL || MoneyTransaction::of(&infno) == Some(MoneyTransaction::Cancel);
        let input = head.object("input").or_else(|| Fields::parse(quoted_input.as_ref().filter(|_| undoes)?));
        Ok(Request {
            infno,
            msgid,
            institution,
            area: head.text("mdtrtarea_admvs").unwrap_or_default(),
            sign_no: head.text("sign_no"),
            has_quoted_input: quoted_input.is_some(),
            has_cainfo: head.text("cainfo").is_some(),
            input: input.unwrap_or_default(),
        })
    }

    /// Refuses a request without an id or an institution.
    pub fn check_head(&self) -> Result<(), GatewayError> {
        let needed = [("msgid", &self.msgid), ("fixmedins_code", &self.institution)];
        let missing = needed.into_iter().find(|(_, value)| value.is_empty());
        missing.map_or(Ok(()), |(name, _)| Err(GatewayError::invalid_field(name, "不能为空")))
    }

    /// The object in `input` with one of these names.
    pub fn input(&self, names: &[&str]) -> Result<Fields, GatewayError> {
        let found = names.iter().find_map(|name| self.input.object(name));
        found.ok_or_else(|| {
            GatewayError::invalid_field(&format!("input.{}", names.first().unwrap_or(&"data")), "不能为空")
        })
    }

    /// The objects in a list in `input`.
    pub fn inputs(&self, name: &str) -> Vec<Fields> {
        self.input.list(name)
    }
}

/// The result of a transaction that was done.
#[derive(Clone, Debug, Default)]
pub struct Output {
    /// The field `output`. None if it is null.
    pub output: Option<Fields>,
    /// The rows of a query whose `output` is a list instead.
    pub rows: Option<Vec<Fields>>,
    /// The field `warn_msg`.
    pub warning: Option<String>,
}

impl Output {
    /// A result with one object in `output`.
    pub fn with(name: &str, value: Fields) -> Output {
        Output { output: Some(Fields::default().with(name, value)), ..Output::default() }
    }
}

/// A new id for an answer (`inf_refmsgid`): the area, the time, and ten random digits.
fn answer_id(area: &str, now: SystemTime) -> String {
    let number = uuid::Uuid::now_v7().as_u128() % 10_000_000_000;
    format!("{area:0<6}{}{number:010}", &clock::digits(now)[..clock::TIME_DIGITS])
}

/// Writes an answer.
pub fn answer(
    result: Result<Output, &str>,
    quirks: Quirks,
    area: &str,
    received: SystemTime,
    now: SystemTime,
) -> Fields {
    let code = if result.is_ok() { 0 } else { -1 };
    let error_message = result.as_ref().err().copied().unwrap_or("success");
    let id = result.is_ok().then(|| answer_id(area, now));
    let output = result.unwrap_or_default();

    let mut fields = Fields::default();
    match output.rows {
        Some(rows) => fields.set("output", rows),
        None => fields.set("output", output.output),
    }
    if quirks.infcode_as_text {
        fields.set("infcode", code.to_string());
    } else {
        fields.set("infcode", code);
    }
    fields
        .with("warn_msg", output.warning)
        .with("cainfo", None::<()>)
        .with("err_msg", error_message)
        .with("refmsg_time", clock::digits(received))
        .with("signtype", None::<()>)
        .with("respond_time", clock::digits(now))
        .with("inf_refmsgid", id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_come_in_two_encodings() {
        let text = r#"{"opter_name":"测试"}"#;
        for charset in [Charset::Utf8, Charset::Gbk] {
            assert_eq!(Charset::read(&charset.write(text.into())), text);
        }
        let marked = format!("\u{feff}{text}");
        assert_eq!(Charset::read(marked.as_bytes()), text);
    }

    #[test]
    fn a_character_that_is_cut_spoils_nothing_else() {
        for (charset, kept_bytes) in [(Charset::Utf8, 1), (Charset::Utf8, 2), (Charset::Gbk, 1)] {
            for name in ["测", "测试", "测试医院"] {
                let cut = &charset.write("甲".into())[..kept_bytes];
                let bytes = [&charset.write(format!(r#"{{"name":"{name}"#)), cut, br#"","fee":5}"#].concat();
                assert_eq!(Charset::of(&bytes), charset);
                assert_eq!(Charset::read(&bytes), format!(r#"{{"name":"{name}{}","fee":5}}"#, '\u{fffd}'));
            }
        }
    }

    #[test]
    fn only_four_fields_of_the_head_are_needed() {
        let text = r#"{"infno":"2207A","msgid":"M","fixmedins_code":"H41010000001","serv_code":"TEST","sign_no":null}"#;
        let request = Request::read(text).expect("a request");
        assert_eq!((request.infno.as_str(), request.sign_no), ("2207", None));
        assert!(Request::read(&text.replace("H41010000001", "测试医院")).is_err());
        let missing = Request::read(&text.replace("msgid", "id")).expect("a request").check_head();
        assert_eq!(missing, Err(GatewayError::refused("报文不正确：msgid 不能为空")));
        let named = Request::read(r#"{"infno":"9001","msgid":"H41010000001202611231015300001"}"#);
        assert_eq!(named.expect("a request").institution, "H41010000001");
    }

    #[test]
    fn a_head_with_endless_fields_is_refused() {
        let text = format!(r#"{{{}"infno":"9001"}}"#, r#""a":0,"#.repeat(MAX_FIELDS));
        assert!(format!("{:?}", Request::read(&text)).contains("字段超过 4096 个"));
    }

    #[test]
    fn an_answer_has_the_form_of_its_institution() {
        let at = std::time::UNIX_EPOCH;
        let quirks = Quirks::default();
        assert!(
            answer(Ok(Output::default()), quirks, "410100", at, at).to_string().contains(r#""infcode":0,"#)
        );
        let quirks = Quirks { infcode_as_text: true, ..quirks };
        let refused = answer(Err("不行"), quirks, "410100", at, at).to_string();
        assert!(refused.starts_with(r#"{"output":null,"infcode":"-1","#), "{refused}");
        assert!(refused.ends_with(r#""inf_refmsgid":null}"#), "{refused}");
    }
}
