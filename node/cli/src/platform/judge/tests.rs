//! Judges calls that are made up. `tests/clients/conformance.py` plays whole platforms.

use super::*;
use crate::platform::call::{Call, Method};
use crate::platform::cases::SHARE;
use crate::platform::keys::{KeyInterpretation, Source};

use crate::platform::reply::{Answer, Error};
use client::v1::{self, Reason, caller::Who};
use std::sync::LazyLock;
use std::time::{Duration, Instant};

const HOSPITAL: &str = "H41010000001";
static KEYS: LazyLock<Keys> = LazyLock::new(|| Keys::new("0a0a\n", "0b0b\n"));

/// The calls of a platform, a millisecond apart.
struct Play {
    notes: CallLog,
    now: Instant,
}

impl Play {
    fn new() -> Play {
        Play { notes: CallLog::default(), now: Instant::now() }
    }

    /// Adds a call that is done.
    fn call(&mut self, case: Case, method: Method, bill: &str, revision: u32, fen: i128) -> &mut Entry {
        self.now += Duration::from_millis(1);
        let caller = Some(v1::Caller { who: Some(Who::Institution(HOSPITAL.into())) });
        let call = Call {
            method,
            fingerprint: Some(KEYS.ledger.fingerprint()),
            transaction: v1::Transaction {
                request_id: self.notes.calls.len().to_string(),
                caller,
                ..Default::default()
            },
            revision: v1::ReviseBill {
                bill: bill.into(),
                revision,
                amount: spreadsheet::yuan::text(fen),
                exact: revision > 1,
                med_type: "11".into(),
                ..Default::default()
            },
            ..Call::default()
        };
        self.notes.calls.push(Entry {
            call,
            node: 0,
            patient: Some((case, Source { is_other_key: false, reading: KeyInterpretation::Right })),
            at: self.now,
            today: String::new(),
            ended: Some(self.now),
            fate: InjectedFault::Answered,
            answer: Some(Answer { revised: Some((revision, fen)), ..Answer::default() }),
            is_nightly: false,
        });
        self.notes.calls.last_mut().expect("it was added")
    }

    fn dry_run(&mut self, case: Case) {
        self.call(case, Method::CheckDonors, "", 0, 0);
        self.call(case, Method::Forecast, "dry-run", 1, SHARE);
    }

    fn settle(&mut self, case: Case) -> &mut Entry {
        self.dry_run(case);
        self.call(case, Method::Submit, "S1", 1, SHARE)
    }

    /// Plays a restore, after which the lost bill is sent again or not.
    fn restore(&mut self, case: Case, is_sent_again: bool) {
        self.settle(case);
        self.notes.restores.push((case, self.now));
        if is_sent_again {
            self.call(case, Method::Submit, "S1", 3, SHARE);
        }
        self.dry_run(case);
    }

    /// Judges the bill S1, by its share and its aid in the export and its aid in the ledger.
    fn verdict(&self, case: Case, (share, aid): (i128, i128), paid: i128) -> String {
        let bill = ExportedBill { case, number: "S1".into(), share, aid, is_unsent: false };
        let place = TestHospital::of(HOSPITAL).expect("a hospital");
        let ledger = BTreeMap::from([("S1".to_owned(), paid)]);
        Evidence { case, notes: &self.notes, keys: &KEYS, place: &place, bills: &[&bill], ledger: &ledger }
            .verdict()
            .to_string()
    }
}

#[track_caller]
fn assert_names(verdict: &str, words: &str) {
    assert!(verdict.contains(words), "{verdict} should have {words}");
}

#[test]
fn a_case_is_right_only_if_it_was_played_and_all_books_agree() {
    let mut play = Play::new();
    assert_names(&play.verdict(Case::Reversal, (SHARE, 0), 0), "was not asked");
    play.settle(Case::Reversal);
    assert_names(&play.verdict(Case::Reversal, (SHARE, SHARE), SHARE), "NOT PLAYED");
    play.call(Case::Reversal, Method::Submit, "S1", 2, 0);
    assert_names(&play.verdict(Case::Reversal, (SHARE, SHARE), 0), "have left 0.00 in the ledger");
    play.call(Case::Reversal, Method::Submit, "S1", 3, SHARE);
    assert_names(&play.verdict(Case::Reversal, (SHARE * 100, SHARE), SHARE), "a share of 30000.00");
    assert_eq!(play.verdict(Case::Reversal, (SHARE, SHARE), SHARE), "right");
}

