//! A platform that calls the ledger itself, with the calls of `docs/platform.md`. Its hospitals pass no gateway.

use crate::country::Country;
use crate::deployment::ledger::{Ledger, Role};
use crate::money::{Fen, items, sum, text, yuan};
use crate::parties::hospital::{Hospital, Message};
use crate::parties::people::id_of;
use crate::parties::platform::{self, Conduct, Platform, REVERSAL, TREATMENTS};
use crate::parties::rows::Row;
use bytes::Bytes;
use parking_lot::Mutex;
use serde_json::{Value, json};

impl Country {
    /// Sends a hospital's message once, on the route of its province. Returns none if the outcome is unknown.
    pub async fn post(&self, hospital: &Hospital, message: &Message) -> Option<Bytes> {
        let province = self.province(hospital.area);
        if !province.calls_ledger() {
            return hospital.send(&self.clock, message).await;
        }
        let platform = province.systems.as_ref().expect("a platform").platform.clone();
        let (conduct, _) = platform.lock().script.get(&message.msgid).copied().unwrap_or_default();
        let is_silent = conduct == Conduct::FallsSilentAfter;
        if (conduct == Conduct::Answers || is_silent)
            && let Err(reason) = self.undo_aid(&platform, message).await
        {
            return (!is_silent).then(|| json!({"infcode": -1, "err_msg": reason}).to_string().into());
        }
        let answer = platform::answer(platform.clone(), message.json(hospital.area)).await;

        let Some(mut row) = find(&platform, |row| row.msgid == message.msgid && row.cancels.is_none()) else {
            return answer;
        };
        let aid = pay(&self.ledger, &row, &id_of(text(&data(message)["mdtrt_cert_no"]))).await;
        row = Row { account: row.account + aid, cash: row.cash - aid, aid, ..row };
        *platform.lock().rows.last_mut().expect("the settlement") = row.clone();
        answer.map(|_| json!({"infcode": 0, "output": {"setlinfo": row.setlinfo()}}).to_string().into())
    }

    /// The ledger's part of a cancellation or a reversal, which comes before the platform's. Without aid, there is none.
    async fn undo_aid(&self, platform: &Mutex<Platform>, message: &Message) -> Result<(), String> {
        let is_cancellation = TREATMENTS.iter().any(|kind| kind.cancel == message.infno);
        let data = data(message);
        let is_named = |row: &Row| {
            is_cancellation && data["setl_id"] == row.setl_id
                || message.infno == REVERSAL && data["omsgid"] == row.msgid
        };
        let Some(row) = find(platform, is_named).filter(|row| row.aid != 0) else { return Ok(()) };
        let role = Role::Platform(message.code.clone());
        let payment = self
            .read(&role, &format!("/v1/institutions/{}/payments/{}", message.code, row.bill()))
            .await["payments"][0]
            .take();
        let step = if is_cancellation {
            json!({
                "payment": payment["payment"], "step": "CANCELLATION_STEP_CONFIRMED", "reference": message.msgid,
                "number": platform::setl_id(&message.msgid),
            })
        } else if let Some(cancellation) =
            items(&payment["cancellations"]).iter().find(|known| known["number"] == row.setl_id)
        {
            json!({"payment": payment["payment"], "step": "CANCELLATION_STEP_WITHDRAWN", "reference": cancellation["reference"]})
        } else {
            return self
                .ledger
                .submit(&Role::Platform(row.code), "reverse_payment", &json!({"reference": row.msgid}))
                .await
                .map(drop);
        };
        self.ledger.submit(&role, "track_cancellation", &step).await.map(drop)
    }
}

fn data(message: &Message) -> &Value {
    message.input.as_object().and_then(|input| input.values().next()).expect("an input")
}

fn find(platform: &Mutex<Platform>, fits: impl Fn(&Row) -> bool) -> Option<Row> {
    platform.lock().rows.iter().find(|row| fits(row)).cloned()
}

/// Pays what relatives give of a settlement's cash, and returns that.
async fn pay(ledger: &Ledger, row: &Row, patient: &str) -> Fen {
    let role = Role::Platform(row.code.clone());
    if ledger.post(&role, "/v1/donors:check", &json!({"person": patient})).await["may_have_aid"] == false {
        return 0;
    }
    let fields = json!({
        "beneficiary": patient, "institution": row.code, "amount": yuan(row.cash), "use_own_account": false,
        "reference": row.msgid, "bill": row.setl_id, "med_type": row.clr_type,
    });
    if ledger
        .forecast(&role, "settle", &fields)
        .await
        .map_or(0, |done| sum(&done.event("settled")["legs"], "amount"))
        == 0
    {
        return 0;
    }
    ledger
        .submit(&role, "settle", &fields)
        .await
        .map_or(0, |done| sum(&done.event("settled")["legs"], "amount"))
}
