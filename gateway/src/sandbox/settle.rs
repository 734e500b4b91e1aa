//! 2206, 2303, 2101, 2207, 2304 and 2102: a fee is divided and paid (预结算、结算).

use super::people::Patient;
use super::{AREA, Fault, Visit, sign};
use crate::counter::{Parts, Share, fen};
use crate::failure::Failure;
use crate::fields::Fields;
use crate::ids;
use crate::message::{Done, Habits};
use crate::{book, clock};
use client::v1::{Balances, Payment};
use client::{Reason, Yuan};

/// The fund pays half of what is in its scope, and nothing at a pharmacy.
const FUND_DIVISOR: u64 = 2;
/// The most characters of an id in a message.
const ID_MAX: usize = 30;

/// Reads the patient and the fee.
async fn share(visit: &Visit<'_>) -> Result<(Patient, Share, Fields), Failure> {
    let data = visit.request.input(&["data", "druginfo"])?;
    data.needed("psn_no")?;
    let patient = Patient::of(&data)?;
    if patient.needs_sign_in() && !sign::is_fresh(visit.request, visit.now) {
        return Err(Failure::refused("签到已失效，请重新签到（9001）"));
    }
    let insurance = (patient.insurance() as i32).to_string();
    if data.text("insutype").is_some_and(|asked| asked != insurance) {
        return Err(Failure::refused(format!(
            "该人员没有此险种的参保信息：insutype 应为 1101 返回的 {insurance}"
        )));
    }
    visit.people.enrol(visit.client, &patient).await?;
    let total = data.amount("medfee_sumamt")?;
    if total == Yuan::ZERO {
        return Err(Failure::wrong("medfee_sumamt", "必须大于 0"));
    }
    let in_scope = match data.amount("inscp_scp_amt")? {
        Yuan::ZERO => total,
        amount => amount.min(total),
    };
    let is_pharmacy = visit.request.infno.starts_with("21");
    let fund = if is_pharmacy { 0 } else { in_scope.fen() / FUND_DIVISOR };
    let fund = Yuan::from_fen(fund).unwrap_or_default();
    let is_inpatient = visit.request.infno.starts_with("23");
    let share = Share {
        msgid: visit.request.msgid.clone(),
        person: patient.id(),
        amount: total.checked_sub(fund).unwrap_or_default(),
        total: Some(total),
        fund: Some(fund),
        own_account: data.text("acct_used_flag").as_deref() != Some("0"),
        // Messages about inpatients do not have it.
        med_type: data.text("med_type").or_else(|| is_inpatient.then(|| "21".to_owned())),
        bill: bill(&visit.request.infno, &data)?,
        booked_as: String::new(),
        booked_on: None,
    };
    Ok((patient, share, data))
}

/// The number of the bill, which is paid once. Each kind of settlement names it by other fields.
fn bill(infno: &str, data: &Fields) -> Result<Option<String>, Failure> {
    let names: &[&str] = match infno {
        "2101" | "2102" if data.text("invono").is_some() => &["invono"],
        // A long stay may be settled more than once.
        "2303" | "2304" if data.text("mid_setl_flag").as_deref() == Some("1") => {
            &["mdtrt_id", "chrg_bchno", "invono"]
        }
        "2303" | "2304" => &["mdtrt_id"],
        _ => &["mdtrt_id", "chrg_bchno"],
    };
    if !infno.starts_with("21") {
        data.needed("mdtrt_id")?;
    }
    let named = names.iter().filter_map(|name| Some((name, data.text(name)?)));
    let numbers = named.map(|(name, number)| {
        let is_plain = |letter: u8| letter.is_ascii_alphanumeric() || b"-_.:".contains(&letter);
        match number.len() <= ID_MAX && number.bytes().all(is_plain) {
            true => Ok(number),
            false => Err(Failure::wrong(name, "最多 30 个字母、数字或 -_.:")),
        }
    });
    let numbers = numbers.collect::<Result<Vec<_>, _>>()?;
    Ok(Some(numbers.join("/")).filter(|bill| !bill.is_empty()))
}

/// Returns the parts that the settlement would have now.
pub(super) async fn forecast(visit: &Visit<'_>) -> Result<Done, Failure> {
    let (patient, share, data) = share(visit).await?;
    let request = visit.counter.request(&visit.request.infno, &visit.request.msgid);
    let parts = visit.counter.forecast(request, &share).await.map_err(explained)?;
    let [total, fund] =
        [share.total, share.fund].map(|amount| amount.unwrap_or_default().fen().cast_signed());
    let info = head(&data, Some(&patient)).with("med_type", share.med_type);
    Ok(Done::with("setlinfo", money(info, total, fund, parts, 1, visit.habits)))
}

