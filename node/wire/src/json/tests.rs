//! Messages that are read from JSON, and the errors of those that are malformed.

use super::*;
use prost_reflect as reflect;
use proto::v1;

fn read(text: &str) -> Result<v1::Transaction, Malformed> {
    JsonCodec::of("Transaction").read(text)
}

#[test]
fn a_transaction_is_read_by_its_original_field_names() {
    let text = r#"{"request_id":"r","caller":{"institution":"H41010000001"},"settle":{"beneficiary":"b","institution":"H41010000001","amount":"98.60","all_or_nothing":true},"not_after":"2026-11-22T08:00:00+08:00"}"#;
    let transaction = read(text).expect("good");
    assert_eq!(transaction.not_after.map(|at| at.seconds), Some(1_795_305_600));
    let Some(v1::transaction::Call::Settle(settle)) = transaction.call else { panic!("not a settle") };
    assert_eq!(
        (settle.amount.as_str(), settle.all_or_nothing, settle.use_own_account),
        ("98.60", true, None)
    );
}

#[test]
fn a_value_of_another_kind_is_told_what_fits() {
    let problem = |text: &str| {
        let malformed = read(text).expect_err(text);
        format!("{} {}", malformed.field, malformed.problem)
    };
    let settle = |field: &str| problem(&format!(r#"{{"settle":{{{field}}}}}"#));
    assert_eq!(settle(r#""amount":98.60"#), r#"settle.amount must be in quotes: "98.60""#);
    assert_eq!(settle(r#""amount":98"#), r#"settle.amount must be in quotes: "98.00""#);
    assert_eq!(
        settle(r#""amount":null,"all_or_nothing":"yes""#),
        "settle.all_or_nothing must be true or false, without quotes"
    );
    let kinship = problem(r#"{"propose_relation":{"kinship":"PARENT"}}"#);
    assert!(kinship.contains("\"PARENT\" is not one of KINSHIP_SPOUSE, KINSHIP_PARENT, "), "{kinship}");
    for number in ["99999999999", r#""99999999999""#] {
        let text = format!(r#"{{"set_calendar":{{"year":{number}}}}}"#);
        assert_eq!(problem(&text), "set_calendar.year is too large");
    }
    assert_eq!(problem(r#"{"settle":7}"#), "settle must be an object: {…}");
    assert!(problem(r#"{"not_after":"2026-10-03"}"#).starts_with("not_after is not a time, such as"));
}

#[test]
fn fuzz_json() {
    let lines = [
        r#"{"request_id":"r","caller":{"institution":"H41010000001"},"settle":{"beneficiary":"b","institution":"H41010000001","amount":"98.60","all_or_nothing":true},"not_after":"2026-11-22T08:00:00+08:00"}"#,
        r#"{"caller":{"national":{}},"signature":"qrs=","enrol_person":{"person":"p","insurance":"INSURANCE_EMPLOYEE"}}"#,
    ];
    let samples = lines.iter().map(|line| line.as_bytes().to_vec()).collect();
    let words: &[&[u8]] = &[
        b"\"",
        b"{",
        b"[[[[[[[[[[[[[[[[",
        b"null",
        b"-1e999",
        b"\\ud800",
        b"9223372036854775808",
        b",",
        b"\"settle\":{",
    ];
    let test = "--lib fuzz_json";
    let format = fuzz::Format {
        name: "json",
        test,
        samples,
        dictionary: words,
        fix_checksums: None,
        inputs: fuzz::INPUTS,
        memory_per_byte: 0,
    };
    let codec = JsonCodec::of("Transaction");
    fuzz::run(&format, |bytes| {
        let Ok(text) = std::str::from_utf8(bytes) else { return fuzz::Decoded::Refused("not UTF-8".into()) };
        match codec.read::<v1::Transaction>(text) {
            Ok(transaction) => {
                fuzz::Decoded::Equivalent(codec.write_compact(&transaction).to_string().into())
            }
            Err(malformed) => fuzz::Decoded::Refused(malformed.problem.into()),
        }
    });
}

#[test]
fn a_field_that_stands_twice_is_malformed() {
    for (text, field) in [
        (
            r#"{"credit_account":{"amount":"1.00","period":"2026-12","amount":"9.00"}}"#,
            "credit_account.amount",
        ),
        (r#"{"settle":{"use_own_account":true,"useOwnAccount":false}}"#, "settle.useOwnAccount"),
        (r#"{"caller":{"agency":"320500"},"tick":{},"caller":{"national":{}}}"#, "caller"),
        (r#"{"set_priority":{"donors":["a",{"x":1,"x":1}]}}"#, "set_priority.donors.x"),
    ] {
        let found = read(text).unwrap_err();
        assert_eq!((found.field.as_str(), found.problem.as_str()), (field, "appears twice"), "{text}");
    }
    assert!(read(r#"{"settle":{"amount":"1.00"},"caller":{"national":{}}}"#).is_ok());
}

#[test]
fn what_is_malformed_is_named_by_its_field() {
    let field = |text: &str| read(text).map(drop).unwrap_err();
    assert_eq!(field(r#"{"settle":{"amuont":"1.00"}}"#).field, "settle.amuont");
    assert_eq!(field(r#"{"settle":{"amuont":"1.00"}}"#).problem, "no such field, did you mean amount?");
    assert_eq!(field(r#"{"requestid":"r"}"#).field, "requestid");
    assert_eq!(field(r#"{"settle":{"amount":98.60}}"#).field, "settle.amount");
    assert_eq!(field(r#"{"enrol_person":{"insurance":"INSURANCE_PET"}}"#).field, "enrol_person.insurance");
    assert_eq!(field(r#"{"settle":{"all_or_nothing":"yes"}}"#).field, "settle.all_or_nothing");
    for garbage in ["", "x", "[]", "3", "{\"settle\":", "{} {}", "\u{0}\u{1}", "{\"settle\":{},}"] {
        let found = field(garbage);
        assert!(!found.problem.is_empty(), "{garbage:?}");
    }
}

/// Creates a message with a value in every field. Of a oneof, the first field is set.
fn filled(descriptor: &MessageDescriptor) -> DynamicMessage {
    let mut message = DynamicMessage::new(descriptor.clone());
    if descriptor.full_name() == "google.protobuf.Timestamp" {
        message.set_field_by_name("seconds", reflect::Value::I64(1_795_305_600));
        message.set_field_by_name("nanos", reflect::Value::I32(123_000_000));
        return message;
    }
    for field in descriptor.fields() {
        let others = field.containing_oneof().is_some_and(|oneof| {
            !field.supports_presence() || oneof.fields().next().is_some_and(|first| first != field)
        });
        if !others {
            let value = sample(&field.kind());
            message
                .set_field(&field, if field.is_list() { reflect::Value::List(vec![value]) } else { value });
        }
    }
    message
}

fn sample(kind: &Kind) -> reflect::Value {
    match kind {
        Kind::Message(inner) => reflect::Value::Message(filled(inner)),
        Kind::Enum(inner) => {
            reflect::Value::EnumNumber(inner.values().last().map_or(0, |value| value.number()))
        }
        Kind::Bool => reflect::Value::Bool(true),
        Kind::Uint32 => reflect::Value::U32(2026),
        Kind::Uint64 => reflect::Value::U64(1 << 60),
        Kind::String => reflect::Value::String("98.60".into()),
        Kind::Bytes => reflect::Value::Bytes(vec![1, 2, 3].into()),
        other => panic!("transactions have no fields of kind {other:?} yet"),
    }
}

#[test]
fn every_call_is_read_back_from_its_line() {
    let codec = JsonCodec::of("Transaction");
    let calls = codec.descriptor.oneofs().find(|oneof| oneof.name() == "call").expect("the calls");
    let mut tried = 0;
    for call in calls.fields() {
        let mut message = filled(&codec.descriptor);
        message.set_field(&call, sample(&call.kind()));
        let transaction: v1::Transaction = message.transcode_to().expect("our own message");
        let line = codec.write_compact(&transaction).to_string();
        assert!(line.contains(&format!("\"{}\":{{", call.name())), "{line}");
        assert_eq!(codec.read::<v1::Transaction>(&line), Ok(transaction), "{line}");
        tried += 1;
    }
    assert!(tried > 40, "all calls");
}

#[test]
fn sixty_four_bit_numbers_are_strings() {
    let status = v1::NodeStatus { node: 32_000_001, applied_index: u64::MAX, ..Default::default() };
    let json = JsonCodec::of("NodeStatus").write(&status);
    assert_eq!(json["applied_index"], "18446744073709551615");
    assert_eq!(json["lag"], "0");
    assert_eq!(json["role"], "ROLE_UNSPECIFIED");
}
