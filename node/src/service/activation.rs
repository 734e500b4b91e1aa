//! Screens requests for a higher rule level. Such a request enters the log only if the rules will accept it
//! and all members know the level.
//!
//! A node stops at a request for a level that its program does not know, before it checks who has sent it.
//! Released programs cannot be changed. So during an upgrade, even a refused request would stop all older
//! nodes.

use crate::peers::{Peers, StatusDetail};
use crate::raft::NodeId;
use crate::service::shared::NodeContext;
use ::ledger::rules::ActivateRules;
use ::ledger::{Answer, Call, Outcome, Position, Transaction};
use proto::text;
use proto::v1::Reason;
use state::State;
use state::miss::retry;
use std::future::ready;
use wire::BadField;

/// The reason for which a request stays out of the log.
pub(super) enum ActivationRefusal {
    /// The rules refuse it. The refusal has no position, and is not remembered.
    Refused(Box<Answer>),
    /// The program of a member does not know the level.
    MemberTooOld(BadField),
}

/// The highest rule level that a member's program knows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct SupportedRuleLevel {
    level: u32,
    node: NodeId,
}

/// Returns for each transaction why it must stay out of the log, if it must. The list is empty if no
/// transaction activates rules.
pub(super) async fn screen_activations(
    shared: &NodeContext,
    transactions: &[Transaction],
) -> Result<Vec<Option<ActivationRefusal>>, Reason> {
    let level_of = |transaction: &Transaction| match transaction.call {
        Call::ActivateRules(ActivateRules { level }) => level,
        _ => 0,
    };
    if transactions.iter().all(|transaction| level_of(transaction) == 0) {
        return Ok(Vec::new());
    }

    shared.wait_until_fresh(None).await.map_err(|_| Reason::NoLeader)?;
    let active_level = shared.state.rule_level();
    let now = shared.consensus.now().await;
    let mut lowest = None;
    let mut refusals = Vec::with_capacity(transactions.len());
    for transaction in transactions {
        let level = level_of(transaction);
        // Every running node knows the active level. An unknown level was refused by `check_rule_level`.
        if level <= active_level || level > ledger::level::LATEST {
            refusals.push(None);
            continue;
        }
        let outcome = retry(|attempt| ready(shared.state.dry_run(attempt, now, transaction))).await;
        let outcome = outcome.ok().flatten().ok_or(Reason::NodeUnwell)?;
        if matches!(outcome, Outcome::Refused(..)) {
            let answer = Answer::new(Position::default(), outcome);
            refusals.push(Some(ActivationRefusal::Refused(Box::new(answer))));
            continue;
        }
        if lowest.is_none() {
            lowest = lowest_supported_level(&shared.peers).await;
        }
        match lowest {
            Some(SupportedRuleLevel { level: known, node }) if known < u32::from(level) => {
                let message = text!(
                    "is not known to node {node}, whose program knows levels up to {known}: upgrade it first",
                    node,
                    known
                );
                let error = BadField::new("activate_rules.level", message);
                refusals.push(Some(ActivationRefusal::MemberTooOld(error)));
            }
            _ => refusals.push(None),
        }
    }
    Ok(refusals)
}

/// The lowest level that another member supports, and that member. Unreachable members are skipped: `gongji
/// upgrade finalize` requires `--without` for them.
async fn lowest_supported_level(peers: &Peers) -> Option<SupportedRuleLevel> {
    let statuses = peers.statuses(StatusDetail::Full).await.into_iter();
    statuses
        .filter_map(|(node, reply)| Some(SupportedRuleLevel { level: reply.status?.known_rule_level, node }))
        .min()
}

/// True if this node has applied the activation of a rule level.
pub(super) fn is_level_active(state: &State, level: u16) -> bool {
    level == ::ledger::level::GENESIS || state.rule_level() >= level
}

/// Refuses transactions that a node with an older program could not read: see [`ActivateRules`].
pub(super) fn check_rule_level(state: &State, call: &Call) -> Result<(), BadField> {
    if let Call::ActivateRules(ActivateRules { level }) = call
        && *level > ::ledger::level::LATEST
    {
        let known = ::ledger::level::LATEST;
        let message = text!("is not known here: this program knows levels up to {known}", known);
        return Err(BadField::new("activate_rules.level", message));
    }
    let level = call.level();
    if is_level_active(state, level) {
        return Ok(());
    }
    let field = match call {
        Call::Suspend(_) => "suspend.file",
        Call::LiftSuspension(_) => "lift_suspension.file",
        Call::DisputeClearing(_) => "dispute_clearing.file",
        _ => {
            let message =
                text!("needs the rules of level {level}: finish the upgrade of all nodes first", level);
            return Err(BadField::new("call", message));
        }
    };
    let message = text!(
        "is an official case number, which needs the rules of level {level}: finish the upgrade of all nodes first, or write it like 2026-3",
        level
    );
    Err(BadField::new(field, message))
}
