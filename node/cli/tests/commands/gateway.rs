//! `gongji gateway` as operators run it.

mod misconfigured;
pub mod process;

use crate::family::HOSPITAL;
use crate::single_node::{SingleNode, address};
use process::{
    GatewayProcess, IdentifiedBy, Identity, KEY, PRIVATE, TIMEOUT, command, configure, platform, post,
    record_key, section, send, signed, signed_at,
};
use rustix::process::Signal;
use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};
use tokio::net::{TcpSocket, TcpStream};

const PHARMACY: &str = "P41010000001";
const DONE: &[&str] = &[" 200 ", r#"{"infcode":0}"#];
const TLS: &str =
    "tls_cert_file = 'door.crt'\ntls_key_file = 'door.key'\nupstream_ca_file = 'platform-ca.crt'\n";

/// A folder, and a ledger in it.
async fn ledger() -> (tempfile::TempDir, SingleNode) {
    let folder = tempfile::tempdir().expect("a folder");
    let cluster = SingleNode::formed(&folder.path().join("node")).await;
    record_key(&cluster, KEY).await;
    (folder, cluster)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn both_sides_have_tls_and_get_new_certificates_without_a_restart() {
    let (folder, cluster) = ledger().await;
    let folder = folder.path();
    let (upstream, _status) = platform(Some(Identity::new(folder, "platform").acceptor)).await;
    let first = Identity::new(folder, "door");
    configure(folder, &upstream, TLS);
    let mut gateway = GatewayProcess::start(folder, &address(&cluster.node)).await;
    assert!(!gateway.send(signed(HOSPITAL, "a")).await.contains("HTTP"));
    gateway.wait_for_log(&[r#""reason":"tls""#]).await;
    gateway.tls = Some(first.connector);
    gateway.assert_response(signed(HOSPITAL, "a"), DONE).await;

    // The platform keeps its certificate, which the new authority has not signed.
    let second = Identity::new(folder, "door");
    Identity::new(folder, "platform");
    gateway.reload().await;
    assert_eq!(gateway.send(signed(HOSPITAL, "a")).await, "");
    gateway.tls = Some(second.connector);
    gateway.assert_response(signed(HOSPITAL, "a"), &[r#""infcode":-1"#]).await;
    gateway.wait_for_log(&["not_sent", "CA file"]).await;
    gateway.wait_for_log(&["a request has failed", "msgid", "platform_ms", "ledger_ms"]).await;
    gateway
        .wait_for_page("/metrics", &["platform_up 0", r#"platform_errors_total{cause="not_sent"} 1"#])
        .await;

    let ledger = address(&cluster.node);
    let check = || command(folder, &["--check", "--addr", &ledger]).output().expect("the program runs");
    let (renewed, _status) = platform(Some(Identity::new(folder, "platform").acceptor)).await;
    let (plain, _status) = platform(None).await;
    // This socket has a port, and refuses connections.
    let closed = TcpSocket::new_v4().expect("a socket");
    closed.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let down = format!("https://{}", closed.local_addr().expect("an address"));
    for (upstream, settings, code, words) in [
        (&renewed, TLS, 0, ""),
        (&upstream, TLS, 8, "CA file"),
        (&plain.replace("http:", "https:"), TLS, 8, "at this port"),
        (&down, TLS, 0, "is not checked"),
        (&renewed, &TLS.replace("door.key", "platform.key"), 2, "platform.key"),
    ] {
        configure(folder, upstream, settings);
        let checked = check();
        let said = String::from_utf8_lossy(&checked.stderr);
        assert!(checked.status.code() == Some(code) && said.contains(words), "{upstream}: {said}");
        assert_eq!(said.is_empty(), words.is_empty(), "{said}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hospitals_and_secrets_change_without_a_restart_and_refusals_are_logged() {
    let (folder, cluster) = ledger().await;
    let folder = folder.path();
    let (upstream, _status) = platform(None).await;
    configure(folder, &upstream, &section(folder, HOSPITAL, "first"));
    let gateway = GatewayProcess::start(folder, &address(&cluster.node)).await;
    gateway.assert_response(signed(HOSPITAL, "first"), DONE).await;
    gateway
        .assert_response(signed_at(HOSPITAL, "first", SystemTime::now(), IdentifiedBy::KeyOnly), DONE)
        .await;
    let long_ago = SystemTime::now() - Duration::from_secs(3_600);
    for (request, answer, reason, named) in [
        (signed("ZhangSan", "first"), " 401 ", "unlisted", "1101"),
        (signed(PHARMACY, "other"), " 401 ", "unlisted", PHARMACY),
        (signed(HOSPITAL, "second"), "www-authenticate", "signature", HOSPITAL),
        (
            signed_at(HOSPITAL, "first", long_ago, IdentifiedBy::KeyAndCode),
            " 401 ",
            "signature_time",
            HOSPITAL,
        ),
        (post("", &PRIVATE.concat()), r#""infcode":-1"#, "unreadable", ""),
        (format!("{}\r\n\r\n", PRIVATE.concat()), " 400 ", "not_http", ""),
    ] {
        gateway.assert_response(request, &[answer]).await;
        gateway.wait_for_log(&[&format!(r#""reason":"{reason}""#), named, "127.0.0.1"]).await;
    }
    gateway
        .wait_for_page(
            "/metrics",
            &[r#"refusals_total{reason="unlisted"} 2"#, r#"requests_total{kind="other"} 2"#],
        )
        .await;

    let hospital = section(folder, HOSPITAL, "second");
    let pharmacy = section(folder, PHARMACY, "other");
    configure(folder, &upstream, &format!("{pharmacy}{hospital}old_secret_file = 'first'"));
    gateway.reload().await;
    // None of these is taken.
    for wrong in [
        "[".to_owned(),
        String::new(),
        format!("max_requests = 1\n{hospital}"),
        hospital.replace("second", "gone"),
    ] {
        configure(folder, &upstream, &wrong);
        gateway.reload().await;
        for (institution, secret) in [(HOSPITAL, "first"), (HOSPITAL, "second"), (PHARMACY, "other")] {
            gateway.assert_response(signed(institution, secret), DONE).await;
        }
    }
    gateway.wait_for_page("/metrics", &["last_reload_successful 0", "institutions 2"]).await;

    configure(folder, &upstream, &format!("pass_unlisted = true\n{hospital}"));
    gateway.reload().await;
    gateway.assert_response(signed(HOSPITAL, "first"), &[" 401 "]).await;
    gateway.assert_response(signed(PHARMACY, "unknown"), DONE).await;
    gateway.wait_for_page("/metrics", &["last_reload_successful 1", "institutions 1"]).await;
    let log = gateway.server.stderr();
    assert!(!PRIVATE.iter().chain(&["ZhangSan"]).any(|word| log.contains(word)), "{log}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn readiness_knows_platform_and_ledger() {
    let (folder, cluster) = ledger().await;
    let folder = folder.path();
    let (upstream, status) = platform(None).await;
    configure(folder, &upstream, "");
    let gateway = GatewayProcess::start(folder, &address(&cluster.node)).await;
    gateway.wait_for_page("/readyz", &[" 200 ", "platform up\nledger up\n"]).await;
    gateway.assert_response("GET /metrics HTTP/1.0\r\n\r\n".into(), &[" 404 "]).await;
    gateway.assert_response("GET /readyz HTTP/1.0\r\n\r\n".into(), &["platform "]).await;
    status.send_replace(502);
    gateway.wait_for_page("/readyz", &[" 503 ", "platform down\nledger up\n"]).await;
    gateway.wait_for_log(&["the platform does not answer"]).await;
    status.send_replace(404);
    cluster.node.shutdown().await;
    gateway.wait_for_page("/readyz", &[" 503 ", "platform up\nledger down\n"]).await;
    gateway.wait_for_page("/readyz?exclude=ledger", &[" 200 "]).await;
    gateway.assert_response("GET / HTTP/1.0\r\n\r\n".into(), &[" 200 "]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limits_refuse_clearly_and_a_stop_waits_for_answers() {
    let (folder, cluster) = ledger().await;
    let folder = folder.path();
    let (upstream, status) = platform(None).await;
    configure(folder, &upstream, "max_request_size = '1MiB'\nmax_requests = 1\nmax_connections = 3");
    let mut gateway = GatewayProcess::start(folder, &address(&cluster.node)).await;
    let large = " ".repeat(8 << 20);
    let head = "POST / HTTP/1.1\r\nhost: a\r\n";
    for request in [
        post("", &large),
        format!("{head}transfer-encoding: chunked\r\n\r\n800000\r\n{large}\r\n0\r\n\r\n"),
        format!("{head}expect: 100-continue\r\ncontent-length: 9999999\r\n\r\n"),
    ] {
        gateway.assert_response(request, &[" 413 ", "1 MiB"]).await;
        gateway.wait_for_page("/metrics", &["gateway_connections 0"]).await;
    }

    let mut idle = Vec::new();
    for _ in 0..3 {
        idle.push(TcpStream::connect(&gateway.address).await.expect("the gateway listens"));
    }
    gateway.wait_for_page("/metrics", &["gateway_connections 3"]).await;
    gateway.assert_response(signed(HOSPITAL, "a"), &[" 503 ", "retry-after"]).await;
    gateway.wait_for_log(&[r#""reason":"connections""#]).await;
    idle.truncate(1);
    gateway.wait_for_page("/metrics", &["gateway_connections 1"]).await;

    status.send_replace(0);
    let waiting = tokio::spawn(send(gateway.address.clone(), None, signed(HOSPITAL, "a")));
    gateway.wait_for_page("/metrics", &["requests_in_progress 1"]).await;
    gateway.assert_response(signed(HOSPITAL, "a"), &[" 503 "]).await;
    gateway.wait_for_log(&[r#""reason":"busy""#]).await;
    gateway.server.signal(Signal::TERM);
    // The gateway closes a connection without a request when it begins to stop.
    tokio::time::timeout(TIMEOUT, idle[0].peek(&mut [0])).await.expect("an end").ok();
    status.send_replace(200);
    assert!(waiting.await.expect("an answer").contains(DONE[1]));
    assert_eq!(gateway.server.wait(TIMEOUT).await.code, Some(0));
}

/// Each metric has a description, and the alerts use no others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_of_the_gateway_are_published() {
    let (folder, cluster) = ledger().await;
    let folder = folder.path();
    let (upstream, _status) = platform(Some(Identity::new(folder, "platform").acceptor)).await;
    Identity::new(folder, "door");
    configure(folder, &upstream, TLS);
    let text = GatewayProcess::start(folder, &address(&cluster.node))
        .await
        .wait_for_page("/metrics", &["# EOF"])
        .await;
    check_metrics("gateway", &text, include_str!("../../../../docs/monitoring/gateway-alerts.yml"));
}

/// Checks that the metrics of a service are published and described, and that its alerts use no others.
pub fn check_metrics(service: &str, text: &str, alerts: &str) {
    let prefix = format!("gongji_{service}_");
    let series = text.lines().filter_map(|line| line.strip_prefix(&prefix)?.split(' ').next());
    let series: BTreeSet<&str> =
        series.filter_map(|name| name.split("{le=").next()?.split("{version=").next()).collect();
    let names: BTreeSet<&str> = series.iter().filter_map(|name| name.split('{').next()).collect();
    for name in names.iter().filter(|name| !["_sum", "_count"].iter().any(|end| name.ends_with(end))) {
        let family = name.trim_end_matches("_bucket").trim_end_matches("_total").trim_end_matches("_info");
        let help = text.lines().find_map(|line| line.strip_prefix(&format!("# HELP {prefix}{family} ")));
        assert!(help.is_some_and(|help| help.contains(' ')), "{name} has no description");
    }
    for after_prefix in alerts.split(&prefix).skip(1) {
        let name = after_prefix
            .split(|letter: char| !letter.is_ascii_lowercase() && letter != '_')
            .next()
            .expect("a name");
        assert!(names.contains(name), "{name}");
    }
    published::check(&format!("{service}-metrics"), series.into_iter().map(|name| format!("{prefix}{name}")));
}
