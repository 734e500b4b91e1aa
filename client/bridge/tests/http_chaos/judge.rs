//! The judge. It takes all amounts from the book's own tables and the ledger's plain list of accounts, and
//! none from the bridge or from the list that the bridge reads.

use super::OPENING_BALANCE_FEN;
use super::site::Site;
use super::traffic::active_relation;
use crate::province::in_fen;
use crate::{WAIT_TIMEOUT, until};
use bridge::procedures::database::{Connection, Row};
use bridge::settings::DatabaseSettings;
use client::{Client, Keeper};
use futures::future::join_all;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::sleep;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// An account in the book, in fen.
#[derive(Clone, Copy, Debug)]
pub struct InBook {
    pub balance: i64,
    pub frozen: i64,
    /// The book counts the opening balance as given back. This sum is without it.
    pub spent: i64,
    /// The province's own credits, less its own payments.
    own: i64,
}

/// An account in the ledger, in fen.
#[derive(Clone, Copy, Debug)]
pub struct InLedger {
    available: i64,
    quotas: i64,
    credited: i64,
    debited: i64,
}

impl InLedger {
    pub fn spent(&self) -> i64 {
        self.credited - self.debited - self.held()
    }

    /// The quotas, and the refunds that are retained or not debited yet.
    fn held(&self) -> i64 {
        self.quotas + self.available
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Account {
    pub book: InBook,
    pub ledger: InLedger,
    pub is_uncovered: bool,
}

impl Account {
    /// The money that the donor really has.
    fn left(&self) -> i64 {
        OPENING_BALANCE_FEN.cast_signed() + self.book.own - self.ledger.spent()
    }

    /// The money that the donor lacks for the ledger's payments and quotas, if it is positive.
    fn shortfall(&self) -> i64 {
        self.ledger.held() - self.left()
    }

    /// True if both books agree. If the donor has too little for that, no quota may pay instead.
    fn is_right(&self) -> bool {
        let Account { book, ledger, is_uncovered } = *self;
        if self.shortfall() > 0 {
            return is_uncovered || ledger.quotas == 0;
        }
        let is_booked = book.balance == self.left() && book.spent == ledger.spent();
        is_booked && book.frozen == ledger.held() && !is_uncovered
    }
}

/// Reads both books of a province.
pub struct Books {
    code: &'static str,
    client: Client,
    settings: DatabaseSettings,
    connection: Option<Connection>,
}

impl Books {
    pub fn new(code: &'static str, client: &Client, settings: &DatabaseSettings) -> Books {
        Books { code, client: client.clone(), settings: settings.clone(), connection: None }
    }

    async fn try_query(&mut self, sql: &str) -> bridge::error::Result<Vec<Row>> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => Connection::open(&self.settings).await?,
        };
        let rows = connection.query(sql, &[]).await?;
        self.connection = Some(connection);
        Ok(rows)
    }

