//! Two bridges book one account, each from its own old view of the ledger, while calls are lost, doubled and
//! delayed.

use crate::memory_book::{Defect, MemoryBook};
use bridge::call::Action;
use bridge::error::{BridgeError, Exit, Result};
use bridge::http::account::{Application, Entry, LedgerAccount, Target};
use bridge::http::book::{Answer, Call, Decision, Figures};
use bridge::http::booking::{ApplicationPolicy, Job, Report, book};
use bridge::http::owner::Owner;
use bridge::http::parties::{Obstacle, Parties, Reported};
use bridge::http::version::{Position, Version};
use bridge::request::LedgerRequest;
use client::v1::PostingKind;
use parking_lot::Mutex;
use rand::RngExt;
use rand::rngs::StdRng;
use serde_json::Value;
use tests::harness::{number_from_env, rng};

const PERSON: &str = "6f9619ff-8b86-4011-b42d-00c04fc964ff";
const OPENING_BALANCE: i64 = 2_000;

/// The ledger's account after an event.
#[derive(Clone)]
struct Moment {
    account: LedgerAccount,
    target: Target,
}

struct World {
    rng: StdRng,
    book: MemoryBook,
    history: Vec<Moment>,
    next_index: u64,
    /// Copies of calls that may still arrive.
    late_calls: Vec<Call>,
    has_faults: bool,
}

impl World {
    fn new(rng: StdRng) -> World {
        let mut book = MemoryBook::default();
        book.open(PERSON, OPENING_BALANCE);
        let mut world =
            World { rng, book, history: Vec::new(), next_index: 1, late_calls: Vec::new(), has_faults: true };
        world.record(LedgerAccount::default(), None);
        world
    }

    fn account(&self) -> LedgerAccount {
        self.history.last().expect("a beginning").account.clone()
    }

    fn record(&mut self, account: LedgerAccount, entry: Option<(Action, i64)>) {
        let index = self.next_index;
        self.next_index += 1;
        let entry =
            entry.map(|(action, amount)| Entry { action, amount, reference: format!("gongji:P:{index}") });
        let target = account.target(Position { index, ..Position::default() }, 0, entry);
        self.history.push(Moment { account, target });
    }

    fn post(&mut self, mut account: LedgerAccount, kind: PostingKind, amount: i64) {
        let action = account.post(kind, amount, self.next_index).expect("a known kind");
        self.record(account, action.map(|action| (action, amount)));
    }

    fn end_unfunded(&mut self, id: &str) {
        let mut account = self.account();
        if let Some(application) = account.end_application(id) {
            self.record(account, Some((Action::Unfreeze, application.amount)));
        }
    }

    fn random_event(&mut self) {
        let mut account = self.account();
        let amount = self.rng.random_range(1..=4) * 100;
        match self.rng.random_range(0..6) {
            0 | 1 => {
                let id = format!("{}-0", self.next_index);
                account.applications.push(Application { id, amount, lapses_ms: u64::MAX });
                self.record(account, None);
            }
            2 if account.total >= amount => self.post(account, PostingKind::Spent, amount),
            3 if account.spent >= amount => self.post(account, PostingKind::GivenBack, amount),
            4 if account.total >= amount => self.post(account, PostingKind::Debited, amount),
            5 if !account.applications.is_empty() => {
                let lapsed = self.rng.random_range(0..account.applications.len());
                self.end_unfunded(&account.applications[lapsed].id);
            }
            _ => {}
        }
    }

    /// The job of a bridge that has read the feed up to a moment, and still has some of the targets before
    /// it.
    fn job(&self, from: usize, last: usize, reported: Option<Reported>) -> Job {
        let Moment { account, target } = &self.history[last];
        Job {
            owner: Owner::new("ledger", PERSON, account),
            account: account.clone(),
            targets: self.history[from..=last].iter().map(|moment| moment.target.clone()).collect(),
            latest: Some(account.target(Position::end_of(target.position.index), 0, None)),
            reported,
            must_read: !self.has_faults,
            is_established: false,
            // This person has only ever had one account.
            may_adjust: true,
            areas: Vec::new(),
            unchecked_in: Vec::new(),
            applications: ApplicationPolicy::Fund,
            now_ms: 0,
        }
    }

    fn random_job(&mut self, reported: Option<Reported>) -> Job {
        let last = (self.history.len() - 1).saturating_sub(self.rng.random_range(0..3));
        let from = last.saturating_sub(self.rng.random_range(0..4));
        self.job(from, last, reported)
    }
}

