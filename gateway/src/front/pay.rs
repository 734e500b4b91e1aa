//! The ledger pays what the platform has left to pay in cash, or forecasts it.

use super::patience::LEDGER;
use super::{Front, Passage, later, sums};
use crate::counter::{Counter, Parts, Share, is_standing};
use crate::failure::Failure;
use crate::fields::{Fields, yuan};
use crate::incidents::{Incident, note};
use crate::message::{Habits, Money, Request};
use crate::upstream::Answer;
use crate::{book, clock, ids};
use client::v1::Payment;
use client::{Outcome, Reason, RequestId, Yuan};
use std::time::SystemTime;

impl Front {
    /// Adds the aid to the answer of a settlement or a forecast.
    pub(super) async fn pay(&self, passage: &Passage<'_>, answer: &mut Answer) -> Result<(), Failure> {
        let request = passage.request;
        let counter = &passage.counter;
        let is_forecast = Money::of(&request.infno) == Some(Money::Forecast);
        let tell = |kind, what, cause: Option<&Failure>| {
            if !is_forecast {
                note(kind, request, what, cause);
            }
        };
        let Some(info) = answer.output("setlinfo") else {
            tell(Incident::Unexamined, "an answer that cannot be read passes without aid", None);
            return Ok(());
        };
        let person = self.patient(passage, &info);
        let bill = info.text("setl_id").filter(|_| !is_forecast).map(|setl_id| ids::bill(&setl_id));
        let named = bill.iter().map(|bill| settlement(counter, bill));
        let named: Vec<_> =
            named.chain((!is_forecast).then(|| counter.hash(&request.infno, &request.msgid))).collect();
        named.iter().for_each(|id| self.unaided.begin(*id));
        // Nothing is paid that the answer could not show.
        let cash = match readable(&info).and_then(|()| info.amount("psn_cash_pay")) {
            Ok(Yuan::ZERO) => return Ok(()),
            Ok(cash) => cash,
            Err(failure) => {
                tell(
                    Incident::AmountUnreadable,
                    "an amount of the platform cannot be read, so a share stays cash",
                    None,
                );
                say_unaided(answer, &failure);
                return Ok(());
            }
        };
        let share = Share {
            msgid: request.msgid.clone(),
            person: person.clone().unwrap_or_default(),
            amount: cash,
            total: known(&info, "medfee_sumamt"),
            fund: known(&info, "fund_pay_sumamt"),
            // The platform has used it already.
            own_account: false,
            med_type: med_type(&info, &passage.data),
            bill,
            booked_as: sums::booked_as(&info),
            booked_on: sums::booked_on(&info),
        };
        named.iter().for_each(|id| self.unaided.note(*id, false));
        let id = counter.request(&request.infno, &request.msgid);
        let paid = match person {
            Some(_) if is_forecast => counter.forecast(id, &share).await,
            Some(_) => aid(counter, request, id, &share).await,
            None => aid_of_stranger(counter, &share).await,
        };
        let is_unaided = !matches!(paid, Ok(Parts { aid: 1.., .. }) | Err(Failure::Unknown));
        named.iter().for_each(|id| self.unaided.note(*id, is_unaided));
        self.patience.note(!matches!(paid, Err(Failure::NotSent | Failure::Unknown)));
        self.persons.heard(matches!(&paid, Err(failure) if failure.is(Reason::PersonUnknown)));
        match paid.and_then(|parts| fits(parts, cash)) {
            Ok(parts) => {
                answer.set_output("setlinfo", with_aid(info, parts.aid, passage.habits())?);
                if let Some(notice) = parts.notice() {
                    answer.say("warn_msg", &notice);
                }
            }
            Err(Failure::Unknown) => return Err(Failure::Unknown),
            // Most patients take no part in mutual aid.
            Err(failure) if failure.is(Reason::PersonUnknown) || failure.is(Reason::WalletInactive) => {}
            Err(failure) => {
                let what = match (&failure, person) {
                    (Failure::NotSent, _) => "the ledger cannot be reached, so a share stays cash",
                    (_, None) => "no answer has named the patient's certificate, so a share stays cash",
                    _ => "the aid is refused, so a share stays cash",
                };
                tell(Incident::AidLost, what, Some(&failure));
                say_unaided(answer, &failure);
                if failure == Failure::NotSent && !is_forecast {
                    keep_out(counter.clone().with_patience(LEDGER), id, request);
                }
            }
        }
        Ok(())
    }

