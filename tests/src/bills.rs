//! Checks that each bill has the aid of its highest revision. It adds up the money in the events, and uses
//! none of the ledger's rules, which the reference ledger shares with the nodes.

use client::v1::event::Kind;
use client::v1::transaction::Call;
use client::{Decision, Entry, Outcome, Success, Yuan};
use ledger::id::{Institution, Reference};
use ledger::query::bill;
use ledger::state::Issuer;
use ledger::{Caller, State};
use node::wire;
use std::cmp::Ordering;
use std::collections::{BTreeMap, HashSet};
use testbed::checker::Violations;

/// What a payment has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Case {
    /// A revision has paid aid from accounts in the ledger.
    PaidFromLedger,
    /// A revision has paid aid, at least in part from an externally held account.
    PaidExternally,
    RefundedInPart,
    Cancelled,
    /// A revision has undone a refund or a cancellation.
    Undone,
    /// A revision came after a higher one.
    Late,
    /// A revision came again, with another request id.
    Repeated,
    /// A payment was made with `settle`.
    Settled,
}

/// How often each case has occurred.
pub type Cases = BTreeMap<Case, u64>;

/// A bill, or a revision that asks for this aid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Bill {
    revision: u32,
    /// In fen.
    aid: i128,
}

impl Bill {
    /// Returns true if a revision may change a bill in this way.
    fn may_become(self, after: Bill, asked: Bill, is_exact: bool) -> bool {
        if asked.revision <= self.revision {
            return after == self;
        }
        let least = if is_exact { asked.aid } else { asked.aid.min(self.aid) };
        after.revision == asked.revision && (least..=asked.aid).contains(&after.aid)
    }
}

/// The bills of a log. Nothing but their revisions may have changed them.
#[derive(Debug, Default)]
pub struct BillChecker {
    bills: BTreeMap<(Institution, Reference), Bill>,
    /// The relations whose quotas a province has funded from its own book.
    funded: HashSet<String>,
    violations: Violations,
    pub cases: Cases,
}

impl BillChecker {
    /// Follows all entries of a ledger, which must have their transactions.
    pub fn new(entries: &[Entry]) -> BillChecker {
        let mut checker = BillChecker::default();
        for decision in entries.iter().flat_map(|entry| &entry.decisions) {
            checker.follow(decision);
        }
        checker
    }

    /// The violations of the entries, and those of the state after them.
    pub fn check(&self, state: &State) -> Violations {
        let mut violations = self.violations.clone();
        for (&(institution, number), expected) in &self.bills {
            let stored = bill::find(state, Issuer::Institution(institution), number)
                .map(|stored| Bill { revision: stored.revision, aid: stored.aid.get().into() });
            if stored != Some(*expected) {
                violations.push(format!("bill {} ends as {stored:?}, not as {expected:?}", number.as_str()));
            }
        }
        violations
    }

    fn follow(&mut self, decision: &Decision) {
        let Outcome::Done(success) = &decision.outcome else { return };
        let transaction = decision.transaction.as_ref().expect("the entries have their transactions");
        match &transaction.call {
            Some(Call::FundQuota(call)) => {
                self.funded.insert(call.relation.clone());
            }
            Some(Call::Settle(_)) => *self.cases.entry(Case::Settled).or_default() += 1,
            Some(Call::ReviseBill(_)) => {
                let decided = wire::transaction_from_proto(transaction).expect("a well-formed transaction");
                if let Caller::Institution(institution) = decided.caller
                    && let ledger::Call::ReviseBill(call) = &decided.call
                {
                    let asked = Bill { revision: call.revision, aid: call.amount.get().into() };
                    self.revise((institution, call.bill), asked, call.exact, success);
                }
            }
            _ => {}
        }
    }

    fn revise(&mut self, key: (Institution, Reference), asked: Bill, is_exact: bool, success: &Success) {
        let before = self.bills.get(&key).copied().unwrap_or_default();
        let moved: i128 = events(success).map(aid_moved).sum();
        let after = Bill { revision: before.revision.max(asked.revision), aid: before.aid + moved };
        self.bills.insert(key, after);

        let answer =
            success.bill_revised().map(|answer| Bill { revision: answer.revision, aid: fen(&answer.aid) });
        if !before.may_become(after, asked, is_exact) || answer != Some(after) {
            self.violations.push(format!(
                "bill {} was {before:?}, is asked to be {asked:?}, and becomes {after:?}: {success:?}",
                key.1.as_str()
            ));
        }

        let case = match (asked.revision.cmp(&before.revision), moved.cmp(&0)) {
            (Ordering::Less, _) => Case::Late,
            (Ordering::Equal, _) => Case::Repeated,
            (Ordering::Greater, Ordering::Equal) => return,
            (Ordering::Greater, Ordering::Less) if after.aid == 0 => Case::Cancelled,
            (Ordering::Greater, Ordering::Less) => Case::RefundedInPart,
            (Ordering::Greater, Ordering::Greater) => match success.settled() {
                Some(paid) if paid.legs.iter().any(|leg| self.funded.contains(&leg.relation)) => {
                    Case::PaidExternally
                }
                Some(_) => Case::PaidFromLedger,
                None => Case::Undone,
            },
        };
        *self.cases.entry(case).or_default() += 1;
    }
}

