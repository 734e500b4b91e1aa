//! The port for browsers and monitoring.

use crate::family::{FATHER, HOSPITAL, bind, month, populate, yuan};
use crate::nation::{Nation, connect};
use crate::single_node::settings;
use crate::support::{TIMEOUT, single_node, wait_for};
use client::{Caller, Outcome};
use node::console::ConsoleSettings;
use node::{Node, Settings};
use proto::v1::cluster_client::ClusterClient;
use proto::v1::{ConfirmBackupRequest, OpenConsoleRequest};
use rustls::version::TLS13;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

/// The response to an HTTP request.
pub struct HttpResponse {
    pub code: u16,
    head: String,
    pub body: String,
}

impl HttpResponse {
    fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {}", self.body))
    }
}

/// Sends a request with these headers.
pub async fn send(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    path: &str,
    headers: &str,
) -> HttpResponse {
    let host = if headers.starts_with("host:") { "" } else { "host: localhost:7703\r\n" };
    let request = format!("GET {path} HTTP/1.1\r\nconnection: close\r\n{host}{headers}\r\n");
    let exchanged = async {
        stream.write_all(request.as_bytes()).await?;
        let mut bytes = Vec::new();
        // Some ends of TLS connections are not announced.
        stream.read_to_end(&mut bytes).await.ok();
        Ok::<_, std::io::Error>(String::from_utf8(bytes).expect("UTF-8"))
    };
    let text = tokio::time::timeout(TIMEOUT, exchanged).await.expect("in time").expect("it is sent");
    let (head, body) = text.split_once("\r\n\r\n").unwrap_or_else(|| panic!("not HTTP: {text}"));
    let code = head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
    HttpResponse { code, head: head.to_lowercase(), body: body.to_owned() }
}

