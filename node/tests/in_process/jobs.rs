//! Names for one job: whose records they reach, what they may sign, and who may issue them. `rights` has
//! their transaction types and methods.

use crate::nation::{HOSPITAL, Nation, PERSON, name};
use crate::permissions::{done, is_not_theirs};
use client::proof::may_sign_call;
use client::trust::{Keyring, Purpose};
use client::v1::ledger_client::LedgerClient;
use client::v1::query_client::QueryClient;
use client::v1::transaction::Call;
use client::v1::{self as pb, DebitAccount, DebitReason, Reason};
use client::{Caller, Error, InstitutionKind, Insurance, Payee, RequestId, Side, Yuan};
use node::Node;
use node::trust::issue::{Authority, DAY, validity_from_now};
use std::fs;
use tonic::{Code, Request};

const FOREIGN_HOSPITAL: &str = "H41010000001";
const STRANGER: &str = "0193f5a0-0000-7000-8000-00000000000a";

fn yuan(text: &str) -> Yuan {
    text.parse().expect("an amount")
}

fn debit(reason: DebitReason) -> DebitAccount {
    DebitAccount {
        person: PERSON.into(),
        amount: Some("1.00".into()),
        reason: reason.into(),
        reference: "1".into(),
    }
}

/// Insures a person in Suzhou, who pays once there and once in Zhengzhou, through the gateways. Returns both
/// payments.
async fn pay_in_two_provinces(nation: &Nation, node: &Node) -> [String; 2] {
    let client = |name: &str, caller| nation.client(node, &[name]).acting_as(caller);
    nation.register_hospital(node).await;
    done(client("staff/national/wang", Caller::National).register_area("410100").send().await);
    crate::single_node::keep_in_ledger(&client("staff/national/wang", Caller::National), &["32"]).await;
    let henan = client("staff/41/zhang", Caller::province("41"));
    done(
        henan.register_institution(FOREIGN_HOSPITAL, InstitutionKind::Hospital, "410100", true).send().await,
    );
    let clerk = client("staff/320500/li", Caller::agency("320500"));
    let month = node.state().applied().time.month();
    done(clerk.enrol_person(PERSON, Insurance::Employee, "320500").send().await);
    done(
        clerk
            .credit_account(PERSON, yuan("100.00"), format!("{:04}-{:02}", month.year, month.month))
            .send()
            .await,
    );
    done(clerk.activate_wallet(PERSON).send().await);

    let pay = async |gateway: &str, code: &str| {
        let paid =
            client(gateway, Caller::institution(code)).settle(PERSON, code, yuan("20.00")).send().await;
        done(paid).settled().expect("a payment").payment.clone()
    };
    [pay("gateway/32", HOSPITAL).await, pay("gateway/41", FOREIGN_HOSPITAL).await]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_reaches_only_the_records_of_its_own_agency() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let payments = pay_in_two_provinces(&nation, &node).await;
    for (names, sees_person, sees_payments) in [
        (&["staff/national/wang"][..], true, [true, true]),
        (&["staff/32/li"], true, [true, true]),
        (&["staff/320500/li"], true, [true, true]),
        (&["reader/32"], true, [true, true]),
        (&["reader/320500/li"], true, [true, true]),
        (&["reader/320100"], false, [false, false]),
        (&["reader/41"], false, [false, true]),
        (&["staff/410100/zhang"], false, [false, true]),
        (&["gateway/32"], false, [true, false]),
        (&["gateway/41"], false, [false, true]),
        (&["bridge/32"], false, [false, false]),
        (&["loader/32"], true, [false, false]),
        (&["loader/320500"], true, [false, false]),
        (&["loader/320100"], false, [false, false]),
        (&["loader/32", "reader/11"], true, [false, false]),
        // The second name opens the methods, but not to the first one.
        (&["bridge/32", "reader/11"], false, [false, false]),
        (&["bridge/32", "gateway/41"], false, [false, true]),
    ] {
        let client = nation.client(&node, names);
        assert_eq!(client.person(PERSON).await.is_ok(), sees_person, "{names:?}");
        for (payment, sees) in payments.iter().zip(sees_payments) {
            assert_eq!(client.payment(payment).await.is_ok(), sees, "{names:?}: {payment}");
        }
    }

    // A gateway finds a patient's payments in its own province, and does not learn who is enrolled.
    for (gateway, person, expected) in [
        ("gateway/32", PERSON, &payments[..1]),
        ("gateway/41", PERSON, &payments[1..]),
        ("gateway/11", PERSON, &[]),
        ("gateway/32", STRANGER, &[]),
    ] {
        let listed = nation.client(&node, &[gateway]).payments(person, Side::Beneficiary).all().await;
        let listed: Vec<String> = listed.expect("a list").into_iter().map(|found| found.payment).collect();
        assert_eq!(listed, expected, "{gateway}");
    }
    let gateway = nation.client(&node, &["gateway/32"]);
    let day = node::wire::format_day(node.state().applied().time.day());
    gateway.reconcile(Payee::Institution(HOSPITAL.into()), day.clone()).await.expect("its own hospital");
    gateway.reconcile(Payee::Area("320500".into()), day).await.expect_err("an area");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_job_sends_and_forecasts_only_what_one_of_its_names_may() {
    let nation = Nation::new();
    let node = nation.formed().await;
    pay_in_two_provinces(&nation, &node).await;
    for (names, may_pay) in [
        (&["gateway/32"][..], true),
        (&["gateway/41"], false),
        (&["loader/32"], false),
        (&["loader/320500"], false),
        (&["staff/32/li"], false),
        (&["staff/320500/li"], false),
        (&["reader/32", "gateway/41"], false),
        (&["staff/32/li", "institution/H32050000002"], false),
    ] {
        let hospital = nation.client(&node, names).acting_as(Caller::institution(HOSPITAL));
        let bill = || hospital.settle(PERSON, HOSPITAL, yuan("1.00"));
        let forecast = bill().forecast().await.map(|read| read.value);
        assert_eq!([is_not_theirs(forecast), is_not_theirs(bill().send().await)], [!may_pay; 2], "{names:?}");
    }

    let province = Caller::province("32");
    for (names, caller, reason, may_debit) in [
        (&["bridge/32"][..], &province, DebitReason::Returned, true),
        (&["bridge/32"], &province, DebitReason::Correction, false),
        (&["bridge/32"], &Caller::agency("320500"), DebitReason::Returned, false),
        (&["loader/32"], &province, DebitReason::Returned, false),
        (&["bridge/41"], &province, DebitReason::Returned, false),
        (&["bridge/32", "staff/41/zhang"], &province, DebitReason::Correction, false),
        (&["gateway/32", "reader/32"], &province, DebitReason::Returned, false),
        (&["staff/320500/li"], &province, DebitReason::Correction, false),
        (&["staff/32/li"], &Caller::agency("320500"), DebitReason::Correction, true),
    ] {
        let sent = nation.client(&node, names).acting_as(caller.clone()).call(debit(reason)).send().await;
        assert_eq!(!is_not_theirs(sent), may_debit, "{names:?} as {caller:?}: {reason:?}");
        let signer: Vec<_> = names.iter().map(|text| name(text)).collect();
        let may_sign = may_sign_call(&signer, caller, &Call::DebitAccount(debit(reason)));
        assert_eq!(may_sign, may_debit, "the seal of {names:?} as {caller:?}: {reason:?}");
    }

    let reader = nation.client(&node, &["reader/32"]).acting_as(province);
    let sent = reader.call(debit(DebitReason::Returned)).send().await;
    assert!(matches!(sent, Err(Error::Rejected { reason: Some(Reason::MethodNotYours), .. })), "{sent:?}");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_loader_follows_the_money_and_its_own_transactions_but_no_payment() {
    let nation = Nation::new();
    let node = nation.formed().await;
    pay_in_two_provinces(&nation, &node).await;
    let last = node.state().applied().index();
    for (names, sees_payments) in [
        (&["loader/32"][..], false),
        (&["loader/320500"], false),
        (&["loader/32", "reader/11"], false),
        (&["loader/320500", "reader/32"], true),
    ] {
        let client = nation.client(&node, names);
        let mut feed = client.feed(Some(1));
        let mut events = Vec::new();
        while feed.next_index() <= Some(last) {
            events.extend(feed.next().await.expect("a page").events);
        }
        let postings = events.iter().flat_map(|event| &event.postings);
        let amounts: Vec<&str> = postings.map(|posting| posting.amount.as_str()).collect();
        assert_eq!(amounts, ["100.00", "20.00", "20.00"], "{names:?}");
        let events = format!("{events:?}");
        for word in ["Settled", HOSPITAL, FOREIGN_HOSPITAL] {
            assert_eq!(events.contains(word), sees_payments, "{names:?}: {events}");
        }

        let mut watch = client.watch(1).by_party().with_transactions().with_seals();
        let mut entries = String::new();
        while let Some(entry) = watch.next_until(last).await.expect("an entry") {
            entries += &format!("{entry:?}");
        }
        assert!(entries.contains("EnrolPerson"), "{names:?}: {entries}");
        for word in ["Settle", "CreditAccount"] {
            assert_eq!(entries.contains(word), sees_payments, "{names:?}: {entries}");
        }
    }
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_of_staff_sends_in_her_own_name_and_may_name_an_approver() {
    let nation = Nation::new();
    let node = nation.formed().await;
    pay_in_two_provinces(&nation, &node).await;
    let send = async |names: &[&str], key: &'static str, id: &str| {
        let transaction = pb::Transaction {
            request_id: RequestId::fresh().to_string(),
            caller: Some((&Caller::province("32")).into()),
            call: Some(Call::DebitAccount(debit(DebitReason::Returned))),
            ..Default::default()
        };
        let mut request = Request::new(pb::SubmitRequest { transaction: Some(transaction), seal: None });
        request.metadata_mut().insert(key, id.parse().expect("a value"));
        let answer = LedgerClient::new(nation.client(&node, names).channel()).submit(request).await;
        answer.map(|answer| answer.into_inner().result.expect("a result"))
    };
    for (names, key, id, code) in [
        (&["staff/32/li"][..], proto::STAFF, "wang", Code::InvalidArgument),
        (&["staff/32/li"], proto::APPROVER, "li", Code::InvalidArgument),
        (&["bridge/32"], proto::STAFF, "wang", Code::InvalidArgument),
        (&["bridge/32"], proto::APPROVER, "wang", Code::InvalidArgument),
        (&["staff/32/li", "province/41"], proto::STAFF, "wang", Code::PermissionDenied),
    ] {
        let refused = send(names, key, id).await.expect_err(key);
        assert_eq!(refused.code(), code, "{names:?} with {key}: {refused:?}");
    }

    let result = send(&["staff/32/li"], proto::APPROVER, "wang").await.expect("allowed");
    let decision = format!("{}-{}", result.index, result.place);
    for (text, sees) in
        [("reader/32", true), ("staff/32/wang", true), ("reader/41", false), ("bridge/32", false)]
    {
        let request = pb::GetDecisionRequest { decision: decision.clone(), ..Default::default() };
        let found = QueryClient::new(nation.client(&node, &[text]).channel()).get_decision(request).await;
        let sender = found.ok().and_then(|found| found.into_inner().decision?.sender);
        let expected = sees.then(|| ("staff/32/li".to_owned(), "wang".to_owned()));
        assert_eq!(sender.map(|sender| (sender.name, sender.approver)), expected, "{text}");
    }
    node.shutdown().await;
}

#[test]
fn a_province_issues_the_certificates_of_its_own_jobs_only() {
    let nation = Nation::new();
    let own =
        Authority::create(&nation.path("jiangsu"), "gongji", validity_from_now(DAY)).expect("an authority");
    for (text, is_accepted) in [
        ("gateway/32", true),
        ("bridge/32", true),
        ("loader/320500", true),
        ("loader/41", false),
        ("reader/320500", true),
        ("staff/32/li", true),
        ("gateway/41", false),
        ("staff/410100/zhang", false),
        ("staff/national/wang", false),
    ] {
        let folder = nation.certificate_of(&own, "client", &[text], validity_from_now(DAY));
        fs::copy(nation.path("jiangsu/ca.crt"), folder.join("32.crt")).expect("copied");
        let keys = Keyring::open(folder).expect("a keyring").keys();
        assert_eq!(keys.authorities().own(keys.pair(&Purpose::Read)).is_ok(), is_accepted, "{text}");
    }
}

#[test]
fn of_several_certificates_the_one_with_the_most_rights_for_the_purpose_is_used() {
    let nation = Nation::new();
    let folder = nation.certificate("all", &["platform"]);
    let add = |text: &str| {
        let single = nation.certificate("single", &[text]);
        for extension in ["crt", "key"] {
            let file = format!("{}.{extension}", text.replace('/', "-"));
            fs::copy(single.join("own").with_extension(extension), folder.join(file)).expect("copied");
        }
    };
    let purposes = [
        Purpose::Caller(Caller::province("32")),
        Purpose::Caller(Caller::institution(HOSPITAL)),
        Purpose::Read,
    ];
    for (added, expected) in [
        ("reader/32", ["reader/32", "reader/32", "reader/32"]),
        ("bridge/32", ["bridge/32", "reader/32", "reader/32"]),
        ("gateway/32", ["bridge/32", "gateway/32", "reader/32"]),
        ("staff/32/li", ["staff/32/li", "gateway/32", "reader/32"]),
        ("province/32", ["province/32", "province/32", "province/32"]),
    ] {
        add(added);
        let keys = Keyring::open(&folder).expect("a keyring").keys();
        assert_eq!(purposes.each_ref().map(|purpose| keys.pair(purpose).names[0].to_string()), expected);
    }
}