fn events(success: &Success) -> impl Iterator<Item = &Kind> {
    success.events.iter().filter_map(|event| event.kind.as_ref())
}

/// The fen that an event takes from relatives. It is negative for a refund.
fn aid_moved(event: &Kind) -> i128 {
    match event {
        Kind::Settled(paid) => paid.legs.iter().map(|leg| fen(&leg.amount)).sum(),
        Kind::RefundUndone(undone) => undone.legs.iter().map(|leg| fen(&leg.amount)).sum(),
        Kind::Refunded(refunded) => refunded.legs.iter().map(|leg| -fen(&leg.amount)).sum(),
        _ => 0,
    }
}

fn fen(amount: &str) -> i128 {
    amount.parse::<Yuan>().expect("an amount").fen().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use client::v1;
    use std::time::UNIX_EPOCH;
    use workload::{Revision, yuan};

    const PATIENT: &str = "6f9619ff-8b86-4011-b42d-00c04fc964ff";

    /// An exact revision that moves so many fen, and is answered with a revision and its aid.
    fn revision(number: u32, asked: u64, moved: i64, answer: (u32, u64)) -> Decision {
        let first = Revision::first(PATIENT, workload::hospital("320500"), "B1".into(), asked);
        let (caller, Call::ReviseBill(first)) = first.into_request() else { unreachable!() };
        let call = Call::ReviseBill(v1::ReviseBill { revision: number, exact: true, ..first });
        let transaction = workload::transaction((caller.clone(), call));

        let amount = yuan(moved.unsigned_abs()).to_string();
        let money = if moved < 0 {
            let legs = vec![v1::LegRefunded { amount, ..Default::default() }];
            Kind::Refunded(v1::Refunded { legs, ..Default::default() })
        } else {
            let legs = vec![v1::LegPaid { amount, ..Default::default() }];
            Kind::Settled(v1::Settled { legs, ..Default::default() })
        };
        let revised =
            v1::BillRevised { revision: answer.0, aid: yuan(answer.1).to_string(), recovered: None };
        let events = [money, Kind::BillRevised(revised)].map(|kind| v1::Event { kind: Some(kind) }).to_vec();
        let request_id = transaction.request_id.parse().expect("a request id");
        let success = Success { request_id, index: 1, place: 0, repeated: false, events };
        Decision { caller, outcome: Outcome::Done(success), transaction: Some(transaction) }
    }

    /// Follows a bill whose second revision has paid 500 fen, and then this one.
    fn checker_after(next: Decision) -> BillChecker {
        let decisions = vec![revision(2, 500, 500, (2, 500)), next];
        BillChecker::new(&[Entry { index: 1, time: UNIX_EPOCH, decisions, seals: Vec::new() }])
    }

    #[test]
    fn a_revision_that_moves_the_wrong_money_is_found() {
        for (what, next, expected) in [
            ("a refund", revision(3, 200, -300, (3, 200)), 0),
            ("a late revision without effect", revision(1, 900, 0, (2, 500)), 0),
            ("a late revision that pays", revision(1, 900, 400, (2, 900)), 1),
            ("a repeated revision that pays", revision(2, 500, 500, (2, 1_000)), 1),
            ("a cancellation that leaves aid", revision(3, 0, -400, (3, 100)), 1),
            ("an exact revision that pays less", revision(3, 900, 100, (3, 600)), 1),
            ("an answer unlike the money", revision(3, 200, -300, (3, 500)), 1),
        ] {
            assert_eq!(checker_after(next).violations.len(), expected, "{what}");
        }
    }

    #[test]
    fn a_bill_that_the_state_lacks_is_found() {
        let violations = checker_after(revision(3, 200, -300, (3, 200))).check(&State::new());
        assert!(matches!(&violations[..], [only] if only.contains("ends as None")), "{violations:?}");
    }
}
