//! Transactions and queries by HTTP and JSON at the port for clients.

use crate::family::{FATHER, HOSPITAL, bind, populate, today, yuan};
use crate::nation::{Nation, connect};
use crate::support::{TIMEOUT, form_cluster, single_node};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use node::Node;
use rustls::version::TLS12;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

/// A connection of HTTP/1.1, which stays open.
pub struct Http(SendRequest<Full<Bytes>>);

impl Http {
    pub async fn of(node: &Node) -> Http {
        Http::over(TcpStream::connect(node.api_address()).await.expect("it listens")).await
    }

    pub async fn over(stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) -> Http {
        let (sender, connection) = handshake(TokioIo::new(stream)).await.expect("a connection");
        tokio::spawn(connection);
        Http(sender)
    }

    pub async fn request(
        &mut self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: impl Into<Bytes>,
    ) -> Response<Incoming> {
        let request = Request::builder().method(method).uri(path).header("host", "localhost");
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        let request = request.body(Full::new(body.into())).expect("a request");
        let exchange = async {
            self.0.ready().await?;
            self.0.send_request(request).await
        };
        tokio::time::timeout(TIMEOUT, exchange).await.expect("in time").expect("an answer")
    }

    pub async fn get(&mut self, path: &str) -> (u16, Value) {
        read(self.request("GET", path, &[], "").await).await
    }

    pub async fn post(&mut self, path: &str, headers: &[(&str, &str)], body: &Value) -> (u16, Value) {
        read(self.request("POST", path, headers, body.to_string()).await).await
    }
}