#[test]
fn a_final_error_is_named_before_its_consequences() {
    let mut play = Play::new();
    play.settle(Case::Cancel).call.fingerprint = None;
    let error = Some(Error { status: "HTTP 409".into(), is_final: true, message: String::new() });
    let reused = Answer { error, reason: Reason::RequestReused, ..Answer::default() };
    play.call(Case::Cancel, Method::Submit, "S1", 2, 0).answer = Some(reused);
    assert_names(
        &play.verdict(Case::Cancel, (0, 0), SHARE),
        "HTTP 409 REASON_REQUEST_REUSED. Each revision needs",
    );
}

#[test]
fn the_night_hides_no_mistake() {
    let mut play = Play::new();
    play.settle(Case::Cancel);
    play.call(Case::Cancel, Method::Submit, "S1", 2, 0).is_nightly = true;
    assert_names(&play.verdict(Case::Cancel, (0, 0), 0), "A cancellation is a revision");
}

#[test]
fn a_fingerprint_must_come_from_the_key_of_the_ids() {
    let mut play = Play::new();
    let source = Source { is_other_key: true, reading: KeyInterpretation::Right };
    play.call(Case::OtherKey, Method::CheckDonors, "", 0, 0).patient = Some((Case::OtherKey, source));
    assert_names(&play.verdict(Case::OtherKey, (SHARE, 0), 0), "different keys");
}

#[test]
fn the_restores_together_tell_why_a_bill_was_not_sent_again() {
    let cases = [Case::IdleRestore, Case::Restore, Case::LongRestore, Case::SlowClock, Case::StaleRestore];
    for (sent_again, cause) in [
        ([false, false, true, false, false], "It is in UTC: compare"),
        ([true, true, false, false, false], "not by restored_at"),
        ([true, true, true, false, true], "four minutes before"),
        ([true, true, true, true, false], "forecast's header"),
        ([false, true, true, true, true], "The timer must begin"),
        ([true, false, false, false, false], "Only the first restore"),
        ([false; 5], "clear ledger_aid"),
    ] {
        let mut play = Play::new();
        for (case, is_sent_again) in cases.into_iter().zip(sent_again) {
            play.restore(case, is_sent_again);
        }
        for (case, _) in cases.into_iter().zip(sent_again).filter(|(_, is_sent_again)| !is_sent_again) {
            assert_names(&play.verdict(case, (SHARE, SHARE), 0), cause);
        }
    }
}

#[test]
fn a_patient_without_a_call_tells_a_wrong_id_from_a_skipped_ledger() {
    let with_x = *Case::ALL.iter().rfind(|case| case.certno().ends_with('X')).expect("a number ends in X");
    let mut play = Play::new();
    play.settle(Case::Pay);
    assert_names(&play.verdict(with_x, (SHARE, 0), 0), "also right after a failure");
    play.call(with_x, Method::CheckDonors, "", 0, 0).patient = None;
    assert_names(&play.verdict(with_x, (SHARE, 0), 0), "ends in X");
}

#[test]
fn a_denial_of_a_node_that_is_cut_off_must_not_end_the_message() {
    let mut play = Play::new();
    play.call(Case::CutOffNode, Method::CheckDonors, "", 0, 0).fate = InjectedFault::CutOff;
    assert_names(&play.verdict(Case::CutOffNode, (SHARE, 0), 0), "ask the other nodes");
}

#[test]
fn the_timer_must_reach_the_third_node() {
    let mut play = Play::new();
    play.settle(Case::SilentTimer);
    for (node, fate) in
        [InjectedFault::Silence, InjectedFault::Silence, InjectedFault::Answered].into_iter().enumerate()
    {
        let query = play.call(Case::SilentTimer, Method::Restore, "", 0, 0);
        (query.node, query.fate, query.patient) = (node, fate, None);
        let verdict = play.verdict(Case::SilentTimer, (SHARE, SHARE), SHARE);
        assert_eq!(verdict == "right", fate == InjectedFault::Answered, "{verdict}");
    }
}

#[test]
fn a_bill_that_was_paid_in_part_is_not_sent_again_with_its_share() {
    let mut play = Play::new();
    play.settle(Case::SmallQuota).answer = Some(Answer { revised: Some((1, 20_000)), ..Answer::default() });
    play.call(Case::SmallQuota, Method::Submit, "S1", 2, SHARE).answer = Some(Answer::default());
    assert_names(&play.verdict(Case::SmallQuota, (SHARE, 20_000), 20_000), "never the share");
}
