//! The cases that a log entry reaches. A recording keeps each case, and a test demands the main ones.

use crate::variants::name_of;
use ledger::command::{AreaTerms, Keeping, KinshipScope, Policy, ProvinceTerms};
use ledger::{Answer, Event, Outcome, Refusal, State, Transaction};
use serde_json::{Value, json};
use std::collections::BTreeSet;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Case {
    /// A bill was paid at this rule level.
    Level(u16),
    /// A transaction type was done.
    Done(&'static str),
    /// A transaction was refused for this reason, or a donor was skipped for it.
    Refusal(Refusal),
    /// A bill was paid while a setting of the nation, a province or an area had its default, or another
    /// value.
    Setting { name: String, is_default: bool },
    /// A transaction type has had this event or refusal at a rule level.
    Outcome { level: u16, transaction_type: &'static str, name: String },
}

/// The cases of an entry that has led to this state.
pub fn cases_of(state: &State, transactions: &[Transaction], answers: &[Answer]) -> BTreeSet<Case> {
    let level = state.rule_level();
    let mut cases = BTreeSet::new();
    for (transaction, answer) in transactions.iter().zip(answers) {
        let transaction_type = transaction.call.name();
        match &answer.outcome {
            Outcome::Refused(refusal, _) => {
                cases.insert(Case::Refusal(*refusal));
                cases.insert(Case::Outcome { level, transaction_type, name: refusal.name().into() });
            }
            Outcome::Done(_) if answer.repeated => {}
            Outcome::Done(events) => {
                cases.insert(Case::Done(transaction_type));
                for event in events.iter() {
                    cases.insert(Case::Outcome { level, transaction_type, name: name_of(event) });
                    if let Event::Settled { skipped, .. } = event {
                        cases.insert(Case::Level(level));
                        cases.extend(skipped.iter().map(|skipped| Case::Refusal(skipped.reason)));
                    }
                }
            }
        }
    }
    if cases.contains(&Case::Level(level)) {
        cases.extend(settings_in_force(state));
    }
    cases
}

/// Each field of the policy and of all terms, so that a new one is found without a list.
fn settings_in_force(state: &State) -> Vec<Case> {
    let mut cases = Vec::new();
    let mut add = |group: &str, fields: Value, defaults: Value| {
        for (field, value) in fields.as_object().expect("a struct") {
            cases.push(Case::Setting {
                name: format!("{group}.{field}"),
                is_default: *value == defaults[field],
            });
        }
    };
    let now = state.now;
    add("policy", json!(state.policy), json!(Policy::default()));
    for (_, province) in state.provinces.iter() {
        add("keeping", json!(province.account_keeping_at(now)), json!(Keeping::default()));
        add("province", json!(province.terms_at(now)), json!(ProvinceTerms::default()));
        add(
            "province",
            json!({"kinship": province.kinship_scope_at(now)}),
            json!({"kinship": KinshipScope::Wide}),
        );
    }
    for (_, area) in state.areas.iter() {
        add("area", json!(area.terms_at(now)), json!(AreaTerms::default()));
        add("area", json!({"open": area.is_open_at(now)}), json!({"open": false}));
    }
    cases
}
