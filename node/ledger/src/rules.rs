//! The rules of the ledger. Each transaction type has a file of its own, and so has each step that several of
//! them share.
//!
//! A transaction type such as [`SetQuota`] is a struct with the request's parameters. It implements
//! `TransactionType`, which says who may send the request, and what it does:
//!
//! ```text
//! impl Transaction type for ActivateWallet {
//!     fn permits(&self, caller: &Caller) -> bool {
//!         *caller == Caller::Person(self.person)                  // only the owner
//!     }
//!
//!     fn decide(&self, state: &mut State, _caller: &Caller) -> RuleResult {
//!         let person = state.require_person(self.person)?;        // refused if unknown
//!         ensure(!state.persons[person].wallet_active, Refusal::WalletActive)?;
//!
//!         // From here on it must succeed.
//!         state.persons[person].wallet_active = true;
//!         done(Event::WalletActivated { person: self.person })
//!     }
//! }
//! ```
//!
//! A rule first checks everything, in the order of [`Refusal`]. Then it writes, and never refuses after that.
//! `docs/rules/` lists the rules by topic. The comments here cite their ids, such as rule `refund-order`.
//!
//! Read `activate_wallet` first, then `settle` and `pay`.
//!
//! # Shared steps
//!
//! These files define no transaction type. They hold steps of the rules, and the head of each names the
//! transaction types that use it.
//!
//! | File | Job |
//! |---|---|
//! | `application` | applications for quota that wait for a province |
//! | `booking` | credits, debits and fundings that are recorded one by one |
//! | `calendar` | working days, for the deadlines of transfers |
//! | `changeover` | the ticks at a changeover, and the end of direct aid |
//! | `coverage` | the mark of an account whose quotas the province's book does not cover |
//! | `delayed_return` | unused quota that returns to the donor a month later |
//! | `hint` | the hint that comes with a refusal |
//! | `hold` | the end of a hold: confirmed, voided or expired |
//! | `invoice` | references and bill numbers, so that a bill is paid once |
//! | `offer` | quotas that wait for the beneficiary (deprecated) |
//! | `pay` | the steps of a payment, for `settle`, `pay_premium` and holds |
//! | `permissions` | whether a person, an area or a record belongs to the caller |
//! | `post` | debts between pooling areas |
//! | `quota` | the raising and the expiry of a quota |
//! | `refunding` | the steps of a refund, for `refund`, `reverse`, `recover` and others |
//! | `release` | the end of relations and of proposals |
//! | `retention` | refunded money that is retained while the refund may be undone |
//! | `tally` | the statistics of payments and refunds |
//! | `transfer` | the states and deadlines of a transfer to another province |
//! | `undo_refund` | the undoing of a refund |

// Steps that several rules share.
mod application;
mod booking;
mod calendar;
mod candidate;
mod changeover;
mod coverage;
pub(crate) mod delayed_return;
mod hint;
mod hold;
pub mod insurer;
pub(crate) mod invoice;
mod offer;
pub(crate) mod pay;
mod permissions;
mod post;
mod premium_bill;
mod quota;
mod refunding;
pub(crate) mod release;
mod retention;
mod tally;
mod transfer;
mod undo_limits;
mod undo_refund;

// One file for each transaction type.
mod abandon_transfer;
mod accept_offer;
mod accept_relation;
mod accept_transfer;
mod activate_rules;
mod activate_wallet;
mod adjust_disbursement;
mod adjust_prepayment;
mod apply_transfer;
mod authorise_spend;
mod book_credit;
mod close_period;
mod complete_transfer;
mod confirm_clearing;
mod confirm_recall;
mod confirm_spend;
mod credit_account;
mod date_death;
mod deactivate_wallet;
mod debit_account;
pub(crate) mod debt;
mod decline_application;
mod decline_offer;
mod decline_relation;
mod dispute_clearing;
mod enrol_person;
mod fail_transfer;
mod free_id;
mod fund_application;
mod fund_prepayment;
mod fund_quota;
mod genesis;
mod import_quota;
mod import_relation;
pub(crate) mod keeper;
mod lift_suspension;
mod merge_area;
mod move_institution;
mod move_within_province;
mod name_institution;
mod order_disbursement;
mod pay_clearing;
mod pay_premium;
mod payout;
mod propose_relation;
mod recall_clearing;
mod recall_import;
mod recall_prepayment;
mod receive_transfer;
mod recover;
mod reduce_quota;
mod refund;
mod register_area;
mod register_death;
mod register_institution;
mod register_province;
mod release_relation;
mod replace_id;
mod replace_institution;
mod report_caught_up;
mod report_disbursement;
mod report_export;
mod report_lost_bill;
mod report_repeated;
mod report_sums;
mod return_payout;
mod reverse;
mod reverse_payment;
mod revise_bill;
mod revoke_death;
mod send_transfer;
mod set_account_keeping;
mod set_area_open;
mod set_area_terms;
mod set_calendar;
mod set_coverage;
mod set_direct_limits;
mod set_insurance_status;
mod set_person_keys;
mod set_policy;
mod set_priority;
mod set_province_terms;
mod set_quota;
mod set_restrictions;
mod set_retired;
mod set_tariff;
mod set_time_back;
mod settle;
mod suspend;
mod terminate_insurance;
mod tick;
mod track_cancellation;
mod undo_join;
mod void_spend;
mod withdraw_recovery;

