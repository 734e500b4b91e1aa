//! All parties of the country, and what the steps need to act for them.

use crate::calendar::Clock;
use crate::deployment::ledger::{Done, Ledger, Role};
use crate::money::Fen;
use crate::parties::bill::Bill;
use crate::parties::hospital::{Hospital, Message};
use crate::parties::people::{Person, Relation};
use crate::parties::province::Province;
use crate::story::{Story, Subject};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom;
use serde_json::Value;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;
use time::Date;

pub struct Country {
    pub rng: StdRng,
    pub clock: Clock,
    pub folder: PathBuf,
    pub ledger: Ledger,
    pub story: Story,
    pub provinces: Vec<Province>,
    pub hospitals: Vec<Hospital>,
    pub people: Vec<Person>,
    pub relations: Vec<Relation>,
    pub bills: Vec<Bill>,
    /// The days on which anything has happened.
    pub days: Vec<Date>,
    /// For each closed month and province, the balance of receivables and payables in its signed statement.
    pub statements: BTreeMap<(String, &'static str), Fen>,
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

    /// Sends a transaction that may be refused.
    pub async fn ask(&mut self, role: &Role, verb: &str, fields: Value) -> Option<Done> {
        let result = self.ledger.submit(role, verb, &fields).await;
        let outcome = result.as_ref().map_or_else(String::as_str, |_| "done");
        self.tell(format!("{role}: {verb} {fields}: {outcome}"));
        result.ok()
    }

    /// Sends a transaction that nothing may prevent, such as the correction of a mistake.
    pub async fn demand(&mut self, role: &Role, verb: &str, fields: Value) -> Done {
        let done = self.ask(role, verb, fields).await;
        done.unwrap_or_else(|| {
            panic!("{verb} must not be refused:\n{}", self.story.about(&self.story.subject))
        })
    }

    pub async fn read(&self, role: &Role, path: &str) -> Value {
        let answer = self.ledger.get(role, path).await;
        answer.unwrap_or_else(|error| panic!("{error}\n{}", self.story.about(&self.story.subject)))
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

    /// A new message of an institution.
    pub fn message(&self, code: &str, infno: &'static str, input: Value) -> Message {
        let time = self.clock.date_time().replace(['-', ' ', ':'], "");
        Message { infno, code: code.to_owned(), msgid: format!("{code}{time}{}", self.next_serial()), input }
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

    pub fn subject_of(&self, bill: &Bill) -> Subject {
        let family = Some(self.people[bill.patient].family);
        Subject { family, hospital: bill.hospital, bill: Some(bill.number.clone()) }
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

    /// Chooses a living person, with whose family the step is concerned.
    pub fn pick_person(&mut self, fits: impl Fn(&Person) -> bool) -> Option<(usize, Person)> {
        let fitting =
            self.people.iter().cloned().enumerate().filter(|(_, person)| person.is_alive && fits(person));
        let (index, person) = fitting.choose(&mut self.rng)?;
        self.story.subject.family = Some(person.family);
        Some((index, person))
    }

    /// Chooses an active relation.
    pub fn pick_relation(&mut self) -> Option<Relation> {
        let relation =
            self.relations.iter().filter(|relation| relation.is_active).choose(&mut self.rng)?.clone();
        self.story.subject.family = Some(self.people[relation.donor].family);
        Some(relation)
    }

    /// Chooses a patient, most often one whom relatives help.
    pub fn pick_patient(&mut self) -> Option<(usize, Person)> {
        if self.chance(0.1) {
            return self.pick_person(|_| true);
        }
        let patient = self.pick_relation()?.beneficiary;
        Some((patient, self.people[patient].clone()))
    }

    /// Chooses a bill, most often one that relatives have paid, and often a recent one.
    pub fn pick_bill(&mut self, fits: impl Fn(&Country, &Bill) -> bool) -> Option<Bill> {
        let reach = if self.chance(0.3) { 4 } else { usize::MAX };
        let needs_aid = self.chance(0.9);
        let fitting = self.bills.iter().rev().filter(|bill| (bill.had_aid || !needs_aid) && fits(self, bill));
        let fitting: Vec<Bill> = fitting.take(reach).cloned().collect();
        let bill = fitting.into_iter().choose(&mut self.rng)?;
        self.story.subject = self.subject_of(&bill);
        Some(bill)
    }

    /// Notes that all relations of a person have ended.
    pub fn end_relations(&mut self, person: usize) {
        for relation in &mut self.relations {
            relation.is_active &= relation.donor != person && relation.beneficiary != person;
        }
    }
}
