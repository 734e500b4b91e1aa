//! Orders of events that real processes seldom produce.

use bridge::call::Action;
use bridge::call::Action::{Freeze, GiveBack, Spend, Unfreeze};
use bridge::procedures::plan::{Account, Application, Call, Context, Phase, Plan, Stage};
use client::v1::event::Kind;
use client::v1::{self, DeclineReason, FeedEvent, Posting, PostingKind};
use std::time::{Duration, SystemTime};

/// Reads an event with a posting for the person "p", and returns the calls that it adds.
fn read(
    plan: &mut Plan,
    kind: Option<Kind>,
    posting: Option<(PostingKind, &str, bool)>,
) -> Vec<(Action, i64)> {
    let postings = posting.map(|(kind, amount, outside)| Posting {
        person: "p".into(),
        area: "320500".into(),
        kind: kind.into(),
        amount: amount.into(),
        outside,
        ..Default::default()
    });
    let event = FeedEvent {
        index: 9,
        event: Some(v1::Event { kind }),
        postings: Vec::from_iter(postings),
        ..Default::default()
    };
    let mut context =
        Context { province: "32", taken_index: 5, phase: Phase::Following, now: SystemTime::now() };
    plan.read(&event, &mut context).expect("a known event");
    plan.account("p").calls.drain(..).map(|call| (call.action, call.amount)).collect()
}

fn debit(plan: &mut Plan, amount: &str, outside: bool) -> Vec<(Action, i64)> {
    let debited =
        v1::AccountDebited { reference: "gongji:D:1".into(), available: "0.00".into(), ..Default::default() };
    read(plan, Some(Kind::AccountDebited(debited)), Some((PostingKind::Debited, amount, outside)))
}

/// An account with 6.00 available and a quota of 4.00 at the take-over.
fn taken_over() -> Plan {
    let mut plan = Plan::default();
    plan.account("p").apply_listing(5, 600, 400);
    assert_eq!(plan.account("p").calls.pop().map(|call| (call.action, call.amount)), Some((Freeze, 400)));
    plan
}

#[test]
fn a_debit_unfreezes_only_what_was_frozen() {
    assert_eq!(debit(&mut taken_over(), "6.00", true), []);
    assert_eq!(debit(&mut taken_over(), "7.00", true), [(Unfreeze, 100)]);
    assert_eq!(debit(&mut taken_over(), "99.00", true), [(Unfreeze, 400)]);
}

#[test]
fn a_refund_that_is_undone_before_the_first_debit_leaves_the_quota_covered() {
    let mut plan = taken_over();
    assert_eq!(
        read(&mut plan, None, Some((PostingKind::Spent, "5.00", true))),
        [(Freeze, 100), (Spend, 500)]
    );
    assert_eq!(debit(&mut plan, "1.00", true), [(Freeze, 400)]);
    assert_eq!((plan.account("p").amount, plan.account("p").not_frozen), (400, 0));
}

#[test]
fn a_debit_that_arrives_after_the_changeover_gives_everything_to_the_book() {
    let mut plan = taken_over();
    debit(&mut plan, "6.00", true);
    assert_eq!(debit(&mut plan, "9.00", false), [(Unfreeze, 400), (GiveBack, 500), (Unfreeze, 500)]);
}

#[test]
fn a_late_application_needs_no_freeze_and_one_that_others_fund_loses_its_own() {
    let mut plan = Plan::default();
    let application = "7-0".to_owned();
    let area = "320500".to_owned();
    let amount = "1.00".to_owned();
    let lapses_at = Some((SystemTime::now() - Duration::from_secs(3_600)).into());
    let made = v1::ApplicationMade {
        application: application.clone(),
        donor: "p".into(),
        area: area.clone(),
        amount: amount.clone(),
        lapses_at,
        ..Default::default()
    };
    read(&mut plan, Some(Kind::ApplicationMade(made)), None);
    let late = plan.applications[&application].clone();
    assert_eq!(late.stage, Stage::Late);

    plan.applications.insert(application.clone(), Application { stage: Stage::Frozen, ..late });
    plan.account("p").pending = 100;
    let funded = v1::QuotaFunded {
        application,
        donor: "p".into(),
        area,
        amount,
        reference: "theirs".into(),
        ..Default::default()
    };
    assert_eq!(
        read(&mut plan, Some(Kind::QuotaFunded(funded)), Some((PostingKind::Funded, "1.00", true))),
        [(Unfreeze, 100)]
    );
    assert_eq!((plan.account("p").amount, plan.account("p").pending), (100, 0));
}

#[test]
fn a_refused_freeze_shrinks_only_by_money_that_no_call_needs() {
    let offset = |calls: &[(Action, i64)]| {
        let refusal = Some(DeclineReason::BalanceExceeded);
        let calls =
            calls.iter().map(|&(action, amount)| Call { action, amount, reference: String::new(), refusal });
        let mut account = Account { calls: calls.collect(), ..Account::default() };
        account.net_refused_freeze();
        account.calls.iter().map(|call| (call.action, call.amount)).collect::<Vec<_>>()
    };
    assert_eq!(offset(&[(Freeze, 400), (Unfreeze, 100), (Unfreeze, 300)]), []);
    assert_eq!(offset(&[(Freeze, 400), (Spend, 100), (Unfreeze, 300)]), [(Freeze, 100), (Spend, 100)]);
    let needed = [(Freeze, 400), (Spend, 400), (GiveBack, 400), (Unfreeze, 400)];
    assert_eq!(offset(&needed), needed);
}
