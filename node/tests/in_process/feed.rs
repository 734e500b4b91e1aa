//! The feed: each party gets the events about its own persons and money, whoever caused them, and no others.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, ZHENGZHOU, bind, month, populate, propose, yuan};
use crate::http::Http;
use crate::nation::Nation;
use crate::single_node::{SingleNode, address, form, settings};
use crate::support::{TIMEOUT, client_of, single_node};
use client::v1::event::Kind;
use client::v1::{self as pb, FeedEvent};
use client::{
    Caller, Client, DebitReason, DeclineReason, Error, Insurance, InsuranceStatus, Kinship, Raise, Reason,
};
use http_body_util::BodyExt;
use node::Node;
use pb::ledger_client::LedgerClient;
use std::time::Duration;
use tokio::time::timeout;

const SON: &str = "6f9619ff-8b86-4011-b42d-00c04fc96401";
const NANJING: &str = "320100";
const HEFEI: &str = "340100";

/// A node with certificates, and the family in it. Its own client speaks for everybody.
pub struct Fixture {
    pub nation: Nation,
    pub cluster: SingleNode,
}

impl Fixture {
    pub async fn new() -> Fixture {
        let nation = Nation::new();
        let settings = node::Settings { tick_interval: Duration::from_millis(50), ..nation.settings() };
        let clock = settings.clock.clone();
        let node = nation.formed_of(vec![settings]).await.remove(0);
        let names = ["province/11", "national", "province/32", "province/34", "province/41", "platform"];
        let cluster = SingleNode { client: nation.client(&node, &names), node, clock };
        populate(&cluster, yuan("1000.00")).await;
        for area in [NANJING, HEFEI] {
            cluster.done(cluster.national().register_area(area)).await;
            cluster
                .done(cluster.national().set_area_open(area, cluster.now() + Duration::from_secs(1)))
                .await;
        }
        cluster.later(Duration::from_secs(2));
        Fixture { nation, cluster }
    }

    /// A client with the certificate of one name. The app asks for a person as `platform:PERSON`.
    pub fn reader(&self, name: &str) -> Client {
        let (name, person) = name.split_once(':').map_or((name, None), |(name, person)| (name, Some(person)));
        let client = self.nation.client(&self.cluster.node, &[name]);
        person.map_or(client.clone(), |person| client.acting_as(Caller::person(person)))
    }

    /// The feed of a name from an index up to now.
    async fn feed(&self, name: &str, from: u64) -> Vec<FeedEvent> {
        events(&self.reader(name), from, self.cluster.index()).await
    }

    /// Jiangsu keeps its accounts in its own book from now on.
    pub async fn hold_externally(&self) {
        let cluster = &self.cluster;
        let soon = self.cluster.now() + Duration::from_secs(60);
        cluster.done(cluster.acting_as(Caller::province("32")).set_account_keeping("32", soon, true)).await;
        cluster.later(Duration::from_secs(61));
    }
}

/// The events of a feed between two indexes, without the ends of ticks.
pub async fn events(client: &Client, from: u64, last: u64) -> Vec<FeedEvent> {
    let mut feed = client.feed(Some(from));
    let mut events = Vec::new();
    while feed.next_index().is_some_and(|next| next <= last) {
        events.extend(timeout(TIMEOUT, feed.next()).await.expect("in time").expect("a page").events);
    }
    events.retain(|event| event.index <= last && !matches!(kind(event), Kind::Ticked(_)));
    events
}

pub fn kind(event: &FeedEvent) -> &Kind {
    event.event.as_ref().and_then(|event| event.kind.as_ref()).expect("an event")
}

fn name(kind: &Kind) -> String {
    format!("{kind:?}").split('(').next().expect("a name").to_owned()
}

