//! Runs the commands of the page "Go live" word for word. The Chinese page has the same ones.

use crate::databases::{self, Database, PASSWORD};
use crate::province::gongji_bridge;
use bridge::settings::Dialect;
use std::net::TcpListener;
use std::os::unix::fs::symlink;
use std::path::Path;
use testbed::server;
use tests::program::{self, page_commands};

/// Stops the nodes and the programs in the background at the end, even if a command fails.
const BEFORE: &str = r#"trap "set +e; kill \${BRIDGE:-} \${BOOK:-} \${DESK:-}; $PWD/scripts/cluster.sh clean" EXIT; trap 'exit 1' TERM
"#;

/// The daily exports have had their effect, and the ledger is sound.
const AFTER: &str = r#"
gongji query person "$DAUGHTER" --certs jiangsu -o json | grep '"area":"320100"'
gongji query person "$FATHER" --certs nation -o json | grep INSURANCE_STATUS_STOPPED
gongji audit
"#;

#[test]
#[ignore = "needs PostgreSQL, curl and Java"]
fn the_page_can_be_followed() {
    crate::run(async |seed| {
        let page = page_commands("province/go-live");
        assert_eq!(page, page_commands("zh/province/go-live"));
        let database = Database::start(Dialect::Postgresql).await;
        let folder = tempfile::tempdir().expect("a folder");
        let settings = &database.settings;
        let programs = folder.path().join("bin");
        std::fs::create_dir(&programs).expect("a folder");
        symlink(gongji_bridge(), programs.join("gongji-bridge")).expect("a link");
        symlink(databases::program("psql").expect("it comes with the server"), programs.join("psql"))
            .expect("a link");
        // The nodes take 24 ports, and desk, bridge and book one each, below the kernel's own range.
        let is_free = |port: u16| TcpListener::bind(("127.0.0.1", port)).is_ok();
        let mut first = (0..300).map(|step| 10_000 + 32 * ((seed % 300) as u16 + step));
        let port = first.find(|first| (0..32).all(|next| is_free(first + next))).expect("free ports");

        let mut command = server::command("timeout");
        command.args(["300", "sh", "-eux", "-c", &[BEFORE, &page, AFTER].concat()]);
        command.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")).env("TMPDIR", folder.path());
        command.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH").unwrap_or_default()));
        command.env("GONGJI", program::gongji()).env("DIR", folder.path().join("cluster"));
        command.env("PORT", port.to_string()).env("MONITOR", format!("127.0.0.1:{}", port + 30));
        command.env("PGHOST", &settings.host).env("PGPORT", settings.port().to_string());
        command.env("PGDATABASE", &settings.name).env("PGUSER", &settings.user).env("PGPASSWORD", PASSWORD);
        command.env("BOOK_PORT", (port + 31).to_string());
        command.env("DESK_ADDR", format!("127.0.0.1:{}", port + 29));
        let output =
            tokio::task::spawn_blocking(move || command.output()).await.expect("it ran").expect("sh runs");
        let stdout = String::from_utf8_lossy(&output.stdout);
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{stdout}\n{stderr}");
        let facts = [
            "own payment of 1000.00: REFUSED",
            "own payment of 600.00: OK",
            "unused quota: 100.00",
            "the books agree",
            r#""login":"zhang.wei""#,
            "NOT PASSED: 1 of",
            "balance 10000, frozen 0",
        ];
        for fact in facts {
            assert!(stdout.contains(fact), "{fact} is not in {stdout}");
        }
    });
}
