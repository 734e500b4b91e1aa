//! Up to four revisions of a bill arrive in every order, with repeats and losses (rule `bill-revision`).

use crate::stage::Stage;
use crate::stage::names::{area, institution, person};
use ledger::command::Premium;
use ledger::rules::ReviseBill;
use ledger::state::Issuer;
use ledger::{At, Caller, DryRun, Event, Fen, Outcome, Reference, Refusal, Transaction};
use std::collections::BTreeSet;

/// Two donors give this together.
const QUOTAS: u64 = 350;
/// What a revision may say: an amount, and whether it is exact.
const WISHES: [(u64, bool); 6] =
    [(0, true), (100, true), (250, true), (300, false), (400, false), (400, true)];
const REVISIONS: usize = 4;
/// Each prefix of a sequence is checked, too. So any revision may be lost, and one repeated even if none is.
const DELIVERIES: usize = 5;

/// All sequences of a length with numbers below a base.
fn sequences(base: usize, length: usize) -> impl Iterator<Item = Vec<usize>> {
    (0..base.pow(length as u32))
        .map(move |number| (0..length).map(|place| number / base.pow(place as u32) % base).collect())
}

/// What the donors have paid, by their own accounts.
fn charged(entry: &DryRun<'_>) -> u64 {
    let accounts = entry.state().persons.iter().filter_map(|(_, person)| person.account);
    2_000 - accounts.map(|account| account.available.get() + account.reserved.get()).sum::<u64>()
}

fn deliver_in_every_order(caller: Caller, issuer: Issuer, premium: Option<Premium>, wishes: &[(u64, bool)]) {
    let mut stage = Stage::new();
    let scene = [
        "world",
        "activate-rules level=8",
        "insure son employee suzhou 1000",
        "insure daughter employee suzhou 1000",
        "insure mother resident zhengzhou 0",
        "relate R son mother parent 150",
        "relate S daughter mother parent 200",
    ];
    stage.run(&scene).expect("the scene");
    let requests: Vec<_> = (0..DELIVERIES).map(|_| stage.request_id(None, stage.now.0)).collect();
    let at = At { index: stage.index + 1, stamp: stage.now };
    let bill = Reference::new("B").expect("a number");
    let beneficiary = person("mother");
    let mut seen = BTreeSet::new();

    for said in sequences(wishes.len(), REVISIONS) {
        // What a lost revision says makes no difference.
        let is_distinct =
            |order: &Vec<usize>| (0..REVISIONS).all(|number| said[number] == 0 || order.contains(&number));
        for order in sequences(REVISIONS, DELIVERIES).filter(is_distinct) {
            ledger::with_dry_run(&mut stage.state, at, |entry| {
                let mut highest = 0;
                let mut aid = 0;
                for (&number, &request) in order.iter().zip(&requests) {
                    let (wanted, exact) = wishes[said[number]];
                    let revision = number as u32 + 1;
                    let amount = Fen::new(wanted).expect("an amount");
                    let call = ReviseBill {
                        bill,
                        revision,
                        beneficiary,
                        amount,
                        exact,
                        premium,
                        year: 2026,
                        med_type: None,
                        reference: None,
                        total: None,
                        fund: None,
                    };
                    let sent = Transaction {
                        request,
                        caller,
                        not_after: None,
                        signature: vec![],
                        call: call.into(),
                    };
                    let is_uncovered = revision > highest && wanted > QUOTAS && (exact || premium.is_some());
                    if revision > highest && !is_uncovered {
                        highest = revision;
                        aid = wanted.min(QUOTAS);
                    }
                    match entry.decide(&sent) {
                        Outcome::Refused(Refusal::NotCovered, Some(_)) if is_uncovered => {}
                        Outcome::Done(events) if !is_uncovered => {
                            let told = Event::BillRevised {
                                revision: highest,
                                aid: Fen::new(aid).expect("an amount"),
                                recovered: None,
                            };
                            assert_eq!(events.last(), Some(&told), "{said:?} in the order {order:?}");
                            seen.insert(way_of(&events));
                        }
                        outcome => panic!("{said:?} in the order {order:?}: {outcome:?}"),
                    }
                    let state = entry.state();
                    let paid = state
                        .payment_of_bill(issuer, bill)
                        .map_or(0, |last| state.payments[last].standing_aid().get());
                    assert_eq!((charged(entry), paid), (aid, aid), "{said:?} in the order {order:?}");
                }
            });
        }
    }
    assert_eq!(Vec::from_iter(seen), ["nothing", "paid", "refunded", "replaced", "undone"]);
}

fn way_of(events: &[Event]) -> &'static str {
    match events {
        [_] => "nothing",
        [Event::Settled { .. }, _] => "paid",
        [Event::Refunded { .. }, _] => "refunded",
        [Event::Refunded { .. }, Event::Settled { .. }, _] => "replaced",
        [Event::RefundUndone { .. }, _] => "undone",
        _ => panic!("{events:?}"),
    }
}

#[test]
fn the_highest_revision_of_a_personal_share_stands() {
    let hospital = institution("hospital").expect("it is in the world");
    deliver_in_every_order(Caller::Institution(hospital), Issuer::Institution(hospital), None, &WISHES);
}

#[test]
fn the_highest_revision_of_a_premium_stands() {
    let insurer = area("zhengzhou").expect("it is in the world");
    let wishes = [0, 100, 300, 400].map(|amount| (amount, false));
    deliver_in_every_order(
        Caller::Agency(insurer),
        Issuer::Insurers(insurer.province()),
        Some(Premium::Resident),
        &wishes,
    );
}
