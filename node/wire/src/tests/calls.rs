//! Tests that every transaction is the same after it was written and read.

use super::values::*;
use super::*;
use prost::Message;

/// Senders sign transactions in the form in which the log keeps them.
#[test]
fn the_defaults_for_senders_are_those_of_the_ledger() {
    let person = || "0193f5a0-0000-7000-8000-000000000002".to_owned();
    let relation = || "1311-0".to_owned();
    for institution in ["H32050000001", "P32050000001"].map(str::to_owned) {
        let beneficiary = person();
        let amount = "98.60".to_owned();
        let settle = pb::Settle { beneficiary, institution, amount, ..Default::default() };
        let pb::Settle { beneficiary, institution, amount, .. } = settle.clone();
        let authorise = pb::AuthoriseSpend { beneficiary, institution, amount, ..Default::default() };
        let premium = pb::PayPremium {
            beneficiary: person(),
            premium: pb::Premium::Resident.into(),
            year: 2027,
            amount: "400.00".into(),
            ..Default::default()
        };
        let limits = pb::SetDirectLimits { relation: relation(), limits: None };
        let effective = Some(Timestamp { seconds: 1_790_994_120, nanos: 0 });
        let policy = pb::SetPolicy { effective, policy: Some(pb::Policy::default()) };
        let terms = pb::SetAreaTerms { area: "320500".into(), effective, terms: Some(Default::default()) };
        let credit = pb::BookCredit {
            person: person(),
            amount: "400.00".into(),
            reference: "C-1".into(),
            ..Default::default()
        };
        let calls = [
            PbCall::BookCredit(credit),
            PbCall::SetPolicy(policy),
            PbCall::SetAreaTerms(terms),
            PbCall::Settle(settle),
            PbCall::AuthoriseSpend(authorise),
            PbCall::PayPremium(premium),
            PbCall::SetDirectLimits(limits),
        ];
        for call in calls {
            let mut sent = pb::Transaction {
                request_id: REQUEST.into(),
                caller: Some(pb::Caller { who: Some(proto::v1::caller::Who::Person(person())) }),
                not_after: Some(Timestamp { seconds: 1_790_994_120, nanos: 123_456_789 }),
                call: Some(call),
                ..Default::default()
            };
            let stored = transaction_to_proto(&transaction_from_proto(&sent).expect("well-formed"));
            proto::defaults::fill(&mut sent);
            assert_eq!(sent, stored);
        }
    }
}

/// A random call of every transaction type.
pub fn calls(source: &mut RandomSource) -> Vec<Call> {
    let mut calls = crate::calls::random_calls(source);
    calls.iter_mut().for_each(make_readable);
    calls
}

/// Some values have a wider type than the rules for their fields allow.
fn make_readable(call: &mut Call) {
    let year = match call {
        Call::SetCalendar(payload) => &mut payload.year,
        Call::SetTariff(payload) => &mut payload.year,
        Call::PayPremium(payload) => &mut payload.year,
        Call::ReviseBill(payload) if payload.premium.is_some() => &mut payload.year,
        Call::ActivateRules(payload) => {
            payload.level = payload.level.max(1);
            return;
        }
        Call::SetInsuranceStatus(payload) => {
            if matches!(payload.status, InsuranceStatus::Terminated | InsuranceStatus::Deceased) {
                payload.status = InsuranceStatus::Normal;
            }
            return;
        }
        _ => return,
    };
    *year = 2_000 + *year % 8_000;
}

proptest! {
    #![proptest_config(cases(1000))]

    #[test]
    fn every_transaction_survives_the_wire(seed in any::<u64>()) {
        let source = &mut RandomSource::wide(seed);
        for call in calls(source) {
            let request = Random::random(source);
            let caller = Random::random(source);
            let not_after = Random::random(source);
            let signature = Random::random(source);
            let sent = Transaction { request, caller, not_after, signature, call };
            let bytes = transaction_to_proto(&sent).encode_to_vec();
            let decoded = pb::Transaction::decode(bytes.as_slice()).expect("decodes");
            prop_assert_eq!(transaction_from_proto(&decoded), Ok(sent));
        }
    }

    #[test]
    fn amounts_have_one_way_to_be_written(amount in random::<Fen>()) {
        let written = format_yuan(amount);
        prop_assert_eq!(text::parse_yuan(&written), Ok(amount));
        prop_assert_eq!(text::parse_sum(&written), Ok(Sum::ZERO.plus(amount)));
        let expected = format!("{}.{:02}", amount.get() / 100, amount.get() % 100);
        prop_assert_eq!(written, expected);
    }

    #[test]
    fn no_text_is_read_as_an_amount_unless_it_is_one(text in "[-+ 0-9.,eE]{0,20}") {
        if let Ok(amount) = text::parse_yuan(&text) {
            prop_assert_eq!(format_yuan(amount), text.clone());
        }
        if let Ok(sum) = text::parse_sum(&text) {
            prop_assert_eq!(format_sum(sum), text);
        }
    }

    #[test]
    fn no_text_is_read_as_a_day_unless_it_is_one(text in "[0-9]{3,5}-[0-9]{1,2}-[0-9]{1,3}") {
        if let Ok(day) = text::parse_day(&text) {
            prop_assert_eq!(format_day(day), text);
        }
    }

    #[test]
    fn differences_are_written_with_their_sign(charged in random::<Fen>(), refunded in random::<Fen>()) {
        let plus = charged.get();
        let minus = refunded.get();
        let fen = plus.abs_diff(minus);
        let sign = if plus < minus { "-" } else { "" };
        let expected = format!("{sign}{}.{:02}", fen / 100, fen % 100);
        prop_assert_eq!(format_difference(Sum::ZERO.plus(charged), Sum::ZERO.plus(refunded)), expected.clone());
        prop_assert_eq!(format_signed_yuan(i128::from(plus) - i128::from(minus)), expected);
    }
}
