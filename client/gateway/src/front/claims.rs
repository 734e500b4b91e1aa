//! Forwards a hospital's claim (3203) with its aid subtracted, or refuses it.
//!
//! The platform pays what a claim says, and the area pays the aid by the monthly statement. Aid that stays in
//! a claim is therefore paid twice. No patient waits for a claim, so the gateway refuses one whose aid it
//! does not know.

use super::reconciliation::{Correction, subtract_from_sums, warn_of_inexact_sums};
use super::sums::{AidSum, sum_aid};
use super::{Exchange, Front};
use crate::answer::Answer;
use crate::error::GatewayError;
use crate::fields::{Fields, yuan};
use crate::ledger::LedgerClient;
use crate::message::Request;
use crate::{book, clock};

const MAX_CLAIM_DAYS: usize = 366;
/// If a claim's period cannot be read, the institution must have had no aid in this many recent days.
const RECENT_DAYS: u32 = 92;
/// The limit of the claims of unlisted institutions that are examined at once. Anybody can send them.
pub const MAX_UNLISTED_CLAIMS: usize = 4;
/// The advice for a hospital whose claim the gateway can never correct.
const CLAIM_AT_PLATFORM: &str = "请在医保平台上按平台的结算记录申报";

impl Front {
    pub(super) async fn forward_claim(&self, exchange: &Exchange<'_>) -> Result<Answer, GatewayError> {
        let sum = aid_in_claim(&exchange.ledger, &exchange.data).await?;
        let without_aid = |data: &mut Fields| subtract_from_sums(exchange, data, sum.aid);
        let mut answer = match self.send_without_aid(exchange, sum.aid, "data", without_aid).await? {
            Correction::Sent(answer) => *answer,
            Correction::Impossible(why) => {
                let aid = yuan(sum.aid);
                return Err(refusal(&format!("无法扣除其中 {aid} 元共济支付：{why}。{CLAIM_AT_PLATFORM}")));
            }
        };
        warn_of_inexact_sums(exchange, &mut answer, &sum);
        Ok(answer)
    }

    /// Refuses the claim of an institution that the settings do not list, if it contains aid. The institution
    /// may have been listed before.
    pub async fn check_unlisted_claim(&self, request: &Request) -> Result<(), GatewayError> {
        let _permit = self.unlisted_claims.try_acquire().map_err(|_| refusal("网关繁忙，请稍后重试"))?;
        let ledger = LedgerClient::new(&self.client, &request.institution);
        match aid_in_claim(&ledger, &request.input(&["data"]).unwrap_or_default()).await?.aid {
            0 => Ok(()),
            _ => Err(refusal("其中含共济支付，而网关未配置本机构。请联系经办机构")),
        }
    }
}

/// The aid in a claim, or the refusal of that claim.
async fn aid_in_claim(ledger: &LedgerClient, data: &Fields) -> Result<AidSum, GatewayError> {
    if let Some(bill) = ledger.lost_bills().await.map_err(unanswered)?.first() {
        return Err(refusal(&format!(
            "结算 {bill} 的共济支付在账本恢复时丢失，尚未补记或改记为现金。请联系经办机构，处理后重新申报"
        )));
    }
    let period = data.text("begndate").zip(data.text("enddate"));
    let Some(days) = period.and_then(|(from, to)| clock::days(&from, &to, MAX_CLAIM_DAYS)) else {
        if may_have_recent_aid(ledger).await.map_err(unanswered)? {
            return Err(refusal(&format!(
                "无法读取 input.data 中的 begndate、enddate（yyyy-MM-dd），不能扣除共济支付。{CLAIM_AT_PLATFORM}"
            )));
        }
        return Ok(AidSum::default());
    };
    let sum = sum_aid(ledger, data, days).await.map_err(unanswered)?;
    if sum.lost.as_ref().is_some_and(|lost| lost.is_catching_up) {
        Err(refusal(
            "共济账本从备份恢复后，本省尚未完成补记，或本机构在丢失期间的对账（3201）尚未一致，不能确定本期间的共济支付。请先对账；不一致的，向经办机构提交收费记录，补记完成后重新申报",
        ))
    } else if sum.unanswered > 0 {
        Err(refusal(&format!(
            "{} 笔共济支付的撤销结果未知。请先冲正（2601）或重新发送该撤销，再重新申报",
            sum.unanswered
        )))
    } else if sum.unclassed > 0 {
        Err(refusal(&format!(
            "{} 笔共济支付没有平台的险种、清算类别或经办机构，不能确定是否属于本次申报。{CLAIM_AT_PLATFORM}",
            sum.unclassed
        )))
    } else {
        Ok(sum)
    }
}

/// False for an institution that gets no aid, such as one that encrypts all its messages.
async fn may_have_recent_aid(ledger: &LedgerClient) -> Result<bool, GatewayError> {
    let days = clock::last_days(RECENT_DAYS);
    if ledger.lost_days().await?.is_some_and(|lost| lost.is_catching_up) {
        return Ok(true);
    }
    ledger.check_access().await?;
    Ok(!book::rows_by_payment(ledger, days).await?.is_empty())
}

fn unanswered(error: GatewayError) -> GatewayError {
    match error {
        GatewayError::Refused { text, .. } => refusal(&format!("不能确定其中的共济支付：{text}")),
        GatewayError::NotSent | GatewayError::Unknown => {
            refusal("共济账本暂时无法连接，不能确定其中的共济支付。请稍后重试")
        }
    }
}

fn refusal(why: &str) -> GatewayError {
    GatewayError::refused(format!("清算申请未办理：{why}"))
}