struct Shared(Mutex<World>);

/// Lets the other bridge go on for a while.
async fn pause(shared: &Shared) {
    let turns = shared.0.lock().rng.random_range(0..3);
    for _ in 0..turns {
        tokio::task::yield_now().await;
    }
}

impl Parties for Shared {
    async fn call(&self, call: &Call) -> Result<Answer> {
        pause(self).await;
        let lost = || Err(BridgeError::new(Exit::InputOutput, "lost"));
        let answer = {
            let world = &mut *self.0.lock();
            let fate = if world.has_faults { world.rng.random_range(0..12) } else { u32::MAX };
            if fate <= 1 {
                world.late_calls.push(call.clone());
            }
            match fate {
                0 => lost(),
                2 => lost().inspect_err(|_| drop(world.book.decide(call))),
                _ => Ok(world.book.decide(call)),
            }
        };
        pause(self).await;
        answer
    }

    async fn request(&self, request: LedgerRequest) -> bool {
        pause(self).await;
        let world = &mut *self.0.lock();
        let mut account = world.account();
        match request {
            LedgerRequest::Fund(id) => {
                if let Some(application) = account.end_application(&id) {
                    world.post(account, PostingKind::Funded, application.amount);
                }
            }
            LedgerRequest::Decline(id, _) => world.end_unfunded(&id),
            LedgerRequest::Coverage { covered, .. } => {
                world.record(LedgerAccount { is_uncovered: !covered, ..account }, None);
            }
            LedgerRequest::Debit { .. } => unreachable!("the test debits by itself"),
        }
        true
    }

    async fn is_beyond_ledger(&self, index: u64) -> bool {
        index >= self.0.lock().next_index
    }
}

/// Whether the book and the ledger lose what they have confirmed.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Restores {
    Never,
    Sometimes,
}

/// Returns the number of calls that the book has done.
async fn play(rng: StdRng, restores: Restores) -> usize {
    let shared = Shared(Mutex::new(World::new(rng)));
    let mut remembered = [None, None];
    let mut copy = shared.0.lock().book.clone();
    for _ in 0..60 {
        let jobs = remembered.clone().map(|reported| shared.0.lock().random_job(reported));
        let others = async {
            pause(&shared).await;
            let world = &mut *shared.0.lock();
            world.random_event();
            if !world.late_calls.is_empty() && world.rng.random_bool(0.5) {
                let late = world.late_calls.swap_remove(world.rng.random_range(0..world.late_calls.len()));
                world.book.decide(&late);
            }
        };
        let (first, second, ()) = futures::join!(book(&shared, &jobs[0]), book(&shared, &jobs[1]), others);
        remembered = [first.reported, second.reported];

        let world = &mut *shared.0.lock();
        let account = world.account();
        let figures = world.book.account(PERSON).clone();
        if restores == Restores::Never {
            assert!(
                figures.frozen + figures.spent >= account.total + account.spent,
                "{figures:?} {account:?}"
            );
            assert!(world.history.iter().any(|moment| moment.account.spent == figures.spent), "{figures:?}");
            assert!(!account.is_uncovered);
            continue;
        }
        match world.rng.random_range(0..20) {
            0 => copy = world.book.clone(),
            1 => world.book = copy.clone(),
            2 => {
                let kept = world.history.len().saturating_sub(world.rng.random_range(1..6)).max(1);
                world.history.truncate(kept);
                world.record(world.account(), None);
            }
            _ => {}
        }
    }

    // A contribution covers whatever a restore has left uncovered.
    shared.0.lock().book.account(PERSON).balance += 100_000;
    shared.0.lock().has_faults = false;
    loop {
        let length = shared.0.lock().history.len();
        let job = shared.0.lock().job(length - 1, length - 1, None);
        assert_eq!(book(&shared, &job).await.obstacle, None);
        if shared.0.lock().history.len() == length {
            break;
        }
    }
    let world = &mut *shared.0.lock();
    let account = world.account();
    let Figures { balance, frozen, spent, .. } = *world.book.account(PERSON);
    assert_eq!(
        [balance, frozen, spent],
        [OPENING_BALANCE + 100_000 - account.spent, account.total, account.spent]
    );
    assert!(account.applications.is_empty() && !account.is_uncovered);
    world.book.journal.len()
}

