//! Transfers to another province (转移接续): a personal account moves step by step, and is always in exactly one
//! place.
//!
//! ```text
//! applied ──► accepted ──► sent ──► received ──► completed
//!    └───────────┴► abandoned └► failed
//! ```
//!
//! Until the transfer ends, the account can neither freeze nor spend money. Credits and refunds are still
//! booked.
//!
//! `AcceptTransfer`, `SendTransfer`, `ReceiveTransfer`, `CompleteTransfer`, `AbandonTransfer` and
//! `FailTransfer` share this module. `RegisterDeath` uses it to end a transfer, and `Tick` to report overdue
//! steps. Credits and refunds use it for an account in transit.

use super::{RuleResult, ensure, insures_area_or_pool, post};
use crate::command::{Caller, InsuranceStatus};
use crate::decision::{CaseStep, Event, Events, Refusal};
use crate::id::{Area, CaseId};
use crate::money::Fen;
use crate::stamp::Stamp;
use crate::state::{CaseNo, CaseRecord, CaseState, PersonNo, PortabilityRecord, State, Use};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

/// True if this caller may handle the case. Also true for ids that the log has not reached, because
/// they reveal nothing.
pub(super) fn may_handle(state: &State, case: CaseId, is_entitled: impl Fn(&CaseRecord) -> bool) -> bool {
    state.cases.get(case).map_or(state.is_in_future(case.0), is_entitled)
}

/// True if the caller is the agency of the old or of the new area.
pub(super) fn is_on_either_side(state: &State, caller: &Caller, case: &CaseRecord) -> bool {
    insures_area_or_pool(state, caller, case.from) || insures_area_or_pool(state, caller, case.to)
}

/// The number of a case that is in one of these states.
pub(super) fn require_in_state(state: &State, case: CaseId, states: &[CaseState]) -> RuleResult<CaseNo> {
    let case = state.cases.find(case).ok_or(Refusal::CaseUnknown)?;
    ensure(states.contains(&state.cases[case].state), Refusal::CaseNotInState)?;
    Ok(case)
}

/// The person's case, if its balance has been sent and not received.
pub(super) fn case_in_transit(state: &State, person: PersonNo) -> Option<CaseNo> {
    state.persons[person].transfer.filter(|case| state.cases[*case].state == CaseState::Sent)
}

/// Adds money to a balance that is in transit. For a refund, `refunded_leg` is the area that had paid and the
/// use. The end of the case posts that area's debt (rule `refund-during-transfer`).
pub(super) fn add_to_transit(
    state: &mut State,
    case: CaseNo,
    amount: Fen,
    refunded_leg: Option<(Area, Use)>,
) {
    let record = &mut state.cases[case];
    record.balance =
        record.balance.checked_add(amount).expect("no part of an account exceeds the sum of its credits");

    let Some((area, usage)) = refunded_leg else { return };
    if amount.is_zero() {
        return;
    }
    match record.waiting.binary_search_by_key(&(area, usage), |(area, usage, _)| (*area, *usage)) {
        Ok(index) => {
            let (_, _, sum) = &mut record.waiting[index];
            *sum = sum.checked_add(amount).expect("no more than the balance");
        }
        Err(index) => record.waiting.insert(index, (area, usage, amount)),
    }
}

/// Removes an undone refund from the balance in transit, along with the debt that the refund had added.
pub(super) fn remove_from_transit(state: &mut State, case: CaseNo, amount: Fen, refunded_leg: (Area, Use)) {
    let record = &mut state.cases[case];
    record.balance = record.balance.checked_sub(amount).expect("nothing else leaves a balance in transit");
    for (.., sum) in record.waiting.iter_mut().filter(|(area, usage, _)| (*area, *usage) == refunded_leg) {
        *sum = sum.checked_sub(amount).expect("the refund has added its debt");
    }
    record.waiting.retain(|(.., sum)| !sum.is_zero());
}

/// Reports that a step has missed its deadline, once. Nothing ends. Ticks call this.
pub(super) fn report_overdue(state: &mut State, at: Stamp, case: CaseNo, events: &mut Events) {
    let pending = state.cases[case].pending_deadlines();
    let late: Vec<CaseStep> = pending.filter(|(due, _)| *due == at).map(|(_, step)| step).collect();
    change(state, case, |record| {
        for step in &late {
            record.overdue[step.index()] = true;
        }
    });
    let id = state.cases.key(case);
    events.extend(late.into_iter().map(|step| Event::TransferOverdue { case: id, step }));
}

/// Ends an open case. The result depends on how far it has come:
///
/// * Before the balance was sent, the transfer is abandoned, and nothing has moved.
/// * While the balance is in transit, the transfer fails. The balance returns, and may be paid out.
/// * After the balance was received, the transfer is completed, and the new insurance begins.
///
/// The debts for refunds that arrived in transit are posted to the area that has the balance now.
pub(super) fn end(state: &mut State, case: CaseNo, events: &mut Events) {
    let record = &state.cases[case];
    let id = state.cases.key(case);
    let person = record.person;
    let returned = record.balance;
    let status = record.kept_status.unwrap_or(InsuranceStatus::Normal);
    let (ended, keeper, event) = match record.state {
        CaseState::Applied | CaseState::Accepted => {
            (CaseState::Abandoned, record.from, Event::TransferAbandoned { case: id })
        }
        CaseState::Sent => (CaseState::Failed, record.from, Event::TransferFailed { case: id, returned }),
        CaseState::Received => (CaseState::Completed, record.to, Event::TransferCompleted { case: id }),
        CaseState::Completed | CaseState::Abandoned | CaseState::Failed => return,
    };

    let allows_payout = ended == CaseState::Failed && !state.transfers_only_account(&state.persons[person]);
    let owner = &mut state.persons[person];
    owner.transfer = None;
    owner.account_mut().restore(returned);
    if allows_payout {
        owner.failed_transfer = Some(case);
    }
    if ended == CaseState::Completed {
        owner.failed_transfer = None;
        owner.status = status;
    }

    let mut waiting = Vec::new();
    let now = state.now;
    change(state, case, |record| {
        record.state = ended;
        record.balance = Fen::ZERO;
        record.ended = Some(now);
        waiting = core::mem::take(&mut record.waiting);
    });

    // The area that keeps the balance owes itself nothing.
    waiting.retain(|(area, ..)| *area != keeper);
    for (area, usage, amount) in &waiting {
        post::charge(state, *area, keeper, *usage, *amount);
    }
    if !waiting.is_empty() {
        let posted = PortabilityRecord { case, at: now, to: keeper, lines: waiting };
        state.portability.set(state.position, posted);
    }
    events.push(event);
}

/// Changes a case, and updates its deadlines in the schedule.
pub(super) fn change(state: &mut State, case: CaseNo, edit: impl FnOnce(&mut CaseRecord)) {
    let deadlines =
        |record: &CaseRecord| -> BTreeSet<Stamp> { record.pending_deadlines().map(|(at, _)| at).collect() };
    let record = &mut state.cases[case];
    let before = deadlines(record);
    edit(record);
    let after = deadlines(record);
    for at in before.difference(&after) {
        state.transfers_by_deadline.remove((*at, case));
    }
    for at in after.difference(&before) {
        state.transfers_by_deadline.add((*at, case));
    }
}
