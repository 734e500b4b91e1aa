//! An item (业务单): one piece of work, with who may see it and who may do what with it.
//!
//! ```text
//! draft ──► waiting ──► unknown ──► done, refused, partly_done
//!   │ └────────┼──────────▲ └─────► applied ──► done, declined
//!   └──────────┴──► withdrawn, outdated, rejected
//! ```
//!
//! After a restore of the ledger, an item that was done may be `lost`, and is then `unknown` again.
//!
//! These types are also the format of the store. A new field needs a default.

use crate::results::{self, is_refusal};
use crate::staff::{Clerk, Role, staff_name};
use crate::versions::{self, Replacement, Setting};
use client::trust::{Name, Office};
use client::{Prepared, RequestId};
use program::text::to_half_width;
use proto::v1 as pb;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, SystemTime};
use uuid::Uuid;
use wire::json::JsonCodec;

const DRAFT_LIFETIME: Duration = Duration::from_secs(3_600);
const WAITING_LIFETIME: Duration = Duration::from_secs(7 * 86_400);
/// The shortest part of a case number by which a search finds an item.
const MIN_PART_CHARS: usize = 2;

/// The search term of the items that a restore of the ledger has undone.
pub const LOST_SEARCH_TERM: &str = "lost in a restore";

/// The id of an item: a UUIDv7, so that ids are in the order of time.
pub type ItemId = Uuid;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Draft,
    /// It waits for a second person.
    Waiting,
    /// It is released for sending, and may have reached the ledger.
    Unknown,
    /// The ledger has taken its application for quota, and the desk has no answer of the province's book yet.
    Applied,
    /// That book has declined the application, or has let it lapse.
    Declined,
    Done,
    Refused,
    PartlyDone,
    Rejected,
    Withdrawn,
    Outdated,
    /// A restore of the ledger has undone it, and the desk has not sent it again yet.
    Lost,
}

/// The reason why an item is outdated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outdated {
    /// It is too old.
    Age,
    /// The records on which it rests have changed.
    Records,
    /// Its maker has lost the role, or has left the office.
    Maker,
}

/// The reason why work that one clerk may usually finish needs a second person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum ApprovalReason {
    /// With it, the quotas of a person within 30 days are above the threshold. Amounts are in yuan.
    LargeGift {
        person: String,
        sum: String,
        threshold: String,
    },
    /// It opens a whole account without a quota.
    DirectAid,
    SecondSpouse,
}

/// What a person can do with an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    Send,
    Approve,
    Reject,
    Withdraw,
}

/// The maker or the checker of an item.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signer {
    pub login: String,
    pub name: String,
}

/// The second person's decision.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Check {
    pub checker: Signer,
    pub at: SystemTime,
    pub note: Option<String>,
}

