//! The postings of a random history explain every account after every entry, and never change afterwards.

use crate::family::{HOSPITAL, SUZHOU, ZHENGZHOU, populate, yuan};
use crate::feed::{events, kind};
use crate::single_node::{NODE, SingleNode, settings};
use client::v1::event::Kind;
use client::v1::{self as pb, FeedEvent, PostingKind};
use client::{
    Caller, CreditKind, DebitReason, DeclineReason, Insurance, InsuranceStatus, Kinship, Outcome,
    PayoutReason, Premium, Prepared, RequestId, Yuan,
};
use ledger::query::feed::{self, EventContext};
use ledger::{At, Policy, State};
use node::{Settings, wire};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const SEED: u64 = 2;
const ENTRIES: usize = 250;
const PERSONS: usize = 8;
const AREAS: [&str; 3] = [SUZHOU, "320100", ZHENGZHOU];

fn person(number: usize) -> String {
    format!("6f9619ff-8b86-4011-b42d-{number:012}")
}

/// A random history, and the ids that it has brought forth.
struct History<'a> {
    cluster: &'a SingleNode,
    rng: StdRng,
    relations: Vec<Relation>,
    waiting: Vec<Waiting>,
    holds: Vec<String>,
    payments: Vec<String>,
    requests: Vec<RequestId>,
}

#[derive(Clone)]
struct Relation {
    id: String,
    donor: String,
    beneficiary: String,
}

/// An offer or an application.
#[derive(Clone)]
struct Waiting {
    id: String,
    relation: String,
}

/// One of the last few items.
fn recent<T: Clone>(rng: &mut StdRng, items: &[T], few: usize) -> Option<T> {
    items[items.len().saturating_sub(few)..].choose(rng).cloned()
}

