//! `compare`: reads every account from the book, and compares it with the ledger while both work.
//!
//! It uses nothing that the service has stored: one side is a fresh list of the ledger, and the other is what
//! the book reports as frozen and spent. An account agrees if it shows the ledger's figures of the list's
//! index, or of a later event.

use super::account::Target;
use super::book::Figures;
use super::bridge::Bridge;
use super::mirror;
use super::parties::{Obstacle, Reported};
use super::store::{Scan, Store, Trouble};
use super::survey::{Reading, read_accounts};
use super::version::Position;
use crate::error::{BridgeError, Exit, Result};
use crate::keeping::ledger_keeps_accounts;
use crate::ledger::ledger_error;
use client::Feed;
use client::v1::DeclineReason;
use futures::StreamExt;
use program::tr;
use proto::amount::format_signed;
use proto::text;
use std::time::Duration;
use tokio::time::sleep;

/// The number of rounds after which an account counts as different, because the service may lag a little. A
/// round that reduces the number of unanswered accounts is not counted.
const ROUNDS: u32 = 5;
const ROUND_INTERVAL: Duration = Duration::from_secs(1);
/// The cause for an account that the ledger has marked as uncovered. Its quotas pay nothing, so no money is
/// at risk, and the donor may take months to cover them. It does not fail the comparison, because a daily
/// failure would hide new differences.
const UNCOVERED: &str = "UNCOVERED";
const HEADER: &str = "person,cause,book_frozen,ledger_frozen,book_spent,ledger_spent";

/// True if the book shows a target. It may or may not have frozen money for the application.
fn book_matches_target(figures: &Figures, target: &Target) -> bool {
    let with_application =
        target.total + target.application.as_ref().map_or(0, |application| application.amount);
    figures.spent == target.spent && (figures.frozen == target.total || figures.frozen == with_application)
}

struct Difference {
    cause: String,
    /// Its row of csv.
    line: String,
}

/// None if the account agrees.
fn difference(store: &mut Store, reading: &Reading) -> Result<Option<Difference>> {
    let person = &reading.owner.ids[0];
    let tables = store.tables()?;
    // The person has got another id meanwhile. The next comparison finds the account there.
    let Some(record) = tables.get(person)? else { return Ok(None) };
    let account = record.account;
    let next_index = tables.state.next_index.expect("the feed is read");
    let mut targets = tables.targets(person, usize::MAX)?;
    targets.push(account.target(Position::default(), 0, None));

    let cause = match &reading.reported {
        Err(Obstacle::Refused(DeclineReason::AccountUnknown)) if !account.has_money() => return Ok(None),
        Err(obstacle) => obstacle.to_string(),
        Ok(Reported { figures, .. }) if figures.balance < figures.frozen => Obstacle::Overdrawn.to_string(),
        Ok(reported) => match reading.owner.version(reported) {
            Err(obstacle) => obstacle.to_string(),
            Ok(version) if version.position.index >= next_index => Obstacle::AheadOfLedger.to_string(),
            Ok(_) if targets.iter().any(|target| book_matches_target(&reported.figures, target)) => {
                return Ok(None);
            }
            Ok(_) if reported.figures.is_new() && account.spent != 0 => Obstacle::NewAccount.to_string(),
            Ok(_) if reported.figures.spent != account.spent => "SPENT_DIFFERS".into(),
            Ok(_) if account.is_uncovered && reported.figures.frozen < account.total => UNCOVERED.into(),
            Ok(_) => "FROZEN_DIFFERS".into(),
        },
    };
    let figures = reading.reported.as_ref().ok().map(|reported| &reported.figures);
    let book_frozen = figures.map_or_else(String::new, |figures| format_signed(figures.frozen));
    let book_spent = figures.map_or_else(String::new, |figures| format_signed(figures.spent));
    let ledger_frozen = format_signed(account.total);
    let ledger_spent = format_signed(account.spent);
    let line = format!("{person},{cause},{book_frozen},{ledger_frozen},{book_spent},{ledger_spent}");
    Ok(Some(Difference { cause, line }))
}

/// Applies the feed up to the ledger's present index.
async fn read_feed(bridge: &Bridge, store: &mut Store, feed: &mut Feed) -> Result<()> {
    let index = bridge.ledger.status().await?.index.cast_unsigned();
    loop {
        match store.state.next_index {
            Some(next) if next > index => return Ok(()),
            Some(_) => {
                let page = feed.next().await.map_err(ledger_error)?;
                mirror::apply(&mut store.tables()?, &page)?;
            }
            None => {
                let error = BridgeError::new(
                    Exit::WrongState,
                    text!("the accounts have got another keeper meanwhile"),
                );
                return Err(error.next(text!("run the command again: it goes on")));
            }
        }
    }
}

