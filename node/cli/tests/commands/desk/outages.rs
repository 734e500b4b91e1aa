//! A ledger that cannot be reached, answers that are lost, and a full disk.

use super::browser::{Browser, path_of};
use super::ledger::Ledger;
use super::process::DeskProcess;
use crate::family::SUZHOU;
use crate::program::wait_until;
use client::{Outcome, Prepared};
use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};
use serde_json::{Value, json};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// The name under which the closing is sent.
const MAKER: &str = "staff/national/finance";

/// The state of the network between a desk and its node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Link {
    Up,
    LosesAnswers,
    Down,
    /// Up until the desk has stored an item as released, which is just before it sends it.
    DownAfterReview,
}

/// Relays the connections of an office's desk to the node. Returns its own address, and its switch.
async fn relay(ledger: &Ledger, office: &str) -> (String, watch::Sender<Link>) {
    let node = ledger.address();
    let store = ledger.secured.path(&format!("desk-{office}/desk/data/items.redb"));
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let (switch, link) = watch::channel(Link::Up);
    tokio::spawn(async move {
        while let Ok((mut desk, _)) = listener.accept().await {
            let mut node = TcpStream::connect(&node).await.expect("the node runs");
            let link = link.clone();
            let store = store.clone();
            tokio::spawn(async move {
                let (from_desk, to_desk) = desk.split();
                let (from_node, to_node) = node.split();
                let state = || match *link.borrow() {
                    Link::DownAfterReview if has_released_item(&store) => Link::Down,
                    Link::DownAfterReview => Link::Up,
                    state => state,
                };
                tokio::select! {
                    () = pass(from_desk, to_node, &state, &[Link::Up, Link::LosesAnswers]) => {}
                    () = pass(from_node, to_desk, &state, &[Link::Up]) => {}
                }
            });
        }
    });
    (address, switch)
}

