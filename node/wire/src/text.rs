//! Parses and formats the scalar values of messages: ids, codes, amounts and dates.
//!
//! Every transaction needs these functions, so they are fast and allocate nothing but their result. Each
//! value has only one valid form, so equal requests have equal bytes.

mod money;
mod time;

pub use money::*;
pub use time::*;

use ledger::digest::Digest;
use ledger::id::{FileDigest, KeyFingerprint};
use ledger::{
    ApplicationId, Area, CaseId, FileNumber, HoldId, Institution, MedType, OfferId, PaymentId, Person,
    Position, Province, Reference, RefundId, RelationId, RequestId,
};

/// Why a text is invalid, worded to follow the name of the field: "is empty".
pub type Problem = &'static str;

/// The value of each hexadecimal digit. 0xff for other bytes.
const HEX_VALUES: [u8; 256] = {
    let mut table = [0xff_u8; 256];
    let mut digit = 0;
    while digit < 16 {
        table[b"0123456789abcdef"[digit] as usize] = digit as u8;
        table[b"0123456789ABCDEF"[digit] as usize] = digit as u8;
        digit += 1;
    }
    table
};

/// Reads a UUID of 36 characters.
pub fn parse_uuid(text: &str) -> Result<[u8; 16], Problem> {
    const FORM: Problem = "is not a UUID of 36 characters";
    // The positions of the two digits of each byte: 8-4-4-4-12.
    const DIGIT_OFFSETS: [usize; 16] = [0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34];
    let bytes: &[u8; 36] = match text.as_bytes() {
        [] => return Err("is empty"),
        bytes => bytes.try_into().map_err(|_| FORM)?,
    };
    if [bytes[8], bytes[13], bytes[18], bytes[23]] != *b"----" {
        return Err(FORM);
    }
    let mut id = [0; 16];
    // An invalid digit has the value 0xff, which sets the high bits here.
    let mut all_bits = 0;
    for (byte, at) in id.iter_mut().zip(DIGIT_OFFSETS) {
        let high = HEX_VALUES[usize::from(bytes[at])];
        let low = HEX_VALUES[usize::from(bytes[at + 1])];
        all_bits |= high | low;
        *byte = high << 4 | low & 0x0f;
    }
    if all_bits > 0x0f { Err(FORM) } else { Ok(id) }
}

/// Writes a UUID.
pub fn format_uuid(id: [u8; 16]) -> String {
    let mut buffer = [0; uuid::fmt::Hyphenated::LENGTH];
    uuid::Uuid::from_bytes(id).hyphenated().encode_lower(&mut buffer).to_owned()
}

/// Reads a request id: a UUIDv7.
pub fn parse_request_id(text: &str) -> Result<RequestId, Problem> {
    let id = parse_uuid(text)?;
    if id[6] >> 4 != 7 || id[8] >> 6 != 0b10 {
        return Err("is not a UUIDv7");
    }
    Ok(RequestId(id))
}

/// Writes a request id.
pub fn format_request_id(request: RequestId) -> String {
    format_uuid(request.0)
}

/// Reads a person, a UUID. Refuses identity numbers.
pub fn parse_person(text: &str) -> Result<Person, Problem> {
    match parse_uuid(text) {
        Ok(id) if id == [0; 16] => Err("is the empty UUID"),
        Ok(id) => Ok(Person(id)),
        Err(_) if looks_like_identity_number(text.trim()) => {
            Err("looks like an identity number; the ledger takes opaque UUIDs only")
        }
        Err(error) => Err(error),
    }
}

/// Writes a person.
pub fn format_person(person: Person) -> String {
    format_uuid(person.0)
}

/// True for 17 digits and a digit or X, and for the 15 digits of old identity numbers.
fn looks_like_identity_number(text: &str) -> bool {
    let bytes = text.as_bytes();
    match bytes {
        [digits @ .., last] if bytes.len() == 18 => {
            digits.iter().all(u8::is_ascii_digit) && (last.is_ascii_digit() || matches!(last, b'X' | b'x'))
        }
        _ => bytes.len() == 15 && bytes.iter().all(u8::is_ascii_digit),
    }
}

/// Writes a hash in hexadecimal digits.
pub fn format_digest(hash: Digest) -> String {
    hex::encode(hash.bytes())
}

