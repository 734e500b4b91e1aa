//! Bad histories, made by hand. Each check must find the violation in its own, and none in a good history.

use super::*;
use crate::history::Attempt;
use client::v1::{self, Event, Settled};
use client::{Error, Refused};
use std::time::SystemTime;

fn caller() -> Caller {
    Caller::institution("H41010000001")
}

fn id(number: u32) -> RequestId {
    format!("01890000-0000-7000-8000-{number:012}").parse().expect("a request id")
}

fn named<'a>(name: &'a str, entries: &'a [Entry]) -> NamedEntries<'a> {
    NamedEntries { name, entries }
}

fn done(number: u32, index: u64, offset: u32) -> Outcome {
    let settled = Settled { payment: format!("{index}-{offset}"), ..Settled::default() };
    let events = vec![Event { kind: Some(Kind::Settled(settled)) }];
    Outcome::Done(Success { request_id: id(number), index, place: offset, repeated: false, events })
}

fn refused(number: u32, reason: Reason, index: u64, offset: u32) -> Outcome {
    let request_id = id(number);
    let number = reason as i32;
    let repeated = false;
    let first = None;
    let reversed_by = None;
    let hint = None;
    Outcome::Refused(Refused {
        request_id,
        reason,
        number,
        index,
        place: offset,
        repeated,
        first,
        reversed_by,
        hint,
    })
}

fn repeated(mut outcome: Outcome) -> Outcome {
    match &mut outcome {
        Outcome::Done(success) | Outcome::Reversed { success, .. } => success.repeated = true,
        Outcome::Refused(refused) => refused.repeated = true,
        Outcome::Unknown(_) => {}
    }
    outcome
}

fn op(number: u32, expect: ExpectedAnswer, attempts: Vec<(u64, u64, Result<Outcome, Error>)>) -> Op {
    let attempt = |(invoked, returned, reply)| Attempt {
        invoked: Duration::from_millis(invoked),
        returned: Duration::from_millis(returned),
        reply,
    };
    let transaction = v1::Transaction { request_id: id(number).to_string(), ..v1::Transaction::default() };
    let attempts = attempts.into_iter().map(attempt).collect();
    Op { caller: caller(), request: id(number), transaction, expect, attempts }
}

fn entry(index: u64, outcomes: Vec<Outcome>) -> Entry {
    let decisions = outcomes
        .into_iter()
        .map(|outcome| Decision { caller: caller(), outcome, transaction: None })
        .collect();
    Entry { index, time: SystemTime::UNIX_EPOCH, decisions, seals: Vec::new() }
}

fn not_sent() -> Result<Outcome, Error> {
    Err(Error::NotSent { cause: "refused".into() })
}

/// Three transactions done, one refused, one sent again, one never sent, and one id used twice.
fn good_history() -> (Vec<Op>, Vec<Entry>) {
    let ops = vec![
        op(1, ExpectedAnswer::Done, vec![(0, 10, Ok(done(1, 5, 0)))]),
        op(
            2,
            ExpectedAnswer::Done,
            vec![(0, 12, Ok(Outcome::Unknown(id(2)))), (15, 20, Ok(repeated(done(2, 5, 1))))],
        ),
        op(
            3,
            ExpectedAnswer::Refused(Reason::AmountZero),
            vec![(11, 20, Ok(refused(3, Reason::AmountZero, 7, 0)))],
        ),
        op(4, ExpectedAnswer::Done, vec![(11, 20, not_sent())]),
        op(1, ExpectedAnswer::Reused, vec![(30, 40, Ok(refused(1, Reason::RequestReused, 9, 0)))]),
    ];
    let entries = vec![
        entry(5, vec![done(1, 5, 0), done(2, 5, 1)]),
        entry(7, vec![refused(3, Reason::AmountZero, 7, 0)]),
        entry(9, vec![refused(1, Reason::RequestReused, 9, 0)]),
    ];
    (ops, entries)
}

fn status(node: u64, index: u64, digest: &str) -> NodeStatus {
    NodeStatus { node, digest_index: index, digest: digest.into(), ..NodeStatus::default() }
}

#[track_caller]
fn assert_violation(violations: Violations, expected_text: &str) {
    assert!(
        violations.iter().any(|violation| violation.contains(expected_text)),
        "no {expected_text:?} in {violations:?}"
    );
}

