//! Follows the Chinese pages for operators: install, form a cluster, pay with aid, back up, lose
//! everything, restore.
//!
//! Each machine of the pages is a folder and a loopback address. The test does the work of `apt`,
//! `sudo` and systemd, and carries files between the machines. All other commands are the pages' own.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use testbed::server::{self, Server};
use tests::harness::{run, wait_for};
use tests::program;

const TIMEOUT: Duration = Duration::from_secs(120);
/// The province number of the machine without a node, which also has the authority.
const OFFICE: u64 = 90;

/// The blocks in a language of the section of a Chinese page that has this heading.
fn blocks(page: &str, heading: &str, language: &str) -> Vec<String> {
    let text = fs::read_to_string(source(&format!("docs/zh/{page}.md"))).expect("a page");
    let (_, after_heading) =
        text.split_once(&format!("# {heading}\n")).unwrap_or_else(|| panic!("no {heading}"));
    let section = after_heading.split("\n## ").next().expect("a section");
    let fenced = section.split("```").skip(1).step_by(2);
    fenced.filter_map(|block| block.strip_prefix(&format!("{language}\n"))).map(str::to_owned).collect()
}

fn source(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// The machines of the pages, each named by its province.
struct Site {
    nodes: BTreeMap<u64, Server>,
    folder: tempfile::TempDir,
}

impl Site {
    fn root(&self, machine: u64) -> PathBuf {
        self.folder.path().join(machine.to_string())
    }

    /// Adapts the folders and addresses in a text of a page to a machine.
    fn localise(&self, machine: u64, text: &str) -> String {
        // The networks below 216 are those of the test `backup`.
        let mut text = text.replace("10.0.", &format!("127.{}.", 216 + std::process::id() % 39));
        // The service uses the operator's certificate.
        text = text.replace(" --certs /etc/gongji/backup", "");
        text = text.replace("systemctl start gongji-backup", "gongji backup run --out /srv/backup");
        for folder in ["/etc/gongji", "/var/lib", "/srv/"] {
            text = text.replace(folder, &format!("{}{folder}", self.root(machine).display()));
        }
        text = text.replace("systemctl stop gongji", ":");
        text.replace("sudo -u gongji ", "").replace("sudo -u gongji-backup ", "")
    }

    fn shell(&self, machine: u64, script: &str) -> Command {
        let mut command = server::command("sh");
        let root = self.root(machine);
        let path = format!("{}/bin:{}", root.display(), std::env::var("PATH").unwrap_or_default());
        command.args(["-eu", "-c", &self.localise(machine, script)]).current_dir(&root).env("PATH", path);
        command.env("HOME", &root).env_remove("XDG_CONFIG_HOME").env("GONGJI_LANG", "zh");
        if machine == OFFICE {
            command.env("GONGJI_ADDR", self.localise(machine, "10.0.11.1:7701"));
        } else {
            command.env("GONGJI_CERTS", root.join("etc/gongji/certs"));
            for (name, port) in [("PEER", 7700), ("API", 7701), ("CONSOLE", 7703)] {
                let address = self.localise(machine, &format!("10.0.{machine}.1:{port}"));
                command.env(format!("GONGJI_LISTEN_{name}"), address);
            }
        }
        command
    }

    /// Runs a script that must succeed, and returns its output.
    fn sh(&self, machine: u64, script: &str) -> String {
        let output = self.shell(machine, script).output().expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "on machine {machine}:\n{script}\n{stdout}{stderr}");
        stdout.into_owned()
    }

    /// Runs a block line by line, and leaves the node that it starts running.
    async fn follow(&mut self, machine: u64, block: &str) {
        let unit = fs::read_to_string(source("scripts/package/usr/lib/systemd/system/gongji.service"));
        let unit = unit.expect("the service");
        let service = unit.lines().find_map(|line| line.strip_prefix("ExecStart=/usr/bin/"));
        for line in block.lines().filter_map(|line| line.split('#').next()).map(str::trim) {
            let is_service = line == "systemctl enable --now gongji";
            let line = if is_service { service.expect("its command") } else { line };
            if !line.contains("gongji start") {
                self.sh(machine, line);
                continue;
            }
            if let Some(mut by_hand) = self.nodes.remove(&machine) {
                server::send_signal(by_hand.id(), rustix::process::Signal::INT);
                assert_eq!(by_hand.wait(TIMEOUT).await.code, Some(0), "Ctrl-C");
            }
            let start = self.shell(machine, &format!("exec {line} --stop-with-stdin"));
            let mut node = Server::start(start, &self.root(machine).join("log"), None).expect("it starts");
            node.ready(TIMEOUT).await.unwrap_or_else(|exit| panic!("`{line}` ended: {exit}"));
            self.nodes.insert(machine, node);
        }
    }

    /// Does what the package does, with the built program.
    fn install(&self, machine: u64) {
        let root = self.root(machine);
        for folder in ["bin", "etc/gongji/certs", "var/lib/gongji", "srv/backup"] {
            fs::create_dir_all(root.join(folder)).expect("a folder");
        }
        std::os::unix::fs::symlink(program::gongji(), root.join("bin/gongji")).expect("a link");
    }

    fn carry(&self, from: u64, path: &str, to: u64) {
        let file = self.root(from).join(path);
        fs::copy(&file, self.root(to).join(file.file_name().expect("a name"))).expect("a copy");
    }

    /// Installs a machine, and brings it a node's certificate. Returns the commands that remain.
    fn certify(&self, node: u64) -> String {
        let machine = node / 1_000_000;
        self.install(machine);
        let steps = blocks("operator/install", "取得证书并启动", "sh");
        let step = |number: usize| steps[number].replace("32000001", &node.to_string());
        self.sh(machine, &step(1));
        self.carry(machine, "etc/gongji/certs/node.csr", OFFICE);
        self.sh(OFFICE, &step(2));
        self.carry(OFFICE, "node.crt", machine);
        self.carry(OFFICE, "ca/ca.crt", machine);
        fs::remove_file(self.root(OFFICE).join("node.crt")).expect("sent");
        step(3)
    }

    /// Installs a machine with the settings and the certificate of its second node.
    fn give_new_id(&self, machine: u64) {
        self.install(machine);
        let adapt = |block: &str| block.replace("32", &machine.to_string()).replace("systemctl disable", ":");
        let [settings, steps] =
            ["toml", "sh"].map(|language| blocks("operator/replace-node", "为节点换用新编号", language));
        let file = self.root(machine).join("etc/gongji/node.toml");
        fs::write(file, self.localise(machine, &adapt(&settings[0]))).expect("the settings");
        self.sh(machine, &adapt(&steps[0]));
        self.carry(machine, "etc/gongji/certs/node.csr", OFFICE);
        self.sh(OFFICE, &adapt(&steps[1]));
        self.carry(OFFICE, "node.crt", machine);
        self.carry(OFFICE, "ca/ca.crt", machine);
        self.sh(machine, &adapt(&steps[2]));
    }

    /// The payment of the exercise, as the ledger has it.
    async fn payment(&self) -> serde_json::Value {
        let query = || async {
            let output = self.shell(OFFICE, "gongji query payments H41010000001 T7-19 -o json").output();
            serde_json::from_slice::<serde_json::Value>(&output.expect("sh runs").stdout).ok()
        };
        wait_for(TIMEOUT, "the payment", query).await["payments"][0].take()
    }
}

