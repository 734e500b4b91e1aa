//! Pays the patient's remaining cash share from the ledger, or does a dry run.

use super::donors::DonorCheck;
use super::read_timeout::LEDGER_TIMEOUT;
use super::rule_check::old_rules_error;
use super::unaided::AidStatus;
use super::{Exchange, Front, retry_in_background, sums};
use crate::answer::Answer;
use crate::error::GatewayError;
use crate::fields::{Fields, yuan};
use crate::ids::{self, MessageHash};
use crate::incidents::{Incident, report};
use crate::ledger::{LedgerClient, Share};
use crate::message::{MoneyTransaction, Quirks, Request};
use crate::payment::{Parts, is_returned_by_institution};
use crate::person::Patient;
use crate::{book, clock};
use client::v1::Payment;
use client::{Outcome, Reason, RequestId, Yuan};
use std::time::SystemTime;

impl Front {
    /// Adds the aid to the answer of a settlement or a dry run.
    pub(super) async fn pay(&self, exchange: &Exchange<'_>, answer: &mut Answer) -> Result<(), GatewayError> {
        let request = exchange.request;
        let ledger = &exchange.ledger;
        let is_dry_run = MoneyTransaction::of(&request.infno) == Some(MoneyTransaction::DryRun);
        let report_incident = |kind, message, cause: Option<&GatewayError>| {
            if !is_dry_run {
                report(kind, request, message, cause);
            }
        };
        let Some(info) = answer.output("setlinfo") else {
            report_incident(Incident::Unexamined, "an answer that cannot be read passes without aid", None);
            return Ok(());
        };
        let psn_no = info.text("psn_no").or_else(|| exchange.data.text("psn_no"));
        let has_foreign_key = self.key_check.is_foreign();
        let patient = self.persons.identify(&info, psn_no).filter(|_| !has_foreign_key);
        let bill = if is_dry_run { None } else { info.text("setl_id").map(|setl_id| ids::bill(&setl_id)) };

        // A cancellation finds the settlement in the cache by its bill, and a reversal by its message.
        let mut cache_keys = Vec::new();
        if !is_dry_run {
            cache_keys.extend(bill.as_deref().map(|bill| settlement_key(ledger, bill)));
            cache_keys.push(ledger.hash(&request.infno, &request.msgid));
        }
        cache_keys.iter().for_each(|key| self.unaided.record_unaided_if_absent(*key));

        // The ledger pays only if all amounts can be read, because the answer must show the aid in them.
        let cash = match check_readable(&info).and_then(|()| info.amount("psn_cash_pay")) {
            Ok(Yuan::ZERO) => return Ok(()),
            Ok(cash) => cash,
            Err(error) => {
                report_incident(
                    Incident::AmountUnreadable,
                    "an amount of the platform cannot be read, so a share stays cash",
                    None,
                );
                warn_no_aid(answer, &error);
                return Ok(());
            }
        };
        let mut share = Share {
            msgid: request.msgid.clone(),
            person: String::new(),
            amount: cash,
            total: optional_amount(&info, "medfee_sumamt"),
            fund: optional_amount(&info, "fund_pay_sumamt"),
            // The platform has used the patient's own account already.
            own_account: false,
            med_type: med_type(&info, &exchange.data),
            bill,
            booked_as: sums::settlement_classes(&info),
            booked_on: sums::settlement_day(&info),
        };

        // The local check only suffices for a new message: an earlier copy may have been paid through a node
        // that is further ahead.
        let is_new = cache_keys.iter().all(|key| self.unaided.is_unaided(*key));
        if let Some(patient) = patient.as_ref().filter(|patient| is_new && !patient.is_odd)
            && let Some(check) = self.check_donors(ledger, patient).await
            && !check.may_have_aid
            && (is_dry_run || self.is_unpaid(check, request, &share).await)
        {
            if check.is_stale {
                let message = "no current node can be reached, so a share stays cash although the patient may have a new donor";
                report_incident(Incident::StaleDonorCheck, message, None);
            }
            cache_keys.iter().for_each(|key| self.unaided.record(*key, AidStatus::NoDonors));
            return Ok(());
        }

        // Until the ledger has answered, the settlement may have aid.
        cache_keys.iter().for_each(|key| self.unaided.record(*key, AidStatus::PossiblyAided));
        let id = ledger.request(&request.infno, &request.msgid);
        let paid = match &patient {
            Some(_) if self.rule_check.is_too_old() => {
                aid_paid_before(ledger, &share, old_rules_error()).await
            }
            Some(patient) => {
                let with_key = ledger.clone().with_person_key(&self.person_key());
                match pay_for_patient(&with_key, request, id, patient, &mut share).await {
                    Err(error) if error.is(Reason::WrongPersonKey) => {
                        aid_paid_before(ledger, &share, error).await
                    }
                    paid => paid,
                }
            }
            None if has_foreign_key => aid_paid_before(ledger, &share, GatewayError::wrong_key()).await,
            None => aid_paid_before(ledger, &share, unknown_patient_error(&info)).await,
        };
        let status = match paid {
            Ok(Parts { aid: 1.., .. }) => AidStatus::Aided,
            Err(GatewayError::Unknown) => AidStatus::PossiblyAided,
            _ => AidStatus::Unaided,
        };
        cache_keys.iter().for_each(|key| self.unaided.record(*key, status));
        self.read_timeout.record(&paid);

        match paid.and_then(|parts| check_within_cash(parts, cash)) {
            Ok(parts) => {
                answer.set_output("setlinfo", with_aid(info, parts.aid, exchange.quirks())?);
                if let Some(notice) = parts.notice() {
                    answer.append_message("warn_msg", &notice);
                }
            }
            Err(GatewayError::Unknown) => return Err(GatewayError::Unknown),
            // Most patients take no part in mutual aid.
            Err(error) if error.is(Reason::PersonUnknown) || error.is(Reason::WalletInactive) => {}
            Err(error) => {
                let message = match (&error, patient) {
                    (GatewayError::NotSent, _) => "the ledger cannot be reached, so a share stays cash",
                    _ if has_foreign_key || error.is(Reason::WrongPersonKey) => {
                        "the ledger has another key than the gateway, so a share stays cash"
                    }
                    (_, None) => "no answer has named the patient's certificate, so a share stays cash",
                    _ if error == invalid_id_number() => {
                        "the patient's identity number is not valid, so a share stays cash"
                    }
                    _ => "the aid is refused, so a share stays cash",
                };
                report_incident(Incident::AidLost, message, Some(&error));
                warn_no_aid(answer, &error);
                if error == GatewayError::NotSent && !is_dry_run {
                    reverse_in_background(ledger.clone().with_read_timeout(LEDGER_TIMEOUT), id, request);
                }
            }
        }
        Ok(())
    }

