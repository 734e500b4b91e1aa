//! A province: a database with the example book, and the settings of its bridge.

use crate::databases::Database;
use crate::nation::Nation;
use crate::{WAIT_TIMEOUT, until};
use bridge::call::fen;
use bridge::error::Result;
use bridge::procedures::database::{Column, Connection, Parameter, Table};
use bridge::settings::Dialect;
use client::v1::AccountRow;
use client::{Client, Keeper};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::Command;
use testbed::server::Server;
use tests::program::{self, CommandOutput};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The provinces of the tests, with their databases.
pub const PROVINCES: [(&str, Dialect); 2] = [("32", Dialect::Postgresql), ("41", Dialect::Mysql)];

pub struct Province {
    pub code: &'static str,
    pub database: Database,
    /// The settings file of the bridge.
    pub config: PathBuf,
}

/// A bridge that runs. Dropping it kills it.
pub struct Running {
    pub server: Server,
    monitor: String,
}

impl Running {
    /// Waits until a bridge that was started with `run` listens.
    pub async fn when_ready(mut server: Server) -> Running {
        let line =
            server.ready(WAIT_TIMEOUT).await.unwrap_or_else(|exit| panic!("the bridge has ended: {exit}"));
        Running { server, monitor: line.trim_start_matches("ready monitor=").into() }
    }

    /// The whole answer for a path of the port for monitoring.
    pub async fn get(&self, path: &str) -> String {
        let mut stream = tokio::net::TcpStream::connect(&self.monitor).await.expect("the bridge listens");
        stream.write_all(format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).await.expect("written");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.expect("an answer");
        answer
    }

    /// The value of a metric, without the beginning of its name.
    pub async fn metric(&self, name: &str) -> f64 {
        let all = self.get("/metrics").await;
        let name = format!("gongji_bridge_{name} ");
        all.lines()
            .find_map(|line| line.strip_prefix(&name)?.parse().ok())
            .unwrap_or_else(|| panic!("no {name} in {all}"))
    }
}

/// The program under test. `GONGJI_TEST_BRIDGE_BIN` names another one.
pub fn gongji_bridge() -> PathBuf {
    std::env::var_os("GONGJI_TEST_BRIDGE_BIN")
        .map_or_else(|| env!("CARGO_BIN_EXE_gongji-bridge").into(), PathBuf::from)
}

/// Calls `book_pay` or `book_credit` in a transaction, as the province's own programs do. Returns true if it
/// was done.
pub async fn book(database: &mut Connection, procedure: &str, person: &str, fen: i64) -> Result<bool> {
    let values = [Parameter::Text(person), Parameter::Number(fen)];
    let answer = match database.dialect() {
        Dialect::Postgresql => database.row(&format!("SELECT {procedure}(?, ?, 'own')"), &values).await?,
        Dialect::Mysql => {
            database.script("START TRANSACTION").await?;
            database.query(&format!("CALL {procedure}(?, ?, 'own', @answer)"), &values).await?;
            database.script("COMMIT").await?;
            database.row("SELECT CONCAT(@answer)", &[]).await?
        }
    };
    Ok(answer.text(0) == "OK")
}

/// The ledger's accounts of a province, by person.
pub async fn accounts(client: &Client, province: &str) -> BTreeMap<String, AccountRow> {
    let mut list = client.accounts(Keeper::Province(province.into())).await.expect("a list");
    let mut all = BTreeMap::new();
    while let Some(rows) = list.next().await.expect("rows") {
        all.extend(rows.into_iter().map(|row| (row.person.clone(), row)));
    }
    all
}

/// An amount of the API in fen.
pub fn in_fen(yuan: &str) -> i64 {
    fen(yuan).expect("an amount")
}

