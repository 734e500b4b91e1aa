//! The books of hospitals contain the aid, and those of the platform do not. So the aid leaves the sums and files
//! that hospitals send, and comes back into what the platform shows.

use super::pay::show_aid;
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

/// The places of columns in a file.
struct Columns {
    setl_id: usize,
    /// `mdtrt_id` and `psn_no`.
    visit: [usize; 2],
    total: usize,
    account: usize,
    is_refund: usize,
    /// 1 if the aid is added, and -1 if it is taken away.
    sign: i64,
}

/// The file that hospitals send (9101).
const UPLOAD_COLUMNS: Columns =
    Columns { setl_id: 0, visit: [1, 2], total: 3, account: 5, is_refund: 6, sign: -1 };
/// The file with the platform's amounts where they differ (9102).
const DIFFERENCE_COLUMNS: Columns =
    Columns { setl_id: 2, visit: [1, 0], total: 7, account: 9, is_refund: 5, sign: 1 };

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

    /// Sends a request without the aid to the platform, or says why the aid is still in it.
    async fn forward_without_aid(
        &self,
        exchange: &Exchange<'_>,
        aid: Result<i64, GatewayError>,
        name: &str,
        change: impl FnOnce(&mut Fields) -> Result<(), GatewayError>,
    ) -> Result<Answer, GatewayError> {
        let problem = match aid {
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
            &format!("对账金额未扣除共济支付：{problem}"),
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
                    show_aid(exchange, answer, &payment, payment.bill != ids::bill(&setl_id));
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

/// Tells the operator and the hospital that the aid in an answer may be wrong.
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

/// Changes the accounts in a file by the aid of each row. A row is known by the platform's id.
async fn adjust_file(
    ledger: &LedgerClient,
    text: &str,
    columns: &Columns,
) -> Result<AdjustedFile, GatewayError> {
    let mut rows: Vec<Vec<String>> =
        text.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect();
    let amount = |row: &[String], column: usize| match row.get(column)?.trim() {
        "" | "null" => Some(0),
        text => parse_fen(text),
    };
    // Rows that the hospital sends without a part of the account have no aid.
    let may_have_aid = |row: &[String]| {
        row.len() > columns.account && (columns.sign > 0 || amount(row, columns.account) != Some(0))
    };
    let lookups = rows.iter().enumerate().filter(|(_, row)| may_have_aid(row));
    let lookups: Vec<_> =
        lookups.map(|(index, row)| (index, row[columns.setl_id].trim().to_owned())).collect();
    let found = stream::iter(lookups).map(async |(index, setl_id)| {
        let payment = payment_by_setl_id(ledger, &setl_id).await?;
        // A refund below rule level 5 has left no id of the platform.
        let is_unnamed = |payment: &Payment| {
            !is_outstanding(payment)
                && payment.cancellations.iter().all(|cancellation| cancellation.number.is_empty())
        };
        Ok::<_, GatewayError>((
            index,
            payment.map(|payment| (Parts::from(&payment).aid, is_unnamed(&payment))),
        ))
    });
    let found: Vec<(usize, Option<(i64, bool)>)> =
        found.buffered(MAX_CONCURRENT_LOOKUPS).try_collect().await?;
    let is_refund = |row: &[String]| row.get(columns.is_refund).is_some_and(|flag| book::is_set(flag));
    let visit = |row: &[String]| {
        (columns.visit.map(|column| row[column].clone()), amount(row, columns.total).map(i64::abs))
    };
    // The settlements of each visit and fee, with their aid if such a refund has returned it.
    let mut settled: HashMap<_, Vec<Option<i64>>> = HashMap::new();
    for (index, paid) in found.iter().filter(|(index, _)| !is_refund(&rows[*index])) {
        let returned = paid.filter(|(_, is_unnamed)| *is_unnamed).map(|(aid, _)| aid);
        settled.entry(visit(&rows[*index])).or_default().push(returned);
    }
    let mut adjusted = AdjustedFile::default();
    for (index, paid) in found {
        let row = &mut rows[index];
        let same = settled.get(&visit(row)).filter(|_| is_refund(row)).map_or(&[][..], Vec::as_slice);
        let aid = match (paid, same) {
            (Some((aid, _)), _) => Some(aid),
            (None, [first, others @ ..]) if others.iter().any(|other| other != first) => None,
            (None, same) => Some(same.first().copied().flatten().unwrap_or(0)),
        };
        match (aid, amount(row, columns.total), amount(row, columns.account)) {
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
