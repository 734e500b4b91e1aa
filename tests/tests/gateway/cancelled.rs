//! Hospitals cancel a settlement more than once, and reverse cancellations. The aid goes back if the platform
//! has cancelled the settlement, and only then.

use super::hospital::{gateway_for, message, msgid, outstanding_aid};
use super::pass_through::incidents;
use super::platform::closed_port;
use super::retries::Deployment;
use super::send;
use futures::future::{join, join_all};
use rand::RngExt;
use serde_json::{Value, json};
use testbed::cluster::CONVERGE_TIMEOUT;
use testbed::poll;
use tests::harness::{rng, run};

/// The settlements that are cancelled by several messages at once.
const SETTLEMENTS: u32 = 30;

/// Settles, and sends a cancellation that never reaches the platform. Returns its data.
async fn lose_cancellation(deployment: &Deployment, paid: &str, cancel: &str) -> Value {
    assert!(deployment.settle(paid, "TEST-ID-1", "M1").await);
    let data = json!({"setl_id": "M1"});
    let wrong = gateway_for(&deployment.client, &format!("{}/lost", deployment.upstream));
    assert_eq!(send(&wrong, &message("2208", cancel, &data)).await, "", "the outcome is unknown");
    data
}

/// A donor would pay for a cancelled treatment if the first message took its refund back.
#[test]
fn a_cancellation_that_is_overtaken_takes_no_aid() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let [paid, first, second] = [1, 2, 3].map(msgid);
        assert!(deployment.settle(&paid, "TEST-ID-1", "M1").await);
        let data = json!({"setl_id": "M1"});
        let slow = gateway_for(&deployment.client, &format!("{}/late", deployment.upstream));
        let overtakes = async {
            let is_refunded = async || (outstanding_aid(&deployment.client, &paid).await == 0).then_some(());
            poll(CONVERGE_TIMEOUT, is_refunded).await.expect("the first message refunds the aid");
            let done = deployment.send("2208", &second, data.clone()).await;
            deployment.platform.late.notify_one();
            done
        };
        let cancel = message("2208", &first, &data);
        let (refused, done) = join(send(&slow, &cancel), overtakes).await;
        assert!(refused.contains(r#""infcode":-1"#) && done.contains(r#""infcode":0"#), "{refused} {done}");
        assert_eq!(outstanding_aid(&deployment.client, &paid).await, 0);
    });
}

/// The platform has never heard of the first message, so there is nothing to reverse.
#[test]
fn a_reversal_spares_the_cancellation_of_another_message() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let [paid, first, second] = [1, 2, 3].map(msgid);
        let data = lose_cancellation(&deployment, &paid, &first).await;
        let done = deployment.send("2208", &second, data).await;
        assert!(done.contains(r#""infcode":0"#), "{done}");
        let reversal = |original: &str| json!({"omsgid": original, "oinfno": "2208"});
        let refused = deployment.send("2601", &msgid(4), reversal(&first)).await;
        assert!(refused.contains(r#""infcode":-1"#), "{refused}");
        assert_eq!(
            (outstanding_aid(&deployment.client, &paid).await, deployment.platform.stands(&paid)),
            (0, false)
        );
        deployment.send("2601", &msgid(5), reversal(&second)).await;
        assert_eq!(
            (outstanding_aid(&deployment.client, &paid).await, deployment.platform.stands(&paid)),
            (2_000, true)
        );
    });
}

/// Two gateways get the same message, or the message and its reversal. One is held up on its way to the
/// platform.
#[test]
fn copies_at_two_gateways_cost_no_donor_money() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let slow = gateway_for(&deployment.client, &format!("{}/late", deployment.upstream));
        for (number, infno) in [(10, "2208"), (20, "2601")] {
            let [paid, cancel, reversal] = [1, 2, 3].map(|offset| msgid(number + offset));
            let visit = format!("M{number}");
            assert!(deployment.settle(&paid, "TEST-ID-1", &visit).await);
            let data = json!({"setl_id": visit, "omsgid": cancel, "oinfno": "2208"});
            let overtakes = async {
                let is_refunded =
                    async || (outstanding_aid(&deployment.client, &paid).await == 0).then_some(());
                poll(CONVERGE_TIMEOUT, is_refunded).await.expect("the first copy refunds the aid");
                deployment.send(infno, if infno == "2208" { &cancel } else { &reversal }, data.clone()).await;
                deployment.platform.late.notify_one();
            };
            join(send(&slow, &message("2208", &cancel, &data)), overtakes).await;
            assert_eq!(
                (outstanding_aid(&deployment.client, &paid).await, deployment.platform.stands(&paid)),
                (0, false),
                "{infno}"
            );
        }
    });
}

/// The platform refuses one copy, and the answer to the other one is lost.
#[test]
fn each_of_two_copies_at_the_same_time_counts() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let [paid, cancel] = [1, 2].map(msgid);
        assert!(deployment.settle(&paid, "TEST-ID-1", "M7").await);
        let cancel = message("2208", &cancel, &json!({"setl_id": "M7"}));
        let [lost, refused] = ["/lost", ""]
            .map(|path| gateway_for(&deployment.client, &format!("{}{path}", deployment.upstream)));
        join(send(&lost, &cancel), send(&refused, &cancel)).await;
        assert_eq!(
            outstanding_aid(&deployment.client, &paid).await,
            0,
            "the platform may have done the first"
        );
    });
}

