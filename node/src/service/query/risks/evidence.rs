//! Collects the relations and payments of a person in a month, as far as the reader may see them.

use super::rules::findings;
use crate::service::authorization::Viewer;
use ::ledger::query::history::{ended_as_beneficiary, ended_as_donor, payments};
use ::ledger::query::movements::position_range;
use ::ledger::query::relations::given;
use ::ledger::state::{Payee, PaymentNo, PersonNo, RelationNo, State, Use};
use ::ledger::{Month, Position};
use proto::v1 as pb;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The most relations that are read from each list of a person.
const MAX_RELATIONS: usize = 500;
/// The most payments that are read for a person, the newest first.
const MAX_PAYMENTS: usize = 5_000;
/// The most relations, and the most payments, in a row.
const MAX_EVIDENCE: usize = 20;

/// A month, as one reader sees it.
pub struct Review<'a> {
    state: &'a State,
    viewer: &'a Viewer,
    month: Month,
    begin: Position,
    end: Position,
}

/// What some relations have paid in the month, less refunds.
#[derive(Default)]
struct Spending {
    fen_by_payment: BTreeMap<PaymentNo, i128>,
    at_pharmacies: BTreeSet<RelationNo>,
}

impl<'a> Review<'a> {
    /// None if nothing was decided in the month.
    pub fn new(state: &'a State, viewer: &'a Viewer, month: Month) -> Option<Review<'a>> {
        position_range(state, month).map(|(begin, end)| Review { state, viewer, month, begin, end })
    }

    /// The row of a person who meets a rule, and the first of its payments in the month.
    pub fn examine(&self, person: PersonNo) -> Option<(PaymentNo, pb::Risk)> {
        let state = self.state;
        let findings = findings(state, person, &self.relations_of(person));
        let suspects: BTreeSet<_> = findings.iter().flat_map(|finding| finding.relations.clone()).collect();
        let spending = self.spending(&suspects);
        let first = *spending.fen_by_payment.keys().next()?;

        let paid_pharmacy = |relation| spending.at_pharmacies.contains(&relation);
        let mut relations = Vec::from_iter(suspects);
        relations.sort_by_key(|relation| Reverse(state.relations[*relation].used));
        let mut payments = Vec::from_iter(&spending.fen_by_payment);
        payments.sort_by_key(|(_, fen)| Reverse(**fen));
        let risk = pb::Risk {
            person: wire::format_person(state.current_id(person)),
            points: findings.iter().map(|finding| finding.points(paid_pharmacy) as u32).sum(),
            patterns: findings
                .iter()
                .map(|finding| pb::RiskPattern { kind: finding.kind.into(), count: finding.count as u32 })
                .collect(),
            amount: wire::format_fen(spending.fen_by_payment.values().sum()),
            relations: relations
                .into_iter()
                .take(MAX_EVIDENCE)
                .map(|relation| self.relation(relation))
                .collect(),
            payments: payments
                .into_iter()
                .take(MAX_EVIDENCE)
                .map(|(payment, fen)| self.payment(*payment, *fen))
                .collect(),
        };
        Some((first, risk))
    }

    /// The accepted relations that existed at some time in the month.
    fn relations_of(&self, person: PersonNo) -> Vec<RelationNo> {
        let state = self.state;
        let mut relations = ended_as_donor(state, person, None, MAX_RELATIONS);
        relations.extend(ended_as_beneficiary(state, person, None, MAX_RELATIONS));
        relations.extend(given(state, person, None).take(MAX_RELATIONS));
        relations.extend(&state.persons[person].donors);
        relations.retain(|relation| {
            let record = &state.relations[*relation];
            record.sequence > 0
                && state.relations.key(*relation).0 < self.end
                && record.end.as_ref().is_none_or(|end| end.at.month() >= self.month)
                && self.viewer.may_see(state, *relation)
        });
        relations
    }

    fn spending(&self, relations: &BTreeSet<RelationNo>) -> Spending {
        let state = self.state;
        let patients: BTreeSet<_> =
            relations.iter().map(|relation| state.owner(state.relations[*relation].beneficiary)).collect();
        let recent = patients.into_iter().flat_map(|patient| {
            payments(state, patient, None).take_while(|payment| state.payments.key(*payment).0 >= self.begin)
        });
        let mut spending = Spending::default();
        for payment in recent.take(MAX_PAYMENTS).filter(|payment| state.payments.key(*payment).0 < self.end) {
            let record = &state.payments[payment];
            for leg in record
                .legs
                .iter()
                .filter(|leg| relations.contains(&leg.relation) && leg.amount > leg.refunded)
            {
                *spending.fen_by_payment.entry(payment).or_default() +=
                    i128::from(leg.amount.get() - leg.refunded.get());
                if record.usage == Use::Pharmacy {
                    spending.at_pharmacies.insert(leg.relation);
                }
            }
        }
        spending
    }

    fn relation(&self, relation: RelationNo) -> pb::RiskRelation {
        let state = self.state;
        pb::RiskRelation {
            relation: Some(wire::relation_to_proto(state, relation)),
            staff: clerk_of(state, relation),
        }
    }

    fn payment(&self, payment: PaymentNo, fen: i128) -> pb::RiskPayment {
        let record = &self.state.payments[payment];
        pb::RiskPayment {
            payment: self.state.payments.key(payment).0.to_string(),
            at: Some(wire::stamp_to_proto(record.at)),
            institution: match record.payee {
                Payee::Institution(code, _) => wire::format_institution(code),
                Payee::Premium(..) => String::new(),
            },
            amount: wire::format_fen(fen),
        }
    }
}

/// The clerk who has bound a relation. Empty if there is none.
pub fn clerk_of(state: &State, relation: RelationNo) -> String {
    let sender =
        state.find_submission(state.relations.key(relation).0).map(|submission| state.sender(submission));
    let staff = sender.and_then(|sender| {
        let name = sender.name.as_str();
        let office = name.split('/').nth(1).unwrap_or(name);
        let named = sender.staff.map(|login| format!("staff/{office}/{}", login.as_str()));
        named.or_else(|| name.starts_with("staff/").then(|| name.to_owned()))
    });
    staff.unwrap_or_default()
}
