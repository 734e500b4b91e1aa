//! A book that the bridge reaches through stored procedures in the province's database.
//!
//! * [`follow`] reads the feed. For each batch of events, [`plan`] decides what the book must do, and [`store`] does it
//!   in one transaction, with the rows and the cursor. Only the feed changes the book. An answer of the ledger never
//!   does, so it does not matter if one is lost.
//! * [`outbox`] sends what a committed transaction asks of the ledger.
//! * [`changeover`] takes the accounts over and hands them back, and [`inspect`] has the commands that change nothing.
//! * [`database`] is the connection.

pub mod changeover;
pub mod database;
pub mod follow;
pub mod inspect;
pub mod outbox;
pub mod plan;
pub mod store;

use crate::arguments::Command;
use crate::error::{BridgeError, Exit, Result};
use crate::service::{self, print};
use crate::settings::{DatabaseSettings, Settings};
use changeover::StartingPoint;
use database::Connection;
use follow::Bridge;
use language::{message, tr};

/// The error for a command or an option that only a book by HTTP has.
fn only_by_http(what: &str, next: &str) -> BridgeError {
    BridgeError::new(Exit::Usage, message!("{} is only for a book by HTTP", what)).next(next)
}

/// Executes a command.
pub async fn execute(settings: Settings, server: DatabaseSettings, command: Command) -> Result<()> {
    match command {
        Command::Init { example_book } => {
            let mut database = Connection::open(&server).await?;
            store::create(&mut database, &settings.province.to_string(), example_book).await?;
            print(tr!("the tables are there; next: gongji-bridge check"));
        }
        Command::Compare => return Err(only_by_http("compare", "gongji-bridge balances --help")),
        Command::Check { account: Some(_), .. } => {
            return Err(only_by_http("--account", "gongji-bridge check"));
        }
        Command::TakeOver { adjust_balances: true, .. } => {
            return Err(only_by_http("--adjust-balances", "gongji-bridge take-over"));
        }
        Command::Check { .. } => inspect::check(settings, server, print).await?,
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
            bridge.follow(service::TICK_INTERVAL, |_| false).await?;
        }
        Command::Balances { out, view } => {
            print(inspect::balances(&settings, &server, &view, &out).await?.to_string())
        }
        Command::HandBack => print(changeover::hand_back(&Bridge::new(settings, server)?).await?),
        Command::Leave { .. } => print(changeover::leave(&Bridge::new(settings, server)?).await?),
    }
    Ok(())
}