impl History<'_> {
    /// The record of a person as it is now.
    fn record(&self, person: &str) -> pb::Person {
        let state = self.cluster.node.state().offline_reader().expect("the state");
        let person = state.persons.find(wire::person_from_proto("person", person).expect("an id"));
        wire::person_to_proto(&state, person.expect("enrolled"))
    }

    /// A request that has a fair chance to be done.
    fn random_transaction(&mut self) -> Option<Prepared> {
        let cluster = self.cluster;
        let rng = &mut self.rng;
        let choice = rng.random_range(0..100);
        let coin = rng.random_bool(0.5);
        let id = cluster.id();
        let amount = Yuan::from_fen(rng.random_range(1..3_000))?;
        let [someone, other] = [(); 2].map(|()| person(rng.random_range(0..PERSONS)));
        let to = *AREAS.choose(rng)?;
        let reference = rng.random::<u64>().to_string();
        let unbound =
            || Relation { id: "1-0".to_owned(), donor: someone.clone(), beneficiary: other.clone() };
        let Relation { id: relation, donor, beneficiary } =
            recent(rng, &self.relations, 6).unwrap_or_else(unbound);
        let waiting = recent(rng, &self.waiting, 2);
        let hold = recent(rng, &self.holds, 2);
        let payment = recent(rng, &self.payments, 12);
        let request = recent(rng, &self.requests, 4);
        let parties = waiting
            .as_ref()
            .and_then(|waiting| self.relations.iter().find(|known| known.id == waiting.relation));
        let acting = |person: &str| cluster.acting_as(Caller::person(person));
        let keeping = |person: &str| cluster.acting_as(Caller::agency(self.record(person).area));
        let agency = keeping(&someone);
        let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
        let soon = cluster.now() + Duration::from_secs(600);
        macro_rules! prepare {
            ($call:expr) => {
                $call.with_request_id(id).prepare()
            };
        }
        Some(match choice {
            0..8 => prepare!(agency.book_credit(someone, yuan("40.00"), CreditKind::Contribution, reference)),
            8..11 => prepare!(agency.debit_account(someone, amount, DebitReason::Correction, reference)),
            11..19 => prepare!(agency.import_relation(someone, other, Kinship::Parent, "2025-03-01")),
            19..21 => {
                prepare!(
                    agency.import_relation(someone, other, Kinship::Parent, "2025-03-01").direct(None, None)
                )
            }
            21..27 => prepare!(acting(&donor).set_quota(relation, amount).never_expires()),
            27..30 => prepare!(acting(&donor).set_quota(relation, amount).expires_at(soon)),
            30..33 => prepare!(keeping(&donor).fund_quota(relation, amount, reference).never_expires()),
            33..37 => prepare!(keeping(&parties?.donor).fund_application(waiting?.id, reference)),
            37 => prepare!(keeping(&parties?.donor).decline_application(waiting?.id, DeclineReason::Other)),
            38..40 => prepare!(acting(&parties?.beneficiary).accept_offer(waiting?.id)),
            40 => prepare!(acting(&parties?.beneficiary).decline_offer(waiting?.id)),
            41..44 => prepare!(acting(&donor).reduce_quota(relation, yuan("0.50"))),
            44..47 => prepare!(acting(&beneficiary).release_relation(relation)),
            47..56 if coin => prepare!(hospital.settle(beneficiary, HOSPITAL, amount).quota_first()),
            47..56 => prepare!(hospital.settle(beneficiary, HOSPITAL, amount)),
            56..60 => {
                prepare!(
                    hospital
                        .authorise_spend(beneficiary, HOSPITAL, amount)
                        .with(|hold| hold.quota_first = coin)
                )
            }
            60..63 => prepare!(hospital.confirm_spend(hold?).only(yuan("2.00"))),
            63 => prepare!(hospital.void_spend(hold?)),
            64..72 if coin => prepare!(hospital.refund(payment?)),
            64..72 => prepare!(hospital.refund(payment?).only(yuan("1.00"))),
            72..77 => prepare!(hospital.reverse(request?)),
            77 => prepare!(acting(&someone).pay_premium(&someone, Premium::Resident, next_year(), amount)),
            78..80 => prepare!(agency.move_within_province(someone, to)),
            80..82 => prepare!(agency.payout(someone, PayoutReason::Resettled).only(yuan("0.30"))),
            82 => prepare!(keeping(&person(0)).payout(person(0), PayoutReason::Resettled).only(yuan("0.30"))),
            83 => prepare!(cluster.national().enrol_person(someone, Insurance::Employee, to)),
            84 => prepare!(cluster.national().set_account_keeping(
                "41",
                cluster.now() + Duration::from_secs(30),
                coin
            )),
            // Two persons move from province to province.
            _ => {
                let mover = self.record(&person(PERSONS - 1 - usize::from(coin)));
                let agency = keeping(&mover.person);
                let Ok(case) = wire::case_from_proto("case", &mover.transfer) else {
                    return Some(match mover.status() {
                        InsuranceStatus::Stopped => prepare!(agency.apply_transfer(mover.person, to)),
                        _ => prepare!(agency.set_insurance_status(mover.person, InsuranceStatus::Stopped)),
                    });
                };
                let record =
                    cluster.node.state().offline_reader().expect("the state").cases.get(case)?.clone();
                let new = cluster.acting_as(Caller::agency(record.to.to_string()));
                let case = mover.transfer;
                match record.state {
                    ledger::state::CaseState::Applied => prepare!(new.accept_transfer(case)),
                    ledger::state::CaseState::Accepted => prepare!(agency.send_transfer(case)),
                    ledger::state::CaseState::Sent if choice < 89 => prepare!(new.fail_transfer(case)),
                    ledger::state::CaseState::Sent => prepare!(new.receive_transfer(case)),
                    _ => prepare!(new.complete_transfer(case)),
                }
            }
        })
    }

    /// Sends an entry, and notes the ids in its events.
    async fn step(&mut self) {
        let batch: Vec<Prepared> = (0..4).filter_map(|_| self.random_transaction()).collect();
        for outcome in self.cluster.client.submit_batch(&batch).await {
            let Outcome::Done(success) = outcome.expect("an outcome") else { continue };
            for kind in success.events.into_iter().filter_map(|event| event.kind) {
                if matches!(kind, Kind::Settled(_) | Kind::Refunded(_) | Kind::SpendAuthorised(_)) {
                    self.requests.push(success.request_id);
                }
                match kind {
                    Kind::RelationProposed(event) => self.relations.push(Relation {
                        id: event.relation,
                        donor: event.donor,
                        beneficiary: event.beneficiary,
                    }),
                    Kind::OfferMade(event) => {
                        self.waiting.push(Waiting { id: event.offer, relation: event.relation })
                    }
                    Kind::ApplicationMade(event) => {
                        self.waiting.push(Waiting { id: event.application, relation: event.relation })
                    }
                    Kind::SpendAuthorised(event) => self.holds.push(event.hold),
                    Kind::Settled(event) => self.payments.push(event.payment),
                    _ => {}
                }
            }
        }
        let minutes = *[0, 0, 0, 1, 1, 1, 5, 5, 40].choose(&mut self.rng).expect("a time");
        let days = if self.rng.random_bool(0.02) { 35 } else { 0 };
        self.cluster.later(Duration::from_secs(60 * minutes + 86_400 * days));
    }
}