pub use changeover::changeover_due;
pub(crate) use hint::hint;
pub(crate) use pay::usage;
pub(crate) use reverse::TOMBSTONE_FINGERPRINT;
pub(crate) use tick::prefetch_expired;
pub use tick::tick_due;

use crate::command::Caller;
use crate::decision::{Event, Events, Refusal};
use crate::id::{Area, Institution, RequestId};
use crate::level;
use crate::stamp::Stamp;
use crate::state::{AreaRecord, PersonNo, State};
use alloc::vec::Vec;
use permissions::{
    acts_for, acts_for_party, caller_is_person, insures, insures_area_or_pool, is_agency, is_insurer_of,
    keeps_account_of, keeps_donor_account, owns_hold_or_payment,
};
use serde::{Deserialize, Serialize};

/// A request to the ledger, as it is stored in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    /// The id that the caller has chosen. Together with the caller, it identifies the transaction.
    pub request: RequestId,
    /// The party that sends the request.
    pub caller: Caller,
    /// The transaction is refused if ledger time has passed this moment.
    pub not_after: Option<Stamp>,
    /// Bytes from the sender that no rule uses. From `level::IGNORED_SIGNATURES` on, nodes leave them out of
    /// the log, unless a sender signature covers them.
    pub signature: Vec<u8>,
    /// The request itself.
    pub call: Call,
}

/// The result of a rule: the events that happened, or the reason for a refusal.
pub(crate) type RuleResult<T = Events> = Result<T, Refusal>;

/// A request with its parameters, its permissions and its rule (rule `rights-table`).
pub(crate) trait TransactionType {
    /// True if this caller may send the request, as far as the transaction itself shows.
    fn permits(&self, caller: &Caller) -> bool;

    /// True if this caller may send the request on behalf of its usual caller, from
    /// [`level::AGENCY_COUNTERS`] on. Usually, an agency acts for a person at its service counter (rule
    /// `rights-counter`).
    fn permits_on_behalf(&self, _caller: &Caller) -> bool {
        false
    }

    /// True if the person, relation, payment or case in the request belongs to the caller. The
    /// answer is the same for records of others and for missing ones, so that callers cannot find
    /// out which records exist. An id that the log has not reached yet
    /// reveals nothing, so this returns true for it, and the rule answers that it is unknown.
    fn belongs_to(&self, _state: &State, _caller: &Caller) -> bool {
        true
    }

    /// The lowest rule level that has this transaction type. Nodes with an older program could not decode the
    /// request, so it is proposed only once this level is in force.
    fn level(&self) -> u16 {
        level::GENESIS
    }

    /// Checks the request and carries it out.
    fn decide(&self, state: &mut State, caller: &Caller) -> RuleResult;
}

macro_rules! transaction_types {
    ($($name:ident in $file:ident,)*) => {
        $(pub use $file::$name;)*

        /// A request with its parameters. The log stores the number of the variant, so new ones come last.
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[allow(missing_docs)]
        pub enum Call { $($name($name),)* }

        impl Call {
            /// The names of all transaction types, in the order of their numbers.
            pub const NAMES: &[&str] = &[$(stringify!($name),)*];

            /// The name of the transaction type.
            pub fn name(&self) -> &'static str {
                match self { $(Call::$name(_) => stringify!($name),)* }
            }

            /// The lowest rule level that has this transaction type.
            pub fn level(&self) -> u16 {
                self.payload().level()
            }

            pub(crate) fn payload(&self) -> &dyn TransactionType {
                match self { $(Call::$name(payload) => payload,)* }
            }
        }

        $(impl From<$name> for Call {
            fn from(payload: $name) -> Call { Call::$name(payload) }
        })*
    };
}

