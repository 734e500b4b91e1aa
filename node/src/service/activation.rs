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
pub(super) enum KeptOut {
    /// The rules refuse it. The refusal has no position, and is not remembered.
    Refused(Box<Answer>),
    /// A node could not follow.
    TooEarly(BadField),
}

impl Shared {
    /// Decides for each transaction if it must stay out of the log. The list is empty if none asks for a higher level.
    pub(super) async fn kept_out(
        self: &Arc<Self>,
        transactions: &[Transaction],
    ) -> Result<Vec<Option<KeptOut>>, Reason> {
        let level_of = |asked: &Transaction| match asked.call {
            Call::ActivateRules(ActivateRules { level }) => level,
            _ => 0,
        };
        if transactions.iter().all(|asked| level_of(asked) == 0) {
            return Ok(Vec::new());
        }
        self.fresh(None).await.map_err(|_| Reason::NoLeader)?;
        let in_force = self.state.reader().map_err(|_| Reason::NodeUnwell)?.rule_level();
        let now = self.consensus.now().await;
        let mut oldest = None;
        let mut all = Vec::with_capacity(transactions.len());
        for asked in transactions {
            let level = level_of(asked);
            // Every node that runs knows the level in force.
            if level <= in_force || level > ActivateRules::KNOWN {
                all.push(None);
                continue;
            }
            let outcome = self.state.forecast(now, asked).map_err(|_| Reason::NodeUnwell)?;
            if matches!(outcome, Outcome::Refused(..)) {
                all.push(Some(KeptOut::Refused(Box::new(Answer::new(Position::default(), outcome)))));
                continue;
            }
            if oldest.is_none() {
                oldest = self.oldest_member().await;
            }
            all.push(oldest.filter(|(known, _)| *known < u32::from(level)).map(|(known, node)| {
                let problem = format!(
                    "is not known to node {node}, whose program knows levels up to {known}: upgrade it first"
                );
                KeptOut::TooEarly(BadField::new("activate_rules.level", problem))
            }));
        }
        Ok(all)
    }

    /// The lowest level that another member knows, with that member. Those that do not answer are left to
    /// `gongji upgrade finalize`, which asks for `--without`.
    async fn oldest_member(self: &Arc<Self>) -> Option<(u32, u64)> {
        let known = self.ask_members(|shared, node, member| async move {
            Some(shared.ask_status(node, &member, 0, false).await.ok()?.status?.known_rule_level)
        });
        known.await.into_iter().map(|(node, known)| (known, node)).min()
    }
}
