//! Orders in which a book by HTTP and the ledger change ids. The store and its jobs run without any process.

use crate::memory_book::MemoryBook;
use bridge::error::Result;
use bridge::http::book::{Answer, Call};
use bridge::http::booking::{ApplicationPolicy, book};
use bridge::http::mirror;
use bridge::http::parties::{Obstacle, Parties};
use bridge::http::schedule::{Schedule, check};
use bridge::http::store::Store;
use bridge::request::LedgerRequest;
use client::FeedPage;
use client::v1::event::Kind;
use client::v1::{self, DeclineReason, FeedEvent, Posting, PostingKind};
use parking_lot::Mutex;
use std::collections::BTreeMap;

const DAY_MS: u64 = 86_400_000;

struct Book(Mutex<MemoryBook>);

impl Parties for Book {
    async fn call(&self, call: &Call) -> Result<Answer> {
        Ok(self.0.lock().decide(call))
    }

    async fn request(&self, _: LedgerRequest) -> bool {
        true
    }

    async fn is_beyond_ledger(&self, _: u64) -> bool {
        false
    }
}

struct World {
    book: Book,
    store: Store,
    index: u64,
    now_ms: u64,
    /// The parties of the next events.
    parties: Vec<v1::FeedParty>,
}

impl World {
    /// The book has the accounts "hers" with 1000 fen, and "his" with 700.
    fn new() -> World {
        let mut book = MemoryBook::default();
        book.open("hers", 1_000);
        book.open("his", 700);
        let mut store = Store::temporary().expect("a store");
        let state = &mut store.state;
        state.province = "32".into();
        state.is_externally_held = true;
        state.next_index = Some(1);
        World { book: Book(Mutex::new(book)), store, index: 0, now_ms: 0, parties: Vec::new() }
    }

    fn read(&mut self, kind: Option<Kind>, postings: Vec<Posting>) {
        self.index += 1;
        let index = self.index;
        let event = Some(v1::Event { kind });
        let event = FeedEvent {
            id: format!("{index}-0-0"),
            index,
            event,
            postings,
            parties: self.parties.clone(),
            ..Default::default()
        };
        let page = FeedPage { events: vec![event], next: index + 1, committed: index };
        mirror::apply(&mut self.store.tables().expect("tables"), &page).expect("a known event");
    }

    fn post(&mut self, person: &str, kind: PostingKind, fen: u64) {
        let posting = Posting {
            person: person.into(),
            area: "320500".into(),
            kind: kind.into(),
            amount: workload::yuan(fen).to_string(),
            outside: true,
            ..Default::default()
        };
        let funded = (kind == PostingKind::Funded).then(|| Kind::QuotaFunded(Default::default()));
        self.read(funded, vec![posting]);
    }

    fn replace(&mut self, former: &str, person: &str) {
        let ids = v1::IdReplaced { former: former.into(), person: person.into(), ..Default::default() };
        self.read(Some(Kind::IdReplaced(ids)), Vec::new());
    }

    /// The holder of the id "wrong" gets the id "right".
    fn free(&mut self) {
        self.replace("wrong", "right");
        let freed = v1::IdFreed { id: "wrong".into(), person: "right".into(), ..Default::default() };
        self.read(Some(Kind::IdFreed(freed)), Vec::new());
    }

    /// Does one job for each account, some seconds later. Returns the obstacles.
    async fn work(&mut self) -> BTreeMap<String, Obstacle> {
        self.now_ms += 10_000;
        let mut tables = self.store.tables().expect("tables");
        for (person, record) in tables.records_after("", usize::MAX).expect("records") {
            check(&mut tables, &person, record).expect("a check");
        }
        let mut schedule = Schedule::new(64, ApplicationPolicy::Fund);
        let mut obstacles = BTreeMap::new();
        for job in schedule.next_jobs(&tables, self.now_ms).expect("jobs") {
            let report = book(&self.book, &job).await;
            let person = &job.owner.ids[0];
            obstacles.extend(report.obstacle.map(|obstacle| (person.clone(), obstacle)));
            schedule.finish(&mut tables, person, report, self.now_ms).expect("recorded");
        }
        obstacles
    }