#[test]
#[ignore = "slow"]
fn a_cluster_is_formed_and_restored_from_the_chinese_pages() {
    run(async |_| {
        let mut site = Site { nodes: BTreeMap::new(), folder: tempfile::tempdir().expect("a folder") };
        site.install(OFFICE);
        site.sh(OFFICE, &blocks("operator/install", "取得证书并启动", "sh")[0]);
        for province in [11, 32, 41, 65] {
            let remaining_steps = site.certify(province * 1_000_000 + 1);
            let settings = &blocks("operator/install", "配置示例", "toml")[0];
            let settings = settings.replace("province = 32", &format!("province = {province}"));
            let file = site.root(province).join("etc/gongji/node.toml");
            fs::write(file, site.localise(province, &settings)).expect("the settings");
            site.follow(province, &remaining_steps).await;
        }

        let forming = blocks("operator/cluster", "组建集群", "sh");
        site.carry(OFFICE, "ca/ca.crt", OFFICE);
        for name in ["operator", "national", "province/32", "province/41", "platform"] {
            let file = name.replace('/', "-");
            let steps = forming[0].replace("operator.", &format!("{file}.")).replace("operator", name);
            let (request, remaining_steps) = steps.split_once('\n').expect("several lines");
            site.sh(OFFICE, request);
            site.carry(OFFICE, &format!(".config/gongji/{file}.csr"), OFFICE);
            site.sh(OFFICE, remaining_steps);
        }
        site.sh(OFFICE, &forming[1]);

        // The payment comes after the backup, so that the restore needs the archived log, too.
        let backing_up = blocks("operator/backup", "日常备份", "sh").concat();
        site.sh(OFFICE, &backing_up);
        let paying = ["准备数据", "用亲属的共济额度结算"]
            .map(|part| blocks("developer/developer", part, "sh").concat());
        site.sh(OFFICE, &paying.concat());
        let paid = site.payment().await;
        assert_eq!(paid["legs"][0]["amount"], "120.00", "{paid}");
        // The log is archived from the learner. A linearizable read waits until it has the payment.
        site.sh(OFFICE, "gongji query policy --addr 10.0.65.1:7701");
        site.sh(OFFICE, &backing_up);

        for (machine, mut node) in std::mem::take(&mut site.nodes) {
            node.kill();
            fs::remove_dir_all(site.root(machine).join("var/lib/gongji/1")).expect("the disk is lost");
        }
        site.sh(OFFICE, "cp -a /srv/backup ../11/srv");
        site.follow(11, &blocks("operator/restore", "全部丢失", "sh")[0]).await;
        let starting = blocks("operator/restore", "启动新集群", "sh");
        site.follow(11, &starting[0]).await;
        assert_eq!(site.payment().await, paid);
        for machine in [32, 41] {
            site.follow(machine, &blocks("province/catch-up", "加入恢复后的集群", "sh")[0]).await;
        }
        for block in &starting[1..] {
            site.follow(OFFICE, block).await;
        }
        // No platform reports in this exercise, and no bridge runs.
        let open = site.shell(OFFICE, "gongji catch-up --province 41").output().expect("sh runs");
        let checklist = String::from_utf8_lossy(&open.stdout);
        assert!(open.status.code() == Some(8) && checklist.contains("[ ] bills"), "{open:?}");
        // A machine that is lost for good gets a node with a new id.
        fs::remove_dir_all(site.root(65)).expect("the machine is lost");
        site.give_new_id(65);
        let bill =
            paying[1].lines().find(|line| line.starts_with("gongji send revise-bill")).expect("the payment");
        let father = &paid["beneficiary"];
        let request_id = &paid["request_id"];
        let again =
            format!("father={father}; {bill} --request-id {request_id} --addr 10.0.41.1:7701 -o json");
        let again = site.sh(OFFICE, &again);
        assert!(again.contains(r#""repeated":true"#), "{again}");
    });
}
