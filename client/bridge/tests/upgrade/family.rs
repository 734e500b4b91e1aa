//! The load: families whose donor lives in one province, and whose patient is treated in the other one.

use super::site::Site;
use super::till::{MAX_SHARE_FEN, Progress, Till, Unanswered};
use crate::nation::{Everybody, application};
use crate::until;
use bridge::procedures::database::{Connection, Parameter};
use client::v1::ApplicationState;
use client::{Insurance, Reason};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::cell::Cell;
use std::rc::Rc;
use std::time::SystemTime;
use tokio::task::JoinSet;

/// The balance of each donor at the beginning.
pub const OPENING_BALANCE_FEN: i64 = 50_000_000;
/// The quota at the changeover. It lasts while a bridge is stopped.
const OPENING_QUOTA_FEN: u64 = 10_000_000;
/// From this level on, a refund can be undone after its relation has ended. Below it, the bridge may have
/// debited the money.
const RETAINED_REFUNDS: u32 = 6;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Habit {
    /// Keeps its relation, and never waits for the bridge.
    Lasting,
    /// Ends its relation in each round, and begins a new one.
    Parting,
}

pub struct Patient {
    /// The identity number.
    pub number: String,
    /// The id in the ledger.
    pub person: String,
}

pub struct Family {
    pub donor: String,
    pub donor_area: &'static str,
    pub relation: String,
    pub till: Till,
    patient: String,
    habit: Habit,
    everybody: Everybody,
    /// The donor's book.
    book: Connection,
    rng: StdRng,
}

impl Family {
    /// Creates a family with a quota, while the ledger still keeps the accounts. The book at home gets the
    /// same balance.
    pub async fn enrol(
        everybody: &Everybody,
        home: &Site,
        away: &Site,
        patient: Patient,
        habit: Habit,
        mut rng: StdRng,
    ) -> Family {
        let donor = workload::person(&mut rng);
        let now = SystemTime::now();
        let requests = [
            workload::enrol(&donor, Insurance::Employee, home.area, OPENING_BALANCE_FEN.cast_unsigned(), now),
            workload::enrol(&patient.person, Insurance::Resident, away.area, 0, now),
        ];
        for request in requests.concat() {
            everybody.done(request).await;
        }
        home.province.open([&donor], OPENING_BALANCE_FEN).await;
        let hospital = workload::hospital(away.area);
        let till_rng = StdRng::from_rng(&mut rng);
        let mut family = Family {
            donor,
            donor_area: home.area,
            relation: String::new(),
            till: Till::new(hospital, patient.number, away.platform.clone(), away.balancer.clone(), till_rng),
            patient: patient.person,
            habit,
            everybody: everybody.clone(),
            book: home.province.database.connect().await,
            rng,
        };
        family.bind().await;
        everybody.done(workload::set_quota(&family.donor, &family.relation, OPENING_QUOTA_FEN, None)).await;
        family
    }

    async fn bind(&mut self) {
        let proposed = self.everybody.done(workload::propose(&self.donor, &self.donor, &self.patient)).await;
        self.relation = proposed.relation().expect("a relation").into();
        self.everybody.done(workload::accept(&self.patient, &self.relation)).await;
    }

    /// Applies for enough quota for the bills of a round. Returns the application's id.
    async fn apply(&mut self) -> Result<String, Reason> {
        let fen = self.rng.random_range(4 * MAX_SHARE_FEN..5 * MAX_SHARE_FEN).cast_unsigned();
        let applied = self.everybody.ask(workload::set_quota(&self.donor, &self.relation, fen, None)).await?;
        Ok(application(&applied))
    }

    /// Waits until the bridge has booked all that has happened, and has debited what the ledger lets go.
    async fn await_bridge(&mut self) {
        let index = self.everybody.client.person(&self.donor).await.expect("the donor").index;
        let sql = "SELECT COUNT(*) FROM gongji_cursor, gongji_accounts \
             WHERE next_index > ? AND person = ? AND debit_index = 0 AND waiting = 0";
        let values = [Parameter::Number(index.cast_signed()), Parameter::Text(&self.donor)];
        let book = &mut self.book;
        let is_done = async move || book.row(sql, &values).await.expect("the tables").text(0) == "1";
        until("the bridge to debit", is_done).await;
    }

    async fn lasting_round(&mut self) {
        // Applications pile up while the bridge is stopped.
        let applied = self.apply().await;
        assert!(matches!(applied, Ok(_) | Err(Reason::ApplicationsFull)), "{applied:?}");
        let till = &mut self.till;
        for _ in 0..3 {
            till.settle().await;
        }
        let bill = till.settle().await;
        till.reverse_settlement(bill).await;
        let bill = till.earlier_bill();
        till.cancel(bill, Unanswered::Reverse).await;
        let bill = till.earlier_bill();
        till.fail_to_cancel(bill).await;
        let cancellation = till.cancel(bill, Unanswered::Reverse).await;
        till.reverse_cancellation(cancellation).await;
    }

    async fn parting_round(&mut self, rule_level: u32) {
        let application = self.apply().await.expect("an application");
        assert_eq!(self.everybody.await_application(&application).await.state(), ApplicationState::Funded);
        let reversed = self.till.settle().await;
        let cancelled = self.till.settle().await;
        let kept = self.till.settle().await;
        self.everybody.done(workload::release(&self.donor, &self.relation)).await;

        self.till.reverse_settlement(reversed).await;
        self.till.cancel(cancelled, Unanswered::Repeat).await;
        if rule_level >= RETAINED_REFUNDS {
            self.till.fail_to_cancel(kept).await;
            let cancellation = self.till.cancel(kept, Unanswered::Reverse).await;
            self.await_bridge().await;
            self.till.reverse_cancellation(cancellation).await;
        }
        self.bind().await;
    }

    async fn live(mut self, shared: Rc<Shared>) -> Family {
        while !shared.is_over.get() {
            match self.habit {
                Habit::Lasting => self.lasting_round().await,
                Habit::Parting => self.parting_round(shared.rule_level.get()).await,
            }
            self.till.end_round();
        }
        self
    }
}

#[derive(Default)]
struct Shared {
    rule_level: Cell<u32>,
    is_over: Cell<bool>,
}

/// The families at work. They need a `LocalSet`.
pub struct Load {
    shared: Rc<Shared>,
    tills: Vec<(Habit, Rc<Cell<Progress>>)>,
    tasks: JoinSet<Family>,
}

impl Load {
    pub fn start(families: Vec<Family>) -> Load {
        let mut load = Load { shared: Rc::default(), tills: Vec::new(), tasks: JoinSet::new() };
        for family in families {
            load.tills.push((family.habit, family.till.progress.clone()));
            load.tasks.spawn_local(family.live(load.shared.clone()));
        }
        load
    }

    /// Tells the families which rules are in force.
    pub fn set_rule_level(&self, level: u32) {
        self.shared.rule_level.set(level);
    }

    /// The progress of each family with one of these habits. Panics if a family has failed.
    pub fn progress(&mut self, habits: &[Habit]) -> Vec<Progress> {
        assert!(self.tasks.try_join_next().is_none(), "a family has got an answer that it did not expect");
        let chosen = self.tills.iter().filter(|(habit, _)| habits.contains(habit));
        chosen.map(|(_, progress)| progress.get()).collect()
    }

    /// Lets each family end its round.
    pub async fn stop(self) -> Vec<Family> {
        self.shared.is_over.set(true);
        tests::harness::within(crate::WAIT_TIMEOUT, "the last rounds", self.tasks.join_all()).await
    }
}
