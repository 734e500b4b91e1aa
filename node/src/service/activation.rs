//! Screens requests for a higher rule level. Such a request enters the log only if the rules will accept it
//! and all members know the level.
//!
//! A node stops at a request for a level that its program does not know, before it checks who has sent it.
//! Released programs cannot be changed. So during an upgrade, even a refused request would stop all older
//! nodes.

use crate::raft::NodeId;
use crate::shared::{NEWEST_DIGEST, Shared, StatusDetail};
use ::ledger::rules::ActivateRules;
use ::ledger::{Answer, Call, Outcome, Position, Transaction};
use proto::v1::Reason;
use std::sync::Arc;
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
struct KnownLevel {
    level: u32,
    node: NodeId,
}

impl Shared {
    /// Returns for each transaction why it must stay out of the log, if it must. The list is empty if no
    /// transaction activates rules.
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
        let active_level = self.state.rule_level();
        let now = self.consensus.now().await;
        let mut lowest = None;
        let mut refusals = Vec::with_capacity(transactions.len());
        for transaction in transactions {
            let level = level_of(transaction);
            // Every running node knows the active level. An unknown level was refused by `check_rule_level`.
            if level <= active_level || level > ledger::level::LATEST {
                refusals.push(None);
                continue;
            }
            let outcome = self.state.forecast(now, transaction).ok().flatten().ok_or(Reason::NodeUnwell)?;
            if matches!(outcome, Outcome::Refused(..)) {
                let answer = Answer::new(Position::default(), outcome);
                refusals.push(Some(ActivationRefusal::Refused(Box::new(answer))));
                continue;
            }
            if lowest.is_none() {
                lowest = self.lowest_known_level().await;
            }
            match lowest {
                Some(KnownLevel { level: known, node }) if known < u32::from(level) => {
                    let message = format!(
                        "is not known to node {node}, whose program knows levels up to {known}: upgrade it first"
                    );
                    let error = BadField::new("activate_rules.level", message);
                    refusals.push(Some(ActivationRefusal::MemberTooOld(error)));
                }
                _ => refusals.push(None),
            }
        }
        Ok(refusals)
    }

    /// The lowest level that another member knows, with that member. Unreachable members are left to
    /// `gongji upgrade finalize`, which asks for `--without`.
    async fn lowest_known_level(self: &Arc<Self>) -> Option<KnownLevel> {
        let known = self.call_members(|shared, node, member| async move {
            Some(
                shared
                    .fetch_status(node, &member, NEWEST_DIGEST, StatusDetail::Full)
                    .await
                    .ok()?
                    .status?
                    .known_rule_level,
            )
        });
        known.await.into_iter().map(|(node, level)| KnownLevel { level, node }).min()
    }
}