#[test]
fn the_book_covers_the_ledger_at_all_times_and_ends_equal_to_it() {
    crate::run(async |seed| {
        let mut calls = 0;
        for case in 0..number_from_env("GONGJI_TEST_CASES", 100) {
            calls += play(rng(seed, case), Restores::Never).await;
            calls += play(rng(seed, case), Restores::Sometimes).await;
        }
        assert!(calls > 1_000, "the book has done only {calls} calls");
    });
}

/// Books the end of a history, without faults.
async fn book_latest(shared: &Shared) -> Report {
    let job = {
        let world = &mut *shared.0.lock();
        world.has_faults = false;
        world.job(world.history.len() - 1, world.history.len() - 1, None)
    };
    book(shared, &job).await
}

/// A world in which 400 fen are frozen, and the ledger has then paid 100.
async fn with_unbooked_payment() -> Shared {
    let shared = Shared(Mutex::new(World::new(rng(0, 0))));
    shared.0.lock().post(LedgerAccount::default(), PostingKind::Funded, 400);
    assert_eq!(book_latest(&shared).await.done, [Action::Freeze]);
    let account = shared.0.lock().account();
    shared.0.lock().post(account, PostingKind::Spent, 100);
    shared
}

#[tokio::test]
async fn a_book_that_never_reports_a_change_is_not_called_again_and_again() {
    let shared = with_unbooked_payment().await;
    shared.0.lock().book.defect = Some(Defect::ReadsFromAStaleCopy);
    for _ in 0..10 {
        assert_eq!(book_latest(&shared).await.obstacle, Some(Obstacle::NoEffect));
    }
    let world = &mut *shared.0.lock();
    let moving = world.book.journal.iter().filter(|booked| booked.call.amount > 0).count();
    assert!(moving <= 3 && world.book.account(PERSON).spent <= 100, "{:?}", world.book.journal);
}

#[tokio::test]
async fn figures_that_somebody_else_has_changed_move_no_money_until_the_version_is_emptied() {
    let shared = with_unbooked_payment().await;
    shared.0.lock().book.account(PERSON).frozen = 0;
    let report = book_latest(&shared).await;
    assert_eq!((report.obstacle, report.done), (Some(Obstacle::ChangedByOthers), Vec::new()));
    assert!(shared.0.lock().account().is_uncovered);

    shared.0.lock().book.account(PERSON).version.clear();
    assert_eq!(book_latest(&shared).await.obstacle, None);
    let world = &mut *shared.0.lock();
    assert!(!world.account().is_uncovered);
    let Figures { balance, frozen, .. } = *world.book.account(PERSON);
    assert_eq!([balance, frozen], [OPENING_BALANCE - 100, 300]);
}

#[tokio::test]
async fn a_version_that_is_emptied_twice_with_equal_figures_is_corrected_twice() {
    let shared = Shared(Mutex::new(World::new(rng(0, 0))));
    shared.0.lock().post(LedgerAccount::default(), PostingKind::Funded, 400);
    for round in 0..3 {
        {
            let world = &mut *shared.0.lock();
            *world.book.account(PERSON) =
                Figures { balance: OPENING_BALANCE, frozen: 100, ..Figures::default() };
            world.record(world.account(), None);
        }
        assert_eq!(book_latest(&shared).await.obstacle, None, "round {round}");
        assert_eq!(shared.0.lock().book.account(PERSON).frozen, 400, "round {round}");
    }
    // The book has known the reference of the later corrections.
    let amounts: Vec<i64> = shared.0.lock().book.journal.iter().map(|booked| booked.call.amount).collect();
    assert_eq!(amounts, [300, 0, 300, 0, 300]);
}

#[tokio::test]
async fn a_version_that_the_ledger_has_not_reached_is_named_and_not_waited_for() {
    let shared = with_unbooked_payment().await;
    let behind = shared.0.lock().job(1, 1, None);
    assert_eq!(book_latest(&shared).await.done, [Action::Spend]);
    assert_eq!(book(&shared, &behind).await.obstacle, Some(Obstacle::Delayed), "another bridge is ahead");

    // The ledger is restored, and its indexes begin below those of the lost cluster.
    {
        let world = &mut *shared.0.lock();
        world.history.truncate(2);
        world.next_index = 3;
    }
    let report = book_latest(&shared).await;
    assert_eq!((report.obstacle, report.done), (Some(Obstacle::AheadOfLedger), Vec::new()));
    shared.0.lock().book.account(PERSON).version.clear();
    assert_eq!(book_latest(&shared).await.done, [Action::GiveBack]);
}

