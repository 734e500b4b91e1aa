//! Lets a hospital reconcile with the platform. The hospital's books contain the aid, and those of the platform do not.
//! The aid is therefore subtracted from the sums and files that the hospital sends, and added to those that it receives.

use super::pay::{AnswerSubject, show_aid};
use super::{Exchange, Front, sums};
use crate::archive::ArchivedText;
use crate::book::{self, MAX_CONCURRENT_LOOKUPS};
use crate::error::GatewayError;
use crate::fields::{Fields, parse_fen, yuan};
use crate::ids;
use crate::incidents::{Incident, report};
use crate::ledger::{LedgerClient, Parts, is_outstanding};
use crate::upstream::Answer;
use client::v1::Payment;
use futures::{StreamExt, TryStreamExt, stream};
use std::collections::HashMap;

/// The positions of columns in a file.
struct Columns {
    setl_id: usize,
    mdtrt_id: usize,
    psn_no: usize,
    total: usize,
    account: usize,
    is_refund: usize,
    /// 1 if the aid is added, and -1 if it is taken away.
    sign: i64,
}

/// The file that hospitals send (9101).
const UPLOAD_COLUMNS: Columns =
    Columns { setl_id: 0, mdtrt_id: 1, psn_no: 2, total: 3, account: 5, is_refund: 6, sign: -1 };
/// The file with the platform's amounts where they differ (9102).
const DIFFERENCE_COLUMNS: Columns =
    Columns { setl_id: 2, mdtrt_id: 1, psn_no: 0, total: 7, account: 9, is_refund: 5, sign: 1 };

impl Front {
    /// Passes the sums of a period (3201, 3202, 3203) without the aid.
    pub(super) async fn sums(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        let days = match exchange.request.infno.as_str() {
            "3203" => ["begndate", "enddate"],
            _ => ["stmt_begndate", "stmt_enddate"],
        };
        let sum = sums::sum_aid(&exchange.ledger, &exchange.data, days).await;
        let sums::AidSum { aid, assumed, unanswered } = sum.clone().unwrap_or_default();
        let without_aid = |data: &mut Fields| {
            data.add_fen("acct_pay", -exchange.quirks().account(0, aid))?;
            data.add_fen("acct_mulaid_pay", -aid)?;
            data.add_fen("cash_payamt", aid)
        };
        let mut answer =
            self.forward_without_aid(exchange, sum.map(|sum| sum.aid), "data", without_aid).await?;
        if assumed > 0 {
            let text =
                format!("{assumed} 笔共济支付没有平台的险种、清算类别、经办机构或日期，按共济账本的记录计算");
            warn_uncertain(
                exchange,
                &mut answer,
                "some aid is summed by the ledger's classes and days",
                &text,
            );
        }
        if unanswered > 0 {
            let text = format!("{unanswered} 笔共济支付的撤销结果未知，未计入：请冲正（2601）该撤销");
            warn_uncertain(
                exchange,
                &mut answer,
                "the sums leave out cancellations without an answer",
                &text,
            );
        }
        Ok(answer)
    }

    /// Passes the rows of a period (9101) without the aid. Other files pass as they are.
    pub(super) async fn upload(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        let file = exchange.request.input(&["fsUploadIn"]).ok().and_then(|sent| sent.bytes("in"));
        let file = file.and_then(|file| ArchivedText::unpack(&file).ok());
        let Some(file) = file.filter(|_| !exchange.quirks().aid_beside_account) else {
            return self.forward(exchange).await;
        };
        let adjusted = adjust_file(&exchange.ledger, &file.text, &UPLOAD_COLUMNS).await;
        let aid = adjusted.as_ref().map(|adjusted| adjusted.aid).map_err(Clone::clone);
        let AdjustedFile { text, unclear, .. } = adjusted.unwrap_or_default();
        let packed = ArchivedText { text, ..file }.pack()?;
        let without_aid = |sent: &mut Fields| {
            sent.set_bytes("in", &packed);
            Ok(())
        };
        let mut answer = self.forward_without_aid(exchange, aid, "fsUploadIn", without_aid).await?;
        if unclear > 0 {
            warn_uncertain(
                exchange,
                &mut answer,
                UNCLEAR_ROWS_MESSAGE,
                &format!("{unclear} 行的金额或共济支付无法确定，未扣除共济支付"),
            );
        }
        Ok(answer)
    }