    /// True if `check`'s node has no payment for the share. An earlier copy may have named another identity
    /// document.
    async fn is_unpaid(&self, check: DonorCheck, request: &Request, share: &Share) -> bool {
        let name = share.bill.clone().unwrap_or_else(|| ids::reference(&share.msgid));
        LedgerClient::new(self.donors.node_of(check), &request.institution)
            .find(&name)
            .await
            .is_ok_and(|payments| payments.is_empty())
    }

    /// Checks whether a patient has donors. If the answering node is up to date, the payment is sent to that
    /// node too.
    async fn check_donors(&self, ledger: &LedgerClient, patient: &Patient) -> Option<DonorCheck> {
        let check = self.donors.check(patient).await?;
        if !check.is_stale {
            ledger.prefer_node(check.node);
        }
        Some(check)
    }
}

/// Explains in `warn_msg` why a share stays cash.
pub(super) fn warn_no_aid(answer: &mut Answer, error: &GatewayError) {
    let explanation = match error {
        // The platform has settled, so the hospital must not send it again.
        error if error.is(Reason::ReversedBeforeArrival) => "办理时共济账本无法连接，已按现金结算",
        GatewayError::Refused { text, .. } => text,
        GatewayError::NotSent | GatewayError::Unknown => "共济账本暂时无法连接",
    };
    answer.append_message("warn_msg", &format!("未使用共济账户：{explanation}"));
}

/// The key of a settlement in the cache of unaided ones. It has the institution, but not the patient.
pub(super) fn settlement_key(ledger: &LedgerClient, bill: &str) -> MessageHash {
    ledger.clone().for_patient(None).hash("setl_id", bill)
}

