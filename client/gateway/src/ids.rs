//! Derives the ledger's ids from the ids in messages.
//!
//! Each request id is derived from its message, so a message that is sent again is never paid twice, and a
//! reversal needs no stored state.

use crate::clock;
use client::RequestId;
use proto::reference::{HASH_PREFIX, resembles_identity_number};
use ring::digest;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use uuid::Builder;

const INSTITUTION_CODE_LENGTH: usize = 12;
/// The longest id of a message that the ledger keeps as it is.
const MAX_MSGID_LENGTH: usize = 30;
/// The longest name in the ledger.
const MAX_NAME_LENGTH: usize = 64;
/// The granularity of the gateway's own time in request ids. No request is in flight for longer.
const TIME_SLOT: Duration = Duration::from_secs(10 * 60);
/// The oldest time of a message that a request id may have. The ledger accepts a day.
const MAX_AGE: Duration = Duration::from_secs(23 * 60 * 60);
/// The longest time by which a message's time may lie in the future. The ledger accepts an hour.
const MAX_TIME_AHEAD: Duration = Duration::from_secs(50 * 60);

/// The hash that tells a message from all others. It fills the random part of a UUIDv7.
pub type MessageHash = [u8; 10];

/// The time in a message's id. It has one of two forms: `H41010000001`, 14 digits and a number, or 12
/// digits, `-H41010000001-` and a number.
pub fn timestamp(msgid: &str) -> Option<SystemTime> {
    match msgid.split_once('-') {
        _ if msgid.len() > MAX_MSGID_LENGTH => None,
        Some((digits, _)) => clock::from_digits(digits),
        None => clock::from_digits(
            msgid.get(INSTITUTION_CODE_LENGTH..INSTITUTION_CODE_LENGTH + clock::TIME_DIGITS)?,
        ),
    }
}

/// The institution in a message's id, if that has one of the two forms.
pub fn institution(msgid: &str) -> Option<&str> {
    timestamp(msgid)?;
    let code = msgid.split('-').nth(1).or_else(|| msgid.get(..INSTITUTION_CODE_LENGTH))?;
    let (first, digits) = code.as_bytes().split_first()?;
    (code.len() == INSTITUTION_CODE_LENGTH && b"HP".contains(first) && digits.iter().all(u8::is_ascii_digit))
        .then_some(code)
}

/// The province of an institution. Its code begins with a letter and the two digits of its province.
pub fn province(institution: &str) -> Option<&str> {
    institution.get(1..3).filter(|code| code.bytes().all(|byte| byte.is_ascii_digit()))
}

/// The timestamps that a message's request id may have. The first is for sending it now. A reversal must try
/// all of them.
///
/// The time is the message's own if the ledger accepts that. Otherwise, it is the beginning of the gateway's
/// time slot.
pub fn request_id_timestamps(msgid: &str, now: SystemTime) -> Vec<SystemTime> {
    let own = timestamp(msgid);
    let is_accepted =
        |margin| own.is_some_and(|at| now - MAX_AGE + margin <= at && at <= now + MAX_TIME_AHEAD - margin);
    let slot =
        UNIX_EPOCH + Duration::from_secs(clock::seconds(now) / TIME_SLOT.as_secs() * TIME_SLOT.as_secs());
    let slots = [slot, slot - TIME_SLOT, slot + TIME_SLOT];
    // Near the edge of the accepted range, another gateway may decide otherwise, so both kinds of times are
    // possible.
    match (is_accepted(TIME_SLOT), is_accepted(Duration::ZERO)) {
        (true, _) => own.into_iter().collect(),
        (false, true) => own.into_iter().chain(slots).collect(),
        (false, false) => slots.into_iter().chain(own).collect(),
    }
}

/// The hash of a message. `infno` is the number of its transaction without a letter. `patient` is its
/// `psn_no`, or empty.
pub fn hash(institution: &str, infno: &str, msgid: &str, patient: &str) -> MessageHash {
    let mut text = ["gongji/his/1", institution, infno, msgid].join("\0");
    if !patient.is_empty() {
        text = [&text, patient].join("\0");
    }
    *digest::digest(&digest::SHA256, text.as_bytes())
        .as_ref()
        .first_chunk()
        .expect("SHA-256 has more bytes than a message hash")
}

/// The request id of a message with this hash.
pub fn request(hash: &MessageHash, at: SystemTime) -> RequestId {
    let id = Builder::from_unix_timestamp_millis(clock::seconds(at) * 1_000, hash).into_uuid();
    id.to_string().parse().expect("every UUIDv7 is a valid request id")
}

