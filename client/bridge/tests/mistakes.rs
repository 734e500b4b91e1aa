//! Wrong settings, certificates and procedures are named.

use crate::databases::{PASSWORD, certificates};
use crate::nation::Nation;
use crate::province::{Province, gongji_bridge};
use bridge::error::{BridgeError, Exit};
use bridge::settings::{Dialect, Settings};
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use tests::program;
use tokio::net::{TcpListener, TcpStream};

pub const EXAMPLE: &str = include_str!("../sql/bridge.example.toml");

/// Shows that `check` fails for each mistake, and passes without them. It shares the databases of another
/// test.
pub async fn are_found_by_the_check(nation: &Nation, province: &Province) {
    let with = async |old: &str, new: &str, code: i32, words: &str| {
        province.set(old, new);
        let message = province.fails("check", code, words).await;
        assert!(!message.contains(PASSWORD), "{message}");
        province.set(new, old);
    };
    let settings = &province.database.settings;
    let file = province.config.with_extension("other");
    let [password, authority] = [&settings.password_file, &settings.ca_file]
        .map(|path| format!("{:?}", path.as_ref().expect("a file")));
    let other = format!("{file:?}");
    fs::write(&file, certificates("127.0.0.1").authority).expect("written");
    with(&authority, &other, 10, "not from a trusted authority").await;
    fs::write(&file, "wrong")
        .and_then(|()| fs::set_permissions(&file, Permissions::from_mode(0o644)))
        .expect("written");
    with(&authority, &other, 2, "has no certificate in PEM").await;
    with(&password, &other, 2, "everybody may read").await;
    fs::set_permissions(&file, Permissions::from_mode(0o600)).expect("changed");
    with(&password, &other, 10, "cannot connect").await;
    let neighbour = if province.code == "32" { "41" } else { "32" };
    let certs = [province.code, neighbour].map(|code| format!("{:?}", nation.bridge_certs(code)));
    with(&certs[0], &certs[1], 7, &format!("province/{}", province.code)).await;
    province.set(&certs[0], &certs[1]);
    with(
        &format!("province = {}", province.code),
        &format!("province = {neighbour}"),
        9,
        "belong to province",
    )
    .await;
    province.set(&certs[1], &certs[0]);

    // The same server, under an address that its certificate does not have.
    let relay = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let server = format!("{}:{}", settings.host, settings.port());
    let place = |host: &str, port: u16| format!("host = {host:?}\nport = {port}");
    let direct = place(&settings.host, settings.port());
    let relayed = place("127.0.0.1", relay.local_addr().expect("an address").port());
    tokio::spawn(async move {
        let (mut near, _) = relay.accept().await?;
        let mut far = TcpStream::connect(server).await?;
        tokio::io::copy_bidirectional(&mut near, &mut far).await
    });
    with(&direct, &relayed, 10, "not for 127.0.0.1").await;

    let mut database = province.database.connect().await;
    let mut replace = async |postgresql: &str, mysql: &str| {
        let sql = match database.dialect() {
            Dialect::Postgresql => format!(
                "CREATE OR REPLACE FUNCTION gongji_spend(who text, fen bigint, why text) RETURNS text LANGUAGE plpgsql \
                 AS $$ BEGIN {postgresql}; END $$"
            ),
            Dialect::Mysql => format!(
                "CREATE OR REPLACE PROCEDURE gongji_spend(who TEXT, fen BIGINT, why TEXT, OUT answer TEXT) BEGIN {mysql}; END"
            ),
        };
        database.script(&sql).await.expect("a procedure");
    };
    replace("RETURN 'OK'", "SET answer = 'OK'").await;
    province.fails("check", 2, "gongji_spend answers OK").await;
    province.fails("init --example-book", 9, "procedures of its own").await;
    replace("RETURN NULL", "SET answer = NULL").await;
    province.fails("check", 10, "neither OK nor a known reason").await;
    replace(
        "RAISE 'Li Na has no account'",
        "SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'Li Na has no account'",
    )
    .await;
    assert!(!province.fails("check", 10, "gongji_spend has failed for gongji:check").await.contains("Li Na"));
    if settings.kind == Dialect::Mysql {
        replace("", "COMMIT; SET answer = 'OTHER'").await;
        province.fails("check", 2, "ended the transaction").await;
    }
    let kind = if settings.kind == Dialect::Mysql { "PROCEDURE" } else { "FUNCTION" };
    database.script(&format!("DROP {kind} gongji_spend")).await.expect("dropped");
    province.fails("check", 10, "gongji_spend").await;
    let outdated = match settings.kind {
        Dialect::Postgresql => {
            "CREATE OR REPLACE FUNCTION gongji_call(calls jsonb) RETURNS text LANGUAGE sql AS $$ SELECT '' $$"
        }
        Dialect::Mysql => "CREATE OR REPLACE PROCEDURE gongji_call(calls MEDIUMTEXT) SELECT NULL",
    };
    database.script(outdated).await.expect("a routine");
    province.fails("check", 9, "gongji_call is outdated").await;
    province.succeeds("init --example-book").await;

    let (unsafe_kind, cure) = match settings.kind {
        Dialect::Postgresql => ("SET UNLOGGED", "ALTER TABLE book_entries SET LOGGED"),
        Dialect::Mysql => ("ENGINE = MyISAM", "ALTER TABLE book_entries ENGINE = InnoDB"),
    };
    database.script(&format!("ALTER TABLE book_entries {unsafe_kind}")).await.expect("changed");
    province.fails("check", 8, cure).await;
    database.script(cure).await.expect("changed");

    assert!(province.check_setup().await.contains("with TLS"));
    let secured = format!("ca_file = {authority}");
    province.set(&secured, "plain = true");
    assert!(province.check_setup().await.contains("WITHOUT TLS"));
    province.set("plain = true", &secured);
}

