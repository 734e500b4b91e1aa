//! Runs the commands of the pages on backups and restores, and of the procedures in
//! `docs/operator/operation.md`, word for word. They must lose no acknowledged payment.

mod panic;
mod runbook;

use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use testbed::server::{self, Server};
use tests::harness::{run, wait_for};
use tests::program::{self, CommandOutput};

const PAGE: &str = concat!(
    include_str!("../../docs/operator/backup.md"),
    include_str!("../../docs/operator/replace-node.md"),
    include_str!("../../docs/operator/restore.md"),
    include_str!("../../docs/province/catch-up.md"),
    include_str!("../../docs/operator/operation.md"),
    include_str!("../../docs/operator/certificates.md")
);
const NEW_CLUSTER: &str = "Start the new cluster";
const REJOIN: &str = "Join the restored cluster";
const PERSON: &str = "6f9619ff-8b86-4011-b42d-00c04fc964ff";
/// Two equal lines are two transactions.
const CREDITS: &str = r#"{"caller":{"agency":"320500"},"book_credit":{"person":"PERSON","amount":"7.00","kind":"CREDIT_KIND_INTEREST","reference":"A"}}
{"caller":{"agency":"320500"},"book_credit":{"person":"PERSON","amount":"7.00","kind":"CREDIT_KIND_INTEREST","reference":"B"}}
"#;
const TIMEOUT: Duration = Duration::from_secs(60);
const VOTERS: [&str; 3] = ["10.0.11.1", "10.0.32.1", "10.0.41.1"];
/// A machine without a node.
const OFFICE: &str = "10.0.90.1";

/// A transaction that the ledger has decided.
#[derive(Debug, PartialEq)]
struct Acknowledged {
    /// Its line of JSON, with the request id.
    line: Value,
    /// Its log index and offset, such as "17-0".
    position: String,
}

/// The machines that the page names, simulated on this one.
struct Machines {
    folder: tempfile::TempDir,
    /// The prefix that replaces `10.0.` in addresses.
    network: String,
    /// The running nodes by machine.
    nodes: BTreeMap<String, Server>,
    /// The index that the page calls `$ENTRY`.
    entry: u64,
}

impl Machines {
    /// Tests that run in one process need different numbers.
    fn new(test: u32) -> Machines {
        let folder = tempfile::Builder::new().prefix("gongji-backup-").tempdir().expect("a folder");
        fs::create_dir_all(folder.path().join("srv/backup")).expect("a folder");
        let ids = [11, 32, 41, 44]
            .into_iter()
            .flat_map(|province| (1..=9).map(move |next| province * 1_000_000 + next));
        node::trust::issue::for_this_machine(&folder.path().join("certs"), &ids.collect::<Vec<u64>>(), &[])
            .expect("certificates");
        // Outgoing connections use 127.0.0.1, so these ports stay free.
        let network = format!("127.{}.", 16 + std::process::id() % 70 * 3 + test);
        Machines { folder, network, nodes: BTreeMap::new(), entry: 0 }
    }

    /// Starts the voters, and forms a cluster.
    async fn form(&mut self) {
        let mut init = format!("cluster init --addr {}:7701", VOTERS[0]);
        for machine in VOTERS {
            let node = format!("{}000001", machine.split('.').nth(2).expect("a province"));
            self.start(machine, &format!("gongji start --node {node} --data-dir /var/lib/gongji/1 --new"))
                .await;
            init += &format!(" --voter {node}={machine}:7700,{machine}:7701");
        }
        let formed = self.gongji(&init, "");
        assert_eq!(formed.code, Some(0), "{}", formed.stderr);
        let address = format!("--addr {}:7701", VOTERS[0]);
        let keeping =
            format!("scheme keeping ledger --province 32 --from 2026-01-01 | gongji submit {address}");
        let chosen = self.gongji(&keeping, "");
        assert_eq!(chosen.code, Some(0), "{chosen:?}");
    }

