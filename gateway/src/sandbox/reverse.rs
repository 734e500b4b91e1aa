//! 2601: a transaction with an unknown outcome is reversed (冲正).

use super::Visit;
use super::people::Patient;
use crate::counter::fen;
use crate::failure::Failure;
use crate::ids;
use crate::message::{Done, Money, SETTLEMENTS, plain};

/// Reverses a transaction. It may be repeated, and may come before the transaction that it reverses.
pub(super) async fn reverse(visit: &Visit<'_>) -> Result<Done, Failure> {
    let data = visit.request.input(&["data"])?;
    let original = data.needed("omsgid")?;
    let infno = data.needed("oinfno")?;
    let infno = plain(&infno);
    data.needed("psn_no")?;
    if infno == "2401" {
        return Ok(Done::default());
    }
    let Some(money @ (Money::Settle | Money::Cancel)) = Money::of(infno) else {
        return Err(Failure::wrong("oinfno", "不是可以冲正的交易"));
    };
    if money == Money::Settle {
        let payments = visit.counter.find(&ids::reference(&original)).await?;
        let mut others = SETTLEMENTS
            .into_iter()
            .filter(|other| *other != infno)
            .map(|other| visit.counter.hash(other, &original));
        if others.any(|other| payments.iter().any(|payment| ids::is_of(&payment.request_id, &other))) {
            return Err(Failure::wrong("oinfno", "与原交易的编号不符"));
        }
        let patient = Patient::of(&data).ok().map(|patient| patient.id());
        if patient.is_some_and(|patient| payments.iter().any(|payment| payment.beneficiary != patient)) {
            return Err(Failure::refused("psn_no 与原交易的人员不符"));
        }
        let is_refunded = |payment: &client::v1::Payment| {
            !payment.reversed && fen(&payment.refunded) == fen(&payment.amount)
        };
        if !payments.is_empty() && payments.iter().all(is_refunded) {
            return Err(Failure::refused("冲正失败：冲正的结算信息退费结算标志不为未退费，不能办理冲正交易"));
        }
    }
    visit.counter.reverse(infno, &original).await?;
    Ok(Done::default())
}
