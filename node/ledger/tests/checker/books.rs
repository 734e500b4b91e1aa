//! Keeps the book of each province as a bridge does: from one list, and then from the feed alone. While the
//! province keeps its accounts outside, that must give every later list (rule `outside-book`).

use super::CheckResult;
use ledger::decision::Events;
use ledger::query::book::{self, OpenApplication};
use ledger::query::feed::{EventAudience, EventContext, Posting, PostingKind, concerned};
use ledger::{
    Answer, ApplicationId, Area, At, Call, Caller, Event, Outcome, Person, Position, Province, Stamp, State,
    Transaction,
};
use std::collections::{BTreeMap, BTreeSet};

/// Small pages test the paging, too.
const RECORDS_PER_PAGE: usize = 9;

/// The figures of an account that a bridge keeps.
#[derive(Debug, Default, PartialEq, Eq)]
struct Figures {
    total: i128,
    spent: i128,
    applications: BTreeSet<OpenApplication>,
    uncovered: bool,
}

/// The accounts of one province, by their owners' current ids.
type Book = BTreeMap<Person, Figures>;

/// The books of the provinces that keep their accounts outside.
#[derive(Default)]
pub struct Books {
    books: BTreeMap<Province, Book>,
    /// The wrong ids of which each province knows, with the positions at which they were freed.
    freed: BTreeMap<Province, BTreeSet<(Position, Person)>>,
    /// The decisions that the books lack. Their feed is read later, from a later state, as on a node.
    backlog: Vec<(EventContext, Events)>,
}

/// True if an entry may change which provinces keep their accounts outside. A bridge then needs a new list.
pub fn may_change_keeping(state: &State, at: At, transactions: &[Transaction]) -> bool {
    let is_setting =
        |sent: &Transaction| matches!(sent.call, Call::SetAccountKeeping(_) | Call::SetTimeBack(_));
    let outside_at =
        |time: Stamp| state.provinces.iter().map(move |(_, record)| record.account_keeping_at(time).outside);
    transactions.iter().any(is_setting) || outside_at(state.time()).ne(outside_at(state.time().max(at.stamp)))
}

impl Books {
    /// Begins each book with a list.
    pub fn listed(state: &State) -> Books {
        let provinces = state.provinces.iter().map(|(province, _)| *province);
        let outside = provinces.filter(|province| book::is_externally_held(state, *province));
        let books: BTreeMap<_, _> = outside.map(|province| (province, list(state, province))).collect();
        let freed = books.keys().map(|province| (*province, freed_ids(state, *province))).collect();
        Books { books, freed, backlog: vec![] }
    }

    /// Notes the decisions of the entry that was just applied.
    pub fn note(&mut self, state: &State, transactions: &[Transaction], answers: &[Answer]) {
        for (transaction, answer) in transactions.iter().zip(answers).filter(|(_, answer)| !answer.repeated) {
            if let Outcome::Done(events) = &answer.outcome {
                let context =
                    EventContext { position: answer.position, at: state.time(), caller: transaction.caller };
                self.backlog.push((context, events.clone()));
            }
        }
    }

    /// Gives each book the events that its province receives, and compares it with a new list.
    pub fn follow(&mut self, state: &State) -> CheckResult {
        for (context, events) in std::mem::take(&mut self.backlog) {
            let audiences = concerned(state, context, &events).ok_or("the feed lacks a record")?;
            for (event, audience) in events.iter().zip(&audiences) {
                for (province, book) in
                    self.books.iter_mut().filter(|(province, _)| receives(**province, audience))
                {
                    apply_event(book, *province, event, audience);
                    if let Event::IdFreed { id, .. } = *event {
                        self.freed.entry(*province).or_default().insert((context.position, id));
                    }
                }
            }
        }
        for (province, book) in &mut self.books {
            book.retain(|_, figures| *figures != Figures::default());
            let [told, listed] = [&self.freed[province], &freed_ids(state, *province)];
            if told != listed {
                return Err(format!(
                    "freed ids in {province}\n  by the feed: {told:?}\n  by the list: {listed:?}"
                ));
            }
            let listed = list(state, *province);
            if *book != listed {
                return Err(format!(
                    "the book of {province}\n  by the feed: {book:?}\n  by the list: {listed:?}"
                ));
            }
        }
        Ok(())
    }
}

