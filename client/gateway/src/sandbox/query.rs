//! 1101, 5203 and 5204: a person, a settlement and its fees are looked up (人员信息、结算信息、费用明细查询).
//! 4101: the list of a settlement is checked against it (结算清单上传).

use super::people::Patient;
use super::settle::{remaining_aid_json, settlement};
use super::{AREA, Context};
use crate::error::GatewayError;
use crate::fields::{Fields, yuan};
use crate::ids;
use crate::message::Output;
use crate::payment::fen;
use client::v1::Payment;

/// Returns a person with the insurance and the balances.
pub(super) async fn person(context: &Context<'_>) -> Result<Output, GatewayError> {
    let patient = Patient::of(&context.request.input(&["data"])?)?;
    context.people.enrol(context.client, &patient).await?;
    let balances = context.client.balances(patient.id()).await?.value;
    let base = Fields::default()
        .with("psn_no", &patient.psn_no)
        .with("psn_cert_type", "01")
        .with("certno", &patient.number)
        .with("psn_name", patient.name())
        .with("gend", "2")
        .with("naty", "01")
        .with("brdy", "1965-01-01")
        .with("age", 61.0)
        .with("exp_content", remaining_aid_json(&balances));
    let insurance = Fields::default()
        .with_fen("balc", fen(&balances.available))
        .with("insutype", (patient.insurance() as i32).to_string())
        .with("psn_type", "1101")
        .with("psn_insu_stas", "1")
        .with("psn_insu_date", "2020-01-01")
        .with("paus_insu_date", None::<()>)
        .with("cvlserv_flag", "0")
        .with("insuplc_admdvs", AREA);
    let output =
        Fields::default().with("baseinfo", base).with("insuinfo", [insurance]).with("idetinfo", [(); 0]);
    Ok(Output { output: Some(output), ..Output::default() })
}

async fn requested_settlement(
    context: &Context<'_>,
    data: &Fields,
) -> Result<(Fields, Payment), GatewayError> {
    let payment = match ids::position(&data.required("setl_id")?) {
        Some(payment) => context.ledger.payment(&payment).await?,
        None => None,
    };
    let payment = payment.ok_or_else(|| GatewayError::refused("未找到该结算信息"))?;
    Ok((settlement(context, data, Patient::of(data).ok().as_ref(), &payment, &payment.payment, 1), payment))
}

/// Returns the fee items of a settlement. The sandbox stores no items, so one line has the whole fee.
pub(super) async fn fees_query(context: &Context<'_>) -> Result<Output, GatewayError> {
    let (info, _) = requested_settlement(context, &context.request.input(&["data"])?).await?;
    let mut line = Fields::default()
        .with("feedetl_sn", "1")
        .with("fee_ocur_time", info.text("setl_time"))
        .with("cnt", 1);
    for name in ["mdtrt_id", "setl_id", "med_type"] {
        line.set(name, info.text(name));
    }
    for name in ["pric", "det_item_fee_sumamt", "pric_uplmt_amt", "inscp_scp_amt"] {
        line.set_fen(name, info.fen("medfee_sumamt")?);
    }
    for name in ["selfpay_prop", "fulamt_ownpay_amt", "overlmt_amt", "preselfpay_amt"] {
        line.set_fen(name, 0);
    }
    Ok(Output {
        rows: Some(vec![line.with("chrgitm_lv", "01").with("med_chrgitm_type", "14")]),
        ..Output::default()
    })
}

/// Returns a settlement. Two amounts have other names than in the settlement itself.
pub(super) async fn settlement_query(context: &Context<'_>) -> Result<Output, GatewayError> {
    let (mut info, payment) = requested_settlement(context, &context.request.input(&["data"])?).await?;
    info.set("medins_setl_id", &payment.reference);
    for (from, to) in [("psn_part_amt", "psn_pay"), ("psn_cash_pay", "cash_payamt")] {
        info.set_fen(to, info.fen(from)?);
        info.remove(from);
    }
    let is_refunded = fen(&payment.refunded) == fen(&payment.amount);
    info.set("refd_setl_flag", if is_refunded { "1" } else { "0" });
    Ok(Output::with("setlinfo", info))
}

/// Accepts a settlement list if its amounts match the settlement.
pub(super) async fn settlement_list(context: &Context<'_>) -> Result<Output, GatewayError> {
    let list = context.request.input(&["setlinfo"])?;
    let (info, _) = requested_settlement(context, &list).await?;
    for (name, ours) in [("acct_pay", "acct_pay"), ("psn_cashpay", "psn_cash_pay")] {
        let ours = info.fen(ours)?;
        if list.text(name).is_some() && list.fen(name)? != ours {
            return Err(GatewayError::refused(format!(
                "结算清单的 {name} 与结算信息的 {} 不一致",
                yuan(ours)
            )));
        }
    }
    let output = Fields::default().with("setl_list_id", info.text("setl_id"));
    Ok(Output { output: Some(output), ..Output::default() })
}
