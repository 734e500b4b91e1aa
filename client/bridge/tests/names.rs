//! The names that provinces rely on, for the lists of published names.

use crate::databases::Database;
use crate::run;
use bridge::arguments::Arguments;
use bridge::call::{self, Action};
use bridge::error::Exit;
use bridge::monitor::{BookKind, Monitor};
use bridge::procedures::account::{Coverage, IdState, Obstacle, Trouble};
use bridge::procedures::plan::{Phase, Stage};
use bridge::procedures::schema;
use bridge::settings::{Dialect, Settings};
use clap::{CommandFactory, ValueEnum};
use client::v1::DeclineReason;
use std::time::Duration;

#[test]
fn commands_and_exit_codes_are_published() {
    let mut names = published::command_line(Arguments::command());
    names.extend(Exit::value_variants().iter().map(|exit| format!("exit code {} {exit:?}", *exit as u8)));
    published::check("bridge-commands", names);
}

/// The words that may stand in the place of a wrong one in the settings. The error names them.
fn expected_words(settings: &str) -> Vec<String> {
    let error = toml::from_str::<Settings>(settings).expect_err("a word is wrong");
    let (_, words) = error.message().split_once(", expected").unwrap_or_else(|| panic!("{error}"));
    words.split('`').skip(1).step_by(2).map(str::to_owned).collect()
}

#[test]
fn settings_are_published() {
    let mut names = Vec::new();
    for table in ["", "ledger.", "book.", "database.", "monitor.", "log."] {
        let keys = expected_words(&format!("{table}no_such_key = 0"));
        names.extend(keys.iter().map(|key| format!("{table}{key}")));
    }
    for key in ["database.kind", "log.format"] {
        let values = expected_words(&format!("{key} = 'no such value'"));
        names.extend(values.iter().map(|value| format!("{key} {value}")));
    }
    published::check("bridge-settings", names);
}

#[tokio::test]
async fn metrics_are_published() {
    let client = client::Client::connect_lazy(["http://127.0.0.1:1"]).expect("an address");
    let metrics = Monitor::new("32", &client, BookKind::Http, Duration::ZERO).metrics();
    let samples = metrics.lines().filter(|line| !line.starts_with('#'));
    let series = samples.filter_map(|sample| sample.split(' ').next());
    published::check("bridge-metrics", series.map(|name| name.replace(env!("CARGO_PKG_VERSION"), "VERSION")));
}

/// The columns of the bridge's tables and views, and the parameters of the procedures, with their types.
async fn schema(kind: Dialect) -> Vec<String> {
    let server = Database::start(kind).await;
    let mut database = server.connect().await;
    schema::create(&mut database, "32", true).await.expect("the tables");
    let columns = "SELECT CONCAT(table_name, '.', column_name, ' ', data_type) FROM information_schema.columns \
         WHERE table_name LIKE 'gongji%'";
    let parameters = "SELECT CONCAT(r.routine_name, ' ', p.ordinal_position, ' ', p.parameter_mode, ' ', p.data_type) \
         FROM information_schema.routines r JOIN information_schema.parameters p ON p.specific_name = r.specific_name \
         WHERE r.routine_name LIKE 'gongji%'";
    let mut names = Vec::new();
    for sql in [columns, parameters] {
        let rows = database.query(sql, &[]).await.expect(sql);
        names.extend(rows.iter().map(|row| format!("{kind:?} {}", row.text(0))));
    }
    names
}

#[test]
#[ignore = "needs database servers"]
fn tables_and_procedures_are_published() {
    run(async |_| {
        let (mut names, of_mysql) = tokio::join!(schema(Dialect::Postgresql), schema(Dialect::Mysql));
        names.extend(of_mysql);
        names.extend(Phase::ALL.iter().map(|phase| format!("value gongji_cursor.state {}", phase.word())));
        names.extend(
            Coverage::ALL.iter().map(|state| format!("value gongji_accounts.coverage {}", state.word())),
        );
        names.extend(
            Trouble::ALL.iter().map(|trouble| format!("value gongji_waiting.answer {}", trouble.word())),
        );
        names.extend(
            Stage::ALL.iter().map(|stage| format!("value gongji_applications.state {}", stage.word())),
        );
        names.extend(
            Action::ALL.iter().map(|action| format!("value gongji_waiting.action {}", action.word())),
        );
        names.extend(
            IdState::ALL.iter().map(|state| format!("value gongji_accounts.id_state {}", state.word())),
        );
        names.push(format!("value gongji_waiting.answer {}", Obstacle::FreedId.word()));
        let reasons = (1..100).filter_map(|number| DeclineReason::try_from(number).ok());
        names.extend(reasons.map(|reason| format!("answer {}", call::reason_name(Some(reason)))));
        names.push(format!("reference {}", call::funding_reference("APPLICATION")));
        published::check("bridge-database", names);
    });
}
