//! Reads a transaction type from the words of a command. The command has the name of the transaction type,
//! and its arguments those of the fields: `set-retired person=anna retired=yes`.

use super::Stage;
use super::fields::{self, Result, Source, error};
use super::names::{area, day, duration_ms, institution, minute, month, person};
use super::print::month_name;
use ledger::command::{AreaTerms, Invoice, ProvinceTerms};
use ledger::rules::{AuthoriseSpend, PayPremium, Settle};
use ledger::state::Payee;
use ledger::{
    ApplicationId, At, Call, Caller, CaseId, HoldId, MedType, OfferId, Outcome, PaymentId, Person, Policy,
    Position, Province, Refusal, RelationId, RequestId, Transaction, dry_run,
};
use std::collections::BTreeMap;

/// The words of a command.
struct CommandReader<'a, 'b> {
    stage: &'a mut Stage,
    transaction_type: &'a str,
    args: &'a mut BTreeMap<&'b str, &'b str>,
    /// The items of a list that are still to be read, the last one first.
    items: Vec<String>,
    /// The values of a policy or of terms for the fields that the command leaves out.
    base: serde_json::Value,
    beneficiary: Option<String>,
    /// The parties that the fields name.
    parties: Vec<Caller>,
}

/// Reads the transaction type, and finds its usual caller.
pub fn read<'b>(
    stage: &mut Stage,
    transaction_type: &str,
    args: &mut BTreeMap<&'b str, &'b str>,
) -> super::Result<(Caller, Call)> {
    let items = vec![];
    let parties = vec![];
    let base = serde_json::Value::Null;
    let mut reader = CommandReader { stage, transaction_type, args, items, base, beneficiary: None, parties };
    let mut call = fields::build(&mut reader).map_err(|error| error.to_string())?;
    if let Some(word) = reader.items.pop() {
        return Err(format!("no such word `{word}`"));
    }
    let parties = reader.parties;
    if let Call::Settle(Settle(spend)) | Call::AuthoriseSpend(AuthoriseSpend(spend)) = &mut call {
        spend.invoice.take_if(|invoice| **invoice == Invoice::default());
    }
    if let Call::PayPremium(PayPremium { invoice, .. }) = &mut call {
        invoice.take_if(|invoice| **invoice == Invoice::default());
    }
    Ok((default_caller(stage, parties, &call), call))
}

/// The first caller that may send the request: a party that its fields name, or else one of a few usual
/// callers.
fn default_caller(stage: &mut Stage, parties: Vec<Caller>, call: &Call) -> Caller {
    let agencies = ["suzhou", "32", "hospital"].map(|name| stage.parse_caller(name).expect("a caller"));
    let nobody = Caller::Person(person("nobody"));
    let others = [Caller::National, Caller::Node].into_iter().chain(agencies).chain([nobody]);
    let at = At { index: stage.index + 1, stamp: stage.now };
    let is_permitted = |caller: &Caller| {
        let request = stage.request_id(None, stage.now.0);
        let call = call.clone();
        let caller = *caller;
        let transaction = Transaction { request, caller, not_after: None, signature: vec![], call };
        !matches!(dry_run(&mut stage.state, at, &transaction), Outcome::Refused(Refusal::NotPermitted, _))
    };
    parties.into_iter().chain(others).find(is_permitted).unwrap_or(nobody)
}

impl CommandReader<'_, '_> {
    fn word(&mut self, field: &str) -> Result<String> {
        // `id=` names the request.
        let name = if field == "id" { "wrong-id".to_owned() } else { field.replace('_', "-") };
        let given = self.items.pop().or_else(|| self.args.remove(name.as_str()).map(str::to_owned));
        let from_base = || match self.base.get(field)? {
            serde_json::Value::Bool(yes) => Some(if *yes { "yes" } else { "no" }.to_owned()),
            number => Some(number.to_string()),
        };
        given
            .or_else(from_base)
            .or_else(|| self.default(field))
            .ok_or_else(|| error(format!("`{name}=` is missing")))
    }