    /// Adapts text of the page to this machine: its folders and addresses.
    fn localise(&self, machine: &str, text: &str) -> String {
        let root = self.folder.path().display().to_string();
        let own = format!("{root}/{machine}/var");
        let text = text.replace("/etc/gongji/certs", &format!("{root}/certs/{}000001", &machine[5..7]));
        let text = text.replace("/etc/gongji/backup", &format!("{root}/certs"));
        text.replace("/var", &own).replace("/srv", &format!("{root}/srv")).replace("10.0.", &self.network)
    }

    fn path(&self, machine: &str, path: &str) -> PathBuf {
        PathBuf::from(self.localise(machine, path))
    }

    fn shell(&self, machine: &str, line: &str) -> Command {
        let mut command = server::command("sh");
        let line = self.localise(machine, line);
        let program = program::gongji();
        let folder = program.parent().expect("the program lies in a folder").display();
        let path = std::env::var("PATH").unwrap_or_default();
        command.args(["-c", &line]).env("PATH", format!("{folder}:{path}"));
        command.current_dir(self.folder.path());
        // Nodes use their own certificate, other commands that of the client.
        let certs = self.folder.path().join("certs");
        let node = line.split_once("gongji start").or(line.split_once("gongji rejoin"));
        let node = node.and_then(|(_, words)| words.split_once("--node "));
        let node = node.and_then(|(_, words)| words.split_whitespace().next());
        command.env("GONGJI_CERTS", node.map_or(certs.clone(), |node| certs.join(node)));
        let listen = |port: u16| format!("{}:{port}", self.localise(machine, machine));
        command.env("GONGJI_LISTEN_PEER", listen(7700)).env("GONGJI_LISTEN_API", listen(7701));
        command.env("GONGJI_LISTEN_CONSOLE", listen(7703)).env("ENTRY", self.entry.to_string());
        command
    }

    /// Starts a node and waits until it is ready.
    async fn start(&mut self, machine: &str, line: &str) {
        let log = self.folder.path().join(format!("{machine}.stderr"));
        let line = format!("exec {line} --stop-with-stdin");
        let mut server = Server::start(self.shell(machine, &line), &log, None).expect("it starts");
        let ready = server.ready(TIMEOUT).await;
        ready.unwrap_or_else(|exit| panic!("`{line}` ended: {exit}"));
        self.nodes.insert(machine.into(), server);
    }

    /// Runs a block of commands from a section of the page. Returns their outputs.
    async fn run_block(&mut self, heading: &str, block: usize) -> Vec<CommandOutput> {
        let part = PAGE.split(&format!("\n## {heading}\n")).nth(1).unwrap_or_else(|| panic!("no {heading}"));
        let part = part.split("\n## ").next().expect("a part");
        let commands = part.split("```sh\n").nth(1 + block).and_then(|fenced| fenced.split("```").next());
        let commands = commands.unwrap_or_else(|| panic!("no block {block} under {heading}"));
        let (first, commands) = commands.trim().split_once('\n').expect("a line that names the machine");
        let machine = first.strip_prefix("# on ").expect("a line that names the machine");
        let mut output = Vec::new();
        for line in commands.lines() {
            let line = &without_package(machine, heading, line);
            if line.starts_with("gongji start") {
                if self.nodes.contains_key(machine) {
                    self.kill(&[machine]);
                }
                self.start(machine, line).await;
            } else {
                let done = program::finish(self.shell(machine, line), b"");
                eprintln!("$ {line}\n{}{}", done.stdout, done.stderr);
                output.push(done);
            }
        }
        output
    }

    /// Runs a block of commands, all of which must succeed.
    async fn run_block_ok(&mut self, heading: &str, block: usize) {
        for output in self.run_block(heading, block).await {
            assert_eq!(output.code, Some(0), "{heading}: {}{}", output.stdout, output.stderr);
        }
    }

    /// Starts the node that a restore has made, and waits until it leads.
    async fn start_first_node(&mut self) {
        self.run_block_ok(NEW_CLUSTER, 0).await;
        wait_for_leader(self, VOTERS[0]).await;
    }