/// The aid has gone back, and the platform still repeats its answer to the settlement.
#[test]
fn a_copy_of_a_settlement_is_not_paid_during_its_cancellation() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let [paid, cancel, again] = [1, 2, 3].map(msgid);
        let data = lose_cancellation(&deployment, &paid, &cancel).await;
        assert!(deployment.settle(&again, "TEST-ID-1", "M1").await, "it shows the aid of the first");
        deployment.send("2208", &cancel, data).await;
        assert_eq!(
            [
                outstanding_aid(&deployment.client, &paid).await,
                outstanding_aid(&deployment.client, &again).await
            ],
            [0, 0]
        );
    });
}

#[test]
fn a_reversal_that_does_not_reach_the_platform_takes_no_aid() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let [paid, cancel, reversal] = [1, 2, 3].map(msgid);
        assert!(deployment.settle(&paid, "TEST-ID-1", "M1").await);
        deployment.send("2208", &cancel, json!({"setl_id": "M1"})).await;
        let reversal = message("2601", &reversal, &json!({"omsgid": cancel, "oinfno": "2208"}));
        let (upstream, _socket) = closed_port();
        assert_eq!(
            send(&gateway_for(&deployment.client, &upstream), &reversal).await,
            "",
            "the hospital must ask again"
        );
        assert_eq!(
            (outstanding_aid(&deployment.client, &paid).await, deployment.platform.stands(&paid)),
            (0, false)
        );
    });
}

/// Only the platform knows why it refuses the reversal, so the operator must compare the books.
#[test]
fn a_cancellation_without_an_answer_or_a_reversal_is_reported() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let [paid, cancel, reversal] = [1, 2, 3].map(msgid);
        lose_cancellation(&deployment, &paid, &cancel).await;
        let gateway = gateway_for(&deployment.client, &deployment.upstream);
        let refused =
            send(&gateway, &message("2601", &reversal, &json!({"omsgid": cancel, "oinfno": "2208"}))).await;
        assert!(refused.contains(r#""infcode":-1"#), "{refused}");
        assert_eq!(incidents(&gateway, "aid_astray"), 1);
        assert_eq!(
            (outstanding_aid(&deployment.client, &paid).await, deployment.platform.stands(&paid)),
            (2_000, true)
        );
    });
}

/// The first answer is lost, and so is that of the same message when it is sent again.
#[test]
fn a_repeated_cancellation_can_be_reversed() {
    run(async |_| {
        let deployment = Deployment::start().await;
        let [paid, cancel, reversal] = [1, 2, 3].map(msgid);
        let data = lose_cancellation(&deployment, &paid, &cancel).await;
        let done = deployment.send("2208", &cancel, data).await;
        assert!(done.contains(r#""infcode":0"#) && !deployment.platform.stands(&paid), "{done}");
        deployment.send("2601", &reversal, json!({"omsgid": cancel, "oinfno": "2208"})).await;
        assert_eq!(
            (outstanding_aid(&deployment.client, &paid).await, deployment.platform.stands(&paid)),
            (2_000, true)
        );
    });
}

/// A hospital settles again, cancels, and reverses the cancellations, in any order and at the same time. Each
/// message takes one of three gateways.
#[test]
fn messages_at_the_same_time_leave_both_books_equal() {
    run(async |seed| {
        let deployment = Deployment::start().await;
        let gateways = [(); 3].map(|()| gateway_for(&deployment.client, &deployment.upstream));
        let mut rng = rng(seed, 0);
        let mut still_valid = 0;
        for number in 0..SETTLEMENTS {
            let [paid, again, first, second, last] = [0, 1, 2, 3, 4].map(|offset| msgid(number * 5 + offset));
            // The platform does not cancel visits that end in 7.
            let visit = format!("M{number}");
            assert!(deployment.settle(&paid, "TEST-ID-1", &visit).await);
            let fee = json!({"mdtrt_cert_no": "TEST-ID-1", "medfee_sumamt": 40, "mdtrt_id": visit});
            let cancel = |msgid| message("2208", msgid, &json!({"setl_id": visit}));
            let reverse = |msgid, infno| message("2601", &last, &json!({"omsgid": msgid, "oinfno": infno}));
            let mut messages = vec![message("2207", &again, &fee), cancel(&first), cancel(&first)];
            messages.extend([cancel(&second), reverse(&first, "2208"), reverse(&second, "2208")]);
            messages.retain(|_| rng.random_bool(0.6));
            let sent = messages
                .iter()
                .map(|message| (message, rng.random_range(0..8), rng.random_range(0..3_usize)))
                .collect::<Vec<_>>();
            let answers = join_all(sent.iter().map(async |(message, reads, gateway)| {
                // Reads of the ledger put the messages in another order each time.
                for _ in 0..*reads {
                    outstanding_aid(&deployment.client, &paid).await;
                }
                send(&gateways[*gateway], message).await
            }));
            let answers = answers.await;
            let stands = deployment.platform.stands(&paid);
            let expected = if stands { 2_000 } else { 0 };
            assert_eq!(outstanding_aid(&deployment.client, &visit).await, expected, "{sent:?} {answers:?}");
            still_valid += u32::from(stands);
            send(&gateways[0], &reverse(&paid, "2207")).await;
        }
        assert!(
            (SETTLEMENTS / 10..SETTLEMENTS).contains(&still_valid),
            "{still_valid} settlements still stood"
        );
    });
}