impl Province {
    /// Writes the settings of a bridge for a database.
    pub fn new(nation: &Nation, code: &'static str, database: Database) -> Province {
        let settings = &database.settings;
        let config = nation.path().join(format!("bridge-{code}.toml"));
        let [password, authority] =
            [&settings.password_file, &settings.ca_file].map(|path| path.clone().expect("a file"));
        let text = format!(
            "province = {code}\n[ledger]\nnodes = {:?}\ncerts = {:?}\n[monitor]\nlisten = \"127.0.0.1:0\"\n[database]\n\
             kind = {:?}\nhost = {:?}\nport = {}\nname = {:?}\nuser = \"bridge\"\n\
             password_file = {password:?}\nca_file = {authority:?}\n",
            nation.addresses(),
            nation.bridge_certs(code),
            format!("{:?}", settings.kind).to_lowercase(),
            settings.host,
            settings.port(),
            settings.name,
        );
        std::fs::write(&config, text).expect("written");
        Province { code, database, config }
    }

    /// Starts a cluster, and both provinces with the example book.
    pub async fn start_both(voters: usize) -> (Nation, [Province; 2]) {
        let [(one, first), (other, second)] = PROVINCES;
        let (nation, first, second) =
            tokio::join!(Nation::start(voters), Database::start(first), Database::start(second));
        let provinces = [Province::new(&nation, one, first), Province::new(&nation, other, second)];
        for province in &provinces {
            province.succeeds("init --example-book").await;
        }
        (nation, provinces)
    }

    /// Changes the settings file.
    pub fn set(&self, old: &str, new: &str) {
        let text = std::fs::read_to_string(&self.config).expect("the settings");
        assert!(text.contains(old), "{old} is not in {text}");
        std::fs::write(&self.config, text.replacen(old, new, 1)).expect("written");
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = testbed::server::command(gongji_bridge());
        command.arg("--config").arg(&self.config).args(arguments.split(' '));
        command
    }

    /// Runs a command of the bridge to its end.
    pub async fn finish(&self, arguments: &str) -> CommandOutput {
        let command = self.command(arguments);
        tokio::task::spawn_blocking(|| program::finish(command, b"")).await.expect("it ends")
    }

    pub async fn succeeds(&self, arguments: &str) -> String {
        let output = self.finish(arguments).await;
        assert_eq!(output.code, Some(0), "{arguments} in {}: {}{}", self.code, output.stdout, output.stderr);
        output.stdout
    }

    /// Runs a command that must fail with an exit code, and say some words.
    pub async fn fails(&self, arguments: &str, code: i32, words: &str) -> String {
        let CommandOutput { code: exit, stderr, .. } = self.finish(arguments).await;
        assert!(
            exit == Some(code) && stderr.contains(words),
            "{arguments} in {}, {words}: {exit:?} {stderr}",
            self.code
        );
        stderr
    }

    /// Runs `check` without a test account, which must be all that it lacks. Returns what it has printed.
    pub async fn check_setup(&self) -> String {
        let output = self.finish("check --no-failover").await;
        assert!(output.code == Some(8) && output.stdout.contains("calls: NOT EXAMINED"), "{output:?}");
        output.stdout
    }

    /// Starts a command of the bridge.
    pub fn spawn(&self, arguments: &str) -> Server {
        Server::start(self.command(arguments), &self.config.with_extension("log"), None).expect("it is built")
    }

    /// Starts the service.
    pub async fn run(&self) -> Running {
        Running::when_ready(self.spawn("run")).await
    }

    /// Opens accounts in the book.
    pub async fn open(&self, persons: impl IntoIterator<Item = &String>, balance: i64) {
        let table = Table {
            name: "book_accounts",
            columns: &[("person", Column::Word), ("balance", Column::Number)],
        };
        let rows = persons.into_iter().map(|person| json!([person, balance])).collect();
        table.insert(&mut self.database.connect().await, rows).await.expect("accounts");
    }

    /// Waits until the book has a balance and a frozen part for a person.
    pub async fn await_balance(&self, person: &str, balance: i64, frozen: i64) {
        let mut database = self.database.connect().await;
        let sql = "SELECT balance, frozen FROM book_accounts WHERE person = ?";
        until(&format!("the balance {balance} with {frozen} frozen in {}", self.code), async || {
            let row = database.row(sql, &[Parameter::Text(person)]).await.expect("an account");
            row.0 == [balance.to_string(), frozen.to_string()]
        })
        .await;
    }

