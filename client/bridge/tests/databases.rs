//! Starts PostgreSQL, MariaDB and MySQL 8 in temporary folders, with TLS. Each has a loopback address of its
//! own, so nobody takes its port while it is down. Started by root, the first two run as `nobody`.

use crate::WAIT_TIMEOUT;
use bridge::procedures::database::Connection;
use bridge::settings::{DatabaseSettings, Dialect};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair};
use rustix::process::Signal;
use std::fs::{self, File, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU8, Ordering};
use std::time::{Duration, Instant};
use tempfile::TempDir;
use testbed::server::send_signal;

pub const PASSWORD: &str = "made-up-password";
/// The number of sessions that PgBouncer opens at most.
pub const POOL_SIZE: usize = 2;
const NOBODY: u32 = 65_534;
/// The flags of a small MySQL 8 that starts quickly. It stays root, because `nobody` may have no way to its
/// programs.
const MYSQL8_FLAGS: &str = "--no-defaults --user=root --datadir=HERE/data --character-set-server=utf8mb4 --skip-log-bin --performance-schema=OFF \
     --innodb-redo-log-capacity=32M --innodb-doublewrite=OFF --innodb-flush-method=nosync";

/// Finds a program where Debian installs it, or in the path.
pub fn program(name: &str) -> Option<PathBuf> {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let mut folders: Vec<PathBuf> = versions.map(|version| version.path().join("bin")).collect();
    folders.sort_by(|one, other| other.cmp(one));
    folders.extend(["/usr/sbin", "/usr/bin"].map(PathBuf::from));
    folders.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    folders.into_iter().map(|folder| folder.join(name)).find(|path| path.exists())
}

