//! A platform that calls the ledger itself, by the steps of `docs/province/platform.md`. Its hospitals pass
//! no gateway.

use crate::country::Country;
use crate::deployment::ledger::{Done, Role};
use crate::money::{Fen, fen, yuan};
use crate::parties::hospital::{Hospital, Message};
use crate::parties::people::id_of;
use crate::parties::platform::{self, Conduct, Platform, REVERSAL, TREATMENTS};
use crate::parties::rows::{AidRow, Row};
use bytes::Bytes;
use parking_lot::MutexGuard;
use serde_json::{Value, json};

impl Country {
    /// The platform that calls the ledger.
    pub fn integrated(&self) -> MutexGuard<'_, Platform> {
        let province = self.provinces.iter().find(|province| province.calls_ledger()).expect("one does");
        province.systems.as_ref().expect("a platform").platform.lock()
    }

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
            && let Some((bill, aid)) = self.aid_after(message)
            && let Err(reason) = self.change_aid(&bill, aid).await
        {
            return (!is_silent).then(|| json!({"infcode": -1, "err_msg": reason}).to_string().into());
        }
        let answer = platform::answer(platform.clone(), message.json(hospital.area)).await;

        let Some(mut row) = self.find(|row| row.msgid == message.msgid && row.cancels.is_none()) else {
            return answer;
        };
        let new = AidRow::new(
            Role::Platform(row.code.clone()),
            platform::patient(&row.psn_no),
            json!({"med_type": row.clr_type}),
        );
        let aid = self.settle_aid(&row.setl_id, new, row.cash).await;
        row = Row { account: row.account + aid, cash: row.cash - aid, aid, ..row };
        *platform.lock().rows.last_mut().expect("the settlement") = row.clone();
        answer.map(|_| json!({"infcode": 0, "output": {"setlinfo": row.setlinfo()}}).to_string().into())
    }

    /// The bill of a cancellation or a reversal, and the aid that is to stand afterwards.
    fn aid_after(&self, message: &Message) -> Option<(String, Fen)> {
        let data = message.input.as_object()?.values().next()?;
        let is_cancellation = TREATMENTS.iter().any(|kind| kind.cancel == message.infno);
        let row = self.find(|row| {
            is_cancellation && data["setl_id"] == row.setl_id
                || message.infno == REVERSAL && data["omsgid"] == row.msgid
        })?;
        Some((row.bill().to_owned(), if row.cancels.is_some() { -row.aid } else { 0 }))
    }

    fn find(&self, fits: impl Fn(&Row) -> bool) -> Option<Row> {
        self.integrated().rows.iter().find(|row| fits(row)).cloned()
    }

    /// Settles a new bill, and returns its aid.
    pub async fn settle_aid(&self, bill: &str, mut row: AidRow, share: Fen) -> Fen {
        let dry_run = self.revision(bill, &AidRow { revision: 1, ..row.clone() }, share, false);
        let donors = self
            .ledger
            .post(&row.issuer, "/v1/donors:check", &json!({"person": dry_run["beneficiary"]}))
            .await;
        if donors["has_no_donors"] != true && self.ledger.has_aid(&row.issuer, &dry_run).await {
            self.send(bill, &mut row, share, false).await;
        }
        self.commit(bill, &mut row);
        row.aid
    }

    /// Sets the aid that is to stand. The error says why the message is refused.
    pub async fn change_aid(&self, bill: &str, aid: Fen) -> Result<(), String> {
        let mut row = self.integrated().bills[bill].clone();
        if aid != row.aid {
            let without_answer = if aid < row.aid { Ok(()) } else { Err("no answer".into()) };
            self.send(bill, &mut row, aid, true).await.unwrap_or(without_answer)?;
            row.aid = aid;
        }
        self.commit(bill, &mut row);
        Ok(())
    }

    /// The timer's work for one bill. Returns true if its mark is gone.
    pub async fn resend(&self, bill: &str) -> bool {
        let mut row = self.integrated().bills[bill].clone();
        let aid = row.aid;
        self.send(bill, &mut row, aid, true).await;
        self.commit(bill, &mut row);
        !row.is_unsent
    }

    /// Sends all unsent bills. None of them may stay so.
    pub async fn run_timer(&self) {
        let bills = self.integrated().bills.clone();
        for (bill, row) in bills.iter().filter(|(_, row)| row.is_unsent) {
            self.ensure(self.resend(bill).await, &format!("{bill} stays unsent: {row:?}"));
        }
    }

    /// Marks a row, and sends a revision. None without an answer.
    async fn send(
        &self,
        bill: &str,
        row: &mut AidRow,
        amount: Fen,
        is_exact: bool,
    ) -> Option<Result<(), String>> {
        row.is_unsent = true;
        self.commit(bill, row);
        let fields = self.revision(bill, row, amount, is_exact);
        if let Some(delayed) = &mut self.integrated().outage {
            delayed.push((row.issuer.clone(), fields));
            return None;
        }
        Some(self.ledger.submit(&row.issuer, "revise_bill", &fields).await.map(|done| {
            assert_eq!(done.event("bill_revised")["revision"], row.revision);
            row.aid = aid_in(&done);
            row.is_unsent = false;
            row.new_payment =
                done.find("settled").and_then(|paid| paid["payment"].as_str()).map(String::from);
        }))
    }

    fn commit(&self, bill: &str, row: &mut AidRow) {
        row.revision += 1;
        self.integrated().bills.insert(bill.to_owned(), row.clone());
    }

    fn revision(&self, bill: &str, row: &AidRow, amount: Fen, is_exact: bool) -> Value {
        let mut fields = row.kind.clone();
        fields["bill"] = bill.into();
        fields["revision"] = row.revision.into();
        fields["beneficiary"] = id_of(&self.people[row.person].number).into();
        fields["amount"] = yuan(amount).into();
        fields["exact"] = is_exact.into();
        fields
    }
}

fn aid_in(done: &Done) -> Fen {
    fen(&done.event("bill_revised")["aid"])
}
