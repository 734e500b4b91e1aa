//! The record of who has sent each decision (rule `request-sender`).

use crate::stage::Stage;
use crate::stage::names::area;
use ledger::rules::{ActivateRules, RegisterArea};
use ledger::{At, Call, Caller, Position, Reference, Sender, SenderKey, Senders, Transaction, codec, level};

fn text(text: &str) -> Reference {
    Reference::new(text).expect("a short text")
}

fn clerk(staff: &str, approver: Option<&str>) -> Sender {
    let serial = Some(text("41a296c441a296c441a296c441a296c441a296c4"));
    Sender { name: text("national"), serial, staff: Some(text(staff)), approver: approver.map(text) }
}

fn register() -> Call {
    RegisterArea { area: area("320900").expect("an area") }.into()
}

/// Applies an entry whose requests have these names and senders. Returns its index.
fn send(stage: &mut Stage, call: &Call, requests: &[(&str, Option<Sender>)]) -> u64 {
    let mut senders = Senders::default();
    let mut transactions = Vec::new();
    for (name, sender) in requests {
        let request = stage.request_id(Some(name), stage.now.0);
        let call = call.clone();
        transactions.push(Transaction {
            request,
            caller: Caller::National,
            not_after: None,
            signature: vec![],
            call,
        });
        senders.push(1, *sender);
    }
    let index = stage.state.position.index + 1;
    ledger::apply_with_senders(&mut stage.state, At { index, stamp: stage.now }, &transactions, &senders);
    index
}

fn world(level: u16) -> Stage {
    let mut stage = Stage::new();
    stage.run(&["world"]).expect("a world");
    send(&mut stage, &ActivateRules { level }.into(), &[("rules", None)]);
    stage
}

fn senders(stage: &Stage, index: u64, count: u16) -> Vec<Option<Sender>> {
    let sender = |offset| Some(stage.state.sender(stage.state.find_submission(Position { index, offset })?));
    (0..count).map(sender).collect()
}

#[test]
fn each_decision_has_its_sender_and_a_repeated_request_keeps_the_first() {
    let mut stage = world(level::SENDERS);
    let first = Some(clerk("c1", None));
    let second = Some(clerk("c2", Some("c1")));
    // Only the very first request is done. The others are refused, which is a decision, too.
    let one = send(&mut stage, &register(), &[("a", first), ("b", first), ("c", None), ("d", second)]);
    let two = send(&mut stage, &register(), &[("e", second), ("a", second), ("f", second), ("g", first)]);
    assert_eq!(senders(&stage, one, 5), [first, first, None, second, None]);
    assert_eq!(senders(&stage, two, 5), [second, None, second, first, None]);
    assert_eq!(senders(&stage, two + 1, 1), [None]);

    let state = &stage.state;
    let listed = |key, from| -> Vec<(u64, u16)> {
        let positions =
            state.submissions_with_key(key, from).map(|submission| state.submissions.key(submission));
        positions.map(|position| (position.index, position.offset)).collect()
    };
    let all = [(two, 3), (two, 2), (two, 0), (one, 3), (one, 0)];
    assert_eq!(listed(SenderKey::Name(text("national")), None), all);
    assert_eq!(listed(SenderKey::Staff(text("c1")), None), all, "approvals count");
    assert_eq!(listed(SenderKey::Staff(text("c2")), None), all[1..4]);
    assert_eq!(listed(SenderKey::Name(text("c1")), None), []);
    let from = |offset| state.find_submission(Position { index: two, offset });
    assert_eq!(listed(SenderKey::Staff(text("c2")), from(0)), all[2..4]);
    assert_eq!(listed(SenderKey::Staff(text("c2")), from(3)), [], "it is not one of this clerk's");
}

#[test]
fn the_digest_covers_senders_from_their_level_on() {
    let digest = |level, sender| {
        let mut stage = world(level);
        send(&mut stage, &register(), &[("a", sender)]);
        stage.state.digest
    };
    let first = Some(clerk("c1", None));
    assert_eq!(digest(level::SENDERS - 1, first), digest(level::SENDERS - 1, None));
    assert_ne!(digest(level::SENDERS, first), digest(level::SENDERS, Some(clerk("c2", None))));
}

#[test]
fn a_message_of_any_length_takes_one_small_record() {
    let mut stage = world(level::SENDERS);
    let names: Vec<String> = (0..100).map(|number| format!("r{number}")).collect();
    let sender = Some(Sender { staff: None, ..clerk("c1", None) });
    send(&mut stage, &register(), &[("first", sender)]);
    send(&mut stage, &register(), &names.iter().map(|name| (name.as_str(), sender)).collect::<Vec<_>>());
    let sizes: Vec<usize> = stage.state.submissions.iter().map(|row| codec::encode(&row).len() - 1).collect();
    assert_eq!(sizes, [34, 42]);
}
