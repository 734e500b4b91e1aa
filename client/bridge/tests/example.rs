//! Runs the example book in Java, of `client/bridge/example/`, on a database.

use crate::WAIT_TIMEOUT;
use crate::databases::Database;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use testbed::server::Server;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout};

/// The libraries, where Debian installs them.
const JARS: [&str; 3] =
    ["/usr/share/java/gson.jar", "/usr/share/java/postgresql.jar", "/usr/share/java/mariadb-java-client.jar"];
/// These let Java start quickly.
const JAVA_FLAGS: [&str; 2] = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];

/// Compiles the example as Java 8 into a folder. Returns the class path.
pub async fn compile(folder: &Path) -> String {
    let class_path = format!("{}:{}", folder.display(), JARS.join(":"));
    let files = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("example")).expect("the example");
    let paths = files.map(|file| file.expect("a file").path());
    let mut javac = tokio::process::Command::new("javac");
    javac.args(JAVA_FLAGS.map(|flag| format!("-J{flag}")));
    javac
        .args(["--release", "8", "-Xlint:all,-options,-path", "-Werror", "-cp", &class_path, "-d"])
        .arg(folder);
    javac.args(paths.filter(|path| path.extension().is_some_and(|extension| extension == "java")));
    let output = javac.output().await.expect("javac runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    class_path
}

/// Writes a certificate that signs itself, and its key.
fn write_certificate(folder: &Path, name: &str, host: &str) {
    let made = rcgen::generate_simple_self_signed([host.to_owned()]).expect("a certificate");
    fs::write(folder.join(format!("{name}.crt")), made.cert.pem()).expect("written");
    let key =
        File::options().create_new(true).write(true).mode(0o600).open(folder.join(format!("{name}.key")));
    key.and_then(|mut file| file.write_all(made.signing_key.serialize_pem().as_bytes())).expect("written");
}

/// The example's server with its database. It listens at the database's loopback address, and keeps its port.
pub struct ExampleBook {
    pub database: Database,
    /// It has the settings, the log, and the certificates `book.crt` and `bridge.crt` with their keys.
    pub folder: PathBuf,
    class_path: String,
    port: u16,
    server: Option<Server>,
}

impl ExampleBook {
    /// Creates the tables, and starts the server.
    pub async fn start(database: Database, folder: PathBuf, class_path: &str) -> ExampleBook {
        fs::create_dir(&folder).expect("a folder");
        write_certificate(&folder, "book", &database.settings.host);
        write_certificate(&folder, "bridge", "bridge");
        database.restore(&Path::new(env!("CARGO_MANIFEST_DIR")).join("example/schema.sql"));
        let mut book = ExampleBook { database, folder, class_path: class_path.into(), port: 0, server: None };
        book.restart().await;
        book
    }

    fn java(&self, class: &str) -> Command {
        let mut java = Command::new("java");
        java.args(JAVA_FLAGS).args(["-cp", &self.class_path, class, "book.properties"]);
        java.current_dir(&self.folder);
        java
    }

    pub async fn restart(&mut self) {
        let settings = format!(
            "url = {}\nhost = {}\nport = {}\ncert_file = book.crt\nkey_file = book.key\nclient_ca_file = bridge.crt\n",
            self.database.jdbc_url(),
            self.database.settings.host,
            self.port
        );
        fs::write(self.folder.join("book.properties"), settings).expect("written");
        let mut server =
            Server::start(self.java("Server"), &self.folder.join("book.log"), None).expect("java runs");
        let line =
            server.ready(WAIT_TIMEOUT).await.unwrap_or_else(|exit| panic!("the book has ended: {exit}"));
        self.port = line.trim_start_matches("ready port=").parse().expect("a port");
        self.server = Some(server);
    }

    /// Kills the server (SIGKILL).
    pub fn kill(&mut self) {
        self.server = None;
    }

    /// The log of all starts of the server.
    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.join("book.log")).expect("a log")
    }

    pub fn url(&self) -> String {
        format!("https://{}:{}/gongji", self.database.settings.host, self.port)
    }

    /// The TLS of a client that shows one of the folder's certificates, or none.
    pub fn client_tls(&self, certificate: Option<&str>) -> ClientConfig {
        let read = |name: &str| {
            CertificateDer::from_pem_file(self.folder.join(format!("{name}.crt"))).expect("a certificate")
        };
        let mut roots = RootCertStore::empty();
        roots.add(read("book")).expect("a certificate");
        let builder = ClientConfig::builder_with_provider(program::tls::provider())
            .with_safe_default_protocol_versions();
        let builder = builder.expect("versions of TLS").with_root_certificates(roots);
        let Some(name) = certificate else { return builder.with_no_client_auth() };
        let key = PrivateKeyDer::from_pem_file(self.folder.join(format!("{name}.key"))).expect("a key");
        builder.with_client_auth_cert(vec![read(name)], key).expect("the key fits")
    }

    /// Starts the province's own program.
    pub fn counter(&self) -> Counter {
        let log = File::options().create(true).append(true).open(self.folder.join("counter.log"));
        let mut java = tokio::process::Command::from(self.java("Counter"));
        java.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log.expect("a log")).kill_on_drop(true);
        let mut process = java.spawn().expect("java runs");
        let orders = process.stdin.take().expect("it is piped");
        let answers = BufReader::new(process.stdout.take().expect("it is piped")).lines();
        Counter { _process: process, orders, answers }
    }
}

/// The province's own program, which works directly on the database. Dropping it kills it.
pub struct Counter {
    _process: Child,
    orders: ChildStdin,
    answers: Lines<BufReader<ChildStdout>>,
}

impl Counter {
    /// Gives the order `pay` or `credit`. Returns true if it is known to be done.
    pub async fn order(&mut self, order: &str, person: &str, fen: u64) -> bool {
        let line = format!("{order} {person} {}\n", workload::yuan(fen));
        self.orders.write_all(line.as_bytes()).await.expect("the counter runs");
        self.answers.next_line().await.expect("a line").expect("the counter answers") == "OK"
    }
}