    /// Takes the remaining steps of a restore.
    async fn add_other_nodes(&mut self) {
        self.run_block_ok(REJOIN, 0).await;
        let node = "--node 32000001 --data-dir /var/lib/gongji/1";
        let rejoin = format!("gongji rejoin {node} --addr 10.0.11.1:7701");
        let rejoined = program::finish(self.shell(VOTERS[1], &rejoin), b"");
        assert_eq!(rejoined.code, Some(0), "{rejoined:?}");
        self.start(VOTERS[1], &format!("gongji start {node}")).await;
        for block in 1..=2 {
            self.run_block_ok(NEW_CLUSTER, block).await;
        }
    }

    fn gongji(&self, line: &str, input: &str) -> CommandOutput {
        program::finish(self.shell(OFFICE, &format!("gongji {line}")), input.as_bytes())
    }

    /// Kills the nodes on these machines (SIGKILL).
    fn kill(&mut self, machines: &[&str]) {
        for machine in machines {
            self.nodes.remove(*machine).expect("it runs").kill();
        }
    }

    /// Submits transactions to a node. Returns them with their ids and log positions.
    fn submit(&self, to: &str, lines: &[Value]) -> Vec<Acknowledged> {
        let input: String = lines.iter().map(|line| format!("{line}\n")).collect();
        let output = self.gongji(&format!("submit --addr {to}:7701"), &input);
        assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
        let results = output.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
        let with_id = |(line, result): (&Value, Value)| {
            let mut line = line.clone();
            line["request_id"] = result["request_id"].clone();
            let position = format!("{}-{}", result["index"].as_str().expect("an index"), result["place"]);
            Acknowledged { line, position }
        };
        lines.iter().zip(results).map(with_id).collect()
    }

    /// Credits an account so many times, with one call each.
    fn credit(&self, to: &str, count: usize) -> Vec<Acknowledged> {
        let mut call = line(
            r#"{"caller":{"agency":"320500"},"credit_account":{"person":"PERSON","amount":"1.00","period":"2026-12"}}"#,
        );
        let mut credits = Vec::new();
        for _ in 0..count {
            call["request_id"] = uuid::Uuid::now_v7().to_string().into();
            credits.extend(self.submit(to, std::slice::from_ref(&call)));
        }
        credits
    }

    /// Submits a file without request ids. Returns for each line if it was done before.
    fn repeated(&self, to: &str) -> Vec<bool> {
        let output = self.gongji(&format!("submit --addr {to}:7701 --file /srv/day.jsonl"), "");
        assert_eq!(output.code, Some(0), "{}{}", output.stdout, output.stderr);
        let results = output.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
        results.map(|result| result["repeated"] == true).collect()
    }

    /// Submits acknowledged transactions again. Each must have its old log position.
    fn assert_decided(&self, at: &str, acknowledged: &[Acknowledged]) {
        let lines: Vec<Value> = acknowledged.iter().map(|transaction| transaction.line.clone()).collect();
        let again = self.submit(at, &lines);
        assert_eq!(again, acknowledged, "an acknowledged transaction is missing, or has another position");
    }
}

/// A line of a page without the package's users and services. After a restore, a machine's node has the id
/// that it had.
fn without_package(machine: &str, heading: &str, line: &str) -> String {
    let line = line.split('#').next().expect("a command").trim();
    let line = line.replace("sudo -u gongji ", "").replace("sudo -u gongji-backup ", "");
    let number = if [NEW_CLUSTER, REJOIN].contains(&heading) { 1 } else { 2 };
    let settings = format!("--node {}00000{number} --data-dir /var/lib/gongji/{number}", &machine[5..7]);
    line.replace("systemctl stop gongji", "true")
        .replace("systemctl enable --now gongji", &format!("gongji start {settings}"))
        .replace("systemctl start gongji-backup", "gongji backup run --addr 10.0.11.1:7701 --out /srv/backup")
        .replace("--config /etc/gongji/node.toml", &settings)
}

/// The log index of the first transaction.
fn index_of(decided: &[Acknowledged]) -> u64 {
    let index = decided[0].position.split('-').next().expect("an index and a place");
    index.parse().expect("a number")
}

async fn wait_for_leader(machines: &Machines, machine: &str) {
    let status = format!("status --addr {machine}:7701");
    wait_for(TIMEOUT, "a leader", || async {
        (machines.gongji(&status, "").stdout.contains("leader  ")).then_some(())
    })
    .await;
}

