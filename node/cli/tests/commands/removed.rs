//! A script that uses a removed name is told the step to take.

use crate::program::{gongji, start_single_node};
use http_body_util::BodyExt;
use tonic::body::Body;
use tonic::codegen::{Service, http};

#[tokio::test]
async fn removed_flags_and_values_name_their_step() {
    for (line, step) in [
        ("load bindings b.csv --bridge-freezes", "--bridge-freezes was removed: leave it out"),
        ("submit --forecast", "use --dry-run"),
        ("send --forecast register-area", "use --dry-run"),
        ("send register-area --forecast", "use --dry-run"),
        ("scheme policy 2026 --from now", "use 2026-01"),
        ("status total", "unexpected argument"),
    ] {
        gongji(line.split(' ')).await.failed(2, step);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_former_risk_report_names_its_successor() {
    let (_dir, cluster) = start_single_node().await;
    let call = async |request: http::request::Builder| {
        let mut channel = cluster.client.channel();
        std::future::poll_fn(|cx| channel.poll_ready(cx)).await.expect("a connection");
        channel.call(request.body(Body::empty()).expect("a request")).await.expect("an answer")
    };
    for version in ["v1", "v2"] {
        let answer = call(http::Request::get(format!("/{version}/months/2026-12/risks"))).await;
        assert_eq!(answer.status(), 404);
        let text = answer.into_body().collect().await.expect("a body").to_bytes();
        assert!(String::from_utf8_lossy(&text).contains("use /v2/months/{month}/aid"), "{text:?}");
    }
    let grpc = http::Request::post("/gongji.v1.Query/ListRisks").header("content-type", "application/grpc");
    let status = tonic::Status::from_header_map(call(grpc).await.headers()).expect("a status");
    assert!(status.message().contains("use ListAid"), "{status}");

    let report = cluster.gongji(["risks", "2026-12", "-o", "json"]).await.json(0);
    assert_eq!(report["risks"], ".risks was removed: use aid");
}
