//! Many hospitals, each with its own certificate, ask for long answers and read nothing. Then they take all
//! the connections that they can get. The node must stay within its memory, and serve everybody else.
//!
//! `GONGJI_TEST_HOSPITALS` sets their number.

use bytes::Bytes;
use client::trust::{Keyring, Name, NodeConnector, Purpose};
use client::v1::query_client::QueryClient;
use client::v1::{FeedRequest, ListMovementsRequest, Reason, ReconcileRequest, reconcile_request};
use client::{Caller, Client, Keeper, Outcome};
use h2::RecvStream;
use h2::client::SendRequest;
use node::trust::issue::{self, Authority, DAY, validity_from_now};
use prost::Message;
use proto::status::reason_of;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};
use testbed::cluster::{Cluster, READY_TIMEOUT, Settings};
use testbed::history::History;
use tests::harness::{number_from_env, run, wait_for, within};
use tests::program;
use tests::recorder::Fixture;
use tonic::Status;
use tonic::codegen::http::{Request, Response, StatusCode};
use workload::{Family, hospital, month_of, yuan};

const NODE: u64 = 32_000_001;
/// The most memory that the node may have at any time.
const MAX_MEMORY_BYTES: u64 = 512 << 20;
/// The payments of the day that the hospitals ask for come in this many batches.
const BATCHES: usize = 6;
const BATCH_PAYMENTS: usize = 500;
/// A call that takes longer is starved.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Issues certificates, each into a folder of its own.
struct Certificates {
    authority: Authority,
    folder: PathBuf,
}

impl Certificates {
    fn create(folder: &Path) -> Certificates {
        let authority = Authority::create(&folder.join("authority"), "test", validity_from_now(DAY));
        Certificates { authority: authority.expect("an authority"), folder: folder.to_owned() }
    }

    fn issue(&self, place: &str, names: &[impl AsRef<str>]) -> Keyring {
        let names: Vec<Name> = names.iter().map(|name| name.as_ref().parse().expect("a name")).collect();
        let folder = self.folder.join(place);
        issue::request(&folder, "own", &names[0]).expect("a key");
        let key = issue::read_request_key(&folder.join("own.csr")).expect("its request");
        let certificate =
            self.authority.issue(&names, &[], &key, validity_from_now(DAY)).expect("a certificate");
        std::fs::write(folder.join("own.crt"), certificate).expect("written");
        std::fs::copy(self.folder.join("authority/ca.crt"), folder.join("ca.crt")).expect("copied");
        Keyring::open(folder).expect("a keyring")
    }
}

/// Starts one node, which may open so few files that the hospitals can ask for more connections than it has.
async fn start_node(certificates: &Certificates, hospitals: u64) -> Cluster {
    let provinces = ledger::Province::ALL.map(|code| format!("province/{code}"));
    let everybody = ["national", "platform", "auditor", "operator"].map(str::to_owned);
    certificates.issue("certs", &[&everybody[..], &provinces[..]].concat());
    certificates.issue(&format!("certs/{NODE}"), &[format!("node/{NODE}")]);
    let settings = Settings {
        program: program::gongji().to_path_buf(),
        folder: certificates.folder.clone(),
        nodes: vec![NODE],
        voters: 1,
        flags: vec!["--state-memory=2GiB".into()],
        insecure: false,
        ready_timeout: READY_TIMEOUT,
    };
    let mut cluster = Cluster::create(settings).expect("the certificates are there");
    cluster.nodes[0].runner = program::with_file_limit(4 * hospitals + 256);
    cluster.start_all().await.expect("the node starts");
    cluster.form().await.expect("a cluster");
    cluster
}

/// Pays some fen of the donor for a family at its hospital, in one batch. Returns the index of the last
/// payment.
async fn pay(client: &Client, family: &Family, count: usize) -> u64 {
    let code = hospital(family.area);
    let desk = client.acting_as(Caller::institution(&code));
    let batch: Vec<_> = (0..count)
        .map(|_| desk.settle(&family.beneficiary, &code, yuan(1)).quota_first().prepare())
        .collect();
    let indexes = desk.submit_batch(&batch).await.into_iter().map(|outcome| match outcome {
        Ok(Outcome::Done(success)) => success.index,
        other => panic!("a payment has failed: {other:?}"),
    });
    indexes.max().expect("at least one payment")
}

