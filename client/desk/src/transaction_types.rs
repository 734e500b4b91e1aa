//! The transaction types that the desk offers: who prepares each one, whether it needs a second person, and
//! what it is about.

use crate::basis::{Line, LineAction, Record};
use crate::catalogue;
use crate::staff::Role;
use crate::versions::Setting;
use client::trust::Office;
use proto::v1::party::Who;
use proto::v1::transaction::Call;
use proto::v1::{self as pb};
use statement::payees::run;
use wire::json::JsonCodec;

/// A supervisor who finds abuse may prepare its suspension and recovery, too.
const ENFORCEMENT_ROLES: &[Role] = &[Role::Counter, Role::Finance, Role::Approver];

/// The desk's rule for one transaction.
pub struct Rule {
    /// The maker needs one of these roles.
    pub roles: &'static [Role],
    /// True if it needs two-person approval.
    pub needs_approval: bool,
    caller: Caller,
    /// The action and its target, as a key. Only one open item may have each subject.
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
    /// The maker's province, or the national agency if the maker works there.
    Supervisor,
    /// The maker's office, which must be the national agency.
    Nation,
}

/// The line that a clearing transaction names.
macro_rules! line_of {
    ($payload:ident) => {
        Line { month: $payload.month.clone(), payer: $payload.payer.clone(), payee: $payload.payee.clone() }
    };
}

impl Rule {
    /// The rule for a call. None if the desk does not offer its transaction type.
    pub fn of(call: &Call) -> Option<Rule> {
        let person = |id: &String| Record::Person(id.clone());
        let relation = |id: &String| Record::Relation(id.clone());
        let quota = |id: &String| Record::Quota(id.clone());
        let unused_quota = |id: &String| Record::UnusedQuota(id.clone());
        let ids = |old, new: Option<&String>| [old].into_iter().chain(new).map(person).collect::<Vec<_>>();
        Some(match call {
            Call::ProposeRelation(payload) => {
                without_approval("propose", [person(&payload.donor), person(&payload.beneficiary)])
            }
            Call::EnrolAndPropose(payload) => {
                without_approval("propose", [person(&payload.donor), person(&payload.beneficiary)])
            }
            Call::AcceptRelation(payload) => {
                without_approval("accept_relation", [relation(&payload.relation)])
            }
            Call::DeclineRelation(payload) => {
                without_approval("decline_relation", [relation(&payload.relation)])
            }
            Call::AcceptOffer(payload) => {
                without_approval("accept_offer", [Record::Offer(payload.offer.clone())])
            }
            Call::ActivateWallet(payload) => without_approval("activate_wallet", [person(&payload.person)]),
            Call::DeactivateWallet(payload) => {
                without_approval("deactivate_wallet", [person(&payload.person)])
            }
            Call::SetQuota(payload) => without_approval("set_quota", [quota(&payload.relation)]),
            Call::ReleaseRelation(payload) => {
                without_approval("release_relation", [unused_quota(&payload.relation)])
            }
            Call::PayPremium(payload) => without_approval(
                &format!("pay_premium {} {}", payload.premium, payload.year),
                [person(&payload.beneficiary)],
            ),

            // Without an amount, it takes whatever is unused.
            Call::RecallImport(payload) if payload.amount.is_none() => {
                with_approval("recall_import", [unused_quota(&payload.relation)])
            }
            Call::RecallImport(payload) => with_approval("recall_import", [quota(&payload.relation)]),
            Call::RegisterDeath(payload) => with_approval("register_death", [person(&payload.person)]),
            Call::DateDeath(payload) => with_approval("date_death", [person(&payload.person)]),
            Call::RevokeDeath(payload) => Rule {
                caller: Caller::ProvinceOfMaker,
                ..with_approval("revoke_death", [person(&payload.person)])
            },
            Call::ReplaceId(payload) => {
                with_approval("replace_id", ids(&payload.person, Some(&payload.new_id)))
            }
            Call::FreeId(payload) => with_approval("free_id", ids(&payload.id, payload.new_id.as_ref())),
            Call::UndoJoin(payload) => with_approval("undo_join", [person(&payload.person)]),

            Call::Suspend(payload) => suspension("suspend", payload.party.as_ref()),
            Call::LiftSuspension(payload) => suspension("lift_suspension", payload.party.as_ref()),
            Call::Recover(payload) => Rule {
                roles: ENFORCEMENT_ROLES,
                ..with_approval("recover", [Record::Payment(payload.payment.clone())])
            },
            Call::WithdrawRecovery(payload) => Rule {
                roles: ENFORCEMENT_ROLES,
                ..with_approval("withdraw_recovery", [Record::Recovery(payload.recovery.clone())])
            },

            Call::ConfirmClearing(payload) => {
                clearing("confirm_clearing", line_of!(payload), LineAction::Confirm)
            }
            Call::DisputeClearing(payload) => {
                clearing("dispute_clearing", line_of!(payload), LineAction::Dispute)
            }
            Call::PayClearing(payload) => clearing("pay_clearing", line_of!(payload), LineAction::Pay),
            Call::RecallClearing(payload) => {
                clearing("recall_clearing", line_of!(payload), LineAction::Recall)
            }
            Call::ConfirmRecall(payload) => clearing("confirm_recall", line_of!(payload), LineAction::Recall),
            Call::OrderDisbursement(order) => {
                let subject = format!("disburse {} {}", order.area, order.institution);
                payment_run(subject, &order.month, vec![Record::Order(order.clone())])
            }
            Call::ReportDisbursement(it) => {
                let reference = run::reference(&it.area, &it.month, &it.institution, it.ordinal);
                payment_run(format!("report_disbursement {reference}"), &it.month, Vec::new())
            }
            Call::ClosePeriod(payload) => close_period(&payload.month),
            _ => return generic_form_rule(call),
        })
    }