/// The names of the events, each with its postings.
fn summary(events: &[FeedEvent]) -> String {
    let lines = events.iter().map(|event| {
        let postings = event.postings.iter().map(|posting| {
            let outside = if posting.outside { " outside" } else { "" };
            format!(" [{:?} {} {}{outside}]", posting.kind(), posting.amount, posting.area)
        });
        name(kind(event)) + &postings.collect::<String>()
    });
    lines.collect::<Vec<_>>().join(", ")
}

fn app(person: &str) -> String {
    format!("platform:{person}")
}

/// The daughter's quota pays in Henan, gets a refund, and ends. Returns the first index of this.
async fn pay_and_release(cluster: &SingleNode) -> u64 {
    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    let his = cluster.acting_as(Caller::person(FATHER));
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let relation = propose(cluster).await;
    cluster.done(his.accept_relation(&relation)).await;
    let from = cluster.done(hers.set_quota(&relation, yuan("400.00"))).await.index;
    let pay = hospital.settle(FATHER, HOSPITAL, yuan("98.60")).with_request_id(cluster.id());
    let paid = pay.send().await.expect("an outcome").done().expect("paid");
    assert!(pay.send().await.expect("an outcome").done().expect("paid").repeated);
    assert!(
        cluster
            .send(hospital.settle(FATHER, HOSPITAL, yuan("999.00")).all_or_nothing())
            .await
            .done()
            .is_err()
    );
    cluster.done(hospital.refund(&paid.settled().expect("a payment").payment).only(yuan("8.60"))).await;
    cluster.done(his.release_relation(&relation)).await;
    from
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_province_and_a_donor_hear_what_happens_to_their_money() {
    let fixture = Fixture::new().await;
    let from = pay_and_release(&fixture.cluster).await;
    let hers = "QuotaSet, Settled [Spent 98.60 320500], Refunded [GivenBack 8.60 320500], \
                RelationReleased [Freed 310.00 320500]";
    let his = "QuotaSet, Settled, Refunded, RelationReleased";
    let all = fixture.feed("national", from).await;
    for (reader, expected) in [
        ("auditor", hers),
        ("province/32", hers),
        ("agency/320500", hers),
        ("platform", hers),
        (&app(DAUGHTER), hers),
        ("province/41", his),
        ("agency/410100", his),
        (&app(FATHER), his),
        ("institution/H41010000001", "Settled, Refunded"),
        ("province/34", ""),
        ("agency/320100", ""),
        ("institution/H41010000002", ""),
        (&app(SON), ""),
    ] {
        let events = fixture.feed(reader, from).await;
        assert_eq!(summary(&events), expected, "{reader}");
        let is_known = |event: &FeedEvent| {
            all.iter().any(|other| (&other.id, &other.caller) == (&event.id, &event.caller))
        };
        assert!(events.iter().all(is_known), "{reader}");
        if let Some(Kind::QuotaSet(set)) = events.first().map(kind) {
            assert_eq!(set.available, if expected == hers { "600.00" } else { "" }, "{reader}");
        }
    }

    // The payment tells Jiangsu who paid for whom, and where. The father's areas are not Jiangsu's business.
    let paid = fixture.feed("province/32", from).await.remove(1);
    let parties =
        paid.parties.iter().map(|other| (other.person.as_str(), other.role(), other.account_area.as_str()));
    let expected = [(FATHER, pb::PartyRole::Beneficiary, ""), (DAUGHTER, pb::PartyRole::Donor, SUZHOU)];
    assert_eq!(parties.collect::<Vec<_>>(), expected);
    assert_eq!((paid.institution.as_str(), paid.id), (HOSPITAL, format!("{}-0-0", paid.index)));
    assert_eq!(
        (paid.postings[0].person.as_str(), &paid.postings[0].relation),
        (DAUGHTER, &paid.parties[1].relation)
    );

    // Settings go to provinces and areas, and funds only to their province.
    let cluster = &fixture.cluster;
    let from = fixture.cluster.index() + 1;
    cluster.done(cluster.national().set_calendar(2030, ["2030-01-01"], ["2030-01-05"])).await;
    cluster.done(cluster.national().adjust_prepayment("32", yuan("200.00"))).await;
    for (reader, expected) in [
        ("province/32", "CalendarSet, PrepaymentAdjusted"),
        ("province/41", "CalendarSet"),
        ("agency/320500", "CalendarSet"),
        ("institution/H41010000001", ""),
        ("platform", ""),
    ] {
        assert_eq!(summary(&fixture.feed(reader, from).await), expected, "{reader}");
    }
    for wrong in ["110101199003077777", "two\nlines"] {
        let refused = fixture.reader(&app(wrong)).feed(None).next().await;
        assert!(matches!(refused, Err(Error::Malformed { .. })), "{refused:?}");
    }
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_watch_by_party_has_the_transactions_of_others_but_not_their_secrets() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    let from = pay_and_release(&fixture.cluster).await;
    bind(cluster, yuan("50.00")).await;
    cluster.done(cluster.acting_as(Caller::agency(ZHENGZHOU)).register_death(FATHER)).await;
    let decisions = async |watch: client::Watch| {
        let mut watch = watch.with_transactions();
        let mut found = Vec::new();
        while let Some(entry) = watch.next_until(cluster.index()).await.expect("entries") {
            found.extend(entry.decisions);
        }
        found
    };
    let jiangsu = fixture.reader("province/32");
    assert_eq!(decisions(jiangsu.watch(from)).await, [], "the default stays");
    let mut found = decisions(jiangsu.watch(from).by_party()).await;
    let events =
        |decision: &client::Decision| decision.outcome.clone().done().expect("no refusal of others").events;
    let fed: Vec<_> =
        fixture.feed("province/32", from).await.into_iter().filter_map(|event| event.event).collect();
    assert_eq!(found.iter().flat_map(events).collect::<Vec<_>>(), fed);

    // Jiangsu hears that the relation has ended, but not who has registered whose death.
    let death = found.pop().expect("decisions");
    assert_eq!((&death.caller, &death.transaction, events(&death).len()), (&Caller::Node, &None, 1));
    assert_eq!(fixture.feed("province/32", from).await.pop().expect("events").caller, None);
    // Nor does it get the transactions with the bill, of which it sees only the daughter's part.
    for decision in &found {
        let is_bill = matches!(events(decision)[0].kind, Some(Kind::Settled(_) | Kind::Refunded(_)));
        assert_eq!((decision.transaction.is_none(), decision.caller == Caller::Node), (is_bill, is_bill));
    }

    // Henan keeps the refusal of its hospital, and does not learn the daughter's balance.
    let found = decisions(fixture.reader("province/41").watch(from).by_party()).await;
    assert!(matches!(&events(&found[0])[0].kind, Some(Kind::QuotaSet(set)) if set.available.is_empty()));
    assert!(found[2].outcome.clone().done().is_err());
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn donors_do_not_learn_of_each_others_quotas_and_hospitals_not_of_their_moves() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    let hefei = fixture.cluster.acting_as(Caller::agency(HEFEI));
    bind(cluster, yuan("50.00")).await;
    cluster.done(hefei.enrol_person(SON, Insurance::Employee, HEFEI)).await;
    cluster.done(hefei.credit_account(SON, yuan("300.00"), month(cluster))).await;
    let imported = cluster.done(hefei.import_relation(SON, FATHER, Kinship::Parent, "2025-03-01")).await;
    cluster.done(hefei.set_quota(imported.relation().expect("a relation"), yuan("200.00"))).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let from = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("80.00"))).await.index;
    for (reader, postings, unused) in [
        ("province/32", " [Spent 50.00 320500]", &["0.00"][..]),
        (&app(DAUGHTER), " [Spent 50.00 320500]", &["0.00"]),
        ("province/34", " [Spent 30.00 340100]", &["170.00"]),
        (&app(FATHER), "", &["0.00", "170.00"]),
        ("institution/H41010000001", "", &["0.00", "170.00"]),
    ] {
        let events = fixture.feed(reader, from).await;
        assert_eq!(summary(&events), format!("Settled{postings}"), "{reader}");
        let Kind::Settled(paid) = kind(&events[0]) else { unreachable!("it was compared") };
        assert_eq!(paid.legs.iter().map(|leg| &leg.unused).collect::<Vec<_>>(), unused, "{reader}");
    }

    // A hold is past its time when the son applies for a transfer. The hospital does not hear who has
    // released it.
    cluster.done(hefei.set_insurance_status(SON, InsuranceStatus::Stopped)).await;
    let from = cluster.done(hospital.authorise_spend(FATHER, HOSPITAL, yuan("10.00"))).await.index + 1;
    cluster.later(Duration::from_secs(3_600));
    cluster.done(cluster.acting_as(Caller::person(SON)).apply_transfer(SON, NANJING)).await;
    let events = fixture.feed("institution/H41010000001", from).await;
    assert_eq!(summary(&events), "HoldReleased");
    // A tick may have been quicker.
    assert!(events[0].caller.is_none() || events[0].caller == Some((&Caller::Node).into()), "{events:?}");
    let ended = fixture.feed("province/41", from).await.pop().expect("events");
    assert_eq!((name(kind(&ended)).as_str(), ended.caller), ("RelationReleased", None));
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_stay_with_the_areas_of_their_moment() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    let [suzhou, nanjing, hefei] =
        [SUZHOU, NANJING, HEFEI].map(|area| cluster.acting_as(Caller::agency(area)));
    bind(cluster, yuan("400.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("100.00"))).await;
    let refund = |amount| hospital.refund(&paid.settled().expect("a payment").payment).only(yuan(amount));
    let early = fixture.feed("national", 1).await;

    cluster.done(suzhou.move_within_province(DAUGHTER, NANJING)).await;
    cluster.done(refund("1.00")).await;
    cluster.done(nanjing.set_insurance_status(DAUGHTER, InsuranceStatus::Stopped)).await;
    let applied = cluster.done(nanjing.apply_transfer(DAUGHTER, HEFEI)).await;
    let case = applied.case().expect("a case");
    cluster.done(hefei.accept_transfer(case)).await;
    cluster.done(nanjing.send_transfer(case)).await;
    // Money that comes meanwhile travels with the balance.
    cluster.done(refund("2.00")).await;
    cluster.done(nanjing.credit_account(DAUGHTER, yuan("7.00"), month(cluster))).await;
    cluster.done(hefei.receive_transfer(case)).await;
    cluster.done(hefei.complete_transfer(case)).await;
    cluster.done(refund("3.00")).await;

    for (reader, expected) in [
        // Suzhou has paid, so it clears the refunds. The account is no longer its business.
        ("agency/320500", "Settled [Spent 100.00 320500], PersonMoved, Refunded, Refunded, Refunded"),
        (
            "agency/320100",
            "PersonMoved, Refunded [GivenBack 1.00 320100], InsuranceStatusSet, \
             RelationReleased [Freed 301.00 320100], TransferApplied, TransferAccepted, \
             TransferSent [Sent 901.00 320100], Refunded, AccountCredited, TransferReceived, TransferCompleted",
        ),
        (
            "province/34",
            "TransferApplied, TransferAccepted, TransferSent, \
             TransferReceived [Received 910.00 340100] [Freed 910.00 340100], TransferCompleted, \
             Refunded [GivenBack 3.00 340100] [Freed 3.00 340100]",
        ),
    ] {
        assert_eq!(summary(&fixture.feed(reader, paid.index).await), expected, "{reader}");
    }
    assert_eq!(fixture.feed("national", 1).await[..early.len()], early, "the past does not change");
    fixture.cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn applications_are_between_the_donor_and_her_province() {
    let fixture = Fixture::new().await;
    let cluster = &fixture.cluster;
    let jiangsu = fixture.cluster.acting_as(Caller::province("32"));
    let hers = cluster.acting_as(Caller::person(DAUGHTER));
    let his = cluster.acting_as(Caller::person(FATHER));
    let relation = propose(cluster).await;
    cluster.done(his.accept_relation(&relation)).await;
    fixture.hold_externally().await;
    let apply = async |amount| {
        let success = cluster.done(hers.set_quota(&relation, yuan(amount))).await;
        assert!(matches!(success.raise(), Some(Raise::Applied(made)) if made.amount == amount));
        success.application().expect("an application").to_owned()
    };
    let debited = cluster.done(jiangsu.debit_available(DAUGHTER, DebitReason::Returned, "R-1")).await;
    assert_eq!(debited.debited().expect("a debit").amount, "1000.00");
    let application = apply("400.00").await;
    let funded = cluster.done(jiangsu.fund_application(&application, "F/1")).await;
    assert!(matches!(funded.raise(), Some(Raise::InForce(set)) if set.unused == "400.00"));
    cluster.done(jiangsu.decline_application(apply("900.00").await, DeclineReason::BalanceExceeded)).await;
    let soon = cluster.now() + Duration::from_secs(60);
    let last = cluster.done(jiangsu.fund_quota(&relation, yuan("5.00"), "F/2").expires_at(soon)).await.index;
    apply("1.00").await;

    // Ticks end the quota and the application. A feed that is open hears of it.
    let mut feed = fixture.reader("agency/320500").feed(Some(last));
    cluster.later(Duration::from_secs(700));
    let has_lapsed = |page: client::FeedPage| summary(&page.events).contains("ApplicationLapsed");
    while !has_lapsed(timeout(TIMEOUT, feed.next()).await.expect("in time").expect("a page")) {}

    let whole = "AccountDebited [Debited 1000.00 320500 outside], ApplicationMade, \
                 QuotaFunded [Funded 400.00 320500 outside], QuotaSet, ApplicationMade, ApplicationDeclined, \
                 QuotaFunded [Funded 5.00 320500 outside], QuotaSet, ApplicationMade, \
                 QuotaExpired [Freed 405.00 320500 outside], ApplicationLapsed";
    for (reader, is_hers) in [
        ("auditor", true),
        ("province/32", true),
        ("agency/320500", true),
        (&app(DAUGHTER), true),
        ("province/41", false),
        (&app(FATHER), false),
    ] {
        let expected = if is_hers { whole } else { "QuotaSet, QuotaSet, QuotaExpired" };
        assert_eq!(summary(&fixture.feed(reader, debited.index).await), expected, "{reader}");
        let client = fixture.reader(reader);
        let found = client.application(&application).await;
        let not_found = client.application("1-0").await;
        let not_found = not_found.expect_err("there is none").to_string();
        let expected = if is_hers { Ok(pb::ApplicationState::Funded) } else { Err(not_found) };
        assert_eq!(
            found.map(|other| other.value.state()).map_err(|error| error.to_string()),
            expected,
            "{reader}"
        );
    }
    let before = fixture.feed("province/32", 1).await;
    assert!(
        summary(&before).contains("AccountCredited [Credited 1000.00 320500],"),
        "the ledger kept it then"
    );
    fixture.cluster.node.shutdown().await;
}

/// The server-sent events of a feed, up to the id of this entry.
async fn sent_events(
    cluster: &SingleNode,
    headers: &[(&str, &str)],
    last: u64,
) -> Vec<(String, Option<serde_json::Value>)> {
    let response = Http::of(&cluster.node).await.request("GET", "/v1/feed?from_index=1", headers, "").await;
    assert_eq!(response.headers()["content-type"], "text/event-stream");
    let mut body = response.into_body();
    let mut bytes = Vec::new();
    while !bytes.ends_with(format!("id: {last}\n\n").as_bytes()) {
        let frame = timeout(TIMEOUT, body.frame()).await.expect("in time").expect("it goes on");
        bytes.extend_from_slice(frame.expect("a frame").data_ref().expect("data"));
    }
    let text = String::from_utf8(bytes).expect("UTF-8");
    let events = text.split("\n\n").filter_map(|event| event.strip_prefix("id: "));
    let read = |event: &str| match event.split_once("\ndata: ") {
        Some((id, data)) => (id.to_owned(), Some(serde_json::from_str(data).expect("JSON"))),
        None => (event.to_owned(), None),
    };
    events.map(read).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn over_http_a_feed_goes_on_behind_any_event() {
    let (_dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    let credit = |reference| {
        let credit = suzhou.book_credit(DAUGHTER, yuan("1.50"), pb::CreditKind::Interest, reference);
        credit.with_request_id(cluster.id()).prepare()
    };
    let booked = cluster.client.submit_batch(&[credit("A"), credit("B")]).await.remove(1);
    let last = booked.expect("an outcome").done().expect("done").index;
    let all = sent_events(&cluster, &[], last).await;
    let data: Vec<_> = all.iter().filter(|(_, data)| data.is_some()).cloned().collect();
    let (id, booked) = data.last().expect("events");
    let booked = booked.as_ref().expect("data");
    assert_eq!((id, &booked["event"]["credit_booked"]["reference"]), (&format!("{last}-1-1"), &"B".into()));
    assert_eq!(
        data[data.len() - 2].1.as_ref().expect("data")["postings"][0]["kind"],
        "POSTING_KIND_CREDITED"
    );

    // Within the last entry, no id leads back to events that the client has.
    for known in data.len() - 4..data.len() {
        let rest = sent_events(&cluster, &[("last-event-id", &data[known].0)], last).await;
        assert_eq!(rest, [&data[known + 1..], &[(last.to_string(), None)]].concat());
    }
    let rest = sent_events(&cluster, &[("last-event-id", &(last - 1).to_string())], last).await;
    assert_eq!(rest.iter().filter(|(_, data)| data.is_some()).count(), 4);
    let refused =
        Http::of(&cluster.node).await.request("GET", "/v1/feed", &[("last-event-id", "7-0")], "").await;
    assert_eq!(refused.status(), 400);
    cluster.node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_cut_off_sends_what_it_has_and_says_so() {
    let dir = tempfile::tempdir().expect("a folder");
    let mut nodes = Vec::new();
    for id in [32_000_001, 41_000_001] {
        let mut settings = settings(id, &dir.path().join(id.to_string()));
        settings.raft.election = Duration::from_secs(1);
        nodes.push(Node::start(settings).await.expect("it starts"));
    }
    let national = form(&nodes).await.acting_as(Caller::National).within(TIMEOUT);
    let last = national.register_area(SUZHOU).send().await.expect("an outcome").done().expect("done").index;
    // The follower stays. It never forgets who has led.
    let leader = nodes.iter().position(|node| node.consensus().leads()).unwrap_or(0);
    let leader = nodes.remove(leader);
    let follower = nodes.remove(0);
    client_of(&follower).reading(client::Consistency::AtLeast(last)).area(SUZHOU).await.expect("it is there");
    leader.kill().await;

    let mut stub = LedgerClient::connect(address(&follower)).await.expect("it listens");
    let mut feed = stub
        .feed(pb::FeedRequest { from_index: Some(1), ..Default::default() })
        .await
        .expect("a feed")
        .into_inner();
    let mut watch = stub.watch(pb::WatchRequest::default()).await.expect("a watch").into_inner();
    let mut next = 0;
    let ends = async {
        let feed = loop {
            match feed.message().await {
                Ok(message) => next = message.expect("no silent end").next,
                Err(status) => break status,
            }
        };
        loop {
            match watch.message().await {
                Ok(message) => assert!(message.is_some(), "no silent end"),
                Err(status) => return [feed, status],
            }
        }
    };
    let ends = timeout(TIMEOUT, ends).await.expect("both end");
    assert_eq!(ends.map(|status| proto::status::reason_of(&status)), [Some(Reason::NoLeader); 2]);
    assert!(next > last);
    follower.kill().await;
}