/// The folder with the programs of MySQL 8. Debian has none, so `.ci/run` installs them into `target/mysql`.
fn mysql8_folder() -> PathBuf {
    let installed = || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/mysql/bin");
    std::env::var_os("GONGJI_TEST_MYSQL").map_or_else(installed, PathBuf::from)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Product {
    Postgresql,
    Mariadb,
    Mysql8,
}

/// A new authority, and the certificate and key of a server that it has signed, as PEM.
pub struct Certificates {
    pub authority: String,
    certificate: String,
    key: String,
}

pub fn certificates(host: &str) -> Certificates {
    let mut authority = CertificateParams::default();
    let key = KeyPair::generate().expect("a key");
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    authority.distinguished_name.push(DnType::CommonName, format!("authority of {host}"));
    let own = authority.self_signed(&key).expect("a certificate").pem();
    let server = CertificateParams::new([host.to_owned()]);
    let server_key = KeyPair::generate().expect("a key");
    let signed = server.expect("a name").signed_by(&server_key, &Issuer::new(authority, key));
    Certificates {
        authority: own,
        certificate: signed.expect("a certificate").pem(),
        key: server_key.serialize_pem(),
    }
}

/// A database server. Dropping it ends the server and deletes its folder.
pub struct Database {
    /// The settings with which a client connects.
    pub settings: DatabaseSettings,
    /// More arguments for the next start of the server.
    pub flags: Vec<&'static str>,
    product: Product,
    server: Option<Child>,
    folder: TempDir,
}

/// PgBouncer in transaction mode. Dropping it ends it.
pub struct Pooler {
    /// The settings with which a client connects.
    pub settings: DatabaseSettings,
    process: Child,
    log: PathBuf,
}

impl Drop for Pooler {
    fn drop(&mut self) {
        if let Ok(Some(status)) = self.process.try_wait() {
            eprintln!(
                "{}PgBouncer has ended with {status}",
                fs::read_to_string(&self.log).unwrap_or_default()
            );
        }
        self.process.kill().and_then(|()| self.process.wait()).expect("it is a child");
    }
}

fn free_port(host: &str) -> u16 {
    TcpListener::bind((host, 0)).and_then(|free| free.local_addr()).expect("a port").port()
}

fn chown_to_nobody(path: &Path) {
    if rustix::process::geteuid().is_root() {
        chown(path, Some(NOBODY), Some(NOBODY)).expect("root may");
    }
}

impl Database {
    /// Creates an empty database in PostgreSQL or MariaDB, and waits until it answers.
    pub async fn start(kind: Dialect) -> Database {
        match kind {
            Dialect::Postgresql => Database::create(Product::Postgresql).await,
            Dialect::Mysql => Database::create(Product::Mariadb).await,
        }
    }

    /// The same in MySQL 8, with the certificates that it makes itself.
    pub async fn start_mysql8() -> Database {
        Database::create(Product::Mysql8).await
    }

    async fn create(product: Product) -> Database {
        let kind = if product == Product::Postgresql { Dialect::Postgresql } else { Dialect::Mysql };
        static STARTED: AtomicU8 = AtomicU8::new(1);
        let process = std::process::id().to_le_bytes();
        let host = format!(
            "127.{}.{}.{}",
            220 + process[1] % 30,
            process[0],
            STARTED.fetch_add(1, Ordering::Relaxed)
        );
        let port = free_port(&host);
        let folder =
            tempfile::Builder::new().prefix("gongji-database-").tempdir().expect("a temporary folder");
        chown_to_nobody(folder.path());
        let Certificates { authority, certificate, key } = certificates(&host);
        let grants = format!(
            "CREATE DATABASE IF NOT EXISTS book;\nCREATE USER IF NOT EXISTS bridge IDENTIFIED BY '{PASSWORD}';\n\
             GRANT ALL ON book.* TO bridge;\n"
        );
        let files = [
            ("ca.crt", &*authority),
            ("server.crt", &certificate),
            ("server.key", &key),
            ("password", PASSWORD),
            ("grants.sql", &grants),
        ];
        for (name, text) in files {
            let path = folder.path().join(name);
            fs::write(&path, text)
                .and_then(|()| fs::set_permissions(&path, Permissions::from_mode(0o600)))
                .expect("written");
            chown_to_nobody(&path);
        }
        let settings = DatabaseSettings {
            kind,
            host,
            port: Some(port),
            name: if kind == Dialect::Postgresql { "postgres" } else { "book" }.into(),
            user: "bridge".into(),
            password_file: Some(folder.path().join("password")),
            ca_file: Some(folder.path().join(if product == Product::Mysql8 {
                "data/ca.pem"
            } else {
                "ca.crt"
            })),
            plain: false,
            timeout: Some(Duration::from_secs(60)),
        };
        let mut database = Database { settings, flags: Vec::new(), product, server: None, folder };
        let mut install = match product {
            Product::Postgresql => {
                database.command("initdb", "-D data -U bridge --pwfile password -A scram-sha-256 -E UTF8 --no-locale --no-sync")
            }
            Product::Mysql8 => database.command("mysqld", &format!("{MYSQL8_FLAGS} --initialize-insecure")),
            Product::Mariadb => database.command(
                "mariadb-install-db",
                "--no-defaults --datadir=HERE/data --skip-test-db --skip-name-resolve --innodb-log-file-size=32M \
                 --innodb-flush-log-at-trx-commit=0",
            ),
        };
        let installed = tokio::task::spawn_blocking(move || install.status()).await.expect("no panic");
        assert!(installed.expect("it is installed").success(), "{}", database.log());
        database.restart().await;
        database
    }

    /// A program that works in the folder. `HERE` in its arguments stands for the folder.
    fn command(&self, name: &str, arguments: &str) -> Command {
        let mut command = Command::new(match self.product {
            Product::Mysql8 => mysql8_folder().join(name),
            Product::Postgresql | Product::Mariadb => program(name).unwrap_or_else(|| panic!("needs {name}")),
        });
        let folder = self.folder.path();
        command
            .args(arguments.split(' ').map(|argument| argument.replace("HERE", &folder.to_string_lossy())));
        let log = || File::options().create(true).append(true).open(folder.join("log")).expect("a log");
        command
            .current_dir(folder)
            .env_clear()
            .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
            .env("TMPDIR", folder);
        command.stdin(Stdio::null()).stdout(log()).stderr(log());
        if rustix::process::geteuid().is_root() && self.product != Product::Mysql8 {
            command.uid(NOBODY).gid(NOBODY);
        }
        command
    }

    fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }

    /// Starts the server, and waits until it answers.
    pub async fn restart(&mut self) {
        let host = self.settings.host.clone();
        let port = self.settings.port();
        let started = Instant::now();
        let (name, arguments) = match self.product {
            Product::Postgresql => (
                "postgres",
                format!(
                    "-D data -h {host} -p {port} -k HERE --ssl=on --ssl_cert_file=HERE/server.crt \
                     --ssl_key_file=HERE/server.key --dynamic_shared_memory_type=mmap"
                ),
            ),
            Product::Mysql8 => (
                "mysqld",
                format!(
                    "{MYSQL8_FLAGS} --socket=HERE/socket --bind-address={host} --port={port} --mysqlx=OFF \
                     --skip-name-resolve --init-file=HERE/grants.sql"
                ),
            ),
            Product::Mariadb => (
                "mariadbd",
                format!(
                    "--no-defaults --datadir=HERE/data --socket=HERE/socket --bind-address={host} --port={port} \
                     --skip-name-resolve --init-file=HERE/grants.sql --ssl-cert=HERE/server.crt --ssl-key=HERE/server.key \
                     --innodb-log-file-size=32M --character-set-server=utf8mb4"
                ),
            ),
        };
        loop {
            // PostgreSQL ends at once while processes of a killed server are still there.
            if self.server.as_mut().is_none_or(|server| server.try_wait().is_ok_and(|exit| exit.is_some())) {
                self.server =
                    Some(self.command(name, &arguments).args(&self.flags).spawn().expect("it is installed"));
            }
            match Connection::open(&self.settings).await {
                Ok(_) => return,
                Err(error) => assert!(started.elapsed() < WAIT_TIMEOUT, "{error}\n{}", self.log()),
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Adds users to MariaDB or MySQL, each with these rights on the whole database. The server restarts for
    /// it.
    pub async fn add_users(&mut self, users: &[(&str, String)]) {
        let file = self.folder.path().join("grants.sql");
        let mut grants = fs::read_to_string(&file).expect("the grants");
        for (user, rights) in users {
            grants += &format!("CREATE USER IF NOT EXISTS {user} IDENTIFIED BY '{PASSWORD}';\n");
            grants += &format!("GRANT {rights} ON book.* TO {user};\n");
        }
        fs::write(file, grants).expect("written");
        self.kill();
        self.restart().await;
    }

    /// Starts PgBouncer in front of PostgreSQL, with the same certificate, and waits until it answers.
    pub async fn start_pgbouncer(&self) -> Pooler {
        let host = &self.settings.host;
        let port = free_port(host);
        let config = format!(
            "[databases]\npostgres = host={host} port={}\n[pgbouncer]\nlisten_addr = {host}\nlisten_port = {port}\n\
             unix_socket_dir =\npool_mode = transaction\ndefault_pool_size = {POOL_SIZE}\n\
             auth_type = scram-sha-256\nauth_file = users\nclient_tls_sslmode = allow\n\
             client_tls_cert_file = server.crt\nclient_tls_key_file = server.key\n",
            self.settings.port()
        );
        for (name, text) in [("pgbouncer.ini", config), ("users", format!("\"bridge\" \"{PASSWORD}\"\n"))] {
            let path = self.folder.path().join(name);
            fs::write(&path, text).expect("written");
            chown_to_nobody(&path);
        }
        let process = self.command("pgbouncer", "pgbouncer.ini").spawn().expect("it is installed");
        let pooler = Pooler {
            settings: DatabaseSettings { port: Some(port), ..self.settings.clone() },
            process,
            log: self.folder.path().join("log"),
        };
        let started = Instant::now();
        while let Err(error) = Connection::open(&pooler.settings).await {
            assert!(started.elapsed() < WAIT_TIMEOUT, "{error}\n{}", self.log());
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        pooler
    }

    pub async fn connect(&self) -> Connection {
        Connection::open(&self.settings).await.unwrap_or_else(|error| panic!("{error}\n{}", self.log()))
    }

    /// The address for Debian's JDBC drivers, with user and password, without TLS. MariaDB's driver serves
    /// MySQL 8, too.
    pub fn jdbc_url(&self) -> String {
        let DatabaseSettings { host, name, user, .. } = &self.settings;
        let address = format!("//{host}:{}/{name}?user={user}&password={PASSWORD}", self.settings.port());
        match self.product {
            Product::Postgresql => format!("jdbc:postgresql:{address}&sslmode=disable"),
            Product::Mariadb => format!("jdbc:mariadb:{address}"),
            Product::Mysql8 => format!("jdbc:mariadb:{address}&allowPublicKeyRetrieval=true"),
        }
    }

    /// One of the database's own client programs, with the arguments by which it connects.
    fn client(&self, name: &str) -> Command {
        let DatabaseSettings { host, name: database, .. } = &self.settings;
        let port = self.settings.port();
        let arguments = match self.settings.kind {
            Dialect::Postgresql => format!("-h {host} -p {port} -U bridge -d {database}"),
            Dialect::Mysql => format!("--no-defaults -h {host} -P {port} -u bridge -p{PASSWORD} {database}"),
        };
        let mut client = self.command(name, &arguments);
        client.env("PGPASSWORD", PASSWORD);
        client
    }

    /// Writes all tables, views and procedures into a file of SQL.
    pub fn dump(&self, file: &Path) {
        let (name, flags) = match self.product {
            Product::Postgresql => ("pg_dump", "--no-owner --no-privileges"),
            Product::Mariadb => ("mariadb-dump", "--routines --skip-comments"),
            Product::Mysql8 => {
                ("mysqldump", "--routines --skip-comments --no-tablespaces --set-gtid-purged=OFF")
            }
        };
        let dumped = self
            .client(name)
            .args(flags.split(' '))
            .stdout(Stdio::piped())
            .output()
            .expect("it is installed");
        assert!(dumped.status.success(), "{}", self.log());
        // Older clients do not know these commands, and stop at them.
        let newer_commands = ["\\restrict", "\\unrestrict", "/*M!999999"];
        let sql = String::from_utf8(dumped.stdout).expect("UTF-8");
        let lines = sql
            .split_inclusive('\n')
            .filter(|line| !newer_commands.iter().any(|command| line.starts_with(command)));
        fs::write(file, lines.collect::<String>()).expect("written");
    }

    /// Runs a file that [`Database::dump`] has written.
    pub fn restore(&self, file: &Path) {
        let (name, flag) = match self.product {
            Product::Postgresql => ("psql", "--set=ON_ERROR_STOP=1"),
            Product::Mariadb => ("mariadb", "--batch"),
            Product::Mysql8 => ("mysql", "--batch"),
        };
        let restored = self.client(name).arg(flag).stdin(File::open(file).expect("a dump")).status();
        assert!(restored.expect("it is installed").success(), "{}", self.log());
    }

    /// Sends a signal to the server and its children. It is stopped first, so that it starts no further ones.
    pub fn signal(&self, signal: Signal) {
        let Some(id) = self.server.as_ref().map(Child::id) else { return };
        send_signal(id, Signal::STOP);
        let children = fs::read_to_string(format!("/proc/{id}/task/{id}/children")).unwrap_or_default();
        children
            .split_whitespace()
            .flat_map(str::parse)
            .chain([id])
            .for_each(|process| send_signal(process, signal));
    }

    /// Kills the server (SIGKILL).
    pub fn kill(&mut self) {
        self.signal(Signal::KILL);
        _ = self.server.take().map(|mut server| server.wait());
    }
}

impl Drop for Database {
    fn drop(&mut self) {
        // PostgreSQL frees its shared memory after SIGQUIT, and writes nothing more.
        if let (Dialect::Postgresql, Some(id)) = (self.settings.kind, self.server.as_ref().map(Child::id)) {
            self.signal(Signal::CONT);
            send_signal(id, Signal::QUIT);
            _ = self.server.take().map(|mut server| server.wait());
        }
        self.kill();
    }
}
