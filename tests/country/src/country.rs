//! All parties of the country, and what the steps need to act for them.

use crate::calendar::Clock;
use crate::deployment::desk::{Clerk, Desk, NATIONAL};
use crate::deployment::ledger::{Done, Ledger, Role};
use crate::expected::Refusals;
use crate::expected::relation::{LateReturn, Relation};
use crate::money::Fen;
use crate::parties::bill::Bill;
use crate::parties::clerks::{self, Ending, Request, SentItem, Team, Work};
use crate::parties::hospital::{Hospital, Message};
use crate::parties::people::{Person, id_of};
use crate::parties::province::Province;
use crate::parties::rows::Row;
use crate::story::{Story, Subject};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use serde_json::Value;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use time::Date;

/// The time after a restart of nodes in which gateways may still miss them.
pub const RECOVERY_TIME: Duration = Duration::from_secs(5);
pub const DESK_KILLED: &str = "killed: a desk, after a clerk has sent an item";
pub const DESK_CUT_OFF: &str = "a desk is killed before it has answered";
/// The share of the items during which their desk is killed.
const DESK_KILL_PROBABILITY: f64 = 0.2;

pub struct Country {
    pub rng: StdRng,
    pub clock: Clock,
    pub folder: PathBuf,
    pub ledger: Ledger,
    pub desks: Vec<Desk>,
    pub story: Story,
    pub provinces: Vec<Province>,
    pub hospitals: Vec<Hospital>,
    pub people: Vec<Person>,
    pub relations: Vec<Relation>,
    pub late_returns: Vec<LateReturn>,
    pub bills: Vec<Bill>,
    pub sent_items: Vec<SentItem>,
    /// The numbers of all cards, by the ids that the gateways compute for them.
    pub cards: RefCell<BTreeMap<String, String>>,
    /// The numbers of cards that were freed today. Their true owners come on the next working day.
    pub freed_numbers: Vec<String>,
    /// The days on which anything has happened.
    pub days: Vec<Date>,
    /// For each closed month and province, the balance of receivables and payables in its signed statement.
    pub statements: BTreeMap<(String, &'static str), Fen>,
    /// What the areas have paid to each institution, and into the funds for the premiums of each province.
    pub bank_accounts: BTreeMap<String, Fen>,
    /// What each province holds back from a suspended institution, or below zero what that owes it.
    pub unsettled: BTreeMap<(&'static str, String), Fen>,
    /// The family that the last step has concerned.
    pub last_family: Option<usize>,
    /// Until this moment, gateways may miss the ledger, because nodes were killed.
    pub disturbed_until: Option<Instant>,
    /// True on the last day. The refund of a bill on it would hold a move back for a week, beyond the end of
    /// the test.
    pub are_tills_closed: bool,
    /// True while everybody uses the app, and false while nobody does.
    pub is_app_used: Option<bool>,
    /// The day on which the ledger was restored.
    pub restored_on: Option<Date>,
    /// The last number that a message, a bill, a card or a case has got.
    pub serial: Cell<u32>,
}

impl Country {
    pub fn tell(&mut self, text: String) {
        let named = |text: String, (index, person): (usize, &Person)| {
            text.replace(&person.id, &format!("person {index}"))
        };
        let text = self.people.iter().enumerate().fold(text, named);
        self.story.tell(self.clock.today(), text);
    }

    /// Sends a transaction that only these reasons may prevent. Whatever a desk offers, the role's clerks do
    /// there.
    pub async fn ask(
        &mut self,
        role: &Role,
        transaction_type: &str,
        fields: Value,
        refusals: Refusals,
    ) -> Option<Done> {
        let result = if let Some(team) = Team::of(role, transaction_type) {
            self.ask_at_desk(team, transaction_type, &[fields]).await.map(|mut results| results.remove(0))
        } else {
            let result = self.ledger.submit(role, transaction_type, &fields).await;
            let outcome = result.as_ref().map_or_else(String::as_str, |_| "done");
            self.tell(format!("{role}: {transaction_type} {fields}: {outcome}"));
            result
        };
        let refusal = result.as_ref().err().map(String::as_str);
        self.ensure(
            refusals.explain(refusal),
            &format!("{transaction_type} has the refusal {refusal:?}, instead of {refusals:?}"),
        );
        result.ok()
    }

    /// Sends a transaction that nothing may prevent, such as the correction of a mistake.
    pub async fn demand(&mut self, role: &Role, transaction_type: &str, fields: Value) -> Done {
        self.ask(role, transaction_type, fields, Refusals::default()).await.expect("no refusal is explained")
    }

    /// Sends transactions about the clearing of a month as one item. Nothing may prevent them.
    pub async fn demand_together(&mut self, role: &Role, transaction_type: &str, fields: &[Value]) {
        let team = Team::of(role, transaction_type).expect("the desk offers the transaction type");
        if !fields.is_empty() {
            let results = self.ask_at_desk(team, transaction_type, fields).await;
            self.ensure(results.is_ok(), &format!("{transaction_type} must not be refused"));
        }
    }

    /// Fails with the steps that concern the present subject.
    #[track_caller]
    pub fn ensure(&self, holds: bool, fault: &str) {
        assert!(holds, "{fault}:\n{}", self.story.about(&self.story.subject));
    }

    /// Lets a team send an item, while its desk is killed now and then. The error is the first refusal.
    async fn ask_at_desk(
        &mut self,
        team: Team,
        transaction_type: &str,
        fields: &[Value],
    ) -> Result<Vec<Done>, String> {
        self.read_cards(team.maker, fields).await;
        self.send_item(team, transaction_type, Request::typed(transaction_type, fields)).await
    }

    /// Sends an item whose transactions the desk makes. Nothing may prevent them.
    pub async fn demand_item(&mut self, team: Team, transaction_type: &str, request: Request) {
        let results = self.send_item(team, transaction_type, request).await;
        self.ensure(results.is_ok(), &format!("{transaction_type} must not be refused"));
    }

    async fn send_item(
        &mut self,
        team: Team,
        transaction_type: &str,
        request: Request,
    ) -> Result<Vec<Done>, String> {
        let told = format!("{} at the desk: {} {}", team.maker.name(), request.path, request.body);
        let kill_at = self.chance(DESK_KILL_PROBABILITY).then(|| self.rng.random());
        let desk = self.desk(team.maker);
        desk.broken_requests.set(0);
        let ending = Work { team, transaction_type, request, kill_at }.carry_out(desk).await;
        let was_cut_off = desk.broken_requests.get() > 0;

        let results = match ending {
            Ending::Foreseen { reason } => Err(reason),
            Ending::Sent(item) => {
                let results = item.results.iter().cloned().map(Done::of).collect();
                self.sent_items.push(item);
                if kill_at.is_some() {
                    self.note_desk_kill(was_cut_off);
                }
                results
            }
        };
        let outcome = results.as_ref().map_or_else(String::as_str, |_| "done");
        self.tell(format!("{told}: {outcome}"));
        results
    }

    fn note_desk_kill(&mut self, was_cut_off: bool) {
        for kind in [DESK_KILLED].into_iter().chain(was_cut_off.then_some(DESK_CUT_OFF)) {
            self.tell(kind.into());
            self.story.counts.add(kind);
        }
    }

    /// A clerk types the card of each person in her transactions. The nation has no counter, and gets ids.
    async fn read_cards(&self, clerk: Clerk, fields: &[Value]) {
        let values = fields.iter().filter_map(Value::as_object).flat_map(|fields| fields.values());
        for id in values.filter_map(Value::as_str).filter(|_| clerk.office != NATIONAL) {
            let Some(number) = self.cards.borrow().get(id).cloned() else { continue };
            let found = clerks::identify(self.desk(clerk), clerk, &number).await;
            assert_eq!(found, id, "the ids of the card {number} at the desk and at the gateway");
        }
    }

    /// The desk at which a clerk works.
    pub fn desk(&self, clerk: Clerk) -> &Desk {
        self.desks.iter().find(|desk| clerk.office.starts_with(desk.office)).expect("a desk")
    }

    pub async fn read(&self, role: &Role, path: &str) -> Value {
        let answer = self.ledger.get(role, path).await;
        answer.unwrap_or_else(|error| panic!("{error}\n{}", self.story.about(&self.story.subject)))
    }

    pub fn is_disturbed(&self) -> bool {
        self.disturbed_until > Some(Instant::now())
    }

    /// True while a book has an account that its operator must connect with the owner's former one.
    pub fn has_new_account(&self) -> bool {
        let mut systems = self.provinces.iter().filter_map(|province| province.systems.as_ref());
        systems.any(|systems| systems.book.lock().accounts.values().any(|account| account.former_spent != 0))
    }

    /// True in the first month, whose policy needs an acceptance, and lets quotas be reduced and expire.
    pub fn has_first_policy(&self) -> bool {
        self.clock.today().month() == self.days[0].month()
    }

    /// Four digits that nothing else has.
    pub fn next_serial(&self) -> String {
        self.serial.set(self.serial.get() + 1);
        assert!(self.serial.get() < 10_000, "the id of a message has only four digits for its number");
        format!("{:04}", self.serial.get())
    }

    pub fn case_number(&self) -> String {
        format!("K-{}", self.next_serial())
    }

    pub fn card_number(&self) -> String {
        let number = format!("TEST-ID-{}", self.next_serial());
        self.cards.borrow_mut().insert(id_of(&number), number.clone());
        number
    }

    /// A new message of an institution.
    pub fn message(&self, code: &str, infno: &'static str, input: Value) -> Message {
        Message::new(&self.clock, code, &self.next_serial(), infno, input)
    }

    /// The province of an area.
    pub fn province(&self, area: &str) -> &Province {
        self.provinces.iter().find(|province| area.starts_with(province.code)).expect("a province")
    }

    pub fn province_mut(&mut self, area: &str) -> &mut Province {
        self.provinces.iter_mut().find(|province| area.starts_with(province.code)).expect("a province")
    }

    pub fn bill_mut(&mut self, number: &str) -> &mut Bill {
        self.bills.iter_mut().find(|bill| bill.number == number).expect("a bill")
    }

    /// Changes the rows of a bill at its till and at its platform.
    pub fn change_both_rows(&mut self, province: &str, bill: &str, change: impl Fn(&mut Row)) {
        let platform = self.province(province).systems.as_ref().expect("a platform").platform.clone();
        let mut platform = platform.lock();
        let rows =
            self.hospitals.iter_mut().flat_map(|hospital| &mut hospital.rows).chain(&mut platform.rows);
        rows.filter(|row| row.bill() == bill).for_each(change);
    }

    pub fn subject_of(&self, bill: &Bill) -> Subject {
        let family = Some(self.people[bill.patient].family);
        Subject { family, hospital: bill.hospital, bill: Some(bill.number.clone()) }
    }

    /// The person in the app, or the agency at its counter.
    pub fn app_or_counter(&mut self, person: usize) -> Role {
        let is_in_app = self.is_app_used.unwrap_or_else(|| self.chance(0.8));
        let person = &self.people[person];
        if is_in_app { person.app() } else { person.agency() }
    }

    pub fn chance(&mut self, probability: f64) -> bool {
        self.rng.random_bool(probability)
    }

    /// An amount from one yuan on.
    pub fn amount(&mut self, max_yuan: Fen) -> Fen {
        self.rng.random_range(100..=max_yuan * 100)
    }

    /// The time that a party takes to react, in which the bridges go on working.
    pub fn reaction_time(&mut self) -> Duration {
        Duration::from_millis(self.rng.random_range(0..250))
    }

    /// Chooses one of several things, each of a family. Half of the time, that is the family of the last
    /// choice, because faults need several steps that concern the same money.
    fn pick<T>(&mut self, mut candidates: Vec<(usize, T)>) -> Option<T> {
        let is_last = |(family, _): &(usize, T)| Some(*family) == self.last_family;
        if self.rng.random_bool(0.5) && candidates.iter().any(is_last) {
            candidates.retain(is_last);
        }
        let (family, chosen) = candidates.into_iter().choose(&mut self.rng)?;
        self.last_family = Some(family);
        self.story.subject.family = Some(family);
        Some(chosen)
    }

    /// Chooses a living person, whatever the ledger has heard.
    pub fn pick_living(&mut self, fits: impl Fn(&Country, usize) -> bool) -> Option<(usize, Person)> {
        let fitting = self
            .people
            .iter()
            .enumerate()
            .filter(|(index, _)| self.insurance_of(*index).is_some() && fits(self, *index));
        self.pick(fitting.map(|(index, person)| (person.family, (index, person.clone()))).collect())
    }

    /// Chooses somebody for whom the insuring agency can act in the ledger.
    pub fn pick_person(&mut self, fits: impl Fn(&Person) -> bool) -> Option<(usize, Person)> {
        self.pick_living(|country, index| country.is_current(index) && fits(&country.people[index]))
    }

    /// Chooses an active relation.
    pub fn pick_relation(&mut self) -> Option<(usize, Relation)> {
        let active = self.relations.iter().cloned().enumerate().filter(|(_, relation)| relation.is_active);
        self.pick(active.map(|found| (self.people[found.1.donor].family, found)).collect())
    }

    /// Chooses a patient, most often one whom relatives help.
    pub fn pick_patient(&mut self) -> Option<(usize, Person)> {
        if self.chance(0.1) {
            return self.pick_living(|_, _| true);
        }
        let patient = self.pick_relation()?.1.beneficiary;
        Some((patient, self.people[patient].clone()))
    }

    /// Chooses a bill, most often one that relatives have paid, and often a recent one.
    pub fn pick_bill(&mut self, fits: impl Fn(&Country, &Bill) -> bool) -> Option<Bill> {
        let reach = if self.chance(0.3) { 4 } else { usize::MAX };
        let needs_aid = self.chance(0.9);
        let fitting = self.bills.iter().rev().filter(|bill| (bill.had_aid || !needs_aid) && fits(self, bill));
        let fitting = fitting.take(reach).map(|bill| (self.people[bill.patient].family, bill.clone()));
        let bill = self.pick(fitting.collect())?;
        self.story.subject = self.subject_of(&bill);
        Some(bill)
    }
}
