//! A book that the bridge reaches through four HTTP calls.
//!
//! The ledger says what each account of the book must show: the money that is frozen, and the money that was
//! spent. The bridge calls the book until it does. A payment, a take-over, a restored book, a restored ledger
//! and a lost store are all the same case.
//!
//! * [`mirror`] copies the ledger's [`account`]s into the [`store`], with a target for each posting.
//! * [`schedule`] chooses the accounts to work on, and [`booking`] makes the calls for one of them to the
//!   [`parties`]. Each call leaves a [`version`] in the [`book`], by which the account's [`owner`] is known.
//! * [`follow`] is the loop around these. It begins once [`survey`] has found that the book was taken over.
//! * [`changeover`], [`compare`] and [`check`] are the other commands. [`adjustment`] keeps a take-over from
//!   changing balances unseen.

pub mod account;
pub mod adjustment;
pub mod book;
pub mod booking;
pub mod bridge;
pub mod changeover;
pub mod check;
pub mod compare;
pub mod follow;
pub mod mirror;
pub mod owner;
pub mod parties;
pub mod schedule;
pub mod store;
pub mod survey;
mod throttle;
pub mod version;

use crate::arguments::Command;
use crate::error::{BridgeError, Exit, Result};
use crate::examination::TestAccount;
use crate::ledger::Ledger;
use crate::service::{self, print};
use crate::settings::{BookSettings, Settings};
use adjustment::Balances;
use bridge::Bridge;
use proto::text;
use store::Store;

/// The error for a command or an option that only a book with procedures has.
fn needs_procedures_error(what: &str, next: &str) -> BridgeError {
    BridgeError::new(Exit::Usage, text!("{} is only for a book with procedures", what)).next(next)
}

/// Executes a command.
pub async fn execute(settings: &Settings, book: &BookSettings, command: Command) -> Result<()> {
    let bridge = || Bridge::new(settings, book);
    match command {
        Command::Init { .. } => return Err(needs_procedures_error("init", "gongji-bridge check --help")),
        Command::Balances { .. } => return Err(needs_procedures_error("balances", "gongji-bridge compare")),
        Command::ConfirmId { .. } => {
            return Err(needs_procedures_error("confirm-id", "gongji-bridge compare"));
        }
        Command::TakeOver { booked_until: Some(_), .. } => {
            return Err(needs_procedures_error("--booked-until", "gongji-bridge take-over"));
        }
        Command::Check { no_failover: true, .. } => {
            return Err(needs_procedures_error("--no-failover", "gongji-bridge check --help"));
        }
        Command::Check { account, pay_command, floor, area, closed_account, .. } => {
            let account =
                account.map(|person| TestAccount { person, pay_command, floor, area, closed_account });
            check::check(settings, book, account, print).await?;
        }
        // Every take-over begins with a fresh list, so `--again` changes nothing.
        Command::TakeOver { adjust_balances, .. } => {
            let balances = if adjust_balances { Balances::Adjust } else { Balances::Keep };
            print(changeover::take_over(&bridge()?, balances).await?);
        }
        Command::Run => {
            let bridge = bridge()?;
            let mut store = Store::open(&book.store)?;
            store.state.has_just_shown = false;
            store.commit()?;
            service::start(settings, &bridge.monitor).await?;
            bridge.follow(&mut store, service::TICK_INTERVAL).await?;
        }
        Command::Compare => {
            let result = async { compare::compare(&bridge()?, print).await.map(print) }.await;
            let reported = async { Ledger::open(settings)?.report_comparison(result.is_err()).await }.await;
            // A failed report does not change the exit code. Missing reports raise their own alert.
            if let Err(error) = reported {
                tracing::warn!(cause = error.for_log().summary(), "the ledger was not told of the result");
            }
            result?;
        }
        Command::HandBack => print(changeover::hand_back(&bridge()?).await?),
        Command::Leave { .. } => print(changeover::leave(&bridge()?).await?),
    }
    Ok(())
}
