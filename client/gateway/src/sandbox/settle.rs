//! 2206, 2303, 2101, 2207, 2304 and 2102: a fee is divided and paid (预结算、结算).

use super::people::Patient;
use super::{AREA, Context, Fault, sign};
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::ids;
use crate::ledger::Share;
use crate::message::{Output, Quirks};
use crate::payment::{Parts, fen};
use crate::{book, clock};
use client::v1::{Balances, Payment};
use client::{Reason, Yuan};

/// The fund pays half of what is in its scope, and nothing at a pharmacy.
const FUND_SHARE_DIVISOR: u64 = 2;
const MAX_ID_LENGTH: usize = 30;

struct Fee {
    patient: Patient,
    share: Share,
    /// The object in `input`.
    data: Fields,
}

/// Reads the patient and the fee, and divides the fee between the fund and the patient.
async fn read_fee(context: &Context<'_>) -> Result<Fee, GatewayError> {
    let data = context.request.input(&["data", "druginfo"])?;
    data.required("psn_no")?;
    let patient = Patient::of(&data)?;
    if patient.needs_sign_in() && !sign::has_fresh_sign_in(context.request, context.now) {
        return Err(GatewayError::refused("签到已失效，请重新签到（9001）"));
    }
    let insurance = (patient.insurance() as i32).to_string();
    if data.text("insutype").is_some_and(|requested| requested != insurance) {
        return Err(GatewayError::refused(format!(
            "该人员没有此险种的参保信息：insutype 应为 1101 返回的 {insurance}"
        )));
    }
    context.people.enrol(context.client, &patient).await?;

    let total = data.amount("medfee_sumamt")?;
    if total == Yuan::ZERO {
        return Err(GatewayError::invalid_field("medfee_sumamt", "必须大于 0"));
    }
    let in_scope = match data.amount("inscp_scp_amt")? {
        Yuan::ZERO => total,
        amount => amount.min(total),
    };
    let is_pharmacy = context.request.infno.starts_with("21");
    let fund = if is_pharmacy { 0 } else { in_scope.fen() / FUND_SHARE_DIVISOR };
    let fund = Yuan::from_fen(fund).unwrap_or_default();
    let is_inpatient = context.request.infno.starts_with("23");
    let share = Share {
        msgid: context.request.msgid.clone(),
        person: patient.id(),
        amount: total.checked_sub(fund).unwrap_or_default(),
        total: Some(total),
        fund: Some(fund),
        own_account: data.text("acct_used_flag").as_deref() != Some("0"),
        // Inpatient messages have no `med_type`.
        med_type: data.text("med_type").or_else(|| is_inpatient.then(|| "21".to_owned())),
        bill: bill_number(&context.request.infno, &data)?,
        booked_as: String::new(),
        booked_on: None,
    };
    Ok(Fee { patient, share, data })
}

/// The bill number, which prevents a second payment. Each kind of settlement builds it from different fields.
fn bill_number(infno: &str, data: &Fields) -> Result<Option<String>, GatewayError> {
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
        data.required("mdtrt_id")?;
    }

    let is_plain = |letter: u8| letter.is_ascii_alphanumeric() || b"-_.:".contains(&letter);
    let mut numbers = Vec::new();
    for name in names {
        let Some(number) = data.text(name) else { continue };
        if number.len() > MAX_ID_LENGTH || !number.bytes().all(is_plain) {
            return Err(GatewayError::invalid_field(name, "最多 30 个字母、数字或 -_.:"));
        }
        numbers.push(number);
    }
    Ok(if numbers.is_empty() { None } else { Some(numbers.join("/")) })
}

/// A dry run: returns how the fee would be split if it were settled now.
pub(super) async fn forecast(context: &Context<'_>) -> Result<Output, GatewayError> {
    let Fee { patient, share, data } = read_fee(context).await?;
    let request = context.ledger.request(&context.request.infno, &context.request.msgid);
    let parts = context.ledger.forecast(request, &share).await.map_err(platform_refusal)?;
    let total = share.total.unwrap_or_default().fen().cast_signed();
    let fund = share.fund.unwrap_or_default().fen().cast_signed();
    let info = patient_fields(&data, Some(&patient)).with("med_type", share.med_type);
    Ok(Output::with("setlinfo", with_amounts(info, total, fund, parts, 1, context.quirks)))
}