/// The kind of treatment, from which statements derive the platform's class (`clr_type`).
fn med_type(info: &Fields, data: &Fields) -> Option<String> {
    let kind = info.text("med_type").or_else(|| data.text("med_type"));
    match info.text("clr_type") {
        // Store the class instead of the kind if it is a known class and the kind would map to a different
        // one.
        Some(class)
            if book::clr_type(&class) == class && kind.as_deref().map(book::clr_type) != Some(&class) =>
        {
            Some(class)
        }
        _ => kind,
    }
}

/// An amount that is only recorded, not paid. None if it is absent or cannot be read.
fn optional_amount(info: &Fields, name: &str) -> Option<Yuan> {
    info.text(name).and_then(|_| info.amount(name).ok())
}

/// Pays a share, or does a dry run, under the first of the patient's ids that the ledger knows.
async fn pay_for_patient(
    ledger: &LedgerClient,
    request: &Request,
    id: RequestId,
    patient: &Patient,
    share: &mut Share,
) -> Result<Parts, GatewayError> {
    let mut paid = Err(invalid_id_number());
    for person in &patient.ids {
        share.person = person.to_string();
        paid = match MoneyTransaction::of(&request.infno) {
            Some(MoneyTransaction::DryRun) => ledger.forecast(id, share).await,
            _ => pay_share(ledger, request, id, share).await,
        };
        if !paid.as_ref().is_err_and(|error| error.is(Reason::PersonUnknown)) {
            return paid;
        }
    }
    if patient.is_odd { Err(invalid_id_number()) } else { paid }
}

/// The error for a patient whose identity number the platform has masked or corrupted.
fn invalid_id_number() -> GatewayError {
    GatewayError::refused("医保平台返回的证件号码不完整或有误，无法确定参保人")
}

/// Pays a share. If another message has paid it, returns the parts of that payment.
async fn pay_share(
    ledger: &LedgerClient,
    request: &Request,
    id: RequestId,
    share: &Share,
) -> Result<Parts, GatewayError> {
    // Without a bill number, only the request id prevents a resent message from being paid twice.
    let id = match share.bill {
        Some(_) => id,
        None => ledger
            .first_request_id(&request.infno, &request.msgid)
            .await
            .map_err(|_| GatewayError::NotSent)?,
    };
    // Start with a dry run. It proves that the ledger is reachable before anything is written, and saves the
    // write for the many patients who have no donor.
    let paid = match ledger.forecast(id, share).await {
        Ok(parts) if parts.aid == 0 => return Ok(parts),
        Ok(_) => ledger.settle(id, share).await.map(|paid| paid.parts),
        Err(refusal) => Err(refusal),
    };
    match paid {
        Ok(parts) => Ok(parts),
        Err(refusal) => ledger.earlier_payment(share, refusal).await.map(|payment| Parts::from(&payment)),
    }
}

/// The error if no answer has named the patient's identity document.
fn unknown_patient_error(info: &Fields) -> GatewayError {
    GatewayError::refused(match info.text("certno") {
        Some(_) => "医保平台返回的证件信息不完整，请先查询人员信息（1101）",
        None => "请先查询人员信息（1101）",
    })
}

/// Looks up aid that another gateway may have paid for the bill, when this gateway cannot pay itself. Fails
/// with `unknown` if there is no such payment.
async fn aid_paid_before(
    ledger: &LedgerClient,
    share: &Share,
    unknown: GatewayError,
) -> Result<Parts, GatewayError> {
    let Some(bill) = &share.bill else { return Err(unknown) };
    let paid = ledger.find(bill).await.map_err(|_| GatewayError::NotSent)?;
    let paid = paid.iter().find(|payment| payment.bill == *bill && !is_returned_by_institution(payment));
    paid.map(Parts::from).ok_or(unknown)
}

/// Refuses aid that exceeds the cash, because cash never falls below zero.
fn check_within_cash(parts: Parts, cash: Yuan) -> Result<Parts, GatewayError> {
    if parts.aid <= cash.fen().cast_signed() {
        return Ok(parts);
    }
    Err(GatewayError::refused(format!(
        "该结算在共济账本中已支付 {} 元，多于应付现金，请先冲正（2601）",
        yuan(parts.aid)
    )))
}

/// The names of the patient's cash. Settlements, cancellations and queries have different ones.
const CASH_FIELDS: [&str; 3] = ["psn_cash_pay", "pdn_cash_pay", "cash_payamt"];

/// The names of the amounts that contain the aid.
const ACCOUNT_FIELDS: [&str; 2] = ["acct_pay", "acct_mulaid_pay"];

