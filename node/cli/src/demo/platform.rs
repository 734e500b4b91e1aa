//! A minimal mock of Henan's medical-insurance platform. The insurance fund pays half of each fee, and the
//! rest is cash. It does not know the ledger, and has no personal accounts.

use super::local::text;
use super::roles::ZHENGZHOU;
use axum::Router;
use axum::extract::State;
use client::Yuan;
use node::host::clock::time_of_day;
use parking_lot::Mutex;
use proto::amount::format_signed;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::SystemTime;
use time::{OffsetDateTime, UtcOffset};

/// The numbers of transactions in the national interface (`infno`).
pub const SETTLE: &str = "2207";
pub const INFNO_CANCEL: &str = "2208";
pub const INFNO_REVERSE: &str = "2601";
/// The kind of identity document that all patients have.
pub const IDENTITY_CARD: &str = "01";

struct Settlement {
    /// The number of the patient's identity document, which is also the `psn_no`.
    patient: String,
    fee: i64,
    /// The id of the message that has cancelled it.
    cancelled_by: Option<String>,
}

/// The settlements by their `setl_id`.
type Settlements = HashMap<String, Settlement>;

/// The routes of a platform without settlements.
pub fn routes() -> Router {
    Router::new().fallback(answer).with_state(Arc::default())
}

async fn answer(State(settlements): State<Arc<Mutex<Settlements>>>, body: String) -> String {
    let message = serde_json::from_str(&body).unwrap_or_default();
    match decide(&mut settlements.lock(), &message) {
        Ok(output) => json!({"infcode": 0, "output": output}).to_string(),
        Err(cause) => json!({"infcode": -1, "err_msg": cause}).to_string(),
    }
}

fn decide(settlements: &mut Settlements, message: &Value) -> Result<Value, &'static str> {
    let msgid = text(&message["msgid"]);
    let data = &message["input"]["data"];
    match text(&message["infno"]) {
        SETTLE => {
            let fee: Yuan = text(&data["medfee_sumamt"]).parse().map_err(|_| "医疗费总额不正确")?;
            let patient = text(&data["psn_no"]).to_owned();
            let new = Settlement { patient, fee: fee.fen().cast_signed(), cancelled_by: None };
            // The same message gets the same answer.
            Ok(output(settlements.entry(setl_id(msgid)).or_insert(new), msgid, 1))
        }
        INFNO_CANCEL => {
            let found = settlements.get_mut(text(&data["setl_id"]));
            let settlement =
                found.filter(|found| found.cancelled_by.is_none()).ok_or("未找到可撤销的结算")?;
            settlement.cancelled_by = Some(msgid.to_owned());
            Ok(output(settlement, msgid, -1))
        }
        INFNO_REVERSE => {
            let original = text(&data["omsgid"]);
            settlements.remove(&setl_id(original));
            for settlement in settlements.values_mut() {
                settlement.cancelled_by.take_if(|cancellation| cancellation == original);
            }
            Ok(Value::Null)
        }
        _ => Err("演示平台不支持该交易"),
    }
}

/// Derives the id of a settlement or cancellation from the time and sequence number in its message id.
fn setl_id(msgid: &str) -> String {
    format!("S{}", msgid.get(msgid.len().saturating_sub(18)..).unwrap_or_default())
}

/// The answer about a settlement, or about its cancellation with a `sign` of -1.
fn output(settlement: &Settlement, msgid: &str, sign: i64) -> Value {
    let Settlement { patient, fee, .. } = settlement;
    let fund = fee / 2;
    json!({"setlinfo": {
        "setl_id": setl_id(msgid),
        "setl_time": time_in_china(time_of_day()),
        "psn_no": patient,
        "psn_cert_type": IDENTITY_CARD,
        "certno": patient,
        "insutype": "390",
        "med_type": "11",
        "clr_type": "11",
        "clr_optins": ZHENGZHOU,
        "medfee_sumamt": format_signed(sign * fee),
        "fund_pay_sumamt": format_signed(sign * fund),
        "acct_pay": "0.00",
        "psn_cash_pay": format_signed(sign * (fee - fund)),
    }})
}

/// A time as the national interface writes it: "2026-11-23 10:15:30".
pub fn time_in_china(time: SystemTime) -> String {
    let china = UtcOffset::from_hms(8, 0, 0).expect("UTC+8 is a valid offset");
    let at = OffsetDateTime::from(time).to_offset(china);
    format!("{} {:02}:{:02}:{:02}", at.date(), at.hour(), at.minute(), at.second())
}
