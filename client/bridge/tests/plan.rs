//! Orders of events that real processes seldom produce.

use bridge::call::Action;
use bridge::call::Action::{Freeze, GiveBack, Spend, Unfreeze};
use bridge::procedures::account::{Account, Call, Coverage, IdState, ListedAccount, Obstacle, Trouble};
use bridge::procedures::plan::{Application, Context, Phase, Plan, Stage, owners};
use client::v1::event::Kind;
use client::v1::{self, DeclineReason, FeedEvent, Posting, PostingKind};
use std::collections::BTreeSet;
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
    take_calls(plan.account("p"))
}

/// Takes the calls out of an account. Their references must differ.
fn take_calls(account: &mut Account) -> Vec<(Action, i64)> {
    let references: BTreeSet<&String> = account.calls.iter().map(|call| &call.reference).collect();
    assert_eq!(references.len(), account.calls.len(), "{account:?}");
    account.calls.drain(..).map(|call| (call.action, call.amount)).collect()
}

fn listed(total: i64, available: i64, spent: i64) -> ListedAccount {
    ListedAccount { total, available, spent, is_uncovered: false }
}

fn debit(plan: &mut Plan, amount: &str, outside: bool) -> Vec<(Action, i64)> {
    let debited =
        v1::AccountDebited { reference: "gongji:D:1".into(), available: "0.00".into(), ..Default::default() };
    read(plan, Some(Kind::AccountDebited(debited)), Some((PostingKind::Debited, amount, outside)))
}

