//! Shows by how much a take-over would change balances, and records the operator's consent.

use super::bridge::Bridge;
use super::parties::Obstacle;
use super::store::{AdjustmentConsent, Scan, Store};
use super::survey::{Reading, read_accounts};
use crate::error::{BridgeError, Exit, Result};
use futures::StreamExt;
use proto::amount::format_signed;
use proto::text;

/// What a take-over does if it would change balances in the book.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Balances {
    Keep,
    Adjust,
}

/// The changes of balances, in fen.
#[derive(Default)]
struct AdjustmentTotals {
    accounts: u64,
    added: i64,
    taken: i64,
    /// True if some changes have not been shown to the operator yet. `--adjust-balances` is then ignored.
    has_unseen: bool,
}

/// Fails with the totals, unless no balance changes or the operator has agreed. `has_begun` is false at a
/// book's first take-over.
pub async fn ensure_adjustments_approved(
    bridge: &Bridge,
    store: &mut Store,
    balances: Balances,
    has_begun: bool,
) -> Result<()> {
    let AdjustmentTotals { accounts, added, taken, has_unseen } =
        total_adjustments(bridge, store, has_begun).await?;
    if accounts == 0 || balances == Balances::Adjust && !has_unseen {
        return approve_shown(store);
    }
    store.state.has_just_shown = true;
    store.commit()?;
    let what = text!(
        "the take-over would change the balances of {accounts} accounts: it would add {added} yuan, and take {taken} yuan",
        accounts,
        format_signed(added),
        format_signed(taken)
    );
    Err(BridgeError::new(Exit::Differs, what).next(text!(
        "read docs/province/bridge-take-over.md; only if no account has had these amounts yet, run it again with --adjust-balances"
    )))
}

/// Adds up the changes that need consent, and notes those of new accounts as shown.
async fn total_adjustments(bridge: &Bridge, store: &mut Store, has_begun: bool) -> Result<AdjustmentTotals> {
    let mut sums = AdjustmentTotals::default();
    let mut scan = Scan::default();
    while let Some(mut page) = scan.next(store)? {
        page.retain(|(_, record)| match record.adjustment {
            Some(AdjustmentConsent::Approved) if has_begun => false,
            adjustment => adjustment.is_some() || record.account.has_money() || record.due.is_some(),
        });
        let readings: Vec<Reading> = read_accounts(bridge, store, page)?.collect().await;
        for Reading { owner, mut record, reported } in readings {
            let spent = record.account.spent;
            let (unbooked, is_new) = match reported {
                Err(Obstacle::Delayed) => {
                    let error = BridgeError::new(
                        Exit::InputOutput,
                        text!("the book has not answered for an account"),
                    );
                    return Err(error.next(text!("run the command again: it goes on")));
                }
                // The money that the ledger has held is added once the book finds the account.
                Err(_) => (spent, !has_begun && spent < 0),
                Ok(reported) => (spent - reported.figures.spent, reported.figures.is_new()),
            };
            // The total may be zero only because of a refund that is not booked yet.
            let has_past =
                store.tables()?.targets(&owner.ids[0], 1)?.iter().any(|next| next.spent_before() != 0);
            let changes = unbooked != 0 || is_new && has_past;
            let shown = (is_new && changes).then_some(AdjustmentConsent::Shown(unbooked));
            if changes && (is_new || !has_begun) {
                sums.accounts += 1;
                sums.added += (-unbooked).max(0);
                sums.taken += unbooked.max(0);
                let is_seen = store.state.has_just_shown && record.adjustment == shown;
                // Only additions to new accounts in a first take-over need no preview. Any other amount may
                // already be booked in a former account.
                sums.has_unseen |= is_new && (has_begun || unbooked > 0) && !is_seen;
            }
            if record.adjustment != shown {
                record.adjustment = shown;
                store.tables()?.set(&owner.ids[0], Some(&record))?;
            }
        }
    }
    Ok(sums)
}

/// Approves the shown adjustments, and forgets the versions seen so far, so that accounts without a version
/// can be booked.
fn approve_shown(store: &mut Store) -> Result<()> {
    let mut scan = Scan::default();
    while let Some(page) = scan.next(store)? {
        let mut tables = store.tables()?;
        for (person, mut record) in page {
            record.adjustment = record.adjustment.map(|_| AdjustmentConsent::Approved);
            if record.first_version.take().is_some() || record.adjustment.is_some() {
                tables.set(&person, Some(&record))?;
            }
        }
    }
    Ok(())
}
