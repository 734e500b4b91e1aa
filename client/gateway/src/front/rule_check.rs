//! Checks that the rule level has retention. Older rules refund the donor at once, so a hospital loses the
//! aid if the platform refuses the cancellation.

use crate::error::GatewayError;
use client::Client;
use std::sync::atomic::{AtomicBool, Ordering};

/// The oldest rule level at which a gateway gives aid.
pub const MIN_RULE_LEVEL: u32 = 6;

/// True if a node has a ledger whose rules are older than [`MIN_RULE_LEVEL`].
pub async fn has_old_rules(client: &Client) -> Result<bool, client::Error> {
    let info = client.server_info().await?;
    Ok(!info.ledger.is_empty() && info.rule_level < MIN_RULE_LEVEL)
}

/// The last answer of [`has_old_rules`].
#[derive(Debug, Default)]
pub struct RuleLevelCheck(AtomicBool);

impl RuleLevelCheck {
    pub fn is_too_old(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    /// Asks the ledger. Without an answer, the last one holds.
    pub async fn refresh(&self, client: &Client) {
        let Ok(is_too_old) = has_old_rules(client).await else { return };
        if !self.0.swap(is_too_old, Ordering::Relaxed) && is_too_old {
            tracing::error!(
                "bills pass without aid until the national operator has run `gongji upgrade finalize`"
            );
        }
    }
}

/// The reason why a gateway gives no aid, and cancels none, under older rules.
pub fn old_rules_error() -> GatewayError {
    GatewayError::refused("共济账本的规则级别低于 6，网关暂不办理共济支付及其撤销，请联系经办机构")
}