/// A connection with the default windows of HTTP/2, which are far smaller than the answers.
struct HungConnection {
    requests: SendRequest<Bytes>,
    unread: Vec<Response<RecvStream>>,
}

/// What has become of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Asked {
    Begun,
    Refused,
    /// The node has closed the connection, because too much of it was unread.
    Closed,
}

impl HungConnection {
    async fn open(keyring: &Keyring, address: &str) -> io::Result<HungConnection> {
        let stream = NodeConnector::new(keyring, &Purpose::Read, address, None).connect().await?;
        let (requests, connection) = h2::client::handshake(stream).await.map_err(io::Error::other)?;
        tokio::spawn(connection);
        Ok(HungConnection { requests, unread: Vec::new() })
    }

    /// Asks for an answer, and leaves it unread.
    async fn ask(&mut self, (request, body): (Request<()>, Bytes)) -> Asked {
        let response = async {
            let (response, mut sent) = self.requests.send_request(request, false)?;
            sent.send_data(body, true)?;
            response.await
        };
        let Ok(response) = within(TIMEOUT, "the beginning of an answer", response).await else {
            return Asked::Closed;
        };
        if let Some(status) = Status::from_header_map(response.headers()) {
            assert_eq!(reason_of(&status), Some(Reason::Overloaded), "{status}");
            return Asked::Refused;
        }
        if response.status() == StatusCode::TOO_MANY_REQUESTS {
            return Asked::Refused;
        }
        assert_eq!(response.status(), StatusCode::OK);
        self.unread.push(response);
        Asked::Begun
    }
}

/// Opens feeds until the node refuses one. They take the room that refused pages and timeouts have freed.
async fn fill(hung: &mut [HungConnection]) {
    loop {
        let mut has_begun = false;
        for connection in &mut *hung {
            match connection
                .ask(grpc("Ledger/Feed", &FeedRequest { from_index: None, ..Default::default() }))
                .await
            {
                Asked::Begun => has_begun = true,
                Asked::Refused => return,
                Asked::Closed => {}
            }
        }
        assert!(has_begun, "the node has closed all connections");
    }
}

fn grpc(method: &str, message: &impl Message) -> (Request<()>, Bytes) {
    let request = Request::post(format!("https://node/gongji.v1.{method}"));
    let request = request.header("content-type", "application/grpc").header("te", "trailers");
    let length = u32::try_from(message.encoded_len()).expect("a short request");
    let body = [&[0][..], &length.to_be_bytes(), &message.encode_to_vec()].concat();
    (request.body(()).expect("a request"), body.into())
}

fn get(path: &str) -> (Request<()>, Bytes) {
    (Request::get(format!("https://node{path}")).body(()).expect("a request"), Bytes::new())
}

/// Runs `gongji backup` with an operator's certificate. Returns the number of files in the folder of the
/// backups.
async fn back_up(command: &'static str, address: &str, operator: &Keyring) -> usize {
    let out = operator.folder().join("backups");
    std::fs::create_dir_all(&out).expect("a folder");
    let mut gongji = program::command(["backup", command, "--addr", address]);
    gongji.arg("--certs").arg(operator.folder()).arg("--out").arg(&out);
    let ended = tokio::task::spawn_blocking(|| program::finish(gongji, b"")).await.expect("it ends");
    assert_eq!(ended.code, Some(0), "backup {command}: {}", ended.stderr);
    std::fs::read_dir(out).expect("the folder").count()
}

/// Follows a feed from the beginning through an index. Returns the number of its events.
async fn count_events(client: &Client, through: u64) -> usize {
    let mut feed = client.feed(Some(1));
    let mut events = 0;
    while feed.next_index() <= Some(through) {
        events += within(TIMEOUT, "a page of a feed", feed.next()).await.expect("a page").events.len();
    }
    events
}