    /// The office in whose name the transaction of a maker is sent. None if the maker's office cannot do
    /// this.
    pub fn caller(&self, maker: Office) -> Option<Office> {
        match (self.caller, maker) {
            (Caller::Maker, _)
            | (Caller::Province, Office::Province(_))
            | (Caller::Nation | Caller::Supervisor, Office::National) => Some(maker),
            (Caller::ProvinceOfMaker | Caller::Supervisor, _) => maker.province().map(Office::Province),
            (Caller::Province | Caller::Nation, _) => None,
        }
    }

    /// True for a transaction about one line of a month's clearing.
    pub fn is_about_line(&self) -> bool {
        matches!(self.rests_on[..], [Record::Line(..)])
    }
}

/// Work that the counter finishes alone. Its subject is all its records.
fn without_approval(action: &str, records: impl Into<Vec<Record>>) -> Rule {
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
fn with_approval(action: &str, records: impl Into<Vec<Record>>) -> Rule {
    let rests_on = records.into();
    let changed = without_approval(action, &rests_on[..1]);
    Rule { needs_approval: true, rests_on, ..changed }
}

fn suspension(action: &str, party: Option<&pb::Party>) -> Rule {
    let record = match party.and_then(|party| party.who.clone()) {
        Some(Who::Institution(code)) => Record::Institution(code),
        Some(Who::Person(id)) => Record::Person(id),
        // A placeholder: the validation of the fields reports the missing party.
        None => Record::Person(String::new()),
    };
    Rule { roles: ENFORCEMENT_ROLES, caller: Caller::Supervisor, ..with_approval(action, [record]) }
}

/// The rule for a transaction type of the generic form. Its dry run shows whether the maker's office may send
/// it.
fn generic_form_rule(call: &Call) -> Option<Rule> {
    let message = pb::Transaction { call: Some(call.clone()), ..Default::default() };
    let json = JsonCodec::of("Transaction").write_compact(&message);
    let (transaction_type, fields) = json.as_object()?.iter().next()?;
    let setting = Setting::of(transaction_type, fields);
    let rests_on = [
        setting.clone().map(Record::Setting),
        fields["person"].as_str().map(|id| Record::Person(id.into())),
        fields["relation"].as_str().map(|id| Record::Relation(id.into())),
    ];
    catalogue::has(transaction_type).then(|| Rule {
        roles: &[Role::Counter, Role::Finance],
        needs_approval: true,
        caller: Caller::Maker,
        subject: setting.map_or_else(|| format!("{transaction_type} {fields}"), |setting| setting.id()),
        month: None,
        rests_on: rests_on.into_iter().flatten().collect(),
    })
}

fn clearing(action: &str, line: Line, purpose: LineAction) -> Rule {
    let month = Some(line.month.clone());
    let rule = with_approval(action, [Record::Line(line, purpose)]);
    Rule { roles: &[Role::Finance], caller: Caller::Province, month, ..rule }
}

/// A row of a payment run, or its result. The ledger takes a result only once, so that rests on no record.
fn payment_run(subject: String, month: &str, rests_on: Vec<Record>) -> Rule {
    let month = Some(month.to_owned());
    Rule { roles: &[Role::Finance], needs_approval: true, caller: Caller::Maker, subject, month, rests_on }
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
