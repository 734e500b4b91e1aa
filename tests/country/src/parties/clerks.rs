//! The staff of the agencies, who work at their desks, and the register of what they have sent.

use crate::deployment::desk::{Clerk, Desk, NATIONAL};
use crate::deployment::ledger::{ANSWER_TIMEOUT, Role};
use crate::money::{items, text};
use serde_json::{Value, json};
use std::time::Instant;
use tests::harness::wait_for;

/// What a counter sends by itself.
const AT_ONCE: [&str; 9] = [
    "propose_relation",
    "enrol_and_propose",
    "accept_relation",
    "decline_relation",
    "accept_offer",
    "activate_wallet",
    "set_quota",
    "release_relation",
    "pay_premium",
];
/// What a counter prepares for a second person.
const CORRECTIONS: [&str; 7] =
    ["recall_import", "register_death", "date_death", "revoke_death", "replace_id", "free_id", "undo_join"];
/// What finance prepares for a second person.
const CLEARING: [&str; 7] = [
    "adjust_disbursement",
    "confirm_clearing",
    "dispute_clearing",
    "pay_clearing",
    "recall_clearing",
    "confirm_recall",
    "close_period",
];
/// The most drafts for one piece of work. Only bridges change records meanwhile, and they soon come to rest.
const MAX_DRAFTS: usize = 20;

/// Those who do a piece of work.
#[derive(Clone, Copy, Debug)]
pub struct Team {
    pub maker: Clerk,
    /// The second person, if two-person approval are due.
    pub approver: Option<Clerk>,
}

impl Team {
    /// The staff who send a transaction type for a role. None if that is the job of a program.
    pub fn of(role: &Role, transaction_type: &str) -> Option<Team> {
        let office = match role {
            Role::Nation => NATIONAL,
            Role::Province(code) | Role::Agency(code) => code,
            Role::System(_) | Role::Institution(_) | Role::Platform(_) | Role::Insurer(_) | Role::App(_) => {
                return None;
            }
        };
        let clerk = |role| Clerk { office, role };
        let approver = Some(clerk(Clerk::APPROVER));
        if AT_ONCE.contains(&transaction_type) {
            Some(Team { maker: clerk(Clerk::COUNTER), approver: None })
        } else if CORRECTIONS.contains(&transaction_type) {
            Some(Team { maker: clerk(Clerk::COUNTER), approver })
        } else {
            CLEARING.contains(&transaction_type).then_some(Team { maker: clerk(Clerk::FINANCE), approver })
        }
    }
}

/// An item that has reached the ledger.
pub struct SentItem {
    pub id: String,
    pub team: Team,
    pub transaction_type: String,
    /// The result of each of its transactions, as the desk has shown it.
    pub results: Vec<Value>,
}

/// The request for a draft.
pub struct Request {
    pub path: String,
    pub body: Value,
}

impl Request {
    /// The request of a form, with the fields of each transaction.
    pub fn typed(transaction_type: &str, fields: &[Value]) -> Request {
        let transactions: Vec<Value> =
            fields.iter().map(|fields| json!({transaction_type: fields})).collect();
        Request { path: "/desk/items".into(), body: json!({"transactions": transactions}) }
    }
}

/// A piece of work: transactions of one transaction type.
pub struct Work<'a> {
    pub team: Team,
    pub transaction_type: &'a str,
    pub request: Request,
    /// The moment at which the desk is killed, if it is: from 0 at the click on "send" to 1 at about the
    /// outcome.
    pub kill_at: Option<f64>,
}

/// The end of a piece of work.
pub enum Ending {
    /// The dry run has this refusal, so nothing was sent.
    Foreseen {
        reason: String,
    },
    Sent(SentItem),
}

impl Work<'_> {
    /// Drafts an item and sees it through. One that the desk no longer accepts is made again.
    pub async fn carry_out(mut self, desk: &Desk) -> Ending {
        for _ in 0..MAX_DRAFTS {
            let started = Instant::now();
            let draft = desk.post(self.team.maker, &self.request.path, &self.request.body).await.json();
            if let Some(reason) = foreseen_refusal(&draft) {
                return Ending::Foreseen { reason };
            }
            assert!(draft["needs_approval"] == true || self.team.approver.is_none(), "{draft}");
            let id = text(&draft["id"]);
            // Each click takes up to twice as long as the draft, however fast the machine is.
            let clicks = 1 + u32::from(self.team.approver.is_some());
            let kill_after =
                self.kill_at.take().map(|moment| (started.elapsed() * 2 * clicks).mul_f64(moment));
            let kill = async {
                let Some(delay) = kill_after else { return };
                tokio::time::sleep(delay).await;
                desk.restart().await;
            };
            if let (Some((item, team)), ()) = tokio::join!(self.send(desk, id), kill) {
                let results = items(&item["steps"]).iter().map(|step| step["result"].clone()).collect();
                return Ending::Sent(SentItem {
                    id: id.into(),
                    team,
                    transaction_type: self.transaction_type.into(),
                    results,
                });
            }
        }
        panic!("{MAX_DRAFTS} items in a row were outdated: {}", self.request.body);
    }

    /// Sends a draft, has it approved, and waits for its outcome. Returns it with those who had a hand in it,
    /// or none if it is outdated.
    async fn send(&self, desk: &Desk, id: &str) -> Option<(Value, Team)> {
        let Team { maker, mut approver } = self.team;
        let path = format!("/desk/items/{id}");
        let mut item = desk.post(maker, &format!("{path}/send"), &json!({})).await.json();
        if item["state"] == "waiting" {
            // A large gift waits, too.
            let approver = *approver.get_or_insert(Clerk { office: maker.office, role: Clerk::APPROVER });
            let inbox = desk.get(approver, "/desk/items?list=inbox").await.json();
            assert!(
                items(&inbox["items"]).iter().any(|waiting| waiting["id"] == id),
                "{id} is not in {inbox}"
            );
            item = desk.post(approver, &format!("{path}/approve"), &json!({})).await.json();
        }
        if item["state"] == "unknown" {
            let resolved =
                async || Some(desk.get(maker, &path).await.json()).filter(|item| item["state"] != "unknown");
            item = wait_for(ANSWER_TIMEOUT, format!("the outcome of {item}"), resolved).await;
        }
        match text(&item["state"]) {
            "done" | "applied" | "declined" | "refused" | "partly_done" => {
                Some((item, Team { maker, approver }))
            }
            "outdated" => None,
            _ => panic!("the item has not ended: {item}"),
        }
    }
}

/// The reason why a draft cannot be sent.
fn foreseen_refusal(draft: &Value) -> Option<String> {
    if items(&draft["may"]).contains(&"send".into()) {
        return None;
    }
    let refused = items(&draft["steps"]).iter().find(|step| step["forecast"]["outcome"] == "OUTCOME_REFUSED");
    let refused = refused.unwrap_or_else(|| panic!("no refusal explains why this cannot be sent: {draft}"));
    Some(text(&refused["forecast"]["reason"]).to_owned())
}

/// The id that a desk finds for the number of a card.
pub async fn identify(desk: &Desk, clerk: Clerk, number: &str) -> String {
    let found = desk.post(clerk, "/desk/identify", &json!({"type": "01", "number": number})).await.json();
    text(&found["person"]).to_owned()
}