#[test]
fn hospitals_that_read_nothing_leave_room_for_everybody_else() {
    run(async |seed| {
        node::listener::raise_open_file_limit();
        let hospitals = number_from_env("GONGJI_TEST_HOSPITALS", 60);
        let folder = tempfile::tempdir().expect("a folder");
        let certificates = Certificates::create(folder.path());
        let cluster = start_node(&certificates, hospitals).await;
        let address = cluster.address(0);
        let client_of = |name: &str| {
            let keyring = certificates.issue(&name.replace('/', "-"), &[name]);
            Client::connect_lazy_with(&keyring, [&address]).expect("an address").within(TIMEOUT)
        };

        let everybody = cluster.client(0).within(TIMEOUT);
        let fixture = Fixture::create(&everybody, &History::new(), seed).await;
        let mut families = fixture.families.iter();
        let family =
            families.find(|family| family.donor_area[..2] != family.area[..2]).expect("two provinces");
        let busy = hospital(family.area);
        let operator = certificates.issue("operator", &["operator"]);
        let backups = back_up("save", &address, &operator).await;
        let today = || node::wire::format_day(node::host::clock::now().day());
        let day = today();
        for _ in 0..BATCHES {
            pay(&everybody, family, BATCH_PAYMENTS).await;
        }
        let payer = client_of(&format!("institution/{busy}"));
        pay(&payer, family, 1).await;
        let memory_before = testbed::process::memory(cluster.pid(0)).current;

        // Each certificate also names the busy hospital, so that each has much to read.
        let who = Some(reconcile_request::Who::Institution(busy.clone()));
        let reconcile = ReconcileRequest { who, day: day.clone(), ..Default::default() };
        let mut keyrings = Vec::new();
        let mut hung = Vec::new();
        for number in 0..hospitals {
            let own = format!("institution/H51{number:09}");
            let keyring =
                certificates.issue(&format!("hospital-{number}"), &[own, format!("institution/{busy}")]);
            hung.push(HungConnection::open(&keyring, &address).await.expect("room for every hospital"));
            keyrings.push(keyring);
        }
        for connection in &mut hung {
            connection
                .ask(grpc("Ledger/Feed", &FeedRequest { from_index: Some(1), ..Default::default() }))
                .await;
            connection.ask(get("/v1/watch?from_index=1&with_transactions=true")).await;
            connection.ask(grpc("Query/Reconcile", &reconcile)).await;
            connection.ask(get(&format!("/v1/institutions/{busy}/days/{day}"))).await;
        }
        let mut idle = Vec::new();
        for keyring in keyrings.iter().cycle() {
            let Ok(connection) = HungConnection::open(keyring, &address).await else { break };
            idle.push(connection);
        }

        fill(&mut hung).await;
        let last = pay(&payer, family, 1).await;
        let bridge = client_of(&format!("bridge/{}", &family.donor_area[..2]));
        for reader in [&bridge, &client_of("platform"), &client_of("auditor")] {
            fill(&mut hung).await;
            assert!(count_events(reader, last).await > BATCHES * BATCH_PAYMENTS);
        }
        let province = client_of(&format!("province/{}", &family.area[..2]));
        let keeper = Keeper::Province(family.area[..2].into());
        assert!(province.account_totals(keeper).await.expect("a list of accounts").index >= last);
        let movements = ListMovementsRequest {
            month: month_of(SystemTime::now()),
            page_size: 1_000,
            ..Default::default()
        };
        let mut national = QueryClient::new(client_of("national").channel());
        let page = national.list_movements(movements).await.expect("a large page").into_inner();
        assert_eq!(page.movements.len(), 1_000);
        fill(&mut hung).await;
        assert!(back_up("log", &address, &operator).await > backups, "the log is archived");
        back_up("save", &address, &operator).await;
        pay(&payer, family, BATCH_PAYMENTS).await;

        let peak = testbed::process::memory(cluster.pid(0)).peak;
        eprintln!(
            "{hospitals} hospitals with {} connections and {} unread answers: {} MiB before, {} MiB at the peak",
            hung.len() + idle.len(),
            hung.iter().map(|connection| connection.unread.len()).sum::<usize>(),
            memory_before >> 20,
            peak >> 20
        );
        assert!(peak < MAX_MEMORY_BYTES, "the node took {} MiB", peak >> 20);

        drop((hung, idle));
        let payee = client::Payee::Institution(busy);
        let read = async || payer.reconcile(payee.clone(), &day).await.ok();
        let rows = wait_for(TIMEOUT, "room for a hospital that reads", read).await.value.rows;
        assert!(rows.len() > BATCHES * BATCH_PAYMENTS || today() != day, "{} rows", rows.len());
    });
}
