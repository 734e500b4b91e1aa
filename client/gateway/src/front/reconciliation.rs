//! Lets a hospital reconcile with the platform. The hospital's books contain the aid, and those of the
//! platform do not. The aid is therefore subtracted from the amounts that the hospital sends, and added to
//! those that it receives.

use super::pay::{AnswerSubject, show_aid};
use super::sums::{AidSum, requested_classes, sum_aid};
use super::{Exchange, Front};
use crate::answer::Answer;
use crate::book;
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::ids;
use crate::incidents::{Incident, report};
use crate::ledger::LedgerClient;
use crate::payment::{Parts, has_confirmed_cancellation, is_outstanding, is_returned_by_institution};
use client::v1::Payment;

/// The hint for a refused message that was rewritten despite its `cainfo` signature. No error code identifies
/// a bad signature.
const SIGNATURE_HINT: &str =
    "网关已从报文中扣除共济支付。如因 cainfo 验签失败被拒绝，请经办机构在网关设置 input_unsigned = false";

/// The result of subtracting the aid from a request.
pub(super) enum Correction {
    /// The aid was subtracted, and this is the platform's answer.
    Sent(Box<Answer>),
    /// Nothing was sent, for this reason.
    Impossible(&'static str),
}

impl Front {
    /// Forwards a period's totals (3201, 3202) with the aid subtracted.
    pub(super) async fn sums(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        let days = book::period(&exchange.data, ["stmt_begndate", "stmt_enddate"]);
        let sum = match days.clone() {
            Ok(days) => sum_aid(&exchange.ledger, &exchange.data, days).await,
            Err(error) => Err(error),
        };
        let known = sum.clone().unwrap_or_default();
        let without_aid = |data: &mut Fields| subtract_from_sums(exchange, data, known.aid);
        let mut answer =
            self.forward_without_aid(exchange, sum.map(|sum| sum.aid), "data", without_aid).await?;
        warn_of_inexact_sums(exchange, &mut answer, &known);
        if let Some(lost) = &known.lost {
            let days = days.into_iter().flatten().filter(|day| lost.overlaps(std::slice::from_ref(day)));
            report_sums_outcome(exchange, &mut answer, days.collect()).await;
        }
        Ok(answer)
    }

    /// Forwards a settlement list (4101) with the aid subtracted, because the platform checks it against its
    /// own amounts. The newer form of the list (4101A) has no amounts.
    pub(super) async fn forward_settlement_list(
        &self,
        exchange: &Exchange<'_>,
    ) -> Result<Answer, GatewayError> {
        let list = exchange.request.input(&["setlinfo"]).unwrap_or_default();
        let has_amounts = ["acct_pay", "psn_cashpay"].into_iter().any(|name| list.text(name).is_some());
        let Some(setl_id) = list.text("setl_id").filter(|_| has_amounts) else {
            return self.forward(exchange).await;
        };
        let payment = payment_with_access_check(&exchange.ledger, &setl_id).await;
        let aid = payment.map(|payment| payment.map_or(0, |payment| Parts::from(&payment).aid));
        let amount = aid.clone().unwrap_or_default();
        let without_aid = |list: &mut Fields| {
            list.add_fen("acct_pay", -exchange.quirks().account(0, amount))?;
            list.add_fen("psn_cashpay", amount)
        };
        self.forward_without_aid(exchange, aid, "setlinfo", without_aid).await
    }

    /// Sends a request after `change` has subtracted the aid from the object `name` of its input.
    pub(super) async fn send_without_aid(
        &self,
        exchange: &Exchange<'_>,
        aid: i64,
        name: &str,
        change: impl FnOnce(&mut Fields) -> Result<(), GatewayError>,
    ) -> Result<Correction, GatewayError> {
        let has_cainfo = exchange.request.has_cainfo;
        if aid == 0 {
            return Ok(Correction::Sent(Box::new(self.forward(exchange).await?)));
        }
        if has_cainfo && exchange.quirks().is_input_signed {
            return Ok(Correction::Impossible("报文已用 cainfo 签名（网关设置 input_unsigned = false）"));
        }
        let (head, body) = match exchange.rewritten_request(name, change) {
            Ok(Some(request)) => request,
            Ok(None) => return Ok(Correction::Impossible("报文已签名，本网关没有该机构的签名密钥")),
            Err(_) => return Ok(Correction::Impossible("金额无法读取")),
        };
        let sent = self.upstream.forward(&head, body, exchange.charset()).await;
        let sent = sent.and_then(|answer| self.upstream.refuse_bypass(&answer).map(|()| answer));
        let mut answer = sent.map_err(super::refuse_if_not_sent)?;
        if has_cainfo && (answer.is_refused() || answer.status.is_client_error()) {
            let institution = &exchange.request.institution;
            tracing::warn!(%institution, "the platform refuses a corrected message; if it checks cainfo, set input_unsigned = false");
            answer.append_message("err_msg", SIGNATURE_HINT);
        }
        Ok(Correction::Sent(Box::new(answer)))
    }

