//! The bytes of payments, with prost and without it.

use super::values::{Chance, Random};
use super::*;
use ledger::{Answer, Hint, Outcome};

/// The facts that most payments have. Those with others are written by prost.
fn ordinary(Invoice { reference, bill, total, fund, .. }: Invoice) -> Invoice {
    Invoice { reference, bill, total, fund, ..Invoice::default() }
}

/// Payments and refunds have a writer of their own, whose bytes must be those of prost.
#[test]
fn a_decision_has_the_same_bytes_by_both_ways() {
    proptest!(|(seed in any::<u64>())| {
            let from = &mut Chance::wide(seed);
            let (mut spend, at): (Spend, Position) = Random::random(from);
            let rare = Call::Settle(Settle(spend.clone()));
            spend.invoice = spend.invoice.map(|invoice| Box::new(ordinary(*invoice)));
            let (own, cash) = Random::random(from);
            let payment = PaymentId(at);
    let legs = Vec::random(from);
    let skipped = Vec::new();
            let own_skipped = Random::random(from);
            let settled = Event::Settled { payment, hold: None, premium: None, own, legs: legs.into(), cash, skipped, own_skipped };
            let paid = Transaction {
                request: text::request_id(REQUEST).expect("well-formed"),
                caller: Caller::Institution(spend.institution),
                not_after: None,
                signature: Vec::new(),
                call: Call::Settle(Settle(spend)),
            };
            let caller = Random::random(from);
    let (not_after, signature) = Random::random(from);
            let other = Transaction { caller, not_after, signature, ..paid.clone() };
            let rare = Transaction { call: rare, ..paid.clone() };
            let done = Answer::new(at, Outcome::Done(vec![settled].into()));
            let answers = [
                Answer::new(at, Outcome::Done(crate::events::random_events(from).into())),
                Answer::new(at, Outcome::Refused(Refusal::NotCovered, Some(Hint::AtMost(own)))),
                Answer { repeated: true, ..done.clone() },
                Answer { reversed_by: Some(at), ..done.clone() },
                done,
            ];
            for (transaction, answer) in answers.iter().flat_map(|answer| [(&paid, answer), (&other, answer), (&rare, answer)]) {
                let mut written = Vec::new();
                append_decision(transaction, answer, &mut written);
                let message = pb::Decision {
                    transaction: Some(transaction_to_proto(transaction)),
                    ..decision_to_proto(transaction.caller, transaction.request, answer)
                };
                prop_assert_eq!(written, prost::Message::encode_to_vec(&message));
            }
        });
}
