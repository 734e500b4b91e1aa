//! Reconciliation files: the rows that a hospital uploads (9101), and the differing rows that it downloads
//! from the platform (9102).
//!
//! The same transactions also carry other files, such as catalogues. A hospital's next message may go through
//! another gateway, so a reconciliation file is recognised by its first rows alone. Other files are forwarded
//! unchanged, without a ledger query.

use super::reconciliation::{payment_by_setl_id, warn_uncertain};
use super::rows::{Candidate, Columns, DIFFERENCE_COLUMNS, RowAid, UPLOAD_COLUMNS};
use super::{Exchange, Front};
use crate::answer::Answer;
use crate::archive::{Archive, blocking};
use crate::book::MAX_CONCURRENT_LOOKUPS;
use crate::budget;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::incidents::{Incident, report};
use crate::ledger::LedgerClient;
use crate::payment::{Parts, is_returned_by_institution};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use std::collections::HashMap;

/// The line in the log for [`AdjustedFile::unclear`].
const UNCLEAR_ROWS_MESSAGE: &str =
    "some rows pass as they are, because their amounts or their aid cannot be told";

/// A file in which each row's account amount was adjusted by the row's aid.
#[derive(Default)]
struct AdjustedFile {
    /// The new archive. It is only written if there is aid.
    archive: Bytes,
    /// The sum of all changes, without their signs.
    aid: i64,
    /// The number of rows that have aid or may have, and were not changed.
    unclear: usize,
}

impl Front {
    /// Forwards an uploaded file of rows (9101) with the aid subtracted.
    pub(super) async fn upload(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        if exchange.quirks().aid_beside_account {
            return self.forward(exchange).await;
        }
        let file = exchange.request.input(&["fsUploadIn"]).ok().and_then(|sent| sent.bytes("in"));
        let adjusted =
            self.adjust_file_for_aid(&exchange.ledger, file.unwrap_or_default().into(), UPLOAD_COLUMNS).await;
        let aid = adjusted.as_ref().map(|adjusted| adjusted.aid).map_err(Clone::clone);
        // Memory is short only briefly, so let the hospital retry.
        if aid == Err(budget::exhausted()) {
            return Err(budget::exhausted());
        }
        let AdjustedFile { archive, unclear, .. } = adjusted.unwrap_or_default();
        let without_aid = move |sent: &mut Fields| {
            sent.set_bytes("in", &archive);
            Ok(())
        };
        let mut answer = self.forward_without_aid(exchange, aid, "fsUploadIn", without_aid).await?;
        if unclear > 0 {
            let text = format!("{unclear} 行的金额或共济支付无法确定，未扣除共济支付");
            warn_uncertain(exchange, &mut answer, UNCLEAR_ROWS_MESSAGE, &text);
        }
        Ok(answer)
    }

    /// Adds the aid to the platform's amounts in a downloaded file of differing rows (9102).
    pub(super) async fn download(
        &self,
        exchange: &Exchange<'_>,
        answer: &mut Answer,
    ) -> Result<(), GatewayError> {
        if exchange.quirks().aid_beside_account {
            return Ok(());
        }
        let warn = |message, cause: Option<&GatewayError>| {
            report(Incident::BooksUncertain, exchange.request, message, cause);
        };
        self.upstream.read_rest(answer).await?;
        let Some(file) = answer.file().cloned() else { return Ok(()) };
        if !answer.is_decoded {
            warn(
                "a file passes unread, because it is too large, its encoding is unknown, or too many are in progress",
                None,
            );
            return Ok(());
        }
        match self.adjust_file_for_aid(&exchange.ledger, file, DIFFERENCE_COLUMNS).await {
            Ok(AdjustedFile { archive, aid, unclear }) => {
                if aid > 0 {
                    answer.set_file(archive);
                }
                if unclear > 0 {
                    warn(UNCLEAR_ROWS_MESSAGE, None);
                }
            }
            Err(error) if error == budget::exhausted() => return Err(error),
            // The rows show what the platform has paid.
            Err(error) if error.is_unreachable() => warn("rows are shown without their aid", Some(&error)),
            Err(error) => {
                warn("rows are shown without their aid: the file is damaged or too large", Some(&error))
            }
        }
        Ok(())
    }