/// True if a request id belongs to a message with this hash, whatever its time is.
pub fn has_hash(request_id: &str, hash: &MessageHash) -> bool {
    const TIMESTAMP_LENGTH: usize = "01a2062f-ddd0".len();
    request_id.get(TIMESTAMP_LENGTH..) == request(hash, UNIX_EPOCH).to_string().get(TIMESTAMP_LENGTH..)
}

/// A text as the ledger can keep it: the text itself, or else its hash.
fn name(text: &str, max_length: usize) -> String {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./:".contains(&byte));
    if is_plain && text.len() <= max_length && !resembles_identity_number(text) {
        return text.to_owned();
    }
    format!("{HASH_PREFIX}{}", hex::encode(&digest::digest(&digest::SHA256, text.as_bytes()).as_ref()[..16]))
}

/// The reference in the ledger for a message's id.
pub fn reference(msgid: &str) -> String {
    name(msgid, MAX_MSGID_LENGTH)
}

/// The name in the ledger for an id of the platform.
pub fn bill(setl_id: &str) -> String {
    name(setl_id, MAX_NAME_LENGTH)
}

/// The id of a settlement or of a refund in messages: the area, a letter, and its position in the log.
pub fn settlement(area: &str, position: &str) -> Option<String> {
    let (index, place) = position.split_once('-')?;
    let index: u64 = index.parse().ok()?;
    let place: u16 = place.parse().ok()?;
    Some(format!("{area}G{index:013}{place:04}"))
}

/// The position of a settlement in the log, such as "1311-0": the index of its entry, and its place in that
/// entry.
pub fn position(setl_id: &str) -> Option<String> {
    let (_, digits) =
        setl_id.split_once('G').filter(|(area, digits)| area.len() == 6 && digits.len() == 17)?;
    let (index, place) = digits.split_at_checked(13)?;
    Some(format!("{}-{}", index.parse::<u64>().ok()?, place.parse::<u16>().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_id_follows_from_the_message() {
        let about = |msgid: &str, patient: &str| {
            let at = timestamp(msgid).expect("a time");
            request(&hash("H41010000001", "2207", msgid, patient), at).to_string()
        };
        let long = "H41010000001202611231015300001";
        let short = "261123101530-H41010000001-0001";
        assert_eq!(about(long, ""), "01a2062f-ddd0-7737-add9-7023088b2c04");
        assert_eq!(about(short, ""), "01a2062f-ddd0-7b60-9763-7e6be9b1ad67");
        assert!(about(short, "1") != about(short, "2") && about(short, "1") != about(short, ""));
        let hashed = hash("H41010000001", "2207", long, "");
        assert!(has_hash(&about(long, ""), &hashed) && !has_hash(&about(long, "1"), &hashed));
        assert_eq!([institution(long), institution(short)], [Some("H41010000001"); 2]);
        for malformed in [
            "",
            "1",
            "H41010000001",
            "H41010000001202613231015300001",
            "H410100000012026112310153000001",
            "测试测试测试测试测试测试测试",
        ] {
            assert_eq!((timestamp(malformed), institution(malformed)), (None, None), "{malformed}");
        }
    }

    /// The clocks of two gateways may differ, and a message's time may become too old in between.
    #[test]
    fn a_reversal_knows_the_id_of_a_request_on_its_way() {
        let timed = "H41010000001202611231015300001";
        let written = timestamp(timed).expect("a time");
        for msgid in [timed, "9F86D081884C7D659A2FEAA0C55AD015"] {
            for minutes in 0..30 * 60 {
                let sent = written - 3 * MAX_TIME_AHEAD + Duration::from_secs(minutes * 60);
                let at = request_id_timestamps(msgid, sent)[0];
                assert!(sent - MAX_AGE <= at && at <= sent + MAX_TIME_AHEAD);
                for reversed in [sent - TIME_SLOT / 2, sent + TIME_SLOT / 2] {
                    assert!(request_id_timestamps(msgid, reversed).contains(&at), "{msgid} {minutes}");
                }
            }
        }
    }

    #[test]
    fn every_id_has_a_name_in_the_ledger() {
        assert_eq!(reference("H41010000001202611231015300001"), "H41010000001202611231015300001");
        for malformed in ["9F86D081884C7D659A2FEAA0C55AD015", "测试 1", "{1}", "410100202701020001"] {
            let name = reference(malformed);
            assert!(name.starts_with("sha256:") && bill(&name) == name, "{name}");
        }
    }

    #[test]
    fn a_settlement_has_the_same_place_in_both_forms() {
        assert_eq!(settlement("410100", "1311-0").as_deref(), Some("410100G00000000013110000"));
        assert_eq!(position("410100G00000000013110000").as_deref(), Some("1311-0"));
        for wrong in
            ["", "1311-0", "410100G0000000001311000", "410100G000000000131100x0", "410100G测试测试测0000000"]
        {
            assert_eq!(position(wrong), None, "{wrong}");
        }
    }
}
