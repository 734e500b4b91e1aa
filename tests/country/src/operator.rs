//! Books and bridges fail, and each province's operator does what `docs/province/bridge-repair.md` says.

use crate::applications::read_answers;
use crate::country::Country;
use crate::deployment::processes::Processes;
use crate::judge;
use crate::parties::book::Book;
use crate::steps::founding::OUTSIDE;
use crate::story::Subject;
use parking_lot::Mutex;
use rand::seq::IndexedRandom;
use std::sync::Arc;
use std::time::Instant;

pub const NEW_ACCOUNT: &str = "a donor who has paid before gets a new account";
const OUTAGE: &str = "a book is down";
const LOST_STORE: &str = "a bridge loses its store";
const RESTORE: &str = "a book is restored";
pub const MISHAPS: [&str; 3] = [OUTAGE, LOST_STORE, RESTORE];
/// The share of the steps that a mishap follows.
const MISHAP_PROBABILITY: f64 = 0.025;

struct Operator<'a> {
    country: &'a mut Country,
    processes: &'a mut Processes,
    province: &'static str,
    book: Arc<Mutex<Book>>,
}

/// The operators' work between two steps.
pub async fn attend(country: &mut Country, processes: &mut Processes) {
    for (province, _) in OUTSIDE {
        let book = country.province(province).systems.as_ref().expect("a book").book.clone();
        let mut operator = Operator { country, processes, province, book };
        operator.connect_new_account().await;
        if operator.country.chance(MISHAP_PROBABILITY / 2.0) {
            operator.suffer().await;
        }
    }
}

impl Operator<'_> {
    /// Runs a command, and returns all that it prints.
    async fn run(&mut self, words: &[&str]) -> String {
        self.book.lock().down_until = None;
        let output = self.processes.bridge(self.province, words).finish(&self.country.clock).await;
        assert!(matches!(output.code, Some(0 | 8)), "{words:?}: {output:?}");
        self.country.tell(format!("{} runs {words:?}: {:?}", self.province, output.code));
        output.stdout + &output.stderr
    }

    /// Without its store, a bridge takes a book that has frozen nothing for a new one, and asks for a
    /// take-over.
    fn has_frozen_money(&self) -> bool {
        self.book.lock().accounts.values().any(|account| account.frozen > 0)
    }

    /// Neither a lost store nor a repeated command may charge a new account, until it gets the former one's
    /// `spent`.
    async fn connect_new_account(&mut self) {
        let found = self
            .book
            .lock()
            .accounts
            .iter()
            .find(|(_, account)| account.former_spent != 0)
            .map(|(person, _)| *person);
        let Some(person) = found else { return };
        self.country.story.counts.add(NEW_ACCOUNT);
        if self.country.chance(0.5) && self.has_frozen_money() {
            self.processes.lose_store(self.province);
        } else {
            self.processes.kill_bridge(self.province);
            self.run(&["take-over", "--adjust-balances"]).await;
        }
        self.processes.start_daemons().await;
        let differences = self.run(&["compare"]).await;

        self.copy_former_spent(person, &differences);

        // The lost store may have had the first entry of somebody else, whose account then looks new, too.
        if differences.matches(",NEW_ACCOUNT").count() > 1 {
            self.take_over_again().await;
        }
    }

    fn copy_former_spent(&self, person: usize, differences: &str) {
        let mut book = self.book.lock();
        let account = book.change(person).expect("an account");
        self.country.ensure(
            account.spent == 0,
            &format!("the new account of person {person} has paid {} fen again", account.spent),
        );
        let line = format!("{},NEW_ACCOUNT", self.country.people[person].id);
        self.country.ensure(
            differences.contains(&line),
            &format!("compare does not name a new account: {differences}"),
        );
        account.spent = std::mem::take(&mut account.former_spent);
    }

    async fn take_over_again(&mut self) {
        self.processes.kill_bridge(self.province);
        if self.run(&["take-over"]).await.contains("--adjust-balances") {
            self.run(&["take-over", "--adjust-balances"]).await;
        }
        self.processes.start_daemons().await;
    }

    async fn suffer(&mut self) {
        let mishap = *MISHAPS.choose(&mut self.country.rng).expect("a mishap");
        self.country.story.subject = Subject::default();
        self.country.story.counts.add(mishap);
        self.country.tell(format!("in {}, {mishap}", self.province));
        let needs_take_over = match mishap {
            OUTAGE => {
                self.book.lock().down_until = Some(Instant::now() + 4 * self.country.reaction_time());
                return;
            }
            LOST_STORE => {
                self.processes.lose_store(self.province);
                !self.has_frozen_money() || {
                    self.processes.start_daemons().await;
                    self.run(&["compare"]).await.contains("NEW_ACCOUNT")
                }
            }
            _ => {
                read_answers(self.country).await;
                self.book.lock().restore()
            }
        };
        if needs_take_over {
            self.take_over_again().await;
        }
        judge::compare_books(self.country).await;
    }
}
