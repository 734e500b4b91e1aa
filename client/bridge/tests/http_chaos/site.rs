//! A province with the example book, its own program, a bridge behind the proxy, and at times a second
//! bridge.

use super::OPENING_BALANCE_FEN;
use super::judge::Books;
use super::proxy::{self, Proxy};
use crate::example::{Counter, ExampleBook};
use crate::nation::{Everybody, Nation, application};
use crate::province::{Running, gongji_bridge};
use crate::until;
use client::v1::ApplicationState;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use std::io::ErrorKind;
use std::process::Command;
use std::sync::Arc;
use testbed::server::Server;
use tests::program;
use tokio::sync::Mutex;
use workload::Family;

/// The time after which an application lapses. Some do so during a fault.
const APPLICATION_SECONDS: u32 = 4;
/// The time for which a bridge waits for its book. The book waits a second for a lock.
const BOOK_TIMEOUT: &str = "2s";

/// The bridges of a province. Each has settings, a store and a log of its own.
#[derive(Clone, Copy, Debug)]
pub enum Bridge {
    /// It calls the book through the proxy.
    First,
    /// It calls the book directly, with mutual TLS.
    Second,
    /// The operator's commands. They do the same, wait longer, and have the store of the first bridge.
    Operator,
}

pub struct Site {
    pub code: &'static str,
    pub first: Option<Running>,
    pub second: Option<Running>,
    pub proxy: Proxy,
    pub counter: Arc<Mutex<Counter>>,
    pub book: ExampleBook,
    pub books: Books,
    pub everybody: Everybody,
    /// The families that spend at random.
    pub families: Vec<Family>,
    /// A family that does only what a fault needs to show its effect.
    pub witness: Family,
    pub rng: StdRng,
}

impl Site {
    /// Opens the accounts in the book, takes them over, and starts the first bridge.
    pub async fn start(
        nation: &Nation,
        code: &'static str,
        book: ExampleBook,
        mut families: Vec<Family>,
        mut rng: StdRng,
    ) -> Site {
        // The book has had the ledger's money all along, or gets it with the take-over.
        let (opening, take_over) = if rng.random_bool(0.5) {
            (OPENING_BALANCE_FEN, "take-over")
        } else {
            (0, "take-over --adjust-balances")
        };
        let rows: Vec<String> =
            families.iter().map(|family| format!("('{}', {opening}, -{opening})", family.donor)).collect();
        let open = format!("INSERT INTO accounts (person, balance, spent) VALUES {}", rows.join(", "));
        book.database.connect().await.script(&open).await.expect("accounts");
        // The book's first handshake can take longer than it waits for a request.
        until("the book to admit the bridge", async || proxy::is_admitted(&book, Some("bridge")).await).await;
        for certificate in [Some("book"), None] {
            assert!(!proxy::is_admitted(&book, certificate).await, "{certificate:?}");
        }

        let everybody = nation.everybody.clone();
        let mut site = Site {
            code,
            first: None,
            second: None,
            proxy: Proxy::start(&book, StdRng::from_rng(&mut rng)).await,
            counter: Arc::new(Mutex::new(book.counter())),
            books: Books::new(code, &everybody.client, &book.database.settings),
            book,
            everybody,
            witness: families.pop().expect("families"),
            families,
            rng,
        };
        for bridge in [Bridge::First, Bridge::Second, Bridge::Operator] {
            site.write_settings(nation, bridge);
        }
        site.everybody.set_account_keeping(code, true, APPLICATION_SECONDS).await;
        site.succeeds(take_over).await;
        site.first = Some(site.run(Bridge::First).await);
        site
    }

    fn write_settings(&self, nation: &Nation, bridge: Bridge) {
        let path = |name: &str| self.book.folder.join(name);
        let address = match bridge {
            Bridge::First => format!("url = {:?}\nplain = true", self.proxy.url),
            Bridge::Second | Bridge::Operator => format!(
                "url = {:?}\nca_file = {:?}\ncert_file = {:?}\nkey_file = {:?}",
                self.book.url(),
                path("book.crt"),
                path("bridge.crt"),
                path("bridge.key")
            ),
        };
        let (store, timeout) = match bridge {
            Bridge::First | Bridge::Second => (bridge, BOOK_TIMEOUT),
            Bridge::Operator => (Bridge::First, "30s"),
        };
        let text = format!(
            "province = {}\n[ledger]\nnodes = {:?}\ncerts = {:?}\n[monitor]\nlisten = \"127.0.0.1:0\"\n\
             [book]\n{address}\nstore = {:?}\ntimeout = {timeout:?}\n",
            self.code,
            nation.addresses(),
            nation.bridge_certs(self.code),
            path(&format!("{store:?}.store")),
        );
        std::fs::write(path(&format!("{bridge:?}.toml")), text).expect("written");
    }

    fn command(&self, bridge: Bridge, arguments: &str) -> Command {
        let mut command = testbed::server::command(gongji_bridge());
        command
            .arg("--config")
            .arg(self.book.folder.join(format!("{bridge:?}.toml")))
            .args(arguments.split(' '));
        command
    }

    async fn succeeds(&self, arguments: &str) {
        let command = self.command(Bridge::Operator, arguments);
        let output = tokio::task::spawn_blocking(|| program::finish(command, b"")).await.expect("it ends");
        assert_eq!(output.code, Some(0), "{arguments} in {}: {}{}", self.code, output.stdout, output.stderr);
    }

    /// Runs the daily comparison, which must find no difference.
    pub async fn compare(&self) {
        self.succeeds("compare").await;
    }

    pub async fn run(&self, bridge: Bridge) -> Running {
        let log = self.book.folder.join(format!("{bridge:?}.log"));
        Running::when_ready(Server::start(self.command(bridge, "run"), &log, None).expect("it is built"))
            .await
    }

    /// Deletes the store of the first bridge. Returns false if there is none.
    pub fn delete_store(&self) -> bool {
        match std::fs::remove_dir_all(self.book.folder.join(format!("{:?}.store", Bridge::First))) {
            Err(error) if error.kind() == ErrorKind::NotFound => false,
            deleted => deleted.map(|()| true).expect("the store can be deleted"),
        }
    }

    pub fn assert_bridges_run(&mut self) {
        for bridge in self.first.iter_mut().chain(&mut self.second) {
            if let Some(exit) = bridge.server.try_wait() {
                panic!("a bridge of {} has ended: {exit}", self.code);
            }
        }
    }

    /// Waits until the province has funded another application.
    pub async fn await_funding(&mut self) {
        let before = self.books.funded().await;
        until(&format!("{} to fund an application", self.code), async || {
            self.assert_bridges_run();
            self.books.funded().await > before
        })
        .await;
    }

    /// Credits a contribution in the book. An unknown outcome may credit it twice.
    pub async fn contribute(&self, person: &str, fen: u64) {
        until("a contribution", async || self.counter.lock().await.order("credit", person, fen).await).await;
    }

    /// Lets the witness apply until an application is funded.
    pub async fn fund_witness(&self, fen: u64) {
        let Family { donor, relation, .. } = &self.witness;
        until(&format!("a quota of the witness in {}", self.code), async || {
            let made = self.everybody.done(workload::set_quota(donor, relation, fen, None)).await;
            self.everybody.await_application(&application(&made)).await.state() == ApplicationState::Funded
        })
        .await;
    }
}