    /// Works, and checks the obstacles, and the balance and the frozen part of some accounts.
    async fn expect(&mut self, obstacles: &[(&str, Obstacle)], accounts: &[(&str, i64, i64)]) {
        let wanted = obstacles.iter().map(|(person, obstacle)| (person.to_string(), *obstacle));
        assert_eq!(self.work().await, wanted.collect());
        for (person, balance, frozen) in accounts {
            let figures = self.book.0.lock().account(person).clone();
            assert_eq!([figures.balance, figures.frozen], [*balance, *frozen], "{person}");
        }
    }

    fn alias(&self, id: &str, account: &str) {
        self.book.0.lock().aliases.insert(id.into(), account.into());
    }

    /// A world in which the account "hers" has a quota of 300 fen under the id "wrong", and has paid 100.
    async fn with_donor() -> World {
        let mut world = World::new();
        world.alias("wrong", "hers");
        world.post("wrong", PostingKind::Funded, 400);
        world.post("wrong", PostingKind::Spent, 100);
        world.expect(&[], &[("hers", 900, 300)]).await;
        world
    }
}

#[tokio::test]
async fn a_book_that_gives_a_number_away_first_does_not_charge_its_true_owner() {
    let mut world = World::with_donor().await;
    world.now_ms += DAY_MS;
    world.alias("wrong", "his");
    world.alias("right", "hers");
    world.post("wrong", PostingKind::Spent, 50);
    for _ in 0..2 {
        world.expect(&[("wrong", Obstacle::NewAccount)], &[("hers", 900, 300), ("his", 700, 0)]).await;
    }
    world.free();
    world.post("wrong", PostingKind::Funded, 20);
    world.expect(&[], &[("hers", 850, 250), ("his", 700, 20)]).await;
}

#[tokio::test]
async fn an_account_that_was_never_called_is_not_frozen_for_the_next_holder_of_its_number() {
    let mut world = World::new();
    world.alias("wrong", "hers");
    world.free();
    world.post("wrong", PostingKind::Funded, 20);
    world.expect(&[("wrong", Obstacle::SharedAccount)], &[("hers", 1_000, 0)]).await;
    world.alias("right", "hers");
    world.expect(&[("wrong", Obstacle::SharedAccount)], &[("hers", 1_000, 0)]).await;
    world.alias("wrong", "his");
    world.expect(&[], &[("hers", 1_000, 0), ("his", 700, 20)]).await;
}

#[tokio::test]
async fn a_book_that_finds_her_by_both_numbers_goes_on_for_her_alone() {
    let mut world = World::with_donor().await;
    world.alias("right", "hers");
    world.free();
    world.post("right", PostingKind::Spent, 50);
    world.post("wrong", PostingKind::Funded, 20);
    world.expect(&[("wrong", Obstacle::ForeignVersion)], &[("hers", 850, 250)]).await;
}

#[tokio::test]
async fn a_second_account_under_the_right_number_does_not_pay_everything_again() {
    let mut world = World::with_donor().await;
    world.alias("right", "his");
    world.free();
    world.expect(&[("right", Obstacle::FreedId)], &[("hers", 900, 300), ("his", 700, 0)]).await;
}