transaction_types! {
    Genesis in genesis,
    RegisterProvince in register_province,
    RegisterArea in register_area,
    SetAreaOpen in set_area_open,
    SetPolicy in set_policy,
    RegisterInstitution in register_institution,
    EnrolPerson in enrol_person,
    CreditAccount in credit_account,
    ActivateWallet in activate_wallet,
    ProposeRelation in propose_relation,
    AcceptRelation in accept_relation,
    DeclineRelation in decline_relation,
    SetQuota in set_quota,
    AcceptOffer in accept_offer,
    DeclineOffer in decline_offer,
    ReduceQuota in reduce_quota,
    SetPriority in set_priority,
    Settle in settle,
    AuthoriseSpend in authorise_spend,
    ConfirmSpend in confirm_spend,
    VoidSpend in void_spend,
    PayPremium in pay_premium,
    Refund in refund,
    Reverse in reverse,
    ReleaseRelation in release_relation,
    SetInsuranceStatus in set_insurance_status,
    SetRetired in set_retired,
    TerminateInsurance in terminate_insurance,
    RegisterDeath in register_death,
    Payout in payout,
    MoveWithinProvince in move_within_province,
    ApplyTransfer in apply_transfer,
    AcceptTransfer in accept_transfer,
    SendTransfer in send_transfer,
    ReceiveTransfer in receive_transfer,
    CompleteTransfer in complete_transfer,
    AbandonTransfer in abandon_transfer,
    FailTransfer in fail_transfer,
    Suspend in suspend,
    LiftSuspension in lift_suspension,
    SetTariff in set_tariff,
    SetCalendar in set_calendar,
    ClosePeriod in close_period,
    ConfirmClearing in confirm_clearing,
    DisputeClearing in dispute_clearing,
    PayClearing in pay_clearing,
    FundPrepayment in fund_prepayment,
    AdjustPrepayment in adjust_prepayment,
    Tick in tick,
    DeactivateWallet in deactivate_wallet,
    SetTimeBack in set_time_back,
    SetAreaTerms in set_area_terms,
    SetProvinceTerms in set_province_terms,
    ImportQuota in import_quota,
    SetDirectLimits in set_direct_limits,
    ReversePayment in reverse_payment,
    ActivateRules in activate_rules,
    BookCredit in book_credit,
    DebitAccount in debit_account,
    SetAccountKeeping in set_account_keeping,
    FundApplication in fund_application,
    DeclineApplication in decline_application,
    FundQuota in fund_quota,
    ImportRelation in import_relation,
    ReplaceId in replace_id,
    DateDeath in date_death,
    RevokeDeath in revoke_death,
    Recover in recover,
    MoveInstitution in move_institution,
    ReplaceInstitution in replace_institution,
    MergeArea in merge_area,
    ReturnPayout in return_payout,
    RecallClearing in recall_clearing,
    ConfirmRecall in confirm_recall,
    RecallPrepayment in recall_prepayment,
    RecallImport in recall_import,
    TrackCancellation in track_cancellation,
    SetCoverage in set_coverage,
    FreeId in free_id,
    UndoJoin in undo_join,
    SetRestrictions in set_restrictions,
    ReviseBill in revise_bill,
    ReportExport in report_export,
    SetPersonKeys in set_person_keys,
    ReportCaughtUp in report_caught_up,
    ReportLostBill in report_lost_bill,
    WithdrawRecovery in withdraw_recovery,
    ReportRepeated in report_repeated,
    ReportSums in report_sums,
    OrderDisbursement in order_disbursement,
    ReportDisbursement in report_disbursement,
    AdjustDisbursement in adjust_disbursement,
    NameInstitution in name_institution,
}

/// Refuses unless the condition holds.
pub(crate) fn ensure(condition: bool, refusal: Refusal) -> RuleResult<()> {
    if condition { Ok(()) } else { Err(refusal) }
}

/// Refuses if there is any reason. Of several reasons, it takes the first one in the order of precedence.
pub(crate) fn ensure_no_refusal(reasons: &[Option<Refusal>]) -> RuleResult<()> {
    match reasons.iter().flatten().min_by_key(|refusal| refusal.precedence()) {
        Some(refusal) => Err(*refusal),
        None => Ok(()),
    }
}

fn done(event: Event) -> RuleResult {
    Ok(Events::from([event]))
}

/// The record of an area whose settings can be changed. Refuses if it is not registered, or has been merged.
fn require_unmerged_area(state: &State, area: Area) -> RuleResult<&AreaRecord> {
    let record = state.areas.get(area).ok_or(Refusal::AreaUnknown)?;
    ensure(state.effective_area(area) == area, Refusal::AreaMerged)?;
    Ok(record)
}

/// True if no money may go to the institution, because it is suspended (rules `suspension-person` and
/// `suspension-institution`).
fn is_payee_blocked(state: &State, institution: Institution) -> bool {
    state.rule_level() >= level::SUSPENSION_BLOCKS_MONEY
        && state.institutions.get(institution).is_some_and(|record| record.suspended.is_some())
}

/// Refuses to pay out or transfer the money of a suspended person (rules `suspension-person` and
/// `suspension-institution`).
fn ensure_money_may_leave(state: &State, person: PersonNo) -> RuleResult<()> {
    let is_blocked =
        state.rule_level() >= level::SUSPENSION_BLOCKS_MONEY && state.persons[person].is_suspended();
    ensure(!is_blocked, Refusal::PersonSuspended)
}

/// The refusal if a suspension prevents a debit, an import or a higher limit of direct aid (rule
/// `suspension-person`).
fn why_suspended(state: &State, person: PersonNo) -> Option<Refusal> {
    let is_blocked =
        state.rule_level() >= level::SUSPENSION_BLOCKS_AGENCIES && state.persons[person].is_suspended();
    is_blocked.then_some(Refusal::PersonSuspended)
}
