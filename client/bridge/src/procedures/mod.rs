//! A book that the bridge reaches through stored procedures in the province's database.
//!
//! * [`follow`] books the events of the [`inbox`]. For each batch, [`plan`] and [`account`] decide what the
//!   book must do, and [`calls`] does it in one transaction with the rows of [`store`] and the [`cursor`].
//!   Only the feed and the ledger's lists change the book. An answer of the ledger never does, so it does not
//!   matter if one is lost.
//! * [`ids`] moves accounts as persons get and lose ids, and `confirm` is the command that lets a freed id be
//!   used again.
//! * [`agenda`] knows whose calls are still to be made, and [`outbox`] sends what a committed transaction
//!   asks of the ledger.
//! * [`changeover`] takes the accounts over and hands them back, and [`restore`] follows a restored ledger.
//!   Both use [`listing`]. `comeback` follows accounts that the ledger has kept for a while.
//! * [`inspect`] has `check` and `balances`, and `examination` tries the procedures on a test account.
//!   [`schema`] and [`upgrade`] are the command `init`.
//! * [`database`] is the connection.

pub mod account;
pub mod agenda;
pub mod bridge;
pub mod calls;
pub mod changeover;
mod comeback;
mod confirm;
pub mod cursor;
pub mod database;
mod durability;
mod examination;
pub mod follow;
pub mod ids;
pub mod inbox;
pub mod inspect;
pub mod listing;
pub mod outbox;
pub mod plan;
pub mod restore;
pub mod schema;
pub mod store;
pub mod upgrade;
mod words;

use self::bridge::Bridge;
use crate::arguments::Command;
use crate::error::{BridgeError, Exit, Result};
use crate::examination::TestAccount;
use crate::keeping::Task;
use crate::service::{self, print};
use crate::settings::{DatabaseSettings, Settings};
use changeover::StartingPoint;
use database::Connection;
use durability::Failover;
use program::tr;
use proto::text;
use std::time::Duration;

/// The timeout of the statements of `init`, which may index and fill large tables.
const INIT_TIMEOUT: Duration = Duration::from_secs(3_600);

fn needs_http_book_error(what: &str, next: &str) -> BridgeError {
    BridgeError::new(Exit::Usage, text!("{} is only for a book by HTTP", what)).next(next)
}

/// Executes a command.
pub async fn execute(settings: Settings, server: DatabaseSettings, command: Command) -> Result<()> {
    match command {
        Command::Init { example_book } => {
            // The server must answer within the usual time.
            Connection::open(&server).await?;
            let mut database =
                Connection::open(&DatabaseSettings { timeout: Some(INIT_TIMEOUT), ..server }).await?;
            upgrade::check_nodes(&settings, &mut database).await?;
            schema::create(&mut database, &settings.province.to_string(), example_book).await?;
            upgrade::fill_new_columns(&settings, &mut database).await?;
            print(tr!(
                "the tables are there; next: gongji-bridge check --account PERSON --pay-command COMMAND"
            ));
        }
        Command::Compare => return Err(needs_http_book_error("compare", "gongji-bridge balances --help")),
        Command::Check { area: Some(_), .. } => {
            return Err(needs_http_book_error("--area", "gongji-bridge check --help"));
        }
        Command::TakeOver { adjust_balances: true, .. } => {
            return Err(needs_http_book_error("--adjust-balances", "gongji-bridge take-over"));
        }
        Command::Check { account, pay_command, floor, area, closed_account, no_failover } => {
            let account =
                account.map(|person| TestAccount { person, pay_command, floor, area, closed_account });
            let failover = if no_failover { Failover::Never } else { Failover::Possible };
            inspect::check(settings, server, account, failover, print).await?;
        }
        Command::TakeOver { booked_until, again, .. } => {
            let start = match booked_until {
                _ if again => StartingPoint::Again,
                Some(index) => StartingPoint::After(index),
                None => StartingPoint::Changeover,
            };
            print(changeover::take_over(&Bridge::new(settings, server)?, start).await?);
        }
        Command::Run => {
            let bridge = Bridge::new(settings, server)?;
            service::start(&bridge.settings, &bridge.monitor).await?;
            follow::follow(&bridge, service::TICK_INTERVAL, Task::Service, |_| false).await?;
        }
        Command::Balances { out, view } => {
            inspect::balances(&settings, &server, view.as_deref(), &out, print).await?
        }
        Command::ConfirmId { person } => print(confirm::confirm_id(&settings, &server, &person).await?),
        Command::HandBack => print(changeover::hand_back(&Bridge::new(settings, server)?).await?),
        Command::Leave { .. } => print(changeover::leave(&Bridge::new(settings, server)?).await?),
    }
    Ok(())
}
