//! Limits that no random history reaches in the time of a test. These states are made by hand, so
//! they are not audited.

use crate::stage::Stage;
use crate::stage::names::person;
use ledger::command::Expiry;
use ledger::rules::SetQuota;
use ledger::{At, Call, Caller, Fen, Outcome, Refusal, RelationId, Transaction, apply};

#[test]
fn a_donor_has_no_more_offers_than_the_account_counts() {
    let mut stage = Stage::new();
    let commands = [
        "world",
        "set-policy effective=now offers=yes",
        "insure A employee suzhou 1000",
        "insure B resident zhengzhou 0",
        "relate R A B parent 0",
    ];
    let out = stage.run(&commands).expect("valid commands");
    assert!(!out.contains("refused"), "{out}");

    let donor = stage.state.persons.find(person("A")).expect("enrolled");
    stage.state.persons[donor].account.as_mut().expect("310").offers = u16::MAX - 1;
    let relation = RelationId(stage.position("R").expect("a relation"));
    let quota = SetQuota { relation, amount: Fen::new(1).expect("a fen"), expiry: Expiry::Keep };
    let mut offer = |index| {
        let request = stage.request_id(None, stage.now.0);
        let caller = Caller::Person(person("A"));
        let call = Call::SetQuota(quota.clone());
        let transaction = Transaction { request, caller, not_after: None, signature: vec![], call };
        let answer = apply(&mut stage.state, At { index, stamp: stage.now }, &[transaction]).remove(0);
        (answer.outcome, stage.state.persons[donor].account.expect("310").offers)
    };
    assert!(matches!(offer(1_000), (Outcome::Done(_), u16::MAX)));
    assert_eq!(offer(1_001), (Outcome::Refused(Refusal::OffersFull, None), u16::MAX));
}