    /// The usual value of a field. A patient shows the own electronic code, and gets the usual service.
    fn default(&self, field: &str) -> Option<String> {
        let fixed = match field {
            "cluster" => "a test cluster..",
            "effective" => "now",
            "expiry" => "keep",
            "file" => "F-1",
            "kind" if self.beneficiary.is_some() => "electronic-code",
            "reason" => "other",
            "use_own_account" => "yes",
            "year" => "2026",
            "period" => return Some(month_name(self.stage.now.month())),
            "holder" => return self.beneficiary.clone(),
            "med_type" => match self.parties.last() {
                Some(Caller::Institution(institution)) if institution.as_str().starts_with('P') => "41",
                _ => "11",
            },
            _ => return None,
        };
        Some(fixed.to_owned())
    }

    /// The id of an earlier request, or of one that has not been sent.
    fn original(&mut self, name: &str) -> super::Result<RequestId> {
        let mut shift_ms = |word| self.args.remove(word).map_or(Ok(0), duration_ms);
        let age_ms = shift_ms("original-age")?;
        let ahead_ms = shift_ms("original-ahead")?;
        let id = self.stage.request_id(Some(name), self.stage.now.0 + ahead_ms - age_ms);
        self.parties
            .push(self.stage.sent.get(&id).map_or(Caller::Person(person("nobody")), |sent| sent.caller));
        Ok(id)
    }

    /// Adds the parties to a record.
    fn add_parties(&mut self, field: &str, at: Position) {
        let state = &self.stage.state;
        let as_caller = |number| Caller::Person(state.current_id(number));
        let relation = match field {
            "offer" => state.offers.get(OfferId(at)).map(|offer| &state.relations[offer.relation]),
            "application" => state
                .applications
                .get(ApplicationId(at))
                .map(|application| &state.relations[application.relation]),
            _ => state.relations.get(RelationId(at)),
        };
        let found = match field {
            "relation" | "order" | "application" => relation.map_or(vec![], |record| {
                let agency = Caller::Agency(state.account_area(record.donor));
                vec![as_caller(record.donor), as_caller(record.beneficiary), agency]
            }),
            "offer" => {
                relation.map_or(vec![], |record| vec![as_caller(record.beneficiary), as_caller(record.donor)])
            }
            "case" => state.cases.get(CaseId(at)).map_or(vec![], |case| {
                vec![as_caller(case.person), Caller::Agency(case.to), Caller::Agency(case.from)]
            }),
            "hold" => {
                state.holds.get(HoldId(at)).map_or(vec![], |hold| vec![Caller::Institution(hold.institution)])
            }
            "payment" => state.payments.get(PaymentId(at)).map_or(vec![], |paid| match paid.payee {
                Payee::Institution(institution, _) => {
                    vec![Caller::Institution(institution), Caller::Agency(state.effective_area(paid.area))]
                }
                Payee::Premium(..) => {
                    vec![as_caller(paid.beneficiary), Caller::Agency(state.effective_area(paid.area))]
                }
            }),
            "recovery" => state.refunds.get(ledger::RefundId(at)).map_or(vec![], |refund| {
                vec![Caller::Agency(state.effective_area(state.payments[refund.payment].area))]
            }),
            _ => vec![],
        };
        self.parties.extend(found);
    }

    fn add_person(&mut self, id: Person) {
        self.parties.push(Caller::Person(id));
        let state = &self.stage.state;
        if let Some(person) = state.find_person(id) {
            self.parties.extend([state.home_area(person), state.account_area(person)].map(Caller::Agency));
        }
    }
}

/// A variant as a word: `PaternalGrandparent` is `paternal-grandparent`.
pub fn kebab_case(name: &str) -> String {
    let mut out = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !out.is_empty() {
            out.push('-');
        }
        out.push(letter.to_ascii_lowercase());
    }
    out
}

impl Source for CommandReader<'_, '_> {
    fn begin(&mut self, name: &str) {
        let base = match name {
            "Policy" => serde_json::to_value(match self.args.remove("base") {
                Some("pilot") => Policy::PILOT_2024,
                Some("october") => Policy::OCTOBER_2026,
                _ => Policy::default(),
            }),
            "AreaTerms" => serde_json::to_value(AreaTerms::default()),
            "ProvinceTerms" => serde_json::to_value(ProvinceTerms::default()),
            _ => return,
        };
        self.base = base.expect("numbers and booleans");
    }