/// Reads the fingerprint of a key.
pub fn parse_fingerprint(text: &str) -> Result<KeyFingerprint, Problem> {
    let bytes = hex::FromHex::from_hex(text).map_err(|_| "is not 8 hexadecimal digits")?;
    Ok(KeyFingerprint(u32::from_be_bytes(bytes)))
}

/// Writes the fingerprint of a key.
pub fn format_fingerprint(fingerprint: KeyFingerprint) -> String {
    format!("{:08x}", fingerprint.0)
}

/// Reads the digest of a file.
pub fn parse_file_digest(text: &str) -> Result<FileDigest, Problem> {
    let bytes = hex::FromHex::from_hex(text).map_err(|_| "is not 32 hexadecimal digits")?;
    Ok(FileDigest(u128::from_be_bytes(bytes)))
}

/// Writes the digest of a file.
pub fn format_file_digest(digest: FileDigest) -> String {
    format!("{:032x}", digest.0)
}

/// Reads a log position: "1311-0".
pub fn parse_position(text: &str) -> Result<Position, Problem> {
    const FORM: Problem = "is not of the form INDEX-PLACE, such as \"1311-0\"";
    if text.is_empty() {
        return Err("is empty");
    }
    let (index, offset) = text.split_once('-').ok_or(FORM)?;
    let canonical = |part: &str| {
        let digits = part.bytes().all(|byte| byte.is_ascii_digit());
        !part.is_empty() && digits && (part.len() == 1 || !part.starts_with('0'))
    };
    if !canonical(index) || !canonical(offset) {
        return Err(FORM);
    }
    Ok(Position { index: index.parse().map_err(|_| FORM)?, offset: offset.parse().map_err(|_| FORM)? })
}

/// Writes a log position.
pub fn format_position(position: Position) -> String {
    // An index has up to 20 digits, and an offset up to 5.
    const MAX_POSITION_BYTES: usize = 20 + 1 + 5;
    let mut buffer = [0; MAX_POSITION_BYTES];
    let hyphen = write_digits_backwards(&mut buffer, MAX_POSITION_BYTES, u64::from(position.offset)) - 1;
    buffer[hyphen] = b'-';
    let start = write_digits_backwards(&mut buffer, hyphen, position.index);
    ascii_string(&buffer[start..])
}

/// Writes the digits of a number backwards into the buffer, before the index `end`. Returns the index of the
/// first digit.
fn write_digits_backwards(buffer: &mut [u8], end: usize, number: u64) -> usize {
    let mut at = end;
    let mut rest = number;
    loop {
        at -= 1;
        buffer[at] = b'0' + (rest % 10) as u8;
        rest /= 10;
        if rest == 0 {
            return at;
        }
    }
}

fn ascii_string(bytes: &[u8]) -> String {
    std::str::from_utf8(bytes).expect("only ASCII was written").to_owned()
}

/// Defines the readers and writers of ids that are log positions.
macro_rules! position_ids {
    ($($read:ident, $write:ident: $id:ident;)*) => {$(
        #[doc = concat!("Reads a log position as a `", stringify!($id), "`.")]
        pub fn $read(text: &str) -> Result<$id, Problem> {
            parse_position(text).map($id)
        }

        #[doc = concat!("Writes a `", stringify!($id), "` as its log position.")]
        pub fn $write(id: $id) -> String {
            format_position(id.0)
        }
    )*};
}

position_ids! {
    parse_relation, format_relation: RelationId;
    parse_payment, format_payment: PaymentId;
    parse_offer, format_offer: OfferId;
    parse_application, format_application: ApplicationId;
    parse_hold, format_hold: HoldId;
    parse_refund, format_refund: RefundId;
    parse_case, format_case: CaseId;
}

/// Reads a number with an exact count of digits.
fn parse_exact_digits(text: &str, count: usize, form: Problem) -> Result<u32, Problem> {
    if text.is_empty() {
        return Err("is empty");
    }
    if text.len() != count || !text.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(form);
    }
    text.parse().map_err(|_| form)
}

/// Reads a province: "32".
pub fn parse_province(text: &str) -> Result<Province, Problem> {
    let code = parse_exact_digits(text, 2, "is not a province of two digits, such as \"32\"")?;
    u8::try_from(code).ok().and_then(Province::new).ok_or("is not a province of the scheme")
}

