//! Random calls of transaction types that need no preparation, from the names of their fields.

use super::world::{amount, area, institution, province};
use super::{RequestPlan, Sender, TransactionType};
use crate::fields::{self, Result, Source};
use crate::model::Model;
use ledger::{Call, Caller, MedType};
use serde::Deserialize;

/// Random values that often fit the present ledger.
struct Picks<'a> {
    sender: &'a Sender,
    model: &'a Model,
    /// The number of the transaction type, for a call.
    transaction_type: usize,
    picks: std::iter::Cycle<std::array::IntoIter<u8, 8>>,
    /// The parties that the fields name.
    parties: Vec<Caller>,
}

impl Sender {
    pub(super) fn by_fields(&mut self, model: &Model, plan: &RequestPlan) -> (Caller, Call) {
        let [.., type_pick, caller_pick, _] = plan.picks;
        let plain_transaction_types: Vec<usize> = (0..Call::NAMES.len())
            .filter(|transaction_type| TransactionType::numbered(*transaction_type) == TransactionType::Plain)
            .collect();
        let transaction_type = match plan.transaction_type {
            TransactionType::Plain => {
                plain_transaction_types[usize::from(type_pick) % plain_transaction_types.len()]
            }
            transaction_type => Call::NAMES
                .iter()
                .position(|name| *name == format!("{transaction_type:?}"))
                .expect("a transaction type"),
        };
        let picks = plan.picks.into_iter().cycle();
        let mut picks = Picks { sender: self, model, transaction_type, picks, parties: vec![] };
        let call: Call = fields::build(&mut picks).expect("a value for every field");
        // Nodes keep a transaction type of a later level out of the log.
        if plan.transaction_type == TransactionType::Plain && call.level() > model.rule_level {
            return (Caller::Node, Call::Tick(ledger::rules::Tick));
        }
        let others = [
            Caller::National,
            Caller::Node,
            Caller::Province(province(caller_pick)),
            Caller::Institution(institution(caller_pick)),
        ];
        let mut permitted = picks.parties;
        permitted.extend(others);
        permitted.retain(|caller| model.may_send(caller, &call));
        let caller = permitted.get(usize::from(caller_pick) % permitted.len().max(1)).copied();
        (caller.unwrap_or(Caller::Agency(area(caller_pick))), call)
    }
}

impl Sender {
    /// An arbitrary value of a type.
    pub(super) fn any<T: for<'de> Deserialize<'de>>(&self, model: &Model, pick: u8) -> T {
        let mut picks = Picks {
            sender: self,
            model,
            transaction_type: 0,
            picks: [pick; 8].into_iter().cycle(),
            parties: vec![],
        };
        fields::build(&mut picks).expect("a value for every field")
    }
}

impl Picks<'_> {
    fn pick(&mut self) -> u8 {
        self.picks.next().expect("there is no end")
    }
}

impl Source for Picks<'_> {
    fn number(&mut self, field: &str, kind: &str) -> Result<u128> {
        let pick = self.pick();
        let agencies =
            |home_area: ledger::Area| [Caller::Agency(home_area), Caller::Province(home_area.province())];
        Ok(match (kind, field) {
            ("bool", _) => (pick % 2).into(),
            ("Person", _) => {
                let person = self.sender.pick_person(self.model, pick);
                self.parties.push(Caller::Person(person));
                self.parties.extend(
                    self.model.persons.get(&person).into_iter().flat_map(|insured| agencies(insured.area)),
                );
                u128::from_le_bytes(person.0)
            }
            ("RequestId", _) => pick.into(),
            ("Stamp", _) => self.sender.pick_moment(pick).0.into(),
            ("Day", _) => u128::from(self.model.now.day().0) + u128::from(pick % 30),
            ("Month", _) => {
                let month = self.model.now.month();
                u128::from(month.year) * 12 + u128::from(month.month) - 1 - u128::from(pick % 2)
            }
            ("Position", _) => {
                let relation = self.sender.pick_relation(self.model, pick);
                if let Some(record) = self.model.relations.get(&relation) {
                    self.parties.extend([record.donor, record.beneficiary].map(Caller::Person));
                }
                u128::from(relation.0.index) << 16 | u128::from(relation.0.offset)
            }
            ("u8", "province") => province(pick).code().into(),
            ("u32", _) => {
                self.parties.extend(agencies(area(pick)));
                area(pick).code().into()
            }
            ("u64", "med_type") => u64::from(MedType::OUTPATIENT).into(),
            ("u64" | "Sum", _) => amount(pick).get().into(),
            ("FileDigest", _) => (pick % 4 / 2).into(),
            ("u16", "year") => 2026,
            _ => pick.into(),
        })
    }

    fn text(&mut self, _: &str, kind: &str) -> Result<String> {
        let pick = self.pick();
        Ok(if kind == "Institution" {
            institution(pick).as_str().to_owned()
        } else {
            format!("A-{}", pick % 4)
        })
    }

    fn choice(&mut self, _: &str, variants: &'static [&'static str]) -> Result<usize> {
        let transaction_type = self.transaction_type;
        Ok(if variants == Call::NAMES { transaction_type } else { usize::from(self.pick()) % variants.len() })
    }

    fn length(&mut self, _: &str) -> usize {
        usize::from(self.pick() % 3)
    }

    fn has(&mut self, field: &str) -> bool {
        let level = match field {
            "digest" => ledger::level::EXPORT_DIGESTS,
            "table" | "failed" => ledger::level::EXPORT_TABLES,
            _ => ledger::level::BEFORE_GENESIS,
        };
        self.pick().is_multiple_of(2) && self.model.rule_level >= level
    }
}