/// One transaction of an item. Transactions and results are in the JSON of the API.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Step {
    /// The transaction, without a request id.
    pub transaction: Value,
    pub forecast: Option<Value>,
    /// The effects of the dry run that must be unchanged when the item proceeds.
    pub promise: Option<Value>,
    /// It is made when the item is released, and stored before anything is sent.
    pub request_id: Option<String>,
    /// The final result.
    pub result: Option<Value>,
    /// The result that a restore of the ledger has undone.
    #[serde(default)]
    pub lost_result: Option<Value>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Item {
    #[serde(with = "as_text")]
    pub id: ItemId,
    pub state: State,
    pub needs_approval: bool,
    /// The role that the maker needs.
    pub role: Role,
    /// The maker's office.
    #[serde(with = "office_as_text")]
    pub office: Office,
    /// The office in whose name it is sent, and whose approver it needs.
    #[serde(with = "office_as_text")]
    pub caller: Office,
    pub maker: Signer,
    pub made_at: SystemTime,
    pub note: Option<String>,
    pub check: Option<Check>,
    pub released_at: Option<SystemTime>,
    pub outdated_by: Option<Outdated>,
    /// True if the desk has stopped sending it with its outcome unknown, because its request ids have
    /// expired, or somebody else has changed its setting.
    pub is_given_up: bool,
    /// The month whose clearing it is about.
    pub month: Option<String>,
    pub subjects: BTreeSet<String>,
    pub basis: Vec<Value>,
    pub steps: Vec<Step>,
    /// The ledger's log index at the draft. All decisions of this item come after it.
    #[serde(default)]
    pub drafted_at_index: Option<u64>,
    /// The masked numbers of the cards that its maker has typed, by the persons' ids.
    #[serde(default)]
    pub masks: BTreeMap<String, String>,
    /// The bank's reference of each transfer, by the payee's province.
    #[serde(default)]
    pub references: BTreeMap<String, String>,
    /// For each bank reference that was used before, the id of the earlier item that has used it.
    #[serde(default)]
    pub same_references: BTreeMap<String, String>,
    #[serde(default)]
    pub concern: Option<ApprovalReason>,
    /// The details of relations and payments that its slip prints, by their ids. None in an item of 0.6.0 or
    /// before.
    #[serde(default)]
    pub particulars: Option<BTreeMap<String, Value>>,
    /// Its application for quota, once the province's book has answered that or it has lapsed.
    #[serde(default)]
    pub application: Option<Value>,
    /// The time at which the desk has found that a restore of the ledger has undone it.
    #[serde(default)]
    pub lost_at: Option<SystemTime>,
}

impl State {
    /// The states in which the work on an item may end.
    pub const OUTCOMES: [State; 8] = [
        State::Done,
        State::Applied,
        State::Refused,
        State::PartlyDone,
        State::Rejected,
        State::Withdrawn,
        State::Outdated,
        State::Unknown,
    ];

    /// The name in the log and in the metrics.
    pub fn name(self) -> &'static str {
        match self {
            State::Draft => "draft",
            State::Waiting => "waiting",
            State::Unknown => "unknown",
            State::Applied => "applied",
            State::Declined => "declined",
            State::Done => "done",
            State::Refused => "refused",
            State::PartlyDone => "partly_done",
            State::Rejected => "rejected",
            State::Withdrawn => "withdrawn",
            State::Outdated => "outdated",
            State::Lost => "lost",
        }
    }
}

impl From<&Clerk> for Signer {
    fn from(clerk: &Clerk) -> Signer {
        Signer { login: clerk.login.clone(), name: clerk.name.clone() }
    }
}

impl Step {
    /// The transaction type and its fields.
    pub fn call(&self) -> (&str, &Value) {
        let mut parts = self.transaction.as_object().into_iter().flatten();
        let (transaction_type, fields) =
            parts.find(|(name, _)| *name != "caller").expect("the desk has checked it");
        (transaction_type, fields)
    }

    /// Its events of a kind: those of the result, or else of the dry run.
    pub fn events(&self, kind: &str) -> impl Iterator<Item = &Value> {
        let outcome = self.result.as_ref().or(self.forecast.as_ref());
        let events = outcome.and_then(|outcome| outcome["events"].as_array());
        events.into_iter().flatten().filter_map(move |event| event.get(kind))
    }

    /// The id of its decision.
    pub fn decision(&self) -> Option<String> {
        let (index, place) = results::position(self.result.as_ref()?)?;
        Some(format!("{index}-{place}"))
    }

    /// The yuan that it recovers.
    pub fn recovered(&self) -> Option<&str> {
        self.events("refunded").next()?["amount"].as_str()
    }

    /// The message of the API, without a request id.
    pub fn message(&self) -> pb::Transaction {
        let read = JsonCodec::of("Transaction").read(&self.transaction.to_string());
        read.expect("the desk has written this transaction, and the API keeps all its names")
    }

    /// The transaction as it is sent. Before the release it gets a new request id each time, for dry runs.
    pub fn prepared(&self) -> Prepared {
        let request_id = self.request_id.clone().unwrap_or_else(|| RequestId::fresh().to_string());
        Prepared::new(&pb::Transaction { request_id, ..self.message() }).expect("the desk has made this id")
    }
}

