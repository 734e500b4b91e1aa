//! Requests with a signature. Before level 2 it is a part of the request, and from then on it means nothing.

use crate::stage::Stage;
use crate::stage::names::area;
use ledger::rules::{ActivateRules, RegisterArea};
use ledger::{Answer, At, Call, Caller, Outcome, Refusal, Transaction, apply, needs_signature};

/// Sends a request with this signature in an entry of its own.
fn send(stage: &mut Stage, request: &str, signature: &[u8]) -> (Answer, Transaction) {
    let area = area("320900").expect("an area");
    send_call(stage, request, signature, RegisterArea { area }.into())
}

fn send_call(stage: &mut Stage, request: &str, signature: &[u8], call: Call) -> (Answer, Transaction) {
    let request = stage.request_id(Some(request), stage.now.0);
    let caller = Caller::National;
    let transaction = Transaction { request, caller, not_after: None, signature: signature.to_vec(), call };
    let index = stage.state.position.index + 1;
    let answer = apply(&mut stage.state, At { index, stamp: stage.now }, std::slice::from_ref(&transaction));
    (answer.into_iter().next().expect("an answer"), transaction)
}

/// Compares levels 1 and 2 (rule `earlier-signature`).
#[test]
fn a_request_gets_its_answer_again_with_or_without_its_signature() {
    let mut stage = Stage::new();
    stage.run(&["world"]).expect("a world");
    let reused = Outcome::Refused(Refusal::RequestReused, None);
    assert!(!send(&mut stage, "old", &[7]).0.repeated);
    assert!(send(&mut stage, "old", &[7]).0.repeated);
    assert_eq!(send(&mut stage, "old", &[]).0.outcome, reused);

    send_call(&mut stage, "rules", &[], ActivateRules { level: 2 }.into());
    assert_eq!(stage.state.rule_level(), 2);
    let (answer, transaction) = send(&mut stage, "old", &[7]);
    assert!(answer.repeated && needs_signature(&stage.state, &transaction));
    assert_eq!(send(&mut stage, "old", &[8]).0.outcome, reused);
    assert!(!send(&mut stage, "new", &[7]).0.repeated);
    for signature in [&[][..], &[7], &[8, 9]] {
        let (answer, transaction) = send(&mut stage, "new", signature);
        assert!(answer.repeated && !needs_signature(&stage.state, &transaction));
    }
}