#[test]
fn wrong_settings_are_named() {
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("bridge.toml");
    let cases = [
        ("province = 32", "provinze = 32", "provinze: no such key\n  did you mean province?"),
        ("province = 32", "province = 3", "two digits"),
        ("[database]", "[database]\npassword = 'made-up-password'", "password: no such key"),
        ("kind = \"postgresql\"", "kind = \"oracle\"", "must be one of postgresql"),
        ("\nca_file", "\n#ca_file", "unless database.plain is true"),
        ("#plain = false", "plain = true", "exclude each other"),
        ("\ncerts", "\n#certs", "ledger.certs"),
        ("#timeout = \"10s\"", "timeout = '0s'", "from 1 to 3600"),
        ("#timeout = \"10s\"", "timeout = '2h'", "from 1 to 3600"),
        ("#timeout = \"10s\"", "timeout = 10", "write a duration"),
        ("#max_lag = \"30s\"", "max_lag = '1s'", "from 10 to 86400"),
        ("#level = \"info\"", "level = \"inof\"", "log.level"),
    ];
    for (old, new, words) in cases {
        assert!(EXAMPLE.contains(old), "{old}");
        fs::write(&file, EXAMPLE.replacen(old, new, 1)).expect("written");
        let mut command = testbed::server::command(gongji_bridge());
        command.arg("check").env("GONGJI_BRIDGE_CONFIG", &file);
        let output = program::finish(command, b"");
        assert!(output.code == Some(2) && output.stderr.contains(words), "{new}: {output:?}");
        assert!(output.stderr.contains("bridge.toml") && !output.stderr.contains(PASSWORD), "{output:?}");
    }
}

#[test]
fn the_example_and_the_page_have_every_setting() {
    let example = tempfile::NamedTempFile::new().expect("a file");
    fs::write(&example, EXAMPLE).expect("written");
    let settings = format!("{:#?}", Settings::read(example.path()).expect("the example is right"));
    let pages = [
        include_str!("../../../docs/province/bridge.md"),
        include_str!("../../../docs/alternatives/bridge-procedures.md"),
    ]
    .concat();
    for (name, _) in settings.lines().filter_map(|line| line.trim().split_once(": ")) {
        // The example for a book by HTTP has the table `book`.
        let is_section = name == "book" || EXAMPLE.contains(&format!("[{name}]"));
        let is_older_spelling = name.ends_with("_seconds");
        assert!(
            is_section || is_older_spelling || EXAMPLE.contains(&format!("{name} = ")),
            "the example lacks {name}"
        );
        assert!(is_section || pages.contains(&format!("{name}`")), "the page lacks {name}");
    }
}

#[test]
fn errors_name_no_person() {
    let message = |text: &str| BridgeError::new(Exit::InputOutput, text).for_log().what;
    assert_eq!(message("entry '6f9619ff-8b86-4011-b42d-00c04fc964ff' for 12-0"), "entry '***' for 12-0");
    assert_eq!(message("号码 320500199001011234。"), "号码 ***。");
}