pub async fn read(response: Response<Incoming>) -> (u16, Value) {
    let code = response.status().as_u16();
    let bytes = response.into_body().collect().await.expect("the whole answer").to_bytes();
    let text = String::from_utf8_lossy(&bytes);
    (code, serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {code} {text}")))
}

fn payment(amount: &str) -> Value {
    let settle = json!({"beneficiary": FATHER, "institution": HOSPITAL, "amount": amount});
    json!({"caller": {"institution": HOSPITAL}, "settle": settle})
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_payment_is_done_once_however_often_it_is_posted() {
    let (_dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    bind(&cluster, yuan("200.00")).await;
    let mut http = Http::of(&cluster.node).await;

    let (code, found) = http.post("/v1/transactions", &[], &payment("98.60")).await;
    assert_eq!(code, 400);
    assert_eq!(found["error"]["details"][1]["fieldViolations"][0]["field"], "request_id");
    assert!(found["error"]["message"].as_str().is_some_and(|text| text.contains("GET /v1/request-id")));
    let id = http.get("/v1/request-id").await.1["request_id"].as_str().expect("an id").to_owned();
    let key = [("idempotency-key", id.as_str())];

    let receipt = format!("/v1/receipts/{id}?caller.institution={HOSPITAL}");
    let (code, found) = http.get(&receipt).await;
    assert_eq!((code, &found["error"]["reason"]), (504, &json!("REASON_OUTCOME_UNKNOWN")), "not yet");
    let (code, forecast) = http.post("/v1/transactions:forecast", &[], &payment("98.60")).await;
    assert_eq!((code, &forecast["result"]["outcome"]), (200, &json!("OUTCOME_DONE")));
    let (code, paid) = http.post("/v1/transactions", &key, &payment("98.60")).await;
    let paid = &paid["result"];
    assert_eq!((code, &paid["outcome"], &paid["repeated"]), (200, &json!("OUTCOME_DONE"), &json!(false)));
    assert_eq!(paid["events"][0]["settled"]["legs"][0]["amount"], "98.60");

    let mut same = payment("98.60");
    same["request_id"] = id.as_str().into();
    let (code, again) = http.post("/v1/transactions", &[], &same).await;
    assert_eq!((code, &again["result"]["repeated"]), (200, &json!(true)));
    assert_eq!(again["result"]["index"], paid["index"]);
    assert_eq!(http.get(&receipt).await.1["result"]["index"], paid["index"]);
    let (code, other) = http.post("/v1/transactions", &key, &payment("1.00")).await;
    assert_eq!((code, &other["error"]["reason"]), (409, &json!("REASON_REQUEST_REUSED")), "no plain refusal");
    assert_eq!(other["result"]["first"]["outcome"], "OUTCOME_DONE");
    let (code, _) = http.post("/v1/transactions", &[("idempotency-key", "7")], &same).await;
    assert_eq!(code, 400, "two ids");

    let paid_at =
        format!("/v1/payments/{}", paid["events"][0]["settled"]["payment"].as_str().expect("an id"));
    assert!(http.get(&paid_at).await.1["payment"]["request_id"].is_string());

    let refund = json!({"request_id": cluster.id().to_string(), "caller": {"institution": HOSPITAL}, "refund": {"payment": "1-0"}});
    let (code, refused) = http.post("/v1/transactions", &[], &refund).await;
    assert_eq!((code, &refused["result"]["outcome"]), (200, &json!("OUTCOME_REFUSED")));
    assert!(refused["result"]["reason_text"]["zh"].as_str().is_some_and(|text| !text.is_ascii()));
    let batch = json!({"transactions": [same, refund, payment("1.00")]});
    let (code, found) = http.post("/v1/transactions:batch", &[], &batch).await;
    assert_eq!(code, 200);
    for (place, outcome) in ["OUTCOME_DONE", "OUTCOME_REFUSED", "OUTCOME_MALFORMED"].iter().enumerate() {
        assert_eq!(found["results"][place]["outcome"], *outcome);
    }

    let (code, found) = http.get(&format!("/v1/institutions/{HOSPITAL}/days/{}", today(&cluster))).await;
    assert_eq!((code, &found["rows"][0]["parts"]["aid"]), (200, &json!("98.60")));
    assert_eq!(found["totals"][0]["count"], "1");
    let (_, found) = http.get(&format!("/v1/institutions/{HOSPITAL}/days/2020-01-01")).await;
    assert_eq!((&found["rows"], &found["last"]), (&json!([]), &json!(true)));
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_no_answer_looks_like_a_refusal() {
    let dir = tempfile::tempdir().expect("a folder");
    let (mut nodes, _) = form_cluster(dir.path(), &[32_000_001, 41_000_001]).await;
    nodes.pop().expect("the second node").kill().await;
    let mut http = Http::of(&nodes[0]).await;
    let mut area = json!({"caller": {"national": {}}, "register_area": {"area": "320100"}});
    area["request_id"] = http.get("/v1/request-id").await.1["request_id"].take();
    for (path, body) in
        [("/v1/transactions", area.clone()), ("/v1/transactions:batch", json!({"transactions": [area]}))]
    {
        let (code, found) = http.post(path, &[], &body).await;
        assert!([503, 504].contains(&code) && found["error"]["reason_text"].is_object(), "{code} {found}");
    }
    nodes.remove(0).kill().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_watch_goes_on_behind_the_last_event() {
    let (_dir, cluster) = single_node().await;
    cluster.register_areas(3).await;
    let watch = async |path: &str, headers: &[(&str, &str)], until: &str| {
        let response = Http::of(&cluster.node).await.request("GET", path, headers, "").await;
        assert_eq!(response.headers()["content-type"], "text/event-stream");
        let mut body = response.into_body();
        let mut text = String::new();
        let heard = async {
            while !text.contains(until) {
                let frame = body.frame().await.expect("it goes on").expect("a frame");
                text += std::str::from_utf8(frame.data_ref().expect("data")).expect("UTF-8");
            }
        };
        tokio::time::timeout(TIMEOUT, heard).await.expect("in time");
        text
    };
    let last = cluster.index();
    let text = watch("/v1/watch?from_index=1", &[], &format!("id: {last}\ndata: {{")).await;
    assert!(text.contains("\"area\":\"320100\"") && text.contains("\"area\":\"320102\""), "{text}");
    let before = (last - 1).to_string();
    let text = watch("/v1/watch?from_index=1", &[("last-event-id", &before)], "data: {").await;
    assert!(text.starts_with(&format!("id: {before}\n\nid: {last}\ndata: {{")), "{text}");
    let text = watch(&format!("/v1/watch?from_index={}", last + 1_000), &[], "event: error").await;
    assert!(text.contains("REASON_INDEX_IN_FUTURE"), "{text}");
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_programs_and_strange_requests_get_an_answer() {
    let (_dir, cluster) = single_node().await;
    let mut http = Http::of(&cluster.node).await;
    let area = |area: &str| json!({"request_id": cluster.id().to_string(), "caller": {"national": {}}, "register_area": {"area": area}});
    for (place, kind) in ["text/plain", "application/x-www-form-urlencoded", ""].into_iter().enumerate() {
        let body = format!("\u{feff}{}", area(&format!("3201{place:02}")));
        let headers = [("content-type", kind)];
        let headers = &headers[usize::from(kind.is_empty())..];
        let found = read(http.request("POST", "/v1/transactions", headers, body).await).await;
        assert_eq!(found.1["result"]["outcome"], "OUTCOME_DONE", "{found:?}");
    }
    let mut wrong = area("320109");
    wrong["register_area"] = json!({"aera": "320109"});
    for (method, path, body, code, text) in [
        (
            "POST",
            "/v1/transactions",
            wrong.to_string(),
            400,
            "register_area.aera: no such field, did you mean area?",
        ),
        ("POST", "/v1/transactions", area("32").to_string(), 400, "register_area.area: "),
        ("POST", "/v1/transactions", "{".into(), 400, "body: not a JSON object"),
        (
            "POST",
            "/v1/transactions:batch",
            format!("{{\"transactions\":[{}{{}}]}}", "{},".repeat(8_190)),
            400,
            "transactions: more than 8190",
        ),
        ("POST", "/v1/transactions", " ".repeat(5 << 20), 413, "4194304"),
        ("GET", "/v1/transactions", String::new(), 405, "GET /v1/transactions"),
        ("POST", "/v1/payment", String::new(), 404, "POST /v1/payment"),
        ("GET", "/", String::new(), 404, "/openapi.json"),
    ] {
        let found = read(http.request(method, path, &[], body).await).await;
        let message = found.1["error"]["message"].as_str().expect("a message");
        assert!(found.0 == code && message.contains(text), "{method} {path}: {found:?}");
    }
    for header in [("origin", "https://page.example"), ("host", "page.example")] {
        let mut http = Http::of(&cluster.node).await;
        let request = Request::builder().uri("/v1/server").header(header.0, header.1).body(Full::default());
        let found = http.0.send_request(request.expect("a request")).await.expect("an answer");
        assert_eq!(found.status(), 403, "{header:?}");
    }

    // .NET asks before it sends a body.
    let mut stream = TcpStream::connect(cluster.node.api_address()).await.expect("it listens");
    let body = area("320110").to_string();
    let head = format!(
        "POST /v1/transactions HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes()).await.expect("written");
    let mut response = [0; 25];
    stream.read_exact(&mut response).await.expect("an answer");
    assert_eq!(&response, b"HTTP/1.1 100 Continue\r\n\r\n");
    stream.write_all(body.as_bytes()).await.expect("written");
    stream.read_exact(&mut response[..15]).await.expect("an answer");
    assert_eq!(&response[..15], b"HTTP/1.1 200 OK");
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_certificate_counts_also_with_tls_1_2() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let folder = nation.certificate("old", &["institution/H41010000001"]);
    connect(&nation, node.api_address(), &TLS12, None).await.expect_err("without a certificate");
    let stream = connect(&nation, node.api_address(), &TLS12, Some(&folder)).await;
    let mut http = Http::over(stream.expect("with a certificate")).await;
    assert_eq!(http.get("/v1/server").await.0, 200);
    let mut theirs = payment("1.00");
    theirs["caller"] = json!({"institution": "H32050000001"});
    theirs["request_id"] = http.get("/v1/request-id").await.1["request_id"].clone();
    let (code, found) = http.post("/v1/transactions", &[], &theirs).await;
    assert_eq!((code, &found["error"]["reason"]), (403, &json!("REASON_CALLER_NOT_YOURS")));
    node.shutdown().await;
}