impl Item {
    /// True while it waits, or the desk is sending it. Meanwhile no other item may have one of its subjects.
    pub fn is_open(&self) -> bool {
        matches!(self.state, State::Waiting | State::Lost) || self.is_being_sent()
    }

    pub fn is_being_sent(&self) -> bool {
        self.state == State::Unknown && !self.is_given_up
    }

    /// True if the steps succeed or fail independently: the lines of a clearing, and the recoveries of a
    /// case.
    pub fn is_divisible(&self) -> bool {
        self.month.is_some() || self.steps[0].call().0 == "recover"
    }

    /// The id of the application for quota that it has made. A result that was found by a search has no
    /// events.
    pub fn application_id(&self) -> Option<String> {
        let step = &self.steps[0];
        let events = |outcome: &Option<Value>| outcome.as_ref()?["events"].as_array().cloned();
        let events = events(&step.result).filter(|events| !events.is_empty()).or(events(&step.forecast))?;
        step.decision().filter(|_| events.iter().any(|event| event.get("application_made").is_some()))
    }

    /// The bank's reference of a step that marks a payment. For a single province, it is the note.
    pub fn reference_of(&self, step: &Step) -> Option<&String> {
        let ("pay_clearing", fields) = step.call() else { return None };
        self.references.get(fields["payee"].as_str()?.get(..2)?).or(self.note.as_ref())
    }

    /// True for a draft or a waiting item whose time is over.
    pub fn is_too_old(&self) -> bool {
        let lifetime = match self.state {
            State::Draft => DRAFT_LIFETIME,
            State::Waiting => WAITING_LIFETIME,
            _ => return false,
        };
        self.made_at.elapsed().is_ok_and(|age| age > lifetime)
    }

    /// The ids of the persons whom it concerns.
    pub fn persons(&self) -> BTreeSet<String> {
        let mut ids = BTreeSet::new();
        self.basis
            .iter()
            .chain(self.steps.iter().map(|step| &step.transaction))
            .chain(self.particulars.iter().flat_map(BTreeMap::values))
            .for_each(|value| add_ids(value, &mut ids));
        ids
    }

    /// The texts by which a search finds it, as `search_key` writes them.
    pub fn search_terms(&self) -> BTreeSet<String> {
        let mut texts = self.persons();
        texts.insert(self.id.to_string());
        texts.extend(self.note.iter().chain(self.references.values()).cloned());
        texts.extend(self.lost_at.map(|_| LOST_SEARCH_TERM.to_owned()));

        let mut codes: Vec<&Value> = Vec::new();
        for step in &self.steps {
            let (transaction_type, fields) = step.call();
            codes.extend([&fields["file"], &fields["party"]["institution"]]);
            codes.extend([&fields["payment"], &fields["recovery"]]);
            match transaction_type {
                "pay_clearing" => texts.extend(self.month.as_ref().map(|month| format!("paid {month}"))),
                "order_disbursement" | "report_disbursement" => {
                    texts.extend(self.month.as_ref().map(|month| format!("run {month}")))
                }
                // The id of the decision is that of the payment.
                "pay_premium" => texts.extend(step.decision()),
                _ => {}
            }
        }
        for record in self.particulars.iter().flat_map(BTreeMap::values) {
            codes.extend([&record["institution"], &record["payment"]]);
        }
        texts.extend(codes.into_iter().filter_map(Value::as_str).map(str::to_owned));

        // The pages make items with one case number.
        let case_number = self.steps.iter().find_map(|step| step.call().1["file"].as_str());
        texts.extend(parts_of(case_number.unwrap_or_default()));
        texts.iter().map(|text| search_key(text)).collect()
    }

    /// The name under which the nodes know the maker.
    pub fn maker_name(&self) -> Name {
        staff_name(self.office, &self.maker.login)
    }