    /// Forwards a request after `change` has subtracted the aid from the object `name` of its input. If that is impossible,
    /// it forwards the request as it is, and `warn_msg` has the reason.
    async fn forward_without_aid(
        &self,
        exchange: &Exchange<'_>,
        aid: Result<i64, GatewayError>,
        name: &str,
        change: impl FnOnce(&mut Fields) -> Result<(), GatewayError>,
    ) -> Result<Answer, GatewayError> {
        let reason = match aid {
            Ok(0) => return self.forward(exchange).await,
            Ok(_) => match exchange.rewritten(name, change) {
                Ok(Some((head, body))) => {
                    let sent = self.upstream.forward(&head, body, exchange.charset()).await;
                    return sent.map_err(super::refuse_if_not_sent);
                }
                Ok(None) => "本网关没有该机构的签名密钥".to_owned(),
                Err(_) => "金额无法读取".to_owned(),
            },
            Err(GatewayError::Refused { text, .. }) => text,
            Err(GatewayError::NotSent | GatewayError::Unknown) => "共济账本暂时无法连接".to_owned(),
        };
        let mut answer = self.forward(exchange).await?;
        warn_uncertain(
            exchange,
            &mut answer,
            "sums or rows pass with the aid in them",
            &format!("对账金额未扣除共济支付：{reason}"),
        );
        Ok(answer)
    }

    /// Shows the platform's amounts with the aid in a file of differing rows (9102).
    pub(super) async fn download(
        &self,
        exchange: &Exchange<'_>,
        answer: &mut Answer,
    ) -> Result<(), GatewayError> {
        let file = answer.file().and_then(|file| ArchivedText::unpack(file).ok());
        let Some(file) = file.filter(|_| !exchange.quirks().aid_beside_account) else { return Ok(()) };
        // Without the ledger, the rows show what the platform has paid.
        match adjust_file(&exchange.ledger, &file.text, &DIFFERENCE_COLUMNS).await {
            Ok(AdjustedFile { text, aid, unclear }) => {
                if aid > 0 {
                    answer.set_file(ArchivedText { text, ..file }.pack()?);
                }
                if unclear > 0 {
                    report(Incident::BooksUncertain, exchange.request, UNCLEAR_ROWS_MESSAGE, None);
                }
            }
            Err(error) => report(
                Incident::BooksUncertain,
                exchange.request,
                "rows are shown without their aid",
                Some(&error),
            ),
        }
        Ok(())
    }

    /// Shows the aid of a settlement or a cancellation (5203).
    pub(super) async fn show_settlement_aid(&self, exchange: &Exchange<'_>, answer: &mut Answer) {
        let Some(info) = answer.output("setlinfo") else { return };
        let Some(setl_id) = info.text("setl_id") else { return };
        // The aid of a settlement that was cancelled has gone back, but was paid at that time.
        let is_cancelled = info.text("refd_setl_flag").is_some_and(|flag| book::is_set(&flag));
        match payment_by_setl_id(&exchange.ledger, &setl_id).await {
            Ok(Some(payment)) => {
                if is_outstanding(&payment)
                    || is_cancelled
                    || payment.cancellations.iter().any(|cancellation| cancellation.confirmed)
                {
                    let subject = if payment.bill == ids::bill(&setl_id) {
                        AnswerSubject::Settlement
                    } else {
                        AnswerSubject::Cancellation
                    };
                    show_aid(exchange, answer, &payment, subject);
                }
            }
            Ok(None) => {}
            Err(_) => warn_uncertain(
                exchange,
                answer,
                "a settlement is shown without its aid",
                "共济账本暂时无法连接，未显示共济支付",
            ),
        }
    }
}

/// The line in the log for [`AdjustedFile::unclear`].
const UNCLEAR_ROWS_MESSAGE: &str =
    "some rows pass as they are, because their amounts or their aid cannot be told";

/// Warns the operator and the hospital that the aid in an answer may be wrong.
fn warn_uncertain(exchange: &Exchange<'_>, answer: &mut Answer, message: &'static str, text: &str) {
    report(Incident::BooksUncertain, exchange.request, message, None);
    answer.append_message("warn_msg", text);
}

/// The payment of a settlement or a cancellation with this id of the platform.
async fn payment_by_setl_id(ledger: &LedgerClient, setl_id: &str) -> Result<Option<Payment>, GatewayError> {
    let id = ids::bill(setl_id);
    let has_id = |payment: &Payment| {
        payment.bill == id || payment.cancellations.iter().any(|cancellation| cancellation.number == id)
    };
    // The hospital took cash for a payment that was reversed. Below rule level 5, it may have been cancelled instead.
    let is_known = |payment: &Payment| !payment.reversed || payment.booked_as.is_empty();
    Ok(ledger.find(&id).await?.into_iter().find(has_id).filter(is_known))
}