    /// The patient of a settlement, by the certificate in the answer, or as an earlier answer has named it.
    fn patient(&self, passage: &Passage<'_>, info: &Fields) -> Option<String> {
        let psn_no = info.text("psn_no").or_else(|| passage.data.text("psn_no"));
        self.persons.learn(info).or_else(|| self.persons.find(&psn_no?))
    }
}

/// Says why a share stays cash.
fn say_unaided(answer: &mut Answer, failure: &Failure) {
    let why = match failure {
        // The platform has settled, so the hospital must not send it again.
        failure if failure.is(Reason::ReversedBeforeArrival) => "办理时共济账本无法连接，已按现金结算",
        Failure::Refused { text, .. } => text,
        Failure::NotSent | Failure::Unknown => "共济账本暂时无法连接",
    };
    answer.say("warn_msg", &format!("未使用共济账户：{why}"));
}

/// The id of a settlement among all institutions.
pub(super) fn settlement(counter: &Counter, bill: &str) -> [u8; 10] {
    counter.clone().about(None).hash("setl_id", bill)
}

/// The kind of treatment. Below rule level 5, the ledger has no other place for the platform's class (`clr_type`).
fn med_type(info: &Fields, data: &Fields) -> Option<String> {
    let kind = info.text("med_type").or_else(|| data.text("med_type"));
    let class = info.text("clr_type").filter(|class| book::clr_type(class) == class);
    class.filter(|class| kind.as_deref().map(book::clr_type) != Some(class)).or(kind)
}

/// An amount for the books. None if it is absent or cannot be read.
fn known(info: &Fields, name: &str) -> Option<Yuan> {
    info.text(name).and_then(|_| info.amount(name).ok())
}

/// Pays a share. If another message has paid it, returns the parts of that payment.
async fn aid(counter: &Counter, request: &Request, id: RequestId, share: &Share) -> Result<Parts, Failure> {
    // Without a bill, only the request id keeps a copy of the message from being paid.
    let id = match share.bill {
        Some(_) => id,
        None => counter.first_request(&request.infno, &request.msgid).await.map_err(|_| Failure::NotSent)?,
    };
    // A read comes first. It shows that the ledger can be reached before anything is done there, and most
    // patients have nobody who helps.
    let paid = match counter.forecast(id, share).await {
        Ok(parts) if parts.aid == 0 => return Ok(parts),
        Ok(_) => counter.settle(id, share).await.map(|(_, parts)| parts),
        Err(refusal) => Err(refusal),
    };
    match paid {
        Ok(parts) => Ok(parts),
        Err(refusal) => counter.earlier(share, refusal).await.map(|payment| Parts::from(&payment)),
    }
}

/// The aid for a patient whom this gateway does not know. Another gateway may have paid it.
async fn aid_of_stranger(counter: &Counter, share: &Share) -> Result<Parts, Failure> {
    let unknown = Failure::refused("请先查询人员信息（1101）");
    let Some(bill) = &share.bill else { return Err(unknown) };
    let paid = counter.find(bill).await.map_err(|_| Failure::NotSent)?;
    let paid = paid.iter().find(|payment| payment.bill == *bill && is_standing(payment));
    paid.map(Parts::from).ok_or(unknown)
}