    fn number(&mut self, field: &str, kind: &str) -> Result<u128> {
        if kind == "bool" {
            let word = self.word(field).unwrap_or_else(|_| "no".into());
            let known = ["no", "yes"].iter().position(|known| *known == word);
            return known
                .map(|yes| yes as u128)
                .ok_or_else(|| error(format!("`{word}` is neither yes nor no")));
        }
        let word = self.word(field)?;
        let word = word.as_str();
        let plain = word.parse::<u128>().map_err(|_| format!("`{word}` is no number"));
        let found = match (kind, field) {
            ("Person", _) => {
                let id = person(word);
                if field == "beneficiary" {
                    self.beneficiary = Some(word.to_owned());
                }
                self.add_person(id);
                Ok(u128::from_le_bytes(id.0))
            }
            ("RequestId", _) => self.original(word).map(|id| u128::from_le_bytes(id.0)),
            ("Stamp", _) => self.stage.parse_stamp(word).map(|stamp| stamp.0.into()),
            ("Day", _) => day(word).map(|day| day.0.into()),
            ("Month", _) => {
                month(word).map(|month| u128::from(month.year) * 12 + u128::from(month.month) - 1)
            }
            ("Position", _) => self.stage.position(word).map(|at| {
                self.add_parties(field, at);
                u128::from(at.index) << 16 | u128::from(at.offset)
            }),
            ("u8", "province") => plain.inspect(|code| {
                self.parties.extend(Province::new(*code as u8).map(Caller::Province));
            }),
            ("u32", "area" | "pool" | "to" | "payer" | "payee") => area(word).map(|area| {
                self.parties.extend([Caller::Agency(area), Caller::Province(area.province())]);
                area.code().into()
            }),
            ("u64", "med_type") => MedType::new(word)
                .map(|kind| u64::from(kind).into())
                .ok_or_else(|| format!("`{word}` is no kind")),
            _ => {
                plain.or_else(|_| minute(word).map(u128::from)).or_else(|_| duration_ms(word).map(u128::from))
            }
        };
        found.map_err(error)
    }

    fn text(&mut self, field: &str, kind: &str) -> Result<String> {
        let word = self.word(field)?;
        if kind != "Institution" {
            return Ok(word);
        }
        let found = institution(&word).map_err(error)?;
        self.parties.push(Caller::Institution(found));
        Ok(found.as_str().to_owned())
    }

    fn choice(&mut self, field: &str, variants: &'static [&'static str]) -> Result<usize> {
        if variants == Call::NAMES {
            let known = variants.iter().position(|name| kebab_case(name) == self.transaction_type);
            return known.ok_or_else(|| error(format!("no transaction type `{}`", self.transaction_type)));
        }
        let word = self.word(field)?;
        if let Some(known) = variants.iter().position(|name| kebab_case(name) == word) {
            return Ok(known);
        }
        // The word is the value of a variant that has one.
        let is_person = variants.first() == Some(&"Person") && institution(&word).is_err();
        self.items.push(word);
        Ok(if is_person { 0 } else { variants.len() - 1 })
    }

    fn length(&mut self, field: &str) -> usize {
        let words = self.args.remove(field).unwrap_or_default();
        self.items = words.split(',').filter(|word| !word.is_empty()).rev().map(str::to_owned).collect();
        self.items.len()
    }

    fn has(&mut self, field: &str) -> bool {
        match field {
            // Its fields stand in the command like others.
            "invoice" => true,
            "direct" => self.args.remove(field) == Some("yes"),
            // Its values are a list: `donor-enrolment=employee,suzhou`.
            "donor_enrolment" | "beneficiary_enrolment" => self.length(&field.replace('_', "-")) > 0,
            _ => self.args.contains_key(field.replace('_', "-").as_str()),
        }
    }
}