/// A file whose accounts were changed by the aid of each row.
#[derive(Default)]
struct AdjustedFile {
    text: String,
    /// The sum of all changes, without their signs.
    aid: i64,
    /// The number of rows that have aid or may have, and were not changed.
    unclear: usize,
}

/// The cells of a line of a file.
type Row = Vec<String>;

/// The fields by which the row of a refund is matched with the row of its settlement, if nothing else connects them.
#[derive(PartialEq, Eq, Hash)]
struct VisitKey {
    mdtrt_id: String,
    psn_no: String,
    total: Option<i64>,
}

/// The ledger's payment for a row.
#[derive(Clone, Copy)]
struct RowPayment {
    aid: i64,
    /// True if it was refunded below rule level 5. Such a refund has left no id of the platform in the ledger.
    has_untracked_refund: bool,
}

impl Columns {
    fn amount(row: &Row, column: usize) -> Option<i64> {
        match row.get(column)?.trim() {
            "" | "null" => Some(0),
            text => parse_fen(text),
        }
    }

    /// False for rows that are too short, and for those that the hospital sends without a payment from an account.
    fn may_have_aid(&self, row: &Row) -> bool {
        row.len() > self.account && (self.sign > 0 || Columns::amount(row, self.account) != Some(0))
    }

    fn is_refund(&self, row: &Row) -> bool {
        row.get(self.is_refund).is_some_and(|flag| book::is_set(flag))
    }

    fn visit(&self, row: &Row) -> VisitKey {
        VisitKey {
            mdtrt_id: row[self.mdtrt_id].clone(),
            psn_no: row[self.psn_no].clone(),
            total: Columns::amount(row, self.total).map(i64::abs),
        }
    }
}

async fn row_payment(ledger: &LedgerClient, setl_id: String) -> Result<Option<RowPayment>, GatewayError> {
    let Some(payment) = payment_by_setl_id(ledger, &setl_id).await? else { return Ok(None) };
    let is_untracked = payment.cancellations.iter().all(|cancellation| cancellation.number.is_empty());
    Ok(Some(RowPayment {
        aid: Parts::from(&payment).aid,
        has_untracked_refund: !is_outstanding(&payment) && is_untracked,
    }))
}

/// Changes the accounts in a file by the aid of each row. A row is looked up by the platform's id.
async fn adjust_file(
    ledger: &LedgerClient,
    text: &str,
    columns: &Columns,
) -> Result<AdjustedFile, GatewayError> {
    let mut rows: Vec<Row> = text.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect();
    let candidates: Vec<&mut Row> = rows.iter_mut().filter(|row| columns.may_have_aid(row)).collect();
    let setl_ids: Vec<String> = candidates.iter().map(|row| row[columns.setl_id].trim().to_owned()).collect();
    let lookups = stream::iter(setl_ids).map(|setl_id| row_payment(ledger, setl_id));
    let payments: Vec<Option<RowPayment>> = lookups.buffered(MAX_CONCURRENT_LOOKUPS).try_collect().await?;

    // The ledger cannot find the row of an untracked refund by its id. Its aid is that of the settlements with the same
    // visit and fee, if they all agree.
    let mut untracked_aid: HashMap<VisitKey, Vec<Option<i64>>> = HashMap::new();
    for (row, payment) in candidates.iter().zip(&payments) {
        if !columns.is_refund(row) {
            let aid = payment.filter(|payment| payment.has_untracked_refund).map(|payment| payment.aid);
            untracked_aid.entry(columns.visit(row)).or_default().push(aid);
        }
    }

    let mut adjusted = AdjustedFile::default();
    for (row, payment) in candidates.into_iter().zip(payments) {
        let aid = match payment {
            Some(payment) => Some(payment.aid),
            None if !columns.is_refund(row) => Some(0),
            None => match untracked_aid.get(&columns.visit(row)).map(Vec::as_slice) {
                Some([first, others @ ..]) if others.iter().all(|other| other == first) => {
                    Some(first.unwrap_or(0))
                }
                Some(_) => None,
                None => Some(0),
            },
        };
        match (aid, Columns::amount(row, columns.total), Columns::amount(row, columns.account)) {
            (Some(0), ..) => {}
            (Some(aid), Some(total), Some(account)) if total != 0 => {
                row[columns.account] = yuan(account + columns.sign * total.signum() * aid);
                adjusted.aid += aid;
            }
            _ => adjusted.unclear += 1,
        }
    }
    adjusted.text = rows.iter().map(|row| row.join("\t") + "\n").collect();
    Ok(adjusted)
}