/// An account with 6.00 available and a quota of 4.00 at the take-over.
fn taken_over() -> Plan {
    let mut plan = Plan::default();
    plan.account("p").take_over(5, listed(1_000, 600, -1_000), "gongji:T:5:0-1");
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
fn an_imported_quota_stays_uncovered_while_its_freeze_waits() {
    let mut by_feed = Account { coverage: Coverage::Resuming, ..Account::default() };
    by_feed.freeze_import(400, "9-0-0");
    let mut by_list = Account::default();
    by_list.take_over(5, ListedAccount { is_uncovered: true, ..listed(400, 0, 0) }, "gongji:T:5:0-1");
    for mut account in [by_feed, by_list] {
        account.calls[0].obstacle = Some(Obstacle::Trouble(Trouble::Locked));
        account.update_coverage();
        assert_eq!(account.coverage, Coverage::Stopped);
        assert_eq!(take_calls(&mut account), [(Freeze, 400)]);
        account.update_coverage();
        assert_eq!(account.coverage.due(), Some(true));
    }
}

/// An account whose first call the book has refused.
fn refused(calls: &[(Action, i64)]) -> Account {
    let mut account = Account::default();
    for (number, (action, amount)) in calls.iter().enumerate() {
        account.call(*action, *amount, &number.to_string());
    }
    account.calls[0].obstacle = Some(Obstacle::Refused(DeclineReason::BalanceExceeded));
    account
}

#[test]
fn a_refused_freeze_shrinks_only_by_money_that_no_call_needs() {
    let offset = |calls: &[(Action, i64)]| {
        let mut account = refused(calls);
        account.net_refused_freeze(|| "new".into());
        let is_smaller = account.calls.first().is_some_and(|call| call.amount < 400);
        assert_eq!(account.calls.iter().any(|call| call.reference == "new"), is_smaller);
        take_calls(&mut account)
    };
    assert_eq!(offset(&[(Freeze, 400), (Unfreeze, 100), (Unfreeze, 300)]), []);
    assert_eq!(offset(&[(Freeze, 400), (Spend, 100), (Unfreeze, 300)]), [(Freeze, 100), (Spend, 100)]);
    let needed = [(Freeze, 400), (Spend, 400), (GiveBack, 400), (Unfreeze, 400)];
    assert_eq!(offset(&needed), needed);
}

#[test]
fn quotas_are_uncovered_from_a_refusal_until_all_calls_are_done() {
    let mut account = refused(&[(Unfreeze, 100)]);
    account.update_coverage();
    assert_eq!(account.coverage, Coverage::Covered);

    let mut account = refused(&[(Freeze, 400), (Spend, 100)]);
    account.update_coverage();
    assert_eq!(account.coverage.due(), Some(false));
    account.coverage = account.coverage.after_ledger_report(false);
    account.calls.remove(0);
    account.calls[0].obstacle = Some(Obstacle::Trouble(Trouble::Locked));
    account.update_coverage();
    assert_eq!(account.coverage, Coverage::Stopped);
    account.calls = vec![Call::new(Freeze, 1, "gongji:A:7-0")];
    account.update_coverage();
    assert_eq!(account.coverage.due(), Some(true));
}

#[test]
fn a_correction_books_the_difference_to_the_ledger() {
    let corrected = |listed| {
        let mut account = Account { amount: 400, spent: 100, ..Account::default() };
        account.correct(9, listed, "gongji:R:9:0-1");
        assert_eq!((account.amount, account.spent, account.opening), (listed.total, listed.spent, 0));
        take_calls(&mut account)
    };
    assert_eq!(corrected(listed(400, 0, 100)), []);
    // The ledger has lost a payment, a refund, a funding, a debit, or a release with its debit.
    assert_eq!(corrected(listed(500, 0, 0)), [(GiveBack, 100)]);
    assert_eq!(corrected(listed(350, 0, 150)), [(Spend, 50)]);
    assert_eq!(corrected(listed(100, 0, 100)), [(Unfreeze, 300)]);
    assert_eq!(corrected(listed(600, 200, 100)), []);
    assert_eq!(corrected(listed(600, 0, 100)), [(Freeze, 200)]);
    // The bridge has missed a funding and a payment from it.
    assert_eq!(corrected(listed(50, 0, 700)), [(Freeze, 200), (Spend, 600), (Freeze, 50)]);
}

#[test]
fn frozen_money_follows_a_new_id() {
    let ids = v1::IdReplaced { former: "old".into(), person: "p".into(), ..Default::default() };
    let change = Some(Kind::IdReplaced(ids));
    let event = FeedEvent { event: Some(v1::Event { kind: change.clone() }), ..Default::default() };
    assert_eq!(owners(&event, "32").collect::<Vec<_>>(), ["old", "p"]);

    let mut plan = Plan::default();
    *plan.account("old") =
        Account { amount: 1_000, pending: 200, spent: 50, debit_index: 4, ..Account::default() };
    assert_eq!(read(&mut plan, change, None), []);
    assert_eq!(read(&mut plan, None, Some((PostingKind::Spent, "3.00", true))), [(Spend, 300)]);
    assert_eq!(plan.accounts["old"], Account { pending: 200, ..Account::default() });
    assert_eq!(plan.accounts["p"], Account { amount: 700, spent: 350, debit_index: 4, ..Account::default() });
}

fn replaced(former: &str, person: &str, joined: bool) -> Kind {
    Kind::IdReplaced(v1::IdReplaced {
        former: former.into(),
        person: person.into(),
        joined,
        ..Default::default()
    })
}

fn freed(id: &str, person: &str) -> Kind {
    Kind::IdFreed(v1::IdFreed { id: id.into(), person: person.into(), ..Default::default() })
}

#[test]
fn the_freeze_of_an_open_application_leaves_a_freed_id() {
    let mut plan = Plan::default();
    *plan.account("wrong") = Account { amount: 1_000, pending: 200, ..Account::default() };
    let application = Application {
        person: "wrong".into(),
        relation: String::new(),
        amount: 200,
        index: 7,
        stage: Stage::Frozen,
        reason: None,
    };
    plan.applications.insert("7-0".into(), application);
    read(&mut plan, Some(replaced("wrong", "p", false)), None);
    read(&mut plan, Some(freed("wrong", "p")), None);
    let lapsed = v1::ApplicationLapsed { application: "7-0".into(), ..Default::default() };
    assert_eq!(read(&mut plan, Some(Kind::ApplicationLapsed(lapsed)), None), [(Unfreeze, 200)]);
    assert_eq!(plan.accounts["p"], Account { amount: 1_000, ..Account::default() });
    assert_eq!(
        plan.accounts["wrong"],
        Account { id_state: IdState::Freed, freed_index: 9, ..Account::default() }
    );
}

#[test]
fn a_take_over_keeps_apart_two_holders_of_an_id_since_the_changeover() {
    // The list has the true owner under "p". The first holder has paid under it before.
    let mut plan = Plan::default();
    plan.account("p").take_over(5, listed(300, 0, -300), "gongji:T:5:0-1");
    plan.account("p").free_id(4);
    let listed_owner = plan.accounts["p"].clone();
    let payment = Posting {
        person: "p".into(),
        area: "320500".into(),
        kind: PostingKind::Spent.into(),
        amount: "1.00".into(),
        outside: true,
        ..Default::default()
    };
    let mut context =
        Context { province: "32", taken_index: 5, phase: Phase::Following, now: SystemTime::now() };
    let changes = [replaced("p", "first", false), freed("p", "first")].map(|kind| FeedEvent {
        index: 4,
        event: Some(v1::Event { kind: Some(kind) }),
        ..Default::default()
    });
    for event in
        [FeedEvent { index: 3, postings: vec![payment], ..Default::default() }].iter().chain(&changes)
    {
        plan.read(event, &mut context).expect("a known event");
    }
    assert_eq!(plan.accounts["p"], listed_owner);
    assert_eq!(take_calls(plan.account("first")), [(Freeze, 100), (Spend, 100)]);
    assert_eq!(plan.accounts["first"].opening, 100);
}

#[test]
fn strangers_get_their_own_figures_and_calls_back_when_a_join_is_undone_or_lost() {
    let undone = Kind::JoinUndone(v1::JoinUndone {
        person: "donor".into(),
        other: "idle".into(),
        other_spent: vec![v1::ProvinceSpent { province: "32".into(), spent: "-0.70".into() }],
        ..Default::default()
    });
    let join = replaced("donor", "idle", true);
    let back = replaced("idle", "donor", false);
    for (booked, lost) in [
        (vec![&join, &back, &undone], vec![]),
        (vec![&join], vec![&join]),
        (vec![&join, &back, &undone], vec![&undone, &back, &join]),
    ] {
        let mut plan = Plan::default();
        *plan.account("donor") = Account { amount: 400, spent: 10, opening: 5, ..Account::default() };
        *plan.account("idle") = Account { amount: 30, spent: -100, opening: 100, ..Account::default() };
        plan.account("idle").spend(30, "own");
        booked.into_iter().for_each(|change| drop(read(&mut plan, Some(change.clone()), None)));
        lost.into_iter().for_each(|change| plan.take_back(change));
        assert_eq!(
            plan.accounts["donor"],
            Account { amount: 400, spent: 10, opening: 5, ..Account::default() }
        );
        let idle = plan.account("idle");
        assert_eq!([idle.amount, idle.spent, idle.opening], [0, -70, 100]);
        assert_eq!(take_calls(idle), [(Spend, 30)]);
    }
}

#[test]
fn two_who_have_swapped_their_numbers_keep_their_money() {
    let mut plan = Plan::default();
    plan.account("one").amount = 1;
    plan.account("two").amount = 2;
    plan.move_all(&[("one", "two"), ("two", "one")].into());
    assert_eq!([plan.accounts["one"].amount, plan.accounts["two"].amount], [2, 1]);
}