/// Settles a fee.
pub(super) async fn settle(visit: &Visit<'_>, fault: &mut Option<Fault>) -> Result<Done, Failure> {
    let (patient, share, data) = share(visit).await?;
    let request = visit.counter.first_request(&visit.request.infno, &visit.request.msgid).await?;
    let payment = match visit.counter.settle(request, &share).await {
        Ok((payment, _)) => visit.counter.payment(&payment).await?.ok_or(Failure::Unknown)?,
        Err(refusal) if refusal.is(Reason::BillPaid) => return Err(explained(refusal)),
        // A message that is sent again gets the first answer.
        Err(refusal) => visit.counter.earlier(&share, refusal).await.map_err(explained)?,
    };
    let is_other = |total: &String| total.parse() != Ok(share.total.unwrap_or_default());
    if payment.beneficiary != share.person || payment.total.as_ref().is_some_and(is_other) {
        return Err(reused());
    }
    *fault = patient.fault();
    let balances = visit.client.balances(&share.person).await?.value;
    let info = settlement(visit, &data, Some(&patient), &payment, &payment.payment, 1)
        .with_fen("balc", fen(&balances.available))
        .with("exp_content", aid_left(&balances));
    let output = Fields::default().with("setlinfo", info).with("setldetail", [(); 0]);
    let again = share.bill.is_none().then(|| "没有 invono（发票号），重复提交会再次扣款".to_owned());
    let form = ids::institution(&share.msgid)
        .is_none()
        .then(|| "msgid 不是机构编号(12)+时间(14)+顺序号(4)，医保平台可能拒绝".to_owned());
    let warnings: Vec<String> = again.into_iter().chain(form).chain(Parts::from(&payment).notice()).collect();
    Ok(Done {
        output: Some(output),
        rows: None,
        warning: (!warnings.is_empty()).then(|| warnings.join("；")),
    })
}

/// The money that is left in the quotas of relatives. The interface has no field of its own for it.
pub(super) fn aid_left(balances: &Balances) -> String {
    format!(r#"{{"mulaid_balc":"{}"}}"#, balances.received_unused)
}

/// A refusal in the words of a platform.
fn explained(refusal: Failure) -> Failure {
    if refusal.is(Reason::BillPaid) {
        return Failure::refused(
            "重复结算：该就诊和收费批次已结算。如需重新结算，请先撤销（2208、2305、2103）或冲正（2601）",
        );
    }
    match refusal {
        refusal if refusal.is(Reason::RequestReused) => reused(),
        refusal if refusal.is(Reason::InstitutionUnknown) => Failure::not_served(),
        refusal => refusal,
    }
}

fn reused() -> Failure {
    Failure::refused("msgid 重复：该 msgid 已用于另一笔交易，每笔交易应使用新的 msgid")
}

/// The object `setlinfo` of a settlement, or of its cancellation with a `sign` of -1. `position` is its
/// own place in the log.
pub(super) fn settlement(
    visit: &Visit<'_>,
    data: &Fields,
    patient: Option<&Patient>,
    payment: &Payment,
    position: &str,
    sign: i64,
) -> Fields {
    let at = payment.at.and_then(|at| at.try_into().ok()).filter(|_| sign > 0).unwrap_or(visit.now);
    let setl_id = ids::settlement(AREA, position);
    let mut info = head(data, patient);
    if info.text("mdtrt_id").is_none() {
        // A visit at a pharmacy begins with its payment.
        info.set("mdtrt_id", ids::settlement(AREA, &payment.payment));
    }
    let info = info
        .with("setl_id", setl_id)
        .with("setl_time", clock::date_time(at))
        .with("med_type", &payment.med_type)
        .with("medins_setl_id", &visit.request.msgid)
        .with("clr_optins", AREA)
        .with("clr_way", "1")
        .with("clr_type", book::clr_type(&payment.med_type));
    let amount = |amount: &Option<String>| amount.as_deref().map(fen);
    let total = amount(&payment.total);
    let fund = amount(&payment.fund).unwrap_or_default();
    money(info, total.unwrap_or_else(|| fen(&payment.amount)), fund, payment.into(), sign, visit.habits)
}

/// The fields about the patient and the visit.
fn head(data: &Fields, patient: Option<&Patient>) -> Fields {
    let number = |name: &str| data.text(name);
    let info = Fields::default().with("mdtrt_id", number("mdtrt_id")).with("psn_no", number("psn_no"));
    let Some(patient) = patient else { return info };
    info.with("psn_no", &patient.psn_no)
        .with("psn_name", patient.name())
        .with("psn_cert_type", "01")
        .with("certno", &patient.number)
        .with("gend", "2")
        .with("naty", "01")
        .with("brdy", "1965-01-01")
        .with("age", 61.0)
        .with("insutype", (patient.insurance() as i32).to_string())
        .with("psn_type", "1101")
        .with("cvlserv_flag", "0")
        .with("mdtrt_cert_type", number("mdtrt_cert_type"))
}

/// Adds the amounts. These sums always hold: the fund's and the personal share are the fee, and the account and the
/// cash are the personal share.
fn money(info: Fields, total: i64, fund: i64, parts: Parts, sign: i64, habits: Habits) -> Fields {
    let amounts = [
        ("medfee_sumamt", total),
        ("fulamt_ownpay_amt", 0),
        ("overlmt_selfpay", 0),
        ("preselfpay_amt", 0),
        ("inscp_scp_amt", total),
        ("act_pay_dedc", 0),
        ("hifp_pay", fund),
        ("cvlserv_pay", 0),
        ("hifes_pay", 0),
        ("hifmi_pay", 0),
        ("hifob_pay", 0),
        ("maf_pay", 0),
        ("hifdm_pay", 0),
        ("oth_pay", 0),
        ("fund_pay_sumamt", fund),
        ("psn_part_amt", parts.own + parts.aid + parts.cash),
        ("acct_pay", habits.account(parts.own, parts.aid)),
        ("acct_mulaid_pay", parts.aid),
        ("psn_cash_pay", parts.cash),
        ("hosp_part_amt", 0),
    ];
    // The fund's share has two decimals, as an amount has.
    let info =
        info.with_fen("pool_prop_selfpay", if fund == 0 { 0 } else { 100 / FUND_DIVISOR.cast_signed() });
    amounts.into_iter().fold(info, |info, (name, fen)| info.with_fen(name, sign * fen))
}
