//! Tests for the results of transactions.

use super::*;
use ledger::command::Invoice;
use ledger::decision::{First, LegPaid, Skipped};
use ledger::query::clearing::Obligation;
use ledger::query::movements::{Movement, MovementKind as Moved};
use ledger::state::{ObligationRecord, Use};
use ledger::{Answer, Hint, Outcome, Reference};
use proto::v1::event::Kind;

#[test]
fn the_catalogue_and_the_contract_name_the_same_refusals_in_the_same_order() {
    let screaming_case = |name: &str| {
        name.chars().fold(String::from("REASON"), |mut text, letter| {
            if letter.is_uppercase() {
                text.push('_');
            }
            text.push(letter.to_ascii_uppercase());
            text
        })
    };
    let contract: Vec<(i32, String)> = Refusal::ALL
        .iter()
        .map(|refusal| (i32::from(refusal.number()), screaming_case(refusal.name())))
        .collect();
    let catalogue: Vec<(i32, String)> = proto::catalogue::CATALOGUE
        .iter()
        .filter(|text| text.number < 9000)
        .map(|text| (text.number, text.name.to_owned()))
        .collect();
    assert_eq!(catalogue, contract);
}

#[test]
fn a_refusal_goes_out_with_its_number() {
    let request = text::parse_request_id(REQUEST).expect("well-formed");
    let position = Position { index: 1311, offset: 4 };
    let refused = Outcome::Refused(Refusal::NotCovered, None);
    let answer = Answer { repeated: true, ..Answer::new(position, refused) };
    let result = answer_to_proto(request, &answer);
    assert_eq!(result.request_id, REQUEST);
    assert_eq!(result.outcome(), pb::Outcome::Refused);
    assert_eq!(result.reason(), pb::Reason::NotCovered);
    assert_eq!((result.index, result.place, result.repeated), (1311, 4, true));
    assert!(result.events.is_empty());
}

#[test]
fn a_refusal_goes_out_with_its_hint() {
    let request = text::parse_request_id(REQUEST).expect("well-formed");
    let position = Position { index: 1311, offset: 4 };
    let fen = |fen| Fen::new(fen).expect("small");
    let noon = Stamp(1_792_123_200_000);
    let table = [
        (Hint::AtMost(fen(30_000)), "at most 300.00 yuan"),
        (Hint::Exactly(fen(4_000)), "exactly 40.00 yuan"),
        (Hint::Missing(fen(860), vec![]), "8.60 yuan are missing"),
        (
            Hint::Missing(
                fen(860),
                vec![Skipped { relation: RelationId(position), reason: Refusal::AreaClosed }],
            ),
            "8.60 yuan are missing; skipped 1311-4 (AREA_CLOSED)",
        ),
        (Hint::From(noon), "possible from 2026-10-16 12:00:00 +08:00"),
        (Hint::Earlier(vec![position, Position { index: 1312, offset: 0 }]), "see 1311-4 and 1312-0"),
    ];
    for (hint, expected) in table {
        let answer = Answer::new(position, Outcome::Refused(Refusal::BalanceExceeded, Some(hint)));
        let written = answer_to_proto(request, &answer).hint.expect("a hint");
        assert_eq!(written.to_string(), expected);
    }
    let answer = Answer::new(position, Outcome::Refused(Refusal::BalanceExceeded, None));
    assert_eq!(answer_to_proto(request, &answer).hint, None);
}

#[test]
fn what_was_reversed_goes_out_as_reversed() {
    let request = text::parse_request_id(REQUEST).expect("well-formed");
    let at = |index| Position { index, offset: 1 };
    let first =
        First { position: at(7), outcome: Outcome::Done(Default::default()), reversed_by: Some(at(9)) };
    let result = answer_to_proto(request, &first.clone().into());
    assert_eq!((result.outcome(), result.index, result.repeated), (pb::Outcome::Reversed, 7, true));
    assert_eq!(result.reversed_by, "9-1");

    let reused = Answer::new(at(11), Outcome::Refused(Refusal::RequestReused, None));
    let reused = answer_to_proto(request, &Answer { first: Some(Box::new(first)), ..reused });
    assert_eq!((reused.reason(), reused.index), (pb::Reason::RequestReused, 11));
    assert_eq!(reused.first.as_deref(), Some(&result));
}

