//! Keeps requests for a higher level of the rules out of the log, unless they will be done and all nodes can follow.
//!
//! A node stops at a request for a level that its program does not know, before it decides who has sent it. Released
//! programs cannot be changed. So during an upgrade, even a refused request would stop all older nodes.

use crate::shared::Shared;
use ::ledger::rules::ActivateRules;
use ::ledger::{Answer, Call, Outcome, Position, Transaction};
use proto::v1::Reason;
use std::sync::Arc;
use wire::BadField;

/// The reason for which a request stays out of the log.
pub(super) enum ActivationRefusal {
    /// The rules refuse it. The refusal has no position, and is not remembered.
    Refused(Box<Answer>),
    /// A node could not follow.
    MemberTooOld(BadField),
}

impl Shared {
    /// Decides for each transaction if it must stay out of the log. The list is empty if none asks for a higher level.
    pub(super) async fn screen_activations(
        self: &Arc<Self>,
        transactions: &[Transaction],
    ) -> Result<Vec<Option<ActivationRefusal>>, Reason> {
        let level_of = |transaction: &Transaction| match transaction.call {
            Call::ActivateRules(ActivateRules { level }) => level,
            _ => 0,
        };
        if transactions.iter().all(|transaction| level_of(transaction) == 0) {
            return Ok(Vec::new());
        }
        self.wait_until_fresh(None).await.map_err(|_| Reason::NoLeader)?;
        let active_level = self.state.reader().map_err(|_| Reason::NodeUnwell)?.rule_level();
        let now = self.consensus.now().await;
        let mut lowest = None;
        let mut refusals = Vec::with_capacity(transactions.len());
        for transaction in transactions {
            let level = level_of(transaction);
            // Every node that runs knows the level in force.
            if level <= active_level || level > ActivateRules::KNOWN {
                refusals.push(None);
                continue;
            }
            let outcome = self.state.forecast(now, transaction).map_err(|_| Reason::NodeUnwell)?;
            if matches!(outcome, Outcome::Refused(..)) {
                refusals.push(Some(ActivationRefusal::Refused(Box::new(Answer::new(
                    Position::default(),
                    outcome,
                )))));
                continue;
            }
            if lowest.is_none() {
                lowest = self.lowest_known_level().await;
            }
            refusals.push(lowest.filter(|(known, _)| *known < u32::from(level)).map(|(known, node)| {
                let message = format!(
                    "is not known to node {node}, whose program knows levels up to {known}: upgrade it first"
                );
                ActivationRefusal::MemberTooOld(BadField::new("activate_rules.level", message))
            }));
        }
        Ok(refusals)
    }

    /// The lowest level that another member knows, with that member. Those that do not answer are left to
    /// `gongji upgrade finalize`, which asks for `--without`.
    async fn lowest_known_level(self: &Arc<Self>) -> Option<(u32, u64)> {
        let known = self.call_members(|shared, node, member| async move {
            Some(shared.fetch_status(node, &member, 0, false).await.ok()?.status?.known_rule_level)
        });
        known.await.into_iter().map(|(node, known)| (known, node)).min()
    }
}