    /// The name under which it is sent: the maker's login, in the office of the caller.
    pub fn sender(&self) -> Name {
        staff_name(self.caller, &self.maker.login)
    }

    pub fn is_made_by(&self, clerk: &Clerk) -> bool {
        self.maker.login == clerk.login
    }

    /// True if the maker still has the office and the role with which the item was made.
    pub fn could_be_made_by(&self, maker: &Clerk) -> bool {
        maker.office == self.office && maker.has(self.role)
    }

    /// True for the maker and, once it is more than a draft, for the staff of its office and of its province.
    pub fn is_visible_to(&self, clerk: &Clerk) -> bool {
        self.is_made_by(clerk) || self.state != State::Draft && clerk.office.contains(self.office)
    }

    /// True if a person is entitled to an action, whatever the item's state is.
    pub fn permits_action(&self, clerk: &Clerk, action: Action) -> bool {
        match action {
            Action::Send => self.is_made_by(clerk) && self.could_be_made_by(clerk),
            Action::Withdraw => self.is_made_by(clerk),
            Action::Approve | Action::Reject => {
                clerk.has(Role::Approver) && !self.is_made_by(clerk) && clerk.office.contains(self.caller)
            }
        }
    }

    /// True if the ledger would have refused one of its transactions when it was drafted.
    pub fn is_dry_run_refused(&self) -> bool {
        self.steps.iter().filter_map(|step| step.forecast.as_ref()).any(is_refusal)
    }

    /// The actions that a page offers to a person now.
    pub fn actions_of(&self, clerk: &Clerk) -> Vec<Action> {
        let possible: &[Action] = match self.state {
            _ if self.is_too_old() => &[],
            State::Draft if !self.is_dry_run_refused() => &[Action::Send],
            State::Waiting => &[Action::Approve, Action::Reject, Action::Withdraw],
            _ => &[],
        };
        possible.iter().copied().filter(|action| self.permits_action(clerk, *action)).collect()
    }

    pub fn outdate(&mut self, cause: Outdated) {
        self.state = State::Outdated;
        self.outdated_by = Some(cause);
    }

    /// Releases it for sending. From here on, its transactions have their request ids.
    pub fn release(&mut self) {
        self.state = State::Unknown;
        self.released_at = Some(SystemTime::now());
        for step in &mut self.steps {
            step.request_id = Some(RequestId::fresh().to_string());
        }
    }

    /// The setting that it changes.
    pub fn setting(&self) -> Option<Setting> {
        let (transaction_type, fields) = self.steps[0].call();
        Setting::of(transaction_type, fields)
    }

    /// How the item changes a setting, including its changes to later versions. None for items of 0.5.0,
    /// which lack the versions.
    pub fn replacement(&self) -> Option<Replacement> {
        let setting = self.setting()?;
        let mut replacement = setting.replacement(self.steps[0].call().1, self.basis.first()?.as_array()?)?;
        for carried in self.steps[1..].iter().filter_map(|step| setting.complete(step.call().1)) {
            let same_date = |version: &&mut Value| versions::start(version) == versions::start(&carried);
            replacement.later.iter_mut().filter(same_date).for_each(|version| *version = carried.clone());
        }
        Some(replacement)
    }

    /// The yuan that its steps recover, as far as the ledger has said so.
    fn recovered(&self) -> Option<String> {
        let amounts = self.steps.iter().filter_map(Step::recovered).filter_map(spreadsheet::yuan::parse);
        amounts.reduce(|sum, fen| sum + fen).map(wire::format_signed_yuan)
    }

