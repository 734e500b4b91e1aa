//! Adds up the journal, and compares the sums with the accounts and the obligations.

use super::say::Say;
use crate::cli_error::CliError;
use crate::yuan;
use client::v1::event::Kind;
use client::v1::{self, Event};
use client::{Caller, Client, Consistency, Entry, Outcome};
use country::{area_of, month_of};
use futures::stream::{self, StreamExt, TryStreamExt};
use std::collections::{BTreeMap, HashMap};

/// The number of persons that are read at once.
const READS_AT_ONCE: usize = 32;

/// The sums of a journal, in fen.
#[derive(Default)]
pub struct Sums {
    credited: i128,
    /// Paid from accounts and not refunded.
    spent: i128,
    /// By (month, payer's area, payee's area).
    owed: BTreeMap<(String, String, String), i128>,
    /// Everybody who has an account.
    owners: Vec<String>,
    /// Each relation's donor.
    donors: HashMap<String, String>,
    /// Each person's area.
    areas: HashMap<String, String>,
}

impl Sums {
    /// Adds up all entries.
    pub fn of(entries: &[Entry]) -> Sums {
        let mut sums = Sums::default();
        for entry in entries {
            let month = month_of(entry.time);
            for decision in &entry.decisions {
                if let Outcome::Done(receipt) | Outcome::Reversed { receipt, .. } = &decision.outcome {
                    receipt.events.iter().for_each(|event| sums.add(&decision.caller, &month, event));
                }
            }
        }
        sums
    }

    fn add(&mut self, caller: &Caller, month: &str, event: &Event) {
        match &event.kind {
            Some(Kind::PersonEnrolled(event)) => {
                self.areas.insert(event.person.clone(), event.area.clone());
                if event.insurance() == v1::Insurance::Employee {
                    self.owners.push(event.person.clone());
                }
            }
            Some(Kind::AccountCredited(event)) => self.credited += fen(&event.amount),
            Some(Kind::RelationProposed(event)) => {
                self.donors.insert(event.relation.clone(), event.donor.clone());
            }
            Some(Kind::Settled(event)) => {
                self.spent += fen(&event.own);
                for leg in &event.legs {
                    self.pay(caller, month, &leg.relation, fen(&leg.amount));
                }
            }
            Some(Kind::Refunded(event)) => {
                self.spent -= fen(&event.own);
                for leg in &event.legs {
                    self.pay(caller, month, &leg.relation, -fen(&leg.amount));
                }
            }
            // The rest moves no money between accounts and institutions.
            _ => {}
        }
    }

    /// Adds money that went from a donor's account to an institution, or back.
    fn pay(&mut self, caller: &Caller, month: &str, relation: &str, amount: i128) {
        self.spent += amount;
        let payer = self.donors.get(relation).and_then(|donor| self.areas.get(donor));
        if let (Caller::Institution(institution), Some(payer)) = (caller, payer) {
            let payee = area_of(institution);
            if payer != payee {
                *self.owed.entry((month.to_owned(), payer.clone(), payee.to_owned())).or_default() += amount;
            }
        }
    }

    /// Checks that the sums of all accounts agree with the journal.
    pub async fn check_accounts(&self, client: &Client, last: u64, say: &mut Say) -> Result<(), CliError> {
        let reading = client.reading(Consistency::AtLeast(last));
        let accounts =
            stream::iter(&self.owners).map(|owner| reading.person(owner)).buffer_unordered(READS_AT_ONCE);
        let sums = accounts.try_fold((0, 0, 0), async |(available, reserved, credited), read| {
            let account = read.value.account.unwrap_or_default();
            Ok((
                available + fen(&account.available),
                reserved + fen(&account.reserved),
                credited + fen(&account.credited),
            ))
        });
        let (available, reserved, credited) = sums.await?;
        let what = tr!(
            "{} accounts: credited {} = available {} + frozen {} + spent {}",
            self.owners.len(),
            yuan::grouped(credited),
            yuan::grouped(available),
            yuan::grouped(reserved),
            yuan::grouped(self.spent)
        );
        let holds = credited == self.credited && credited == available + reserved + self.spent;
        say.check(&what, holds, tr!("the journal credits {}", yuan::grouped(self.credited)));
        Ok(())
    }

    /// Checks that the obligations agree with the journal, and prints the debt of Suzhou to
    /// Henan.
    pub async fn check_obligations(&self, client: &Client, say: &mut Say) -> Result<(), CliError> {
        let mut months: Vec<&String> = self.owed.keys().map(|(month, _, _)| month).collect();
        months.dedup();
        let mut kept: BTreeMap<(String, String, String), i128> = BTreeMap::new();
        for month in &months {
            for row in client.obligations(month.as_str()).page_size(1_000).all().await? {
                *kept.entry((row.month, row.payer, row.payee)).or_default() += fen(&row.owed);
            }
        }
        let what = tr!(
            "{} obligations between areas, {} in all, fit every payment and refund",
            kept.len(),
            yuan::grouped(kept.values().sum())
        );
        say.check(&what, kept == self.owed, tr!("the journal gives {} obligations", self.owed.len()));
        for month in months {
            let owed = |payer: &str, payee: &str| {
                let key = (month.clone(), payer.to_owned(), payee.to_owned());
                yuan::grouped(kept.get(&key).copied().unwrap_or(0))
            };
            say.line(tr!(
                "for {month} Suzhou (320500) owes Henan (410100) {}, Henan owes Suzhou {}",
                owed("320500", "410100"),
                owed("410100", "320500")
            ));
        }
        Ok(())
    }
}

/// The fen of an amount of the API, which is well-formed or empty.
fn fen(amount: &str) -> i128 {
    yuan::parse(amount).unwrap_or(0)
}
