//! 2601: a transaction with an unknown outcome is reversed (冲正).

use super::Context;
use super::people::Patient;
use crate::error::GatewayError;
use crate::ids;
use crate::message::{MoneyTransaction, Output, SETTLEMENTS, base_infno};
use crate::payment::fen;

/// Reverses a transaction. It may be repeated, and may come before the transaction that it reverses.
pub(super) async fn reverse(context: &Context<'_>) -> Result<Output, GatewayError> {
    let data = context.request.input(&["data"])?;
    let original = data.required("omsgid")?;
    let infno = data.required("oinfno")?;
    let infno = base_infno(&infno);
    data.required("psn_no")?;
    if infno == "2401" {
        return Ok(Output::default());
    }
    let Some(money @ (MoneyTransaction::Settle | MoneyTransaction::Cancel)) = MoneyTransaction::of(infno)
    else {
        return Err(GatewayError::invalid_field("oinfno", "不是可以冲正的交易"));
    };
    if money == MoneyTransaction::Settle {
        let payments = context.ledger.find(&ids::reference(&original)).await?;
        let mut others = SETTLEMENTS
            .into_iter()
            .filter(|other| *other != infno)
            .map(|other| context.ledger.hash(other, &original));
        if others.any(|other| payments.iter().any(|payment| ids::has_hash(&payment.request_id, &other))) {
            return Err(GatewayError::invalid_field("oinfno", "与原交易的编号不符"));
        }
        let patient = Patient::of(&data).ok().map(|patient| patient.id());
        if patient.is_some_and(|patient| payments.iter().any(|payment| payment.beneficiary != patient)) {
            return Err(GatewayError::refused("psn_no 与原交易的人员不符"));
        }
        let is_refunded = |payment: &client::v1::Payment| {
            !payment.reversed && fen(&payment.refunded) == fen(&payment.amount)
        };
        if !payments.is_empty() && payments.iter().all(is_refunded) {
            return Err(GatewayError::refused(
                "冲正失败：冲正的结算信息退费结算标志不为未退费，不能办理冲正交易",
            ));
        }
    }
    context.ledger.reverse(infno, &original).await?;
    Ok(Output::default())
}