#[test]
fn a_good_history_has_no_violations() {
    let (ops, entries) = good_history();
    assert_eq!(check_stream_in_order("a", &entries), Violations::new());
    assert_eq!(check_streams_equal(named("a", &entries), named("b", &entries), 0), Violations::new());
    assert_eq!(check_acknowledged_once(&ops, &entries), Violations::new());
    assert_eq!(check_only_client_requests(&ops, &entries), Violations::new());
    assert_eq!(check_all_outcomes_known(&ops), Violations::new());
    assert_eq!(check_real_time_order(&ops, &[]), Violations::new());
    assert_eq!(check_outcomes_as_expected(&ops), Violations::new());
    assert_eq!(check_digests_equal(&[status(1, 9, "aa"), status(2, 9, "aa")]), Violations::new());
    assert_eq!(check_workload_progress(&entries, 0, 4, &["Settled", "Refused"]), Violations::new());
}

#[test]
fn every_broken_promise_is_found() {
    type Change = fn(&mut Vec<Op>, &mut Vec<Entry>);
    let cases: [(Change, &str); 7] = [
        // An acknowledged transaction is lost, or done twice.
        (|_, entries| drop(entries[0].decisions.remove(1)), "the ledger has None"),
        (|_, entries| entries.push(entry(11, vec![done(2, 11, 0)])), "decided twice"),
        // It has another outcome, or another position.
        (|_, entries| entries[1].decisions[0].outcome = done(3, 7, 0), "was answered"),
        (|_, entries| entries[0] = entry(6, vec![done(1, 6, 0), done(2, 6, 1)]), "was answered"),
        (|_, entries| entries.push(entry(11, vec![done(4, 11, 0)])), "reported as not done"),
        // The refusal of a reused id is lost.
        (|_, entries| drop(entries.pop()), "was answered"),
        // A later answer differs from the first one.
        (
            |ops, _| {
                ops[0]
                    .attempts
                    .extend(op(1, ExpectedAnswer::Done, vec![(50, 60, Ok(done(1, 6, 0)))]).attempts)
            },
            "was answered",
        ),
    ];
    for (change, expected_text) in cases {
        let (mut ops, mut entries) = good_history();
        change(&mut ops, &mut entries);
        assert_violation(check_acknowledged_once(&ops, &entries), expected_text);
    }
}

#[test]
fn a_transaction_that_nobody_sent_is_found() {
    let (ops, mut entries) = good_history();
    entries.push(entry(11, vec![done(77, 11, 0)]));
    assert_violation(check_only_client_requests(&ops, &entries), "no client sent");
    let foreign = Decision { caller: Caller::National, outcome: done(1, 12, 0), transaction: None };
    entries[3].decisions[0] = foreign;
    assert_violation(check_only_client_requests(&ops, &entries), "no client sent");
}

#[test]
fn a_stream_out_of_order_is_found() {
    type Change = fn(&mut Vec<Entry>);
    let cases: [(Change, &str); 5] = [
        (|entries| entries.swap(0, 1), "comes after"),
        (|entries| entries.insert(1, entries[0].clone()), "comes after"),
        (|entries| entries[0].time += Duration::from_millis(1), "backwards"),
        (|entries| entries[0].decisions.swap(0, 1), "has the position Some((5, 0))"),
        (|entries| entries.push(entry(11, vec![repeated(done(1, 5, 0))])), "is repeated"),
    ];
    for (change, expected_text) in cases {
        let (_, mut entries) = good_history();
        change(&mut entries);
        assert_violation(check_stream_in_order("a", &entries), expected_text);
    }
}

#[test]
fn a_gap_in_one_nodes_stream_is_found() {
    let (_, entries) = good_history();
    let mut gap = entries.clone();
    gap.remove(1);
    assert_violation(check_streams_equal(named("a", &entries), named("b", &gap), 0), "streams");
    let mut short = entries.clone();
    short.pop();
    assert_violation(check_streams_equal(named("a", &entries), named("b", &short), 0), "streams 2 up to 7");
    assert_eq!(check_streams_equal(named("a", &entries), named("b", &entries[1..]), 6), Violations::new());
}

