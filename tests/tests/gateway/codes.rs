//! A hospital gets a new code, and goes on with the settlements of its former ones.

use super::books::{Hospital, Row, groups};
use super::hospital::{HOSPITAL, aid};
use super::messages::{unzip_text, zip_text};
use super::pass_through::incidents;
use super::send;
use client::Caller;
use client::v1::{InstitutionKind, ReplaceInstitution};
use serde_json::{Value, json};
use tests::harness::run;

const SECOND: &str = "H41010000072";
const THIRD: &str = "H41010000073";
const PATIENT: &str = "PSNTEST-ID-1";

/// A message that was done.
struct Done {
    msgid: String,
    answer: Value,
}

impl Done {
    fn row(&self) -> Row {
        Row::of(&self.answer)
    }

    fn reversal(&self, infno: &str) -> Value {
        json!({"data": {"psn_no": PATIENT, "omsgid": self.msgid, "oinfno": infno}})
    }
}

impl Hospital {
    async fn done_under(&self, code: &str, infno: &str, input: Value) -> Done {
        let msgid = self.msgid().replace(HOSPITAL, code);
        let message = json!({"infno": infno, "msgid": msgid, "fixmedins_code": code, "input": input});
        let answer: Value =
            serde_json::from_str(&send(&self.gateway, &message.to_string()).await).expect("a message");
        assert_eq!(answer["infcode"], 0, "{message} {answer}");
        Done { msgid, answer }
    }

    /// Settles with 9 yuan of aid.
    async fn settle_under(&self, code: &str) -> Done {
        self.done_under(code, "2207", json!({"data": {"psn_no": PATIENT, "medfee_sumamt": 20}})).await
    }

    async fn cancel_under(&self, code: &str, paid: &Done) -> Done {
        self.done_under(code, "2208", json!({"data": paid.row().cancellation_data()})).await
    }

    /// The ledger registers a code, and the platform moves all settlements to it.
    async fn take_code(&self, code: &str) {
        let province = self.client.acting_as(Caller::province("41"));
        let registered =
            province.register_institution(code, InstitutionKind::Hospital, "410100", true).send().await;
        registered.expect("an answer").done().expect("a new code");
        for settlement in &mut self.platform.books.lock().settlements {
            settlement.institution = code.to_owned();
        }
    }

    async fn replace_code(&self, old: &str, new: &str) {
        self.take_code(new).await;
        self.name_successor(old, new).await;
    }

    async fn name_successor(&self, old: &str, new: &str) {
        let replace =
            ReplaceInstitution { institution: old.into(), successor: new.into(), file: "K-1".into() };
        let replaced = self.client.acting_as(Caller::province("41")).call(replace).send().await;
        replaced.expect("an answer").done().expect("a successor");
    }

    /// The aid of a settlement that stands in the ledger, as it is found under a code.
    async fn aid_under(&self, code: &str, paid: &Done) -> u64 {
        aid(&self.client.find_payment(code, &paid.msgid).await.expect("an answer").value)
    }
}

#[test]
fn every_message_finds_the_payments_of_former_codes() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let cancelled = hospital.settle_under(HOSPITAL).await;
        let reversed = hospital.settle_under(HOSPITAL).await;
        let restored = hospital.settle_under(HOSPITAL).await;
        hospital.replace_code(HOSPITAL, SECOND).await;
        let mistake = hospital.cancel_under(SECOND, &restored).await;
        let standing = hospital.settle_under(SECOND).await;
        hospital.replace_code(SECOND, THIRD).await;
        let latest = hospital.settle_under(THIRD).await;

        let refund = hospital.cancel_under(THIRD, &cancelled).await.row();
        assert_eq!((refund.aid(), refund.0["psn_cash_pay"].as_f64()), (-900, Some(0.0)));
        for reversal in [reversed.reversal("2207"), mistake.reversal("2208")] {
            let answer = hospital.done_under(THIRD, "2601", reversal).await.answer;
            assert!(answer["warn_msg"].is_null(), "{answer}");
        }
        for (paid, aid) in [(&cancelled, 0), (&reversed, 0), (&restored, 900), (&standing, 900)] {
            assert_eq!(hospital.aid_under(THIRD, paid).await, aid, "{}", paid.msgid);
        }
        assert_eq!(hospital.aid_under(HOSPITAL, &latest).await, 0, "a former code finds no later payment");
        let shown =
            hospital.done_under(THIRD, "5203", json!({"data": restored.row().cancellation_data()})).await;
        assert_eq!(shown.row().aid(), 900);

        let rows = [cancelled.row(), restored.row(), standing.row(), latest.row(), refund];
        for sums in groups(&rows) {
            let answer = hospital.done_under(THIRD, "3201", json!({"data": sums})).await.answer;
            assert!(
                answer["output"]["stmtinfo"]["stmt_rslt"] == "0" && answer["warn_msg"].is_null(),
                "{answer}"
            );
        }
        let file = zip_text(&rows.iter().map(Row::line).collect::<String>());
        hospital.done_under(THIRD, "9101", json!({"fsUploadIn": {"in": file}})).await;
        let received = unzip_text(&hospital.platform.books.lock().files[0]);
        let accounts: Vec<_> = received.lines().filter_map(|line| line.split('\t').nth(5)).collect();
        assert_eq!(accounts, ["1.00", "1.00", "1.00", "1.00", "-1.00"]);
    });
}

/// The platform knows the new code, and the succession in the ledger was withdrawn.
#[test]
fn aid_under_a_code_that_was_not_succeeded_is_not_shown_as_cash() {
    run(async |seed| {
        let hospital = Hospital::open(seed).await;
        let cancelled = hospital.settle_under(HOSPITAL).await;
        let reversed = hospital.settle_under(HOSPITAL).await;
        hospital.replace_code(HOSPITAL, SECOND).await;
        assert_eq!(hospital.aid_under(SECOND, &cancelled).await, 900);
        hospital.name_successor(HOSPITAL, HOSPITAL).await;
        assert_eq!(hospital.aid_under(SECOND, &cancelled).await, 0);
        let refund = hospital.cancel_under(SECOND, &cancelled).await;
        let reversal = hospital.done_under(SECOND, "2601", reversed.reversal("2207")).await;
        assert_eq!(refund.row().0["psn_cash_pay"], 0.0);
        for Done { answer, .. } in [refund, reversal] {
            assert!(answer["warn_msg"].as_str().is_some_and(|text| text.contains(HOSPITAL)), "{answer}");
        }
        assert_eq!(incidents(&hospital.gateway, "aid_astray"), 2);
        for paid in [&cancelled, &reversed] {
            assert_eq!(
                hospital.aid_under(HOSPITAL, paid).await,
                900,
                "only its own code or a successor returns it"
            );
        }
    });
}