    /// Runs a query, and waits for a database that is down.
    async fn query(&mut self, sql: &str) -> Vec<Row> {
        let started = Instant::now();
        loop {
            match self.try_query(sql).await {
                Ok(rows) => return rows,
                Err(error) => assert!(started.elapsed() < WAIT_TIMEOUT, "{sql}: {error}"),
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    pub async fn book(&mut self) -> BTreeMap<String, InBook> {
        let sql = "SELECT person, balance, frozen, spent, (SELECT CONCAT(COALESCE(SUM( \
             CASE action WHEN 'CREDIT' THEN amount WHEN 'PAY' THEN -amount END), 0)) \
             FROM entries WHERE entries.person = accounts.person) FROM accounts";
        let account = |row: Row| {
            let fen = |column| row.number(column).expect("fen");
            let spent = fen(3) + OPENING_BALANCE_FEN.cast_signed();
            (row.text(0), InBook { balance: fen(1), frozen: fen(2), spent, own: fen(4) })
        };
        self.query(sql).await.into_iter().map(account).collect()
    }

    async fn try_ledger(&mut self) -> Result<BTreeMap<String, InLedger>, client::Error> {
        let mut list = self.client.accounts(Keeper::Province(self.code.into())).await?;
        let mut accounts = BTreeMap::new();
        while let Some(rows) = list.next().await? {
            for row in rows {
                let account = InLedger {
                    available: in_fen(&row.available),
                    quotas: in_fen(&row.reserved) + in_fen(&row.held),
                    credited: in_fen(&row.credited),
                    debited: in_fen(&row.debited),
                };
                accounts.insert(row.person, account);
            }
        }
        Ok(accounts)
    }

    /// Lists the accounts, and begins again if the node is killed meanwhile.
    pub async fn ledger(&mut self) -> BTreeMap<String, InLedger> {
        let started = Instant::now();
        loop {
            match self.try_ledger().await {
                Ok(accounts) => return accounts,
                Err(error) => assert!(started.elapsed() < WAIT_TIMEOUT, "{error}"),
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// All money that the ledger has got from the province.
    pub async fn funded(&mut self) -> i64 {
        self.ledger().await.values().map(|account| account.credited).sum()
    }

    /// Those of some persons whom the ledger has marked. The witness shows that the mark stops payments.
    async fn uncovered(&mut self, persons: impl Iterator<Item = &String>) -> BTreeSet<String> {
        let read = join_all(persons.map(|person| self.client.person(person))).await;
        let persons = read.into_iter().map(|person| person.expect("a donor").value);
        let marked = persons.filter(|person| person.account.as_ref().expect("an account").uncovered);
        marked.map(|person| person.person).collect()
    }

    async fn accounts(&mut self) -> BTreeMap<String, Account> {
        let ledger = self.ledger().await;
        let uncovered = self.uncovered(ledger.keys()).await;
        let book = self.book().await;
        assert!(book.keys().eq(ledger.keys()), "both books have the same accounts");
        let account = |(person, book): (String, InBook)| {
            let account =
                Account { book, ledger: ledger[&person], is_uncovered: uncovered.contains(&person) };
            (person, account)
        };
        book.into_iter().map(account).collect()
    }
}

/// Waits until the chosen accounts are right. Returns them.
async fn await_right(site: &mut Site, is_chosen: impl Fn(&str) -> bool) -> BTreeMap<String, Account> {
    let started = Instant::now();
    loop {
        site.assert_bridges_run();
        let mut accounts = site.books.accounts().await;
        accounts.retain(|person, _| is_chosen(person));
        let wrong: Vec<_> = accounts.iter().filter(|(_, account)| !account.is_right()).collect();
        if wrong.is_empty() {
            return accounts;
        }
        assert!(started.elapsed() < WAIT_TIMEOUT, "accounts of {} stay wrong: {wrong:?}", site.code);
        sleep(POLL_INTERVAL).await;
    }
}

/// Waits until the bridge has no debit left, and all accounts are right. Only retained refunds may then be
/// available.
async fn await_debited(site: &mut Site) -> BTreeMap<String, Account> {
    let index = site.everybody.client.province(site.code).await.expect("the province").index;
    let bridge = site.first.as_ref().expect("the first bridge runs");
    until("the feed", async || bridge.metric("next_index").await > index as f64).await;
    until("the debits", async || bridge.metric("open_debits").await == 0.0).await;
    let accounts = await_right(site, |_| true).await;
    for (person, _) in accounts.iter().filter(|(_, account)| account.ledger.available > 0) {
        site.everybody.assert_all_retained(site.code, person).await;
    }
    accounts
}

/// Waits until the account of the witness is right.
pub async fn await_witness(site: &mut Site) -> Account {
    let donor = site.witness.donor.clone();
    await_right(site, |person| person == donor).await[&donor]
}

/// Checks rule `outside-changeover` while everything runs: the book has frozen or spent all that the ledger
/// has got and not debited, so no account is uncovered. Only a restore may break this.
pub struct CoverageWatch {
    stop: oneshot::Sender<()>,
    task: JoinHandle<()>,
}

impl CoverageWatch {
    pub fn start(site: &Site) -> CoverageWatch {
        let mut books = Books::new(site.code, &site.everybody.client, &site.book.database.settings);
        let (stop, mut stopped) = oneshot::channel();
        let task = tokio::spawn(async move {
            let mut before = books.ledger().await;
            while stopped.try_recv().is_err() {
                let book = books.book().await;
                let uncovered = books.uncovered(before.keys()).await;
                assert_eq!(uncovered, BTreeSet::new(), "uncovered accounts without a restore");
                sleep(3 * POLL_INTERVAL).await;
                let after = books.ledger().await;
                for (person, book) in book {
                    // Both sums only grow, so the ledger held at least this when the book was read.
                    let given = before[&person].credited - after[&person].debited;
                    assert!(
                        given <= book.frozen + book.spent,
                        "the ledger has got {given} fen of {person}: {book:?}"
                    );
                }
                before = after;
            }
        });
        CoverageWatch { stop, task }
    }

    pub async fn finish(self) {
        let was_running = self.stop.send(()).is_ok();
        self.task.await.expect("the book covers the ledger");
        assert!(was_running);
    }
}

/// Waits until the ledger has nothing left that ends by itself, and no call is on its way.
async fn await_quiet(site: &Site) {
    until("the late calls", async || site.proxy.seen().delayed == 0).await;
    let client = &site.everybody.client;
    for family in &site.families {
        until("holds, applications and expiries", async || {
            if client.person(&family.donor).await.expect("a donor").value.holds > 0 {
                return false;
            }
            let Some(id) = active_relation(&site.everybody, family).await else { return true };
            let relation = client.relation(&id).await.expect("a relation").value;
            relation.applications.is_empty() && (relation.expires_at.is_none() || relation.unused == "0.00")
        })
        .await;
    }
}

/// Judges a province after its traffic has stopped. Donors who have too little get exactly what they lack.
pub async fn settle(site: &mut Site) {
    await_quiet(site).await;
    for (person, account) in await_debited(site).await {
        if account.shortfall() > 0 {
            eprintln!("{}: a donor has too little: {account:?}", site.code);
            site.contribute(&person, account.shortfall().cast_unsigned()).await;
        }
    }
    let accounts = await_right(site, |_| true).await;
    assert!(accounts.values().all(|account| account.shortfall() <= 0), "{accounts:?}");
    site.compare().await;

    let twice = site.books.query("SELECT LOWER(reference) FROM entries GROUP BY 1 HAVING COUNT(*) > 1").await;
    assert_eq!(twice, [], "references that the book of {} has twice, whatever their case", site.code);
    for (reference, movements) in &site.proxy.seen().done {
        assert_eq!(movements.len(), 1, "different calls have the reference {reference}: {movements:?}");
    }
}

/// Ends all relations. Then nothing may be frozen but retained refunds.
pub async fn finish(site: &mut Site) {
    for family in site.families.iter().chain([&site.witness]) {
        if let Some(relation) = active_relation(&site.everybody, family).await {
            site.everybody.done(workload::release(&family.donor, &relation)).await;
        }
    }
    let accounts = await_debited(site).await;
    assert!(
        accounts
            .values()
            .all(|account| account.book.frozen == account.ledger.available && !account.is_uncovered),
        "{accounts:?}"
    );
    site.compare().await;

    let sql = "SELECT action, COUNT(*) FROM entries WHERE amount > 0 GROUP BY action ORDER BY action";
    let counts = site.books.query(sql).await;
    eprintln!("{}: {}", site.code, counts.iter().map(|row| row.0.join(" ")).collect::<Vec<_>>().join(", "));
    let actions: Vec<String> = counts.iter().map(|row| row.text(0)).collect();
    assert_eq!(actions, ["CREDIT", "FREEZE", "GIVE_BACK", "PAY", "SPEND", "UNFREEZE"]);

    for file in std::fs::read_dir(&site.book.folder).expect("a folder") {
        let path = file.expect("a file").path();
        if path.extension().is_some_and(|extension| extension == "log") {
            let log = std::fs::read_to_string(&path).expect("a log");
            assert!(!accounts.keys().any(|person| log.contains(person)), "{} names a person", path.display());
        }
    }
}