#[test]
fn an_attempt_that_was_reported_as_not_done_must_not_be_the_one_that_was() {
    let (mut ops, entries) = good_history();
    // Not sent at first. Another client knew entry 7 at 20 ms.
    let retried_at =
        |at: u64| op(1, ExpectedAnswer::Done, vec![(0, 1, not_sent()), (at, at + 5, Ok(done(1, 5, 0)))]);
    ops[0] = retried_at(4);
    assert_eq!(check_acknowledged_once(&ops, &entries), Violations::new());
    ops[0] = retried_at(25);
    assert_violation(check_acknowledged_once(&ops, &entries), "reported as not done");
}

/// A transaction, number 9, that was reversed in entry 8 before it arrived.
fn reversed_before_arrival() -> (Vec<Op>, Vec<Entry>) {
    let (mut ops, mut entries) = good_history();
    let reversed = v1::Reversed { original: id(9).to_string(), found: Original::NotArrived.into() };
    let events = vec![Event { kind: Some(Kind::Reversed(reversed)) }];
    let success = Success { request_id: id(8), index: 8, place: 0, repeated: false, events };
    entries.insert(2, entry(8, vec![Outcome::Done(success.clone())]));
    ops.push(op(8, ExpectedAnswer::Done, vec![(20, 30, Ok(Outcome::Done(success)))]));
    let blocked = repeated(refused(9, Reason::ReversedBeforeArrival, 8, 0));
    ops.push(op(9, ExpectedAnswer::Refused(Reason::ReversedBeforeArrival), vec![(90, 95, Ok(blocked))]));
    (ops, entries)
}

#[test]
fn a_transaction_that_arrives_after_its_reversal_is_not_decided() {
    let (mut ops, mut entries) = reversed_before_arrival();
    assert_eq!(check_acknowledged_once(&ops, &entries), Violations::new());
    // Its position is that of the reversal, although it was sent after entry 9 was answered.
    assert_eq!(check_real_time_order(&ops, &[]), Violations::new());
    let elsewhere = refused(9, Reason::ReversedBeforeArrival, 7, 0);
    ops[6] = op(9, ExpectedAnswer::Done, vec![(90, 95, Ok(elsewhere))]);
    assert_violation(check_acknowledged_once(&ops, &entries), "was answered");
    entries.push(entry(11, vec![done(9, 11, 0)]));
    assert_violation(check_acknowledged_once(&ops, &entries), "was reversed before it arrived");
}

#[test]
fn an_outcome_that_stays_unknown_is_found() {
    let (mut ops, _) = good_history();
    ops[1].attempts.pop();
    assert_violation(check_all_outcomes_known(&ops), "still unknown");
}

#[test]
fn an_order_against_real_time_is_found() {
    // The first was answered at 10 ms. The second was sent at 15 ms and stands before it.
    let ops = vec![
        op(1, ExpectedAnswer::Done, vec![(0, 10, Ok(done(1, 8, 0)))]),
        op(2, ExpectedAnswer::Done, vec![(15, 20, Ok(done(2, 7, 0)))]),
    ];
    assert_violation(check_real_time_order(&ops, &[]), "was answered at");
    // Transactions that overlap may have any order.
    let ops = vec![
        op(1, ExpectedAnswer::Done, vec![(0, 16, Ok(done(1, 8, 0)))]),
        op(2, ExpectedAnswer::Done, vec![(15, 20, Ok(done(2, 7, 0)))]),
    ];
    assert_eq!(check_real_time_order(&ops, &[]), Violations::new());
}

#[test]
fn an_id_that_is_used_again_with_its_body_is_one_request() {
    let first = op(1, ExpectedAnswer::Done, vec![(0, 10, Ok(done(1, 5, 0)))]);
    let other = op(2, ExpectedAnswer::Done, vec![(15, 20, Ok(done(2, 7, 0)))]);
    let mut again = op(1, ExpectedAnswer::Done, vec![(50, 60, Ok(repeated(done(1, 5, 0))))]);
    assert_eq!(check_real_time_order(&[first.clone(), other.clone(), again.clone()], &[]), Violations::new());
    // With another body it is another request, and this answer is wrong.
    again.transaction.signature = vec![1].into();
    assert_violation(check_real_time_order(&[first, other, again], &[]), "was answered at");
}