#[tokio::test]
async fn an_account_that_the_book_has_merged_waits_until_it_is_parted() {
    let mut world = World::new();
    world.alias("donor", "hers");
    world.alias("idle", "hers");
    world.replace("donor", "idle");
    world.post("idle", PostingKind::Funded, 400);
    world.expect(&[], &[("hers", 1_000, 400)]).await;

    // Her account has a version with his id.
    world.replace("idle", "donor");
    let undone = v1::JoinUndone { person: "donor".into(), other: "idle".into(), ..Default::default() };
    world.read(Some(Kind::JoinUndone(undone)), Vec::new());
    world.post("idle", PostingKind::Funded, 20);
    let both = [("donor", Obstacle::SharedAccount), ("idle", Obstacle::SharedAccount)];
    world.expect(&both, &[("hers", 1_000, 400)]).await;
    world.alias("idle", "his");
    world.post("donor", PostingKind::Spent, 100);
    world.expect(&[], &[("hers", 900, 300), ("his", 700, 20)]).await;
}

#[tokio::test]
async fn a_stranger_does_not_cover_a_quota_that_has_paid_nothing() {
    let mut world = World::new();
    world.alias("wrong", "hers");
    world.post("wrong", PostingKind::Funded, 400);
    world.expect(&[], &[("hers", 1_000, 400)]).await;
    world.now_ms += DAY_MS;
    world.alias("wrong", "his");
    world.expect(&[("wrong", Obstacle::OtherAccount)], &[("his", 700, 0)]).await;
}

#[tokio::test]
async fn names_tell_two_accounts_with_the_same_balance_apart() {
    let mut world = World::new();
    world.book.0.lock().open("his", 1_000);
    world.free();
    world.alias("right", "hers");
    world.alias("wrong", "his");
    world.post("wrong", PostingKind::Funded, 20);
    world.expect(&[("wrong", Obstacle::SharedAccount)], &[("his", 1_000, 0)]).await;

    for name in ["hers", "his"] {
        world.book.0.lock().account(name).account_id = Some(name.into());
    }
    world.alias("wrong", "hers");
    world.expect(&[("wrong", Obstacle::SharedAccount)], &[("hers", 1_000, 0)]).await;
    world.alias("wrong", "his");
    world.expect(&[], &[("hers", 1_000, 0), ("his", 1_000, 20)]).await;
}

#[tokio::test]
async fn the_book_checks_a_quota_that_was_funded_without_an_application() {
    for reason in [DeclineReason::Other, DeclineReason::AccountBlocked, DeclineReason::BelowFloor] {
        let mut world = World::new();
        match (reason, &mut *world.book.0.lock()) {
            (DeclineReason::Other, book) => book.area = Some("320100".into()),
            (DeclineReason::AccountBlocked, book) => book.closed.extend(["hers".into()]),
            (_, book) => book.floor = 900,
        }
        world.post("hers", PostingKind::Funded, 400);
        world.expect(&[("hers", Obstacle::Refused(reason))], &[("hers", 1_000, 0)]).await;

        // A payment that was faster than the bridge is owed, but opens no way for the rest.
        world.post("hers", PostingKind::Spent, 50);
        world.expect(&[("hers", Obstacle::Refused(reason))], &[("hers", 950, 0)]).await;
        world.post("hers", PostingKind::Debited, 350);
        world.expect(&[], &[("hers", 950, 0)]).await;
    }
}

#[tokio::test]
async fn after_a_merger_the_book_may_have_the_code_of_the_city_or_of_the_pool() {
    for (area, frozen) in [("320500", 400), ("329900", 400), ("320100", 0)] {
        let mut world = World::new();
        world.book.0.lock().area = Some(area.into());
        world.parties = vec![v1::FeedParty {
            person: "hers".into(),
            account_area: "329900".into(),
            account_office: "320500".into(),
            ..Default::default()
        }];
        let made = v1::ApplicationMade {
            application: "1-0".into(),
            donor: "hers".into(),
            area: "329900".into(),
            amount: "4.00".into(),
            lapses_at: Some(std::time::SystemTime::now().into()),
            ..Default::default()
        };
        world.read(Some(Kind::ApplicationMade(made)), Vec::new());
        world.expect(&[], &[("hers", 1_000, frozen)]).await;
    }
}
