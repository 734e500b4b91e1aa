//! Compares the books of all parties, to the fen.
//!
//! The judge has what each party has written down, and what that party can read with its own certificate.
//! Bridges book a little later than the ledger decides, so it reads again until all agrees or its patience
//! ends.

mod accounts;
mod banks;
mod bills;
mod days;
mod desks;
mod people;
mod provinces;
mod readings;
mod senders;

pub use banks::{compare_banks, told};
pub use desks::{compare_items, decision_id};
pub use people::compare_registers;
pub use senders::{compare_restored_senders, compare_senders};

use crate::applications::read_answers;
use crate::country::Country;
use crate::story::Subject;
use readings::Readings;
use std::time::{Duration, Instant};
use time::Date;

/// The time after which a difference counts as lasting.
const PATIENCE: Duration = Duration::from_secs(30);
/// The time in which a bridge usually books what the ledger has decided.
const BRIDGE_LAG: Duration = Duration::from_millis(300);
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(3);
const MAX_SHOWN_FINDINGS: usize = 8;

/// A difference between books.
pub struct Finding {
    subject: Subject,
    text: String,
}

/// Compares persons, quotas, tills, platforms, accounts and what the provinces owe one another.
pub async fn compare_books(country: &mut Country) {
    country.story.subject = Subject::default();
    read_answers(country).await;
    let country = &*country;
    until_agreed(country, async || {
        let readings = match Readings::take(country).await {
            Ok(readings) => readings,
            Err(finding) => return vec![finding],
        };
        // Most often, only a bridge is behind, and the readings stay right.
        testbed::poll(BRIDGE_LAG, async || accounts::compare(country, &readings).is_empty().then_some(()))
            .await;
        let checks = [people::compare, bills::compare, accounts::compare, provinces::compare];
        checks.into_iter().flat_map(|check| check(country, &readings)).collect()
    })
    .await;
}

/// Lets every hospital compare the days from one until today with its platform.
pub async fn compare_days(country: &Country, first: Date) {
    until_agreed(country, async || days::compare(country, first).await).await;
}

async fn until_agreed(country: &Country, compare: impl AsyncFn() -> Vec<Finding>) {
    let started = Instant::now();
    let mut pause = FIRST_PAUSE;
    loop {
        let is_last = started.elapsed() > PATIENCE;
        let findings = compare().await;
        let Some(first) = findings.first() else { return };
        if is_last {
            let shown: Vec<&str> =
                findings.iter().take(MAX_SHOWN_FINDINGS).map(|finding| &*finding.text).collect();
            let steps = country.story.about(&first.subject);
            panic!(
                "the books disagree:\n- {}\nthe steps that concern the first:\n{steps}",
                shown.join("\n- ")
            );
        }
        tokio::time::sleep(pause).await;
        pause = MAX_PAUSE.min(pause * 2);
    }
}