#[tokio::test]
async fn the_account_of_another_person_or_ledger_is_never_corrected() {
    let shared = with_unbooked_payment().await;
    shared.0.lock().book.aliases.insert("other".into(), PERSON.into());
    let job = shared.0.lock().job(2, 2, None);
    for owner in [Owner::new("ledger", "other", &job.account), Owner::new("rehearsal", PERSON, &job.account)]
    {
        let report = book(&shared, &Job { owner, ..job.clone() }).await;
        assert_eq!((report.obstacle, report.done), (Some(Obstacle::ForeignVersion), Vec::new()));
    }
}

#[tokio::test]
async fn a_new_id_with_an_account_of_its_own_is_not_charged_again() {
    let shared = with_unbooked_payment().await;
    shared.0.lock().book.open("new", 5_000);
    let job = shared.0.lock().job(2, 2, None);
    let renamed = LedgerAccount { former_ids: vec![PERSON.into()], ..job.account.clone() };
    let job = Job { owner: Owner::new("ledger", "new", &renamed), ..job };
    assert_eq!(book(&shared, &job).await.done, [Action::Spend]);
    assert_eq!(shared.0.lock().book.account("new").balance, 5_000);

    shared.0.lock().book.account("new").spent = 7;
    assert_eq!(book(&shared, &job).await.obstacle, Some(Obstacle::TwoAccounts));
}

#[test]
fn calls_and_answers_are_those_of_the_openapi_document() {
    let document: Value =
        serde_json::from_str(include_str!("../../../docs/book-openapi.json")).expect("JSON");
    let keys = |object: &Value| Vec::from_iter(object.as_object().expect("an object").keys().cloned());
    let schemas = &document["components"]["schemas"];
    assert_eq!(
        keys(&document["paths"]),
        Vec::from_iter(Action::ALL.iter().map(|action| format!("/{}", action.word())))
    );
    assert_eq!(keys(&schemas["Call"]["properties"]), keys(&serde_json::json!(Call::read(PERSON))));
    let mut account = serde_json::json!(Figures::default());
    account["account_id"] = "A-1".into();
    assert_eq!(keys(&schemas["Account"]["properties"]), keys(&account));
    for result in schemas["Answer"]["properties"]["result"]["enum"].as_array().expect("the results") {
        let answer =
            Answer::parse(format!(r#"{{"result":{result},"account":{account},"later":1}}"#).as_bytes())
                .expect("an answer");
        assert!(answer.account.is_none_or(|account| account.account_id.as_deref() == Some("A-1")));
    }
    let example = schemas["Call"]["example"]["version"].as_str().expect("a version");
    assert_eq!(Version::parse(example).map(|version| version.to_string()).as_deref(), Some(example));
}

#[test]
fn nonsense_is_no_answer_and_is_not_quoted() {
    let answer = r#"{"result":"OK","account":{"balance":100,"frozen":40,"spent":-3,"version":null}}"#;
    let account = Some(Figures { balance: 100, frozen: 40, spent: -3, ..Figures::default() });
    assert_eq!(Answer::parse(answer.as_bytes()), Ok(Answer { decision: Decision::Done, account }));
    let changes = [
        ("OK", "张三"),
        ("100", "1.00"),
        ("100", "\"张三\""),
        ("40", "-40"),
        ("-3", "-9223372036854775808"),
        ("account", "data"),
    ];
    for (old, new) in changes {
        let error = Answer::parse(answer.replace(old, new).as_bytes()).expect_err(new);
        assert!(error.is_ascii(), "{error}");
    }
    for length in 0..answer.len() {
        assert!(Answer::parse(&answer.as_bytes()[..length]).is_err());
    }
}

#[test]
fn any_text_is_a_version_that_reads_back_or_none() {
    crate::run(async |seed| {
        let mut rng = rng(seed, 0);
        let example = b"5d41402abc4b2a76/17.0.1.2/40000/-300/17-0";
        for _ in 0..5_000 {
            let mut text = example.to_vec();
            for _ in 0..rng.random_range(1..4) {
                let place = rng.random_range(0..text.len());
                text.splice(place..=place, vec![b"09./-x"[rng.random_range(0..6)]; rng.random_range(0..12)]);
            }
            if let Some(version) = Version::parse(&String::from_utf8_lossy(&text)) {
                assert_eq!(Version::parse(&version.to_string()), Some(version));
            }
        }
    });
}