    /// Waits until the bridge has booked everything, and has nothing left to send.
    pub async fn await_idle(&self, client: &Client) {
        let mut database = self.database.connect().await;
        let sql = "SELECT next_index, (SELECT COUNT(*) FROM gongji_accounts WHERE debit_index + waiting + pending > 0 \
             OR coverage <> 'covered'), \
             (SELECT COUNT(*) FROM gongji_applications WHERE state IN ('frozen', 'declining', 'late')) FROM gongji_cursor";
        let index = client.province(self.code).await.expect("the province").index;
        until(&format!("the bridge of {} to finish its work", self.code), async || {
            let row = database.row(sql, &[]).await.expect("the cursor");
            row.number(0).expect("an index") > index.cast_signed() && row.0[1..] == ["0", "0"]
        })
        .await;
    }

    /// Checks that the book has frozen exactly the quotas and the retained refunds, that both views agree
    /// with the ledger, and that no two calls had the same reference. Returns the sum of the quotas.
    pub async fn assert_reconciled(&self, nation: &Nation) -> i64 {
        let ledger = accounts(&nation.everybody.client, self.code).await;
        for row in ledger.values().filter(|row| row.available != "0.00") {
            nation.everybody.assert_all_retained(self.code, &row.person).await;
        }
        let quotas = |row: &AccountRow| in_fen(&row.reserved) + in_fen(&row.held);
        let held = ledger.iter().map(|(person, row)| (person.clone(), quotas(row) + in_fen(&row.available)));
        let held: BTreeMap<String, i64> = held.filter(|(_, fen)| *fen > 0).collect();
        let rows = self
            .database
            .connect()
            .await
            .query("SELECT person, frozen FROM book_accounts WHERE frozen <> 0", &[])
            .await;
        let frozen: BTreeMap<String, i64> =
            rows.expect("the book").iter().map(|row| (row.text(0), row.number(1).expect("fen"))).collect();
        assert_eq!(
            held, frozen,
            "the money in the ledger, and the frozen money in the book of {}",
            self.code
        );
        // Only the book's own view is a proof, and it is the default.
        self.assert_view_agrees(nation, "", 0).await;
        self.assert_view_agrees(nation, " --view gongji_balances", 8).await;
        let sql = "SELECT reference FROM book_entries WHERE reference LIKE 'gongji:%' GROUP BY reference \
             HAVING COUNT(*) > 1 OR LENGTH(reference) > 64 \
             OR (reference LIKE 'gongji:A:%' AND MAX(action) <> 'freeze')";
        assert_eq!(self.database.connect().await.query(sql, &[]).await, Ok(Vec::new()));
        ledger.values().map(quotas).sum()
    }

    /// Runs the daily comparison, with further arguments for `balances`, which must end with an exit code.
    async fn assert_view_agrees(&self, nation: &Nation, arguments: &str, code: i32) {
        let file = self.config.with_extension("csv").display().to_string();
        let output = self.finish(&format!("balances --out {file}{arguments}")).await;
        assert!(output.code == Some(code) && output.stdout.trim().parse::<u64>().is_ok(), "{output:?}");
        assert!(std::fs::read_to_string(&file).expect("a file").starts_with("person,amount,spent\n"));
        nation.gongji(&nation.certs(self.code), &["accounts", "compare", "--theirs", &file]);
    }

    /// Runs a statement in the database.
    pub async fn sql(&self, sql: &str) {
        self.database.connect().await.script(sql).await.expect(sql);
    }

    /// Waits until a query returns one row with these values.
    pub async fn await_row(&self, sql: &str, wanted: &[&str]) {
        let mut database = self.database.connect().await;
        until(
            &format!("{wanted:?} from {sql} in {}", self.code),
            async || matches!(&database.query(sql, &[]).await.expect(sql)[..], [row] if row.0 == wanted),
        )
        .await;
    }
}
