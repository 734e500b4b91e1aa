//! Runs the commands of documents word for word: of the Chinese handbook, `docs/zh/`, page by page, and of
//! the pages on the app, on sending transactions and on corrections.

use std::net::TcpListener;
use std::path::Path;
use testbed::server;
use tests::harness::run;
use tests::program::{self, page_commands};

/// The pages in the order in which they are read.
const PAGES: &[&str] =
    &["README", "operator/operator", "developer/developer", "staff/finance", "auditor/auditor"];
/// Stops the nodes at the end, even if a command fails.
const PRELUDE: &str = "trap \"$PWD/scripts/cluster.sh clean\" EXIT; trap 'exit 1' TERM\n";

/// The first of the ports of `scripts/cluster.sh`, all of which are free.
fn port(seed: u64) -> u16 {
    let first = (0..400).map(|step| 20_000 + 30 * ((seed % 400) as u16 + step));
    let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
    first.into_iter().find(|first| (0..30).all(|next| is_free(first + next))).expect("free ports")
}

/// Runs a page of the app. Its comments are the output of its commands.
fn follow_the_app(page: &'static str, seed_offset: u64) {
    run(async |seed| {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace");
        let commands = page_commands(page);
        let folder = tempfile::tempdir().expect("a folder");
        let mut command = server::command("timeout");
        command.args(["300", "sh", "-eux", "-c", &format!("{PRELUDE}{commands}")]).current_dir(root);
        command
            .env("TMPDIR", folder.path())
            .env("GONGJI", program::gongji())
            .env("DIR", folder.path().join("cluster"));
        command.env("PORT", port(seed.wrapping_add(seed_offset)).to_string());
        let output = command.output().expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        let shown: Vec<&str> = commands.lines().filter_map(|line| line.strip_prefix("# ")).collect();
        let printed: Vec<&str> = stdout.lines().collect();
        assert!(shown.len() > 10, "the page shows no output");
        assert!(output.status.success() && printed.ends_with(&shown), "{stdout}\n{stderr}");
    });
}

#[test]
#[ignore = "needs curl and jq"]
fn the_page_of_the_app_can_be_followed() {
    follow_the_app("developer/app", 100);
}

#[test]
#[ignore = "needs curl and jq"]
fn the_chinese_page_of_the_app_can_be_followed() {
    follow_the_app("zh/developer/app", 300);
}

#[test]
fn the_examples_of_corrections_can_be_followed() {
    run(async |seed| {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace");
        let trial_cluster = page_commands("zh/README");
        let examples = page_commands("staff/corrections");
        let script =
            format!("{PRELUDE}{trial_cluster}gongji scheme areas | gongji submit >/dev/null\n{examples}");
        let folder = tempfile::tempdir().expect("a folder");
        let mut command = server::command("timeout");
        command.args(["100", "sh", "-eux", "-c", &script]).current_dir(root).env("TMPDIR", folder.path());
        command.env("GONGJI", program::gongji()).env("DIR", folder.path().join("cluster"));
        // The test of the handbook has the same seed, and may run at the same time.
        command.env("PORT", port(seed.wrapping_add(200)).to_string());
        let output = command.output().expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{stdout}\n{stderr}");
        let words = stdout.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(words.contains("amount 4500.00 unused 500.00"), "no quota was recalled: {stdout}");
    });
}

#[test]
fn the_page_on_sending_transactions_can_be_followed() {
    run(async |seed| {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace");
        let script = format!("{PRELUDE}{}", page_commands("developer/submit"));
        let folder = tempfile::tempdir().expect("a folder");
        let mut command = server::command("timeout");
        command.args(["100", "sh", "-eux", "-c", &script]).current_dir(root).env("TMPDIR", folder.path());
        command.env("GONGJI", program::gongji()).env("DIR", folder.path().join("cluster"));
        // The other tests of this file have the same seed, and may run at the same time.
        command.env("PORT", port(seed.wrapping_add(100)).to_string()).env("GONGJI_LANG", "en");
        let output = command.output().expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success() && stdout.contains("unused quota: 280.00"), "{stdout}\n{stderr}");
    });
}

#[test]
#[ignore = "slow"]
fn the_chinese_drill_pays_with_aid_closes_a_month_and_restores_everything() {
    let folder = tempfile::tempdir().expect("a folder");
    let program = program::gongji();
    let path = std::env::var("PATH").unwrap_or_default();
    let path = format!("{}:{path}", program.parent().expect("the program lies in a folder").display());
    let script = format!(
        "trap 'kill $PIDS 2>/dev/null || :' EXIT; trap 'exit 1' TERM\n{}",
        page_commands("zh/operator/drill")
    );
    let mut command = server::command("timeout");
    command.args(["300", "sh", "-eux", "-c", &script]).env("PATH", path).env("TMPDIR", folder.path());
    // No other test uses these addresses.
    command.env("NET", format!("127.251.{}", std::process::id() % 256)).env("GONGJI_LANG", "zh");
    let output = command.output().expect("sh runs");
    let stdout = String::from_utf8_lossy(&output.stdout);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stdout}\n{stderr}");
    assert!(stdout.contains(r#""amount":"300.00","unused":"100.00"}],"cash":"0.00""#), "no aid: {stdout}");
    assert!(stdout.contains(r#""lines":1,"total":"300.00""#), "the month lacks the payment: {stdout}");
    let restored = stdout.lines().last().expect("the relation");
    assert!(restored.contains(r#""unused":"40.00""#), "a payment is lost: {restored}");
}

#[test]
#[ignore = "needs curl"]
fn the_handbook_can_be_followed() {
    run(async |seed| {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace");
        let mut script = PRELUDE.to_owned();
        PAGES.iter().for_each(|page| script += &page_commands(&format!("zh/{page}")));
        let folder = tempfile::tempdir().expect("a folder");
        let mut command = server::command("timeout");
        command.args(["300", "sh", "-eux", "-c", &script]).current_dir(root).env("TMPDIR", folder.path());
        command.env("GONGJI", program::gongji()).env("DIR", folder.path().join("cluster"));
        command.env("PORT", port(seed).to_string()).env("GONGJI_LANG", "zh");
        let output = command.output().expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{stdout}\n{stderr}");
        assert!(stdout.contains("查验通过") && !stderr.contains("拒绝 1"), "{stdout}\n{stderr}");
    });
}