    /// The item as a person's page gets it.
    pub fn to_json(&self, viewer: &Clerk) -> Value {
        let is_too_old = self.is_too_old();
        let step = |step: &Step| {
            without_nulls(
                json!({"transaction": step.transaction, "forecast": step.forecast, "result": step.result}),
            )
        };
        let check = self.check.as_ref();
        without_nulls(json!({
            "id": self.id.to_string(),
            "state": if is_too_old { State::Outdated } else { self.state },
            "outdated_by": if is_too_old { Some(Outdated::Age) } else { self.outdated_by },
            "is_given_up": self.is_given_up.then_some(true),
            "needs_approval": self.needs_approval,
            "office": self.office.to_string(),
            "maker": self.maker,
            "made_at": rfc_3339(self.made_at),
            "checker": check.map(|check| &check.checker),
            "checked_at": check.map(|check| rfc_3339(check.at)),
            "sent_at": self.released_at.map(rfc_3339),
            "lost_at": self.lost_at.map(rfc_3339),
            "note": self.note,
            "replacement": self.replacement(),
            "masks": self.masks,
            "references": self.references,
            "same_references": self.same_references,
            "concern": self.concern,
            "particulars": self.particulars,
            "application": self.application,
            "recovered": self.recovered(),
            "checker_note": check.and_then(|check| check.note.as_ref()),
            "may": self.actions_of(viewer),
            "steps": self.steps.iter().map(step).collect::<Vec<_>>(),
        }))
    }
}

/// A text as a search compares it: neither the case of letters nor their width counts.
pub fn search_key(text: &str) -> String {
    to_half_width(text).trim().to_lowercase()
}

/// Every run of at least `MIN_PART_CHARS` characters in a text.
fn parts_of(text: &str) -> Vec<String> {
    let characters: Vec<char> = text.chars().collect();
    let parts = (MIN_PART_CHARS..=characters.len()).flat_map(|length| characters.windows(length));
    parts.map(|part| part.iter().collect::<String>()).collect()
}

fn add_ids(value: &Value, ids: &mut BTreeSet<String>) {
    match value {
        Value::String(text) if Uuid::try_parse(text).is_ok() => _ = ids.insert(text.clone()),
        Value::Array(values) => values.iter().for_each(|value| add_ids(value, ids)),
        Value::Object(fields) => fields.values().for_each(|value| add_ids(value, ids)),
        _ => {}
    }
}

fn without_nulls(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    object
}

fn rfc_3339(time: SystemTime) -> String {
    prost_types::Timestamp { nanos: 0, ..time.into() }.to_string()
}

pub mod as_text {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};
    use std::fmt::Display;

    pub fn serialize<S: Serializer>(value: &impl Display, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(value)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<super::ItemId, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

mod office_as_text {
    pub use super::as_text::serialize;
    use client::trust::Office;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer};

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Office, D::Error> {
        Office::parse(&String::deserialize(deserializer)?).ok_or_else(|| D::Error::custom("not an office"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::examples::{clerk, death};

    #[test]
    fn a_recovery_is_found_by_its_whole_payment_and_by_parts_of_its_case_number() {
        let mut item = death(&clerk("li"), Duration::ZERO);
        item.steps[0].transaction = json!({"recover": {"payment": "141-0", "file": "豫医保异〔2026〕3号"}});
        let terms = item.search_terms();
        let finds = |typed: &str| terms.contains(&search_key(typed));
        assert_eq!(["141-0", "豫医保异〔2026〕3号", "２０２６", "3号"].map(finds), [true; 4]);
        assert_eq!(["41-0", "号", "2027"].map(finds), [false; 3]);
    }

    #[test]
    fn a_draft_lasts_an_hour_and_a_waiting_item_a_week() {
        let hours = |count: u64| Duration::from_secs(count * 3_600);
        let maker = clerk("li");
        for (state, age, shown) in [
            (State::Draft, hours(0), "draft"),
            (State::Draft, hours(2), "outdated"),
            (State::Waiting, hours(6 * 24), "waiting"),
            (State::Waiting, hours(8 * 24), "outdated"),
            (State::Unknown, hours(8 * 24), "unknown"),
        ] {
            let item = Item { state, ..death(&maker, age) };
            assert_eq!(item.to_json(&maker)["state"], shown);
            assert_eq!(item.actions_of(&maker).is_empty(), ["outdated", "unknown"].contains(&shown));
        }
    }
}