/// The contents of all files below a folder.
fn contents(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            found.extend(contents(&path));
        } else {
            found.insert(path.clone(), fs::read(&path).expect("a file"));
        }
    }
    found
}

fn line(text: &str) -> Value {
    serde_json::from_str(&text.replace("PERSON", PERSON)).expect("JSON")
}

#[test]
#[ignore = "slow"]
fn the_backup_page_restores_every_acknowledged_payment() {
    run(async |_| {
        let mut machines = Machines::new(0);
        let voters = VOTERS;
        machines.form().await;
        let mut acknowledged = machines.submit(
            voters[0],
            &[
                line(r#"{"caller":{"national":{}},"register_area":{"area":"320500"}}"#),
                line(r#"{"caller":{"agency":"320500"},"enrol_person":{"person":"PERSON","insurance":"INSURANCE_EMPLOYEE","area":"320500"}}"#),
            ],
        );
        acknowledged.extend(machines.credit(voters[0], 5));
        machines.run_block_ok("Every day", 0).await;
        acknowledged.extend(machines.credit(voters[1], 5));
        machines.run_block_ok("Every day", 0).await;
        acknowledged.extend(machines.credit(voters[2], 1));
        fs::write(machines.path(OFFICE, "/srv/day.jsonl"), CREDITS.replace("PERSON", PERSON))
            .expect("a file");
        assert_eq!(machines.repeated(voters[2]), [false, false]);
        machines.run_block_ok("Every day", 0).await;

        // One node is left. The first commands only inspect it.
        machines.kill(&voters);
        machines.run_block_ok("Prepare", 0).await;
        let survivor = machines.path(voters[0], "/var/lib/gongji/old");
        let before = contents(&survivor);
        let inspected = machines.run_block("The majority of the voters is lost", 0).await;
        assert_eq!(inspected[0].code, Some(2), "{}", inspected[0].stderr);
        assert!(inspected[0].stdout.contains("MAY BE MISSING"), "{}", inspected[0].stdout);
        machines.run_block_ok("The majority of the voters is lost", 1).await;
        assert_eq!(contents(&survivor), before, "the old data directory was changed");
        machines.start_first_node().await;
        machines.assert_decided(voters[0], &acknowledged);
        assert_eq!(machines.repeated(voters[0]), [true, true]);
        assert_eq!(machines.gongji(&format!("audit --addr {}:7701", voters[0]), "").code, Some(0));
        let lost = index_of(&machines.credit(voters[0], 1));
        machines.kill(&[voters[0]]);

        // The first machine and its disk are lost.
        fs::rename(machines.path(voters[0], "/var/lib/gongji"), machines.path(voters[0], "/var/lib/old"))
            .expect("moved");
        machines.run_block_ok("Everything is lost", 0).await;
        machines.start_first_node().await;
        machines.assert_decided(voters[0], &acknowledged);
        assert_eq!(machines.repeated(voters[0]), [true, true]);
        let new = machines.credit(voters[0], 1);
        assert!(index_of(&new) > lost, "an id may be given out twice: {} after {lost}", new[0].position);
        acknowledged.extend(new);

        // A node of the old cluster returns, and must not join even when it is asked to.
        machines.start(voters[1], "gongji start --node 32000001 --data-dir /var/lib/gongji/1").await;
        let old = format!("{0}:7700,{0}:7701", voters[1]);
        let added =
            machines.gongji(&format!("cluster add-learner --addr {}:7701 32000001={old}", voters[0]), "");
        assert_eq!(added.code, Some(9), "{}{}", added.stdout, added.stderr);
        let status = machines.gongji(&format!("status --local --addr {}:7701 -o json", voters[1]), "");
        let status: Value = serde_json::from_str(&status.stdout).expect("JSON");
        let applied = status["nodes"][0]["applied_index"].as_str().expect("an index").parse::<u64>();
        assert!(applied.expect("a number") < lost, "an old node has joined: {status}");
        machines.kill(&[voters[1]]);

        machines.add_other_nodes().await;
        machines.assert_decided(voters[2], &acknowledged);
        // Backups continue in the same folder, and an earlier one can be chosen.
        machines.run_block_ok("Every day", 0).await;
    });
}
