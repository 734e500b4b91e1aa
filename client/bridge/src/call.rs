//! Definitions that both kinds of book share: the four calls, their refusal reasons and their references.

use crate::error::{Result, unreadable};
use client::Yuan;
use client::v1::{DeclineReason, JoinUndone};
use proto::text;
use serde::{Deserialize, Serialize};

/// The id of a person who has no account.
pub const UNKNOWN_PERSON: &str = "00000000-0000-0000-0000-000000000000";

/// The beginning of the references of the bridge's debits.
pub const DEBIT_PREFIX: &str = "gongji:D:";

/// The prefix of the references with which `gongji load bindings` funds quotas that no book has frozen yet.
pub const IMPORT_PREFIX: &str = "opening/";

/// The reference of the freeze for an application, in the book and in the ledger.
pub fn funding_reference(application: &str) -> String {
    format!("gongji:A:{application}")
}

/// One of the four calls of a book.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Action {
    Freeze,
    Spend,
    GiveBack,
    Unfreeze,
}

impl Action {
    pub const ALL: &[Action] = &[Action::Freeze, Action::Spend, Action::GiveBack, Action::Unfreeze];

    /// The name in procedures, paths, tables and metrics.
    pub fn word(self) -> &'static str {
        match self {
            Action::Freeze => "freeze",
            Action::Spend => "spend",
            Action::GiveBack => "give_back",
            Action::Unfreeze => "unfreeze",
        }
    }

    pub fn of(word: &str) -> Result<Action> {
        let action = Action::ALL.iter().find(|action| action.word() == word);
        action.copied().ok_or_else(|| unreadable(text!("a value in the bridge's tables")))
    }
}

/// A reason as books and tables write it: `BELOW_FLOOR`.
pub fn reason_name(reason: Option<DeclineReason>) -> &'static str {
    reason.map_or("", |reason| reason.as_str_name().trim_start_matches("DECLINE_REASON_"))
}

pub fn reason_of(word: &str) -> Option<DeclineReason> {
    DeclineReason::from_str_name(&format!("DECLINE_REASON_{word}"))
        .filter(|reason| *reason != DeclineReason::Unspecified)
}

/// Reads an amount of the API.
pub fn fen(yuan: &str) -> Result<i64> {
    yuan.parse::<Yuan>().map(|yuan| yuan.fen().cast_signed()).map_err(|_| unreadable(text!("an amount")))
}

/// Reads an amount that may be negative.
pub fn parse_signed_fen(yuan: &str) -> Result<i64> {
    match yuan.strip_prefix('-') {
        Some(magnitude) => Ok(-fen(magnitude)?),
        None => fen(yuan),
    }
}

/// When a join of two persons is undone: the amount that the person who is split off had spent in `province`.
pub fn spent_by_unjoined(undone: &JoinUndone, province: &str) -> Result<i64> {
    let sum = undone.other_spent.iter().find(|sum| sum.province == province);
    sum.map_or(Ok(0), |sum| parse_signed_fen(&sum.spent))
}