/// The list for a book, without the accounts that have nothing.
fn list(state: &State, province: Province) -> Book {
    let mut book = Book::new();
    let mut next = 0;
    while next < state.persons.len() {
        let page = book::page(state, province, next, RECORDS_PER_PAGE);
        next = page.next;
        for row in page.rows {
            let figures = Figures {
                total: row.total.get() as i128,
                spent: row.spent,
                applications: row.applications.into_iter().collect(),
                uncovered: row.uncovered,
            };
            assert!(book.insert(row.person, figures).is_none(), "a person is listed twice");
        }
    }
    book.retain(|_, figures| *figures != Figures::default());
    book
}

/// The wrong ids that the list for a book has.
fn freed_ids(state: &State, province: Province) -> BTreeSet<(Position, Person)> {
    let lost = book::page(state, province, 0, usize::MAX).rows.into_iter().flat_map(|row| row.freed_ids);
    lost.filter(|lost| !lost.join_undone).map(|lost| (lost.position, lost.id)).collect()
}

/// True if the feed of a province has an event about persons.
fn receives(province: Province, audience: &EventAudience) -> bool {
    let areas = audience.parties.iter().flat_map(|party| [party.areas.insurance, party.areas.account]);
    areas.map(Caller::Agency).chain(audience.others.iter().copied()).any(|caller| match caller {
        Caller::Agency(area) => area.province() == province,
        other => other == Caller::Province(province),
    })
}

fn apply_event(book: &mut Book, province: Province, event: &Event, audience: &EventAudience) {
    let is_own = |area: Area| area.province() == province;
    for posting in audience.postings.iter().filter(|posting| is_own(posting.area)) {
        apply_posting(book.entry(posting.person).or_default(), posting);
    }
    match *event {
        Event::ApplicationMade { application, donor, area, amount, lapses, .. } if is_own(area) => {
            book.entry(donor).or_default().applications.insert(OpenApplication {
                application,
                amount,
                lapses,
                area,
                office: audience.parties[0].offices.account,
            });
        }
        Event::ApplicationDeclined { application, .. }
        | Event::ApplicationLapsed { application, .. }
        | Event::QuotaFunded { application: Some(application), .. } => end_application(book, application),
        Event::CoverageSet { person, area, covered } if is_own(area) => {
            book.entry(person).or_default().uncovered = !covered;
        }
        Event::IdReplaced { person, former, .. } => {
            let moved = book.remove(&former).unwrap_or_default();
            let figures = book.entry(person).or_default();
            figures.total += moved.total;
            figures.spent += moved.spent;
            figures.applications.extend(moved.applications);
            figures.uncovered |= moved.uncovered;
        }
        Event::JoinUndone { person, other, ref other_spent, .. } => {
            let spent =
                other_spent.iter().find(|spent| spent.province == province).map_or(0, |spent| spent.fen());
            book.entry(person).or_default().spent -= spent;
            book.insert(other, Figures { spent, ..Figures::default() });
        }
        _ => {}
    }
}

fn apply_posting(figures: &mut Figures, posting: &Posting) {
    use PostingKind::*;
    let amount = i128::from(posting.amount.get());
    match posting.kind {
        Funded => figures.total += amount,
        Debited => figures.total -= amount,
        Spent | PaidOut | Sent => {
            figures.total -= amount;
            figures.spent += amount;
        }
        GivenBack | Received | Credited => {
            figures.total += amount;
            figures.spent -= amount;
        }
        Freed => {}
    }
}

fn end_application(book: &mut Book, application: ApplicationId) {
    for figures in book.values_mut() {
        figures.applications.retain(|open| open.application != application);
    }
}