/// Settles a fee.
pub(super) async fn settle(context: &Context<'_>, fault: &mut Option<Fault>) -> Result<Output, GatewayError> {
    let Fee { patient, share, data } = read_fee(context).await?;
    let request = context.ledger.first_request_id(&context.request.infno, &context.request.msgid).await?;
    let payment = match context.ledger.settle(request, &share).await {
        Ok(paid) => context.ledger.payment(&paid.payment).await?.ok_or(GatewayError::Unknown)?,
        Err(refusal) if refusal.is(Reason::BillPaid) => return Err(platform_refusal(refusal)),
        // A message that is sent again gets the first answer.
        Err(refusal) => context.ledger.earlier_payment(&share, refusal).await.map_err(platform_refusal)?,
    };
    let is_other = |total: &String| total.parse() != Ok(share.total.unwrap_or_default());
    if payment.beneficiary != share.person || payment.total.as_ref().is_some_and(is_other) {
        return Err(msgid_reused());
    }

    *fault = patient.fault();
    let balances = context.client.balances(&share.person).await?.value;
    let info = settlement(context, &data, Some(&patient), &payment, &payment.payment, 1)
        .with_fen("balc", fen(&balances.available))
        .with("exp_content", remaining_aid_json(&balances));
    let output = Fields::default().with("setlinfo", info).with("setldetail", [(); 0]);

    let mut warnings = Vec::new();
    if share.bill.is_none() {
        warnings.push("没有 invono（发票号），重复提交会再次扣款".to_owned());
    }
    if ids::institution(&share.msgid).is_none() {
        warnings.push("msgid 不是机构编号(12)+时间(14)+顺序号(4)，医保平台可能拒绝".to_owned());
    }
    warnings.extend(Parts::from(&payment).notice());
    let warning = if warnings.is_empty() { None } else { Some(warnings.join("；")) };
    Ok(Output { output: Some(output), rows: None, warning })
}

/// The money that is left in the quotas of relatives. The interface has no field of its own for it.
pub(super) fn remaining_aid_json(balances: &Balances) -> String {
    format!(r#"{{"mulaid_balc":"{}"}}"#, balances.received_unused)
}

/// Rewords a refusal by the ledger as a platform would phrase it.
fn platform_refusal(refusal: GatewayError) -> GatewayError {
    if refusal.is(Reason::BillPaid) {
        return GatewayError::refused(
            "重复结算：该就诊和收费批次已结算。如需重新结算，请先撤销（2208、2305、2103）或冲正（2601）",
        );
    }
    match refusal {
        refusal if refusal.is(Reason::RequestReused) => msgid_reused(),
        refusal if refusal.is(Reason::InstitutionUnknown) || refusal.is(Reason::CallerNotYours) => {
            let why = "不是本网关服务的机构。测试环境请使用 H41010000001（医院）或 P41010000001（药店）";
            GatewayError::invalid_field("fixmedins_code", why)
        }
        refusal => refusal,
    }
}

fn msgid_reused() -> GatewayError {
    GatewayError::refused("msgid 重复：该 msgid 已用于另一笔交易，每笔交易应使用新的 msgid")
}

/// The `setlinfo` of a settlement, or of its cancellation if `sign` is -1, at log `position`.
pub(super) fn settlement(
    context: &Context<'_>,
    data: &Fields,
    patient: Option<&Patient>,
    payment: &Payment,
    position: &str,
    sign: i64,
) -> Fields {
    let at = payment.at.and_then(|at| at.try_into().ok()).filter(|_| sign > 0).unwrap_or(context.now);
    let setl_id = ids::settlement(AREA, position);
    let mut info = patient_fields(data, patient);
    if info.text("mdtrt_id").is_none() {
        // A visit at a pharmacy begins with its payment.
        info.set("mdtrt_id", ids::settlement(AREA, &payment.payment));
    }
    let info = info
        .with("setl_id", setl_id)
        .with("setl_time", clock::date_time(at))
        .with("med_type", &payment.med_type)
        .with("medins_setl_id", &context.request.msgid)
        .with("clr_optins", AREA)
        .with("clr_way", "1")
        .with("clr_type", book::clr_type(&payment.med_type));
    let amount = |amount: &Option<String>| amount.as_deref().map(fen);
    let total = amount(&payment.total);
    let fund = amount(&payment.fund).unwrap_or_default();
    with_amounts(
        info,
        total.unwrap_or_else(|| fen(&payment.amount)),
        fund,
        payment.into(),
        sign,
        context.quirks,
    )
}

/// The fields about the patient and the visit.
fn patient_fields(data: &Fields, patient: Option<&Patient>) -> Fields {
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

/// Adds the amounts, such that fund share + personal share = fee, and account + cash = personal share.
fn with_amounts(info: Fields, total: i64, fund: i64, parts: Parts, sign: i64, quirks: Quirks) -> Fields {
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
        ("acct_pay", quirks.account(parts.own, parts.aid)),
        ("acct_mulaid_pay", parts.aid),
        ("psn_cash_pay", parts.cash),
        ("hosp_part_amt", 0),
    ];
    // The fund's ratio is written with two decimals, like an amount.
    let info = info
        .with_fen("pool_prop_selfpay", if fund == 0 { 0 } else { 100 / FUND_SHARE_DIVISOR.cast_signed() });
    amounts.into_iter().fold(info, |info, (name, fen)| info.with_fen(name, sign * fen))
}
