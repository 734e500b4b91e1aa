//! Authorization: certificates decide which callers and records are open to their holder.

use crate::nation::{HOSPITAL, Nation, PERSON};
use client::{Caller, Error, InstitutionKind, Insurance, Outcome, Success};
use proto::v1::query_client::QueryClient;
use proto::v1::{GetActivityRequest, Reason};

/// The receipt of a call that is allowed.
pub fn done(result: Result<Outcome, Error>) -> Success {
    result.expect("it is allowed").done().expect("it is done")
}

/// The error of a call that the certificate does not allow.
pub fn is_not_theirs(result: Result<Outcome, Error>) -> bool {
    matches!(result, Err(Error::Rejected { reason: Some(Reason::CallerNotYours), .. }))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_carries_only_callers_that_its_sender_speaks_for() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let client = |text: &str| nation.client(&node, &[text]);
    nation.register_hospital(&node).await;
    let callers = [
        Caller::National,
        Caller::province("32"),
        Caller::province("41"),
        Caller::agency("320500"),
        Caller::agency("410100"),
        Caller::institution(HOSPITAL),
        Caller::institution("H41010000001"),
        Caller::person(PERSON),
    ];
    let hospital = format!("institution/{HOSPITAL}");
    for (text, speaks) in [
        ("national", [true, false, false, false, false, false, false, false]),
        ("province/32", [false, true, false, true, false, true, false, false]),
        ("agency/320500", [false, false, false, true, false, true, false, false]),
        ("staff/national/li.na", [true, false, false, false, false, false, false, false]),
        ("staff/32/li.na", [false, true, false, true, false, false, false, false]),
        ("staff/320500/li.na", [false, false, false, true, false, false, false, false]),
        ("gateway/32", [false, false, false, false, false, true, false, false]),
        (&hospital, [false, false, false, false, false, true, false, false]),
        ("platform", [false, false, false, false, false, false, false, true]),
    ] {
        for (caller, speaks) in callers.iter().zip(speaks) {
            let result = client(text).acting_as(caller.clone()).activate_wallet(PERSON).send().await;
            assert_eq!(!is_not_theirs(result), speaks, "{text} as {caller:?}");
        }
        // In a batch each transaction stands for itself.
        let batch: Vec<_> = callers
            .iter()
            .map(|caller| client(text).acting_as(caller.clone()).activate_wallet(PERSON).prepare())
            .collect();
        let result = client(text).submit_batch(&batch).await;
        for ((caller, speaks), result) in callers.iter().zip(speaks).zip(result) {
            let refused = matches!(&result, Err(Error::Malformed { field, .. }) if field == "caller");
            assert_eq!(!refused, speaks, "{text} as {caller:?} in a batch: {result:?}");
        }
    }
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_is_anothers_and_what_is_not_there_get_the_same_answer() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let client = |text: &str| nation.client(&node, &[text]);
    let national = client("national").acting_as(Caller::National);
    done(national.register_area("320500").send().await);
    let agency = client("agency/320500").acting_as(Caller::agency("320500"));
    done(agency.enrol_person(PERSON, Insurance::Employee, "320500").send().await);
    let app = client("platform");
    for (who, sees) in [
        (client("national"), true),
        (client("auditor"), true),
        (client("province/32"), true),
        (client("agency/320500"), true),
        (app.acting_as(Caller::person(PERSON)), true),
        (app.acting_as(Caller::person("0193f5a0-0000-7000-8000-000000000009")), false),
        (app, false),
        (client("province/41"), false),
        (client("agency/320100"), false),
        (client("institution/H32050000001"), false),
    ] {
        let found = who.person(PERSON).await;
        let not_found = who.person("0193f5a0-0000-7000-8000-00000000000a").await;
        let not_found = not_found.expect_err("nobody").to_string();
        match found {
            Ok(_) => assert!(sees, "{who:?}"),
            Err(error) => assert!(!sees && error.to_string() == not_found, "{who:?}: {error}"),
        }
        let balances = who.balances(PERSON).await;
        assert_eq!(balances.is_ok(), sees, "{who:?}: {balances:?}");
    }
    // Watchers get only the decisions that concern them.
    for (text, sees) in [("auditor", true), ("agency/320500", true), ("agency/320100", false)] {
        let mut watch = client(text).watch(1);
        let last = node.state().applied().index();
        let mut callers = Vec::new();
        while let Some(entry) = watch.next_until(last).await.expect("entries") {
            callers.extend(entry.decisions.into_iter().map(|decision| decision.caller));
        }
        assert_eq!(callers.contains(&Caller::agency("320500")), sees, "{text}: {callers:?}");
        assert_eq!(callers.contains(&Caller::National), text == "auditor", "{text}");
    }
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_latest_payments_are_listed_for_those_who_may_see_them() {
    let nation = Nation::new();
    let node = nation.formed().await;
    let client = |text: &str| nation.client(&node, &[text]);
    let institution = format!("institution/{HOSPITAL}");
    let everybody =
        nation.client(&node, &["national", "province/32", "agency/320500", "platform", &institution]);
    let acting_as = |caller| everybody.acting_as(caller);
    let agency = acting_as(Caller::agency("320500"));
    let month = node.state().applied().time.month();
    let month = format!("{:04}-{:02}", month.year, month.month);
    let yuan = |text: &str| text.parse().expect("an amount");
    for call in [
        acting_as(Caller::National).register_area("320500").prepare(),
        acting_as(Caller::National).set_account_keeping("32", std::time::UNIX_EPOCH, false).prepare(),
        acting_as(Caller::province("32"))
            .register_institution(HOSPITAL, InstitutionKind::Hospital, "320500", true)
            .prepare(),
        agency.enrol_person(PERSON, Insurance::Employee, "320500").prepare(),
        agency.credit_account(PERSON, yuan("100.00"), month).prepare(),
        acting_as(Caller::person(PERSON)).activate_wallet(PERSON).prepare(),
        acting_as(Caller::institution(HOSPITAL)).settle(PERSON, HOSPITAL, yuan("20.00")).prepare(),
    ] {
        done(everybody.submit(&call).await);
    }
    for (text, seen) in [("auditor", 1), ("province/32", 1), ("province/41", 0), ("operator", 0)] {
        let mut query = QueryClient::new(client(text).channel());
        let found = query.get_activity(GetActivityRequest { latest: 9, ..Default::default() }).await;
        assert_eq!(found.expect("allowed").into_inner().latest.len(), seen, "{text}");
    }
    node.shutdown().await;
}
