//! A repeated request is answered with the current state of its payment, so that nobody has a reason to pay
//! twice.

use crate::family::{DAUGHTER, FATHER, HOSPITAL, populate, today, yuan};
use crate::single_node::sent;
use crate::support::single_node;
use client::{Caller, NotDone, Outcome, Payee, Reason};
use std::time::Duration;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reversed_payment_is_reversed_for_whoever_asks_again() {
    let (_dir, cluster) = single_node().await;
    populate(&cluster, yuan("500.00")).await;
    let hospital = cluster.acting_as(Caller::institution(HOSPITAL));
    let id = cluster.id();
    let payment =
        hospital.settle(DAUGHTER, HOSPITAL, yuan("1.00")).reference("B-2026/17").with_request_id(id);
    let paid = sent(payment.clone()).await.done().expect("done");
    assert!(paid.settled().expect("a settlement").covered());

    // The cashier meant 2.00, and uses the id again: the answer says that 1.00 was paid.
    let corrected = hospital.settle(DAUGHTER, HOSPITAL, yuan("2.00")).with_request_id(id);
    let Outcome::Refused(refusal) = sent(corrected.clone()).await else { panic!("one id, one payment") };
    assert_eq!(refusal.reason, Reason::RequestReused);
    let Some(Outcome::Done(first)) = refusal.first.as_deref() else { panic!("{refusal:?}") };
    assert_eq!((first.index, &first.events), (paid.index, &paid.events));
    assert!(
        refusal.to_string().ends_with(&format!("The first one was done at {}-0", paid.index)),
        "{refusal}"
    );

    // After the reversal, neither a retry nor a lookup by id returns "done".
    let reversal = cluster.done(hospital.reverse(id)).await;
    let reversed_by = format!("{}-{}", reversal.index, reversal.place);
    for outcome in [sent(payment).await, hospital.ask_again(id).await.expect("answered")] {
        let Outcome::Reversed { success, by } = &outcome else { panic!("{outcome:?}") };
        assert_eq!((success.index, by), (paid.index, &reversed_by));
        assert!(matches!(outcome.done(), Err(NotDone::Reversed { request, .. }) if request == id));
    }
    let Outcome::Refused(refusal) = sent(corrected).await else { panic!("one id, one payment") };
    let Some(Outcome::Reversed { by, .. }) = refusal.first.as_deref() else { panic!("{refusal:?}") };
    assert_eq!(*by, reversed_by);

    // Done does not mean covered: he has neither account nor quota.
    let his = cluster.done(hospital.settle(FATHER, HOSPITAL, yuan("3.00"))).await;
    assert!(!his.settled().expect("a settlement").covered());

    // Days later the id is too old, and the hospital finds its bill in that day's rows.
    let day = today(&cluster);
    cluster.later(Duration::from_secs(2 * 86_400));
    let late = hospital.settle(DAUGHTER, HOSPITAL, yuan("1.00")).with_request_id(id);
    let Outcome::Refused(refusal) = sent(late).await else { panic!("an old id pays nothing") };
    assert_eq!(refusal.reason, Reason::RequestExpired);
    let day =
        cluster.client.reconcile(Payee::Institution(HOSPITAL.into()), day).await.expect("answered").value;
    let rows: Vec<_> = day.rows.iter().map(|row| (row.reference.as_str(), row.is_refund)).collect();
    assert_eq!(rows, [("B-2026/17", false), ("B-2026/17", true), ("", false)]);
    let found = cluster.client.payment(&day.rows[0].payment).await.expect("answered").value;
    assert!(found.reversed && found.reference == "B-2026/17");
    cluster.node.shutdown().await;
}