fn has_released_item(store: &str) -> bool {
    String::from_utf8_lossy(&std::fs::read(store).expect("a store")).contains(r#""state":"unknown""#)
}

/// Copies bytes while the link is in one of some states. It ends the connection when the link is down.
async fn pass(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    link: &impl Fn() -> Link,
    passing: &[Link],
) {
    let mut bytes = [0; 4_096];
    while let Ok(count @ 1..) = from.read(&mut bytes).await {
        let state = link();
        if state == Link::Down || passing.contains(&state) && to.write_all(&bytes[..count]).await.is_err() {
            return;
        }
    }
}

/// The nation's desk with a closing that waits. It rests on no record, so its approval needs no answer of the
/// ledger.
struct Closing {
    ledger: Ledger,
    desk: DeskProcess,
    link: watch::Sender<Link>,
    chief: Browser,
    item: Value,
}

impl Closing {
    async fn new() -> Closing {
        let ledger = Ledger::new().await;
        let (address, link) = relay(&ledger, "national").await;
        let mut desk = ledger.desk_via("national", &address);
        desk.start().await;
        let item = desk.browser("finance").prepare(json!({"close_period": {"month": ledger.month}})).await;
        Closing { chief: desk.browser("chief"), ledger, desk, link, item }
    }

    async fn approve_while(&self, link: Link) {
        self.link.send_replace(link);
        self.chief.click("approve", &self.item).await.in_state("unknown");
    }

    async fn is_closed(&self) -> bool {
        self.ledger.secured.cluster.client.period(&self.ledger.month).await.is_ok()
    }

    /// Kills the desk, and starts it when the ledger has forgotten its request ids.
    async fn restart_after_days(&mut self) {
        self.desk.kill();
        let cluster = &self.ledger.secured.cluster;
        cluster.later(Duration::from_secs(3 * 86_400));
        cluster.done(cluster.national().register_area("320100")).await;
        for decision in cluster.client.decisions(MAKER).all().await.expect("a list") {
            let sent = Prepared::new(&decision.transaction.expect("a transaction")).expect("its id");
            wait_until("a tick forgets the id", async || {
                let answer = cluster.national().submit(&sent).await.expect("an outcome");
                matches!(answer, Outcome::Refused(refused) if refused.first.is_none())
            })
            .await;
        }
        self.link.send_replace(Link::Up);
        self.desk.start().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unknown_item_is_finished_by_the_next_process() {
    let mut closing = Closing::new().await;
    closing.approve_while(Link::LosesAnswers).await;
    wait_until("the month is closed", async || closing.is_closed().await).await;

    // That nothing can be sent now says nothing about the first attempt.
    closing.link.send_replace(Link::Down);
    closing.desk.start().await;
    let Closing { ledger, desk, link, chief, item } = &closing;
    assert!(desk.wait_for_page("/readyz", "ledger down").await.contains(" 503 "));
    desk.wait_for_page("/readyz?exclude=ledger", " 200 ").await;
    desk.wait_for_page("/metrics", "gongji_desk_unknown_items 1").await;
    let finance = desk.browser("finance");
    finance.try_draft(json!({"close_period": {"month": ledger.month}})).await.refused(409, "ITEM_OPEN");
    finance.try_draft(json!({"close_period": {"month": "2020-01"}})).await.refused(503, "LEDGER_UNREACHABLE");
    chief.get(&path_of(item)).await.in_state("unknown");

    link.send_replace(Link::Up);
    chief.outcome(item).await.in_state("done");
    assert_eq!(ledger.decisions(MAKER).await.last().expect("a decision"), "close_period chief");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_decision_is_found_after_its_request_id_has_expired() {
    let mut closing = Closing::new().await;
    closing.approve_while(Link::LosesAnswers).await;
    wait_until("the month is closed", async || closing.is_closed().await).await;
    closing.restart_after_days().await;
    let done = closing.chief.outcome(&closing.item).await.in_state("done");
    let period =
        closing.ledger.secured.cluster.client.period(&closing.ledger.month).await.expect("closed").value;
    let result = &done["steps"][0]["result"];
    assert_eq!(result["events"], json!([]), "the list of decisions has no events");
    assert_eq!(format!("{}-{}", result["index"].as_str().expect("an index"), result["place"]), period.begun);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_expired_item_without_a_decision_stays_unknown_and_frees_its_subject() {
    let mut closing = Closing::new().await;
    closing.approve_while(Link::Down).await;
    closing.restart_after_days().await;
    assert_eq!(closing.chief.outcome(&closing.item).await.in_state("unknown")["is_given_up"], true);
    assert!(!closing.is_closed().await);
    closing.desk.browser("finance").draft(json!({"close_period": {"month": closing.ledger.month}})).await;
    closing.desk.wait_for_page("/metrics", "items_total{outcome=\"unknown\"} 1").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_setting_that_is_sent_again_undoes_no_later_change() {
    let ledger = Ledger::new().await;
    let (address, link) = relay(&ledger, "32").await;
    let mut desk = ledger.desk_via("32", &address);
    desk.start().await;
    let terms =
        json!({"area": SUZHOU, "effective": "2099-04-01T00:00:00+08:00", "terms": {"floor": "1000.00"}});
    let item = desk.browser("finance").prepare(json!({"set_area_terms": terms})).await;
    link.send_replace(Link::DownAfterReview);
    desk.browser("chief").click("approve", &item).await.in_state("unknown");
    desk.kill();
    assert_eq!(ledger.decisions("staff/32/finance").await, Vec::<String>::new(), "it was not sent");

    let later =
        ["send", "set-area-terms", "--area", SUZHOU, "--effective", "2099-04-01", "--terms-floor=800"];
    ledger.secured.run("32", &later).await.done("");
    link.send_replace(Link::Up);
    desk.start().await;
    assert_eq!(desk.browser("chief").outcome(&item).await.in_state("unknown")["is_given_up"], true);
    let area = ledger.secured.run("32", &["query", "area", SUZHOU, "-o", "json"]).await.done("800.00");
    assert!(!area.out.contains("1000.00"), "{area:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_is_sent_that_cannot_be_stored() {
    let ledger = Ledger::new().await;
    let mut desk = ledger.desk("32").await;
    let li = desk.browser("li");
    let draft = li.draft(ledger.raise("1.00")).await;
    let process = Pid::from_raw(desk.server().id() as i32);
    let usual = getrlimit(Resource::Fsize);
    prlimit(process, Resource::Fsize, Rlimit { current: Some(0), ..usual }).expect("a limit");
    li.click("send", &draft).await.refused(503, "STORE_FAILED");
    desk.wait_for_page("/readyz", "store down").await;
    assert_eq!(ledger.unused().await, "400.00");

    prlimit(process, Resource::Fsize, usual).expect("no limit");
    li.finish("send", &draft).await.in_state("done");
    desk.wait_for_page("/readyz", "store up").await;
    assert_eq!(ledger.unused().await, "401.00");
}