/// Writes a province.
pub fn format_province(province: Province) -> String {
    province.to_string()
}

/// Reads an area: "320500".
pub fn parse_area(text: &str) -> Result<Area, Problem> {
    let code = parse_exact_digits(text, 6, "is not a pooling area of six digits, such as \"320500\"")?;
    Area::new(code).ok_or("does not start with a province of the scheme")
}

/// Writes an area.
pub fn format_area(area: Area) -> String {
    area.to_string()
}

/// Reads an institution: "H41010000001".
pub fn parse_institution(text: &str) -> Result<Institution, Problem> {
    if text.is_empty() {
        return Err("is empty");
    }
    Institution::new(text).ok_or("is not an institution code: H or P and eleven digits")
}

/// Writes an institution.
pub fn format_institution(institution: Institution) -> String {
    institution.as_str().to_owned()
}

/// Reads a kind of medical service: "11", "140104".
pub fn parse_med_type(text: &str) -> Result<MedType, Problem> {
    MedType::new(text).ok_or("is not a med_type of 2 to 8 digits, such as \"11\"")
}

/// Writes a kind of medical service.
pub fn format_med_type(kind: MedType) -> String {
    kind.as_str().to_owned()
}

/// The problem of a case number in another form.
pub const NOT_A_CASE_NUMBER: Problem =
    "is not a case number: 1 to 24 letters, digits and hyphens, or like 豫医保异〔2026〕3号";

/// Reads a case number. Refuses identity numbers.
pub fn parse_file_number(text: &str) -> Result<FileNumber, Problem> {
    if text.is_empty() {
        return Err("is empty");
    }
    if is_identity_number(text) {
        return Err("is an identity number; the ledger takes case numbers only");
    }
    FileNumber::new(text).ok_or(NOT_A_CASE_NUMBER)
}

/// Reads the name of an institution.
pub fn parse_institution_name(text: &str) -> Result<ledger::id::InstitutionName, Problem> {
    if proto::reference::resembles_identity_number(text) {
        return Err("contains an identity number");
    }
    ledger::id::InstitutionName::new(text).ok_or("is not a name: 1 to 200 characters on one line")
}

/// Writes a case number.
pub fn format_file_number(file: FileNumber) -> String {
    file.as_str().to_owned()
}

/// Reads an institution's own reference for a payment, if there is one. Refuses identity numbers.
pub fn parse_reference(text: &str) -> Result<Option<Reference>, Problem> {
    if text.is_empty() {
        return Ok(None);
    }
    // Up to 0.5.0, clients were advised to prefix such numbers with a letter. That is accepted if the check
    // digit shows that it is not an identity number.
    let after_letter = text.strip_prefix(|first: char| first.is_ascii_alphabetic());
    let is_marked = after_letter.is_some_and(|number| number.len() == 18 && !is_identity_number(number));
    if proto::reference::resembles_identity_number(text) && !is_marked {
        return Err(
            "looks like an identity number; if it is a bill number, send sha256: and the first 32 hex digits of its SHA-256",
        );
    }
    let reference = Reference::new(text);
    reference.map(Some).ok_or("is not a reference: 1 to 64 letters, digits and any of -_./:")
}

/// Writes an institution's own reference for a payment. Empty without one.
pub fn format_reference(reference: Option<Reference>) -> String {
    reference.map_or_else(String::new, |reference| reference.as_str().to_owned())
}

/// True for an identity number with a correct check digit (GB 11643). Case numbers may have the
/// same length, so the form alone is not enough.
fn is_identity_number(text: &str) -> bool {
    let bytes = text.as_bytes();
    if bytes.len() != 18 || !looks_like_identity_number(text) {
        return false;
    }
    // The last character has the weight 1. Each one before it has twice the weight, modulo 11.
    let value = |byte: u8| if byte.is_ascii_digit() { u32::from(byte - b'0') } else { 10 };
    let mut sum = 0;
    let mut weight = 1;
    for byte in bytes.iter().rev() {
        sum += value(*byte) * weight;
        weight = weight * 2 % 11;
    }
    sum % 11 == 1
}

/// Writes `office`, an area that was merged into the pooling area `pool`. Empty if the two are the same.
pub fn format_office(office: Area, pool: Area) -> String {
    if office == pool { String::new() } else { format_area(office) }
}
