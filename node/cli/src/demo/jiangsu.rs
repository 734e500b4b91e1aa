//! Jiangsu, whose accounts are externally held: its book, and the bridge in front of it.

use super::book::Book;
use super::local::{self, quote_path_for_toml};
use super::roles::{self, BRIDGE, JIANGSU};
use crate::cli_error::CliError;
use bridge::error::{BridgeError, Exit};
use bridge::http::adjustment::Balances;
use bridge::http::bridge::Bridge;
use bridge::http::changeover;
use bridge::http::compare::compare;
use bridge::http::store::Store;
use bridge::service::TICK_INTERVAL;
use bridge::settings::Settings;
use std::time::Instant;
use testbed::cluster::{CONVERGE_TIMEOUT, Cluster};

/// The book, with a bridge that follows the ledger for as long as the demo runs.
pub struct Jiangsu {
    pub book: Book,
    settings: Settings,
}

impl Jiangsu {
    /// Does what `gongji-bridge take-over` and `gongji-bridge run` do. The date of the changeover must have
    /// come.
    pub async fn go_live(cluster: &Cluster) -> Result<Jiangsu, CliError> {
        let book = Book::default();
        let url = local::serve(book.routes()).await?;
        let text = format!(
            "province = {JIANGSU}\n\n[ledger]\nnodes = {:?}\ncerts = {}\n\n\
             [book]\nurl = '{url}'\nplain = true\nstore = 'store'\nconnections = 32\n",
            roles::addresses(cluster),
            quote_path_for_toml(&BRIDGE.certs(cluster)),
        );
        let file = local::write(&cluster.settings.folder.join("bridge"), "bridge.toml", &text)?;
        let settings = Settings::read(&file)?;
        // Last month's donors have balances in the ledger that the book does not have yet.
        let take_over = async || changeover::take_over(&connect(&settings)?, Balances::Adjust).await;
        retry_until_caught_up(take_over).await.map_err(|error| error.for_user())?;

        // The bridge waits for the disk, so it has a thread of its own.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let service = settings.clone();
        std::thread::spawn(move || {
            let runtime = runtime.map_err(|error| BridgeError::new(Exit::InputOutput, error.to_string()));
            if let Err(error) = runtime.and_then(|runtime| runtime.block_on(follow(&service))) {
                eprintln!("{error}");
            }
        });
        Ok(Jiangsu { book, settings })
    }

    /// Repeats `gongji-bridge compare` until the bridge has caught up. Returns the summary once the book and
    /// the ledger agree.
    pub async fn compare(&self) -> Result<String, BridgeError> {
        retry_until_caught_up(async || compare(&connect(&self.settings)?, drop).await).await
    }
}

/// Runs a command again while the ledger is slow to answer, or the book is behind.
async fn retry_until_caught_up(
    command: impl AsyncFn() -> Result<String, BridgeError>,
) -> Result<String, BridgeError> {
    let may_pass = |error: &BridgeError| error.exit == Exit::Differs || error.is_transient();
    let deadline = Instant::now() + CONVERGE_TIMEOUT;
    loop {
        let result = command().await;
        if !result.as_ref().is_err_and(may_pass) || Instant::now() > deadline {
            return result;
        }
        tokio::time::sleep(TICK_INTERVAL).await;
    }
}

fn connect(settings: &Settings) -> Result<Bridge, BridgeError> {
    Bridge::new(settings, settings.book.as_ref().expect("the settings have a book"))
}

async fn follow(settings: &Settings) -> Result<(), BridgeError> {
    let bridge = connect(settings)?;
    bridge.follow(&mut Store::open(&bridge.settings.store)?, TICK_INTERVAL).await
}