    /// Like [`Front::send_without_aid`], for a request that only compares books. If the aid cannot be
    /// subtracted, it forwards the request as it is, and `warn_msg` has the reason.
    pub(super) async fn forward_without_aid(
        &self,
        exchange: &Exchange<'_>,
        aid: Result<i64, GatewayError>,
        name: &str,
        change: impl FnOnce(&mut Fields) -> Result<(), GatewayError>,
    ) -> Result<Answer, GatewayError> {
        let reason = match aid {
            Ok(aid) => match self.send_without_aid(exchange, aid, name, change).await? {
                Correction::Sent(answer) => return Ok(*answer),
                Correction::Impossible(why) => why.to_owned(),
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

    /// Adds the aid to the answer to a query (5203) about a settlement or a cancellation.
    pub(super) async fn show_settlement_aid(&self, exchange: &Exchange<'_>, answer: &mut Answer) {
        let Some(info) = answer.output("setlinfo") else { return };
        let Some(setl_id) = info.text("setl_id") else { return };
        // A cancelled settlement still shows the aid that it was paid with, although that has been refunded
        // since.
        let is_cancelled = info.text("refd_setl_flag").is_some_and(|flag| book::is_set(&flag));
        match payment_with_access_check(&exchange.ledger, &setl_id).await {
            Ok(Some(payment)) => {
                if !is_returned_by_institution(&payment)
                    || is_cancelled
                    || has_confirmed_cancellation(&payment)
                {
                    let subject = if payment.bill == ids::bill(&setl_id) {
                        AnswerSubject::Settlement
                    } else {
                        AnswerSubject::Cancellation
                    };
                    show_aid(exchange, answer, &payment, subject);
                }
                if is_cancelled && is_outstanding(&payment) && payment.bill == ids::bill(&setl_id) {
                    let message =
                        "the platform has cancelled a settlement without the gateway: refund its payment";
                    report(Incident::AidAstray, exchange.request, message, None);
                    answer.append_message(
                        "warn_msg",
                        "该结算已在医保平台撤销，但共济支付尚未退回。请勿退还现金，并联系经办机构",
                    );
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

/// Tells the ledger whether the platform agrees with the totals of days lost in a restore, so that the
/// hospital catches up.
async fn report_sums_outcome(exchange: &Exchange<'_>, answer: &mut Answer, days: Vec<String>) {
    let Some(result) = answer.output("stmtinfo").and_then(|info| info.text("stmt_rslt")) else { return };
    let classes = requested_classes(&exchange.data);
    // 对账平 is "0" at some platforms, and "000000" at others.
    let agree = result.parse() == Ok(0);
    if exchange.ledger.report_sums(days, &classes, agree).await.is_err() {
        let text = "对账结果未能记入共济账本，请稍后重新对账";
        warn_uncertain(exchange, answer, "the ledger was not told the result of a lost day's sums", text);
    }
}

/// Moves the aid in the sums of a period to cash, as the platform has it.
pub(super) fn subtract_from_sums(
    exchange: &Exchange<'_>,
    data: &mut Fields,
    aid: i64,
) -> Result<(), GatewayError> {
    data.add_fen("acct_pay", -exchange.quirks().account(0, aid))?;
    data.add_fen("acct_mulaid_pay", -aid)?;
    data.add_fen("cash_payamt", aid)
}

/// Names the reasons why sums may differ from the platform's.
pub(super) fn warn_of_inexact_sums(exchange: &Exchange<'_>, answer: &mut Answer, sum: &AidSum) {
    let AidSum { assumed, unanswered, lost, .. } = sum;
    if *assumed > 0 {
        let text =
            format!("{assumed} 笔共济支付没有平台的险种、清算类别、经办机构或日期，按共济账本的记录计算");
        warn_uncertain(exchange, answer, "some aid is summed by the ledger's classes and days", &text);
    }
    if *unanswered > 0 {
        let text = format!("{unanswered} 笔共济支付的撤销结果未知，未计入：请冲正（2601）该撤销");
        warn_uncertain(exchange, answer, "the sums leave out cancellations without an answer", &text);
    }
    if let Some(lost) = lost {
        let day = lost.last();
        let text = format!(
            "共济账本于 {day} 从备份恢复，本期间的共济支付可能不全。如合计不一致，请核对明细（3202）"
        );
        warn_uncertain(exchange, answer, "a restore may have lost aid of the sums' days", &text);
    }
}

/// Warns the operator and the hospital that the aid in an answer may be wrong.
pub(super) fn warn_uncertain(
    exchange: &Exchange<'_>,
    answer: &mut Answer,
    message: &'static str,
    text: &str,
) {
    report(Incident::BooksUncertain, exchange.request, message, None);
    answer.append_message("warn_msg", text);
}

/// Like [`payment_by_setl_id`], but fails if the gateway may not read the institution's payments.
async fn payment_with_access_check(
    ledger: &LedgerClient,
    setl_id: &str,
) -> Result<Option<Payment>, GatewayError> {
    let payment = payment_by_setl_id(ledger, setl_id).await?;
    if payment.is_none() {
        ledger.check_access().await?;
    }
    Ok(payment)
}

/// The payment of a settlement or a cancellation with this id of the platform.
pub(super) async fn payment_by_setl_id(
    ledger: &LedgerClient,
    setl_id: &str,
) -> Result<Option<Payment>, GatewayError> {
    let id = ids::bill(setl_id);
    let has_id = |payment: &Payment| {
        payment.bill == id || payment.cancellations.iter().any(|cancellation| cancellation.number == id)
    };
    // A reversed payment is ignored, because the hospital collected cash instead. But below rule level 5,
    // `reversed` may also mean cancelled.
    let is_known = |payment: &Payment| !payment.reversed || payment.booked_as.is_empty();
    Ok(ledger.find(&id).await?.into_iter().find(has_id).filter(is_known))
}
