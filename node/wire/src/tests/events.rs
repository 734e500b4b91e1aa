//! Tests that events and refusals lose nothing when they are written.

use super::values::*;
use super::*;
use crate::events::random_events as events;
use ledger::{Answer, Outcome, Refusal};
use prost::Message;

#[test]
fn every_event_of_the_wire_is_tried() {
    let mut tried = BTreeSet::new();
    for event in events(&mut RandomSource::wide(1)) {
        let bytes = event_to_proto(&event).encode_to_vec();
        let number = field_number(&bytes);
        assert!(tried.insert(number), "event {number} is tried twice");
    }
    assert_eq!(tried, variants("Event", "kind"));
}

#[test]
fn every_refusal_goes_out_by_its_number_and_with_its_words() {
    let request = text::parse_request_id(REQUEST).expect("well-formed");
    for refusal in Refusal::ALL {
        let outcome = Outcome::Refused(*refusal, None);
        let answer = Answer::new(Position { index: 1, offset: 0 }, outcome);
        let result = answer_to_proto(request, &answer);
        assert_eq!(result.outcome(), pb::Outcome::Refused);
        let reason = pb::Reason::try_from(result.reason).expect("in the catalogue");
        assert_eq!(reason as i32, i32::from(refusal.number()));
        assert_eq!(proto::catalogue::text(reason).number, i32::from(refusal.number()));
    }
}

proptest! {
    #![proptest_config(cases(3000))]

    #[test]
    fn different_events_are_different_on_the_wire(seed: u64, choice: prop::sample::Index) {
        // The first event that differs often does so in one field only.
        let mut source = RandomSource::narrow(seed);
        let first = events(&mut source);
        let second = events(&mut source.with_one_change(seed, choice));
        for (one, other) in first.iter().zip(&second) {
            let written = event_to_proto(one);
            let written_other = event_to_proto(other);
            prop_assert_eq!(one == other, written == written_other, "{:?} and {:?}", one, other);
            let decoded = pb::Event::decode(written.encode_to_vec().as_slice()).expect("decodes");
            prop_assert_eq!(decoded, written);
        }
    }
}