/// Cash never falls below zero.
fn fits(parts: Parts, cash: Yuan) -> Result<Parts, Failure> {
    if parts.aid <= cash.fen().cast_signed() {
        return Ok(parts);
    }
    Err(Failure::refused(format!(
        "该结算在共济账本中已支付 {} 元，多于应付现金，请先冲正（2601）",
        yuan(parts.aid)
    )))
}

/// The names of the patient's cash. Settlements, cancellations and queries have different ones.
const CASH: [&str; 3] = ["psn_cash_pay", "pdn_cash_pay", "cash_payamt"];

/// The names of the amounts that contain the aid.
const ACCOUNTS: [&str; 2] = ["acct_pay", "acct_mulaid_pay"];

/// Checks that all amounts can be read that the aid changes.
fn readable(info: &Fields) -> Result<(), Failure> {
    CASH.into_iter().chain(ACCOUNTS).try_for_each(|name| info.fen(name).map(drop))
}

/// Moves an amount from cash to mutual aid: in all fields, or in none.
pub(super) fn with_aid(mut info: Fields, aid: i64, habits: Habits) -> Result<Fields, Failure> {
    readable(&info)?;
    for name in ACCOUNTS {
        if info.text(name).is_none() {
            info.set_fen(name, 0);
        }
    }
    let cash = CASH.map(|name| (name, -aid));
    for (name, change) in
        cash.into_iter().chain([("acct_mulaid_pay", aid), ("acct_pay", habits.account(0, aid))])
    {
        info.add_fen(name, change)?;
    }
    Ok(info)
}

/// Shows the aid of a payment in the answer about its settlement or its cancellation. If an amount cannot be read,
/// `warn_msg` names the aid instead.
pub(super) fn show_aid(passage: &Passage<'_>, answer: &mut Answer, payment: &Payment, is_cancellation: bool) {
    let aid = Parts::from(payment).aid;
    let shown =
        answer.output("setlinfo").ok_or_else(|| Failure::wrong("setlinfo", "不能为空")).and_then(|info| {
            // Most platforms write the amounts of a cancellation below zero.
            let sign = match info.fen("medfee_sumamt").unwrap_or_default().signum() {
                0 if is_cancellation => -1,
                0 => 1,
                sign => sign,
            };
            with_aid(info, sign * aid, passage.habits())
        });
    match shown {
        Ok(info) => answer.set_output("setlinfo", info),
        Err(_) => {
            note(
                Incident::AmountUnreadable,
                passage.request,
                "an amount of the platform cannot be read, so it shows aid as cash",
                None,
            );
            answer.say(
                "warn_msg",
                &format!("平台的金额无法读取：现金中有 {} 元是共济支付，不应收取或退还现金", yuan(aid)),
            );
        }
    }
}

/// Keeps a payment out of the ledger that the hospital takes in cash. An earlier copy of the message may have
/// been paid. If a later copy was paid, the hospital knows of the aid, and the payment stands.
fn keep_out(counter: Counter, id: RequestId, request: &Request) {
    // The ledger was asked for this long, so this moment lies between earlier and later copies.
    let between = clock::now() - LEDGER / 2;
    let is_later = move |payment: &Payment| {
        let at = payment.at.and_then(|at| SystemTime::try_from(at).ok());
        at.is_some_and(|at| at > between)
    };
    let msgid = request.msgid.clone();
    let hash = counter.hash(&request.infno, &request.msgid);
    later(move || {
        let counter = counter.clone();
        let msgid = msgid.clone();
        async move {
            match counter.paid_by(&msgid).await {
                Ok(payments) if payments.iter().any(is_later) => true,
                Ok(payments) => {
                    // An earlier copy may have had another time in its id.
                    let mut paid = payments.iter().map(|payment| &payment.request_id);
                    let first = paid.find(|paid| ids::is_of(paid, &hash)).and_then(|paid| paid.parse().ok());
                    !matches!(counter.take_back(first.unwrap_or(id)).await, Ok(Outcome::Unknown(_)) | Err(_))
                }
                Err(failure) => matches!(failure, Failure::Refused { .. }),
            }
        }
    });
}