/// The total and the available part of each account, in fen.
fn balances(state: &State) -> BTreeMap<String, [i64; 2]> {
    let balance = |number| {
        let record = wire::person_to_proto(state, number);
        let account = record.account?;
        let [available, reserved, held] =
            [account.available, account.reserved, account.held].map(|amount| fen(&amount));
        Some((record.person, [available + reserved + held, available]))
    };
    state.persons.numbers().filter_map(balance).collect()
}

fn fen(amount: &str) -> i64 {
    yuan(amount).fen() as i64
}

/// Compares the postings of an entry with the changes of the accounts.
fn check(events: &[&FeedEvent], before: &BTreeMap<String, [i64; 2]>, after: &BTreeMap<String, [i64; 2]>) {
    for (person, [total, available]) in after {
        let [mut posted, mut freed] = before.get(person).copied().unwrap_or_default();
        // Retained money counts as available all along. The end of a retention says how much of it a book may
        // debit.
        let (ends, others): (Vec<&FeedEvent>, Vec<&FeedEvent>) =
            events.iter().partition(|event| matches!(kind(event), Kind::RetentionEnded(_)));
        for posting in
            ends.iter().flat_map(|event| &event.postings).filter(|posting| posting.person == *person)
        {
            assert!(posting.kind() == PostingKind::Freed && fen(&posting.amount) <= *available, "{ends:#?}");
        }
        let postings = others.iter().flat_map(|event| &event.postings);
        for posting in postings.filter(|posting| posting.person == *person) {
            let [to_total, to_available] = match posting.kind() {
                PostingKind::Credited => [1, 1],
                PostingKind::Funded | PostingKind::GivenBack | PostingKind::Received => [1, 0],
                PostingKind::Spent => [-1, 0],
                PostingKind::Debited | PostingKind::PaidOut | PostingKind::Sent => [-1, -1],
                PostingKind::Freed => [0, 1],
                PostingKind::Unspecified => panic!("{posting:?}"),
            };
            posted += to_total * fen(&posting.amount);
            freed += to_available * fen(&posting.amount);
        }
        assert_eq!(posted, *total, "the total of {person} after {events:#?}");
        // No posting says that available money was frozen, or that spent money had been available.
        let may_take = events.iter().any(|event| {
            use Kind::{OfferMade, QuotaSet, RefundUndone, Settled, SpendAuthorised};
            matches!(
                kind(event),
                QuotaSet(_) | OfferMade(_) | SpendAuthorised(_) | Settled(_) | RefundUndone(_)
            ) && event.parties.iter().any(|party| party.person == *person)
        });
        assert!(
            freed == *available || may_take && freed > *available,
            "{freed} of {person} after {events:#?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_postings_of_a_random_history_add_up_to_every_account() {
    let seed = std::env::var("GONGJI_TEST_SEED").map_or(SEED, |seed| seed.parse().expect("a number"));
    println!("replay: GONGJI_TEST_SEED={seed} cargo test --workspace --test in_process postings::");
    let dir = tempfile::tempdir().expect("a folder");
    let cluster =
        SingleNode::with(Settings { tick_interval: Duration::from_millis(20), ..settings(NODE, dir.path()) })
            .await;
    populate(&cluster, yuan("1.00")).await;
    let national = cluster.national();
    let soon = cluster.now() + Duration::from_secs(60);
    cluster.done(national.register_area(AREAS[1])).await;
    cluster.done(national.set_area_open(AREAS[1], soon)).await;
    cluster.done(national.set_account_keeping("41", soon, true)).await;
    cluster
        .done(national.set_province_terms(
            "32",
            soon,
            pb::ProvinceTerms { direct_aid: true, ..Default::default() },
        ))
        .await;
    let late = pb::AreaTerms { floor: "0.00".into(), returns_late: true, ..Default::default() };
    cluster.done(national.set_area_terms(AREAS[1], soon, late)).await;
    for number in 0..PERSONS {
        let insurance = if number == 1 { Insurance::Resident } else { Insurance::Employee };
        let enrol = national.enrol_person(person(number), insurance, AREAS[number % 3]);
        cluster.done(enrol.with(|enrol| enrol.retired = number < 4)).await;
    }
    cluster.later(Duration::from_secs(61));

    let rng = StdRng::seed_from_u64(seed);
    let mut history = History {
        cluster: &cluster,
        rng,
        relations: Vec::new(),
        waiting: Vec::new(),
        holds: Vec::new(),
        payments: Vec::new(),
        requests: Vec::new(),
    };
    for entry in 0..ENTRIES {
        if entry == ENTRIES * 2 / 3 {
            let offers = wire::policy_to_proto(&Policy { offers: true, ..Policy::NATIONAL_2026 });
            cluster.done(national.set_policy(cluster.now() + Duration::from_secs(60), offers)).await;
        }
        history.step().await;
    }

    // The log is applied once more, and each entry is compared with what the node says of it now.
    let last = cluster.index();
    let fed = events(&cluster.client, 1, last).await;
    let journal = cluster.node.state().journal_read(1, usize::MAX).expect("the journal");
    let mut state = State::new();
    for record in journal.entries.iter().filter(|record| record.index <= last) {
        let (stamp, transactions) = record.batch.content().expect("an entry");
        let before = balances(&state);
        let answers = ledger::apply(&mut state, At { index: record.index, stamp }, transactions);
        let events: Vec<_> = fed.iter().filter(|event| event.index == record.index).collect();
        check(&events, &before, &balances(&state));
        let now = cluster.node.state().offline_reader().expect("the state");
        for (transaction, answer) in transactions.iter().zip(&answers) {
            let ledger::Outcome::Done(events) = &answer.outcome else { continue };
            let occasion =
                EventContext { position: answer.position, at: state.now, caller: transaction.caller };
            let then = feed::concerned(&state, occasion, events).expect("all records are there");
            assert_eq!(feed::concerned(&now, occasion, events), Some(then));
        }
    }
    let kinds: BTreeSet<_> =
        fed.iter().flat_map(|event| &event.postings).map(|posting| posting.kind()).collect();
    assert!(kinds.len() == 9 || seed != SEED, "the history has only {kinds:?}");
    cluster.node.shutdown().await;
}

fn next_year() -> u16 {
    let now = std::time::UNIX_EPOCH.elapsed().expect("after 1970");
    ledger::Stamp(now.as_millis() as u64).month().year + 1
}
