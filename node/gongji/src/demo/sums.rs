//! Shows the sums of the accounts and of the obligations.
//!
//! The node's audit recomputes both from the ledger's records. It does not read the journal, so the accounts are
//! compared with the journal here.

use super::narrator::Narrator;
use crate::cli_error::CliError;
use client::v1::event::Kind;
use client::v1::{self, AuditReport};
use client::{Client, Consistency, Entry, Outcome};
use country::month_of;
use futures::stream::{self, StreamExt, TryStreamExt};
use ledger::audit::Invariant;
use spreadsheet::yuan;
use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;

/// The number of persons that are read at once.
const CONCURRENT_READS: usize = 32;

/// Checks that the sums of all accounts agree with the journal.
pub async fn check_accounts(
    client: &Client,
    entries: &[Entry],
    last_index: u64,
    narrator: &mut Narrator,
) -> Result<(), CliError> {
    let mut owners = Vec::new();
    let mut paid_in = 0;
    let mut spent = 0;
    for decision in entries.iter().flat_map(|entry| &entry.decisions) {
        let (Outcome::Done(receipt) | Outcome::Reversed { receipt, .. }) = &decision.outcome else {
            continue;
        };
        for event in receipt.events.iter().flat_map(|event| &event.kind) {
            match event {
                Kind::PersonEnrolled(event) if event.insurance() == v1::Insurance::Employee => {
                    owners.push(&event.person)
                }
                Kind::AccountCredited(event) => paid_in += fen(&event.amount),
                Kind::Settled(event) => {
                    spent += fen(&event.own) + event.legs.iter().map(|leg| fen(&leg.amount)).sum::<i128>()
                }
                Kind::Refunded(event) => {
                    spent -= fen(&event.own) + event.legs.iter().map(|leg| fen(&leg.amount)).sum::<i128>()
                }
                // The rest moves no money between accounts and institutions.
                _ => {}
            }
        }
    }

    let reading = client.reading(Consistency::AtLeast(last_index));
    let accounts =
        stream::iter(&owners).map(|owner| reading.person(*owner)).buffer_unordered(CONCURRENT_READS);
    let mut accounts = pin!(accounts);
    let mut available = 0;
    let mut reserved = 0;
    let mut credited = 0;
    while let Some(read) = accounts.try_next().await? {
        let account = read.value.account.unwrap_or_default();
        available += fen(&account.available);
        reserved += fen(&account.reserved);
        credited += fen(&account.credited);
    }
    let what = tr!(
        "{} accounts: credited {} = available {} + frozen {} + spent {}",
        owners.len(),
        yuan::format_grouped(credited),
        yuan::format_grouped(available),
        yuan::format_grouped(reserved),
        yuan::format_grouped(spent)
    );
    let holds = credited == paid_in && credited == available + reserved + spent;
    narrator.check(&what, holds, tr!("the journal credits {}", yuan::format_grouped(paid_in)));
    Ok(())
}

/// Checks that the audit has found the obligations right, and prints the debt of Suzhou to Henan.
pub async fn check_obligations(
    client: &Client,
    entries: &[Entry],
    audit: &AuditReport,
    narrator: &mut Narrator,
) -> Result<(), CliError> {
    let mut obligations: BTreeMap<(String, String, String), i128> = BTreeMap::new();
    for month in entries.iter().map(|entry| month_of(entry.time)).collect::<BTreeSet<_>>() {
        for row in client.obligations(month.as_str()).page_size(1_000).all().await? {
            *obligations.entry((row.month, row.payer, row.payee)).or_default() += fen(&row.owed);
        }
    }
    let what = tr!(
        "{} obligations between areas, {} in all, fit every payment and refund",
        obligations.len(),
        yuan::format_grouped(obligations.values().sum())
    );
    let audited =
        audit.invariants.iter().find(|found| found.number == u32::from(Invariant::Obligations.number()));
    let holds = !obligations.is_empty()
        && audited.is_some_and(|audited| audited.checked > 0 && audited.findings == 0);
    narrator.check(&what, holds, tr!("see below"));
    for month in obligations.keys().map(|(month, _, _)| month).collect::<BTreeSet<_>>() {
        let owed = |payer: &str, payee: &str| {
            let key = (month.clone(), payer.to_owned(), payee.to_owned());
            yuan::format_grouped(obligations.get(&key).copied().unwrap_or(0))
        };
        narrator.line(tr!(
            "for {month} Suzhou (320500) owes Henan (410100) {}, Henan owes Suzhou {}",
            month,
            owed("320500", "410100"),
            owed("410100", "320500")
        ));
    }
    Ok(())
}

/// The fen of an amount of the API, which is well-formed or empty.
fn fen(amount: &str) -> i128 {
    yuan::parse(amount).unwrap_or(0)
}