#[test]
fn a_read_of_the_past_or_the_future_is_found() {
    let ms = Duration::from_millis;
    let read = |invoked, returned, index| TimedRead { invoked: ms(invoked), returned: ms(returned), index };
    let ops = [op(1, ExpectedAnswer::Done, vec![(10, 20, Ok(done(1, 7, 0)))])];
    // A read that overlaps may show either.
    assert_eq!(check_real_time_order(&ops, &[read(15, 30, 5)]), Violations::new());
    assert_eq!(check_real_time_order(&ops, &[read(15, 30, 7)]), Violations::new());
    assert_eq!(check_real_time_order(&ops, &[read(21, 30, 7), read(25, 40, 9)]), Violations::new());
    assert_eq!(check_real_time_order(&ops, &[read(21, 30, 6)]).len(), 1, "older than what was acknowledged");
    assert_eq!(check_real_time_order(&ops, &[read(1, 5, 7)]).len(), 1, "newer than what was sent");
    assert_eq!(
        check_real_time_order(&[], &[read(1, 2, 9), read(3, 4, 8)]).len(),
        1,
        "older than what was read"
    );
}

#[test]
fn an_answer_of_an_unexpected_kind_is_found() {
    let zero: &[Reason] = &[Reason::AmountZero];
    let bad = [
        (ExpectedAnswer::Done, Ok(refused(1, Reason::AmountZero, 7, 0))),
        (ExpectedAnswer::Refused(Reason::AmountZero), Ok(done(1, 7, 0))),
        (ExpectedAnswer::Refused(Reason::AmountZero), Ok(refused(1, Reason::NotPermitted, 7, 0))),
        (ExpectedAnswer::Either(zero), Ok(refused(1, Reason::NotPermitted, 7, 0))),
        (ExpectedAnswer::Reused, Ok(done(1, 7, 0))),
    ];
    for (expect, reply) in bad {
        assert_violation(check_outcomes_as_expected(&[op(1, expect, vec![(0, 1, reply)])]), "expected");
    }
    let malformed = Err(Error::Malformed { field: "settle.amount".into(), problem: "is negative".into() });
    assert_violation(
        check_outcomes_as_expected(&[op(1, ExpectedAnswer::Done, vec![(0, 1, malformed)])]),
        "was rejected",
    );
}

#[test]
fn states_that_differ_are_found() {
    assert_violation(check_digests_equal(&[status(1, 9, "aa"), status(2, 9, "bb")]), "holds bb");
    assert_violation(check_digests_equal(&[status(1, 9, "aa"), status(2, 8, "aa")]), "different indexes");
    assert_violation(check_digests_equal(&[status(1, 9, "aa"), status(2, 0, "")]), "no digest");
}

#[test]
fn a_load_that_did_nothing_is_found() {
    let (_, entries) = good_history();
    assert_eq!(check_workload_progress(&entries, 0, 4, &["Settled", "Refused"]), Violations::new());
    assert_violation(check_workload_progress(&entries, 0, 100, &[]), "only 4");
    assert_violation(check_workload_progress(&entries, 0, 1, &["Refunded"]), "never happened");
}

#[test]
fn decisions_before_the_load_or_by_nodes_do_not_count() {
    let (_, mut entries) = good_history();
    // Both done transactions stand in entry 5, so none was settled after it.
    assert_eq!(check_workload_progress(&entries, 5, 2, &["Refused"]), Violations::new());
    assert_violation(check_workload_progress(&entries, 5, 3, &[]), "only 2");
    assert_violation(check_workload_progress(&entries, 5, 2, &["Settled"]), "Settled never happened");
    entries.push(entry(11, vec![done(8, 11, 0)]));
    assert_eq!(check_workload_progress(&entries, 5, 3, &["Settled"]), Violations::new());
    entries[3].decisions[0].caller = Caller::Node;
    assert_violation(check_workload_progress(&entries, 5, 3, &[]), "only 2");
    assert_violation(check_workload_progress(&entries, 5, 2, &["Settled"]), "Settled never happened");
}

#[test]
fn a_log_that_names_a_person_is_noticed() {
    let log = "payment of 0193f5a0-0000-7000-8000-000000000002 refused\nready";
    assert_violation(
        check_no_person_in_log("node 1", log, &["0193f5a0-0000-7000-8000-000000000002"]),
        "names a person",
    );
    assert_eq!(
        check_no_person_in_log("node 1", log, &["0193f5a0-0000-7000-8000-000000000003"]),
        Violations::new()
    );
}
