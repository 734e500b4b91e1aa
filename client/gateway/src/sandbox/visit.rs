//! 2201, 2401, 2204 and 2301: a visit or a stay is registered, and its fees are uploaded (门诊挂号、入院办理、 费用明细上传).

use super::people::Patient;
use super::{AREA, Context};
use crate::error::GatewayError;
use crate::fields::Fields;
use crate::message::Output;
use ring::digest;

/// The names of the fields of a registration. Outpatients and inpatients have different ones for the same
/// things.
struct FieldNames {
    input: &'static str,
    /// The hospital's own number of the visit.
    number: &'static str,
    output: &'static str,
}

const OUTPATIENT_FIELD_NAMES: FieldNames = FieldNames { input: "data", number: "ipt_otp_no", output: "data" };
const INPATIENT_FIELD_NAMES: FieldNames =
    FieldNames { input: "mdtrtinfo", number: "ipt_no", output: "result" };

/// Registers a visit. The visit's id follows from the hospital's own number, so nothing is kept.
pub(super) fn register(context: &Context<'_>) -> Result<Output, GatewayError> {
    let names = if context.request.infno == "2401" { INPATIENT_FIELD_NAMES } else { OUTPATIENT_FIELD_NAMES };
    let data = context.request.input(&[names.input])?;
    let patient = Patient::of(&data)?;
    let number = data.required(names.number)?;

    let text = [context.request.institution.as_str(), &patient.number, &number].join("\0");
    let hash = digest::digest(&digest::SHA256, text.as_bytes());
    let first: &[u8; 8] = hash.as_ref().first_chunk().expect("the hash has at least 8 bytes");
    let id = format!("{AREA}G9{:012}", u64::from_be_bytes(*first) % 1_000_000_000_000);
    let registered =
        Fields::default().with("mdtrt_id", id).with("psn_no", patient.psn_no).with(names.number, number);
    Ok(Output::with(names.output, registered))
}

/// Accepts fees. All of them count as covered by the insurance.
pub(super) fn accept_fees(context: &Context<'_>) -> Result<Output, GatewayError> {
    let fees = context.request.inputs("feedetail");
    if fees.is_empty() {
        return Err(GatewayError::invalid_field("input.feedetail", "不能为空"));
    }
    let checked = fees.iter().map(|fee| {
        let number = fee.required("feedetl_sn")?;
        let fen = fee.fen("det_item_fee_sumamt")?;
        let line = Fields::default().with("feedetl_sn", number).with_fen("det_item_fee_sumamt", fen);
        Ok(line.with_fen("inscp_scp_amt", fen).with_fen("fulamt_ownpay_amt", 0).with("chrgitm_lv", "01"))
    });
    let checked = checked.collect::<Result<Vec<Fields>, GatewayError>>()?;
    Ok(Output { output: Some(Fields::default().with("result", checked)), ..Output::default() })
}
