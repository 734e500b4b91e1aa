//! The verbs that the desk offers: who prepares each one, whether it needs a second person, and what it is about.

use crate::basis::{Line, LineUse, Record};
use crate::catalogue;
use crate::staff::Role;
use crate::versions::Setting;
use client::trust::Office;
use proto::v1::party::Who;
use proto::v1::transaction::Call;
use proto::v1::{self as pb};
use wire::json::JsonCodec;

/// A supervisor who finds abuse may prepare its suspension and recovery, too.
const AGAINST_ABUSE: &[Role] = &[Role::Counter, Role::Finance, Role::Approver];

/// The desk's rule for one transaction.
pub struct Rule {
    /// The maker needs one of these roles.
    pub roles: &'static [Role],
    /// True if a second person must approve it (four eyes).
    pub needs_approval: bool,
    caller: Caller,
    /// What it does, and to what. Only one open item may have each subject.
    pub subject: String,
    /// The month whose clearing it is about.
    pub month: Option<String>,
    /// The records that must stay as the maker has seen them.
    pub rests_on: Vec<Record>,
}

/// The office in whose name a transaction is sent.
#[derive(Clone, Copy)]
enum Caller {
    /// The maker's office, whichever it is.
    Maker,
    /// The maker's office, which must be a province.
    Province,
    /// The province of the maker, who may work for one of its areas.
    ProvinceOfMaker,
    /// The same, or the nation.
    Supervisor,
    /// The maker's office, which must be the nation.
    Nation,
}

/// The line that a clearing verb names.
macro_rules! line_of {
    ($verb:ident) => {
        Line { month: $verb.month.clone(), payer: $verb.payer.clone(), payee: $verb.payee.clone() }
    };
}

impl Rule {
    /// The rule for a call. None if the desk does not offer its verb.
    pub fn of(call: &Call) -> Option<Rule> {
        let person = |id: &String| Record::Person(id.clone());
        let relation = |id: &String| Record::Relation(id.clone());
        let quota = |id: &String| Record::Quota(id.clone());
        let unused_quota = |id: &String| Record::UnusedQuota(id.clone());
        let ids = |old, new: Option<&String>| [old].into_iter().chain(new).map(person).collect::<Vec<_>>();
        Some(match call {
            Call::ProposeRelation(verb) => {
                at_once("propose", [person(&verb.donor), person(&verb.beneficiary)])
            }
            Call::EnrolAndPropose(verb) => {
                at_once("propose", [person(&verb.donor), person(&verb.beneficiary)])
            }
            Call::AcceptRelation(verb) => at_once("accept_relation", [relation(&verb.relation)]),
            Call::DeclineRelation(verb) => at_once("decline_relation", [relation(&verb.relation)]),
            Call::AcceptOffer(verb) => at_once("accept_offer", [Record::Offer(verb.offer.clone())]),
            Call::ActivateWallet(verb) => at_once("activate_wallet", [person(&verb.person)]),
            Call::DeactivateWallet(verb) => at_once("deactivate_wallet", [person(&verb.person)]),
            Call::SetQuota(verb) => at_once("set_quota", [quota(&verb.relation)]),
            Call::ReleaseRelation(verb) => at_once("release_relation", [unused_quota(&verb.relation)]),
            Call::PayPremium(verb) => {
                at_once(&format!("pay_premium {} {}", verb.premium, verb.year), [person(&verb.beneficiary)])
            }

            // Without an amount, it takes whatever is unused.
            Call::RecallImport(verb) if verb.amount.is_none() => {
                four_eyes("recall_import", [unused_quota(&verb.relation)])
            }
            Call::RecallImport(verb) => four_eyes("recall_import", [quota(&verb.relation)]),
            Call::RegisterDeath(verb) => four_eyes("register_death", [person(&verb.person)]),
            Call::DateDeath(verb) => four_eyes("date_death", [person(&verb.person)]),
            Call::RevokeDeath(verb) => {
                Rule { caller: Caller::ProvinceOfMaker, ..four_eyes("revoke_death", [person(&verb.person)]) }
            }
            Call::ReplaceId(verb) => four_eyes("replace_id", ids(&verb.person, Some(&verb.new_id))),
            Call::FreeId(verb) => four_eyes("free_id", ids(&verb.id, verb.new_id.as_ref())),
            Call::UndoJoin(verb) => four_eyes("undo_join", [person(&verb.person)]),

            Call::Suspend(verb) => suspension("suspend", verb.party.as_ref()),
            Call::LiftSuspension(verb) => suspension("lift_suspension", verb.party.as_ref()),
            Call::Recover(verb) => {
                Rule { roles: AGAINST_ABUSE, ..four_eyes("recover", [Record::Payment(verb.payment.clone())]) }
            }
            Call::WithdrawRecovery(verb) => Rule {
                roles: AGAINST_ABUSE,
                ..four_eyes("withdraw_recovery", [Record::Recovery(verb.recovery.clone())])
            },

            Call::ConfirmClearing(verb) => clearing("confirm_clearing", line_of!(verb), LineUse::Confirm),
            Call::DisputeClearing(verb) => clearing("dispute_clearing", line_of!(verb), LineUse::Dispute),
            Call::PayClearing(verb) => clearing("pay_clearing", line_of!(verb), LineUse::Pay),
            Call::RecallClearing(verb) => clearing("recall_clearing", line_of!(verb), LineUse::Recall),
            Call::ConfirmRecall(verb) => clearing("confirm_recall", line_of!(verb), LineUse::Recall),
            Call::ClosePeriod(verb) => close_period(&verb.month),
            _ => return general(call),
        })
    }

