//! 2208, 2305 and 2103: a settlement is cancelled, and all money goes back (结算撤销).

use super::Context;
use super::people::Patient;
use super::settle::settlement;
use crate::error::GatewayError;
use crate::ids;
use crate::message::Output;
use client::Reason;

/// Refunds a payment.
pub(super) async fn cancel(context: &Context<'_>) -> Result<Output, GatewayError> {
    let data = context.request.input(&["data"])?;
    let payment = ids::position(&data.required("setl_id")?);
    let payment = match payment {
        Some(payment) => context.ledger.payment(&payment).await?,
        None => None,
    };
    let payment =
        payment.ok_or_else(|| GatewayError::refused("未找到该结算信息：setl_id 应为结算时返回的结算ID"))?;
    data.required("psn_no")?;
    let patient = Patient::of(&data).ok();
    if patient.as_ref().is_some_and(|patient| patient.id() != payment.beneficiary) {
        return Err(GatewayError::refused("psn_no 与该结算信息的人员不符"));
    }
    // A visit at a pharmacy begins with its payment, and is named by it.
    let is_pharmacy = context.request.infno == "2103";
    let is_other = |visited: &str| payment.bill.split('/').next() != Some(visited);
    if !is_pharmacy && data.text("mdtrt_id").as_deref().is_some_and(is_other) {
        return Err(GatewayError::refused("mdtrt_id 与该结算信息的就诊不符"));
    }
    let request = context.ledger.request(&context.request.infno, &context.request.msgid);
    let success = context.ledger.refund(request, &payment.payment).await.map_err(|error| {
        let is_refunded = error.is(Reason::RefundExceedsPayment);
        if is_refunded {
            GatewayError::refused("该结算已撤销或已冲正，不能再次撤销")
        } else {
            error
        }
    })?;
    let refund = success.refunded().ok_or(GatewayError::Unknown)?;
    let mut info = settlement(context, &data, patient.as_ref(), &payment, &refund.refund, -1);
    // The documents of 2208, 2305 and 2103 have different names for the same amounts.
    for (name, other) in
        [("psn_cash_pay", "pdn_cash_pay"), ("psn_cash_pay", "cash_payamt"), ("psn_part_amt", "psn_pay")]
    {
        info.set_fen(other, info.fen(name)?);
    }
    Ok(Output::with("setlinfo", info))
}
