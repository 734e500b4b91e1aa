//! After a correction, queries show records to those who have taken them over, and to no stranger.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, SUZHOU, ZHENGZHOU, bind, yuan};
use crate::feed::{Fixture, events, kind};
use crate::single_node::SingleNode;
use client::v1::{self as pb, event::Kind, transaction::Call};
use client::{Caller, InstitutionKind, Insurance, Prepared};

const NEW_ID: &str = "6f9619ff-8b86-4011-b42d-00c04fc96477";
const SUCCESSOR: &str = "H41010000002";

/// Sends a call for which the SDK has no method. It must be done.
async fn correct(cluster: &SingleNode, caller: Caller, call: Call) {
    let client = cluster.acting_as(caller);
    let head = client.register_area(SUZHOU).with_request_id(cluster.id()).transaction();
    let prepared = Prepared::new(&pb::Transaction { call: Some(call), ..head }).expect("a request id");
    client.submit(&prepared).await.expect("an outcome").done().expect("done");
}

/// The father pays with his daughter's quota. Returns the payment.
async fn pay(cluster: &SingleNode) -> String {
    bind(cluster, yuan("400.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let paid = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("98.60"))).await;
    paid.settled().expect("a payment").payment.clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_person_is_read_by_both_ids() {
    let scene = Fixture::new().await;
    let cluster = &scene.cluster;
    let payment = pay(&scene.cluster).await;
    let replace = pb::ReplaceId { person: FATHER.into(), new_id: NEW_ID.into(), file: "K-1".into() };
    correct(cluster, Caller::agency(ZHENGZHOU), Call::ReplaceId(replace)).await;

    for (reader, id) in [(FATHER, FATHER), (FATHER, NEW_ID), (NEW_ID, FATHER), (NEW_ID, NEW_ID)] {
        let app = scene.reader(&format!("platform:{reader}"));
        let person = app.person(id).await.expect("his own record").value;
        assert_eq!((person.person.as_str(), person.former_ids), (NEW_ID, vec![FATHER.to_owned()]));
        assert_eq!(app.payment(&payment).await.expect("his own payment").value.beneficiary, NEW_ID);
    }
    for stranger in ["province/34".to_owned(), format!("platform:{DAUGHTER}")] {
        assert!(scene.reader(&stranger).balances(NEW_ID).await.is_err(), "{stranger}");
    }
    let again = cluster.acting_as(Caller::agency(SUZHOU)).enrol_person(NEW_ID, Insurance::Employee, SUZHOU);
    assert!(cluster.send(again).await.done().is_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_owner_of_a_freed_id_sees_nothing_of_its_earlier_holder() {
    let scene = Fixture::new().await;
    let cluster = &scene.cluster;
    let payment = pay(&scene.cluster).await;
    let free = pb::FreeId { id: FATHER.into(), new_id: Some(NEW_ID.into()), file: "K-1".into() };
    correct(cluster, Caller::agency(ZHENGZHOU), Call::FreeId(free)).await;
    let owner = scene.reader(&format!("platform:{FATHER}"));
    assert_eq!(events(&owner, 1, cluster.index()).await, []);

    let suzhou = cluster.acting_as(Caller::agency(SUZHOU));
    cluster.done(suzhou.enrol_person(FATHER, Insurance::Resident, SUZHOU)).await;
    let person = owner.person(FATHER).await.expect("his own record").value;
    assert_eq!((person.person.as_str(), person.former_ids), (FATHER, vec![]));
    assert!(owner.payment(&payment).await.is_err());
    let seen = events(&owner, 1, cluster.index()).await;
    assert!(matches!(&seen[..], [only] if matches!(kind(only), Kind::PersonEnrolled(_))), "{seen:?}");

    let patient = scene.reader(&format!("platform:{NEW_ID}"));
    let seen = events(&patient, 1, cluster.index()).await;
    assert!(seen.iter().any(|event| matches!(kind(event), Kind::Settled(_))), "{seen:?}");
    assert!(matches!(seen.last().map(kind), Some(Kind::IdFreed(_))), "{seen:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_successor_reads_the_payments_of_the_old_code() {
    let scene = Fixture::new().await;
    let cluster = &scene.cluster;
    let payment = pay(&scene.cluster).await;
    let henan = cluster.acting_as(Caller::province("41"));
    cluster.done(henan.register_institution(SUCCESSOR, InstitutionKind::Hospital, ZHENGZHOU, true)).await;
    let successor = scene.reader(&format!("institution/{SUCCESSOR}"));
    assert!(successor.payment(&payment).await.is_err());

    let replace = pb::ReplaceInstitution {
        institution: HOSPITAL.into(),
        successor: SUCCESSOR.into(),
        file: "K-2".into(),
    };
    correct(cluster, Caller::province("41"), Call::ReplaceInstitution(replace)).await;
    assert_eq!(successor.payment(&payment).await.expect("it is shown").value.beneficiary, FATHER);
    assert_eq!(
        henan.institution(HOSPITAL).await.expect("it stays").value.successor.as_deref(),
        Some(SUCCESSOR)
    );
}