    /// Adjusts each row's account amount by the row's aid. A file that does not match `columns` is reported
    /// as having no aid.
    async fn adjust_file_for_aid(
        &self,
        ledger: &LedgerClient,
        file: Bytes,
        columns: Columns,
    ) -> Result<AdjustedFile, GatewayError> {
        let mut reservation = self.budget.reservation();
        let read = blocking(move || {
            let Ok(mut archive) = Archive::open(file) else { return Ok(None) };
            if !columns.match_file(&mut archive) {
                return Ok(None);
            }
            let candidates = columns.candidates(&mut archive, &mut reservation)?;
            Ok(Some((archive, candidates, reservation)))
        });
        let Some((mut archive, candidates, reservation)) = read.await? else {
            return Ok(AdjustedFile::default());
        };

        let lookups = stream::iter(0..candidates.len()).map(|index| row_payment(ledger, &candidates[index]));
        let payments: Vec<_> = lookups.buffered(MAX_CONCURRENT_LOOKUPS).try_collect().await?;
        let RowsWithAid { rows, unclear } = rows_with_aid(candidates, &payments);
        if rows.is_empty() {
            if !payments.is_empty() {
                ledger.check_access().await?;
            }
            return Ok(AdjustedFile { unclear, ..AdjustedFile::default() });
        }

        let aid = rows.iter().map(|row| row.aid).sum();
        let archive = blocking(move || columns.rewrite(&mut archive, &rows)).await?;
        Ok(AdjustedFile { archive: reservation.attach(archive), aid, unclear })
    }
}

#[derive(Clone, Copy)]
struct RowPayment {
    aid: i64,
    /// True if the payment was refunded below rule level 5, where the ledger did not store the platform's id
    /// for the refund.
    has_untracked_refund: bool,
}

async fn row_payment(ledger: &LedgerClient, row: &Candidate) -> Result<Option<RowPayment>, GatewayError> {
    let Some(payment) = payment_by_setl_id(ledger, &row.setl_id).await? else { return Ok(None) };
    let is_untracked = payment.cancellations.iter().all(|cancellation| cancellation.number.is_empty());
    Ok(Some(RowPayment {
        aid: Parts::from(&payment).aid,
        has_untracked_refund: is_returned_by_institution(&payment) && is_untracked,
    }))
}

/// The rows that must be changed, in the order of the file.
#[derive(Default)]
struct RowsWithAid {
    rows: Vec<RowAid>,
    unclear: usize,
}

/// Finds the aid of each row. `payments` has an item for each candidate.
fn rows_with_aid(candidates: Vec<Candidate>, payments: &[Option<RowPayment>]) -> RowsWithAid {
    // The row of an untracked refund cannot be looked up by its id. It gets the aid of the settlements with
    // the same visit and fee if they all agree. If they disagree, the visit maps to `None`.
    let settlements = || {
        let settlements = candidates.iter().zip(payments).filter(|(row, _)| !row.is_refund);
        settlements.map(|(row, payment)| {
            (row.visit, payment.filter(|payment| payment.has_untracked_refund).map(|payment| payment.aid))
        })
    };
    let mut untracked_aid: HashMap<u64, Option<i64>> =
        settlements().filter(|(_, aid)| aid.is_some()).collect();
    for (visit, aid) in settlements() {
        untracked_aid
            .entry(visit)
            .and_modify(|agreed| *agreed = agreed.filter(|agreed| Some(*agreed) == aid));
    }

    let mut found = RowsWithAid::default();
    for (row, payment) in candidates.into_iter().zip(payments) {
        let aid = match payment {
            Some(payment) => Some(payment.aid),
            None if row.is_refund => untracked_aid.get(&row.visit).copied().unwrap_or(Some(0)),
            None => Some(0),
        };
        match aid {
            Some(0) => {}
            Some(aid) if row.has_amounts => found.rows.push(RowAid { line: row.line, aid }),
            _ => found.unclear += 1,
        }
    }
    found
}
