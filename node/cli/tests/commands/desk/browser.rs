//! A client of the desk, which sends what its pages send.

use crate::program::HANG_TIMEOUT;
use serde_json::{Value, json};
use std::io;
use std::sync::Arc;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::ClientConfig;

/// The headers with which the desk's page posts.
pub const PAGE_HEADERS: &str = "content-type: application/json\r\ngongji-desk: 1\r\n";

#[derive(Debug)]
pub struct Answer {
    pub status: u16,
    pub head: String,
    /// The JSON, or else the text.
    pub body: Value,
}

impl Answer {
    #[track_caller]
    pub fn ok(self) -> Value {
        assert_eq!(self.status, 200, "{self:?}");
        self.body
    }

    /// Checks an error, which must have a text in each language, and returns it.
    #[track_caller]
    pub fn refused(self, status: u16, reason: &str) -> Value {
        let error = &self.body["error"];
        assert_eq!((self.status, error["reason"].as_str()), (status, Some(reason)), "{self:?}");
        let is_ascii = |language: &str| error["reason_text"][language].as_str().map(str::is_ascii);
        assert!(is_ascii("zh") == Some(false) && is_ascii("en").is_some(), "{self:?}");
        error.clone()
    }

    /// Checks the state of an item, and returns the item.
    #[track_caller]
    pub fn in_state(self, state: &str) -> Value {
        let item = self.ok();
        assert_eq!(item["state"], state, "{item}");
        item
    }
}

#[derive(Clone)]
pub struct Browser {
    /// The address of the desk, which changes when it restarts.
    pub address: watch::Receiver<String>,
    pub tls: ClientConfig,
    /// Headers of every request.
    pub headers: String,
}

/// A connection that stays open.
pub struct Connection(BufReader<TlsStream<TcpStream>>);

impl Browser {
    /// The same browser with one more header.
    pub fn with(&self, header: &str) -> Browser {
        Browser { headers: format!("{}{header}\r\n", self.headers), ..self.clone() }
    }

    pub async fn connect(&self) -> io::Result<Connection> {
        let address = self.address.borrow().clone();
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let connector = TlsConnector::from(Arc::new(self.tls.clone()));
        Ok(Connection(BufReader::new(
            connector.connect("127.0.0.1".try_into().expect("a name"), stream).await?,
        )))
    }

    /// Sends a request such as `GET /`, on a connection of its own.
    pub async fn request(&self, line: &str, headers: &str, body: &str) -> io::Result<Answer> {
        self.connect().await?.request(line, &format!("{}{headers}", self.headers), body).await
    }

    pub async fn get(&self, path: &str) -> Answer {
        self.request(&format!("GET {path}"), "", "").await.expect("an answer")
    }

    pub async fn try_post(&self, path: &str, body: &Value) -> io::Result<Answer> {
        self.request(&format!("POST {path}"), PAGE_HEADERS, &body.to_string()).await
    }

    pub async fn post(&self, path: &str, body: Value) -> Answer {
        self.try_post(path, &body).await.expect("an answer")
    }

    /// Asks for a draft of one transaction, or of a list of them.
    pub async fn try_draft(&self, transactions: Value) -> Answer {
        let transactions = if transactions.is_array() { transactions } else { json!([transactions]) };
        self.post("/desk/items", json!({"transactions": transactions})).await
    }

    pub async fn draft(&self, transactions: Value) -> Value {
        self.try_draft(transactions).await.in_state("draft")
    }

    pub async fn click(&self, action: &str, item: &Value) -> Answer {
        self.post(&format!("{}/{action}", path_of(item)), json!({})).await
    }

    /// Takes an action, and waits for the outcome as the page does.
    pub async fn finish(&self, action: &str, item: &Value) -> Answer {
        self.click(action, item).await.ok();
        self.outcome(item).await
    }

    /// Waits until the desk is not sending an item.
    pub async fn outcome(&self, item: &Value) -> Answer {
        let has_ended =
            |answer: &Answer| answer.body["state"] != "unknown" || answer.body["is_given_up"] == true;
        let ended =
            testbed::poll(HANG_TIMEOUT, async || Some(self.get(&path_of(item)).await).filter(has_ended));
        ended.await.unwrap_or_else(|| panic!("no outcome: {item}"))
    }

    /// Drafts and sends work that needs no second person. Returns the item, which is done.
    pub async fn carry_out(&self, transaction: Value) -> Value {
        self.finish("send", &self.draft(transaction).await).await.in_state("done")
    }

    /// Drafts and sends work that needs a second person. Returns the item, which waits.
    pub async fn prepare(&self, transactions: Value) -> Value {
        self.click("send", &self.draft(transactions).await).await.in_state("waiting")
    }

    /// The ids in a list of items.
    pub async fn list(&self, list: &str) -> Vec<Value> {
        let answer = self.get(&format!("/desk/items?list={list}")).await.ok();
        answer["items"].as_array().expect("a list").iter().map(|item| item["id"].clone()).collect()
    }
}

pub fn path_of(item: &Value) -> String {
    format!("/desk/items/{}", item["id"].as_str().expect("an item"))
}

impl Connection {
    pub async fn send(&mut self, line: &str, headers: &str, body: &str) -> io::Result<()> {
        let request =
            format!("{line} HTTP/1.1\r\nhost: desk\r\ncontent-length: {}\r\n{headers}\r\n{body}", body.len());
        self.0.write_all(request.as_bytes()).await?;
        self.0.flush().await
    }

    pub async fn request(&mut self, line: &str, headers: &str, body: &str) -> io::Result<Answer> {
        self.send(line, headers, body).await?;
        tokio::time::timeout(HANG_TIMEOUT, self.read_answer()).await.expect("the desk does not hang")
    }

    async fn read_answer(&mut self) -> io::Result<Answer> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if self.0.read_line(&mut head).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut bytes = vec![0; length.expect("a length")];
        self.0.read_exact(&mut bytes).await?;
        let body = serde_json::from_slice(&bytes).unwrap_or_else(|_| String::from_utf8_lossy(&bytes).into());
        let status = head.split(' ').nth(1).and_then(|code| code.parse().ok()).expect("a status");
        Ok(Answer { status, head, body })
    }
}
