//! The conventions that the bridge shares with the node and the gateway: units, log levels, health checks and
//! Chinese. These tests need neither a database nor a node.

use crate::mistakes::EXAMPLE;
use crate::province::{Running, gongji_bridge};
use bridge::arguments::Arguments;
use bridge::settings::Settings;
use clap::CommandFactory;
use program::i18n::is_english;
use std::fs;
use std::net::TcpListener;
use std::process::Command;
use std::time::Duration;
use tempfile::NamedTempFile;
use testbed::server::{self, Server};
use tests::program::finish;
use tracing::Level;

fn settings_file(text: &str) -> NamedTempFile {
    let file = NamedTempFile::new().expect("a file");
    fs::write(&file, text).expect("written");
    file
}

/// Reads the example settings, with a line in place of one of its comments.
fn example_with(comment: &str, line: &str) -> Settings {
    assert!(EXAMPLE.contains(comment), "{comment}");
    Settings::read(settings_file(&EXAMPLE.replacen(comment, line, 1)).path()).expect(line)
}

/// The settings of a bridge whose node and database are at a port that accepts connections and never answers.
fn settings_with_silent_servers(port: &TcpListener) -> NamedTempFile {
    let port = port.local_addr().expect("an address").port();
    settings_file(&format!(
        "province = 32\nledger.nodes = ['http://127.0.0.1:{port}']\nmonitor.listen = '127.0.0.1:0'\n[database]\n\
         kind = 'postgresql'\nhost = '127.0.0.1'\nport = {port}\nname = 'book'\nuser = 'bridge'\nplain = true\ntimeout = '1s'\n"
    ))
}

fn in_chinese(arguments: &[&str]) -> Command {
    let mut command = server::command(gongji_bridge());
    command.args(arguments).env("GONGJI_LANG", "zh");
    command
}

#[test]
fn durations_are_read_with_their_units() {
    let database = example_with("#timeout = \"10s\"", "timeout = '1m'").database.expect("a database");
    assert_eq!(database.timeout(), Duration::from_secs(60));
    assert_eq!(
        example_with("#max_lag = \"30s\"", "max_lag = '1m'").monitor.max_lag(),
        Duration::from_secs(60)
    );
}

#[test]
fn no_log_level_lets_the_drivers_log_or_hides_errors() {
    let filter = |level: &str| example_with("#level = \"info\"", &format!("level = '{level}'")).log_filter();
    assert!(filter("trace").would_enable("bridge::request", &Level::DEBUG));
    assert!(!filter("trace,tokio_postgres=debug").would_enable("tokio_postgres::query", &Level::ERROR));
    assert!(filter("off").would_enable("gongji_bridge", &Level::ERROR));
    let by_module = filter("warn,bridge::request=debug");
    assert!(by_module.would_enable("bridge::request", &Level::DEBUG));
    assert!(!by_module.would_enable("bridge::http::follow", &Level::INFO));
}

#[test]
fn the_help_of_every_command_is_in_chinese() {
    let program = Arguments::command();
    let mut pages = vec![vec!["--help"]];
    pages.extend(program.get_subcommands().map(|command| vec![command.get_name(), "--help"]));
    for arguments in pages {
        let help = finish(in_chinese(&arguments), b"").stdout;
        assert!(help.contains("用法：") && !help.lines().any(is_english), "{help}");
    }
}

#[test]
fn people_read_errors_in_their_language() {
    let port = TcpListener::bind("127.0.0.1:0").expect("a port");
    let file = settings_with_silent_servers(&port);
    let config = file.path().to_str().expect("UTF-8");

    let output = finish(in_chinese(&["check", "--config", config]), b"");
    assert_eq!((output.code, output.stdout.as_str()), (Some(10), "配置：省份 32\n"));
    assert!(
        output.stderr.starts_with("错误：无法连接 127.0.0.1:") && output.stderr.contains("秒内没有应答"),
        "{output:?}"
    );
    let output = finish(in_chinese(&["check", "--config", config, "--lang", "en"]), b"");
    assert!(output.stderr.starts_with("error: cannot connect to 127.0.0.1:"), "{output:?}");

    let output = finish(in_chinese(&["check", "--config", &format!("{config}.missing")]), b"");
    assert!(output.code == Some(2) && output.stderr.starts_with("错误：无法读取配置文件"), "{output:?}");
}

#[tokio::test]
async fn a_bridge_without_its_database_is_alive_and_not_ready_and_logs_in_english() {
    let port = TcpListener::bind("127.0.0.1:0").expect("a port");
    let file = settings_with_silent_servers(&port);
    let folder = tempfile::tempdir().expect("a folder");
    let command = in_chinese(&["run", "--config", file.path().to_str().expect("UTF-8")]);
    let bridge =
        Running::when_ready(Server::start(command, &folder.path().join("log"), None).expect("it is built"))
            .await;

    assert!(bridge.get("/livez").await.contains(" 200 "));
    let response = bridge.get("/healthz").await;
    assert!(response.contains(" 404 ") && response.contains("/readyz"), "{response}");
    let response = bridge.get("/readyz").await;
    assert!(response.contains(" 503 ") && response.contains("the database does not work"), "{response}");
    crate::until("a warning", async || bridge.server.stderr().contains("no answer within 1 s; trying again"))
        .await;
    assert!(bridge.server.stderr().is_ascii());
}