/// Asks a node that wants no certificates.
pub async fn get(node: &Node, path: &str) -> HttpResponse {
    send(TcpStream::connect(node.console_address()).await.expect("it listens"), path, "").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_ledger_can_be_read_as_json() {
    let (_dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    bind(&cluster, yuan("200.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    // The refusal comes first, so its second is complete when that of the payment is.
    assert!(matches!(cluster.send(hospital.refund("1-0")).await, Outcome::Refused(_)));
    let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("98.60")).reference("a/b:c")).await;
    let payment = &paid.settled().expect("a settlement").payment;

    let found = get(&cluster.node, &format!("/v1/payments/{payment}")).await.json();
    assert_eq!(found["payment"]["legs"][0]["amount"], "98.60");
    let found = get(&cluster.node, &format!("/v1/institutions/{HOSPITAL}/payments/a%2Fb%3Ac")).await.json();
    assert_eq!(found["payments"][0]["payment"], *payment);
    let found =
        get(&cluster.node, &format!("/v1/persons/{FATHER}/relations?side=SIDE_BENEFICIARY")).await.json();
    assert_eq!(found["relations"][0]["used"], "98.60");
    let found = get(&cluster.node, &format!("/v1/months/{}/provinces", month(&cluster))).await.json();
    let line = json!({
        "payer": "32", "payee": "41", "amount": "98.60", "paid": "0.00", "outstanding": "98.60", "lines": 1,
        "payer_confirmed": 0, "payee_confirmed": 0, "disputed": 0,
    });
    assert_eq!(found["lines"], json!([line]));

    // The payment is shown once its second is complete.
    let shown = async || {
        let found = get(&cluster.node, "/v1/activity").await.json();
        Some(found).filter(|found| found["flows"] != json!([]))
    };
    let found = wait_for("it is shown", shown).await;
    let sum =
        |name: &str| found[name].as_array().expect("a list").iter().filter_map(Value::as_u64).sum::<u64>();
    assert_eq!((sum("payments"), sum("refusals")), (1, 1));
    assert_eq!(found["payments_today"], "1");
    assert_eq!(found["provinces"], json!([{"province": "41", "payments": 1}]));
    assert_eq!(found["flows"], json!([{"payer": "32", "payee": "41", "amount": "98.60", "payments": 1}]));
    assert_eq!(found["latest"], json!([]), "payments are only listed on demand");
    let found = get(&cluster.node, "/v1/activity?latest=9").await.json();
    assert_eq!(found["latest"][0]["legs"][0]["amount"], "98.60");
    assert!(found["commit_ms"].as_f64().is_some_and(|ms| ms > 0.0));

    let wrong = get(&cluster.node, "/v1/persons/x").await;
    let error = &wrong.json()["error"];
    assert!(wrong.code == 400 && error["code"] == 400 && error["status"] == "INVALID_ARGUMENT", "{error}");
    assert_eq!(error["message"], "person: is not a UUID of 36 characters");
    assert_eq!(error["details"][0]["reason"], "REASON_INVALID_ARGUMENT");
    assert_eq!(get(&cluster.node, "/v1/payments/1-0").await.json()["error"]["code"], 404);
    assert_eq!(get(&cluster.node, "/v1/payment/1-0").await.json()["error"]["code"], 404);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_come_from_the_program_or_from_a_folder() {
    let dir = tempfile::tempdir().expect("a folder");
    let page = dir.path().join("page");
    fs::create_dir_all(&page).expect("a folder");
    fs::write(page.join("index.html"), "new").expect("written");
    fs::write(dir.path().join("secret"), "secret").expect("written");
    let listen = "127.0.0.1:0".to_owned();
    for (node, files) in [(32_000_001, None), (41_000_001, Some(page))] {
        let from_folder = files.is_some();
        let console = ConsoleSettings { listen: listen.clone(), files, drill: None };
        let settings = Settings { console, ..settings(node, &dir.path().join(node.to_string())) };
        let node = Node::start(settings).await.expect("it starts");
        let found = get(&node, "/").await;
        assert_eq!((found.code, found.body == "new"), (200, from_folder));
        for header in ["content-type: text/html", "content-security-policy: default-src 'self'", "nosniff"] {
            assert!(found.head.contains(header), "{header}: {}", found.head);
        }
        let tag = found.head.lines().find_map(|line| line.strip_prefix("etag: ")).expect("a tag");
        let stream = TcpStream::connect(node.console_address()).await.expect("it listens");
        assert_eq!(send(stream, "/", &format!("if-none-match: {tag}\r\n")).await.code, 304);
        let stream = TcpStream::connect(node.console_address()).await.expect("it listens");
        assert_eq!(send(stream, "/", "host: page.example\r\n").await.code, 403, "DNS rebinding");
        for path in ["/../secret", "/%2e%2e/secret", "//etc/passwd", "/none.js"] {
            assert_eq!(get(&node, path).await.code, 404, "{path}");
        }
        // It lives, but no cluster was formed.
        assert_eq!((get(&node, "/livez").await.code, get(&node, "/readyz").await.code), (200, 503));
        node.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_are_published_and_those_in_alerts_and_dashboard_exist() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let hospital = nation.client(&node, &[&format!("institution/{HOSPITAL}")]);
    let refund = hospital.acting_as(Caller::institution(HOSPITAL)).refund("1-0");
    assert!(matches!(refund.send().await, Ok(Outcome::Refused(_))));
    let mut operator = ClusterClient::new(nation.client(&node, &["operator"]).channel());
    let cluster = operator
        .server_info(proto::v1::ServerInfoRequest::default())
        .await
        .expect("served")
        .into_inner()
        .cluster;
    operator
        .confirm_archive(proto::v1::ConfirmArchiveRequest {
            cluster: cluster.clone(),
            is_test_overdue: false,
        })
        .await
        .expect("counted");
    operator.confirm_backup(ConfirmBackupRequest { cluster }).await.expect("counted");
    let jiangsu = nation.client(&node, &["province/32"]).acting_as(Caller::province("32"));
    let written_at = Some(std::time::UNIX_EPOCH.into());
    jiangsu
        .call(proto::v1::ReportExport { written_at, ..Default::default() })
        .send()
        .await
        .expect("answered")
        .done()
        .expect("noted");
    assert_eq!(get_secure(&nation, &node, "/readyz", "").await.code, 200);
    let metrics = get_secure(&nation, &node, "/metrics", "").await;
    assert!(metrics.body.contains("gongji_export_age_seconds{office=\"32\"} 1"), "{}", metrics.body);
    for series in
        ["age_seconds{office=\"32\",table=\"persons\"} 1", "failed{office=\"32\",table=\"persons\"} 0"]
    {
        assert!(metrics.body.contains(&format!("gongji_export_table_{series}")), "{}", metrics.body);
    }
    assert!(metrics.head.contains("application/openmetrics-text") && metrics.body.ends_with("# EOF\n"));
    // Only a restored ledger has a series of the last one.
    let names = metrics.body.lines().filter_map(|line| line.split([' ', '{']).next());
    let known: BTreeSet<&str> = names.chain(["gongji_catching_up"]).collect();
    published::check("metrics", metrics.body.lines().filter(|line| !line.starts_with('#')).map(labelled));
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/monitoring");
    for file in ["alerts.yml", "dashboard.json"] {
        let text = fs::read_to_string(docs.join(file)).expect("it is there");
        let words = text.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
        let named: BTreeSet<&str> = words.filter(|word| word.starts_with("gongji_")).collect();
        assert!(named.len() > 5, "{file} names {named:?}");
        for name in named {
            assert!(known.contains(name), "{name} in {file} is not among {known:?}");
        }
    }
    let alerts = fs::read_to_string(docs.join("alerts.yml")).expect("it is there");
    let warnings = metrics.body.lines().filter_map(|line| line.strip_prefix("gongji_warning"));
    let warnings: Vec<&str> = warnings.filter_map(|line| line.strip_suffix(" 0")).collect();
    assert!(warnings.len() > 4, "a new node has no problems: {}", metrics.body);
    for labels in warnings {
        assert!(alerts.contains(&format!("gongji_warning{labels} > 0")), "{labels} has no alert");
    }
    node.shutdown().await;
}

/// A metric with the names of its labels.
fn labelled(line: &str) -> String {
    let (name, rest) = line.split_once(['{', ' ']).expect("a name and a value");
    let labels = rest.split("=\"").map(|text| text.rsplit(['"', ',']).next().unwrap_or_default());
    let labels = labels.take(rest.matches("=\"").count());
    labels.fold(name.to_owned(), |text, label| format!("{text} {label}"))
}

/// Asks a node with certificates, as a browser without one.
pub async fn get_secure(nation: &Nation, node: &Node, path: &str, headers: &str) -> HttpResponse {
    let stream = connect(nation, node.console_address(), &TLS13, None).await;
    send(stream.expect("no certificate is needed"), path, headers).await
}

/// Officials have certificates for other systems, and some browsers send one without asking.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_browser_with_a_certificate_for_something_else_opens_the_console() {
    let nation = Nation::new();
    let other = Nation::new();
    let node = nation.formed().await;
    let open = async |folder: &Path| {
        let stream = connect(&nation, node.console_address(), &TLS13, Some(folder)).await;
        let cluster = send(stream.expect("the page opens"), "/v1/cluster", "").await;
        cluster.code
    };
    assert_eq!(open(&other.certificate("foreign", &["operator"])).await, 401, "it counts as none");
    assert_eq!(open(&nation.certificate("own", &["operator"])).await, 200);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_link_signs_a_browser_in_once() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let get = async |path: &str, headers: &str| get_secure(&nation, &node, path, headers).await;
    assert_eq!((get("/", "").await.code, get("/metrics", "").await.code), (200, 200));
    let nobody = get("/v1/cluster", "").await;
    assert_eq!(nobody.json()["error"]["status"], "UNAUTHENTICATED");
    assert!(nobody.head.contains("\nwww-authenticate: "), "{}", nobody.head);

    let mut operator = ClusterClient::new(nation.client(&node, &["operator"]).channel());
    let link = operator.open_console(OpenConsoleRequest {}).await.expect("a link").into_inner();
    assert_eq!(link.address, node.console_address().to_string());
    let path = format!("/sign-in?link={}", link.secret);
    let entered = get(&path, "").await;
    assert_eq!(entered.code, 303, "{}", entered.body);
    let cookie = entered.head.lines().find_map(|line| line.strip_prefix("set-cookie: ")).expect("a cookie");
    assert!(cookie.ends_with("; secure; httponly; samesite=strict"), "{cookie}");
    assert_eq!(get(&path, "").await.code, 403, "a link works once");

    // The browser may do what the operator's certificate allows. The head was put into small letters.
    let (pair, _) = cookie.split_once(';').expect("attributes");
    let pair = pair.replace("__host-", "__Host-");
    let cookie = format!("cookie: other=1; {pair}\r\n");
    assert_eq!(get("/v1/cluster", &cookie).await.code, 200);
    assert_eq!(get("/v1/activity", &cookie).await.json()["payments_today"], "0");
    let closed = get("/v1/policy", &cookie).await;
    assert_eq!(closed.json()["error"]["reason"], "REASON_METHOD_NOT_YOURS");
    assert_eq!(get("/v1/cluster", &format!("cookie: {pair}0\r\n")).await.code, 401);

    // New revocation lists or certificates end the session.
    nation.certificate("node", &[&format!("node/{}", node.id())]);
    let ended = async || (get("/v1/cluster", &cookie).await.code == 401).then_some(());
    wait_for("the session ends", ended).await;
    node.shutdown().await;
}