#[derive(Default)]
struct Tally {
    asked: usize,
    differing: usize,
    unread: usize,
    uncovered: usize,
}

impl Tally {
    /// The number of accounts that appear in the report.
    fn named(&self) -> usize {
        self.differing + self.unread + self.uncovered
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Round {
    /// It reads all accounts.
    First,
    /// It reads those that have not agreed yet.
    Further,
    /// Like `Further`, and it prints the accounts that still differ.
    Last,
}

async fn compare_round(
    bridge: &Bridge,
    store: &mut Store,
    feed: &mut Feed,
    round: Round,
    print: &impl Fn(String),
) -> Result<Tally> {
    let mut tally = Tally::default();
    let mut scan = Scan::default();
    while let Some(mut page) = scan.next(store)? {
        page.retain(|(_, record)| round == Round::First || record.trouble.is_some());
        if page.is_empty() {
            continue;
        }
        tally.asked += page.len();
        let readings: Vec<Reading> = read_accounts(bridge, store, page)?.collect().await;
        // The feed is read after the book, so it has every event that the book has booked.
        read_feed(bridge, store, feed).await?;
        for reading in &readings {
            let difference = difference(store, reading)?;
            let person = &reading.owner.ids[0];
            let mut tables = store.tables()?;
            if let Some(mut record) = tables.get(person)? {
                record.trouble = difference.is_some().then_some(Trouble::Refused);
                tables.set(person, Some(&record))?;
            }
            let Some(Difference { cause, line }) = difference else { continue };
            if round == Round::Last {
                print(if tally.named() == 0 { format!("{HEADER}\n{line}") } else { line });
            }
            if reading.reported == Err(Obstacle::Delayed) {
                tally.unread += 1;
            } else if cause == UNCOVERED {
                tally.uncovered += 1;
            } else {
                tally.differing += 1;
            }
        }
        store.commit()?;
    }
    Ok(tally)
}

/// Prints a CSV row for each account that differs or cannot be read. Returns a summary, or fails if any of
/// them is not merely uncovered.
pub async fn compare(bridge: &Bridge, print: impl Fn(String)) -> Result<String> {
    bridge.book.probe().await?;
    let store = &mut Store::temporary()?;
    mirror::list(&bridge.ledger, store, None).await?;
    let next_index = store.state.next_index.expect("the accounts are listed");
    let frozen = format_signed(store.state.counts.total);
    let mut feed = bridge.ledger.client.feed(Some(next_index));

    let mut tally = compare_round(bridge, store, &mut feed, Round::First, &print).await?;
    let accounts = tally.asked;
    let mut least_unread = tally.unread;
    let mut counted = 1;
    while tally.named() > 0 && counted < ROUNDS {
        sleep(ROUND_INTERVAL).await;
        let round = if counted + 1 == ROUNDS { Round::Last } else { Round::Further };
        tally = compare_round(bridge, store, &mut feed, round, &print).await?;
        counted += u32::from(round == Round::Last || tally.unread >= least_unread);
        least_unread = least_unread.min(tally.unread);
    }

    let Tally { differing, unread, uncovered, .. } = tally;
    let not_read = text!("the book has not answered for {unread} of {accounts} accounts", unread, accounts);
    let differ = BridgeError::new(
        Exit::Differs,
        text!("{differing} of {accounts} accounts differ", differing, accounts),
    );
    let error = match (differing, unread) {
        (0, 0) if uncovered > 0 => {
            return Ok(tr!(
                "the books agree, but the book has not frozen the quotas of {uncovered} of {accounts} accounts, so they do not pay\n  \
                 try: correct each account's balance, area, floor or block, or end the donor's relations: docs/province/bridge-repair.md",
                uncovered,
                accounts
            ));
        }
        (0, 0) => {
            return Ok(tr!(
                "the books agree in what is frozen and spent: {accounts} accounts, with {frozen} yuan frozen at index {index}",
                accounts,
                frozen,
                next_index - 1
            ));
        }
        (0, _) => BridgeError::new(Exit::InputOutput, not_read),
        (_, 0) => differ,
        _ => BridgeError::new(
            Exit::Differs,
            text!(
                "{differing} of {accounts} accounts differ, and the book has not answered for {unread}",
                differing,
                accounts,
                unread
            ),
        ),
    };
    if differing > 0 && !store.state.is_externally_held {
        let error = ledger_keeps_accounts(&bridge.ledger.province);
        return Err(error.context(text!("{differing} of {accounts} accounts differ", differing, accounts)));
    }
    Err(error.next(text!("docs/province/bridge-watch.md explains each cause")))
}
