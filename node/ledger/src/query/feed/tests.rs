//! Tests of the times of transactions.

use super::*;

#[test]
fn transactions_before_time_is_set_back_keep_their_time() {
    let answer = |event| Answer::new(Position::default(), Outcome::Done([event].into()));
    let tick = || answer(Event::Ticked { forgotten: 0 });
    let back = |from| answer(Event::TimeSetBack { from: Stamp(from), requests_from: Stamp(0) });
    let entry = [tick(), back(9), tick(), Answer { repeated: true, ..back(7) }, tick()];
    assert_eq!(times(&entry, Stamp(5)), [9, 5, 5, 5, 5].map(Stamp));
}
