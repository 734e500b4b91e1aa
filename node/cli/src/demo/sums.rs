//! Checks that no money was lost or doubled between the ledger, Jiangsu's book and the institutions.
//!
//! The node's audit reads neither the journal nor the book, so their sums are compared here.

use super::book::{Book, OPENING_BALANCE_FEN};
use super::narrator::Narrator;
use super::roles::JIANGSU;
use crate::cli_error::CliError;
use client::v1::event::Kind;
use client::{Client, Consistency, Entry, Insurance, Outcome};
use futures::stream::{self, StreamExt, TryStreamExt};
use spreadsheet::yuan;
use std::pin::pin;
use testbed::cluster::CONVERGE_TIMEOUT;

const CONCURRENT_READS: usize = 32;

/// Checks that all money that was paid in is in an account, or spent.
pub async fn check_money(
    client: &Client,
    entries: &[Entry],
    last_index: u64,
    book: &Book,
    narrator: &mut Narrator,
) -> Result<(), CliError> {
    let mut owners = Vec::new();
    let mut paid_in = 0;
    let mut spent = 0;
    for decision in entries.iter().flat_map(|entry| &entry.decisions) {
        let (Outcome::Done(success) | Outcome::Reversed { success, .. }) = &decision.outcome else {
            continue;
        };
        for event in success.events.iter().flat_map(|event| &event.kind) {
            match event {
                // Skip Jiangsu's accounts: their money in the ledger is already counted in the book's
                // balances.
                Kind::PersonEnrolled(event)
                    if event.insurance() == Insurance::Employee && !event.area.starts_with(JIANGSU) =>
                {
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
    let mut in_ledger = 0;
    while let Some(read) = accounts.try_next().await? {
        let account = read.value.account.unwrap_or_default();
        in_ledger += fen(&account.available) + fen(&account.reserved);
    }

    let with_book = || {
        let (accounts, in_book) = book.totals();
        (paid_in + accounts as i128 * i128::from(OPENING_BALANCE_FEN), i128::from(in_book))
    };
    // Poll: even after agreeing with the ledger, the book may still receive a payment and then its refund.
    let balanced =
        async || Some(with_book()).filter(|(paid_in, in_book)| *paid_in == in_book + in_ledger + spent);
    let (paid_in, in_book) = testbed::poll(CONVERGE_TIMEOUT, balanced).await.unwrap_or_else(with_book);
    let what = tr!(
        "{} yuan paid in = {} in the book + {} in the ledger + {} spent",
        yuan::format_grouped(paid_in),
        yuan::format_grouped(in_book),
        yuan::format_grouped(in_ledger),
        yuan::format_grouped(spent)
    );
    let difference = paid_in - in_book - in_ledger - spent;
    narrator.check(&what, difference == 0, yuan::format_grouped(difference));
    Ok(())
}

/// Parses an amount of the API into fen. An empty amount is 0.
fn fen(amount: &str) -> i128 {
    yuan::parse(amount).unwrap_or(0)
}