/// Checks that all amounts can be read that the aid changes.
fn check_readable(info: &Fields) -> Result<(), GatewayError> {
    CASH_FIELDS.into_iter().chain(ACCOUNT_FIELDS).try_for_each(|name| info.fen(name).map(drop))
}

/// Moves an amount from cash to mutual aid: in all fields, or in none.
pub(super) fn with_aid(mut info: Fields, aid: i64, quirks: Quirks) -> Result<Fields, GatewayError> {
    check_readable(&info)?;
    for name in ACCOUNT_FIELDS {
        if info.text(name).is_none() {
            info.set_fen(name, 0);
        }
    }
    for name in CASH_FIELDS {
        info.add_fen(name, -aid)?;
    }
    info.add_fen("acct_mulaid_pay", aid)?;
    info.add_fen("acct_pay", quirks.account(0, aid))?;
    Ok(info)
}

/// The transaction that an answer describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AnswerSubject {
    Settlement,
    Cancellation,
}

/// Shows the aid of a payment in the answer about its settlement or its cancellation. If an amount cannot be
/// read, `warn_msg` names the aid instead.
pub(super) fn show_aid(
    exchange: &Exchange<'_>,
    answer: &mut Answer,
    payment: &Payment,
    subject: AnswerSubject,
) {
    let aid = Parts::from(payment).aid;
    let shown = match answer.output("setlinfo") {
        Some(info) => {
            // Most platforms write the amounts of a cancellation below zero.
            let sign = match info.fen("medfee_sumamt").unwrap_or_default().signum() {
                0 if subject == AnswerSubject::Cancellation => -1,
                0 => 1,
                sign => sign,
            };
            // A file re-entered after a restore may have too much aid. The till would collect the excess from
            // the patient.
            let share = CASH_FIELDS.iter().find_map(|name| info.fen(name).ok().filter(|cash| *cash != 0));
            let shown = share.map_or(aid, |share| aid.min(share.abs()));
            if shown < aid {
                report(
                    Incident::AidAstray,
                    exchange.request,
                    "the ledger has more aid than the platform's share",
                    None,
                );
            }
            with_aid(info, sign * shown, exchange.quirks())
        }
        None => Err(GatewayError::invalid_field("setlinfo", "不能为空")),
    };
    match shown {
        Ok(info) => answer.set_output("setlinfo", info),
        Err(_) => {
            report(
                Incident::AmountUnreadable,
                exchange.request,
                "an amount of the platform cannot be read, so it shows aid as cash",
                None,
            );
            answer.append_message(
                "warn_msg",
                &format!("平台的金额无法读取：现金中有 {} 元是共济支付，不应收取或退还现金", yuan(aid)),
            );
        }
    }
}

/// Once the ledger is reachable again, reverses the request for a share that the hospital has collected in
/// cash, because an earlier copy of the message may have been paid. If a later copy was paid, the hospital
/// knows of the aid, and the payment stands.
fn reverse_in_background(ledger: LedgerClient, id: RequestId, request: &Request) {
    // The gateway has tried to reach the ledger for `LEDGER_TIMEOUT`. The middle of that time separates the
    // payments of earlier copies from those of later ones.
    let cutoff = clock::now() - LEDGER_TIMEOUT / 2;
    let is_later = move |payment: &Payment| {
        let at = payment.at.and_then(|at| SystemTime::try_from(at).ok());
        at.is_some_and(|at| at > cutoff)
    };
    let msgid = request.msgid.clone();
    let hash = ledger.hash(&request.infno, &request.msgid);
    retry_in_background(move || {
        let ledger = ledger.clone();
        let msgid = msgid.clone();
        async move {
            match ledger.payments_of_message(&msgid).await {
                Ok(payments) if payments.iter().any(is_later) => true,
                Ok(payments) => {
                    // An earlier copy's request id may contain a different timestamp.
                    let mut paid = payments.iter().map(|payment| &payment.request_id);
                    let first =
                        paid.find(|paid| ids::has_hash(paid, &hash)).and_then(|paid| paid.parse().ok());
                    !matches!(
                        ledger.reverse_request(first.unwrap_or(id)).await,
                        Ok(Outcome::Unknown(_)) | Err(_)
                    )
                }
                Err(error) => matches!(error, GatewayError::Refused { .. }),
            }
        }
    });
}