#[test]
fn a_settlement_goes_out_with_its_parts() {
    let fen = |fen| Fen::new(fen).expect("small");
    let relation = RelationId(Position { index: 7, offset: 1 });
    let payment = PaymentId(Position { index: 9, offset: 0 });
    let event = Event::Settled {
        own_skipped: None,
        payment,
        hold: None,
        premium: Some((Premium::Care, 2026)),
        own: fen(5),
        legs: vec![LegPaid { relation, amount: fen(9860), unused: Fen::ZERO }].into(),
        cash: fen(100),
        skipped: vec![ledger::decision::Skipped { relation, reason: Refusal::AreaClosed }],
    };
    let expected = pb::Settled {
        own_skipped: None,
        payment: "9-0".into(),
        own: "0.05".into(),
        legs: vec![pb::LegPaid { relation: "7-1".into(), amount: "98.60".into(), unused: "0.00".into() }],
        cash: "1.00".into(),
        skipped: vec![pb::Skipped { relation: "7-1".into(), reason: pb::Reason::AreaClosed as i32 }],
        hold: String::new(),
        premium: pb::Premium::Care as i32,
        premium_year: 2026,
    };
    assert_eq!(event_to_proto(&event).kind, Some(Kind::Settled(expected)));
}

#[test]
fn more_refunded_than_charged_is_owed_below_zero() {
    let area = |code| Area::new(code).expect("of the scheme");
    let record = ObligationRecord {
        charged: Sum::ZERO.plus(Fen::MAX).plus(Fen::MAX),
        refunded: (0..3).fold(Sum::ZERO, |sum, _| sum.plus(Fen::MAX)),
    };
    let month = text::parse_month("2026-10").expect("well-formed");
    let payer = area(320_500);
    let payee = area(410_100);
    let usage = Use::Pharmacy;
    let row = obligation_to_proto(month, &Obligation { payer, payee, usage, record });
    assert_eq!(row.charged, "199999999999999.98");
    assert_eq!(row.refunded, "299999999999999.97");
    assert_eq!(row.owed, "-99999999999999.99");
    assert_eq!((row.month.as_str(), row.payer.as_str(), row.payee.as_str()), ("2026-10", "320500", "410100"));
    let (message, back) = obligation_from_proto(&row).expect("what was written reads back");
    assert_eq!((message, back.payer, back.usage, back.record), (month, payer, usage, record));
}

#[test]
fn a_movement_reads_back_and_a_wrong_one_names_its_field() {
    let area = |code| Area::new(code).expect("an area");
    let position = |index| Position { index, offset: 3 };
    for kind in [Moved::Payment, Moved::Refund, Moved::Undoing, Moved::Portability] {
        for fen in [1, -320, Fen::MAX.get() as i64] {
            let movement = Movement {
                file: (fen < 0).then(|| ledger::FileNumber::new("JC-2026-7").expect("a number")),
                position: position(1_311),
                line: 513,
                at: Stamp(1_772_323_200_123),
                kind,
                payment: (fen > 0).then_some(PaymentId(position(7))),
                case: (fen < 0).then_some(CaseId(position(8))),
                payer: area(320_500),
                payee: area(410_100),
                usage: Use::CarePremium,
                fen,
                relation: (fen > 0).then_some(RelationId(position(9))),
                institution: (fen > 0).then(|| Institution::new("H41010000001").expect("well-formed")),
                invoice: (fen > 0).then_some(Invoice {
                    reference: Reference::new("2207-1"),
                    total: Fen::new(320),
                    ..Invoice::default()
                }),
                skipped: (fen > 0).then(|| {
                    let relation = RelationId(position(10));
                    [Skipped { relation, reason: Refusal::BelowFloor }].into()
                }),
            };
            let message = movement_to_proto(&movement);
            assert_eq!(movement_from_proto(&message), Ok(movement));
            let field = |message| movement_from_proto(&message).expect_err("malformed").field;
            assert_eq!(field(pb::Movement { amount: "--1.00".into(), ..message.clone() }), "amount");
            assert_eq!(field(pb::Movement { line: 65_536, ..message.clone() }), "line");
            assert_eq!(field(pb::Movement { at: None, ..message.clone() }), "at");
            assert_eq!(field(pb::Movement { payer: String::new(), ..message }), "payer");
        }
    }
}