    /// The office in whose name the transaction of a maker is sent. None if the maker's office cannot do this.
    pub fn caller(&self, maker: Office) -> Option<Office> {
        match (self.caller, maker) {
            (Caller::Maker, _)
            | (Caller::Province, Office::Province(_))
            | (Caller::Nation | Caller::Supervisor, Office::National) => Some(maker),
            (Caller::ProvinceOfMaker | Caller::Supervisor, _) => maker.province().map(Office::Province),
            (Caller::Province | Caller::Nation, _) => None,
        }
    }

    /// True for a verb about one line of a month's clearing.
    pub fn is_about_line(&self) -> bool {
        matches!(self.rests_on[..], [Record::Line(..)])
    }
}

/// Work that the counter finishes alone. Its subject is all its records.
fn at_once(action: &str, records: impl Into<Vec<Record>>) -> Rule {
    let rests_on = records.into();
    let subject =
        rests_on.iter().fold(action.to_owned(), |subject, record| format!("{subject} {}", record.id()));
    Rule {
        roles: &[Role::Counter],
        needs_approval: false,
        caller: Caller::Maker,
        subject,
        month: None,
        rests_on,
    }
}

/// Work of the counter that a second person approves. Its subject is the first record, which it changes.
fn four_eyes(action: &str, records: impl Into<Vec<Record>>) -> Rule {
    let rests_on = records.into();
    let changed = at_once(action, &rests_on[..1]);
    Rule { needs_approval: true, rests_on, ..changed }
}

fn suspension(action: &str, party: Option<&pb::Party>) -> Rule {
    let record = match party.and_then(|party| party.who.clone()) {
        Some(Who::Institution(code)) => Record::Institution(code),
        Some(Who::Person(id)) => Record::Person(id),
        // The check of the fields names what is missing.
        None => Record::Person(String::new()),
    };
    Rule { roles: AGAINST_ABUSE, caller: Caller::Supervisor, ..four_eyes(action, [record]) }
}

/// A verb of the shared form. Its forecast says whether the maker's office may send it.
fn general(call: &Call) -> Option<Rule> {
    let message = pb::Transaction { call: Some(call.clone()), ..Default::default() };
    let json = JsonCodec::of("Transaction").write_short(&message);
    let (verb, fields) = json.as_object()?.iter().next()?;
    let setting = Setting::of(verb, fields);
    let rests_on = [
        setting.clone().map(Record::Setting),
        fields["person"].as_str().map(|id| Record::Person(id.into())),
        fields["relation"].as_str().map(|id| Record::Relation(id.into())),
    ];
    catalogue::has(verb).then(|| Rule {
        roles: &[Role::Counter, Role::Finance],
        needs_approval: true,
        caller: Caller::Maker,
        subject: setting.map_or_else(|| format!("{verb} {fields}"), |setting| setting.id()),
        month: None,
        rests_on: rests_on.into_iter().flatten().collect(),
    })
}

fn clearing(action: &str, line: Line, purpose: LineUse) -> Rule {
    let month = Some(line.month.clone());
    let rule = four_eyes(action, [Record::Line(line, purpose)]);
    Rule { roles: &[Role::Finance], caller: Caller::Province, month, ..rule }
}

/// It rests on no record, because the ledger closes a month only once.
fn close_period(month: &str) -> Rule {
    Rule {
        roles: &[Role::Finance],
        needs_approval: true,
        caller: Caller::Nation,
        subject: format!("close_period {month}"),
        month: Some(month.to_owned()),
        rests_on: Vec::new(),
    }
}
